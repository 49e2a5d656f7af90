/* disk_trial.c - see disk_trial.h. */
#include "daemon/keepers/disk_trial.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"
#include "base/linux.h"
#include "base/text.h"

#define EVERY_US INT64_C(2000000)
#define WITNESS_EVERY_US INT64_C(10000000)
#define SYNC_EVERY_US INT64_C(15000000)
#define ROOM_BYTES 1048576             /* for an unprivileged user: a table grows by up to half of it at once */
#define TRIAL_BYTES 32768              /* a quota shows only in a write */
#define TRIAL_NAME "pgsql_tmp.raftmgr" /* pg_basebackup and pg_rewind pass over it */
#define NO_FILES (-1)                  /* beside the values of errno */
#define NO_ANSWER (-2)

struct disk_results {
    bool runs;                  /* the server. Otherwise a missing directory is named by whatever needs it */
    bool vacant;                /* the tablespaces that are missing have no tables, so no commit needs them */
    bool syncs;                 /* the trial of the data goes beyond the kernel's cache */
    int64_t synced_us;          /* when the last such trial began */
    volatile enum hindrance at; /* what the child tries now */
    uint64_t room_bytes;        /* how much must be free there, */
    volatile dev_t device;      /* and on which device that is; 0: not known */
    struct {
        char path[PATH_MAX];
        int error;
    } places[HINDRANCE_COUNT];
};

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
    for (int i = 0; i < 2 && !error; i++) /* a write that is cut short has no error */
        error = write(fd, zeros, sizeof zeros) < 0 ? errno : 0;
    return close(fd) < 0 && !error ? errno : error;
}

/* The first failure of a kind stays. A tablespace whose disk is not mounted lacks the directory of its version. */
static void disk_trial_try(struct disk_results *results, enum hindrance kind, const char *directory, const char *below)
{
    char *path = results->places[kind].path;
    glob_t versions = { 0 };
    struct stat found;

    if (results->places[kind].error)
        return;
    (void)snprintf(path, PATH_MAX, "%s%s", directory, below);
    results->at = kind;
    results->device = 0;
    if (stat(path, &found) == 0)
        results->device = found.st_dev;
    if (kind != HINDRANCE_TABLESPACE)
        results->places[kind].error = disk_trial_write(path, results);
    else if (glob(path_of("%s/PG_*", path).text, GLOB_NOESCAPE, NULL, &versions) == 0)
        results->places[kind].error = disk_trial_write(versions.gl_pathv[versions.gl_pathc - 1], results);
    else
        results->places[kind].error = ENOENT;
    globfree(&versions);
    if (results->places[kind].error == ENOENT && (!results->runs || (kind == HINDRANCE_TABLESPACE && results->vacant)))
        results->places[kind].error = 0;
}

static void disk_trial_run(struct disk_results *results, const struct settings *settings, bool with_data)
{
    glob_t links = { 0 };

    (void)close_range(0, UINT_MAX, 0); /* locks and sockets must end with the daemon */
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)prctl(PR_SET_NAME, "raftmgr-disks");
    results->room_bytes = 0; /* the files in the runtime directory do not grow */
    disk_trial_try(results, HINDRANCE_OWN_FILES, settings->runtime_directory, "");
    results->room_bytes = ROOM_BYTES;
    disk_trial_try(results, HINDRANCE_OWN_FILES, settings->state_directory, "");
    if (!with_data)
        return;
    disk_trial_try(results, HINDRANCE_DISK, settings->data_directory, "");
    disk_trial_try(results, HINDRANCE_DISK, settings->data_directory, "/base");
    disk_trial_try(results, HINDRANCE_DISK, settings->data_directory, "/pg_wal");
    (void)glob(path_of("%s/pg_tblspc/[0-9]*", settings->data_directory).text, GLOB_NOESCAPE, NULL, &links);
    for (size_t i = 0; i < links.gl_pathc; i++)
        disk_trial_try(results, HINDRANCE_TABLESPACE, links.gl_pathv[i], "");
    globfree(&links);
}

/* The child must run no signal handler of the daemon. */
static pid_t disk_trial_begin(struct disk_results *results, const struct settings *settings, bool with_data)
{
    sigset_t all;
    sigset_t before;

    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    pid_t child = fork();
    if (child == 0) {
        disk_trial_run(results, settings, with_data);
        _exit(0);
    }
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    return child > 0 ? child : 0;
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

bool disk_trial_turn(struct disk_trial *trial, const struct settings *settings, struct manager *manager, bool with_data,
                     int64_t now_us)
{
    static const enum hindrance kinds[] = { HINDRANCE_OWN_FILES, HINDRANCE_DISK, HINDRANCE_TABLESPACE };
    enum pg_state state = manager_snapshot(manager).node->pg.state;
    struct disk_results *results = trial->results;

    if (trial->child != 0) {
        bool ended = waitpid(trial->child, NULL, WNOHANG) != 0;
        bool hangs = !ended && disk_trial_hangs(trial, manager_snapshot(manager).cluster, state == PG_STANDBY, now_us);
        for (size_t i = 0; i < ARRAY_LEN(kinds) && (ended || hangs); i++)
            disk_trial_tell(manager, kinds[i], results->places[kinds[i]].path,
                            hangs && results->at == kinds[i] ? NO_ANSWER : results->places[kinds[i]].error);
        trial->child = ended ? 0 : trial->child;
        return ended;
    }
    bool seldom = settings->node_kind == NODE_WITNESS && results && !results->places[HINDRANCE_OWN_FILES].error;
    if (trial->begun_us != 0 && now_us - trial->begun_us < (seldom ? WITNESS_EVERY_US : EVERY_US))
        return false;
    if (!results) {
        results = trial->results =
            mmap(NULL, sizeof *results, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
        assert(results != MAP_FAILED); /* out of memory */
    }
    /* A standby can stream for long beside a dead data disk, which its promotion would need. */
    results->syncs =
        state == PG_STANDBY && (now_us - results->synced_us >= SYNC_EVERY_US || results->places[HINDRANCE_DISK].error ||
                                results->places[HINDRANCE_TABLESPACE].error);
    results->synced_us = results->syncs ? now_us : results->synced_us;
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
        results->places[kinds[i]].error = 0;
    results->runs = state == PG_PRIMARY || state == PG_STANDBY;
    results->vacant = manager_snapshot(manager).node->pg.volume_way == WAY_OF_VOLUME_CREATE;
    trial->begun_us = trial->moved_us = now_us;
    trial->counters.at_us = 0;
    trial->child = disk_trial_begin(results, settings, with_data);
    return trial->child == 0;
}
