#!/usr/bin/python3 -B
"""Checks tests/release/gate.txt: its rows exist, fit into two hours, and meet what the documents and the source demand.

The gate must run a harmless twin of each automatic action in interventions.md, a test of each step in proof.md, each
control, the scripts of the last release, and a roll from it. It must also cover each command and
each source folder.

A command counts as covered if a listed scenario, or a helper that it names, passes the command's words to a call.
That is read from the source, so it does not prove that the call is reached.
"""

import ast
import collections
import fnmatch
import functools
import inspect
import itertools
import pathlib
import re
import sys

TOP = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(TOP / "tests/release"), str(TOP / "tests/live")]

import cluster
import evidence
import folders
import rows  # pylint: disable=import-error
from trial import SCENARIOS

LIMIT_MINUTES = 120
# The downloads and builds that rows share, in a fresh clone: Debian's packages, three more versions of PostgreSQL, the
# fence modules for them, five earlier releases, and the system of the hosts.
SHARED_MINUTES = 22


def commands():
    """Returns the spellings of each command. `make rmctl-page` checks that this page has all commands."""
    headings = re.findall(r"^\.Ss (rmctl .*)", (TOP / "docs/man/rmctl.1").read_text("utf-8"), re.M)
    return [re.findall(r"(?:^|, )(?:rmctl )?([a-z-]+(?: [a-z][a-z-]*)?)", heading) for heading in headings]


@functools.cache
def definitions(module):
    """Returns the functions, classes and constants of a module of the live tests, by name."""
    path = pathlib.Path(getattr(module, "__file__", None) or "/").resolve()
    body = ast.parse(path.read_text("utf-8")).body if path.is_relative_to(TOP) else []
    return {ast.unparse(node.targets[0]) if isinstance(node, ast.Assign) else getattr(node, "name", ""): node for node in body}


def words_in(node):
    """Yields the command that a call's arguments or a tuple begin with. A word that comes from a variable is given as *."""
    items = node.args if isinstance(node, ast.Call) else node.elts
    words = [item.value if isinstance(item, ast.Constant) and isinstance(item.value, str) else "*" for item in items]
    if "-f" in words and "rmctl" in ast.unparse(node):
        words = words[words.index("-f"):]
    words = list(itertools.dropwhile(lambda word: word in ("*", "rmctl", "-f"), words))
    if words:
        yield f"* {words[0]}"
        if words[1:]:
            yield " ".join(words[:2])
        # A single word such as "restart" has many other uses, so it counts only where rmctl or an option is near.
        if re.search(r"rmctl|'--\w", ast.unparse(node)):
            yield words[0]


def words_of(module, name, seen):
    """Yields the possible commands in a definition, and in all definitions that it names."""
    value = inspect.unwrap(getattr(module, name, None))
    if inspect.isfunction(value) or inspect.isclass(value):
        module = inspect.getmodule(value)
    if (module, name) in seen or name not in definitions(module):
        return
    seen.add((module, name))
    for node in ast.walk(definitions(module)[name]):
        if isinstance(node, (ast.Call, ast.Tuple, ast.List)):
            yield from words_in(node)
        elif isinstance(node, ast.Name):
            yield from words_of(module, node.id, seen)
        elif isinstance(node, ast.Attribute) and inspect.ismodule(other := vars(module).get(getattr(node.value, "id", ""))):
            yield from words_of(other, node.attr, seen)


def commands_of(definition):
    """Also joins the halves of a command, as in rmctl("cluster", verb) in a helper that is called with "matrix"."""
    words = set(words_of(inspect.getmodule(definition), definition.__name__, set()))
    return words | {noun[:-1] + verb[2:] for noun in words if noun.endswith(" *") for verb in words if verb.startswith("* ")}


def scenarios_of(tests):
    return {test.name.split("/")[1] for test in tests if test.group}


