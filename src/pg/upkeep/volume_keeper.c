/* volume_keeper.c - see volume_keeper.h. */
#include "pg/upkeep/volume_keeper.h"

#include <unistd.h>

#include "base/background.h"
#include "base/clock.h"
#include "base/disk_child.h"
#include "base/file.h"
#include "base/shell.h"
#include "base/text.h"
#include "pg/files/clone_paths.h"
#include "pg/files/data_directory.h"
#include "pg/files/restored.h"
#include "pg/files/volume_stamps.h"
#include "pg/upkeep/upkeep.h"

#define SECOND_US INT64_C(1000000)
#define READ_EVERY_US INT64_C(50000)
#define WRITE_EVERY_US (2 * SECOND_US) /* between checkpoints, while WAL is written or replayed */
#define ROUND_US (5 * SECOND_US)
#define PATIENCE_US (2 * SECOND_US) /* a status that needs the result of the check waits so long */
#define TOLERATED_US SECOND_US      /* a standby goes on so long with a fault that damages nothing */
#define WRITER_US INT64_C(300000)   /* the check of a stopped server waits so long for stamps that are being written */
#define COMMAND_BYTES_MAX 180       /* leaves room for a sentence in the same problem */
#define AGAIN_US 20000
#define DROP_TRIES 25

struct volume_job {
    struct volume_scan scan;
    bool beside_writer; /* the stamps were advancing when it began */
    bool starved;       /* the host lacked the memory or the descriptors for the scan */
    bool failed;
};

/* --- the threads --- */

static void volume_job_release(void *job)
{
    volume_scan_release(&((struct volume_job *)job)->scan);
}

/* DROP TABLESPACE removes the directories first, and the link a moment later. True if the link goes in time. */
static bool volume_job_sees_drop(const struct volume_scan *scan)
{
    const struct path link = path_of("%s/pg_tblspc/%" PRIu32, scan->data_directory, scan->faulty.oid);
    struct stat unused;

    if (!scan->runs || !volume_fault_damages(scan->fault) || scan->faulty.oid == 0 || scan->faulty.found.data_born != 0)
        return false;
    for (unsigned i = 0; i < DROP_TRIES; i++) {
        if (lstat(link.text, &unused) < 0)
            return true;
        (void)usleep(AGAIN_US);
    }
    return false;
}

/* A scan is not atomic. If the server or the writer may have changed a directory, a second scan confirms the fault. */
static void volume_job_read(void *argument)
{
    struct volume_job *job = argument;
    struct volume_scan *scan = &job->scan;

    volume_stamps_scan(scan);
    if ((scan->valid && scan->fault == VOLUME_OK) || !(scan->runs || job->beside_writer))
        return;
    (void)usleep(AGAIN_US);
    volume_stamps_scan(scan);
    for (unsigned i = 0; i < VOLUMES_MAX && volume_job_sees_drop(scan); i++)
        volume_stamps_scan(scan);
    job->starved = file_host_is_short();
}

static bool volume_job_advance(void *scan)
{
    return volume_stamps_advance(scan, NULL) == 0;
}

/*
 * The child of an earlier daemon may make one late change. That leaves a stamp ahead of the record by one at most, as a
 * crash does, because no stamp advances further while that child exists.
 */
static void volume_job_write(void *argument)
{
    struct volume_job *job = argument;
    const struct path global = path_of("%s/global", job->scan.data_directory);
    const struct disk_child child = { .work = volume_job_advance, .argument = &job->scan, .exclusive = global.text };

    job->failed = !disk_child_run(&child);
}

/* --- checks --- */

/* A round lasts until its stamps have advanced, so that none is passed over. Without WAL it ends by the clock. */
static uint32_t volume_keeper_find_round(struct volume_keeper *keeper)
{
    const int64_t now_us = clock_boot_us();

    if (keeper->written_at_us > keeper->round_since_us || now_us - keeper->round_since_us >= ROUND_US) {
        keeper->round++;
        keeper->round_since_us = now_us;
    }
    return keeper->round;
}

