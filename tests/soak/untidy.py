"""Brings about the lasting states from which an operation of a case with `week` begins. draws.STATES lists them."""

import signal

from consumers import left_on, slots_on
from drawn_cluster import SHORT_DELAY_S
from shell import wait_for
from sight import Sight, unmentioned

CATCH_UP = "10ms"   # without any delay, the node would get copies of logical slots


def set_delay(play, value):
    node = play.cluster.delayed
    play.cluster.primary().rmctl("member", "set", node.name, "recovery_min_apply_delay", value, timeout_s=play.settle_s)
    wait_for(f"the delay {value}", lambda: node.value("SHOW recovery_min_apply_delay") == value, play.settle_s, 0.2)


def let_delay_pass(play):
    """A standby with a short delay catches up in each quiet minute. PostgreSQL then streams by itself again."""
    def streams():
        return node.in_recovery() and node.sql("SELECT 1 FROM pg_stat_wal_receiver WHERE status = 'streaming'")
    node = play.cluster.delayed
    if not streams() or any(row["node_id"] == node.number and row["name"] == "change_node_behind"
                            for row in Sight(play.cluster).rows):
        set_delay(play, CATCH_UP)
        wait_for("the delayed standby to follow", lambda: play.cluster.settled(play.cluster.others(play.cluster.cascaded)) and
                 streams(), play.settle_s, 0.5)
        set_delay(play, f"{SHORT_DELAY_S // 60}min")


def take_down(play, turn):
    """Shuts the host of a standby down, another one in each turn, and waits until the cluster has adjusted to that."""
    cluster = play.cluster
    standbys = [node for node in cluster.data_nodes if node is not cluster.primary()]
    node = standbys[turn % len(standbys)]
    node.daemon.send_signal(signal.SIGPWR)
    wait_for(f"the shutdown of {node.name}", lambda: not node.daemon_runs(), play.settle_s)
    node.host.kill()
    cluster.lose(node)
    play.tell(f"{node.name} is down")
    wait_for(f"status to miss {node.name}", lambda: any(
        row["name"] == "no_heartbeat" and row["node_id"] == node.number for row in Sight(cluster).rows), play.settle_s, 0.5)
    play.make_whole()
    play.until(lambda: play.estimates().get("one_more_failure"), play.limits_s["named"], 0.5)


def bring_back(play):
    if node := play.cluster.down:
        play.tell(f"{node.name} returns")
        play.cluster.regain()
        play.calm = False
        play.make_whole()


def upgrade_raftmgr(play):
    """Follows "Upgrade raftmgr" in the manual: one host at a time, and the primary last."""
    cluster = play.cluster
    cluster.install_programs(cluster.own_programs)
    for side in filter(None, (cluster.region, cluster)):
        primary = side.primary()
        for node in sorted(side.nodes, key=lambda node, primary=primary: (node is primary, node.is_data)):
            node.stop_daemon()
            node.start_daemon()
            side.wait_control(node)
            wait_for(f"{node.name} to take part", lambda node=node: node.ask("status")["node"]["hello_applied"], play.settle_s)
    play.tell("raftmgr is upgraded")
    play.calm = False
    play.make_whole()
    cluster.accept_losses()


def let_drops_arrive(play, primary, standbys):
    """PostgreSQL takes seconds to remove the copies of a dropped slot. That state does not last, so no operation begins in it."""
    def arrived():
        for node in standbys:
            node.sql("SELECT pg_reload_conf()")
        copies = {name for node in standbys for name, slot in slots_on(node).items() if slot.failover}
        return not unmentioned(copies - set(slots_on(primary)), Sight(play.cluster).reports())
    play.until(arrived, play.limits_s["named"], 1)


def prepare(play):
    """Returns the drawn states that really hold now, as `name=value`."""
    cluster, case = play.cluster, play.cluster.case
    found = ["previous_release", "settings", "one_host", "new_table", "late_copies", "down"]
    primary = cluster.primary()
    let_drops_arrive(play, primary, [node for node in cluster.data_nodes if node is not primary])
    if cluster.delayed and cluster.has_short_delay:
        let_delay_pass(play)
    if case["down"] == "yes":
        take_down(play, len(play.ran))
    if play.tables:
        play.tables.add()
    if any(left_on(node) for node in cluster.data_nodes if node is not primary) or \
            any("slot" in row["name"] for row in Sight(cluster).problems):
        found.append("leftovers")
    return [f"{name}={case[name]}" for name in found]
