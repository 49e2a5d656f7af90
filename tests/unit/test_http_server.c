/* test_http_server.c - clients that connect and say nothing cannot hide a healthy node from load balancers. */
#include "http/server.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/clock.h"
#include "net/address.h"
#include "status_world.h"

#define ADDRESSES 6
#define CONNECTIONS_OF_ADDRESS 16 /* as many as one address may have */
#define ANSWER_US 1000000         /* load balancers wait for 2 s */
#define IDLE_MAX_US 2000000

static struct world world;
static uv_loop_t loop;
static struct http_server *server;
static struct sockaddr_in target;

static void get_facts(void *ctx, int64_t now_us, struct status_facts *ret_facts)
{
    (void)ctx;
    *ret_facts = world.facts;
    ret_facts->now_us = now_us;
}

static void wake(void *ctx)
{
    (void)ctx;
}

static void open_server(void)
{
    struct http_config config = { .listen = world.settings.http_listen, .facts = get_facts, .wake = wake };
    socklen_t length = sizeof target;

    world_make(&world);
    CU_ASSERT_FATAL(uv_loop_init(&loop) == 0);
    int other = address_listen("127.0.0.1:0", 1, NULL); /* finds a free port */
    CU_ASSERT_FATAL(other >= 0 && getsockname(other, (struct sockaddr *)&target, &length) == 0);
    address_text((struct sockaddr *)&target, length, world.settings.http_listen, sizeof world.settings.http_listen);
    (void)close(other);
    CU_ASSERT_FATAL(http_server_open(&server, &loop, &config, NULL) == 0);
}

static void close_server(void)
{
    http_server_close(server);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    CU_ASSERT_EQUAL(uv_loop_close(&loop), 0);
}

/* A connection from 127.0.0.NUMBER. */
static int connect_from(uint32_t number)
{
    struct sockaddr_in own = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK - 1 + number) };
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    CU_ASSERT_FATAL(fd >= 0 && bind(fd, (struct sockaddr *)&own, sizeof own) == 0);
    (void)connect(fd, (struct sockaddr *)&target, sizeof target);
    return fd;
}

static void turn_server(void)
{
    (void)uv_run(&loop, UV_RUN_NOWAIT);
    http_server_turn(server);
    (void)usleep(100);
}

/* Turns the server until this connection has an answer or is closed. Returns how long that took. */
static int64_t wait_for_answer(int fd, char *ret_answer, size_t size)
{
    int64_t begun_us = clock_boot_us();
    ssize_t length = -1;

    while (length < 0 && clock_boot_us() - begun_us < 10 * INT64_C(1000000)) {
        turn_server();
        length = read(fd, ret_answer, size - 1);
    }
    ret_answer[length > 0 ? length : 0] = '\0';
    return clock_boot_us() - begun_us;
}

static void idle_clients_hide_nothing(void)
{
    static const char request[] = "GET /liveness HTTP/1.1\r\nHost: test\r\n\r\n";
    int idle[ADDRESSES * CONNECTIONS_OF_ADDRESS];
    char answer[64];

    open_server();
    for (uint32_t i = 0; i < ARRAY_LEN(idle); i++)
        idle[i] = connect_from(2 + i / CONNECTIONS_OF_ADDRESS);
    for (int i = 0; i < 500; i++) /* the places are taken */
        turn_server();
    int balancer = connect_from(1);
    CU_ASSERT_EQUAL(write(balancer, request, sizeof request - 1), (ssize_t)sizeof request - 1);
    CU_ASSERT(wait_for_answer(balancer, answer, sizeof answer) < ANSWER_US);
    CU_ASSERT_EQUAL(strncmp(answer, "HTTP/1.1 200", 12), 0);
    for (uint32_t i = 0; i < ARRAY_LEN(idle); i++)
        (void)close(idle[i]);
    (void)close(balancer);
    close_server();
}

static void a_silent_client_soon_leaves(void)
{
    char answer[64];

    open_server();
    int idle = connect_from(1);
    CU_ASSERT(wait_for_answer(idle, answer, sizeof answer) < IDLE_MAX_US);
    CU_ASSERT_STRING_EQUAL(answer, "");
    (void)close(idle);
    close_server();
}

/* A browser sends the cookies of all other applications on that host. */
static void cookies_do_not_matter(void)
{
    char request[9000];
    char answer[64];

    open_server();
    int length =
        snprintf(request, sizeof request, "GET /liveness HTTP/1.1\r\nHost: test\r\nCookie: a=%08000d\r\n\r\n", 1);
    int browser = connect_from(1);
    CU_ASSERT_EQUAL(write(browser, request, (size_t)length), length);
    (void)wait_for_answer(browser, answer, sizeof answer);
    CU_ASSERT_EQUAL(strncmp(answer, "HTTP/1.1 200", 12), 0);
    (void)close(browser);
    close_server();
}

static void a_path_may_end_with_a_slash(void)
{
    static const char request[] = "GET /liveness/?lag=much HTTP/1.1\r\nHost: test\r\n\r\n";
    char answer[64];

    open_server();
    int balancer = connect_from(1);
    CU_ASSERT_EQUAL(write(balancer, request, sizeof request - 1), (ssize_t)sizeof request - 1);
    (void)wait_for_answer(balancer, answer, sizeof answer);
    CU_ASSERT_EQUAL(strncmp(answer, "HTTP/1.1 200", 12), 0);
    (void)close(balancer);
    close_server();
}

static const struct unit_test tests[] = {
    { "a path may end with a slash, as with Patroni", a_path_may_end_with_a_slash },
    { "idle clients of many addresses hide nothing", idle_clients_hide_nothing },
    { "8 kB of cookies are taken", cookies_do_not_matter },
    { "a client without a request is closed soon", a_silent_client_soon_leaves },
};

const struct unit_suite suite_http_server = UNIT_SUITE("http_server", tests);
