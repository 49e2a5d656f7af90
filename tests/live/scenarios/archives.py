"""All WAL of the primary's history reaches the archive, whatever happens to the primary."""

import filecmp
import glob
import os
import pathlib
import re
import shutil
import signal

import named_problems
from checks import wait_says
from helpers.archives import ARCHIVE_S, SLOW_S, Archive, lose, pending
from patience import WRITES_ALONE
from shell import Failure, now_us, stays, wait_for, write_file
from trial import scenario
from wal import BARE, is_well, new_cluster, remove_unheld_wal, switch_to, write_segments

BACKLOG = 12
CRITICAL = 2


@scenario(durability=(), bare=BARE)
def archive_after_failovers(stage, note):
    """the archive is down over two failovers, and has one of the files already; the first primary never returns"""
    archive = Archive(stage, data=3, witnesses=2, readable=True)
    cluster = archive.cluster
    archive.found()
    first = cluster.primary()
    archive.set("down")
    write_segments(first, BACKLOG)
    named_problems.wait(first, "archiving_fails")
    first.host.run(["cp", os.path.join(first.data, "pg_wal", pending(first)[0][:24]), archive.folder])
    remove_unheld_wal(first, cluster.others(first, *cluster.witnesses))

    second = lose(cluster, first)
    cluster.wait_settled(nodes=cluster.others(first))
    write_segments(second, 3)
    third = lose(cluster, second)
    second.boot()
    cluster.wait_settled(90, nodes=cluster.others(first))
    archive.set("down", False)
    archive.check_restore(third)
    note("restored")
    for node in (second, third):
        wait_for(f"no file to wait on {node.name}", lambda node=node: "files=0;" in node.rmctl(
            "node", "check", "--archive-ready", "--nagios", check=False).stdout, ARCHIVE_S, 0.5)


def crash_and_lose(cluster, primary, notes, meanwhile=lambda: None):
    """Cuts the primary's power, removes these files from archive_status, and lets it start in place."""
    primary.rmctl("service", "pause")
    primary.host.kill()
    meanwhile()
    for name in notes:
        os.unlink(os.path.join(primary.data, "pg_wal", "archive_status", name))
    primary.boot()
    wait_for("the start in place", lambda: primary.in_recovery() is False, 90)
    cluster.wait_settled(90)
    primary.rmctl("service", "unpause")


@scenario(durability=(), bare=BARE)
def archive_note_lost(stage, _note):
    """A power cut takes two .ready files. The primary returns, and is lost before it archives these segments."""
    archive = Archive(stage)
    cluster = archive.cluster
    cluster.conf += "wal_keep_size = 128MB\n"   # so that no checkpoint makes the notes again
    archive.found()
    first = cluster.primary()
    archive.await_all(first)
    archive.set("down")
    write_segments(first, 3)
    crash_and_lose(cluster, first, pending(first)[:2])
    stays("the same primary", lambda: cluster.primary() is first, 3)
    second = lose(cluster, first)
    archive.set("down", False)
    archive.check_restore(second)


@scenario(durability=(), bare=BARE)
def archive_note_lost_unclaimed(stage, _note):
    """The same just after a promotion, while the new primary's stored position in the archive is still its predecessor's."""
    archive = Archive(stage, readable=True)     # an old position offers some files twice
    cluster = archive.cluster
    cluster.conf += "wal_keep_size = 128MB\n"
    archive.found()
    first, second = cluster.data_nodes
    archive.await_all(first)
    archive.set("down")
    record = pathlib.Path(second.host.path("state", "archive"))
    inherited = wait_for("the standby to store the position", lambda: record.exists() and record.read_bytes(), ARCHIVE_S)
    switch_to(cluster, second)
    write_segments(second, 3)
    own = [name for name in pending(second) if re.fullmatch(r"00000002\w{16}\.ready", name)]
    crash_and_lose(cluster, second, own[:2], lambda: record.write_bytes(inherited))
    archive.set("down", False)
    archive.await_all(second)
    end = second.value("SELECT pg_current_wal_lsn()")
    write_segments(second, 2)
    wait_for("the standby to let that WAL go", lambda: first.sql(
        f"SELECT 1 FROM pg_replication_slots WHERE slot_name = 'raftmgr_archive' AND restart_lsn >= '{end}'"), ARCHIVE_S)
    archive.check_restore(lose(cluster, second))


