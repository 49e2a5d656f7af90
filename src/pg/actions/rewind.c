/*
 * rewind.c - ACT_REWIND. The worker does it (worker/rewind/), but only the daemon starts a server. So the worker ends
 * at a server that was not shut down, and runs again when that is prepared here.
 *
 * pg_rewind takes the end of the server's WAL from the control file, and so demands a shutdown. It cannot recover the
 * server itself beside standby.signal (R16). A start as a standby and a shutdown do that, but they replay the WAL that
 * the rewound server replays once more.
 *
 * For a former primary that replay is in vain. It meets no newer checkpoint, so its shutdown makes no restartpoint and
 * writes no page. What it leaves is the synced files, and a control file with the end of the WAL. So if pg_waldump has
 * found that end, both are made here without a server (G7.12).
 */
#include <signal.h>

#include "base/background.h"
#include "pg/actions/in_worker.h"
#include "pg/actions/procedures.h"
#include "pg/actions/server.h"
#include "pg/connections/postmaster.h"
#include "pg/connections/programs.h"
#include "pg/files/data_directory.h"
#include "pg/files/data_sync.h"
#include "pg/files/restored.h"
#include "pg/status/server_log.h"
#include "pg/status/wal_end.h"

#define CHECK_EVERY_MS 10

/* A background job, because both counting the files and syncfs() may wait for a disk. */
struct flush {
    struct path data_directory;
    bool tried; /* false: there are few files, so each is flushed separately */
    bool failed;
};

struct crashed {
    bool noted; /* the control file has the end of the WAL, so no server is needed */
    struct flush *flush;
};

static void rewind_crashed_release(void *state)
{
    background_drop(((struct crashed *)state)->flush);
}

static bool rewind_is_crashed(const struct action *action)
{
    return action->crashed;
}

static bool rewind_needs_server(const struct action *action)
{
    const struct crashed *crashed = action->state;
    return action->crashed && !crashed->noted;
}

/* --- without a server --- */

/*
 * A server without a checkpoint since its promotion has a minimum, and its pages may be older than the last common
 * checkpoint. At the end of a segment, pg_waldump may have stopped within a record.
 */
static bool rewind_crashed_knows_end(const struct action *action)
{
    const char *data_directory = action->config->data_directory;
    const struct wal_end *found = &action->probe->wal_end;
    struct control control;
    uint64_t segment_bytes = 1;

    return action->what.twin == TWIN_NO && wal_end_of_stopped(action->probe) &&
           control_read(data_directory, &control, NULL) == 0 && control.state == CONTROL_IN_PRODUCTION &&
           control.minimum.at == 0 && control.backup_start.at == 0 && !restored_is_unstarted(action->config) &&
           found->timeline.no == control.timeline.no && lsn_cmp(found->end, control.checkpoint) > 0 &&
           wal_segment_bytes(data_directory, &segment_bytes, NULL) == 0 && found->end.at % segment_bytes != 0;
}

/* After a failure the server recovers. */
static int rewind_crashed_note_synced(struct action *action, bool synced)
{
    struct crashed *crashed = action->state;

    if (synced && rewind_crashed_knows_end(action))
        crashed->noted = control_note_recovered(action->config->data_directory, action->probe->wal_end.end, NULL) == 0;
    return 0;
}

static int rewind_crashed_synced(struct action *action, const struct child_end *end, struct err *err)
{
    (void)err;
    return rewind_crashed_note_synced(action, !end->problem[0]);
}

static void rewind_crashed_flush(void *job)
{
    struct flush *flush = job;

    flush->tried = data_sync_prefers_syncfs(flush->data_directory.text);
    flush->failed = flush->tried && data_sync_file_systems(flush->data_directory.text, NULL) < 0;
}

static int rewind_crashed_await_flush(struct action *action, struct err *err)
{
    struct crashed *crashed = action->state;
    char program[PROGRAM_PATH_SIZE];

    (void)err;
    if (!background_await(crashed->flush, 0))
        return action_later(action, CHECK_EVERY_MS, rewind_crashed_await_flush);
    if (crashed->flush->tried)
        return rewind_crashed_note_synced(action, !crashed->flush->failed);
    const char *const argv[] = { action_program(action, "initdb", program), "--sync-only", "--pgdata",
                                 action->config->data_directory, NULL };
    return action_run(action, argv, NULL, rewind_crashed_synced);
}

static int rewind_crashed_note_end(struct action *action, struct err *err)
{
    struct crashed *crashed = action->state;

    if (!rewind_crashed_knows_end(action))
        return 0;
    crashed->flush = background_new(sizeof *crashed->flush, NULL);
    crashed->flush->data_directory = path_of("%s", action->config->data_directory);
    background_start(crashed->flush, rewind_crashed_flush);
    return rewind_crashed_await_flush(action, err);
}

/* --- by a start as a standby --- */

static int rewind_crashed_await_recovery(struct action *action, struct err *err)
{
    char reason[TEXT_SIZE];

    if (server_ended(action)) {
        server_log_explain(action->probe, reason, sizeof reason);
        return err_set(err, ERR_REJOIN, "the server could not recover: %s", reason);
    }
    if (probe_find_postmaster(action->probe))
        action_watch_replay(action);
    if (probe_server_is_up(action->probe))
        return 0;
    return action_later(action, CHECK_EVERY_MS, rewind_crashed_await_recovery);
}

/* No client can connect to this server: it has no TCP address, and its socket is in raftmgr's own directory. The
 * archive may have the new primary's timeline already, which this server cannot follow. */
static int rewind_crashed_recover(struct action *action, struct err *err)
{
    char sockets[FILE_PATH_SIZE];
    const char *extra[] = { "-c", "listen_addresses=",
                            "-c", sockets,
                            "-c", "unix_socket_permissions=0700",
                            "-c", "recovery_target_timeline=current",
                            NULL };

    action->replayed.at = 0; /* a primary's old position is its end */
    action->progress.wait = COPY_WAITS_RECOVERY;
    (void)snprintf(sockets, sizeof sockets, "unix_socket_directories=%s", action->config->runtime_directory);
    int failed = server_start(action, extra, err);
    return failed ? failed : rewind_crashed_await_recovery(action, err);
}

static int rewind_crashed_await_shutdown(struct action *action, struct err *err)
{
    struct control control;

    if (!server_ended(action) || instance_count(&action->probe->instance, err) != 0)
        return action_later(action, CHECK_EVERY_MS, rewind_crashed_await_shutdown);
    int failed = control_read(action->config->data_directory, &control, err);
    if (failed)
        return failed;
    if (control.state != CONTROL_SHUT_DOWN_IN_RECOVERY && control.state != CONTROL_SHUT_DOWN)
        return err_set(err, ERR_REJOIN, "the server did not shut down in good order");
    return 0;
}

static int rewind_crashed_shut_down(struct action *action, struct err *err)
{
    (void)probe_signal_postmaster(action->probe, SIGINT);
    return rewind_crashed_await_shutdown(action, err);
}

static const struct step rewind_steps[] = {
    { "checking the data directory", in_worker_run, ALWAYS },
    { "noting the end of the crashed server's WAL", rewind_crashed_note_end, rewind_is_crashed },
    { "recovering the crashed server", rewind_crashed_recover, rewind_needs_server },
    { "shutting the recovered server down", rewind_crashed_shut_down, rewind_needs_server },
    { "asking for restore_command", in_worker_run, rewind_is_crashed },
};

const struct procedure rewind_procedure = { rewind_steps, ARRAY_LEN(rewind_steps), sizeof(struct crashed),
                                            rewind_crashed_release };
