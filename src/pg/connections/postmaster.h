/* postmaster.h - reads postmaster.pid, and finds the processes of the running instance. */
#ifndef RAFTMGR_PG_CONNECTIONS_POSTMASTER_H
#define RAFTMGR_PG_CONNECTIONS_POSTMASTER_H

#include <sys/types.h>

#include "base/buf.h"
#include "core/types.h"

enum postmaster_status {
    POSTMASTER_STARTING,
    POSTMASTER_STOPPING,
    POSTMASTER_READY, /* accepts connections, primary or standby */
    POSTMASTER_CLOSED /* in recovery with hot_standby off: accepts none */
};

struct postmaster_file {
    pid_t pid;
    uint16_t port;
    char socket_directory[PATH_SIZE]; /* empty: none */
    char listen_address[ADDRESS_SIZE];
    enum postmaster_status status; /* line 8; STARTING while it is missing */
    bool recovering;               /* line 8 is there: recovery has been begun, or was not needed */
};

/* Parses the text of postmaster.pid. False when it has no process number. */
bool postmaster_parse(const char *text, struct postmaster_file *ret);

/* Makes a relative socket directory absolute, because libpq would take it for a host name. If the socket's path is then
 * too long for a connection, the directory becomes empty, so that callers use TCP. */
void postmaster_resolve_socket(const char *data_directory, struct postmaster_file *file);

/* Reads postmaster.pid, and resolves its socket directory. False when there is none. */
bool postmaster_read(const char *data_directory, struct postmaster_file *ret);

/* Another file has taken the place of the program that this postmaster runs, as after a minor upgrade. */
bool postmaster_is_outdated(pid_t postmaster);

/* Sends a signal to the WAL receivers among the children of this postmaster (0: only counts them); returns their
 * number. Their titles identify them, because update_process_title does not switch off the titles of WAL receivers. */
int postmaster_signal_receivers(pid_t postmaster, int signal);
/* Whether a WAL receiver has written WAL, or has outlived every attempt to connect. One that is refused does neither.
 */
bool postmaster_receiver_is_proved(pid_t postmaster, int64_t now_us);
/* Ends the session of this process, if it is a child of the postmaster. */
void postmaster_end_child(pid_t postmaster, pid_t child);
/* Ends the connections whose clients have not sent their first message. */
void postmaster_end_silent_logins(pid_t postmaster);
int postmaster_count_children(pid_t postmaster);
struct young_session {
    pid_t pid;
    int64_t started_us; /* by clock_boot_us(), up to a clock tick too early */
};
/* Appends the sessions of clients that have connected since then, also those that are still logging in. */
void postmaster_list_young_sessions(pid_t postmaster, int64_t since_us, struct buf *ret_list);
/* Sends SIGKILL to the children of a process, to their children, and so on. */
void postmaster_kill_descendants(pid_t parent);
/* It has no children but these, connections that it refuses, and the helpers that stay to its end: the checkpointer,
 * the collectors of log and statistics, and I/O workers. */
bool postmaster_has_only(pid_t postmaster, const pid_t *spared, size_t count);
/* The archiver, unless it is at a file; else 0. */
pid_t postmaster_find_idle_archiver(pid_t postmaster);
void postmaster_signal_senders(pid_t postmaster, int signal);
/* The startup process of this postmaster; 0: there is none. */
pid_t postmaster_find_startup(pid_t postmaster);
/* The WAL receiver or the startup process, if a signal or a debugger has stopped it; else 0. */
pid_t postmaster_find_stopped_replication(pid_t postmaster);
/* The WAL summarizer; 0: there is none. */
pid_t postmaster_find_summarizer(pid_t postmaster);
/* The archiver looks now for files that are ready, and not up to a minute later. */
void postmaster_wake_archiver(pid_t postmaster);
/* The archiver ends its present file, and begins no other. If the server goes on, a new one starts after a minute. */
void postmaster_rest_archiver(pid_t postmaster);
/* Ends the sleep of the process that copies logical slots from the primary. */
void postmaster_wake_slot_copier(pid_t postmaster);
/* The segment that this startup process replays, or waits for, by its title. False: the process is gone, or
 * update_process_title is off. */
bool postmaster_read_segment(pid_t startup, char *ret_name, size_t size);
/* The archive_command that runs at present; 0: none does. */
pid_t postmaster_find_archive_command(pid_t postmaster);
/* Returns the program of the operator that the startup process waits for, such as restore_command, or 0. */
pid_t postmaster_startup_runs_program(pid_t postmaster);
/* The startup process waits, and neither for the disk nor for a program. */
bool postmaster_startup_sleeps(pid_t postmaster);
/* Opens the reading end of the pipe that the postmaster keeps open for as long as it lives. Returns -1 on failure. */
int postmaster_open_alive_pipe(pid_t postmaster);
/* How many more files it may open, and its limit. -1: that is not known. */
int64_t postmaster_count_spare_files(pid_t postmaster, int64_t *ret_limit);
/* Ends all sessions of clients. */
void postmaster_end_sessions(pid_t postmaster);
/* The same, if the startup process waits for one before it replays more WAL. */
void postmaster_end_blockers(pid_t postmaster);
/* The title is that of a client's session. */
bool postmaster_title_is_session(const char *title);

#endif
