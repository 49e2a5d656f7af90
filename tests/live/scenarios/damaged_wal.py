"""One node's WAL is damaged or outdated: the cluster keeps every acknowledged commit, or waits and says why."""

import os
import shutil
import signal

import named_problems
from checks import wait_says
from helpers.damaged_wal import BARE, WAIT_S, Commits
from helpers.emergencies import told
from session import Session
from shell import Failure, stays, wait_for
from trial import scenario, variant

SHORT = "its WAL is damaged, missing or outdated"


def hold_replay(commits):
    """Returns a session on the standby whose lock keeps the next WAL from being replayed."""
    session = Session(commits.standby, "repmgr")
    wait_for("the table on the standby", lambda: commits.standby.sql("SELECT count(*) FROM public.held"), WAIT_S)
    session.sql("BEGIN; SELECT * FROM public.held")
    commits.primary.sql("TRUNCATE public.held")
    # The startup process reads ahead, so the damage must lie well behind the record at which it waits.
    commits.primary.sql("SELECT pg_logical_emit_message(true, 'live', repeat('x', 30000)) FROM generate_series(1, 30)")
    return session


def slow_down_reloads(node):
    """Lengthens the configuration, so that each SIGHUP keeps the startup process awake as long as on a busy host."""
    with open(node.value("SHOW config_file"), "a", encoding="ascii") as file:
        file.write("# a comment that takes time to read\n" * 250000)


@variant("flipped-bit-slow-reload", "while the startup process is slow to go back to sleep", {"slow": True})
@variant("flipped-bit-paused", "while an operator has paused replay", {"paused": True})
@scenario(quick=True, durability=(), bare=BARE)
def flipped_bit(stage, _note, paused=False, slow=False):
    """one bit of the standby's unreplayed WAL flips, and the primary crashes: the old primary is elected again"""
    commits = Commits(stage)
    if slow:
        slow_down_reloads(commits.standby)
    with hold_replay(commits):
        if paused:
            commits.standby.sql("SELECT pg_wal_replay_pause()")
        commits.write()
        commits.flip_bit(commits.standby)
        commits.primary.kill_postmaster()
        commits.check_whole()
    if "before the elected position" not in commits.standby.log_tail(500):
        raise Failure(f"the standby does not say why its promotion has failed: {commits.standby.log_tail(40)}")


@scenario(durability=(), bare=BARE)
def flipped_bit_switchover(stage, _note):
    """the target of a switchover cannot replay its WAL: the switchover fails, and the old primary goes on"""
    commits = Commits(stage)
    with hold_replay(commits):
        commits.write()
        commits.flip_bit(commits.standby)
        done = commits.standby.rmctl("propose-switchover", "--to", commits.standby.name, check=False, timeout_s=90)
        commits.check_whole()
    if done.returncode == 0 or "before the elected position" not in commits.standby.log_tail(500):
        raise Failure(f"the promotion should have failed: {done.stdout}{done.stderr}")


def suspend_replay(standby):
    """Suspends the startup process while it waits for WAL, and returns its pid."""
    idle = "SELECT pid FROM pg_stat_activity WHERE wait_event = 'RecoveryWalStream'"
    startup = int(wait_for("replay to wait for WAL", lambda: standby.sql(idle), WAIT_S)[0][0])
    os.kill(startup, signal.SIGSTOP)
    return startup


@scenario(durability=(), root=True, bare=BARE)
def stalled_replay_of_standby(stage, _note):
    """a standby loses its stream while its startup process does not run: it is not restarted for damaged WAL"""
    commits = Commits(stage)
    standby = commits.standby
    startup = suspend_replay(standby)
    commits.write()
    os.kill(int(standby.value("SELECT pid FROM pg_stat_wal_receiver")), signal.SIGTERM)
    stays("the trust in its WAL", lambda: not standby.host.count_in("WAL_DAMAGED", "daemon.log"), 6, 0.3)
    os.kill(startup, signal.SIGCONT)
    commits.check_whole()


