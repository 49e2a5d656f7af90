"""Damage on purpose, in real clusters. Each judge must be silent before its damage, and complain after it."""

import fnmatch
import functools
import os
import re
import shutil
import signal

import changes
import draws
import judges
import matrix
import named_problems
import new_tables
import observers
import parameters
import week_judges
from acks import wait_caught_up
from cell import CellRun, Cells
from cluster import bindirs
from damage import NotDone
from disturbances import suspend
from injectors import filter_input
from lasting import Lasting
from play import Play
from session import Session
from shell import Failure, now_us, run, wait_for, write_file
from week import Week, Work

CONTROLS = []
WAIT_S = 30
NOTICED_S = 6
HELD_US = 8_000_000
MARK = b"a row of the control"


def control(*lines, player=Play):
    """A function that gets a play of the case with these draws."""
    def register(function):
        CONTROLS.append((function, draws.fit(draws.parse(lines)), player))
        return function
    return register


def complains(judge, text, *arguments):
    try:
        judge(*arguments)
    except (Failure, NotDone) as failure:
        if text in str(failure):
            return
        raise Failure(f"{judge.__name__} was to say '{text}', and has said: {failure}") from failure
    raise Failure(f"{judge.__name__} has not noticed its damage")


def played(play, *silent):
    """Plays the case to its end. Returns the primary."""
    play.run()
    primary = judges.come_to_rest(play)
    for judge in silent:
        judge(play, primary)
    return primary


@control("load.prepared=yes")
def row_deleted(play):
    wait_for("a prepared transaction", lambda: play.clients.prepared, WAIT_S)
    primary = played(play, judges.rows)
    primary.sql(f"DELETE FROM live_rows WHERE id = {play.clients.prepared[0].id}", database="app")
    complains(judges.rows, "1 rows that n1", play, primary)
    primary.sql(f"DELETE FROM live_rows WHERE id = {play.clients.main.acks()[0].id}", database="app")
    complains(judges.rows, "2 rows that n1", play, primary)


@control("durability=async", "1.what=switchover")
def async_loses_in_a_switchover(play):
    primary = played(play, judges.rows)
    primary.sql(f"DELETE FROM live_rows WHERE id = {play.clients.main.acks()[0].id}", database="app")
    complains(judges.rows, f"[{play.clients.main.acks()[0].id}]", play, primary)


@control("durability=async", "1.what=power-cut", "1.who=standby")
def async_loses_without_a_trace(play):
    primary = played(play, judges.rows)
    primary.sql(f"DELETE FROM live_rows WHERE id = {play.clients.main.acks()[-1].id}", database="app")
    complains(judges.rows, "has not kept their WAL", play, primary)


@control("durability=async", "1.what=power-cut", "1.lag=yes", "1.after_ms=2000", "segment_mb=16")
def async_loses_received_rows(play):
    primary = played(play, judges.rows)
    primary.sql("DELETE FROM live_rows WHERE host = 'n1'", database="app")
    complains(judges.rows, "its successor had received", play, primary)


@control("1.what=switchover")
def rmctl_fails(play):
    """The real switchover passes. Then a script stands in for rmctl: it refuses, does nothing, or crashes."""
    play.run()
    judges.commands(play, None)
    for script, hold, text in (("exit 1", "nothing", "ended with 1"), ("exit 0", "nothing", "the effect of rmctl switchover"),
                               ("ulimit -c 0; kill -ABRT $$", "startup", "ended with -6")):
        write_file(play.cluster.program("rmctl"), f"#!/bin/sh\n{script}\n", 0o755)
        play.happen({**play.steps[0], "hold": hold})
        play.make_whole()
        complains(judges.commands, text, play, None)


@control()
def standby_needs_a_clone(play):
    """No known gap explains why the standby has no data."""
    play.make_whole()
    judges.unaided(play, None)
    standby = play.cluster.node("n2")
    standby.host.kill()
    shutil.rmtree(standby.data)
    play.calm = False
    play.make_whole()
    complains(judges.unaided, "has needed 'rmctl node reinit n2'", play, None)


