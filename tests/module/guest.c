/* guest.c - a library that does in a server what real extensions do with signals, the log and background workers. */
#include <postgres.h>

#include <access/xact.h>
#include <executor/spi.h>
#include <fmgr.h>
#include <miscadmin.h>
#include <pgstat.h>
#include <postmaster/bgworker.h>
#include <storage/latch.h>
#include <tcop/tcopprot.h>
#include <utils/builtins.h>
#include <utils/memutils.h>
#include <utils/snapmgr.h>

#include <signal.h>
#include <unistd.h>

#define NAP_US 10000L
#define AFTER_DEATH_US 500000L

PG_MODULE_MAGIC;

PG_FUNCTION_INFO_V1(guest_take_cancel);
PG_FUNCTION_INFO_V1(guest_borrow_terminate);
PG_FUNCTION_INFO_V1(guest_take_log);
PG_FUNCTION_INFO_V1(guest_start_worker);
PG_FUNCTION_INFO_V1(guest_end_worker);
PG_FUNCTION_INFO_V1(guest_outlive_postmaster);
PG_FUNCTION_INFO_V1(guest_hang);
PGDLLEXPORT void guest_work(Datum database);

static BackgroundWorkerHandle *worker_handle;
static volatile sig_atomic_t told_to_end;

/* As PL/Java at its start. */
Datum guest_take_cancel(PG_FUNCTION_ARGS)
{
    pqsignal(SIGINT, StatementCancelHandler);
    PG_RETURN_VOID();
}

/* As PLV8 around each call. */
Datum guest_borrow_terminate(PG_FUNCTION_ARGS)
{
    (void)signal(SIGTERM, signal(SIGTERM, SIG_IGN));
    PG_RETURN_VOID();
}

static void drop_message(ErrorData *message)
{
    message->output_to_server = false;
}

/* A filter of the log that calls no earlier one. */
Datum guest_take_log(PG_FUNCTION_ARGS)
{
    emit_log_hook = drop_message;
    PG_RETURN_VOID();
}

/* Returns after the postmaster's death, and before the signal that tells of it. */
Datum guest_outlive_postmaster(PG_FUNCTION_ARGS)
{
    sigset_t death;

    (void)sigemptyset(&death);
    (void)sigaddset(&death, SIGPWR);
    (void)sigprocmask(SIG_BLOCK, &death, NULL);
    while (getppid() == PostmasterPid)
        pg_usleep(NAP_US);
    pg_usleep(AFTER_DEATH_US);
    PG_RETURN_VOID();
}

/* Never looks for an interrupt. */
Datum guest_hang(PG_FUNCTION_ARGS)
{
    for (;;)
        pg_usleep(NAP_US);
    PG_RETURN_VOID();
}

/* As pg_cron's launcher: PostgreSQL does not learn of the signal. */
static void note_end(SIGNAL_ARGS)
{
    told_to_end = true;
    SetLatch(MyLatch);
}

/* The worker commits one statement, and then idles. A comment in the statement chooses its handler of SIGTERM. */
void guest_work(Datum database)
{
    pqsignal(SIGTERM, strstr(MyBgworkerEntry->bgw_extra, "own handler") ? note_end : die);
    BackgroundWorkerUnblockSignals();
    BackgroundWorkerInitializeConnectionByOid(DatumGetObjectId(database), InvalidOid, 0);
    StartTransactionCommand();
    SPI_connect();
    PushActiveSnapshot(GetTransactionSnapshot());
    SPI_execute(MyBgworkerEntry->bgw_extra, false, 0);
    SPI_finish();
    PopActiveSnapshot();
    CommitTransactionCommand();
    while (!told_to_end) {
        CHECK_FOR_INTERRUPTS();
        (void)WaitLatch(MyLatch, WL_LATCH_SET | WL_EXIT_ON_PM_DEATH, -1, 0);
        ResetLatch(MyLatch);
    }
}

/* Takes the path of this library, and the statement. */
Datum guest_start_worker(PG_FUNCTION_ARGS)
{
    BackgroundWorker worker = { .bgw_name = "guest",
                                .bgw_type = "guest",
                                .bgw_flags = BGWORKER_SHMEM_ACCESS | BGWORKER_BACKEND_DATABASE_CONNECTION,
                                .bgw_start_time = BgWorkerStart_RecoveryFinished,
                                .bgw_restart_time = BGW_NEVER_RESTART,
                                .bgw_function_name = "guest_work",
                                .bgw_main_arg = ObjectIdGetDatum(MyDatabaseId) };

    text_to_cstring_buffer(PG_GETARG_TEXT_PP(0), worker.bgw_library_name, sizeof worker.bgw_library_name);
    text_to_cstring_buffer(PG_GETARG_TEXT_PP(1), worker.bgw_extra, sizeof worker.bgw_extra);
    MemoryContext before = MemoryContextSwitchTo(TopMemoryContext);
    bool registered = RegisterDynamicBackgroundWorker(&worker, &worker_handle);
    MemoryContextSwitchTo(before);
    if (!registered)
        elog(ERROR, "there is no room for a worker");
    PG_RETURN_VOID();
}

/* The postmaster sends the signal. */
Datum guest_end_worker(PG_FUNCTION_ARGS)
{
    if (!worker_handle)
        elog(ERROR, "this session has started no worker");
    TerminateBackgroundWorker(worker_handle);
    PG_RETURN_VOID();
}
