/* checks.c - finds the reasons for which a host cannot move. It only computes, from the facts of look.c. */
#include "cli/patroni/move.h"

#include <stdlib.h>

#define DELAY_MAX_MS 30000 /* the move waits so long for a replica to replay the new role */
#define OWN_SLOTS 2        /* raftmgr_archive and raftmgr_rewind */

static void checks_kind(struct move *move)
{
    const json_t *standby = pick(move->seen.cluster.dynamic, "standby_cluster");
    size_t members = move->record.plan.members.count;

    if (strtol(move->seen.version, NULL, 10) < 3)
        report_refusal(move, "patroni_version", "the move needs Patroni 3.0 or later");
    if (move->server.server_version_num < 130000)
        report_refusal(move, "postgresql_version", "raftmgr needs PostgreSQL 13 or later");
    if (pick_flag(move->seen.local, "citus"))
        report_refusal(move, "citus", "raftmgr does not tell a Citus coordinator about failovers");
    if (pick_flag(standby, "host") || pick_flag(standby, "port") || pick_flag(standby, "restore_command"))
        report_refusal(move, "standby_cluster", "this is a standby cluster: create a new one by standby-cluster.md");
    if (members < 2 || members > MEMBERS_MAX)
        report_refusal(move, "members", "the move needs from 2 to %d members, and Patroni has %zu", MEMBERS_MAX,
                       members);
    EACH (member, move->record.plan.members)
        if (!move_matches("+([[:alnum:]._:%-])", member->host))
            report_refusal(move, "members", "the address of %s in Patroni's store is not the name of one host",
                           member->name);
    if (pick_flag(move->seen.config, "restapi.keyfile_password"))
        report_refusal(move, "http_key", "restapi.keyfile has a passphrase, which raftmgrd cannot use: remove it");
}

/* Patroni's own store loses a voter with each replica that moves, and the last replica must still write to it. */
static void checks_store(struct move *move)
{
    const json_t *raft = pick(move->seen.config, "raft");
    size_t members = move->record.plan.members.count;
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
    const char *unit = move->record.unit;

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
static bool checks_streams(const struct move *move, const struct patroni_member *member)
{
    bool is_sent = false;

    EACH (sender, move->server.senders)
        is_sent = is_sent || (move_is(sender->application_name, member->name) && move_is(sender->state, "streaming"));
    if (move_is_self(move, member->name))
        return move->server.streams;
    if (!move_is(member->state, "streaming") && !move_is(member->state, "running"))
        return false;
    return !move_leads(move) || pick_flag(member->tags, "replicatefrom") || is_sent;
}

/* A paused Patroni repairs nothing. */
static const char *checks_repair(const struct move *move)
{
    if (!move->seen.cluster.paused)
        return "repair it with Patroni";
    return move->seen.cluster.plan.given
               ? "Patroni is paused, so repeat this command on each host whose server is down, which starts it"
               : "resume Patroni, and let it repair that";
}

static void checks_member(struct move *move, const struct patroni_member *member)
{
    const char *name = member->name;
    const struct patroni_probe *probe = move_probe(move, name);

    if (!move_leads(move) && !move_is_self(move, member->name) &&
        json_object_get(move->seen.cluster.plan.blocked, name))
        return;
    if (!probe->answers)
        report_refusal(move, "unreachable", "Patroni on %s does not answer at %s: start it, or remove that member",
                       name, member->api_url);
    if (!move_is(move->record.plan.leader, name) && !checks_streams(move, member))
        report_refusal(move, "not_streaming", "%s does not stream: %s", name,
                       pick_flag(member->tags, "nostream") ? "remove its tag nostream" : checks_repair(move));
    if (member->pending_restart || (move_is_self(move, member->name) && move->server.pending))
        report_refusal(move, "pending_restart", "%s has a pending restart: restart it with patronictl", name);
    if (member->scheduled_restart)
        report_refusal(move, "scheduled", "a restart of %s is scheduled: remove it with patronictl flush", name);
}

static bool checks_slot_is_known(const struct move *move, const struct patroni_slot *slot)
{
    const char *name = slot->slot_name;

    EACH (sender, move->server.senders) /* a backup program replays nothing, so it is no member */
        if (sender->pid == slot->active_pid && !sender->is_standby)
            return true;
    EACH_ITEM (matcher, pick(move->seen.cluster.dynamic, "ignore_slots"))
        if ((!pick(matcher, "name") || pick_is(matcher, "name", name)) && !pick_is(matcher, "type", "logical"))
            return true;
    return move_is_member_slot(move, name) || json_object_get(move->record.permanent_slots, name);
}

/* Patroni forgets a member soon after it has stopped. If that one returned and was resumed, it would promote. */
static void checks_forgotten(struct move *move)
{
    const char *user = pick_text(move->seen.config, "postgresql.authentication.replication.username");

    EACH (slot, move->server.slots)
        if (move_leads(move) && move_is(slot->slot_type, "physical") && !slot->temporary &&
            !checks_slot_is_known(move, slot))
            report_refusal(move, "absent_member",
                           "the slot %s may belong to a member whose Patroni is down: start that, drop the slot, or "
                           "add it to Patroni's slots",
                           slot->slot_name);
    EACH (sender, move->server.senders)
        if (move_is(sender->usename, user) && sender->is_standby && !move_member(move, sender->application_name)->given)
            report_setting(move, "server", text_of("standby %s", sender->application_name).text, FATE_LOST,
                           "other_standbys",
                           "it does not move; accept this only if it is no member whose Patroni is down");
}

static void checks_server(struct move *move)
{
    size_t slots = move->server.slots.count + OWN_SLOTS;

    EACH (member, move->record.plan.members)
        slots += !move_is_self(move, member->name);
    if ((int64_t)slots > move->server.max_replication_slots)
        report_refusal(move, "slots", "both managers have slots during the move: raise max_replication_slots to %zu",
                       slots);
    if ((int64_t)move->server.senders.count >= move->server.max_wal_senders)
        report_refusal(move, "slots", "no WAL sender is free: raise max_wal_senders");
    EACH (name, move->server.overridden)
        report_refusal(move, "overridden",
                       "ALTER SYSTEM has set %s to a value that only Patroni's command line overrides: reset it",
                       *name);
    if (!move_leads(move) && !move->server.has_role && move->server.recovery_min_apply_delay > DELAY_MAX_MS)
        report_refusal(move, "delayed",
                       "this delayed replica must first replay raftmgr's role. To create that in advance, run this "
                       "command on the leader with --no-wait, and then with --undo. Begin the move after the delay");
    if (move_leads(move) && move->server.has_role && !move->record.has_password)
        report_refusal(move, "role_exists",
                       "PostgreSQL has a role repmgr already: drop it, or write *:*:*:repmgr:PASSWORD into %s, with "
                       "the owner %s and mode 0600",
                       host_cluster_file(move->cli->cluster, "pgpass").text, move->record.user);
}

void checks_find_refusals(struct move *move)
{
    const struct patroni_member *leader = move_member_in_role(move, "leader");

    checks_kind(move);
    checks_store(move);
    checks_unit(move);
    if (!move_member_in_role(move, "standby_leader")->given &&
        (!leader->given || move_is_self(move, leader->name) == move->server.is_standby))
        report_refusal(move, "no_leader", "Patroni has no leader, or its leader is not the only primary: %s",
                       checks_repair(move));
    if (move->seen.cluster.scheduled_switchover)
        report_refusal(move, "scheduled", "a switchover is scheduled: remove it with patronictl flush");
    EACH (member, move->seen.cluster.members)
        checks_member(move, member);
    checks_forgotten(move);
    checks_server(move);
}
