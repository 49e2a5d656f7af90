/*
 * socket.c - connections of rmctl: lines in, lines out. See socket.h.
 *
 * Callbacks of the loop only store bytes and wake the daemon. control_socket_turn() processes all requests, after the
 * manager's turn, so that they see one consistent state. The mode of the socket file limits
 * which users can connect.
 *
 * Any program of the host may use the status socket as much as it likes. So a turn accepts a few connections and begins
 * a few requests, and the others wait. A connection to that socket ends after its first request, or after some seconds.
 */
#include "control/socket.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/file.h"
#include "base/log.h"
#include "base/memory.h"
#include "control/request.h"

#define BACKLOG 16
#define ACCEPTED_MAX 16 /* connections that a turn accepts */
#define READ_BYTES 4096
#define TURN_MS 100
#define READERS_TURN_MS 50 /* the status socket begins READERS_BEGUN_MAX requests in this time */
#define READERS_BEGUN_MAX 4
#define READER_US 15000000 /* a connection to the status socket ends after this time */
#define SHOWN_BYTES 100    /* the log shows this much of a request */

struct client {
    uv_pipe_t pipe;
    struct control_socket *socket;
    struct client *next;
    struct buf in;
    char room[READ_BYTES];
    bool closing;
    bool stepped;        /* its request has made a step */
    bool in_turn;        /* the loop is serving it, and may wait for a disk in the middle of that */
    uid_t user;          /* status socket only, as the next two */
    int64_t accepted_us; /* 0: before its first turn */
    bool served;         /* its request has begun */
    struct request request;
};

struct control_socket {
    uv_pipe_t pipe;
    uv_timer_t timer; /* runs while a request waits, so that its deadline is met even if nothing else happens */
    const struct control *control;
    struct client *clients;
    uint32_t client_count;
    uint32_t handles;        /* number of open handles; the last one frees the memory */
    uint32_t accepted_count; /* in this turn */
    bool waiting;            /* a connection has come and is not accepted yet; until then libuv reports no other */
    bool everyone;           /* the status socket */
    bool keeps_up;           /* the lease thread is the caller */
    uint32_t begun_count;    /* requests of the status socket since begun_us */
    int64_t begun_us;
};

/* -- connections -------------------------------------------------------------------------------------------------- */

static void socket_release(struct control_socket *socket)
{
    if (--socket->handles == 0)
        free(socket);
}

static void socket_handle_closed(uv_handle_t *handle)
{
    socket_release(handle->data);
}

static void client_closed(uv_handle_t *handle)
{
    struct client *client = handle->data;
    struct control_socket *socket = client->socket;

    for (struct client **at = &socket->clients; *at; at = &(*at)->next) {
        if (*at == client) {
            *at = client->next;
            break;
        }
    }
    buf_release(&client->in);
    request_release(&client->request);
    free(client);
    socket_release(socket);
}

static void client_close(struct client *client)
{
    if (client->closing)
        return;
    client->closing = true;
    client->socket->client_count--;
    client->request.open = false;
    uv_close((uv_handle_t *)&client->pipe, client_closed);
}

struct line {
    uv_write_t write;
    char *text;
};

static void client_line_written(uv_write_t *write, int status)
{
    struct line *line = write->data;
    struct client *client = write->handle->data;

    if (status < 0 && status != UV_ECANCELED)
        client_close(client);
    free(line->text);
    free(line);
}

/* Sends a line for a request. Takes ownership of object. If sending fails, the client is disconnected. */
static void client_send(void *ctx, json_t *object)
{
    struct client *client = ctx;
    char *text = object ? json_dumps(object, JSON_COMPACT) : NULL;
    struct line *line = malloc(sizeof *line);

    json_decref(object);
    if (!text || !line || client->closing ||
        uv_stream_get_write_queue_size((uv_stream_t *)&client->pipe) > CONTROL_UNSENT_BYTES_MAX) {
        free(text);
        free(line);
        client_close(client);
        return;
    }
    size_t length = strlen(text);
    line->text = text;
    line->write.data = line;
    text[length] = '\n'; /* in place of the terminator, which is not needed any more */
    uv_buf_t bytes = uv_buf_init(text, (unsigned)length + 1);
    if (uv_write(&line->write, (uv_stream_t *)&client->pipe, &bytes, 1, client_line_written) < 0) {
        free(line->text);
        free(line);
        client_close(client);
    }
}

