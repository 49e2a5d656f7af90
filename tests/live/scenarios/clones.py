"""Clones that are cut short: nothing that is not whole is started, and there is a way on."""

import glob
import os
import shutil
import signal

from helpers.clones import BEGIN_S, Backups, control_file
from helpers.logs import wait_told
from place import send
from shell import Failure, wait_for
from trial import LEASE_S, Trial, scenario

INTERRUPT_S = 5
CUTS = 3
GIVE_UP_S = 60
BACKUP_FAILED = 14  # rmctl's exit status
THIRD_MEMBER = "needs a third member"


def kill(pids):
    """The program before its child, which would tell it."""
    for pid in sorted(pids):
        send(pid, signal.SIGKILL)


def text_of(node, name):
    with open(node.host.path(name), encoding="utf-8", errors="replace") as file:
        return file.read()


def clone_beside(cluster, node, source, log, *options):
    """rmctl standby clone, while the test goes on."""
    return node.host.start([cluster.program("rmctl"), "-h", source.host.address, "-p", str(source.pg_port), "-U",
                            "repmgr", "-d", "repmgr", "-f", node.conf, "standby", "clone", "--fast-checkpoint", *options], log)


def killed_alone(cluster, programs, node, source):
    """pg_basebackup dies under rmctl: one error, with a way on, and the slot is gone."""
    programs.crawl()
    rmctl = clone_beside(cluster, node, source, "killed.log")
    kill(programs.half_way(node))
    wait_for("rmctl to end", lambda: rmctl.poll() is not None, BEGIN_S)
    said = text_of(node, "killed.log")
    if rmctl.returncode != BACKUP_FAILED or said.count("ERROR:") != 1 or "killed by signal 9" not in said:
        raise Failure(f"rmctl ended with {rmctl.returncode}: {said}")
    hint = "the next clone removes what was copied" if cluster.lived_in else \
        f'"{node.data}" holds what was copied: the next clone removes it'
    if f"HINT: {hint}" not in said:
        raise Failure(f"rmctl does not say what to do with what is left: {said}")
    if source.value("SELECT count(*) FROM pg_replication_slots WHERE slot_name ~ '^repmgr'") != "0":
        raise Failure("the slot of a clone that failed is left")


def killed_with_its_host(cluster, programs, node, source):
    """All files are there, but nobody has said that they are on the disk: the daemon that comes next must not use them."""
    programs.linger()
    clone_beside(cluster, node, source, "host.log")
    wait_for("the last file", lambda: os.path.exists(control_file(node)) and not programs.pids(node), BEGIN_S, 0.02)
    node.host.kill()
    node.start_daemon()
    cluster.wait_control(node)
    wait_for("the daemon to say that the copy is not whole",
             lambda: "no complete PostgreSQL data directory" in str(node.status().get("waiting_for")), BEGIN_S)
    if node.postgres_pids() or len((source.status() or {}).get("members")) != 1:
        raise Failure("a copy that may not be whole was used")
    node.stop_daemon()


def register_second_of_two(cluster, second):
    """`standby register` and the status of both nodes say that automatic failover needs a third member."""
    said = " ".join(cluster.register(second).stderr.split())
    if THIRD_MEMBER not in said:
        raise Failure(f"standby register does not ask for a third member: {said}")
    for node in cluster.data_nodes:
        wait_told(node, THIRD_MEMBER)


@scenario(durability=())
def clone_killed(stage, note):
    """pg_basebackup is killed in the middle of `rmctl standby clone`, alone and with its host: nothing is half done"""
    cluster = stage.new_cluster(data=2, witnesses=1)
    programs = Backups(cluster)
    first, second, witness = cluster.nodes
    first.configure()
    cluster.initdb(first)
    cluster.begin(first)
    second.configure(join=[first], pg_bindir=programs.directory)
    witness.configure(join=[first])

    killed_alone(cluster, programs, second, first)
    killed_with_its_host(cluster, programs, second, first)
    programs.hurry()
    cluster.clone(second, first, "--fast-checkpoint")
    left = glob.glob(second.data + ".*")
    if left:
        raise Failure(f"the next clone left what the killed ones had copied: {left}")
    register_second_of_two(cluster, second)
    cluster.join(witness)
    cluster.wait_settled()
    wait_for("status to count the witness", lambda: THIRD_MEMBER not in first.status_text(), BEGIN_S, 0.2)
    note("refused, named, cloned again")


def found_with_backups(stage):
    """A cluster whose daemons may clone, with the replaced program."""
    cluster = stage.new_cluster(data=2, witnesses=1)
    programs = Backups(cluster)
    for node in cluster.data_nodes:
        node.settings.update(pg_bindir=programs.directory, rejoin="clone")
    cluster.found()
    return cluster, programs


def begin_slow_clone(trial, programs):
    """The standby loses its data directory, so that its daemon clones. Returns the standby."""
    node = trial.standbys[0]
    programs.crawl()
    trial.fault(node.host.kill())
    shutil.rmtree(node.data)
    node.boot()
    return node


@scenario(durability=(), root=True)
def daemons_clone_killed(stage, note):
    """pg_basebackup is killed in the middle of the daemon's own clones: said, not started, tried again, nothing left"""
    cluster, programs = found_with_backups(stage)
    trial = Trial(cluster, "quorum", note)
    try:
        node = begin_slow_clone(trial, programs)
        for number in range(3):
            pids = programs.half_way(node)
            kill(pids)
            wait_for("the daemon to say so", lambda count=number + 1: text_of(node, "daemon.log").count(
                "killed by signal 9") >= count, BEGIN_S)
            wait_for("their end", lambda gone=pids: not set(gone) & set(node.host.pids()), BEGIN_S, 0.01)
            if node.postgres_pids():
                raise Failure("a copy that is not whole was started")
        trial.writes_again()
        programs.hurry()
        trial.no_failover()
        left = glob.glob(node.data + ".*")
        if left:
            raise Failure(f"left beside the data directory: {left}")
        trial.finish()
    finally:
        trial.stop()


