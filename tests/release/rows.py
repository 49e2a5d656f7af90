"""Defines the tests of each tier. gate.txt selects the gate from the fixed tests, and the others are the rotation."""

import itertools
import os
import pathlib
import random
import re
import runpy
import shutil
import sys

from inputs import EVERYTHING
from runner import Test

TOP = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(TOP / "tests/live"))

from catalog import load_scenarios, trials_by_cluster

MAKE = f"make -j{os.cpu_count()}"
BUILD = os.environ.get("BUILD") or "build"
SEEDS_EACH, SOAK_EACH = 500, 4  # each search takes only minutes, so that a budget of an hour reaches all kinds
# The default draws them seldom, or never.
PROFILES = ("archives", "full-disks", "changes", "upgrades", "untrusted", "untrusted-any", "takeovers", "volumes",
            "lasting", "lasting-untrusted", "one-sided", "one-sided-untrusted",
            "source", "source-wide", "rewrites", "damage")
SOAK_KINDS = ("all", "logical", "lasting", "changes", "disturbances", "plain", "pairs")
# Seeds of the search over pairs. They have each durability, each operation but the major upgrade, and most untidy states.
SOME_PAIRS = "1612 1845 2839"
LIVE_S = 3600
# These scenarios run alone. The first blocks other programs that search /proc, and the others measure times.
ALONE = r"stranger-hangs-in-exec|pooled-switchovers|ten-clusters|upgrade-([13678]-opens|\d-(rolling|way-back|unprepared))"
BUILT = ("make deps-all", "make pg13 pg15 pg17 pg18", f"{MAKE} all helpers")
SOAK_BUILT = (*BUILT, f"make pg19 && {MAKE} helpers", f"{MAKE} previous-release")
SOAK = "tests/soak/run --jobs ${CLUSTERS:-2}"
# The commit of each format's release.
RELEASES = re.search(r"^RELEASES := (.*)", (TOP / "tools/upgrade.mk").read_text("utf-8"), re.M)[1].split()
NEWEST_PG = 18  # for the live scenarios, unless one declares that it needs another. `make test` covers the system's version
NO_ROOT = "" if os.geteuid() == 0 else "it needs root"
# The default hosts are namespaces of this machine. Their system is made once, and its apt has one major version of PostgreSQL.
OWN_HOSTS = bool(os.environ.get("HOSTS"))
NO_HOSTS = "" if OWN_HOSTS else NO_ROOT
HOSTS_BUILT = () if OWN_HOSTS else ("tests/packages/host-image",)
NO_TWO_MAJORS = "" if OWN_HOSTS else "it needs HOSTS=PROGRAM for hosts whose apt has two major versions"
NO_X86 = "" if os.uname().machine == "x86_64" else "it needs x86_64"
NO_JEPSEN = NO_ROOT or ("" if shutil.which("lein") or os.environ.get("JEPSEN_CLASSPATH") else "it needs Leiningen")
HAS_IMAGES = os.environ.get("DOCKER_IMAGES") or os.path.exists("/var/run/docker.sock")
NO_BASE_IMAGE = "" if HAS_IMAGES else "it needs a Docker Engine that can pull postgres:17, or DOCKER_IMAGES"
NO_CONDA = "" if shutil.which("micromamba") else "it needs micromamba"


def checks():
    yield Test("checks/test", "make test-both SEED=1 HELM=no", ("make deps-all",))
    yield Test("checks/chart", "tools/helm.sh && make chart", ("make deps",), lacks="" if shutil.which("helm") else NO_CONDA)
    yield Test("checks/documents", "make references texts agreements", ("make deps",), reads=EVERYTHING)
    built = ("make deps", "tools/cbmc.sh", f"{MAKE} sim-bin sanitized")
    for name, target in (("prove", "prove"), ("walks-asan", "walks-asan"), ("plants", "sim-self-test")):
        yield Test(f"checks/{name}", f"make {target}", built, idle=True)
    for profile, count in (("all", 1000), ("source", 200)):
        yield Test(f"checks/seeds-{profile}", f"{BUILD}/bin/raftmgr-sim --many {count} --from 1001 --profile {profile}",
                   ("make deps", f"{MAKE} sim-bin"))
    yield Test("checks/clang", "make clang", ("make deps-strict",))
    yield Test("checks/unit-walk", "make unit T=decide_node", ("make deps",))
    yield Test("checks/stops", "make stops", ("make deps",))
    yield Test("checks/first-hour", "tests/fresh/first-hour", ("make deps-all",))
    yield Test("checks/cover", "make cover", ("make deps",))
    yield Test("checks/live-tsan", "make live-tsan", ("make deps",))
    yield Test("checks/sim-asan", "make sim-asan", ("make deps",))
    yield Test("checks/arm64", "make test-arm64", ("make deps",), lacks=NO_X86)


