/*
 * archive_check.h - finds out whether this node could use the archive, before it has to.
 *
 * A streaming standby runs neither archive_command nor restore_command, so a missing tool would go unnoticed until a
 * failover. The check looks up the programs of both. It also asks a standby's archive for a history file that does not
 * exist, as PostgreSQL does at each start. It never runs archive_command, because that would write to the archive.
 * While the server calls restore_command itself, the check only reads the exit status that the wrapper has noted.
 * It needs no session, so it also works while the server cannot finish its start.
 */
#ifndef RAFTMGR_PG_ARCHIVE_CHECK_H
#define RAFTMGR_PG_ARCHIVE_CHECK_H

#include "core/problems/risks.h"
#include "pg/files/archive_commands.h"

struct pg;

struct archive_check {
    struct archive_faults faults;
    struct archive_commands commands;
    uint64_t round;          /* of the switchover's trials, when the last check began */
    int64_t loaded_us;       /* the server's last reload when the commands were read */
    int64_t ran_at_us;       /* the end of the last check, so that the server gets its turn after a slow one */
    int64_t fetch_at_us;     /* when the archive is asked again */
    int64_t broken_until_us; /* for pg_status.restore_broken */
    int64_t server_calls_until_us;
    bool fetches; /* the request for an absent file is running */
};

/* Begins a check if one is due. */
void archive_check_turn(struct pg *pg, uint64_t round);

#endif
