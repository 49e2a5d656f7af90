/*
 * parcel_send.c - offers a parcel, and sends it. See parcel.h.
 *
 * An offer is the file "parcel-ID" in work->home. Its first line is the directory. Each other line is a name that is
 * left out, behind a slash.
 */
#include "worker/parcel.h"

#include "base/file.h"
#include "base/state_file.h"
#include "pg/files/control.h"
#include "worker/parcel_stream.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#define OFFER_BYTES_MAX 65536
#define OFFER_PREFIX "parcel-"
#define DEPTH_MAX 64

struct sender {
    struct parcel_stream stream;
    struct buf offer;
    struct path directory;
    int offer_fd;     /* tells when the offer is withdrawn */
    bool files;       /* the second walk */
    uint64_t arrived; /* files that an earlier stream has brought */
    uint64_t count, bytes;
};

static struct path offer_path(const char *home, uint64_t id)
{
    return path_of("%s/" OFFER_PREFIX "%016" PRIx64, home, id);
}

static int offer_read(const char *path, struct buf *ret_text, struct path *ret_directory, struct err *err)
{
    int failed = state_file_read(path, ret_text, err);
    const char *text = failed ? "" : (const char *)ret_text->bytes;

    *ret_directory = path_of("%.*s", (int)strcspn(text, "\n"), text);
    return failed;
}

static void offer_remove_ended(const struct work *work)
{
    for (AUTO(folder) folder = folder_of(work->home.text); folder_next(&folder);) {
        AUTO(buf) text = { 0 };
        struct path directory;
        if (strncmp(folder.name, OFFER_PREFIX, strlen(OFFER_PREFIX)) == 0 &&
            offer_read(folder.path.text, &text, &directory, NULL) == 0 && !file_exists(directory.text))
            (void)file_drop(folder.path.text, NULL);
    }
}

int parcel_offer(struct work *work, uint64_t id, const char *directory, const char *const *left_out, struct err *err)
{
    AUTO(buf) text = { .max = OFFER_BYTES_MAX };

    if (directory[0] != '/' || strchr(directory, '\n'))
        return err_set(err, ERR_CONFIG, "'%s' is not an absolute path in one line", directory);
    buf_add(&text, directory);
    for (; left_out && *left_out; left_out++) {
        buf_put(&text, "\n/", 2);
        buf_add(&text, *left_out);
    }
    buf_put(&text, "\n", 2);
    if (text.failed)
        return err_set(err, ERR_TOO_BIG, "too many files of '%s' are left out", directory);
    offer_remove_ended(work);
    return state_file_write(offer_path(work->home.text, id).text, (const char *)text.bytes, NULL, err);
}

int parcel_withdraw(struct work *work, uint64_t id, struct err *err)
{
    return file_remove(offer_path(work->home.text, id).text, err);
}

static int sender_check_offer(const struct sender *sender, struct err *err)
{
    struct stat status;

    if (fstat(sender->offer_fd, &status) == 0 && status.st_nlink > 0 && file_exists(sender->directory.text))
        return 0;
    return err_set(err, ERR_NOT_FOUND, "it does not have these files any more");
}

/* A server in the directory would change files while they are read. Each start writes the control file. */
static int sender_check_still(const struct sender *sender, struct timespec *ret_written, struct err *err)
{
    struct stat status = { 0 };

    (void)stat(control_path(sender->directory.text).text, &status);
    *ret_written = status.st_mtim;
    if (file_exists(path_of("%s/postmaster.pid", sender->directory.text).text))
        return err_set(err, ERR_REFUSED, "a server runs in '%s': stop it, and try again", sender->directory.text);
    return sender_check_offer(sender, err);
}

static int sender_put_entry(struct sender *sender, mode_t mode, const char *name, const char *link, struct err *err)
{
    AUTO(buf) entry = { .max = PARCEL_RECORD_BYTES_MAX };

    buf_put_u16(&entry, mode & ACCESSPERMS);
    buf_put_text(&entry, name);
    if (link)
        buf_put_text(&entry, link);
    assert(!entry.failed);
    return parcel_stream_put(&sender->stream, link ? PARCEL_FOLDER : PARCEL_FILE, entry.bytes, entry.length, err);
}

static int sender_put_file(struct sender *sender, const char *path, const char *name, mode_t mode, struct err *err)
{
    uint8_t *bytes = sender->stream.record;
    int fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);

    if (fd < 0)
        return err_set_errno(err, errno, "could not open file '%s'", path);
    int failed = sender_put_entry(sender, mode, name, NULL, err);
    for (ssize_t length; !failed && (length = read(fd, bytes, PARCEL_RECORD_BYTES_MAX)) != 0;)
        failed = length < 0 ? err_set_errno(err, errno, "could not read file '%s'", path)
                            : parcel_stream_put(&sender->stream, PARCEL_DATA, bytes, (size_t)length, err);
    (void)close(fd);
    return failed ? failed : sender_check_offer(sender, err);
}

