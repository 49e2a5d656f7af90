"""The primary keeps its lease through a restart of its daemon, a firewall that loses its state, and slow syncs."""

import os
import signal
import time

from helpers.logs import RESTART_S, daemon_log, wait_told
from shell import Failure, now_us, wait_for, write_file
from trial import BOTH, scenario, variant

QUICK_STOP_US = 3_000_000
LONG_FAILOVER_S = 40
SLOW_SYNC_MS = 1500


def stop_quickly(node):
    """Stops the daemon as systemd does. Returns the moment of the signal."""
    moment = node.stop_daemon()
    if now_us() - moment > QUICK_STOP_US:
        raise Failure(f"the stop of {node.name}'s daemon took {(now_us() - moment) // 1000} ms")
    return moment


def check_undisturbed(trial, postmaster):
    """The same server has been the primary all the time."""
    trial.no_failover()
    if trial.primary.postmaster() != postmaster:
        raise Failure(f"PostgreSQL on {trial.primary.name} was restarted")
    trial.writes_again()


def restart_slowly(trial):
    """The daemon of the primary is away for all of its time."""
    postmaster = trial.primary.postmaster()
    trial.fault(stop_quickly(trial.primary))
    back_s = time.monotonic() + RESTART_S
    for node in trial.cluster.others(trial.primary):
        wait_told(node, f"start raftmgrd on {trial.primary.name}")
        if "NO WRITES" in node.status_text():
            raise Failure(f"{node.name} says that the cluster accepts no writes, but it does")
    trial.silence(max(0, back_s - time.monotonic()))
    trial.writes_again()
    trial.primary.start_daemon()
    check_undisturbed(trial, postmaster)


@scenario(durability=BOTH)
def planned_restart(trial):
    """the primary's daemon is stopped for 10 s: no failover; a host that is lost right afterwards is replaced as usual"""
    restart_slowly(trial)
    stop_quickly(trial.primary)
    trial.primary.start_daemon()
    trial.no_failover()
    wait_for("lease_max to fall", lambda: "command=lease_max" in daemon_log(trial.primary).split("daemon.start")[-1]
             .split("lease.gained")[-1], RESTART_S)
    trial.fault(trial.primary.host.kill())
    trial.failover(deadline_s=RESTART_S - 2)


@scenario(witnesses=0)
def planned_restart_of_only_voter(trial):
    """of two hosts, the primary's daemon is stopped for 10 s: PostgreSQL goes on"""
    restart_slowly(trial)


@scenario(durability=(), bare="it founds a cluster of its own")
def only_voter_stalls(stage, _note):
    """Of two hosts, the primary's daemon stalls for longer than its lease. The same server goes on afterwards."""
    cluster = stage.new_cluster(2, 0, fence_module="on")
    cluster.found()
    primary = cluster.primary()
    postmaster = primary.postmaster()
    for number in range(3):
        primary.daemon.send_signal(signal.SIGSTOP)
        time.sleep(4)
        primary.daemon.send_signal(signal.SIGCONT)
        wait_for("an answer of the primary", lambda: primary.in_recovery() is False, LONG_FAILOVER_S)
        primary.sql(f"CREATE TABLE after_stall_{number} ()", timeout_s=LONG_FAILOVER_S)
    if primary.postmaster() != postmaster:
        raise Failure("the server was restarted")


@variant("planned-cut-off-unfenced", "without the fence module", unfenced="it tests the guard alone")
@scenario(durability=BOTH, root=True)
def planned_restart_cut_off(trial):
    """the primary's host is cut off while its daemon is away: its server is silent before another one writes"""
    trial.check_records()
    trial.begin_load(pause_ms=20)  # with async, all that it writes during the long lease is lost
    trial.writes_again()
    trial.fault(stop_quickly(trial.primary))
    trial.primary.host.cut([node.host for node in trial.cluster.others(trial.primary)])
    trial.failover(deadline_s=LONG_FAILOVER_S)
    if trial.primary.postgres_pids() and not trial.cluster.has_module:
        raise Failure(f"{trial.primary.name} still runs PostgreSQL")
    if trial.primary.in_recovery() is not None:
        raise Failure(f"{trial.primary.name} still answers")
    trial.fenced(trial.primary)


