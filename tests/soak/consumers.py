"""The slots of a case with `week`, and the programs that read them.

Each slot has a replication connection of its own, as in production. One thread serves them all, which keeps 200 of them cheap.
The draw `consumers` says how those of the logical slots behave:

    running     they receive the writers' rows, and connect again after each interruption
    idle        the same, but their publication has no table
    away        they leave when the first copies are made, and return at the end. Nobody reads a later slot until then
    one-leaves  the first one does not return after its first interruption, until the end

With `one_host`, one more consumer has a plain slot, and connects only to the node on which that slot was created.
"""

import contextlib
import itertools
import os
import selectors
import struct
import threading
import time
from typing import NamedTuple

from helpers.logical import ids_on
from session import Session
from shell import Failure, wait_for

TURN_S = 0.05
CONFIRM_S = 1
ASK_S = 30
SPARE = 30      # slots and WAL senders, for the members, backups, a subscription and leftovers
FAILOVER, PLAIN, PHYSICAL = "tenant", "feed", "tool"    # each kind of slot, which is also the beginning of its name
SUBSCRIBED = r"\b(?:sales|pg_\d+_sync_\d+_\d+)\b"     # the slots of new_tables.py
NAME = rf"\b(?:{FAILOVER}|{PLAIN}|{PHYSICAL})_\d+\b|{SUBSCRIBED}"


class Slot(NamedTuple):
    """A row of pg_replication_slots. Positions are numbers, and 0 stands for none."""

    logical: bool
    usable: bool    # it is neither temporary nor invalidated
    active: bool
    failover: bool
    restart: int
    confirmed: int


def slots_on(node):
    return {name: Slot(*(flag == "t" for flag in flags), int(restart or 0), int(confirmed or 0))
            for name, *flags, restart, confirmed in node.sql(
                "SELECT slot_name, slot_type = 'logical', NOT temporary AND wal_status IS DISTINCT FROM 'lost', active,"
                " to_jsonb(slot) @> '{\"failover\": true}', restart_lsn - '0/0', confirmed_flush_lsn - '0/0'"
                " FROM pg_replication_slots slot", timeout_s=ASK_S)}


def usable_on(node):
    return {name for name, slot in slots_on(node).items() if slot.usable}


def left_on(standby):
    """The plain slots that have stayed on a former primary."""
    return {name for name, slot in slots_on(standby).items() if name.startswith(PLAIN) and not slot.failover}


def counts(case):
    return {FAILOVER: int(case["failover_slots"]), PLAIN: int(case["plain_slots"]),
            PHYSICAL: 2 * (case["physical_slots"] == "yes")}


def settings(case):
    """For postgresql.conf. A standby's frequent feedback shortens the wait of the judge `vacuum`."""
    room = SPARE + sum(counts(case).values())
    return {"max_replication_slots": room, "max_wal_senders": room, "wal_receiver_status_interval": "2s",
            "raftmgr.local_slots": f"{PLAIN}_*"} if case["week"] == "yes" else {}


