"""The move from Patroni and back, by the steps by hand of docs/reference/patroni.md, under a writer."""

import contextlib
import json
import os
import shlex
import signal
from pathlib import Path

import manual
from acks import Load, acknowledged, lost_rows, outcomes, stored_ids
from cgroups import Cgroup
from checks import expect, hold
from cluster import Cluster, Node, server_major
from helpers.hosts import Machine
from patroni_region import SOURCE
from place import send
from shell import now_us, read_file, run, wait_for, write_file
from trial import scenario, variant

PATRONI = "/usr/bin/patroni"
CONFIG = "/etc/raftmgr/raftmgr.conf"
CHECKOUT = Path(__file__).resolve().parents[3]
WAIT_S = 90
APPLICATION = ("CREATE ROLE writer LOGIN", "CREATE DATABASE app OWNER writer")
TABLE = ("CREATE TABLE live_rows (id bigint PRIMARY KEY, sent_us bigint NOT NULL, host text NOT NULL);"
         " GRANT ALL ON live_rows TO writer")


class PatroniNode(Node):
    """A host with its own /etc and /run, on which rmctl init makes the configuration."""

    def __init__(self, cluster, number, _name, kind):
        super().__init__(cluster, number, f"db{number}", kind)
        self.machine = Machine(self)
        self.mounts = self.host.children[-1].pid
        self.patroni = None
        if SOURCE:
            self.host.variables["PYTHONPATH"] = SOURCE
        for directory, mode in (("/var/lib/raftmgr", 0o700), ("/run/raftmgr", 0o711)):  # as the package makes them
            os.makedirs(self.inside(directory), mode, exist_ok=True)
            os.chown(self.inside(directory), *cluster.place.owner)
        os.rmdir(self.host.path("run"))
        os.symlink(self.inside("/run/raftmgr"), self.host.path("run"))

    def inside(self, path):
        return f"/proc/{self.mounts}/root{path}"

    def start_daemon(self):
        self.daemon = self.host.start([*self.machine.as_owner, self.cluster.program("raftmgrd"), "-f", CONFIG], "daemon.log",
                                      as_root=True)
        self.cluster.wait_control(self)

    def status_text(self):
        return json.dumps(self.status())

    def crash(self):
        """Kills all that runs on the host, but keeps its mounts."""
        self.host.freeze()
        pids = [pid for pid in self.host.pids() if pid != self.mounts]
        for pid in pids:
            send(pid, signal.SIGKILL)
        self.host.thaw()
        self.host.wait_dead(pids)

    def patroni_settings(self):
        """The watchdog is off, because it would reset the machine that runs the test."""
        address = self.host.address
        rules = ["local all all trust", "host all writer samenet trust", "host all postgres samenet scram-sha-256",
                 "host replication replicator samenet scram-sha-256"]
        parameters = {"shared_buffers": "32MB", "unix_socket_directories": self.host.path("sockets")}
        return {
            "scope": self.cluster.scope, "name": self.name, "watchdog": {"mode": "off"},
            "etcd3": {"hosts": [f"{self.cluster.witnesses[0].host.address}:2379"]},
            "restapi": {"listen": f"{address}:8008", "connect_address": f"{address}:8008"},
            "bootstrap": {"initdb": ["no-sync", {"encoding": "UTF8"}],
                          "dcs": {**self.cluster.mode, "loop_wait": 2, "postgresql": {
                              "use_pg_rewind": True, "pg_hba": rules, "parameters": {"max_connections": 70, "work_mem": "5MB"}}}},
            "postgresql": {"listen": f"{address}:5432", "connect_address": f"{address}:5432", "data_dir": self.data,
                           "bin_dir": self.cluster.pg, "pgpass": self.host.path("pgpass"), "parameters": parameters,
                           "basebackup": {"checkpoint": "fast"},
                           "authentication": {"superuser": {"username": "postgres", "password": "super"},
                                              "replication": {"username": "replicator", "password": "copy"}}}}

    def hba_file(self):
        return Path(self.data, "pg_hba.conf")

    def start_patroni(self):
        self.patroni = self.host.start([*self.machine.as_owner, PATRONI, self.host.path("patroni.yml")], "patroni.log",
                                       as_root=True)

    def patroni_roles(self):
        """The roles of the running members, as this node's Patroni sees them."""
        answer = self.host.run(["curl", "-sSf", "-m", "5", f"http://{self.host.address}:8008/cluster"]).stdout
        return {row["name"]: row["role"] for row in json.loads(answer)["members"] if row["state"] in ("running", "streaming")}


