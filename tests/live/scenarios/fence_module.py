"""The fence module: what a primary without a lease may not say, and what may not end the wait for a standby."""

import signal

import named_problems
from helpers.fence import (ANSWER_S, BARE, INSERT, found_with_stuck_standby, interrupt_and_repeat, offer_confirmation,
                           start_impostor, thaw_and_read, wait_waiting)
from helpers.sessions import LocalSessions
from patience import COMMITS_WAIT
from shell import Failure, wait_for
from trial import BOTH, scenario


@scenario(quick=True, durability=BOTH, root=True, fence_module="on")
def stale_read(trial):
    """a replaced primary thaws before its guard: open sessions get no row and no "committed", and new ones are refused"""
    thaw_and_read(trial)


@scenario(quick=True, durability=None, bare=BARE, patient=COMMITS_WAIT)
def canceled_commit(stage, note):
    """a commit that waits for the standby is canceled or terminated: it stays hidden, and its repetition waits"""
    primary, receiver = found_with_stuck_standby(stage)
    session = interrupt_and_repeat(primary, receiver, 1, INSERT.format(1), "pg_cancel_backend")
    session.expect("INSERT 0 1")
    session.ask("SELECT 'goes on'", "goes on")
    session = interrupt_and_repeat(primary, receiver, 2, INSERT.format(2), "pg_terminate_backend")
    wait_for("the termination after the commit", lambda: not primary.sql(
        f"SELECT pid FROM pg_stat_activity WHERE pid = {session.pid}"), ANSWER_S)
    interrupt_and_repeat(primary, receiver, 3, "COMMIT PREPARED 'p'", "pg_cancel_backend").expect("COMMIT PREPARED")
    procedure = f"DO $$ BEGIN {INSERT.format(4)}; COMMIT; PERFORM pg_sleep(60); END $$"
    interrupt_and_repeat(primary, receiver, 4, procedure, None).expect("statement timeout")
    note("cancel, terminate, COMMIT PREPARED and a timeout in a procedure")


@scenario(durability=None, bare=BARE, patient=COMMITS_WAIT)
def shutdown_shows_no_commit(stage, note):
    """a fast shutdown ends the waits of commits that no standby has: no reader gets their rows"""
    primary, receiver = found_with_stuck_standby(stage)
    local = LocalSessions(primary, 0)
    try:
        primary.host.signal(receiver, signal.SIGSTOP)
        wait_waiting(primary, 8)
        confirmed = {int(row[0]) for row in primary.sql("SELECT id FROM read_rows", database="app")}
        primary.kill_postmaster(signal.SIGINT)
        local.wait_ended()
    finally:
        local.kill()
        primary.host.signal(receiver, signal.SIGCONT)
    if local.ids() - confirmed:
        raise Failure(f"readers got rows that no standby had: {sorted(local.ids() - confirmed)}")
    note(f"readers saw {len(local.ids())} rows")


@scenario(durability=None, bare=BARE, patient=COMMITS_WAIT)
def standbys_name(stage, note):
    """a program with the name of the synchronous standby confirms no commit, and status names it"""
    primary, receiver = found_with_stuck_standby(stage)
    cluster, name = primary.cluster, primary.cluster.data_nodes[1].name
    session = offer_confirmation(primary, receiver)
    named_problems.wait(primary, "standby_name_misused", quotes=[cluster.client.address])
    primary.host.signal(receiver, signal.SIGCONT)
    session.expect("INSERT 0 1")

    cluster.config_set("durability", "async")
    cluster.wait_settled()
    impostor = start_impostor(primary, name)
    wait_for("the program to stream", lambda: len(primary.sql(
        f"SELECT pid FROM pg_stat_replication WHERE application_name = '{name}' AND state = 'streaming'")) == 2, ANSWER_S)
    cluster.config_set("durability", "strict")
    wait_for("the end of the program", lambda: impostor.poll() is not None, ANSWER_S)
    wait_for("the module, not the daemon, to have ended it",
             lambda: primary.host.count_in("belongs to a synchronous standby", "log", "postgresql.log") == 2, ANSWER_S)
    note("refused when its stream began, and when its name became synchronous")
