#!/usr/bin/python3 -B
"""The README's table of outages has the figures of docs/performance.md, rounded."""

import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).parent.parent.parent
ROUNDING_S = 0.0501


def outages(page):
    """The cells of the page's table, by row and column."""
    section = (ROOT / page).read_text(encoding="utf-8").split("## How long an outage lasts")[1].split("\n## ")[0]
    head, *rows = ([cell.replace("*", "").strip() for cell in line.split("|")]
                   for line in re.findall(r"^\| (.*)\|$", section, re.MULTILINE))
    return {(row[0], column): cell for row in rows for column, cell in zip(head[1:], row[1:])}


def main():
    measured = outages("docs/performance.md")
    for (event, _), shown in outages("README.md").items():
        figure = measured.get(("raftmgr", event))
        if not figure or abs(float(figure) - float(shown)) > ROUNDING_S:
            sys.exit(f"figures: {event}: README.md has {shown}, but docs/performance.md {figure or 'nothing'}")


if __name__ == "__main__":
    main()
