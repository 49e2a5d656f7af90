"""The whole cluster is stopped, moved and started, by the steps of the manual."""

import re
import shlex
import signal

import manual
from acks import Load, lost_rows
from checks import expect, hold, wait_says
from cluster import Cluster
from helpers.routes import start_holder
from shell import now_us, stays, wait_for, write_file
from trial import scenario, variant

STOP = ("Stop and start the whole cluster", "operations.md")
MOVE = ("Steps", "reference/new-addresses.md")
NETWORK = "10.1.0"  # the manual's new network; it exists only in the namespaces of the test
WAIT_S = 60
ABSENT_S = 8        # a failover would have happened by then
OPTIONS = {"durability": (), "root": True, "bare": "the certificates and rules of the lived-in hosts contain their addresses"}


def steps(section):
    return manual.steps(*section)


def follow(cluster, block):
    """Runs commands of the manual on db1, db2 and db3. Returns what the last one printed."""
    shown = None
    for host, command in block:
        node = cluster.nodes[int(host[2:]) - 1]
        if command == "systemctl poweroff":
            node.stop_daemon(signal.SIGPWR)
            node.host.kill()
        else:
            shown = node.rmctl(*shlex.split(command)[1:], check=command != "rmctl status").stdout
    return shown


def begin(stage, untrusted=False):
    """Returns a cluster whose servers listen on all addresses, as after rmctl init, and its writer."""
    cluster = stage.new_cluster(kind=Everywhere)
    cluster.untrusted = untrusted
    cluster.found()
    load = Load(cluster, 0, pinned=False, pause_ms=20)
    load.main.wait_acks(20, now_us(), WAIT_S)
    return cluster, load


class Everywhere(Cluster):
    """Its servers have listen_addresses = '*'."""

    def before_first_start(self, node):
        with open(f"{node.data}/postgresql.conf", "a", encoding="utf-8") as file:
            file.write("listen_addresses = '*'\n")


def renumber(cluster, numbers):
    """Gives the hosts, and that of the clients, these addresses in place of their own."""
    for host, address in zip([*(node.host for node in cluster.nodes), cluster.client], numbers):
        host.inside(["ip", "address", "del", f"{host.address}/24", "dev", "eth0"])
        host.inside(["ip", "address", "add", f"{address}/24", "dev", "eth0"])
        host.address = address
    for host in cluster.place.hosts:
        host.inside(["ip", "neighbour", "flush", "all"])


def check_end(cluster, load):
    """The first node is still the primary, commits are synchronous, and no row is lost."""
    first = cluster.nodes[0]
    hold("the primary is the same", cluster.wait_settled() is first)
    follow(cluster, steps(STOP)[1])
    load.stop()
    later = Load(cluster, 1, pinned=False, pause_ms=20)
    later.main.wait_acks(20, now_us(), WAIT_S)
    later.stop()
    hold("no row is lost", not lost_rows(cluster, load) and not lost_rows(cluster, later))
    events = [event["event"] for event in first.ask("cluster_event", limit=0)["events"]]
    hold(f"no node was promoted: {events}", not any(re.search("failover|switchover|promote", event) for event in events))
    for node in cluster.nodes:
        wait_says(node, "One more failure: survivable", deadline_s=WAIT_S)
    wait_for("status to find no problem", lambda: first.rmctl("status"), WAIT_S, 0.5)


@scenario(**OPTIONS)
def cluster_stopped(stage, _note):
    """all hosts are shut down, and the primary's starts last: it stays the primary"""
    cluster, load = begin(stage)
    first, *others = cluster.nodes
    follow(cluster, steps(STOP)[0])
    for node in others:
        node.boot()
    stays("no primary", lambda: not cluster.writable_nodes(), ABSENT_S, 0.5)
    first.boot()
    check_end(cluster, load)


@scenario(**OPTIONS)
def cluster_moved(stage, _note):
    """all hosts get addresses in another network, another peer port and another virtual IP, and return one by one"""
    cluster, load = begin(stage)
    first, second, witness = cluster.nodes
    rule, lines, last = steps(MOVE)
    old = [node.peer for node in cluster.nodes]
    for node in cluster.data_nodes:
        start_holder(node)
    cluster.config_set("virtual_address", "10.79.0.100")
    del cluster.settings["virtual_address"]
    follow(cluster, rule)
    first.rmctl("hba", "add", f"host all writer {NETWORK}.0/24 trust")
    follow(cluster, steps(STOP)[0])
    renumber(cluster, [f"{NETWORK}.{number}" for number in range(1, 5)])
    witness.peer_port += 1
    for node in cluster.nodes:
        node.configure(join=cluster.others(node))
    with open(first.conf, encoding="utf-8") as file:
        kept = [line for line in file if not line.startswith(("peer_advertise", "join", "conninfo"))]
    write_file(first.conf, "".join(kept) + "".join(f"{line}\n" for _, line in lines), owner=cluster.place.owner)

    second.boot()
    shown = wait_says(second, f"calls {first.name} at {old[0]}", f"calls {witness.name} at {old[2]}", '"join"', deadline_s=30)
    hold(f"status does not advise starting daemons, which may run: {shown}", not re.search(r"\bstart raftmgrd", shown, re.I))
    first.boot()
    for node in cluster.data_nodes:
        start_holder(node)
    cluster.wait_settled(nodes=cluster.data_nodes)
    witness.boot()
    cluster.wait_settled()
    expect(follow(cluster, last), f"{NETWORK}.100")
    wait_for("the new virtual IP", lambda: f"{NETWORK}.100/" in first.host.inside(["ip", "address"]).stdout, WAIT_S, 0.3)
    check_end(cluster, load)


@variant("cluster-moved-swapped", "and the hosts exchange their addresses", {"swapped": True})
@scenario(**OPTIONS)
def cluster_moved_by_witness(stage, _note, swapped=False):
    """after a move, each node knows only the untrusted witness; the rule for the new network is added too late"""
    cluster, load = begin(stage, untrusted=True)
    first, second, witness = cluster.nodes
    follow(cluster, steps(STOP)[0])
    renumber(cluster, [node.host.address for node in (second, witness, first)] if swapped else
             [f"{NETWORK}.{number}" for number in range(1, 5)])
    for node in cluster.nodes:
        node.configure(join=[] if node is witness else [witness])
        node.boot()
    if not swapped:
        wait_says(first, "no pg_hba.conf entry", deadline_s=WAIT_S)
        for node in cluster.data_nodes:
            with open(f"{node.data}/pg_hba.conf", "a", encoding="utf-8") as file:
                file.write(f"{shlex.split(steps(MOVE)[0][0][1])[-1]}\nhost all writer {NETWORK}.0/24 trust\n")
            node.pg_ctl("reload", check=False)
    check_end(cluster, load)
