"""Plays a case with one fault that is never repaired, and judges it by what clients and an operator see."""

import contextlib
import re
import shlex
import signal
import subprocess
import time

import draws
import judges
from acks import overlap_us
from async_loss import check_timeline
from commands import Command
from injectors import lose_host
from lasting_faults import FAULTS
from observers import ACCEPTS, DENIAL_S, GAP_S, STILL_COMMIT, Observers, ask_status, first_sentence, runs
from play import tell
from shell import Failure, now_us, wait_for
from trial import CLAIM_S

LIMIT_S = 90        # from a fault until new clients keep committing, including the operator's commands
WATCH_S = 35        # at least so long after the fault, because its effect may come only after stall_timeout
STEADY_S = 8        # so long new clients must have kept committing
OPERATOR_S = 25     # the operator acts after an outage of this length, or sooner if status asks for it
ASKED_S = 6
POLL_S = 0.5
CLAIM_LOOKS = 2
# The commands that end an outage. Status also names others, which only inform or which repair the fault.
REMEDY = re.compile(r"(?:run on (\w+): )?rmctl (standby promote|failover accept-loss|switchover(?: --to=\w+)?"
                    r"|config set durability \w+)")
REFERRAL = re.compile(r"run on (\w+): rmctl status")
CONFIRMATION = re.compile(r"rmctl ([a-z -]+ --confirm=[\w-]+)")


