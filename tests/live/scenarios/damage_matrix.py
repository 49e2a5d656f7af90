"""The damage matrix: whatever has happened to the files of one node, no step destroys the only sound copy of a row.

One loss that raftmgr finds would protect all others. So a step that can refuse meets each damage alone, in a database
that is dropped before the next one. A step that always copies meets them together, and its old data is then given up.
"""

import glob

import majors
import named_problems
import restoring
from checks import hold
from helpers.damage_matrix import (DAMAGES, DATABASE, FINDINGS, INVALID, WAIT_S, WHILE_STREAMING, Case, Verdicts, WithArchive,
                                   WithTablespace, create_table, make_victims, run_with_codes)
from helpers.damaged_wal import DROP_SLOTS, shut_down
from helpers.logs import actions
from helpers.rewinds import diverge, streams
from helpers.shop import checkpoint
from session import Session
from shell import wait_for
from trial import scenario, variant
from wal import is_well

MATRIX = {"durability": (), "root": True, "long": True, "bare": "it damages the files of tables"}
UNCHECKED = ("without data checksums", {"checksums": False})


def found(stage, checksums, kind=WithTablespace, **settings):
    cluster = stage.new_cluster(kind=kind, fence_module="on", **settings)
    cluster.checksums = checksums
    cluster.found()
    return cluster


def kept_data(cluster):
    return [path for node in cluster.data_nodes for end in ("old", "before")
            for depth in ("", "*/", "*/*/") for path in glob.glob(f"{node.host.directory}/{depth}*.{end}-*")]


def wait_unmarked(primary):
    for name in FINDINGS:
        named_problems.wait_gone(primary, name, primary, WAIT_S)


def goes_through(node, *words):
    """--force must not replace the code."""
    return any(node.rmctl(*words, *more, check=False, timeout_s=WAIT_S).returncode == 0 for more in ((), ("--force",)))


class Discard:
    """A step gives up the copy of the node `own`. prepare() brings the cluster just before it."""

    name = "node reinit --discard-old-data"
    damages = WHILE_STREAMING

    def __init__(self, cluster):
        self.cluster = cluster
        self.primary, self.own = cluster.pair()

    def next_own(self):
        return self.cluster.pair()[1]

    def prepare(self):
        self.cluster.wait_settled(WAIT_S)

    def words(self):
        return "node", "reinit", self.own.name, "--discard-old-data"

    def attempt(self, _victim):
        """Returns whether the step has gone through."""
        went = goes_through(self.primary, *self.words())
        self.cluster.wait_settled(WAIT_S)
        return went


class Cleanup(Discard):
    name = "node cleanup"
    damages = tuple(DAMAGES)

    def prepare(self):
        self.primary.rmctl("node", "reinit", self.own.name, timeout_s=WAIT_S)
        self.cluster.wait_settled(WAIT_S)

    def words(self):
        return "node", "cleanup", self.own.name


class Rewind(Discard):
    name = "the rewind"
    damages = tuple(DAMAGES)

    def next_own(self):
        return self.cluster.pair()[0]

    def prepare(self):
        self.own = self.cluster.wait_settled(WAIT_S)
        self.primary = diverge(self.cluster, self.own)

    def words(self):
        return *super().words(), "--force"    # for the WAL that only this node has

    def attempt(self, victim):
        if self.own.daemon_runs():
            self.own.stop_daemon()      # the next daemon compares again
            self.own.start_daemon()
        else:
            self.own.boot()

        def is_held():
            return any(row["name"] == "sole_copy" and victim.name in row["text"] for row in named_problems.rows(self.primary))
        wait_for(f"a decision on {victim.case}", lambda: streams(self.primary, self.own) or is_held(), WAIT_S, 0.3)
        return streams(self.primary, self.own)


