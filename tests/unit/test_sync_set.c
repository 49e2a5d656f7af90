/*
 * test_sync_set.c - while the synchronous set changes, the log covers every acknowledged commit at every moment. R1,
 * R2, R7, R8.
 *
 * The wanted set is compared with a table of situations. Changes are tried on a small primary: each of its processes
 * reads its settings at any time and releases commits by its own k, and standbys lag, leave and come back. After every
 * step the log must cover the acknowledged commits.
 */
#include "agreed_steps.h"
#include "core/assess/sync_set.h"
#include "seeded.h"

#define LOST_US 2000000
#define MB (1024u * 1024u)

/* --- which set is wanted ------------------------------------------------------------------------------------------ */

struct bench {
    struct cluster cluster;
    struct report reports[MEMBERS_MAX];
    struct peer_report peers[MEMBERS_MAX];
    struct requirement wanted;
};

static uint32_t index_of(const struct bench *bench, int32_t node_id)
{
    return (uint32_t)(cluster_member(&bench->cluster, node_id) - bench->cluster.members);
}

static struct report *report_of(struct bench *bench, int32_t node_id)
{
    return &bench->reports[index_of(bench, node_id)];
}

/* B, C and D stream from A and have caught up; {none; 0} is agreed. */
static void begin_calm(struct bench *bench, uint32_t durability, uint32_t count)
{
    memset(bench, 0, sizeof *bench);
    agreed_four(&bench->cluster, 0);
    agreed_grow(&bench->cluster, D);
    bench->cluster.policy.durability = durability;
    bench->cluster.policy.synchronous_count = count;
    for (uint32_t i = 0; i < bench->cluster.member_count; i++) {
        const struct member *member = &bench->cluster.members[i];
        bench->reports[i] = (struct report){
            .node_id = member->node_id,
            .raft_id = member->raft_id,
            .start_no = member->start_no,
            .directory = member->directory,
            .pg_state = member->node_id == A ? PG_PRIMARY : PG_STANDBY,
            .end = { 100 * MB },
            .receiver_streaming = true,
            .following = true,
        };
        bench->peers[i].report = &bench->reports[i];
    }
    struct report *primary = report_of(bench, A);
    for (int32_t node = B; node <= D; node++) {
        primary->walsenders[primary->walsender_count].node_id = node;
        primary->walsenders[primary->walsender_count].streaming = true;
        primary->walsenders[primary->walsender_count++].flushed.at = 100 * MB;
    }
}

static bool wants_change(struct bench *bench)
{
    struct assessment members;

    bench->wanted = (struct requirement){ .k = 77 };
    assess(&bench->cluster, bench->peers, &members);
    return sync_set_wanted(&bench->cluster, &members, &bench->wanted);
}

static bool wants_requirement(struct bench *bench, struct requirement requirement)
{
    return wants_change(bench) && requirement_sound(&bench->wanted) && requirement_same(&bench->wanted, &requirement);
}

static void agree_requirement(struct bench *bench, struct requirement requirement)
{
    ACCEPTED(&bench->cluster, agreed_add(&bench->cluster, requirement));
    ACCEPTED(&bench->cluster, agreed_end(&bench->cluster));
}

/* synchronous_locations = other. away: the members at another location than A, as bits from A on. */
static void place_members(struct bench *bench, uint32_t away)
{
    bench->cluster.policy.synchronous_locations = SYNCHRONOUS_OTHER;
    for (int32_t node = A; node <= D; node++)
        (void)text_copy(bench->cluster.members[index_of(bench, node)].location, NAME_SIZE,
                        away >> (node - A) & 1 ? "there" : "here");
}

