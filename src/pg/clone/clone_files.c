/* clone_files.c - reads the configuration files of the source, and writes them here. See clone_files.h. */
#include "pg/clone/clone_files.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "pg/clone/clone_connection.h"
#include "pg/connections/rights_functions.h"
#include "pg/files/hba.h"
#include "pg/files/hosts_file.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"
#include "pg/files/start_file.h"

#define NAME_MAIN "postgresql.conf"
#define INCLUDED_NAMES " WHERE name ~ '^[^.].*[.]conf$'"
#define IS_A_DIRECTORY "42809" /* SQLSTATE */

/* One reading of a file and of those that it includes. */
struct clone_reader {
    struct clone_files *files;
    PGconn *connection;
    char data_directory[PATH_SIZE]; /* of the source: what is in it comes with the base backup */
    char directory[PATH_SIZE];      /* of the file that is being read */
    char root[PATH_SIZE];           /* of the first file: what is below it goes below the target */
    bool rules;                     /* the files have the syntax of pg_hba.conf */
    unsigned depth;
};

void clone_files_release(struct clone_files *files)
{
    for (unsigned i = 0; i < files->count; i++)
        buf_release(&files->files[i].text);
    files->count = 0;
    free(files->files);
    files->files = NULL;
    buf_release(&files->elsewhere);
    buf_release(&files->missing);
}

static void clone_files_cut_directory(const char *path, char *ret)
{
    const char *slash = strrchr(path, '/');
    (void)snprintf(ret, PATH_SIZE, "%.*s", slash ? (int)(slash - path) : 0, path);
}

/* The role may not read all files of the server, and has the function that reads the configuration. */
static bool clone_files_need_function(PGconn *connection)
{
    AUTO_ROWS rows = clone_query(connection,
                                 "SELECT WHERE NOT pg_has_role('pg_read_server_files', 'USAGE')"
                                 " AND " RIGHTS_MAY_CALL("current_user", "read_configuration"),
                                 0, NULL, NULL);

    return rows && PQntuples(rows) == 1;
}

int clone_files_fetch(PGconn *connection, const char *path, struct buf *ret, bool *ret_missing, struct err *err)
{
    const char *values[] = { path };
    char sql[128];

    (void)snprintf(sql, sizeof sql, "SELECT encode(pg_read_binary_file($1, 0, %u, true), 'hex')", SETTINGS_BYTES_MAX);
    if (clone_files_need_function(connection))
        (void)text_copy(sql, sizeof sql, "SELECT (SELECT encode(content, 'hex') FROM raftmgr.read_configuration($1))");
    AUTO_ROWS rows = client_execute(connection, sql, 1, values);
    const char *state = PQresultErrorField(rows, PG_DIAG_SQLSTATE);
    *ret_missing = state && strcmp(state, IS_A_DIRECTORY) == 0; /* include_dir passes over a directory */
    if (*ret_missing)
        return 0;
    if (PQresultStatus(rows) != PGRES_TUPLES_OK)
        return err_set(err, ERR_DB_QUERY, "the source does not let this user read '%s'", path);
    *ret_missing = PQgetisnull(rows, 0, 0) == 1;
    size_t length = (size_t)PQgetlength(rows, 0, 0) / 2;
    const char *digits = PQgetvalue(rows, 0, 0);
    for (size_t i = 0; i < length; i++)
        buf_put_u8(ret, (uint8_t)strtoul((const char[]){ digits[2 * i], digits[2 * i + 1], '\0' }, NULL, 16));
    return ret->failed || length + 1 >= SETTINGS_BYTES_MAX
               ? err_set(err, ERR_TOO_BIG, "file '%s' of the source is too large: the limit is 4 MiB", path)
               : 0;
}

/* --- where the configuration is --- */

/* raftmgrd starts PostgreSQL with a file of its own, which names the operator's even while it bypasses that one. */
static int clone_files_find_main(PGconn *connection, const char *config_file, char *ret_main, bool *ret_bypassed,
                                 struct err *err)
{
    const char *name = strrchr(config_file, '/');
    bool missing;
    AUTO(buf) text = { .max = SETTINGS_BYTES_MAX };

