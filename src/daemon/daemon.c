/* daemon.c - opens the parts of raftmgrd, and turns the crank before the loop sleeps. See daemon.h. */
#include "daemon/daemon.h"
#include "base/file.h"
#include "daemon/failure_note.h"
#include "daemon/high_water_file.h"
#include "daemon/marker_keeper.h"
#include "daemon/membership/state_aside.h"

#include "base/clock.h"
#include "base/our_file.h"
#include "base/rand.h"
#include "core/node/facts/dead_tablespace.h"
#include "core/settings/member_settings.h"
#include "daemon/common/event_log.h"
#include "daemon/common/manager_begin.h"
#include "daemon/membership/distrust.h"
#include "daemon/membership/identity_keeper.h"
#include "daemon/membership/new_epoch.h"
#include "daemon/run.h"
#include "pg/connections/known_servers.h"
#include "pg/files/wal_records.h"

#include <stdlib.h>
#include <unistd.h>

#define REMOVED_TEXT(stopped, role)                                                                                    \
    "this node was removed from the cluster" stopped ": to let it join again, run \"rmctl " role                       \
    " register --force --join\" with an invitation of \"rmctl member invite\". With the cluster's "                    \
    "secret, "                                                                                                         \
    "or after a forced promotion, leave out --join"

/* -- the crank ---------------------------------------------------------------------------------------------------- */

static void timer_fired(uv_timer_t *timer)
{
    daemon_wake(timer->data);
}

static void sleep_until(struct daemon *daemon, int64_t wake_at_us)
{
    int64_t wait_us = daemon->crank.wanted ? 0 : wake_at_us - clock_boot_us();

    uv_update_time(&daemon->loop);
    uv_timer_start(&daemon->timer, timer_fired, wait_us > 0 ? (uint64_t)(wait_us + 999) / 1000 : 0, 0);
}

/* Once after a start: the file may say something else than an operator has set. */
static void note_member_settings(struct daemon *daemon)
{
    const struct member *member = cluster_member(manager_snapshot(daemon->manager).cluster, daemon->settings.node_id);
    char text[TEXT_SIZE];

    if (daemon->member_compared || !manager_snapshot(daemon->manager).node->hello)
        return;
    daemon->member_compared = true;
    if (member && member_settings_diff(member, &daemon->settings, text, sizeof text))
        event_log(EVENT_CONFIG_NOTICE,
                  "text=\"the file differs from what an operator has set, which is in effect: %s; to change it, use "
                  "'rmctl member set'\"",
                  text);
}

/* `rmctl detach` lets the server go on alone only in the pause or failover that it has seen (cli/setup/detach.c). */
static void end_detach(struct daemon *daemon)
{
    const struct cluster *cluster = manager_snapshot(daemon->manager).cluster;

    if (cluster->pause == PAUSE_ON || daemon->detach_checked == cluster->pause_version + cluster->primary.permitted_at)
        return;
    daemon->detach_checked = cluster->pause_version + cluster->primary.permitted_at;
    /* It is in /run: no disk can delay this. */
    (void)file_drop(our_file_path(OUR_FILE_DETACH, daemon->settings.runtime_directory).text, NULL);
}

static void note_policy(struct daemon *daemon)
{
    const struct cluster *cluster = manager_snapshot(daemon->manager).cluster;
    char text[sizeof daemon->policy_notice];

    if (cluster->cluster_id == 0 || cluster->policy_version == daemon->policy_compared)
        return;
    daemon->policy_compared = cluster->policy_version;
    struct policy file = daemon->settings.policy;
    /* An upgrade sets this value, so it differs from the default without any operator's doing. */
    if (!settings_in_file(&daemon->settings, settings_find("compatibility")))
        file.compatibility = cluster->policy.compatibility;
    if (!settings_policy_diff(&cluster->policy, &file, text, sizeof text) || strcmp(text, daemon->policy_notice) == 0)
        return;
    (void)text_copy(daemon->policy_notice, sizeof daemon->policy_notice, text);
    event_log(EVENT_CONFIG_NOTICE,
              "text=\"the file differs from the settings of the cluster, which are in effect: %s; to change them, use "
              "'rmctl config set'\"",
              text);
}

