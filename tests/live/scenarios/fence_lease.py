"""Lease and guard of a primary with the fence module: a wait in place of a restart, and a short lease."""

import signal

from checks import wait_says
from helpers.fence import ANSWER_S, Session, ask_for_module, check_refused, restart, stay_silent, wait_closed
from shell import Failure, ms, now_us, stays, wait_for
from trial import BOTH, LEASE_S, scenario

AWAY_S = 3
GRACE_S = 5


@scenario(root=True, fence_module="on")
def majority_away(trial):
    """all other hosts freeze for 3 s: the primary's clients wait and go on, without a restart or a failover"""
    primary, others = trial.primary, trial.cluster.others(trial.primary)
    postmaster, session = primary.postmaster(), Session(primary)
    begun_us = trial.fault(now_us())
    for node in others:
        node.host.freeze()
    try:
        wait_closed(primary)
        stay_silent("the primary answers without a lease", session.send("SELECT 'later'"))
        trial.silence(max(0, AWAY_S - (now_us() - begun_us) / 1e6))
    finally:
        for node in others:
            node.host.thaw()
    session.expect("later")
    trial.no_failover()
    if primary.postmaster() != postmaster:
        raise Failure("the primary was restarted")


@scenario(root=True, durability=BOTH, fence_module="on", fence_module_grace=f"{GRACE_S}s")
def silent_then_stopped(trial):
    """a primary that is cut off is silent while another takes over, and its guard stops it after the grace"""
    old = trial.primary
    session = Session(old)
    cut_us = trial.fault(old.host.cut([node.host for node in trial.cluster.others(old)]))
    wait_closed(old)
    old.stop_daemon(signal.SIGKILL)
    session.send("SELECT 'stale'")
    check_refused(old)
    trial.failover()
    trial.all_silent(old)
    lived_us = now_us() - cut_us
    if lived_us < GRACE_S * 1e6:
        raise Failure(f"the server was stopped {ms(lived_us)} after the cut")
    session.wait_ended()
    if "stale" in session.answer():
        raise Failure("the old primary has answered as it ended")
    trial.note(f"stopped {ms(lived_us)} after the cut")


@scenario(root=True, fence_module="on", fence_module_grace="10min")
def silent_until_told(trial):
    """a silent primary is stopped as soon as its node learns of the failover, however long the grace is"""
    old = trial.primary
    trial.fault(old.host.cut([node.host for node in trial.cluster.others(old)]))
    trial.failover()
    postmaster = old.postmaster()
    stays("the old server", old.postmaster, LEASE_S)
    old.host.heal()
    wait_for("the end of the old server", lambda: old.postmaster() != postmaster, ANSWER_S)


def longest_lease_ms(node):
    samples = []

    def sample():
        samples.append(next(member["lease_left_ms"] or 0 for member in node.ask("status")["members"]
                            if member["node_id"] == node.number))
        return len(samples) > 20
    wait_for("samples of the lease", sample, ANSWER_S, 0.03)
    return max(samples)


def wait_lease(node, short):
    wait_for(f"the {'short' if short else 'long'} lease", lambda: (longest_lease_ms(node) <= 1000) == short, ANSWER_S)


@scenario(root=True, fresh=True, fence_module="on")
def short_lease(trial):
    """the lease is short only while the running server has the module, whatever the setting says"""
    node = trial.primary
    libraries = node.value("SELECT '<' || current_setting('shared_preload_libraries') || '>'")[1:-1]
    trial.fault(now_us())
    wait_lease(node, short=True)
    ask_for_module(node, "off")
    wait_lease(node, short=True)
    restart(node, "off", libraries)
    ask_for_module(node, "on")
    wait_says(node, f"waits for a restart on {node.name}", deadline_s=ANSWER_S)
    wait_lease(node, short=False)
    restart(node, "on", libraries)
    wait_lease(node, short=True)
    node.stop_daemon()
    session = Session(node)  # the lease for a restart of the daemon is long
    trial.silence(AWAY_S)
    session.ask("SELECT 'open'", "open")
    node.start_daemon()
    trial.cluster.wait_control(node)
    trial.no_failover()
    wait_lease(node, short=True)
