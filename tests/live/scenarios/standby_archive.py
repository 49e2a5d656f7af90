"""A standby cluster that follows only the source's WAL archive."""

import os

import named_problems
from checks import expect, hold
from regions import (FOLLOW_S, OWN, check_follows, confirmed, demote, insert, plain_source, refusal, remove_wal, rewinds, rows,
                     standby_cluster, wait_rows)
from shell import wait_for, write_file
from trial import scenario, variant
from wal import SmallWalCluster, is_well

ARCHIVING = "archive_mode = on\n"


def start_archiving(node, command):
    node.sql(f"ALTER SYSTEM SET archive_command = '{command}'")
    node.pg_ctl("reload")


def archive_rows(node, count):
    """Commits rows, and waits until they are archived."""
    insert(node, count)
    name = node.value("SELECT pg_walfile_name(pg_switch_wal())")
    wait_for("the archiver", lambda: node.value("SELECT last_archived_wal FROM pg_stat_archiver") >= name, FOLLOW_S)


def make_stanza(node, *options, more=""):
    """Creates a repository on the node's host. Returns pgBackRest's command, and its options for that server."""
    path = node.host.path
    write_file(path("pgbackrest.conf"), f"[global]\nrepo1-path={path('repo')}\nlock-path={path('locks')}\nstart-fast=y\n"
               f"spool-path={path('spool')}\nlog-level-file=off\ncompress-type=lz4\nrepo1-bundle=y\n{more}")
    tool = f"pgbackrest --config={path('pgbackrest.conf')} --stanza=main"
    server = f"--pg1-path={node.data} --pg1-port={node.pg_port} --pg1-socket-path={path('sockets')} --pg1-user=postgres"
    node.host.run([*f"{tool} {server} stanza-create".split(), *options])
    return tool, server


@scenario(program="pgbackrest", **OWN)
def source_pgbackrest(stage, _note):
    """The nodes come from a backup. A promotion is refused while the command fails, and then replays the backlog."""
    source = plain_source(stage, conf=ARCHIVING)
    old = source.nodes[0]
    tool, server = make_stanza(old)
    start_archiving(old, f"{tool} --pg1-path={old.data} archive-push %p")
    old.host.run(f"{tool} {server} backup".split(), timeout_s=FOLLOW_S)
    broken = old.host.path("broken")
    region = standby_cluster(
        source, options=["--archive", f'test ! -e {broken} && {tool} --pg1-path="$PWD" archive-get %f "%p"'],
        copy_data=lambda node: node.host.run(f"{tool} --pg1-path={node.data} --type=standby restore".split()))
    archive_rows(old, 100)
    wait_rows(region.data_nodes, {"row": 100})
    hold("the source has no slot", not old.sql("SELECT 1 FROM pg_replication_slots"))
    write_file(broken, "")
    for count in (100, 150000, 100):
        archive_rows(old, count)
    old.host.kill()
    first = region.nodes[0]
    for node in region.data_nodes:
        named_problems.wait(first, "source_unreachable", node)
    expect(refusal(first, "cluster", "promote"), "--force")
    os.remove(broken)
    wait_for("the promotion", lambda: confirmed(first, "cluster", "promote"), FOLLOW_S)
    insert(region.primary(), 1, "new")
    wait_rows(region.data_nodes, {"row": 150300, "new": 1})
    hold("it does not archive", all(node.value("SHOW archive_mode") == "off" for node in region.data_nodes))


@scenario(**OWN)
def source_archive_timelines(stage, _note):
    """It follows a failover in the archive, restarts beside a stray history file, and promotes with a fresh backlog."""
    source = plain_source(stage, 2, conf=ARCHIVING)
    old, new = source.nodes
    old.host.mkdir("archive")
    archive = old.host.path("archive")
    for node in source.nodes:
        start_archiving(node, f"cp %p {archive}/%f.tmp && mv {archive}/%f.tmp {archive}/%f")
    region = standby_cluster(source, 1, 0, ["--archive", f"cp {archive}/%f %p"])
    node = region.nodes[0]
    expect(refusal(node, "cluster", "follow", "--archive", "cp /nonexistent/%f %p"), "could not fetch")
    old.pg_ctl("-w", "stop")
    new.pg_ctl("-w", "promote")
    archive_rows(new, 100)
    wait_rows([node], {"row": 100})
    wait_for("a clean status with the age of the last commit",
             lambda: "Lag behind the source: at most" in node.rmctl("status").stdout, FOLLOW_S)
    hold("an archive gives no lag in bytes", node.status()["source"]["lag_bytes"] is None)
    write_file(f"{archive}/00000003.history", "1\t0/1000000\tno recovery target specified\n")
    named_problems.wait(node, "source_stray_timeline")
    node.host.kill()
    node.boot()
    archive_rows(new, 100)
    wait_rows([node], {"row": 200})
    archive_rows(new, 100)
    confirmed(node, "cluster", "promote")
    hold("all archived rows are there", rows(node) == {"row": 300})


