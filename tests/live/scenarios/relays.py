"""Data nodes send each other files through their daemons."""

import os
import socket
import struct

from shell import Failure, now_us, wait_for, write_file
from trial import scenario

PARCEL = 0x2a
MEGABYTES = 96
STALL_S = 12  # longer than a connection between members may stall


def call(node, other):
    """What a worker on this node does: returns its stream to the other node, and the daemon's first line."""
    ours, theirs = socket.socketpair()
    with theirs, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as door:
        door.connect(node.host.path("run", f"relay-{node.number}.sock"))
        socket.send_fds(door, [struct.pack("i", other.number)], [theirs.fileno()])
    ours.settimeout(20)
    return ours, ours.recv(512).decode()


def resident_megabytes(node):
    with open(f"/proc/{node.daemon.pid}/statm", encoding="ascii") as sizes:
        return int(sizes.read().split()[1]) * os.sysconf("SC_PAGE_SIZE") >> 20


@scenario()
def parcel_stalls(trial):
    """the receiver of a parcel stalls: the daemons buffer nothing and keep the lease, and then all of it arrives"""
    cluster = trial.cluster
    source = cluster.primary()
    taker = next(node for node in cluster.data_nodes if node is not source)
    for folder in ("offered", "state/change"):
        source.host.run(["mkdir", "-p", source.host.path(folder)])
    source.host.run(["dd", "if=/dev/urandom", "of=offered/file", "bs=1M", f"count={MEGABYTES}"])
    write_file(source.host.path("state", "change", f"parcel-{PARCEL:016x}"), source.host.path("offered") + "\n", 0o600,
               cluster.place.owner)
    stream, line = call(taker, cluster.witnesses[0])
    stream.close()
    if "not another data node" not in line:
        raise Failure(f"a stream to a witness is answered by {line!r}")
    before = [resident_megabytes(node) for node in (source, taker)]
    stream, line = call(taker, source)
    with stream:
        if line != "\n":
            raise Failure(f"a stream between data nodes is answered by {line!r}")
        stream.sendall(b"PRC1" + struct.pack("<QQ", PARCEL, 0))
        trial.fault(now_us())
        trial.silence(STALL_S)
        growth = max(resident_megabytes(node) - size for node, size in zip((source, taker), before))
        if growth > 8:
            raise Failure(f"a daemon has grown by {growth} MB")
        arrived = 0
        while arrived < MEGABYTES << 20:
            more = stream.recv(1 << 20)
            if not more:
                raise Failure(f"the stream has ended after {arrived} bytes")
            arrived += len(more)
    wait_for("the event relay.ended", lambda: source.host.count_in("relay.ended", "daemon.log") == 1, 10)
    source.host.run(["rm", "-r", "offered", "state/change"])
    trial.no_failover()
