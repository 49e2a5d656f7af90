"""What only an operator can say while a failover waits: gone for good, loss accepted, host off."""

import os

from acks import acknowledged, lost_rows
from helpers.emergencies import told, waits
from patience import Patience
from shell import Failure, now_us, wait_for
from trial import Trial, scenario

IN_FLIGHT_US = 1_000_000    # what was sent so long before the cut has arrived


def lose_two(trial):
    """
    One standby is cut off from the primary until the other alone is synchronous; then that one and the primary die at
    once. Returns (who is left, who is synchronous and dead, the moment of the cut).
    """
    cluster = trial.cluster
    left, dead = trial.standbys
    cut_us = left.host.cut([trial.primary.host])

    def alone():
        requirements = (cluster.witnesses[0].status() or {}).get("requirements") or []
        return len(requirements) == 1 and requirements[0]["members"] == [dead.number]
    wait_for(f"{dead.name} alone to be synchronous", alone, 30, 0.1)
    trial.writes_again()
    trial.primary.host.freeze()  # or it may report the loss of the other one
    dead.host.kill()
    trial.fault(trial.primary.host.kill())
    left.host.heal()
    return left, dead, cut_us


def only_named_loss(trial, cut_us):
    """Nothing is lost that was acknowledged while the node that goes on was synchronous itself."""
    lost = lost_rows(trial.cluster, trial.load)
    sent = {row.id: row.sent_us for row in acknowledged(trial.load.rows())}
    ids = sorted({number for rows in lost.values() for number in rows})
    early = [number for number in ids if sent[number] < cut_us - IN_FLIGHT_US]
    late = [number for number in ids if sent[number] > trial.fault_us]
    trial.note(f"{len(ids)} acknowledged rows lost, as accepted")
    if early or late or not ids:
        raise Failure(f"lost are {ids[:5]} ({len(ids)}), of these from before {early[:5]}, from after {late[:5]}")
    kept = [node.name for node in trial.cluster.data_nodes if os.path.isdir(node.host.path("state", "diverged"))]
    if not kept:
        raise Failure("nobody kept the WAL that was lost")
    trial.check_loss = lambda: None  # the harness knows of no accepted loss


def give_up(trial, words, name, come_back=Trial.heal):
    """Two are gone: this override, once confirmed, makes the cluster writable, and they come back without harm."""
    left, dead, cut_us = lose_two(trial)
    asked = trial.cluster.witnesses[0]
    waits(asked, "acknowledged commits may exist only on nodes", "rmctl failover")
    shown = told(asked, *words(dead))
    if not shown["confirm"] or not shown["loss"] or shown["kept_by"]["node_id"] != left.number:
        raise Failure(f"what would be lost is not named: {shown}")
    if trial.cluster.writable_nodes():
        raise Failure("an override took effect without a confirmation code")
    if told(asked, *words(dead), "--confirm=00000000", check=False):
        raise Failure("the confirmation code of another situation was accepted")
    told(asked, *words(dead), f"--confirm={shown['confirm']}")
    trial.failover()
    trial.writes_again()
    if told(asked, *words(dead), f"--confirm={shown['confirm']}", check=False):
        raise Failure("a confirmation code was accepted twice")
    trial.note(f"{name}: {shown['loss']}")
    come_back(trial)
    trial.cluster.wait_settled()
    only_named_loss(trial, cut_us)


@scenario(data=3, witnesses=2, fresh=True, root=True)
def written_off(trial):
    """primary and synchronous standby are gone for good: one is written off, and does no harm when it comes back"""
    give_up(trial, lambda dead: ("write-off", dead.name), "written off")


@scenario(data=3, witnesses=2, fresh=True, root=True)
def written_off_unapplied(trial):
    """the standby that is written off has crashed before it applied its WAL beyond the fork: it needs no clone"""
    dead = trial.standbys[1]

    def come_back(_trial):
        dead.configure(recovery_min_apply_delay="1h")  # so that no recovery passes the fork by chance
        trial.heal()
        wait_for(f"{dead.name} to get WAL again", lambda: trial.cluster.primary().sql(
            f"SELECT 1 FROM pg_replication_slots WHERE active AND slot_name LIKE 'repmgr_slot_{dead.number}%'"), 60, 0.5)
        dead.stop_daemon()
        dead.configure(recovery_min_apply_delay=None)
        dead.start_daemon()
    dead.sql("SELECT pg_wal_replay_pause()")
    trial.writes_again()
    give_up(trial, lambda _: ("write-off", dead.name), "written off", come_back)


@scenario(data=3, witnesses=2, fresh=True, root=True)
def loss_accepted(trial):
    """primary and synchronous standby are gone for good: the loss is accepted, and they come back without harm"""
    give_up(trial, lambda dead: ("accept-loss",), "accepted")


@scenario(data=3, witnesses=2, fresh=True, root=True, fence_wait="none",
          unfenced="the old primary has to go on writing for a long lease",
          patient=Patience("the old primary must still write while the failover waits", lease_ttl="20s"))
def write_off_while_writing(trial):
    """with fence_wait = none, no write-off is offered while the old primary and that standby still acknowledge commits"""
    left, away = trial.standbys
    side = [trial.primary.host, away.host]
    for node in [left, *trial.cluster.witnesses]:
        trial.fault(node.host.cut(side))
    waits(left, away.name, f"{left.name} has reported")
    offered = told(left, "write-off", away.name, check=False)
    trial.load.pinned(trial.primary).wait_acks(20, now_us())
    if offered:
        raise Failure(f"{trial.primary.name} still acknowledges commits, and a loss is named: {offered['loss']}")
    wait_for("the offer after the lease's end", lambda: told(left, "write-off", away.name, check=False), 40, 1)


@scenario()
def host_off(trial):
    """a paused primary's host dies: the failover waits for its end until an operator says that it is off"""
    standby = trial.standbys[0]
    primary = trial.primary
    primary.rmctl("pause")
    if told(standby, "host-off", primary.name, check=False):
        raise Failure("a host was declared off while nothing waits for it")
    trial.fault(primary.host.kill())
    trial.silence(8)
    standby.rmctl("unpause")
    waits(standby, "rmctl failover host-off " + primary.name)
    trial.silence(6)
    if trial.cluster.writable_nodes():
        raise Failure("the end of a lease without end was assumed")
    if told(standby, "host-off", standby.name, check=False):
        raise Failure("a host was declared off that nothing waits for")
    shown = told(standby, "host-off", primary.name)
    begun_us = now_us()
    told(standby, "host-off", primary.name, f"--confirm={shown['confirm']}")
    trial.failover()
    trial.note(f"writes again {(now_us() - begun_us) / 1e6:.1f} s after the override")
