/*
 * reaper.c - runs a command and takes in every process that it leaves behind, as a good init would.
 *
 * A killed postmaster stays a zombie until its adoptive parent has waited for it, and its number in postmaster.pid then
 * still looks alive: PostgreSQL refuses to start. The first process of a container may take seconds to wait, or never
 * do it. Tests that restart servers run under this program, so that their times do not depend on that.
 *
 * When the command has ended, whatever it has left running is killed. So even a test that crashes leaves no server.
 *
 * Usage: reaper COMMAND [ARGUMENT...]. Exit status: the command's; 128 + its signal.
 */
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/base.h"
#include "base/proc.h"

#define SWEEPS_MAX 500 /* a frozen process does not end, and must not keep this program for ever */
#define SWEEP_PAUSE_US 10000

static volatile pid_t command;

static void pass_on(int number)
{
    if (command > 0)
        (void)kill(command, number);
}

/* Waits for whatever ends until it is the command; returns its status as wait(2) tells it. */
static int reap(void)
{
    for (;;) {
        int status = 0;
        pid_t pid = wait(&status);

        if (pid == command)
            return status;
        if (pid < 0 && errno != EINTR)
            return 1 << 8;
    }
}

/* Kills the children of this process until none is left. Their own children come to it when they die. */
static void end_orphans(void)
{
    for (int sweep = 0; sweep < SWEEPS_MAX; sweep++) {
        char list[4096] = "";
        char *end = list;
        pid_t pid;

        while ((pid = waitpid(-1, NULL, WNOHANG)) > 0)
            continue;
        if (pid < 0)
            return;
        (void)proc_read(getpid(), path_of("task/%d/children", (int)getpid()).text, list, sizeof list);
        /* A space follows each number, unless the buffer has cut it short. */
        while ((pid = (pid_t)strtol(end, &end, 10)) > 0 && *end == ' ')
            (void)kill(pid, SIGKILL);
        (void)usleep(SWEEP_PAUSE_US);
    }
    (void)fprintf(stderr, "reaper: some processes of the command do not end\n");
}

int main(int argc, char **argv)
{
    struct sigaction forward = { .sa_handler = pass_on };
    struct sigaction ignore = { .sa_handler = SIG_IGN };
    struct sigaction usual;
    int status;

    if (argc < 2 || prctl(PR_SET_CHILD_SUBREAPER, 1) != 0) {
        (void)fprintf(stderr, "reaper: wants a command, and a kernel with child subreapers\n");
        return 2;
    }
    (void)sigaction(SIGINT, &ignore, &usual); /* a terminal sends it to the command as well */
    (void)sigaction(SIGTERM, &forward, NULL);
    (void)sigaction(SIGHUP, &forward, NULL);
    command = fork();
    if (command == 0) {
        (void)sigaction(SIGINT, &usual, NULL);
        (void)execvp(argv[1], argv + 1);
        perror(argv[1]);
        _exit(127);
    }
    status = command > 0 ? reap() : 1 << 8;
    command = 0;
    end_orphans();
    return WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
}
