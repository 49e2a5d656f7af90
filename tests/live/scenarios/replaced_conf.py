"""Another program owns postgresql.conf. Whatever it does to the file, the durability and the shared parameters stay.

The server's own log is the judge of moments: the postmaster writes a line for each value that a reload changes.
"""

import os
import re
import signal
import subprocess

import named_problems
from cluster import Cluster
from helpers.hosts import DebianCluster
from helpers.logs import log_lines
from helpers.replaced_conf import (ADOPTED, BARE, HOSTILE, INSERT, PATIENCE_S, Watch, adopted, changes, lock, main_file, reload,
                                   template)
from shell import Failure, read_file, wait_for, write_file
from trial import scenario, variant

OWN = ("cpu_tuple_cost", "random_page_cost", "seq_page_cost", "from_collapse_limit", "join_collapse_limit")


def put(node, text, path=None):
    """By a rename, as such tools do."""
    path = path or main_file(node)
    write_file(path + ".new", text, 0o644, node.cluster.place.owner)
    os.replace(path + ".new", path)


def share(cluster, name, value, shown=None):
    said = cluster.primary().rmctl("config", "set", "--postgresql", name, value).stderr
    wait_shown(cluster.data_nodes, name, shown or value)
    return " ".join(said.split())


def wait_shown(nodes, name, value):
    wait_for(f"{name} = {value}", lambda: all(node.value(f"SHOW {name}") == value for node in nodes), PATIENCE_S, 0.1)


class AdoptedDebian(DebianCluster):
    """Its standbys run before raftmgr comes, too."""

    def start_replica(self, node, source):
        node.host.run(["env", f"PGPASSFILE={node.host.path('passfile')}", os.path.join(self.pg, "pg_basebackup"), "-D",
                       node.data, "-R", "-c", "fast", "-d", source.conninfo])
        etc = node.host.path("etc")
        for name in os.listdir(source.host.path("etc")):
            put(node, read_file(source.host.path("etc", name)), os.path.join(etc, name))
        self.own_places(node)
        node.pg_ctl("-w", "-l", node.host.path("log", "start.log"), "-o", f"-c config_file={main_file(node)}", "start")


@scenario(durability=(), bare=BARE)
def archive_over_replaced_file(stage, note):
    """the cluster's archive_command stays in force when postgresql.conf is put back, and after a crash"""
    cluster = stage.new_cluster()
    cluster.before_first_start = lambda node: put(node, template(node) + "archive_mode = on\narchive_command = '/bin/true'\n")
    cluster.found()
    primary, archive = cluster.primary(), cluster.primary().host.mkdir("archive")
    said = share(cluster, "archive_command", f"cp %p {archive}/%f")
    if "on all nodes" not in said:
        raise Failure(f"the value is active, but rmctl says: {said}")
    watch, segments = Watch(cluster.data_nodes, ["archive_command"]), []
    for number in range(3):
        for node in cluster.data_nodes:
            put(node, template(node))
            reload(node)
        primary.sql(INSERT.format(number), database="app")
        segments.append(primary.value("SELECT pg_walfile_name(pg_switch_wal())"))
    watch.check("the replacements")
    wait_for("each segment in the archive", lambda: set(segments) <= set(os.listdir(archive)), PATIENCE_S)
    for node in cluster.data_nodes:
        put(node, template(node))
        node.kill_postmaster()
        cluster.wait_settled()
    wait_shown(cluster.data_nodes, "archive_command", f"cp %p {archive}/%f")
    note(f"{len(segments)} segments archived")


def cut_and_insert(cluster, primary, number):
    """The daemon has no time for a repair. The host is lost after a commit that no standby can have got."""
    session = primary.psql("app")
    primary.daemon.send_signal(signal.SIGSTOP)
    put(primary, template(primary))
    reload(primary)
    primary.host.link(False)
    try:
        acknowledged = primary.host.run([*session, "-c", INSERT.format(number)], False, 1).returncode == 0
    except (Failure, subprocess.TimeoutExpired):
        acknowledged = False
    primary.host.kill()
    successor = cluster.wait_primary(not_node=primary, deadline_s=PATIENCE_S)
    if acknowledged and not successor.sql(f"SELECT 1 FROM live_rows WHERE id = {number}", database="app"):
        raise Failure(f"{primary.name} has acknowledged a row that {successor.name} lacks")
    primary.host.link(True)
    primary.boot()
    return cluster.wait_settled()


