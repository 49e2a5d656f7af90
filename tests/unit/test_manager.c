/* test_manager.c - what the leader's member remembers of the primary from turn to turn. */
#include "core/epoch.h"
#include "core/node/facts/facts.h"
#include "status_world.h"

/*
 * R12: reports that the primary sent before it applied the settings are about renewals by the old settings. One of
 * those leases may still be valid.
 */
static void a_renewal_counts_from_the_settings(void)
{
    static struct world world;
    struct cluster *cluster = &world.manager.cluster;

    world_make(&world);
    struct report *report = world_hear(&world, A, 1000);
    report->lease_length_us = cluster->policy.lease_ttl_ms * 1000LL;
    world_link(&world);
    CU_ASSERT(world.manager.lead.shorter_since_us != 0);
    cluster->version++;
    cluster->policy_version = cluster->version;
    world_link(&world);
    CU_ASSERT(world.manager.lead.shorter_since_us == 0);
    report->applied = cluster->version;
    world_link(&world);
    CU_ASSERT(world.manager.lead.shorter_since_us != 0);
    report->lease_length_us++;
    world_link(&world);
    CU_ASSERT(world.manager.lead.shorter_since_us == 0);
}

static void ignore_message(void *ctx, uint64_t raft_id, const struct message *message)
{
    (void)ctx, (void)raft_id, (void)message;
}

static void ignore_proposal(void *ctx, const uint8_t *bytes, size_t length, uint64_t ticket)
{
    (void)ctx, (void)bytes, (void)length, (void)ticket;
}

static void ignore_call(void *ctx)
{
    (void)ctx;
}

static void ignore_event(void *ctx, enum event event, const char *text)
{
    (void)ctx, (void)event, (void)text;
}

static int64_t no_time(void *ctx)
{
    (void)ctx;
    return 0;
}

/* The world's member leads and elects this node, which reports at once that its promotion failed. */
static void elect_and_fail(struct world *world, int32_t node_id, int64_t now_us)
{
    struct manager *manager = &world->manager;
    struct cluster *cluster = &manager->cluster;
    struct requirement requirement = { 0 };

    if (!cluster_fenced(cluster))
        agreed_do_fence(cluster);
    elect_requirement(cluster, cluster_member(cluster, node_id)->directory, NULL, 0, &requirement);
    ACCEPTED(cluster, agreed_elect(cluster, node_id, requirement));
    for (int32_t node = A; node <= C; node++)
        world_hear(world, node, 0);
    manager->peers[cluster_member(cluster, node_id) - cluster->members].report.trouble = TROUBLE_FAILED;
    for (uint32_t i = 0; i < MEMBERS_MAX; i++)
        manager->peers[i].at_us = manager->peers[i].at_us ? now_us : 0;
    manager->lead.raft.leader = true;
    manager->lead.proposed_at_us = 0;
    (void)manager_turn(manager, now_us);
    manager->lead.proposed_at_us = 0; /* the proposal is lost, and made again */
    (void)manager_turn(manager, now_us + 1000);
}

/* A failed election counts once. The failed winner ranks behind the others until they have failed, too. */
static void failures_are_counted(void)
{
    static struct world world;
    const struct failures *failures = &world.manager.lead.failures;

    world_make(&world);
    world.manager.ports =
        (struct ports){ .send = ignore_message, .propose = ignore_proposal, .event = ignore_event, .wall_us = no_time };
    elect_and_fail(&world, B, WORLD_NOW_US);
    CU_ASSERT(failures->count == 1 && failures->mask == 2 && failures->avoid == 2);
    CU_ASSERT_EQUAL(failures->at_us, WORLD_NOW_US);
    elect_and_fail(&world, C, WORLD_NOW_US + 1000000);
    CU_ASSERT(failures->count == 2 && failures->mask == 6 && failures->avoid == 6);
    elect_and_fail(&world, B, WORLD_NOW_US + 2000000);
    CU_ASSERT(failures->count == 3 && failures->mask == 6 && failures->avoid == 2);
    ACCEPTED(&world.manager.cluster, agreed_promoted(&world.manager.cluster));
    world_link(&world);
    CU_ASSERT(failures->count == 0 && failures->mask == 0);
}

/* The result of the manager's proposals: each is applied at once, to a state that it does not fit. */
struct refusals {
    struct manager *manager;
    uint32_t count;
    int64_t now_us;
    uint8_t bytes[COMMAND_BYTES_MAX];
    size_t length;
};

