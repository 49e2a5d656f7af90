"""A primary that is slow, that its clients overload, or that has a lesser fault, keeps its sessions."""

import contextlib
import os
import signal

import named_problems
from acks import acknowledged
from disturbances import (Disk, Pool, ProcessLimit, RunDirectories, client_session, dirty_pages, hold_temporary_file, unplug,
                          use_up_locks)
from helpers.disks import SmallDisks, fill, trial_on
from helpers.host_faults import HTTP, OWN_DISKS, SHOWN_S, STALL_S, is_offered, left_alone, named, set_parameter, witness_says
from helpers.logical import LogicalCluster
from helpers.routes import VIRTUAL, listen_everywhere, reload_with, start_holder
from session import Session
from shell import Failure, ms, now_us, stays, wait_for, write_file
from trial import SETTLE_S, scenario

NO_LOGINS = "no client can log in for a long time"
MOVES_S = 10    # longer than a fault takes to begin a handover, with STALL_S
LOGIN_S = 5     # longer than failure_timeout
WAIT_US = 700_000


@scenario(durability=(), root=True, bare=OWN_DISKS)
def stalls_are_no_deaths(stage, note):
    """a snapshot freezes the disk, a checkpoint is slower than stall_timeout: sessions live. A freeze that lasts: a failover"""
    cluster = stage.new_cluster(**HTTP)
    disks = {node: Disk(node, 600) for node in cluster.data_nodes}
    with trial_on(cluster, note) as trial, contextlib.ExitStack() as ending:
        disk = disks[trial.primary]
        ending.callback(disk.relieve)
        with left_alone(trial):
            disk.freeze()
            is_offered(trial, 5)
            witness_says(trial, "the primary stalls")
            disk.thaw()

        cluster.config_set("stall_timeout", "3s")
        with left_alone(trial), Session(trial.primary, timeout_s=SETTLE_S) as session:
            dirty_pages(trial.primary, 40)
            disk.throttle(4)
            session.sql("CHECKPOINT")
            disk.throttle(0)
            note(f"the checkpoint took {ms(now_us() - trial.fault_us)}")

        trial.fault(now_us())
        disk.freeze()
        trial.failover()
        disk.thaw()
        trial.finish(next_failure=False)


@scenario(root=True, fresh=True, bare=NO_LOGINS, **HTTP)
def clients_use_up_the_host(trial):
    """a pool uses up the processes, a session the locks: status names the limit, and no session ends"""
    primary = trial.primary
    trial.load.stop()
    with left_alone(trial):
        limit = ProcessLimit(primary.host)
        limit.allow(10)
        pool = Pool(primary)
        try:
            is_offered(trial, 15)
            named(trial.cluster, primary, "can start no more processes")
        finally:
            pool.close()
            limit.relieve()
        if pool.ended:
            raise Failure(f"{pool.ended} sessions of the pool were ended")

        release = use_up_locks(primary)
        is_offered(trial, 15)
        named(trial.cluster, primary, "have exhausted locks")
        release()
        wait_for("the locks to be free", lambda: primary.sql("SELECT FROM live_rows LIMIT 1", "app") is not None, SHOWN_S)
    trial.begin_load()


def admit_only_own_host(node):
    """raftmgr's rules stay. Returns what undoes it."""
    path = os.path.join(node.data, "pg_hba.conf")
    with open(path, encoding="utf-8") as file:
        rules = file.readlines()

    def load(lines):
        write_file(path, "".join(lines), 0o600, node.cluster.place.owner)
        node.host.signal(node.postmaster(), signal.SIGHUP)
    load([line for line in rules if not line.startswith("host") or "repmgr" in line] + ["host all all 127.0.0.1/32 trust\n"])
    return lambda: load(rules)


@scenario(durability=(), root=True, bare=OWN_DISKS)
def lesser_faults_move_nothing(stage, note):
    """/run is full, a library is missing, pg_hba.conf admits only a local pooler: clients commit, and are left alone"""
    cluster = stage.new_cluster(**HTTP)
    runs = {node: RunDirectories(node) for node in cluster.data_nodes}
    with trial_on(cluster, note) as trial:
        primary = trial.primary
        with left_alone(trial):
            undo = admit_only_own_host(primary)
            named(cluster, primary, "admits no client")
            is_offered(trial, 1)
            witness_says(trial, f"The cluster accepts writes on {primary.name}")
            undo()

            set_parameter(primary, "session_preload_libraries = 'missing'")
            is_offered(trial, 15)
            witness_says(trial, f"Clients still commit on {primary.name}, BUT EACH NEW SESSION FAILS")
            witness_says(trial, "To move it, run: rmctl switchover")
            set_parameter(primary, "session_preload_libraries = ''")

            trial.load.stop()
            runs[primary].fill()
            is_offered(trial, 13)
            witness_says(trial, "BUT ITS raftmgrd CANNOT WRITE ITS FILES")
            runs[primary].relieve()
        trial.begin_load()
        trial.finish(next_failure=False)


