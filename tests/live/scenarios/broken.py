"""Servers that cannot be started, or may not: each has a way out, and what is set aside stays."""

import glob
import os
import struct

import named_problems
from helpers.control_data import SAY_S, control_value
from shell import Failure, wait_for
from trial import scenario

CLONE_S = 120


def crc32c(data):
    """The checksum at the end of pg_control."""
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def move_minimum(node):
    """Makes pg_control of a stopped standby ask for a position on the first timeline that lies on a later one."""
    high, low = (int(part, 16) for part in control_value(node, "Minimum recovery ending location").split("/"))
    timeline = int(control_value(node, "Min recovery ending loc's timeline"))
    path = os.path.join(node.data, "global", "pg_control")
    with open(path, "rb") as file:
        data = bytearray(file.read())
    end = next(at for at in range(200, 500, 4) if struct.unpack_from("<I", data, at)[0] == crc32c(data[:at]))
    at = data.index(struct.pack("<QI", high << 32 | low, timeline))
    struct.pack_into("<I", data, at + 8, 1)
    struct.pack_into("<I", data, end, crc32c(data[:end]))
    with open(path, "r+b") as file:
        file.write(data)


def member(node, name):
    """What a node's status says of a member."""
    return next((entry for entry in (node.status() or {}).get("members", []) if entry.get("node_name") == name), {})


def allow_clone(trial, node):
    """With rejoin=clone, the node clones itself, and keeps its old data directory."""
    node.stop_daemon()
    node.configure(rejoin="clone")
    node.start_daemon()
    trial.cluster.wait_settled(CLONE_S)
    if glob.glob(node.data + ".old-*") != [f"{node.data}.old-{trial.token}"]:
        raise Failure(f"the old data directory should be kept once: {glob.glob(node.data + '.old-*')}")
    trial.note("cloned with rejoin=clone")
    trial.no_failover()


@scenario(fresh=True)
def standby_unstartable(trial):
    """a standby whose server ends in recovery at each start: says so and keeps all; with rejoin=clone it clones itself"""
    node = trial.primary
    node.rmctl("propose-switchover", "--to", trial.standbys[0].name, timeout_s=60)
    trial.primary = trial.cluster.wait_settled()
    trial.standbys = [node]
    trial.token = trial.primary_token()
    node.sql("CHECKPOINT")  # of its own: it starts from there
    trial.writes_again()
    trial.fault(node.host.kill())
    move_minimum(node)
    node.boot()

    def says():
        text = str(member(node, node.name))
        reason = "минимальную точку восстановления" if trial.cluster.lived_in else "minimum recovery point"
        return "its recovery fails at each start" in text and reason in text and "rejoin=rewind" in text
    wait_for(f"{node.name} to say what is wrong and what to do", says, SAY_S)
    if glob.glob(node.data + ".old-*"):
        raise Failure("the data directory was set aside, which rejoin=rewind does not allow")
    trial.writes_again()
    trial.note("said with rejoin=rewind")
    allow_clone(trial, node)


def other_system(node):
    """Puts a fresh database of another system where the node's data was; returns its system identifier."""
    os.rename(node.data, node.data + ".mounted")
    node.host.run([os.path.join(node.cluster.pg, "initdb"), "-D", node.data, "-k", "-U", "postgres"], timeout_s=60)
    return control_value(node, "Database system identifier")


@scenario(fresh=True)
def other_systems_data(trial):
    """another system's database lies where a standby's data was: not started nor used, named; rejoin=clone sets it aside"""
    node = trial.standbys[0]
    token = trial.primary_token()
    trial.fault(node.host.kill())
    system = other_system(node)
    node.boot()

    def says():
        return "another PostgreSQL system" in node.status_text() and system in str(
            member(trial.cluster.nodes[-1], node.name))
    wait_for(f"the cluster to say what lies in {node.name}'s data directory", says, SAY_S)
    trial.writes_again()
    if node.postgres_pids() or glob.glob(node.data + ".old-*") or os.path.exists(os.path.join(node.data, "raftmgr.id")):
        raise Failure("the other system's data was used or moved")
    # Somebody starts it: it must not stay, least of all as a primary.
    node.host.run([os.path.join(node.cluster.pg, "pg_ctl"), "-D", node.data, "-o",
                   f"-k {node.host.path('sockets')} -h ''", "-l", node.host.path("log", "other.log"), "start"],
                  check=False)
    trial.all_silent(node)
    if control_value(node, "Database system identifier") != system:
        raise Failure("the other system's data was written over")
    trial.writes_again()
    trial.note("named and left alone with rejoin=rewind")

    node.stop_daemon()
    node.configure(rejoin="clone")
    node.lost_all = True  # its own settings were in the data that is gone
    node.start_daemon()
    trial.cluster.wait_settled(SAY_S)
    aside = glob.glob(node.data + ".old-*")
    if aside != [f"{node.data}.old-{token}"] or not os.path.exists(os.path.join(aside[0], "PG_VERSION")):
        raise Failure(f"the other system's data should be kept: {aside}")
    trial.note("set aside and cloned with rejoin=clone")
    trial.no_failover()


def lose_slot(trial, node):
    """Lets the primary write more WAL than it may keep for a node that is away."""
    slot = f"SELECT restart_lsn FROM pg_replication_slots WHERE slot_name = 'repmgr_slot_{node.number}'"
    kept = trial.primary.sql(slot)
    trial.primary.sql("ALTER SYSTEM SET max_slot_wal_keep_size = '16MB'")
    trial.primary.sql("SELECT pg_reload_conf()")
    for _ in range(3):
        trial.primary.pass_wal(16)
        trial.writes_again()
        trial.primary.sql("CHECKPOINT")
    if trial.primary.sql(slot) == kept:
        raise Failure(f"the primary still keeps WAL for {node.name} from {kept} on")


@scenario(fresh=True)
def wal_gone(trial, by_hand=False):
    """a standby's slot is lost, and the WAL that it needs: said with rejoin=rewind, cloned with rejoin=clone"""
    node = trial.standbys[0]
    trial.fault(node.host.kill())
    trial.writes_again()
    lose_slot(trial, node)
    node.boot()
    named_problems.wait(node, "standby_wal_gone", command=True)
    trial.writes_again()
    trial.note("said with rejoin=rewind")
    if by_hand:
        named_problems.follow(node, "standby_wal_gone")
    else:
        allow_clone(trial, node)


@scenario(fresh=True, bare="the lived-in standby would find the WAL in its archive")
def wal_gone_with_syslog(trial):
    """the same for a server whose log raftmgrd cannot read, which the offered command rebuilds"""
    trial.primary.rmctl("config", "set", "--postgresql", "log_destination", "syslog")
    wait_for("the setting", lambda: trial.standbys[0].value("SHOW log_destination") == "syslog", SAY_S)
    wal_gone(trial, by_hand=True)
