"""Helpers for scenarios that need hosts with a distribution's layout."""

import json
import os
import shutil
from pathlib import Path

from cluster import Cluster, server_major
from shell import Failure, run, wait_for, write_file

FILES = ("postgresql.conf", "pg_hba.conf", "pg_ident.conf")
ARCHIVE = """archive_mode = on
archive_command = 'test ! -f {archive}/%f && cp %p {archive}/%f.new && mv {archive}/%f.new {archive}/%f'
restore_command = 'cp {archive}/%f %p'
"""
PLACES = """data_directory = '{data}'
hba_file = '{etc}/pg_hba.conf'
ident_file = '{etc}/pg_ident.conf'
"""
SLOT_SYNC = """wal_level = logical
hot_standby_feedback = on
sync_replication_slots = on
"""
INCLUDE_MAJOR = 16         # the first that lets pg_hba.conf include files
SLOT_SYNC_MAJOR = 17       # the first whose standbys copy logical slots
MINE = "# of this host"
SURVEY_S = 45       # the daemon looks at the rights every 15 s
# rmctl init writes into /etc, /run and /var/lib. Here these belong to the host, and so do Debian's tools.
OWN_ROOT = """
for place in /etc /var/lib; do
    mkdir -p "root$place" "work$place"
    mount -t overlay overlay -o "lowerdir=$place,upperdir=$PWD/root$place,workdir=$PWD/work$place" "$place" || exit
done
mount -t tmpfs tmpfs /run && PATH=$PWD/tools:$PATH PGHOST=$PWD/sockets exec "$@"
"""
PATIENCE_S = 120


class DebianCluster(Cluster):
    """Servers whose postgresql.conf and pg_hba.conf are in a directory of their own on each host."""

    def __init__(self, place, *args, **kwargs):
        super().__init__(place, *args, **kwargs)
        self.archive = os.path.join(place.directory, "archive")
        os.mkdir(self.archive, 0o700)
        os.chown(self.archive, *place.owner)
        for node in self.data_nodes:
            node.settings.update(config_directory=node.host.mkdir("etc"), rejoin="clone")

    def start_plain(self, node):
        """As Debian starts it, with the files where Debian has them."""
        etc = node.host.path("etc")
        for name in FILES:
            shutil.move(os.path.join(node.data, name), os.path.join(etc, name))
        self.own_places(node)
        with open(os.path.join(etc, "postgresql.conf"), "a", encoding="utf-8") as file:
            file.write(ARCHIVE.format(archive=self.archive))
            file.write(SLOT_SYNC if server_major() >= SLOT_SYNC_MAJOR else "")
        if server_major() >= INCLUDE_MAJOR:
            self.include_rules(etc)
        node.pg_ctl("-w", "-l", node.host.path("log", "start.log"), "-o", f"-c config_file={etc}/postgresql.conf",
                    "start")

    def include_rules(self, etc):
        """Moves the rules into a file that pg_hba.conf includes by a relative name."""
        with open(os.path.join(etc, "pg_hba.conf"), encoding="utf-8") as file:
            write_file(os.path.join(etc, "rules.conf"), file.read(), 0o640, self.place.owner)
        write_file(os.path.join(etc, "pg_hba.conf"), "include rules.conf\n", 0o640, self.place.owner)

    def own_places(self, node):
        """Names the node's own directories in its postgresql.conf, instead of those of the host it was copied from."""
        path = node.host.path("etc", "postgresql.conf")
        with open(path, encoding="utf-8") as file:
            text = file.read().split(f"{MINE}\n")[-1]
        places = PLACES.format(data=node.data, etc=node.host.path("etc"))
        write_file(path, f"{places}{MINE}\n{text}", 0o644, self.place.owner)

    def join(self, node):
        """The operator puts the same configuration onto the new host first."""
        if node.is_data:
            etc = self.nodes[0].host.path("etc")
            for name in os.listdir(etc):
                shutil.copy2(os.path.join(etc, name), node.host.path("etc", name))
                os.chown(node.host.path("etc", name), *self.place.owner)
            self.own_places(node)
        return super().join(node)


