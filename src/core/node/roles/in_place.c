/*
 * in_place.c - whether a stopped primary may start again on its own timeline (G3.20).
 *
 * Crash recovery takes the first record that it cannot read for the end of the WAL, and the server then writes new
 * records from there. If WAL was lost, those records replace acknowledged commits under the same timeline and
 * positions, and no later comparison could show that. So the start needs evidence that the WAL is complete. Without it,
 * the node asks for a failover. That may elect it again, but on a new timeline, with which each standby is compared.
 */
#include "core/log/coverage.h"
#include "core/node/facts/comparison.h"
#include "core/node/facts/damage.h"
#include "core/node/facts/facts.h"
#include "core/node/facts/repair.h"
#include "core/node/roles/roles.h"
#include "core/node/steps/await.h"
#include "core/node/steps/steps.h"

/* For so long the leader takes each of the two checks for a sign of life, and does not count it against the start. */
#define CHECK_PATIENCE_US INT64_C(2000000)

/*
 * The high-water mark may lack the last commits before a crash, but the synchronous standbys have them. So enough of
 * these must have told where their WAL ends, which raises the mark. After a clean shutdown, the control file names the
 * last record itself. But if this daemon has not seen that shutdown, the host may have been reverted to a snapshot.
 */
static bool in_place_awaits_standbys(const struct node_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    struct directory_id known[MEMBERS_MAX];
    uint32_t count = 0;

    if (turn->view->pg.clean && turn->view->pg.was_primary && turn->view->stop_watched)
        return false;
    for (uint32_t i = 0; i < cluster->requirement_count; i++)
        if (cluster->requirements[i].k == 0)
            return false;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = turn->view->reports[i];
        if (report && report->wal_check.end.lsn.at != 0 && cluster->members[i].node_id != turn->view->node_id &&
            !report->comparison.foreign && comparison_ask(turn->view, report) != MATCH_PENDING)
            known[count++] = report->directory;
    }
    return !requirements_met(cluster, known, count);
}

/* Commits rest on a standby whose WAL differs from this node's. Only an election can tell which copy has them all. */
static bool in_place_is_disputed(const struct node_turn *turn)
{
    const struct cluster *cluster = turn->cluster;

    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (comparison_disagrees(turn->view, i) && !turn->view->reports[i]->comparison.foreign &&
            cluster_requires(cluster, &cluster->members[i]))
            return true;
    return false;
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
    const bool clean = view->pg.clean && view->pg.was_primary;
    char damage[TEXT_SIZE];

    if (view->host_stops)
        return false; /* no start follows, so a check would only delay the shutdown */
    if (high_water_describe(view, damage))
        return in_place_refuse(turn, damage);
    if (repair_due(&view->repair) && !paused)
        return in_place_refuse(turn, "its recovery fails at each start");
    if (!view->pg.end_final) {
        (void)node_read_stopped(turn, WHY_PRIMARY_RESTART);
        if (view->wal.unreadable)
            return in_place_refuse(turn, "its WAL cannot be read from disk");
        turn->plan->healthy = view->acting == ACT_STOP && node_starts_in_time(turn, CHECK_PATIENCE_US);
        node_because(turn, WHY_PRIMARY_RESTART, "checks its WAL on disk before the start");
        return false;
    }
    if (in_place_is_disputed(turn))
        return in_place_refuse(turn, "its WAL differs from that of a synchronous standby");
    if (view->pg.unstarted_copy || (!view->pg.was_primary && !node_replayed_own_wal(view, turn->cluster)))
        return in_place_refuse(turn, "its data directory is that of a standby or a backup");
    if (!in_place_awaits_standbys(turn))
        return true;
    /* A missing standby is no reason for a failover, which would empty the unlogged tables. It is compared later. */
    if (clean && !node_awaits_answer(turn, CHECK_PATIENCE_US))
        return true;
    /* A status can show the end of the WAL before the result of the read arrives, which sets read_at_us. */
    if (clean || view->acting == ACT_STOP ||
        turn->now_us - view->wal.read_at_us < assess_current_us(turn->cluster) + CHECK_PATIENCE_US) {
        turn->plan->healthy = true;
        node_because(turn, WHY_PRIMARY_RESTART, "waits for its standbys to tell where their WAL ends");
        return false;
    }
    /* A pause allows no failover, so the high-water mark has to suffice there. */
    return paused || in_place_refuse(turn, "it has crashed, and no synchronous standby confirms the end of its WAL");
}
