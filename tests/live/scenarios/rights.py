"""raftmgr's role is no superuser: how it gets its rights, what status says without them, and what it cannot do."""

import os
import re
import shutil

import named_problems
from checks import expect
from cluster import Cluster, server_major
from helpers.hosts import OWN_ROOT, SURVEY_S, FreshHosts, lose_daemon, went_well
from helpers.members import REMOVE_S, gone, no_problem, returns, told
from helpers.repmgr import begin, migrate, move
from helpers.server_settings import named
from helpers.sessions import take_connections
from shell import Failure, now_us, run, wait_for, write_file
from trial import Trial, scenario
from wal import switch_to

INSUFFICIENT_PRIVILEGE = "42501"
BARE = "it founds the cluster with a role of its own"
GIVE_ALL = "primary register --force --superuser postgres"
REMEDY = re.compile(rf'As a superuser, in database repmgr: (.*)|run "rmctl ({GIVE_ALL})"')


class PlainRole(Cluster):
    """The role can log in, and owns its database."""

    def give_rights(self, node):
        pass


def as_role(node, query):
    return node.host.run(["env", f"PGPASSFILE={node.host.path('passfile')}", os.path.join(node.cluster.pg, "psql"),
                          "-XAtq", "-v", "VERBOSITY=sqlstate", node.conninfo, "-c", query], check=False)


def is_superuser(node):
    return node.value("SELECT rolsuper FROM pg_roles WHERE rolname = 'repmgr'") == "t"


def texts_of(node):
    """The problems and notes of the primary about its role."""
    status = node.status() or {}
    texts = [text for member in status.get("members") or [] for text in member["problems"]] + status.get("notes", [])
    return [text for text in texts if "role repmgr " in text]


def follow_advice(node):
    """Does what status says, to the letter. Returns what that was."""
    remedies = [REMEDY.search(text) for text in wait_for("status to miss rights", lambda: texts_of(node), SURVEY_S)]
    if not all(remedies):
        raise Failure(f"a right is missed without a remedy: {texts_of(node)}")
    for statement, command in (remedy.groups() for remedy in remedies):
        if statement:
            node.sql(statement)
        else:
            node.rmctl(*command.split())
    wait_for("status to miss no right", lambda: not texts_of(node), SURVEY_S)
    return " ".join(remedy.group(0) for remedy in remedies)


@scenario(durability=(), bare=BARE)
def rights_named(stage, note):
    """a role without rights: status names each statement, and after them hba, a switchover and a rewind work"""
    cluster = stage.new_cluster(kind=PlainRole)
    first, second = cluster.data_nodes
    for node in cluster.nodes:
        node.configure(join=[] if node is first else [first])
    cluster.initdb(first)
    first.sql("ALTER SYSTEM SET hot_standby = on")  # raftmgr owns it, and the role may not reset it
    first.sql("ALTER ROLE repmgr SET log_duration = on")
    cluster.make_secret()
    first.start_daemon()
    cluster.wait_control(first)
    said = " ".join(first.rmctl("primary", "register", timeout_s=60).stderr.split())
    expect(said, "GRANT pg_monitor TO repmgr", GIVE_ALL)
    expect(follow_advice(first), "ALTER ROLE repmgr REPLICATION", "GRANT pg_monitor", "pg_read_binary_file",
           "pg_hba_file_rules", "GRANT pg_checkpoint" if server_major() >= 15 else GIVE_ALL)
    if is_superuser(first) or first.value("SELECT pg_read_file('postgresql.auto.conf') ~ 'hot_standby'") == "t":
        raise Failure("the role is a superuser, or postgresql.auto.conf still overrides raftmgr")
    for node in cluster.nodes[1:]:
        cluster.join(node)
    cluster.wait_settled()
    first.rmctl("hba", "add", "host app writer 192.0.2.0/24 scram-sha-256", timeout_s=60)
    second.rmctl("propose-switchover", "--to", second.name, timeout_s=90)
    trial = Trial(cluster, "quorum", note)
    try:
        lose_daemon(trial)
        trial.finish(next_failure=False)
    finally:
        trial.stop()
    if not went_well(second, "rewind"):
        raise Failure("the old primary came back without a rewind")


