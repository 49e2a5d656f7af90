"""The cluster restarts a server whose fence module is outdated or not loaded, unless that would not help."""

import os
import shutil
import signal
from pathlib import Path

import named_problems
from checks import expect, hold
from cluster import server_major
from helpers import hangs, releases
from helpers.backups import begin_slow_backup
from helpers.fence import Session, ask_for_module, wait_module
from releases import FORMAT_3, FORMAT_8, PATIENCE_S, RELEASE_9, TODAY, programs_of
from shell import stays, wait_for
from trial import scenario, variant

DELAY_S = 300   # from the upgrade of the last data node
STEP_S = 30     # far longer than the cluster takes from one restart to the next
STOP_S = 12     # far longer than a lease, and shorter than any grace of a module
TURNS_IT_ON = "it turns the module on by itself"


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


@scenario(durability=(), bare=releases.OLD_PROGRAMS, long=True)
def upgrade_9_module_unloadable(stage, _note):
    """when a standby cannot load the new library, the primary keeps its server and the earlier module"""
    cluster = releases.found(stage, RELEASE_9, data=2, witnesses=1)
    primary, standby = cluster.data_nodes
    before = primary.postmaster()
    for node in (*cluster.witnesses, standby, primary):
        releases.replace_and_settle(cluster, node, TODAY)
    for node in cluster.data_nodes:
        library = Path(node.host.path("bin", f"raftmgr-fence-{server_major()}.so"))
        damaged = b"none" + library.read_bytes()[4:]
        library.unlink()
        library.write_bytes(damaged)
    wait_for("the standby's restart", lambda: "module_failed" in named_problems.names(primary), DELAY_S + PATIENCE_S, 1)
    stays("the primary's server", lambda: primary.postmaster() == before, STEP_S, 1)
    hold("the primary has a module", primary.runs_module())


@scenario(durability=(), bare=releases.OLD_PROGRAMS, long=True)
def upgrade_3_module(stage, note):
    """the module of 0.3.0 counts as none: the guard stops its server at the end of the lease, but not one with today's"""
    cluster = releases.found(stage, TODAY, data=2, witnesses=1)
    name = f"raftmgr-fence-{server_major()}.so"
    node = cluster.primary()
    os.remove(node.host.path("bin", name))
    shutil.copy(os.path.join(programs_of(FORMAT_3), name), node.host.path("bin", name))
    node.rmctl("restart", timeout_s=PATIENCE_S)
    hold("the primary has stayed, and has a module", cluster.wait_settled(PATIENCE_S) is node and node.runs_module())
    cluster.install(node, TODAY)
    named_problems.wait(node, "module_pending", node)
    node.host.signal(node.daemon.pid, signal.SIGSTOP)
    wait_for("the guard to stop the server", lambda: not node.postmaster(), STOP_S, 0.2)
    node.host.signal(node.daemon.pid, signal.SIGCONT)

    node = cluster.wait_settled(PATIENCE_S)
    wait_module(node, "on")
    before = node.postmaster()
    for member in cluster.nodes:
        member.host.signal(member.daemon.pid, signal.SIGSTOP)
    stays("the server with today's module", lambda: node.postmaster() == before, STOP_S, 1)
    for member in cluster.nodes:
        member.host.signal(member.daemon.pid, signal.SIGCONT)
    cluster.wait_settled(PATIENCE_S)
    note(cluster.check_rows())


@scenario(durability=(), root=True, bare="its backup takes minutes", unfenced=TURNS_IT_ON, long=True)
def module_restart_waits(stage, _note):
    """the restart for the module waits for a node that is down, for five minutes after its return, and for a base backup"""
    cluster = stage.cluster = stage.new_cluster(fence_module="off")
    cluster.found()
    primary, standby = cluster.data_nodes
    before = primary.postmaster()
    standby.host.kill()
    ask_for_module(primary, "on")
    stays("the primary without its standby", lambda: primary.postmaster() == before, DELAY_S + 10, 1)
    standby.boot()
    cluster.wait_settled()
    stays("the primary after the return", lambda: primary.postmaster() == before, DELAY_S - 2 * STEP_S, 1)
    backup = begin_slow_backup(cluster, primary)
    stays("the backup", lambda: backup.poll() is None and primary.postmaster() == before, 3 * STEP_S, 1)
    primary.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_progress_basebackup")
    wait_for("the restart", lambda: primary.postmaster() not in (None, before), PATIENCE_S, 1)
    hold("the primary has stayed", cluster.wait_settled() is primary and primary.runs_module())


@scenario(durability=(), bare="it removes the module's library", unfenced=TURNS_IT_ON)
def module_library_on_slow_disk(stage, _note):
    """the search for a missing library does not hold the daemon up; once it is installed, the server is due for a restart"""
    cluster = stage.cluster = stage.new_cluster(fence_module=None)
    primary = cluster.data_nodes[0]
    library = cluster.program(f"raftmgr-fence-{server_major()}.so")
    hangs.preload(primary, hangs.install_library(stage, cluster.place))
    cluster.found()
    os.rename(library, library + ".away")
    try:
        primary.rmctl("restart", timeout_s=PATIENCE_S)
        cluster.wait_settled()
        hangs.order(primary, "slow libraries")
        stays("the primary", lambda: primary.in_recovery() is False, 2, 0.5)
        primary.rmctl("config", "set", "maximum_lag_on_failover", "2MB", timeout_s=10)
        named_problems.wait(primary, "module_failed", primary, quotes=["is not installed"])
    finally:
        os.rename(library + ".away", library)
        hangs.order(primary, "")
    named_problems.wait(primary, "module_pending", primary)
    primary.rmctl("restart", "--pending", timeout_s=2 * PATIENCE_S)
    cluster.wait_settled()
    hold("the server has the module", primary.runs_module())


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
