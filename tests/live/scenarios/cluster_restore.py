"""`rmctl restore` takes the whole cluster back, from each kind of source, and leaves the archive whole."""

import glob
import os
import re
import shutil
from concurrent.futures import ThreadPoolExecutor

import majors
from acks import Load
from checks import expect
from cluster import bindir_of_major
from helpers.backups import lose_all_data, sees
from helpers.clones import PGBACKREST
from helpers.disks import SmallDisks
from helpers.restores import RestorableDebian
from lived import belongings
from restoring import (ARCHIVE_S, BARE, RESTORE_S, STRICT, ArchivingCluster, check_load, check_marks, checksums, commit,
                       commit_code, make_marks, mark, marks, new_cluster, restore)
from shell import Failure, now_us, wait_for, write_file
from streamed import BarmanBackup, end_segment
from trial import scenario
from wal import is_well, mounted, switch_to, write_segments

ENDLESS = "for n in $(seq 100); do head -c 10M /dev/zero >>$1/large; sleep 0.5; done"
BARMAN = """[barman]
barman_user = {user}
barman_home = {home}
configuration_files_directory = {home}
log_file = {home}/barman.log
[main]
description = the cluster
conninfo = {conninfo}
streaming_conninfo = {conninfo}
backup_method = postgres
immediate_checkpoint = true
archiver = on
path_prefix = {pg}
"""


class ReadingCluster(ArchivingCluster):
    """Its archive takes whatever it is offered, also in place of a file that it has. Its standbys read the archive."""

    archive_command = "cp %p {archive}/%f"

    def __init__(self, *args, **kwargs):
        super().__init__(*args, **kwargs)
        self.conf += f"restore_command = 'cp {self.archive}/%f %p'\n"


class UnarchivedCluster(ArchivingCluster):
    """It keeps no WAL."""

    archive_command = "true"


class BarmanCluster(ArchivingCluster):
    """Its archive is the folder from which Barman takes WAL in."""

    archive_command = "cp %p {archive}/main/incoming/%f"


def loaded_mark(cluster, load, name):
    """A mark with acknowledged rows on both sides. Returns the target, and the moments before and after it."""
    load.main.wait_acks(20, now_us())
    before_us, target, after_us = now_us(), mark(cluster, name), now_us()
    load.main.wait_acks(20, after_us)
    return target, before_us, after_us


def check_archive(cluster, before, backup, wanted):
    """No file of the archive has changed, status finds no fault, and plain tools restore the present."""
    found = cluster.marks_by_plain_tools(backup)
    if found != wanted:
        raise Failure(f"a restore by plain tools gives the marks '{found}', and not '{wanted}'")
    now = checksums(cluster.archive)
    if changed := sorted(name for name, checksum in before.items() if now.get(name) != checksum):
        raise Failure(f"these files of the archive have changed: {changed}")
    is_well(cluster.primary())


def back_and_forth(stage, note, kind):
    """The target lies before two switchovers. Later restores go to what the first has given up, and to after that."""
    cluster = new_cluster(stage, kind=kind)
    first, second = cluster.data_nodes
    backup = cluster.back_up()
    load = Load(cluster, 0, pinned=False)
    target, *moments = loaded_mark(cluster, load, "a")
    switch_to(cluster, second)
    mark(cluster, "b")
    switch_to(cluster, first)
    cluster.back_up()  # it is on the branch that is given up
    cluster.wait_archived()
    before = checksums(cluster.archive)
    restore(first, "--to", target, "--backup", cluster.backups)
    first.sql("SELECT pg_create_restore_point('given_up')")
    given_up = mark(cluster, "c")  # in the last segment of that branch
    mark(cluster, "never")
    commit(cluster, first)
    check_load(cluster, load, *moments, now_us())
    after = mark(cluster, "d")
    mark(cluster, "never")
    check_marks(cluster, "a d never")
    check_archive(cluster, before, backup, "a d never")
    note("restored")

    restore(first, "--to", "given_up", "--backup", cluster.backups)
    sees(first, "a b")
    restore(first, "--cancel")
    for target, wanted in ((given_up, "a b c"), (after, "a d")):
        before = checksums(cluster.archive)
        restore(second, "--to", target, "--backup", cluster.backups, "--on", second.name)
        commit(cluster, second)
        check_marks(cluster, wanted)
        mark(cluster, "e")
        check_archive(cluster, before, backup, f"{wanted} e")
    restore(first, "--finish")
    wait_for("the old data to go", lambda: all(len(glob.glob(node.host.path("**", "pg_control*"), recursive=True)) == 1
                                               for node in cluster.data_nodes), RESTORE_S, 0.5)


