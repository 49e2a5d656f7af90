/*
 * confirm.c - a commit that has its record stays hidden until the standbys have it, whatever signals come.
 *
 * If PostgreSQL's wait for a synchronous standby is ended, the commit becomes visible. A client that repeats its
 * statement then sees the row, writes nothing, and is told that all is well, though a failover loses the row.
 *
 * Before SyncRepWaitForLSN() gives up for a cancel or a termination, it raises a warning. The commit is still hidden
 * then, and the process is still in the queue. So the wait goes on inside that warning. No signal is caught or blocked,
 * and a commit whose wait is not interrupted runs as without the module.
 *
 * A shutdown has to end the wait. Then the fence closes for all sessions, before the commit is visible. It opens when
 * the standbys have that position, or when none is required any more.
 */
#include "fence/parts.h"

#include <access/xlog.h>
#include <miscadmin.h>
#include <pgstat.h>
#include <postmaster/interrupt.h>
#include <replication/syncrep.h>
#include <replication/walsender.h>
#include <replication/walsender_private.h>
#include <storage/latch.h>
#include <storage/lwlock.h>
#include <storage/proc.h>
#include <tcop/pquery.h>
#include <tcop/tcopprot.h>
#include <utils/guc.h>
#if PG_VERSION_NUM >= 140000
#include <utils/wait_event.h>
#endif

#include <signal.h>

#define LOOK_EVERY_MS 200 /* neither a smart shutdown nor `rmctl detach` wakes the process */

#if PG_VERSION_NUM >= 190000
#define LOG_LEVEL log_min_messages[MyBackendType]
#else
#define LOG_LEVEL log_min_messages
#endif

static void outlast_interrupt(void *unused);

static ErrorContextCallback watcher = { .callback = outlast_interrupt };
static emit_log_hook_type next_log;
static int operators_level; /* log_min_messages, while this file has lowered it to WARNING; 0: it has not */

/* --- commits that are visible too early --- */

/* A session that has not reloaded yet cannot know. */
static bool standbys_may_be_required(void)
{
    return (SyncRepStandbyNames && SyncRepStandbyNames[0]) || ConfigReloadPending;
}

static bool standbys_have(XLogRecPtr position)
{
    if (!LWLockConditionalAcquire(SyncRepLock, LW_SHARED))
        return false;
    bool have = WalSndCtl->lsn[SYNC_REP_WAIT_FLUSH] >= position;
    LWLockRelease(SyncRepLock);
    return have;
}

bool fence_commits_are_confirmed(void)
{
    uint64 position = fence_shared->unconfirmed;

    if (likely(position == 0))
        return true;
    return (!standbys_may_be_required() || standbys_have(position)) &&
           atomic_compare_exchange_strong(&fence_shared->unconfirmed, &position, 0);
}

static void close_until_confirmed(XLogRecPtr position)
{
    uint64 before = fence_shared->unconfirmed;

    while (before < position && !atomic_compare_exchange_weak(&fence_shared->unconfirmed, &before, position))
        continue;
}

XLogRecPtr fence_confirm_flushed(void)
{
#if PG_VERSION_NUM >= 150000
    return GetFlushRecPtr(NULL);
#else
    return GetFlushRecPtr();
#endif
}

bool fence_confirm_covers(XLogRecPtr position)
{
    return !fence_shared->in_force || !standbys_may_be_required() || standbys_have(position);
}

void fence_confirm_await(XLogRecPtr position)
{
    while (!fence_confirm_covers(position)) {
        fence_output_dismiss();
        (void)WaitLatch(NULL, WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, LOOK_EVERY_MS / 4, WAIT_EVENT_SYNC_REP);
        CHECK_FOR_INTERRUPTS();
        if (ConfigReloadPending) {
            ConfigReloadPending = false;
            ProcessConfigFile(PGC_SIGHUP);
        }
    }
}

/* --- the wait --- */

/* Some handlers of SIGQUIT and SIGTERM raise a message. They end the process with its commit still hidden. */
static bool runs_in_signal_handler(void)
{
    sigset_t blocked;

    return sigprocmask(SIG_BLOCK, NULL, &blocked) == 0 && sigismember(&blocked, SIGTERM) == 1;
}

/* The statement or the worker goes on after this commit. Otherwise the error of a cancel would follow a good commit. */
static bool more_work_follows(void)
{
    if (!ActivePortal)
        return !MyProcPort;
    return ActivePortal->commandTag != CMDTAG_COMMIT_PREPARED && ActivePortal->commandTag != CMDTAG_ROLLBACK_PREPARED;
}

static void await_standbys(void)
{
    for (;;) {
        ResetLatch(MyLatch);
        if (MyProc->syncRepState != SYNC_REP_WAITING || !fence_shared->in_force)
            return;
        fence_output_dismiss();
        if (ProcDiePending && fence_server_shuts_down())
            break;
        if (WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_POSTMASTER_DEATH, LOOK_EVERY_MS, WAIT_EVENT_SYNC_REP) &
            WL_POSTMASTER_DEATH) {
            InterruptPending = ProcDiePending = true;
            whereToSendOutput = DestNone;
            break;
        }
    }
    close_until_confirmed(MyProc->waitLSN);
}

static bool wait_is_interrupted(void)
{
    return MyProc && MyProc->syncRepState != SYNC_REP_NOT_WAITING && fence_shared->in_force &&
           !runs_in_signal_handler();
}

/* Runs for each message. PostgreSQL has taken the cancel away by now, and keeps a termination for later. */
static void outlast_interrupt(void *unused)
{
    (void)unused;
    if (likely(!wait_is_interrupted()))
        return;
    await_standbys();
    QueryCancelPending = more_work_follows();
    InterruptPending = true;
}

/* --- the warning --- */

/* For the server's log, LOG lies between ERROR and FATAL. */
static int log_rank(int level)
{
    return level == LOG || level == LOG_SERVER_ONLY ? 2 * ERROR + 1 : 2 * level;
}

/*
 * A worker may end a prepared transaction without a statement, and so unwatched. After a cancel the warning is untrue.
 * After a termination it stays, because the client gets no other word.
 */
static void filter_log(ErrorData *message)
{
    outlast_interrupt(NULL);
    if (wait_is_interrupted() && MyProc->syncRepState == SYNC_REP_WAIT_COMPLETE && !ProcDiePending)
        message->output_to_server = message->output_to_client = false;
    if (operators_level && log_rank(message->elevel) < log_rank(operators_level))
        message->output_to_server = false;
    if (message->output_to_server && next_log)
        next_log(message);
}

/*
 * PostgreSQL does not raise a warning that nobody would get, hence the level. No library that is loaded later can come
 * between the warning and its context callbacks, as one can with the hook of the log. An error empties that list.
 */
void fence_confirm_watch(void)
{
    if (log_rank(LOG_LEVEL) > log_rank(WARNING)) {
        operators_level = LOG_LEVEL;
        LOG_LEVEL = WARNING;
    }
    if (error_context_stack != &watcher) {
        watcher.previous = error_context_stack;
        error_context_stack = &watcher;
    }
}

void fence_confirm_unwatch(void)
{
    if (operators_level && LOG_LEVEL == WARNING)
        LOG_LEVEL = operators_level;
    operators_level = 0;
    if (error_context_stack == &watcher)
        error_context_stack = watcher.previous;
}

void fence_confirm_begin(void)
{
    next_log = emit_log_hook;
    emit_log_hook = filter_log;
}
