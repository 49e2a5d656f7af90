"""A slow or hanging archive stops neither a standby's stream nor the primary, and stays in use where it is needed."""

import os
import time
from pathlib import Path

from checks import hold, wait_says
from helpers.archives import ARCHIVE_S, COUNT, RESTORING_STANDBY_MAJOR, Archive, await_command, remove_old_wal
from helpers.clones import ArchivedCluster, rows
from helpers.host_faults import serve_certificate
from helpers.volumes import copy_files
from injectors import hanging_mount
from lived.certificates import Authority
from shell import Failure, wait_for, write_file
from trial import scenario, variant
from wal import BARE, SAID_S, write_segments

STREAMS = "SELECT count(*) FROM pg_stat_wal_receiver WHERE status = 'streaming'"
# The command sleeps for the seconds in the file `delay`, and only if the archive has the segment.
COMMAND = "restore_command = 'test -f {0}/%f && sleep $(cat {1}) && cp {0}/%f %p'\n"
REFUSED_MAX = 500   # in the 20 s of a start that hangs, including those of the test
HANG_S = 22         # raftmgrd reads the configuration files at least twice meanwhile


def fall_behind(archive, delay_s, segments):
    """Ends the standby's stream, and archives so many segments. Returns a function that allows streaming again."""
    cluster = archive.cluster
    delay = archive.host.path("delay")
    write_file(delay, "0", 0o644)
    cluster.conf += COMMAND.format(archive.folder, delay)
    archive.found()
    primary, standby = cluster.data_nodes
    await_command(standby, archive.folder)
    write_file(delay, str(delay_s), 0o644)
    hba = Path(primary.value("SHOW hba_file"))
    rules = hba.read_bytes()

    def load(content):
        hba.write_bytes(content)
        primary.sql("SELECT pg_reload_conf()")

    load(b"host replication all all reject\n" + rules)
    primary.sql("SELECT pg_sleep(0.5), pg_terminate_backend(pid) FROM pg_stat_replication")
    write_segments(primary, segments)
    return lambda: load(rules)


@variant("hanging-archive-is-bypassed", "that never returns", given={"delay_s": 600})
@scenario(durability=(), bare=BARE, min_pg=RESTORING_STANDBY_MAJOR)
def slow_archive_is_bypassed(stage, _note, delay_s=1):
    """a standby of a busy primary streams again in spite of a slow restore_command"""
    archive = Archive(stage)
    allow_streaming = fall_behind(archive, delay_s, 8)
    primary, standby = archive.cluster.data_nodes
    started = standby.value("SELECT pg_postmaster_start_time()")
    primary.sql("SELECT pg_sleep(1.5)")  # The standby asks the archive twice a second.
    allow_streaming()

    def streams_under_load():
        write_segments(primary, 2)
        return standby.value(STREAMS) == "1"
    wait_for("the standby to stream", streams_under_load, SAID_S, 0.3)
    wait_for("the standby to show all rows", lambda: standby.value(COUNT) == primary.value(COUNT), SAID_S, 0.2)
    await_command(standby, archive.folder)
    if standby.value("SELECT pg_postmaster_start_time()") != started:
        raise Failure("the standby was restarted")


@scenario(durability=(), bare=BARE, min_pg=RESTORING_STANDBY_MAJOR)
def slow_archive_is_needed(stage, _note):
    """a standby that may not stream gets its WAL by a restore_command that takes 8 s"""
    archive = Archive(stage)
    allow_streaming = fall_behind(archive, 8, 2)
    primary, standby = archive.cluster.data_nodes
    wait_for("the standby to show all rows", lambda: standby.value(COUNT) == primary.value(COUNT), ARCHIVE_S, 0.5)
    if standby.value(STREAMS) != "0":
        raise Failure("the standby streams, so the archive was not tested")
    allow_streaming()


