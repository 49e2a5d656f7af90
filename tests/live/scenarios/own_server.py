"""raftmgrd believes only its own server, wherever conninfo leads."""

import sys

import named_problems
import renumbering_relay
from checks import hold, refused
from helpers.damaged_wal import WAIT_S, Commits
from helpers.logs import daemon_log
from shell import stays, wait_for, write_file
from trial import scenario, variant
from wal import is_well, switch_to

BARE = "it rewrites raftmgr.conf"
WATCHED_S = 6  # longer than the pause between two logins of raftmgrd
POOLER_PORT = 6439
POOLER_INI = """[databases]
repmgr = host={to.host.address} port={to.pg_port} user=repmgr password={password}
[pgbouncer]
listen_addr = {address}
listen_port = {port}
unix_socket_dir =
auth_type = any
pool_mode = {mode}
ignore_startup_parameters = options
"""


def start_pooler(node, target, mode):
    """Starts a PgBouncer on the node's host that leads to the target's server, and returns the conninfo for it."""
    port = POOLER_PORT + node.pg_port % 1000
    write_file(node.host.path("pooler.ini"),
               POOLER_INI.format(to=target, password=node.cluster.password, address=node.host.address, port=port, mode=mode),
               0o600, node.host.place.owner)
    node.host.start(["/usr/sbin/pgbouncer", node.host.path("pooler.ini")], "pooler.log")
    wait_for("PgBouncer to listen", lambda: node.host.count_in("process up", "pooler.log"), WAIT_S)
    return f"host={node.host.address} port={port} user=repmgr dbname=repmgr"


def start_renumbering(node, target):
    """Returns a conninfo for the target's server, whose logins give the number of a process of the node's own server."""
    port = POOLER_PORT + node.pg_port % 1000
    number = node.value("SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'")
    node.host.start([sys.executable, renumbering_relay.__file__, node.host.address, str(port), target.host.address,
                     str(target.pg_port), number], "relay.log", group="clients", as_root=True)
    wait_for("the relay to listen", lambda: node.host.count_in("listening", "relay.log"), WAIT_S)
    return f"{node.conninfo} port={port} sslmode=disable gssencmode=disable channel_binding=disable"


def restart_with(node, conninfo):
    """Restarts the node's daemon with this conninfo."""
    node.stop_daemon()
    node.configure(conninfo=conninfo)
    node.start_daemon()
    node.cluster.wait_control(node)


def watch(commits, postmasters):
    """Commits for a while, and checks that no server is stopped or marked meanwhile."""
    def serves():
        commits.primary.sql("INSERT INTO public.held VALUES (1)")
        return {node: node.postmaster() for node in postmasters} == postmasters

    commits.write()
    stays("each server to keep running", serves, WATCHED_S, 0.3)
    for node in postmasters:
        hold("no data is marked", not any(event in daemon_log(node) for event in ("unpermitted_primary", "wal_damaged")))


@variant("conninfo-equal-numbers", "also if a local process has the session's number", {"renumbered": True}, root=True)
@variant("conninfo-names-pooler", "also behind a pooler on the own host", {"pooler": True})
@variant("conninfo-names-standby", "also on the primary, which stays the primary", {"on_primary": True})
@scenario(durability=(), bare=BARE, program="pgbouncer")
def conninfo_names_primary(stage, _note, on_primary=False, pooler=False, renumbered=False):
    """a conninfo that leads to another member's server is named, harms no server, and only has to be corrected"""
    commits = Commits(stage)
    cluster = commits.cluster
    node, other = (commits.primary, commits.standby) if on_primary else (commits.standby, commits.primary)
    postmasters = {one: one.postmaster() for one in (node, other)}
    restart_with(node, start_pooler(node, other, "transaction") if pooler else
                 start_renumbering(node, other) if renumbered else other.conninfo)
    named_problems.wait(commits.witness, "own_login_fails", node, WAIT_S, quotes=["conninfo leads to another server"])
    watch(commits, postmasters)
    hold("the members keep its last conninfo",
         [row["conninfo"] for row in commits.witness.status()["members"] if row["node_id"] == node.number] == [node.conninfo])
    restart_with(node, node.conninfo)
    hold("the primary is the same", cluster.wait_settled() is commits.primary)
    hold("no server was restarted", {one: one.postmaster() for one in postmasters} == postmasters)
    is_well(commits.witness)
    hold("the standby can take over", switch_to(cluster, commits.standby) is commits.standby)
    commits.check_whole()


@scenario(durability=(), bare=BARE)
def conninfo_of_new_standby(stage, _note):
    """the registration refuses a conninfo that leads to the primary, and works without a new clone once that is corrected"""
    commits = Commits(stage)
    cluster = commits.cluster
    node = cluster.stranger(7, "n7")
    cluster.share_secret_with(node)
    node.configure(join=[commits.primary], conninfo=commits.primary.conninfo)
    cluster.clone(node, commits.primary, "--fast-checkpoint")
    node.start_daemon()
    cluster.wait_control(node)
    refused(node, ["standby", "register"], "conninfo leads to another server", timeout_s=WAIT_S)
    restart_with(node, node.conninfo)
    node.rmctl("standby", "register", timeout_s=WAIT_S)
    cluster.nodes.append(node)
    cluster.wait_settled()
    is_well(commits.primary)


@scenario(durability=(), bare=BARE)
def conninfo_in_failover(stage, _note):
    """a standby whose conninfo names another standby does not hold up a failover, and needs no rebuild"""
    commits = Commits(stage)
    cluster, sound = commits.cluster, commits.standby
    node = cluster.stranger(7, "n7")
    cluster.share_secret_with(node)
    node.configure(join=[commits.primary])
    cluster.join(node)
    cluster.nodes.append(node)
    cluster.wait_settled()
    restart_with(node, sound.conninfo)
    named_problems.wait(sound, "own_login_fails", node, WAIT_S, quotes=["conninfo"])
    commits.write()
    commits.primary.host.kill()
    hold("the other standby takes over", cluster.wait_primary(commits.primary, WAIT_S) is sound)
    commits.check(sound)
    restart_with(node, node.conninfo)
    commits.primary.boot()
    commits.check_whole()


@scenario(durability=(), bare=BARE, program="pgbouncer")
def conninfo_names_own_pooler(stage, _note):
    """a pooler that leads to the node's own server is accepted, also after a restart of that server"""
    commits = Commits(stage)
    node = commits.standby
    conninfo = start_pooler(node, node, "session")
    restart_with(node, conninfo)
    commits.cluster.wait_settled()
    watch(commits, {node: node.postmaster()})
    node.rmctl("restart", timeout_s=WAIT_S)
    commits.cluster.wait_settled()
    hold("the members have the new conninfo", conninfo in [row["conninfo"] for row in commits.witness.status()["members"]])
    hold("it was never taken for another server", "another server" not in daemon_log(node) + named_problems.text(node))
