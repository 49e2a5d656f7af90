/* contact_report.h - what a member reports about its contact with each member. See assess/contact.h. */
#ifndef RAFTMGR_CORE_MESSAGES_CONTACT_REPORT_H
#define RAFTMGR_CORE_MESSAGES_CONTACT_REPORT_H

#include "core/types.h"

/* Whether a new TCP connection reaches a member's PostgreSQL. The numbers are part of the messages. */
enum port_state { PORT_UNKNOWN = 0, PORT_OPEN = 1, PORT_BLOCKED = 2 };

struct contact_row {
    int32_t node_id;
    bool silent;   /* the sender has no recent report from that member */
    bool unstored; /* Raft leader: that member has not stored recent log entries */
    enum port_state port;
    uint32_t round_trip_ms; /* primary: of its lease renewals to that voter; 0: not known */
};

struct contact_report {
    bool held_up; /* the sender's daemon has waited for its disk for seconds, so the rest of its report is that old */
    uint32_t count;
    struct contact_row rows[MEMBERS_MAX];
};

/* Returns the row about a member. It is all zero if there is none. */
static inline struct contact_row contact_report_find(const struct contact_report *report, int32_t node_id)
{
    for (uint32_t i = 0; i < report->count; i++)
        if (report->rows[i].node_id == node_id)
            return report->rows[i];
    return (struct contact_row){ 0 };
}

#endif
