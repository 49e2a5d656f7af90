/* inherited.c - see inherited.h. */
#include "pg/files/inherited.h"

#include "base/file.h"
#include "base/text.h"
#include "pg/files/cluster_file.h"
#include "pg/files/copy_config.h"
#include "pg/files/hba_rules.h"
#include "pg/files/named_paths.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"
#include "pg/files/shared_file.h"

struct search {
    char directory[PATH_SIZE]; /* of the earlier cluster's files that the configuration includes; "": it has none */
    char hba_file[FILE_PATH_SIZE];
    bool included;  /* the server runs with the shared parameters */
    bool overrides; /* the walk has come to lines that win over the shared parameters */
    struct inheritance *found;
};

static void inherited_note_path(void *context, const char *setting, const char *path)
{
    struct search *search = context;
    const char *name = basename(path);
    bool includes = settings_text_is_include(setting);

    if (strcmp(setting, "hba_file") == 0 || (includes && !search->hba_file[0] && strcmp(name, "pg_hba.conf") == 0))
        (void)text_copy(search->hba_file, sizeof search->hba_file, path);
    if (includes && !search->directory[0] && (strcmp(name, SHARED_FILE) == 0 || strcmp(name, SETTINGS_FILE) == 0) &&
        file_exists(path))
        (void)text_print(search->directory, sizeof search->directory, "%.*s", (int)(name - 1 - path), path);
}

/* The directory whose file of this name counts. */
static const char *inherited_find(const struct pg_config *config, const struct search *search, const char *name,
                                  char ret_path[FILE_PATH_SIZE])
{
    (void)text_print(ret_path, FILE_PATH_SIZE, "%s/%s", search->directory, name);
    if (search->directory[0] && file_exists(ret_path))
        return search->directory;
    (void)text_print(ret_path, FILE_PATH_SIZE, "%s/%s", config->data_directory, name);
    return config->data_directory;
}

static int inherited_take_parameter(void *ctx, const char *name, const char *value, struct err *err)
{
    const char *refusal = shared_file_refusal(name, value);

    if (!refusal && (!shared_name_is_valid(name) || !shared_value_is_valid(value)))
        refusal = "it has no valid name or value";
    if (!refusal && !shared_set(ctx, name, value))
        refusal = "there is no room for it";
    return refusal ? err_set(err, ERR_REFUSED, "%s cannot be set for all nodes: %s", name, refusal) : 0;
}

/* A copy for tests may have its own archive_command, for example. The old one must not come back. */
static void inherited_note_setting(void *context, const char *file, const char *name, const char *value)
{
    struct search *search = context;
    struct inheritance *found = search->found;
    struct shared_parameter row;

    search->included = search->included || strcmp(basename(file), SHARED_FILE) == 0;
    if (strcmp(basename(file), SHARED_FILE) == 0 || strcmp(basename(file), "postgresql.auto.conf") == 0)
        search->overrides = true;
    if (!search->overrides || strncmp(basename(file), "raftmgr.", strlen("raftmgr.")) == 0 ||
        !(shared_find(&found->shared, name, &row) || shared_find(&found->overridden, name, &row)))
        return;
    bool same = strcmp(row.value, value) == 0;
    (void)shared_set(&found->shared, name, same ? row.value : NULL);
    (void)shared_set(&found->overridden, name, same ? NULL : row.value);
}

/* A server that does not write to that archive now may be a copy, beside the cluster that does. */
static void inherited_leave_archive(struct inheritance *found)
{
    static const char *const names[] = { "archive_command", "archive_library", "archive_mode" };
    struct shared_parameter row;

    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (shared_find(&found->shared, names[i], &row) && shared_set(&found->overridden, row.name, row.value))
            (void)shared_set(&found->shared, row.name, NULL);
}

static int inherited_read_parameters(const struct pg_config *config, struct search *search, struct err *err)
{
    char path[FILE_PATH_SIZE];
    AUTO(buf) text = { 0 };

    (void)inherited_find(config, search, SHARED_FILE, path);
    if (!file_exists(path))
        return 0;
    int failed = file_read_text(path, SETTINGS_BYTES_MAX, &text, err);
    if (!failed)
        failed = settings_text_each((const char *)text.bytes, inherited_take_parameter, &search->found->shared, err);
    if (failed)
        return err_wrap(err, "could not take over '%s'", path);
    search->overrides = !settings_file_config_is_apart(config) && copy_config_exists(config->data_directory);
    named_paths_each_setting(config, inherited_note_setting, search);
    if (!search->included)
        inherited_leave_archive(search->found);
    return 0;
}

static int inherited_read_rules(const char *path, uint64_t cluster_id, struct inheritance *found, struct err *err)
{
    AUTO(buf) text = { 0 };

    if (!file_exists(path))
        return 0;
    int failed = file_read_text(path, SETTINGS_BYTES_MAX, &text, err);
    if (!failed)
        failed = hba_rules_inherit((const char *)text.bytes, cluster_id, &found->shared, err);
    return failed ? err_wrap(err, "could not take over the rules of '%s'", path) : 0;
}

int inherited_read(const struct pg_config *config, const char *hba_file, uint64_t cluster_id, struct inheritance *ret,
                   struct err *err)
{
    struct search search = { .found = ret };
    char path[FILE_PATH_SIZE];

    memset(ret, 0, sizeof *ret);
    named_paths_visit(config, inherited_note_path, &search);
    int failed = inherited_read_parameters(config, &search, err);
    if (!failed)
        failed = inherited_read_rules(hba_file[0] ? hba_file : search.hba_file, cluster_id, ret, err);
    return failed ? failed : cluster_file_read(inherited_find(config, &search, CLUSTER_FILE, path), ret, err);
}
