/* conf.c - makes raftmgr's settings for the server: its upstream, and its synchronous standbys (G3.1, G3.2). */
#include "core/node/steps/conf.h"

#include "core/log/generation.h"
#include "core/node/facts/facts.h"
#include "core/node/facts/logical_primary.h"
#include "core/node/facts/logical_standby.h"
#include "core/node/facts/others_wal.h"
#include "core/node/facts/upstream.h"

static bool torn_conf_has(const struct pg_conf *conf, const char *name)
{
    for (uint32_t i = 0; i < conf->sync_name_count; i++)
        if (strcmp(conf->sync_names[i], name) == 0)
            return true;
    return false;
}

/*
 * A server whose daemon is away may still stream from the winner: that was its primary, or its upstream. It must
 * confirm nothing before its daemon has looked at it. The name in its place stays in the settings file, and so outlasts
 * this daemon.
 */
void node_conf_await_torn(const struct node_turn *turn, struct pg_conf *conf)
{
    const struct cluster *cluster = turn->cluster;
    const struct pg_status *pg = &turn->view->pg;
    const bool elected = cluster->primary.phase == PRIMARY_ELECTED && pg->torn_end.at != 0;
    char awaited[NAME_SIZE];

    for (uint32_t i = 0; i < conf->sync_name_count && !cluster_fenced(cluster); i++) {
        const struct member *member = cluster_member_by_name(cluster, conf->sync_names[i]);
        const struct report *report = member ? turn->view->reports[member - cluster->members] : NULL;
        if (!member || (report && report->following && token_is(report->token, cluster->token)))
            continue;
        (void)text_print(awaited, sizeof awaited, "raftmgr awaits %" PRId32, member->node_id);
        if (!elected && !(token_is(pg->conf.token, conf->token) && torn_conf_has(&pg->conf, awaited)))
            continue;
        memset(conf->sync_names[i], 0, NAME_SIZE);
        (void)text_copy(conf->sync_names[i], NAME_SIZE, awaited);
    }
}

/*
 * PostgreSQL reads the segment with the fork from the old timeline's file, until the archive has the new one's. So a
 * standby passes the fork by streaming, unless the primary lacks WAL that it needs. After a restore, the archive also
 * has an old timeline's history in place of a placeholder.
 */
bool node_shuns_archive(const struct node_turn *turn)
{
    const struct pg_status *pg = &turn->view->pg;
    const struct report *primary = node_primary_report(turn);

    if (cluster_follows(turn->cluster) || generation_awaits_timeline(turn->cluster, turn->self, pg->timeline))
        return true;
    if (cluster_fenced(turn->cluster) || pg->timeline.no == 0 ||
        pg->timeline.no >= turn->cluster->primary.timeline.no || pg->needs_wal || pg->unstarted_copy)
        return false;
    return !primary || (primary->wal.oldest.at != 0 && !wal_report_lacks(primary, pg->end));
}

void node_conf_detached(const struct node_turn *turn, struct pg_conf *conf)
{
    *conf = (struct pg_conf){ .token = turn->cluster->token };
    sync_set_conf(turn->cluster, turn->view->node_id, conf);
    logical_conf_awaited(turn->cluster, turn->view, conf);
    conf->keeps_copies = logical_keeps_copies(turn->cluster, turn->view);
    /* After a failure, the note tells a later daemon that this copy has never streamed (no_stream.c). */
    const struct reinit *order = &turn->self->reinit;
    if (reinit_is_open(order) || (reinit_has_failed(order) && turn->view->streamed_after != order->at))
        conf->cloned_for = turn->view->pg.conf.cloned_for;
    if (cluster_follows(turn->cluster))
        conf->source = turn->view->pg.conf.source; /* remembers the source's last host */
    /* A replaced primary may be elected again, and then its recovery must not wait. */
    if (turn->cluster->primary.node_id != turn->view->node_id || cluster_follows(turn->cluster))
        conf->apply_delay_ms = turn->self->replication.apply_delay_ms;
    else if (sync_set_is_inherited(turn->cluster))
        sync_set_inherit(&turn->view->pg, conf);
    else
        node_conf_await_torn(turn, conf);
}

void node_conf_from(const struct node_turn *turn, const struct member *from, struct pg_conf *conf)
{
    conf->upstream = from->node_id;
    (void)text_copy(conf->upstream_conninfo, sizeof conf->upstream_conninfo, from->conninfo);
    (void)text_copy(conf->name, sizeof conf->name, turn->self->name);
    conf->source = node_mix_text(node_mix_text(NODE_MIX_BEGIN, conf->upstream_conninfo), conf->name);
    (void)text_copy(conf->slot, NAME_SIZE, member_slot(turn->self).text);
    conf->no_archive = node_shuns_archive(turn) || turn->view->slow_archive.bypassed;
    /* The sum is stored in the settings file. One that adds 0 has an unwrapped restore_command, and is replaced. */
    conf->source += conf->no_archive ? 1 : 2;
    /* The adapter adds the demands to primary_conninfo, so the file is written again when they change. */
    const enum protection demanded = protections_find(&turn->view->protections, from->node_id);
    conf->source += demanded > PROTECTION_PLAIN ? 4 * (uint64_t)demanded : 0;
}

void node_conf_follow(const struct node_turn *turn, struct pg_conf *conf)
{
    const struct member *primary = cluster_member(turn->cluster, turn->cluster->primary.node_id);

    node_conf_detached(turn, conf);
    if (primary)
        node_conf_from(turn, primary, conf);
    conf->copy_slots = logical_copies(turn->cluster, turn->view);
}

void node_conf_primary(const struct node_turn *turn, struct pg_conf *conf)
{
    node_conf_detached(turn, conf);
    conf->agent_only = turn->view->in_place && conf->sync_count > 0;
}

void node_conf_stream(const struct node_turn *turn, struct pg_conf *conf)
{
    const struct member *standby = upstream_find_standby(turn);

    node_conf_follow(turn, conf);
    if (!standby)
        return;
    node_conf_from(turn, standby, conf);
    conf->cascaded = true;
}