static void take_agreed_timing(struct daemon *daemon, int64_t now_us)
{
    const struct policy *policy = &manager_snapshot(daemon->manager).cluster->policy;

    if (manager_snapshot(daemon->manager).cluster->cluster_id == 0)
        return;
    daemon_pace(daemon, policy->failure_timeout_ms);
    consensus_set_timing(daemon->consensus, policy->raft_election_timeout_ms, policy->raft_heartbeat_ms);
    identity_save_agreed(&daemon->identity, policy, now_us);
}

/* The manager and the guard. Returns when they want the next turn at the latest. */
static int64_t turn_manager(struct daemon *daemon, int64_t now_us)
{
    int64_t guard_at_us = daemon->pg ? guard_keeper_turn(&daemon->guard_keeper, now_us) : INT64_MAX;
    int64_t wake_at_us = manager_turn(daemon->manager, now_us);

    live_send_gathered(daemon);
    return guard_at_us < wake_at_us ? guard_at_us : wake_at_us;
}

/* The program starts again from the beginning, with the identity as it is on disk now (restart.h). */
static void execute_again(struct daemon *daemon)
{
    struct consensus_status status = { 0 };

    if (daemon->consensus && daemon->work_keeper.switched)
        consensus_status(daemon->consensus, &status);
    daemon->has_led = status.role == CONSENSUS_LEADER;
    daemon->again = daemon->planned = true;
    daemon_close(daemon);
}

/*
 * The cluster has removed this node. That becomes durable, and then the daemon executes itself again: it starts without
 * Raft, stops PostgreSQL, and tells operators how the node can join again.
 */
static void leave_cluster(struct daemon *daemon, int64_t now_us)
{
    struct identity next = daemon->identity;

    if (!daemon->consensus || !manager_snapshot(daemon->manager).node->removed || daemon->stopping)
        return;
    next.removed = true;
    next.spared = manager_snapshot(daemon->manager).node->stays;
    if (identity_try_save(&daemon->identity, &next, now_us))
        execute_again(daemon);
}

static bool daemon_must_leave_tablespace(struct daemon *daemon, int64_t now_us)
{
    if (!daemon->data_keeper.disks.tablespace_hangs)
        return false;
    const struct manager_snapshot now = manager_snapshot(daemon->manager);
    return pg_client_is_stuck(daemon->pg, now_us) && dead_tablespace_is_local(now.node, now.cluster);
}

