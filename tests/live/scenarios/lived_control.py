"""Each damage that the checks of the lived-in installation look for is done on purpose, and they have to name it."""

import os
from unittest import mock

from lived import application, neighbours, slots
from patience import WRITES_ALONE
from shell import Failure, now_us, wait_for
from streamed import end_segment
from trial import scenario

DAMAGE_S = 30
SOON_S = 3      # the damage lasts, so the checks need not wait for its end


def lock_out(cluster, primary):
    """Status cannot know of this, so it also contradicts the application."""
    primary.sql("ALTER ROLE shop NOLOGIN")
    primary.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'shop'")
    since_us = now_us()
    wait_for("a long time without writes", lambda: cluster.application.lines[primary.name][-1][0] >
             since_us + application.SILENT_US + 1_000_000, DAMAGE_S, 0.5)
    return [("application", "waited"), ("status", "the application could not write for"),
            ("status", "the application cannot write, and")]


def deny_writes(cluster, _primary):
    """No fault makes status say this wrongly. So the line is put into the record, for a time in which rows were written."""
    writer = cluster.application.writer
    wait_for("writes", lambda: writer.acks() and writer.acks()[-1].sent_us - writer.acks()[0].sent_us > application.DENIED_US,
             DAMAGE_S, 0.5)
    cluster.application.lines["liar"] = [(0, application.DENIES[0]), (now_us(), application.DENIES[0])]
    return [("status", "while liar said")]


def make_a_hole(cluster, primary):
    segment = primary.value("SELECT pg_walfile_name(pg_switch_wal())")
    os.unlink(wait_for("the segment in the archive", lambda: cluster.repository.files(f"{segment}-*.lz4"), DAMAGE_S)[0])
    primary.sql("INSERT INTO live_rows VALUES (-1, 0, 'behind the hole')", database="app")
    cluster.receiver.wait_segment(primary, primary.value("SELECT pg_walfile_name(pg_switch_wal())"))
    os.unlink(os.path.join(cluster.receiver.directory, segment))  # as its last one, it would be fetched again
    return [("restore", f"{archive}: the restored backup lacks") for archive in ("pgBackRest", "the stream")]


def change_a_host(cluster, primary):
    standby = cluster.others(primary, *cluster.witnesses)[0]
    with open(os.path.join(standby.data, "conf.d", "host.conf"), "a", encoding="ascii") as file:
        file.write("effective_cache_size = 7MB\n")
    standby.sql("SELECT pg_reload_conf()")
    os.chmod(os.path.join(standby.data, "PG_VERSION"), 0o600)
    standby.host.variables["PGBACKREST_BUFFER_SIZE"] = "1MiB"  # the running server has not got it
    return [("hosts", text) for text in ("host.conf has another content", "effective_cache_size is '7MB'",
                                         "data/PG_VERSION 0600", "lacks 1 variables: PGBACKREST_BUFFER_SIZE")]


def hold_back(cluster, primary):
    """A transaction that stays open, a slot that nobody uses, and a subscriber that has lost its rows."""
    primary.host.start([*primary.psql("app"), "-c", "SELECT txid_current(), pg_sleep(600)"], "open.log")
    wait_for("the transaction", lambda: primary.sql("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'"), DAMAGE_S)
    primary.sql("SELECT pg_create_physical_replication_slot('forgotten', true)")
    wait_for("a row at the subscriber", lambda: cluster.subscriber.script("DELETE FROM shop.live_rows RETURNING id"), DAMAGE_S)
    return [("vacuum and slots", text) for text in ("dead but not yet removable", f"{primary.name}: forgotten at",
                                                    "the rows at the subscriber")]


@scenario(root=True, lived_in=True, fresh=True, patient=WRITES_ALONE)
def lived_in_stranded(trial):
    """pg_receivewal gets WAL that the next primary lacks: the check follows the remedy of status, and restores every row"""
    cluster, old = trial.cluster, trial.primary
    wait_for("the copy of the slot", lambda: neighbours.has_slot(trial.standbys[0], cluster.receiver.SLOT), DAMAGE_S)
    trial.fault(old.host.cut([node.host for node in cluster.others(old)]))
    old.pass_wal(2)
    primary = trial.failover()
    trial.heal()
    cluster.receiver.wait_segment(primary, end_segment(primary))
    if not cluster.receiver.remedies:
        raise Failure("pg_receivewal has gone on by itself: this proves nothing")


@scenario(durability=(), lived_in=True)
def lived_in_control(stage, note):
    """the lived-in installation passes its five checks; then it is damaged on purpose, and they must notice all of it"""
    cluster = stage.new_cluster()
    cluster.found()
    cluster.after_scenario(note)
    primary = cluster.primary()
    cluster.before_scenario()
    expected = [each for damage in (deny_writes, make_a_hole, change_a_host, hold_back, lock_out)
                for each in damage(cluster, primary)]
    with mock.patch.multiple(slots, VACUUM_S=SOON_S, MOVE_S=SOON_S), mock.patch.object(application, "LOGIN_S", SOON_S), \
            mock.patch.object(neighbours, "DELIVERY_S", SOON_S):
        complaints = cluster.complaints()
    unnoticed = [f"'{check}' does not say '{text}'" for check, text in expected if text not in complaints.get(check, "")]
    if unnoticed:
        raise Failure(f"{'; '.join(unnoticed)}: {complaints}")
    note(f"noticed {len(expected)} signs of damage")
    stage.close()
