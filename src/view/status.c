/* status.c - see status.h. */
#include "view/status.h"

const char *standing_name(enum standing standing)
{
    static const char *const names[] = {
        [STANDING_UNFOUNDED] = "unfounded", [STANDING_JOINING] = "joining", [STANDING_LEARNER] = "learner",
        [STANDING_MEMBER] = "member",       [STANDING_REMOVED] = "removed", [STANDING_DAMAGED] = "damaged",
    };

    return names[standing];
}

struct label status_duration(int64_t us)
{
    int64_t s = us / 1000000;

    if (s < 60)
        return label_of("%" PRId64 ".%" PRId64 " s", s, us % 1000000 / 100000);
    if (s < 3600)
        return label_of("%" PRId64 " min %" PRId64 " s", s / 60, s % 60);
    return label_of("%" PRId64 " h %" PRId64 " min", s / 3600, s % 3600 / 60);
}

const struct cluster *status_cluster(const struct status_facts *facts)
{
    return manager_known_cluster(facts->manager);
}

const struct member *status_agreed_primary(const struct status_facts *facts)
{
    const struct cluster *cluster = status_cluster(facts);

    return cluster_follows(cluster) ? NULL : cluster_member(cluster, cluster->primary.node_id);
}

struct sight status_sight(const struct status_facts *facts)
{
    struct sight sight = manager_sight(facts->manager, facts->now_us);

    sight.in_raft = facts->member;
    return sight;
}

int64_t status_cut_off_us(const struct status_facts *facts)
{
    const struct sight sight = status_sight(facts);

    return sight_cut_off_us(&sight);
}

int64_t status_isolated_us(const struct status_facts *facts)
{
    const struct sight sight = status_sight(facts);

    return sight_isolated_us(&sight);
}

const struct assessed *status_assessed(const struct status_facts *facts, uint64_t raft_id)
{
    const struct manager_snapshot seen = manager_snapshot(facts->manager);
    const struct member *member = cluster_member_by_raft(seen.cluster, raft_id);

    return member ? assessment_member(seen.members, member->node_id) : NULL;
}

/* Returns whether another member has applied decisions that this node has not. */
static bool status_is_behind(const struct status_facts *facts)
{
    const struct cluster *cluster = status_cluster(facts);

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = status_fresh(facts, &cluster->members[i]);
        if (report && report->applied > cluster->version)
            return true;
    }
    return false;
}

/* Returns whether this daemon may have missed the end of an outage, as it assesses nothing while its disk hangs. */
static bool status_is_held_in_outage(const struct status_facts *facts)
{
    const struct report *own = status_fresh(facts, cluster_member(status_cluster(facts), facts->settings->node_id));

    if (!own || !own->contact.held_up || !status_is_behind(facts))
        return false;
    const struct sight sight = status_sight(facts);
    return !sight_shows_writes(&sight);
}

bool status_may_be_outdated(const struct status_facts *facts)
{
    const struct assessed *own = status_assessed(facts, manager_snapshot(facts->manager).node->raft_id);

    return status_isolated_us(facts) != 0 || (own && own->lacks_log) || status_is_held_in_outage(facts);
}

bool status_runs_unheard(const struct status_facts *facts, const struct member *member)
{
    const struct cluster *cluster = status_cluster(facts);

    for (uint32_t i = 0; member && !status_fresh(facts, member) && i < cluster->member_count; i++) {
        const struct report *report = status_fresh(facts, &cluster->members[i]);
        if (!report || report->node_id == facts->settings->node_id)
            continue;
        const struct contact_row row = contact_report_find(&report->contact, member->node_id);
        if (row.node_id != 0 && !row.silent)
            return true;
    }
    return false;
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
    const struct sight sight = status_sight(facts);
    int64_t left_us = sight_lease_left_us(&sight);

    if (ret_left_us)
        *ret_left_us = left_us;
    return left_us > 0 && !cluster_fenced(sight.cluster);
}

void status_http_url(const struct status_facts *facts, const struct member *member, const char *path, char *ret_url,
                     size_t size)
{
    const char *host_end = strrchr(member->address, ':');
    const char *port = strrchr(facts->settings->http_listen, ':');

    ret_url[0] = '\0';
    if (host_end && port)
        (void)snprintf(ret_url, size, "%s://%.*s%s%s", facts->settings->http_cert_file[0] ? "https" : "http",
                       (int)(host_end - member->address), member->address, port, path);
}

bool status_refuses_clients(const struct manager *manager)
{
    return sight_is_closed(manager_snapshot(manager).node);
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

/* Another member leads Raft and answers. It would begin a failover if it missed the primary too. */
static bool status_leader_judges(const struct status_facts *facts)
{
    const struct manager_snapshot seen = manager_snapshot(facts->manager);
    const struct member *leader = cluster_member_by_raft(status_cluster(facts), seen.raft->leader_id);

    return seen.raft->leader_id != seen.node->raft_id && status_fresh(facts, leader) != NULL;
}

/* The primary's daemon has ended in good order, and its lease is still valid. */
static bool status_primary_is_away(const struct status_facts *facts, const struct member *primary)
{
    int64_t age_us = 0;
    const struct report *last = primary ? status_report(facts, primary, &age_us) : NULL;

    return last && last->leaving && status_leased(facts, NULL);
}

/* The other node of a pair may have been promoted while this one was away (core/leader/alone.h). */
static bool status_waits_alone(const struct status_facts *facts)
{
    struct leader_plan plan;

    status_plan(facts, &plan);
    return plan.why == WHY_ALONE && plan.waiting[0] &&
           status_cluster(facts)->primary.node_id == facts->settings->node_id;
}

enum writes status_writes(const struct status_facts *facts)
{
    const struct cluster *cluster = status_cluster(facts);
    const struct member *primary = cluster_member(cluster, cluster->primary.node_id);
    const struct sight sight = status_sight(facts);

    if (sight_shows_writes(&sight) && status_fresh(facts, primary)->contact.held_up)
        return WRITES_UNKNOWN;
    if (sight_shows_writes(&sight))
        return verdict_on_writes(&sight).writes ? WRITES_YES : WRITES_NO;
    if (status_cut_off_us(facts) != 0 || !manager_snapshot(facts->manager).node->hello ||
        (status_may_be_outdated(facts) && status_is_behind(facts)))
        return WRITES_UNKNOWN;
    if (cluster_fenced(cluster) && cluster->pause != PAUSE_OFF && !cluster->operation.overrides.host_off &&
        !status_fresh(facts, primary))
        return WRITES_UNKNOWN;
    bool silent = cluster->primary.phase == PRIMARY_ACTIVE && !cluster_fenced(cluster) && !status_fresh(facts, primary);
    bool may_go_on = cluster->pause != PAUSE_OFF || status_leader_judges(facts) ||
                     status_primary_is_away(facts, primary) || status_runs_unheard(facts, primary) ||
                     status_isolated_us(facts) != 0;
    return (silent && may_go_on) || status_waits_alone(facts) ? WRITES_UNKNOWN : WRITES_NO;
}

void status_plan(const struct status_facts *facts, struct leader_plan *ret_plan)
{
    const struct manager_snapshot seen = manager_snapshot(facts->manager);

    *ret_plan = (struct leader_plan){ .why = WHY_NOTHING };
    if (facts->member && seen.cluster->cluster_id != 0 && seen.node->hello)
        manager_plan_as_leader(facts->manager, facts->now_us, ret_plan);
}
