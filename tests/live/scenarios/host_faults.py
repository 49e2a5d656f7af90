"""A fault of the primary's host keeps new clients from committing. A standby takes over, unless it has the fault too."""

import os
from contextlib import suppress

import named_problems
from helpers.disks import DATA_MB, SmallDisks, fill, trial_on
from helpers.host_faults import (HTTP, NO_WRITES, OUTAGE, SHOWN_S, add_tablespace, denied, named, nothing_moves, promised,
                                 remove_shared_memory, serve_certificate, set_parameter)
from helpers.routes import listen_everywhere, reload_with, start_holder
from lived.certificates import Authority
from shell import Failure, now_us, run, wait_for
from trial import scenario

MOVED_S = 60
SECOND_NET = "10.80.0"
VIRTUAL = f"{SECOND_NET}.200"


def commits(cluster, address):
    """A new client writes."""
    return cluster.client.run(["env", "PGCONNECT_TIMEOUT=2", os.path.join(cluster.pg, "psql"), "-X", "-h", address, "-U",
                               "writer", "-d", "app", "-c", f"CREATE TABLE t{now_us()} AS SELECT 1"])


def moves(trial, successor, orderly=True):
    """Waits until this standby is the primary. orderly: by a switchover."""
    cluster = trial.cluster
    wait_for(f"{successor.name} to take over", lambda: cluster.primary() is successor and not cluster.status()["operation"],
             MOVED_S, 0.2)
    wait_for("a new client to commit", lambda: commits(cluster, successor.host.address), MOVED_S, 0.2)
    last = next(record["event"] for record in cluster.status()["history"] if "promote" in record["event"]
                or record["event"] == "standby_switchover")
    if orderly and last != "standby_switchover":
        raise Failure(f"{successor.name} took over by {last}")
    trial.primary = successor
    promised(trial)


def other_one(trial):
    return next(node for node in trial.cluster.data_nodes if node is not trial.primary)


def begin_anew(trial):
    trial.cluster.wait_settled()
    trial.token = trial.primary_token()
    trial.begin_load()
    trial.fault(now_us())


@scenario(root=True, fresh=True, bare=OUTAGE, **HTTP)
def sessions_fail(trial):
    """shared memory is removed, a library is missing: a restart, or a handover"""
    cluster = trial.cluster
    trial.load.stop()
    remove_shared_memory(trial.primary)
    denied(trial, "could not open shared memory segment", "503")
    promised(trial)
    cluster.wait_settled()
    nothing_moves(trial)

    for node in cluster.data_nodes:
        set_parameter(node, "session_preload_libraries = 'missing'")
    denied(trial, '"missing"', "503", problems=2)
    nothing_moves(trial)
    set_parameter(other_one(trial), "session_preload_libraries = ''")
    old = trial.primary
    moves(trial, other_one(trial))
    named(cluster, old, '"missing"')
    set_parameter(old, "session_preload_libraries = ''")
    cluster.wait_settled()

    standby, before = other_one(trial), trial.primary.postmaster()
    standby.host.kill()
    remove_shared_memory(trial.primary)
    wait_for("a restart", lambda: trial.primary.postmaster() not in (None, before), MOVED_S, 0.2)
    promised(trial)
    standby.boot()
    begin_anew(trial)


def add_second_cards(cluster):
    """Each host gets a card in a second network, which has a switch of its own."""
    switch = cluster.place.switch
    run(["ip", "-n", switch, "link", "add", "bridge1", "up", "type", "bridge"])
    for host in [cluster.client] + [node.host for node in cluster.data_nodes]:
        run(["ip", "-n", switch, "link", "add", f"w-{host.name}", "type", "veth", "peer", "name", "eth1", "netns",
             host.namespace])
        run(["ip", "-n", switch, "link", "set", f"w-{host.name}", "master", "bridge1", "up"])
        host.inside(["ip", "address", "add", f"{second_address(host)}/24", "dev", "eth1"])
        host.inside(["ip", "link", "set", "eth1", "up"])
    for node in cluster.data_nodes:
        with open(os.path.join(node.data, "pg_hba.conf"), "a", encoding="utf-8") as file:
            file.write(f"host all writer {SECOND_NET}.0/24 trust\nhost all,replication repmgr {SECOND_NET}.0/24 md5\n")


