/*
 * control_served.h - a control socket without a daemon, and clients of it, in one process and loop.
 */
#ifndef RAFTMGR_TEST_CONTROL_SERVED_H
#define RAFTMGR_TEST_CONTROL_SERVED_H

#include <errno.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/log.h"
#include "control/request.h"
#include "control/socket.h"
#include "member/private.h"
#include "pg/files/hba_rules.h"
#include "unit.h"

#define WAIT_MS 5000

/* Stands in for the daemon that serves the requests. */
static struct served {
    uv_loop_t loop;
    struct settings settings;
    struct manager manager;
    struct pg_status pg_status;
    struct control control;
    struct control_socket *socket;
    bool member; /* of a cluster */
    bool unwritten;
    void (*before_turn)(void); /* NULL: nothing */
} served;
static bool served_everyone;  /* open_served() opens the status socket */
static int64_t served_now_us; /* the time of the next turn */

static inline const struct inheritance *served_replaced(void *ctx)
{
    static const struct inheritance nothing;

    (void)ctx;
    return &nothing;
}

static inline int served_inheritance(void *ctx, struct inheritance *ret, struct err *err)
{
    (void)err;
    *ret = *served_replaced(ctx);
    ret->policy = served.settings.policy;
    return 0;
}

static inline void served_wake(void *ctx)
{
    (void)ctx; /* hear() makes turns anyway */
}

static inline void served_join(void *ctx, const char *inviter, bool force)
{
    (void)ctx;
    (void)inviter;
    (void)force;
}

static inline void served_facts(void *ctx, int64_t now_us, struct status_facts *ret_facts)
{
    (void)ctx;
    *ret_facts = (struct status_facts){ .settings = &served.settings,
                                        .manager = &served.manager,
                                        .member = served.member,
                                        .unwritten = served.unwritten,
                                        .join_problem = "",
                                        .now_us = now_us,
                                        .wall_us = clock_wall_us() };
}

static inline int open_served(struct err *err)
{
    if (served.socket) /* a test has failed before it closed the socket */
        control_socket_close(served.socket);
    memset(&served, 0, sizeof served);
    served_now_us = INT64_MAX / 2; /* every deadline has passed: nothing is waited for */
    settings_init(&served.settings);
    served.settings.node_id = 1;
    (void)text_copy(served.settings.node_name, sizeof served.settings.node_name, "node1");
    (void)unit_path(served.settings.control_socket, sizeof served.settings.control_socket, "control.sock");
    served.control = (struct control){ .files = control_requests,
                                       .settings = &served.settings,
                                       .config_path = "raftmgr.conf",
                                       .manager = &served.manager,
                                       .pg_status = &served.pg_status,
                                       .wake = served_wake,
                                       .join = served_join,
                                       .rule_digest = hba_rules_digest_of,
                                       .inheritance = served_inheritance,
                                       .replaced = served_replaced,
                                       .facts = served_facts };
    CU_ASSERT_EQUAL_FATAL(uv_loop_init(&served.loop), 0);
    log_set_level(LOG_ERROR);
    return control_socket_open(&served.socket, &served.loop, &served.control, served_everyone, err);
}

static inline void close_served(void)
{
    control_socket_close(served.socket);
    served.socket = NULL;
    (void)uv_run(&served.loop, UV_RUN_DEFAULT);
    CU_ASSERT_EQUAL(uv_loop_close(&served.loop), 0);
    log_set_level(LOG_INFO);
}

static inline void served_turn(void)
{
    if (served.before_turn)
        served.before_turn();
    control_socket_turn(served.socket, served_now_us);
}

static inline int dial(void)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    char path[PATH_SIZE];
    settings_status_socket(&served.settings, path);
    (void)text_copy(address.sun_path, sizeof address.sun_path, served_everyone ? path : served.settings.control_socket);
    CU_ASSERT_EQUAL_FATAL(connect(fd, (struct sockaddr *)&address, sizeof address), 0);
    return fd;
}

static inline void say(int fd, const char *text)
{
    CU_ASSERT_EQUAL_FATAL(send(fd, text, strlen(text), MSG_NOSIGNAL), (ssize_t)strlen(text));
}

/* The next line as JSON; NULL at the end of the connection. Runs the socket's loop meanwhile. */
static inline json_t *hear(int fd)
{
    static char line[65536];
    size_t length = 0;

    for (int waited_ms = 0; waited_ms < WAIT_MS;) {
        ssize_t got = recv(fd, line + length, 1, 0);
        if (got == 0 || (got < 0 && errno != EAGAIN))
            return NULL;
        if (got > 0 && line[length] == '\n')
            return json_loadb(line, length, 0, NULL);
        if (got > 0) {
            length = length + 1 < sizeof line ? length + 1 : 0;
            continue;
        }
        if (!uv_run(&served.loop, UV_RUN_NOWAIT))
            return NULL;
        served_turn();
        (void)usleep(1000);
        waited_ms++;
    }
    CU_FAIL("no line came");
    return NULL;
}

/* The answer, after all lines that tell of progress. */
static inline json_t *hear_answer(int fd)
{
    json_t *line = hear(fd);

    while (json_object_get(line, "progress")) {
        json_decref(line);
        line = hear(fd);
    }
    return line;
}

/* Holds that the answer has this code; "": a good one. */
static inline void expect(int fd, const char *code)
{
    json_t *line = hear_answer(fd);
    const char *found = json_string_value(json_object_get(line, "code"));

    CU_ASSERT_PTR_NOT_NULL_FATAL(line);
    CU_ASSERT_EQUAL(json_is_true(json_object_get(line, "ok")), code[0] == '\0');
    CU_ASSERT_STRING_EQUAL(found ? found : "", code);
    json_decref(line);
}

#endif
