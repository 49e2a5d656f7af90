"""An unfinished or damaged copy in the archive never replaces WAL that a standby has."""

import os
import shutil
from pathlib import Path

from checks import expect, hold
from helpers.archives import COUNT, RESTORING_STANDBY_MAJOR, Archive, await_command, await_rows, lose, remove_old_wal
from shell import Failure, wait_for, write_file
from trial import scenario
from wal import BARE, SAID_S, new_cluster, write_segments

ROWS = 100
PAGE = 8192


def current_segment(node):
    """Returns the file that the primary writes, and the offset of its end of WAL."""
    (name, offset), = node.sql("SELECT * FROM pg_walfile_name_offset(pg_current_wal_flush_lsn())")
    return Path(node.data, "pg_wal", name), int(offset)


def commit_rows(node):
    node.host.run(node.psql("repmgr") + ["-qv", "ON_ERROR_STOP=1"] + ["-c", "INSERT INTO public.marks VALUES (2)"] * ROWS)


def unfinished(content, offset):
    return content[:offset].ljust(len(content), b"\0")


def flipped(content, offset):
    return content[:offset] + bytes([content[offset] ^ 4]) + content[offset + 1:]


def fail_over_with(cluster, damage, ending):
    """The archive has a bad copy of the segment with the last commits, and the primary's host is lost."""
    primary, standby = cluster.data_nodes
    await_command(standby, "partial")
    standby.sql("SELECT pg_create_physical_replication_slot('evidence', true)")
    write_segments(primary, 1)
    commit_rows(primary)
    segment, offset = current_segment(primary)
    commit_rows(primary)
    wanted = primary.value(COUNT)
    wait_for("the standby to show all rows", lambda: standby.value(COUNT) == wanted, SAID_S)
    copy = Path(cluster.client.path("archive"), segment.name + ending)
    content = segment.read_bytes()
    copy.write_bytes(damage(content, offset))
    copy.chmod(0o644)
    found = lose(cluster, primary).value(COUNT)
    if found != wanted:
        raise Failure(f"the new primary has {found} of {wanted} rows")
    if Path(standby.data, "pg_wal", segment.name).read_bytes()[:offset + 1] != content[:offset + 1]:
        raise Failure(f"the new primary has the damaged copy of {segment.name}")


def partial_command(cluster):
    folder = cluster.client.mkdir("archive")
    return f"cp {folder}/%f %p || cp {folder}/%f.partial %p"


@scenario(durability=(), bare=BARE, min_pg=RESTORING_STANDBY_MAJOR)
def archive_serves_partial(stage, _note):
    """restore_command in raftmgr.conf serves an outdated .partial file: the failover keeps all rows"""
    cluster = new_cluster(stage)
    cluster.data_nodes[1].settings["restore_command"] = partial_command(cluster)
    cluster.found()
    fail_over_with(cluster, unfinished, ".partial")


@scenario(durability=(), bare=BARE, min_pg=RESTORING_STANDBY_MAJOR)
def archive_serves_damage(stage, _note):
    """restore_command is added to postgresql.conf, and serves a copy with a flipped bit: the failover keeps all rows"""
    cluster = new_cluster(stage)
    cluster.found()
    standby = cluster.data_nodes[1]
    standby.write_local_conf(f"restore_command = '{partial_command(cluster)}; exit # it''s a comment'\n")
    standby.sql("SELECT pg_reload_conf()")
    fail_over_with(cluster, flipped, "")


@scenario(durability=(), bare=BARE, min_pg=RESTORING_STANDBY_MAJOR)
def archive_extends_segment(stage, _note):
    """a standby catches up from the archive, which completes its last segment and has a zeroed copy of an earlier one"""
    archive = Archive(stage, readable=True)
    cluster = archive.cluster
    archive.found()
    primary, standby = cluster.data_nodes
    commit_rows(primary)
    earlier, _ = current_segment(primary)
    write_segments(primary, 1)
    commit_rows(primary)
    last, _ = current_segment(primary)
    standby.host.kill()
    write_segments(primary, 4)
    archive.await_all(primary)
    primary.sql("CHECKPOINT")
    for segment in (earlier, last):
        segment.unlink(missing_ok=True)
    Path(archive.folder, earlier.name).write_bytes(bytes(1 << 20))
    standby.boot()
    wait_for("the standby to show all rows", lambda: standby.value(COUNT) == primary.value(COUNT), SAID_S, 0.2)


@scenario(durability=(), bare=BARE, min_pg=RESTORING_STANDBY_MAJOR)
def restore_command_altered(stage, _note):
    """a restore_command of ALTER SYSTEM rescues a standby inside the wrapper, outlasts a failover, and can be reset"""
    archive = Archive(stage)
    cluster = archive.cluster
    archive.found()
    primary, standby = cluster.data_nodes
    line = f"restore_command = 'sleep 0.3; cp ''{archive.folder}''/%f %p'"
    standby.host.kill()
    write_segments(primary, 12)
    archive.await_all(primary)
    remove_old_wal(primary)
    standby.boot()
    wait_for("the standby's start", lambda: standby.value("SELECT 1"), SAID_S, 0.2)
    for node in cluster.data_nodes:
        node.sql(f"ALTER SYSTEM SET {line}")
        node.sql("SELECT pg_reload_conf()")
    await_rows(standby, primary)
    await_command(standby, "--get-wal")
    cluster.wait_settled()
    primary.host.kill()
    cluster.wait_primary(primary, SAID_S)
    primary.boot()
    cluster.wait_settled()
    await_command(primary, archive.folder)
    hold("the command has one wrapper", primary.value("SHOW restore_command").count("--get-wal") == 1)
    primary.sql("ALTER SYSTEM RESET restore_command")
    primary.sql("SELECT pg_reload_conf()")
    wait_for("the reset", lambda: primary.value("SELECT current_setting('restore_command') = ''") == "t", SAID_S, 0.2)
    for node in cluster.nodes:
        node.host.kill()
    standby.host.run([cluster.program("rmctl"), "detach", standby.data])
    expect(Path(standby.data, "postgresql.auto.conf").read_text(encoding="utf-8"), line)


