/*
 * test_cluster_override.c - an operator's overrides while a failover is open: WRITE_OFF, ACCEPT_LOSS, HOST_OFF. R17,
 * R25, R30.
 *
 * An override gives up only the data that it names. Every commit that another member may hold is still required, over
 * all small sets. An override that comes late, twice, or after the situation has changed is refused.
 */
#include "agreed_steps.h"
#include "core/assess/ranking.h"
#include "requirement_sets.h"

/* A, B, C, D and the witness, A fenced under the pair of requirements (all of k and S over B, C, D) with this number.
 */
static bool fenced_under(struct cluster *cluster, uint32_t pair)
{
    struct requirement first = requirement_of(pair % 4, pair / 4 % 8 << 1),
                       second = requirement_of(pair / 32 % 4, pair / 128 % 8 << 1);

    if (!requirement_sound(&first) || !requirement_sound(&second))
        return false;
    agreed_four(cluster, 0);
    agreed_grow(cluster, D);
    agreed_do_fence(cluster);
    set_requirements(cluster, first, second);
    if (pair < 1024) {
        cluster->requirement_count = 1;
        cluster->requirement_version--;
    }
    return true;
}

#define PAIRS (2 * 1024u)

/*
 * True if a commit on exactly these nodes may have been acknowledged: by either requirement, or by a mixture (decision
 * 0011).
 */
static bool may_be_acknowledged(const struct cluster *cluster, uint32_t holders)
{
    uint32_t set = 0, least = UINT32_MAX;

    for (uint32_t i = 0; i < cluster->requirement_count; i++) {
        set |= set_of(&cluster->requirements[i]);
        least = cluster->requirements[i].k < least ? cluster->requirements[i].k : least;
    }
    return (holders & BIT(A)) && size_of(holders & set) >= least;
}

static bool reports_meet_requirements(const struct cluster *cluster, uint32_t reported)
{
    struct requirement all = requirement_of(0, reported);

    return requirements_met(cluster, all.directories, all.count);
}

/*
 * Commits that another member of S may hold are still required. So each set that meets the new requirement includes a
 * member with the commit, unless only written-off members and the silent primary have it. If the requirements came to k
 * = 0, only the primary is required, until it is written off itself.
 */
static void check_kept(const struct cluster *before, const struct cluster *after, uint32_t gone)
{
    uint32_t named = 0;

    for (uint32_t i = 0; i < before->requirement_count; i++)
        named |= set_of(&before->requirements[i]);
    for (uint32_t reported = 0; reported < SETS; reported++) {
        if ((reported & (gone | BIT(A))) || !reports_meet_requirements(after, reported))
            continue;
        for (uint32_t holders = 0; holders < SETS; holders++) {
            if (!may_be_acknowledged(before, holders) || !(holders & named & ~gone))
                continue;
            CU_ASSERT_FATAL((holders & reported) != 0);
        }
    }
}

/* The members of S that have not reported are written off in turn. Then the others are enough. */
static void check_way_out(struct cluster *cluster, uint32_t reported)
{
    for (int32_t node = D; node >= A; node--) {
        struct command word = agreed_override(cluster, COMMAND_WRITE_OFF, node, 1000);
        if (!(reported & BIT(node)) && !reports_meet_requirements(cluster, reported))
            (void)agreed_apply(cluster, &word);
    }
    CU_ASSERT_FATAL(reports_meet_requirements(cluster, reported));
}

static void a_write_off_gives_up_one(void)
{
    static struct cluster before, after, further;
    uint32_t accepted = 0;

    for (uint32_t pair = 0; pair < PAIRS; pair++) {
        if (!fenced_under(&before, pair))
            continue;
        for (int32_t node = A; node <= D; node++) {
            after = before;
            struct command word = agreed_override(&after, COMMAND_WRITE_OFF, node, 1000);
            uint32_t k = UINT32_MAX, named = 0;
            for (uint32_t i = 0; i < before.requirement_count; i++) {
                named |= set_of(&before.requirements[i]);
                k = before.requirements[i].k < k ? before.requirements[i].k : k;
            }
            bool asked = (named & BIT(node)) || (node == A && k == 0);
            CU_ASSERT_FATAL(agreed_apply(&after, &word) == (asked ? APPLY_OK : APPLY_REFUSED));
            if (!asked)
                continue;
            accepted++;
            CU_ASSERT_FATAL(after.requirement_count == 1 &&
                            after.requirements[0].version == before.requirement_version + 1);
            CU_ASSERT_FATAL(set_of(&after.requirements[0]) == (named & ~BIT(node)));
            CU_ASSERT_FATAL(after.requirements[0].k == (k > 1 ? k - 1 : node == A || k == 1 ? 1 : 0));
            check_kept(&before, &after, BIT(node));
            for (int32_t other = B; other <= D; other++) {
                further = after;
                word = agreed_override(&further, COMMAND_WRITE_OFF, other, 1000);
                if (other != node && agreed_apply(&further, &word) == APPLY_OK)
                    check_kept(&before, &further, BIT(node) | BIT(other));
            }
        }
    }
    CU_ASSERT(accepted > 800);
}

