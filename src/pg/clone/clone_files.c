/* clone_files.c - reads the configuration files of the source, and writes them here. See clone_files.h. */
#include "pg/clone/clone_files.h"

#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/ini.h"
#include "base/text.h"
#include "pg/clone/clone_connection.h"
#include "pg/files/data_directory.h"
#include "pg/files/hba.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"
#include "pg/files/start_file.h"

#define NAME_MAIN "postgresql.conf"

/* One reading of a file and of those that it includes. */
struct clone_reader {
    struct clone_files *files;
    PGconn *connection;
    char data_directory[PATH_SIZE]; /* of the source: what is in it comes with the base backup */
    char directory[PATH_SIZE];      /* of the file that is being read */
    unsigned depth;
};

void clone_files_release(struct clone_files *files)
{
    for (unsigned i = 0; i < files->count; i++)
        buf_release(&files->files[i].text);
    files->count = 0;
}

static void clone_files_cut_directory(const char *path, char *ret)
{
    const char *slash = strrchr(path, '/');
    (void)snprintf(ret, PATH_SIZE, "%.*s", slash ? (int)(slash - path) : 0, path);
}

/* Appends the file's content. *ret_missing: there is no such file. */
static int clone_files_fetch(PGconn *connection, const char *path, struct buf *ret, bool *ret_missing, struct err *err)
{
    const char *values[] = { path };
    char sql[128];

    (void)snprintf(sql, sizeof sql, "SELECT pg_read_binary_file($1, 0, %u, true)", SETTINGS_BYTES_MAX);
    AUTO_ROWS rows = PQexecParams(connection, sql, 1, NULL, values, NULL, NULL, 1);
    if (PQresultStatus(rows) != PGRES_TUPLES_OK)
        return err_set(err, ERR_DB_QUERY, "the source does not let this user read '%s'", path);
    *ret_missing = PQgetisnull(rows, 0, 0) == 1;
    size_t length = (size_t)PQgetlength(rows, 0, 0);
    buf_put(ret, PQgetvalue(rows, 0, 0), length);
    return ret->failed || length + 1 >= SETTINGS_BYTES_MAX
               ? err_set(err, ERR_TOO_BIG, "file '%s' of the source is too large", path)
               : 0;
}

/* --- where the configuration is --- */

static int clone_files_take_include(void *context, const struct ini_entry *entry, struct err *err)
{
    char *main_file = context;

    (void)err;
    if (strcmp(entry->name, "include") == 0 && !main_file[0])
        (void)text_copy(main_file, PATH_SIZE, entry->value);
    return 0;
}

/* raftmgrd starts PostgreSQL with a file of its own, which includes the operator's first. */
static int clone_files_find_main(PGconn *connection, const char *config_file, char *ret_main, struct err *err)
{
    const char *name = strrchr(config_file, '/');
    bool missing;
    AUTO(buf) text;

    buf_init(&text, SETTINGS_BYTES_MAX);
    (void)text_copy(ret_main, PATH_SIZE, config_file);
    if (!name || strcmp(name + 1, START_FILE) != 0)
        return 0;
    ret_main[0] = '\0';
    int failed = clone_files_fetch(connection, config_file, &text, &missing, err);
    if (!failed)
        failed = ini_parse((const char *)text.bytes, text.length, config_file, clone_files_take_include, ret_main, err);
    if (!failed && ret_main[0] != '/')
        failed = err_set(err, ERR_REFUSED, "the postgresql.conf of the source has an error: correct it there first");
    return failed;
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
    int failed = clone_files_find_main(connection, PQgetvalue(rows, 0, 0), main_file, err);
    if (failed)
        return failed;
    clone_files_cut_directory(main_file, files->source);
    files->outside = strcmp(files->source, PQgetvalue(rows, 0, 1)) != 0;
    (void)text_copy(files->port, sizeof files->port, PQgetvalue(rows, 0, 2));
    (void)text_copy(files->listen, sizeof files->listen, PQgetvalue(rows, 0, 3));
    settings_file_main_path(config, main_file);
    clone_files_cut_directory(main_file, files->target);
    return 0;
}

/* --- reading --- */

