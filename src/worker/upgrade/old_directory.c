/*
 * old_directory.c - lends the maker's data directory to pg_upgrade, and takes it back.
 *
 * pg_upgrade needs it without standby.signal, starts a server on it, and renames its pg_control. A note is durable
 * before any of that, and says which system it is about. All processes that pg_upgrade starts inherit a lock, so the
 * way back knows when the last one is gone, also one that was just being started when the worker was killed.
 */
#include "worker/upgrade/parts.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/file.h"
#include "base/state_file.h"
#include "base/tree.h"
#include "pg/connections/postmaster.h"
#include "pg/files/data_directory.h"
#include "pg/files/settings_file.h"
#include "pg/files/signal_files.h"
#include "pg/files/wal.h"
#include "worker/candidate.h"

#define STOP_POLL_US 20000
#define STOP_FAST_POLLS 3000 /* then a server is told to quit at once */
#define STOP_POLLS_MAX 6000
#define SLOT_BYTES_MAX 1024

static struct path old_directory_file(const struct work *work, const char *name)
{
    return path_of("%s/upgrade-%s", work->home.text, name);
}

int old_directory_check_seal(const struct work *work, uint32_t state, struct err *err)
{
    const char *data = work->config.data_directory;
    const struct wal_point *seal = &work->order.seal;
    struct control control;
    struct lsn end = { 0 };

    int failed = control_read(data, &control, err);
    if (failed)
        return failed;
    if (control.state != state)
        return err_set(err, ERR_REFUSED, "the old server has not stopped cleanly%s",
                       state == CONTROL_SHUT_DOWN ? "" : " as a standby");
    failed = control_end(data, &control, &end, err);
    if (failed || (end.at == seal->lsn.at && control.timeline.no == seal->timeline.no && control.minimum.at <= end.at))
        return failed;
    return err_set(err, ERR_REFUSED,
                   "the old server's last checkpoint ends at " LSN_FORMAT " on timeline %" PRIu32
                   ", and the primary has stopped at " LSN_FORMAT " on timeline %" PRIu32,
                   LSN_PARTS(end), control.timeline.no, LSN_PARTS(seal->lsn), seal->timeline.no);
}

static int old_directory_show_slots(const struct work *work, struct err *err)
{
    const char *data = work->config.data_directory;
    AUTO(folder) kept = { 0 };

    int failed = folder_open(&kept, old_directory_file(work, "slots").text, err);
    while (!failed && folder_next(&kept)) {
        const struct path path = path_of("%s/pg_replslot/%s/state", data, kept.name);
        AUTO(buf) state = { .max = SLOT_BYTES_MAX };
        if (file_exists(path.text) && (failed = file_read(kept.path.text, &state, err)) == 0)
            failed = data_directory_write(data, path.text, state.bytes, state.length, err);
    }
    return failed;
}

static int old_directory_lend(const struct upgrade *upgrade, struct err *err)
{
    const struct work *work = upgrade->work;
    const struct path slots = old_directory_file(work, "slots");
    struct control control;

    int failed = control_read(upgrade->old_data, &control, err);
    if (!failed)
        failed = tree_remove(slots.text, 0, err);
    if (!failed)
        failed = file_make_directory(slots.text, 0700, err);
    if (!failed)
        failed = state_file_write(old_directory_file(work, "lent").text,
                                  text_of("system %" PRIx64 "\n", control.system_identifier).text, NULL, err);
    if (!failed)
        failed = settings_file_write_latch(&work->config, err);
    /* With it, the old server would delete its unlogged tables, and pg_upgrade would miss their files. */
    return failed ? failed : signal_files_remove_standby(upgrade->old_data, err);
}

/* Clients may have made a slot or filled a table since CHECK. This server reads no logged table of theirs. */
static int old_directory_compare(struct upgrade *upgrade, struct err *err)
{
    struct local_login old;

    work_progress("checking the stopped primary");
    int failed = private_start(upgrade, PRIVATE_OLD, &old, err);
    if (failed)
        return failed;
    failed = differences_of_primary(upgrade, &old, err);
    int running = private_stop(upgrade, PRIVATE_OLD, failed ? NULL : err);
    return failed ? failed : running;
}

