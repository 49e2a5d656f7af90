/* preserve_files.c - copies configuration and TLS files, moves logs aside, and brings all back. See preserve_files.h.
 */
#include "pg/files/preserve_files.h"

#include <dirent.h>
#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/file.h"
#include "pg/connections/programs.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"
#include "pg/files/unfinished.h"

#define COPY_PATH_SIZE (FILE_PATH_SIZE + 32)
#define COPY_BYTES_MAX (16u << 20) /* of one file: a list of revoked certificates may be long */

/* The directory for the copies under this token. */
static void preserve_files_directory(const struct pg_config *config, struct token token, char *path)
{
    (void)snprintf(path, FILE_PATH_SIZE, "%s/kept-%" PRIu64, config->state_directory, token.no);
}

/* --- configuration files --- */

static int preserve_files_copy_conf(const char *from, const char *to, const char *name, mode_t mode, struct err *err)
{
    char source[FILE_PATH_SIZE];
    char target[FILE_PATH_SIZE];
    AUTO(buf) text;

    buf_init(&text, SETTINGS_BYTES_MAX);
    (void)snprintf(source, sizeof source, "%s/%s", from, name);
    (void)snprintf(target, sizeof target, "%s/%s", to, name);
    int failed = file_read(source, &text, err);
    return failed ? failed : file_replace(target, text.bytes, text.length, mode & 0777, err);
}

int preserve_files_copy_confs(const char *from, const char *to, struct err *err)
{
    struct dirent *entry;
    struct stat file;
    DIR *directory = opendir(from);

    if (!directory)
        return err_set_errno(err, errno, "could not open directory '%s'", from);
    int failed = file_make_directory(to, 0700, err);
    while (!failed && (entry = readdir(directory)) != NULL) {
        size_t length = strlen(entry->d_name);
        if (length > 5 && strcmp(entry->d_name + length - 5, ".conf") == 0 &&
            fstatat(dirfd(directory), entry->d_name, &file, 0) == 0 && S_ISREG(file.st_mode))
            failed = preserve_files_copy_conf(from, to, entry->d_name, file.st_mode, err);
    }
    (void)closedir(directory);
    return failed;
}

int preserve_files_begin(const struct pg_config *config, const char *what, struct token token, bool save_confs,
                         struct token *ret_token, struct err *err)
{
    char path[FILE_PATH_SIZE];
    char marked[UNFINISHED_WHAT_SIZE];

    if (unfinished_read(config, marked, ret_token))
        return 0;
    preserve_files_directory(config, token, path);
    if (save_confs && programs_major(config->data_directory) > 0) {
        int failed = preserve_files_copy_confs(config->data_directory, path, err);
        if (failed)
            return failed;
    }
    *ret_token = token;
    return unfinished_mark(config, what, token, err);
}

bool preserve_files_has_main_conf(const struct pg_config *config, struct token token)
{
    char path[FILE_PATH_SIZE];

    preserve_files_directory(config, token, path);
    return text_append(path, sizeof path, "/postgresql.conf") && file_exists(path);
}

int preserve_files_restore_confs(const struct pg_config *config, struct token token, struct err *err)
{
    char path[FILE_PATH_SIZE];

    preserve_files_directory(config, token, path);
    int failed = file_exists(path) ? preserve_files_copy_confs(path, config->data_directory, err) : 0;
    return failed ? failed : settings_file_remove_stand_in(config, err); /* the copies have a rewind's stand-in too */
}

/* --- TLS files and logs --- */

enum preserve_how { PRESERVE_BY_COPY, PRESERVE_BY_RENAME };

static const struct {
    const char *setting;
    enum preserve_how how;
} preserved[PRESERVED_FILES] = {
    { "ssl_cert_file", PRESERVE_BY_COPY },
    { "ssl_key_file", PRESERVE_BY_COPY },
    { "ssl_ca_file", PRESERVE_BY_COPY },
    { "ssl_crl_file", PRESERVE_BY_COPY },
    { "log_directory", PRESERVE_BY_RENAME },
    { NULL, PRESERVE_BY_RENAME }, /* raftmgr-server.log, which no setting names */
};

const char *preserve_files_setting(unsigned which)
{
    return preserved[which].setting;
}

