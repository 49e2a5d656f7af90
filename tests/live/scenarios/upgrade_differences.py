"""An upgrade compares the old server with the new one, and neither it nor a restore drops what nothing has replaced.

Each scenario has several cases on one cluster, which has had a switchover, and names all that fail.
"""

import contextlib
import glob
import os
import shutil
import signal
import subprocess
import time

import gates
import majors
import named_problems
import restoring
from acks import Load, longest_gap, lost_rows, wait_caught_up
from checks import expect, hold
from cluster import bindir_of_major
from helpers.major_upgrades import WAIT_S, Cases, begin, needs
from lived.neighbours import has_slot
from restoring import BARE, ArchivingCluster, mark
from shell import Failure, ms, now_us, wait_for, write_file
from trial import scenario
from wal import SmallWalCluster, switch_to

SLOW_CONSUMER_S = 4  # longer than a switchover waits for one
BUSY_HOST_MS = 5000  # by which a busy machine may delay the way back
LOGICAL = "wal_level = logical\n"
OWN_FILES = ("pg_hba.conf.bak", "postgresql.conf.orig", "pg_dump_shop.sql", "raftmgr.conf.bak", "pg_exports/orders.csv")


class GatedArchive(ArchivingCluster):
    """The archive takes two seconds for a file while `slow` exists, and fails while `down` does."""

    archive_command = ("test ! -e {archive}/../down && if test -e {archive}/../slow; then sleep 2; fi &&"
                       " test ! -f {archive}/%f && cp %p {archive}/%f")

    def turn(self, name, on):
        if on:
            write_file(self.store.path(name), "")
        else:
            os.unlink(self.store.path(name))


def found(stage, major, kind=SmallWalCluster, conf="", data=2, witnesses=1):
    """A cluster whose tasks can be held at gates."""
    cluster = stage.new_cluster(data, witnesses, kind=kind)
    cluster.pg = bindir_of_major(major)
    cluster.conf += conf
    gates.install(cluster)
    cluster.found()
    restoring.make_marks(cluster)
    return cluster


def consume(node, slot):
    """Starts pg_recvlogical, as the last program of the node's host."""
    node.host.start([os.path.join(node.cluster.pg, "pg_recvlogical"), "-h", node.host.path("sockets"), "-p", str(node.pg_port),
                     "-U", "postgres", "-d", "app", "--slot", slot, "--start", "--no-loop", "-f", node.host.path(slot)],
                    f"{slot}.log")
    wait_for(f"the consumer of {slot}", lambda: node.sql(
        f"SELECT 1 FROM pg_replication_slots JOIN pg_stat_replication ON pid = active_pid WHERE slot_name = '{slot}'"
        " AND state = 'streaming'"), WAIT_S, 0.1)


def make_slot(node, name, more=""):
    node.sql(f"SELECT pg_create_logical_replication_slot('{name}', 'test_decoding'{more})", database="app", timeout_s=WAIT_S)


def changes(node, slot):
    return str(node.sql(f"SELECT data FROM pg_logical_slot_get_changes('{slot}', NULL, NULL)", database="app"))


def installation_without(cluster, major, name):
    """The programs of this version in a place of their own, without one file for text search."""
    bindir = bindir_of_major(major)
    top, share = os.path.join(cluster.place.directory, "lacking"), f"share/postgresql/{major}"
    source = bindir.removesuffix(f"/lib/postgresql/{major}/bin")
    shutil.copytree(f"{source}/{share}", f"{top}/{share}", ignore=shutil.ignore_patterns(name, "man", "*_*.affix"),
                    ignore_dangling_symlinks=True)
    shutil.copytree(bindir, f"{top}/lib/postgresql/{major}/bin")
    os.symlink(f"{source}/lib/postgresql/{major}/lib", f"{top}/lib/postgresql/{major}/lib")
    return f"{top}/lib/postgresql/{major}/bin"


