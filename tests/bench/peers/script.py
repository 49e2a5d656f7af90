"""The steps of a failover or a switchover, carried out by a script on PostgreSQL without a manager.

The script knows of the fault at once, has its sessions open beforehand, and needs no agreement or lease. It does not
wait for the old primary's processes to end. So its outage is the floor: the part that PostgreSQL itself takes.
"""

import os
import signal
import struct
import time
from contextlib import suppress

from cluster import Node
from peers.contender import BEHIND
from peers.database import LONG_S
from peers.plain import Plain
from session import Session
from shell import Failure, wait_for

POLL_S = 0.004
CHECKPOINTS = 3
STATE_OFFSET, SHUT_DOWN = 16, 1     # in pg_control
IDLE = "FROM pg_stat_activity WHERE application_name = 'pgbench' AND state = 'idle' AND state_change < now() - interval '5 s'"
RECEIVED = "SELECT pg_last_wal_receive_lsn() - '0/0'"


def is_shut_down(node: Node) -> bool:
    with open(os.path.join(node.data, "global", "pg_control"), "rb") as file:
        return struct.unpack_from("=I", file.read(), STATE_OFFSET)[0] == SHUT_DOWN


def set_upstream(session: Session, conninfo: str) -> None:
    session.sql(f"ALTER SYSTEM SET primary_conninfo = $${conninfo}$$")
    session.sql("SELECT pg_reload_conf()")


def detach(standbys: list[Session]) -> None:
    for session in standbys:
        set_upstream(session, "")
    wait_for("the WAL receivers to end", lambda: not any(each.sql("TABLE pg_stat_wal_receiver") for each in standbys), 60, POLL_S)


def promote(winner: Session, other: Session) -> None:
    """A reload wakes a startup process that would otherwise sleep for wal_retrieve_retry_interval."""
    set_upstream(other, winner.node.conninfo)
    winner.sql("SELECT pg_promote(false), pg_reload_conf()")
    wait_for("the promotion", lambda: winner.value("SELECT pg_is_in_recovery()") == "f", LONG_S, POLL_S)


class Script(Plain):
    sessions: dict[Node, Session] = {}

    def version(self) -> str:
        return "a script without a manager"

    def found(self) -> None:
        super().found()
        for node in self.nodes:
            for setting in ("synchronous_standby_names = 'ANY 1 (*)'", "wal_retrieve_retry_interval = '10ms'"):
                node.sql(f"ALTER SYSTEM SET {setting}")
            node.sql("SELECT pg_reload_conf()")

    def is_ready(self, primary: Node) -> bool:
        self.sessions = {node: Session(node, timeout_s=LONG_S) for node in self.nodes}
        return True

    def fail_over(self, old: Node, standbys: list[Session]) -> None:
        for pid in old.postgres_pids():
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        detach(standbys)
        promote(*sorted(standbys, key=lambda session: -int(session.value(RECEIVED))))

    def switch_over(self, old: Node, standbys: list[Session]) -> None:
        primary = self.sessions[old]
        for _ in range(CHECKPOINTS):
            primary.sql("CHECKPOINT")
            wait_for("the standbys to replay", lambda: primary.value(BEHIND) == "f", LONG_S, 0.02)
        while primary.sql(f"SELECT pg_terminate_backend(pid) {IDLE} LIMIT 16"):
            time.sleep(0.05)
        primary.sql("CHECKPOINT")
        old.kill_postmaster(signal.SIGINT)
        wait_for("the shutdown checkpoint", lambda: is_shut_down(old), LONG_S, POLL_S)
        detach(standbys[:1])
        promote(*standbys)

    def replace(self, old: Node, fault: str) -> bool:
        steps = {"killed": self.fail_over, "switchover": self.switch_over}.get(fault)
        if not steps:
            raise Failure("a script cannot know that a host has failed")
        steps(old, [session for node, session in self.sessions.items() if node is not old])
        return True
