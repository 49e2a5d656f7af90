"""The fence module through the life of a node: how it is loaded, and when it must let clients through."""

import os
import signal

import named_problems
from checks import wait_says
from cluster import server_major
from helpers.fence import ANSWER_S, LIBRARIES, Session, ask_for_module, restart, signal_all, stay_silent, wait_module
from releases import PATIENCE_S
from shell import Failure, stays, wait_for, write_file
from trial import LEASE_S, scenario


def library(cluster):
    return cluster.program(f"raftmgr-fence-{server_major()}.so")


def alter_libraries(node, how):
    node.sql(f"ALTER SYSTEM {how}")
    node.sql("SELECT pg_reload_conf()")
    named_problems.wait(node, "restart_pending", quotes=[LIBRARIES])


def check_operators_libraries(node):
    alter_libraries(node, f"SET {LIBRARIES} = pg_stat_statements, auto_explain")
    restart(node, "on", "pg_stat_statements, auto_explain")
    node.sql("SELECT pg_reload_conf(), current_setting('pg_stat_statements.max')")
    stays("no wish for a restart", lambda: "restart_pending" not in named_problems.names(node), 3, 0.5)
    alter_libraries(node, f"SET {LIBRARIES} = no_such_library")
    restart(node, "on", "pg_stat_statements, auto_explain", check=False)
    wait_says(node, "no_such_library", deadline_s=ANSWER_S)
    alter_libraries(node, f"RESET {LIBRARIES}")
    restart(node, "on", "")


@scenario(durability=None, bare="it sets the libraries of the server itself", unfenced="it turns the module on by itself")
def fence_loading(stage, note):
    """the module comes at a restart, beside the operator's libraries; without a usable library the server starts"""
    cluster = stage.new_cluster(fence_module="off")
    cluster.found()
    primary, standby = cluster.data_nodes
    wait_module(standby, "off")
    ask_for_module(standby, "on")
    wait_says(primary, f"Fence module: waits for a restart on {standby.name}; off on {primary.name}", deadline_s=ANSWER_S)
    restart(standby, "on", "")
    check_operators_libraries(standby)

    path = library(cluster)
    os.rename(path, path + ".good")
    write_file(path, "no library", 0o755)  # as an upgrade, this leaves the running server alone
    if not standby.value("SHOW raftmgr.fence").startswith("on"):
        raise Failure("a new session has lost the module with its file")
    restart(standby, "failed", "")
    wait_says(primary, "could not load library", deadline_s=ANSWER_S)
    named_problems.follow(primary, "module_failed", standby, first=lambda: os.rename(path + ".good", path))
    wait_module(standby, "on")
    os.rename(path, path + ".good")
    restart(standby, "failed", "")
    wait_says(primary, "is not installed", deadline_s=ANSWER_S)
    os.rename(path + ".good", path)
    restart(standby, "on", "")

    cluster.wait_settled()
    primary.rmctl("propose-switchover", "--to", standby.name, timeout_s=PATIENCE_S)
    cluster.wait_settled()
    Session(standby).ask("CREATE TABLE after_a_promotion ()", "CREATE TABLE")
    note("a standby without the module follows a primary with it")


@scenario(durability=None, bare="it founds a cluster whose server has no clients")
def fence_from_the_start(stage, note):
    """by default, primary register restarts a server that nobody uses for the module, and announces the restart of another"""
    for used in (False, True):
        cluster = stage.new_cluster(1, 0, fence_module=None)
        cluster.claim_tested = True
        node = cluster.nodes[0]
        node.configure()
        cluster.initdb(node)
        cluster.make_secret()
        node.start_daemon()
        cluster.wait_control(node)
        session = Session(node) if used else None
        said = node.rmctl("primary", "register", timeout_s=PATIENCE_S).stderr
        if session:
            session.ask("SELECT 'undisturbed'", "undisturbed")
        if ("disconnects its clients" if used else "was restarted") not in said:
            raise Failure(said)
        wait_module(node, "pending" if used else "on")
    note("restarted, and left alone")


def kill_daemon_and_guard(node):
    guards = node.guard_pids()
    node.stop_daemon(signal.SIGKILL)
    signal_all(node, guards, signal.SIGKILL)


def goes_on(session, seconds):
    def answers():
        session.ask("SELECT 'here'", "here")
        return True
    stays("an open fence", answers, seconds, 0.2)


@scenario(durability=None, root=True, bare="it takes the cluster apart")
def fence_in_a_pause(stage, note):
    """a pause opens the fence also without daemon and guard; the next guard's page counts; detach opens it for good"""
    cluster = stage.new_cluster(fence_module="on")
    cluster.found()
    cluster.claim_tested = True
    primary, standby = cluster.data_nodes
    session = Session(primary)
    primary.rmctl("pause")
    wait_for("the guard to pause", lambda: primary.host.count_in("mode=paused", "daemon.log"), ANSWER_S)
    kill_daemon_and_guard(primary)
    goes_on(session, LEASE_S + 1)
    primary.start_daemon()
    cluster.wait_control(primary)
    cluster.wait_settled()
    primary.rmctl("unpause")
    goes_on(session, 1)

    held = [primary.daemon.pid, *primary.guard_pids()]  # the old page still says "paused"
    signal_all(primary, held, signal.SIGSTOP)
    wait_for("the end of the lease", lambda: primary.in_recovery() is None, ANSWER_S)
    stay_silent("the pause of an earlier guard still counts", session.send("SELECT 'late'"))
    signal_all(primary, held, signal.SIGCONT)
    session.expect("late")
    cluster.wait_settled()

    primary.rmctl("pause")
    for node in (standby, primary):
        node.rmctl("detach")
        node.stop_daemon()
        node.rmctl("detach")
    standby.pg_ctl("promote")
    for node in (primary, standby):
        Session(node).ask("CREATE TABLE detached ()", "CREATE TABLE")
    primary.pg_ctl("restart", "-l", primary.host.path("restart.log"))
    own = primary.sql("SELECT name FROM pg_settings WHERE source = 'command line' OR setting ~ 'raftmgr[.](start|pg_hba)'")
    if own or primary.value("SELECT current_setting('raftmgr.fence', true)"):
        raise Failure(f"pg_ctl has restarted the detached server with raftmgr's options: {own}")
    note("the detached standby was promoted by hand, and answers")
