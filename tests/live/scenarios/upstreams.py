"""Standbys that stream from another standby, and delayed standbys."""

from shell import Failure, wait_for
from trial import scenario

DELAY_S = 6


def member_of(trial, node):
    members = (trial.cluster.status() or {}).get("members", [])
    return next((member for member in members if member["node_id"] == node.number), {})


def wait_upstream(trial, node, upstream):
    """Waits until the server of `upstream` sends WAL to the node, and until status and the repmgr schema say so."""
    def streams():
        rows = upstream.sql("SELECT application_name FROM pg_stat_replication WHERE state = 'streaming'")
        told = member_of(trial, node)
        row = trial.cluster.primary().value(f"SELECT upstream_node_id FROM repmgr.nodes WHERE node_id = {node.number}")
        if [node.name] not in [list(one) for one in rows] or told.get("upstream") != upstream.number or \
                told.get("attached") != "streaming" or row != str(upstream.number):
            raise Failure(f"{upstream.name} sends to {rows}, status says {told}, and the schema {row}")
        return True
    wait_for(f"{node.name} to stream from {upstream.name}", streams, 40, 0.2)


@scenario(data=3, root=True)
def cascade(trial):
    """a standby streams from another one; that one is lost and returns, and then the primary is lost"""
    upstream, node = trial.standbys
    refused = node.rmctl("member", "set", node.name, "upstream_node_id", str(node.number), check=False)
    if refused.returncode == 0:
        raise Failure("a node was to be refused as its own upstream")
    node.rmctl("standby", "register", "--force", "--upstream-node-id", str(upstream.number), timeout_s=60)
    wait_upstream(trial, node, upstream)
    trial.fault(upstream.host.kill())
    wait_upstream(trial, node, trial.primary)
    trial.writes_again()
    upstream.boot()
    wait_upstream(trial, node, upstream)
    winner = trial.lose_primary()
    if winner is node:  # it would stream from that standby again after the next failover
        node.rmctl("member", "set", node.name, "upstream_node_id", "0")
        node = upstream
    wait_upstream(trial, node, winner)
    node.rmctl("standby", "follow", "--upstream-node-id", str(winner.number), timeout_s=60)
    if winner.value(f"SELECT count(*) FROM pg_stat_replication WHERE application_name = '{node.name}'") != "1":
        raise Failure(f"{node.name} does not stream from the primary")


@scenario(data=3, root=True)
def delayed(trial):
    """a delayed standby hinders neither commits nor a failover, does not lead, and applies commits late"""
    node, other = trial.standbys
    node.rmctl("member", "set", node.name, "recovery_min_apply_delay", f"{DELAY_S}s")
    wait_for("status to show the delayed standby", lambda: member_of(trial, node).get("state") == "delayed", 15, 0.1)
    wait_for("the delay to be in force",
             lambda: node.value("SHOW recovery_min_apply_delay") == f"{DELAY_S}s", 15, 0.1)
    wait_for("commits to wait for the other standby only",
             lambda: not member_of(trial, node)["synchronous"] and member_of(trial, other)["synchronous"], 15, 0.1)
    refused = node.rmctl("propose-switchover", f"--to={node.name}", check=False)
    if refused.returncode == 0 or "delayed standby" not in refused.stdout + refused.stderr:
        raise Failure(f"a switchover to a delayed standby was to be refused: {refused}")
    trial.primary.sql("CREATE TABLE late (number int)")
    if node.value("SELECT to_regclass('late') IS NULL") != "t":
        raise Failure(f"{node.name} has applied a commit at once")
    trial.lose_primary()
    if trial.cluster.primary() is not other:
        raise Failure(f"{trial.cluster.primary().name} leads, and not {other.name}")
    wait_for("the delayed standby to apply the commit",
             lambda: node.value("SELECT to_regclass('late') IS NULL") == "f", 5 * DELAY_S, 0.2)
    wait_upstream(trial, node, other)
    node.rmctl("member", "set", node.name, "recovery_min_apply_delay", "0")


def wait_received(node, primary):
    """Waits until the node has confirmed to this primary what was written a moment ago."""
    written = primary.value("SELECT pg_current_wal_flush_lsn()")
    wait_for(f"{node.name} to receive from {primary.name}",
             lambda: primary.value("SELECT count(*) FROM pg_stat_replication"
                                   f" JOIN pg_replication_slots ON active_pid = pid WHERE application_name = '{node.name}'"
                                   f" AND flush_lsn >= '{written}' AND restart_lsn >= '{written}'") == "1", 20, 0.2)


def check_late(node):
    if node.value("SELECT to_regclass('later') IS NULL") != "t":
        raise Failure(f"{node.name} has applied a commit at once, or was rewound")


@scenario(data=3, root=True)
def delayed_receives(trial):
    """after each failover a delayed standby receives the new primary's WAL at once, and still applies it late"""
    node, other = trial.standbys
    node.rmctl("member", "set", node.name, "recovery_min_apply_delay", "10min")
    wait_for("the delay to be in force", lambda: node.value("SHOW recovery_min_apply_delay") == "10min", 15, 0.1)
    trial.primary.sql("CREATE TABLE later (number int)")
    trial.writes_again()
    # It has WAL that the next primary lacks.
    other.host.cut([trial.primary.host])
    received = "SELECT pg_last_wal_receive_lsn()"
    wait_for(f"{node.name} to have more WAL than {other.name}",
             lambda: node.value(f"{received} > '{other.value(received)}'") == "t", 2, 0.02)
    trial.lose_primary()
    wait_received(node, other)
    check_late(node)
    other.host.heal()
    trial.primary.boot()
    wait_upstream(trial, trial.primary, other)
    wait_received(node, other)
    trial.fault(other.host.kill())
    wait_for(f"{trial.primary.name} to lead again", lambda: trial.cluster.primary() is trial.primary, 20, 0.1)
    trial.writes_again()
    wait_received(node, trial.primary)
    check_late(node)
    node.rmctl("member", "set", node.name, "recovery_min_apply_delay", "0")
    wait_upstream(trial, node, trial.primary)
