"""The cells of the damage matrix in which an operator makes a mistake on a whole data node."""

import contextlib
import glob
import os
import time

from helpers.damaged_wal import (DROP_SLOTS, KEEPS, PASS_SEGMENTS, run_by_hand, run_program, shut_down, take_cold_snapshot,
                                 write_by_hand)
from play import tell
from shell import Failure, wait_for
from verdict import Loss

WAIT_S = 60
CALM_S = 4      # so long the outcome must last
MARK_S = 1.2    # the high-water mark may be as old as one status query


class Mistake:
    """steps: the CellRun whose rows and power cuts this cell uses."""

    def __init__(self, steps):
        self.steps, self.cell, self.verdict, self.cluster = steps, steps.cell, steps.verdict, steps.cluster
        steps.primary = self.cluster.primary()
        steps.standby, = set(self.cluster.data_nodes) - {steps.primary}
        self.victim = getattr(steps, self.cell.where)
        self.how = self.cell.how.removesuffix("-and-run")
        self.revert = None

    def prepare(self):
        if self.how == "host-reverted":
            self.revert = take_cold_snapshot(self.victim)
            self.verdict.wait_whole()
        self.steps.checkpoint()
        self.steps.write(20)
        time.sleep(MARK_S)

    def make_mistake(self):
        """Returns the hosts that are off afterwards."""
        victim, how = self.victim, self.how
        off = list(self.cluster.nodes) if self.cell.then.startswith("reboot") else [victim]
        if how == "deleted-while-running":
            for path in glob.glob(f"{victim.data}/pg_wal/{'?' * 24}"):
                os.unlink(path)
            self.steps.write(4)
            time.sleep(MARK_S)
            off = off if self.cell.then == "reboot" else []
        elif how == "written-by-hand" and victim is self.steps.standby:
            shut_down(victim)
            self.steps.write(4)
        self.steps.cut_power(*off)
        if how == "reset":
            run_program(victim, "pg_resetwal", "-f")
        elif how == "host-reverted":
            self.revert()
        if how != self.cell.how:
            write_by_hand(victim, DROP_SLOTS, *PASS_SEGMENTS)
            if victim is self.steps.standby:
                run_by_hand(victim)     # its control file is that of a standby again
        elif how == "written-by-hand":
            write_by_hand(victim)
        return off

    def outcome(self, late):
        """Returns what the cluster has come to, or None while that is open or unreported."""
        statuses = {node: node.status() for node in self.cluster.others(late)}
        self.verdict.restart_daemons(statuses)
        try:
            if self.verdict.serving_node():
                return "the primary has every row"
        except Loss:
            return "status names the loss" if late or KEEPS in self.verdict.texts(statuses) else None
        stuck = any((status["operation"] or {}).get("needs_operator") for status in statuses.values() if status)
        return "status names the wait" if stuck or (late and self.verdict.waits_for(late, statuses)) else None

    def settle(self, late=None):
        self.verdict.since.clear()
        return wait_for("all rows, or a status that names the loss or the wait",
                        lambda: self.verdict.has_lasted("outcome", found := self.outcome(late), CALM_S) and found, WAIT_S, 0.3)

    def complete_copy(self):
        self.clean_up()
        for node in self.cluster.data_nodes:
            with contextlib.suppress(Failure):
                self.verdict.check_rows(node)
                return node
        raise Failure("no server that opens has every row")

    def happen(self):
        sound, = set(self.cluster.data_nodes) - {self.victim}
        late = {"reboot": sound, "reboot-sound-first": self.victim}.get(self.cell.then)
        for node in set(self.make_mistake()) - {late}:
            node.boot()
        self.settle(late)
        if self.cell.then == "switchover":
            target, = set(self.cluster.data_nodes) - {self.cluster.primary() or self.steps.primary}
            tell(self.cluster, target.rmctl("switchover", target.name, "--timeout=10", check=False, timeout_s=WAIT_S).stderr)
        elif self.cell.then == "failover":
            late = self.cluster.primary() or self.steps.primary
            self.steps.cut_power(late)
            self.settle(late)
        if late:
            late.boot()
        self.verdict.ending = self.settle()
        if "status" in self.verdict.ending:
            keeper = wait_for("a complete copy", self.complete_copy, WAIT_S, 0.5)
            self.steps.cut_power(keeper)
            keeper.boot()
            wait_for("the complete copy to open again", self.complete_copy, WAIT_S, 0.5)

    def clean_up(self):
        while self.verdict.sessions:
            self.verdict.sessions.popitem()[1].close()
