"""A node that would give wrong results is not elected without an operator, and one that would give errors ranks last."""

import os
import re
import shutil
import signal

import named_problems
from checks import expect, hold, refused, wait_says
from cluster import server_major
from shell import read_file, run, stays, wait_for, write_file
from trial import scenario
from wal import is_well

BARE = "its nodes must be equal at first"
WAIT_S = 90
HTTP_PORT = 8008
KEYS = 2000
LOCALE = "xx_XX.UTF-8"
# Both libraries sort in reverse. ICU has its major version in the names of its functions.
OTHER_LIBC = """
int strcmp(const char *, const char *);
const char *gnu_get_libc_version(void) { return "9.9"; }
int strcoll(const char *left, const char *right) { return strcmp(right, left); }
int strcoll_l(const char *left, const char *right, void *locale) { return strcmp(right, left); }
"""
OTHER_ICU = "".join(f"void ucol_getVersion_{major}(void *collator, unsigned char *version)"
                    " { version[0] = version[1] = 9; version[2] = version[3] = 0; }\n" for major in range(60, 100))
SORTED = f"TEMPLATE template0 LOCALE '{LOCALE}'"
LOOKUPS = ("SET enable_seqscan = off; SET enable_hashjoin = off; SET enable_mergejoin = off; SELECT count(*) FROM"
           f" generate_series(1, {KEYS}) AS n WHERE EXISTS (SELECT FROM names WHERE name = md5(n::text))")


def found(stage, options=SORTED, column="text", **shape):
    """Returns the data nodes of a cluster whose database shop has an index on text, and which raftmgr's role cannot enter."""
    cluster = stage.new_cluster(**shape)
    for node in cluster.data_nodes:
        node.host.variables["LOCPATH"] = node.host.mkdir("locales")
        shutil.copytree("/usr/lib/locale/C.utf8", node.host.path("locales", LOCALE))
    cluster.found()
    cluster.claim_tested = True
    primary = cluster.wait_settled()
    primary.sql(f"CREATE COLLATION sorted (LOCALE = '{LOCALE}')")  # as initdb does for each locale of a host
    # The servers may have another C library than raftmgrd. They name it from now on, and this makes the nodes ask them.
    primary.rmctl("switchover", "--dry-run", check=False, timeout_s=WAIT_S)
    primary.sql(f"CREATE DATABASE shop {options}", timeout_s=WAIT_S)
    primary.sql("REVOKE CONNECT ON DATABASE shop FROM PUBLIC")
    primary.sql(f"CREATE TABLE names (name {column} PRIMARY KEY);"
                f" INSERT INTO names SELECT md5(n::text) FROM generate_series(1, {KEYS}) AS n", database="shop")
    return cluster.data_nodes


def prepare_library(node, source):
    write_file(node.host.path("source"), source)
    run(["cc", "-shared", "-fPIC", "-fno-builtin", "-o", node.host.path("other.so"), "-xc", node.host.path("source")])
    write_file(os.path.join(node.data, "environment"), f"LD_PRELOAD = '{node.host.path('other.so')}'\n", 0o600,
               node.cluster.place.owner)


def upgrade_library(node, source=OTHER_LIBC):
    prepare_library(node, source)
    node.rmctl("restart", timeout_s=WAIT_S)
    node.cluster.wait_settled()


def finds_all(node):
    return int(node.value(LOOKUPS, database="shop")) == KEYS


def switch_off(node):
    node.host.freeze()
    node.host.kill()


def restart_daemon(node):
    node.stop_daemon(signal.SIGKILL)
    node.start_daemon()
    node.cluster.wait_control(node)


def is_elected(node):
    wait_for(f"{node.name} to be promoted", lambda: node.in_recovery() is False, WAIT_S, 0.2)


