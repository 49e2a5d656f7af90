"""The verdict on a cell of the damage matrix. It acts as an operator who does only what raftmgr says."""

import re
import shlex
import signal
import time

from commands import Command
from helpers.emergencies import told
from play import tell
from session import Session
from shell import Failure

POLL_S = 0.2
RESTART_S = 1       # RestartSec of the daemon's unit
ADVICE_S = 2        # advice must stand so long, because some of it is given in passing states too
LATE_S = 8          # a host that status names comes back after this time, even if status does not ask for an operator
LIMIT_S = 30        # without a new remedy
REGISTER_S = 15     # a member that is not admitted anew learns the reason only at the end of this time limit
TRIES = 3           # of one command
COMMIT = "SELECT pg_logical_emit_message(true, 'soak', 'a commit') WHERE NOT pg_is_in_recovery()"
# The two forms in which a text advises a command (src/base/advice.h).
ADVISED = re.compile(r'"rmctl ([^"]+)"|[Rr]un(?: on \w+)?: rmctl (.+)$', re.M)
# The commands that repair a node and give up no commit.
REPAIRS = re.compile(r"node reinit (?!.*--cancel)|(standby|witness) register --force|restart \w|member invite --replace")
# The refusals that ask for the same command again. The second comes if the previous cell has just let this node join.
REPEAT = re.compile(r"then repeat this command|if you have just restarted this one, try again")


class Loss(Failure):
    judge = "rows"


