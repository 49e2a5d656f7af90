/*
 * places_config.c - gives the next generation this node's own files. See places.h and layout.h.
 *
 * Each copy is made equal to its original, with the paths of the next generation. One that is equal already is not
 * written. So SWITCH can bring along what was edited meanwhile, and rarely has anything to sync.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/tree.h"
#include "pg/clone/clone_files.h"
#include "pg/files/cluster_file.h"
#include "pg/files/named_paths.h"
#include "pg/files/own_files.h"
#include "pg/files/preserve_files.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"
#include "pg/files/unfinished.h"
#include "worker/layout.h"

#define NO_STATS_FILES_MAJOR 15
#define START_MANUAL "# raftmgrd starts this server.\nmanual\n" /* as cli/host/debian.c has it */

struct copy {
    const struct layout *layout;
    const struct place *place; /* that the files are in */
    bool borrowed;             /* they are another host's: the paths that they name are wrong here */
    int failed;
    struct err *err;
};

static bool config_begins(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static bool config_is_conf(const char *name)
{
    const char *dot = strrchr(name, '.');

    return dot && strcmp(dot, ".conf") == 0;
}

/* A file that raftmgrd writes for one data directory. raftmgr.conf and the cluster's files are none. */
static bool config_is_raftmgrs(const char *name)
{
    return (config_begins(name, "raftmgr.") || config_begins(name, "raftmgr-")) && strcmp(name, "raftmgr.conf") != 0 &&
           strcmp(name, SHARED_FILE) != 0 && strcmp(name, CLUSTER_FILE) != 0;
}

bool places_is_dropped(const char *name, uint64_t major)
{
    return major >= NO_STATS_FILES_MAJOR && strcmp(name, "stats_temp_directory") == 0;
}

/* --- one file --- */

static bool config_is_left_out(const void *ctx, const char *name)
{
    static const char *const of_host[] = { "data_directory", "hba_file", "hosts_file", "ident_file",
                                           "external_pid_file" };
    const struct copy *copy = ctx;

    for (size_t i = 0; copy->borrowed && i < ARRAY_LEN(of_host); i++)
        if (strcmp(name, of_host[i]) == 0)
            return true;
    return places_is_dropped(name, copy->layout->major);
}

/* Debian names its cluster "15/main", and the file with its process number "15-main.pid". */
static void config_rename_cluster(const struct copy *copy, char *line)
{
    const struct place *config = &copy->layout->places[PLACE_CONFIG];
    bool name = config_begins(line, "cluster_name");
    char *at = strstr(
        line,
        path_of("%" PRIu64 "%c%s", copy->layout->major_was, name ? '/' : '-', path_name(config->present.text)).text);

    if (at && place_moves(config) && (name || config_begins(line, "external_pid_file")))
        memcpy(at, text_of("%" PRIu64, copy->layout->major).text, 2);
}

static void config_adapt_line(const struct copy *copy, const char *from, char *line, struct buf *ret)
{
    const char *up = config_begins(line, "include") && place_moves(copy->place) ? strstr(line, "'../") : NULL;
    const char *rest = up ? up + 1 : line;
    char real[PATH_MAX];
    AUTO(buf) ignored = { .max = 1 };

    if (settings_text_remove(line, config_is_left_out, copy, &ignored) > 0)
        buf_put_u8(ret, '#');
    config_rename_cluster(copy, line);
    buf_put(ret, line, (size_t)(rest - line));
    /* A file outside of the directory stays where it is. */
    if (up && strcmp(path_parent(from).text, copy->place->present.text) == 0 &&
        realpath(path_of("%s/..", copy->place->present.text).text, real)) {
        buf_add(ret, real);
        rest += strlen("..");
    }
    layout_translate(copy->layout, rest, strlen(rest), ret);
}

/* ret gets the content that the copy must have. *ret_adapted: it differs from the original's. */
static int config_read(const struct copy *copy, const char *from, struct buf *ret, bool *ret_adapted)
{
    AUTO(buf) text = { 0 };
    AUTO(buf) lines = { 0 };

    *ret_adapted = false;
    buf_init(ret, TREE_SMALL_BYTES_MAX);
    if (!config_is_conf(from) && strcmp(path_name(from), "environment") != 0)
        return file_read(from, ret, copy->err);
    int failed = file_read_text(from, TREE_SMALL_BYTES_MAX, &text, copy->err);
    if (failed)
        return failed;
    buf_init(&lines, TREE_SMALL_BYTES_MAX);
    buf_put(&lines, text.bytes, strlen((const char *)text.bytes) + 1);
    for (char *rest = (char *)lines.bytes, *line; (line = strsep(&rest, "\n"));) {
        config_adapt_line(copy, from, line, ret);
        buf_put(ret, "\n", rest != NULL);
    }
    *ret_adapted = ret->length != lines.length - 1 || (ret->length && memcmp(ret->bytes, text.bytes, ret->length) != 0);
    return ret->failed || lines.failed ? err_set(copy->err, ERR_TOO_BIG, "file '%s' is too large", from) : 0;
}

static int config_copy_link(const struct copy *copy, const char *from, const char *to)
{
    const struct path target = file_read_link(from);
    char real[PATH_MAX];
    AUTO(buf) text = { .max = PATH_MAX };

    const char *leads = config_begins(target.text, "../") && realpath(from, real) ? real : target.text;
    layout_translate(copy->layout, leads, strlen(leads) + 1, &text);
    if (strcmp(from, to) == 0 || text.failed || strcmp(file_read_link(to).text, (const char *)text.bytes) == 0)
        return 0;
    int failed = tree_remove(to, 0, copy->err);
    return failed ? failed : file_symlink((const char *)text.bytes, to, FILE_NEW | FILE_SYNC, copy->err);
}

/* A link stays a link, unless the file that it leads to would have to change. */
static int config_copy_file(const struct copy *copy, const char *from, const char *to, bool link)
{
    struct stat found;
    struct stat there;
    bool adapted = false;
    AUTO(buf) text = { 0 };
    AUTO(buf) old = { .max = TREE_SMALL_BYTES_MAX };

    bool plain = stat(from, &found) == 0 && S_ISREG(found.st_mode) && own_files_can_copy(from) &&
                 found.st_size < TREE_SMALL_BYTES_MAX && access(from, R_OK) == 0;
    int failed = plain ? config_read(copy, from, &text, &adapted) : 0;
    if (failed || (link && !adapted))
        return failed ? failed : config_copy_link(copy, from, to);
    if (!plain || (!adapted && strcmp(from, to) == 0))
        return 0;
    /* The copy belongs to this user. PostgreSQL lets the group read a private key only if that is root's. */
    unsigned mode = found.st_uid != geteuid() && !(found.st_mode & S_IROTH) ? 0600 : found.st_mode & 0777;
    bool file = lstat(to, &there) == 0 && S_ISREG(there.st_mode);
    if (file && (there.st_mode & 0777) == mode && file_read(to, &old, NULL) == 0 && old.length == text.length &&
        (text.length == 0 || memcmp(old.bytes, text.bytes, text.length) == 0))
        return 0;
    failed = file || strcmp(from, to) == 0 ? 0 : tree_remove(to, 0, copy->err);
    return failed ? failed : file_replace(to, text.bytes, text.length, mode, copy->err);
}

/* Makes `to` as `from` is, also if that is missing. The length of a path bounds the depth. */
static int config_copy(const struct copy *copy, const char *from, const char *to)
{
    struct stat found;

    if (lstat(from, &found) < 0)
        return tree_remove(to, 0, copy->err);
    int failed = file_make_parents(to, 0755, copy->err);
    if (failed || !S_ISDIR(found.st_mode))
        return failed ? failed : config_copy_file(copy, from, to, S_ISLNK(found.st_mode));
    if (!file_exists(to))
        failed = file_make_directory(to, (found.st_mode & FILE_MODE) | S_IRWXU | FILE_EXACT | FILE_SYNC, copy->err);
    for (AUTO(folder) theirs = folder_of(to); !failed && folder_next(&theirs);)
        if (!config_is_raftmgrs(theirs.name) && !file_exists(path_of("%s/%s", from, theirs.name).text))
            failed = tree_remove(theirs.path.text, 0, copy->err);
    for (AUTO(folder) ours = folder_of(from); !failed && folder_next(&ours);)
        if (strcmp(ours.name, "raftmgr.old") != 0)
            failed = config_copy(copy, ours.path.text, path_of("%s/%s", to, ours.name).text);
    return failed;
}

/* Adapts a file where it lies, if that is in copy->place. */
static void config_adapt_in_place(void *ctx, const char *setting, const char *path)
{
    struct copy *copy = ctx;

    if (!copy->failed && config_begins(setting, "include") && config_is_conf(path) &&
        path_is_within(path, copy->place->present.text) && !strstr(path, "/../"))
        copy->failed = config_copy_file(copy, path, path, false);
}

/* --- the data directory --- */

/* The node has lost its files, or an unfinished clone or rewind may have replaced them. */
static bool config_is_lost(const struct work *work, const struct layout *layout)
{
    char what[UNFINISHED_WHAT_SIZE];
    struct token token;
    const char *data = layout->places[PLACE_DATA].present.text;
    bool apart = layout->places[PLACE_CONFIG].named.text[0];

    if (unfinished_read(&work->config, what, &token))
        return true;
    return apart ? !file_exists(path_of("%s/postgresql.auto.conf", data).text) &&
                       !file_exists(path_of("%s/PG_VERSION", data).text)
                 : !file_exists(path_of("%s/postgresql.conf", data).text);
}

struct pg_config places_config_source(const struct work *work, const struct layout *layout)
{
    const struct place *data = &layout->places[PLACE_DATA];

    return layout_view(work, config_is_lost(work, layout) ? data->candidate.text : data->present.text,
                       layout->places[PLACE_CONFIG].present.text);
}

bool places_is_own(const struct work *work, const char *name)
{
    static const char *const names[] = { "postmaster.pid",   "postmaster.opts", "standby.signal", "recovery.signal",
                                         "current_logfiles", "pg_replslot",     "lost+found",     "log" };
    static struct own_files files;

    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (strcmp(name, names[i]) == 0)
            return true;
    /* As a clone does, a restore brings a configuration along for a node that has lost its own. */
    if (config_is_raftmgrs(name) || work->order.wish.kind == CHANGE_RESTORE)
        return config_is_raftmgrs(name);
    if (files.count == 0)
        own_files_find(&work->config, &files);
    for (unsigned i = 0; i < files.count; i++)
        if (path_is_within(files.list[i].name, name))
            return true;
    return config_is_conf(name) || strcmp(name, CLUSTER_FILE) == 0;
}

static int config_copy_top(const struct copy *copy, const char *listed)
{
    const struct place *data = copy->place;
    AUTO(folder) folder = { 0 };

    int failed = folder_open(&folder, listed, copy->err);
    while (!failed && folder_next(&folder))
        if (!config_is_raftmgrs(folder.name) && (config_is_conf(folder.name) || strcmp(folder.name, CLUSTER_FILE) == 0))
            failed = config_copy(copy, path_of("%s/%s", data->present.text, folder.name).text,
                                 path_of("%s/%s", data->candidate.text, folder.name).text);
    return failed;
}

static int config_copy_own(const struct work *work, const struct copy *copy)
{
    static struct own_files files;
    const struct place *data = copy->place;
    const struct pg_config present = places_config_source(work, copy->layout);

    own_files_find(&present, &files);
    int failed = config_copy_top(copy, data->candidate.text);
    if (!failed)
        failed = config_copy_top(copy, data->present.text);
    for (const struct own_file *file = files.list; file < files.list + files.count && !failed; file++)
        if (file->kind != OWN_LOG && !config_is_raftmgrs(file->name))
            failed = config_copy(copy, path_of("%s/%s", data->present.text, file->name).text,
                                 path_of("%s/%s", data->candidate.text, file->name).text);
    return failed;
}

static void config_note_address(void *ctx, const char *file, const char *name, const char *value)
{
    struct clone_files *files = ctx;

    (void)file;
    if (strcmp(name, "port") == 0)
        (void)text_copy(files->port, sizeof files->port, value);
    if (strcmp(name, "listen_addresses") == 0)
        (void)text_copy(files->listen, sizeof files->listen, value);
}

static bool config_is_address(const void *ctx, const char *name)
{
    const struct host_settings *own = ctx;

    for (unsigned i = 0; i < own->count; i++)
        if (strcmp(name, own->items[i].name) == 0)
            return true;
    return false;
}

/* The files that a clone or rewind has saved; otherwise the candidate's, with the addresses of this host. */
static int config_borrow(const struct work *work, struct copy *copy)
{
    const struct pg_config view = places_config_source(work, copy->layout);
    struct place candidate = { .present = copy->place->candidate, .final = copy->place->candidate };
    struct clone_files files = { .port = "5432" };
    struct host_settings own;
    char what[UNFINISHED_WHAT_SIZE];
    struct token token;
    bool changed = false;

    bool marked = unfinished_read(&work->config, what, &token);
    copy->failed = marked ? preserve_files_restore(&view, token, copy->err) : 0;
    copy->borrowed = !marked || !preserve_files_has_main_conf(&work->config, token);
    copy->place = &candidate;
    named_paths_visit(&view, config_adapt_in_place, copy);
    config_adapt_in_place(copy, "include", path_of("%s/postgresql.auto.conf", view.data_directory).text);
    copy->place = NULL;
    if (copy->failed || !copy->borrowed)
        return copy->failed;
    named_paths_each_setting(&view, config_note_address, &files);
    (void)text_copy(files.target, sizeof files.target, view.data_directory);
    struct pg_config final = layout_view(work, copy->layout->places[PLACE_DATA].final.text, "");
    clone_files_host_settings(&files, &final, false, &own);
    if (settings_file_config_is_apart(&view))
        return settings_file_edit_auto_conf(&view, config_is_address, &own, &changed, copy->err);
    return own.count > 0 ? clone_files_own(&files, &view, &own, copy->err) : 0;
}

int places_copy_own(const struct work *work, const struct layout *layout, struct err *err)
{
    static const char *const apart[] = { "postgresql.conf", "pg_hba.conf", "pg_hosts.conf", "pg_ident.conf" };
    struct copy copy = { .layout = layout, .place = &layout->places[PLACE_DATA], .err = err };
    const struct pg_config view = layout_view(work, copy.place->candidate.text, "");
    bool lost = config_is_lost(work, layout);

    int failed = lost ? config_borrow(work, &copy) : config_copy_own(work, &copy);
    for (size_t i = 0; lost && layout->places[PLACE_CONFIG].named.text[0] && i < ARRAY_LEN(apart); i++)
        (void)file_drop(path_of("%s/%s", view.data_directory, apart[i]).text, NULL);
    return failed ? failed : settings_file_strip_auto_conf(&view, err);
}

/* --- a directory of its own --- */

int places_move_config(const struct work *work, const struct layout *layout, struct err *err)
{
    const struct place *config = &layout->places[PLACE_CONFIG];
    const struct place *data = &layout->places[PLACE_DATA];
    const struct pg_config view = layout_view(work, data->candidate.text, config->present.text);
    const struct path start = path_of("%s/start.conf", config->final.text);
    struct copy copy = { .layout = layout, .place = config, .err = err };
    char text[SETTING_TEXT_SIZE];

    if (!config->named.text[0])
        return 0;
    if (!place_moves(config)) {
        named_paths_visit(&view, config_adapt_in_place, &copy);
        return copy.failed;
    }
    int failed = config_copy(&copy, config->present.text, config->final.text);
    (void)file_set_mode(path_parent(config->final.text).text, 0755, NULL); /* whatever the umask is */
    if (!failed && file_read_start(AT_FDCWD, start.text, text, sizeof text) >= 0 && !strstr(text, "\nmanual") &&
        !strstr(text, "\ndisabled"))
        failed = file_replace(start.text, START_MANUAL, strlen(START_MANUAL), 0644, err);
    return failed ? failed : file_sync_parent(path_parent(config->final.text).text, err);
}

/* --- the check --- */

/* A line that has to change must be in a file that is copied, or that this user can replace. */
static void config_check_line(void *ctx, const char *file, const char *name, const char *value)
{
    struct copy *copy = ctx;
    const struct place *config = &copy->layout->places[PLACE_CONFIG];
    const struct place *data = &copy->layout->places[PLACE_DATA];
    char folder[PATH_MAX];
    char root[PATH_MAX];
    AUTO(buf) text = { .max = SETTINGS_BYTES_MAX };

    layout_translate(copy->layout, value, strlen(value) + 1, &text);
    bool dropped = places_is_dropped(name, copy->layout->major);
    if (copy->failed || text.failed || config_is_raftmgrs(path_name(file)) ||
        (!dropped && strcmp((const char *)text.bytes, value) == 0) || !realpath(path_parent(file).text, folder))
        return;
    const char *const roots[] = { data->present.text, data->candidate.text,
                                  place_moves(config) || access(folder, W_OK) == 0 ? config->present.text : "" };
    for (size_t i = 0; i < ARRAY_LEN(roots); i++)
        if (config_is_conf(file) && realpath(roots[i], root) && path_is_within(folder, root))
            return;
    copy->failed = err_set(copy->err, ERR_CONFIG, "%s in '%s' has to %s for PostgreSQL %" PRIu64 ": %s", name, file,
                           dropped ? "go" : "change", copy->layout->major,
                           dropped ? "remove it" : "move that line to a postgresql.conf that raftmgrd may replace");
}

/* What has come with a backup or a parcel, and describes another server. */
static int config_clear(const struct places *places, struct err *err)
{
    AUTO(folder) folder = { 0 };

    int failed = folder_open(&folder, places->data.text, err);
    while (!failed && folder_next(&folder))
        if (config_is_raftmgrs(folder.name) || strcmp(folder.name, "promote") == 0)
            failed = tree_remove(folder.path.text, 0, err);
    return failed;
}

int places_take_config(const struct work *work, const struct places *places, struct err *err)
{
    struct layout *layout;

    int failed = layout_read(work, &layout, err);
    if (!failed)
        failed = config_clear(places, err);
    if (!failed)
        failed = places_copy_own(work, layout, err);
    /* The candidate has a restore_command of its own. The operator's comes back with the switch. */
    if (!failed)
        failed = auto_conf_edit(places->data.text, &(struct auto_conf_edit){ .matches = settings_text_owns_any }, err);
    if (failed)
        return failed;
    const struct pg_config source = places_config_source(work, layout);
    struct copy copy = { .layout = layout, .err = err };
    bool has_data = file_exists(path_of("%s/PG_VERSION", places->data.text).text);
    const struct path main_conf = settings_file_main_path(&source);
    if (!file_exists(main_conf.text) && !has_data && !settings_file_config_is_apart(&source))
        return 0; /* the backup may bring one */
    if (!file_exists(main_conf.text))
        return err_set(err, ERR_CONFIG,
                       "there is no postgresql.conf for this node: put one, and pg_hba.conf, into '%s'",
                       layout->places[settings_file_config_is_apart(&source) ? PLACE_CONFIG : PLACE_DATA].present.text);
    named_paths_each_setting(&source, config_check_line, &copy);
    return copy.failed ? copy.failed : 1;
}