@scenario(durability=(), bare=BARE)
def paused_replay_slow_reload(stage, _note):
    """paused replay has a backlog, and the configuration is slow to read: it is replayed after the order to promote"""
    commits = Commits(stage)
    commits.standby.sql("SELECT pg_wal_replay_pause()")
    commits.primary.sql("CREATE TABLE public.backlog AS SELECT generate_series(1, 200000)")
    slow_down_reloads(commits.standby)
    commits.write()
    commits.primary.host.kill()
    commits.check(commits.cluster.wait_primary(deadline_s=WAIT_S))


@variant("stalled-replay-slow-reload", "with a backlog, and a configuration that is slow to read", {"slow": True})
@scenario(durability=(), root=True, bare=BARE)
def stalled_replay(stage, _note, slow=False):
    """the elected node's startup process does not run for a while: its WAL is not taken for damaged"""
    commits = Commits(stage)
    standby = commits.standby
    startup = suspend_replay(standby)
    if slow:
        commits.primary.sql("CREATE TABLE public.backlog AS SELECT generate_series(1, 50000)")
        slow_down_reloads(standby)
    commits.write()
    commits.primary.host.kill()
    wait_for("the promotion to begin", lambda: standby.host.count_in('action="promote"', "daemon.log"), WAIT_S)
    stays("the promotion", lambda: "before the elected position" not in standby.log_tail(500), 3, 0.3)
    os.kill(startup, signal.SIGCONT)
    commits.check(commits.cluster.wait_primary(deadline_s=WAIT_S))
    if standby.host.count_in("before the elected position", "daemon.log"):
        raise Failure(f"sound WAL was taken for damaged: {standby.log_tail(40)}")
    commits.primary.boot()
    commits.check_whole()


@scenario(durability=(), bare=BARE)
def flipped_bit_heals(stage, _note):
    """without any other failure, the standby receives the damaged WAL again"""
    commits = Commits(stage)
    with hold_replay(commits):
        commits.write()
        commits.flip_bit(commits.standby)
    wait_for("the rows on the standby", lambda: commits.check(commits.standby) or True, WAIT_S, 0.3)
    commits.check_whole()


@variant("flipped-bit-accepted", "and the operator accepts the loss", {"accept": True})
@scenario(durability=(), bare=BARE)
def flipped_bit_host_lost(stage, _note, accept=False):
    """the same when the primary's host is lost: the failover waits for that host"""
    commits = Commits(stage)
    with hold_replay(commits):
        commits.write()
        commits.flip_bit(commits.standby)
        commits.primary.host.kill()
        commits.check_waits(SHORT)
    if accept:
        told(commits.standby, "accept-loss", "--confirm", told(commits.standby, "accept-loss")["confirm"])
        commits.cluster.wait_primary().sql("INSERT INTO public.held VALUES (1)")
        return
    commits.primary.boot()
    commits.check_whole()


@scenario(durability=(), bare=BARE)
def damaged_standby_boots_first(stage, _note):
    """after a power cut, the standby boots with damaged WAL: it is not elected, and later receives that WAL again"""
    commits = Commits(stage)
    commits.write()
    commits.cut_power()
    commits.flip_bit(commits.standby)
    commits.standby.boot()
    commits.witness.boot()
    commits.check_waits(SHORT)
    commits.primary.boot()
    commits.check_whole()


@scenario(durability=(), bare=BARE)
def damaged_primary_boots_first(stage, _note):
    """the primary boots with damaged WAL: it does not start, the standby takes over, and a clone repairs the node"""
    commits = Commits(stage)
    commits.write()
    commits.cut_power()
    commits.flip_bit(commits.primary)
    commits.primary.boot()
    commits.witness.boot()
    commits.check_waits(SHORT)
    commits.standby.boot()
    commits.check(commits.cluster.wait_primary(deadline_s=WAIT_S))
    named_problems.follow(commits.witness, "standby_damaged")
    commits.check_whole()


