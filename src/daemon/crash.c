/* crash.c - see crash.h. The heap may be damaged and its lock taken, so nothing here allocates. */
#include "daemon/crash.h"

#include <execinfo.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/blocking.h"
#include "base/clock.h"
#include "base/disk_child.h"
#include "base/file.h"
#include "base/last_error.h"
#include "base/no_core.h"
#include "base/our_file.h"
#include "base/thread_state.h"
#include "core/words/event.h"
#include "daemon/code_names.h"

#define FRAMES_MAX 48
#define DEADLINE_S 3          /* for the record of one thread */
#define ANSWER_MS 1000        /* a thread has so long to note its frames */
#define UNBLOCKABLE_SIGNAL 32 /* see crash_catch_unblockable() */
#define KERNEL_MASK_BYTES 8

struct frames {
    void *addresses[FRAMES_MAX];
    int count;
};

static _Atomic pid_t writer; /* the thread that writes the record */
static struct path copy_path;
static struct path socket_path;
static char copy[64 * 1024];

static struct {
    _Atomic pid_t asked;
    _Atomic pid_t answered;
    struct frames frames;
} question;

static PRINTF_LIKE(2, 3) void crash_log(enum event event, const char *format, ...)
{
    char pairs[512];

    TEXT_PRINT_ARGUMENTS(pairs, sizeof pairs, format);
    log_line(LOG_ERROR, event_name(event), "%s", pairs);
    text_add(copy, sizeof copy, "", "%s error %s %s\n", clock_wall_text(clock_wall_us()).text, event_name(event),
             pairs);
}

/* SIGALRM ends the process if the record itself hangs. */
static void crash_set_deadline(void)
{
    sigset_t alarm_only;

    (void)signal(SIGALRM, SIG_DFL);
    (void)sigemptyset(&alarm_only);
    (void)sigaddset(&alarm_only, SIGALRM);
    (void)pthread_sigmask(SIG_UNBLOCK, &alarm_only, NULL);
    (void)alarm(DEADLINE_S);
}

/* False: this thread has written the record already. If another one is writing it, this waits for the process's end. */
static bool crash_begin_record(void)
{
    pid_t other = 0;

    blocking_set_watcher(NULL, NULL); /* the lease thread must not act on a state that may be damaged */
    if (atomic_compare_exchange_strong(&writer, &other, gettid())) {
        crash_set_deadline();
        return true;
    }
    while (other != gettid()) {
        log_flush(); /* this may be the thread that takes the record to the file */
        (void)poll(NULL, 0, 1);
    }
    return false;
}

/*
 * A frame has the address to which its call returns, which may be in the next function. One byte earlier is within the
 * call. Only the frame that the signal has interrupted is exact, and it follows the frames of the handler.
 */
static void crash_log_frames(pid_t thread, const struct frames *frames, const void *handler_return)
{
    const struct label name = thread == getpid() ? label_of("loop") : label_of("%d", (int)thread);
    int first = 0;

    for (int i = frames->count - 1; i >= 0; i--)
        first = frames->addresses[i] == handler_return ? i + 1 : first;
    for (int i = first; i < frames->count; i++) {
        const struct code_name code = code_names_find((const char *)frames->addresses[i] - (i > first));
        crash_log(EVENT_DAEMON_FRAME, "thread=%s depth=%d function=%s place=%s", name.text, i - first,
                  code.function.text, code.place.text);
    }
}

static bool crash_write_copy(void *unused)
{
    (void)unused;
    bool written = file_write(copy_path.text, copy, strlen(copy), 0600, NULL) == 0;
    last_error_write(socket_path.text, "it has crashed or hung, and its log has the backtrace");
    return written;
}

static void crash_end_record(void)
{
    log_flush();
    if (copy_path.text[0])
        (void)disk_child_run(&(struct disk_child){ .work = crash_write_copy });
}

static void crash_tell_signal(int number, const void *handler_return)
{
    struct frames frames;

    if (!crash_begin_record())
        return;
    crash_log(EVENT_DAEMON_CRASHED,
              "signal=%d version=%s build=%s msg=\"raftmgrd has crashed, and its backtrace follows\"", number,
              RAFTMGR_VERSION, code_names_build_id().text);
    frames.count = backtrace(frames.addresses, FRAMES_MAX);
    crash_log_frames(gettid(), &frames, handler_return);
    crash_end_record();
}

void crash_begin(void)
{
    void *unused;

    (void)backtrace(&unused, 1); /* the first call loads a library */
    no_core_set_last_words(crash_tell_signal);
}

void crash_keep_in(const char *runtime_directory, const char *control_socket)
{
    socket_path = path_of("%s", control_socket);
    copy_path = our_file_path(OUR_FILE_BACKTRACE, runtime_directory);
}

/* -- the threads of a daemon that hangs --------------------------------------------------------------------------- */

static const void *_Atomic answer_return;

static void crash_answer(int number)
{
    struct frames frames;
    pid_t self = gettid();

    (void)number;
    frames.count = backtrace(frames.addresses, FRAMES_MAX);
    if (!atomic_compare_exchange_strong(&question.asked, &self, 0)) /* it is too late */
        return;
    answer_return = __builtin_return_address(0);
    question.frames = frames;
    question.answered = self;
}

/*
 * A thread may hang with all signals blocked, as it does within libuv's signal handler. But glibc lets no thread block
 * its signal for pthread_cancel(), which raftmgrd does not use. glibc refuses a handler for it too, so the kernel's
 * record is copied from another signal, whatever its layout is.
 */
static void crash_catch_unblockable(void)
{
    const struct sigaction action = { .sa_handler = crash_answer, .sa_flags = SA_RESTART };
    long record[16] = { 0 };

    if (sigaction(SIGUSR2, &action, NULL) == 0 &&
        syscall(SYS_rt_sigaction, SIGUSR2, NULL, record, KERNEL_MASK_BYTES) == 0)
        (void)syscall(SYS_rt_sigaction, UNBLOCKABLE_SIGNAL, record, NULL, KERNEL_MASK_BYTES);
}

static void crash_ask_thread(pid_t thread)
{
    crash_set_deadline();
    question.asked = thread;
    if (tgkill(getpid(), thread, UNBLOCKABLE_SIGNAL) < 0)
        return;
    for (int i = 0; i < ANSWER_MS && question.answered != thread; i++)
        (void)poll(NULL, 0, 1);
    if (question.answered == thread)
        crash_log_frames(thread, &question.frames, answer_return);
}

void crash_end_hang(int threads, int64_t wasted_ms)
{
    pid_t ids[THREADS_MAX];
    size_t count = thread_state_list(threads, ids);

    (void)crash_begin_record();
    crash_log(EVENT_DAEMON_HUNG,
              "ms=%" PRId64 " version=%s build=%s msg=\"raftmgrd hangs, so it ends itself, and its backtrace follows\"",
              wasted_ms, RAFTMGR_VERSION, code_names_build_id().text);
    crash_catch_unblockable();
    for (size_t i = 0; i < count; i++)
        if (ids[i] != gettid() && (i == 0 || thread_state_read(threads, ids[i]).letter != 'D'))
            crash_ask_thread(ids[i]);
    crash_set_deadline();
    crash_end_record();
    abort();
}