@scenario(durability=(), bare=BARE)
def restore_back_and_forth(stage, note):
    """three restores across switchovers and across each other, with an archive that refuses what it has"""
    back_and_forth(stage, note, ArchivingCluster)


@scenario(durability=(), bare=BARE)
def restore_overwriting_archive(stage, note):
    """the same with an archive that would let a file be replaced, and standbys that read it"""
    back_and_forth(stage, note, ReadingCluster)


@scenario(durability=(), bare=BARE)
def restore_amid_savepoints(stage, _note):
    """the target lies in a transaction with 100 savepoints and a checkpoint, so a restarted copy accepts no connections"""
    cluster = new_cluster(stage)
    primary = cluster.primary()
    primary.sql("SELECT pg_create_physical_replication_slot('other')")
    cluster.back_up()
    mark(cluster, "a")
    primary.sql("BEGIN" + "; SAVEPOINT s; INSERT INTO marks (name) VALUES ('never')" * 100
                + "; CHECKPOINT; SELECT pg_create_restore_point('amid'); COMMIT", database="app")
    restore(primary, "--to", "amid", "--backup", cluster.backups)
    commit(cluster, primary)
    mark(cluster, "b")
    check_marks(cluster, "a b")
    cluster.primary().sql("SELECT pg_drop_replication_slot('other')")  # it fails if the slot is missing
    switch_to(cluster, cluster.data_nodes[1])
    check_marks(cluster, "a b")
    is_well(cluster.primary())


@scenario(durability=(), bare=BARE)
def restore_looked_at(stage, note):
    """--look shows each kind of target; a later one goes on, one out of reach is refused, and --cancel leaves nothing"""
    cluster = new_cluster(stage)
    primary = cluster.primary()
    too_early = mark(cluster, "a")
    cluster.back_up("-F", "tar", "-z")
    load = Load(cluster, 0, pinned=False)
    early = mark(cluster, "b")
    primary.sql("SELECT pg_create_restore_point('named')")
    mark(cluster, "c")
    position = primary.value("SELECT pg_current_wal_lsn()")
    cluster.back_up()
    late = mark(cluster, "d")
    primary.sql("BEGIN; LOCK marks; INSERT INTO marks (name) VALUES ('e'); SELECT pg_create_restore_point('locked'); COMMIT",
                database="app")
    folder, entries = ("--backup", cluster.backups), set(os.listdir(primary.host.directory))

    for words, wanted in ((("--to", early), "no backup is known"), (("--to", too_early, *folder), "no backup is from before"),
                          (("--to", early, "--backup", cluster.archive), "has no base backup"),
                          (("--to", "absent", *folder), 'no restore point "absent"'),
                          (("--to", "FF/0", *folder), "ends before the target")):
        expect(restore(primary, *words, check=False), wanted)
    note("refused")
    for target, wanted in ((early, "a b"), (position, "a b c"), (late, "a b c d"), ("named", "a b"), ("latest", "a b c d e")):
        said = restore(primary, "--to", target, *folder)
        sees(primary, wanted)
        expect(said, min(glob.glob(f"{cluster.backups}/*")))  # the copy of the first backup goes on
    expect(restore(primary, "--to", "locked", *folder), "Locked at the target in database app: public.marks")
    restore(primary, "--cancel")
    wait_for("the copy to go", lambda: set(os.listdir(primary.host.directory)) <= entries, RESTORE_S, 0.2)
    load.stop()
    check_marks(cluster, "a b c d e")
    if cluster.primary() is not primary or glob.glob(f"{cluster.archive}/*.history"):
        raise Failure("the copy has disturbed the cluster or its archive")


