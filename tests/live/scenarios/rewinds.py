"""Rewinds whose source goes away: the node comes back by itself."""

from helpers.logs import actions, log_lines
from helpers.rewinds import BULK, REJOIN_S, REWIND_S, Rewinds, lose_with_wal_of_its_own, same_rows, slot_rounds, streams
from session import Session
from shell import Failure, now_us, wait_for
from trial import Trial, scenario

CONNECTION_S = 10   # without its link, a connection breaks within 9 s
SLOTS_S = 60        # a standby updates its slots every 20 s
MESSAGES = "SELECT pg_logical_emit_message(false, 'live', 'x'), pg_sleep(0.001) FROM generate_series(1, 30000)"


def found(stage):
    """Three data nodes with the replaced program."""
    cluster = stage.new_cluster(data=3, witnesses=0)
    programs = Rewinds(cluster)
    for node in cluster.data_nodes:
        node.settings.update(pg_bindir=programs.directory)
    cluster.found()
    return cluster, programs


@scenario(durability=(), root=True)
def rewound_without_source(stage, note):
    """a node is rewound, and its source's host dies at once: the node gets the missing WAL from the next primary"""
    cluster, programs = found(stage)
    trial = Trial(cluster, "quorum", note)
    try:
        node = trial.primary
        programs.hold()
        source = lose_with_wal_of_its_own(trial)
        third = next(other for other in cluster.others(node, source))
        node.boot()
        # WAL is written until the rewind has ended: the rewound server lacks the last of it, and the third node has it.
        source.host.start(source.psql("app") + ["-c", MESSAGES], "messages.log")
        programs.wait_held()
        position = source.value("SELECT pg_current_wal_insert_lsn()")
        wait_for(f"{third.name} to have this WAL", lambda: source.value(
            f"SELECT count(*) FROM pg_stat_replication WHERE flush_lsn >= '{position}'") != "0", REWIND_S)
        source.host.kill()
        programs.let_go()
        cluster.wait_primary(source)
        wait_for(f"{node.name} to stream from {third.name}", lambda: streams(third, node), REJOIN_S)
        note("rejoined without its source")
        trial.finish()
    finally:
        trial.stop()


@scenario(durability=(), root=True)
def rewind_interrupted(stage, note):
    """pg_rewind is killed again and again, and its source changes meanwhile: the node rewinds anew, and all is there"""
    cluster, programs = found(stage)
    trial = Trial(cluster, "quorum", note)
    try:
        node = trial.primary
        node.sql(BULK, database="app", timeout_s=60)
        programs.cut_short()
        source = lose_with_wal_of_its_own(trial)
        source.sql("UPDATE bulk SET text = 'new' WHERE id % 7 = 0", database="app", timeout_s=60)
        node.boot()
        wait_for("two rewinds to be cut short", lambda: programs.count_killed() >= 2, REWIND_S)
        source.host.kill()
        third = cluster.wait_primary(source)
        third.sql("UPDATE bulk SET text = 'newer' WHERE id % 5 = 0", database="app", timeout_s=60)
        killed = programs.count_killed()
        wait_for("a rewind from the next primary to be cut short", lambda: programs.count_killed() > killed, REWIND_S)
        programs.hurry()
        wait_for(f"{node.name} to stream from {third.name}", lambda: streams(third, node), REJOIN_S)
        note(f"rewound after {programs.count_killed()} interruptions")
        trial.finish(next_failure=False)  # another rewind could hide wrong rows
        wait_for("the same rows everywhere", lambda: same_rows(cluster), REJOIN_S)
        trial.renew_load()
        trial.finish()
    finally:
        trial.stop()


@scenario(data=3, witnesses=0, log_level="DEBUG")
def away_over_a_failover(trial):
    """a standby is away while its primary is replaced: the next primary has kept the WAL that it needs"""
    away, following = trial.standbys
    trial.fault(away.host.kill())
    for _ in range(3):
        trial.writes_again()
        trial.primary.sql("SELECT pg_switch_wal()")
    trial.writes_again()
    trial.primary.sql("CHECKPOINT", timeout_s=60)
    # The other standby looks after its slots twice. Then it removes all WAL that no slot holds.
    done = slot_rounds(following)
    wait_for(f"{following.name} to update its slots", lambda: slot_rounds(following) >= done + 2, SLOTS_S, 0.5)
    following.sql("CHECKPOINT", timeout_s=60)
    trial.fault(now_us())
    trial.primary.kill_postmaster()
    if trial.failover() is not following:
        raise Failure(f"{following.name} should be primary")
    away.boot()
    trial.cluster.wait_settled()


@scenario(fresh=True, root=True)
def link_flaps(trial):
    """the replaced primary's link fails again and again for a minute, also during its rewind: it rejoins by itself"""
    node = trial.primary
    node.sql(BULK, database="app", timeout_s=60)
    with Session(node) as session:  # the lease leaves no time for a login
        session.sql("BEGIN; SET synchronous_commit = local; CREATE TABLE own AS SELECT 1")
        trial.fault(node.host.cut([other.host for other in trial.cluster.others(node)]))
        session.sql("COMMIT")
    following = trial.failover()
    following.sql("UPDATE bulk SET text = 'new'", database="app", timeout_s=60)
    node.host.heal()
    begun = 0
    for later_s in (0, 0.5, 1, 2):      # in another step of the rewind each time
        wait_for("a rewind to begin, or to end", lambda count=begun: actions(node, "rewind") > count
                 or log_lines(node, f'pg.done node={node.number} action="rewind"'), REWIND_S, 0.01)
        begun = actions(node, "rewind")
        trial.silence(later_s)
        node.host.link(False)
        trial.silence(CONNECTION_S)
        node.host.link(True)
    trial.cluster.wait_settled()
    trial.note(f"{actions(node, 'rewind')} rewinds")
