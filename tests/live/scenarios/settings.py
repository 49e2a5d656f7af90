"""Mistakes in PostgreSQL's configuration: named while nothing has failed, and no failover depends on them."""

import named_problems
from helpers.logs import log_lines
from helpers.repmgr import client
from helpers.server_settings import NAMED_S, ORDINARY_US, first_line, found_without_checksums, named, not_named
from shell import Failure, now_us, wait_for, write_file
from trial import SETTLE_S, Trial, scenario

MISTAKES = {
    "unrecognized configuration parameter": "shared_bufers = 1GB",
    "invalid value for parameter": "maintenance_work_mem = 'much'",
    "could not open": "include 'missing.conf'",
}


@scenario()
def typo_in_postgresql_conf(trial):
    """a mistake in the standby's postgresql.conf: status names it at once, and a failover takes its usual time"""
    cluster = trial.cluster
    for error, line in MISTAKES.items():
        trial.primary = cluster.wait_settled()
        standby = next(node for node in cluster.data_nodes if node is not trial.primary)
        correct = first_line(standby, line)
        standby.sql("SELECT pg_reload_conf()")
        named(cluster, standby, error, "postgresql.conf")
        begun_us = trial.fault(trial.primary.host.kill())
        trial.failover()
        trial.writes_again()
        outage_us = trial.load.outage_us(begun_us)
        trial.note(f"{line}: {outage_us // 1000} ms")
        if outage_us > ORDINARY_US:
            raise Failure(f"the failover took {outage_us // 1000} ms with '{line}'")
        named(cluster, standby, error)
        correct()
        not_named(cluster, standby, error)
        trial.heal()


@scenario()
def start_with_a_typo(trial):
    """a standby is started although its postgresql.conf has an error, with the configuration of its last start"""
    cluster = trial.cluster
    standby = trial.standbys[0]
    trial.fault(now_us())
    correct = first_line(standby, MISTAKES["unrecognized configuration parameter"])
    standby.kill_postmaster()
    cluster.wait_settled()
    named(cluster, standby, "unrecognized configuration parameter", "shared_bufers")
    if standby.value("SHOW max_connections") != "60":
        raise Failure("the server has lost its own settings")
    correct()
    not_named(cluster, standby, "shared_bufers")
    trial.no_failover()


@scenario()
def alter_system_then_power_cut(trial):
    """ALTER SYSTEM sets a value with which no server can start, then power fails: all start with their last configuration"""
    nodes = trial.cluster.data_nodes
    for node in nodes:
        node.sql("ALTER SYSTEM SET shared_buffers = '8000GB'")
        node.sql("ALTER SYSTEM SET work_mem = '5MB'")
        node.sql("SELECT pg_reload_conf()")
    trial.fault(now_us())
    for node in trial.cluster.nodes:
        node.host.kill()
    trial.heal()
    trial.writes_again(deadline_s=SETTLE_S)
    trial.cluster.wait_settled()
    for node in nodes:
        wait_for(f"the other value on {node.name}", lambda n=node: n.value("SHOW work_mem") == "5MB", NAMED_S * 2, 0.1)
        named(trial.cluster, node, "restart", "shared_buffers", deadline_s=SETTLE_S)
        node.sql("ALTER SYSTEM RESET ALL")
        node.sql("SELECT pg_reload_conf()")


def restart_in_place(trial, node):
    """What operations.md says: a restart of the primary for a setting, without a failover."""
    node.rmctl("pause")
    before = node.postmaster()
    node.pg_ctl("-m", "fast", "-W", "stop")
    wait_for(f"{node.name} to be started again",
             lambda: node.postmaster() not in (None, before) and node.in_recovery() is False, 30, 0.05)
    node.rmctl("unpause")
    trial.cluster.wait_settled()


