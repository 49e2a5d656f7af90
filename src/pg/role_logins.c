/*
 * role_logins.c - see role_logins.h.
 *
 * A login begins with the password of the file, and goes on to the others only if that is refused (conn.c). So a
 * standby that replays late logs no failed logins meanwhile.
 */
#include "pg/role_logins.h"

#include <limits.h>
#include <pwd.h>
#include <unistd.h>

#include "base/file.h"
#include "base/host_cluster.h"
#include "base/memory.h"
#include "base/text.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/passfile.h"
#include "pg/connections/passwords.h"
#include "pg/connections/refusal.h"
#include "pg/role_alter.h"

#define LOGIN_MS 3000
#define SLOW_DOUBLINGS 4 /* of that time, which has to cover a login with each known password */
#define WRITE_AGAIN_US 2000000
#define LOGINS_MAX (MEMBERS_MAX * PASSWORD_LOGINS + 64) /* more poolers do not fit into their setting */

struct role_server {
    struct role_logins *owner;
    char conninfo[CONNINFO_SIZE]; /* of its member; "": the place is empty */
    struct server_address address;
    struct conn *conn;
    enum password_login trying;
    char accepts[PASSWORD_LOGINS][PASSWORD_SIZE]; /* in this round; "": not known */
    int64_t tried_at_us;
    unsigned doublings; /* one for each attempt that has timed out */
};

struct role_logins {
    struct pool pool; /* the first field */
    const struct settings *settings;
    char path[PATH_SIZE]; /* of the password file */
    struct role_server servers[MEMBERS_MAX];
    struct role_alter alter;
    uint64_t round;
    bool unwritten, closing;
    bool changes_wildcards;
    int64_t write_at_us;
    struct err write_error;
};

/* -- the file ----------------------------------------------------------------------------------------------------- */

void role_logins_user_of(const char *conninfo, char *ret_user)
{
    conninfo_value(conninfo, "user", ret_user, NAME_SIZE);
    if (!ret_user[0])
        conninfo_default("user", ret_user, NAME_SIZE);
}

void role_logins_name_users(const struct settings *settings, struct passwords *passwords)
{
    role_logins_user_of(settings->conninfo, passwords->users[PASSWORD_ROLE]);
    (void)text_copy(passwords->users[PASSWORD_REPLICATION], NAME_SIZE,
                    settings->replication_user[0] ? settings->replication_user : passwords->users[PASSWORD_ROLE]);
}

/* The file that libpq takes. */
static void role_find_path(const struct settings *settings, char ret_path[PATH_SIZE])
{
    const char *home = getenv("HOME");

    (void)text_copy(ret_path, PATH_SIZE, settings->passfile);
    if (!ret_path[0])
        conninfo_value(settings->conninfo, "passfile", ret_path, PATH_SIZE);
    if (!ret_path[0])
        conninfo_default("passfile", ret_path, PATH_SIZE);
    if (ret_path[0])
        return;
    const struct passwd *self = home && home[0] ? NULL : getpwuid(geteuid());
    (void)text_print(ret_path, PATH_SIZE, "%s/.pgpass", self ? self->pw_dir : home ? home : "");
}

static int role_read_file(const struct role_logins *logins, struct buf *ret_text, struct err *err)
{
    if (file_exists(logins->path))
        return file_read_text(logins->path, PASSFILE_BYTES_MAX, ret_text, err);
    buf_init(ret_text, 1);
    buf_put_u8(ret_text, 0);
    return 0;
}

/* A link stays a link. */
static int role_write_file(const struct role_logins *logins, const struct buf *text, struct err *err)
{
    char target[PATH_MAX];

    return file_replace(realpath(logins->path, target) ? target : logins->path, text->bytes, text->length - 1, 0600,
                        err);
}

/* The file that `rmctl init` writes is the cluster's own. Any other one may serve other servers too. */
static bool role_shares_file(const struct role_logins *logins)
{
    return !path_is_within(logins->path, HOST_CLUSTER_ROOT);
}

void role_logins_change_wildcards(struct role_logins *logins, bool changes)
{
    logins->changes_wildcards = changes;
}

int role_logins_check_file(const struct role_logins *logins, enum password_login which, char ret_remark[TEXT_SIZE],
                           struct err *err)
{
    const char *user = logins->pool.passwords->users[which];
    AUTO(buf) text = { 0 };