/* -- requests ----------------------------------------------------------------------------------------------------- */

static void client_log_request(const char *line, size_t length)
{
    char shown[SHOWN_BYTES + 1];

    (void)snprintf(shown, sizeof shown, "%.*s", (int)(length < SHOWN_BYTES ? length : SHOWN_BYTES), line);
    log_line(event_level(EVENT_CONTROL_REQUEST), event_name(EVENT_CONTROL_REQUEST),
             "request=%s msg=\"an operator or a program has sent a request\"", log_quoted(shown).text);
}

static void client_step(struct client *client, int64_t now_us)
{
    if (client->socket->keeps_up && !client->request.kind->from_memory)
        return;
    if (!client->stepped)
        client->request.begun_us = now_us; /* the wait for the loop does not count against its time limit */
    client->stepped = true;
    request_turn(&client->request, now_us);
}

static void client_begin(struct client *client, const char *line, size_t length, int64_t now_us)
{
    struct request *request = &client->request;
    struct err err = { 0 };

    client->stepped = false;
    if (request_begin(request, line, length, now_us, &err) < 0) {
        request_fail(request, &err,
                     err.code == ERR_REFUSED ? "run rmctl as the user of raftmgrd, or as root"
                                             : "docs/reference/control.md lists the requests");
        return;
    }
    if (request->kind->may_have_secrets)
        client_log_request(request->kind->name, strlen(request->kind->name));
    else if (!request->kind->only_looks)
        client_log_request(line, length);
    client_step(client, now_us);
}

/* Begins the client's next request. False: no complete line has arrived yet. */
static bool client_begin_next(struct client *client, int64_t now_us)
{
    uint8_t *end = client->in.length > 0 ? memchr(client->in.bytes, '\n', client->in.length) : NULL;

    if (!end)
        return false;
    size_t length = (size_t)(end - client->in.bytes);
    client_begin(client, (const char *)client->in.bytes, length, now_us);
    size_t left = client->in.length - length - 1;
    memmove(client->in.bytes, end + 1, left);
    client->in.length = left;
    return true;
}

/* The limits of the status socket. False: the client has to wait, or is disconnected. */
static bool reader_may_begin(struct client *client, int64_t now_us)
{
    struct control_socket *socket = client->socket;

    if (client->accepted_us == 0)
        client->accepted_us = now_us;
    if (now_us - client->accepted_us >= READER_US || (client->served && client->in.length > 0)) {
        client_close(client);
        return false;
    }
    if (now_us - socket->begun_us >= READERS_TURN_MS * 1000) {
        socket->begun_us = now_us;
        socket->begun_count = 0;
    }
    return socket->begun_count < READERS_BEGUN_MAX;
}

static void reader_turn(struct client *client, int64_t now_us)
{
    if (client->request.open)
        client_step(client, now_us);
    else if (!client->closing && reader_may_begin(client, now_us) && client_begin_next(client, now_us)) {
        client->served = true;
        client->socket->begun_count++;
    }
}

static size_t client_line_max(const struct client *client)
{
    return client->in.max - READ_BYTES;
}

static void client_turn(struct client *client, int64_t now_us)
{
    if (client->socket->everyone) {
        reader_turn(client, now_us);
    } else {
        if (client->request.open)
            client_step(client, now_us);
        while (!client->closing && !client->request.open && client_begin_next(client, now_us))
            ;
    }
    if (client->closing || client->request.open || client->in.length <= client_line_max(client))
        return;
    request_refuse(&client->request, ERR_TOO_BIG, NULL, "a request is at most %zu bytes long", client_line_max(client));
    client_close(client);
}

/* -- reading ------------------------------------------------------------------------------------------------------ */

static void client_give_room(uv_handle_t *handle, size_t suggested, uv_buf_t *room)
{
    struct client *client = handle->data;

    (void)suggested;
    *room = uv_buf_init(client->room, sizeof client->room);
}

static void client_got_bytes(uv_stream_t *stream, ssize_t count, const uv_buf_t *room)
{
    struct client *client = stream->data;

    if (count > 0)
        buf_put(&client->in, room->base, (size_t)count);
    if (count < 0 || client->in.failed) {
        client_close(client);
        return;
    }
    /* Reading continues after the next turn has processed some of the input. */
    if (client->in.length > client_line_max(client))
        (void)uv_read_stop(stream);
    client->socket->control->wake(client->socket->control->ctx);
}

