/* debian.c - finds Debian's PostgreSQL servers, and changes whether Debian starts them at a boot. See debian.h. */
#include "cli/host/debian.h"

#include <glob.h>

#include "base/file.h"
#include "base/path_user.h"
#include "cli/host/system.h"
#include "cli/rights/apart.h"
#include "cli/rights/rights.h"

#define START_MANUAL "# raftmgrd starts this server.\nmanual\n"
#define START_NOTE "# raftmgrd starts this server, whatever follows.\n"
#define START_BYTES_MAX 4096
#define OUTPUT_BYTES_MAX 65536

bool debian_read_line(const char *line, struct debian_server *ret)
{
    char state[32];

    *ret = (struct debian_server){ 0 };
    if (sscanf(line, "%15s %63s %d %31s %63s %1023s", ret->version, ret->name, &ret->port, state, ret->owner,
               ret->data_directory) != 6 ||
        ret->data_directory[0] != '/')
        return false;
    ret->runs = strncmp(state, "online", 6) == 0;
    (void)snprintf(ret->config_directory, sizeof ret->config_directory, "/etc/postgresql/%s/%s", ret->version,
                   ret->name);
    (void)snprintf(ret->hba_file, sizeof ret->hba_file, "/etc/postgresql/%s/%s/pg_hba.conf", ret->version, ret->name);
    return true;
}

static int debian_read_in_child(void *context, struct buf *ret, struct err *err)
{
    (void)err;
    (void)system_read(context, ret);
    return 0;
}

/* As system_read(), as this user unless that is 0. */
static char *debian_read(uid_t user, const char *const *argv, struct buf *ret)
{
    if (user == 0)
        return system_read(argv, ret);
    buf_init(ret, OUTPUT_BYTES_MAX);
    return apart_run(user, debian_read_in_child, (void *)argv, ret, NULL) == 0 ? (char *)ret->bytes : NULL;
}

/* Replaces a path by that of the server's configuration, if it has one. The list cuts a path at its first blank. */
static void debian_ask_path(const struct debian_server *server, const char *parameter, char *path)
{
    const char *const argv[] = { "pg_conftool", "--short", server->version, server->name, "show", parameter, NULL };
    AUTO(buf) output = { 0 };
    const char *line = debian_read(server->reader, argv, &output);

    if (line && line[0] == '/' && strcspn(line, "\n") < PATH_SIZE)
        (void)snprintf(path, PATH_SIZE, "%.*s", (int)strcspn(line, "\n"), line);
}

/* Returns the owner of a server's configuration, or else a user who can replace it. 0: only root can change it. */
static uid_t debian_find_reader(const char *file)
{
    uid_t owner = path_user_owner(file);

    owner = owner ? owner : path_user_owner(path_parent(file).text);
    return owner ? owner : path_user_of_config(file);
}

/*
 * Root lists each server as the owner of its configuration. Like pg_ctlcluster, it passes over one whose data belongs
 * to somebody else, because that configuration could name the directory of any user.
 */
static void debian_list_for_root(void (*found)(void *context, const struct debian_server *server), void *context)
{
    glob_t files = { 0 };
    struct debian_server server;
    struct system_user owner;

    (void)glob("/etc/postgresql/[1-9]*/*/postgresql.conf", 0, NULL, &files);
    for (size_t i = 0; i < files.gl_pathc; i++) {
        const struct path directory = path_parent(files.gl_pathv[i]);
        const struct path version = path_of("%s", path_name(path_parent(directory.text).text));
        const char *const argv[] = {
            "pg_lsclusters", "--no-header", "--", version.text, path_name(directory.text), NULL
        };
        uid_t reader = debian_find_reader(files.gl_pathv[i]);
        AUTO(buf) output = { 0 };
        const char *line = debian_read(reader, argv, &output);
        if (!line || !debian_read_line(line, &server) || strcmp(server.config_directory, directory.text) != 0 ||
            (reader != 0 && system_find_user(server.owner, &owner, NULL) == 0 && owner.uid != reader))
            continue;
        server.reader = reader;
        debian_ask_path(&server, "data_directory", server.data_directory);
        found(context, &server);
    }
    globfree(&files);
}