def live():
    load_scenarios()
    earlier = (*BUILT, f"{MAKE} releases")
    for trial, group in ((trial, names[0]) for names in trials_by_cluster() for trial in names):
        part, prepare = "live", BUILT
        if trial == "surface-list":  # writes a list, and tests nothing
            continue
        if trial.startswith("patch-day"):
            prepare = (*BUILT, "tools/minors.sh build/minors")
        if trial == "major-twice":
            prepare = (*BUILT, f"make pg19 && {MAKE} helpers")
        if re.match(r"upgrade-\d|worker-of-", trial):
            part, prepare = "formats", earlier
        # The gate's rows share one build, which is unoptimized to save minutes.
        if re.fullmatch(r"upgrade-[3-69]-(opens|survivor|unprepared|package|rolling|mixed|scripts|way-back|tls)", trial):
            built = (f"{BUILD}/releases/{commit}/built" for commit in RELEASES[3:7])
            prepare = (*BUILT, " ".join([MAKE, "RELEASES_OPT=-O0", *built, "previous-release"]))
        beside = not re.match(ALONE, trial)
        yield Test(f"{part}/{trial}", f"tests/live/run --pg {NEWEST_PG} {trial}", prepare, beside=beside, limit_s=LIVE_S,
                   group=group if beside else f"only {trial}")
    yield Test("formats/stored", f"{MAKE} unit T=format_stored", ("make deps",))
    yield Test("formats/steps", f"{MAKE} unit-bin T=format_steps && tests/upgrade/steps", earlier)


def servers():
    for major in (15, 17, 18):
        for suite in ("suites", "mix", "remedies"):
            yield Test(f"module/{major}/{suite}", f"make test-module MODULE_MAJORS={major} T={suite}")
    for major in range(13, 20):
        yield Test(f"versions/{major}", f"make test-matrix MAJORS={major}", lacks=NO_CONDA if major in (14, 16) else "")


def packages():
    yield Test("packages/patch-day", "make test-patch-day")
    yield Test("packages/deb", "make deb")
    yield Test("packages/reproducible", "make test-reproducible", BUILT[:2])
    yield Test("packages/tarball", "make tarball", lacks=NO_ROOT)
    yield Test("packages/rpm", "make rpm")
    yield Test("packages/rpm-13", "SUITE=trixie tools/fresh.sh 'make rpm'", lacks=NO_ROOT)
    for part in ("short", "findings", "example", "mixed", "upgrade"):
        yield Test(f"docker/{part}", f"make test-docker T={part}", lacks=NO_ROOT)
    for part in ("on-postgres", "safeguards", "upgrade-on-postgres", "build"):
        yield Test(f"docker/{part}", f"make test-docker T={part}", lacks=NO_ROOT or NO_BASE_IMAGE)
    yield Test("hosts/rpm", "make test-hosts-rpm", HOSTS_BUILT, lacks=NO_HOSTS)
    for script in ("run", "quick-start", "sites", "clusters", "drill-timer", "replace-host", "routes", "administration",
                   "standby", "deadlocks", "recipes", "root-packaging", "root-rmctl", "by-hand"):
        yield Test(f"hosts/{script}", f"make test-hosts T={script}", HOSTS_BUILT, lacks=NO_HOSTS)
    yield Test("hosts/installed", "tests/packages/installed", (*HOSTS_BUILT, "make deps", f"{MAKE} all helpers"), lacks=NO_HOSTS)
    for case in ("move", "old", "varied", "refusals", "kills", "reboots", "undos", "undo-reboots", "resumed",
                 "surprises", "losses"):
        yield Test(f"hosts/patroni/{case}", f"make test-hosts-patroni T={case}", HOSTS_BUILT, lacks=NO_HOSTS)
    yield Test("hosts/by-hand/upgrade", "make test-hosts-previous", HOSTS_BUILT, lacks=NO_HOSTS)
    for part in ("fleet", "accidents", "disasters", "production", "upgrade", "authority", "objects", "example", "later", "lock",
                 "links"):
        yield Test(f"hosts/ansible/{part}", f"make test-ansible T={part}", HOSTS_BUILT, lacks=NO_HOSTS)
    for part in ("s3", "copies"):
        yield Test(f"hosts/ansible/{part}", f"make test-ansible T={part}", HOSTS_BUILT, lacks=NO_HOSTS or NO_CONDA)
    yield Test("hosts/next-debian", "make test-hosts-next-debian", HOSTS_BUILT, lacks=NO_HOSTS)
    yield Test("hosts/major", "make test-hosts-major FROM=${FROM:-13} TO=${TO:-15}", lacks=NO_TWO_MAJORS)
    yield Test("hosts/patch-day", "make test-patch-day-hosts", HOSTS_BUILT, lacks=NO_HOSTS)
    yield Test("hosts/repository", "make test-hosts-repository", HOSTS_BUILT, lacks=NO_HOSTS or NO_CONDA)
    yield Test("hosts/formats", "make test-upgrade-hosts", HOSTS_BUILT, lacks=NO_HOSTS)
    for name in ("demo", "test", "deb", "install"):
        yield Test(f"fresh/{name}", f"make test-fresh T={name}", lacks=NO_ROOT)
        yield Test(f"fresh/13-user/{name}", f"make test-fresh T={name} SUITE=trixie LOGIN=tester", lacks=NO_ROOT)
    for row in ("cloud", "cloud:test", "container", "container:test", "ubuntu-22.04", "ubuntu-24.04", "pgdg", "no-apt"):
        yield Test(f"fresh/{row.replace(':', '-')}", f"make test-fresh T={row}", lacks=NO_ROOT)


