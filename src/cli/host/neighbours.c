/* neighbours.c - see neighbours.h. Files count as well as daemons, so that a cluster keeps its ports while it is down.
 */
#include "cli/host/neighbours.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/ip.h"
#include "base/memory.h"
#include "base/text.h"
#include "base/user.h"
#include "cli/control.h"
#include "cli/host/system.h"
#include "cli/rights/apart.h"
#include "cli/rights/entry.h"
#include "cli/rights/rights.h"
#include "core/settings/common_settings.h"
#include "pg/connections/conninfo.h"
#include "pg/node_config.h"

#define ANSWER_MS 3000
#define PORTS_TRIED 1000

static struct settings other; /* of the cluster that was read last; too large for the stack */

/* After an error, `other` still has the lines that could be read. */
static int neighbours_read(const char *name, struct err *err)
{
    static struct settings_reader reader;
    const struct path path = host_cluster_config(name);

    int failed = node_config_read(path.text, &other, &reader, err);
    return failed && !node_config_read_literally(path.text, &other) ? failed : 0;
}

/* The settings that can collide. Of a connection string, only the address is passed on. */
#define SHARED(field) { other.field, sizeof other.field }
static const struct {
    char *text;
    size_t size;
} shared[] = { SHARED(data_directory),    SHARED(config_directory), SHARED(waldir),      SHARED(state_directory),
               SHARED(runtime_directory), SHARED(peer_listen),      SHARED(http_listen), SHARED(conninfo),
               SHARED(virtual_address),   SHARED(pgbouncer) };

/* Has root fill `other`, if it has started this command. The files and the socket of another user may be closed to us.
 */
static void neighbours_ask_root(const char *name)
{
    AUTO(buf) answer = { .max = sizeof other };

    if (geteuid() == 0 || root_ask(ROOT_NEIGHBOUR, ROOT_WORDS_OF(name), NULL, &answer, NULL) < 0)
        return;
    struct cursor cursor = cursor_of(answer.bytes, answer.length);
    for (size_t i = 0; i < ARRAY_LEN(shared); i++)
        cursor_text(&cursor, shared[i].text, shared[i].size);
}

static bool neighbours_next(const char *own, char *name)
{
    struct err unread;

    while (host_cluster_next(name)) {
        bool named = host_cluster_is_named(name);
        if (named ? strcmp(name, own) == 0 : !host_cluster_is_named(own))
            continue;
        if (neighbours_read(name, &unread) < 0)
            neighbours_ask_root(name);
        if (!named || host_cluster_is_named(own) || host_cluster_is_set_up(name)) /* or it may be a mere copy */
            return true;
    }
    return false;
}

static int neighbours_ask(const char *request, json_t **ret_result, struct err *err)
{
    char path[PATH_SIZE];
    char hint[HINT_SIZE];

    return control_ask(control_socket_path(&other, path), request, NULL, ANSWER_MS, ret_result, hint, err);
}

static int neighbours_fetch_status(void *context, struct buf *ret, struct err *err)
{
    json_auto_t *result = NULL;

    int failed = neighbours_read(context, err);
    if (!failed)
        failed = neighbours_ask("status", &result, err);
    AUTO_TEXT text = json_dumps(result, JSON_COMPACT);
    buf_add(ret, text ? text : "");
    return failed;
}

/* Runs in a child process. */
static int neighbours_root_is_stuck(void *user, struct buf *ret, struct err *err)
{
    (void)ret;
    return user_become_without_groups(*(uid_t *)user, err) < 0 && errno == EPERM;
}

/* Root asks as the user of each cluster, whose file names the socket. Like "rmctl status", it stays root if it must. */
int neighbours_ask_status(const char *name, struct status *ret, struct err *err)
{
    char hint[HINT_SIZE] = "";
    AUTO(buf) text = { .max = CONTROL_LINE_MAX };
    uid_t user = 0;

    int failed =
        rights_must_drop() ? entry_find_user(host_cluster_config(name).text, NODE_USER_BY_SOCKET, &user, err) : 0;
    if (user != 0 && apart_run(0, neighbours_root_is_stuck, &user, NULL, NULL) > 0)
        user = 0;
    if (!failed)
        failed = user ? apart_run(user, neighbours_fetch_status, (void *)name, &text, err)
                      : neighbours_fetch_status((void *)name, &text, err);
    return status_take(failed, json_loadb((const char *)text.bytes, text.length, 0, NULL), ret, hint, err);
}

