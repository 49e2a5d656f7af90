/* promotion.c - see promotion.h. */
#include "core/operate/promotion.h"

#include "core/assess/sync_set.h"
#include "core/wal/wal_held.h"

#define PATIENCE_US (PROMOTION_PATIENCE_S * INT64_C(1000000))
#define REPLAYS_US INT64_C(45000000) /* for a node whose replay advances. The hold lasts a minute */
#define PROVED_US INT64_C(2000000)   /* once another node has the source's last record, and clients wait */

/* The nodes that have consistent data, by index in cluster->members; NULL for all others. */
struct copies {
    const struct cluster *cluster;
    const struct report *of[MEMBERS_MAX];
    bool held; /* they have reported their ends under a hold */
};

static struct wal_point promotion_end_of(const struct report *report)
{
    return (struct wal_point){ report->timeline, report->end };
}

static void promotion_add_source(struct source_report *all, const struct source_report *one)
{
    if (one->fresh) {
        all->writable = all->writable || one->writable;
        all->answer = one->answer > all->answer ? one->answer : all->answer;
    }
    if (wal_point_cmp(one->end, all->end) > 0)
        all->end = one->end;
    if (one->contact_ms >= 0 && (all->contact_ms < 0 || one->contact_ms < all->contact_ms)) {
        all->contact_ms = one->contact_ms;
        (void)text_copy(all->host, sizeof all->host, one->host);
    }
}

/* Before the hold, only the archive's backlog is awaited: it may take longer to replay than a hold lasts. */
static bool promotion_awaits(const struct cluster *cluster, const struct promotion_wish *wish,
                             const struct report *report)
{
    if (!token_is(report->token, cluster->token))
        return true;
    if (!report->source.usable)
        return false;
    if (cluster->following.hold.on)
        return report_hangs(report) || !report->fence.data || !token_is(report->fence.token, cluster->token) ||
               report->fence.end.at != report->end.at ||
               !directory_is(report->fence.directory, cluster_member(cluster, report->node_id)->directory) ||
               (wish->source_end.at != 0 && !report->source.fresh);
    if (report->timeline.no == 0)
        return !report->pg_from_files; /* only the hold finds the end of a server that takes no login */
    return cluster->following.link.archive[0] && !wish->skips_archive && !report->source.drained &&
           (report->source.state == FOLLOW_ARCHIVE || report->source.state == FOLLOW_STARTING);
}

/* Returns whether the settings prefer this node to all that are ready. It may hang: a short pause looks the same. */
static bool promotion_is_favorite(const struct sight *sight, const struct promotion_wish *wish,
                                  const struct member *member)
{
    if (wish->node_id != 0 || member_may_be_elected(member) != VERDICT_READY)
        return false;
    for (uint32_t i = 0; i < sight->cluster->member_count; i++) {
        const struct member *other = &sight->cluster->members[i];
        const struct report *report = sight_recent(sight, other);
        if (report && report->source.usable && wish->waits[i].since_us == 0 &&
            member_may_be_elected(other) == VERDICT_READY && other->priority >= member->priority)
            return false;
    }
    return true;
}

static bool promotion_is_late(const struct sight *sight, const struct promotion_wish *wish, uint32_t index)
{
    const struct promotion_wait *wait = &wish->waits[index];
    const int64_t now_us = sight->now_us;

    if (wait->since_us == 0)
        return false;
    if (now_us - wait->moved_us >= PATIENCE_US || now_us - wait->since_us >= REPLAYS_US)
        return true;
    return wish->proved_us != 0 && now_us - wish->proved_us >= PROVED_US && now_us - wait->since_us >= PROVED_US &&
           !promotion_is_favorite(sight, wish, &sight->cluster->members[index]);
}

void promotion_observe(const struct sight *sight, struct promotion_wish *wish)
{
    const struct cluster *cluster = sight->cluster;
    bool proved = false;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        const struct report *report = member->kind == NODE_DATA ? sight_recent(sight, member) : NULL;
        struct promotion_wait *wait = &wish->waits[i];
        if (!report || !promotion_awaits(cluster, wish, report)) {
            wait->since_us = 0;
            proved = proved || (report && report->source.usable && wish->source_end.at != 0 &&
                                report->source.checkpoint.at == wish->source_end.at);
        } else if (wait->since_us == 0) {
            *wait = (struct promotion_wait){ sight->now_us, sight->now_us, report->replayed };
        } else if (lsn_cmp(report->replayed, wait->replayed) > 0) {
            *wait = (struct promotion_wait){ wait->since_us, sight->now_us, report->replayed };
        }
    }
    if (!proved || wish->proved_us == 0)
        wish->proved_us = proved ? sight->now_us : 0;
    wish->late = 0;
    for (uint32_t i = 0; i < cluster->member_count; i++)
        wish->late |= (uint32_t)promotion_is_late(sight, wish, i) << i;
}

