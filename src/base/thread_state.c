/* thread_state.c - see thread_state.h. */
#include "base/thread_state.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/file.h"
#include "base/text.h"

#define FIELDS_BEFORE_TIMES 10 /* between the state and utime */
#define FUTEX_TIMEOUT_ARGUMENT 4

int thread_state_open(pid_t pid)
{
    return open(pid ? label_of("/proc/%d/task", (int)pid).text : "/proc/self/task", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

size_t thread_state_list(int threads, pid_t ret_ids[THREADS_MAX])
{
    _Alignas(struct dirent64) char bytes[THREADS_MAX * 40];
    ssize_t length = lseek(threads, 0, SEEK_SET) == 0 ? getdents64(threads, bytes, sizeof bytes) : 0;
    size_t count = 0;

    for (ssize_t at = 0; at < length && count < THREADS_MAX;) {
        const struct dirent64 *entry = (const void *)(bytes + at);
        ret_ids[count] = (pid_t)strtol(entry->d_name, NULL, 10);
        count += ret_ids[count] > 0;
        at += entry->d_reclen;
    }
    return count;
}

static bool thread_state_read_file(int threads, pid_t id, const char *name, char *text, size_t size)
{
    return file_read_start(threads, label_of("%d/%s", (int)id, name).text, text, size) > 0;
}

/* The file has the number of the call and its arguments, or the word "running". */
static void thread_state_read_call(int threads, pid_t id, struct thread_state *state)
{
    char text[256];
    char *at = text;
    unsigned long long timeout = 0;

    if (!thread_state_read_file(threads, id, "syscall", text, sizeof text) || text[0] < '0' || text[0] > '9')
        return;
    state->call = strtol(at, &at, 10);
    for (int i = 0; i < FUTEX_TIMEOUT_ARGUMENT; i++)
        timeout = strtoull(at, &at, 16);
    state->awaits_lock = state->call == SYS_futex && timeout == 0;
    state->awaits_child = state->call == SYS_clone;
#ifdef SYS_vfork
    state->awaits_child = state->awaits_child || state->call == SYS_vfork;
#endif
}

struct thread_state thread_state_read(int threads, pid_t id)
{
    struct thread_state state = { .call = -1 };
    char text[512];
    char *at = thread_state_read_file(threads, id, "stat", text, sizeof text) ? strrchr(text, ')') : NULL;

    if (!at || strlen(at) < strlen(") R "))
        return state;
    state.letter = at[2];
    at += strlen(") R");
    for (int i = 0; i < FIELDS_BEFORE_TIMES; i++)
        (void)strtoll(at, &at, 10);
    int64_t ticks = strtoll(at, &at, 10);
    ticks += strtoll(at, &at, 10);
    state.used_ms = ticks * 1000 / sysconf(_SC_CLK_TCK);
    thread_state_read_call(threads, id, &state);
    return state;
}

bool thread_state_is_traced(int threads, pid_t id)
{
    static const char field[] = "\nTracerPid:";
    char text[512];
    const char *at = thread_state_read_file(threads, id, "status", text, sizeof text) ? strstr(text, field) : NULL;

    return at && strtol(at + strlen(field), NULL, 10) != 0;
}