@scenario(durability=(), bare=BARE)
def history_note_lost(stage, _note):
    """A power cut takes the .ready file of the primary's history file, without which a restore misses its timeline."""
    archive = Archive(stage)
    cluster = archive.cluster
    archive.found()
    first, second = cluster.data_nodes
    archive.await_all(first)
    archive.set("down")
    switch_to(cluster, second)
    crash_and_lose(cluster, second, ["00000002.history.ready"])
    archive.set("down", False)
    write_segments(second, 2)
    archive.check_restore(second)


@scenario(durability=(), bare=BARE)
def archive_turned_on(stage, _note):
    """Segments from before archive_mode = on have no notes either. They are not offered, and hold no WAL on the standby."""
    archive = Archive(stage)
    cluster = archive.cluster
    cluster.conf += "archive_mode = off\nwal_keep_size = 128MB\n"
    cluster.found()
    primary, standby = cluster.data_nodes
    write_segments(primary, BACKLOG)
    early = primary.value("SELECT pg_walfile_name(pg_current_wal_lsn())")
    write_segments(primary, 2)
    for node in (standby, primary):
        node.sql("ALTER SYSTEM SET archive_mode = on")
        node.rmctl("restart", timeout_s=90)
    cluster.wait_settled()
    begun = primary.value("SELECT pg_current_wal_lsn()")
    write_segments(primary, 3)
    wait_for("the standby's slot to follow the archiver", lambda: standby.sql(
        f"SELECT 1 FROM pg_replication_slots WHERE slot_name = 'raftmgr_archive' AND restart_lsn > '{begun}'"), ARCHIVE_S)
    if old := [name for name in os.listdir(archive.folder) if name <= early]:
        raise Failure(f"the archive has got WAL from before it was turned on: {old}")


def outage_s(node):
    said = node.rmctl("propose-switchover", "--to", node.name, timeout_s=120).stderr
    number, unit = re.search(r"no primary for ([\d.]+) (m?s)", said).groups()
    return float(number) / (1000 if unit == "ms" else 1)


@scenario(durability=(), bare=BARE)
def archive_backlog(stage, note):
    """a switchover does not wait for a slow archiver's backlog, which the next primary archives"""
    archive = Archive(stage)
    cluster = archive.cluster
    first, second = cluster.data_nodes
    archive.found()
    switch_to(cluster, second)
    archive.await_all(second)
    archive.set("slow")
    write_segments(second, BACKLOG)
    begun_us = now_us()
    outage = outage_s(first)
    note(f"no primary for {outage:.1f} s of {(now_us() - begun_us) / 1e6:.1f} s")
    if outage > 2 * SLOW_S:
        raise Failure(f"there was no primary for {outage} s, in which the archiver can take more than two files")
    archive.set("slow", False)
    cluster.wait_settled()
    archive.check_restore(first)
    is_well(first)


@scenario(durability=(), bare=BARE)
def archive_always(stage, note):
    """with archive_mode = always, the archive is down during a failover and a rewind, and gets all WAL afterwards"""
    archive = Archive(stage, mode="always")
    first = archive.cluster.nodes[0]
    archive.found()
    archive.set("down")
    write_segments(first, 3)
    second = lose(archive.cluster, first)
    first.boot()
    archive.cluster.wait_settled(90)
    archive.set("down", False)
    archive.check_restore(second)
    note("restored")
    is_well(second)


def change_primaries(archive, note):
    """The primary is lost with files in the archive that it has not noted as archived. Then it becomes primary again."""
    cluster = archive.cluster
    first = cluster.primary()
    write_segments(first, 2)
    archive.await_all(first)
    first.stop_daemon(signal.SIGKILL)
    write_segments(first, 2)
    wait_for("the archiver", lambda: not pending(first), ARCHIVE_S, 0.05)
    first.host.kill()
    second = cluster.wait_primary(not_node=first, deadline_s=60)
    first.boot()
    cluster.wait_settled(90)
    archive.await_all(second)
    note("failover")
    write_segments(second, 2)
    switch_to(cluster, first)
    archive.check_restore(first)
    note("restored")
    is_well(first)
    for node in cluster.data_nodes:
        wait_for(f"no file to wait on {node.name}", lambda node=node: not pending(node, "*"), ARCHIVE_S, 0.5)