static void standbys_that_caught_up_enter(void)
{
    static struct bench bench;
    struct report *primary;

    begin_calm(&bench, DURABILITY_QUORUM, 1);
    CU_ASSERT(wants_requirement(&bench, REQUIREMENT(1, B, C, D)));
    primary = report_of(&bench, A);
    primary->walsenders[0].flushed.at = 98 * MB;
    CU_ASSERT(wants_requirement(&bench, REQUIREMENT(1, C, D)));
    primary->walsenders[1].streaming = false;
    CU_ASSERT(wants_requirement(&bench, REQUIREMENT(1, D)));
    report_of(&bench, D)->following = false; /* it streams, but its settings are of an older token */
    CU_ASSERT(!wants_change(&bench));        /* {none; 0} is already in force */
    primary->walsenders[1].streaming = true;
    CU_ASSERT(wants_requirement(&bench, REQUIREMENT(1, C)));
    report_of(&bench, C)->start_no--; /* reported before its daemon's last start */
    CU_ASSERT(!wants_change(&bench));
    report_of(&bench, C)->start_no++;
    bench.peers[index_of(&bench, C)].age_us = LOST_US + 1;
    CU_ASSERT(!wants_change(&bench));
    bench.peers[index_of(&bench, C)].age_us = 0;
    bench.cluster.members[index_of(&bench, C)].written_off = true;
    CU_ASSERT(!wants_change(&bench));
    bench.cluster.members[index_of(&bench, C)].written_off = false;
    report_of(&bench, C)->timeline_unknown = true;
    CU_ASSERT(!wants_change(&bench));
    report_of(&bench, C)->timeline_unknown = false;
    report_of(&bench, C)->receiver_streaming = false; /* so another server streams under its name */
    CU_ASSERT(!wants_change(&bench));
    report_of(&bench, C)->receiver_streaming = true;
    report_of(&bench, C)->directory = agreed_directory(E); /* the log does not know this directory yet (R20) */
    CU_ASSERT(!wants_change(&bench));
}

static void delayed_and_nosync_standbys_never_enter(void)
{
    static struct bench bench;

    for (uint32_t durability = DURABILITY_QUORUM; durability <= DURABILITY_STRICT; durability++) {
        begin_calm(&bench, durability, 1);
        bench.cluster.members[index_of(&bench, B)].replication.apply_delay_ms = 1;
        CU_ASSERT(wants_requirement(&bench, REQUIREMENT(1, C, D)));
        bench.cluster.members[index_of(&bench, C)].replication.nosync = true;
        CU_ASSERT(wants_requirement(&bench, REQUIREMENT(1, D)));
    }
    bench.cluster.policy.synchronous_count = 2; /* strict never has fewer */
    CU_ASSERT(wants_requirement(&bench, REQUIREMENT(2, B, C, D)));
    bench.cluster.policy.synchronous_count = 1;
    report_of(&bench, D)->pg_state = PG_STOPPED; /* commits would wait for D alone */
    CU_ASSERT(wants_requirement(&bench, REQUIREMENT(1, B, C, D)));
    report_of(&bench, D)->pg_state = PG_STANDBY;
    agree_requirement(&bench, REQUIREMENT(1, C, D)); /* C was synchronous before it was excluded */
    CU_ASSERT(wants_requirement(&bench, REQUIREMENT(1, D)));
}

