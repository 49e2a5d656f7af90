/*
 * settings.c - lists each of Patroni's settings with what becomes of it.
 *
 * The report gets no values, because any parameter, command or unknown key can contain a password.
 */
#include "cli/patroni/move.h"

#include "base/text.h"
#include "pg/files/settings_text.h"

enum where { LOCAL = 1, DYNAMIC = 2, BOTH = LOCAL | DYNAMIC };

struct rule {
    enum where where;
    const char *keys;
    enum fate fate;
    const char *accept;
    const char *text;
};

static const struct rule rules[] = {
#define CARRIED(where, keys, text) { where, keys, FATE_CARRIED, NULL, text },
#define UNNEEDED(where, keys, text) { where, keys, FATE_UNNEEDED, NULL, text },
#define LOST(where, keys, accept, text) { where, keys, FATE_LOST, accept, text },
#include "cli/patroni/settings.def"
};

static struct rule settings_find_rule(const char *key)
{
    for (size_t i = 0; i < ARRAY_LEN(rules); i++)
        if (move_matches(rules[i].keys, key))
            return rules[i];
    if (move_matches("postgresql.@(parameters|pg_hba|pg_hosts|pg_ident)_@(primary|replica|standby_leader)?(.*)", key))
        return (struct rule){ BOTH, NULL, FATE_LOST, key, "each host keeps its present value when its role changes" };
    return (struct rule){ BOTH, NULL, FATE_LOST, key, "rmctl does not know this key" };
}

static struct rule settings_unneeded(const char *why)
{
    return (struct rule){ .fate = FATE_UNNEEDED, .text = why };
}

/* Debian's script for a new replica only wraps pg_basebackup. */
static bool settings_is_plain_copy(const json_t *server, const char *method)
{
    return strcmp(method, "basebackup") == 0 ||
           strstr(pick_text(json_object_get(server, method), "command"), "/pg_clonecluster_patroni");
}

/* Finds the rule for the list of clone methods, and for the sections that describe them under names of their own. */
static bool settings_judge_method(const struct move *move, const char *key, struct rule *ret)
{
    const json_t *server = pick(move->seen.config, "postgresql");
    const json_t *methods =
        pick(server, pick(server, "create_replica_methods") ? "create_replica_methods" : "create_replica_method");
    bool is_list = move_matches("postgresql.create_replica_method?(s)", key);
    bool found = is_list;
    bool plain = true;

    EACH_ITEM (method, methods) {
        const char *name = pick_text(method, "");
        if (is_list || (!ret->keys && move_matches(text_of("postgresql.%s.*", name).text, key))) {
            found = true;
            plain = plain && settings_is_plain_copy(server, name);
        }
    }
    if (found)
        *ret = plain ? settings_unneeded("raftmgr clones with pg_basebackup too")
                     : settings_find_rule("postgresql.create_replica_methods");
    return found;
}

/* Whether the section of this key also has a member with that name. */
static bool settings_has_beside(const json_t *part, const char *key, const char *name)
{
    return pick(part, text_of("%.*s.%s", (int)(strrchr(key, '.') - key), key, name).text) != NULL;
}

/* Patroni takes recovery_conf as a whole from one place: its parameters, the local file or the dynamic settings. */
static bool settings_is_replaced(const struct move *move, const char *key)
{
    return move_matches("postgresql.recovery_conf.*", key) && !pick(move->seen.config, key);
}

/* Whether this key declares a permanent slot with the name of a member's slot. */
static bool settings_is_member_slot(const struct move *move, const char *key)
{
    EACH (member, move->record.plan.members)
        if (move_matches(text_of("?(permanent_?(replication_))slots.%s?(.*)", member->slot).text, key))
            return true;
    return false;
}

/* A health check can select by a tag of the operator's own even if that is false or 0. */
static bool settings_is_off(const struct move *move, const char *key, const json_t *value)
{
    const json_t *mode = pick(move->seen.config, "watchdog.mode");

    if (move_matches("tags.!(clonefrom|nostream|sync_priority)", key))
        return json_is_null(value);
    return !pick_flag(mode && move_matches("watchdog.*", key) ? mode : value, "");
}

/* `carried` is the rule for a value that raftmgr has too. */
static struct rule settings_judge_sites(const struct move *move, const char *mode, struct rule carried)
{
    static const char name[] = "synchronous_cross_site";
    const bool is_remote = text_is_same(mode, "remote_only") || text_is_same(mode, "prefer_remote");
    bool has_site = false;

    EACH (member, move->seen.cluster.members)
        has_site = has_site || member->site[0];
    if (!has_site || !pick_flag(move->seen.cluster.dynamic, "synchronous_mode"))
        return settings_unneeded("Patroni ignores it without sites and synchronous_mode");
    if (is_remote && !move->record.plan.crosses_sites)
        return (struct rule){ DYNAMIC, NULL, FATE_LOST, name,
                              "any standby will confirm commits, unless each member has a site, and a standby without "
                              "nosync has another one than the leader" };
    if (text_is_same(mode, "prefer_remote") && move_is(move->record.plan.durability, "strict"))
        return (
            struct rule){ DYNAMIC, NULL, FATE_LOST, name,
                          "strict commits will wait for a standby at another site, even while only local ones run" };
    if (text_is_same(mode, "balanced"))
        return (
            struct rule){ DYNAMIC, NULL, FATE_LOST, name,
                          "any standby will confirm commits: consider synchronous_locations = other after the move" };
    if (text_is_same(mode, "local_only") || text_is_same(mode, "prefer_local"))
        return (struct rule){ DYNAMIC, NULL, FATE_LOST, NULL, "the fastest standbys confirm commits, at any site" };
    return carried;
}

static struct rule settings_judge(const struct move *move, enum where where, const char *key, const json_t *value)
{
    struct rule rule = settings_find_rule(key);