    int failed = role_read_file(logins, &text, err);
    if (!failed && role_shares_file(logins) && passfile_has_wildcard((const char *)text.bytes, user))
        (void)text_print(
            ret_remark, TEXT_SIZE, "the line with \"*\" for %s in '%s' %s", user, logins->path,
            logins->changes_wildcards
                ? "gets the new password too. If other servers have such a role, give them lines of their own above it"
                : "keeps the old password, because other servers may need it. The nodes of this cluster get lines of "
                  "their own above it");
    return failed ? failed : role_write_file(logins, &text, err);
}

static struct passfile_login role_describe(const char *conninfo, const char *database, const char *user)
{
    struct conninfo_facts facts = { 0 };
    struct passfile_login login = { 0 };

    (void)conninfo_read(conninfo, &facts, NULL);
    (void)text_copy(login.host, sizeof login.host,
                    facts.host[0]       ? facts.host
                    : facts.hostaddr[0] ? facts.hostaddr
                                        : "localhost");
    (void)text_copy(login.port, sizeof login.port, facts.port);
    if (!login.port[0])
        conninfo_default("port", login.port, sizeof login.port);
    (void)text_copy(login.database, sizeof login.database, database ? database : facts.dbname[0] ? facts.dbname : user);
    (void)text_copy(login.user, sizeof login.user, user);
    return login;
}

static struct passfile_login role_describe_server(const struct role_logins *logins, const char *conninfo,
                                                  enum password_login which)
{
    return role_describe(conninfo, which == PASSWORD_REPLICATION ? PASSFILE_REPLICATION_DATABASE : NULL,
                         logins->pool.passwords->users[which]);
}

void role_logins_find(const struct role_logins *logins, const char *conninfo, enum password_login which,
                      char ret_password[PASSWORD_SIZE])
{
    struct passfile_login login = role_describe_server(logins, conninfo, which);
    AUTO(buf) text = { 0 };

    passfile_find(role_read_file(logins, &text, NULL) == 0 ? (const char *)text.bytes : "", &login, ret_password);
}

/* What has not been seen stays as the file has it. So do the poolers, which may have used a line of the role. */
static size_t role_list_logins(const struct role_logins *logins, const char *text, struct passfile_login *ret)
{
    char conninfo[CONNINFO_SIZE];
    char user[NAME_SIZE];
    size_t count = 0;

    for (const struct role_server *server = logins->servers; server < logins->servers + MEMBERS_MAX; server++) {
        for (enum password_login which = 0; which < PASSWORD_LOGINS && server->conninfo[0]; which++, count++) {
            ret[count] = role_describe_server(logins, server->conninfo, which);
            if (!server->accepts[which][0] || !text_copy(ret[count].password, PASSWORD_SIZE, server->accepts[which]))
                passfile_find(text, &ret[count], ret[count].password);
        }
    }
    for (const char *at = logins->settings->pgbouncer; *at && count < LOGINS_MAX; at += *at == '\n', count++) {
        at += text_print(conninfo, sizeof conninfo, "%.*s", (int)strcspn(at, "\n"), at);
        role_logins_user_of(conninfo, user);
        ret[count] = role_describe(conninfo, PASSFILE_POOLER_DATABASE, user);
        passfile_find(text, &ret[count], ret[count].password);
    }
    return count;
}

/* Stores the text unless the file has it already. */
static int role_store_file(const struct role_logins *logins, const struct buf *before, const struct buf *after,
                           struct err *err)
{
    if (after->failed)
        return err_set(err, ERR_TOO_BIG, "'%s' would be too large", logins->path);
    return strcmp((const char *)before->bytes, (const char *)after->bytes) != 0 ? role_write_file(logins, after, err)
                                                                                : 0;
}

/* `own` is borrowed. */
static struct passfile_change role_describe_change(const struct role_logins *logins, const struct passfile_login *own)
{
    const struct passwords *passwords = logins->pool.passwords;

    return (struct passfile_change){
        .users = { passwords->users[PASSWORD_ROLE], passwords->users[PASSWORD_REPLICATION] },
        .addresses = logins->settings->virtual_address,
        .owner = role_shares_file(logins) ? logins->settings->state_directory : NULL,
        .changes_wildcards = logins->changes_wildcards,
        .local_port = own->port,
    };
}

