/* node_config.c - see node_config.h. */
#include "pg/node_config.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/exposed.h"
#include "base/file.h"
#include "base/host_cluster.h"
#include "base/our_file.h"
#include "base/secret.h"
#include "base/text.h"
#include "pg/files/generation_file.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"

int node_config_path(const char *given, char *ret_path, struct err *err)
{
    ret_path[0] = '\0';
    if (given[0] != '/' && !getcwd(ret_path, PATH_SIZE))
        return err_set(err, ERR_CONFIG, "configuration file '%s' cannot be found: %s", given, strerror(errno));
    while (given[0] == '.' && given[1] == '/')
        given += 1 + strspn(given + 1, "/");
    bool fits = strlen(ret_path) <= 1 || text_append(ret_path, PATH_SIZE, "/");
    if (!fits || !text_append(ret_path, PATH_SIZE, given))
        return err_set(err, ERR_CONFIG, "the path of configuration file '%s' is too long", given);
    return 0;
}

void node_config_begin(const char *path, struct settings_reader *reader, struct settings *ret)
{
    settings_begin(reader, ret);
    host_cluster_put_defaults(path, ret->state_directory, ret->runtime_directory, sizeof ret->state_directory);
}

int node_config_read_file(const char *path, struct settings *ret, struct settings_reader *reader, struct err *err)
{
    node_config_begin(path, reader, ret);
    int failed = ini_load(path, settings_accept, reader, err);
    return failed ? failed : settings_finish(reader, err);
}

/* The identity comes before the check, because a file that is meant for another kind of node might not pass that. */
static int node_config_finish_member(struct settings_reader *reader, struct err *err)
{
    identity_file_apply(reader->settings, NULL, NULL);
    return settings_finish(reader, err);
}

int node_config_read(const char *path, struct settings *ret, struct settings_reader *reader, struct err *err)
{
    node_config_begin(path, reader, ret);
    int failed = ini_load(path, settings_accept, reader, err);
    if (!failed)
        failed = node_config_finish_member(reader, err);
    return failed ? failed : generation_file_apply(ret, err);
}

static bool node_config_read_file_literally(const char *path, struct settings *ret)
{
    struct settings_reader *reader = malloc(sizeof *reader);
    struct err err;

    if (!reader)
        return false;
    node_config_begin(path, reader, ret);
    reader->literal = true;
    bool read =
        ini_load_literally(path, settings_accept, reader, &err) == 0 && node_config_finish_member(reader, &err) == 0;
    free(reader);
    return read && (access(our_file_path(OUR_FILE_MEMBER, ret->state_directory).text, F_OK) == 0 || errno == EACCES);
}

bool node_config_read_literally(const char *path, struct settings *ret)
{
    return node_config_read_file_literally(path, ret) && generation_file_apply(ret, NULL) == 0;
}

bool node_config_read_as_written(const char *path, struct settings *ret)
{
    struct settings_reader *reader = malloc(sizeof *reader);
    struct err err;
    bool read = reader && node_config_read_file(path, ret, reader, &err) == 0;

    free(reader);
    return read || node_config_read_file_literally(path, ret);
}

void node_config_find_ignored(const char *path, identity_file_ignored_fn *ignored, void *ctx)
{
    static struct settings_reader reader; /* too large for the stack */
    static struct settings written;
    struct err err;

    node_config_begin(path, &reader, &written);
    if (ini_load(path, settings_accept, &reader, &err) < 0) {
        node_config_begin(path, &reader, &written);
        reader.literal = true;
        if (ini_load_literally(path, settings_accept, &reader, &err) < 0)
            return;
    }
    identity_file_apply(&written, ignored, ctx);
}

void node_config_find_outdated(const char *path, char *ret_text, size_t size)
{
    struct settings *written = malloc(sizeof *written);
    struct generation_file file;
    size_t used = 0;

    ret_text[0] = '\0';
    bool read = written && node_config_read_as_written(path, written) &&
                generation_file_read(written->state_directory, &file, NULL) == 0;
    for (enum generation_path i = 0; read && i < GENERATION_PATHS; i++)
        if (generation_file_outdates(&file, written, i))
            used += text_print(ret_text + used, size - used, "%s %s = '%s'",
                               used ? "," : "raftmgr.conf has former paths: set", generation_file_name(i), file.now[i]);
    free(written);
}

static bool node_config_is_named(const void *ctx, const char *name)
{
    return strcmp(name, ctx) == 0;
}

/* The new line takes the place of the first one that names the setting, or comes last. */
static void node_config_put_path(const char *text, const char *name, const char *value, struct buf *ret)
{
    bool put = false;

    for (const char *at = text; *at || !put;) {
        size_t length = strcspn(at, "\n");
        AUTO(buf) line = { .max = INI_BYTES_MAX };
        buf_put(&line, at, length);
        buf_put_u8(&line, 0);
        ret->failed = ret->failed || line.failed;
        bool named =
            !*at || line.failed || settings_text_remove((const char *)line.bytes, node_config_is_named, name, ret);
        if (named && !put) {
            buf_print(ret, "%s = ", name);
            settings_text_put_quoted(ret, value);
        }
        buf_put(ret, "\n", (named && !put) || (length == 0 && *at));
        put = put || named;
        at += length + (at[length] == '\n');
    }
    buf_put_u8(ret, 0);
}

void node_config_update_paths(const char *path)
{
    static struct settings written;
    static struct generation_file file;
    struct stat found;
    bool changed = false;
    AUTO(buf) text = { 0 };

    /* A new file would have another owner or group. */
    if (stat(path, &found) < 0 || found.st_uid != geteuid() || found.st_gid != getegid() ||
        !(found.st_mode & S_IWUSR) || !node_config_read_as_written(path, &written) ||
        generation_file_read(written.state_directory, &file, NULL) < 0 ||
        file_read_text(path, INI_BYTES_MAX, &text, NULL) < 0)
        return;
    for (enum generation_path i = 0; i < GENERATION_PATHS && !text.failed; i++) {
        if (!generation_file_outdates(&file, &written, i))
            continue;
        AUTO(buf) old = text;
        buf_init(&text, INI_BYTES_MAX);
        node_config_put_path((const char *)old.bytes, generation_file_name(i), file.now[i], &text);
        changed = true;
    }
    if (!changed || text.failed)
        return;
    text.length--;
    (void)settings_file_replace(path, &text, NULL); /* otherwise status asks for it */
}

void node_config_tell_exposed(const char *path, const struct settings *settings, void (*remark)(const char *text))
{
    const char *const paths[] = { path, settings->runtime_directory, settings->state_directory };
    char secret[SECRET_TEXT_MAX];
    char reason[TEXT_SIZE];
    char text[TEXT_SIZE];

    for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
        if (!exposed_path(paths[i], reason, sizeof reason))
            continue;
        (void)text_print(text, sizeof text, "others could take raftmgrd over, because %s, and reload raftmgrd", reason);
        remark(text);
    }
    if (settings->secret_file[0] && secret_read(settings->secret_file, secret, NULL) == 0 && secret_is_weak(secret))
        remark("the cluster's secret has a pattern, and could be guessed: run \"rmctl secret rotate\"");
    secret_wipe(secret, sizeof secret);
}