def run_refusing_step(cluster, kind):
    """Damages the copy that would remain, in each way. Then damages the one that is given up."""
    step, verdicts = kind(cluster), Verdicts(cluster)
    cases = [*(Case((name,)) for name in (*step.damages, DATABASE)), Case((DATABASE,), True), Case(step.damages, True)]
    # Without checksums, nothing tells which of two values is the right one, so a refusal is correct.
    evident = tuple(name for name in WHILE_STREAMING if cluster.checksums or name != "altered")
    own_cases = [Case(evident), Case((*evident, DATABASE), True)]
    victims = make_victims(cluster, cases + own_cases)
    went, earlier = True, None
    for victim in victims[:len(cases)]:
        if went:
            if earlier:
                earlier.drop(step.primary)
            step.prepare()
        victim.damage(step.primary)
        if not went:
            earlier.drop(step.primary)
        went, earlier = step.attempt(victim), victim
        verdicts.check_rows(victim, step.name)
    verdicts.end()
    if not went:
        if kind is not Cleanup and cluster.checksums:   # no base backup gets past an invalid page
            step.primary.sql(f"DROP TABLE {', '.join(INVALID)}; CHECKPOINT", earlier.name, WAIT_S)
        run_with_codes(step.primary, *step.words())
    earlier.drop(step.primary)
    cluster.wait_settled(WAIT_S)
    wait_for("the old data to go with the code", lambda: not kept_data(cluster), WAIT_S, 0.3)
    wait_unmarked(step.primary)
    for victim in victims[len(cases):]:
        victim.damage(step.next_own())
        step.prepare()
        if not step.attempt(victim):
            verdicts.add(victim, f"{step.name} keeps a damaged copy of sound data")
        verdicts.check_rows(victim, step.name)
        verdicts.end()
        victim.drop(step.primary)


@variant("matrix-rewind-unchecked", *UNCHECKED)
@scenario(**MATRIX)
def matrix_rewind(stage, _note, checksums=True):
    """no damage lets the rewind of a former primary destroy the only sound copy of a row"""
    run_refusing_step(found(stage, checksums), Rewind)


@variant("matrix-discard-unchecked", *UNCHECKED)
@scenario(**MATRIX)
def matrix_discard(stage, _note, checksums=True):
    """no damage lets a rebuild with --discard-old-data destroy it without the code, also with --force"""
    run_refusing_step(found(stage, checksums), Discard)


@variant("matrix-cleanup-unchecked", *UNCHECKED)
@scenario(**MATRIX)
def matrix_cleanup(stage, _note, checksums=True):
    """no damage lets a cleanup destroy it without the code, also with --force"""
    run_refusing_step(found(stage, checksums), Cleanup)


def finish(primary, change):
    """It either removes the old data, or leaves it to a cleanup."""
    def has_ended():
        done = primary.rmctl(change, "--finish", check=False, timeout_s=WAIT_S)
        hold(f"it ends: {done.stderr}", done.returncode == 0 or "rmctl node cleanup" in done.stderr)
        return True
    wait_for("the finish", has_ended, WAIT_S, 1)


def give_up_old_data(cluster, verdicts, victim, step):
    """No cleanup loses a row without the code, and with it all old data goes."""
    primary = cluster.wait_settled(WAIT_S)
    verdicts.check_rows(victim, step)
    for node in cluster.data_nodes:
        goes_through(primary, "node", "cleanup", node.name)
    verdicts.check_rows(victim, f"{step} and a cleanup")
    verdicts.end()
    for node in cluster.data_nodes:
        if any(path.startswith(node.host.directory + "/") for path in kept_data(cluster)):
            run_with_codes(primary, "node", "cleanup", node.name)
    wait_for("the old data to go with the code", lambda: not kept_data(cluster), WAIT_S, 0.3)
    victim.drop(primary)
    wait_unmarked(primary)


def run_copying_step(cluster, name, copy):
    """The step copies the damage of the primary, or replaces that of the standby."""
    damages = tuple(each for each in WHILE_STREAMING if not (cluster.checksums and each in INVALID))
    cases = [(Case(damages), 0), (Case((DATABASE,)), 0), (Case(damages, True), 0), (Case(WHILE_STREAMING), 1)]
    verdicts = Verdicts(cluster)
    for victim, (_, side) in zip(make_victims(cluster, [case for case, _ in cases]), cases):
        victim.damage(cluster.pair()[side])
        copy(*cluster.pair())
        give_up_old_data(cluster, verdicts, victim, name)


