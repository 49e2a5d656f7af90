"""The strings of `rmctl dsn --driver` with their drivers, and the example for HAProxy, while the primary's host is silent.

Each driver that is installed takes part. These variables name others than the system's: LIVE_GO and LIVE_NODE a program,
LIVE_GOPATH and LIVE_PYTHONPATH a directory.
"""

import os
import shutil

from acks import lost_rows
from helpers.poolers import SWITCHOVER_S
from helpers.routes import BEGIN_S, HAPROXY, HTTP_PORT, JDBC_DRIVER, TOP, Application, dsn, use_haproxy, wait_all
from shell import Failure, build_directory, now_us, run
from trial import scenario

BUILD_S = 600
FETCHED = os.path.join(TOP, "build", "deps", "pgx")  # by tools/pgx.sh
GO = os.environ.get("LIVE_GO", f"{FETCHED}/bin/go" if os.path.isdir(FETCHED) else "go")
GOPATH = os.environ.get("LIVE_GOPATH", f"{FETCHED}/share/gocode" if os.path.isdir(FETCHED) else "/usr/share/gocode")
NODE = os.environ.get("LIVE_NODE", "node")
PYTHON = ["env", f"PYTHONPATH={os.environ.get('LIVE_PYTHONPATH', '')}", "/usr/bin/python3", "-B"]
STATEMENT_LIMIT_S = 3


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
    run([GO, "build", "-o", client.path("pgx"), source(client, "drivers", "writer.go")], timeout_s=BUILD_S,
        env={**os.environ, "GOPATH": GOPATH, "GO111MODULE": "off", "CGO_ENABLED": "0", "GOCACHE": f"{build_directory()}/go"})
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