int role_logins_add_servers(const struct role_logins *logins, const struct role_servers *servers, struct err *err)
{
    const struct passfile_login own = role_describe_server(logins, logins->settings->conninfo, PASSWORD_ROLE);
    struct passfile_change change = role_describe_change(logins, &own);
    struct passfile_login list[LOGINS_MAX];
    AUTO(buf) before = { 0 };
    AUTO(buf) after = { .max = PASSFILE_BYTES_MAX };

    change.logins = list;
    for (uint32_t i = 0; i <= servers->count; i++) {
        const char *conninfo = i < servers->count ? servers->conninfos[i] : logins->settings->conninfo;
        for (enum password_login which = 0; which < PASSWORD_LOGINS && conninfo[0]; which++)
            list[change.count++] = role_describe_server(logins, conninfo, which);
    }
    int failed = role_read_file(logins, &before, err);
    if (failed)
        return failed;
    passfile_extend((const char *)before.bytes, &change, &after);
    return role_store_file(logins, &before, &after, err);
}

static int role_update_file(const struct role_logins *logins, bool altered, struct err *err)
{
    const struct passwords *passwords = logins->pool.passwords;
    struct passfile_login list[LOGINS_MAX];
    const struct passfile_login own = role_describe_server(logins, logins->settings->conninfo, PASSWORD_ROLE);
    struct passfile_change change = role_describe_change(logins, &own);
    AUTO(buf) before = { 0 };
    AUTO(buf) after = { .max = PASSFILE_BYTES_MAX };

    int failed = role_read_file(logins, &before, err);
    if (failed)
        return failed;
    for (enum password_login which = 0; which < PASSWORD_LOGINS; which++)
        change.passwords[which] = altered ? passwords->list[which] : "";
    change.logins = list;
    change.count = role_list_logins(logins, (const char *)before.bytes, list);
    passfile_rewrite((const char *)before.bytes, &change, &after);
    return role_store_file(logins, &before, &after, err);
}

/* -- the logins --------------------------------------------------------------------------------------------------- */

static void role_try(struct role_server *server, enum password_login first);

static bool role_is_behind(const struct role_server *server, enum password_login which)
{
    const char *wanted = server->owner->pool.passwords->list[which];

    return server->conninfo[0] && wanted[0] && strcmp(server->accepts[which], wanted) != 0;
}

static void role_note(struct role_server *server, enum password_login which, const char *password)
{
    server->owner->unwritten = server->owner->unwritten || strcmp(server->accepts[which], password) != 0;
    (void)text_copy(server->accepts[which], PASSWORD_SIZE, password);
}

/* A server that asks for no password, or has no rule for this login, does not need the former one. */
static void role_tried(void *ctx, const struct conn_answer *answer)
{
    struct role_server *server = ctx;
    const struct passwords *passwords = server->owner->pool.passwords;
    PGconn *connection = conn_pq(server->conn);
    bool asked = !answer->problem[0] && PQconnectionUsedPassword(connection);
    bool both = asked && strcmp(passwords->users[PASSWORD_ROLE], passwords->users[PASSWORD_REPLICATION]) == 0;

    if (asked)
        role_note(server, server->trying, PQpass(connection));
    else if (!answer->problem[0] || refusal_is_of_rule(PQerrorMessage(connection)))
        role_note(server, server->trying, passwords->list[server->trying]);
    else
        server_address_renew(&server->address);
    if (both)
        role_note(server, PASSWORD_REPLICATION, PQpass(connection));
    if (answer->timed_out && server->doublings < SLOW_DOUBLINGS)
        server->doublings++;
    conn_drop(server->conn);
    server->conn = NULL;
    if (!both && !answer->timed_out)
        role_try(server, server->trying + 1);
    server->owner->alter.wake(server->owner->alter.ctx);
}

static void role_try(struct role_server *server, enum password_login first)
{
    struct conn_target target = server->address.target;
    AUTO(buf) conninfo = { .max = CONNINFO_SIZE };

    for (server->trying = first; server->trying < PASSWORD_LOGINS && !role_is_behind(server, server->trying);)
        server->trying++;
    if (server->trying == PASSWORD_LOGINS)
        return;
    const struct conninfo_pair user = { "user", server->owner->pool.passwords->users[server->trying] };
    (void)conninfo_change(target.conninfo, &user, 1, &conninfo, NULL);
    (void)snprintf(target.conninfo, sizeof target.conninfo, "%.*s", (int)conninfo.length, (const char *)conninfo.bytes);
    target.physical = server->trying == PASSWORD_REPLICATION;
    server->conn = conn_open(&server->owner->pool, &target, (int64_t)LOGIN_MS << server->doublings, role_tried, server);
}

