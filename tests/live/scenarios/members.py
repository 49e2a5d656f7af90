"""Members that are removed from the cluster, and return."""

import os

from checks import hold
from helpers.members import REMOVE_S, gone, no_problem, returns, told
from shell import Failure, now_us, wait_for
from trial import scenario


@scenario()
def member_removed(trial):
    """a standby is removed while it streams, stops its PostgreSQL, and joins again when it is told to"""
    node = trial.standbys[0]
    refused = trial.primary.rmctl("member", "remove", trial.primary.name, check=False)
    if refused.returncode == 0 or "rmctl switchover" not in refused.stderr:
        raise Failure(f"the primary was to be refused: {refused}")
    trial.fault(now_us())
    trial.primary.rmctl("member", "remove", node.name, timeout_s=REMOVE_S)
    told(trial, node)
    gone(trial, node)
    trial.writes_again()
    no_problem(trial)
    trial.outage_below(2_000_000)
    returns(trial, node)
    trial.no_failover()


@scenario(data=3, fresh=True, voter_replace_after="10min")
def removed_without_successor(trial):
    """a voter is removed while the only learner is down: the primary alone votes until that one is back"""
    cluster, witness = trial.cluster, trial.cluster.witnesses[0]
    learner = cluster.node(wait_for("one learner", lambda: (len(cluster.status()["raft"]["voters"]) == 3 and
                                                            cluster.status()["raft"]["learners"]), REMOVE_S)[0])
    if learner in (trial.primary, witness):
        raise Failure(f"{learner.name} should have a vote")
    trial.fault(learner.host.kill())
    wait_for("its silence", lambda: not all(member["reachable"] for member in cluster.status()["members"]), REMOVE_S)
    trial.primary.rmctl("member", "remove", witness.name, timeout_s=REMOVE_S)
    wait_for("one voter", lambda: trial.primary.status()["raft"]["voters"] == [trial.primary.number], REMOVE_S)
    trial.writes_again()
    learner.boot()
    wait_for("three voters", lambda: len(trial.primary.status()["raft"]["voters"]) == 3, REMOVE_S)
    told(trial, witness)
    returns(trial, witness)
    trial.no_failover()


@scenario(data=3, root=True)
def lost_member_removed(trial):
    """a standby's host is lost for good and removed under load; it comes back after all, and harms nothing"""
    cluster = trial.cluster
    node = trial.standbys[0]
    trial.fault(now_us())
    node.host.kill()
    cluster.others(node)[0].rmctl("member", "remove", str(node.number), timeout_s=REMOVE_S)
    gone(trial, node)
    trial.writes_again()
    no_problem(trial)
    known = os.path.getsize(node.host.path("daemon.log"))
    node.boot()
    told(trial, node)
    gone(trial, node)
    with open(node.host.path("daemon.log"), encoding="utf-8", errors="replace") as file:
        file.seek(known)
        if "pg.action" in file.read():
            raise Failure(f"{node.name} has done something with its server")
    returns(trial, node)
    trial.no_failover()


@scenario()
def witness_removes_itself(trial):
    """a witness is removed by a command on its own host, and registers again"""
    witness = trial.cluster.witnesses[0]
    trial.fault(now_us())
    witness.rmctl("witness", "unregister", timeout_s=REMOVE_S)
    told(trial, witness)
    gone(trial, witness)
    trial.outage_below(2_000_000)
    returns(trial, witness)
    trial.no_failover()


@scenario(data=3)
def standby_unregistered(trial):
    """repmgr's commands refuse to remove the primary, and remove a running standby only with --force"""
    node = trial.standbys[0]
    for refused, advice in ((trial.primary.rmctl("primary", "unregister", check=False), "switchover"),
                            (node.rmctl("standby", "unregister", check=False), "--force")):
        hold(f"the refusal names {advice}: {refused}", refused.returncode != 0 and advice in refused.stderr)
    trial.fault(now_us())
    node.rmctl("standby", "unregister", "--force", timeout_s=REMOVE_S)
    told(trial, node)
    gone(trial, node)
    returns(trial, node)
    trial.no_failover()


@scenario(data=3)
def claim_without_unit(trial):
    """node claim leaves a server running that no systemd unit has started, and refuses a witness"""
    postmaster = trial.primary.postmaster()
    trial.fault(now_us())
    trial.primary.rmctl("node", "claim")
    refused = trial.cluster.witnesses[0].rmctl("node", "claim", check=False)
    hold(f"a witness is refused: {refused}", refused.returncode != 0 and "has no PostgreSQL" in refused.stderr)
    trial.writes_again()
    hold("the same server runs", trial.primary.postmaster() == postmaster)
    trial.no_failover()


@scenario(data=3)
def priority_set(trial):
    """a standby gets priority 0 by a command, restarts with its old file, and is passed over when the primary dies"""
    reserve, other = trial.standbys
    other.rmctl("member", "set", reserve.name, "priority", "0")
    reserve.stop_daemon()
    reserve.start_daemon()
    wait_for(f"{reserve.name} to say that its file has another priority",
             lambda: "differs from what an operator has set" in reserve.log_tail(), 30)
    trial.cluster.wait_settled()
    winner = trial.lose_primary()
    if winner is not other:
        raise Failure(f"{winner.name} became primary, and not {other.name}")


@scenario(data=3, fresh=True)
def vote_given_away(trial):
    """rmctl member set NODE vote learner: the fourth member gets the vote; with vote voter it comes back"""
    def voters():
        return {trial.cluster.node(number).name for number in trial.cluster.status()["raft"]["voters"]}
    witness = trial.cluster.witnesses[0]
    trial.fault(now_us())
    trial.primary.rmctl("member", "set", witness.name, "vote", "learner")
    wait_for("the data nodes to vote", lambda: voters() == {node.name for node in trial.cluster.data_nodes}, 30, 0.2)
    trial.primary.rmctl("member", "set", witness.name, "vote", "voter")
    wait_for("the witness to vote", lambda: witness.name in voters() and len(voters()) == 3, 30, 0.2)
    trial.no_failover()
