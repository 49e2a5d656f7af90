/*
 * test_pg_conn.c - the first settings of a session, and a server that dies during a query: this is noticed at once,
 * whatever the server sent before.
 */
#include "pg_host.h"

#include <arpa/inet.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"
#include "pg/connections/conn.h"
#include "pg/connections/greeting.h"

#define NEVER_MS 60000 /* longer than RUN_UNTIL waits */
#define TURNS 5        /* of the loop, by which a query has been sent */

static const char welcome[] = "R\0\0\0\010\0\0\0\0Z\0\0\0\005I";

struct outcome {
    unsigned count;
    bool problem;
    bool timed_out;
};

static void note_answer(void *ctx, const struct conn_answer *answer)
{
    struct outcome *heard = ctx;

    heard->count++;
    heard->problem = answer->problem[0] != '\0';
    heard->timed_out = answer->timed_out;
}

/*
 * Lets a client in. If ordered, it sends the message of a backend whose postmaster has ended, and dies without reading
 * the query. So a reset follows the message.
 */
static void serve_client(int listener, int told)
{
    static const char notice[] = "N\0\0\0\032SWARNING\0C57P02\0Mend\0\0";
    struct linger at_once = { .l_onoff = 1 };
    char text[1024];
    int client = accept(listener, NULL, NULL);

    if (client < 0 || read(client, text, sizeof text) <= 0 ||
        write(client, welcome, sizeof welcome - 1) != sizeof welcome - 1 || read(told, text, 1) != 1)
        _exit(1);
    struct pollfd query = { .fd = client, .events = POLLIN };
    (void)poll(&query, 1, 5000);
    if (write(client, notice, sizeof notice - 1) != sizeof notice - 1)
        _exit(1);
    (void)setsockopt(client, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
    (void)close(client);
    _exit(0);
}

static int listen_somewhere(uint16_t *ret_port)
{
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };
    socklen_t size = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    CU_ASSERT_FATAL(listener >= 0 && bind(listener, (struct sockaddr *)&address, size) == 0 &&
                    listen(listener, 1) == 0 && getsockname(listener, (struct sockaddr *)&address, &size) == 0);
    *ret_port = ntohs(address.sin_port);
    return listener;
}

static void notices_a_reset_after_a_message(void)
{
    struct conn_target target = { 0 };
    struct pool pool = { .loop = &loop };
    struct outcome opened = { 0 };
    struct outcome heard = { 0 };
    uint16_t port = 0;
    int status = -1;
    int tell[2];
    int listener = listen_somewhere(&port);

    CU_ASSERT_FATAL(pipe(tell) == 0);
    pid_t child = fork();
    CU_ASSERT_FATAL(child >= 0);
    if (child == 0)
        serve_client(listener, tell[0]);
    loop_start();
    (void)snprintf(target.conninfo, sizeof target.conninfo,
                   "host=127.0.0.1 port=%u user=nobody dbname=none sslmode=disable", port);
    struct conn *conn = conn_open(&pool, &target, NEVER_MS, note_answer, &opened);
    RUN_UNTIL(opened.count == 1);
    CU_ASSERT_FALSE(opened.problem);
    conn_query(conn, "SELECT 1", NEVER_MS, note_answer, &heard);
    for (int i = 0; i < TURNS; i++)
        (void)uv_run(&loop, UV_RUN_NOWAIT);
    CU_ASSERT_EQUAL(write(tell[1], "", 1), 1);
    CU_ASSERT(waitpid(child, &status, 0) == child && status == 0);
    RUN_UNTIL(heard.count == 1);
    CU_ASSERT_TRUE(heard.problem);
    CU_ASSERT_FALSE(heard.timed_out);
    conn_drop(conn);
    loop_end();
    (void)close(listener);
    (void)close(tell[0]);
    (void)close(tell[1]);
}

/*
 * R38: commits may wait for a standby. The daemon's own commits must not, or a healthy server would seem to hang. And a
 * standby refuses serializable transactions, which may be the server's default.
 */