/* A and B are at one location, C and D at another. Commits wait for C and D, and for B only in their absence. */
static void another_location_confirms(void)
{
    static struct bench bench;

    begin_calm(&bench, DURABILITY_QUORUM, 1);
    place_members(&bench, 1u << (C - A) | 1u << (D - A));
    CU_ASSERT(wants_requirement(&bench, REQUIREMENT(1, C, D)));
    bench.cluster.policy.synchronous_count = 2;
    report_of(&bench, C)->pg_state = PG_STOPPED;
    CU_ASSERT(wants_requirement(&bench, REQUIREMENT(1, D))); /* not {2; B, D}, which B alone could not meet */
    bench.cluster.members[index_of(&bench, D)].replication.upstream = B;
    CU_ASSERT(wants_requirement(&bench, REQUIREMENT(1, D)));
    report_of(&bench, D)->pg_state = PG_STOPPED;
    CU_ASSERT(wants_requirement(&bench, REQUIREMENT(1, B)));
    CU_ASSERT_FALSE(sync_set_names_near(&bench.cluster));
    agree_requirement(&bench, REQUIREMENT(1, B));
    CU_ASSERT_TRUE(sync_set_names_near(&bench.cluster));
    report_of(&bench, C)->pg_state = PG_STANDBY;
    CU_ASSERT(wants_requirement(&bench, REQUIREMENT(1, C)));
    bench.cluster.policy.durability = DURABILITY_STRICT; /* waits for C and D, whether they are up or not */
    report_of(&bench, C)->pg_state = PG_STOPPED;
    CU_ASSERT(wants_requirement(&bench, REQUIREMENT(2, C, D)));
    bench.cluster.policy.synchronous_count = 3; /* more than there are at other locations */
    CU_ASSERT(wants_requirement(&bench, REQUIREMENT(3, B, C, D)));
    bench.cluster.policy.synchronous_count = 2; /* the clone of the only one elsewhere need not wait */
    place_members(&bench, 1u << (C - A));
    report_of(&bench, D)->pg_state = PG_STANDBY;
    bench.cluster.members[index_of(&bench, C)].reinit.step = REINIT_CHECKED;
    CU_ASSERT(wants_requirement(&bench, REQUIREMENT(2, B, D)));
}

/* All locations of B, C and D, any of them stopped, each k: the set names a standby near the primary only in need. */
static void a_near_standby_confirms_only_in_need(void)
{
    static struct bench bench;

    for (uint32_t i = 0; i < 8 * 8 * 3 * 2; i++) {
        uint32_t away = i % 8, stopped = i / 8 % 8, k = 1 + i / 64 % 3, elsewhere = 0, standbys = 0;
        bool strict = i / 192;
        begin_calm(&bench, strict ? DURABILITY_STRICT : DURABILITY_QUORUM, k);
        place_members(&bench, away << 1);
        for (uint32_t standby = 0; standby < 3; standby++) {
            bool counts = strict || !(stopped >> standby & 1);
            standbys += counts;
            elsewhere += counts && (away >> standby & 1);
            if (stopped >> standby & 1)
                report_of(&bench, B + (int32_t)standby)->pg_state = PG_STOPPED;
        }
        CU_ASSERT_EQUAL_FATAL(wants_change(&bench), standbys > 0);
        if (standbys == 0)
            continue;
        bool need = strict ? elsewhere < k : elsewhere == 0;
        uint32_t near = 0;
        for (int32_t node = B; node <= D; node++)
            near += !(away >> (node - B) & 1) && requirement_names(&bench.wanted, agreed_directory(node));
        CU_ASSERT_FATAL(requirement_sound(&bench.wanted) && bench.wanted.k > 0);
        CU_ASSERT_EQUAL_FATAL(near > 0, need);
        CU_ASSERT_FATAL(!strict || bench.wanted.k == k);
    }
}

/* Commits wait for a cascaded standby only while too few others confirm them. */
static void a_cascaded_standby_fills_a_gap(void)
{
    static struct bench bench;

    begin_calm(&bench, DURABILITY_QUORUM, 2);
    bench.cluster.members[index_of(&bench, D)].replication.upstream = C;
    CU_ASSERT(wants_requirement(&bench, REQUIREMENT(2, B, C)));
    bench.cluster.members[index_of(&bench, B)].replication.nosync = true;
    CU_ASSERT(wants_requirement(&bench, REQUIREMENT(2, C, D)));
    bench.cluster.members[index_of(&bench, B)].replication.nosync = false;
    bench.cluster.members[index_of(&bench, D)].replication.upstream = A; /* the primary: D is no cascaded standby */
    CU_ASSERT(wants_requirement(&bench, REQUIREMENT(2, B, C, D)));
}

