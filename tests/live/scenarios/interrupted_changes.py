"""A host and rmctl are killed in each phase of an upgrade and of a restore. It ends in the old data or in the new."""

import os
import re
import signal

import gates
import majors
import restoring
from acks import Load, lost_rows, overlap_us
from shell import Failure, now_us, write_file
from trial import scenario

BARE = "each phase is hit many times, and the plain upgrade and restore run on the lived-in installation"
# For about so many seconds each task runs.
LASTS_S = {"check": 3, "fetch": 1, gates.STOP: 0.4, "make": 2, "build": 1, "discard": 0.1, "switch": 0.05, "settle": 0.02,
           "chores": 0.3, "finish": 0.05}


def start_rmctl(node, *words):
    return node.host.start([node.cluster.program("rmctl"), "-f", node.conf, *words], "rmctl.log")


def hit(worker, task, victim, watcher, stays_down=None):
    """Kills rmctl before the node `worker` begins the task, and a host during it. That boots at once, or when stays_down ends."""
    gates.reached(worker, task)
    if watcher.poll() is None:
        watcher.send_signal(signal.SIGKILL)
    moment = gates.enter(worker, task, LASTS_S[task])
    victim.host.kill()
    if stays_down:
        stays_down()
    victim.boot()
    return f"{victim.name} in {moment}"


def check_rows(cluster, load, what):
    cluster.wait_settled(majors.UPGRADE_S)
    load.main.wait_acks(20, now_us())
    load.stop()
    if lost := lost_rows(cluster, load):
        raise Failure(f"{what}: acknowledged rows are lost: { {name: ids[:5] for name, ids in lost.items()} }")
    if overlap_us(load.rows())[0]:
        raise Failure(f"{what}: two nodes have acknowledged at once")


def upgrade_cluster(stage):
    cluster = majors.new_cluster(stage, 17, data=3)
    gates.install(cluster)
    cluster.found()
    majors.fill(cluster, 5000)
    return cluster, majors.digests(cluster.primary())


def called_off(cluster, serial, task, of_maker, stays_down):
    """One upgrade that is held, and so always ends in the old data."""
    maker = cluster.primary()
    other = cluster.others(maker)[0]
    worker = maker if task != "build" else other
    load = Load(cluster, serial, pinned=False)
    load.main.wait_acks(20)
    gates.close(worker, task)
    asked = cluster.others(maker, other)[0]
    watcher = start_rmctl(asked, *majors.words(18, "--hold"))
    if task == "discard":
        watcher.wait(majors.UPGRADE_S)
        watcher = start_rmctl(asked, "upgrade", "--cancel")

    def writes_without_it():
        if gates.wait_phase(cluster, "held", "canceled")["phase"] == "held":
            asked.rmctl("upgrade", "--cancel", timeout_s=majors.UPGRADE_S)
        load.main.wait_acks(20, now_us(), majors.UPGRADE_S)
    what = hit(worker, task, maker if of_maker else other, watcher, writes_without_it if stays_down else None)
    if gates.wait_phase(cluster, "held", "canceled")["phase"] == "held":
        asked.rmctl("upgrade", "--cancel", timeout_s=majors.UPGRADE_S)
    gates.wait_done(cluster)
    check_rows(cluster, load, what)
    if {majors.major_of(node) for node in cluster.data_nodes} != {17}:
        raise Failure(f"{what}: a node does not run the old version")
    return what


@scenario(durability=(), root=True, bare=BARE)
def upgrade_killed(stage, note):
    """before COMMIT, the working host and another one die in each phase, for a moment or for long; the old data stays whole"""
    if lacking := majors.lacking(17, 18):
        note(lacking)
        return
    cluster, before = upgrade_cluster(stage)
    rounds = [(task, of_maker, False) for task in ("check", gates.STOP, "make", "build", "discard") for of_maker in (True, False)]
    for serial, (task, of_maker, stays_down) in enumerate([*rounds, ("make", True, True), ("build", False, True)]):
        note(called_off(cluster, serial, task, of_maker, stays_down))
    majors.check_equal(cluster, before)
    majors.check_amcheck(cluster)


