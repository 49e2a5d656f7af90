"""Plays a case with `week`: an operator does one piece of work at a time, and looks after the cluster in between.

After each piece, the operator reads status, runs the commands that it prints, and creates lost slots again.
Nothing else cleans up. untidy.py has the states in which the work begins, and week_judges.py what must hold.
"""

import dataclasses
import re

import changes
import draws
import judges
import new_tables
import regions
import untidy
import week_judges
from async_loss import Receipts
from backups import Archive, Streamed
from clients import GENERATION, Clients
from consumers import FAILOVER, PLAIN, SUBSCRIBED, Consumers, usable_on
from events import EVENTS, SKIPPED_NODE
from lived.neighbours import WalReceiver
from play import Play
from shell import Failure, wait_for
from sight import Sight, key_of, slots_in, some, unmentioned
from week_judges import Before, remedy_of, removal_of

SETTLE_S = 120      # a rolling restart waits for the copies of slots
RAISED, LOWERED = "150", "50"    # the clusters begin with 60
END_OF_DELAY = "the end of the delay"
STRAY_S = 3        # so long a consumer reads from a former primary before the operator notices it
LOST = ("slot_lost", "slot_left_behind")
MOVES = re.compile("rmctl (switchover|restart|node reinit)")


@dataclasses.dataclass
class Work:
    name: str
    planned: bool = True
    accepts_losses: bool = False    # the operator has confirmed what the command gives up
    said: str = ""                  # by its commands
    announced: str = ""             # by status and the commands of a planned switch, which may pass a parameter on
    down: object = None             # the node that was off meanwhile
    stuck: frozenset = frozenset()  # the slots whose consumers did not answer meanwhile
    lingers: bool = True            # status had not recovered when the cluster was whole again


