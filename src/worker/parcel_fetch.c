/*
 * parcel_fetch.c - receives a parcel. See parcel.h.
 *
 * The sender is not trusted with this host's files. No name leaves the target, no file is overwritten, and the only
 * links are those to the places that the caller names.
 */
#include "worker/parcel.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/relay_socket.h"
#include "worker/parcel_stream.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define PATIENCE_US INT64_C(30000000) /* for a source that brings no further file */
#define RETRY_US 250000
#define PROGRESS_US 1000000
#define DIRTY_BYTES_MAX (16U << 20) /* of a large file: more would hold up the syncs of the Raft log and of the WAL */
#define MB 1e6

struct receiver {
    const struct parcel_target *target;
    bool sized;
    uint64_t count, bytes;           /* as the sender has announced, */
    uint64_t done_count, done_bytes; /* and of the complete files */
    int fd;                          /* of the present file; -1: there is none */
    struct path path;
    uint64_t file_bytes;
    int64_t progress_at_us;
};

static int receiver_refuse(const char *what, struct err *err)
{
    return err_set(err, ERR_CORRUPT, "the data is damaged (%s)", what);
}

static bool name_is_safe(const char *name)
{
    for (size_t length;; name += length + 1) {
        length = strcspn(name, "/");
        if (length <= 2 && strspn(name, ".") == length)
            return false;
        if (name[length] == '\0')
            return true;
    }
}

/* A link that lies in the target is not followed either, unless a parcel may have one there. */
static bool receiver_may_write(const struct receiver *receiver, const char *name)
{
    struct stat status;

    for (const char *slash = strchr(name, '/'); slash; slash = strchr(slash + 1, '/')) {
        const struct path above = path_of("%.*s", (int)(slash - name), name);
        if (!parcel_may_link(above.text) &&
            (lstat(path_of("%s/%s", receiver->target->directory, above.text).text, &status) < 0 ||
             !S_ISDIR(status.st_mode)))
            return false;
    }
    return true;
}

/* Reads FOLDER, or FILE if ret_link is NULL. Returns the mode, and sets receiver->path. */
static int receiver_read_entry(struct receiver *receiver, struct cursor *from, struct path *ret_name,
                               struct path *ret_link, struct err *err)
{
    int mode = cursor_u16(from) & 0750;

    cursor_text(from, ret_name->text, sizeof ret_name->text);
    if (ret_link)
        cursor_text(from, ret_link->text, sizeof ret_link->text);
    if (!cursor_done(from) || !name_is_safe(ret_name->text) || !receiver_may_write(receiver, ret_name->text))
        return receiver_refuse("a name leads outside its folders", err);
    if (ret_link && ret_link->text[0] && !parcel_may_link(ret_name->text))
        return receiver_refuse("it has a link", err);
    receiver->path = path_of("%s/%s", receiver->target->directory, ret_name->text);
    return mode | (ret_link ? 0700 : 0600);
}

static int receiver_take_folder(struct receiver *receiver, struct cursor *from, struct err *err)
{
    const struct parcel_target *target = receiver->target;
    const char *path = receiver->path.text;
    struct path name;
    struct path theirs;
    struct path place = { "" };
    int mode = receiver_read_entry(receiver, from, &name, &theirs, err);

    if (mode < 0 || receiver->sized)
        return mode < 0 ? mode : 0;
    bool asks = target->place && (theirs.text[0] || strcmp(name.text, "pg_wal") == 0);
    int failed = asks ? target->place(target->ctx, name.text, theirs.text, &place, err) : 0;
    if (failed)
        return failed;
    if (!place.text[0])
        return file_make_directory(path, ((unsigned)mode & FILE_MODE) | FILE_EXACT, err);
    (void)file_drop_directory(path, NULL);
    return file_symlink(place.text, path, 0, err);
}

static int receiver_take_size(struct receiver *receiver, struct cursor *from, struct err *err)
{
    const struct parcel_target *target = receiver->target;
    uint64_t count = cursor_u64(from);
    uint64_t bytes = cursor_u64(from);
    bool first = !receiver->sized;

    if (!cursor_done(from) || (!first && (count != receiver->count || bytes != receiver->bytes)))
        return receiver_refuse("its size has changed", err);
    receiver->sized = true;
    receiver->count = count;
    receiver->bytes = bytes;
    return first && target->room ? target->room(target->ctx, bytes, err) : 0;
}

static int receiver_end_file(struct receiver *receiver, struct err *err)
{
    int fd = receiver->fd;

    receiver->fd = -1;
    receiver->done_count += fd >= 0;
    receiver->done_bytes += receiver->file_bytes;
    receiver->file_bytes = 0;
    return fd < 0 || close(fd) == 0 ? 0 : err_set_errno(err, errno, "could not write file '%s'", receiver->path.text);
}

static int receiver_take_file(struct receiver *receiver, struct cursor *from, struct err *err)
{
    struct path name;

    if (!receiver->sized || receiver->done_count == receiver->count)
        return receiver_refuse("it has more files than it has announced", err);
    int mode = receiver_read_entry(receiver, from, &name, NULL, err);
    if (mode < 0)
        return mode;
    receiver->fd = file_open(receiver->path.text, ((unsigned)mode & FILE_MODE) | FILE_NEW, err);
    return receiver->fd < 0 ? receiver->fd : 0;
}

