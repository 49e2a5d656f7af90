/*
 * server.c - libmicrohttpd in the daemon's loop. See server.h, and docs/decisions/0016-libmicrohttpd.md.
 *
 * The library has no thread. It has one epoll descriptor for all its sockets, and the loop watches that descriptor. An
 * event only wakes the daemon. After the manager's turn, the library reads and answers what has come. Then it rests for
 * PAUSE_MS, however many clients there are.
 *
 * TLS handshakes do not block either, but they cost processor time. With TLS, the library therefore rests at least as
 * long as it has worked.
 *
 * A connection serves one request. It ends after IDLE_US without a complete request, and after CONNECTION_US at the
 * latest. The library's own limit counts from the last byte, so a client that sends a byte now and then would stay.
 *
 * Some places are always kept free, and the oldest connections without a complete request make room. Otherwise idle
 * clients could hide a healthy primary from load balancers, which wait for 2 s or less.
 */
#include "http/server.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <microhttpd.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/host_cluster.h"
#include "http/checks.h"
#include "http/metrics.h"
#include "http/page.h"
#include "net/address.h"
#include "view/patroni_json.h"
#include "view/status_json.h"

#define BACKLOG 64
#define CONNECTIONS_MAX 64
#define CONNECTIONS_OF_ADDRESS_MAX 16
#define CONNECTION_BYTES 32768 /* for a request, with the cookies of a browser, and the head of its answer */
#define CONNECTIONS_FREE 16
#define IDLE_US 1000000
#define IDLE_TLS_US 2000000 /* the handshake adds up to two round trips */
#define CONNECTION_US 5000000
#define PAUSE_MS 5
#define REST_MS 1000     /* without requests */
#define REST_OPEN_MS 250 /* likewise, while connections are open, which may become too old */
#define DOCUMENTS 8
#define NODE_DOCUMENT 0    /* also the text of a health check */
#define ROLE_DOCUMENT 1    /* the text of a health check that lacks the required login */
#define DOCUMENT_US 200000 /* each document is made at most once in this time */
/* TLS 1.2 and 1.3 with elliptic curves only. A client could otherwise choose a key exchange that takes far longer. */
#define TLS_PRIORITIES "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2:-GROUP-DH-ALL:-DHE-RSA:-RSA"

struct connection {
    int fd;        /* -1: free */
    bool asked;    /* its request is complete */
    bool shutdown; /* the library is about to close it */
    int64_t since_us;
};

/* The last answer to a path with a text. */
struct document {
    struct MHD_Response *response; /* NULL: none */
    int64_t made_us;
};

struct http_server {
    struct http_config config;
    uv_poll_t poll;
    uv_timer_t timer;
    uint32_t handles;       /* number of open handles; the last one frees the memory */
    bool due;               /* the library has something to do */
    int64_t rests_until_us; /* INT64_MAX: the library is at work */
    struct MHD_Daemon *library;
    struct MHD_Response *nothing;   /* the answer without a text */
    struct MHD_Response *challenge; /* asks for the login */
    struct document documents[DOCUMENTS];
    struct lag_history lag;
    struct connection connections[CONNECTIONS_MAX];
};

/* -- answers ------------------------------------------------------------------------------------------------------ */

/* Takes ownership of text, which comes from malloc(). NULL: out of memory. */
static struct MHD_Response *http_make_response(char *text, const char *type)
{
    struct MHD_Response *response = MHD_create_response_from_buffer(
        text ? strlen(text) : 0, text, text ? MHD_RESPMEM_MUST_FREE : MHD_RESPMEM_PERSISTENT);

    if (!response)
        free(text);
    else if (MHD_add_response_header(response, MHD_HTTP_HEADER_CONNECTION, "close") != MHD_YES ||
             MHD_add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store") != MHD_YES ||
             (type && MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, type) != MHD_YES)) {
        MHD_destroy_response(response);
        response = NULL;
    }
    return response;
}

/* Returns the two fields of /patroni that docs/examples/haproxy.cfg reads. The status codes reveal them anyway. */
static json_t *http_role_json(const struct status_facts *facts)
{
    json_auto_t *node = patroni_json_node(facts);

    return json_pack("{s:O*,s:O*}", "state", json_object_get(node, "state"), "role", json_object_get(node, "role"));
}

