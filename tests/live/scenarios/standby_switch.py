"""A standby cluster becomes writable: by a planned switch, or by force."""

import re
import signal

import named_problems
from acks import Writer, overlap_us, stored_ids
from checks import expect, hold, refused
from helpers.logical import LogicalCluster
from helpers.major_upgrades import Cases
from regions import (FOLLOW_S, OWN, ask, check_follows, confirmed, conninfo, demote, insert, last_checkpoint,
                     plain_source, promotable, raftmgr_source, refusal, remove_wal, rewinds, rows, standby_cluster, switch,
                     wait_rows)
from shell import now_us, wait_for
from trial import scenario, variant

SLOTS = "SELECT count(*) FROM pg_replication_slots WHERE slot_name ^@ 'rmctl_follower_'"


def timeline(node):
    return int(node.value("SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)"), 16)


def restart_daemons(nodes):
    for node in nodes:
        node.stop_daemon(signal.SIGKILL)
    for node in nodes:
        node.start_daemon()
    for node in nodes:
        node.cluster.wait_control(node)


@scenario(quick=True, **OWN)
def source_planned_promotion(stage, _note):
    """A copy of a plain server is promoted only with the source's last record, and keeps following until then."""
    source = plain_source(stage)
    old = source.nodes[0]
    region = standby_cluster(source, 1, 0)
    node = region.nodes[0]
    old.pg_ctl("-w", "stop")
    outdated = last_checkpoint(old)
    source.start_plain(old)
    expect(refusal(node, "cluster", "promote", "--source-end", outdated), "keeps following")
    check_follows(region, old)
    insert(old, 100)
    old.pg_ctl("-w", "stop")
    expect(refusal(node, "cluster", "promote", "--source-end", outdated), "keeps following")
    expect(node.rmctl("cluster", "promote", "--source-end", last_checkpoint(old)).stderr, "pg_drop_replication_slot")
    insert(node, 1, "new")
    hold("all rows are there, on the next timeline", (rows(node), timeline(node)) == ({"probe": 1, "row": 100, "new": 1}, 2))


@scenario(**OWN)
def source_round_trips(stage, _note):
    """Two clusters switch there and back twice under load. In the second round, daemons are killed at each step."""
    old = raftmgr_source(stage)
    new = standby_cluster(old)
    check_follows(new, old.primary())
    senders = old.primary().sql("SELECT application_name, sync_state FROM pg_stat_replication ORDER BY 1")
    hold(f"equal node names confirm nothing at the source: {senders}",
         senders == [["n2", "quorum"], ["rmctl_follower_west_1", "async"], ["rmctl_follower_west_2", "async"]])
    writers = {region: Writer(region, serial, region.data_nodes, pause_ms=20, limit_ms=2000)
               for serial, region in enumerate((old, new), 1)}
    for kills in (False, False, True, True):
        writers[old].wait_acks(10, now_us(), FOLLOW_S)
        if kills:
            restart_daemons(new.nodes)
            end = demote(old, new)
            restart_daemons(old.nodes + new.nodes)
            hold("the checkpoint stays known", demote(old, new) == end)
            expect(refusal(old.nodes[0], "cluster", "promote", "--source-end", end), "own shutdown checkpoint")
            ask(new.nodes[-1], "cluster", "promote", "--source-end", end)
            restart_daemons(old.nodes)
        else:
            switch(old, new)
        old, new = new, old
        old.wait_settled()
        wait_for("the old side to stream", lambda side=old: side.primary().value(SLOTS + " AND active") == "2", FOLLOW_S)
    for writer in writers.values():
        writer.stop()
    check_follows(new, old.primary())
    acks = [row._replace(host=str(writer.first)) for writer in writers.values() for row in writer.acks()]
    hold("no acknowledged row is lost", {row.id for row in acks} <= stored_ids(old.primary(), writers.values()))
    hold("the two never wrote at once", overlap_us(acks)[0] == 0)
    hold("no node has seen another history",
         not any(node.host.count_in("why=SOURCE_DIFFERS", "daemon.log") for node in old.nodes + new.nodes))
    hold("nothing was rewound, and no timeline skipped", (rewinds(old, new), timeline(old.primary())) == (0, 5))
    wait_for("the old slots to go", lambda: all(node.value(SLOTS) == "0" for node in new.data_nodes), FOLLOW_S)