int neighbours_check_directory(const char *own, const char *directory, struct err *err)
{
    const char *const theirs[] = { other.data_directory, other.config_directory, other.waldir, other.state_directory,
                                   other.runtime_directory };
    const struct path wanted = system_real_path(directory);
    char name[HOST_CLUSTER_SIZE] = "";

    while (directory[0] && neighbours_next(own, name)) {
        for (size_t i = 0; i < ARRAY_LEN(theirs); i++) {
            const struct path taken = system_real_path(theirs[i]);
            if (theirs[i][0] && (path_is_within(wanted.text, taken.text) || path_is_within(taken.text, wanted.text)))
                return err_set(err, ERR_REFUSED, "cluster \"%s\" of this host has the directory '%s'", name, theirs[i]);
        }
    }
    return 0;
}

int neighbours_port_of(const char *address)
{
    const char *colon = strrchr(address, ':');

    return colon ? (int)strtol(colon + 1, NULL, 10) : 0;
}

/* "host:port" of the first line. */
static struct path neighbours_address_of(const char *conninfo)
{
    struct conninfo_facts facts = { 0 };

    if (!conninfo[0] || conninfo_read(path_of("%.*s", (int)strcspn(conninfo, "\n"), conninfo).text, &facts, NULL) < 0)
        return (struct path){ "" };
    return text_of("%s:%s", facts.hostaddr[0] ? facts.hostaddr : facts.host, facts.port[0] ? facts.port : "5432");
}

static bool neighbours_is_wildcard(const char *address)
{
    return address[0] == '*' || strncmp(address, "0.0.0.0:", 8) == 0 || strncmp(address, "[::]:", 5) == 0;
}

static bool neighbours_has_listener(const char *address)
{
    const struct path server = neighbours_address_of(other.conninfo);
    const char *const theirs[] = { other.peer_listen, other.http_listen, server.text };

    for (size_t i = 0; i < ARRAY_LEN(theirs) && address[0]; i++)
        if (theirs[i][0] && neighbours_port_of(theirs[i]) == neighbours_port_of(address) &&
            (neighbours_is_wildcard(address) || neighbours_is_wildcard(theirs[i]) || strcmp(address, theirs[i]) == 0))
            return true;
    return false;
}

static int neighbours_check_listener(const char *own, const char *address, struct err *err)
{
    char name[HOST_CLUSTER_SIZE] = "";

    while (neighbours_next(own, name))
        if (neighbours_has_listener(address))
            return err_set(err, ERR_REFUSED, "cluster \"%s\" of this host has port %d", name,
                           neighbours_port_of(address));
    return 0;
}

int neighbours_check_port(const char *own, int port, struct err *err)
{
    return neighbours_check_listener(own, text_of("*:%d", port).text, err);
}

static bool neighbours_is_bound(const struct sockaddr *address, socklen_t length)
{
    int fd = socket(address->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return false;
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){ 1 }, sizeof(int));
    bool bound = bind(fd, address, length) < 0 && errno == EADDRINUSE;
    (void)close(fd);
    return bound;
}

int neighbours_check_free_port(const char *own, int port, struct err *err)
{
    const struct sockaddr_in v4 = { .sin_family = AF_INET, .sin_port = htons((uint16_t)port) };
    const struct sockaddr_in6 v6 = { .sin6_family = AF_INET6, .sin6_port = v4.sin_port };

    int failed = neighbours_check_port(own, port, err);
    if (!failed && (neighbours_is_bound((const struct sockaddr *)&v4, sizeof v4) ||
                    neighbours_is_bound((const struct sockaddr *)&v6, sizeof v6)))
        failed = err_set(err, ERR_REFUSED, "another program of this host uses port %d", port);
    return failed;
}

int neighbours_find_port(const char *own, int wish, int first, struct err *err)
{
    if (wish > 0 && wish <= UINT16_MAX && neighbours_check_free_port(own, wish, NULL) == 0)
        return wish;
    for (int port = first; port < first + PORTS_TRIED; port++)
        if (neighbours_check_free_port(own, port, NULL) == 0)
            return port;
    return err_set(err, ERR_REFUSED, "none of the %d ports from %d on is free", PORTS_TRIED, first);
}

