"""What rmctl status says on a host that cannot know everything."""

import json
import os

from helpers.logs import TOLD_S, wait_told
from shell import Failure, wait_for
from trial import scenario


@scenario()
def started_alone(trial):
    """all hosts lose power and one is back: it says that it is a member, who is missing, and who was primary"""
    for node in trial.cluster.nodes:
        trial.fault(node.host.kill())
    alone = trial.standbys[0]
    alone.boot()
    others = [node.name for node in trial.cluster.others(alone)]
    wait_told(alone, "This node is a member of the cluster.", f"Last known primary: {trial.primary.name}",
              f"raftmgrd runs on {others[0]} or {others[1]}")
    shown = alone.rmctl("cluster", "show", check=False)
    if not all(name in shown.stdout for name in others) or "primary register" in shown.stderr:
        raise Failure(f"cluster show does not name the members:\n{shown.stdout}{shown.stderr}")


@scenario()
def paused_daemon_stopped(trial):
    """failover is paused and the primary's daemon is stopped: no host says that the cluster accepts no writes"""
    trial.standbys[0].rmctl("pause")
    trial.fault(trial.primary.stop_daemon())
    wait_told(trial.standbys[0], f"start raftmgrd on {trial.primary.name}")
    if "NO WRITES" in trial.standbys[0].status_text():
        raise Failure("status says that the cluster accepts no writes, but it does")
    trial.writes_again()
    trial.primary.start_daemon()
    wait_told(trial.standbys[0], f"The cluster accepts writes on {trial.primary.name}.")
    trial.standbys[0].rmctl("unpause")
    trial.no_failover()


@scenario()
def wrong_secret(trial):
    """a standby's raftmgrd restarts with another secret: its key suffices, and the cluster's secret stays the same"""
    node = trial.standbys[0]
    before = trial.primary.ask("member_keys")["secret"]
    trial.fault(node.stop_daemon())
    node.rmctl("secret", "create", node.host.path("other"))
    os.replace(node.host.path("other"), node.host.path("secret"))
    node.start_daemon()
    trial.cluster.wait_control(node)
    wait_for("the other secret to be shown", lambda: [member["node_id"] for member in node.ask("member_keys")["members"]
                                                      if not member["has_secret"]] == [node.number], TOLD_S, 0.2)
    if node.ask("member_keys")["secret"] != before:
        raise Failure("one node's file has changed the cluster's secret")
    node.stop_daemon()
    trial.cluster.share_secret_with(node)
    node.start_daemon()


@scenario(data=3, witnesses=0)
def why(trial):
    """rmctl why names the only node that can take over when the primary is lost, and afterwards what began the failover"""
    successor, reserve = trial.standbys

    def answer():
        return json.loads(successor.rmctl("why", "--json").stdout)
    # Of two equal standbys, the one that has received more WAL at the moment of the loss takes over.
    successor.rmctl("member", "set", reserve.name, "priority", "0")
    told = answer()
    losses = {loss["node"]["node_name"]: loss for loss in told["losses"]}
    if [row["node_id"] for row in told["status"]["candidates"] if row["rank"] == 1] != [successor.number]:
        raise Failure(f"{successor.name} is not the next primary: {told['status']['candidates']}")
    if losses[trial.primary.name]["problem"]:
        raise Failure(f"the loss of the primary is said to stop writes: {losses}")
    if not all(loss["primary_stays"] for name, loss in losses.items() if name != trial.primary.name):
        raise Failure(f"the loss of a standby would not leave the primary alone: {losses}")
    winner = trial.lose_primary()
    successor.rmctl("member", "set", reserve.name, "priority", "100")
    if winner is not successor:
        raise Failure(f"{successor.name} was named, and {winner.name} took over")
    if "raftmgr_fence" not in [change["event"] for change in answer()["changes"]]:
        raise Failure(f"the beginning of the failover is missing: {answer()['changes']}")


@scenario(durability=("async",), fresh=True)
def standby_lost_and_back(trial):
    """an asynchronous standby is lost and returns: one event for each, in repmgr's words"""
    def events():
        return [text for text, in trial.primary.sql(
            "SELECT details FROM repmgr.events WHERE event LIKE 'child_node_%' ORDER BY event_timestamp")]
    node = trial.standbys[0]
    expected = [f'standby node "{node.name}" (ID: {node.number}) has {word}' for word in ("disconnected", "reconnected")]
    trial.fault(node.host.kill())
    wait_for("the event of the loss", lambda: events() == expected[:1], TOLD_S, 0.2)
    node.boot()
    wait_for("the event of the return", lambda: events() == expected, TOLD_S, 0.2)