static void a_synchronous_standby_may_lag_but_not_be_lost(void)
{
    static struct bench bench;
    struct report *primary;

    begin_calm(&bench, DURABILITY_QUORUM, 1);
    agree_requirement(&bench, REQUIREMENT(1, B, C, D));
    CU_ASSERT(!wants_change(&bench));
    primary = report_of(&bench, A);
    primary->walsenders[0].flushed.at = MB;
    CU_ASSERT(!wants_change(&bench));
    primary->walsenders[0].streaming = false;
    CU_ASSERT(!wants_change(&bench)); /* B reports that it receives: the connection will soon be back */
    bench.peers[index_of(&bench, B)].age_us = LOST_US + 1;
    CU_ASSERT(wants_requirement(&bench, REQUIREMENT(1, C, D)));
    primary->walsenders[0].streaming = true;
    report_of(&bench, B)->pg_state = PG_STOPPED; /* it says so itself */
    CU_ASSERT(wants_requirement(&bench, REQUIREMENT(1, C, D)));
}

/*
 * The standby's disk or WAL receiver hangs, and its daemon still reports that it receives. Commits must not wait for
 * it.
 */
static void a_standby_that_confirms_nothing_leaves(void)
{
    static struct bench bench;

    begin_calm(&bench, DURABILITY_QUORUM, 1);
    agree_requirement(&bench, REQUIREMENT(1, B, C, D));
    report_of(&bench, A)->walsenders[0].streaming = false;
    bench.peers[index_of(&bench, B)].detached_us = LOST_US;
    CU_ASSERT(!wants_change(&bench));
    bench.peers[index_of(&bench, B)].detached_us = LOST_US + 1;
    CU_ASSERT(wants_requirement(&bench, REQUIREMENT(1, C, D)));
}

/* Without a session the primary's daemon shows no standby. That does not mean that there is none. */
static void a_primary_without_a_session_keeps_its_standbys(void)
{
    static struct bench bench;

    begin_calm(&bench, DURABILITY_QUORUM, 1);
    agree_requirement(&bench, REQUIREMENT(1, B));
    report_of(&bench, A)->walsender_count = 0;
    report_of(&bench, A)->pg_from_files = true;
    report_of(&bench, B)->receiver_streaming = false; /* the primary may just have died */
    CU_ASSERT(!wants_change(&bench));
    bench.peers[index_of(&bench, B)].detached_us = LOST_US + 1;
    CU_ASSERT(wants_requirement(&bench, REQUIREMENT(0, 0)));
}

static void quorum_falls_back_and_strict_does_not(void)
{
    static struct bench bench;

    for (uint32_t durability = DURABILITY_ASYNC; durability <= DURABILITY_STRICT; durability++) {
        begin_calm(&bench, durability, 2);
        agree_requirement(&bench, REQUIREMENT(2, B, C, D));
        report_of(&bench, A)->walsender_count = 0;
        for (int32_t node = B; node <= D; node++)
            report_of(&bench, node)->pg_state = PG_STOPPED;
        bool falls_back = wants_requirement(&bench, REQUIREMENT(0, 0));
        CU_ASSERT(falls_back == (durability != DURABILITY_STRICT));
    }
    begin_calm(&bench, DURABILITY_QUORUM, 2);
    report_of(&bench, A)->walsender_count = 1;
    CU_ASSERT(wants_requirement(&bench, REQUIREMENT(1, B)));
    begin_calm(&bench, DURABILITY_STRICT, 5);
    CU_ASSERT(wants_requirement(&bench, REQUIREMENT(3, B, C, D))); /* more than there are could never be met */
    begin_calm(&bench, DURABILITY_ASYNC, 2);
    CU_ASSERT(!wants_change(&bench));
}

