"""A restored copy of a member's data directory becomes a server of its own, at a point in time."""

import json
import os
import re

from checks import expect
from helpers.clones import ARCHIVE, ArchivedCluster, rows
from helpers.keys import give_secret, invite, wait_in_force
from helpers.restores import RECOVERY_S, RULE, RestorableDebian, history, never_changed, restores_all, switch_and_archive
from helpers.server_settings import first_line
from shell import Failure, now_us, wait_for, write_file
from trial import scenario

OTHER_RULE = "host postgres clerk all trust"
OTHER_MARK = ' # kept by "rmctl hba" in cluster 0000000000000008'
COUNT = "SELECT count(*) FROM restored"
# A new cluster on a server that the operator has restored.
BY_HAND = """
db1# rmctl pause
db1# systemctl stop raftmgrd
db1# runuser -u postgres -- /usr/lib/postgresql/15/bin/pg_ctl -D /var/lib/postgresql/15/main -m fast stop
db1# rmctl detach /var/lib/postgresql/15/main
db1# echo "restore_command = 'cp /archive/%f %p'" >>/var/lib/postgresql/15/main/postgresql.auto.conf
db1# echo "recovery_target_time = '2026-01-31 12:00:00'" >>/var/lib/postgresql/15/main/postgresql.auto.conf
db1# runuser -u postgres -- touch /var/lib/postgresql/15/main/recovery.signal
db1# pg_ctlcluster 15 main start
db1# runuser -u postgres -- psql -c 'SELECT pg_promote()'
db1# rmctl node forget --force
db1# rmctl primary register
db1# rmctl member invite
db2# rmctl standby clone --force -c -h db1
db2# rmctl standby register --join
db3# rmctl witness register --join
"""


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


@scenario(durability=(), bare="it has an archive and a backup of its own")
def restored_after_switchovers(stage, note):
    """a restore with recovery_target_timeline = latest goes through switchovers, and past the timeline of another server"""
    cluster = stage.new_cluster(kind=ArchivedCluster)
    first, second = cluster.data_nodes
    cluster.configure()
    cluster.initdb(first)
    cluster.begin(first)
    cluster.back_up(first)
    for node in (second, *cluster.witnesses):
        cluster.join(node)
    cluster.wait_settled()

    timeline = switch_and_archive(cluster, second)
    if timeline != 2 or not os.path.exists(history(cluster, timeline)):
        raise Failure(f"the first switchover has given timeline {timeline}, or the archive lacks its history")
    write_file(history(cluster, timeline + 1), "1\t0/28\tpromoted by hand\n", 0o600, cluster.place.owner)
    if switch_and_archive(cluster, first) != timeline + 2:
        raise Failure("the second switchover has not taken the next free number")
    note("archived")
    restores_all(cluster, first)


def printed(heading, prompt):
    """The commands of a section of the manual: the groups of the prompt, and the command."""
    with open(os.path.join(os.path.dirname(__file__), "../../../docs/reference/backup-tools.md"), encoding="utf-8") as file:
        section = file.read().partition(f"## {heading}")[2].partition("\n## ")[0]
    return re.findall(rf"^    {prompt} (.*?)(?:  +#.*)?$", section, re.M)


def run_printed(node, command, directory, moment):
    """Runs a command of the manual in a shell, with the places of the test. Returns its output."""
    cluster = node.cluster
    places = {"/restore/copy": directory, "/var/lib/postgresql/15/main": directory, "/archive": cluster.archive,
              "/usr/lib/postgresql/15/bin": cluster.pg, "2026-01-31 12:00:00": moment, "runuser -u postgres -- ": ""}
    command = re.sub("|".join(map(re.escape, places)), lambda found: places[found.group()], command)
    return node.host.run(["env", f"PATH={cluster.bin}:{cluster.pg}:/usr/bin:/bin", "PGUSER=postgres",
                          f"PGHOST={node.host.path('sockets')}", f"PGPORT={node.pg_port}", "sh", "-c", command]).stdout


def stands_read_only(node):
    wait_for("recovery to stand at the target", lambda: node.value("SELECT pg_is_wal_replay_paused()") == "t", RECOVERY_S)
    if node.value("SHOW transaction_read_only") != "on":
        raise Failure("applications can write to the copy")


