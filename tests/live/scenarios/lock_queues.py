"""Status names the transaction behind which sessions wait for locks, and is silent about waits that are ordinary."""

import contextlib
import os
import re

import named_problems
from acks import wait_caught_up
from checks import hold
from session import Session
from shell import Failure, stays, wait_for
from trial import scenario
from wal import is_well, new_cluster

BARE = "it locks tables, and compares the notes of status"
SHOWN_S = 30
QUIET_S = 9     # longer than a wait must last for the note
QUEUE = "lock_queue"
SECRET = "secret_of_a_client"
READ = f"SELECT count(*) AS {SECRET} FROM orders"
UPDATE = "UPDATE orders SET n = n + 1"
MIGRATION = "ALTER TABLE orders ADD CHECK (n >= 0)"


class Clients(contextlib.ExitStack):
    """Sessions of an ordinary user on one node."""

    def __init__(self, node):
        super().__init__()
        self.node = node
        self.waiting = []

    def open(self):
        return self.enter_context(Session(self.node, timeout_s=SHOWN_S, user="writer", name=SECRET))

    def hold(self, statement):
        session = self.open()
        session.sql(f"BEGIN; {statement}")
        return session

    def send(self, statement, count=1):
        for _ in range(count):
            self.waiting.append(session := self.open())
            session.send(b"Q", f"{statement}\0".encode())

    def queue(self, statement, count=1):
        """Returns when these statements wait for a lock."""
        self.send(statement, count)
        query = f"SELECT wait_event_type FROM pg_stat_activity WHERE pid = {self.waiting[-1].pid}"
        wait_for("a session to wait", lambda: self.node.value(query) == "Lock", SHOWN_S)

    def finish(self):
        """Each waiting statement succeeds."""
        while self.waiting:
            self.waiting.pop().answer()


def found(stage):
    cluster = new_cluster(stage, "max_prepared_transactions = 2\n")
    cluster.found()
    cluster.claim_tested = True
    primary = cluster.wait_settled()
    primary.sql("CREATE TABLE orders AS SELECT 0 AS n; ALTER TABLE orders OWNER TO writer", database="app")
    return primary, cluster.others(primary)[0], cluster.witnesses[0]


def paste(node, row):
    node.sql(re.search(r'run "(SELECT .*)" there', row["text"])[1])


@scenario(durability=(), root=True, bare=BARE)
def lock_queue(stage, note):
    """sessions wait for a table or a row: a note names the head of the queue, and its statement lets them go on"""
    primary, standby, witness = found(stage)
    with Clients(primary) as clients, Clients(standby) as readers:
        report = clients.hold(READ)
        clients.queue(MIGRATION)
        clients.queue(READ, 3)
        row = named_problems.wait(witness, QUEUE, primary, SHOWN_S, quotes=["4 sessions", f"process {report.pid},", "idle"])
        note(row["text"])
        is_well(witness)
        hold("no text of a client is shown", SECRET not in str(witness.status()))
        paste(primary, row)
        clients.finish()
        named_problems.wait_gone(witness, QUEUE, within_s=5)

        clients.hold(READ)
        clients.hold(READ)
        clients.queue(MIGRATION)
        clients.queue(READ, 2)
        paste(primary, named_problems.wait(witness, QUEUE, primary, SHOWN_S, quotes=["behind 2 transactions"]))
        clients.finish()

        editor = clients.hold(UPDATE)
        clients.queue(UPDATE, 20)
        paste(primary, named_problems.wait(witness, QUEUE, primary, SHOWN_S, quotes=["20 sessions", f"process {editor.pid},"]))
        clients.finish()

        owner = clients.hold("LOCK orders; PREPARE TRANSACTION 'lost'")
        wait_caught_up(primary.cluster, [standby])
        clients.queue(READ, 3)
        readers.queue(READ, 3)
        for node, head in ((primary, "a prepared transaction"), (standby, "replay")):
            row = named_problems.wait(witness, QUEUE, node, SHOWN_S, quotes=[f"behind {head}"])
            hold(f"no process is to be ended: {row}", "pg_terminate_backend" not in row["text"])
        owner.sql("ROLLBACK PREPARED 'lost'")
        clients.finish()
        readers.finish()
        named_problems.wait_gone(witness, QUEUE, within_s=5)


@scenario(durability=(), root=True, bare=BARE)
def lock_queue_takes_all(stage, note):
    """a queue behind a migration takes all connections: status offers the end of its head, and no failover or higher limit"""
    primary, _, witness = found(stage)
    with Clients(primary) as clients:
        report = clients.hold(READ)
        clients.queue(MIGRATION)
        with contextlib.suppress(Failure):
            clients.send(READ, int(primary.value("SHOW max_connections")))
        row = named_problems.wait(witness, "logins_fail", primary, SHOWN_S, quotes=[f"process {report.pid},"])
        note(row["text"])
        text = witness.status_text()
        hold(f"nothing else is offered: {text}", "standby promote" not in text and "max_connections" not in text)
        paste(primary, row)
        clients.finish()
    is_well(witness)


@scenario(durability=(), root=True, bare=BARE)
def lock_waits_are_ordinary(stage, _note):
    """advisory locks, index builds, two waiters, a busy row, or commits that wait for a standby: no process is blamed"""
    primary, standby, witness = found(stage)
    script = primary.host.path("update.sql")
    with open(script, "w", encoding="ascii") as file:
        file.write("BEGIN;\nUPDATE busy SET n = n + 1;\n\\sleep 20 ms\nCOMMIT;\n")
    primary.sql("; ".join(f"CREATE TABLE {name} AS SELECT 0 AS n; ALTER TABLE {name} OWNER TO writer"
                          for name in ("busy", "t0", "t1", "t2")), database="app")
    with Clients(primary) as clients:
        holder = clients.hold(f"SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SELECT pg_advisory_xact_lock(1); {UPDATE}")
        clients.queue("SELECT pg_advisory_xact_lock(1)", 4)
        for number in range(3):
            clients.queue(f"CREATE INDEX CONCURRENTLY ON t{number} (n)")
        clients.queue(UPDATE, 2)
        load = primary.host.start([os.path.join(primary.cluster.pg, "pgbench"), *primary.psql("app")[2:-2], "-n", "-c", "8",
                                   "-T", str(QUIET_S), "-f", script, "app"], "pgbench.log", group="clients")
        stays("status without the note", lambda: QUEUE not in named_problems.names(witness), QUIET_S, 0.5)
        hold("pgbench has succeeded", load.wait(SHOWN_S) == 0)
        holder.sql("COMMIT")
        clients.finish()

        primary.cluster.config_set("durability", "strict")
        standby.host.kill()
        clients.send(UPDATE)
        clients.queue(UPDATE, 4)
        named_problems.wait(witness, "commits_wait", primary, SHOWN_S)
        stays("status to end no process", lambda: "pg_terminate_backend" not in str(witness.status()), QUIET_S, 0.5)
        standby.boot()
        clients.finish()
