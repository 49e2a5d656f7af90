/* disk_trial.c - see disk_trial.h. */
#include "daemon/keepers/disk_trial.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/background.h"
#include "base/disk_child.h"
#include "base/file.h"
#include "base/proc.h"
#include "base/text.h"

#define EVERY_US INT64_C(2000000)
#define WITNESS_EVERY_US INT64_C(10000000)
#define SYNC_EVERY_US INT64_C(15000000)
#define ROOM_BYTES 1048576             /* for an unprivileged user: a table grows by up to half of it at once */
#define TRIAL_BYTES 32768              /* a quota shows only in a write */
#define TRIAL_NAME "pgsql_tmp.raftmgr" /* pg_basebackup and pg_rewind pass over it */
#define NO_FILES (-1)                  /* beside the values of errno */
#define NO_ANSWER (-2)

static const enum hindrance kinds[] = { HINDRANCE_OWN_FILES, HINDRANCE_DISK, HINDRANCE_TABLESPACE };

/* The background job. While it hangs, the loop reads where it has stopped. */
struct disk_results {
    struct path runtime, state, data; /* data: "" if it must not be touched */
    bool complete;                    /* each child could be started */
    bool took_bytes;                  /* this device has just taken a write, so a new file is all that is left to try */
    bool runs;                        /* the server. Otherwise a missing directory is named by whatever needs it */
    bool vacant;                      /* the tablespaces that are missing have no tables, so no commit needs them */
    bool syncs;                       /* the trial of the data goes beyond the kernel's cache */
    bool commits;                     /* the server is the primary, whose test commits already reach the WAL's device */
    _Atomic dev_t data_device, wal_device; /* as last seen; 0: not known */
    int64_t synced_us;                     /* when the last such trial began */
    _Atomic enum hindrance at;             /* what the child tries now */
    uint64_t room_bytes;                   /* how much must be free there, */
    _Atomic dev_t device;                  /* and on which device that is; 0: not known */
    _Atomic pid_t child;                   /* the last one */
    struct {
        char path[PATH_MAX];
        _Atomic int error;
    } places[HINDRANCE_COUNT];
};

/*
 * Returns whether this write has to reach the device. On a primary, the WAL's device is left to the test commits, which
 * allow a busy server more time (core/node/state/stall.h). They never touch a disk that has only data. A file system
 * without a block device of its own, such as btrfs, ZFS or NFS, has no counters by which a busy disk differs from a
 * dead one.
 */
static bool disk_trial_syncs(const struct disk_results *trial)
{
    if (!trial->syncs || trial->at == HINDRANCE_OWN_FILES)
        return false;
    return !trial->commits ||
           (trial->wal_device != 0 && trial->device != trial->wal_device && major(trial->device) != 0);
}

/* Returns errno, or 0. The file has no name where the file system allows that, so no backup program meets it. */
static int disk_trial_write(const char *directory, const struct disk_results *trial)
{
    static const char zeros[TRIAL_BYTES];
    struct statvfs room;
    int error = 0;

    if (statvfs(directory, &room) < 0)
        return errno;
    if (room.f_blocks > 0 && (uint64_t)room.f_bavail * room.f_frsize < trial->room_bytes)
        return ENOSPC;
    int flags = O_WRONLY | O_CLOEXEC | (disk_trial_syncs(trial) ? O_DSYNC : 0);
    int fd = open(directory, O_TMPFILE | flags, 0600);
    if (fd < 0 && (errno == EOPNOTSUPP || errno == EISDIR)) {
        const struct path path = path_of("%s/" TRIAL_NAME, directory);
        fd = open(path.text, O_CREAT | O_NOFOLLOW | flags, 0600);
        if (fd >= 0)
            (void)file_drop(path.text, NULL);
    }
    if (fd < 0)
        return errno == ENOSPC ? NO_FILES : errno;
    for (int i = 0; i < 2 && !error && !trial->took_bytes; i++) /* a write that is cut short has no error */
        error = write(fd, zeros, sizeof zeros) < 0 ? errno : 0;
    return close(fd) < 0 && !error ? errno : error;
}

/* Names the place that is tried next. Returns NULL if one of its kind has failed, because the first failure stays. */
static const char *disk_trial_go_to(struct disk_results *results, enum hindrance kind, const char *directory,
                                    const char *below)
{
    char *path = results->places[kind].path;
    const dev_t before = results->at == kind ? results->device : 0;
    struct stat found;

    if (results->places[kind].error)
        return NULL;
    (void)snprintf(path, PATH_MAX, "%s%s", directory, below);
    results->at = kind;
    results->device = 0;
    if (stat(path, &found) == 0)
        results->device = found.st_dev;
    results->took_bytes = before != 0 && before == results->device;
    return path;
}

