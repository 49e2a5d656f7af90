/* test_notify.c - a unit with Type=notify counts as started only when this datagram arrives. */
#include "base/notify.h"

#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "unit.h"

/* Binds a socket as systemd does. length: of the name in the address. */
static int notify_listen(const char *name, size_t length)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    CU_ASSERT_FATAL(fd >= 0 && length < sizeof address.sun_path);
    memcpy(address.sun_path, name, length);
    CU_ASSERT_EQUAL_FATAL(
        bind(fd, (struct sockaddr *)&address, (socklen_t)(offsetof(struct sockaddr_un, sun_path) + length)), 0);
    return fd;
}

static void expect_ready(int fd)
{
    char text[32] = "";

    CU_ASSERT_TRUE(notify_ready());
    CU_ASSERT_EQUAL(recv(fd, text, sizeof text - 1, 0), 7);
    CU_ASSERT_STRING_EQUAL(text, "READY=1");
    CU_ASSERT_PTR_NULL(getenv("NOTIFY_SOCKET"));
    (void)close(fd);
}

static void notify_by_path(void)
{
    char path[100];

    CU_ASSERT_PTR_NOT_NULL_FATAL(unit_path(path, sizeof path, "notify"));
    int fd = notify_listen(path, strlen(path));
    (void)setenv("NOTIFY_SOCKET", path, 1);
    expect_ready(fd);
}

static void notify_by_abstract_name(void)
{
    char name[64];

    (void)snprintf(name, sizeof name, "@raftmgr-unit-%d", (int)getpid());
    (void)setenv("NOTIFY_SOCKET", name, 1);
    name[0] = '\0';
    expect_ready(notify_listen(name, 1 + strlen(name + 1)));
}

static void notify_without_systemd(void)
{
    (void)unsetenv("NOTIFY_SOCKET");
    CU_ASSERT_FALSE(notify_ready());
    (void)setenv("NOTIFY_SOCKET", "relative", 1);
    CU_ASSERT_FALSE(notify_ready());
    (void)unsetenv("NOTIFY_SOCKET");
}

static const struct unit_test tests[] = {
    { "READY=1 arrives, and the variable is gone", notify_by_path },
    { "the socket may have a name without a file", notify_by_abstract_name },
    { "without systemd nothing happens", notify_without_systemd },
};

const struct unit_suite suite_notify = UNIT_SUITE("notify", tests);
