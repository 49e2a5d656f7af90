"""An operator's mistake gives two nodes different WAL on one timeline: the commits of the other node survive."""

import glob
import os
import signal
from datetime import datetime

from checks import hold, wait_says
from helpers.damaged_wal import (BARE, KEEPS, WAIT_S, Commits, boot, run_by_hand, run_program, shut_down, take_cold_snapshot,
                                 write_by_hand)
from helpers.logs import daemon_log
from injectors import prevent_start
from shell import Failure, run, stays, wait_for
from trial import scenario, variant
from wal import run_with_code

ALARMS = ("pg.wal_damaged", "pg.commits_lost", "PRIMARY_RESCUES", "UPSTREAM_DAMAGED")
COMPARE_FIRST_S = 5     # an election waits this long for an answer that does not come


def wait_rows(commits, node):
    wait_for(f"the rows on {node.name}", lambda: commits.check(node) or True, WAIT_S, 0.3)


def check_no_alarm(commits):
    commits.check_whole()
    for node in commits.cluster.data_nodes:
        if raised := [alarm for alarm in ALARMS if node.host.count_in(alarm, "daemon.log")]:
            raise Failure(f"{node.name} has logged {raised}: {node.log_tail(40)}")


@variant("written-by-hand-returns", "and returns to the running primary, which then crashes", {"returns": True})
@variant("written-by-hand-hidden", "and then as a standby, so that only its WAL shows it", {"hidden": True})
@variant("written-by-hand-hidden-returns", "both", {"hidden": True, "returns": True})
@scenario(durability=(), bare=BARE)
def written_by_hand(stage, _note, hidden=False, returns=False):
    """a standby has run without standby.signal, and has the longer WAL: it does not replace the primary's commits"""
    commits = Commits(stage)
    primary, standby = commits.primary, commits.standby
    shut_down(standby)
    commits.write()
    write_by_hand(standby)
    if hidden:
        run_by_hand(standby)
    if returns:
        standby.boot()
        wait_says(commits.witness, KEEPS if hidden else "without standby.signal")
        primary.kill_postmaster()
    else:
        shut_down(commits.witness)
        primary.host.kill()
        boot(standby, commits.witness)
        commits.check_waits()
        primary.boot()
    commits.check(commits.cluster.wait_primary(deadline_s=WAIT_S))
    wait_says(commits.witness, f"rmctl node reinit {standby.name}")
    if primary.host.count_in("pg.wal_damaged", "daemon.log"):
        raise Failure(f"the sound primary calls itself damaged: {primary.log_tail(40)}")


@variant("wal-reset-and-started", "and the operator has tried it out", {"started": True})
@variant("wal-reset-without-mark", "and its high-water mark is lost", {"mark": False})
@variant("wal-reset-in-pause", "in a pause, which it does not end by itself", {"paused": True})
@scenario(durability=(), bare=BARE)
def wal_reset(stage, _note, started=False, mark=True, paused=False):
    """pg_resetwal has run on the primary: the standby is elected with all rows"""
    commits = Commits(stage)
    primary = commits.primary
    if paused:
        primary.rmctl("pause")
    primary.sql("CHECKPOINT")
    commits.write()
    commits.cut_power()
    run_program(primary, "pg_resetwal", "-f")
    if started:
        write_by_hand(primary)
    if not mark:
        os.unlink(primary.host.path("state", "high-water"))
    boot(*commits.cluster.nodes)
    if paused:
        wait_says(commits.witness, "pg_resetwal", "rmctl unpause")
        commits.standby.rmctl("unpause")
    commits.check(commits.cluster.wait_primary(deadline_s=WAIT_S))
    wait_says(commits.witness, f"rmctl node reinit {primary.name}")


@variant("wal-deleted-primary-lost", "or the standby with the earlier rows, if that host is lost", {"lost": True})
@scenario(durability=(), bare=BARE)
def wal_deleted(stage, _note, lost=False):
    """the running primary's WAL is deleted: status blames the primary, and after a crash it serves all rows"""
    commits = Commits(stage)
    primary, standby = commits.primary, commits.standby
    commits.write()
    for path in glob.glob(os.path.join(primary.data, "pg_wal", "0*")):
        os.unlink(path)
    for number in range(20):
        primary.sql(f"INSERT INTO public.held VALUES ({number})", timeout_s=WAIT_S)
    wait_says(commits.witness, "its pg_wal is damaged", "damaged on the primary", f"rmctl node reinit {standby.name}")
    if lost:
        primary.host.kill()
        standby.host.kill()
        standby.boot()
        wait_rows(commits, standby)
        return
    primary.kill_postmaster()
    commits.check(commits.cluster.wait_primary(deadline_s=WAIT_S))
    standby.rmctl("node", "reinit", standby.name, timeout_s=120)
    commits.check_whole()
    if standby.value("SELECT count(*) FROM public.held") != "20":
        raise Failure("rows from after the deletion are lost")