/* Returns whether the archive has to be emptied, and no node has done so. A slow node may be the only one that can. */
static bool promotion_has_backlog(const struct sight *sight, const struct promotion_wish *wish)
{
    for (uint32_t i = 0; i < sight->cluster->member_count; i++) {
        const struct report *report = sight_recent(sight, &sight->cluster->members[i]);
        if (report && report->source.usable && report->source.drained && !report_hangs(report))
            return false;
    }
    return sight->cluster->following.link.archive[0] && !wish->skips_archive;
}

/*
 * Returns the nodes that the promotion tries to do without. One that hangs is among them before the hold, so that the
 * confirmation names it. Under the hold it gets its time, because its daemon may still read its WAL from disk.
 */
static uint32_t promotion_find_dispensable(const struct sight *sight, const struct promotion_wish *wish)
{
    const struct cluster *cluster = sight->cluster;
    const struct hold *hold = &cluster->following.hold;
    const bool backlog = promotion_has_backlog(sight, wish);
    uint32_t found = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = sight_recent(sight, &cluster->members[i]);
        const bool late = wish->late >> i & 1;
        if (report && (report_hangs(report) ? late || !hold->on : late && !backlog && report->node_id != hold->node_id))
            found |= 1U << i;
    }
    return found;
}

static void promotion_gather(const struct sight *sight, const struct promotion_wish *wish, uint32_t left_out,
                             struct copies *copies, struct promotion *promotion)
{
    const struct cluster *cluster = copies->cluster;

    memset(promotion, 0, sizeof *promotion);
    promotion->source.contact_ms = -1;
    promotion->left_out = left_out;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        const struct report *report = sight_recent(sight, member);
        const bool counts = report && !(left_out >> i & 1);
        if (member->kind != NODE_DATA)
            continue;
        if (counts && promotion_awaits(cluster, wish, report))
            promotion->other = member;
        if (report && token_is(report->token, cluster->token))
            promotion_add_source(&promotion->source, &report->source);
        /* Whatever a node that is left out has received, the source has written. */
        if (report && !counts && report->source.usable && lsn_cmp(report->end, promotion->source.end.lsn) > 0 &&
            report->timeline.no >= promotion->source.end.timeline.no)
            promotion->source.end = promotion_end_of(report);
        copies->of[i] = counts && report->source.usable ? report : NULL;
        promotion->missing |= (uint32_t)!copies->of[i] << i;
        promotion->silent |= (uint32_t)!report << i;
    }
}

static enum wal_match promotion_ask(const struct report *asked, const struct report *about)
{
    return about->comparison.last.end.at == 0
               ? MATCH_UNKNOWN
               : wal_answer_find(&asked->comparison, about->node_id, about->comparison.last);
}

/* Returns whether the WAL of one node is the beginning of the other's, as far as anything shows. */
static bool promotion_agree(const struct report *left, const struct report *right)
{
    const bool left_leads = wal_point_cmp(promotion_end_of(left), promotion_end_of(right)) >= 0;
    const struct report *longer = left_leads ? left : right;
    const struct report *shorter = left_leads ? right : left;
    const struct fork fork = history_fork((struct lineage){ &shorter->history, shorter->timeline, shorter->end },
                                          (struct lineage){ &longer->history, longer->timeline, longer->end });

    if (left->comparison.last.checksum != 0 && left->comparison.last.end.at == left->end.at &&
        left->end.at == right->end.at && wal_record_equals(left->comparison.last, right->comparison.last))
        return true;
    if (shorter->timeline.no == 0)
        return true;
    /* If only one of them fits the source, they may differ under one timeline, further back than their WAL reaches. */
    return !fork.diverged && fork.timeline.no != 0 && left->source.contradicts == right->source.contradicts &&
           promotion_ask(longer, shorter) != MATCH_DIFFERENT;
}

static bool promotion_prefers(const struct copies *copies, uint32_t left, uint32_t right)
{
    const struct member *one = &copies->cluster->members[left];
    const struct member *other = &copies->cluster->members[right];
    const bool electable = member_may_be_elected(one) == VERDICT_READY;
    const enum flaw_weight one_flaw = fitness_weigh(fitness_find_own(copies->of[left]));
    const enum flaw_weight other_flaw = fitness_weigh(fitness_find_own(copies->of[right]));
    const int more = wal_point_cmp(promotion_end_of(copies->of[left]), promotion_end_of(copies->of[right]));

    if (!fitness_find_bar(copies->of[left]) != !fitness_find_bar(copies->of[right]))
        return !fitness_find_bar(copies->of[left]);
    if (electable != (member_may_be_elected(other) == VERDICT_READY))
        return electable;
    if (one_flaw != other_flaw)
        return one_flaw < other_flaw;
    if (more != 0)
        return more > 0;
    return one->priority != other->priority ? one->priority > other->priority : one->node_id < other->node_id;
}

