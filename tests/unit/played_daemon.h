/* played_daemon.h - runs rmctl against a daemon that the test plays, with one answer for each request. */
#ifndef RAFTMGR_TEST_PLAYED_DAEMON_H
#define RAFTMGR_TEST_PLAYED_DAEMON_H

#include <jansson.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"
#include "cli/command.h"
#include "cli/root/operations.h"
#include "core/messages/control_protocol.h"
#include "unit.h"

struct run {
    char request[4096]; /* the request that the daemon received */
    char out[16384];
    char errors[8192];
    int status; /* exit status */
};

static struct run run;
static unsigned lives_s;                       /* ends a command that would run for ever; 0: not needed */
static int played_revision = CONTROL_REVISION; /* the answer when rmctl checks the daemon's release */

static inline const char *at_host(const char *name)
{
    static char paths[4][256];
    static unsigned next;

    next = (next + 1) % ARRAY_LEN(paths);
    return unit_path(paths[next], sizeof paths[0], name);
}

static inline void read_back(const char *name, char *text, size_t size)
{
    AUTO(buf) content;
    struct err err;

    buf_init(&content, size - 1);
    (void)file_read(at_host(name), &content, &err);
    if (content.length)
        memcpy(text, content.bytes, content.length);
    text[content.length] = '\0';
}

static inline int listen_on_socket(void)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

    CU_ASSERT_FATAL(fd >= 0);
    CU_ASSERT_FATAL(text_copy(address.sun_path, sizeof address.sun_path, at_host("cli.sock")));
    (void)unlink(address.sun_path);
    CU_ASSERT_FATAL(bind(fd, (struct sockaddr *)&address, sizeof address) == 0);
    CU_ASSERT_FATAL(listen(fd, 4) == 0);
    return fd;
}

/* Takes one request, answers with the text as it is, closes. False: it was the check of the release instead. */
static inline bool serve_answer(int listener, const char *answer)
{
    char request[4096];
    size_t used = 0;
    struct err err;
    int fd = accept(listener, NULL, NULL);

    while (used + 1 < sizeof request && !memchr(request, '\n', used)) {
        ssize_t got = read(fd, request + used, sizeof request - 1 - used);
        if (got <= 0)
            _exit(1);
        used += (size_t)got;
    }
    request[used] = '\0';
    if (strstr(request, "\"command\":\"status\"") && strstr(request, "at_once")) {
        (void)dprintf(fd, "{\"ok\":true,\"result\":{\"revision\":%d}}\n", played_revision);
        (void)close(fd);
        return false;
    }
    (void)file_replace(at_host("cli.request"), request, used, 0600, &err);
    size_t length = strlen(answer);
    while (length > 0) {
        ssize_t sent = send(fd, answer, length, MSG_NOSIGNAL);
        if (sent <= 0)
            _exit(1);
        answer += sent;
        length -= (size_t)sent;
    }
    (void)close(fd);
    return true;
}

/* The daemon: one answer for each request. */
static inline void serve_answers(int listener, const char *const *answers)
{
    while (*answers)
        answers += serve_answer(listener, *answers);
    _exit(0);
}

static inline void write_config(const char *kind)
{
    char text[1024];
    struct err err;
    bool witness = !strcmp(kind, "witness");
    int length = snprintf(text, sizeof text,
                          "node_id=2\nnode_name=node2\nnode_kind=%s\n%speer_advertise='h:1'\nsecret_file='/s'\n"
                          "control_socket='%s'\n",
                          kind, witness ? "" : "conninfo='host=h'\ndata_directory='/nowhere/d'\n", at_host("cli.sock"));

    CU_ASSERT_EQUAL(file_replace(at_host("cli.conf"), text, (size_t)length, 0600, &err), 0);
}

static inline void run_words(const char *const *words)
{
    char *argv[16] = { (char *)"rmctl", (char *)"-f", (char *)at_host("cli.conf") };
    int argc = 3;
    int status;

    while (*words)
        argv[argc++] = (char *)*words++;
    pid_t child = fork();
    if (child == 0) {
        if (!freopen(at_host("cli.out"), "w", stdout) || !freopen(at_host("cli.err"), "w", stderr))
            _exit(99);
        (void)setvbuf(stderr, NULL, _IONBF, 0); /* unbuffered, as it is without freopen() */
        (void)alarm(lives_s);
        rights_enable(&root_operations);
        status = cli_main(argc, argv);
        (void)fflush(NULL);
        _exit(status);
    }
    CU_ASSERT_EQUAL(waitpid(child, &status, 0), child);
    run.status = WIFEXITED(status) ? WEXITSTATUS(status) : -1;
    read_back("cli.out", run.out, sizeof run.out);
    read_back("cli.err", run.errors, sizeof run.errors);
}

/* Runs "rmctl -f cli.conf WORDS..." with a daemon that gives these answers; without any, there is no daemon. */
static inline void rmctl(const char *const *answers, const char *const *words)
{
    int listener = *answers ? listen_on_socket() : -1;
    pid_t daemon = -1;

    memset(&run, 0, sizeof run);
    (void)unlink(at_host("cli.request"));
    if (*answers && (daemon = fork()) == 0)
        serve_answers(listener, answers);
    run_words(words);
    if (daemon > 0) {
        /* If rmctl never sent a request, the daemon is still waiting. */
        (void)shutdown(listener, SHUT_RDWR);
        (void)close(listener);
        (void)waitpid(daemon, NULL, 0);
    }
    read_back("cli.request", run.request, sizeof run.request);
}

#define RMCTL(answer, ...) rmctl((const char *const[]){ answer, NULL }, (const char *const[]){ __VA_ARGS__, NULL })
#define SAYS(text) CU_ASSERT_PTR_NOT_NULL(strstr(run.errors, text))

static inline void expect_request(const char *expected)
{
    json_t *request = json_loads(run.request, 0, NULL);
    json_t *wanted = json_loads(expected, 0, NULL);

    CU_ASSERT_PTR_NOT_NULL(wanted);
    CU_ASSERT(json_equal(request, wanted));
    if (!json_equal(request, wanted))
        printf("\n  asked %s, not %s\n", run.request, expected);
    json_decref(request);
    json_decref(wanted);
}

#endif
