/* attached.c - a standby that is pointed at the primary: its settings, its slots, and WAL in place of a delayed one. */
#include "core/node/care/care.h"
#include "core/node/care/slots.h"
#include "core/node/facts/facts.h"
#include "core/node/facts/listening.h"
#include "core/node/steps/conf.h"
#include "core/node/steps/steps.h"

#define RECEIVE_DELAY_MIN_MS 60000
#define CONFIGURES_IN_VAIN 2

/* A delayed server that has lost its connection asks for another one only when it has applied all its WAL. */
static bool standby_waits_for_delay(const struct node_turn *turn)
{
    return !turn->view->pg.receiver_streaming && turn->view->pg.replay_delayed;
}

/*
 * With a short delay the server soon asks for WAL by itself. Otherwise raftmgrd receives in its place, until the server
 * waits for WAL: if the cluster is never idle, that is for ever.
 */
static bool standby_needs_receiver(const struct node_turn *turn)
{
    const struct pg_status *pg = &turn->view->pg;

    if (pg->receiver_streaming)
        return false;
    if (turn->view->acting == ACT_RECEIVE)
        return !pg->replay_starved;
    return standby_waits_for_delay(turn) && turn->self->replication.apply_delay_ms >= RECEIVE_DELAY_MIN_MS &&
           node_primary_report(turn);
}

/*
 * A server that takes no login never confirms its settings, and nothing shows whether its WAL has left the primary's
 * history. While it also receives nothing, it is stopped. Then its WAL is compared on disk, and it starts with the new
 * settings.
 */
static bool standby_read_closed(struct node_turn *turn)
{
    const struct node_view *view = turn->view;

    /* No restart brings a session to a server that does not listen, so one for each primary is enough. */
    if (listening_fault(&view->listening) != LISTENING_UNKNOWN && view->stop_watched &&
        view->stopped_at >= turn->cluster->primary.permitted_at && node_follows(turn->cluster, &view->pg))
        return false;
    return view->pg.from_files && !view->pg.receiver_streaming && view->failed_kind == ACT_CONFIGURE &&
           view->failed_count >= CONFIGURES_IN_VAIN && node_primary_report(turn) &&
           !token_is(view->wal_gone_under, turn->cluster->primary.token) &&
           !node_read_stopped(turn, WHY_STANDBY_COMPARE);
}

/*
 * A server asks its new upstream for WAL only when it has replayed what it has. A query may hold that up, for
 * max_standby_streaming_delay or for ever. It may do so unless the primary's commits wait for this server.
 */
static bool standby_query_holds_commits(const struct node_turn *turn)
{
    const struct requirement *newest = cluster_requirement(turn->cluster);
    const struct report *primary = node_primary_report(turn);
    const struct pg_status *pg = &turn->view->pg;
    uint32_t confirming = 0;

    if (!pg->replay_blocked || pg->receiver_streaming || pg->from_files || !primary || !newest ||
        !requirement_names(newest, turn->self->directory))
        return false;
    for (uint32_t i = 0; i < MEMBERS_MAX; i++) {
        const struct report *other = turn->view->reports[i];
        confirming += other && other->node_id != turn->view->node_id && other->upstream == primary->node_id &&
                      report_receives(other) && requirement_names(newest, other->directory);
    }
    return confirming < newest->k;
}

void node_keep_standby(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    const struct pg_status *pg = &turn->view->pg;
    struct pg_conf conf;

    node_conf_stream(turn, &conf);
    bool receives = view->acting == ACT_RECEIVE && standby_needs_receiver(turn);
    /* A standby needs S only when it is elected. A gap in receiving may change S again, so S waits for the next gap. */
    bool same_set = pg->conf.requirement_version == conf.requirement_version &&
                    pg->conf.sync_count == conf.sync_count && pg->conf.sync_name_count == conf.sync_name_count;
    bool level = (same_set || receives) && strcmp(pg->conf.slot, conf.slot) == 0 && pg->conf.source == conf.source &&
                 pg->conf.apply_delay_ms == conf.apply_delay_ms && pg->conf.copy_slots == conf.copy_slots &&
                 pg->conf.keeps_copies == conf.keeps_copies;
    /* A primary that shuts down takes no new connection, and an upgrade needs its last record on this node. */
    level = level || (receives && turn->cluster->operation.kind == OPERATION_SWITCHOVER);
    if (standby_read_closed(turn))
        return;
    if (level && pg->unopened && pg->receiver_streaming) {
        node_because(turn, WHY_STANDBY, NULL); /* all that follows needs a session */
    } else if (!level || !pg->conf_loaded) {
        (void)node_want(turn, ACT_CONFIGURE, RELOAD_TIMEOUT_US, &conf);
        node_because(turn, WHY_STANDBY_FOLLOW, "updating its replication settings");
    } else if (standby_query_holds_commits(turn)) {
        node_want(turn, ACT_CONFIGURE, RELOAD_TIMEOUT_US, &conf)->ends_sessions = true;
        node_because(turn, WHY_STANDBY_FOLLOW, "ends its queries, which hold up the primary's commits");
    } else if (!receives && node_keep_slots(turn, WHY_STANDBY_SLOTS)) {
        return; /* while it receives, the slots wait until that action ends by itself */
    } else if (receives || standby_needs_receiver(turn)) {
        (void)node_want(turn, ACT_RECEIVE, LONG_TIMEOUT_US, &conf);
        node_because(turn, WHY_STANDBY_RECEIVE, NULL);
    } else {
        /* The switchover waits until its target, this node, has received the shutdown checkpoint. */
        turn->plan->query_status =
            turn->cluster->operation.kind == OPERATION_SWITCHOVER &&
            (turn->cluster->operation.to == view->node_id || turn->cluster->change.phase == PHASE_STOPPING);
        node_because(turn, standby_waits_for_delay(turn) ? WHY_STANDBY_DELAYED : WHY_STANDBY, NULL);
    }
}