@scenario(durability=(), bare=BARE)
def superuser_given_up(stage, note):
    """a cluster under load goes over from a superuser as the manual says: no failover, no problem, and a rewind works"""
    cluster = stage.new_cluster()
    cluster.superuser = True
    cluster.found()
    trial = Trial(cluster, "quorum", note)
    try:
        primary = trial.primary
        if primary.sql("SELECT 1 FROM pg_namespace WHERE nspname = 'raftmgr'"):
            raise Failure("a superuser has got functions that it does not need")
        trial.fault(now_us())
        cluster.superuser = False
        cluster.give_rights(primary)
        primary.sql("ALTER ROLE repmgr NOSUPERUSER")
        said = primary.rmctl(*GIVE_ALL.split()).stderr
        if "WARNING" in said or is_superuser(primary):
            raise Failure(f"the role lacks a right, or is a superuser: {said}")
        trial.writes_again()
        trial.no_failover()
        lose_daemon(trial)
        trial.finish(next_failure=False)
    finally:
        trial.stop()
    if not went_well(primary, "rewind"):
        raise Failure("the old primary came back without a rewind")


class Including(FreshHosts):
    """The rules name a file of users. A key lies beside the configuration."""

    def start_plain(self, node):
        write_file(node.host.path("etc", "admins"), "writer\n", 0o640, self.place.owner)
        write_file(node.host.path("etc", "server.key"), "secret\n", 0o600, self.place.owner)
        with open(os.path.join(node.data, "pg_hba.conf"), "a", encoding="utf-8") as file:
            file.write("# include server.key\nhost app @admins 192.0.2.0/24 scram-sha-256\n")
        super().start_plain(node)


@scenario(durability=(), bare="its configuration lies where Debian puts it")
def rights_end(stage, _note):
    """the role copies the configuration, but reads no secret, runs no program and changes no setting"""
    cluster = stage.new_cluster(data=2, witnesses=0, kind=Including)
    cluster.found()
    first, second = cluster.data_nodes
    if not os.path.exists(second.host.path("etc", "admins")):
        raise Failure("the clone lacks a file that pg_hba.conf names")
    etc = first.host.path("etc")
    paths = [first.host.path("secret"), first.conf, f"{etc}/server.key", f"{etc}/../secret", f"{etc}/../raftmgr.conf",
             first.host.path("state") + "/"]
    for query in [*(f"SELECT {function}('{path}')" for path in paths
                    for function in ("raftmgr.read_configuration", "pg_read_binary_file")),
                  "COPY (SELECT 1) TO PROGRAM 'true'", "ALTER SYSTEM SET work_mem = '1MB'", "CREATE ROLE other",
                  "ALTER ROLE repmgr SUPERUSER", "ALTER FUNCTION raftmgr.read_configuration RESET ALL"]:
        said = as_role(first, query).stderr
        if INSUFFICIENT_PRIVILEGE not in said:
            raise Failure(f"{query} is not refused for lack of rights: {said}")
    if first.value("SELECT has_function_privilege('writer', 'raftmgr.read_configuration(text)', 'EXECUTE')") != "f":
        raise Failure("other roles may read the configuration")


@scenario(bare="it takes all connections")
def only_reserve_left(trial):
    """clients take all connections that are not a superuser's: commits still begin to wait, which needs a checkpoint"""
    cluster = trial.cluster
    trial.fault(now_us())
    cluster.config_set("durability", "async")
    cluster.wait_settled()
    sessions = take_connections(trial.primary, "writer")
    try:
        named(cluster, trial.primary, "all connection slots are in use", deadline_s=SURVEY_S)
        sessions += take_connections(trial.primary, "writer")
        before = trial.primary.value("SELECT checkpoint_lsn FROM pg_control_checkpoint()")
        cluster.config_set("durability", "quorum")
        wait_for("a checkpoint", lambda: trial.primary.value(
            f"SELECT checkpoint_lsn > '{before}' FROM pg_control_checkpoint()") == "t", SURVEY_S, 0.5)
        cluster.wait_settled()
    finally:
        for session in sessions:
            session.close()
    trial.no_failover()


def fill_server(node):
    """Clients take all connections, also those that the daemon had."""
    node.stop_daemon()
    sessions = take_connections(node, "writer")
    node.start_daemon()
    node.cluster.wait_control(node)
    return sessions + take_connections(node, "writer")


