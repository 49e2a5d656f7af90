/*
 * test_control.c - the control socket: valid requests, and how clients of all kinds are served. The node here is not a
 * member of a cluster. Requests that need an agreed state are tested in test_control_requests.c.
 */
#include "control/request.h"

#include <sys/stat.h>

#include "base/file.h"
#include "base/log.h"
#include "control_served.h"

/* -- requests ----------------------------------------------------------------------------------------------------- */

struct sample {
    char name[NAME_SIZE];
    bool force;
    int32_t limit;
    char value[NAME_SIZE];
};

static const struct argument sample_arguments[] = {
    { ARGUMENT(sample, name, TEXT) },
    { ARGUMENT(sample, force, FLAG) },
    { ARGUMENT(sample, limit, NUMBER), .fallback = 20 },
    { ARGUMENT(sample, value, TEXT), .needed = true },
    { .name = NULL },
};

static void sample_step(struct request *request)
{
    (void)request;
}

static const struct request_kind sample_requests[] = {
    { .name = "sample",
      .timeout_ms = REQUEST_LONG_MS,
      .arguments = sample_arguments,
      .task_size = sizeof(struct sample),
      .step = sample_step },
    { .name = "plain", .timeout_ms = REQUEST_QUICK_MS, .step = sample_step },
    { .name = NULL },
};

static const struct request_kind *const sample_files[] = { sample_requests, NULL };
static const struct control sample_control = { .files = sample_files };

/* To be released. */
static int begin_request(const char *line, struct request *request, struct err *err)
{
    *request = (struct request){ .control = &sample_control };
    return request_begin(request, line, strlen(line), 1, err);
}

static void takes_requests(void)
{
    struct request request;
    struct err err;

    CU_ASSERT_EQUAL_FATAL(begin_request("{\"command\":\"plain\",\"value\":[1]}", &request, &err), 0);
    CU_ASSERT(request.kind == &sample_requests[1] && request.open);
    CU_ASSERT_EQUAL(request.timeout_ms, REQUEST_QUICK_MS);
    request_release(&request);
    CU_ASSERT_EQUAL_FATAL(
        begin_request("{\"command\":\"sample\",\"protocol\":1,\"name\":\"node2\",\"force\":true,\"limit\":0,"
                      "\"value\":\"\",\"timeout_ms\":90000,\"unknown\":[1]}",
                      &request, &err),
        0);
    const struct sample *sample = request.task;
    CU_ASSERT_STRING_EQUAL(sample->name, "node2");
    CU_ASSERT(sample->force && sample->limit == 0);
    CU_ASSERT_EQUAL(request.timeout_ms, 90000);
    request_release(&request);
    CU_ASSERT_EQUAL_FATAL(begin_request("{\"command\":\"sample\",\"limit\":null,\"value\":\"4s\"}", &request, &err), 0);
    sample = request.task;
    CU_ASSERT(sample->name[0] == '\0' && !sample->force && sample->limit == 20);
    CU_ASSERT_STRING_EQUAL(sample->value, "4s");
    request_release(&request);
}

static void refuses_invalid_requests(void)
{
    static const char *const lines[] = {
        "",
        "plain",
        "[]",
        "{}",
        "{\"command\":1}",
        "{\"command\":\"drop\"}",
        "{\"command\":\"plain\"} {}",
        "{\"command\":\"plain\",\"command\":\"sample\"}",
        "{\"command\":\"plain\",\"protocol\":2}",
        "{\"command\":\"plain\",\"protocol\":\"1\"}",
        "{\"command\":\"plain\",\"timeout_ms\":0}",
        "{\"command\":\"plain\",\"timeout_ms\":1e3}",
        "{\"command\":\"plain\",\"timeout_ms\":100000000000}",
        "{\"command\":\"sample\"}",
        "{\"command\":\"sample\",\"value\":null}",
        "{\"command\":\"sample\",\"value\":\"\",\"name\":2}",
        "{\"command\":\"sample\",\"value\":\"\",\"name\":\"a\\u0000b\"}",
        "{\"command\":\"sample\",\"value\":\"\",\"force\":1}",
        "{\"command\":\"sample\",\"value\":\"\",\"limit\":-1}",
        "{\"command\":\"sample\",\"value\":\"\",\"limit\":4294967296}",
    };
    char line[512];
    struct request request;

    for (size_t i = 0; i < ARRAY_LEN(lines); i++) {
        struct err err = { 0 };
        CU_ASSERT_EQUAL(begin_request(lines[i], &request, &err), -(int)ERR_USAGE);
        CU_ASSERT(err.text[0] != '\0' && !request.open);
        request_release(&request);
    }
    /* One byte more than a name has. */
    (void)snprintf(line, sizeof line, "{\"command\":\"sample\",\"value\":\"%0*d\"}", NAME_SIZE, 1);
    CU_ASSERT_EQUAL(begin_request(line, &request, NULL), -(int)ERR_USAGE);
    request_release(&request);
    (void)snprintf(line, sizeof line, "{\"command\":\"sample\",\"value\":\"%0*d\"}", NAME_SIZE - 1, 1);
    CU_ASSERT_EQUAL(begin_request(line, &request, NULL), 0);
    request_release(&request);
}