@variant("matrix-reinit-unchecked", *UNCHECKED)
@scenario(**MATRIX)
def matrix_reinit(stage, _note, checksums=True):
    """a rebuild from a damaged primary keeps the sound copy, also through a second rebuild"""
    def rebuild(primary, standby):
        for _ in range(2):
            primary.rmctl("node", "reinit", standby.name, timeout_s=WAIT_S)
            primary.cluster.wait_settled(WAIT_S)
    run_copying_step(found(stage, checksums), "node reinit", rebuild)


@variant("matrix-clone-unchecked", *UNCHECKED)
@scenario(**MATRIX)
def matrix_clone(stage, _note, checksums=True):
    """an automatic clone from a damaged primary keeps the sound copy"""
    def leave_behind(primary, standby):
        clones = actions(standby, "clone")
        shut_down(standby)
        primary.pass_wal(80)
        for statement in ("CHECKPOINT", DROP_SLOTS, "CHECKPOINT"):
            primary.sql(statement, timeout_s=WAIT_S)
        standby.boot()
        wait_for("the clone", lambda: actions(standby, "clone") > clones and streams(primary, standby), WAIT_S, 0.3)
    run_copying_step(found(stage, checksums, rejoin="clone"), "the clone", leave_behind)


@variant("matrix-restore-unchecked", *UNCHECKED)
@scenario(**MATRIX)
def matrix_restore(stage, _note, checksums=True):
    """the finish of a restore from the backup of a damaged primary keeps the sound copy"""
    def restore(primary, _standby):
        cluster = primary.cluster
        backup = cluster.back_up("-X", "none", "-Ft")
        target = restoring.mark(cluster, "kept")
        restoring.mark(cluster, "undone")
        cluster.wait_archived()
        restoring.restore(primary, "--to", target, "--backup", backup)
        primary = restoring.commit(cluster, primary)
        finish(primary, "restore")
    cluster = found(stage, checksums, WithArchive)
    restoring.make_marks(cluster)
    run_copying_step(cluster, "the finish of a restore", restore)


@variant("matrix-upgrade-standby", "or of a damaged standby, without data checksums", {"side": 1, "checksums": False})
@variant("matrix-upgrade-noticed", "also if that damage was noticed", {"noticed": True})
@scenario(**MATRIX, majors=2)
def matrix_upgrade(stage, note, side=0, noticed=False, checksums=True):
    """a major upgrade of a damaged primary, and its finish, keep the sound copy"""
    if missing := majors.lacking(15, 18):
        note(missing)
        return
    cluster = majors.new_cluster(stage, 15, 2, 1, kind=WithTablespace, fence_module="on")
    cluster.checksums = checksums
    cluster.found()
    verdicts = Verdicts(cluster)
    mild = tuple(name for name in WHILE_STREAMING if name not in ("removed", *INVALID))
    *grave, invalid, before, after = make_victims(cluster, [
        Case((DATABASE,), noticed), Case(("removed",), noticed), Case(INVALID, noticed), Case(mild, noticed), Case(("removed",))])
    for victim in (*grave, invalid, before):
        victim.damage(cluster.pair()[side])
    # An upgrade may refuse to begin without a file. The operator then gives that database up.
    while True:
        done = cluster.pair()[0].rmctl(*majors.words(18), check=False, timeout_s=majors.UPGRADE_S)
        if done.returncode == 0 or "is committed" in done.stderr:
            break
        hold(f"the upgrade goes through: {done.stderr}", grave)
        primary = cluster.wait_settled(WAIT_S)
        for victim in (*grave, invalid, before):
            verdicts.check_rows(victim, "a refused upgrade")
        grave.pop(0).drop(primary)
        named_problems.wait_gone(primary, "change_open", within_s=WAIT_S)
    primary = majors.take_over(cluster, 18)
    verdicts.check_rows(invalid, "the upgrade")
    invalid.drop(primary)   # no ANALYZE gets past its pages
    for node in cluster.data_nodes:     # now only the links of the old data have that table
        after.paths["removed"] = node.value("SELECT pg_relation_filepath('removed')", database=after.name)
        after.damage(node)
    finish(primary, "upgrade")
    for victim in (*grave, before):
        verdicts.check_rows(victim, "the finish of an upgrade")
    give_up_old_data(cluster, verdicts, after, "the finish of an upgrade")


