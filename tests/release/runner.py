"""Runs the tests of a tier, and prints their results. If you stop it, the next run continues there.

  gate       the tests of gate.txt. Each must pass at its first attempt, and none may be skipped
  rotation   the other fixed tests that have not passed since their files changed, oldest result first
  search     new seeds and inputs, in turns until --minutes have passed, or else each search once

NAME is a part (live), a test (live/switchover), or a pattern ('live/rewind-*'). The exit status is 1 if a chosen test
has failed or has not run. Outside the gate, it is no failure that --minutes leaves no time for a test.
"""

import argparse
import collections
import contextlib
import fnmatch
import itertools
import math
import os
import re
import signal
import subprocess
import time

from inputs import CODE, Tree
from ledger import FAILED, NOT_RUN, PASSED, SKIPPED, VERDICTS, Ledger, Result, line_of, table

POLL_S = 0.05
CLEAN_UP_S = 120    # for a test that is told to end
STOPPED = 130
BATCH = 6           # tests of a group in one command
# Linux shares the processor among sessions first, so both the session and the process have to give way.
GIVE_WAY = "{ echo 19 >/proc/self/autogroup; chrt --idle --pid 0 $$; } 2>/dev/null; "

# prepare: commands that run once for all tests that name them. beside: it may run beside others of its kind.
# lacks: why it cannot run here. group: the commands of one group differ in their last word, and one command can take
# several of these words. It then prints a line "WORD VERDICT SECONDS s" for each, as tests/live/run does.
# reads: the pathspecs of the files whose change invalidates its result.
# idle: it only computes, and does so in the processor time that the later tests leave. None of them waits for it.
Test = collections.namedtuple("Test", "name command prepare beside lacks limit_s group reads idle",
                              defaults=((), False, "", 4 * 3600, "", CODE, False))


def judge(status, output):
    """The verdict and a note, by the conventions of tools/tally.sh. A test that has skipped a part is skipped."""
    counts = re.findall(r"(\d+) passed, (\d+) failed(?:, (\d+) skipped)?", output)
    passed, failed, skipped = (int(count or 0) for count in counts[-1]) if counts else (1, 0, 0)
    why = re.search(r"(?:^|: )skipped, (.*)|left out: ([^;\n]*)", output, re.MULTILINE)
    if status != 0 or failed or passed + skipped == 0:
        return FAILED, ""
    if skipped or (why and not counts):
        return SKIPPED, (why.group(1) or why.group(2)) if why else f"{skipped} of {passed + skipped}"
    return PASSED, ""


def word_of(test):
    return test.command.split()[-1]


def judge_lines(tests, status, output):
    """(verdict, note, seconds) of each test of a batch. All have failed if the command did, and no line says why."""
    explained = status == 0 or re.search(r"^\S+ +FAILED ", output, re.MULTILINE)
    for test in tests:
        line = re.search(rf"^{re.escape(word_of(test))} +(ok|skipped|FAILED) +([\d.]+) s(?:.*left out: ([^;\n]*))?",
                         output, re.MULTILINE)
        if line and explained:
            yield {"ok": PASSED, "skipped": SKIPPED}.get(line[1], FAILED), line[3] or "", float(line[2])
        else:
            yield FAILED, "", 0


def batches(tests):
    for _, neighbours in itertools.groupby(tests, lambda test: test.group or test.name):
        while batch := list(itertools.islice(neighbours, BATCH)):
            yield batch


