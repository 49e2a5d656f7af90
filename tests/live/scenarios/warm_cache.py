"""A standby keeps the primary's hot pages in memory, and that harms nothing. These tests count pages and reads."""

import functools
import glob
import os
import re
import signal
import subprocess
import time
from collections import defaultdict
from collections.abc import Callable
from contextlib import ExitStack, suppress
from typing import Any

from cluster import Cluster, Node
from helpers.caches import (BLOCK, MB, MemoryLimit, ReadLimit, cached_blocks, candidate, evict, find_disk, read_runs, set_warming,
                            use_cached)
from machine import inspecting
from session import Session
from shell import Failure, read_file, run, stays, wait_for, write_file
from trial import scenario

Note = Callable[[str], None]
PER_MB = MB // BLOCK
ROUND_S = 90    # rounds of a busy cluster are at most a minute apart
SLACK_MB = 8    # catalogs, and what Linux reads ahead for PostgreSQL
HTTP_PORT = 8008
UNREPLAYED = "SELECT pg_last_wal_receive_lsn() - pg_last_wal_replay_lsn()"


class TablespaceCluster(Cluster):
    """Each host has the tablespace `second` at a path of its own."""

    def begin(self, first: Node) -> str:
        first.sql(f"CREATE TABLESPACE second LOCATION '{first.host.mkdir('second', 0o700)}'")
        return super().begin(first)

    def clone(self, node: Node, source: Node, *options: str, check: bool = True) -> Any:
        mapping = f"{source.host.path('second')}={node.host.path('second')}"
        return super().clone(node, source, *options, "-T", mapping, check=check)