static const struct {
    const char *path, *type;
    json_t *(*json)(const struct status_facts *facts);
    char *(*text)(const struct status_facts *facts); /* from malloc(); NULL: out of memory */
} documents[DOCUMENTS] = {
    { "/patroni", "application/json", patroni_json_node, NULL }, /* NODE_DOCUMENT */
    { NULL, "application/json", http_role_json, NULL },          /* ROLE_DOCUMENT */
    { "/cluster", "application/json", patroni_json_cluster, NULL },
    { "/config", "application/json", patroni_json_config, NULL },
    { "/history", "application/json", patroni_json_history, NULL },
    { "/status", "application/json", status_json, NULL },
    { "/metrics", "text/plain; version=0.0.4; charset=utf-8", NULL, metrics_text },
    { "/ui", "text/html; charset=utf-8", NULL, NULL }, /* the status page, which also shows the past */
};

/* NULL: out of memory. */
static char *http_make_text(const struct http_server *server, size_t which, const struct status_facts *facts)
{
    if (documents[which].text)
        return documents[which].text(facts);
    if (!documents[which].json)
        return page_text(facts, &server->lag);
    json_auto_t *json = documents[which].json(facts);
    char *text = json ? json_dumps(json, JSON_COMPACT) : NULL;
    return text;
}

static enum MHD_Result http_answer_document(struct http_server *server, struct MHD_Connection *connection, size_t which,
                                            unsigned code, const struct status_facts *facts)
{
    struct document *document = &server->documents[which];

    if (!document->response || facts->now_us - document->made_us >= DOCUMENT_US) {
        char *plain = http_make_text(server, which, facts);
        char *text = plain ? host_cluster_advise(plain) : NULL;
        free(plain);
        if (document->response)
            MHD_destroy_response(document->response); /* connections that still send it keep it */
        document->response = text ? http_make_response(text, documents[which].type) : NULL;
        document->made_us = facts->now_us;
    }
    if (!document->response)
        return MHD_queue_response(connection, MHD_HTTP_INTERNAL_SERVER_ERROR, server->nothing);
    return MHD_queue_response(connection, code, document->response);
}

struct tag_question {
    const struct status_facts *facts;
    bool lacks; /* a tag that was asked for */
};

/* Each parameter tag_NAME=VALUE asks for a tag of this node. Like Patroni, the checks ignore an empty parameter. */
static enum MHD_Result http_ask_tag(void *ctx, enum MHD_ValueKind kind, const char *name, const char *value)
{
    static const char prefix[] = "tag_";
    struct tag_question *question = ctx;
    const struct cluster *cluster = status_cluster(question->facts);
    const struct member *self = cluster_member(cluster, question->facts->settings->node_id);

    (void)kind;
    if (strncmp(name, prefix, sizeof prefix - 1) == 0 && value && value[0] &&
        !(self && patroni_has_tag(cluster, self, name + sizeof prefix - 1, value)))
        question->lacks = true;
    return MHD_YES;
}

static unsigned http_check(struct MHD_Connection *connection, const char *path, const struct status_facts *facts)
{
    struct tag_question tags = { .facts = facts };
    struct check_node node;

    check_node_make(facts, &node);
    (void)MHD_get_connection_values(connection, MHD_GET_ARGUMENT_KIND, http_ask_tag, &tags);
    const struct check_query query = {
        .lag = MHD_lookup_connection_value(connection, MHD_GET_ARGUMENT_KIND, "lag"),
        .mode = MHD_lookup_connection_value(connection, MHD_GET_ARGUMENT_KIND, "mode"),
        .replication_state = MHD_lookup_connection_value(connection, MHD_GET_ARGUMENT_KIND, "replication_state"),
        .config = MHD_lookup_connection_value(connection, MHD_GET_ARGUMENT_KIND, "config"),
        .other_tags = tags.lacks,
    };
    return check_status(&node, path, &query);
}

/* Compares all bytes, so that the time of an answer does not reveal how much of a guess was right. */
static bool http_is_password(const struct http_login *login, const char *given)
{
    size_t length = strlen(given);
    volatile unsigned difference = 0;

    for (size_t i = 0; i < sizeof login->password; i++)
        difference |= (unsigned char)(login->password[i] ^ (i < length ? given[i] : 0));
    return length > 0 && difference == 0;
}

