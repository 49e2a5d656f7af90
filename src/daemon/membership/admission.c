/*
 * admission.c - answers nodes that ask for admission. See admission.h; join.c asks on the other side.
 */
#include "daemon/membership/admission.h"

#include "base/clock.h"
#include "base/shell.h"
#include "base/text.h"
#include "core/log/codec.h"
#include "core/trust/join_right.h"
#include "core/trust/witness_trust.h"
#include "daemon/membership/invited.h"
#include "daemon/membership/join_message.h"
#include "member/trust.h"
#include "net/sign.h"

#include <stdlib.h>

#define ADMIT_TIMEOUT_US 5000000
#define HOLD_US                                                                                                        \
    10000000 /* after an admission, no other daemon gets the same node id for this long, unless it is removed */
#define ENDING_TEXT "this daemon is shutting down: try again"

static void admission_reply(struct net_reply *reply, const struct join_answer *answer)
{
    char *text = join_message_answer(answer);

    net_reply_send(reply, (const uint8_t *)(text ? text : "{}"), text ? strlen(text) : 2);
    free(text);
}

static void admission_refuse(struct net_reply *reply, const char *text)
{
    admission_reply(reply, &(struct join_answer){ .error = text });
}

/*
 * Whether the state would accept the JOIN now. If not, *reason says why. If an invitation has to go before it,
 * *ret_invitation gets that, and is left as it is otherwise.
 */
static bool admission_is_acceptable(const struct admission *admission, struct command *command,
                                    struct command *ret_invitation, char *reason)
{
    const struct cluster *cluster = manager_snapshot(admission->manager).cluster;
    struct err err = { 0 };
    struct key_seed seed;

    sign_make_seed(&seed);
    const struct key unheld = sign_public_key(&seed);
    bool invites = join_right_invite(cluster, &unheld, clock_wall_us(), &command->join, ret_invitation);
    if (invites && admission->identity->settings->node_kind == NODE_WITNESS)
        (void)err_set(
            &err, ERR_REFUSED,
            "a witness leads the cluster, and cannot admit an untrusted one by the secret: run \"rmctl member "
            "invite --witness\" on a data node, and register with --join");
    else if (manager_try_after(admission->manager, invites ? ret_invitation : NULL, command, &err) == 0)
        return true;
    (void)text_copy(reason, TEXT_SIZE, err.text);
    return false;
}

/* Raft keeps their order. A JOIN without its invitation is refused, and one without its sequel only leaves a note. */
static int admission_submit(struct manager *manager, struct command *invitation, struct command *command,
                            int64_t now_us)
{
    struct command sequel;
    bool follows = trust_follow_join(manager_snapshot(manager).cluster, &command->join, &sequel);

    int failed = invitation->kind == COMMAND_PERMIT ? manager_submit(manager, invitation, now_us, NULL) : 0;
    if (!failed)
        failed = manager_submit(manager, command, now_us, NULL);
    if (!failed && follows)
        (void)manager_submit(manager, &sequel, now_us, NULL);
    return failed;
}

static struct admit_entry admission_decide(const struct admission *admission, const struct command_join *wanted,
                                           struct admit_asker asker, int64_t now_us)
{
    const struct manager_snapshot seen = manager_snapshot(admission->manager);
    struct admit_desk desk = { .cluster = seen.cluster, .members = seen.members };
    struct consensus_status status = { 0 };

    if (*admission->consensus)
        consensus_status(*admission->consensus, &status);
    for (unsigned i = 0; i < status.member_count && i < MEMBERS_MAX; i++)
        desk.servers[desk.server_count++] = (struct admit_server){ status.members[i].id, status.members[i].address };
    for (unsigned i = 0; i < APPLICANTS_MAX; i++) {
        const struct applicant *one = &admission->applicants[i];
        desk.holds[i] = (struct admit_hold){ one->node_id, one->asker, one->reply != NULL, one->until_us };
    }
    return admit_join(&desk, wanted, asker, now_us);
}

