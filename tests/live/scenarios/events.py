"""`rmctl cluster event` shows more than the agreed state keeps: the table repmgr.events has the rest."""

import json
import signal
import time

from helpers.logs import WRITTEN_S, listed, wait_as_table
from helpers.monitoring import as_agent, expect
from place import send
from session import Session
from shell import Failure, wait_for, write_file
from trial import scenario

KEPT = 32      # RECORDS_MAX
BOUND_S = 12   # two servers, each with 2 s for the connection and 3 s for the query
HINT = "older ones are in the table repmgr.events"


def check_filters(node, rows):
    for words, wanted in ((["--limit", str(KEPT + 3)], rows[:KEPT + 3]),
                          (["--event", "primary_register"], [["1", "primary_register"]]),
                          (["--all", "--node-id", "2"], [row for row in rows if row[0] == "2"]),
                          (["--all", "--node-name", "n2"], [row for row in rows if row[0] == "2"])):
        if not wanted or listed(node, *words) != wanted:
            raise Failure(f"{words} lists {listed(node, *words)}, not {wanted}")
    result = json.loads(node.rmctl("cluster", "event", "--all", "--json").stdout)
    events = result.pop("events")
    if len(events) != len(rows) or result != {"older": False} or events[0].keys() != events[-1].keys():
        raise Failure(f"--json differs for the events of the table: {result}, {events}")


def check_untrusted(primary):
    """Rows of a node that is gone, with texts that would control a terminal or add a field to the CSV."""
    primary.sql(r"INSERT INTO repmgr.events VALUES (77, E'a,b\n', false, '2020-01-01', E'x\x1b[2J\ny' || chr(127)),"
                " (77, 'endless', true, 'infinity', NULL)")
    expect(primary.rmctl("cluster", "event", "--node-id", "77"), 0, "| x?[2J y?")
    if listed(primary, "--node-id", "77") != [["77", "a?b "]]:
        raise Failure(f"the CSV has other fields: {listed(primary, '--node-id', '77')}")
    expect(primary.rmctl("cluster", "event", "--node-id", "78", check=False), 1, "no node has this number or name")
    primary.sql("DELETE FROM repmgr.events WHERE node_id = 77")


def check_kept_only(ask):
    """Without the table, ask() lists the events of the agreed state in time, and says where the others are."""
    begun = time.monotonic()
    done = expect(ask("cluster", "event", "--all", "--csv"), 0, HINT)
    if len(done.stdout.splitlines()) != KEPT or time.monotonic() - begun > BOUND_S:
        raise Failure(f"after {time.monotonic() - begun:.1f} s without the table: {done.stdout}")


def check_locked(primary):
    holder = primary.host.start(primary.psql("repmgr") + ["-c", "BEGIN; LOCK repmgr.events; SELECT pg_sleep(60)"],
                                "lock.log")
    pid = wait_for("the lock", lambda: primary.sql("SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"),
                   WRITTEN_S)[0][0]
    check_kept_only(primary.rmctl)
    primary.sql(f"SELECT pg_terminate_backend({pid})")
    holder.wait(WRITTEN_S)


@scenario(durability=(), root=True)
def old_events(stage, note):
    """cluster event lists more than 32 events, each once; without access to the table it lists 32, in time"""
    cluster = stage.new_cluster(data=2, witnesses=1)
    cluster.found()
    primary, standby, witness = cluster.nodes
    for _ in range(KEPT // 2 + 1):
        primary.rmctl("pause")
        primary.rmctl("unpause")
    wait_as_table(primary, primary)
    rows = wait_as_table(standby, primary)
    check_filters(standby, rows)
    check_untrusted(primary)
    note(f"{len(rows)} events")

    check_kept_only(lambda *words: as_agent(primary, *words))
    check_kept_only(witness.rmctl)
    write_file(witness.host.path("passfile"), f"*:*:*:repmgr:{cluster.password}\n", 0o600, cluster.place.owner)
    witness.configure(passfile=witness.host.path("passfile"))
    wait_as_table(witness, primary)
    check_locked(primary)

    primary.rmctl("pause")
    send(primary.postmaster(), signal.SIGSTOP)
    if listed(standby, "--all")[-len(rows):] != rows:
        raise Failure("the standby does not read its own table while the primary hangs")
    check_kept_only(witness.rmctl)
    send(primary.postmaster(), signal.SIGCONT)


@scenario(durability=(), bare="it counts the scans of a table")
def events_delay_no_nodes(stage, _note):
    """repmgr.nodes changes while repmgr.events is locked, and a new primary reads that table once for many events"""
    cluster = stage.new_cluster(data=2, witnesses=1)
    cluster.found()
    primary, standby, _ = cluster.nodes
    with Session(primary, "repmgr") as holder:
        holder.sql("BEGIN; LOCK repmgr.events")
        for _ in range(8):
            primary.rmctl("pause")
            primary.rmctl("unpause")
        primary.rmctl("member", "set", standby.name, "priority", "77")
        wait_for("the priority in repmgr.nodes", lambda: primary.sql("SELECT 1 FROM repmgr.nodes WHERE priority = 77"), WRITTEN_S)
    wait_as_table(primary, primary)
    primary.sql("CREATE FUNCTION public.tell() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN RAISE LOG 'events: %', TG_OP;"
                " RETURN NULL; END$$; CREATE TRIGGER tell AFTER INSERT ON repmgr.events EXECUTE FUNCTION public.tell()")
    primary.rmctl("switchover")
    rows = wait_as_table(standby, standby)
    if not 0 < (scans := standby.host.count_in("events: INSERT", "log", "postgresql.log")) < len(rows) / 2:
        raise Failure(f"{scans} statements for {len(rows)} events")