/* Returns whether the request may read the status. The password is accepted as a token, or with any user name. */
static bool http_is_admitted(const struct http_login *login, struct MHD_Connection *connection)
{
    static const char bearer[] = "Bearer ";
    const char *header = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_AUTHORIZATION);
    char *password = NULL;

    if (!login || !login->required)
        return true;
    if (header && strncasecmp(header, bearer, sizeof bearer - 1) == 0)
        return http_is_password(login, header + sizeof bearer - 1);
    char *user = MHD_basic_auth_get_username_password(connection, &password);
    bool admitted = user && password && http_is_password(login, password);
    MHD_free(user);
    MHD_free(password);
    return admitted;
}

static void http_note_request(struct MHD_Connection *connection)
{
    const union MHD_ConnectionInfo *info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT);
    struct connection *own = info ? info->socket_context : NULL;

    if (own)
        own->asked = true;
}

/* Called when the head of a request is complete. Answers at once, so the body of a request is never read. */
static enum MHD_Result http_answer(void *ctx, struct MHD_Connection *connection, const char *url, const char *method,
                                   const char *version, const char *body, size_t *body_size, void **request)
{
    struct http_server *server = ctx;
    struct status_facts facts;
    char path[64];
    size_t length = strlen(url);

    while (length > 1 && url[length - 1] == '/')
        length--;
    if (length >= sizeof path)
        length = 0;
    memcpy(path, url, length);
    path[length] = '\0';
    (void)version;
    (void)body;
    *body_size = 0; /* nothing of it is left to read */
    (void)request;
    http_note_request(connection);
    if (strcmp(method, MHD_HTTP_METHOD_GET) != 0 && strcmp(method, MHD_HTTP_METHOD_HEAD) != 0 &&
        strcmp(method, MHD_HTTP_METHOD_OPTIONS) != 0)
        return MHD_queue_response(connection, MHD_HTTP_METHOD_NOT_ALLOWED, server->nothing);
    bool options = strcmp(method, MHD_HTTP_METHOD_OPTIONS) == 0;
    server->config.facts(server->config.ctx, clock_boot_us(), &facts);
    bool admitted = http_is_admitted(server->config.login, connection);
    for (size_t i = 0; i < DOCUMENTS; i++) {
        if (!documents[i].path || strcmp(path, documents[i].path) != 0)
            continue;
        if (!admitted)
            return MHD_queue_response(connection, MHD_HTTP_UNAUTHORIZED, server->challenge);
        return options ? MHD_queue_response(connection, MHD_HTTP_OK, server->nothing)
                       : http_answer_document(server, connection, i, MHD_HTTP_OK, &facts);
    }
    unsigned code = http_check(connection, path, &facts);
    if (options || (code != MHD_HTTP_OK && code != MHD_HTTP_SERVICE_UNAVAILABLE))
        return MHD_queue_response(connection, code, server->nothing);
    return http_answer_document(server, connection, admitted ? NODE_DOCUMENT : ROLE_DOCUMENT, code, &facts);
}

/* -- connections -------------------------------------------------------------------------------------------------- */

static void http_connection_changed(void *ctx, struct MHD_Connection *connection, void **place,
                                    enum MHD_ConnectionNotificationCode what)
{
    struct http_server *server = ctx;
    struct connection *own = *place;

    if (what == MHD_CONNECTION_NOTIFY_CLOSED) {
        if (own)
            own->fd = -1;
        return;
    }
    for (uint32_t i = 0; i < CONNECTIONS_MAX && !own; i++)
        if (server->connections[i].fd < 0)
            own = &server->connections[i];
    if (!own) /* cannot be: the library keeps to CONNECTIONS_MAX */
        return;
    *own = (struct connection){
        .fd = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd,
        .since_us = clock_boot_us(),
    };
    *place = own;
}

/* The library closes a connection when it sees that the socket is shut down. */
static void http_end_connection(struct connection *connection)
{
    (void)shutdown(connection->fd, SHUT_RDWR);
    connection->shutdown = true;
}

static void http_end_old_connections(struct http_server *server)
{
    int64_t now_us = clock_boot_us();
    int64_t idle_us = server->config.chain ? IDLE_TLS_US : IDLE_US;

    for (uint32_t i = 0; i < CONNECTIONS_MAX; i++) {
        struct connection *connection = &server->connections[i];
        int64_t limit_us = connection->asked ? CONNECTION_US : idle_us;
        if (connection->fd >= 0 && !connection->shutdown && now_us - connection->since_us > limit_us)
            http_end_connection(connection);
    }
}