static void volume_keeper_begin_read(struct probe *probe, struct volume_keeper *keeper, bool needed)
{
    struct volume_job *job = background_new(sizeof *job, volume_job_release);
    pid_t postmaster = probe->postmaster.pid;
    int64_t wait_us = postmaster == 0 ? keeper->written_at_us + WRITER_US - clock_boot_us() : 0;

    if (keeper->writer && background_await(keeper->writer, wait_us)) {
        keeper->write_failed = keeper->writer->failed;
        background_drop(keeper->writer);
        keeper->writer = NULL;
    }
    if (postmaster != 0 && postmaster != keeper->postmaster)
        keeper->server = volume_stamps_name_server(probe->config->data_directory, postmaster);
    (void)text_copy(job->scan.data_directory, PATH_SIZE, probe->config->data_directory);
    job->scan.node_id = probe->config->node_id;
    job->scan.server = postmaster != 0 || keeper->postmaster != 0 ? keeper->server : 0;
    job->scan.runs = postmaster != 0;
    job->scan.starts = probe->status.state == PG_STARTING;
    job->scan.round = needed || keeper->fault[0] ? 0 : volume_keeper_find_round(keeper);
    job->beside_writer = keeper->writer != NULL;
    keeper->postmaster = postmaster;
    keeper->reader = job;
    keeper->read_at_us = clock_boot_us();
    background_start(job, volume_job_read);
}

/*
 * The stamps of a stopped server advance only at the stop itself, because an operator may be moving a volume. But a
 * volume that was accepted for its content is recorded at once, because the next start changes that content.
 */
static bool volume_keeper_owes_stamps(const struct probe *probe, const struct volume_keeper *keeper,
                                      const struct volume_scan *scan)
{
    bool rested = clock_boot_us() - keeper->written_at_us >= WRITE_EVERY_US;

    if (scan->count == 0 || (keeper->write_failed && !rested) ||
        (probe->status.state != PG_PRIMARY && restored_is_unstarted(probe->config)) || !probe->status.conf_present)
        return false;
    if (!scan->runs)
        return scan->server != 0 || scan->tolerated;
    return scan->outdated || (rested && lsn_cmp(probe->status.replayed, keeper->written_for) != 0);
}

static void volume_keeper_advise_forgetting(struct volume_keeper *keeper, const char *data_directory,
                                            enum volume_way way)
{
    keeper->way = way;
    (void)text_print(keeper->command, TEXT_SIZE, "rm %s/global/pgsql_tmp.raftmgr-*", shell_word(data_directory).text);
}

/* With chown, root can run the command too. */
static void volume_keeper_advise_directory(struct volume_keeper *keeper, const struct volume_scan *scan)
{
    const struct path directory = path_of("%s/%s", scan->faulty.target, scan->version);

    keeper->way = WAY_OF_VOLUME_CREATE;
    if (text_print(keeper->command, TEXT_SIZE, "mkdir -p %s && chown %u %s", shell_word(directory.text).text,
                   (unsigned)geteuid(), shell_word(directory.text).text) > COMMAND_BYTES_MAX)
        (void)text_print(keeper->command, TEXT_SIZE, "mkdir -p %s", shell_word(directory.text).text);
}

/* No command helps a server whose volume cannot be read, or that lacks the WAL of its checkpoint. */
static void volume_keeper_advise(struct volume_keeper *keeper, const struct volume_scan *scan)
{
    const struct volume *volume = &scan->faulty;

    keeper->way = WAY_OF_VOLUME_NONE;
    if (scan->record_unreadable) {
        volume_keeper_advise_forgetting(keeper, scan->data_directory, WAY_OF_VOLUME_REPAIR);
    } else if ((scan->vacant || scan->fault == VOLUME_VACANT) && volume->oid != 0) {
        volume_keeper_advise_directory(keeper, scan);
    } else if (scan->fault == VOLUME_UNLINKED) {
        keeper->way = WAY_OF_VOLUME_REPAIR;
        (void)text_print(keeper->command, TEXT_SIZE, "ln -s %s %s/pg_tblspc/%" PRIu32, shell_word(volume->target).text,
                         shell_word(scan->data_directory).text, volume->oid);
    } else if (volume_fault_damages(scan->fault) && (volume->oid != 0 || volume->found.has_checkpoint)) {
        volume_keeper_advise_forgetting(keeper, scan->data_directory, WAY_OF_VOLUME_ACCEPT);
    }
}

