"""The fence module: what a primary without a lease may not say, and what may not end the wait for a standby."""

import os
import signal
import subprocess

import named_problems
from patience import COMMITS_WAIT
from scenarios.reads import MAKE_TABLE, LocalSessions
from shell import Failure, now_us, stays, wait_for
from trial import BOTH, scenario

ANSWER_S = 20
QUIET_S = 1     # so long an answer is waited for that must not come
WAITING = "SELECT pid FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
INSERT = "INSERT INTO once VALUES ({}) ON CONFLICT DO NOTHING"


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


@scenario(quick=True, durability=BOTH, root=True, fence_module="on")
def stale_read(trial):
    """a replaced primary thaws before its guard: open sessions get no row and no "committed", and new ones are refused"""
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


BARE = "it holds the only standby up, and the application of the installation would wait too"


@scenario(durability=None, bare=BARE, patient=COMMITS_WAIT)
def canceled_commit(stage, note):
    """a commit that waits for the standby is canceled or terminated: it stays hidden, and its repetition waits"""
    primary, receiver = found_with_stuck_standby(stage)
    session = interrupt_and_repeat(primary, receiver, 1, INSERT.format(1), "pg_cancel_backend")
    session.expect("INSERT 0 1")
    session.ask("SELECT 'goes on'", "goes on")
    session = interrupt_and_repeat(primary, receiver, 2, INSERT.format(2), "pg_terminate_backend")
    wait_for("the termination after the commit", lambda: not primary.sql(
        f"SELECT pid FROM pg_stat_activity WHERE pid = {session.pid}"), ANSWER_S)
    interrupt_and_repeat(primary, receiver, 3, "COMMIT PREPARED 'p'", "pg_cancel_backend").expect("COMMIT PREPARED")
    procedure = f"DO $$ BEGIN {INSERT.format(4)}; COMMIT; PERFORM pg_sleep(60); END $$"
    interrupt_and_repeat(primary, receiver, 4, procedure, None).expect("statement timeout")
    note("cancel, terminate, COMMIT PREPARED and a timeout in a procedure")


@scenario(durability=None, bare=BARE, patient=COMMITS_WAIT)
def shutdown_shows_no_commit(stage, note):
    """a fast shutdown ends the waits of commits that no standby has: no reader gets their rows"""
    primary, receiver = found_with_stuck_standby(stage)
    local = LocalSessions(primary, 0)
    try:
        primary.host.signal(receiver, signal.SIGSTOP)
        wait_waiting(primary, 8)
        confirmed = {int(row[0]) for row in primary.sql("SELECT id FROM read_rows", database="app")}
        primary.kill_postmaster(signal.SIGINT)
        local.wait_ended()
    finally:
        local.kill()
        primary.host.signal(receiver, signal.SIGCONT)
    if local.ids() - confirmed:
        raise Failure(f"readers got rows that no standby had: {sorted(local.ids() - confirmed)}")
    note(f"readers saw {len(local.ids())} rows")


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


@scenario(durability=None, bare=BARE, patient=COMMITS_WAIT)
def standbys_name(stage, note):
    """a program with the name of the synchronous standby confirms no commit, and status names it"""
    primary, receiver = found_with_stuck_standby(stage)
    cluster, name = primary.cluster, primary.cluster.data_nodes[1].name
    session = offer_confirmation(primary, receiver)
    named_problems.wait(primary, "standby_name_misused", quotes=[cluster.client.address])
    primary.host.signal(receiver, signal.SIGCONT)
    session.expect("INSERT 0 1")

    cluster.config_set("durability", "async")
    cluster.wait_settled()
    impostor = start_impostor(primary, name)
    wait_for("the program to stream", lambda: len(primary.sql(
        f"SELECT pid FROM pg_stat_replication WHERE application_name = '{name}' AND state = 'streaming'")) == 2, ANSWER_S)
    cluster.config_set("durability", "strict")
    wait_for("the end of the program", lambda: impostor.poll() is not None, ANSWER_S)
    wait_for("the module, not the daemon, to have ended it",
             lambda: primary.host.count_in("belongs to a synchronous standby", "log", "postgresql.log") == 2, ANSWER_S)
    note("refused when its stream began, and when its name became synchronous")
