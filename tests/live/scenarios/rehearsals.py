"""`rmctl rehearse` reports what an application has seen, and harms nothing."""

import re
import statistics

from acks import longest_gap
from checks import expect, hold
from helpers.poolers import PROGRAM, SWITCHOVER_S, Pooler
from helpers.rehearsal import Rehearsal
from helpers.routes import address_dsn, dsn, prepare
from session import Session
from shell import Failure, now_us, wait_for
from trial import scenario

COMMITS_LOST, OUTAGE_TOO_LONG, NOT_KNOWN = 30, 31, 11
AGREEMENT_MS = 100
SECRET = "0pen5esame"
TABLES = "SELECT count(*) FROM pg_class WHERE relname LIKE 'rmctl_rehearsal%'"


def ids(node, rehearsal):
    return set(node.value(f"SELECT string_agg(id::text, ' ') FROM {rehearsal.table} WHERE id > 0", database="app").split())


def end_and_count(primary, rehearsal):
    """Returns the exit status, and the rows that the primary had at the end. A lock keeps the table until they are read."""
    with Session(primary) as session:
        session.sql(f"BEGIN; LOCK {rehearsal.table} IN ACCESS SHARE MODE")
        rehearsal.interrupt()
        wait_for("DROP TABLE to wait", lambda: session.value("SELECT count(*) FROM pg_locks WHERE NOT granted") != "0", 30)
        rows = set(session.value(f"SELECT string_agg(id::text, ' ') FROM {rehearsal.table} WHERE id > 0").split())
    status = rehearsal.process.wait(60)
    hold("the table is gone", primary.value(TABLES, database="app") == "0")
    return status, rows


@scenario(durability=("async", "quorum"), root=True, fresh=True)
def rehearsal_partition(trial):
    """after a partition, it reports the rows that the new primary lacks: some with async, and none with quorum"""
    old = trial.primary
    rehearsal = Rehearsal(trial.cluster, dsn(trial), "--json")
    on_old = set()
    if trial.durability == "async":     # the primary is read while it still has its lease
        old.host.cut([trial.standbys[0].host])
        wait_for("rows that the standby lacks", lambda: len(ids(old, rehearsal) - ids(trial.standbys[0], rehearsal)) > 5, 30)
        on_old = ids(old, rehearsal)
    trial.fault(old.host.cut([node.host for node in trial.cluster.others(old)]))
    new = trial.failover()
    rehearsal.wait_outages(0, new)
    status, on_new = end_and_count(new, rehearsal)
    summary = rehearsal.summary
    if len(on_new) != summary["acknowledged"] - summary["lost"] + summary["unanswered_present"]:
        raise Failure(f"the primary has {len(on_new)} rows:\n{rehearsal.text}")
    if trial.durability == "async":
        hold("the loss is reported", status == COMMITS_LOST and summary["result"] == "commits_lost")
        hold("it covers the rows of the old primary", summary["lost"] + summary["unanswered"] >= len(on_old - on_new) > 5)
        expect(rehearsal.text, "acknowledged rows are LOST")
    else:
        hold("nothing is lost", status == 0 and summary["lost"] == 0)
    trial.note(f"{summary['lost']} of {summary['acknowledged']} lost, and {summary['unanswered']} unanswered")


@scenario(fresh=True)
def rehearsal_outages(trial):
    """its outages agree with those of the benchmark's writer, and one that is too long sets the exit status"""
    rehearsal = Rehearsal(trial.cluster, dsn(trial), "--json", "--max-outage", "50ms")
    differences = []
    for _ in range(3):
        old, skipped, since_us = trial.primary, len(rehearsal.text), now_us()
        trial.fault(old.kill_postmaster())
        trial.primary = trial.failover()
        trial.writes_again()
        text = rehearsal.wait_outages(skipped, trial.primary)
        expect(text, "error: ", f"before: {old.host.address}")
        shown_ms = 1000 * max(map(float, re.findall(r"no commit for ([\d.]+) s", text)))
        differences.append(round(shown_ms - longest_gap(trial.main.rows(), since_us, now_us())[0] / 1000))
        trial.cluster.wait_settled()
    trial.note(f"it differs from the benchmark's writer by {differences} ms")
    hold("the outages agree", statistics.median(map(abs, differences)) <= AGREEMENT_MS)
    hold("the limit is exceeded", rehearsal.end() == OUTAGE_TOO_LONG and rehearsal.summary["lost"] == 0)


