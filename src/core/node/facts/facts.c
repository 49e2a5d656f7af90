/* facts.c - the state of this node's server, as the rules ask for it. See facts.h. */
#include "core/node/facts/facts.h"

int64_t node_limit_us(const struct node_turn *turn, enum wait_kind kind)
{
    return wait_limit_us(kind, &turn->cluster->policy);
}

uint64_t node_mix_text(uint64_t mix, const char *text)
{
    do
        mix = (mix ^ (unsigned char)*text) * 1099511628211u;
    while (*text++);
    return mix;
}

bool node_pg_runs(const struct pg_status *pg)
{
    return pg->state == PG_STARTING || pg->state == PG_STANDBY || pg->state == PG_PRIMARY || pg->state == PG_ORPHANS;
}

bool node_acts(const struct node_view *view, enum act_kind kind)
{
    return view->acting == kind || view->unseen == kind;
}

bool node_starts_in_time(const struct node_turn *turn, int64_t least_us)
{
    const int64_t spent_us = turn->now_us - turn->view->acting_since_us;

    return spent_us < least_us || spent_us < (int64_t)turn->cluster->policy.primary_start_timeout_ms * 1000;
}

bool node_may_become_primary(const struct node_view *view)
{
    return view->pg.state == PG_PRIMARY || node_acts(view, ACT_PROMOTE) || node_acts(view, ACT_START_PRIMARY);
}

bool node_detached(const struct node_turn *turn)
{
    const struct pg_status *pg = &turn->view->pg;
    /* The action that detaches the server may still have to end a WAL receiver that appears late. */
    bool detaching = turn->view->acting == ACT_DETACH && turn->view->acted_at_us == 0;

    return !detaching && pg->conf_present && pg->conf_loaded && pg->conf.upstream == 0 &&
           token_is(pg->conf.token, turn->cluster->token) && !pg->receiver;
}

bool node_timeline_unknown(const struct cluster *cluster, const struct pg_status *pg)
{
    return pg->timeline.no > cluster->timeline_max.no;
}

bool node_other_system(const struct cluster *cluster, const struct pg_status *pg)
{
    return cluster->cluster_id != 0 && pg->system_identifier != 0 &&
           pg->system_identifier != cluster->system_identifier;
}

bool node_may_write(const struct node_view *view)
{
    return node_may_become_primary(view) || view->pg.state == PG_ORPHANS ||
           (view->pg.state == PG_STARTING && view->acting != ACT_START_STANDBY);
}

bool node_promoted_early(const struct node_turn *turn)
{
    const struct primary *primary = &turn->cluster->primary;
    const struct history *history = &turn->view->pg.history;

    return turn->view->pg.timeline.no == primary->timeline.no && history->count > 0 &&
           lsn_cmp(history->rows[history->count - 1].end, primary->position) < 0;
}

bool node_commits_may_wait(const struct cluster *cluster, const struct pg_status *pg)
{
    for (uint32_t i = 0; i < cluster->requirement_count; i++)
        if (cluster->requirements[i].k > 0)
            return true;
    return pg->conf.sync_count > 0;
}

bool node_is_awaited(const struct node_turn *turn)
{
    const struct cluster *cluster = turn->cluster;

    return cluster->operation.kind == OPERATION_FAILOVER && !cluster_is_at_rest(cluster) &&
           cluster->primary.node_id != turn->view->node_id;
}

bool node_closed(const struct node_turn *turn)
{
    return token_is(turn->view->closed_under, turn->cluster->token) || turn->view->pg.end_hidden;
}

bool node_has_unproved_backup(const struct node_turn *turn)
{
    return turn->view->from_backup && token_is(turn->view->rewound_under, turn->cluster->primary.token);
}

const struct report *node_primary_report(const struct node_turn *turn)
{
    const struct report *report = turn->view->primary;
    const struct primary *primary = &turn->cluster->primary;

    if (!report || primary->phase != PRIMARY_ACTIVE || report->node_id != primary->node_id ||
        !token_is(report->token, primary->token) || report->pg_state != PG_PRIMARY ||
        report->timeline.no != primary->timeline.no)
        return NULL;
    return report;
}

bool node_follows(const struct cluster *cluster, const struct pg_status *pg)
{
    if (cluster_follows(cluster))
        return pg->conf_present && pg->conf.upstream < 0 && token_is(pg->conf.token, cluster->token);
    return pg->conf_present && token_is(pg->conf.token, cluster->primary.token) &&
           (pg->conf.upstream == cluster->primary.node_id || pg->conf.cascaded);
}

/*
 * That is what "pg_ctl start" makes of a primary, because of standby.signal. Its settings name neither an upstream nor
 * a restore_command, so its WAL is unchanged, and crash recovery can continue it.
 */
bool node_replayed_own_wal(const struct node_view *view, const struct cluster *cluster)
{
    const struct pg_status *pg = &view->pg;

    return cluster_is_primary(cluster, view->node_id) && cluster->primary.phase == PRIMARY_ACTIVE && !pg->was_primary &&
           !pg->needs_wal && pg->conf_present && pg->conf.upstream == 0 && token_is(pg->conf.token, cluster->token) &&
           pg->timeline.no == cluster->primary.timeline.no;
}

bool lapse_is_unrecorded(const struct cluster *cluster)
{
    return cluster->requirements[0].k > 0 && cluster_requirement(cluster)->k > 0;
}
