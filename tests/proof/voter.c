/*
 * voter.c - under a later token, a voter reports no grant as ended before its whole length has passed.
 *
 * The proofs watch one grant, which may be any of them. The agreed state may change in any way between two calls.
 * A restart erases the voter's memory, and may set its clock to any value, as a boot does.
 */
#include "proof.h"

static struct lease_voter voter;
static int64_t now_us;
static struct {
    bool made;
    struct token token;
    int64_t length_us;
    int64_t at_us; /* when it was made, on the present clock: negative if that was before the boot */
} watched;

static bool memory_covers(int64_t at_us, int64_t until_us)
{
    return at_us >= watched.at_us && until_us >= watched.at_us + watched.length_us;
}

/* The invariant: the watched grant is older than this start, or remembered, or remembered as one in advance. */
static bool voter_is_sound(void)
{
    if (!WITHIN(now_us, 0, TIME_MAX_US) || !WITHIN(voter.start_us, 0, now_us) ||
        !WITHIN(voter.granted_at_us, 0, now_us) || !WITHIN(voter.advance_at_us, 0, now_us) ||
        !WITHIN(voter.granted_until_us, 0, TIME_MAX_US + LENGTH_MAX_US) ||
        !WITHIN(voter.advance_until_us, 0, TIME_MAX_US + LENGTH_MAX_US))
        return false;
    if (!watched.made)
        return true;
    if (!WITHIN(watched.length_us, 1, LENGTH_MAX_US) || !WITHIN(watched.at_us, -TIME_MAX_US, now_us))
        return false;
    return watched.at_us <= voter.start_us || memory_covers(voter.granted_at_us, voter.granted_until_us) ||
           (token_is(voter.advance_token, watched.token) && memory_covers(voter.advance_at_us, voter.advance_until_us));
}

static void begin_anywhere(void)
{
    cluster_take_any();
    ANY_VALUE(voter);
    ANY_VALUE(watched);
    now_us = nondet_int64();
    ASSUME(voter_is_sound());
    now_us = any_within(now_us, TIME_MAX_US);
}

void prove_voter_starts(void)
{
    ANY_VALUE(voter);
    ANY_VALUE(watched);
    now_us = any_within(0, TIME_MAX_US);
    ASSUME(WITHIN(watched.length_us, 1, LENGTH_MAX_US) && WITHIN(watched.at_us, -TIME_MAX_US, now_us));
    lease_voter_init(&voter, now_us);
    CLAIM(voter_is_sound(), "a start meets the voter's invariant, whatever was granted before");
}

void prove_voter_answers(void)
{
    struct lease_ask ask;

    begin_anywhere();
    ANY_VALUE(ask);
    const bool hello = nondet_bool();
    const int32_t self = nondet_int32();

    const struct lease_reply reply = lease_voter_answer(&voter, &applied, self, hello, &ask, now_us);

    CLAIM(reply.node_id == self && reply.start_no == ask.start_no && reply.round == ask.round,
          "a reply names its voter and its renewal");
    if (reply.granted) {
        CLAIM(hello, "a voter grants nothing before its HELLO");
        CLAIM(token_is(ask.token, applied.token), "it grants for the current token only");
        CLAIM(cluster_fenced(&applied) != (ask.node_id == applied.primary.node_id),
              "it grants to the primary, or to another node while the primary is fenced");
        CLAIM(WITHIN(ask.length_us, 1, applied.lease_max_ms * MS), "no grant is longer than lease_max");
    }
    if (reply.granted && !watched.made && nondet_bool()) {
        watched.made = true;
        watched.token = ask.token;
        watched.length_us = ask.length_us;
        watched.at_us = now_us;
    }
    CLAIM(voter_is_sound(), "lease_voter_answer() keeps the invariant");
}

void prove_voter_reports(void)
{
    begin_anywhere();
    const int64_t over_at_us = lease_voter_over_at(&voter, &applied);

    /* That lease_max does not fall below a lease in force is a rule of the log (G1.4), and is assumed here. */
    if (watched.made && token_is_newer(applied.token, watched.token) && watched.length_us <= applied.lease_max_ms * MS)
        CLAIM(over_at_us >= watched.at_us + watched.length_us, "a grant is over only after its whole length");
    (void)lease_voter_guard_at(&voter, &applied); /* an estimate, which is checked for overflows only */
}