def archive_loses_a_segment(play):
    primary = played(play)
    archive = play.cluster.archive
    archive.catch_up(primary)
    primary.sql("INSERT INTO live_rows VALUES (-1, 0, 'n1')", database="app")
    play.clients.prepared.append(play.clients.main.acks()[0]._replace(id=-1))
    segment = primary.value("SELECT pg_walfile_name(pg_current_wal_insert_lsn())")
    archive.catch_up(primary)
    run(["find", archive.host.directory, "-name", f"{segment}*", "-delete"])
    complains(judges.restore, "the restore lacks 1 of", play, primary)


for kind in ("script", "pgbackrest", "streamed"):
    control(f"archive={kind}")(archive_loses_a_segment)


@control("module=off", "durability=async")
def standby_promoted_by_hand(play):
    standby = play.cluster.node("n2")
    play.clients.main.wait_acks(5)
    judges.one_writer(play, None)
    standby.daemon.kill()
    standby.pg_ctl("promote")
    first = play.clients.writers[standby.number].wait_acks()
    play.clients.writers[1].wait_acks(1, first.done_us)
    complains(judges.one_writer, "acknowledged", play, None)


def standby_file_changed(play):
    """One letter of an indexed value changes in the table's file."""
    primary, standby = played(play), play.cluster.node("n2")
    primary.sql(f"CREATE TABLE marked (mark text PRIMARY KEY); INSERT INTO marked VALUES ('{MARK.decode()}')", database="app")
    path = os.path.join(standby.data, primary.value("SELECT pg_relation_filepath('marked')", database="app"))
    judges.equal(play, primary)
    judges.amcheck(play, primary)
    primary.sql("CHECKPOINT")
    wait_caught_up(play.cluster, [standby])
    standby.sql("CHECKPOINT")
    standby.rmctl("restart")    # it forgets the page, and has no need to replay it
    with open(path, "r+b") as file:
        file.seek(file.read().index(MARK))
        file.write(b"A")
    play.cluster.wait_settled()
    complains(judges.equal, "n2 has other rows than n1 in ['marked']", play, primary)
    complains(judges.amcheck, "lacks matching index tuple", play, primary)


for major in ("13", "15"):
    control(f"major={major}", "checksums=no")(standby_file_changed)


@control()
def standby_stays_away(play):
    play.make_whole()
    play.cluster.node("n2").host.link(False)
    wait_for("the standby to be missed", lambda: not play.is_settled(), WAIT_S)
    play.settle_s = 3
    complains(play.make_whole, "not whole")


@control("1.what=power-cut")
def promotion_held_up(play):
    """Neither status nor the case knows that the next primary's startup process stands still."""
    play.clients.main.wait_acks(5)
    play.happen(play.steps[0])
    go_on, end_us = suspend(play.cluster.node("n2").processes("startup")), now_us() + HELD_US
    play.later(lambda: now_us() >= end_us, go_on)
    judges.outage(play, None)
    play.wait_writes()
    complains(judges.outage, "status had estimated", play, None)


@control()
def daemon_aborts(play):
    judges.daemons(play, None)
    play.cluster.node("w1").stop_daemon(signal.SIGABRT)
    complains(judges.daemons, "w1 has ended", play, None)


@control("1.what=config-set", "2.what=config-set")
def needless_failover(play):
    """No step knows of the crash."""
    play.happen(play.steps[0])
    play.happen(play.steps[1])
    judges.sessions(play, None)
    if play.watch.judged != 1:
        raise Failure("the first period was not judged")
    old = play.cluster.primary()
    old.kill_postmaster()
    play.cluster.wait_primary(not_node=old)
    play.make_whole()
    complains(judges.sessions, "session, transaction, unlogged row", play, None)


@control()
def whole_cluster_is_gloomy(play):
    """The case does not know of the pause."""
    play.wait_ready()
    judges.survivable(play, None)
    play.cluster.primary().rmctl("pause")
    play.settle_s = 3
    play.wait_ready()
    complains(judges.survivable, "failover is paused", play, None)


def replace_rmctl(cluster, script):
    """A shell script stands in for rmctl. It can call the real one as "$0.real"."""
    path = cluster.program("rmctl")
    if not os.path.exists(f"{path}.real"):
        os.link(path, f"{path}.real")
    write_file(f"{path}.new", f"#!/bin/sh\n{script}\n", 0o755)
    os.replace(f"{path}.new", path)


