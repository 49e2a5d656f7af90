"""The cluster restarts a server whose fence module is outdated, unless that would not help."""

import os

import named_problems
from checks import expect, hold
from cluster import server_major
from helpers import releases
from releases import FORMAT_8, PATIENCE_S, TODAY
from shell import wait_for
from trial import scenario

DELAY_S = 300   # from the upgrade of the last data node


@scenario(durability=(), bare=releases.OLD_PROGRAMS, long=True)
def upgrade_8_module(stage, note):
    """after a rolling upgrade, each server is restarted for the new module, except on a host that lacks the library"""
    cluster = releases.found(stage, FORMAT_8, data=3, witnesses=0)
    primary, standby, lacking = cluster.data_nodes
    before = cluster.postmasters()
    for node in (lacking, standby, primary):
        releases.replace_and_settle(cluster, node, TODAY)
        if node is lacking:
            os.remove(lacking.host.path("bin", f"raftmgr-fence-{server_major()}.so"))
    named_problems.wait(primary, "module_outdated", primary)
    named_problems.wait(primary, "module_failed", lacking, quotes=["is not installed"])
    releases.check_same_servers(cluster, before)
    wait_for("the primary's restart", lambda: primary.postmaster() not in (None, before[primary.name]), DELAY_S + PATIENCE_S, 1)
    hold("the primary has stayed", cluster.wait_primary() is primary)
    named_problems.wait_gone(primary, "module_outdated")
    hold("the standby was restarted", standby.postmaster() != before[standby.name])
    hold("the host without the library keeps its server", lacking.postmaster() == before[lacking.name])
    expect(primary.rmctl("cluster", "event").stdout, "to load the fence module")
    note(cluster.check_rows())
