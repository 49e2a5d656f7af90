/* story_happen.c - what may happen in a story: one row a sentence, one function each. */
#include "core/node/memory.h"
#include "reinit.h"
#include "story.h"

#define FOR_EVER (INT64_MAX / 2)
#define SWITCHOVER_MS 13333 /* 10 s, and the reserve for a return to the old primary */

typedef bool (*happening)(struct story *story, struct host *node);

static bool happen_crash(struct story *story, struct host *node)
{
    (void)story;
    if (!server_runs(&node->server))
        return false;
    server_kill(node, false);
    return true;
}

static bool happen_long_record(struct story *story, struct host *node)
{
    (void)story;
    return torn_begin(node, 10 * SEGMENT_BYTES, 10 * SEGMENT_BYTES + 1, SEC);
}

static bool happen_stopped(struct story *story, struct host *node)
{
    (void)story;
    if (!server_runs(&node->server))
        return false;
    server_stop_fast(node);
    return true;
}

static bool happen_restarted(struct story *story, struct host *node)
{
    (void)story;
    if (!node->daemon_up)
        return false;
    node_observe_restart(&node->manager.node, clock_of(node) + 60 * SEC);
    host_turn(node);
    return true;
}

static bool happen_daemon_dies(struct story *story, struct host *node)
{
    (void)story;
    if (!node->daemon_up)
        return false;
    host_daemon_crash(node);
    return true;
}

static bool happen_daemon_stopped(struct story *story, struct host *node)
{
    (void)story;
    if (!node->daemon_up)
        return false;
    absence_stop_daemon(node, 10000, 0);
    return true;
}

static bool happen_daemon_starts(struct story *story, struct host *node)
{
    (void)story;
    if (!node->up || node->daemon_up)
        return false;
    world_put(node, AT_DAEMON, 0, 0, 0);
    return true;
}

static bool happen_power_off(struct story *story, struct host *node)
{
    (void)story;
    if (!node->up)
        return false;
    host_power_off(node);
    return true;
}

static bool happen_site_off(struct story *story, struct host *node)
{
    uint32_t hosts = sites_find_hosts(story->world, node->index);

    for (uint32_t i = 0; i < story->profile.hosts; i++)
        if (hosts >> i & 1)
            host_power_off(&story->world->hosts[i]);
    return true;
}

static bool happen_far_apart(struct story *story, struct host *node)
{
    struct world *world = story->world;

    (void)node;
    for (uint32_t i = 0; i < world->profile.hosts; i++)
        for (uint32_t j = 0; j < i; j++)
            if (!(sites_find_hosts(world, i) >> j & 1))
                sites_set_distance(&world->profile, i, j, 100 * MS);
    return true;
}

static bool happen_power_on(struct story *story, struct host *node)
{
    (void)story;
    if (node->up)
        return false;
    world_put(node, AT_POWER, 0, 0, 0);
    return true;
}

static bool happen_freeze(struct story *story, struct host *node)
{
    if (!node->up || host_frozen(node))
        return false;
    host_freeze(node, story->world->now_us + 10 * SEC, THAW_LATE_US);
    return true;
}

static bool happen_daemon_stalls(struct story *story, struct host *node)
{
    if (!node->daemon_up)
        return false;
    node->paused_until_us = story->world->now_us + 10 * SEC;
    return true;
}

static bool happen_module(struct story *story, struct host *node)
{
    (void)node;
    story->world->profile.module_permille = 1000;
    return true;
}

static bool happen_all_off(struct story *story, struct host *node)
{
    (void)node;
    for (uint32_t i = 0; i < story->profile.hosts; i++)
        host_power_off(&story->world->hosts[i]);
    return true;
}

static bool happen_all_on(struct story *story, struct host *node)
{
    (void)node;
    for (uint32_t i = 0; i < story->profile.hosts; i++)
        (void)happen_power_on(story, &story->world->hosts[i]);
    return true;
}