class Week(Play):
    def __init__(self, cluster):
        super().__init__(cluster)
        self.settle_s = SETTLE_S
        self.limits_s = dict(week_judges.LIMITS_S)
        self.consumers = Consumers(cluster)
        self.complaints = {}
        self.tables = new_tables.NewTables(self) if cluster.case["new_table"] != "no" else None
        self.harmed = set()     # the slots of which status may still speak, because the operator has put its advice off
        self.puts_off = False
        self.given_up = set()
        self.pasted = set()     # the names of the problems whose commands have run
        self.ran = []           # [operation, major version, states], once it has had its effect and the judges have looked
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

    def may_reboot(self, node):
        """The check for scripts fails for any problem. A person who knows of one goes by "One more failure"."""
        if self.cluster.down or self.cluster.case["leftovers"] == "yes":
            return self.estimates().get("one_more_failure")
        return super().may_reboot(node)

    def must(self, node, *words, success=(0,)):
        said = super().must(node, *words, success=success)
        self.work.said += said
        return said

    def judge_commands(self):
        for command in self.commands:
            self.tell(f"{command.outcome()}: {command.output().strip()}")
            self.work.said += command.output()
            if command.process.poll() != command.success:
                self.refused[self.work.name] = " ".join(command.output().split())[-300:]
        super().judge_commands()

    # --- looking after the cluster ---

    def remedy(self, row):
        """If status makes its advice depend on the state of a subscriber's table, the operator looks that up."""
        if "srsubstate" in row["text"] and not (self.tables and slots_in(row["text"]) & self.tables.catching_up()):
            return removal_of(row)
        return remedy_of(row)

    def next_commands(self, rows):
        """The commands for the problems that have the first one's name. After one that moves servers, status is read again."""
        row = rows[0]
        if row["name"] == "slot_on_standby" and row["name"] in self.pasted:     # each switchover would ask for one back
            return [(each, removal_of(each)) for each in rows if each["name"] == row["name"]]
        if row["name"] in LOST or MOVES.match(self.remedy(row)):
            return [(row, self.remedy(row))]
        return [(each, self.remedy(each)) for each in rows if each["name"] == row["name"]]

    def can_wait(self, row):
        """Whether the operator leaves a problem for later. That of a subscriber stops an application, so it cannot wait."""
        if self.cluster.down and self.cluster.down.number in (row["node_id"], row["run_on"]):
            return True
        return self.puts_off and "slot" in row["name"] and not re.search(SUBSCRIBED, row["text"])

    def follow_commands(self, cluster, wanted=lambda row: True):
        """Runs the command of each problem. Of the reports of lost slots, one is enough: the others end with the new slots.

        A slot that was created and dropped between two looks of raftmgrd has no successor, so its report needs the command.
        """
        tried = set()
        while rows := [row for row in Sight(cluster).rows
                       if (row["name"] not in self.pasted or not slots_in(row["text"]) & set(self.consumers.all)
                        if row["name"] in LOST else
                        row["severity"] != "note" or row["name"] in week_judges.FOLLOWED_NOTES) and
                       self.remedy(row) and wanted(row) and not self.can_wait(row) and
                       key_of(row) not in tried | self.given_up]:
            commands = self.next_commands(rows)
            tried |= {key_of(row) for row, _ in commands}
            week_judges.advice(self, cluster, commands)
            if cluster is self.cluster and cluster.primary() and MOVES.match(commands[0][1]):
                self.calm = False
                self.make_whole()

    def renew_slots(self):
        """Creates the lost slots again, and lets tenants come and go."""
        consumers, primary = self.consumers, self.cluster.primary()
        for stray in consumers.strays(primary):
            if stray.name in usable_on(stray.only_on):
                self.until(lambda stray=stray: stray.session, STRAY_S, 0.1)
                self.pause(STRAY_S)
            self.tell(f"{stray.name} knows only {stray.only_on.name}, and gets a failover slot")
            consumers.convert(primary, stray)
        consumers.readmit(primary)
        consumers.create(primary, set(consumers.all) - usable_on(primary) | consumers.outdated(primary))
        consumers.turn_over(primary)

    def look_after_subscriber(self, told):
        """told: the slots that status has called doubtful, or lost and has not brought back. The operator knows of no others."""
        tables = self.tables
        if told & ({new_tables.SLOT} | tables.catching_up()):
            tables.resynchronize()
        new_tables.subscriber(self)
        tables.forget_table()

    def review(self, before):
        cluster, consumers, work = self.cluster, self.consumers, self.work
        harmed = week_judges.losses(self, work, before)
        told = set()
        if self.tables:
            told = harmed - unmentioned(harmed & before.needed, f"{Sight(cluster).reports()}\n{work.said}")
            harmed |= self.tables.slots() - usable_on(cluster.primary())
            self.tables.release()
        untidy.bring_back(self)
        doubted = set()
        if not work.planned and cluster.durability == "async":  # the new primary may lack what they have received
            doubted = {name for row in Sight(cluster).problems if row["name"] == "slot_consumer_ahead"
                       for name in slots_in(row["text"])}
            consumers.create(cluster.primary(), doubted & set(consumers.all))
        if not work.planned and isinstance(cluster.archive, Archive):
            self.ask("restore", cluster.archive.catch_up, cluster.primary())
        self.harmed |= harmed | doubted
        week_judges.alarm(self, cluster, work, self.harmed)
        self.follow_commands(cluster)
        if self.tables:
            self.look_after_subscriber(told - usable_on(cluster.primary()) | doubted)
        self.renew_slots()
        week_judges.horizon(self)
        if not self.puts_off:
            week_judges.left_behind(self)
            week_judges.copies(self)
            self.follow_commands(cluster)
            week_judges.all_clear(self, cluster, work.name)
            self.harmed = set()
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
        states = untidy.prepare(self) if work.name != END_OF_DELAY else []
        self.work, before, major = work, Before(self), self.cluster.major
        work.down, self.puts_off = self.cluster.down, self.cluster.case["leftovers"] == "yes" and not last
        work.stuck = frozenset(self.tables.slots() if self.tables and self.tables.slot in self.tables.needed else ())
        self.tell(f"--- {work.name}")
        failures = len(self.failed_commands)
        is_done = act(before) is not False
        self.calm = False
        self.make_whole()
        sight = Sight(self.cluster)     # a command waits only 2 s for status, which a busy machine may exceed
        work.lingers = bool(sight.problems) or not sight.status["survivable"]["one_more_failure"]
        self.review(before)
        if is_done and failures == len(self.failed_commands) and work.name not in self.refused:
            self.ran.append([work.name, major, states])

    # --- the work ---

    def step(self, step, before):
        primary = before.primary
        if step["what"] == "reboot" and self.complaints and not self.until(lambda: self.may_reboot(primary), self.settle_s, 1):
            return False
        if step["what"] == "switchover" and (self.consumers.all or self.tables):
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
        self.must(primary, "restart", "--pending", success=(0, SKIPPED_NODE) if self.cluster.down else (0,))

    def switch(self, old, new):
        hosts = new.data_nodes + [new.down] * bool(new.down)
        notes = Sight(old).reports() + Sight(new).reports()
        said = self.must(old.primary(), "cluster", "demote", "--source", regions.conninfo(hosts), "--accept", "unlogged")
        said += self.must(new.nodes[0], "cluster", "promote", "--source-end", re.search(r"--source-end (\S+)", said)[1])
        self.work.announced = notes + said if self.cluster.case["parameter"] == "yes" else ""
        return new.wait_primary()

    def switch_and_back(self, stays):
        """stays: the other side serves for so long that the operator removes what is left on this side."""
        cluster, region, consumers = self.cluster, self.cluster.region, self.consumers
        logical = consumers.names(FAILOVER, PLAIN) | (self.tables.needed if self.tables else set())
        warnings = Play.must(self, cluster.primary(), "cluster", "demote", "--source", regions.conninfo(region.data_nodes),
                             "--dry-run")
        if sudden := unmentioned(logical, warnings):
            self.complain("alarm", f"the demotion leaves {some(sudden)} behind, and its dry run does not warn of that")
        primary = self.switch(cluster, region)
        self.ask("rows", judges.rows, self, primary)
        left = set(consumers.all) | ({WalReceiver.SLOT} if isinstance(cluster.archive, Streamed) else set())
        left |= self.harmed | (self.tables.slots() if self.tables else set())
        week_judges.alarm(self, cluster, self.work, left)
        week_judges.alarm(self, region, Work("demotion", announced=self.work.announced), set())
        for side in (cluster, region):
            self.follow_commands(side)
        is_tidy = not (self.puts_off or cluster.down)
        if stays and is_tidy:
            self.look_for_waste(primary)
        for side in (cluster, region) if is_tidy else (region,):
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
        if cluster.down:    # the new writers and the new standby cluster must know it
            cluster.regain()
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
        def piece(what):
            if not isinstance(what, str):
                return Work(what["what"], EVENTS[what["what"]].planned), lambda before: self.step(what, before)
            if what in changes.KINDS:
                return Work(what, accepts_losses=True), self.change
            return Work(f"{what} max_connections"), lambda _: self.set_parameter(RAISED if what == "raising" else LOWERED)
        return [piece(what) for what in draws.agenda(self.cluster.case)]

    def begin(self):
        self.make_whole()
        self.follow_commands(self.cluster)  # an adopted primary may need a restart
        week_judges.copies(self)
        if self.cluster.case["previous_release"] == "yes":
            untidy.upgrade_raftmgr(self)
            self.follow_commands(self.cluster)
        week_judges.all_clear(self, self.cluster, "the set-up")
        if not week_judges.feedback_s(self):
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
            self.do(Work(END_OF_DELAY), self.end_delay, last=True)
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