def soon_complains(judge, text):
    wait_for("the complaint", lambda: complains(judge, text) or True, WAIT_S + observers.PROMISE_S, 1)


@control("lasting=host-lost", "lasting.after_ms=0", player=Lasting)
def lasting_outage_does_not_end(play):
    """The case does not know that the standby may not be elected. So no rule lets its operator help."""
    play.healthy()
    play.cluster.primary().rmctl("member", "set", "n2", "failover", "manual")
    play.limit_s, play.claim_s = 15, 1
    soon_complains(play.healthy, 'to say "survivable"')
    play.strike()
    complains(play.commit, "do not keep committing")


@control("lasting=host-lost", "lasting.failover=manual", "lasting.after_ms=0", player=Lasting)
def lasting_command_is_refused(play):
    play.healthy()
    replace_rmctl(play.cluster, '[ "$3" = status ] || exit 9; exec "$0.real" "$@"')
    play.strike()
    complains(play.commit, "'rmctl standby promote', which ends with 9")


@control("lasting=host-lost", "lasting.who=witness", "lasting.after_ms=0", player=Lasting)
def lasting_claim_is_false(play):
    play.limit_s, play.watch_s = 15, 0
    for step in (play.healthy, play.strike, play.commit, play.survivable):
        step()
    replace_rmctl(play.cluster, '"$0.real" "$@" | sed "s/NOT SURVIVABLE/survivable/"')
    soon_complains(play.survivable, 'said "survivable", but after the loss of n1')


@control("lasting=host-lost", player=Lasting)
def lasting_answers_are_false(play):
    """Status and /primary first deny the writes of a healthy cluster, and then name the standby."""
    for judge in (play.healthy, play.shown, play.status, play.http):
        judge()
    replace_rmctl(play.cluster, "echo THE CLUSTER ACCEPTS NO WRITES.")
    observers.ask_http = lambda node: 200 if node.name == "n2" else 503
    soon_complains(play.status, "in which clients committed on n1")
    soon_complains(play.http, "n1 answered '503'")
    complains(play.http, "n2 answered '200'")
    complains(play.shown, "to show that clients commit on n1")


@control("lasting=host-lost", player=Lasting)
def lasting_promises_are_false(play):
    """Only the client is locked out, which no member can notice."""
    play.healthy()
    observers.STALLED_S = observers.PROMISE_S
    filter_input(play.serving().host, f"ip saddr {play.cluster.client.address} tcp dport {play.serving().pg_port} drop")
    soon_complains(play.status, "in which new clients could not commit on n1")
    soon_complains(play.http, "in which clients could not commit on n1")


@control("lasting=host-lost", "durability=async", "module=off", player=Lasting)
def lasting_data_is_harmed(play):
    """A row is deleted, the standby's daemon crashes, and its server is promoted by hand."""
    for judge in (play.healthy, play.rows, play.one_writer, play.daemons):
        judge()
    play.serving().sql(f"DELETE FROM live_rows WHERE id = {play.clients.new[0].id}", database="app")
    complains(play.rows, "1 rows that n1 acknowledged")
    play.cluster.node("n2").stop_daemon(signal.SIGABRT)
    complains(play.daemons, "n2 has ended")
    suspend(play.cluster.node("n2").guard_pids())
    play.cluster.node("n2").pg_ctl("promote")
    soon_complains(play.one_writer, "acknowledged")


def prepared_cell(cells, name):
    cells.verdict.wait_whole()
    cell = CellRun(cells.verdict, matrix.CELLS[name])
    cell.prepare()
    return cell


@control("load=none", player=Cells)
def cell_loses_a_row(cells):
    cell = prepared_cell(cells, "state-lock/missing/witness/reboot")
    cells.verdict.wait_whole()
    cell.primary.sql(f"DELETE FROM live_rows WHERE id = {cells.rows[-1]}", database="app")
    complains(cell.happen, "lacks 1 of")


