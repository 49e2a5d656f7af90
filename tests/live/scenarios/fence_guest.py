"""The fence module beside other libraries and careless clients: it holds the wait for a standby, and nothing else."""

import signal

from checks import wait_says
from helpers.fence import (ANSWER_S, BARE, INSERT, WAITING, Session, daemons_conninfo, found_with_stuck_standby, install_guest,
                           signal_all, stay_silent, wait_module, wait_waiting)
from patience import COMMITS_WAIT
from releases import PATIENCE_S
from shell import Failure, wait_for
from trial import scenario


def call_after_a_commit(primary, number, function):
    session = Session(primary)
    session.ask(INSERT.format(number), "INSERT 0 1")
    session.ask(f"SELECT guest_{function}(), 'called'", "called")
    return session


def check_hidden(primary, number, *sessions):
    stay_silent("a commit that no standby has is answered", *sessions)
    if primary.sql(f"SELECT id FROM once WHERE id = {number}", database="app"):
        raise Failure(f"row {number} is visible, and no standby has it")


def cancel_in_vain(primary, receiver, session, number):
    primary.host.signal(receiver, signal.SIGSTOP)
    session.send(INSERT.format(number))
    wait_waiting(primary)
    for _ in range(2):
        primary.sql(f"SELECT pg_cancel_backend({session.pid})")
    check_hidden(primary, number, session)
    primary.host.signal(receiver, signal.SIGCONT)
    session.expect("INSERT 0 1")
    if session.answer() != "INSERT 0 1\n":
        raise Failure(f"a commit that the standby has came with {session.answer()!r}")


@scenario(durability=None, bare=BARE, patient=COMMITS_WAIT)
def guest_takes_signal(stage, note):
    """a library sets its own handler of cancels, or its own filter of the log: a waiting commit still cannot be canceled"""
    primary, receiver = found_with_stuck_standby(stage)
    install_guest(stage, primary)
    cancel_in_vain(primary, receiver, call_after_a_commit(primary, 1, "take_cancel"), 2)
    primary.sql("ALTER ROLE writer SET log_min_messages = panic; ALTER ROLE writer SET client_min_messages = error")
    session = call_after_a_commit(primary, 3, "take_log")
    cancel_in_vain(primary, receiver, session, 4)
    session.ask("SHOW log_min_messages", "panic")
    session = Session(primary)
    session.ask("CREATE TEMP TABLE t (id int PRIMARY KEY) ON COMMIT DELETE ROWS", "CREATE")
    session.ask("BEGIN; CREATE TEMP TABLE u (id int REFERENCES t); COMMIT", "unsupported ON COMMIT")
    session.ask("SHOW log_min_messages", "panic")
    if primary.host.count_in("unsupported ON COMMIT", "log", "postgresql.log"):
        raise Failure("the log has an error of a commit, against log_min_messages")
    note("also where nobody would get a warning")


@scenario(durability=None, bare=BARE, patient=COMMITS_WAIT)
def guest_borrows_signal(stage, _note):
    """a library saves and restores the handler of terminations: a fast shutdown still ends the wait of a commit"""
    primary, receiver = found_with_stuck_standby(stage)
    install_guest(stage, primary)
    session = call_after_a_commit(primary, 1, "borrow_terminate")
    primary.host.signal(receiver, signal.SIGSTOP)
    try:
        session.send(INSERT.format(2))
        wait_waiting(primary)
        primary.kill_postmaster(signal.SIGINT)
        wait_for("the shutdown to end the session", lambda: session.pid not in primary.postgres_pids(), 3)
        session.wait_ended()
    finally:
        primary.host.signal(receiver, signal.SIGCONT)
    if "INSERT" in session.answer():
        raise Failure(f"a commit that no standby had is answered: {session.answer()!r}")


@scenario(durability=None, bare=BARE, patient=COMMITS_WAIT)
def guest_ends_worker(stage, _note):
    """a library ends its worker, whose commit waits for the standby: the commit stays hidden, and readers get answers"""
    primary, receiver = found_with_stuck_standby(stage)
    path = install_guest(stage, primary)
    session = Session(primary)
    primary.host.signal(receiver, signal.SIGSTOP)
    session.ask(f"SELECT guest_start_worker('{path}', '{INSERT.format(1)}'), 'started'", "started")
    wait_waiting(primary)
    worker = int(primary.value(WAITING))
    session.ask("SELECT guest_end_worker(), pg_sleep(1), 'ended'", "ended")
    Session(primary).ask("SELECT 'rows', count(*) FROM once", "rows|0")
    primary.host.signal(receiver, signal.SIGCONT)
    wait_for("the end of the worker", lambda: worker not in primary.postgres_pids(), ANSWER_S)
    session.ask("SELECT 'rows', count(*) FROM once", "rows|1")


