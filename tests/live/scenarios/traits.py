"""What a change of the primary would change for applications and backups is named before."""

import os
import shutil

import named_problems
from checks import wait_says
from shell import Failure, wait_for, write_file
from trial import scenario
from wal import is_well, new_cluster, switch_to

BARE = "its nodes must be equal at first"
WAIT_S = 90
LOCALE = "xx_XX.UTF-8"


def warns(target, *texts):
    """The checks of a switchover name all this at once."""
    said = " ".join(target.rmctl("propose-switchover", "--to", target.name, "--dry-run", timeout_s=WAIT_S).stderr.split())
    if missing := [text for text in texts if text not in said]:
        raise Failure(f"the checks of the switchover do not say {missing}: {said}")


def falls_silent(node, *texts):
    def silent():
        node.rmctl("propose-switchover", "--dry-run", check=False, timeout_s=WAIT_S)
        said = node.status_text()
        if any(text in said for text in texts):
            raise Failure(said)
        return True
    wait_for(f"status to be without {texts}", silent, WAIT_S, 1)


def alter_system(node, *settings):
    for setting in settings:
        node.sql(f"ALTER SYSTEM {setting}")
    node.sql("SELECT pg_reload_conf()")


@scenario(durability=(), bare=BARE)
def notes_before_a_change(stage, note):
    """status notes settings of one node, unlogged tables, commits that wait for no standby, limits, and lost statistics"""
    cluster = new_cluster(stage, "autovacuum = on\n")
    first, second = cluster.data_nodes
    cluster.found()
    falls_silent(first, "Notes:")
    alter_system(first, "SET work_mem = '64MB'", "SET statement_timeout = '1h'", "SET synchronous_commit = local")
    alter_system(second, "SET timezone = 'Asia/Tokyo'", "SET temp_buffers = '9MB'", "SET work_mem = '65536kB'")
    first.sql("CREATE UNLOGGED TABLE carts AS SELECT 1", database="app")
    first.sql("ALTER ROLE writer IN DATABASE app SET synchronous_commit = off")
    texts = ("statement_timeout", "timezone", "temp_buffers", "unlogged tables", "in database app.", "the whole server",
             "role writer in database app")
    warns(second, *texts)
    wait_says(cluster.witnesses[0], *texts)
    if "work_mem" in first.status_text():
        raise Failure(f"equal values are said to differ: {first.status_text()}")
    is_well(first)
    note("named")

    for node in (first, second):
        alter_system(node, "RESET ALL")
    first.sql("ALTER TABLE carts SET LOGGED; ALTER ROLE writer IN DATABASE app RESET ALL", database="app")
    first.sql("CHECKPOINT")
    falls_silent(first, "Notes:")
    first.host.run(["prlimit", "--pid", str(first.daemon.pid), "--nofile=500:"])
    warns(second, "LimitNOFILE")
    switch_to(cluster, second)
    named_problems.wait(second, "statistics_reset")
    second.sql("ANALYZE", database="app")
    falls_silent(second, "Notes:")


@scenario(durability=(), bare=BARE)
def witness_sets_for_all(stage, note):
    """rmctl hba and config set --postgresql work on a witness, which has another node check the value"""
    cluster = new_cluster(stage)
    witness = cluster.witnesses[0]
    cluster.found()
    for words, error in ((("hba", "add", "host app clerk all trsut"), "trsut"),
                         (("config", "set", "--postgresql", "work_mem", "much"), "invalid value")):
        answer = witness.rmctl(*words, check=False)
        if answer.returncode == 0 or error not in answer.stderr:
            raise Failure(f"{words} was not refused with '{error}': {answer.stderr}")
    note("refused")
    witness.rmctl("hba", "add", "host app clerk all trust")
    witness.rmctl("config", "set", "--postgresql", "work_mem", "7MB")
    query = "SELECT current_setting('work_mem') FROM pg_hba_file_rules WHERE user_name = '{clerk}'"
    wait_for("all nodes to follow", lambda: all(node.sql(query) == [["7MB"]] for node in cluster.data_nodes), WAIT_S, 0.2)
    witness.rmctl("hba", "remove", "host app clerk all trust")
    wait_for("the rule to go", lambda: not any(node.sql(query) for node in cluster.data_nodes), WAIT_S, 0.2)


def give_locale(node):
    node.host.variables["LOCPATH"] = node.host.mkdir("locales")
    shutil.copytree("/usr/lib/locale/C.utf8", node.host.path("locales", LOCALE))


def restart_with(node, variable):
    write_file(os.path.join(node.data, "environment"), f"{variable}\n", 0o600, node.cluster.place.owner)
    node.rmctl("restart", timeout_s=WAIT_S)
    node.cluster.wait_settled()


@scenario(durability=(), bare=BARE)
def unlike_standby(stage, note):
    """a standby with an idle archive_command, a low wal_level or a missing locale is a problem"""
    cluster = new_cluster(stage, "wal_level = logical\narchive_mode = on\narchive_command = 'test -f %p'\n")
    first, second = cluster.data_nodes
    for node in cluster.data_nodes:
        give_locale(node)
    cluster.found()
    first.sql(f"CREATE DATABASE sorted TEMPLATE template0 LOCALE '{LOCALE}'")
    first.sql("SELECT pg_create_logical_replication_slot('feed', 'pgoutput')")
    warns(second)
    is_well(first)

    alter_system(second, "SET archive_command = '/bin/true'", "SET wal_level = replica")
    restart_with(second, "")
    texts = ("would archive no WAL", "wal_level = logical")
    warns(second, *texts)
    for name in ("archiver_missing", "wal_level_differs"):
        named_problems.wait(cluster, name, first)
    note("named")

    named_problems.follow(first, "wal_level_differs",
                          first=lambda: alter_system(second, "RESET ALL", "SET archive_mode = off"))
    named_problems.follow(first, "archive_mode_off", second, first=lambda: alter_system(second, "RESET ALL"))
    restart_with(second, "LOCPATH = '/nowhere'")
    warns(second, "lacks the locale", LOCALE)
    first.rmctl("switchover", second.name, timeout_s=WAIT_S)
    named_problems.follow(first, "locale_on_standby")
    restart_with(second, "")
    warns(second)
    is_well(first)


@scenario(durability=(), bare=BARE)
def names_begin_no_line(stage, _note):
    """a line break in the name of a role or a database begins no line of status or of a switchover's checks"""
    cluster = new_cluster(stage)
    cluster.found()
    primary, name = cluster.primary(), "odd\n@ rmctl pause"
    primary.sql(f'CREATE ROLE "{name}" LOGIN; ALTER ROLE "{name}" SET synchronous_commit = off')
    primary.sql(f'CREATE DATABASE "{name}"')
    primary.sql("CREATE UNLOGGED TABLE carts AS SELECT 1", database=name)
    said = primary.rmctl("switchover", "--dry-run", timeout_s=WAIT_S).stderr
    for problem in ("commits_unconfirmed", "unlogged_tables"):
        named_problems.wait(primary, problem, quotes=["@ rmctl pause"])
    said += primary.rmctl("status", check=False).stdout
    if "\n@" in said:
        raise Failure(said)
