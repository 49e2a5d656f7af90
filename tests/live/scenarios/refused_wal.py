"""An archive refuses a file that a lost primary has begun to write."""

import os
import shutil

import named_problems
from checks import wait_says
from helpers.archives import ARCHIVE_S, Archive, Barman, lose, pending
from shell import Failure, stays, wait_for, write_file
from trial import scenario
from wal import BARE, is_well, remove_unheld_wal, switch_to, write_segments


def is_refused(asked, file):
    return any(row["name"] == "archive_refuses_file" and file in row["text"] for row in named_problems.rows(asked))


def leave_copies(archive, primary):
    """The archive goes down with the first waiting segment whole, and half of the second. Returns the second's name."""
    archive.set("down")
    write_segments(primary, 4)
    whole, half = (name[:24] for name in pending(primary)[:2])
    for name in (whole, half):
        primary.host.run(["cp", os.path.join(primary.data, "pg_wal", name), archive.folder])
    os.truncate(os.path.join(archive.folder, half), 8192)
    return half


def await_doubt(cluster, primary, name):
    def doubted():
        write_segments(primary, 1)
        return is_refused(cluster, name)
    wait_for(f"status to name {name}", doubted, ARCHIVE_S, 2)


@scenario(durability=(), bare=BARE)
def archive_half_written(stage, note):
    """the command of PostgreSQL's manual has left half a segment: status names that one, until it is archived again"""
    archive = Archive(stage)
    cluster = archive.cluster
    first = cluster.nodes[0]
    copy = f"test ! -f {archive.folder}/%f && cp %p {archive.folder}/%f"
    cluster.conf += f"archive_command = 'test ! -e {archive.host.path('down')} && {copy}'\n"
    archive.found()
    half = leave_copies(archive, first)
    second = lose(cluster, first)
    archive.set("down", False)
    first.boot()
    await_doubt(cluster, second, half)
    note("named")
    os.unlink(os.path.join(archive.folder, half))
    is_well(second)
    archive.check_restore(second)


@scenario(durability=(), bare=BARE)
def archive_unreadable(stage, note):
    """a script's archive cannot be read: a switchover leaves no doubt, and a failover's lasts until a backup is confirmed"""
    archive = Archive(stage)
    cluster = archive.cluster
    first, second = cluster.data_nodes
    archive.found()
    switch_to(cluster, second)
    archive.await_all(second)
    if "refuses" in second.status_text():
        raise Failure(second.status_text())
    half = leave_copies(archive, second)
    whole = pending(second)[0][:24]
    os.unlink(os.path.join(archive.folder, whole))

    def heard():
        """Before that, the last segment that was archived would rightly be doubted, too."""
        held = first.value("SELECT restart_lsn FROM pg_replication_slots WHERE slot_name = 'raftmgr_archive'")
        return second.value(f"SELECT pg_walfile_name('{held[:-1]}1')") >= whole  # a segment's start names the one before
    wait_for("the standby to hear what is archived", heard, ARCHIVE_S, 0.5)
    lose(cluster, second)
    archive.set("down", False)
    second.boot()
    await_doubt(cluster, first, half)
    note("named")
    switch_to(cluster, second)
    await_doubt(cluster, second, half)
    archive.back_up(second)
    archive.confirm_backup(second)
    is_well(second)
    archive.check_restore(second)


def refuse_words(primary, standby):
    """Each of these leaves the warning as it is."""
    for node, words, said in ((primary, ["0/1"], "begins at"), (primary, ["now"], "not a position"),
                              (primary, ["0/1/2"], "not a position"), (standby, ["FF/0"], f'"{primary.name}" is the primary'),
                              (primary, ["FF/0", "--dry-run"], "would give up")):
        done = node.rmctl("archive", "confirm-backup", *words, check=False)
        if said not in done.stderr or (done.returncode == 0) != ("--dry-run" in words):
            raise Failure(f"{words}: status {done.returncode}, {done.stderr}")
    named_problems.wait(primary, "archive_refuses_file")


