"""Faults that last: each wait ends at its limit or by the command that status prints, and a healthy standby is kept."""

import contextlib
import re
import shlex
import signal

from checks import hold
from helpers.claims import SHOWN_S, await_row
from helpers.disks import trial_on
from helpers.keys import distrust
from helpers.logical import LogicalCluster
from injectors import FaultyDisk, block_port, break_sessions, drop_large_packets, unsent_wal
from session import Session
from shell import ms, now_us, wait_for
from trial import scenario

NO_WRITES = "no client can commit for a long time"
OWN_DISKS = "its nodes get file systems of their own"
STALL_S = 6
BUSY_S = 30     # what a busy disk adds to stall_timeout
COMMAND_S = 90


def paste(cluster, row, needs_code):
    """Runs the row's command, and then the one with a confirmation code if it asks for that."""
    node = cluster.node(row["run_on"])
    done = node.rmctl(*shlex.split(row["command"])[1:], check=False, timeout_s=COMMAND_S)
    asked = re.search(r"run on \w+:\s+rmctl (.*--confirm=\w+)", done.stderr)
    hold(f"a code is needed: {needs_code}. {done.stderr}", bool(asked) == needs_code == (done.returncode != 0))
    if asked:
        hold("a wrong code is refused", node.rmctl("standby", "promote", "--confirm=00000000", check=False).returncode)
        hold("nothing is promoted without the code", node.status()["operation"]["phase"] == "fenced")
        node.rmctl(*shlex.split(asked.group(1)), timeout_s=COMMAND_S)
    node.sql("CREATE TABLE after_promotion ()")


def make_asynchronous(trial, setting, value):
    """Lowers k to 0 by a setting of the standby, and stops the writers, whose commits could then be lost."""
    trial.check_records()
    trial.primary.rmctl("member", "set", trial.standbys[0].name, setting, value)
    wait_for("k = 0", lambda: [row["k"] for row in trial.primary.status()["requirements"]] == [0], SHOWN_S)


def resume(trial, setting, value):
    trial.standbys[0].rmctl("member", "set", trial.standbys[0].name, setting, value)
    trial.heal()
    trial.cluster.wait_settled()
    trial.begin_load()
    trial.fault(now_us())


def stayed_synchronous(trial):
    records = trial.cluster.witnesses[0].status()["history"]
    hold(f"the standby was never dropped: {records}",
         f"(ID: {trial.standbys[0].number}) is not synchronous any more" not in str(records))


@contextlib.contextmanager
def faulty_disk(stage, note):
    """Yields a trial and the disk of its primary, and repairs that disk afterwards."""
    cluster = stage.new_cluster()
    disk = FaultyDisk(cluster.data_nodes[0])
    with trial_on(cluster, note) as trial, contextlib.ExitStack() as ending:
        ending.callback(disk.relieve)
        trial.fault(now_us())
        yield trial, disk
        stayed_synchronous(trial)
        trial.finish(next_failure=False)


@scenario(fresh=True, bare=NO_WRITES)
def promote_begins_failover(trial):
    """failover = manual, and the primary's daemon is dead: status shows the true limit, and its command promotes"""
    standby = trial.standbys[0]
    standby.rmctl("member", "set", standby.name, "failover", "manual")
    hold("a healthy primary stays", "accepts writes" in standby.rmctl("standby", "promote", check=False).stderr)
    hold("no loss is offered", "no failover is waiting" in standby.rmctl("failover", "accept-loss", check=False).stderr)
    trial.fault(trial.primary.stop_daemon(signal.SIGKILL))
    trial.silence(3)
    standby.rmctl("standby", "promote", "--dry-run")
    row = await_row(standby, "daemon_silent_no_successor" if trial.cluster.has_module else "no_candidate")
    hold(f"the time is that of the guard: {row}", not trial.cluster.has_module or row["left_ms"] > 3_000_000)
    paste(trial.cluster, row, needs_code=False)
    standby.rmctl("member", "set", standby.name, "failover", "automatic")


@scenario(fresh=True, bare=NO_WRITES)
def promote_delayed_standby(trial):
    """the primary's host is lost, and only a delayed standby is left: it is promoted with a code, and has all its WAL"""
    standby = trial.standbys[0]
    make_asynchronous(trial, "recovery_min_apply_delay", "1h")
    trial.primary.sql("CREATE TABLE held_back ()")
    end = trial.primary.value("SELECT pg_current_wal_flush_lsn()")
    wait_for("the WAL", lambda: standby.value(f"SELECT pg_last_wal_receive_lsn() >= '{end}'") == "t", SHOWN_S)
    trial.primary.host.kill()
    paste(trial.cluster, await_row(standby, "missing_data"), needs_code=True)
    standby.sql("TABLE held_back")
    resume(trial, "recovery_min_apply_delay", "0")


@scenario(fresh=True, bare=NO_WRITES)
def primary_cannot_start(trial):
    """the only node with all commits fails at each start: the command of status replaces it"""
    old, standby = trial.primary, trial.standbys[0]
    make_asynchronous(trial, "nosync", "yes")
    trial.cluster.config_set("stall_timeout", f"{STALL_S}s")
    old.host.run(["mv", f"{old.data}/pg_notify", f"{old.data}/aside"])
    old.kill_postmaster()
    rows = wait_for("status to ask for an operator",
                    lambda: [row for row in standby.status().get("waits", ()) if row["needs_operator"]], SHOWN_S, 0.3)
    paste(trial.cluster, rows[0], needs_code=True)
    trial.cluster.wait_primary(not_node=old)
    old.host.run(["mkdir", "-p", f"{old.data}/pg_notify"])
    resume(trial, "nosync", "no")