static void happen_cut(struct world *world, const struct host *node, enum traffic from, int64_t until_us)
{
    for (uint32_t i = 0; i < world->profile.hosts; i++)
        for (enum traffic traffic = from; traffic < TRAFFIC_COUNT && i != node->index; traffic++)
            world->cut_until_us[i][node->index][traffic] = world->cut_until_us[node->index][i][traffic] = until_us;
}

static bool happen_isolated(struct story *story, struct host *node)
{
    happen_cut(story->world, node, 0, FOR_EVER);
    return true;
}

static bool happen_reachable(struct story *story, struct host *node)
{
    happen_cut(story->world, node, 0, 0);
    return true;
}

static bool happen_no_wal(struct story *story, struct host *node)
{
    happen_cut(story->world, node, TRAFFIC_WAL, FOR_EVER);
    return true;
}

static bool happen_disk_hangs(struct story *story, struct host *node)
{
    (void)story;
    node->server.hang = HANG_DISK;
    node->server.hung_until_us = FOR_EVER;
    node->server.disk_works = false;
    return true;
}

static bool happen_disk_is_slow(struct story *story, struct host *node)
{
    node->server.disk_works = happen_disk_hangs(story, node);
    return true;
}

static bool happen_logins_fail(struct story *story, struct host *node)
{
    (void)story;
    node->server.hang = HANG_LOGINS;
    node->server.hung_until_us = FOR_EVER;
    return true;
}

static bool happen_hang_ends(struct story *story, struct host *node)
{
    (void)story;
    node->server.hung_until_us = 0;
    return true;
}

static bool happen_no_address(struct story *story, struct host *node)
{
    (void)story;
    node->server.no_address_until_us = FOR_EVER;
    return !node->up;
}

static bool happen_address(struct story *story, struct host *node)
{
    (void)story;
    node->server.no_address_until_us = 0;
    return true;
}

static bool happen_localhost_only(struct story *story, struct host *node)
{
    (void)story;
    node->server.localhost_only = !node->server.localhost_only;
    return true;
}

static bool happen_memory_broken(struct story *story, struct host *node)
{
    (void)story;
    node->server.memory_broken = true;
    return true;
}

static bool happen_no_library(struct story *story, struct host *node)
{
    (void)story;
    node->server.no_library_until_us = FOR_EVER;
    return true;
}

static bool happen_no_link(struct story *story, struct host *node)
{
    (void)story;
    node->server.no_link_until_us = FOR_EVER;
    return true;
}

static bool happen_no_announce(struct story *story, struct host *node)
{
    (void)story;
    node->server.no_announce_until_us = FOR_EVER;
    return true;
}

static bool happen_host_repaired(struct story *story, struct host *node)
{
    (void)story;
    node->server.no_library_until_us = node->server.no_link_until_us = node->server.no_announce_until_us = 0;
    return true;
}

static bool happen_disks_lost(struct story *story, struct host *node)
{
    (void)story;
    host_power_off(node);
    host_lose_disks(node);
    return true;
}

static bool happen_unmounted(struct story *story, struct host *node)
{
    if (node->aside.present)
        return false;
    host_power_off(node);
    host_other_system(node, true);
    return happen_power_on(story, node);
}

static bool happen_mounted(struct story *story, struct host *node)
{
    (void)story;
    if (!node->aside.present)
        return false;
    world_put(node, AT_MOUNT, 0, 0, 0);
    return true;
}

static bool happen_closed(struct story *story, struct host *node)
{
    (void)story;
    if (node->server.state != SERVER_STANDBY)
        return false;
    node->server.closed = true;
    node->server.closed_database = false;
    node->server.closed_until_us = FOR_EVER;
    node->server.session = false;
    return true;
}

static bool happen_promoted_by_hand(struct story *story, struct host *node)
{
    (void)story;
    if (node->server.state != SERVER_STANDBY)
        return false;
    server_promote(node, true);
    return true;
}

static bool happen_stop_refused(struct story *story, struct host *node)
{
    (void)story;
    node->refuses_stop = !node->refuses_stop;
    return true;
}

static bool happen_switchover(struct story *story, struct host *node)
{
    struct host *through = operator_through(story->world, false);

    return through && planned_switchover(through, node->node_id, SWITCHOVER_MS);
}

