/*
 * upkeep.h - keeps the server's files in order between actions. The probe only observes.
 *
 * A chore follows a status at once, before anybody decides by that status. The checks of the configuration
 * (config_check.h, force_keeper.h, hba_share.h) borrow the probe's session while it is idle.
 */
#ifndef RAFTMGR_PG_UPKEEP_UPKEEP_H
#define RAFTMGR_PG_UPKEEP_UPKEEP_H

#include "pg/status/probe.h"
#include "pg/upkeep/config_check.h"
#include "pg/upkeep/config_watch.h"
#include "pg/upkeep/force_keeper.h"
#include "pg/upkeep/hba_share.h"
#include "pg/upkeep/sync_keeper.h"
#include "pg/upkeep/volume_keeper.h"

struct upkeep {
    struct config_check config_check;
    struct config_watch config_watch;
    struct hba_share hba_share;
    struct force_keeper force_keeper;
    struct sync_keeper sync_keeper;
    struct volume_keeper volume_keeper;
    struct shared_parameters trial; /* the rows that PostgreSQL is asked about, */
    char suspect[NAME_SIZE];        /* and the one that it has refused */
    uv_fs_event_t *hba_watch;       /* of the folder of the operator's pg_hba.conf; NULL: none */
    bool hba_edited;
    pid_t postmaster;           /* at the last status, */
    enum pg_state state;        /* with its state, */
    uint64_t sessions;          /* and the count of sessions */
    bool awaits_answer;         /* a check has the status session */
    int64_t restore_read_at_us; /* when restore_command was last read from the configuration files, */
    int64_t restore_loaded_us;  /* and the time of the server's last reload before that */
    int64_t summaries_off_until_us;
    int64_t swept_at_us;   /* pg_wal, for the WAL summarizer */
    bool summaries_as_set; /* postgresql.auto.conf has no line of raftmgr for summarize_wal */
};

/* Before probe_begin(). */
void upkeep_begin(struct upkeep *upkeep, struct probe *probe);
/* Before probe_end(). */
void upkeep_end(struct probe *probe);
/* Does the chores that the probe's newest status calls for. */
void upkeep_follow_status(struct probe *probe);
/* Turns summarize_wal off in the files, without a reload. A chore takes that back when the time is over, and so does
 * the next daemon. */
void upkeep_turn_summaries_off(struct probe *probe, int64_t for_us);
/* Takes it back now. */
void upkeep_restore_summaries(struct probe *probe);

#endif