class DebianNode(PatroniNode):
    """Patroni as pg_createconfig_patroni sets it up: Debian's tools know the server, and its files are in /etc."""

    def __init__(self, cluster, number, name, kind):
        super().__init__(cluster, number, name, kind)
        self.config_directory = f"/etc/postgresql/{cluster.scope.replace('-', '/')}"
        for directory in ("/etc/postgresql", "/var/log/postgresql", "/run/postgresql"):
            os.makedirs(self.inside(directory), exist_ok=True)
            run([*self.machine.enter, "mount", "-t", "tmpfs", "-o", f"uid={cluster.place.owner[0]},mode=755", "tmpfs", directory])

    def patroni_settings(self):
        settings = super().patroni_settings()
        settings["bootstrap"].update(method="debian", debian={"command": "/usr/share/patroni/pg_createcluster_patroni"})
        settings["postgresql"].update(config_dir=self.config_directory, use_unix_socket=True, create_replica_methods=["debian"],
                                      debian={"command": "/usr/share/patroni/pg_clonecluster_patroni"})
        return settings

    def hba_file(self):
        return Path(self.inside(self.config_directory), "pg_hba.conf")


class PatroniCluster(Cluster):
    """Patroni creates its servers."""

    node_type = PatroniNode
    scope = "shop"
    invitation = None
    mode = {"synchronous_mode": True}

    def found(self):
        first, second, third = (self.node(number) for number in (1, 2, 3))
        url = f"http://{third.host.address}:2379"
        third.host.start(["etcd", "--data-dir", third.host.path("etcd"), "--listen-client-urls", url,
                          "--advertise-client-urls", url], "etcd.log")
        wait_for("etcd", lambda: "not_decided" not in third.host.run(["curl", "-sSf", f"{url}/version"]).stdout, WAIT_S, 0.3)
        for node in self.data_nodes:
            write_file(node.host.path("patroni.yml"), json.dumps(node.patroni_settings()))  # JSON is valid YAML
            node.start_patroni()
            wait_for("a leader", lambda: first.patroni_roles().get(first.name) == "leader", WAIT_S, 0.5)
        for statement in APPLICATION:
            first.sql(statement, database="postgres")
        first.sql(TABLE, database="app")
        # Debian's script for a clone waits for a spread checkpoint.
        wait_for("the clone", lambda: first.sql("CHECKPOINT", "postgres") or second.name in first.patroni_roles(), WAIT_S, 1)
        self.wait_patroni(first, second)

    def wait_patroni(self, leader, standby):
        role = "sync_standby" if self.mode else "replica"
        wait_for(f"{leader.name} to lead Patroni's cluster, with a {role}",
                 lambda: leader.patroni_roles() == {leader.name: "leader", standby.name: role}, WAIT_S, 0.5)

    def follow(self, block):
        """Runs commands of the manual. The test has no systemd, and its hosts have neither names nor the usual paths."""
        for name, command in block:
            node = self.node(name)
            places = {"/etc/patroni/config.yml": node.host.path("patroni.yml"), "/var/lib/postgresql/patroni": node.data,
                      "shop": self.scope}
            words = shlex.split(manual.with_places(command, places))
            if command == "systemctl mask --now patroni":
                node.patroni.terminate()    # its unit has KillMode=process
                node.patroni.wait(WAIT_S)
            elif command == "systemctl unmask patroni && systemctl start patroni":
                node.start_patroni()
                wait_for("Patroni to find its server", lambda node=node: node.name in node.patroni_roles(), WAIT_S, 0.5)
            elif command == "systemctl enable --now raftmgrd":
                node.start_daemon()
            elif words[0] == "runuser":
                node.host.run(["env", f"PGHOST={node.host.path('sockets')}", *words[4:]], timeout_s=WAIT_S)
            else:
                self.follow_rmctl(node, words[1:])

    def follow_rmctl(self, node, words):
        if words[0] == "init":
            names = [] if node.is_data else ["--node-name", node.name]
            node.machine.rmctl(*words, *names, f"--node-id={node.number}", "--address", node.host.address, input=self.invitation)
            node.start_daemon()
        elif words[:2] == ["member", "invite"]:
            self.invitation = node.machine.rmctl(*words, "--quiet")
        elif words == ["detach"]:   # the test stops the daemon, in place of systemd
            expect(node.machine.rmctl(*words, status=5), "raftmgrd still runs")
            node.stop_daemon()
            node.machine.rmctl(*words)
        elif words == ["status"]:
            wait_for("status to find no problem", lambda: node.machine.rmctl(*words), WAIT_S, 1)
        else:
            node.machine.rmctl(*words)


