"""Bulk loads in a row cost the other clients nothing. They take long, so they run only by name.

BULK_SCALE is pgbench's scale, BULK_LOADS their number, and BULK_MB_PER_S what a throttled disk writes.
"""

import os

from acks import longest_gap
from disturbances import Bystander, Disk, start_bulk_load
from helpers.disks import trial_on
from shell import Failure, ms, now_us, wait_for
from trial import scenario, variant

LOAD_S = 1800
MB_PER_SCALE = 60   # of a disk: the tables of two loads, and their WAL


def wish(name, default):
    return int(os.environ.get(name) or default)


@variant("bulk-loads-throttled", "on disks that write 10 MB a second", given={"throttled": True})
@scenario(durability=(), long=True, root=True, bare="pgbench's tables are all its load")
def bulk_loads(stage, note, throttled=False):
    """twenty times pgbench -i: each goes through, and the primary keeps its sessions and its unlogged rows"""
    scale, loads = wish("BULK_SCALE", 5 if throttled else 100), wish("BULK_LOADS", 20)
    cluster = stage.new_cluster()
    disks = [Disk(node, 2048 + MB_PER_SCALE * scale, with_state=True) for node in cluster.data_nodes if throttled]
    with trial_on(cluster, note) as trial:
        bystander = Bystander(trial.primary)
        for disk in disks:
            disk.throttle(wish("BULK_MB_PER_S", 10))
        trial.fault(now_us())
        for number in range(1, loads + 1):
            load = start_bulk_load(trial.primary, scale)
            wait_for(f"bulk load {number}", lambda load=load: load.poll() is not None, LOAD_S)
            if load.returncode:
                raise Failure(f"bulk load {number} of {loads} was cut off: see {cluster.client.path('bulk-load.log')}")
        note(f"{loads} loads of scale {scale}, {ms((now_us() - trial.fault_us) / loads)} each")
        note(f"commits waited up to {ms(longest_gap(trial.main.rows(), trial.fault_us, now_us())[0])}")
        for disk in disks:
            disk.relieve()
        trial.no_failover()
        bystander.check()
        trial.finish()