@scenario(root=True, fresh=True)
def rehearsal_hangs(trial):
    """it names the options that a string lacks, and says so if it can neither check the rows nor drop its table"""
    primary = trial.primary
    bare = f"host={primary.host.address} port={primary.pg_port} user=writer dbname=app"
    rehearsal = Rehearsal(trial.cluster, bare, "--timeout", "2")
    patient = Rehearsal(trial.cluster, f"{bare} tcp_user_timeout=60000 keepalives_idle=30", "--timeout", "2")
    trial.fault(primary.host.cut([trial.cluster.client]))
    rehearsal.wait("lacks tcp_user_timeout and keepalives_idle")
    patient.wait("has had no answer")
    hold("the result is not known", rehearsal.end() == NOT_KNOWN and patient.end() == NOT_KNOWN)
    hold("a string with these options gets no such hint", "lacks" not in patient.text)
    expect(rehearsal.text, "no commit for at least", "Lost commits:         not known", "Unanswered commits:   1")
    primary.host.heal()
    for ended in (rehearsal, patient):
        primary.sql(ended.wait("DROP TABLE .*").group(), database="app")


@scenario(root=True, fresh=True, program=PROGRAM)
def rehearsal_routes(trial):
    """it follows a switchover through PgBouncer in transaction mode and through a virtual IP, and tells the servers apart"""
    _, applications = prepare(trial)
    pooler = Pooler(trial.cluster)
    rehearsals = [Rehearsal(trial.cluster, conninfo, "--json") for conninfo in (pooler.conninfo, address_dsn(trial))]
    trial.fault(now_us())
    trial.primary.rmctl("switchover", trial.standbys[0].name, timeout_s=SWITCHOVER_S)
    for rehearsal in rehearsals:
        before, after = rehearsal.wait(r"before: .* timeline (\d+).*\n.*after: .* timeline (?!\1,)(\d+)").groups()
        hold("the timeline is the next one", int(after) == int(before) + 1)
        hold(f"nothing is lost:\n{rehearsal.text}", rehearsal.end() == 0 and rehearsal.summary["table_left"] is None)
    hold("the pooler's client has had no error", not any(outage["error"] for outage in rehearsals[0].summary["outages"]))
    pooler.close()
    for application in applications:
        application.stop()


@scenario(quick=True, durability=(), bare="it needs only a server")
def rehearsal_plain_server(stage, _note):
    """it needs no raftmgr, prints no password, and leaves tables and subscribers alone"""
    cluster = stage.new_cluster(data=1, witnesses=0)
    node = cluster.nodes[0]
    node.configure()
    cluster.initdb(node)
    place = f"host={node.host.address} port={node.pg_port}"
    uri = f"postgresql://writer@{node.host.address}:{node.pg_port}"
    good = f"{place} user=writer dbname=app password={SECRET}"

    def rehearse(status, *words):
        done = cluster.client.run([cluster.program("rmctl"), "rehearse", "--duration=2s", *words], check=False)
        said = done.stdout + done.stderr
        if done.returncode != status or SECRET in said or node.value(TABLES, database="app") != "0":
            raise Failure(f"it was to end with {status}, and to leave neither a password nor a table:\n{said}")
        return said

    expect(rehearse(0, good, "--max-outage", "1min"), "Lost commits:         0", "PASSED", "user=writer")
    rehearse(0, f"postgresql://writer:{SECRET}@{node.host.address}:{node.pg_port}/app", "--json")
    rehearse(0, f"{uri}/app?application_name=a@b&password={SECRET}")
    rehearse(0, f"{good} application_name=http://a/b@c options=-cpassword_encryption=md5")
    for wrong in (f"{place} password=a {SECRET}", f"postgresql://writer:a@{SECRET}@db/app", f"postgresql://writer:{SECRET}/b@db",
                  f"postgresql://writer:{SECRET}%zz@db", SECRET, "", f"{place} user= password={SECRET}",
                  f"{place} dbname=app;Password={SECRET}", f"{place} dbname=postgresql://writer:{SECRET}@db",
                  f"{uri}/app&password={SECRET}", f"postgresql://writer:a@{SECRET}/b@db/app"):
        expect(rehearse(1, wrong), "cannot use this connection string")
    expect(rehearse(1, *good.split()), "put it in quotes")
    expect(rehearse(1, good, f"--password={SECRET}"), "unknown option '--password'")
    expect(rehearse(1, "--timeout", good), "--timeout takes a whole number")
    expect(rehearse(1, good, "--max-outage", "soon"), "--max-outage needs a time")
    expect(rehearse(6, f"{good} dbname=missing", "--duration=20s"), "missing")
    expect(rehearse(7, f"{good} options=-cdefault_transaction_read_only=on", "--duration=20s"), "could not create the table")
    node.sql("CREATE PUBLICATION some_tables FOR TABLE live_rows", database="app")
    rehearse(0, good)
    node.sql("CREATE PUBLICATION all_tables FOR ALL TABLES", database="app")
    expect(rehearse(1, good, "--duration=20s"), 'publication "all_tables"')
