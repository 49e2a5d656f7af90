/* log.c - writes one logfmt line for each event. See log.h. */
#include "base/log.h"

#include "base/blocking.h"
#include "base/clock.h"
#include "base/disk_child.h"
#include "base/host_cluster.h"
#include "base/utf8.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#define LINE_MAX_BYTES 4096
#define RELAY_BYTES 65536 /* a pipe holds so much, so one read takes whole lines */
#define FLUSH_MS 1000

static _Atomic enum log_level highest = LOG_INFO;
static _Atomic int target = STDERR_FILENO;
static int file_fd = -1;           /* keeps its number, since the relay may be writing to it */
static _Atomic unsigned long lost; /* lines that were lost since the last successful write */

static const char *const level_names[] = { "error", "warn", "info", "debug" };

void log_set_level(enum log_level level)
{
    highest = level;
}

static struct {
    bool runs;
    int ends[2];
    _Atomic size_t waiting_bytes;
    _Atomic pid_t thread;
} relay;

static int log_reopen(int fd, int flags)
{
    char link[32];

    (void)snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    return open(link, flags | O_CLOEXEC);
}

/* The types are FUSE, NFS, CIFS, SMB2, Ceph and 9P: statfs(2). Older kernel headers do not name them all. */
static bool log_has_file_server(int fd)
{
    static const uint32_t types[] = { 0x65735546, 0x6969, 0xFF534D42, 0xFE534D42, 0x00C36400, 0x01021997 };
    struct statfs found;

    if (fstatfs(fd, &found) < 0)
        return false;
    for (size_t i = 0; i < ARRAY_LEN(types); i++)
        if ((uint32_t)found.f_type == types[i])
            return true;
    return false;
}

/*
 * Exchanges the descriptor of a file for one that only refers to it (O_PATH). Each child of the daemon has to close the
 * descriptors that it inherits. FUSE and NFS ask their server when an open file is closed, so a stalled mount would
 * hold up the child, and the loop that waits for it. Unlike a name, the reference follows a log that is renamed for
 * rotation. A local file stays open, because it then takes lines even after its owner or mode has changed.
 */
static int log_keep_reference(int fd)
{
    const int reference = blocking_is_file(fd) && log_has_file_server(fd) ? log_reopen(fd, O_PATH) : -1;

    if (reference < 0)
        return fd;
    (void)close(fd);
    return reference;
}

/* Writes to a descriptor, or to the file to which it refers. */
static bool log_append(int fd, const char *lines, size_t length)
{
    if (write(fd, lines, length) >= 0)
        return true;
    const int opened = errno == EBADF ? log_reopen(fd, O_WRONLY | O_APPEND) : -1;
    if (opened < 0)
        return false;
    const bool written = write(opened, lines, length) >= 0;
    return close(opened) == 0 && written;
}

int log_set_file(const char *path)
{
    if (!path) {
        target = STDERR_FILENO;
        return 0;
    }
    /* O_CREAT may wait for a frozen file system even if the file exists. */
    int fd = open(path, O_WRONLY | O_APPEND | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT)
        fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640);
    if (fd < 0)
        return -errno;
    fd = log_keep_reference(fd);
    int number = file_fd >= 0 && dup3(fd, file_fd, O_CLOEXEC) < 0 ? errno : 0;
    if (file_fd >= 0)
        (void)close(fd);
    else
        file_fd = fd;
    if (!number)
        target = file_fd;
    return -number;
}

struct log_batch {
    int fd;
    ssize_t length;
    char lines[RELAY_BYTES];
};

static bool log_write_batch(void *argument)
{
    const struct log_batch *batch = argument;

    return log_append(batch->fd, batch->lines, (size_t)batch->length);
}

/* Waits for lines, and writes them. False: the pipe has failed. */
static bool log_relay_batch(struct log_batch *batch)
{
    batch->length = read(relay.ends[0], batch->lines, sizeof batch->lines);
    if (batch->length <= 0)
        return false;
    batch->fd = target;
    (void)disk_child_run(&(struct disk_child){ .work = log_write_batch, .argument = batch, .kept_fd = batch->fd });
    relay.waiting_bytes -= (size_t)batch->length;
    return true;
}

