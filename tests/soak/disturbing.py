"""The events that are no fault: plain PostgreSQL lets clients wait, or refuses new ones, and ends no session.

Each begins on a whole cluster, and returns when it is over. So no other event comes in its midst.
"""

import os

import disturbances
from events import event
from shell import Failure, run
from trial import SETTLE_S

NOTICED_S = 12      # raftmgrd finds a fault of its host within this time
SLOW_MB_PER_S = 4
SLOW_S = 180        # for work on such a disk, beside the load
DIRTY_MB = 10
FLAPS = 3
FLAP_S = 2
SLOT = "behind"
BEHIND_MB = 40      # more than max_wal_size, as draws.py sets it
TEMPORARY_MB = 100
LEFT_MB = 64        # beside the temporary file


def last(play, step, usual_s, end):
    """Lets a disturbance that has begun go on for its time, and ends it."""
    try:
        play.pause(usual_s if step["lasts_ms"] == "long" else int(step["lasts_ms"]) / 1000)
    finally:
        end()


def on_slow_disks(play, work):
    ends = [node.disk.throttle(SLOW_MB_PER_S) for node in play.cluster.data_nodes]
    try:
        work()
    except Failure as failure:
        play.watch.lose(str(failure))
    finally:
        for end in ends:
            end()


@event(planned=True)
def bulk_load(play, node, _step):
    def load():
        process = disturbances.start_bulk_load(node, 1, "-I", "dtGd")
        if not play.until(lambda: process.poll() is not None, SLOW_S, 0.1) or process.returncode:
            process.kill()
            raise Failure(f"the bulk load has not gone through: see {play.cluster.client.path('bulk-load.log')}")
    on_slow_disks(play, load)


@event(planned=True)
def slow_checkpoint(play, node, _step):
    disturbances.dirty_pages(node, DIRTY_MB)
    on_slow_disks(play, lambda: node.sql("CHECKPOINT; DROP TABLE dirty_pages", database="app", timeout_s=SLOW_S))


@event(harm="stall")
def disk_frozen(play, node, step):
    last(play, step, 3, node.disk.freeze())


@event(planned=True)
def processes_used_up(play, node, step):
    node.limit = node.limit or disturbances.ProcessLimit(node.host)
    node.limit.allow(5)
    pool = disturbances.Pool(node)
    last(play, step, NOTICED_S, lambda: (pool.close(), node.limit.relieve()))
    play.tell(f"the pool has made {pool.commits} commits, and was told: {pool.refusal}")
    if pool.ended:
        play.watch.lose(f"{pool.ended} sessions of the pool were ended")


@event(planned=True)
def locks_used_up(play, node, step):
    play.clients.hold_all()     # each refused writer would make the server fork fifty times a second
    last(play, step, NOTICED_S, disturbances.use_up_locks(node))


@event(planned=True)
def run_full(play, node, step):
    last(play, step, NOTICED_S, node.run_directories.fill())


@event(planned=True)
def temporary_file(play, node, step):
    """The disk is nearly full for a while, and a slot is behind."""
    ballast, ends = os.path.join(node.disk.path, "ballast"), []
    try:
        node.sql(f"SELECT pg_create_physical_replication_slot('{SLOT}', true)")
        node.pass_wal(BEHIND_MB)
        run(["fallocate", "-l", f"{node.disk.free_mb() - TEMPORARY_MB - LEFT_MB}M", ballast])
        ends = [lambda: os.unlink(ballast), disturbances.hold_temporary_file(node, TEMPORARY_MB)]
        last(play, step, NOTICED_S, lambda: node.sql("CHECKPOINT", timeout_s=SETTLE_S))
        if node.value(f"SELECT wal_status FROM pg_replication_slots WHERE slot_name = '{SLOT}'") == "lost":
            play.watch.lose("a slot was given up for a temporary file")
        node.sql(f"SELECT pg_drop_replication_slot('{SLOT}')")
    except Failure as failure:
        play.watch.lose(str(failure))
    for end in ends:
        end()


@event(harm="silence")
def host_pauses(play, node, step):
    go_on = disturbances.stand_still(node.host)
    last(play, step, 0.6, lambda: play.thaws.append((node.name, go_on()[1])))


@event(harm="majority")
def network_away(play, _node, step):
    last(play, step, 10, disturbances.unplug([node.host for node in play.cluster.nodes]))


@event(harm="majority")
def majority_away(play, node, step):
    """Clients still reach the primary."""
    last(play, step, 60, disturbances.unplug([other.host for other in play.cluster.others(node)]))


@event(harm="standby")
def standby_flaps(play, _node, step):
    host = play.standby(step).host
    for _ in range(FLAPS):
        last(play, step, FLAP_S, disturbances.unplug([host]))
        play.pause(FLAP_S / 2)
