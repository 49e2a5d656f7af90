"""Clones that do not come from the running primary: by a command of the user's own, and by hand."""

import os
import shutil

from helpers.clones import PGBACKREST, ArchivedCluster, rows
from shell import Failure, wait_for, write_file
from trial import scenario

BACKUP_FAILED = 14


@scenario(durability=(), bare="it has an archive and backups of its own")
def clone_by_command(stage, note):
    """clone_command restores a backup, and restore_command brings the WAL: by rmctl in two attempts, and by the daemon"""
    cluster = stage.new_cluster(data=3, witnesses=0, kind=ArchivedCluster)
    first, second, third = cluster.data_nodes
    for node in (second, third):
        node.settings.update(restore_command=f"cp {cluster.archive}/%f %p", rejoin="clone")
    second.settings.update(clone_command=f"{cluster.script} %d")
    cluster.configure()
    cluster.initdb(first)
    cluster.begin(first)
    cluster.back_up(first)

    failed = cluster.clone(second, first, check=False)
    if failed.returncode != BACKUP_FAILED or "the repository is gone" not in failed.stderr:
        raise Failure(f"the error of the command is not told: {failed.stderr}")
    said = cluster.clone(second, first).stderr
    if "standby clone (using clone_command) complete" not in said:
        raise Failure(f"the second attempt does not go on: {said}")
    cluster.register(second)
    note("restored by rmctl")

    # The third host's copy was made by hand.
    shutil.copytree(cluster.backup, third.data, symlinks=True)
    for directory, names, files in os.walk(third.data):
        for name in [".", *names, *files]:
            os.chown(os.path.join(directory, name), *cluster.place.owner)
    cluster.clone(third, first, "--replication-conf-only")
    cluster.register(third)
    cluster.wait_settled()
    note("copied by hand")

    second.host.kill()
    shutil.rmtree(second.data)
    second.boot()
    cluster.wait_settled(90)
    wait_for("all rows on the restored standbys", lambda: rows(first) == rows(second) == rows(third), 20)
    note("restored by the daemon")


@scenario(durability=())
def clone_verified(stage, note):
    """--verify-backup holds a copy to its manifest: a copy with a broken file is refused, and the next one works"""
    cluster = stage.new_cluster(data=2, witnesses=0)
    first, second = cluster.data_nodes
    for node in cluster.nodes:
        node.configure(join=[] if node is first else [first])
    cluster.initdb(first)
    cluster.begin(first)
    broken = os.path.join(cluster.place.directory, "broken")
    os.mkdir(broken, 0o755)
    for name in os.listdir(cluster.pg):
        os.symlink(os.path.join(cluster.pg, name), os.path.join(broken, name))
    os.unlink(os.path.join(broken, "pg_basebackup"))
    write_file(os.path.join(broken, "pg_basebackup"), f"#!/bin/sh\n{cluster.pg}/pg_basebackup \"$@\" &&"
               f" echo >>{second.data}/global/1262\n", 0o755)
    failed = cluster.clone(second, first, "--fast-checkpoint", "--verify-backup", "-b", broken, check=False)
    if failed.returncode != BACKUP_FAILED or "1262" not in failed.stderr:
        raise Failure(f"a broken copy was taken: {failed.stderr}")
    cluster.clone(second, first, "--fast-checkpoint", "--verify-backup")
    cluster.register(second)
    cluster.wait_settled()
    note("refused, and cloned again")


@scenario(durability=(), bare="it has an archive and backups of its own")
def clone_one_source(stage, note):
    """--no-upstream-connection restores a backup without the primary; --without-barman copies the primary alone"""
    cluster = stage.new_cluster(data=3, witnesses=0, kind=ArchivedCluster)
    first, second, third = cluster.data_nodes
    second.settings.update(restore_command=f"cp {cluster.archive}/%f %p", clone_command=f"cp -a {cluster.backup}/. %d")
    third.settings.update(barman_host="localhost", barman_server="absent", barman_config=third.host.path("absent.conf"))
    cluster.configure()
    cluster.initdb(first)
    cluster.begin(first)
    cluster.back_up(first)

    said = second.rmctl("standby", "clone", "--no-upstream-connection").stderr  # no option names a server
    if "standby clone (using clone_command) complete" not in said:
        raise Failure(f"this is no restore of the backup: {said}")
    if first.value("SELECT count(*) FROM pg_replication_slots") != "0":
        raise Failure("--no-upstream-connection made a slot on the primary")
    cluster.register(second)
    note("restored without the primary")

    if cluster.clone(third, first, "--fast-checkpoint", check=False).returncode == 0:
        raise Failure("the clone does not use the Barman of raftmgr.conf, which has no backup")
    said = cluster.clone(third, first, "--fast-checkpoint", "--without-barman").stderr
    if "standby clone (using pg_basebackup) complete" not in said:
        raise Failure(f"this is no copy of the primary: {said}")
    cluster.register(third)
    cluster.wait_settled()
    wait_for("all rows on both standbys", lambda: rows(first) == rows(second) == rows(third), 20)
    note("copied without Barman")