static uint32_t promotion_choose(const struct copies *copies, int32_t wanted)
{
    uint32_t best = MEMBERS_MAX;

    for (uint32_t i = 0; i < copies->cluster->member_count; i++) {
        const struct member *member = &copies->cluster->members[i];
        if (copies->of[i] && member_may_be_primary(member) == VERDICT_READY && !member->being_removed &&
            (wanted == 0 || wanted == member->node_id) && (best == MEMBERS_MAX || promotion_prefers(copies, i, best)))
            best = i;
    }
    return best;
}

/* Returns the node with the most WAL that continues the winner's. If two continue it differently, neither counts. */
static const struct report *promotion_find_furthest(const struct copies *copies, const struct report *winner,
                                                    uint32_t *ret_differing)
{
    const struct report *furthest = winner;

    for (uint32_t i = 0; i < MEMBERS_MAX; i++) {
        const struct report *report = copies->of[i];
        if (!report || report == winner)
            continue;
        const bool ahead = wal_point_cmp(promotion_end_of(report), promotion_end_of(winner)) > 0;
        bool differs = !promotion_agree(report, winner);
        for (uint32_t j = 0; j < MEMBERS_MAX && ahead; j++)
            differs = differs || (copies->of[j] && promotion_agree(copies->of[j], winner) &&
                                  !promotion_agree(report, copies->of[j]));
        *ret_differing |= (uint32_t)differs << i;
        if (!differs && wal_point_cmp(promotion_end_of(report), promotion_end_of(furthest)) > 0)
            furthest = report;
    }
    return furthest;
}

/* Before the hold, the reports and the looks at the source may be seconds old. So only the hold proves anything. */
static enum promotion_step promotion_check_end(const struct cluster *cluster, const struct promotion_wish *wish,
                                               const struct report *furthest, const struct source_report *source)
{
    const bool reached = lsn_cmp(furthest->end, wish->source_end) > 0;

    if (wish->source_end.at == cluster->following.demoted_at.at)
        return PROMOTION_OWN_END;
    if (reached && furthest->source.checkpoint.at != wish->source_end.at)
        return PROMOTION_OTHER_END;
    if (!cluster->following.hold.on && !wish->awaits_end)
        return PROMOTION_PROPOSES;
    if (source->writable || (reached && wal_point_cmp(source->end, promotion_end_of(furthest)) > 0))
        return PROMOTION_SOURCE_WRITES;
    if (source->answer == ANSWER_REFUSES)
        return PROMOTION_SOURCE_REFUSES;
    return reached ? PROMOTION_PROPOSES : PROMOTION_LACKS_END;
}

/* The first commits already need their standbys, because no election ever raises the number of confirmations. */
static void promotion_require(const struct cluster *cluster, const struct promotion *promotion, struct requirement *ret)
{
    const struct policy *policy = &cluster->policy;

    for (uint32_t i = 0; i < cluster->member_count && policy->durability != DURABILITY_ASYNC; i++) {
        const struct member *member = &cluster->members[i];
        const bool follows = !((promotion->missing | promotion->differing) >> i & 1);
        if (member == promotion->winner || member->directory.no == 0 || !member->registered || member->being_removed ||
            member->written_off)
            continue;
        if (policy->durability == DURABILITY_STRICT ? sync_set_strict_counts(cluster, promotion->winner, member)
                                                    : follows && member_may_confirm(member))
            ret->directories[ret->count++] = member->directory;
    }
    ret->k = policy->synchronous_count < ret->count ? policy->synchronous_count : ret->count;
}

static void promotion_take_over(const struct copies *copies, const struct promotion_wish *wish,
                                struct promotion *promotion)
{
    struct command_take_over *take_over = &promotion->command.take_over;

    promotion->command.kind = COMMAND_TAKE_OVER;
    *take_over = (struct command_take_over){
        .token = copies->cluster->token,
        .node_id = promotion->winner->node_id,
        .directory = promotion->winner->directory,
        .end = promotion->end,
        .seen = promotion->source.end.timeline,
        .forced = wish->source_end.at == 0,
    };
    for (uint32_t i = 0; i < MEMBERS_MAX; i++)
        if (copies->of[i] && copies->of[i]->timeline.no > take_over->seen.no)
            take_over->seen = copies->of[i]->timeline;
    promotion_require(copies->cluster, promotion, &take_over->requirement);
}

static enum promotion_step promotion_find_step(const struct copies *copies, const struct promotion_wish *wish,
                                               struct promotion *promotion)
{
    const struct cluster *cluster = copies->cluster;
    const bool held = copies->held;
    const uint32_t winner = promotion_choose(copies, wish->node_id);