static void admission_explain(struct admit_entry entry, const struct command_join *wanted, char *reason)
{
    switch (entry.verdict) {
    case JOINING_GRANTED:
        break;
    case JOINING_TOO_OLD:
        (void)snprintf(reason, TEXT_SIZE,
                       "node %d runs an older raftmgr than the cluster, and cannot read its log: upgrade it first",
                       wanted->node_id);
        break;
    case JOINING_UNDER_WAY:
        (void)snprintf(reason, TEXT_SIZE, "node %d is joining already: try again", wanted->node_id);
        break;
    case JOINING_TWIN:
        (void)snprintf(reason, TEXT_SIZE,
                       "another daemon with node id %d has joined a moment ago: if you have just restarted this "
                       "one, try again; otherwise two hosts have the same node_id",
                       wanted->node_id);
        break;
    case JOINING_CROWDED:
        (void)snprintf(reason, TEXT_SIZE, "too many nodes are joining at the same time: try again");
        break;
    case JOINING_UNSETTLED:
        (void)snprintf(reason, TEXT_SIZE,
                       "the last change of the cluster is not finished yet: try again, with a running primary");
        break;
    case JOINING_ADDRESS_TAKEN:
        (void)snprintf(
            reason, TEXT_SIZE,
            "node %d was admitted at '%s', and is known by that in the Raft group: set another peer_advertise",
            entry.other, wanted->profile.address);
        break;
    }
}

/* Whether the caller may ask for this place. If not, *reason says why. */
static bool admission_is_entitled(const struct admission *admission, const struct key_proof *proof,
                                  struct command_join *wanted, char *reason)
{
    const struct cluster *cluster = manager_snapshot(admission->manager).cluster;
    const struct member *same = cluster_member(cluster, wanted->node_id);
    const struct net *net = *admission->keys->net;
    int64_t now_us = clock_boot_us();
    const struct join_papers papers = {
        .proof = proof,
        .former = keyring_find_node(&admission->keys->ring, wanted->node_id, proof, &keys_checks),
        .named = net_certificate_has_name(proof->certificate, wanted->name),
        .shares_certificate = net_shares_certificate(net, proof),
        .place_taken =
            same && (same->raft_id == admission->identity->raft_id ||
                     (net_hears(net, same->raft_id) && manager_recent_report(admission->manager, same, now_us))),
        .wall_us = clock_wall_us(),
    };
    enum join_right right = join_right_find(cluster, &papers, wanted);
    bool stranger = same && same->start_no != 0 && !text_is_same(same->name, wanted->name);

    /* The rules refuse that too, but they advise --force, which would replace the member. */
    if (right == RIGHT_GRANTED && stranger && !wanted->force && !papers.former && !key_is_set(&wanted->permit)) {
        invited_explain_holder(same, wanted->name, papers.place_taken, reason);
        return false;
    }
    if (right == RIGHT_GRANTED)
        return true;
    if (right == RIGHT_PLACE_TAKEN || (right == RIGHT_ONLY_NEW && (stranger || papers.place_taken)))
        invited_explain_holder(same, wanted->name, papers.place_taken, reason);
    else if (right == RIGHT_EXPIRED)
        invited_explain_end(admission->identity->settings, cluster_permit(cluster, &proof->pass), papers.wall_us, true,
                            reason);
    else if (right == RIGHT_NOT_CHOSEN)
        (void)text_print(reason, TEXT_SIZE, "%s: run \"rmctl member set %s untrusted no --force\" on a data node",
                         join_right_reason(right), shell_word(wanted->name).text);
    else
        join_right_explain(right, reason, TEXT_SIZE);
    if (!papers.former || wanted->kind == NODE_DATA)
        keys_accuse(admission->keys, proof, "a request to admit a node");
    refusals_note(admission->refusals, 0, join_right_reason(right), now_us);
    return false;
}

