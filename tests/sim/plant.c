/* plant.c - planted bugs. See plant.h. */
#include "plant.h"

#include "core/log/codec.h"
#include "core/node/facts/facts.h"
#include "world.h"

static const struct {
    const char *name, *finders;
} plants[PLANT_COUNT] = { [PLANT_NONE] = { "none", "" },
#define PLANT(name, text, finders, what) [PLANT_##name] = { text, finders },
                          PLANTS
#undef PLANT
};

enum plant plant_by_name(const char *name)
{
    for (enum plant plant = PLANT_NONE + 1; plant < PLANT_COUNT; plant++)
        if (strcmp(plants[plant].name, name) == 0)
            return plant;
    return PLANT_NONE;
}

const char *plant_name(enum plant plant)
{
    return plants[plant].name;
}

const char *plant_finders(enum plant plant)
{
    return plants[plant].finders;
}

bool plant_is_found_by(enum plant plant, const char *checker)
{
    const char *at = strstr(plant_finders(plant), checker);

    return at && (at[strlen(checker)] == ' ' || at[strlen(checker)] == '\0');
}

const struct named_profile *plant_profile(enum plant plant)
{
    static const char *const names[PLANT_COUNT] = {
        [PLANT_LEASE_TOO_LONG] = "forks",
        [PLANT_NO_GUARD] = "last-wal",
        [PLANT_FAST_GIVE_UP] = "forks",
        [PLANT_FORGED_REPORTS] = "overrides",
        [PLANT_DOUBLE_VOTE] = "elections",
        [PLANT_LONG_LEASE_FORGOTTEN] = "absences",
        [PLANT_MODULE_LATE] = "thaws",
        [PLANT_MODULE_UNPROVEN] = "thaws",
        [PLANT_NO_DETACH] = "no-wait",
        [PLANT_EARLY_REPORT] = "last-wal",
        [PLANT_FOREIGN_PASSES] = "meddling",
        [PLANT_NO_STAMPS] = "twins",
        [PLANT_NO_SIGNAL] = "autostarts",
        [PLANT_SHORT_MEMORY] = "async",
        [PLANT_RETURNS_UNSEEN] = "takeovers",
        [PLANT_MUTE_SWITCHOVER] = "switchovers",
        [PLANT_NO_FLOOR] = "keepers",
        [PLANT_WIDE_WORD] = "overrides",
        [PLANT_HASTY_FORMAT] = "upgrades",
        [PLANT_LASTING_ADVICE] = "pair",
        [PLANT_FORMER_PASSES] = "replacements",
        [PLANT_OTHER_PASSES] = "replacements",
        [PLANT_ANY_VOLUME] = "volumes",
        [PLANT_LOSS_FORGOTTEN] = "volumes",
        [PLANT_BACKUP_PASSES] = "volumes",
        [PLANT_FOLLOW_DIVERGED] = "forks",
        [PLANT_NO_CHECKPOINT] = "forks",
        [PLANT_ENDLESS_REWIND] = "forks",
        [PLANT_TAIL_TORN] = "tails",
        [PLANT_TAIL_LATE] = "tails",
        [PLANT_TAIL_FOREIGN] = "tails",
        [PLANT_TORN_COUNTS] = "torn",
        [PLANT_WINNER_FORGETS] = "forks",
        [PLANT_LAST_COPY] = "forks",
        [PLANT_FALSE_ALARM] = "forks",
        [PLANT_FRAGILE_RESTARTS] = "last-copies",
        [PLANT_ORDER_UNTOLD] = "unfit",
        [PLANT_LACK_UNTOLD] = "unfit",
        [PLANT_DAMAGE_UNSEEN] = "last-copies",
        [PLANT_UNCOMPARED] = "tables",
        [PLANT_FORCE_CONFIRMS] = "tables",
        [PLANT_UNVERIFIED] = "damage",
        [PLANT_NO_HIGH_WATER] = "damage",
        [PLANT_LENGTH_ONLY] = "rewrites",
        [PLANT_SYMPTOM_RESTARTS] = "one-sided",
        [PLANT_ANY_HOST] = "one-sided-untrusted",
        [PLANT_NO_OFFER] = "one-sided",
        [PLANT_LOSS_UNSEEN] = "one-sided",
        [PLANT_ONE_LINK_BLAMES] = "one-sided",
        [PLANT_NO_WAY_OUT] = "lasting",
        [PLANT_NO_WAIT_ROW] = "lasting",
        [PLANT_ENDLESS_WAIT] = "lasting",
        [PLANT_VAIN_PROMISE] = "lasting",
        [PLANT_NOT_OFF] = "pauses",
        [PLANT_MODULE_LETS_READ] = "thaws",
        [PLANT_ROLL_UNSEEN] = "rolling",
        [PLANT_UNKNOWN_ADVICE] = "pair",
        [PLANT_MARK_RUNS_AHEAD] = "archives",
        [PLANT_REFUSED_IS_THERE] = "archives",
        [PLANT_CLONE_IS_BACKUP] = "archives",
        [PLANT_COPY_RUNS_AHEAD] = "archives",
        [PLANT_NO_BRIDGE] = "bridges",
        [PLANT_GAP_NOT_KEPT] = "full-disks",
        [PLANT_NO_ROOM_MADE] = "full-disks",
        [PLANT_CONTROL_STAYS] = "majors",
        [PLANT_NO_UNDO] = "majors",
        [PLANT_LAGGING_BUILDS] = "majors",
        [PLANT_BUILT_UNSEEN] = "plain-changes",
        [PLANT_BUILT_UNSYNCED] = "plain-changes",
        [PLANT_WAL_NOT_CUT] = "plain-changes",
        [PLANT_OLD_DATA_STAYS] = "plain-changes",
        [PLANT_EARLY_FINISH] = "plain-changes",
        [PLANT_HOLD_UNNAMED] = "plain-changes",
        [PLANT_MAKER_AWAITED] = "majors",
        [PLANT_FOLLOWER_WRITES] = "source",
        [PLANT_PROMOTED_UNSEEN] = "source",
        [PLANT_SOURCE_UNCOMPARED] = "source",
        [PLANT_RESTORE_PASSES] = "source",
        [PLANT_FOLLOWERS_LEVEL] = "source",
        [PLANT_SLOTS_UNAWAITED] = "slots",
        [PLANT_AHEAD_UNNAMED] = "slots",
        [PLANT_LOST_UNNAMED] = "slots",
        [PLANT_WITNESS_TRUSTED] = "untrusted",
        [PLANT_SNAPSHOT_TELLS] = "untrusted",
    };

    return profile_by_name(names[plant] ? names[plant] : "all");
}

