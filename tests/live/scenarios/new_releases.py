"""What the newest releases of PostgreSQL and pgBackRest do differently."""

import os
from collections.abc import Callable
from typing import Any

import majors
from checks import expect, hold
from cluster import bindir_of_major
from helpers.backups import RecipeCluster, sees
from helpers.hosts import FreshHosts, lose_daemon, went_well
from helpers.major_upgrades import needs
from restoring import BARE, make_marks, mark, restore
from shell import read_file, stays, wait_for, write_file
from trial import Trial, scenario, variant
from wal import switch_to

WAIT_S = 30
SLOT = "SELECT 1 FROM pg_replication_slots WHERE slot_name = 'pg_conflict_detection'"


@scenario(fresh=True, long=True, min_pg=19, bare="it needs only a subscription that never connects")
def conflict_slot(trial: Trial) -> None:
    """the slot for retain_dead_tuples is no problem, and does not stay on a former primary"""
    old, new = trial.primary, trial.standbys[0]
    old.sql("CREATE SUBSCRIPTION kept CONNECTION 'dbname=none' PUBLICATION none"
            " WITH (connect = false, retain_dead_tuples = true)",
            database="app")
    wait_for("the slot", lambda: old.sql(SLOT), WAIT_S, 0.2)
    stays("status to ignore the slot", lambda: "pg_conflict_detection" not in old.status_text(), 10, 1)
    switch_to(trial.cluster, new)
    wait_for("the new primary's own slot", lambda: new.sql(SLOT), WAIT_S, 0.2)
    hold("the former primary has no slot whose xmin would stay", not old.sql(SLOT))


def make_pair(node: Any, stem: str) -> str:
    """Makes STEM.crt and STEM.key for this node. Returns the key."""
    node.host.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "999",
                   "-subj", f"/CN={node.name}", "-keyout", f"{stem}.key", "-out", f"{stem}.crt"])
    return read_file(f"{stem}.key")


def use_hosts_file(node: Any) -> None:
    for statement in ("SET ssl_sni = on", "SET ssl = on"):
        node.sql(f"ALTER SYSTEM {statement}")
    node.sql("SELECT pg_reload_conf()")


def served_name(node: Any) -> str:
    shown = node.host.run(["openssl", "s_client", "-starttls", "postgres", "-connect", f"{node.host.address}:{node.pg_port}"],
                          check=False).stdout
    return str(shown.partition("subject=")[2].partition("\n")[0].rpartition("=")[2].strip())


@scenario(fresh=True, long=True, min_pg=19, bare="it has certificates of its own")
def hosts_file_rewind(trial: Trial) -> None:
    """the keys that pg_hosts.conf and its includes name outlive a rewind, and status does not miss server.crt"""
    old, keys = trial.primary, {}
    for node in trial.cluster.data_nodes:
        node.host.run(["mkdir", f"{node.data}/tls"])
        keys[node] = [make_pair(node, f"{node.data}/{stem}") for stem in (f"tls/{node.name}", "shop")]
        write_file(f"{node.data}/pg_hosts.conf", f'* tls/{node.name}.crt "tls/{node.name}.key"\ninclude tls/more\n', 0o600,
                   trial.cluster.place.owner)
        write_file(f"{node.data}/tls/more", "shop.test,www.shop.test shop.crt shop.key\n", 0o600, trial.cluster.place.owner)
        use_hosts_file(node)
    wait_for("the new certificate", lambda: served_name(old) == old.name, WAIT_S, 0.2)
    stays("status to accept the configuration", lambda: "earlier configuration" not in old.status_text(), 5, 1)
    lose_daemon(trial)
    old.start_daemon()
    trial.cluster.wait_settled(4 * WAIT_S)
    hold("the old primary was rewound", went_well(old, "rewind"))
    hold("it has its own keys", keys[old] == [read_file(f"{old.data}/{stem}.key") for stem in (f"tls/{old.name}", "shop")])
    hold("it serves its own certificate", served_name(old) == old.name)