static void volume_keeper_note_fault(struct volume_keeper *keeper, const struct volume_scan *scan)
{
    const struct volume *volume = &scan->faulty;
    /* A server that has ended since the last check can only have written to a directory that exists. */
    bool ran = scan->runs || (scan->server != 0 && volume->found.data_born != 0 && !volume->found.unlinked);

    if (!keeper->fault[0])
        keeper->fault_since_us = clock_boot_us();
    (void)text_print(keeper->fault, TEXT_SIZE, "the %s '%s' %s", volume->oid == 0 ? "WAL folder" : "tablespace",
                     path_brief(volume->target, 80).text, volume_fault_text(scan->fault));
    if (ran && volume_fault_damages(scan->fault))
        (void)text_copy(keeper->unsaved, TEXT_SIZE, keeper->fault);
}

/* Takes the reader's result if it comes within this time from its beginning. */
static bool volume_keeper_end_read(struct probe *probe, struct volume_keeper *keeper, int64_t within_us)
{
    struct volume_job *job = keeper->reader;

    if (!background_await(job, keeper->read_at_us + within_us - clock_boot_us()))
        return false;
    keeper->reader = NULL;
    if (job->starved && job->scan.runs && within_us == BACKGROUND_GLANCE_US) {
        background_drop(job); /* a routine check keeps what was known */
        return true;
    }
    keeper->fixed = job->scan.fixed;
    volume_keeper_advise(keeper, &job->scan);
    if (job->scan.fault != VOLUME_OK)
        volume_keeper_note_fault(keeper, &job->scan);
    else if (job->scan.valid)
        keeper->fault[0] = '\0';
    else if (!job->scan.runs)
        (void)text_copy(keeper->fault, TEXT_SIZE,
                        "PG_VERSION or a file in global/ of the data directory cannot be read");
    if (keeper->fault[0] || job->beside_writer || !volume_keeper_owes_stamps(probe, keeper, &job->scan)) {
        background_drop(job);
        return true;
    }
    keeper->writer = job;
    keeper->written_at_us = clock_boot_us();
    keeper->written_for = probe->status.replayed;
    background_start(job, volume_job_write);
    return true;
}

/* needed: only a check that begins now counts, and no answer is a fault. */
static void volume_keeper_read(struct probe *probe, struct volume_keeper *keeper, bool needed)
{
    int64_t within_us = needed ? PATIENCE_US : BACKGROUND_GLANCE_US;
    bool answers = !keeper->reader || volume_keeper_end_read(probe, keeper, within_us);

    if (answers && !volume_stamps_apply(probe->config->data_directory)) {
        keeper->fault[0] = '\0';
        keeper->way = WAY_OF_VOLUME_NONE;
        keeper->postmaster = 0;
    } else if (answers && (needed || clock_boot_us() - keeper->read_at_us >= READ_EVERY_US)) {
        volume_keeper_begin_read(probe, keeper, needed);
        answers = volume_keeper_end_read(probe, keeper, within_us);
    }
    if (needed && !answers)
        (void)text_copy(keeper->fault, TEXT_SIZE, "a tablespace or the WAL folder does not answer");
}