@control("load=none", player=Cells)
def cell_gets_useless_advice(cells):
    """A script that does nothing stands in for the command that status names."""
    cell = prepared_cell(cells, "pg_control/missing/standby/switchover")
    write_file(cells.cluster.program("rmctl"), "#!/bin/sh\n", 0o755)
    cells.verdict.limit_s = 8
    complains(cell.happen, "no advice helps")


@control("load=none", player=Cells)
def cell_misses_its_damage(cells):
    """The older copy is not older, the segment is the wrong one, and the state directory has a new file."""
    cell = prepared_cell(cells, "wal-unreplayed/older/primary/reboot")
    shutil.copy(cell.path(), cell.copy)
    complains(cell.do_damage, "is unchanged")
    cell.segment = cell.primary.value("SELECT pg_walfile_name(pg_current_wal_insert_lsn())")
    complains(cell.do_damage, "does not contain the acknowledged rows")
    write_file(cell.victim.host.path("state", "novelty"), "")
    complains(cell.check_preparation, "does not know: ['novelty']", False)


def lying(play, lie):
    """The case's change. lie(the real rmctl, its words) stands in for each command."""
    played(play)
    change = changes.KINDS[play.cluster.case["change"]](play)
    real = change.rmctl
    change.rmctl = lambda *words, **options: lie(functools.partial(real, **options), words)
    return change


@control("change=restore", "change.target=time", "change.mark=7")
def restore_misses_its_target(play):
    """The right target passes. Then rmctl gets an earlier one, and a later one, than the judge knows."""
    played(play)
    change = changes.Restore(play)
    change.base = change.contents(change.primary)
    play.clients = changes.Clients(play.cluster, changes.GENERATION)
    early, right, late = (change.write_marks(1, 1, "time")[1] for _ in range(3))
    change.mark()
    change.archive.catch_up(change.primary)
    complains(change.copy, "rows or tables that it lacks", right._replace(word=early.word))
    change.copy(right)
    complains(change.copy, "rows from after the target", right._replace(word=late.word))


@control("change=restore", "change.then=cancel")
def sound_archive_refused(play):
    change = lying(play, lambda rmctl, words: rmctl(*words, "--timeline", "9"))
    complains(change.run, "the archive is sound, but")


@control("change=drill", "change.fault=lacks-one")
def drill_hides_its_failure(play):
    change = lying(play, lambda rmctl, words: rmctl(*words)._replace(status=0))
    complains(change.run, "the archive's fault is lacks-one")


@control("slot=subscriber", "major=18")
def subscriber_waits_for_no_standby(play):
    """Without synchronized_standby_slots, the subscriber receives a row that the failover loses."""
    primary = played(play, judges.subscriber)
    with open(os.path.join(primary.data, "raftmgr.postgresql.conf"), "r+", encoding="utf-8") as file:
        text = re.sub(r"(?m)^s(?=ynchronized_standby_slots)", "#", file.read())
        file.seek(0)
        file.write(text)
    primary.sql("SELECT pg_reload_conf()")
    wait_for("the reload", lambda: primary.value("SELECT current_setting('synchronized_standby_slots') = ''") == "t", WAIT_S)
    primary.host.cut([node.host for node in play.cluster.others(primary)])
    primary.sql("SET synchronous_commit = local; INSERT INTO live_rows VALUES (-1, 0, '')", database="app")
    wait_for("the row", lambda: play.cluster.subscription.sql("SELECT 1 FROM live_rows WHERE id = -1"), WAIT_S)
    primary.host.kill()
    complains(judges.subscriber, "has 1 too many", play, play.cluster.wait_primary(not_node=primary), 10)


@control("change=upgrade")
def upgrade_loses_a_row(play):
    def lose(rmctl, words):
        play.cluster.primary().sql("DELETE FROM kept WHERE id = 1", database="app")
        return rmctl(*words)
    complains(lying(play, lose).run, "rows or tables that it lacks")


def is_silent(play):
    if play.complaints:
        raise Failure(f"there are complaints before the damage: {play.complaints}")


def has_noticed(play, name, text, judge, *arguments):
    """A judge of the week adds this complaint. The damage lasts, so a short wait is enough."""
    is_silent(play)
    limits_s, play.limits_s = play.limits_s, dict.fromkeys(play.limits_s, NOTICED_S)
    judge(play, *arguments)
    if text not in play.complaints.get(name, ""):
        raise Failure(f"{name} was to say '{text}', and the complaints are: {play.complaints}")
    play.limits_s, play.complaints, play.given_up = limits_s, {}, set()


