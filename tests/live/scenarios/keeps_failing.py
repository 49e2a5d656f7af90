"""Status names a server that keeps ending, and processes and logins that keep failing, whatever the cause."""

import contextlib
import os
import shutil
import signal
import sys
import time

import named_problems
from checks import hold
from helpers import directory
from helpers.mistakes import fails
from session import Session
from shell import Failure, read_file, stays, wait_for, write_file
from trial import scenario, variant
from wal import is_well

BARE = "it changes the server's files and rules, and compares the notes of status"
SHOWN_S = 30
SECRET = "secret_of_a_client"
FORGED = f"{SECRET}\nLOG:  server process (PID 1) was terminated by signal 7: Bus error"
CRASHED, CRASHING = "postgres_crashed", "postgres_keeps_crashing"
FAILING, BROKEN, REFUSED = "process_keeps_failing", "logins_keep_failing", "logins_refused"
LDAP_PORT = 3890


def found(stage, **settings):
    cluster = stage.new_cluster(**settings)
    cluster.found()
    cluster.claim_tested = True
    return cluster.wait_settled(), cluster.witnesses[0]


def exit_status(node):
    return node.rmctl("status", check=False).returncode


def crash_statement(node, number):
    """A signal ends the process of a running statement, whose text PostgreSQL then logs."""
    with Session(node, user="writer") as session:
        session.send(b"Q", f"SELECT pg_sleep(60), '{FORGED}'\0".encode())
        wait_for("the statement", lambda: node.value(f"SELECT wait_event FROM pg_stat_activity WHERE pid = {session.pid}")
                 == "PgSleep", SHOWN_S)
        node.host.run(["kill", f"-{int(number)}", str(session.pid)])
    node.cluster.wait_primary(not_node=node)
    return node.cluster.wait_settled()


@variant("crashes-unfenced", "by the server's log", {"module": "off"}, unfenced="the log must name the signal")
@scenario(durability=(), root=True, bare=BARE)
def crashes(stage, note, module="on"):
    """a statement that crashes each primary is named by its signal alone, and so are the repeated failovers"""
    first, witness = found(stage, fence_module=module)
    first.rmctl("restart", "--all", timeout_s=4 * SHOWN_S)
    first = witness.cluster.wait_settled()
    hold("restarts are no crashes", CRASHED not in named_problems.names(witness))

    second = crash_statement(first, signal.SIGSEGV)
    note(named_problems.wait(witness, CRASHED, first, SHOWN_S, quotes=["signal 11"])["text"])
    hold("why names the signal", "signal 11" in (why := witness.rmctl("why").stdout))
    hold(f"so does the failover's event: {why}", module == "off" or "signal 11" in str(witness.ask("why")["changes"]))
    is_well(witness)

    crash_statement(crash_statement(second, signal.SIGKILL), signal.SIGSEGV)
    named_problems.wait(witness, CRASHED, second, SHOWN_S, quotes=["signal 9"])
    note(named_problems.wait(witness, CRASHING, first, SHOWN_S, quotes=["2 times", "signal 11"])["text"])
    note(named_problems.wait(witness, "failovers_repeat", quotes=["3 since"])["text"])
    hold("status fails", exit_status(witness) == 25)
    note(why := witness.rmctl("why").stdout)
    hold("why names both", "2 times" in why and "repeated failovers" in why)
    shown = why + str(witness.status()) + second.rmctl("cluster", "event").stdout
    hold("no text of a client is shown", SECRET not in shown and "signal 7" not in shown)


