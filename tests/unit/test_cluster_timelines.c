/*
 * test_cluster_timelines.c - a promotion by hand never passes for one that the log decided (R9, R36; decision 0013).
 *
 * A small world of three servers with PostgreSQL's rule for the next number plays every sequence of elections (also
 * interrupted ones), promotions by hand, copies and reservations. Positions are as alike as possible: all forks are
 * identical except for their numbers, and from format 3 on for their stamps.
 */
#include "agreed_steps.h"
#include "core/log/rules.h"
#include "core/wal/history.h"
#include "core/wal/skipped.h"

#include <stdarg.h>

#define NODES 3
#define DEPTH 5
#define FIRST 1
#define FILES_MAX 64

/* WAL as the test sees it: each promotion has a unique number. */
struct server {
    uint64_t files; /* history files, by number */
    struct history history;
    struct timeline timeline;
    struct lsn end;
    uint32_t origin[FILES_MAX]; /* by timeline: the promotion it came from; 0: not in its line */
};

struct scene {
    struct server servers[NODES];
    uint32_t promotions;
    int primary;
    bool active; /* the primary has reported its promotion */
};

static struct cluster agreed; /* of it only the timelines are used */
static uint64_t walked;
static bool partly;

static bool server_wal_counts(const struct server *server)
{
    return server->timeline.no <= agreed.timeline_max.no &&
           cluster_owns_wal(&agreed, &server->history, server->timeline);
}

static struct timeline next_number(const struct server *server)
{
    struct timeline next = { server->timeline.no + 1 };

    while (server->files >> next.no & 1)
        next.no++;
    return next;
}

static void promote_by_hand(struct scene *scene, int node)
{
    struct server *server = &scene->servers[node];
    struct timeline next = next_number(server);

    server->history.rows[server->history.count++] =
        (struct history_row){ server->timeline, server->end, agreed.format >= 3 ? scene->promotions + 1 : 0 };
    server->timeline = next;
    server->files |= UINT64_C(1) << next.no;
    server->origin[next.no] = ++scene->promotions;
    server->end.at++;
}

enum fate { DIES_BEFORE, DIES_AFTER, REPORTS, FATES };

static bool elect_node(struct scene *scene, int node, enum fate fate)
{
    struct server *server = &scene->servers[node];

    if (!server_wal_counts(server))
        return false;
    struct timeline number = rules_give_timeline(&agreed, node + 1, server->timeline, (struct lsn){ 0 });
    if (agreed.format >= 3 && (server->files >> number.no & 1))
        return false; /* it asks for another number */
    for (uint32_t no = server->timeline.no + 1; no < number.no; no++)
        server->files |= UINT64_C(1) << no;
    scene->primary = node;
    scene->active = fate == REPORTS;
    if (fate == DIES_BEFORE)
        return true;
    struct lsn begin = server->end;
    promote_by_hand(scene, node);
    CU_ASSERT_FATAL(server->timeline.no == number.no && server_wal_counts(server));
    if (fate == REPORTS)
        rules_timeline_begins(&agreed, number, begin, agreed.format >= 3 ? scene->promotions : 0);
    return true;
}

/* The history files that a standby fetches before it streams: those above its own timeline. */
static uint64_t fetch_history_files(const struct server *server, uint32_t below)
{
    uint64_t files = server->files;

    for (uint32_t no = server->timeline.no + 1; no < below; no++)
        files |= UINT64_C(1) << no;
    return files;
}

/* By streaming if possible, else by rewind or clone, which need an active primary. */
static bool copy_from_primary(struct scene *scene, int node, bool rework)
{
    struct server *server = &scene->servers[node];
    const struct server *primary = &scene->servers[scene->primary];
    struct fork fork = history_fork((struct lineage){ &server->history, server->timeline, server->end },
                                    (struct lineage){ &primary->history, primary->timeline, primary->end });

    if (node == scene->primary || !server_wal_counts(primary) ||
        (rework ? !scene->active : !server_wal_counts(server) || fork.diverged))
        return false;
    uint64_t files = fetch_history_files(server, primary->timeline.no + 1);
    *server = *primary;
    if (!rework)
        server->files = files;
    return true;
}