def serves_reads(node):
    address = f"http://{node.host.address}:{HTTP_PORT}/replica"
    return node.host.run(["curl", "-s", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_code}", address]).stdout == "200"


def run_confirmed(node, *words):
    done = node.rmctl(*words, check=False, timeout_s=WAIT_S)
    code = re.search(r"--confirm=\w+", done.stderr)
    hold(f"the command asks for a code: {done.stderr}", done.returncode != 0 and code)
    expect(done.stderr, "duplicate keys", "REINDEX")
    refused(node, (*words, "--confirm=00000000"), "confirmation code", timeout_s=WAIT_S)
    node.rmctl(*words, code.group(), timeout_s=WAIT_S)


def rebuild_indexes(node):
    node.sql("REINDEX DATABASE shop", database="shop", timeout_s=WAIT_S)
    if server_major(node.cluster.pg) >= 15:
        node.sql("ALTER DATABASE shop REFRESH COLLATION VERSION")


def write_without(primary, node):
    """Commits a row that this standby does not get, and then loses the primary's host."""
    receiver = int(node.value("SELECT pid FROM pg_stat_wal_receiver"))
    os.kill(receiver, signal.SIGSTOP)
    sender = primary.value(f"SELECT pid FROM pg_stat_replication WHERE application_name = '{node.name}'")
    os.kill(int(sender), signal.SIGSTOP)
    primary.sql("CREATE TABLE last AS SELECT 42 AS answer")
    switch_off(primary)
    os.kill(receiver, signal.SIGCONT)


@scenario(durability=(), root=True, bare=BARE, program="cc")
def unfit_gives_its_wal(stage, _note):
    """a standby that sorts differently has the last commit, which a fit standby copies before it is elected; nobody has looked"""
    primary, unfit, fit = found(stage, data=3, witnesses=0)
    upgrade_library(unfit)
    hold("the other order really misses rows", not finds_all(unfit))
    write_without(primary, fit)
    hold("the fit standby is elected", primary.cluster.wait_primary(primary, WAIT_S) is fit)
    hold("it has the last commit, and finds each key", fit.value("TABLE last") == "42" and finds_all(fit))


@scenario(durability=(), root=True, bare=BARE, program="cc")
def unfit_waits_for_operator(stage, note):
    """the only standby sorts differently: the primary restarts in place, a failover needs a code, and status asks for REINDEX"""
    primary, standby = found(stage, http_listen=f"0.0.0.0:{HTTP_PORT}")
    cluster, witness = primary.cluster, primary.cluster.witnesses[0]
    hold("a fit standby serves reads", serves_reads(standby))
    upgrade_library(standby)
    wait_says(witness, "NOT SURVIVABLE", f"{standby.name} sorts text differently")
    hold("an unfit one does not", not serves_reads(standby))
    postmaster = primary.postmaster()
    primary.kill_postmaster()
    wait_for("a start in place",
             lambda: primary.postmaster() not in (None, postmaster) and primary.in_recovery() is False, WAIT_S)
    cluster.wait_settled()
    note("started in place")

    switch_off(primary)
    wait_says(witness, "rmctl standby promote", deadline_s=WAIT_S)
    for node in (standby, witness):
        restart_daemon(node)
    wait_says(witness, "rmctl standby promote", "sorts text differently", deadline_s=WAIT_S)
    stays("the failover waits", standby.in_recovery, 3, 0.5)
    run_confirmed(standby, "standby", "promote")
    restart_daemon(standby)
    named_problems.wait(witness, "collation_outdated", standby, quotes=["REINDEX", "shop"])
    primary.boot()
    cluster.wait_settled(WAIT_S)
    hold("the node that built the indexes is not blamed",
         not any(name.startswith("collation") for name in named_problems.names(witness, primary)))
    hold("status exits with 25", witness.rmctl("status", check=False).returncode == 25)
    note("named after the failover")

    rebuild_indexes(standby)
    named_problems.wait_gone(witness, "collation_outdated", within_s=WAIT_S)
    named_problems.wait(witness, "collation_differs", primary, WAIT_S)
    upgrade_library(primary)
    is_well(witness)
    hold("both nodes find each key", finds_all(standby) and finds_all(primary))


@scenario(durability=(), root=True, bare=BARE, program="cc")
def unfit_since_the_outage(stage, _note):
    """a standby whose host gets another C library while the primary is gone is not elected when it returns"""
    primary, standby = found(stage)
    primary.rmctl("switchover", "--dry-run", timeout_s=WAIT_S)
    prepare_library(standby, OTHER_LIBC)
    primary.host.freeze()
    switch_off(standby)
    primary.host.kill()
    standby.boot()
    wait_says(primary.cluster.witnesses[0], "rmctl standby promote", "sorts text differently", deadline_s=WAIT_S)
    hold("it is still a standby", standby.in_recovery())


@scenario(durability=(), bare=BARE, program="cc")
def unfit_by_one_index(stage, _note):
    """another ICU bars a standby only while an index uses ICU, and a switchover to it then needs a code"""
    primary, standby = found(stage, options="", column='text COLLATE "de-x-icu"')
    upgrade_library(standby, OTHER_ICU)
    named_problems.wait(primary, "collation_differs", standby, quotes=["ICU", "shop"])
    refused(primary, ("switchover",), "no standby could become primary", timeout_s=WAIT_S)
    primary.sql("ALTER TABLE names DROP CONSTRAINT names_pkey", database="shop")
    is_well(primary)
    primary.sql("ALTER TABLE names ADD PRIMARY KEY (name)", database="shop")
    named_problems.wait(primary, "collation_differs", standby, WAIT_S)
    run_confirmed(primary, "switchover", standby.name)
    named_problems.wait(primary, "collation_outdated", standby)
    standby.sql('REINDEX TABLE names; ALTER COLLATION "de-x-icu" REFRESH VERSION', database="shop")
    named_problems.wait_gone(primary, "collation_outdated", within_s=WAIT_S)
    named_problems.wait(primary, "collation_differs", primary, WAIT_S)


@scenario(durability=(), root=True, bare=BARE, program="cc")
def unfit_after_reindex(stage, _note):
    """the node with the old library is unfit once an index is rebuilt, also if it was away then, and before any refresh"""
    former, primary = found(stage, http_listen=f"0.0.0.0:{HTTP_PORT}")
    upgrade_library(primary)
    named_problems.wait(former, "collation_differs", primary, WAIT_S)
    run_confirmed(former, "switchover", primary.name)
    former.stop_daemon()
    named_problems.wait(primary, "collation_outdated", primary, WAIT_S)
    primary.sql("REINDEX TABLE names", database="shop", timeout_s=WAIT_S)
    former.start_daemon()
    named_problems.wait(primary, "collation_differs", former, WAIT_S, quotes=["shop"])
    hold("it serves no reads", not serves_reads(former))


@scenario(durability=(), root=True, bare=BARE, program="cc")
def other_library_is_harmless(stage, _note):
    """another C library and ICU change nothing for databases with C and C.UTF-8, until an index folds the case of letters"""
    primary, standby = found(stage, options="TEMPLATE template0 LOCALE 'C.UTF-8'", http_listen=f"0.0.0.0:{HTTP_PORT}")
    primary.sql("CREATE TABLE documents (body jsonb); CREATE INDEX ON documents ((body ->> 'name'))", database="shop")
    primary.sql('CREATE UNLOGGED TABLE loose (name text COLLATE "de-x-icu" PRIMARY KEY)', database="shop")
    primary.sql("DROP DATABASE postgres")
    primary.sql(f"CREATE DATABASE postgres {SORTED}", timeout_s=WAIT_S)  # as initdb makes it on most hosts
    upgrade_library(standby, OTHER_ICU + 'const char *gnu_get_libc_version(void) { return "9.9"; }')
    primary.sql("CREATE INDEX folded ON names (lower(name))", database="shop")
    named_problems.wait(primary, "collation_differs", standby, WAIT_S, quotes=["libc"])
    primary.sql("DROP INDEX folded", database="shop")
    wait_says(primary, "One more failure: survivable.", deadline_s=WAIT_S)
    hold("it serves reads", serves_reads(standby))
    switch_off(primary)
    is_elected(standby)
    primary.boot()
    primary.cluster.wait_settled(WAIT_S)
    is_well(primary)


@scenario(durability=(), root=True, bare=BARE)
def versions_are_forged(stage, _note):
    """false collation versions that a user writes into the catalog make no node unfit, also after a restart"""
    primary, standby = found(stage)
    primary.sql(f"CREATE COLLATION forged (LOCALE = '{LOCALE}', VERSION = '1.0');"
                " CREATE COLLATION forged_icu (PROVIDER = icu, LOCALE = 'de', VERSION = '1.0');"
                " CREATE INDEX ON names (name COLLATE forged, name COLLATE forged_icu)", database="shop")
    if server_major(primary.cluster.pg) >= 15:
        primary.sql(f"CREATE DATABASE forged {SORTED} COLLATION_VERSION '1.0'", timeout_s=WAIT_S)
    standby.rmctl("restart", timeout_s=WAIT_S)
    restart_daemon(standby)
    primary.cluster.wait_settled()
    primary.rmctl("switchover", "--dry-run", timeout_s=WAIT_S)
    wait_says(primary, "One more failure: survivable.")
    is_well(primary)
    switch_off(primary)
    is_elected(standby)
    hold("no node is blamed", not any(name.startswith("collation") for name in named_problems.names(standby)))


def add_rules(node, *users):
    path = os.path.join(node.data, "pg_hba.conf")
    write_file(path, read_file(path) + "".join(f"host app {user} all trust\n" for user in users), 0o600, node.cluster.place.owner)
    node.sql("SELECT pg_reload_conf()")


def admits(node, user):
    return node.host.run([os.path.join(node.cluster.pg, "psql"), "-Xc", "SELECT", f"{node.conninfo} dbname=app user={user}"],
                         False).returncode == 0


@scenario(durability=(), root=True, bare=BARE)
def missing_rule_outlasts_failover(stage, _note):
    """a standby that lacks two rules is elected, and status prints `hba add` for each while the old primary is off"""
    primary, standby = found(stage, options="")
    witness = primary.cluster.witnesses[0]
    primary.sql("CREATE ROLE clerk LOGIN; CREATE ROLE porter LOGIN")
    add_rules(primary, "clerk", "porter")
    wait_says(witness, f"survivable, but {standby.name} lacks a rule of pg_hba.conf")
    switch_off(primary)
    is_elected(standby)
    restart_daemon(standby)
    for user in ("clerk", "porter"):
        hold(f"{user} is refused", not admits(standby, user))
        row = named_problems.wait(standby, "hba_rule_missing", standby, command=True, quotes=[user, primary.name])
        standby.rmctl("hba", "add", re.search("'(.*)'", row["command"])[1], check=False, timeout_s=WAIT_S)
        wait_for(f"{user} to be admitted", lambda user=user: admits(standby, user), WAIT_S, 0.5)
    named_problems.wait_gone(standby, "hba_rule_missing")
    primary.boot()
    primary.cluster.wait_settled(WAIT_S)
    is_well(witness)


@scenario(durability=(), root=True, bare=BARE)
def missing_rule_ranks_last(stage, _note):
    """a standby that lacks a rule hands its last WAL to one that has added it in time, and that one is not blamed afterwards"""
    primary, _flawed, sound = found(stage, options="", data=3, witnesses=0)
    add_rules(primary, "clerk")
    named_problems.wait(primary, "hba_rule_missing", quotes=[sound.name])
    add_rules(sound, "clerk")
    wait_for("the sound standby to rank first",
             lambda: [row["node_id"] for row in primary.status()["candidates"] if row["rank"] == 1] == [sound.number], WAIT_S)
    wait_says(primary, "One more failure: survivable.")
    write_without(primary, sound)
    hold("it is elected", primary.cluster.wait_primary(primary, WAIT_S) is sound)
    hold("it has the last commit", sound.value("TABLE last") == "42")
    hold("status does not name it", f"{sound.name} lacks a rule" not in " ".join(sound.status_text().split()))
