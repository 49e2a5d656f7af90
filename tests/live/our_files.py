"""Checks that each entry of the hosts' state and runtime directories has a row in src/base/our_file.def.

A restore, a detach and a downgrade treat a file as its row says, so they would leave a file without a row behind.
"""

import contextlib
import os
import pathlib
import re

from shell import Failure

TABLE = pathlib.Path(__file__).resolve().parents[2] / "src/base/our_file.def"
PLACES = {"state": "STATE", "run": "RUNTIME"}
DRAFT = ".raftmgr-new"  # ends the name of a file that is about to replace the one of a row
# What the scenarios themselves put there: a mounted file system, files that fill it, and a log on the disk that fails.
STAGED = re.compile(r"lost\+found|filler.*|raftmgrd\.log")


def pattern_of(place):
    """Returns a regular expression for the names that the table has for this place."""
    names = re.findall(rf'^OUR_FILE\(\w+, {place}, "([^"]+)"', TABLE.read_text("utf-8"), re.M)
    return "|".join(re.sub(r"<\w+>", r"\\d+", re.escape(name)) for name in names)


def without_row(host_directory):
    """Returns the paths of the entries that the table lacks. A scenario may have removed a directory, or made it a file."""
    found = []
    for directory, place in PLACES.items():
        with contextlib.suppress(FileNotFoundError, NotADirectoryError):
            found += [f"{directory}/{name}" for name in sorted(os.listdir(os.path.join(host_directory, directory)))
                      if not re.fullmatch(pattern_of(place), name.removesuffix(DRAFT)) and not STAGED.fullmatch(name)]
    return found


def check_files(hosts):
    """Raises Failure if a host has such an entry. It first ends the faults of the disks, which could block the listing."""
    for host in hosts:
        host.relieve()
    if unknown := [f"{host.name}/{path}" for host in hosts for path in without_row(host.directory)]:
        raise Failure(f"src/base/our_file.def has no row for {', '.join(unknown)}")