/* R37: a directory with a new identity has to be named before its member may attach under its name. */
static void strict_names_new_identities_at_once(void)
{
    static struct bench bench;

    begin_calm(&bench, DURABILITY_STRICT, 1);
    agree_requirement(&bench, REQUIREMENT(1, B, C, D));
    ACCEPTED(&bench.cluster, agreed_directory_is(&bench.cluster, D, agreed_directory(E)));
    report_of(&bench, A)->walsender_count = 2;
    CU_ASSERT(wants_requirement(&bench, REQUIREMENT(1, B, C, E)));
}

static void the_primary_and_unregistered_are_never_wanted(void)
{
    static struct bench bench;

    begin_calm(&bench, DURABILITY_QUORUM, 1);
    struct report *primary = report_of(&bench, A);
    primary->walsenders[0].node_id = A;
    primary->walsenders[1].node_id = W;
    CU_ASSERT(wants_requirement(&bench, REQUIREMENT(1, D)));
    bench.cluster.members[index_of(&bench, D)].registered = false;
    CU_ASSERT(!wants_change(&bench));
    bench.peers[index_of(&bench, A)].report = NULL;
    CU_ASSERT(!wants_change(&bench));
}

static bool conf_names(const struct pg_conf *conf, const char *name)
{
    for (uint32_t i = 0; i < conf->sync_name_count; i++)
        if (strcmp(conf->sync_names[i], name) == 0)
            return true;
    return false;
}

static void settings_name_the_newest_requirement(void)
{
    static struct bench bench;
    struct pg_conf conf = { 0 };

    begin_calm(&bench, DURABILITY_QUORUM, 1);
    sync_set_conf(&bench.cluster, A, &conf);
    CU_ASSERT(conf.sync_count == 0 && conf.sync_name_count == 0); /* empty at a committed k = 0 alone (R8) */
    agree_requirement(&bench, REQUIREMENT(1, B));
    ACCEPTED(&bench.cluster, agreed_add(&bench.cluster, REQUIREMENT(2, B, C)));
    sync_set_conf(&bench.cluster, A, &conf);
    CU_ASSERT(conf.sync_count == 2 && conf.sync_name_count == 2 && conf_names(&conf, "node2") &&
              conf_names(&conf, "node3"));
    CU_ASSERT(conf.requirement_version == bench.cluster.requirement_version);
    CU_ASSERT(conf.sync_slot_count == 2);
    CU_ASSERT_STRING_EQUAL(conf.sync_slots[0], "repmgr_slot_2");
    sync_set_conf(&bench.cluster, B, &conf); /* not itself, and the present primary: nowhere empty */
    CU_ASSERT(conf.sync_count == 2 && conf.sync_name_count == 2 && conf_names(&conf, "node1") &&
              conf_names(&conf, "node3"));
    /* That directory no longer exists: commits wait, which keeps the promise. */
    ACCEPTED(&bench.cluster, agreed_directory_is(&bench.cluster, C, agreed_directory(E)));
    sync_set_conf(&bench.cluster, A, &conf);
    CU_ASSERT(conf.sync_count == 2 && conf.sync_name_count == 2 && conf_names(&conf, "node2") &&
              !conf_names(&conf, "node3"));
}

/* --- a primary in small ------------------------------------------------------------------------------------------- */

#define STANDBYS 3 /* B, C, D */

struct settings_copy {
    uint64_t version;
    uint32_t k;
    bool named[STANDBYS];
};

struct sender {
    bool connected;
    bool pending;   /* the postmaster has ordered it to read its settings */
    bool releasing; /* it is about to act on a reply */
    int32_t pid;
    struct settings_copy copy;
    uint64_t flushed;
    int64_t replied_us;
};

struct primary_world {
    struct rand chance;
    struct cluster cluster;
    struct sync_progress progress;
    struct settings_copy file, postmaster, checkpointer;
    struct sender senders[STANDBYS];
    uint64_t end, acknowledged;
    int64_t now_us;
    int32_t pids;
    uint32_t ended;
};