def restore_as_printed(cluster, hosts, moment, while_stopped=lambda: None):
    """hosts: the nodes that are db1, db2 and db3. The test does what systemd and Debian's tools would do.

    Returns what rmctl has said."""
    line, said = None, ""
    for number, command in re.findall(r"^db(\d)# (.*)$", BY_HAND, re.M):
        node, words = hosts[int(number) - 1], command.split()[1:]
        if command == "systemctl stop raftmgrd":
            for each in hosts:
                each.stop_daemon()
            while_stopped()
        elif command.endswith("-m fast stop"):
            for each in cluster.data_nodes:
                run_printed(each, command, each.data, moment)
        elif command.startswith("rmctl detach /"):
            os.rename(node.data, f"{node.data}.{now_us()}")
            node.host.run(["cp", "-a", cluster.backup, node.data])
            node.rmctl("detach", node.data)
        elif command.startswith("pg_ctlcluster "):
            cluster.start_plain(node)
            stands_read_only(node)
            cluster.forget_join(node)
        elif command.startswith("rmctl node forget "):
            for each in hosts:
                each.rmctl(*words)
        elif command.startswith("rmctl standby clone ") and words[-2:] == ["-h", "db1"]:
            cluster.clone(node, hosts[0], *words[2:-2], "--fast-checkpoint")
        elif command.startswith("rmctl "):
            if "register" in words:
                node.start_daemon()
                cluster.wait_control(node)
            done = node.rmctl(*words, input=line, timeout_s=90)
            line, said = done.stdout or line, said + done.stderr
        else:
            run_printed(node, command, node.data, moment)
    cluster.wait_settled()
    return " ".join(said.split())


def make_mistake(cluster):
    """Returns the number of rows before it, and that moment."""
    primary = cluster.primary()
    primary.sql("INSERT INTO public.used VALUES (3)")
    wanted, moment = rows(primary), primary.value("SELECT now()")
    primary.sql("DELETE FROM public.used")
    segment = primary.value("SELECT pg_walfile_name(pg_switch_wal())")
    wait_for(f"the archive to have {segment}", lambda: segment in os.listdir(cluster.archive), RECOVERY_S)
    return wanted, moment


class Restorable(ArchivedCluster):
    """Its nodes archive by their own settings."""

    def forget_join(self, node):
        node.configure(join=[])
        node.write_local_conf(ARCHIVE.format(archive=self.archive))


@scenario(durability=(), bare="it has an archive and a backup of its own")
def debian_copy_restored(stage, _note):
    """the steps of backup-tools.md restore a backup without postgresql.conf beside the live server, which notices nothing"""
    cluster = stage.new_cluster(data=1, witnesses=0, kind=RestorableDebian)
    live = cluster.found_first()
    live.sql(f"ALTER SYSTEM SET listen_addresses = '{live.host.address}'")  # as rmctl init does
    live.sql(f"ALTER SYSTEM SET port = {live.pg_port}")
    cluster.back_up(live)
    wanted, moment = make_mistake(cluster)
    postmaster, copy = live.postmaster(), live.host.path("copy")
    live.host.run(["cp", "-a", cluster.backup, copy])

    def ask(query):
        return run_printed(live, f'psql -XAt -h /restore/copy -p 5499 -d repmgr -c "{query}"', copy, moment).strip()
    for command in printed("Restore a copy outside the cluster", r"\$"):
        run_printed(live, command, copy, moment)
        if "pg_is_wal_replay_paused" in command:
            wait_for("recovery to stand at the target", lambda: ask("SELECT pg_is_wal_replay_paused()") == "t", RECOVERY_S)
    found = [ask(query) for query in ("SELECT count(*) FROM public.used", "SELECT pg_is_in_recovery()", "SHOW archive_mode",
                                      "SHOW listen_addresses", "SHOW max_connections",
                                      "SELECT count(*) FROM pg_file_settings WHERE name ~ '^recovery_target'")]
    run_printed(live, "pg_ctl -D /restore/copy stop", copy, moment)
    if found != [wanted, "f", "off", "", "150", "0"]:
        raise Failure(f"the copy shows {found}")
    if live.postmaster() != postmaster or [name for name in os.listdir(cluster.archive) if name.endswith(".history")]:
        raise Failure("the copy has disturbed the live server or its archive")