@variant("primary-reverted-longer", "and has written more WAL than that", {"rows": 50000})
@variant("primary-reverted-together", "or is elected, if it boots at the same time", {"standby": "early"})
@variant("primary-reverted-cut-off", "also if its server reconnects first", {"standby": "running", "rows": 50000})
@scenario(durability=(), root=True, bare=BARE)
def primary_reverted(stage, _note, standby="late", rows=1):
    """the primary's host is reverted to a cold snapshot: the standby keeps the lost rows, and status reports them"""
    commits = Commits(stage)
    cluster, primary, keeper = commits.cluster, commits.primary, commits.standby
    revert = take_cold_snapshot(primary)
    commits.write()
    shut_down(commits.witness, primary, *([] if standby == "running" else [keeper]))
    revert()
    if standby == "early":
        boot(*cluster.nodes)
        commits.check(cluster.wait_primary(deadline_s=WAIT_S))
        return
    if standby == "running":
        keeper.host.cut([primary.host, commits.witness.host])
        wait_for("the saved WAL", lambda: glob.glob(f"{keeper.data}/pg_wal/raftmgr-saved/*[0-9A-F]"), WAIT_S)
        keeper.stop_daemon()
    boot(primary, commits.witness)
    cluster.wait_primary(deadline_s=WAIT_S)
    wait_for("a commit", lambda: primary.sql(f"INSERT INTO public.held SELECT generate_series(1, {rows})") or True, WAIT_S)
    if standby == "running":
        streams = keeper.host.count_in("started streaming", "log", "postgresql.log")
        keeper.host.heal()
        wait_for("the stream", lambda: keeper.host.count_in("started streaming", "log", "postgresql.log") > streams, WAIT_S)
        keeper.start_daemon()
    else:
        keeper.boot()
    wait_says(commits.witness, KEEPS)
    wait_rows(commits, keeper)
    keeper.host.kill()
    keeper.boot()
    wait_rows(commits, keeper)
    primary.kill_postmaster()
    if cluster.wait_primary(deadline_s=WAIT_S) is not primary:
        raise Failure("the standby was elected by the length of its WAL")
    # A client can connect a moment before raftmgrd has seen the end of the start.
    wait_for("status to promise writes", lambda: (primary.status() or {}).get("writable"), WAIT_S)
    run_with_code(primary, "node", "reinit", keeper.name)
    run_with_code(primary, "node", "cleanup", keeper.name)
    primary.rmctl("node", "cleanup", keeper.name)


@scenario(durability=(), bare="it stops and changes its servers by hand")
def same_wal_is_left_alone(stage, _note):
    """pg_checksums, recycled or cleaned-up WAL, long records, and a primary that has run by hand raise no alarm"""
    commits = Commits(stage)
    primary, standby = commits.primary, commits.standby
    commits.write()
    for last in ("SELECT pg_switch_wal()", "SELECT pg_logical_emit_message(true, 'live', repeat('x', 20000000))"):
        primary.sql(last)
        shut_down(standby)
        run_program(standby, "pg_checksums", "--disable")
        run_program(standby, "pg_checksums", "--enable")
        primary.pass_wal(48)
        primary.sql("CHECKPOINT")
        standby.boot()
        check_no_alarm(commits)
    primary.sql("SELECT pg_switch_wal(); CHECKPOINT")
    current = primary.value("SELECT redo_wal_file FROM pg_control_checkpoint()")
    primary.sql("INSERT INTO public.held VALUES (1)")
    for path in glob.glob(os.path.join(primary.data, "pg_wal", "0" + "?" * 23)):
        if os.path.basename(path) != current:
            os.unlink(path)
    stays("the calm", lambda: check_no_alarm(commits) or True, 3, 0.5)
    shut_down(commits.witness, primary, standby)
    write_by_hand(primary, "SELECT pg_switch_wal()", "CHECKPOINT")
    boot(*commits.cluster.nodes)
    check_no_alarm(commits)
    primary = commits.cluster.primary()     # a standby is refreshed by a cold copy of it
    standby, = set(commits.cluster.data_nodes) - {primary}
    shut_down(commits.witness, primary, standby)
    run(["cp", "-a", *(f"{primary.data}/{name}" for name in ("base", "global", "pg_wal", "pg_xact")), standby.data])
    boot(*commits.cluster.nodes)
    commits.check_whole()


def comparison_waits_s(node):
    """Returns how long each election that this node has led waited for a comparison."""
    steps = [(datetime.fromisoformat(line[:len("2000-01-01 00:00:00.000")]), line)
             for line in daemon_log(node).splitlines() if " leader.why " in line]
    return [(ended - begun).total_seconds()
            for (begun, line), (ended, _) in zip(steps, steps[1:]) if "why=COMPARE_FIRST" in line]


@scenario(durability=(), bare="it keeps its servers from starting")
def restarted_standby_is_elected(stage, _note):
    """the primary crashes while a standby's daemon or host restarts: the comparison does not hold up the election"""
    commits = Commits(stage)
    cluster = commits.cluster
    commits.write()
    for durability, reboots in (("quorum", False), ("quorum", True), ("async", False)):
        cluster.config_set("durability", durability)
        primary = cluster.wait_settled()
        standby, = cluster.others(primary, commits.witness)
        wait_for("the witness to lead", lambda: cluster.leader() is commits.witness, WAIT_S)
        permit_start = prevent_start(primary)
        if reboots:
            standby.host.kill()
        else:
            standby.stop_daemon(signal.SIGKILL)
        primary.kill_postmaster()
        if reboots:
            standby.boot()
        else:
            standby.start_daemon()
        cluster.wait_primary(not_node=primary, deadline_s=WAIT_S)
        waits_s = [wait_s for node in cluster.nodes for wait_s in comparison_waits_s(node)]
        hold(f"the waits for a comparison are short: {waits_s}", max(waits_s, default=0) < COMPARE_FIRST_S / 2)
        permit_start()
        check_no_alarm(commits)
