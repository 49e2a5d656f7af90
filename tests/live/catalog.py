"""Loads the scenarios, and names their trials."""

import importlib

from folders import FILES
from trial import SCENARIOS


def load_scenarios():
    for name in FILES:
        importlib.import_module(f"scenarios.{name}")


def name_of(scenario, durability):
    return scenario.name + (f"/{durability}" if durability else "")


def trials_by_cluster():
    """Returns the names of all trials, in lists of those that can share a cluster."""
    groups = {}
    for scenario in SCENARIOS.values():
        for durability in scenario.durability or (None,):
            name = name_of(scenario, durability)
            shared = (repr(scenario.shape), bool(scenario.bare), bool(scenario.unfenced))
            groups.setdefault(name if scenario.fresh or scenario.long or not durability else shared, []).append(name)
    return list(groups.values())