class DebianCluster(PatroniCluster):
    """Debian's tools create its servers."""

    node_type = DebianNode

    @property
    def scope(self):
        return f"{server_major()}-shop"


class DefaultCluster(PatroniCluster):
    """Nobody has thought about synchronous_mode."""

    mode = {}


def prepare_replica(first, second, lines, rule):
    """Copies /etc/raftmgr, and edits raftmgr.conf and pg_hba.conf."""
    run(["cp", "-a", first.inside("/etc/raftmgr/."), second.inside("/etc/raftmgr")])
    places = {"db1:": f"{first.host.address}:", "db2:": f"{second.host.address}:", "host=db2": f"host={second.host.address}",
              first.data: second.data}
    config, hba = Path(second.inside(CONFIG)), second.hba_file()
    changed = tuple(line.split()[0] for _, line in lines)
    kept = [line for line in config.read_text("utf-8").splitlines() if not line.startswith(changed)]
    config.write_text(manual.with_places("\n".join([*kept, *(line for _, line in lines), ""]), places), "utf-8")
    hba.write_text(f"{rule[0][1]}\n{hba.read_text('utf-8')}", "utf-8")


def migrate(cluster, load, steps):
    """Steps 1 to 5 restart no server, and fail no transaction."""
    first, second, _ = cluster.nodes
    stop, create, lines, rule, *rest = steps
    servers, begun_us = [node.postmaster() for node in cluster.data_nodes], now_us()
    cluster.follow(stop + create)
    prepare_replica(first, second, lines, rule)
    for block in rest:
        cluster.follow(block)
    cluster.wait_settled()
    hold("the servers have kept running", servers == [node.postmaster() for node in cluster.data_nodes])
    found = outcomes([row for row in load.rows() if row.sent_us > begun_us])
    hold(f"no transaction has failed: {found}", set(found) == {"ok"})
    hold("postgresql.conf is not overridden", not first.host.count_in("max_connections", "data", "postgresql.auto.conf"))
    slots = first.sql("SELECT slot_name FROM pg_replication_slots WHERE slot_name !~ '^raftmgr_'")
    hold(f"only raftmgr's slots are left: {slots}", slots == [["repmgr_slot_2"]])
    first.host.run(["curl", "-sSf", f"http://{first.host.address}:8008/primary"])


def go_back(cluster, load, steps):
    """Patroni takes over from raftmgr, and its own switchover works."""
    primary = cluster.primary()
    standby = cluster.others(primary)[0]
    cluster.claim_tested = True
    cluster.follow(steps)
    cluster.wait_patroni(primary, standby)
    primary.host.run(["patronictl", "-c", primary.host.path("patroni.yml"), "switchover", "--force", "--candidate", standby.name],
                     timeout_s=WAIT_S)
    cluster.wait_patroni(standby, primary)
    load.main.wait_acks(10, now_us(), WAIT_S)
    load.stop()
    hold("Patroni has all rows", {row.id for row in acknowledged(load.rows())} <= stored_ids(standby, load.writers))


# Debian's tools know only the servers that its packages have installed.
@variant("from-patroni-debian", "with the layout of pg_createconfig_patroni", {"kind": DebianCluster},
         program=PATRONI + " /usr/lib/postgresql/{major}/bin/initdb")
