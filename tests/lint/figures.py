#!/usr/bin/python3 -B
"""The README's outages, and what it says that an application sees, are the figures of docs/performance.md, rounded."""

import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).parent.parent.parent
ROUNDING_S = 0.0501
# The ways in which the README gives the time of a failover.
FAILOVER_TIME = r"Failover in |Failover time:|\| host lost \||unreachable for \d"


def outages(page):
    """The cells of the page's table, by row and column."""
    section = (ROOT / page).read_text(encoding="utf-8").split("## How long an outage lasts")[1].split("\n## ")[0]
    head, *rows = ([cell.replace("*", "").strip() for cell in line.split("|")]
                   for line in re.findall(r"^\| (.*)\|$", section, re.MULTILINE))
    return {(row[0], column): cell for row in rows for column, cell in zip(head[1:], row[1:])}


def check_application():
    """Each section with the time of a failover also has the outage on virtual machines through the proxy."""
    page = (ROOT / "docs/performance.md").read_text(encoding="utf-8")
    figure = round(float(re.search(r"^\| host lost, \[on virtual machines[^|]*\|[^|]*\| ([\d.]+) ", page, re.MULTILINE)[1]))
    for section in (ROOT / "README.md").read_text(encoding="utf-8").split("\n## "):
        shown = set(re.findall(r"an application sees about (\d+) s", section))
        if (shown or re.search(FAILOVER_TIME, section)) and shown != {str(figure)}:
            sys.exit(f"figures: README.md, {section.splitlines()[0]}: it must say that an application sees about {figure} s")


def main():
    measured = outages("docs/performance.md")
    for (event, _), shown in outages("README.md").items():
        figure = measured.get(("raftmgr", event))
        if not figure or abs(float(figure) - float(shown)) > ROUNDING_S:
            sys.exit(f"figures: {event}: README.md has {shown}, but docs/performance.md {figure or 'nothing'}")
    check_application()


if __name__ == "__main__":
    main()
