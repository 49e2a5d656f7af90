"""Lets the steps of a case happen to its cluster, each at its cue, and ends each harm again."""

import contextlib
import re
import time

import disturbing  # it adds its events  # pylint: disable=unused-import
import draws
import subscriber
from async_loss import Receipts
from clients import Clients
from disturbances import suspend
from events import AMID, EVENTS, revive
from excuses import Watch
from outages import Outage
from shell import Failure, now_us
from trial import CLAIM_S, SETTLE_S

TICK_S = 0.01
CUE_S = 4           # a cue that does not come by then is left out: the step before has had no such effect
HARM_S = 3.5        # a harm that "lasts long" ends when another node writes, or after this time
LAG_S = 0.3
HOLD_S = 3          # at most
HOLD_AFTER_US = 300_000     # after a failover has begun
VERDICT_S = 1       # failure_timeout: a silence that has just ended may still set a failover off
ADVICE_S = 20       # so long a cluster may try by itself
# What the daemons log (docs/reference/events.md).
CUES = {"fence": r"command=(fence|switchover) ", "elect": r"command=elect ", "promotion": r'pg\.action .*action="promote"',
        "rejoin": r'pg\.action .*action="(rewind|clone|start as standby)'}
# The commands of status that an operator runs without thinking twice. None gives data up.
# A restart that only activates a setting repairs nothing, and status names it on a whole cluster too.
ADVICE = re.compile(r"(?<!To activate that, run: )rmctl (node reinit n\d|restart n\d|failover start-alone)")


def tell(cluster, text):
    """Adds a line to the story of the case."""
    moment = time.time()
    with open(cluster.client.path("..", "story"), "a", encoding="utf-8") as file:
        file.write(f"{time.strftime('%H:%M:%S', time.gmtime(moment))}.{int(moment % 1 * 1000):03} {text}\n")


class Logs:
    """What the daemons write from now on."""

    def __init__(self, cluster):
        self.read = {node.host.path("daemon.log"): 0 for node in cluster.nodes}
        self.text = ""
        self.has("")
        self.text = ""

    def has(self, pattern):
        for path, size in self.read.items():
            with open(path, "rb") as file:
                file.seek(size)
                new = file.read()
            new = new[:new.rfind(b"\n") + 1]
            self.read[path] += len(new)
            self.text += new.decode(errors="replace")
        return re.search(pattern, self.text)


