"""WAL that the primary lacks is kept by the member that has it, and reaches the archive or the standby that needs it."""

import os
from pathlib import Path

import named_problems
from checks import wait_says
from helpers.archives import ARCHIVE_S, Archive, await_rows, pending, remove_old_wal, segments
from helpers.disks import WAL_MB, SmallDisks, WalDiskCluster
from helpers.emergencies import PROMOTE_S, REGISTER_S, go_on_alone, take_back_code, words_of
from patience import STANDBY_HELD
from shell import Failure, run, stays, wait_for, write_file
from trial import scenario, variant
from wal import BARE, SAID_S, is_well, mounted, new_cluster, remove_unheld_wal, switch_to, write_segments

GONE = "has removed WAL that this standby needs"


def await_archived(archive, names):
    def archived():
        if missing := sorted(set(names) - set(os.listdir(archive.folder))):
            raise Failure(f"the archive lacks {missing}: {archive.cluster.primary().status_text()}")
        return True
    wait_for("the gap to be filled", archived, ARCHIVE_S, 0.5)


def await_usual_retention(node):
    wait_for(f"{node.name} to remove WAL again", lambda: node.value("SHOW wal_keep_size") == "0", SAID_S, 0.5)


@scenario(durability=(), root=True, bare=BARE)
def gap_after_full_disks(stage, note):
    """the archive is down until both disks are full: what only the first primary has is archived after the repair"""
    archive = Archive(stage, kind=WalDiskCluster)
    cluster = archive.cluster
    first, second = cluster.data_nodes
    disks = SmallDisks(cluster.data_nodes, cluster.place.owner, "wal", WAL_MB)

    def fill_disk(node, standbys):
        try:
            for _ in range(WAL_MB):
                write_segments(node, 2)
                for server in (node, *standbys):
                    server.sql("CHECKPOINT", timeout_s=30)
        except Failure:
            return
        raise Failure(f"the disk of {node.name} does not fill")

    with mounted(cluster, disks):
        archive.found()
        archive.set("down")
        fill_disk(first, [second])
        cluster.wait_primary(not_node=first, deadline_s=SAID_S)
        only_there = {name[:24] for name in pending(first) if name < min(segments(second))}
        if not only_there:
            raise Failure("the new primary has all WAL")
        wait_says(second, "the archive has a gap")
        fill_disk(second, [])
        note(f"{len(only_there)} segments only on {first.name}")
        archive.set("down", False)
        for path in disks.paths:
            run(["mount", "-o", f"remount,size={4 * WAL_MB}m", path])
        await_archived(archive, only_there)
        cluster.wait_settled(SAID_S)
        archive.check_restore(cluster.primary())


def lose_unarchived_wal(archive):
    """The standby takes over without some segments that are not archived. The old primary has to be rewound."""
    first, second = archive.cluster.data_nodes
    archive.found()
    archive.set("down")
    write_segments(first, 7)
    lost = [name[:24] for name in pending(first)[1:5]]
    remove_unheld_wal(first, [second])
    second.host.cut([first.host])
    for name in lost:
        os.unlink(os.path.join(second.data, "pg_wal", name))
    first.sql("SET synchronous_commit = local; CREATE TABLE public.diverged AS SELECT 1")
    first.host.kill()
    archive.cluster.wait_primary(not_node=first, deadline_s=60)
    second.host.heal()
    archive.set("down", False)
    wait_says(second, "the archive has a gap")
    return lost


def check_later_wal_goes(archive, holder, primary):
    """The holder of a gap obeys its limit for slots, but keeps the later WAL for as long as that is not archived."""
    holder.sql("ALTER SYSTEM SET max_slot_wal_keep_size = '8MB'")
    holder.sql("SELECT pg_reload_conf()")
    archive.set("down")
    write_segments(primary, 30)
    later = {name[:24] for name in pending(primary)[-28:-12]}
    remove_unheld_wal(primary, [holder])
    stays("the WAL that is not archived", lambda: later and later <= segments(holder), 3, 0.5)
    archive.set("down", False)
    await_archived(archive, later)
    wait_for(f"{holder.name} to remove archived WAL", lambda: not later & segments(holder), SAID_S / 3, 0.5)


@variant("gap-keeps-no-later-wal", "and removes later WAL when that is archived", {"limited": True})
@scenario(durability=(), root=True, bare=BARE, patient=STANDBY_HELD)
def gap_after_rewind(stage, note, limited=False):
    """the old primary keeps the segments of a gap across its rewind and its restartpoints, until they can be fetched"""
    archive = Archive(stage)
    first, second = archive.cluster.data_nodes
    lost = lose_unarchived_wal(archive)
    write_segments(second, 20)
    rules = Path(first.data, "pg_hba.conf")
    allowed = rules.read_bytes()
    rules.write_bytes(f"host replication all {second.host.address}/32 reject\n".encode() + allowed)
    first.boot()
    await_rows(first, second)
    if not os.path.isdir(first.host.path("state", "diverged")):
        raise Failure("the old primary was not rewound")
    if limited:
        check_later_wal_goes(archive, first, second)
    remove_unheld_wal(second, [first])
    if removed := set(lost) - segments(first):
        raise Failure(f"{first.name} has removed {sorted(removed)}")
    named_problems.wait(second, "archive_gap", quotes=[first.name])
    named_problems.wait(second, "archive_wal_held", first)
    note("kept")
    rules.write_bytes(allowed)
    first.sql("SELECT pg_reload_conf()")
    await_archived(archive, lost)
    archive.check_restore(second)
    is_well(second)
    await_usual_retention(first)


