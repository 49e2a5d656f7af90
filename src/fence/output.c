/*
 * output.c - a primary without a lease sends nothing to a client, and admits no new one.
 *
 * All output of a session passes PqCommMethods: rows, "committed", COPY, notifications, decoded changes. The lease is
 * checked after the bytes were made and before they leave. So they were true at a moment at which no other primary
 * could exist, however long the process is frozen between the check and the send.
 *
 * Bytes leave at a flush, or when PostgreSQL's buffer overflows. Messages that certainly fit need no check.
 */
#include "fence/parts.h"
#include "fence/remedies.h"

#include <access/xlog.h>
#include <libpq/auth.h>
#include <libpq/libpq.h>
#include <miscadmin.h>
#include <postmaster/bgworker.h>
#include <replication/slot.h>
#include <replication/walsender.h>
#include <storage/ipc.h>
#include <storage/proc.h>
#include <utils/acl.h>
#include <utils/guc.h>
#include <utils/ps_status.h>
#include <utils/timeout.h>

#include <signal.h>
#include <sys/socket.h>

#include "fence/protocol.h"

#define BUFFER_BYTES 8192 /* PQ_SEND_BUFFER_SIZE: the buffer is never smaller */
#define HEADER_BYTES 5
#define ERROR_MESSAGE 'E'
#define READY_MESSAGE 'Z'
#define COPY_DATA_MESSAGE 'd'
#define STREAM_MESSAGE 'W'
#define SMALL_BYTES 1024           /* an early flush for such a message costs less than a check for each */
#define LOGIN_PATIENCE_US 500000   /* well below the shortest connect_timeout of libpq */
#define END_PATIENCE_US 100000     /* for the last words of a session that is being ended */
#define SENDER_PATIENCE_US 1000000 /* a shutdown waits for each walsender, and no signal ends it before */
#define DAEMON_NAME "raftmgr"
#define MEMBER_SLOT "repmgr_slot_"

static ClientAuthentication_hook_type next_authentication;
static const PQcommMethods *next_methods;
static PQcommMethods methods;
static size_t buffered; /* the buffer holds at most so many bytes; BUFFER_BYTES: not known */
static bool exempt;
static bool serves_daemon;
static bool cut_off;
static bool only_buffers; /* PostgreSQL has made room for the next message, so that it waits for no client */
static bool last_words;   /* the session reports the error with which it ends */
static volatile sig_atomic_t held_by_guest; /* another library has a message, and has not passed it on yet */
static struct sigaction next_wake;

bool fence_output_is_exempt(void)
{
    return exempt;
}

static bool needs_no_lease(void)
{
    return !fence_shared->in_force || RecoveryInProgress();
}

const char *fence_output_closure(void)
{
    if (needs_no_lease())
        return NULL;
    if (!fence_lease_holds())
        return FENCE_CLOSED_NO_LEASE;
    return fence_commits_are_confirmed() ? NULL : FENCE_CLOSED_UNCONFIRMED;
}

/* The postmaster's death ends the waits of all commits, too. */
static bool output_may_leave(void)
{
    return exempt || cut_off || needs_no_lease() || (!fence_output_closure() && fence_postmaster_lives());
}

/* PostgreSQL says its last words from within the handler of SIGQUIT. */
static bool must_end_at_once(void)
{
    sigset_t blocked;

    return !fence_postmaster_lives() ||
           (sigprocmask(SIG_BLOCK, NULL, &blocked) == 0 && sigismember(&blocked, SIGQUIT) == 1);
}

static void cut_connection(void)
{
    (void)shutdown(MyProcPort->sock, SHUT_RDWR);
    cut_off = true;
}

/* Backups and programs such as pg_receivewal are exempt like standbys, but only until the lease is overdue. */
static bool serves_member(void)
{
    return serves_daemon || (exempt && MyReplicationSlot &&
                             strncmp(NameStr(MyReplicationSlot->data.name), MEMBER_SLOT, strlen(MEMBER_SLOT)) == 0);
}

