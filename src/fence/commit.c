/*
 * commit.c - a commit waits for the lease before its record, and confirm.c watches it from then on.
 *
 * The wait comes before the callbacks of other libraries. postgres_fdw commits on the other server in its own, and a
 * wait behind that would split the transaction. PostgreSQL calls the newest callback first, so each statement that may
 * have brought one is followed by one of this file. They are removed when the transaction ends: before that, PostgreSQL
 * may be in the middle of its list.
 */
#include "fence/parts.h"
#include "fence/remedies.h"

#include <access/xact.h>
#include <access/xlog.h>
#include <executor/executor.h>
#include <miscadmin.h>
#include <postmaster/bgworker.h>
#include <replication/syncrep.h>
#include <replication/walsender.h>
#include <storage/ipc.h>
#include <tcop/utility.h>

#define EARLY_CALLBACKS_MAX 1000 /* in a transaction, besides that of its COMMIT */

static ExecutorEnd_hook_type next_executor_end;
static ProcessUtility_hook_type next_utility;
static int early_callbacks;
static bool lease_awaited; /* by this transaction */
static bool sequences_secured;
static bool has_changed; /* it has changed rows. Those of a foreign table give it no transaction ID */

/*
 * Nothing is written yet, so this wait may be canceled. It keeps WAL that a failover would lose from being written.
 * A process that ends does not wait: it drops its temporary tables, and no signal would reach it.
 * A background worker may have a handler of SIGTERM that only its own loop knows of, so it looks for the shutdown.
 */
static void await_lease(bool dismisses)
{
    if (likely(fence_lease_holds()) || fence_output_is_exempt() || proc_exit_inprogress)
        return;
    int64 since_us = fence_now_us();
    while (fence_shared->in_force && !fence_lease_holds()) {
        if (!fence_postmaster_lives())
            ereport(FATAL, (errcode(ERRCODE_ADMIN_SHUTDOWN), errmsg("this primary has no lease and no postmaster")));
        CHECK_FOR_INTERRUPTS();
        if (MyBgworkerEntry && fence_server_shuts_down())
            ereport(FATAL, (errcode(ERRCODE_ADMIN_SHUTDOWN), errmsg("this primary has no lease and shuts down")));
        if (ProcDiePending && InterruptHoldoffCount > 0)
            return;
        fence_lease_sleep(since_us);
        if (dismisses)
            fence_output_dismiss();
    }
}

static void early_event(XactEvent event, void *context)
{
    (void)context;
    if (event == XACT_EVENT_PRE_COMMIT && !sequences_secured && fence_shared->in_force) {
        sequences_secured = true;
        fence_sequence_secure(has_changed);
    }
    bool changes = TransactionIdIsValid(GetTopTransactionIdIfAny()) || (has_changed && !RecoveryInProgress());
    bool writes = event == XACT_EVENT_PRE_PREPARE || (event == XACT_EVENT_PRE_COMMIT && changes);
    if (writes && !lease_awaited && fence_shared->in_force) {
        await_lease(true);
        lease_awaited = true;
    }
}

static void add_early_callback(bool is_last)
{
    if (fence_shared->in_force && (is_last || early_callbacks < EARLY_CALLBACKS_MAX)) {
        RegisterXactCallback(early_event, NULL);
        early_callbacks++;
    }
}

/*
 * A background worker that starts while the lease is overdue waits in its first transaction. Otherwise the worker of a
 * subscription would take the publisher's slot again, which the new primary needs.
 */
static void hold_new_worker(void)
{
    static bool has_started;

    if (!has_started && MyBgworkerEntry && fence_lease_is_overdue() && !RecoveryInProgress())
        await_lease(false);
    has_started = true;
}

/* Records a commit that a client is about to learn of. Those of background workers and of raftmgrd do not count. */
static void note_client_commit(void)
{
    TransactionId xid = GetTopTransactionIdIfAny();

    if (TransactionIdIsValid(xid) && MyBackendType == B_BACKEND && !fence_output_is_exempt())
        fence_shared->client_xid = xid;
}

