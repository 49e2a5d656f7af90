"""`rmctl rehearse`, as a user runs it on the host of an application."""

import json
import re
import signal

from shell import Hopeless, now_us, read_file, wait_for

SHOWN_S = 40


class Rehearsal:
    """Runs until end(). It has committed a row when the constructor returns."""

    def __init__(self, cluster, conninfo, *options, host=None):
        self.host = host or cluster.client
        self.log = f"rehearsal-{now_us()}.log"
        self.process = self.host.start([cluster.program("rmctl"), "rehearse", conninfo, *options], self.log, group="clients")
        self.table = self.wait(r"committing rows to (\S+)\.").group(1)

    @property
    def text(self):
        return read_file(self.host.path(self.log))

    def wait(self, pattern):
        def find():
            ended = self.process.poll() is not None
            found = re.search(pattern, self.text, re.M)
            if ended and not found:
                raise Hopeless(f"the rehearsal has ended without '{pattern}':\n{self.text}")
            return found
        return wait_for(f"the rehearsal to print '{pattern}'", find, SHOWN_S, 0.05)

    def wait_outages(self, skipped, node):
        """Waits until an outage has ended on this node, and the rows are checked. Returns all text after `skipped`."""
        address = f"{node.host.address}:{node.pg_port}"
        return self.wait(rf"(?s)\A.{{{skipped}}}(.*after: [^\n]*{address}.*Checked[^\n]*\n)").group(1)

    def interrupt(self):
        self.process.send_signal(signal.SIGINT)

    def end(self):
        """Presses Ctrl-C, and returns the exit status."""
        self.interrupt()
        return self.process.wait(2 * SHOWN_S)

    @property
    def summary(self):
        """The result of a rehearsal with --json."""
        return json.loads(re.search(r"(?ms)^{.*^}", self.text).group())
