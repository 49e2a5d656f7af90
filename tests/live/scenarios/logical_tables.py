"""The slot of a table that a subscription has just added, in a change of the primary."""

import signal

import majors
import named_problems
import regions
from checks import expect, hold
from helpers.logical import DELIVERY_S, NATIVE, found_with_subscriber, has_slot, power_off, wait_survivable
from session import Session
from shell import wait_for
from trial import scenario, variant

COMMAND_S = 120
# The subscriber waits at each row for the advisory lock with the row's id.
GATE = """CREATE FUNCTION gate() RETURNS trigger LANGUAGE plpgsql AS
    'BEGIN PERFORM pg_advisory_xact_lock_shared(NEW.id); RETURN NEW; END';
CREATE TRIGGER gate BEFORE INSERT ON added FOR EACH ROW EXECUTE FUNCTION gate();
ALTER TABLE added ENABLE ALWAYS TRIGGER gate"""


class AddedTable:
    """A new table of the subscription, which is held while its rows are copied (d) or while it catches up (f)."""

    def __init__(self, subscription, state):
        self.subscription = subscription
        primary = subscription.cluster.primary()
        primary.sql("CREATE TABLE added (id int PRIMARY KEY); INSERT INTO added VALUES (1); GRANT SELECT ON added TO repmgr;"
                    " ALTER PUBLICATION sales ADD TABLE added", database="app")
        subscription.sql("CREATE TABLE added (id int PRIMARY KEY);" + GATE)
        self.gate = Session(subscription.server)
        self.gate.sql("SELECT pg_advisory_lock(1), pg_advisory_lock(2)")
        subscription.sql("ALTER SUBSCRIPTION sales REFRESH PUBLICATION")
        self.wait_held("d", 1)
        self.slot = primary.value("SELECT slot_name FROM pg_replication_slots WHERE slot_name ~ '_sync_'")
        primary.sql("INSERT INTO added VALUES (2)", database="app")
        end = primary.value("SELECT pg_current_wal_lsn()")
        wait_for("the subscription to pass that row", lambda: has_slot(primary, "sales", f"confirmed_flush_lsn >= '{end}'"),
                 DELIVERY_S, 0.2)
        if state == "f":
            self.gate.sql("SELECT pg_advisory_unlock(1)")
            self.wait_held("f", 2)

    def wait_held(self, state, row):
        query = f"SELECT 1 FROM pg_subscription_rel, pg_locks WHERE srsubstate = '{state}' AND objid = {row} AND NOT granted"
        wait_for(f"the table in state {state}", lambda: self.subscription.sql(query), DELIVERY_S, 0.2)

    def end_worker(self):
        """Ends the held worker, which would otherwise apply what it has received before it notices the lost connection."""
        self.subscription.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_subscription WHERE relid IS NOT NULL")

    def check_complete(self, primary):
        self.gate.close()
        primary.sql("INSERT INTO added VALUES (3)", database="app")
        wait_for("all rows of the table", lambda: self.subscription.sql("SELECT count(*) FROM added") == [["3"]], DELIVERY_S, 0.3)


def hold_copying(standby):
    """Stops the process that copies slots, so that a new slot gets no copy. Returns a function that continues it."""
    def stop():
        pid = int(standby.value("SELECT pid FROM pg_stat_activity WHERE backend_type = 'slotsync worker'"))
        standby.host.signal(pid, signal.SIGSTOP)
        if not standby.sql(f"SELECT 1 FROM pg_stat_activity WHERE pid = {pid} AND wait_event_type = 'Activity'"):
            standby.host.signal(pid, signal.SIGCONT)    # it may hold a lock
            return None
        return pid
    pid = wait_for("the copying process to sleep", stop, 10)
    return lambda: standby.host.signal(pid, signal.SIGCONT)


def slot_names(node):
    return [slot["name"] for slot in node.status()["logical_slots"]]


def found_catching_up(stage):
    """Only the primary has the idle slot of a table in state f, and its raftmgrd has never seen that slot in use."""
    cluster, subscription = found_with_subscriber(stage)
    first, second = cluster.data_nodes
    with Session(first) as session:
        resume = hold_copying(second)
        table = AddedTable(subscription, "f")
        subscription.sql("ALTER SUBSCRIPTION sales DISABLE")
        table.end_worker()
        wait_for("the slot to be idle", lambda: has_slot(first, table.slot, "NOT active"), DELIVERY_S, 0.2)
        session.sql("SELECT txid_current()")    # the standby is then too far ahead for a copy
        session.sql("CHECKPOINT")
    first.stop_daemon()
    first.start_daemon()
    cluster.wait_settled()
    resume()
    wait_survivable(second)
    wait_for("the slot in status", lambda: table.slot in slot_names(second), 15, 0.3)
    return cluster, subscription, table


