"""The load of a case: writers whose rows the judges look for, and sessions that do what else applications do."""

import contextlib
import itertools
import signal
import threading

from acks import WRITER_SPAN, Client, Row, Writer, acknowledged
from session import Session
from shell import Failure, now_us

PAUSE_MS = {"none": 40, "light": 300, "trickle": 40, "heavy": 8}  # between two rows of a writer
LIMIT_MS = 400      # for a writer's connection and answer
SESSION_S = 3
PREPARED_SERIAL = 20
SUBTRANSACTION_SERIAL = 21
SUBTRANSACTIONS = 70    # a backend caches 64. With more, a standby that starts accepts no connections until they have ended
GENERATION = 30     # the serial of the first writer that follows the load
DDL = ("CREATE TABLE IF NOT EXISTS scratch (id int)", "COPY scratch FROM PROGRAM 'seq 3000'", "CREATE INDEX ON scratch (id)",
       "VACUUM FULL bulk", "ALTER TABLE scratch ADD COLUMN IF NOT EXISTS more text DEFAULT 'x'", "TRUNCATE scratch",
       "VACUUM bulk", "DROP TABLE scratch")


class Clients:
    """With load = none, the writers rest except while the case wants to know whether a commit succeeds.

    serial: of the first writer. Later clients than those with serial 0 are slower, and do no chores.
    """

    def __init__(self, cluster, serial=0):
        case = cluster.case
        self.cluster = cluster
        self.names = {f"{node.host.address}:{node.pg_port}": node.name for node in cluster.data_nodes}
        self.idle = case["load"] == "none"
        timing = {"pause_ms": min(PAUSE_MS[case["load"]] * (5 if serial else 1), PAUSE_MS["light"]), "limit_ms": LIMIT_MS}
        self.main = Writer(cluster, serial, cluster.data_nodes, **timing)
        self.writers = [self.main, *(Writer(cluster, serial + node.number, [node], pinned=True, **timing)
                                     for node in cluster.data_nodes)]
        self.remote = [self.main]   # those that come through the network
        if cluster.pooler:
            pooled = Client(cluster.client, f"writer-pooled-{serial}", serial + 10)
            pooled.start_writer({"pooler": cluster.pooler.conninfo}, "--pause-ms", str(max(40, timing["pause_ms"])),
                                "--limit-ms", str(LIMIT_MS))
            self.writers.append(pooled)
            self.remote.append(pooled)
        self.prepared = []          # acknowledged rows of no writer: prepared transactions, subtransactions, and marks
        self.ending = threading.Event()
        chores = ((case["load"] == "heavy", self.update, 0.15, False),
                  (case["load.large_records"] == "yes", self.large_record, 1.5, False),
                  (case["load.ddl"] == "yes", self.ddl, 0.3, False),
                  (case["load.prepared"] == "yes", self.prepare, 0.2, False),
                  (case["load.subtransactions"] == "yes", self.subtransactions, 0.05, False),
                  (case["load.long_queries"] == "yes", self.long_query, 0.2, True))
        self.threads = [threading.Thread(target=self.repeat, args=chore, daemon=True)
                        for wanted, *chore in chores if wanted and not serial]
        for thread in self.threads:
            thread.start()

    def repeat(self, chore, pause_s, on_standby):
        """Runs a chore again and again on a server of the right kind. After an error it tries the next node."""
        turns = itertools.count()
        for node in itertools.cycle(self.cluster.data_nodes):
            if self.ending.wait(pause_s):
                return
            try:
                with Session(node, timeout_s=SESSION_S, name="chore") as session:
                    session.sql("SET lock_timeout = '300ms'")
                    while (session.value("SELECT pg_is_in_recovery()") == "t") == on_standby:
                        chore(session, next(turns))
                        if self.ending.wait(pause_s):
                            return
            except Failure:
                continue

    @staticmethod
    def update(session, turn):
        session.sql(f"UPDATE bulk SET turn = {turn}, filler = md5(filler) WHERE id % 10 = {turn % 10}")

    @staticmethod
    def large_record(session, turn):
        session.sql(f"SELECT pg_logical_emit_message(true, 'soak', repeat(repeat('x', 1000), {1100 + turn % 3 * 700}))")

    @staticmethod
    def ddl(session, turn):
        session.sql(DDL[turn % len(DDL)])

    @staticmethod
    def long_query(session, _turn):
        session.sql("SELECT count(*), pg_sleep(1.5) FROM bulk")

    @staticmethod
    def commit_prepared(session):
        for name, in session.sql("SELECT gid FROM pg_prepared_xacts"):
            session.sql(f"COMMIT PREPARED '{name}'")

    def prepare(self, session, turn):
        """One transaction is prepared at almost any time."""
        self.commit_prepared(session)
        number, sent_us = PREPARED_SERIAL * WRITER_SPAN + 1 + turn, now_us()
        timeline = session.value(f"BEGIN; INSERT INTO live_rows VALUES ({number}, {sent_us}, '{session.node.name}')"
                                 " RETURNING substr(pg_walfile_name(pg_current_wal_insert_lsn()), 1, 8);"
                                 f" PREPARE TRANSACTION '{number}'")
        if not session.warned:
            self.prepared.append(Row(number, sent_us, now_us(), "ok", session.node.name, "local", int(timeline, 16), "-"))

    def subtransactions(self, session, turn):
        """A transaction with many subtransactions stays open across a checkpoint, and a restartpoint of each standby."""
        first, sent_us, host = SUBTRANSACTION_SERIAL * WRITER_SPAN + 1 + turn * SUBTRANSACTIONS, now_us(), session.node.name
        numbers = range(first, first + SUBTRANSACTIONS)
        session.sql("BEGIN;" + "".join(f"SAVEPOINT s; INSERT INTO live_rows VALUES ({number}, {sent_us}, '{host}'); RELEASE s;"
                                       for number in numbers))
        timeline = session.value("CHECKPOINT; SELECT substr(pg_walfile_name(pg_current_wal_insert_lsn()), 1, 8)")
        self.ending.wait(0.2)
        for node in set(self.cluster.data_nodes) - {session.node}:
            with contextlib.suppress(Failure):  # that node may be down
                node.sql("CHECKPOINT", timeout_s=1)
        self.ending.wait(1.5)
        session.sql("COMMIT")
        if not session.warned:  # the last row stands for the transaction
            self.prepared.append(Row(numbers[-1], sent_us, now_us(), "ok", host, "local", int(timeline, 16), "-"))

    def hold_all(self):
        for writer in self.writers:
            writer.process.send_signal(signal.SIGSTOP)

    def rest(self):
        if self.idle:
            self.hold_all()

    def wake(self):
        for writer in self.writers:
            writer.process.send_signal(signal.SIGCONT)

    def watch_servers(self):
        """After an event. The writer that tries all nodes would make each standby fork fifty times a second."""
        for writer in self.writers:
            writer.process.send_signal(signal.SIGSTOP if writer is self.main else signal.SIGCONT)

    def acks(self):
        """All acknowledged rows. `host` is the node, also for a row that came through the pooler."""
        return [row._replace(host=self.names[row.server]) if row.host == "pooler" else row
                for writer in self.writers for row in acknowledged(writer.rows())] + self.prepared

    def stop(self):
        self.ending.set()
        self.wake()
        for writer in self.writers:
            writer.stop()
        for thread in self.threads:
            thread.join()