static void daemon_turn_parts(uv_prepare_t *prepare)
{
    struct daemon *daemon = prepare->data;
    int64_t now_us = clock_boot_us();
    int64_t wake_at_us = now_us + 1000000;
    struct client_hold hold = { 0 };

    if (!daemon->crank.wanted || daemon->closing)
        return;
    daemon->crank.wanted = false;
    if (daemon->consensus) {
        live_note_raft(daemon);
        if (daemon_end_if_broken(daemon))
            return;
        if (identity_keeper_turn(&daemon->identity, daemon->manager, now_us)) {
            execute_again(daemon);
            return;
        }
    }
    if (daemon_is_managed(daemon)) {
        settings_keeper_turn(&daemon->settings_keeper, now_us);
        departure_turn(&daemon->departure, now_us);
        if (daemon->stopping)
            return;
        wake_at_us = turn_manager(daemon, now_us);
    }
    if (daemon->consensus) {
        if (daemon->flush_wanted)
            consensus_flush(daemon->consensus);
        daemon->flush_wanted = false;
        keys_turn(&daemon->keys, now_us);
        distrust_turn(&daemon->keys, now_us);
        live_keep_peers(daemon);
        knocker_turn(&daemon->knocker);
        note_policy(daemon);
        end_detach(daemon);
        note_member_settings(daemon);
        take_agreed_timing(daemon, now_us);
        founding_turn(&daemon->founding, now_us);
        publisher_turn(&daemon->publisher, now_us);
        bool has_data = !work_owns_data(&manager_snapshot(daemon->manager).node->work);
        if (has_data)
            sharer_turn(&daemon->sharer, now_us);
        fitness_keeper_turn(&daemon->fitness_keeper, now_us);
        int64_t password_at_us = password_keeper_turn(&daemon->password_keeper, now_us);
        wake_at_us = password_at_us < wake_at_us ? password_at_us : wake_at_us;
        hook_turn(daemon->hook, manager_snapshot(daemon->manager).raft->leader);
        hook_compare(daemon->hook, daemon->manager, now_us);
        if (daemon->departure.step == DEPARTURE_NONE)
            job_runner_turn(&daemon->job_runner, now_us);
        if (daemon->settings.node_kind == NODE_DATA) {
            address_keeper_turn(&daemon->address_keeper, now_us);
            daemon->data_keeper.disks.tablespace_is_needed = daemon_must_leave_tablespace(daemon, now_us);
            daemon->data_keeper.disks.client_is_stuck =
                daemon->data_keeper.disks.through.only_reads && pg_client_is_stuck(daemon->pg, now_us);
            if (has_data)
                data_keeper_turn(&daemon->data_keeper, now_us);
            history_keeper_turn(&daemon->history_keeper, daemon->manager, &daemon->settings, now_us);
            marker_keeper_turn(daemon->manager, &daemon->settings);
            bridge_keeper_turn(&daemon->bridge_keeper, now_us);
            warm_keeper_turn(&daemon->warm_keeper, now_us);
            backup_keeper_turn(&daemon->backup_keeper, now_us);
            post_promote_turn(daemon->post_promote, now_us);
            role_change_turn(daemon->role_change, now_us);
            const struct proxy_keeper *proxies = &daemon->proxy_keeper;
            hold = preparation_turn(
                daemon->preparation,
                (struct client_holders){ proxies->count > 0, proxy_keeper_has_pooler(proxies), proxies->held }, now_us);
        } else {
            (void)disk_trial_turn(&daemon->data_keeper.disks, &daemon->settings, daemon->manager, false, now_us);
        }
        const int64_t proxies_at_us = proxy_keeper_turn(&daemon->proxy_keeper, hold.stop, hold.pause_ms, now_us);
        wake_at_us = proxies_at_us < wake_at_us ? proxies_at_us : wake_at_us;
    }
    if (!daemon->closing)
        protection_keeper_turn(&daemon->protection_keeper, now_us);
    admission_turn(&daemon->admission, now_us);
    failure_note_turn(daemon->manager);
    control_socket_turn(daemon->control_socket, now_us);
    control_socket_turn(daemon->status_socket, now_us);
    certificate_keeper_turn(&daemon->certificate_keeper, daemon->net, now_us);
    const struct http_verdict http = http_parity_turn(&daemon->http_parity, now_us);
    daemon->http_keeper.withheld = http.closes;
    daemon->http_keeper.locked = http.locks;
    const int64_t http_at_us = http_keeper_turn(&daemon->http_keeper, now_us);
    leave_cluster(daemon, now_us);
    if (daemon->identity.alone || daemon->joins_anew || daemon->work_keeper.switched)
        execute_again(daemon);
    if (daemon->closing)
        return;
    sleep_until(daemon, http_at_us < wake_at_us ? http_at_us : wake_at_us);
}

/* -- opening ------------------------------------------------------------------------------------------------------ */