def soak():
    yield Test("soak/controls", f"{SOAK} --controls", SOAK_BUILT, lacks=NO_ROOT)
    yield Test("soak/kept", f"{SOAK} --again --no-retry kept", BUILT, lacks=NO_ROOT)
    yield Test("soak/some-pairs", f"{SOAK} --again --pg {NEWEST_PG} --kind pairs {SOME_PAIRS}", BUILT, lacks=NO_ROOT)
    yield Test("soak/all-pairs", f"{SOAK} --again --pg {NEWEST_PG} pairs", SOAK_BUILT, lacks=NO_ROOT)
    yield Test("soak/slot-pairs-17", f"{SOAK} --again --pg 17 pairs:slots", SOAK_BUILT, lacks=NO_ROOT)
    for what in (*runpy.run_path(str(TOP / "tests/soak/matrix.py"))["WHAT"], "node"):
        yield Test(f"soak/matrix-{what}", f"{SOAK} --again matrix:{what}", SOAK_BUILT, lacks=NO_ROOT)


def fixed():
    """Returns all tests whose inputs are fixed, by name."""
    trials = sorted(live(), key=lambda test: test.name.startswith("formats/"))
    controls = Test("jepsen/controls", "make jepsen-controls", lacks=NO_JEPSEN)
    return {test.name: test for test in (*checks(), *trials, *servers(), *packages(), *soak(), controls)}


def gate_list():
    """Returns the name and the planned seconds of each row of gate.txt."""
    lines = (TOP / "tests/release/gate.txt").read_text("utf-8").splitlines()
    return [(words[0], int(words[1])) for line in lines if (words := line.partition("#")[0].split())]


def gate():
    """Returns the tests of gate.txt. A row pg13/NAME is live/NAME on that PostgreSQL."""
    known, tests = fixed(), []
    for name, _ in gate_list():
        other = re.fullmatch(r"pg(13|15|17)/(.*)", name)
        if not (test := known.get(f"live/{other[2]}" if other else name)):
            sys.exit(f"tests/release/gate.txt: there is no test {name}")
        if other:
            test = test._replace(name=name, command=f"tests/live/run --pg {other[1]} {other[2]}", group=other[1] + test.group)
        tests.append(test)
    return tests


def rotation():
    listed = dict(gate_list())
    return [test for name, test in fixed().items() if name not in listed]


def searches():
    """Returns the searches with new seeds. Their kinds alternate, and each log begins with the command that repeats it."""
    first = random.randrange(10**6, 2 * 10**9)
    seeds = [Test(f"seeds/{name}", f"set -x; {BUILD}/fast/bin/raftmgr-sim --many {SEEDS_EACH} --from {first} --profile {name}",
                  ("make deps", "make sim-fast")) for name in ("all", *PROFILES)]
    targets = sorted(path.stem.removeprefix("fuzz_") for path in TOP.glob("tests/fuzz/fuzz_*.c"))
    fuzz = [Test(f"fuzz/{name}", f"set -x; make fuzz T={name} TIME=30") for name in targets]
    soaks = [Test(f"soak/{kind}", f"set -x; {SOAK} --again --kind {kind} {first}-{first + SOAK_EACH - 1}", SOAK_BUILT,
                  lacks=NO_ROOT) for kind in SOAK_KINDS]
    soaks.insert(2, Test("soak/two-clusters",
                         f"set -x; SOURCE_SEEDS={first}-{first + 1} tests/live/run --pg {NEWEST_PG} source-search",
                         BUILT, lacks=NO_ROOT))
    jepsen = [Test(f"jepsen/{name}", f"set -x; make jepsen WORKLOADS={name} TIME=300", lacks=NO_JEPSEN)
              for name in ("append", "register", "set", "repeat", "ledger", "sequence", "subscribe", "publish")]
    return [test for turn in itertools.zip_longest(seeds, soaks, fuzz, jepsen) for test in turn if test]


TIERS = {"gate": gate, "rotation": rotation, "search": searches}
