"""durability = async: a standby that is too far behind is not elected, and the check of the lost rows can fail."""

import os

from acks import acknowledged
from async_loss import kept_segments
from disturbances import suspend
from helpers.emergencies import waits
from shell import Failure, now_us, stays, wait_for
from trial import FAILOVER_S, LEASE_S, scenario


def stop_sending(trial):
    """From now on the primary sends no WAL. Returns when it has acknowledged more rows."""
    suspend([int(pid) for pid, in trial.primary.sql("SELECT pid FROM pg_stat_replication")])
    trial.writes_again()


@scenario(durability=("async",))
def beyond_lag_limit(trial):
    """the only standby lacks more than maximum_lag_on_failover: the failover waits for the old primary, and loses nothing"""
    old, (standby,), (witness,) = trial.primary, trial.standbys, trial.cluster.witnesses
    trial.keeps_all = True
    stop_sending(trial)
    old.sql("SELECT pg_logical_emit_message(true, 'live', repeat('x', 3 << 20))")
    wait_for("the witness to know the lag", lambda: any(
        (member["lag_bytes"] or 0) > 2 << 20 for member in witness.status()["members"]), FAILOVER_S)
    trial.silence(LEASE_S / 2)  # the voters learn the position by a renewal of the lease
    trial.fault(old.host.kill())
    waits(witness, "maximum_lag_on_failover", "rmctl failover")
    stays("the standby", standby.in_recovery, LEASE_S, 0.2)


def refuses(trial, text):
    try:
        trial.check_loss()
    except Failure as failure:
        if text in str(failure):
            return
        raise
    raise Failure(f"the check of the lost rows should have said '{text}'")


@scenario(durability=("async",), fresh=True, bare="it deletes rows, and needs all of them in one segment")
def async_loss_control(trial):
    """rows that no standby has received may be lost; the check fails if their WAL is gone, or if received rows are lost"""
    old = trial.primary
    stop_sending(trial)
    trial.fault(old.host.kill())
    new = trial.failover()
    trial.heal()
    trial.cluster.wait_settled()
    trial.load.stop()
    trial.check_loss()
    first = acknowledged(trial.main.rows())[0]
    segments = kept_segments(old, first.timeline)
    for path in segments:
        os.rename(path, f"{path}.hidden")
    refuses(trial, "has not kept their WAL")
    for path in segments:
        os.rename(f"{path}.hidden", path)
    new.sql(f"DELETE FROM live_rows WHERE id = {first.id}", database="app")
    refuses(trial, "of the same writer is there")
    new.sql(f"DELETE FROM live_rows WHERE host = '{old.name}'", database="app")
    refuses(trial, "its successor had received")
    trial.begin_load()
    trial.fault(now_us())
