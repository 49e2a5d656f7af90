/* keys.c - the keys of the members, the invitations and the secret: shows them, and changes them. */
#include "control/request.h"

#include "base/clock.h"
#include "base/shell.h"
#include "control/trust_choice.h"
#include "core/trust/join_right.h"
#include "core/trust/witness_trust.h"

#define TIME_SIZE 48

struct keys_task {
    char key[KEY_TEXT_SIZE], answer[KEY_TEXT_SIZE]; /* a struct pass, which rmctl has derived */
    int32_t expires_s;
    bool once, witness, untrusted, trusted;
    char replace[NAME_SIZE]; /* a node */
    char id[KEY_TEXT_SIZE];  /* of an invitation */
    bool all;
    bool dry_run;
    bool begun;
    struct command_permit wanted;
    struct key new_key;
    int32_t count;        /* of the invitations that are withdrawn */
    struct key withdrawn; /* the last of them */
    bool found;
};

static const struct cluster *keys_cluster(const struct request *request)
{
    return manager_snapshot(request->control->manager).cluster;
}

/* False: the request waits, or is refused. */
static bool keys_are_used(struct request *request)
{
    if (request->control->settings->tls_cert_file[0]) {
        request_refuse(request, ERR_REFUSED, "its certificate authority (CA) issues certificates, and revokes them",
                       "this cluster has certificates in place of keys and a secret");
        return false;
    }
    if (!request_knows_cluster(request))
        return false;
    for (uint32_t i = 0; i < keys_cluster(request)->member_count; i++) {
        const struct member *member = &keys_cluster(request)->members[i];
        if (!key_is_set(&member->keys.key)) {
            request_wait(request, "the raftmgrd of node \"%s\" to record its key", member->name);
            return false;
        }
    }
    return true;
}

static bool keys_read_pass(struct request *request, struct pass *ret_pass)
{
    const struct keys_task *task = request->task;

    if (key_unhex(task->key, ret_pass->key.bytes, KEY_BYTES) == KEY_BYTES &&
        key_unhex(task->answer, ret_pass->answer.bytes, KEY_BYTES) == KEY_BYTES)
        return true;
    request_refuse(request, ERR_USAGE, NULL, "key and answer have %d hexadecimal digits each", 2 * KEY_BYTES);
    return false;
}

static void keys_propose(struct request *request)
{
    const struct keys_task *task = request->task;
    struct command command = { .kind = COMMAND_PERMIT, .permit = task->wanted };

    request_wait(request, "the change to be committed");
    (void)request_propose(request, &command);
}

static json_t *keys_describe(const struct permit *permit)
{
    static const char *const states[] = {
        [RIGHT_GRANTED] = "open", [RIGHT_USED] = "used", [RIGHT_EXPIRED] = "expired", [RIGHT_WITHDRAWN] = "withdrawn"
    };

    return json_pack("{s:s, s:s, s:s?, s:b, s:b, s:b, s:b, s:i}", "id", key_id(&permit->pass.key).text, "state",
                     states[join_right_of_permit(permit, clock_wall_us())], "expires",
                     permit->until_us ? clock_wall_text(permit->until_us).text : NULL, "once", permit->once, "witness",
                     permit->witness, "untrusted", permit->untrusted, "left_behind", permit->left_behind, "node_id",
                     (int)permit->node_id);
}

static void member_keys_step(struct request *request)
{
    const struct cluster *cluster = keys_cluster(request);
    const struct key *secret = &cluster->admissions.secret.key;
    bool certificates = request->control->settings->tls_cert_file[0];

    if (!request_knows_cluster(request))
        return;
    json_t *members = json_array();
    json_t *invitations = json_array();
    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++) {
        bool keyed = !certificates && key_is_set(&member->keys.key);
        bool holds = key_is_set(secret) && key_is(&member->keys.secret, secret);
        const char *proof = !certificates ? (keyed ? "key" : "secret") : member->keys.named ? "name" : "certificate";
        size_t place = 0;
        while (place < json_array_size(members) &&
               json_integer_value(json_object_get(json_array_get(members, place), "node_id")) < member->node_id)
            place++;
        (void)json_array_insert_new(members, place,
                                    json_pack("{s:I, s:i, s:s, s:s, s:s?, s:b, s:b}", "raft_id",
                                              (json_int_t)member->raft_id, "node_id", (int)member->node_id, "node_name",
                                              member->name, "proof", proof, "key",
                                              keyed ? key_id(&member->keys.key).text : NULL, "has_secret",
                                              !certificates && (!keyed || holds), "untrusted", member->keys.untrusted));
    }
    for (uint32_t i = 0; i < cluster->admissions.permit_count; i++) {
        const struct permit *permit = &cluster->admissions.permits[i];
        if (!permit->left_behind || permit->node_id != 0) /* else it is a former secret */
            (void)json_array_append_new(invitations, keys_describe(permit));
    }
    request_answer(request, json_pack("{s:b, s:s?, s:o, s:o}", "in_force",
                                      certificates ? cluster_names_in_force(cluster) : cluster_keys_in_force(cluster),
                                      "secret", key_is_set(secret) ? key_id(secret).text : NULL, "members", members,
                                      "invitations", invitations));
}

