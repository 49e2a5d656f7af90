"""Backups whose WAL is streamed, by pg_receivewal or by Barman, and their restore with the default target."""

import glob
import os
import shutil

from acks import acknowledged, stored_ids
from shell import Failure, now_us, wait_for, write_file

WAIT_S = 90
# As cron does for Barman, and sooner than pg_receivewal by itself.
AGAIN = 'while :; do "$@"; sleep 0.5; done'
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
streaming_archiver = on
slot_name = backup
path_prefix = {pg}
"""


def end_segment(primary):
    """Returns the name of a complete segment that ends all that the primary has written so far."""
    primary.sql("SELECT pg_logical_emit_message(true, 'live', 'the last commit')", timeout_s=30)
    segment = primary.value("SELECT pg_walfile_name(pg_switch_wal())")
    primary.sql("SELECT pg_logical_emit_message(true, 'live', 'the next segment')", timeout_s=30)
    return segment


class StreamedBackup:
    """A base backup and pg_receivewal, on a host of their own. The restored server runs there too."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.copy = cluster.stranger(9, "backups")
        self.host = self.copy.host
        self.folder = self.host.path("wal")
        nodes = cluster.data_nodes
        self.conninfo = (f"host={','.join(node.host.address for node in nodes)} "
                         f"port={','.join(str(node.pg_port) for node in nodes)} user=backup password=backup "
                         "dbname=postgres target_session_attrs=read-write connect_timeout=2 "
                         "keepalives_idle=1 keepalives_interval=1 tcp_user_timeout=3000")
        self.receiver = None

    def begin(self):
        primary = self.cluster.primary()
        primary.sql("CREATE ROLE backup SUPERUSER REPLICATION LOGIN PASSWORD 'backup'")
        for node in self.cluster.data_nodes:
            with open(os.path.join(node.data, "pg_hba.conf"), "a", encoding="utf-8") as file:
                file.write(f"host all,replication backup {self.host.address}/32 scram-sha-256\n")
            node.sql("SELECT pg_reload_conf()")
        primary.sql("SELECT pg_create_physical_replication_slot('backup', true)")
        self.back_up()
        wait_for("the copies of the slot", lambda: all(
            node.sql("SELECT 1 FROM pg_replication_slots WHERE slot_name = 'backup'")
            for node in self.cluster.data_nodes), WAIT_S, 0.5)
        return self

    def back_up(self):
        self.host.mkdir("wal")
        self.receiver = self.host.start(["sh", "-c", AGAIN, "sh", os.path.join(self.cluster.pg, "pg_receivewal"), "-D",
                                         self.folder, "--slot", "backup", "--no-loop", "-d", self.conninfo], "receiver.log")
        self.host.run([os.path.join(self.cluster.pg, "pg_basebackup"), "-D", self.host.path("base"), "-X", "none",
                       "-c", "fast", "-d", self.conninfo])

    def has(self, name):
        return os.path.exists(os.path.join(self.folder, name))

    def catch_up(self):
        """Waits until the archive has all that the primary has written."""
        segment = end_segment(self.cluster.wait_settled())
        wait_for(f"the streamed archive to have {segment} ({self.host.path('receiver.log')})",
                 lambda: self.has(segment), WAIT_S, 0.3)

    def put_in_place(self):
        self.host.run(["cp", "-a", self.host.path("base"), self.copy.data])
        self.copy.write_local_conf()
        with open(os.path.join(self.copy.data, "postgresql.auto.conf"), "a", encoding="utf-8") as file:
            file.write(f"restore_command = 'cp {self.folder}/%f %p'\narchive_mode = off\n")

    def missing_rows(self, load):
        """Restores the backup to the end of the archive. Returns how many acknowledged rows it lacks."""
        acked = {row.id for row in acknowledged(load.rows())}
        self.catch_up()
        shutil.rmtree(self.copy.data, ignore_errors=True)
        self.put_in_place()
        self.host.run([self.cluster.program("rmctl"), "detach", self.copy.data])
        self.host.run(["touch", os.path.join(self.copy.data, "recovery.signal")])
        self.cluster.start_plain(self.copy)
        try:
            wait_for("the end of the recovery", lambda: self.copy.in_recovery() is False, WAIT_S, 0.2)
            self.check_restored()
            return len(acked - stored_ids(self.copy, load.writers))
        finally:
            self.copy.pg_ctl("-m", "immediate", "stop", check=False)

    def check_restored(self):
        """The restored server runs."""

    def check(self, trial, *other_archives):
        """Each row that was acknowledged so far is restored. New writers go on afterwards."""
        trial.check_records()
        own = self.folder
        for self.folder in (own, *other_archives):
            if lost := self.missing_rows(trial.load):
                raise Failure(f"the restore from {self.folder} lacks {lost} acknowledged rows")
        self.folder = own
        trial.note("all are restored")
        trial.begin_load()
        trial.fault(now_us())


class BarmanBackup(StreamedBackup):
    """As in Barman's own template for streaming: no archive_command."""

    def barman(self, *words, check=True):
        return self.host.run(["barman", "--config", self.host.path("barman.conf"), *words], check, timeout_s=WAIT_S)

    def back_up(self):
        home = self.host.mkdir("barman")
        self.folder = os.path.join(home, "main", "streaming")
        write_file(self.host.path("barman.conf"), BARMAN.format(
            user=self.cluster.place.user, home=home, pg=self.cluster.pg, conninfo=self.conninfo), 0o600,
            self.cluster.place.owner)
        self.receiver = self.host.start(["sh", "-c", AGAIN, "sh", "barman", "--config", self.host.path("barman.conf"),
                                         "receive-wal", "main"], "receiver.log")
        self.catch_up()
        self.barman("backup", "main")

    def has(self, name):
        self.barman("archive-wal", "main", check=False)
        return bool(glob.glob(os.path.join(self.folder, "..", "wals", "**", name), recursive=True))

    def put_in_place(self):
        self.barman("recover", "--target-tli", "latest", "main", "first", self.copy.data)
        self.copy.write_local_conf()