@scenario(durability=(), bare=BARE)
def archive_doubt_lasts(stage, note):
    """a clone, a copy for a test and two switchovers end no warning, and the whole segment still repairs the archive"""
    archive = Archive(stage)
    cluster = archive.cluster
    first = cluster.nodes[0]
    first.settings["rejoin"] = "clone"
    archive.found()
    half = leave_copies(archive, first)
    os.unlink(os.path.join(archive.folder, pending(first)[0][:24]))
    second = lose(cluster, first)
    archive.set("down", False)
    await_doubt(cluster, second, half)
    shutil.rmtree(first.data)
    first.boot()
    cluster.wait_settled(90)
    archive.back_up(second, "test-copy")
    stays("the warning", lambda: is_refused(second, half), 4, 0.5)
    refuse_words(second, first)
    note("cloned")

    switch_to(cluster, first)
    write_segments(first, 12)
    remove_unheld_wal(first, [second])
    if os.path.exists(os.path.join(second.data, "pg_wal", half)):
        raise Failure("the standby's pg_wal was to lose the segment")
    named_problems.wait(first, "archive_refuses_file", quotes=[half])
    named_problems.wait(first, "archive_file_on_standby", quotes=[half, f"rmctl switchover {second.name}"])
    named_problems.follow(first, "archive_file_on_standby")
    cluster.wait_settled()
    wait_says(second, f'"rmctl archive repair DIRECTORY --take-out {half}"')
    second.rmctl("archive", "repair", archive.folder, "--take-out", half)
    is_well(second)
    archive.check_restore(second)
    wait_for("the spare copy to go", lambda: not os.listdir(second.host.path("state", "doubted")), ARCHIVE_S, 0.5)


# It cleans up by %r, as pg_standby did.
CLEANING = """#!/bin/sh
{pg}/pg_archivecleanup {folder} "$3"
cp "{folder}/$1" "$2"
"""


@scenario(durability=(), bare=BARE)
def archive_compared(stage, note):
    """a restore_command that cleans up by %r removes nothing when raftmgrd compares a file with it"""
    archive = Archive(stage)
    cluster = archive.cluster
    first, second = cluster.data_nodes
    archive.found()
    script = archive.host.path("restore.sh")
    write_file(script, CLEANING.format(pg=cluster.pg, folder=archive.folder), 0o755, cluster.place.owner)
    archive.await_all(first)
    archive.set("down")
    write_segments(first, 2)
    first.host.run(["cp", os.path.join(first.data, "pg_wal", pending(first)[0][:24]), archive.folder])
    lose(cluster, first)
    with open(os.path.join(second.data, "postgresql.conf"), "a", encoding="utf-8") as file:
        file.write(f"restore_command = '{script} %f %p %r'\n")
    archive.set("down", False)
    archive.check_restore(second)
    note("restored")


# Barman's put-wal, as barman-wal-archive runs it over ssh.
PUT_WAL = """#!/bin/sh
test ! -e {down} || exit 1
PATH={bin}:$PATH exec /usr/bin/barman-wal-archive -c {conf} localhost main "$1"
"""
SSH = """#!/bin/sh
while [ "$1" != barman ]; do shift; done
exec sh -c "$*"
"""


@scenario(durability=(), program="barman-wal-archive", bare=BARE)
def archive_by_barman(stage, note):
    """Barman refuses a file twice until its cron has run: that gives no warning"""
    archive = Archive(stage)
    cluster = archive.cluster
    first = cluster.nodes[0]
    barman = Barman(cluster, "archiver = on")
    barman.lead_to(first)
    tools = archive.host.mkdir("bin")
    script = archive.host.path("barman-wal-archive")
    write_file(os.path.join(tools, "ssh"), SSH, 0o755, cluster.place.owner)
    write_file(script, PUT_WAL.format(down=archive.host.path("down"), bin=tools, conf=barman.conf), 0o755, cluster.place.owner)
    cluster.conf += f"archive_command = '{script} %p'\n"
    cluster.found()
    barman.run("archive-wal", "main")   # The first restart may have ended an archive_command that had delivered its file.
    write_segments(first, 1)
    archive.await_all(first)
    archive.set("down")
    write_segments(first, 1)
    twice = pending(first)[0][:24]
    first.host.run(["cp", os.path.join(first.data, "pg_wal", twice), barman.path("incoming")])
    second = lose(cluster, first)
    archive.set("down", False)

    def refused_often():
        write_segments(second, 1)
        return int(second.value("SELECT failed_count FROM pg_stat_archiver")) >= 18 or "refuses" in second.status_text()
    wait_for("the file to be refused again and again", refused_often, ARCHIVE_S, 2)
    if "refuses" in second.status_text():
        raise Failure(second.status_text())
    note("refused")

    def after_cron():
        barman.run("archive-wal", "main")
        write_segments(second, 1)
        return not [name for name in pending(second, "*") if name[:24] <= twice]
    wait_for("Barman to take the file", after_cron, ARCHIVE_S, 2)
    archive.await_all(second)
