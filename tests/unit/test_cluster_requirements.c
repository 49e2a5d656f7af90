/*
 * test_cluster_requirements.c - the promises for acknowledged commits are kept. R1 to R3, R25, R30, R31.
 *
 * The rules are compared with their purpose over all small sets: a commit that was acknowledged under a requirement is
 * on the primary and on k members of its S. Each set of reports that is accepted later must include one of them.
 */
#include "agreed_steps.h"
#include "requirement_sets.h"

/* These directories have reported: they meet the requirement. */
static bool reports_meet(uint32_t reported, const struct requirement *requirement)
{
    return size_of(set_of(requirement) & ~reported) < requirement->k;
}

/*
 * The requirements as one. During a change some walsenders have the new settings and others the old ones. Each
 * walsender uses its own k, and a standby counts if its own walsender's S names it. So members of either S can make up
 * either k.
 */
static struct requirement merge_requirements(const struct cluster *cluster)
{
    uint32_t all = 0, least = UINT32_MAX;

    for (uint32_t i = 0; i < cluster->requirement_count; i++) {
        all |= set_of(&cluster->requirements[i]);
        least = cluster->requirements[i].k < least ? cluster->requirements[i].k : least;
    }
    return requirement_of(least, all);
}

/* The primary may have acknowledged a commit that lies on exactly these directories. */
static bool may_be_acknowledged(uint32_t holders, const struct requirement *requirement)
{
    return (holders & BIT(A)) && size_of(holders & set_of(requirement)) >= requirement->k;
}

static bool last_record_is(const struct cluster *cluster, const char *event, int32_t node_id)
{
    const struct record *record = &cluster->records[(cluster->record_count - 1) % RECORDS_MAX];

    return strcmp(record_name(record->kind), event) == 0 && record->node_id == node_id;
}

/* Operators hear of a standby that is lost, and of its return. */
static void changes_are_recorded(void)
{
    static struct cluster cluster;

    agreed_four(&cluster, 1);
    ACCEPTED(&cluster, agreed_add(&cluster, REQUIREMENT(1, C)));
    CU_ASSERT(last_record_is(&cluster, "raftmgr_sync_leave", B));
    uint64_t records = cluster.record_count;
    ACCEPTED(&cluster, agreed_add(&cluster, REQUIREMENT(1, C)));
    CU_ASSERT_EQUAL(cluster.record_count, records);
    ACCEPTED(&cluster, agreed_add(&cluster, REQUIREMENT(1, B, C)));
    CU_ASSERT(last_record_is(&cluster, "raftmgr_sync_enter", B));
}

static void add_makes_the_newest(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 1);
    uint64_t version = cluster.requirement_version;
    ACCEPTED(&cluster, agreed_add(&cluster, REQUIREMENT(2, B, C)));
    CU_ASSERT(cluster.requirement_count == 2 && cluster.requirement_version == version + 1);
    CU_ASSERT(cluster_requirement(&cluster)->version == version + 1 && cluster_requirement(&cluster)->k == 2);
    CU_ASSERT(cluster.requirements[0].k == 1 && token_is(cluster_requirement(&cluster)->token, cluster.token));
    ACCEPTED(&cluster, agreed_add(&cluster, REQUIREMENT(0, 0)));
    CU_ASSERT(cluster_requirement(&cluster)->k == 0 && cluster.requirements[0].k == 1 &&
              cluster.requirements[0].count == 2);
}

/*
 * All pairs of requirements, and all third ones: a set that meets the remaining one also meets the earlier ones (R1,
 * R2).
 */
