/* checks.c - finds the reasons for which a host cannot move. It only computes, from the facts of look.c. */
#include "cli/patroni/move.h"

#include <stdlib.h>

#define DELAY_MAX_MS 30000 /* the move waits so long for a replica to replay the new role */
#define OWN_SLOTS 2        /* raftmgr_archive and raftmgr_rewind */

static void checks_kind(struct move *move)
{
    const json_t *standby = pick(move->seen, "dynamic.standby_cluster");
    size_t members = json_array_size(pick(move->record, "plan.members"));

    if (strtol(pick_text(move->seen, "version"), NULL, 10) < 3)
        report_refusal(move, "patroni_version", "the move needs Patroni 3.0 or later");
    if (pick_number(move->server, "settings.server_version_num", 0) < 130000)
        report_refusal(move, "postgresql_version", "raftmgr needs PostgreSQL 13 or later");
    if (pick_flag(move->seen, "local.citus"))
        report_refusal(move, "citus", "raftmgr does not tell a Citus coordinator about failovers");
    if (pick_flag(standby, "host") || pick_flag(standby, "port") || pick_flag(standby, "restore_command"))
        report_refusal(move, "standby_cluster", "this is a standby cluster: create a new one by standby-cluster.md");
    if (members < 2 || members > MEMBERS_MAX)
        report_refusal(move, "members", "the move needs from 2 to %d members, and Patroni has %zu", MEMBERS_MAX,
                       members);
    EACH_ITEM (member, pick(move->record, "plan.members"))
        if (!move_matches("+([[:alnum:]._:%-])", pick_text(member, "host")))
            report_refusal(move, "members", "the address of %s in Patroni's store is not the name of one host",
                           pick_text(member, "name"));
    if (pick_flag(move->seen, "config.restapi.keyfile_password"))
        report_refusal(move, "http_key", "restapi.keyfile has a passphrase, which raftmgrd cannot use: remove it");
}

/* Patroni's own store loses a voter with each replica that moves, and the last replica must still write to it. */
static void checks_store(struct move *move)
{
    const json_t *raft = pick(move->seen, "config.raft");
    size_t members = json_array_size(pick(move->record, "plan.members"));
    size_t voters = 1;

    EACH_ITEM (partner, pick(raft, "partner_addrs"))
        voters += !json_equal(partner, pick(raft, "self_addr"));
    if (voters > 1 && members > 2 && 2 * (members - 2) >= voters)
        report_refusal(move, "raft_store",
                       "Patroni's built-in Raft store would lose its majority before the last replica has moved");
}

static void checks_unit(struct move *move)
{
    static const char *const dependents[] = { "RequiredBy", "BoundBy", "ConsistsOf", "PropagatesStopTo" };
    const char *unit = move_fact(move, "unit");

    if (!pick_is(move->unit, "KillMode", "process"))
        report_refusal(move, "unit_stop", "a stop of %s would also stop PostgreSQL: give it KillMode=process", unit);
    if (pick_flag(move->unit, "ExecStop") || pick_flag(move->unit, "ExecStopPost"))
        report_refusal(move, "unit_stop", "%s has ExecStop or ExecStopPost, which may stop PostgreSQL: remove that",
                       unit);
    /* systemd reads these two at the unit's start, so the drop-in of the move cannot turn them off. */
    if (pick_flag(move->unit, "RemoveIPC"))
        report_refusal(move, "unit_stop",
                       "a stop of %s would remove PostgreSQL's shared memory: remove RemoveIPC, and restart the unit",
                       unit);
    if (pick_flag(move->unit, "PrivateTmp"))
        report_setting(move, "unit", "PrivateTmp", FATE_LOST, "private_tmp",
                       "PostgreSQL and its archive_command have no /tmp from the move until their next restart");
    if (pick_flag(move->unit, "Transient"))
        report_refusal(move, "unit_stop", "%s is transient, so it could not be started again", unit);
    for (size_t i = 0; i < ARRAY_LEN(dependents); i++)
        if (pick_flag(move->unit, dependents[i]))
            report_refusal(move, "unit_dependents", "a stop of %s would also stop %s: remove that dependency", unit,
                           pick_text(move->unit, dependents[i]));
}

/* Patroni 3.0 calls a replica "running" whether it streams or not, so the leader also asks its server. */
static bool checks_streams(const struct move *move, const json_t *member)
{
    const json_t *sender = pick_row(pick(move->server, "senders"), "application_name", pick_text(member, "name"));

    if (move_is_self(move, member))
        return pick_flag(move->server, "streams");
    if (!pick_is(member, "state", "streaming") && !pick_is(member, "state", "running"))
        return false;
    return !move_leads(move) || pick_flag(member, "tags.replicatefrom") || pick_is(sender, "state", "streaming");
}

/* A paused Patroni repairs nothing. */
static const char *checks_repair(const struct move *move)
{
    if (!pick_flag(move->seen, "dynamic.pause"))
        return "repair it with Patroni";
    return pick(move->seen, SEEN_PLAN ".id")
               ? "Patroni is paused, so repeat this command on each host whose server is down, which starts it"
               : "resume Patroni, and let it repair that";
}

