"""A standby cluster takes over although one of its nodes is sick, and the old side returns without harm."""

import os
import re
import signal

import named_problems
from checks import expect, hold
from helpers.stops import process_of
from injectors import frozen_server
from regions import (FOLLOW_S, OWN, ask, check_follows, confirmed, conninfo, demote, insert, last_checkpoint, plain_source,
                     promotable, raftmgr_source, refusal, rewinds, rows, standby_cluster, wait_rows)
from shell import now_us, stays, wait_for
from trial import scenario, variant
from wal import SmallWalCluster, is_well, write_segments


@variant("source_hung_node_planned", "in a planned switch", {"planned": True})
@scenario(root=True, **OWN)
def source_hung_node(stage, _note, planned=False):
    """A node whose server hangs is not offered, and does not prevent the promotion of the other one."""
    source = plain_source(stage, kind=SmallWalCluster)
    old = source.nodes[0]
    region = standby_cluster(source)
    hung, sound = region.data_nodes
    check_follows(region, old)
    with frozen_server(hung):
        if planned:
            wait_for("status to offer one node", lambda: promotable(sound) == {sound.name}, 40)
            hold("one more failure is not survivable", "failure: survivable" not in sound.status_text())
            old.sql("SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots WHERE slot_name ~ '_1$'")
            old.pg_ctl("-w", "stop")
            words = ("--source-end", last_checkpoint(old))
            ask(sound, "cluster", "promote", *words, "--dry-run")
        else:
            old.host.kill()
            words = ("--confirm", ask(sound, "cluster", "promote")["confirm"])
        said = sound.rmctl("cluster", "promote", *words, timeout_s=FOLLOW_S).stderr
        expect(said, f'node "{hung.name}" ha', f'accepts writes on node "{sound.name}"')
        insert(sound, 1, "new")
    wait_rows(region.data_nodes, {"probe": 1, "new": 1})


@scenario(**OWN)
def source_replay_crashes(stage, _note):
    """A node that ends at the same record after each start is not promotable, until the cause is removed."""
    source = plain_source(stage, kind=SmallWalCluster)
    old = source.nodes[0]
    region = standby_cluster(source, 1, 0)
    node = region.nodes[0]
    old.host.mkdir("space", 0o700)
    node.sql("SELECT pg_wal_replay_pause()")
    old.sql(f"CREATE TABLESPACE far LOCATION '{old.host.path('space')}'")
    old.sql("DROP TABLESPACE far")
    os.rmdir(old.host.path("space"))
    node.host.run(node.psql("repmgr") + ["-c", "SELECT pg_wal_replay_resume()"], check=False)
    wait_for("status to offer no node", lambda: not promotable(node), 40)
    stays("that answer", lambda: not promotable(node), 8, 0.2)
    expect(refusal(node, "cluster", "promote"), "cannot run")
    old.host.mkdir("space", 0o700)
    check_follows(region, old)
    wait_for("status to offer it again", lambda: promotable(node), FOLLOW_S)


@scenario(**OWN)
def source_stream_stands(stage, _note):
    """A WAL receiver that hangs calls itself streaming, but status does not."""
    source = plain_source(stage, kind=SmallWalCluster)
    region = standby_cluster(source, 1, 0)
    node = region.nodes[0]
    check_follows(region, source.nodes[0])
    receiver = process_of(node, "walreceiver")
    node.host.signal(receiver, signal.SIGSTOP)
    insert(source.nodes[0], 1)
    named_problems.wait(node, "source_stalled", within_s=55)
    node.host.signal(receiver, signal.SIGCONT)
    is_well(node)


@scenario(**OWN)
def source_old_side_away(stage, _note):
    """The old side is switched off between the two commands. The new one keeps its WAL, there and back."""
    old = raftmgr_source(stage, 1, 0, SmallWalCluster)
    new = standby_cluster(old, 1, 0)
    for _ in range(2):
        away, node = old.nodes[0], new.nodes[0]
        end = demote(old, new)
        away.host.kill()
        ask(node, "cluster", "promote", "--source-end", end)
        for _ in range(3):
            write_segments(node, 2)
            node.sql("CHECKPOINT", timeout_s=FOLLOW_S)
            stays("the new primary", lambda server=node: server.in_recovery() is False, 4, 2)    # which moves its own slot
        away.boot()
        check_follows(old, node)
        old, new = new, old
    hold("nothing was copied", rewinds(old, new) == 0)