class Scene:
    """A primary, its standby and a witness, with tables of one row a page."""

    def __init__(self, stage: Any, note: Note) -> None:
        self.cluster = stage.new_cluster(kind=TablespaceCluster, http_listen=f"0.0.0.0:{HTTP_PORT}")
        self.note = note
        self.primary, self.standby = self.cluster.data_nodes
        self.files: dict[str, str] = {}
        self.heated: dict[str, set[int]] = defaultdict(set)
        self.clients: list[subprocess.Popen[bytes]] = []
        self.disks: dict[Node, ReadLimit] = {}

    def found(self) -> None:
        self.disks = {node: ReadLimit(node) for node in self.cluster.data_nodes}
        self.cluster.found()

    def create(self, table: str, megabytes: int, tablespace: str = "pg_default", database: str = "app") -> None:
        self.primary.sql(f"CREATE TABLE {table} WITH (fillfactor = 10, autovacuum_enabled = off) TABLESPACE {tablespace} AS"
                         f" SELECT repeat('x', 500) FROM generate_series(1, {megabytes * PER_MB})", database, 120)
        self.primary.sql(f"VACUUM FREEZE {table}", database, 120)
        self.files[table] = self.primary.value(f"SELECT pg_relation_filepath('{table}')", database=database)

    def flush(self) -> None:
        """No page is dirty on either node, and the primary's page cache is empty."""
        self.primary.sql("CHECKPOINT", timeout_s=120)
        self.await_replay()
        self.standby.sql("CHECKPOINT", timeout_s=120)
        evict(self.primary)

    def await_replay(self) -> None:
        end = self.primary.value("SELECT pg_current_wal_flush_lsn()")
        wait_for("replay", lambda: self.standby.value(f"SELECT pg_last_wal_replay_lsn() >= '{end}'") == "t", 60, 0.2)

    def cached(self, node: Node, table: str) -> set[int]:
        return cached_blocks(os.path.join(node.data, self.files[table]))

    def heat(self, table: str, first_mb: int, end_mb: int, node: Node | None = None) -> set[int]:
        """Puts these pages into the primary's page cache."""
        blocks = range(first_mb * PER_MB, end_mb * PER_MB)
        read_runs(os.path.join((node or self.primary).data, self.files[table]), [blocks])
        self.heated[table].update(blocks)
        return set(blocks)

    @staticmethod
    def select(table: str, blocks: range) -> str:
        return (f"SET enable_seqscan = off; SELECT count(*) FROM {table} WHERE ctid = ANY (ARRAY(SELECT"
                f" format('(%s,1)', n)::tid FROM generate_series({blocks.start}, {blocks.stop - 1}, {blocks.step}) AS n))")

    def start_client(self, node: Node, query: str = "SELECT 1") -> None:
        write_file(node.host.path("client.sql"), f"{query} \\watch 0.5\n")
        self.clients.append(node.host.start([*node.psql("app"), "-f", node.host.path("client.sql")], "client.log"))
        wait_for("the client", lambda: node.value("SELECT count(*) FROM pg_stat_activity WHERE datname = 'app'") != "0", 20)

    def end_clients(self) -> None:
        while self.clients:
            client = self.clients.pop()
            client.kill()
            client.wait()

    def reboot_standby(self) -> None:
        self.standby.host.kill()
        evict(self.standby)
        self.standby.boot()
        self.cluster.wait_settled()

    def chill(self, mb_per_s: float = 0) -> None:
        """The standby loses its cache, and begins a round on a disk with this limit."""
        set_warming([self.standby], "off")
        self.await_state(None)
        evict(self.standby)
        self.disks[self.standby].set(mb_per_s)
        set_warming([self.standby], "on")

    def state(self) -> str | None:
        return candidate(self.standby, self.primary)["cache"]

    def await_state(self, wanted: str | None, deadline_s: float = ROUND_S) -> None:
        def reached() -> bool:
            if (row := candidate(self.standby, self.primary))["cache"] != wanted:
                raise Failure(f"status has {row}")
            return True
        wait_for(f"the cache of {self.standby.name} to be '{wanted}'", reached, deadline_s, 0.2)

    def await_cached(self, table: str, blocks: set[int]) -> None:
        """What heat() has read is read again meanwhile, because some virtual machines evict even young pages."""
        def arrived() -> bool:
            read_runs(os.path.join(self.primary.data, self.files[table]),
                      (range(block, block + 1) for block in blocks & self.heated[table]))
            return self.use(table) and blocks <= self.cached(self.standby, table)
        wait_for(f"{len(blocks)} pages of {table}", arrived, ROUND_S, 1)

    def use(self, *tables: str) -> bool:
        for node in (self.primary, self.standby):
            for table in tables:
                use_cached(os.path.join(node.data, self.files[table]))
        return True

    def read_mb(self) -> float:
        return self.disks[self.standby].read_mb()

    def switch(self, *words: str) -> str:
        said = self.primary.rmctl(*words, timeout_s=240).stderr
        self.primary, self.standby = self.standby, self.primary
        if self.cluster.wait_settled() is not self.primary:
            raise Failure(f"the primary has not changed: {said}")
        return " ".join(said.split())


def warm_scenario(function: Callable[[Scene], None]) -> Any:
    @functools.wraps(function)
    def play(stage: Any, note: Note) -> None:
        scene = Scene(stage, note)
        if not find_disk(scene.primary.host.directory):
            note("left out: $TMPDIR is on no block device")
            return
        scene.found()
        function(scene)
    return scenario(durability=(), root=True, bare="it counts the pages that a host reads, so no other program may")(play)


def expect(what: str, holds: object, seen: object) -> None:
    if not holds:
        raise Failure(f"expected {what}, but found {seen}")


