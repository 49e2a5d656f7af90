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
#include "base/clock.h"
#include "base/disk_child.h"
#include "base/file.h"
#include "base/text.h"
#include "base/wait_channel.h"

#define EVERY_US INT64_C(2000000)
#define WITNESS_EVERY_US INT64_C(10000000)
#define SYNC_EVERY_US INT64_C(15000000)
#define ROOM_BYTES 1048576             /* for an unprivileged user: a table grows by up to half of it at once */
#define TRIAL_BYTES 32768              /* a quota shows only in a write */
#define TRIAL_NAME "pgsql_tmp.raftmgr" /* pg_basebackup and pg_rewind pass over it */
#define NO_FILES (-1)                  /* beside the values of errno */
#define NO_ANSWER (-2)
#define NO_SESSION "no new session can begin, because the host has reached its limit of open files"
#define PROOFS_MAX 32    /* further devices are judged without a proof */
#define TRIED_IN_ROUND 4 /* so many tablespaces have their turn in a trial, beside the first one of each device */
#define DEVICES_MAX 32   /* those on further devices are tried each time */

enum { KIND_OWN_FILES, KIND_DISK, KIND_TABLESPACE, KIND_SESSION };
static const enum hindrance kinds[DISK_TRIAL_KINDS] = { [KIND_OWN_FILES] = HINDRANCE_OWN_FILES,
                                                        [KIND_DISK] = HINDRANCE_DISK,
                                                        [KIND_TABLESPACE] = HINDRANCE_TABLESPACE,
                                                        [KIND_SESSION] = HINDRANCE_SESSION };

/* The background job. While it hangs, the loop reads where it has stopped. */
struct disk_results {
    struct path runtime, state, data; /* data: "" if it must not be touched */
    bool complete;                    /* each child could be started */
    bool took_bytes;                  /* this device has just taken a write, so a new file is all that is left to try */
    bool runs;                        /* the server. Otherwise a missing directory is named by whatever needs it */
    bool vacant;                      /* the tablespaces that are missing have no tables, so no commit needs them */
    bool syncs;                       /* the trial of the data goes beyond the kernel's cache */
    bool through;                     /* this is the second job, which tries only disks that have data but no WAL */
    _Atomic bool has_data_disk;       /* such a disk was seen */
    bool commits;                     /* the server is the primary, whose test commits already reach the WAL's device */
    _Atomic dev_t data_device, wal_device; /* as last seen; 0: not known */
    int64_t synced_us;                     /* when the last trial with `syncs` began */
    _Atomic enum hindrance at;             /* what the child tries now */
    uint64_t room_bytes;                   /* how much must be free there, */
    _Atomic dev_t device;                  /* and on which device that is; 0: not known */
    _Atomic pid_t child;                   /* the last one, or the thread while it looks for a tablespace */
    size_t round;                          /* the number of this trial */
    struct path failed;                    /* the tablespace that failed in the trial before */
    struct {
        _Atomic dev_t device;
        _Atomic enum disk_proof proof;
    } proofs[PROOFS_MAX];
    struct {
        char path[PATH_MAX];
        _Atomic int error;
    } places[HINDRANCE_COUNT];
};

/*
 * Returns whether the device that is being tried has data but no WAL. The WAL's device is left to the test commits,
 * which allow a busy server more time (core/node/state/stall.h). A file system without a block device of its own, such
 * as btrfs, ZFS or NFS, has no counters by which a busy disk differs from a dead one.
 */
static bool disk_trial_is_at_data_disk(const struct disk_results *trial)
{
    return trial->at != HINDRANCE_OWN_FILES && trial->wal_device != 0 && trial->device != trial->wal_device &&
           major(trial->device) != 0;
}

