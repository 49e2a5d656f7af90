"""Upgrades of clusters that earlier releases have founded. `make test-upgrade` builds those, and runs these."""

import signal

from checks import wait_says
from helpers.releases import (OLD_PROGRAMS, check_no_gap, check_same_servers, join_witness, replace_and_settle, wait_format,
                              wait_logs)
from patience import EARLY_RELEASE, Patience
from releases import FORMAT_0, FORMAT_1, NEWEST, PATIENCE_S, TODAY, MixedCluster, agreed_facts, check_kept, has_snapshot
from shell import Failure, now_us, stays, wait_for
from trial import scenario

upgrade_scenario = scenario(long=True, durability=None, root=True, bare=OLD_PROGRAMS, unfenced=OLD_PROGRAMS,
                            patient=Patience("these are the defaults of format 0", failure_timeout="2s", lease_ttl="4s"))


def found(stage, release, **shape):
    cluster = stage.new_cluster(kind=MixedCluster, release=release, **shape)
    cluster.found()
    cluster.start_load()
    return cluster


def copies_made(cluster):
    return sum(node.host.count_in(f'action="{action}"', "daemon.log") for node in cluster.nodes
               for action in ("clone", "rewind"))


def pause(cluster):
    """Returns what the cluster has agreed on."""
    primary = cluster.wait_settled(PATIENCE_S, [node for node in cluster.nodes if node.daemon_runs()])
    primary.rmctl("pause")
    wait_for("the guard to be paused", lambda: primary.ask("status")["lease"]["endless"], PATIENCE_S)
    return agreed_facts(primary)


def go_on(cluster, facts):
    """All daemons are replaced. Nothing is forgotten, and the cluster becomes complete."""
    wait_format(cluster, NEWEST)
    for node in cluster.nodes:
        check_kept(facts, node)
    cluster.nodes[0].rmctl("unpause")
    cluster.wait_settled(PATIENCE_S)
    wait_for("a status without a problem", lambda: all(node.rmctl("status") for node in cluster.nodes), PATIENCE_S, 0.5)


def check_new_features(cluster):
    """What format 0 lacked works with the servers and the schema that it has left."""
    primary = cluster.primary()
    primary.rmctl("config", "set", "--postgresql", "work_mem", "9MB")
    wait_for("a shared parameter", lambda: all(node.value("SHOW work_mem") == "9MB" for node in cluster.data_nodes),
             PATIENCE_S, 0.3)
    wait_for("today's functions of the repmgr schema",
             lambda: primary.value("SELECT repmgr.get_repmgrd_pid()") == str(primary.daemon.pid), PATIENCE_S, 0.3)
    twice = primary.sql("SELECT event FROM repmgr.events GROUP BY node_id, event, event_timestamp HAVING count(*) > 1")
    if twice:
        raise Failure(f"repmgr.events has events twice: {twice}")


@upgrade_scenario
def upgrade_0_host_by_host(stage, note):
    """from format 0 in a pause, one host after the other; one of them lacks the snapshot and all entries since"""
    cluster = found(stage, FORMAT_0, data=3, witnesses=0)
    cluster.live_through_history()
    primary = cluster.primary()
    behind, other = cluster.others(primary)
    behind.stop_daemon()
    cluster.fill_log()
    cluster.fill_log()  # the log before the last snapshot is gone
    facts, postmasters, copies, begun_us = pause(cluster), cluster.postmasters(), copies_made(cluster), now_us()

    cluster.replace(primary, TODAY)
    wait_says(primary, "format 0", "Install this version", f"{other.name} runs an older version")
    wait_logs(other, "this raftmgrd is too old")
    cluster.replace(behind, TODAY)
    wait_format(cluster, 2, [primary, behind])  # the next one waits for every member
    wait_says(behind, f"{other.name} runs an older version")
    if not has_snapshot(behind) or not other.daemon_runs():
        raise Failure(f"{behind.name} should have got a snapshot, and the old daemon of {other.name} should run")
    cluster.replace(other, TODAY)
    go_on(cluster, facts)
    check_same_servers(cluster, postmasters)
    check_no_gap(cluster, begun_us, note)
    if copies_made(cluster) != copies:
        raise Failure("the upgrade has cloned or rewound a node")
    check_new_features(cluster)
    cluster.fail_over()
    note(cluster.check_rows())


@upgrade_scenario
def upgrade_0_reboot(stage, note):
    """from format 0 with a reboot of all hosts; the old program then refuses the state, and does no harm"""
    cluster = found(stage, FORMAT_0)
    cluster.live_through_history()
    facts, copies = pause(cluster), copies_made(cluster)
    for node in cluster.nodes:
        node.host.kill()
        cluster.install(node, TODAY)
    for node in cluster.nodes:
        node.boot()
    wait_format(cluster, NEWEST)
    for node in cluster.nodes:
        check_kept(facts, node)

    for node in cluster.nodes:
        node.host.kill()
        cluster.install(node, FORMAT_0)
        node.boot()
    wait_for("an old daemon to refuse the log",
             lambda: any(node.host.count_in("upgrade this node", "daemon.log") for node in cluster.nodes), PATIENCE_S)
    for node in cluster.nodes:
        node.host.kill()
        cluster.install(node, TODAY)
        node.boot()
    wait_format(cluster, NEWEST)
    cluster.wait_settled(PATIENCE_S)  # a slow crash recovery would end in a failover
    cluster.nodes[0].rmctl("unpause")
    cluster.wait_settled(PATIENCE_S)
    if copies_made(cluster) != copies:
        raise Failure("the upgrade has cloned or rewound a node")
    cluster.fail_over()
    note(cluster.check_rows())


