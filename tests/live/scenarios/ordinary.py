"""PostgreSQL's own programs, used on a cluster as their manuals say. docs/internals/interventions.md names what they meet."""

import os

import manual
from helpers.backups import INCREMENTAL_MAJOR, PATIENCE_S, add_row, back_up, start_copy, tool, wait_rows
from lived.backup import Copy
from shell import Failure, now_us, wait_for
from trial import scenario
from wal import BARE, new_cluster, switch_to


def as_postgres(node):
    return ["-h", node.host.path("sockets"), "-p", str(node.pg_port), "-U", "postgres"]


@scenario(durability=(), bare=BARE)
def replica_outside(stage, note):
    """pg_basebackup -R of a member makes a replica that is no member: it takes no writes, and neither name nor slot of a node"""
    cluster = new_cluster(stage)
    cluster.found()
    primary, standby = cluster.data_nodes
    for number, source in enumerate((primary, standby)):
        copy = cluster.stranger(8 + number, f"copy-of-{source.name}")
        back_up(copy, source, copy.data, "--write-recovery-conf")
        said = start_copy(copy)
        if not copy.in_recovery():
            raise Failure(f"the replica of {source.name} takes writes: {said}")
        wait_rows(copy, add_row(primary))
        if copy.sql("SELECT slot_name FROM pg_stat_wal_receiver WHERE slot_name IS NOT NULL") or \
                source.sql(f"SELECT 1 FROM pg_stat_replication WHERE client_port <> -1 AND application_name = '{source.name}'"):
            raise Failure(f"the replica of {source.name} streams in the place of a member")
        copy.pg_ctl("-m", "fast", "stop")
    cluster.wait_settled()
    note("of the primary and of a standby")


@scenario(lived_in=True)
def replica_from_archive(trial):
    """pgbackrest restore --type=standby makes a replica that follows the archive, and takes no writes"""
    replica = Copy(trial.cluster.repository, "replica")
    trial.fault(now_us())
    try:
        replica.restore("--type=standby", ready="entering standby mode")
        trial.primary.sql("SELECT pg_switch_wal()")
        wait_for("a consistent replica", lambda: replica.host.count_in("consistent recovery", replica.log), PATIENCE_S)
        trial.silence(2)
        if replica.host.count_in("ready to accept connections", replica.log):
            raise Failure("the replica takes writes")
    finally:
        replica.pg_ctl("-m", "immediate", "stop", check=False)


@scenario(durability=(), bare=BARE)
def dump_and_checks(stage, note):
    """pg_dumpall restores without an error into a plain server; pg_amcheck and pg_checksums accept a former primary"""
    cluster = new_cluster(stage)
    cluster.found()
    first, second = cluster.data_nodes
    switch_to(cluster, second)
    rows = add_row(second)
    plain = cluster.stranger(9, "plain")
    plain.write_local_conf()
    tool(plain, "initdb", "-D", plain.data, "-U", "postgres", "--auth=trust", "--no-sync", "-E", "UTF8", "--locale=C")
    with open(os.path.join(plain.data, "postgresql.conf"), "a", encoding="utf-8") as file:
        file.write("include '../local.conf'\n")
    cluster.start_plain(plain)
    dump = tool(second, "pg_dumpall", *as_postgres(second)).stdout
    plain.host.run([*plain.psql("postgres"), "-qv", "ON_ERROR_STOP=1"], input=dump.replace("CREATE ROLE postgres;", ""))
    wait_rows(plain, rows)
    plain.sql("SELECT * FROM repmgr.show_nodes")
    plain.pg_ctl("-m", "fast", "stop")
    if os.path.exists(os.path.join(cluster.pg, "pg_amcheck")):
        tool(second, "pg_amcheck", *as_postgres(second), "--install-missing", "app", "-s", "public")
    first.stop_daemon()
    first.pg_ctl("-m", "fast", "stop")
    for action in ("--check", "--disable", "--enable"):
        tool(first, "pg_checksums", "-D", first.data, "--no-sync", action)
    first.start_daemon()
    cluster.wait_settled()
    wait_rows(first, add_row(second))
    note(f"a dump of {len(dump) // 1000} kB")


@scenario(durability=(), bare=BARE, min_pg=INCREMENTAL_MAJOR)
def incremental_backups(stage, _note):
    """a full backup, and an incremental one after a switchover and after a failover: pg_combinebackup has all rows"""
    cluster = new_cluster(stage)
    cluster.found()
    first, second = cluster.data_nodes
    first.rmctl(*manual.rmctl_words("Incremental backups", page="reference/backup-tools.md"))
    wait_for("the summarizers", lambda: all(node.value("SHOW summarize_wal") == "on" for node in (first, second)), PATIENCE_S)
    copy = cluster.stranger(9, "copy")
    backups = [copy.host.path(name) for name in ("full", "after-switchover", "after-failover")]
    back_up(copy, first, backups[0])
    add_row(first)
    switch_to(cluster, second)
    add_row(second)
    back_up(copy, second, backups[1], f"--incremental={backups[0]}/backup_manifest")
    add_row(second)
    second.host.kill()
    cluster.wait_primary(not_node=second, deadline_s=PATIENCE_S)
    second.boot()
    cluster.wait_settled()
    rows = add_row(first)
    back_up(copy, first, backups[2], f"--incremental={backups[1]}/backup_manifest")
    tool(copy, "pg_combinebackup", "--no-sync", "-o", copy.data, *backups)
    tool(copy, "pg_verifybackup", copy.data)
    start_copy(copy)
    wait_rows(copy, rows)
    copy.pg_ctl("-m", "fast", "stop")