/* G6: any reporting members are enough after all missing members are written off. */
static void write_offs_end_the_wait(void)
{
    static struct cluster before, after;

    for (uint32_t pair = 0; pair < PAIRS; pair++)
        for (uint32_t reported = 2; fenced_under(&before, pair) && reported < SETS; reported += 2) {
            after = before;
            check_way_out(&after, reported);
        }
}

/* The requirement after ELECT covers the kept data: the winner, the old primary and the named members have it. */
static void elect_keeps_what_is_left(void)
{
    static struct cluster before, after;

    for (uint32_t pair = 0; pair < PAIRS; pair++) {
        if (!fenced_under(&before, pair))
            continue;
        struct command word = agreed_override(&before, COMMAND_WRITE_OFF, D, 1000);
        after = before;
        if (agreed_apply(&after, &word) != APPLY_OK)
            continue;
        struct requirement left;
        struct directory_id answering[] = { agreed_directory(A), agreed_directory(C) };
        elect_requirement(&after, agreed_directory(B), answering, 2, &left);
        ACCEPTED(&after, agreed_elect(&after, B, left));
        CU_ASSERT_FATAL(after.requirements[0].k == 0 || requirement_names(&after.requirements[0], agreed_directory(A)));
        for (uint32_t holders = 0; holders < SETS; holders++)
            if (may_be_acknowledged(&before, holders) && (holders & BIT(B)))
                CU_ASSERT_FATAL(size_of(holders & set_of(&after.requirements[0])) >= after.requirements[0].k);
    }
}

static void an_override_belongs_to_one_fence(void)
{
    static const enum command_kind kinds[] = { COMMAND_WRITE_OFF, COMMAND_ACCEPT_LOSS };
    struct cluster cluster, again;

    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        agreed_four(&cluster, 1);
        /* While the failover is not open, the primary still accepts C's confirmations. */
        REFUSED(&cluster, agreed_override(&cluster, kinds[i], C, 1000));
        agreed_do_fence(&cluster);
        struct command word = agreed_override(&cluster, kinds[i], C, 1000), bad;
        again = cluster;
        bad = word;
        bad.override.token.no--;
        REFUSED(&cluster, bad);
        bad = word;
        bad.override.requirement_version--;
        REFUSED(&cluster, bad);
        bad = word;
        bad.override.directory = agreed_directory(E);
        REFUSED(&cluster, bad);
        bad = word;
        bad.override.position.at = 0;
        REFUSED(&cluster, bad);
        bad = word;
        bad.override.node_id = 77;
        REFUSED(&cluster, bad);
        ACCEPTED(&cluster, word);
        REFUSED(&cluster, word); /* twice */
        /* An ELECT that was decided before is decided anew. */
        struct command elect = agreed_elect(&again, B, REQUIREMENT(1, A, C));
        REFUSED(&cluster, elect);
        /* The next FENCE clears the overrides, and the same override no longer fits. What the operator agreed to keep
         * has to be on the next winner too: the first one may be lost before it has sent its WAL. */
        elect.elect.requirement_version = cluster.requirement_version;
        ACCEPTED(&cluster, elect);
        agreed_do_fence(&cluster);
        CU_ASSERT(!cluster.operation.overrides.accepted && !cluster.operation.overrides.written_off);
        REFUSED(&cluster, word);
        elect = agreed_elect(&cluster, A, REQUIREMENT(1, B, C));
        elect.elect.timeline = cluster.operation.overrides.timeline;
        elect.elect.position.at = 999;
        REFUSED(&cluster, elect);
        elect.elect.position.at = 1000;
        ACCEPTED(&cluster, elect);
        ACCEPTED(&cluster, agreed_promoted(&cluster));
        agreed_do_fence(&cluster);
        CU_ASSERT_EQUAL(cluster.operation.overrides.lsn.at, 1000);
    }
}

