/* status.c - see status.h. */
#include "view/status.h"

const char *status_duration(int64_t us, char *text, size_t size)
{
    int64_t s = us / 1000000;

    if (s < 60)
        (void)snprintf(text, size, "%" PRId64 ".%" PRId64 " s", s, us % 1000000 / 100000);
    else if (s < 3600)
        (void)snprintf(text, size, "%" PRId64 " min %" PRId64 " s", s / 60, s % 60);
    else
        (void)snprintf(text, size, "%" PRId64 " h %" PRId64 " min", s / 3600, s % 3600 / 60);
    return text;
}

const struct cluster *status_cluster(const struct status_facts *facts)
{
    return manager_known_cluster(facts->manager);
}

int64_t status_cut_off_us(const struct status_facts *facts)
{
    int64_t since_us = manager_snapshot(facts->manager).leaderless_since_us;
    int64_t cut_off_us = since_us != 0 ? facts->now_us - since_us : 0;

    return facts->member && cut_off_us > assess_current_us(status_cluster(facts)) ? cut_off_us : 0;
}

const struct report *status_report(const struct status_facts *facts, const struct member *member, int64_t *ret_age_us)
{
    return manager_report_of(facts->manager, member, facts->now_us, ret_age_us);
}

const struct report *status_fresh(const struct status_facts *facts, const struct member *member)
{
    return member ? manager_recent_report(facts->manager, member, facts->now_us) : NULL;
}

bool status_leased(const struct status_facts *facts, int64_t *ret_left_us)
{
    const struct manager *manager = facts->manager;
    const struct cluster *cluster = status_cluster(facts);
    const struct member *primary = cluster_member(cluster, cluster->primary.node_id);
    int64_t age_us = 0;
    int64_t left_us = 0;
    const struct report *report = primary ? status_report(facts, primary, &age_us) : NULL;

    if (primary && primary->raft_id == manager_snapshot(manager).node->raft_id)
        left_us = lease_valid(&manager_snapshot(manager).node->lease, cluster, facts->now_us)
                      ? manager_snapshot(manager).node->lease.end_us - facts->now_us
                      : 0;
    else if (report && report->lease_valid && token_is(report->token, cluster->primary.token))
        left_us = report->lease_left_us - age_us;
    if (ret_left_us)
        *ret_left_us = left_us > 0 ? left_us : 0;
    return left_us > 0 && !cluster_fenced(cluster);
}

void status_http_url(const struct status_facts *facts, const struct member *member, const char *path, char *ret_url,
                     size_t size)
{
    const char *host_end = strrchr(member->address, ':');
    const char *port = strrchr(facts->settings->http_listen, ':');

    ret_url[0] = '\0';
    if (host_end && port)
        (void)snprintf(ret_url, size, "http://%.*s%s%s", (int)(host_end - member->address), member->address, port,
                       path);
}

bool status_refuses_clients(const struct manager *manager)
{
    return manager_snapshot(manager).node->in_place || manager_snapshot(manager).node->pg.conf.agent_only;
}

bool status_goes_on_paused(const struct manager *manager)
{
    const struct cluster *logged = manager_known_cluster(manager);
    const struct node_view *node = manager_snapshot(manager).node;

    return !node->hello && logged->cluster_id != 0 && logged->pause != PAUSE_OFF && node->guard_alive &&
           node->guard_mode == WISH_PAUSED && cluster_is_primary(logged, node->node_id) &&
           logged->primary.phase == PRIMARY_ACTIVE && node->pg.state == PG_PRIMARY && !node->pg.stopping &&
           node->pg.conf_present;
}

static bool status_writable(const struct status_facts *facts)
{
    const struct cluster *cluster = status_cluster(facts);
    const struct report *report = status_fresh(facts, cluster_member(cluster, cluster->primary.node_id));

    if (cluster_is_primary(cluster, manager_snapshot(facts->manager).node->node_id) &&
        status_refuses_clients(facts->manager))
        return false;
    return cluster->primary.phase == PRIMARY_ACTIVE && !cluster_fenced(cluster) && report &&
           report->pg_state == PG_PRIMARY && report->trouble != TROUBLE_HUNG && report->trouble != TROUBLE_READ_ONLY &&
           report->trouble != TROUBLE_NO_XIDS && (cluster->pause != PAUSE_OFF || status_leased(facts, NULL));
}

enum writes status_writes(const struct status_facts *facts)
{
    const struct cluster *cluster = status_cluster(facts);
    const struct member *primary = cluster_member(cluster, cluster->primary.node_id);

    if (status_writable(facts))
        return WRITES_YES;
    if (status_cut_off_us(facts) != 0 || !manager_snapshot(facts->manager).node->hello)
        return WRITES_UNKNOWN;
    bool silent = cluster->primary.phase == PRIMARY_ACTIVE && !cluster_fenced(cluster) && !status_fresh(facts, primary);
    return cluster->pause != PAUSE_OFF && silent ? WRITES_UNKNOWN : WRITES_NO;
}

void status_plan(const struct status_facts *facts, struct leader_plan *ret_plan)
{
    const struct manager_snapshot seen = manager_snapshot(facts->manager);

    *ret_plan = (struct leader_plan){ .why = WHY_NOTHING };
    if (facts->member && seen.cluster->cluster_id != 0 && seen.node->hello)
        manager_plan_as_leader(facts->manager, facts->now_us, ret_plan);
}
