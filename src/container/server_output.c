/*
 * server_output.c - copies PostgreSQL's log to the container's.
 *
 * The server cannot write there itself: raftmgrd reads the reason of a failure from its file, and a reader of the
 * container's log that stalls must not stop the database.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "container/tasks.h"

#define POLL_MS 200
#define EARLIER_FILES_MAX 64
#define UNKNOWN_TAIL_BYTES 65536 /* how much is copied of a file that has appeared with content, as after a clone */
#define KEPT_BYTES (8 << 20)     /* how much of what was copied stays in the file, for raftmgrd and for reports */
#define PIPE_SHARE 4             /* the copy waits while more than a quarter of the log's pipe is unread */
#define COLLECTOR_WORD "stderr "

struct followed {
    int fd;
    struct stat file;
    off_t copied;
    off_t freed;
};

/* The log files as they were when the container started. Their content is in the log of an earlier container. */
struct earlier {
    struct stat files[EARLIER_FILES_MAX];
    size_t count;
};

static volatile sig_atomic_t ends;

static void server_output_end(int number)
{
    (void)number;
    ends = true;
}

static bool server_output_is_same(const struct stat *left, const struct stat *right)
{
    return left->st_dev == right->st_dev && left->st_ino == right->st_ino;
}

static void server_output_note(struct earlier *earlier, const char *path)
{
    if (earlier->count < ARRAY_LEN(earlier->files) && stat(path, &earlier->files[earlier->count]) == 0)
        earlier->count++;
}

/* Leaves room in the log's pipe, because raftmgrd drops each line that the pipe does not accept at once. */
static void server_output_await_room(void)
{
    int capacity = fcntl(STDERR_FILENO, F_GETPIPE_SZ);
    int unread = 0;

    for (int pause_ms = 1; capacity > 0; pause_ms *= pause_ms < POLL_MS ? 2 : 1) {
        if (ioctl(STDERR_FILENO, FIONREAD, &unread) < 0 || unread <= capacity / PIPE_SHARE)
            return;
        if (poll(&(struct pollfd){ .fd = STDERR_FILENO }, 1, pause_ms) > 0) /* the pipe has no reader any more */
            return;
    }
}

/* Writes whole lines, and at most PIPE_BUF bytes at once, so that they do not mix with those of raftmgrd. */
static void server_output_copy(struct followed *followed)
{
    char bytes[PIPE_BUF];

    if (followed->fd < 0 || fstat(followed->fd, &followed->file) < 0)
        return;
    if (followed->file.st_size < followed->copied)
        followed->copied = followed->freed = 0;
    while (followed->copied < followed->file.st_size) {
        ssize_t length = pread(followed->fd, bytes, sizeof bytes, followed->copied);
        const char *last = length > 0 ? memrchr(bytes, '\n', (size_t)length) : NULL;
        if (!last && length < (ssize_t)sizeof bytes)
            return;
        server_output_await_room();
        ssize_t written = write(STDERR_FILENO, bytes, last ? (size_t)(last + 1 - bytes) : sizeof bytes);
        if (written <= 0)
            return;
        followed->copied += written;
    }
}

static void server_output_advance(struct followed *followed, const char *path, const struct earlier *earlier)
{
    struct stat now;

    server_output_copy(followed);
    if (stat(path, &now) < 0 || !S_ISREG(now.st_mode) ||
        (followed->fd >= 0 && server_output_is_same(&now, &followed->file)))
        return;
    bool first = followed->fd < 0;
    file_close(&followed->fd);
    *followed = (struct followed){ .fd = open(path, O_RDONLY | O_CLOEXEC), .file = now };
    followed->copied = now.st_size > UNKNOWN_TAIL_BYTES ? now.st_size - UNKNOWN_TAIL_BYTES : 0;
    for (size_t i = 0; first && i < earlier->count; i++)
        if (server_output_is_same(&now, &earlier->files[i]))
            followed->copied = earlier->files[i].st_size;
    server_output_copy(followed);
}

/* Nothing rotates the file, so this frees what was copied. A hole loses no line that the server writes meanwhile. */
static void server_output_free(struct followed *followed, const char *path)
{
    if (followed->copied - followed->freed < 2 * KEPT_BYTES)
        return;
    AUTO_FD fd = file_open(path, 0, NULL);
    followed->freed = followed->copied - KEPT_BYTES;
    if (fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, followed->freed) < 0 && errno == EOPNOTSUPP &&
        file_write(path, "", 0, 0, NULL) == 0)
        followed->copied = followed->freed = 0;
}

/* Returns the present text file of the logging collector, or an empty path. */
static struct path server_output_find_collector(const struct container_node *node)
{
    char text[PATH_TEXT_SIZE];

    if (file_read_start(AT_FDCWD, path_in(node->data.text, "current_logfiles").text, text, sizeof text) <= 0 ||
        strncmp(text, COLLECTOR_WORD, strlen(COLLECTOR_WORD)) != 0)
        return (struct path){ "" };
    text[strcspn(text, "\n")] = '\0';
    return path_in(node->data.text, text + strlen(COLLECTOR_WORD));
}

int server_output_follow(const struct container_node *node, struct err *err)
{
    static struct earlier earlier;
    struct followed own = { .fd = -1 };
    struct followed collector = { .fd = -1 };

    (void)err;
    (void)signal(SIGTERM, server_output_end);
    server_output_note(&earlier, node->server_log.text);
    server_output_note(&earlier, server_output_find_collector(node).text);
    for (AUTO(folder) logs = folder_of(path_in(node->volume.text, "log").text); folder_next(&logs);)
        server_output_note(&earlier, logs.path.text);
    /* A file that the operator has named, or that an earlier image has filled, is not this program's to shorten. */
    bool frees = node->adopts && strcmp(node->server_log.text, path_in(node->volume.text, "log/server.log").text) == 0;
    for (bool last = false; !last;) {
        container_sleep(ends ? 0 : POLL_MS);
        last = ends;
        server_output_advance(&own, node->server_log.text, &earlier);
        server_output_advance(&collector, server_output_find_collector(node).text, &earlier);
        if (frees)
            server_output_free(&own, node->server_log.text);
    }
    return 0;
}
