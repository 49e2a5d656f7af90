"""Directories that vanish or fill up under a running member."""

import glob
import os
import re
import shutil
import signal

from checks import expect
from cluster import Cluster
from helpers.disks import CHANGES, DATA_MB, STATE_MB, SmallDisks, churn, fill, trial_on
from helpers.rewinds import Rewinds, lose_with_wal_of_its_own, streams
from helpers.server_settings import named
from shell import Failure, now_us, run, stays, wait_for
from trial import LEASE_S, SETTLE_S, scenario

REWIND_MB = 160     # of a state directory: room for some segments of WAL
WAL_MB = 256
SEGMENTS = 12
WAL_CONF = "max_wal_size = '64MB'\nmin_wal_size = '32MB'\n"
FULL = "No space left on device"
TINY_MB = 2
FILLER_BYTES = 1_300_000
ENTRIES = 1700      # more than the log ever keeps: 1024 since the last snapshot, and 512 before it


@scenario(durability=("quorum",))
def runtime_emptied(trial):
    """the primary's runtime directory is emptied and its daemon restarted: one guard, no outage, control answers"""
    primary = trial.primary
    guards = primary.guard_pids()
    trial.fault(now_us())
    shutil.rmtree(primary.host.path("run"))
    primary.host.mkdir("run", 0o711)
    primary.stop_daemon()
    primary.start_daemon()
    trial.cluster.wait_control(primary)
    trial.silence(2 * LEASE_S)
    trial.outage_below(LEASE_S * 1_000_000 // 2)
    if primary.guard_pids() != guards:
        raise Failure(f"the guards were {guards} and are {primary.guard_pids()}")
    trial.no_failover()
    # Settings can be changed: what PostgreSQL includes from there is back.
    trial.cluster.config_set("durability", "async")
    wait_for("the start latch", lambda: os.path.exists(primary.host.path("run", f"latch-{primary.number}.conf")), 20)
    trial.cluster.config_set("durability", "quorum")


@scenario(durability=("quorum",), fresh=True)
def runtime_files_deleted(trial):
    """a cleaner deletes the latch and the socket under a running daemon: the latch returns, and rmctl advises a restart"""
    primary, standby = trial.primary, trial.standbys[0]
    latch = primary.host.path("run", f"latch-{primary.number}.conf")
    os.unlink(latch)
    wait_for("the start latch", lambda: os.path.exists(latch), 30)
    stays("a status without problems", lambda: standby.rmctl("status", check=False).returncode == 0, 3, 0.5)
    for socket in glob.glob(primary.host.path("run", "*.sock")):
        os.unlink(socket)
    expect(primary.rmctl("status", check=False).stderr, "its socket was deleted, restart it")
    primary.stop_daemon()
    primary.start_daemon()
    trial.cluster.wait_control(primary)
    trial.no_failover()


def fill_and_work(trial, node):
    """No room for new segments and snapshots while the others go on committing."""
    filler = node.host.path("state", "filler")
    for _ in range(2):  # again: a snapshot sets some free
        fill(filler)
        churn(trial.cluster.others(node)[0], ENTRIES)
    trial.writes_again()
    os.unlink(filler)


def fill_and_fall_behind(trial, node):
    """No room for the snapshot by which it would catch up: it says so, and goes on once there is."""
    filler = node.host.path("state", "filler")
    node.daemon.send_signal(signal.SIGSTOP)
    churn(trial.primary, ENTRIES)
    fill(filler)
    node.daemon.send_signal(signal.SIGCONT)
    wait_for(f"{node.name} to say that its log cannot be written",
             lambda: re.search("cannot be written|raftmgrd cannot write", str(node.status())), 30)
    trial.writes_again()
    os.unlink(filler)


@scenario(durability=(), root=True)
def state_disk_full(stage, note):
    """each member's state directory fills up while it works: the cluster goes on; with room again the member does too"""
    cluster = stage.new_cluster(data=2, witnesses=1)
    disks = SmallDisks(cluster.nodes, cluster.place.owner)
    with trial_on(cluster, note, disks) as trial:
        trial.fault(now_us())
        witness, standby = cluster.witnesses[0], trial.standbys[0]
        for harm, node in ((fill_and_work, witness), (fill_and_work, standby), (fill_and_fall_behind, witness),
                           (fill_and_fall_behind, standby), (fill_and_work, trial.primary)):
            trial.no_failover()     # only the primary's own may make it hand over
            note(f"{node.name}{' (the leader)' if node is cluster.leader() else ''}")
            harm(trial, node)
            cluster.wait_settled(60)
        trial.finish()


@scenario(durability=(), root=True)
def full_state_directory(stage, note):
    """a member restarts while its state directory is full: the cluster goes on, and the member too once there is room"""
    cluster = stage.new_cluster(data=2, witnesses=1)
    node = cluster.nodes[1]
    disks = SmallDisks([node], cluster.place.owner)
    fillers = [node.host.path("state", name) for name in ("filler", "filler-more")]
    with trial_on(cluster, note, disks) as trial:
        trial.fault(now_us())
        fill(fillers[0])
        churn(trial.primary, CHANGES)
        trial.writes_again()
        node.stop_daemon()
        fill(fillers[1])  # what closing the Raft log has set free
        node.start_daemon()
        wait_for("the member to say that there is no room", lambda: "space" in node.log_tail(50).lower(), 15)
        trial.writes_again()
        for filler in fillers:
            os.unlink(filler)
        note("the member went on by itself" if node.daemon_runs() else "the member had stopped")
        if not node.daemon_runs():
            node.start_daemon()
        trial.finish()


@scenario(root=True)
def state_read_only(trial):
    """a member can write no term any more: it starts itself anew until it can, and the cluster goes on meanwhile"""
    cluster = trial.cluster
    leader = wait_for("a leader elsewhere", lambda: cluster.leader() not in (None, trial.primary) and cluster.leader(), 20)
    node = cluster.others(trial.primary, leader)[0]
    state = node.host.path("state")
    pid = node.daemon.pid
    run(["mount", "--bind", state, state])
    try:
        run(["mount", "-o", "remount,bind,ro", state])
        trial.fault(now_us())
        leader.stop_daemon()  # another term begins
        leader.start_daemon()
        wait_for(f"{node.name} to start itself anew in vain", lambda: node.host.count_in("time=3", "daemon.log"), 30)
        trial.writes_again()
    finally:
        run(["umount", "-l", state])
    cluster.wait_settled(60)
    if node.daemon.pid != pid or not node.daemon_runs():
        raise Failure(f"{node.name}'s daemon should be the process that it was")
    trial.no_failover()


@scenario(durability=(), root=True, bare="the WAL has to lie on the disk of the data directory")
def data_disk_full(stage, note):
    """no room in the primary's data directory: it panics, another takes over; with room again it comes back by itself"""
    cluster = stage.new_cluster()
    disks = SmallDisks(cluster.nodes[:1], cluster.place.owner, "data", DATA_MB)
    with trial_on(cluster, note, disks) as trial:
        node = trial.primary
        filler = os.path.join(node.data, "filler")
        trial.fault(now_us())
        fill(filler)
        trial.failover()
        fill(filler)  # what the crash has set free
        trial.silence(2 * LEASE_S)
        trial.writes_again()
        os.unlink(filler)
        trial.finish()


@scenario(durability=(), root=True, bare="the check of the room adds up the disks of data, WAL and tablespaces")
def rewind_without_room(stage, note):
    """the new primary has more files than fit on the old one: no rewind begins, status says why, and it goes on later"""
    cluster = stage.new_cluster(data=2, witnesses=1)
    disks = SmallDisks(cluster.nodes[:1], cluster.place.owner, "data", DATA_MB)
    with trial_on(cluster, note, disks) as trial:
        node = trial.primary
        source = lose_with_wal_of_its_own(trial)
        source.host.run(["truncate", f"--size={DATA_MB}M", "data/large"])
        node.boot()
        named(cluster, node, "pg_rewind needs at least", "free some space there", deadline_s=SETTLE_S)
        if os.path.exists(node.host.path("state", "unfinished")):
            raise Failure("the rewind has begun to change the data directory")
        os.unlink(os.path.join(source.data, "large"))
        run(["mount", "-o", f"remount,size={2 * DATA_MB}m", node.data])  # for the WAL of one more failover
        trial.finish()


@scenario(durability=(), root=True)
def rewind_interrupted_little_room(stage, note):
    """rewinds are interrupted beside a small state directory, which holds their WAL or not: each comes to an end"""
    cluster = stage.new_cluster(data=2, witnesses=1)
    programs = Rewinds(cluster)
    for node in cluster.data_nodes:
        node.settings.update(pg_bindir=programs.directory)
    with trial_on(cluster, note, SmallDisks(cluster.data_nodes, cluster.place.owner, size_mb=REWIND_MB)) as trial:
        for interrupt, segments in ((programs.cut_short, 1), (programs.fail_at_end, REWIND_MB // 32),
                                    (programs.empty_wal, REWIND_MB // 16)):
            node, killed = trial.primary, programs.count_killed()
            node.sql("DROP TABLE IF EXISTS own", database="app")
            node.sql("CHECKPOINT", timeout_s=60)
            for _ in range(segments):
                node.sql("SELECT pg_logical_emit_message(true, 'live', 'x'), pg_switch_wal()")
            node.sql("SELECT pg_logical_emit_message(true, 'live', 'x')")
            interrupt()
            source = lose_with_wal_of_its_own(trial)
            node.boot()
            wait_for("a rewind to be interrupted", lambda count=killed: programs.count_killed() > count, SETTLE_S)
            programs.hurry()
            wait_for(f"{node.name} to stream", lambda ends=(source, node): streams(*ends), SETTLE_S)
            trial.primary = cluster.wait_settled()
        trial.finish(next_failure=False)


class WalCluster(Cluster):
    """pg_wal is a link to a small file system of its own on each host, as operators make it."""

    def own_disk(self, node):
        wal = node.host.path("wal", "pg_wal")  # what else lies there, pg_rewind leaves alone
        node.write_local_conf(WAL_CONF)
        node.host.run(["sh", "-c", f"mv {node.data}/pg_wal {wal} && ln -s {wal} {node.data}/pg_wal"])

    def start_plain(self, node):
        self.own_disk(node)
        super().start_plain(node)

    def clone(self, node, source, *options, check=True):
        done = super().clone(node, source, *options, check=check)
        self.own_disk(node)
        return done


def use_up_wal(primary, over):
    """Asks a primary for new segments until what must come of it has come, or for more than the recycled ones."""
    primary.sql("SET synchronous_commit = local; CREATE TABLE IF NOT EXISTS public.used (n serial)")
    for _ in range(SEGMENTS):
        try:
            primary.sql("SET synchronous_commit = local; INSERT INTO public.used DEFAULT VALUES; SELECT pg_switch_wal()")
        except Failure:
            pass  # it has died
        if over():
            return
    raise Failure(f"{SEGMENTS} segments found room")


def says_full(cluster, node):
    """Somebody's status gives the reason."""
    return any("No space left" in str(member) for status in cluster.statuses()
               for member in status.get("members") or [] if member["node_id"] == node.number)


@scenario(durability=(), root=True, bare="it puts the WAL on small disks of its own")
def wal_disk_full(stage, note):
    """pg_wal alone, on its own file system, is full: on the primary, then on the standby; each comes back by itself"""
    cluster = stage.new_cluster(kind=WalCluster)
    disks = SmallDisks(cluster.data_nodes, cluster.place.owner, "wal", WAL_MB)
    with trial_on(cluster, note, disks) as trial:
        first, second = trial.primary, trial.standbys[0]
        fillers = {node: node.host.path("wal", "filler") for node in cluster.data_nodes}

        trial.fault(now_us())
        fill(fillers[first])
        use_up_wal(first, lambda: first.postmaster() is None)
        os.unlink(fillers[first])  # a rewind that finds no room leaves nothing but a clone
        trial.failover()
        trial.primary, trial.standbys, trial.token = cluster.wait_settled(60), [first], trial.primary_token()
        note(f"{first.name}: replaced, and back")

        fill(fillers[first])
        errors = first.host.count_in(FULL, "log", "postgresql.log")
        use_up_wal(second, lambda: first.host.count_in(FULL, "log", "postgresql.log") > errors)
        wait_for(f"the status to say what ails {first.name}", lambda: says_full(cluster, first), 30)
        trial.writes_again(200)
        os.unlink(fillers[first])
        trial.no_failover()
        note(f"{first.name} as standby: dropped, and back")
        trial.finish()


@scenario(durability=(), root=True)
def log_and_runtime_full(stage, note):
    """no room for the log files and in the runtime directories: nobody notices, and a daemon can be restarted"""
    cluster = stage.new_cluster(data=2, witnesses=1)
    owner = cluster.place.owner
    disks = [SmallDisks(cluster.nodes, owner, "run", 1), SmallDisks(cluster.nodes, owner, "events", 1)]
    for node in cluster.nodes:
        node.settings = {"log_file": node.host.path("events", "raftmgrd.log")}
    with trial_on(cluster, note, *disks) as trial:
        trial.fault(now_us())
        for node in cluster.nodes:
            fill(node.host.path("run", "filler"))
            fill(node.host.path("events", "filler"))
        trial.primary.stop_daemon()
        trial.primary.start_daemon()
        cluster.wait_control(trial.primary)
        trial.silence(2 * LEASE_S)
        trial.outage_below(LEASE_S * 1_000_000 // 2)
        trial.no_failover()
        to = trial.standbys[0]
        to.rmctl("propose-switchover", "--to", to.name, timeout_s=60)
        trial.writes_again()
        for node in cluster.nodes:
            os.unlink(node.host.path("run", "filler"))
            os.unlink(node.host.path("events", "filler"))
        trial.finish()


@scenario(durability=(), root=True)
def tiny_state_directory(stage, note):
    """a witness with too little room for a Raft log: its registration and status name the reason, and it goes on later"""
    cluster = stage.new_cluster(data=1, witnesses=1)
    witness = cluster.nodes.pop()
    disks = SmallDisks([witness], cluster.place.owner, size_mb=TINY_MB)
    try:
        cluster.found()
        witness.configure(join=cluster.nodes)
        cluster.share_secret_with(witness)
        filler = witness.host.path("state", "filler")
        with open(filler, "wb") as file:
            file.write(b"\0" * FILLER_BYTES)
        witness.start_daemon()
        cluster.wait_control(witness)
        done = witness.rmctl("witness", "register", check=False, timeout_s=90)
        said = done.stdout + done.stderr
        if done.returncode == 0 or "KiB free" not in said:
            raise Failure(f"rmctl does not say that there is no room: {said}")
        status = " ".join(witness.status_text().split())
        # Raft names the reason until the member's own report does.
        if "KiB free" not in status and f"no disk space is left in {witness.host.path('state')}" not in status:
            raise Failure(f"the status does not say that there is no room: {status}")
        note("said by rmctl and status")
        os.unlink(filler)
        run(["mount", "-o", f"remount,size={STATE_MB}m", witness.host.path("state")])
        cluster.nodes.append(witness)
        wait_for("the witness to know what is agreed", lambda: witness.status()["node"]["hello_applied"], 60)
        witness.rmctl("witness", "register", "--force", timeout_s=60)
        cluster.wait_settled(60)
        cluster.after_scenario(note)
    finally:
        for node in (*cluster.nodes, witness):
            node.host.kill()
        disks.close()
