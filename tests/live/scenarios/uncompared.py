"""WAL that cannot be compared any more: the good copy survives, and a standby that has only fallen behind is rebuilt."""

import glob
import os
import shutil
import time

import named_problems
from checks import hold, refused, wait_says
from cluster import Cluster
from disturbances import Disk
from helpers.clones import COPY_S, old_data
from helpers.damaged_wal import (BARE, DROP_SLOTS, KEEPS, PASS_SEGMENTS, WAIT_S, Commits, await_marker, boot, recycle_wal,
                                 run_by_hand, run_confirmed, run_program, shut_down, take_cold_snapshot, write_by_hand,
                                 write_in_single_user_mode)
from patience import Patience
from shell import stays, wait_for
from trial import scenario, variant
from wal import run_with_code


def commit_alone(primary, rows=1):
    wait_for("a commit", lambda: primary.sql(f"INSERT INTO public.held SELECT generate_series(1, {rows})") or True, WAIT_S)


def saved_wal(node, pattern="*[0-9A-F]"):
    return glob.glob(f"{node.data}/pg_wal/raftmgr-saved/{pattern}")


@variant("recycled-by-hand-is-chosen", "without the reset, the operator can choose the primary", {"reset": False})
@variant("recycled-after-reset-both-seen", "after a look at the other node's loss", {"looks": True})
@variant("recycled-by-hand-both-seen", "without the reset, and after a look at the other node's loss",
         {"reset": False, "looks": True})
@scenario(durability=(), bare=BARE)
def recycled_after_reset(stage, _note, reset=True, looks=False):
    """pg_resetwal, and a run by hand that recycles the evidence: the failover waits, and the chosen node has all rows"""
    commits = Commits(stage)
    primary, standby = commits.primary, commits.standby
    primary.sql("CHECKPOINT")
    commits.write()
    commits.cut_power()
    if reset:
        run_program(primary, "pg_resetwal", "-f")
    write_by_hand(primary, DROP_SLOTS, *PASS_SEGMENTS)
    boot(primary, commits.witness)
    commits.check_waits("has run without raftmgrd")
    standby.boot()
    commits.check_waits(f"{standby.name} has reported", f"{primary.name} has reported", "waits for an operator")
    chosen, other = (standby, primary) if reset else (primary, standby)
    if looks:
        shown = other.rmctl("standby", "promote", check=False, timeout_s=WAIT_S)
        hold("the other node only shows its loss", "--confirm=" in shown.stderr)
    run_confirmed(chosen, "standby", "promote")
    hold("the failover has not waited for the other node", not looks or not any(
        node.host.count_in("why=NOMINEE_BEHIND", "daemon.log") for node in commits.cluster.nodes))
    hold("the chosen node is the primary", commits.cluster.wait_primary(deadline_s=WAIT_S) is chosen)
    if reset:
        named_problems.follow(commits.witness, "standby_damaged")
    else:
        named_problems.wait(commits.witness, "standby_keeps_data")
        run_with_code(primary, "node", "reinit", standby.name)
    commits.check_whole()


@scenario(durability=(), bare=BARE)
def recycled_in_single_user(stage, _note):
    """pg_resetwal and single-user mode on the primary during a pause: it does not serve again without the rows"""
    commits = Commits(stage)
    primary, standby = commits.primary, commits.standby
    await_marker(primary)
    primary.rmctl("pause")
    primary.sql("CHECKPOINT", "app")
    commits.write()
    commits.cut_power()
    for slot in glob.glob(f"{primary.data}/pg_replslot/*"):
        shutil.rmtree(slot)
    run_program(primary, "pg_resetwal", "-f")
    write_in_single_user_mode(primary, *PASS_SEGMENTS)
    boot(*commits.cluster.nodes)
    wait_for("a decision",
             lambda: commits.cluster.writable_nodes() or "has run without raftmgrd" in commits.witness.status_text(),
             WAIT_S, 0.3)
    for node in commits.cluster.writable_nodes():
        commits.check(node)
    commits.witness.rmctl("unpause")
    commits.check_waits("has run without raftmgrd", f"{standby.name} has reported", "waits for an operator")
    run_confirmed(standby, "standby", "promote")
    commits.check(commits.cluster.wait_primary(deadline_s=WAIT_S))


@scenario(durability=(), bare="it stops its servers by hand")
def recycled_during_pause(stage, _note):
    """a paused primary recycles its mark without raftmgrd and is shut down: it serves again without a question"""
    commits = Commits(stage)
    cluster, primary, standby = commits.cluster, commits.primary, commits.standby
    primary.rmctl("pause")
    primary.stop_daemon()
    commit_alone(primary)
    recycle_wal(primary)
    commits.write()
    shut_down(commits.witness, primary, standby)
    boot(*cluster.nodes)
    commits.check_whole()
    hold("no node has raised an alarm", not any(node.host.count_in("pg.wal_damaged", "daemon.log") for node in cluster.nodes))


