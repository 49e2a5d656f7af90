"""The end of a case that has drawn a restore, a drill or a major upgrade, and the judge of its result.

Exit status 0 means the right rows. After another one the cluster is whole, with its rows. A sound archive is not refused.
"""

import contextlib
import os
import re
from abc import ABC, abstractmethod
from typing import NamedTuple

import draws
from acks import WRITER_SPAN, Row
from archive_faults import MARKS, SOUND, Contents, Fault
from backups import Script
from clients import GENERATION, Clients
from cluster import bindir_of_major
from disturbances import Bystander
from majors import DIGESTS, QUERY_S, major_of
from shell import Failure, now_us
from trial import SETTLE_S

COMMAND_S = 480
FIRST_ID = GENERATION * WRITER_SPAN     # of all that is written during the change
MARK_ID = (2 * GENERATION - 1) * WRITER_SPAN
BACKLOG = 8     # files: a slow archiver needs longer for them than a stop waits for it
UNSETTLED = 5   # exit status: it is committed, and a later task keeps failing
# A line for each row of the writers, and one for each other table.
CONTENTS = ("SELECT id::text FROM public.live_rows UNION ALL SELECT name || translate(d::text, e'\\n ', '')"
            f" FROM ({DIGESTS.format(schemas='public')}) digests(name, d) WHERE name !~ 'live_rows|bystander'")
# What an upgrade loses that is no row of a logged table. The cases have nothing else that it may refuse.
ACCEPTED = "module,unlogged,slots,standby-slots,outside-standbys,commit-timestamps"
PATIENT = ("--max-pause", "400s")    # for large clusters that share the processors


class Target(NamedTuple):
    """Rows that were acknowledged before one moment lie before it, and those that were sent after another one behind it."""

    word: str
    before_us: int
    after_us: float = float("inf")


class Answer(NamedTuple):
    words: str
    status: int
    said: str

    def __str__(self):
        return f"rmctl {self.words} has ended with {self.status} ({self.said[-600:]})"


