"""Helpers for scenarios that hold up the stop of a server."""

import os

from shell import Failure, wait_for

WAIT_S = 90


def wait_served(node, name):
    wait_for(f"{name} to be served", lambda: node.sql(
        f"SELECT 1 FROM pg_stat_replication WHERE application_name = '{name}' AND state IN ('streaming', 'backup')"), WAIT_S, 0.1)


def stream(node, name, program, *arguments):
    """Returns the process of a replication client, once the server shows it."""
    cluster = node.cluster
    process = cluster.client.start(["env", f"PGPASSWORD={cluster.password}", os.path.join(cluster.pg, program), *arguments,
                                    "-d", f"{node.conninfo} application_name={name}"], f"{name}.log", group="clients")
    wait_served(node, name)
    return process


def run_session(node, sql):
    """Returns the client and its server process, once that runs the statement."""
    process = node.host.start(node.psql("app") + ["-c", sql], "session.log", group="clients")
    query = f"SELECT pid FROM pg_stat_activity WHERE state = 'active' AND query = $q${sql}$q$"
    return process, int(wait_for("the session", lambda: node.sql(query), WAIT_S, 0.1)[0][0])


def process_of(node, kind):
    return int(node.value(f"SELECT pid FROM pg_stat_activity WHERE backend_type = '{kind}'"))


def order(node, *words, status=0, names=(), logs=None):
    """Runs a command, and holds its exit status. Its output and the log of the stopped node name what held it up."""
    done = node.rmctl(*words, check=False, timeout_s=WAIT_S)
    said = " ".join((done.stdout + done.stderr).split())
    if done.returncode != status or not all(name in said for name in names):
        raise Failure(f"rmctl {words} has ended with {done.returncode}, and should name {names}: {said}")
    if logs:
        check_logged(logs, names)
    return said


def check_logged(node, names):
    lines = "".join(line for line in node.log_tail(2000).splitlines() if "pg.held_up" in line)
    if not all(name in lines for name in names):
        raise Failure(f"the log of {node.name} should name {names}: {lines}")


def last_stop_ms(node):
    lines = [line for line in node.log_tail(2000).splitlines() if "pg.done" in line and 'action="stop"' in line]
    return int(lines[-1].split(" ms=")[1].split()[0])


def switch(cluster, names=()):
    old = cluster.wait_settled()
    target = next(node for node in cluster.data_nodes if node is not old)
    wait_for("the target", lambda: target.rmctl("propose-switchover", "--to", target.name, "--dry-run"), WAIT_S, 0.5)
    said = order(target, "propose-switchover", "--to", target.name, names=names, logs=old)
    if cluster.wait_settled() is not target:
        raise Failure(f"{target.name} is not the primary: {said}")
    return last_stop_ms(old)
