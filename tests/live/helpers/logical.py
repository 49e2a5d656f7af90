"""Helpers for scenarios that use logical replication."""

import os
import re
import shutil
import signal

import manual
import named_problems
from cluster import Cluster, bindirs, server_major
from session import Session
from shell import Failure, run, stays, wait_for

FAILOVER_SLOTS_MAJOR = 17
DYNAMIC_LEVEL_MAJOR = 19    # the first logical slot switches logical decoding on
GUIDE = "logical-replication.md"
COPY_S = 60
LISTED_S = 3
DELIVERY_S = 40     # a subscriber tries a lost connection again every 5 s
EXTENSION = os.path.abspath(__file__ + "/../../../../build/deps/failover-slots/{major}/pg_failover_slots.so")
# The programs of a version with failover slots: those under test if they have them, and otherwise the oldest ones.
NATIVE_BINDIR = next((path for major, path in sorted(bindirs().items()) if major >= max(FAILOVER_SLOTS_MAJOR, server_major())),
                     None)
OWN_CLUSTER = {"durability": (), "root": True, "bare": "it has a subscriber of its own"}
NATIVE = {**OWN_CLUSTER, "min_pg": FAILOVER_SLOTS_MAJOR}


class LogicalCluster(Cluster):
    """Its servers permit logical decoding."""

    more_settings = ""

    def initdb_options(self, _node):
        return ["--no-sync"]

    def permit(self, node):
        level = "" if server_major(self.pg) >= DYNAMIC_LEVEL_MAJOR else "wal_level = logical\n"
        node.write_local_conf(level + self.more_settings)

    def start_plain(self, node):
        self.permit(node)
        super().start_plain(node)

    def clone(self, node, source, *options, check=True):
        done = super().clone(node, source, *options, check=check)
        self.permit(node)
        return done


class NativeCluster(LogicalCluster):
    """It runs PostgreSQL 17 or later, even if an older version is under test."""

    def __init__(self, *args, **kwargs):
        super().__init__(*args, **kwargs)
        if server_major() < FAILOVER_SLOTS_MAJOR:
            self.pg = NATIVE_BINDIR


class ExtensionCluster(LogicalCluster):
    """It loads pg_failover_slots, which `make failover-slots` builds."""

    def __init__(self, *args, **kwargs):
        super().__init__(*args, **kwargs)
        self.more_settings = f"shared_preload_libraries = pg_failover_slots\ndynamic_library_path = '$libdir:{self.bin}'\n" \
                             "hot_standby_feedback = on\n"
        shutil.copy(EXTENSION.replace("{major}", str(server_major(self.pg))), self.bin)


WITH_EXTENSION = {"difference": "with pg_failover_slots", "given": {"kind": ExtensionCluster}, "program": EXTENSION,
                  "min_pg": 0}


def ids_on(node):
    return {int(number) for number, in node.sql("SELECT id FROM live_rows", database="app", timeout_s=30)}


def insert(node, count=1):
    """Commits rows whose ids no other call and no writer uses."""
    node.sql("INSERT INTO live_rows SELECT -(extract(epoch FROM now()) * 1000000)::bigint - n, 0, repeat('x', 200)"
             f" FROM generate_series(1, {count}) AS n", database="app", timeout_s=30)


def plain_server(cluster, name, template=None):
    """Starts a server that is not a member. It has the writers' table. Copying a template is faster than initdb."""
    server = cluster.stranger(len(cluster.nodes) + 1, name)
    server.configure()
    if template:
        run(["cp", "-a", template, server.data])
        cluster.start_plain(server)
    else:
        cluster.initdb(server)
    return server


def publish(node):
    node.sql("CREATE PUBLICATION sales FOR TABLE live_rows; GRANT SELECT ON live_rows TO repmgr", database="app")


