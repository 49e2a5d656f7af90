"""A restore holds its copy against what it must reach, and a drill proves the backups without a disaster."""

import datetime
import glob
import os
import re
import shutil
import signal
import threading
import time
import zoneinfo

import manual
import named_problems
from checks import expect, hold
from helpers.backups import each_case, lose_all_data, overwrite, sees
from helpers.disks import SmallDisks
from restoring import (ARCHIVE_S, BARE, RESTORE_S, ArchivingCluster, check_marks, checksums, commit, look, make_marks, mark,
                       marks, new_cluster, restore)
from shell import Failure, read_file, run, wait_for, write_file
from streamed import end_segment
from trial import scenario
from wal import is_well, mounted, switch_to

MB = 1 << 20
ZONE = "America/New_York"


def switched(stage, kind=ArchivingCluster):
    """A cluster that has had a switchover, with its primary and its standby."""
    cluster = new_cluster(stage, kind=kind)
    standby, primary = cluster.data_nodes
    switch_to(cluster, primary)
    return cluster, primary, standby


def table_file(node, table):
    return node.value(f"SELECT pg_relation_filepath('{table}')", database="app")


class Harm:
    """Files of the archive or of a backup, which are as before afterwards."""

    def __init__(self, cluster, *paths):
        self.owner, self.paths, self.kept = cluster.place.owner, paths, {}

    def __enter__(self):
        for path in self.paths:
            with open(path, "rb") as file:
                self.kept[path] = file.read()
        return self.paths

    def __exit__(self, *_):
        for path, data in self.kept.items():
            with open(path, "wb") as file:
                file.write(data)
            os.chmod(path, 0o600)
            os.chown(path, *self.owner)


class LimitedCluster(ArchivingCluster):
    """Its servers read the archive by a command that fails as an object store does, for the files that `denied` lists.

    It takes its time while the file `slow` is there."""

    def __init__(self, *args, **kwargs):
        super().__init__(*args, **kwargs)
        self.denied, script = self.store.path("denied"), self.store.path("get.sh")
        self.slow = self.store.path("slow")
        write_file(script, f'test ! -e {self.slow} || sleep 0.4\n'
                           f'! grep -qs $1 {self.denied} || {{ echo "403 Forbidden" >&2; exit 1; }}\n'
                           f'exec cp {self.archive}/$1 "$2"\n', 0o644)
        self.conf += f"restore_command = 'sh {script} %f %p'\n"


@scenario(durability=(), bare=BARE)
def restore_falls_short(stage, note):
    """all data is lost, and the archive has a hole, is cut off, damaged or unreadable: an error, and its own option"""
    cluster, second, first = switched(stage, LimitedCluster)
    to_latest = ("--to", "latest", "--backup", cluster.back_up())
    names = [f"m{number}" for number in range(15)]
    segments, times = [], []
    for name in names:
        times.append(mark(cluster, name))
        segments.append(os.path.join(cluster.archive, end_segment(second)))
    cluster.wait_archived()
    later = sorted(path for path in glob.glob(f"{cluster.archive}/00000002" + "?" * 16) if path >= segments[2])
    wait_for("the primary to note what is archived", lambda: "files=0;" in second.rmctl(
        "node", "check", "--archive-ready", "--nagios", check=False).stdout, ARCHIVE_S, 0.2)
    sees_all = restore(first, *to_latest) and look(first)
    expect(sees_all, " ".join(names))
    restore(first, "--cancel")
    lose_all_data(cluster)

    def falls_short(*words, target=to_latest):
        expect(restore(first, *target, check=False), "lacks at least", os.path.basename(segments[2]), *words)
        sees(first, "m0 m1")
        expect(restore(first, "--commit", check=False), "--accept-incomplete", *words)
        expect(first.status()["change"]["incomplete"], *words)

    def unreadable():
        with Harm(cluster, *later):
            run(["chmod", "0", *later])
            write_file(cluster.denied, "\n".join(later), 0o644)
            try:
                falls_short("403 Forbidden")
            finally:
                os.unlink(cluster.denied)

    def hole_before_a_time():
        with Harm(cluster, *later[:9]):
            run(["rm", *later[:9]])
            falls_short("No such file", target=("--to", times[-2], *to_latest[2:]))

    def cut_off():
        with Harm(cluster, *later):
            run(["rm", *later])
            falls_short("No such file")

    def slow():
        write_file(cluster.slow, "", 0o644)
        try:
            cut_off()
        finally:
            os.unlink(cluster.slow)

    def damaged():
        with Harm(cluster, segments[2]):
            overwrite(segments[2], 60, b"\xff" * 8)
            falls_short("damaged")

    def canceled():
        restore(first, *to_latest)
        first.rmctl("restore", "--cancel", timeout_s=25)  # it waits for no primary

    def accepted():
        with Harm(cluster, *later):
            run(["rm", *later])
            restore(first, *to_latest, check=False)
        said = restore(first, "--commit", "--accept-incomplete")
        expect(said, "lacks at least")
        restore(first, *re.search(r"rmctl restore (--commit .*--confirm=\w+)", said).group(1).split())
        cluster.wait_settled(RESTORE_S)
        check_marks(cluster, "m0 m1")
    each_case(first, note, unreadable, hole_before_a_time, cut_off, slow, damaged, canceled, accepted)


