/* lease.c - all lease arithmetic. The reasoning is in lease.h. */
#include "core/lease/lease.h"

/* How soon the first renewal under a token is repeated. Doubled each time, because replies take time. */
#define FIRST_AGAIN_US ((int64_t)10000)
#define TRIES_SOON 4
/* A renewal is overdue after so many eighths of failure_timeout. A short lease could not absorb much more. */
#define OVERDUE_EIGHTHS 3
/*
 * The fence module lets a primary wait long for a majority. A minority that hears it must not keep the others from
 * replacing it meanwhile. So after so many tries in vain, 4 s with the defaults, a renewal is no sign of health.
 */
#define VAIN_TRIES_MAX 64

void lease_voter_init(struct lease_voter *voter, int64_t now_us)
{
    *voter = (struct lease_voter){ .start_us = now_us };
}

bool lease_may_be_advanced(const struct cluster *cluster, int32_t node_id)
{
    const struct member *member = cluster_member(cluster, node_id);

    return cluster_fenced(cluster) && cluster->operation.kind == OPERATION_FAILOVER && member &&
           member->kind == NODE_DATA && node_id != cluster->primary.node_id;
}

/* Returns the voter's memory with the grants in advance added, unless their election is still to come. */
static struct lease_voter lease_voter_settle(struct lease_voter voter, const struct cluster *cluster)
{
    if (cluster_fenced(cluster) && token_is(cluster->token, voter.advance_token))
        return voter;
    if (voter.advance_until_us > voter.granted_until_us)
        voter.granted_until_us = voter.advance_until_us;
    if (voter.advance_at_us > voter.granted_at_us)
        voter.granted_at_us = voter.advance_at_us;
    voter.advance_until_us = voter.advance_at_us = 0;
    return voter;
}

static bool may_grant(const struct cluster *cluster, bool hello, const struct lease_ask *ask)
{
    if (!hello || ask->length_us <= 0 || ask->length_us > (int64_t)cluster->lease_max_ms * 1000)
        return false;
    /* This voter may lag behind the election. It could not remember the new primary's position for the lag limit. */
    if (lease_may_be_advanced(cluster, ask->node_id))
        return token_is(cluster->token, ask->token) && ask->lsn.at == 0;
    return cluster->primary.phase != PRIMARY_NONE && cluster->primary.node_id == ask->node_id &&
           token_is(cluster->primary.token, ask->token) && token_is(cluster->token, ask->token);
}

struct lease_reply lease_voter_answer(struct lease_voter *voter, const struct cluster *cluster, int32_t self_node_id,
                                      bool hello, const struct lease_ask *ask, int64_t now_us)
{
    struct lease_reply reply = {
        .node_id = self_node_id,
        .start_no = ask->start_no,
        .round = ask->round,
        .granted = may_grant(cluster, hello, ask),
        .token = cluster->token,
    };

    if (!reply.granted)
        return reply;
    *voter = lease_voter_settle(*voter, cluster);
    voter->advance_token = cluster->token;
    voter->advance_at_us = now_us;
    if (now_us + ask->length_us > voter->advance_until_us)
        voter->advance_until_us = now_us + ask->length_us;
    *voter = lease_voter_settle(*voter, cluster); /* an ordinary grant counts at once */
    return reply;
}

/* The end of the grants that this voter remembers. */
static int64_t granted_end_us(const struct lease_voter *voter, const struct cluster *cluster)
{
    const struct lease_voter settled = lease_voter_settle(*voter, cluster);
    int64_t latest_us = settled.granted_at_us + (int64_t)cluster->lease_max_ms * 1000;

    return settled.granted_until_us < latest_us ? settled.granted_until_us : latest_us;
}

int64_t lease_voter_over_at(const struct lease_voter *voter, const struct cluster *cluster)
{
    int64_t forgotten_us = voter->start_us + (int64_t)cluster->lease_max_ms * 1000;
    int64_t end_us = granted_end_us(voter, cluster);

    return end_us > forgotten_us ? end_us : forgotten_us;
}

int64_t lease_voter_guard_at(const struct lease_voter *voter, const struct cluster *cluster)
{
    int64_t before_us =
        (int64_t)cluster->lease_max_ms * 1000 / LEASE_DRIFT + (int64_t)cluster->policy.guard_kill_time_ms * 1000;
    int64_t end_us = granted_end_us(voter, cluster);

    return end_us > before_us ? end_us - before_us : 0;
}

void lease_drop(struct lease_holder *holder)
{
    uint64_t round = holder->round;

    *holder = (struct lease_holder){ .round = round };
}

static int64_t lease_length_us(const struct lease_holder *holder, const struct cluster *cluster)
{
    return holder->wanted_us != 0 ? holder->wanted_us : (int64_t)cluster->policy.lease_ttl_ms * 1000;
}