def give_key(node, mode):
    """TLS for the next start."""
    key, certificate = node.host.path("server.key"), node.host.path("server.crt")
    if not os.path.exists(key):
        node.host.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
                       "-subj", "/CN=db", "-keyout", key, "-out", certificate])
    os.chmod(key, mode)
    return f"ssl = on\nssl_key_file = '{key}'\nssl_cert_file = '{certificate}'\n"


def add_losses(cluster, primary, standby):
    """One of each kind. Returns the standby that is no member."""
    primary.sql("CREATE UNLOGGED TABLE scratch AS SELECT 1; SELECT pg_replication_origin_create('capture'); CREATE ROLE clerk;"
                f" ALTER ROLE clerk SET session_preload_libraries = '{os.path.dirname(cluster.pg)}/lib/auto_explain';"
                " CREATE TEXT SEARCH DICTIONARY words (TEMPLATE = synonym, SYNONYMS = synonym_sample)", database="app")
    make_slot(primary, "idle")
    standby.host.start([*standby.psql("app"), "-c", "SELECT pg_create_logical_replication_slot('reports', 'pgoutput')"],
                       "slot.log")
    wait_for("the standby's slot", lambda: primary.sql("SELECT pg_log_standby_snapshot()") and standby.sql(
        "SELECT 1 FROM pg_replication_slots WHERE slot_name = 'reports' AND NOT active"), WAIT_S, 0.2)
    outside = cluster.stranger(9, "outside")
    outside.configure()
    outside.host.run([os.path.join(cluster.pg, "pg_basebackup"), "-D", outside.data, "-c", "fast", "--no-sync", "-R", "-C", "-S",
                      "analytics", "-h", primary.host.path("sockets"), "-p", str(primary.pg_port), "-U", "postgres"])
    write_file(os.path.join(outside.data, "raftmgr.postgresql.conf"), "", 0o600, cluster.place.owner)
    outside.pg_ctl("-w", "-l", outside.host.path("log", "start.log"), "-o",
                   "-c listen_addresses= -c unix_socket_directories=" + outside.host.path("sockets"), "start")
    wait_for("its stream", lambda: primary.sql("SELECT 1 FROM pg_replication_slots WHERE slot_name = 'analytics' AND active"),
             WAIT_S)
    return outside


@scenario(durability=None, root=True, bare="each loss is to be the test's own")
@needs(17, 18)
def major_differences(stage, _note):
    """a dry run names each loss and each setting that would fail, on each node and all at once; each is accepted by name"""
    cluster = found(stage, 17, conf=LOGICAL + "track_commit_timestamp = on\n")
    primary = switch_to(cluster, cluster.data_nodes[1])
    standby = cluster.data_nodes[0]
    outside = add_losses(cluster, primary, standby)
    module = cluster.program("raftmgr-fence-18.so")
    os.rename(module, module + ".away")
    standby.write_local_conf("huge_pages = on\nshared_buffers = 64GB\n")
    primary.write_local_conf(give_key(primary, 0o644))
    lacking = installation_without(cluster, 18, "synonym_sample.syn")
    status, said = begin(primary, "upgrade", "--to", "18", "--bindir", lacking, "--dry-run")()
    lines = said.split("ERROR: ")
    with Cases() as case:
        for node, *parts in (
                (standby, "huge pages", "vm.nr_hugepages"), (primary, "server.key", "group or world access"),
                (standby, "fence module", "(--accept module)"), (primary, "app.public.scratch", "(--accept unlogged)"),
                (primary, ": idle;", "(--accept slots)"), (standby, "reports", "(--accept standby-slots)"),
                (primary, "analytics", "(--accept outside-standbys)"), (primary, "capture", "(--accept origins)"),
                (primary, "(--accept commit-timestamps)"), (standby, "auto_explain (role clerk)", "(--accept libraries)"),
                (standby, "synonym_sample.syn", "(--accept files)")):
            with case(parts[-1]):
                hold(f"a line about {node.name} has {parts}", status == 1 and any(
                    line.startswith(f"on {node.name}: ") and all(part in line for part in parts) for line in lines))
    for node in cluster.data_nodes:
        node.write_local_conf()
    expect(primary.rmctl(*majors.words(18, "--accept", "all"), check=False).stderr, "does not know 'all'", "commit-timestamps")
    status, said = begin(primary, *majors.words(18, "--dry-run", "--force", "--accept", "standby-slots,outside-standbys",
                                                "--accept", "libraries,commit-timestamps"))()
    hold(f"only the origin is left to refuse: {said}", status == 1 and said.count("ERROR") == 1 and "(--accept origins)" in said)
    expect(said, "unlogged tables are emptied", f"on {standby.name}: These logical slots of a standby are lost: reports")
    outside.pg_ctl("-m", "immediate", "stop")


