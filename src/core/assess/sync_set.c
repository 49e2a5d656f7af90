/* sync_set.c - chooses the synchronous standbys, and follows a change of them on the primary. See sync_set.h. */
#include "core/assess/sync_set.h"

/* A standby enters the set only if it is no further behind than this. Once it is in, its lag does not matter. */
#define CAUGHT_UP_BYTES (1024u * 1024u)
/* A standby in the set may be unfit for a failover for so long: its daemon may only restart. */
#define UNFIT_MAX_US 10000000

/* True if the primary reports that it streams to this member. */
static bool sync_set_primary_streams(const struct report *primary, int32_t node_id, bool *ret_caught_up)
{
    for (uint32_t i = 0; i < primary->walsender_count; i++) {
        if (primary->walsenders[i].node_id != node_id)
            continue;
        struct lsn flushed = primary->walsenders[i].flushed;
        *ret_caught_up = flushed.at != 0 && flushed.at + CAUGHT_UP_BYTES >= primary->end.at;
        return primary->walsenders[i].streaming;
    }
    *ret_caught_up = false;
    return false;
}

bool sync_set_is_silent(const struct cluster *cluster, const struct assessed *row)
{
    return row->detached_us > assess_current_us(cluster);
}

/*
 * The member's daemon is silent. When it last reported, its server followed the present primary. Only the daemon would
 * change that.
 */
static bool sync_set_still_follows(const struct cluster *cluster, const struct assessed *row)
{
    const struct report *last = row->last;

    return !row->report && last && token_is(last->token, cluster->token) && last->pg_state == PG_STANDBY &&
           last->following && last->receiver_streaming && !last->timeline_unknown &&
           directory_is(last->directory, row->member->directory);
}

static bool sync_set_is_down(const struct assessed *row)
{
    return row->last &&
           (row->last->pg_state == PG_STOPPED || row->last->pg_state == PG_ABSENT || row->last->pg_state == PG_ORPHANS);
}

bool sync_set_awaits_primary(const struct cluster *cluster, const struct assessment *assessment)
{
    const struct report *primary = assessment_report(assessment, cluster->primary.node_id);
    bool caught_up;

    for (const struct assessed *row = assessment->members; row < assessment->members + assessment->count; row++)
        if (requirement_names(cluster_requirement(cluster), row->member->directory) && sync_set_is_down(row) &&
            sync_set_primary_streams(primary, row->member->node_id, &caught_up))
            return true;
    return false;
}

/* Does this member belong into S now? */
static bool sync_set_wants_member(const struct cluster *cluster, const struct assessed *row,
                                  const struct report *primary)
{
    const struct requirement *newest = cluster_requirement(cluster);
    const struct member *member = row->member;
    bool caught_up;
    bool streaming = sync_set_primary_streams(primary, member->node_id, &caught_up);

    /*
     * The primary's daemon has no session, and cannot show its standbys (leader/memory.c). When its host dies, the
     * standby's connection ends too. So the standby stays in S until the primary has outlived that by a while: with an
     * empty S, no failover could do without the old primary. And no commit waits on a primary that nobody reaches.
     */
    if (primary->pg_from_files || primary->service.hindered & HINDERED(NETWORK))
        return newest && requirement_names(newest, member->directory) &&
               (!sync_set_is_silent(cluster, row) || assess_is_unheard(primary));
    if (sync_set_is_down(row))
        return false;
    if (newest && requirement_names(newest, member->directory))
        return streaming || (row->report && row->report->receiver_streaming && !sync_set_is_silent(cluster, row));
    return streaming && caught_up && !row->on_probation && (row->streams || sync_set_still_follows(cluster, row));
}

bool sync_set_catches_up(const struct cluster *cluster, const struct assessed *row, const struct report *primary,
                         bool to_confirm)
{
    bool caught_up;

    return !sync_set_primary_streams(primary, row->member->node_id, &caught_up) ||
           (to_confirm && !sync_set_wants_member(cluster, row, primary));
}