@scenario(durability=(), bare=BARE)
def restore_after_restore(stage, note):
    """what a restore has given up is not called whole without its last WAL, and does not come back with `latest`"""
    cluster, second, first = switched(stage)
    source = ("--backup", cluster.back_up())
    target = mark(cluster, "a")
    mark(cluster, "accident")
    end_segment(second)
    last_time = mark(cluster, "last")
    last = os.path.join(cluster.archive, end_segment(second))
    restore(second, "--to", target, *source)
    primary = commit(cluster, second)
    wait_for("the new history", lambda: os.path.exists(f"{cluster.archive}/00000003.history"), ARCHIVE_S, 0.2)

    def why_names_the_restore():
        expect(" ".join(primary.rmctl("why").stdout.split()), f"the restore to {target[:19]}")

    def undone_without_its_wal():
        gone = [path for path in glob.glob(f"{cluster.archive}/00000002" + "?" * 16) if path >= last]
        with Harm(cluster, *gone):
            run(["rm", *gone])
            expect(restore(first, "--to", last_time, *source, check=False), "lacks at least")

    def latest_ends_at_the_fork():
        lose_all_data(cluster)
        run(["rm", "-f", *glob.glob(f"{cluster.archive}/00000003" + "?" * 16)])
        restore(first, "--to", "latest", *source)
        sees(first, "a")
        commit(cluster, first)
        check_marks(cluster, "a")
    each_case(first, note, why_names_the_restore, undone_without_its_wal, latest_ends_at_the_fork)


class ZonedCluster(ArchivingCluster):
    """Its servers have another time zone than its hosts."""

    def __init__(self, *args, **kwargs):
        super().__init__(*args, **kwargs)
        self.conf += f"timezone = '{ZONE}'\nmax_prepared_transactions = 6\n"


def other_system(cluster):
    """A running server that has nothing to do with the cluster, and archives into a folder of its own."""
    other = cluster.stranger(8, "other")
    other.write_local_conf()
    conf, folder = cluster.conf, other.host.mkdir("archive")
    cluster.conf = f"archive_mode = on\narchive_command = 'cp %p {folder}/%f'\n"
    cluster.initdb(other)
    cluster.conf = conf
    other.sql("CREATE TABLE marks (no serial, name text)", database="app")
    other.host.run([os.path.join(cluster.pg, "pg_basebackup"), "-D", other.host.path("backup"), "-c", "fast", "--no-sync",
                    "-h", other.host.path("sockets"), "-p", str(other.pg_port), "-U", "postgres"])
    return other


