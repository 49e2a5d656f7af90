#!/usr/bin/python3 -B
"""Checks tests/release/gate.txt: its rows exist and fit into two hours, and they cover each command and each source folder.

A command counts as covered if a listed scenario, or a helper that it names, passes the command's words to a call.
That is read from the source, so it does not prove that the call is reached.
"""

import ast
import collections
import functools
import inspect
import itertools
import pathlib
import re
import sys

TOP = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(TOP / "tests/release"), str(TOP / "tests/live")]

import cluster
import folders
import rows  # pylint: disable=import-error
from trial import SCENARIOS

LIMIT_MINUTES = 120
CLUSTERS = 2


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


def uncovered(tests):
    functions = [inspect.unwrap(SCENARIOS[test.name.split("/")[1]].function) for test in tests if test.group]
    used = set().union(*map(commands_of, [cluster.Cluster, *functions]))
    yield from (f"no scenario runs 'rmctl {names[0]}'" for names in commands() if not used & set(names))
    covered = {folder for function in functions for folder in rows.folders_of(function.__module__)}
    yield from (f"no scenario covers {folder}" for folder in sorted(set(dict(folders.table())) - covered))


def faults():
    listed, tests = rows.gate_list(), rows.gate()
    yield from (f"{name} is listed twice" for name, count in collections.Counter(name for name, _ in listed).items() if count > 1)
    yield from uncovered(tests)
    minutes = sum(seconds / (CLUSTERS if test.beside else 1) for test, (_, seconds) in zip(tests, listed)) / 60
    print(f"gate: {len(tests)} rows, planned for {minutes:.0f} minutes without the builds that they share")
    if minutes > LIMIT_MINUTES:
        yield f"it is planned for more than {LIMIT_MINUTES} minutes"


if __name__ == "__main__":
    sys.exit("\n".join(f"tests/release/gate.txt: {fault}" for fault in faults()) or None)
