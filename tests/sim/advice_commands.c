/* advice_commands.c - the commands of rmctl that status may name: when an operator runs them, and what they do. */
#include "advice.h"

#include "core/operate/replace.h"
#include "core/operate/survivor.h"
#include "core/settings/member_settings.h"
#include "member/sight.h"
#include "reinit.h"
#include "world.h"

#define WORDS 3

/* The arguments of a command. Behind them, the sentence goes on. */
struct arguments {
    char words[WORDS][NAME_SIZE];
};

static const struct member *advised_member(const struct advised *advised, const char *name)
{
    return cluster_member_by_name(&advised->host->manager.cluster, name);
}

/* "If db2 is lost, and you did not promote it". The operator cannot know whether a host that is off will return. */
static bool advised_may_start_alone(const struct advised *advised)
{
    struct host *host = advised->host;
    const struct member *awaited = manager_find_awaited(&host->manager, clock_of(host));
    const struct host *other = awaited ? world_host(host->world, awaited->node_id) : NULL;

    return other && (!other->up || !other->joined) && host->epoch == host->world->check.epoch &&
           other->epoch == host->epoch;
}

static bool run_start_alone(const struct advised *advised, const struct arguments *arguments)
{
    (void)arguments;
    if (!advised_may_start_alone(advised))
        return false;
    manager_start_alone(&advised->host->manager, clock_of(advised->host));
    host_turn(advised->host);
    return true;
}

static bool run_config_set(const struct advised *advised, const struct arguments *arguments)
{
    struct host *host = advised->host;
    const struct cluster *cluster = manager_known_cluster(&host->manager); /* which status has shown */
    struct command command = { .kind = COMMAND_POLICY, .policy = { cluster->policy, cluster->policy_version, { 0 } } };
    struct err err = { 0 };

    if (settings_policy_set(&command.policy.policy, arguments->words[0], arguments->words[1], &err) < 0)
        check_fail(host->world, "ADVICE", "status reports a setting that is refused: %s", err.text);
    bool waives =
        command.policy.policy.start_alone == START_ALONE_YES && cluster->policy.start_alone != START_ALONE_YES;
    if (!settings_policy_diff(&cluster->policy, &command.policy.policy, command.policy.change, TEXT_SIZE))
        check_fail(host->world, "ADVICE", "status reports a setting that has this value already: %s", advised->text);
    return (!waives || advised_may_start_alone(advised)) && operator_submit(host, &command);
}

static bool run_member_set(const struct advised *advised, const struct arguments *arguments)
{
    const struct member *member = advised_member(advised, arguments->words[0]);
    struct command command = { .kind = COMMAND_MEMBER_SET };

    if (!member || member_settings_read(arguments->words[1], arguments->words[2], &command.member_set, NULL) < 0) {
        check_fail(advised->host->world, "ADVICE", "status reports a command that is refused: %s", advised->text);
        return false;
    }
    command.member_set.node_id = member->node_id;
    command.member_set.raft_id = member->raft_id;
    command.member_set.set_version = member->set_version;
    return operator_submit(advised->host, &command);
}

static bool run_member_remove(const struct advised *advised, const struct arguments *arguments)
{
    const struct member *member = advised_member(advised, arguments->words[0]);

    if (!member)
        return false; /* the text leaves the node to the operator */
    struct command command = { .kind = COMMAND_REMOVE, .remove = { member->node_id, member->raft_id, false } };
    return operator_submit(advised->host, &command);
}

static bool run_restart(const struct advised *advised, const struct arguments *arguments)
{
    const struct cluster *cluster = &advised->host->manager.cluster;
    const struct member *member = cluster_member(cluster, advised->about->node_id);

    (void)arguments;
    if (!member)
        return false;
    struct command command = { .kind = COMMAND_RESTART_ORDER,
                               .restart_order = { member->node_id, member->raft_id, cluster->token,
                                                  cluster->record_count } };
    return operator_submit(advised->host, &command);
}

