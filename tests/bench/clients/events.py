"""One trial: an event in a whole cluster, its repair, and what each session saw."""

import time
from dataclasses import dataclass, field

from acks import Client, Row, acknowledged, longest_gap, stored_ids
from clients.managed import PASSWORD, WORK_S, Managed
from cluster import Node
from helpers import drivers
from peers.faults import happens
from peers.probes import Probe
from shell import Failure, now_us, wait_for

DRIVERS = ("jdbc", "ruby-pg", "psycopg2", "psycopg", "node-postgres", "pgx")
FAULTS = ("lost", "frozen", "cut-off")
PLANNED = ("switchover", "reboot", "minor-update", "rolling-restart")
HARMLESS = ("standby", "witness", "daemon")
EVENTS = FAULTS + PLANNED + HARMLESS
POOLED = "pooled-"  # before "kept" or "each": through PgBouncer
BEGIN_S = 60
HANG_S = 20         # a session hangs if it has no commit so long after the server
HARMLESS_S = 3      # a standby or a witness stays away for so long, and until the server commits again
BOOT_S = 1
STEADY_S = 1


@dataclass
class Seen:
    """By one session."""

    driver: str
    mode: str
    errors: int
    wait_s: float   # its longest time without a commit
    late_s: float   # from the end of the server's longest wait to its own next commit
    hangs: bool


@dataclass
class Outcome:
    contender: str
    event: str
    server_s: float = 0
    lost: int = 0
    sessions: list[Seen] = field(default_factory=list)
    problem: str = ""


class Application:
    """The drivers' programs on the client's host, and the address that they use."""

    def __init__(self, contender: Managed) -> None:
        self.contender = contender
        self.host = contender.cluster.client
        self.commands = {driver: drivers.install(self.host, driver) for driver in DRIVERS}
        if missing := [driver for driver, command in self.commands.items() if not command]:
            raise Failure(f"these drivers are missing: {', '.join(missing)}. Run 'tools/deps.sh clients'")
        self.port, self.pooler_port = contender.open_address()

    @staticmethod
    def string(driver: str, port: int) -> str:
        if driver == "jdbc":
            return f"jdbc:postgresql://127.0.0.1:{port}/app?user=writer&password={PASSWORD}"
        return f"postgresql://writer:{PASSWORD}@127.0.0.1:{port}/app"

    def start(self, event: str) -> dict[tuple[str, str], Client]:
        """Returns the sessions by their drivers and modes."""
        ports = {"": self.port, **({POOLED: self.pooler_port} if self.pooler_port and event in PLANNED else {})}
        clients = {}
        for driver, command in self.commands.items():
            sessions = []
            for prefix, port in ports.items():
                for mode in (drivers.KEPT, drivers.EACH):
                    client = Client(self.host, f"{event}-{driver}-{prefix}{mode}-{self.contender.serial}", self.contender.serial)
                    self.contender.serial += 1
                    clients[driver, prefix + mode] = client
                    sessions.append((client, mode, self.string(driver, port)))
            drivers.start(command, sessions)
        return clients


class Trial:
    def __init__(self, application: Application, primary: Node, event: str) -> None:
        self.contender = contender = application.contender
        self.event = event
        self.primary = primary
        self.standby = next(node for node in contender.nodes if node is not primary)
        self.probes = [Probe(contender, node.host, node.name, "user=writer dbname=app", "--pinned") for node in contender.nodes]
        self.clients = application.start(event)
        self.hanging: list[Client] = []

    def at_server(self) -> list[Row]:
        return [row for probe in self.probes for row in probe.acks()]

    def await_server(self) -> None:
        since_us = now_us()
        wait_for("a commit at the server", lambda: any(
            row.sent_us > since_us for probe in self.probes for row in probe.acks()[-1:]), WORK_S, 0.04)

    def all_commit(self, deadline_s: float) -> list[Client]:
        """Waits until each session has committed a row that it sends from now on. Returns those that have not."""
        since_us, waiting = now_us(), list(self.clients.values())

        def done() -> bool:
            waiting[:] = [client for client in waiting
                          if not any(row.sent_us > since_us for row in acknowledged(client.rows()[-1:]))]
            return not waiting
        happens(done, deadline_s, 0.1)
        return waiting

    @staticmethod
    def cut_power(node: Node) -> None:
        node.host.freeze()
        node.host.link(False)
        node.host.kill()

    def power_on(self, node: Node) -> None:
        node.host.link(True)
        self.contender.boot(node)

    def outlast(self, least_s: float = 0) -> None:
        """The fault lasts until all have recovered, so that no repair ends a session that hangs."""
        time.sleep(least_s)
        self.await_server()
        self.hanging = self.all_commit(HANG_S)

    def play(self) -> None:
        contender, primary = self.contender, self.primary
        witness = contender.cluster.witnesses[0]
        if node := {"lost": primary, "standby": self.standby, "witness": witness}.get(self.event):
            self.cut_power(node)
            self.outlast(0 if node is primary else HARMLESS_S)
            self.power_on(node)
        elif self.event == "frozen":
            primary.host.freeze()
            self.outlast()
            primary.host.thaw()
        elif self.event == "cut-off":  # the clients still reach it
            primary.host.cut([self.standby.host, witness.host])
            self.outlast()
            primary.host.heal()
        elif self.event == "reboot":
            contender.shut_down(primary)
            self.cut_power(primary)
            self.outlast(BOOT_S)
            self.power_on(primary)
        elif self.event == "daemon":
            contender.crash_daemon(primary)
            self.outlast(HARMLESS_S)
        else:
            {"switchover": contender.switch_over, "minor-update": contender.update,
             "rolling-restart": contender.restart_all}[self.event](primary, self.standby)

    def measure(self, outcome: Outcome) -> None:
        if silent := self.all_commit(BEGIN_S):
            raise Failure(f"no commit before the event by {', '.join(client.name for client in silent)}")
        self.await_server()
        time.sleep(STEADY_S)
        begun_us = now_us()
        self.play()
        primary = self.contender.wait_ready(WORK_S)
        self.await_server()
        self.hanging += self.all_commit(HANG_S)
        time.sleep(STEADY_S)
        ended_us = now_us()
        self.close()
        server_us, from_us = longest_gap(self.at_server(), begun_us, ended_us)
        outcome.server_s = server_us / 1e6
        for (driver, mode), client in self.clients.items():
            rows = [row for row in client.rows() if row.done_us > begun_us]
            wait_us = longest_gap(rows, begun_us, ended_us)[0]
            back_us = min((row.done_us for row in acknowledged(rows) if row.done_us > from_us + server_us / 2), default=ended_us)
            outcome.sessions.append(Seen(driver, mode, len(rows) - len(acknowledged(rows)), wait_us / 1e6,
                                         (back_us - from_us - server_us) / 1e6, client in self.hanging))
        writers = [*self.probes, *self.clients.values()]
        outcome.lost = len({row.id for writer in writers for row in writer.acks()} - stored_ids(primary, writers))

    def close(self) -> None:
        for node in self.contender.nodes:
            node.host.thaw()
        for writer in (*self.probes, *self.clients.values()):
            writer.process.kill()
            writer.process.wait()