static void overrides_the_servers_defaults(void)
{
    struct conn_target target = { 0 };
    struct pool pool = { .loop = &loop };
    struct outcome opened = { 0 };
    uint16_t port = 0;
    char greeting[1024];
    ssize_t length = 0;
    int listener = listen_somewhere(&port);
    struct pollfd waiting = { .fd = listener, .events = POLLIN };

    loop_start();
    (void)snprintf(target.conninfo, sizeof target.conninfo,
                   "host=127.0.0.1 port=%u user=nobody dbname=none sslmode=disable", port);
    struct conn *conn = conn_open(&pool, &target, NEVER_MS, note_answer, &opened);
    RUN_UNTIL(poll(&waiting, 1, 0) == 1);
    int client = accept(listener, NULL, NULL);
    CU_ASSERT_FATAL(client >= 0);
    RUN_UNTIL((length = recv(client, greeting, sizeof greeting, MSG_DONTWAIT)) > 0);
    CU_ASSERT_PTR_NOT_NULL(memmem(greeting, (size_t)length, "-c synchronous_commit=local ", 28));
    CU_ASSERT_PTR_NOT_NULL(memmem(greeting, (size_t)length, "-c default_transaction_isolation=read\\ committed", 48));
    conn_drop(conn);
    loop_end();
    (void)close(client);
    (void)close(listener);
}

/* A connection to a server that this test plays: *ret_client is the server's end. */
static struct conn *open_played(struct pool *pool, int *ret_client)
{
    struct conn_target target = { 0 };
    struct outcome opened = { 0 };
    uint16_t port = 0;
    char text[1024];
    int listener = listen_somewhere(&port);
    struct pollfd waiting = { .fd = listener, .events = POLLIN };

    (void)snprintf(target.conninfo, sizeof target.conninfo,
                   "host=127.0.0.1 port=%u user=nobody dbname=none sslmode=disable", port);
    struct conn *conn = conn_open(pool, &target, NEVER_MS, note_answer, &opened);
    RUN_UNTIL(poll(&waiting, 1, 0) == 1);
    CU_ASSERT_EQUAL_FATAL(poll(&waiting, 1, 0), 1);
    *ret_client = accept(listener, NULL, NULL);
    RUN_UNTIL(recv(*ret_client, text, sizeof text, MSG_DONTWAIT) > 0);
    CU_ASSERT_EQUAL(write(*ret_client, welcome, sizeof welcome - 1), sizeof welcome - 1);
    RUN_UNTIL(opened.count == 1);
    (void)close(listener);
    return conn;
}

static void a_last_query_follows_the_one_under_way(void)
{
    static const char answer[] = "I\0\0\0\004Z\0\0\0\005I";
    struct pool pool = { .loop = &loop };
    struct outcome heard = { 0 };
    char text[1024];
    ssize_t length = 0;
    int client = -1;

    loop_start();
    struct conn *conn = open_played(&pool, &client);
    conn_query(conn, "SELECT 1", NEVER_MS, note_answer, &heard);
    RUN_UNTIL(recv(client, text, sizeof text, MSG_DONTWAIT) > 0);
    CU_ASSERT_EQUAL(write(client, answer, sizeof answer - 1), sizeof answer - 1);
    conn_drop_after(conn, "SELECT 2");
    RUN_UNTIL((length = recv(client, text, sizeof text, MSG_DONTWAIT)) > 0);
    CU_ASSERT_PTR_NOT_NULL(memmem(text, (size_t)length, "SELECT 2", 8));
    CU_ASSERT_EQUAL(heard.count, 0);
    loop_end();
    (void)close(client);
}