static bool run_accept_loss(const struct advised *advised, const struct arguments *arguments)
{
    (void)arguments;
    return advised->host->epoch == advised->host->world->check.epoch &&
           override_give_up_data(advised->host, COMMAND_ACCEPT_LOSS);
}

static bool run_host_off(const struct advised *advised, const struct arguments *arguments)
{
    (void)arguments;
    return words_say_off(advised->host);
}

static bool run_standby_promote(const struct advised *advised, const struct arguments *arguments)
{
    struct host *host = advised->host;
    const struct member *self = cluster_member(&host->manager.cluster, host->node_id);
    const struct sight sight = manager_sight(&host->manager, clock_of(host));
    static struct leader_plan plan; /* large */
    struct command command;

    if (self && host->manager.node.hello && !survivor_is_cut_off(&sight)) {
        manager_plan_as_leader(&host->manager, clock_of(host), &plan);
        enum replace_step step = replace_next_step(&sight, &plan, self, &command);
        return step == REPLACE_CONFIRM ? run_accept_loss(advised, arguments)
                                       : step == REPLACE_PROPOSE && operator_submit(host, &command);
    }
    if (!anew_go_on_alone(host))
        return false;
    host->world->anew.lost_at_us = 0; /* after that loss, the hosts might come back without regard to this advice */
    return true;
}

static bool run_standby_clone(const struct advised *advised, const struct arguments *arguments)
{
    (void)arguments;
    return advised->about == advised->host && rejoin_clone_by_hand(advised->host);
}

static bool run_node_reinit(const struct advised *advised, const struct arguments *arguments)
{
    const struct member *member = advised_member(advised, arguments->words[0]);
    const struct host *node = member ? world_host(advised->host->world, member->node_id) : advised->about;

    return !(member && reinit_clones(&member->reinit)) &&
           reinit_order(advised->host, node, (struct reinit){ 0 }, false);
}

static bool run_change(const struct advised *advised, const struct arguments *arguments)
{
    (void)arguments;
    return changes_follow_advice(advised->host);
}

/* Without a function: the simulator has an operator who does this anyway, or its condition is never true here. */
static const struct {
    const char *words;
    bool (*run)(const struct advised *advised, const struct arguments *arguments);
} commands[] = {
    { "failover start-alone", run_start_alone },
    { "failover accept-loss", run_accept_loss },
    { "failover host-off", run_host_off },
    { "config set", run_config_set },
    { "member set", run_member_set },
    { "member remove", run_member_remove },
    { "member take-back", NULL }, /* takeover.c */
    { "upgrade", run_change },
    { "restore", run_change },
    { "restart", run_restart },
    { "standby promote", run_standby_promote },
    { "standby clone", run_standby_clone },
    { "node reinit", run_node_reinit },
    { "standby register", NULL }, /* removal.c, operator.c */
    { "witness register", NULL },
    { "primary register", NULL },
    { "switchover", NULL },  /* planned.c */
    { "slot forget", NULL }, /* consumers.c */
    { "detach", NULL },
    { "status", NULL }, /* lasting.c */
};

static struct arguments advice_split(const char *text)
{
    static const char between[] = " \"',;:()";
    struct arguments arguments = { 0 };

    for (uint32_t i = 0; i < WORDS; i++) {
        text += strspn(text, between);
        size_t length = strcspn(text, between);
        (void)snprintf(arguments.words[i], NAME_SIZE, "%.*s", (int)length, text);
        text += length;
    }
    return arguments;
}

bool advice_run(const struct advised *advised)
{
    for (size_t i = 0; advised->text && i < ARRAY_LEN(commands); i++) {
        size_t length = strlen(commands[i].words);
        if (strncmp(advised->text, commands[i].words, length) != 0)
            continue;
        const struct arguments arguments = advice_split(advised->text + length);
        if (!commands[i].run || !commands[i].run(advised, &arguments))
            return false;
        check_disturbed(advised->host->world);
        world_trace(advised->host, "operator: has followed the advice: rmctl %.40s", advised->text);
        return true;
    }
    if (advised->text)
        check_fail(advised->host->world, "ADVICE", "status reports a command that is not known: rmctl %.60s",
                   advised->text);
    return false;
}