def second_address(host):
    return f"{SECOND_NET}.{host.address.split('.')[3]}"


def plug(node, state):
    run(["ip", "-n", node.cluster.place.switch, "link", "set", f"w-{node.host.name}", state])


@scenario(root=True, fresh=True, data=3, witnesses=1, bare=OUTAGE, **HTTP)
def address_not_served(trial):
    """its card has no link, raftmgr-address has ended, the setting is missing: the address goes to a node that serves it"""
    cluster = trial.cluster
    first, second, third = trial.primary, *trial.standbys
    trial.load.stop()
    add_second_cards(cluster)
    listen_everywhere(trial)
    for node in cluster.data_nodes:
        reload_with(node, VIRTUAL)
    holders = {node: start_holder(node) for node in cluster.data_nodes}
    wait_for("a client of the address", lambda: commits(cluster, VIRTUAL), SHOWN_S, 0.2)

    for node in cluster.data_nodes:
        plug(node, "down")
    denied(trial, "eth1, the network interface of", "200", problems=3, first=f"{NO_WRITES} at its virtual address")
    nothing_moves(trial)
    plug(third, "up")
    wait_for("the end of the time in which an operator sets the address up", lambda: cluster.primary() is third, 90, 0.3)
    moves(trial, third)
    wait_for("a client of the address", lambda: commits(cluster, VIRTUAL), SHOWN_S, 0.2)
    for node in (first, second):
        plug(node, "up")
    cluster.wait_settled()

    reload_with(first, None)
    holders[third].kill()
    moves(trial, second)
    start_holder(third)
    cluster.wait_settled()
    wait_for("the next primary to be one with the address",
             lambda: f"Next primary: {third.name}, then {first.name}" in second.status_text(), SHOWN_S, 0.3)

    reload_with(second, None)
    denied(trial, "", "200", problems=None, first=f"{NO_WRITES} at its virtual address")
    third.rmctl("switchover", timeout_s=MOVED_S)
    moves(trial, third)
    wait_for("a client of the address", lambda: commits(cluster, VIRTUAL), SHOWN_S, 0.2)
    reload_with(third, None)
    begin_anew(trial)


@scenario(root=True, fresh=True, bare=OUTAGE, **HTTP)
def conninfo_without_link(trial):
    """the members talk by one card, and the primary's other one, for clients and WAL, loses its link: a failover"""
    cluster = trial.cluster
    add_second_cards(cluster)
    listen_everywhere(trial)
    for node in (trial.standbys[0], trial.primary):
        node.stop_daemon()
        node.configure(conninfo=node.conninfo.replace(node.host.address, second_address(node.host)))
        node.start_daemon()
        cluster.wait_settled()
    wait_for("WAL to go by the second card", lambda: SECOND_NET in trial.primary.value(
        "SELECT string_agg(host(client_addr), ' ') FROM pg_stat_replication WHERE sync_priority > 0"), SHOWN_S, 0.3)
    cluster.wait_settled()
    old = trial.primary
    trial.fault(now_us())
    plug(old, "down")
    denied(trial, "its network interface has no link", "503")
    moves(trial, other_one(trial), orderly=False)
    plug(old, "up")


def block_port(node, which):
    node.host.inside(["nft", "-f", "-"], input="table ip live {\nchain in { type filter hook input priority 0; "
                     f"{which} tcp dport 5432 reject with tcp reset; }}\n}}\n")


def begin_login(node):
    """Starts a login on the node's own host that never sends its password. It must not count as a client."""
    program = ("import socket, struct, sys, time; server = socket.create_connection((sys.argv[1], 5432));"
               "words = b'user\\0repmgr\\0\\0'; server.send(struct.pack('!ii', 8 + len(words), 3 << 16) + words); time.sleep(60)")
    node.host.start(["python3", "-c", program, node.host.address], "login.log", group="clients")


