"""A primary whose fence is closed for want of a lease: who gets through, what waits where, and what status says."""

import contextlib
import os
import signal
import socket
import struct

import named_problems
from checks import wait_says
from cluster import server_major
from helpers.fence import (ANSWER_S, INSERT, QUIET_S, Session, check_refused, daemons_conninfo, found, install_guest, signal_all,
                           start_other_server, stay_silent, without_lease, writer_conninfo)
from shell import Failure, stays, wait_for
from trial import scenario

BARE = "the application of the installation would wait for the lease too"
NAMED = "application_name=raftmgr"
EXTENSION = "SELECT pid FROM pg_stat_activity WHERE wait_event = 'Extension'"


def answers(node, conninfo):
    return node.cluster.client.run([os.path.join(node.cluster.pg, "psql"), "-X", conninfo, "-c", "SELECT"], check=False,
                                   timeout_s=ANSWER_S).returncode == 0


@scenario(durability=None, root=True, bare=BARE)
def only_own_role_is_exempt(stage, note):
    """without a lease, raftmgr's role gets answers under raftmgr's name, and no other role does"""
    primary = found(stage)
    writer = f"{writer_conninfo(primary)} {NAMED}"
    superuser = f"host={primary.host.path('sockets')} port={primary.pg_port} user=postgres dbname=app {NAMED}"
    primary.sql("GRANT repmgr TO writer; ALTER ROLE writer IN DATABASE repmgr SET role = repmgr")
    claims = [writer, f"{writer} options=-crole=repmgr", f"{writer} dbname=repmgr", superuser, daemons_conninfo(primary, "psql")]
    sessions = [Session(primary, conninfo) for conninfo in claims]
    sessions[0].ask("SET ROLE repmgr", "SET")
    with without_lease(primary):
        stay_silent("a primary without a lease has answered", *[session.send("SELECT 'late'") for session in sessions])
        for conninfo in claims:
            check_refused(primary, conninfo)
        Session(primary, daemons_conninfo(primary)).ask("SHOW raftmgr.fence_output", "closed: no lease")
        primary.daemon.send_signal(signal.SIGSTOP)
        try:
            os.remove(primary.host.path("run", "fence-role"))  # a daemon of version 0.2.0 writes none
            check_refused(primary, writer)
            if not answers(primary, daemons_conninfo(primary)):
                raise Failure("a daemon that has not named its role is locked out")
        finally:
            primary.daemon.send_signal(signal.SIGCONT)
    for session in sessions:
        session.expect("late")
    note("neither by SET ROLE, nor by an option, nor as a superuser")


@scenario(durability=None, root=True, bare=BARE)
def closed_fence_is_told(stage, _note):
    """status says that the fence is closed and why, and promises writes again when it is open"""
    primary = found(stage)
    with without_lease(primary):
        named_problems.wait(primary, "fence_closed")
        if primary.ask("status")["writable"]:
            raise Failure(primary.status_text())
    wait_says(primary, "The cluster accepts writes", deadline_s=ANSWER_S)
    if "fence_closed" in named_problems.names(primary):
        raise Failure(primary.status_text())


@scenario(durability=None, root=True, bare=BARE)
def lease_before_foreign_commit(stage, note):
    """transactions with a local and a foreign row wait for the lease, and are canceled: neither row is committed"""
    primary = found(stage)
    other = start_other_server(primary.cluster)
    primary.sql("CREATE EXTENSION postgres_fdw; CREATE SERVER other FOREIGN DATA WRAPPER postgres_fdw OPTIONS"
                f" (host '{other.host.address}', port '{other.pg_port}', dbname 'app');"
                " CREATE USER MAPPING FOR writer SERVER other OPTIONS (user 'writer', password_required 'false');"
                " CREATE FOREIGN TABLE far (id int) SERVER other; GRANT ALL ON far TO writer", database="app")
    block, long_block, statement, procedure = sessions = [Session(primary) for _ in range(4)]
    block.ask(f"BEGIN; {INSERT.format(1)}; INSERT INTO far VALUES (1); SELECT 'open'", "open")
    long_block.ask(f"BEGIN; DO $$ BEGIN FOR i IN 100..2100 LOOP {INSERT.format('i')}; END LOOP; END $$;"
                   " INSERT INTO far VALUES (2); SELECT 'open'", "open")
    watcher = Session(primary, daemons_conninfo(primary))
    with without_lease(primary):
        block.send("COMMIT")
        long_block.send("COMMIT")
        statement.send(f"WITH near AS ({INSERT.format(3)}) INSERT INTO far VALUES (3)")
        procedure.send(f"DO $$ BEGIN {INSERT.format(4)}; INSERT INTO far VALUES (4); COMMIT; END $$")

        def all_wait():
            watcher.ask(f"SELECT count(*), 'wait' FROM ({EXTENSION} AND backend_xid IS NOT NULL) AS w", "wait")
            return watcher.answer().startswith("4|")
        wait_for("the commits to wait for the lease", all_wait, ANSWER_S)
        signal_all(primary, [session.pid for session in sessions], signal.SIGINT)
        stay_silent("a primary without a lease has answered", *sessions)
    for session in sessions:
        session.expect("user request")
    rows = other.sql("TABLE far", database="app"), primary.sql("TABLE once", database="app")
    if any(rows):
        raise Failure(f"of canceled transactions, the other server and the primary have {rows}")
    block.ask(f"BEGIN; {INSERT.format(1)}; INSERT INTO far VALUES (1); COMMIT; SELECT 'rows', count(*) FROM far", "rows|1")
    note("in a block, a long block, one statement and a procedure")