@scenario(durability=(), root=True, bare=BARE)
def crashes_of_all_kinds(stage, note):
    """a killed postmaster and a PANIC are named, a stop by hand is no crash, and unreadable data is not called lost"""
    primary, witness = found(stage, rejoin="clone")
    cluster = primary.cluster
    standby, = cluster.others(primary, witness)
    standby.pg_ctl("stop", "-m", "immediate")
    cluster.wait_settled()
    hold("a stop is no crash", CRASHED not in named_problems.names(witness))
    standby.kill_postmaster()
    note(named_problems.wait(witness, CRASHED, standby, SHOWN_S, quotes=["postmaster was terminated by signal 9"])["text"])
    cluster.wait_settled()

    control = os.path.join(primary.data, "global", "pg_control")
    os.chmod(control, 0)
    with contextlib.suppress(Failure):
        primary.sql("CHECKPOINT")
    note(named_problems.wait(witness, CRASHED, primary, SHOWN_S, quotes=["PANIC", "Permission denied"])["text"])
    cluster.wait_primary(not_node=primary)
    named_problems.wait(witness, "standby_blocked", primary, SHOWN_S, quotes=["cannot be read"])
    hold(f"no rebuild is offered: {(text := witness.status_text())}", "reinit" not in text and "rebuild" not in text)
    os.chmod(control, 0o600)
    cluster.wait_settled()
    hold("the data was not cloned", 'action="clone"' not in read_file(primary.host.path("daemon.log")))


@scenario(durability=(), root=True, bare=BARE)
def checkpoints_fail(stage, note):
    """checkpoints that keep failing are a warning with their error until one succeeds, and a single failure is none"""
    primary, witness = found(stage)
    primary.sql("ALTER SYSTEM SET log_checkpoints = on")
    primary.sql("SELECT pg_reload_conf()")
    folder = os.path.join(primary.data, "pg_logical", "snapshots")
    os.rename(folder, folder + ".away")
    fails(primary, "checkpoint request failed", "CHECKPOINT")
    stays("a single failure to be no problem", lambda: FAILING not in named_problems.names(witness), 2)
    for _ in range(2):
        fails(primary, "checkpoint request failed", "CHECKPOINT")
    note(named_problems.wait(witness, FAILING, primary, SHOWN_S, quotes=["checkpointer", "No such file"])["text"])
    hold("status fails", exit_status(witness) == 25)
    os.rename(folder + ".away", folder)
    primary.sql("CHECKPOINT", timeout_s=SHOWN_S)
    named_problems.wait_gone(witness, FAILING, within_s=10)


# Each table has an index whose expression begins to fail after the rows are in it.
TRAPS = {
    "raised": "RAISE 'could not read block' USING ERRCODE = 'XX001'",
    "divided": "PERFORM 1 / (n - n)",
    "internal": "PERFORM pg_describe_object(1, 1, 1)",
    "forgotten": "PERFORM FROM pg_get_multixact_members('4000000')",
    "canceled": "PERFORM pg_sleep(60)",
}

# PostgreSQL puts the body in the place of the call, so no context shows a user's function. Only VACUUM fills the index.
INLINED = """CREATE FUNCTION inlined(n int) RETURNS bigint IMMUTABLE LANGUAGE sql AS 'SELECT n::bigint';
    CREATE TABLE analyzed (n int PRIMARY KEY); CREATE TABLE vacuumed (n int) WITH (autovacuum_analyze_threshold = 9999);
    CREATE INDEX ON analyzed (inlined(n)); CREATE INDEX ON vacuumed USING brin (inlined(n)) WITH (pages_per_range = 1);
    INSERT INTO analyzed SELECT generate_series(1, 99); INSERT INTO vacuumed SELECT generate_series(1, 2000);
    CREATE OR REPLACE FUNCTION inlined(n int) RETURNS bigint VOLATILE LANGUAGE sql
    AS $$ SELECT gin_clean_pending_list('public.analyzed_pkey') + n $$"""


def count_autovacuum_errors(node, table):
    return read_file(node.host.path("log", "postgresql.log")).count(f' of table "app.public.{table}"')