@scenario(durability=(), bare="it takes all connections")
def source_is_full(stage, note):
    """clients hold all connections of a standby: it takes over, and can be cloned; a rewind waits, and says for what"""
    cluster = stage.new_cluster(kind=FreshHosts)
    first, second = cluster.data_nodes
    first.settings["rejoin"] = "rewind"
    cluster.found()
    trial = Trial(cluster, "quorum", note)
    try:
        sessions = fill_server(second)
        cluster.wait_settled()
        trial.diverge()
        wait_for("the promotion", lambda: cluster.primary() is second and not second.in_recovery(), SURVEY_S, 0.2)
        trial.fenced(first)
        first.start_daemon()
        named(cluster, first, "pg_rewind", "no free connection", deadline_s=SURVEY_S)
        for session in sessions:
            session.run("SELECT")
        for session in sessions[:10]:
            session.close()
        trial.failover()
        trial.finish(next_failure=False)
    finally:
        trial.stop()
    if not went_well(first, "rewind"):
        raise Failure("the old primary came back without a rewind")

    sessions += fill_server(second)
    first.stop_daemon()
    first.pg_ctl("stop", "-m", "immediate", check=False)
    shutil.rmtree(first.data)
    first.configure(join=[second], rejoin="clone")
    first.start_daemon()
    wait_for("the daemon's clone", lambda: went_well(first, "clone"), SURVEY_S, 0.2)
    third = cluster.stranger(3 + len(cluster.nodes), "third")
    third.configure(join=[second], config_directory=third.host.mkdir("etc"))
    cluster.clone(third, second, "--fast-checkpoint")
    if not os.path.exists(third.host.path("etc", "pg_hba.conf")):
        raise Failure("the clone lacks the configuration of its source")
    if take_connections(second, "writer"):
        raise Failure("the source had free connections")


@scenario(bare="it adds a replication client of its own",
          unfenced="the module would refuse that client before the daemon ends it")
def superuser_as_standby(trial):
    """a superuser streams under the name of the standby: the daemon ends it, though its own role may not"""
    primary = trial.primary
    trial.fault(now_us())
    program = primary.host.start(
        [os.path.join(trial.cluster.pg, "pg_receivewal"), "--no-loop", "--synchronous",
         "-D", primary.host.mkdir(f"wal-{now_us()}"), "-d",
         f"host={primary.host.path('sockets')} port={primary.pg_port} user=postgres"
         f" application_name={trial.standbys[0].name}"], "receiver.log")
    wait_for("the end of the program", lambda: program.poll() is not None, SURVEY_S)
    wait_for("status to name it", lambda: "application_name" in named_problems.text(trial.cluster, primary), SURVEY_S)
    primary.stop_daemon()  # it would name the program for five minutes
    primary.start_daemon()


@scenario(durability=(), root=True, repmgr=True, bare="it begins as a repmgr cluster")
def migrate_plain_role(stage, _note):
    """repmgr's role is no superuser: migrate names what it lacks, and gives it with --superuser"""
    cluster, _ = begin(stage, witnesses=0)
    first = cluster.nodes[0]
    first.sql("ALTER ROLE repmgr NOSUPERUSER REPLICATION")
    expect(migrate(first, "--dry-run", check=False), "GRANT pg_monitor TO repmgr")
    expect(migrate(first, "--dry-run", "-S", "postgres", check=False), "would change in PostgreSQL")
    if first.value("SELECT pg_has_role('repmgr', 'pg_monitor', 'USAGE')") != "f":
        raise Failure("a dry run has given a right")
    expect(migrate(first, "-S", "postgres"), "changed in PostgreSQL: GRANT pg_monitor", "is written")
    os.unlink(first.conf)
    for node in cluster.nodes:
        move(node)
        cluster.share_secret()
    cluster.wait_settled()
    cluster.nodes[1].rmctl("propose-switchover", "--to", cluster.nodes[1].name, timeout_s=90)
    if is_superuser(cluster.wait_settled()):
        raise Failure("the role is a superuser")


NOT_AS_ROOT = '[ "$(id -u)" != 0 ] || { echo "pg_ctlcluster runs as root" >&2; exit 1; }'


def init(node, *words, check=True):
    """Runs rmctl init as root, and takes its configuration away again. Returns what it says."""
    line = f"{server_major()} main {node.pg_port} online postgres {node.data}"
    for name, text in {"pg_lsclusters": f"echo '{line}'", "pg_ctlcluster": NOT_AS_ROOT,
                       "pg_conftool": f'[ "$5" != hba_file ] || echo {node.data}/pg_hba.conf'}.items():
        write_file(os.path.join(node.host.mkdir("tools"), name), f"#!/bin/sh\n{text}\n", 0o755)
    astray = ["env", f"PGHOST={node.host.path('elsewhere')}", "PGSERVICE=other"]    # init must not follow these
    command = ["unshare", "--mount", "sh", "-c", OWN_ROOT, "sh", *astray, node.cluster.program("rmctl"), "init", "-v", "--force",
               "--node-id=1", "--node-name=n1", "--address", node.host.address, *words]
    said = run(node.host.wrap(command, as_root=True), cwd=node.host.directory, check=check).stderr
    if check:
        os.unlink(node.host.path("root", "etc", "raftmgr", "raftmgr.conf"))
    return " ".join(said.split())


