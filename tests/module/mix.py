"""A seeded mix of commits, savepoints, procedures, cancels and timeouts, beside real extensions in any order.

Each round restarts the primary with other preloaded libraries. The other ones are loaded when a session first uses them.
Each step has one right answer, which is that of plain PostgreSQL, except that a commit cannot leave its wait for the standby.
"""

import random
import signal

from client import ANSWER_S, LOST, Client
from shell import Failure, wait_for

SESSIONS = 12   # in a round
STEPS = 16      # at most, in a session
HIDDEN_S = 0.15
RESTART_S = 120
CANCELED, TERMINATED, IN_BLOCK, DUPLICATE = "57014", "57P01", "25001", "23505"

PRELOADED = ["pg_stat_statements", "pg_cron"]
OPTIONAL = ["postgis-3", "postgres_fdw", "plpython3", "plperl"]

SCHEMA = """
CREATE EXTENSION postgis; CREATE EXTENSION pg_cron; CREATE EXTENSION pg_stat_statements; CREATE EXTENSION postgres_fdw;
CREATE EXTENSION plpython3u; CREATE EXTENSION plperl;
CREATE TABLE rows (id int PRIMARY KEY);
CREATE TABLE starts (at timestamptz);
CREATE SERVER self FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '{sockets}', port '{port}', dbname 'app');
CREATE USER MAPPING FOR writer SERVER self OPTIONS (user 'writer', password_required 'false');
CREATE FOREIGN TABLE far_rows (id int) SERVER self OPTIONS (table_name 'rows');
GRANT ALL ON rows, far_rows TO writer;
CREATE PROCEDURE by_plpgsql(id int, pause float8) LANGUAGE plpgsql AS $$
BEGIN INSERT INTO rows VALUES (-id); ROLLBACK; INSERT INTO rows VALUES (id); COMMIT; PERFORM pg_sleep(pause); END $$;
CREATE PROCEDURE by_python(id int, pause float8) LANGUAGE plpython3u AS $$
plpy.execute(f"INSERT INTO rows VALUES ({{-id}})"); plpy.rollback()
plpy.execute(f"INSERT INTO rows VALUES ({{id}})"); plpy.commit(); plpy.execute(f"SELECT pg_sleep({{pause}})") $$;
CREATE PROCEDURE by_perl(id int, pause float8) LANGUAGE plperl AS $$
spi_exec_query("INSERT INTO rows VALUES (-$_[0])"); spi_rollback();
spi_exec_query("INSERT INTO rows VALUES ($_[0])"); spi_commit(); spi_exec_query("SELECT pg_sleep($_[1])"); $$;
CREATE FUNCTION python_double(n int) RETURNS int LANGUAGE plpython3u AS 'return 2 * n';
CREATE FUNCTION perl_double(int) RETURNS int LANGUAGE plperl AS 'return 2 * $_[0]';
SELECT cron.schedule('@reboot', 'INSERT INTO starts VALUES (now())');
"""

USES = {
    "SELECT ST_AsText(ST_Point(1, 2))": "POINT(1 2)",
    "SELECT ST_Area(ST_Intersection(ST_MakeEnvelope(0, 0, 2, 2), ST_MakeEnvelope(1, 1, 3, 3)))": "1",
    "SELECT python_double(2)": "4",
    "SELECT perl_double(3)": "6",
    "SELECT count(*) > 0 FROM pg_stat_statements": "t",
    "SELECT count(*) FROM far_rows WHERE id < 0": "0",
}
PROCEDURES = ("by_plpgsql", "by_python", "by_perl")
SLEEP = "SELECT pg_sleep(100)"
GEOMETRY = "SELECT sum(ST_NPoints(ST_Buffer(ST_Point(n, n), n, 500))) FROM generate_series(1, 1000000) AS n"
FAILURES = {"COMMIT PREPARED 'none'": IN_BLOCK, "ROLLBACK PREPARED 'none'": IN_BLOCK, "VACUUM rows": IN_BLOCK,
            "INSERT INTO rows VALUES (-1), (-1)": DUPLICATE}


