"""Applications that nobody has tuned: for each driver, a program of tests/live/drivers that sets no timeout.

A program takes four words for each of its sessions: "kept" or "each", a record, the first id, and a connection string. It commits
a row every 50 ms, and records each attempt in the format of writer.c. A kept session connects again only after an error.
With "each", every request has a connection of its own. No statement is prepared, so they also suit an old PgBouncer.

These variables name other drivers than Debian's: LIVE_GO and LIVE_NODE a program, LIVE_GOPATH and LIVE_PYTHONPATH a directory.
"""

import os
import shutil

from acks import Client
from helpers.routes import JDBC_DRIVER, TOP
from place import Host
from shell import run

BUILD_S = 600
SOURCES = os.path.join(TOP, "tests", "live", "drivers")
FETCHED = os.path.join(TOP, "build", "deps", "pgx")  # by tools/pgx.sh
NODE_PG = os.path.join(TOP, "build", "deps", "node-pg")  # by tools/node-pg.sh
GO = os.environ.get("LIVE_GO", f"{FETCHED}/bin/go" if os.path.isdir(FETCHED) else "go")
GOPATH = os.environ.get("LIVE_GOPATH", f"{FETCHED}/share/gocode" if os.path.isdir(FETCHED) else "/usr/share/gocode")
NODE = os.environ.get("LIVE_NODE", "node")
PYTHON = ["env", f"PYTHONPATH={os.environ.get('LIVE_PYTHONPATH', '')}", "/usr/bin/python3", "-B"]
KEPT, EACH = "kept", "each"


def build_go(source: str, program: str) -> None:
    run([GO, "build", "-o", program, os.path.join(SOURCES, source)], timeout_s=BUILD_S,
        env={**os.environ, "GOPATH": os.path.realpath(GOPATH), "GO111MODULE": "off", "CGO_ENABLED": "0",
             "GOCACHE": f"{FETCHED}-cache"})


def install(host: Host, driver: str) -> list[str] | None:
    """Puts a driver's program on the host. Returns its command, or None if the driver is missing."""
    def works(*command: str) -> bool:
        return host.run(command, check=False).returncode == 0

    def copy(name: str) -> str:
        return shutil.copy(os.path.join(SOURCES, name), host.mkdir(driver))

    if driver == "jdbc" and os.path.exists(JDBC_DRIVER) and shutil.which("javac"):
        host.run(["javac", "-J-XX:-UsePerfData", copy("Untuned.java")], timeout_s=BUILD_S)
        return ["java", "-XX:-UsePerfData", "-XX:TieredStopAtLevel=1", "-cp", f"{JDBC_DRIVER}:{host.path(driver)}", "Untuned"]
    if driver == "ruby-pg" and works("ruby", "-rpg", "-e", ""):
        return ["ruby", copy("untuned.rb")]
    if driver in ("psycopg2", "psycopg", "asyncpg") and works(*PYTHON, "-c", f"import {driver}"):
        return [*PYTHON, copy("untuned.py"), driver]
    if driver == "node-postgres" and os.path.isdir(NODE_PG) and works(NODE, "-v"):
        shutil.copytree(NODE_PG, host.path(driver, "node_modules"), symlinks=True)
        return [NODE, copy("untuned.js"), "pg"]
    if driver == "pg-native" and works(NODE, "-e", "require('pg-native')"):
        return [NODE, copy("untuned.js"), driver]
    if driver == "pgx" and shutil.which(GO) and os.path.isdir(f"{GOPATH}/src/github.com/jackc/pgx"):
        build_go("untuned.go", host.path(driver))
        return [host.path(driver)]
    return None


def start(command: list[str], sessions: list[tuple[Client, str, str]]) -> None:
    """Starts one process for these sessions. Each is given by its client, KEPT or EACH, and its connection string."""
    words = [word for client, mode, string in sessions for word in (mode, client.record, str(client.first), string)]
    sessions[0][0].start([*command, *words])
    for client, _, _ in sessions:
        client.process = sessions[0][0].process