/* The old primary may be lost during the switchover, before its standbys have the WAL that the operator keeps. */
static void a_switchover_keeps_the_position(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 1);
    agreed_do_fence(&cluster);
    ACCEPTED(&cluster, agreed_override(&cluster, COMMAND_WRITE_OFF, C, 1000));
    ACCEPTED(&cluster, agreed_elect(&cluster, B, REQUIREMENT(1, A)));
    ACCEPTED(&cluster, agreed_promoted(&cluster));
    ACCEPTED(&cluster, agreed_switchover(&cluster, A));
    CU_ASSERT_EQUAL(cluster.operation.overrides.lsn.at, 1000);
    ACCEPTED(&cluster, agreed_call_off(&cluster));
    CU_ASSERT_EQUAL(cluster.operation.overrides.lsn.at, 1000);
    ACCEPTED(&cluster, agreed_switchover(&cluster, A));
    agreed_do_fence(&cluster);
    struct command elect = agreed_elect(&cluster, A, REQUIREMENT(1, B));
    elect.elect.timeline = cluster.operation.overrides.timeline;
    elect.elect.position.at = 999;
    REFUSED(&cluster, elect);
    elect.elect.position.at = 1000;
    ACCEPTED(&cluster, elect);
}

/* No more may be lost than the operator agreed to, whichever member leads and whatever it knows. */
static void a_winner_holds_the_kept_wal(void)
{
    struct cluster cluster, further;

    agreed_four(&cluster, 1);
    agreed_do_fence(&cluster);
    ACCEPTED(&cluster, agreed_override(&cluster, COMMAND_ACCEPT_LOSS, B, 1000));
    struct command elect = agreed_elect(&cluster, B, REQUIREMENT(1, A, C));
    elect.elect.position.at = 999;
    REFUSED(&cluster, elect);
    elect.elect.position.at = 5000;
    elect.elect.timeline.no--;
    REFUSED(&cluster, elect);
    /*
     * The most advanced member is lost as well, so a second override keeps less. The first one comes late and changes
     * nothing.
     */
    struct command first = agreed_override(&cluster, COMMAND_ACCEPT_LOSS, B, 1000);
    ACCEPTED(&cluster, agreed_override(&cluster, COMMAND_ACCEPT_LOSS, C, 900));
    REFUSED(&cluster, first);
    /* A write-off after this has to wait for the others again: an accepted loss is valid for its own situation only. */
    further = cluster;
    ACCEPTED(&further, agreed_override(&further, COMMAND_WRITE_OFF, B, 800));
    CU_ASSERT(!further.operation.overrides.accepted && further.operation.overrides.written_off);
    elect = agreed_elect(&cluster, C, REQUIREMENT(1, A, B));
    elect.elect.position.at = 900;
    ACCEPTED(&cluster, elect);
}

/* A written-off directory counts for nothing until another one replaces it. */
static void a_written_off_member_needs_another_directory(void)
{
    struct cluster cluster, joined;

    agreed_four(&cluster, 1);
    agreed_do_fence(&cluster);
    ACCEPTED(&cluster, agreed_override(&cluster, COMMAND_WRITE_OFF, C, 1000));
    CU_ASSERT(cluster_member(&cluster, C)->written_off);
    CU_ASSERT(strstr(cluster.records[(cluster.record_count - 1) % RECORDS_MAX].text, "loss") != NULL);
    REFUSED(&cluster, agreed_elect(&cluster, C, REQUIREMENT(1, A, B)));
    NOTHING(&cluster, agreed_directory_is(&cluster, C, agreed_directory(C)));
    ACCEPTED(&cluster, agreed_hello(&cluster, C, 2));
    CU_ASSERT(cluster_member(&cluster, C)->written_off);
    ACCEPTED(&cluster, agreed_elect(&cluster, B, REQUIREMENT(1, A)));
    ACCEPTED(&cluster, agreed_promoted(&cluster));
    REFUSED(&cluster, agreed_switchover(&cluster, C));
    joined = cluster;
    ACCEPTED(&cluster, agreed_directory_is(&cluster, C, agreed_directory(E)));
    CU_ASSERT(!cluster_member(&cluster, C)->written_off);
    /* Or admitted anew. */
    ACCEPTED(&joined, agreed_rejoin(&joined, C));
    CU_ASSERT(!cluster_member(&joined, C)->written_off);
}