static struct lease_round lease_copy_open(const struct lease_holder *holder)
{
    struct lease_round open = {
        .round = holder->round,
        .blank = holder->round == holder->blank_round,
        .sent_us = holder->sent_us,
        .length_us = holder->length_us,
        .kill_time_us = holder->kill_time_us,
        .config_version = holder->config_version,
        .grant_count = holder->grant_count,
    };

    memcpy(open.grants, holder->grants, sizeof open.grants);
    return open;
}

/* Returns false if the voter is listed already. */
static bool lease_add_grant(int32_t grants[MEMBERS_MAX], uint32_t *count, int32_t node_id)
{
    for (uint32_t i = 0; i < *count; i++)
        if (grants[i] == node_id)
            return false;
    if (*count >= MEMBERS_MAX)
        return false;
    grants[(*count)++] = node_id;
    return true;
}

/* Counts the grants of the present voters. A renewal that is open while the voters change cannot succeed any more. */
static bool lease_is_granted(const struct lease_round *round, const struct cluster *cluster)
{
    uint32_t grants = 0;

    for (uint32_t i = 0; i < round->grant_count; i++) {
        const struct member *member = cluster_member(cluster, round->grants[i]);
        grants += member && member->voter;
    }
    return round->config_version == cluster->config_version && grants >= cluster_majority(cluster);
}

static bool by_majority(const struct lease_holder *holder, const struct cluster *cluster)
{
    const struct lease_round open = lease_copy_open(holder);

    return lease_is_granted(&open, cluster);
}

/* The open renewal was begun under this token, by these voters, and by these settings. */
static bool lease_is_current(const struct lease_holder *holder, const struct cluster *cluster)
{
    return token_is(holder->token, cluster->token) && holder->config_version == cluster->config_version &&
           holder->in_advance == cluster_fenced(cluster) && holder->length_us == lease_length_us(holder, cluster) &&
           holder->kill_time_us == (int64_t)cluster->policy.guard_kill_time_ms * 1000;
}

/* A renewal of the last few has waited too long for its majority, and no later one has got it. */
static bool lease_is_overdue(const struct lease_holder *holder, const struct cluster *cluster, int64_t now_us)
{
    int64_t oldest_us = holder->sent_us;

    if (holder->end_us == 0 || holder->config_version != cluster->config_version || by_majority(holder, cluster))
        return false;
    for (uint64_t back = 1; back <= LEASE_EARLIER; back++) {
        const struct lease_round *round = &holder->earlier[(holder->round - back) % LEASE_EARLIER];
        if (round->length_us == 0 || round->config_version != cluster->config_version ||
            lease_is_granted(round, cluster))
            break;
        oldest_us = round->sent_us;
    }
    return now_us - oldest_us >= (int64_t)cluster->policy.failure_timeout_ms * 1000 * OVERDUE_EIGHTHS / 8;
}

/* An earlier renewal is forgotten when a shorter one begins, because lease_max may fall from then on (G1.4). */
static void lease_begin(struct lease_holder *holder, const struct cluster *cluster, int64_t now_us)
{
    holder->earlier[holder->round % LEASE_EARLIER] = lease_copy_open(holder);
    if (lease_length_us(holder, cluster) < holder->length_us)
        memset(holder->earlier, 0, sizeof holder->earlier);
    holder->round++;
    holder->in_advance = cluster_fenced(cluster);
    holder->sent_us = now_us;
    holder->length_us = lease_length_us(holder, cluster);
    holder->kill_time_us = (int64_t)cluster->policy.guard_kill_time_ms * 1000;
    holder->config_version = cluster->config_version;
    holder->grant_count = 0;
}

static int64_t lease_interval_us(const struct cluster *cluster)
{
    int64_t every_us = (int64_t)cluster->policy.lease_ttl_ms * 1000 / LEASE_RENEWALS;
    int64_t sign_us = (int64_t)cluster->policy.failure_timeout_ms * 1000 / LEASE_SIGNS;

    return sign_us < every_us ? sign_us : every_us;
}

/*
 * Returns how long a renewal without a majority is repeated before a new one begins. A grant counts from the first try,
 * so a slow link loses this much of the lease. The earlier renewals that still count must cover the whole lease.
 */
static int64_t lease_repeated_for_us(const struct lease_holder *holder, const struct cluster *cluster)
{
    int64_t covering_us = holder->length_us / LEASE_EARLIER;

    return covering_us > lease_interval_us(cluster) ? covering_us : lease_interval_us(cluster);
}