class Consumer:
    """A client of the replication protocol. It confirms all that it has received, and notes the ids of inserted rows."""

    def __init__(self, name, kind, publication):
        self.name = name
        self.kind = kind
        self.publication = publication
        self.present = True     # it is connected, or tries to be
        self.leaves = False     # at the next interruption
        self.only_on = None     # the one node that it knows
        self.ids = set()
        self.session = None
        self.unread = b""
        self.position = self.confirmed = 0

    def connect(self, primary):
        physical = self.kind == PHYSICAL
        session = Session(primary, timeout_s=ASK_S, name=self.name, replication="true" if physical else "database")
        with contextlib.ExitStack() as undo:
            undo.callback(session.close)
            start = f"PHYSICAL {session.sql('IDENTIFY_SYSTEM')[0][2]}" if physical else \
                f"LOGICAL 0/0 (proto_version '1', publication_names '{self.publication}')"
            session.send(b"Q", f"START_REPLICATION SLOT {self.name} {start}\0".encode())
            undo.pop_all()
        self.session, self.unread, self.position, self.confirmed = session, b"", 0, 0

    def confirm(self):
        self.session.send(b"d", b"r" + struct.pack("!4Q?", *[self.position] * 3, 0, False))
        self.confirmed = self.position

    def take(self, message):
        if message[:1] == b"k":
            self.position = max(self.position, struct.unpack_from("!Q", message, 1)[0])
            if message[17]:
                self.confirm()
        elif self.kind == PHYSICAL:
            self.position = struct.unpack_from("!Q", message, 1)[0] + len(message) - 25
        elif message[25:26] == b"I":    # the table, 'N', the number of columns, 't', and the length of the first column
            self.ids.add(int(message[38:38 + struct.unpack_from("!I", message, 34)[0]]))
        elif message[25:26] == b"C":    # flags, the commit's position, and its end
            self.position = max(self.position, struct.unpack_from("!Q", message, 35)[0])

    def receive(self):
        """Returns False at the end of the stream."""
        new = self.session.socket.recv(1 << 20)
        data, at = self.unread + new, 0
        while len(data) >= at + 5 and len(data) >= (end := at + 1 + struct.unpack_from("!I", data, at + 1)[0]):
            if data[at:at + 1] in (b"E", b"c", b"C"):
                return False
            if data[at:at + 1] == b"d":
                self.take(data[at + 5:end])
            at = end
        self.unread = data[at:]
        return bool(new)


