"""Helpers for scenarios that upgrade from an earlier release."""

import shutil

from acks import longest_gap
from releases import PATIENCE_S, TODAY, MixedCluster, programs_of
from shell import Failure, ms, now_us, wait_for

FEW_SLOTS = 48  # with so many logical slots, 0.8.0 and 0.9.0 take format 8
# Commits wait while the only standby reconnects, as it does when the releases write another primary_conninfo.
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


def found(stage, release, **shape):
    cluster = stage.cluster = stage.new_cluster(kind=MixedCluster, release=release, fence_module="on", **shape)
    cluster.found()
    cluster.start_load()
    return cluster


class RoomyCluster(MixedCluster):
    """Its servers have room for the logical slots that lead to format 8."""

    def before_first_start(self, node):
        with open(f"{node.data}/postgresql.conf", "a", encoding="utf-8") as file:
            file.write(f"wal_level = logical\nmax_replication_slots = {2 * FEW_SLOTS}\n")


def found_in_format(stage, release, number, **settings):
    """A cluster under load, which this release has brought to this format."""
    cluster = stage.cluster = stage.new_cluster(kind=RoomyCluster if number == 8 else MixedCluster, release=release, **settings)
    cluster.found()
    if number == 8:
        primary = cluster.primary()
        primary.sql(f"SELECT pg_create_logical_replication_slot('s' || i, 'pgoutput') FROM generate_series(1, {FEW_SLOTS}) i",
                    timeout_s=PATIENCE_S)
        wait_format(cluster, 8)
        primary.sql("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_type = 'logical'")
    elif number >= 2:
        wait_format(cluster, number)
    cluster.start_load()
    return cluster


def check_upgrade(node):
    """Runs today's check on a host, whatever release is installed there."""
    program = shutil.copy(f"{programs_of(TODAY)}/raftmgrd", node.host.mkdir("new"))
    return node.host.run([program, "--check-upgrade", "-f", node.conf], check=False)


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
