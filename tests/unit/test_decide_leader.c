/*
 * test_decide_leader.c - the leader elects no primary before the old one has stopped and the data is there. It proposes
 * only commands that fit. G1, G2, G3; R11, R13, R17, R27.
 *
 * Each agreed state is combined with all reports that the members may have sent. The test judges each plan from these
 * facts, not with the functions that made it.
 */
#include "agreed_steps.h"
#include "leader_views.h"

static unsigned reached[WHY_COUNT];

#define AFTER(name, before, ...)                                                                                       \
    static void name(struct cluster *cluster)                                                                          \
    {                                                                                                                  \
        before(cluster);                                                                                               \
        ACCEPTED(cluster, __VA_ARGS__);                                                                                \
    }

/* --- agreed states ------------------------------------------------------------------------------------------------ */

static void active(struct cluster *cluster)
{
    agreed_four(cluster, 1);
}

static void down(struct cluster *cluster)
{
    active(cluster);
    cluster->policy.primary_start_timeout_ms = 5000;
}

static void fenced(struct cluster *cluster)
{
    active(cluster);
    agreed_do_fence(cluster);
}

static void fenced_alone(struct cluster *cluster)
{
    agreed_four(cluster, 0);
    agreed_do_fence(cluster);
}

static void fenced_async(struct cluster *cluster)
{
    fenced_alone(cluster);
    cluster->policy.durability = DURABILITY_ASYNC;
}

AFTER(elected, fenced, agreed_elect(cluster, B, REQUIREMENT(1, A, C)))

static void fenced_again(struct cluster *cluster)
{
    elected(cluster);
    agreed_do_fence(cluster);
}

AFTER(switching, active, agreed_switchover(cluster, B))
AFTER(switched, switching, agreed_elect_over(cluster, B, REQUIREMENT(1, A, C)))
AFTER(paused, active, agreed_pause(cluster, W, PAUSE_ON))

static void fenced_unpausing(struct cluster *cluster)
{
    paused(cluster);
    ACCEPTED(cluster, agreed_pause(cluster, W, PAUSE_ENDING));
    agreed_do_fence(cluster);
}

/* Operators have spoken: G6. */
AFTER(fenced_host_off, fenced_unpausing, agreed_host_off(cluster, A))
AFTER(fenced_accepted, fenced, agreed_override(cluster, COMMAND_ACCEPT_LOSS, B, MISSED))
AFTER(fenced_accepted_most, fenced_alone, agreed_override(cluster, COMMAND_ACCEPT_LOSS, B, HELD))
AFTER(fenced_written_off, fenced, agreed_override(cluster, COMMAND_WRITE_OFF, C, HELD))
AFTER(fenced_alone_written_off, fenced_alone, agreed_override(cluster, COMMAND_WRITE_OFF, A, MISSED))

/* clang-format off */
static void (*const states[])(struct cluster *cluster) = {
    active, down, fenced, fenced_alone, fenced_async, elected, fenced_again, switching, switched, paused,
    fenced_unpausing, fenced_host_off, fenced_accepted, fenced_accepted_most, fenced_written_off,
    fenced_alone_written_off,
};
/* clang-format on */

/* --- what must hold ----------------------------------------------------------------------------------------------- */

/* Its newest report, if it is fresh and its daemon has not restarted since. */
static const struct report *fresh_report_of(const struct bench *bench, int32_t node_id)
{
    uint32_t i = index_of(bench, node_id);
    const struct peer_report *peer = &bench->view.peers[i];

    return peer->report && peer->age_us <= 2 * SECOND && peer->report->start_no == bench->cluster.members[i].start_no
               ? peer->report
               : NULL;
}

static bool writer_is_over(const struct bench *bench)
{
    const struct cluster *cluster = &bench->cluster;
    const struct report *writer = fresh_report_of(bench, cluster->primary.node_id);
    const int32_t voters[] = { A, B, C, W };
    uint32_t over = 0;

    if (writer && writer->fence.stopped && token_is(writer->fence.token, cluster->token))
        return true;
    if (cluster->operation.overrides.host_off && !writer)
        return true;
    if (cluster->pause != PAUSE_OFF)
        return false;
    bool spoken = cluster->operation.overrides.accepted || cluster->operation.overrides.written_off;
    if (cluster->policy.fence_wait == FENCE_WAIT_NONE && cluster->policy.durability != DURABILITY_ASYNC && !spoken)
        return true;
    for (size_t i = 0; i < ARRAY_LEN(voters); i++) {
        const struct report *voter = fresh_report_of(bench, voters[i]);
        over += voter && voter->fence.grants_over && token_is(voter->fence.token, cluster->token);
    }
    return over >= 3;
}