static bool volume_keeper_is_lost(struct volume_keeper *keeper, const char *data_directory, char ret_text[TEXT_SIZE])
{
    if (!keeper->unsaved[0])
        return volume_stamps_read_lost(data_directory, ret_text);
    (void)text_copy(ret_text, TEXT_SIZE, keeper->unsaved);
    if (volume_stamps_mark_lost(data_directory, keeper->unsaved, NULL) == 0)
        keeper->unsaved[0] = '\0';
    return true;
}

/* A primary with a fault that damages nothing goes on until a standby can take over (core/problems/hindrance.h). */
static void volume_keeper_judge(struct probe *probe, bool stopped)
{
    struct volume_keeper *keeper = &probe->upkeep->volume_keeper;
    struct pg_status *status = &probe->status;
    const char *data_directory = probe->config->data_directory;
    bool standby = status->state == PG_STANDBY;
    bool needed = stopped || (standby && status->conf.upstream == 0);
    struct err wal = { 0 };
    char lost[TEXT_SIZE];

    /* A backup that was copied file by file may contain the record, with the stamps of another moment. */
    if (stopped && restored_is_unstarted(probe->config))
        (void)volume_stamps_forget(data_directory, NULL);
    volume_keeper_read(probe, keeper, needed);
    const char *remedy = keeper->fixed ? "run " DISCARD_COMMAND : RUN_REINIT;
    /* Without its record, an empty tablespace cannot be told from a lost one. That is no reason to stop a server. */
    bool lasts =
        standby && keeper->way != WAY_OF_VOLUME_CREATE && clock_boot_us() - keeper->fault_since_us >= TOLERATED_US;
    status->volumes = VOLUMES_MISSING;
    if (volume_keeper_is_lost(keeper, data_directory, lost)) {
        status->volumes = VOLUMES_LOST;
        volume_keeper_advise_forgetting(keeper, data_directory, WAY_OF_VOLUME_ACCEPT);
        (void)text_print(status->volume_problem, TEXT_SIZE, "PostgreSQL has run without a volume (%s): %s",
                         path_brief(lost, 130).text, remedy);
    } else if (keeper->fault[0] && (needed || lasts)) {
        (void)text_print(status->volume_problem, TEXT_SIZE, "%s: mount or repair its volume. If that is lost, %s",
                         keeper->fault, remedy);
    } else if (stopped && data_directory_check_wal(data_directory, &wal) < 0) {
        (void)text_print(status->volume_problem, TEXT_SIZE, "%.180s. If it is lost, %s", wal.text, remedy);
    } else {
        status->volumes = VOLUMES_COMPLETE;
    }
    status->volume_way = status->volumes == VOLUMES_COMPLETE && keeper->fault[0] ? WAY_OF_VOLUME_NONE : keeper->way;
    (void)text_copy(status->volume_command, TEXT_SIZE, keeper->command);
}

void volume_keeper_follow(struct probe *probe, bool reworking)
{
    struct volume_keeper *keeper = &probe->upkeep->volume_keeper;

    if (!reworking && !probe->away && probe->status.state != PG_ABSENT) {
        volume_keeper_judge(probe, probe->status.state == PG_STOPPED);
        return;
    }
    background_drop(keeper->reader);
    keeper->reader = NULL;
    keeper->postmaster = 0;
    if (probe->status.state != PG_ABSENT)
        return;
    keeper->fault[0] = keeper->unsaved[0] = '\0';
    probe->status.volumes = VOLUMES_COMPLETE;
    probe->status.volume_way = keeper->way = WAY_OF_VOLUME_NONE;
}

int volume_keeper_check(struct probe *probe, struct err *err)
{
    volume_keeper_judge(probe, true);
    return probe->status.volumes == VOLUMES_COMPLETE ? 0
                                                     : err_set(err, ERR_REFUSED, "%s", probe->status.volume_problem);
}

void volume_keeper_end(struct volume_keeper *keeper)
{
    if (keeper->writer)
        (void)background_await(keeper->writer, PATIENCE_US);
    background_drop(keeper->writer);
    background_drop(keeper->reader);
    keeper->reader = keeper->writer = NULL;
}