@scenario(durability=None, root=True, bare=BARE)
def session_ends_without_lease(stage, _note):
    """a session with a temporary table is terminated while there is no lease: it ends, and so holds up no shutdown"""
    primary = found(stage)
    session = Session(primary)
    session.ask("CREATE TEMP TABLE t ()", "CREATE")
    with without_lease(primary):
        primary.host.signal(session.pid, signal.SIGTERM)
        wait_for("the end of the session", lambda: session.pid not in primary.postgres_pids(), ANSWER_S / 2)


def allow_decoding(node):
    with open(os.path.join(node.data, "postgresql.conf"), "a", encoding="utf-8") as file:
        file.write("wal_level = logical\nwal_sender_timeout = 10min\n")


@scenario(durability=None, root=True, bare=BARE)
def shutdown_without_lease(stage, _note):
    """a fast shutdown while there is no lease ends a worker with its own signal handler, and a logical walsender"""
    primary = found(stage, allow_decoding)
    path = install_guest(stage, primary)
    primary.sql("SELECT pg_create_logical_replication_slot('changes', 'test_decoding')", database="app")
    primary.host.start([os.path.join(primary.cluster.pg, "pg_recvlogical"), "--start", "--no-loop", "--slot=changes", "-f", "-",
                        "-d", f"host={primary.host.path('sockets')} port={primary.pg_port} user=postgres dbname=app"],
                       "changes.log")
    sender = int(wait_for("the walsender", lambda: primary.sql(
        "SELECT pid FROM pg_stat_replication WHERE application_name = 'pg_recvlogical' AND state = 'streaming'"), ANSWER_S)[0][0])
    session, watcher = Session(primary), Session(primary, daemons_conninfo(primary))
    with without_lease(primary):
        session.send(f"SELECT guest_start_worker('{path}', '{INSERT.format(1)} -- own handler')")

        def waiting_worker():
            watcher.ask(f"SELECT ({EXTENSION} AND backend_type = 'guest'), 'waits'", "waits")
            return watcher.answer().split("|")[0]
        worker = int(wait_for("the worker to wait for the lease", waiting_worker, ANSWER_S))
        primary.daemon.send_signal(signal.SIGSTOP)  # it would go on to an immediate shutdown
        try:
            primary.kill_postmaster(signal.SIGINT)
            wait_for("the end of the worker", lambda: worker not in primary.postgres_pids(), ANSWER_S / 2)
            wait_for("the end of the walsender", lambda: sender not in primary.postgres_pids(), ANSWER_S)
        finally:
            primary.daemon.send_signal(signal.SIGCONT)


@contextlib.contextmanager
def session_of_protocol_2(node):
    with socket.socket(socket.AF_UNIX) as stream:
        stream.settimeout(ANSWER_S)
        stream.connect(node.host.path("sockets", f".s.PGSQL.{node.pg_port}"))
        stream.sendall(struct.pack("!II64s32s192x", 296, 2 << 16, b"app", b"writer"))
        received = b""
        while not received.endswith(b"Z"):
            more = stream.recv(4096)
            if not more:
                raise Failure(f"a login with protocol 2 got {received!r}")
            received += more
        yield stream


@scenario(durability=None, root=True, bare=BARE)
def side_channels_are_closed(stage, _note):
    """without a lease no notification leaves, and on PostgreSQL 13 no row of a COPY with protocol 2"""
    primary = found(stage)
    listener, notifier = Session(primary), Session(primary)
    listener.ask("LISTEN news", "LISTEN")
    with contextlib.ExitStack() as stack:
        stream = stack.enter_context(session_of_protocol_2(primary)) if server_major() == 13 else None
        with without_lease(primary):
            stay_silent("a NOTIFY is answered", notifier.send("NOTIFY news"))
            stay_silent("a notification has left", listener.send(""))
            if stream:
                stream.sendall(b"QCOPY (SELECT generate_series(1, 100000)) TO STDOUT\0")
                stream.setblocking(False)
                stays("silence with protocol 2", lambda: not has_bytes(stream), QUIET_S)
        listener.expect('notification "news"')
        if stream:
            wait_for("the rows of the COPY", lambda: has_bytes(stream), ANSWER_S)


def has_bytes(stream):
    try:
        return bool(stream.recv(1, socket.MSG_PEEK))
    except BlockingIOError:
        return False
