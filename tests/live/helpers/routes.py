"""Helpers for scenarios that reach the primary by the manual's routes."""

import os
import re
import signal

import manual
from acks import Client, longest_gap
from shell import Failure, ms, now_us, wait_for, write_file
from trial import Trial

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__)))))
HAPROXY = "/usr/sbin/haproxy"
VIP_MANAGER = os.path.join(TOP, "build", "deps", "vip-manager", "usr", "bin", "vip-manager")
JDBC_DRIVER = "/usr/share/java/postgresql.jar"
HTTP_PORT = 8008
VIRTUAL = "10.79.0.200"
BEGIN_S = 60  # Java compiles its writer first
GOES_ON_S = 60    # a host that has just asked for a virtual address keeps the old answer for up to 45 s
PAUSE_MS = 20
# Checks and intervals as in Patroni's own samples: no path, and HAProxy's own method.
AS_FOR_PATRONI = """
listen as_for_patroni
    bind :5002
    option httpchk
    default-server inter 3s fall 3 rise 2 on-marked-down shutdown-sessions
    server db1 db1:5432 maxconn 100 check port 8008
    server db2 db2:5432 maxconn 100 check port 8008
"""
VIRTUAL_6 = "fd79::200"
BOTH = f"{VIRTUAL}, {VIRTUAL_6}/64"
MOVE_S = 20


class Application(Client):
    """A client that reaches the primary in one way."""

    def __init__(self, trial, name):
        super().__init__(trial.cluster.client, name, Trial.serial)
        Trial.serial += 1

    @property
    def writers(self):
        """As those of a Load: see lost_rows()."""
        return [self]

    def write_to(self, conninfo):
        self.start_writer({self.name: conninfo}, "--pause-ms", str(PAUSE_MS), "--application")
        return self


def without_privileges(text):
    """Removes the lines of haproxy.cfg that need root, or would write to this machine's log."""
    return re.sub(r"(?m)^    (log /dev/log|chroot|user|group) .*\n", "", text)


def example_text(cluster, name, more=""):
    """docs/examples/NAME with the addresses of this cluster. Further nodes get a line like HAProxy's for db2."""
    with open(os.path.join(TOP, "docs", "examples", name), encoding="utf-8") as file:
        text = without_privileges(file.read()) + more
    text = re.sub(r" *server db2 .*\n", lambda line: "".join(
        line[0].replace("db2", f"db{number}") for number in range(2, len(cluster.data_nodes) + 1)), text)
    for number, node in enumerate(cluster.data_nodes, 1):
        text = re.sub(rf"\bdb{number}:", f"{node.host.address}:", text)
    return text.replace("10.0.0.100", VIRTUAL)


def example(trial, name, directory, more=""):
    """Writes example_text() into the directory; returns the path."""
    path = os.path.join(directory, name)
    write_file(path, example_text(trial.cluster, name, more), owner=trial.cluster.place.owner)
    return path


def get(trial, node, path):
    """Returns the status code and the text of an HTTP path of this node."""
    done = trial.cluster.client.run(["curl", "-s", "-m", "5", "-w", "\n%{http_code}",
                                     f"http://{node.host.address}:{HTTP_PORT}{path}"], check=False)
    text, _, code = done.stdout.rpartition("\n")
    return int(code), text


def dsn(trial, *words):
    """What rmctl prints on the witness."""
    return trial.cluster.witnesses[0].rmctl("dsn", "-U", "writer", "-d", "app", *words).stdout.strip()


def address_example(number, address):
    """An example of the manual's section on the virtual IP, with the names of the test."""
    return manual.with_places(manual.blocks("Virtual IP", "reference/routes.md")[number][0],
                              {"10.0.0.100": address, "app": "writer", "shop": "app"})


def address_string(address):
    return address_example(2, address)


def address_dsn(trial, address=VIRTUAL):
    """The manual's connection string for a virtual IP. The manual's command must print exactly that."""
    printed = trial.cluster.witnesses[0].rmctl(*address_example(1, address).split()[1:]).stdout.strip()
    if printed != address_string(address):
        raise Failure(f"the manual shows '{address_string(address)}', but rmctl prints '{printed}'")
    return printed


def expect_standby(trial, conninfo):
    """Holds that this connection string leads to a standby."""
    def reads():
        done = trial.cluster.client.run([os.path.join(trial.cluster.pg, "psql"), "-XAtc", "SELECT pg_is_in_recovery()",
                                         "-d", conninfo], check=False)
        if done.stdout.strip() != "t":
            raise Failure(done.stdout + done.stderr)
        return True
    wait_for(f"'{conninfo}' to lead to a standby", reads, GOES_ON_S, 0.2)


def use_haproxy(trial):
    client = trial.cluster.client
    client.start([HAPROXY, "-db", "-f", example(trial, "haproxy.cfg", client.directory, AS_FOR_PATRONI)], "haproxy.log",
                 group="clients")
    target = f"host={client.address} user=writer dbname=app"
    return [Application(trial, "haproxy").write_to(f"{target} port=5000"),
            Application(trial, "as-for-patroni").write_to(f"{target} port=5002")], \
        lambda: expect_standby(trial, f"{target} port=5001")


def start_vip_managers(trial):
    for node in trial.cluster.data_nodes:
        path = example(trial, "vip-manager.yml", node.host.directory)
        node.host.start([VIP_MANAGER, "--config", path], "vip-manager.log", as_root=True)


def wait_all(trial, applications, since_us, what):
    """Waits until all applications write again; notes for how long each could not."""
    for application in applications:
        application.wait_acks(20, now_us(), GOES_ON_S)
    until_us = now_us()
    gaps = [f"{application.name} {ms(longest_gap(application.rows(), since_us, until_us)[0])}"
            for application in applications]
    trial.note(f"{what}: " + ", ".join(gaps))


def set_listen_everywhere(node):
    with open(os.path.join(node.data, "postgresql.conf"), "a", encoding="utf-8") as file:
        file.write("listen_addresses = '*'\n")


def listen_everywhere(trial):
    """The servers have to accept connections to an address that they get later."""
    for node in trial.cluster.data_nodes:
        set_listen_everywhere(node)
        node.rmctl("restart")
    trial.cluster.wait_settled()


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
