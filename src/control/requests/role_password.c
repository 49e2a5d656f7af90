/*
 * role_password.c - changes the password of raftmgr's role, or of the replication user. See core/trust/password.h.
 *
 * The request offers the password, and begins the change when each data node has it. From there on it only watches.
 */
#include "control/request.h"

#include "base/rand.h"
#include "base/utf8.h"

#define REPLAY_US 5000000 /* how long the answer waits for a standby to replay the change */
#define NOTHING "nothing has changed"
#define FORCE_HINT NOTHING ". With --force, that node fetches the password from another one when it is back"

struct role_password {
    char password[PASSWORD_SIZE]; /* "": one is made */
    char user[NAME_SIZE];         /* "": that of conninfo */
    char superuser[NAME_SIZE];
    char valid_until[NAME_SIZE];
    bool force;
    bool dry_run;
    enum { ROLE_BEGIN, ROLE_OFFER, ROLE_SPREAD, ROLE_START, ROLE_WATCH } step;
    struct command command;
    char other_user[NAME_SIZE]; /* the replication user, if the change is not about it */
    int64_t done_at_us;
};

static const struct argument role_password_arguments[] = {
    { ARGUMENT(role_password, password, TEXT) },
    { ARGUMENT(role_password, user, TEXT) },
    { ARGUMENT(role_password, superuser, TEXT) },
    { ARGUMENT(role_password, valid_until, TEXT) },
    { ARGUMENT(role_password, force, FLAG) },
    { ARGUMENT(role_password, dry_run, FLAG) },
    { .name = NULL },
};

static const struct cluster *role_cluster(const struct request *request)
{
    return manager_snapshot(request->control->manager).cluster;
}

static bool role_takes_part(const struct member *member)
{
    return member->kind == NODE_DATA && !member->being_removed;
}

/* The server of a node that is away may replay the change. If the others are lost then, that node cannot log in. */
static bool role_nodes_are_here(struct request *request)
{
    const struct role_password *task = request->task;
    const struct cluster *cluster = role_cluster(request);

    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++) {
        bool primary = member->node_id == cluster->primary.node_id && !cluster_follows(cluster);
        if (!role_takes_part(member) || request_report(request, member->node_id) || (task->force && !primary))
            continue;
        request_refuse(request, ERR_REFUSED,
                       primary ? NOTHING ": try again when the cluster has a primary" : FORCE_HINT,
                       "node \"%s\" is unreachable", member->name);
        return false;
    }
    return true;
}

static bool role_find_user(struct request *request)
{
    struct role_password *task = request->task;
    const struct member *primary = cluster_member(role_cluster(request), role_cluster(request)->primary.node_id);
    char role[NAME_SIZE] = "";

    if (!primary) {
        request_refuse(request, ERR_REFUSED, NOTHING, "the cluster has no primary");
        return false;
    }
    request->control->user_of(primary->conninfo, role);
    if (!task->user[0])
        (void)text_copy(task->user, sizeof task->user, role);
    task->command.password.change.replication = strcmp(task->user, role) != 0;
    if (strcmp(task->user, primary->replication_user) != 0)
        (void)text_copy(task->other_user, sizeof task->other_user, primary->replication_user);
    if (task->command.password.change.replication && strcmp(task->user, primary->replication_user) != 0)
        request_refuse(request, ERR_USAGE, NOTHING, "\"%s\" is neither raftmgr's role \"%s\" nor its replication user",
                       task->user, role);
    return request->open;
}

static void role_begin(struct request *request)
{
    struct role_password *task = request->task;
    struct command_password *offer = &task->command.password;
    const char *end = task->password + strlen(task->password);

    if (cluster_follows(role_cluster(request)) && (!task->password[0] || task->valid_until[0] || task->superuser[0]))
        request_refuse(request, ERR_REFUSED,
                       "alter the role at the source first. Then give this command only a file with that password",
                       "a standby cluster cannot alter its role, only its password files");
    for (const char *at = task->password; at < end && request->open;)
        if (utf8_is_control(utf8_next(&at, end)))
            request_refuse(request, ERR_USAGE, NOTHING, "the password must be one line without control characters");
    task->command.kind = COMMAND_PASSWORD;
    offer->former = role_cluster(request)->password.offered.id;
    offer->change.id = rand_identity();
    (void)text_copy(offer->change.superuser, NAME_SIZE, task->superuser);
    (void)text_copy(offer->change.valid_until, NAME_SIZE, task->valid_until);
    if (!request->open || !request_try(request, &task->command) || !role_find_user(request) ||
        !role_nodes_are_here(request))
        return;
    if (!task->password[0])
        (void)snprintf(task->password, sizeof task->password, "%016" PRIx64 "%016" PRIx64 "%016" PRIx64,
                       rand_identity(), rand_identity(), rand_identity());
    task->step = ROLE_OFFER;
    if (task->dry_run)
        request_answer(request, json_pack("{s:s, s:b}", "user", task->user, "changed", false));
}

