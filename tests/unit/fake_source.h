/*
 * fake_source.h - the source of a clone: a process that speaks enough of PostgreSQL's protocol for simple queries.
 *
 * Its socket is in a directory, whose script "source" gets each query as its argument. Each line that the script prints
 * is a row of three values, divided by "|". If the script fails, the query does.
 */
#ifndef RAFTMGR_TEST_FAKE_SOURCE_H
#define RAFTMGR_TEST_FAKE_SOURCE_H

#include <arpa/inet.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"
#include "base/program.h"
#include "unit.h"

#define FAKE_SOURCE_BYTES 8192
#define FAKE_SOURCE_COLUMNS 3

static inline void fake_source_send(int fd, char kind, const void *bytes, size_t length)
{
    uint32_t size = htonl((uint32_t)length + 4);

    (void)send(fd, &kind, 1, MSG_NOSIGNAL);
    (void)send(fd, &size, sizeof size, MSG_NOSIGNAL);
    (void)send(fd, bytes, length, MSG_NOSIGNAL);
}

/* What follows the length of a message. False: the client has gone. */
static inline bool fake_source_take(int fd, char ret[FAKE_SOURCE_BYTES])
{
    uint32_t size = 0;

    if (recv(fd, &size, sizeof size, MSG_WAITALL) != sizeof size || ntohl(size) <= 4 || ntohl(size) > FAKE_SOURCE_BYTES)
        return false;
    return recv(fd, ret, ntohl(size) - 4, MSG_WAITALL) > 0;
}

static inline void fake_source_send_row(int fd, char *line)
{
    AUTO(buf) row = { .max = FAKE_SOURCE_BYTES };

    buf_put_u16(&row, htons(FAKE_SOURCE_COLUMNS));
    for (int i = 0; i < FAKE_SOURCE_COLUMNS; i++) {
        const char *value = line ? strsep(&line, "|") : "";
        buf_put_u32(&row, htonl((uint32_t)strlen(value)));
        buf_put(&row, value, strlen(value));
    }
    fake_source_send(fd, 'D', row.bytes, row.length);
}

static inline void fake_source_answer(int fd, const char *directory, const char *query)
{
    static const char columns[2 + FAKE_SOURCE_COLUMNS * 19] = { 0, FAKE_SOURCE_COLUMNS }; /* without names */
    const struct path script = path_of("%s/source", directory);
    const char *const argv[] = { script.text, query, NULL };
    AUTO(buf) rows = { .max = FAKE_SOURCE_BYTES };

    if (program_run(&(struct program){ .argv = argv, .output = &rows, .tied = true }, NULL) < 0) {
        fake_source_send(fd, 'E', "SERROR\0Mnot today\0", sizeof "SERROR\0Mnot today\0");
        return;
    }
    fake_source_send(fd, 'T', columns, sizeof columns);
    for (char *rest = (char *)rows.bytes; rest && *rest;)
        fake_source_send_row(fd, strsep(&rest, "\n"));
    fake_source_send(fd, 'C', "SELECT", sizeof "SELECT");
}

static inline void fake_source_serve(int fd, const char *directory)
{
    char text[FAKE_SOURCE_BYTES];
    char kind = 0;

    if (!fake_source_take(fd, text))
        return;
    fake_source_send(fd, 'R', "\0\0\0", 4);
    fake_source_send(fd, 'Z', "I", 1);
    while (recv(fd, &kind, 1, 0) == 1 && kind == 'Q' && fake_source_take(fd, text)) {
        fake_source_answer(fd, directory, text);
        fake_source_send(fd, 'Z', "I", 1);
    }
}

/* It is reached by "host=DIRECTORY port=5432". */
static inline pid_t fake_source_start(const char *directory)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    AUTO_FD listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

    CU_ASSERT_FATAL(text_copy(address.sun_path, sizeof address.sun_path, path_of("%s/.s.PGSQL.5432", directory).text));
    CU_ASSERT_FATAL(bind(listener, (struct sockaddr *)&address, sizeof address) == 0 && listen(listener, 4) == 0);
    (void)fflush(NULL);
    pid_t pid = fork();
    CU_ASSERT_FATAL(pid >= 0);
    if (pid > 0)
        return pid;
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    for (int fd; (fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC)) >= 0; (void)close(fd))
        fake_source_serve(fd, directory);
    _exit(1);
}

static inline void fake_source_end(pid_t pid)
{
    assert(pid > 0);
    (void)kill(pid, SIGKILL);
    (void)waitpid(pid, NULL, 0);
}

#endif
