"""Logins that work without raftmgr's TLS and its demands still work with them."""

import os

from checks import hold
from helpers.releases import OLD_PROGRAMS
from helpers.rewinds import lose_with_wal_of_its_own
from lived.certificates import Authority
from releases import RELEASE_9, TODAY, MixedCluster
from shell import read_file, stays, wait_for, write_file
from trial import scenario, variant

WAIT_S = 60
SLOW_SYNC_MS = 700
BARE = "it begins without TLS, and with initdb's rules"
BOUND = "channel_binding=require"


def wait_bound(standby):
    wait_for("the demand of a proof", lambda: BOUND in standby.value("SHOW primary_conninfo"), WAIT_S)


def reconnect(cluster):
    primary = cluster.primary()
    query = "SELECT pid FROM pg_stat_replication WHERE state = 'streaming'"
    before = primary.sql(query)
    primary.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
    wait_for("new streams", lambda: len([row for row in primary.sql(query) if row not in before]) == len(before), WAIT_S)
    hold("the primary has stayed", cluster.wait_settled() is primary)


def change_rules(node, old, new, reloads=True):
    path = os.path.join(node.data, "pg_hba.conf")
    hold(f"pg_hba.conf has '{old}'", old in read_file(path))
    write_file(path, read_file(path).replace(old, new), 0o600, node.cluster.place.owner)
    if reloads:
        node.sql("SELECT pg_reload_conf()")


def admits_by_tls(node):
    login = f"host={node.host.address} port={node.pg_port} user=postgres dbname=postgres"
    psql = os.path.join(node.cluster.pg, "psql")
    return node.cluster.client.run([psql, "-XAtc", "SELECT 1", login], check=False).returncode == 0


@scenario(root=True, fresh=True, bare=BARE)
def tls_follows_data(trial):
    """clients that have come to need raftmgr's TLS get it from a new clone, and from a node that has lost the certificate"""
    cluster, primary, standby = trial.cluster, trial.primary, trial.standbys[0]
    wait_bound(standby)
    for node in cluster.data_nodes:
        node.sql("ALTER SYSTEM SET ssl_min_protocol_version = 'TLSv1.3'")
        change_rules(node, "host all writer", "hostssl postgres postgres samenet trust\nhost all writer")
        wait_for("the mark", lambda node=node: os.path.exists(os.path.join(node.data, "raftmgr.needs-tls")), WAIT_S)
    third = cluster.stranger(9, "n9")
    third.configure(join=[primary])
    cluster.share_secret_with(third)
    cluster.join(third)
    cluster.nodes.append(third)
    wait_for("TLS on the new node", lambda: admits_by_tls(third), WAIT_S / 2)
    standby.host.kill()
    for name in ("raftmgr.tls.conf", "raftmgr.tls.pem", "servers"):
        os.unlink(standby.host.path("state", name))
    standby.boot()
    wait_for("TLS with a new certificate", lambda: admits_by_tls(standby), WAIT_S)


def move_home(node, home):
    node.host.kill()
    node.host.variables.update(HOME=home)
    node.boot()
    node.cluster.wait_settled()


@variant("closed_home", "with a HOME that the user cannot open instead", given={"is_closed": True})
@scenario(root=True, fresh=True, bare=BARE)
def foreign_root_certificate(trial, is_closed=False):
    """a standby streams although its user has a ~/.postgresql/root.crt for another service"""
    cluster, standby = trial.cluster, trial.standbys[0]
    directory = standby.host.mkdir("home/.postgresql")
    write_file(os.path.join(directory, "root.crt"), read_file(Authority(cluster.place).certificate), 0o644)
    closed = standby.host.path("closed-home")
    os.mkdir(closed, 0o700)
    move_home(standby, closed if is_closed else os.path.dirname(directory))
    reconnect(cluster)


