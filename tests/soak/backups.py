"""Each kind of WAL archive, its base backup, and a restore by PostgreSQL alone."""

import glob
import os
import re
import shutil
import time

import draws
import named_problems
from cluster import bindirs
from lived.backup import RESTORED_CONF, Repository
from lived.neighbours import NAMED_S, WalReceiver
from majors import BACKUP_MAJORS, STANZA_UPGRADE
from shell import Failure, Hopeless, now_us, wait_for, write_file
from streamed import end_segment

RECOVERY_S = 60


class NoArchive:
    """What each kind can do."""

    def __init__(self, cluster):
        self.cluster = cluster

    def settings(self):
        """For postgresql.conf."""
        return {}

    def before_first_start(self, node):
        """The data directory is made, and no server runs."""

    def begin(self, primary):
        """The cluster is founded."""


class Archive(NoArchive):
    """The base backup lies on a host of its own, and is recovered where it lies. Those for `rmctl restore` lie on a shelf."""

    def __init__(self, cluster):
        super().__init__(cluster)
        self.copy = cluster.stranger(9, "backups")
        self.host = self.copy.host
        self.folder = self.host.mkdir("wal")
        self.restore_command = f"cp {self.folder}/%f %p"
        self.followed = []  # what status has advised
        self.shelf = self.host.mkdir("shelf")
        self.backups = []   # the directories of those for `rmctl restore`, the newest last

    def begin(self, primary):
        self.back_up(primary)

    def back_up(self, primary):
        if self.cluster.case["change"] in ("restore", "drill"):
            self.shelve(primary)
        else:
            self.copy_primary(primary)

    def base_backup(self, primary, directory, *options):
        self.host.run([os.path.join(self.cluster.pg, "pg_basebackup"), "-D", directory, "-c", "fast", "--no-sync", *options,
                       "-d", f"{primary.conninfo} password={self.cluster.password} connect_timeout=30"
                       " options=-cwal_sender_timeout=60s"])  # a drawn one may be too short for a busy machine

    def shelve(self, primary):
        self.backups.append(os.path.join(self.shelf, str(now_us())))
        self.base_backup(primary, self.backups[-1], "-X", "none", "-F", self.cluster.case["change.format"])

    def options(self):
        """How `rmctl restore` finds the backups."""
        return ["--backup", self.shelf]

    def copy_primary(self, primary):
        for directory in (self.copy.data, self.copy.space):
            shutil.rmtree(directory, ignore_errors=True)
        moved = ["-T", f"{primary.space}={self.copy.space}"] if self.cluster.case["tablespace"] == "yes" else []
        self.base_backup(primary, self.copy.data, "-X", "stream", "--no-manifest", *moved)

    def files(self, pattern):
        return glob.glob(os.path.join(self.folder, pattern))

    def path_of(self, segment):
        return next(path for path in self.files(f"{segment}*") if not re.search(r"[.](backup|partial)", os.path.basename(path)))

    def has(self, segment):
        return os.path.exists(os.path.join(self.folder, segment))

    def follow_advice(self, primary):
        """Does what status says about the archive. Returns whether there was anything."""
        said = primary.status_text()
        if found := re.search(r"rmctl archive repair DIRECTORY --take-out (\w[\w.]*\w)", said):
            advice = f"archive repair --take-out {found[1]}"
            if advice in self.followed:
                return False    # status warns until raftmgrd has offered the file again
            if self.has(found[1]) and os.listdir(self.folder):
                primary.rmctl("archive", "repair", self.folder, "--take-out", found[1])
                self.followed.append(advice)
                return True
        if found := re.search(r"rmctl archive confirm-backup (\w+/\w+)", said):
            self.back_up(primary)
            primary.rmctl("archive", "confirm-backup", found[1])
            self.followed.append("a new base backup")
            return True
        return False

    def wait_passed(self, primary, segment):
        """Until the archive has got this far."""
        raise NotImplementedError

    def catch_up(self, primary):
        self.wait_passed(primary, end_segment(primary))
        if self.follow_advice(primary):
            self.wait_passed(primary, end_segment(primary))

    def restore(self, conf=""):
        """Recovers the backup to the end of the archive, as the manual says for a host without raftmgr. Returns that node."""
        copy = self.copy
        for name in ("standby.signal", "raftmgr.id"):
            if os.path.exists(os.path.join(copy.data, name)):
                os.unlink(os.path.join(copy.data, name))
        for name in ("raftmgr.postgresql.conf", "recovery.signal"):
            write_file(os.path.join(copy.data, name), "", 0o600, self.cluster.place.owner)
        with open(os.path.join(copy.data, "postgresql.auto.conf"), "a", encoding="utf-8") as file:
            file.write(RESTORED_CONF.format(sockets=self.host.path("sockets")) + f"restore_command = '{self.restore_command}'\n"
                       "synchronous_standby_names = ''\n" + "summarize_wal = off\n" * (self.cluster.major >= 17) + conf)
        server = self.host.start([os.path.join(self.cluster.pg, "postgres"), "-D", copy.data], "restored.log")

        def recovered():
            if server.poll() is not None:
                raise Hopeless(f"the recovery has failed: see {self.host.path('restored.log')}")
            return self.host.count_in("ready to accept connections", "restored.log")
        wait_for("the end of the recovery", recovered, RECOVERY_S)
        return copy