@scenario(root=True, fresh=True, bare=NO_WRITES)
def promote_copies_last_wal(trial):
    """a primary that hangs has commits that no standby has: the chosen standby copies them, and no code is needed"""
    old, standby = trial.primary, trial.standbys[0]
    make_asynchronous(trial, "nosync", "yes")
    old.host.signal(int(old.value("SELECT pid FROM pg_stat_replication WHERE state = 'streaming'")), signal.SIGSTOP)
    old.sql("CREATE TABLE unsent ()")
    old.host.signal(old.postmaster(), signal.SIGSTOP)
    paste(trial.cluster, await_row(standby, "primary_stalls"), needs_code=False)
    standby.sql("TABLE unsent")
    resume(trial, "nosync", "no")


@scenario(root=True, fresh=True, bare=NO_WRITES)
def promote_passes_firewall(trial):
    """a firewall hides the primary, which has the most WAL: with a code it is replaced, and not elected again"""
    make_asynchronous(trial, "nosync", "yes")
    block_port(trial.primary.host, trial.primary.pg_port, established=True)
    paste(trial.cluster, await_row(trial.standbys[0], "no_successor"), needs_code=True)
    resume(trial, "nosync", "no")


@scenario(durability=(), root=True, bare=OWN_DISKS)
def dead_disk_keeps_standby(stage, note):
    """the primary's disk dies while its WAL sender has to read: the standby stays synchronous, and takes over"""
    with faulty_disk(stage, note) as (trial, disk):
        with unsent_wal(trial.primary):
            disk.die(cached=False)
        trial.failover(SHOWN_S)


@scenario(durability=(), root=True, bare=OWN_DISKS)
def hung_reads_keep_standby(stage, note):
    """the primary can write WAL, but cannot read it for its standby: the standby stays synchronous, and takes over"""
    with faulty_disk(stage, note) as (trial, disk):
        with unsent_wal(trial.primary):
            disk.hang_reads(only_wal=True)
        trial.failover(SHOWN_S)


@scenario(durability=(), root=True, bare=OWN_DISKS)
def foreign_writes_are_bounded(stage, note):
    """the server's writes never return, while those of another program do: the failover is late, but it comes"""
    with faulty_disk(stage, note) as (trial, disk):
        trial.cluster.config_set("stall_timeout", f"{STALL_S}s")
        disk.write_beside()
        disk.hang_writes()
        trial.failover(STALL_S + BUSY_S + 15)


@scenario(root=True, fresh=True, bare=NO_WRITES)
def firewall_keeps_standby(trial):
    """a firewall shuts standby and clients out of the primary: the standby stays synchronous, and takes over"""
    trial.check_records()
    trial.cluster.config_set("stall_timeout", f"{STALL_S}s")
    block_port(trial.primary.host, trial.primary.pg_port, established=True, local=False)
    wait_for("a failover", lambda: not trial.standbys[0].in_recovery(), SHOWN_S, 0.3)
    stayed_synchronous(trial)
    resume(trial, "nosync", "no")


@scenario(durability=(), root=True, bare=NO_WRITES)
def workers_are_no_clients(stage, note):
    """each new session fails, and only a subscription commits: a standby takes over"""
    cluster = stage.new_cluster(kind=LogicalCluster)
    with trial_on(cluster, note) as trial:
        old = trial.primary
        trial.load.stop()
        source = cluster.stranger(9, "source")
        cluster.initdb(source)
        source.sql("CREATE TABLE ticks (n int); CREATE PUBLICATION ticks FOR TABLE ticks; GRANT SELECT ON ticks TO repmgr")
        old.sql("CREATE TABLE ticks (n int)")
        old.sql(f"CREATE SUBSCRIPTION ticks CONNECTION '{source.conninfo} password={cluster.password}' PUBLICATION ticks")
        with Session(source, database="repmgr") as session:
            def after_tick(condition):
                session.sql("INSERT INTO ticks VALUES (1)")
                return condition()
            wait_for("rows", lambda: after_tick(lambda: int(old.value("SELECT count(*) FROM ticks")) > 5), SHOWN_S, 0.5)
            break_sessions(old)
            wait_for("a handover", lambda: after_tick(lambda: not trial.standbys[0].in_recovery()), SHOWN_S, 0.5)
        source.host.kill()


@scenario(root=True, fresh=True, bare="it cuts the link between the data nodes")
def broken_link_moves_nothing(trial):
    """with an untrusted witness, the link between the data nodes is cut or drops large packets: the primary stays"""
    primary, standby = trial.primary, trial.standbys[0]
    distrust(trial.cluster)
    trial.cluster.config_set("stall_timeout", f"{2 * STALL_S}s")
    faults = ((2, lambda: standby.host.cut([primary.host])),
              (3 * STALL_S, lambda: drop_large_packets(primary.host, [standby.host])),
              (3 * STALL_S, lambda: standby.host.cut([primary.host])))
    for lasts_s, begin in faults:
        wait_for("the standby to lead", lambda: trial.cluster.leader() is standby, COMMAND_S, 0.3)
        begun_us = now_us()
        trial.fault(begun_us)
        begin()
        if lasts_s > STALL_S:
            primary.sql("SELECT pg_logical_emit_message(true, 'test', repeat('x', 50000))", timeout_s=STALL_S + 2)
            trial.note(f"a commit after {ms(now_us() - begun_us)}")
        trial.silence(lasts_s)
        trial.heal()
        trial.no_failover()