static void add_forgets_nothing(void)
{
    struct cluster start, cluster;

    agreed_four(&start, 1);
    for (uint32_t one = 0; one < SETS * 4; one++) {
        for (uint32_t two = 0; two < SETS * 4; two++) {
            struct requirement first = requirement_of(one / SETS, one % SETS & ~1u);
            struct requirement second = requirement_of(two / SETS, two % SETS & ~1u);
            if (first.k > first.count || second.k > second.count)
                continue;
            cluster = start;
            set_requirements(&cluster, first, second);
            struct requirement before = merge_requirements(&cluster);
            ACCEPTED(&cluster, agreed_add(&cluster, REQUIREMENT(1, D)));
            struct requirement after = merge_requirements(&cluster);
            CU_ASSERT_FATAL(cluster.requirement_count == 2 && set_of(&cluster.requirements[1]) == BIT(D));
            CU_ASSERT_FATAL(set_of(&cluster.requirements[0]) == (set_of(&first) | set_of(&second)));
            CU_ASSERT_FATAL(cluster.requirements[0].k == (first.k < second.k ? first.k : second.k));
            for (uint32_t reported = 0; reported < SETS; reported++)
                CU_ASSERT_FATAL(!reports_meet(reported, &after) || reports_meet(reported, &before));
        }
    }
}

static void add_refuses_the_primary(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 1);
    REFUSED(&cluster, agreed_add(&cluster, REQUIREMENT(1, A, B)));
    REFUSED(&cluster, agreed_add(&cluster, REQUIREMENT(1, A)));
    struct command zero = agreed_add(&cluster, REQUIREMENT(1, B, C));
    zero.add.requirement.directories[1].no = 0;
    REFUSED(&cluster, zero);
    REFUSED(&cluster, agreed_add(&cluster, REQUIREMENT(3, B, C))); /* more than there are could never be met */
}

static void add_and_end_are_refused_once_fenced(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 1);
    ACCEPTED(&cluster, agreed_add(&cluster, REQUIREMENT(1, B)));
    struct command add = agreed_add(&cluster, REQUIREMENT(1, C)), end = agreed_end(&cluster);
    agreed_do_fence(&cluster);
    REFUSED(&cluster, add);
    REFUSED(&cluster, end);
    add.add.token = end.end.token = cluster.token;
    REFUSED(&cluster, add);
    REFUSED(&cluster, end);
    ACCEPTED(&cluster, agreed_elect(&cluster, B, REQUIREMENT(1, A, C)));
    CU_ASSERT(cluster.requirement_count == 1);
    add.add.token = end.end.token = (struct token){ cluster.token.no - 2 };
    REFUSED(&cluster, add);
    REFUSED(&cluster, end);
    add.add.token = end.end.token = cluster.token;
    REFUSED(&cluster, end);  /* of a requirement that ELECT has replaced */
    ACCEPTED(&cluster, add); /* the winner's own, before it has promoted */
}

static void end_leaves_the_newest_alone(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 1);
    NOTHING(&cluster, agreed_end(&cluster));
    ACCEPTED(&cluster, agreed_add(&cluster, REQUIREMENT(2, B, C)));
    struct command end = agreed_end(&cluster), late = end;
    late.end.requirement_version--;
    REFUSED(&cluster, late);
    ACCEPTED(&cluster, agreed_add(&cluster, REQUIREMENT(1, C)));
    REFUSED(&cluster, end); /* seen through by the primary, but a newer one has come */
    ACCEPTED(&cluster, agreed_end(&cluster));
    CU_ASSERT(cluster.requirement_count == 1 && cluster.requirements[0].k == 1 &&
              set_of(&cluster.requirements[0]) == BIT(C));
}

/*
 * The requirement that ELECT may set: S has the old primary and all members that the replaced requirements name, except
 * the winner. k is at most their lowest k.
 */
static bool elect_rule(const struct cluster *cluster, int32_t winner, const struct requirement *requirement)
{
    uint32_t all = BIT(A), least = UINT32_MAX, set = set_of(requirement);

    for (uint32_t i = 0; i < cluster->requirement_count; i++) {
        all |= set_of(&cluster->requirements[i]);
        if (cluster->requirements[i].k < least)
            least = cluster->requirements[i].k;
    }
    all &= ~BIT(winner);
    if (set & BIT(winner) || requirement->k > least || requirement->k > requirement->count)
        return false;
    return requirement->k == 0 ? set == 0 : (all & ~set) == 0;
}

