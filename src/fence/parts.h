/*
 * parts.h - what the files of the fence share. module.c says what the fence is.
 *
 * This code runs in PostgreSQL's processes, and follows PostgreSQL's rules for errors and memory.
 */
#ifndef RAFTMGR_FENCE_PARTS_H
#define RAFTMGR_FENCE_PARTS_H

#include <postgres.h>

#include <access/xlogdefs.h>
#include <nodes/nodes.h>

#include <stdatomic.h>

#include "fence/blame.h"
#include "fence/protocol.h"
#include "fence/rows.h"
#include "fence/texts.h"

#define FENCE_ADDRESS_SIZE 48

/* Memory that all processes of one server share. */
struct fence_shared {
    volatile TransactionId client_xid; /* see FENCE_CLIENT_XID_SETTING */
    _Atomic bool in_force;             /* false for good once `rmctl detach` has given the server up */

    /* lease.c */
    _Atomic int32 guard_pid;
    _Atomic uint64 page_inode;     /* of the page of the newest guard that any process has found */
    _Atomic int64 search_again_us; /* then one process looks for a newer one */

    /* confirm.c */
    _Atomic uint64 unconfirmed; /* the standbys must have this position before any output; 0: none */

    /* slots.c */
    _Atomic bool slots_unsaved; /* a slot was converted, and its file may not say so yet */

    /* standby.c: only shown to people, so a mix of two refusals does no harm */
    _Atomic int64 refused_at_us;
    int32 refused_pid;
    char refused_address[FENCE_ADDRESS_SIZE];
    char refused_name[NAMEDATALEN];

    struct fence_error_row errors[FENCE_ERROR_ROWS]; /* errors.c. The last row counts what has no other */

    _Atomic bool crashed;                                   /* crash.c has a reason */
    struct fence_process_row processes[FENCE_PROCESS_ROWS]; /* background.c, by MyBackendType */

    /* logins.c */
    _Atomic int64 login_failed_us; /* when a login has last failed, or was seen to wait */
    _Atomic int64 waiting_counted_us;
    struct fence_streak new_logins; /* that have no row, and have met a service that is out of order */
    _Atomic int new_logins_method;
    struct fence_login_row logins[FENCE_LOGIN_ROWS];
};

extern struct fence_shared *fence_shared;

/* --- lease.c --- */

/* CLOCK_BOOTTIME. */
int64 fence_now_us(void);

/* Finds the guard's page, in the postmaster. False: there is none. */
bool fence_lease_begin(const char *runtime_directory);

/* The node has a lease at this moment, or failover is paused. */
bool fence_lease_holds(void);

/* The lease is over, and the guard lets the server run in case it is renewed. */
bool fence_lease_is_awaited(void);

/* That has lasted for stall_timeout, so the server is to look stopped to all but the members. */
bool fence_lease_is_overdue(void);

/* Sleeps between two looks at the lease, the longer the longer the wait has lasted. */
void fence_lease_sleep(int64 since_us);

/* Reads the start of a file as a text. False: there is none. */
bool fence_read_text(const char *path, char *ret_text, size_t size);

/* The role with which raftmgrd connects. False: no daemon has named it. */
bool fence_read_role(char ret_role[NAMEDATALEN]);

/* Unlike PostmasterIsAlive(), this knows of the death as early as a process that waits for a standby. */
bool fence_postmaster_lives(void);

/* A shutdown of any kind has begun. This reads a file. */
bool fence_server_shuts_down(void);

/* --- output.c --- */

void fence_output_begin(void);

/* Whether raftmgrd connects with this role. */
bool fence_is_daemon_role(const char *name);

/* This process serves raftmgrd or a standby, which must work without a lease. */
bool fence_output_is_exempt(void);

/* If the lease is overdue, cuts the connections of this session or background worker. It ends as after SIGTERM. */
void fence_output_dismiss(void);

/* Why clients get no answer now: one of the FENCE_CLOSED texts of protocol.h. NULL: they get answers. */
const char *fence_output_closure(void);

/* --- admission.c --- */

void fence_admission_begin(void);

/* --- buffers.c --- */

void fence_buffers_begin(void);

/* --- errors.c --- */

void fence_errors_begin(void);

/* Returns a field of an ErrorResponse, or "" if it has none of this type. */
const char *fence_error_field(const char *fields, size_t length, char type);

/* The session sends an ErrorResponse, or a ReadyForQuery. */
void fence_errors_note_sent(const char *fields, size_t length);
void fence_errors_note_ready(void);

/* A utility statement begins (step 1), or has succeeded (step -1). */
void fence_errors_note_utility(NodeTag statement, int step);

/* --- crash.c --- */

void fence_crash_begin(const char *runtime_directory);

/* Any process logs a message. */
void fence_crash_note(const struct fence_error *error);

/* --- port.c --- */

void fence_port_begin(const char *runtime_directory);

/* Cuts the TCP connections that this process has opened, such as that of a subscription to its publisher. */
void fence_port_cut_outgoing(void);

/* --- archiver.c --- */

/* Called at each reload. In the archiver, it returns only when the node has a lease. */
void fence_archiver_await_lease(void);

/* --- commit.c --- */

void fence_commit_begin(void);

/* --- confirm.c --- */

void fence_confirm_begin(void);

/* From before the record of a commit until its end. Both may be called again. */
void fence_confirm_watch(void);
void fence_confirm_unwatch(void);

/* The end of the WAL that this server has flushed. */
XLogRecPtr fence_confirm_flushed(void);

/* The synchronous standbys have this flushed position, or none is required. It can err towards false. */
bool fence_confirm_covers(XLogRecPtr position);

/* Waits for that, in a background worker. */
void fence_confirm_await(XLogRecPtr position);

/* No commit is visible whose wait for the standbys has ended too early. */
bool fence_commits_are_confirmed(void);

/* --- standby.c --- */

void fence_standby_begin(void);

/* A walsender sends a message of this type. Ends a connection that would confirm commits in a standby's place. */
void fence_standby_note_message(char type);

/* retransmit.c */
void fence_hasten_retransmission(int socket);

#endif