static void disk_trial_note(struct disk_results *results, int error)
{
    const bool unneeded = !results->runs || (results->at == HINDRANCE_TABLESPACE && results->vacant);

    results->places[results->at].error = error == ENOENT && unneeded ? 0 : error;
}

static void disk_trial_try(struct disk_results *results, enum hindrance kind, const char *directory, const char *below)
{
    const char *path = disk_trial_go_to(results, kind, directory, below);

    if (path)
        disk_trial_note(results, disk_trial_write(path, results));
}

/* data_directory: NULL if it must not be touched. */
static void disk_trial_try_main(struct disk_results *results, const char *data_directory)
{
    results->room_bytes = 0; /* the files in the runtime directory do not grow */
    disk_trial_try(results, HINDRANCE_OWN_FILES, results->runtime.text, "");
    results->room_bytes = ROOM_BYTES;
    disk_trial_try(results, HINDRANCE_OWN_FILES, results->state.text, "");
    if (!data_directory)
        return;
    disk_trial_try(results, HINDRANCE_DISK, data_directory, "");
    results->data_device = results->device;
    disk_trial_try(results, HINDRANCE_DISK, data_directory, "/base");
    disk_trial_try(results, HINDRANCE_DISK, data_directory, "/pg_wal");
    results->wal_device = results->device;
}

static void disk_trial_try_version(struct disk_results *results, const char *directory)
{
    disk_trial_note(results, disk_trial_write(directory, results));
}

struct disk_writes {
    void (*write_to)(struct disk_results *results, const char *directory);
    struct disk_results *results;
    const char *directory;
};

static bool disk_trial_make_writes(void *argument)
{
    const struct disk_writes *writes = argument;

    writes->results->child = getpid();
    writes->write_to(writes->results, writes->directory);
    return true;
}

static bool disk_trial_in_child(void (*write_to)(struct disk_results *, const char *), struct disk_results *results,
                                const char *directory)
{
    struct disk_writes writes = { write_to, results, directory };

    return disk_child_try(&(struct disk_child){ .work = disk_trial_make_writes, .argument = &writes }) ==
           DISK_CHILD_DONE;
}

/* A tablespace whose disk is not mounted lacks the directory of its version. */
static void disk_trial_try_tablespace(struct disk_results *results, const char *link)
{
    glob_t versions = { 0 };

    if (!disk_trial_go_to(results, HINDRANCE_TABLESPACE, link, ""))
        return;
    if (glob(path_of("%s/PG_*", link).text, GLOB_NOESCAPE, NULL, &versions) == 0)
        results->complete =
            disk_trial_in_child(disk_trial_try_version, results, versions.gl_pathv[versions.gl_pathc - 1]);
    else
        disk_trial_note(results, ENOENT);
    globfree(&versions);
}

/* On a host that allows no more threads, the loop is the caller. It could start no process either. */
static void disk_trial_run(void *job)
{
    struct disk_results *results = job;
    const char *data_directory = results->data.text[0] ? results->data.text : NULL;
    glob_t links = { 0 };

    results->device = 0;
    results->complete = disk_trial_in_child(disk_trial_try_main, results, data_directory);
    if (!results->complete || !data_directory)
        return;
    (void)glob(path_of("%s/pg_tblspc/[0-9]*", data_directory).text, GLOB_NOESCAPE, NULL, &links);
    for (size_t i = 0; i < links.gl_pathc && results->complete; i++)
        disk_trial_try_tablespace(results, links.gl_pathv[i]);
    globfree(&links);
}

static void disk_trial_tell(struct manager *manager, enum hindrance kind, const char *path, int error)
{
    const char *whose = kind == HINDRANCE_DISK        ? "PostgreSQL cannot write"
                        : kind == HINDRANCE_OWN_FILES ? "raftmgrd cannot write"
                                                      : "a tablespace takes no writes";
    char text[TEXT_SIZE] = "";
    char reason[128];

    if (error == ENOSPC)
        (void)text_print(text, sizeof text, "%s: no disk space is left in %s. Free some space (\"df -h\")", whose,
                         path);
    else if (error == NO_FILES)
        (void)text_print(text, sizeof text, "%s: the file system of %s takes no more files. Remove some (\"df -i\")",
                         whose, path);
    else if (error)
        (void)text_print(text, sizeof text, "%s in %s: %s. Repair its %s", whose, path,
                         error == NO_ANSWER ? "it does not answer" : strerror_r(error, reason, sizeof reason),
                         error == EDQUOT   ? "quota (\"quota -s\")"
                         : error == EACCES ? "owner and mode (\"ls -ld\")"
                                           : "mount (\"findmnt\", \"dmesg\")");
    manager_hindrance(manager, kind, text);
}

