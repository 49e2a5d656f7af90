"""Which members vote: clusters that lose more hosts than their first voters allow, and clusters of two data nodes."""

import re
import shlex
import signal

from helpers.emergencies import PROMOTE_S, REGISTER_S, code_of
from helpers.members import MOVES_S, wait_votes
from shell import Failure, ms, now_us, wait_for
from trial import BOTH, scenario

LEASES_S = 10                # several leases
STANDBY_LOST_US = 8_000_000  # commits wait until the lost standby leaves the synchronous set


@scenario(data=5, witnesses=0, voter_replace_after="5s")
def three_of_five_lost(trial):
    """five data nodes lose three hosts, one after the other, each time the primary's: the last two still fail over"""
    cluster = trial.cluster
    living = list(cluster.nodes)
    wait_votes(cluster, *living)
    for votes in (3, 3, 0):
        wait_for("one more failure to be survivable",
                 lambda: ((cluster.status() or {}).get("survivable") or {}).get("one_more_failure"), MOVES_S, 0.1)
        trial.fault(trial.primary.host.kill())
        living.remove(trial.primary)
        trial.primary = trial.failover()
        trial.writes_again()

        def replaced():
            voters = (cluster.status() or {"raft": {}})["raft"].get("voters", [])
            return len(voters) == votes and set(voters) <= {node.number for node in living}
        if votes:
            wait_for("votes of living nodes alone", replaced, MOVES_S, 0.1)


@scenario(data=2, witnesses=0)
def two_nodes_standby_lost(trial):
    """two data nodes without a witness: the standby's host is lost, and the primary goes on"""
    wait_votes(trial.cluster, trial.primary)
    trial.fault(trial.standbys[0].host.kill())
    trial.writes_again()
    trial.outage_below(STANDBY_LOST_US)
    trial.heal()
    trial.no_failover()


@scenario(data=2, witnesses=0)
def two_nodes_postmaster_killed(trial):
    """two data nodes without a witness: a crash of PostgreSQL fails over, and the vote follows the primary"""
    old = trial.primary
    trial.fault(old.kill_postmaster(signal.SIGKILL))
    trial.primary = trial.failover()
    wait_votes(trial.cluster, trial.primary)
    trial.cluster.wait_settled()
    trial.fault(now_us())
    old.host.kill()
    trial.writes_again()
    trial.outage_below(STANDBY_LOST_US)


@scenario(data=2, witnesses=0)
def two_nodes_host_lost(trial):
    """two data nodes without a witness: the primary's host is lost, and the standby takes over by one command"""
    lost = trial.primary
    survivor = trial.standbys[0]
    wait_votes(trial.cluster, lost)
    trial.fault(lost.host.kill())
    wait_for("the survivor to say who is missing", lambda: all(
        text in survivor.status_text() for text in (f"Last known primary: {lost.name}", "This node waits for")), MOVES_S)
    survivor.rmctl("standby", "promote", f"--confirm={code_of(survivor, trial)}", timeout_s=PROMOTE_S)
    if trial.failover() is not survivor:
        raise Failure("another node than the survivor accepts writes")
    lost.boot()
    wait_for("the lost node to say how it comes back", lambda: "register --force" in lost.status_text(), MOVES_S)
    lost.rmctl("standby", "register", "--force", timeout_s=REGISTER_S)
    trial.cluster.wait_settled()


@scenario(data=2, witnesses=0, durability=BOTH)
def two_nodes_host_shut_down(trial):
    """two data nodes without a witness: the primary's host shuts down and stays away, and the other node takes over"""
    old, other = trial.primary, trial.standbys[0]
    wait_votes(trial.cluster, old)
    trial.fault(old.stop_daemon(signal.SIGPWR))
    wait_for("the end of the guard and of PostgreSQL", lambda: not old.guard_pids() and not old.postgres_pids(), MOVES_S)
    trial.note(f"raftmgrd, guard and PostgreSQL ended after {ms(now_us() - trial.fault_us)}")
    old.host.kill()
    if trial.failover() is not other:
        raise Failure(f"{other.name} did not take over")
    trial.writes_again()
    trial.silence(LEASES_S)
    trial.writes_again()


@scenario(data=2, witnesses=0)
def two_nodes_power_cut(trial):
    """two data nodes lose power, and the primary's host returns alone: it waits until an operator lets it start"""
    old = trial.primary
    for node in trial.cluster.nodes:
        trial.fault(node.host.kill())
    old.boot()
    wait_for("a status that names the way out", lambda: "rmctl failover start-alone" in old.status_text(), MOVES_S)
    if old.in_recovery() is False:
        raise Failure(f"{old.name} has started as primary, though the other node may have been promoted")
    typed = shlex.join([trial.cluster.program("rmctl"), "-f", old.conf, "failover", "start-alone"])
    asked = old.host.run(["script", "--quiet", "--return", "--command", typed, "/dev/null"], check=False)
    code = re.search(r"--confirm=(\w+)", asked.stdout)
    if asked.returncode == 0 or not code or "start-alone" not in old.status_text():
        raise Failure(f"at a terminal, the command should only print a code: {asked.stdout}")
    if old.rmctl("failover", "start-alone", "--confirm=wrong", check=False).returncode == 0:
        raise Failure("a wrong code was accepted")
    old.rmctl("failover", "start-alone", "--dry-run", f"--confirm={code.group(1)}")
    old.rmctl("failover", "start-alone")  # as a script does
    trial.writes_again()