class Subscription:
    """The subscription `sales` of the guide, on a server of its own. `failover` asks for a failover slot."""

    def __init__(self, cluster, template=None, failover=False):
        self.cluster = cluster
        self.failover = failover
        self.server = plain_server(cluster, "subscriber", template)
        publish(cluster.primary())
        self.create()

    def sql(self, statement):
        return self.server.sql(statement, database="app", timeout_s=30)

    def create(self):
        nodes = self.cluster.data_nodes
        places = {"db1,db2": ",".join(node.host.address for node in nodes), "5432": ",".join(str(node.pg_port) for node in nodes),
                  "user=sales dbname=shop": f"user=repmgr password={self.cluster.password} dbname=app"}
        if self.failover:
            places["PUBLICATION sales"] = "PUBLICATION sales WITH (failover = true)"
        self.sql(manual.with_places("\n".join(manual.blocks("Subscribe to the cluster", GUIDE)[0]), places))
        wait_for("the first copy of the table",
                 lambda: self.sql("SELECT 1 FROM pg_subscription_rel WHERE srsubstate IN ('s', 'r')"), DELIVERY_S, 0.2)

    def resynchronize(self):
        self.disable()
        for statement in manual.blocks("Resynchronize a subscription", GUIDE)[0]:
            self.sql(statement.replace("orders", "live_rows"))
        self.cluster.primary().sql("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots"
                                   " WHERE slot_name = 'sales'")
        self.create()

    def disable(self):
        self.sql("ALTER SUBSCRIPTION sales DISABLE")
        wait_for("the subscriber to leave", lambda: not has_slot(self.cluster.primary(), "sales", "active"), DELIVERY_S, 0.2)

    def enable(self):
        self.sql("ALTER SUBSCRIPTION sales ENABLE")

    def check_rows(self, primary=None, within_s=DELIVERY_S):
        """Commits a row, and waits until the subscriber has exactly the primary's rows."""
        primary = primary or self.cluster.wait_primary()
        insert(primary)

        def same():
            wanted, found = ids_on(primary), ids_on(self.server)
            if wanted != found:
                raise Failure(f"the subscriber lacks {len(wanted - found)} rows, and has {len(found - wanted)} too many")
            return True
        wait_for("the same rows at the subscriber", same, within_s, 0.3)

    def follow_report(self):
        """Applies the remedy if status names a slot of pg_failover_slots. Afterwards, every row must arrive."""
        if not isinstance(self.cluster, ExtensionCluster):
            return
        primary = self.cluster.wait_settled()
        if is_named(primary):
            named_problems.wait(primary, "slot_lost")
            self.resynchronize()
            named_problems.wait_gone(primary, "slot_lost")
            wait_copies(self.cluster, within_s=2 * COPY_S)
            self.move_copies()

    def move_copies(self):
        """Moves the restart_lsn of the slot and of its copies beyond the present end of WAL, without a transaction."""
        primary = self.cluster.primary()
        position = primary.value("SELECT pg_current_wal_insert_lsn()")

        def moved():
            primary.sql("CHECKPOINT", timeout_s=30)
            for node in self.cluster.data_nodes:
                node.sql("SELECT pg_reload_conf()")     # wakes the copying process
            return all(has_slot(node, "sales", f"restart_lsn > '{position}'") for node in self.cluster.data_nodes)
        wait_for("the copies to move", moved, 2 * COPY_S, 0.7)

    def settle_copies(self):
        """Moves the copies of pg_failover_slots to a position without an open transaction, where they skip nothing."""
        def is_idle(node):
            position = node.value("SELECT restart_lsn FROM pg_replication_slots WHERE slot_name = 'sales'")
            timeline = primary.value("SELECT timeline_id FROM pg_control_checkpoint()")
            record = run([f"{self.cluster.pg}/pg_waldump", "-p", primary.data, "-t", timeline, "-s", position, "-n", "1"]).stdout
            return re.search(r"nextXid (\d+) .* oldestRunningXid \1\b", record)

        def settled():
            self.move_copies()
            return all(is_idle(node) for node in self.cluster.data_nodes)
        if isinstance(self.cluster, ExtensionCluster):
            primary = self.cluster.primary()
            wait_for("a position between raftmgrd's test commits", settled, 2 * COPY_S)

    def disable_within_transaction(self):
        """Leaves the slot and its copies at a position with an open transaction, which then commits the row 1."""
        with Session(self.cluster.primary()) as session:
            session.sql("BEGIN; SELECT txid_current()")
            self.move_copies()
            self.disable()
            session.sql("INSERT INTO live_rows VALUES (1, 0, ''); COMMIT")


def is_named(primary):
    """Returns whether status doubts the consumer's data, after the time in which a new primary lists its slots."""
    stays("the primary", lambda: primary.in_recovery() is False, LISTED_S, 0.5)
    return bool({"slot_consumer_ahead", "slot_lost"} & named_problems.names(primary))


def keep_local(cluster, names):
    """Lists these slots as exceptions, so that they stay without `failover`."""
    cluster.primary().rmctl("config", "set", "--postgresql", "raftmgr.local_slots", names)
    wait_for("the list of exceptions", lambda: all(node.value("SELECT current_setting('raftmgr.local_slots', true)") == names
                                                   for node in cluster.data_nodes), DELIVERY_S, 0.2)


def has_slot(node, name, condition="true"):
    return bool(node.sql(f"SELECT 1 FROM pg_replication_slots WHERE slot_name = '{name}' AND {condition}"))


def has_copy(node, name="sales"):
    return has_slot(node, name, "NOT temporary AND confirmed_flush_lsn IS NOT NULL AND wal_status <> 'lost'")


def wait_copies(cluster, name="sales", within_s=COPY_S, consume=lambda: None):
    """Waits for a usable copy on each standby. Checkpoints log the snapshots that would otherwise come every 15 s."""
    primary = cluster.wait_primary()

    def copied():
        insert(primary)
        primary.sql("CHECKPOINT", timeout_s=30)
        consume()
        return all(has_copy(node, name) for node in cluster.data_nodes)
    wait_for(f"the copies of {name}", copied, within_s, 0.7)


def found_with_subscriber(stage, kind=NativeCluster, **shape):
    """Returns a new cluster, and a subscription whose slot the standbys have copied."""
    cluster = stage.cluster = stage.new_cluster(kind=kind, **shape)
    cluster.found()
    subscription = Subscription(cluster)
    wait_copies(cluster, within_s=2 * COPY_S)
    wait_survivable(cluster.primary())
    return cluster, subscription


def wait_survivable(node, within_s=COPY_S):
    wait_for("status --survivable to pass", lambda: node.rmctl("status", "--survivable"), within_s, 0.3)


def power_off(node):
    """Shuts the host down in good order, as systemd does."""
    node.stop_daemon(signal.SIGPWR)
    node.host.kill()


def slot_state(node, name="sales"):
    return next((slot["state"] for slot in node.status()["logical_slots"] if slot["name"] == name), None)