class Round:
    """The sessions of one seed, one after the other. `rows` has the ids that must be in the table."""

    def __init__(self, primary, seed, rows):
        self.primary = primary
        self.random = random.Random(seed)
        self.rows = rows
        self.steps = []
        self.admin = self.client = None

    def new_row(self):
        self.rows.append(len(self.rows) + 1)
        return self.rows[-1]

    def insert(self, table="rows"):
        return f"INSERT INTO {table} VALUES ({self.new_row()})"

    def wait_event(self, condition):
        query = f"SELECT count(*) FROM pg_stat_activity WHERE pid = {self.client.pid} AND {condition}"
        wait_for(f"{self.client.statement} to reach {condition}", lambda: self.admin.ask(query) == "1", ANSWER_S, 0.01)

    def terminate(self):
        self.admin.ask(f"SELECT pg_terminate_backend({self.client.pid})")

    def reconnect(self):
        if self.client:
            self.client.close()
        self.client = Client(self.primary, "writer")

    # --- steps ---

    def use(self, query=None):
        query = query or self.random.choice(list(USES))
        if self.client.ask(query) != USES[query]:
            raise Failure(f"{query} is not {USES[query]}")

    def commit(self):
        self.client.ask(self.insert())

    def foreign_commit(self):
        self.client.ask(f"BEGIN; {self.insert()}; {self.insert('far_rows')}; COMMIT")

    def procedure(self):
        self.client.ask(f"CALL {self.random.choice(PROCEDURES)}({self.new_row()}, 0)")

    def hush(self):
        self.client.ask(f"SET client_min_messages = {self.random.choice(('error', 'notice'))}")

    def savepoint(self):
        self.client.ask(f"BEGIN; {self.insert()}; SAVEPOINT a")
        self.client.ask(*self.random.choice(list(FAILURES.items())))
        self.client.ask("ROLLBACK TO a")
        self.random.choice((self.timeout, self.cancel))()
        self.client.ask("ROLLBACK TO a")
        self.use()
        self.client.ask("COMMIT")

    def timeout(self):
        self.client.ask(f"SET LOCAL statement_timeout = 300; {self.random.choice((SLEEP, SLEEP, GEOMETRY))}", CANCELED)

    def cancel(self):
        self.client.send(SLEEP)
        self.wait_event("wait_event = 'PgSleep'")
        self.client.cancel()
        self.client.expect(CANCELED)

    def termination(self):
        self.client.send(f"INSERT INTO rows VALUES (-1); {SLEEP}")
        self.wait_event("wait_event = 'PgSleep'")
        self.terminate()
        self.client.expect(TERMINATED, LOST)
        self.reconnect()

    def begin_commit(self):
        """Returns a statement whose commit makes one new row visible, and whether it goes on after that."""
        kind = self.random.choice(("statement", "block", "prepared", "procedure"))
        if kind == "procedure":
            return f"CALL {self.random.choice(PROCEDURES)}({self.new_row()}, 100)", True
        if kind == "statement":
            return self.insert(), False
        self.client.ask(f"BEGIN; {self.insert()}" + ("; PREPARE TRANSACTION 'mix'" if kind == "prepared" else ""))
        return "COMMIT PREPARED 'mix'" if kind == "prepared" else "COMMIT", False

    def held_commit(self):
        statement, goes_on = self.begin_commit()
        terminated = self.random.random() < 0.25
        receiver = int(self.primary.cluster.others(self.primary)[0].value("SELECT pid FROM pg_stat_wal_receiver"))
        self.client.notices.clear()
        self.primary.host.signal(receiver, signal.SIGSTOP)
        try:
            self.client.send(statement)
            self.wait_event("wait_event = 'SyncRep'")
            for _ in range(self.random.randint(0 if terminated else 1, 2)):
                self.client.cancel()
            if terminated:
                self.terminate()
            if self.client.has_word(HIDDEN_S) or self.admin.ask(f"SELECT id FROM rows WHERE id = {self.rows[-1]}"):
                raise Failure(f"{statement} has left its wait for the standby")
        finally:
            self.primary.host.signal(receiver, signal.SIGCONT)
        if terminated:
            self.client.expect(TERMINATED, LOST, "")
            wait_for("the termination", lambda: self.client.pid not in self.primary.postgres_pids(), ANSWER_S)
            self.reconnect()
            return
        # PL/Perl gives each error a code of its own.
        self.client.expect(*((CANCELED, "38000") if goes_on else ()))
        if self.client.notices:
            raise Failure(f"{statement} was confirmed, and came with {self.client.notices}")

    # --- the round ---

    def restart(self, libraries, log_level="warning"):
        self.primary.sql(f"ALTER SYSTEM SET shared_preload_libraries = {', '.join(map(repr, libraries))}")
        self.primary.sql(f"ALTER ROLE writer SET log_min_messages = {log_level}")
        self.primary.rmctl("restart", timeout_s=RESTART_S)
        if self.primary.cluster.wait_settled() is not self.primary:
            raise Failure("the restart has moved the primary")

    def load_each_late(self):
        """Whatever the seed is, each library is once loaded between a commit and the signals."""
        self.admin = Client(self.primary, "postgres")
        for query in USES:
            self.reconnect()
            self.commit()
            self.use(query)
            self.timeout()
            self.cancel()
            self.held_commit()
        self.client.close()
        self.admin.close()

    def play(self):
        libraries = PRELOADED + [name for name in OPTIONAL if self.random.random() < 0.25]
        self.random.shuffle(libraries)
        starts = int(self.primary.value("SELECT count(*) FROM starts", database="app"))
        self.restart(libraries, self.random.choice(("warning", "error")))
        self.admin = Client(self.primary, "postgres")
        wait_for("the job of pg_cron", lambda: int(self.admin.ask("SELECT count(*) FROM starts")) > starts, 4 * ANSWER_S)
        weights = {self.use: 6, self.commit: 3, self.foreign_commit: 1, self.procedure: 2, self.hush: 1, self.savepoint: 1,
                   self.timeout: 2, self.cancel: 2, self.termination: 0.3, self.held_commit: 3}
        try:
            for _ in range(SESSIONS):
                self.reconnect()
                self.steps = []
                for step in self.random.choices(list(weights), list(weights.values()), k=self.random.randint(4, STEPS)):
                    self.steps.append(step.__name__)
                    step()
        except Failure as failure:
            raise Failure(f"{failure}\npreloaded: {' '.join(libraries)}; the session: {' '.join(self.steps)}") from failure
        self.client.close()
        self.admin.close()


