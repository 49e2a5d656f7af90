#!/usr/bin/python3 -B
"""Finds code outside src/core/log that reads a format, or the release of a peer.

A daemon converts old state before it decides anything, so no decision depends on either. one-format.txt lists the files of the
agreement on the next format, and the functions that are exceptions, each with its reason.
"""

import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
LIST = "tests/lint/one-format.txt"
# The fence module has no state of the cluster. Its "format" is that of PostgreSQL's messages.
EXEMPT = ("src/core/log/", "src/fence/")
NO_CODE = re.compile(r"""/\*.*?\*/|//[^\n]*|'(?:\\.|[^'\\])'|"(?:\\.|[^"\\])*"|^#include[^\n]*""", re.S | re.M)
FIELDS = r"(?:->|\.)(?:format|format_min|format_max|daemon_version)\b|\brelease(?:->|\.)version\b|&\w[\w.>-]*[.>]release\b"
CALLS = r"command_since|format_of|format_or_newest|message_is_outdated|slot_list_capacity|releases_find|releases_format_for"
FUNCTION = re.compile(r"[A-Za-z][^(=;]*?\b(\w+)\(")


def make_pattern(format_h):
    """Matches the fields and functions above, and each number or origin that format.h defines."""
    names = re.findall(r"^#define (\w+) \d|^ +(ORIGIN_\w+) =", format_h, re.M)
    return re.compile(rf"{FIELDS}|\b(?:{'|'.join([CALLS, *map(''.join, names)])})\b")


def find_readers(pattern, sources):
    """Yields the file, the function, the line number and the word of each use. Outside a function, that is "-"."""
    for path, text in sources.items():
        function = "-"
        code = "" if path.startswith(EXEMPT) else NO_CODE.sub(lambda token: "\n" * token[0].count("\n"), text)
        for number, line in enumerate(code.split("\n"), 1):
            if head := FUNCTION.match(line):
                function = head[1]
            yield from ((path, function, number, word) for word in pattern.findall(line))
            if line.startswith("}"):
                function = "-"


def find_faults(pattern, sources, listing):
    """Yields each use that is not listed, each row that no use needs, and each row without a reason."""
    rows = set()
    for paragraph in listing.strip().split("\n\n"):
        rows.update(line for line in paragraph.splitlines() if line[0] != "#")
        if paragraph[0] != "#":
            yield f"{LIST}: {paragraph.splitlines()[0]} has no reason"
    unused = set(rows)
    for path, function, number, word in find_readers(pattern, sources):
        allowing = rows & {path, f"{path} {function}"}
        unused -= allowing
        if not allowing:
            yield f"{path}:{number}: {function} reads {word.lstrip('->.&')}: name the difference in src/core/log, or see {LIST}"
    yield from (f"{LIST}: {row} reads no format or release any more: remove the row" for row in sorted(unused))


def check_plants(pattern):
    """Planted conditions are found, also beside a listed function. What only looks like them is not."""
    def judge(body, path="src/core/a.c", listing="# why\nsrc/core/a.c listed"):
        sources = {"src/core/a.c": "static int listed(void)\n{\n    return c->format;\n}\n"}
        sources[path] = sources.get(path, "") + f"bool other(const struct cluster *c)\n{{\n    {body}\n}}\n"
        return list(find_faults(pattern, sources, listing))

    for planted in ("return c->format < 5;", "if (report.release.version[0])", "x = command_since(COMMAND_KEY);",
                    "theirs = &row->report->release;", "return n >= SLOTS_FORMAT;", "return c->origin != ORIGIN_LATER;"):
        if not judge(planted) or judge(planted, "src/core/log/b.c"):
            yield f"{planted} is not noticed, or is refused in src/core/log"
    for harmless in ('/* c->format */ say("a.format");', "vprintf(format, LSN_FORMAT);", "c->release(STEP_RELEASE);"):
        if judge(harmless):
            yield f"{harmless} is taken for a condition"
    if not judge("", listing="src/core/a.c listed") or not judge("", listing="# why\nsrc/core/a.c\nsrc/core/gone.c"):
        yield "a row without a reason, or without a use, is not noticed"


def main():
    """Prints the faults."""
    sources = {str(path.relative_to(ROOT)): path.read_text("utf-8") for suffix in ("c", "h", "def")
               for path in sorted(ROOT.glob(f"src/**/*.{suffix}"))}
    pattern = make_pattern(sources["src/core/log/format.h"])
    faults = [*check_plants(pattern), *find_faults(pattern, sources, (ROOT / LIST).read_text("utf-8"))]
    print("\n".join(faults) or "one-format: only core/log, the agreement and the listed exceptions read a format or a release")
    return bool(faults)


if __name__ == "__main__":
    sys.exit(main())
