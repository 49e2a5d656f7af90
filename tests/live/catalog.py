"""Loads the scenarios, names their trials, and chooses the PostgreSQL of each."""

import importlib
import os
import shutil

from cluster import repmgr_client
from folders import FILES
from trial import SCENARIOS


def load_scenarios():
    for name in FILES:
        importlib.import_module(f"scenarios.{name}")


def name_of(scenario, durability):
    return scenario.name + (f"/{durability}" if durability else "")


def needs_of(scenario, major, bindir):
    """Returns what the scenario lacks with this PostgreSQL, or None."""
    if major not in scenario.pg_range:
        nearest = min(scenario.pg_range, key=lambda other: abs(other - major))
        return f"another version of PostgreSQL (make pg{nearest})"
    if scenario.repmgr and not os.path.exists(repmgr_client(bindir)):
        return "the client of repmgr for this PostgreSQL (make deps)"
    needed = (scenario.program or "").replace("{major}", str(major)).split()
    if not all(os.path.exists(name) if os.path.isabs(name) else shutil.which(name) for name in needed):
        return "a program that is not there (make deps-all)"
    return None


def choose_major(scenario, tested, servers):
    """Returns the major version for a scenario: the tested one, or else the nearest that has what it needs, or None.

    servers has the directory of the programs for each major version.
    """
    fitting = [major for major, bindir in servers.items() if not needs_of(scenario, major, bindir)]
    return min(fitting, key=lambda major: (abs(major - tested), -major), default=None)


def trials_by_cluster():
    """Returns the names of all trials, in lists of those that can share a cluster."""
    groups = {}
    for scenario in SCENARIOS.values():
        for durability in scenario.durability or (None,):
            name = name_of(scenario, durability)
            shared = (repr(scenario.shape), bool(scenario.bare), bool(scenario.unfenced), scenario.pg_range,
                      scenario.repmgr)
            groups.setdefault(name if scenario.fresh or scenario.long or not durability else shared, []).append(name)
    return list(groups.values())