static void write_file(struct primary_world *world)
{
    struct pg_conf conf = { 0 };

    sync_set_conf(&world->cluster, A, &conf);
    world->file = (struct settings_copy){ .version = conf.requirement_version, .k = conf.sync_count };
    for (int i = 0; i < STANDBYS; i++)
        world->file.named[i] = conf_names(&conf, cluster_member(&world->cluster, B + i)->name);
}

/* A walsender at each reply: it takes k from its own copy, and counts the standbys whose own walsenders name them. */
static void release_commits(struct primary_world *world, const struct sender *sender, int index)
{
    uint64_t flushed[STANDBYS] = { 0 };
    uint32_t count = 0;

    if (!sender->copy.named[index] || sender->copy.k == 0)
        return;
    for (int i = 0; i < STANDBYS; i++)
        if (world->senders[i].connected && world->senders[i].copy.named[i])
            flushed[count++] = world->senders[i].flushed;
    if (count < sender->copy.k)
        return;
    for (uint32_t i = 0; i < count; i++)
        for (uint32_t j = i + 1; j < count; j++)
            if (flushed[j] > flushed[i]) {
                uint64_t swap = flushed[i];
                flushed[i] = flushed[j];
                flushed[j] = swap;
            }
    if (flushed[sender->copy.k - 1] > world->acknowledged)
        world->acknowledged = flushed[sender->copy.k - 1];
}

static void query_status(struct primary_world *world)
{
    static struct pg_status seen;

    seen = (struct pg_status){ .state = PG_PRIMARY, .end = { world->end }, .conf_present = true };
    seen.conf.requirement_version = world->file.version;
    seen.conf_loaded = world->postmaster.version == world->file.version;
    for (int i = 0; i < STANDBYS; i++) {
        const struct sender *sender = &world->senders[i];
        if (!sender->connected)
            continue;
        struct walsender_status *walsender = &seen.walsenders[seen.walsender_count++];
        *walsender = (struct walsender_status){
            .pid = sender->pid,
            .streaming = true,
            .synchronous = sender->copy.named[i] && sender->copy.k > 0,
            .flushed = { sender->flushed },
            .replied_us = sender->replied_us,
        };
        (void)text_copy(walsender->name, NAME_SIZE, cluster_member(&world->cluster, B + i)->name);
    }
    sync_set_observe(&world->progress, &world->cluster, &seen);
    if (world->progress.settled != world->cluster.requirement_version || world->cluster.requirement_count == 1)
        return;
    ACCEPTED(&world->cluster, agreed_end(&world->cluster));
    world->ended++;
}

static void change_requirement(struct primary_world *world)
{
    struct requirement requirement = { 0 };

    for (int32_t node = B; node <= D; node++)
        if (rand_below(&world->chance, 2))
            requirement.directories[requirement.count++] = agreed_directory(node);
    requirement.k = (uint32_t)rand_below(&world->chance, requirement.count + 1u);
    if (requirement.k == 0)
        requirement = (struct requirement){ 0 };
    ACCEPTED(&world->cluster, agreed_add(&world->cluster, requirement));
}

