/*
 * trouble.c - what the leader does about a primary that reports trouble: a start in place, a failover, or nothing (G6).
 */
#include "core/leader/care/care.h"
#include "core/leader/leader.h"

/* Otherwise two nodes with the same fault would replace each other for ever. */
static bool standby_is_better(const struct leader_turn *turn, const struct report *primary)
{
    for (uint32_t i = 0; i < turn->plan->members.count; i++)
        if (leader_finds_better(primary, &turn->plan->members.members[i]))
            return true;
    return false;
}

static const char *trouble_text(const struct report *report)
{
    static const char *const texts[] = {
        [TROUBLE_NONE] = "no problem",
        [TROUBLE_STOPPED] = "its PostgreSQL has stopped",
        [TROUBLE_DOWN] = "its PostgreSQL is down",
        [TROUBLE_HUNG] = "its PostgreSQL hangs",
        [TROUBLE_READ_ONLY] = "its PostgreSQL cannot write",
        [TROUBLE_GIVING_UP] = "no majority renews its lease",
        [TROUBLE_FAILED] = "its promotion failed",
        [TROUBLE_NO_SPACE] = "its disk is full or failing",
        [TROUBLE_NO_XIDS] = "its transaction IDs are about to wrap around",
        [TROUBLE_UNHEARD] = "a fault of its host keeps clients from committing",
    };

    assert((size_t)report->trouble < ARRAY_LEN(texts));
    if (report->host_stops)
        return "its host is shutting down";
    return report->trouble == TROUBLE_STOPPED && crash_is_named(report->waiting) ? report->waiting
                                                                                 : texts[report->trouble];
}

static void restart_in_place(struct leader_turn *turn, const struct report *report)
{
    const struct primary *primary = &turn->cluster->primary;
    struct command_restart *restart = &leader_propose(turn, COMMAND_RESTART)->restart;

    restart->node_id = primary->node_id;
    restart->directory = primary->directory;
    restart->token = primary->token;
    restart->permitted_at = primary->permitted_at;
    restart->start_no = report->start_no;
    (void)text_copy(restart->reason, sizeof restart->reason,
                    !report->restarts         ? trouble_text(report)
                    : report->service.repairs ? "no new client could use its PostgreSQL"
                                              : "a restart was ordered");
    leader_because(turn, WHY_RESTART_IN_PLACE, NULL);
}

/*
 * Why the primary cannot be started in place; NULL: it can. Otherwise an election is needed, which may choose it again.
 */
static const char *not_in_place(const struct leader_turn *turn, const struct report *report)
{
    if (report->pg_state == PG_ABSENT)
        return "its data directory is missing or incomplete";
    if (report->pg_state == PG_STOPPED && !report->pg_was_primary)
        return "its PostgreSQL last ran as a standby";
    if (report->pg_state == PG_STOPPED && !directory_is(report->directory, turn->cluster->primary.directory))
        return "its data directory was replaced";
    return NULL;
}

/* primary_start_timeout has passed since the trouble began. */
static bool restart_overdue(const struct leader_turn *turn)
{
    return turn->view->trouble_since_us != 0 &&
           turn->now_us - turn->view->trouble_since_us > (int64_t)turn->cluster->policy.primary_start_timeout_ms * 1000;
}

/* Each permission to start is a sign of life, so starts that fail again and again need a limit of their own. */
static struct wait restart_find_wait(const struct leader_turn *turn)
{
    const struct leader_view *view = turn->view;
    int64_t since_us = view->down_since_us != 0 ? view->down_since_us : turn->now_us;

    if (since_us < view->leader_since_us)
        since_us = view->leader_since_us;
    return wait_since(WAIT_PRIMARY_STARTS, &turn->cluster->policy, since_us);
}