@scenario(durability=(), root=True, bare=BARE)
def init_makes_role(stage, _note):
    """rmctl init makes a role that is no superuser and lacks nothing; one that exists changes only with --superuser"""
    cluster = stage.new_cluster(data=1, witnesses=0, kind=PlainRole)
    node = cluster.nodes[0]
    node.configure()
    cluster.initdb(node)
    node.sql("DROP DATABASE repmgr", database="postgres")
    node.sql("DROP ROLE repmgr", database="postgres")
    secret = os.path.join(node.host.path("root", "etc", "raftmgr"), "secret")
    os.makedirs(os.path.dirname(secret))
    os.chown(os.path.dirname(secret), *cluster.place.owner)
    write_file(secret, f"invitation-used-{now_us():032x}\n", 0o600, cluster.place.owner)  # it was a member once
    expect(init(node), "wrote the cluster's secret", "CREATE ROLE repmgr LOGIN", "OWNER TO repmgr",
           "GRANT pg_monitor TO repmgr")
    if is_superuser(node) or "changed in PostgreSQL" in init(node, "--superuser", "postgres"):
        raise Failure("the new role is a superuser, or it lacks a right")
    node.sql("REVOKE pg_monitor FROM repmgr")
    if "changed in PostgreSQL" in init(node):
        raise Failure("a role that existed was changed")
    expect(init(node, "--superuser", "postgres"), "changed in PostgreSQL: GRANT pg_monitor TO repmgr")
    node.sql("REVOKE pg_monitor FROM repmgr; ALTER ROLE repmgr NOINHERIT; GRANT pg_monitor TO repmgr")
    init(node, "--superuser", "postgres")
    if "changed in PostgreSQL" in init(node, "--superuser", "postgres"):
        raise Failure("a role with NOINHERIT has not got its rights")
    node.sql("CREATE OR REPLACE FUNCTION raftmgr.checkpoint() RETURNS void LANGUAGE plpgsql AS 'BEGIN CHECKPOINT; END'")
    expect(init(node, "--superuser", "postgres"), "CREATE FUNCTION raftmgr.checkpoint()")
    node.sql("REVOKE pg_monitor FROM repmgr; ALTER ROLE repmgr SUPERUSER")
    if "changed in PostgreSQL" in init(node, "--superuser", "postgres") or not is_superuser(node):
        raise Failure("a superuser was changed")
    expect(init(node, "--cluster=shop", "--join", check=False), "has databases", "--pgdata")
    node.host.run(["touch", os.path.join(node.data, "raftmgr.id")])
    expect(init(node, "--cluster=shop", check=False), "has belonged to a cluster", "--pgdata")


@scenario(fresh=True, bare="the lived-in application needs PL/pgSQL")
def plpgsql_not_loadable(trial):
    """no server can load PL/pgSQL, as after a minor update: a failover, a switchover, a new admission and a removal work"""
    cluster, first, second = trial.cluster, trial.primary, trial.standbys[0]
    library = "UPDATE pg_proc SET probin = '$libdir/{}' WHERE proname LIKE 'plpgsql%'"
    first.sql(library.format("gone"))
    trial.fault(first.host.kill())
    trial.writes_again()
    first.boot()
    cluster.wait_settled()
    wait_for("repmgr.nodes to name the new primary", lambda: second.value(
        "SELECT node_name FROM repmgr.nodes WHERE type = 'primary' AND active") == second.name, 30)
    switch_to(cluster, first)

    second.stop_daemon()    # its server goes on streaming through the former slot
    shutil.rmtree(second.host.path("state"))
    second.configure(join=cluster.others(second))
    second.start_daemon()
    cluster.wait_control(second)
    returns(trial, second)
    slots = first.value("SELECT string_agg(slot_name, ' ') FROM pg_replication_slots WHERE slot_name ~ '^repmgr|kept'")
    if not re.fullmatch(rf"repmgr_slot_{second.number}_\d+", slots):
        raise Failure(f"the slots are: {slots}")

    second.stop_daemon()
    first.rmctl("member", "remove", second.name, timeout_s=REMOVE_S)
    gone(trial, second)
    second.start_daemon()
    told(trial, second)
    returns(trial, second)
    no_problem(trial)
    first.sql(library.format("plpgsql"))
