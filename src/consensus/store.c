/*
 * store.c - locks and checks the directory of the raft log, and creates a group in it.
 *
 * libraft has three gaps that this file closes. It does not lock the directory, and two processes on one directory lose
 * committed entries. It treats a log without metadata as a new member that has never voted. And after an interrupted
 * creation it can never create a group in the directory.
 */
#include "base/file.h"
#include "base/memory.h"
#include "base/text.h"
#include "consensus/private.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#define PATH_BYTES_MAX 1100
#define LOCK_NAME "lock"
#define METADATA_BYTES 32 /* format, version, term, vote: four u64 (uv_metadata.c) */

struct inventory { /* libraft's files in a directory */
    unsigned segments, snapshots;
    uint64_t version, term; /* of the newer metadata file, which libraft uses; 0: there is none */
    bool voted;             /* the metadata show a vote, or a term after the first */
};

/* libraft creates open segments in advance, full of zeros: before the first entry, and even before the first term. */
static bool is_unwritten(const char *path)
{
    static const char zeros[sizeof(uint64_t)];
    char format[sizeof zeros + 1] = "";

    return file_read_start(AT_FDCWD, path, format, sizeof format) >= 0 && memcmp(format, zeros, sizeof zeros) == 0;
}

/* Segments are open-N and FIRST-LAST. */
static bool is_segment(const char *path, const char *name)
{
    size_t digits = strspn(name, "0123456789");

    if (strncmp(name, "open-", 5) == 0)
        return !is_unwritten(path);
    return digits > 0 && name[digits] == '-' && strspn(name + digits + 1, "0123456789") > 0;
}

static void inventory_read_metadata(const char *path, struct inventory *inventory)
{
    AUTO(buf) text = { .max = 4096 };

    if (file_read(path, &text, NULL) || text.length < METADATA_BYTES)
        return; /* written halfway: libraft does not count it either */
    struct cursor cursor = cursor_of(text.bytes, text.length);
    (void)cursor_u64(&cursor);
    uint64_t version = cursor_u64(&cursor);
    uint64_t term = cursor_u64(&cursor);
    uint64_t vote = cursor_u64(&cursor);
    if (version >= inventory->version) {
        inventory->version = version;
        inventory->term = term;
    }
    inventory->voted |= term > 1 || vote != 0;
}

static struct inventory inventory_read(const char *directory)
{
    struct inventory inventory = { 0 };

    for (AUTO(folder) files = folder_of(directory); folder_next(&files);) {
        if (strcmp(files.name, "metadata1") == 0 || strcmp(files.name, "metadata2") == 0)
            inventory_read_metadata(files.path.text, &inventory);
        inventory.segments += is_segment(files.path.text, files.name);
        inventory.snapshots += strncmp(files.name, "snapshot-", 9) == 0;
    }
    return inventory;
}

bool consensus_exists(const char *directory)
{
    struct inventory inventory = inventory_read(directory);

    return inventory.segments || inventory.snapshots || inventory.voted;
}

bool consensus_holds(const char *directory)
{
    struct inventory inventory = inventory_read(directory);

    return inventory.segments || inventory.snapshots;
}