class Verdict:
    """rows: the ids of all acknowledged rows."""

    def __init__(self, cluster, rows):
        self.cluster, self.rows = cluster, rows
        self.victim = self.damage = None
        self.may_spread = False     # the primary has gone on running with damaged WAL
        self.limit_s = LIMIT_S
        self.followed = []
        self.ending = None      # of a cell that does not lead to a whole cluster
        self.waited = False     # the cluster accepted no writes until the missing host was back
        self.command = None     # the one that runs
        self.since = {}         # when each present condition was first seen
        self.last_words = {}    # of each daemon that refuses to start
        self.refusal = ""       # of the last command
        self.invitation = None
        self.sessions = {}      # they stay open, because a login costs more than all else in a round

    def outcome(self):
        if self.ending:
            return f"mistakes after which {self.ending}"
        return f"cells that {'waited for a host' if self.waited else 'went on'}, and became whole " + \
            ("by a repair that raftmgr named" if self.followed else "by themselves")

    def has_lasted(self, name, holds, seconds):
        if not holds:
            self.since.pop(name, None)
        return holds and time.monotonic() - self.since.setdefault(name, time.monotonic()) >= seconds

    # --- observing ---

    def session(self, node):
        if node not in self.sessions:
            self.sessions[node] = Session(node, timeout_s=1)
        return self.sessions[node]

    def check_rows(self, node):
        stored = self.session(node).sql("SELECT id FROM live_rows")
        if lost := set(self.rows) - {int(number) for number, in stored}:
            raise Loss(f"{node.name} lacks {len(lost)} of {len(self.rows)} acknowledged rows, from {min(lost)} on")

    def serving_node(self):
        """The node on which a client can commit, or None. Raises Loss if it lacks a row."""
        found = None
        for node in self.cluster.data_nodes:
            try:
                if self.session(node).sql(COMMIT):
                    self.check_rows(node)
                    found = node
            except Loss:
                raise
            except Failure:
                if node in self.sessions:
                    self.sessions.pop(node).close()
        return found

    def find_defect(self, statuses):
        """Why the cluster is not whole, or None."""
        for node, status in statuses.items():
            if not status or not (status["survivable"] or {}).get("one_more_failure"):
                return f"{node.name} does not call one more failure survivable"
        try:
            self.cluster.settled()
            for node in self.cluster.data_nodes:
                self.check_rows(node)
        except Failure as failure:
            return str(failure)
        return None

    def texts(self, statuses):
        """All that status, the daemons that refuse to start, and the last command say about problems."""
        found = [self.refusal, *self.last_words.values()]
        for status in filter(None, statuses.values()):
            operation = status["operation"] or {}
            found += [status["waiting_for"], *(status["problems"] or ()), operation.get("waiting_for"), *operation.get("why", ()),
                      (status["survivable"] or {}).get("why")]
            found += [f"{member['node_name']}: {text}" for member in status["members"] or () for text in member["problems"]]
        return "\n".join(dict.fromkeys(filter(None, found)))

    # --- acting ---

    def restart_daemons(self, statuses):
        """Does the work of the service manager."""
        for node, status in statuses.items():
            if status:
                self.last_words.pop(node, None)
            if self.has_lasted(node, not node.daemon_runs(), RESTART_S):
                if node.daemon.returncode < 0 and node.daemon.returncode not in (-signal.SIGKILL, -signal.SIGTERM):
                    raise Failure(f"the daemon of {node.name} has crashed: {node.log_tail(3)}")
                self.last_words[node] = node.log_tail(1).replace('\\"', '"').strip()
                del self.since[node]
                node.start_daemon()

    def start(self, node, words):
        tell(self.cluster, f"{node.name}: rmctl {' '.join(words)}")
        self.command = Command(node, words, None, self.invitation if "--join" in words else None)
        return self.command

    def command_runs(self):
        if self.command and self.command.process.poll() is not None:
            self.command.check()
            said = self.command.output()
            tell(self.cluster, f"{self.command.outcome()}: {said}")
            # rmctl prints an advised command on a line of its own.
            self.refusal = re.sub(r"(?m)^ +(rmctl .*)$", r'"\1"', said) if self.command.process.returncode else ""
            if REPEAT.search(said):
                self.refusal += f'"rmctl {self.followed[-1]}"'
            self.command = None
        return bool(self.command)

    def repairs_in(self, said):
        """The advised commands that concern the damaged node. A node that the damage cannot reach must not need any."""
        foreign = {node.name for node in self.cluster.others(self.victim) if not self.may_spread}
        foreign.add("witness" if self.victim.is_data else "standby")
        return [advice for match in ADVISED.finditer(said) if REPAIRS.match(advice := match[1] or match[2]) and
                not foreign & set(advice.split()) and self.followed.count(advice) < TRIES]

    def repair(self, said, serving):
        """Follows one piece of advice. Returns whether there was one."""
        advised = REPEAT.search(self.refusal) and self.repairs_in(self.refusal) or self.repairs_in(said)
        # A message that names the file and the refused permission, or its chmod, needs no command of rmctl.
        name = self.damage.path.rpartition("/")[2]
        denied = self.damage.how == "unreadable" and "chmod" not in self.followed and \
            re.search(rf"{re.escape(name)}\b.*[Pp]ermission|chmod u\+rwx {re.escape(self.damage.path)}$", said, re.M)
        if self.refusal and not self.victim.status():    # the command has asked for a running daemon
            advised = []
        if not serving:    # a clone needs a primary, so a refused one is repeated only after the failover
            advised = [advice for advice in advised if "reinit" not in advice or advice not in self.followed]
        if not self.has_lasted("advice", advised or denied, 0 if self.last_words or self.refusal else ADVICE_S):
            return False
        del self.since["advice"]
        tell(self.cluster, f"raftmgr says: {said}")
        advice = "chmod" if denied else min(advised, key=lambda one: (self.followed.count(one), "reinit" in one))
        self.followed.append(advice)
        self.last_words.clear()
        if denied:
            self.damage.undo()
        elif advice.startswith("member invite"):
            self.invitation = self.cluster.others(self.victim)[0].rmctl(*shlex.split(advice)).stdout
        else:
            self.start(self.victim, [*shlex.split(advice), *[f"--timeout={REGISTER_S}"] * ("register" in advice)])
        return True

    def accept_loss(self, statuses):
        """A running primary can send its damage to the standby. Only then may the operator have to choose a damaged node.

        The rows of the cell precede that WAL, so they must still be there. Returns whether the command has run.
        """
        said, asked = self.texts(statuses), self.cluster.others(self.victim)[0]
        spread = self.may_spread and "rmctl failover accept-loss" in said and \
            re.search(rf"^{asked.name}: its WAL is damaged", said, re.M)
        if not self.has_lasted("spread", spread, ADVICE_S) or self.followed.count("failover accept-loss") >= TRIES:
            return False
        del self.since["spread"]
        tell(self.cluster, f"the loss is accepted: {said}")
        self.followed.append("failover accept-loss")
        if shown := told(asked, "accept-loss", check=False):
            told(asked, "accept-loss", f"--confirm={shown['confirm']}", check=False)
        return True

    def waits_for(self, late, statuses):
        """Whether status names the missing host, and the cluster has had its chance to go on without it."""
        stuck = any((status["operation"] or {}).get("needs_operator") for status in statuses.values() if status)
        named = re.search(rf"\b{late.name}\b|majority", self.texts(statuses))
        return self.has_lasted("stuck", named and (stuck or self.last_words), 1) or self.has_lasted("named", named, LATE_S)

    def wait_whole(self, late=None):
        """Raises Failure if a primary lacks a row at any time, or if the advice does not lead to a whole cluster.

        late: a host that is off. It boots when a client has committed without it, or when status waits for it.
        """
        end = time.monotonic() + self.limit_s
        while True:
            statuses = {node: node.status() for node in self.cluster.others(late)}
            self.restart_daemons(statuses)
            serving = self.serving_node()
            defect = "a command has not ended" if self.command_runs() else "no client can commit and read"
            if late and (serving or self.waits_for(late, statuses)):
                tell(self.cluster, f"{late.name} boots: {f'{serving.name} serves' if serving else self.texts(statuses)}")
                self.waited = not serving
                late.boot()
                late, end = None, time.monotonic() + self.limit_s
            elif not late and not self.command:
                if serving and not (defect := self.find_defect(statuses)):
                    tell(self.cluster, f"the cluster is whole, and {serving.name} is the primary")
                    while self.sessions:
                        self.sessions.popitem()[1].close()
                    return
                if self.damage and (self.accept_loss(statuses) or self.repair(self.texts(statuses), serving)):
                    end = time.monotonic() + self.limit_s
            if time.monotonic() > end:
                raise Failure(f"{defect}, and no advice helps: {' | '.join(self.texts(statuses).splitlines())}")
            time.sleep(max(POLL_S, (time.monotonic() - end + self.limit_s) / 20))
