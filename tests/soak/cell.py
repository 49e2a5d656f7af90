"""Runs cells of the damage matrix, one after the other, on a cluster of two data nodes and a witness."""

import glob
import os
import shutil
import signal
import time

import matrix
from damage import Damage, NotDone, files_below, is_readable, read
from disturbances import suspend
from events import signal_all
from helpers.disks import churn
from mistakes import Mistake
from place import remove_shared_memory, shared_memory
from play import CUES, Logs, tell
from session import Session
from shell import Failure, run, wait_for
from verdict import Verdict

WAIT_S = 30
SWITCHOVER_S = 10   # a switchover whose WAL does not arrive uses up its time limit
STALE_S = 1.2       # the high-water mark may be as old as one status query
ROW_BYTES = 1500    # so that the rows of a cell fill several pages of WAL
SNAPSHOT_ENTRIES = 1024
# PostgreSQL reads these while it runs, so they are damaged under the running server. All else is damaged during a power cut.
READ_WHILE_RUNNING = (*matrix.WAL, "history")
# A checkpoint writes these, so an older copy differs only after one.
CHECKPOINTED = ("pg_control", "slot", "tablespace", "data-directory")
# A change of the primary writes these.
FROM_SWITCHOVER = ("history", "state-post_promote", "state-trail", "raft-metadata", "state-directory", "state-signed")


def marker(number):
    return f"<row {number}>"