static void log_relay_lines(void *unused)
{
    static struct log_batch batch;

    (void)unused;
    relay.thread = gettid();
    while (log_relay_batch(&batch))
        continue;
}

void log_begin_relay(bool (*start_thread)(void (*run)(void *argument), void *argument))
{
    relay.runs = pipe2(relay.ends, O_CLOEXEC) == 0 && start_thread(log_relay_lines, NULL);
}

void log_flush(void)
{
    static struct log_batch last; /* a child may still be writing the batch that the signal has interrupted */
    struct pollfd lines = { .fd = relay.ends[0], .events = POLLIN };

    if (relay.thread == gettid()) {
        while (poll(&lines, 1, 0) == 1 && log_relay_batch(&last))
            continue;
        return;
    }
    for (int i = 0; i < FLUSH_MS && relay.waiting_bytes > 0; i++)
        (void)poll(NULL, 0, 1);
}

/* A file always counts as ready, also on a frozen disk. */
static bool log_needs_relay(void)
{
    return relay.runs && blocking_is_file(target);
}

/* Writes a line only if the target accepts it at once: a log with a stalled reader must not delay a failover. A pipe
 * that is ready accepts a line of this length as a whole (pipe(7), PIPE_BUF). */
static bool log_write(const char *line, size_t length)
{
    bool relays = log_needs_relay();
    struct pollfd ready = { .fd = relays ? relay.ends[1] : target, .events = POLLOUT };

    if (poll(&ready, 1, 0) != 1)
        return false;
    relay.waiting_bytes += relays ? length : 0;
    if (send(ready.fd, line, length, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0)
        return true;
    return (errno == ENOTSOCK || errno == EBADF) && log_append(ready.fd, line, length);
}

/* systemd names the stream to the journal in this variable: systemd.exec(5). */
static bool log_goes_to_journal(void)
{
    const char *stream = getenv("JOURNAL_STREAM");
    struct stat status;
    char own[48];

    if (!stream || target != STDERR_FILENO || blocking_is_file(target) || fstat(target, &status) < 0)
        return false;
    (void)snprintf(own, sizeof own, "%ju:%ju", (uintmax_t)status.st_dev, (uintmax_t)status.st_ino);
    return strcmp(own, stream) == 0;
}

/* Writes the beginning of a line. Returns its length. */
static size_t log_format_head(char *line, size_t size, enum log_level level, const char *name)
{
    static const char *const priorities[] = { "<3>", "<4>", "<6>",
                                              "<7>" }; /* the journal takes them off: sd-daemon(3) */

    return (size_t)snprintf(line, size, "%s%s %s %s ", log_goes_to_journal() ? priorities[level] : "",
                            clock_wall_text(clock_wall_us()).text, level_names[level], name);
}

/* Reports the number of lost lines, before the next line is written. */
static bool log_report_lost(void)
{
    char line[128];

    size_t used = log_format_head(line, sizeof line, LOG_WARN, "log.lost");
    used += (size_t)snprintf(line + used, sizeof line - used, "lines=%lu\n", (unsigned long)lost);
    return log_write(line, used);
}

void log_line(enum log_level level, const char *name, const char *format, ...)
{
    char line[LINE_MAX_BYTES];
    va_list args;

    if (level > highest)
        return;
    size_t used = log_format_head(line, sizeof line - 1, level, name);
    va_start(args, format);
    int body = vsnprintf(line + used, sizeof line - 1 - used, format, args);
    va_end(args);
    if (body < 0)
        line[used] = '\0';
    host_cluster_advise_in(line, sizeof line - 1);
    utf8_make_printable(line, "");
    used = strlen(line);
    line[used] = '\n';
    if (lost > 0 && log_report_lost())
        lost = 0;
    if (lost > 0 || !log_write(line, used + 1))
        lost++;
}

struct log_value log_quoted(const char *value)
{
    struct log_value quoted;
    size_t at = 0;

    quoted.text[at++] = '"';
    for (; *value && at < sizeof quoted.text - 3; value++) {
        unsigned char c = (unsigned char)*value;
        if (c == '"' || c == '\\')
            quoted.text[at++] = '\\';
        quoted.text[at++] = c < 0x20 ? ' ' : (char)c;
    }
    quoted.text[at++] = '"';
    quoted.text[at] = '\0';
    return quoted;
}
