"""The address that moves with the primary. Its clients use the manual's connection string for it."""

import os
import signal

import named_problems
from acks import longest_gap, lost_rows
from scenarios.planned import SWITCHOVER_S
from scenarios.routes import VIRTUAL, Application, address_dsn, listen_everywhere
from shell import Failure, ms, now_us, stays, wait_for
from trial import scenario

VIRTUAL_6 = "fd79::200"
BOTH = f"{VIRTUAL}, {VIRTUAL_6}/64"
MOVE_S = 20
CAPABILITIES = "0000000000003000"   # CAP_NET_ADMIN and CAP_NET_RAW


def start_holder(node):
    return node.host.start([node.cluster.program("raftmgr-address"), "-f", node.conf], "address.log", as_root=True)


def reload_with(node, addresses):
    node.configure(virtual_address=addresses)
    node.daemon.send_signal(signal.SIGHUP)


def addresses_of(node):
    words = node.host.inside(["ip", "-brief", "address"]).stdout.split()
    return {word.split("/")[0] for word in words} & {VIRTUAL, VIRTUAL_6}


def only_on(cluster, holder):
    """True when this node has both addresses, and no other host has one."""
    found = {node.name: addresses_of(node) for node in cluster.data_nodes}
    if found != {node.name: {VIRTUAL, VIRTUAL_6} if node is holder else set() for node in cluster.data_nodes}:
        raise Failure(f"the hosts have {found}")
    return True


def says(node, text, asked=None):
    wait_for(f"status to say '{text}'", lambda: f"{node.name}: {text}" in (asked or node).status_text(), MOVE_S, 0.3)


def give_ipv6(host):
    host.inside(["ip", "address", "replace", f"fd79::{host.address.split('.')[3]}/64", "dev", "eth0", "nodad"])


def prepare(trial):
    """Returns the processes of raftmgr-address by their nodes, and an application for each address."""
    cluster = trial.cluster
    for node in cluster.data_nodes:
        with open(os.path.join(node.data, "pg_hba.conf"), "a", encoding="utf-8") as file:
            file.write("host all writer fd79::/64 trust\n")
        give_ipv6(node.host)
        reload_with(node, BOTH)
    give_ipv6(cluster.client)
    listen_everywhere(trial)
    holders = {node: start_holder(node) for node in cluster.data_nodes}
    wait_for("the addresses", lambda: only_on(cluster, trial.primary), MOVE_S, 0.1)
    applications = [Application(trial, name).write_to(address_dsn(trial, address))
                    for name, address in (("ipv4", VIRTUAL), ("ipv6", VIRTUAL_6))]
    for application in applications:
        application.wait_acks(5)
    return holders, applications


def follow(trial, applications, what):
    """The applications write again, and only the primary's host has the addresses."""
    for application in applications:
        application.wait_acks(5, now_us(), MOVE_S)
    gaps = [f"{client.name.split('-')[0]} {ms(longest_gap(client.rows(), trial.fault_us, now_us())[0])}"
            for client in [trial.main, *applications]]
    trial.note(f"{what}: {', '.join(gaps)}")
    trial.primary = trial.cluster.primary()
    wait_for("the addresses to be on one host", lambda: only_on(trial.cluster, trial.primary), MOVE_S, 0.1)


@scenario(root=True, fresh=True)
def address_moves(trial):
    """the addresses follow a switchover, a frozen host and a lost daemon; a planned restart of the daemon keeps them"""
    cluster = trial.cluster
    _, applications = prepare(trial)
    trial.fault(now_us())
    trial.primary.rmctl("propose-switchover", "--to", trial.standbys[0].name, timeout_s=SWITCHOVER_S)
    follow(trial, applications, "switchover")
    cluster.wait_settled()

    trial.primary.stop_daemon()
    stays("the addresses", lambda: only_on(cluster, trial.primary), 4, 0.2)
    trial.primary.start_daemon()
    stays("the addresses", lambda: only_on(cluster, trial.primary), 3, 0.1)
    cluster.wait_settled()

    frozen = trial.primary
    trial.fault(frozen.host.freeze())
    trial.failover()
    follow(trial, applications, "frozen")
    trial.thawed_us = frozen.host.thaw()
    stays("the addresses", lambda: only_on(cluster, trial.primary), 2, 0.05)
    cluster.wait_settled()

    trial.fault(trial.primary.stop_daemon(signal.SIGKILL))
    trial.failover()
    follow(trial, applications, "daemon killed")
    trial.heal()
    cluster.wait_settled()
    for application in applications:
        application.stop()
        if lost := lost_rows(cluster, application):
            raise Failure(f"acknowledged rows of {application.name} are lost: {lost}")


@scenario(root=True, fresh=True)
def address_hindered(trial):
    """status names what would keep a standby from the address; a pause keeps it, and the kernel ends it"""
    cluster, primary, standby = trial.cluster, trial.primary, trial.standbys[0]
    cannot = "cannot have the virtual address:"
    reload_with(standby, VIRTUAL)
    says(standby, f"{cannot} raftmgr-address does not answer", primary)
    holder = start_holder(standby)
    says(standby, f"{cannot} PostgreSQL does not listen at {VIRTUAL}")
    named_problems.wait(primary, "virtual_address_missing", standby, quotes=[primary.name, VIRTUAL])
    with open(f"/proc/{holder.pid}/status", encoding="ascii") as file:
        facts = dict(line.split()[:2] for line in file if len(line.split()) > 1)
    if facts["Uid:"] == "0" or facts["CapPrm:"] != CAPABILITIES:
        raise Failure(f"raftmgr-address has too many rights: {facts}")
    reload_with(standby, "192.0.2.1")
    says(standby, f"{cannot} 192.0.2.1 is in no network of this host")
    reload_with(standby, standby.host.address)
    says(standby, f"{cannot} {standby.host.address} is an address of this host itself")
    reload_with(standby, None)
    wait_for("the problem to end", lambda: cannot not in standby.status_text(), MOVE_S, 0.3)
    holder.terminate()
    holder.wait(MOVE_S)

    holders, applications = prepare(trial)
    wait_for("status to have no problem", lambda: "virtual address" not in primary.status_text(), MOVE_S, 0.3)
    primary.rmctl("pause")
    primary.stop_daemon(signal.SIGKILL)
    stays("the addresses", lambda: only_on(cluster, primary), 7, 0.3)
    holders[primary].kill()
    wait_for("the kernel to remove the addresses", lambda: only_on(cluster, None), 8, 0.2)
    primary.start_daemon()
    start_holder(primary)
    cluster.wait_control(primary)
    wait_for("the addresses", lambda: only_on(cluster, primary), MOVE_S, 0.1)
    primary.rmctl("unpause")
    trial.fault(now_us())
    follow(trial, applications, "unpause")
    for application in applications:
        application.stop()