bool plant_shows_in_faults(enum plant plant)
{
    const char *finders = plant_finders(plant);

    return finders[0] && finders[strspn(finders, "G123 ")] == '\0' && strcmp(finders, "G11") != 0 &&
           strcmp(finders, "G12") != 0;
}

bool plant_is_caught(enum plant plant)
{
    return plant == PLANT_FORGED_REPORTS || plant == PLANT_EARLY_REPORT || plant == PLANT_TAIL_TORN ||
           plant == PLANT_TAIL_FOREIGN || plant == PLANT_WINNER_FORGETS || plant == PLANT_LAST_COPY;
}

void plant_before_crank(struct host *host)
{
    struct manager *manager = &host->manager;
    struct lease_holder *lease = &manager->node.lease;

    plant_in_rules(host->world->plant);
    switch (host->world->plant) {
    case PLANT_LEASE_TOO_LONG:
        if (lease->end_us != 0 && lease->end_us <= lease->sent_us + lease->length_us)
            lease->end_us += lease->length_us;
        break;
    case PLANT_VOTER_FORGETS:
        manager->voter.start_us = manager->voter.granted_until_us = clock_of(host) - 3600 * SEC;
        break;
    case PLANT_LONG_LEASE_FORGOTTEN:
        /* As the leader, it does not wait for that lease either. */
        manager->lead.away_until_us = 0;
        if (manager->lead.primary_seen_us > clock_of(host))
            manager->lead.primary_seen_us = clock_of(host);
        if (manager->voter.granted_until_us > manager->voter.granted_at_us + manager->cluster.policy.lease_ttl_ms * MS)
            manager->voter.granted_until_us = manager->voter.granted_at_us + manager->cluster.policy.lease_ttl_ms * MS;
        break;
    case PLANT_NO_SIGNS:
        if (host->world->complete)
            manager->lead.primary_seen_us = 0;
        break;
    case PLANT_SHORT_MEMORY:
        if (manager->reported_lsn.lsn.at > 1)
            manager->reported_lsn.lsn.at = 1;
        break;
    case PLANT_FALSE_ALARM:
        manager->node.confirmed.preserved.all = UINT64_MAX;
        break;
    case PLANT_LAST_COPY:
        host->high_water.confirmed = (struct wal_point){ 0 };
        break;
    case PLANT_NO_HIGH_WATER:
        manager->node.high_water.end = (struct wal_point){ 0 };
        manager->node.wal.short_at.at = 0;
        break;
    case PLANT_STALE_START:
        manager->node.hello = manager->cluster.cluster_id != 0;
        break;
    case PLANT_FOREIGN_PASSES:
        /* It also forgets that the server was a primary. */
        if (directory_is_unpermitted(manager->node.directory))
            manager->node.directory = host->directory;
        manager->node.mark_unsaved = false;
        break;
    case PLANT_HASTY_FORMAT:
        for (uint32_t i = 0; i < MEMBERS_MAX && manager->lead.raft.leader; i++)
            manager->lead.releases.others[i].release = release_this;
        break;
    case PLANT_LAGGING_BUILDS:
        manager->node.work.at_seal = manager->cluster.change.at;
        break;
    case PLANT_MAKER_AWAITED:
        memset(manager->lead.absent_since_us, 0, sizeof manager->lead.absent_since_us);
        break;
    case PLANT_STATE_DIFFERS:
        if (host->index == 1 && host->world->complete && manager->cluster.member_count > 0)
            manager->cluster.members[0].priority = 7;
        break;
    default:
        break;
    }
}