    if (settings_judge_method(move, key, &rule))
        return rule;
    if (!rule.keys && move_matches("postgresql.*.*", key) && settings_has_beside(move->seen.config, key, "command"))
        return settings_unneeded("create_replica_methods does not list this method");
    if (!rule.keys)
        return rule;
    if (move_matches("*slots.*.*", key) && settings_has_beside(move->seen.cluster.dynamic, key, "plugin"))
        return (struct rule){ .fate = FATE_LOST, .text = "the slot stays, but raftmgr copies only failover slots" };
    if (!(rule.where & where) || settings_is_replaced(move, key))
        return settings_unneeded("Patroni ignores it in this place");
    if (settings_is_member_slot(move, key))
        return settings_unneeded("the move drops this slot of a member, who gets one of raftmgr");
    if (strcmp(key, "synchronous_cross_site") == 0)
        return settings_judge_sites(move, pick_text(value, ""), rule);
    if (strcmp(key, "tags.sync_priority") == 0 && pick_number(value, "", 1) <= 1)
        return settings_find_rule("tags.nosync");
    if (strcmp(key, "restapi.verify_client") == 0 && !pick_is(value, "", "required"))
        return settings_find_rule("restapi.allowlist");
    if (rule.fate == FATE_LOST && settings_is_off(move, key, value))
        return settings_unneeded("it is off");
    return rule;
}

/* pg_basebackup's options may also be a list of names and one-member objects. */
static void settings_walk(struct move *move, enum where where, const char *key, json_t *value)
{
    const char *name;
    json_t *member;

    if (json_object_size(value) > 0 && strcmp(key, "bootstrap.dcs") != 0) {
        json_object_foreach (value, name, member)
            if (strcmp(name, PLAN_KEY) != 0)
                settings_walk(move, where, text_of("%s%s%s", key, key[0] ? "." : "", name).text, member);
    } else if (json_is_array(value) && strcmp(key, "postgresql.basebackup") == 0) {
        EACH_ITEM (option, value)
            settings_walk(move, where, json_is_string(option) ? text_of("%s.%s", key, pick_text(option, "")).text : key,
                          option);
    } else if (key[0]) {
        const struct rule rule = settings_judge(move, where, key, value);
        report_setting(move, where == LOCAL ? "local" : "dynamic", key, rule.fate, rule.accept, rule.text);
    }
}

static void settings_lose(struct move *move, const char *name, const char *text)
{
    report_setting(move, "server", name, FATE_LOST, name, text);
}

/* Lists the losses that follow from several settings, or from the state of the server. */
static void settings_list_effects(struct move *move)
{
    const struct patroni_server *server = &move->server;
    bool has_mode = pick_flag(move->seen.cluster.dynamic, "synchronous_mode");
    bool strict = move_is(move->record.plan.durability, "strict");

    if (move_matches("require?(d)", pick_text(move->seen.config, "watchdog.mode")) || move->record.has_watchdog)
        settings_lose(move, "watchdog", settings_find_rule("watchdog.mode").text);
    if (strict && !has_mode)
        settings_lose(move, "synchronous_standby_names",
                      "commits keep waiting, but for any standby without nosync, and for no other program");
    if (!has_mode && move_is(move->record.plan.durability, "quorum"))
        report_effect(move,
                      "Commits will wait for a standby, so that a failover loses none. Each takes longer by a round "
                      "trip and the standby's flush, and they pause for some seconds if the last standby fails. "
                      "To keep them asynchronous, first run \"patronictl edit-config -s synchronous_mode=false\".");
    if (move_is(move->record.plan.durability, "async"))
        report_effect(move, "Commits stay asynchronous, as chosen by synchronous_mode, synchronous_commit or nosync. A "
                            "failover can lose the last ones.");
    if (strict && has_mode && move->record.plan.synchronous_count > 1)
        settings_lose(move, "synchronous_node_count",
                      "strict commits wait for all of this number, whereas Patroni continues with one standby");
    if ((strict || has_mode) && move_matches("@(off|local)", server->synchronous_commit))
        settings_lose(move, "synchronous_commit", "raftmgr turns it on; set it for a role or a database instead");
    if (server->server_version_num < 140000 && pick_flag(move->seen.config, "postgresql.recovery_conf.restore_command"))
        settings_lose(move, "restore_command", "with PostgreSQL 13, raftmgr uses it only for rewinds");
    if (!server->logging_collector && strstr(server->log_destination, "stderr"))
        report_setting(move, "server", "log", FATE_LOST, NULL,
                       "it moves from Patroni's output to raftmgr-server.log in the data directory, which nothing "
                       "rotates: set server_log_file or logging_collector");
}

static void settings_list_logical_slots(struct move *move)
{
    const struct patroni_server *server = &move->server;
    const char *remedy =
        server->server_version_num / 10000 >= FAILOVER_SLOTS_MAJOR ? "convert it" : "load " SLOTS_EXTENSION;

    EACH (slot, move->server.slots)
        if (move_is(slot->slot_type, "logical") && !slot->failover && !slot->temporary &&
            !strstr(server->shared_preload_libraries, SLOTS_EXTENSION))
            report_setting(move, "server", text_of("slot %s", slot->slot_name).text, FATE_LOST, "logical_slots",
                           text_of("a failover loses it, and a switchover is refused, until you "
                                   "%s: see logical-replication.md",
                                   remedy)
                               .text);
}

void settings_classify(struct move *move)
{
    settings_walk(move, LOCAL, "", move->seen.local);
    settings_walk(move, DYNAMIC, "", move->seen.cluster.dynamic);
    service_list_losses(move);
    settings_list_effects(move);
    settings_list_logical_slots(move);
    health_list_losses(move);
}