@scenario(durability=(), root=True, program=PATRONI, bare="Patroni creates the servers")
def from_patroni(stage, _note, kind=PatroniCluster):
    """the manual's steps move a cluster of Patroni to raftmgr and back, with a switchover and a failover in between"""
    cluster = stage.new_cluster(kind=kind)
    first, second, _ = cluster.nodes
    *steps, restart, back = manual.steps("The steps by hand", "reference/patroni.md")
    cluster.found()
    load = Load(cluster, 0, pinned=False, pause_ms=20, limit_ms=10000)
    load.main.wait_acks(10, now_us(), WAIT_S)
    migrate(cluster, load, steps)

    cluster.follow(restart)
    hold("the restart includes a switchover", cluster.wait_settled() is second)
    for node in cluster.data_nodes:
        kept = [node.value(f"SHOW {name}") for name in ("max_connections", "work_mem", "listen_addresses")]
        hold(f"{node.name} has Patroni's settings: {kept}", kept == ["70", "5MB", node.host.address] and node.runs_module())
    second.crash()
    cluster.wait_primary(not_node=second, deadline_s=WAIT_S)
    load.main.wait_acks(10, now_us(), WAIT_S)
    second.start_daemon()
    cluster.wait_settled()
    first.machine.rmctl("switchover", second.name)
    cluster.wait_settled()
    load.stop()
    hold("no row is lost", not lost_rows(cluster, load))
    go_back(cluster, Load(cluster, 1, pinned=False, pause_ms=20, limit_ms=10000), back)


@contextlib.contextmanager
def as_service(node):
    """Makes the node's Patroni look like the main process of a unit. Yields the variables that rmctl needs for that."""
    group, tools = Cgroup("patroni.service", node.host.cgroup), node.host.mkdir("service")
    write_file(f"{tools}/systemctl",
               f'#!/bin/sh\n[ "$1 $3" != "show patroni.service" ] || echo MainPID={node.patroni.pid}\n', 0o755)
    Path(group.path, "cgroup.procs").write_text(str(node.patroni.pid), "ascii")
    try:
        yield [f"PATH={tools}:{os.environ['PATH']}"]
    finally:
        for pid in group.pids():
            Path(node.host.groups["programs"].path, "cgroup.procs").write_text(str(pid), "ascii")
        group.remove()


def plan_move(leader):
    """Without raftmgrd's unit, the check ends with a refusal. The report is complete nevertheless."""
    with as_service(leader) as variables:
        said = leader.machine.rmctl("migrate", "--dry-run", "--json", leader.host.path("patroni.yml"), or_status=1,
                                    variables=variables)
    expect(said, '"raftmgr_conf"')
    return json.JSONDecoder().raw_decode(said)[0]


@scenario(durability=(), root=True, program=PATRONI, bare="Patroni creates the servers")
def patroni_durability(stage, _note):
    """the move plans synchronous commits and names their cost, unless the operator has turned synchronous_mode off"""
    cluster = stage.new_cluster(kind=DefaultCluster)
    cluster.claim_tested = True
    cluster.found()
    leader = cluster.nodes[0]
    file = leader.host.path("patroni.yml")

    def plan():
        report = plan_move(leader)
        return report["raftmgr_conf"]["durability"], " ".join(report["effects"])

    durability, effects = plan()
    hold(f"Patroni's default gives quorum, not {durability}", durability == "quorum")
    expect(effects, "Each takes longer", "patronictl edit-config -s synchronous_mode=false")
    leader.host.run(["patronictl", "-c", file, "edit-config", "--force", "-s", "synchronous_mode=false"])
    wait_for("the operator's choice to count", lambda: plan()[0] == "async", WAIT_S, 1)
    expect(plan()[1], "A failover can lose the last ones")


class SiteNode(PatroniNode):
    """It has a site of its own, and a restore_command that hangs while the host has the file "hang"."""

    def patroni_settings(self):
        settings = super().patroni_settings()
        hang = self.host.path("hang")
        settings["postgresql"].update(rewind=["progress"], recovery_conf={
            "restore_command": f"while [ -e {hang} ]; do touch {hang}.log; sleep 0.2; done; false"})
        return {**settings, "site": f"site{self.number}"}


class SiteCluster(PatroniCluster):
    """It has the keys that Patroni 5.0 has brought."""

    node_type = SiteNode
    mode = {"synchronous_mode": True, "synchronous_cross_site": "remote_only",
            "primary_race_backoff": 0, "manage_synchronized_standby_slots": True}