/* Only the history files below the primary's came through before the connection was lost. */
static bool fetch_partly(struct scene *scene, int node)
{
    struct server *server = &scene->servers[node];
    const struct server *primary = &scene->servers[scene->primary];

    if (!partly || node == scene->primary || !server_wal_counts(primary) || !server_wal_counts(server))
        return false;
    server->files = fetch_history_files(server, primary->timeline.no);
    return true;
}

static bool reserve_timeline(const struct scene *scene, int node)
{
    if (scene->servers[node].timeline.no <= agreed.timeline_max.no)
        return false;
    agreed.timeline_max = scene->servers[node].timeline;
    return true;
}

static bool take_step(struct scene *scene, uint32_t choice)
{
    int node = (int)(choice % NODES);

    switch (choice / NODES) {
    case 0:
        promote_by_hand(scene, node);
        return true;
    case 1:
    case 2:
    case 3:
        return elect_node(scene, node, (enum fate)(choice / NODES - 1));
    case 4:
    case 5:
        return copy_from_primary(scene, node, choice / NODES == 5);
    case 6:
        return reserve_timeline(scene, node);
    default:
        return fetch_partly(scene, node);
    }
}

#define CHOICES (8 * NODES)

/* A winner of format 3 has not reported. Then only the mark in the directory shows a twin: test_decide_unpermitted.c.
 */
static bool lacks_stamp(uint32_t no)
{
    const struct known_timeline *given = cluster_known_timeline(&agreed, (struct timeline){ no });

    return agreed.format >= 3 && given && given->stamp == 0;
}

/* If WAL of two servers counts as the cluster's and has the same timeline number, it is the same WAL. */
static bool wal_is_distinguishable(const struct scene *scene)
{
    for (int i = 0; i < NODES; i++)
        for (int j = 0; j < i; j++) {
            const struct server *one = &scene->servers[i], *other = &scene->servers[j];
            if (!server_wal_counts(one) || !server_wal_counts(other))
                continue;
            for (uint32_t no = FIRST; no < FILES_MAX; no++)
                if (one->origin[no] != 0 && other->origin[no] != 0 && one->origin[no] != other->origin[no] &&
                    !lacks_stamp(no))
                    return false;
        }
    return true;
}

/* How many sequences end with two servers that have different WAL and cannot be distinguished. */
static uint64_t walk_sequences(const struct scene *scene, int depth)
{
    uint64_t wrong = 0;

    for (uint32_t choice = 0; choice < CHOICES; choice++) {
        struct scene next = *scene;
        struct timeline max = agreed.timeline_max;
        struct known_timeline last = agreed.known_timelines[agreed.known_timeline_count - 1];
        uint32_t count = agreed.known_timeline_count;
        if (take_step(&next, choice)) {
            walked++;
            if (!wal_is_distinguishable(&next))
                wrong++;
            else if (depth > 1)
                wrong += walk_sequences(&next, depth - 1);
        }
        agreed.timeline_max = max;
        agreed.known_timeline_count = count;
        agreed.known_timelines[count - 1] = last;
    }
    return wrong;
}

static uint64_t walk_all(uint32_t format)
{
    struct scene scene = { .active = true };

    agreed = (struct cluster){ .format = format,
                               .timeline_max = { FIRST },
                               .known_timeline_count = 1,
                               .known_timelines = { { .timeline = { FIRST }, .node_id = 1 } } };
    for (int i = 0; i < NODES; i++) {
        scene.servers[i] = (struct server){ .timeline = { FIRST }, .end = { 1000 } };
        scene.servers[i].origin[FIRST] = 1;
    }
    scene.promotions = 1;
    walked = 0;
    return walk_sequences(&scene, DEPTH);
}

