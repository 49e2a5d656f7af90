/*
 * volume_keeper.h - checks the volumes with each status of the server, and advances their stamps (proof.md, G7.13).
 *
 * Threads do the work, because a volume may hang. A status waits for the check only where a start, an election or a
 * promotion can follow from it. Only that of a stopped server waits for a stamp to be written.
 */
#ifndef RAFTMGR_PG_UPKEEP_VOLUME_KEEPER_H
#define RAFTMGR_PG_UPKEEP_VOLUME_KEEPER_H

#include "pg/status/probe.h"

struct volume_job;

struct volume_keeper {
    struct volume_job *reader, *writer; /* NULL: none is at work */
    pid_t postmaster;                   /* at the last check, */
    uint64_t server;                    /* and its volume_stamps_name_server(); 0: no server ran */
    int64_t read_at_us;
    int64_t written_at_us;
    uint32_t round; /* see volume_scan */
    int64_t round_since_us;
    struct lsn written_for; /* the replay position when the stamps last advanced */
    bool write_failed;
    bool fixed;            /* see volume_scan */
    char fault[TEXT_SIZE]; /* found by the last check; "": none */
    enum volume_way way;   /* what this command does about it */
    char command[TEXT_SIZE];
    int64_t fault_since_us;  /* when the checks began to find one */
    char unsaved[TEXT_SIZE]; /* the server has run with this fault, and the mark could not be written yet */
};

/* Sets `volumes` and `volume_problem` in the probe's status. reworking: a rewind or a clone owns the data. */
void volume_keeper_follow(struct probe *probe, bool reworking);
/* The last check before a start. ERR_REFUSED: a volume is missing. */
int volume_keeper_check(struct probe *probe, struct err *err);
void volume_keeper_end(struct volume_keeper *keeper);

#endif