@scenario(durability=None, bare=BARE, patient=COMMITS_WAIT)
def postmaster_dies_unnoticed(stage, _note):
    """the postmaster's death ends the wait of a commit: a reader that has no signal of it yet does not get the row"""
    primary, receiver = found_with_stuck_standby(stage)
    install_guest(stage, primary)
    writer, reader = Session(primary), Session(primary)
    late = [primary.daemon.pid, *primary.guard_pids()]  # they would end the reader
    primary.host.signal(receiver, signal.SIGSTOP)
    try:
        writer.send(INSERT.format(1))
        wait_waiting(primary)
        reader.send(r"SELECT guest_outlive_postmaster()\; SELECT 'rows', count(*) FROM once")
        wait_for("the reader", lambda: primary.sql(
            f"SELECT pid FROM pg_stat_activity WHERE pid = {reader.pid} AND state = 'active'"), ANSWER_S)
        signal_all(primary, late, signal.SIGSTOP)
        primary.kill_postmaster(signal.SIGKILL)
        wait_for("an answer, or the end of the reader", reader.answer, ANSWER_S)
    finally:
        signal_all(primary, [*late, receiver], signal.SIGCONT)
    if "rows" in reader.answer():
        raise Failure(f"a reader has got {reader.answer()!r}")


@scenario(durability=None, bare="it founds a cluster whose server has no clients")
def worker_is_no_client(stage, _note):
    """primary register restarts a server for the module, though a background worker has a database and a user"""
    cluster = stage.new_cluster(1, 0, fence_module="on")
    cluster.claim_tested = True
    node = cluster.nodes[0]
    node.configure()
    cluster.initdb(node)
    node.sql(f"SELECT guest_start_worker('{install_guest(stage, node)}', 'SELECT')", database="app")
    wait_for("the worker", lambda: node.sql("SELECT usesysid FROM pg_stat_activity WHERE backend_type = 'guest'"), ANSWER_S)
    cluster.make_secret()
    node.start_daemon()
    cluster.wait_control(node)
    said = node.rmctl("primary", "register", timeout_s=PATIENCE_S).stderr
    if "was restarted" not in said:
        raise Failure(said)
    wait_module(node, "on")


@scenario(durability=None, bare=BARE, patient=COMMITS_WAIT)
def error_holds_no_signal(stage, _note):
    """COMMIT PREPARED fails behind a savepoint: timeouts, cancels and terminations work as before"""
    primary, _ = found_with_stuck_standby(stage)
    session = Session(primary)
    for function, words in ((None, "statement timeout"), ("pg_cancel_backend", "user request"),
                            ("pg_terminate_backend", "administrator command")):
        session.ask("ROLLBACK; BEGIN; SAVEPOINT a; COMMIT PREPARED 'x'; ROLLBACK TO a; SELECT 'back'", "back")
        session.send(f"SET statement_timeout = {0 if function else 200}; SELECT pg_sleep(60)")
        if function:
            wait_for("the statement to be interrupted", lambda function=function: primary.sql(
                f"SELECT {function}(pid) FROM pg_stat_activity WHERE pid = {session.pid} AND wait_event = 'PgSleep'"), ANSWER_S)
        session.expect(words)


@scenario(durability=None, bare=BARE, patient=COMMITS_WAIT)
def cancel_before_the_record(stage, _note):
    """a commit that waits for a lock can be canceled. One that waits for the standby drops the cancel, and goes on"""
    primary, receiver = found_with_stuck_standby(stage)
    first, timed, canceled = Session(primary), Session(primary), Session(primary)
    timed.ask("SET lock_timeout = 200", "SET")
    primary.host.signal(receiver, signal.SIGSTOP)
    first.send(rf"BEGIN\; {INSERT.format(1)}\; NOTIFY news\; COMMIT\; INSERT INTO once VALUES (2) RETURNING 'second'")
    wait_waiting(primary)
    timed.ask(rf"{INSERT.format(3)}\; NOTIFY news", "lock timeout")
    canceled.send(rf"{INSERT.format(4)}\; NOTIFY news")
    wait_for("a commit to wait for the lock of NOTIFY", lambda: primary.sql(
        "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'object'"), ANSWER_S)
    canceled.expect("user request")
    primary.sql(f"SELECT pg_cancel_backend({first.pid})")
    check_hidden(primary, 1, first)
    primary.host.signal(receiver, signal.SIGCONT)
    first.expect("second")
    timed.ask("SELECT array_agg(id ORDER BY id) FROM once", "{1,2}")


@scenario(durability=None, bare=BARE, patient=COMMITS_WAIT)
def shutdown_closes_the_fence(stage, _note):
    """a termination in a smart shutdown ends the wait of a commit: readers get nothing, and status promises no writes"""
    primary, receiver = found_with_stuck_standby(stage)
    writer, reader = Session(primary), Session(primary)
    watcher = Session(primary, daemons_conninfo(primary))
    primary.host.signal(receiver, signal.SIGSTOP)
    try:
        writer.send(INSERT.format(1))
        wait_waiting(primary)
        primary.daemon.send_signal(signal.SIGSTOP)  # it would make the shutdown a fast one
        primary.kill_postmaster(signal.SIGTERM)
        wait_for("the shutdown", lambda: primary.host.count_in("smart shutdown", "log", "postgresql.log"), ANSWER_S)
        primary.host.signal(writer.pid, signal.SIGTERM)
        writer.wait_ended()
        stay_silent("a reader has a commit that no standby has", reader.send("SELECT 'rows', count(*) FROM once"))
        watcher.ask("SHOW raftmgr.fence_output", "closed: unconfirmed commit")
        primary.daemon.send_signal(signal.SIGCONT)
        wait_says(primary, "ACCEPTS NO WRITES", deadline_s=ANSWER_S)
        reader.wait_ended()
    finally:
        primary.daemon.send_signal(signal.SIGCONT)
        primary.host.signal(receiver, signal.SIGCONT)
    if "rows" in reader.answer():
        raise Failure(f"a reader has got {reader.answer()!r}")