/* True: the node that returns has got its answer, and is not admitted now. */
static bool admission_holds_back(const struct admission *admission, struct net_reply *reply,
                                 const struct command_join *wanted, const struct join_return *back)
{
    const struct manager_snapshot seen = manager_snapshot(admission->manager);
    const struct report *primary = assessment_report(seen.members, seen.cluster->primary.node_id);
    struct command command = { .kind = COMMAND_TAKE_BACK, .take_back = back->take_back };
    enum returning_verdict verdict = returning_judge(seen.cluster, primary, wanted, &back->seen, &command);
    /* Any other node could join by hand, and give the order as a member. */
    bool may_order = verdict == RETURNING_WAITS && !wanted->untrusted;
    char list[RETURNING_TEXT_SIZE] = "";
    char text[2 * TEXT_SIZE];

    if (verdict == RETURNING_ADMIT)
        return false;
    if (verdict == RETURNING_NEWS || (may_order && back->take_back == seen.cluster->left.version))
        (void)manager_submit(admission->manager, &command, clock_boot_us(), NULL);
    if (may_order)
        returning_list(seen.cluster, list);
    (void)text_print(
        text, sizeof text,
        "the cluster has continued without this node. \"rmctl %s register --force\" here would rejoin it without "
        "asking. To see first which data the returned hosts would lose, run \"rmctl member take-back\" on %s",
        wanted->kind == NODE_DATA ? "standby" : "witness", wanted->untrusted ? "a node with data" : "any node");
    admission_reply(reply, &(struct join_answer){ .error = text,
                                                  .returned = verdict == RETURNING_LATER ? NULL : list,
                                                  .returned_version = seen.cluster->left.version });
    return true;
}

static void admission_admit(struct admission *admission, struct net_reply *reply, struct command *command,
                            struct admit_asker asker, const struct join_return *back)
{
    struct manager *manager = admission->manager;
    char reason[TEXT_SIZE] = "";
    int64_t now_us = clock_boot_us();
    struct admit_entry entry = admission_decide(admission, &command->join, asker, now_us);
    struct applicant *applicant = &admission->applicants[entry.hold];
    struct command invitation = { 0 };

    command->join.config_version = manager_snapshot(manager).cluster->config_version;
    admission_explain(entry, &command->join, reason);
    /* The node has lost its log, so nothing shows whether it was promoted. */
    if (entry.verdict == JOINING_UNSETTLED && manager_find_awaited(manager, now_us))
        (void)text_print(reason, sizeof reason,
                         "the other node waits for this one, and starts no primary. If this node was not promoted "
                         "since that one was last the primary, run \"rmctl failover start-alone\" there");
    if (!admission_is_entitled(admission, net_reply_proof(reply), &command->join, reason) ||
        entry.verdict != JOINING_GRANTED || !admission_is_acceptable(admission, command, &invitation, reason)) {
        /* The other refusals pass. */
        bool lasts = back->given && (entry.verdict == JOINING_GRANTED || entry.verdict == JOINING_ADDRESS_TAKEN);
        admission_reply(reply, &(struct join_answer){ .error = reason, .returned = lasts ? "" : NULL });
    } else if (!back->given || !admission_holds_back(admission, reply, &command->join, back)) {
        /* Recorded before the proposal, because the command may be applied at once. */
        *applicant = (struct applicant){
            .node_id = command->join.node_id, .asker = asker.id, .reply = reply, .until_us = now_us + ADMIT_TIMEOUT_US
        };
        if (admission_submit(manager, &invitation, command, now_us) == 0) {
            applicant->wall_us = command->wall_us;
        } else {
            *applicant = (struct applicant){ 0 };
            admission_refuse(reply, "no Raft leader is known: try again");
        }
    }
}