@scenario(root=True, **ADOPTED)
def commit_over_replaced_file(stage, _note):
    """an adopted primary gets its old postgresql.conf back and is lost, and then its adopted successor: no row is lost"""
    cluster = adopted(stage)
    primary = cluster.primary()
    for number in range(2):
        primary = cut_and_insert(cluster, primary, number)


def link(node, text):
    put(node, text, node.host.path("linked.conf"))
    os.symlink(node.host.path("linked.conf"), main_file(node) + ".new")
    os.replace(main_file(node) + ".new", main_file(node))


def include_directory(node, text):
    put(node, HOSTILE, os.path.join(node.host.mkdir("conf.d"), "z.conf"))
    put(node, text + f"include_dir = '{node.host.path('conf.d')}'\n")


WAYS = {
    "lines at the end": lambda node, _text: write_file(main_file(node), read_file(main_file(node)) + HOSTILE),
    "a rename": put,
    "a file with its own values": lambda node, text: put(node, text + HOSTILE),
    "an empty file": lambda node, _text: put(node, ""),
    "a link": link,
    "include_dir": include_directory,
    "a file that cannot be written": lock,
}


@variant("replaced-on-debian", "with the configuration outside the data directory", {"kind": AdoptedDebian})
@scenario(**ADOPTED)
def replaced_in_every_way(stage, _note, kind=Cluster):
    """no postgresql.conf changes raftmgr's values on adopted servers; with the last one they switch over and restart"""
    cluster = adopted(stage, kind)
    first, second = cluster.data_nodes
    share(cluster, "work_mem", "5MB")
    texts = {node: template(node) for node in cluster.data_nodes}
    watch = Watch(cluster.data_nodes)
    for way, replace in WAYS.items():
        for node, text in texts.items():
            replace(node, text)
            reload(node)
        watch.check(way)
    wait_for("the notes", lambda: {"includes_missing", "synchronous_commit_ignored"} <= named_problems.names(first),
             PATIENCE_S, 0.3)
    share(cluster, "work_mem", "6MB")
    second.rmctl("propose-switchover", "--to", second.name, timeout_s=90)
    if cluster.wait_settled() is not second:
        raise Failure("the switchover has not come about")
    wait_shown(cluster.data_nodes, "synchronous_commit", "on")
    wait_shown(cluster.data_nodes, "work_mem", "6MB")
    if "raftmgr" in read_file(os.path.join(first.data, "postgresql.auto.conf")):
        raise Failure("a server that raftmgrd has started still has the pin")
    for node in cluster.data_nodes:
        os.chmod(node.host.path("locked"), 0o755)


@scenario(durability=(), bare=BARE)
def commit_level_of_the_file(stage, _note):
    """synchronous_commit of postgresql.conf counts if it waits for a standby, or if the durability is async"""
    cluster = stage.new_cluster()
    cluster.found()
    primary = cluster.primary()
    text = read_file(main_file(primary))
    put(primary, text + "synchronous_commit = remote_apply\n")
    reload(primary)
    wait_shown([primary], "synchronous_commit", "remote_apply")
    put(primary, text + "synchronous_commit = off\n")
    reload(primary)
    wait_shown([primary], "synchronous_commit", "on")
    if any('"off"' in line for line in changes(primary, ["synchronous_commit"])):
        raise Failure("for a moment commits waited for no standby")
    cluster.config_set("durability", "async")
    wait_shown([primary], "synchronous_commit", "off")
    cluster.config_set("durability", "quorum")
    wait_shown([primary], "synchronous_commit", "on")
    cluster.wait_settled()


def wait_pin(node):
    path = os.path.join(node.data, "postgresql.auto.conf")
    wait_for("the pin", lambda: "include_if_exists 'raftmgr.postgresql.conf'" in read_file(path), PATIENCE_S, 0.05)
    return read_file(path)