/* Only in a pause may raftmgrd be away for long. After a mere restart, the slots must still hold WAL (G7.10). */
static void a_standby_keeps_its_slots_unless_paused(void)
{
    char text[1024];

    for (int paused = 0; paused <= 1; paused++) {
        int client = -1;
        host_begin(paused ? "slots-paused" : "slots");
        struct pg *pg = host_open();
        struct conn *conn = open_played(&pg->pool, &client);
        conn_drop(pg->probe.conn);
        pg->probe.conn = conn;
        pg->probe.status.state = PG_STANDBY;
        pg_set_paused(pg, paused);
        host_close(pg);
        ssize_t length = recv(client, text, sizeof text, MSG_DONTWAIT);
        CU_ASSERT_TRUE_FATAL(length > 0);
        CU_ASSERT_EQUAL(memmem(text, (size_t)length, "pg_drop_replication_slot", 24) != NULL, paused);
        (void)close(client);
    }
}

static void note_greeting(void *ctx, bool answered)
{
    *(int *)ctx = answered;
}

/* Asks a server that listens on this port of 127.0.0.1, and whose socket's file was deleted. */
static void greets_over_tcp(const char *listens, const char *hostaddr)
{
    struct pool pool = { .loop = &loop };
    char directory[PATH_SIZE];
    char path[PATH_SIZE + 32];
    char text[256];
    uint16_t port = 0;
    int answered = -1;
    int listener = listen_somewhere(&port);
    struct pollfd waiting = { .fd = listener, .events = POLLIN };

    (void)unit_path(directory, sizeof directory, ".");
    (void)snprintf(path, sizeof path, "%s/postmaster.pid", directory);
    (void)snprintf(text, sizeof text, "99\n/data\n1700000000\n%u\n/nowhere\n%s\n  1 2\nready\n", port, listens);
    CU_ASSERT_EQUAL_FATAL(file_replace(path, text, strlen(text), 0600, NULL), 0);
    loop_start();
    struct greeting *greeting = greeting_begin(&pool, directory, hostaddr, NEVER_MS, note_greeting, &answered);
    RUN_UNTIL(poll(&waiting, 1, 0) == 1);
    CU_ASSERT_EQUAL_FATAL(poll(&waiting, 1, 0), 1);
    int client = accept(listener, NULL, NULL);
    CU_ASSERT_EQUAL(write(client, "N", 1), 1);
    RUN_UNTIL(answered >= 0);
    CU_ASSERT_EQUAL(answered, true);
    greeting_drop(greeting);
    loop_end();
    (void)close(client);
    (void)close(listener);
}

/* Clients still come in over TCP. A healthy primary would be replaced. */
static void a_server_without_its_socket_does_not_hang(void)
{
    greets_over_tcp("*", "");
    greets_over_tcp("127.0.0.1", "");
    greets_over_tcp("db1.example.com", "127.0.0.1");
}

/* A daemon that was held up would take its healthy server for one that hangs. */
static void an_answer_that_waits_is_in_time(void)
{
    static const char answer[] = "C\0\0\0\010SET\0Z\0\0\0\005I";
    struct pool pool = { .loop = &loop };
    struct outcome heard = { 0 };
    char text[1024];
    int client = -1;

    loop_start();
    struct conn *conn = open_played(&pool, &client);
    conn_query(conn, "SET x = 1", 500, note_answer, &heard);
    RUN_UNTIL(recv(client, text, sizeof text, MSG_DONTWAIT) > 0);
    CU_ASSERT_EQUAL(write(client, answer, sizeof answer - 1), sizeof answer - 1);
    (void)poll(NULL, 0, 600);
    RUN_UNTIL(heard.count == 1);
    CU_ASSERT(!heard.problem && !heard.timed_out);
    conn_drop(conn);
    loop_end();
    (void)close(client);
}

static const struct unit_test tests[] = {
    { "an answer that waits for the loop is in time", an_answer_that_waits_is_in_time },
    { "a last query follows the one under way", a_last_query_follows_the_one_under_way },
    { "a standby keeps its slots unless paused", a_standby_keeps_its_slots_unless_paused },
    { "a server without its socket does not hang", a_server_without_its_socket_does_not_hang },
    { "the daemon's sessions override the server's defaults", overrides_the_servers_defaults },
    { "a reset after a server's last message is noticed", notices_a_reset_after_a_message },
};

const struct unit_suite suite_pg_conn = UNIT_SUITE("pg_conn", tests);
