"""What befalls a healthy database, and clients that tell whether it was left alone. All of it needs root.

The live scenarios, the soak and the benchmark share this. A function that begins a disturbance returns what ends it.
The disks and limits belong to their host: Trial.heal() relieves them, and they go when the host is closed.
"""

import contextlib
import fcntl
import os
import signal
import threading

from cgroups import Controller
from place import send
from session import Session
from shell import Failure, now_us, run

FIFREEZE = 0xC0045877
FITHAW = 0xC0045878
RUN_MB = 8
ANSWER_S = 30       # a disturbed server may let a client wait so long
POOL_MAX = 500
POOL_PAUSE_S = 0.1
LOCKS_MAX = 10_000_000
TABLES = """
CREATE TABLE IF NOT EXISTS bystander_rows (id bigint);
CREATE UNLOGGED TABLE IF NOT EXISTS bystander_unlogged (id bigint);
"""


def client_session(node, name):
    """Of a role without privileges."""
    return Session(node, timeout_s=ANSWER_S, name=name, user="writer")


# --- parts of a host ---

class Disk:
    """A real file system for a node's data, which can be frozen or throttled. Make it before the cluster is founded.

    with_state: the state directory lies on it too.
    """

    def __init__(self, node, size_mb=2048, with_state=False):
        self.host = host = node.host
        self.path = host.mkdir("pg")
        self.mounts = []
        self.folder = self.limit = None
        self.frozen = False
        host.parts.append(self)
        self.create(f"{self.path}.img", self.path, size_mb)
        self.folder = os.open(self.path, os.O_RDONLY)   # so that a freeze cannot hit another file system
        self.device = os.fstat(self.folder).st_dev
        os.rmdir(host.path("pg", "lost+found"))
        host.mkdir("pg")
        os.symlink(host.path("local.conf"), host.path("pg", "local.conf"))
        node.data = host.path("pg", "data")
        if with_state:
            self.mount("--bind", host.mkdir("pg/state", 0o700), host.path("state"))

    def create(self, image, path, size_mb):
        run(["mkfs.ext4", "-q", "-m", "0", "-J", "size=16", "-E", "lazy_itable_init=1,lazy_journal_init=1", image, f"{size_mb}M"])
        self.mount("-o", "loop,noinit_itable", image, path)

    def mount(self, *words):
        run(["mount", *words])
        self.mounts.append(words[-1])

    def freeze(self):
        """As `fsfreeze -f` before a snapshot: what is dirty is written, and then each write waits."""
        self.frozen = True
        fcntl.ioctl(self.folder, FIFREEZE)
        return self.thaw

    def thaw(self):
        if self.frozen:
            with contextlib.suppress(OSError):  # the freeze was interrupted
                fcntl.ioctl(self.folder, FITHAW)
        self.frozen = False

    def throttle(self, mb_per_s):
        """Limits what the host's programs write. Under cgroup v1 the kernel's own writing in the background stays free."""
        self.set_rate("write", int(mb_per_s * 1_000_000))
        return lambda: self.throttle(0)

    def set_rate(self, direction, rate):
        """direction: "read" or "write". rate: bytes per second, or 0 for no limit."""
        self.limit = self.limit or Controller(self.host, "blkio", "io")
        number = f"{os.major(self.device)}:{os.minor(self.device)}"
        self.limit.write((f"blkio.throttle.{direction}_bps_device", f"{number} {rate}"),
                         ("io.max", f"{number} {direction[0]}bps={rate or 'max'}"))

    def free_mb(self):
        found = os.fstatvfs(self.folder)
        return found.f_bavail * found.f_frsize >> 20

    def relieve(self):
        self.thaw()
        if self.limit:
            self.throttle(0)

    def close(self):
        if self.limit:
            self.limit.remove()
        if self.folder is not None:
            os.close(self.folder)
        for path in reversed(self.mounts):
            run(["umount", "-l", path], check=False)


class RunDirectories:
    """Small file systems for a node's runtime directory and its sockets, as /run is one. Make it before the founding."""

    def __init__(self, node):
        self.paths = []
        node.host.parts.append(self)
        uid, gid = node.host.place.owner
        for name, mode in (("run", 711), ("sockets", 755)):
            run(["mount", "-t", "tmpfs", "-o", f"size={RUN_MB}m,mode={mode},uid={uid},gid={gid}", "raftmgr-live",
                 node.host.path(name)])
            self.paths.append(node.host.path(name))

    def fill(self):
        """Another program takes all room."""
        for path in self.paths:
            with open(os.path.join(path, "filler"), "ab", buffering=0) as file, contextlib.suppress(OSError):
                for _ in range(RUN_MB * 256 + 1):
                    file.write(bytes(4096))
        return self.relieve

    def relieve(self):
        for path in self.paths:
            with contextlib.suppress(FileNotFoundError):
                os.unlink(os.path.join(path, "filler"))

    def close(self):
        for path in self.paths:
            run(["umount", "-l", path], check=False)


class ProcessLimit:
    """`pids.max` for a host's programs, as a container has. It can be made at any time, once for a host.

    without: the pids of programs that would have a container of their own.
    """

    def __init__(self, host, without=()):
        self.group = Controller(host, "pids", "pids", without)
        host.parts.append(self)

    def allow(self, more):
        """So many processes and threads may come to those of now."""
        self.group.write(("pids.max", str(int(self.group.read("pids.current")) + more)))
        return self.relieve

    def relieve(self):
        self.group.write(("pids.max", "max"))

    def close(self):
        self.group.remove()