static bool happen_scheduled_to(struct story *story, struct host *node)
{
    (void)story;
    return planned_schedule(node, node->node_id, 10 * SEC);
}

static bool happen_scheduled(struct story *story, struct host *node)
{
    (void)story;
    return planned_schedule(node, 0, 10 * SEC);
}

static bool happen_reinit(struct story *story, struct host *node)
{
    struct host *through = operator_through(story->world, true);

    return through && reinit_order(through, node, (struct reinit){ 0 }, false);
}

static bool happen_shut_down(struct story *story, struct host *node)
{
    (void)story;
    return planned_shut_down(node);
}

static bool happen_all_restarted(struct story *story, struct host *node)
{
    (void)story;
    return planned_restart_all(node);
}

static bool happen_both_die(struct story *story, struct host *node)
{
    (void)story;
    if (!node->daemon_up)
        return false;
    planned_kill_both(node);
    return true;
}

static bool happen_loss_accepted(struct story *story, struct host *node)
{
    struct host *leader = operator_through(story->world, true);

    (void)node;
    if (!leader || !cluster_fenced(&leader->manager.cluster))
        return false;
    (void)words_say(leader, COMMAND_ACCEPT_LOSS, NULL);
    return true;
}

static bool happen_host_off(struct story *story, struct host *node)
{
    struct host *leader = operator_through(story->world, true);

    if (!leader || node->up || leader->manager.cluster.primary.node_id != node->node_id)
        return false;
    (void)words_say_off(leader);
    return true;
}

static bool happen_alone(struct story *story, struct host *node)
{
    (void)story;
    return anew_go_on_alone(node);
}

static bool happen_not_alone(struct story *story, struct host *node)
{
    return !happen_alone(story, node);
}

static bool happen_take_back(struct story *story, struct host *node)
{
    (void)story;
    return takeover_take_back(node);
}

static bool happen_advised(struct story *story, struct host *node)
{
    (void)story;
    return advice_follow(node);
}

static bool happen_pause(struct story *story, enum pause_state pause)
{
    struct host *through = operator_through(story->world, false);
    struct command command = { .kind = COMMAND_PAUSE, .pause = { .state = pause } };

    if (!through)
        return false;
    command.pause.pause_version = through->manager.cluster.pause_version;
    return operator_submit(through, &command);
}

static bool happen_paused(struct story *story, struct host *node)
{
    (void)node;
    return happen_pause(story, PAUSE_ON);
}

static bool happen_unpaused(struct story *story, struct host *node)
{
    (void)node;
    return happen_pause(story, PAUSE_ENDING);
}

static bool happen_replication(struct host *node, uint32_t which, struct replication wanted)
{
    const struct member *member = cluster_member(&node->world->check.reference, node->node_id);

    return member && replication_set(node->world, member, which, wanted);
}

static bool happen_cascaded(struct story *story, struct host *node)
{
    int32_t upstream = 1;

    while (upstream == node->node_id || upstream == story->world->check.reference.primary.node_id)
        upstream++;
    return happen_replication(node, MEMBER_SET_UPSTREAM, (struct replication){ .upstream = upstream });
}

static bool happen_delayed(struct story *story, struct host *node)
{
    (void)story;
    return happen_replication(node, MEMBER_SET_APPLY_DELAY, (struct replication){ .apply_delay_ms = 5000 });
}

