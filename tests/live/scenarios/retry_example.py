"""The retry loop of docs/applications.md stores each order once, whenever the primary changes."""

import importlib.util
import re
from pathlib import Path

import manual
from checks import expect, hold
from helpers.routes import dsn
from shell import wait_for, write_file
from trial import scenario

WAIT_S = 90
MISSING_DRIVER = None if importlib.util.find_spec("psycopg") else "python3-psycopg"
# Orders the items 1, 2, 3 and so on, until the file "stop" exists.
FEED = 'n=0; while [ ! -e stop ]; do echo $((n += 1)); sleep 0.5; done | tee ordered | /usr/bin/python3 retry.py "$0"'
# With remote_apply, a paused replay holds back the acknowledgement of a commit that the standby already has.
OPTIONS = "application_name=retry options=-csynchronous_commit=remote_apply"


def wait_blocked(primary, event):
    query = f"SELECT count(*) FROM pg_stat_activity WHERE application_name = 'retry' AND wait_event = '{event}'"
    wait_for(f"the example to wait for {event}", lambda: primary.value(query) == "1", WAIT_S)


def lose_acknowledgement(primary, standby):
    standby.sql("SELECT pg_wal_replay_pause()")
    wait_for("the pause", lambda: standby.value("SELECT pg_last_wal_receive_lsn() > pg_last_wal_replay_lsn()") == "t", WAIT_S)
    wait_blocked(primary, "SyncRep")
    flushed = primary.value("SELECT pg_current_wal_flush_lsn()")
    wait_for("the commit to arrive", lambda: standby.value(f"SELECT pg_last_wal_receive_lsn() >= '{flushed}'") == "t", WAIT_S)
    primary.host.kill()


def lose_transaction(primary, _standby):
    primary.host.start([*primary.psql("app"), "-c", f"LOCK orders IN SHARE MODE; SELECT pg_sleep({WAIT_S})"], "lock.log")
    wait_blocked(primary, "relation")
    primary.kill_postmaster()


def switch_over(primary, standby):
    primary.rmctl("switchover", standby.name, timeout_s=WAIT_S)


@scenario(root=True, fresh=True, program=MISSING_DRIVER)
def retry_example(trial):
    """docs/examples/retry.py stores each order once despite a commit in doubt, a lost transaction and a switchover"""
    cluster, client = trial.cluster, trial.cluster.client
    source = manual.read("docs", "examples", "retry.py")
    hold("the page quotes the file", re.search(r"```python\n(.*?)```", manual.read("docs", "applications.md"), re.S)[1] in source)
    write_file(client.path("retry.py"), source, owner=cluster.place.owner)
    trial.primary.sql(re.search("CREATE TABLE .*", source)[0] + "GRANT SELECT, INSERT ON orders TO writer", database="app")
    example = client.start(["sh", "-c", FEED, f"{dsn(trial)} {OPTIONS}"], "retry.log", group="clients")

    def text(name="retry.log"):
        return Path(client.path(name)).read_text(encoding="utf-8")

    def wait_orders():
        before = text().count("stored\n")
        wait_for("further orders", lambda: text().count("stored\n") > before + 2, WAIT_S)

    wait_orders()
    for fault in (lose_acknowledgement, lose_transaction, switch_over):
        primary = cluster.wait_primary()
        fault(primary, next(node for node in cluster.data_nodes if node is not primary))
        cluster.wait_primary(not_node=primary, deadline_s=WAIT_S)
        wait_orders()
        trial.heal()
        cluster.wait_settled()

    Path(client.path("stop")).touch()
    hold("the example ends without an error", example.wait(WAIT_S) == 0)
    expect(text(), "was already stored")
    stored = cluster.wait_primary().value("SELECT string_agg(item, ' ' ORDER BY item::int) FROM orders", database="app")
    hold("each order is stored exactly once", stored.split() == text("ordered").split())