static void refuse_proposal(void *ctx, const uint8_t *bytes, size_t length, uint64_t ticket)
{
    struct refusals *refusals = ctx;

    (void)ticket;
    refusals->count++;
    memcpy(refusals->bytes, bytes, length);
    refusals->length = length;
}

/* Cranks for this many seconds; how often something was proposed. */
static uint32_t proposals_in(struct refusals *refusals, int64_t seconds)
{
    struct manager *manager = refusals->manager;
    int64_t until_us = refusals->now_us + seconds * 1000000;

    refusals->count = 0;
    while (refusals->now_us < until_us) {
        uint32_t before = refusals->count;
        for (uint32_t i = 0; i < MEMBERS_MAX; i++)
            if (manager->peers[i].at_us) {
                manager->peers[i].at_us = refusals->now_us;
                manager->peers[i].report.applied = UINT64_MAX;
            }
        (void)manager_turn(manager, refusals->now_us);
        refusals->now_us += 2000;
        if (refusals->count != before)
            CU_ASSERT_EQUAL_FATAL(manager_apply(manager, refusals->bytes, refusals->length, refusals->now_us, NULL), 0);
    }
    return refusals->count;
}

static void refuse_forwarded(void *ctx, uint64_t raft_id, const struct message *message)
{
    (void)raft_id;
    if (message->kind == MESSAGE_FORWARD)
        refuse_proposal(ctx, message->forward.bytes, message->forward.length, 0);
}

/*
 * Each refusal is an entry of the log and changes the version. So a proposal that is refused for ever must not be
 * repeated at the speed of the log.
 */
static void ignore_change(void *ctx, uint64_t raft_id, const char *address, enum raft_role role)
{
    (void)ctx;
    (void)raft_id;
    (void)address;
    (void)role;
}

static void refused_proposals_are_not_hurried(void)
{
    static struct world world;
    static struct refusals refusals;
    struct manager *manager = &world.manager;
    struct cluster *cluster = &manager->cluster;

    for (int leads = 0; leads < 2; leads++) {
        world_make(&world);
        refusals = (struct refusals){ .manager = manager, .now_us = WORLD_NOW_US };
        manager->ports = (struct ports){ .ctx = &refusals,
                                         .flush = ignore_call,
                                         .query_status = ignore_call,
                                         .raft_change = ignore_change,
                                         .send = refuse_forwarded,
                                         .propose = refuse_proposal,
                                         .event = ignore_event,
                                         .wall_us = no_time };
        if (leads) {
            /* One of four voters has to lose its vote, and no change of the voters fits. */
            manager->lead.raft.leader = true;
            cluster->pause = PAUSE_ENDING;
            manager->peers[0].report.lease_config = cluster->config_version;
        } else {
            /* A copy of B's data directory. */
            manager->node.node_id = C;
            manager->node.raft_id = cluster_member(cluster, C)->raft_id;
            manager->node.kind = NODE_DATA;
            manager->node.directory = agreed_directory(B);
            manager->node.pg.state = PG_ABSENT; /* an identity is announced only after a status query */
        }
        CU_ASSERT(proposals_in(&refusals, 20) <= 22);
        uint32_t later = proposals_in(&refusals, 60);
        CU_ASSERT(later >= 5 && later <= (leads ? 61 : 10));
        if (leads)
            cluster->pause = PAUSE_OFF;
        else
            cluster->members[1].directory = agreed_directory(E);
        CU_ASSERT_EQUAL(proposals_in(&refusals, 60), 1);
        CU_ASSERT(leads ? cluster_voters(cluster) == 3
                        : directory_is(cluster->members[2].directory, agreed_directory(B)));
    }
}

/* Another member may be able to read the entry and then has another state. So this member must stop. */
static void an_unreadable_command_is_not_skipped(void)
{
    static struct world world;
    struct command command;
    AUTO(buf) bytes = { .max = COMMAND_BYTES_MAX };
    struct err err = { 0 };

    world_make(&world);
    struct cluster before = world.manager.cluster;
    command = agreed_reserve(&before, A, AGREED_TIMELINE + 5);
    command_encode(&command, &bytes);
    bytes.bytes[1] = 200; /* of a kind that its format does not have */
    CU_ASSERT_EQUAL(manager_apply(&world.manager, bytes.bytes, bytes.length, WORLD_NOW_US, &err), -(int)ERR_STALE);
    CU_ASSERT(strstr(err.text, "is not valid in its format") && !strstr(err.text, "upgrade this node"));
    bytes.bytes[0] = FORMAT_NEWEST + 1;
    CU_ASSERT_EQUAL(manager_apply(&world.manager, bytes.bytes, bytes.length, WORLD_NOW_US, &err), -(int)ERR_STALE);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "this program is older"));
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "upgrade this node"));
    CU_ASSERT(memcmp(&before, &world.manager.cluster, sizeof before) == 0);
}

