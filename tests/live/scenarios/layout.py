"""Debian's layout: configuration outside the data directory, as pg_createcluster makes it, and an archive."""

import os
import shutil

from cluster import server_major
from helpers.hosts import FILES, SLOT_SYNC_MAJOR, DebianCluster, FreshHosts, lose_daemon, settings_of, went_well
from shell import Failure, now_us, wait_for, write_file
from trial import Trial, scenario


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
    wait_for("the source to use TLS", lambda: source.value("SHOW ssl_cert_file") == tls, 10)
    os.rename(tls, tls + ".away")
    said = cluster.clone(node, source, "--force", "--dry-run", "--copy-external-config-files=").stderr
    os.unlink(site)
    source.sql("SELECT pg_reload_conf()")
    wait_for("raftmgr's own TLS", lambda: source.value("SHOW ssl_cert_file").endswith("raftmgr.tls.pem"), 10)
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