class Consumers:
    """They use the Unix socket of whichever node is the primary, unless they know only one. Only the operator creates a slot."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.manner = cluster.case["consumers"]
        self.all = {}
        self.lasting = set()    # those that know one host, or once did. They do not come and go
        self.retired = {}       # those whose slots were dropped for good
        self.numbers = {kind: itertools.count(1) for kind in counts(cluster.case)}
        self.lock = threading.Lock()
        self.selector = selectors.DefaultSelector()
        self.ending = threading.Event()
        primary = cluster.primary()
        if cluster.case["pg.wal_level"] == "logical":
            primary.sql("CREATE PUBLICATION tenants FOR TABLE live_rows; CREATE PUBLICATION quiet", database="app")
        self.create(primary, [self.add(kind) for kind, count in counts(cluster.case).items() for _ in range(count)])
        if cluster.case["one_host"] == "yes":
            self.add_one_host(primary)
        for work in (self.reconnect, self.serve):
            threading.Thread(target=work, daemon=True).start()

    def names(self, *kinds, present=None):
        return {name for name, each in self.all.items() if each.kind in kinds and present in (None, each.present)}

    # --- the operator's side ---

    def add(self, kind, present=True):
        name = f"{kind}_{next(self.numbers[kind]):03}"
        with self.lock:
            self.all[name] = Consumer(name, kind, "quiet" if self.manner == "idle" else "tenants")
            self.all[name].present = present
        return name

    def add_one_host(self, primary):
        name = self.add(PLAIN)
        self.all[name].only_on = primary
        self.lasting.add(name)
        self.create(primary, [name])

    def strays(self, primary):
        """The consumers that know only a former primary."""
        return [each for each in self.all.values() if each.only_on not in (None, primary)]

    def convert(self, primary, consumer):
        """The operator learns from the loss: the consumer gets a failover slot, and all hosts. A new one repeats the mistake."""
        with self.lock:
            self.disconnect(consumer)
            consumer.kind, consumer.only_on = FAILOVER, None
        self.create(primary, [consumer.name])
        self.add_one_host(primary)

    def outdated(self, primary):
        """The slots that a former primary has brought back from before their conversion."""
        return self.names(FAILOVER) & {name for name, slot in slots_on(primary).items() if not slot.failover}

    def readmit(self, primary):
        """A new primary may still have the slot of a retired consumer. Status asks for no drop there, so it is read again."""
        for name in set(self.retired) & set(slots_on(primary)):
            with self.lock:
                self.all[name] = self.retired.pop(name)

    def drop(self, node, names):
        def dropped():
            node.sql(f"SELECT pg_terminate_backend(active_pid) {rows} AND active", timeout_s=ASK_S)
            node.sql(f"SELECT pg_drop_replication_slot(slot_name) {rows}", timeout_s=ASK_S)
            return True
        rows = f"FROM pg_replication_slots WHERE slot_name = ANY ('{{{','.join(names)}}}')"
        with self.lock:
            wait_for(f"the drop of {len(names)} slots on {node.name}", dropped, ASK_S, 0.1)

    def create(self, primary, names):
        """Creates these slots, in place of any that the primary has. Their consumers begin with a copy of the table."""
        self.drop(primary, names)
        with Session(primary, timeout_s=ASK_S) as session:
            for name in sorted(names):
                kind = self.all[name].kind
                session.sql(f"SELECT pg_create_physical_replication_slot('{name}', true)" if kind == PHYSICAL else
                            f"SELECT pg_create_logical_replication_slot('{name}', 'pgoutput'"
                            f"{', failover => true' * (kind == FAILOVER)})")
        table = ids_on(primary)
        with self.lock:
            for name in names:
                self.all[name].ids |= table

    def turn_over(self, primary):
        """Of each kind with several slots, one is dropped and a new one is created, as tenants come and go."""
        for kind in self.numbers:
            if len(names := sorted(name for name in self.names(kind) if name not in self.lasting)) > 1:
                with self.lock:
                    self.disconnect(gone := self.all.pop(names[1]))
                if kind != PHYSICAL:
                    self.retired[gone.name] = gone
                self.drop(primary, names[1:2])
                self.create(primary, [self.add(kind, kind == PHYSICAL or self.manner != "away")])

    def take_leave(self):
        """Those who are drawn to stay away do so from now on."""
        logical = [each for each in self.all.values() if each.kind != PHYSICAL and not each.only_on]
        with self.lock:
            for each in {"away": logical, "one-leaves": logical[:1]}.get(self.manner, ()):
                each.leaves = True
                if self.manner == "away":
                    self.disconnect(each)

    def come_back(self):
        with self.lock:
            for each in self.all.values():
                each.present, each.leaves = True, False

    def stop(self):
        self.ending.set()

    # --- the threads ---

    def disconnect(self, consumer):
        if consumer.session:
            self.selector.unregister(consumer.session.socket)
            consumer.session.close()
        consumer.session, consumer.present = None, consumer.present and not consumer.leaves

    def connect_waiting(self):
        waiting = [each for each in list(self.all.values()) if each.present and not each.session]
        for node in self.cluster.data_nodes if waiting else ():
            with contextlib.suppress(Failure, OSError):
                is_primary = node.in_recovery() is False
                own = [each for each in waiting if (each.only_on is node if each.only_on else is_primary)]
                there = usable_on(node) if own else ()
                for each in (each for each in own if each.name in there):
                    with self.lock:
                        if self.all.get(each.name) is each and each.present and not each.session:
                            each.connect(node)
                            self.selector.register(each.session.socket, selectors.EVENT_READ, each)

    def reconnect(self):
        """The search for the primary has its own thread, because a shutdown waits for the consumers that are still connected."""
        while not self.ending.wait(CONFIRM_S):
            self.connect_waiting()

    def serve(self):
        """Runs with real-time priority, as if the consumers had their own hosts.

        Otherwise a hundred walsenders that shut down take the processors from this one thread. The consumers then lag,
        and raftmgrd rightly ends their connections.
        """
        with contextlib.suppress(PermissionError):
            os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
        due = 0
        while not self.ending.wait(TURN_S):
            with self.lock:
                if confirms := time.monotonic() >= due:
                    due = time.monotonic() + CONFIRM_S
                ready = {key.data for key, _ in self.selector.select(0)}
                for each in (each for each in self.all.values() if each.session):
                    try:
                        if each in ready and not each.receive():
                            self.disconnect(each)
                        elif confirms and each.position > each.confirmed:
                            each.confirm()
                    except OSError:
                        self.disconnect(each)
