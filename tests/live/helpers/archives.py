"""Helpers for scenarios that fill an archive of WAL and check it."""

import glob
import os
import re
import shutil
from pathlib import Path

import manual
from shell import Failure, wait_for, write_file
from trial import FAILOVER_S
from wal import SAID_S, SmallWalCluster, new_cluster, write_segments

# It fails while the file `down` is there, takes its time while `slow` is, and refuses a file that the archive has.
# Servers with archive_mode = always archive the same files, so then it accepts an equal one.
COMMAND = """#!/bin/sh
test ! -e {place}/down || exit 1
test {mode} = always && cmp -s "$1" "{place}/archive/$2" && exit 0
test ! -f "{place}/archive/$2" || exit 1
test ! -e {place}/slow || sleep {slow_s}
cp "$1" {place}/new.$$ && mv {place}/new.$$ "{place}/archive/$2"
"""
SLOW_S = 4
ARCHIVE_S = 90
RECOVERY_S = 60
COUNT = "SELECT count(*) FROM public.marks"
RESTORING_STANDBY_MAJOR = 14    # a standby of PostgreSQL 13 does not use restore_command
SLOT = "backup"
BARMAN = """[barman]
barman_user = {user}
barman_home = {home}
log_file = {home}/log
[main]
description = "a test"
path_prefix = {pg}
conninfo = {conninfo} user=postgres
streaming_conninfo = {conninfo} user=postgres
backup_method = postgres
immediate_checkpoint = on
{way}
"""


class Archive:
    """A cluster that archives by a strict command, and a base backup of its first primary."""

    def __init__(self, stage, data=2, witnesses=1, mode="on", readable=False, kind=SmallWalCluster):
        self.cluster = new_cluster(stage, "", data, witnesses, kind)
        self.host = self.cluster.client
        self.folder = self.host.mkdir("archive")
        script = self.host.path("archive.sh")
        write_file(script, COMMAND.format(place=self.host.directory, mode=mode, slow_s=SLOW_S), 0o755,
                   self.cluster.place.owner)
        self.cluster.conf = f"archive_mode = {mode}\narchive_command = '{script} %p %f'\n"
        self.cluster.conf += f"restore_command = 'cp {self.folder}/%f %p'\n" if readable else ""
        self.restores = 0

    def found(self):
        self.cluster.found()
        write_segments(self.cluster.primary(), 1)
        self.back_up(self.cluster.primary())

    def back_up(self, node, name="backup"):
        shutil.rmtree(self.host.path(name), ignore_errors=True)
        self.host.run([os.path.join(self.cluster.pg, "pg_basebackup"), "-D", self.host.path(name), "-X", "none", "-c",
                       "fast", "-d", f"{node.conninfo} password={self.cluster.password}"], timeout_s=ARCHIVE_S)

    def set(self, state, on=True):
        if on:
            write_file(self.host.path(state), "")
        else:
            os.unlink(self.host.path(state))

    @staticmethod
    def await_all(primary):
        """A file that the archive has already counts as archived only after further segments."""
        def nothing_waits():
            if waiting := pending(primary, "*"):
                raise Failure(f"these wait: {waiting}")
            return True

        def after_a_segment():
            write_segments(primary, 1)
            return wait_for("the archiver", nothing_waits, 2 * SLOW_S, 0.2)
        wait_for("all WAL to be archived", after_a_segment, ARCHIVE_S)

    def confirm_backup(self, primary):
        """Runs the command that status names."""
        named = re.search(r'"rmctl archive confirm-backup (\w+/\w+)"', primary.status_text())
        if not named:
            raise Failure(f"status reports no command: {primary.status_text()}")
        primary.rmctl(*manual.rmctl_words("The WAL archive needs a repair", {"0/1A000000": named.group(1)},
                                          "reference/repairs.md"))

    def check_restore(self, primary):
        self.await_all(primary)
        self.restores += 1
        copy = self.cluster.stranger(10 + self.restores, f"copy{self.restores}")
        copy.host.run(["cp", "-a", self.host.path("backup"), copy.data])
        check_copy(self.cluster, copy, primary, self.folder)