static int clone_files_read_one(struct clone_reader *reader, const char *path, const char *as, struct err *err);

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

/* The path's name below the source's directory; NULL for a path elsewhere. */
static const char *clone_files_name(const struct clone_files *files, const char *path)
{
    size_t length = strlen(files->source);
    bool below = strncmp(path, files->source, length) == 0 && path[length] == '/';

    return below && path[length + 1] && !strstr(path, "/.") ? path + length + 1 : NULL;
}

static int clone_files_read_directory(struct clone_reader *reader, const char *path, const char *name, struct err *err)
{
    char child[PATH_SIZE + NAME_MAX + 8];
    const char *values[] = { path };
    int failed = 0;

    (void)snprintf(child, sizeof child, "%s/", name);
    if (!clone_files_add(reader->files, child, err))
        return -ERR_TOO_BIG;
    AUTO_ROWS rows = clone_query(reader->connection,
                                 "SELECT name FROM pg_ls_dir($1, true, false) AS name WHERE name ~ '^[^.].*[.]conf$'",
                                 1, values, err);
    if (!rows)
        return -ERR_DB_QUERY;
    for (int i = 0; i < PQntuples(rows) && !failed; i++) {
        (void)snprintf(child, sizeof child, "%.1023s/%.255s", path, PQgetvalue(rows, i, 0));
        failed = clone_files_read_one(reader, child, NULL, err);
    }
    return failed;
}

/* Follows a line that includes a file or a directory. */
static int clone_files_follow(struct clone_reader *reader, const char *how, const char *value, struct err *err)
{
    char path[PATH_SIZE + INI_VALUE_SIZE];
    size_t inside = strlen(reader->data_directory);

    (void)snprintf(path, sizeof path, "%s%s%s", value[0] == '/' ? "" : reader->directory, value[0] == '/' ? "" : "/",
                   value);
    if (strncmp(path, reader->data_directory, inside) == 0 && path[inside] == '/' && reader->files->outside)
        return 0; /* raftmgr's own settings, for example */
    const char *name = clone_files_name(reader->files, path);
    if (!name) {
        (void)text_append(reader->files->elsewhere, sizeof reader->files->elsewhere, " ");
        (void)text_append(reader->files->elsewhere, sizeof reader->files->elsewhere, path);
        return 0;
    }
    return strcmp(how, "include_dir") == 0 ? clone_files_read_directory(reader, path, name, err)
                                           : clone_files_read_one(reader, path, NULL, err);
}

static int clone_files_take_setting(void *context, const struct ini_entry *entry, struct err *err)
{
    struct clone_reader *reader = context;
    const char *slash = strrchr(entry->value, '/');
    const char *file = slash ? slash + 1 : entry->value;

    if (strncmp(entry->name, "include", strlen("include")) != 0 || strcmp(file, SETTINGS_FILE) == 0 ||
        strcmp(file, SHARED_FILE) == 0)
        return 0;
    return clone_files_follow(reader, entry->name, entry->value, err);
}

/* Rules may include files too (from PostgreSQL 16 on). */
static int clone_files_follow_rules(struct clone_reader *reader, const char *text, struct err *err)
{
    char word[HBA_FIELD_MAX];
    char path[HBA_FIELD_MAX];
    int failed = 0;

    for (const char *at = text; *at && !failed; at += *at == '\n') {
        const char *end = at + strcspn(at, "\n");
        if (hba_field(&at, end, word) && strncmp(word, "include", strlen("include")) == 0 &&
            hba_field(&at, end, path)) {
            size_t length = strlen(path);
            bool quoted = length > 1 && path[0] == '"';
            path[length - quoted] = '\0';
            failed = clone_files_follow(reader, word, path + quoted, err);
        }
        at = end;
    }
    return failed;
}