class Change(ABC):
    """What the three kinds share. It begins on a whole cluster whose load has ended, and starts writers of its own."""

    def __init__(self, play):
        self.play = play
        self.cluster = cluster = play.cluster
        self.case = cluster.case
        self.archive = cluster.archive
        self.fault = Fault(cluster)
        self.marks = 0
        self.answers = []   # of all its commands
        self.base = set()   # CONTENTS before the change
        self.without = ["--without", cluster.down.name] if cluster.down else []
        self.node = self.primary = cluster.primary()
        if self.case["change.on"] == "standby":
            self.node = next(node for node in cluster.data_nodes if node is not self.primary)

    def run(self):
        self.base = self.contents(self.primary)
        self.play.clients = Clients(self.cluster, GENERATION)
        self.ease()
        self.happen()

    @abstractmethod
    def happen(self):
        """Raises Failure for a wrong result."""

    def ease(self):
        """Only the writers on the servers' own hosts go on, and none if the case has no load."""
        self.play.clients.watch_servers()
        self.play.clients.rest()

    def become_whole(self):
        self.play.make_whole()
        self.ease()
        self.primary = self.cluster.primary()

    def outcome(self, text):
        self.play.outcomes.append(f"{self.case['change']} {text}")
        self.play.tell(f"outcome: {text}")

    # --- commands ---

    def rmctl(self, *words, meanwhile=lambda: None):
        log = f"rmctl-{now_us()}.log"
        process = self.node.host.start([self.cluster.program("rmctl"), "-f", self.node.conf, *words], log)
        self.play.tell(f"on {self.node.name}: rmctl {' '.join(words)}")
        ended = self.play.until(lambda: process.poll() is not None or meanwhile(), COMMAND_S, 0.05)
        with open(self.node.host.path(log), encoding="utf-8", errors="replace") as file:
            answer = Answer(" ".join(words), process.poll(), " ".join(file.read().split()))
        self.answers.append(answer)
        self.play.tell(f"exit status {answer.status}: {answer.said}")
        if not ended:
            process.kill()
            raise Failure(f"rmctl {answer.words} has not ended within {COMMAND_S} s: {answer.said[-600:]}")
        for path in re.findall(r"\(see '([^']+)'\)", answer.said):
            if not os.path.exists(path):
                raise Failure(f"a message refers to a file that is missing: {answer}")
        return answer

    def must(self, *words):
        if (answer := self.rmctl(*words)).status:
            raise Failure(str(answer))
        return answer

    def may_fail(self, answer):
        """Holds that a command has had a reason to fail."""
        if "stopped sending heartbeats" in answer.said:  # a needless failover, which a busy machine can cause
            self.play.watch.complaints.append(str(answer))
        elif self.fault.kind in SOUND:
            raise Failure(f"the archive is {self.fault.kind}, but {answer}")

    def change(self):
        return (self.cluster.status() or {}).get("change") or {}

    def is_committed(self, answer):
        """Holds that the exit status agrees with status."""
        committed = self.change().get("phase") == "committed"
        if committed != (answer.status in (0, UNSETTLED)):
            raise Failure(f"{answer}, but status says: {self.change().get('text')}")
        if answer.status:
            self.may_fail(answer)
        return committed

    def finish(self, kind):
        """The old data may be the only place of some WAL."""
        if (answer := self.rmctl(kind, "--finish")).status:
            self.may_fail(answer)
        self.fault.mend()
        if answer.status and not self.play.until(lambda: not self.rmctl(kind, "--finish").status, 2 * SETTLE_S, 3):
            raise Failure(f"rmctl {kind} --finish keeps failing after the repair of the archive")

    # --- rows ---

    @staticmethod
    def contents(node):
        return {line for line, in node.sql(CONTENTS, database="app", timeout_s=QUERY_S)}

    def mark(self):
        """Commits a row. Returns its segment."""
        self.marks += 1
        number, sent_us = MARK_ID + self.marks, now_us()
        segment = self.primary.value(f"INSERT INTO live_rows VALUES ({number}, {sent_us}, 'mark')"
                                     " RETURNING pg_walfile_name(pg_current_wal_insert_lsn())", database="app", timeout_s=QUERY_S)
        self.play.clients.prepared.append(Row(number, sent_us, now_us(), "ok", self.primary.name, "-", int(segment[:8], 16), "-"))
        return segment

    def target(self, kind):
        """This moment, as an operator would name it."""
        before_us = now_us()
        word = self.primary.value({
            "time": "SELECT to_char(clock_timestamp() AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS.US') || '+00'",
            "lsn": "SELECT pg_current_wal_lsn()", "name": "SELECT 'accident' FROM pg_create_restore_point('accident')"}[kind])
        return Target(word, before_us, now_us())

    def write_marks(self, count, target_at=0, kind="latest"):
        """Each gets a segment. Returns these, and the target after one of the marks."""
        segments, target = [], None
        for number in range(1, count + 1):
            segments.append(self.mark())
            if number == target_at and kind != "latest":
                target = self.target(kind)
            self.primary.sql("SELECT pg_switch_wal()")
        return segments, target

    def timeline(self):
        return int(self.primary.value("SELECT substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8)"), 16)

    def check_rows(self, what, read, target=None, old_timeline=float("inf")):
        """read() gives CONTENTS: all up to the target or to now, nothing behind it, and what later timelines have added."""
        target = target or Target("now", float("inf"))
        acks = self.play.clients.acks()
        has = read()
        wanted = self.base | {str(row.id) for row in acks if row.done_us < target.before_us or row.timeline > old_timeline}
        undone = {str(row.id) for row in acks if row.sent_us > target.after_us and row.timeline <= old_timeline}
        strange = {line for line in has - wanted if not (line.isdigit() and int(line) > FIRST_ID)}
        found = [f"{text}: {len(lines)}, such as {sorted(lines)[-1]}" for text, lines in (
            (f"rows or tables that it lacks of {len(wanted)}", wanted - has), ("rows from after the target", has & undone),
            ("rows or tables that the cluster never had", strange)) if lines]
        if found:
            raise Failure(f"{what}. {'; '.join(found)}")

    def check_unharmed(self, answer):
        self.fault.mend()
        self.become_whole()
        self.check_rows(f"{answer}, and the cluster has other rows", lambda: self.contents(self.primary))


