"""A primary and its standby, with or without raftmgr, and what an administrator can observe of them."""

import os
import re
import signal
import time
from pathlib import Path

from checks import hold
from cluster import Cluster
from session import Session
from shell import Failure, wait_for

PATIENCE_S = 90
REACTION_S = 2  # raftmgrd gets this long to undo a procedure, or to act on it

PRELUDE = """
sql() { for statement; do psql -XAtq -v ON_ERROR_STOP=1 -c "$statement" || return; done; }
soon() { for _ in $(seq 300); do "$@" >/dev/null 2>&1 && return; sleep 0.1; done; "$@"; }
holds() { [ "$(sql "SELECT $1")" = t ]; }
fails() { ! "$@"; }
ctl() { pg_ctl -s -t 20 -l log/by-hand.log "$@"; }
conf() { printf '%s\\n' "$@" >>data/postgresql.conf; }
start_copy() { ctl -D "$1" start -o "-c listen_addresses= -p 5999 -c archive_mode=off"; }
"""
SETTINGS = """SELECT name, setting || CASE WHEN pending_restart THEN ' (pending restart)' ELSE '' END FROM pg_settings
    WHERE name !~ '^raftmgr[.]|^shared_memory_size|^port$|^listen_addresses$'"""
SLOTS = """SELECT slot_name, slot_type, wal_status = 'lost' FROM pg_replication_slots
    WHERE slot_name !~ '^(repmgr_slot|raftmgr)_' AND NOT temporary ORDER BY 1"""


class ArchivingCluster(Cluster):
    """Archives into a directory, and allows logical slots and prepared transactions."""

    def before_first_start(self, node):
        with open(os.path.join(node.data, "postgresql.conf"), "a", encoding="utf-8") as file:
            file.write(f"archive_mode = on\narchive_command = 'cp %p {self.client.mkdir('archive')}/%f'\n"
                       "wal_level = logical\nmax_prepared_transactions = 2\nwal_keep_size = 64MB\n")

    def initdb_options(self, _node):
        return ["--wal-segsize=1"]


def survives(session):
    """Closes a session, and returns whether it still worked."""
    with session:
        try:
            return session.value("SELECT 1") == "1"
        except Failure:
            return False