/* The primary's next report, and what its daemon makes of it. */
static void report_trouble(struct world *world, enum pg_state state, enum trouble trouble, int64_t now_us)
{
    struct report *report = world_hear(world, A, 0);

    report->pg_state = state;
    report->trouble = trouble;
    world->manager.peers[0].at_us = now_us;
    manager_link_leader(&world->manager, now_us);
}

/*
 * A start that fails and a server that ends soon after each start are one problem, with one time limit
 * (primary_start_timeout).
 */
static void trouble_lasts_until_it_serves(void)
{
    static struct world world;
    const int64_t *since_us = &world.manager.lead.trouble_since_us, begun_us = WORLD_NOW_US + 1000000;
    int64_t now_us = begun_us;

    world_make(&world);
    report_trouble(&world, PG_STOPPED, TROUBLE_STOPPED, now_us);
    CU_ASSERT_EQUAL(*since_us, begun_us);
    for (int start = 0; start < 20; start++) {
        report_trouble(&world, PG_STOPPED, TROUBLE_NONE, now_us += 500000); /* permitted to start */
        if (start % 2)
            report_trouble(&world, PG_PRIMARY, TROUBLE_NONE, now_us += 500000);
        report_trouble(&world, PG_STOPPED, TROUBLE_STOPPED, now_us += 500000);
        CU_ASSERT_EQUAL(*since_us, begun_us);
    }
    report_trouble(&world, PG_PRIMARY, TROUBLE_NONE, now_us += 500000);
    now_us += 3000000;
    manager_link_leader(&world.manager, now_us); /* silent: that is no service */
    CU_ASSERT_EQUAL(*since_us, begun_us);
    for (int i = 0; i < 6; i++)
        report_trouble(&world, PG_PRIMARY, TROUBLE_NONE, now_us += 500000);
    CU_ASSERT_EQUAL(*since_us, 0);

    report_trouble(&world, PG_STOPPED, TROUBLE_STOPPED, now_us);
    agreed_do_fence(&world.manager.cluster);
    report_trouble(&world, PG_STOPPED, TROUBLE_NONE, now_us += 500000);
    CU_ASSERT_EQUAL(*since_us, 0);
}

/* The running action of the world's member ends so. */
static void end_action(struct manager *manager, enum act_kind kind, int code)
{
    struct pg_result result = { .id = ++manager->action_id, .kind = kind, .code = code };

    manager->node.acting = kind;
    manager->node.acting_token = manager->cluster.token;
    manager->node.acted_at_us = 0;
    manager_acted(manager, &result, WORLD_NOW_US);
}

static int save_identity(void *ctx, struct directory_id directory)
{
    *(struct directory_id *)ctx = directory;
    return 0;
}

static uint64_t draw_identity(void *ctx)
{
    (void)ctx;
    return 0xF00D;
}

/* pg_rewind found nothing to do. This does not show that the WAL is the same. */
static void a_rewind_that_changed_nothing_proves_nothing(void)
{
    static struct world world;
    struct manager *manager = &world.manager;
    struct node_view *node = &manager->node;
    struct directory_id saved = { DIRECTORY_UNPERMITTED };

    world_make(&world);
    manager->ports = (struct ports){ .ctx = &saved,
                                     .event = ignore_event,
                                     .query_status = ignore_call,
                                     .save_directory = save_identity,
                                     .identity = draw_identity };
    for (int changed = 0; changed <= 1; changed++) {
        struct pg_result result = { .id = ++manager->action_id, .kind = ACT_REWIND, .unchanged = !changed };
        node->directory.no = DIRECTORY_UNPERMITTED;
        node->acting = ACT_REWIND;
        manager->node.acting_token = manager->cluster.token;
        node->acted_at_us = 0;
        manager_acted(manager, &result, WORLD_NOW_US);
        CU_ASSERT_EQUAL(directory_is_unpermitted(node->directory), !changed);
        CU_ASSERT_EQUAL(directory_is_unpermitted(saved), !changed);
        CU_ASSERT_EQUAL(token_is(node->rewound_under, manager->cluster.token), changed);
        CU_ASSERT(token_is(node->unchanged_under, manager->cluster.token));
    }
}