# --- hosts and the network ---

def unplug(hosts):
    """The switch drops all packets of these hosts. Their cards keep the link."""
    def order(words):
        run(["ip", "-n", hosts[0].place.switch, "-batch", "-"],
            input="".join(f"link set v-{host.name} {words.format(host.bridge)}\n" for host in hosts))
    order("nomaster")
    return lambda: order("master {}")


def stand_still(host):
    """Frozen and without network, as a virtual machine is during a migration."""
    host.freeze()
    plug = unplug([host])
    return lambda: (plug(), host.thaw())


def suspend(pids):
    """These processes alone stand still. None is left out."""
    def signal_all(number):
        for pid in filter(None, pids):
            send(pid, number)
    signal_all(signal.SIGSTOP)
    return lambda: signal_all(signal.SIGCONT)


# --- what clients do ---

def start_bulk_load(node, scale, *options):
    """`pgbench -i` from the client's host. Returns the process; its output is in bulk-load.log there."""
    where = f"host={node.host.address} port={node.pg_port} user=writer dbname=app"
    return node.cluster.client.start([os.path.join(node.cluster.pg, "pgbench"), "-i", "-q", "-s", str(scale), *options, where],
                                     "bulk-load.log", "clients")


def dirty_pages(node, megabytes):
    """Fills a new table, which the next checkpoint has to write."""
    with client_session(node, "loader") as session:
        session.socket.settimeout(ANSWER_S + megabytes)
        session.sql("DROP TABLE IF EXISTS dirty_pages; CREATE TABLE dirty_pages (filler text)")
        session.sql(f"INSERT INTO dirty_pages SELECT repeat('x', 1000) FROM generate_series(1, {int(megabytes * 896)})")


def hold_temporary_file(node, megabytes):
    """A cursor keeps its rows in a temporary file."""
    session = client_session(node, "report")
    session.sql("SET work_mem = '64kB'")
    session.sql(f"DECLARE report CURSOR WITH HOLD FOR SELECT repeat('x', 1010) FROM generate_series(1, {int(megabytes * 1024)})")
    return session.close


def use_up_locks(node):
    """One session takes advisory locks until the lock table is full. Others then cannot commit, and hardly log in."""
    session = client_session(node, "locker")
    try:
        session.sql(f"DO $$ BEGIN FOR n IN 1..{LOCKS_MAX} LOOP PERFORM pg_advisory_lock(n); END LOOP; END $$")
    except Failure as failure:
        if "out of shared memory" in str(failure):
            return session.close
        session.close()
        raise
    session.close()
    raise Failure(f"{node.name} has room for {LOCKS_MAX} locks")


class Pool:
    """Opens sessions until it is refused, commits in them, and takes each place that becomes free."""

    def __init__(self, node):
        self.node = node
        self.sessions = []
        self.refusal = ""   # the last one
        self.ended = 0      # sessions that the server has ended
        self.commits = 0
        self.closing = threading.Event()
        self.grow()
        self.thread = threading.Thread(target=self.work, daemon=True)
        self.thread.start()

    def grow(self):
        try:
            while len(self.sessions) < POOL_MAX and not self.closing.is_set():
                self.sessions.append(client_session(self.node, "pool"))
        except Failure as failure:
            self.refusal = str(failure)

    def work(self):
        while not self.closing.wait(POOL_PAUSE_S):
            for session in self.sessions[:1]:
                self.sessions.remove(session)
                try:
                    session.sql("SELECT txid_current()")
                    self.commits += 1
                    self.sessions.append(session)
                except Failure:
                    self.ended += 1
                    session.close()
            self.grow()

    def close(self):
        self.closing.set()
        self.thread.join()
        while self.sessions:
            self.sessions.pop().close()


class Bystander:
    """What a failover or a restart takes from clients: an idle session, an open transaction, and a row of an unlogged table."""

    THINGS = ("session", "transaction", "unlogged row")

    def __init__(self, primary):
        self.node = primary
        self.id = now_us()
        self.reasons = {}   # why each thing is lost
        self.idle = client_session(primary, "bystander")
        self.idle.sql(f"{TABLES} INSERT INTO bystander_unlogged VALUES ({self.id})")
        self.open = client_session(primary, "bystander")
        self.open.sql(f"BEGIN; INSERT INTO bystander_rows VALUES ({self.id})")

    def has_row(self, session, table):
        if not session.sql(f"SELECT 1 FROM {table} WHERE id = {self.id}"):
            raise Failure(f"{table} on {session.node.name} lacks the row")

    def commit(self):
        self.open.sql("COMMIT")
        if self.open.warned:
            raise Failure("COMMIT has come with a warning")
        self.has_row(self.open, "bystander_rows")

    def find_unlogged_row(self, primary):
        with client_session(primary, "bystander") as session:
            self.has_row(session, "bystander_unlogged")

    def lost(self, primary=None):
        """Commits, ends the sessions, and returns those of THINGS that are gone. primary: the present one."""
        checks = (lambda: self.idle.sql("SELECT 1"), self.commit, lambda: self.find_unlogged_row(primary or self.node))
        for thing, check in zip(self.THINGS, checks):
            try:
                check()
            except Failure as failure:
                self.reasons[thing] = str(failure)
        self.close()
        return list(self.reasons)

    def check(self, primary=None):
        """Holds that nothing is lost."""
        if self.lost(primary):
            raise Failure("; ".join(f"the {thing} is lost ({why})" for thing, why in self.reasons.items()))

    def close(self):
        self.idle.close()
        self.open.close()
