"""A real subscription that is in the midst of adding a table whenever an operation begins, and the judge of its rows."""

import contextlib
import itertools

from disturbances import suspend
from helpers.logical import DELIVERY_S, has_slot, ids_on
from session import Session
from shell import Failure, wait_for
from week_judges import let_time_pass, remaining

SLOT = "sales"
LATE_S = 10
PASSING_S = 2
# The subscriber waits at each row for the advisory lock with the row's id.
GATE = """CREATE FUNCTION gate() RETURNS trigger LANGUAGE plpgsql AS
    'BEGIN PERFORM pg_advisory_xact_lock_shared(NEW.id); RETURN NEW; END'"""
GATED = """CREATE TRIGGER gate BEFORE INSERT ON {0} FOR EACH ROW EXECUTE FUNCTION gate();
    ALTER TABLE {0} ENABLE ALWAYS TRIGGER gate"""


def stop_copying(standby):
    """Stops the process that copies slots while it sleeps, when it has no lock. Returns a function that continues it."""
    asleep = "SELECT pid FROM pg_stat_activity WHERE backend_type = 'slotsync worker' AND wait_event_type = 'Activity'"
    pids = standby.sql(asleep)
    go_on = suspend([int(pid) for pid, in pids])
    if standby.sql(asleep) != pids:
        go_on()
    return go_on