@scenario(quick=True, durability=(), lived_in=True, program="pgbackrest")
def restore_lived_in(stage, note):
    """from pgBackRest, with a tablespace and the WAL on other paths; the backup from before still reaches the present"""
    cluster = stage.new_cluster()
    cluster.found()
    cluster.before_scenario()
    make_marks(cluster)
    first, second = cluster.data_nodes
    load = Load(cluster, 0, pinned=False)
    target, *moments = loaded_mark(cluster, load, "a")
    cluster.receiver.wait_segment(first, end_segment(first))
    cluster.receiver.stop()  # it is ahead of the target, and never sees the timeline that the restore gives up
    switch_to(cluster, second)
    second.sql("DROP TABLE marks", database="app")
    expect(restore(first, "--to", target), "pgBackRest", f"will be ahead: {cluster.receiver.SLOT}")
    primary = commit(cluster, first)
    check_load(cluster, load, *moments, now_us())
    check_marks(cluster, "a")
    target = mark(cluster, "b")  # before the segment ends: the next copy then has the WAL that pg_receivewal lacks
    primary.host.run(["pgbackrest", "check"], timeout_s=RESTORE_S)
    belongings.check(cluster)
    note("restored")
    mark(cluster, "never")
    restore(first, "--to", target)
    commit(cluster, first)
    check_marks(cluster, "a b")
    restore(first, "--finish")
    expect(cluster.primary().host.run(["pgbackrest", "verify", "--log-level-console=info"], timeout_s=RESTORE_S).stdout,
           "completed successfully")
    expect(cluster.primary().status_text(), "lacks the skipped timeline 2")


@scenario(durability=(), lived_in=True, program="pgbackrest")
def restore_twice_streamed(stage, _note):
    """pg_receivewal is far ahead on a timeline that an earlier restore has given up; the remedy of status lets it go on"""
    cluster = stage.new_cluster()
    cluster.found()
    cluster.before_scenario()
    make_marks(cluster)
    first, second = cluster.data_nodes
    target = mark(cluster, "a")
    switch_to(cluster, second)
    write_segments(second, 12)
    cluster.receiver.wait_segment(second, end_segment(second))
    restore(first, "--to", target)
    primary = commit(cluster, first)
    end_segment(primary)
    primary.sql("CHECKPOINT")  # the next copy has no WAL from before it
    target = mark(cluster, "b")
    mark(cluster, "never")
    restore(first, "--to", target)
    primary = commit(cluster, first)
    cluster.receiver.wait_segment(primary, end_segment(primary))
    cluster.repository.back_up(primary)


@scenario(durability=(), program="barman", bare=BARE)
def restore_from_barman(stage, note):
    """from Barman, with a tablespace; its check passes afterwards, and it has put no file aside"""
    cluster = new_cluster(stage, data=1, witnesses=0, kind=BarmanCluster)
    node, home = cluster.nodes[0], cluster.archive
    conf = os.path.join(cluster.store.directory, "barman.conf")
    conninfo = f"host={node.host.path('sockets')} port={node.pg_port} user=postgres"
    write_file(conf, BARMAN.format(user=cluster.place.user, home=home, pg=cluster.pg, conninfo=conninfo), 0o600,
               cluster.place.owner)

    def barman(*words, check=True):
        return node.host.run(["barman", "--config", conf, *words], check, timeout_s=RESTORE_S)

    def take_in():
        segment = end_segment(node)
        wait_for(f"Barman to have {segment}", lambda: barman("archive-wal", "main") and
                 glob.glob(f"{home}/main/wals/*/{segment}"), 2 * ARCHIVE_S, 0.2)
    barman("check", "main", check=False)  # makes its directories
    node.stop_daemon()
    node.configure(barman_host="localhost", barman_server="main", barman_config=conf)
    node.start_daemon()
    cluster.wait_settled()
    node.sql(f"CREATE TABLESPACE space LOCATION '{node.host.mkdir('space', 0o700)}'")
    node.sql("ALTER TABLE marks SET TABLESPACE space", database="app")
    take_in()
    barman("backup", "main")
    load = Load(cluster, 0, pinned=False)
    target, *moments = loaded_mark(cluster, load, "a")
    mark(cluster, "b")
    take_in()
    barman("backup", "main")
    take_in()
    expect(restore(node, "--to", target), "Barman")
    check_marks(cluster, "a b")
    commit(cluster, node)
    check_load(cluster, load, *moments, now_us())
    note("restored")
    target = mark(cluster, "c")
    mark(cluster, "never")
    take_in()
    restore(node, "--to", target)
    commit(cluster, node)
    check_marks(cluster, "a c")
    take_in()
    barman("check", "main")