class FromBackup(Change, ABC):
    """A restore or a drill."""

    def prepare(self):
        """Writes the marks, and lets the fault strike. Returns the drawn target, unless that is `latest`."""
        case = self.case
        self.archive.catch_up(self.primary)
        if case["change.backups"] == "2":
            self.archive.back_up(self.primary)
        self.fault.begin(self.primary)
        segments, target = self.write_marks(MARKS, int(case["change.mark"]), case["change.target"])
        if not self.fault.delays:
            self.archive.catch_up(self.primary)
            for node in (self.primary, *self.cluster.data_nodes) * 2:   # their own WAL would make up for the archive
                node.sql("CHECKPOINT", timeout_s=SETTLE_S)
        self.fault.strike(self.primary, segments)
        return target

    @contextlib.contextmanager
    def beside_the_cluster(self, what):
        """A copy costs the cluster no session, and the archive no file."""
        bystander, contents = Bystander(self.primary), Contents(self.archive)
        yield
        if lost := bystander.lost(self.cluster.primary()):
            self.play.watch.complaints.append(f"{what} has cost: {', '.join(lost)}")
        contents.check()


class Drill(FromBackup):
    def happen(self):
        self.prepare()
        answer = self.drill()
        self.outcome("failed" if answer.status else "passed")
        if answer.status:
            self.may_fail(answer)
        self.check_unharmed(answer)
        if answer.status and self.fault.kind == "sound":
            self.archive.catch_up(self.primary)
            if (again := self.drill()).status:
                raise Failure(f"after the repair of the archive, {again}")

    def drill(self):
        amcheck = ["--amcheck"] * (self.case["change.amcheck"] == "yes")
        with self.beside_the_cluster("the drill"):
            answer = self.rmctl("restore", "--drill", *self.archive.options(), *amcheck)
        if not answer.status and self.fault.is_fatal:
            raise Failure(f"the archive's fault is {self.fault.kind}, but {answer}")
        told = self.cluster.status().get("drill")
        if (told or {}).get("passed") != (answer.status == 0):
            raise Failure(f"{answer}, but status has {told}")
        if not answer.status and (left := [path for node in self.cluster.data_nodes for path in node.copies()]):
            raise Failure(f"{answer}, and has left {left}")
        return answer


class Restore(FromBackup):
    def happen(self):
        target = self.prepare()
        old_timeline = self.timeline()
        if self.case["change.disaster"] == "yes":
            self.after_disaster(target, old_timeline)
            return
        with self.beside_the_cluster("the making of the copy"):
            target = target or Target("latest", now_us())
            answer = self.copy(target)
        if not answer.status and self.case["change.then"] == "cancel":
            self.outcome("looked at")
            self.check_unharmed(self.must("restore", "--cancel"))
            return
        undoes = not answer.status and self.case["change.then"] == "undo"
        late = undoes and self.write_marks(BACKLOG, BACKLOG, "time")[1]
        if not self.commit(answer, target, old_timeline):
            self.check_unharmed(answer)
        elif undoes:
            self.finish("restore")
            self.become_whole()
            if not self.copy(late).status:
                self.outcome("undone")
            self.cancel()

    def copy(self, target, *options):
        answer = self.rmctl("restore", "--to", target.word, "--on", self.node.name, *self.archive.options(), *options,
                            *self.without)
        if answer.status:
            self.may_fail(answer)
        else:
            self.check_rows(f"{answer}, and the copy has other rows", self.look, target)
        return answer

    def look(self):
        return set(self.node.rmctl("restore", "--look", "-d", "app", f"COPY ({CONTENTS}) TO STDOUT",
                                   timeout_s=COMMAND_S).stdout.splitlines())

    def cancel(self):
        if self.change().get("open"):
            self.must("restore", "--cancel")

    def commit(self, made, target, old_timeline):
        """Also after a failure, as an operator in a hurry does. Returns whether the cluster has gone back."""
        answer = self.rmctl("restore", "--commit")
        code = re.search(r"--confirm[= ](\w+)", answer.said)
        if not code and not made.status:
            raise Failure(f"{answer}, and names no code")
        if not code or not self.is_committed(answer := self.rmctl("restore", "--commit", "--confirm", code[1])):
            self.outcome("refused")
            self.cancel()
            return False
        self.outcome("committed")
        self.play.calm = False
        self.become_whole()
        self.check_rows(f"{answer}, and the cluster has other rows", lambda: self.contents(self.primary), target, old_timeline)
        return True

    def after_disaster(self, target, old_timeline):
        """The data of all nodes is gone when the archive has everything."""
        target = target or Target("latest", now_us())
        self.archive.catch_up(self.primary)
        self.cluster.lose_all_data()
        if not self.play.until(lambda: all((node.status() or {}).get("raft", {}).get("leader") for node in self.cluster.nodes),
                               SETTLE_S, 0.1):
            raise Failure("the cluster has no Raft leader after the loss of its data")
        if self.commit(self.copy(target), target, old_timeline):
            return
        self.fault.mend()
        answer = self.copy(target, *["--timeline", str(old_timeline)] * (self.fault.kind != "sound"))
        if answer.status or not self.commit(answer, target, old_timeline):
            raise Failure(f"after the repair of the archive, {answer}")