static bool neighbours_share_address(const char *ours, const char *theirs)
{
    struct ip_list left;
    struct ip_list right;

    if (ip_list_read(ours, &left, NULL) < 0 || ip_list_read(theirs, &right, NULL) < 0)
        return false;
    EACH (one, left)
        EACH (two, right)
            if (one->is_v6 == two->is_v6 && memcmp(one->bytes, two->bytes, ip_length(one)) == 0)
                return true;
    return false;
}

static const char *neighbours_next_line(const char *at)
{
    at += strcspn(at, "\n");
    return at + (*at == '\n');
}

static bool neighbours_share_pooler(const char *ours, const char *theirs)
{
    for (; *ours; ours = neighbours_next_line(ours))
        for (const char *at = theirs; *at; at = neighbours_next_line(at))
            if (strcmp(neighbours_address_of(ours).text, neighbours_address_of(at).text) == 0)
                return true;
    return false;
}

/* Adds the values that the cluster has for all of its nodes. Only its daemon knows them. */
static int neighbours_add_common(void)
{
    struct common_settings common = { 0 };
    struct err unknown;
    json_auto_t *result = NULL;

    int failed = neighbours_ask("config_show", &result, &unknown);
    for (enum common_setting which = 0; which < COMMON_COUNT; which++)
        (void)common_set(&common, which, result_text(json_object_get(result, "all_nodes"), common_name(which)),
                         &unknown);
    other.node_kind = NODE_DATA; /* a witness passes addresses and poolers over */
    common_apply(&common, &other);
    return failed;
}

void neighbours_describe(const char *name, struct buf *ret)
{
    struct err unread;
    char addresses[sizeof other.pgbouncer] = "";

    (void)neighbours_read(name, &unread);
    (void)neighbours_add_common();
    for (size_t i = 0; i < ARRAY_LEN(shared); i++) {
        bool connects = shared[i].text == other.conninfo || shared[i].text == other.pgbouncer;
        addresses[0] = '\0';
        for (const char *at = shared[i].text; connects && *at; at = neighbours_next_line(at)) {
            const struct path address = neighbours_address_of(at);
            const char *port = strrchr(address.text, ':');
            if (port)
                text_add(addresses, sizeof addresses, "", "host='%.*s' port=%s\n", (int)(port - address.text),
                         address.text, port + 1);
        }
        buf_put_text(ret, connects ? addresses : shared[i].text);
    }
}

int neighbours_check_setting(const char *own, const char *name, const char *value, struct err *err)
{
    enum common_setting which = common_find(name);
    char cluster[HOST_CLUSTER_SIZE] = "";
    struct common_settings port = { 0 };
    struct err of_file;
    const char *listen = common_set(&port, COMMON_HTTP, value, &of_file) == 0 ? port.http_listen : value;

    while (which <= COMMON_POOLERS && value[0] && neighbours_next(own, cluster)) {
        if (neighbours_add_common() < 0)
            neighbours_ask_root(cluster);
        if (which == COMMON_ADDRESS   ? neighbours_share_address(value, other.virtual_address)
            : which == COMMON_POOLERS ? neighbours_share_pooler(value, other.pgbouncer)
                                      : neighbours_has_listener(listen))
            return err_set(err, ERR_REFUSED, "%s: cluster \"%s\" of this host has that %s", name, cluster,
                           which == COMMON_ADDRESS   ? "address"
                           : which == COMMON_POOLERS ? "PgBouncer"
                                                     : "port");
    }
    return 0;
}

int neighbours_check(const char *own, const struct settings *settings, struct err *err)
{
    bool refused = neighbours_check_directory(own, settings->data_directory, err) < 0 ||
                   neighbours_check_directory(own, settings->state_directory, err) < 0 ||
                   neighbours_check_directory(own, settings->runtime_directory, err) < 0 ||
                   neighbours_check_listener(own, settings->peer_listen, err) < 0 ||
                   neighbours_check_listener(own, neighbours_address_of(settings->conninfo).text, err) < 0 ||
                   neighbours_check_setting(own, "http_listen", settings->http_listen, err) < 0 ||
                   neighbours_check_setting(own, "virtual_address", settings->virtual_address, err) < 0 ||
                   neighbours_check_setting(own, "pgbouncer", settings->pgbouncer, err) < 0;

    return refused ? -(int)ERR_REFUSED : 0;
}