int old_directory_upgrade(struct upgrade *upgrade, struct err *err)
{
    const struct path path = old_directory_file(upgrade->work, "lock");
    int lock = open(path.text, O_RDWR | O_CREAT, 0600); /* NOLINT(android-cloexec-open): to be inherited */

    int failed = lock < 0 || flock(lock, LOCK_EX | LOCK_NB) < 0
                     ? err_set_errno(err, errno, "could not lock '%s'", path.text)
                     : old_directory_lend(upgrade, err);
    if (!failed)
        failed = old_directory_compare(upgrade, err);
    bool goes_on = !failed && !upgrade->work->result.refusals[0];
    if (goes_on)
        failed = slots_hide(upgrade, old_directory_file(upgrade->work, "slots").text, err);
    if (goes_on && !failed)
        failed = pg_upgrade_run(upgrade, NULL, err);
    if (goes_on && !failed)
        failed = stale_disable_indexes(upgrade, err);
    if (goes_on && !failed)
        failed = slots_complete(upgrade, err);
    if (!failed) /* the candidate gets the physical slots that it finds here */
        failed = old_directory_show_slots(upgrade->work, err);
    if (lock >= 0)
        (void)close(lock);
    return failed;
}

/* Only a server that has the private socket is pg_upgrade's. */
static void old_directory_signal_server(const struct work *work, const char *data, int number)
{
    struct postmaster_file server;

    if (postmaster_read(data, &server) && strcmp(server.socket_directory, candidate_socket_directory(work).text) == 0 &&
        file_is_same(data, path_of("/proc/%d/cwd", (int)server.pid).text))
        (void)kill(server.pid, number);
}

static int old_directory_end_processes(const struct work *work, struct err *err)
{
    const struct path path = old_directory_file(work, "lock");
    struct places places;
    bool has_candidate = places_find(work, &places, NULL) == 0;
    int lock = open(path.text, O_RDWR | O_CLOEXEC);
    int polls = 0;

    if (lock < 0)
        return errno == ENOENT ? 0 : err_set_errno(err, errno, "could not open file '%s'", path.text);
    for (; polls < STOP_POLLS_MAX && flock(lock, LOCK_EX | LOCK_NB) < 0; polls++) {
        old_directory_signal_server(work, work->config.data_directory, polls < STOP_FAST_POLLS ? SIGINT : SIGQUIT);
        if (has_candidate)
            old_directory_signal_server(work, places.data.text, SIGQUIT);
        (void)usleep(STOP_POLL_US);
    }
    (void)close(lock);
    if (polls < STOP_POLLS_MAX)
        return 0;
    return err_set(err, ERR_TIMEOUT, "processes of pg_upgrade do not end: end those that have '%s' open", path.text);
}

static bool old_directory_is_of(const char *control_file, uint64_t system_identifier)
{
    struct control control;

    return control_read_file(control_file, &control, NULL) == 0 && control.system_identifier == system_identifier;
}

int upgrade_undo(struct work *work, struct err *err)
{
    const char *data = work->config.data_directory;
    const struct path note = old_directory_file(work, "lent");
    const struct path control = control_path(data);
    const struct path renamed = path_of("%s.old", control.text);
    AUTO(buf) text = { 0 };
    uint64_t system = 0;

    int failed = state_file_read(note.text, &text, err);
    if (failed)
        return failed == -ERR_NOT_FOUND ? 0 : failed;
    (void)state_file_number(&text, "system", &system);
    failed = old_directory_end_processes(work, err);
    if (failed)
        return failed;
    /* After a SWITCH the data directory is of another system, and nothing is given back. */
    bool is_renamed = !file_exists(control.text) && old_directory_is_of(renamed.text, system);
    if (is_renamed || old_directory_is_of(control.text, system)) {
        failed = signal_files_make_standby(data, err);
        if (!failed) /* an earlier try may have made that file, and died before its sync */
            failed = file_sync_dir(data, err);
        if (!failed)
            failed = old_directory_show_slots(work, err);
        if (!failed && is_renamed)
            failed = file_rename(renamed.text, control.text, 0, err);
        if (!failed)
            failed = file_sync_parent(control.text, err);
    }
    return failed ? failed : file_remove(note.text, err);
}
