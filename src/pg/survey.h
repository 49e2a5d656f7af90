/* survey.h - reads the traits of the server (core/traits.h) regularly, over a connection of its own. */
#ifndef RAFTMGR_PG_SURVEY_H
#define RAFTMGR_PG_SURVEY_H

#include "core/instance.h"
#include "core/traits.h"

struct survey {
    struct traits traits; /* of the last survey that has ended */
    enum pg_state state;  /* of the server that they are about, */
    int64_t started_us;   /* and its start */
    int64_t next_at_us;
    int64_t complete_at_us; /* when the last survey began, if it was complete; otherwise 0 */
    bool unwatched;
    int64_t loaded_us;    /* the server's last reload before the last survey began */
    int64_t listed_at_us; /* when the last search for unlogged tables began */

    /* Of the survey that is under way. */
    struct traits found;
    unsigned question;
    unsigned last_question; /* the present step ends before this one */
    int64_t paused_us;      /* the part of its duration in which it has only waited */
    void *database_look;    /* a background job of survey_databases.c */
};

#endif
