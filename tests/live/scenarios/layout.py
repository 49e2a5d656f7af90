"""Debian's layout: configuration outside the data directory, as pg_createcluster makes it, and an archive."""

import os
import shutil

from cluster import Cluster, server_major
from shell import Failure, now_us, wait_for, write_file
from trial import Trial, scenario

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


def in_the_data_directory(node):
    """Holds that nothing has put configuration where it would be taken for the server's."""
    left = [name for name in FILES if os.path.exists(os.path.join(node.data, name))]
    if left:
        raise Failure(f"{node.name} has {left} in its data directory")


def one_trial(cluster, note, what, next_failure=False):
    """A trial of its own on the same cluster; returns the node that was primary."""
    trial = Trial(cluster, "quorum", note)
    try:
        what(trial)
        trial.finish(next_failure)
    finally:
        trial.stop()
    for node in cluster.data_nodes:
        in_the_data_directory(node)
    return trial.primary


def lose_daemon(trial):
    """The server has WAL that no other node has, and is rewound."""
    trial.diverge()
    trial.failover()
    trial.fenced(trial.primary)


def lose_everything(trial):
    """All hosts at once, the standby's boots late: the primary starts in its place, at first for raftmgrd alone."""
    trial.fault(now_us())
    for node in trial.cluster.nodes:
        node.host.kill()
    for node in [trial.primary] + trial.cluster.witnesses:
        node.boot()
    wait_for("the start in place", lambda: went_well(trial.primary, "start in place"), 30)
    trial.heal()
    trial.writes_again(deadline_s=60)


def lose_data(trial):
    """The standby's data directory is lost, its configuration is not."""
    standby = trial.standbys[0]
    trial.fault(standby.host.kill())
    shutil.rmtree(standby.data)
    standby.boot()
    wait_for("the clone", lambda: went_well(standby, "clone"), 60)


def logical_slot(primary, standby):
    """A standby copies the primary's logical slots, over primary_conninfo."""
    primary.sql("SELECT pg_create_logical_replication_slot('app', 'pgoutput', false, false, true)", database="app")

    def copied():
        primary.sql("SELECT pg_replication_slot_advance('app', pg_current_wal_lsn())", database="app")
        return standby.sql("SELECT 1 FROM pg_replication_slots WHERE slot_name = 'app' AND synced AND NOT temporary")
    wait_for("the standby to copy the logical slot", copied, 60, 0.2)


@scenario(durability=(), bare="its configuration lies where Debian puts it")
def debian_layout(stage, note):
    """configuration outside the data directories, and an archive: clone, switchover, rewind, start in place, clone"""
    cluster = stage.new_cluster(kind=DebianCluster)
    cluster.found()
    first, second = cluster.data_nodes
    if server_major() >= SLOT_SYNC_MAJOR:
        logical_slot(first, second)
    second.rmctl("propose-switchover", "--to", second.name, timeout_s=90)
    cluster.wait_settled()
    rewound = one_trial(cluster, note, lose_daemon)
    if not went_well(rewound, "rewind"):
        raise Failure(f"{rewound.name} came back without the rewind that was to be tried")
    one_trial(cluster, note, lose_everything)
    one_trial(cluster, note, lose_data, next_failure=True)


STOCK = "# as the package has made it\n"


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


def refuse_a_long_file(cluster, node, source):
    """A file that is too long is named, and never cut off."""
    path = source.host.path("etc", "conf.d", "long.conf")
    write_file(path, "# long\n" * 700_000, 0o640, cluster.place.owner)
    refused = cluster.clone(node, source, "--force", "--dry-run", "--copy-external-config-files=", check=False)
    os.unlink(path)
    if "is too large" not in refused.stderr:
        raise Failure(f"a configuration file of 5 MB was taken: {refused.stderr}")


def name_missing_keys(cluster, node, source):
    """The source has read its certificate and key. The new host does not have them, and rmctl says so before it copies."""
    tls = source.host.path("etc", "tls.pem")
    site = source.host.path("etc", "conf.d", "tls.conf")
    source.host.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=x",
                     "-keyout", tls, "-out", tls + ".cert"])
    with open(tls + ".cert", "rb") as cert, open(tls, "ab") as both:
        both.write(cert.read())
    write_file(site, f"ssl = on\nssl_cert_file = '{tls}'\nssl_key_file = '{tls}'\n", 0o640, cluster.place.owner)
    source.sql("SELECT pg_reload_conf()")
    wait_for("the source to use TLS", lambda: source.value("SHOW ssl") == "on", 10)
    os.rename(tls, tls + ".away")
    said = cluster.clone(node, source, "--force", "--dry-run", "--copy-external-config-files=").stderr
    os.unlink(site)
    source.sql("SELECT pg_reload_conf()")
    if f'ssl_key_file is "{tls}", which this user cannot read' not in said:
        raise Failure(f"a missing key is not named: {said}")


@scenario(durability=(), bare="its configuration lies where Debian puts it")
def fresh_host(stage, note):
    """a new host gets the source's configuration over SQL, and its own addresses and paths; no file is lost"""
    cluster = stage.new_cluster(data=3, witnesses=0, kind=FreshHosts)
    _, second, third = cluster.data_nodes
    for name in FILES:
        write_file(second.host.path("etc", name), STOCK, 0o640, cluster.place.owner)
    os.rmdir(third.host.path("etc"))
    cluster.found()
    for node in (second, third):
        etc = node.host.path("etc")
        found = settings_of(node, "work_mem", "listen_addresses", "hba_file", "data_directory")
        if found != ["5MB", node.host.address, os.path.join(etc, "pg_hba.conf"), node.data]:
            raise Failure(f"{node.name} was started with {found}")
        in_the_data_directory(node)
    kept = [name for name in os.listdir(second.host.path("etc")) if ".old-" in name]
    if sorted(name.split(".old-")[0] for name in kept) != sorted(FILES):
        raise Failure(f"of the files that were there, {kept} are kept")
    note("from files of a package, and from none")

    # The next clone finds a configuration that raftmgr has used, and leaves it alone.
    second.host.kill()
    with open(second.host.path("etc", "postgresql.conf"), "a", encoding="utf-8") as file:
        file.write("work_mem = 6MB\n")
    refuse_a_long_file(cluster, second, cluster.nodes[0])
    name_missing_keys(cluster, second, cluster.nodes[0])
    cluster.clone(second, cluster.nodes[0], "--force", "--fast-checkpoint")
    second.boot()
    cluster.wait_settled()
    if settings_of(second, "work_mem") != ["6MB"]:
        raise Failure("a second clone has replaced the node's own configuration")
    note("kept later")
