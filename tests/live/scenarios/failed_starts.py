"""Restarts after which PostgreSQL cannot start as it is configured, and what the commands say then."""

import os

import named_problems
from checks import hold, wait_says
from helpers import hangs
from helpers.stops import WAIT_S, order, switch
from patience import Patience
from shell import Failure, stays, wait_for
from trial import scenario
from wal import is_well, new_cluster

BARE = "it has settings of its own"
MANY_LOCKS = "BEGIN; SELECT count(pg_advisory_xact_lock(n)) FROM generate_series(1, 30000) AS n; PREPARE TRANSACTION 'locks'"


def set_in_file(node, **settings):
    """As an operator does on one node: the last line of postgresql.conf before raftmgr's own."""
    node.write_local_conf("".join(f"{name} = {value}\n" for name, value in settings.items()))
    node.sql("SELECT pg_reload_conf()")


def stays_primary(cluster, primary, setting, value):
    if cluster.wait_settled() is not primary or primary.value(f"SHOW {setting}") != value:
        raise Failure(f"{primary.name} should be the primary, with {setting} = {value}")


@scenario(durability=(), bare=BARE, root=True)
def restart_with_too_little(stage, _note):
    """prepared transactions and slots need more than the files allow: the primary starts with what it had, and says so"""
    cluster = new_cluster(stage)
    first, second = cluster.data_nodes
    cluster.found()
    set_in_file(first, max_prepared_transactions=10)
    order(first, "restart")
    first.sql("BEGIN; CREATE TABLE prepared (); PREPARE TRANSACTION 'open'")
    wait_for("the standby to get the value", lambda: second.value("SHOW max_prepared_transactions") == "10", WAIT_S, 0.2)
    switch(cluster)
    wait_says(second, "rmctl config set --postgresql max_prepared_transactions 10")
    if "needs a restart" in second.status_text():
        raise Failure(f"status asks for the restart that lowers the value: {second.status_text()}")
    order(second, "restart")
    stays_primary(cluster, second, "max_prepared_transactions", "10")
    order(second, "config", "set", "--postgresql", "max_prepared_transactions", "10")
    is_well(second)

    set_in_file(second, max_locks_per_transaction=1000, wal_level="logical")
    order(second, "restart")
    second.sql(MANY_LOCKS, timeout_s=WAIT_S)
    second.sql("ROLLBACK PREPARED 'open'")
    set_in_file(second, wal_level="logical")
    wait_says(second, "needs a restart", "max_locks_per_transaction")
    order(second, "restart", status=1, names=["not in effect", "max_locks_per_transaction is too low"])
    stays_primary(cluster, second, "max_locks_per_transaction", "1000")
    set_in_file(second, max_locks_per_transaction=1000, wal_level="logical")
    is_well(second)
    order(second, "restart")
    set_in_file(second, wal_level="logical")  # the restart comes before raftmgrd's next check of the files
    order(second, "restart", status=1, names=["not in effect", "max_locks_per_transaction is too low"])
    second.sql("COMMIT PREPARED 'locks'")

    second.sql("SELECT pg_create_logical_replication_slot('kept', 'pgoutput')", timeout_s=WAIT_S)
    for name, value, kept in (("wal_level", "replica", "logical"), ("max_replication_slots", 1, "10")):
        settings = {"max_locks_per_transaction": 1000, "wal_level": "logical"}
        settings[name] = value
        set_in_file(second, **settings)
        order(second, "restart", status=1, names=["not in effect", f"{name} is too low"])
        stays_primary(cluster, second, name, kept)


@scenario(durability=(), bare=BARE)
def restart_withdrawn(stage, _note):
    """a new setting that is removed again needs no restart, also after a start has failed with it; one in effect does"""
    cluster = new_cluster(stage)
    cluster.found()
    standby = cluster.data_nodes[1]
    for settings in ({"max_files_per_process": 900}, {"shared_preload_libraries": "misspelled"}):
        set_in_file(standby, **settings)
        named_problems.wait(standby, "restart_pending", standby, quotes=settings)
        if "shared_preload_libraries" in settings:
            named_problems.wait(standby, "library_missing", standby, quotes=["misspelled"])
            hold("no restart is advised", not named_problems.wait(standby, "restart_pending", standby)["command"])
            order(standby, "restart", status=1, names=["not in effect", "misspelled"])
            named_problems.wait(standby, "config_error_bypassed", standby)
            stays("the error", lambda: "config_error_bypassed" in named_problems.names(standby), 10, 1)
        set_in_file(standby)
        named_problems.wait_gone(standby, "restart_pending")
        named_problems.wait_gone(standby, "config_error_bypassed")
    for settings in ({"max_files_per_process": 900}, {"shared_preload_libraries": "'auto_explain, $libdir/plpgsql'"}, {}):
        set_in_file(standby, **settings)
        named_problems.follow(standby, "restart_pending", standby)
    is_well(standby)