static void role_offer(struct request *request)
{
    struct role_password *task = request->task;

    request_wait(request, "the change to be committed");
    if (role_cluster(request)->password.offered.id != task->command.password.change.id) {
        (void)request_propose(request, &task->command);
        return;
    }
    request->control->offer_password(request->control->ctx, task->user, task->password);
    explicit_bzero(task->password, sizeof task->password);
    (void)text_copy(request->helps, sizeof request->helps, NOTHING);
    request->proposed_us = 0;
    task->command.password.step = PASSWORD_BEGIN;
    task->step = ROLE_SPREAD;
}

static void role_spread(struct request *request)
{
    struct role_password *task = request->task;
    const struct cluster *cluster = role_cluster(request);
    bool ready = cluster_follows(cluster) || (!cluster_fenced(cluster) && cluster->primary.phase == PRIMARY_ACTIVE);

    request_wait(request, "a primary");
    if (!request_try(request, &task->command) || !role_nodes_are_here(request))
        return;
    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++) {
        const struct report *report = role_takes_part(member) ? request_report(request, member->node_id) : NULL;
        if (report && (report->password.offered != task->command.password.change.id || !report->password.checked)) {
            request_wait(request, "node \"%s\" to fetch and check the password", member->name);
            ready = false;
        } else if (report && report->password.refused) {
            request_refuse(request, ERR_REFUSED, NOTHING, "node \"%s\" cannot change the password: %s", member->name,
                           report->password.said);
            return;
        }
    }
    if (!ready)
        return;
    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++) {
        const struct report *report = role_takes_part(member) ? request_report(request, member->node_id) : NULL;
        if (report && report->password.said[0])
            request_tell(request, "WARNING", "node \"%s\": %s", member->name, report->password.said);
    }
    (void)text_copy(request->helps, sizeof request->helps,
                    "the nodes continue by themselves: look at \"rmctl status\"");
    task->step = ROLE_START;
}

/* The servers that some node has not seen to take the password; all, while a node has not begun. */
static uint32_t role_find_behind(const struct request *request)
{
    const struct cluster *cluster = role_cluster(request);
    uint32_t behind = 0;

    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++) {
        const struct report *report = role_takes_part(member) ? request_report(request, member->node_id) : NULL;
        if (report)
            behind |= report->password.current == cluster->password.current.id ? report->password.behind : UINT32_MAX;
    }
    return behind;
}

static void role_answer(struct request *request, uint32_t behind)
{
    const struct role_password *task = request->task;
    const struct cluster *cluster = role_cluster(request);
    json_t *names = json_array();

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        if (!role_takes_part(member) || !(behind >> i & 1))
            continue;
        (void)json_array_append_new(names, json_string(member->name));
        request_tell(request, "WARNING",
                     "the server of node \"%s\" accepts the former password until it has replayed the change. The "
                     "password files follow by themselves",
                     member->name);
    }
    if (cluster_follows(cluster) && behind != 0)
        request_tell(request, "WARNING",
                     "if the source does not have this password, it refuses the nodes: see \"rmctl status\"");
    request_answer(request,
                   json_pack("{s:s, s:b, s:o, s:o}", "user", task->user, "changed", true, "behind", names,
                             "replication_user", task->other_user[0] ? json_string(task->other_user) : json_null()));
}

static void role_watch(struct request *request)
{
    struct role_password *task = request->task;
    const struct cluster *cluster = role_cluster(request);
    const struct member *primary = cluster_member(cluster, cluster->primary.node_id);
    uint32_t behind = role_find_behind(request);

    request_wait(request, "the primary to alter the role");
    if (cluster->password.current.id != task->command.password.change.id) {
        request_refuse(request, ERR_REFUSED, NULL, "another operator has changed the password meanwhile");
        return;
    }
    if (!primary || cluster->password.done_under.no == 0 || (cluster_fenced(cluster) && !cluster_follows(cluster)))
        return;
    if (task->done_at_us == 0)
        task->done_at_us = request->now_us;
    request_wait(request, "each node to log in at node \"%s\" with the new password", primary->name);
    const bool may_end = cluster_follows(cluster) || !(behind >> (primary - cluster->members) & 1);
    if (behind == 0 || (may_end && request->now_us - task->done_at_us >= REPLAY_US))
        role_answer(request, behind);
}

static void role_password_step(struct request *request)
{
    struct role_password *task = request->task;

    if (!request_knows_cluster(request))
        return;
    if (task->step == ROLE_BEGIN)
        role_begin(request);
    if (request->open && task->step == ROLE_OFFER)
        role_offer(request);
    if (request->open && task->step == ROLE_SPREAD)
        role_spread(request);
    if (task->step == ROLE_START && role_cluster(request)->password.current.id == task->command.password.change.id)
        task->step = ROLE_WATCH;
    if (request->open && task->step == ROLE_START) {
        request_wait(request, "the change to be committed");
        (void)request_propose(request, &task->command);
    }
    if (request->open && task->step == ROLE_WATCH)
        role_watch(request);
}

const struct request_kind requests_role_password[] = {
    { .name = "role_password",
      .keeps_safety = true,
      .timeout_ms = REQUEST_LONG_MS,
      .may_have_secrets = true,
      .arguments = role_password_arguments,
      .task_size = sizeof(struct role_password),
      .step = role_password_step },
    { .name = NULL },
};
