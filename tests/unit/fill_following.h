/* fill_following.h - random values for the state, the commands and the reports of a standby cluster. See fill.h. */
#ifndef RAFTMGR_TEST_FILL_FOLLOWING_H
#define RAFTMGR_TEST_FILL_FOLLOWING_H

#include "fill_values.h"

static inline void fill_link(struct source_link *link)
{
    fill_text(link->conninfo, sizeof link->conninfo);
    fill_text(link->archive, sizeof link->archive);
    fill_text(link->tag, sizeof link->tag);
}

static inline void fill_hold_and_consent(struct hold *hold, struct consent *consent)
{
    hold->on = number_to(1);
    hold->skips_archive = number_to(1);
    FILL4(hold, node_id, from, until.timeline, until.lsn);
    FILL(consent, timeline);
    consent->count = number_to(MEMBERS_MAX);
    fill_bytes(consent->directories, consent->count * sizeof consent->directories[0]);
}

static inline void fill_following(struct following *following)
{
    fill_link(&following->link);
    fill_hold_and_consent(&following->hold, &following->consent);
    FILL4(following, link_at, repairing, repairing_at, demoted_at);
}

static inline void fill_follow(struct command_follow *follow)
{
    follow->step = (enum follow_step)number_to(STEP_RELEASE);
    fill_link(&follow->link);
    fill_hold_and_consent(&follow->hold, &follow->consent);
    FILL4(follow, token, timeout_ms, based_on, checkpoint);
}

static inline void fill_take_over(struct command_take_over *take_over)
{
    FILL4(take_over, token, node_id, directory, seen);
    FILL2(take_over, end.timeline, end.lsn);
    take_over->forced = number_to(1);
    fill_requirement(&take_over->requirement, DIRECTORIES_MAX);
}

static inline void fill_comparison_of_7(struct comparison_report *comparison)
{
    FILL(comparison, unproved);
    comparison->suspect = number_to(1);
    comparison->doubts_primary = number_to(1);
    comparison->fragile = number_to(1);
}

static inline void fill_report_of_6(struct report *report)
{
    struct source_report *source = &report->source;

    fill_comparison(&report->comparison);
    source->state = (enum source_state)number_to(FOLLOW_HELD);
    source->answer = (enum source_answer)number_to(ANSWER_GIVEN);
    source->usable = number_to(1);
    source->fresh = number_to(1);
    source->writable = number_to(1);
    source->contradicts = number_to(1);
    source->drained = number_to(1);
    fill_text(source->host, sizeof source->host);
    FILL4(source, fork, checkpoint, end.timeline, end.lsn);
    FILL2(source, lag_bytes, lag_ms);
    FILL(source, contact_ms);
}

#endif