@upgrade_scenario
def upgrade_0_two_nodes(stage, note):
    """from format 0, all daemons at once, which are killed again during their first start; then a witness joins"""
    cluster = found(stage, FORMAT_0, witnesses=0)
    cluster.switch_over()
    facts, postmasters = pause(cluster), cluster.postmasters()
    for node in cluster.nodes:
        node.stop_daemon(signal.SIGKILL)
        cluster.install(node, TODAY)
    for node in cluster.nodes:
        node.start_daemon()
        cluster.wait_control(node)
        node.stop_daemon(signal.SIGKILL)
    for node in cluster.nodes:
        node.start_daemon()
    go_on(cluster, facts)
    check_same_servers(cluster, postmasters)
    join_witness(cluster, TODAY)
    cluster.fail_over()
    note(cluster.check_rows())


@upgrade_scenario
def upgrade_0_without_pause(stage, note):
    """from format 0 without a pause: the status says so, and the failover that follows loses nothing"""
    cluster = found(stage, FORMAT_0)
    primary = cluster.primary()
    standby, witness = cluster.others(primary)
    cluster.replace(standby, TODAY)
    wait_says(standby, "format 0", "not paused", "rmctl pause")
    cluster.writes_go_on()
    cluster.replace(witness, TODAY)
    cluster.wait_primary(not_node=primary, deadline_s=PATIENCE_S)
    cluster.writes_go_on()
    wait_says(standby, f"{primary.name} runs an older version")
    cluster.replace(primary, TODAY)
    cluster.wait_settled(PATIENCE_S)
    note(cluster.check_rows())


@scenario(long=True, durability=None, root=True, bare=OLD_PROGRAMS, unfenced=OLD_PROGRAMS, patient=EARLY_RELEASE)
def upgrade_1_rolling(stage, note):
    """from format 1 host by host under load, with a step back: no failover, no restart, no gap in the writes"""
    cluster = found(stage, FORMAT_1, data=3, witnesses=0)
    cluster.fill_log()
    cluster.live_through_history()
    primary = cluster.primary()
    first, last = cluster.others(primary)
    facts, postmasters, begun_us = agreed_facts(primary), cluster.postmasters(), now_us()
    for node, release in ((first, TODAY), (primary, TODAY), (primary, FORMAT_1), (first, FORMAT_1), (first, TODAY),
                          (primary, TODAY)):
        replace_and_settle(cluster, node, release)
    wait_says(primary, f"{last.name} 0.1.0", f"waits for the upgrade of raftmgr on {last.name}")
    versions = {member["node_name"]: member["daemon_version"] for member in primary.ask("status")["members"]}
    if [name for name, version in versions.items() if version == "0.1.0"] != [last.name]:
        raise Failure(f"only {last.name} runs the old version, but the status has {versions}")
    wait_format(cluster, 1, [first, primary])
    replace_and_settle(cluster, last, TODAY)
    wait_format(cluster, NEWEST)
    cluster.writes_go_on()
    check_no_gap(cluster, begun_us, note)
    check_same_servers(cluster, postmasters)
    for node in cluster.nodes:
        check_kept(facts, node)
    cluster.fail_over()
    note(cluster.check_rows())


@scenario(long=True, durability=None, root=True, bare=OLD_PROGRAMS, unfenced=OLD_PROGRAMS, patient=EARLY_RELEASE)
def upgrade_1_mixed(stage, note):
    """formats 1 and 2 side by side: failovers and joins work, format_max holds, and format 2 shuts the old program out"""
    cluster = found(stage, FORMAT_1)
    old_primary = cluster.primary()
    standby, witness = cluster.others(old_primary)
    replace_and_settle(cluster, standby, TODAY)
    cluster.fail_over()  # from the old program to the new one
    cluster.fail_over()  # and back
    joined = [join_witness(cluster, TODAY), join_witness(cluster, FORMAT_1)]

    standby.rmctl("config", "set", "format_max", "1")
    for node in (old_primary, witness, joined[1]):
        replace_and_settle(cluster, node, TODAY)
    wait_says(standby, "format_max")
    cluster.fill_log()  # today's program writes the snapshots of format 1
    stays("format 1", lambda: standby.ask("status")["format"]["agreed"] == 1, 2)
    replace_and_settle(cluster, standby, FORMAT_1)
    check_kept(agreed_facts(standby), old_primary)
    replace_and_settle(cluster, standby, TODAY)
    standby.rmctl("config", "set", "format_max", "2")
    wait_format(cluster, 2)

    token, postmasters = agreed_facts(standby)["primary"], cluster.postmasters()
    standby.stop_daemon()
    cluster.install(standby, FORMAT_1)
    standby.start_daemon()
    wait_logs(standby, "upgrade this node")  # it ends at an entry of format 2, or the others refuse it for lack of a key
    stays("the old program outside", lambda: not ((standby.status() or {}).get("node") or {}).get("hello_applied"), 2)
    cluster.writes_go_on()
    replace_and_settle(cluster, standby, TODAY)
    if agreed_facts(standby)["primary"] != token:
        raise Failure("the old program has caused a failover")
    check_same_servers(cluster, postmasters)
    note(cluster.check_rows())