/* G6: without any other member the failover could never end. */
static void the_last_one_is_not_written_off(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 2);
    agreed_do_fence(&cluster);
    ACCEPTED(&cluster, agreed_override(&cluster, COMMAND_WRITE_OFF, C, 1000));
    ACCEPTED(&cluster, agreed_override(&cluster, COMMAND_WRITE_OFF, B, 1000));
    ACCEPTED(&cluster, agreed_elect(&cluster, A, REQUIREMENT(0, 0)));
    agreed_do_fence(&cluster);
    REFUSED(&cluster, agreed_override(&cluster, COMMAND_WRITE_OFF, A, 1000));
    /* In this case the operator may accept the loss and keep the data of a written-off member. */
    ACCEPTED(&cluster, agreed_override(&cluster, COMMAND_ACCEPT_LOSS, B, 1000));
    CU_ASSERT(!cluster_member(&cluster, B)->written_off && cluster_member(&cluster, C)->written_off);
    ACCEPTED(&cluster, agreed_elect(&cluster, B, REQUIREMENT(0, 0)));
}

/* A rewound member's former directory no longer exists. After an override the failover does not wait for it. */
static void a_write_off_drops_overwritten_directories(void)
{
    struct cluster cluster, unsaid;
    struct directory_id reported[] = { agreed_directory(B) };

    agreed_four(&cluster, 2);
    ACCEPTED(&cluster, agreed_directory_is(&cluster, C, agreed_directory(E)));
    ACCEPTED(&cluster, agreed_add(&cluster, REQUIREMENT(1, B, E)));
    agreed_do_fence(&cluster);
    CU_ASSERT(!requirements_met(&cluster, reported, 1));
    /* A member that has not reported its directory yet may have that one. */
    unsaid = cluster;
    ACCEPTED(&unsaid, agreed_join(&unsaid, D));
    ACCEPTED(&unsaid, agreed_override(&unsaid, COMMAND_WRITE_OFF, C, 1000));
    CU_ASSERT(!requirements_met(&unsaid, reported, 1));
    ACCEPTED(&cluster, agreed_override(&cluster, COMMAND_WRITE_OFF, C, 1000));
    CU_ASSERT(cluster.requirements[0].count == 1 && requirement_names(&cluster.requirements[0], agreed_directory(B)));
    CU_ASSERT(cluster.requirements[0].k == 1 && requirements_met(&cluster, reported, 1) &&
              !requirements_met(&cluster, NULL, 0));
}

static void a_host_is_off_until_its_daemon_says_hello(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 1);
    ACCEPTED(&cluster, agreed_pause(&cluster, W, PAUSE_ON));
    REFUSED(&cluster, agreed_host_off(&cluster, A));
    ACCEPTED(&cluster, agreed_pause(&cluster, W, PAUSE_ENDING));
    REFUSED(&cluster, agreed_host_off(&cluster, A));
    agreed_do_fence(&cluster);
    struct command word = agreed_host_off(&cluster, A), bad = word;
    REFUSED(&cluster, agreed_host_off(&cluster, B));
    bad.host_off.token.no--;
    REFUSED(&cluster, bad);
    bad = word;
    bad.host_off.start_no--;
    REFUSED(&cluster, bad);
    ACCEPTED(&cluster, word);
    NOTHING(&cluster, word);
    CU_ASSERT(cluster.operation.overrides.host_off && cluster.pause == PAUSE_ENDING);
    ACCEPTED(&cluster, agreed_hello(&cluster, B, 2));
    CU_ASSERT(cluster.operation.overrides.host_off);
    ACCEPTED(&cluster, agreed_hello(&cluster, A, 2));
    CU_ASSERT(!cluster.operation.overrides.host_off);
    REFUSED(&cluster, word); /* this refers to the daemon's previous start */
    ACCEPTED(&cluster, agreed_host_off(&cluster, A));
    ACCEPTED(&cluster, agreed_elect(&cluster, B, REQUIREMENT(1, A, C)));
    agreed_do_fence(&cluster);
    CU_ASSERT(!cluster.operation.overrides.host_off);
}

static const struct unit_test tests[] = {
    { "a write-off gives up what one member alone holds, over all small sets", a_write_off_gives_up_one },
    { "writing off all missing members ends the wait", write_offs_end_the_wait },
    { "ELECT after a write-off keeps what is left, over all small sets", elect_keeps_what_is_left },
    { "an override belongs to one FENCE and one situation", an_override_belongs_to_one_fence },
    { "a switchover keeps the position of an override", a_switchover_keeps_the_position },
    { "a winner holds all WAL that the override keeps", a_winner_holds_the_kept_wal },
    { "a written-off member comes back with another directory", a_written_off_member_needs_another_directory },
    { "the last one with data is not written off", the_last_one_is_not_written_off },
    { "a write-off also drops overwritten directories", a_write_off_drops_overwritten_directories },
    { "a host is off until its daemon says HELLO", a_host_is_off_until_its_daemon_says_hello },
};
const struct unit_suite suite_cluster_override = UNIT_SUITE("cluster_override", tests);