BARMAN = """[barman]
barman_user = {user}
barman_home = {home}
configuration_files_directory = {home}
log_file = {home}/barman.log
[main]
description = the primary
conninfo = {conninfo}
streaming_conninfo = {conninfo}
backup_method = postgres
archiver = on
path_prefix = {pg}
"""
INCOMING = "archive_mode = on\narchive_command = 'cp %p {home}/main/incoming/%f'\n"


@scenario(durability=(), program="barman", bare="it has an archive and backups of its own")
def clone_from_barman(stage, note):
    """the latest backup of a Barman on the new host becomes a standby"""
    cluster = stage.new_cluster(data=2, witnesses=0)
    first, second = cluster.data_nodes
    home = second.host.mkdir("barman")
    conf = second.host.path("barman.conf")
    write_file(conf, BARMAN.format(user=cluster.place.user, home=home, pg=cluster.pg, conninfo=f"{first.conninfo} user=barman"),
               0o600, cluster.place.owner)
    second.settings.update(barman_host="localhost", barman_server="main", barman_config=conf)
    for node in cluster.nodes:
        node.configure(join=[] if node is first else [first])
    first.write_local_conf(INCOMING.format(home=home))
    cluster.initdb(first)
    with open(os.path.join(first.data, "pg_hba.conf"), "a", encoding="utf-8") as file:
        file.write(f"host all,replication barman {second.host.address}/32 trust\n")
    first.sql("CREATE ROLE barman SUPERUSER REPLICATION LOGIN; SELECT pg_reload_conf()")
    cluster.begin(first)

    def barman(*words, check=True):
        return second.host.run(["barman", "--config", conf, *words], check)
    barman("check", "main", check=False)  # makes its directories
    first.sql("CREATE TABLE public.used AS SELECT generate_series(1, 1000) AS n; SELECT pg_switch_wal()")
    wait_for("Barman to get the first WAL", lambda: os.listdir(os.path.join(home, "main", "incoming")), 30)
    barman("archive-wal", "main")  # "cron" would return before that is done
    barman("backup", "main")
    first.sql("INSERT INTO public.used VALUES (0); SELECT pg_switch_wal()")
    refused = cluster.clone(second, first, "--waldir", second.host.path("wal"), check=False)
    if refused.returncode == 0 or "cannot use waldir" not in refused.stderr:
        raise Failure(f"--waldir was to be refused: {refused.stderr}")
    said = cluster.clone(second, first, "--dry-run", "--replication-user", "copier", check=False).stderr
    if "set replication_user in" not in said:
        raise Failure(f"rmctl does not say that --replication-user counts only for the copy: {said}")
    said = cluster.clone(second, first).stderr
    if "standby clone (using barman) complete" not in said:
        raise Failure(f"this is no clone from Barman: {said}")
    cluster.register(second)
    cluster.wait_settled()
    wait_for("all rows on the standby", lambda: rows(first) == rows(second) == "1001", 20)
    with open(os.path.join(second.data, "postgresql.conf"), encoding="utf-8") as file:
        if "BARMAN" in file.read():
            raise Failure("Barman's changes of postgresql.conf are left")


@scenario(durability=(), program="pgbackrest", bare="it has an archive and backups of its own")
def clone_from_pgbackrest(stage, note):
    """the recipe of backup-tools.md for pgBackRest, by rmctl and by the daemon"""
    cluster = stage.new_cluster(data=2, witnesses=0)
    first, second = cluster.data_nodes
    home = first.host.mkdir("pgbackrest")
    conf = first.host.path("pgbackrest.conf")
    write_file(conf, PGBACKREST.format(home=home, data=first.data, port=first.pg_port, sockets=first.host.path("sockets")),
               0o600, cluster.place.owner)
    program = f"pgbackrest --config={conf} --stanza=main"
    second.settings.update(
        clone_command=f"{program} --log-level-console=detail --delta --type=standby --pg1-path=%d restore",
        restore_command=f'{program} --pg1-path={second.data} archive-get %f "%p"', rejoin="clone")
    for node in cluster.nodes:
        node.configure(join=[] if node is first else [first])
    first.write_local_conf(f"archive_mode = on\narchive_command = '{program} archive-push %p'\n")
    cluster.initdb(first)
    cluster.make_secret()
    first.start_daemon()
    cluster.wait_control(first)
    first.rmctl("primary", "register", "--superuser", "postgres")
    first.host.run([*program.split(), "stanza-create"])
    # The new segment wakes the archiver, which has failed until now.
    first.sql("CREATE TABLE public.used AS SELECT generate_series(1, 1000) AS n; SELECT pg_switch_wal()")
    first.host.run([*program.split(), "--start-fast", "backup"], timeout_s=60)
    first.sql("INSERT INTO public.used VALUES (0); SELECT pg_switch_wal()")
    first.sql("CHECKPOINT")

    said = cluster.clone(second, first).stderr
    if "standby clone (using clone_command) complete" not in said:
        raise Failure(f"this is no clone from pgBackRest: {said}")
    cluster.register(second)
    cluster.wait_settled()
    wait_for("all rows on the restored standby", lambda: rows(first) == rows(second), 20)
    note("restored by rmctl")

    second.host.kill()
    shutil.rmtree(second.data)
    second.boot()
    cluster.wait_settled(90)
    wait_for("all rows on the standby that was restored again", lambda: rows(first) == rows(second), 20)
    note("restored by the daemon")