@scenario(**OWN)
def source_archive_gap(stage, _note):
    """Status names a gap of several segments, and a promotion is refused until it is filled. So it is with paused replay."""
    source = plain_source(stage, kind=SmallWalCluster, conf=ARCHIVING)
    old = source.nodes[0]
    archive = old.host.path("archive")
    old.host.mkdir("archive")
    start_archiving(old, f"cp %p {archive}/%f.tmp && (test -e {archive}/drops || mv {archive}/%f.tmp {archive}/%f)")
    node = standby_cluster(source, 1, 0, ["--archive", f"cp {archive}/%f %p"]).nodes[0]
    archive_rows(old, 1)
    is_well(node)
    write_file(f"{archive}/drops", "")
    for _ in range(5):
        archive_rows(old, 1)
    os.remove(f"{archive}/drops")
    archive_rows(old, 1)
    dropped = sorted(name[:-4] for name in os.listdir(archive) if name.endswith(".tmp"))
    named_problems.wait(node, "source_wal_gone", within_s=60, quotes=dropped[:1])
    expect(refusal(node, "cluster", "promote"), "--force")
    node.sql("SELECT pg_wal_replay_pause()")
    for name in dropped:
        os.rename(f"{archive}/{name}.tmp", f"{archive}/{name}")
    named_problems.wait_gone(node, "source_wal_gone")
    expect(refusal(node, "cluster", "promote"), "pg_wal_replay_resume")
    node.sql("SELECT pg_wal_replay_resume()")
    confirmed(node, "cluster", "promote")
    hold("all rows are there", rows(node) == {"row": 7})


@scenario(program="pgbackrest", **OWN)
def source_archive_async(stage, _note):
    """Only the server uses pgBackRest's asynchronous mode, so raftmgr's checks cannot empty its queue."""
    source = plain_source(stage, kind=SmallWalCluster, conf=ARCHIVING)
    old = source.nodes[0]
    tool, _ = make_stanza(old, more=f"archive-async=y\narchive-get-queue-max=4MB\nlog-path={old.host.path()}\n")
    start_archiving(old, f"{tool} --pg1-path={old.data} --no-archive-async archive-push %p")    # it would share the node's lock
    log = old.host.path("calls")
    command = f'{tool} --pg1-path="$PWD" --log-level-console=info archive-get %f "%p" >>{log}'
    node = standby_cluster(source, 1, 0, ["--archive", command]).nodes[0]
    for count in range(1, 5):
        archive_rows(old, 1)
        wait_rows([node], {"row": count})
    is_well(node)
    confirmed(node, "cluster", "promote")
    hold("no request has timed out", not old.host.count_in("[082]", "calls") and
         not node.host.count_in("[082]", "log", "postgresql.log"))
    with open(log, encoding="utf-8") as file:
        calls = {("raftmgr-source" in line, " --archive-async" in line) for line in file if "command begin" in line}
    hold(f"each side has its own mode: {calls}", calls == {(True, False), (False, True)})


@variant("source_drill_by_copies", "with cp as archive_command", {"by_tool": False}, program=None)
@scenario(program="pgbackrest", **OWN)
def source_drill_by_archive(stage, _note, by_tool=True):
    """The manual's archive of its own serves the rewind after a drill, although no restore_command is set."""
    source = plain_source(stage, kind=SmallWalCluster)
    region = standby_cluster(source, 1, 0)
    node = region.nodes[0]
    node.host.mkdir("repo")
    command = f"{make_stanza(node, '--no-online')[0]} --pg1-path={node.data} archive-push %p" if by_tool else \
        f"cp %p {node.host.path('repo')}/%f"
    for words in (("archive_command", command), ("archive_mode", "on")):
        node.rmctl("config", "set", "--postgresql", *words)
    node.rmctl("restart", timeout_s=FOLLOW_S)
    source.nodes[0].pass_wal(2)    # so that the last common checkpoint is in a segment of the source's timeline
    check_follows(region, source.nodes[0])
    confirmed(node, "cluster", "promote")
    insert(node, 1, "drill")
    remove_wal(region)
    demote(region, source)
    confirmed(node, "cluster", "follow", "--rewind")
    check_follows(region, source.nodes[0])
    hold("one rewind was enough", rewinds(region) == 1)
