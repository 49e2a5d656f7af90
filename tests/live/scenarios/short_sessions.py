"""A planned stop of the primary lets short sessions end, and waits for no other."""

import contextlib
import dataclasses
import datetime
import re
import threading
import time
from collections.abc import Iterator

from checks import hold
from cluster import Node
from disturbances import client_session
from shell import Failure, wait_for
from trial import Trial, scenario
from wal import switch_when_ready

SHORT_S = 1.0
CLIENTS = 4
WORK = "INSERT INTO requests SELECT FROM pg_sleep(0.2)"
WAIT_S = 60


@dataclasses.dataclass
class Request:
    """By the wall clock, which the daemon's log has too."""

    begun: float
    accepted: float = float("inf")     # when the server had certainly seen it
    ended: float = 0.0
    error: str = ""


def serve_requests(node: Node, stop: threading.Event, requests: list[Request]) -> None:
    """Connects for each request, and is idle for a part of it."""
    while not stop.wait(0.01):
        request = Request(time.time())
        try:
            with client_session(node, "request") as session:
                request.accepted = time.time()
                stop.wait(0.1)
                session.sql(WORK)
        except Failure as error:
            request.error = str(error)
        request.ended = time.time()
        requests.append(request)


def serve_transactions(node: Node, stop: threading.Event, requests: list[Request]) -> None:
    """Keeps its session, as a pool does."""
    with client_session(node, "pool") as session:
        stop.wait(SHORT_S)
        while not stop.is_set() and not (requests and requests[-1].error):
            request = Request(time.time())
            try:
                session.sql("BEGIN")
                request.accepted = time.time()
                session.sql(f"{WORK}; COMMIT")
            except Failure as error:
                request.error = str(error)
            request.ended = time.time()
            requests.append(request)


@contextlib.contextmanager
def clients(node: Node, pooled: bool) -> Iterator[list[Request]]:
    """They use the direct route, so they keep arriving until the server stops."""
    stop = threading.Event()
    requests: list[Request] = []
    threads = [threading.Thread(target=serve_transactions if pooled else serve_requests, args=(node, stop, requests))
               for _ in range(CLIENTS)]
    try:
        for thread in threads:
            thread.start()
        wait_for("requests", lambda: len(requests) >= CLIENTS, WAIT_S)
        yield requests
    finally:
        stop.set()
        for thread in threads:
            thread.join()


def last_stop(node: Node) -> tuple[float, int]:
    """Returns when it began, and how many milliseconds it waited. A wait under 100 ms is not logged."""
    log = node.log_tail(2000)
    begun = list(re.finditer(r'^(\S+ \S+) info pg\.action .*action="stop"', log, re.M))[-1]
    waited = re.search(r'step="letting short sessions end" ms=(\d+)', log[begun.start():])
    return datetime.datetime.fromisoformat(begun[1]).timestamp(), int(waited[1]) if waited else 0


def stop_primary(trial: Trial, switches: bool) -> None:
    if switches:
        switch_when_ready(next(node for node in trial.cluster.data_nodes if node is not trial.primary))
    else:
        trial.primary.rmctl("restart", timeout_s=WAIT_S)


@scenario(fresh=True)
def short_sessions_end(trial: Trial) -> None:
    """in a switchover and a restart, a short session or transaction that has begun before the stop gets no error"""
    trial.primary.sql("CREATE TABLE requests (); GRANT INSERT ON requests TO writer", database="app")
    for switches, pooled in ((True, False), (False, False), (True, True)):
        old = trial.primary = trial.cluster.wait_settled()
        with clients(old, pooled) as requests:
            stop_primary(trial, switches)
        begun, waited_ms = last_stop(old)
        met = [request for request in requests if request.accepted < begun < request.ended]
        hold("the stop has met a request", met)
        if cut := [request for request in met if request.error and request.ended - request.begun < 0.9 * SHORT_S]:
            raise Failure(f"the stop at {begun} has cut {cut}")
        hold(f"later requests do not prolong the wait ({waited_ms} ms)",
             waited_ms < 1000 * (max(request.ended for request in met) - begun) + 450)
        trial.note(f"{len(met)} requests, {waited_ms} ms")


@scenario(fresh=True, bare="no other program may open a session")
def long_sessions_delay_no_stop(trial: Trial) -> None:
    """a switchover and a restart wait neither for an idle session nor for a long transaction"""
    for switches in (True, False):
        old = trial.primary = trial.cluster.wait_settled()
        trial.writes_again()
        with client_session(old, "idle"), client_session(old, "long") as long:
            long.sql("BEGIN")
            long.sql(f"SELECT pg_sleep({SHORT_S})")
            stop_primary(trial, switches)
        waited_ms = last_stop(old)[1]
        hold(f"the stop has not waited ({waited_ms} ms)", waited_ms < 300)