/*
 * A disk that completes writes is only slow. A standby reports after half of the time, so that the leader knows of it
 * before it replaces a primary whose disk has stopped at the same moment.
 */
static bool disk_trial_hangs(struct disk_trial *trial, const struct cluster *cluster, bool standby, int64_t now_us)
{
    int64_t limit_us = cluster->cluster_id != 0 ? policy_stall_us(&cluster->policy) : STALL_MS_DEFAULT * INT64_C(1000);

    if (now_us - trial->begun_us >= EVERY_US && now_us - trial->counted_us >= EVERY_US) {
        trial->counted_us = now_us;
        if (disk_counters_move(&trial->counters, trial->results->device, now_us))
            trial->moved_us = now_us;
    }
    return now_us - trial->moved_us > (standby ? limit_us / 2 : limit_us);
}

/* Returns whether the child waits for a file system that is frozen, as for a snapshot. */
static bool disk_trial_is_frozen(const struct disk_results *results)
{
    char wchan[128];

    return proc_read(results->child, "wchan", wchan, sizeof wchan) > 0 && strstr(wchan, "percpu_rwsem");
}

/* Reports the results so far. hangs: the place that is being tried does not answer. */
static void disk_trial_tell_all(struct disk_trial *trial, struct manager *manager, bool hangs)
{
    const struct disk_results *results = trial->results;
    /* The state directory is tried first, so it would hide a dead data disk on which it lies. */
    const bool shares = hangs && results->commits && results->at == HINDRANCE_OWN_FILES &&
                        major(results->device) != 0 && results->device == results->data_device &&
                        results->device != results->wal_device;
    const char *dead = shares && !disk_trial_is_frozen(results) ? results->data.text : NULL;

    trial->tablespace_hangs =
        hangs && results->commits && results->at == HINDRANCE_TABLESPACE && major(results->device) != 0;
    if (trial->tablespace_hangs && trial->tablespace_is_needed)
        dead = results->places[HINDRANCE_TABLESPACE].path;
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        if (dead && kinds[i] == HINDRANCE_DISK)
            disk_trial_tell(manager, kinds[i], dead, NO_ANSWER);
        else
            disk_trial_tell(manager, kinds[i], results->places[kinds[i]].path,
                            hangs && results->at == kinds[i] ? NO_ANSWER : results->places[kinds[i]].error);
    }
}

bool disk_trial_turn(struct disk_trial *trial, const struct settings *settings, struct manager *manager, bool with_data,
                     int64_t now_us)
{
    enum pg_state state = manager_snapshot(manager).node->pg.state;
    struct disk_results *results = trial->results;

    if (trial->runs) {
        bool ended = background_await(results, 0);
        bool hangs = !ended && disk_trial_hangs(trial, manager_snapshot(manager).cluster, state == PG_STANDBY, now_us);
        if (ended ? results->complete : hangs)
            disk_trial_tell_all(trial, manager, hangs);
        trial->runs = !ended;
        return ended;
    }
    bool seldom = settings->node_kind == NODE_WITNESS && results && !results->places[HINDRANCE_OWN_FILES].error;
    if (trial->begun_us != 0 && now_us - trial->begun_us < (seldom ? WITNESS_EVERY_US : EVERY_US))
        return false;
    if (!results)
        results = trial->results = background_new(sizeof *results, NULL);
    results->runs = state == PG_PRIMARY || state == PG_STANDBY;
    results->commits = state == PG_PRIMARY;
    /* Beside a dead data disk, a standby can stream for long, and a primary completes its test commits. */
    results->syncs =
        results->runs && (now_us - results->synced_us >= SYNC_EVERY_US || results->places[HINDRANCE_DISK].error ||
                          results->places[HINDRANCE_TABLESPACE].error);
    results->synced_us = results->syncs ? now_us : results->synced_us;
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
        results->places[kinds[i]].error = 0;
    results->vacant = manager_snapshot(manager).node->pg.volume_way == WAY_OF_VOLUME_CREATE;
    trial->begun_us = trial->moved_us = now_us;
    trial->counters.at_us = 0;
    results->runtime = path_of("%s", settings->runtime_directory);
    results->state = path_of("%s", settings->state_directory);
    results->data = path_of("%s", with_data ? settings->data_directory : "");
    trial->runs = true;
    background_start(results, disk_trial_run);
    return false;
}
