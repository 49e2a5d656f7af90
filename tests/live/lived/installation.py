"""A cluster with all that a database in use has around it. After a scenario it is held to five checks."""

import os

from cluster import SETTLE_S, Cluster, Node
from lived import belongings, slots
from lived.application import Application
from lived.backup import Repository
from lived.certificates import Authority
from lived.neighbours import Subscriber, WalReceiver
from shell import Failure, now_us

SETTINGS = """
# the operator's, for all hosts
archive_mode = on
archive_command = 'pgbackrest archive-push %p'
hot_standby_feedback = on
wal_level = logical
wal_sender_timeout = 5min
min_wal_size = 8MB
ssl = on
log_destination = csvlog
lc_messages = '{language}'
include_dir = 'conf.d'
"""


class LivedInNode(Node):
    """Its WAL and its tablespace lie outside of the data directory."""

    def __init__(self, *args):
        super().__init__(*args)
        self.wal = self.host.path("volumes", "wal")
        self.space = self.host.path("volumes", "space")
        self.own_files = {}     # (content, mode) by the path in the data directory
        self.lost_all = False   # its data directory was lost, and the own files with it
        self.host.mkdir("volumes", 0o750)

    def configure(self, join=(), **settings):
        if self.is_data:
            self.host.variables.update(self.cluster.repository.variables(self), LOCPATH=self.cluster.locales)
            # All hosts share one file system, so the tablespace has another path on each.
            mapping = [f"{other.space}={self.space}" for other in self.cluster.data_nodes if other is not self]
            self.settings = {"waldir": self.wal, **self.settings, "tablespace_mapping": mapping}
        super().configure(join, **settings)

    def start_daemon(self):
        self.lost_all |= self.is_data and not os.path.exists(self.data)
        super().start_daemon()

    def script(self, *statements, database="repmgr"):
        """Runs each statement in a transaction of its own; returns what they have printed."""
        return self.host.run([*self.psql(database), "-Atq", "-v", "ON_ERROR_STOP=1",
                              *(f"--command={each}" for each in statements)], timeout_s=30).stdout.strip()


class LivedInCluster(Cluster):
    """People move in when the first node is registered."""

    node_type = LivedInNode
    lived_in = True

    def __init__(self, *args, **kwargs):
        super().__init__(*args, **kwargs)
        self.locales = belongings.make_locale(self.place)
        self.authority = Authority(self.place)
        elsewhere = self.place.host("elsewhere")
        elsewhere.variables["RAFTMGR_LIVE_NO_SYNC"] = "1"  # a restore would spend most of its time on syncing 1600 files
        self.repository = Repository(self, elsewhere)
        self.receiver = WalReceiver(self, elsewhere)
        self.subscriber = Subscriber(self, elsewhere)
        self.application = Application(self)
        self.checked = False

    def initdb_options(self, node):
        return ["--allow-group-access", "--waldir", node.wal, "--wal-segsize=1", "--no-sync"]

    def before_first_start(self, node):
        self.subscriber.copy_empty_server(node)
        with open(os.path.join(node.data, "postgresql.conf"), "a", encoding="utf-8") as file:
            file.write(SETTINGS.format(language=belongings.LANGUAGE))
        with open(os.path.join(node.data, "pg_hba.conf"), "r+", encoding="utf-8") as file:
            rules = file.read().replace("host all,replication repmgr", "hostssl all,replication repmgr")
            file.seek(0)
            file.write(f"{rules}{self.application.rule}\n")
        belongings.furnish(node)
        self.repository.create(node)

    def initdb(self, node, checksums=True):
        super().initdb(node, checksums)
        node.host.mkdir("volumes/space", 0o750)
        node.script("ALTER ROLE postgres SET lc_messages = 'C'",  # whoever reads why a test has failed
                    f"CREATE TABLESPACE space LOCATION '{node.space}'",
                    "ALTER TABLE live_rows SET TABLESPACE space", *Application.SCHEMA, database="app")

    def begin(self, first):
        said = super().begin(first)
        self.receiver.begin(first)
        self.subscriber.start(first)
        self.accept_lost_slot(first)
        self.repository.back_up(first)
        return said

    def accept_lost_slot(self, node):
        """The subscriber begins anew after a change of the primary. Releases up to 0.9.0 do not know the setting."""
        node.rmctl("config", "set", "accepted_losses", "slots", check=False)

    def clone(self, node, source, *options, check=True):
        """The operator furnishes a host that had no data. What a host had before a clone, raftmgr has to keep."""
        empty = not os.path.exists(os.path.join(node.data, "conf.d"))
        done = super().clone(node, source, *options, check=check)
        if empty and done.returncode == 0 and "--dry-run" not in options:
            belongings.furnish(node)
        return done

    def start_replica(self, node, source):
        node.host.run(["env", f"PGPASSFILE={node.host.path('passfile')}", os.path.join(self.pg, "pg_basebackup"), "-D",
                       node.data, "-R", "-X", "stream", "-c", "fast", "-d", source.conninfo, "--waldir", node.wal,
                       "-T", f"{source.space}={node.space}"])
        belongings.furnish(node)
        self.start_plain(node)

    def wait_settled(self, deadline_s=SETTLE_S, nodes=None):
        """A host that had lost its data directory has cloned itself by then, and gets its own files from the operator."""
        primary = super().wait_settled(deadline_s, nodes)
        for node in nodes or self.nodes:
            if node.lost_all:
                belongings.furnish(node)
                node.sql("SELECT pg_reload_conf()")
        return primary

    def before_scenario(self):
        self.checked = False
        self.application.stop()
        self.repository.renew(self.primary())
        self.accept_lost_slot(self.primary())
        self.application.start()

    def complaints(self):
        """Runs all five checks, and returns what is wrong by the name of the check."""
        self.application.stop()
        mark = slots.Mark(self)  # slots move seldom, so their time begins now, and they come last
        checks = {
            "application": self.application.check_login,
            "status": self.application.check_status,
            "hosts": lambda: belongings.check(self),
            "restore": self.repository.check_restore,
            "vacuum and slots": lambda: slots.check(self, mark),
        }
        found = {}
        for name, check in checks.items():
            try:
                check()
            except Failure as failure:
                found[name] = str(failure)
        return found

    def after_scenario(self, note):
        if self.checked:  # by a scenario that takes its hosts down at its end
            return
        self.checked = True
        begun_us, remedies = now_us(), self.receiver.remedies
        if complaints := self.complaints():
            raise Failure("\n".join(f"check '{name}': {text}" for name, text in complaints.items()))
        note(f"five checks in {(now_us() - begun_us) / 1e6:.0f} s")
        if self.receiver.remedies > remedies:
            note("pg_receivewal needed the remedy of status")
