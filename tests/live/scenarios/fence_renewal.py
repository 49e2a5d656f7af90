"""The cluster restarts a server whose fence module is outdated or not loaded, unless that would not help."""

import os

import named_problems
from checks import expect, hold
from cluster import server_major
from helpers import releases
from helpers.fence import Session, wait_module
from releases import FORMAT_8, PATIENCE_S, TODAY
from shell import stays, wait_for
from trial import scenario, variant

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


@variant("module_by_default_later", "but not before the time that the operator has chosen", given={"later": True})
@scenario(durability=(), bare="it founds a cluster around a client", long=True)
def module_by_default(stage, _note, later=False):
    """without the setting, a server that was in use at its registration gets the module by an announced restart"""
    cluster = stage.new_cluster(1, 0, fence_module=None)
    cluster.claim_tested = True
    node = cluster.nodes[0]
    node.configure()
    cluster.initdb(node)
    cluster.make_secret()
    node.start_daemon()
    cluster.wait_control(node)
    session = Session(node)
    expect(node.rmctl("primary", "register", timeout_s=PATIENCE_S).stderr, "five minutes", f"rmctl restart {node.name} --at")
    named_problems.wait(node, "module_pending", node)
    if later:
        node.rmctl("restart", node.name, "--at", f"+{DELAY_S + 40}s")
        stays("the server without the module", lambda: not node.runs_module(), DELAY_S + 20, 2)
    session.ask("SELECT 'undisturbed'", "undisturbed")
    wait_for("the restart", node.runs_module, DELAY_S + PATIENCE_S, 1)
    wait_module(node, "on")