@scenario(durability=(), root=True, bare=BARE, patient=STANDBY_HELD)
def gap_partly_filled(stage, note):
    """a member has the end of a gap, which is archived, and a segment in its middle, which it keeps until a backup"""
    archive = Archive(stage)
    first, second = archive.cluster.data_nodes
    lost = lose_unarchived_wal(archive)
    for name in lost[0::2]:
        os.unlink(os.path.join(first.data, "pg_wal", name))
    first.boot()
    await_archived(archive, lost[3:])
    remove_unheld_wal(second, [first])
    if lost[1] not in segments(first):
        raise Failure(f"{first.name} has removed {lost[1]}")
    note("kept")
    archive.back_up(second)
    archive.confirm_backup(second)
    is_well(second)
    await_usual_retention(first)


def await_known_position(standby):
    """Waits until the others know how much WAL the standby has, because a switchover judges it by its last report."""
    received = standby.value("SELECT pg_last_wal_receive_lsn()")

    def knows(node):
        reported = next(member for member in node.status()["members"] if member["node_id"] == standby.number)["lsn"]
        return reported and node.value(f"SELECT '{reported}'::pg_lsn >= '{received}'") == "t"

    wait_for(f"the report of {standby.name}", lambda: all(map(knows, standby.cluster.others(standby))), SAID_S, 0.2)


def leave_one_behind(stage):
    """The third node is away while the others go on to later timelines, and the second one is cloned."""
    cluster = new_cluster(stage, data=3, witnesses=0)
    first, second, third = cluster.data_nodes
    cluster.found()
    write_segments(first, 1)
    await_rows(third, first)
    await_known_position(third)
    third.host.kill()
    for target in (second, first):
        switch_without(third, target)
        write_segments(target, 2)
    first.rmctl("node", "reinit", second.name, timeout_s=2 * SAID_S)
    return cluster


def switch_without(absent, target):
    """Returns what the switchover says."""
    wait_for(f"{target.name} to be ready", lambda: target.rmctl("switchover", target.name, "--dry-run"), SAID_S, 0.5)
    said = target.rmctl("switchover", target.name, timeout_s=SAID_S).stderr
    target.cluster.wait_settled(nodes=target.cluster.others(absent))
    return " ".join(said.split())


@scenario(durability=(), bare=BARE)
def catch_up_from_standby(stage, _note):
    """the primary is a new clone: a standby that was away gets the WAL and the history files from the other standby"""
    cluster = leave_one_behind(stage)
    _, second, third = cluster.data_nodes
    if "follows the new primary when it is back" not in (said := switch_without(third, second)):
        raise Failure(said)
    third.boot()
    await_rows(third, second)
    cluster.wait_settled()


@scenario(durability=(), root=True, bare=BARE)
def catch_up_after_rewind(stage, _note):
    """a rewound server needs WAL to become consistent, and only the other standby has it"""
    cluster = new_cluster(stage, "wal_keep_size = 64MB\n", data=3, witnesses=0)
    first = cluster.data_nodes[0]
    cluster.found()
    write_segments(first, 1)
    wait_for("a failover to be possible", lambda: cluster.status()["survivable"]["one_more_failure"], SAID_S, 0.2)
    first.write_alone("CREATE TABLE public.diverged AS SELECT 1")
    first.host.kill()
    primary = cluster.wait_primary(not_node=first, deadline_s=60)
    first.host.heal()
    write_segments(primary, 4)
    await_rows(cluster.others(first, primary)[0], primary)
    remove_old_wal(primary)
    first.boot()
    await_rows(first, primary)
    cluster.wait_settled()


@scenario(durability=(), root=True, bare=BARE)
def wal_gone_after_rewind(stage, _note):
    """a rewound server needs WAL to become consistent, and no node has it: it is cloned"""
    cluster = new_cluster(stage, "wal_keep_size = 64MB\n")
    first = cluster.data_nodes[0]
    first.settings["rejoin"] = "clone"
    cluster.found()
    write_segments(first, 1)
    wait_for("a failover to be possible", lambda: cluster.status()["survivable"]["one_more_failure"], SAID_S, 0.2)
    first.write_alone("CREATE TABLE public.diverged AS SELECT 1")
    first.host.kill()
    primary = cluster.wait_primary(not_node=first, deadline_s=60)
    first.host.heal()
    write_segments(primary, 4)
    remove_old_wal(primary)
    first.boot()
    await_rows(first, primary)
    cluster.wait_settled()