/* R6: pg_rewind goes by the primary's control file. Where no checkpoint was written it sees no difference. */
static void a_failed_checkpoint_does_not_count(void)
{
    static struct world world;
    struct manager *manager = &world.manager;

    world_make(&world);
    manager->ports = (struct ports){ .event = ignore_event, .query_status = ignore_call };
    end_action(manager, ACT_CHECKPOINT, -(int)ERR_DB_CONN);
    manager_build_report(manager, WORLD_NOW_US);
    CU_ASSERT_FALSE(manager->report.checkpointed);
    end_action(manager, ACT_CHECKPOINT, 0);
    manager_build_report(manager, WORLD_NOW_US);
    CU_ASSERT(manager->report.checkpointed);
}

static void note_action(void *ctx, const struct pg_action *action)
{
    enum act_kind *newest = ctx;

    *newest = action->kind;
}

/*
 * A start in place has ended, a fence follows, and the server is killed before a status query has shown it running. The
 * start has still used up its permission. Otherwise the node might start as primary a second time.
 */
static void a_start_that_is_killed_unseen_used_its_permission(void)
{
    static struct world world;
    struct manager *manager = &world.manager;
    struct node_view *node = &manager->node;
    enum act_kind newest = ACT_NONE;

    world_make(&world);
    manager->ports = (struct ports){ .ctx = &newest,
                                     .send = ignore_message,
                                     .act = note_action,
                                     .query_status = ignore_call,
                                     .event = ignore_event,
                                     .wall_us = no_time };
    node->node_id = A;
    node->raft_id = cluster_member(&manager->cluster, A)->raft_id;
    node->kind = NODE_DATA;
    node->directory = agreed_directory(A);
    node->pg = (struct pg_status){ .state = PG_STOPPED, .at_us = WORLD_NOW_US - 1 };
    end_action(manager, ACT_START_PRIMARY, 0);
    agreed_do_fence(&manager->cluster);
    (void)manager_turn(manager, WORLD_NOW_US);
    CU_ASSERT_EQUAL(newest, ACT_KILL);
    CU_ASSERT(node_may_become_primary(node) && node->stopped_at < manager->cluster.version);
    manager_acted(manager, &(struct pg_result){ .id = manager->action_id, .kind = ACT_KILL }, WORLD_NOW_US + 1);
    manager_pg_status(manager, &(struct pg_status){ .state = PG_STOPPED, .at_us = WORLD_NOW_US + 2 }, WORLD_NOW_US + 2);
    CU_ASSERT(node->acting == ACT_NONE && !node_may_become_primary(node));
    CU_ASSERT(node->stop_watched && node->stopped_at == manager->cluster.version);
}

/* Actions of the world's member on its data directory. */
struct reworks {
    struct directory_id saved;
    enum act_kind newest;
};

static int save_directory(void *ctx, struct directory_id directory)
{
    ((struct reworks *)ctx)->saved = directory;
    return 0;
}

static void note_rework(void *ctx, const struct pg_action *action)
{
    ((struct reworks *)ctx)->newest = action->kind;
}

/* C is down with WAL that no other node has, and begins to rewind. */
static void begin_rewind(struct world *world, struct reworks *reworks)
{
    struct manager *manager = &world->manager;
    struct node_view *node = &manager->node;

    world_make(world);
    *reworks = (struct reworks){ .saved = agreed_directory(C) };
    manager->ports = (struct ports){ .ctx = reworks,
                                     .send = ignore_message,
                                     .act = note_rework,
                                     .query_status = ignore_call,
                                     .event = ignore_event,
                                     .wall_us = no_time,
                                     .save_directory = save_directory };
    node->node_id = C;
    node->raft_id = cluster_member(&manager->cluster, C)->raft_id;
    node->kind = NODE_DATA;
    node->rejoin = REJOIN_REWIND;
    node->directory = agreed_directory(C);
    node->diverged_under = manager->cluster.primary.token;
    node->pg = (struct pg_status){ .state = PG_STOPPED,
                                   .at_us = WORLD_NOW_US - 1,
                                   .system_identifier = AGREED_SYSTEM,
                                   .timeline = manager->cluster.primary.timeline,
                                   .can_rewind = true };
    world_hear(world, A, 0)->checkpointed = true;
    (void)manager_turn(manager, WORLD_NOW_US);
    CU_ASSERT_EQUAL_FATAL(reworks->newest, ACT_REWIND);
    CU_ASSERT(node->directory.no == 0 && reworks->saved.no == 0);
    (void)manager_turn(manager, WORLD_NOW_US + 1);
}