class Upgrade(Change):
    def happen(self):
        cluster, scripted = self.cluster, isinstance(self.archive, Script)
        old, new = cluster.major, draws.new_major(self.case, cluster.majors)
        if scripted:
            self.archive.catch_up(self.primary)
        self.fault.begin(self.primary)
        self.write_marks(2)
        old_timeline = self.timeline()
        answer = self.rmctl("upgrade", "--to", str(new), "--bindir", bindir_of_major(new), "--update-extensions",
                            *self.acceptance(), *self.without, *PATIENT * (self.case["week"] == "yes"),
                            meanwhile=self.keep_backlog)
        self.play.calm = False
        committed = self.is_committed(answer)
        self.outcome("committed" if committed else "refused")
        self.become_whole()
        if strays := [node.name for node in cluster.data_nodes if major_of(node) != (new if committed else old)]:
            raise Failure(f"{answer}, but {strays} run another version")
        self.check_rows(f"{answer}, and the cluster has other rows", lambda: self.contents(self.primary))
        if committed and self.case["change.then"] == "undo":
            self.finish("upgrade")
            self.check_way_back(old_timeline)
        if committed:
            cluster.major, cluster.pg = new, bindir_of_major(new)

    def acceptance(self):
        """Releases before --accept take --force for all that they name."""
        return ["--accept", ACCEPTED] if "--accept" in self.node.rmctl("upgrade", "--help").stdout else ["--force"]

    def keep_backlog(self):
        """Until the old server stops, files wait for a slow archive."""
        status = os.path.join(self.primary.data, "pg_wal", "archive_status")
        with contextlib.suppress(OSError, Failure):
            if self.fault.kind == "slow" and sum(name.endswith(".ready") for name in os.listdir(status)) < BACKLOG and \
                    self.change().get("phase") == "checking":
                self.primary.sql("SELECT pg_logical_emit_message(false, 'soak', 'x'), pg_switch_wal()", timeout_s=1)

    def check_way_back(self, old_timeline):
        """PostgreSQL alone recovers a backup of the old version up to that version's last commit."""
        last_us = max(row.done_us for row in self.play.clients.acks() if row.timeline <= old_timeline)
        first_us = min(row.done_us for row in self.play.clients.acks() if row.timeline > old_timeline)
        self.check_rows("rmctl upgrade --finish has ended with 0, and the old version's backup gives other rows",
                        lambda: self.contents(self.archive.restore()), Target("the upgrade", min(last_us + 1, first_us)))
        self.outcome("undone")


KINDS = {"restore": Restore, "drill": Drill, "upgrade": Upgrade}
