"""Chooses the cases, builds the images that they need, and runs them. Start it with `run`."""

import argparse
import concurrent.futures
import functools
import os
import sys
import time
import traceback

import adoptions
import clusters
import findings
import safeguards
import unchanged
import upgrades
from project import (EARLIER_IMAGE, EARLIER_TREE, OWN_IMAGE, PREVIOUS_ADOPTING_IMAGE, PREVIOUS_IMAGE, PREVIOUS_TREE, ROOT,
                     Skipped, build, docker, has_base, options)
from shell import Failure, write_file

OWN_BUILD, ADOPTING_BUILD = "Build the image:", "No image of raftmgr is published"


def real_build():
    """The first stage compiles the package on the base image, and the result adopts a database."""
    build(ADOPTING_BUILD, stage=None)
    adoptions.official_still_runs()


def archives():
    """Writes the images for tests/kube/run into files."""
    write_file(os.path.join(ROOT, "pause", "Dockerfile"), 'FROM scratch\nCOPY pause /\nENTRYPOINT ["/pause"]\n')
    docker("build", "-t", "raftmgr-test-pause", os.path.join(ROOT, "pause"))
    for name, image in (("raftmgr", OWN_IMAGE), ("earlier", EARLIER_IMAGE), ("pause", "raftmgr-test-pause")):
        docker("tag", image, f"localhost/{name}")
        docker("save", "-o", os.path.join(ROOT, f"{name}.tar"), f"localhost/{name}")
        docker("rmi", f"localhost/{name}")


# Each group has its cases, and what they need. The first seven run by default.
GROUPS = {
    "findings": ([case for name, case in vars(findings).items() if name[0] == "d" and name[1].isdigit()], {"own", "earlier"}),
    "example": ([clusters.own_example], {"own"}),
    "mixed": ([clusters.mixed, *unchanged.CASES], {"own", "earlier"}),
    "on-postgres": ([clusters.adoption, clusters.from_nothing, clusters.stale_volume, clusters.lost_volumes, clusters.three_hosts,
                     adoptions.refusals, adoptions.misplaced_data, adoptions.official_still_runs, adoptions.own_configuration,
                     adoptions.failed_init, adoptions.killed], {"base", "adopting"}),
    "safeguards": (safeguards.CASES, {"base", "adopting"}),
    "upgrade": ([upgrades.required_steps], {"own", "previous"}),
    "upgrade-on-postgres": ([upgrades.unchanged_file], {"base", "adopting", "previous-adopting"}),
    "short": ([clusters.short], {"own"}),
    "build": ([real_build], {"base"}),
    "archives": ([archives], {"own", "earlier", "pause"}),
}
RESTART_ENGINE = (clusters.own_example, clusters.adoption)


def name_of(case):
    """Returns the name by which a case is chosen."""
    return case.__name__.replace("_", "-")


def choose(names):
    """Returns each chosen case with its needs."""
    chosen = {}
    for name in names or list(GROUPS)[:7]:
        found = {case: needs for group, (cases, needs) in GROUPS.items() for case in cases if name in (group, name_of(case))}
        if not found:
            sys.exit(f"docker: '{name}' is neither a case nor one of the groups {', '.join(GROUPS)}")
        chosen.update(found)
    return chosen


@functools.cache
def provide(need):
    """Builds an image, once. Returns why that cannot be done, or None."""
    if need in ("base", "adopting", "previous-adopting") and not has_base():
        return f"the engine has no image {options.base}: see DOCKER_IMAGES in tests/docker/engine"
    if need == "own":
        build(OWN_BUILD)
    elif need == "earlier":
        build(OWN_BUILD, EARLIER_TREE, "earlier-stage", EARLIER_IMAGE)
    elif need == "adopting":
        build(ADOPTING_BUILD)
    elif need == "previous":
        build(OWN_BUILD, PREVIOUS_TREE, "previous-stage", PREVIOUS_IMAGE)
    elif need == "previous-adopting":
        build(ADOPTING_BUILD, PREVIOUS_TREE, "previous-stage", PREVIOUS_ADOPTING_IMAGE)
    return None


def run_case(case, lacks):
    """Returns "passed", "failed" or "skipped"."""
    begun = time.monotonic()
    result, detail = "passed", ""
    try:
        if lacks:
            raise Skipped(lacks)
        case()
    except Skipped as reason:
        result, detail = "skipped", f", {reason}"
    except Failure:
        result, detail = "failed", f"\n{traceback.format_exc(-4)}"
    print(f"{name_of(case)}: {result} in {time.monotonic() - begun:.0f} s{detail}")
    return result


def main():
    """Returns the exit status."""
    parser = argparse.ArgumentParser()
    parser.add_argument("--base", default=options.base)
    parser.add_argument("--earlier", action="store_true")
    parser.add_argument("--jobs", type=int, default=1)
    parser.add_argument("--needs", action="store_true")
    parser.add_argument("names", nargs="*")
    parser.parse_args(namespace=options)
    chosen = choose(options.names)
    if options.needs:
        print(*set().union(*chosen.values()))
        return 0
    lacks = {case: next(filter(None, map(provide, sorted(needs))), None) for case, needs in chosen.items()}
    results = [run_case(case, lacks.pop(case)) for case in RESTART_ENGINE if case in chosen]
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        results += pool.map(run_case, lacks, lacks.values())
    print(", ".join(f"{results.count(result)} {result}" for result in ("passed", "failed", "skipped")))
    return int("failed" in results or "passed" not in results)


if __name__ == "__main__":
    sys.exit(main())
