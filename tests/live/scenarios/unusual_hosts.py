"""Hosts that differ from the usual one: in their disks, their names, and the places of their files."""

import glob
import os
import shutil
import signal

from shell import Failure, stays, wait_for, write_file
from trial import scenario

BARE = "it makes an installation of its own"
PATIENCE_S = 25


def begin_alone(cluster, prepare, **settings):
    """A cluster of one node. prepare(node) changes its new data directory."""
    node = cluster.nodes[0]
    cluster.claim_tested = True
    cluster.before_first_start = prepare
    node.configure(**settings)
    cluster.initdb(node)
    cluster.begin(node)
    return node


@scenario(durability=None, bare=BARE)
def wal_disk_missing(stage, note):
    """pg_wal of a standby leads nowhere at a boot: raftmgrd goes on and names it, and the server starts when it is back"""
    cluster = stage.new_cluster()
    cluster.found()
    node = cluster.data_nodes[1]
    node.host.kill()
    os.rename(os.path.join(node.data, "pg_wal"), node.host.path("unmounted"))
    os.symlink(node.host.path("wal"), os.path.join(node.data, "pg_wal"))
    node.boot()
    stays("raftmgrd", node.daemon_runs, 3)
    wait_for("status to name the folder", lambda: node.host.path("wal") in cluster.primary().status_text(), PATIENCE_S)
    os.rename(node.host.path("unmounted"), node.host.path("wal"))
    cluster.wait_settled()
    note("named, and back")


@scenario(durability=None, bare=BARE)
def data_lost_beside_waldir(stage, note):
    """a node with waldir loses its data directory, and its old WAL is still there: it clones itself"""
    cluster = stage.new_cluster()
    cluster.found()
    node = cluster.data_nodes[1]
    node.configure(rejoin="clone", waldir=node.host.path("wal"))
    for _ in range(2):
        node.host.kill()
        shutil.rmtree(node.data)
        node.host.mkdir("data", 0o700)
        node.boot()
        wait_for("the clone to run", node.in_recovery, PATIENCE_S, 0.3)
        cluster.wait_settled()
    note("cloned twice")


@scenario(durability=None, bare=BARE)
def own_certificate_paths(stage, note):
    """each conninfo names a certificate at a path of its own: a standby streams with its own"""
    cluster = stage.new_cluster()
    for node in cluster.data_nodes:
        write_file(node.host.path("client.crt"), "", 0o600, cluster.place.owner)
        node.settings["conninfo"] = f"{node.conninfo} sslcert={node.host.path('client.crt')}"
    cluster.found()
    standby = cluster.data_nodes[1]
    if standby.host.path("client.crt") not in (used := standby.value("SHOW primary_conninfo")):
        raise Failure(f"{standby.name} connects by {used}")
    note("its own")


@scenario(durability=None, root=True, bare=BARE)
def second_address_of_a_name(stage, note):
    """conninfo names localhost, and the server listens only at the second address of that name"""
    cluster = stage.new_cluster(1, 0)
    host = cluster.nodes[0].host
    host.use_hosts_file("127.0.0.1 localhost\n127.0.0.2 localhost\n")
    addresses = [line.split()[0] for line in host.run(["getent", "ahosts", "localhost"]).stdout.splitlines()]
    if addresses[0] == addresses[-1]:
        raise Failure(f"localhost should have two addresses: {addresses}")

    def prepare(node):
        node.write_local_conf(f"listen_addresses = '{addresses[-1]}'\n")
        with open(os.path.join(node.data, "pg_hba.conf"), "a", encoding="utf-8") as file:
            file.write("host all repmgr samehost scram-sha-256\n")
    node = begin_alone(cluster, prepare, conninfo="host=localhost user=repmgr dbname=repmgr")
    wait_for("the daemon's session", lambda: node.sql(
        "SELECT 1 FROM pg_stat_activity WHERE application_name LIKE 'raftmgrd %'"), PATIENCE_S)
    note(f"reached at {addresses[-1]}")


@scenario(durability=None, bare=BARE)
def configuration_elsewhere(stage, note):
    """the server was started with -D of its configuration, which names no hba_file or ident_file: a restart finds both"""
    cluster = stage.new_cluster(1, 0)
    etc = cluster.nodes[0].host.mkdir("etc")

    def start_from_etc(node):
        for name in ("postgresql.conf", "pg_hba.conf", "pg_ident.conf"):
            os.rename(os.path.join(node.data, name), os.path.join(etc, name))
        with open(os.path.join(etc, "postgresql.conf"), "a", encoding="utf-8") as file:
            file.write(f"data_directory = '{node.data}'\n")
        node.host.run([os.path.join(cluster.pg, "pg_ctl"), "-D", etc, "-w", "-l", node.host.path("log", "start.log"), "start"])
    cluster.start_plain = start_from_etc
    node = begin_alone(cluster, lambda _: None, config_directory=etc)
    node.rmctl("restart", timeout_s=PATIENCE_S)
    if (used := node.value("SHOW ident_file")) != os.path.join(etc, "pg_ident.conf"):
        raise Failure(f"the server reads {used}")
    note("found")


@scenario(durability=None, bare=BARE)
def open_segment_damaged(stage, note):
    """a bit changes in the middle of the newest part of a witness's log: it does not go on with a shorter log"""
    cluster = stage.new_cluster()
    cluster.found()
    cluster.claim_tested = True
    node = cluster.witnesses[0]
    for priority in range(1, 6):
        cluster.primary().rmctl("member", "set", "n2", "priority", str(priority))
    node.stop_daemon(signal.SIGKILL)
    with open(min(glob.glob(node.host.path("state", "raft", "open-*"))), "r+b") as file:
        content = file.read()
        middle = content.index(b"n2", len(content.rstrip(b"\0")) // 4)
        file.seek(middle)
        file.write(b"o")
    node.start_daemon()
    wait_for("the damage to be named", lambda: node.host.count_in("is damaged (open-", "daemon.log"), PATIENCE_S)
    note("named")


@scenario(durability=None, root=True, bare=BARE)
def large_cookie(stage, note):
    """a browser sends 2 kB of cookies of other programs: it gets the status page"""
    node = begin_alone(stage.new_cluster(1, 0, http_listen="127.0.0.1:8008"), lambda _: None)
    code = node.host.run(["curl", "-s", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_code}", "-b", "other=" + "x" * 2000,
                          "http://127.0.0.1:8008/ui"]).stdout
    if code != "200":
        raise Failure(f"the status page answers {code}")
    note("200")
