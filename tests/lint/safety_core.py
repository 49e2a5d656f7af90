#!/usr/bin/python3 -B
"""Holds safety-core.txt, the list of the modules on which G1 to G3 rest, against proof.md and against the code.

The standard input is the output of "nm -A" for the objects of src/. The argument is the folder of these objects.
"""

import collections
import re
import sys

import evidence

LIST = "tests/lint/safety-core.txt"
VIEW = "src/core/node/state/view.h"
# The fields of struct node_view that follow these words are closed to the safety core.
CARE_FIELDS = "The rest serves only the care"
SAFETY_FOLDERS = ("src/core/node/steps/", "src/core/node/roles/", "src/core/node/gate/")
COMFORT_FOLDERS = ("src/core/node/care/", "src/core/node/report/", "src/core/leader/care/")

# listed: the words of each row by its module. steps: the functions that proof.md names for each step of G1 to G3.
# sources: the text of each file by its path. calls: for each module, the modules that it needs, with one symbol of each.
Tree = collections.namedtuple("Tree", "listed steps sources calls")


def read_list(text):
    rows = (line.partition("#")[0].split() for line in text.splitlines())
    return {row[0]: set(row[1:]) for row in rows if row}


def read_calls(lines, objects):
    homes, needs = {}, []
    for line in lines:
        path, _, rest = line.partition(":")
        module = f"src/{path.removeprefix(objects).removesuffix('.o')}.c"
        kind, symbol = rest.split()[-2:]
        if kind == "U":
            needs.append((module, symbol))
        elif kind in "TDBR":
            homes[symbol] = module
    calls = collections.defaultdict(dict)
    for module, symbol in needs:
        if symbol in homes:
            calls[module].setdefault(homes[symbol], symbol)
    return calls


def read_tree(symbols, objects):
    steps = {step: found.functions if found else [] for step, found in evidence.steps().items() if re.match(r"G[123]\.", step)}
    sources = {str(path.relative_to(evidence.TOP)): path.read_text("utf-8") for path in evidence.TOP.glob("src/**/*.[ch]")}
    return Tree(read_list((evidence.TOP / LIST).read_text("utf-8")), steps, sources, read_calls(symbols, objects))


def find_homes(sources):
    """Returns the files that define each function. Static functions of several files may have the same name."""
    homes = collections.defaultdict(set)
    for path, text in sources.items():
        for name in re.findall(r"^[a-z][^(;={}\n]*?\b(\w+)\([^;{}]*\)\n\{", text, re.M):
            homes[name].add(path)
    return homes


def check_proof(tree):
    """Each function that a step names lies in a module with that step, and each step of a module names a function of it."""
    homes = find_homes(tree.sources)
    for step, functions in tree.steps.items():
        for name in functions:
            if not any(step in tree.listed.get(path, ()) for path in homes[name]):
                where = " or ".join(sorted(homes[name])) or "its module"
                yield f"proof.md names {name}() for {step}: add that step to the row of {where}"
    for path, words in tree.listed.items():
        for step in sorted(words - {"ladder"}):
            if not any(path in homes[name] for name in tree.steps.get(step, ())):
                yield f"{path} has the step {step}, for which proof.md names none of its functions"


def check_rows(tree):
    """The list has all rules of safety, no rule of comfort, and nothing that is unused."""
    called = {callee for path in tree.listed for callee in tree.calls.get(path, ())}
    for path, words in tree.listed.items():
        if path not in tree.sources:
            yield f"{path} does not exist"
        elif path.startswith(COMFORT_FOLDERS):
            yield f"{path} serves comfort, so G1 to G3 must not rest on it"
        elif not words and path not in called:
            yield f"{path} has no step, and no listed module calls it: remove its row"
    for path in sorted(tree.sources):
        if path.startswith(SAFETY_FOLDERS) and path.endswith(".c") and path not in tree.listed:
            yield f"{path} lies among the rules of safety, and has no row"


def find_closed(tree):
    """Returns the listed modules that may use nothing but the list. A ladder only calls the rules in their order."""
    return [path for path, words in tree.listed.items() if path.startswith("src/core/") and "ladder" not in words]


def check_calls(tree):
    for path in find_closed(tree):
        for callee, symbol in sorted(tree.calls.get(path, {}).items()):
            if callee.startswith("src/core/") and callee not in tree.listed:
                yield f"{path} uses {symbol} of {callee}, which is outside the safety core"


def check_fields(tree):
    care = re.sub(r"/\*.*?\*/", "", tree.sources[VIEW].partition(CARE_FIELDS)[2].partition("*/")[2], flags=re.S)
    fields = set(re.findall(r"(\w+)(?:\[\w+\])?[,;]", care))
    if not fields:
        yield f'{VIEW} has no fields below the words "{CARE_FIELDS}"'
    for path in find_closed(tree):
        if path.startswith("src/core/node/"):
            for field in sorted(fields.intersection(re.findall(r"\bview(?:->|\.)(\w+)", tree.sources.get(path, "")))):
                yield f"{path} uses the field {field} of the view, which serves only the care"


def faults(tree):
    return [*check_proof(tree), *check_rows(tree), *check_calls(tree), *check_fields(tree)]


def main():
    tree = read_tree(sys.stdin, sys.argv[1])
    if found := faults(tree):
        sys.exit("\n".join(f"{LIST}: {fault}" for fault in found))
    print(f"safety-core: {len(tree.listed)} modules agree with the {len(tree.steps)} steps of G1 to G3")


if __name__ == "__main__":
    main()