@scenario(durability=(), bare=BARE)
def catch_up_impossible(stage, note):
    """no node has the WAL for an absent standby: the switchover says so, and status does under each later primary"""
    cluster = leave_one_behind(stage)
    first, second, third = cluster.data_nodes
    remove_old_wal(first)
    wait_for("the switchover to warn", lambda: f"rmctl node reinit {third.name}" in words_of(
        second, "switchover", second.name, "--dry-run"), 30, 0.5)
    third.boot()
    wait_says(first, GONE)
    second.rmctl("switchover", second.name, timeout_s=SAID_S)
    wait_for("the cause under the next primary", lambda: GONE in second.status_text(), 5, 0.2)
    stays("the cause", lambda: GONE in second.status_text(), 15, 0.5)
    note("named")
    second.rmctl("node", "reinit", third.name, timeout_s=2 * SAID_S)
    cluster.wait_settled()


def found_with_clones(stage, conf, **shape):
    """Returns a cluster that keeps its WAL and may clone by itself, and its last data node, which has just gone away."""
    cluster = new_cluster(stage, "wal_keep_size = 64MB\n" + conf, **shape)
    first, absent = cluster.data_nodes[0], cluster.data_nodes[-1]
    absent.settings["rejoin"] = "clone"
    cluster.found()
    write_segments(first, 1)
    await_rows(absent, first)
    if not cluster.witnesses:
        await_known_position(absent)
    Path(absent.data, "pgsql_tmp.original").touch()     # no clone has this file
    absent.host.kill()
    return cluster, absent


@scenario(durability=(), bare=BARE)
def unreadable_segment_is_not_gone(stage, _note):
    """a standby's log names a segment that the primary has, but cannot read for a while: it is not cloned"""
    cluster, standby = found_with_clones(stage, "")
    primary = cluster.data_nodes[0]
    write_segments(primary, 1)
    segment = Path(primary.data, "pg_wal", primary.value("SELECT pg_walfile_name(pg_current_wal_lsn() + 1)"))
    write_segments(primary, 2)
    segment.chmod(0)
    standby.boot()
    wait_says(primary, segment.name)
    stays("the standby's data", lambda: Path(standby.data, "pgsql_tmp.original").exists() and standby.postmaster(), 20, 0.2)
    segment.chmod(0o600)
    await_rows(standby, primary)
    cluster.wait_settled()


def stream_as_other_role(primary, absent):
    """The absent standby will stream as a role whose line in the password file is only for replication."""
    cluster = primary.cluster
    primary.sql("CREATE ROLE streamer LOGIN REPLICATION PASSWORD 'other'")
    primary.rmctl("hba", "add", "host replication streamer samenet scram-sha-256")
    absent.configure(cluster.others(absent), replication_user="streamer")
    write_file(absent.host.path("passfile"), f"*:*:*:repmgr:{cluster.password}\n*:*:replication:streamer:other\n", 0o600,
               cluster.place.owner)


@scenario(durability=(), bare=BARE)
def history_is_gone(stage, _note):
    """all WAL is there, but no node has a history file that a standby needs, and its log says nothing: it is cloned"""
    cluster, third = found_with_clones(stage, "log_min_messages = panic\n", data=3, witnesses=0)
    first, second, _ = cluster.data_nodes
    stream_as_other_role(first, third)
    for target in (second, first):
        switch_without(third, target)
        write_segments(target, 1)
    for node in (first, second):
        Path(node.data, "pg_wal", "00000002.history").unlink()
    third.boot()
    wait_for("a clone", lambda: not Path(third.data, "pgsql_tmp.original").exists(), 2 * SAID_S, 0.5)
    cluster.wait_settled()
    await_rows(third, first)


@scenario(durability=(), root=True, bare=BARE)
def cut_at_the_fork(stage, note):
    """a standby that is taken back has received two timelines without applying them: it keeps all WAL before the fork"""
    cluster = new_cluster(stage, "max_wal_size = 1GB\nbgwriter_lru_maxpages = 0\n", data=3, witnesses=0)
    first, second, third = cluster.data_nodes
    cluster.found()
    write_segments(first, 1)
    for target in (second, first):
        switch_to(cluster, target)
        write_segments(target, 2)
    await_rows(second, first)
    second.host.kill()
    write_segments(first, 1)
    await_rows(third, first)
    for node in (third, first):
        node.host.kill()
    second.boot()
    wait_for("the survivor to miss the others", lambda: "no majority" in second.status_text(), PROMOTE_S, 0.5)
    go_on_alone(second)
    remove_old_wal(second)
    third.boot()
    second.rmctl("member", "take-back", f"--confirm={take_back_code(second, [third])}", timeout_s=REGISTER_S)
    write_segments(second, 1)
    await_rows(third, second)
    if not third.host.count_in("cutting off WAL that was not applied", "daemon.log"):
        raise Failure("the standby had applied WAL beyond the fork, so nothing was cut off")
    note("cut")
