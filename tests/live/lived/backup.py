"""An archive and a base backup by pgBackRest, which is configured by variables alone.

The check restores that backup twice: with the WAL of this archive, and with the WAL that pg_receivewal has streamed.
"""

import glob
import os
import shutil
from concurrent.futures import ThreadPoolExecutor

from cluster import pg_bindir, server_major
from machine import system_bindirs
from shell import Failure, wait_for, write_file
from streamed import end_segment

ARCHIVE_S = 30      # for the archiver to take one more file
RECOVERY_S = 180    # after `standby promote` it fetches more than a hundred history files
RENEW_SEGMENTS = 40  # a cluster that serves many scenarios gets a new backup after so much WAL
TABLES = ("public.live_rows", "shop.live_rows")

RESTORED_CONF = """
listen_addresses = ''
unix_socket_directories = '{sockets}'
port = 5432
logging_collector = off
log_destination = stderr
lc_messages = 'C'
archive_mode = off
hot_standby = off
fsync = off
ssl = off
"""


def knows_the_server():
    """The system's pgBackRest knows no PostgreSQL that is newer than the system's. `make pg18` brings one that does."""
    packaged = max(map(server_major, system_bindirs()), default=0)
    return os.path.exists(os.path.join(pg_bindir(), "pgbackrest")) or server_major() <= packaged


class Copy:
    """A server that is restored from the backup. Several of them can run side by side."""

    def __init__(self, repository, name):
        self.host = repository.host
        self.pg = repository.cluster.pg
        self.rmctl = repository.cluster.program("rmctl")
        self.data = self.host.path(f"data-{name}")
        self.log = f"restored-{name}.log"

    def query(self, query):
        return self.host.run([os.path.join(self.pg, "psql"), "-XAtq", "-h", self.data, "-p", "5432", "-U",
                              "postgres", "-d", "app", "-c", query]).stdout.split()

    def pg_ctl(self, *words, check=True):
        return self.host.run([os.path.join(self.pg, "pg_ctl"), "-D", self.data, *words], check)

    def restore(self, *options, ready="ready to accept connections"):
        """The way that the manual describes, to the end of the archive and its latest timeline."""
        for directory in (self.data, self.data + "-space"):
            shutil.rmtree(directory, ignore_errors=True)
        self.host.run(["pgbackrest", "restore", f"--pg1-path={self.data}", f"--tablespace-map-all={self.data}-space",
                       f"--lock-path={self.data}-lock", *options], timeout_s=120)
        self.host.run([self.rmctl, "detach", self.data])
        with open(os.path.join(self.data, "postgresql.auto.conf"), "a", encoding="utf-8") as file:
            file.write(RESTORED_CONF.format(sockets=self.data))
        write_file(self.host.path(self.log), "", owner=self.host.place.owner)
        self.pg_ctl("-l", self.host.path(self.log), "--no-wait", "start")
        wait_for("the restored server", lambda: self.host.count_in("database system", self.log), RECOVERY_S, 0.1)
        wait_for("the end of the recovery", lambda: self.host.count_in(ready, self.log) or
                 not os.path.exists(os.path.join(self.data, "postmaster.pid")), RECOVERY_S, 0.1)

    def check_rows(self, wanted, *options):
        try:
            self.restore(*options)
            lost = sum(len(ids - set(self.query(f"SELECT id FROM {table}"))) for table, ids in wanted.items())
        finally:
            self.pg_ctl("-m", "immediate", "stop", check=False)
        if lost:
            total = sum(map(len, wanted.values()))
            raise Failure(f"the restored backup lacks {lost} of {total} rows ({self.host.path(self.log)})")