@scenario(durability=(), root=True, program="barman", bare=BARE)
def restore_streaming_barman(stage, note):
    """Barman streams, and is ahead afterwards. With the remedy of status, its backup from before reaches the present"""
    cluster = stage.new_cluster()
    cluster.found()
    make_marks(cluster)
    backup = BarmanBackup(cluster).begin()
    first = cluster.primary()
    first.configure(barman_host="localhost", barman_server="main", barman_config=backup.host.path("barman.conf"))
    target = mark(cluster, "a")
    backup.catch_up()
    mark(cluster, "never")
    backup.catch_up()
    expect(restore(first, "--to", target), "will be ahead: backup")
    commit(cluster, first)
    remedy = wait_for("the remedy", lambda: re.search(r"--resume (\w{24}:\w{24})", first.status_text()), RESTORE_S, 1)
    first.rmctl("archive", "repair", backup.folder, "--resume", remedy.group(1))
    note("restored")
    load = Load(cluster, 0, pinned=False)
    load.main.wait_acks(20)
    load.stop()
    if lost := backup.missing_rows(load):
        raise Failure(f"Barman's own restore lacks {lost} rows")
    backup.barman("check", "main")


@scenario(durability=(), bare=BARE)
def restore_from_delayed(stage, note):
    """from a delayed standby, without a backup: it pauses for the change, goes on after --cancel, and keeps its delay"""
    cluster = new_cluster(stage, data=3, witnesses=0, kind=UnarchivedCluster)
    first, second, delayed = cluster.data_nodes
    passed = mark(cluster, "a")
    mark(cluster, "b")
    check_marks(cluster, "a b")
    first.rmctl("member", "set", delayed.name, "recovery_min_apply_delay", "1h")
    wait_for("the delay", lambda: delayed.value("SHOW recovery_min_apply_delay") == "1h", RESTORE_S)
    mark(cluster, "held")
    delayed.rmctl("restart", timeout_s=RESTORE_S)
    wait_for("raftmgrd to receive for it", lambda: glob.glob(f"{delayed.data}/pg_wal/raftmgr-received/*"), RESTORE_S, 0.2)
    write_segments(first, 2)
    target = mark(cluster, "c")
    first.sql("DROP TABLE marks", database="app")

    def pauses():
        return delayed.value("SELECT pg_is_wal_replay_paused()") == "t"
    expect(restore(first, "--to", passed, "--from", delayed.name, check=False), "has passed the target")
    restore(first, "--to", target, "--from", delayed.name)
    sees(delayed, "a b held c")
    if not pauses():
        raise Failure("the delayed standby keeps replaying")
    restore(first, "--cancel")
    wait_for("the replay to go on", lambda: not pauses(), RESTORE_S, 0.2)
    note("called off")
    restore(first, "--to", target, "--from", delayed.name)
    commit(cluster, first)
    mark(cluster, "d")
    check_marks(cluster, "a b held c d", [first, second])
    if (marks(delayed), delayed.value("SHOW recovery_min_apply_delay"), pauses()) != ("a b held c", "1h", False):
        raise Failure(f"the delayed standby has the marks '{marks(delayed)}', or is paused")