@scenario(durability=(), bare=BARE, min_pg=RESTORING_STANDBY_MAJOR)
def archive_hangs_at_start(stage, note):
    """a standby whose host boots streams again, although its restore_command never returns; a new clone names it"""
    archive = Archive(stage)
    allow_streaming = fall_behind(archive, 600, 2)
    primary, standby = archive.cluster.data_nodes
    standby.host.kill()
    allow_streaming()
    standby.boot()
    wait_for("the standby to stream", lambda: standby.value(STREAMS) == "1", SAID_S, 0.3)
    refused = standby.host.count_in("FATAL:  the database system is", "log", "postgresql.log")
    note(f"{refused} refused connections")
    hold("raftmgrd does not flood the starting server with connections", refused < REFUSED_MAX)
    await_command(standby, archive.folder)
    hold("the server is not called a primary", not standby.host.count_in("UNPERMITTED_PRIMARY", "daemon.log"))

    # A copy that has never run may need the archive, so it waits for the operator.
    standby.write_local_conf(f"restore_command = 'sleep $(cat {archive.host.path('delay')}); false %f %p'\n")
    primary.rmctl("node", "reinit", standby.name, "--no-wait")
    wait_says(primary, "its restore_command does not return")
    write_file(archive.host.path("delay"), "0", 0o644)
    standby.stop_daemon()
    standby.start_daemon()
    wait_for("the clone to stream", lambda: standby.value(STREAMS) == "1", SAID_S, 0.3)


@scenario(durability=(), bare=BARE, min_pg=15)
def slow_archive_within_backup(stage, _note):
    """a restored standby reboots before it is consistent, and then one request takes 30 s: its recovery goes on"""
    cluster = stage.new_cluster(kind=ArchivedCluster)
    first, second = cluster.data_nodes
    slow, asked, clones = (Path(second.host.path(name)) for name in ("slow", "asked", "clones"))
    write_file(cluster.script, f"echo >>{clones}; cp -a {cluster.backup}/. $1", 0o644)
    second.settings.update(
        rejoin="clone", clone_command=f"sh {cluster.script} %d",
        restore_command=f"grep -qx %f {slow} && echo >>{asked} && sleep 30 && rm {slow}; cp {cluster.archive}/%f %p")
    cluster.configure()
    cluster.initdb(first)
    cluster.begin(first)
    cluster.join(cluster.witnesses[0])
    first.sql("CREATE TABLE public.used AS SELECT 1 AS n")
    last = copy_files(first, cluster.make("backup"), lambda: write_segments(first, 3))
    write_segments(first, 1)
    remove_old_wal(first)
    write_file(str(slow), f"{last}\n", 0o644)
    cluster.clone(second, first)
    second.start_daemon()
    cluster.wait_control(second)
    second.host.start([cluster.program("rmctl"), "-f", second.conf, "standby", "register"], "register.log")
    wait_for("the request for the backup's last segment", asked.exists, SAID_S, 0.2)
    second.host.kill()
    second.boot()
    wait_for("the standby to stream", lambda: second.value(STREAMS) == "1", SAID_S, 0.5)
    hold("the request was not interrupted", not slow.exists() and asked.stat().st_size == 2)
    hold("the copy was kept", clones.stat().st_size == 1 and rows(second) == rows(first))


@scenario(durability=(), bare=BARE, root=True)
def archive_mount_hangs(stage, note):
    """the archive's file system hangs on all hosts: commits go on, and a crashed primary is still replaced"""
    if not os.path.exists("/dev/fuse"):
        note("left out: it needs /dev/fuse")
        return
    archive = Archive(stage, readable=True)
    cluster = archive.cluster
    cluster.conf += f"archive_command = 'test -d {archive.folder} && cp %p {archive.folder}/%f'\n"
    archive.found()
    primary, standby = cluster.data_nodes
    authority = Authority(cluster.place)
    for node in cluster.data_nodes:     # with TLS, raftmgrd also searches the configuration for the certificate
        serve_certificate(node, authority, 100)
    started = primary.value("SELECT pg_postmaster_start_time()")
    with hanging_mount(archive.folder):
        end = time.monotonic() + HANG_S
        while time.monotonic() < end:
            primary.sql("INSERT INTO public.marks VALUES (1); SELECT pg_sleep(1)")
            for node in cluster.data_nodes:
                hold(f"raftmgrd answers on {node.name}", "accepts writes on" in node.rmctl("status", check=False).stdout)
        hold("the primary's server is the same", primary.value("SELECT pg_postmaster_start_time()") == started)
        write_segments(primary, 1)
        written = primary.value(COUNT)
        primary.kill_postmaster()
        hold("the standby takes over", cluster.wait_primary(not_node=primary) is standby)
        hold("it has all rows", standby.value(COUNT) == written)
    archive.check_restore(cluster.wait_settled())
