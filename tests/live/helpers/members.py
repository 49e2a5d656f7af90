"""Helpers for scenarios that place members, remove them and take them back."""

from shell import Failure, wait_for

REMOVE_S = 60
REGISTER_S = 90
MOVES_S = 30                # far above what a change of the votes takes


def gone(trial, node):
    """Holds that nothing in the cluster refers to the node any more, and that status has no complaint about it."""
    cluster = trial.cluster

    def lists(other):
        return [member["node_name"] for member in (other.status() or {}).get("members", [])]
    for other in cluster.others(node):
        wait_for(f"{other.name} to list {node.name} no more", lambda other=other: node.name not in lists(other), 5)
    status = cluster.status()
    if str(node.name) in str(status.get("requirements")) or len(status["raft"]["voters"]) > len(cluster.nodes) - 1:
        raise Failure(f"the cluster still counts on {node.name}: {status}")

    def forgotten():
        slots = trial.primary.value("SELECT coalesce(string_agg(slot_name, ' '), '') FROM pg_replication_slots")
        rows = trial.primary.value("SELECT coalesce(string_agg(node_name, ' '), '') FROM repmgr.nodes")
        if f"repmgr_slot_{node.number}" in slots or node.name in rows.split():
            raise Failure(f"left are the slots '{slots}' and the rows '{rows}'")
        return True
    wait_for(f"the slot and the row of {node.name} to go", forgotten, 30)


def no_problem(trial):
    """Holds that status ends with 0 on the primary, as it does in a cluster to which nothing has happened."""
    wait_for("status to end with 0", lambda: trial.primary.rmctl("status", check=False).returncode == 0, 15, 1)


def told(trial, node):
    """Waits until the removed daemon has stopped its server and tells its operator what has happened."""
    wait_for(f"{node.name} to say that it was removed", lambda: "was removed from the cluster" in node.status_text(), 30)
    trial.all_silent(node)


def returns(trial, node):
    """The way that its status names. The removal has ended the choice to trust a witness."""
    if not node.is_data and not trial.cluster.untrusted:
        trial.cluster.trust(node)
    node.rmctl("standby" if node.is_data else "witness", "register", "--force", timeout_s=REGISTER_S)
    trial.cluster.wait_settled()


def wait_votes(cluster, *nodes):
    """Waits until exactly these nodes vote."""
    wanted = sorted(node.number for node in nodes)
    wait_for(f"the votes of {[node.name for node in nodes]}",
             lambda: sorted((cluster.status() or {"raft": {}})["raft"].get("voters", [])) == wanted, MOVES_S, 0.1)


def wait_confirmed_by(cluster, nodes):
    """Waits until commits wait for these nodes and no others."""
    def only_these():
        status = cluster.status() or {}
        names = {member["node_name"] for member in status.get("members", []) if member["synchronous"]}
        requirements = status.get("requirements", [])
        if names != {node.name for node in nodes} or len(requirements) != 1:
            raise Failure(f"commits wait for {sorted(names)}: {requirements}")
        return True
    wait_for(f"commits to wait for {[node.name for node in nodes]} only", only_these, 20, 0.1)


def make_sites(trial):
    """The last standby is at the primary's site, the others are at another one, and the witness is at a third.

    Returns the standby at the primary's site and the others.
    """
    near, far = trial.standbys[-1], trial.standbys[:-1]
    sites = {trial.primary: "north", near: "north", **{node: "south" for node in far}}
    for node in trial.cluster.nodes:
        near.rmctl("member", "set", node.name, "location", sites.get(node, "west"))
    trial.cluster.config_set("synchronous_locations", "other")
    wait_confirmed_by(trial.cluster, far)
    return near, far