static void no_promotion_by_hand_passes_for_an_election(void)
{
    partly = false;
    CU_ASSERT_EQUAL(walk_all(2), 0);
    CU_ASSERT(walked > 100000);
    partly = true;
    CU_ASSERT_EQUAL(walk_all(3), 0);
    CU_ASSERT(walked > 100000);
}

/* Before format 3, only the data directory's identity shows the difference in this case. */
static void only_a_broken_fetch_leaves_that_number_free(void)
{
    partly = true;
    CU_ASSERT(walk_all(2) > 0);
}

static bool history_counts(const struct cluster *cluster, uint32_t timeline, uint32_t rows, ...)
{
    struct history history = { .count = rows };
    va_list args;

    va_start(args, rows);
    for (uint32_t i = 0; i < rows; i++) {
        history.rows[i].timeline.no = va_arg(args, uint32_t);
        history.rows[i].end.at = va_arg(args, uint64_t);
    }
    va_end(args);
    return cluster_owns_wal(cluster, &history, (struct timeline){ timeline });
}

#define AT(number) UINT64_C(number)
#define T0 ((uint32_t)AGREED_TIMELINE)

static void wal_is_compared_with_known_timelines(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 1);
    ACCEPTED(&cluster, agreed_reserve(&cluster, C, T0 + 1));
    agreed_do_fence(&cluster);
    ACCEPTED(&cluster, agreed_elect(&cluster, B, REQUIREMENT(1, A, C)));
    uint32_t first = cluster.primary.timeline.no;
    CU_ASSERT(cluster_known_timeline(&cluster, cluster.primary.timeline)->node_id == B);
    CU_ASSERT(!history_counts(&cluster, first, 1, T0, AT(900))); /* below the elected position */
    CU_ASSERT(history_counts(&cluster, first, 1, T0, AT(1100)) && history_counts(&cluster, first, 1, T0, AT(1000)));
    ACCEPTED(&cluster, agreed_promoted(&cluster)); /* begins at 1000 */
    CU_ASSERT(history_counts(&cluster, first, 1, T0, AT(1000)) && history_counts(&cluster, T0, 0));
    CU_ASSERT(!history_counts(&cluster, first, 1, T0, AT(999)) && !history_counts(&cluster, first, 1, T0, AT(1001)));
    CU_ASSERT(!history_counts(&cluster, first - 1, 1, T0, AT(1000)));                  /* the number between */
    CU_ASSERT(!history_counts(&cluster, first, 2, T0, AT(990), first - 1, AT(1000)));  /* by way of it */
    CU_ASSERT(!history_counts(&cluster, first, 1, T0 - 1, AT(1000)));                  /* of another parent */
    CU_ASSERT(history_counts(&cluster, first, 2, T0, AT(1000), first - 1, AT(1000)));  /* a name without WAL */
    CU_ASSERT(history_counts(&cluster, first, 2, T0 - 1, AT(500), T0, AT(1000)));      /* the founder's older ones */
    CU_ASSERT(history_counts(&cluster, first, 0));                                     /* its history cannot be read */
    CU_ASSERT(!history_counts(&cluster, first + 1, 2, T0, AT(1000), first, AT(2000))); /* by hand on the winner's */
    CU_ASSERT(history_counts(&cluster, 0, 0));
    ACCEPTED(&cluster, agreed_reserve(&cluster, C, first + 1));
    CU_ASSERT(!history_counts(&cluster, first + 1, 2, T0, AT(1000), first, AT(2000)));
    CU_ASSERT(!cluster_gave_out(&cluster, (struct timeline){ first + 1 }));
    agreed_do_fence(&cluster);
    ACCEPTED(&cluster, agreed_elect(&cluster, C, REQUIREMENT(1, A, B)));
    uint32_t second = cluster.primary.timeline.no;
    CU_ASSERT(history_counts(&cluster, second, 2, T0, AT(1000), first, AT(2000)));
    CU_ASSERT(!history_counts(&cluster, second, 2, T0, AT(999), first, AT(2000))); /* the older one begins elsewhere */
}