static bool member_invite_begin(struct request *request)
{
    struct keys_task *task = request->task;
    const struct member *replaced = task->replace[0] ? request_find_node(request, task->replace) : NULL;

    if (task->replace[0] && !replaced) {
        request_refuse(request, ERR_REFUSED, "a node that is not a member needs an invitation without --replace",
                       "the cluster has no node \"%s\"", task->replace);
        return false;
    }
    const bool witness = replaced ? replaced->kind == NODE_WITNESS : task->witness;
    if ((task->untrusted || task->trusted) && !witness) {
        request_refuse(request, ERR_USAGE, replaced ? NULL : "add --witness", "%s",
                       task->trusted ? "--trusted is for a witness" : "only a witness can be untrusted");
        return false;
    }
    if (task->trusted && task->untrusted) {
        request_refuse(request, ERR_USAGE, NULL, "--trusted and --untrusted exclude each other");
        return false;
    }
    if (task->trusted && replaced && replaced->keys.untrusted) {
        request_refuse(request, ERR_REFUSED, "remove it, and invite it without --replace",
                       "node \"%s\" stays untrusted as long as it is a member", replaced->name);
        return false;
    }
    task->untrusted |= witness && !task->trusted && !trust_is_chosen(keys_cluster(request), replaced);
    task->wanted.permit = (struct permit){ .once = task->once || replaced || task->untrusted,
                                           .untrusted = task->untrusted,
                                           .witness = task->witness || witness,
                                           .node_id = replaced ? replaced->node_id : 0,
                                           .until_us = clock_wall_us() + task->expires_s * INT64_C(1000000) };
    task->begun = true;
    return keys_read_pass(request, &task->wanted.permit.pass);
}

static void member_invite_step(struct request *request)
{
    const struct keys_task *task = request->task;

    if (!keys_are_used(request) || (!task->begun && !member_invite_begin(request)))
        return;
    const struct permit *permit = cluster_permit(keys_cluster(request), &task->wanted.permit.pass.key);
    if (!permit)
        keys_propose(request);
    else if (!task->trusted ||
             trust_choice_step(request, (struct trust_choice){ .invitation = &permit->pass.key }, true))
        request_answer(request, keys_describe(permit));
}

/*
 * One command for each invitation. True: none is left. The key of a node that was left behind still counts for that
 * node's epoch. The time does not count: the clock of a Raft leader may be behind this one.
 */
static bool keys_withdraw(struct request *request, bool left_behind_too)
{
    struct keys_task *task = request->task;
    const struct admissions *admissions = &keys_cluster(request)->admissions;

    for (const struct permit *permit = admissions->permits; permit < admissions->permits + admissions->permit_count;
         permit++) {
        bool meant = task->all || strcmp(task->id, key_id(&permit->pass.key).text) == 0;
        bool counts =
            permit->left_behind ? left_behind_too && permit->state != PERMIT_WITHDRAWN : permit->state == PERMIT_OPEN;
        task->found = task->found || meant;
        if (!meant || !counts)
            continue;
        if (!key_is(&task->withdrawn, &permit->pass.key)) {
            task->withdrawn = permit->pass.key;
            task->count += left_behind_too || permit_admits(permit, clock_wall_us());
            request->proposed_us = 0;
        }
        struct command command = { .kind = COMMAND_PERMIT,
                                   .permit = { .change = PERMIT_WITHDRAW, .permit.pass.key = permit->pass.key } };
        request_wait(request, "the change to be committed");
        (void)request_propose(request, &command);
        return false;
    }
    return true;
}

