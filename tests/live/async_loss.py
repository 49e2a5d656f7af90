"""Which acknowledged rows a failover may lose with durability = async (G4). The live tests and the soak share this check."""

import collections
import contextlib
import glob
import os
import struct
import threading

from acks import WRITER_SPAN
from session import Session
from shell import Failure

SAMPLE_S = 0.25
LAG_BYTES = 1_000_000       # maximum_lag_on_failover
ROW_BYTES = 250             # of WAL, for one row of a writer
LAST_LEASE_US = 5_000_000
# A search does not find a row that a page header splits, or that is part of a compressed page image.
HIDDEN_ROWS, HIDDEN_SHARE = 3, 0.01


class Receipts:
    """Asks each standby's PostgreSQL regularly how much WAL it has received, so that the check needs no figure of raftmgr."""

    def __init__(self, cluster):
        self.positions = collections.defaultdict(int)   # by node name and timeline
        self.ending = threading.Event()
        for node in cluster.data_nodes if cluster.durability == "async" else ():
            threading.Thread(target=self.watch, args=(node,), daemon=True).start()

    def sample(self, node, timeout_s=10):
        with Session(node, timeout_s=timeout_s, name="receipts") as session:
            for timeline, position in session.sql("SELECT received_tli, flushed_lsn - '0/0' FROM pg_stat_wal_receiver"
                                                  " WHERE status = 'streaming' AND received_tli = receive_start_tli"):
                self.positions[node.name, int(timeline)] = int(position or 0)

    def watch(self, node):
        while not self.ending.wait(SAMPLE_S):
            with contextlib.suppress(Failure):  # the server may be down
                self.sample(node, 1)

    def stop(self):
        self.ending.set()


def kept_segments(node, timeline):
    """The segments of a timeline that a rewind has saved, or that lie in the data directory from before a clone."""
    name = f"{timeline:08X}{'?' * 16}"
    return glob.glob(node.host.path("state", "diverged", "*", name)) + glob.glob(f"{node.data}.old-*/pg_wal/{name}")


def find_rows(segments, rows):
    """The WAL position of each of these rows that the segments contain. The rows are in the order of their ids."""
    found = {}
    for path in sorted(segments, key=os.path.basename):
        with open(path, "rb") as file:
            content = file.read()
        begin = (int(path[-16:-8], 16) << 32) + int(path[-8:], 16) * len(content)
        offsets = collections.defaultdict(int)  # of each writer's previous row
        for row in (row for row in rows if row not in found):
            writer = row.id // WRITER_SPAN
            if (offset := content.find(struct.pack("=qq", row.id, row.sent_us), offsets[writer])) >= 0:
                found[row], offsets[writer] = begin + offset, offset
    return found


def check_timeline(reign, gone, segments, received):
    """Raises Failure unless a primary may have lost the rows `gone` of all that it has acknowledged (`reign`).

    segments: the WAL that it has kept, or None if an operator has replaced its data. received: what its successors had.
    """
    first = {row.id // WRITER_SPAN: row.id for row in reversed(gone)}
    if later := [row.id for row in set(reign) - set(gone) if row.id > first.get(row.id // WRITER_SPAN, row.id)]:
        raise Failure(f"the later row {min(later)} of the same writer is there")
    last_us = max(row.sent_us for row in reign)
    bound = LAG_BYTES // ROW_BYTES + sum(row.sent_us >= last_us - LAST_LEASE_US for row in reign)
    if len(gone) > bound:
        raise Failure(f"the bound is {bound} rows")
    if segments is None:
        return
    positions = find_rows(segments, gone)
    if not segments or len(gone) - len(positions) > HIDDEN_ROWS + HIDDEN_SHARE * len(gone):
        raise Failure(f"it has not kept their WAL: {len(segments)} saved segments contain {len(positions)} of them")
    # A writer inserts a row only after the commit of its previous one.
    if any(position < received and row.id not in first.values() for row, position in positions.items()):
        raise Failure(f"its successor had received some of them, up to {received >> 32:X}/{received & 0xFFFFFFFF:X}")


def check_lost_rows(cluster, acks, lost_ids, receipts, replaced=()):
    """Raises Failure unless G4 allows the loss of these rows. replaced: the nodes that an operator has cloned anew."""
    for host, timeline in sorted({(row.host, row.timeline) for row in acks if row.id in lost_ids}):
        reign = sorted(row for row in acks if (row.host, row.timeline) == (host, timeline))
        gone = [row for row in reign if row.id in lost_ids]
        successors = {row.host for row in acks if row.timeline > timeline} - {host}
        received = min((receipts.positions[name, timeline] for name in successors), default=0)
        node = cluster.node(host)
        try:
            check_timeline(reign, gone, kept_segments(node, timeline) or (None if node in replaced else []), received)
        except Failure as failure:
            raise Failure(f"{len(gone)} rows that {host} has acknowledged on timeline {timeline} are lost, "
                          f"from {gone[0].id} on, but {failure}") from failure