class NewTables:
    """The draw `new_table` says where each table is held: while it is `copying` its rows, or `catching-up` with later ones.

    PostgreSQL begins a table again in the first state. In the second one it needs the table's own slot.
    """

    def __init__(self, play):
        self.play = play
        self.cluster = play.cluster
        self.subscription = self.cluster.subscribe()
        for statement in (GATE, "ALTER SYSTEM SET wal_retrieve_retry_interval = '2s'", "SELECT pg_reload_conf()"):
            self.subscription.sql(statement)
        self.names = (f"added_{number}" for number in itertools.count(1))
        self.table = self.slot = self.gate = None   # of the table that is not complete yet
        self.needed = {SLOT}    # the slots without which the subscriber cannot continue

    def slots(self):
        return {SLOT, self.slot} - {None}

    def slots_in_state(self, state):
        return {name for name, in self.subscription.sql(
            "SELECT format('pg_%s_sync_%s_%s', srsubid, srrelid, system_identifier)"
            f" FROM pg_subscription_rel, pg_control_system() WHERE srsubstate = '{state}'")}

    def catching_up(self):
        """Looks twice, because a table that has begun again passes through this state with a new slot of the same name."""
        if first := self.slots_in_state("f"):
            self.play.pause(PASSING_S)
        return first & self.slots_in_state("f")

    def wait_held(self, state, row):
        query = f"SELECT 1 FROM pg_subscription_rel, pg_locks WHERE srsubstate = '{state}' AND objid = {row} AND NOT granted"
        wait_for(f"{self.table} in state {state}", lambda: self.subscription.sql(query), DELIVERY_S, 0.2)

    def add(self):
        """With `late_copies`, the standbys first see the new slot when the primary has moved on, as a busy one always has."""
        case, primary = self.cluster.case, self.cluster.primary()
        self.table = next(self.names)
        create = f"CREATE TABLE {self.table} (id int PRIMARY KEY);"
        primary.sql(f"{create} INSERT INTO {self.table} VALUES (1); GRANT SELECT ON {self.table} TO repmgr;"
                    f" ALTER PUBLICATION sales ADD TABLE {self.table}", database="app", timeout_s=DELIVERY_S)
        self.subscription.sql(create + GATED.format(self.table))
        self.gate = Session(self.subscription.server)
        self.gate.sql("SELECT pg_advisory_lock(1), pg_advisory_lock(2)")
        with contextlib.ExitStack() as later:
            for node in self.cluster.data_nodes if case["late_copies"] == "yes" else ():
                later.callback(stop_copying(node))
            self.subscription.sql("ALTER SUBSCRIPTION sales REFRESH PUBLICATION")
            self.wait_held("d", 1)
            self.slot = self.slots_in_state("d").pop()
            primary.sql(f"INSERT INTO {self.table} VALUES (2)", database="app", timeout_s=DELIVERY_S)
            end = primary.value("SELECT pg_current_wal_lsn()")
            wait_for("the subscription to pass that row", lambda: has_slot(primary, SLOT, f"confirmed_flush_lsn >= '{end}'"),
                     DELIVERY_S, 0.2)
            if case["late_copies"] == "yes":
                self.move_on(primary, end)
        if case["new_table"] == "catching-up":
            self.gate.sql("SELECT pg_advisory_unlock(1)")
            self.wait_held("f", 2)
            self.needed.add(self.slot)
        self.play.tell(f"{self.table} is {case['new_table']}, with the slot {self.slot}")

    def move_on(self, primary, position):
        """Lets all servers pass a checkpoint after this position, as they do within minutes."""
        self.play.until(lambda: let_time_pass(primary) or has_slot(primary, SLOT, f"restart_lsn > '{position}'"), LATE_S, 0.5)
        primary.sql("CHECKPOINT", timeout_s=DELIVERY_S)
        self.play.pause(0.5)
        for node in self.cluster.data_nodes:
            if node is not primary:
                node.sql("CHECKPOINT", timeout_s=DELIVERY_S)

    def release(self):
        """Ends the held worker too. It would apply what it has received, whereas that of a large table needs more."""
        if self.gate:
            self.subscription.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_subscription WHERE relid IS NOT NULL")
            self.gate.close()
        self.gate = None

    def resynchronize(self):
        """Follows "Resynchronize a subscription" in the manual."""
        self.play.tell("the subscription is resynchronized")
        self.subscription.disable()
        for table, in self.subscription.sql("SELECT srrelid::regclass FROM pg_subscription_rel"):
            self.subscription.sql(f"TRUNCATE {table}")
        self.subscription.resynchronize()
        self.needed = {SLOT}

    def is_incomplete(self):
        return bool(self.subscription.sql("SELECT 1 FROM pg_subscription_rel WHERE srsubstate NOT IN ('s', 'r')"))

    def rows_on(self, node):
        rows = node.sql(f"SELECT id FROM {self.table}", database="app") if self.table else ()
        return {("live_rows", number) for number in ids_on(node)} | {(self.table, number) for number, in rows}

    def drop_unused_slot(self):
        """Drops the slot of the complete table if the primary still has it, as the manual says.

        The subscriber drops it only on the node where the table became complete. A switchover back therefore revives
        a slot that nobody reads.
        """
        if self.cluster.primary().sql("SELECT slot_name, pg_drop_replication_slot(slot_name) FROM pg_replication_slots"
                                      f" WHERE slot_name = '{self.slot}' AND NOT active", database="app", timeout_s=DELIVERY_S):
            self.play.tell(f"{self.table} is complete, and its slot was left on the primary")

    def forget_table(self):
        """The complete table leaves the publication, so that a resynchronization has no slots for more tables."""
        if self.table:
            self.drop_unused_slot()
            self.cluster.primary().sql(f"ALTER PUBLICATION sales DROP TABLE {self.table}", database="app", timeout_s=DELIVERY_S)
            self.subscription.sql("ALTER SUBSCRIPTION sales REFRESH PUBLICATION")
        self.table, self.slot, self.needed = None, None, {SLOT}


def subscriber(play):
    """Each table of the subscriber gets each row of the primary, and no other. The operator has done what status asked for."""
    tables, primary = play.tables, play.cluster.primary()
    if tables.table:
        primary.sql(f"INSERT INTO {tables.table} SELECT max(id) + 1 FROM {tables.table}", database="app", timeout_s=DELIVERY_S)
    wanted = tables.rows_on(primary)

    def wrong():
        found = tables.rows_on(tables.subscription.server)
        return (wanted - found) | (found - tables.rows_on(primary))
    if rows := remaining(play, "consumers", wrong):
        play.complain("subscriber", f"after {play.work.name} and all remedies, {len(rows)} rows of"
                                    f" {', '.join(sorted({table for table, _ in rows}))} differ at the subscriber")
        tables.resynchronize()
    if remaining(play, "consumers", tables.is_incomplete):
        raise Failure("the subscriber does not complete its tables")
