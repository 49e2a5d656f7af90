"""A virtual address with a prefix leaves the host's own addresses and routes alone."""

import json

from helpers.poolers import SWITCHOVER_S
from helpers.routes import MOVE_S, VIRTUAL, VIRTUAL_6, addresses_of, listen_everywhere, reload_with, start_holder
from patience import Patience
from shell import Failure, now_us, wait_for
from trial import scenario

OTHER, OTHER_6 = "10.80.0.200", "fd80::200"     # in networks in which only the client has an address
DAY_S = 86400


def ip(host, *words):
    return host.inside(["ip", *words]).stdout


def has(host, address):
    return address in ip(host, "-brief", "address").replace("/", " ").split()


def give_ipv6_for_a_day(host):
    """As autoconfiguration does: the route to the network ends with the address."""
    ip(host, "address", "add", f"fd79::{host.address.split('.')[3]}/64", "dev", "eth0", "nodad", "valid_lft", str(DAY_S),
       "preferred_lft", str(DAY_S))


def prepare(trial, addresses):
    for node in trial.cluster.data_nodes:
        give_ipv6_for_a_day(node.host)
        reload_with(node, addresses)
    listen_everywhere(trial)
    trial.fault(now_us())


def switch_over(trial):
    old, new = trial.primary, trial.standbys[0]
    old.rmctl("propose-switchover", "--to", new.name, timeout_s=SWITCHOVER_S)
    wait_for(f"{old.name} to give the addresses up", lambda: not addresses_of(old), MOVE_S)
    trial.primary, trial.standbys = new, [old]


def check_own(host):
    """The host has its address, speaks from it, and keeps its route of IPv6 for the rest of the day."""
    harm = []
    if not has(host, host.address):
        harm.append("it has lost its address")
    elif (source := json.loads(ip(host, "-json", "route", "get", "10.79.0.99"))[0]["prefsrc"]) != host.address:
        harm.append(f"it speaks from {source}")
    routes = json.loads(ip(host, "-json", "-6", "route", "show", "fd79::/64"))
    if not routes or any(not DAY_S // 2 < route.get("expires", 0) <= DAY_S for route in routes):
        harm.append(f"its routes of IPv6 are {routes}")
    if harm:
        raise Failure(f"{host.name}: {'; '.join(harm)}")


def connects(client, address):
    return client.run(["bash", "-c", f"timeout 1 bash -c '</dev/tcp/{address}/5432'"], check=False).returncode == 0


@scenario(root=True, fresh=True,
          patient=Patience("the primary's host is without its own address for a while", failure_timeout="6s", lease_ttl="7s"))
def address_with_prefix(trial):
    """a host whose own address comes after the virtual one keeps it; a network that only the prefix names gets a route"""
    client, host = trial.cluster.client, trial.primary.host
    for address in ("10.80.0.1/24", "fd80::1/64"):
        ip(client, "address", "add", address, "dev", "eth0", *(["nodad"] if ":" in address else []))
    prepare(trial, f"{VIRTUAL}/24%eth0, {VIRTUAL_6}/64, {OTHER}/24%eth0, {OTHER_6}/64%eth0")
    for node in trial.cluster.data_nodes:
        start_holder(node)
    wait_for("the addresses", lambda: has(host, OTHER_6), MOVE_S)
    ip(host, "-4", "address", "flush", "dev", "eth0")  # as by ifdown and ifup
    wait_for("the virtual address to come first", lambda: has(host, VIRTUAL), MOVE_S)
    ip(host, "address", "add", f"{host.address}/24", "dev", "eth0")
    trial.cluster.wait_settled()
    for _ in range(2):
        for address in (VIRTUAL, OTHER, OTHER_6):
            wait_for(f"a connection to {address}", lambda address=address: connects(client, address), MOVE_S)
        check_own(trial.primary.host)
        switch_over(trial)
        old = trial.standbys[0].host
        check_own(old)
        wait_for("the routes to go with the addresses",
                 lambda old=old: not ip(old, "route", "show", "10.80.0.0/24") + ip(old, "-6", "route", "show", "fd80::/64"), 2)
        trial.cluster.wait_settled()


@scenario(root=True, fresh=True)
def address_left_with_prefix(trial):
    """version 0.2 has left the addresses with their prefixes, before the host's own: they are replaced without harm"""
    prepare(trial, f"{VIRTUAL}/24%eth0, {VIRTUAL_6}/64")
    for node in trial.cluster.data_nodes:
        host = node.host
        holder = start_holder(node)
        wait_for("the holder to answer", lambda node=node: f"{node.name}: cannot have" not in node.status_text(), MOVE_S)
        holder.kill()
        host.inside(["ip", "-batch", "-"], input=f"""
            address flush dev eth0 to {VIRTUAL_6}
            address flush dev eth0 to 10.79.0.0/24
            address add {VIRTUAL}/24 dev eth0 valid_lft 5 preferred_lft 5
            address add {host.address}/24 dev eth0
            address add {VIRTUAL_6}/64 dev eth0 nodad valid_lft 5 preferred_lft 0
            """.strip())
        start_holder(node)
        trial.silence(7)  # the kernel would have removed them by now
        check_own(host)
        if host.inside(["cat", "/proc/sys/net/ipv4/conf/eth0/promote_secondaries"]).stdout.strip() != \
                host.inside(["cat", "/proc/sys/net/ipv4/conf/default/promote_secondaries"]).stdout.strip():
            raise Failure(f"promote_secondaries has changed on {host.name}")
    if addresses_of(trial.primary) != {VIRTUAL, VIRTUAL_6} or addresses_of(trial.standbys[0]):
        raise Failure(f"the hosts have {[addresses_of(node) for node in trial.cluster.data_nodes]}")
    trial.cluster.wait_settled()
    switch_over(trial)
    check_own(trial.standbys[0].host)
