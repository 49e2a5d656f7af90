"""A cluster with an archive and a base backup, and `rmctl restore` as an operator uses it."""

import glob
import hashlib
import os
import re
import shutil

from acks import acknowledged, stored_ids, wait_caught_up
from shell import Failure, now_us, read_file, wait_for, write_file
from streamed import end_segment
from wal import SmallWalCluster

BARE = "it has an archive and backups of its own"
RESTORE_S = 180
ARCHIVE_S = 60
# As in PostgreSQL's manual. It refuses each file that the archive has, also an equal one.
STRICT = "test ! -f {archive}/%f && cp %p {archive}/%f"
MARKS = "SELECT coalesce(string_agg(name, ' ' ORDER BY no), '') FROM marks"


class ArchivingCluster(SmallWalCluster):
    """All hosts reach one archive, and one folder of base backups. `archive_command` is all that says so."""

    archive_command = STRICT

    def __init__(self, *args, **kwargs):
        super().__init__(*args, **kwargs)
        self.store = self.place.host("store")
        self.archive = self.store.mkdir("archive")
        self.backups = self.store.mkdir("backups")
        self.conf = f"archive_mode = on\narchive_command = '{self.archive_command.format(archive=self.archive)}'\n"

    def back_up(self, *options):
        """A base backup of the primary. Returns its path."""
        primary, path = self.primary(), os.path.join(self.backups, str(now_us()))
        primary.host.run([os.path.join(self.pg, "pg_basebackup"), "-D", path, "-c", "fast", "--no-sync", "-h",
                          primary.host.path("sockets"), "-p", str(primary.pg_port), "-U", "postgres",
                          *(options or ("-X", "none"))], timeout_s=RESTORE_S)
        return path

    def wait_archived(self):
        """Waits until the archive has all that the primary has written, and no file waits for it."""
        primary = self.primary()
        segment = end_segment(primary)
        wait_for(f"the archive to have {segment}", lambda: os.path.exists(os.path.join(self.archive, segment)), ARCHIVE_S, 0.1)
        wait_for("the archiver to rest", lambda: not primary.sql(
            f"SELECT name FROM pg_ls_archive_statusdir() WHERE name !~ 'done$' AND name COLLATE \"C\" < '{segment}'"),
                 ARCHIVE_S, 0.2)

    def marks_by_plain_tools(self, backup):
        """Recovers a backup to the end of the archive, with PostgreSQL's defaults."""
        self.wait_archived()
        copy = self.stranger(9, f"copy{now_us() % 1000}")
        copy.host.run(["cp", "-a", backup, copy.data])
        copy.write_local_conf()
        copy.host.run([self.program("rmctl"), "detach", copy.data])
        write_file(os.path.join(copy.data, "postgresql.auto.conf"),
                   f"restore_command = 'cp {self.archive}/%f %p'\narchive_mode = off\nlisten_addresses = ''\n",
                   0o600, self.place.owner)
        copy.host.run(["touch", os.path.join(copy.data, "recovery.signal")])
        self.start_plain(copy)
        try:
            wait_for("the end of the recovery", lambda: copy.in_recovery() is False, RESTORE_S, 0.2)
            return marks(copy)
        finally:
            copy.pg_ctl("-m", "immediate", "stop", check=False)
            shutil.rmtree(copy.data)


def checksums(folder):
    """Of each file below a folder, by its path."""
    found = {}
    for path in glob.glob(os.path.join(folder, "**"), recursive=True):
        if os.path.isfile(path):
            with open(path, "rb") as file:
                found[path] = hashlib.sha256(file.read()).hexdigest()
    return found


def new_cluster(stage, data=2, witnesses=1, kind=ArchivingCluster, **settings):
    """A settled cluster with the table of mark(). It has no backup yet."""
    cluster = stage.new_cluster(data, witnesses, kind=kind, **settings)
    cluster.found()
    make_marks(cluster)
    return cluster


def make_marks(cluster):
    cluster.primary().sql("CREATE TABLE marks (no serial, name text)", database="app")


def mark(cluster, name):
    """Commits a row with this name. Returns a time just after that, as a target."""
    primary = cluster.primary()
    primary.sql(f"INSERT INTO marks (name) VALUES ('{name}')", database="app", timeout_s=30)
    return primary.value("SELECT to_char(clock_timestamp() AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS.US') || '+00'")


def marks(node):
    return node.value(MARKS, database="app")


def check_marks(cluster, wanted, nodes=None):
    """Each data node has exactly these marks."""
    nodes = nodes or cluster.data_nodes
    wait_caught_up(cluster, nodes)
    found = {node.name: marks(node) for node in nodes}
    if set(found.values()) != {wanted}:
        raise Failure(f"the nodes should have the marks '{wanted}': {found}")


def check_load(cluster, load, target_us, given_up_us, resumed_us):
    """Each node has the rows that were acknowledged before the target or sent after the restore, and none of between.

    target_us is a moment before the target, and given_up_us one after it."""
    load.main.wait_acks(20, resumed_us)
    load.stop()
    wait_caught_up(cluster, cluster.data_nodes)
    rows = acknowledged(load.rows())
    newest = max(row.timeline for row in rows)
    # A failover may follow the restore, so the new data can have several timelines.
    at_target = max(row.timeline for row in rows if row.done_us < target_us)
    history = read_file(os.path.join(cluster.primary().data, "pg_wal", f"{newest:08X}.history"))
    restored = {newest, *(int(number) for number in re.findall(r"^(\d+)\t", history, re.M) if int(number) > at_target)}
    wanted = {row.id for row in rows if row.done_us < target_us or row.timeline in restored}
    undone = {row.id for row in rows if row.sent_us > given_up_us and row.timeline not in restored}
    for node in cluster.data_nodes:
        stored = stored_ids(node, load.writers)
        if wanted - stored or undone & stored or not undone:
            raise Failure(f"{node.name} lacks {len(wanted - stored)} of {len(wanted)} rows, and has {len(undone & stored)} "
                          f"of the {len(undone)} after the target")


def restore(node, *words, check=True):
    """Runs `rmctl restore`, and returns all that it has said, in one line. check=False: it has to fail."""
    done = node.rmctl("restore", *words, check=check, timeout_s=RESTORE_S)
    said = " ".join((done.stdout + done.stderr).split())
    if not check and done.returncode == 0:
        raise Failure(f"rmctl restore {' '.join(words)} was to be refused: {said}")
    return said


def look(node, query=MARKS):
    """What a query gives in the database `app` of the copy."""
    return node.rmctl("restore", "--look", "-d", "app", query, timeout_s=RESTORE_S).stdout


def commit_code(node):
    done = node.rmctl("restore", "--commit", check=False)
    found = re.search(r"--confirm[= ](\w+)", done.stdout + done.stderr)
    if not found:
        raise Failure(f"rmctl restore --commit names no code: {done.stdout} {done.stderr}")
    return found.group(1)


def commit(cluster, node):
    """Commits the restore, and returns the new primary when all nodes follow it."""
    restore(node, "--commit", "--confirm", commit_code(node))
    if cluster.lived_in:
        cluster.receiver.restored = True
    return cluster.wait_settled(RESTORE_S)