static int open_consensus(struct daemon *daemon, struct err *err)
{
    char directory[PATH_SIZE + 8];
    /* Only a new member uses the timings from the file, until it knows the agreed ones. */
    const struct identity *identity = &daemon->identity;
    bool agreed = identity->raft_election_timeout_ms != 0 && identity->raft_heartbeat_ms != 0;
    const struct policy *policy = &daemon->settings.policy;
    const struct consensus_callbacks callbacks = live_consensus_callbacks(daemon);
    const struct consensus_config config = {
        .directory = directory,
        .id = daemon->identity.raft_id,
        .address = daemon->settings.peer_advertise,
        .election_timeout_ms = agreed ? identity->raft_election_timeout_ms : policy->raft_election_timeout_ms,
        .heartbeat_ms = agreed ? identity->raft_heartbeat_ms : policy->raft_heartbeat_ms,
        .has_led = daemon->has_led,
    };

    daemon->has_led = false;
    (void)snprintf(directory, sizeof directory, "%s/raft", daemon->settings.state_directory);
    int failed = identity_make_directory(directory, 0700, "the Raft log's directory", err);
    if (!failed && daemon->identity.begun && !consensus_holds(directory))
        failed = consensus_set_lost(err, directory, "the Raft log in '%s' is missing, and with it this member's votes",
                                    directory);
    if (!failed && daemon->identity.founder && !consensus_exists(directory))
        failed = consensus_bootstrap(directory, daemon->identity.raft_id, daemon->settings.peer_advertise, err);
    if (!failed)
        failed = new_epoch_open_log(&daemon->identity, directory, err);
    if (!failed)
        failed = consensus_open(&daemon->consensus, &daemon->loop, &config, &callbacks, err);
    return failed;
}

int daemon_become_member(struct daemon *daemon, struct err *err)
{
    struct manager_config config = { .rejoin = daemon->settings.rejoin,
                                     .disconnect_after_s = daemon->settings.child_nodes_check_interval,
                                     .daemon_pid = getpid(),
                                     .removed = daemon->identity.removed,
                                     .epoch = daemon->identity.epoch,
                                     .stays = daemon->identity.stays,
                                     .pause_noted = live_pause_is_noted(daemon),
                                     .logged = &daemon->logged,
                                     .now_us = clock_boot_us() };
    const struct ports ports = live_ports(daemon);
    uint64_t cluster_id = 0;

    if (daemon->consensus)
        return 0;
    identity_describe(&daemon->identity, &config.self);
    bool data = config.self.kind == NODE_DATA;
    if (data) {
        config.archive = wal_records_read_archive(daemon->settings.state_directory);
        config.trail = distrust_read_mark(&daemon->identity);
        config.high_water = high_water_file_read(daemon->settings.state_directory);
        identity_copy_keep(&daemon->identity_copy, &daemon->identity);
        int failed = identity_read_directory(&daemon->identity, &cluster_id, &config.directory, err);
        if (failed)
            return failed;
        if (cluster_id != 0 && cluster_id != daemon->identity.cluster_id)
            config.directory = (struct directory_id){ 0 };
        if (config.directory.no == 0 && daemon->identity.founder && !daemon->identity.begun) {
            /* Written before the Raft log exists. A founding that was interrupted continues here. */
            config.directory.no = rand_identity();
            failed = identity_save_directory(&daemon->identity, config.directory, err);
            if (failed)
                return failed;
        }
    }
    manager_begin(daemon->manager, &config, &ports);
    if (daemon->identity.removed && daemon->identity.spared)
        manager_left_behind(daemon->manager, true);
    net_identify(daemon->net, daemon->identity.cluster_id, daemon->identity.epoch, daemon->identity.raft_id,
                 daemon->identity.start_no, daemon->settings.peer_advertise);
    int failed = data && !guard_alive(&daemon->guard_keeper.guard) ? guard_keeper_start(&daemon->guard_keeper, err) : 0;
    if (!failed && !daemon->identity.removed)
        failed = open_consensus(daemon, err);
    if (failed)
        return failed;
    keys_begin(&daemon->keys, &daemon->logged);
    identity_add_to_status(&daemon->identity, &daemon->seen);
    if (daemon->seen.state != PG_UNKNOWN)
        manager_pg_status(daemon->manager, &daemon->seen, clock_boot_us());
    daemon_wake(daemon);
    return 0;
}