class Job:
    """A command in a process group of its own, with its output in a file."""

    def __init__(self, tests, logs):
        test = tests[0]
        command = GIVE_WAY * test.idle + " ".join([test.command, *map(word_of, tests[1:])])
        self.tests = tests
        self.log = os.path.join(logs, re.sub(r"[^\w.]+", "-", test.name) + ".log")
        self.begun = time.monotonic()
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(["bash", "-c", command], stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=subprocess.STDOUT, start_new_session=True)

    def end(self):
        """Gives all its processes the time to take their clusters down."""
        until = time.monotonic() + CLEAN_UP_S
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGINT)
            while time.monotonic() < until:
                time.sleep(POLL_S)
                self.process.poll()
                os.killpg(self.process.pid, 0)
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def output(self):
        with open(self.log, encoding="utf-8", errors="replace") as log:
            return log.read()

    def results(self):
        """None while it runs."""
        seconds = time.monotonic() - self.begun
        if (status := self.process.poll()) is not None:
            output = self.output()
            judged = list(judge_lines(self.tests, status, output)) if self.tests[1:] else [(*judge(status, output), seconds)]
        elif seconds > self.tests[0].limit_s:
            self.end()
            judged = [(FAILED, "it did not end: ", seconds)] * len(self.tests)
        else:
            return None
        kept = f"{self.log.removesuffix('.log')}.failed.log"
        if any(verdict == FAILED for verdict, _, _ in judged):  # the next try must not overwrite the evidence
            os.replace(self.log, kept)
        return [Result(test.name, verdict, round(took), note + (kept if verdict == FAILED else ""))
                for test, (verdict, note, took) in zip(self.tests, judged)]


class Run:
    """Runs tests until its time is up. A test that is cut off gets no result."""

    def __init__(self, ledger, logs, minutes):
        self.ledger = ledger
        self.logs = logs
        self.until = time.monotonic() + 60 * minutes
        self.stamps = {}    # what each result records about its inputs, by the test's name
        self.reached = set()
        self.jobs = []
        self.prepared = {}  # the result by the command
        self.stopped = False

    def stop(self, *_):
        self.stopped = True

    def goes_on(self):
        return not self.stopped and time.monotonic() < self.until

    def record(self, result):
        result = result._replace(ended=time.time(), **self.stamps[result.name])
        self.reached.add(result.name)
        self.ledger.add(result)
        print(line_of(result), flush=True)

    def wait(self, most, take=None, also_idle=False):
        """Until at most so many jobs run. take gets the results of those that are not idle."""
        while sum(also_idle or not job.tests[0].idle for job in self.jobs) > most and not self.stopped:
            time.sleep(POLL_S)
            for job in list(self.jobs):
                if results := job.results():
                    self.jobs.remove(job)
                    for result in results:
                        (take if take and not job.tests[0].idle else self.record)(result)
        if self.stopped:
            raise KeyboardInterrupt

    def prepare(self, command):
        if command not in self.prepared:
            self.wait(0)
            print(f"== {command}", flush=True)
            self.jobs.append(Job([Test(command, command)], self.logs))
            self.wait(0, lambda result: self.prepared.update({command: result}))
        return self.prepared[command]

    def record_all(self, tests, verdict, note):
        for test in tests:
            self.record(Result(test.name, verdict, 0, note))

    def start(self, tests, width):
        test = tests[0]
        if test.lacks:
            self.record_all(tests, SKIPPED, test.lacks)
            return
        for result in map(self.prepare, test.prepare):
            if result.verdict == FAILED:
                self.record_all(tests, NOT_RUN, f"its preparation has failed: {result.note}")
                return
        others = width - 1 if test.beside else 0
        self.wait(others)
        self.jobs.append(Job(tests, self.logs))
        self.wait(others)

    def all(self, tests, width):
        tree = Tree()
        self.stamps = {test.name: {"commit": tree.commit, "key": tree.key(test.reads), "command": test.command} for test in tests}
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            if number != signal.SIGHUP or signal.getsignal(number) != signal.SIG_IGN:  # nohup
                signal.signal(number, self.stop)
        try:
            with contextlib.suppress(KeyboardInterrupt):
                for batch in itertools.takewhile(lambda _: self.goes_on(), batches(tests)):
                    self.start(batch, width)
                self.wait(0, also_idle=True)
        finally:
            for job in self.jobs:
                lines = list(judge_lines(job.tests, 0, job.output())) if job.tests[1:] else []
                job.end()
                for test, (verdict, note, seconds) in zip(job.tests, lines):
                    if seconds:
                        self.record(Result(test.name, verdict, round(seconds), job.log if verdict == FAILED else note))


