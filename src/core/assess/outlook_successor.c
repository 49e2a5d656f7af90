/* outlook_successor.c - which standbys status names as the next primary. See outlook.h. */
#include "core/assess/outlook.h"

#include "core/messages/departure.h"

const char *outlook_find_obstacle(const struct assessed *row)
{
    if (!row->report)
        return "is unreachable";
    if (row->verdict == VERDICT_WRONG_RESULTS)
        return row->flaw->phrase;
    if (row->verdict != VERDICT_READY)
        return verdict_text(row->verdict);
    if (report_goes_down(row->report))
        return "its PostgreSQL is being stopped";
    if (!assess_is_fit(row->report))
        return "its disk is full or failing";
    if (row->lacks_log)
        return "does not store the Raft log";
    if (assess_is_unheard(row->report))
        return "no client can connect to it";
    return row->streams && report_surely_receives(row->report) ? NULL : "does not stream from the primary";
}

const struct flaw *outlook_find_caveat(const struct assessed *next, const struct assessed *primary)
{
    const bool is_shared = primary && next->flaw == primary->flaw && fitness_weigh(next->flaw) == FLAW_SETUP;

    return is_shared ? NULL : next->flaw;
}