@scenario(durability=(), bare=BARE)
def restore_later_tablespace(stage, note):
    """by restore_backup_command; a tablespace that was created after the backup is not replayed into the one in use"""
    cluster = new_cluster(stage, data=1, witnesses=0)
    node = cluster.nodes[0]
    node.sql(f"CREATE TABLESPACE older LOCATION '{node.host.mkdir('older', 0o700)}'")
    node.sql("ALTER TABLE live_rows SET TABLESPACE older", database="app")
    backup = cluster.back_up("-F", "tar")
    node.stop_daemon()
    node.configure(restore_backup_command=f"cp -r {backup}/. %d")
    node.start_daemon()
    cluster.wait_settled()
    node.sql(f"CREATE TABLESPACE newer LOCATION '{node.host.mkdir('newer', 0o700)}'")
    node.sql("ALTER TABLE marks SET TABLESPACE newer", database="app")
    cluster.wait_archived()
    before = checksums(cluster.archive)
    target = mark(cluster, "a")
    mark(cluster, "b")
    node.sql(f"CREATE TABLESPACE newest LOCATION '{node.host.mkdir('newest', 0o700)}'")
    node.sql("CHECKPOINT")
    in_use = checksums(node.host.path("newer"))
    restore(node, "--to", target)
    sees(node, "a")
    if checksums(node.host.path("newer")) != in_use:
        raise Failure("the copy has written to the tablespace in use")
    commit(cluster, node)
    note("restored")
    mark(cluster, "c")
    restore(node, "--finish")
    node.rmctl("restart", timeout_s=RESTORE_S)
    check_marks(cluster, "a c")
    cluster.wait_archived()
    if len(os.listdir(os.path.join(node.data, "pg_tblspc"))) != 2 or not before.items() <= checksums(cluster.archive).items():
        raise Failure("a link of a later tablespace is left, or the archive has changed")


class NotingCluster(ArchivingCluster):
    """Its archive notes the order of the files, and takes none from a data directory with the file `mute`."""

    archive_command = "test ! -f mute && " + STRICT + " && echo %f >>{archive}/../order"


@scenario(durability=(), bare=BARE)
def archive_in_order(stage, _note):
    """after a switchover and a failover, the old primary's last segments reach the archive before the new one's first"""
    cluster = new_cluster(stage, kind=NotingCluster)
    first, second = cluster.data_nodes

    def check_order(primary):
        def promoted():
            status = primary.ask("status")
            return status["primary"]["node_name"] == primary.name and not status["operation"]
        wait_for(f"the promotion of {primary.name}", promoted, 60, 0.01)
        segment = primary.value("SELECT pg_walfile_name(pg_switch_wal())")

        def order():
            with open(cluster.store.path("order"), encoding="ascii") as file:
                names = re.findall("^[0-9A-F]{24}$", file.read(), re.MULTILINE)
            return segment in names and [int(name[16:], 16) for name in names]
        numbers = wait_for(f"the archive to have {segment}", order, ARCHIVE_S, 0.1)
        if numbers != list(range(numbers[0], numbers[0] + len(numbers))):
            raise Failure(f"the archive has got its segments in this order: {numbers}")

    for target in (second, first):
        wait_for(f"{target.name} to be ready", lambda node=target: node.rmctl("switchover", node.name, "--dry-run"), 60, 0.5)
        with ThreadPoolExecutor() as pool:
            switched = pool.submit(target.rmctl, "switchover", target.name, timeout_s=60)
            check_order(target)
            switched.result()
        cluster.wait_settled()
    first.host.run(["touch", os.path.join(first.data, "mute")])
    end_segment(first)
    wait_for("the archiver to fail", lambda: first.value("SELECT failed_count > 2 FROM pg_stat_archiver") == "t", 30)
    first.host.kill()
    check_order(second)


