/*
 * port.c - a primary whose lease has been over for stall_timeout stops listening on TCP (G1.13).
 *
 * A refused connection is the only failure after which every driver tries its next host. For example, libpq 13 and
 * asyncpg give up on any error message. On Linux, shutdown() makes a listening socket refuse connections, and listen()
 * undoes that. Established connections and Unix-domain sockets are not affected.
 *
 * Only the postmaster has the sockets, and it offers no timer to a module. So the lease is checked before each fork().
 * While a socket is shut down, the postmaster calls accept() on it every 100 ms and reports the failure. That report is
 * suppressed here, and serves as the timer for listening again.
 */
#include "fence/parts.h"

#include <miscadmin.h>
#include <postmaster/postmaster.h>
#include <utils/guc.h>

#include <fcntl.h>
#include <netinet/in.h>
#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>

#include "fence/protocol.h"

#define ACCEPT_FAILED "could not accept new connection"
#define FDS_MAX 1024 /* the sockets of interest are among the first descriptors that a process opens */
#define OPEN_FOR_DAEMON_US 2000000

static emit_log_hook_type next_emit_log;
static char closed_path[MAXPGPATH];
static char wanted_path[MAXPGPATH];
static int closed_fds[FDS_MAX];
static int closed_count;
static bool has_closed;
static int64 open_until_us;

static int socket_option(int fd, int name)
{
    int value;
    socklen_t size = sizeof value;

    return getsockopt(fd, SOL_SOCKET, name, &value, &size) == 0 ? value : -1;
}

static bool socket_is_tcp(int fd)
{
    return socket_option(fd, SO_PROTOCOL) == IPPROTO_TCP && socket_option(fd, SO_TYPE) == SOCK_STREAM;
}

void fence_port_cut_outgoing(void)
{
    for (int fd = STDERR_FILENO + 1; fd < FDS_MAX; fd++)
        if (socket_is_tcp(fd) && socket_option(fd, SO_ACCEPTCONN) == 0)
            (void)shutdown(fd, SHUT_RDWR);
}

/* Writes the present time to FENCE_CLOSED_FILE, so that raftmgrd does not take the closed port for a fault. */
static bool port_announce(void)
{
    char text[32];

    int length = snprintf(text, sizeof text, "%020lld", (long long)fence_now_us());
    int fd = open(closed_path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    bool written = fd >= 0 && write(fd, text, (size_t)length) == length;
    if (fd >= 0)
        (void)close(fd);
    return written;
}

/* With log_min_messages = fatal, the failure of accept() is not reported, and nothing would open the port again. */
static bool port_has_timer(void)
{
#if PG_VERSION_NUM >= 140000
    return message_level_is_interesting(LOG);
#else
    return log_min_messages <= ERROR;
#endif
}

/*
 * Shuts down the listening TCP sockets, and makes them non-blocking. The postmaster may call accept() for an event of
 * the closed socket after it has been opened again, and must not block there.
 */
static void port_close(void)
{
    for (int fd = STDERR_FILENO + 1; fd < FDS_MAX; fd++)
        if (socket_is_tcp(fd) && socket_option(fd, SO_ACCEPTCONN) == 1 && pg_set_noblock(fd) &&
            shutdown(fd, SHUT_RD) == 0)
            closed_fds[closed_count++] = fd;
    has_closed = true;
    if (closed_count > 0)
        ereport(LOG, (errmsg("not accepting TCP connections, because this primary has no lease of its cluster"),
                      errdetail("Another node may be the primary by now."), errhint("Run \"rmctl status\".")));
}

/* A socket stays in the list if another program has taken its address meanwhile, and is tried again. */
static void port_open(void)
{
    for (int i = closed_count - 1; i >= 0; i--)
        if (listen(closed_fds[i], MaxConnections * 2) == 0)
            closed_fds[i] = closed_fds[--closed_count];
    (void)unlink(closed_path);
    if (closed_count == 0)
        ereport(LOG, (errmsg("accepting TCP connections again")));
}

static void port_follow_lease(void)
{
    if (IsUnderPostmaster || getpid() != PostmasterPid)
        return;
    bool overdue = fence_lease_is_overdue();
    if (overdue && unlink(wanted_path) == 0)
        open_until_us = fence_now_us() + OPEN_FOR_DAEMON_US;
    bool closes = overdue && fence_now_us() >= open_until_us && port_has_timer() && port_announce();
    if (closes && closed_count == 0)
        port_close();
    else if (!closes && closed_count > 0)
        port_open();
}

static void port_emit_log(ErrorData *report)
{
    if (has_closed && (report->saved_errno == EINVAL || report->saved_errno == EAGAIN) && report->message_id &&
        strncmp(report->message_id, ACCEPT_FAILED, strlen(ACCEPT_FAILED)) == 0) {
        report->output_to_server = false;
        port_follow_lease();
    } else if (next_emit_log) {
        next_emit_log(report);
    }
}

void fence_port_begin(const char *runtime_directory)
{
    (void)snprintf(closed_path, sizeof closed_path, "%s/" FENCE_CLOSED_FILE, runtime_directory);
    (void)snprintf(wanted_path, sizeof wanted_path, "%s/" FENCE_WANTED_FILE, runtime_directory);
    (void)unlink(closed_path);
    next_emit_log = emit_log_hook;
    emit_log_hook = port_emit_log;
    (void)pthread_atfork(port_follow_lease, NULL, NULL);
}