@control("plain_slots=1", "1.what=switchover", player=Week)
def week_has_a_false_alarm(play):
    """The switchover's true warning passes. Then come a loss without a warning, a needless warning, and a lasting problem."""
    cluster = play.cluster
    play.begin()
    before = week_judges.Before(play)
    play.do(*play.agenda()[0])
    before.warnings = ""
    play.consumers.drop(cluster.primary(), ["feed_001"])
    has_noticed(play, "alarm", "nothing had warned", week_judges.losses, Work("switchover"), before)
    has_noticed(play, "alarm", "has warned: logical slots", week_judges.alarm, cluster, play.work, set())
    cluster.node("n1").sql("SELECT pg_wal_replay_pause()")
    named_problems.wait(cluster, "replay_paused")
    has_noticed(play, "alarm", "replay_paused", week_judges.alarm, cluster, Work("reboot"), {"feed_001"})
    has_noticed(play, "alarm", "exits with 25", week_judges.all_clear, cluster, "reboot")


@control("week=yes", player=Week)
def week_gets_useless_advice(play):
    """The real restart ends the problem. Then a script that does nothing stands in for it."""
    def need_restart(value):
        standby.sql(f"ALTER SYSTEM SET shared_buffers = '{value}'")
        standby.sql("SELECT pg_reload_conf()")
        named_problems.wait(play.cluster, "restart_pending", command=True)
    standby = play.cluster.node("n2")
    need_restart("20MB")
    play.follow_commands(play.cluster)
    need_restart("24MB")
    replace_rmctl(play.cluster, '[ "$3" = restart ] || exec "$0.real" "$@"')
    has_noticed(play, "advice", "does not end it", Week.follow_commands, play.cluster)