@scenario(durability=(), root=True, bare=BARE)
def upgrade_killed_to_the_end(stage, note):
    """one upgrade goes on to its end, although hosts die in each phase, and at last all at once"""
    if lacking := majors.lacking(17, 18):
        note(lacking)
        return
    cluster, before = upgrade_cluster(stage)
    maker = cluster.primary()
    other, third = cluster.others(maker)
    load = Load(cluster, 0)
    load.main.wait_acks(20)
    hits = [(other, "build", other), (maker, "switch", maker), (other, "switch", other), (third, "settle", maker),
            (other, "settle", other), (maker, "finish", maker), (other, "finish", third)]
    for worker, task, _ in hits:
        gates.close(worker, task)
    watcher = start_rmctl(third, *majors.words(18))
    for worker, task, victim in hits:
        if (worker, task) == (maker, "finish"):
            gates.wait_done(cluster)
            cluster.wait_settled(majors.UPGRADE_S)
            watcher = start_rmctl(third, "upgrade", "--finish")
        note(hit(worker, task, victim, watcher))
    gates.wait_done(cluster)
    for node in cluster.nodes:
        node.host.kill()
    for node in cluster.nodes:
        node.boot()
    majors.take_over(cluster, 18)
    load.main.wait_acks(20, now_us())
    for writer in load.writers[1:]:
        writer.stop()
    check_rows(cluster, load, "at the end")
    majors.check_equal(cluster, before)
    majors.check_amcheck(cluster)


def take_out_half_files(cluster, node):
    """A host that dies in `cp` leaves half a file in the archive. The operator does what status says."""
    if named := re.search(r"has a wrong copy.*?--take-out (\w+)", node.status_text(), re.DOTALL):
        path = os.path.join(cluster.archive, named[1])
        if os.path.exists(path) and os.path.getsize(path) < 1 << 20:
            node.rmctl("archive", "repair", cluster.archive, "--take-out", named[1])


def restore_with_hit(cluster, serial, task, of_maker):
    """One restore, which the operator commits until it is through. Returns the marks that it has to leave."""
    maker = cluster.primary()
    other, asked = cluster.others(maker)
    worker = other if task == "build" or (not of_maker and task in ("switch", "settle", "finish")) else maker
    load = Load(cluster, serial, pinned=False)
    load.main.wait_acks(20)
    kept_us, target = now_us(), restoring.mark(cluster, f"kept{serial}")
    given_up_us = now_us()
    load.main.wait_acks(20, given_up_us)
    restoring.mark(cluster, f"undone{serial}")
    maker.sql("INSERT INTO repmgr.events (node_id, event, successful) VALUES (1, 'after_the_target', true)")
    gates.close(worker, task)
    opening = ["restore", "--to", target, "--on", maker.name, "--backup", cluster.backups]
    steps = {"fetch": 0, "finish": 2}.get(task, 1)
    if steps > 0:
        asked.rmctl(*opening, timeout_s=restoring.RESTORE_S)
    if steps > 1:
        restoring.commit(cluster, asked)
    if (task, of_maker) == ("switch", False):  # as such a host may leave it
        write_file(os.path.join(cluster.archive, maker.value("SELECT pg_walfile_name(pg_switch_wal() + 1048576)")), "half",
                   0o600, cluster.place.owner)
    watcher = start_rmctl(asked, *(opening, ["restore", "--commit", "--confirm", steps == 1 and restoring.commit_code(asked)],
                                   ["restore", "--finish"])[steps])
    what = hit(worker, task, maker if of_maker else other, watcher)
    while gates.wait_phase(cluster, "held", "committed")["phase"] == "held":
        cluster.wait_settled(restoring.RESTORE_S)
        asked.rmctl("restore", "--commit", "--confirm", restoring.commit_code(asked), check=False, timeout_s=restoring.RESTORE_S)
    gates.wait_done(cluster, lambda: take_out_half_files(cluster, asked))
    cluster.wait_settled(restoring.RESTORE_S)
    restoring.check_load(cluster, load, kept_us, given_up_us, now_us())
    return what


@scenario(durability=(), root=True, bare=BARE)
def restore_killed(stage, note):
    """the working host and another one die in each phase of a restore; each time all nodes end exactly at the target"""
    cluster = stage.new_cluster(3, 0, kind=restoring.ArchivingCluster)
    gates.install(cluster)
    cluster.found()
    restoring.make_marks(cluster)
    kept = []
    rounds = [(task, of_maker) for task in ("fetch", "make", "build", gates.STOP, "switch", "chores", "finish")
              for of_maker in (True, False)]
    for serial, (task, of_maker) in enumerate(rounds):
        cluster.back_up()
        note(restore_with_hit(cluster, serial, task, of_maker))
        kept.append(f"kept{serial}")
        restoring.check_marks(cluster, " ".join(kept))
        events = cluster.primary().sql("SELECT count(*) FILTER (WHERE event = 'after_the_target'),"
                                       " count(*) - count(DISTINCT e) FROM repmgr.events e")
        if [list(row) for row in events] != [[str(len(kept)), "0"]]:
            raise Failure(f"each restore should keep each event once, but those after a target and the doubles are {events}")