@scenario(durability=None, root=True, bare="each loss is to be the test's own")
@needs(15, 17)
def major_changed_since_check(stage, _note):
    """what comes after the check calls the upgrade off: a slot, a setting; and rmctl names a start that fails after the commit"""
    cluster = found(stage, 15, conf=LOGICAL)
    primary = switch_to(cluster, cluster.data_nodes[1])
    standby = cluster.data_nodes[0]

    def upgrade_despite(node, task, harm):
        gates.close(node, task)
        end = begin(primary, *majors.words(17))
        gates.reached(node, task)
        harm()
        gates.enter(node, task, 0)
        return end(WAIT_S)

    def check_called_off(status, said, *parts):
        hold(f"it is called off: {said}", status == 1)
        expect(said, *parts, "unlogged tables are empty")
        hold("the old version goes on", cluster.wait_settled(WAIT_S) is primary and majors.major_of(primary) == 15)

    ending = upgrade_despite(standby, "build", lambda: standby.write_local_conf("shared_buffers = 64GB\nhuge_pages = on\n"))
    standby.write_local_conf()
    check_called_off(*ending, f"on {standby.name}", "could not map anonymous shared memory")
    check_called_off(*upgrade_despite(primary, gates.STOP, lambda: make_slot(primary, "late")), ": late;", "(--accept slots)")
    primary.sql("SELECT pg_drop_replication_slot('late')")
    for node in cluster.data_nodes:
        node.write_local_conf(give_key(node, 0o600))
    gates.close(standby, "switch")

    def spoil_keys():
        for node in cluster.data_nodes:
            give_key(node, 0o644)
        gates.enter(standby, "switch", 0)
    status, said = upgrade_despite(primary, "switch", spoil_keys)
    hold(f"the failing start is named: {said}", status == 5 and "group or world access" in said)
    for node in cluster.data_nodes:
        give_key(node, 0o600)
    majors.take_over(cluster, 17)


@scenario(durability=None, root=True, bare="only the pause matters")
@needs(15, 17)
def major_max_pause(stage, note):
    """a standby that never builds its data: --max-pause calls the upgrade off, and the old version takes writes in time"""
    cluster = found(stage, 15)
    primary = cluster.primary()
    standby = cluster.data_nodes[1]
    primary.rmctl(*majors.words(17, "--dry-run"), timeout_s=majors.UPGRADE_S)
    limit_ms = 2 * gates.change_of(cluster)["pause_ms"] + 4000  # the next rehearsal may be slower
    gates.wait_done(cluster)
    gates.close(standby, "build")
    load = Load(cluster, 0, pinned=False)
    try:
        load.main.wait_acks(20)
        status, said = begin(primary, *majors.words(17, "--max-pause", f"{limit_ms}ms"))()
        hold(f"it is called off: {said}", status == 1 and "for as long as --max-pause allows" in said)
        load.main.wait_acks(20, now_us(), WAIT_S)
    finally:
        load.stop()
    pause_us = longest_gap(load.main.rows())[0]
    note(f"writes paused for {ms(pause_us)} of {ms(limit_ms * 1000)}")
    hold(f"a pause of {ms(pause_us)} keeps to {ms(limit_ms * 1000)}", pause_us <= (limit_ms + BUSY_HOST_MS) * 1000)
    cluster.wait_settled(WAIT_S)
    hold("the old version goes on", {majors.major_of(node) for node in cluster.data_nodes} == {15})
    hold("no acknowledged row is lost", not lost_rows(cluster, load))