/* Notes only a path inside the data directory, and not that directory itself. */
void preserve_files_note(const struct pg_config *config, struct preserved_files *files, unsigned which,
                         const char *value)
{
    const char *data = config->data_directory;
    size_t length = strlen(data);
    char *path = files->paths[which];
    struct stat found;

    if (!preserved[which].setting)
        value = "raftmgr-server.log";
    (void)snprintf(path, sizeof files->paths[which], "%s%s%s", value[0] == '/' ? "" : data, value[0] == '/' ? "" : "/",
                   value);
    bool inside = value[0] && strncmp(path, data, length) == 0 && path[length] == '/' && path[length + 1] &&
                  !strstr(path + length, "/.");
    if (!inside || lstat(path, &found) < 0)
        path[0] = '\0';
}

static void preserve_files_copy_path(const struct pg_config *config, const struct preserved_files *files,
                                     unsigned which, char *path)
{
    char directory[FILE_PATH_SIZE];

    preserve_files_directory(config, files->token, directory);
    (void)snprintf(path, COPY_PATH_SIZE, "%s/%s", directory, preserved[which].setting);
}

static int preserve_files_copy(const char *from, const char *to, struct err *err)
{
    AUTO(buf) text;

    buf_init(&text, COPY_BYTES_MAX);
    int failed = file_read(from, &text, err);
    return failed ? failed : file_replace(to, text.bytes, text.length, 0600, err);
}

int preserve_files_copy_tls(const struct pg_config *config, const struct preserved_files *files, struct err *err)
{
    char copy[COPY_PATH_SIZE];
    char directory[FILE_PATH_SIZE];

    preserve_files_directory(config, files->token, directory);
    int failed = file_make_directory(directory, 0700, err);
    for (unsigned i = 0; i < PRESERVED_FILES && !failed; i++) {
        if (preserved[i].how != PRESERVE_BY_COPY || !files->paths[i][0])
            continue;
        preserve_files_copy_path(config, files, i, copy);
        failed = preserve_files_copy(files->paths[i], copy, err);
    }
    return failed;
}

void preserve_files_move_logs(const struct pg_config *config, struct preserved_files *files)
{
    char path[PATH_SIZE + 64];

    (void)snprintf(files->aside, sizeof files->aside, "%s.own-%" PRIu64, config->data_directory, files->token.no);
    for (unsigned i = 0; i < PRESERVED_FILES; i++) {
        if (preserved[i].how != PRESERVE_BY_RENAME || !files->paths[i][0])
            continue;
        (void)snprintf(path, sizeof path, "%s/%u", files->aside, i);
        if (mkdir(files->aside, 0700) == 0 || errno == EEXIST)
            files->moved[i] = rename(files->paths[i], path) == 0;
    }
}

/* Makes the directories above a file again, if pg_rewind has removed them. It never makes the data directory. */
static int preserve_files_make_parents(const struct pg_config *config, const char *path, struct err *err)
{
    char parent[2 * PATH_SIZE];
    int failed = 0;

    (void)text_copy(parent, sizeof parent, path);
    for (char *at = strchr(parent + strlen(config->data_directory) + 1, '/'); at && !failed; at = strchr(at + 1, '/')) {
        *at = '\0';
        failed = file_make_directory(parent, 0700, err);
        *at = '/';
    }
    return failed;
}

static int preserve_files_restore_one(const struct pg_config *config, const struct preserved_files *files,
                                      unsigned which, struct err *err)
{
    char path[COPY_PATH_SIZE];

    if (!files->moved[which] && (preserved[which].how != PRESERVE_BY_COPY || !files->paths[which][0]))
        return 0;
    int failed = preserve_files_make_parents(config, files->paths[which], err);
    if (failed)
        return failed;
    if (!files->moved[which]) {
        preserve_files_copy_path(config, files, which, path);
        return preserve_files_copy(path, files->paths[which], err);
    }
    (void)snprintf(path, sizeof path, "%s/%u", files->aside, which);
    if (rename(path, files->paths[which]) < 0)
        return err_set_errno(err, errno, "could not rename '%s' to '%s'", path, files->paths[which]);
    return 0;
}

int preserve_files_restore(const struct pg_config *config, const struct preserved_files *files, struct err *err)
{
    int failed = 0;

    for (unsigned i = 0; i < PRESERVED_FILES && !failed; i++)
        failed = preserve_files_restore_one(config, files, i, err);
    (void)rmdir(files->aside); /* fails, and keeps the directory, if a file is left in it */
    return failed;
}
