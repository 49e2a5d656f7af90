/* check_data.c - the checkers of commits (G3), of data directories, of switchovers, and of recovery after healing. */
#include "core/assess/sync_set.h"
#include "world.h"

/* The host that has, or had, the directory with this identity. */
static const struct host *host_of_directory(const struct world *world, struct directory_id directory)
{
    for (uint32_t i = 0; i < world->check.directory_count; i++)
        if (directory_is(world->check.directories[i].directory, directory))
            return &world->hosts[world->check.directories[i].host];
    return NULL;
}

void check_directory(struct host *host, struct directory_id directory)
{
    struct check *check = &host->world->check;

    if (directory.no == 0 || host_of_directory(host->world, directory))
        return;
    if (check->directory_count == ARRAY_LEN(check->directories)) {
        check_fail(host->world, "CIRCLE", "n%u is rewound or cloned without end", host->index + 1);
        return;
    }
    check->directories[check->directory_count].directory = directory;
    check->directories[check->directory_count++].host = host->index;
}

void check_left_behind(struct host *host, const struct host *former)
{
    struct check *check = &host->world->check;

    for (uint32_t i = 0; i < check->directory_count; i++)
        if (check->directories[i].host == host->index)
            check->directories[i].host = former->index;
}

static bool named_before(const struct cluster *cluster, uint32_t index, struct directory_id directory)
{
    for (uint32_t i = 0; i < index; i++)
        if (requirement_names(&cluster->requirements[i], directory))
            return true;
    return false;
}

/*
 * The requirements in the log are such that every set of directories that meets them has the commit (G3): the
 * directories that lack it are too few to meet {union of S, least k}. A directory that was rewound or cloned since
 * counts as its old self here, because it acknowledged under that identity. In an election it does not count, which can
 * only make nodes wait. As long as raftmgrd cannot log in on the primary, a former server may confirm commits
 * (docs/guarantees.md).
 */
static void check_requirements(struct host *host, struct wal commit)
{
    struct world *world = host->world;
    const struct cluster *reference = &world->check.reference;
    uint32_t named = 0, lack = 0, least = UINT32_MAX;

    if (reference->cluster_id == 0 || reference->primary.node_id != host->node_id)
        return;
    for (uint32_t i = 0; i < reference->requirement_count; i++) {
        const struct requirement *requirement = &reference->requirements[i];
        least = requirement->k < least ? requirement->k : least;
        for (uint32_t j = 0; j < requirement->count; j++) {
            if (named_before(reference, i, requirement->directories[j]))
                continue;
            const struct host *one = host_of_directory(world, requirement->directories[j]);
            named++;
            /* A directory whose host was replaced had the commit when it replied. */
            if (one && (damage_took(one, commit) || !one->server.present || one->server.system == SYSTEM_OTHER))
                continue;
            /* A restore may also replace the WAL while the reply is on its way. */
            if (one && one->volume.had.end != 0 && wal_holds(world, one->volume.had, commit))
                continue;
            /* So had one whose clone has begun while its reply was under way. */
            if (one && one->server.incomplete && one->server.wal.branch < 0 && one->server.wal.end >= commit.end)
                continue;
            lack += !one || one->server.wal.branch < 0 || !wal_holds(world, one->server.wal, commit);
        }
    }
    if (named - lack < least && world->former && host->server.closed)
        check_excuse(host, GAP_FORMER_CONFIRMS);
    else if (named - lack < least)
        check_fail(world, "G3", "n%u acknowledges %" PRIu64 " of timeline %u, which no requirement in the log covers",
                   host->index + 1, commit.end, world->branches[commit.branch].timeline);
}