FAILS_TO_ANALYZE = """
CREATE FUNCTION plain(text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT $1';
CREATE FUNCTION folded(word text) RETURNS text LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN plain(word); END';
CREATE TABLE names AS SELECT 'a'::text AS name; CREATE INDEX ON names (folded(name));
"""
NUMBERS = "CREATE TABLE public.numbers AS SELECT generate_series(1, 5000) AS n"
BOUNDS = "SELECT coalesce(max(array_length(histogram_bounds, 1)), 0) FROM pg_stats WHERE tablename = 'numbers'"


def put_own_files(node):
    node.host.run(["sh", "-ec", f"cd {node.data}; mkdir pg_exports; echo mine | tee {' '.join(OWN_FILES)}"])


def check_own_files(node):
    hold("the operator's files are there", all(os.path.exists(os.path.join(node.data, name)) for name in OWN_FILES))


def fill_backlog(cluster, count):
    cluster.turn("slow", True)
    for number in range(count):
        moment = mark(cluster, f"late{number}")
        cluster.primary().sql("SELECT pg_switch_wal()")
    return moment


def hold_up_replay(cluster, node):
    """A query on this standby keeps it from replaying, for ever."""
    node.sql("ALTER SYSTEM SET max_standby_streaming_delay = -1")
    node.sql("SELECT pg_reload_conf()")
    node.host.start([*node.psql("app"), "-c", "SELECT pg_sleep(900) FROM names"], "report.log")
    wait_for("the query", lambda: node.sql("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'"), WAIT_S)
    cluster.primary().sql("ALTER TABLE names ADD more int", database="app")


def check_chores(case, primary, status, said):
    with case("a table that cannot be analyzed"):
        hold(f"it is named: {said}", status == 5 and "public.names in database app" in said)
        for database in ("app", "repmgr"):
            hold(f"the other tables of {database} have full statistics", primary.value(BOUNDS, database=database) == "101")
    primary.sql("ALTER FUNCTION folded SET search_path = public", database="app")
    gates.wait_done(primary.cluster)


@scenario(durability=None, root=True, bare=BARE)
@needs(15, 17)
def major_keeps_the_rest(stage, _note):
    """an upgrade with a backlog, a blocked standby, slots, a table that fails ANALYZE, and the operator's files"""
    cluster = found(stage, 15, GatedArchive, LOGICAL)
    backups = [cluster.back_up()]
    primary = switch_to(cluster, cluster.data_nodes[1])
    standby = cluster.data_nodes[0]
    backups.append(cluster.back_up())
    primary.sql(FAILS_TO_ANALYZE + NUMBERS, database="app")
    primary.sql(NUMBERS)
    put_own_files(primary)
    for name in ("drained", "idle"):
        make_slot(primary, name)
    consume(primary, "drained")
    gates.close(primary, gates.STOP)
    end = begin(primary, *majors.words(17, "--force"))
    gates.reached(primary, gates.STOP)
    hold_up_replay(cluster, standby)
    fill_backlog(cluster, 6)
    wanted = restoring.marks(primary)
    gates.enter(primary, gates.STOP, 0)
    with Cases() as case:
        with case("a query on a standby"):
            wait_for("the commit", lambda: gates.change_of(cluster).get("phase") == "committed", 75, 0.2)
        with contextlib.suppress(Failure):
            standby.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event = 'PgSleep'")
        gates.wait_phase(cluster, "committed")
        cluster.turn("slow", False)
        status, said = end()
        old_programs = cluster.pg
        primary = majors.take_over(cluster, 17)
        mark(cluster, "new")
        with case("slots before 17"):
            hold("only the drained slot is made anew", has_slot(primary, "drained") and not has_slot(primary, "idle"))
            hold("it has the first commit", "'new'" in changes(primary, "drained"))
            wait_for("the standby to drop it", lambda: not has_slot(standby, "drained"), WAIT_S, 0.2)
        check_chores(case, primary, status, said)
        old = glob.glob(primary.data + ".before-*")[0]
        write_file(os.path.join(old, "pg_last_look.sql"), "", owner=cluster.place.owner)
        primary.rmctl("upgrade", "--finish", timeout_s=WAIT_S)
        with case("--finish"):
            check_own_files(primary)
            hold("only the operator's file is left", os.listdir(old) == ["pg_last_look.sql"])
            hold("nothing is left on the standby", not glob.glob(standby.data + ".before-*"))
        cluster.pg = old_programs
        for name, backup in zip(("before", "after"), backups):
            with case(f"the backup from {name} the switchover"):
                has = cluster.marks_by_plain_tools(backup)
                hold(f"it reaches the seal: '{has}'", has == wanted)