@scenario(durability=(), bare=BARE, min_pg=RESTORING_STANDBY_MAJOR)
def altered_command_is_copied(stage, _note):
    """a backup with a restore_command of ALTER SYSTEM recovers without raftmgr, and a clone keeps its own command"""
    archive = Archive(stage)
    cluster = archive.cluster
    cluster.found()
    primary, standby = cluster.data_nodes
    line = f"restore_command = 'cp {archive.folder}/%f %p'"
    primary.sql(f"ALTER SYSTEM SET {line}")
    primary.rmctl("restart", timeout_s=SAID_S)
    cluster.wait_settled()
    archive.back_up(primary)
    archive.await_all(primary)

    copy = cluster.stranger(11, "copy")
    copy.host.run(["cp", "-a", archive.host.path("backup"), copy.data])
    copy.write_local_conf(f"archive_mode = off\n{line}\n")
    uninstall = "s/raftmgr-worker/not-installed/"
    copy.host.run(["sh", "-ec", f"cd {copy.data}; sed -i {uninstall} postgresql.auto.conf; : >raftmgr.postgresql.conf;"
                   "rm standby.signal raftmgr.id; touch recovery.signal; cat ../local.conf >>postgresql.conf"])
    cluster.start_plain(copy)
    wait_for("the end of the recovery", lambda: copy.in_recovery() is False, SAID_S, 0.2)
    hold("the copy has all rows", copy.value(COUNT) == primary.value(COUNT))
    command = copy.value("SHOW restore_command").replace("%f", min(os.listdir(archive.folder))).replace("%p", "../got")
    copy.host.kill()
    hold("a member gets no WAL without the worker",
         standby.host.run(["sh", "-c", f"cd {standby.data}; {command}"], check=False).returncode == 1)

    standby.host.kill()
    shutil.rmtree(standby.data)
    standby.configure(join=[primary], restore_command="cp ../other-site/%f %p")
    cluster.clone(standby, primary, "--fast-checkpoint")
    standby.boot()
    cluster.wait_settled()
    expect(standby.value("SHOW restore_command"), "other-site")


@scenario(durability=(), bare=BARE)
def archive_copies_compared(stage, note):
    """of two versions of a real segment, only the one with more valid WAL replaces the other"""
    cluster = new_cluster(stage, data=1, witnesses=0)
    node = cluster.nodes[0]
    node.configure()
    cluster.initdb(node)
    write_segments(node, 1)
    fill = "SELECT count(pg_logical_emit_message(true, 'live', repeat('x', n * 97))) FROM generate_series(1, 150) AS n"
    node.sql(fill.replace("'x'", "'y'"))
    segment, first = current_segment(node)
    old = Path(node.data, "pg_wal", f"{int(segment.name, 16) - 1:024X}").read_bytes()
    node.sql(fill)
    whole = segment.read_bytes()
    folder = node.host.mkdir("compared")

    def check(what, own, copy, wanted, name=segment.name):
        for path, content in ((os.path.join(folder, name), own), (os.path.join(folder, "copy"), copy)):
            write_file(path, "", 0o644)
            Path(path).write_bytes(content)
        status = node.host.run([cluster.program("raftmgr-worker"), "--get-wal", name, os.path.join(folder, "copy"), ":"],
                               check=False).returncode
        if status != (0 if wanted else 1):
            raise Failure(f"{what}: the exit status is {status}")

    # Only a standby is spared the status that aborts a recovery. A restore would take its end for that of the archive.
    for prepare, wanted in ((":", 127), ("touch standby.signal", 1)):
        call = f"cd {folder}; {prepare}; {cluster.program('raftmgr-worker')} --get-wal name copy no-such-tool"
        hold(f"a missing program gives {wanted}", node.host.run(["sh", "-c", call], check=False).returncode == wanted)
    check("equal", whole, whole, True)
    check("too long", whole, whole + bytes(PAGE), False)
    offsets = [0, first, 40 * PAGE, 40 * PAGE + 24, *range(first + 1000, 120 * PAGE, 99991)]
    for offset in offsets:
        for kind, less in (("unfinished", unfinished(whole, offset)), ("short", whole[:offset]),
                           ("recycled", whole[:offset] + old[offset:]),
                           ("flipped", flipped(whole, whole.index(b"xxxxxxxx", max(offset, first))))):
            check(f"the copy is {kind} at {offset}", whole, less, False)
            check(f"the own file is {kind} at {offset}", less, whole, True)
    for offset in (0, 9, 17, 41, PAGE + 1, len(whole) - 1):
        check(f"the copy is flipped at {offset}", whole, flipped(whole, offset), False)
    history = b"1\t0/3000000\tno recovery target specified\n"
    for less in (b"", history[:5], flipped(history, 5)):
        check(f"the history {less}", history, less, False, "00000002.history")
    check("an empty history", b"", history, True, "00000002.history")
    note(f"{len(offsets)} offsets")