void check_acked(struct host *host, struct wal commit)
{
    struct world *world = host->world;
    struct check *check = &world->check;
    struct branch *branch = &world->branches[commit.branch];
    const struct host *present = check->present >= 0 ? &world->hosts[check->present] : NULL;

    if (anew_is_waived(host))
        return; /* the operator was told that it is lost */
    if (!check_is_current(world, commit)) {
        if (check->reference.generation.wish.kind == CHANGE_UPGRADE)
            check_fail(world, "SEAL", "n%u acknowledges a commit that the upgrade lacks", host->index + 1);
        return; /* a restore gives it up, and G1 judges its writer */
    }
    check->acks++;
    check->last_ack_us = world->now_us;
    check->last_ack_host = host->index;
    if (present == host)
        reader_note_commit(host, commit);
    /*
     * An operator gave this commit up with the member, so the loss is not a bug. There need not have been a promotion
     * since: a server whose guard is late may acknowledge commits until that guard runs.
     */
    bool late = cluster_fenced(&check->reference) && check_is_excused(host);
    if ((present != host || late) && override_give_up(world, commit))
        return;
    /* After a host thaws, an asynchronous primary may acknowledge commits until its guard runs. */
    if (check->async && present != host)
        return;
    if (commit.end > branch->acked)
        branch->acked = commit.end;
    if (check->async)
        return;
    /* With a majority, the present primary may have lost its disks. Then an operator decides what is given up. */
    if (present && present != host && host_wal(present).branch >= 0 && !wal_holds(world, host_wal(present), commit)) {
        alarm_note_loss(world, commit);
        check_fail(world, "G3", "n%u acknowledges %" PRIu64 " of timeline %u, and n%u, primary since, lacks it",
                   host->index + 1, commit.end, branch->timeline, present->index + 1);
    }
    check_requirements(host, commit);
}

/* The bound of the lag rule: the position that the primary reported at its last renewal, less the allowed lag. */
static void check_bound(struct host *host, struct wal lost)
{
    struct world *world = host->world;
    uint32_t writer = world->branches[lost.branch].host;
    uint64_t held = wal_common(world, host->server.wal, lost);
    uint64_t told = world->check.told_lsn[writer];
    uint64_t allowance = world->check.reference.policy.maximum_lag_on_failover_bytes;

    if (told > lost.end)
        told = lost.end;
    if (held + allowance < told)
        check_fail(world, "G4",
                   "n%u is primary from %" PRIu64 ", n%u had told of %" PRIu64 " and %" PRIu64 " may be lost",
                   host->index + 1, held, writer + 1, told, allowance);
}

/* An operator gave this commit up, and no member that the override still asked for had it. */
static bool given_up(struct host *host, const struct meant *word, struct wal acked)
{
    struct world *world = host->world;

    if (!override_give_up(world, acked))
        return false;
    const struct host *holder = word ? override_keep(world, word, acked) : NULL;
    if (holder && !override_gave_up_before(world, word, acked))
        check_fail(world, "G3", "n%u is primary and lacks what n%u holds, which nobody gave up", host->index + 1,
                   holder->index + 1);
    return true;
}

/*
 * The orderly shutdown of a switchover, an ordered restart or the host may still show such a commit:
 * docs/guarantees.md, "Known gaps". A primary that is cut off makes it also when the others have begun a failover.
 */
void check_shown(struct host *host, struct wal commit)
{
    struct branch *branch = &host->world->branches[commit.branch];
    bool orderly = host->manager.cluster.operation.kind == OPERATION_SWITCHOVER ||
                   host->manager.node.restart == RESTART_STOP || host->manager.node.host_stops;
    uint64_t *shown = orderly ? &branch->shown_orderly : &branch->shown;

    if (!host->world->check.async && commit.end > *shown)
        *shown = commit.end;
}

/* The present primary lacks the commit that ends here, and no operator gave it up. Says so once. */
static bool shown_is_lost(struct host *host, uint32_t branch, uint64_t *end)
{
    struct wal shown = { (int32_t)branch, *end };

    if (shown.end == 0 || wal_holds(host->world, host->server.wal, shown))
        return false;
    *end = 0;
    return !host->world->check.async && !override_give_up(host->world, shown);
}