static const struct {
    const char *sentence;
    happening happen;
} happenings[] = {
    { "PostgreSQL on NODE crashes", happen_crash },
    { "NODE writes the first part of a long record", happen_long_record },
    { "raftmgrd on NODE dies", happen_daemon_dies },
    { "raftmgrd and the guard on NODE die", happen_both_die },
    { "raftmgrd on NODE stands still for 10 s", happen_daemon_stalls },
    { "raftmgrd on NODE is stopped", happen_daemon_stopped },
    { "raftmgrd on NODE starts again", happen_daemon_starts },
    { "the host of NODE loses power", happen_power_off },
    { "the host of NODE has power again", happen_power_on },
    { "the host of NODE freezes for 10 s", happen_freeze },
    { "all hosts at the location of NODE lose power", happen_site_off },
    { "messages to another location take 100 ms from now on", happen_far_apart },
    { "all hosts lose power", happen_all_off },
    { "all hosts have power again", happen_all_on },
    { "the network of NODE fails", happen_isolated },
    { "the network of NODE works again", happen_reachable },
    { "NODE neither sends nor receives WAL", happen_no_wal },
    { "the host of NODE is lost, with its disks", happen_disks_lost },
    { "NODE boots without its volume, and other data lies in that place", happen_unmounted },
    { "NODE boots with its volume again", happen_mounted },
    { "the disk of NODE hangs", happen_disk_hangs },
    { "the disk of NODE writes a backlog", happen_disk_is_slow },
    { "the disk of NODE works again", happen_hang_ends },
    { "PostgreSQL on NODE accepts no new connections", happen_logins_fail },
    { "PostgreSQL on NODE accepts new connections again", happen_hang_ends },
    { "the operator replaces the host of NODE, and registers it by force", happen_power_on },
    { "PostgreSQL on NODE refuses all logins from now on", happen_closed },
    { "NODE will boot without the address of its conninfo", happen_no_address },
    { "NODE gets the address of its conninfo", happen_address },
    { "the operator sets listen_addresses on NODE to localhost", happen_localhost_only },
    { "the operator corrects listen_addresses on NODE", happen_localhost_only },
    { "the shared memory of NODE is removed", happen_memory_broken },
    { "NODE loses a library that each session needs", happen_no_library },
    { "the card for the virtual address on NODE loses its link", happen_no_link },
    { "NODE will fail to add the virtual address", happen_no_announce },
    { "the operator repairs the host of NODE", happen_host_repaired },
    { "the operator installs the fence module", happen_module },
    { "the operator stops PostgreSQL on NODE", happen_stopped },
    { "the operator restarts PostgreSQL on NODE", happen_restarted },
    { "the operator shuts the host of NODE down", happen_shut_down },
    { "the operator runs restart --all on NODE", happen_all_restarted },
    { "the operator has NODE cloned anew", happen_reinit },
    { "the operator switches over to NODE", happen_switchover },
    { "the operator schedules a switchover to NODE, in 10 s", happen_scheduled_to },
    { "the operator schedules a switchover on NODE, in 10 s", happen_scheduled },
    { "pre_demote fails on NODE from now on", happen_stop_refused },
    { "pre_demote succeeds on NODE again", happen_stop_refused },
    { "the operator accepts the loss", happen_loss_accepted },
    { "the operator confirms that the host of NODE is off", happen_host_off },
    { "the operator lets NODE go on alone", happen_alone },
    { "the operator takes the hosts back on NODE", happen_take_back },
    { "NODE refuses to go on alone", happen_not_alone },
    { "the operator runs the command that status on NODE names", happen_advised },
    { "the operator pauses the cluster", happen_paused },
    { "the operator ends the pause", happen_unpaused },
    { "somebody promotes NODE by hand", happen_promoted_by_hand },
    { "the operator lets NODE stream from another standby", happen_cascaded },
    { "the operator delays NODE by 5 s", happen_delayed },
    { "the operator upgrades PostgreSQL", happen_upgraded },
    { "the operator sets a restore point", happen_point_set },
    { "the operator restores that point on NODE", happen_restored },
    { "the operator commits it", happen_committed },
    { "the operator has the old data removed", happen_finished },
    { "the data of all nodes is deleted", happen_data_deleted },
};

bool story_happen(struct story *story, const char *text)
{
    struct host *nodes[SENTENCE_NODES_MAX] = { NULL };

    for (size_t i = 0; i < ARRAY_LEN(happenings); i++) {
        if (!sentence_is(story->world, happenings[i].sentence, text, nodes))
            continue;
        check_disturbed(story->world);
        return happenings[i].happen(story, nodes[0]) || story_fail(story, "this cannot happen now");
    }
    (void)story_fail(story, "nothing of that kind can happen. These sentences are known:");
    for (size_t i = 0; i < ARRAY_LEN(happenings); i++)
        printf("      %s\n", happenings[i].sentence);
    return false;
}
