/*
 * waiting_logins.c - finds logins that hang, as when a firewall drops the packets to an LDAP server.
 *
 * They fail only after minutes, and no hook is called before. But such a process has its place in shared memory and no
 * role yet, and its title names the role and the database that its client has asked for.
 */
#include "fence/streak.h"

#include <miscadmin.h>
#include <storage/proc.h>

#include <unistd.h>

#define COUNT_EVERY_US 2000000
#define WAITS_US 10000000
#define PROCESSES_MAX 100 /* whose files are read in one count */
#define STAT_BYTES 1024
#define FIELD_STARTED 22 /* of /proc/PID/stat */

static bool process_read(int pid, const char *name, char ret_text[STAT_BYTES])
{
    char path[48];

    (void)snprintf(path, sizeof path, "/proc/%d/%s", pid, name);
    return fence_read_text(path, ret_text, STAT_BYTES);
}

/* Returns CLOCK_BOOTTIME at its start, or 0 if it has ended. */
static int64 process_started_us(int pid)
{
    char text[STAT_BYTES];
    const char *at = process_read(pid, "stat", text) ? strrchr(text, ')') : NULL;

    for (int field = 2; at && field < FIELD_STARTED; field++)
        at = strchr(at + 1, ' ');
    return at ? strtoll(at, NULL, 10) * (1000000 / sysconf(_SC_CLK_TCK)) : 0;
}

static void process_count(int pid, int64 started_us, int counts[FENCE_LOGIN_ROWS])
{
    char title[STAT_BYTES];
    char names[2 * NAMEDATALEN + 4];

    if (!process_read(pid, "cmdline", title))
        return;
    for (int i = 0; i < FENCE_LOGIN_ROWS; i++) {
        const struct fence_login_row *row = &fence_shared->logins[i];
        if (row->passed_us == 0 || row->passed_us > started_us)
            continue;
        (void)snprintf(names, sizeof names, " %.*s %.*s ", NAMEDATALEN - 1, row->role, NAMEDATALEN - 1, row->database);
        counts[i] += strstr(title, names) != NULL;
    }
}

void fence_waiting_logins_count(int64 now_us)
{
    int counts[FENCE_LOGIN_ROWS] = { 0 };
    int seen = 0;

    if (now_us - fence_shared->waiting_counted_us < COUNT_EVERY_US)
        return;
    fence_shared->waiting_counted_us = now_us;
    for (int i = 0; i < MaxConnections && seen < PROCESSES_MAX; i++) {
        const volatile PGPROC *process = &ProcGlobal->allProcs[i];
        const int pid = process->pid;
        const int64 started_us = pid != 0 && !OidIsValid(process->roleId) ? process_started_us(pid) : 0;
        seen += started_us != 0;
        if (started_us != 0 && now_us - started_us >= WAITS_US)
            process_count(pid, started_us, counts);
    }
    for (int i = 0; i < FENCE_LOGIN_ROWS; i++) {
        if (fence_shared->logins[i].waiting != counts[i])
            fence_shared->logins[i].waiting = counts[i];
        if (counts[i] > 0)
            fence_shared->login_failed_us = now_us;
    }
}