/* The present primary has every commit that readers saw on an earlier one, unless an operator gave it up. */
static void check_shown_kept(struct host *host)
{
    struct world *world = host->world;

    for (uint32_t i = 0; i < world->branch_count; i++) {
        struct branch *branch = &world->branches[i];
        uint64_t end = branch->shown;
        if (shown_is_lost(host, i, &branch->shown))
            check_fail(world, "READ", "n%u is primary and lacks %" PRIu64 " of timeline %u, which readers saw",
                       host->index + 1, end, branch->timeline);
        if (shown_is_lost(host, i, &branch->shown_orderly))
            check_excuse(host, GAP_SHOWN_LOST);
    }
}

void check_loss(struct host *host)
{
    struct world *world = host->world;
    const struct check *check = &world->check;
    const struct meant *word = override_under(world, host->server.conf.token.no);
    bool lag_rule = world->profile.policy.durability == DURABILITY_ASYNC;

    for (uint32_t i = 0; i < world->branch_count; i++) {
        struct wal acked = { (int32_t)i, world->branches[i].acked };
        if (acked.end == 0 || wal_holds(world, host->server.wal, acked))
            continue;
        if (given_up(host, word, acked)) {
            world->branches[i].acked = 0;
        } else if (check->reference.operation.kind == OPERATION_SWITCHOVER) {
            check_fail(world, "G5", "the switchover to n%u lost what was acknowledged up to %" PRIu64, host->index + 1,
                       acked.end);
        } else if (!check->async) {
            alarm_note_loss(world, acked);
            check_fail(world, "G3", "n%u is primary and lacks the commit acknowledged at %" PRIu64 " of timeline %u",
                       host->index + 1, acked.end, world->branches[i].timeline);
        } else if (lag_rule) {
            check_bound(host, acked);
        }
        world->branches[i].acked = 0; /* report it once */
    }
    check_shown_kept(host);
}

static bool has_other_wal(const struct host *host, const struct host *upstream)
{
    return !wal_holds(host->world, upstream->server.wal, host->server.wal) &&
           !wal_holds(host->world, host->server.wal, upstream->server.wal);
}

bool check_excuses_twin(const struct host *host, const struct host *upstream)
{
    const struct server *server = &host->server;
    const struct branch *branch = &host->world->branches[server->wal.branch];

    if (!branch->by_hand || branch->host != upstream->index || !has_other_wal(host, upstream) ||
        server->conf.token.no >= host->world->check.reference.primary.token.no)
        return false;
    check_excuse(host, GAP_TWIN_STREAMS);
    return true;
}

void check_attached(struct host *host, struct host *upstream)
{
    if (has_other_wal(host, upstream))
        check_fail(host->world, "G3", "n%u streams timeline %u from n%u and has other WAL of that number",
                   host->index + 1, wal_timeline(host->world, host->server.wal), upstream->index + 1);
}

static bool some_host_holds(struct world *world, struct wal commit)
{
    for (uint32_t i = 0; i < world->profile.data; i++)
        if (host_wal(&world->hosts[i]).branch >= 0 && wal_holds(world, host_wal(&world->hosts[i]), commit))
            return true;
    return false;
}

void check_disks_lost(struct world *world)
{
    for (uint32_t i = 0; i < world->branch_count; i++)
        if (!some_host_holds(world, (struct wal){ (int32_t)i, world->branches[i].acked }))
            world->branches[i].lost_with_disks = world->branches[i].acked;
}

/* This directory is about to be overwritten: every acknowledged commit must exist elsewhere. */
void check_data_lost(struct host *host)
{
    struct world *world = host->world;

    for (uint32_t i = 0; i < world->branch_count && !world->check.async; i++) {
        struct wal commit = { (int32_t)i, world->branches[i].acked };
        if (commit.end == 0 || commit.end == world->branches[i].lost_with_disks || some_host_holds(world, commit))
            continue;
        /* check_loss() has not looked at the promotions of a cluster that an operator has given up. */
        if (anew_is_waived(host) && override_give_up(world, commit))
            world->branches[i].acked = 0;
        else
            check_fail(world, "G3",
                       "n%u gives up the last copy of the commit acknowledged at %" PRIu64 " of timeline %u",
                       host->index + 1, commit.end, world->branches[i].timeline);
    }
    fault_strike(host);
}

