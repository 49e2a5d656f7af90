"""Plays a case with `week`: an operator does one piece of work at a time, and looks after the cluster in between.

After each piece, the operator reads status, runs the commands that it prints, and creates lost slots again.
week_judges.py says what must hold meanwhile.
"""

import dataclasses
import re

import changes
import judges
import regions
import week_judges
from async_loss import Receipts
from backups import Archive, Streamed
from clients import GENERATION, Clients
from consumers import FAILOVER, PLAIN, Consumers, slots_on, usable_on
from events import EVENTS
from lived.neighbours import WalReceiver
from play import Play
from shell import Failure, wait_for
from sight import Sight, key_of, slots_in, some, unmentioned
from week_judges import Before, remedy_of

SETTLE_S = 120      # a rolling restart waits for the copies of slots
RAISED, LOWERED = "150", "50"    # the clusters begin with 60
LOST = ("slot_lost", "slot_left_behind")
MOVES = re.compile("rmctl (switchover|restart|node reinit)")


@dataclasses.dataclass
class Work:
    name: str
    planned: bool = True
    accepts_losses: bool = False    # the operator has confirmed what the command gives up
    said: str = ""                  # by its commands
    announced: str = ""             # by status and the commands of a planned switch, which may pass a parameter on
    lingers: bool = True            # status had not recovered when the cluster was whole again