@scenario(root=True, fresh=True, bare=OUTAGE, **HTTP)
def firewall_blocks_the_port(trial):
    """a firewall refuses the primary's port to all, then only to other hosts: a standby takes over, and status names it"""
    old = trial.primary
    trial.load.stop()
    block_port(old, "")
    moves(trial, other_one(trial), orderly=False)
    old.host.heal()
    trial.cluster.wait_settled()
    blocked = trial.primary
    begin_login(blocked)
    block_port(blocked, "iif eth0")
    moves(trial, old, orderly=False)
    named_problems.wait(trial.cluster, "port_blocked", blocked)
    blocked.host.heal()
    promised(trial)
    begin_anew(trial)


@scenario(root=True, fresh=True, bare="it gives the servers its own certificates", **HTTP)
def server_certificate_expired(trial):
    """the certificates of both servers have expired: status says so, and a switchover to a renewed one helps"""
    authority = Authority(trial.cluster.place)
    trial.load.stop()
    for node in (*trial.standbys, trial.primary):
        serve_certificate(node, authority, -1)
    denied(trial, "certificate has expired", "200", problems=2)
    nothing_moves(trial)
    old = trial.primary
    trial.fault(now_us())
    serve_certificate(other_one(trial), authority, 90)
    other_one(trial).rmctl("switchover", timeout_s=MOVED_S)
    moves(trial, other_one(trial))
    serve_certificate(old, authority, 90)
    begin_anew(trial)


def remount(path, options):
    run(["mount", "-o", f"remount,{options}", path])


def write_in_vain(trial):
    """A client keeps trying to write in the tablespace, until the standby has taken over."""
    def replaced():
        with suppress(Failure):
            trial.primary.sql("CREATE TABLE in_vain TABLESPACE space AS SELECT generate_series(1, 100000)", "app")
        return not other_one(trial).in_recovery()
    wait_for("a handover", replaced, MOVED_S, 1)


def use_up_inodes(path):
    room = os.statvfs(path)
    remount(path, f"nr_inodes={room.f_files - room.f_ffree}")


@scenario(durability=(), root=True, bare="each directory gets a file system of its own")
def file_systems_refuse(stage, note):
    """a tablespace is full, or read-only, the data disk has no inodes: a standby takes over. Not for the state's disk"""
    cluster = stage.new_cluster(**HTTP)
    nodes, owner = cluster.nodes[:2], cluster.place.owner
    disks = [SmallDisks(nodes, owner, "data", DATA_MB), SmallDisks(nodes, owner, "space", 8),
             SmallDisks(nodes, owner, "state", DATA_MB)]    # A rewind saves the diverged WAL there.
    with trial_on(cluster, note, *disks) as trial:
        trial.load.stop()
        add_tablespace(trial)
        for node in nodes:
            fill(node.host.path("space", "filler"))
        denied(trial, "a tablespace takes no writes: no disk space is left", "200", problems=2)
        nothing_moves(trial)
        old = trial.primary
        os.unlink(other_one(trial).host.path("space", "filler"))
        write_in_vain(trial)
        moves(trial, other_one(trial))
        os.unlink(old.host.path("space", "filler"))
        cluster.wait_settled()

        old = trial.primary
        use_up_inodes(old.host.path("state"))
        denied(trial, "takes no more files", "200", first=f"Clients still commit on {old.name}, BUT")
        nothing_moves(trial)
        remount(old.host.path("state"), "nr_inodes=100000")
        cluster.wait_settled()

        old = trial.primary
        wait_for("a failover to be possible", lambda: "failure: survivable" in old.status_text(), SHOWN_S, 0.3)
        use_up_inodes(old.data)
        moves(trial, other_one(trial), orderly=False)
        remount(old.data, "nr_inodes=100000")
        cluster.wait_settled()

        old = trial.primary
        remount(old.host.path("space"), "ro")
        write_in_vain(trial)
        moves(trial, other_one(trial))
        named(cluster, old, "Read-only file system")
        remount(old.host.path("space"), "rw")
        begin_anew(trial)
        trial.finish()
