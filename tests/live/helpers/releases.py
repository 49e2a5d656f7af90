"""Helpers for scenarios that upgrade from an earlier release."""

from acks import longest_gap
from releases import FORMAT_2, NEWEST, PATIENCE_S, TODAY, MixedCluster, agreed_facts, check_kept
from shell import Failure, ms, now_us, wait_for

GAP_MAX_US = 500_000
OLD_PROGRAMS = "the programs of earlier releases found the cluster"
GAP = "rmctl archive repair"


def wait_logs(node, text):
    wait_for(f"{node.name} to log '{text}'", lambda: node.host.count_in(text, "daemon.log"), PATIENCE_S, 0.2)


def wait_format(cluster, number, nodes=None):
    """Waits until these nodes take part, in a cluster of this format. With format 2, keys must come into force."""
    def agreed(node):
        status = node.status()
        return status and status["node"]["hello_applied"] and (status.get("format") or {}).get("agreed") == number
    wait_for(f"format {number} everywhere", lambda: all(agreed(node) for node in nodes or cluster.nodes), PATIENCE_S, 0.2)
    if number >= 2 and not nodes:
        wait_for("keys in force", lambda: all(node.ask("member_keys")["in_force"] for node in cluster.nodes), PATIENCE_S, 0.2)


def check_same_servers(cluster, postmasters):
    if cluster.postmasters() != postmasters:
        raise Failure(f"PostgreSQL was restarted: its processes were {postmasters}, and are {cluster.postmasters()}")


def check_no_gap(cluster, begun_us, note):
    gap_us = longest_gap(cluster.load.main.rows(), begun_us, now_us())[0]
    note(f"longest gap {ms(gap_us)}")
    if gap_us > GAP_MAX_US:
        raise Failure(f"the writer waited {ms(gap_us)} for an acknowledgement")


def join_witness(cluster, release):
    witness = cluster.stranger(len(cluster.nodes) + 1, f"w{len(cluster.witnesses) + 1}", "witness")
    cluster.install(witness, release)
    witness.configure(join=cluster.nodes)
    cluster.share_secret_with(witness)
    cluster.register(witness)
    cluster.nodes.append(witness)
    voters = (len(cluster.nodes) - 1) // 2 * 2 + 1
    wait_for(f"{voters} voters", lambda: len(cluster.status()["raft"]["voters"]) == voters, PATIENCE_S)
    return witness


def replace_and_settle(cluster, node, release):
    cluster.replace(node, release)
    wait_for(f"{node.name} to take part", lambda: node.ask("status")["node"]["hello_applied"], PATIENCE_S)
    cluster.wait_settled(PATIENCE_S)
    wait_for("a valid lease", lambda: cluster.primary().ask("status")["lease"]["valid"], PATIENCE_S)


def found(stage, release=FORMAT_2, **shape):
    cluster = stage.cluster = stage.new_cluster(kind=MixedCluster, release=release, fence_module="on", **shape)
    cluster.found()
    cluster.start_load()
    return cluster


def begin_backup(cluster, kind):
    backup = kind(cluster)
    cluster.install(backup.copy, TODAY)
    return backup.begin()


def check_restore(cluster, backup, note):
    note(cluster.check_rows())
    if lost := backup.missing_rows(cluster.load):
        raise Failure(f"the restore lacks {lost} acknowledged rows")
    if GAP in cluster.primary().status_text():
        raise Failure(cluster.primary().status_text())


def roll(cluster, old, note, before_last=lambda _primary, _last: None):
    """Three hosts get today's programs, two of them with a step back. No write waits, and nothing is forgotten."""
    cluster.fill_log()
    cluster.live_through_history()
    primary = cluster.primary()
    first, last = cluster.others(primary)
    facts, postmasters, begun_us = agreed_facts(primary), cluster.postmasters(), now_us()
    for node, release in ((first, TODAY), (primary, TODAY), (primary, old), (first, old), (first, TODAY), (primary, TODAY)):
        replace_and_settle(cluster, node, release)
    before_last(primary, last)
    replace_and_settle(cluster, last, TODAY)
    wait_format(cluster, NEWEST)
    cluster.writes_go_on()
    check_no_gap(cluster, begun_us, note)
    check_same_servers(cluster, postmasters)
    for node in cluster.nodes:
        check_kept(facts, node)


def load_new_module(cluster):
    cluster.primary().rmctl("restart", "--all", timeout_s=3 * PATIENCE_S)
    cluster.wait_settled(PATIENCE_S)
    wait_for("a status without a problem", lambda: all(node.rmctl("status") for node in cluster.nodes), PATIENCE_S, 0.5)


def there_and_back(cluster, change):
    """The primary moves from one release to the other, and back."""
    for _ in range(2):
        before = cluster.primary()
        change()
        if cluster.primary() is before:
            raise Failure(f"{before.name} is still the primary")
        cluster.writes_go_on()
