"""What has come of each test, and on which commit: a file that only grows, and the table that is printed from it."""

import collections
import json
import os
import textwrap
import time

PASSED, FAILED, SKIPPED, NOT_RUN = VERDICTS = ("passed", "failed", "skipped", "not run")
OUTDATED = " before its files changed"

# key: identifies the files that the test has read (inputs.py). ended: seconds since 1970.
Result = collections.namedtuple("Result", "name verdict seconds note commit key ended command",
                                defaults=(NOT_RUN, 0, "", "", "", 0, ""))


def line_of(result):
    seconds = f"{result.seconds} s" if result.commit else ""
    day = time.strftime("%F", time.localtime(result.ended)) if result.ended else ""
    return f"{result.name:44} {result.verdict:8} {result.commit:9} {day:10} {seconds:>7}  {result.note}".rstrip()


class Ledger:
    """The last result of a test counts. The files of several machines may be joined with cat."""

    def __init__(self, directory):
        self.path = os.path.join(directory, "results")
        self.results = {}
        self.failures = {}  # by name and key
        self.unsolved = {}  # the command of each test that has not passed since it failed
        os.makedirs(directory, exist_ok=True)
        with open(self.path, "a+", encoding="utf-8", errors="replace") as file:
            file.seek(0)
            for line in file:
                try:
                    self._take(Result(**json.loads(line)))
                except (ValueError, TypeError):
                    continue  # a run was killed in the middle of this line

    def _take(self, result):
        if result.verdict == FAILED:
            self.failures[result.name, result.key] = result
            self.unsolved[result.name] = result.command
        elif result.verdict == PASSED:
            self.unsolved.pop(result.name, None)
        self.results[result.name] = result

    def get(self, name):
        return self.results.get(name, Result(name))

    def add(self, result):
        with open(self.path, "a", encoding="utf-8") as file:
            file.write("\n" + json.dumps(result._asdict()) + "\n")
        self._take(result)

    def judge(self, name, key, strict):
        """Returns the result that counts for these files. If strict, a skip fails, and no later pass undoes a failure."""
        result, failure = self.get(name), self.failures.get((name, key))
        if failure and strict:
            repeated = (result.verdict, result.key) == (PASSED, key)
            return failure._replace(note="it has passed only when repeated: " * repeated + failure.note)
        if result.key and result.key != key:
            return result._replace(verdict=NOT_RUN, note=result.verdict + OUTDATED)
        if result.verdict == SKIPPED and strict:
            return result._replace(verdict=FAILED, note=f"it was skipped: {result.note}")
        if result.verdict == PASSED and failure:
            return result._replace(note=f"it has also failed with these files: {failure.note}")
        return result


def record(tier, results):
    """Returns a text that counts the tests of a tier that have passed, and names all others by what is known of them."""
    passed = [result for result in results if result.verdict == PASSED]
    commits = " on " * bool(passed) + ", ".join(sorted({result.commit for result in passed}))
    others = collections.defaultdict(list)
    for result in results:
        if result.verdict == NOT_RUN and result.note.endswith(OUTDATED):
            others[f"Not run on this code, and {result.note.removesuffix(OUTDATED)} on {result.commit}"].append(result.name)
        elif result.verdict != PASSED:
            others[result.verdict.capitalize()].append(result.name)
    lists = [f"{what} ({len(names)}):\n" + textwrap.fill(" ".join(names), 100, initial_indent="  ", subsequent_indent="  ",
                                                         break_on_hyphens=False) for what, names in sorted(others.items())]
    return "\n\n".join([f"The {tier}: {len(passed)} of {len(results)} tests have passed{commits}.", *lists]) + "\n"


def table(results):
    """A line for each test, then one for each part."""
    parts = collections.defaultdict(list)
    for result in results:
        parts[result.name.split("/")[0]].append(result)
    lines = [*map(line_of, results), "", f"{'part':10}{''.join(f'{verdict:>9}' for verdict in VERDICTS)}  commits"]
    for part, own in parts.items():
        verdicts = collections.Counter(result.verdict for result in own)
        commits = collections.Counter(result.commit for result in own if result.commit)
        lines.append(f"{part:10}{''.join(f'{verdicts[verdict]:9}' for verdict in VERDICTS)}  "
                     f"{', '.join(f'{commit} ({count})' for commit, count in commits.most_common())}".rstrip())
    return "\n".join(lines)
