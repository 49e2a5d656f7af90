"""Power cuts while a former primary rejoins. Its disks are real file systems, which lose what was not synced."""

import ctypes
import fcntl
import glob
import hashlib
import os
import struct
from contextlib import contextmanager

from helpers.disks import trial_on
from helpers.logs import actions, log_lines
from helpers.rewinds import BULK, REJOIN_S, Rewinds, lose_with_wal_of_its_own, same_rows, streams
from patience import WRITES_ALONE
from shell import Failure, now_us, run, wait_for, write_file
from trial import scenario

EXT4_IOC_SHUTDOWN = 0x8004587D
WITHOUT_FLUSH = 2
WRITE_AND_WAIT = 7      # the flags of sync_file_range()
DISK_MB = 2048
SEGMENTS = 36           # more than 512 MB
OWN_DISKS = "its data directories are on disks of its own"
SYNC_MS = 20            # of raftmgrd, so that short steps can be met
STARTS = "starting the server"
REPLAYS = "waiting for the server to accept connections"
REWINDS = "running pg_rewind"

# The steps in which the power is cut. The key is a later step, for the case that an earlier cut has come too late.
STEPS = {
    "saving the diverged WAL": ("finding the end of the WAL on disk", "noting the end of the crashed server's WAL",
                                "asking for restore_command", "waiting for the server to sync its files", REPLAYS),
    REWINDS: ("saving the diverged WAL", "saving WAL for another rewind", "noting when the data files were changed",
              "saving this node's own files", "writing what is saved to disk", "marking the data directory as unfinished"),
    "restoring this node's own files": (REWINDS,),     # until now, a start may come before the rewind
    STARTS: ("undoing the last rewind", "finding the fork", "saving the WAL that the server starts from",
             "restoring this node's own files", "making the server a standby", "clearing the mark"),
    "confirming the settings": (STARTS, REPLAYS),
}
COPY_STEPS = {
    "copying": ("saving the diverged WAL before a base backup", "removing the data that is not kept"),
    STARTS: ("copying", "making a standby of the copy"),
    "confirming the settings": (REPLAYS,),
}


class Disks:
    """One file system for the data of a node, and another one for its state directory."""

    def __init__(self, node):
        self.node = node
        self.mounts = [node.host.path("pg"), node.host.path("state")]
        for mount in self.mounts:
            run(["mkfs.ext4", "-q", "-E", "lazy_itable_init=1,lazy_journal_init=1", f"{mount}.img", f"{DISK_MB}M"])
        self.mount()
        for mount in self.mounts:
            os.rmdir(os.path.join(mount, "lost+found"))
            os.chown(mount, *node.host.place.owner)
            os.chmod(mount, 0o700)
        os.symlink(node.host.path("local.conf"), node.host.path("pg", "local.conf"))
        node.data = node.host.path("pg", "data")
        run(["sync", "--file-system", *self.mounts])

    def mount(self):
        for mount in self.mounts:
            os.makedirs(mount, exist_ok=True)
            run(["mount", "-o", "loop,commit=600,noinit_itable", f"{mount}.img", mount])

    def write_pages(self):
        """As the kernel may at any time: the pages of the tables reach the disk, and the new times of their files do not."""
        write = ctypes.CDLL(None).sync_file_range
        for path in glob.glob(os.path.join(self.node.data, "base", "*", "*")):
            with open(path, "rb") as file:
                write(file.fileno(), ctypes.c_int64(0), ctypes.c_int64(0), WRITE_AND_WAIT)

    def cut(self, with_pages=False):
        """The host is off afterwards, and its disks are as the next boot finds them."""
        self.node.host.freeze()
        if with_pages:
            self.write_pages()
        for mount in self.mounts:
            if not os.path.ismount(mount):
                raise Failure(f"{mount} is no disk of this test")
            folder = os.open(mount, os.O_RDONLY)
            fcntl.ioctl(folder, EXT4_IOC_SHUTDOWN, struct.pack("I", WITHOUT_FLUSH))
            os.close(folder)
        moment = self.node.host.kill()
        for mount in self.mounts:
            wait_for(f"{mount} to be free", lambda mount=mount: run(["umount", mount], check=False).returncode == 0, REJOIN_S)
            # A mount namespace may still hold the dead file system, and mount would use its loop device again.
            if run(["losetup", "--associated", f"{mount}.img"]).stdout:
                run(["cp", "--sparse=always", f"{mount}.img", f"{mount}.new"])
                os.replace(f"{mount}.new", f"{mount}.img")
        self.mount()
        return moment

    def close(self):
        for mount in self.mounts:
            run(["umount", "-l", mount], check=False)