LETTERS = r"""
CREATE TABLE letters (n text); INSERT INTO letters VALUES (U&'\A7CB'), ('MÜLLER');
CREATE UNIQUE INDEX letters_lower ON letters (lower(n)); CREATE INDEX letters_words ON letters USING gin (to_tsvector('simple', n));
CREATE EXTENSION pg_stat_statements VERSION '1.10';
"""


class BuiltinLocale(SmallWalCluster):
    def initdb_options(self, node):
        return [*super().initdb_options(node), "--locale-provider=builtin", "--builtin-locale=C.UTF-8"]


@scenario(durability=None, root=True, bare="it has a locale and slots of its own")
@needs(17, 18)
def major_standby_first(stage, _note):
    """a slow consumer keeps its slot, also if a standby becomes the first primary; warnings are shown, and indexes rebuilt"""
    cluster = found(stage, 17, BuiltinLocale, LOGICAL)
    primary = switch_to(cluster, cluster.data_nodes[1])
    standby = cluster.data_nodes[0]
    primary.sql(LETTERS, database="app")
    make_slot(primary, "safe", ", false, false, true")
    make_slot(primary, "slow")
    consume(primary, "safe")
    consume(primary, "slow")
    wait_for("the standby's copy of the slot", lambda: primary.sql("SELECT pg_log_standby_snapshot()") and standby.sql(
        "SELECT 1 FROM pg_replication_slots WHERE synced AND NOT temporary"), WAIT_S, 0.5)
    for task in (gates.STOP, "switch"):
        gates.close(primary, task)
    end = begin(standby, *majors.words(18))
    gates.reached(primary, gates.STOP)
    consumer = primary.host.children[-1]
    consumer.send_signal(signal.SIGSTOP)
    mark(cluster, "old")
    gates.enter(primary, gates.STOP, 0)
    wait_for("the stop", lambda: primary.in_recovery() is None, WAIT_S)
    with Cases() as case:
        with case("a slow consumer"):
            time.sleep(SLOW_CONSUMER_S)
            consumer.send_signal(signal.SIGCONT)
            hold("the upgrade commits", gates.wait_phase(cluster, "committed", "canceled")["phase"] == "committed")
        if gates.change_of(cluster)["phase"] == "canceled":
            cluster.wait_settled(WAIT_S)
            primary.sql("SELECT pg_drop_replication_slot('slow')")
            consume(primary, "safe")
            end = begin(standby, *majors.words(18))
        cluster.wait_primary(primary, WAIT_S)
        gates.enter(primary, "switch", 0)
        status, said = end()
        hold(f"{standby.name} is the primary: {said}", status == 0 and majors.take_over(cluster, 18) is standby)
        mark(cluster, "new")
        with case("the slots"):
            for name in ("safe", "slow"):
                has = changes(standby, name)
                hold(f"{name} goes on where it was: {has}", "'new'" in has and "'old'" not in has)
            wait_for("the former primary to drop its spare slot", lambda: not has_slot(primary, "slow"), WAIT_S, 0.2)
        with case("the warnings"):
            expect(said, "Unicode update", "app.public.letters_lower", "app.public.letters_words", "extension updates")
            kept = os.listdir(primary.host.path("state", "change", "pg_upgrade"))
            hold(f"the files of pg_upgrade are kept: {kept}", "update_extensions.sql" in kept and any(".txt" in n for n in kept))
        with case("the indexes"):
            for condition in ("lower(n) = lower(U&'\\A7CB')", "to_tsvector('simple', n) @@ to_tsquery('simple', 'MÜLLER')"):
                hold(f"an index finds {condition}", standby.value(
                    f"SET enable_seqscan = off; SELECT count(*) FROM letters WHERE {condition}", database="app") == "1")