@scenario(durability=(), root=True)
def daemons_clone_cut_off(stage, note):
    """the daemon's clone loses the link to its source again and again: the node gets its data by itself"""
    cluster, programs = found_with_backups(stage)
    trial = Trial(cluster, "quorum", note)
    try:
        node = begin_slow_clone(trial, programs)
        for cut in range(CUTS):
            pids = programs.half_way(node)
            node.host.link(False)
            if cut > 0:  # only the first cut lasts until pg_basebackup notices the silence
                trial.silence(LEASE_S)
                trial.primary.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
                node.host.link(True)
            wait_for("pg_basebackup to give up", lambda gone=pids: not set(gone) & set(node.host.pids()), GIVE_UP_S)
            node.host.link(True)
            if node.postgres_pids():
                raise Failure("a copy that is not whole was started")
        programs.hurry()
        trial.no_failover()
        trial.finish()
    finally:
        trial.stop()


def begin_waiting_clone(cluster, node, source, upstream, log):
    """rmctl, which waits for a source that is behind the primary."""
    rmctl = clone_beside(cluster, node, source, log, "--upstream-node-id", str(upstream.number))
    wait_for("rmctl to wait for the source",
             lambda: rmctl.poll() is not None or "waiting for the source node" in text_of(node, log), BEGIN_S)
    if os.path.exists(node.data) or rmctl.poll() is not None:
        raise Failure(f"rmctl copied a standby that could not be followed: {text_of(node, log)}")
    return rmctl


def clone_from_lagging_standby(cluster, node, source, upstream):
    """The copy begins only when the source has replayed what the primary will keep for the new node."""
    primary = cluster.primary()
    source.sql("SELECT pg_wal_replay_pause()")
    wait_for("replay to pause", lambda: source.value("SELECT pg_is_wal_replay_paused()") == "t", BEGIN_S)
    primary.sql("CREATE TABLE later (number int)")
    primary.sql("CHECKPOINT")
    slots = primary.value("SELECT count(*) FROM pg_replication_slots")
    rmctl = begin_waiting_clone(cluster, node, source, upstream, "interrupted.log")
    rmctl.send_signal(signal.SIGINT)
    if rmctl.wait(INTERRUPT_S) != 1 or os.path.exists(node.data) or \
            primary.value("SELECT count(*) FROM pg_replication_slots") != slots:
        raise Failure(f"Control-C should end the clone without a trace: {text_of(node, 'interrupted.log')}")
    rmctl = begin_waiting_clone(cluster, node, source, upstream, "clone.log")
    source.sql("SELECT pg_wal_replay_resume()")
    if rmctl.wait(BEGIN_S) != 0:
        raise Failure(f"the clone failed: {text_of(node, 'clone.log')}")


@scenario(durability=(), root=True, bare="its slots cannot move on a standby that replays an hour late")
def clone_from_standby(stage, note):
    """new nodes are copied from a standby: one streams from it after its registration, one applies commits late"""
    cluster = stage.new_cluster(data=4, witnesses=0)
    first, second, cascaded, delayed = cluster.nodes
    for node in cluster.nodes:
        node.configure(join=[] if node is first else [first])
    cluster.initdb(first)
    cluster.make_secret()
    first.start_daemon()
    cluster.wait_control(first)
    first.rmctl("primary", "register", "--superuser", "postgres", timeout_s=60)
    cluster.join(second)

    refused = cluster.clone(cascaded, second, "--upstream-node-id", "77", check=False)
    if refused.returncode == 0 or "upstream node 77 is not registered" not in refused.stderr:
        raise Failure(f"an upstream that does not exist was to be refused: {refused}")
    wait_for("the standby's tables to name it",
             lambda: second.value("SELECT count(*) FROM repmgr.nodes WHERE node_id = 2 AND active") == "1", BEGIN_S)
    tried = cluster.clone(cascaded, second, "--dry-run", "--upstream-conninfo", second.conninfo)
    if "standby will attach to upstream node 2" not in tried.stderr or os.path.exists(cascaded.data):
        raise Failure(f"the upstream was to be found by its address: {tried}")
    clone_from_lagging_standby(cluster, cascaded, second, second)
    cluster.clone(delayed, second, "--fast-checkpoint", "--recovery-min-apply-delay", "1h")
    for node in (cascaded, delayed):
        cluster.register(node)
    wait_for("the cascaded node to stream from the node that it was told", lambda: cascaded.name in
             [row[0] for row in second.sql("SELECT application_name FROM pg_stat_replication")], BEGIN_S)
    wait_for("the delay to be in force", lambda: delayed.value("SHOW recovery_min_apply_delay") == "1h", BEGIN_S)
    first.sql("CREATE TABLE late (number int)")
    wait_for("the cascaded node to apply a commit",
             lambda: cascaded.value("SELECT to_regclass('late') IS NULL") == "f", BEGIN_S)
    if delayed.value("SELECT to_regclass('late') IS NULL") != "t":
        raise Failure("the delayed node has applied a commit at once")
    note("upstream and delay as ordered")