static bool has_reported_end(const struct bench *bench, int32_t node_id)
{
    const struct report *member = fresh_report_of(bench, node_id);

    return member && member->fence.data && token_is(member->fence.token, bench->cluster.token) &&
           !cluster_member(&bench->cluster, node_id)->written_off;
}

/*
 * The members that the requirement asks for have reported their end of WAL. The requirement is {the two others; 1}, as
 * agreed_four() and ELECT leave it, or {none; 0}.
 */
static bool data_is_there(const struct bench *bench)
{
    const struct cluster *cluster = &bench->cluster;
    const struct overrides *words = &cluster->operation.overrides;
    int32_t writer = cluster->primary.node_id;
    bool kept = false; /* a member has the data that the overrides keep */

    for (int32_t node = A; node <= C; node++)
        kept = kept || (has_reported_end(bench, node) && fresh_report_of(bench, node)->fence.end.at >= words->lsn.at);
    if (words->accepted || words->written_off)
        return kept && (words->accepted || has_reported_end(bench, writer) ||
                        cluster_requirement(cluster)->count == 0 || has_reported_end(bench, B));
    if (has_reported_end(bench, writer) || cluster->policy.durability == DURABILITY_ASYNC)
        return true;
    return cluster_requirement(cluster)->k > 0 && has_reported_end(bench, C) &&
           has_reported_end(bench, writer == A ? B : A);
}

static bool elects_rightly(const struct bench *bench, const struct command_elect *elect)
{
    const struct cluster *cluster = &bench->cluster;
    const struct report *winner = fresh_report_of(bench, elect->node_id),
                        *old = fresh_report_of(bench, cluster->primary.node_id);

    if (!winner)
        return false;
    if (cluster->operation.kind == OPERATION_FAILOVER) {
        bool most = true;
        for (int32_t node = A; node <= C; node++)
            if (node != cluster->primary.node_id && has_reported_end(bench, node))
                most = most && fresh_report_of(bench, node)->fence.end.at <= elect->position.at;
        return cluster_fenced(cluster) && writer_is_over(bench) && data_is_there(bench) && most &&
               has_reported_end(bench, elect->node_id) && winner->fence.end.at == elect->position.at;
    }
    if (!old || !old->fence.stopped || old->fence.token.no != cluster->token.no + 1 ||
        elect->stopped_start_no != old->start_no)
        return false;
    return elect->node_id == A || (old->fence.clean && winner->end.at >= old->fence.end.at);
}

/*
 * All reachable and running standbys together meet the requirement. So a FENCE does not stop a primary that cannot be
 * replaced.
 */
static bool failover_is_possible(const struct bench *bench)
{
    const struct report *b = fresh_report_of(bench, B), *c = fresh_report_of(bench, C);

    return b && c && b->pg_state == PG_STANDBY && c->pg_state == PG_STANDBY;
}

static bool fences_rightly(const struct bench *bench)
{
    const struct cluster *cluster = &bench->cluster;
    const struct report *writer = fresh_report_of(bench, cluster->primary.node_id);

    if (cluster_fenced(cluster) || cluster->pause == PAUSE_ON)
        return false;
    if (cluster->operation.kind != OPERATION_NONE)
        return bench->view.operation_since_us < NOW - 2 * SECOND || (writer && writer->trouble == TROUBLE_FAILED);
    return !writer || !writer->lease_valid || failover_is_possible(bench);
}

static bool restarts_rightly(const struct bench *bench, const struct command_restart *restart)
{
    const struct report *writer = fresh_report_of(bench, bench->cluster.primary.node_id);

    return bench->cluster.operation.kind == OPERATION_NONE && writer && writer->pg_state == PG_STOPPED &&
           writer->applied >= bench->cluster.primary.permitted_at && restart->start_no == writer->start_no &&
           restart->node_id == bench->cluster.primary.node_id;
}

/* All proposals fit the state that they were decided on. */
static bool command_fits(const struct bench *bench, const struct command *command)
{
    static struct cluster after;
    struct command proposed = *command;

    after = bench->cluster;
    proposed.raft_id = bench->view.raft_id;
    proposed.start_no = 1;
    return cluster_apply(&after, &proposed, NULL) == APPLY_OK;
}

static bool plan_is_right(const struct bench *bench, uint32_t *decisions)
{
    const struct leader_plan *plan = &bench->plan;

    for (uint32_t i = 0; i < plan->command_count; i++) {
        const struct command *command = &plan->commands[i];
        ++*decisions;
        if (!command_fits(bench, command))
            return false;
        if (command->kind == COMMAND_ELECT && !elects_rightly(bench, &command->elect))
            return false;
        if (command->kind == COMMAND_FENCE && !fences_rightly(bench))
            return false;
        if (command->kind == COMMAND_RESTART && !restarts_rightly(bench, &command->restart))
            return false;
    }
    return plan->command_count <= 1 && why_text(plan->why)[0] != '\0' && plan->wake_at_us > NOW;
}

