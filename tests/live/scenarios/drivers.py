"""The strings of `rmctl dsn --driver` with their drivers, and the example for HAProxy, while the primary's host is silent.

Each driver that is installed takes part. helpers/drivers.py has the variables that name other versions.
"""

import contextlib
import os
import shutil

from acks import lost_rows
from helpers.drivers import EACH, GO, GOPATH, KEPT, NODE, PYTHON, build_go, install, start
from helpers.poolers import SWITCHOVER_S
from helpers.routes import BEGIN_S, HAPROXY, HTTP_PORT, JDBC_DRIVER, TOP, Application, dsn, use_haproxy, wait_all
from patience import Patience
from shell import Failure, now_us, wait_for
from trial import scenario

STATEMENT_LIMIT_S = 3
ALONE_S = 20
# The options with which `rmctl dsn` prints a driver's string.
ALONE = {"psycopg2": [], "psycopg": [], "ruby-pg": [], "jdbc": ["--driver", "jdbc"], "pgx": ["--driver", "pgx"],
         "asyncpg": ["--driver", "asyncpg"], "node-postgres": ["--driver", "node-postgres", "--uri"],
         "pg-native": ["--driver", "node-postgres"]}
# The drivers that must work during a fault of the first host: with a session from before it, and with new connections.
CONNECTING = {"psycopg2", "pg-native", "jdbc", "pgx"}
PROMISED = {"silent standby": (CONNECTING | {"psycopg", "ruby-pg"}, CONNECTING),
            "lost primary": ({"psycopg2"}, CONNECTING), "frozen primary": (set(), CONNECTING)}


def source(client, *parts):
    return shutil.copy(os.path.join(TOP, "tests", "live", *parts), client.directory)


# Each returns the command of its writer without the arguments, or None if the driver is not there.

def jdbc(client):
    if not os.path.exists(JDBC_DRIVER) or not shutil.which("javac"):
        return None
    return ["java", "-XX:-UsePerfData", "-cp", JDBC_DRIVER, source(client, "JdbcWriter.java")]


def pgx(client):
    """Version 4.18, as in Debian 13. It is known by a file that Debian 12's version lacks."""
    if not shutil.which(GO) or not os.path.exists(f"{GOPATH}/src/github.com/jackc/pgconn/krb5.go"):
        return None
    build_go("writer.go", client.path("pgx"))
    return [client.path("pgx")]


def asyncpg(client):
    recent = client.run([*PYTHON, "-c", "import asyncpg; assert asyncpg.__version__ >= '0.29'"], check=False).returncode == 0
    return [*PYTHON, source(client, "drivers", "writer.py")] if recent else None


def node_postgres(client):
    there = client.run([NODE, "-e", "require('pg-native')"], check=False).returncode == 0
    return [NODE, source(client, "drivers", "writer.js")] if there else None


DRIVERS = {"jdbc": jdbc, "pgx": pgx, "asyncpg": asyncpg, "node-postgres": node_postgres}


def start_applications(trial):
    applications = []
    for name, prepare in DRIVERS.items():
        if not (command := prepare(trial.cluster.client)):
            trial.note(f"left out: {name}")
            continue
        application = Application(trial, name)
        limit = f"&socketTimeout={STATEMENT_LIMIT_S}" if name == "jdbc" else ""
        application.start([*command, dsn(trial, "--driver", name) + limit, application.record, str(application.first)])
        applications.append(application)
    if os.path.exists(HAPROXY):
        applications += use_haproxy(trial)[0]
    else:
        trial.note("left out: HAProxy")
    return [Application(trial, "libpq").write_to(dsn(trial)), *applications]


@scenario(root=True, fresh=True, http_listen=f"0.0.0.0:{HTTP_PORT}")
def drivers(trial):
    """each driver and HAProxy go on while the first host of the list is lost or frozen, and after a switchover"""
    first = trial.primary
    applications = start_applications(trial)
    for application in applications:
        application.wait_acks(10, 0, BEGIN_S)
    for what, fault in (("lost", lambda: first.host.link(False)), ("frozen", first.host.freeze)):
        trial.fault(fault())
        trial.failover()
        wait_all(trial, applications, trial.fault_us, what)
        trial.thawed_us = trial.heal()
        trial.cluster.wait_settled()
        begun_us = now_us()
        first.rmctl("propose-switchover", "--to", first.name, timeout_s=SWITCHOVER_S)
        wait_all(trial, applications, begun_us, "switchover")
        trial.cluster.wait_settled()
    for application in applications:
        application.stop()
        if lost := lost_rows(trial.cluster, application):
            raise Failure(f"acknowledged rows of {application.name} are lost: {lost}")


def start_alone(trial, commands, mode, fault):
    applications = {}
    for name, (command, string) in commands.items():
        applications[name] = Application(trial, f"{name}-{mode}-{fault.split()[0]}")
        start(command, [(applications[name], mode, string)])
    return applications


def verdict(application, since_us):
    """By the last attempt that has begun since then, or by an earlier one that has ended in an error."""
    rows = [row for row in application.rows() if row.sent_us > since_us or row.outcome != "ok"]
    return "hangs" if not rows else "works" if rows[-1].outcome == "ok" else "fails"


def working(applications, since_us):
    return {name for name, application in applications.items() if verdict(application, since_us) == "works"}


def await_commits(applications, since_us):
    with contextlib.suppress(Failure):
        wait_for("all", lambda: working(applications, since_us) == set(applications), ALONE_S)


@scenario(root=True, fresh=True, long=True, patient=Patience(
    "with the checklist's timeouts, the string's connect_timeout expires before its tcp_user_timeout, which ruby-pg fails on",
    failure_timeout="5s", lease_ttl="10s", raft_election_timeout="1s"))
def drivers_alone(trial):
    """which drivers get past a silent standby, a lost primary and a frozen one, with only the string of `rmctl dsn`"""
    cluster, first, second = trial.cluster, trial.primary, trial.standbys[0]
    commands = {name: (command, dsn(trial, *words))
                for name, words in ALONE.items() if (command := install(cluster.client, name))}
    for name in ALONE.keys() - commands.keys():
        trial.note(f"left out: {name}")
    for fault, promised in PROMISED.items():
        trial.primary = second if fault == "silent standby" else first
        if cluster.primary() is not trial.primary:
            trial.primary.rmctl("propose-switchover", "--to", trial.primary.name, timeout_s=SWITCHOVER_S)
        cluster.wait_settled()
        kept = start_alone(trial, commands, KEPT, fault)
        wait_for("an attempt of each driver", lambda kept=kept: all(each.rows() for each in kept.values()), BEGIN_S)
        # The host answers no packet but ARP. Without that, some attempts would fail at once, and go on to the next host.
        others = [cluster.client, *(node.host for node in cluster.others(first))]
        trial.fault(first.host.freeze() if fault == "frozen primary" else first.host.cut(others))
        if trial.primary is first:
            trial.failover()
        new = start_alone(trial, commands, EACH, fault)
        await_commits(new, trial.fault_us)
        for what, applications, wanted in zip(("kept session", "new connection"), (kept, new), promised):
            found = ", ".join(f"{name} {verdict(each, trial.fault_us)}" for name, each in applications.items())
            if (wanted & commands.keys()) - working(applications, trial.fault_us):
                raise Failure(f"{fault}, {what}: {found}. These must work: {', '.join(sorted(wanted))}")
            trial.note(f"{fault}, {what}: {found}")
        for application in (*kept.values(), *new.values()):
            application.process.kill()
        trial.thawed_us = trial.heal()
        cluster.wait_settled()