int store_lock(const char *directory, int *ret_fd, struct err *err)
{
    const struct path path = path_of("%s/%s", directory, LOCK_NAME);
    int fd = open(path.text, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return err_set_errno(err, errno, "could not open '%s'", path.text);
    if (flock(fd, LOCK_EX | LOCK_NB) < 0) {
        int number = errno;
        (void)close(fd);
        if (number == EWOULDBLOCK)
            return err_set(err, ERR_REFUSED, "the raft log in '%s' is in use by another process", directory);
        return err_set_errno(err, number, "could not lock '%s'", path.text);
    }
    *ret_fd = fd;
    return 0;
}

int consensus_set_lost(struct err *err, const char *directory, const char *format, ...)
{
    char what[ERR_TEXT_MAX / 2];
    const char *name = strrchr(directory, '/');

    TEXT_PRINT_ARGUMENTS(what, sizeof what, format);
    return err_set(err, ERR_CORRUPT,
                   "%s, " CONSENSUS_LOST
                   ": run \"rmctl standby register --force\" (a witness: \"rmctl witness register "
                   "--force\"). It sets the state in '%.*s' aside",
                   what, (int)(name - directory), directory);
}

int store_check(const char *directory, struct err *err)
{
    struct inventory inventory = inventory_read(directory);

    /* libraft would not say which snapshot it cannot read. */
    for (AUTO(folder) files = folder_of(directory); folder_next(&files);)
        if (strncmp(files.name, "snapshot-", 9) == 0 && access(files.path.text, R_OK) < 0)
            return err_set_errno(err, errno, "could not read '%s'", files.path.text);
    if ((inventory.segments || inventory.snapshots) && inventory.term == 0)
        return consensus_set_lost(
            err, directory, "the raft log in '%s' has lost its metadata, and with it this member's votes", directory);
    return open_segments_check(directory, err);
}

int store_failure(const char *directory, int status, const char *detail, struct err *err)
{
    const char *text = detail && detail[0] ? detail : raft_strerror(status);
    /* libraft reports a truncated file as an I/O error. */
    bool truncated = status == RAFT_IOERR && (strstr(text, "short read") || strstr(text, "file has only"));

    switch (truncated ? RAFT_CORRUPT : status) {
    case RAFT_CORRUPT:
    case RAFT_MALFORMED:
        return consensus_set_lost(err, directory, "the raft log in '%s' is damaged (%s)", directory, text);
    case RAFT_NOSPACE:
        return err_set(err, ERR_NO_SPACE, "no space for the raft log in '%s': %s", directory, text);
    case RAFT_NOMEM:
        return err_set(err, ERR_MEMORY, "out of memory for the raft log in '%s'", directory);
    default:
        return err_set(err, ERR_SYSTEM, "could not open the raft log in '%s': %s", directory, text);
    }
}

/* Removes the metadata of an interrupted creation. No other member can have relied on it. */
static int remove_remains(const char *directory, struct err *err)
{
    int failed = file_remove(path_of("%s/metadata1", directory).text, err);

    return failed ? failed : file_remove(path_of("%s/metadata2", directory).text, err);
}

static void nothing_done(struct raft *raft)
{
    (void)raft;
}

/* Writes a configuration that names this member as the only voter: raft_bootstrap() or raft_recover(). */
typedef int (*write_fn)(struct raft *raft, const struct raft_configuration *configuration);

static int store_write_alone(struct consensus *consensus, write_fn write, struct err *err)
{
    struct raft_configuration configuration;
    int status = raft_init(&consensus->raft, &consensus->io, &consensus->fsm, consensus->id, consensus->address);

    if (status)
        return store_failure(consensus->directory, status, consensus->io.errmsg, err);
    raft_configuration_init(&configuration);
    status = raft_configuration_add(&configuration, consensus->id, consensus->address, RAFT_VOTER);
    if (!status)
        status = write(&consensus->raft, &configuration);
    raft_configuration_close(&configuration);
    int failed = status ? store_failure(consensus->directory, status, consensus->io.errmsg, err) : 0;
    raft_close(&consensus->raft, nothing_done);
    (void)uv_run(consensus->loop, UV_RUN_DEFAULT);
    return failed;
}

/* Whether the directory is as `write` needs it. */
static int store_prepare(const char *directory, write_fn write, struct err *err)
{
    if (write == raft_recover)
        return consensus_holds(directory) ? store_check(directory, err)
                                          : err_set(err, ERR_CORRUPT, "there is no raft log in '%s'", directory);
    if (consensus_exists(directory))
        return err_set(err, ERR_REFUSED, "there is a raft log in '%s' already", directory);
    return remove_remains(directory, err);
}

static int store_make_alone(const char *directory, uint64_t id, const char *address, write_fn write, struct err *err)
{
    struct consensus *consensus = memory_new(sizeof *consensus);
    char directory_copy[PATH_BYTES_MAX];
    char address_copy[CONSENSUS_ADDRESS_MAX];
    uv_loop_t loop;

    assert(id != 0);
    (void)text_copy(directory_copy, sizeof directory_copy, directory);
    (void)text_copy(address_copy, sizeof address_copy, address);
    int failed = store_lock(directory, &consensus->lock_fd, err);
    if (failed) {
        free(consensus);
        return failed;
    }
    consensus->loop = &loop;
    consensus->id = id;
    consensus->directory = directory_copy;
    consensus->address = address_copy;
    (void)uv_loop_init(&loop);
    transport_init(consensus);
    fsm_init(consensus);
    failed = store_prepare(directory, write, err);
    if (!failed) {
        int status = raft_uv_init(&consensus->io, &loop, directory, &consensus->transport);
        failed = status ? store_failure(directory, status, consensus->io.errmsg, err)
                        : store_write_alone(consensus, write, err);
        if (!status)
            raft_uv_close(&consensus->io);
    }
    (void)uv_loop_close(&loop);
    (void)close(consensus->lock_fd);
    free(consensus);
    return failed ? failed : file_sync_dir(directory, err);
}

int consensus_bootstrap(const char *directory, uint64_t id, const char *address, struct err *err)
{
    return store_make_alone(directory, id, address, raft_bootstrap, err)
               ? err_wrap(err, "could not create a raft group")
               : 0;
}

int consensus_recover(const char *directory, uint64_t id, const char *address, struct err *err)
{
    return store_make_alone(directory, id, address, raft_recover, err)
               ? err_wrap(err, "could not continue with the raft log alone")
               : 0;
}
