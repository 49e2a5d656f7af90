"""rmctl node reinit and node cleanup, and what status shows of clones and rewinds."""

import glob
import os
import signal

import named_problems
from checks import hold, refused
from helpers import hangs
from helpers.clones import COPY_S, links, old_data, restart_with
from programs import Programs
from shell import now_us, run, wait_for, write_file
from trial import scenario


def copy_of(asked, node):
    return next((copy for copy in (asked.status() or {}).get("copies", []) if copy["to"] == node.name), {})


def await_copying(asked, node, source=None):
    def copies():
        copy = copy_of(asked, node)
        return copy.get("copied_bytes") and (source is None or copy["source"] == source.name)
    wait_for(f"{asked.name} to show the progress of {node.name}", copies, COPY_S, 0.1)


@scenario(data=3, root=True, fresh=True)
def reinit(trial):
    """ordered on a witness, a clone outlives rmctl, its daemon and the primary, keeps the node's paths, and happens once"""
    cluster, primary = trial.cluster, trial.primary
    witness = cluster.witnesses[0]
    node = [other for other in cluster.data_nodes if other is not primary][-1]
    refused(witness, ["node", "reinit", primary.name], "is the primary")
    refused(node, ["node", "reinit", witness.name], "is a witness")
    refused(node, ["node", "reinit", "nobody"], "there is no node")
    refused(node, ["reinit"], "rmctl node reinit NODE")
    before, paths, server = dict(node.settings), links(node), node.postmaster()
    restart_with(node, pg_basebackup_options="--max-rate=5M", waldir=None, tablespace_mapping=None, rejoin="follow")
    cluster.wait_settled()
    witness.rmctl("node", "reinit", node.name, "--dry-run")
    hold("a dry run changes nothing", node.postmaster() == server and not old_data(node))

    trial.fault(now_us())
    follower = witness.host.start([cluster.program("rmctl"), "-f", witness.conf, "node", "reinit", node.name], "reinit.log")
    for asked in cluster.nodes:
        await_copying(asked, node)
    hold("the text has the progress", f"In progress: clone of {node.name} from" in witness.status_text())
    follower.send_signal(signal.SIGHUP)
    trial.writes_again()
    trial.outage_below(2_000_000)
    node.stop_daemon(signal.SIGKILL)
    node.start_daemon()
    await_copying(node, node)
    trial.fault(now_us())
    primary.host.kill()
    trial.failover()
    said = witness.rmctl("node", "reinit", node.name, timeout_s=COPY_S).stderr
    hold(f"the same command follows the clone: {said}", "already" in said and "was rebuilt" in said)
    hold(f"the old data is kept once: {old_data(node)}", len(old_data(node)) == 1)
    hold(f"WAL and tablespaces stay at {paths}, not {links(node)}", links(node) == paths)

    node.settings = before
    restart_with(node)
    named_problems.follow(witness, "old_data_kept", node)
    left = [old for path in (node.data, *paths) for old in glob.glob(path + ".old-*")]
    hold(f"no old data is left: {left}", not left)
    wait_for("the log to name the removal", lambda: node.host.count_in(f"{node.name} has removed old data", "daemon.log"), 30)
    events = witness.rmctl("cluster", "event", "--event", "raftmgr_reinit", "--csv").stdout
    hold(f"one order has begun and ended: {events}", events.count("raftmgr_reinit") == 2)


@scenario(durability=(), root=True, bare="only the permissions of old data matter")
def cleanup_needs_rights(stage, _note):
    """no cleanup is offered while a directory of root would make it fail. Root's files and empty directories do not"""
    cluster = stage.new_cluster()
    witness, node = cluster.witnesses[0], cluster.data_nodes[1]
    hangs.preload(node, hangs.install_library(stage, cluster.place))
    cluster.found()
    hangs.order(node, "slow old data")
    old = node.host.mkdir(os.path.basename(node.data) + ".old-1")
    for name, mode in (("saved", 0o755), ("empty", 0o755), ("lost+found", 0o700)):
        os.mkdir(os.path.join(old, name), mode)
    for name in ("saved/file", "file"):
        write_file(os.path.join(old, name), "")
    named_problems.wait(witness, "old_data_kept", node)     # a disk that hangs under it holds up no other finding
    hangs.order(node, "")
    named_problems.wait(witness, "cleanup_would_fail", node, quotes=[f"{old}/saved"])
    hold("no cleanup is offered", not named_problems.wait(witness, "old_data_kept", node)["command"])
    hold("it is only a note", witness.rmctl("status", check=False).returncode == 0)
    os.chown(os.path.join(old, "saved"), *node.host.place.owner)
    named_problems.follow(witness, "old_data_kept", node)