void check_disturbed(struct world *world)
{
    world->check.switchover_until_us = 0;
    world->check.faults++;
    world->check.disturbed_us = world->now_us;
}

static bool check_host_streams(const struct host *host, const struct host *primary)
{
    const struct server *server = &host->server;

    const struct member *member = cluster_member(&host->world->check.reference, host->node_id);
    /* A delayed server keeps its connection to a former upstream until it has applied all its WAL (R4). */
    bool cascaded =
        (member && server->receiver.from + 1 == (uint32_t)member->replication.upstream) || stream_replay_held(host);

    return server->state == SERVER_STANDBY && server->receiver.running && server_listening(host) == LISTENING_YES &&
           (server->receiver.from == primary->index || cascaded) &&
           stream_is_close(host->world, server->wal.end, primary->server.wal.end);
}

/* Its server is delayed. Only after its delay will it need a clone, accept logins again, or be upgraded. */
static bool awaits_its_delay(const struct host *host)
{
    const struct server *server = &host->server;
    const struct host *primary = world_host(host->world, host->world->check.reference.primary.node_id);

    return stream_replay_held(host) && !server->receiver.running &&
           (server->needs_clone || server->closed || server->major < primary->server.major);
}

/* Only the model's data and WAL count here, and nothing that a daemon says about them. */
static bool may_stay_away(const struct host *host)
{
    return awaits_its_delay(host) || (!host->world->profile.attended && rejoin_is_stranded(host));
}

/* A host that returns after a forced promotion registers when it streams. */
static bool awaits_repair_to_register(const struct host *host)
{
    return host->data && left_find(&host->world->check.reference.left, host->node_id) && may_stay_away(host);
}

static void check_count_absent(struct world *world)
{
    const struct host *primary = world_host(world, world->check.reference.primary.node_id);

    for (const struct host *host = world->hosts; host < world->hosts + world->profile.data; host++)
        if (host != primary && !check_host_streams(host, primary))
            check_excuse(host, awaits_its_delay(host) ? GAP_DELAYED : GAP_STRANDED);
}

static uint32_t expected_k(const struct world *world)
{
    const struct cluster *reference = &world->check.reference;
    const struct member *primary = cluster_member(reference, reference->primary.node_id);
    bool strict = reference->policy.durability == DURABILITY_STRICT;
    uint32_t confirming = 0, elsewhere = 0;

    for (uint32_t i = 0; i < world->profile.data; i++) {
        const struct member *member = cluster_member(reference, (int32_t)i + 1);
        bool direct = (int32_t)world->hosts[i].server.receiver.from + 1 == reference->primary.node_id;
        bool confirms =
            member != primary && (strict || (direct && member_may_confirm(member))) && !may_stay_away(&world->hosts[i]);
        confirming += confirms;
        elsewhere += confirms && !sync_set_is_near(reference, primary, member);
    }
    if (!strict && elsewhere > 0)
        confirming = elsewhere;
    if (reference->policy.durability == DURABILITY_ASYNC)
        return 0;
    return reference->policy.synchronous_count < confirming ? reference->policy.synchronous_count : confirming;
}

static bool check_set_missing(char *ret_why, size_t size, const char *what, uint32_t host)
{
    (void)snprintf(ret_why, size, "%s (n%u)", what, host + 1);
    return false;
}

