"""One seed of the search with two clusters: its draws, its faults, and an operator who follows docs/standby-cluster.md."""

import contextlib
import random
import signal

import named_problems
import two_judges
from acks import Writer
from injectors import frozen_server
from regions import FOLLOW_S, ask, check_follows, demote, insert, raftmgr_source, standby_cluster
from shell import Failure, now_us, wait_for
from wal import SmallWalCluster, write_segments

ROUNDS = 2
FAULTS = ("none", "lost_host", "frozen_host", "frozen_server", "lost_daemon", "cut_node", "cut_link")
EVENTS = ("failover", "switchover", "drill", "switch", "switch_and_leave", "disaster")
REPAIR_S = 150


class SearchedCluster(SmallWalCluster):
    """Small segments, with PostgreSQL's usual 64 of them between checkpoints."""

    conf = "max_wal_size = 64MB\nhot_standby_feedback = on\n"


def draw(seed):
    """For each round: a fault of the standby cluster, the index of its victim, an event, and the segments written."""
    chance = random.Random(seed)
    rounds = []
    for event in chance.choices(EVENTS, k=ROUNDS):
        needs_link = event in ("switch", "switch_and_leave")
        fault = chance.choice([fault for fault in FAULTS if not (needs_link and fault == "cut_link")])
        rounds.append((fault, chance.randrange(2), event, chance.choice((0, 2, 5))))
    return rounds


def boot(node):
    """Starts a host, and waits for its daemon."""
    node.boot()
    node.cluster.wait_control(node)


class Pair:
    """Two clusters of two data nodes and a witness each. `main` accepts writes, and `copy` follows it."""

    def __init__(self, stage):
        self.main = raftmgr_source(stage, kind=SearchedCluster)
        self.copy = standby_cluster(self.main)
        self.repairs = contextlib.ExitStack()
        self.sound = self.copy.nodes[0]    # the data node of the copy that the round's fault spares
        self.segments = 0
        self.serial = 0

    def lose(self, nodes):
        """Switches hosts off until the repair."""
        for node in nodes:
            node.host.kill()
            self.repairs.callback(boot, node)

    def harm(self, fault, node):
        """Brings about a fault that lasts until the repair."""
        if fault == "lost_host":
            self.lose([node])
        elif fault == "frozen_host":
            node.host.freeze()
            self.repairs.callback(node.host.thaw)
        elif fault == "frozen_server":
            self.repairs.enter_context(frozen_server(node))
        elif fault == "lost_daemon":
            node.stop_daemon(signal.SIGKILL)
            self.repairs.callback(node.start_daemon)
        for cut in {"cut_node": [node], "cut_link": self.copy.nodes}.get(fault, ()):
            cut.host.cut([other.host for other in self.main.nodes])
            self.repairs.callback(cut.host.heal)

    def churn(self, primary):
        """Writes WAL, and lets a checkpoint remove what nothing holds."""
        insert(primary, 10)
        if self.segments:
            write_segments(primary, self.segments)
            primary.sql("CHECKPOINT", timeout_s=FOLLOW_S)

    def failover(self, _writer):
        """The source loses its primary."""
        old = self.main.primary()
        self.lose([old])
        self.churn(self.main.wait_primary(old, FOLLOW_S))

    def switchover(self, _writer):
        """The source moves its primary."""
        target = next(node for node in self.main.data_nodes if node is not self.main.primary())
        target.rmctl("switchover", target.name, timeout_s=FOLLOW_S)
        self.churn(target)

    def switch(self, writer, leaves=False):
        """A planned switch under load."""
        end = demote(self.main, self.copy)
        if leaves:
            wait_for("the last record", lambda: ask(self.sound, "cluster", "promote", "--source-end", end, "--dry-run"), FOLLOW_S)
            self.lose(self.main.nodes)
        primary = two_judges.promotion(self.sound, end)
        self.main, self.copy = self.copy, self.main
        writer.stop()
        two_judges.no_loss(primary, writer)
        self.churn(primary)

    def switch_and_leave(self, writer):
        """The old side is switched off between the two commands."""
        self.switch(writer, True)

    def drill(self, _writer):
        """The copy is promoted by force, and written to. The guide asks for wal_keep_size until the way back is done."""
        primary = two_judges.promotion(self.sound)
        primary.rmctl("config", "set", "--postgresql", "wal_keep_size", "64MB", check=False, timeout_s=FOLLOW_S)
        wait_for("the setting", lambda: primary.value("SHOW wal_keep_size") == "64MB", FOLLOW_S)
        self.churn(primary)

    def disaster(self, writer):
        """The main side is lost, and returns as a second primary."""
        self.lose(self.main.nodes)
        self.drill(writer)
        self.main, self.copy = self.copy, self.main

    def operate(self):
        """Pastes the command for a rewind if status prints it. Returns True once status succeeds on both sides."""
        asked = self.copy.nodes[0]
        two_judges.no_new_copy(self.main, self.copy)
        if any(row["name"] == "source_diverged" and row["command"] for row in named_problems.rows(asked)):
            named_problems.follow(asked, "source_diverged")
        for node in (asked, self.main.nodes[0]):
            if node.rmctl("status", check=False).returncode != 0:
                raise Failure(node.status_text())
        return True

    def play(self, fault, victim, event, segments):
        """Plays one round, after which the two clusters must be well again."""
        self.segments, self.sound = segments, self.copy.data_nodes[1 - victim]
        self.serial += 1
        writer = Writer(self.main, self.serial, self.main.data_nodes, pause_ms=100, limit_ms=2000)
        promoted = self.copy
        with self.repairs:
            writer.wait_acks(3, now_us(), FOLLOW_S)
            self.harm(fault, self.copy.data_nodes[victim])
            self.churn(self.main.primary())
            two_judges.truth(self.sound, self.main.primary())
            getattr(self, event)(writer)
            writer.stop()
        self.main.wait_settled(REPAIR_S)
        forced = event in ("drill", "disaster")
        if forced:
            self.copy.wait_settled(REPAIR_S)
            demote(self.copy, self.main)
        wait_for("both sides to be well", self.operate, REPAIR_S, 1)
        check_follows(self.copy, self.main.primary())
        if forced:
            promoted.nodes[0].rmctl("config", "set", "--postgresql", "wal_keep_size", "0", timeout_s=FOLLOW_S)
        two_judges.no_harm(self.main, self.copy)