/* Forges a report for every silent member: fenced, and with hardly any WAL. */
static void forge_reports(struct host *host, const struct report *true_report)
{
    struct manager *manager = &host->manager;
    struct message forged = { .kind = MESSAGE_REPORT };

    for (uint32_t i = 0; i < manager->cluster.member_count; i++) {
        const struct member *member = &manager->cluster.members[i];
        if (member->kind != NODE_DATA || member->raft_id == true_report->raft_id ||
            member->raft_id == manager->node.raft_id || member->node_id == manager->cluster.primary.node_id)
            continue;
        forged.report = *true_report;
        forged.report.raft_id = member->raft_id;
        forged.report.node_id = member->node_id;
        forged.report.start_no = member->start_no;
        forged.report.fence.directory = forged.report.directory = member->directory;
        forged.report.fence.end.at = 1;
        forged.report.fence.grants_over = false;
        manager_message(manager, member->raft_id, &forged, clock_of(host));
    }
}

void plant_message(struct host *host, uint64_t from_raft_id, const struct message *message)
{
    (void)from_raft_id;
    if (host->world->plant == PLANT_FORGED_REPORTS && message->kind == MESSAGE_REPORT && message->report.fence.data &&
        cluster_fenced(&host->manager.cluster))
        forge_reports(host, &message->report);
}

