"""Helpers for scenarios that test the fence module."""

import contextlib
import os
import shutil
import signal
import subprocess

from cluster import server_major
from helpers.sessions import MAKE_TABLE
from releases import PATIENCE_S
from shell import Failure, now_us, stays, wait_for

ANSWER_S = 20
QUIET_S = 1     # so long an answer is waited for that must not come
WAITING = "SELECT pid FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
INSERT = "INSERT INTO once VALUES ({}) ON CONFLICT DO NOTHING"
BARE = "it holds the only standby up, and the application of the installation would wait too"
FUNCTIONS = ("take_cancel()", "borrow_terminate()", "take_log()", "start_worker(text, text)", "end_worker()",
             "outlive_postmaster()", "hang()")
LIBRARIES = "shared_preload_libraries"


def writer_conninfo(node):
    return f"host={node.host.address} port={node.pg_port} user=writer dbname=app sslmode=disable"


def daemons_conninfo(node, name="raftmgr"):
    return f"{node.conninfo} password={node.cluster.password} application_name={name}"


class Session:
    """An open connection from the clients' host."""

    serial = 0

    def __init__(self, node, conninfo=None):
        host = node.cluster.client
        Session.serial += 1
        self.path = host.path(f"session-{Session.serial}.log")
        argv = [os.path.join(node.cluster.pg, "psql"), "-XAt", conninfo or writer_conninfo(node)]
        with open(self.path, "wb") as output:
            self.process = subprocess.Popen(  # pylint: disable=consider-using-with
                host.wrap(argv, "clients"), stdin=subprocess.PIPE, stdout=output, stderr=output, cwd=host.directory,
                env=host.environment(), start_new_session=True, bufsize=0)
        host.children.append(self.process)
        self.begin = 0
        self.ask("SELECT pg_backend_pid(), 'ready'", "ready")
        self.pid = int(self.answer().split("|")[0])

    def send(self, statement):
        self.begin = os.path.getsize(self.path)
        self.process.stdin.write(statement.encode() + b";\n")
        return self

    def answer(self):
        """What has come since the last statement."""
        with open(self.path, encoding="utf-8", errors="replace") as file:
            file.seek(self.begin)
            return file.read()

    def expect(self, words):
        def has_come():
            if words not in self.answer():
                raise Failure(f"the answer is {self.answer()!r}")
            return True
        wait_for(f"the answer {words!r}", has_come, ANSWER_S)

    def ask(self, statement, words):
        self.send(statement).expect(words)

    def wait_ended(self):
        wait_for("the end of the session", lambda: self.process.poll() is not None, ANSWER_S)


def stay_silent(what, *sessions):
    def silent():
        for session in sessions:
            if session.answer():
                raise Failure(f"{what}: {session.answer()[:200]!r}")
        return True
    stays("silence", silent, QUIET_S)


def module_states(node):
    return {member["node_name"]: member["fence_module"] for member in node.ask("status")["members"]
            if member["kind"] == "data"}


def wait_module(node, state):
    def shown():
        if module_states(node)[node.name] != state:
            raise Failure(f"status shows {module_states(node)}")
        return True
    wait_for(f"the fence module of {node.name} to be {state}", shown, ANSWER_S)


def signal_all(node, pids, number):
    for pid in pids:
        node.host.signal(pid, number)


def check_refused(node, conninfo=None):
    argv = [os.path.join(node.cluster.pg, "psql"), "-X", conninfo or writer_conninfo(node), "-c", "SELECT"]
    said = node.cluster.client.run(argv, check=False, timeout_s=ANSWER_S).stderr
    if "has no lease" not in said and "Connection refused" not in said:
        raise Failure(f"{node.name} has no lease, and told a new connection: {said!r}")


def thaw_and_read(trial):
    """Thaws a replaced primary before its guard, and fails if any session gets an answer."""
    old = trial.primary
    old.sql("DROP TABLE IF EXISTS owner; CREATE TABLE owner AS SELECT 'old' AS name; GRANT ALL ON owner TO writer",
            database="app")
    read, in_transaction, many, copy, write = sessions = [Session(old) for _ in range(5)]
    in_transaction.ask("BEGIN", "BEGIN")
    write.ask("SET synchronous_commit = local", "SET")
    late = [old.daemon.pid, *old.guard_pids()]
    trial.fault(old.host.freeze())
    signal_all(old, late, signal.SIGSTOP)
    try:
        trial.failover().sql("UPDATE owner SET name = 'new'", database="app")
        read.send("TABLE owner")
        in_transaction.send("TABLE owner")
        many.send("SELECT name FROM owner, generate_series(1, 100000)")
        copy.send("COPY (SELECT repeat(name, 10000) FROM owner, generate_series(1, 3)) TO STDOUT")
        write.send("UPDATE owner SET name = 'old, and lost'")  # a reader may come after it
        old.host.thaw()
        stay_silent("the replaced primary has answered", *sessions)
        check_refused(old)
    finally:
        old.host.thaw()
        signal_all(old, late, signal.SIGCONT)
    for session in sessions:
        session.wait_ended()
        if "old" in session.answer() or "UPDATE" in session.answer():
            raise Failure(f"the replaced primary has answered as it ended: {session.answer()[:200]!r}")


