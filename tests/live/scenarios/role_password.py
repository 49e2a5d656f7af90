"""The password of raftmgr's role changes, and no failover fails by it."""

import os
import re
import signal

import named_problems
from checks import expect, refused
from cluster import server_major
from helpers.cluster_settings import same
from helpers.hba import passfile
from shell import Failure, now_us, wait_for, write_file
from trial import scenario
from wal import switch_to

WAIT_S = 60
ODD = "n:e\\w 'pä#ss'"
OTHERS = "app1:6432:pgbouncer:repmgr:pool\n*:*:*:backrest:rest\nelsewhere:5432:*:repmgr:live\n"


def own_passwords(text):
    """The passwords of the role repmgr in the lines that raftmgrd has added, as they are written in the file."""
    return set(re.findall(r"^# The raftmgrd of .*\n.*:repmgr:(.*)", text, re.M))


def give_passfile(node, text):
    write_file(node.host.path("passfile"), text, 0o600, node.cluster.place.owner)


def change(node, *options, **kwargs):
    return node.rmctl("role", "password", *options, timeout_s=2 * WAIT_S, **kwargs).stderr


def all_log_in(nodes, replication_user="repmgr"):
    """Each host logs in at each server by its password file, as raftmgr's role and for replication."""
    def works():
        for node, server in ((node, server) for node in nodes for server in nodes):
            for more, query in (("", "SELECT 1"),
                                (f"replication=true dbname=replication user={replication_user}", "IDENTIFY_SYSTEM")):
                node.host.run([os.path.join(node.cluster.pg, "psql"), "-Xw", "-c", query,
                               f"{server.conninfo} passfile={node.host.path('passfile')} {more}"])
        return True
    wait_for("all logins to work", works, WAIT_S, 0.3)


def is_finished(nodes, former):
    """All files have the same new password for the servers, and no line for a server that needs another one."""
    def done():
        found = set().union(*(own_passwords(passfile(node)) or {None} for node in nodes))
        return (len(found) == 1 and found != {None} and found != own_passwords(former) and
                not any("needs another password" in passfile(node) for node in nodes))
    wait_for("the files to have the new password", done, WAIT_S, 0.2)
    all_log_in(nodes)


def check_nowhere(cluster, text):
    for node in cluster.nodes:
        found = node.host.run(["grep", "-rlsF", text, "state", "log", "daemon.log"], check=False).stdout
        if found:
            raise Failure(f"{node.name} has the password in {found}")


@scenario(fresh=True, root=True, data=3, witnesses=2, bare="the other programs of the installation know the role's password")
def password_changes(trial):
    """a new password reaches a standby that replays late and a node that was away; the primary dies in the middle"""
    cluster, primary, witness = trial.cluster, trial.primary, trial.cluster.witnesses[0]
    nodes, late = cluster.data_nodes, trial.standbys[1]
    for node in nodes:
        give_passfile(node, OTHERS + passfile(node))
    primary.rmctl("config", "set", "--postgresql", "log_statement", "all")
    former = passfile(primary)
    trial.fault(now_us())
    late.sql("SELECT pg_wal_replay_pause()")
    expect(change(witness, "-", input=f"\ufeff{ODD}\r\n"), f'node "{late.name}" accepts the former password')
    all_log_in(nodes)
    late.sql("SELECT pg_wal_replay_resume()")
    is_finished(nodes, former)
    same(own_passwords(passfile(late)), {"n\\:e\\\\w 'pä#ss'"})
    expect(passfile(late), former)
    wait_for("the nodes to forget it", lambda: check_nowhere(cluster, "pä#ss") is None, WAIT_S, 0.5)
    trial.no_failover()
    trial.note("a standby that replays late")

    former = passfile(primary)
    late.host.kill()
    wait_for("the refusal", lambda: refused(witness, ["role", "password", "--dry-run"], "is unreachable", "--force") is None,
             WAIT_S, 0.5)
    change(primary, "--force")
    late.boot()
    is_finished(nodes, former)
    cluster.wait_settled()
    trial.note("a node that was away")

    former = passfile(primary)
    witness.host.start([cluster.program("rmctl"), "-f", witness.conf, "role", "password"], "password.log")
    wait_for("the change to begin", lambda: "raftmgr_password" in witness.log_tail(5) or passfile(primary) != former,
             WAIT_S, 0.002)
    trial.fault(primary.host.kill())
    witness.stop_daemon(signal.SIGKILL)
    witness.start_daemon()
    trial.failover()
    trial.writes_again()
    primary.boot()
    is_finished(nodes, former)
    cluster.password = own_passwords(passfile(primary)).pop()