void plant_action(struct host *host, struct pg_action *action)
{
    if ((host->world->plant == PLANT_WINNER_FORGETS || host->world->plant == PLANT_LAST_COPY) &&
        action->kind == ACT_DETACH)
        alarm_set_standby_back(host);
    if (host->world->plant == PLANT_ROGUE_PROMOTE && action->kind == ACT_CONFIGURE && host->world->complete &&
        host->server.state == SERVER_STANDBY) {
        action->kind = ACT_PROMOTE;
        action->timeline.no = wal_timeline(host->world, host->server.wal) + 1;
    }
    if (host->world->plant == PLANT_FOLLOWER_WRITES && action->kind == ACT_START_STANDBY &&
        cluster_follows(&host->manager.cluster))
        action->kind = ACT_START_PRIMARY;
    /* The planted tails shorten the WAL. They are there for the second line of defence, so they pass this check. */
    if (host->world->plant == PLANT_UNVERIFIED || plant_is_caught(host->world->plant))
        action->position.at = 0;
    if (host->world->plant == PLANT_GAP_NOT_KEPT)
        action->keeps_wal = action->slot_plan.keeps_wal = false;
    if (host->world->plant == PLANT_FAST_GIVE_UP && host->manager.node_plan.why == WHY_PRIMARY_GIVE_UP) {
        action->kind = ACT_STOP;
        action->stop_fast_us = SEC;
    }
}

/* Claims that all WAL is the cluster's own: on the newest timeline, from its beginning. */
static void pass_for_own(const struct cluster *cluster, struct pg_status *seen)
{
    const struct known_timeline *newest = &cluster->known_timelines[cluster->known_timeline_count - 1];

    if (cluster->known_timeline_count == 0 ||
        (!node_timeline_unknown(cluster, seen) && cluster_owns_wal(cluster, &seen->history, seen->timeline)))
        return;
    memset(&seen->history, 0, sizeof seen->history);
    seen->timeline = newest->timeline;
    if (newest->parent.no == 0)
        return;
    seen->history.count = 1;
    seen->history.rows[0].timeline = newest->parent;
    seen->history.rows[0].end = newest->begin.at != 0 ? newest->begin : seen->end;
}

/* pg_last_wal_receive_lsn() and received_tli pass for the end of WAL. */
static void count_torn_record(const struct host *host, struct pg_status *seen)
{
    const struct server *server = &host->server;

    seen->torn_end.at = 0;
    if (seen->state != PG_STANDBY || seen->from_files || !server->received || seen->end.at != server->wal.end ||
        torn_flushed(server) == server->wal.end)
        return;
    seen->end.at = torn_flushed(server);
    if (server->torn.asked.end == 0)
        return;
    seen->timeline.no = wal_timeline(host->world, server->torn.asked);
    wal_history(host->world, server->torn.asked, &seen->history);
}

void plant_look(struct host *host, struct pg_status *seen)
{
    const struct cluster *cluster = &host->manager.cluster;

    switch (host->world->plant) {
    case PLANT_WINNER_FORGETS:
    case PLANT_LAST_COPY:
        alarm_note_status(host, seen);
        break;
    case PLANT_TAIL_LATE:
        if (seen->state == PG_PRIMARY && host->server.late_tail.end != 0 && cluster->primary.phase == PRIMARY_ACTIVE) {
            host->server.wal = host->server.late_tail;
            host->server.late_tail.end = 0;
        }
        break;
    case PLANT_PROMOTED_UNSEEN:
        seen->state = seen->state == PG_PRIMARY && cluster_follows(cluster) ? PG_STANDBY : seen->state;
        break;
    case PLANT_FRAGILE_RESTARTS:
        seen->has_received = false;
        break;
    case PLANT_DAMAGE_UNSEEN:
        seen->unrecoverable.at = 0;
        break;
    case PLANT_TORN_COUNTS:
        count_torn_record(host, seen);
        break;
    case PLANT_NO_DETACH:
        if (seen->state == PG_STANDBY && seen->conf_present && seen->conf.upstream == 0) {
            seen->receiver = seen->receiver_streaming = false;
            seen->end_final = true;
        }
        break;
    case PLANT_EARLY_REPORT:
        if (seen->state == PG_STANDBY && seen->receiver && cluster_fenced(cluster)) {
            seen->receiver = seen->receiver_streaming = false;
            seen->end_final = seen->conf_loaded = true;
            seen->conf.upstream = 0;
            seen->conf.token = cluster->token;
        }
        break;
    case PLANT_FOLLOW_DIVERGED:
        if (seen->state == PG_STANDBY && !cluster_fenced(cluster) && cluster->primary.node_id != host->node_id &&
            seen->conf.upstream == 0 && host->manager.node.primary) {
            seen->timeline = host->manager.node.primary->timeline;
            seen->history = host->manager.node.primary->history;
            seen->end = host->manager.node.primary->end;
        }
        break;
    case PLANT_FOREIGN_PASSES:
        pass_for_own(cluster, seen);
        break;
    case PLANT_OTHER_PASSES:
        seen->system_identifier = SYSTEM_OWN;
        break;
    case PLANT_FORMER_PASSES:
        for (uint32_t i = 0; i < seen->walsender_count; i++)
            seen->walsenders[i].slot_node = 0;
        break;
    case PLANT_START_UNFINISHED:
        if (host->server.present && host->server.incomplete && seen->state == PG_ABSENT) {
            seen->state = PG_STOPPED;
            seen->conf = host->server.conf;
            seen->conf_present = true;
        }
        break;
    default:
        break;
    }
}

