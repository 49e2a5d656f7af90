"""What the source of a standby cluster may go through: failovers, restores, cut links and changed settings."""

import os
import re
import shutil
import signal
from contextlib import ExitStack

import named_problems
from acks import Writer
from checks import expect, hold
from helpers.damaged_wal import run_program
from helpers.routes import HTTP_PORT
from regions import (FOLLOW_S, OWN, check_follows, confirmed, conninfo, demote, insert, last_checkpoint, plain_source,
                     raftmgr_source, refusal, rewinds, rows, standby_cluster, wait_rows)
from session import Session
from shell import now_us, stays, wait_for, write_file
from trial import scenario, variant
from wal import SmallWalCluster, is_well, slots, write_segments

KEEP = "wal_keep_size = 128MB\n"
END_STREAMS = "SELECT pg_terminate_backend(pid) FROM pg_stat_replication"


def wait_all(region, name):
    for node in region.data_nodes:
        named_problems.wait(node, name, node)


def snapshot(node):
    node.pg_ctl("-w", "stop")
    node.host.run(["cp", "-a", node.data, node.host.path("snapshot")])
    node.cluster.start_plain(node)


def revert(node, promote=False):
    """Starts the server from its snapshot, on the same timeline or on a new one."""
    node.pg_ctl("-w", "-m", "immediate", "stop")
    shutil.rmtree(node.data)
    os.rename(node.host.path("snapshot"), node.data)
    if promote:
        write_file(os.path.join(node.data, "standby.signal"), "", owner=node.host.place.owner)
    node.cluster.start_plain(node)
    if promote:
        node.pg_ctl("-w", "promote")


def fail_over_behind(source, region, count=100):
    """The source's standby is promoted without rows that the standby cluster has. Returns that server."""
    old, new = source.nodes
    check_follows(region, old)
    wait_rows([new], rows(old))
    new.sql("ALTER SYSTEM SET primary_conninfo = ''")
    new.pg_ctl("reload")
    wait_for("the end of its stream", lambda: not new.sql("SELECT 1 FROM pg_stat_wal_receiver"), FOLLOW_S)
    insert(old, count, "lost")
    wait_rows(region.data_nodes, rows(old))
    old.host.kill()
    new.pg_ctl("-w", "promote")
    return new


@scenario(root=True, **OWN)
def source_fails_over(stage, _note):
    """The source fails over, its first host stays silent, and the nodes are ahead. They are rewound one at a time."""
    source = plain_source(stage, 2, conf=KEEP)
    region = standby_cluster(source)
    new = fail_over_behind(source, region)
    source.nodes[0].host.cut([node.host for node in region.nodes])
    check_follows(region, new)
    hold("each node was rewound once", rewinds(region) == 2)
    hold("its WAL was saved", all(os.listdir(node.host.path("state", "diverged")) for node in region.data_nodes))


@scenario(root=True, **OWN)
def source_gains_checksums(stage, _note):
    """The source fails over to a server with data checksums. A node without them is not rewound, and stays readable."""
    source = plain_source(stage, 2, checksums=False, conf=KEEP + "wal_log_hints = on\n")
    source.nodes[1].pg_ctl("-w", "stop")
    run_program(source.nodes[1], "pg_checksums", "--enable", "--no-sync")
    source.start_plain(source.nodes[1])
    region = standby_cluster(source)
    new = fail_over_behind(source, region)
    for node in region.data_nodes:
        wait_for("a decision", lambda node=node: rewinds(region) or "source_different" in named_problems.names(node, node),
                 FOLLOW_S)
        hold("no node is rewound", rewinds(region) == 0 and rows(node)["lost"] == 100)
        named_problems.wait(node, "checksums_differ", node)
    for node in region.data_nodes:
        named_problems.follow(node, "source_different", node)
    check_follows(region, new)


@scenario(**OWN)
def source_raftmgr_fails_over(stage, _note):
    """A raftmgr source switches over and then fails over, under load."""
    source = raftmgr_source(stage)
    region = standby_cluster(source)
    writer = Writer(source, 1, source.data_nodes, pause_ms=20, limit_ms=2000)
    writer.wait_acks(10)
    source.nodes[0].rmctl("switchover", "n2", timeout_s=FOLLOW_S)
    source.wait_settled()
    hold("a switchover needs no rewind", rewinds(region) == 0)
    source.nodes[1].host.kill()
    writer.wait_acks(20, now_us(), FOLLOW_S)
    writer.stop()
    check_follows(region, source.nodes[0])


