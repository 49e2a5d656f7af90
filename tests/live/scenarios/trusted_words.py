"""What raftmgr advises can be pasted, and it tells of what it cannot keep, or leaves behind."""

import os
import re
import shlex

import named_problems
from checks import expect
from cluster import Cluster, pg_bindir, server_major
from helpers.fence import ANSWER_S, Session, found, start_other_server, stay_silent, without_lease
from helpers.hosts import SURVEY_S, Machine
from helpers.server_settings import first_line
from shell import Failure, run, stays, wait_for
from trial import scenario
from wal import switch_to

ROLE = "o'$(touch ran)'"
WAIT_S = 40


def paste(node, beginning):
    """Gives a shell the line of status that begins so, and fails if that runs anything else."""
    def line():
        lines = [line.strip() for line in node.rmctl("status", check=False).stdout.splitlines()]
        return next((line for line in lines if line.startswith(beginning)), None)
    command = wait_for(f"a line of its own for '{beginning}'", line, WAIT_S, 0.3)
    program = shlex.join([node.cluster.program("rmctl"), "-f", node.conf])
    node.host.run(["sh", "-c", f'rmctl() {{ {program} "$@"; }}; cd {node.host.path("run")} && {command}'])
    if os.path.exists(node.host.path("run", "ran")):
        raise Failure(f"the pasted command has run a part of a name: {command}")


def advice_is_pasted(cluster, primary):
    """A rule with an odd role is added as it is. One with a password gets no command."""
    rule = f'host app "{ROLE}" all trust'
    first_line(primary, rule, "pg_hba.conf")
    primary.sql("SELECT pg_reload_conf()")
    paste(primary, "rmctl hba add ")
    expect(primary.rmctl("hba", "list").stdout, rule)
    named_problems.wait_gone(cluster, "hba_rule_missing")
    first_line(primary, "host app alice all trust", "pg_hba.conf")
    primary.sql("SELECT pg_reload_conf()")
    named_problems.follow(primary, "hba_rule_missing")
    undo = first_line(primary, "host app bob all ldap ldapserver=localhost ldapbasedn=a ldapbinddn=b ldapbindpasswd=c",
                      "pg_hba.conf")
    primary.sql("SELECT pg_reload_conf()")
    named_problems.wait(cluster, "hba_differs", primary)
    if "hba add" in primary.status_text():
        raise Failure(f"a rule that is shown without its password has a command: {primary.status_text()}")
    undo()


def published_schema_is_kept(cluster, first, second):
    """The tables follow a switchover. One that raftmgr may not change is a problem, and holds up no other."""
    def names_primary(node):
        wait_for("repmgr.nodes to name the new primary",
                 lambda: node.value("SELECT node_name FROM repmgr.nodes WHERE type = 'primary'") == node.name, WAIT_S, 0.3)
    first.sql("CREATE PUBLICATION everything FOR ALL TABLES")
    switch_to(cluster, second)
    names_primary(second)
    second.sql("ALTER TABLE repmgr.voting_term REPLICA IDENTITY DEFAULT, OWNER TO postgres;"
               " GRANT ALL ON repmgr.voting_term TO repmgr")
    first.rmctl("switchover", first.name, timeout_s=WAIT_S)
    names_primary(first)
    named_problems.wait(cluster, "schema_not_written", first, quotes=["replica identity"])
    first.sql("ALTER TABLE repmgr.voting_term REPLICA IDENTITY FULL")
    named_problems.wait_gone(cluster, "schema_not_written")


def warnings_are_given(primary):
    """Of slots at a switchover, of a shared line of the password file, and of nothing but the pause."""
    primary.sql("SELECT pg_create_logical_replication_slot('feed', 'pgoutput')", timeout_s=WAIT_S)
    wait_for("the switchover to name the slot",
             lambda: "has no copy of them: feed" in primary.rmctl("switchover", "--dry-run", check=False).stderr, WAIT_S, 0.5)
    expect(primary.rmctl("role", "password", timeout_s=2 * WAIT_S).stderr, 'the line with "*" for repmgr')
    primary.rmctl("pause")
    said = primary.rmctl("switchover", check=False).stderr
    if "failover is paused" not in said or "guard" in said:
        raise Failure(f"a switchover in a pause is refused by: {said}")
    primary.rmctl("unpause")


class Logical(Cluster):
    """Its servers can have logical slots, and seem to have pgaudit."""

    def before_first_start(self, node):
        super().before_first_start(node)
        with open(os.path.join(node.data, "postgresql.conf"), "a", encoding="utf-8") as file:
            file.write("wal_level = logical\npgaudit.log = 'all, -misc'\n")


@scenario(durability=(), bare="it writes its own rules, and publishes the schema")
def words_can_be_trusted(stage, note):
    """advice with odd names is pasted; pgaudit, a publication, logical slots and a shared password are told of"""
    cluster = stage.new_cluster(kind=Logical)
    first, second = cluster.data_nodes
    cluster.found()
    wait_for("a note of the audit log", lambda: "ALTER ROLE repmgr SET pgaudit.log = none" in first.status_text(), SURVEY_S, 0.5)
    first.sql("ALTER ROLE repmgr SET pgaudit.log = none")
    advice_is_pasted(cluster, first)
    note("pasted")
    published_schema_is_kept(cluster, first, second)
    note("published")
    wait_for("the end of that note", lambda: "audit log" not in first.status_text(), SURVEY_S, 0.5)
    warnings_are_given(first)


