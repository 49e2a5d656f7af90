"""The tasks of a major upgrade, run by hand on a paused cluster: the moments and states that no daemon would choose."""

import os
import re
import signal

import majors
from acks import wait_caught_up
from cluster import bindir_of_major
from shell import Failure, wait_for
from trial import scenario

OLD, NEW = 17, 18
TASK_S = 120


def command(node, task, *words):
    return [node.cluster.program("raftmgr-worker"), "-f", node.conf, task, "change=7", f"major={NEW}", "force=1",
            f"bindir={bindir_of_major(NEW)}", f"cluster_id={node.cluster.identity}", *words]


def work(node, task, *words, check=True):
    """Runs a task. Returns the lines of its result, or with check=False its error."""
    done = node.host.run(command(node, task, *words), check, TASK_S)
    return [line for line in done.stdout.splitlines() if not line.startswith("progress=")] if check else done.stderr


def control(node, name):
    return re.search(rf"^{name}: *(.*)", node.host.run([f"{node.cluster.pg}/pg_controldata", node.data]).stdout, re.M).group(1)


def seal_of(primary):
    """The words of an order that name the end of the shutdown checkpoint, from PostgreSQL's own reading of the WAL."""
    timeline = control(primary, "Latest checkpoint's TimeLineID")
    said = primary.host.run([f"{primary.cluster.pg}/pg_waldump", "-p", f"{primary.data}/pg_wal", "-t", timeline, "-s",
                             control(primary, "Latest checkpoint location")], False).stderr
    high, low = re.search(r"invalid .* at (\w+)/(\w+)", said).groups()
    return [f"seal.timeline={timeline}", f"seal.lsn={int(high, 16) << 32 | int(low, 16):#x}"]


def kill_make(primary, order, moment):
    """Kills the worker alone when the condition holds. The servers of pg_upgrade outlive it."""
    worker = primary.host.start(command(primary, "make", *order), "worker.log")
    wait_for("the moment to kill MAKE", lambda: moment() or worker.poll() is not None, TASK_S, 0.002)
    if worker.poll() is not None:
        raise Failure(f"MAKE has ended before its time: see {primary.host.path('worker.log')}")
    worker.send_signal(signal.SIGKILL)
    worker.wait()


@scenario(durability=None, long=True, root=True, lived_in=True)
def upgrade_tasks(stage, note):
    """MAKE is killed and repeated, a standby behind the seal does not build, and DISCARD gives data and slots back"""
    if majors.lacking(OLD, NEW):
        note(majors.lacking(OLD, NEW))
        return
    cluster = majors.found(stage, OLD)
    cluster.identity = "0x" + cluster.status()["cluster"]["id"]
    primary, standby, behind = cluster.data_nodes
    before = majors.digests(primary)
    primary.sql("SELECT pg_create_logical_replication_slot('idle', 'test_decoding')", database="app")
    primary.sql("INSERT INTO live_rows VALUES (-1, 0, 'for the idle slot')", database="app")
    primary.sql("SELECT pg_replication_origin_create('capture')")  # the order is one of format 3, so force=1 accepts it
    primary.rmctl("pause")
    said = " ".join(work(primary, "check", "maker=1"))
    if "without a consumer are lost: idle" not in said or "with their positions: capture" not in said:
        raise Failure(f"CHECK does not name the slot and the origin: {said}")
    work(standby, "check")
    wait_caught_up(cluster, [behind])
    for node in cluster.nodes:
        node.stop_daemon()
    behind.sql("SELECT pg_wal_replay_pause()")
    primary.sql("INSERT INTO live_rows VALUES (-2, 0, 'not on all')", database="app")
    primary.pg_ctl("stop")
    order = ["maker=1", *seal_of(primary)]
    standby.pg_ctl("stop")
    behind.pg_ctl("stop")

    kill_make(primary, order, primary.postmaster)
    kill_make(primary, order, lambda: os.path.exists(f"{primary.data}/global/pg_control.old"))
    made = [line for line in work(primary, "make", *order) if line.startswith("made.")]
    build = [*order[1:], *made, f"source={primary.number}"]
    if "last checkpoint ends at" not in (said := work(behind, "build", *build, check=False)):
        raise Failure(f"a standby behind the seal was not refused: {said}")

    for node in cluster.data_nodes:
        work(node, "discard")
    for node in cluster.nodes:
        node.start_daemon()
    wait_for("the end of the pause", lambda: primary.rmctl("unpause"), TASK_S, 0.5)
    if cluster.wait_settled() is not primary:
        raise Failure("the node with the most WAL is not the primary again")
    majors.check_equal(cluster, before)
    changes = primary.sql("SELECT data FROM pg_logical_slot_get_changes('idle', NULL, NULL)", database="app")
    if "for the idle slot" not in str(changes):
        raise Failure(f"the slot that was left behind has lost its changes: {changes}")
    primary.sql("SELECT pg_drop_replication_slot('idle')", database="app")
