"""The commands of rmctl that the steps of a case run, and how each of them must end."""

import signal

from shell import Failure, now_us, wait_for

EFFECT_S = 5


class Command:
    """It runs in the background, because the next event may be due in its midst.

    effect: a function that says whether the command has done its work. It is None if the command may refuse.
    typed: its input. success: the exit status with which it has done its work.
    """

    def __init__(self, node, words, effect, typed=None, success=0):
        self.success = success
        self.name = f"rmctl {' '.join(words[:2] if words[0] != 'switchover' else words[:1])}"
        self.effect = effect
        self.log = node.host.path(f"operator-{now_us()}.log")
        pipe = ["sh", "-c", 'printf %s "$0" | "$@"', typed] if typed else []
        self.process = node.host.start([*pipe, node.cluster.program("rmctl"), "-f", node.conf, *words], self.log)

    def output(self):
        with open(self.log, encoding="utf-8", errors="replace") as file:
            return file.read()

    def outcome(self):
        status = self.process.poll()
        return f"{self.name} " + {None: "hung", self.success: "succeeded", -signal.SIGKILL: "lost its host"}.get(status, "failed")

    def check(self):
        """Raises Failure if it has crashed or still runs, or if it had to succeed and has not. The cluster is whole again."""
        status = self.process.poll()
        if status is None or (status != self.success if self.effect else status < 0 and status != -signal.SIGKILL):
            said = " ".join(self.output().split())[-500:]
            raise Failure(f"{self.name} has {'not ended' if status is None else f'ended with {status}'}: {said}")
        if self.effect:
            wait_for(f"the effect of {self.name}, which has ended with {status}", self.effect, EFFECT_S)