/* Returns the record of the device that is being tried, or NULL if there is no room for it. */
static _Atomic enum disk_proof *disk_trial_find_proof(struct disk_results *trial)
{
    for (size_t i = 0; i < PROOFS_MAX; i++) {
        if (trial->proofs[i].device == 0)
            trial->proofs[i].device = trial->device;
        if (trial->proofs[i].device == trial->device)
            return &trial->proofs[i].proof;
    }
    return NULL;
}

/* Returns errno, or 0. The file has no name where the file system allows that, so no backup program meets it. */
static int disk_trial_write_file(const char *directory, const struct disk_results *trial)
{
    static const char zeros[TRIAL_BYTES];
    struct statvfs room;
    int error = 0;

    if (statvfs(directory, &room) < 0)
        return errno;
    if (room.f_blocks > 0 && (uint64_t)room.f_bavail * room.f_frsize < trial->room_bytes)
        return ENOSPC;
    int flags = O_WRONLY | O_CLOEXEC | (trial->syncs && trial->at != HINDRANCE_OWN_FILES ? O_DSYNC : 0);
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

/* The second job also records whether the device's counters notice its write. */
static int disk_trial_write(const char *directory, struct disk_results *trial)
{
    if (!trial->through)
        return disk_trial_write_file(directory, trial);
    if (!disk_trial_is_at_data_disk(trial))
        return 0;
    const struct disk_counters before = disk_counters_read(trial->device, clock_boot_us());
    const int error = disk_trial_write_file(directory, trial);
    const struct disk_counters after = disk_counters_read(trial->device, clock_boot_us());
    _Atomic enum disk_proof *proof = disk_trial_find_proof(trial);
    if (proof && !error && !trial->took_bytes)
        *proof = disk_counters_prove(*proof, &before, &after);
    return error;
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
    if (disk_trial_is_at_data_disk(results))
        results->has_data_disk = true;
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
    if (!results->through)
        disk_trial_try(results, HINDRANCE_OWN_FILES, results->runtime.text, "");
    results->room_bytes = ROOM_BYTES;
    if (!results->through)
        disk_trial_try(results, HINDRANCE_OWN_FILES, results->state.text, "");
    if (!data_directory)
        return;
    disk_trial_try(results, HINDRANCE_DISK, data_directory, "");
    results->data_device = results->device;
    disk_trial_try(results, HINDRANCE_DISK, data_directory, "/base");
    if (results->through)
        return;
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

/* The tablespaces to which this trial has written. */
struct disk_tried {
    dev_t devices[DEVICES_MAX];
    size_t count;
    struct path version; /* the name of the last one's directory */
};

static bool disk_trial_has_tried(const struct disk_tried *tried, dev_t device)
{
    for (size_t i = 0; i < tried->count; i++)
        if (tried->devices[i] == device)
            return true;
    return false;
}

/*
 * A tablespace whose disk is not mounted lacks the directory of its version. If its device has just taken a write, only
 * a quota could refuse one that access() permits. That is left to the tablespace's turn.
 */
static void disk_trial_try_tablespace(struct disk_results *results, struct disk_tried *tried, const char *link,
                                      bool has_turn)
{
    glob_t versions = { 0 };

    results->child = gettid();
    if (!disk_trial_go_to(results, HINDRANCE_TABLESPACE, link, ""))
        return;
    const bool is_known = disk_trial_has_tried(tried, results->device);
    if (is_known && !has_turn && access(path_in(link, tried->version.text).text, R_OK | W_OK | X_OK) == 0)
        return;
    if (glob(path_of("%s/PG_*", link).text, GLOB_NOESCAPE, NULL, &versions) == 0) {
        const char *version = versions.gl_pathv[versions.gl_pathc - 1];
        results->complete = disk_trial_in_child(disk_trial_try_version, results, version);
        tried->version = path_of("%s", path_name(version));
        if (!is_known && tried->count < DEVICES_MAX)
            tried->devices[tried->count++] = results->device;
    } else {
        disk_trial_note(results, ENOENT);
    }
    globfree(&versions);
}

/* On a host that allows no more threads, the loop is the caller. It could start no process either. */
static void disk_trial_run(void *job)
{
    struct disk_results *results = job;
    const char *data_directory = results->data.text[0] ? results->data.text : NULL;
    struct disk_tried tried = { 0 };
    glob_t links = { 0 };

    results->device = 0;
    results->complete = disk_trial_in_child(disk_trial_try_main, results, data_directory);
    if (!results->complete || !data_directory)
        return;
    (void)glob(path_of("%s/pg_tblspc/[0-9]*", data_directory).text, GLOB_NOESCAPE, NULL, &links);
    const size_t rounds = (links.gl_pathc + TRIED_IN_ROUND - 1) / TRIED_IN_ROUND;
    for (size_t i = 0; i < links.gl_pathc && results->complete; i++)
        disk_trial_try_tablespace(results, &tried, links.gl_pathv[i],
                                  i % rounds == results->round % rounds ||
                                      strcmp(links.gl_pathv[i], results->failed.text) == 0);
    globfree(&links);
}

static void disk_trial_describe(char text[TEXT_SIZE], enum hindrance kind, const char *path, int error)
{
    const char *whose = kind == HINDRANCE_DISK        ? "PostgreSQL cannot write"
                        : kind == HINDRANCE_OWN_FILES ? "raftmgrd cannot write"
                                                      : "a tablespace takes no writes";
    char reason[128];

    text[0] = '\0';
    /* That is no fault of the disk. It is named once, and KIND_SESSION or a login shows whether PostgreSQL suffers. */
    if (err_is_shortage(error) && kind != HINDRANCE_OWN_FILES)
        return;
    if (err_is_shortage(error))
        (void)text_print(text, TEXT_SIZE, "raftmgrd cannot use its files: %s. Check the %s",
                         strerror_r(error, reason, sizeof reason),
                         error == ENFILE   ? "host's open files and their limit (\"sysctl fs.file-nr\")"
                         : error == EMFILE ? "limit of its process (\"prlimit\")"
                                           : "host's memory (\"free\", \"dmesg\")");
    else if (error == ENOSPC)
        (void)text_print(text, TEXT_SIZE, "%s: no disk space is left in %s. Free some space (\"df -h\")", whose, path);
    else if (error == NO_FILES)
        (void)text_print(text, TEXT_SIZE, "%s: the file system of %s takes no more files. Remove some (\"df -i\")",
                         whose, path);
    else if (error)
        (void)text_print(text, TEXT_SIZE, "%s in %s: %s. Repair its %s", whose, path,
                         error == NO_ANSWER ? "it does not answer" : strerror_r(error, reason, sizeof reason),
                         error == EDQUOT   ? "quota (\"quota -s\")"
                         : error == EACCES ? "owner and mode (\"ls -ld\")"
                                           : "mount (\"findmnt\", \"dmesg\")");
}

static enum disk_proof disk_trial_recall_proof(const struct disk_trial *trial, dev_t device)
{
    const struct disk_results *results = trial->through.results;

    for (size_t i = 0; results && i < PROOFS_MAX; i++)
        if (results->proofs[i].device == device)
            return results->proofs[i].proof;
    return DISK_PROOF_NONE;
}

/* Reads the counters of the device for which the job waits. The first reading of a trial only serves the second. */
static void disk_trial_count(const struct disk_trial *trial, struct disk_job *job, int64_t now_us)
{
    const struct disk_counters before = job->counters;
    const bool is_first = job->counted_us == job->begun_us;

    if (now_us - job->counted_us < EVERY_US)
        return;
    job->counted_us = now_us;
    job->counters = disk_counters_read(job->results->device, now_us);
    if (disk_counters_show_writes(&before, &job->counters))
        job->moved_us = now_us;
    const enum disk_proof proof = disk_trial_recall_proof(trial, before.device);
    job->work.stands = disk_counters_show_no_work(proof, &before, &job->counters);
    job->writes.stands = disk_counters_show_no_write(proof, &before, &job->counters);
    if (!job->work.stands && !is_first)
        job->work.since_us = now_us;
    if (!job->writes.stands && !is_first)
        job->writes.since_us = now_us;
}

/*
 * Returns whether the job's disk is known to have done no such work for so long. The disk of a frozen file system does
 * none either. If the kernel does not name the wait, only a usual trial that has passed since then rules a freeze out.
 */
static bool disk_trial_stands(const struct disk_trial *trial, const struct disk_job *job,
                              const struct disk_standstill *still, int64_t limit_us, int64_t now_us)
{
    if (!job->runs || !still->stands || job->counters.device != job->results->device ||
        now_us - still->since_us <= limit_us)
        return false;
    const enum wait_channel channel = wait_channel_read(job->results->child);
    if (channel == CHANNEL_UNKNOWN)
        return trial->usual.answered_us > still->since_us + EVERY_US;
    return channel != CHANNEL_FROZEN;
}

/* Notes the results so far. hangs: the place that is being tried does not answer. dead: its disk is known to be so. */
static void disk_trial_find(const struct disk_trial *trial, struct disk_job *job, bool hangs, bool dead)
{
    const struct disk_results *results = job->results;
    /* The state directory is tried first, so it would hide a dead data disk on which it lies. */
    const bool shares = dead && results->commits && results->at == HINDRANCE_OWN_FILES &&
                        results->device == results->data_device && results->device != results->wal_device;
    const char *needed = shares ? results->data.text : NULL;

    job->only_reads = hangs && !dead && results->through && results->at == HINDRANCE_DISK;
    job->tablespace_is_dead =
        (dead || (hangs && results->through)) && results->commits && results->at == HINDRANCE_TABLESPACE;
    if (job->tablespace_is_dead && trial->tablespace_is_needed)
        needed = results->places[HINDRANCE_TABLESPACE].path;
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        if (i == KIND_SESSION) /* this limit is the host's, so PostgreSQL has reached it too */
            (void)text_copy(job->findings[i], TEXT_SIZE,
                            results->places[HINDRANCE_DISK].error == ENFILE ? NO_SESSION : "");
        else if (needed && kinds[i] == HINDRANCE_DISK)
            disk_trial_describe(job->findings[i], kinds[i], needed, NO_ANSWER);
        else
            disk_trial_describe(job->findings[i], kinds[i], results->places[kinds[i]].path,
                                hangs && results->at == kinds[i] ? NO_ANSWER : results->places[kinds[i]].error);
    }
}

static void disk_trial_tell(struct disk_trial *trial, struct manager *manager)
{
    trial->tablespace_hangs = trial->usual.tablespace_is_dead || trial->through.tablespace_is_dead;
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
        manager_hindrance(manager, kinds[i],
                          trial->usual.findings[i][0] ? trial->usual.findings[i] : trial->through.findings[i]);
    manager_spare_disk(manager,
                       trial->through.only_reads && !trial->client_is_stuck && !trial->usual.findings[KIND_DISK][0]);
}

/*
 * Looks at a job that runs, and returns whether it has ended. A disk that completes writes is only slow. A standby
 * reports after half of the time, so that the leader knows of it before it replaces a primary whose disk has stopped at
 * the same moment.
 */
static bool disk_trial_watch(struct disk_trial *trial, struct disk_job *job, struct manager *manager, int64_t now_us)
{
    const struct cluster *cluster = manager_snapshot(manager).cluster;
    int64_t limit_us = cluster->cluster_id != 0 ? policy_stall_us(&cluster->policy) : STALL_MS_DEFAULT * INT64_C(1000);

    job->runs = !background_await(job->results, 0);
    if (manager_snapshot(manager).node->pg.state == PG_STANDBY)
        limit_us /= 2;
    if (job->runs)
        disk_trial_count(trial, job, now_us);
    else if (job->results->complete)
        job->answered_us = job->begun_us;
    const bool dead = disk_trial_stands(trial, job, &job->work, limit_us, now_us);
    const bool hangs = job->results->through ? disk_trial_stands(trial, job, &job->writes, limit_us, now_us)
                                             : now_us - job->moved_us > limit_us;
    if (job->runs ? hangs : job->results->complete) {
        disk_trial_find(trial, job, job->runs, dead);
        disk_trial_tell(trial, manager);
    }
    return !job->runs;
}

/* A place that has failed is tried through the cache at once, so that the cache cannot hide the failure. */
static bool disk_trial_sync_is_due(const struct disk_results *results, int64_t now_us)
{
    return !results || now_us - results->synced_us >= SYNC_EVERY_US || results->places[HINDRANCE_DISK].error ||
           results->places[HINDRANCE_TABLESPACE].error;
}

static void disk_trial_begin(struct disk_trial *trial, struct disk_job *job, const struct settings *settings,
                             const struct pg_status *pg, bool with_data, int64_t now_us)
{
    if (!job->results)
        job->results = background_new(sizeof *job->results, NULL);
    struct disk_results *results = job->results;
    results->through = job == &trial->through;
    results->runs = pg->state == PG_PRIMARY || pg->state == PG_STANDBY;
    results->commits = pg->state == PG_PRIMARY;
    /* A standby can stream for long beside a dead data disk, which its promotion would need. */
    results->syncs = results->through || (pg->state == PG_STANDBY && disk_trial_sync_is_due(results, now_us));
    results->synced_us = results->syncs ? now_us : results->synced_us;
    results->wal_device = trial->usual.results->wal_device;
    results->round++;
    results->failed =
        path_of("%s", results->places[HINDRANCE_TABLESPACE].error ? results->places[HINDRANCE_TABLESPACE].path : "");
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
        results->places[kinds[i]].error = 0;
    results->vacant = pg->volume_way == WAY_OF_VOLUME_CREATE;
    job->begun_us = job->moved_us = job->counted_us = now_us;
    job->counters.at_us = 0;
    job->work = job->writes = (struct disk_standstill){ .since_us = now_us };
    results->runtime = path_of("%s", settings->runtime_directory);
    results->state = path_of("%s", settings->state_directory);
    results->data = path_of("%s", with_data ? settings->data_directory : "");
    job->runs = true;
    background_start(results, disk_trial_run);
}

static void disk_trial_turn_through(struct disk_trial *trial, const struct settings *settings, struct manager *manager,
                                    bool with_data, int64_t now_us)
{
    const struct pg_status *pg = &manager_snapshot(manager).node->pg;
    struct disk_job *job = &trial->through;

    if (job->runs)
        (void)disk_trial_watch(trial, job, manager, now_us);
    else if (pg->state != PG_PRIMARY || !with_data || !trial->usual.results || !trial->usual.results->has_data_disk)
        *job = (struct disk_job){ .results = job->results }; /* the next usual trial withdraws its findings */
    else if (now_us - job->begun_us >= EVERY_US && disk_trial_sync_is_due(job->results, now_us))
        disk_trial_begin(trial, job, settings, pg, true, now_us);
}

bool disk_trial_turn(struct disk_trial *trial, const struct settings *settings, struct manager *manager, bool with_data,
                     int64_t now_us)
{
    struct disk_job *job = &trial->usual;

    disk_trial_turn_through(trial, settings, manager, with_data, now_us);
    if (job->runs)
        return disk_trial_watch(trial, job, manager, now_us);
    bool seldom =
        settings->node_kind == NODE_WITNESS && job->results && !job->results->places[HINDRANCE_OWN_FILES].error;
    if (job->begun_us == 0 || now_us - job->begun_us >= (seldom ? WITNESS_EVERY_US : EVERY_US))
        disk_trial_begin(trial, job, settings, &manager_snapshot(manager).node->pg, with_data, now_us);
    return false;
}