/* A member has admitted this node: saves the identity, and opens the parts of a member. */
static void take_admission(void *ctx, const struct identity *identity)
{
    struct daemon *daemon = ctx;
    bool other_cluster = daemon->identity.cluster_id != identity->cluster_id;
    struct identity next = *identity;
    struct err err = { 0 };

    next.http_is_new = other_cluster || daemon->identity.http_is_new;
    /* A member that has lost its cluster keeps its log and its vote up to here. */
    int failed = daemon->consensus ? state_aside_ask(daemon->settings.state_directory, false, &err) : 0;
    if (!failed && daemon->identity.removed)
        failed = identity_forget_log(&daemon->identity, &err);
    if (!failed)
        failed = identity_save(&daemon->identity, &next, &err);
    if (!failed && other_cluster)
        addresses_forget(&daemon->addresses);
    if (!failed && daemon->consensus) {
        execute_again(daemon);
        return;
    }
    if (!failed)
        failed = daemon_become_member(daemon, &err);
    if (failed) {
        daemon_fail(daemon, &err);
        return;
    }
    event_log(EVENT_JOIN_ADMITTED, "node=%d raft_id=%" PRIu64, daemon->settings.node_id, identity->raft_id);
    join_stop(&daemon->join);
}

static int open_pg(struct daemon *daemon, struct err *err)
{
    const struct settings *settings = &daemon->settings;
    const struct pg_callbacks callbacks = live_pg_callbacks(daemon);
    struct pg_config *config = calloc(1, sizeof *config);

    if (!config)
        return err_set(err, ERR_MEMORY, "out of memory");
    pg_config_take(config, settings);
    known_servers_use(settings->state_directory);
    int failed = pg_open(&daemon->pg, &daemon->loop, config, &callbacks, err);
    free(config);
    if (failed)
        return failed;
    daemon_pace(daemon, settings->policy.failure_timeout_ms);
    pg_use_passwords(daemon->pg, &daemon->password_keeper.store.passwords);
    return 0;
}

void daemon_pace(struct daemon *daemon, unsigned failure_timeout_ms)
{
    unsigned query_ms = failure_timeout_ms / 2 < PG_QUERY_MS ? failure_timeout_ms / 2 : PG_QUERY_MS;
    unsigned knock_ms = failure_timeout_ms < PG_KNOCK_MS ? failure_timeout_ms : PG_KNOCK_MS;
    unsigned patience_ms = failure_timeout_ms < PG_PATIENCE_MS ? failure_timeout_ms : PG_PATIENCE_MS;

    if (!daemon->pg || daemon->paced_by_ms == failure_timeout_ms)
        return;
    daemon->paced_by_ms = failure_timeout_ms;
    pg_set_pace(daemon->pg, query_ms, knock_ms, patience_ms);
}

static void daemon_departed(void *ctx)
{
    daemon_stop(ctx);
}

