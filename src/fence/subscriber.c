/*
 * subscriber.c - a subscription confirms a row to its publisher only when the synchronous standbys have it (G12.4).
 *
 * The publisher never sends again what lies before the flush position of a status update. PostgreSQL reports a
 * transaction there once its commit is in the local WAL. This file stands between the worker and libpqwalreceiver, and
 * reports that position only when the standbys have the WAL that was flushed at that time. Applying does not wait.
 *
 * That covers parallel apply and prepared transactions: only the leader has a connection, and it reports nothing that
 * is not flushed. It also covers a position that a keepalive has brought.
 */
#include "fence/parts.h"
#include "fence/remedies.h"

#include <access/xact.h>
#include <access/xlog.h>
#include <miscadmin.h>
#include <pgstat.h>
#include <port/pg_bswap.h>
#include <replication/origin.h>
#include <replication/walreceiver.h>
#include <replication/worker_internal.h>
#include <storage/latch.h>
#include <utils/timestamp.h>
#if PG_VERSION_NUM >= 140000
#include <utils/wait_event.h>
#endif

#define STATUS_UPDATE 'r'
/* The type, the written, flushed and applied positions, the time, and a request for a reply. */
#define UPDATE_BYTES 34
#define FLUSHED_AT 9
#define TIME_AT 25
#define REQUEST_AT 33
#define WATCH_US 200000    /* so long an idle worker watches the standbys. Later it looks once a second */
#define STALLED_US 2000000 /* see send_update() */
#define DROP_SLOT "DROP_REPLICATION_SLOT "

#if PG_VERSION_NUM >= 190000
#define SESSION_ORIGIN replorigin_xact_state.origin
#else
#define SESSION_ORIGIN replorigin_session_origin
#endif

/* The publisher's position `remote` may be confirmed once the standbys have `local`. */
struct mark {
    XLogRecPtr remote;
    XLogRecPtr local;
    int64 at_us;
};

static const WalReceiverFunctionsType *next; /* its members have the names of macros, so calls need parentheses */
static WalReceiverFunctionsType functions;
static char update[UPDATE_BYTES]; /* the worker's last one */
static XLogRecPtr confirmed;
/* Under load, the standbys may never have the newest mark. So an older one stays until they have that. */
static struct mark oldest, newest;

static bool holds_back(void)
{
    return confirmed < newest.remote;
}

/* Returns whether `confirmed` has moved. */
static bool advance(void)
{
    if (!holds_back() || !fence_confirm_covers(oldest.local))
        return false;
    confirmed = fence_confirm_covers(newest.local) ? newest.remote : oldest.remote;
    oldest = newest;
    return true;
}

static void put_number(size_t at, uint64 number)
{
    number = pg_hton64(number);
    memcpy(update + at, &number, sizeof number);
}

/*
 * A publisher that shuts down waits until all that it has sent is flushed, however long our standbys are away. If an
 * update has no flush position, the written one satisfies it instead, and its slot stays where it is.
 */
static void send_update(WalReceiverConn *connection)
{
    const bool stalled = holds_back() && fence_now_us() - oldest.at_us > STALLED_US;

    put_number(FLUSHED_AT, stalled ? InvalidXLogRecPtr : confirmed);
    put_number(TIME_AT, (uint64)GetCurrentTimestamp());
    (next->walrcv_send)(connection, update, UPDATE_BYTES);
    update[REQUEST_AT] = false;
}

static void send_message(WalReceiverConn *connection, const char *bytes, int length)
{
    uint64 flushed;

    if (length != UPDATE_BYTES || bytes[0] != STATUS_UPDATE) {
        (next->walrcv_send)(connection, bytes, length);
        return;
    }
    memcpy(update, bytes, UPDATE_BYTES);
    memcpy(&flushed, bytes + FLUSHED_AT, sizeof flushed);
    flushed = pg_ntoh64(flushed);
    const bool is_new = flushed > newest.remote;
    if (is_new) {
        const bool is_first = !holds_back();
        newest = (struct mark){ .remote = flushed, .local = fence_confirm_flushed(), .at_us = fence_now_us() };
        if (is_first)
            oldest = newest;
    }
    (void)advance();
    send_update(connection);
    if (is_new && holds_back())
        SetLatch(MyLatch); /* the worker is about to sleep, and comes to receive_message() instead */
}

/* Returns whether it is worth looking at the standbys again. The worker's own wait sees the same socket and latch. */
static bool pause_while_idle(pgsocket socket)
{
    const int64 waited_us = fence_now_us() - oldest.at_us;
    const int events = WL_SOCKET_READABLE | WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH;

    return holds_back() && waited_us < WATCH_US &&
           WaitLatchOrSocket(MyLatch, events, socket, (long)(1 + waited_us / 4000), WAIT_EVENT_SYNC_REP) == WL_TIMEOUT;
}

/* The worker takes its position for reported, and would repeat it only after wal_receiver_status_interval. */
static int receive_message(WalReceiverConn *connection, char **ret_bytes, pgsocket *ret_socket)
{
    const int length = (next->walrcv_receive)(connection, ret_bytes, ret_socket);

    if (length != 0)
        return length;
    do {
        if (advance())
            send_update(connection);
    } while (pause_while_idle(*ret_socket));
    return 0;
}

/* A worker resumes after the last commit of its predecessor, and reports that as flushed without looking. */
static bool start_stream(WalReceiverConn *connection, const WalRcvStreamOptions *options)
{
    if (SESSION_ORIGIN != 0)
        (void)replorigin_session_get_progress(true);
    confirmed = InvalidXLogRecPtr;
    oldest = newest = (struct mark){ 0 };
    return (next->walrcv_startstreaming)(connection, options);
}

/*
 * The worker that has copied a table drops its slot, and then commits that the table is complete. A new primary without
 * that commit would ask for the slot for ever. So the standbys must answer just before, and get the commit at once.
 */
static WalRcvExecResult *run_command(WalReceiverConn *connection, const char *command, const int type_count,
                                     const Oid *types)
{
    if (strncmp(command, DROP_SLOT, strlen(DROP_SLOT)) == 0 && XactLastRecEnd != InvalidXLogRecPtr) {
        XLogFlush(XactLastRecEnd);
        fence_confirm_await(XactLastRecEnd);
        ForceSyncCommit();
    }
    return (next->walrcv_exec)(connection, command, type_count, types);
}

void fence_subscriber_attach(void)
{
    if (likely(!MySubscription) || next || !WalReceiverFunctions)
        return;
    next = WalReceiverFunctions;
    functions = *next;
    functions.walrcv_send = send_message;
    functions.walrcv_receive = receive_message;
    functions.walrcv_startstreaming = start_stream;
    functions.walrcv_exec = run_command;
    WalReceiverFunctions = &functions;
}
