#!/usr/bin/python3 -B
"""The README's first screen has the figures of docs/performance.md, rounded, and no later section repeats an outage."""

import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).parent.parent.parent
ROUNDING_S = 0.0501
NUMBER = r"\d+(?:\.\d+)?"
VIRTUAL_MACHINES = rf"a lost host costs ({NUMBER}) s"
MANAGERS = ("**raftmgr**", "Patroni")
# For each column of the README: its table in performance.md, the rest of the row's name there, the column of each
# manager, and which number of the cell it is.
SOURCES = (
    ("What an application sees", "", (1, 4), 0),
    ("What an application sees", "", (2, 5), 0),
    ("The time until full speed", ", with writes", (0, 2), 1),
)


def table(text):
    """The numbers in each cell of the text's first table, by the row's name without its links."""
    rows = re.search(r"^\|-.*\n((?:\|.*\n)+)", text, re.MULTILINE)[1]
    cells = (line.strip("|").split("|") for line in re.sub(r"\[(.*?)\]\(.*?\)", r"\1", rows).splitlines())
    return {name.strip(): [re.findall(NUMBER, cell) for cell in rest] for name, *rest in cells}


def pairs(readme, page):
    """Yields the name of each figure, its value in the README, and the measured one."""
    def measured(heading):
        return table(page.split(f"# {heading}\n")[1])

    shown = table(readme.partition("\n## ")[0])
    for event in ("host lost", "switchover"):
        for index, manager in enumerate(MANAGERS):
            name = f"{event}: {manager}"
            for cell, (heading, suffix, columns, place) in zip(shown[name], SOURCES, strict=True):
                yield name, cell[0], measured(heading)[event + suffix][columns[index]][place]
    row = next(cells for name, cells in measured("What an application sees").items() if "virtual machines" in name)
    yield "virtual machines", re.search(VIRTUAL_MACHINES, readme)[1], row[1][0]


def main():
    readme, page = ((ROOT / name).read_text(encoding="utf-8") for name in ("README.md", "docs/performance.md"))
    faults = [f"{name}: README.md has {shown}, but docs/performance.md {measured}"
              for name, shown, measured in pairs(readme, page) if abs(float(shown) - float(measured)) > ROUNDING_S]
    if re.search(rf"(application sees|outage|costs)[^.\d\n]*{NUMBER} s\b", readme.partition("\n## ")[2]):
        faults.append("README.md repeats an outage below its first screen")
    if faults:
        sys.exit("\n".join(f"figures: {fault}" for fault in faults))


if __name__ == "__main__":
    main()