def check_rows(node, rows):
    def complete():
        found = [int(row) for row, in node.sql("SELECT id FROM rows ORDER BY id", database="app")]
        if found != rows:
            raise Failure(f"{node.name} is wrong about the rows {sorted(set(found) ^ set(rows))}")
        return True
    wait_for(f"the committed rows on {node.name}", complete, ANSWER_S)


def play(primary, seeds):
    """Returns a summary."""
    rows = []
    primary.write_local_conf("cron.database_name = app\ncron.use_background_workers = on\n")
    opening = Round(primary, 0, rows)
    opening.restart(PRELOADED)
    primary.sql(SCHEMA.format(sockets=primary.host.path("sockets"), port=primary.pg_port), database="app", timeout_s=RESTART_S)
    opening.load_each_late()
    for seed in seeds:
        try:
            Round(primary, seed, rows).play()
            for node in primary.cluster.data_nodes:
                check_rows(node, rows)
        except Failure as failure:
            raise Failure(f"seed {seed}: {failure}") from failure
    extensions = primary.value("SELECT string_agg(extname || ' ' || extversion, ', ' ORDER BY extname) FROM pg_extension",
                               database="app")
    return f"seeds {seeds[0]} to {seeds[-1]}: {len(seeds) * SESSIONS} sessions, {len(rows)} rows, with {extensions}"