@scenario(durability=(), bare=BARE)
def restore_all_lost(stage, note):
    """the data directories of all nodes are gone, with their configuration: a backup and its archive bring them back"""
    cluster = new_cluster(stage)
    first, second = cluster.data_nodes
    backup = cluster.back_up()
    mark(cluster, "a")
    switch_to(cluster, second)
    mark(cluster, "b")
    cluster.wait_archived()
    before = checksums(cluster.archive)
    lose_all_data(cluster)
    restore(first, "--to", "latest", "--backup", backup)
    said = restore(first, "--commit", "--confirm", commit_code(first))
    if said.count("today's repmgr.events") != 1 or "The copy comes from" in said:
        raise Failure(f"--commit should say once that the events are missing, and repeat no other note: {said}")
    cluster.wait_settled(RESTORE_S)
    note("restored")
    mark(cluster, "c")
    check_marks(cluster, "a b c")
    check_archive(cluster, before, backup, "a b c")


@scenario(durability=(), bare=BARE)
def restore_on_new_hosts(stage, note):
    """a cluster that is founded on an empty server, with another password, gets the settings and the data of a lost one"""
    lost = new_cluster(stage)
    for name, value in (("work_mem", "7MB"), ("archive_mode", "on"), ("archive_command", STRICT.format(archive=lost.archive))):
        lost.primary().rmctl("config", "set", "--postgresql", name, value)
    exported = lost.primary().rmctl("config", "export").stdout
    backup = lost.back_up()
    mark(lost, "a")
    switch_to(lost, lost.data_nodes[1])
    mark(lost, "b")
    lost.wait_archived()
    before = checksums(lost.archive)
    for node in lost.nodes:
        node.host.kill()
        for name in ("data", "state", "run"):
            shutil.rmtree(node.host.path(name), ignore_errors=True)
        node.host.mkdir("state", 0o700)
        node.host.mkdir("run", 0o711)
        os.unlink(node.host.path("secret"))

    cluster = lost
    cluster.conf, cluster.password = "", "another"
    cluster.found()
    first = cluster.primary()
    first.rmctl("config", "import", "-", input=exported)
    restore(first, "--to", "latest", "--backup", backup)
    commit(cluster, first)
    note("restored")
    check_marks(cluster, "a b")
    if [node.value("SHOW work_mem") for node in cluster.data_nodes] != ["7MB", "7MB"]:
        raise Failure("the imported parameter is not active")
    mark(cluster, "c")
    check_archive(cluster, before, backup, "a b c")


@scenario(durability=(), bare=BARE)
def restore_with_bad_archive(stage, note):
    """the archive has failed since a failover, and the password has changed: the node's own WAL serves, and a note says so"""
    cluster = new_cluster(stage)
    first, second = cluster.data_nodes
    bare = cluster.back_up()
    target = mark(cluster, "a")
    cluster.wait_archived()
    os.chmod(cluster.archive, 0o500)
    switch_to(cluster, second)
    second.rmctl("role", "password", timeout_s=RESTORE_S)
    write_segments(second, 2)
    expect(restore(second, "--to", mark(cluster, "b"), "--backup", bare), "Take a new base backup")
    sees(second, "a b")
    note("from its own WAL")
    restore(second, "--to", target, "--backup", bare)
    for node in cluster.data_nodes:  # as if the history had been lost with its primary
        for path in glob.glob(os.path.join(node.data, "pg_wal", "archive_status", "*.history.*")):
            os.rename(path, path.rpartition(".")[0] + ".done")
    os.chmod(cluster.archive, 0o700)
    commit(cluster, first)
    wait_for("the placeholder", lambda: os.path.exists(os.path.join(cluster.archive, "00000002.history")), ARCHIVE_S, 0.2)
    mark(cluster, "c")
    check_marks(cluster, "a c")
    check_archive(cluster, {}, bare, "a c")