    (void)text_copy(ret_main, PATH_SIZE, config_file);
    *ret_bypassed = false;
    if (!name || strcmp(name + 1, START_FILE) != 0)
        return 0;
    int failed = clone_files_fetch(connection, config_file, &text, &missing, err);
    if (failed)
        return failed;
    buf_put_u8(&text, 0);
    if (!start_file_text_find_main((const char *)text.bytes, ret_main, PATH_SIZE))
        return err_set(err, ERR_CORRUPT, "'%s' of the source does not name postgresql.conf", config_file);
    *ret_bypassed = start_file_text_uses_accepted((const char *)text.bytes);
    return 0;
}

int clone_files_find(struct clone_files *files, const struct clone_options *options, const struct pg_config *config,
                     struct err *err)
{
    char main_file[PATH_SIZE];
    AUTO_CONNECTION connection = clone_connect(options, CLONE_LOGIN_SUPERUSER, err);

    if (!connection)
        return -ERR_DB_CONN;
    AUTO_ROWS rows = clone_query(connection,
                                 "SELECT current_setting('config_file'), current_setting('data_directory')"
                                 ", current_setting('port'), current_setting('listen_addresses')",
                                 0, NULL, err);
    if (!rows)
        return -ERR_DB_QUERY;
    int failed = clone_files_find_main(connection, PQgetvalue(rows, 0, 0), main_file, &files->bypassed, err);
    if (failed)
        return failed;
    clone_files_cut_directory(main_file, files->source);
    files->outside = strcmp(files->source, PQgetvalue(rows, 0, 1)) != 0;
    (void)text_copy(files->port, sizeof files->port, PQgetvalue(rows, 0, 2));
    (void)text_copy(files->listen, sizeof files->listen, PQgetvalue(rows, 0, 3));
    clone_files_cut_directory(settings_file_main_path(config).text, files->target);
    return 0;
}

/* --- reading --- */

static int clone_files_read_one(const struct clone_reader *reader, const char *path, const char *name, struct err *err);

bool clone_files_has(const struct clone_files *files, const char *name)
{
    for (unsigned i = 0; i < files->count; i++)
        if (strcmp(files->files[i].name, name) == 0)
            return true;
    return false;
}

static struct clone_file *clone_files_add(struct clone_files *files, const char *name, struct err *err)
{
    if (files->count == CLONE_FILES_MAX) {
        (void)err_set(err, ERR_TOO_BIG, "the source has more than %d configuration files", CLONE_FILES_MAX);
        return NULL;
    }
    struct clone_file *file = &files->files[files->count++];
    (void)text_copy(file->name, sizeof file->name, name);
    buf_init(&file->text, SETTINGS_BYTES_MAX);
    return file;
}

/* The absolute path of a name in a directory, without ".", ".." and needless slashes, as PostgreSQL makes it. False: it
 * is longer than any that PostgreSQL opens. */
static bool clone_files_join(const char *directory, const char *name, char *ret)
{
    const char *const parts[] = { name[0] == '/' ? "" : directory, name };
    size_t used = 0;

    ret[0] = '\0';
    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        for (const char *at = parts[i]; *(at += strspn(at, "/")); at += strcspn(at, "/")) {
            struct hba_span step = { at, at + strcspn(at, "/") };
            if (hba_is(step, ".."))
                used = used ? (size_t)(strrchr(ret, '/') - ret) : 0;
            else if (!hba_is(step, "."))
                used += (size_t)snprintf(ret + used, PATH_SIZE - used, "/%.*s", (int)(step.end - at), at);
            if (used + 1 >= PATH_SIZE)
                return false;
            ret[used] = '\0';
        }
    }
    return true;
}

/* The path's name below a directory, empty for the directory itself; NULL for a path elsewhere. */
static const char *clone_files_below(const char *directory, const char *path)
{
    size_t length = strlen(directory);

    if (strncmp(path, directory, length) != 0 || (path[length] && path[length] != '/'))
        return NULL;
    return path + length + (path[length] == '/');
}

static int clone_files_read_directory(const struct clone_reader *reader, const char *path, const char *name,
                                      struct err *err)
{
    char child[PATH_SIZE];
    const char *values[] = { path };
    int failed = 0;

