"""Who may lead, and who only holds what was acknowledged."""

from helpers.control_data import flushed_by
from shell import Failure, wait_for
from trial import scenario


@scenario(data=3, fresh=True, root=True)
def furthest_may_not_lead(trial):
    """the standby that holds most has priority 0: another receives from it, and then leads; nothing is lost"""
    reserve, other = trial.standbys
    reserve.configure([trial.primary], priority=0)
    reserve.stop_daemon()
    reserve.start_daemon()
    wait_for("the new priority", lambda: any(
        member["node_id"] == reserve.number and member["priority"] == 0
        for status in trial.cluster.statuses() for member in status["members"]), 15, 0.1)
    trial.cluster.wait_settled()
    other.host.cut([trial.primary.host])
    behind = flushed_by(trial.primary, other.name)
    wait_for(f"{reserve.name} to hold more than {other.name}",
             lambda: flushed_by(trial.primary, reserve.name) > behind + 5_000, 3, 0.02)
    trial.fault(trial.primary.host.kill())
    other.host.heal()
    trial.failover()
    if trial.cluster.primary() is not other:
        raise Failure(f"{trial.cluster.primary().name} leads, and not {other.name}")
    trial.note(f"{other.name} leads, which was behind {reserve.name}")


@scenario(data=3, fresh=True)
def manual_failover(trial):
    """with failover = manual the failover waits; rmctl standby promote ends it, and the next one waits again"""
    for node in trial.cluster.data_nodes:
        node.rmctl("member", "set", node.name, "failover", "manual")
    chosen = trial.standbys[-1]
    trial.fault(trial.primary.host.kill())
    wait_for("status to name the command", lambda: "rmctl standby promote" in chosen.status_text(), 20, 0.2)
    chosen.rmctl("standby", "promote", "--dry-run")
    if "raftmgr_nominate" in chosen.rmctl("cluster", "event").stdout or trial.cluster.writable_nodes():
        raise Failure("a standby became a candidate without an order")
    chosen.rmctl("standby", "promote")
    if trial.failover() is not chosen:
        raise Failure(f"{chosen.name} was to become primary")
    trial.heal()
    trial.cluster.wait_settled()
    chosen.rmctl("propose-switchover", "--to", trial.primary.name, timeout_s=90)
    trial.cluster.wait_settled()
    if trial.cluster.status()["survivable"]["one_more_failure"]:
        raise Failure(f"{chosen.name} is still a candidate")
