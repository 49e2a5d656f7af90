/* family.c - see family.h. */
#include "pg/connections/family.h"

#include <signal.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/memory.h"
#include "base/proc.h"
#include "guard/process.h"

#define ALL_BYTES_MAX (16 << 20)
#define SOCKET_FDS_MAX 64 /* a process opens its socket and its epoll before its tables */

/* False: there is no further process. */
static bool family_take(const struct family *family, size_t index, struct process *ret)
{
    if (index >= family->all.length / sizeof *ret)
        return false;
    memcpy(ret, family->all.bytes + index * sizeof *ret, sizeof *ret);
    return true;
}

static bool family_is_program(const struct process *seen, pid_t child)
{
    return seen->pid != child && (seen->parent == child || seen->session == child);
}

static void family_add(struct family *family, const struct process *member, bool runs_programs)
{
    struct relative *relative = &family->list[family->count++];
    int64_t now_us = clock_boot_us();
    struct process seen;

    *relative = (struct relative){ .pid = member->pid, .state = member->state };
    (void)proc_read(member->pid, "cmdline", relative->title, sizeof relative->title);
    for (size_t length = strlen(relative->title); length > 0 && relative->title[length - 1] == ' '; length--)
        relative->title[length - 1] = '\0';
    for (size_t i = 0; runs_programs && family_take(family, i, &seen); i++) {
        int64_t age_us = now_us - (int64_t)seen.started * 1000000 / sysconf(_SC_CLK_TCK);
        if (family_is_program(&seen, member->pid) && age_us >= relative->program_us)
            relative->program_us = age_us + 1;
    }
}

void family_read(struct family *family, pid_t postmaster)
{
    struct process seen;
    size_t count = 0;
    pid_t pid;

    buf_init(&family->all, ALL_BYTES_MAX);
    for (AUTO(folder) processes = folder_of("/proc"); proc_next(&processes, &pid);) {
        if (process_is_between_programs(pid) || !process_look(pid, &seen))
            continue;
        buf_put(&family->all, &seen, sizeof seen);
        count += seen.pid == postmaster || seen.parent == postmaster;
    }
    family->list = memory_new((count + 1) * sizeof *family->list);
    for (size_t i = 0; family_take(family, i, &seen); i++)
        if (seen.pid == postmaster || seen.parent == postmaster)
            family_add(family, &seen, seen.pid != postmaster);
}

void family_release(struct family *family)
{
    buf_release(&family->all);
    free(family->list);
}

void family_signal_programs(const struct family *family, pid_t child, int signal)
{
    struct process seen;

    for (size_t i = 0; family_take(family, i, &seen); i++)
        if (family_is_program(&seen, child))
            (void)kill(seen.pid, signal);
}

/* PostgreSQL waits by epoll, and the kernel shows for what. */
bool family_waits_to_send(pid_t pid)
{
    static const char label[] = " events:";
    char text[1024];

    for (int fd = 0; fd < SOCKET_FDS_MAX; fd++) {
        const char *at =
            proc_read(pid, path_of("fdinfo/%d", fd).text, text, sizeof text) > 0 ? strstr(text, label) : NULL;
        for (; at; at = strstr(at + 1, label))
            if (strtoul(at + strlen(label), NULL, 16) & EPOLLOUT)
                return true;
    }
    return false;
}