    (void)snprintf(child, sizeof child, "%.1022s/", name);
    if (clone_files_has(reader->files, child))
        return 0;
    if (!clone_files_add(reader->files, child, err))
        return -ERR_TOO_BIG;
    AUTO_ROWS rows = clone_query(reader->connection,
                                 clone_files_need_function(reader->connection)
                                     ? "SELECT name FROM raftmgr.read_configuration($1 || '/')" INCLUDED_NAMES
                                     : "SELECT name FROM pg_ls_dir($1, true, false) AS name" INCLUDED_NAMES,
                                 1, values, err);
    if (!rows)
        return -ERR_DB_QUERY;
    for (int i = 0; i < PQntuples(rows) && !failed; i++) {
        const char *below =
            clone_files_join(path, PQgetvalue(rows, i, 0), child) ? clone_files_below(reader->root, child) : NULL;
        failed = below ? clone_files_read_one(reader, child, below, err) : 0;
    }
    return failed;
}

/* Notes a file that is not copied. The copy of the including file will look for it from its own place. */
static void clone_files_note_elsewhere(const struct clone_reader *reader, const char *how, const char *value)
{
    struct clone_files *files = reader->files;
    const char *below = clone_files_below(reader->root, reader->directory);
    char directory[PATH_SIZE];
    char path[PATH_SIZE];

    if (!clone_files_join(files->target, below ? below : "", directory) || !clone_files_join(directory, value, path))
        return;
    buf_put(&files->elsewhere, path, strlen(path) + 1);
    if (strcmp(how, "include_if_exists") != 0 && access(path, R_OK) < 0)
        buf_put(&files->missing, path, strlen(path) + 1);
}

/* Follows a line that includes a file or a directory. */
static int clone_files_follow(void *context, const char *how, const char *value, struct err *err)
{
    const struct clone_reader *reader = context;
    char path[PATH_SIZE];

    if (!settings_text_is_include(how) || strcmp(basename(value), SETTINGS_FILE) == 0 ||
        strcmp(basename(value), SHARED_FILE) == 0 || !clone_files_join(reader->directory, value, path))
        return 0;
    /* An absolute path leads to the copy only if the directory has the same name here. */
    const char *name = value[0] != '/' || strcmp(reader->root, reader->files->target) == 0
                           ? clone_files_below(reader->root, path)
                           : NULL;
    if (reader->files->outside && clone_files_below(reader->data_directory, path) && (!name || value[0] == '/'))
        return 0;
    if (!name) {
        clone_files_note_elsewhere(reader, how, value);
        return 0;
    }
    return strcmp(how, "include_dir") == 0 ? clone_files_read_directory(reader, path, name, err)
                                           : clone_files_read_one(reader, path, name, err);
}

/* Reads a file with all that it includes. name: below the target. */
static int clone_files_read_one(const struct clone_reader *reader, const char *path, const char *name, struct err *err)
{
    struct clone_files *files = reader->files;
    struct clone_reader inner = *reader;
    bool missing;

    if (clone_files_has(files, name))
        return 0;
    if (inner.depth++ > HBA_DEPTH_MAX)
        return err_set(err, ERR_CONFIG, "too many files of the source include each other");
    struct clone_file *file = clone_files_add(files, name, err);
    int failed = file ? clone_files_fetch(reader->connection, path, &file->text, &missing, err) : -ERR_TOO_BIG;
    if (!failed && missing)
        buf_release(&files->files[--files->count].text);
    if (failed || missing)
        return failed;
    buf_put_u8(&file->text, 0); /* ends the text; not written */
    clone_files_cut_directory(path, inner.directory);
    if (reader->depth == 0)
        clone_files_cut_directory(path, inner.root);
    return reader->rules ? hba_each_file((const char *)file->text.bytes, clone_files_follow, &inner, err)
                         : settings_text_each((const char *)file->text.bytes, clone_files_follow, &inner, err);
}