/* Returns the number of open connections. The oldest one without a complete request comes back as well, or NULL. */
static uint32_t http_count_connections(struct http_server *server, struct connection **ret_oldest)
{
    uint32_t count = 0;

    *ret_oldest = NULL;
    for (uint32_t i = 0; i < CONNECTIONS_MAX; i++) {
        struct connection *connection = &server->connections[i];
        if (connection->fd < 0 || connection->shutdown)
            continue;
        count++;
        if (!connection->asked && (!*ret_oldest || connection->since_us < (*ret_oldest)->since_us))
            *ret_oldest = connection;
    }
    return count;
}

static void http_make_room(struct http_server *server)
{
    struct connection *oldest;

    while (http_count_connections(server, &oldest) > CONNECTIONS_MAX - CONNECTIONS_FREE && oldest)
        http_end_connection(oldest);
}

/* -- turns -------------------------------------------------------------------------------------------------------- */

static void http_wake(struct http_server *server)
{
    (void)uv_poll_stop(&server->poll);
    server->due = true;
    server->config.wake(server->config.ctx);
}

static void http_poll_fired(uv_poll_t *poll, int status, int events)
{
    (void)status;
    (void)events;
    http_wake(poll->data);
}

static void http_rest_over(uv_timer_t *timer)
{
    http_wake(timer->data);
}

static void http_pause_over(uv_timer_t *timer)
{
    struct http_server *server = timer->data;
    MHD_UNSIGNED_LONG_LONG wait_ms = REST_MS;
    struct connection *oldest;

    /* The library may have read more than it has answered. Its descriptor does not show that. */
    if (MHD_get_timeout(server->library, &wait_ms) == MHD_YES && wait_ms == 0) {
        http_wake(server);
        return;
    }
    (void)uv_poll_start(&server->poll, UV_READABLE, http_poll_fired);
    (void)uv_timer_start(&server->timer, http_rest_over,
                         http_count_connections(server, &oldest) > 0 ? REST_OPEN_MS : REST_MS, 0);
}

static void http_observe_lag(struct http_server *server)
{
    struct status_facts facts;
    struct overview overview;
    int64_t now_us = clock_boot_us();

    if (!lag_history_is_due(&server->lag, now_us))
        return;
    server->config.facts(server->config.ctx, now_us, &facts);
    overview_make(&facts, &overview);
    lag_history_observe(&server->lag, &overview);
}

/* Lets the library work, and returns how many milliseconds it has to rest afterwards. */
static uint64_t http_run_library(struct http_server *server)
{
    int64_t begun_us = clock_boot_us();

    server->rests_until_us = INT64_MAX;
    http_end_old_connections(server);
    (void)MHD_run(server->library);
    http_make_room(server);
    int64_t worked_ms = server->config.chain ? (clock_boot_us() - begun_us) / 1000 : 0;
    int64_t rest_ms = worked_ms > PAUSE_MS ? worked_ms : PAUSE_MS;
    server->rests_until_us = clock_boot_us() + rest_ms * 1000;
    return (uint64_t)rest_ms;
}

void http_server_turn(struct http_server *server)
{
    if (!server || !server->due)
        return;
    server->due = false;
    http_observe_lag(server);
    uint64_t rest_ms = http_run_library(server);
    uv_update_time(server->timer.loop); /* or the work would count as part of the rest */
    (void)uv_timer_start(&server->timer, http_pause_over, rest_ms, 0);
}

void http_server_keep_up(struct http_server *server)
{
    if (!server || clock_boot_us() < server->rests_until_us)
        return;
    (void)http_run_library(server);
    http_wake(server); /* the loop continues with the open connections */
}

/* -- opening and closing ------------------------------------------------------------------------------------------ */

static void http_handle_closed(uv_handle_t *handle)
{
    struct http_server *server = handle->data;

    if (--server->handles == 0)
        free(server);
}

static void http_release(struct http_server *server)
{
    if (server->library)
        MHD_stop_daemon(server->library);
    for (size_t i = 0; i < DOCUMENTS; i++)
        if (server->documents[i].response)
            MHD_destroy_response(server->documents[i].response);
    if (server->nothing)
        MHD_destroy_response(server->nothing);
    if (server->challenge)
        MHD_destroy_response(server->challenge);
}