@scenario(durability=(), bare=BARE)
def restore_checks_backup(stage, note):
    """a damaged backup gives way to an older one, another system's is named, and a wrong --backup is not kept"""
    cluster, primary, _ = switched(stage)
    older = cluster.back_up()
    primary.sql("SELECT pg_create_restore_point('twice')")
    primary.sql("CREATE TABLE many AS SELECT generate_series(1, 10000)", database="app")
    newer, folder = cluster.back_up(), ("--backup", cluster.backups)
    target = mark(cluster, "a")

    def dry_run():
        expect(restore(primary, "--to", target, *folder, "--dry-run"), newer)

    def damaged():
        with Harm(cluster, os.path.join(newer, table_file(primary, "many"))) as (path,):
            os.truncate(path, 81920)
            expect(restore(primary, "--to", target, "--backup", newer, check=False), "damaged")
            expect(restore(primary, "--to", target, *folder), "damaged", f"comes from {older}")
            expect(look(primary, "SELECT count(*) FROM many"), "10000")

    def typo():
        write_file(os.path.join(newer, "README"), "not in the manifest", 0o600, cluster.place.owner)
        restore(primary, "--to", target, "--backup", newer)
        restore(primary, "--to", "latest", "--backup", "/nonexistent", check=False)
        looked = restore(primary, "--look", "SELECT 1")
        expect(restore(primary, "--to", "latest"), f"The last --backup still applies: {newer}")
        expect(looked, "earlier --to")

    def foreign():
        other = other_system(cluster)
        other.pg_ctl("stop", "-m", "immediate")
        expect(restore(primary, "--to", "latest", "--backup", other.host.path("backup"), check=False), "another PostgreSQL")
        expect(restore(primary, "--commit", check=False), "another PostgreSQL system")

    def point_behind_a_hole():
        mark(cluster, "b")
        hole = end_segment(primary)
        primary.sql("SELECT pg_create_restore_point('twice')")
        cluster.wait_archived()
        with Harm(cluster, os.path.join(cluster.archive, hole), *glob.glob(f"{primary.data}/pg_wal/{hole}")) as paths:
            run(["truncate", "-s", "0", *paths])
            expect(restore(primary, "--to", "twice", *folder, check=False), "lacks at least")

    def lost_history():
        cluster.wait_archived()
        with Harm(cluster, f"{cluster.archive}/00000002.history") as (path,):
            wanted = manual.read(path).split()[:2]
            os.unlink(path)
            primary.rmctl(*manual.rmctl_words("A streamed archive lacks a timeline",
                                              {"barman@backup1:/var/lib/barman/main": cluster.archive},
                                              "reference/archive-repair.md"))
            if not os.path.exists(path) or manual.read(path).split()[:2] != wanted:
                raise Failure("the archive lacks the primary's history")
    each_case(primary, note, dry_run, damaged, typo, foreign, point_behind_a_hole, lost_history)


@scenario(durability=(), bare=BARE)
def restore_is_usable(stage, note):
    """a time is read as the server reads it; the copy ends before DROP DATABASE, and names what is locked or empty"""
    cluster, primary, _ = switched(stage, ZonedCluster)
    primary.sql("CREATE DATABASE shop")
    primary.sql("CREATE UNLOGGED TABLE cache AS SELECT 1", database="app")
    primary.sql("BEGIN; INSERT INTO cache VALUES (2); PREPARE TRANSACTION 'older'", database="app")
    source = ("--backup", cluster.back_up())
    primary.sql("BEGIN; CREATE TABLE other (); PREPARE TRANSACTION 'newer'", database="app")
    target = mark(cluster, "a")
    primary.sql("DROP DATABASE shop")
    for name in ("older", "newer"):
        primary.sql(f"ROLLBACK PREPARED '{name}'", database="app")
    late = mark(cluster, "b")
    # The lock is in one segment, and the commit in a later one.
    primary.sql("BEGIN; DROP TABLE marks; SELECT pg_switch_wal(); SELECT pg_logical_emit_message(false, 'a', 'b');"
                " SELECT pg_switch_wal(); COMMIT", database="app")

    def dropped_database():
        restore(primary, "--to", target, *source)
        restore(primary, "--look", "-d", "shop", "SELECT 1")

    def what_remains():
        expect(restore(primary, "--to", target, *source), "'older'", "'newer'", "public.cache in app")
        expect(restore(primary, "--commit"), "'newer'", "unlogged")
        if "prepared" in (said := restore(primary, "--to", late, *source)):
            raise Failure(said)

    def lock_in_earlier_segment():
        restore(primary, "--to", late, *source)
        sees(primary, "a b")

    def typed_times():
        local = datetime.datetime.fromisoformat(target + ":00").astimezone(zoneinfo.ZoneInfo(ZONE))
        for form in ("%Y-%m-%d %H:%M:%S.%f %Z", f"%Y-%m-%d %H:%M:%S.%f {ZONE}", "%m/%d/%Y %H:%M:%S.%f", "%Y-%m-%d %H:%M:%S.%f"):
            expect(restore(primary, "--to", local.strftime(form), *source, "--dry-run"), target.replace("+00", " UTC"))
        expect(restore(primary, "--to", "2025-11-02 01:30", *source, check=False), "comes twice")
        expect(restore(primary, "--to", "31/31/2025 01:30", *source, check=False), "is not a time")
    each_case(primary, note, dropped_database, what_remains, lock_in_earlier_segment, typed_times)