void fence_output_dismiss(void)
{
    if (cut_off || !fence_lease_is_overdue() || needs_no_lease() || serves_member())
        return;
    if (MyProcPort)
        cut_connection();
    else if (MyBgworkerEntry)
        fence_port_cut_outgoing();
    else
        return;
    cut_off = true;
    InterruptPending = ProcDiePending = true;
}

/*
 * Takes the client's address out of the process title of raftmgrd's session. The guard finds the sessions that it ends
 * by that address, and raftmgrd could not connect again while the port is closed.
 */
static void keep_daemon_session(void)
{
    static bool kept;

    if (kept || !fence_lease_is_awaited())
        return;
    init_ps_display("raftmgrd");
    kept = true;
}

/* A session that cannot wait loses its connection. PostgreSQL then finds that its sends fail. */
static void await_permission(void)
{
    if (likely(output_may_leave()))
        return;
    int64 since_us = fence_now_us();
    do {
        bool ends = ProcDiePending || last_words || proc_exit_inprogress;
        int64 waited_us = fence_now_us() - since_us;
        if (must_end_at_once() || (ends && waited_us >= END_PATIENCE_US) ||
            (am_walsender && waited_us >= SENDER_PATIENCE_US && fence_server_shuts_down())) {
            cut_connection();
            return;
        }
        fence_lease_sleep(since_us);
        fence_output_dismiss();
    } while (!output_may_leave());
}

/* PostgreSQL starts these clocks before it says that it is ready. A client that waits for that is not idle. */
static void await_permission_busily(void)
{
    TimeoutId clock = IDLE_IN_TRANSACTION_SESSION_TIMEOUT;
    int limit_ms = IdleInTransactionSessionTimeout;

    if (likely(output_may_leave()))
        return;
#if PG_VERSION_NUM >= 140000
    if (get_timeout_active(IDLE_SESSION_TIMEOUT)) {
        clock = IDLE_SESSION_TIMEOUT;
        limit_ms = IdleSessionTimeout;
    }
#endif
    bool runs = get_timeout_active(clock) && limit_ms > 0;
    if (runs)
        disable_timeout(clock, false);
    await_permission();
    if (runs)
        enable_timeout_after(clock, limit_ms);
}

static int output_flush(void)
{
    if (unlikely(serves_daemon))
        keep_daemon_session();
    await_permission_busily();
    int result = next_methods->flush();
    buffered = result == 0 && !next_methods->is_send_pending() ? 0 : BUFFER_BYTES;
    return result;
}

static int output_flush_if_writable(void)
{
    fence_output_dismiss(); /* a walsender comes here whenever it wakes, also if it has nothing to send */
    if (next_methods->is_send_pending())
        await_permission();
    return next_methods->flush_if_writable();
}

/* Only the message tells: PostgreSQL clears ProcDiePending before it, and begins the exit after it. */
static bool is_last_error(const char *fields, size_t length)
{
    const char *severity = fence_error_field(fields, length, PG_DIAG_SEVERITY_NONLOCALIZED);

    return severity[0] && strcmp(severity, "ERROR") != 0;
}

static int output_put(char type, const char *bytes, size_t length)
{
    size_t size = HEADER_BYTES + length;

    held_by_guest = false;
    if (unlikely(type == ERROR_MESSAGE)) {
        last_words = last_words || is_last_error(bytes, length);
        fence_errors_note_sent(bytes, length);
    } else if (type == READY_MESSAGE) {
        fence_errors_note_ready();
        if (unlikely(serves_daemon))
            fence_slots_convert(false);
    }
    if (unlikely(am_walsender)) {
        fence_standby_note_message(type);
        if (am_db_walsender && (type == STREAM_MESSAGE || type == READY_MESSAGE))
            fence_slots_convert(true);
        if (type == COPY_DATA_MESSAGE)
            fence_output_dismiss();
    }
    if (unlikely(buffered + size >= BUFFER_BYTES) && !only_buffers) {
        if (size > SMALL_BYTES)
            await_permission();
        else if (output_flush() != 0)
            return EOF;
    }
    buffered = Min(buffered + size, BUFFER_BYTES);
    return next_methods->putmessage(type, bytes, length);
}

