/* member_set.c - changes a setting of one member for the whole cluster. */
#include "control/request.h"

#include "base/text.h"
#include "core/settings/member_settings.h"

struct member_set {
    char node_name[NAME_SIZE]; /* name or number */
    char name[NAME_SIZE];
    char value[SETTING_TEXT_SIZE];
    bool dry_run;
    struct command_member_set change; /* `which` is 0 until the arguments are checked */
    char old[SETTING_TEXT_SIZE];
    char wanted[SETTING_TEXT_SIZE]; /* the new value as it is shown */
};

static const struct argument member_set_arguments[] = {
    { ARGUMENT(member_set, node_name, TEXT), .needed = true },
    { ARGUMENT(member_set, name, TEXT), .needed = true },
    { ARGUMENT(member_set, value, TEXT), .needed = true },
    { ARGUMENT(member_set, dry_run, FLAG) },
    { .name = NULL },
};

/* Messages of other members arrive at this member, so its address works. */
static bool member_set_is_reached(const struct report *report)
{
    for (uint32_t i = 0; i < report->reach.count; i++)
        if (report->reach.rows[i].node_id != report->node_id && report->reach.rows[i].known)
            return true;
    return false;
}

/*
 * An address that works is not replaced: a mistake would cut the node off. Nor is the address that a restarted daemon
 * has just named (daemon/membership/addresses.h). False: the request has been refused.
 */
static bool member_set_check_address(struct request *request, const struct member *member, const char *address)
{
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    const struct report *report = request_report(request, member->node_id);

    if (!address[0])
        request_refuse(request, ERR_CONFIG, NULL, "the address is empty: give HOST:PORT");
    else if (report && (member_set_is_reached(report) || !report->hello) && strcmp(address, member->address) != 0)
        request_refuse(request, ERR_REFUSED, "change peer_advertise in its raftmgr.conf, and restart its raftmgrd",
                       report->hello ? "node \"%s\" is reached at its present address"
                                     : "node \"%s\" has restarted with the address of its file",
                       member->name);
    for (uint32_t i = 0; i < cluster->member_count && request->open; i++)
        if (&cluster->members[i] != member && strcmp(cluster->members[i].address, address) == 0)
            request_refuse(request, ERR_REFUSED, NULL, "node \"%s\" has this address", cluster->members[i].name);
    if (request->open)
        request_tell(request, "WARNING",
                     "write this address into the raftmgr.conf of node \"%s\" too: the file counts at the next start "
                     "of its raftmgrd",
                     member->name);
    return request->open;
}

/* False: the request has been refused. */
static bool member_set_begin(struct request *request)
{
    struct member_set *set = request->task;
    const struct member *member = request_find_node(request, set->node_name);
    struct command_member_set *change = &set->change;
    struct err err = { 0 };

    if (!member) {
        request_refuse_node(request, set->node_name);
        return false;
    }
    if (strcmp(set->name, "address") == 0)
        (void)text_copy(set->name, sizeof set->name, "peer_advertise");
    if (member_settings_read(set->name, set->value, change, &err) < 0) {
        request_fail(request, &err,
                     err.code == ERR_CONFIG ? NULL
                                            : "\"rmctl member set --help\" lists the settings that can be changed");
        return false;
    }
    if (change->which == MEMBER_SET_UPSTREAM && !request_check_upstream(request, member, &change->replication.upstream))
        return false;
    if (change->which == MEMBER_SET_ADDRESS && !member_set_check_address(request, member, change->address))
        return false;
    if (change->which == MEMBER_SET_VOTE && change->replication.vote == VOTE_LEARNER)
        request_tell(request, "INFO", "the node still votes while fewer than three other members can");
    struct member wanted = { .priority = change->priority,
                             .manual = change->manual,
                             .replication = change->replication };
    (void)text_copy(wanted.location, sizeof wanted.location, change->location);
    (void)text_copy(wanted.address, sizeof wanted.address, change->address);
    member_settings_get(member, set->name, set->old, sizeof set->old);
    member_settings_get(&wanted, set->name, set->wanted, sizeof set->wanted);
    change->node_id = member->node_id;
    change->raft_id = member->raft_id;
    change->set_version = member->set_version;
    (void)text_print(change->change, sizeof change->change, "%s: %s -> %s", set->name, set->old, set->wanted);
    return true;
}

static void member_set_step(struct request *request)
{
    struct member_set *set = request->task;
    char value[SETTING_TEXT_SIZE];

    if (!request_knows_cluster(request) || (set->change.which == 0 && !member_set_begin(request)))
        return;
    const struct member *member =
        cluster_member_by_raft(manager_snapshot(request->control->manager).cluster, set->change.raft_id);
    if (member)
        member_settings_get(member, set->name, value, sizeof value);
    if (member && strcmp(value, set->wanted) == 0) {
        request_answer(request, json_pack("{s:i, s:s, s:s, s:s, s:s}", "node_id", (int)member->node_id, "node_name",
                                          member->name, "name", set->name, "value", value, "old", set->old));
        return;
    }
    struct command command = { .kind = COMMAND_MEMBER_SET, .member_set = set->change };
    if (set->dry_run) {
        if (request_try(request, &command))
            request_answer(request, NULL);
        return;
    }
    request_wait(request, "the change to be committed");
    (void)request_propose(request, &command);
}

const struct request_kind requests_member_set[] = {
    { .name = "member_set",
      .timeout_ms = REQUEST_QUICK_MS,
      .arguments = member_set_arguments,
      .task_size = sizeof(struct member_set),
      .step = member_set_step },
    { .name = NULL },
};
