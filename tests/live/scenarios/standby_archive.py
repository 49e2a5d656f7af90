"""A standby cluster that follows only the source's WAL archive."""

import os

import named_problems
from checks import expect, hold
from regions import FOLLOW_S, OWN, confirmed, insert, plain_source, refusal, rows, standby_cluster, wait_rows
from shell import wait_for, write_file
from trial import scenario

ARCHIVING = "archive_mode = on\n"


def start_archiving(node, command):
    node.sql(f"ALTER SYSTEM SET archive_command = '{command}'")
    node.pg_ctl("reload")


def archive_rows(node, count):
    """Commits rows, and waits until they are archived."""
    insert(node, count)
    name = node.value("SELECT pg_walfile_name(pg_switch_wal())")
    wait_for("the archiver", lambda: node.value("SELECT last_archived_wal FROM pg_stat_archiver") >= name, FOLLOW_S)


@scenario(program="pgbackrest", **OWN)
def source_pgbackrest(stage, _note):
    """The nodes come from a backup. A promotion is refused while the command fails, and then replays the backlog."""
    source = plain_source(stage, conf=ARCHIVING)
    old = source.nodes[0]
    conf = old.host.path("pgbackrest.conf")
    write_file(conf, f"[global]\nrepo1-path={old.host.path('repo')}\nlock-path={old.host.path('locks')}\nstart-fast=y\n"
                     f"spool-path={old.host.path('spool')}\nlog-level-file=off\ncompress-type=lz4\nrepo1-bundle=y\n")
    tool = f"pgbackrest --config={conf} --stanza=main"
    server = f"--pg1-path={old.data} --pg1-port={old.pg_port} --pg1-socket-path={old.host.path('sockets')} --pg1-user=postgres"
    old.host.run(f"{tool} {server} stanza-create".split())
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