/* Reads a file with all that it includes. as: its name here, where it does not follow from its path. */
static int clone_files_read_one(struct clone_reader *reader, const char *path, const char *as, struct err *err)
{
    struct clone_files *files = reader->files;
    struct clone_reader inner = *reader;
    const char *name = as ? as : clone_files_name(files, path);
    bool missing;
    bool is_rules = strstr(name, "hba") || strstr(name, "ident");

    if (++inner.depth > INI_DEPTH_MAX)
        return err_set(err, ERR_CONFIG, "too many files of the source include each other");
    struct clone_file *file = clone_files_add(files, name, err);
    int failed = file ? clone_files_fetch(reader->connection, path, &file->text, &missing, err) : -ERR_TOO_BIG;
    if (!failed && missing)
        files->count--;
    if (failed || missing)
        return failed;
    buf_put_u8(&file->text, 0); /* ends the text; not written */
    clone_files_cut_directory(path, inner.directory);
    if (is_rules)
        return clone_files_follow_rules(&inner, (const char *)file->text.bytes, err);
    return ini_parse((const char *)file->text.bytes, file->text.length - 1, path, clone_files_take_setting, &inner,
                     err);
}

/* The rules that the operator wrote: a server may run with a copy of raftmgr's, whose first line names them. */
static int clone_files_find_rules(PGconn *connection, const char *setting, char *ret_path, struct err *err)
{
    const char *name = strrchr(setting, '/');
    bool missing;
    AUTO(buf) text;

    buf_init(&text, SETTINGS_BYTES_MAX);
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
    char path[FILE_PATH_SIZE];
    AUTO_CONNECTION connection = clone_connect(options, CLONE_LOGIN_SUPERUSER, err);

    reader.connection = connection;
    if (!connection)
        return -ERR_DB_CONN;
    AUTO_ROWS rows = clone_query(connection,
                                 "SELECT current_setting('data_directory'), current_setting('hba_file')"
                                 ", current_setting('ident_file')",
                                 0, NULL, err);
    if (!rows)
        return -ERR_DB_QUERY;
    (void)text_copy(reader.data_directory, sizeof reader.data_directory, PQgetvalue(rows, 0, 0));
    (void)snprintf(path, sizeof path, "%s/" NAME_MAIN, files->source);
    int failed = clone_files_read_one(&reader, path, NAME_MAIN, err);
    if (!failed)
        failed = clone_files_find_rules(connection, PQgetvalue(rows, 0, 1), path, err);
    if (!failed)
        failed = clone_files_read_one(&reader, path, "pg_hba.conf", err);
    if (!failed)
        failed = clone_files_read_one(&reader, PQgetvalue(rows, 0, 2), "pg_ident.conf", err);
    return failed;
}

/* --- writing --- */

static int clone_files_write_one(const char *path, const struct buf *text, const char *suffix,
                                 void (*kept)(const char *path), struct err *err)
{
    char old[2 * PATH_SIZE + 64];
    struct stat found = { .st_mode = 0640 };
    AUTO(buf) present;

    buf_init(&present, SETTINGS_BYTES_MAX);
    if (stat(path, &found) == 0) {
        int failed = file_read(path, &present, err);
        if (failed)
            return failed;
        if (present.length == text->length && memcmp(present.bytes, text->bytes, text->length) == 0)
            return 0;
        (void)snprintf(old, sizeof old, "%s.old-%s", path, suffix);
        failed = file_replace(old, present.bytes, present.length, found.st_mode & 0777, err);
        if (failed)
            return failed;
        kept(old);
    }
    return file_replace(path, text->bytes, text->length, found.st_mode & 0777, err);
}

int clone_files_write(const struct clone_files *files, const struct host_settings *own, const char *suffix,
                      void (*kept)(const char *path), struct err *err)
{
    char path[2 * PATH_SIZE];
    int failed = 0;

    for (unsigned i = 0; i < files->count && !failed; i++) {
        const struct clone_file *file = &files->files[i];
        AUTO(buf) text;
        buf_init(&text, SETTINGS_BYTES_MAX);
        (void)snprintf(path, sizeof path, "%s/%s", files->target, file->name);
        failed = file_make_parents(path, 0755, err);
        if (failed || path[strlen(path) - 1] == '/')
            continue;
        if (i == 0)
            host_settings_write(own, (const char *)file->text.bytes, &text);
        else
            buf_put(&text, file->text.bytes, file->text.length - 1);
        failed = text.failed ? err_set(err, ERR_TOO_BIG, "the new text of '%s' is too large", path)
                             : clone_files_write_one(path, &text, suffix, kept, err);
    }
    return failed;
}