@scenario(durability=(), bare=BARE)
def damaged_primary_without_mark(stage, _note):
    """the primary has lost WAL that its high-water mark does not show: the standby's WAL keeps it from starting"""
    commits = Commits(stage)
    commits.write()
    commits.cut_power()
    commits.flip_bit(commits.primary)
    commits.primary.host.run(["rm", "-f", commits.primary.host.path("state", "high-water")])
    for node in commits.cluster.nodes:
        node.boot()
    commits.check(commits.cluster.wait_primary(deadline_s=WAIT_S))
    wait_says(commits.witness, SHORT, f"rmctl node reinit {commits.primary.name}")


@scenario(durability=(), bare=BARE)
def sound_primary_starts_in_place(stage, _note):
    """after a power cut without damage, the primary keeps its timeline, and no node reports lost WAL"""
    commits = Commits(stage, primary_start_timeout="20s")   # by default, a recovery of over 4 s ends in a failover
    commits.write()
    commits.cut_power()
    for node in commits.cluster.nodes:
        node.boot()
    commits.check_whole()
    if commits.cluster.status()["primary"]["timeline"] != 1 or \
            any("pg.wal_damaged" in node.log_tail(500) for node in commits.cluster.data_nodes):
        raise Failure(f"the primary should have started in place: {commits.primary.log_tail(40)}")


@scenario(durability=(), bare=BARE)
def missing_segment_comes_back(stage, _note):
    """the only node that is left lacks a segment: the failover goes on when the operator puts the file back"""
    commits = Commits(stage)
    commits.write()
    commits.cut_power()
    path = os.path.join(commits.primary.data, "pg_wal", commits.segment)
    shutil.move(path, commits.primary.host.path("segment"))
    commits.primary.boot()
    commits.witness.boot()
    wait_says(commits.witness, "damaged or missing")
    shutil.move(commits.primary.host.path("segment"), path)
    commits.check(commits.cluster.wait_primary(deadline_s=WAIT_S))


# --- a server that is consistent, but accepts no connections ---

def overflow_snapshots(commits):
    """Returns a session whose open transaction keeps each standby that starts from accepting connections."""
    session = Session(commits.primary, "repmgr")
    session.sql("BEGIN" + "; SAVEPOINT s; INSERT INTO public.held VALUES (1)" * 100)
    commits.primary.sql("CHECKPOINT")
    commits.write()
    wait_for("the standby's replay", lambda: commits.check(commits.standby) or True, WAIT_S)
    commits.standby.sql("CHECKPOINT")
    return session


@scenario(quick=True, durability=(), bare="it founds a small cluster, to be quick")
def savepoints_power_cut(stage, _note):
    """the power fails during a transaction with 100 savepoints: the standby is promoted without having opened"""
    commits = Commits(stage)
    with overflow_snapshots(commits):
        commits.cut_power()
    commits.standby.boot()
    commits.witness.boot()
    wait_for("the failover", lambda: (commits.witness.status() or {}).get("operation"), WAIT_S)
    commits.primary.boot()
    commits.check_whole()


@variant("savepoints-standby-restarted", "by rmctl restart", {"command": ("restart",)})
@variant("savepoints-standby-cloned", "as a new clone", {"command": ("node", "reinit", "n2")})
@scenario(durability=(), bare="it founds a small cluster, to be quick")
def savepoints_standby_boots(stage, _note, command=()):
    """a standby starts during such a transaction: it becomes synchronous, and can replace the primary"""
    commits = Commits(stage)
    with overflow_snapshots(commits):
        if command:
            commits.standby.rmctl(*command, timeout_s=120)
        else:
            commits.standby.stop_daemon(signal.SIGPWR)
            commits.primary.sql("SELECT pg_logical_emit_message(true, 'live', 'without a standby')")
            commits.standby.boot()
        commits.cluster.wait_settled()
        wait_says(commits.witness, "subtransactions", "One more failure: survivable")
        commits.primary.host.kill()
    commits.check(commits.cluster.wait_primary(deadline_s=WAIT_S))
