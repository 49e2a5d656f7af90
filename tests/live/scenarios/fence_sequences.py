"""Sequences: a failover repeats no value that a committed transaction has drawn, and only such commits wait."""

import signal

from checks import hold
from helpers.fence import BARE, Session, found_with_stuck_standby, stay_silent, wait_waiting
from patience import COMMITS_WAIT, WRITES_ALONE
from session import Session as LocalSession
from shell import Failure
from trial import scenario

MANY_TABLES = 300   # more than the fast path of any version has locks for
SCHEMA = f"""
CREATE SEQUENCE invoice; CREATE SEQUENCE cached CACHE 5; CREATE SEQUENCE settled;
CREATE UNLOGGED TABLE scratch (id int);
CREATE TABLE counted (id int GENERATED ALWAYS AS IDENTITY, name text UNIQUE NOT NULL); INSERT INTO counted (name) VALUES ('taken');
CREATE FUNCTION draw() RETURNS bigint LANGUAGE plpgsql AS $$BEGIN RETURN nextval('invoice'); END$$;
CREATE FUNCTION draw_in_vain() RETURNS bigint LANGUAGE plpgsql AS $$
BEGIN INSERT INTO counted (name) VALUES (NULL); EXCEPTION WHEN not_null_violation THEN RETURN lastval(); END$$;
DO $$BEGIN FOR n IN 1..{MANY_TABLES} LOOP EXECUTE format('CREATE TABLE many_%s ()', n); END LOOP; END$$;
GRANT ALL ON ALL SEQUENCES IN SCHEMA public TO writer; GRANT ALL ON ALL TABLES IN SCHEMA public TO writer
"""
LOCK_MANY = f"LOCK {', '.join(f'many_{n + 1}' for n in range(MANY_TABLES))} IN ACCESS SHARE MODE"
# psql sends a line with "\;" as one query.
WAITING = (
    "SELECT nextval('invoice')",
    "SELECT draw()",
    "SELECT nextval('cached')",
    "INSERT INTO scratch VALUES (nextval('invoice'))",
    "INSERT INTO counted (name) VALUES ('taken') ON CONFLICT DO NOTHING",
    "SELECT draw_in_vain()",
    r"BEGIN\; SAVEPOINT a\; SELECT nextval('invoice')\; ROLLBACK TO a\; COMMIT",
    rf"BEGIN\; {LOCK_MANY}\; SELECT nextval('invoice')\; COMMIT",
)
PASSING = (
    "SELECT nextval('settled')",
    "SELECT last_value FROM invoice",
    "INSERT INTO scratch VALUES (1)",
    "INSERT INTO passing DEFAULT VALUES",
    "UPDATE counted SET name = name WHERE false",
    r"BEGIN\; SELECT nextval('invoice')\; ROLLBACK\; SELECT",
    r"BEGIN\; SAVEPOINT a\; SELECT last_value FROM invoice\; ROLLBACK TO a\; COMMIT\; SELECT",
    r"SET synchronous_commit = off\; SELECT nextval('invoice')",
    r"SET synchronous_commit = local\; SELECT nextval('invoice')",
)


@scenario(durability=(), root=True, bare="the application of the installation would wait for the standby too",
          patient=WRITES_ALONE)
def sequence_cut_off(stage, note):
    """the next primary repeats no value that a client has committed while the primary was cut off"""
    cluster = stage.cluster = stage.new_cluster()
    cluster.found()
    first, second = cluster.data_nodes
    first.sql("CREATE SEQUENCE invoice", database="app")
    committed = []
    with LocalSession(first) as opener, LocalSession(first, timeout_s=1) as client:
        committed.append(int(client.value("SELECT nextval('invoice')")))
        first.host.cut([node.host for node in cluster.others(first)])
        opener.sql("BEGIN; SELECT nextval('invoice') FROM generate_series(1, 40)")  # this writes the next record
        try:
            for _ in range(5):
                committed.append(int(client.value("SELECT nextval('invoice')")))
        except Failure as failure:
            note(f"the client has waited: {failure}")
        first.host.kill()
    cluster.wait_primary(not_node=first)
    first.host.heal()
    first.boot()
    cluster.wait_settled()
    drawn = int(second.value("SELECT nextval('invoice')", database="app"))
    hold(f"the new primary's value {drawn} lies beyond the committed ones, {committed}", drawn > max(committed))


@scenario(durability=None, bare=BARE, patient=COMMITS_WAIT)
def sequence_waits(stage, _note):
    """each way of drawing a value that the standby lacks makes the commit wait, and nothing else does"""
    primary, receiver = found_with_stuck_standby(stage)
    primary.sql(SCHEMA, database="app", timeout_s=60)
    waiting, passing = [Session(primary) for _ in WAITING], Session(primary)
    passing.ask(r"CREATE TEMPORARY TABLE passing (id serial)\; SELECT nextval('settled'), 'drawn'", "drawn")
    passing.ask("INSERT INTO passing DEFAULT VALUES", "INSERT")    # the first one may prune the catalog, which writes WAL
    waiting[1].ask("SELECT draw(), 'drawn'", "drawn")  # PL/pgSQL keeps its expression from now on
    primary.host.signal(receiver, signal.SIGSTOP)
    try:
        with LocalSession(primary) as opener:
            opener.sql("BEGIN; SELECT nextval('invoice'), nextval('counted_id_seq') FROM generate_series(1, 40);"
                       " SELECT nextval('cached'); ROLLBACK")
        for session, statement in zip(waiting, WAITING):
            session.send(statement)
        wait_waiting(primary, len(WAITING))
        for statement in PASSING:
            try:
                passing.ask(f"{statement}; SELECT 'done'", "done")
            except Failure as failure:
                state = primary.sql(f"SELECT state, wait_event, query FROM pg_stat_activity WHERE pid = {passing.pid}")
                raise Failure(f"{statement} has not ended: {state}") from failure
            hold(f"{statement} succeeds", "ERROR" not in passing.answer())
        primary.sql(f"SELECT pg_cancel_backend({waiting[0].pid})")
        stay_silent("a value has left before the standby had it", *waiting[:6])
    finally:
        primary.host.signal(receiver, signal.SIGCONT)
    for session in waiting:
        session.process.stdin.write(b"SELECT 'done';\n")
        session.expect("done")
        hold(f"no error or warning in {session.answer()!r}", "ERROR" not in session.answer() and "WARN" not in session.answer())