void lease_renew(struct lease_holder *holder, const struct cluster *cluster, int32_t self_node_id, uint64_t start_no,
                 bool healthy, int64_t now_us, struct lease_ask *ret_ask)
{
    assert(cluster_is_primary(cluster, self_node_id) || lease_may_be_advanced(cluster, self_node_id));
    if (!token_is(holder->token, cluster->token)) {
        lease_drop(holder);
        holder->token = cluster->token;
    }
    if (cluster_fenced(cluster))
        holder->candidate = self_node_id;
    if (lease_is_overdue(holder, cluster, now_us))
        holder->slow_at_us = now_us;
    if (!lease_is_current(holder, cluster) || by_majority(holder, cluster) ||
        now_us - holder->sent_us >= lease_repeated_for_us(holder, cluster))
        lease_begin(holder, cluster, now_us);
    holder->tries++;
    holder->vain_tries++;
    holder->repeated_us = now_us;
    *ret_ask = (struct lease_ask){
        .token = holder->token,
        .node_id = self_node_id,
        .start_no = start_no,
        .round = holder->round,
        .length_us = holder->length_us,
        .healthy = healthy && (holder->vain_tries <= VAIN_TRIES_MAX || now_us < holder->end_us),
    };
}

void lease_add_position(struct lease_holder *holder, struct lsn position, struct lease_ask *ask)
{
    ask->lsn = position;
    if (position.at == 0)
        holder->blank_round = ask->round;
}

static void lease_extend(struct lease_holder *holder, const struct cluster *cluster, const struct lease_round *round)
{
    int64_t end_us = round->sent_us + round->length_us - round->length_us / LEASE_DRIFT;

    if (!lease_is_granted(round, cluster) || (round->round != holder->round && end_us <= holder->end_us))
        return;
    holder->vain_tries = 0;
    /* A shorter renewal leaves the end to the voters that granted it. They must not be replaced before that (R11). */
    if (end_us >= holder->end_us) {
        holder->end_us = end_us;
        if (!round->blank || !cluster_is_async(cluster))
            holder->held_config = round->config_version;
    }
    holder->held_length_us = round->length_us;
    holder->held_kill_time_us = round->kill_time_us;
}

int64_t lease_sent_at_us(const struct lease_holder *holder, uint64_t round)
{
    const struct lease_round *earlier = &holder->earlier[round % LEASE_EARLIER];

    return round == holder->round ? holder->sent_us : round == earlier->round ? earlier->sent_us : 0;
}

void lease_take(struct lease_holder *holder, const struct cluster *cluster, uint64_t start_no,
                const struct lease_reply *reply)
{
    if (holder->token.no == 0 || reply->start_no != start_no)
        return;
    if (!reply->granted && token_is_newer(reply->token, holder->token))
        holder->refused = true;
    if (!reply->granted)
        return;
    struct lease_round *earlier = &holder->earlier[reply->round % LEASE_EARLIER];
    if (reply->round == holder->round && lease_add_grant(holder->grants, &holder->grant_count, reply->node_id)) {
        const struct lease_round open = lease_copy_open(holder);
        lease_extend(holder, cluster, &open);
    } else if (reply->round == earlier->round && earlier->length_us != 0 &&
               lease_add_grant(earlier->grants, &earlier->grant_count, reply->node_id)) {
        lease_extend(holder, cluster, earlier);
    }
}

bool lease_valid(const struct lease_holder *holder, const struct cluster *cluster, int64_t now_us)
{
    if (holder->candidate != 0 && holder->candidate != cluster->primary.node_id)
        return false;
    return holder->token.no != 0 && !holder->refused && token_is(holder->token, cluster->token) &&
           token_is(holder->token, cluster->primary.token) && now_us < holder->end_us;
}

int64_t lease_due_us(const struct lease_holder *holder, const struct cluster *cluster)
{
    if (!lease_is_current(holder, cluster))
        return 0;
    /* A renewal without a majority yet is repeated sooner: one lost message must not cost a fifth of the lease. */
    int64_t every_us = lease_interval_us(cluster);
    if (by_majority(holder, cluster))
        return holder->sent_us + every_us;
    /* A promotion waits for the first lease under its token, and some voters may apply the election a moment later. */
    int64_t again_us =
        holder->end_us == 0 && holder->tries < TRIES_SOON ? FIRST_AGAIN_US << holder->tries : every_us / 4;
    return holder->repeated_us + again_us;
}

int64_t lease_kill_at_us(const struct lease_holder *holder)
{
    return holder->end_us - holder->held_kill_time_us;
}

/* How long before the guard's deadline the holder gives up. */
static int64_t give_up_time_us(const struct lease_holder *holder)
{
    return holder->held_length_us / 8;
}

int64_t lease_fast_time_us(const struct lease_holder *holder)
{
    int64_t most_us = give_up_time_us(holder);
    int64_t fast_us = holder->held_kill_time_us / 2;

    return fast_us < most_us ? fast_us : most_us;
}

int64_t lease_give_up_at_us(const struct lease_holder *holder)
{
    return lease_kill_at_us(holder) - give_up_time_us(holder);
}