class HostsApart(FreshHosts):
    """pg_hosts.conf lies beside postgresql.conf, which does not name it."""

    def start_plain(self, node: Any) -> None:
        make_pair(node, node.host.path("site"))
        write_file(node.host.path("etc", "pg_hosts.conf"), f"* {node.host.path('site.crt')} {node.host.path('site.key')}\n",
                   0o640, self.place.owner)
        super().start_plain(node)


@scenario(durability=(), long=True, min_pg=19, bare="its configuration lies where Debian puts it")
def hosts_file_apart(stage: Any, _note: Callable[[str], None]) -> None:
    """outside the data directory, pg_hosts.conf is found at a start, and a clone copies it and names a missing key"""
    cluster = stage.new_cluster(data=2, witnesses=0, kind=HostsApart)
    first, second = cluster.data_nodes
    first.configure()
    second.configure(join=[first])
    cluster.initdb(first)
    cluster.begin(first)
    use_hosts_file(first)
    wait_for("the certificate of pg_hosts.conf", lambda: served_name(first) == first.name, WAIT_S, 0.2)
    os.rename(first.host.path("site.key"), first.host.path("site.away"))
    expect(cluster.clone(second, first, "--dry-run").stderr, "key in pg_hosts.conf", first.host.path("site.key"))
    os.rename(first.host.path("site.away"), first.host.path("site.key"))
    cluster.join(second)
    hold("the clone uses its own copy", second.value("SHOW hosts_file") == second.host.path("etc", "pg_hosts.conf"))


@scenario(durability=None, long=True, root=True, bare="it has settings of its own")
@needs(18, 19)
def upgrade_halves_locks(stage: Any, _note: Callable[[str], None]) -> None:
    """the check of an upgrade to 19 says that a value of max_locks_per_transaction must double, but not the default"""
    cluster = stage.new_cluster(1, 0)
    cluster.pg = bindir_of_major(18)
    cluster.found()
    primary = cluster.primary()
    for is_set in (False, True):
        said = primary.rmctl(*majors.words(19, "--dry-run"), timeout_s=majors.UPGRADE_S).stderr
        hold(f"only a value of the operator is named: {said}", ("max_locks_per_transaction = 128 for" in said) == is_set)
        primary.sql("ALTER SYSTEM SET max_locks_per_transaction = 64")


@variant("backup-with-bad-page-2-60", "with pgBackRest 2.60, which would stop at that page", {"least": (2, 60)}, min_pg=18,
         max_pg=18)
@scenario(durability=(), long=True, program="pgbackrest", bare=BARE)
def backup_with_bad_page(stage: Any, note: Callable[[str], None], least: tuple[int, int] = (2, 0)) -> None:
    """one damaged page in a full and a differential backup gives a warning, and the restore goes on"""
    cluster = stage.new_cluster(kind=RecipeCluster)
    version = cluster.shell(cluster.nodes[0], "pgbackrest version").split()[-1]
    hold(f"pgBackRest {version} is new enough", tuple(map(int, version.split(".")[:2])) >= least)
    cluster.found()
    primary = cluster.primary()
    make_marks(cluster)
    primary.sql("CREATE TABLE cache WITH (autovacuum_enabled = off) AS SELECT generate_series(1, 1000)", database="app")
    primary.rmctl("config", "set", "--postgresql", "archive_command", "pgbackrest --stanza=main archive-push %p")
    primary.rmctl("config", "set", "--postgresql", "archive_mode", "on")
    cluster.shell(primary, "pgbackrest --stanza=main stanza-create")
    for node in reversed(cluster.data_nodes):
        node.rmctl("restart", timeout_s=4 * WAIT_S)
        cluster.wait_settled()
    with open(os.path.join(primary.data, primary.value("SELECT pg_relation_filepath('cache')", database="app")), "r+b") as file:
        file.seek(8000)
        file.write(b"damage")
    cluster.shell(primary, "pgbackrest --stanza=main --start-fast backup")
    cluster.shell(primary, "pgbackrest --stanza=main --start-fast --type=diff backup")
    target = mark(cluster, "a")
    mark(cluster, "b")
    cluster.archived()
    expect(restore(primary, "--to", target), "pages with wrong checksums")
    sees(primary, "a")
    restore(primary, "--cancel")
    note(f"pgBackRest {version}")
