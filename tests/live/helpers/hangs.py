"""Helpers for scenarios in which raftmgrd hangs or crashes. tests/preload/hang.c makes the faults."""

import os
import re
import shutil

from shell import Failure, read_file, write_file

LIMIT_S = 10    # the least that a daemon accepts
SHORT_LIMIT = {"hang_timeout": f"{LIMIT_S}s", "stall_timeout": "3s"}
END_S = 60      # on a busy machine, a loop that spins needs longer to use its time up
TURN = "daemon_turn_parts"  # a static function, which only the symbol table knows
LIBRARY = "hang.so"


def install_library(stage, place):
    return shutil.copy(os.path.join(stage.build, "bin", LIBRARY), os.path.join(place.directory, "bin"))


def preload(node, library):
    """The node's next daemon follows order()."""
    node.host.variables.update(LD_PRELOAD=f"{node.host.environment()['LD_PRELOAD']} {library}",
                               RAFTMGR_LIVE_HANG=node.host.path("fault"))


def order(node, fault):
    write_file(node.host.path("fault"), fault)


def functions(log, thread=r"\w+"):
    """The names in the backtraces of a log, with the innermost call first."""
    return re.findall(rf" error daemon\.frame thread={thread} depth=\d+ function=(\w+)", log)


def check_record(log, event, function, thread="loop"):
    """Fails unless the log has this event with the version and a build ID, and a backtrace through this function."""
    if not re.search(rf" error daemon\.{event} \S+ version=\d+\.\d+\S* build=[0-9a-f]{{16,}} ", log):
        raise Failure(f"the log lacks daemon.{event}:\n{log[-2000:]}")
    if function and function not in functions(log, thread):
        raise Failure(f"no backtrace of the thread {thread} has {function}:\n{log[-4000:]}")


def read_report(node):
    """Runs rmctl report, and returns a function that reads a file of the archive."""
    archive = node.rmctl("report", "--force", node.host.path("report.tar.gz"), timeout_s=END_S).stdout.strip()
    return lambda name: node.host.run(["tar", "-xzOf", archive, "--wildcards", f"*/{name}"]).stdout


def log_of(node):
    return read_file(node.settings.get("log_file") or node.host.path("daemon.log"))
