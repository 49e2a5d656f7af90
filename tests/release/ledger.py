"""What has come of each test, and on which commit: a file that only grows, and the table that is printed from it."""

import collections
import hashlib
import json
import os
import subprocess

PASSED, FAILED, SKIPPED, NOT_RUN = VERDICTS = ("passed", "failed", "skipped", "not run")

Result = collections.namedtuple("Result", "name verdict commit seconds note", defaults=(NOT_RUN, "", 0, ""))


def present_commit():
    """A tree with changes is another one than its commit, and than the tree with other changes."""
    def git(*words, given=b""):
        return subprocess.run(["git", *words], input=given, capture_output=True, check=True).stdout
    try:
        commit = git("rev-parse", "--short=8", "HEAD").decode().strip()
        changes = git("diff", "--binary", "HEAD") + git("hash-object", "--stdin-paths",
                                                        given=git("ls-files", "--others", "--exclude-standard"))
    except (OSError, subprocess.CalledProcessError):
        return "unknown"
    return f"{commit}+{hashlib.sha256(changes).hexdigest()[:6]}" if changes else commit


def line_of(result):
    seconds = f"{result.seconds} s" if result.commit else ""
    return f"{result.name:44} {result.verdict:8} {result.commit:15} {seconds:>7}  {result.note}".rstrip()


class Ledger:
    """The last result of a test counts. The files of several machines may be joined with cat."""

    def __init__(self, directory):
        self.path = os.path.join(directory, "results")
        self.results = {}
        self.failed_on = set()  # (name, commit)
        self.failing_since = {}  # the commit of the first failure, by the name of a test that has not passed since
        os.makedirs(directory, exist_ok=True)
        with open(self.path, "a+", encoding="utf-8", errors="replace") as file:
            file.seek(0)
            for line in file:
                try:
                    self._take(Result(**json.loads(line)))
                except (ValueError, TypeError):
                    continue  # a run was killed in the middle of this line

    def _take(self, result):
        if result.verdict == PASSED:
            self.failing_since.pop(result.name, None)
        if result.verdict == FAILED:
            self.failing_since.setdefault(result.name, result.commit)
            self.failed_on.add((result.name, result.commit))
        elif (result.name, result.commit) in self.failed_on:
            result = result._replace(note="it has also failed on this commit")
        self.results[result.name] = result

    def get(self, name):
        return self.results.get(name, Result(name))

    def add(self, result):
        with open(self.path, "a", encoding="utf-8") as file:
            file.write("\n" + json.dumps(result._asdict()) + "\n")
        self._take(result)

    def table(self, names):
        """A line for each test, then one for each part."""
        parts = collections.defaultdict(list)
        for name in names:
            parts[name.split("/")[0]].append(self.get(name))
        lines = [line_of(self.get(name)) for name in names]
        lines += ["", f"{'part':10}{''.join(f'{verdict:>9}' for verdict in VERDICTS)}  commits"]
        for part, results in parts.items():
            verdicts = collections.Counter(result.verdict for result in results)
            commits = collections.Counter(result.commit for result in results if result.commit)
            lines.append(f"{part:10}{''.join(f'{verdicts[verdict]:9}' for verdict in VERDICTS)}  "
                         f"{', '.join(f'{commit} ({count})' for commit, count in commits.most_common())}".rstrip())
        return "\n".join(lines)
