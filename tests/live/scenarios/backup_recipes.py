"""The recipes of docs/backups.md with pgBackRest, as the page prints them, on a cluster that has had a switchover."""

import glob
import json
import os
import re
import shutil

import manual
from checks import expect
from restoring import ARCHIVE_S, BARE, RESTORE_S, check_marks, checksums, commit, make_marks, mark, restore
from scenarios.cluster_restore import lose_all_data, sees
from scenarios.proved_restores import each_case
from shell import Failure, wait_for, write_file
from streamed import end_segment
from trial import scenario
from wal import SmallWalCluster, switch_to


class RecipeCluster(SmallWalCluster):
    """Each host has the page's pgbackrest.conf. Variables say what is not as in Debian."""

    def __init__(self, *args, **kwargs):
        super().__init__(*args, **kwargs)
        self.store = self.place.host("store")
        self.repository = self.store.mkdir("backup")
        for node in self.data_nodes:
            self.give_pgbackrest(node)

    def give_pgbackrest(self, node):
        host, programs = node.host, node.host.mkdir("programs")
        places = {"/mnt/backup": self.repository, "/var/lib/postgresql/15/main": node.data}
        write_file(host.path("pgbackrest.conf"), manual.with_places("\n".join(manual.blocks("Make backups")[0]), places) + "\n",
                   0o644)
        write_file(os.path.join(programs, "rmctl"), f'#!/bin/sh\nexec {self.program("rmctl")} -f {node.conf} "$@"\n', 0o755)
        options = {"CONFIG": host.path("pgbackrest.conf"), "LOCK_PATH": host.path("lock"), "LOG_LEVEL_FILE": "off",
                   "PG1_SOCKET_PATH": host.path("sockets"), "PG1_PORT": str(node.pg_port), "PG1_USER": "postgres",
                   "COMPRESS_TYPE": "lz4"}
        host.variables.update({f"PGBACKREST_{name}": value for name, value in options.items()},
                              PATH=f"{programs}:{self.pg}:/usr/bin:/bin")

    def shell(self, node, command, places=None):
        """Runs a line of the page, and returns all that it has said."""
        command = manual.with_places(command, {"runuser -u postgres -- ": "", **(places or {})})
        done = node.host.run(["env", "PGUSER=postgres", f"PGHOST={node.host.path('sockets')}", f"PGPORT={node.pg_port}",
                              "sh", "-c", command], timeout_s=RESTORE_S)
        return " ".join((done.stdout + done.stderr).split())

    def archived(self):
        segment = end_segment(self.primary())
        wait_for(f"the archive to have {segment}", lambda: self.files(f"{segment}-*.lz4"), ARCHIVE_S, 0.1)

    def files(self, pattern):
        return glob.glob(f"{self.repository}/archive/**/{pattern}", recursive=True)

    def run_cron(self, line):
        """On each host. Only the primary's makes a backup, and none fails."""
        for node in self.data_nodes:
            if "WARN" in (said := self.shell(node, line.split(" postgres ", 1)[1])):
                raise Failure(said)

    def backup_types(self):
        info = json.loads(self.primary().host.run(["pgbackrest", "info", "--output=json"]).stdout)
        return [backup["type"] for backup in info[0]["backup"]]


def with_backups(stage):
    """Follows "Make backups" between two switchovers."""
    cluster = stage.new_cluster(kind=RecipeCluster)
    cluster.found()
    make_marks(cluster)
    first, second = cluster.data_nodes
    switch_to(cluster, second)
    for command in manual.blocks("Make backups")[1]:
        cluster.shell(second, command, {"db2": first.name})
    for node in cluster.data_nodes:
        with open(os.path.join(node.data, "postgresql.conf"), "a", encoding="utf-8") as file:
            file.write(manual.blocks("Make backups")[3][0] + "\n")
        node.sql("SELECT pg_reload_conf()")
    cluster.wait_settled()
    switch_to(cluster, first)
    return cluster


def commit_as_printed(cluster, node, commands):
    """The first names the code for the second."""
    code = re.search(r"--confirm=(\w+)", cluster.shell(node, commands[0])).group(1)
    cluster.shell(node, commands[1], {"CODE": code})
    cluster.wait_settled(RESTORE_S)