@scenario(**OWN)
def source_deep_fork(stage, _note):
    """A deep fork waits, also across a restart with the new history file. The source dies in the confirmed rewind."""
    source = plain_source(stage, 2, conf=KEEP)
    region = standby_cluster(source)
    new = fail_over_behind(source, region, 20000)
    wait_all(region, "source_diverged")
    first = region.nodes[0]
    first.host.run(["cp", os.path.join(new.data, "pg_wal", "00000002.history"), os.path.join(first.data, "pg_wal")])
    first.sql("CHECKPOINT")
    first.pg_ctl("-m", "fast", "-W", "stop")
    wait_for("the file to go", lambda: not os.path.exists(f"{first.data}/pg_wal/00000002.history"), FOLLOW_S)
    wait_rows(region.data_nodes, {"probe": 1, "lost": 20000})
    wait_all(region, "source_diverged")
    code = first.ask("cluster_follow", rewind=True)["confirm"]
    first.host.start([region.program("rmctl"), "-f", first.conf, "cluster", "follow", "--rewind", "--confirm", code], "rm.log")
    wait_for("a rewind", lambda: rewinds(region), FOLLOW_S, 0.005)
    new.host.kill()
    named_problems.wait(first, "source_unreachable")
    wait_for("the promotion", lambda: confirmed(first, "cluster", "promote"), FOLLOW_S)
    hold("the other copy is whole", rows(region.primary()) == {"probe": 1, "lost": 20000})


@scenario(**OWN)
def source_without_hints(stage, _note):
    """Set-up warns of three settings of the source. Without hints, a node that is ahead needs the advised clone."""
    source = plain_source(stage, 2, checksums=False, conf=KEEP + "synchronous_standby_names = '*'\nsynchronous_commit = local\n")
    region = standby_cluster(source, 1, 0)
    expect(region.said, "synchronous_standby_names", "max_slot_wal_keep_size", "wal_log_hints")
    node = region.nodes[0]
    named_problems.wait(node, "source_counts_us")
    new = fail_over_behind(source, region)
    named_problems.follow(node, "source_different")
    check_follows(region, new)


@variant("source_reverted_unwatched", "while raftmgrd is down", {"watched": False})
@scenario(**OWN)
def source_reverted(stage, _note, watched=True):
    """The source returns from a snapshot, and writes other rows of the same size. The copy takes none of them."""
    source = plain_source(stage, conf=KEEP)
    old = source.nodes[0]
    region = standby_cluster(source, 1, 0)
    node = region.nodes[0]
    snapshot(old)
    insert(old, 100, "aaa")
    wait_rows([node], {"aaa": 100})
    if not watched:
        node.stop_daemon(signal.SIGKILL)
    revert(old)
    insert(old, 100, "bbb")
    insert(old, 100, "ccc")
    stays("no stream", lambda: not node.sql("SELECT 1 FROM pg_stat_wal_receiver"), 6)
    node.host.kill()
    node.boot()
    named_problems.wait(node, "source_different")
    refusal(node, "cluster", "follow", "--rewind")
    confirmed(node, "cluster", "promote")
    hold("the copy has its own rows", rows(node) == {"aaa": 100})


@scenario(root=True, **OWN)
def source_restored(stage, _note):
    """The source is restored while one node lags and follows it. The other keeps its few rows, and --node decides."""
    source = plain_source(stage, conf=KEEP)
    old = source.nodes[0]
    region = standby_cluster(source)
    ahead, behind = region.data_nodes
    behind.host.cut([old.host])
    old.sql(END_STREAMS)
    snapshot(old)
    insert(old, 100, "today")
    wait_rows([ahead], {"today": 100})
    revert(old, promote=True)
    behind.host.heal()
    insert(old, 1, "restored")
    wait_rows([behind], {"restored": 1})
    named_problems.wait(ahead, "source_diverged", ahead)
    expect(refusal(ahead, "cluster", "promote"), "--node")
    hold("nothing was rewound", rewinds(region) == 0)
    confirmed(behind, "cluster", "promote", "--node", ahead.name)
    insert(ahead, 1, "new")
    wait_rows(region.data_nodes, {"today": 100, "new": 1})


