"""The operator's commands in a standby cluster, and what a clone leaves of the source's configuration."""

import os
import tarfile

from checks import expect, hold
from helpers.poolers import Pooler
from helpers.routes import VIRTUAL, addresses_of, start_holder
from regions import (FOLLOW_S, OWN, ask, check_follows, clone, conninfo, demote, insert, plain_source, raftmgr_source, refusal,
                     rows, second_region, standby_cluster, switch, wait_rows)
from shell import wait_for, write_file
from trial import scenario

COMMANDS = ("archive_command", "archive_cleanup_command", "recovery_end_command", "restore_command")
PASSWORD = "changedatsource"


def slots(node):
    """The names of a server's replication slots."""
    return {name for name, in node.sql("SELECT slot_name FROM pg_replication_slots")}


def starts(region):
    """When each server was started."""
    return {node.value("SELECT pg_postmaster_start_time()") for node in region.data_nodes}


def check_clean(node):
    """PostgreSQL itself finds none of the source's commands and paths in the copy's files."""
    def setting(name):
        return node.host.run([os.path.join(node.cluster.pg, "postgres"), "-D", node.data, "-C", name]).stdout.strip()

    for name in COMMANDS:
        hold(f"{name} is not the source's", "source" not in setting(name))
    hold("it has its own pg_hba.conf", setting("hba_file") == f"{node.data}/pg_hba.conf")
    hold("other settings stay", setting("work_mem") == "7168")


def checked_clone(node):
    """Clones, after a wrong address and a wrong password have changed nothing."""
    expect(refusal(node, "standby", "clone", "--source", f"host={node.host.address} port={node.pg_port}"), "could not use")
    expect(refusal(node, "standby", "clone", "--source", node.settings["source"] + " password=wrong"), "password")
    hold("there is no data yet", not os.path.exists(f"{node.data}/PG_VERSION"))
    expect(clone(node).stderr, "max_slot_wal_keep_size")
    hold("Patroni's state is gone", not os.path.exists(f"{node.data}/patroni.dynamic.json"))
    check_clean(node)


def copy_data(node, origin):
    """The second node is copied without rmctl, so raftmgrd has to clean it."""
    if node.number == 1:
        checked_clone(node)
    else:
        node.host.run([os.path.join(node.cluster.pg, "pg_basebackup"), "-c", "fast", "-D", node.data, "-d",
                       f"{origin.conninfo} password={node.cluster.password}"], timeout_s=FOLLOW_S)


def change_settings(region):
    """Each command has taken effect on all nodes when it returns."""
    first, second = region.data_nodes
    ask(first, "config", "set", "durability", "async")
    ask(first, "config", "set", "--postgresql", "shared_buffers", "24MB")
    before = starts(region)
    first.rmctl("restart", "--all", timeout_s=2 * FOLLOW_S)
    hold("all are restarted", not before & starts(region) and second.value("SHOW shared_buffers") == "24MB")
    ask(first, "hba", "add", "host app reader 192.0.2.0/24 trust")
    hold("the rule is there", second.sql("SELECT 1 FROM pg_hba_file_rules WHERE address = '192.0.2.0'"))
    for words in ("switchover", "pause", "upgrade --to 99", "restore --drill", "restart --at 23:59", "standby promote",
                  "failover accept-loss", "primary register --force", "role password", "member set n2 upstream_node_id 1"):
        expect(refusal(first, *words.split()), "standby cluster")


def change_password(region, old):
    """The source changes the password. The nodes log in again, and no report has it."""
    first = region.nodes[0]
    old.sql(f"ALTER ROLE repmgr PASSWORD '{PASSWORD}'")
    check_follows(region, old)
    write_file(first.host.path("new"), PASSWORD, 0o600, first.host.place.owner)
    ask(first, "role", "password", first.host.path("new"))
    ask(first, "restart", "n2")
    check_follows(region, old)
    first.settings["source"] += f" password={PASSWORD}"
    ask(first, "cluster", "follow", "--source", first.settings["source"])
    with open(first.conf, "a", encoding="utf-8") as file:
        file.write(f"source = '{first.settings['source']}'\n")
    first.rmctl("report", first.host.path("report.tar.gz"), timeout_s=FOLLOW_S)
    with tarfile.open(first.host.path("report.tar.gz")) as report:
        text = b"".join(report.extractfile(part).read() for part in report if part.isfile()).decode()
    hold("the report names the source without its password", "source = 'host=" in text and PASSWORD not in text)