/* Each set that meets ELECT's requirement includes every commit that an earlier requirement may have acknowledged. */
static bool elect_keeps_all(const struct cluster *cluster, int32_t winner, const struct requirement *requirement)
{
    struct requirement old = merge_requirements(cluster);

    for (uint32_t holders = 0; holders < SETS; holders++)
        for (uint32_t reported = 0; may_be_acknowledged(holders, &old) && reported < SETS; reported++)
            if (reports_meet(reported, requirement) && !(reported & (holders | BIT(winner))))
                return false;
    return true;
}

/*
 * All pairs of requirements, all winners, and all requirements that ELECT could set: exactly those that the rule allows
 * are accepted, and they are safe.
 */
static void elect_keeps_what_was_promised(void)
{
    struct cluster start, cluster, after;
    uint32_t accepted = 0;

    agreed_four(&start, 1);
    agreed_grow(&start, D);
    agreed_do_fence(&start);
    for (uint32_t pair = 0; pair < 8 * 4 * 8 * 4; pair++) {
        struct requirement first = requirement_of(pair % 4, pair / 4 % 8 << 1),
                           second = requirement_of(pair / 32 % 4, pair / 128 << 1);
        if (first.k > first.count || second.k > second.count)
            continue;
        cluster = start;
        set_requirements(&cluster, first, second);
        after = cluster;
        for (uint32_t choice = 0; choice < SETS * 5 * 4; choice++) {
            int32_t winner = A + (int32_t)(choice % 4);
            struct requirement requirement = requirement_of(choice / 4 % 5, choice / 20);
            struct command elect = agreed_elect(&after, winner, requirement);
            bool ok = cluster_apply(&after, &elect, NULL) == APPLY_OK;
            CU_ASSERT_FATAL(ok == elect_rule(&cluster, winner, &requirement));
            if (!ok)
                continue;
            accepted++;
            CU_ASSERT_FATAL(after.requirement_count == 1 &&
                            requirement_same(cluster_requirement(&after), &requirement));
            CU_ASSERT_FATAL(after.requirement_version > cluster.requirement_version);
            CU_ASSERT_FATAL(requirement.k == 0 || elect_keeps_all(&cluster, winner, &requirement));
            after = cluster;
        }
    }
    CU_ASSERT(accepted > 1000);
}

/* A directory twice in S would let one acknowledgement count for two. */
static void no_directory_counts_twice(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 2);
    agreed_do_fence(&cluster);
    struct command elect = agreed_elect(&cluster, B, REQUIREMENT(2, A, C));
    CU_ASSERT(elect.elect.requirement.count == 2);
    struct command twice = agreed_elect(&cluster, B, REQUIREMENT(2, A, C, C));
    REFUSED(&cluster, twice);
    ACCEPTED(&cluster, elect);
    twice = agreed_add(&cluster, REQUIREMENT(2, C, C));
    twice.raft_id = cluster_member(&cluster, B)->raft_id;
    REFUSED(&cluster, twice);
}

/* R1: ADD lowers the requirement when standbys are lost. It must stay possible with many members, too (G6). */
static void there_is_room_for_every_member(void)
{
    struct cluster cluster;
    struct requirement all = { .k = 1 }, few;

    agreed_found(&cluster);
    for (int32_t node = 10; cluster.member_count < MEMBERS_MAX; node++) {
        ACCEPTED(&cluster, agreed_join(&cluster, node));
        ACCEPTED(&cluster, agreed_hello(&cluster, node, 1));
        ACCEPTED(&cluster, agreed_directory_is(&cluster, node, agreed_directory(node)));
        all.directories[all.count++] = agreed_directory(node);
    }
    for (uint32_t k = 1; k < 6; k++) {
        all.k = k;
        ACCEPTED(&cluster, agreed_add(&cluster, all));
    }
    few = all;
    few.count = few.k = 1;
    ACCEPTED(&cluster, agreed_add(&cluster, few));
    ACCEPTED(&cluster, agreed_add(&cluster, REQUIREMENT(0, 0)));
}

