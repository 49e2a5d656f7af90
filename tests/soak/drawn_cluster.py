"""The cluster that a case has drawn."""

import copy
import glob
import os
import shutil
import tempfile

import consumers
import draws
import lasting_faults
import parameters
import regions
from backups import new_archive
from cluster import REGISTER_S, Cluster, Node, bindir_of_major, bindirs
from disturbances import Disk, RunDirectories
from helpers.logical import FAILOVER_SLOTS_MAJOR, Subscription, wait_copies
from helpers.poolers import Pooler
from lived.certificates import Authority
from place import remove_shared_memory, shared_memory
from session import Session
from shell import run, wait_for, write_file

SCHEMA = """
CREATE EXTENSION amcheck;
CREATE TABLE bulk (id int PRIMARY KEY, turn int, filler text);
INSERT INTO bulk SELECT n, 0, md5(n::text) FROM generate_series(1, 3000) n;
CREATE INDEX ON bulk (turn);
CREATE TABLE kept AS SELECT n AS id, md5(n::text) AS filler FROM generate_series(1, 1000) n;
"""
# Several large clusters share the processors, and no judge of `week` measures an outage.
PATIENT = {"failure_timeout": "4s", "lease_ttl": "8s"}
DELAY = "1h"
SHORT_DELAY_S = 60  # the shortest one for which raftmgrd receives the WAL


class DrawnNode(Node):
    """Its tablespace has a path of its own, since all hosts share one file system."""

    def __init__(self, *args):
        super().__init__(*args)
        self.daemons = []   # all that were started
        self.disk = self.run_directories = self.limit = None    # for the disturbances that need them

    def start_daemon(self):
        super().start_daemon()
        self.daemons.append(self.daemon)

    @property
    def space(self):
        return self.host.path("space")

    def sql(self, query, database="repmgr", timeout_s=10):
        with Session(self, database, timeout_s) as session:
            return session.sql(query)

    def copies(self):
        """Data directories beside its own that raftmgr has not set aside for the operator."""
        found = [os.path.dirname(os.path.dirname(path)) for pattern in ("*", ".*", "*/*", "*/.*", ".*/*", "state/change/*")
                 for path in glob.glob(self.host.path(pattern, "global", "pg_control"))]
        return sorted(path for path in set(found) if path != self.data and ".old-" not in path)

    def processes(self, program):
        """The children of the postmaster by their title. PostgreSQL sets it also with update_process_title = off."""
        found = []
        for pid in self.postgres_pids():
            try:
                with open(f"/proc/{pid}/cmdline", encoding="utf-8", errors="replace") as file:
                    found += [pid] * (program in file.read().replace("\0", " ").split()[1:3])
            except OSError:
                continue
        return found