@variant("logical_table_catches_up_shutdown", "and so does a shutdown of the host", {"change": power_off})
@variant("logical_table_catches_up_failover", "and so does a failover", {"change": lambda node: node.host.kill()})
@scenario(**NATIVE)
def logical_table_catches_up(stage, _note, change=None):
    """a switchover names the slot of a table in state f, also after a restart of raftmgrd, and the advice completes the table"""
    cluster, subscription, table = found_catching_up(stage)
    first, second = cluster.data_nodes
    expect(second.rmctl("switchover", second.name, "--dry-run").stderr, "left behind", table.slot)
    if change:
        change(first)
        cluster.wait_primary(not_node=first)
        named_problems.wait(second, "slot_lost", quotes=[table.slot])
        first.boot()
    else:
        expect(second.rmctl("switchover", second.name, timeout_s=COMMAND_S).stderr, "left behind", table.slot)
    cluster.wait_settled()
    expect(second.rmctl("cluster", "event").stdout, "raftmgr_slot_lost", table.slot)
    if not has_slot(first, table.slot):
        hold("only a rewind after a failover removes the slot", change and change is not power_off)
        named_problems.wait(second, "slot_lost", quotes=[table.slot])
        return
    named_problems.wait(second, "slot_on_standby", first, quotes=[table.slot])
    hold("no advice to drop it", "pg_drop_replication_slot" not in named_problems.text(second))
    named_problems.follow(second, "slot_on_standby")
    subscription.enable()
    table.check_complete(first)


@scenario(**NATIVE)
def logical_table_in_maintenance(stage, note):
    """a rolling restart keeps the slot of a table in state f, and the dry runs of an upgrade and a demotion name it"""
    cluster, subscription, table = found_catching_up(stage)
    first = cluster.data_nodes[0]
    expect(first.rmctl("restart", "--all", "--force", timeout_s=COMMAND_S).stderr, "restarts in place")
    newer = majors.major_of(first) + 1
    if lacking := majors.lacking(newer):
        note(lacking)
    else:
        done = first.rmctl(*majors.words(newer, "--dry-run"), check=False, timeout_s=majors.UPGRADE_S)
        expect(done.stdout + done.stderr, "are lost", table.slot)
    region = regions.standby_cluster(cluster, data=1, witnesses=0)
    expect(first.rmctl("cluster", "demote", "--source", regions.conninfo(region.data_nodes), "--dry-run").stderr, table.slot)
    subscription.enable()
    table.check_complete(first)
    stage.place.cluster = cluster


@variant("logical_table_copies_rows_named", "also if the subscription sets application_name", {"named": True})
@scenario(**NATIVE)
def logical_table_copies_rows(stage, _note, named=False):
    """a switchover does not warn of the slot of a table in state d, and the subscription copies that table again"""
    cluster, subscription = found_with_subscriber(stage)
    first, second = cluster.data_nodes
    if named:
        conninfo = " ".join(line for line, in subscription.sql("SELECT subconninfo FROM pg_subscription"))
        subscription.sql(f"ALTER SUBSCRIPTION sales CONNECTION $${conninfo} application_name=shop$$")
    table = AddedTable(subscription, "d")
    first.stop_daemon()
    first.start_daemon()
    cluster.wait_settled()
    wait_survivable(second)
    wait_for("status without the table's slot", lambda: slot_names(second) == ["sales"], 15, 0.3)
    said = second.rmctl("switchover", second.name, timeout_s=COMMAND_S).stderr
    hold(f"no warning of a slot in: {said}", "left behind" not in said)
    table.end_worker()
    wait_for("the slot on the new primary", lambda: has_slot(second, table.slot, "NOT synced"), DELIVERY_S, 0.3)
    wait_for("the former primary to drop its own", lambda: not has_slot(first, table.slot, "NOT synced"), DELIVERY_S, 0.3)
    table.check_complete(second)
    hold("no event about a slot", "raftmgr_slot" not in second.rmctl("cluster", "event", "--all").stdout)
    wait_for("status to exit with 0", lambda: second.rmctl("status", check=False).returncode == 0, DELIVERY_S, 0.5)
