/* test_address_server.c - raftmgr-address blames listen_addresses only for a server that runs. */
#include <limits.h>
#include <netinet/in.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "address/server.h"
#include "base/file.h"
#include "base/path.h"
#include "base/text.h"
#include "unit.h"

/* Returns a socket that listens at 127.0.0.2 only, like a server whose listen_addresses lacks the floating address. */
static int listen_elsewhere(int *ret_port)
{
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK + 1) };
    socklen_t size = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    CU_ASSERT(bind(listener, (struct sockaddr *)&address, size) == 0 && listen(listener, 1) == 0);
    CU_ASSERT(getsockname(listener, (struct sockaddr *)&address, &size) == 0);
    *ret_port = ntohs(address.sin_port);
    return listener;
}

static void only_a_listening_postmaster_is_misconfigured(void)
{
    const struct ip loopback = { .bytes = { 127, 0, 0, 1 } };
    char directory[PATH_MAX];
    char text[128];
    siginfo_t ended;
    int port = 0;

    pid_t postmaster = fork();
    CU_ASSERT_FATAL(postmaster >= 0);
    if (postmaster == 0)
        _exit(pause());
    CU_ASSERT(mkdir(unit_path(directory, sizeof directory, "address-server"), 0700) == 0);
    struct path pid_file = path_of("%s/postmaster.pid", directory);

    int listener = listen_elsewhere(&port);
    (void)text_print(text, sizeof text, "%d\n/data\n1\n%d\n/tmp\n127.0.0.2\n1 1\nready\n", (int)postmaster, port);
    CU_ASSERT(file_write(pid_file.text, text, strlen(text), 0600, NULL) == 0);
    CU_ASSERT(server_check_listening(directory, &loopback, NULL) < 0);
    CU_ASSERT(close(listener) == 0); /* as the fence module does */
    CU_ASSERT(server_check_listening(directory, &loopback, NULL) == 0);

    listener = listen_elsewhere(&port);
    (void)text_print(text, sizeof text, "%d\n/data\n1\n%d\n/tmp\n127.0.0.2\n1 1\nready\n", (int)postmaster, port);
    CU_ASSERT(file_write(pid_file.text, text, strlen(text), 0600, NULL) == 0);
    CU_ASSERT(kill(postmaster, SIGKILL) == 0 && waitid(P_PID, (id_t)postmaster, &ended, WEXITED | WNOWAIT) == 0);
    CU_ASSERT(server_check_listening(directory, &loopback, NULL) == 0);
    CU_ASSERT(waitpid(postmaster, NULL, 0) == postmaster && !server_runs(directory));
    CU_ASSERT(close(listener) == 0);
}

static const struct unit_test tests[] = {
    { "only a listening postmaster is misconfigured", only_a_listening_postmaster_is_misconfigured },
};
const struct unit_suite suite_address_server = UNIT_SUITE("address_server", tests);