def found_with_stuck_standby(stage, module="on"):
    """Returns the primary, and the WAL receiver of its only standby. That is stopped, so commits wait."""
    def allow_prepared(node):
        with open(os.path.join(node.data, "postgresql.conf"), "a", encoding="utf-8") as file:
            file.write("max_prepared_transactions = 2\n")

    cluster = stage.new_cluster(fence_module=module, durability="strict")
    cluster.before_first_start = allow_prepared
    cluster.found()
    cluster.claim_tested = True  # a failover would take a minute
    primary, standby = cluster.data_nodes
    primary.sql(f"CREATE TABLE once (id int PRIMARY KEY); GRANT ALL ON once TO writer; {MAKE_TABLE}", database="app")
    return primary, int(standby.value("SELECT pid FROM pg_stat_wal_receiver"))


def wait_waiting(primary, count=1):
    return wait_for("commits to wait for the standby", lambda: len(primary.sql(WAITING)) >= count, ANSWER_S)


def interrupt_and_repeat(primary, receiver, number, statement, function):
    """Returns the session that was interrupted, after the standby has confirmed its commit."""
    first, second = Session(primary), Session(primary)
    if statement.startswith("COMMIT PREPARED"):
        first.ask(f"BEGIN; {INSERT.format(number)}; PREPARE TRANSACTION 'p'", "PREPARE")
    if not function:
        first.ask("SET statement_timeout = 500", "SET")
    primary.host.signal(receiver, signal.SIGSTOP)
    first.send(statement)
    wait_waiting(primary)
    if function:
        primary.sql(f"SELECT {function}(pid) FROM ({WAITING}) AS w")
    second.send(INSERT.format(number))
    stay_silent(f"{statement} was interrupted by {function or 'a timeout'}, and no standby has it", second, first)
    if primary.sql(f"SELECT id FROM once WHERE id = {number}", database="app"):
        raise Failure(f"the row of {statement} is visible, and no standby has it")
    primary.host.signal(receiver, signal.SIGCONT)
    second.expect("INSERT 0 0")
    return first


def start_impostor(primary, name):
    cluster = primary.cluster
    return cluster.client.start(
        ["env", f"PGPASSWORD={cluster.password}", os.path.join(cluster.pg, "pg_receivewal"), "--synchronous", "--no-loop",
         "-D", cluster.client.mkdir(f"wal-{now_us()}"), "-d", f"{primary.conninfo} application_name={name}"],
        "impostor.log", group="clients")


def offer_confirmation(primary, receiver):
    """Returns the session whose commit still waits, after a program with the standby's name has come and gone."""
    session = Session(primary)
    primary.host.signal(receiver, signal.SIGSTOP)
    session.send(INSERT.format(1))
    wait_waiting(primary)
    impostor = start_impostor(primary, primary.cluster.data_nodes[1].name.upper())
    wait_for("the end of the program", lambda: impostor.poll() is not None, ANSWER_S)
    stay_silent("a program has confirmed a commit in the standby's place", session)
    return session


def found(stage, before_first_start=None):
    """A primary that outlives its lease by far, and that nobody replaces meanwhile."""
    cluster = stage.new_cluster(fence_module="on", fence_module_grace="5min", durability="async")
    if before_first_start:
        cluster.before_first_start = before_first_start
    cluster.found()
    cluster.claim_tested = True
    primary = cluster.primary()
    primary.sql("CREATE TABLE once (id int PRIMARY KEY); GRANT ALL ON once TO writer", database="app")
    return primary


@contextlib.contextmanager
def without_lease(primary):
    """The other hosts are frozen meanwhile."""
    others = primary.cluster.others(primary)
    for node in others:
        node.host.freeze()
    try:
        wait_for("the lease to end", lambda: not primary.ask("status")["lease"]["valid"], ANSWER_S)
        yield
    finally:
        for node in others:
            node.host.thaw()


def start_other_server(cluster):
    other = cluster.stranger(9, "other")
    other.configure()
    cluster.initdb(other)
    other.sql("CREATE TABLE far (id int); GRANT ALL ON far TO writer", database="app")
    return other


def install_guest(stage, node):
    """Makes the functions of tests/module/guest.c. Returns the path of the library."""
    path = shutil.copy(os.path.join(stage.build, "bin", f"guest-{server_major()}.so"), node.cluster.bin)
    node.sql("; ".join(f"CREATE FUNCTION guest_{function} RETURNS void LANGUAGE c AS '{path}'" for function in FUNCTIONS),
             database="app")
    return path


def wait_closed(node):
    wait_for("the lease to end", lambda: not node.ask("status")["lease"]["valid"], ANSWER_S)


def restart(node, state, libraries, check=True):
    node.rmctl("restart", check=check, timeout_s=PATIENCE_S)
    wait_module(node, state)
    if node.sql(f"SELECT '<' || current_setting('{LIBRARIES}') || '>'") != [[f"<{libraries}>"]]:
        raise Failure(f"{LIBRARIES} is {node.sql(f'SHOW {LIBRARIES}')}, not {libraries!r}")


def ask_for_module(node, value):
    node.configure(fence_module=value)
    node.daemon.send_signal(signal.SIGHUP)


def start_reader(primary, program, *arguments, options=""):
    """Returns the process of a replication client, once it streams."""
    cluster = primary.cluster
    process = cluster.client.start(
        ["env", f"PGPASSWORD={cluster.password}", os.path.join(cluster.pg, program), "--no-loop", *arguments,
         "-d", f"{primary.conninfo} application_name=reader {options}"], "reader.log", group="clients")
    wait_for(f"{program} to stream", lambda: reader_states(primary) == [["streaming"]], ANSWER_S)
    return process


def reader_states(primary):
    return primary.sql("SELECT state FROM pg_stat_replication WHERE application_name = 'reader'")