/* The rules that the operator wrote: a server may run with a copy of raftmgr's, whose first line names them. */
static int clone_files_find_rules(PGconn *connection, const char *setting, char *ret_path, struct err *err)
{
    const char *name = strrchr(setting, '/');
    bool missing;
    AUTO(buf) text = { .max = SETTINGS_BYTES_MAX };

    (void)text_copy(ret_path, PATH_SIZE, setting);
    if (!name || strcmp(name + 1, HBA_FILE) != 0)
        return 0;
    int failed = clone_files_fetch(connection, setting, &text, &missing, err);
    buf_put_u8(&text, 0);
    if (!failed && !hba_find_source((const char *)text.bytes, ret_path, PATH_SIZE))
        failed = err_set(err, ERR_CORRUPT, "'%s' of the source does not say which file it was made from", setting);
    return failed;
}

int clone_files_read(struct clone_files *files, const struct clone_options *options, struct err *err)
{
    struct clone_reader reader = { .files = files };
    AUTO_CONNECTION connection = clone_connect(options, CLONE_LOGIN_SUPERUSER, err);

    reader.connection = connection;
    if (!connection)
        return -ERR_DB_CONN;
    AUTO_ROWS rows = clone_query(connection,
                                 "SELECT current_setting('data_directory'), current_setting('hba_file')"
                                 ", current_setting('ident_file'), current_setting('hosts_file', true)",
                                 0, NULL, err);
    if (!rows)
        return -ERR_DB_QUERY;
    clone_files_release(files);
    buf_init(&files->elsewhere, SETTINGS_BYTES_MAX);
    buf_init(&files->missing, SETTINGS_BYTES_MAX);
    files->files = calloc(CLONE_FILES_MAX, sizeof *files->files);
    if (!files->files)
        return err_set(err, ERR_MEMORY, "out of memory");
    (void)text_copy(reader.data_directory, sizeof reader.data_directory, PQgetvalue(rows, 0, 0));
    struct path path = path_of("%s/" NAME_MAIN, files->source);
    int failed = clone_files_read_one(&reader, path.text, NAME_MAIN, err);
    reader.rules = true;
    if (!failed)
        failed = clone_files_find_rules(connection, PQgetvalue(rows, 0, 1), path.text, err);
    if (!failed)
        failed = clone_files_read_one(&reader, path.text, "pg_hba.conf", err);
    if (!failed)
        failed = clone_files_read_one(&reader, PQgetvalue(rows, 0, 2), "pg_ident.conf", err);
    /* In another place, it comes with the data or belongs to the host. */
    if (!failed && strcmp(PQgetvalue(rows, 0, 3), path_in(files->source, HOSTS_FILE).text) == 0)
        failed = clone_files_read_one(&reader, PQgetvalue(rows, 0, 3), HOSTS_FILE, err);
    return failed;
}

/* --- writing --- */

static int clone_files_write_one(const char *path, const struct buf *text, const char *suffix,
                                 void (*kept)(const char *path), struct err *err)
{
    struct stat found = { .st_mode = 0640 };
    AUTO(buf) present = { .max = SETTINGS_BYTES_MAX };

    if (stat(path, &found) == 0) {
        int failed = file_read(path, &present, err);
        if (failed)
            return failed;
        if (present.length == text->length && memcmp(present.bytes, text->bytes, text->length) == 0)
            return 0;
        const struct path old = path_of("%s.old-%s", path, suffix);
        failed = file_replace(old.text, present.bytes, present.length, found.st_mode & 0777, err);
        if (failed)
            return failed;
        kept(old.text);
    }
    return file_replace(path, text->bytes, text->length, found.st_mode & 0777, err);
}

int clone_files_write(const struct clone_files *files, const struct host_settings *own, const char *suffix,
                      void (*kept)(const char *path), struct err *err)
{
    int failed = 0;

    for (unsigned i = 0; i < files->count && !failed; i++) {
        const struct clone_file *file = &files->files[i];
        AUTO(buf) text = { .max = SETTINGS_BYTES_MAX };
        const struct path path = path_of("%s/%s", files->target, file->name);
        failed = file_make_parents(path.text, 0755, err);
        if (failed || path.text[strlen(path.text) - 1] == '/')
            continue;
        if (i == 0)
            host_settings_write(own, (const char *)file->text.bytes, &text);
        else
            buf_put(&text, file->text.bytes, file->text.length - 1);
        failed = text.failed ? err_set(err, ERR_TOO_BIG, "the new text of '%s' is too large", path.text)
                             : clone_files_write_one(path.text, &text, suffix, kept, err);
    }
    return failed;
}