def needs_reinit(cluster, node):
    """Status and `node rejoin` name the command, and it repairs the node."""
    witness = cluster.witnesses[0]
    command = f"rmctl node reinit {node.name}"
    wait_for(f"status to name {command}", lambda: command in witness.status_text(), COPY_S, 0.5)
    begun = now_us()
    refused(node, ["node", "rejoin"], command)
    hold("node rejoin fails at once", now_us() - begun < 20_000_000)


@scenario(durability=("strict",), root=True, fresh=True, bare="it damages the data directory", rejoin="follow")
def reinit_states(trial):
    """a damaged, a diverged and a delayed node are cloned anew; strict, and the only copy of a commit, need --force"""
    cluster, primary = trial.cluster, trial.primary
    witness, (node,) = cluster.witnesses[0], cluster.others(primary, *cluster.witnesses)
    trial.fault(now_us())
    refused(witness, ["node", "reinit", node.name], "all commits would wait")
    node.host.kill()
    wait_for("the refusal", lambda: "does not answer" in witness.rmctl("node", "reinit", node.name, check=False).stderr, 20)
    os.unlink(node.data + "/PG_VERSION")
    write_file(node.data + "/own.conf", "# of this host", 0o600, cluster.place.owner)
    node.boot()
    needs_reinit(cluster, node)
    witness.rmctl("node", "reinit", node.name, timeout_s=COPY_S)
    hold("the node keeps its configuration", os.path.exists(node.data + "/own.conf"))
    trial.writes_again()
    cluster.wait_settled()

    trial.diverge()
    trial.fenced(primary)
    primary.host.kill()
    cluster.wait_primary(primary)
    primary.boot()
    needs_reinit(cluster, primary)
    refused(witness, ["node", "reinit", primary.name, "--discard-old-data"], "only copy would be deleted")
    named_problems.follow(witness, "standby_diverged")
    hold("the diverged data is kept", len(old_data(primary)) == 1)
    cluster.wait_settled()

    witness.rmctl("member", "set", primary.name, "recovery_min_apply_delay", "1h")
    witness.rmctl("node", "reinit", primary.name, "--force", "--discard-old-data", timeout_s=COPY_S)
    hold("no more data is kept", len(old_data(primary)) == 1)
    hold("the copy is delayed", primary.value("SHOW recovery_min_apply_delay") == "1h")
    witness.rmctl("member", "set", primary.name, "recovery_min_apply_delay", "0")
    cluster.wait_settled()

    witness.rmctl("member", "set", primary.name, "priority", "0")
    node.host.kill()
    wait_for("the refusal", lambda: "only copy of acknowledged commits" in witness.rmctl(
        "node", "reinit", primary.name, "--force", "--dry-run", "--timeout=1", check=False).stderr, 20, 0.5)
    witness.rmctl("member", "set", primary.name, "priority", "100")


def on_small_disk(node, megabytes):
    """Makes the data directory a file system of its own."""
    node.host.kill()
    os.rename(node.data, node.data + ".moved")
    node.host.mkdir("data", 0o700)
    uid, gid = node.cluster.place.owner
    run(["mount", "-t", "tmpfs", "-o", f"size={megabytes}m,mode=0700,uid={uid},gid={gid}", "tmpfs", node.data])
    run(["cp", "-a", node.data + ".moved/.", node.data])
    node.boot()
    node.cluster.wait_settled()