@scenario(durability=None, bare=BARE)
def restore_keeps_backlog(stage, _note):
    """the archive gets the old primary's backlog; while it fails, --finish deletes none of it; the restore can be undone"""
    cluster = restoring.new_cluster(stage, kind=GatedArchive)
    cluster.back_up()
    primary = switch_to(cluster, cluster.data_nodes[1])
    target = mark(cluster, "early")
    mark(cluster, "accident")
    cluster.wait_archived()
    restoring.restore(primary, "--to", target, "--backup", cluster.backups)
    put_own_files(primary)
    cluster.turn("down", True)
    last = fill_backlog(cluster, 4)
    cluster.turn("slow", False)
    wanted = restoring.marks(primary)
    mark(cluster, "beyond")
    with Cases() as case:
        status, said = begin(primary, "restore", "--commit", "--confirm", restoring.commit_code(primary))()
        with case("--commit"):
            hold(f"it names the backlog: {said}", status == 5 and "the archive lacks" in said)
        status, said = begin(primary, "restore", "--finish")()
        with case("--finish"):
            hold(f"the WAL stays: {said}", status == 5 and glob.glob(primary.data + ".before-*/pg_wal/archive_status/*.ready"))
        cluster.turn("down", False)
        gates.wait_done(cluster)
        hold("the old data is gone", not glob.glob(primary.data + ".before-*"))
        with case("the operator's files"):
            check_own_files(primary)
        with case("the way back"):
            restoring.restore(primary, "--to", last, "--backup", cluster.backups)
            expect(restoring.look(primary), wanted)


@scenario(durability=None, root=True, bare="the data directory is to be one that cannot be renamed")
def old_data_blocks_rewind(stage, _note):
    """old data that a clone keeps inside the data directory is a problem at once, until it is removed"""
    cluster = restoring.new_cluster(stage, kind=SmallWalCluster)
    standby = cluster.data_nodes[1]
    subprocess.run(["mount", "--bind", standby.data, standby.data], check=True)
    try:
        cluster.primary().rmctl("node", "reinit", standby.name, timeout_s=WAIT_S)
        named_problems.wait(standby, "old_data_inside", quotes=[f"rmctl node cleanup {standby.name}"])
        hold("status ends with an error", standby.rmctl("status", check=False).returncode != 0)
        standby.rmctl("node", "cleanup", standby.name, "--force", timeout_s=WAIT_S)
        wait_caught_up(cluster, [standby])
        wait_for("status to end with 0", lambda: standby.rmctl("status", check=False).returncode == 0, WAIT_S, 0.2)
    finally:
        standby.host.kill()
        subprocess.run(["umount", "-l", standby.data], check=False)
    standby.boot()
    cluster.wait_settled(WAIT_S)
