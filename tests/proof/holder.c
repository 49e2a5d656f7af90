/*
 * holder.c - the end of a lease is counted from the first sending of a renewal that a majority has granted.
 *
 * The proofs watch one renewal, and record what was sent and answered for it. Its number is arbitrary, so the claims
 * hold for each renewal. Replies are arbitrary too, which covers their loss, delay, repetition and reordering. The
 * agreed state may change in any way between two calls.
 */
#include "proof.h"

/*
 * The number of the renewal that a call is about. The verifier cannot follow a pointer to an unknown one of the earlier
 * renewals in useful time, so the runner sets this number. All other numbers of renewals are arbitrary.
 */
#ifndef ROUND
#define ROUND 1
#endif

#define LENGTH_BITS ((INT64_C(1) << 27) - 1)
_Static_assert(LENGTH_MAX_US <= LENGTH_BITS && KILL_TIME_MAX_US <= LENGTH_BITS, "the mask must exclude no state");

static struct lease_holder holder;
static uint32_t place;
static int32_t self;
static uint64_t start_no;
static bool asked_in_advance; /* under the holder's present token */
static struct {
    uint64_t round;
    bool sent;
    struct token token;
    int64_t sent_us, length_us;
    uint64_t config_version;
    uint32_t granted; /* the nodes whose grant has arrived */
} watched;

/* Returns whether each listed node has granted the watched renewal, and none is listed twice. */
static bool grants_are_true(struct lease_round round)
{
    bool sound = true;
    uint32_t listed = 0;

    for (uint32_t i = 0; i < NODES; i++) {
        const uint32_t node = i < round.grant_count ? node_bit(round.grants[i]) : 0;
        sound &= i >= round.grant_count || (WITHIN(round.grants[i], 1, NODES) && (node & watched.granted & ~listed));
        listed |= node;
    }
    return sound;
}

/* A record is unused, or within the bounds. That of the watched renewal agrees with what was sent and answered. */
static bool round_is_sound(struct lease_round round)
{
    const bool granted = grants_are_true(round);
    const bool as_sent = holder.token.no == watched.token.no && round.sent_us == watched.sent_us &&
                         round.length_us == watched.length_us && round.config_version == watched.config_version;
    const bool used = round.length_us >= LENGTH_MIN_US && round.kill_time_us >= KILL_TIME_MIN_US &&
                      WITHIN(round.round, 1, holder.round);

    return WITHIN(round.sent_us, 0, TIME_MAX_US) && WITHIN(round.length_us, 0, LENGTH_MAX_US) &&
           WITHIN(round.kill_time_us, 0, KILL_TIME_MAX_US) && round.grant_count <= NODES &&
           (round.length_us == 0 || (used && (round.round != watched.round || (as_sent && granted))));
}

/* No earlier renewal is longer than the open one, because lease_max may fall to that length (G1.4). */
static bool earlier_is_sound(struct lease_round round)
{
    const bool sound = round_is_sound(round);

    return sound && round.length_us <= holder.length_us && (round.length_us == 0 || round.round < holder.round);
}

/* The invariant. Of the earlier renewals it checks the one at `place`, which is arbitrary. So it holds for each. */
static bool holder_is_sound(void)
{
    struct lease_round open = {
        .round = holder.round,
        .sent_us = holder.sent_us,
        .length_us = holder.length_us,
        .kill_time_us = holder.kill_time_us,
        .config_version = holder.config_version,
        .grant_count = holder.grant_count,
    };

    for (uint32_t i = 0; i < NODES; i++)
        open.grants[i] = holder.grants[i];
    bool sound = round_is_sound(open);
    sound &= earlier_is_sound(holder.earlier[place]);
    sound &= holder.round > LEASE_EARLIER || holder.earlier[0].length_us == 0;
    sound &= watched.sent == (watched.round <= holder.round);
    sound &= (holder.token.no == 0) == (holder.length_us == 0);
    sound &= !asked_in_advance || holder.candidate == self;
    sound &= WITHIN(holder.end_us, 0, TIME_MAX_US + LENGTH_MAX_US) && WITHIN(holder.repeated_us, 0, TIME_MAX_US);
    sound &= WITHIN(holder.held_length_us, holder.end_us != 0 ? LENGTH_MIN_US : 0, LENGTH_MAX_US);
    sound &= WITHIN(holder.held_kill_time_us, holder.end_us != 0 ? KILL_TIME_MIN_US : 0, KILL_TIME_MAX_US);
    return sound;
}

/* The invariant says that these bits are zero. If they are constants, the formulas are much smaller. */
static void clear_high_bits(void)
{
    holder.length_us &= LENGTH_BITS;
    holder.kill_time_us &= LENGTH_BITS;
    holder.grant_count &= 2 * NODES - 1;
    for (uint32_t i = 0; i < LEASE_EARLIER; i++) {
        holder.earlier[i].length_us &= LENGTH_BITS;
        holder.earlier[i].kill_time_us &= LENGTH_BITS;
        holder.earlier[i].grant_count &= 2 * NODES - 1;
    }
}

static void begin_anywhere(void)
{
    cluster_take_any();
    ANY_VALUE(holder);
    ANY_VALUE(watched);
    clear_high_bits();
    watched.sent = nondet_bool();
    self = (int32_t)any_within(1, NODES);
    start_no = nondet_uint64();
    asked_in_advance = nondet_bool();
    place = nondet_uint32() & 15;
    ASSUME(watched.round != 0 && place < LEASE_EARLIER);
    for (uint32_t i = 0; i < LEASE_EARLIER; i++)
        ASSUME(WITHIN(holder.earlier[i].sent_us, 0, TIME_MAX_US) && holder.earlier[i].grant_count <= NODES);
    ASSUME(holder_is_sound());
}