@warm_scenario
def warm_successor(scene: Scene) -> None:
    """after its reboot a standby reads the hot pages and no others, also in a tablespace, follows them, and then rests"""
    primary, standby = scene.primary, scene.standby
    scene.await_state("unneeded")
    scene.create("near", 100)
    scene.create("far", 100, "second")
    scene.flush()
    primary.rmctl("restart")  # empties its shared buffers
    buffered = range(0, 100 * PER_MB, 9)
    primary.sql(scene.select("far", buffered), "app")
    evict(primary)
    cached = scene.heat("near", 10, 50)
    scene.start_client(primary)
    scene.reboot_standby()
    scene.await_state("warm")
    scene.await_cached("far", set(buffered))
    scene.await_cached("near", cached)
    for table, hot in (("far", set(buffered)), ("near", cached)):
        others = scene.cached(standby, table) - hot
        expect(f"only the {len(hot)} hot pages of {table}", not others, f"{len(others)} others")
    shown = primary.rmctl("status").stdout
    expect("the cache in status", f"cache of {standby.name}: 100% of the primary's hot pages" in shown, shown)
    metrics = scene.cluster.client.run(["curl", "-sSf", f"http://{primary.host.address}:{HTTP_PORT}/metrics"]).stdout
    expect("the metric", re.search(r"^raftmgr_next_primary_warm_ratio\{.*\} 1\.000$", metrics, re.M), metrics)

    before_mb = scene.read_mb()
    scene.await_cached("near", scene.heat("near", 60, 90))
    moved_mb = scene.read_mb() - before_mb
    expect("reads of the 30 MB that are new, and not of all 81", 29 < moved_mb < 30 + 3 * SLACK_MB, moved_mb)
    stays("a warm standby to rest", lambda: scene.use("near", "far") and scene.read_mb() < before_mb + moved_mb + SLACK_MB, 12, 1)
    expect("no event for each list", not primary.host.count_in("relay.ended", "daemon.log"), primary.log_tail())

    for node in (standby, primary):
        set_warming([node], "off")
        scene.await_state(None, 10)
        evict(standby)
        set_warming([standby], "off" if node is standby else "on")
        stays(f"no warming with keep_warm = off on {node.name}", lambda: not scene.cached(standby, "near"), 3, 0.5)
        set_warming([node], "on")
        scene.await_state("warm")
    primary.host.kill()
    scene.cluster.wait_primary(primary)
    before_mb = scene.read_mb()
    standby.sql(scene.select("far", buffered) + ";" + scene.select("near", range(10 * PER_MB, 50 * PER_MB)), "app", 60)
    scene.note(f"after the failover, a query over 51 MB of hot pages has read {scene.read_mb() - before_mb:.1f} MB")
    expect("no reads for hot pages", scene.read_mb() - before_mb < SLACK_MB, scene.read_mb() - before_mb)


@warm_scenario
def warm_switchover(scene: Scene) -> None:
    """on a throttled disk, planned changes wait for a cold target within their limit, but not if idle or at a shutdown"""
    waits = "to warm its cache"
    scene.create("big", 160)
    scene.flush()

    def prepare(mb_per_s: float, busy: bool = True) -> set[int]:
        scene.end_clients()
        scene.disks[scene.primary].relieve()
        hot = scene.heat("big", 0, 160)
        if busy:
            scene.start_client(scene.primary)
        scene.chill(mb_per_s)
        scene.await_state("reading")
        return hot

    hot = prepare(16)
    shown = scene.primary.rmctl("status", check=False)
    expect("exit status 0 with a cold standby", shown.returncode == 0, shown.stdout)
    said = scene.primary.rmctl("switchover", "--dry-run").stderr
    expect("a dry run that names the wait", "would wait for node" in said, said)
    said = scene.switch("switchover")
    expect("progress", waits in said and len(re.findall(r"has \d+% of the primary's hot pages", said)) > 1, said)
    expect("a warm new primary", (count := len(scene.cached(scene.primary, "big"))) > 0.85 * len(hot), count)

    prepare(4)
    said = scene.switch("switchover", "--timeout=30")
    expect("a warning at half of the time limit", "waiting up to 15 s" in said and "queries may be slow at first" in said, said)
    for words, busy in ((["--warm-timeout=0"], True), ([], False)):
        prepare(4, busy)
        said = scene.switch("switchover", *words)
        expect(f"no wait with {words or 'an idle database'}", "hot pages" not in said, said)

    prepare(8)
    said = scene.switch("restart", "--all", "--force")
    expect("a rolling restart that waits", waits in said, said)

    prepare(4)
    scene.primary.daemon.send_signal(signal.SIGPWR)
    scene.cluster.wait_primary(scene.primary)
    expect("no wait at a host's shutdown", (count := len(scene.cached(scene.standby, "big"))) < len(hot) / 2, count)


