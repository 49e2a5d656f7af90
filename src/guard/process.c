/* process.c - processes by number and start time. See process.h. */
#include "guard/process.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/linux.h"
#include "base/proc.h"

#define STAT_BYTES_MAX 1024
#define STATM_BYTES_MAX 160
#define ARGUMENT_PAGES_MAX 1600 /* Linux permits 6 MB of arguments, and each server maps more */
#define FIELD_PARENT 4
#define FIELD_SESSION 6
#define FIELD_STARTED 22

/* Field `number` of a stat line, counted from 1 as in proc(5); fields is the text behind the name, at field 3. */
static const char *field_of(const char *fields, int number)
{
    for (int at = 3; at < number && fields; at++) {
        fields = strchr(fields, ' ');
        if (fields)
            fields++;
    }
    return fields;
}

/* Such a process has mapped its arguments and no code. The size is checked too, since an emulated /proc may show no
 * code for any process. */
bool process_is_between_programs(pid_t pid)
{
    char text[STATM_BYTES_MAX];
    char *next = text;

    if (proc_read(pid, "statm", text, sizeof text) <= 0)
        return false;
    const uint64_t pages = strtoull(next, &next, 10);
    (void)strtoull(next, &next, 10); /* resident */
    (void)strtoull(next, &next, 10); /* shared */
    return pages > 0 && pages <= ARGUMENT_PAGES_MAX && strtoull(next, NULL, 10) == 0;
}

bool process_look(pid_t pid, struct process *ret_process)
{
    char text[STAT_BYTES_MAX];

    if (proc_read(pid, "stat", text, sizeof text) <= 0)
        return false;

    /* The name is in parentheses and may hold any character, so the last parenthesis counts. */
    const char *fields = strrchr(text, ')');
    if (!fields || fields[1] != ' ' || fields[2] == 'Z' || fields[2] == 'X')
        return false;
    const char *parent = field_of(fields + 2, FIELD_PARENT);
    const char *started = field_of(fields + 2, FIELD_STARTED);
    const char *session = field_of(fields + 2, FIELD_SESSION);
    if (!parent || !session || !started)
        return false;
    *ret_process = (struct process){
        .pid = pid,
        .parent = (pid_t)strtol(parent, NULL, 10),
        .session = (pid_t)strtol(session, NULL, 10),
        .state = fields[2],
        .started = strtoull(started, NULL, 10),
    };
    return true;
}

int64_t process_started_us(const struct process *process)
{
    return (int64_t)process->started * 1000000 / sysconf(_SC_CLK_TCK);
}

int process_open(pid_t pid, uint64_t started)
{
    struct process found;

    if (pid <= 0)
        return -1;
    int fd = pidfd_open(pid, 0);
    if (fd < 0)
        return -1;
    /* Checked after the open: if the start time matches now, the descriptor belongs to the right process. */
    if (process_look(pid, &found) && found.started == started)
        return fd;
    (void)close(fd);
    return -1;
}

bool process_ended(int pidfd)
{
    return process_wait(pidfd, 0);
}

bool process_wait(int pidfd, int64_t timeout_ms)
{
    int64_t end_us = clock_boot_us() + timeout_ms * 1000;
    struct pollfd wait = { .fd = pidfd, .events = POLLIN };

    if (pidfd < 0)
        return true;
    for (;;) {
        int64_t left_us = end_us - clock_boot_us();
        int ready = poll(&wait, 1, left_us > 0 ? (int)((left_us + 999) / 1000) : 0);
        if (ready > 0)
            return true;
        if (ready == 0 || errno != EINTR)
            return false;
    }
}