def parse(tiers):
    """The options, and the tests that they choose, in the order of the names."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--table", action="store_true", help="run nothing, and only print the table")
    parser.add_argument("--jobs", type=int, default=1, metavar="N", help="run so many clusters side by side")
    parser.add_argument("--again", action="store_true", help="also run what has passed")
    parser.add_argument("--due", action="store_true", help="only list what has not passed since its files changed")
    parser.add_argument("--minutes", type=float, default=math.inf, metavar="N", help="start no test after this time")
    parser.add_argument("--share", default="1/1", metavar="K/N", help="the K-th of N equal shares, for N machines")
    parser.add_argument("tier", choices=tiers)
    parser.add_argument("names", nargs="*", metavar="NAME")
    options = parser.parse_intermixed_args()
    share = re.fullmatch(r"(\d+)/(\d+)", options.share)
    if not share or not 1 <= int(share[1]) <= int(share[2]):
        parser.error("--share needs K/N, with K from 1 to N")
    if options.jobs < 1:
        parser.error("--jobs needs 1 or more")
    if not options.minutes > 0:
        parser.error("--minutes needs more than 0")
    tests, chosen = tiers[options.tier](), {}
    for name in options.names or ["*"]:
        found = {test.name: test for test in tests if fnmatch.fnmatchcase(test.name + "/", name + "/*")}
        if not found:
            parser.error(f"there is no test {name}; --table lists them")
        chosen.update(found)
    return options, list(chosen.values())[int(share[1]) - 1::int(share[2])]


def search(run, tests, draw, options):
    """Runs rounds with new seeds. A search that has failed keeps its seeds until it passes, so no finding gets lost."""
    last = run.ledger.get
    while tests and run.goes_on():
        drawn = {test.name: test.command for test in draw()} | run.ledger.unsolved
        run.all([test._replace(command=drawn[test.name]) for test in tests], options.jobs)
        tests = [test for test in tests if last(test.name).verdict == PASSED and options.minutes < math.inf]


def main(tiers, directory):
    """tiers has a function for each tier that returns its tests. The directory keeps results and logs. Returns the status."""
    options, tests = parse(tiers)
    is_gate, is_search = options.tier == "gate", options.tier == "search"
    ledger, tree, begun = Ledger(directory), Tree(), time.monotonic()
    run = Run(ledger, directory, options.minutes)

    def judged(test):
        return ledger.judge(test.name, tree.key(test.reads), strict=is_gate)
    due = [test for test in tests if options.again or is_search or judged(test).verdict != PASSED]
    due.sort(key=lambda test: judged(test).verdict != NOT_RUN if is_gate else ledger.get(test.name).ended)
    if options.due:
        print(*(line_of(judged(test)) for test in due), f"{len(due)} of {len(tests)} tests are due", sep="\n")
        return 0
    if not options.table:
        print(f"{len(due)} of {len(tests)} tests are to run on {tree.commit}", flush=True)
        if is_search:
            search(run, due, tiers["search"], options)
        else:
            run.all(due, options.jobs)
        print(f"this run took {(time.monotonic() - begun) / 60:.1f} minutes\n")
        tree = Tree()  # a file that was edited during the run invalidates its results
    results = list(map(judged, tests))
    counts = collections.Counter(result.verdict for result in results)
    print(table(results))
    print(f"{options.tier} on {tree.commit}: {', '.join(f'{counts[each]} {each}' for each in VERDICTS)}")
    missing = any(result.verdict == NOT_RUN and (is_gate or options.table or result.name in run.reached) for result in results)
    return STOPPED if run.stopped else int(counts[FAILED] > 0 or missing)