@scenario()
def planned_restart_server_dies(trial):
    """PostgreSQL dies while the primary's daemon is away: the failover ends when the daemon is back, before its lease"""
    stopped_us = stop_quickly(trial.primary)
    trial.fault(trial.primary.kill_postmaster(signal.SIGQUIT))
    wait_for("the failover to begin", lambda: (trial.standbys[0].status() or {}).get("operation"), RESTART_S)
    trial.primary.start_daemon()
    trial.failover()
    if now_us() - stopped_us > RESTART_S * 1_000_000:
        raise Failure("the failover has waited for the long lease")


@scenario()
def planned_stop_without_majority(trial):
    """the other daemons hang: the primary's daemon stops quickly, and its server with the usual lease"""
    for node in trial.cluster.others(trial.primary):
        node.daemon.send_signal(signal.SIGSTOP)
    stopped_us = trial.fault(stop_quickly(trial.primary))
    trial.fenced(trial.primary)
    if now_us() - stopped_us > RESTART_S * 1_000_000:
        raise Failure("the server has run on without a lease")


def forget_connections(cluster):
    """Each host drops the packets of the connections that the daemons have now. New ones pass."""
    for node in cluster.nodes:
        port = node.peer.rsplit(":", 1)[1]
        listed = node.host.inside(["ss", "-Htn", "state", "established", f"sport = :{port}"]).stdout
        ends = [line.split()[-1].rsplit(":", 1) for line in listed.splitlines()]
        rules = "".join(f"ip saddr {host} tcp sport {number} tcp dport {port} drop;" for host, number in ends)
        if not rules:
            raise Failure(f"{node.name} has no connections")
        node.host.inside(["nft", "-f", "-"],
                         input=f"table ip live {{\nchain in {{ type filter hook input priority 0; {rules} }}\n}}\n")
    return now_us()


@scenario(root=True)
def firewall_loses_state(trial):
    """all connections between the daemons go dead without a sign: the lease goes on"""
    postmaster = trial.primary.postmaster()
    trial.fault(forget_connections(trial.cluster))
    trial.silence(6)
    check_undisturbed(trial, postmaster)


def slow_syncs(trial, nodes, action):
    """Each sync of these daemons is slow while the action runs, and for some time afterwards."""
    postmaster = trial.primary.postmaster()
    trial.fault(now_us())
    for node in nodes:
        write_file(node.host.path("disk.slow"), " " * SLOW_SYNC_MS, 0o644)
    try:
        action()
        trial.silence(8)
    finally:
        for node in nodes:
            os.remove(node.host.path("disk.slow"))
    trial.heal()
    check_undisturbed(trial, postmaster)


@scenario()
def slow_syncs_on_primary(trial):
    """the primary's daemon writes PostgreSQL's settings with syncs of 1.5 s: the lease goes on"""
    slow_syncs(trial, [trial.primary], lambda: trial.cluster.config_set("durability", "async"))
    trial.cluster.config_set("durability", "quorum")


@scenario()
def slow_syncs_in_election(trial):
    """the Raft leader ends, and the others write term and vote with syncs of 1.5 s: the lease goes on"""
    leader = trial.cluster.witnesses[0]
    wait_for("the witness to lead", lambda: trial.cluster.leader() is leader, LONG_FAILOVER_S)
    slow_syncs(trial, trial.cluster.others(leader), lambda: leader.stop_daemon(signal.SIGKILL))


@scenario(root=True)
def reboot_after_stop(trial):
    """raftmgrd was stopped, and then the host shuts down: the guard ends within 5 s of its SIGTERM and of PostgreSQL"""
    node = trial.standbys[0]
    trial.fault(node.stop_daemon())
    if not node.guard_pids():
        raise Failure("the guard has not outlived its daemon")
    for pid in node.guard_pids():
        node.host.signal(pid, signal.SIGTERM)
    node.kill_postmaster(signal.SIGINT)
    trial.all_silent(node)
    wait_for("the end of the guard", lambda: not node.guard_pids(), 5)
