/* following.h - the manager's part in a standby cluster: it has the source looked at, for the node and for requests. */
#ifndef RAFTMGR_MEMBER_FOLLOWING_H
#define RAFTMGR_MEMBER_FOLLOWING_H

#include "member/manager.h"

/* A look at a source that the cluster does not follow yet. */
struct source_trial {
    uint64_t no; /* 0: there was none */
    bool done;
    struct source_question question;
    struct source_look look;
};

struct source_looks {
    enum { LOOKS_NOT, LOOKS_FOR_NODE, LOOKS_FOR_TRIAL } running;
    struct source_inquiry inquiry;
    struct source_trial trial;
    int64_t read_at_us; /* at_us of the status under which the last record was read */
};

/*
 * Makes the question of a trial for this data, in place of any earlier one, and returns its number. The caller has it
 * asked, because the manager has no ports before the node is a member.
 */
uint64_t manager_try_source(struct manager *manager, const struct source_link *link, const struct pg_status *pg);
/* Lets the trial that was just prepared also create the slots of all data nodes at the source. */
void manager_reserve_slots(struct manager *manager);

const struct source_trial *manager_source_trial(const struct manager *manager);

/* The result of ports.look_at_source(). */
void manager_looked_at_source(struct manager *manager, const struct source_look *look, int64_t now_us);

/* A part of each turn, before the node decides. */
void manager_watch_source(struct manager *manager, int64_t now_us);

/* source_problems.c */
void manager_list_source_problems(const struct manager *manager, struct problems *problems);

#endif
