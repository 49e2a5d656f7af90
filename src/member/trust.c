/*
 * trust.c - what other daemons may do here: which ones may open a Raft stream, which messages count, and which commands
 * the Raft leader takes from them.
 *
 * The connection proves which member the peer is. Only messages of members count, and each member
 * speaks only about itself.
 */
#include "member/trust.h"

#include "member/parts.h"

#include "core/log/apply.h"
#include "core/log/proposal.h"

#define REFUSAL_EVERY_US 1000000 /* a peer that floods this daemon does not flood its log */

/* A member with a current report says that it leads, so this node receives the log from it. */
static bool hears_leader(const struct manager *manager, int64_t now_us)
{
    for (uint32_t i = 0; i < MEMBERS_MAX; i++) {
        const struct received_report *peer = &manager->peers[i];
        if (peer->at_us != 0 && peer->report.leads && assess_is_recent(&manager->cluster, now_us - peer->at_us) &&
            cluster_member_by_raft(&manager->cluster, peer->raft_id))
            return true;
    }
    return false;
}

struct admit_answer manager_admit(const struct manager *manager, const struct admit_call *call, int64_t now_us)
{
    return admit_peer(&manager->cluster, &manager->lead.raft, hears_leader(manager, now_us), call);
}

/* What the message claims to be in another member's name; NULL: it is in the sender's own. */
static const char *trust_find_forgery(const struct member *sender, const struct message *message)
{
    switch (message->kind) {
    case MESSAGE_REPORT:
        return message->report.raft_id == sender->raft_id && message->report.node_id == sender->node_id ? NULL
                                                                                                        : "a report";
    case MESSAGE_LEASE_ASK:
        return message->ask.node_id == sender->node_id ? NULL : "a request for a lease";
    case MESSAGE_LEASE_REPLY:
        return message->reply.node_id == sender->node_id ? NULL : "a grant of a lease";
    case MESSAGE_TAIL:
    case MESSAGE_FORWARD: /* manager_may_propose() looks into the command */
        return NULL;
    }
    return "a message";
}

static bool trust_may_tell(struct manager *manager, int64_t now_us)
{
    if (manager->refusal_at_us != 0 && now_us - manager->refusal_at_us < REFUSAL_EVERY_US)
        return false;
    manager->refusal_at_us = now_us;
    return true;
}

bool manager_believes(struct manager *manager, uint64_t from_raft_id, const struct message *message, int64_t now_us)
{
    const struct cluster *cluster =
        message->kind == MESSAGE_REPORT ? manager_known_cluster(manager) : &manager->cluster;
    const struct member *sender = cluster_member_by_raft(cluster, from_raft_id);
    const char *forgery = sender ? trust_find_forgery(sender, message) : NULL;

    if (forgery && trust_may_tell(manager, now_us))
        manager_event(manager, EVENT_PEER_REFUSED, "raft_id=%" PRIu64 " reason=\"%s in the name of another member\"",
                      from_raft_id, forgery);
    if (forgery)
        manager_accuse(manager, from_raft_id, "a message in the name of another member", now_us);
    return sender && !forgery;
}

/* BEGIN_ANEW removes all members but one, so no other member may send it, and no larger group may agree to it. */
static bool leads_alone(const struct manager *manager, uint64_t proposer_raft_id)
{
    const struct raft_status *raft = &manager->lead.raft;
    uint32_t voters = 0;

    for (uint32_t i = 0; i < raft->server_count; i++)
        voters += raft->servers[i].role == RAFT_ROLE_VOTER;
    return proposer_raft_id == manager->node.raft_id && raft->leader && voters == 1;
}

static int trust_check_proposal(const struct manager *manager, const struct command *command, uint64_t proposer_raft_id,
                                struct err *err)
{
    const struct member *sender = cluster_member_by_raft(&manager->cluster, proposer_raft_id);

    if (command->kind == COMMAND_BEGIN_ANEW && !leads_alone(manager, proposer_raft_id))
        return err_set(err, ERR_REFUSED, "only a member that is its group's only voter may force a promotion");
    int failed = proposal_check(&manager->cluster, command, proposer_raft_id, err);
    if (failed || proposer_raft_id == manager->node.raft_id)
        return failed;
    return sender ? proposal_check_sender(sender, command, err)
                  : err_set(err, ERR_REFUSED, "the sender is not a member");
}

bool manager_may_propose(struct manager *manager, const struct command *command, uint64_t proposer_raft_id,
                         int64_t now_us)
{
    struct err err = { 0 };

    if (trust_check_proposal(manager, command, proposer_raft_id, &err) == 0)
        return true;
    if (trust_may_tell(manager, now_us))
        manager_event(manager, EVENT_PROPOSAL_REFUSED, "command=%s by=%" PRIu64 " reason=\"%s\"",
                      command_name(command->kind), proposer_raft_id, err.text);
    return false;
}

static int manager_try_on(const struct manager *manager, struct cluster *copy, const struct command *command,
                          struct err *err)
{
    struct command signed_command = *command;
    char reason[TEXT_SIZE];

    signed_command.raft_id = manager->node.raft_id;
    signed_command.start_no = manager->node.start_no;
    int failed = proposal_check(copy, &signed_command, signed_command.raft_id, err);
    if (!failed && cluster_apply(copy, &signed_command, reason) >= APPLY_REFUSED)
        failed = err_set(err, ERR_REFUSED, "%s", reason);
    return failed;
}

int manager_try_after(const struct manager *manager, const struct command *first, const struct command *command,
                      struct err *err)
{
    struct cluster copy;

    cluster_copy(&copy, &manager->cluster);
    int failed = first ? manager_try_on(manager, &copy, first, err) : 0;
    return failed ? failed : manager_try_on(manager, &copy, command, err);
}

int manager_try(const struct manager *manager, const struct command *command, struct err *err)
{
    return manager_try_after(manager, NULL, command, err);
}
