"""The steps of repmgr's quick start that need no service manager. tests/packages has the others."""

import os
import pwd
import shlex

from shell import Failure, wait_for
from trial import scenario

PATIENCE_S = 40
RECEIVES = "SELECT 1 FROM pg_stat_wal_receiver WHERE status = 'streaming'"


def refuse_a_foreign_directory(cluster, node):
    """Root has made the directory. The dry run says so, and names the command that helps."""
    os.mkdir(node.data, 0o755)
    if os.geteuid() != cluster.place.owner[0]:
        refused = cluster.clone(node, cluster.nodes[0], "--dry-run", check=False)
        if refused.returncode == 0 or f"chown {pwd.getpwuid(cluster.place.owner[0]).pw_name}:" not in refused.stderr:
            raise Failure(f"a dry run passes a directory of root: {refused.stderr}")
    os.chown(node.data, *cluster.place.owner)


@scenario(durability=None, bare="it follows a first user")
def quick_start(stage, _note):
    """a clone into an empty directory streams when it is started by hand, and each refusal names a command that works"""
    cluster = stage.new_cluster(data=2, witnesses=0)
    cluster.claim_tested = True
    first, second = cluster.nodes
    first.configure()
    second.configure(join=[first])
    cluster.initdb(first)
    cluster.begin(first)
    refuse_a_foreign_directory(cluster, second)
    for command in ("/nowhere/restore %d", "no-such-restore %d"):
        second.configure(join=[first], clone_command=command, restore_command="false")
        if "is missing" not in cluster.clone(second, first, "--dry-run", check=False).stderr:
            raise Failure(f"a dry run passes the clone_command {command}")
    second.configure(join=[first], clone_command=None, restore_command=None)
    cluster.clone(second, first, "--fast-checkpoint")
    cluster.start_plain(second)
    wait_for("the standby to stream", lambda: second.sql(RECEIVES), PATIENCE_S, 0.2)
    if first.sql("SELECT application_name, sync_state FROM pg_stat_replication") != [[second.name, "async"]]:
        raise Failure("the primary does not show the new standby as asynchronous")

    hint = second.rmctl("standby", "register", check=False).stderr.splitlines()[-1]
    if shlex.split(hint.rpartition(": ")[2]) != ["raftmgrd", "-f", second.conf]:
        raise Failure(f"the missing command is not named: {hint}")
    cluster.register(second)
    cluster.wait_settled()
    if first.rmctl("node", "rejoin", "--dry-run", check=False).returncode != 24:
        raise Failure("a dry run lets the primary rejoin")
    for upstream, status in ((1, 0), (2, 1), (7, 1)):
        done = second.rmctl("standby", "follow", "--dry-run", f"--upstream-node-id={upstream}", check=False)
        if done.returncode != status:
            raise Failure(f"a dry run with the upstream {upstream} ends with {done.returncode}: {done.stderr}")

    second.host.kill()
    wait_for("the loss of the standby", lambda: not any(
        row["reachable"] for row in first.status()["members"] if row["node_id"] == 2), PATIENCE_S, 0.2)
    if first.rmctl("restart", "--all", "--dry-run", "--force", check=False).returncode == 0:
        raise Failure("restart --all ends well although it leaves a node out")
    cluster.clone(second, first, "--fast-checkpoint", "--force")
    cluster.start_plain(second)
    if second.sql("SELECT 1 WHERE current_setting('primary_conninfo') <> ''"):
        raise Failure("a member's copy streams under its name without raftmgrd")