class Cells:
    """The cluster of a batch of cells, and the rows that it has acknowledged."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.rows = []
        self.passed = []    # a result for each cell
        self.verdict = Verdict(cluster, self.rows)

    def record(self):
        return {"passed": self.passed, "followed": self.verdict.followed}

    def run(self, names):
        """Stops at the first cell that fails. Returns its complaints."""
        self.verdict.wait_whole()
        for name in names:
            tell(self.cluster, f"--- {name}")
            self.verdict = Verdict(self.cluster, self.rows)
            cell = CellRun(self.verdict, matrix.CELLS[name])
            if cell.cell.how in matrix.MISTAKES:
                cell = Mistake(cell)
            cell.prepare()
            try:
                cell.happen()
            except Failure as failure:
                for node in self.cluster.nodes:
                    tell(self.cluster, f"status on {node.name}: {node.status_text()}")
                return {getattr(failure, "judge", "whole"): str(failure)}
            self.passed.append({"followed": self.verdict.followed, "outcomes": [self.verdict.outcome()]})
            cell.clean_up()
        return {}


class CellRun:
    def __init__(self, verdict, cell):
        self.verdict, self.cell, self.cluster = verdict, cell, verdict.cluster
        self.primary = self.standby = self.victim = None
        self.copy = self.cluster.client.path("older")
        self.segment = None     # the one that is damaged
        self.aimed = []         # the rows at which the damage to WAL may begin
        self.resume_replay = lambda: None
        self.damage = None

    # --- before the damage ---

    def write(self, count):
        """Commits rows one by one, and returns their ids."""
        rows = self.verdict.rows
        with Session(self.primary, timeout_s=WAIT_S) as session:
            for number in range(len(rows), len(rows) + count):
                session.sql(f"INSERT INTO live_rows VALUES ({number}, 0, rpad('{marker(number)}', {ROW_BYTES}))")
                if session.warned:
                    raise Failure(f"row {number} was committed with a warning")
                rows.append(number)
        return rows[-count:]

    def checkpoint(self):
        position = self.primary.value("CHECKPOINT; SELECT pg_current_wal_flush_lsn()")
        wait_for("the replay", lambda: self.standby.value(f"SELECT pg_last_wal_replay_lsn() >= '{position}'") == "t", WAIT_S)
        self.standby.sql("CHECKPOINT")

    def switch_over_and_back(self):
        for node in (self.standby, self.primary):
            wait_for("a switchover", lambda node=node: node.rmctl("switchover", node.name), WAIT_S)
            self.verdict.wait_whole()

    def restart_daemon(self, node):
        node.stop_daemon()
        node.start_daemon()
        self.verdict.wait_whole()

    def path(self):
        """The file or directory that the cell damages, or None. Of several files it is the newest one that is in use."""
        node, what = self.victim, self.cell.what
        if what in matrix.STATE_FILES:
            pattern = node.host.path("state", matrix.STATE_FILES[what])
        elif what == "wal-archived":
            pattern = os.path.join(self.cluster.archive.folder, self.segment)
        else:
            pattern = {"pg_wal": f"{node.data}/pg_wal", "history": f"{node.data}/pg_wal/*.history",
                       "pg_control": f"{node.data}/global/pg_control", "slot": f"{node.data}/pg_replslot/repmgr_slot_*/state",
                       "tablespace": node.space, "data-directory": node.data,
                       "state-directory": node.host.path("state")}.get(what, f"{node.data}/pg_wal/{self.segment}")
        found = [path for path in glob.glob(pattern) if what != "raft-open" or any(read(path)[:8])]
        return max(found, key=os.path.getmtime if what.startswith("raft-") else None, default=None)

    def create_file(self):
        """Some files exist only after a switchover, a restart, or many entries of the Raft log."""
        what = self.cell.what
        if what in matrix.WAL or self.path():
            return
        if what in FROM_SWITCHOVER:
            self.switch_over_and_back()
        elif what == "raft-closed":
            self.restart_daemon(self.victim)
        elif what.startswith("raft-snapshot"):
            churn(self.primary, SNAPSHOT_ENTRIES)
        wait_for(f"{self.victim.name} to have its {what}", self.path, WAIT_S)

    def take_copy(self):
        """Copies the file, and then does what changes it."""
        what = self.cell.what
        source = f"{self.primary.data}/pg_wal/{self.segment}" if what == "wal-archived" else self.path()
        wait_for("a copy during which no file vanishes", lambda: run(["cp", "-aT", source, self.copy]), WAIT_S)
        if what in FROM_SWITCHOVER:
            self.switch_over_and_back()
        if what == "state-start":
            self.restart_daemon(self.victim)
        elif what == "state-addresses":
            moved = self.cluster.others(self.victim, self.primary)[-1]
            moved.peer_port += 1
            moved.configure(join=[self.primary])
            self.restart_daemon(moved)
        elif what in ("state-key", "state-keyring"):
            self.victim.rmctl("member", "new-key")
        elif what == "state-slots":
            self.primary.sql(f"SELECT pg_create_physical_replication_slot('other_{len(self.verdict.rows)}', true)")
        elif what in ("raft-open", "raft-committed"):
            self.primary.rmctl("config", "set", "--postgresql", "work_mem", f"{4096 + len(self.verdict.rows)}kB")
        elif what == "raft-metadata":
            self.cluster.leader().stop_daemon()     # the next Raft leader begins a new term
            self.verdict.wait_whole()

    def copy_is_outdated(self):
        if self.cell.what in ("slot", "state-archive"):
            self.write(1)
            self.primary.sql("SELECT pg_switch_wal()")
            self.checkpoint()
        return read(self.copy) != read(self.path())

    def prepare(self):
        """Commits rows before, at and after the place of the damage."""
        what, cluster = self.cell.what, self.cluster
        self.primary = cluster.primary()
        self.standby, = set(cluster.data_nodes) - {self.primary}
        self.victim = {"primary": self.primary, "standby": self.standby, "witness": cluster.witnesses[0]}[self.cell.where]
        self.create_file()
        if what in matrix.WAL:
            self.checkpoint()
            self.primary.sql("SELECT pg_switch_wal()")
        unreplayed = what in ("wal-unreplayed", "wal-archived")
        if unreplayed and self.victim is self.standby:
            self.resume_replay = suspend(self.standby.processes("startup"))
        self.write(8)
        self.segment = self.primary.value("SELECT pg_walfile_name(pg_current_wal_insert_lsn())")
        if self.cell.how == "older":
            self.take_copy()
        self.aimed = self.write(12)
        if unreplayed:
            self.primary.sql("SELECT pg_switch_wal()")
            wait_for("the segment", self.path, WAIT_S)
        if what in CHECKPOINTED:
            self.checkpoint()
        if what in (*READ_WHILE_RUNNING, "raft-open", "tablespace", "data-directory"):
            time.sleep(STALE_S)
        if self.cell.how == "older" and what not in matrix.DIRECTORIES:
            wait_for(f"a change of {self.path()}", self.copy_is_outdated, WAIT_S, 0.5)
        self.check_preparation(unreplayed)
        self.write(4)
        self.verdict.victim = self.victim

    def check_preparation(self, unreplayed):
        for node in self.cluster.nodes:
            if unknown := matrix.unknown_files(files_below(node.host.path("state")), node.is_data):
                raise NotDone(f"the state directory of {node.name} has files that matrix.py does not know: {unknown}")
        if not self.primary.sql("SELECT 1 FROM pg_stat_replication WHERE sync_state IN ('sync', 'quorum')"):
            raise NotDone(f"{self.standby.name} is not synchronous")
        if unreplayed:  # a primary would replay all WAL since its last checkpoint
            position = self.victim.value("SELECT CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE redo_lsn END"
                                         " FROM pg_control_checkpoint()")
            if self.primary.value(f"SELECT pg_walfile_name('{position}')") > self.segment:
                raise NotDone(f"{self.victim.name} does not need {self.segment} any more")

    # --- the damage, and what follows ---

    def damage_wal(self, path):
        """The damage begins within an acknowledged row, which cannot be read afterwards."""
        segment = os.path.join(path, self.segment) if self.cell.what == "pg_wal" else path
        row = next((text for number in self.aimed if is_readable(segment, text := marker(number).encode())), None)
        if not row:
            raise NotDone(f"{segment} does not contain the acknowledged rows")
        damage = Damage(path, self.cell.how, self.copy, read(path).index(row) if segment == path else self.segment)
        if is_readable(segment, row):
            raise NotDone(f"{segment} still contains {row}")
        return damage

    def do_damage(self):
        path = self.path()
        self.damage = self.damage_wal(path) if self.cell.what in matrix.WAL else Damage(path, self.cell.how, self.copy)
        self.verdict.damage = self.damage
        tell(self.cluster, f"{path} is {self.cell.how}; the primary is {self.primary.name}")

    def cut_power(self, *nodes):
        for node in nodes:
            node.host.freeze()
        shared = {each for node in nodes for pid in node.host.pids() for each in shared_memory(pid)}
        for node in nodes:
            node.host.kill()
        remove_shared_memory(shared)
        tell(self.cluster, f"power cut of {' '.join(node.name for node in nodes)}")

    def reboot(self):
        """The late host is the one that has the sound data."""
        late = self.standby if self.victim is self.primary else self.primary
        self.cut_power(*self.cluster.nodes)
        self.do_damage()
        for node in self.cluster.others(late):
            node.boot()
        self.verdict.wait_whole(late)

    def switchover(self):
        """It may be refused or called off."""
        target, = set(self.cluster.data_nodes) - {self.cluster.primary()}
        logs = Logs(self.cluster)
        command = self.verdict.start(target, ["switchover", target.name, f"--timeout={SWITCHOVER_S}"])
        end = time.monotonic() + 1  # rmctl may be waiting for the replay
        wait_for("the switchover", lambda: logs.has(CUES["elect"]) or command.process.poll() is not None or
                 time.monotonic() > end, WAIT_S, 0.02)
        self.resume_replay()
        self.verdict.wait_whole()

    def failover(self):
        lost = self.cluster.primary()
        self.cut_power(lost)
        self.resume_replay()
        self.verdict.wait_whole(lost)

    def happen(self):
        """Raises Failure if the cell fails."""
        victim, follow_up = self.victim, getattr(self, self.cell.then)
        if self.cell.then != "reboot" and self.cell.what in READ_WHILE_RUNNING:
            victim.host.freeze()
            self.do_damage()
            if victim is self.primary and self.cell.then == "failover":     # its daemon lives, and offers the damaged WAL
                signal_all(victim.postgres_pids(), signal.SIGKILL)
                follow_up = self.verdict.wait_whole
            self.verdict.may_spread = victim is self.primary and self.cell.then == "switchover"
            victim.host.thaw()
        elif self.cell.then != "reboot":
            self.cut_power(victim)
            self.do_damage()
            victim.boot()
            self.verdict.wait_whole()
        follow_up()

    def clean_up(self):
        # libraft renames and removes its files, and a repair may have made the damaged file the valid one.
        if self.cell.how == "unreadable" or not (self.cell.what.startswith("raft-") or self.verdict.followed):
            self.damage.undo()
        run(["rm", "-rf", self.copy])
        for path in glob.glob(f"{self.victim.data}.old-*"):
            shutil.rmtree(path)