/* Standbys of a later rank are named only while too few others confirm commits. */
enum sync_rank {
    SYNC_PREFERRED,
    SYNC_CASCADED, /* it streams from the primary while S names it (node/facts/upstream.c) */
    SYNC_UNFIT,    /* if the primary were lost, a failover could wait for its report for ever */
    SYNC_EXCLUDED, /* nosync, or delayed: named with durability = strict only */
    SYNC_LEAVING,  /* it is about to be cloned anew: likewise */
};

static enum sync_rank sync_set_rank(const struct cluster *cluster, const struct assessed *row)
{
    const struct requirement *newest = cluster_requirement(cluster);
    bool named = newest && requirement_names(newest, row->member->directory);
    int32_t upstream = row->member->replication.upstream;

    if (row->member->reinit.step == REINIT_CHECKED)
        return SYNC_LEAVING;
    if (!member_may_confirm(row->member))
        return SYNC_EXCLUDED;
    if (!assess_is_fit(row->report) && (!named || row->unfit_us > UNFIT_MAX_US))
        return SYNC_UNFIT;
    return upstream != 0 && upstream != cluster->primary.node_id ? SYNC_CASCADED : SYNC_PREFERRED;
}

bool sync_set_is_near(const struct cluster *cluster, const struct member *primary, const struct member *member)
{
    return cluster->policy.synchronous_locations == SYNCHRONOUS_OTHER && primary &&
           strcmp(primary->location, member->location) == 0;
}

/* S may name this member if `primary` is the primary. */
static bool sync_set_may_name(const struct member *primary, const struct member *member)
{
    return member->kind == NODE_DATA && member != primary && member->registered && !member->written_off &&
           !member->being_removed && member->directory.no != 0;
}

bool sync_set_strict_counts(const struct cluster *cluster, const struct member *primary, const struct member *member)
{
    uint32_t elsewhere = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++)
        elsewhere += sync_set_may_name(primary, &cluster->members[i]) &&
                     !sync_set_is_near(cluster, primary, &cluster->members[i]);
    return !sync_set_is_near(cluster, primary, member) || elsewhere < cluster->policy.synchronous_count;
}

bool sync_set_strict_may_add(const struct cluster *cluster, const struct member *member)
{
    const struct member *primary = cluster_member(cluster, cluster->primary.node_id);
    const struct requirement *newest = cluster_requirement(cluster);

    return newest && !requirement_names(newest, member->directory) && sync_set_may_name(primary, member) &&
           sync_set_strict_counts(cluster, primary, member);
}

bool sync_set_names_near(const struct cluster *cluster)
{
    const struct member *primary = cluster_member(cluster, cluster->primary.node_id);
    const struct requirement *newest = cluster_requirement(cluster);
    bool named = false;

    for (uint32_t i = 0; newest && newest->k > 0 && i < cluster->member_count; i++)
        named = named || (requirement_names(newest, cluster->members[i].directory) &&
                          sync_set_is_near(cluster, primary, &cluster->members[i]));
    return named;
}

/*
 * Adds the standbys of this rank to S: those near the primary, or the others. Returns how many of them can confirm
 * commits now: strict also names those that cannot.
 */
static uint32_t sync_set_add(const struct cluster *cluster, const struct assessment *assessment, bool near,
                             enum sync_rank rank, struct requirement *requirement)
{
    const struct member *primary = cluster_member(cluster, cluster->primary.node_id);
    const struct report *report = assessment_report(assessment, cluster->primary.node_id);
    uint32_t confirming = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        if (!sync_set_may_name(primary, member) || sync_set_is_near(cluster, primary, member) != near ||
            sync_set_rank(cluster, &assessment->members[i]) != rank)
            continue;
        /* Strict always names all standbys of a rank. Commits wait for them anyway, and the new identity of a directory
         * must be named before the standby can confirm anything. */
        bool confirms = sync_set_wants_member(cluster, &assessment->members[i], report);
        if (cluster->policy.durability == DURABILITY_STRICT || confirms)
            requirement->directories[requirement->count++] = member->directory;
        confirming += confirms;
    }
    return confirming;
}

