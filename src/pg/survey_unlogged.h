/*
 * survey_unlogged.h - searches the primary's directories for the files of unlogged tables.
 *
 * With many files that takes long. So it is a side task with a pace of its own, and the survey only turns the OIDs of
 * its last result into names.
 */
#ifndef RAFTMGR_PG_SURVEY_UNLOGGED_H
#define RAFTMGR_PG_SURVEY_UNLOGGED_H

#include "base/base.h"

#define UNLOGGED_OIDS_SIZE 1200

struct pg;

struct unlogged_search {
    char oids[UNLOGGED_OIDS_SIZE]; /* of the databases, separated by commas. A search that fails removes none */
    bool failing;                  /* the last search has timed out, or the last two have failed */
    bool failed;                   /* the last one has */
    bool unnamed;                  /* the result has changed since the survey has last used it */
    uint64_t round;                /* of the trials, before which the last search that has ended began */
    uint64_t begun_round;
    int64_t next_at_us;
    int64_t complete_at_us; /* when the last search began, if it was complete; otherwise 0 */
};

/* Begins a search if one is due, or if there is a new round. surveying: a survey begins now, and may be joined. */
void unlogged_search_turn(struct pg *pg, uint64_t round, bool surveying);
/* The server or its role has changed, so the next survey is joined. */
void unlogged_search_restart(struct pg *pg);

#endif