@warm_scenario
def warm_wait_is_cut_short(scene: Scene) -> None:
    """a switchover that waits for a cache ends with rmctl, and fails if its target or the primary is lost"""
    primary, standby, witness = scene.cluster.nodes
    scene.create("big", 160)
    scene.flush()
    scene.start_client(primary)

    def begin(log: str) -> subprocess.Popen[bytes]:
        scene.heat("big", 0, 160)
        scene.chill(2)
        scene.await_state("reading")
        command = witness.host.start([scene.cluster.program("rmctl"), "-f", witness.conf, "switchover"], log)
        wait_for("the wait", lambda: witness.host.count_in("to warm its cache", log), 30)
        return command

    command = begin("interrupted.log")
    command.terminate()
    command.wait(10)
    scene.disks[standby].relieve()
    scene.await_state("warm")
    stays("the primary", lambda: scene.cluster.primary() is primary, 2, 0.5)

    for lost in (standby, primary):
        command = begin(f"{lost.name}.log")
        scene.disks[standby].relieve()
        lost.host.kill()
        status, said = command.wait(20), read_file(witness.host.path(f"{lost.name}.log"))
        expect("a reason", status and re.search("ERROR: .*(not started|in the meantime|in progress|taken over)", said), said)
        scene.note(f"without {lost.name}: {said.partition('ERROR: ')[2].splitlines()[0]}")
        scene.cluster.wait_primary(lost)
        lost.boot()
        scene.cluster.wait_settled()


@warm_scenario
def warm_full_server(scene: Scene) -> None:
    """a primary whose clients hold all connections still lists its shared buffers, and logs no statement for that"""
    primary = scene.primary
    scene.create("big", 160)
    scene.flush()
    primary.rmctl("restart")
    buffered = range(0, 160 * PER_MB, 16)
    primary.sql(scene.select("big", buffered), "app")
    evict(primary)
    with ExitStack() as sessions:
        with suppress(Failure):
            while True:
                sessions.enter_context(Session(primary))
        scene.chill()
        scene.await_state("warm")
        expect("the buffered pages", set(buffered) <= (found := scene.cached(scene.standby, "big")), len(found))
    primary.sql("ALTER ROLE repmgr SUPERUSER; ALTER ROLE repmgr IN DATABASE repmgr RESET ALL")
    primary.sql("ALTER SYSTEM SET log_statement = 'all'")
    primary.sql("SELECT pg_reload_conf()")
    scene.chill()
    scene.await_state("warm")
    expect("no list in the log", not (count := primary.host.count_in("raftmgr.buffers", "log", "postgresql.log")), count)


@warm_scenario
def warm_knows_readers(scene: Scene) -> None:
    """a standby leaves memory to a client between two of its reports, but not to monitoring"""
    standby = scene.standby
    memory = MemoryLimit(standby)
    scene.primary.sql("CREATE ROLE exporter LOGIN IN ROLE pg_monitor")
    scene.create("big", 160)
    scene.flush()
    scene.heat("big", 0, 160)
    memory.set(330)
    scene.reboot_standby()
    with Session(standby, user="exporter") as exporter:
        exporter.send(b"Q", b"SELECT pg_sleep(600)\0")
        scene.chill()
        scene.await_state("warm")
    with Session(standby) as reader:
        reader.sql("SELECT 1")
        stays("a client that rests", lambda: scene.use("big"), 6, 1)
        scene.chill()
        scene.await_state("memory_full")


