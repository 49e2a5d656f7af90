/*
 * torn.c - keeps WAL that a new timeline has left behind away from a standby's recovery (G3.15).
 *
 * A timeline begins at the end of a whole record. A standby may have a part of the next one, and so may the archive.
 * Recovery that has begun to read it waits for the rest, and asks for the new timeline from there. It gets nothing
 * until the primary has written so far, and then confirms commits behind a hole. No reload ends that, and no restart
 * alone.
 */
#include "base/text.h"
#include "core/history.h"
#include "core/log/generation.h"
#include "core/node/node.h"
#include "core/node/wal_report.h"

bool node_drops_torn_record(struct node_turn *turn, const struct history *source, const struct pg_conf *conf)
{
    const struct pg_status *pg = &turn->view->pg;

    if (pg->torn_end.at == 0 || pg->needs_wal || !history_leaves_before(source, pg->timeline, pg->torn_end) ||
        history_leaves_before(source, pg->timeline, pg->end))
        return false;
    /* The server may get further until it has stopped. So the end that counts is read from disk. */
    if (node_read_stopped(turn, WHY_STANDBY_TORN)) {
        struct pg_action *start = node_want(turn, ACT_START_STANDBY, node_limit_us(turn, WAIT_STANDBY_STARTS), conf);
        start->torn_at = pg->end;
        start->timeline = turn->cluster->primary.timeline;
        start->confirm_us = RELOAD_TIMEOUT_US;
    }
    node_because(turn, WHY_STANDBY_TORN, NULL);
    return true;
}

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
