"""Reads which tests the documents name: the twins of interventions.md, and the evidence for each step of proof.md."""

import collections
import pathlib
import re

TOP = pathlib.Path(__file__).resolve().parents[2]
NAMES = r"[a-z0-9-]+(?:, [a-z0-9-]+)*"

# functions: of the code that the step rests on. computed: a unit test or the simulator checks it. live: names of scenarios.
Evidence = collections.namedtuple("Evidence", "functions computed live")


def section(page, heading):
    """Returns the text below a heading of the second level."""
    return (TOP / "docs/internals" / page).read_text("utf-8").split(f"\n## {heading}\n")[1].split("\n## ")[0]


def table_rows(text):
    """Returns the cells of all rows in the tables of a text, without their headings."""
    lines = text.splitlines() + [""]
    return [[cell.strip() for cell in re.split(r"(?<!\\)\|", line)[1:-1]] for line, following in zip(lines, lines[1:])
            if line.startswith("| ") and not following.startswith("|-")]


def twins():
    """Returns each automatic action with the scenarios that stage its harmless twin."""
    return [(row[0].split(", `")[0], row[-1].removeprefix("*live* ").split(", "))
            for row in table_rows(section("interventions.md", "Evidence and harmless twins"))]


def steps():
    """Returns the Evidence for each step that the proof has, and None for a step that its table lacks."""
    text = (TOP / "docs/internals/proof.md").read_text("utf-8")
    found = dict.fromkeys(re.findall(r"^\*\*(G\d+\.\d+) ", text, re.M))
    for names, code, tests in table_rows(section("proof.md", "Evidence")):
        live = [name for names in re.findall(rf"\*live\* ({NAMES})", tests) for name in names.split(", ")]
        for step in set(names.split(", ")) & set(found):
            found[step] = Evidence(re.findall(r"`(\w+)\(\)`", code), bool(re.search(r"\*(unit|sim)\* ", tests)), live)
    return found