/*
 * A standby that cannot reach its source tries again and again. If each try made a new identity, a failover would wait
 * for one more directory each time, though the data is still there (R20).
 */
static void a_rewind_that_changed_nothing_keeps_the_identity(void)
{
    static struct world world;
    struct manager *manager = &world.manager;
    struct reworks reworks;
    struct pg_result failed = { .kind = ACT_REWIND, .code = -(int)ERR_DB_CONN, .unchanged = true };

    begin_rewind(&world, &reworks);
    failed.id = manager->action_id;
    manager_acted(manager, &failed, WORLD_NOW_US + 2);
    CU_ASSERT(directory_is(manager->node.directory, agreed_directory(C)));
    CU_ASSERT(directory_is(reworks.saved, agreed_directory(C)));

    begin_rewind(&world, &reworks);
    failed.id = manager->action_id;
    failed.unchanged = false;
    manager_acted(manager, &failed, WORLD_NOW_US + 2);
    CU_ASSERT(manager->node.directory.no == 0 && reworks.saved.no == 0);

    /* Meanwhile its server was a primary without permission. */
    begin_rewind(&world, &reworks);
    failed.id = manager->action_id;
    failed.unchanged = true;
    manager->node.directory.no = DIRECTORY_UNPERMITTED;
    manager_acted(manager, &failed, WORLD_NOW_US + 2);
    CU_ASSERT(directory_is_unpermitted(manager->node.directory));
}

static void count_query(void *ctx)
{
    uint32_t *looks = ctx;

    (*looks)++;
}

/* The primary's last status query may be a second old, and a switchover needs its result. */
static void a_new_stream_causes_a_status_query(void)
{
    static struct world world;
    struct message message = { .kind = MESSAGE_REPORT };
    struct manager *manager = &world.manager;
    uint32_t looks = 0;

    world_make(&world);
    manager->ports = (struct ports){ .ctx = &looks, .query_status = count_query };
    manager->node.pg.state = PG_PRIMARY;
    for (int round = 1; round <= 2; round++) {
        message.report = world_report(&manager->cluster, B);
        message.report.receiver_streaming = false;
        manager_message(manager, message.report.raft_id, &message, WORLD_NOW_US);
        CU_ASSERT_EQUAL(looks, (uint32_t)round - 1);
        message.report.receiver_streaming = true;
        for (int time = 0; time < 3; time++)
            manager_message(manager, message.report.raft_id, &message, WORLD_NOW_US);
        CU_ASSERT_EQUAL(looks, (uint32_t)round);
    }
    manager->node.pg.state = PG_STANDBY;
    manager->peers[1].report.receiver_streaming = false;
    manager_message(manager, message.report.raft_id, &message, WORLD_NOW_US);
    CU_ASSERT_EQUAL(looks, 2);
}

/* R18: until the new epoch is agreed, the member says no HELLO, and so does nothing under the old agreement. */
static void a_new_epoch_begins_before_hello(void)
{
    static struct world world;
    static struct refusals taken;
    struct manager *manager = &world.manager;
    struct command command;

    world_make(&world);
    manager->ports = (struct ports){ .ctx = &taken,
                                     .send = refuse_forwarded,
                                     .propose = refuse_proposal,
                                     .raft_change = ignore_change,
                                     .event = ignore_event,
                                     .wall_us = no_time };
    manager->config.epoch = epoch_next(manager->cluster.epoch, 7);
    manager->node.hello = manager->lead.hello = false;
    manager->hello_at_us = 0;
    manager->node.node_id = manager->lead.node_id = B;
    manager->node.raft_id = manager->lead.raft_id = cluster_member(&manager->cluster, B)->raft_id;
    manager->node.directory = agreed_directory(B);
    manager->lead.raft = (struct raft_status){ .leader = true,
                                               .server_count = 1,
                                               .servers = { { manager->node.raft_id, RAFT_ROLE_VOTER, 0 } } };
    manager->cluster.system_identifier = 4;
    manager->node.pg = (struct pg_status){ .state = PG_STOPPED, .system_identifier = 5 };
    (void)manager_turn(manager, WORLD_NOW_US);
    CU_ASSERT_EQUAL(taken.count, 0); /* another system's data gets no identity */
    manager->node.pg.system_identifier = 4;
    (void)manager_turn(manager, WORLD_NOW_US);
    CU_ASSERT_EQUAL_FATAL(command_decode(taken.bytes, taken.length, &command, NULL), 0);
    CU_ASSERT(taken.count == 1 && command.kind == COMMAND_BEGIN_ANEW);
    /* The log does not know this start of the daemon yet. */
    command.start_no = 99;
    ACCEPTED(&manager->cluster, command);
    manager->hello_at_us = 0;
    (void)manager_turn(manager, WORLD_NOW_US + 1000);
    CU_ASSERT_EQUAL_FATAL(command_decode(taken.bytes, taken.length, &command, NULL), 0);
    CU_ASSERT(taken.count == 2 && command.kind == COMMAND_HELLO);
}

