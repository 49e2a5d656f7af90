/*
 * in_place.c - whether a stopped primary may start again on its own timeline (G3.20).
 *
 * Crash recovery takes the first record that it cannot read for the end of the WAL, and the server then writes new
 * records from there. If WAL was lost, those records replace acknowledged commits under the same timeline and
 * positions, and no later comparison could show that. So the start needs evidence that the WAL is complete. Without it,
 * the node asks for a failover. That may elect it again, but on a new timeline, with which each standby is compared.
 */
#include "core/log/coverage.h"
#include "core/node/node.h"

#define STANDBYS_PATIENCE_US INT64_C(2000000) /* beyond failure_timeout, for hosts that boot together */

/* The current report of another member about the data directory that the log names, or NULL. */
static const struct report *in_place_standby_report(const struct node_turn *turn, uint32_t index)
{
    const struct member *member = &turn->cluster->members[index];
    const struct report *report = turn->view->reports[index];

    if (!report || member == turn->self || member->directory.no == 0)
        return NULL;
    return directory_is(report->directory, member->directory) ? report : NULL;
}

static bool in_place_standby_is_ahead(const struct node_turn *turn)
{
    const struct pg_status *pg = &turn->view->pg;

    for (uint32_t i = 0; i < turn->cluster->member_count; i++) {
        const struct report *report = in_place_standby_report(turn, i);
        if (report && report->wal_check.end.timeline.no == pg->timeline.no &&
            lsn_cmp(report->wal_check.end.lsn, pg->end) > 0)
            return true;
    }
    return false;
}

/*
 * The high-water mark may lack the last commits before a crash, but the synchronous standbys have them. So enough of
 * these must have told where their WAL ends. After a clean shutdown, the control file names the last record itself.
 */
static bool in_place_awaits_standbys(const struct node_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    struct directory_id known[MEMBERS_MAX];
    uint32_t count = 0;

    if (turn->view->pg.clean || cluster->format < 5)
        return false;
    for (uint32_t i = 0; i < cluster->requirement_count; i++)
        if (cluster->requirements[i].k == 0)
            return false;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = in_place_standby_report(turn, i);
        if (report && report->wal_check.end.lsn.at != 0)
            known[count++] = report->directory;
    }
    return !requirements_met(cluster, known, count);
}

static bool in_place_refuse(struct node_turn *turn, const char *reason)
{
    char text[TEXT_SIZE];

    (void)text_print(text, sizeof text, "%s%s", reason,
                     turn->cluster->pause == PAUSE_ON ? ". To allow a failover, run \"rmctl unpause\"" : "");
    turn->plan->trouble = TROUBLE_FAILED;
    node_because(turn, WHY_PRIMARY_UNVERIFIED, text);
    return false;
}

bool node_may_start_in_place(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    const bool paused = turn->cluster->pause == PAUSE_ON;
    char damage[TEXT_SIZE];

    if (high_water_describe(view, damage))
        return in_place_refuse(turn, damage);
    if (repair_due(&view->repair) && !paused)
        return in_place_refuse(turn, "its recovery fails at each start");
    if (!view->pg.end_final) {
        (void)node_read_stopped(turn, WHY_PRIMARY_RESTART);
        if (view->wal.unreadable)
            return in_place_refuse(turn, "its WAL cannot be read from disk");
        node_because(turn, WHY_PRIMARY_RESTART, "checks its WAL on disk before the start");
        return false;
    }
    if (in_place_standby_is_ahead(turn))
        return in_place_refuse(turn, "its WAL is damaged, missing or outdated: a standby has more of it");
    if (!in_place_awaits_standbys(turn))
        return true;
    if (turn->now_us - view->wal.read_at_us < assess_current_us(turn->cluster) + STANDBYS_PATIENCE_US) {
        node_because(turn, WHY_PRIMARY_RESTART, "waits for its standbys to tell where their WAL ends");
        return false;
    }
    /* A pause allows no failover, so the high-water mark has to suffice there. */
    return paused || in_place_refuse(turn, "it has crashed, and no synchronous standby confirms the end of its WAL");
}
