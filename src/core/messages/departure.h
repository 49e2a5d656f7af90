/* departure.h - what a report says about the coming end of its daemon or its server. */
#ifndef RAFTMGR_CORE_MESSAGES_DEPARTURE_H
#define RAFTMGR_CORE_MESSAGES_DEPARTURE_H

#include "core/messages/report.h"

/* Its daemon or its host has announced its end. */
static inline bool report_departs(const struct report *report)
{
    return report->leaving || report->host_stops;
}

/* An action is taking its server away, so the state and the stream in the report are about to end. */
static inline bool report_goes_down(const struct report *report)
{
    return report->acting == ACT_STOP || report->acting == ACT_KILL || report->acting == ACT_REWIND ||
           report->acting == ACT_CLONE;
}

#endif