void prove_holder_starts(void)
{
    watched.round = nondet_uint64();
    ASSUME(watched.round != 0);
    CLAIM(holder_is_sound(), "a new daemon meets the holder's invariant");
    begin_anywhere();
    lease_drop(&holder);
    asked_in_advance = false;
    CLAIM(holder.end_us == 0, "a dropped lease has no end");
    CLAIM(holder_is_sound(), "lease_drop() keeps the invariant");
}

static void watch_ask(const struct lease_ask *ask, int64_t now_us)
{
    if (watched.sent) {
        CLAIM(token_is(ask->token, watched.token) && ask->length_us == watched.length_us,
              "a repeated renewal has the token and the length of the first try");
        return;
    }
    watched.sent = true;
    watched.token = ask->token;
    watched.sent_us = now_us;
    watched.length_us = ask->length_us;
    watched.config_version = applied.config_version;
    watched.granted = 0;
}

void prove_holder_renews(void)
{
    struct lease_ask ask;

    begin_anywhere();
    ASSUME(holder.round == ROUND);
    holder.round = ROUND; /* as a constant */
    const int64_t now_us = any_within(0, TIME_MAX_US), end_us = holder.end_us;
    const bool same_token = token_is(holder.token, applied.token);
    holder.wanted_us = nondet_bool() ? 0 : any_within(LENGTH_MIN_US, LENGTH_MAX_US) & LENGTH_BITS;
    ASSUME(cluster_is_primary(&applied, self) || lease_may_be_advanced(&applied, self));
    ASSUME(holder.round < UINT64_MAX && holder.tries < UINT32_MAX && holder.vain_tries < UINT32_MAX);

    lease_renew(&holder, &applied, self, start_no, nondet_bool(), now_us, &ask);
    lease_add_position(&holder, (struct lsn){ nondet_uint64() }, &ask);

    asked_in_advance = (asked_in_advance && same_token) || cluster_fenced(&applied);
    if (ask.round == watched.round)
        watch_ask(&ask, now_us);
    CLAIM(ask.start_no == start_no && ask.node_id == self, "a renewal names the daemon that sends it");
    CLAIM(holder.end_us == (same_token ? end_us : 0), "a renewal alone extends nothing, and a new token has no lease");
    CLAIM(holder_is_sound(), "lease_renew() keeps the invariant");
}

/* At most NODES answer a renewal. The mask changes no value, but tells the verifier where the next grant is written. */
static void leave_room(uint32_t *grant_count)
{
    ASSUME(*grant_count < NODES);
    *grant_count &= NODES - 1;
}

void prove_holder_takes(void)
{
    struct lease_reply reply;

    begin_anywhere();
    ANY_VALUE(reply);
    reply.round = ROUND;
    ASSUME(WITHIN(reply.node_id, 1, NODES));
    ASSUME(earlier_is_sound(holder.earlier[ROUND % LEASE_EARLIER]));
    leave_room(&holder.grant_count);
    leave_room(&holder.earlier[ROUND % LEASE_EARLIER].grant_count);
    const int64_t end_us = holder.end_us;
    const uint64_t held_config = holder.held_config;
    const struct token token = holder.token;
    const bool is_grant = reply.granted && reply.start_no == start_no;
    if (is_grant && reply.round == watched.round)
        watched.granted |= node_bit(reply.node_id);

    lease_take(&holder, &applied, start_no, &reply);

    CLAIM(token_is(holder.token, token) && holder.end_us >= end_us, "a reply never shortens the lease");
    if (reply.round == watched.round && (holder.end_us != end_us || holder.held_config != held_config)) {
        CLAIM(is_grant && watched.sent && token_is(watched.token, token), "only a grant for this token extends it");
        CLAIM(watched.config_version == applied.config_version && cluster_is_majority(watched.granted),
              "a majority of the renewal's voters has granted it");
        CLAIM(holder.end_us == counted_end_us(watched.sent_us, watched.length_us), "it counts from the first sending");
    }
    CLAIM(holder_is_sound(), "lease_take() keeps the invariant");
}

void prove_holder_answers(void)
{
    begin_anywhere();
    const int64_t now_us = any_within(0, TIME_MAX_US);

    if (lease_valid(&holder, &applied, now_us)) {
        CLAIM(now_us < holder.end_us && !holder.refused, "a lease is valid only before its end");
        CLAIM(token_is(holder.token, applied.token) && !cluster_fenced(&applied), "it is of the current token");
        if (asked_in_advance)
            CLAIM(applied.primary.node_id == self, "grants in advance serve only the elected node");
        CLAIM(lease_kill_at_us(&holder) + holder.held_kill_time_us == holder.end_us,
              "the guard's deadline is guard_kill_time before the end");
        CLAIM(lease_give_up_at_us(&holder) <= lease_kill_at_us(&holder) - lease_fast_time_us(&holder),
              "the holder gives up before the guard begins");
    }
    /* Safety does not depend on these results. The calls are checked for overflows and bad indexes. */
    (void)lease_give_up_at_us(&holder);
    (void)lease_due_us(&holder, &applied);
    (void)lease_sent_at_us(&holder, ROUND);
}