@scenario(durability=(), root=True, bare="it follows a first user")
def init_keeps_options(stage, _note):
    """each -c of the server's command line is in force after rmctl init, also a list, and one that a role hides"""
    machine = Machine(stage.new_cluster(1, 0).nodes[0])
    host, bindir = machine.host, pg_bindir()

    def as_owner(*words):
        return run(host.wrap([*machine.as_owner, "env", "-C", host.directory, *words], as_root=True), env=host.environment())

    def ask(user, query):
        return as_owner(f"{bindir}/psql", "-XAt", "-h", "/run", "-p", "5500", "-U", user, "postgres", "-c", query).stdout.strip()
    host.run([f"{bindir}/initdb", "--no-sync", "--wal-segsize=1", "-A", "trust", "-D", "shop"])
    as_owner(f"{bindir}/pg_ctl", "start", "-D", "shop", "-l", "shop.log", "-o",
             """-c port=1 -p 5500 -k /run -c 'search_path=App, "My,Own",public' -c work_mem=2MB --work-mem=9MB -cown.user=a=b"""
             " -c client_min_messages=log -c temp_tablespaces=")
    ask("postgres", "CREATE ROLE app LOGIN; ALTER ROLE postgres SET work_mem = '1MB'")
    expect(machine.init("shop", "--pgdata", host.path("shop")), "the empty temp_tablespaces")
    as_owner(f"{bindir}/pg_ctl", "stop", "-D", "shop")
    as_owner(f"{bindir}/pg_ctl", "start", "-D", "shop", "-l", "shop.log")
    names = "{search_path,work_mem,own.user,client_min_messages}"
    values = ask("app", f"SELECT current_setting(name) FROM unnest('{names}'::text[]) AS name")
    if values.splitlines() != ['app, "My,Own", public', "9MB", "a=b", "log"]:
        raise Failure(f"without its command line, the server has {values}")


@scenario(durability=(), root=True, bare="it follows a first user")
def first_steps_are_brief(stage, _note):
    """init, and a clone at a terminal, print a few lines; -v has the rest"""
    def lines_of(text):
        """One notice depends on the machine that runs the test."""
        return re.findall(r"^(?:INFO|NOTICE|DETAIL|HINT)\b(?!: this host is a virtual machine)", text, re.MULTILINE)

    cluster = stage.new_cluster(2, 0)
    first, second = cluster.data_nodes
    machine = Machine(second)
    second.host.run([f"{pg_bindir()}/initdb", "--no-sync", "--wal-segsize=1", "-A", "trust", "-D", "shop"])
    run(second.host.wrap([*machine.as_owner, f"{pg_bindir()}/pg_ctl", "start", "-D", second.host.path("shop"), "-l",
                          second.host.path("shop.log"), "-o", "-p 5500 -k /run"], as_root=True), env=second.host.environment())
    said = {"init": machine.init("shop", "--pgdata", second.host.path("shop"))}

    first.configure()
    cluster.initdb(first)
    cluster.begin(first)
    second.configure(join=[first])
    clone = [cluster.program("rmctl"), "-h", first.host.address, "-p", str(first.pg_port), "-U", "repmgr", "-d", "repmgr",
             "-f", second.conf, "standby", "clone", "--fast-checkpoint"]
    said["a clone"] = second.host.run(["script", "-qec", shlex.join(clone), "/dev/null"], timeout_s=2 * WAIT_S).stdout
    for what, text in said.items():
        if not 0 < len(lines_of(text)) <= 5:
            raise Failure(f"{what} prints {len(lines_of(text))} lines: {text}")
    told = second.host.run(["script", "-qec", shlex.join([*clone, "--force", "-v"]), "/dev/null"], timeout_s=2 * WAIT_S).stdout
    if len(lines_of(told)) <= 5:
        raise Failure(f"with -v, a clone prints only {told}")


@scenario(durability=None, root=True, bare="the application of the installation would wait for the lease too")
def lease_before_foreign_only(stage, _note):
    """without a lease no foreign row is committed, and a client whose answer is held back does not count as idle"""
    primary = found(stage)
    other = start_other_server(primary.cluster)
    primary.sql("CREATE EXTENSION postgres_fdw; CREATE SERVER other FOREIGN DATA WRAPPER postgres_fdw OPTIONS"
                f" (host '{other.host.address}', port '{other.pg_port}', dbname 'app');"
                " CREATE USER MAPPING FOR writer SERVER other OPTIONS (user 'writer', password_required 'false');"
                " CREATE FOREIGN TABLE far (id int) SERVER other; GRANT ALL ON far TO writer", database="app")
    block, statement, copy, patient, idle = sessions = [Session(primary) for _ in range(5)]
    block.ask("BEGIN; INSERT INTO far VALUES (1); SELECT 'open'", "open")
    copy.ask("BEGIN; COPY far FROM STDIN;\n3\n\\.\nSELECT 'open'", "open")
    with without_lease(primary):
        block.send("COMMIT")
        copy.send("COMMIT")
        statement.send("WITH sent AS (INSERT INTO far VALUES (2)) SELECT 'sent'")
        patient.send("BEGIN \\; SET idle_in_transaction_session_timeout = '1s'; SELECT 'alive'; COMMIT")
        idle.send(f"SET idle_session_timeout = '{1 if server_major() >= 14 else 0}s'; SELECT 'alive'")
        stay_silent("a primary without a lease has answered", *sessions)
        stays("the other server to be without rows", lambda: not other.sql("TABLE far", database="app"), 2)
    patient.expect("alive")
    idle.expect("alive")
    wait_for("the rows, with the lease", lambda: other.value("SELECT count(*) FROM far", database="app") == "3", ANSWER_S)