@scenario(root=True, fresh=True, bare=BARE)
def appended_ssl_off(trial):
    """`ssl = off` at the end of postgresql.conf locks no member out"""
    cluster, primary = trial.cluster, trial.primary
    with open(os.path.join(primary.data, "postgresql.conf"), "a", encoding="utf-8") as file:
        file.write("ssl = off\n")
    primary.sql("SELECT pg_reload_conf()")
    primary.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'repmgr' AND backend_type <> 'walsender'")
    reconnect(cluster)


@scenario(root=True, fresh=True, bare=BARE)
def password_hashed_anew(trial):
    """a standby streams after a script has stored the role's password with MD5, while the daemons keep their sessions"""
    cluster, primary = trial.cluster, trial.primary
    for node in cluster.data_nodes:
        change_rules(node, "/24 scram-sha-256", "/24 md5")
    primary.sql("SELECT pg_sleep(6)")
    primary.sql(f"SET password_encryption = md5; ALTER ROLE repmgr PASSWORD '{cluster.password}'")
    reconnect(cluster)


@scenario(root=True, fresh=True, bare=BARE)
def rules_not_loaded(trial):
    """an edit of pg_hba.conf from trust to scram-sha-256 that the server has not loaded does not end a stream"""
    cluster, primary, standby = trial.cluster, trial.primary, trial.standbys[0]
    trust = f"host replication repmgr {standby.host.address}/32 trust\n"
    change_rules(primary, "host all writer", f"{trust}host all writer")
    wait_for("no demand of a proof", lambda: BOUND not in standby.value("SHOW primary_conninfo"), WAIT_S)
    reconnect(cluster)
    change_rules(primary, trust, "", reloads=False)
    stays("the stream", lambda: primary.sql("SELECT 1 FROM pg_stat_replication"), 8)
    reconnect(cluster)
    primary.sql("SELECT pg_reload_conf()")
    wait_bound(standby)


@scenario(root=True, fresh=True, bare=BARE, data=3, witnesses=0)
def returns_to_less(trial):
    """an old primary with a slow disk returns after the others have turned TLS off, and is rewound"""
    cluster, old = trial.cluster, trial.primary
    lose_with_wal_of_its_own(trial)
    for node in cluster.others(old):
        node.sql("ALTER SYSTEM SET ssl = off")
        node.sql("SELECT pg_reload_conf()")
        wait_for("no TLS", lambda node=node: node.value("SHOW ssl") == "off", WAIT_S)
    marker = os.stat(os.path.join(old.data, "base")).st_ino
    write_file(old.host.path("disk.slow"), " " * SLOW_SYNC_MS, 0o644)
    old.boot()
    cluster.wait_settled(3 * WAIT_S)
    os.unlink(old.host.path("disk.slow"))
    hold("the node has kept its directory", os.stat(os.path.join(old.data, "base")).st_ino == marker)


@scenario(long=True, durability=None, root=True, bare=OLD_PROGRAMS, unfenced=OLD_PROGRAMS)
def upgrade_9_tls_again(stage, note):
    """an upgrade from 0.9.0 with a node down and a failover, the way back, and a second upgrade keep each stream"""
    cluster = stage.new_cluster(kind=MixedCluster, release=RELEASE_9, data=3, witnesses=0)
    cluster.found()
    cluster.start_load()
    second, third = cluster.data_nodes[1:]
    third.host.kill()
    cluster.replace(second, TODAY)
    cluster.writes_go_on()
    third.boot()
    cluster.wait_settled()
    cluster.fail_over()
    for release in (TODAY, RELEASE_9, TODAY):
        primary = cluster.wait_settled()
        for node in (*cluster.others(primary), primary):
            cluster.replace(node, release)
            cluster.wait_settled()
        if release == TODAY:
            wait_bound(cluster.others(primary)[0])
        reconnect(cluster)
        hold("the primary has stayed", cluster.primary() is primary)
        cluster.switch_over()
    note(cluster.check_rows())