@scenario(durability=(), bare=BARE, patient=WRITES_ALONE, min_pg=15)
def archive_by_library(stage, note):
    """basic_archive gets files twice after a failover, and has all WAL after a switchover too"""
    for mode in ("on", "always"):
        archive = Archive(stage)
        archive.cluster.conf = (f"archive_mode = {mode}\narchive_library = 'basic_archive'\n"
                                f"basic_archive.archive_directory = '{archive.folder}'\n")
        archive.found()
        change_primaries(archive, note)


@scenario(durability=(), bare=BARE, patient=WRITES_ALONE)
def archive_always_twice(stage, note):
    """with archive_mode = always each file is offered by both nodes, through a failover and a switchover"""
    archive = Archive(stage, mode="always")
    archive.found()
    change_primaries(archive, note)


@scenario(durability=(), bare=BARE)
def archive_on_each_host(stage, _note):
    """with archive_mode = always, a standby gets past files that its own archive has, and loses none while that is down"""
    cluster = new_cluster(stage, "archive_mode = always\nwal_keep_size = 64MB\n"
                                 "archive_command = 'test ! -f ../down && test ! -f ../own/%f && cp %p ../own/%f'\n")
    first, second = cluster.data_nodes
    folders = [node.host.mkdir("own") for node in cluster.data_nodes]
    cluster.found()
    write_segments(first, 1)
    write_file(first.host.path("down"), "")  # so the next primary offers these segments again
    write_segments(first, 2)
    wait_for("the standby's archiver", lambda: set(os.listdir(folders[1])) >= {name[:24] for name in pending(first)}, ARCHIVE_S)
    owed = {name[:24] for name in pending(first)}
    switch_to(cluster, second)
    wait_for("a refusal", lambda: second.value("SELECT failed_count FROM pg_stat_archiver") != "0", ARCHIVE_S)
    wait_for("an attempt on the standby", lambda: int(first.value("SELECT failed_count FROM pg_stat_archiver")) > 3, ARCHIVE_S)
    os.unlink(first.host.path("down"))
    switch_to(cluster, first)
    # Whether the switchover finds the refused file ready or put aside depends on the moment, so make it ready.
    notes = os.path.join(second.data, "pg_wal", "archive_status", min(owed))
    wait_for("a note", lambda: os.rename(glob.glob(notes + ".*")[0], notes + ".ready") is None, ARCHIVE_S)

    def all_is_archived():
        if waiting := pending(first, "*") + pending(second, "*"):
            write_segments(first, 1)
            raise Failure(f"these wait: {waiting}")
        return True
    write_segments(first, 1)
    wait_for("both archivers", all_is_archived, ARCHIVE_S, 2)
    if missing := owed - set(os.listdir(folders[0])):
        raise Failure(f"the archive that was down lacks {missing}")


@scenario(durability=(), bare=BARE, min_pg=18)
def archive_slot_stays_in_use(stage, _note):
    """idle_replication_slot_timeout invalidates an unused slot, but not those that raftmgr keeps for itself"""
    archive = Archive(stage)
    archive.cluster.conf += "idle_replication_slot_timeout = 30s\n"
    archive.found()
    primary, standby = archive.cluster.data_nodes
    archive.set("down")
    write_segments(primary, 2)
    remove_unheld_wal(primary, [standby])
    standby.sql("SELECT pg_create_physical_replication_slot('unused', true)")

    def invalidated():
        write_segments(primary, 1)
        primary.sql("CHECKPOINT")
        standby.sql("CHECKPOINT")
        return standby.value("SELECT wal_status FROM pg_replication_slots WHERE slot_name = 'unused'") == "lost"
    wait_for("the unused slot to be invalidated", invalidated, ARCHIVE_S, 3)
    if not os.path.exists(os.path.join(standby.data, "pg_wal", pending(primary)[0][:24])):
        raise Failure("the standby has given up WAL that is not archived")
    standby.sql("SELECT pg_drop_replication_slot('unused')")
    archive.set("down", False)


