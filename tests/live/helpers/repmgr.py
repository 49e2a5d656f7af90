"""Helpers for scenarios that use repmgr, or migrate from it."""

import os
import shutil

from checks import expect
from cluster import Cluster, repmgr_client
from helpers.hosts import FILES, DebianCluster
from shell import Failure, wait_for, write_file

REPMGR_CONF = """node_id={number}
node_name='{name}'
conninfo='{conninfo}'
data_directory='{data}'
pg_bindir='{pg}'
passfile='{passfile}'
failover=automatic
promote_command='{pg}/repmgr standby promote -f {conf} && {script}'
follow_command='{pg}/repmgr standby follow -f {conf} --upstream-node-id=%n'
reconnect_attempts=3
reconnect_interval=2
event_notifications='standby_promote,repmgrd_start'
repmgrd_service_start_command='sudo systemctl start repmgrd'
"""
SLOTS = "use_replication_slots=true\n"  # several standbys need them on the way back
FORWARD_S = 60


class Hosts(DebianCluster):
    """Debian's layout, which repmgr.conf does not describe."""

    superuser = True    # repmgr makes its extension

    def start_plain(self, node):
        """repmgr clones only the data directory: the operator copies the configuration."""
        if not node.is_data:
            Cluster.start_plain(self, node)
            return
        for name in FILES:
            if not os.path.exists(os.path.join(node.data, name)):
                shutil.copy2(self.nodes[0].host.path("etc", name), node.data)
                os.chown(os.path.join(node.data, name), *self.place.owner)
        super().start_plain(node)


class Old:
    """The repmgr cluster on the hosts of a raftmgr cluster that does not exist yet."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.daemons = {}
        slots = SLOTS if len(cluster.data_nodes) > 2 else ""
        for node in cluster.nodes:
            write_file(node.host.path("passfile"), f"*:*:*:repmgr:{cluster.password}\n", 0o600, cluster.place.owner)
            node.write_local_conf("shared_preload_libraries = 'repmgr'\n")
            write_file(self.conf(node), REPMGR_CONF.format(
                number=node.number, name=node.name, conninfo=node.conninfo, data=node.data, pg=cluster.pg,
                passfile=node.host.path("passfile"), conf=self.conf(node), script="/bin/true") + slots,
                0o644, cluster.place.owner)

    @staticmethod
    def conf(node):
        return node.host.path("repmgr.conf")

    def repmgr(self, node, *words, check=True):
        return node.host.run(["env", f"PGPASSFILE={node.host.path('passfile')}",
                              os.path.join(self.cluster.pg, "repmgr"), "-f", self.conf(node), *words], check)

    def connection(self, node):
        return ["-h", node.host.address, "-p", str(node.pg_port), "-U", "repmgr", "-d", "repmgr"]

    def start_daemon(self, node):
        self.daemons[node] = node.host.start(
            ["env", f"PGPASSFILE={node.host.path('passfile')}", os.path.join(self.cluster.pg, "repmgrd"), "-f",
             self.conf(node), "--daemonize=false", "--no-pid-file"], "repmgrd.log")
        wait_for(f"repmgrd of {node.name}", lambda: self.runs(node), FORWARD_S)

    @staticmethod
    def runs(node):
        return node.value("SELECT repmgr.repmgrd_is_running()") == "t"

    def found(self):
        """repmgr's quick start, with a repmgrd on each host."""
        first = self.cluster.nodes[0]
        self.cluster.initdb(first)
        self.repmgr(first, "primary", "register")
        for node in self.cluster.nodes[1:]:
            if node.is_data:
                self.repmgr(node, *self.connection(first), "standby", "clone", "-c")
                self.cluster.start_plain(node)
                wait_for(f"{node.name} to stream", lambda name=node.name: first.sql(
                    f"SELECT 1 FROM pg_stat_replication WHERE application_name = '{name}' AND state = 'streaming'"), 30)
                self.repmgr(node, "standby", "register")
            else:
                self.cluster.initdb(node)
                self.repmgr(node, *self.connection(first), "witness", "register")
        for node in self.cluster.nodes:
            self.start_daemon(node)


def migrate(node, *words, check=True, **kwargs):
    """Runs rmctl migrate; returns what it says, in one line."""
    done = node.host.run(["env", f"PGPASSFILE={node.host.path('passfile')}", node.cluster.program("rmctl"), "-f",
                          node.conf, "migrate", *words, Old.conf(node)], check, **kwargs)
    return " ".join(done.stderr.split())


def move(node):
    """The two runs on one node, with the start of raftmgrd between them. Returns what the second one says."""
    first = node.number == 1
    start = node.host.path("etc", "start.conf")
    if node.is_data:
        write_file(start, "auto\n", 0o644, node.cluster.place.owner)
    expect(migrate(node, "--dry-run"), "prerequisites for moving this node to raftmgr are met", "would stop repmgrd",
           "commits will wait for a standby" if first else "", f"would write \"manual\" into '{start}'" if node.is_data else "")
    if os.path.exists(node.conf):
        raise Failure("--dry-run wrote the configuration")
    expect(migrate(node), "promote_command", "set post_promote", "is written", "start raftmgrd",
           'no event "repmgrd_start"')
    with open(node.conf, "a", encoding="utf-8") as file:
        file.write(f"state_directory = '{node.host.path('state')}'\nruntime_directory = '{node.host.path('run')}'\n"
                   f"post_promote = 'echo $RAFTMGR_NAME $RAFTMGR_OLD_NAME >>{node.host.path('promoted')}'\n")
    node.start_daemon()
    node.cluster.wait_control(node)
    said = migrate(node)
    if "this standby streams from" in said:
        raise Failure(f"{node.name} streams from the primary, and rmctl warns of a cascade: {said}")
    expect(said, "repmgrd is stopped", "paused on all nodes" if first else "successfully registered",
           "how to return to repmgr" if node.is_data else "a witness of raftmgr has no PostgreSQL",
           "do not remove the packages" if node.is_data else "", "does not pause failover" if node.is_data else "",
           'the tables of the installed "repmgr" extension are used' if first else "")
    shown = node.host.run([node.cluster.program("rmctl"), "-f", Old.conf(node), "cluster", "show"], check=False)
    expect(shown.stdout, node.name)  # scripts go on naming repmgr.conf
    if node.is_data:
        with open(start, encoding="utf-8") as file:
            expect(file.read(), "manual")  # the system does not start PostgreSQL at a boot
    expect(migrate(node), "has moved already")
    return said


def begin(stage, witnesses, data=2):
    """A running repmgr cluster."""
    cluster = stage.new_cluster(data=data, witnesses=witnesses, kind=Hosts)
    old = Old(cluster)
    old.found()
    return cluster, old


def client(node, *words, conf=None):
    """Runs repmgr's client on the node's host, with the node's raftmgr.conf or another file."""
    return node.host.run(["env", f"PGPASSFILE={node.host.path('passfile')}", repmgr_client(), "-f", conf or node.conf,
                          *words], check=False, timeout_s=30)