/* Every request is found by its name, and by no other's. */
static void has_no_name_twice(void)
{
    const char *names[64];
    size_t count = 0;

    for (const struct request_kind *const *file = control_requests; *file; file++) {
        for (const struct request_kind *kind = *file; kind->name; kind++) {
            for (size_t i = 0; i < count; i++)
                CU_ASSERT_STRING_NOT_EQUAL(names[i], kind->name);
            CU_ASSERT_FATAL(count < ARRAY_LEN(names));
            names[count++] = kind->name;
            CU_ASSERT(kind->step && kind->timeout_ms > 0 && (!kind->arguments || kind->task_size > 0));
        }
    }
    CU_ASSERT(count > 10);
}

/* -- the socket --------------------------------------------------------------------------------------------------- */

static void serves_several_clients(void)
{
    struct err err;
    struct stat found;

    CU_ASSERT_EQUAL_FATAL(open_served(&err), 0);
    CU_ASSERT_EQUAL(stat(served.settings.control_socket, &found), 0);
    CU_ASSERT_EQUAL(found.st_mode & 0777, 0600);
    int first = dial();
    int second = dial();
    say(first, "{\"command\":\"sta");
    say(second, "{\"command\":\"status\"}\n");
    expect(second, "");
    say(first, "tus\"}\n{\"command\":\"config_show\"}\nnonsense\n");
    expect(first, "");
    expect(first, "");
    expect(first, "USAGE");
    say(first, "{\"command\":\"pause\"}\n"); /* no member yet */
    expect(first, "REFUSED");
    say(first, "{\"command\":\"standby_register\"}\n"); /* no join */
    expect(first, "REFUSED");
    (void)close(second);
    say(first, "{\"command\":\"cluster_event\"}\n");
    expect(first, "");
    (void)close(first);
    close_served();
    CU_ASSERT(stat(served.settings.control_socket, &found) < 0 && errno == ENOENT);
}

/* A parameter of PostgreSQL may be a command with a password. */
static void logs_no_secrets(void)
{
    char path[PATH_SIZE];
    struct err err;
    AUTO(buf) text = { 0 };

    CU_ASSERT_EQUAL_FATAL(log_set_file(unit_path(path, sizeof path, "control-log")), 0);
    CU_ASSERT_EQUAL_FATAL(open_served(&err), 0);
    log_set_level(LOG_INFO);
    int fd = dial();
    say(fd, "{\"command\":\"parameter_set\",\"name\":\"archive_command\",\"value\":\"secret\"}\n");
    expect(fd, "REFUSED");
    say(fd, "{\"command\":\"config_set\",\"name\":\"lease_ttl\",\"value\":\"shown\"}\n");
    expect(fd, "REFUSED");
    (void)close(fd);
    close_served();
    CU_ASSERT_EQUAL(log_set_file(NULL), 0);
    CU_ASSERT_EQUAL_FATAL(file_read_text(path, 4096, &text, NULL), 0);
    CU_ASSERT_PTR_NOT_NULL(strstr((const char *)text.bytes, "parameter_set"));
    CU_ASSERT_PTR_NULL(strstr((const char *)text.bytes, "secret"));
    CU_ASSERT_PTR_NOT_NULL(strstr((const char *)text.bytes, "shown"));
}

static void drops_a_client_with_long_requests(void)
{
    struct err err;
    static char much[CONTROL_LINE_BYTES_MAX + 4096];

    CU_ASSERT_EQUAL_FATAL(open_served(&err), 0);
    int fd = dial();
    memset(much, 'x', sizeof much - 1);
    for (size_t sent = 0; sent < sizeof much - 1;) {
        ssize_t now = send(fd, much + sent, sizeof much - 1 - sent, MSG_NOSIGNAL);
        if (now < 0 && errno != EAGAIN)
            break;
        sent += now > 0 ? (size_t)now : 0;
        (void)uv_run(&served.loop, UV_RUN_NOWAIT);
    }
    expect(fd, "TOO_BIG");
    CU_ASSERT_PTR_NULL(hear(fd));
    (void)close(fd);

    /* A client that never reads is dropped when too much output waits for it. */
    fd = dial();
    for (int i = 0; i < 20000 && send(fd, "{\"command\":\"config_show\"}\n", 26, MSG_NOSIGNAL) >= 0; i++) {
        (void)uv_run(&served.loop, UV_RUN_NOWAIT);
        control_socket_turn(served.socket, served_now_us);
    }
    for (int i = 0; i < 1000 && control_socket_clients(served.socket) > 0; i++)
        (void)uv_run(&served.loop, UV_RUN_NOWAIT);
    CU_ASSERT_EQUAL(control_socket_clients(served.socket), 0);
    (void)close(fd);
    int other = dial();
    say(other, "{\"command\":\"status\"}\n");
    expect(other, "");
    (void)close(other);
    close_served();
}