/*
 * Names the standbys that commits wait for. Standbys near the primary come in only if S would have none without them,
 * or with durability = strict, fewer than k. So a single standby elsewhere is enough to keep them out.
 */
static void sync_set_choose(const struct cluster *cluster, const struct assessment *assessment,
                            struct requirement *requirement)
{
    bool strict = cluster->policy.durability == DURABILITY_STRICT;
    enum sync_rank last = strict ? SYNC_EXCLUDED : SYNC_UNFIT;
    struct requirement elsewhere = { 0 };
    uint32_t confirming = 0;

    for (enum sync_rank rank = SYNC_PREFERRED; rank <= (strict ? SYNC_LEAVING : last); rank++)
        (void)sync_set_add(cluster, assessment, false, rank, &elsewhere);
    int sides = elsewhere.count < (strict ? requirement->k : 1) ? 2 : 1;
    for (int near = 0; near < sides; near++)
        for (enum sync_rank rank = SYNC_PREFERRED; rank <= last && confirming < requirement->k; rank++)
            confirming += sync_set_add(cluster, assessment, near, rank, requirement);
    /* A clone waits until S does not name its node. So these come last, wherever they are. */
    for (int near = 0; strict && near < sides && confirming < requirement->k; near++)
        confirming += sync_set_add(cluster, assessment, near, SYNC_LEAVING, requirement);
}

bool sync_set_wanted(const struct cluster *cluster, const struct assessment *assessment,
                     struct requirement *ret_requirement)
{
    const struct requirement *newest = cluster_requirement(cluster);
    const struct policy *policy = &cluster->policy;
    struct requirement requirement = { .k = policy->synchronous_count };

    if (!assessment_report(assessment, cluster->primary.node_id) || !newest)
        return false;
    sync_set_choose(cluster, assessment, &requirement);
    /* With too few members, strict asks for all that there are, and never for fewer than before. */
    if (policy->durability == DURABILITY_STRICT && requirement.count < requirement.k && requirement.count < newest->k)
        return false;
    if (requirement.k > requirement.count)
        requirement.k = requirement.count;
    if (policy->durability == DURABILITY_ASYNC || requirement.k == 0)
        requirement = (struct requirement){ 0 };
    if (requirement_same(&requirement, newest))
        return false;
    *ret_requirement = requirement;
    return true;
}

bool sync_set_is_inherited(const struct cluster *cluster)
{
    return cluster->requirement_version == 1 && cluster->policy.durability != DURABILITY_ASYNC;
}

static const struct member *walsender_member(const struct cluster *cluster, const struct walsender_status *walsender)
{
    return cluster_member_by_name(cluster, walsender->name);
}

bool sync_set_is_own(const struct member *member, const struct walsender_status *walsender)
{
    return walsender->slot_node == 0 ||
           (walsender->slot_node == member->node_id && walsender->slot_no == member->slot_no);
}

bool sync_set_names_former(const struct cluster *cluster, const struct pg_status *seen)
{
    const struct requirement *newest = cluster_requirement(cluster);

    for (uint32_t i = 0; newest && i < seen->walsender_count; i++) {
        const struct walsender_status *walsender = &seen->walsenders[i];
        const struct member *member = walsender_member(cluster, walsender);
        if (member && walsender->slot_node == member->node_id && !sync_set_is_own(member, walsender) &&
            requirement_names(newest, member->directory))
            return true;
    }
    return false;
}

