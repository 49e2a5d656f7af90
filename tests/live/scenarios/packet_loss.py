"""A member that loses packets on all its links is named, nobody else is blamed, and a primary can be moved away."""

import named_problems
from checks import hold
from injectors import filter_input, lose_packets
from patience import Patience
from shell import Failure, now_us, run, stays, wait_for
from trial import scenario

NAMED_S = 90
WATCH_S = 20
OPERATOR_COMES_S = 70
KEEPS_LEASE = Patience("the primary must keep its lease while it loses packets", failure_timeout="4s", lease_ttl="10s")
BLAMES = {"standby_unseen", "standby_shut_out", "port_blocked", "primary_port_blocked", "link_down", "raft_log_behind",
          "near_timeout", "packet_loss"}


def lose_sent(node, percent):
    """The others drop a share of the packets that a node sends, and so does the application's host."""
    hosts = [other.host for other in node.cluster.others(node)] + [node.cluster.client]
    ends = [filter_input(host, f"ip saddr {node.host.address} numgen random mod 100 < {percent} drop") for host in hosts]
    return lambda: [end() for end in ends]


def lose_received(node, percent):
    return filter_input(node.host, f"iif != lo numgen random mod 100 < {percent} drop")


def lose_both(node, percent):
    return lose_packets(node.host, [other.host for other in node.cluster.others(node)] + [node.cluster.client], percent)


def names_only(cluster, victim):
    """Every node names the victim, blames nobody else, and offers no command but the switchover."""
    for node in cluster.nodes:
        status = node.status()
        rows = status["named_problems"]
        blamed = [row for row in rows if row["name"] in BLAMES and row["node_id"] != victim.number]
        commands = [row for row in rows + status["waits"] if row["command"] and "switchover" not in row["command"]]
        if blamed or commands or not any(row["name"] == "packet_loss" for row in rows):
            raise Failure(f"on {node.name}: {blamed + commands or [row['name'] for row in rows]}")
    return True


def names_nobody(cluster, duration_s, nodes=None):
    stays("a status that names nobody",
          lambda: not any("packet_loss" in named_problems.names(node) for node in nodes or cluster.nodes), duration_s, 0.5)


def check_named(cluster, victim, watch_s=WATCH_S):
    wait_for("every node to name the cause", lambda: names_only(cluster, victim), NAMED_S, 0.5)
    stays("the cause", lambda: names_only(cluster, victim), watch_s, 0.5)


def check_primary_moves(trial, lose, percent):
    cluster, old, asked = trial.cluster, trial.primary, trial.cluster.nodes[-1]
    # A standby whose stream breaks would have to fetch all this again.
    old.value("SELECT pg_switch_wal()")
    old.value("SELECT pg_logical_emit_message(true, 'test', repeat('x', 8000000))")
    trial.fault(now_us())
    repair = lose(old, percent)
    check_named(cluster, old, OPERATOR_COMES_S)
    hold("status exits with 25", asked.rmctl("status", check=False).returncode == 25)
    hold("no failover has followed", asked.status()["primary"]["token"] == trial.token)
    trial.note(named_problems.follow(asked, "primary_loses_packets").stderr.splitlines()[-2])
    hold("another node is the primary", asked.status()["primary"]["node_id"] != old.number)
    named_problems.wait(asked, "packet_loss", old)
    repair()
    for node in cluster.nodes:
        named_problems.wait_gone(node, "packet_loss")


@scenario(root=True, fresh=True, long=True, patient=KEEPS_LEASE)
def primary_loses_sent_packets(trial):
    """the primary loses half of the packets that it sends: all nodes name it, and the offered switchover loses nothing"""
    check_primary_moves(trial, lose_sent, 50)


@scenario(root=True, fresh=True, long=True, data=3, witnesses=0, patient=KEEPS_LEASE)
def primary_loses_received_packets(trial):
    """the same with three data nodes, and a third of the packets that it receives"""
    check_primary_moves(trial, lose_received, 33)


@scenario(root=True, fresh=True, long=True)
def primary_loses_some_packets(trial):
    """the same with the default timeouts, and 15% of the packets in both directions"""
    check_primary_moves(trial, lose_both, 15)


@scenario(root=True, fresh=True, long=True, patient=KEEPS_LEASE)
def backup_fills_line(trial):
    """copies fill the primary's line, which drops packets: status has a note, and neither a warning nor a command"""
    cluster, primary, witness = trial.cluster, trial.primary, trial.cluster.witnesses[0]
    switch = cluster.place.switch
    run(["ip", "-n", switch, "link", "add", "line", "up", "type", "ifb"])
    run(["tc", "-n", switch, "-batch", "-"], input=f"""qdisc add dev line root tbf rate 20mbit burst 4k latency 5ms
qdisc add dev v-{primary.host.name} ingress
filter add dev v-{primary.host.name} ingress u32 match u32 0 0 action mirred egress redirect dev line
""")
    trial.fault(now_us())
    copy = ["env", f"PGPASSWORD={cluster.password}", f"{cluster.pg}/psql", primary.conninfo, "-o", "/dev/null", "-c",
            "COPY (SELECT repeat('x', 10000), generate_series(1, 1000000)) TO STDOUT"]
    copies = [cluster.client.start(copy, "copies.log", group="clients") for _ in range(8)]

    def is_calm():
        names = named_problems.names(witness)
        hold(f"no warning: {names}", not names & {"packet_loss", "primary_loses_packets"})
        return names
    wait_for("the note", lambda: "line_full" in is_calm(), NAMED_S, 0.5)
    stays("the note", is_calm, WATCH_S, 0.5)
    for process in copies:
        process.kill()
    run(["tc", "-n", switch, "qdisc", "del", "dev", f"v-{primary.host.name}", "ingress"])
    trial.no_failover()


@scenario(root=True, fresh=True, long=True)
def others_lose_packets(trial):
    """a standby or a witness that loses packets is named until it is repaired, and the primary stays"""
    cluster = trial.cluster
    trial.fault(now_us())
    for victim, lose, percent in ((trial.standbys[0], lose_both, 40), (cluster.witnesses[0], lose_sent, 25)):
        repair = lose(victim, percent)
        check_named(cluster, victim)
        hold("no switchover is offered", "switchover" not in trial.primary.status_text())
        repair()
        for node in cluster.nodes:
            named_problems.wait_gone(node, "packet_loss")
        cluster.wait_settled()
    trial.no_failover()


@scenario(root=True, fresh=True, long=True)
def losses_that_name_nobody(trial):
    """a small loss, one bad link, and a host that is cut off, dies or returns do not make a member the cause"""
    cluster, primary, standby = trial.cluster, trial.primary, trial.standbys[0]
    trial.fault(now_us())
    for begin in (lambda: lose_both(primary, 1), lambda: lose_packets(primary.host, [standby.host], 40),
                  lambda: lose_both(standby, 100)):
        repair = begin()
        names_nobody(cluster, WATCH_S)
        hold("no restart is offered", "rmctl restart" not in cluster.witnesses[0].status_text())
        repair()
        names_nobody(cluster, WATCH_S / 2)
        cluster.wait_settled()
    standby.host.kill()
    names_nobody(cluster, WATCH_S / 2, cluster.others(standby))
    standby.boot()
    names_nobody(cluster, WATCH_S / 2)