/* Retired directories stay named until END. ELECT must be able to name all of them, however many there are. */
static void a_requirement_never_loses_a_name(void)
{
    struct cluster cluster;
    struct requirement named = { .k = 1 };

    agreed_four(&cluster, 1);
    for (uint64_t i = 0; i < 3 * DIRECTORIES_MAX; i++) {
        struct requirement requirement = { .k = 1, .count = 1, .directories = { { 0x1000 + i } } };
        struct command add = agreed_add(&cluster, requirement);
        if (agreed_apply(&cluster, &add) != APPLY_OK)
            break;
        named.directories[named.count++] = requirement.directories[0];
        CU_ASSERT_FATAL(named.count < DIRECTORIES_MAX);
    }
    CU_ASSERT(named.count > DIRECTORIES_MAX / 2);
    ACCEPTED(&cluster, agreed_end(&cluster));
    CU_ASSERT(cluster.requirement_count == 1);
    /* The same without END, from {B, C} on: all of it, and the old primary. */
    agreed_four(&cluster, 1);
    struct requirement left = REQUIREMENT(1, A, C);
    for (uint32_t i = 0; i < named.count; i++) {
        struct command add = agreed_add(&cluster, (struct requirement){ 0 });
        add.add.requirement = (struct requirement){ .k = 1, .count = 1, .directories = { named.directories[i] } };
        if (agreed_apply(&cluster, &add) != APPLY_OK)
            break;
        left.directories[left.count++] = named.directories[i];
    }
    agreed_do_fence(&cluster);
    struct command elect = agreed_elect(&cluster, B, left);
    elect.elect.requirement.count--;
    REFUSED(&cluster, elect);
    elect.elect.requirement = left;
    elect.elect.requirement.directories[0] = agreed_directory(E); /* not the old primary */
    REFUSED(&cluster, elect);
    elect.elect.requirement = left;
    ACCEPTED(&cluster, elect);
}

/*
 * ELECT names the old primary beside all others, so one place is kept for it. A member that two requirements name takes
 * one place.
 */
static void places_are_counted_once(void)
{
    struct cluster cluster;
    struct requirement requirement = { .k = 1 };

    agreed_found(&cluster);
    for (uint64_t i = 0; i < 15; i++)
        requirement.directories[requirement.count++].no = 0x1000 + i;
    ACCEPTED(&cluster, agreed_add(&cluster, requirement));
    ACCEPTED(&cluster, agreed_add(&cluster, requirement));
    requirement.count = 0;
    for (uint64_t i = 0; i <= DIRECTORIES_MAX - 1 - 15; i++)
        requirement.directories[requirement.count++].no = 0x2000 + i;
    REFUSED(&cluster, agreed_add(&cluster, requirement));
    requirement.count--;
    ACCEPTED(&cluster, agreed_add(&cluster, requirement));
    CU_ASSERT(cluster.requirements[0].count == 15 && cluster.requirements[1].count == 16);
}

static void requirements_compare_as_sets(void)
{
    struct requirement left = REQUIREMENT(1, B, C), right = REQUIREMENT(1, C, B);

    CU_ASSERT(requirement_same(&left, &right) && requirement_same(&right, &left));
    right.k = 2;
    CU_ASSERT(!requirement_same(&left, &right));
    right = REQUIREMENT(1, B, D);
    CU_ASSERT(!requirement_same(&left, &right) && requirement_names(&right, agreed_directory(D)));
}

static const struct unit_test tests[] = {
    { "a standby that enters or leaves the set is recorded", changes_are_recorded },
    { "ADD makes the newest requirement", add_makes_the_newest },
    { "ADD forgets nothing, over all small sets", add_forgets_nothing },
    { "ADD refuses the primary, an unknown directory, and too large a k", add_refuses_the_primary },
    { "ADD and END are refused once fenced or replaced", add_and_end_are_refused_once_fenced },
    { "END leaves the newest alone, unless a newer has come", end_leaves_the_newest_alone },
    { "ELECT keeps what was promised, over all small sets", elect_keeps_what_was_promised },
    { "no directory counts twice", no_directory_counts_twice },
    { "there is room for every member in every requirement", there_is_room_for_every_member },
    { "places in a requirement are counted once", places_are_counted_once },
    { "a requirement never loses a name", a_requirement_never_loses_a_name },
    { "requirements compare as sets", requirements_compare_as_sets },
};
const struct unit_suite suite_cluster_requirements = UNIT_SUITE("cluster_requirements", tests);