class Repository:
    """One stanza, which all hosts reach. `host` is where backups are restored."""

    def __init__(self, cluster, host):
        self.cluster = cluster
        self.host = host
        self.path = host.mkdir("repository", 0o750)
        self.backup_segment = 0
        self.programs = cluster.pg  # a pgBackRest in there wins over the system's
        write_file(host.path("pgbackrest.conf"), "")  # so that the machine's own file is not read
        host.variables.update(self.options(host), LOCPATH=cluster.locales)

    def options(self, host, **more):
        options = {"config": self.host.path("pgbackrest.conf"), "stanza": "main", "repo1_path": self.path,
                   "lock_path": host.path("pgbackrest"), "spool_path": host.path("pgbackrest"), "log_level_file": "off",
                   "compress_type": "lz4", **more}
        return {"PATH": f"{self.programs}:{host.environment()['PATH'].removeprefix(self.programs + ':')}",
                **{f"PGBACKREST_{name.upper()}": str(value) for name, value in options.items()}}

    def use_programs(self, bindir):
        """Before the cluster is founded: all hosts take the pgBackRest of this directory."""
        self.programs = bindir
        self.host.variables.update(self.options(self.host))

    def variables(self, node):
        """The environment of a data node."""
        return self.options(node.host, pg1_path=node.data, pg1_socket_path=node.host.path("sockets"),
                            pg1_port=node.pg_port, pg1_user="postgres")

    @staticmethod
    def create(node):
        node.host.run(["pgbackrest", "stanza-create", "--no-online"])

    def files(self, pattern):
        """The paths of the archived files with such a name."""
        return glob.glob(os.path.join(self.path, "archive", "**", pattern), recursive=True)

    @staticmethod
    def segment(primary):
        return int(primary.value("SELECT ((pg_current_wal_lsn() - '0/0') / 1048576)::bigint"))

    def back_up(self, primary):
        # Bundles only save time. Ubuntu 22.04 has pgBackRest 2.37, which lacks them.
        bundle = ["--repo1-bundle"] if "--repo-bundle" in primary.host.run(["pgbackrest", "help", "backup"]).stdout else []
        primary.host.run(["pgbackrest", "backup", "--type=full", "--start-fast", *bundle,
                          "--repo1-retention-full=1"], timeout_s=120)
        self.backup_segment = self.segment(primary)

    def renew(self, primary):
        if self.segment(primary) > self.backup_segment + RENEW_SEGMENTS:
            self.back_up(primary)

    @staticmethod
    def wait_archived(primary, last):
        def waiting():
            return primary.sql("SELECT name FROM pg_ls_archive_statusdir() WHERE name ~ '(ready|queued)$'"
                               f" AND name COLLATE \"C\" <= '{last}.ready' ORDER BY 1")
        while left := waiting():
            try:
                wait_for(f"the archiver of {primary.name}", lambda: len(waiting()) < len(left), ARCHIVE_S, 0.2)
            except Failure as failure:
                raise Failure(f"{failure}: {len(left)} files are left, the first is {left[0][0]}") from failure

    def check_restore(self):
        """The backup from before the fault, restored from either archive, has every row that the primary has.

        These include all acknowledged rows, which the trial has looked for on the primary.
        """
        primary, receiver = self.cluster.wait_primary(), self.cluster.receiver
        wanted = {table: {row[0] for row in primary.sql(f"SELECT id FROM {table}", database="app", timeout_s=60)}
                  for table in TABLES}
        last = end_segment(primary)

        def complaints(archive, wait, name, *options):
            found = []
            for part in (wait, lambda *_: Copy(self, name).check_rows(wanted, *options)):
                try:
                    part(primary, last)
                except Failure as failure:
                    found.append(f"{archive}: {failure}")
            return found
        with ThreadPoolExecutor() as pool:
            streamed = pool.submit(complaints, "the stream", receiver.wait_segment, "streamed",
                                   f"--recovery-option=restore_command=cp {receiver.directory}/%f %p")
            if found := complaints("pgBackRest", self.wait_archived, "pushed") + streamed.result():
                raise Failure("\n  ".join(found))