@warm_scenario
def warm_beside_neighbour(scene: Scene) -> None:
    """a standby takes no memory that another service of its host has in active use, such as another cluster's primary"""
    standby = scene.standby
    memory = MemoryLimit(standby)
    if memory.group.unified:
        scene.note("left out: only cgroup v1 has groups below one with processes")
        return
    scene.create("big", 300)
    scene.flush()
    set_warming([standby], "off")
    memory.set(400)
    scene.reboot_standby()
    group, theirs = os.path.join(memory.group.path, "neighbour"), standby.host.path("neighbour")
    os.mkdir(group)
    try:
        run(["sh", "-c", 'echo $$ > "$0/cgroup.procs" && head -c 200M /dev/zero > "$1" && sync "$1" &&'
             ' cat "$1" "$1" "$1" > /dev/null', group, theirs])
        scene.heat("big", 0, 300)
        set_warming([standby], "on")
        scene.await_state("memory_full")
        taken_mb, left_mb = len(scene.cached(standby, "big")) // PER_MB, len(cached_blocks(theirs)) // PER_MB
        expect("some pages, and the neighbour's 200 MB", taken_mb > 40 and left_mb >= 195, f"{taken_mb} and {left_mb} MB")
    finally:
        os.rmdir(group)


@warm_scenario
def warm_yields(scene: Scene) -> None:
    """warming stops for WAL that waits, and beside reports it reads slowly and leaves their pages in memory"""
    primary, standby = scene.primary, scene.standby
    memory = MemoryLimit(standby)
    scene.create("big", 300)
    scene.create("reports", 64)
    scene.flush()
    scene.heat("big", 0, 300)
    standby.sql("SELECT pg_wal_replay_pause()")
    primary.sql("SELECT pg_logical_emit_message(true, 'live', repeat('x', 1 << 20)) FROM generate_series(1, 70)", timeout_s=60)
    wait_for("the WAL on the standby", lambda: int(standby.value(UNREPLAYED)) > 68 * MB, 60)
    scene.chill()
    scene.await_state("replaying")
    stays("no reads while WAL waits", lambda: not scene.cached(standby, "big"), 3, 0.5)
    standby.sql("SELECT pg_wal_replay_resume()")
    scene.await_state("reading")

    set_warming([standby], "off")
    memory.set(300)
    scene.reboot_standby()
    scene.start_client(standby, scene.select("reports", range(64 * PER_MB)))
    wait_for("two reports", lambda: standby.host.count_in("(1 row)", "client.log") > 2, 60)
    own = scene.cached(standby, "reports")
    before_mb, begun = scene.read_mb(), time.monotonic()
    set_warming([standby], "on")
    scene.await_state("memory_full")
    read_mb, took_s = scene.read_mb() - before_mb, time.monotonic() - begun
    warmed_mb = len(scene.cached(standby, "big")) / PER_MB
    scene.note(f"beside reports it has warmed {warmed_mb:.0f} MB, and the host has read {read_mb:.0f} MB in {took_s:.0f} s")
    expect("some pages, at 5 MB a second", 10 < warmed_mb < 5.5 * took_s, f"{warmed_mb} MB in {took_s} s")
    expect("no reads by the reports", read_mb < warmed_mb + 2 * SLACK_MB, read_mb)
    expect("the pages of the reports", len(own) > 60 * PER_MB and own <= scene.cached(standby, "reports"), "fewer")