void admission_request(struct admission *admission, struct net_reply *reply, const uint8_t *bytes, size_t length)
{
    const struct raft_status *raft = manager_snapshot(admission->manager).raft;
    const struct cluster *cluster = manager_snapshot(admission->manager).cluster;
    const struct member *leader = cluster_member_by_raft(cluster, raft->leader_id);
    struct admit_asker asker = { 0 };
    struct join_return back = { 0 };
    const struct key_proof *proof = net_reply_proof(reply);

    if (invited_answer(admission->identity->settings, admission->manager, admission->refusals, reply,
                       cursor_of(bytes, length))) {
        keys_accuse(admission->keys, proof,
                    "a request for what a new host gets"); /* rmctl asks with a key of its own */
        return;
    }
    struct command *command = malloc(sizeof *command);
    if (!command || !join_message_read(bytes, length, command, &asker.id, &asker.format_max, &back))
        admission_refuse(reply, "the request cannot be read: check that both nodes run the same version of raftmgr");
    else if (admission->ending)
        admission_refuse(reply, ENDING_TEXT);
    else if (cluster->cluster_id == 0)
        admission_refuse(
            reply, "this node is not a member of a cluster itself: run \"rmctl primary register\" on the first node");
    else if (raft->leader && !admission->identity->begun)
        /* If this node lost its Raft log now, it would found a second cluster with the same cluster id. */
        admission_refuse(reply, "the leader cannot write its state directory: try again");
    else if (raft->leader)
        admission_admit(admission, reply, command, asker, &back);
    else if (leader)
        admission_reply(reply, &(struct join_answer){ .leader = leader->address });
    else
        admission_refuse(reply, "there is no Raft leader at the moment: try again");
    free(command);
}

static void admission_accept(const struct admission *admission, struct applicant *applicant)
{
    const struct cluster *cluster = manager_snapshot(admission->manager).cluster;
    char chain[CHAIN_TEXT_SIZE];
    char keyring[KEYRING_TEXT_SIZE];

    keys_vouch(admission->keys, cluster_member_by_raft(cluster, cluster->raft_id_last), chain, keyring);
    admission_reply(applicant->reply, &(struct join_answer){ .chain = chain,
                                                             .keyring = keyring,
                                                             .cluster_id = cluster->cluster_id,
                                                             .raft_id = cluster->raft_id_last,
                                                             .epoch = cluster->epoch,
                                                             .system_identifier = cluster->system_identifier });
    applicant->reply = NULL;
    applicant->until_us = clock_boot_us() + HOLD_US;
}

/*
 * Only the daemon that a JOIN was proposed for receives the raft id from it. Two daemons with one raft id would be one
 * voter with two votes (R19). The node id in the state does not identify the daemon: it may come from an earlier
 * request of the same node, or from another host with the same node id that asked another leader.
 */
void admission_applied(struct admission *admission, const uint8_t *bytes, size_t length, bool admitted_one)
{
    struct command *command = NULL;

    for (struct applicant *one = admission->applicants; one < admission->applicants + APPLICANTS_MAX; one++) {
        if (!one->reply)
            continue;
        if (!command) {
            command = malloc(sizeof *command);
            if (!command || command_decode(bytes, length, command, NULL) < 0 || command->kind != COMMAND_JOIN)
                break;
        }
        if (command->raft_id != admission->identity->raft_id || command->start_no != admission->identity->start_no ||
            command->wall_us != one->wall_us || command->join.node_id != one->node_id)
            continue;
        if (admitted_one) {
            admission_accept(admission, one);
        } else {
            admission_refuse(one->reply, "the cluster changed while this node was joining: try again");
            *one = (struct applicant){ 0 };
        }
    }
    free(command);
}

void admission_turn(struct admission *admission, int64_t now_us)
{
    for (struct applicant *one = admission->applicants; one < admission->applicants + APPLICANTS_MAX; one++) {
        if (!one->reply || (!admission->ending && now_us < one->until_us))
            continue;
        admission_refuse(one->reply,
                         admission->ending ? ENDING_TEXT : "the admission was not committed in time: try again");
        *one = (struct applicant){ 0 };
    }
}

void admission_end(struct admission *admission)
{
    admission->ending = true;
    admission_turn(admission, 0);
}
