#!/usr/bin/python3 -B
"""Files that no test here can run agree with the source: limits.md, the rpm, the nightly workflow, and the floors of coverage.

An argument names another tree, whose files are then held against this source.
"""

import pathlib
import re
import sys

SOURCE = pathlib.Path(__file__).resolve().parent.parent.parent
TREE = pathlib.Path(sys.argv[1]) if sys.argv[1:] else SOURCE
DAY_US = 86_400_000_000
# The beginning of a row, a constant, and how the row writes its value.
LIMITS = (
    ("a file for `rmctl config import`", "MANIFEST_BYTES_MAX", lambda value: f"{value >> 10} KiB"),
    ("a file for `rmctl config import`", "MEMBERS_MAX", lambda value: f"{2 * value} nodes"),
    ("parameters of `rmctl config set", "SHARED_BYTES_MAX", lambda value: f"{value >> 10} KiB"),
    ("parameters of `rmctl config set", "SHARED_RULES_MAX", lambda value: f"{value} rules"),
    ("jobs of", "JOBS_MAX", lambda value: f"{value},"),
    ("jobs of", "AHEAD_MAX_US", lambda value: f"{value // DAY_US} days"),
    ("a password of", "PASSWORD_SIZE", lambda value: f"{value - 1} bytes"),
    ("the name of a cluster", "HOST_CLUSTER_SIZE", lambda value: f"{value - 1} characters"),
    ("the last WAL that an elected node", "TAIL_BYTES_MAX", lambda value: f"{value >> 20} MiB"),
    ("skipped timeline numbers", "BRIDGED_MAX", str),
    ("changes of the synchronous standbys", "TRAIL_STAMPS_MAX", str),
    ("what a node may have missed", "COPIES_KEPT", lambda value: f"{value} entries"),
)
CODE = "\n".join(path.read_text(encoding="utf-8") for path in sorted(SOURCE.glob("src/**/*.[ch]")))


def text_of(name):
    path = TREE / name
    return path.read_text(encoding="utf-8") if path.exists() else ""


def constant(name):
    """The value of a product, in which `<< N` stands for a power of two."""
    value = 1
    for shift, number in re.findall(r"(<< )?\b(\d+)", re.search(rf"^#define {name} ([^/\n]*)", CODE, re.MULTILINE)[1]):
        value *= 1 << int(number) if shift else int(number)
    return value


def limits():
    for row, name, written in LIMITS:
        found = re.search(rf"^\| {re.escape(row)}[^|]*\|(.*)", text_of("docs/reference/limits.md"), re.MULTILINE)
        if not found or not re.search(rf"\b{written(constant(name))}(?!\d)", found[1]):
            yield f'limits.md lacks "{written(constant(name))}" ({name}) in the row "{row}"'


def rpm():
    spec, page = text_of("packaging/rpm/raftmgr.spec"), text_of("docs/reference/rpm.md")
    if not re.search(r"^Requires: +findutils$", spec, re.MULTILINE):
        yield "the rpm does not require findutils"
    if f'port="{constant("PEER_PORT_DEFAULT")}"' not in text_of("packaging/rpm/firewalld.xml"):
        yield "the rpm's service for firewalld lacks the port of the members"
    if "firewalld/services/raftmgr.xml" not in spec.partition("%files")[2] or "--add-service=raftmgr" not in page:
        yield "the service for firewalld is not packed, or rpm.md does not open it"
    # The policy knows /run as /var/run.
    labeled = re.search(r"^%global selinux_paths /var(\S+)", spec, re.MULTILINE)
    for latch in ("/run/raftmgr/latch-1.conf", "/run/raftmgr-shop/latch-1.conf"):
        if not labeled or not re.fullmatch(labeled[1], latch) or "--type postgresql_var_run_t" not in spec:
            yield f"the rpm does not label {latch} for a confined PostgreSQL"


def nightly():
    workflow = text_of(".github/workflows/nightly.yml")
    for folder in ("/tmp", "/var/tmp"):
        if not re.search(rf"^ +options: .*--volume {folder}( |$)", workflow, re.MULTILINE):
            yield f"in nightly.yml, {folder} is no volume, and so cannot hold the upper directory of an overlay"
    parts = set(re.findall(r'Test\(f?"(\w+)/', text_of("tests/release/rows.py")))
    for part in parts - set(re.findall(r"part: (\w+)", workflow)):
        yield f"nightly.yml does not run the part {part}"


def floors():
    """`make cover` fails for a file of src/core without a floor, but only after a long run."""
    listed = {line.partition(" ")[0] for line in text_of("tests/lint/cover-floors.txt").splitlines()}
    for path in sorted({str(path.relative_to(SOURCE)) for path in SOURCE.glob("src/core/**/*.c")} - listed):
        yield f'tests/lint/cover-floors.txt has no floor for a new file: add the line "{path} 0" at its place in the order'


if __name__ == "__main__":
    sys.exit("\n".join(f"agreements: {fault}" for fault in (*limits(), *rpm(), *nightly(), *floors())) or None)