@control("week=yes", player=Week)
def week_wastes_room(play):
    """The case knows nothing of an old snapshot, of wal_keep_size, and of a slot that nobody reads."""
    primary = play.cluster.primary()
    play.look_for_waste(primary)
    with Session(primary) as session:
        session.sql("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
        has_noticed(play, "vacuum", "keeps 1000 dead rows", week_judges.vacuum, primary)
    primary.rmctl("config", "set", "--postgresql", "wal_keep_size", "1GB")
    has_noticed(play, "kept", "although no slot needs it", week_judges.kept, primary)
    primary.sql("SELECT pg_create_physical_replication_slot('forgotten', true)")
    has_noticed(play, "kept", "keeps WAL for forgotten", week_judges.kept, primary)


@control("failover_slots=3", "major=18", "consumers=away", player=Week)
def week_harms_slots(play):
    """A slot skips commits, the copies stand still, and a slot disappears. A script keeps status from naming any."""
    primary, consumers = play.cluster.primary(), play.consumers
    play.begin()
    play.clients.main.wait_acks(3, now_us())
    judges.come_to_rest(play)
    week_judges.delivered(play)
    consumers.take_leave()
    primary.sql("INSERT INTO live_rows VALUES (-1, 0, '')", database="app")
    wait_for("the gap", lambda: primary.sql("SELECT pg_replication_slot_advance('tenant_002', pg_current_wal_lsn())",
                                            database="app"), WAIT_S)
    has_noticed(play, "consumers", "tenant_002 miss commits", week_judges.delivered)
    replace_rmctl(play.cluster, '"$0.real" "$@" | sed s/tenant_/other_/g')
    go_on = suspend(play.cluster.node("n2").processes("slotsync"))
    primary.sql("INSERT INTO live_rows VALUES (-2, 0, '')", database="app")     # the copies may have had all earlier WAL
    has_noticed(play, "copies", "on n2, the copies of tenant_001", week_judges.copies)
    go_on()
    before = week_judges.Before(play)
    consumers.drop(primary, ["tenant_003"])
    has_noticed(play, "slots", "had in good order", week_judges.losses, Work("failover", False), before)
    has_noticed(play, "slots", "status does not say so", week_judges.losses, Work("failover", False), before)


@control("settings=feedback", player=Week)
def week_holds_the_horizon(play):
    """The case knows nothing of an old snapshot on the standby."""
    primary = play.cluster.primary()
    xmin = "SELECT xmin FROM pg_replication_slots WHERE slot_name = 'repmgr_slot_2'"
    wait_for("the feedback", lambda: primary.value(xmin), WAIT_S)
    week_judges.horizon(play)
    with Session(play.cluster.node("n2")) as session:
        held = session.value("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT pg_snapshot_xmin(pg_current_snapshot())")
        wait_for("the feedback of that snapshot", lambda: primary.value(xmin) == held, WAIT_S)
        has_noticed(play, "vacuum", "xmin of repmgr_slot_2 on n1 stands still", week_judges.horizon)


@control("one_host=yes", "major=18", "1.what=switchover", player=Week)
def week_keeps_a_leftover(play):
    """The advice of status removes the slot from the former primary. After the next switchover, a script hides that advice."""
    play.begin()
    play.do(*play.agenda()[0])
    replace_rmctl(play.cluster, '"$0.real" "$@" | sed s/pg_drop_replication_slot/nothing/g')
    play.happen(play.steps[0])
    play.make_whole()
    play.renew_slots()
    named_problems.wait(play.cluster, "slot_unused", within_s=2 * WAIT_S)
    has_noticed(play, "kept", "feed_002 on n2, and status does not advise a drop", week_judges.left_behind)
    has_noticed(play, "copies", "no advice of status helps", week_judges.copies)


@control("new_table=catching-up", "major=18", player=Week)
def week_stops_a_table(play):
    """The first table is completed. The second one loses its slot, and nobody tells the operator."""
    tables = play.tables
    play.begin()
    tables.add()
    tables.release()
    play.look_after_subscriber(set())
    tables.add()
    before = week_judges.Before(play)
    before.warnings = ""
    play.consumers.drop(play.cluster.primary(), [tables.slot])
    tables.release()
    has_noticed(play, "alarm", f"has lost {tables.slot}, and nothing had warned", week_judges.losses, Work("reboot"), before)
    has_noticed(play, "subscriber", "rows of added_2 differ", new_tables.subscriber)


@control(f"major={draws.NEWEST}")
def settings_are_gone_through(play):
    """No damage: the newest PostgreSQL has each drawn setting, and none in the categories that nobody has thought of."""
    categories = dict(play.cluster.primary().sql("SELECT name, category FROM pg_settings"))
    patterns = [*parameters.DRAWN, *" ".join(parameters.NOT_DRAWN.values()).split()]
    new = [name for name, category in categories.items() if category.startswith(parameters.CATEGORIES) and
           not any(fnmatch.fnmatchcase(name, pattern) for pattern in patterns)]
    if amiss := new + sorted(set(parameters.DRAWN) - set(categories)):
        raise Failure(f"parameters.py and pg_settings differ in {amiss}")


def run_all(bench, jobs, pattern):
    """Runs those whose names match. Returns the exit status."""
    verdicts = []

    def take(name, result):
        verdicts.append("FAILED" if result["complaints"] else "ok")
        print(f"{name:50} {verdicts[-1]:7} {result['seconds']:5.1f} s", *result["complaints"].values(), flush=True)
        if "kept" in result:
            print(f"    it is kept in {result['kept']}")
    for function, case, player in CONTROLS:
        name = " ".join([function.__name__.replace("_", "-"), *draws.text(case).split()[:1]])
        if not fnmatch.fnmatchcase(name, f"{pattern}*"):
            continue
        if int(case["major"]) not in bindirs() or case["change"] == "upgrade" and max(bindirs()) == int(case["major"]):
            verdicts.append("skipped")
            print(f"{name:50} skipped left out: it needs 'make pg{18 if case['change'] == 'upgrade' else case['major']}'")
            continue
        bench.wait(jobs - 1)
        bench.start(case, lambda result, name=name: take(name, result), player=player,
                    judge=lambda play, damage=function: damage(play) or {})
    bench.wait()
    print(f"{verdicts.count('ok')} passed, {verdicts.count('FAILED')} failed, {verdicts.count('skipped')} skipped")
    return int("FAILED" in verdicts or not verdicts)
