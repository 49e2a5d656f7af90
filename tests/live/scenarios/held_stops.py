"""A planned stop ends whatever holds it up, names it, and stays clean where PostgreSQL allows that."""

import contextlib
import glob
import os
import signal
import socket
import struct
import threading

from cluster import server_major
from helpers.archives import set_end_command
from helpers.fence import install_guest
from helpers.stops import WAIT_S, check_logged, order, process_of, run_session, stream, switch, wait_served
from shell import Failure, now_us, wait_for
from trial import scenario
from wal import new_cluster

BARE = "it brings the clients and programs that hold a stop up"
LAGGING_MS = 1000       # what a replication client may cost
CARTS = "CREATE UNLOGGED TABLE IF NOT EXISTS carts (n int); TRUNCATE carts; INSERT INTO carts SELECT generate_series(1, 100)"
MUCH_WAL = "SELECT count(pg_logical_emit_message(true, 'test', repeat('x', 1000000))) FROM generate_series(1, 30)"


def found(stage, conf=""):
    cluster = new_cluster(stage, f"wal_level = logical\nwal_sender_timeout = 5min\nlog_checkpoints = on\n{conf}")
    cluster.found()
    return cluster


def capture_and_lag(node, name, logical=True):
    """A replication client that answers each keepalive, and has confirmed nothing. It ends with its connection."""
    def send(kind, body):
        connection.sendall(kind + struct.pack("!I", len(body) + 4) + body)

    def serve():
        with contextlib.suppress(OSError, struct.error), connection, connection.makefile("rb") as messages:
            while True:
                kind, length = struct.unpack("!cI", messages.read(5))
                body = messages.read(length - 4)
                if kind == b"Z":
                    send(b"Q", f"START_REPLICATION SLOT {name}_slot {start}\0".encode())
                elif kind == b"d" and body[:1] == b"k" and body[-1]:
                    send(b"d", b"r" + struct.pack("!QQQQ?", 1, 1, 1, 0, False))

    make = "logical_replication_slot('{}_slot', 'test_decoding')" if logical else "physical_replication_slot('{}_slot', true)"
    position = node.value(f"SELECT lsn FROM pg_create_{make.format(name)}", database="app", timeout_s=WAIT_S)
    start, mode = ("LOGICAL 0/0", "database") if logical else (position, "true")
    connection = socket.socket(socket.AF_UNIX)
    connection.connect(node.host.path("sockets", f".s.PGSQL.{node.pg_port}"))
    send(b"", b"\0\3\0\0" + f"user\0postgres\0database\0app\0replication\0{mode}\0application_name\0{name}\0\0".encode())
    threading.Thread(target=serve, daemon=True).start()
    wait_served(node, name)


def receive(node, name):
    return stream(node, name, "pg_receivewal", "--no-loop", "-D", node.cluster.client.mkdir(name))


def restart_cleanly(cluster, primary, names):
    order(cluster.witnesses[0], "restart", primary.name, names=names, logs=primary)
    if cluster.wait_settled() is not primary or primary.value("SELECT count(*) FROM carts", database="app") != "100":
        raise Failure("the restart has not kept the primary and its unlogged table")


def has_shutdown_checkpoint(cluster, name):
    for path in glob.glob(cluster.client.path(name, "*.partial")):
        os.rename(path, path.removesuffix(".partial"))
    newest = max(glob.glob(cluster.client.path(name, "0" * 7 + "?" * 17)))
    return "CHECKPOINT_SHUTDOWN" in cluster.client.run([os.path.join(cluster.pg, "pg_waldump"), newest], check=False).stdout