static void a_promotion_says_where_it_begins(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 1);
    agreed_do_fence(&cluster);
    ACCEPTED(&cluster, agreed_elect(&cluster, B, REQUIREMENT(1, A, C)));
    struct command promoted = agreed_promoted(&cluster);
    promoted.promoted.begin.at = 0;
    REFUSED(&cluster, promoted);
}

/*
 * Timelines too old for the list count by the former rule: all numbers up to the newest of them are the cluster's own.
 */
static void old_timelines_are_forgotten_in_order(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 1);
    cluster.format = 2;
    for (int i = 0; i < 2 * KNOWN_TIMELINES_MAX; i++) {
        agreed_do_fence(&cluster);
        ACCEPTED(&cluster, agreed_elect(&cluster, i % 2 ? C : B, i % 2 ? REQUIREMENT(1, A, B) : REQUIREMENT(1, A, C)));
        CU_ASSERT(cluster.known_timelines[cluster.known_timeline_count - 1].timeline.no == cluster.timeline_max.no);
        CU_ASSERT(cluster_gave_out(&cluster, cluster.timeline_max));
        CU_ASSERT(!cluster_gave_out(&cluster, (struct timeline){ cluster.timeline_max.no - 1 }));
    }
    CU_ASSERT(cluster.known_timeline_count == KNOWN_TIMELINES_MAX &&
              cluster.timeline_old.no + 2 == cluster.known_timelines[0].timeline.no);
    CU_ASSERT(cluster_gave_out(&cluster, cluster.timeline_old));
    CU_ASSERT(!cluster_gave_out(&cluster, (struct timeline){ cluster.timeline_old.no + 1 }));
}

static void an_election_takes_the_next_number(void)
{
    struct cluster cluster;
    struct history history = { 1, { { { T0 }, { 1000 }, 7 } } };

    agreed_four(&cluster, 1);
    agreed_do_fence(&cluster);
    ACCEPTED(&cluster, agreed_elect(&cluster, B, REQUIREMENT(1, A, C)));
    CU_ASSERT_EQUAL(cluster.primary.timeline.no, T0 + 1);
    struct command promoted = agreed_promoted(&cluster);
    promoted.promoted.stamp = 7;
    ACCEPTED(&cluster, promoted);
    CU_ASSERT(cluster_owns_wal(&cluster, &history, cluster.primary.timeline));
    history.rows[0].stamp = 0; /* its segment is gone */
    CU_ASSERT(cluster_owns_wal(&cluster, &history, cluster.primary.timeline));
    history.rows[0].stamp = 8;
    CU_ASSERT(!cluster_owns_wal(&cluster, &history, cluster.primary.timeline));
    CU_ASSERT_PTR_EQUAL(cluster_leaves_wal_at(&cluster, &history, cluster.primary.timeline), &history.rows[0]);
}

static struct command number_is_taken(const struct cluster *cluster, int32_t by, uint32_t timeline)
{
    struct command command = agreed_reserve(cluster, by, timeline);

    command.reserve.token = cluster->primary.token;
    return command;
}

static void a_winner_passes_over_a_number_of_the_archive(void)
{
    struct cluster cluster;
    char reason[TEXT_SIZE];

    agreed_four(&cluster, 1);
    agreed_do_fence(&cluster);
    ACCEPTED(&cluster, agreed_elect(&cluster, B, REQUIREMENT(1, A, C)));
    REFUSED(&cluster, number_is_taken(&cluster, C, T0 + 1));
    struct command taken = number_is_taken(&cluster, B, T0 + 1);
    ACCEPTED(&cluster, taken);
    CU_ASSERT_EQUAL(cluster_apply(&cluster, &taken, reason), APPLY_NOTHING);
    CU_ASSERT_EQUAL(cluster.primary.timeline.no, T0 + 2);
    CU_ASSERT(cluster_gave_to(&cluster, B, (struct timeline){ T0 + 1 })); /* the command may have come late */
    ACCEPTED(&cluster, agreed_promoted(&cluster));
    CU_ASSERT(!cluster_gave_out(&cluster, (struct timeline){ T0 + 1 })); /* so the other server is rewound */
    CU_ASSERT(cluster_gave_to(&cluster, B, (struct timeline){ T0 + 2 }));
    REFUSED(&cluster, number_is_taken(&cluster, B, T0 + 2));
}