@scenario(durability=(), bare=BARE)
def archive_without_mark(stage, note):
    """without a mark, as in format 1, a new primary offers all old WAL few files at a time: pgBackRest drops a long queue"""
    archive = Archive(stage, mode="always")
    cluster = archive.cluster
    queue = archive.host.path("queue")
    cluster.conf += (f"archive_mode = on\nwal_keep_size = 64MB\narchive_command = 'ls pg_wal/archive_status | grep -c ready"
                     f" >>{queue}; {archive.host.path('archive.sh')} %p %f'\n")
    first, second = cluster.data_nodes
    archive.found()
    write_segments(first, 2 * BACKLOG)
    archive.await_all(first)
    wait_for("a failover to be possible", lambda: cluster.status()["survivable"]["one_more_failure"], ARCHIVE_S, 0.2)
    second.stop_daemon(signal.SIGKILL)
    first.host.kill()
    os.unlink(second.host.path("state", "archive"))
    os.unlink(queue)
    second.start_daemon()
    cluster.wait_primary(not_node=first, deadline_s=60)
    archive.check_restore(second)
    with open(queue, encoding="ascii") as file:
        lengths = [int(line) for line in file]
    note(f"{len(lengths)} offers, at most {max(lengths)} files ready")
    if len(lengths) < 2 * BACKLOG or max(lengths) > BACKLOG:
        raise Failure(f"so many files were ready at each offer: {lengths}")


@scenario(durability=(), bare=BARE)
def archive_after_clone(stage, note):
    """the standby is cloned anew while the archive is down: it gets the WAL from before its copy, and archives it later"""
    archive = Archive(stage)
    cluster = archive.cluster
    first, second = cluster.data_nodes
    second.settings["rejoin"] = "clone"
    archive.found()
    archive.set("down")
    second.host.kill()
    write_segments(first, 5)
    shutil.rmtree(second.data)
    second.boot()
    cluster.wait_settled(90)
    oldest = os.path.join(second.data, "pg_wal", pending(first)[0][:24])
    wait_for("the clone to have the old WAL", lambda: os.path.exists(oldest), ARCHIVE_S, 0.2)
    remove_unheld_wal(first, [second])
    note("fetched")
    lose(cluster, first)
    archive.set("down", False)
    archive.check_restore(second)


@scenario(durability=(), bare=BARE)
def history_after_clone(stage, note):
    """the archive is down over two switchovers, and then a clone takes over: it archives the history that it never got"""
    archive = Archive(stage)
    cluster = archive.cluster
    first, second = cluster.data_nodes
    second.settings["rejoin"] = "clone"
    cluster.conf += "wal_keep_size = 64MB\n"  # a server sends no segment that is older than one which it has removed
    archive.found()
    archive.set("down")
    switch_to(cluster, second)
    switch_to(cluster, first)
    second.host.kill()
    shutil.rmtree(second.data)
    second.boot()
    cluster.wait_settled(90)
    note(f"the clone has {glob.glob('*.history', root_dir=os.path.join(second.data, 'pg_wal'))}")
    write_segments(first, 1)
    oldest = os.path.join(second.data, "pg_wal", pending(first)[0][:24])
    wait_for("the clone to have the old WAL", lambda: os.path.exists(oldest), ARCHIVE_S, 0.2)
    lose(cluster, first)
    archive.set("down", False)
    archive.check_restore(second)
    if not filecmp.cmp(*(os.path.join(at, "00000002.history") for at in (archive.folder, f"{first.data}/pg_wal")), False):
        raise Failure("the archive's history of timeline 2 is not the one that PostgreSQL wrote")


@scenario(durability=(), bare=BARE)
def archive_gap(stage, note):
    """WAL is lost together with the primary: status asks for a base backup, also after a switchover, until one is confirmed"""
    archive = Archive(stage)
    cluster = archive.cluster
    first, second = cluster.data_nodes
    archive.found()
    archive.set("down")
    write_segments(first, 6)
    lost = pending(first)[1][:24]
    remove_unheld_wal(first, [second])
    first.host.kill()
    os.unlink(os.path.join(second.data, "pg_wal", lost))
    cluster.wait_primary(not_node=first, deadline_s=60)
    os.unlink(os.path.join(first.data, "pg_wal", lost))
    archive.set("down", False)
    wait_says(second, "the archive has a gap", "new base backup")
    if second.rmctl("node", "check", "--archive-ready", "--nagios", check=False).returncode != CRITICAL:
        raise Failure("node check --archive-ready passes over the gap")
    first.boot()
    cluster.wait_settled(90)
    switch_to(cluster, first)
    wait_says(first, "the archive has a gap")
    note("named")
    archive.await_all(first)
    archive.back_up(first)
    stays("the warning", lambda: "the archive has a gap" in first.status_text(), 4, 0.5)
    archive.confirm_backup(first)
    is_well(first)
    archive.check_restore(first)