def check_list(said, before, names):
    """The list behind these words has some of the names whole, and counts all others."""
    found = re.search(rf"{before} (.*?)(?: and (\d+) more)?\.(?: |$)", said)
    shown = found[1].split(", ") if found else []
    hold(f"the list after '{before}' is complete or counted: {said}",
         found and set(shown) <= set(names) and len(shown) + int(found[2] or 0) == len(names))


@scenario(durability=(), bare=BARE)
def restore_lists_are_counted(stage, _note):
    """a restore's warnings name tables, prepared transactions and subscriptions in full, and count the others"""
    cluster = new_cluster(stage, data=1, witnesses=0, kind=ZonedCluster)
    primary = cluster.primary()
    tables = [f"public.staging_orders_{number:02}" for number in range(20)]
    prepared = [f"'{number}_it''s_{'x' * 192}'" for number in range(6)]
    feeds = [f"feed_of_a_distant_warehouse_{number:02}" for number in range(12)]
    primary.sql("".join(f"CREATE UNLOGGED TABLE {table} ();" for table in tables) + "".join(
        f"CREATE SUBSCRIPTION {feed} CONNECTION 'dbname=none' PUBLICATION none WITH (connect = false);" for feed in feeds),
                database="app")
    for name in prepared[:3]:
        primary.sql(f"BEGIN; PREPARE TRANSACTION {name}")
    source = ("--backup", cluster.back_up())
    for name in prepared[3:]:
        primary.sql(f"BEGIN; PREPARE TRANSACTION {name}")
    target = mark(cluster, "a")
    mark(cluster, "b")
    said = restore(primary, "--to", target, *source)
    check_list(said, "leaves them empty:", [f"{table} in app" for table in tables])
    check_list(said, "hold their locks:", prepared)
    check_list(said, "since the target:", feeds)
    restore(primary, "--cancel")
    for name in prepared[:5]:
        primary.sql(f"ROLLBACK PREPARED {name}")
    target = mark(cluster, "c")
    mark(cluster, "d")
    expect(restore(primary, "--to", target, *source), f"hold their locks: {prepared[5]}. After")


@scenario(durability=(), bare=BARE)
def restore_after_many_primaries(stage, _note):
    """a backup from before 34 changes of the primary leads to the present"""
    cluster = new_cluster(stage, data=1, witnesses=0, kind=ArchivingCluster)
    node, other = cluster.nodes[0], other_system(cluster)
    for number in range(34):
        other.pg_ctl("stop", "-m", "fast")
        other.host.run(["touch", os.path.join(other.data, "standby.signal")])
        cluster.start_plain(other)
        other.sql("SELECT pg_promote()")
        other.sql(f"INSERT INTO marks (name) VALUES ('{number}')", database="app")
    wanted = marks(other)
    other.pg_ctl("stop", "-m", "fast")
    node.configure(restore_command=f"cp {other.host.path('archive')}/%f %p")
    node.rmctl("restore", "--to", "latest", "--timeline", "35", "--backup", other.host.path("backup"), check=False,
               timeout_s=RESTORE_S)
    sees(node, wanted)