def short_scenarios():
    """Returns the scenarios that the row checks/test runs."""
    left_out = re.search(r"^NOT_IN_TEST := ((?:.*\\\n)*.*)", (TOP / "Makefile").read_text("utf-8"), re.M)[1].split()
    return {name for name, scenario in SCENARIOS.items() if scenario.quick and name not in left_out}


def unmet_demands(running):
    """running: the names of all scenarios that the gate runs."""
    for action, names in evidence.twins():
        if not running & set(names):
            yield f'no row is a harmless twin of "{action}" in interventions.md: add one of {", ".join(names)}'
    for step, found in evidence.steps().items():
        if not found:
            yield f"{step} has no row in the table of evidence in proof.md, so no test of it is known"
        elif not found.computed and not running & set(found.live):
            yield f"no row tests {step} of proof.md: add one of {', '.join(found.live)}"
    # A control shows that a check can fail, which means little unless that check runs too. Variants are no controls.
    controls = [name for name, scenario in SCENARIOS.items()
                if name.endswith("-control") and inspect.isfunction(scenario.function)]
    checked = [name for name, scenario in SCENARIOS.items() if f"{name}-control" in controls and not scenario.long]
    for name in (*controls, *checked, "upgrade-9-scripts", "upgrade-9-rolling"):
        if name not in running:
            yield f"no row runs {name}"


def folders_of(name):
    """Returns the folders of src/ that folders.txt gives for the file of this scenario."""
    module = inspect.unwrap(SCENARIOS[name].function).__module__
    return {folder for folder, pattern in folders.table() if fnmatch.fnmatch(module, f"scenarios.{pattern}")}


def unselected():
    """Yields where folders.txt contradicts the proof: a change of a step's code must select one of the step's scenarios."""
    homes = {name: str(path.parent.relative_to(TOP)) for path in sorted(TOP.glob("src/**/*.c"))
             for name in re.findall(r"^(?!static )[a-z][^(;=\n]*?\b(\w+)\(", path.read_text("utf-8"), re.M)}
    for step, found in evidence.steps().items():
        live = [name for name in found.live if name in SCENARIOS] if found else []
        wanted = {homes[name] for name in found.functions if name in homes} if live else set()
        for folder in sorted(wanted.difference(*map(folders_of, live))):
            files = sorted({inspect.unwrap(SCENARIOS[name].function).__module__.split(".")[1] for name in live})
            yield f"{folder} has code of {step}, and selects none of its scenarios: add one of {' '.join(files)}"


def uncovered(running):
    functions = [inspect.unwrap(SCENARIOS[name].function) for name in running]
    used = set().union(*map(commands_of, [cluster.Cluster, *functions]))
    yield from (f"no scenario runs 'rmctl {names[0]}'" for names in commands() if not used & set(names))
    covered = set().union(*map(folders_of, running))
    yield from (f"no scenario covers {folder}" for folder in sorted(set(dict(folders.table())) - covered))


def faults():
    listed, tests = rows.gate_list(), rows.gate()
    yield from (f"{name} is listed twice" for name, count in collections.Counter(name for name, _ in listed).items() if count > 1)
    yield from uncovered(scenarios_of(tests) | short_scenarios())
    yield from unmet_demands(scenarios_of(tests) | short_scenarios())
    clusters = int(re.search(r"^test-gate: CLUSTERS = (\d+)", (TOP / "tools/release.mk").read_text("utf-8"), re.M)[1])
    seconds = sum(planned / (clusters if test.beside else 1) for test, (_, planned) in zip(tests, listed) if not test.idle)
    minutes = SHARED_MINUTES + seconds / 60
    print(f"gate: {len(tests)} rows, planned for {minutes:.0f} minutes with their downloads and builds")
    if minutes > LIMIT_MINUTES:
        yield f"it is planned for more than {LIMIT_MINUTES} minutes"


if __name__ == "__main__":
    sys.exit("\n".join([*(f"tests/release/gate.txt: {fault}" for fault in faults()),
                        *(f"tests/live/folders.txt: {fault}" for fault in unselected())]) or None)