void debian_list_servers(void (*found)(void *context, const struct debian_server *server), void *context)
{
    struct debian_server server;
    AUTO(buf) output = { 0 };

    if (rights_must_drop()) {
        debian_list_for_root(found, context);
        return;
    }
    char *list = system_read((const char *const[]){ "pg_lsclusters", "--no-header", NULL }, &output);
    for (const char *line; (line = strsep(&list, "\n"));) {
        if (!debian_read_line(line, &server))
            continue;
        debian_ask_path(&server, "data_directory", server.data_directory);
        found(context, &server);
    }
}

struct debian_search {
    const char *data_directory;
    struct debian_server *server;
    unsigned count;
};

static void debian_compare(void *context, const struct debian_server *server)
{
    struct debian_search *search = context;

    if (search->data_directory &&
        strcmp(system_real_path(server->data_directory).text, system_real_path(search->data_directory).text) != 0)
        return;
    *search->server = *server;
    search->count++;
}

int debian_find_server(const char *data_directory, struct debian_server *ret, struct err *err)
{
    struct debian_search search = { data_directory, ret, 0 };

    debian_list_servers(debian_compare, &search);
    if (search.count != 1)
        return err_set(err, search.count ? ERR_USAGE : ERR_NOT_FOUND, "pg_lsclusters shows %u such servers",
                       search.count);
    debian_ask_path(ret, "hba_file", ret->hba_file);
    return 0;
}

/* start.conf has one word on a line of its own, besides comments. */
static bool debian_has_line(const char *text, const char *word)
{
    const char *at = strstr(text, word);

    while (at && at != text && at[-1] != '\n')
        at = strstr(at + 1, word);
    return at != NULL;
}

int debian_keep_from_starting(const char *config_directory, struct err *err)
{
    AUTO(buf) text = { 0 };

    const struct path path = path_of("%s/start.conf", config_directory);
    if (!file_exists(path.text))
        return 0;
    int failed = file_read_text(path.text, START_BYTES_MAX, &text, err);
    if (failed)
        return failed;
    const char *old = (const char *)text.bytes;
    /* The operator's own choice stays. packaging/raftmgr-generator recognizes a member by the comment. */
    if (debian_has_line(old, "manual") || debian_has_line(old, "disabled")) {
        if (debian_has_line(old, "# raftmgrd starts"))
            return 0;
        AUTO(buf) noted = { .max = START_BYTES_MAX + sizeof START_NOTE };
        buf_add(&noted, START_NOTE);
        buf_add(&noted, old);
        return file_replace(path.text, noted.bytes, noted.length, 0644, err);
    }
    return file_replace(path.text, START_MANUAL, strlen(START_MANUAL), 0644, err);
}

int debian_let_start(const char *config_directory, struct err *err)
{
    AUTO(buf) text = { 0 };

    const struct path path = path_of("%s/start.conf", config_directory);
    if (file_read_text(path.text, START_BYTES_MAX, &text, NULL) < 0)
        return 0;
    const char *old = (const char *)text.bytes;
    if (strncmp(old, START_NOTE, strlen(START_NOTE)) == 0)
        return file_replace(path.text, old + strlen(START_NOTE), strlen(old) - strlen(START_NOTE), 0644, err);
    if (strcmp(old, START_MANUAL) != 0)
        return 0;
    return file_replace(path.text, "auto\n", strlen("auto\n"), 0644, err);
}

struct label debian_unit(const struct debian_server *server)
{
    return label_of("postgresql@%s-%s.service", server->version, server->name);
}

int debian_control(const struct debian_server *server, const char *action, struct err *err)
{
    const char *const argv[] = { "pg_ctlcluster", "--skip-systemctl-redirect",
                                 server->version, server->name,
                                 action,          NULL };

    return system_run(argv, err);
}
