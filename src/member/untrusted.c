/* untrusted.c - what a member remembers because of untrusted witnesses: their attempts, and its mark on the trail. */
#include "member/parts.h"

#include "base/shell.h"
#include "core/node/facts/trail.h"

#define ATTEMPT_AGAIN_US INT64_C(60000000)
#define SAVE_AGAIN_US 1000000
#define COMMAND_EVERY_US INT64_C(1000000)
#define COMMANDS_AT_ONCE 20

bool manager_distrusts(const struct manager *manager, uint64_t raft_id)
{
    return cluster_distrusts(&manager->cluster, raft_id) || cluster_distrusts(manager_known_cluster(manager), raft_id);
}

void manager_accuse(struct manager *manager, uint64_t raft_id, const char *attempt, int64_t now_us)
{
    const struct member *witness = cluster_member_by_raft(manager_known_cluster(manager), raft_id);
    struct attempt *oldest = manager->attempts;

    if (!witness || !witness->keys.untrusted)
        return;
    for (struct attempt *row = manager->attempts; row < manager->attempts + ATTEMPTS_MAX; row++) {
        if (row->node_id == witness->node_id && strncmp(row->what, attempt, sizeof row->what - 1) == 0) {
            oldest = row;
            break;
        }
        oldest = row->at_us < oldest->at_us ? row : oldest;
    }
    if (oldest->node_id != 0 && now_us - oldest->at_us < ATTEMPT_AGAIN_US)
        return;
    *oldest = (struct attempt){ .node_id = witness->node_id, .at_us = now_us };
    (void)text_copy(oldest->what, sizeof oldest->what, attempt);
    manager_event(manager, EVENT_WITNESS_REFUSED, "node=%d attempt=\"%s\"", witness->node_id, attempt);
}

void manager_propose_for_untrusted(struct manager *manager, struct command *command, int64_t now_us)
{
    const struct member *sender = cluster_member_by_raft(&manager->cluster, command->raft_id);
    int64_t *used_us = &manager->forwarded_us[sender - manager->cluster.members];
    AUTO(buf) bytes = { .max = COMMAND_BYTES_MAX };

    if (*used_us >= now_us + COMMANDS_AT_ONCE * COMMAND_EVERY_US)
        return;
    *used_us = (*used_us > now_us ? *used_us : now_us) + COMMAND_EVERY_US;
    command->wall_us = manager->ports.wall_us(manager->ports.ctx); /* it would go into repmgr.events */
    command_encode(command, &bytes);
    manager->ports.propose(manager->ports.ctx, bytes.bytes, bytes.length, TICKET_OTHER);
}

/* Before its HELLO, a node applies old entries again, so its state is behind its mark. */
static bool trail_is_broken(const struct manager *manager)
{
    return manager->node.hello && trail_judge(&manager->cluster, &manager->node.trail) == TRAIL_MISSED;
}

void manager_heed_witnesses(struct manager *manager, int64_t now_us)
{
    const struct cluster *cluster = manager_known_cluster(manager);
    const struct trail_mark end = trail_end(&manager->cluster);

    /* By the node id, since a witness can join again by itself. */
    for (struct attempt *row = manager->attempts; row < manager->attempts + ATTEMPTS_MAX; row++)
        if (row->node_id != 0 && !cluster_member(cluster, row->node_id))
            *row = (struct attempt){ 0 };
    if (trail_is_broken(manager) && !manager->split_told)
        manager_event(manager, EVENT_WITNESS_SPLIT, "node=%d", manager->node.node_id);
    manager->split_told = trail_is_broken(manager);
    if (!node_moves_mark(&manager->cluster, &manager->node) || now_us < manager->mark_at_us)
        return;
    if (manager->ports.save_trail(manager->ports.ctx, &end))
        manager->node.trail = end;
    else
        manager->mark_at_us = now_us + SAVE_AGAIN_US;
}

static void problems_of_witness(const struct manager *manager, const struct member *witness, struct problems *problems)
{
    const struct admissions *admissions = &manager->cluster.admissions;
    const struct attempt *last = NULL;

    for (const struct attempt *row = manager->attempts; row < manager->attempts + ATTEMPTS_MAX; row++)
        if (row->node_id == witness->node_id && (!last || row->at_us >= last->at_us))
            last = row;
    if (last)
        problems_advise(problems, PROBLEM_WITNESS_MISBEHAVES,
                        advice_anywhere("rmctl member remove %s", shell_word(witness->name).text),
                        "has refused %s from an untrusted witness, whose host may be compromised. To remove it, run",
                        last->what);
    if (trail_is_broken(manager))
        problems_advise(
            problems, PROBLEM_WITNESS_MISBEHAVES,
            advice_anywhere("rmctl member remove %s", shell_word(witness->name).text),
            "the cluster has lost a decision that this node has followed, so an untrusted witness has broken "
            "its vote. To remove the witness, run");
    bool holds = key_is_set(&witness->keys.secret) && key_is(&witness->keys.secret, &admissions->secret.key);
    if ((holds || admissions->spoiled) && cluster_is_primary(&manager->cluster, manager->node.node_id))
        problems_advise(problems, PROBLEM_WITNESS_KNOWS_SECRET, advice_anywhere("rmctl secret rotate"),
                        "the untrusted witness %s may know the cluster's secret. To replace the secret, run",
                        witness->name);
}

void manager_list_distrust(const struct manager *manager, struct problems *problems)
{
    const struct cluster *cluster = manager_known_cluster(manager);

    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (cluster->members[i].keys.untrusted)
            problems_of_witness(manager, &cluster->members[i], problems);
}