class DrawnCluster(Cluster):
    """templates: a directory in which cases share what initdb has made."""

    node_type = DrawnNode
    delayed = cascaded = None   # the nodes that have these settings now
    region = None               # its standby cluster
    down = None                 # the member that is off for a long time. It is not among `nodes` meanwhile

    def __init__(self, place, build, case, templates, debug=False):
        super().__init__(place, build, int(case["nodes"]) + (case["delayed"] == "yes"), int(case["witness"] == "yes"), debug,
                         durability=case["durability"], synchronous_count=case["synchronous_count"], fence_module=case["module"],
                         rejoin=case["rejoin"], **(PATIENT if case["week"] == "yes" else {}))
        self.case = case
        self.own_programs = os.path.join(build, "bin")
        if case["previous_release"] == "yes":
            self.install_programs(os.path.join(build, "previous"))
        self.untrusted = case["untrusted"] == "yes"
        self.major = int(case["major"])
        self.pg = bindir_of_major(self.major)
        self.template = os.path.join(templates, f"{self.major}-{case['segment_mb']}-{case['checksums']}")
        self.operators_conf = ""    # postgresql.conf as the operator's tool has it
        self.pooler = self.subscription = None
        self.majors = sorted(bindirs()) if case["change"] == "upgrade" else [self.major]    # that it may meet
        self.limits_s = {} if case["stall_timeout"] == "default" else {"stall_timeout": int(case["stall_timeout"][:-1])}
        whats = {step["what"] for step in draws.steps(case)}
        for node in self.data_nodes if whats & set(draws.ON_DISKS) else ():
            node.disk = Disk(node, with_state=case["state_on_disk"] == "yes")
        for node in self.nodes if "run-full" in whats else ():
            node.run_directories = RunDirectories(node)
        if case["lasting"] != "none":
            lasting_faults.prepare(self)
        self.archive = new_archive(self)
        if case["tablespace"] == "yes":
            for node in self.data_nodes:
                node.settings["tablespace_mapping"] = [f"{other.space}={node.space}" for other in self.data_nodes
                                                       if other is not node]

    def install_programs(self, directory):
        """Replaces the files as a package does. Processes that run keep the old ones."""
        for name in os.listdir(directory):
            if name.startswith(("raftmgr", "rmctl")):
                os.chmod(shutil.copy(os.path.join(directory, name), self.program("new")), 0o755)
                os.replace(self.program("new"), self.program(name))

    def lose(self, node):
        self.down, self.nodes = node, self.others(node)

    def regain(self):
        self.down, self.nodes = None, sorted([*self.nodes, self.down], key=lambda node: node.number)

    def node(self, key):
        return self.down if self.down and key in (self.down.number, self.down.name) else super().node(key)

    @property
    def has_short_delay(self):
        return self.case["settings"] in ("short-delay", "both")

    @property
    def data_nodes(self):
        """A delayed standby is left out, because it neither has the present rows nor can become the primary."""
        return [node for node in self.servers if node is not self.delayed]

    @property
    def servers(self):
        return super().data_nodes

    def settled(self, nodes=None):
        """A cascaded standby need not stream from the primary, and raftmgrd may receive the WAL of a delayed one."""
        super().settled(nodes or self.others(self.delayed, self.cascaded))
        if self.cascaded in self.nodes and self.cascaded is not (primary := self.primary()):
            status = self.status()
            self.check_member(next(member for member in status["members"] if member["node_id"] == self.cascaded.number),
                              primary, status["primary"]["timeline"])
        return True

    @property
    def has_module(self):
        """An adopted primary has clients, and gets the module only at its next start."""
        return super().has_module and self.case["adopted"] == "no"

    def initdb_options(self, _node):
        unchecked = ["--no-data-checksums"] if self.case["checksums"] == "no" and self.major >= 18 else []
        return [f"--wal-segsize={self.case['segment_mb']}", "--no-sync", *unchecked]

    def make_template(self, node):
        super().initdb(node, self.case["checksums"] == "yes")
        node.sql(SCHEMA, database="app")
        node.sql("VACUUM (FREEZE, ANALYZE) kept", database="app")   # no WAL touches it afterwards
        node.sql("".join(f"ALTER ROLE {role} SET {name} = '{value}';" for name, value in parameters.NOT_FOR_CLIENTS.items()
                         if self.major >= parameters.DRAWN[name][0] for role in ("postgres", "writer")))
        node.pg_ctl("-m", "fast", "stop")
        with tempfile.TemporaryDirectory(dir=os.path.dirname(self.template)) as new:
            run(["cp", "-a", node.data, new])
            run(["mv", "-T", os.path.join(new, "data"), self.template], check=False)    # another case may have been first
        shutil.rmtree(node.data)

    def initdb(self, node, checksums=True):
        if not os.path.exists(self.template):
            self.make_template(node)
        run(["cp", "-a", self.template, node.data])
        self.write_operators_conf(node)
        self.archive.before_first_start(node)
        self.start_plain(node)
        if self.case["tablespace"] == "yes":
            node.sql(f"CREATE TABLESPACE space LOCATION '{node.host.mkdir('space', 0o700)}'")
            node.sql("ALTER TABLE live_rows SET TABLESPACE space; ALTER TABLE bulk SET TABLESPACE space", database="app")

    def write_operators_conf(self, node):
        settings = {"max_prepared_transactions": "10", **self.archive.settings(), **consumers.settings(self.case),
                    **{name[3:]: value for name, value in self.case.items() if name.startswith("pg.") and value != "default"}}
        if settings.get("ssl") == "on":
            for name, content in zip(("server.key", "server.crt"), Authority(self.place).issue(node.host.address)):
                write_file(os.path.join(node.data, name), content, 0o600, self.place.owner)
        with open(os.path.join(node.data, "postgresql.conf"), "r+", encoding="utf-8") as file:
            self.operators_conf = file.read()
            added = "".join(f"{name} = '{value}'\n" for name, value in settings.items())
            file.write(added)
            self.operators_conf += added

    def begin(self, first):
        if self.case["adopted"] == "yes":
            with Session(first, name="client"):
                return super().begin(first)
        said = super().begin(first)
        if not first.value("SHOW config_file").endswith("raftmgr.start.conf"):
            first.rmctl("restart", timeout_s=REGISTER_S)
        return said

    def subscribe(self):
        converts = self.has_module and self.case["previous_release"] == "no"
        return Subscription(self, self.template, self.major >= FAILOVER_SLOTS_MAJOR and not converts)

    def accept_losses(self):
        """The bystanders have unlogged rows, and some cases have plain slots. The judges still demand a warning of each loss."""
        self.primary().rmctl("config", "set", "accepted_losses", "unlogged,slots")

    def found(self):
        super().found()
        if self.case["previous_release"] == "no":
            self.accept_losses()
        for number, node in enumerate(self.nodes, 1):
            if any(link := [float(self.case[f"link{number}.{name}"]) for name in ("delay_ms", "loss_percent", "mbit")]):
                node.host.move_away(*link)
        primary = self.primary()
        if self.limits_s:
            self.config_set("stall_timeout", self.case["stall_timeout"])
        if self.case["slot"] == "physical":
            primary.sql("SELECT pg_create_physical_replication_slot('other', true)")
        elif self.case["slot"] == "logical":
            failover = ", failover => true" if self.major >= FAILOVER_SLOTS_MAJOR else ""
            primary.sql(f"SELECT pg_create_logical_replication_slot('other', 'pgoutput'{failover})", database="app")
        elif self.case["slot"] == "subscriber":
            self.subscription = self.subscribe()
            wait_copies(self)
        self.archive.begin(primary)
        if self.case["pooler"] == "yes":
            self.pooler = Pooler(self)
        if self.case["standby_cluster"] == "yes":
            self.found_region()
        if self.case["cascaded"] == "yes":
            self.cascaded = self.node("n3")
            primary.rmctl("member", "set", "n3", "upstream_node_id", "2")
        if self.case["delayed"] == "yes":
            self.delayed = self.servers[-1]
            delay = f"{SHORT_DELAY_S // 60}min" if self.has_short_delay else DELAY
            primary.rmctl("member", "set", self.delayed.name, "recovery_min_apply_delay", delay)
            wait_for("the delay", lambda: self.delayed.value("SHOW recovery_min_apply_delay") == delay, REGISTER_S, 0.2)

    def found_region(self):
        """Creates a standby cluster of one node, which is enough for a planned switch."""
        def clone(node):
            if self.case["tablespace"] == "yes":
                node.configure(tablespace_mapping=[f"{other.space}={node.space}" for other in self.servers])
            regions.clone(node)
        source = copy.copy(self)
        source.settings = {**self.settings, "durability": "async"}
        source.delayed = source.cascaded = None
        source.nodes = self.others(self.delayed)
        self.region = regions.standby_cluster(source, 1, 0, copy_data=clone)

    def retire_region(self):
        """Removes the standby cluster's host, and drops its slot as the guide says."""
        self.place.remove(self.region.nodes[0].host)
        self.region = None
        self.primary().sql("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots"
                           " WHERE slot_name ^@ 'rmctl_follower_'")

    def lose_all_data(self):
        """The hosts boot without their data directories and tablespaces."""
        for node in self.data_nodes:
            node.host.freeze()
        shared = {each for node in self.data_nodes for pid in node.host.pids() for each in shared_memory(pid)}
        for node in self.data_nodes:
            node.host.kill()
        remove_shared_memory(shared)
        for node in self.data_nodes:
            for path in (node.data, *glob.glob(os.path.join(node.space, "*"))):
                shutil.rmtree(path)
            node.boot()