@scenario(**OWN)
def source_last_record_late(stage, _note):
    """The link is cut during the demotion. The demoted cluster supplies its last WAL as a standby."""
    old = raftmgr_source(stage, 1, 0)
    new = standby_cluster(old, 1, 0)
    new.nodes[0].stop_daemon()
    old.nodes[0].sql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
    insert(old.nodes[0], 100)
    end = demote(old, new)
    hold("the rows have not arrived", not rows(new.nodes[0]))
    new.nodes[0].start_daemon()
    new.wait_control(new.nodes[0])
    ask(new.nodes[0], "cluster", "promote", "--source-end", end)
    hold("the promotion has waited for them", rows(new.nodes[0]) == {"row": 100})
    check_follows(old, new.nodes[0])


@scenario(**OWN)
def source_switch_leaves(stage, _note):
    """A demotion names the slots that stay, and refuses to lose unlogged rows. A parameter that the source needs is a note."""
    old = raftmgr_source(stage, 2, 0, kind=LogicalCluster)
    old.primary().rmctl("config", "set", "--postgresql", "max_connections", "50")
    old.primary().rmctl("restart", "--pending", timeout_s=FOLLOW_S)
    primary = old.wait_settled()
    standby = next(node for node in old.data_nodes if node is not primary)
    new = standby_cluster(old, 1, 0)
    new.nodes[0].rmctl("config", "set", "--postgresql", "max_connections", "70")
    new.nodes[0].rmctl("restart", "--pending", timeout_s=FOLLOW_S)
    words = ("cluster", "demote", "--source", conninfo(new.data_nodes))
    hold("no slot, no warning", "logical" not in primary.rmctl(*words, "--dry-run").stderr)
    primary.sql("CREATE UNLOGGED TABLE carts AS SELECT 1", "app")
    refused(standby, words, "would empty unlogged tables", "--accept unlogged")
    words += ("--accept", "unlogged")
    primary.sql("SELECT pg_create_logical_replication_slot('tenant_' || n, 'pgoutput') FROM generate_series(1, 5) n", "app")
    with Cases() as case:
        with case("the slots"):
            wait_for("the standby's warning", lambda: "at least 5 logical" in standby.rmctl(*words, "--dry-run").stderr, 10, 0.5)
            expect(primary.rmctl(*words, "--dry-run").stderr, "WARNING: 5 logical slots stay behind: tenant_1, ")
        said = primary.rmctl(*words, timeout_s=FOLLOW_S).stderr
        ask(new.nodes[0], "cluster", "promote", "--source-end", re.search(r"shutdown checkpoint (\S+)", said)[1])
        check_follows(old, new.primary())
        with case("their query"):
            expect(said, "5 logical slots stay behind")
            hold("it lists them", len(primary.sql(re.search(r"SELECT slot_name.*", said)[0])) == 5)
        with case("the parameter"):
            for node in old.data_nodes:
                named_problems.wait(primary, "source_parameter_higher", node, FOLLOW_S)
            hold("it is no problem", "shared_parameter_overridden" not in named_problems.names(primary))
            named_problems.follow(primary, "source_parameter_higher")


@scenario(**OWN)
def source_both_wrote(stage, _note):
    """After a forced promotion both sides write. The one that is demoted keeps its rows until a rewind is confirmed."""
    old = raftmgr_source(stage)
    new = standby_cluster(old)
    check_follows(new, old.primary())
    expect(refusal(old.nodes[0], "cluster", "demote", "--source", conninfo(old.data_nodes)), "this cluster itself")
    expect(refusal(new.nodes[0], "cluster", "promote", "--confirm=12345678"), "subscriptions")
    hold("the source is said to accept writes", confirmed(new.nodes[0], "cluster", "promote")["source_writable"])
    hold("100 timelines are skipped", timeline(new.primary()) == 102)
    insert(new.primary(), 50, "new")
    insert(old.primary(), 100, "old")
    said = old.nodes[0].rmctl("cluster", "demote", "--source", conninfo(new.data_nodes), timeout_s=FOLLOW_S).stderr
    hold(f"no second promotion is advised: {said}", "rmctl status" in said and "--source-end" not in said)
    for node in old.data_nodes:
        named_problems.wait(node, "source_diverged", node)
    wait_rows(old.data_nodes, {"probe": 1, "old": 100})
    hold("nothing is rewound unasked", rewinds(old) == 0)
    named_problems.follow(old.nodes[0], "source_diverged")
    check_follows(old, new.primary())
    check_follows(new, switch(old=new, new=old))