@scenario(**OWN)
def source_wrong(stage, _note):
    """A wrong address, password or system changes nothing. Nor does a source that is replaced by a new initdb."""
    source = plain_source(stage, rejoin="clone")
    old = source.nodes[0]
    region = standby_cluster(source, 1, 0)
    node = region.nodes[0]
    stranger = source.stranger(2, "other")
    stranger.configure()
    source.initdb(stranger)
    for wrong, words in ((f"host={old.host.address} port=1", "refused"), ("secret", "connection string"),
                         (conninfo([old]) + " password=secret", "password authentication"),
                         (conninfo([stranger]), "system identifier")):
        said = refusal(node, "cluster", "follow", "--source", wrong)
        expect(said, words)
        hold("no password is shown", "secret" not in said)
    hold("the stranger has got no slot", not stranger.sql("SELECT 1 FROM pg_replication_slots"))
    check_follows(region, old)
    old.pg_ctl("-w", "stop")
    shutil.rmtree(old.data)
    source.initdb(old)
    named_problems.wait(node, "source_other_system")
    hold("the copy stays", rows(node) == {"probe": 1} and rewinds(region) == 0)


@scenario(root=True, **OWN)
def source_interruptions(stage, _note):
    """A cut link, a lost slot, a raised max_connections, a changed password, and WAL that is gone."""
    source = plain_source(stage)
    old = source.nodes[0]
    region = standby_cluster(source, 1, 0)
    node = region.nodes[0]

    def cut_and_drop_slot():
        node.host.cut([old.host])
        named_problems.wait(node, "source_unreachable")
        wait_for("the slot to be free", lambda: old.sql(
            END_STREAMS + "; SELECT pg_drop_replication_slot('rmctl_follower_west_1'), 1"), FOLLOW_S)

    cut_and_drop_slot()
    hold("status fails", node.rmctl("status", check=False).returncode != 0)
    node.host.heal()
    check_follows(region, old)
    old.sql("ALTER SYSTEM SET max_connections = 90")
    old.pg_ctl("-w", "stop")
    source.start_plain(old)
    check_follows(region, old)
    hold("the server has the new value", node.value("SHOW max_connections") == "90")
    check_follows(region, old)  # the row before may have arrived before that restart
    old.sql("ALTER ROLE repmgr PASSWORD 'changed'")
    named_problems.wait(node, "source_refuses")
    check_follows(region, old)
    write_file(node.host.path("passfile"), "*:*:*:repmgr:changed\n", 0o600, node.host.place.owner)
    named_problems.wait_gone(node, "source_refuses")
    cut_and_drop_slot()
    old.pass_wal(48)
    old.sql("CHECKPOINT")
    node.host.heal()
    named_problems.follow(node, "source_wal_gone")
    check_follows(region, old)


@scenario(**OWN)
def source_twin_timeline(stage, _note):
    """Both sides are promoted at one position to the same timeline. The demoted one neither streams nor is rewound."""
    source = plain_source(stage, 2, conf=KEEP)
    old, twin = source.nodes
    region = standby_cluster(source, 1, 0)
    node = region.nodes[0]
    old.pg_ctl("-w", "stop")
    node.rmctl("cluster", "promote", "--source-end", last_checkpoint(old))
    twin.pg_ctl("-w", "promote")
    insert(node, 100, "ours")
    insert(twin, 20000, "theirs")
    demote(region, source)
    named_problems.wait(node, "source_different")
    wait_rows([node], {"ours": 100})
    refusal(node, "cluster", "follow", "--rewind")


@scenario(**OWN)
def source_fork_keeps_wal(stage, _note):
    """Neither a restartpoint during the wait for consent nor the stop removes the WAL that the rewind needs."""
    source = plain_source(stage, kind=SmallWalCluster)
    old = source.nodes[0]
    region = standby_cluster(source)
    first = region.nodes[0]
    first.rmctl("config", "set", "--postgresql", "max_wal_size", "1GB")
    old.sql("ALTER SYSTEM SET max_wal_size = '1GB'")
    snapshot(old)
    write_segments(old, 4)
    end = int(old.value("SELECT pg_current_wal_lsn() - '0/0'"))
    old.sql("CHECKPOINT")
    check_follows(region, old)
    wait_for("the nodes' own slots to move on",
             lambda: all(at >= end for node in region.data_nodes for at, _ in slots(node).values()), FOLLOW_S, 1)
    revert(old, promote=True)
    wait_all(region, "source_diverged")
    wait_for("the nodes to keep their WAL",
             lambda: all(node.value("SHOW wal_keep_size") != "0" for node in region.data_nodes), 20)
    first.sql("CHECKPOINT", timeout_s=FOLLOW_S)
    confirmed(first, "cluster", "follow", "--rewind")
    check_follows(region, old)
    wait_for("the WAL to be released",
             lambda: all(node.value("SHOW wal_keep_size") == "0" for node in region.data_nodes), FOLLOW_S)


