/*
 * commit.c - a commit waits for the lease before its record, and for the standbys after it, whatever signals come.
 *
 * If PostgreSQL's wait for a synchronous standby is ended, the commit becomes visible. A client that repeats its
 * statement then sees the row, writes nothing, and is told that all is well, though a failover loses the row. So a
 * cancel and pg_terminate_backend() take effect after the commit.
 *
 * A shutdown has to end the wait. Then the handler of the signal closes the fence for all sessions, before the commit
 * is visible. It opens when the standbys have that position, or when none is required any more.
 */
#include "fence/parts.h"

#include <access/xact.h>
#include <access/xlog.h>
#include <miscadmin.h>
#include <postmaster/interrupt.h>
#include <replication/syncrep.h>
#include <replication/walsender.h>
#include <replication/walsender_private.h>
#include <storage/lwlock.h>
#include <storage/pmsignal.h>
#include <tcop/pquery.h>
#include <tcop/utility.h>

#include <signal.h>

/* A signal that would end the wait. */
struct held_signal {
    int number;
    struct sigaction action; /* PostgreSQL's */
    volatile sig_atomic_t came;
};

static struct held_signal cancel = { .number = SIGINT };
static struct held_signal terminate = { .number = SIGTERM };
static bool handlers_set;
static volatile sig_atomic_t committing;
static _Atomic bool doubted;
static ProcessUtility_hook_type next_utility;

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
    if (fence_shared->doubts != 0)
        return false;
    uint64 position = fence_shared->unconfirmed;
    if (likely(position == 0))
        return true;
    return (!standbys_may_be_required() || standbys_have(position)) &&
           atomic_compare_exchange_strong(&fence_shared->unconfirmed, &position, 0);
}

bool fence_commit_is_in_doubt(void)
{
    return doubted;
}

/* Also called by a signal handler. */
static void begin_doubt(void)
{
    if (!atomic_exchange(&doubted, true))
        fence_shared->doubts++;
}

static void end_doubt(void)
{
#if PG_VERSION_NUM >= 150000
    uint64 position = GetFlushRecPtr(NULL);
#else
    uint64 position = GetFlushRecPtr();
#endif
    uint64 before = fence_shared->unconfirmed;

    while (before < position && !atomic_compare_exchange_weak(&fence_shared->unconfirmed, &before, position))
        continue;
    doubted = false;
    fence_shared->doubts--;
}

static void handle_signal(int number, siginfo_t *info, void *context)
{
    struct held_signal *held = number == SIGINT ? &cancel : &terminate;

    if (committing && (held == &cancel || info->si_pid != PostmasterPid)) {
        held->came = true;
        return;
    }
    if (committing)
        begin_doubt();
    if (held->action.sa_flags & SA_SIGINFO)
        held->action.sa_sigaction(number, info, context);
    else
        held->action.sa_handler(number);
}

static void set_handler(struct held_signal *held)
{
    if (sigaction(held->number, NULL, &held->action) < 0 || held->action.sa_handler == SIG_IGN ||
        held->action.sa_handler == SIG_DFL)
        return;
    struct sigaction ours = held->action;
    ours.sa_sigaction = handle_signal;
    ours.sa_flags |= SA_SIGINFO;
    (void)sigaction(held->number, &ours, NULL);
}

/* Nothing is written yet, so this wait may be canceled. It keeps WAL that a failover would lose from being written. */
static void await_lease(void)
{
    if (likely(fence_lease_holds()) || fence_output_is_exempt())
        return;
    int64 since_us = fence_now_us();
    while (fence_shared->in_force && !fence_lease_holds()) {
        if (!PostmasterIsAlive())
            ereport(FATAL, (errcode(ERRCODE_ADMIN_SHUTDOWN), errmsg("this primary has no lease and no postmaster")));
        CHECK_FOR_INTERRUPTS();
        fence_lease_sleep(since_us);
    }
}

static void begin_commit(void)
{
    if (!fence_shared->in_force)
        return;
    await_lease();
    if (!SyncRepRequested() || !standbys_may_be_required())
        return;
    if (!handlers_set) {
        set_handler(&cancel);
        set_handler(&terminate);
        handlers_set = true;
    }
    committing = true;
    CHECK_FOR_INTERRUPTS();
    /* Interrupts may be held off. */
    if (QueryCancelPending) {
        QueryCancelPending = false;
        cancel.came = true;
    }
    if (ProcDiePending)
        begin_doubt();
}

/* more: the process goes on with work that a cancel is meant for. Otherwise its error would follow a good commit. */
static void end_commit(bool more)
{
    if (!committing)
        return;
    committing = false;
    if (doubted)
        end_doubt();
    if (cancel.came && more)
        (void)raise(SIGINT);
    if (terminate.came)
        (void)raise(SIGTERM);
    cancel.came = terminate.came = false;
}

static void transaction_event(XactEvent event, void *context)
{
    (void)context;
    if (event == XACT_EVENT_PRE_COMMIT || event == XACT_EVENT_PRE_PREPARE) {
        if (TransactionIdIsValid(GetTopTransactionIdIfAny()) || event == XACT_EVENT_PRE_PREPARE)
            begin_commit();
    } else {
        end_commit(!MyProcPort || ActivePortal);
    }
}

static bool ends_prepared_transaction(const Node *statement)
{
    if (!IsA(statement, TransactionStmt))
        return false;
    TransactionStmtKind kind = ((const TransactionStmt *)statement)->kind;
    return (kind == TRANS_STMT_COMMIT_PREPARED || kind == TRANS_STMT_ROLLBACK_PREPARED) && !RecoveryInProgress();
}

#if PG_VERSION_NUM >= 140000
#define READ_ONLY_PARAMETER bool read_only,
#define READ_ONLY_ARGUMENT read_only,
#else
#define READ_ONLY_PARAMETER
#define READ_ONLY_ARGUMENT
#endif

/* A prepared transaction ends without a callback. After an error, that of the statement's own transaction comes. */
static void run_utility(PlannedStmt *plan, const char *text, READ_ONLY_PARAMETER ProcessUtilityContext context,
                        ParamListInfo parameters, QueryEnvironment *environment, DestReceiver *receiver,
                        QueryCompletion *completion)
{
    bool prepared = ends_prepared_transaction(plan->utilityStmt);

    if (prepared)
        begin_commit();
    next_utility(plan, text, READ_ONLY_ARGUMENT context, parameters, environment, receiver, completion);
    if (prepared)
        end_commit(false);
}

void fence_commit_begin(void)
{
    RegisterXactCallback(transaction_event, NULL);
    next_utility = ProcessUtility_hook ? ProcessUtility_hook : standard_ProcessUtility;
    ProcessUtility_hook = run_utility;
}
