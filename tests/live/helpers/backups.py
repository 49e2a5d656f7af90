"""Helpers for scenarios that take backups, lose the data, and start copies."""

import glob
import json
import os
import re
import shutil

import manual
from restoring import ARCHIVE_S, RESTORE_S, look, make_marks
from shell import Failure, wait_for, write_file
from streamed import end_segment
from wal import SmallWalCluster, switch_to

PATIENCE_S = 60
INCREMENTAL_MAJOR = 17
COUNT = "SELECT count(*) FROM live_rows"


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
        command = manual.with_places(command, {"runuser -Pu postgres -- ": "", **(places or {})})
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
    # The primary is lost last, because a failover in between would add a timeline to the archive.
    primary = cluster.primary()
    for node in (*cluster.others(primary), primary):
        node.host.kill()
    for node in cluster.nodes:
        for name in ("data", "state", "run"):
            shutil.rmtree(node.host.path(name), ignore_errors=True)
        node.host.mkdir("state", 0o700)
        node.host.mkdir("run", 0o711)
        os.unlink(node.host.path("secret"))
    cluster.found()


def sees(node, wanted):
    said = look(node)
    if wanted not in [line.strip() for line in said.splitlines()]:
        raise Failure(f"the copy should have the marks '{wanted}': {said}")


def lose_all_data(cluster):
    for node in cluster.data_nodes:
        node.host.kill()
    for node in cluster.data_nodes:
        shutil.rmtree(node.data)
        node.boot()
    wait_for("a leader", lambda: all((node.status() or {}).get("raft", {}).get("leader") for node in cluster.nodes),
             RESTORE_S, 0.2)


def each_case(node, note, *cases):
    """Runs all of them on one cluster, and names each one that fails."""
    failures = []
    for case in cases:
        try:
            case()
            note(case.__name__)
        except Failure as failure:
            failures.append(f"{case.__name__}: {failure}")
        node.rmctl("restore", "--cancel", check=False, timeout_s=RESTORE_S)
    if failures:
        raise Failure("\n".join(failures))


def overwrite(path, offset, data):
    with open(path, "r+b") as file:
        file.seek(offset)
        file.write(data)


def tool(node, name, *words, **kwargs):
    return node.host.run(["env", f"PGPASSWORD={node.cluster.password}", os.path.join(node.cluster.pg, name), *words],
                         timeout_s=2 * PATIENCE_S, **kwargs)


def add_row(primary):
    """Returns the number of rows."""
    primary.sql(f"INSERT INTO live_rows SELECT ({COUNT}), 0, ''", database="app")
    return primary.value(COUNT, database="app")


def back_up(node, source, directory, *options):
    tool(node, "pg_basebackup", "-d", source.conninfo, "-D", directory, "-c", "fast", "--no-sync", *options)
    tool(node, "pg_verifybackup", directory)


def start_copy(copy):
    """Returns what rmctl said."""
    copy.write_local_conf()
    with open(os.path.join(copy.data, "postgresql.auto.conf"), "a", encoding="utf-8") as file:
        file.write(f"listen_addresses = '{copy.host.address}'\n")
    said = copy.host.run([copy.cluster.program("rmctl"), "detach", copy.data]).stderr
    copy.cluster.start_plain(copy)
    return said


def wait_rows(node, count):
    wait_for(f"{count} rows on {node.name}", lambda: node.value(COUNT, database="app") == count, PATIENCE_S, 0.2)


def begin_slow_backup(cluster, node):
    backup = cluster.client.start([os.path.join(cluster.pg, "pg_basebackup"), "-D", cluster.client.path("slow"), "-c", "fast",
                                   "-r", "32k", "-d", f"{node.conninfo} password={cluster.password}"], "backup.log")
    wait_for("the backup to copy", lambda: node.sql("SELECT 1 FROM pg_stat_progress_basebackup WHERE backup_streamed > 0"),
             PATIENCE_S, 0.2)
    return backup
