"""Total and partial faults of a disk, a network or a server, for the live scenarios and the soak. All of them need root.

Each function returns another one that ends the fault. Trial.heal() also ends the faults of disks and networks.
They affect only loop devices and network namespaces that the test has created.
"""

import contextlib
import ctypes
import fcntl
import os
import signal
import struct
import threading
import types

from cgroups import Cgroup, Controller, mounts
from disturbances import FIFREEZE, FITHAW, Disk, suspend, unplug
from place import send
from session import Session
from shell import wait_for

EXT4_IOC_SHUTDOWN = 0x8004587D
WITHOUT_FLUSH = 2
MNT_DETACH = 2
STOPPED_RATE = 2        # bytes per second: the lowest limit that cgroup v2 accepts
UNSENT_BYTES = 200_000
NEIGHBOUR_BYTES = 50_000
NEIGHBOUR_PAUSE_S = 0.2


# --- disks ---

class FaultyDisk(Disk):
    """A block device with ext4 that can hang, fail or fill up. Create at most one for a host, before the cluster is founded.

    data, state: whether the data directory and the state directory are on it.
    A process that waits for it cannot be killed or frozen, so use lose_host() instead of host.kill().
    """

    def __init__(self, node, data=True, state=False, size_mb=1024):
        self.backing = None     # the file system that holds the device's image
        self.threads = []
        self.ending = threading.Event()
        usual = node.data
        super().__init__(node, size_mb, state)
        if not data:
            node.data = usual

    def create(self, image, path, size_mb):
        backing = self.host.mkdir("backing")
        super().create(image, backing, size_mb + size_mb // 4 + 32)
        self.backing = os.open(backing, os.O_RDONLY)
        super().create(os.path.join(backing, "image"), path, size_mb)

    def evict(self, only_wal=False):
        """Removes the files from the kernel's cache, so that the next read needs the device."""
        for folder, _, names in os.walk(self.path):
            for name in names if folder.endswith("pg_wal") or not only_wal else ():
                self.evict_file(os.path.join(folder, name))

    @staticmethod
    def evict_file(path):
        with contextlib.suppress(OSError), contextlib.ExitStack() as stack:
            file = os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
            stack.callback(os.close, file)
            os.posix_fadvise(file, 0, 0, os.POSIX_FADV_DONTNEED)

    def hang_reads_of(self, paths):
        """Like hang_reads(), but only these files leave the kernel's cache."""
        self.set_rate("read", STOPPED_RATE)
        for path in paths:
            self.evict_file(path)

    def hang_reads(self, only_wal=False):
        """No read of the host's programs returns, but writes do. only_wal: all other files stay in the kernel's cache."""
        self.set_rate("read", STOPPED_RATE)
        self.evict(only_wal)
        return self.relieve

    def hang_writes(self):
        """No write of the host's programs reaches the device. Other writes do, as on a volume with one dead disk."""
        self.set_rate("write", STOPPED_RATE)
        return self.relieve

    def die(self, cached=True):
        """The device completes no request. The kernel still serves reads from its cache, and with `cached` also of WAL."""
        self.set_rate("read", STOPPED_RATE)
        if not cached:
            self.evict(only_wal=True)
        fcntl.ioctl(self.backing, FIFREEZE)
        return self.relieve

    def revive(self):
        if self.backing is not None:
            with contextlib.suppress(OSError):  # it was not frozen
                fcntl.ioctl(self.backing, FITHAW)
        if self.limit:
            self.set_rate("read", 0)

    def hang_now_and_then(self, hang_s=15, answer_s=0.1, once=False):
        """The device hangs, answers for a moment, and hangs again. once: the second hang does not end."""
        def work():
            while not self.ending.wait(hang_s):
                self.revive()
                if not self.ending.wait(answer_s):
                    self.die()
                if once:
                    return
        self.die()
        return self.start_thread(work)

    def write_beside(self):
        """Another program writes 250 kB/s to the device. hang_writes() does not affect that program."""
        def work():
            with contextlib.suppress(OSError):
                while not self.ending.wait(NEIGHBOUR_PAUSE_S):
                    os.pwrite(file, bytes(NEIGHBOUR_BYTES), 0)
                    os.fdatasync(file)
            os.close(file)
        file = os.open(os.path.join(self.path, "neighbour"), os.O_WRONLY | os.O_CREAT, 0o600)
        os.write(file, bytes(NEIGHBOUR_BYTES))
        os.fsync(file)  # later writes need no journal, which may wait for the hung programs
        return self.start_thread(work)

    def fail(self):
        """Each access fails with EIO. This fault cannot be ended."""
        fcntl.ioctl(self.folder, EXT4_IOC_SHUTDOWN, struct.pack("I", WITHOUT_FLUSH))

    def fill(self):
        """Another program takes all free space, including space that becomes free later."""
        def take():
            with contextlib.suppress(OSError), open(os.path.join(self.path, "filler"), "ab") as file:
                for size in (1 << 26, 1 << 20, 1 << 12):
                    with contextlib.suppress(OSError):
                        while True:
                            os.posix_fallocate(file.fileno(), os.fstat(file.fileno()).st_size, size)

        def work():
            while not self.ending.wait(NEIGHBOUR_PAUSE_S):
                take()
            os.unlink(os.path.join(self.path, "filler"))
        take()
        return self.start_thread(work)

    def start_thread(self, work):
        self.threads.append(threading.Thread(target=work, daemon=True))
        self.threads[-1].start()
        return self.relieve

    def relieve(self):
        self.ending.set()
        self.revive()
        super().relieve()
        while self.threads:
            self.threads.pop().join()
            self.revive()   # the thread may just have stopped the device again
        self.ending.clear()

    def close(self):
        if self.backing is not None:
            os.close(self.backing)
        super().close()


@contextlib.contextmanager
def hanging_mount(directory):
    """Each lookup below the directory waits until the block ends, as on an NFS mount whose server is gone.

    The mount is a FUSE file system whose requests nobody reads.
    """
    libc = ctypes.CDLL(None, use_errno=True)
    with open("/dev/fuse", "r+b", buffering=0) as device:
        options = f"fd={device.fileno()},rootmode=40000,user_id=0,group_id=0,allow_other"
        if libc.mount(b"hanging", os.fsencode(directory), b"fuse", 0, options.encode()) != 0:
            raise OSError(ctypes.get_errno(), f"could not mount {directory}")
        try:
            yield
        finally:
            libc.umount2(os.fsencode(directory), MNT_DETACH)


@contextlib.contextmanager
def unsent_wal(primary):
    """When the block ends, the WAL senders have flushed WAL to read. Use it around die(cached=False) or hang_reads()."""
    with Session(primary) as session:
        resume = suspend([int(pid) for pid, in session.sql("SELECT pid FROM pg_stat_replication")])
        try:
            session.sql("SET synchronous_commit = local")
            session.sql(f"SELECT pg_logical_emit_message(true, 'live', repeat('x', {UNSENT_BYTES}))")
            yield
        finally:
            resume()


# --- networks ---

def filter_input(host, rule):
    """Adds an nftables rule for the packets that arrive at a host."""
    host.inside(["nft", "-f", "-"], input=f"table ip live {{\nchain in {{ type filter hook input priority 0; {rule}; }}\n}}\n")
    return host.heal


def filter_between(host, others, rule):
    """Applies a rule in both directions. The receiver drops the packet, so the sender's kernel does not notice it."""
    ends = [filter_input(one, f"ip saddr {two.address} {rule}")
            for other in others for one, two in ((host, other), (other, host))]
    return lambda: [end() for end in ends]


def block_port(host, port, established=False, local=True, reject=False):
    """A firewall drops new connections to a port.

    established: it blocks existing connections too. local: it blocks the host's own ones too. reject: it answers with a reset.
    """
    return filter_input(host, f"{'' if local else 'iif != lo '}tcp dport {port} "
                              f"{'' if established else 'tcp flags & (syn | ack) == syn '}"
                              f"{'reject with tcp reset' if reject else 'drop'}")


def drop_large_packets(host, others, size=1400):
    """Larger packets between a host and the others vanish without an ICMP message, as in a misconfigured tunnel."""
    return filter_between(host, others, f"meta length > {size} drop")


def lose_packets(host, others, percent):
    return filter_between(host, others, f"numgen random mod 100 < {percent} drop" if percent < 100 else "drop")


def cut_one_way(senders, receivers):
    ends = [filter_input(receiver, f"ip saddr {sender.address} drop") for sender in senders for receiver in receivers]
    return lambda: [end() for end in ends]


# --- hosts and servers ---

def lose_host(host):
    """The host vanishes without closing a connection. Unlike host.kill(), this does not wait for processes on a hung disk."""
    plug = unplug([host])
    killed = set()
    while pids := set(host.pids()) - killed:
        for number in (signal.SIGSTOP, signal.SIGKILL):
            for pid in pids:
                send(pid, number)
        killed |= pids
    return plug


@contextlib.contextmanager
def frozen_server(node):
    """Freezes PostgreSQL, but not raftmgrd. With the freezer of cgroup v1, not even SIGKILL ends it, as on a dead disk."""
    freezer = next((path for path, kind, options in mounts() if kind == "cgroup" and "freezer" in options), None)
    home = node.host.groups["programs"]
    if freezer and home.unified:
        home = types.SimpleNamespace(path=freezer, unified=False)
    group = Cgroup(f"{node.host.namespace}-server", home)

    def move(pids, to):
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                Controller.write_file(os.path.join(to.path, "cgroup.procs"), str(pid))

    try:
        move(node.postgres_pids(), group)
        group.order_frozen(True)
        yield
    finally:
        group.order_frozen(False)
        wait_for("the server to leave its cgroup", lambda: move(group.pids(), home) or group.is_empty(), 30)
        group.remove()


def prevent_start(node):
    """Each later start of the server fails, because it cannot create its socket. A running server is not affected.

    A wrong setting would not do: raftmgrd falls back to the configuration of the last start.
    """
    os.chmod(node.host.path("sockets"), 0o555)
    return lambda: os.chmod(node.host.path("sockets"), 0o755)


def break_sessions(node):
    """Each new session fails, because a library is missing."""
    def reload_with(line=""):
        node.write_local_conf(line)
        if node.postmaster():
            node.kill_postmaster(signal.SIGHUP)
    reload_with("session_preload_libraries = 'missing'\n")
    return reload_with