@scenario(root=True, fresh=True, bare="one node lacks the virtual address")
def switchover_is_not_undone(trial):
    """an operator switches over to a standby without the virtual address: it stays the primary, also with a new daemon"""
    cluster, old, new = trial.cluster, trial.primary, trial.standbys[0]
    trial.load.stop()
    with contextlib.suppress(Failure):  # an earlier release has no such wait
        cluster.config_set("stall_timeout", f"{STALL_S}s")
    listen_everywhere(trial)
    reload_with(old, VIRTUAL)
    start_holder(old)
    cluster.wait_settled()
    new.rmctl("switchover")
    stays("the operator's choice", lambda: cluster.primary() is new, MOVES_S, 0.5)
    new.stop_daemon()
    new.start_daemon()
    cluster.wait_control(new)
    stays("the operator's choice", lambda: cluster.primary() is new, MOVES_S, 0.5)
    named_problems.follow(new, "primary_keeps_fault")
    reload_with(old, None)
    trial.begin_load()
    trial.fault(now_us())


@scenario(durability=(), root=True, bare="each login takes seconds")
def slow_logins(stage, note):
    """each login takes 5 s: after a failover, and after a boot of all hosts, one more failure is survivable"""
    cluster = stage.new_cluster()
    witness = cluster.witnesses[0]

    def recovers(primary):
        def whole():
            shown = witness.status_text()
            if not shown.startswith(f"The cluster accepts writes on {primary.name}.") or "failure: survivable" not in shown:
                raise Failure(shown)
            return witness.status()["primary"]["token"]
        return wait_for("a cluster that survives a failure", whole, 2 * SETTLE_S, 0.5)
    with trial_on(cluster, note) as trial:
        old, new = trial.primary, trial.standbys[0]
        trial.load.stop()
        for node in cluster.data_nodes:
            set_parameter(node, f"post_auth_delay = {LOGIN_S}")
        named_problems.wait(trial.cluster, "own_login_slow")
        begun_us = old.host.kill()
        cluster.wait_primary(not_node=old)
        old.boot()
        token = recovers(new)
        note(f"whole {ms(now_us() - begun_us)} after the loss")
        for node in cluster.nodes:
            node.host.kill()
        for node in cluster.nodes:
            node.boot()
        if recovers(new) != token:
            raise Failure("the boot has led to a failover")
        for node in cluster.data_nodes:
            set_parameter(node, "post_auth_delay = 0")
        cluster.wait_settled()


@scenario(durability=(), root=True, bare=OWN_DISKS)
def passing_files_cost_no_slot(stage, note):
    """a temporary file, and then another program's file, leave little room: a logical slot that is behind keeps its WAL"""
    cluster = stage.new_cluster(kind=LogicalCluster)
    disks = SmallDisks(cluster.data_nodes, cluster.place.owner, "data", 400)
    with trial_on(cluster, note, disks) as trial:
        primary = trial.primary
        trial.load.stop()
        set_parameter(primary, "max_wal_size = '32MB'\nmin_wal_size = '32MB'")
        primary.sql("SELECT pg_create_logical_replication_slot('capture', 'pgoutput')", "app")
        primary.pass_wal(96)

        def free_mb():
            room = os.statvfs(primary.data)
            return room.f_bavail * room.f_frsize >> 20

        def is_kept():
            primary.sql("CHECKPOINT")
            return primary.value("SELECT wal_status FROM pg_replication_slots WHERE slot_name = 'capture'") != "lost"
        release = hold_temporary_file(primary, free_mb() - 40)
        stays("the slot", is_kept, 12, 1)
        release()
        wait_for("the temporary file to go", lambda: free_mb() > 100, SHOWN_S)
        dump = os.path.join(primary.data, "dump")
        write_file(dump, "x" * (free_mb() - 60 << 20))
        stays("the slot", is_kept, 12, 1)
        os.unlink(dump)
        primary.sql("SELECT pg_drop_replication_slot('capture')", "app")


@scenario(durability=(), root=True, bare=OWN_DISKS)
def attempts_are_no_commits(stage, note):
    """the primary's disk is full, and its clients keep trying in vain: a standby takes over"""
    cluster = stage.new_cluster()
    disks = SmallDisks(cluster.data_nodes, cluster.place.owner, "data", 300)
    with trial_on(cluster, note, disks) as trial, client_session(trial.primary, "loader") as session:
        old = trial.primary
        trial.load.stop()
        fill(os.path.join(old.data, "filler"))

        def replaced():
            with contextlib.suppress(Failure):
                session.sql("CREATE TABLE in_vain AS SELECT generate_series(1, 100000)")
            return cluster.primary() is trial.standbys[0]
        wait_for("a failover", replaced, 15, 0.2)
        os.unlink(os.path.join(old.data, "filler"))
        cluster.wait_settled()


@scenario(root=True, fresh=True, bare="the other programs would wait too")
def standby_flaps(trial):
    """the standby's link comes and goes five times: commits wait at its first two losses, and at no return"""
    trial.fault(now_us())
    for _ in range(5):
        plug = unplug([trial.standbys[0].host])
        trial.silence(4)
        plug()
        trial.silence(5)
    moments = sorted(row.done_us for row in acknowledged(trial.main.rows()) if row.done_us > trial.fault_us)
    waits = [after - before for before, after in zip(moments, moments[1:]) if after - before > WAIT_US]
    if len(waits) > 2:
        raise Failure(f"commits have waited for {', '.join(map(ms, waits))}")
    trial.no_failover()
