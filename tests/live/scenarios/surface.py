"""What the last release has offered to the programs of its users is still there."""

import glob
import os

from patience import Patience
from shell import Failure
from surface import lists, programs, running, tables
from trial import scenario

TREE = os.path.abspath(os.path.join(os.path.dirname(__file__), "..", "..", ".."))
LISTS = os.path.join(TREE, "tests", "golden", "surface")


def survey(stage, tree, candidates):
    """The surface of the programs under test, which were built from this tree."""
    cluster = stage.new_cluster()
    cluster.claim_tested = True  # it ends with a host that is lost
    known = tables.survey(tree, candidates) | programs.survey(cluster.bin, candidates)
    return lists.without_spare_nulls(known | running.Survey(cluster, known, candidates).run())


@scenario(quick=True, durability=None, bare="the lists were taken from a bare cluster",
          patient=Patience("it must see a failover that still waits for the lease", failure_timeout="6s", lease_ttl="8s"))
def surface(stage, note):
    """no command, flag, setting, exit status, JSON key, path, metric, event, variable or SQL object has gone"""
    releases = {os.path.basename(path).removesuffix(".txt"): lists.read(path) for path in glob.glob(f"{LISTS}/*.txt")}
    if not releases:
        raise Failure(f"{LISTS} has no list")
    found = survey(stage, TREE, set().union(*releases.values()))
    report = ""
    for release, listed in sorted(releases.items()):
        gone = lists.gone(listed, found)
        report += f"{release} has offered this, and it is gone:\n{lists.text(gone)}" if gone else ""
        note(f"{release}: {len(listed)} items")
    if report:
        raise Failure(report)


@scenario(long=True, durability=None, bare="the lists are taken from a bare cluster",
          patient=Patience("it must see a failover that still waits for the lease", failure_timeout="6s", lease_ttl="8s"))
def surface_list(stage, note):
    """writes the list of a release, for tools/surface.sh"""
    release, tree = os.environ.get("SURFACE_RELEASE"), os.environ.get("SURFACE_TREE")
    if not release or not tree:
        raise Failure("run tools/surface.sh")
    earlier = [lists.read(path) for path in glob.glob(f"{LISTS}/*.txt") if not path.endswith(f"/{release}.txt")]
    found = survey(stage, tree, tables.candidates_of(tree).union(*earlier))
    lists.write(f"{LISTS}/{release}.txt", release, found)
    note(f"{len(found)} items")
