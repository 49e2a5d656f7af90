"""An archive refuses a file that a lost primary has begun to write."""

import os

from scenarios.archives import ARCHIVE_S, Archive, lose, pending
from scenarios.settings import problems
from shell import Failure, wait_for
from trial import scenario
from wal import BARE, is_well, switch_to, write_segments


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
        return f"the archive refuses {name}" in problems(cluster, primary)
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
    """a script's archive cannot be read: a switchover leaves no doubt, and that of a failover lasts until a base backup"""
    archive = Archive(stage)
    cluster = archive.cluster
    first, second = cluster.data_nodes
    archive.found()
    switch_to(cluster, second)
    archive.await_all(second)
    if "refuses" in second.status_text():
        raise Failure(second.status_text())
    half = leave_copies(archive, second)
    os.unlink(os.path.join(archive.folder, pending(second)[0][:24]))
    lose(cluster, second)
    archive.set("down", False)
    second.boot()
    await_doubt(cluster, first, half)
    note("named")
    switch_to(cluster, second)
    await_doubt(cluster, second, half)
    archive.back_up(second)
    is_well(second)
    archive.check_restore(second)