def went_well(node, action):
    """How often an action of a node's daemon has ended well."""
    with open(node.host.path("daemon.log"), encoding="utf-8") as file:
        return sum(f' pg.done node={node.number} action="{action}" ' in line for line in file)


def lose_daemon(trial):
    """The server has WAL that no other node has, and is rewound."""
    trial.diverge()
    trial.failover()
    trial.fenced(trial.primary)


class FreshHosts(DebianCluster):
    """Hosts whose configuration is what the package has put there, or nothing at all."""

    def start_plain(self, node):
        """The address stands in a file of conf.d, with a setting that only the source has."""
        etc = node.host.path("etc")
        node.host.mkdir("etc/conf.d")
        write_file(os.path.join(etc, "conf.d", "site.conf"), f"listen_addresses = '{node.host.address}'\nwork_mem = 5MB\n",
                   0o640, self.place.owner)
        with open(os.path.join(node.data, "postgresql.conf"), "a", encoding="utf-8") as file:
            file.write("include_dir = 'conf.d'\n")
        super().start_plain(node)

    def join(self, node):
        return Cluster.join(self, node)  # nothing is copied by hand


def settings_of(node, *names):
    return [node.value(f"SHOW {name}") for name in names]


class Machine:
    """A host with its own /etc, /run and /var/lib. It sees the processes of others, so init always gets --pgdata."""

    def __init__(self, node):
        self.node, self.host, self.daemons = node, node.host, {}
        holder = self.host.start(["unshare", "--mount", "sh", "-c", OWN_ROOT, "sh", "sleep", "infinity"], "mounts.log",
                                 as_root=True)
        wait_for("the mounts", lambda: Path(f"/proc/{holder.pid}/comm").read_text("ascii") == "sleep\n", PATIENCE_S)
        self.enter = ["nsenter", f"--mount=/proc/{holder.pid}/ns/mnt"]
        user, group = node.cluster.place.owner
        self.as_owner = [*self.enter, f"--setuid={user}", f"--setgid={group}"]

    def rmctl(self, *words, status=0, or_status=None, variables=(), **more):
        """Runs it as root, and returns all that it prints."""
        command = [*self.enter, "env", *variables, self.node.cluster.program("rmctl"), *words]
        done = run(self.host.wrap(command, as_root=True), False, PATIENCE_S, env=self.host.environment(), **more)
        if done.returncode not in (status, or_status):
            raise Failure(f"rmctl {' '.join(words)} has ended with {done.returncode}: {done.stdout}{done.stderr}")
        return done.stdout + done.stderr

    def init(self, name, *words, **more):
        """Runs rmctl init with what this host cannot find out."""
        return self.rmctl("init", "--cluster", name, f"--node-id={self.node.number}", f"--node-name={self.node.name}",
                          "--address", self.host.address, *words, **more)

    def register(self, name, role):
        """Starts the daemon in the place of its unit."""
        config = "/etc/raftmgr/raftmgr.conf" if name == "default" else f"/etc/raftmgr/{name}/raftmgr.conf"
        self.daemons[name] = self.host.start([*self.as_owner, self.node.cluster.program("raftmgrd"), "-f", config],
                                             "daemon.log", as_root=True)
        # Either status shows that the daemon answers. An unregistered witness is only a note, so 25 ends with its start.
        wait_for("the daemon", lambda: self.rmctl("--cluster", name, "status", status=0, or_status=25), PATIENCE_S)
        self.rmctl("--cluster", name, role, "register")

    def rows(self, status=0):
        """Waits until rmctl clusters ends with this status."""
        text = wait_for("the clusters", lambda: self.rmctl("clusters", "--json", status=status), PATIENCE_S, 0.3)
        return {row["name"]: row for row in json.loads(text)["clusters"]}

    def reign(self, name):
        """What any election would change."""
        status = json.loads(self.rmctl("status", "--json", variables=[f"RAFTMGR_CLUSTER={name}"]))
        return status["primary"]["token"], status["primary"]["since"]