def check_copy(cluster, copy, primary, folder, conf=""):
    """Recovers a base backup from the WAL in this folder. It must have every row of the primary."""
    copy.write_local_conf()
    copy.host.run([cluster.program("rmctl"), "detach", copy.data])
    copy.host.run(["touch", os.path.join(copy.data, "recovery.signal")])
    with open(os.path.join(copy.data, "postgresql.conf"), "a", encoding="utf-8") as file:
        file.write(f"include '../local.conf'\narchive_mode = off\nrestore_command = 'cp {folder}/%f %p'\n{conf}")
    cluster.start_plain(copy)
    wait_for("the end of the recovery", lambda: copy.in_recovery() is False, RECOVERY_S, 0.2)
    found, wanted = copy.value(COUNT), primary.value(COUNT)
    copy.host.kill()
    if found != wanted:
        raise Failure(f"the restored server has {found} of {wanted} rows; the archive: {sorted(os.listdir(folder))}")


def pending(node, pattern="?" * 24 + ".ready"):
    """The notes of files that wait for the archive: by default those of segments."""
    paths = glob.glob(os.path.join(node.data, "pg_wal", "archive_status", pattern))
    return sorted(os.path.basename(path) for path in paths if not path.endswith(".done"))


def lose(cluster, node):
    wait_for("a failover to be possible", lambda: cluster.status()["survivable"]["one_more_failure"], ARCHIVE_S, 0.2)
    node.host.kill()
    return cluster.wait_primary(not_node=node, deadline_s=60)


def await_command(node, word):
    wait_for(f"restore_command on {node.name} to have {word}",
             lambda: node.value(f"SELECT strpos(current_setting('restore_command'), '{word}') > 0") == "t", SAID_S, 0.2)


def segments(node):
    return {path.name for path in Path(node.data, "pg_wal").glob("?" * 24)}


def remove_old_wal(node):
    """Removes the segments that the server itself does not need, as a cleanup of pg_wal does."""
    node.sql("CHECKPOINT", timeout_s=30)
    needed = node.value("SELECT redo_wal_file FROM pg_control_checkpoint()")
    for name in segments(node):
        if name[8:] < needed[8:]:
            Path(node.data, "pg_wal", name).unlink(missing_ok=True)


def await_rows(standby, primary):
    wait_for(f"{standby.name} to have all rows", lambda: standby.value(COUNT) == primary.value(COUNT), SAID_S, 0.2)


class Receivewal:
    """pg_receivewal on the client's host. It ends at an error, and `lead_to` starts it again."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.host = cluster.client
        self.folder = self.host.mkdir("streamed")
        self.process = None

    def lead_to(self, node):
        self.process = self.host.start([os.path.join(self.cluster.pg, "pg_receivewal"), "-D", self.folder, "--slot", SLOT,
                                        "--no-loop", "--synchronous", "-d", f"{node.conninfo} user=postgres"], "receiver.log")

    def back_up(self, node):
        self.host.run([os.path.join(self.cluster.pg, "pg_basebackup"), "-D", self.host.path("backup"), "-X", "none", "-c", "fast",
                       "-d", f"{node.conninfo} user=postgres"])

    def tidy(self):
        """What happens to the folder by itself now and then."""

    def restore(self, copy):
        """Returns the folder with the WAL."""
        copy.host.run(["cp", "-a", self.host.path("backup"), copy.data])
        return self.folder


class Barman(Receivewal):
    """Barman on the client's host, without its cron."""

    def __init__(self, cluster, way=f"streaming_archiver = on\nslot_name = {SLOT}"):
        super().__init__(cluster)
        self.way = way
        self.home = self.host.mkdir("barman")
        self.conf = self.host.path("barman.conf")
        self.folder = self.path("streaming")

    def path(self, name):
        return os.path.join(self.home, "main", name)

    def run(self, *words, check=True):
        return self.host.run(["barman", "--config", self.conf, *words], check)

    def lead_to(self, node):
        write_file(self.conf, BARMAN.format(user=self.cluster.place.user, home=self.home, pg=self.cluster.pg,
                                            conninfo=node.conninfo, way=self.way), 0o600, self.cluster.place.owner)
        if SLOT in self.way:
            self.process = self.host.start(["barman", "--config", self.conf, "receive-wal", "main"], "receiver.log")

    def back_up(self, node):
        self.tidy()
        self.run("backup", "main")

    def tidy(self):
        self.run("archive-wal", "main")

    def restore(self, copy):
        self.tidy()
        self.run("recover", "--target-tli", "latest", "main", "latest", copy.data)
        os.unlink(os.path.join(copy.data, "postgresql.auto.conf"))
        return os.path.join(copy.data, "barman_wal")


def set_end_command(node, command):
    node.sql(f"ALTER SYSTEM SET recovery_end_command = $q${command}$q$")
    node.sql("SELECT pg_reload_conf()")
    wait_for("the setting", lambda: node.value("SHOW recovery_end_command") == command, FAILOVER_S)