class PlainPair:
    """PostgreSQL alone. The attributes `primary` and `standby` name the roles with which each procedure begins."""

    detach = "true"

    def __init__(self, stage):
        self.cluster = stage.new_cluster(kind=ArchivingCluster)
        self.primary, self.standby = self.cluster.data_nodes
        self.archive = Path(self.cluster.client.path("archive"))
        self.set_up()
        self.primary.sql("CREATE TABLE logged (name text); CREATE INDEX names ON logged (name);"
                         " CREATE UNLOGGED TABLE unlogged (name text)", database="postgres")

    def set_up(self):
        """Makes the two servers."""
        for node in self.cluster.data_nodes:
            node.configure()
        self.cluster.initdb(self.primary)
        self.cluster.start_replica(self.standby, self.primary)

    def settle(self):
        """Waits until the standby streams, and returns the primary."""
        wait_for("the standby", lambda: self.standby.sql("SELECT status FROM pg_stat_wal_receiver") == [["streaming"]],
                 PATIENCE_S)
        return self.primary

    def restore_roles(self):
        """Prepares for the next procedure."""

    def pause(self):
        """Announces maintenance."""

    def stop(self):
        """Stops both servers for work on their files."""
        for node in self.cluster.data_nodes:
            node.pg_ctl("stop")

    def start(self):
        """Starts both servers."""
        for node in self.cluster.data_nodes:
            self.cluster.start_plain(node)

    def restart(self):
        """Restarts the standby and then the primary, in the way that the manual recommends."""
        for node in (self.standby, self.primary):
            node.pg_ctl("restart", "-l", node.host.path("log", "start.log"))

    def reboot(self):
        """Shuts all hosts down at the same moment, and boots them."""
        self.stop()
        self.start()

    def shell(self, node, script):
        """Runs commands as the owner of a server, in the directory above its data. Returns what they print."""
        variables = {"PATH": f"{self.cluster.pg}:{self.cluster.bin}:/usr/bin:/bin", "PGDATA": node.data,
                     "PGHOST": node.host.path("sockets"), "PGPORT": node.pg_port, "PGUSER": "postgres",
                     "ARCHIVE": self.archive, "DETACH": self.detach}
        done = node.host.run(["env", *(f"{name}={value}" for name, value in variables.items()), "sh", "-ec",
                              PRELUDE + script], check=False, timeout_s=2 * PATIENCE_S)
        hold(f"`{script}` succeeds on {node.name} of the {type(self).__name__}: {done.stderr}", done.returncode == 0)
        return done.stdout

    def perform(self, procedure):
        """Carries out a procedure, and returns the facts that can be observed afterwards, by their names."""
        self.primary.sql(f"INSERT INTO logged VALUES ($${procedure.name}$$); TRUNCATE unlogged;"
                         " INSERT INTO unlogged VALUES ('kept')", database="postgres")
        sessions = {role: Session(getattr(self, role), "postgres") for role in ("primary", "standby")}
        facts = {"output": [step(self) for step in procedure.steps]}
        primary = self.settle()
        facts["primary"] = primary.name
        facts["unlogged rows"] = primary.sql("TABLE unlogged", database="postgres")
        facts["gaps in the archive"] = self.find_gaps(primary)
        for role, node in (("primary", primary), ("standby", self.cluster.others(primary)[0])):
            facts[f"session on the {role}"] = survives(sessions[role])
            facts.update({f"{name} on the {role}": value for name, value in self.observe(node, primary).items()})
        self.restore_roles()
        return facts

    def find_gaps(self, primary):
        """Waits until all WAL is archived, and returns the numbers of the segments that the archive lacks."""
        primary.sql("SELECT pg_create_restore_point('look')")
        last = primary.value("SELECT pg_walfile_name(pg_switch_wal())")
        wait_for(f"{last} in the archive", (self.archive / last).exists, PATIENCE_S)
        numbers = {int(name[8:], 16) for name in os.listdir(self.archive) if re.fullmatch("[0-9A-F]{24}", name)}
        return sorted(set(range(min(numbers), int(last[8:], 16))) - numbers)

    def observe(self, node, primary):
        """The rows, slots and settings of one server."""
        end = primary.value("SELECT pg_current_wal_flush_lsn()")
        with Session(node, "postgres") as session:
            wait_for("the replay", lambda: node is primary or
                     session.value(f"SELECT pg_last_wal_replay_lsn() >= '{end}'") == "t", PATIENCE_S)
            settings = {name: value.replace(node.host.directory, "").replace(str(self.archive), "")
                        for name, value in session.sql(SETTINGS)}
            return {**settings, "rows": session.sql("TABLE logged ORDER BY 1"), "slots": session.sql(SLOTS)}


class ManagedPair(PlainPair):
    """The same under raftmgr, with a witness."""

    detach = "rmctl -f raftmgr.conf detach"

    def set_up(self):
        self.cluster.found()

    def settle(self):
        time.sleep(REACTION_S)
        return self.cluster.wait_settled()

    def restore_roles(self):
        if self.cluster.status()["paused"]:
            self.primary.rmctl("unpause")
        if self.cluster.primary() is not self.primary:
            wait_for("the switchover", lambda: self.primary.rmctl("switchover", self.primary.name), PATIENCE_S)
            self.cluster.wait_settled()

    def pause(self):
        self.primary.rmctl("pause")

    def shut_down(self):
        """Tells each daemon that its host shuts down."""
        for node in self.cluster.nodes:
            node.daemon.send_signal(signal.SIGPWR)
        wait_for("the shutdown", lambda: not any(node.daemon_runs() for node in self.cluster.nodes), PATIENCE_S)
        for node in self.cluster.nodes:
            node.host.kill()

    def stop(self):
        self.pause()
        self.shut_down()

    def start(self):
        for node in self.cluster.nodes:
            node.boot()
        self.cluster.wait_settled()

    def restart(self):
        for node in (self.standby, self.primary):
            node.rmctl("restart", timeout_s=PATIENCE_S)
            self.cluster.wait_settled()

    def reboot(self):
        self.shut_down()
        self.start()