@scenario(durability=(), bare="it stops its servers by hand")
def slots_lost_during_pause(stage, _note):
    """a paused primary loses its standby's slot without raftmgrd and is shut down: it serves again without a question"""
    commits = Commits(stage)
    cluster, primary, standby = commits.cluster, commits.primary, commits.standby
    await_marker(primary)
    primary.rmctl("pause")
    primary.stop_daemon()
    commits.write()
    shut_down(standby)
    recycle_wal(primary)
    shut_down(commits.witness, primary)
    boot(*cluster.nodes)
    decision = wait_for("a decision",
                        lambda: cluster.writable_nodes() or "has run without raftmgrd" in commits.witness.status_text(),
                        WAIT_S, 0.3)
    hold("the primary serves again", decision == [primary])
    commits.check(primary)


@scenario(durability=(), bare=BARE)
def recycled_on_standby(stage, _note):
    """a standby that was written by hand has recycled the primary's last record: its longer WAL does not win"""
    commits = Commits(stage)
    primary, standby = commits.primary, commits.standby
    shut_down(standby)
    commits.write()
    write_by_hand(standby, DROP_SLOTS, *PASS_SEGMENTS)
    run_by_hand(standby)
    shut_down(commits.witness)
    primary.host.kill()
    boot(standby, commits.witness)
    commits.check_waits()
    primary.boot()
    commits.check(commits.cluster.wait_primary(deadline_s=WAIT_S))
    wait_says(commits.witness, f"rmctl node reinit {standby.name}")


@variant("recycled-only-behind", "without the revert, it is rebuilt without a question", {"reverted": False})
@scenario(durability=(), root=True, bare=BARE)
def recycled_after_revert(stage, _note, reverted=True):
    """a reverted primary recycles its WAL before the standby returns: that standby is not cloned, and a rebuild asks"""
    commits = Commits(stage, rejoin="clone" if reverted else "rewind")
    primary, standby = commits.primary, commits.standby
    revert = take_cold_snapshot(primary)
    commits.write()
    shut_down(commits.witness, primary, standby)
    if reverted:
        revert()
    boot(primary, commits.witness)
    commit_alone(primary)
    recycle_wal(primary)
    standby.boot()
    if reverted:
        named_problems.wait(commits.witness, "standby_keeps_data", within_s=WAIT_S)
        wait_says(commits.witness, "may have commits that the primary lacks", "the primary may lack a part of it")
        hold("a doubt is not called a loss", "has acknowledged commits" not in commits.witness.status_text())
        stays("the data", lambda: not old_data(standby) and "node reinit" not in commits.witness.status_text(), 3, 0.5)
        commits.check(standby)
        run_with_code(primary, "node", "reinit", standby.name)
        return
    named_problems.wait(commits.witness, "standby_wal_gone", command=True)
    primary.rmctl("node", "reinit", standby.name, timeout_s=COPY_S)
    commits.check_whole()
    primary.rmctl("node", "cleanup", standby.name)


@scenario(durability=(), bare="it stops and starts its servers by hand")
def recycled_while_streaming(stage, _note):
    """without daemons, the standby is restarted by hand, and both servers recycle their marks: that raises no alarm"""
    commits = Commits(stage)
    cluster, primary, standby = commits.cluster, commits.primary, commits.standby
    primary.rmctl("pause")
    for node in cluster.data_nodes:
        node.stop_daemon()
    standby.pg_ctl("restart", "-m", "fast", "-l", standby.host.path("by-hand.log"))
    commit_alone(primary)
    recycle_wal(primary)
    commits.write()
    standby.sql(DROP_SLOTS)
    shut_down(commits.witness, primary, standby)
    boot(*cluster.nodes)
    commits.check_whole()
    hold("no node has raised an alarm", not any(node.host.count_in("pg.wal_damaged", "daemon.log") for node in cluster.nodes))