void daemon_connect(struct daemon *daemon)
{
    daemon->identity.settings = &daemon->settings;
    daemon->identity.config_path = daemon->config_path;
    daemon->guard_keeper = (struct guard_keeper){
        .loop = &daemon->loop, .settings = &daemon->settings, .manager = daemon->manager, .crank = &daemon->crank
    };
    daemon->departure = (struct departure){
        .loop = &daemon->loop,
        .settings = &daemon->settings,
        .manager = daemon->manager,
        .guard_keeper = &daemon->guard_keeper,
        .crank = &daemon->crank,
        .done = daemon_departed,
        .ctx = daemon,
        .request = { .control = &daemon->control },
    };
    daemon->founding =
        (struct founding){ .identity = &daemon->identity, .manager = daemon->manager, .pg_status = &daemon->seen };
    daemon->job_runner = (struct job_runner){ .settings = &daemon->settings,
                                              .config_path = daemon->config_path,
                                              .manager = daemon->manager,
                                              .crank = &daemon->crank };
    daemon->addresses.directory = daemon->settings.state_directory;
    daemon->keys = (struct keys){ .identity = &daemon->identity, .manager = daemon->manager, .net = &daemon->net };
    daemon->admission = (struct admission){ .identity = &daemon->identity,
                                            .keys = &daemon->keys,
                                            .refusals = &daemon->refusals,
                                            .manager = daemon->manager,
                                            .consensus = &daemon->consensus };
    daemon->settings_keeper = (struct settings_keeper){ .settings = &daemon->settings,
                                                        .manager = daemon->manager,
                                                        .http_is_new = &daemon->identity.http_is_new };
    daemon->http_parity = (struct http_parity){ .identity = &daemon->identity, .manager = daemon->manager };
    daemon->password_keeper = (struct password_keeper){ .loop = &daemon->loop,
                                                        .settings = &daemon->settings,
                                                        .manager = daemon->manager,
                                                        .crank = &daemon->crank,
                                                        .net = &daemon->net,
                                                        .ring = &daemon->keys.ring,
                                                        .checks = &keys_checks };
    daemon->address_keeper = (struct address_keeper){ .settings = &daemon->settings, .manager = daemon->manager };
    daemon->warm_keeper = (struct warm_keeper){
        .settings = &daemon->settings, .manager = daemon->manager, .crank = &daemon->crank, .pool.loop = &daemon->loop
    };
    daemon->backup_keeper = (struct backup_keeper){ .settings = &daemon->settings,
                                                    .config_path = daemon->config_path,
                                                    .manager = daemon->manager,
                                                    .crank = &daemon->crank,
                                                    .pool.loop = &daemon->loop };
    daemon->knocker =
        (struct knocker){ .pool.loop = &daemon->loop, .manager = daemon->manager, .crank = &daemon->crank };
    daemon->http_keeper =
        (struct http_keeper){ .loop = &daemon->loop, .control = &daemon->control, .manager = daemon->manager };
    daemon->join = (struct join){
        .loop = &daemon->loop,
        .net = &daemon->net,
        .identity = &daemon->identity,
        .keys = &daemon->keys,
        .manager = daemon->manager,
        .pg_status = &daemon->seen,
        .crank = &daemon->crank,
        .admitted = take_admission,
        .ctx = daemon,
    };
}

/* The socket for other users. The cluster does not need it, so a failure is only logged. */
static void open_for_readers(struct daemon *daemon)
{
    struct err err = { 0 };

    if (daemon->settings.status_access != STATUS_EVERYONE ||
        control_socket_open(&daemon->status_socket, &daemon->loop, &daemon->control, true, &err) == 0)
        return;
    (void)err_wrap(&err, "other users of this host cannot read the status");
    event_log(EVENT_CONFIG_NOTICE, "text=%s", log_quoted(err.text).text);
}