static void checks_member(struct move *move, const json_t *member)
{
    const char *name = pick_text(member, "name");
    const json_t *probe = pick_row(pick(move->seen, "members"), "name", name);

    if (!move_leads(move) && !move_is_self(move, member) &&
        json_object_get(pick(move->seen, SEEN_PLAN ".blocked"), name))
        return;
    if (!pick_is(probe, "patroni", "answers"))
        report_refusal(move, "unreachable", "Patroni on %s does not answer at %s: start it, or remove that member",
                       name, pick_text(member, "api_url"));
    if (!pick_is(move->record, "plan.leader", name) && !checks_streams(move, member))
        report_refusal(move, "not_streaming", "%s does not stream: %s", name,
                       pick_flag(member, "tags.nostream") ? "remove its tag nostream" : checks_repair(move));
    if (pick_flag(member, "pending_restart") || (move_is_self(move, member) && pick_flag(move->server, "pending")))
        report_refusal(move, "pending_restart", "%s has a pending restart: restart it with patronictl", name);
    if (pick_flag(member, "scheduled_restart"))
        report_refusal(move, "scheduled", "a restart of %s is scheduled: remove it with patronictl flush", name);
}

static bool checks_slot_is_known(const struct move *move, const json_t *slot)
{
    const char *name = pick_text(slot, "slot_name");

    EACH_ITEM (sender, pick(move->server, "senders")) /* a backup program replays nothing, so it is no member */
        if (json_equal(pick(sender, "pid"), pick(slot, "active_pid")) && !pick_flag(sender, "is_standby"))
            return true;
    EACH_ITEM (matcher, pick(move->seen, "dynamic.ignore_slots"))
        if ((!pick(matcher, "name") || pick_is(matcher, "name", name)) && !pick_is(matcher, "type", "logical"))
            return true;
    return pick_row(pick(move->record, "plan.members"), "slot", name) ||
           json_object_get(pick(move->record, "permanent_slots"), name);
}

/* Patroni forgets a member soon after it has stopped. If that one returned and was resumed, it would promote. */
static void checks_forgotten(struct move *move)
{
    const char *user = pick_text(move->seen, "config.postgresql.authentication.replication.username");

    EACH_ITEM (slot, pick(move->server, "slots"))
        if (move_leads(move) && pick_is(slot, "slot_type", "physical") && !pick_flag(slot, "temporary") &&
            !checks_slot_is_known(move, slot))
            report_refusal(move, "absent_member",
                           "the slot %s may belong to a member whose Patroni is down: start that, drop the slot, or "
                           "add it to Patroni's slots",
                           pick_text(slot, "slot_name"));
    EACH_ITEM (sender, pick(move->server, "senders"))
        if (pick_is(sender, "usename", user) && pick_flag(sender, "is_standby") &&
            !move_member(move, pick_text(sender, "application_name")))
            report_setting(move, "server", text_of("standby %s", pick_text(sender, "application_name")).text, FATE_LOST,
                           "other_standbys",
                           "it does not move; accept this only if it is no member whose Patroni is down");
}

static void checks_server(struct move *move)
{
    const json_t *settings = pick(move->server, "settings");
    size_t slots = json_array_size(pick(move->server, "slots")) + OWN_SLOTS;

    EACH_ITEM (member, pick(move->record, "plan.members"))
        slots += !move_is_self(move, member);
    if ((int64_t)slots > pick_number(settings, "max_replication_slots", 0))
        report_refusal(move, "slots", "both managers have slots during the move: raise max_replication_slots to %zu",
                       slots);
    if ((int64_t)json_array_size(pick(move->server, "senders")) >= pick_number(settings, "max_wal_senders", 0))
        report_refusal(move, "slots", "no WAL sender is free: raise max_wal_senders");
    EACH_ITEM (name, pick(move->server, "overridden"))
        report_refusal(move, "overridden",
                       "ALTER SYSTEM has set %s to a value that only Patroni's command line overrides: reset it",
                       pick_text(name, ""));
    if (!move_leads(move) && !pick_flag(move->server, "has_role") &&
        pick_number(settings, "recovery_min_apply_delay", 0) > DELAY_MAX_MS)
        report_refusal(move, "delayed",
                       "this delayed replica must first replay raftmgr's role. To create that in advance, run this "
                       "command on the leader with --no-wait, and then with --undo. Begin the move after the delay");
    if (move_leads(move) && pick_flag(move->server, "has_role") && !pick_flag(move->record, "has_password"))
        report_refusal(move, "role_exists",
                       "PostgreSQL has a role repmgr already: drop it, or write *:*:*:repmgr:PASSWORD into %s, with "
                       "the owner %s and mode 0600",
                       host_cluster_file(move->cli->cluster, "pgpass").text, move_fact(move, "user"));
}

void checks_find_refusals(struct move *move)
{
    const json_t *members = pick(move->seen, "cluster.members");
    const json_t *leader = pick_row(members, "role", "leader");

    checks_kind(move);
    checks_store(move);
    checks_unit(move);
    if (!pick_row(members, "role", "standby_leader") &&
        (!leader || move_is_self(move, leader) == pick_flag(move->server, "is_standby")))
        report_refusal(move, "no_leader", "Patroni has no leader, or its leader is not the only primary: %s",
                       checks_repair(move));
    if (pick_flag(move->seen, "cluster.scheduled_switchover"))
        report_refusal(move, "scheduled", "a switchover is scheduled: remove it with patronictl flush");
    EACH_ITEM (member, members)
        checks_member(move, member);
    checks_forgotten(move);
    checks_server(move);
}