static void role_take_server(struct role_logins *logins, struct role_server *server, const char *conninfo)
{
    char own[CONNINFO_SIZE];

    conn_drop(server->conn);
    server_address_end(&server->address);
    *server = (struct role_server){ .owner = logins, .address.pool = &logins->pool };
    (void)text_copy(server->conninfo, sizeof server->conninfo, conninfo);
    (void)text_copy(own, sizeof own, conninfo);
    conninfo_take_own_files(own, logins->settings->conninfo);
    if (conninfo[0] && server_address_begin(&server->address, own, logins->path, NULL) < 0)
        server->address.target.unresolved = true;
    logins->unwritten = true;
}

int role_logins_turn(struct role_logins *logins, const struct role_servers *servers, int64_t now_us,
                     uint32_t *ret_behind, struct err *err)
{
    *ret_behind = 0;
    for (uint32_t i = 0; i < MEMBERS_MAX; i++) {
        struct role_server *server = &logins->servers[i];
        const char *conninfo = i < servers->count ? servers->conninfos[i] : "";
        if (logins->round != servers->round || strcmp(server->conninfo, conninfo) != 0)
            role_take_server(logins, server, conninfo);
        if (!role_is_behind(server, PASSWORD_ROLE) && !role_is_behind(server, PASSWORD_REPLICATION))
            continue;
        *ret_behind |= 1u << i;
        if (server->conn || !(servers->running >> i & 1) || now_us - server->tried_at_us < servers->every_us)
            continue;
        server->tried_at_us = now_us;
        role_try(server, PASSWORD_ROLE);
    }
    logins->round = servers->round;
    if (logins->unwritten && now_us >= logins->write_at_us) {
        logins->write_error = (struct err){ 0 };
        logins->unwritten = role_update_file(logins, servers->altered, &logins->write_error) < 0;
        logins->write_at_us = logins->unwritten ? now_us + WRITE_AGAIN_US : 0;
    }
    *err = logins->write_error;
    return -(int)err->code;
}

bool role_logins_saw_former(const struct role_logins *logins, uint32_t index, enum password_login which)
{
    return logins->servers[index].accepts[which][0] && role_is_behind(&logins->servers[index], which);
}

void role_logins_alter(struct role_logins *logins, const struct role_order *order)
{
    role_alter_begin(&logins->alter, order);
}

const struct role_outcome *role_logins_outcome(const struct role_logins *logins)
{
    return &logins->alter.outcome;
}

/* -- begin and end ------------------------------------------------------------------------------------------------ */

static void role_logins_free(struct pool *pool)
{
    struct role_logins *logins = (struct role_logins *)pool;

    if (!logins->closing)
        return;
    explicit_bzero(logins, sizeof *logins);
    free(logins);
}

struct role_logins *role_logins_new(uv_loop_t *loop, const struct settings *settings, const struct passwords *passwords,
                                    role_wake_fn *wake, void *ctx)
{
    struct role_logins *logins = memory_new(sizeof *logins);

    logins->pool = (struct pool){ .loop = loop, .passwords = passwords, .empty = role_logins_free };
    logins->settings = settings;
    role_find_path(settings, logins->path);
    for (size_t i = 0; i < MEMBERS_MAX; i++)
        logins->servers[i].owner = logins;
    logins->alter = (struct role_alter){
        .address = { .pool = &logins->pool, .data_directory = settings->data_directory }, .wake = wake, .ctx = ctx
    };
    (void)server_address_begin(&logins->alter.address, settings->conninfo, logins->path, NULL); /* as in pg_open() */
    return logins;
}

void role_logins_close(struct role_logins *logins)
{
    if (!logins)
        return;
    pool_add(&logins->pool);
    logins->closing = true;
    for (size_t i = 0; i < MEMBERS_MAX; i++)
        role_take_server(logins, &logins->servers[i], "");
    role_alter_end(&logins->alter);
    server_address_end(&logins->alter.address);
    pool_remove(&logins->pool);
}