/* G6: it elects as soon as the old primary has stopped, the data is there and a standby is electable. */
static bool plan_is_prompt(const struct bench *bench)
{
    const struct cluster *cluster = &bench->cluster;

    if (!cluster_fenced(cluster) || !writer_is_over(bench) || !data_is_there(bench) ||
        cluster->policy.durability == DURABILITY_ASYNC)
        return true;
    return bench->plan.command_count == 1 && bench->plan.commands[0].kind == COMMAND_ELECT;
}

static void no_proposal_is_early_or_unfit(void)
{
    static struct bench bench;
    uint32_t wrong = 0, decisions = 0;

    for (size_t state = 0; state < ARRAY_LEN(states); state++) {
        states[state](&bench.cluster);
        for (uint64_t choices = 0; choices < VIEWS && wrong < 10; choices++) {
            choose_view(choices, &bench);
            leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
            reached[bench.plan.why]++;
            if (plan_is_right(&bench, &decisions) && plan_is_prompt(&bench))
                continue;
            wrong++;
            printf("state %zu choices %u why %s commands %u: %s\n", state, (unsigned)choices, why_name(bench.plan.why),
                   bench.plan.command_count,
                   bench.plan.command_count ? command_name(bench.plan.commands[0].kind) : "none");
        }
    }
    CU_ASSERT(wrong == 0 && decisions > 1000);
}

static void the_walk_reaches_what_matters(void)
{
    static const enum why wanted[] = {
        WHY_WRITER_LIVE,         WHY_REQUIREMENTS_UNMET, WHY_ELECT,           WHY_WINNER_WORKS,   WHY_WINNER_FAILED,
        WHY_SWITCHOVER_STOPPING, WHY_SWITCHOVER_SILENT,  WHY_SWITCHOVER_BACK, WHY_SUSPECT_SILENT, WHY_SUSPECT_REPORT,
        WHY_NO_STANDBY_READY,    WHY_RESTART_IN_PLACE,   WHY_PAUSED,
    };

    for (size_t i = 0; i < ARRAY_LEN(wanted); i++) {
        if (reached[wanted[i]] == 0)
            printf("never reached: %s\n", why_name(wanted[i]));
        CU_ASSERT(reached[wanted[i]] > 0);
    }
}

static void only_a_leader_that_has_said_hello_proposes(void)
{
    static struct bench bench;

    for (size_t state = 0; state < ARRAY_LEN(states); state++) {
        states[state](&bench.cluster);
        for (uint64_t choices = 0; choices < VIEWS; choices++) {
            choose_view(choices, &bench);
            bench.view.hello = choices % 2;
            bench.view.raft.leader = !(choices % 2);
            leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
            CU_ASSERT_FATAL(bench.plan.command_count == 0 && bench.plan.raft_change == 0);
            CU_ASSERT_FATAL(bench.view.raft.leader || bench.plan.transfer_to == 0);
        }
    }
}

/* G6: a leader that may not decide keeps all others from deciding. It hands the leadership to any other voter. */
static void a_leader_that_may_not_decide_gives_way(void)
{
    static struct bench bench;
    bool tried[MEMBERS_MAX] = { false };

    active(&bench.cluster);
    choose_view(0, &bench);
    const uint64_t own = bench.view.raft_id;
    bench.view.hello = false;
    bench.view.leader_since_us = NOW;
    leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT_EQUAL(bench.plan.transfer_to, 0); /* it has just started */
    leader_decide(&bench.cluster, &bench.view, NOW + 3 * SECOND, &bench.plan);
    CU_ASSERT(bench.plan.transfer_to != 0 && bench.plan.transfer_to != own);

    /*
     * The member was readmitted from another host. Leadership moves at once, though no member reports to it any more.
     */
    struct command join = agreed_rejoin(&bench.cluster, W);
    CU_ASSERT_FATAL(agreed_apply(&bench.cluster, &join) == APPLY_OK);
    for (uint32_t i = 0; i < bench.cluster.member_count; i++)
        bench.view.peers[i].report = NULL;
    for (int64_t at_us = NOW; at_us < NOW + 20 * SECOND; at_us += SECOND) {
        leader_decide(&bench.cluster, &bench.view, at_us, &bench.plan);
        CU_ASSERT_EQUAL(bench.plan.why, WHY_LEADER_NOT_MEMBER);
        CU_ASSERT_FATAL(bench.plan.transfer_to != 0);
        for (uint32_t i = 0; i < bench.cluster.member_count; i++)
            tried[i] = tried[i] || bench.plan.transfer_to == bench.cluster.members[i].raft_id;
        bench.view.transfer_at_us = at_us;
        leader_decide(&bench.cluster, &bench.view, at_us + SECOND, &bench.plan);
        CU_ASSERT_EQUAL(bench.plan.transfer_to, 0); /* that one gets its time */
        bench.view.transfer_at_us = 0;
    }
    for (int32_t node = A; node <= C; node++)
        CU_ASSERT(tried[index_of(&bench, node)]);
    CU_ASSERT_FALSE(tried[index_of(&bench, W)]);
}