@scenario(durability=(), bare=BARE)
def libraries_on_slow_disk(stage, _note):
    """the search for a library to preload does not hold the daemon up, and names a missing one when the disk answers"""
    cluster = new_cluster(stage)
    primary = cluster.data_nodes[0]
    hangs.preload(primary, hangs.install_library(stage, cluster.place))
    cluster.found()
    hangs.order(primary, "slow libraries")
    set_in_file(primary, shared_preload_libraries="misspelled")
    named_problems.wait(primary, "restart_pending", primary)
    stays("an unknown result", lambda: "library_missing" not in named_problems.names(primary), 5, 1)
    primary.rmctl("config", "set", "durability", "async", timeout_s=10)
    hangs.order(primary, "")
    named_problems.wait(primary, "library_missing", primary, quotes=["misspelled"])
    set_in_file(primary, shared_preload_libraries="auto_explain")
    named_problems.wait(primary, "restart_pending", primary, command=True)


@scenario(durability=(), bare=BARE, root=True)
def restart_ends_in_failover(stage, _note):
    """the primary cannot start again, and another node takes over: the command says both, and does not end with 0"""
    cluster = new_cluster(stage)
    first, second = cluster.data_nodes
    cluster.found()
    damaged = os.path.join(first.data, "pg_replslot", "damaged")
    first.sql("SELECT pg_create_physical_replication_slot('damaged')")
    with open(os.path.join(damaged, "state"), "r+b") as file:
        file.write(b"nonsense")
    command = first.host.start([cluster.program("rmctl"), "-f", first.conf, "node", "service", "--action=restart"], "order",
                               group="clients")
    cluster.wait_primary(not_node=first, deadline_s=WAIT_S)
    os.unlink(os.path.join(damaged, "state"))
    os.rmdir(damaged)
    status = command.wait(WAIT_S)
    for text in ("has failed to start", "wrong magic number", f'ended in a failover: node "{second.name}"'):
        if status != 5 or not first.host.count_in(text, "order"):
            with open(first.host.path("order"), encoding="utf-8") as file:
                raise Failure(f"the restart has ended with {status}, and should say '{text}': {file.read()}")
    cluster.wait_settled(WAIT_S)


@scenario(durability=(), bare=BARE, root=True)
def no_server_starts(stage, _note):
    """no data node can open its log: status calls no server up, and offers no promotion"""
    cluster = new_cluster(stage)
    primary = cluster.data_nodes[0]
    for node in cluster.data_nodes:
        node.settings["server_log_file"] = os.path.join(node.host.mkdir("logs"), "server.log")
    cluster.found()
    for node in reversed(cluster.nodes):
        node.host.kill()
    for node in cluster.data_nodes:
        os.rename(node.host.path("logs"), node.host.path("gone"))
    for node in cluster.nodes:
        node.boot()
    for node in cluster.data_nodes:
        named_problems.wait(primary, "start_failed", node)

    def is_true():
        if "standby promote" in (said := primary.status_text()) or "primary_closed" in named_problems.names(primary):
            raise Failure(said)
        return True
    stays("a true status", is_true, 15, 0.5)
    for node in cluster.data_nodes:
        node.host.mkdir("logs")
    cluster.wait_settled()


@scenario(durability=(), root=True, bare="it preloads a library into a daemon",
          patient=Patience("a daemon is held up for a second, and its logins are slow", failure_timeout="4s", lease_ttl="5s"))
def refused_during_start(stage, _note):
    """a login that was refused before the server listened is no sign of a firewall, however late the daemon notices it"""
    cluster = stage.new_cluster(data=3, witnesses=0)
    primary, upstream, cascaded = cluster.data_nodes
    hangs.preload(upstream, hangs.install_library(stage, cluster.place))
    cluster.found()
    primary.rmctl("member", "set", cascaded.name, "upstream_node_id", str(upstream.number))
    wait_for("the cascade", lambda: upstream.sql("SELECT 1 FROM pg_stat_replication"), WAIT_S)
    upstream.sql("ALTER SYSTEM SET shared_buffers = '1GB'")     # so that the port opens well after postmaster.pid is written
    upstream.sql("ALTER SYSTEM SET pre_auth_delay = 2")         # and the next login does not correct the verdict at once
    hangs.order(upstream, "late refusals")
    primary.rmctl("restart", upstream.name, timeout_s=WAIT_S)
    stays("a sound port", lambda: "firewall" not in primary.status_text(), 3)
    hangs.order(upstream, "")
    upstream.sql("ALTER SYSTEM RESET pre_auth_delay")
    upstream.sql("SELECT pg_reload_conf()")