@scenario(durability=(), root=True, bare=BARE)
def restore_spares_the_disk(stage, note):
    """a compressed backup that is larger than it looks leaves the running server its room"""
    cluster = stage.new_cluster(1, 0, kind=ArchivingCluster)
    node = cluster.nodes[0]
    with mounted(cluster, SmallDisks([node], cluster.place.owner, "data", 300)):
        cluster.found()
        make_marks(cluster)
        backup = cluster.back_up("-F", "tar", "-X", "none", "--no-manifest")
        node.host.run(["sh", "-ec", f"cd {backup}; truncate -s 400M large; tar -rf base.tar large; rm large; gzip -1 base.tar"])
        least, ended = [1 << 60], threading.Event()

        def watch():
            while not ended.wait(0.002):
                least[0] = min(least[0], shutil.disk_usage(node.data).free)
        watcher = threading.Thread(target=watch)
        watcher.start()
        try:
            said = restore(node, "--to", "latest", "--backup", backup, check=False)
        finally:
            ended.set()
            watcher.join()
        note(f"{least[0] // MB} MB stayed free")
        if least[0] < 100 * MB:
            raise Failure(f"only {least[0] // MB} MB were left: {said}")
        expect(said, "nearly filled the disk")
        cluster.claim_tested = True


@scenario(durability=(), bare=BARE)
def restore_drill(stage, note):
    """a drill passes on the standby and leaves nothing; a hole, a damaged backup or index is a problem until one passes"""
    cluster, primary, standby = switched(stage)
    http = f"{primary.host.address}:{primary.pg_port + 100}"
    primary.configure(http_listen=http)
    primary.daemon.send_signal(signal.SIGHUP)
    primary.sql("CREATE INDEX by_name ON marks (name)", database="app")
    cluster.back_up("-F", "tar", "-z")
    backup = cluster.back_up()
    drill = ("--drill", "--backup", cluster.backups)
    mark(cluster, "a")
    segment = os.path.join(cluster.archive, end_segment(primary))
    cluster.wait_archived()
    entries, before = set(os.listdir(standby.host.directory)), checksums(cluster.archive)

    def metrics():
        return primary.host.run(["curl", "-sS", f"http://{http}/metrics"]).stdout

    def fails(*words, options=()):
        expect(restore(primary, *drill, *options, check=False), *words)
        status = primary.rmctl("status", check=False)
        if status.returncode == 0 or primary.status()["drill"]["passed"] or not re.search("drill_failed.* 1", metrics()):
            raise Failure(f"the failed drill does not show: {status.stdout}")
        expect(status.stdout, "rmctl restore --drill")
        named_problems.wait(cluster, "restore_test_failed")

    def passes():
        expect(restore(primary, *drill, "--amcheck"), backup, "pg_amcheck has found no fault", "has passed")
        shown = cluster.witnesses[0].ask("status")["drill"]
        if not (shown["passed"] and shown["proved"] and shown["duration_ms"] > 0 and shown["node_id"] == standby.number):
            raise Failure(f"status shows {shown}")
        taken = os.stat(os.path.join(backup, "backup_label")).st_mtime
        if not -2 < time.time() - shown["backup_age_ms"] / 1000 - taken < 30:
            raise Failure(f"the backup is of {time.ctime(taken)}, but status shows {shown}")
        expect(" ".join(primary.status_text().split()), "Last successful restore test", "of a backup that is now")
        expect(metrics(), "raftmgr_restore_proved_timestamp_seconds{", "raftmgr_restore_proved_duration_seconds{",
               "raftmgr_restore_proved_backup_timestamp_seconds{")
        now = checksums(cluster.archive)
        if set(os.listdir(standby.host.directory)) != entries or not before.items() <= now.items() or \
                any("/00000003" in name for name in now) or primary.sql("SELECT FROM pg_extension WHERE extname = 'amcheck'"):
            raise Failure("the drill has left something")
        is_well(primary)

    def hole_that_the_node_could_fill():
        with Harm(cluster, segment):
            os.unlink(segment)
            fails("lacks at least", os.path.basename(segment), "take a new base backup")
            expect(" ".join(primary.status_text().split()), "take a new base backup")

    def damaged_newest():
        with Harm(cluster, os.path.join(backup, table_file(primary, "by_name"))) as (path,):
            overwrite(path, 4000, b"damage")
            fails("damaged")

    def wrong_index():
        primary.sql("UPDATE pg_index SET indisready = false WHERE indexrelid = 'by_name'::regclass", database="app")
        mark(cluster, "unindexed")
        primary.sql("UPDATE pg_index SET indisready = true WHERE indexrelid = 'by_name'::regclass", database="app")
        try:
            fails("pg_amcheck has failed", "by_name", options=("--amcheck",))
        finally:
            primary.sql("REINDEX INDEX by_name", database="app")

    def untested():
        for options in ((), ("--backup", os.path.join(cluster.backups, "none")),
                        ("--backup", cluster.archive)):
            refused = restore(primary, "--drill", *options, check=False)
            if primary.status()["drill"] or "has failed" in refused or not re.search("wal_archiving.* 1", metrics()):
                raise Failure(f"a drill without backups has left a result, or the archive does not show: {refused}")
            expect(refused, "ERROR", "backup")
        expect(primary.rmctl("status").stdout, "never tested")

    def backups_are_gone():
        fails("cannot be read here", options=("--backup", os.path.join(cluster.backups, "none")))

    def gives_way():
        expect(restore(standby, *drill, "--if-primary"), "nothing is done")
        restore(primary, *drill, "--no-wait")
        restore(primary, "--to", "latest", "--backup", backup)
        sees(primary, "a unindexed")
        expect(restore(primary, *drill, check=False), "is open")
        named_problems.wait(primary, "restore_test_failed")

    def outlasts_a_canceled_restore():
        ended = primary.status()["drill"]["backup_ended"]
        restore(primary, "--to", "latest", "--backup", backup, "--no-wait")
        restore(primary, "--cancel")
        expect(metrics(), "raftmgr_restore_proved_backup_timestamp_seconds{")
        standby.stop_daemon()
        standby.start_daemon()
        for node in cluster.nodes:
            wait_for(f"{node.name} to know when the tested backup has ended",
                     lambda node=node: ((node.status() or {}).get("drill") or {}).get("backup_ended") == ended, 30)
        cluster.wait_settled()
    each_case(primary, note, untested, passes, backups_are_gone, hole_that_the_node_could_fill, damaged_newest, wrong_index,
              gives_way, passes, outlasts_a_canceled_restore)


@scenario(durability=(), bare=BARE)
def drill_begins_anew(stage, _note):
    """a drill syncs none of its files, so it makes a new copy after a power cut, and does not blame the backup"""
    cluster = new_cluster(stage)
    primary, standby = cluster.data_nodes
    primary.sql("CREATE TABLE resting AS SELECT 1 AS id", database="app")
    backup = cluster.back_up()
    cluster.wait_archived()
    archiver = next(pid for pid in primary.postgres_pids() if "archiver" in read_file(f"/proc/{pid}/cmdline"))
    primary.host.signal(archiver, signal.SIGSTOP)
    try:
        restore(primary, "--drill", "--backup", backup, "--no-wait")
        wait_for("the copy to wait for WAL", lambda: "replaying WAL: at" in str(standby.status()["change"]), RESTORE_S, 0.1)
        standby.host.kill()
        os.unlink(*glob.glob(standby.host.path("*next*", table_file(primary, "resting"))))
    finally:
        primary.host.signal(archiver, signal.SIGCONT)
    standby.boot()
    expect(restore(primary), "has passed")
    cluster.wait_settled()