/*
 * G5: a switchover does not weaken the requirement for the next commits, forward or back: the standbys that follow
 * still answer.
 */
static void a_switchover_keeps_the_promise(void)
{
    static struct bench bench;

    for (int round = 0; round < 3; round++) {
        bool back = round == 2; /* the stop was not clean, and the target lacks WAL that is on the old primary's disk */
        switching(&bench.cluster);
        choose_view(0, &bench);
        struct report *old = report(&bench, A), *target = report(&bench, B), *other = report(&bench, C);
        old->pg_state = PG_STOPPED;
        old->pg_was_primary = true;
        has_data(old, &bench.cluster, HELD);
        old->fence.token.no++;
        old->fence.stopped = true;
        old->fence.clean = round == 0;
        target->end.at = other->end.at = HELD - back;
        leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
        CU_ASSERT_FATAL(bench.plan.command_count == 1 && bench.plan.commands[0].kind == COMMAND_ELECT);
        CU_ASSERT(bench.plan.commands[0].elect.node_id == (back ? A : B));
        CU_ASSERT(bench.plan.commands[0].elect.requirement.k == 1);
        CU_ASSERT(requirement_names(&bench.plan.commands[0].elect.requirement, agreed_directory(C)));
        CU_ASSERT(requirement_names(&bench.plan.commands[0].elect.requirement, agreed_directory(back ? B : A)));
    }
}

/*
 * G5, G6: if no standby can be elected after a stop report, the leader neither waits for ever nor repeats useless
 * proposals.
 */
static void a_switchover_ends(void)
{
    static struct bench bench;

    for (int late = 0; late < 2; late++) {
        switching(&bench.cluster);
        choose_view(0, &bench);
        struct report *old = report(&bench, A), *target = report(&bench, B);
        old->pg_state = PG_STOPPED;
        old->fence = (struct fence_report){ .token = { bench.cluster.token.no + 1 }, .stopped = true };
        old->fence.timeline.no = late ? AGREED_TIMELINE : 0;
        bench.view.operation_since_us = NOW;
        leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
        CU_ASSERT_FATAL(bench.plan.command_count == 1);
        CU_ASSERT_EQUAL(bench.plan.commands[0].kind, late ? COMMAND_ELECT : COMMAND_FENCE);
        old->fence.clean = old->fence.data = true;
        target->end.at = HELD;
        target->pg_state = PG_STOPPED; /* its data is there, but its server does not run and cannot be promoted */
        old->fence.end.at = HELD;
        old->fence.timeline.no = AGREED_TIMELINE;
        leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
        CU_ASSERT(bench.plan.command_count == 0 && bench.plan.why == WHY_SWITCHOVER_RECEIVING);
        target->pg_state = PG_STANDBY;
        target->timeline.no--; /* another timeline's position says nothing */
        leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
        CU_ASSERT(bench.plan.command_count == 0 && bench.plan.why == WHY_SWITCHOVER_RECEIVING);
        target->timeline.no++;
        target->end.at = MISSED;
        old->fence.end.at = HELD;
        old->fence.timeline.no = AGREED_TIMELINE;
        for (int64_t seconds = 0; seconds < 41; seconds++) {
            leader_decide(&bench.cluster, &bench.view, NOW + seconds * SECOND, &bench.plan);
            CU_ASSERT_EQUAL(bench.plan.command_count == 1 && bench.plan.commands[0].kind == COMMAND_FENCE,
                            seconds > 40);
        }
        leader_decide(&bench.cluster, &bench.view, NOW + 41 * SECOND, &bench.plan);
        CU_ASSERT(bench.plan.command_count == 1 && bench.plan.commands[0].kind == COMMAND_FENCE);
    }
}

static const struct unit_test tests[] = {
    { "no proposal is early or unfit, and none is late", no_proposal_is_early_or_unfit },
    { "that walk reaches the plans that matter", the_walk_reaches_what_matters },
    { "only a leader that has said HELLO proposes", only_a_leader_that_has_said_hello_proposes },
    { "a leader that may not decide gives way", a_leader_that_may_not_decide_gives_way },
    { "a switchover keeps the promise, forward and back", a_switchover_keeps_the_promise },
    { "a switchover ends", a_switchover_ends },
};
const struct unit_suite suite_decide_leader = UNIT_SUITE("decide_leader", tests);