@scenario(root=True, fresh=True, bare="its data directory is a small file system")
def reinit_room(trial):
    """an order that cannot succeed leaves the server running, and its error names the option that helps"""
    cluster, primary = trial.cluster, trial.primary
    witness, (node,) = cluster.witnesses[0], cluster.others(primary, *cluster.witnesses)
    trial.fault(now_us())
    used = int(run(["du", "-sm", node.data]).stdout.split()[0])
    try:
        on_small_disk(node, used + 80)
        server = node.postmaster()
        for more in (["--dry-run"], []):
            refused(witness, ["node", "reinit", node.name, *more], f"rmctl node reinit {node.name} --discard-old-data")
        hold("the server has gone on", node.postmaster() == server)
        hold("status has no problem", witness.rmctl("status", check=False).returncode == 0)
        witness.rmctl("node", "reinit", node.name, "--discard-old-data", timeout_s=COPY_S)
        hold("no old data is kept", not old_data(node) and not glob.glob(node.data + "/raftmgr.unfinished"))
    finally:
        node.host.kill()
        run(["umount", "-l", node.data], check=False)

    theirs, ours = primary.host.mkdir("space", 0o700), node.host.mkdir("space", 0o700)
    write_file(ours + "/precious", "of another server", 0o600, cluster.place.owner)
    primary.sql(f"CREATE TABLESPACE space LOCATION '{theirs}'", timeout_s=30)
    node.configure(join=[primary], tablespace_mapping=f"{theirs}={ours}")
    node.boot()
    needs_reinit(cluster, node)
    options = ["--discard-old-data"]
    for option in ("--forget-mounts", "--set-aside-foreign"):
        refused(witness, ["node", "reinit", node.name, *options], option)
        options.append(option)
    witness.rmctl("node", "reinit", node.name, *options, timeout_s=COPY_S)
    node.rmctl("node", "cleanup", "--force")
    hold("the foreign files are kept", len(glob.glob(ours + ".old-foreign-*/precious")) == 1)


@scenario(root=True, fresh=True, bare="it slows checkpoints and pg_rewind down")
def copy_progress(trial):
    """each host shows a clone by rmctl that waits for a checkpoint, and a rewind; a reinit replaces a rewind that hangs"""
    cluster, primary = trial.cluster, trial.primary
    witness, (standby,) = cluster.witnesses[0], cluster.others(primary, *cluster.witnesses)
    new = cluster.stranger(7, "db7")
    new.configure(join=[primary])
    primary.sql("CREATE TABLE dirty AS SELECT generate_series(1, 200000)", timeout_s=30)
    clone = new.host.start([cluster.program("rmctl"), "-f", new.conf, "-h", primary.host.address, "standby", "clone"],
                           "clone.log")
    for asked in cluster.nodes:
        wait_for("the clone in status", lambda asked=asked: copy_of(asked, new).get("waiting_for") == "checkpoint", 30, 0.2)
    hold("the text says so", f"waiting for a checkpoint on {primary.name}" in witness.status_text())
    hold("rmctl says so", new.host.count_in("waiting for a checkpoint", "clone.log") == 1)
    primary.sql("CHECKPOINT", timeout_s=60)
    hold("the clone ends", clone.wait(COPY_S) == 0)
    wait_for("the end in status", lambda: not copy_of(witness, new), 30)
    hold("the log has both ends", all(primary.host.count_in(name, "daemon.log") for name in ("backup.begin", "backup.end")))
    primary.sql("SELECT pg_drop_replication_slot('repmgr_slot_7')")

    programs = Programs(cluster, "pg_rewind")
    programs.write(f'case "$*" in *--dry-run*) exec {programs.real} "$@" ;; esac; echo " 100/400 kB (25%) copied" >&2; sleep 600')
    trial.diverge()
    trial.failover()
    trial.fenced(primary)
    primary.host.kill()
    primary.configure(join=[standby], pg_bindir=programs.directory)
    primary.boot()
    wait_for("the rewind in status", lambda: f"rewind of {primary.name} from {standby.name}: waiting for its source, "
             f"{standby.name}, 25%" in witness.status_text(), COPY_S, 0.5)
    witness.rmctl("node", "reinit", primary.name, timeout_s=COPY_S)