static void turns_away_too_many(void)
{
    int fds[CONTROL_CLIENTS_MAX + 1];
    struct err err;

    CU_ASSERT_EQUAL_FATAL(open_served(&err), 0);
    for (size_t i = 0; i < ARRAY_LEN(fds); i++) {
        fds[i] = dial();
        for (int j = 0; j < 5; j++)
            (void)uv_run(&served.loop, UV_RUN_NOWAIT);
        control_socket_turn(served.socket, served_now_us);
    }
    CU_ASSERT_EQUAL(control_socket_clients(served.socket), CONTROL_CLIENTS_MAX);
    expect(fds[CONTROL_CLIENTS_MAX], "REFUSED");
    CU_ASSERT_PTR_NULL(hear(fds[CONTROL_CLIENTS_MAX]));
    say(fds[0], "{\"command\":\"status\"}\n");
    expect(fds[0], "");
    for (size_t i = 0; i < ARRAY_LEN(fds); i++)
        (void)close(fds[i]);
    close_served();
}

/* -- the status socket -------------------------------------------------------------------------------------------- */

static void open_for_everyone(void)
{
    struct err err;

    served_everyone = true;
    CU_ASSERT_EQUAL_FATAL(open_served(&err), 0);
}

static void close_for_everyone(void)
{
    close_served();
    served_everyone = false;
}

/* Every local user may look, once a connection, and nothing more. */
static void lets_everyone_look(void)
{
    char path[PATH_SIZE];
    struct stat found;

    open_for_everyone();
    settings_status_socket(&served.settings, path);
    CU_ASSERT_EQUAL(stat(path, &found), 0);
    CU_ASSERT_EQUAL(found.st_mode & 0777, 0666);
    int fd = dial();
    say(fd, "{\"command\":\"status\"}\n");
    expect(fd, "");
    say(fd, "{\"command\":\"status\"}\n");
    CU_ASSERT_PTR_NULL(hear(fd));
    (void)close(fd);
    for (const struct request_kind *const *file = control_requests; *file; file++) {
        for (const struct request_kind *kind = *file; kind->name; kind++) {
            char line[128];
            CU_ASSERT(!kind->everyone || kind->only_looks);
            if (kind->everyone)
                continue;
            served_now_us += 1000000;
            fd = dial();
            (void)snprintf(line, sizeof line, "{\"command\":\"%s\"}\n", kind->name);
            say(fd, line);
            expect(fd, "REFUSED");
            (void)close(fd);
        }
    }
    close_for_everyone();
}

/* One user takes half of the connections at most, and none for long. */
static void limits_each_user(void)
{
    int fds[CONTROL_CLIENTS_MAX / 2 + 1];

    open_for_everyone();
    for (size_t i = 0; i < ARRAY_LEN(fds); i++) {
        fds[i] = dial();
        (void)uv_run(&served.loop, UV_RUN_NOWAIT);
        control_socket_turn(served.socket, served_now_us);
    }
    expect(fds[ARRAY_LEN(fds) - 1], "REFUSED");
    CU_ASSERT_PTR_NULL(hear(fds[ARRAY_LEN(fds) - 1]));
    CU_ASSERT_EQUAL(control_socket_clients(served.socket), CONTROL_CLIENTS_MAX / 2);
    served_now_us += 60 * 1000000;
    for (size_t i = 0; i < ARRAY_LEN(fds); i++) {
        CU_ASSERT_PTR_NULL(hear(fds[i]));
        (void)close(fds[i]);
    }
    (void)uv_run(&served.loop, UV_RUN_NOWAIT);
    CU_ASSERT_EQUAL(control_socket_clients(served.socket), 0);
    close_for_everyone();
}

