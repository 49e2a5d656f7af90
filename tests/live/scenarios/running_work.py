"""A switchover names the work that it would end, and an automatic restart waits for a backup."""

import contextlib
import os
import re
import shutil
import signal
import subprocess
from collections.abc import Callable
from typing import Any

from checks import expect, hold, wait_says
from cluster import Node
from disturbances import client_session
from helpers.logs import daemon_log
from shell import stays, wait_for
from trial import Trial, scenario

WAIT_S = 60
LISTED = 10
OLD_S = 5
ENDS = "the switchover ends"
WAITS = "the automatic restart of PostgreSQL waits for the end of"


def start(node: Node, sign: str, *command: str) -> subprocess.Popen:
    """Runs a client on the node's host. Returns when pg_stat_activity has a row that meets the condition `sign`."""
    process = node.host.start(["env", "PGUSER=postgres", f"PGHOST={node.host.path('sockets')}", f"PGPORT={node.pg_port}",
                               "PGDATABASE=app", f"PATH={node.host.variables.get('PATH', node.cluster.pg + ':/usr/bin:/bin')}",
                               *command], "work.log", group="clients")
    wait_for(command[0], lambda: node.sql(f"SELECT 1 FROM pg_stat_activity WHERE {sign}"), WAIT_S, 0.05)
    return process


def start_base_backup(node: Node) -> subprocess.Popen:
    return start(node, "pid IN (SELECT pid FROM pg_stat_progress_basebackup)", os.path.join(node.cluster.pg, "pg_basebackup"),
                 "-d", node.conninfo + f" password={node.cluster.password}", "-D", node.host.path("slow"), "-Ft", "-Xnone",
                 "--checkpoint=fast", "--max-rate=32k")


def start_dump(node: Node) -> subprocess.Popen:
    """It waits for a lock on the table `held`."""
    return start(node, "application_name = 'pg_dump'", os.path.join(node.cluster.pg, "pg_dump"), "-f", "/dev/null")


def dry_run(node: Node, target: Node) -> str:
    done = wait_for("the checks to pass", lambda: node.rmctl("switchover", target.name, "--dry-run"), WAIT_S, 0.5)
    return " ".join(done.stderr.split())


@scenario(fresh=True, lived_in=True)
def switchover_names_work(trial: Trial) -> None:
    """on any node, a switchover warns of backups, index builds and old transactions, but of no idle session"""
    primary, target, witness = trial.primary, trial.standbys[0], trial.cluster.witnesses[0]
    primary.sql("CREATE TABLE held (id int); GRANT ALL ON held TO writer", database="app")
    with contextlib.ExitStack() as work:
        idle = work.enter_context(client_session(primary, "idle"))
        idle.sql(f"SELECT 'SELECT pg_backup_start(1)', pg_sleep({OLD_S})")
        hold("an idle session is no work", ENDS not in dry_run(witness, target))

        backup = start(primary, "application_name ~ '^pgBackRest'", "pgbackrest", "backup", "--type=full")
        backup.send_signal(signal.SIGSTOP)
        work.callback(backup.kill)
        work.callback(start_base_backup(target).kill)
        work.callback(start(primary, "application_name = 'barman'", "env", "PGAPPNAME=barman",
                            "psql", "-c", "\\! sleep 600").kill)
        idle.sql("BEGIN; INSERT INTO held VALUES (1); SELECT 'a secret'")
        work.callback(start(primary, "query ~ '^CREATE INDEX'", "psql", "-c", "CREATE INDEX CONCURRENTLY ON held (id)").kill)
        idle.sql(f"SELECT 'a secret', pg_sleep({OLD_S})")
        for node in (witness, target, primary):
            said = dry_run(node, target)
            expect(said, f'"{primary.name}", {ENDS} a backup by pgBackRest', f"{ENDS} a backup by Barman",
                   f'"{target.name}", {ENDS} a base backup', f"{ENDS} a concurrent index build", "an invalid index",
                   f"{ENDS} a transaction", f"(process {idle.pid}, user writer, database app)")
            hold(f"five warnings, and no SQL text: {said}", said.count(ENDS) == 5 and "secret" not in said)
        hold("status does not show them", "has run for" not in witness.status_text())

        for _ in range(LISTED):
            work.enter_context(client_session(primary, "many")).sql("BEGIN")
        idle.sql(f"SELECT pg_sleep({OLD_S})")
        expect(witness.rmctl("switchover", target.name, timeout_s=2 * WAIT_S).stderr, f"{ENDS} 4 more such sessions")
    trial.cluster.wait_settled().sql("DROP TABLE held", database="app")


