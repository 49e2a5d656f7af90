"""Parameters of PostgreSQL that all nodes share: set while clients write, put into effect by restarts, and never a trap."""

import os
from concurrent.futures import ThreadPoolExecutor

from shell import Failure, now_us, wait_for
from trial import scenario

LOADED_S = 20
ASKED_S = 8
RESTARTS_S = 120


def shown(node, name="max_connections"):
    return node.value(f"SHOW {name}")


def share(trial, name, value):
    trial.primary.rmctl("config", "set", "--postgresql", name, value)


def waits_for_restart(cluster, nodes, kinds=("needed", "in place")):
    """The status says of all these nodes that their PostgreSQL has to be restarted."""
    def told():
        members = (cluster.status() or {}).get("members") or []
        return all(member["restart"] in kinds for member in members if member["node_id"] in [n.number for n in nodes])
    wait_for("the status to ask for restarts", told, ASKED_S, 0.2)


def restart_all(trial, expected, option="--all"):
    """Restarts all servers, and returns which node is the primary then."""
    trial.primary.rmctl("restart", option, timeout_s=RESTARTS_S)
    trial.primary = trial.cluster.wait_settled()
    trial.writes_again()
    values = [shown(node) for node in trial.cluster.data_nodes]
    if set(values) != {expected}:
        raise Failure(f"max_connections is {values} after the restarts, and not {expected}")


def fail_over_and_heal(trial):
    """A failover while values differ, and the old primary comes back."""
    trial.lose_primary()
    trial.writes_again()
    trial.heal()
    trial.primary = trial.cluster.wait_settled()


@scenario(data=3, witnesses=0)
def max_connections_for_all(trial):
    """max_connections is raised and lowered on all nodes under load; failovers work before and after the restarts"""
    cluster = trial.cluster
    trial.fault(now_us())
    share(trial, "max_connections", "150")
    waits_for_restart(cluster, cluster.data_nodes)
    fail_over_and_heal(trial)
    restart_all(trial, "150")
    share(trial, "max_connections", "70")
    waits_for_restart(cluster, [trial.primary], ("in place",))
    fail_over_and_heal(trial)
    restart_all(trial, "70")
    trial.primary.rmctl("config", "reset", "max_connections")
    restart_all(trial, "60")


@scenario(fresh=True)
def restart_before_primary_has_value(trial):
    """restart --all puts a lowered value into effect even if the primary takes it only after the standby's restart"""
    trial.fault(now_us())
    old = trial.primary
    draft = os.path.join(old.data, "raftmgr.shared-parameters.conf.raftmgr-new")
    os.mkdir(draft)  # the primary cannot write its file while this is there
    old.rmctl("config", "set", "--postgresql", "max_connections", "50", timeout_s=RESTARTS_S)
    before = old.postmaster()

    def let_write():
        wait_for("the switchover", lambda: old.postmaster() != before, RESTARTS_S)
        os.rmdir(draft)

    with ThreadPoolExecutor() as pool:
        writable = pool.submit(let_write)
        restart_all(trial, "50")
        writable.result()


@scenario(fresh=True)
def restart_at_once(trial):
    """restart --all directly after a lowered value restarts the primary first, and needs no switchover"""
    trial.fault(now_us())
    old = trial.primary
    old.rmctl("config", "set", "--postgresql", "max_connections", "50")
    restart_all(trial, "50")
    if trial.primary is not old:
        raise Failure("the primary has changed")


@scenario(fresh=True)
def restart_pending(trial):
    """restart --pending sees a parameter that was set a moment ago, and restarts nothing when it is repeated"""
    trial.fault(now_us())
    share(trial, "max_connections", "150")
    restart_all(trial, "150", "--pending")
    before = [node.postmaster() for node in trial.cluster.data_nodes]
    for more in (["--force"], [trial.primary.name], ["--at", "+1h"]):
        if trial.primary.rmctl("restart", "--pending", *more, check=False).returncode != 1:
            raise Failure(f"--pending was accepted with {more}")
    said = trial.primary.rmctl("restart", "--pending", timeout_s=RESTARTS_S).stderr
    if "no node waits" not in said or before != [node.postmaster() for node in trial.cluster.data_nodes]:
        raise Failure(f"no restart was needed: {said}")


@scenario()
def parameter_refused(trial):
    """a typo changes nothing, and a value with which no server can start leaves each one its last configuration"""
    cluster, standby = trial.cluster, trial.standbys[0]
    trial.fault(now_us())
    for name, value in (("work_memm", "1MB"), ("work_mem", "much"), ("port", "1"), ("max_wal_senders", "1"),
                        ("primary_conninfo", "host=x")):
        answer = trial.primary.rmctl("config", "set", "--postgresql", name, value, check=False)
        if answer.returncode == 0 or name not in answer.stderr:
            raise Failure(f"{name} = {value}: {answer.stderr}")
    share(trial, "work_mem", "5MB")
    wait_for("the value on all nodes", lambda: {shown(node, "work_mem") for node in cluster.data_nodes} == {"5MB"},
             LOADED_S, 0.1)
    standby.sql("ALTER SYSTEM SET work_mem = '7MB'")
    standby.sql("SELECT pg_reload_conf()")
    wait_for("the override to go", lambda: shown(standby, "work_mem") == "5MB", LOADED_S, 0.1)
    share(trial, "superuser_reserved_connections", "1000")  # more than max_connections: only a start finds that
    waits_for_restart(cluster, [standby])
    before = trial.primary.postmaster()
    answer = trial.primary.rmctl("restart", "--all", check=False, timeout_s=RESTARTS_S)
    if trial.primary.postmaster() != before:
        raise Failure("restart --all went on after the standby had fallen back")
    said = " ".join(answer.stderr.split())
    if answer.returncode == 0 or "(1000)" not in said or "config reset superuser_reserved_connections" not in said:
        raise Failure(f"a restart that fell back says: {said}")
    if shown(standby, "superuser_reserved_connections") != "3" or shown(standby, "work_mem") != "5MB":
        raise Failure("the standby has not started with its last configuration")
    cluster.wait_settled()
    trial.lose_primary()
    trial.writes_again()
    trial.heal()
    cluster.wait_settled()
    for name in ("superuser_reserved_connections", "work_mem"):
        trial.primary.rmctl("config", "reset", name)


@scenario(durability=())
def parameters_of_a_new_node(stage, note):
    """a node that joins later starts with the parameters that were set for all nodes"""
    cluster = stage.new_cluster(data=2, witnesses=0)
    first, late = cluster.nodes
    first.configure()
    late.configure(join=[first])
    cluster.initdb(first)
    cluster.begin(first)
    for name, value in (("work_mem", "5MB"), ("max_connections", "150")):
        first.rmctl("config", "set", "--postgresql", name, value)
    cluster.join(late)
    found = [shown(late, name) for name in ("work_mem", "max_connections")]
    note(f"work_mem, max_connections: {found}")
    if found != ["5MB", "150"]:
        raise Failure(f"the new node has {found}")
    late.rmctl("config", "reset", "work_mem")
    wait_for("the node's own value", lambda: shown(late, "work_mem") == "4MB", LOADED_S, 0.1)