@scenario(**OWN)
def source_commands(stage, _note):
    """Clone, settings, restarts, rebuilds, the password, removal and detach work without a primary."""
    source = plain_source(stage)
    old = source.nodes[0]
    for name in COMMANDS:
        old.sql(f"ALTER SYSTEM SET {name} = 'false source'")
    write_file(f"{old.data}/patroni.dynamic.json", "{}", 0o600, old.host.place.owner)
    os.rename(f"{old.data}/postgresql.conf", f"{old.data}/postgresql.base.conf")
    write_file(f"{old.data}/postgresql.conf", f"include 'postgresql.base.conf'\nhba_file = '{old.data}/pg_hba.conf'\n"
               "work_mem = 7MB\nRecovery_End_Command 'false source'\n", 0o600, old.host.place.owner)
    region = standby_cluster(source, copy_data=lambda node: copy_data(node, old))
    first, second = region.data_nodes
    hold("the source has only the cluster's slots", slots(old) == {"rmctl_follower_west_1", "rmctl_follower_west_2"})
    check_clean(second)
    change_settings(region)
    first.host.kill()
    first.host.run(["rm", "-r", first.data])
    first.boot()
    wait_for("the rebuild", lambda: ask(second, "node", "reinit", "n1"), FOLLOW_S)
    check_clean(first)
    ask(second, "node", "cleanup", "n1")
    ask(first, "standby", "register", "--force")
    first.rmctl("node", "rejoin", timeout_s=FOLLOW_S)
    change_password(region, old)
    expect(second.rmctl("member", "remove", "n1", timeout_s=FOLLOW_S).stderr, "pg_drop_replication_slot('rmctl_follower_west_1')")
    expect(refusal(second, "member", "remove", "n2"), "last node with data")
    second.rmctl("detach")
    second.stop_daemon()
    second.rmctl("detach")
    insert(old, 5)
    wait_rows([second], rows(old))


@scenario(**OWN)
def source_last_survivor(stage, _note):
    """A node is cloned from a member. Without a majority it is promoted alone, and forgets the source's nodes."""
    source = raftmgr_source(stage, 1, 1)
    old = source.nodes[0]
    region = second_region(source, 2, 0)
    first, second = region.nodes
    before = slots(old) | {"raftmgr_rewind"}    # which a single node creates once it has a standby cluster
    clone(first)
    first.start_daemon()
    region.wait_control(first)
    ask(first, "cluster", "follow")
    second.configure(join=[first], source=None, source_tag=None)
    region.clone(second, first)
    hold("both slots are at the source", slots(old) - before == {"rmctl_follower_west_1", "rmctl_follower_west_2"})
    region.register(second)
    check_follows(region, old)
    first.host.kill()
    wait_for("the offer", lambda: "--confirm" in refusal(second, "standby", "promote"), FOLLOW_S)
    offer = refusal(second, "standby", "promote")
    expect(offer, "cannot stop its source", "on each missing host")
    second.rmctl("standby", "promote", offer.split()[-1], timeout_s=FOLLOW_S)
    insert(second, 1, "new")
    hold("it has all rows", rows(second) == {"probe": 1, "new": 1})
    wait_for("the table of nodes", lambda: second.value("SELECT string_agg(conninfo, '') FROM repmgr.nodes") == second.conninfo,
             FOLLOW_S)


@scenario(**OWN)
def source_clone_refused(stage, _note):
    """Hosts of two systems, other programs or a missing right end a clone before it makes a slot or a file."""
    source = plain_source(stage)
    old = source.nodes[0]
    node, other = second_region(source, 2, 0).nodes
    source.initdb(other)
    expect(refusal(node, "standby", "clone", "--source", conninfo([old, other])), "different system identifiers")
    expect(refusal(node, "standby", "clone", "-d", conninfo([other])), "does not name this host")
    node.host.mkdir("programs")
    for program in ("postgres", "pg_ctl"):
        write_file(node.host.path("programs", program), f"#!/bin/sh\necho '{program} (PostgreSQL) 12.1'\n", 0o755)
    expect(refusal(node, "standby", "clone", "--pg_bindir", node.host.path("programs")), "one major version")
    old.sql("ALTER ROLE repmgr NOSUPERUSER; REVOKE pg_monitor FROM repmgr")
    expect(refusal(node, "standby", "clone"), "GRANT pg_monitor TO repmgr")
    hold("nothing has changed", not slots(old) and not slots(other) and not os.path.exists(f"{node.data}/PG_VERSION"))


@scenario(durability=(), root=True, program="pgbouncer", bare=OWN["bare"])
def source_demotion_clients(stage, _note):
    """A demotion gives the virtual address up, tells the hook, and leaves no pooler paused. A promotion undoes that."""
    source = raftmgr_source(stage, 1, 0)
    old = source.nodes[0]
    old.configure(virtual_address=VIRTUAL, on_role_change=f"echo $RAFTMGR_ROLE >{old.host.path('role')}")
    pooler = Pooler(source)
    start_holder(old)
    wait_for("the address", lambda: addresses_of(old), FOLLOW_S)
    region = standby_cluster(source, 1, 0)
    ask(region.nodes[0], "cluster", "promote", "--source-end", demote(source, region))
    wait_for("the hook and the address", lambda: old.host.count_in("standby", "role") and not addresses_of(old), FOLLOW_S)
    wait_for("reads through the pooler", lambda: pooler.asks("SELECT pg_is_in_recovery()") == "t", FOLLOW_S)
    switch(region, source)
    wait_for("the hook and the address", lambda: old.host.count_in("primary", "role") and addresses_of(old), FOLLOW_S)
    wait_for("writes through the pooler", lambda: pooler.asks("SELECT pg_is_in_recovery()") == "f", FOLLOW_S)
