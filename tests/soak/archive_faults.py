"""What can be wrong with an archive and its backups when a restore, a drill or an upgrade needs them."""

import glob
import os
import shutil
import tarfile

from cluster import POSTGRESQL_CONF
from shell import Failure, now_us, write_file
from streamed import end_segment

SLOW_S = 0.8    # for each file
MARKS = 12      # each in a segment of its own
FIRST = 2       # the segment of this mark is the first one that is damaged
STRAY_ID = -7
SYSTEM_AT = 24  # in the header of a segment
RECORDS_AT = 48
SOUND = ("sound", "slow")
# No restore from the newest backup and the archive alone can reach the present.
FATAL = ("lacks-one", "lacks-nine", "unreadable", "cut-short", "garbled", "foreign-segment", "backup-garbled", "backup-cut-short")


def overwrite(path, at, length=64):
    with open(path, "r+b") as file:
        file.seek(at)
        found = file.read(length)
        file.seek(at)
        file.write(bytes(byte ^ 0x55 for byte in found))


def state_of(path):
    """What tells that a file was written again."""
    found = os.path.exists(path) and os.stat(path)
    return found and (found.st_ino, found.st_ctime_ns)


class Fault:
    """One value of the draw `change.fault`. The marks are written between begin() and strike()."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.archive = cluster.archive
        self.kind = cluster.case["change.fault"]
        self.saved = {}     # a sound copy of each damaged file
        self.struck = {}    # the state of that file after the damage
        self.foreign = None

    @property
    def delays(self):
        return self.kind in ("slow", "stuck")

    @property
    def is_fatal(self):
        """A standby with archive_mode = always may have put a file back."""
        return self.kind in FATAL and all(state_of(path) == state for path, state in self.struck.items())

    def begin(self, primary):
        if self.delays:
            self.archive.set_gate({"slow": f"sleep {SLOW_S}", "stuck": "false"}[self.kind])
        elif self.kind == "stray-timeline":
            self.add_stray_timeline(primary)
        elif self.kind == "foreign-backup":
            self.add_foreign_backup()

    def strike(self, primary, segments):
        """segments: those of the marks. The archive has them, and a later one."""
        some = {"lacks-nine": segments[FIRST:FIRST + 9], "unreadable": segments[FIRST:]}.get(self.kind, segments[FIRST:FIRST + 1])
        if self.kind.startswith("backup-"):
            self.damage_backup(primary.value("SELECT pg_relation_filepath('kept')", database="app"))
        elif self.kind in FATAL:
            for path in map(self.archive.path_of, some):
                self.damage(path, RECORDS_AT)

    def damage(self, path, at):
        self.saved[path] = self.archive.host.path(f"sound-{len(self.saved)}")
        shutil.copyfile(path, self.saved[path])
        if self.kind.startswith("lacks-"):
            os.unlink(path)
        elif self.kind == "unreadable":
            os.chmod(path, 0)
        elif self.kind.endswith("cut-short"):
            os.truncate(path, at)
        elif self.kind == "foreign-segment":
            overwrite(path, SYSTEM_AT, 8)
        else:
            overwrite(path, at)
        self.struck[path] = state_of(path)

    def damage_backup(self, table):
        """In a table that no WAL brings back."""
        newest, at = self.archive.backups[-1], 8192 - 64
        if packed := glob.glob(os.path.join(newest, "pg_data", f"{table}.*")):
            self.damage(packed[0], os.path.getsize(packed[0]) // 2)
        elif os.path.exists(tar := os.path.join(newest, "base.tar")):
            with tarfile.open(tar) as members:
                at += members.getmember(table).offset_data
            self.damage(tar, at)
        else:
            self.damage(os.path.join(newest, table), 8192 if self.kind.endswith("cut-short") else at)

    def add_stray_timeline(self, primary):
        """Somebody has restored a backup elsewhere, with its archiver on."""
        self.archive.copy_primary(primary)
        self.archive.catch_up(primary)
        stray = self.archive.restore(f"archive_mode = on\narchive_command = '{self.archive.command()}'\n")
        stray.sql(f"INSERT INTO live_rows VALUES ({STRAY_ID}, 0, 'stray')", database="app")
        self.archive.wait_passed(stray, end_segment(stray), advised=False)
        stray.pg_ctl("-m", "immediate", "stop")

    def add_foreign_backup(self):
        """Another cluster keeps its backups in the same folder, and has the newest one."""
        other = self.cluster.stranger(8, "foreign")
        other.write_local_conf()
        other.host.run([os.path.join(self.cluster.pg, "initdb"), "-D", other.data, "-U", "postgres", "-A", "trust",
                        *self.cluster.initdb_options(other)])
        write_file(os.path.join(other.data, "postgresql.auto.conf"), POSTGRESQL_CONF)
        self.cluster.start_plain(other)
        self.foreign = os.path.join(self.archive.shelf, f"other-{now_us()}")
        other.host.run([os.path.join(self.cluster.pg, "pg_basebackup"), "-D", self.foreign, "-c", "fast", "--no-sync", "-h",
                        other.host.path("sockets"), "-U", "postgres"])
        other.pg_ctl("-m", "immediate", "stop")

    def mend(self):
        """As the operator does who has read the error. A stray timeline stays."""
        if self.delays:
            self.archive.set_gate()
        for path, sound in self.saved.items():
            shutil.copyfile(sound, path)
            os.chmod(path, 0o600)
            os.chown(path, *self.cluster.place.owner)
        if self.foreign:
            shutil.rmtree(self.foreign)
        self.kind, self.saved, self.struck, self.foreign = self.kind if self.kind == "stray-timeline" else "sound", {}, {}, None


class Contents:
    """The files of an archive at one moment."""

    def __init__(self, archive):
        self.archive = archive
        self.files = self.read()

    def read(self):
        return {path: state_of(path) for path in self.archive.files("0*")}

    def check(self):
        """Holds that no file is gone, and no timeline is new."""
        now = self.read()
        if changed := sorted({*self.files} - {*now} | {path for path in {*now} - {*self.files} if ".history" in path}):
            raise Failure(f"these files of the archive are gone or new: {changed[:5]}")