def ask_patroni(node):
    """Returns what rmctl learns from Patroni."""
    request = {"program": PATRONI, "file": node.host.path("patroni.yml"), "store": False, "roles": True}
    script = read_file(CHECKOUT / "src/cli/patroni/ask.py")
    return json.loads(node.host.run(["/usr/bin/python3", "-c", script, json.dumps(request)], timeout_s=WAIT_S).stdout)


def record_move(leader):
    """Gives the leader the record of a move that waits for the replicas."""
    record = json.loads(read_file(CHECKOUT / "tests/golden/patroni/record-0.8.0.json"))
    record.update(step="invite", name=leader.name, file=leader.host.path("patroni.yml"), data_directory=leader.data,
                  config_directory=leader.data, hba_file=str(leader.hba_file()), bindir=leader.cluster.pg, environment=[])
    for member in record["plan"]["members"]:
        address = leader.cluster.node(member["name"]).host.address
        member.update(host=address, api_url=f"http://{address}:8008/patroni")
    os.makedirs(leader.inside("/etc/raftmgr.patroni"))
    write_file(leader.inside("/etc/raftmgr.patroni/default.json"), json.dumps(record))


def repeat_move(leader):
    """Returns what the repeated command says. Without systemd, it cannot really start the server."""
    with as_service(leader) as variables:
        write_file(leader.host.path("service", "systemd-run"), "#!/bin/sh\nexit 1\n", 0o755)
        return leader.machine.rmctl("migrate", "--timeout=1", leader.host.path("patroni.yml"), status=1, or_status=5,
                                    variables=variables)


@scenario(durability=(), root=True, long=True, program=PATRONI, bare="Patroni creates the servers")
def patroni_five(stage, note):
    """the move carries sites over, knows what Patroni writes, and starts no primary during a promotion that hangs"""
    if not SOURCE:
        note("left out: PATRONI_SOURCE must name the source of Patroni 5")
        return
    cluster = stage.new_cluster(kind=SiteCluster)
    cluster.claim_tested = True
    cluster.found()
    first, second = cluster.data_nodes
    report = plan_move(first)
    config = report["raftmgr_conf"]
    hold(f"commits keep crossing sites: {config}", (config["location"], config["synchronous_locations"]) == ("site1", "other"))
    hold(f"each key is known: {report['settings']}", not any("does not know" in row["text"] for row in report["settings"]))
    written = {line.split()[0] for line in read_file(f"{first.data}/postgresql.conf").splitlines() if " = " in line}
    unknown = {name for name in written - set(ask_patroni(first)["next"]["parameters"]) if not name.startswith("synchron")}
    hold(f"the way back knows each parameter that Patroni writes, also {unknown}", not unknown)

    control = ["patronictl", "-c", second.host.path("patroni.yml")]
    second.host.run([*control, "edit-config", "--force", "-s", "synchronous_mode=false"])
    second.host.run([*control, "pause", "--wait"], timeout_s=WAIT_S)
    record_move(first)
    first.pg_ctl("stop", "-m", "immediate")
    wait_for("Patroni to give the lock up", lambda: not ask_patroni(first)["kept_lead"], WAIT_S, 0.5)
    expect(repeat_move(first), "starting PostgreSQL as a primary")

    write_file(second.host.path("hang"), "")
    wait_for("the replica to hang", lambda: os.path.exists(second.host.path("hang.log")), WAIT_S, 0.2)
    second.host.start([*control, "failover", "--force", "--candidate", second.name], "failover.log")
    wait_for("the promotion to begin", lambda: second.host.count_in("server promoting", "patroni.log"), WAIT_S, 0.2)
    hold("the primary is not started", "starting PostgreSQL" not in repeat_move(first))
    wait_for("Patroni to forget the promotion", lambda: not ask_patroni(first)["promoted"], WAIT_S, 0.5)
    expect(repeat_move(first), "may be in the middle of a promotion")
    os.unlink(second.host.path("hang"))
    wait_for("the promotion to end", lambda: not second.in_recovery("postgres"), WAIT_S, 0.2)
