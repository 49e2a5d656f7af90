"""The faults that `--kind lasting` draws. Each function gets the victim, and nothing ever repairs what it does."""

import collections
import contextlib
import signal

import injectors
from disturbances import suspend, unplug
from shell import Failure

HTTP_PORT = 8008
SPARE_WAL_MB = 32
FAULTS = {}
# on: "data" and "state" need a disk for that directory, "server" needs a data node, and "host" and "link" take any member.
# only: the one role that the victim can have.
Fault = collections.namedtuple("Fault", "strike weight on only")


def fault(weight, on, only=None):
    def register(function):
        FAULTS[function.__name__.replace("_", "-")] = Fault(function, weight, on, only)
        return function
    return register


def prepare(cluster):
    """Gives a cluster what its fault needs, before it is founded."""
    case, on = cluster.case, FAULTS[cluster.case["lasting"]].on
    cluster.settings["http_listen"] = f"0.0.0.0:{HTTP_PORT}"
    for node in cluster.data_nodes[1:]:
        node.settings.update({"manual": {"failover": "manual"}, "priority-0": {"priority": 0}}.get(case["lasting.failover"], {}))
    possible = {"primary": cluster.nodes[:1], "standby": cluster.nodes[1:2], "witness": cluster.witnesses,
                "leader": cluster.nodes}
    for node in possible[case["lasting.who"]] if on in ("data", "state") else ():
        node.disk = injectors.FaultyDisk(node, data=on == "data", state=on == "state" or case["state_on_disk"] == "yes")


def peers(node):
    """The hosts at the other end of the faulty links. Clients still reach every host."""
    others = node.cluster.others(node)
    chosen = {"all": others, "data": [other for other in others if other.is_data], "one": others[-1:]}
    return [other.host for other in chosen[node.cluster.case["lasting.from"]]]


# --- the disk of the data directory ---

@fault(3, "data")
def disk_dies(node):
    node.disk.die()


@fault(4, "data", only="primary")
def disk_dies_with_unsent_wal(node):
    with injectors.unsent_wal(node):
        node.disk.die(cached=False)


@fault(1, "data", only="primary")
def wal_reads_hang(node):
    with injectors.unsent_wal(node):
        node.disk.hang_reads(only_wal=True)


@fault(2, "data")
def disk_reads_hang(node):
    node.disk.hang_reads()


@fault(2, "data")
def disk_writes_hang(node):
    """Another program's writes to the same device complete."""
    node.disk.write_beside()
    node.disk.hang_writes()


@fault(1, "data")
def disk_hangs_twice(node):
    node.disk.hang_now_and_then(once=True)


@fault(2, "data")
def disk_hangs_now_and_then(node):
    node.disk.hang_now_and_then()


@fault(2, "data")
def disk_fails(node):
    node.disk.fail()


@fault(2, "data")
def disk_full(node):
    """The server then uses up its spare WAL segments."""
    node.disk.fill()
    with contextlib.suppress(Failure):  # the primary may be the one that panics
        node.cluster.nodes[0].pass_wal(SPARE_WAL_MB)


# --- the disk of the state directory ---

@fault(4, "state")
def state_dies(node):
    node.disk.die()


@fault(4, "state")
def state_writes_hang(node):
    node.disk.hang_writes()


@fault(3, "state")
def state_full(node):
    node.disk.fill()


@fault(2, "state")
def state_fails(node):
    node.disk.fail()


# --- firewalls and links ---

@fault(3, "server")
def new_connections_dropped(node):
    injectors.block_port(node.host, node.pg_port)


@fault(2, "server")
def new_remote_connections_refused(node):
    injectors.block_port(node.host, node.pg_port, local=False, reject=True)


@fault(2, "server")
def port_blocked(node):
    injectors.block_port(node.host, node.pg_port, established=True)


@fault(2, "server")
def port_blocked_for_remote_hosts(node):
    injectors.block_port(node.host, node.pg_port, established=True, local=False)


@fault(1, "host")
def new_peer_connections_dropped(node):
    injectors.block_port(node.host, node.peer_port)


@fault(1, "host")
def peer_port_blocked(node):
    injectors.block_port(node.host, node.peer_port, established=True)


@fault(5, "link")
def large_packets_dropped(node):
    injectors.drop_large_packets(node.host, peers(node))


@fault(2, "link")
def cannot_send(node):
    injectors.cut_one_way([node.host], peers(node))


@fault(2, "link")
def cannot_receive(node):
    injectors.cut_one_way(peers(node), [node.host])


@fault(2, "link")
def partition(node):
    injectors.filter_between(node.host, peers(node), "drop")


# --- PostgreSQL ---

@fault(4, "server")
def server_cannot_start(node):
    injectors.prevent_start(node)
    node.kill_postmaster(signal.SIGQUIT)


@fault(2, "server")
def sessions_fail(node):
    injectors.break_sessions(node)


@fault(1, "server")
def postmaster_hangs(node):
    suspend([node.postmaster()])


@fault(1, "server")
def server_hangs(node):
    suspend(node.postgres_pids())


@fault(2, "server")
def replication_hangs(node):
    suspend(node.processes("walsender") + node.processes("walreceiver"))


@fault(1, "server", only="standby")
def replay_hangs(node):
    suspend(node.processes("startup"))


# --- raftmgrd and the whole host ---

@fault(7, "host")
def daemon_dead(node):
    node.stop_daemon(signal.SIGKILL)


@fault(1, "host")
def daemon_stopped(node):
    node.stop_daemon()


@fault(2, "host")
def daemon_hangs(node):
    suspend([node.daemon.pid])


@fault(1, "host")
def host_lost(node):
    injectors.lose_host(node.host)


@fault(1, "host")
def host_frozen(node):
    node.host.freeze()


@fault(1, "host")
def host_unplugged(node):
    unplug([node.host])