int daemon_open(struct daemon *daemon, struct err *err)
{
    const struct settings *settings = &daemon->settings;
    const struct net_callbacks callbacks = live_net_callbacks(daemon);
    const struct net_config net = {
        .listen = settings->peer_listen,
        .secret_file = settings->secret_file[0] ? settings->secret_file : NULL,
        .cert_file = settings->tls_cert_file[0] ? settings->tls_cert_file : NULL,
        .key_file = settings->tls_key_file[0] ? settings->tls_key_file : NULL,
        .ca_file = settings->tls_ca_file[0] ? settings->tls_ca_file : NULL,
        .crl_file = settings->tls_crl_file[0] ? settings->tls_crl_file : NULL,
    };

    uv_prepare_init(&daemon->loop, &daemon->prepare);
    uv_timer_init(&daemon->loop, &daemon->timer);
    daemon->prepare.data = daemon->timer.data = daemon;
    daemon_connect(daemon);
    password_keeper_open(&daemon->password_keeper);
    daemon->certificate_keeper = (struct certificate_keeper){ .config = net, .manager = daemon->manager };
    daemon->hook = hook_new(&daemon->loop, settings, manager_snapshot(daemon->manager).cluster, &daemon->crank);
    int failed = identity_make_directory(settings->runtime_directory, 0711, "runtime_directory", err);
    if (!failed)
        failed = identity_open(&daemon->identity, err);
    if (!failed) {
        addresses_open(&daemon->addresses);
        job_runner_open(&daemon->job_runner, &daemon->loop);
    }
    if (!failed && settings->node_kind == NODE_DATA) {
        daemon->post_promote = post_promote_new(&daemon->loop, settings, daemon->manager, &daemon->crank);
        daemon->role_change = role_change_new(&daemon->loop, settings, daemon->manager, &daemon->crank);
        daemon->preparation = preparation_new(&daemon->loop, settings, daemon->manager, &daemon->crank);
    }
    if (!failed)
        failed = net_open(&daemon->net, &daemon->loop, &net, &callbacks, err);
    if (!failed)
        failed = keys_open(&daemon->keys, err);
    if (!failed) {
        addresses_recall(&daemon->addresses, daemon->net);
        proxy_keeper_open(&daemon->proxy_keeper, &daemon->control, daemon->net, &daemon->identity.cluster_id);
    }
    if (!failed && settings->node_kind == NODE_DATA)
        failed = open_pg(daemon, err);
    if (!failed && settings->node_kind == NODE_DATA)
        live_open_relays(daemon);
    daemon->founding.pg = daemon->pg;
    daemon->founding.config_path = daemon->config_path;
    daemon->inspector = (struct inspector){ .pg = daemon->pg, .crank = &daemon->crank };
    daemon->publisher = (struct publisher){
        .pg = daemon->pg, .manager = daemon->manager, .settings = settings, .crank = &daemon->crank
    };
    daemon->work_keeper = (struct work_keeper){ .loop = &daemon->loop,
                                                .settings = settings,
                                                .config_path = daemon->config_path,
                                                .manager = daemon->manager,
                                                .pg = daemon->pg,
                                                .crank = &daemon->crank };
    work_keeper_open(&daemon->work_keeper);
    daemon->data_keeper = (struct data_keeper){ .manager = daemon->manager, .settings = settings };
    daemon->bridge_keeper =
        (struct bridge_keeper){ .loop = &daemon->loop, .manager = daemon->manager, .settings = settings };
    daemon->fitness_keeper = (struct fitness_keeper){
        .pg = daemon->pg, .settings = &daemon->settings, .manager = daemon->manager, .crank = &daemon->crank
    };
    daemon->protection_keeper = (struct protection_keeper){
        .pg = daemon->pg, .settings = &daemon->settings, .manager = daemon->manager, .crank = &daemon->crank
    };
    protection_keeper_turn(&daemon->protection_keeper, clock_boot_us()); /* the first report must have its result */
    daemon->sharer = (struct sharer){
        .pg = daemon->pg, .settings = &daemon->settings, .manager = daemon->manager, .crank = &daemon->crank
    };
    char copied[TEXT_SIZE];
    daemon->is_copy = !failed && identity_keeper_finds_copy(settings, copied);
    if (!failed && daemon->identity.raft_id != 0 && !daemon->is_copy)
        failed = daemon_become_member(daemon, err);
    if (!failed)
        failed = control_socket_open(&daemon->control_socket, &daemon->loop, &daemon->control, false, err);
    if (failed)
        return failed;
    open_for_readers(daemon);
    if (daemon->is_copy)
        join_refuse(&daemon->join, copied);
    else if (daemon->identity.raft_id == 0 && settings->join[0])
        join_start(&daemon->join, false);
    else if (daemon->identity.raft_id == 0)
        join_explain_lost_state(&daemon->join, daemon->addresses.count > 0);
    if (daemon->identity.removed && !daemon->identity.spared)
        join_refuse(&daemon->join, settings->node_kind == NODE_WITNESS
                                       ? REMOVED_TEXT("", "witness")
                                       : REMOVED_TEXT(", and its PostgreSQL is stopped", "standby"));
    daemon_wake(daemon);
    uv_prepare_start(&daemon->prepare, daemon_turn_parts);
    uv_timer_start(&daemon->timer, timer_fired, 0, 0);
    return 0;
}
