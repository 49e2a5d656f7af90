"""Guard and daemon of the primary die together, and the next daemon finds no majority."""

import signal

from shell import Failure, ms, now_us, wait_for
from trial import LEASE_S, scenario

SLACK_S = 3                # for the start of the daemon, and for the kill


def lose_both_and_the_network(trial):
    """Returns when the next daemon has started."""
    primary = trial.primary
    guards = primary.guard_pids()
    trial.fault(now_us())
    primary.stop_daemon(signal.SIGKILL)
    for pid in guards:
        primary.host.signal(pid, signal.SIGKILL)
    primary.host.cut([node.host for node in trial.cluster.others(primary)] + [trial.cluster.client])
    primary.start_daemon()
    return now_us()


@scenario(root=True, unfenced="the module would silence the server that the daemon has to stop")
def unguarded(trial):
    """daemon and guard of the primary are killed, and its host is cut off: the next daemon stops the server"""
    started_us = lose_both_and_the_network(trial)
    wait_for("the end of the old primary", lambda: not trial.primary.postgres_pids(), LEASE_S + SLACK_S, 0.02)
    trial.note(f"stopped {ms(now_us() - started_us)} after the start of its daemon")
    trial.failover()


@scenario(root=True, unfenced="with the module, the server is silent until a daemon reaches the majority")
def unguarded_in_pause(trial):
    """the same while failover is paused: the server needs no lease, and goes on"""
    primary = trial.primary
    primary.rmctl("pause")
    started = primary.sql("SELECT pg_postmaster_start_time()")
    lose_both_and_the_network(trial)
    trial.silence(LEASE_S + SLACK_S)
    if primary.sql("SELECT pg_postmaster_start_time()") != started:
        raise Failure(f"the server of {primary.name} was stopped during a pause")
    trial.heal()
    trial.cluster.wait_settled()
    primary.rmctl("unpause")
    trial.no_failover()