@scenario(durability=(), program="pgbackrest", bare=BARE)
def restore_debian_all_lost(stage, note):
    """all data is gone, in Debian's layout: the cluster's archive_command leads to pgBackRest, and a gap is named"""
    cluster = stage.new_cluster(kind=RestorableDebian)
    first = cluster.found_first()
    for node in cluster.others(first):
        cluster.join(node)
    home, conf = first.host.mkdir("pgbackrest"), first.host.path("pgbackrest.conf")
    write_file(conf, PGBACKREST.format(home=home, data=first.data, port=first.pg_port, sockets=first.host.path("sockets")),
               0o600, cluster.place.owner)
    program = ["pgbackrest", f"--config={conf}", "--stanza", "main"]
    first.host.run([*program, "stanza-create"])
    first.rmctl("config", "set", "--postgresql", "archive_command", f"{' '.join(program)} --process-max=1 archive-push %p")
    wait_for("the new archive_command", lambda: "pgbackrest" in first.value("SHOW archive_command"), RESTORE_S, 0.2)
    make_marks(cluster)
    first.host.run([*program, "--start-fast", "backup"], timeout_s=RESTORE_S)
    segments = [mark(cluster, name) and end_segment(first) for name in "abc"]
    first.host.run([*program, "check"], timeout_s=RESTORE_S)
    lose_all_data(cluster)
    path = glob.glob(f"{home}/repository/archive/**/{segments[1]}*", recursive=True)[0]
    os.rename(path, f"{home}/aside")
    expect(restore(first, "--to", "latest", check=False), f"breaks off at segment {segments[1]}")
    sees(first, "a")
    note("the gap is named")
    os.rename(f"{home}/aside", path)
    restore(first, "--to", "latest")
    commit(cluster, first).host.run([*program, "check"], timeout_s=RESTORE_S)
    check_marks(cluster, "a b c")


@scenario(durability=(), bare=BARE)
def restore_before_upgrade(stage, note):
    """the way back from a major upgrade is a restore to a time before it; a later time needs a new backup"""
    if lacking := majors.lacking(15, 17):
        note(lacking)
        return
    cluster = stage.new_cluster(kind=ArchivingCluster)
    cluster.pg = bindir_of_major(15)
    cluster.found()
    make_marks(cluster)
    first = cluster.primary()
    backup = cluster.back_up()
    switch_to(cluster, cluster.data_nodes[1])
    target = mark(cluster, "a")
    cluster.wait_archived()
    before = checksums(cluster.archive)
    majors.upgrade(cluster, 17, "--force")
    expect(restore(first, "--to", mark(cluster, "b"), "--backup", cluster.backups, check=False), "before the last upgrade")
    check_archive(cluster, before, cluster.back_up(), "a b")
    if strange := set(glob.glob(f"{cluster.archive}/00000001*")) - set(before):
        raise Failure(f"the archive has got files of the upgraded server's first timeline: {strange}")
    note("upgraded")
    expect(restore(first, "--to", target, "--backup", cluster.backups), "PostgreSQL 15")
    commit(cluster, first)
    cluster.pg = bindir_of_major(15)
    mark(cluster, "c")
    check_marks(cluster, "a c")
    check_archive(cluster, before, backup, "a c")


@scenario(durability=(), root=True, bare=BARE)
def restore_on_small_disk(stage, note):
    """the data directory is a mount point: a copy that would fill it is refused or ended, and one that fits is committed"""
    cluster = stage.new_cluster(1, 0, kind=ArchivingCluster)
    node = cluster.nodes[0]
    with mounted(cluster, SmallDisks([node], cluster.place.owner, "data", 250)):
        write_file(node.host.path("endless.sh"), ENDLESS)
        node.settings["restore_backup_command"] = f"sh {node.host.path('endless.sh')} %d"
        cluster.found()
        make_marks(cluster)
        backup = cluster.back_up()
        target = mark(cluster, "a")
        expect(restore(node, "--to", target, check=False), "nearly filled the disk")
        node.host.run(["truncate", "-s", "200M", f"{backup}/large"])
        expect(restore(node, "--to", target, "--backup", backup, check=False), "MB are free")
        os.unlink(f"{backup}/large")
        mark(cluster, "b")
        note("refused")
        restore(node, "--to", target, "--backup", backup)
        commit(cluster, node)
        check_marks(cluster, "a")
        cluster.claim_tested = True