static void one_step(struct primary_world *world)
{
    int index = (int)rand_below(&world->chance, STANDBYS);
    struct sender *sender = &world->senders[index];
    bool newest = world->file.version == world->cluster.requirement_version;

    world->now_us++;
    switch (rand_below(&world->chance, 12)) {
    case 0:
        if (rand_below(&world->chance, 10) == 0)
            change_requirement(world);
        break;
    case 1:
        if (!newest)
            write_file(world);
        break;
    case 2:
        if (world->postmaster.version == world->file.version)
            break;
        world->postmaster = world->file;
        for (int i = 0; i < STANDBYS; i++)
            world->senders[i].pending = true;
        break;
    case 3:
        world->checkpointer = world->postmaster;
        break;
    case 4: /* the CHECKPOINT that leaving k = 0 asks for */
        if (newest && world->postmaster.version == world->file.version && world->progress.checkpoint_needed &&
            world->progress.version == world->file.version) {
            world->checkpointer = world->postmaster;
            world->progress.checkpoint_done = true;
        }
        break;
    case 5:
        if (rand_below(&world->chance, 4) == 0)
            sender->connected = false;
        break;
    case 6:
        if (!sender->connected)
            *sender = (struct sender){
                .connected = true, .pid = ++world->pids, .copy = world->postmaster, .flushed = sender->flushed
            };
        break;
    case 7:
        world->end += 1 + rand_below(&world->chance, 3);
        if (world->checkpointer.k == 0)
            world->acknowledged = world->end; /* commits wait for no standby */
        break;
    case 8: /* a reply comes, and anybody can see it */
        if (!sender->connected || sender->releasing)
            break;
        sender->flushed += rand_below(&world->chance, world->end - sender->flushed + 1);
        sender->replied_us = world->now_us;
        sender->releasing = true;
        break;
    case 9: /* the effect of this reply; settings are read between two replies */
        if (!sender->connected || !sender->releasing)
            break;
        release_commits(world, sender, index);
        if (sender->pending)
            sender->copy = world->file;
        sender->pending = sender->releasing = false;
        break;
    default:
        query_status(world);
        break;
    }
}

/* Members of either S can make up either k. So that many must have the acknowledged commits. */
static bool commits_are_covered(const struct primary_world *world)
{
    uint32_t least = UINT32_MAX, holders = 0;

    for (uint32_t i = 0; i < world->cluster.requirement_count; i++)
        least = world->cluster.requirements[i].k < least ? world->cluster.requirements[i].k : least;
    for (int i = 0; i < STANDBYS; i++) {
        bool named = false;
        for (uint32_t j = 0; j < world->cluster.requirement_count; j++)
            named = named || requirement_names(&world->cluster.requirements[j], agreed_directory(B + i));
        holders += named && world->senders[i].flushed >= world->acknowledged;
    }
    return holders >= least;
}

static void acknowledged_commits_are_covered(void)
{
    static struct primary_world world;
    uint32_t ended = 0;

    for (uint64_t seed = 1; seed <= 300; seed++) {
        memset(&world, 0, sizeof world);
        rand_seed(&world.chance, seed);
        agreed_four(&world.cluster, 0);
        agreed_grow(&world.cluster, D);
        write_file(&world);
        world.postmaster = world.checkpointer = world.file;
        for (int i = 0; i < 6000; i++) {
            one_step(&world);
            CU_ASSERT_FATAL(commits_are_covered(&world));
        }
        ended += world.ended;
    }
    CU_ASSERT(ended > 3000);
}

static const struct unit_test tests[] = {
    { "a standby that confirms nothing leaves the set", a_standby_that_confirms_nothing_leaves },
    { "standbys enter when they have caught up", standbys_that_caught_up_enter },
    { "standbys of another location confirm commits", another_location_confirms },
    { "a standby near the primary confirms only in need, over all small cases", a_near_standby_confirms_only_in_need },
    { "a cascaded standby fills a gap", a_cascaded_standby_fills_a_gap },
    { "delayed and nosync standbys never enter", delayed_and_nosync_standbys_never_enter },
    { "a synchronous standby may lag but not be lost", a_synchronous_standby_may_lag_but_not_be_lost },
    { "a primary without a session keeps its standbys", a_primary_without_a_session_keeps_its_standbys },
    { "quorum falls back and strict does not", quorum_falls_back_and_strict_does_not },
    { "strict names new identities at once", strict_names_new_identities_at_once },
    { "the primary and unregistered members are never wanted", the_primary_and_unregistered_are_never_wanted },
    { "settings name the newest requirement", settings_name_the_newest_requirement },
    { "acknowledged commits are covered at every step of a change", acknowledged_commits_are_covered },
};
const struct unit_suite suite_sync_set = UNIT_SUITE("sync_set", tests);
