"""A server runs, but does not listen at the address of its conninfo."""

import os

import named_problems
from checks import wait_says
from patience import Patience
from shell import Failure, now_us, stays, wait_for
from trial import scenario

WAIT_S = 45
SECOND_ADDRESS = "the certificates name only the first address of each host"


def second_address(node):
    return node.host.address.rsplit(".", 1)[0] + f".{100 + node.number}"


def change_address(node, verb):
    node.host.inside(["ip", "addr", verb, f"{second_address(node)}/24", "dev", "eth0"])


def listen_at(node, addresses):
    with open(os.path.join(node.data, "postgresql.auto.conf"), "a", encoding="utf-8") as file:
        file.write(f"listen_addresses = '{addresses}'\n")


def boot_without_address(trial):
    """All hosts boot, with a second address for conninfo. The primary's host does not have it yet."""
    cluster = trial.cluster
    trial.load.stop()
    for node in cluster.data_nodes:
        change_address(node, "add")
    for address_is_there in (True, False):
        for node in cluster.nodes:
            node.host.kill()
        if not address_is_there:
            change_address(trial.primary, "del")
        for node in cluster.data_nodes:
            node.configure(join=cluster.others(node),
                           conninfo=node.conninfo.replace(node.host.address, second_address(node)))
            listen_at(node, f"{node.host.address},{second_address(node)}")
        for node in cluster.nodes:
            node.boot()
        if address_is_there:
            trial.primary = cluster.wait_settled()
            trial.token = trial.primary_token()


def writes_at_conninfo(node):
    psql = [os.path.join(node.cluster.pg, "psql"), "-X", "-h", second_address(node), "-U", "writer", "-d", "app"]
    return node.cluster.client.run(["env", "PGCONNECT_TIMEOUT=2", *psql, "-c", "CREATE TEMP TABLE t ()"])


@scenario(fresh=True, root=True, bare=SECOND_ADDRESS,
          patient=Patience("the address must come before the standby takes over", failure_timeout="8s", lease_ttl="12s"))
def address_comes_late(trial):
    """the primary's host gets its address after PostgreSQL has started: status promises no writes, and it restarts"""
    boot_without_address(trial)
    wait_says(trial.cluster.witnesses[0], "THE CLUSTER ACCEPTS NO WRITES", "this host does not have that address")
    change_address(trial.primary, "add")
    wait_for("a client to write", lambda: writes_at_conninfo(trial.primary), WAIT_S, 0.2)
    trial.begin_load()
    trial.fault(now_us())
    trial.no_failover()


@scenario(fresh=True, root=True, bare=SECOND_ADDRESS)
def address_stays_away(trial):
    """the primary's host does not get its address: the standby takes over"""
    boot_without_address(trial)
    other = trial.cluster.others(trial.primary)[0]
    wait_for("a client to write on the other node", lambda: writes_at_conninfo(other), 2 * WAIT_S, 0.5)
    change_address(trial.primary, "add")
    wait_for("the old primary to listen", lambda: trial.cluster.client.run(
        [os.path.join(trial.cluster.pg, "pg_isready"), "-h", second_address(trial.primary)]), 2 * WAIT_S, 0.5)
    trial.cluster.wait_settled()
    trial.begin_load()
    trial.fault(now_us())


@scenario(fresh=True, root=True, bare="it changes the hosts' own settings on purpose")
def listens_on_localhost(trial):
    """a wrong listen_addresses: no next primary, no loop of restarts, and rmctl restart works when it is corrected"""
    standby, primary = trial.standbys[0], trial.primary
    trial.fault(now_us())
    for node in (standby, primary):
        listen_at(node, "localhost")
        done = node.rmctl("restart", check=False, timeout_s=90)
        if done.returncode == 0 or "listen_addresses" not in done.stderr:
            raise Failure(f"rmctl restart does not name the mistake: {done.stderr}")
        shown = wait_says(node, f"{node.name}: no client can connect to {node.host.address} port 5432, because "
                          "PostgreSQL does not listen there, even after a restart", "NOT SURVIVABLE")
        if f"Next primary: {standby.name}" in shown or ("ACCEPTS NO WRITES" in shown) != (node is primary):
            raise Failure(f"status is wrong: {shown}")
    before, starts = primary.postmaster(), set()

    def no_loop():
        """Without a login, the standby stops once to compare its WAL with that of the restarted primary."""
        starts.add(standby.postmaster())
        return primary.postmaster() == before and len(starts - {None}) <= 2
    stays("the servers", no_loop, 30)
    for node in (primary, standby):
        listen_at(node, node.host.address)
        named_problems.follow(node, "not_reachable", node)
    trial.no_failover()


@scenario(fresh=True, root=True, bare="the firewall is about raftmgrd's own connections alone")
def firewall_refuses_the_daemon(trial):
    """a firewall refuses connections from the primary's own host: no restart, no failover, and clients write"""
    primary = trial.primary
    before = primary.postmaster()
    trial.fault(now_us())
    primary.host.inside(["nft", "-f", "-"], input="table ip live {\nchain in { type filter hook input priority 0; "
                        "iif lo tcp dport 5432 tcp flags syn reject with tcp reset; }\n}\n")
    primary.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'repmgr'"
                " AND backend_type = 'client backend'")
    named_problems.wait(primary, "own_login_fails")
    wait_says(primary, "The cluster accepts writes")
    stays("the server", lambda: primary.postmaster() == before, 13)
    trial.writes_again()
    primary.host.heal()
    trial.no_failover()
