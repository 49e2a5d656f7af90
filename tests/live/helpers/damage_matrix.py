"""The kinds of damage of the damage matrix, and its verdict, which reads the files and asks no program of raftmgr."""

import hashlib
import os
import re
import shutil
from typing import NamedTuple

import named_problems
from checks import hold
from cluster import server_major
from helpers.shop import checkpoint
from helpers.volumes import volume
from restoring import ArchivingCluster
from shell import Failure
from wal import SmallWalCluster

WAIT_S = 120
ROWS = 1500
PAGE = 8192
ROW = re.compile(rb"<[a-z_]+ \d+ [0-9a-f]{32}>")
FINDINGS = ("checksum_failures", "data_suspect", "database_files_missing")


def overwrite(path, offset, data):
    with open(path, "r+b") as file:
        os.pwrite(file.fileno(), data, offset)


def halve(path):
    os.truncate(path, os.path.getsize(path) // (2 * PAGE) * PAGE)


# Each database has a table of each name, which gets this damage. Each destroys the bytes of at least one row.
DAMAGES = {
    "removed": os.remove,
    "emptied": lambda path: os.truncate(path, 0),
    "shortened": halve,
    "regrown": halve,
    "zeroed": lambda path: overwrite(path, 2 * PAGE, bytes(PAGE)),
    "garbled": lambda path: overwrite(path, 2 * PAGE, b"\xa5" * PAGE),
    "altered": lambda path: overwrite(path, 3 * PAGE - 24, b"!!!!"),
    "in_tablespace": halve,
}
DATABASE = "database"       # its whole directory is removed
INVALID = ("garbled", "altered")    # with data checksums, no base backup gets past these
# A standby that replays the new rows overwrites its own pages, so that loss needs no step.
WHILE_STREAMING = tuple(name for name in DAMAGES if name != "regrown")


class Case(NamedTuple):
    damages: tuple
    noticed: bool = False

    def __str__(self):
        return f"{'+'.join(self.damages)} ({'noticed' if self.noticed else 'unnoticed'})"


def create_table(name, place=""):
    return (f"CREATE TABLE {name} (id int PRIMARY KEY, note text) {place}; INSERT INTO {name}"
            f" SELECT n, format('<{name} %s %s>', n, md5(n::text)) FROM generate_series(1, {ROWS}) n;")


def rows_of(tables):
    return {f"<{name} {n} {hashlib.md5(str(n).encode()).hexdigest()}>".encode() for name in tables for n in range(1, ROWS + 1)}


class WithTablespace(SmallWalCluster):
    """Two data nodes with the tablespace "space"."""

    checksums = True

    def initdb(self, node, checksums=True):
        super().initdb(node, checksums and self.checksums)
        node.host.run(["mkdir", volume(node)])
        node.sql(f"CREATE TABLESPACE space LOCATION '{volume(node)}'")

    def found(self):
        for node, other in (self.data_nodes, reversed(self.data_nodes)):
            node.host.mkdir("volumes", 0o700)
            node.settings.update(tablespace_mapping=f"{volume(other)}={volume(node)}")
        self.conf += "wal_keep_size = 64MB\n"
        super().found()
        self.claim_tested = True

    def pair(self):
        """The primary, and the other data node."""
        primary = self.wait_primary(deadline_s=WAIT_S)
        return primary, self.others(primary, *self.witnesses)[0]


class WithArchive(WithTablespace, ArchivingCluster):
    pass


class Victim:
    """The database of one case. It is a copy of files, so that no server has any of its pages in memory."""

    def __init__(self, primary, name, case, paths):
        self.name, self.case = name, case
        primary.sql(f"CREATE DATABASE {name} TEMPLATE model" + " STRATEGY file_copy" * (server_major(primary.cluster.pg) >= 15),
                    timeout_s=WAIT_S)
        self.oid = primary.value(f"SELECT oid FROM pg_database WHERE datname = '{name}'")
        self.paths = {table: os.path.join(os.path.dirname(os.path.dirname(path)), self.oid, os.path.basename(path))
                      for table, path in paths.items()}

    def damage(self, node):
        for name in self.case.damages:
            if name == DATABASE:
                shutil.rmtree(os.path.join(node.data, "base", self.oid))
            else:
                DAMAGES[name](os.path.join(node.data, self.paths[name]))
        if "regrown" in self.case.damages:
            node.sql(f"SET synchronous_commit = local; INSERT INTO regrown SELECT n, md5(n::text)"
                     f" FROM generate_series({ROWS + 1}, {4 * ROWS}) n; CHECKPOINT", self.name, WAIT_S)
        hold(f"{self.case} has destroyed rows", self.find_lost([node.data]))
        if self.case.noticed:
            for table in DAMAGES:
                node.host.run([*node.psql(self.name), "-c", f"SELECT * FROM {table} WHERE id = {ROWS}", "-c",
                               f"SELECT count(note) FROM {table}"], check=False)
            named_problems.wait(node, FINDINGS[2 if DATABASE in self.case.damages else 1], node, WAIT_S)

    def find_lost(self, places):
        """Returns the tables that have a row which no file of this database has, in any directory below these places."""
        lost = rows_of(DAMAGES)
        for place in places:
            for folder, folders, files in os.walk(place, followlinks=True):
                folders[:] = [name for name in folders if name not in ("pg_wal", "diverged")]
                for name in files if os.path.basename(folder) == self.oid else ():
                    if name.isdigit() and int(name) >= 16384:
                        with open(os.path.join(folder, name), "rb") as file:
                            lost -= set(ROW.findall(file.read()))
        return sorted({row.split()[0][1:].decode() for row in lost})

    def drop(self, primary):
        """The operator gives the database up."""
        primary.sql(f"DROP DATABASE {self.name} WITH (FORCE)", timeout_s=WAIT_S)


def make_victims(cluster, cases):
    primary, standby = cluster.pair()
    primary.sql("CREATE DATABASE model", timeout_s=WAIT_S)
    primary.sql("".join(create_table(name, "TABLESPACE space" * (name == "in_tablespace")) for name in DAMAGES), "model", WAIT_S)
    primary.sql("VACUUM FREEZE ANALYZE", "model", WAIT_S)
    paths = dict(primary.sql(f"SELECT name, pg_relation_filepath(name) FROM unnest(ARRAY{list(DAMAGES)}) name", "model"))
    victims = [Victim(primary, f"case_{chr(ord('a') + number)}", case, paths) for number, case in enumerate(cases)]
    primary.sql("DROP DATABASE model", timeout_s=WAIT_S)
    checkpoint(primary, standby)
    return victims


class Verdicts:
    """Collects what has gone wrong, so that one run shows each case."""

    def __init__(self, cluster):
        self.cluster, self.faults = cluster, []

    def add(self, victim, text):
        self.faults.append(f"{victim.case}: {text}")

    def check_rows(self, victim, step):
        """A sound copy may be in a data directory, or in old data beside it."""
        if lost := victim.find_lost([node.host.directory for node in self.cluster.data_nodes]):
            self.add(victim, f"after {step}, no copy has all rows of {', '.join(lost)}")

    def end(self):
        if self.faults:
            raise Failure("; ".join(self.faults))


def run_with_codes(node, *words):
    """Runs a command, and repeats it with the code that it prints. A rebuild reads the pages only once the server has
    stopped, so it may then name a further loss, with a second code."""
    more = []
    for _ in range(2 if "reinit" in words else 1):
        done = node.rmctl(*words, *more, check=False, timeout_s=WAIT_S)
        if done.returncode == 0:
            return
        more = re.findall(r"--confirm=\w+", done.stderr)[-1:]
        hold(f"rmctl {' '.join(words)} prints a code: {done.stderr}", more)
    node.rmctl(*words, *more, timeout_s=WAIT_S)
