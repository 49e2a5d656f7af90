"""PostgreSQL's regression and isolation suites on a primary, and the comparison of two such runs."""

import collections
import difflib
import glob
import os
import re
import shutil

from cluster import server_major
from shell import Failure, run

SUITE_S = 1800
PASSED_LEAST = 0.9  # two runs in which most tests fail would be equal, too
SHOWN_LINES = 30
# directory: program, schedule
SUITES = {"regress": ("pg_regress", "parallel_schedule"), "isolation": ("pg_isolation_regress", "isolation_schedule")}

Result = collections.namedtuple("Result", "passed output")


def build_library(programs, directory):
    """The regression suite loads regress.so, which no package has, and two modules of contrib."""
    headers = os.path.join(programs, f"../../../include/postgresql/{server_major()}/server")
    run([os.environ.get("CC", "cc"), "-w", "-D_GNU_SOURCE", "-fPIC", "-shared", "-fwrapv", "-fno-strict-aliasing", "-I", headers,
         "-o", os.path.join(directory, "regress.so"), os.path.join(directory, "regress.c")], timeout_s=300)
    for name in ("autoinc.so", "refint.so"):
        shutil.copy(os.path.join(programs, "lib", name), directory)


def run_suite(primary, suite):
    """The result of each test, by its name."""
    host, programs = primary.host, os.path.dirname(primary.cluster.pg)
    program, schedule = SUITES[suite]
    inputs = shutil.copytree(os.path.join(programs, "suites", suite), host.path(f"{suite}-in"))
    outputs = host.mkdir(f"{suite}-out")
    if suite == "regress":
        build_library(programs, inputs)
    done = host.run([os.path.join(programs, "lib/pgxs/src/test", suite, program), f"--bindir={primary.cluster.pg}",
                     f"--inputdir={inputs}", f"--outputdir={outputs}", f"--dlpath={inputs}", "--max-connections=4",
                     f"--schedule={inputs}/{schedule}", f"--host={host.path('sockets')}", f"--port={primary.pg_port}",
                     "--user=postgres"], check=False, timeout_s=SUITE_S)
    # From PostgreSQL 16 on, the lines are those of TAP.
    passed = {new or old for new, old in re.findall(r"^ok \d+ +[-+] (\S+)|(\S+) +\.\.\. ok", done.stdout, re.M)}
    results = {}
    for path in glob.glob(f"{outputs}/results/*.out"):
        name = os.path.basename(path).removesuffix(".out")
        with open(path, encoding="utf-8", errors="replace") as file:
            results[name] = Result(name in passed, file.read().replace(host.directory, "HOST"))
    with open(f"{inputs}/{schedule}", encoding="utf-8") as file:
        scheduled = {name for line in file if line.startswith("test:") for name in line.split()[1:]}
    if set(results) != scheduled or len(passed) < PASSED_LEAST * len(scheduled):
        raise Failure(f"of {len(scheduled)} tests of {suite}, {len(results)} have run and {len(passed)} passed:\n"
                      f"{done.stdout[-1500:]}{done.stderr[-1500:]}")
    return results


def run_all(primary):
    return {suite: run_suite(primary, suite) for suite in SUITES}


def compare(with_module, without):
    """Raises Failure for outputs that differ, unless PostgreSQL itself lists both as right. Returns a summary."""
    summary, differences = [], []
    for suite, results in with_module.items():
        equal = 0
        for name, ours in sorted(results.items()):
            plain = without[suite][name]
            equal += ours.output == plain.output
            if ours.output != plain.output and not (ours.passed and plain.passed):
                differences += list(difflib.unified_diff(
                    plain.output.splitlines(), ours.output.splitlines(), f"{suite}/{name} without the module",
                    f"{suite}/{name} with it", lineterm=""))[:SHOWN_LINES]
        failed = sorted(name for name, result in results.items() if not result.passed)
        summary.append(f"{suite}: {equal} of {len(results)} outputs are equal" +
                       (f" (not as expected: {' '.join(failed)})" if failed else ""))
    if differences:
        raise Failure("\n".join(summary + differences))
    return "; ".join(summary)