/* The library owns the socket from now on. */
static int http_start_library(struct http_server *server, int fd, struct err *err)
{
    const struct http_config *config = &server->config;
    struct stat before = { 0 }, after;

    (void)fstat(fd, &before);
    server->nothing = http_make_response(NULL, NULL);
    server->challenge = http_make_response(NULL, NULL);
    if (server->nothing && server->challenge &&
        MHD_add_response_header(server->challenge, MHD_HTTP_HEADER_WWW_AUTHENTICATE, "Basic realm=\"raftmgr\"") ==
            MHD_YES)
        server->library = MHD_start_daemon(
            MHD_USE_EPOLL | (config->chain ? MHD_USE_TLS : 0), 0, NULL, NULL, http_answer, server,
            MHD_OPTION_LISTEN_SOCKET, fd, MHD_OPTION_CONNECTION_LIMIT, (unsigned)CONNECTIONS_MAX,
            MHD_OPTION_PER_IP_CONNECTION_LIMIT, (unsigned)CONNECTIONS_OF_ADDRESS_MAX,
            MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)CONNECTION_BYTES, MHD_OPTION_NOTIFY_CONNECTION,
            http_connection_changed, server,
            /* Without TLS, the list ends here. */
            config->chain ? MHD_OPTION_HTTPS_MEM_CERT : MHD_OPTION_END, config->chain, MHD_OPTION_HTTPS_MEM_KEY,
            config->key, MHD_OPTION_HTTPS_PRIORITIES, TLS_PRIORITIES, MHD_OPTION_END);
    if (server->library)
        return 0;
    /* After some failures, the library has closed the socket, and another thread may have reused its number. */
    if (fstat(fd, &after) == 0 && after.st_dev == before.st_dev && after.st_ino == before.st_ino)
        (void)close(fd);
    if (config->chain)
        return err_set(err, ERR_REFUSED, "libmicrohttpd could not start TLS with http_cert_file and http_key_file");
    return err_set(err, ERR_SYSTEM, "could not start libmicrohttpd");
}

/* Returns the listening socket, or a negative error code. */
static int http_get_socket(const struct http_config *config, struct err *err)
{
    if (!config->predecessor)
        return address_listen(config->listen, BACKLOG, err);
    int shared = MHD_get_daemon_info(config->predecessor->library, MHD_DAEMON_INFO_LISTEN_FD)->listen_fd;
    int fd = fcntl(shared, F_DUPFD_CLOEXEC, 0);
    return fd < 0 ? err_set_errno(err, errno, "could not duplicate the socket of '%s'", config->listen) : fd;
}

int http_server_open(struct http_server **ret_server, uv_loop_t *loop, const struct http_config *config,
                     struct err *err)
{
    int fd = http_get_socket(config, err);
    struct http_server *server = fd < 0 ? NULL : calloc(1, sizeof *server);

    if (fd < 0)
        return fd;
    if (!server) {
        (void)close(fd);
        return err_set(err, ERR_MEMORY, "out of memory");
    }
    server->config = *config;
    server->config.predecessor = NULL;
    if (config->predecessor)
        server->lag = config->predecessor->lag;
    for (uint32_t i = 0; i < CONNECTIONS_MAX; i++)
        server->connections[i].fd = -1;
    int failed = http_start_library(server, fd, err);
    int epoll = failed ? -1 : MHD_get_daemon_info(server->library, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd;
    int status = failed ? 0 : uv_poll_init(loop, &server->poll, epoll);
    if (status < 0)
        failed = err_set_errno(err, -status, "could not watch the sockets of libmicrohttpd");
    if (failed) {
        http_release(server);
        free(server);
        return failed;
    }
    (void)uv_timer_init(loop, &server->timer); /* cannot fail */
    server->handles = 2;
    server->poll.data = server->timer.data = server;
    (void)uv_timer_start(&server->timer, http_pause_over, 0, 0);
    *ret_server = server;
    return 0;
}

void http_server_close(struct http_server *server)
{
    if (!server)
        return;
    uv_close((uv_handle_t *)&server->timer, http_handle_closed);
    uv_close((uv_handle_t *)&server->poll, http_handle_closed);
    http_release(server);
}