@scenario(durability=(), bare=BARE, root=True)
def clients_hold_up_stop(stage, note):
    """replication clients that lag, freeze or copy slowly are ended and named; a healthy one gets the last WAL"""
    cluster = found(stage, "wal_keep_size = 100MB\n")
    cluster.client.mkdir("out")
    usual_ms = switch(cluster)
    primary = cluster.primary()
    capture_and_lag(primary, "capture")
    clients = [receive(primary, "healthy")]
    held_ms = switch(cluster, ["capture_slot"])
    note(f"the stop took {held_ms} ms with the client that lags, and {usual_ms} ms without")
    if held_ms > usual_ms + LAGGING_MS or not has_shutdown_checkpoint(cluster, "healthy"):
        raise Failure(f"the stop took {held_ms} ms, or pg_receivewal lacks the shutdown checkpoint")

    primary = cluster.primary()
    primary.sql(CARTS, database="app")
    clients += [receive(primary, "congested"), receive(primary, "second"),
                stream(primary, "copier", "pg_basebackup", "-c", "fast", "-X", "none", "-D", cluster.client.path("out", "copy"),
                       "--max-rate=8M")]
    for client in (clients[-3], clients[-1]):
        client.send_signal(signal.SIGSTOP)
    primary.sql(MUCH_WAL, timeout_s=WAIT_S)
    clients.append(receive(primary, "frozen"))
    wait_for("the others to catch up", lambda: primary.value(
        "SELECT count(*) FROM pg_stat_replication WHERE sent_lsn >= pg_current_wal_flush_lsn() - 8192") == "3", WAIT_S, 0.2)
    wait_for("the backup to be stuck", lambda: primary.sql(
        "SELECT 1 FROM pg_stat_activity WHERE application_name = 'copier' AND wait_event = 'ClientWrite'"), WAIT_S, 0.2)
    clients[-1].send_signal(signal.SIGSTOP)
    restart_cleanly(cluster, primary, ["congested", "frozen"])
    if not has_shutdown_checkpoint(cluster, "second"):
        raise Failure("the healthy pg_receivewal lacks the shutdown checkpoint")

    capture_and_lag(primary, "third")
    capture_and_lag(primary, "segments", logical=False)
    primary.stop_daemon(signal.SIGPWR)
    check_logged(primary, ["third_slot", "segments_slot"])
    if primary.host.count_in("command=fence", "daemon.log") or cluster.wait_primary(not_node=primary) is primary:
        raise Failure("the host's shutdown has not handed over")
    primary.boot()
    cluster.wait_settled()
    for client in clients:
        client.kill()


@scenario(durability=(), bare=BARE, root=True)
def processes_hold_up_stop(stage, note):
    """a program, a dead client, suspended processes and archive_command: the restart is clean, and the switchover works"""
    cluster = found(stage, "archive_mode = on\narchive_command = 'test ! -e ../hangs || sleep 1000'\n")
    primary = cluster.primary()
    primary.sql(CARTS, database="app")
    run_session(primary, "COPY carts FROM PROGRAM 'trap \"\" TERM INT; sleep 1000'")
    client, _ = run_session(primary, "COPY (SELECT repeat('x', 1000) FROM generate_series(1, 1e7)) TO STDOUT")
    client.send_signal(signal.SIGSTOP)
    _, session = run_session(primary, "SELECT pg_sleep(1000)")
    checkpointer = process_of(primary, "checkpointer")
    for pid in (session, checkpointer):
        primary.host.signal(pid, signal.SIGSTOP)
    restart_cleanly(cluster, primary, ["COPY", str(session), str(checkpointer)])
    client.kill()

    primary.host.mkdir("hangs")
    primary.pass_wal(1)
    restart_cleanly(cluster, primary, ["archive_command"])
    wait_for("status to name archive_command", lambda: "does not return" in primary.status_text(), WAIT_S, 1)
    note(f"with archive_command, the stop took {switch(cluster, ['archive_command'])} ms")
    os.rmdir(primary.host.path("hangs"))

    standby = primary
    _, session = run_session(standby, "SELECT pg_sleep(1000)")
    standby.host.signal(session, signal.SIGSTOP)
    standby.configure(repmgrd_service_stop_command=f"kill {standby.daemon.pid}")
    order(standby, "node", "service", "--action=stop", names=[str(session)])
    if standby.postgres_pids():
        raise Failure("node service has left processes of the server")
    standby.start_daemon()
    cluster.wait_settled()