/* Handles a problem that the primary itself reports. True if this decides the turn. */
static bool primary_in_trouble(struct leader_turn *turn, const struct report *report)
{
    bool down = report->trouble == TROUBLE_STOPPED || report->trouble == TROUBLE_DOWN;
    bool stopped = down && report->pg_state == PG_STOPPED && !not_in_place(turn, report);

    /* Every standby would refuse writes too, and a failover would end the VACUUM that helps. */
    if (report->trouble == TROUBLE_NO_XIDS)
        return false;
    /* A report from before the last permission to start does not show the result of that start. */
    if (report->trouble == TROUBLE_NONE || !token_is(report->token, turn->cluster->token) ||
        report->applied < turn->cluster->primary.permitted_at)
        return false;
    if (report->trouble == TROUBLE_FAILED) {
        leader_fence(turn, WHY_SUSPECT_REPORT, report->waiting);
        return true;
    }
    /*
     * At a cold start the primary is started in place. After a crash of a running server, a failover comes first if a
     * standby can be elected, unless primary_start_timeout allows a restart.
     */
    bool awaits_start = turn->cluster->policy.primary_start_timeout_ms > 0 && !report->host_stops;
    bool prefer_restart = report->trouble == TROUBLE_DOWN || awaits_start;
    bool in_time =
        report->trouble == TROUBLE_DOWN ? turn->now_us < restart_find_wait(turn).until_us : !restart_overdue(turn);
    if (stopped && prefer_restart && in_time) {
        restart_in_place(turn, report);
        return true;
    }
    /* A postmaster that dies leaves its sessions behind. The start is permitted when the node has ended them. */
    if (down && report->pg_state == PG_ORPHANS && awaits_start && !restart_overdue(turn)) {
        leader_because(turn, WHY_RESTART_IN_PLACE, NULL);
        return true;
    }
    bool works = report->trouble == TROUBLE_NO_SPACE || report->trouble == TROUBLE_UNHEARD;
    bool futile =
        works ? !standby_is_better(turn, report) : report->trouble == TROUBLE_HUNG && leader_standbys_hang(turn);
    if (leader_can_replace(turn) && !futile) {
        leader_fence(turn, WHY_SUSPECT_REPORT, trouble_text(report));
        return true;
    }
    /* Such a server still answers some queries, and may recover in its place. That is better than no primary. */
    if (works)
        return false;
    if (stopped) {
        restart_in_place(turn, report);
        return true;
    }
    if (down && not_in_place(turn, report)) {
        /*
         * The FENCE stops no writing server. While the failover waits, rmctl status names the missing nodes, and an
         * operator can use an override (G6).
         */
        leader_fence(turn, WHY_SUSPECT_REPORT, not_in_place(turn, report));
        return true;
    }
    leader_because(turn, WHY_NO_STANDBY_READY, trouble_text(report));
    return true;
}

static bool restart_is_granted(const struct leader_turn *turn, const struct report *report)
{
    return (report->pg_state == PG_STOPPED || report->pg_state == PG_STARTING) &&
           turn->cluster->policy.primary_start_timeout_ms > 0;
}

static bool restart_is_awaited(const struct leader_turn *turn, const struct report *report)
{
    return restart_is_granted(turn, report) && !report->host_stops && turn->now_us < restart_find_wait(turn).until_us;
}

/* Each step of each start counts as healthy for primary_start_timeout, so all of them together need a limit. */
static bool restart_given_up(struct leader_turn *turn, const struct report *report)
{
    if (!restart_is_granted(turn, report) || turn->now_us < restart_find_wait(turn).until_us ||
        !leader_can_replace(turn))
        return false;
    leader_fence(turn, WHY_SUSPECT_REPORT, "its PostgreSQL has not started within primary_start_timeout");
    return true;
}

/* Checks that the primary is alive, reachable and healthy. True if this decides the turn. */
bool leader_watch_primary(struct leader_turn *turn)
{
    const struct report *report = leader_report(turn, turn->cluster->primary.node_id);
    /* A report may have waited to be read. Only a server that has ended cannot have recovered since. */
    bool counts =
        report && (!leader_was_away(turn) || report->trouble == TROUBLE_STOPPED || report->trouble == TROUBLE_DOWN);
    bool decided = (counts && (primary_in_trouble(turn, report) || leader_hand_over(turn, report) ||
                               restart_given_up(turn, report))) ||
                   leader_watch_signs(turn, report, report && restart_is_awaited(turn, report));

    if (report && report->pg_state != PG_PRIMARY && report->pg_state != PG_UNKNOWN &&
        !leader_wait(turn, restart_find_wait(turn)))
        turn->plan->wait =
            (struct wait){ .kind = report->pg_state == PG_STARTING ? WAIT_PRIMARY_RECOVERS : WAIT_NO_SUCCESSOR };
    return decided;
}

/*
 * During a pause the primary is not replaced. If its server has stopped, it may be started in place.
 * The node itself judges a server that another program has started as a standby meanwhile (node/roles/in_place.c).
 */
bool leader_restart_paused(struct leader_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct report *report = leader_report(turn, cluster->primary.node_id);

    if (!report)
        return false;
    const bool is_current = token_is(report->token, cluster->token) && report->applied >= cluster->primary.permitted_at;
    const bool has_stopped =
        report->pg_state == PG_STOPPED && (report->trouble == TROUBLE_STOPPED || report->trouble == TROUBLE_DOWN);
    const bool has_same_data = directory_is(report->directory, cluster->primary.directory);

    if (!is_current || !has_stopped || !has_same_data)
        return false;
    restart_in_place(turn, report);
    return true;
}