@scenario(durability=(), program="pgbackrest", bare=BARE)
def recipes_of_backups(stage, note):
    """backups by cron with retention, the drill's timer, a restore to a time, and the restore that undoes it"""
    cluster = with_backups(stage)
    first, second = cluster.data_nodes
    weekly, daily = manual.blocks("Make backups")[2]

    def retention():
        for line in (weekly, weekly, daily):
            cluster.run_cron(line)
        if (kept := cluster.backup_types()) != ["full", "full", "diff"]:
            raise Failure(f"the repository has these backups: {kept}")

    def timer():
        by_hand, enable = manual.blocks("Test the backups")[0]
        expect(cluster.shell(first, by_hand), "has passed", "pgBackRest")
        unit = manual.read("packaging", enable.split()[-1].replace(".timer", "@.service"))  # what the timer runs per cluster
        command = re.search(r"^ExecStart=/usr/local/bin/(.*)$", unit, re.M).group(1)
        said = [cluster.shell(node, command, {"-f /etc/raftmgr/%i/raftmgr.conf ": ""}) for node in (first, second)]
        expect(said[0], "has passed")
        expect(said[1], "nothing is done")

    def to_a_time_and_back():
        target = mark(cluster, "a")
        mark(cluster, "accident")
        cluster.run_cron(daily)
        given_up = mark(cluster, "b")
        mark(cluster, "never")
        commands = manual.blocks("Restore to a point in time")[0]
        cluster.shell(first, commands[0], {"2026-01-31 12:00:00": target})
        expect(cluster.shell(first, f"echo 'SELECT count(*) || name FROM marks GROUP BY name' | {commands[1]}", {"shop": "app"}),
               "1a (1 row)")
        commit_as_printed(cluster, first, commands[2:4])
        check_marks(cluster, "a")
        cluster.archived()
        restore(first, "--to", given_up)  # from a backup that the highest timeline does not have
        sees(first, "a accident b")
        restore(first, "--cancel")
        expect(cluster.shell(first, commands[4]), "no restore test has verified")

    def take_out_of_one_stanza():
        shutil.copytree(f"{cluster.repository}/archive/main", f"{cluster.repository}/archive/shop")
        for top, folders, _ in os.walk(f"{cluster.repository}/archive/shop"):
            for name in (".", *folders):
                os.chown(os.path.join(top, name), *cluster.place.owner)
        before, take_out = checksums(f"{cluster.repository}/archive/shop"), ("--take-out", "00000004", "--force")
        refused = first.rmctl("archive", "repair", cluster.repository, *take_out, check=False)
        if refused.returncode == 0 or checksums(f"{cluster.repository}/archive/shop") != before:
            raise Failure("the archive of another cluster has lost files")
        expect(refused.stderr, "several archives", "archive/main")
        first.rmctl("archive", "repair", f"{cluster.repository}/archive/shop", *take_out)
        if not cluster.files("shop.raftmgr-aside/*/*-1/00000004.history") or cluster.files("shop/*/00000004*/*"):
            raise Failure("the files are not aside, under their own paths")
    each_case(first, note, retention, timer, to_a_time_and_back, take_out_of_one_stanza)


def promote_a_copy(cluster):
    """Somebody tests the backup by hand, and leaves the archiver on."""
    copy = cluster.stranger(9, "test")
    cluster.give_pgbackrest(copy)
    cluster.shell(copy, "pgbackrest --stanza=main --type=immediate --target-action=promote restore")
    copy.host.run([cluster.program("rmctl"), "detach", copy.data])
    copy.write_local_conf()
    with open(os.path.join(copy.data, "postgresql.auto.conf"), "a", encoding="utf-8") as file:
        file.write("listen_addresses = ''\narchive_mode = on\narchive_command = 'pgbackrest --stanza=main archive-push %p'\n")
    cluster.start_plain(copy)
    wait_for("the promotion", lambda: copy.in_recovery() is False, RESTORE_S, 0.2)
    copy.sql("INSERT INTO marks (name) VALUES ('test')", database="app")
    copy.pg_ctl("stop", "-m", "fast")


def lose_hosts(cluster):
    """New hosts with the same names, and a cluster that is founded on an empty server."""
    for node in cluster.nodes:
        node.host.kill()
        for name in ("data", "state", "run"):
            shutil.rmtree(node.host.path(name), ignore_errors=True)
        node.host.mkdir("state", 0o700)
        node.host.mkdir("run", 0o711)
        os.unlink(node.host.path("secret"))
    cluster.found()


@scenario(durability=(), program="pgbackrest", bare=BARE)
def recipe_of_new_hosts(stage, note):
    """on new hosts: the archive also has the timeline of somebody's test, so the operator chooses"""
    cluster = with_backups(stage)
    first = cluster.data_nodes[0]
    write_file(first.host.path("cluster.conf"), first.rmctl("config", "export").stdout, 0o644)
    mark(cluster, "a")
    cluster.run_cron(manual.blocks("Make backups")[2][0])
    promote_a_copy(cluster)
    mark(cluster, "b")
    cluster.archived()
    lose_hosts(cluster)
    commands = manual.blocks("Restore the whole cluster")[0]

    def two_histories():
        first.rmctl("config", "import", first.host.path("cluster.conf"))
        expect(restore(first, "--to", "latest", check=False), "two histories", "timeline 3", "timeline 4", "--timeline")
        first.rmctl("config", "reset", "archive_command")

    def chosen():
        expect(cluster.shell(first, f"{commands[0]} --timeline 3"), "another PostgreSQL system")
        commit_as_printed(cluster, first, commands[1:])
        check_marks(cluster, "a b")
    each_case(first, note, two_histories, chosen)


@scenario(durability=(), program="pgbackrest", bare=BARE)
def restore_with_passphrase(stage, note):
    """pgBackRest gets its passphrase from a file that its commands read first"""
    cluster = stage.new_cluster(1, 0, kind=RecipeCluster)
    node, variables = cluster.nodes[0], cluster.store.path("pgbackrest")
    write_file(variables, "export PGBACKREST_REPO1_CIPHER_TYPE=aes-256-cbc PGBACKREST_REPO1_CIPHER_PASS=word STANZA=main\n",
               0o644)
    program = f". {variables} && pgbackrest --stanza=$STANZA"
    cluster.conf = f"archive_mode = on\narchive_command = '{program} archive-push %p'\n"
    node.settings["restore_command"] = f"{program} archive-get %f %p"
    cluster.found()
    make_marks(cluster)
    cluster.shell(node, f"{program} stanza-create && {program} backup")
    plain = os.path.join(cluster.store.mkdir("plain"), "backup")
    cluster.shell(node, f"pg_basebackup -D {plain} -c fast --no-sync")
    mark(cluster, "a")
    cluster.archived()

    def from_the_repository():
        restore(node, "--to", "latest")
        sees(node, "a")

    def all_lost():
        lose_all_data(cluster)
        restore(node, "--to", "latest", "--backup", plain)
        sees(node, "a")
        commit(cluster, node)
    each_case(node, note, from_the_repository, all_lost)