class Play:
    """One thread does it all: what is due later is done while it waits."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.steps = draws.steps(cluster.case)
        self.settle_s = SETTLE_S
        self.begun_us = now_us()
        self.clients = Clients(cluster)
        self.due = []           # (condition, action)
        self.harms = []         # what ends each harm that lasts until the repair
        self.calm = True        # nothing has happened since the cluster was whole
        self.outage = None      # the one that goes on
        self.outages = []
        self.thaws = []         # (node name, moment)
        self.followed = []      # what status has advised
        self.unexcused = []     # the part of that advice which no known gap explains
        self.commands = []      # those that the steps have started since the cluster was whole
        self.failed_commands = []
        self.denials = []       # of "survivable", by a whole cluster
        self.slot_complaints = []
        self.all_planned = True     # the steps since the cluster was whole
        self.replaced = set()   # the nodes that a step has cloned anew
        self.receipts = Receipts(cluster)
        self.outcomes = []      # of the commands, the restore, the drill or the upgrade
        self.watch = Watch(cluster, self.tell)
        self.amiss = ""
        self.logs = Logs(cluster)
        self.period = Logs(cluster)     # since the cluster was whole
        self.last = self.last_primary = cluster.primary()
        self.last_us = self.begun_us

    def tell(self, text):
        tell(self.cluster, text)

    def must(self, node, *words, success=(0,)):
        """Runs rmctl to its end, and returns what it has printed. Raises Failure if it fails."""
        done = node.rmctl(*words, check=False, timeout_s=3 * self.settle_s)
        said = done.stdout + done.stderr
        self.tell(f"on {node.host.name}, rmctl {' '.join(words)} has ended with {done.returncode}: {said.strip()}")
        if done.returncode not in success:
            raise Failure(f"rmctl {' '.join(words)} has ended with {done.returncode}: {' '.join(said.split())[-500:]}")
        return said

    def record(self):
        """What the ledger keeps beside the complaints."""
        return {"outages": self.outages, "followed": self.followed, "outcomes": self.outcomes, "periods": self.watch.judged}

    # --- waiting ---

    def later(self, condition, action):
        self.due.append((condition, action))

    def tick(self):
        for entry in [entry for entry in self.due if entry[0]()]:
            self.due.remove(entry)
            entry[1]()
        if self.outage and self.outage.watch(self.clients.acks()):
            self.close_outage()

    def close_outage(self):
        if self.outage:
            if not self.outage.result:
                self.outage.end(now_us(), False)
            self.outages.append(self.outage.result)
            self.tell(f"outage: {self.outage.result}")
        self.outage = None

    def until(self, condition, deadline_s, poll_s=TICK_S):
        """Returns whether the condition has come true in time."""
        end, asked = time.monotonic() + deadline_s, 0
        while True:
            self.tick()
            if time.monotonic() >= asked + poll_s:
                if condition():
                    return True
                asked = time.monotonic()
            if time.monotonic() >= end:
                return False
            time.sleep(TICK_S if self.due or poll_s == TICK_S else 4 * TICK_S)

    def pause(self, seconds):
        self.until(lambda: False, seconds, 0.05 if seconds > 1 else TICK_S)

    def wait_writes(self):
        """Until the last step has had its effect on the writers, if it has any."""
        self.until(lambda: not self.outage, SETTLE_S, 0.03)
        moved = self.last is self.last_primary and self.harms or self.logs.has(CUES["fence"])
        self.until(lambda: sum(row.sent_us > self.last_us and not (moved and row.host == self.last_primary.name)
                               for row in self.clients.acks()) >= 5, HARM_S, 0.05)

    # --- a whole cluster ---

    def is_settled(self):
        try:
            return self.cluster.settled()
        except Failure as failure:
            self.amiss = str(failure)
            return False

    def repair(self):
        """What a person does who repairs hosts and cables, and nothing else."""
        self.close_outage()
        self.until(lambda: not self.due, SETTLE_S)
        if self.harms:
            self.tell("all is repaired")
        while self.harms:
            self.harms.pop()()
        for node in self.cluster.nodes:
            revive(node)

    def is_known_gap(self, advice, said):
        """Whether the manual says that this state needs an operator: see gaps.md, and emergencies.md for two members."""
        if advice.startswith("node reinit"):    # a new primary was lost in turn
            self.period.has("")
            elections = set(re.findall(r"command=elect .* token=(\d+)", self.period.text))
            return "the WAL that it needs was removed" in said and len(elections) > 1
        return advice == "failover start-alone" and len(self.cluster.nodes) == 2

    def judge_commands(self):
        while self.commands:
            command = self.commands.pop()
            self.outcomes.append(command.outcome())
            try:
                command.check()
            except Failure as failure:
                self.failed_commands.append(str(failure))

    def follow_advice(self):
        for node in self.cluster.nodes:
            said = node.status_text()
            for advice in set(ADVICE.findall(said)) - set(self.followed):
                self.followed.append(advice)
                if not self.is_known_gap(advice, said):
                    self.unexcused.append(f"the cluster has needed 'rmctl {advice}': {said}")
                self.tell(f"status on {node.name} advises: rmctl {advice}")
                self.tell(node.rmctl(*advice.split(), check=False, timeout_s=2 * SETTLE_S).stderr.strip())

    def make_whole(self):
        """Raises Failure if the cluster does not become whole, by itself or by what status advises."""
        self.clients.rest()
        self.repair()
        if not self.calm:
            self.pause(VERDICT_S)
        self.until(lambda: all(command.process.poll() is not None for command in self.commands), self.settle_s, 0.05)
        if not self.until(self.is_settled, min(ADVICE_S, self.settle_s), 0.2):
            self.follow_advice()
            if not self.until(self.is_settled, self.settle_s - ADVICE_S, 1):
                raise Failure(f"not whole {self.settle_s} s after the repair: {self.amiss}")
        self.clients.wake()
        moment = now_us()
        for writer in self.clients.remote:
            if not self.until(lambda writer=writer: any(row.sent_us > moment for row in writer.acks()), self.settle_s, 0.05):
                raise Failure(f"the cluster looks whole, but {writer.name} gets no commit through")
        self.clients.rest()
        self.calm = True
        self.tell("the cluster is whole")
        self.period = Logs(self.cluster)
        self.watch.conclude()
        self.judge_commands()
        if self.cluster.subscription:
            try:
                subscriber.look_after(self)
            except Failure as failure:
                self.slot_complaints.append(str(failure))
        self.all_planned = True

    def estimates(self):
        return (self.cluster.status() or {}).get("survivable") or {}

    def may_reboot(self, node):
        return node.rmctl("status", "--survivable", check=False).returncode == 0

    def wait_ready(self):
        """A cluster that can survive a loss must say so. The next step does not wait for the copy of a subscriber's slot."""
        has_slots = self.cluster.subscription or draws.has_logical_slots(self.cluster.case)

        def is_ready():
            said = self.estimates()
            return said.get("one_more_failure") or has_slots and "still copying" in (said.get("why") or "")
        if draws.survives_a_loss(self.cluster.case) and not self.until(is_ready, min(CLAIM_S, self.settle_s), 0.2):
            self.denials.append(f"the cluster is whole, but one more failure is not survivable: {self.estimates().get('why')}")

    # --- a step ---

    def standby(self, step):
        standbys = [node for node in self.cluster.data_nodes if node is not self.last_primary]
        return standbys[int(step["which"]) % len(standbys)]

    def wait_cue(self, step):
        when = step["when"]
        if when in ("whole", "writes", "rejoin") and not self.calm:
            self.wait_writes()
        if when == "whole":
            self.make_whole()
            self.wait_ready()
        elif when == "rejoin":
            self.logs = Logs(self.cluster)
            harmed = bool(self.harms)
            self.repair()
            self.until(lambda: self.logs.has(CUES[when]), CUE_S if harmed else 0.5)
        elif when in CUES:
            self.until(lambda: self.logs.has(CUES[when]), CUE_S if self.last is self.last_primary else 0.5)
        self.pause(int(step["after_ms"]) / 1000)

    def hold(self, step):
        """A part of a standby stands still until a failover has begun, so that it reports after the others."""
        node, part = self.standby(step), step["hold"]
        pids = {"postmaster": [node.postmaster()], "daemon": [node.daemon.pid] * node.daemon_runs()}.get(part)
        go_on = suspend(node.processes(part) if pids is None else pids)
        self.tell(f"the {part} of {node.name} is held")
        self.watch.note(f"a held {part}", "standby", node)
        logs, last_us = Logs(self.cluster), now_us() + HOLD_S * 1_000_000

        def release_soon():
            moment = min(now_us() + HOLD_AFTER_US, last_us)
            self.later(lambda: now_us() >= moment, go_on)
        self.later(lambda: logs.has(CUES["fence"]) or now_us() >= last_us, release_soon)

    def choose(self, step):
        self.last_primary = self.cluster.primary() or self.last_primary
        return {"primary": lambda: self.last_primary, "standby": lambda: self.standby(step), "last": lambda: self.last,
                "leader": lambda: self.cluster.leader() or self.last}[step["who"]]()

    def expect_outage(self, step, node):
        """Status estimates the loss of the primary alone, from a cluster as it is now, for as long as a failover takes."""
        key = EVENTS[step["what"]].estimate
        if key and self.calm and node is self.last_primary and step["hold"] == "nothing" and step["lasts_ms"] == "long":
            if (estimate_ms := self.estimates().get(key) or 0) or draws.survives_a_loss(self.cluster.case):
                return Outage(step, node, estimate_ms)
        return None

    def lead_up(self, step):
        """What goes on when the event comes. Returns what has to follow the event."""
        afterwards = []
        if step["tool"] == "yes":
            self.tell("the configuration tool runs")
            EVENTS["config-tool"](self, self.last_primary, step)
        with contextlib.suppress(Failure):  # there may be no primary now
            afterwards.append(AMID[step["amid"]](self.last_primary))
        if step["lag"] == "yes":
            self.tell("the standbys fall behind")
            afterwards.append(suspend(self.last_primary.processes("walsender")))
            self.pause(LAG_S)
        return filter(None, afterwards)

    def happen(self, step):
        self.wait_cue(step)
        for command in self.commands:   # this event may cut it off, or undo its effect
            command.effect = None
        node = self.choose(step)
        self.close_outage()
        outage, event = self.expect_outage(step, node), EVENTS[step["what"]]
        self.all_planned = self.all_planned and event.planned
        if self.calm and not (event.harm == "end" and node is self.last_primary):
            self.watch.begin(self.last_primary)
        if step["what"] in draws.DISTURBANCES:
            self.tell(f"step {step['number']}: {step['what']} begins")
            self.clients.watch_servers()
            self.clients.rest()
        self.logs = Logs(self.cluster)
        if event.before:
            event.before(self, node)
        afterwards = self.lead_up(step)
        if step["hold"] != "nothing":
            self.hold(step)
        if outage:
            outage.begin()
        note_end = self.watch.note(step["what"], event.harm, node)
        undo = event(self, node, step)
        note_end()
        self.outage, self.last, self.last_us, self.calm = outage, node, now_us(), False
        self.tell(f"step {step['number']}: {step['what']} on {node.name}, amid {step['amid']}; "
                  f"the primary is {self.last_primary.name}")
        for action in afterwards:
            action()
        self.clients.watch_servers()
        if undo and step["lasts_ms"] == "long":
            self.harms.append(lambda: (undo(), note_end()))
        elif undo:
            end_us = self.last_us + int(step["lasts_ms"]) * 1000
            self.later(lambda: now_us() >= end_us, lambda: (undo(), note_end()))

    def run(self):
        """Raises Failure if the cluster does not become whole."""
        self.clients.main.wait_acks(5)
        for step in self.steps:
            self.happen(step)
        self.wait_writes()
        self.make_whole()
        self.wait_ready()