/* A link at the top is the node's own, such as one to its log. One further down would lose data. */
static bool sender_leaves_out(const struct sender *sender, const struct folder *folder, const char *name)
{
    if (strcmp(folder->name, "lost+found") == 0)
        return true;
    return !strchr(name, '/') && (strstr((const char *)sender->offer.bytes, text_of("\n/%s\n", name).text) ||
                                  (folder->type == DT_LNK && !parcel_may_link(name)));
}

static int sender_walk(struct sender *sender, const char *directory, unsigned depth, struct err *err);

static int sender_visit(struct sender *sender, const struct folder *folder, unsigned depth, struct err *err)
{
    const char *path = folder->path.text;
    const char *name = path + strlen(sender->directory.text) + 1;
    struct path link = { "" };
    struct stat status;

    if (sender_leaves_out(sender, folder, name))
        return 0;
    if (stat(path, &status) < 0 || (folder->type == DT_LNK && readlink(path, link.text, sizeof link.text - 1) < 0))
        return err_set_errno(err, errno, "could not read '%s'", path);
    if (folder->type == DT_LNK && (!parcel_may_link(name) || !S_ISDIR(status.st_mode)))
        return err_set(err, ERR_REFUSED, "'%s' is a link: put what it leads to in its place", path);
    if (S_ISDIR(status.st_mode)) {
        int failed = sender->files ? 0 : sender_put_entry(sender, status.st_mode, name, link.text, err);
        return failed ? failed : sender_walk(sender, path, depth + 1, err);
    }
    if (!S_ISREG(status.st_mode))
        return 0;
    sender->bytes += (uint64_t)status.st_size;
    if (sender->count++ < sender->arrived || !sender->files)
        return 0;
    return sender_put_file(sender, path, name, status.st_mode, err);
}

static int sender_walk(struct sender *sender, const char *directory, unsigned depth, struct err *err)
{
    AUTO(folder) folder = { 0 };
    int failed = depth > DEPTH_MAX ? err_set(err, ERR_TOO_BIG, "'%s' lies too deep", directory)
                                   : folder_open(&folder, directory, err);

    while (!failed && folder_next(&folder))
        failed = sender_visit(sender, &folder, depth, err);
    return !failed && folder.error ? err_set_errno(err, folder.error, "could not read '%s'", directory) : failed;
}

static int sender_put_all(struct sender *sender, struct err *err)
{
    AUTO(buf) size = { .max = PARCEL_RECORD_BYTES_MAX };
    struct timespec before;
    struct timespec after;
    int failed = sender_check_still(sender, &before, err);

    if (!failed)
        failed = sender_walk(sender, sender->directory.text, 0, err);
    buf_put_u64(&size, sender->count);
    buf_put_u64(&size, sender->bytes);
    sender->files = true;
    sender->count = 0;
    if (!failed)
        failed = parcel_stream_put(&sender->stream, PARCEL_SIZE, size.bytes, size.length, err);
    if (!failed)
        failed = sender_walk(sender, sender->directory.text, 0, err);
    if (!failed)
        failed = sender_check_still(sender, &after, err);
    if (!failed && (before.tv_sec != after.tv_sec || before.tv_nsec != after.tv_nsec))
        failed = err_set(err, ERR_REFUSED, "a server has run in '%s' meanwhile: try again", sender->directory.text);
    return failed ? failed : parcel_stream_put(&sender->stream, PARCEL_END, NULL, 0, err);
}

static int sender_take_request(struct sender *sender, const char *home, struct err *err)
{
    uint8_t request[PARCEL_REQUEST_BYTES] = { 0 };
    struct cursor from = cursor_of(request, sizeof request);
    int failed = parcel_stream_read(sender->stream.fd, request, sizeof request, err);

    if (failed)
        return failed;
    if (cursor_u32(&from) != PARCEL_MAGIC)
        return err_set(err, ERR_REFUSED, "it does not know this request: install the same raftmgr on all nodes");
    const struct path path = offer_path(home, cursor_u64(&from));
    sender->arrived = cursor_u64(&from);
    sender->offer_fd = open(path.text, O_RDONLY | O_CLOEXEC);
    if (sender->offer_fd < 0 && errno == ENOENT)
        return sender_check_offer(sender, err);
    return offer_read(path.text, &sender->offer, &sender->directory, err);
}

int parcel_serve(const char *home, int fd, struct err *err)
{
    struct sender sender = { .offer_fd = -1 };
    char nothing;

    parcel_stream_open(&sender.stream, fd);
    int failed = sender_take_request(&sender, home, err);
    if (!failed)
        failed = sender_put_all(&sender, err);
    if (failed && failed != -ERR_UNKNOWN)
        (void)parcel_stream_put(&sender.stream, PARCEL_FAILED, err->text, strlen(err->text), NULL);
    /* The receiver closes first. The kernel does not keep the last bytes of a closed connection for long. */
    if (failed != -ERR_UNKNOWN)
        (void)parcel_stream_read(fd, &nothing, 1, NULL);
    if (sender.offer_fd >= 0)
        (void)close(sender.offer_fd);
    parcel_stream_release(&sender.stream);
    buf_release(&sender.offer);
    return failed;
}
