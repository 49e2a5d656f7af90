"""A cluster moves to the next major version of PostgreSQL, as docs/upgrading.md describes it."""

import os
import shutil

from cluster import bindirs, server_major
from shell import Failure, write_file
from trial import scenario

ROWS = 1000
RULE = "host app clerk all trust"
UPGRADE_S = 120


def has_column_versions(major):
    with open(os.path.join(bindirs()[major], "postgres"), "rb") as file:
        return b"pg_attver" in file.read()


def choose_majors():
    """The version that is tested and the next one that is here, or the one before it for the newest.

    Plain pg_upgrade fails from a minor release with the option pg_attver to one without it, so such a pair comes last.
    """
    tested, here = server_major(), sorted(bindirs())
    pairs = [(tested, new) for new in here if new > tested] + [(old, tested) for old in reversed(here) if old < tested]
    return min(pairs, key=lambda pair: has_column_versions(pair[0]) and not has_column_versions(pair[1]))


def give_up(cluster):
    """All servers are ordinary ones afterwards. The standbys are stopped."""
    primary = cluster.primary()
    primary.rmctl("pause")
    for node in [primary] + cluster.others(primary):
        node.rmctl("detach")
        node.stop_daemon()
        node.rmctl("detach")
    for node in cluster.data_nodes:
        node.pg_ctl("-w", "-m", "fast", "stop")
    return primary


def upgrade(cluster, node, bindir):
    """Runs pg_upgrade, and takes the configuration over. The new server has the old one's place."""
    old, new = node.data + ".old", node.data
    os.rename(new, old)
    node.host.run([os.path.join(bindir, "initdb"), "-D", new, "-U", "postgres", "-E", "UTF8", "--locale=C", "-k"])
    node.host.run(["sh", "-c", f"cd {node.host.path('log')} && {bindir}/pg_upgrade -U postgres -b {cluster.pg} -B {bindir}"
                   f" -d {old} -D {new}"], timeout_s=UPGRADE_S)
    for name in ("postgresql.conf", "pg_hba.conf"):
        with open(os.path.join(old, name), encoding="utf-8") as file:
            lines = [line for line in file if "raftmgr.postgresql.conf" not in line]
        write_file(os.path.join(new, name), "".join(lines), 0o600, cluster.place.owner)
    for name in ("raftmgr.shared-parameters.conf", "raftmgr.cluster-settings"):
        if os.path.exists(os.path.join(old, name)):
            node.host.run(["cp", os.path.join(old, name), new])


def found_again(cluster, first):
    """A new cluster on the upgraded server. The other nodes begin without data."""
    for node in cluster.nodes:
        node.configure(join=[] if node is first else [first])
        if node.is_data and node is not first:
            shutil.rmtree(node.data)
    cluster.start_plain(first)
    first.start_daemon()
    cluster.wait_control(first)
    first.rmctl("primary", "register", "--superuser", "postgres", timeout_s=60)
    for node in cluster.others(first):
        cluster.join(node)
    cluster.wait_settled()


@scenario(durability=(), root=True, majors=2, bare="pg_upgrade makes another system, with another archive")
def major_upgrade(stage, note):
    """pg_upgrade to the next major version of PostgreSQL that is here; a new cluster takes the server over"""
    old, new = choose_majors()
    cluster = stage.cluster = stage.new_cluster()
    cluster.pg = bindirs()[old]
    cluster.found()
    cluster.primary().sql(f"INSERT INTO live_rows SELECT i, 0, '' FROM generate_series(1, {ROWS}) i", database="app")
    cluster.primary().rmctl("config", "set", "--postgresql", "work_mem", "5MB")
    cluster.primary().rmctl("config", "set", "synchronous_count", "2")
    cluster.primary().rmctl("hba", "add", RULE)
    cluster.primary().rmctl("config", "set", "pgbouncer_pause_timeout", "3s")
    cluster.primary().rmctl("config", "set", "pgbouncer", "host=127.0.0.1 port=6432 user=raftmgr")
    first = give_up(cluster)
    upgrade(cluster, first, bindirs()[new])
    cluster.pg = bindirs()[new]
    found_again(cluster, first)
    for node in cluster.data_nodes:
        found = node.sql("SELECT current_setting('server_version_num')::int / 10000, count(*) FROM live_rows", database="app")
        if found != [[str(new), str(ROWS)]]:
            raise Failure(f"{node.name} should have {ROWS} rows and PostgreSQL {new}: {found}")
    shown = first.ask("config_show")
    kept = shown["postgresql"], shown["cluster"]["synchronous_count"], first.ask("hba_list")["rules"]
    if kept != ({"work_mem": "5MB"}, "2", [RULE]):
        raise Failure(f"the new cluster has not taken over all that the old one had: {kept}")
    exported = first.rmctl("config", "export").stdout
    if "pgbouncer_pause_timeout = '3s'" not in exported or "port=6432" in exported:
        raise Failure(f"the new cluster must take the settings over, but not the way to the old one's clients: {exported}")
    note(f"from {old} to {new}")
