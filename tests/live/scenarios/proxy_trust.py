"""raftmgr-proxy learns the members by itself, and believes only them."""

import signal

from checks import expect, hold
from helpers.keys import REGISTER_S, certify, distrust, wait_in_force
from helpers.proxy import READY_S, Proxy, invitation, later
from helpers.releases import OLD_PROGRAMS, found, replace_and_settle
from releases import RELEASE_9, TODAY
from shell import Failure, read_file, run, stays, wait_for, write_file
from trial import scenario

AUTHORITIES_MAX = 8
OTHER = {"write_listen": "127.0.0.1:7500", "read_listen": ""}


def never_serves(proxy, port=7500):
    try:
        later(proxy.server, port).result(READY_S)
    except Failure:
        hold("it is not ready", not proxy.is_ready())
        return
    raise Failure("the proxy has led to a server")


def introduce(*nodes):
    for node in nodes:
        node.configure(proxy_introduction="on")
        node.daemon.send_signal(signal.SIGHUP)


@scenario(durability=(), root=True, bare="it changes its members")
def proxy_learns_members(stage, _note):
    """New keys, a new address, a new member and a removal end no other session, and the first invitation stays good."""
    cluster = stage.new_cluster(data=2, witnesses=1)
    cluster.found()
    wait_in_force(cluster)
    first, second = cluster.data_nodes
    word = invitation(cluster)
    with Proxy(cluster).wait_ready() as proxy, proxy.session() as kept:
        for node in cluster.nodes:
            node.rmctl("member", "new-key", timeout_s=REGISTER_S)
        with Proxy(cluster, cluster=word, **OTHER) as late:
            late.wait_ready()

        third = cluster.stranger(4, "n3")
        third.configure(join=[first])
        cluster.share_secret_with(third)
        cluster.nodes.append(third)
        cluster.join(third)
        proxy.wait_reads_at(second, third)

        moved = second.host.address.rsplit(".", 1)[0] + ".99"
        second.host.kill()
        second.host.inside(["sh", "-c", f"ip address flush dev eth0 && ip address add {moved}/24 dev eth0"])
        config = f"{second.data}/postgresql.conf"
        write_file(config, read_file(config).replace(second.host.address, moved), 0o600, cluster.place.owner)
        second.host.address = moved
        second.configure(join=[first])
        second.boot()
        cluster.wait_settled()
        proxy.wait_reads_at(second, third)

        first.rmctl("member", "remove", second.name, timeout_s=REGISTER_S)
        cluster.nodes.remove(second)
        proxy.wait_reads_at(third)
        hold("the session is open", kept.is_open())
        first.rmctl("switchover", "--to", third.name, timeout_s=REGISTER_S)
        hold("writes go to the new member", proxy.server() == third.host.address)
    cluster.wait_settled()


@scenario(durability=(), root=True, bare="it has two clusters")
def proxy_believes_its_own(stage, _note):
    """Another cluster at a member's name gets no session. Without an invitation a node must allow it, and all must agree."""
    ours = stage.new_cluster(data=2, witnesses=1)
    for node in ours.nodes:
        node.settings = {"peer_advertise": f"{node.name}:{node.peer_port}",
                         **({"conninfo": node.conninfo.replace(node.host.address, node.name)} if node.is_data else {})}
    names = "".join(f"{node.host.address} {node.name}\n" for node in ours.nodes)
    for node in ours.nodes:
        node.host.use_hosts_file(names)
    ours.found()
    primary, standby, witness = ours.nodes
    other = ours.stranger(9, "other")
    other.configure()
    other.rmctl("secret", "create")
    ours.initdb(other)
    other.start_daemon()
    ours.wait_control(other)
    other.rmctl("primary", "register", "--superuser", "postgres", timeout_s=REGISTER_S)

    ours.client.use_hosts_file(names.replace(primary.host.address, other.host.address))
    with Proxy(ours, wait_limit="2s", **OTHER) as proxy:
        proxy.wait_log("belongs to another cluster")
        proxy.wait_log("proxy.primary")
        never_serves(proxy)
    ours.client.use_hosts_file(f"{other.host.address} {primary.name}\n{names}")
    with Proxy(ours, **OTHER).wait_ready() as proxy:
        hold("of a name's addresses, ours is used", {proxy.server(7500) for _ in range(5)} == {primary.host.address})

    distrust(ours)
    nodes = f"{other.host.address} {standby.host.address} {witness.host.address}"
    with Proxy(ours, cluster=None, nodes=nodes, wait_limit="1s", **OTHER) as proxy:
        proxy.wait_status("proxy_introduction is off")
        proxy.process.send_signal(signal.SIGSTOP)
        introduce(other, standby, witness)
        wait_for("the reloads", lambda: all("daemon.reload" in node.log_tail(50) for node in (other, standby, witness)), READY_S)
        proxy.restart(signal.SIGKILL)
        proxy.wait_status("the nodes report different clusters")
        proxy.wait_status("no trusted member")
        never_serves(proxy)
        other.host.kill()
        proxy.wait_ready()
        other.boot()
        proxy.restart()
        hold("the first choice holds", proxy.wait_ready().server(7500) == primary.host.address)


