"""With quorum, commits resume whichever position of a standby they wait for. Replay that holds no commit up costs nothing."""

import contextlib
import os
import signal
import threading
import time

import named_problems
from checks import hold
from helpers.host_faults import HTTP, primary_check, set_parameter
from helpers.stops import WAIT_S, process_of, run_session
from patience import STANDBY_HELD
from session import Session
from shell import ms, now_us, stays, wait_for
from trial import scenario, variant

BARE = "no client may commit for a long time"
STALL_S = 12
NAMED_S = 5         # status has seen by then that a commit waits
COMMIT = "SELECT pg_logical_emit_message(true, 'live', 'a commit')"


def is_synchronous(primary):
    return primary.value("SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum'") == "1"


def read_check(node):
    return node.cluster.client.run(["curl", "-s", "-o", "/dev/null", "-w", "%{http_code}",
                                    f"http://{node.host.address}:8008/replica"]).stdout


@contextlib.contextmanager
def suspended(node, kind):
    pid = process_of(node, kind)
    node.host.signal(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        node.host.signal(pid, signal.SIGCONT)


def begin_commit(session, statement=COMMIT):
    """Returns the thread that waits for a commit in this session."""
    thread = threading.Thread(target=session.sql, args=[statement], daemon=True)
    thread.start()
    return thread


@variant("replay-holds-a-role", "chosen by a role, while other clients commit", {"chosen_by": "role"})
@variant("replay-holds-a-session", "chosen by a session, while other clients commit", {"chosen_by": "session"})
@scenario(root=True, fresh=True, bare=BARE, stall_timeout=f"{STALL_S}s", **HTTP)
def replay_holds_commits(trial, chosen_by="server"):
    """remote_apply with a replay that hangs: status denies writes until the standby is given up, within stall_timeout"""
    primary, standby, witness = trial.primary, trial.standbys[0], trial.cluster.witnesses[0]
    primary.sql("CREATE ROLE careful LOGIN SUPERUSER")
    if chosen_by == "server":
        set_parameter(primary, "synchronous_commit = remote_apply")
        wait_for("the setting", lambda: primary.value("SHOW synchronous_commit") == "remote_apply", WAIT_S)
    elif chosen_by == "role":
        primary.sql("ALTER ROLE careful SET synchronous_commit = remote_apply")
    with Session(primary, user="careful", timeout_s=2 * STALL_S) as session, suspended(standby, "startup"):
        if chosen_by == "session":
            session.sql("SET synchronous_commit = remote_apply")
        begun_us = trial.fault(now_us())
        commit = begin_commit(session)
        wait_for("status to name the replay", lambda: "replay stands still" in witness.status_text(), NAMED_S, 0.2)
        hold("clients that commit keep the primary", chosen_by == "server" or primary_check(primary) == "200")
        while commit.is_alive() and now_us() - begun_us < STALL_S * 1e6:
            shown = witness.status_text()
            commit.join(0.3)
            hold(f"no call promises writes: {shown}", not commit.is_alive() or "The cluster accepts writes" not in shown)
        hold("the commit has returned within stall_timeout", not commit.is_alive())
        trial.note(f"the commit waited {ms(now_us() - begun_us)}")
        hold("the standby has lost its readers", read_check(standby) == "503")
        named_problems.wait(witness, "replay_held_commits", primary, quotes=[standby.name])
        stays("commits without the standby", lambda: not is_synchronous(primary), 4, 0.5)
    wait_for("the standby's return", lambda: is_synchronous(primary) and read_check(standby) == "200", WAIT_S, 0.3)
    trial.no_failover()


@scenario(root=True, fresh=True, bare=BARE)
def write_holds_commits(trial):
    """remote_write with a WAL receiver that hangs: commits resume"""
    with Session(trial.primary) as session, suspended(trial.standbys[0], "walreceiver"):
        trial.fault(now_us())
        session.sql("SET synchronous_commit = remote_write")
        session.sql(COMMIT)
    trial.no_failover()


@scenario(root=True, fresh=True, bare=BARE, stall_timeout="6s", **HTTP)
def held_replay_is_spared(trial):
    """replay hangs, is paused or waits for a query, and no commit waits for it, or only briefly: the standby stays"""
    primary, standby, witness = trial.primary, trial.standbys[0], trial.cluster.witnesses[0]

    def all_stays():
        stays("the standby, and the promise of writes", lambda: is_synchronous(primary) and read_check(standby) == "200" and
              "The cluster accepts writes" in witness.status_text(), 7, 0.5)

    primary.sql("CREATE TABLE public.report (n int)", "app")
    trial.fault(now_us())
    with suspended(standby, "startup"):
        all_stays()
    with Session(primary) as session:
        session.sql("SET synchronous_commit = remote_apply")
        session.sql(COMMIT)
        standby.sql("SELECT pg_wal_replay_pause()")
        all_stays()
        commit = begin_commit(session)
        commit.join(1.5)
        hold("the commit waits for the standby", commit.is_alive())
        standby.sql("SELECT pg_wal_replay_resume()")
        commit.join(WAIT_S)
    report, pid = run_session(standby, "SELECT count(*), pg_sleep(60) FROM public.report")
    primary.sql("DROP TABLE public.report", "app")
    all_stays()
    hold("the query still runs", report.poll() is None)
    standby.sql(f"SELECT pg_terminate_backend({pid})")
    trial.no_failover()


@scenario(root=True, fresh=True, bare=BARE, stall_timeout="8s", **HTTP)
def conflict_costs_no_standby(trial):
    """a user's commit with remote_apply waits for a query that PostgreSQL cancels later: the others keep their standby"""
    primary, standby, witness = trial.primary, trial.standbys[0], trial.cluster.witnesses[0]
    set_parameter(standby, "max_standby_streaming_delay = 14s")
    with Session(primary, timeout_s=WAIT_S) as session:
        session.sql("SET synchronous_commit = remote_apply; CREATE TABLE public.report (n int)")
        run_session(standby, "SELECT count(*), pg_sleep(60) FROM public.report")
        trial.fault(now_us())
        commit = begin_commit(session, "DROP TABLE public.report")
        named_problems.wait(witness, "replay_awaits_query", standby)
        while commit.is_alive():
            hold("the standby keeps its role and its readers", is_synchronous(primary) and read_check(standby) == "200")
            commit.join(0.5)
    hold("the commit has waited for the replay", not standby.sql("SELECT 1 FROM pg_class WHERE relname = 'report'", "app"))
    trial.no_failover()


@scenario(durability=("strict",), data=3, witnesses=0, root=True, fresh=True, bare=BARE, stall_timeout="8s", **HTTP)
def spare_replaces_held_replay(trial):
    """remote_apply with a paused replay: with strict, a standby that was not synchronous takes over, as for a lost one"""
    primary, (standby, spare) = trial.primary, trial.standbys
    primary.rmctl("member", "set", spare.name, "nosync", "yes")
    wait_for("one synchronous standby", lambda: is_synchronous(primary), WAIT_S)
    standby.sql("SELECT pg_wal_replay_pause()")
    trial.fault(now_us())
    with Session(primary, timeout_s=WAIT_S) as session:
        commit = begin_commit(session, f"SET synchronous_commit = remote_apply; {COMMIT}")
        commit.join(STALL_S)
        has_returned, readers = not commit.is_alive(), read_check(standby)
        standby.sql("SELECT pg_wal_replay_resume()")
        commit.join(WAIT_S)
    hold("the commit has returned, and the standby has lost its readers", has_returned and readers == "503")
    wait_for("the standby's return", lambda: is_synchronous(primary) and read_check(standby) == "200", WAIT_S, 0.3)
    trial.no_failover()


@scenario(root=True, fresh=True, bare=BARE, patient=STANDBY_HELD, stall_timeout="6s")
def script_awaits_no_replay(trial):
    """many commits of one query string wait for a slow standby's flush: its paused replay is not blamed"""
    primary, standby, witness = trial.primary, trial.standbys[0], trial.cluster.witnesses[0]
    commits = 300
    standby.sql("SELECT pg_wal_replay_pause()")
    receiver = process_of(standby, "walreceiver")
    trial.fault(now_us())
    with Session(primary, timeout_s=WAIT_S) as session:
        script = begin_commit(session, f"BEGIN; {COMMIT}; COMMIT;" * commits)
        while script.is_alive():
            os.kill(receiver, signal.SIGSTOP)
            time.sleep(0.04)    # the latency of its disk
            os.kill(receiver, signal.SIGCONT)
            time.sleep(0.001)
    hold("the standby was not given up", is_synchronous(primary) and "replay_held_commits" not in named_problems.names(witness))
    standby.sql("SELECT pg_wal_replay_resume()")
    trial.no_failover()