static void client_read(struct client *client)
{
    if (client->closing || client->in.length > client_line_max(client))
        return;
    int status = uv_read_start((uv_stream_t *)&client->pipe, client_give_room, client_got_bytes);
    if (status < 0 && status != UV_EALREADY)
        client_close(client);
}

/* The client's user, for the limit of the status socket. */
static void client_find_user(struct client *client)
{
    struct ucred peer = { .uid = (uid_t)-1 };
    socklen_t size = sizeof peer;
    int fd;

    if (uv_fileno((uv_handle_t *)&client->pipe, &fd) == 0)
        (void)getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size);
    client->user = peer.uid;
}

static bool client_is_too_many(const struct client *client)
{
    const struct control_socket *socket = client->socket;
    uint32_t same_user = 0;

    for (const struct client *other = socket->clients; socket->everyone && other; other = other->next)
        same_user += !other->closing && other->user == client->user;
    return socket->client_count > CONTROL_CLIENTS_MAX || same_user > CONTROL_CLIENTS_MAX / 2;
}

/* fd: a connection that the caller has accepted, or -1 for the one that libuv holds. */
static void socket_accept(struct control_socket *socket, int fd)
{
    struct client *client = memory_new(sizeof *client);
    struct client **end = &socket->clients;

    socket->waiting = false;
    socket->accepted_count++;
    client->socket = socket;
    client->request = (struct request){
        .control = socket->control, .everyone = socket->everyone, .send = client_send, .client = client
    };
    buf_init(&client->in, (socket->everyone ? CONTROL_READER_BYTES_MAX : CONTROL_LINE_BYTES_MAX) + READ_BYTES);
    (void)uv_pipe_init(socket->pipe.loop, &client->pipe, 0); /* cannot fail */
    client->pipe.data = client;
    while (*end) /* the last in the list, so that clients are served in their order */
        end = &(*end)->next;
    *end = client;
    socket->client_count++;
    socket->handles++;
    /* A client above the limit gets an answer at once. In the queue it would wait. */
    if ((fd >= 0 ? uv_pipe_open(&client->pipe, fd)
                 : uv_accept((uv_stream_t *)&socket->pipe, (uv_stream_t *)&client->pipe)) < 0)
        client_close(client);
    client_find_user(client);
    if (client_is_too_many(client)) {
        request_refuse(&client->request, ERR_REFUSED, "try again in a moment",
                       "too many programs ask this daemon at the same time");
        client_close(client);
    }
    client_read(client);
}

static void socket_connected(uv_stream_t *server, int status)
{
    struct control_socket *socket = server->data;

    if (status < 0)
        return;
    socket->waiting = true;
    if (socket->accepted_count < ACCEPTED_MAX)
        socket_accept(socket, -1);
    socket->control->wake(socket->control->ctx);
}

/* -- turns -------------------------------------------------------------------------------------------------------- */

static void socket_timer_fired(uv_timer_t *timer)
{
    const struct control_socket *socket = timer->data;

    socket->control->wake(socket->control->ctx);
}

void control_socket_turn(struct control_socket *socket, int64_t now_us)
{
    uint64_t pace_ms = socket && socket->everyone ? READERS_TURN_MS : TURN_MS;
    bool open = false;

    if (!socket)
        return;
    socket->accepted_count = 0;
    if (socket->waiting)
        socket_accept(socket, -1);
    for (struct client *client = socket->clients; client; client = client->next) {
        client->in_turn = true;
        client_turn(client, now_us);
        client->in_turn = false;
        client_read(client);
        open = open || client->request.open || socket->everyone;
    }
    if (!open)
        (void)uv_timer_stop(&socket->timer);
    else if (!uv_is_active((uv_handle_t *)&socket->timer))
        (void)uv_timer_start(&socket->timer, socket_timer_fired, pace_ms, pace_ms);
}