@scenario(durability=(), root=True, bare=BARE)
def autovacuum_fails(stage, note):
    """autovacuum that fails for a missing file is a warning, and one that a user's functions or locks stop is none"""
    primary, witness = found(stage)
    primary.sql("GRANT ALL ON SCHEMA public TO writer", database="app")
    function = "CREATE OR REPLACE FUNCTION {0}(n int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN {1}; RETURN n; END $$"
    with Session(primary, user="writer") as user:
        for name, trap in TRAPS.items():
            user.sql(f"{function.format(name, 'NULL')}; CREATE TABLE {name} AS SELECT generate_series(1, 99) AS n;"
                     f" CREATE INDEX ON {name} ({name}(n)); {function.format(name, trap)}")
        user.sql(INLINED)
        for setting in ("autovacuum_naptime = 1", "deadlock_timeout = 100"):
            primary.sql(f"ALTER SYSTEM SET {setting}")
        primary.sql("SELECT pg_reload_conf()")

        def all_have_failed():
            user.sql("BEGIN; LOCK canceled; COMMIT")
            return all(count_autovacuum_errors(primary, name) > 3 for name in (*TRAPS, "analyzed", "vacuumed"))
        wait_for("autovacuum to fail often for each table", all_have_failed, 2 * SHOWN_S, 0.5)
        user.sql("DROP TABLE canceled")
    stays("the errors of a user to be no problem", lambda: FAILING not in named_problems.names(witness), 2)

    primary.sql("CREATE TABLE lost WITH (autovacuum_enabled = off) AS SELECT generate_series(1, 99)", database="app")
    primary.sql("CHECKPOINT", timeout_s=SHOWN_S)
    os.remove(os.path.join(primary.data, primary.value("SELECT pg_relation_filepath('lost')", database="app")))
    primary.sql("ALTER TABLE lost RESET (autovacuum_enabled)", database="app")
    note(named_problems.wait(witness, FAILING, primary, SHOWN_S, quotes=["autovacuum worker", "No such file"])["text"])


def login_command(node, password, user="clerk"):
    return [os.path.join(node.cluster.pg, "psql"), "-Xw", "-c", "SELECT", f"host={node.host.path('sockets')}"
            f" port={node.pg_port} dbname=app user={user} password={password}"]


def log_in(node, password, times=1, user="clerk"):
    return [node.host.run(login_command(node, password, user), check=False).returncode == 0 for _ in range(times)]


def start_directory(node):
    script = shutil.copy(directory.__file__, node.host.path("directory.py"))
    server = node.host.start([sys.executable, script, str(LDAP_PORT), node.host.path("silent")], "ldap.log", group="clients")
    wait_for("a login by LDAP", lambda: all(log_in(node, directory.PASSWORD)), SHOWN_S)
    return server


@scenario(durability=(), root=True, bare=BARE)
def logins_stop_working(stage, note):
    """logins that fail for their LDAP server are a warning; wrong passwords and logins that hang are only a note"""
    primary, witness = found(stage)
    primary.sql("CREATE ROLE clerk LOGIN")
    for node in primary.cluster.data_nodes:
        rules = os.path.join(node.data, "pg_hba.conf")
        write_file(rules, f'local app clerk,{SECRET} ldap ldapserver=127.0.0.1 ldapport={LDAP_PORT} ldapprefix="cn="\n'
                   + read_file(rules), 0o600, node.host.place.owner)
        node.sql("SELECT pg_reload_conf()")
    server = start_directory(primary)

    hold("strangers are refused", not any(log_in(primary, "wrong", 4) + log_in(primary, "wrong", 4, SECRET)))
    note(named_problems.wait(witness, REFUSED, primary, 20, quotes=["4 logins to database app as clerk"])["text"])
    is_well(witness)
    hold("a stranger's words are not shown", SECRET not in str(witness.status()))
    log_in(primary, directory.PASSWORD)
    named_problems.wait_gone(witness, REFUSED, within_s=10)

    write_file(primary.host.path("silent"), "")
    time.sleep(0.05)    # the kernel rounds the start of a process down, which must come after the last success
    waiting = primary.host.start(login_command(primary, directory.PASSWORD), "psql.log", group="clients")
    note(named_problems.wait(witness, REFUSED, primary, 20, quotes=["1 login to database app", "waiting"])["text"])
    os.remove(primary.host.path("silent"))
    waiting.wait(SHOWN_S)
    log_in(primary, directory.PASSWORD)
    named_problems.wait_gone(witness, REFUSED, within_s=10)

    server.kill()
    server.wait()
    hold("no login works", not any(log_in(primary, directory.PASSWORD, 4)))
    note(named_problems.wait(witness, BROKEN, primary, 20, quotes=["4 logins to database app", "Can't contact"])["text"])
    hold("status fails", exit_status(witness) == 25)
    start_directory(primary)
    is_well(witness)