static void count_reports(void *ctx, uint64_t raft_id, const struct message *message)
{
    uint32_t *count = ctx;

    (void)raft_id;
    *count += message->kind == MESSAGE_REPORT;
}

/* After a power cut too few hosts come back. Their daemons know nothing that is agreed, and yet find each other. */
static void members_that_started_alone_find_each_other(void)
{
    static struct world world;
    static struct cluster logged;
    struct manager *manager = &world.manager;
    uint32_t sent = 0;

    world_make(&world);
    logged = manager->cluster;
    const struct member *b = cluster_member(&logged, B);
    struct message message = { .kind = MESSAGE_REPORT, .report = *world_hear(&world, B, 0) };
    memset(&manager->cluster, 0, sizeof manager->cluster);
    memset(manager->peers, 0, sizeof manager->peers);
    manager->node.hello = manager->lead.hello = false;
    manager->ports = (struct ports){ .ctx = &sent, .send = count_reports, .event = ignore_event, .wall_us = no_time };
    (void)manager_turn(manager, WORLD_NOW_US);
    CU_ASSERT_EQUAL(sent, 0);
    manager->config.logged = &logged;
    (void)manager_turn(manager, WORLD_NOW_US);
    CU_ASSERT_EQUAL(sent, logged.member_count - 1);
    manager_message(manager, b->raft_id, &message, WORLD_NOW_US);
    CU_ASSERT_PTR_NOT_NULL(manager_recent_report(manager, b, WORLD_NOW_US + 100000));
}

static void a_failed_action_is_known_until_one_succeeds(void)
{
    static struct world world;

    struct manager *manager = world_be(&world, B);
    manager->ports = (struct ports){ .event = ignore_event, .query_status = ignore_call };
    end_action(manager, ACT_CONFIGURE, -ERR_SYSTEM);
    const struct pg_result *failed = manager_snapshot(manager).failed_action;
    CU_ASSERT_STRING_EQUAL(failed ? act_name(failed->kind) : "", "configure"); /* rmctl migrate waits for this name */
    end_action(manager, ACT_CONFIGURE, 0);
    CU_ASSERT_PTR_NULL(manager_snapshot(manager).failed_action);
}

static const struct unit_test tests[] = {
    { "a failed action is known until one succeeds", a_failed_action_is_known_until_one_succeeds },
    { "members that started alone find each other", members_that_started_alone_find_each_other },
    { "a new epoch begins before HELLO", a_new_epoch_begins_before_hello },
    { "a standby that begins to stream causes a status query at once", a_new_stream_causes_a_status_query },
    { "refused proposals are not repeated at the speed of the log", refused_proposals_are_not_hurried },
    { "a command that cannot be read is not skipped", an_unreadable_command_is_not_skipped },
    { "failed elections are counted", failures_are_counted },
    { "a primary's trouble lasts until it serves", trouble_lasts_until_it_serves },
    { "a renewal counts from the settings that it is by", a_renewal_counts_from_the_settings },
    { "a failed checkpoint does not count", a_failed_checkpoint_does_not_count },
    { "a rewind that changed nothing keeps the identity", a_rewind_that_changed_nothing_keeps_the_identity },
    { "a start that is killed unseen used its permission", a_start_that_is_killed_unseen_used_its_permission },
    { "a rewind that changed nothing proves nothing", a_rewind_that_changed_nothing_proves_nothing },
};

const struct unit_suite suite_manager = UNIT_SUITE("manager", tests);