    if (winner == MEMBERS_MAX)
        return PROMOTION_NO_NODE;
    const struct report *furthest = promotion_find_furthest(copies, copies->of[winner], &promotion->differing);
    promotion->winner = &cluster->members[winner];
    promotion->end = promotion_end_of(furthest);
    for (uint32_t i = 0; i < MEMBERS_MAX && held; i++)
        if (copies->of[i] && copies->of[i] != furthest && promotion_ask(furthest, copies->of[i]) == MATCH_PENDING)
            promotion->other = &cluster->members[i];
    if (promotion->other)
        return PROMOTION_AWAITS_NODE;
    if (promotion->differing != 0 && wish->node_id == 0)
        return PROMOTION_NEEDS_CHOICE;
    if (cluster->following.link.archive[0] && !wish->skips_archive && !furthest->source.drained)
        return PROMOTION_UNDRAINED;
    if (held && furthest == copies->of[winner]) {
        promotion_take_over(copies, wish, promotion);
    } else {
        promotion_end_hold(cluster, &promotion->command);
        promotion->command.follow.hold =
            (struct hold){ true, wish->skips_archive, held ? promotion->winner->node_id : 0, furthest->node_id,
                           promotion->end };
    }
    return wish->source_end.at != 0 ? promotion_check_end(cluster, wish, furthest, &promotion->source)
                                    : PROMOTION_PROPOSES;
}

/* A stopped server shows only its last checkpoint, so it may have all that its node has seen at the lost source. */
static bool promotion_forgoes_wal(const struct sight *sight, const struct promotion *promotion)
{
    for (uint32_t i = 0; i < sight->cluster->member_count; i++) {
        const struct report *report = sight_recent(sight, &sight->cluster->members[i]);
        if (!report || !(promotion->missing >> i & 1))
            continue;
        const struct lsn most = promotion->source.writable ? report->end : lsn_max(report->end, report->source.end.lsn);
        if (lsn_cmp(most, promotion->end.lsn) > 0)
            return true;
    }
    return false;
}

static enum promotion_step promotion_name_wait(const struct sight *sight, const struct promotion_wish *wish,
                                               const struct member *awaited)
{
    const bool late = wish->late >> (awaited - sight->cluster->members) & 1;

    return late && wish->source_end.at == 0 &&
                   problems_find(&sight_recent(sight, awaited)->problems, PROBLEM_KIND_REPLAY_PAUSED)
               ? PROMOTION_PAUSED
               : PROMOTION_AWAITS_NODE;
}

void promotion_assess(const struct sight *sight, const struct promotion_wish *wish, struct promotion *ret)
{
    const struct cluster *cluster = sight->cluster;
    const struct hold *hold = &cluster->following.hold;
    const struct member *sender = hold->node_id != 0 ? cluster_member(cluster, hold->from) : NULL;
    struct copies copies = { .cluster = cluster };

    assert(cluster_follows(cluster));
    promotion_gather(sight, wish, promotion_find_dispensable(sight, wish), &copies, ret);
    if (promotion_choose(&copies, wish->node_id) == MEMBERS_MAX)
        promotion_gather(sight, wish, 0, &copies, ret);
    /* The chosen node would wait for the WAL of a lost one until the hold ends. So the hold begins again. */
    const bool begins_again = sender && !copies.of[sender - cluster->members] && ret->other;
    if (begins_again)
        ret->other = NULL;
    copies.held = hold->on && !begins_again;
    ret->step = ret->other ? promotion_name_wait(sight, wish, ret->other) : promotion_find_step(&copies, wish, ret);
    ret->forgoes_wal = promotion_forgoes_wal(sight, ret);
}

void promotion_end_hold(const struct cluster *cluster, struct command *ret_command)
{
    *ret_command = (struct command){ .kind = COMMAND_FOLLOW, .follow = { .step = STEP_HOLD, .token = cluster->token } };
}

bool promotion_offer_rewind(const struct sight *sight, struct command *ret_command)
{
    const struct cluster *cluster = sight->cluster;
    struct consent *consent = &ret_command->follow.consent;

    *ret_command =
        (struct command){ .kind = COMMAND_FOLLOW, .follow = { .step = STEP_CONSENT, .token = cluster->token } };
    for (uint32_t i = 0; i < cluster->member_count && cluster_follows(cluster); i++) {
        const struct report *report = sight_recent(sight, &cluster->members[i]);
        if (!report || !token_is(report->token, cluster->token) || report->source.fork.at == 0 ||
            (consent->count > 0 && consent->timeline.no != report->source.end.timeline.no))
            continue;
        consent->timeline = report->source.end.timeline;
        consent->directories[consent->count++] = cluster->members[i].directory;
    }
    return consent->count > 0;
}
