"""Helpers for scenarios that make a node diverge, and watch its rewind."""

import os

from helpers.logs import actions
from programs import Programs
from shell import Failure, wait_for

REWIND_S = 150
REJOIN_S = 90
BULK = "CREATE TABLE bulk AS SELECT g AS id, repeat('x', 200) AS text FROM generate_series(1, 200000) g"
SUM = "SELECT count(*), sum(hashtext(id || text)) FROM bulk"
BARE = "it has a set-up of its own"
WAIT_S = 90


class Rewinds(Programs):
    """pg_rewind, held at its end until the test lets it go on."""

    def __init__(self, cluster):
        super().__init__(cluster, "pg_rewind")
        self.marks = os.path.join(cluster.place.directory, "marks")
        os.mkdir(self.marks)
        os.chmod(self.marks, 0o777)

    def hold(self, options=""):
        """A dry run is not held. One that changes data says when it has ended, and waits."""
        self.write(f'case "$*" in *--dry-run*) exec {self.real} "$@";; esac\n{self.real} "$@" {options}\ncode=$?\n'
                   f'touch {self.marks}/ended\nwhile [ ! -e {self.marks}/go ]; do sleep 0.05; done\nexit $code')

    def cut_short(self):
        """One that changes data is killed when it has begun to do so, and says so."""
        self.write(f'case "$*" in *--dry-run*) exec {self.real} "$@";; esac\n'
                   f'touch {self.marks}/begun; sleep 0.02; {self.real} "$@" & pid=$!\n'
                   f'until find "$2/base" -name "[0-9]*" -type f -newer {self.marks}/begun | grep -q .; do\n'
                   'kill -0 $pid || break; done\n'
                   f'kill -9 $pid; wait $pid; code=$?; [ $code = 137 ] && echo >>{self.marks}/killed; exit $code')

    def fail_at_end(self):
        """One that changes data does so, and then ends as if it had been killed."""
        self.write(f'case "$*" in *--dry-run*) exec {self.real} "$@";; esac\n'
                   f'{self.real} "$@"; echo >>{self.marks}/killed; exit 137')

    def empty_wal(self):
        """One that changes data is killed when it has emptied the segments, which it does before it copies them."""
        self.write(f'case "$*" in *--dry-run*) exec {self.real} "$@";; esac\n'
                   f'truncate --size 0 "$2"/pg_wal/{"?" * 24}; echo >>{self.marks}/killed; exit 137')

    def count_killed(self):
        path = os.path.join(self.marks, "killed")
        return os.path.getsize(path) if os.path.exists(path) else 0

    def wait_held(self):
        wait_for("the end of pg_rewind", lambda: os.path.exists(os.path.join(self.marks, "ended")), REWIND_S, 0.05)

    def let_go(self):
        with open(os.path.join(self.marks, "go"), "w", encoding="ascii"):
            pass
        self.hurry()


def streams(primary, standby):
    """True when the primary's server sends WAL to this standby."""
    return [standby.name, "streaming"] in primary.sql("SELECT application_name, state FROM pg_stat_replication")


def lose_with_wal_of_its_own(trial):
    """The primary's host dies, and its WAL has something that no standby received. Returns the next primary."""
    node = trial.primary
    node.write_alone("CREATE TABLE own AS SELECT 1", database="app")
    trial.fault(node.host.kill())
    following = trial.failover()
    node.host.heal()    # before that, the kernel would still send what the dead server has written
    return following


def same_rows(cluster):
    """True when all nodes have the same rows in the large table, read from the table and through its index."""
    answers = {node.name: str(node.sql(SUM, database="app", timeout_s=60)) for node in cluster.data_nodes}
    if len(set(answers.values())) != 1:
        raise Failure(f"the nodes have different rows: {answers}")
    return True


def slot_rounds(node):
    """How often a daemon has begun to look after its slots. Only its log at DEBUG tells."""
    return node.host.count_in('pg.step action="slots" step="connecting"', "daemon.log")


def diverge(cluster, node):
    """The primary's host dies with WAL that no standby has. Returns the next primary."""
    wait_for("a failover to be possible", lambda: cluster.status()["survivable"]["one_more_failure"], WAIT_S, 0.2)
    node.write_alone("CREATE TABLE own AS SELECT 1", database="app")
    node.host.kill()
    following = cluster.wait_primary(not_node=node, deadline_s=WAIT_S)
    node.host.heal()
    return following


def come_back_rewound(cluster, node):
    before = actions(node, "rewind")
    node.boot()
    cluster.wait_settled(WAIT_S)
    if actions(node, "rewind") == before:
        raise Failure(f"{node.name} was not rewound")


def expect(node, query, wanted, database="app"):
    found = node.value(query, database=database)
    if found != wanted:
        raise Failure(f"{query} gives {found} on {node.name}, not {wanted}")