/* This enlarges the buffer, and calls output_put(). A walsender that sent there would miss its wal_sender_timeout. */
static void output_put_without_send(char type, const char *bytes, size_t length)
{
    buffered = BUFFER_BYTES;
    held_by_guest = only_buffers = true;
    PG_TRY();
    next_methods->putmessage_noblock(type, bytes, length);
    PG_FINALLY();
    held_by_guest = only_buffers = false;
    PG_END_TRY();
}

#if PG_VERSION_NUM < 140000
/* With protocol 2, the rows of COPY pass no method. Their snapshot is older than this check. */
static void output_start_copy(void)
{
    await_permission();
    buffered = BUFFER_BYTES;
    next_methods->startcopyout();
}
#endif

/* With this code, libpq tries its next host. It is PostgreSQL that refuses logins in a shutdown. */
static void admit_or_refuse(void)
{
    int64 since_us = fence_now_us();

    while (!fence_lease_holds() && !needs_no_lease()) {
        if (fence_now_us() - since_us >= LOGIN_PATIENCE_US)
            ereport(FATAL, (errcode(ERRCODE_CANNOT_CONNECT_NOW), errmsg("this primary has no lease of its cluster"),
                            errdetail("Another node may be the primary by now."),
                            errhint("Try again, or run \"rmctl status\".")));
        fence_lease_sleep(since_us);
        CHECK_FOR_INTERRUPTS();
    }
}

/* Until the daemon has said which role it has, it is one that may copy the whole server. */
bool fence_is_daemon_role(const char *name)
{
    char role[NAMEDATALEN];

    if (fence_read_role(role))
        return strcmp(name, role) == 0;
    Oid user = get_role_oid(name, true);
    return OidIsValid(user) && (superuser_arg(user) || has_rolreplication(user));
}

/* Any client can take the name, so the role of the login counts too. */
static bool is_daemon(const Port *port)
{
    return port->application_name && strcmp(port->application_name, DAEMON_NAME) == 0 &&
           fence_is_daemon_role(port->user_name);
}

/* No code of this module is running while a guest holds a message, so the handler cannot interrupt it. */
static void dismiss_held_sender(int number)
{
    int saved = errno;

    if (held_by_guest)
        fence_output_dismiss();
    errno = saved;
    next_wake.sa_handler(number);
}

/*
 * pg_failover_slots waits for standbys in a loop of its own, which calls no hook. So the signal with which the guard
 * wakes the walsenders of an overdue primary has to end such a walsender.
 */
static void watch_held_sender(void)
{
    if (!am_db_walsender || !GetConfigOption("pg_failover_slots.version", true, false) ||
        sigaction(SIGUSR1, NULL, &next_wake) < 0 || next_wake.sa_flags & SA_SIGINFO)
        return;
    struct sigaction wake = next_wake;
    wake.sa_handler = dismiss_held_sender;
    (void)sigaction(SIGUSR1, &wake, NULL);
}

static void authenticated(Port *port, int status)
{
    if (next_authentication)
        next_authentication(port, status);
    if (status != STATUS_OK || !fence_shared->in_force)
        return;
    if (am_walsender && !am_db_walsender)
        fence_hasten_retransmission(port->sock);
    serves_daemon = is_daemon(port);
    exempt = (am_walsender && !am_db_walsender) || serves_daemon;
    if (!exempt)
        admit_or_refuse();
    next_methods = PqCommMethods;
    methods = *next_methods;
    methods.flush = output_flush;
    methods.flush_if_writable = output_flush_if_writable;
    methods.putmessage = output_put;
    methods.putmessage_noblock = output_put_without_send;
#if PG_VERSION_NUM < 140000
    methods.startcopyout = output_start_copy;
#endif
    buffered = next_methods->is_send_pending() ? BUFFER_BYTES : 0;
    PqCommMethods = &methods;
    watch_held_sender();
}

void fence_output_begin(void)
{
    next_authentication = ClientAuthentication_hook;
    ClientAuthentication_hook = authenticated;
}
