/*
 * hba.h - decides which clients may connect: all that the operator's pg_hba.conf admits, or for a while the agent
 * alone. A server with the fence module does that itself (fence/admission.c), and keeps the operator's file.
 *
 * The setting hba_file changes only at a start of the server, the file's content at each reload. So any other server
 * started with agent_only gets a file of raftmgr's in the data directory (hba_file on the command line). At first this
 * file has the rules for the agent and for replication. Later it is a copy of the operator's file, renewed whenever
 * that file changes, and loaded when the operator reloads. While that file has an error, the last one without errors
 * stands in for it. The next ordinary start uses the operator's file itself again.
 */
#ifndef RAFTMGR_PG_FILES_HBA_H
#define RAFTMGR_PG_FILES_HBA_H

#include <sys/types.h>

#include "base/buf.h"
#include "base/err.h"
#include "core/server/instance.h"
#include "pg/files/config.h"
#include "pg/files/hba_line.h"

#define HBA_FILE "raftmgr.pg_hba.conf"

struct hba {
    const struct pg_config *config;
    char operators_file[2 * PATH_SIZE]; /* of a server that runs with raftmgr's file; empty: not known yet */
    char refusal[TEXT_SIZE];            /* the error that PostgreSQL has found in it; empty: none */
    uint32_t refused;                   /* the digest of its text with that error */
    /* By the wall clock: when raftmgr's file was last found current, and since when it had lacked an edit that it has
     * now. 0: no reload can have missed one. */
    int64_t current_at_us;
    int64_t stale_since_us;
    int64_t renewed_at_us; /* when it got that edit, by clock_boot_us() */
};

/* Additional arguments for the server's command line, NULL-terminated. */
struct hba_args {
    const char *args[3];
    char setting[2 * PATH_SIZE + 96];
};

/* For a start with agent_only: writes raftmgr's file from the operator's file, whose path PostgreSQL reports, and fills
 * *ret. ERR_REFUSED: no rule that is kept from the operator's file admits the agent. */
int hba_prepare(struct hba *hba, const char *operators_file, struct hba_args *ret, struct err *err);

/* Notes what a running server says: its hba_file, the operator's or raftmgr's, and the groups ("+staff") and regular
 * expressions ("/^rep") that match the agent's user, one in a line. They are stored, because a start needs them. NULL:
 * the server has the agent's rules only, and cannot tell. */
void hba_note(struct hba *hba, const char *file, const char *groups);

/* Takes PostgreSQL's verdict on the file of this postmaster: ret_error has its error or is empty, and then gets the
 * error of the operator's file. Size TEXT_SIZE. A file without errors is copied. True: a reload is due. */
bool hba_judged(struct hba *hba, pid_t postmaster, bool agent_only, char *ret_error);

/* For a start while the operator's file may have an error: makes raftmgr's file of that copy, and fills *ret.
 * ERR_NOT_FOUND: there is no copy. */
int hba_prepare_accepted(struct hba *hba, bool agent_only, struct hba_args *ret, struct err *err);

/* Whether the server of this postmaster was started with raftmgr's file. */
bool hba_is_in_use(pid_t postmaster);

/* Rewrites raftmgr's file before a reload, if the server of this postmaster uses it. ERR_REFUSED: agent_only for a
 * server that was started with neither that file nor the fence module. */
int hba_rewrite(struct hba *hba, pid_t postmaster, bool agent_only, struct err *err);

/* Copies the operator's file again if it has changed and the server uses raftmgr's file. That causes no reload. */
void hba_renew(struct hba *hba, pid_t postmaster, bool agent_only);

/* Makes sure that PostgreSQL's next check is of the operator's file as it is now. It fails if the server uses raftmgr's
 * file, and no copy can be made. */
int hba_offer(struct hba *hba, pid_t postmaster, struct err *err);

/* Finds the operator's file in the text of raftmgr's file, whose first line names it. */
bool hba_find_source(const char *text, char *ret_path, size_t size);

/* Appends the operator's rules, reduced to the agent. Rules for replication stay as they are. Other rules that name the
 * user, one of its groups (as for hba_note) or all are kept for that user only. False: no rule for the user is left. */
bool hba_narrow(const char *rules, const char *user, const char *groups, bool continues, struct buf *ret);

/* Appends the rules of a file, with the rules of included files in their places, so that the text means the same in any
 * directory. It fails with the errors that keep the server from loading the file. */
int hba_read(const char *path, struct buf *ret, struct err *err);

/* Whether a backslash at a line's end joins the next line to it, as from PostgreSQL 14 on. */
bool hba_continues(const struct pg_config *config);

/* The agent's user; size NAME_SIZE. */
int hba_find_user(const struct pg_config *config, char *ret_user, struct err *err);

#endif