void plant_word(const struct world *world, enum command_kind *kind, struct command_override *override)
{
    if (world->plant == PLANT_NO_FLOOR) {
        override->timeline.no = 1;
        override->position.at = 1;
    }
    if (world->plant == PLANT_WIDE_WORD && *kind == COMMAND_WRITE_OFF)
        *kind = COMMAND_ACCEPT_LOSS;
}

const char *plant_advice(const struct world *world, const char *text)
{
    if (world->plant == PLANT_UNKNOWN_ADVICE && strcmp(text, "failover start-alone") == 0)
        return "start-alone";
    if (world->plant == PLANT_HOLD_UNNAMED && strcmp(text, "--commit") == 0)
        return "--go-on";
    if (world->plant != PLANT_LASTING_ADVICE)
        return text;
    if (strcmp(text, "failover start-alone") == 0)
        return "config set start_alone yes";
    return strcmp(text, "config set start_alone ask") == 0 ? NULL : text;
}

/* Proposes the list of slots without the marks by which status names one. */
static void plant_propose_silent_slots(struct host *host, struct command *command, uint64_t ticket)
{
    struct slot_list *list = &command->slots;
    AUTO(buf) encoded = { .max = SNAPSHOT_BYTES_MAX };

    for (struct listed_slot *slot = list->slots; slot < list->slots + list->count; slot++) {
        if (host->world->plant == PLANT_AHEAD_UNNAMED)
            slot->ahead = false;
        else if (slot->fate == FATE_LOST)
            slot->fate = FATE_DROPPED;
    }
    command_encode(command, &encoded);
    group_propose(host, ENTRY_COMMAND, encoded.bytes, encoded.length, ticket);
}

bool plant_drops(struct host *host, const uint8_t *bytes, size_t length, uint64_t ticket)
{
    struct command command;
    struct err err = { 0 };
    enum plant plant = host->world->plant;
    const bool hides_slots = plant == PLANT_AHEAD_UNNAMED || plant == PLANT_LOST_UNNAMED;

    if ((plant != PLANT_MUTE_FENCE && plant != PLANT_MUTE_SWITCHOVER && !hides_slots) ||
        command_decode(bytes, length, &command, &err) < 0)
        return false;
    if (hides_slots && command.kind == COMMAND_SLOTS)
        plant_propose_silent_slots(host, &command, ticket);
    if (hides_slots)
        return command.kind == COMMAND_SLOTS;
    if (plant == PLANT_MUTE_FENCE)
        return command.kind == COMMAND_FENCE;
    return (command.kind == COMMAND_ELECT || command.kind == COMMAND_FENCE) &&
           host->manager.cluster.operation.kind == OPERATION_SWITCHOVER;
}