class Lasting:
    """Each judge is a method that raises Failure."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.case = cluster.case
        self.limit_s, self.watch_s, self.claim_s = LIMIT_S, WATCH_S, CLAIM_S
        self.victim = self.second = None    # of the fault, and of the one more failure
        self.followed, self.outcomes = [], []
        self.outage_s = None
        self.clients = Observers(cluster, self.case["lasting.pool"] == "yes", self.tell)

    def tell(self, text):
        with contextlib.suppress(FileNotFoundError):    # an observer has outlived the directory
            tell(self.cluster, text)

    def record(self):
        return {"followed": self.followed, "outcomes": self.outcomes, "lasting_outage_s": self.outage_s}

    def serving(self):
        """The node that has acknowledged the latest commit."""
        return self.cluster.node(max(self.clients.acks(), key=lambda row: row.sent_us).host)

    def choose(self, role):
        standbys = sorted((node for node in self.cluster.others(self.serving()) if node.is_data),
                          key=lambda node: node is self.victim)
        chosen = {"primary": self.serving, "standby": lambda: standbys[0], "witness": lambda: self.cluster.witnesses[0],
                  "leader": self.cluster.leader}[role]()
        return chosen if chosen not in (None, self.victim) else self.serving()

    @property
    def console(self):
        """The healthy member on which the operator works: a data node, if one is left."""
        return self.cluster.others(self.victim, self.second)[0]

    # --- the operator ---

    def operators_rules(self):
        """The documented rules that leave this outage to the operator, each with the commands that it explains."""
        case, replace = self.case, ("standby promote", "switchover", "failover accept-loss")
        on_link = FAULTS[case["lasting"]].on == "link"
        if case["lasting.failover"] != "automatic" and (self.victim is self.serving() or on_link):
            yield "no standby may be elected", replace
        if case["lasting"] == "new-remote-connections-refused" and self.victim is self.serving():
            yield "a firewall may still admit clients", replace
        if case["durability"] == "strict" and self.victim.is_data and (case["nodes"] == "2" or on_link):
            yield "strict durability lacks a standby", ("config set durability",)
        if self.victim is self.serving() and any(now_us() - last < GAP_S * 1e6 and last - first > GAP_S * 1e6
                                                 for first, last in runs(self.clients.pooled)):
            yield "open sessions still commit", replace
        if self.victim is self.serving() and case["durability"] == "async" and self.victim.disk and \
                not self.clients.looks[self.victim][-1].text:
            yield "the lag behind a primary whose daemon waits for its disk is unknown", replace

    def paste(self, node, line):
        self.tell(f"the operator runs on {node.name}: rmctl {line}")
        command = Command(node, shlex.split(line), None)
        with contextlib.suppress(subprocess.TimeoutExpired):
            command.process.wait(self.limit_s)
        said = " ".join(command.output().split())
        self.tell(f"exit status {command.process.returncode}: {said}")
        if "--confirm" not in line and (again := CONFIRMATION.search(said)):
            self.outcomes.append("a confirmation code was needed")
            self.paste(node, again[1])
        elif command.process.returncode != 0:
            raise Failure(f"status has named 'rmctl {line}', which ends with {command.process.returncode} on {node.name}: {said}")

    def operate(self, outage_s):
        """Runs the command that status prints, if a rule leaves the outage to the operator. Returns whether it has."""
        rules = list(self.operators_rules()) if outage_s >= ASKED_S else []
        referral = REFERRAL.search(self.clients.looks[self.console][-1].text)
        console = self.cluster.node(referral[1]) if referral else self.console
        if not rules or not REMEDY.search(self.clients.looks[console][-1].text):
            return False
        wait = ((console.status() or {}).get("waits") or [{}])[0]
        if outage_s < OPERATOR_S and not wait.get("needs_operator"):
            return False
        said = ask_status(console)    # the last look may be older than the request for an operator
        for host, line in REMEDY.findall(said.partition("Waiting:")[2]) or REMEDY.findall(said):
            rule = next((rule for rule, commands in rules if line.startswith(commands)), None)
            if rule and line not in self.followed:
                self.followed.append(line)
                self.outcomes.append(f"left to the operator, because {rule}")
                self.paste(self.cluster.node(host) or console, line)
                return True
        return False

    def wait_commits(self, watch_s, operator):
        """Waits until new clients keep committing, and for watch_s at least. Returns after how many seconds they began to."""
        begun_us = acted_us = now_us()
        while True:
            time.sleep(POLL_S)
            moment = now_us()
            periods = runs(row for row in self.clients.new if row.sent_us > begun_us)
            steady = [period for period in periods if period[1] - period[0] >= STEADY_S * 1e6]
            current = periods[-1] if periods and moment - periods[-1][1] <= GAP_S * 1e6 else None
            if (current[0] if current else moment) - begun_us > self.limit_s * 1e6:
                raise Failure(f"new clients do not keep committing within {self.limit_s} s: {self.clients.errors}; "
                              f"{self.console.name} says: {ask_status(self.console)}")
            if current in steady and current[1] - begun_us >= watch_s * 1e6:
                return round((current[0] - begun_us) / 1e6, 1)
            if operator and not current and self.operate((moment - max([acted_us, *(last for _, last in steady)])) / 1e6):
                acted_us = now_us()

    # --- the judges ---

    def healthy(self):
        """Before the fault, each member of a cluster that can survive a loss says so."""
        wait_for("the first commit", lambda: self.clients.new and all(self.clients.looks.values()), CLAIM_S)
        if draws.survives_a_loss(self.case):
            wait_for('each member of the healthy cluster to say "survivable"',
                     lambda: all(self.clients.says_survivable(node, 1) for node in self.cluster.nodes), self.claim_s, POLL_S)
        else:
            wait_for("three voters", lambda: len(self.cluster.status()["raft"]["voters"]) >= 3, CLAIM_S, POLL_S)

    def strike(self):
        time.sleep(int(self.case["lasting.after_ms"]) / 1000)
        self.victim = self.choose(self.case["lasting.who"])
        self.tell(f"THE FAULT: {self.case['lasting']} on {self.victim.name}")
        FAULTS[self.case["lasting"]].strike(self.victim)
        if self.case["lasting.setting"] == "yes":   # it may be refused; it only gives the voters an entry to store
            Command(self.console, ["config", "set", "maximum_lag_on_failover", "2MB"], None)

    def commit(self):
        """New clients commit again within the limit."""
        before = self.serving()
        self.outage_s = self.wait_commits(self.watch_s, operator=True)
        self.outcomes.append(f"the primary was {'kept' if self.serving() is before else 'replaced'}")

    def shown(self):
        """While clients commit, /primary leads to their server, and at least one member names that server."""
        def agree():
            serving, last = self.serving(), {node: looks[-1] for node, looks in self.clients.looks.items()}
            named = {found[1] for look in last.values() if (found := ACCEPTS.match(look.text) or STILL_COMMIT.match(look.text))}
            if [node for node, look in last.items() if look.http == 200] != [serving] or named != {serving.name}:
                raise Failure("; ".join(f"{node.name}: {look.http}, {first_sentence(look.text)}" for node, look in last.items()))
            return True
        wait_for(f"status and /primary to show that clients commit on {self.serving().name}", agree, DENIAL_S, POLL_S)

    def survivable(self):
        """If any member says that one more failure is survivable, clients commit after it, without an operator."""
        claiming = [node.name for node in self.cluster.nodes if self.clients.says_survivable(node, CLAIM_LOOKS)]
        if not claiming:
            return
        self.second = second = self.choose(self.case["lasting.second"])
        self.tell(f"ONE MORE FAILURE: the host of {second.name} is lost")
        lose_host(second.host)
        try:
            self.wait_commits(0, operator=False)
        except Failure as failure:
            raise Failure(f'{", ".join(claiming)} said "survivable", but after the loss of {second.name}, {failure}') from failure
        self.outcomes.append("one more failure was survived")

    def status(self):
        """The first line of status has not contradicted the clients."""
        if found := list(self.clients.contradictions(self.clients.status_claim)):
            raise Failure("; ".join(found))

    def http(self):
        """/primary has not contradicted the clients."""
        claims = (self.clients.http_claim, self.clients.http_exclusion)
        if found := [text for claim in claims for text in self.clients.contradictions(claim)]:
            raise Failure("; ".join(found))

    def rows(self):
        """Each acknowledged row is on the last primary. With async, a replaced primary may lose its last ones."""
        acks, primary = self.clients.acks(), self.serving()
        stored = judges.ids_on(primary)
        lost = sorted(row for row in acks if row.id not in stored)
        for timeline in {row.timeline for row in lost}:
            gone = [row for row in lost if row.timeline == timeline]
            if self.case["durability"] != "async" or gone[0].host == primary.name:
                raise Failure(f"{len(gone)} rows that {gone[0].host} acknowledged are not on {primary.name}: {gone[0]}")
            check_timeline(sorted(row for row in acks if row.timeline == timeline), gone, None, 0)

    def one_writer(self):
        certain, _, witness = overlap_us(self.clients.acks())
        if certain:
            raise Failure(witness)

    def daemons(self):
        """No daemon has crashed. The victim's may exit with an error."""
        for node in self.cluster.nodes:
            status = node.daemon.poll()
            if status not in (None, 0, -signal.SIGKILL) and (status < 0 or node is not self.victim):
                raise Failure(f"the daemon of {node.name} has ended with {status}")

    def verdicts(self):
        """Plays the case. Returns the complaints by the name of the judge."""
        found = {}

        def passes(judge):
            try:
                judge()
            except Failure as failure:
                found[judge.__name__.replace("_", "-")] = str(failure)
                return False
            return True
        if passes(self.healthy):
            self.strike()
            if passes(self.commit):
                passes(self.shown)
                if passes(self.survivable):
                    passes(self.rows)
        self.clients.stop()
        for judge in (self.status, self.http, self.one_writer, self.daemons):
            passes(judge)
        for node, looks in self.clients.looks.items():
            self.tell(f"at the end, {node.name} answers {looks[-1].http}: {looks[-1].text}")
        return found