@scenario(**OWN)
def source_old_side_read_only(stage, _note):
    """With the manual's setting, the old side returns without taking a client's writes, and follows."""
    old = raftmgr_source(stage, 2, 1, SmallWalCluster)
    new = standby_cluster(old, 1, 0)
    first, node = old.nodes[0], new.nodes[0]
    for member in old.nodes:
        member.host.kill()
    code = ask(node, "cluster", "promote")["confirm"]
    expect(node.rmctl("cluster", "promote", "--confirm", code, timeout_s=FOLLOW_S).stderr, "before they boot")
    for member in old.data_nodes:
        member.host.run(["sh", "-c", f"echo 'default_transaction_read_only = on' >>{member.data}/postgresql.auto.conf"])
    for member in old.nodes:
        member.boot()
    wait_for("the old primary", lambda: ask(first, "cluster", "demote", "--source", conninfo([node]), "--dry-run") is not None
             and old.writable_nodes(), FOLLOW_S, 1)
    string = f"{conninfo([*old.data_nodes, node])} user=writer dbname=app target_session_attrs=read-write"
    node.host.run([os.path.join(new.pg, "psql"), "-X", string, "-c", "INSERT INTO live_rows VALUES (1, 0, 'client')"])
    hold("the client has found the new side", rows(node) == {"client": 1})
    wait_for("the demotion", lambda: demote(old, new), FOLLOW_S, 1)
    confirmed(first, "cluster", "follow", "--rewind")
    check_follows(old, node)
    for member in old.data_nodes:
        member.sql("ALTER SYSTEM RESET default_transaction_read_only")
        member.sql("SELECT pg_reload_conf()")
    ask(first, "cluster", "promote", "--source-end", demote(old=new, new=old))
    check_follows(new, old.primary())


@scenario(**OWN)
def source_single_node_returns(stage, _note):
    """An old side of one node also keeps the WAL from the checkpoint before the fork."""
    old = raftmgr_source(stage, 1, 0, SmallWalCluster)
    new = standby_cluster(old, 1, 0)
    node = old.nodes[0]
    node.rmctl("config", "set", "--postgresql", "max_wal_size", "1GB")
    write_segments(node, 3)
    check_follows(new, node)
    confirmed(new.nodes[0], "cluster", "promote")
    insert(node, 1, "old")
    demote(old, new)
    confirmed(node, "cluster", "follow", "--rewind")
    check_follows(old, new.nodes[0])
    is_well(new.nodes[0])    # which does not take the old side for an archive that lacks the skipped timelines


@variant("source_archiver_fails", "but only warns if the archiver fails", {"works": False})
@scenario(**OWN)
def source_archiver_is_slow(stage, _note, works=True):
    """A demotion waits for the archiver's backlog."""
    old = raftmgr_source(stage, 1, 0, SmallWalCluster)
    node = old.nodes[0]
    node.host.mkdir("archive")
    new = standby_cluster(old, 1, 0)
    command = f"sleep 3 && cp %p {node.host.path('archive')}/%f" if works else "false"
    node.write_local_conf(f"archive_mode = on\narchive_command = '{command}'\n")
    node.rmctl("restart", timeout_s=FOLLOW_S)
    write_segments(node, 6)
    insert(node, 1)
    last = node.value("SELECT pg_walfile_name(pg_current_wal_lsn())")
    said = node.rmctl("cluster", "demote", "--source", conninfo(new.data_nodes), timeout_s=2 * FOLLOW_S).stderr
    hold(f"the last commit is archived: {said}", os.path.exists(node.host.path("archive", last)) == works)
    hold(f"only a backlog is told: {said}", bool(re.search(r"WARNING: the archiver", said)) != works)


@variant("source_strict_with_standby", "it does not warn if a standby confirms them", {"alone": False})
@scenario(root=True, **OWN)
def source_strict_alone(stage, _note, alone=True):
    """A promotion with durability = strict warns that commits wait, because no standby follows."""
    source = plain_source(stage, durability="strict")
    region = standby_cluster(source)
    node, other = region.data_nodes
    check_follows(region, source.nodes[0])
    source.nodes[0].host.kill()
    if alone:
        other.host.kill()
    wait_for("the nodes that are left", lambda: len(promotable(node)) == (1 if alone else 2), FOLLOW_S)
    words = ("cluster", "promote", "--node", node.name)
    code, begun_us = ask(node, *words)["confirm"], now_us()
    said = node.rmctl(*words, "--confirm", code, "--timeout", "4" if alone else "30", timeout_s=2 * FOLLOW_S).stderr
    hold("--timeout shortens the wait of 5 s", not alone or now_us() - begun_us < 5e6)
    hold(f"it warns only without a standby: {said}", ("commits may still wait" in said) == alone)
