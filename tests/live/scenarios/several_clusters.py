"""Hosts that serve several clusters, each made by rmctl init from a server that no package knows."""

import os
import signal
import time
from pathlib import Path

from checks import expect
from cluster import pg_bindir
from helpers.hosts import PATIENCE_S, Machine
from shell import Failure, run, wait_for
from trial import scenario

MEASURED_S = 30
SCATTER = 1.25  # daemons share no work, so ten times the processor time is the mean of the trials, and not their limit
END = "end = 'of settings'\n"
BARE = "it follows a first user"


def found(machines, name):
    """Port and socket of the first server are only on its command line. The standby has no directory."""
    first, standby, witness = machines
    bindir = pg_bindir()
    first.host.run([f"{bindir}/initdb", "--no-sync", "--wal-segsize=1", "-A", "trust", "-D", name])
    options = f"-p {5500 + len(first.daemons)} -k /run -c shared_buffers=8MB"
    run(first.host.wrap([*first.as_owner, "env", "-C", first.host.directory, f"{bindir}/pg_ctl", "start", "-D", name,
                         "-l", f"{name}.log", "-o", options], as_root=True), env=first.host.environment())
    first.init(name, "--pgdata", first.host.path(name))
    first.register(name, "primary")
    line = first.rmctl("--cluster", name, "member", "invite", "--expires", "1h", "--quiet")
    standby.init(name, "--join", "--pgdata", standby.host.path(name, "data"), "--bindir", bindir, input=line)
    standby.rmctl("--cluster", name, "standby", "clone", "--fast-checkpoint", "-h", first.host.address)
    standby.register(name, "standby")
    witness.init(name, "--join", "--witness",     # trusted, because it runs commands
                 input=first.rmctl("--cluster", name, "member", "invite", "--witness", "--trusted", "--quiet"))
    witness.register(name, "witness")
    witness.rows()
    return line


def disturb(machines, name):
    """One cluster loses its primary, and then its daemon hangs on the witness."""
    first, standby, witness = machines
    before = {other: witness.reign(other) for other in witness.daemons if other != name}
    os.kill(int(Path(first.host.path(name, "postmaster.pid")).read_text("utf-8").split()[0]), signal.SIGKILL)
    wait_for("the failover", lambda: witness.rows()[name]["primary"] == standby.node.name, PATIENCE_S)
    witness.daemons[name].send_signal(signal.SIGSTOP)
    for rows in (witness.rows(27), first.rows(25)):
        if [other for other, row in rows.items() if row["exit_status"] or row["problems"]] != [name]:
            raise Failure(f"only {name} should have a problem: {rows}")
    if before != {other: witness.reign(other) for other in before}:
        raise Failure("another cluster has had an election")
    witness.daemons[name].send_signal(signal.SIGCONT)
    witness.rows()


@scenario(durability=(), root=True, bare=BARE)
def two_clusters(stage, _note):
    """two clusters share three hosts and nothing else; rmctl never guesses which one to change"""
    machines = [Machine(node) for node in stage.new_cluster(data=2, witnesses=1).nodes]
    first, witness = machines[0], machines[2]
    line = found(machines, "shop")
    witness.rmctl("config", "set", "http_listen", "8010")
    found(machines, "default")
    witness.rmctl("status")
    expect(witness.rmctl("pause", status=1), "2 clusters: default, shop")
    expect(witness.rmctl("status", "--cluster", "shap", status=1), 'no cluster "shap"', "default, shop")
    expect(first.init("third", "--pgdata", first.host.path("shop", "."), status=1), 'cluster "shop"')
    expect(witness.init("third", "--join", "--witness", "--peer-port=7655", "--node-id=9", "--node-name=w9", input=line,
                        status=1), 'cluster "shop" of this host has port 7655')
    expect(witness.rmctl("--cluster", "default", "config", "set", "http_listen", "8010", status=1), 'cluster "shop"')
    expect(witness.rmctl("--cluster", "shop", "pause"), "rmctl --cluster shop unpause")
    witness.rmctl("--cluster", "shop", "config", "set", "pgbouncer", "host=127.0.0.1 port=6432")
    expect(witness.rmctl("--cluster", "default", "config", "import", "-", input="pgbouncer = 'port=6432 host=127.0.0.1'\n" + END,
                         status=1), 'cluster "shop"')
    witness.rmctl("--cluster", "shop", "config", "reset", "pgbouncer")
    witness.rmctl("--cluster", "shop", "unpause")
    fetch = "import http.client as h; c = h.HTTPConnection('127.0.0.1:8010'); c.request('GET', '/metrics')"
    expect(witness.host.inside(["python3", "-c", f"{fetch}; print(c.getresponse().read())"]).stdout,
           f'name="{witness.node.name}",cluster="shop"}}')
    expect(machines[1].rmctl("--cluster", "shop", "config", "check"), "is valid")
    witness.rows()
    disturb(machines, "shop")


def cost(machine):
    """Of all daemons at rest: percent of a core, and megabytes. Shared code counts once."""
    folders = [Path(f"/proc/{daemon.pid}") for daemon in machine.daemons.values()]

    def spent_ns():
        return sum(int(file.read_text("ascii").split()[0]) for folder in folders for file in folder.glob("task/*/schedstat"))

    time.sleep(MEASURED_S / 3)
    before = spent_ns()
    time.sleep(MEASURED_S)
    percent = (spent_ns() - before) / MEASURED_S / 1e7
    fields = [dict(line.split()[:2] for line in (folder / "status").read_text("ascii").splitlines() if "Rss" in line)
              for folder in folders]
    return percent, (sum(int(one["RssAnon:"]) for one in fields) + max(int(one["RssFile:"]) for one in fields)) / 1024


@scenario(durability=(), root=True, long=True, bare=BARE)
def ten_clusters(stage, note):
    """ten clusters on one witness cost at most ten times one, and the faults of one disturb no other"""
    machines = [Machine(node) for node in stage.new_cluster(data=2, witnesses=1).nodes]
    found(machines, "c0")
    one = cost(machines[2])
    for number in range(1, 10):
        found(machines, f"c{number}")
    ten = cost(machines[2])
    note(f"one: {one[0]:.2f} % of a core, {one[1]:.1f} MB; ten: {ten[0]:.2f} %, {ten[1]:.1f} MB")
    rows = machines[2].rows()
    disturb(machines, next(name for name in rows if rows[name]["primary"] == machines[0].node.name))
    if ten[0] > 10 * one[0] * SCATTER or ten[1] > 10 * one[1]:
        raise Failure(f"one costs {one}, and ten cost {ten}")
