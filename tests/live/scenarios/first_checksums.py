"""rmctl init turns data checksums on, or asks."""

import os
import signal

from checks import expect, hold
from cluster import pg_bindir, server_major
from helpers.hosts import PATIENCE_S, Machine
from shell import run, wait_for, write_file
from trial import scenario

BARE = "it follows a first user"
CHECKSUMS = "SHOW data_checksums"
ROWS = "SELECT sum(n) FROM kept"
# In the place of pg_checksums: tells that it runs, and waits.
HANGS = '#!/bin/sh\necho $$ >"{}"\nexec sleep 600\n'


class Server:
    """A server with initdb's defaults up to PostgreSQL 17, and a table."""

    def __init__(self, machine, name, port):
        self.machine, self.host, self.name, self.port = machine, machine.host, name, port
        self.host.run([f"{pg_bindir()}/initdb", "--no-sync", "--wal-segsize=1", "-A", "trust", "-D", name,
                       *(["--no-data-checksums"] if server_major() >= 18 else [])])
        self.start()
        self.value("CREATE TABLE kept AS SELECT generate_series(1, 100) AS n")

    def start(self, check=True):
        start = [f"{pg_bindir()}/pg_ctl", "start", "-D", self.name, "-l", f"{self.name}.log", "-o",
                 f"-p {self.port} -k {self.host.path('sockets')} -B 1024"]
        return run(self.host.wrap([*self.machine.as_owner, "env", "-C", self.host.directory, *start], as_root=True), check,
                   env=self.host.environment())

    def value(self, query):
        return self.host.run([f"{pg_bindir()}/psql", "-XAtq", "-h", self.host.path("sockets"), "-p", str(self.port), "-c", query,
                              "postgres"]).stdout.strip()

    def init(self, *words, **more):
        return self.machine.init(self.name, "--pgdata", self.host.path(self.name), *words, **more)

    def has(self, checksums):
        hold(f"{self.name} runs with its rows, and data_checksums is {checksums}",
             (self.value(CHECKSUMS), self.value(ROWS)) == (checksums, "5050"))


@scenario(durability=(), root=True, bare=BARE)
def first_checksums(stage, _note):
    """a small server gets checksums; for one that is large or has standbys, the operator chooses"""
    machine = Machine(stage.new_cluster(data=1, witnesses=0).nodes[0])
    small = Server(machine, "small", 5500)
    small.init()
    small.has("on")

    followed = Server(machine, "followed", 5501)
    followed.value("SELECT pg_create_physical_replication_slot('standby')")
    expect(followed.init("--force", status=1), "Its standbys get none", "--data-checksums", "--no-data-checksums")
    followed.has("off")
    followed.init("--data-checksums")
    followed.has("on")

    large = Server(machine, "large", 5502)
    write_file(large.host.path("large", "base", "1", "99999"), "", owner=large.host.place.owner)
    os.truncate(large.host.path("large", "base", "1", "99999"), 1 << 30)
    expect(large.init("--force", status=1), "stays down", "nothing was changed")
    large.init("--no-data-checksums")
    large.has("off")


@scenario(durability=(), root=True, bare=BARE)
def first_checksums_interrupted(stage, _note):
    """no server starts beside pg_checksums; after its failure the server runs again, and the command can be repeated"""
    machine = Machine(stage.new_cluster(data=1, witnesses=0).nodes[0])
    server, host = Server(machine, "shop", 5500), machine.host
    program, pid_file = f"{pg_bindir()}/pg_checksums", host.path("checksums.pid")
    write_file(host.path("hangs"), HANGS.format(pid_file), 0o755)
    run([*machine.enter, "mount", "--bind", host.path("hangs"), program])
    init = host.start([*machine.enter, machine.node.cluster.program("rmctl"), "init", "--cluster=shop", "--node-id=1",
                       "--address", host.address, "--pgdata", host.path("shop")], "init.log", as_root=True)
    wait_for("pg_checksums", lambda: os.path.exists(pid_file) and os.path.getsize(pid_file), PATIENCE_S)
    hold("the server does not start meanwhile", server.start(check=False).returncode != 0)
    with open(pid_file, encoding="ascii") as file:
        os.kill(int(file.read()), signal.SIGKILL)
    hold("the command fails", init.wait(PATIENCE_S) != 0 and host.count_in("could not turn on data checksums", "init.log"))
    server.has("off")
    run([*machine.enter, "umount", program])
    server.init()
    server.has("on")