@contextmanager
def trial_with_disks(stage, note, rejoin):
    """Two nodes and a witness. Yields the trial, the disks of each node, and the programs."""
    cluster = stage.new_cluster(log_level="DEBUG")
    programs = Rewinds(cluster)
    for node in cluster.data_nodes:
        node.settings.update(pg_bindir=programs.directory, rejoin=rejoin)
    disks = {node: Disks(node) for node in cluster.data_nodes}
    with trial_on(cluster, note, *disks.values()) as trial:
        trial.primary.sql(BULK, database="app", timeout_s=REJOIN_S)
        yield trial, disks, programs


def diverge(trial, disks):
    """The primary loses its power, with pages on disk that no standby has. Returns a word that only its WAL holds."""
    node = trial.primary = trial.cluster.wait_settled()
    word = hashlib.sha256(str(now_us()).encode()).hexdigest()
    node.sql("CHECKPOINT", timeout_s=REJOIN_S)
    trial.writes_again()
    node.host.cut([other.host for other in trial.cluster.others(node)])
    rows = "SELECT format('(%s,1)', 50 * g)::tid FROM generate_series(0, 40) g"
    node.host.run([*node.psql("app"), "-c", "SET synchronous_commit = local",
                   "-c", f"UPDATE bulk SET text = '{word}' WHERE ctid = ANY (ARRAY({rows}))", "-c", "CHECKPOINT"])
    trial.fault(disks[node].cut())
    trial.failover()
    node.host.heal()
    return word


def rejoined(trial, node, word):
    """Holds that the node comes back by itself, with the primary's rows, and has kept its own WAL."""
    source = trial.cluster.wait_primary(node)
    wait_for(f"{node.name} to stream", lambda: streams(source, node), REJOIN_S)
    wait_for("the same rows everywhere", lambda: same_rows(trial.cluster), REJOIN_S)
    if run(["grep", "-rq", word, node.host.path("state", "diverged")], check=False).returncode != 0:
        raise Failure(f"{node.name} has not kept its diverged WAL")
    if actions(node, "clone") or glob.glob(f"{node.data}.*"):
        raise Failure(f"{node.name} was cloned, or has left {glob.glob(f'{node.data}.*')}")


def began(node, step):
    """A step that takes long has a second line, with its duration."""
    return log_lines(node, f'step="{step}"') - log_lines(node, f'step="{step}" ms=')


def boot_until(node, *steps):
    """Returns as soon as the daemon has begun one of the steps."""
    with open(node.host.path("daemon.log"), encoding="utf-8", errors="replace") as log:
        log.seek(0, os.SEEK_END)
        text = ""

        def has_come():
            nonlocal text
            text = text[-200:] + log.read()
            return any(f'step="{step}"' in text for step in steps)
        node.boot()
        wait_for(f"{node.name} to begin '{steps[0]}'", has_come, REJOIN_S, 0.001)


def cut_in_each(disks, node, steps):
    """Boots the node again and again, and cuts its power in each of the steps, or as soon after as possible."""
    write_file(node.host.path("disk.slow"), "x" * SYNC_MS)
    for number, (step, later) in enumerate((step, later) for later, some in steps.items() for step in some):
        boot_until(node, step, later)
        disks[node].cut(with_pages=number % 2 == 0)
    os.unlink(node.host.path("disk.slow"))
    node.boot()


def no_base_backup(node):
    if began(node, "copying"):
        raise Failure(f"{node.name} has taken a base backup, though pg_rewind could be repeated")