@scenario(durability=(), root=True, bare="it runs a second server on a host")
def password_spares_wildcard(stage, _note):
    """a second server on the host keeps its login by a line with *, and a node that joins later gets the new password"""
    cluster = stage.new_cluster()
    cluster.found()
    first, former = cluster.primary(), cluster.password
    other, port = first.host.path("other"), first.pg_port + 20
    write_file(first.host.path("pwfile"), former, 0o600, cluster.place.owner)
    first.host.run([os.path.join(cluster.pg, "initdb"), "-N", "-A", "scram-sha-256", "-U", "repmgr", "--pwfile",
                    first.host.path("pwfile"), other])
    write_file(os.path.join(other, "pg_hba.conf"), "host all all samenet scram-sha-256\n", owner=cluster.place.owner)
    first.host.start([os.path.join(cluster.pg, "postgres"), "-D", other, "-p", str(port), "-h", first.host.address, "-k", ""],
                     "other.log")

    def other_works():
        return first.host.run([os.path.join(cluster.pg, "psql"), "-Xwc", "",
                               f"{first.conninfo} port={port} dbname=postgres passfile={first.host.path('passfile')}"])
    wait_for("the second server", other_works, WAIT_S, 0.2)
    change(first, "-", input="changed")
    all_log_in(cluster.data_nodes)
    other_works()

    cluster.password = "changed"
    late = cluster.stranger(4, "n4")
    cluster.nodes.append(late)
    late.configure(join=[first])
    cluster.share_secret_with(late)
    cluster.join(late)
    all_log_in(cluster.data_nodes)
    other_works()


@scenario(durability=(), bare="it makes its own replication user, and shuts the superuser out")
def password_repairs(stage, note):
    """a refused password is one problem for each node, and the command repairs it, an expired one too"""
    cluster = stage.new_cluster()
    (first, second), witness = cluster.data_nodes, cluster.witnesses[0]
    nodes = cluster.data_nodes
    cluster.found()
    former = passfile(first)
    first.sql("ALTER ROLE repmgr PASSWORD 'by hand' VALID UNTIL '2020-01-01'")
    second.rmctl("restart", "--timeout", "1", check=False)
    first.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'repmgr'")
    for node in nodes:
        def named_once(node=node):
            same(named_problems.texts(witness, node)[1:], [])
            expect("".join(named_problems.texts(witness, node)), node.host.path("passfile"), "rmctl role password")
            return True
        wait_for(f"one problem of {node.name}", named_once, WAIT_S, 0.5)
    refused(witness, ["role", "password", "--valid-until", "2021-01-01"], "has passed", "nothing has changed")
    refused(witness, ["role", "password", "-"], "one line", input="")
    refused(witness, ["role", "password", "-U", "writer"], "neither")
    same(passfile(first), former)
    expect(change(witness), "valid until 2020-01-01")
    is_finished(nodes, former)
    cluster.wait_settled()
    note("expired and wrong everywhere")

    former = passfile(second)
    give_passfile(first, "*:*:*:repmgr:wrong\n")
    first.sql("ALTER ROLE repmgr VALID UNTIL '2999-01-01'")
    refused(first, ["role", "password", "--superuser", "nobody"], "can log in", "nothing has changed")
    if server_major() < 16:
        refused(second, ["role", "password", "--superuser", "nobody"], "must be superuser", "--superuser", "nothing has changed")
        first.sql("ALTER ROLE repmgr SUPERUSER")
    expect(change(second, "--superuser", "nobody"), "2999-01-01")
    is_finished(nodes, former)
    note("without a superuser")

    first.sql("CREATE ROLE streamer REPLICATION LOGIN PASSWORD 'stream'")
    kept = passfile(first)
    for node in nodes:
        with open(os.path.join(node.data, "pg_hba.conf"), "a", encoding="utf-8") as file:
            file.write("host replication streamer samenet scram-sha-256\n")
        node.sql("SELECT pg_reload_conf()")
        node.configure(replication_user="streamer")
        give_passfile(node, kept + "*:*:replication:streamer:stream\n")
        node.stop_daemon()
        node.start_daemon()
        cluster.wait_control(node)
        cluster.wait_settled()
    expect(change(first), "-U streamer")
    expect(passfile(second), ":streamer:stream\n")
    change(second, "-U", "streamer", "--valid-until", "2999-01-01")
    same(first.value("SELECT rolvaliduntil::date FROM pg_roles WHERE rolname = 'streamer'"), "2999-01-01")
    expect(passfile(first), f"{first.host.address}:{first.pg_port}:*:streamer:")
    all_log_in(nodes, "streamer")
    switch_to(cluster, second)
