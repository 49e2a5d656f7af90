"""The cluster as a subscriber: its publisher hears only of rows that a failover keeps."""

import time

import named_problems
from checks import hold
from cluster import server_major
from helpers.logical import DELIVERY_S, OWN_CLUSTER, LogicalCluster, has_slot, ids_on, insert, plain_server, publish
from injectors import block_port
from patience import WRITES_ALONE
from session import Session
from shell import stays, wait_for
from trial import scenario, variant

HELD_S = 3      # PostgreSQL by itself confirms a row within a second
PROMPT_S = 5    # half of wal_receiver_status_interval
COMMITS = 20
TABLE_SLOT = "SELECT 1 FROM pg_replication_slots WHERE slot_name ~ '_sync_'"


class SubscriberCluster(LogicalCluster):
    more_settings = "max_prepared_transactions = 5\nlogical_decoding_work_mem = 64kB\n"


def found(stage, options="", **shape):
    """Returns a cluster and the publisher of its subscription `feed`."""
    cluster = stage.cluster = stage.new_cluster(kind=SubscriberCluster, **shape)
    cluster.found()
    publisher = plain_server(cluster, "publisher")
    publish(publisher)
    insert(publisher)
    primary = cluster.primary()
    primary.sql(f"CREATE SUBSCRIPTION feed CONNECTION '{publisher.conninfo} dbname=app password={cluster.password}'"
                f" PUBLICATION sales {options}", database="app")
    deliver(publisher, primary)
    wait_ready(primary)
    return cluster, publisher


def wait_ready(node):
    wait_for("all tables to be copied", lambda: not node.sql("SELECT 1 FROM pg_subscription_rel WHERE srsubstate <> 'r'",
                                                             database="app"), DELIVERY_S, 0.2)


def deliver(publisher, node):
    insert(publisher)
    wait_for(f"all rows on {node.name}", lambda: ids_on(node) == ids_on(publisher), DELIVERY_S, 0.3)


def is_confirmed(publisher, position):
    return has_slot(publisher, "feed", f"confirmed_flush_lsn >= '{position}'")


def withhold_wal(primary, standby):
    """The standby gets no more WAL, but the primary keeps its lease. Returns the function that ends this."""
    return block_port(primary.host, f"{primary.pg_port} ip saddr {standby.host.address}", established=True)


@variant("subscriber_cut_off_streamed", "with large and prepared transactions, applied in parallel from PostgreSQL 16 on",
         given={"large": True}, min_pg=15)
@scenario(**OWN_CLUSTER, patient=WRITES_ALONE)
def subscriber_cut_off(stage, _note, large=False):
    """a plain subscription loses none of the rows that its primary applies while it is cut off"""
    streaming = "parallel" if server_major() >= 16 else "on"
    cluster, publisher = found(stage, f"WITH (streaming = {streaming}, two_phase = on)" if large else "")
    first, second = cluster.data_nodes
    if large:
        wait_for("two-phase decoding", lambda: has_slot(publisher, "feed", "two_phase AND active"), DELIVERY_S, 0.2)
    hold("no note about the subscription", "subscription_unconfirmed" not in named_problems.names(first))
    with Session(publisher) as session:
        numbers = iter(range(1000, 10 ** 9, 1000))

        def write():
            number = next(numbers)
            rows = f"INSERT INTO live_rows SELECT {number} + n, 0, repeat('x', 200) FROM generate_series(0, {499 * large}) AS n"
            if large and number % 2000:
                session.sql(f"BEGIN; {rows}; PREPARE TRANSACTION 'row {number}'")
                rows = f"COMMIT PREPARED 'row {number}'"
            session.sql(rows)
            return True
        first.host.cut([node.host for node in cluster.others(first)])
        stays("the publisher's writes", write, 2, 0.05)
    cluster.wait_primary(not_node=first)
    first.host.kill()
    deliver(publisher, second)


