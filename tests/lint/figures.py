#!/usr/bin/python3 -B
"""The README's table of outages has the figures of docs/performance.md, rounded."""

import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).parent.parent.parent
FAULTS = {"the primary's PostgreSQL is killed": "PostgreSQL killed", "the primary's host is lost": "host lost",
          "switchover": "switchover"}
ROUNDING_S = 0.0501


def outages(page):
    """The cells of the page's table, by row and column."""
    section = (ROOT / page).read_text(encoding="utf-8").split("## How long an outage lasts")[1].split("\n## ")[0]
    head, *rows = ([cell.replace("*", "").strip() for cell in line.split("|")]
                   for line in re.findall(r"^\| (.*)\|$", section, re.MULTILINE))
    return {(row[0], column): cell for row in rows for column, cell in zip(head[1:], row[1:])}


def main():
    measured = outages("docs/performance.md")
    for (fault, contender), cell in outages("README.md").items():
        for row, shown in zip((contender, f"{contender.split()[0]}, tuned"), re.findall(r"[\d.]+", cell)):
            figure = measured.get((row, FAULTS[fault]))
            if not figure or abs(float(figure) - float(shown)) > ROUNDING_S:
                sys.exit(f"figures: {row}, {fault}: README.md has {shown}, but docs/performance.md {figure or 'nothing'}")


if __name__ == "__main__":
    main()