static void member_withdraw_step(struct request *request)
{
    const struct keys_task *task = request->task;

    if (!request_knows_cluster(request) || !keys_withdraw(request, true))
        return;
    if (task->found || task->all)
        request_answer(request, json_pack("{s:i}", "withdrawn", (int)task->count));
    else
        request_refuse(request, ERR_REFUSED, "\"rmctl member keys\" lists them", "there is no invitation \"%s\"",
                       task->id);
}

static void member_new_key_step(struct request *request)
{
    struct keys_task *task = request->task;
    const struct control *control = request->control;
    const struct member *self =
        cluster_member_by_raft(keys_cluster(request), manager_snapshot(control->manager).node->raft_id);
    struct err err = { 0 };

    if (!keys_are_used(request) || !self)
        return;
    if (!task->begun && control->renew_key(control->ctx, &self->keys.key, &task->new_key, &err) < 0) {
        request_fail(request, &err, NULL);
        return;
    }
    task->begun = true;
    if (key_is(&self->keys.key, &task->new_key))
        request_answer(request, json_pack("{s:s}", "key", key_id(&task->new_key).text));
    else
        request_wait(request, "the new key to be committed; raftmgrd completes that by itself");
}

static void secret_rotate_step(struct request *request)
{
    struct keys_task *task = request->task;
    const struct admissions *admissions = &keys_cluster(request)->admissions;
    const struct key *secret = &admissions->secret.key;

    if (!keys_are_used(request) || !keys_read_pass(request, &task->wanted.permit.pass))
        return;
    if (!task->begun)
        task->wanted.former = *secret;
    task->begun = true;
    task->wanted.change = PERMIT_NEW_SECRET;
    if (task->dry_run && !request_try(request, &(struct command){ .kind = COMMAND_PERMIT, .permit = task->wanted }))
        return;
    task->all = true;
    if (!task->dry_run && !keys_withdraw(request, false))
        return;
    if (!task->dry_run && !key_is(secret, &task->wanted.permit.pass.key)) {
        keys_propose(request);
        return;
    }
    for (uint32_t i = 0; i < admissions->permit_count && !task->dry_run; i++)
        if (permit_admits(&admissions->permits[i], clock_wall_us()))
            request_tell_advice(request, "WARNING",
                                advice_anywhere("rmctl member withdraw %s",
                                                shell_word(key_id(&admissions->permits[i].pass.key).text).text),
                                "node %d was left behind, and its former key still admits it. To revoke the key, run",
                                admissions->permits[i].node_id);
    request_answer(request, json_pack("{s:s, s:i}", "secret", key_id(secret).text, "withdrawn", (int)task->count));
}

static const struct argument invite_arguments[] = {
    { ARGUMENT(keys_task, key, TEXT), .needed = true },
    { ARGUMENT(keys_task, answer, TEXT), .needed = true },
    { ARGUMENT(keys_task, expires_s, NUMBER), .needed = true },
    { ARGUMENT(keys_task, once, FLAG) },
    { ARGUMENT(keys_task, witness, FLAG) },
    { ARGUMENT(keys_task, untrusted, FLAG) },
    { ARGUMENT(keys_task, trusted, FLAG) },
    { ARGUMENT(keys_task, replace, TEXT) },
    { .name = NULL },
};

static const struct argument withdraw_arguments[] = {
    { ARGUMENT(keys_task, id, TEXT) },
    { ARGUMENT(keys_task, all, FLAG) },
    { .name = NULL },
};

static const struct argument rotate_arguments[] = {
    { ARGUMENT(keys_task, key, TEXT), .needed = true },
    { ARGUMENT(keys_task, answer, TEXT), .needed = true },
    { ARGUMENT(keys_task, dry_run, FLAG) },
    { .name = NULL },
};

#define KEYS_REQUEST .timeout_ms = REQUEST_QUICK_MS, .task_size = sizeof(struct keys_task)

const struct request_kind requests_keys[] = {
    { .name = "member_keys", .timeout_ms = REQUEST_QUICK_MS, .only_looks = true, .step = member_keys_step },
    { .name = "member_invite",
      KEYS_REQUEST,
      .may_have_secrets = true,
      .arguments = invite_arguments,
      .step = member_invite_step },
    { .name = "member_withdraw", KEYS_REQUEST, .arguments = withdraw_arguments, .step = member_withdraw_step },
    { .name = "member_new_key", KEYS_REQUEST, .harmless = true, .step = member_new_key_step },
    { .name = "secret_rotate",
      KEYS_REQUEST,
      .may_have_secrets = true,
      .arguments = rotate_arguments,
      .step = secret_rotate_step },
    { .name = NULL },
};
