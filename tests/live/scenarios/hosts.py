"""What a host has around its PostgreSQL: odd files, the remains of a crash, a disk that is missing, a log of all."""

import os
import signal
import time

import named_problems
from checks import hold
from helpers.server_settings import named, not_named
from shell import now_us, wait_for, write_file
from trial import SETTLE_S, scenario

NAMED_S = 30
RESTART_S = 90
QUIET_S = 4


def has_text(path, text):
    with open(path, encoding="utf-8") as file:
        return text in file.read()


def crash_with_empty_locks(node):
    """What a loss of power can leave."""
    node.host.kill()
    for path in (os.path.join(node.data, "postmaster.pid"), node.host.path("sockets", f".s.PGSQL.{node.pg_port}.lock")):
        write_file(path, "", 0o600, node.host.place.owner)
    node.boot()


@scenario(bare="it needs a cluster without TLS")
def ssl_without_certificate(trial):
    """ssl = on is refused without a certificate; with a bad one, servers start as they last did, and status says why"""
    cluster, standby = trial.cluster, trial.standbys[0]
    trial.fault(now_us())
    answer = trial.primary.rmctl("config", "set", "--postgresql", "ssl", "on", check=False)
    hold(f"the missing file is named: {answer.stderr}", answer.returncode != 0 and "server.crt" in answer.stderr)
    for name in ("server.crt", "server.key"):
        write_file(os.path.join(trial.primary.data, name), "no PEM\n", 0o600, cluster.place.owner)
    trial.primary.rmctl("config", "set", "--postgresql", "ssl", "on")
    named(cluster, standby, "server.crt", "rmctl config reset ssl", deadline_s=NAMED_S)
    for name in ("server.crt", "server.key"):
        write_file(os.path.join(standby.data, name), "no PEM\n", 0o600, cluster.place.owner)
    accepted = os.path.join(standby.data, f"raftmgr.accepted-{standby.number}.conf")
    wait_for("the running server to accept the value", lambda: has_text(accepted, "ssl = 'on'"), NAMED_S, 0.2)
    crash_with_empty_locks(standby)
    cluster.wait_settled()
    named(cluster, standby, "FATAL", "server.crt", "rmctl config reset ssl", deadline_s=NAMED_S)
    answer = trial.primary.rmctl("restart", standby.name, check=False, timeout_s=RESTART_S)
    hold(f"a restart names the error: {answer.stderr}", answer.returncode != 0 and "server.crt" in answer.stderr)
    named_problems.follow(trial.primary, "shared_parameter_error")
    not_named(cluster, standby, "server.crt")
    for node in cluster.data_nodes:
        for name in ("server.crt", "server.key"):
            os.unlink(os.path.join(node.data, name))
    trial.no_failover()


@scenario(root=True, bare="it moves pg_wal, and has its own files")
def odd_files(trial):
    """links and files of root do not hinder a rewind, and what would is named; a node without its WAL disk still votes"""
    cluster, old = trial.cluster, trial.primary
    for node in cluster.data_nodes:
        write_file(node.host.path("own.pem"), node.name, 0o600, cluster.place.owner)
        os.symlink(node.host.path("own.pem"), os.path.join(node.data, "own.pem"))
        os.lchown(os.path.join(node.data, "own.pem"), *cluster.place.owner)
        write_file(os.path.join(node.data, "postgresql.conf.bak"), node.name, 0o600)
    named(cluster, old, "postgresql.conf.bak", "may not be read", deadline_s=NAMED_S)
    for node in cluster.data_nodes:
        os.chmod(os.path.join(node.data, "postgresql.conf.bak"), 0o644)
    old.write_alone("CREATE TABLE diverged AS SELECT 1", database="app")
    trial.fault(old.host.kill())
    trial.failover()
    old.host.heal()
    wal, disk = os.path.join(old.data, "pg_wal"), old.host.path("wal-volume")
    os.rename(wal, disk + ".away")
    os.symlink(disk, wal)
    old.boot()
    named(cluster, old, f"WAL folder '{disk}'", deadline_s=NAMED_S)
    os.rename(disk + ".away", disk)
    trial.heal()
    cluster.wait_settled(2 * SETTLE_S)
    backup = os.path.join(old.data, "postgresql.conf.bak")
    hold("the link is back", os.readlink(os.path.join(old.data, "own.pem")) == old.host.path("own.pem"))
    hold("root's file is back", has_text(backup, old.name) and os.stat(backup).st_uid == 0)
    for node in cluster.data_nodes:
        for name in ("own.pem", "postgresql.conf.bak"):
            os.unlink(os.path.join(node.data, name))


@scenario(bare="it reads an English log")
def operators_settings(trial):
    """wal_sender_timeout stays the operator's, yet a client that hangs holds no switchover up; polling is not logged"""
    cluster, old, new = trial.cluster, trial.primary, trial.standbys[0]
    for node in cluster.data_nodes:
        node.write_local_conf("wal_sender_timeout = 5min\nwal_receiver_timeout = 4min\nlog_statement = all\n")
        node.sql("SELECT pg_reload_conf()")
    wait_for("the operator's timeouts", lambda: old.sql(
        "SELECT current_setting('wal_sender_timeout'), current_setting('wal_receiver_timeout')") == [["5min", "4min"]],
             NAMED_S, 0.2)
    time.sleep(QUIET_S)  # the subject is that nothing happens
    hold("the daemon's queries are not logged",
         not has_text(new.host.path("log", "postgresql.log"), "pg_stat_get_wal_senders"))
    receiver = old.host.start([os.path.join(cluster.pg, "pg_receivewal"), "--no-loop", "-D", old.host.mkdir("received"),
                               "-h", old.host.path("sockets"), "-p", str(old.pg_port), "-U", "postgres"], "receiver.log")
    wait_for("the client to stream",
             lambda: old.value("SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'") == "2", NAMED_S, 0.2)
    receiver.send_signal(signal.SIGSTOP)
    trial.fault(now_us())
    new.rmctl("propose-switchover", "--to", new.name, timeout_s=RESTART_S)
    receiver.kill()
    hold("the client was given up", old.host.count_in("pg_receivewal", "daemon.log"))
    trial.primary = cluster.wait_settled()
    for node in cluster.data_nodes:
        node.write_local_conf()
        node.sql("SELECT pg_reload_conf()")