static int receiver_take_data(struct receiver *receiver, const struct cursor *from, struct err *err)
{
    uint64_t before = receiver->file_bytes;

    if (receiver->fd < 0 || from->length > receiver->bytes - receiver->done_bytes - before)
        return receiver_refuse("it has more bytes than it has announced", err);
    if (parcel_stream_write(receiver->fd, from->bytes, from->length, NULL) < 0)
        return err_set_errno(err, errno, "could not write file '%s'", receiver->path.text);
    receiver->file_bytes += from->length;
    /* A failure that this call reports is not reported again by the sync at the end. */
    if (before / DIRTY_BYTES_MAX != receiver->file_bytes / DIRTY_BYTES_MAX &&
        sync_file_range(receiver->fd, 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE) < 0 && errno != ENOSYS)
        return err_set_errno(err, errno, "could not write file '%s'", receiver->path.text);
    return 0;
}

static int receiver_take(struct receiver *receiver, int kind, struct cursor *from, struct err *err)
{
    int failed = kind == PARCEL_DATA ? 0 : receiver_end_file(receiver, err);
    bool complete =
        receiver->sized && receiver->done_count == receiver->count && receiver->done_bytes == receiver->bytes;

    switch (failed ? 0 : kind) {
    case PARCEL_FOLDER:
        return receiver_take_folder(receiver, from, err);
    case PARCEL_SIZE:
        return receiver_take_size(receiver, from, err);
    case PARCEL_FILE:
        return receiver_take_file(receiver, from, err);
    case PARCEL_DATA:
        return receiver_take_data(receiver, from, err);
    case PARCEL_END:
        return complete ? 0 : receiver_refuse("it has less than it has announced", err);
    case PARCEL_FAILED:
        return err_set(err, ERR_REFUSED, "%.*s", (int)from->length, (const char *)from->bytes);
    default:
        return failed ? failed : receiver_refuse("a record is not known", err);
    }
}

/* Reads one stream. The file at which it breaks is removed, so that the next stream can begin with it. */
static int receiver_run(struct receiver *receiver, int fd, struct err *err)
{
    AUTO(parcel_stream) stream = { 0 };
    struct cursor from;
    int failed = 0;

    parcel_stream_open(&stream, fd);
    for (int kind = 0; !failed && kind != PARCEL_END;) {
        kind = parcel_stream_get(&stream, &from, err);
        failed = kind < 0 ? kind : receiver_take(receiver, kind, &from, err);
        if (receiver->sized && clock_boot_us() >= receiver->progress_at_us) {
            work_progress("receiving files: %.0f MB of %.0f MB",
                          (double)(receiver->done_bytes + receiver->file_bytes) / MB, (double)receiver->bytes / MB);
            receiver->progress_at_us = clock_boot_us() + PROGRESS_US;
        }
    }
    if (receiver->fd >= 0) {
        (void)close(receiver->fd);
        (void)file_drop(receiver->path.text, NULL);
    }
    receiver->fd = -1;
    receiver->file_bytes = 0;
    return failed;
}

int parcel_receive(int fd, const struct parcel_target *target, struct err *err)
{
    struct receiver receiver = { .target = target, .fd = -1, .progress_at_us = INT64_MAX };

    return receiver_run(&receiver, fd, err);
}

/* Returns a stream from a sender on this host, which begins as one through raftmgrd does. */
static int fetch_call_locally(const struct work *work, pid_t *ret_pid, struct err *err)
{
    int ends[2];

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0)
        return err_set_errno(err, errno, "could not make a socketpair");
    *ret_pid = fork();
    if (*ret_pid == 0) {
        (void)close(ends[0]);
        (void)parcel_stream_write(ends[1], "\n", 1, NULL);
        _exit(parcel_serve(path_of("%s/change", work->order.source_path).text, ends[1], err) < 0);
    }
    (void)close(ends[1]);
    return ends[0];
}

static int fetch_ask(int fd, uint64_t id, uint64_t arrived, struct err *err)
{
    AUTO(buf) request = { .max = PARCEL_REQUEST_BYTES };
    const int failed = parcel_stream_await_relay(fd, err);

    buf_put_u32(&request, PARCEL_MAGIC);
    buf_put_u64(&request, id);
    buf_put_u64(&request, arrived);
    return failed ? failed : parcel_stream_write(fd, request.bytes, request.length, err);
}

static int fetch_once(const struct work *work, struct receiver *receiver, struct err *err)
{
    const struct settings *settings = &work->settings;
    pid_t pid = 0;
    int fd = work->order.source_path[0]
                 ? fetch_call_locally(work, &pid, err)
                 : relay_socket_call(settings->runtime_directory, settings->node_id, work->order.source, err);

    if (fd < 0)
        return fd;
    int failed = fetch_ask(fd, work->order.made.id, receiver->done_count, err);
    if (!failed)
        failed = receiver_run(receiver, fd, err);
    (void)close(fd);
    if (pid > 0)
        (void)waitpid(pid, NULL, 0);
    return failed;
}

/*
 * A directory that does not change is walked in the same order each time. If it were not, a file would come twice, and
 * be refused.
 */
int parcel_fetch(struct work *work, const struct parcel_target *target, struct err *err)
{
    struct receiver receiver = { .target = target, .fd = -1, .progress_at_us = clock_boot_us() + PROGRESS_US };
    int64_t give_up_at_us = 0;

    for (uint64_t before = 0;; before = receiver.done_count) {
        int failed = fetch_once(work, &receiver, err);
        if (give_up_at_us == 0 || receiver.done_count > before)
            give_up_at_us = clock_boot_us() + PATIENCE_US;
        if (failed != -ERR_UNKNOWN || clock_boot_us() >= give_up_at_us)
            return failed ? err_wrap(err, "could not fetch the files of node %" PRId32, work->order.source) : 0;
        work_progress("waits for node %" PRId32 ": %s", work->order.source, err->text);
        (void)usleep(RETRY_US);
    }
}
