"""Helpers for scenarios that damage or replace a node's WAL."""

import glob
import os
import re
import shutil
import signal

from checks import wait_says
from session import Session
from shell import Failure, run, stays, wait_for

BARE = "an archive would have a sound copy of the damaged WAL"
ROWS = 100
WAIT_S = 40
PAGE_BYTES = 8192
MARKER = "pg_replslot/.raftmgr-run.tmp"
KEEPS = "has confirmed commits that the primary lacks"
# What an operator does after a full disk. The next checkpoint then recycles the segment that would be compared.
DROP_SLOTS = "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE NOT active"
PASS_SEGMENTS = ("SELECT pg_logical_emit_message(false, 'live', 'more'), pg_switch_wal()",) * 3


class Commits:
    """A cluster with a table. write() adds the acknowledged rows that must survive."""

    def __init__(self, stage, **settings):
        self.cluster = stage.new_cluster(**settings)
        self.cluster.found()
        self.primary, self.standby = self.cluster.data_nodes
        self.witness = self.cluster.witnesses[0]
        self.primary.sql("CREATE TABLE public.kept (n int); CREATE TABLE public.held (n int)")
        self.segment, self.offset, self.end = None, 0, 0

    def write(self):
        """Commits the rows, and notes the place of a record's checksum in the WAL just before them."""
        with Session(self.primary, "repmgr") as session:
            while not 64 < self.offset % PAGE_BYTES < PAGE_BYTES - 64:
                self.segment, offset = session.sql("SELECT * FROM pg_walfile_name_offset("
                                                   "pg_logical_emit_message(false, 'live', 'before the rows'))")[0]
                self.offset = int(offset) + 20
            for number in range(ROWS):
                session.sql(f"INSERT INTO public.kept VALUES ({number})")
            self.end = int(session.value("SELECT pg_current_wal_flush_lsn() - '0/0'"))

    def flip_bit(self, node):
        with open(os.path.join(node.data, "pg_wal", self.segment), "r+b") as file:
            os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, self.offset)[0] ^ 1]), self.offset)

    def await_marks(self):
        """Waits until the high-water marks include the rows. Earlier releases have no mark."""
        def marked(node):
            if not os.path.exists(node.host.path("state", "high-water")):
                return True
            with open(node.host.path("state", "high-water"), encoding="ascii") as file:
                return int(dict(line.split()[:2] for line in file)["wal"], 16) >= self.end
        wait_for("the high-water marks", lambda: all(map(marked, self.cluster.data_nodes)), WAIT_S)

    def cut_power(self):
        self.await_marks()
        for node in (self.witness, self.primary, self.standby):
            node.host.kill()

    def check(self, node):
        # Repeats a refused login: a starting primary admits a superuser only until raftmgrd has named its own role.
        count = int(wait_for("a login", lambda: node.value("SELECT count(*) FROM public.kept"), WAIT_S))
        if count != ROWS:
            raise Failure(f"{node.name} has {count} of {ROWS} acknowledged rows")

    def check_waits(self, *texts):
        """No server becomes writable, and status says why."""
        wait_for("a decision", lambda: self.cluster.writable_nodes() or "accept-loss" in str(self.witness.status()),
                 WAIT_S, 0.3)
        for node in self.cluster.writable_nodes():
            self.check(node)
        wait_says(self.witness, *texts)
        stays("the wait", lambda: not self.cluster.writable_nodes(), 2, 0.3)

    def check_whole(self):
        self.check(self.cluster.wait_primary(deadline_s=WAIT_S))
        self.cluster.wait_settled()
        for node in self.cluster.data_nodes:
            wait_for(f"the rows on {node.name}", lambda node=node: self.check(node) or True, WAIT_S, 0.2)


def markers(node):
    return glob.glob("*", root_dir=os.path.join(node.data, MARKER))


def await_marker(node):
    """Waits until raftmgrd has written the run marker of this primary, and returns markers()."""
    return wait_for("the marker", lambda: markers(node), WAIT_S)


def recycle_wal(primary):
    for statement in (*PASS_SEGMENTS, "CHECKPOINT", DROP_SLOTS, "CHECKPOINT"):
        primary.sql(statement, timeout_s=WAIT_S)


def shut_down(*nodes):
    """Stops the daemons first, so that nothing reacts, and then each server cleanly."""
    for node in nodes:
        node.stop_daemon(signal.SIGKILL)
        for pid in node.guard_pids():
            os.kill(pid, signal.SIGKILL)
    for node in nodes:
        if node.is_data:
            node.pg_ctl("stop", "-m", "fast")
        node.host.kill()


def run_by_hand(node, *statements):
    """Starts the stopped server without raftmgr's module, network and standbys, and stops it again."""
    node.pg_ctl("start", "-l", node.host.path("by-hand.log"), "-o",
                "-c listen_addresses= -c synchronous_standby_names= -c primary_conninfo=")
    for statement in statements:
        node.sql(statement, timeout_s=WAIT_S)
    node.pg_ctl("stop", "-m", "fast")


def write_by_hand(node, *statements):
    signal_file = os.path.join(node.data, "standby.signal")
    os.rename(signal_file, node.host.path("signal"))
    run_by_hand(node, "CREATE TABLE public.by_hand AS SELECT generate_series(1, 50000)", *statements)
    os.rename(node.host.path("signal"), signal_file)


def write_in_single_user_mode(node, *statements):
    """Runs the statements without a postmaster, which leaves no trace in postmaster.opts."""
    signal_file = os.path.join(node.data, "standby.signal")
    os.rename(signal_file, node.host.path("signal"))
    script = 'printf "%s\\n" "$2" | "$0" --single -D "$1" -c synchronous_standby_names= postgres'
    node.host.run(["sh", "-c", script, os.path.join(node.cluster.pg, "postgres"), node.data, "\n".join(statements)])
    os.rename(node.host.path("signal"), signal_file)


def run_program(node, program, *options):
    node.host.run(["rm", "-f", os.path.join(node.data, "postmaster.pid")])
    node.host.run([os.path.join(node.cluster.pg, program), *options, node.data])


def boot(*nodes):
    for node in nodes:
        node.boot()


def take_cold_snapshot(node):
    """Copies the data and the state of a host while it is shut down. Returns a function that reverts the host to them."""
    folders = (node.data, node.host.path("state"))
    node.rmctl("pause")
    shut_down(node)
    for folder in folders:
        run(["cp", "-a", folder, f"{folder}.snapshot"])
    node.boot()
    node.cluster.wait_settled()
    node.rmctl("unpause")

    def revert():
        for folder in folders:
            shutil.rmtree(folder)
            os.rename(f"{folder}.snapshot", folder)
    return revert


def run_confirmed(node, *words):
    """Runs a command that prints a confirmation code, and then runs it with that code."""
    shown = node.rmctl(*words, check=False, timeout_s=WAIT_S)
    if not (code := re.search(r"--confirm=\w+", shown.stdout + shown.stderr)):
        raise Failure(f"{words} prints no code: {shown.stderr}")
    node.rmctl(*words, code[0], timeout_s=WAIT_S)