class Script(Archive):
    """archive_command replaces a file as a whole."""

    def __init__(self, cluster):
        super().__init__(cluster)
        self.set_gate()

    def set_gate(self, text=":"):
        """What the archiver runs before each file, if the case has drawn a slow or a stuck archive."""
        write_file(self.host.path("gate.new"), f"{text}\n")
        os.replace(self.host.path("gate.new"), self.host.path("gate"))

    def command(self):
        gated = self.cluster.case["change.fault"] in ("slow", "stuck")
        return f". {self.host.path('gate')} && " * gated + self.push()

    def push(self):
        return f"cp %p {self.folder}/.%f.$$ && mv {self.folder}/.%f.$$ {self.folder}/%f"

    def settings(self):
        case = self.cluster.case
        return {"archive_mode": case["archive_mode"],
                "archive_command": self.command() if case["archive_set_by"] == "file" else "true",
                **({"restore_command": self.restore_command} if case["restore_command"] == "yes" else {})}

    def begin(self, primary):
        if self.cluster.case["archive_set_by"] == "rmctl":
            primary.rmctl("config", "set", "--postgresql", "archive_command", self.command())
            wait_for("the cluster's archive_command", lambda: all(
                node.value("SHOW archive_command") == self.command() for node in self.cluster.data_nodes), RECOVERY_S)
        super().begin(primary)

    def wait_passed(self, primary, segment, advised=True):
        """advised: the server is a member, so status may ask for something."""
        quiet_until = time.monotonic() + 1  # most waits are shorter, and rmctl costs time

        def passed():
            left = primary.sql("SELECT name FROM pg_ls_archive_statusdir() WHERE name ~ '(ready|queued|aside|doubted)$'"
                               f" AND name COLLATE \"C\" <= '{segment}.ready' ORDER BY 1")
            if left:
                # raftmgrd judges a refused file when none is queued, and the archive has taken later ones.
                # New segments go before the queued files, so a switch at each look would hold these up.
                if left[0][0].endswith("aside") and not any(name.endswith("queued") for name, in left):
                    end_segment(primary)
                if advised and time.monotonic() > quiet_until:
                    self.follow_advice(primary)
                raise Failure(f"{len(left)} files are left, the first is {left[0][0]}")
            return True
        wait_for(f"the archiver of {primary.name}", passed, 2 * NAMED_S, 0.1)


class CarefulScript(Script):
    """The example of PostgreSQL's manual: it refuses a file that is there, and a power cut may leave half a file."""

    def push(self):
        return f"test ! -f {self.folder}/%f && cp %p {self.folder}/%f"


class PgBackRest(Script):
    def __init__(self, cluster):
        super().__init__(cluster)
        cluster.locales = ""
        self.repository = Repository(cluster, self.host)
        last = cluster.major
        if cluster.case["change"] == "upgrade":
            last = draws.new_major(cluster.case, cluster.majors)
            cluster.settings["post_upgrade"] = STANZA_UPGRADE.replace("'", "''")
        newer = [major for major in BACKUP_MAJORS if major in bindirs() and major >= last > 15]
        if newer:
            self.repository.use_programs(bindirs()[newer[0]])
        for node in (*cluster.data_nodes, self.copy):
            node.host.variables.update(self.repository.variables(node))
        self.restore_command = 'pgbackrest archive-get %f "%p"'

    def push(self):
        return "pgbackrest archive-push %p"

    def shelve(self, primary):
        primary.host.run(["pgbackrest", "backup", "--type=full", "--start-fast", "--repo1-retention-full=9"])
        self.backups = sorted(glob.glob(os.path.join(self.repository.path, "backup", "main", "2*F")))

    def options(self):
        return []

    def files(self, pattern):
        return self.repository.files(pattern)

    def before_first_start(self, node):
        self.repository.create(node)


class Streamed(Archive):
    """pg_receivewal with a slot."""

    def __init__(self, cluster):
        super().__init__(cluster)
        self.receiver = WalReceiver(cluster, self.host)
        self.folder = self.receiver.directory
        self.restore_command = f"cp {self.folder}/%f %p"

    def begin(self, primary):
        self.receiver.begin(primary)
        super().begin(primary)

    def wait_passed(self, primary, segment):
        remedies = self.receiver.remedies
        self.receiver.wait_segment(primary, segment)
        if self.receiver.remedies > remedies:   # status asks for a new backup with it
            self.followed.append("archive repair --resume, and a new base backup")
            self.back_up(primary)
            self.receiver.wait_segment(primary, end_segment(primary))

    def follow_advice(self, primary):
        if "archive_lacks_timeline" in named_problems.names(primary):
            primary.rmctl("archive", "repair", self.folder, timeout_s=NAMED_S)
            self.followed.append("archive repair")
        return super().follow_advice(primary)


KINDS = {"none": NoArchive, "script": Script, "careful-script": CarefulScript, "pgbackrest": PgBackRest, "streamed": Streamed}


def new_archive(cluster):
    return KINDS[cluster.case["archive"]](cluster)
