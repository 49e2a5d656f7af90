"""A restored copy of a member's data directory becomes a server of its own, at a point in time."""

import json
import os
import re
import shutil

from scenarios.copies import ARCHIVE, ArchivedCluster, rows
from scenarios.keys import give_secret, invite, wait_in_force
from shell import Failure, now_us, wait_for, write_file
from trial import scenario

RECOVERY_S = 30
COUNT = "SELECT count(*) FROM restored"


@scenario(root=True, bare="it takes and restores a backup of its own")
def restored_elsewhere(trial):
    """a base backup is restored on another host: rmctl detach lets it start, and it recovers to a point in time"""
    cluster, primary = trial.cluster, trial.primary
    copy = cluster.stranger(9, "copy")
    trial.fault(now_us())  # there is none: no writer must notice anything from here on
    primary.sql("CREATE TABLE restored AS SELECT 1", database="app")
    copy.host.run(["env", f"PGPASSFILE={primary.host.path('passfile')}", os.path.join(cluster.pg, "pg_basebackup"),
                   "-D", copy.data, "-X", "none", "-c", "fast", "-d", primary.conninfo])
    primary.sql("INSERT INTO restored SELECT 2", database="app")
    primary.sql("SELECT pg_create_restore_point('before_the_mistake')", database="app")
    primary.sql("INSERT INTO restored SELECT 3; SELECT pg_switch_wal()", database="app")
    copy.write_local_conf(f"restore_command = 'cp {primary.data}/pg_wal/%f %p'\n"
                          "recovery_target_name = 'before_the_mistake'\nrecovery_target_action = 'promote'\n")
    copy.host.run(["touch", os.path.join(copy.data, "recovery.signal")])
    copy.host.run([cluster.program("rmctl"), "detach", copy.data])
    with open(os.path.join(copy.data, "postgresql.conf"), "a", encoding="utf-8") as file:
        file.write("include '../local.conf'\n")  # again: its last lines may be of the host that was copied
    cluster.start_plain(copy)
    wait_for("the end of the recovery", lambda: copy.in_recovery() is False, RECOVERY_S)
    found = copy.value(COUNT, database="app")
    if found != "2":
        raise Failure(f"the copy has {found} rows, and not the 2 of that moment")
    copy.pg_ctl("-m", "fast", "stop")
    trial.no_failover()


def switch_over(cluster, target):
    """A switchover, and a row in a segment that the archive then has."""
    wait_for(f"{target.name} to be ready", lambda: target.rmctl("propose-switchover", "--to", target.name, "--dry-run",
                                                               check=False).returncode == 0, RECOVERY_S, 0.2)
    target.rmctl("propose-switchover", "--to", target.name, timeout_s=90)
    cluster.wait_settled()
    target.sql("INSERT INTO public.used VALUES (2)")
    segment = target.value("SELECT pg_walfile_name(pg_switch_wal())")
    wait_for(f"the archive to have {segment}", lambda: segment in os.listdir(cluster.archive), RECOVERY_S)
    return target.status()["primary"]["timeline"]


def history(cluster, timeline):
    return os.path.join(cluster.archive, f"{timeline:08X}.history")


@scenario(durability=(), bare="it has an archive and a backup of its own")
def restored_after_switchovers(stage, note):
    """a restore with recovery_target_timeline = latest goes through switchovers; a refused placeholder delays no WAL"""
    cluster = ArchivedCluster(stage.new_place(), stage.build, data=2, witnesses=1, debug=stage.debug)
    first, second = cluster.data_nodes
    cluster.configure()
    cluster.initdb(first)
    cluster.begin(first)
    cluster.back_up(first)
    for node in (second, *cluster.witnesses):
        cluster.join(node)
    cluster.wait_settled()

    timeline = switch_over(cluster, second)
    wait_for("the archive to have the placeholder", lambda: os.path.exists(history(cluster, timeline - 1)), RECOVERY_S)
    write_file(history(cluster, timeline + 1), "1\t0/28\tpromoted by hand\n", 0o600, cluster.place.owner)
    switch_over(cluster, first)
    note("archived")

    copy = cluster.stranger(9, "copy")
    shutil.copytree(cluster.backup, copy.data, symlinks=True)
    copy.write_local_conf(f"restore_command = 'cp {cluster.archive}/%f %p'\n")
    write_file(os.path.join(copy.data, "recovery.signal"), "")
    for directory, names, files in os.walk(copy.data):
        for name in [".", *names, *files]:
            os.chown(os.path.join(directory, name), *cluster.place.owner)
    copy.host.run([cluster.program("rmctl"), "detach", copy.data])
    cluster.start_plain(copy)
    wait_for("the end of the recovery", lambda: copy.in_recovery() is False, RECOVERY_S)
    if rows(copy) != rows(first):
        raise Failure(f"the restored server has {rows(copy)} rows, and not the {rows(first)} of the cluster")
    copy.pg_ctl("-m", "fast", "stop")