const struct walsender_status *sync_set_foreign(const struct cluster *cluster, const struct pg_status *seen)
{
    for (uint32_t i = 0; seen->state == PG_PRIMARY && i < seen->walsender_count; i++) {
        const struct walsender_status *walsender = &seen->walsenders[i];
        const struct member *member = walsender_member(cluster, walsender);
        if (member && walsender->synchronous && walsender->streaming && !sync_set_is_own(member, walsender))
            return walsender;
    }
    return NULL;
}

/* How many new replies this walsender has sent since a new connection saw the settings. Includes this status query. */
static uint32_t progress_count_replies(struct sync_progress *progress, const struct walsender_status *walsender)
{
    uint32_t i = 0;

    while (i < progress->replied_count &&
           (progress->replied[i].pid != walsender->pid || progress->replied[i].started_us != walsender->started_us))
        i++;
    if (i == MEMBERS_MAX)
        return 0;
    if (i == progress->replied_count) {
        progress->replied_count++;
        progress->replied[i].pid = walsender->pid;
        progress->replied[i].started_us = walsender->started_us;
        progress->replied[i].changes = 0;
    } else if (progress->replied[i].replied_us != walsender->replied_us) {
        progress->replied[i].changes++;
    }
    progress->replied[i].replied_us = walsender->replied_us;
    return progress->replied[i].changes;
}

/* Removes the rows of closed connections, to make room for new ones. */
static void progress_forget_closed(struct sync_progress *progress, const struct pg_status *seen)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < progress->replied_count; i++) {
        bool there = false;
        for (uint32_t j = 0; j < seen->walsender_count; j++)
            there = there || (progress->replied[i].pid == seen->walsenders[j].pid &&
                              progress->replied[i].started_us == seen->walsenders[j].started_us);
        if (there)
            progress->replied[kept++] = progress->replied[i];
    }
    progress->replied_count = kept;
}

/*
 * Every walsender uses its own copy of the settings. Its sync_priority shows which S it has. If both requirements name
 * it, it may still use the old k until it has sent two new replies. A walsender that neither requirement names never
 * releases a commit, so its copy does not matter.
 */
static bool progress_shown_by_all(struct sync_progress *progress, const struct cluster *cluster,
                                  const struct requirement *newest, const struct pg_status *seen)
{
    const struct requirement *older = cluster->requirement_count == REQUIREMENTS_MAX ? &cluster->requirements[0] : NULL;
    bool all = true;

    if (sync_set_is_inherited(cluster))
        return true; /* the requirement promises nothing */
    progress_forget_closed(progress, seen);
    for (uint32_t i = 0; i < seen->walsender_count; i++) {
        const struct walsender_status *walsender = &seen->walsenders[i];
        const struct member *member = walsender_member(cluster, walsender);
        bool named = member && newest->k > 0 && requirement_names(newest, member->directory);
        bool before = member && older && requirement_names(older, member->directory);
        uint32_t replies = progress_count_replies(progress, walsender);
        all = all && walsender->synchronous == named && (!named || !before || replies >= 2);
    }
    return all;
}

static uint32_t sync_set_count_flushed(const struct cluster *cluster, const struct requirement *requirement,
                                       const struct pg_status *seen, struct lsn position)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < seen->walsender_count; i++) {
        const struct walsender_status *walsender = &seen->walsenders[i];
        const struct member *member = walsender_member(cluster, walsender);
        if (!member || !sync_set_is_own(member, walsender))
            continue;
        bool first = true;
        for (uint32_t j = 0; j < i; j++)
            first = first && (walsender_member(cluster, &seen->walsenders[j]) != member ||
                              !sync_set_is_own(member, &seen->walsenders[j]));
        count +=
            first && requirement_names(requirement, member->directory) && lsn_cmp(walsender->flushed, position) >= 0;
    }
    return count;
}

static void progress_begin_version(struct sync_progress *progress, const struct cluster *cluster,
                                   const struct requirement *newest)
{
    uint64_t settled = progress->settled;
    bool from_zero = newest->k > 0 && cluster->requirement_count == REQUIREMENTS_MAX && cluster->requirements[0].k == 0;

    *progress =
        (struct sync_progress){ .version = newest->version, .settled = settled, .checkpoint_needed = from_zero };
}