def copy_programs(node: Node, bindir: str) -> str:
    """Gives the host a PostgreSQL of its own, and returns its bindir."""
    share = node.host.run([os.path.join(bindir, "pg_config"), "--sharedir", "--pkglibdir"]).stdout.split()
    for part in (bindir, *share):
        shutil.copytree(part, node.host.path("own") + part, ignore=shutil.ignore_patterns("bitcode", "man"))
    return node.host.path("own") + bindir


def update_programs(node: Node) -> None:
    program = os.path.join(node.settings["pg_bindir"], "postgres")
    os.replace(shutil.copy(program, program + ".new"), program)


@scenario(durability=(), long=True, bare="each host has its own PostgreSQL binaries")
def restart_awaits_backup(stage: Any, note: Callable[[str], None]) -> None:
    """after an update, a standby is restarted when its base backup has ended, and the primary after its pg_dump"""
    cluster = stage.new_cluster(restart_after_update="always")
    for node in cluster.data_nodes:
        node.settings["pg_bindir"] = copy_programs(node, cluster.pg)
    cluster.found()
    primary, standby = cluster.data_nodes
    primary.sql("CREATE TABLE held (id int); GRANT ALL ON held TO writer", database="app")
    with client_session(primary, "locker") as locker:
        locker.sql("BEGIN; LOCK held")
        backups = {standby: start_base_backup(standby), primary: start_dump(primary)}
        servers = {node: node.postmaster() for node in backups}
        for node in backups:
            update_programs(node)
        for node, backup in backups.items():
            name = "a base backup" if node is standby else "a backup by pg_dump"
            wait_says(cluster.witnesses[0], f"{node.name}: {WAITS} {name}, for at most 6 h")
            primary.rmctl("switchover", "--dry-run", check=False)   # it makes each node look anew
            stays("the same server", lambda node=node: node.postmaster() == servers[node], 10, 0.5)
            hold("the backup runs", backup.poll() is None)
            backup.kill()
            node.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'pg_dump'")
            wait_for(f"the restart of {node.name}", lambda node=node: node.postmaster() not in (None, servers[node]), WAIT_S, 0.5)
            cluster.wait_settled()
    hold("the note has gone", WAITS not in primary.status_text())
    note("an old transaction has delayed nothing")


@scenario(durability=(), long=True, bare="each host has its own PostgreSQL binaries")
def restart_names_no_operator(stage: Any, _note: Callable[[str], None]) -> None:
    """the events and the logs name no operator for the restarts after an update"""
    cluster = stage.new_cluster(restart_after_update="always")
    for node in cluster.data_nodes:
        node.settings["pg_bindir"] = copy_programs(node, cluster.pg)
    cluster.found()
    servers = {node: node.postmaster() for node in cluster.data_nodes}
    for node in servers:
        update_programs(node)
    wait_for("both restarts", lambda: all(node.postmaster() not in (None, pid) for node, pid in servers.items()), 2 * WAIT_S, 0.5)
    events = cluster.wait_settled().rmctl("cluster", "event", "--event", "raftmgr_restart_order").stdout
    expect(events, "raftmgr_restart_order")
    blaming = re.findall(r".*an operator (?!or ).*", "\n".join([events, *map(daemon_log, cluster.nodes)]))
    hold(f"no text names an operator: {blaming}", not blaming)