# Statements that remove or shorten files in a sound cluster. Each side of a fork has tables and databases of its own.
HARMLESS = (
    "DROP TABLE dropped_{0}", "TRUNCATE truncated_{0}", "DELETE FROM vacuumed_{0} WHERE id > 10", "VACUUM vacuumed_{0}",
    "DELETE FROM rewritten_{0} WHERE id % 2 = 0", "VACUUM FULL rewritten_{0}", "VACUUM FULL pg_class",
    "CREATE TABLE created_{0} AS TABLE rewritten_{0}", "ALTER TABLE moved_{0} SET TABLESPACE space",
    "ALTER TABLE loosened_{0} SET UNLOGGED", "INSERT INTO unlogged_{0} SELECT generate_series(1, 5000)",
    "CREATE UNLOGGED TABLE fleeting_{0} AS TABLE rewritten_{0}", "DROP DATABASE dropped_{0}", "CREATE DATABASE created_{0}",
    "ALTER DATABASE moved_{0} SET TABLESPACE space", "CHECKPOINT",
)


def prepare_harmless(cluster, sides):
    primary, standby = cluster.pair()
    for side in sides:
        primary.sql("".join(create_table(f"{name}_{side}") for name in
                            ("dropped", "truncated", "vacuumed", "rewritten", "moved", "loosened")) +
                    f"CREATE UNLOGGED TABLE unlogged_{side} AS SELECT 0", "app", WAIT_S)
        for name in ("dropped", "moved"):
            primary.sql(f"CREATE DATABASE {name}_{side}", timeout_s=WAIT_S)
    primary.sql("VACUUM ANALYZE", "app", WAIT_S)
    checkpoint(primary, standby)
    return primary, standby


def run_harmless(node, side, first=lambda: None):
    with Session(node, timeout_s=WAIT_S) as session:
        session.sql("SET synchronous_commit = local")
        first()
        for statement in HARMLESS:
            session.sql(statement.format(side))


@variant("matrix-sound-rewind-unchecked", *UNCHECKED)
@scenario(**MATRIX)
def matrix_sound_rewind(stage, _note, checksums=True):
    """a former primary rejoins by itself after statements that remove files, before the fork and on both sides of it"""
    cluster = found(stage, checksums, durability="strict")
    former, primary = prepare_harmless(cluster, "abc")
    run_harmless(former, "a")
    checkpoint(former, primary)
    run_harmless(former, "b", lambda: former.host.cut([primary.host]))
    former.host.kill()
    cluster.wait_primary(not_node=former, deadline_s=WAIT_S)
    former.host.heal()
    run_harmless(primary, "c")
    former.boot()
    wait_for("a decision", lambda: streams(primary, former) or "sole_copy" in named_problems.names(primary), WAIT_S, 0.3)
    hold(f"it rejoins: {primary.status_text()}", streams(primary, former))
    cluster.wait_settled(WAIT_S)
    is_well(primary)
    hold("it was rewound once, and no files are kept",
         actions(former, "rewind") == 1 and not actions(former, "clone") and not kept_data(cluster))


@variant("matrix-sound-rebuild-unchecked", *UNCHECKED)
@scenario(**MATRIX)
def matrix_sound_rebuild(stage, _note, checksums=True):
    """a cleanup and a rebuild of a sound cluster need no code after those statements"""
    cluster = found(stage, checksums)
    primary, standby = prepare_harmless(cluster, "abc")
    primary.rmctl("node", "reinit", standby.name, timeout_s=WAIT_S)
    run_harmless(primary, "a")
    primary.rmctl("node", "cleanup", standby.name, timeout_s=WAIT_S)
    for side, pauses in (("b", False), ("c", True)):
        cluster.wait_settled(WAIT_S)
        if pauses:
            standby.sql("SELECT pg_wal_replay_pause()")
        run_harmless(primary, side)
        primary.rmctl("node", "reinit", standby.name, "--discard-old-data", timeout_s=WAIT_S)
    cluster.wait_settled(WAIT_S)
    is_well(primary)
    hold("no files are kept", not kept_data(cluster))
