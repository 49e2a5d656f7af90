"""Guard and daemon of the primary die together, and the next daemon finds no majority."""

import signal

from patience import Patience
from shell import Failure, ms, now_us, wait_for
from trial import LEASE_S, scenario

LONG_LEASE_S = 8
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


@scenario(root=True, data=3, witnesses=2, unfenced="the module would silence the server that the daemon has to stop",
          patient=Patience("the Raft leader must accept the pause after it was cut off",
                           raft_election_timeout="2s", failure_timeout="3s", lease_ttl=f"{LONG_LEASE_S}s"))
def unguarded_pause_not_agreed(trial):
    """the same, and its Raft log ends with a pause that only a minority has: the server is stopped all the same"""
    cluster, primary = trial.cluster, trial.primary
    leader = wait_for("five voters, and a Raft leader on another host", lambda: len(cluster.status()["raft"]["voters"]) == 5 and
                      cluster.leader() is not primary and cluster.leader(), 60, 0.2)
    majority = [node.host for node in cluster.others(primary, leader)]
    leader.host.cut(majority)
    leader.host.start([cluster.program("rmctl"), "-f", leader.conf, "pause"], "pause.log", group="clients")
    primary.host.cut(majority)
    trial.silence(0.5)
    leader.host.kill()
    lose_both_and_the_network(trial)
    if not wait_for("its status", primary.status, SLACK_S)["paused"]:
        raise Failure("the pause has not reached the Raft log of the primary")
    wait_for("the end of the old primary", lambda: not primary.postgres_pids(), LONG_LEASE_S + SLACK_S, 0.02)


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