@scenario(durability=(), root=True, bare="its members have certificates of their own")
def proxy_certificates(stage, _note):
    """The proxy knows members by their authority. It follows a change of that, and believes no other one."""
    cluster = stage.new_cluster(data=2, witnesses=1)
    authority = f"{cluster.place.directory}/ca.pem"
    certify(cluster)
    cluster.found()
    first, second = cluster.data_nodes
    word, former = invitation(cluster), read_file(authority)
    with Proxy(cluster).wait_ready() as proxy, proxy.session() as kept:
        proxy.wait_reads_at(second)
        certify(cluster, "next")
        write_file(authority, former + read_file(authority))
        for node in cluster.nodes:
            node.daemon.send_signal(signal.SIGHUP)
        wait_for("the new authority", lambda: invitation(cluster) != word, READY_S)
        stays("the session", kept.is_open, 2, 0.2)
        proxy.reload()
        proxy.wait_reads_at(second)
        with Proxy(cluster, cluster=word, wait_limit="1s", **OTHER) as stale:
            stale.wait_status("not that of a known member")
            never_serves(stale)
            stale.configure(cluster=invitation(cluster))
            stale.reload()
            stale.wait_ready()
        first.rmctl("switchover", timeout_s=REGISTER_S)
        hold("writes follow", proxy.server() == second.host.address)
    cluster.wait_settled()


@scenario(durability=(), root=True, bare="its members have certificates of their own")
def proxy_many_authorities(stage, _note):
    """Of more authorities than fit, a proxy learns those that the members use. Only then does the invitation warn."""
    cluster = stage.new_cluster(data=2, witnesses=1)
    file, authorities = f"{cluster.place.directory}/ca.pem", []
    for number, nodes in enumerate([[]] * AUTHORITIES_MAX + [[node] for node in cluster.nodes]):
        certify(cluster, f"authority-{number:02}", nodes)
        authorities.append(read_file(file))
    write_file(file, "".join(authorities))
    cluster.found()
    first, second = cluster.data_nodes
    with Proxy(cluster).wait_ready() as proxy:
        proxy.wait_reads_at(second)
        expect(" ".join(first.rmctl("proxy", "invite").stderr.split()), f"more than the {AUTHORITIES_MAX} certificate")
        first.host.kill()
        cluster.wait_primary(not_node=first)
        hold("writes follow", proxy.server() == second.host.address)
    write_file(file, "".join(authorities[-AUTHORITIES_MAX:]))
    first.boot()
    cluster.wait_settled()
    hold("so many authorities get no warning", not first.rmctl("proxy", "invite").stderr)


@scenario(durability=(), root=True, long=True, bare=OLD_PROGRAMS, unfenced=OLD_PROGRAMS)
def upgrade_9_proxy(stage, _note):
    """Beside daemons of 0.9.0, a proxy names the upgrade. One upgraded standby then leads it to their primary."""
    cluster = found(stage, RELEASE_9)
    primary, standby = cluster.data_nodes
    with Proxy(cluster, cluster=None, nodes=" ".join(node.peer for node in cluster.nodes)) as proxy:
        proxy.wait_status("0.9.0 or earlier, upgrade them")
        standby.configure(proxy_introduction="on")
        replace_and_settle(cluster, standby, TODAY)
        hold("writes go to the old primary", proxy.wait_ready().server() == primary.host.address)
        standby.stop_daemon()
        proxy.wait_status("no raftmgrd answers")
        hold("a proxy that has been served names no upgrade", "upgrade them" not in proxy.status())
        standby.start_daemon()
    cluster.check_rows()


@scenario(durability=(), root=True, bare="its hosts go back to snapshots")
def proxy_after_snapshots(stage, _note):
    """All nodes go back to a time before a switchover, and the proxy follows their lower token."""
    cluster = stage.new_cluster(data=2, witnesses=1)
    cluster.found()

    def while_off(script):
        for node in cluster.nodes:
            node.host.freeze()
        for node in cluster.nodes:
            node.host.kill()
            for part in ("state", "data") if node.is_data else ("state",):
                run(["sh", "-ec", script, node.host.path(part)])
        for node in cluster.nodes:
            node.boot()
        return cluster.wait_settled()

    while_off('cp -a "$0" "$0.snapshot"')
    with Proxy(cluster).wait_ready() as proxy:
        for _ in range(3):
            cluster.wait_settled().rmctl("switchover", timeout_s=REGISTER_S)
        hold("writes follow", proxy.server() == cluster.wait_settled().host.address)
        primary = while_off('rm -r "$0"; mv "$0.snapshot" "$0"')
        hold("writes go back", proxy.server() == primary.host.address)
        proxy.wait_log("proxy.went_back")
