/* threads.c - see threads.h. */
#include "cli/report/threads.h"

#include <errno.h>
#include <poll.h>
#include <sys/stat.h>

#include "base/our_file.h"
#include "base/proc.h"
#include "base/text.h"
#include "base/thread_state.h"
#include "cli/rights/rights.h"

#define LOCKS_BYTES_MAX (16U << 20)
#define LOOKS 2 /* the difference of the processor times shows a thread that spins */
#define BETWEEN_LOOKS_MS 1000

/* Parses "1: FLOCK  ADVISORY  WRITE 4711 fe:01:131 0 EOF". Some file systems show another device here than in stat().
 */
static pid_t threads_parse_holder(const char *line, ino_t inode)
{
    const char *mode = strstr(line, " WRITE ");
    char *end;
    char name[32];

    if (!mode || !strstr(line, ": FLOCK ") || strtoull(strrchr(line, ':') + 1, NULL, 10) != inode)
        return 0;
    pid_t pid = (pid_t)strtol(mode + strlen(" WRITE "), &end, 10);
    return proc_read(pid, "comm", name, sizeof name) > 0 && strcmp(name, "raftmgrd\n") == 0 ? pid : 0;
}

/* The lock of the state directory also names a witness's daemon, and one that has closed its socket but cannot end. */
static int threads_find_daemon(const struct settings *settings, pid_t *ret_pid, struct err *err)
{
    const struct path path = our_file_path(OUR_FILE_LOCK, settings->state_directory);
    AUTO(buf) locks = { 0 };
    struct stat lock;
    char *rest = NULL;

    if (stat(path.text, &lock) < 0)
        return errno == ENOENT ? 0 : err_set_errno(err, errno, "could not read '%s'", path.text);
    int failed = file_read_text("/proc/locks", LOCKS_BYTES_MAX, &locks, err);
    if (failed)
        return failed;
    for (char *line = strtok_r((char *)locks.bytes, "\n", &rest); line && !*ret_pid; line = strtok_r(NULL, "\n", &rest))
        *ret_pid = threads_parse_holder(line, lock.st_ino);
    return 0;
}

/* The arguments of the system call are left out, because registers may hold anything. */
static void threads_describe(int threads, pid_t id, bool is_loop, struct buf *ret)
{
    const struct thread_state state = thread_state_read(threads, id);
    char wchan[128];

    if (!state.letter)
        return;
    (void)file_read_start(threads, label_of("%d/wchan", (int)id).text, wchan, sizeof wchan);
    buf_print(ret, "thread=%d loop=%s state=%c processor_ms=%" PRId64 " syscall=%ld wchan=%s traced=%s\n", (int)id,
              is_loop ? "yes" : "no", state.letter, state.used_ms, state.call, wchan[0] ? wchan : "0",
              thread_state_is_traced(threads, id) ? "yes" : "no");
}

int threads_read(pid_t pid, struct buf *ret, struct err *err)
{
    pid_t ids[THREADS_MAX];
    AUTO_FD threads = thread_state_open(pid);
    if (threads < 0)
        return err_set_errno(err, errno, "could not read the threads of process %d", (int)pid);
    for (int look = 0; look < LOOKS; look++) {
        (void)poll(NULL, 0, look > 0 ? BETWEEN_LOOKS_MS : 0);
        buf_print(ret, "# raftmgrd is process %d. Its threads%s:\n", (int)pid, look > 0 ? " a second later" : "");
        size_t count = thread_state_list(threads, ids);
        for (size_t i = 0; i < count; i++)
            threads_describe(threads, ids[i], ids[i] == pid, ret);
    }
    return 0;
}

/* Only root may see the system calls of a daemon that has capabilities. */
int threads_collect(const struct report_source *source, struct buf *ret, struct err *err)
{
    pid_t pid = 0;

    int failed = source->daemon_answers ? 0 : threads_find_daemon(&source->settings, &pid, err);
    if (failed || pid == 0)
        return failed;
    return rights_of_root() ? root_ask(ROOT_THREADS, ROOT_WORDS_OF(label_of("%d", (int)pid).text), NULL, ret, err)
                            : threads_read(pid, ret, err);
}
