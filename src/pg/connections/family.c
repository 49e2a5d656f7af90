/* family.c - see family.h. */
#include "pg/connections/family.h"

#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"

#define ALL_BYTES_MAX (16 << 20)
#define SOCKET_FDS_MAX 64 /* a process opens its socket and its epoll before its tables */

struct seen {
    pid_t pid, parent, session;
    char state;
    int64_t started_us; /* CLOCK_BOOTTIME */
};

/* False: it is gone, or a zombie. proc(5) has the fields. */
static bool family_read_stat(int proc, const char *pid, struct seen *ret)
{
    enum { PARENT = 4, SESSION = 6, STARTED = 22 };
    long long fields[STARTED + 1] = { 0 };
    char path[300];
    char text[512];

    (void)snprintf(path, sizeof path, "%s/stat", pid);
    char *at = file_read_start(proc, path, text, sizeof text) > 0 ? strrchr(text, ')') : NULL;
    if (!at || strlen(at) < strlen(") S "))
        return false;
    char state = at[2];
    at += strlen(") S");
    for (size_t i = PARENT; i <= STARTED; i++)
        fields[i] = strtoll(at, &at, 10);
    *ret = (struct seen){ (pid_t)strtol(pid, NULL, 10), (pid_t)fields[PARENT], (pid_t)fields[SESSION], state,
                          fields[STARTED] * 1000000 / sysconf(_SC_CLK_TCK) };
    return state != 'Z';
}

/* False: there is no further process. */
static bool family_take(const struct family *family, size_t index, struct seen *ret)
{
    if (index >= family->all.length / sizeof *ret)
        return false;
    memcpy(ret, family->all.bytes + index * sizeof *ret, sizeof *ret);
    return true;
}

static bool family_is_program(const struct seen *seen, pid_t child)
{
    return seen->pid != child && (seen->parent == child || seen->session == child);
}

static void family_add(struct family *family, int proc, const struct seen *member, bool runs_programs)
{
    struct relative *relative = &family->list[family->count++];
    int64_t now_us = clock_boot_us();
    struct seen seen;
    char path[64];

    *relative = (struct relative){ .pid = member->pid, .state = member->state };
    (void)snprintf(path, sizeof path, "%d/cmdline", (int)member->pid);
    if (file_read_start(proc, path, relative->title, sizeof relative->title) <= 0)
        relative->title[0] = '\0';
    for (size_t length = strlen(relative->title); length > 0 && relative->title[length - 1] == ' '; length--)
        relative->title[length - 1] = '\0';
    for (size_t i = 0; runs_programs && family_take(family, i, &seen); i++)
        if (family_is_program(&seen, member->pid) && now_us - seen.started_us >= relative->program_us)
            relative->program_us = now_us - seen.started_us + 1;
}

void family_read(struct family *family, pid_t postmaster)
{
    const struct dirent *entry;
    struct seen seen;
    size_t count = 0;
    DIR *proc = opendir("/proc");

    buf_init(&family->all, ALL_BYTES_MAX);
    if (!proc)
        return;
    while ((entry = readdir(proc)) != NULL) {
        if (entry->d_name[0] < '1' || entry->d_name[0] > '9' || !family_read_stat(dirfd(proc), entry->d_name, &seen))
            continue;
        buf_put(&family->all, &seen, sizeof seen);
        count += seen.pid == postmaster || seen.parent == postmaster;
    }
    family->list = calloc(count + 1, sizeof *family->list);
    assert(family->list);
    for (size_t i = 0; family_take(family, i, &seen); i++)
        if (seen.pid == postmaster || seen.parent == postmaster)
            family_add(family, dirfd(proc), &seen, seen.pid != postmaster);
    (void)closedir(proc);
}

void family_release(struct family *family)
{
    buf_release(&family->all);
    free(family->list);
}

void family_signal_programs(const struct family *family, pid_t child, int signal)
{
    struct seen seen;

    for (size_t i = 0; family_take(family, i, &seen); i++)
        if (family_is_program(&seen, child))
            (void)kill(seen.pid, signal);
}

/* PostgreSQL waits by epoll, and the kernel shows for what. */
bool family_waits_to_send(pid_t pid)
{
    static const char label[] = " events:";
    char path[64];
    char text[1024];

    for (int fd = 0; fd < SOCKET_FDS_MAX; fd++) {
        (void)snprintf(path, sizeof path, "/proc/%d/fdinfo/%d", (int)pid, fd);
        const char *at = file_read_start(AT_FDCWD, path, text, sizeof text) > 0 ? strstr(text, label) : NULL;
        for (; at; at = strstr(at + 1, label))
            if (strtoul(at + strlen(label), NULL, 16) & EPOLLOUT)
                return true;
    }
    return false;
}
