/* foreign_copy.c - see foreign_copy.h. */
#include "pg/files/foreign_copy.h"

#include <limits.h>
#include <stdlib.h>

#include "base/file.h"
#include "base/our_file.h"
#include "pg/files/named_paths.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"

#define DISABLED "# of the source, disabled by raftmgr: "

struct cleaning {
    const struct pg_config *config;
    char directory[PATH_MAX]; /* only files below it are edited; it has no links */
    int failed;
    struct err *err;
};

static bool foreign_lacks_directory(const char *list)
{
    for (const char *at = list; *(at += strspn(at, " ,\"")); at += strcspn(at, ",\""))
        if (*at == '/' && !file_is_directory(path_of("%.*s", (int)strcspn(at, ",\""), at).text))
            return true;
    return false;
}

static bool foreign_is_setting(const struct pg_config *config, const char *name, const char *value)
{
    static const char *const names[] = { "archive_cleanup_command", "archive_command",
                                         "archive_library",         "archive_mode",
                                         "archive_timeout",         "cluster_name",
                                         "external_pid_file",       "primary_conninfo",
                                         "primary_slot_name",       "promote_trigger_file",
                                         "recovery_end_command",    "restore_command",
                                         "sync_replication_slots",  "synchronous_standby_names" };

    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (strcmp(names[i], name) == 0)
            return true;
    if (strcmp(name, "data_directory") == 0)
        return !file_is_same(value, config->data_directory);
    if (strcmp(name, "hba_file") == 0 || strcmp(name, "ident_file") == 0 || strcmp(name, "hosts_file") == 0) {
        const struct path usual = text_of("pg_%.*s.conf", (int)strcspn(name, "_"), name);
        return !file_is_same(value, path_beside(settings_file_main_path(config).text, usual.text).text);
    }
    return (strcmp(name, "unix_socket_directories") == 0 || strcmp(name, "log_directory") == 0) &&
           foreign_lacks_directory(value);
}

/* Ends settings_text_each() with a positive result at a setting of the source. */
static int foreign_match_line(void *ctx, const char *name, const char *value, struct err *err)
{
    const struct cleaning *cleaning = ctx;

    (void)err;
    return foreign_is_setting(cleaning->config, name, value);
}

static int foreign_clean_file(struct cleaning *cleaning, const char *path)
{
    char real[PATH_MAX];
    bool changed = false;
    AUTO(buf) old = { 0 };
    AUTO(buf) text = { .max = SETTINGS_BYTES_MAX };

    if (!realpath(path, real) || !path_is_within(real, cleaning->directory))
        return 0;
    int failed = file_read_text(real, SETTINGS_BYTES_MAX, &old, cleaning->err);
    for (char *rest = (char *)old.bytes; !failed && rest && *rest;) {
        const char *line = strsep(&rest, "\n");
        const int found = settings_text_each(line, foreign_match_line, cleaning, cleaning->err);
        failed = found < 0 ? found : 0;
        changed = changed || found > 0;
        buf_print(&text, "%s%s\n", found > 0 ? DISABLED : "", line);
    }
    return failed || !changed ? failed : settings_file_replace(real, &text, cleaning->err);
}

static void foreign_visit(void *context, const char *file, const char *name, const char *value)
{
    struct cleaning *cleaning = context;

    if (!cleaning->failed && strcmp(path_name(file), SHARED_FILE) != 0 &&
        foreign_is_setting(cleaning->config, name, value))
        cleaning->failed = foreign_clean_file(cleaning, file);
}

static int foreign_clean_settings(const struct pg_config *config, const char *directory, bool with_shared,
                                  struct err *err)
{
    struct cleaning cleaning = { .config = config, .err = err };

    if (!realpath(directory, cleaning.directory))
        return err_set(err, ERR_SYSTEM, "could not look at directory '%s'", directory);
    /* The copy may still include this file by its path at the source. */
    if (with_shared)
        cleaning.failed = foreign_clean_file(&cleaning, path_in(config->data_directory, SHARED_FILE).text);
    named_paths_each_setting(config, foreign_visit, &cleaning);
    return cleaning.failed;
}

static bool foreign_is_file(const char *name, bool keeps_shared)
{
    if (strcmp(name, SHARED_FILE) == 0)
        return !keeps_shared;
    if (strcmp(name, "patroni.dynamic.json") == 0)
        return true;
    if (strcmp(name, our_file_row(OUR_FILE_NEEDS_TLS)->name) == 0) /* the copy keeps the source's rules */
        return false;
    return strncmp(name, "raftmgr.", strlen("raftmgr.")) == 0 && our_file_find(OUR_IN_DATA, name);
}

int foreign_copy_clean(const struct pg_config *config, bool keeps_shared, struct err *err)
{
    AUTO(folder) folder = folder_of(config->data_directory);
    int failed = 0;

    while (!failed && folder_next(&folder))
        if (folder.type == DT_REG && foreign_is_file(folder.name, keeps_shared))
            failed = file_remove(folder.path.text, err);
    failed = folder_end(&folder, failed, err);
    return failed ? failed : foreign_clean_settings(config, config->data_directory, true, err);
}

/* A file of shared parameters is this cluster's here, because raftmgr has not run on the source. */
int foreign_copy_clean_restored(const struct pg_config *config, struct err *err)
{
    return file_exists(settings_file_path(config).text)
               ? 0
               : foreign_clean_settings(config, config->data_directory, false, err);
}

int foreign_copy_clean_config(const struct pg_config *config, struct err *err)
{
    return foreign_clean_settings(config, path_parent(settings_file_main_path(config).text).text, false, err);
}