@scenario(durability=(), bare="it restarts a server by hand")
def recycled_after_pause(stage, _note):
    """a standby is restarted by hand during a pause, and its daemon returns after the pause: that raises no alarm"""
    commits = Commits(stage)
    primary, standby = commits.primary, commits.standby
    primary.rmctl("pause")
    standby.stop_daemon()
    standby.pg_ctl("restart", "-m", "fast", "-l", standby.host.path("by-hand.log"))
    primary.rmctl("unpause")
    commit_alone(primary)
    recycle_wal(primary)
    commits.write()
    standby.sql("CHECKPOINT")
    standby.start_daemon()
    commits.check_whole()
    stays("the log without an alarm", lambda: not standby.host.count_in("pg.wal_damaged", "daemon.log"), 3, 0.5)
    primary.host.kill()
    commits.check(commits.cluster.wait_primary(not_node=primary))


@scenario(durability=(), bare=BARE)
def recycled_while_delayed(stage, _note):
    """the only standby is delayed, and has streamed since the primary's reboot: it is rebuilt without a question"""
    commits = Commits(stage, durability="async")
    primary, standby = commits.primary, commits.standby

    def pass_segments():
        commit_alone(primary)
        for statement in PASS_SEGMENTS:
            primary.sql(statement, timeout_s=WAIT_S)
        commit_alone(primary)
        end = primary.value("SELECT pg_current_wal_flush_lsn()")
        wait_for("the stream", lambda: primary.sql(f"SELECT 1 FROM pg_stat_replication WHERE flush_lsn >= '{end}'"), WAIT_S)
        wait_for("the recycling", lambda: primary.value("CHECKPOINT; SELECT min(name) FROM pg_ls_waldir()") >=
                 primary.value(f"SELECT pg_walfile_name('{end}')"), WAIT_S, 1)

    primary.rmctl("member", "set", standby.name, "recovery_min_apply_delay", "1h")
    wait_for("the delay", lambda: standby.value("SHOW recovery_min_apply_delay") == "1h", WAIT_S)
    pass_segments()
    primary.rmctl("pause")
    shut_down(primary)
    primary.boot()
    pass_segments()
    primary.rmctl("unpause")
    shut_down(standby)
    recycle_wal(primary)
    standby.boot()
    wait_for("the standby", lambda: standby.sql("SELECT 1"), WAIT_S)
    stays("no doubt", lambda: "only copy" not in primary.rmctl("node", "reinit", standby.name, "--dry-run", check=False).stderr,
          6, 1)
    primary.rmctl("node", "reinit", standby.name, timeout_s=COPY_S)


@variant("overwritten-unmarked", "also if the rows are newer than its high-water mark", {"marked": False})
@variant("overwritten-partly", "or if the primary has less WAL", {"rows": 1})
@variant("overwritten-recycled", "or if the primary has recycled the segment since", {"recycled": True})
@scenario(durability=(), root=True, bare=BARE)
def overwritten(stage, _note, marked=True, rows=50000, recycled=False):
    """a reverted primary overwrites the WAL of a standby whose daemon is down: that server keeps running with its rows"""
    commits = Commits(stage, rejoin="clone")
    primary, keeper = commits.primary, commits.standby
    revert = take_cold_snapshot(primary)
    primary.rmctl("pause")
    if not marked:
        keeper.stop_daemon()
    commits.write()
    for node in (primary, keeper):
        node.sql("CHECKPOINT")
    if marked:
        commits.await_marks()
        keeper.stop_daemon()
    server, streams = keeper.postmaster(), keeper.host.count_in("started streaming", "log", "postgresql.log")
    shut_down(primary)
    revert()
    keeper.host.cut([primary.host])
    primary.boot()
    commit_alone(primary, rows)
    keeper.host.heal()
    wait_for("the stream", lambda: keeper.host.count_in("started streaming", "log", "postgresql.log") > streams, WAIT_S)
    if recycled:
        keeper.host.cut([primary.host])
        primary.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
        recycle_wal(primary)
        keeper.host.heal()
    keeper.start_daemon()
    wait_says(commits.witness, KEEPS)
    stays("the server", lambda: keeper.postmaster() == server, 5, 0.3)
    named_problems.wait(commits.witness, "restart_would_lose_data")
    refused(keeper, ["restart", keeper.name], "only copy")
    commits.check(keeper)
    run_with_code(primary, "node", "reinit", keeper.name)


@scenario(durability=(), root=True, bare=BARE)
def overwritten_is_mended(stage, _note):
    """saved WAL is put back under the running standby, which an operator can then make the primary"""
    commits = Commits(stage)
    primary, keeper = commits.primary, commits.standby
    revert = take_cold_snapshot(primary)
    commits.write()
    shut_down(commits.witness, primary)
    revert()
    wait_for("the saved WAL", lambda: saved_wal(keeper), WAIT_S)
    keeper.stop_daemon()
    streams = keeper.host.count_in("started streaming", "log", "postgresql.log")
    keeper.host.cut([primary.host])
    boot(primary, commits.witness)
    commit_alone(primary, 50000)
    keeper.host.heal()
    wait_for("the stream", lambda: keeper.host.count_in("started streaming", "log", "postgresql.log") > streams, WAIT_S)
    keeper.start_daemon()
    wait_says(commits.witness, KEEPS)
    named_problems.wait_gone(commits.witness, "restart_would_lose_data")
    primary.host.kill()
    commits.check_waits(f"{keeper.name} has reported")
    run_confirmed(keeper, "standby", "promote")
    commit_alone(keeper)
    keeper.kill_postmaster()
    commit_alone(keeper)
    commits.check(keeper)