/* Reads what has arrived, as the loop would do. */
static void client_read_now(struct client *client)
{
    const uv_buf_t room = uv_buf_init(client->room, sizeof client->room);
    int fd;

    if (client->in.length > client_line_max(client) || uv_fileno((uv_handle_t *)&client->pipe, &fd) < 0)
        return;
    ssize_t count = recv(fd, room.base, room.len, MSG_DONTWAIT);
    if (count >= 0 || errno != EAGAIN)
        client_got_bytes((uv_stream_t *)&client->pipe, count > 0 ? count : UV_EOF, &room);
}

/* Each call accepts one connection, because only the loop can free those that have ended. */
void control_socket_keep_up(struct control_socket *socket, int64_t now_us)
{
    int listener;

    if (!socket || uv_fileno((uv_handle_t *)&socket->pipe, &listener) < 0)
        return;
    int fd = socket->waiting ? -1 : accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (socket->waiting || fd >= 0)
        socket_accept(socket, fd);
    socket->keeps_up = true;
    for (struct client *client = socket->clients; client; client = client->next) {
        if (client->closing || client->in_turn)
            continue;
        client_read_now(client);
        client_turn(client, now_us);
    }
    socket->keeps_up = false;
}

uint32_t control_socket_clients(const struct control_socket *socket)
{
    return socket->client_count;
}

/* -- opening and closing ------------------------------------------------------------------------------------------ */

/* Removes the socket file of a dead daemon. If a daemon listens on the socket, this is an error and the file stays. */
static int socket_remove_stale(const char *path, struct err *err)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    struct stat found;

    if (!text_copy(address.sun_path, sizeof address.sun_path, path))
        return err_set(err, ERR_CONFIG, "the path of the control socket '%s' is too long", path);
    if (lstat(path, &found) < 0)
        return errno == ENOENT ? 0 : err_set_errno(err, errno, "could not look at the control socket '%s'", path);
    if (!S_ISSOCK(found.st_mode))
        return err_set(err, ERR_CONFIG,
                       "control_socket '%s' exists and is not a socket: remove the file, or set another path", path);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return err_set_errno(err, errno, "could not make a socket");
    int failed = connect(fd, (struct sockaddr *)&address, sizeof address) < 0 ? errno : 0;
    (void)close(fd);
    if (failed == 0 || failed == EAGAIN)
        return err_set(err, ERR_REFUSED, "another daemon listens on the control socket '%s'", path);
    if (failed != ECONNREFUSED && failed != ENOENT)
        return err_set_errno(err, failed, "could not find out whether a daemon listens on '%s'", path);
    return file_drop(path, err);
}

static int socket_listen(struct control_socket *socket, const char *path, struct err *err)
{
    mode_t mode = socket->everyone ? 0666 : 0600;
    int failed = socket_remove_stale(path, err);

    if (failed)
        return failed;
    int status = uv_pipe_bind(&socket->pipe, path);
    if (status < 0)
        return err_set_errno(err, -status, "could not make the control socket '%s'", path);
    /* Before listening, so that no other user can connect in between. */
    failed = file_set_mode(path, mode, err);
    if (failed)
        return failed;
    status = uv_listen((uv_stream_t *)&socket->pipe, BACKLOG, socket_connected);
    if (status < 0)
        return err_set_errno(err, -status, "could not listen on the control socket '%s'", path);
    return 0;
}

int control_socket_open(struct control_socket **ret_socket, uv_loop_t *loop, const struct control *control,
                        bool everyone, struct err *err)
{
    char path[PATH_SIZE];
    struct control_socket *socket = calloc(1, sizeof *socket);

    if (!socket)
        return err_set(err, ERR_MEMORY, "out of memory");
    socket->control = control;
    socket->everyone = everyone;
    socket->handles = 2;
    (void)uv_pipe_init(loop, &socket->pipe, 0); /* neither can fail */
    (void)uv_timer_init(loop, &socket->timer);
    socket->pipe.data = socket;
    socket->timer.data = socket;
    settings_status_socket(control->settings, path);
    int failed = socket_listen(socket, everyone ? path : control->settings->control_socket, err);
    if (failed)
        control_socket_close(socket);
    else
        *ret_socket = socket;
    return failed;
}

void control_socket_close(struct control_socket *socket)
{
    if (!socket)
        return;
    for (struct client *client = socket->clients; client; client = client->next)
        client_close(client);
    uv_close((uv_handle_t *)&socket->timer, socket_handle_closed);
    uv_close((uv_handle_t *)&socket->pipe, socket_handle_closed); /* removes the socket file */
}
