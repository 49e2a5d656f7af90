"""Sites: where commits are confirmed, where a failover goes, and how an operator moves the primary."""

import os

import named_problems
from helpers.control_data import flushed_by
from helpers.members import make_sites, wait_confirmed_by
from shell import Failure, now_us, wait_for
from trial import scenario

SWITCHOVER_S = 90
ONE_WAY_MS = 150
AWAY = "no_remote_synchronous"


@scenario(data=4, root=True)
def site_lost(trial):
    """the primary's host is lost: its site takes over, though the standby there was behind; then that site is lost"""
    near, far = make_sites(trial)
    near.host.cut([trial.primary.host])
    behind = flushed_by(trial.primary, near.name)
    wait_for(f"{far[0].name} to have more WAL than {near.name}",
             lambda: flushed_by(trial.primary, far[0].name) > behind + 5_000, 3, 0.02)
    winner = trial.lose_primary()
    if winner is not near:
        raise Failure(f"{winner.name} took over at the other site, and not {near.name}")
    wait_confirmed_by(trial.cluster, far)
    trial.primary = near
    trial.fault(near.host.kill())
    trial.note(f"{near.name} took over, and then {trial.failover().name}")


@scenario(data=4, root=True)
def other_site_away(trial):
    """the site that confirms commits is away: they go on, and status warns; once it is back, the primary moves there"""
    near, far = make_sites(trial)
    for node in far:
        trial.fault(node.host.link(False))
    trial.writes_again()
    trial.outage_below(10_000_000)
    wait_confirmed_by(trial.cluster, [near])
    if AWAY not in named_problems.names(near):
        raise Failure(f"status does not warn: {near.status_text()}")
    refused = near.rmctl("propose-switchover", "--to-location", "south", check=False)
    if refused.returncode == 0 or far[0].name not in refused.stderr:
        raise Failure(f"a switchover to a site that is unreachable was to be refused: {refused}")
    for node in far:
        node.host.link(True)
    wait_confirmed_by(trial.cluster, far)
    trial.cluster.wait_settled()
    if AWAY in named_problems.names(near):
        raise Failure(f"status still warns: {near.status_text()}")
    near.rmctl("propose-switchover", "--to-location", "south", timeout_s=SWITCHOVER_S)
    winner = trial.cluster.wait_settled()
    again = near.rmctl("propose-switchover", "--to-location", "south", check=False, timeout_s=SWITCHOVER_S)
    if winner not in far or trial.cluster.primary() is not winner or again.returncode == 0:
        raise Failure(f"after two switchovers to the other site {trial.cluster.primary().name} is primary: {again}")


def cloned_from(trial, node):
    """Boots a node whose data directory is gone. Returns what PostgreSQL says of the source of its new data."""
    node.boot()
    trial.cluster.wait_settled()
    with open(os.path.join(node.data, "backup_label.old"), encoding="utf-8") as label:
        return next(line.split()[-1] for line in label if line.startswith("BACKUP FROM"))


@scenario(data=4, fresh=True, root=True)
def clone_within_site(trial):
    """a node that has lost its data copies the standby of its site; the primary, if that standby refuses"""
    _near, (node, neighbour) = make_sites(trial)
    node.configure(rejoin="clone", location="south")
    trial.fault(node.host.kill())
    os.rename(node.data, node.data + ".lost")
    said = trial.cluster.clone(node, trial.primary, "--dry-run").stderr
    if f"a standby there: {neighbour.name}\n" not in said:
        raise Failure(f"rmctl standby clone does not name {neighbour.name}: {said}")
    if cloned_from(trial, node) != "standby":
        raise Failure(f"{node.name} has copied the primary at the other site")
    unreadable = os.path.join(neighbour.data, "global", "unreadable")
    os.mkdir(unreadable, 0o700)  # of root: pg_basebackup fails at it, and raftmgrd cannot set it aside
    node.host.kill()
    os.rename(node.data, node.data + ".lost-again")
    if cloned_from(trial, node) == "standby":
        raise Failure(f"{node.name} was to copy the primary")
    os.rmdir(unreadable)
    trial.no_failover()


@scenario(root=True)
def distant_sites(trial):
    """hosts 300 ms apart, there and back: the primary stays, also without the witness; a switchover, then a failover"""
    cluster, witness = trial.cluster, trial.cluster.nodes[-1]
    trial.load.stop()
    for node in cluster.nodes:
        node.host.move_away(ONE_WAY_MS // 2)  # half of it to the switch, and half from there
    trial.begin_load(limit_ms=3000)
    trial.fault(now_us())
    trial.silence(15)
    trial.no_failover()
    witness.host.kill()
    trial.silence(10)
    trial.writes_again()
    if trial.primary_token() != trial.token:
        raise Failure(f"{trial.primary.name} did not keep its lease without the witness")
    witness.boot()
    cluster.wait_settled()
    target = trial.standbys[0]
    target.rmctl("propose-switchover", "--to", target.name, timeout_s=SWITCHOVER_S)
    wait_confirmed_by(cluster, [trial.primary])  # until then, the last commits may be on the new primary only
    trial.primary = target
    trial.fault(target.host.kill())
    trial.failover()