class LargeSegments(Cluster):
    def initdb_options(self, _node):
        return ["--wal-segsize=64"]


@variant("saving-outlives-daemon", "and the copy is completed although raftmgrd ends", {"fails_over": False})
@scenario(durability=(), root=True, bare="it throttles a disk",
          patient=Patience("the copy must begin before the failover", failure_timeout="5s"))
def saving_on_slow_disk(stage, note, fails_over=True):
    """while a standby saves 55 MB of WAL on a slow disk, it answers, and it is promoted before the copy is complete"""
    cluster = stage.new_cluster(kind=LargeSegments)
    primary, standby = cluster.data_nodes
    disk = Disk(standby, with_state=True)
    cluster.found()
    primary.sql("SELECT pg_switch_wal()")
    primary.sql("SELECT pg_logical_emit_message(true, 'live', repeat('x', 1000000)) FROM generate_series(1, 55)",
                timeout_s=WAIT_S)
    disk.throttle(4)
    for pid in standby.postgres_pids() if not disk.limit.unified else ():   # a promotion copies that segment too
        disk.limit.write_file(os.path.join(os.path.dirname(disk.limit.path), "cgroup.procs"), str(pid))
    if not fails_over:
        cluster.witnesses[0].host.kill()
    begun = time.monotonic()
    primary.host.kill()
    wait_for("the copy to begin", lambda: saved_wal(standby, "*"), WAIT_S)
    hold("status answers during the copy", standby.status() and not saved_wal(standby))
    if fails_over:
        wait_for("the promotion", lambda: standby.host.count_in('action="promote"', "daemon.log"), WAIT_S)
        hold("the failover has not waited for the copy", not saved_wal(standby))
        note(f"the promotion began after {time.monotonic() - begun:.1f} s")
    else:
        standby.stop_daemon()
        hold("the daemon has not waited for the copy", not saved_wal(standby))
    disk.relieve()
    wait_for("the end of the copy", lambda: not saved_wal(standby, "*") if fails_over else saved_wal(standby), WAIT_S)


@scenario(durability=(), root=True, bare="it throttles a disk")
def saving_spares_stream(stage, note):
    """a standby with a restore_command streams again while it still saves 55 MB of WAL on a slow disk"""
    cluster = stage.new_cluster(kind=LargeSegments)
    primary, standby = cluster.data_nodes
    standby.settings["restore_command"] = f"cp {standby.host.mkdir('archive')}/%f %p"
    disk = Disk(standby)
    cluster.found()
    primary.sql("SELECT pg_switch_wal()")
    primary.sql("SELECT pg_logical_emit_message(true, 'live', repeat('x', 1000000)) FROM generate_series(1, 55)",
                timeout_s=WAIT_S)
    end = primary.value("SELECT pg_current_wal_lsn()")
    wait_for("the replay", lambda: standby.sql(f"SELECT 1 WHERE pg_last_wal_replay_lsn() >= '{end}'"), WAIT_S)
    streams = standby.host.count_in("started streaming", "log", "postgresql.log")
    changes = standby.host.count_in('"restore_command" changed', "log", "postgresql.log")
    disk.throttle(4)
    primary.sql("SET synchronous_commit = local; ALTER ROLE repmgr NOREPLICATION")
    primary.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
    wait_for("the copy to begin", lambda: saved_wal(standby, "*"), WAIT_S)
    primary.sql("SET synchronous_commit = local; ALTER ROLE repmgr REPLICATION")
    begun = time.monotonic()
    wait_for("the stream", lambda: standby.host.count_in("started streaming", "log", "postgresql.log") > streams, WAIT_S)
    took = f"the stream began after {time.monotonic() - begun:.1f} s"
    hold(f"restore_command has not been turned off for being slow ({took})",
         standby.host.count_in('"restore_command" changed', "log", "postgresql.log") == changes)
    hold(f"the stream has not waited for the copy ({took})", not saved_wal(standby))
    note(took)
    disk.relieve()
    cluster.wait_settled()
