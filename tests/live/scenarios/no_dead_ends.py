"""A switchover, a rewind or a clone does not wait for something that cannot come."""

import os
import shutil
import signal
from pathlib import Path

from checks import expect
from helpers.disks import trial_on
from helpers.hosts import DebianCluster
from shell import Failure, now_us, run, wait_for, write_file
from trial import scenario, variant


@scenario(root=True, fresh=True)
def target_restarts(trial):
    """the target of a switchover crashes before it has the last WAL: the old primary returns within seconds"""
    old, target = trial.primary, trial.standbys[0]
    checkpointer = int(old.value("SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'"))
    old.host.signal(checkpointer, signal.SIGSTOP)   # holds the switchover until the target is down
    trial.fault(now_us())
    command = old.host.start([trial.cluster.program("rmctl"), "-f", old.conf, "switchover", "--to", target.name],
                             "switchover.log")
    wait_for("the switchover to begin", lambda: old.host.count_in("command=switchover", "daemon.log"), 20, 0.01)
    target.host.inside(["nft", "add table ip live; add chain ip live out { type filter hook output priority 0; };"
                        f" add rule ip live out ip daddr {old.host.address} tcp dport {old.pg_port} reject with tcp reset"])
    for pid in target.postgres_pids():
        target.host.signal(pid, signal.SIGKILL)
    postmaster = old.postmaster()
    old.host.signal(checkpointer, signal.SIGCONT)
    wait_for("the old primary to stop", lambda: old.postmaster() != postmaster, 60, 0.05)
    target.host.heal()
    trial.writes_again(deadline_s=15)
    if command.wait(60) == 0 or trial.cluster.wait_settled() is not old:
        raise Failure("the switchover should have gone back to the old primary")


@variant("restore-command-hangs", "that never returns", given={"seconds": 600})
@scenario(fresh=True, bare="it has a restore_command of its own", restore_command="sleep $(cat ../delay || echo 0); false %f %p")
def restore_command_is_slow(trial, seconds=1):
    """a switchover and a failover do not wait for a slow restore_command"""
    for node in trial.cluster.data_nodes:
        write_file(node.host.path("delay"), f"{seconds}\n", 0o644)
    trial.fault(now_us())
    trial.primary.rmctl("switchover", timeout_s=60)
    new = trial.failover()
    trial.cluster.wait_settled()
    trial.primary, standby = new, trial.primary
    postmaster = standby.postmaster()
    trial.fault(new.kill_postmaster())
    trial.failover()
    if standby.postmaster() != postmaster:
        raise Failure("the standby was restarted to get rid of its restore_command")


@scenario(durability=(), root=True, bare="its configuration lies where Debian puts it")
def rewind_without_includes(stage, note):
    """root owns a postgresql.conf without raftmgr's include lines, and restore_command is in raftmgr.conf: the rewind works"""
    cluster = stage.new_cluster(kind=DebianCluster)
    for node in cluster.data_nodes:
        node.settings.update(rejoin="rewind", restore_command=f"cp {cluster.archive}/%f %p")
    with trial_on(cluster, note) as trial:
        old = trial.primary
        trial.diverge()
        old.host.kill()
        trial.failover()
        conf = Path(old.host.path("etc", "postgresql.conf"))
        lines = conf.read_text(encoding="utf-8").splitlines(keepends=True)
        conf.write_text("".join(line for line in lines if "/raftmgr." not in line and "restore_command" not in line), "utf-8")
        for path, mode in ((conf, 0o644), (conf.parent, 0o755)):
            os.chown(path, 0, 0)
            path.chmod(mode)
        trial.finish(next_failure=False)
        if not os.listdir(old.host.path("state", "diverged")):
            raise Failure("the node has needed no rewind")


@scenario(root=True, fresh=True, bare="the parent of its data directory belongs to root")
def reinit_below_root(trial):
    """node reinit below a directory of root waits for nothing in vain, and names the commands for a missing directory"""
    primary, node = trial.primary, trial.standbys[0]
    parent = os.path.dirname(node.data)
    trial.fault(now_us())
    os.chown(parent, 0, 0)
    os.chmod(parent, 0o755)
    if "timed out while waiting" in (said := primary.rmctl("node", "reinit", node.name, timeout_s=60).stderr):
        raise Failure(said)
    node.host.kill()
    shutil.rmtree(node.data)
    node.boot()

    def refusal():
        done = primary.rmctl("node", "reinit", node.name, "--dry-run", check=False)
        return done.returncode != 0 and "mkdir" in done.stderr and " ".join(done.stderr.split())
    said = wait_for("the dry run to be refused", refusal, 20, 0.5)
    expect(primary.rmctl("node", "reinit", node.name, check=False).stderr, "mkdir")
    run(["sh", "-c", said.split("run: ")[1]])
    primary.rmctl("node", "reinit", node.name, timeout_s=60)
