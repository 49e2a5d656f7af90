/*
 * hba_share.h - keeps the rules of the cluster in the operator's pg_hba.conf.
 *
 * PostgreSQL can check no other file than the one that it uses, but it does so without loading it. So a change is
 * written right before a check of the configuration (config_check.h). The answer decides: the server loads the file, or
 * the change is taken back. An operator's new rules are tried in the same way, and are always taken back.
 */
#ifndef RAFTMGR_PG_STATUS_HBA_SHARE_H
#define RAFTMGR_PG_STATUS_HBA_SHARE_H

#include "base/err.h"
#include "pg/files/hba_rules.h"

struct probe;

struct hba_share {
    struct hba_owner owner; /* cluster_id 0: the agreed rules are not known yet */
    struct shared_parameters agreed;
    char ident_file[2 * PATH_SIZE];
    struct login_rules rules;
    bool was_open;       /* the file has admitted clients of other hosts since the start of raftmgrd */
    bool reloaded;       /* since the start of raftmgrd, whose predecessor may have ended before a reload */
    int64_t retry_at_us; /* after a failure */

    int64_t trial_until_us; /* 0: there is no trial */
    void (*tried)(void *ctx, const char *reason);
    void *tried_ctx;

    /* Of the check that is under way. */
    enum { SHARE_IDLE, SHARE_AGREED, SHARE_TRIAL } checks;
    uint64_t version;
    struct buf before, written; /* texts of the file; empty: it was not changed */
};

/* The rules that the file shall have. */
void hba_share_set(struct probe *probe, uint64_t cluster_id, const struct shared_parameters *shared);
/* Begins a trial of the rules in upkeep.trial. tried() comes once, unless this fails. */
int hba_share_try(struct probe *probe, struct err *err);
/* Reads the files for `rules`, and ends a trial that has got no answer in time. */
void hba_share_look(struct probe *probe);

/* Before the query of a check is sent. */
void hba_share_begin(struct probe *probe);
/* error: the first one in the server's file, after its line number; "": none; NULL: the query has failed. True: the
 * answer is about a text that has been taken back. */
bool hba_share_answered(struct probe *probe, const char *file, const char *error);
/* Takes back a change that has not been checked. */
void hba_share_undo(struct probe *probe);

#endif