@scenario(fresh=True)
def max_connections_raised(trial):
    """max_connections is raised on the primary alone: the standbys follow by themselves, and a failover works"""
    primary, standby = trial.primary, trial.standbys[0]
    trial.fault(now_us())
    primary.sql("ALTER SYSTEM SET max_connections = 150")
    restart_in_place(trial, primary)
    wait_for("the standby to have the primary's value", lambda: standby.value("SHOW max_connections") == "150", 30, 0.1)
    trial.cluster.wait_settled()
    if standby.value("SELECT pg_is_wal_replay_paused()") != "f":
        raise Failure("replay is still paused")
    trial.writes_again()
    trial.fault(primary.host.kill())
    trial.failover()
    trial.writes_again()
    trial.heal()
    trial.cluster.wait_settled()


@scenario()
def upstream_overridden(trial):
    """ALTER SYSTEM SET primary_conninfo on a standby: undone at the next status query, told, and it streams again"""
    standby = trial.standbys[0]
    wanted = standby.value("SHOW primary_conninfo")
    trial.fault(now_us())
    standby.sql("ALTER SYSTEM SET primary_conninfo = 'host=127.0.0.1 port=1'")
    standby.sql("SELECT pg_reload_conf()")
    wait_for("the event", lambda: log_lines(standby, "setting=primary_conninfo"), NAMED_S, 0.05)
    wait_for("the setting to come back", lambda: standby.value("SHOW primary_conninfo") == wanted, NAMED_S, 0.05)
    trial.note(f"restored {(now_us() - trial.fault_us) // 1000} ms after ALTER SYSTEM began")
    trial.cluster.wait_settled()

    # Without a reload, no query shows it. The next change of the settings removes it, and must say so too.
    wait_for("its end to be told", lambda: log_lines(standby, "setting=primary_conninfo ms="), NAMED_S, 0.05)
    standby.sql("ALTER SYSTEM SET primary_slot_name = 'other'")
    trial.cluster.config_set("durability", "async")
    wait_for("the second event", lambda: log_lines(standby, "setting=primary_slot_name"), NAMED_S, 0.05)
    trial.cluster.config_set("durability", "quorum")
    trial.cluster.wait_settled()
    trial.no_failover()


@scenario(data=3, witnesses=0, repmgr=True)
def repmgr_standby_follow(trial):
    """the real repmgr's `standby follow` points a standby at the other one: undone, told, and it streams as before"""
    standby, other = trial.standbys
    wanted = standby.value("SHOW primary_conninfo")
    events = log_lines(standby, "setting=primary_conninfo")
    trial.fault(now_us())
    # repmgr waits for the standby to attach. Its exit status depends on whether raftmgrd is faster.
    conf = standby.host.path("repmgr.conf")
    with open(standby.conf, encoding="utf-8") as file:
        write_file(conf, file.read() + "standby_follow_timeout=2\n")
    done = client(standby, "standby", "follow", f"--upstream-node-id={other.number}", conf=conf)
    trial.note(f"repmgr ended with {done.returncode}")
    wait_for(f"the event (repmgr said: {done.stderr})", lambda: log_lines(standby, "setting=primary_conninfo") > events,
             SETTLE_S)
    wait_for("the setting to come back", lambda: standby.value("SHOW primary_conninfo") == wanted, SETTLE_S)
    wait_for("repmgr.nodes to name the primary as upstream", lambda: trial.primary.value(
        f"SELECT upstream_node_id FROM repmgr.nodes WHERE node_id = {standby.number}") == str(trial.primary.number), SETTLE_S)
    trial.no_failover()


@scenario(durability=(), root=True)
def no_checksums(stage, note):
    """neither checksums nor wal_log_hints: said at once; a node whose WAL diverges names the command, or is cloned"""
    cluster = found_without_checksums(stage)
    trial = Trial(cluster, "quorum", note)
    try:
        node = trial.primary
        named_problems.wait(cluster, "hints_not_active", node, command=True)
        node.write_alone("CREATE TABLE own AS SELECT 1", database="app")
        trial.fault(node.host.kill())
        trial.failover()
        node.host.heal()
        node.boot()
        wait_for(f"{node.name} to name the command",
                 lambda: "rmctl node reinit" in node.status_text(), SETTLE_S, 0.2)
        note("named with rejoin=rewind")
        node.stop_daemon()
        node.configure(rejoin="clone")
        node.start_daemon()
        trial.finish()
        note("cloned with rejoin=clone")
    finally:
        trial.stop()