@variant("source_drill_rebuilds", "by the advised clones, because its own WAL is gone", {"keeps_wal": False})
@scenario(**OWN)
def source_drill(stage, _note, keeps_wal=True):
    """A drill never writes to the source's archive. Afterwards the copy follows the lower timeline again."""
    source = plain_source(stage, conf="wal_keep_size = 128MB\n")
    old = source.nodes[0]
    old.host.mkdir("archive")
    archive = old.host.path("archive")
    old.sql("ALTER SYSTEM SET archive_mode = always")
    old.sql(f"ALTER SYSTEM SET archive_command = 'echo $PWD >> {archive}/writers'")
    old.pg_ctl("-w", "stop")
    source.start_plain(old)
    region = standby_cluster(source)
    check_follows(region, old)
    region.nodes[0].rmctl("config", "set", "--postgresql", "wal_keep_size", "256MB" if keeps_wal else "0")
    confirmed(region.nodes[0], "cluster", "promote")
    insert(region.primary(), 100, "drill")
    if keeps_wal:
        region.primary().pass_wal(16)
    else:
        remove_wal(region)
    demote(region, source)
    words = ("cluster", "follow", "--rewind")
    if keeps_wal:
        confirmed(region.nodes[0], *words)
    else:
        expect(refusal(region.nodes[0], *words, "--confirm", ask(region.nodes[0], *words)["confirm"]), "rewind has failed")
        wait_for("both nodes to stay promotable", lambda: promotable(region.nodes[0]) == {"n1", "n2"}, FOLLOW_S)
        hold("no server has run alone", not any(node.host.count_in("unpermitted_primary", "daemon.log") for node in region.nodes))
    for node in () if keeps_wal else region.data_nodes:
        named_problems.follow(node, "source_different", node)
    check_follows(region, old)
    old.host.kill()
    confirmed(region.nodes[0], "cluster", "promote")
    insert(region.primary(), 1, "real")
    wait_rows(region.data_nodes, {"probe": 2, "real": 1})
    with open(f"{archive}/writers", encoding="utf-8") as file:
        hold("only the source has archived", set(file.read().split()) == {old.data})


@scenario(root=True, **OWN)
def source_forced_strict(stage, _note):
    """A lagging node is chosen, and first gets what the other has. With strict, its first commit outlives its host."""
    source = plain_source(stage, durability="strict")
    old = source.nodes[0]
    region = standby_cluster(source)
    ahead, behind = region.data_nodes
    behind.host.cut([old.host])
    insert(old, 100)
    wait_rows([ahead], {"row": 100})
    old.host.kill()
    named_problems.wait(ahead, "source_unreachable", ahead)
    hold("the loss is shown", confirmed(ahead, "cluster", "promote", "--node", behind.name)["loss"])
    hold("commits wait for the standby at once", ahead.name in behind.value("SHOW synchronous_standby_names"))
    insert(behind, 1, "new")
    behind.host.kill()
    wait_for("the failover", lambda: ahead.in_recovery() is False, FOLLOW_S)
    wait_rows([ahead], {"row": 100, "new": 1})


@scenario(**OWN)
def source_promoted_by_hand(stage, _note):
    """A node that is promoted by hand is stopped, is never chosen, and follows again after the advised rebuild."""
    source = plain_source(stage)
    region = standby_cluster(source)
    node = region.nodes[0]
    node.pg_ctl("-W", "promote")
    named_problems.wait(node, "follower_unusable", node)
    wait_for("its stop", lambda: node.in_recovery() is not False, FOLLOW_S)
    expect(refusal(node, "cluster", "promote", "--node", node.name), "keeps following")
    named_problems.follow(node, "follower_unusable", node)
    check_follows(region, source.nodes[0])


@scenario(**OWN)
def source_rewind_by_own_archive(stage, _note):
    """The demoted side has removed its WAL since the fork, and is rewound with its own archive."""
    old = raftmgr_source(stage, 1, 0)
    node = old.nodes[0]
    node.host.mkdir("archive")
    archive = node.host.path("archive")
    node.write_local_conf(f"archive_mode = on\narchive_command = 'cp %p {archive}/%f'\nrestore_command = 'cp {archive}/%f %p'\n")
    node.rmctl("restart", timeout_s=FOLLOW_S)
    new = standby_cluster(old, 1, 0)
    confirmed(new.nodes[0], "cluster", "promote")
    insert(new.nodes[0], 50, "new")
    insert(node, 100, "old")
    node.sql("SELECT pg_drop_replication_slot('rmctl_follower_west_1')")
    remove_wal(old)
    demote(old, new)
    confirmed(node, "cluster", "follow", "--rewind")
    check_follows(old, new.nodes[0])
    hold("one rewind was enough", rewinds(old) == 1)
