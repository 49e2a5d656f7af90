/* survey.h - reads the traits of the server (core/problems/traits.h) regularly, over a connection of its own. */
#ifndef RAFTMGR_PG_SURVEY_H
#define RAFTMGR_PG_SURVEY_H

#include "core/problems/traits.h"
#include "core/server/instance.h"
#include "pg/survey_findings.h"
#include "pg/survey_unlogged.h"

struct survey {
    struct traits traits; /* of the last survey that has ended */
    enum pg_state state;  /* of the server that they are about, */
    int64_t started_us;   /* and its start */
    int64_t next_at_us;
    int64_t complete_at_us; /* when the last survey began, if it was complete; otherwise 0 */
    bool unwatched;
    int64_t loaded_us; /* the server's last reload before the last survey began */
    uint64_t round;    /* of the trials, before which it began */
    bool has_news;     /* a finding has begun since */
    struct unlogged_search unlogged;
    struct damage_keeper damage;

    /* Of the survey that is under way. */
    struct traits found;
    uint64_t begun_round;
    bool has_answers;
    unsigned failed_uses; /* a bit for each kind of question that has failed */
    unsigned question;
    unsigned last_question; /* the present step ends before this one */
    int64_t paused_us;      /* the part of its duration in which it has only waited */
    void *database_look;    /* a background job of survey_databases.c */
};

#endif