@scenario(**ADOPTED)
def alter_system_when_adopted(stage, _note):
    """ALTER SYSTEM keeps its own values, and leaves none of raftmgr's behind; what it overrides is repaired and logged"""
    cluster = adopted(stage)
    primary = cluster.primary()
    share(cluster, "work_mem", "5MB")
    share(cluster, "datestyle", "iso, dmy", "ISO, DMY")
    watch = Watch([primary])
    for number in range(20):
        put(primary, template(primary))
        primary.sql(f"ALTER SYSTEM SET {OWN[number % len(OWN)]} = {number + 1}")
        reload(primary)
    watch.check("ALTER SYSTEM SET")
    left = set(re.findall(r"^([a-z_]+) = ", wait_pin(primary), re.M))
    if left != set(OWN) or log_lines(primary, "pg.settings_overridden"):
        raise Failure(f"postgresql.auto.conf has {left}, or an override was logged")
    wait_for("the include line", lambda: "raftmgr.postgresql.conf" in read_file(main_file(primary)), PATIENCE_S, 0.1)
    primary.sql("ALTER SYSTEM RESET ALL")
    reload(primary)
    wait_pin(primary)
    watch.check("ALTER SYSTEM RESET ALL")
    primary.sql("ALTER SYSTEM SET work_mem = '7MB'")
    reload(primary)
    wait_for("the events", lambda: log_lines(primary, "setting=work_mem") == 2, PATIENCE_S, 0.1)
    wait_shown([primary], "work_mem", "5MB")
    wanted = primary.value("SHOW synchronous_standby_names")
    primary.daemon.send_signal(signal.SIGSTOP)
    put(primary, template(primary))
    primary.sql("ALTER SYSTEM RESET ALL")
    reload(primary)
    primary.daemon.send_signal(signal.SIGCONT)
    wait_for("the event", lambda: log_lines(primary, "setting=synchronous_standby_names"), PATIENCE_S, 0.05)
    wait_shown([primary], "synchronous_standby_names", wanted)
    cluster.wait_settled()


class WithOptions(Cluster):
    """Its servers were started with values on the command line."""

    def start_plain(self, node):
        node.pg_ctl("-w", "-l", node.host.path("log", "start.log"), "-o", "-c work_mem=3MB", "start")


@scenario(**ADOPTED)
def shared_not_in_force(stage, _note):
    """status and config set name a shared parameter that the command line, a restart or an error keeps out of force"""
    cluster = adopted(stage, WithOptions)
    first, second = cluster.data_nodes

    def says(name, value):
        return " ".join(first.rmctl("config", "set", "--postgresql", name, value).stderr.split())

    def expect(said, words):
        if words not in said:
            raise Failure(f"'{words}' is missing in: {said}")
    expect(says("work_mem", "3072kB"), "on all nodes")
    expect(says("work_mem", "5MB"), f"not be active yet on {first.name}, {second.name}")
    expect(first.status_text(), "command line overrides the cluster's work_mem")
    if first.rmctl("status", check=False).returncode == 0 or not log_lines(first, "setting=work_mem"):
        raise Failure("status ends with 0, or the override is not logged")
    expect(says("datestyle", "iso, dmy"), "on all nodes")
    expect(says("shared_buffers", "40MB"), "not be active yet")
    text = read_file(main_file(second))
    put(second, text + "no_such_setting = 1\n")
    expect(says("jit", "false"), f"not be active yet on {second.name}")
    expect(first.status_text(), "the cluster's jit is not active")
    put(second, text)
    named_problems.follow(first, "shared_parameter_overridden", second)
    cluster.wait_settled()
    expect(says("work_mem", "5MB"), "on all nodes")
    wait_for("a status without problems", lambda: first.rmctl("status", check=False).returncode == 0, PATIENCE_S, 0.3)


@scenario(**ADOPTED)
def copy_of_adopted_server(stage, _note):
    """a base backup of an adopted primary, taken just after ALTER SYSTEM, starts alone after rmctl detach"""
    cluster = adopted(stage)
    primary, copy = cluster.primary(), cluster.stranger(9, "copy")
    path = os.path.join(copy.data, "postgresql.auto.conf")
    wait_pin(primary)
    primary.sql("ALTER SYSTEM SET work_mem = '7MB'")
    expanded = wait_for("the pin's values", lambda: primary.sql("ALTER SYSTEM SET jit = off") or "raftmgr.written" in (
        text := read_file(os.path.join(primary.data, "postgresql.auto.conf"))) and text, PATIENCE_S)
    copy.configure()
    copy.host.run(["env", f"PGPASSFILE={copy.host.path('passfile')}", os.path.join(cluster.pg, "pg_basebackup"), "-D",
                   copy.data, "-c", "fast", "-d", primary.conninfo])
    put(copy, expanded, path)
    copy.host.run([cluster.program("rmctl"), "detach", copy.data])
    cluster.start_plain(copy)
    copy.sql(INSERT.format(1), database="app")
    if "raftmgr" in read_file(path) or copy.value("SHOW work_mem") != "7MB":
        raise Failure(f"the copy's postgresql.auto.conf has: {read_file(path)}")
    copy.host.kill()