@scenario(**OWN)
def source_has_no_connection(stage, _note):
    """The node connects again while applications have taken all connections of the source."""
    source = plain_source(stage, kind=SmallWalCluster, conf="superuser_reserved_connections = 54\n")
    old = source.nodes[0]
    region = standby_cluster(source, 1, 0)
    with ExitStack() as sessions:
        for _ in range(6):
            sessions.enter_context(Session(old, "app")).sql("SELECT 1")
        old.sql(END_STREAMS)
        check_follows(region, old)
        is_well(region.nodes[0])


@scenario(root=True, **OWN)
def source_primary_unseen(stage, _note):
    """While only a standby of the source answers, the lag is unknown. Its slot then holds back no VACUUM."""
    source = plain_source(stage, 2, kind=SmallWalCluster, conf=KEEP + "hot_standby_feedback = on\nwal_receiver_timeout = 0\n")
    old, standby = source.nodes
    region = standby_cluster(source, 1, 0)
    node = region.nodes[0]
    node.rmctl("config", "set", "--postgresql", "hot_standby_feedback", "on")
    check_follows(region, old)
    node.host.cut([old.host])
    wait_for("feedback on the standby", lambda: any(held for _, held in slots(standby).values()), FOLLOW_S)
    named_problems.wait(node, "source_no_primary", within_s=30, quotes=[standby.host.address])
    hold("the lag is unknown", node.status()["source"]["lag_bytes"] is None)
    hold("status fails", node.rmctl("status", check=False).returncode != 0)
    old.sql(END_STREAMS)
    node.host.heal()
    wait_for("the standby to lose that slot", lambda: not slots(standby), FOLLOW_S)
    is_well(node)
    said = node.rmctl("cluster", "follow", "--source", conninfo([standby]), timeout_s=FOLLOW_S).stderr
    named_problems.wait(node, "source_is_standby")
    is_well(node)
    old.sql(re.search(r"SELECT pg_drop[^;]*;", said).group())
    hold("the printed SQL has dropped the slot that was left", not slots(old))


@scenario(root=True, **OWN)
def source_standby_down(stage, _note):
    """A cluster that lists two standbys of its source keeps its readers and its status while one of them is down."""
    source = plain_source(stage, 3, kind=SmallWalCluster, conf=KEEP)
    region = standby_cluster(source, 1, 0)
    node = region.nodes[0]

    def serves():
        url = f"http://{node.host.address}:{HTTP_PORT}/replica?lag=10MB"
        return node.host.run(["curl", "-sSf", url]) and node.rmctl("status")

    def unused():
        return [server for server in source.nodes[1:] if not server.sql("SELECT 1 FROM pg_stat_replication")]

    node.rmctl("config", "set", "http_listen", str(HTTP_PORT))
    node.rmctl("cluster", "follow", "--source", conninfo(source.nodes[1:]), timeout_s=FOLLOW_S)
    check_follows(region, source.nodes[0])
    wait_for("the readers", serves, FOLLOW_S, 0.5)
    wait_for("a stream from one standby", lambda: len(unused()) == 1, FOLLOW_S)
    unused()[0].pg_ctl("-w", "stop")
    stays("the readers and the status", serves, 15, 1)


@scenario(**OWN)
def source_former_primary(stage, _note):
    """After a switchover of the source, no slot holds back VACUUM, not even that of a node that is down."""
    source = plain_source(stage, 2, kind=SmallWalCluster, conf=KEEP + "hot_standby_feedback = on\n")
    old, new = source.nodes
    region = standby_cluster(source)
    first, second = region.data_nodes
    first.rmctl("config", "set", "--postgresql", "hot_standby_feedback", "on")
    wait_for("the feedback", lambda: [held for _, held in slots(old).values()] == [True, True], FOLLOW_S)
    second.host.kill()
    old.pg_ctl("-w", "stop")
    new.pg_ctl("-w", "promote")
    old.write_local_conf(f"hot_standby_feedback = on\nprimary_conninfo = '{new.conninfo} password={source.password}'\n")
    write_file(f"{old.data}/standby.signal", "", owner=old.host.place.owner)
    source.start_plain(old)
    wait_for("the old slots to go", lambda: not slots(old), 30)
    second.boot()
    check_follows(region, new)
    wait_for("the feedback", lambda: [held for _, held in slots(new).values()] == [True, True], FOLLOW_S)
    named_problems.wait_gone(first, "source_slot_idle")
    second.host.kill()
    named_problems.wait(first, "source_slot_idle", quotes=["rmctl_follower_west_2"])