def check_rules(cluster, first, second):
    """The rule of the old cluster can be removed. Only the node's own equal line stays, and is named."""
    expect(first.rmctl("hba", "list").stdout, RULE)
    undo = first_line(second, RULE, "../etc/pg_hba.conf")
    wait_for("the equal line to be named", lambda: second.name in first.rmctl("hba", "list").stderr, RECOVERY_S, 0.5)
    undo()
    with open(second.host.path("etc", "pg_hba.conf"), "a", encoding="utf-8") as file:
        file.write(f"{RULE}\n")
    expect(" ".join(first.rmctl("hba", "remove", RULE).stderr.split()), f'"{second.name}" has an equal line')
    admitted = {node.name: node.value("SELECT count(*) FROM pg_hba_file_rules WHERE 'clerk' = ANY (user_name)")
                for node in cluster.data_nodes}
    if admitted != {first.name: "0", second.name: "1"}:
        raise Failure(f"the nodes have these numbers of rules for the user: {admitted}")
    first_line(first, RULE, "../etc/pg_hba.conf")


@scenario(durability=(), bare="it has an archive and a backup of its own")
def debian_cluster_restored(stage, note):
    """a cluster is founded on a restore to a time before a switchover: parameters, rules and settings stay, the target goes"""
    cluster = stage.new_cluster(kind=RestorableDebian, stall_timeout="18s")  # raftmgr.conf overrides the restored value
    first, second, _ = cluster.nodes
    cluster.found_first()
    for node in cluster.others(first):
        cluster.join(node)
    first.rmctl("hba", "add", RULE)
    first.rmctl("config", "set", "durability", "strict")
    first.rmctl("config", "set", "stall_timeout", "15s")
    first.rmctl("member", "set", second.name, "priority", "70")
    copied = os.path.join(first.data, "raftmgr.cluster-settings")
    wait_for("the settings to be copied", lambda: first.host.run(["grep", "priority", copied]), RECOVERY_S, 0.2)
    first.sql("CREATE TABLE public.used (n int)")
    first.host.run([os.path.join(cluster.pg, "pg_basebackup"), "-D", cluster.make("backup"), "-X", "none", "-c", "fast", "-h",
                    first.host.path("sockets"), "-p", str(first.pg_port), "-U", "postgres"])
    wanted, moment = make_mistake(cluster)
    switch_and_archive(cluster, second)

    said = restore_as_printed(cluster, cluster.nodes, moment,
                              lambda: first_line(second, OTHER_RULE + OTHER_MARK, "../etc/pg_hba.conf"))
    expect(said, "archive_command = ", "max_connections = '150'", RULE, "durability = strict",
           "rmctl config set stall_timeout 15s", f"rmctl member set {second.name} priority 70",
           f"rmctl hba add '{OTHER_RULE}'")
    never_changed(first, "archive_command")
    note("restored")
    shown = first.ask("config_show")
    left = first.sql("SELECT sourcefile FROM pg_file_settings WHERE name ~ '^recovery_target' AND sourcefile !~ 'raftmgr.post'")
    found = rows(second), shown["cluster"]["durability"], second.value("SHOW max_connections"), left
    if found != (wanted, "strict", "150", []):
        raise Failure(f"{rows(second)} of {wanted} rows; a target in {left}; {shown}")
    check_rules(cluster, first, second)
    switch_and_archive(cluster, second)
    wait_for("a status without problems", lambda: first.rmctl("status"), RECOVERY_S, 0.5)


@scenario(durability=(), bare="it has an archive and a backup of its own")
def whole_cluster_restored(stage, note):
    """a cluster is founded anew on a restored server: on the founder, then on a node without the secret"""
    cluster = stage.new_cluster(kind=Restorable)
    first, second, witness = cluster.nodes
    cluster.configure()
    cluster.initdb(first)
    cluster.begin(first)
    cluster.back_up(first)
    for node in (second, witness):
        give_secret(node, json.loads(invite(first, "--expires", "1h"))["secret"])
        cluster.join(node)
    cluster.wait_settled()
    switch_and_archive(cluster, second)

    for hosts in ((first, second, witness), (second, first, witness)):
        wanted, moment = make_mistake(cluster)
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
    switch_and_archive(cluster, first)
    wait_for("a status without problems", lambda: first.rmctl("status"), RECOVERY_S, 0.5)