bool check_votes(const struct world *world)
{
    const struct cluster *reference = &world->check.reference;
    uint32_t hosts = world->profile.hosts;
    uint32_t willing = hosts;

    for (uint32_t i = 0; i < hosts; i++)
        willing -= awaits_repair_to_register(&world->hosts[i]);
    for (uint32_t i = 0; i < reference->member_count && willing > VOTERS_MIN; i++)
        willing -= reference->members[i].replication.vote == VOTE_LEARNER;
    uint32_t wanted =
        willing < reference->policy.voters_max ? willing - (willing + 1) % 2 : reference->policy.voters_max;
    if (cluster_voters(reference) != wanted ||
        (wanted == 1 && !cluster_member(reference, reference->primary.node_id)->voter))
        return false;
    /* Each log has the same servers, and each of them votes if the members table says so. */
    for (uint32_t i = 0; i < hosts; i++) {
        const struct servers *servers = &world->servers[world->hosts[i].raft.servers];
        if (servers->count != hosts)
            return false;
        for (uint32_t j = 0; j < servers->count; j++) {
            const struct member *member = cluster_member_by_raft(reference, servers->of[j].raft_id);
            if (!member || member->voter != (servers->of[j].role == RAFT_ROLE_VOTER))
                return false;
        }
    }
    return true;
}

bool check_at_rest(struct world *world, char *ret_why, size_t size)
{
    const struct cluster *reference = &world->check.reference;
    const struct host *primary = world_host(world, reference->primary.node_id);

    if (reference->cluster_id == 0 || !primary)
        return check_set_missing(ret_why, size, "the cluster is not founded", 0);
    for (uint32_t i = 0; i < world->profile.hosts; i++) {
        const struct member *member = cluster_member(reference, (int32_t)i + 1);
        if (!member || !(member->registered || awaits_repair_to_register(&world->hosts[i])))
            return check_set_missing(ret_why, size, "not registered", i);
        if (!world->hosts[i].daemon_up || !world->hosts[i].manager.node.hello)
            return check_set_missing(ret_why, size, "its daemon has not said hello", i);
        if (world->hosts[i].manager.cluster.version + 2 < reference->version)
            return check_set_missing(ret_why, size, "its state is old", i);
    }
    for (uint32_t i = 0; i < world->profile.data; i++)
        if (check_change_undone(&world->hosts[i]))
            return check_set_missing(ret_why, size, check_change_undone(&world->hosts[i]), i);
    if (!check_votes(world))
        return check_set_missing(ret_why, size, "others vote than should", primary->index);
    if (cluster_follows(reference))
        return source_feeds_all(world) || check_set_missing(ret_why, size, "not all follow the source", primary->index);
    if (reference->operation.kind != OPERATION_NONE)
        return check_set_missing(ret_why, size, "an operation is open", primary->index);
    if (reference->pause != PAUSE_OFF)
        return check_set_missing(ret_why, size, "paused", primary->index);
    if (reference->primary.phase != PRIMARY_ACTIVE || primary->server.state != SERVER_PRIMARY)
        return check_set_missing(ret_why, size, "no primary", primary->index);
    for (uint32_t i = 0; i < world->profile.data; i++)
        if (&world->hosts[i] != primary && !check_host_streams(&world->hosts[i], primary) &&
            !may_stay_away(&world->hosts[i]))
            return check_set_missing(ret_why, size, "does not stream", i);
    if (reference->requirement_count != 1 || reference->requirements[0].k != expected_k(world))
        return check_set_missing(ret_why, size, "the synchronous set is not as it should be", primary->index);
    return true;
}

static void check_switchover(struct world *world)
{
    const struct check *check = &world->check;

    if (check->switchover_until_us != 0 && world->now_us > check->switchover_until_us)
        check_fail(world, "G5", "an undisturbed switchover has not ended in time");
}

void check_end(struct world *world)
{
    char why[128];
    struct wal lost;
    const struct check *check = &world->check;

    check_switchover(world);
    if (!check->failed && !check_at_rest(world, why, sizeof why))
        check_fail(world, "LIVE", "at the end: %s", why);
    if (!check->failed)
        check_count_absent(world);
    if (!check->failed && check->last_ack_us + 2 * SEC < world->end_us)
        check_fail(world, "LIVE", "the last acknowledgement is %" PRId64 " ms old",
                   (world->end_us - check->last_ack_us) / MS);
    if (!check->failed && !check->async && check->present >= 0 &&
        !wal_holds_all_acked(world, world->hosts[check->present].server.wal, &lost))
        check_fail(world, "G3", "at the end the commit acknowledged at %" PRIu64 " is lost", lost.end);
}