@warm_scenario
def warm_within_limit(scene: Scene) -> None:
    """under a container's memory limit a standby takes the best pages that fit, and stops when memory gets short"""
    primary, standby = scene.primary, scene.standby
    memory = MemoryLimit(standby)
    scene.create("big", 300)
    scene.flush()
    primary.rmctl("restart")
    often = range(280 * PER_MB, 290 * PER_MB)
    scene.heat("big", 0, 300)
    scene.start_client(primary, scene.select("big", often))
    wait_for("five queries", lambda: primary.host.count_in("(1 row)", "client.log") > 5, 60)
    memory.set(250)
    scene.reboot_standby()
    scene.await_state("memory_full")
    taken = scene.cached(standby, "big")
    expect("the most used pages, and more", set(often) <= taken and 60 < len(taken) / PER_MB < 220, len(taken) / PER_MB)
    expect("the reason in status", "no more fit into its memory" in primary.status_text(), primary.status_text())
    before_mb = scene.read_mb()
    for _ in range(16):
        primary.sql("SELECT pg_logical_emit_message(true, 'live', repeat('x', 16 << 20))", timeout_s=60)
        time.sleep(1)
    read_mb, kept = scene.read_mb() - before_mb, scene.cached(standby, "big")
    scene.note(f"it took {len(taken) // PER_MB} MB; after 256 MB of WAL it has {len(kept) // PER_MB}, and has read {read_mb:.0f}")
    expect("fewer reads than WAL", read_mb < 256, read_mb)
    scene.await_cached("big", set(often))

    scene.chill(4)
    scene.await_state("reading")
    held = len(taken) * BLOCK * 3 // 4  # replay has kept its buffers for the long records
    hog = standby.host.start(["python3", "-c", f"import time; held = b'x' * {held}; time.sleep(600)"], "hog.log")
    scene.await_state("memory_full", 30)
    expect("that nothing is killed", memory.kills() == 0 and hog.poll() is None, memory.kills())
    expect("the same primary", scene.cluster.wait_settled() is primary, "another one")


def files_of_workers(node: Node) -> list[str]:
    found = []
    with inspecting():
        for pid in node.host.pids():
            with suppress(OSError):
                if os.readlink(f"/proc/{pid}/exe").endswith("raftmgr-worker"):
                    found += map(os.readlink, glob.glob(f"/proc/{pid}/fd/*"))
    return found


@warm_scenario
def warm_beside_drops(scene: Scene) -> None:
    """tables and a database are emptied or dropped while they are read: their space is freed, and the round goes on"""
    primary, standby = scene.primary, scene.standby
    primary.sql("CREATE DATABASE doomed")
    steps = {"dropped": ("app", "DROP TABLE dropped"), "emptied": ("app", "TRUNCATE emptied"),
             "shortened": ("app", "DELETE FROM shortened WHERE ctid >= '(64,0)'"), "gone": ("repmgr", "DROP DATABASE doomed")}
    for table in steps:
        scene.create(table, 40, "second" if table == "emptied" else "pg_default", "doomed" if table == "gone" else "app")
    scene.create("kept", 130)
    scene.flush()
    primary.rmctl("restart")
    for table, (database, statement) in steps.items():
        scene.flush()
        scene.heat(table, 0, 40)
        hot = scene.heat("kept", 0, 4)
        scene.chill(4)
        path = os.path.realpath(os.path.join(standby.data, scene.files[table]))
        wait_for(f"the worker to read {table}", lambda path=path: path in files_of_workers(standby), ROUND_S)
        primary.sql(statement, database, 60)
        if table == "shortened":
            primary.sql("VACUUM shortened", database, 60)
        scene.disks[standby].set(0 if table == "shortened" else 4)  # replay of the DELETE reads all of it
        scene.await_replay()
        expect(f"no space for {table}", not os.path.exists(path) or os.path.getsize(path) < MB, "its file")
        wait_for("the worker to close the file", lambda: not any("(deleted)" in name and "memfd" not in name
                                                                 for name in files_of_workers(standby)), 1)
        scene.disks[standby].relieve()
        scene.await_cached("kept", hot)
        scene.await_state("warm")
    expect("no failed round", not standby.host.count_in("warm.failed", "daemon.log"), standby.log_tail())