void sync_set_observe(struct sync_progress *progress, const struct cluster *cluster, const struct pg_status *seen)
{
    const struct requirement *newest = cluster_requirement(cluster);

    if (!newest || seen->state != PG_PRIMARY)
        return;
    /* Another program has changed synchronous_standby_names. Commits of that time may be on no standby, so the
     * requirement is met again only when k standbys have flushed a later position. */
    if (seen->overridden[0])
        *progress = (struct sync_progress){ 0 };
    if (progress->version != newest->version)
        progress_begin_version(progress, cluster, newest);
    if (progress->settled == newest->version || seen->conf.requirement_version != newest->version || !seen->conf_loaded)
        return;
    if (!progress->effective) {
        if (!progress_shown_by_all(progress, cluster, newest, seen) ||
            (progress->checkpoint_needed && !progress->checkpoint_done))
            return;
        progress->effective = true;
        return;
    }
    /* This status is newer than the one that showed the settings in effect. So every commit that was released under the
     * old settings lies below this position. */
    if (progress->position.at == 0) {
        progress->position = seen->end;
        return;
    }
    if (newest->k == 0 || sync_set_count_flushed(cluster, newest, seen, progress->position) >= newest->k)
        progress->settled = newest->version;
}

void sync_set_inherit(const struct pg_status *seen, struct pg_conf *conf)
{
    if (seen->conf_present) {
        conf->sync_count = seen->conf.sync_count;
        conf->sync_name_count = seen->conf.sync_name_count;
        memcpy(conf->sync_names, seen->conf.sync_names, sizeof conf->sync_names);
        return;
    }
    conf->sync_name_count = 0;
    for (uint32_t i = 0; i < seen->walsender_count && conf->sync_name_count < MEMBERS_MAX; i++)
        if (seen->walsenders[i].synchronous && seen->conf.sync_count > 0)
            (void)text_copy(conf->sync_names[conf->sync_name_count++], NAME_SIZE, seen->walsenders[i].name);
    conf->sync_count = seen->conf.sync_count < conf->sync_name_count ? seen->conf.sync_count : conf->sync_name_count;
}

void sync_set_conf(const struct cluster *cluster, int32_t self_node_id, struct pg_conf *conf)
{
    const struct requirement *newest = cluster_requirement(cluster);
    bool primary = cluster->primary.node_id == self_node_id;

    conf->sync_count = 0;
    conf->sync_name_count = 0;
    conf->sync_slot_count = 0;
    conf->requirement_version = newest ? newest->version : 0;
    if (!newest || newest->k == 0)
        return;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        bool named = requirement_names(newest, member->directory) && member->directory.no != 0;
        /* A standby has the settings that it needs if it is elected: the others of S, and the present primary. */
        bool wanted = primary ? named : named || member->node_id == cluster->primary.node_id;
        if (wanted && member->node_id != self_node_id) {
            (void)text_copy(conf->sync_names[conf->sync_name_count++], NAME_SIZE, member->name);
            (void)text_copy(conf->sync_slots[conf->sync_slot_count++], NAME_SIZE, member_slot(member).text);
        }
    }
    /* There are fewer standbys than members. So commits wait for ever with any k of MEMBERS_MAX or more. */
    conf->sync_count = newest->k < MEMBERS_MAX ? newest->k : MEMBERS_MAX;
    /* Some directories of S may belong to no member any more. Names that no standby has take their place, so that
     * commits wait instead of being confirmed by too few standbys. */
    while (conf->sync_name_count < conf->sync_count) {
        (void)snprintf(conf->sync_names[conf->sync_name_count], NAME_SIZE, "raftmgr nobody %u", conf->sync_name_count);
        conf->sync_name_count++;
    }
}