def printed_restore():
    """The commands of the manual for the restore of a whole cluster: the number of the host, and the command."""
    with open(os.path.join(os.path.dirname(__file__), "../../../docs/backups.md"), encoding="utf-8") as file:
        section = file.read().partition("## Restore the whole cluster")[2].partition("\n## ")[0]
    return re.findall(r"^    db(\d)# (.*?)(?: +#.*)?$", section, re.M)


def put_backup_in_place(cluster, node, moment):
    os.rename(node.data, f"{node.data}.{now_us()}")
    node.host.run(["cp", "-a", cluster.backup, node.data])
    node.rmctl("detach", node.data)
    with open(os.path.join(node.data, "postgresql.conf"), "a", encoding="utf-8") as file:
        file.write(f"include '../local.conf'\nrestore_command = 'cp {cluster.archive}/%f %p'\n"
                   f"recovery_target_time = '{moment}'\nrecovery_target_action = 'promote'\n")
    node.host.run(["touch", os.path.join(node.data, "recovery.signal")])


def restore_as_printed(cluster, hosts, moment):
    """hosts: the nodes that are db1, db2 and db3. The test does what systemd and Debian's tools would do."""
    line = None
    for number, command in printed_restore():
        node, words = hosts[int(number) - 1], command.split()[1:]
        if command == "systemctl stop raftmgrd":
            for each in hosts:
                each.stop_daemon()
        elif command.endswith("-m fast stop"):
            for each in cluster.data_nodes:
                each.pg_ctl("-m", "fast", "stop")
        elif command.startswith("rmctl detach /"):
            put_backup_in_place(cluster, node, moment)
        elif command.startswith("pg_ctlcluster "):
            cluster.start_plain(node)
            wait_for("the end of the recovery", lambda node=node: node.in_recovery() is False, RECOVERY_S)
            node.configure(join=[])
            node.write_local_conf(ARCHIVE.format(archive=cluster.archive))
        elif command.startswith("find /var/lib/raftmgr "):
            for each in hosts:
                each.host.run(["find", each.host.path("state"), *words[1:]])
        elif command.startswith("rmctl standby clone ") and words[-2:] == ["-h", "db1"]:
            cluster.clone(node, hosts[0], *words[2:-2], "--fast-checkpoint")
        elif command.startswith("rmctl "):
            if "register" in words:
                node.start_daemon()
                cluster.wait_control(node)
            line = node.rmctl(*words, input=line, timeout_s=90).stdout or line
        else:
            raise Failure(f"the test does not know this command of the manual: {command}")
    cluster.wait_settled()


@scenario(durability=(), bare="it has an archive and a backup of its own")
def whole_cluster_restored(stage, note):
    """the steps of docs/backups.md restore a cluster to a point in time: on the founder, then on a node without the secret"""
    cluster = ArchivedCluster(stage.new_place(), stage.build, data=2, witnesses=1, debug=stage.debug,
                              failure_timeout="5s", lease_ttl="10s")
    first, second, witness = cluster.nodes
    cluster.configure()
    cluster.initdb(first)
    cluster.begin(first)
    cluster.back_up(first)
    for node in (second, witness):
        give_secret(node, json.loads(invite(first, "--expires", "1h"))["secret"])
        cluster.join(node)
    cluster.wait_settled()
    switch_over(cluster, second)

    for hosts in ((first, second, witness), (second, first, witness)):
        primary = cluster.primary()
        primary.sql("INSERT INTO public.used VALUES (3)")
        wanted, moment = rows(primary), primary.value("SELECT now()")
        primary.sql("DELETE FROM public.used")
        segment = primary.value("SELECT pg_walfile_name(pg_switch_wal())")
        wait_for(f"the archive to have {segment}", lambda segment=segment: segment in os.listdir(cluster.archive), RECOVERY_S)
        restore_as_printed(cluster, hosts, moment)
        wait_in_force(cluster)
        if [rows(node) for node in cluster.data_nodes] != [wanted, wanted]:
            raise Failure(f"the nodes have {[rows(node) for node in cluster.data_nodes]} rows, and not {wanted}")
        note(f"restored on {hosts[0].name}")

    def holders():
        return [member["node_name"] for member in second.ask("member_keys")["members"] if member["has_secret"]]
    if holders():
        raise Failure(f"no node has a secret, but {holders()} are said to")
    second.rmctl("secret", "rotate")
    wait_for("the first secret to have its holder", lambda: holders() == [second.name], RECOVERY_S, 0.5)
    switch_over(cluster, first)
    wait_for("a status without problems", lambda: first.rmctl("status"), RECOVERY_S, 0.5)