/* The daemon has other work: at one moment it answers a few of them, the others later, and all in their order. */
static void answers_a_few_at_a_time(void)
{
    int fds[10];
    char byte;
    int answered = 0;

    open_for_everyone();
    for (size_t i = 0; i < ARRAY_LEN(fds); i++) {
        fds[i] = dial();
        say(fds[i], "{\"command\":\"status\"}\n");
    }
    for (int i = 0; i < 20; i++) {
        (void)uv_run(&served.loop, UV_RUN_NOWAIT);
        control_socket_turn(served.socket, served_now_us);
    }
    for (size_t i = 0; i < ARRAY_LEN(fds); i++)
        answered += recv(fds[i], &byte, 1, MSG_PEEK) == 1;
    CU_ASSERT(answered > 0 && answered < (int)ARRAY_LEN(fds) / 2);
    CU_ASSERT_EQUAL(recv(fds[0], &byte, 1, MSG_PEEK), 1);
    for (size_t i = 0; i < ARRAY_LEN(fds); i++) {
        served_now_us += 100000;
        expect(fds[i], "");
        (void)close(fds[i]);
    }
    close_for_everyone();
}

static void replaces_only_what_is_stale(void)
{
    struct settings settings;
    const struct control other = { .files = control_requests, .settings = &settings, .wake = served_wake };
    struct control_socket *socket_of_other = NULL;
    uv_loop_t other_loop;
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    struct err err = { 0 };
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

    /* Left over from a dead daemon: no process listens on it. */
    (void)unit_path(address.sun_path, sizeof address.sun_path, "control.sock");
    CU_ASSERT_EQUAL_FATAL(bind(fd, (struct sockaddr *)&address, sizeof address), 0);
    (void)close(fd);
    CU_ASSERT_EQUAL_FATAL(open_served(&err), 0);

    CU_ASSERT_EQUAL_FATAL(uv_loop_init(&other_loop), 0);
    settings = served.settings;
    CU_ASSERT_EQUAL(control_socket_open(&socket_of_other, &other_loop, &other, false, &err), -(int)ERR_REFUSED);
    /* A file that is not a socket may belong to another program. */
    (void)unit_path(settings.control_socket, sizeof settings.control_socket, "file");
    FILE *file = fopen(settings.control_socket, "w");
    CU_ASSERT_PTR_NOT_NULL_FATAL(file);
    (void)fclose(file);
    CU_ASSERT_EQUAL(control_socket_open(&socket_of_other, &other_loop, &other, false, &err), -(int)ERR_CONFIG);
    CU_ASSERT_PTR_NULL(socket_of_other);
    (void)uv_run(&other_loop, UV_RUN_DEFAULT);
    CU_ASSERT_EQUAL(uv_loop_close(&other_loop), 0);

    int client = dial(); /* the first one serves as before */
    say(client, "{\"command\":\"status\"}\n");
    expect(client, "");
    (void)close(client);
    close_served();
}

/* Returns whether a request is answered although the loop does not run. */
static bool is_answered_meanwhile(int fd, const char *request)
{
    char first;

    say(fd, request);
    control_socket_keep_up(served.socket, served_now_us);
    return recv(fd, &first, 1, MSG_PEEK) == 1;
}

static void only_status_is_answered_while_the_loop_waits(void)
{
    CU_ASSERT_EQUAL_FATAL(open_served(NULL), 0);
    int changer = dial();
    CU_ASSERT_FALSE(is_answered_meanwhile(changer, "{\"command\":\"pause\"}\n"));
    for (int i = 0; i < 2 * CONTROL_CLIENTS_MAX; i++) {
        int reader = dial();
        CU_ASSERT(is_answered_meanwhile(reader, "{\"command\":\"status\"}\n"));
        CU_ASSERT_EQUAL(control_socket_clients(served.socket), 2);
        (void)close(reader);
    }
    served_turn();
    CU_ASSERT(is_answered_meanwhile(changer, ""));
    (void)close(changer);
    close_served();
}

static const struct unit_test tests[] = {
    { "only status is answered while the loop waits", only_status_is_answered_while_the_loop_waits },
    { "requests are taken apart, unknown members passed over", takes_requests },
    { "an invalid request is refused with the reason", refuses_invalid_requests },
    { "each request has a name of its own", has_no_name_twice },
    { "several clients are served, lines may come in pieces and in bulk", serves_several_clients },
    { "a client that sends too much, or never reads, is dropped", drops_a_client_with_long_requests },
    { "the log has no secrets", logs_no_secrets },
    { "no more clients than are good, and the others are served on", turns_away_too_many },
    { "the status socket lets everyone look, and do nothing", lets_everyone_look },
    { "one user cannot take all connections to it, nor keep one", limits_each_user },
    { "it answers a few requests at a time, in their order", answers_a_few_at_a_time },
    { "a stale socket is replaced, one that is listened on is not", replaces_only_what_is_stale },
};
const struct unit_suite suite_control = UNIT_SUITE("control", tests);