/* PostgreSQL has passed all early callbacks when it comes to this one. */
static void transaction_event(XactEvent event, void *context)
{
    if (event == XACT_EVENT_PRE_COMMIT || event == XACT_EVENT_PRE_PREPARE) {
        hold_new_worker();
        fence_subscriber_attach();
        early_event(event, context);
        fence_confirm_watch();
    } else if (event != XACT_EVENT_PARALLEL_PRE_COMMIT) {
        fence_confirm_unwatch();
        if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_PREPARE)
            note_client_commit();
        lease_awaited = sequences_secured = has_changed = false;
        for (; early_callbacks > 0; early_callbacks--)
            UnregisterXactCallback(early_event, NULL);
    }
}

static void end_executor(QueryDesc *query)
{
    has_changed = has_changed || query->operation != CMD_SELECT || query->plannedstmt->hasModifyingCTE;
    next_executor_end(query);
    add_early_callback(false);
}

static bool statement_is(const PlannedStmt *plan, TransactionStmtKind one, TransactionStmtKind other)
{
    const TransactionStmt *statement = (const TransactionStmt *)plan->utilityStmt;

    return IsA(statement, TransactionStmt) && (statement->kind == one || statement->kind == other);
}

/*
 * ALTER SYSTEM could make commits stop waiting for the standbys until raftmgrd has undone it. So the statement stores
 * the present value instead of its own. It still succeeds, and raftmgrd still removes the line and logs the attempt.
 */
static PlannedStmt *keep_standby_names(PlannedStmt *plan)
{
    if (likely(!IsA(plan->utilityStmt, AlterSystemStmt)) || !fence_shared->in_force)
        return plan;
    const VariableSetStmt *wanted = ((const AlterSystemStmt *)plan->utilityStmt)->setstmt;
    if (wanted->kind != VAR_SET_VALUE || pg_strcasecmp(wanted->name, "synchronous_standby_names") != 0)
        return plan;
    A_Const *present = makeNode(A_Const);
    NodeSetTag(&present->val, T_String);
    strVal(&present->val) = pstrdup(SyncRepStandbyNames);
    PlannedStmt *copy = copyObjectImpl(plan);
    ((AlterSystemStmt *)copy->utilityStmt)->setstmt->args = list_make1(present);
    ereport(WARNING, (errmsg("synchronous_standby_names is managed by raftmgr, and keeps its value"),
                      errhint("Change the cluster's setting \"durability\" instead.")));
    return copy;
}

#if PG_VERSION_NUM >= 140000
#define READ_ONLY_PARAMETER bool read_only,
#define READ_ONLY_ARGUMENT read_only,
#else
#define READ_ONLY_PARAMETER
#define READ_ONLY_ARGUMENT
#endif

/* A prepared transaction ends without a callback. */
static void run_utility(PlannedStmt *plan, const char *text, READ_ONLY_PARAMETER ProcessUtilityContext context,
                        ParamListInfo parameters, QueryEnvironment *environment, DestReceiver *receiver,
                        QueryCompletion *completion)
{
    if (!statement_is(plan, TRANS_STMT_COMMIT_PREPARED, TRANS_STMT_ROLLBACK_PREPARED) || RecoveryInProgress()) {
        bool is_last = statement_is(plan, TRANS_STMT_COMMIT, TRANS_STMT_PREPARE);
        has_changed = has_changed || IsA(plan->utilityStmt, TruncateStmt) ||
                      (IsA(plan->utilityStmt, CopyStmt) && ((const CopyStmt *)plan->utilityStmt)->is_from);
        const NodeTag tag = nodeTag(plan->utilityStmt);
        fence_errors_note_utility(tag, 1);
        next_utility(keep_standby_names(plan), text, READ_ONLY_ARGUMENT context, parameters, environment, receiver,
                     completion);
        fence_errors_note_utility(tag, -1);
        add_early_callback(is_last);
        return;
    }
    await_lease(true);
    PG_TRY();
    fence_confirm_watch();
    next_utility(plan, text, READ_ONLY_ARGUMENT context, parameters, environment, receiver, completion);
    PG_FINALLY();
    fence_confirm_unwatch();
    PG_END_TRY();
}

void fence_commit_begin(void)
{
    RegisterXactCallback(transaction_event, NULL);
    next_executor_end = ExecutorEnd_hook ? ExecutorEnd_hook : standard_ExecutorEnd;
    ExecutorEnd_hook = end_executor;
    next_utility = ProcessUtility_hook ? ProcessUtility_hook : standard_ProcessUtility;
    ProcessUtility_hook = run_utility;
}