@scenario(**OWN_CLUSTER)
def subscriber_without_standby(stage, _note):
    """rows are applied while the standby is away, and confirmed when it is back; both sides can shut down meanwhile"""
    cluster, publisher = found(stage, durability="strict")
    first, second = cluster.data_nodes
    second.host.kill()
    deliver(publisher, first)
    position = publisher.value("SELECT pg_current_wal_lsn()")
    stays("the row unconfirmed", lambda: not is_confirmed(publisher, position), HELD_S, 0.3)
    publisher.pg_ctl("stop", "-m", "fast", "-t", "15")
    cluster.start_plain(publisher)
    deliver(publisher, first)
    before = first.postmaster()
    first.rmctl("restart", "--timeout=10", check=False, timeout_s=60)
    wait_for("the restart", lambda: first.postmaster() not in (None, before), 30, 0.2)
    stays("the row unconfirmed", lambda: not is_confirmed(publisher, position), 2 * HELD_S, 0.3)
    second.boot()
    wait_for("the confirmation", lambda: is_confirmed(publisher, position), DELIVERY_S, 0.3)
    deliver(publisher, cluster.wait_settled())


@scenario(**OWN_CLUSTER, min_pg=14)
def subscriber_new_table(stage, _note):
    """a table that is copied while the standby gets no WAL keeps its slot, so the next primary can complete it"""
    cluster, publisher = found(stage, durability="strict")
    first, second = cluster.data_nodes
    for node in (publisher, first):
        node.sql("CREATE TABLE later (id int PRIMARY KEY); GRANT SELECT ON later TO repmgr", database="app")
    publisher.sql("INSERT INTO later VALUES (1); ALTER PUBLICATION sales ADD TABLE later", database="app")
    # The publisher's transaction delays the table's slot. After the copy, the table's worker waits for the apply worker.
    with Session(publisher) as delay, Session(first) as blocker:
        delay.sql("BEGIN; SELECT txid_current()")
        first.sql("ALTER SUBSCRIPTION feed REFRESH PUBLICATION", database="app")
        wait_for("the table's slot", lambda: publisher.sql(TABLE_SLOT), DELIVERY_S, 0.2)
        blocker.sql("BEGIN; LOCK live_rows")
        insert(publisher)
        wait_for("the apply worker", lambda: first.sql("SELECT 1 FROM pg_locks WHERE NOT granted"), DELIVERY_S, 0.2)
        delay.sql("ROLLBACK")
        wait_for("the copy on the standby", lambda: second.sql("TABLE later", database="app"), DELIVERY_S, 0.2)
        withhold_wal(first, second)
    stays("the table's slot", lambda: publisher.sql(TABLE_SLOT), HELD_S, 0.3)
    first.host.kill()
    cluster.wait_primary(not_node=first)
    first.host.heal()
    first.boot()
    cluster.wait_settled()
    publisher.sql("INSERT INTO later VALUES (2)", database="app")
    wait_for("both rows", lambda: len(second.sql("TABLE later", database="app")) == 2, DELIVERY_S, 0.3)
    deliver(publisher, second)
    wait_ready(second)


@variant("subscriber_confirms_alone", "with async, and no standby", given={"alone": True})
@scenario(**OWN_CLUSTER)
def subscriber_confirms(stage, note, alone=False):
    """a healthy cluster confirms each row at once, so a publisher can use it as its synchronous standby"""
    cluster, publisher = found(stage, **({"durability": "async"} if alone else {}))
    first, second = cluster.data_nodes
    if alone:
        second.host.kill()
    insert(publisher)
    position = publisher.value("SELECT pg_current_wal_lsn()")
    wait_for("the confirmation", lambda: is_confirmed(publisher, position), PROMPT_S, 0.1)
    first.sql("ALTER SUBSCRIPTION feed SET (synchronous_commit = local)", database="app")
    publisher.sql("ALTER SYSTEM SET synchronous_standby_names = feed")
    publisher.sql("SELECT pg_reload_conf()")
    wait_for("the synchronous standby", lambda: publisher.sql("SELECT 1 FROM pg_stat_replication WHERE sync_state = 'sync'"),
             DELIVERY_S, 0.2)
    with Session(publisher) as session:
        begun = time.monotonic()
        for number in range(1, COMMITS + 1):
            session.sql(f"INSERT INTO live_rows VALUES ({number}, 0, '')")
        each_s = (time.monotonic() - begun) / COMMITS
    note(f"{each_s * 1000:.0f} ms a commit")
    hold("no commit waits for the worker's nap of a second", each_s < 0.25)


@scenario(**OWN_CLUSTER, unfenced="it shows the note about a primary without the module")
def subscriber_unfenced(stage, _note):
    """without the module, status names a subscription that does not wait for the standbys"""
    cluster, _ = found(stage, fence_module="off")
    primary = cluster.primary()
    primary.rmctl("restart", timeout_s=60)     # the survey of a new server comes at once
    named_problems.wait(primary, "subscription_unconfirmed", quotes=["feed"])