static uint32_t last_skipped(const struct cluster *cluster, const char *text, uint32_t timeline)
{
    struct history history;

    CU_ASSERT_EQUAL_FATAL(history_parse(text, strlen(text), (struct timeline){ timeline }, &history, NULL), 0);
    return skipped_last(cluster, &history, (struct timeline){ timeline }).no;
}

static void gaps_of_a_history_are_found(void)
{
    struct cluster cluster = { .known_timeline_count = 1, .known_timelines = { { .timeline = { 1 } } } };

    CU_ASSERT_EQUAL(last_skipped(&cluster, "", 1), 0);
    CU_ASSERT_EQUAL(last_skipped(&cluster, "1 0/10\n2 0/20\n", 3), 0);
    CU_ASSERT_EQUAL(last_skipped(&cluster, "1 0/10\n3 0/20\n5 0/30\n", 6), 4);
    CU_ASSERT_EQUAL(last_skipped(&cluster, "1 0/10\n", 117), 116);
    CU_ASSERT_EQUAL(last_skipped(&cluster, "1 0/8\n2 0/8\n3 0/8\n4 0/8\n5 0/8\n6 0/8\n7 0/8\n8 0/8\n", 9), 0);
    cluster.known_timelines[0].timeline.no = 3; /* founded on a restored copy */
    CU_ASSERT_EQUAL(last_skipped(&cluster, "1 0/10\n3 0/20\n", 4), 0);
    cluster.generation = (struct generation){ .no = 1, .wish.kind = CHANGE_UPGRADE };
    CU_ASSERT_EQUAL(last_skipped(&cluster, "1 0/10\n3 0/20\n", 4), 0);
    cluster.generation.wish.kind = CHANGE_RESTORE; /* it has given timeline 2 up */
    CU_ASSERT_EQUAL(last_skipped(&cluster, "1 0/10\n3 0/20\n", 4), 2);
}

static void only_a_physical_slot_can_feed_an_archive(void)
{
    static struct pg_status pg = { .wal = { .slot_count = 1, .slots = { { .name = "sales", .kind = SLOT_LOGICAL } } } };

    CU_ASSERT_PTR_NULL(skipped_find_receiver(&pg));
    pg.wal.slots[0].kind = SLOT_PHYSICAL;
    CU_ASSERT_PTR_NOT_NULL(skipped_find_receiver(&pg));
}

static const struct unit_test tests[] = {
    { "an election takes the next number, and its stamp tells a twin", an_election_takes_the_next_number },
    { "a winner passes over a number that the archive has", a_winner_passes_over_a_number_of_the_archive },
    { "the gaps of a history are found", gaps_of_a_history_are_found },
    { "no promotion by hand passes for an election", no_promotion_by_hand_passes_for_an_election },
    { "only a broken fetch leaves that number free", only_a_broken_fetch_leaves_that_number_free },
    { "WAL is compared with the timelines that were given out", wal_is_compared_with_known_timelines },
    { "a promotion says where it begins", a_promotion_says_where_it_begins },
    { "old timelines are forgotten in order", old_timelines_are_forgotten_in_order },
    { "only a physical slot can feed an archive", only_a_physical_slot_can_feed_an_archive },
};

const struct unit_suite suite_cluster_timelines = UNIT_SUITE("cluster_timelines", tests);
