"""A program that streams WAL cannot go on with the next primary: status names it, with a remedy that loses no row."""

import glob
import os
import re
import signal

import manual
import named_problems
from checks import wait_says
from helpers.archives import COUNT, SLOT, Barman, Receivewal, check_copy
from patience import WRITES_ALONE
from shell import Failure, wait_for
from trial import scenario
from wal import BARE, is_well, new_cluster, position, write_segments

SEGMENT_BYTES = 1 << 20
WAIT_S = 60
TRIES = 5


def switch_wal(node, receiver):
    """Ends the segment, without a commit that waits for a standby. Returns the position once the program has it."""
    node.sql("SET synchronous_commit = local; CREATE TEMPORARY TABLE filler (n int)")
    end = -(-int(node.value("SELECT pg_switch_wal() - '0/0'")) // SEGMENT_BYTES) * SEGMENT_BYTES
    name = "?" * 16 + f"{end // SEGMENT_BYTES - 1:08X}"
    wait_for("the program to have the segment", lambda: glob.glob(os.path.join(receiver.folder, name)), WAIT_S, 0.005)
    return end


def pass_segment(node, receiver):
    """Barman takes a segment in only when the next one has begun."""
    name = "?" * 16 + f"{switch_wal(node, receiver) // SEGMENT_BYTES:08X}*"
    node.sql("SELECT pg_logical_emit_message(true, 'live', 'the next segment')")
    wait_for("the program to begin the next segment", lambda: glob.glob(os.path.join(receiver.folder, name)), WAIT_S)


def lose_beyond(cluster, receiver, primary):
    """The primary loses the other members, but not the program."""
    primary.host.cut([node.host for node in cluster.others(primary)])
    switch_wal(primary, receiver)
    switch_wal(primary, receiver)
    primary.host.kill()
    primary.host.heal()


def lose_at_boundary(cluster, receiver, primary):
    """The primary is lost just after it has ended a segment, as by archive_timeout, and the slot's copy is up to date."""
    standby = cluster.others(primary, *cluster.witnesses)[0]
    end = switch_wal(primary, receiver)
    primary.host.kill()
    standby.sql(f"SELECT pg_replication_slot_advance('{SLOT}', '0/0'::pg_lsn + {end})")


def wait_for_copies(cluster):
    """Waits until a failover is possible and keeps the slot. "Survivable" alone says nothing of slots."""
    wait_for("the copies of the slot", lambda: all(position(node, SLOT) for node in cluster.data_nodes), WAIT_S, 0.2)
    wait_for("a failover to be possible", lambda: cluster.status()["survivable"]["one_more_failure"], WAIT_S, 0.2)


def goes_on(receiver, primary):
    """Starts the program, and returns whether it can stream from this primary."""
    receiver.lead_to(primary)
    write_segments(primary, 1)
    end = int(primary.value("SELECT pg_current_wal_lsn() - '0/0'")) - SEGMENT_BYTES
    wait_for("the program to end or to go on",
             lambda: receiver.process.poll() is not None or position(primary, SLOT) > end, WAIT_S, 0.2)
    return receiver.process.poll() is None


def strand(cluster, receiver, lose):
    """Returns the primary with which the program cannot go on. A record may come between the switch and the loss."""
    for _ in range(TRIES):
        old = cluster.primary()
        write_segments(old, 2)
        wait_for_copies(cluster)
        lose(cluster, receiver, old)
        primary = cluster.wait_primary(not_node=old, deadline_s=WAIT_S)
        receiver.process.wait(WAIT_S)
        receiver.tidy()
        old.boot()
        cluster.wait_settled(90)
        if not goes_on(receiver, primary):
            return primary
    raise Failure(f"the program has gone on after each of {TRIES} failovers")


def resume(receiver, primary):
    """Runs the repair that status names, and returns its arguments."""
    named_problems.wait(primary, "slot_stranded", quotes=[SLOT])
    status = " ".join(primary.status_text().split())
    repair = manual.rmctl_words("Barman or pg_receivewal is stuck",
                                {"barman@backup1:/var/lib/barman/main": receiver.folder}, "reference/archive-repair.md")
    repair[-1] = re.search(r"--resume (\w{24}:\w{24})", status).group(1)
    primary.rmctl(*repair)
    receiver.lead_to(primary)
    return repair


def follow_remedy(receiver, primary):
    repair = resume(receiver, primary)
    is_well(primary)
    if primary.rmctl(*repair, check=False).returncode == 0:
        raise Failure("a second repair would take good WAL out of the archive")


def found_with_backup(cluster, kind):
    """Returns the program, which streams from the first node."""
    first = cluster.nodes[0]
    cluster.found()
    first.rmctl("hba", "add", f"host all,replication postgres {cluster.client.address}/32 trust")
    first.sql(f"SELECT pg_create_physical_replication_slot('{SLOT}', true)")
    receiver = kind(cluster)
    receiver.lead_to(first)
    wait_for("the program to stream", lambda: first.value(f"SELECT active FROM pg_replication_slots WHERE slot_name = '{SLOT}'")
             == "t", WAIT_S, 0.2)
    pass_segment(first, receiver)
    receiver.back_up(first)
    return receiver


def check_restore(cluster, receiver, primary):
    write_segments(primary, 1)
    pass_segment(primary, receiver)
    copy = cluster.stranger(11, "copy")
    check_copy(cluster, copy, primary, receiver.restore(copy))


def strand_twice(stage, note, kind):
    cluster = new_cluster(stage)
    receiver = found_with_backup(cluster, kind)
    for lose in (lose_beyond, lose_at_boundary):
        primary = strand(cluster, receiver, lose)
        follow_remedy(receiver, primary)
        note(lose.__name__)
    check_restore(cluster, receiver, primary)


@scenario(durability=(), root=True, bare=BARE, patient=WRITES_ALONE)
def receivewal_stranded(stage, note):
    """pg_receivewal has more WAL than the next primary, and then exactly as much, up to the end of a segment"""
    strand_twice(stage, note, Receivewal)


@scenario(durability=(), root=True, program="barman", bare=BARE, patient=WRITES_ALONE)
def barman_stranded(stage, note):
    """the same with Barman, which has moved the complete segments out of its folder"""
    strand_twice(stage, note, Barman)


def refuse(node, sources, port):
    """Refuses new connections from these nodes to a port of the node."""
    addresses = ", ".join(source.host.address for source in sources)
    node.host.inside(["nft", "add table inet rival; add chain inet rival in { type filter hook input priority 0; };"
                      f" add rule inet rival in ip saddr {{ {addresses} }} tcp dport {port} tcp flags syn reject with tcp reset"])


def follow_lost_winner(cluster, receiver):
    """The first node crashes with a tail into the next segment. The second is promoted without it, and never reports that."""
    old, rival, last = cluster.data_nodes
    checkpointer = rival.value("SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'")
    rival.sql(f"ALTER SYSTEM SET recovery_end_command = 'kill -STOP {rival.daemon.pid} {checkpointer}'")
    rival.sql("SELECT pg_reload_conf()")
    old.sql("CHECKPOINT")
    write_segments(old, 1)
    old.sql("INSERT INTO public.marks VALUES (1)")
    wait_for("the standbys to have that row", lambda: len({node.value(COUNT) for node in cluster.nodes}) == 1, WAIT_S)
    wait_for_copies(cluster)
    refuse(old, [rival], old.peer_port)
    refuse(rival, [old, last], rival.pg_port)
    senders = " ".join(pid for pid, in old.sql("SELECT pid FROM pg_stat_replication ORDER BY application_name DESC"))
    commands = [f"\\! kill -STOP {senders}", f"SELECT pg_logical_emit_message(true, 'live', repeat('x', {SEGMENT_BYTES}))",
                "INSERT INTO public.marks VALUES (2)", f"\\! kill -KILL {old.postmaster()}"]
    old.host.run([*old.psql("repmgr"), *(word for command in commands for word in ("-c", command))])
    wait_for("the promotion of the first winner", lambda: rival.in_recovery() is False, WAIT_S)
    receiver.process.wait(WAIT_S)
    receiver.lead_to(rival)
    switch_wal(rival, receiver)
    # Its rewind has to write the first checkpoint, and must keep the earlier WAL even without a slot.
    rival.sql("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE NOT active")
    rival.host.kill()
    receiver.process.wait(WAIT_S)


@scenario(durability=(), root=True, bare=BARE, patient=WRITES_ALONE)
def receivewal_follows_lost_winner(stage, _note):
    """pg_receivewal has a whole segment of a lost winner, and the next winner's tail ends in the following one"""
    cluster = new_cluster(stage, data=3, witnesses=0)
    old, rival, last = cluster.data_nodes
    cluster.settings.update(durability="async", maximum_lag_on_failover="1GB")  # no election needs the old primary
    rival.settings["priority"] = 200
    receiver = found_with_backup(cluster, Receivewal)
    follow_lost_winner(cluster, receiver)
    # The old primary would win the second election if it could report its end of WAL.
    wait_for("the start of the old primary", old.in_recovery, WAIT_S)
    postmaster = old.postmaster()
    old.host.signal(postmaster, signal.SIGSTOP)
    primary = cluster.wait_primary(not_node=rival, deadline_s=WAIT_S)
    if primary is not last or not last.sql("SELECT n FROM public.marks WHERE n = 2"):
        raise Failure(f"{last.name} was to be promoted with the tail:\n{last.log_tail(40)}")
    old.host.signal(postmaster, signal.SIGCONT)
    for node in (old, rival):
        node.host.inside(["nft", "delete table inet rival"])
    rival.boot()
    cluster.wait_settled(90)
    if not goes_on(receiver, last):
        wait_says(last, "lacks the skipped timeline 2")
        resume(receiver, last)
        pass_segment(last, receiver)
        last.rmctl("archive", "repair", receiver.folder)
    is_well(last)
    check_restore(cluster, receiver, last)