@scenario(durability=(), bare=BARE, root=True)
def extension_holds_up_stop(stage, note):
    """a worker and a session ignore SIGTERM: the switchover completes, and the restart says that it was a crash"""
    cluster = found(stage)
    primary = cluster.primary()
    library = install_guest(stage, primary)
    primary.sql(f"{CARTS}; SELECT guest_start_worker('{library}', 'SELECT guest_hang()')", database="app")
    wait_for("the worker", lambda: primary.sql("SELECT 1 FROM pg_stat_activity WHERE backend_type = 'guest'"), WAIT_S, 0.1)
    primary.sql("CREATE TABLE last AS SELECT 7", database="app")
    note(f"the stop took {switch(cluster, ['(guest) did not end'])} ms")
    primary = cluster.primary()
    primary.sql("TABLE last", database="app")

    _, session = run_session(primary, "SELECT guest_hang()")
    order(primary, "restart", status=5, names=[str(session), "unlogged tables are empty"])
    if cluster.wait_settled() is not primary:
        raise Failure("the restart has ended in a failover")


@scenario(durability=(), bare=BARE, root=True)
def commands_hold_up_promotion(stage, note):
    """recovery_end_command hangs or is missing, and archive_cleanup_command hangs: the only standby is promoted"""
    cluster = found(stage, "archive_cleanup_command = 'test ! -e ../hangs || sleep 1000'\n")
    first, second = cluster.data_nodes
    set_end_command(second, "echo 'it ran' %r >../log/ended; sleep 1000")
    switch(cluster)
    check_logged(second, ["recovery_end_command"])
    if not second.host.count_in("it ran 0", "log", "ended") or second.host.count_in("timeout", "data", "postgresql.auto.conf"):
        raise Failure("the command has not run, or its limit is left in postgresql.auto.conf")

    set_end_command(first, "/missing/program")
    first.host.mkdir("hangs")
    second.sql("CREATE TABLE more (); CHECKPOINT", timeout_s=WAIT_S)
    end = second.value("SELECT pg_current_wal_flush_lsn()")
    wait_for("the replay", lambda: first.value(f"SELECT pg_last_wal_replay_lsn() >= '{end}'") == "t", WAIT_S, 0.1)
    first.host.start(first.psql("app") + ["-c", "CHECKPOINT"], "session.log", group="clients")
    if server_major() >= 15:
        wait_for("the cleanup", lambda: first.sql("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'ArchiveCleanupCommand'"),
                 WAIT_S, 0.1)
    token, begun_us = cluster.status()["primary"]["token"], second.host.kill()
    cluster.wait_primary(not_node=second, deadline_s=30)
    first.sql("CHECKPOINT", timeout_s=30)
    note(f"the new primary has written a checkpoint {(now_us() - begun_us) // 1000} ms after the loss")
    if cluster.status()["primary"]["token"] > token + 2:
        raise Failure("the first promotion has failed")
    os.rmdir(first.host.path("hangs"))
    second.boot()
    cluster.wait_settled(WAIT_S)


@scenario(durability=(), bare=BARE, root=True)
def lost_slot_holds_up_checkpoint(stage, _note):
    """the slots of a lost standby and of a frozen client are given up while their walsenders write: checkpoints end"""
    cluster = found(stage, "max_slot_wal_keep_size = 8MB\n")
    cluster.claim_tested = True  # it ends before the loss of the standby is known
    primary, standby = cluster.data_nodes
    primary.sql("SELECT pg_create_physical_replication_slot('frozen', true)")
    client = stream(primary, "frozen", "pg_receivewal", "--no-loop", "--slot=frozen", "-D", cluster.client.mkdir("frozen"))
    client.send_signal(signal.SIGSTOP)
    standby.host.cut([primary.host])
    standby.host.kill()
    primary.sql(f"SET synchronous_commit = local; {MUCH_WAL}", timeout_s=WAIT_S)
    primary.sql("CHECKPOINT", timeout_s=45)
    client.kill()
    if primary.sql("SELECT slot_name FROM pg_replication_slots WHERE active"):
        raise Failure("a walsender still holds its slot")
