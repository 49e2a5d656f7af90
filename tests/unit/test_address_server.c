/* test_address_server.c - raftmgr-address blames listen_addresses only for a server that runs. */
#include <limits.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "address/server.h"
#include "base/file.h"
#include "base/path.h"
#include "base/text.h"
#include "unit.h"

static void a_killed_postmaster_is_not_misconfigured(void)
{
    const struct ip loopback = { .bytes = { 127, 0, 0, 1 } };
    char directory[PATH_MAX];
    char text[128];
    siginfo_t ended;

    pid_t postmaster = fork();
    CU_ASSERT_FATAL(postmaster >= 0);
    if (postmaster == 0)
        _exit(pause());
    CU_ASSERT(mkdir(unit_path(directory, sizeof directory, "address-server"), 0700) == 0);
    /* Nothing can listen at port 0. */
    (void)text_print(text, sizeof text, "%d\n/data\n1\n0\n/tmp\nlocalhost\n1 1\nready\n", (int)postmaster);
    struct path pid_file = path_of("%s/postmaster.pid", directory);
    CU_ASSERT(file_write(pid_file.text, text, strlen(text), 0600, NULL) == 0);
    CU_ASSERT(server_check_listening(directory, &loopback, NULL) < 0);

    CU_ASSERT(kill(postmaster, SIGKILL) == 0 && waitid(P_PID, (id_t)postmaster, &ended, WEXITED | WNOWAIT) == 0);
    CU_ASSERT(server_check_listening(directory, &loopback, NULL) == 0);
    CU_ASSERT(waitpid(postmaster, NULL, 0) == postmaster && !server_runs(directory));
}

static const struct unit_test tests[] = {
    { "a killed postmaster is not misconfigured", a_killed_postmaster_is_not_misconfigured },
};
const struct unit_suite suite_address_server = UNIT_SUITE("address_server", tests);