@scenario(durability=(), root=True, program="mkfs.ext4", bare=OWN_DISKS, patient=WRITES_ALONE)
def rewind_power_cut(stage, note):
    """the power is cut when pg_rewind has written its pages, and again at each step of the rejoin: the rewind is repeated"""
    with trial_with_disks(stage, note, "rewind") as (trial, disks, programs):
        node, word = trial.primary, diverge(trial, disks)
        programs.hold(options="--no-sync")
        node.boot()
        programs.wait_held()
        disks[node].cut(with_pages=True)
        programs.let_go()
        node.boot()
        rejoined(trial, node, word)
        if began(node, "recovering the crashed server") or began(node, "undoing the last rewind") != 1:
            raise Failure(f"{node.name} should have been rewound twice, without a crash recovery")
        no_base_backup(node)

        node, word = trial.cluster.wait_settled(), diverge(trial, disks)
        cut_in_each(disks, node, STEPS)
        rejoined(trial, node, word)
        no_base_backup(node)
        if not began(node, "undoing the last rewind"):
            raise Failure(f"no power cut has met the rewind of {node.name}")
        note(f"{began(node, 'undoing the last rewind')} undone rewinds")
        trial.finish(next_failure=False)


@scenario(durability=(), root=True, program="mkfs.ext4", bare=OWN_DISKS, patient=WRITES_ALONE)
def rewind_by_base_backup(stage, note):
    """with rejoin = clone and more WAL than data, a base backup takes pg_rewind's place, across power cuts"""
    with trial_with_disks(stage, note, "clone") as (trial, disks, _):
        for node in trial.cluster.data_nodes:
            node.sql("ALTER SYSTEM SET wal_keep_size = '1GB'")
            node.sql("SELECT pg_reload_conf()")
        node = trial.primary
        for _ in range(SEGMENTS):
            node.sql("SELECT pg_logical_emit_message(true, 'live', 'x'), pg_switch_wal()", timeout_s=REJOIN_S)
        log = os.path.join(node.data, "raftmgr-server.log")
        with open(log, "a", encoding="ascii") as file:
            file.write("a line of this node\n")
            file.flush()
            os.fsync(file.fileno())
        word = diverge(trial, disks)
        cut_in_each(disks, node, COPY_STEPS)
        rejoined(trial, node, word)
        if began(node, REWINDS) or not began(node, "copying"):
            raise Failure(f"{node.name} should have taken a base backup")
        if not node.host.count_in("a line of this node", log):
            raise Failure(f"{node.name} has lost its server's log")
        trial.finish(next_failure=False)


def control_data(node, directory):
    """What pg_controldata prints, but for the time of the last change."""
    lines = node.host.run([os.path.join(node.cluster.pg, "pg_controldata"), directory]).stdout.splitlines()
    return [line for line in lines if "last modified" not in line]


@scenario(durability=(), root=True, bare="it starts a copy of a data directory by hand")
def control_file_as_recovered(stage, note):
    """before a rewind, a crashed primary gets the control file that PostgreSQL's own recovery as a standby leaves"""
    cluster = stage.new_cluster(log_level="DEBUG")
    programs = Rewinds(cluster)
    for node in cluster.data_nodes:
        node.settings.update(pg_bindir=programs.directory)
    with trial_on(cluster, note) as trial:
        node = trial.primary
        lose_with_wal_of_its_own(trial)
        copy = node.host.path("copy")
        run(["cp", "-a", node.data, copy])
        os.unlink(os.path.join(copy, "postmaster.pid"))
        options = f"-c listen_addresses= -c logging_collector=off -c recovery_target_timeline=current -k {copy}"
        for words in (("-l", node.host.path("log", "copy.log"), "-o", options, "start"), ("stop",)):
            node.host.run([os.path.join(cluster.pg, "pg_ctl"), "-w", "-D", copy, *words])
        programs.write("exit 1")
        starts = began(node, STARTS)
        node.boot()
        wait_for("pg_rewind to be run", lambda: began(node, "finding the fork"), REJOIN_S)
        if began(node, STARTS) > starts or began(node, "recovering the crashed server"):
            raise Failure(f"{node.name} has recovered before its rewind")
        if differing := set(control_data(node, node.data)) ^ set(control_data(node, copy)):
            raise Failure(f"the control files differ: {sorted(differing)}")
        programs.hurry()
        trial.finish(next_failure=False)