class Week(Play):
    def __init__(self, cluster):
        super().__init__(cluster)
        self.settle_s = SETTLE_S
        self.limits_s = dict(week_judges.LIMITS_S)
        self.consumers = Consumers(cluster)
        self.complaints = {}
        self.given_up = set()
        self.pasted = set()     # the names of the problems whose commands have run
        self.ran = []           # [operation, major version], once it has had its effect and the judges have looked
        self.refused = {}       # the message, by the operation
        self.work = Work("the set-up")
        self.catching_up = None     # the delayed standby while its delay is short. It has no copies of logical slots yet

    def record(self):
        return {**super().record(), "outcomes": self.outcomes + [f"ran the remedy of {name}" for name in sorted(self.pasted)],
                "ran": self.ran, "refused": self.refused}

    def complain(self, judge, text):
        self.tell(f"COMPLAINT of {judge}: {text}")
        if text not in (earlier := self.complaints.get(judge, "")):
            self.complaints[judge] = f"{earlier}\n        {text}".strip()

    def ask(self, judge, function, *arguments):
        try:
            return function(*arguments)
        except Failure as failure:
            self.complain(judge, str(failure))
            return None

    def expect_outage(self, step, node):
        """The other kinds of cases measure outages, with the default timeouts."""
        return None

    def standby(self, step):
        """The product refuses a switchover to a standby that does not stream from the primary."""
        node = super().standby(step)
        is_indirect = node is self.cluster.cascaded and self.last_primary.name != "n2"
        return self.cluster.node("n2") if step["what"] == "switchover" and is_indirect else node

    def must(self, node, *words):
        said = super().must(node, *words)
        self.work.said += said
        return said

    def judge_commands(self):
        for command in self.commands:
            self.tell(f"{command.outcome()}: {command.output().strip()}")
            self.work.said += command.output()
            if command.process.poll() != 0:
                self.refused[self.work.name] = " ".join(command.output().split())[-300:]
        super().judge_commands()

    # --- looking after the cluster ---

    def next_commands(self, rows):
        """The commands for the problems that have the first one's name. After one that moves servers, status is read again."""
        row = rows[0]
        if row["name"] == "slot_on_standby" and row["name"] in self.pasted:     # each switchover would ask for one back
            return [(each, next(iter(re.findall(r"rmctl slot forget \w+", each["text"])), each["command"]))
                    for each in rows if each["name"] == row["name"]]
        if row["name"] in LOST or MOVES.match(remedy_of(row)):
            return [(row, remedy_of(row))]
        return [(each, remedy_of(each)) for each in rows if each["name"] == row["name"]]

    def follow_commands(self, cluster, wanted=lambda row: True):
        """Runs the command of each problem. Of the reports of lost slots, one is enough: the others end with the new slots.

        A slot that was created and dropped between two looks of raftmgrd has no successor, so its report needs the command.
        """
        tried = set()
        while rows := [row for row in Sight(cluster).rows
                       if (row["name"] not in self.pasted or not slots_in(row["text"]) & set(self.consumers.all)
                        if row["name"] in LOST else
                        row["severity"] != "note" or row["name"] in week_judges.FOLLOWED_NOTES) and
                       remedy_of(row) and wanted(row) and key_of(row) not in tried | self.given_up]:
            commands = self.next_commands(rows)
            tried |= {key_of(row) for row, _ in commands}
            week_judges.advice(self, cluster, commands)
            if cluster is self.cluster and cluster.primary() and MOVES.match(commands[0][1]):
                self.calm = False
                self.make_whole()

    def drop_left_slots(self):
        """The manual says to drop a plain slot on a former primary. Waiting until status asks for it would take 30 s."""
        primary = self.cluster.primary()
        for node in self.cluster.data_nodes:
            if node is not primary and (left := {name for name in slots_on(node) if name.startswith(PLAIN)}):
                self.consumers.drop(node, left)

    def review(self, before, last):
        """last: the operator now waits for status to name what the work has left behind."""
        cluster, consumers, work = self.cluster, self.consumers, self.work
        harmed = week_judges.losses(self, work, before)
        doubted = set()
        if not work.planned and cluster.durability == "async":  # the new primary may lack what they have received
            doubted = {name for row in Sight(cluster).problems if row["name"] == "slot_consumer_ahead"
                       for name in slots_in(row["text"])}
            consumers.create(cluster.primary(), doubted)
        if not work.planned and isinstance(cluster.archive, Archive):
            self.ask("restore", cluster.archive.catch_up, cluster.primary())
        week_judges.alarm(self, cluster, work, harmed | doubted)
        self.follow_commands(cluster)
        primary = cluster.primary()
        consumers.create(primary, set(consumers.all) - usable_on(primary))
        if not last:
            self.drop_left_slots()
        consumers.turn_over(primary)
        week_judges.copies(self)
        self.follow_commands(cluster)
        week_judges.all_clear(self, cluster, work.name)
        if cluster.region:
            expected = work.name in ("restore", "failover")     # it may be ahead of its source
            week_judges.alarm(self, cluster.region, Work(work.name, not expected, announced=work.announced), set(),
                              ("source_diverged",) * (work.name == "restore"))
            self.follow_commands(cluster.region)
            week_judges.all_clear(self, cluster.region, work.name)

    def look_for_waste(self, primary):
        week_judges.vacuum(self, primary)
        week_judges.kept(self, primary)

    def do(self, work, act, last=False):
        """act(before) does the work, and returns False if it had to leave it out."""
        self.make_whole()
        self.work, before, major = work, Before(self), self.cluster.major
        self.tell(f"--- {work.name}")
        failures = len(self.failed_commands)
        if act(before) is False:
            return
        self.calm = False
        self.make_whole()
        sight = Sight(self.cluster)     # a command waits only 2 s for status, which a busy machine may exceed
        work.lingers = bool(sight.problems) or not sight.status["survivable"]["one_more_failure"]
        self.review(before, last)
        if failures == len(self.failed_commands) and work.name not in self.refused:
            self.ran.append([work.name, major])

    # --- the work ---

    def step(self, step, before):
        primary = before.primary
        if step["what"] == "reboot" and Sight(self.cluster).exit_status:    # a judge has complained, and the check would refuse
            return False
        if step["what"] == "switchover" and self.consumers.all:
            self.last_primary = primary
            done = primary.rmctl("switchover", self.standby(step).name, "--dry-run", check=False, timeout_s=self.settle_s)
            before.warnings += f"\n{done.stderr}"
        self.happen(step)
        return True

    def set_parameter(self, value):
        primary = self.cluster.primary()
        self.must(primary, "config", "set", "--postgresql", "max_connections", value)
        wait_for("status to ask for the restart", lambda: "restart_pending" in (row["name"] for row in Sight(self.cluster).rows),
                 self.settle_s, 0.5)
        self.work.said = ""     # it has rightly warned of the restart
        self.must(primary, "restart", "--pending")

    def switch(self, old, new):
        notes = Sight(old).reports() + Sight(new).reports()
        said = self.must(old.primary(), "cluster", "demote", "--source", regions.conninfo(new.data_nodes))
        said += self.must(new.nodes[0], "cluster", "promote", "--source-end", re.search(r"--source-end (\S+)", said)[1])
        self.work.announced = notes + said if self.cluster.case["parameter"] == "yes" else ""
        return new.wait_primary()

    def switch_and_back(self, stays):
        """stays: the other side serves for so long that the operator removes what is left on this side."""
        cluster, region, consumers = self.cluster, self.cluster.region, self.consumers
        logical = consumers.names(FAILOVER, PLAIN)
        warnings = Play.must(self, cluster.primary(), "cluster", "demote", "--source", regions.conninfo(region.data_nodes),
                             "--dry-run")
        if sudden := unmentioned(logical, warnings):
            self.complain("alarm", f"the demotion leaves {some(sudden)} behind, and its dry run does not warn of that")
        primary = self.switch(cluster, region)
        self.ask("rows", judges.rows, self, primary)
        left = set(consumers.all) | ({WalReceiver.SLOT} if isinstance(cluster.archive, Streamed) else set())
        week_judges.alarm(self, cluster, self.work, left)
        week_judges.alarm(self, region, Work("demotion", announced=self.work.announced), set())
        for side in (cluster, region):
            self.follow_commands(side)
        if stays:
            self.look_for_waste(primary)
        for side in (cluster, region):
            week_judges.all_clear(self, side, "the switch to the standby cluster")
        self.work.said, self.work.accepts_losses = "", True
        primary = self.switch(region, cluster)
        if isinstance(cluster.archive, Streamed):
            self.begin_stream_anew(primary)
        if isinstance(cluster.archive, Archive):    # the guide asks for it after each promotion
            cluster.wait_settled(self.settle_s)
            cluster.archive.back_up(primary)

    def begin_stream_anew(self, primary):
        archive = self.cluster.archive
        archive.receiver.begin_anew(primary)
        archive.folder = archive.receiver.directory
        archive.restore_command = f"cp {archive.folder}/%f %p"

    def change(self, _before):
        """The restore or the upgrade, with writers of its own. A standby cluster cannot follow an upgrade, and is made anew."""
        cluster = self.cluster
        primary = judges.come_to_rest(self)
        for judge in (judges.rows, judges.one_writer):
            self.ask(judge.__name__.replace("_", "-"), judge, self, primary)
        change = changes.KINDS[cluster.case["change"]](self)
        try:
            change.run()
        except Failure as failure:
            self.complain("result", str(failure))
            self.refused[self.work.name] = str(failure)[-300:]
        self.work.said = "\n".join(answer.said for answer in change.answers)
        self.clients.stop()
        self.clients, self.receipts = Clients(cluster, 2 * GENERATION), Receipts(cluster)
        if self.work.name == "upgrade" and "upgrade" not in self.refused:
            if isinstance(cluster.archive, Streamed):
                self.begin_stream_anew(cluster.primary())
            if cluster.region:
                cluster.retire_region()
                cluster.found_region()

    def end_delay(self, _before):
        """The delayed standby catches up, as if its hour had passed, so that the last judges can compare its rows."""
        self.catching_up, self.cluster.delayed = self.cluster.delayed, None
        self.must(self.cluster.primary(), "member", "set", self.catching_up.name, "recovery_min_apply_delay", "10ms")
        self.cluster.wait_settled(self.settle_s)    # it may have an upgrade to do

    def agenda(self):
        """Each piece of work, with the function that does it."""
        case = self.cluster.case
        found = [(Work(step["what"], EVENTS[step["what"]].planned), lambda before, step=step: self.step(step, before))
                 for step in self.steps]
        if case["parameter"] == "yes":
            lower_at = next((at for at, (work, _) in enumerate(found) if work.name == "demotion"), max(len(found) - 1, 0))
            found.insert(lower_at, (Work("lowering max_connections"), lambda _: self.set_parameter(LOWERED)))
            found.insert(0, (Work("raising max_connections"), lambda _: self.set_parameter(RAISED)))
        if case["change"] != "none":
            found.insert(0 if case["change.when"] == "first" else len(found),
                         (Work(case["change"], accepts_losses=True), self.change))
        return found

    def begin(self):
        self.make_whole()
        self.follow_commands(self.cluster)  # an adopted primary may need a restart
        week_judges.copies(self)
        week_judges.all_clear(self, self.cluster, "the set-up")
        week_judges.vacuum(self, self.cluster.primary())
        self.consumers.take_leave()

    def run(self):
        self.begin()
        agenda = self.agenda()
        for work, act in agenda:
            self.do(work, act, last=work is agenda[-1][0])
        self.tell("--- the week passes")
        self.look_for_waste(self.cluster.primary())
        week_judges.delivered(self)
        if delayed := self.cluster.delayed:
            self.do(Work("the end of the delay"), self.end_delay)
            self.must(self.cluster.primary(), "member", "set", delayed.name, "recovery_min_apply_delay", "0")
            self.catching_up = None
            week_judges.copies(self)
        self.follow_commands(self.cluster)
        week_judges.all_clear(self, self.cluster, "the week")
        self.wait_ready()
        return True

    def verdicts(self):
        """Plays the case. Returns the complaints by the name of the judge."""
        if not (whole := self.ask("whole", self.run)):
            if self.complaints["whole"].startswith("rmctl"):
                self.refused[self.work.name] = self.complaints["whole"][-300:]
            for node in self.cluster.nodes:
                self.ask("whole", lambda node=node: self.tell(f"status on {node.name}: {node.status_text()}"))
        primary = self.ask("whole", judges.come_to_rest, self)
        self.consumers.stop()
        unchanged = self.cluster.case["change"] == "none"
        for judge in (judges.one_writer, judges.survivable, judges.commands, judges.unaided, judges.sessions, judges.daemons,
                      *[judges.rows] * bool(primary),
                      *(judges.equal, judges.amcheck, *[judges.restore] * unchanged) * bool(whole and primary)):
            self.ask(judge.__name__.replace("_", "-"), judge, self, primary)
        return self.complaints
