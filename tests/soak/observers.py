"""What a cluster shows from outside: the commits of real clients, the answers of /primary, and the text of `rmctl status`.

Each observer is a thread for one node, so that a node which hangs delays no other. The threads use the client's network.
"""

import collections
import contextlib
import ctypes
import http.client
import itertools
import re
import socket
import threading

from acks import WRITER_SPAN, Row, longest_gap
from lasting_faults import HTTP_PORT
from session import Session
from shell import Failure, now_us, run

CLONE_NEWNET = 0x40000000
NEW_PAUSE_S, POOL_PAUSE_S, LOOK_PAUSE_S = 1, 0.25, 2
ANSWER_S = 4
POOL_ANSWER_S = 30
GAP_S = 4           # clients "keep committing" while no gap between their commits is longer
# Each commit writes more WAL than fits into one packet.
INSERT = ("INSERT INTO live_rows VALUES ({}, {}, '{}') RETURNING substr(pg_walfile_name("
          "pg_logical_emit_message(true, 'soak', repeat('x', 2000))), 1, 8)")
ACCEPTS = re.compile(r"The cluster accepts writes on (\w+)")
STILL_COMMIT = re.compile(r"Clients still commit on (\w+)")
# So long an answer may contradict the clients.
PROMISE_S = 20      # stall_timeout
STILL_COMMIT_S = 30     # it refers to the last stall_timeout
STALLED_S = 75      # /primary keeps its 200 during a stall: see behaviour.md
DENIAL_S = 10

Look = collections.namedtuple("Look", "at_us http text")   # None and "" stand for no answer


class RemoteSession(Session):
    family = socket.AF_INET

    def address(self):
        return self.node.host.address, self.node.pg_port


def ask_http(node):
    with contextlib.suppress(OSError, http.client.HTTPException), \
            contextlib.closing(http.client.HTTPConnection(node.host.address, HTTP_PORT, timeout=LOOK_PAUSE_S)) as connection:
        connection.request("HEAD", "/primary")
        return connection.getresponse().status
    return None


def ask_status(node):
    """What `rmctl status` prints, in one line. It runs outside of the host's control group, which may be frozen."""
    uid, gid = node.host.place.owner
    with contextlib.suppress(Failure, OSError):
        if node.daemon_runs():
            return " ".join(run([node.cluster.program("rmctl"), "-f", node.conf, "status"], False, ANSWER_S, user=uid, group=gid,
                                cwd="/").stdout.split())
    return ""


def first_sentence(text):
    return text.partition(". ")[0]


def runs(rows):
    """(first_us, last_us) of each period in which these clients kept committing."""
    found = []
    for moment in sorted(row.done_us for row in rows):
        if found and moment - found[-1][1] <= GAP_S * 1e6:
            found[-1] = (found[-1][0], moment)
        else:
            found.append((moment, moment))
    return found


class Observers:
    """pool: each data node also gets a client that keeps its session open."""

    def __init__(self, cluster, pool, tell):
        self.cluster = cluster
        self.tell = tell
        self.new, self.pooled = [], []      # the acknowledged rows of both kinds of clients
        self.looks = {node: [] for node in cluster.nodes}
        self.errors = {}                    # the last one of a new client, by the node's name
        self.ending = threading.Event()
        for node in cluster.nodes:
            self.start(self.look, node)
        for node, keeps in itertools.product(cluster.data_nodes, {False, pool}):
            self.start(self.write, node, keeps)

    def start(self, work, *arguments):
        def enter():
            with open(f"/run/netns/{self.cluster.client.namespace}", "rb") as file:
                if ctypes.CDLL(None, use_errno=True).setns(file.fileno(), CLONE_NEWNET):
                    raise OSError(ctypes.get_errno(), "could not enter the client's network")
            work(*arguments)
        threading.Thread(target=enter, daemon=True).start()

    def stop(self):
        self.ending.set()

    def acks(self):
        return self.new + self.pooled

    def write(self, node, keeps):
        ids = itertools.count((2 * node.number + keeps) * WRITER_SPAN + 1)
        while not self.ending.is_set():
            try:
                with RemoteSession(node, timeout_s=ANSWER_S, name="writer", user="writer") as session:
                    outcome = self.commit(session, next(ids), self.pooled if keeps else self.new)
                    session.socket.settimeout(POOL_ANSWER_S)
                    while keeps and not self.ending.wait(NEW_PAUSE_S if outcome else POOL_PAUSE_S):
                        outcome = self.commit(session, next(ids), self.pooled)
            except Failure as failure:
                outcome = str(failure.__cause__)
            if not keeps and self.errors.get(node.name) != outcome:
                self.errors[node.name] = outcome
                self.tell(f"a new client of {node.name}: {outcome or 'commits'}")
            self.ending.wait(NEW_PAUSE_S)

    @staticmethod
    def commit(session, number, rows):
        """Returns why the row was not acknowledged, or an empty text."""
        if session.value("SELECT pg_is_in_recovery()") == "t":
            return "it is a standby"
        sent_us = now_us()
        timeline = int(session.value(INSERT.format(number, sent_us, session.node.name)), 16)
        if session.warned:
            return "its commit has a warning"
        rows.append(Row(number, sent_us, now_us(), "ok", session.node.name, "", timeline, "-"))
        return ""

    def look(self, node):
        told = None
        while not self.ending.is_set():
            look = Look(now_us(), ask_http(node), ask_status(node))
            self.looks[node].append(look)
            gist = (look.http, re.sub(r"\b[\d.]+ \w+", "", first_sentence(look.text)), self.says_survivable(node, 1))
            if gist != told:
                self.tell(f"{node.name} answers {look.http}: {look.text}")
            told = gist
            self.ending.wait(LOOK_PAUSE_S)

    def says_survivable(self, node, times):
        """Whether the node's last answers all say so."""
        last = self.looks[node][-times:]
        return len(last) == times and now_us() - last[-1].at_us < 3 * ANSWER_S * 1e6 and \
            all("One more failure: survivable" in look.text for look in last)

    def contradictions(self, claim_of):
        """Yields a text for each period in which a node's answer has contradicted the clients for too long.

        claim_of(node, look) returns None, or (text, which clients, names of nodes, whether they commit there, limit in seconds).
        """
        for node, looks in self.looks.items():
            for claim, group in itertools.groupby(list(looks), lambda look, node=node: claim_of(node, look)):
                if not claim:
                    continue
                text, clients, hosts, commit, limit_s = claim
                moments = [look.at_us for look in group]
                rows = [row for row in (self.new if clients == "new clients" else self.acks())
                        if row.host in hosts and moments[0] <= row.done_us <= moments[-1]]
                wrong_us = longest_gap(rows, moments[0], moments[-1])[0] if commit else \
                    max((last - first for first, last in runs(rows)), default=0)
                if wrong_us > limit_s * 1e6:
                    yield (f"{node.name} answered '{text}' for {wrong_us / 1e6:.0f} s in which {clients} "
                           f"{'could not commit' if commit else 'committed'} on {' or '.join(hosts)}")

    def status_claim(self, _node, look):
        if found := ACCEPTS.match(look.text):
            return found[0], "new clients", [found[1]], True, PROMISE_S
        if found := STILL_COMMIT.match(look.text):
            return found[0], "clients", [found[1]], True, STILL_COMMIT_S
        if found := re.match(r"the cluster accepts no writes( from new clients)?", look.text, re.I):
            names = [each.name for each in self.cluster.data_nodes]
            return found[0], "new clients" if found[1] else "clients", names, False, DENIAL_S
        return None

    @staticmethod
    def http_claim(node, look):
        serves = look.http == 200
        return look.http and (look.http, "clients", [node.name], serves, STALLED_S if serves else DENIAL_S)

    def http_exclusion(self, node, look):
        """200 also means that no other node is the primary."""
        others = [each.name for each in self.cluster.data_nodes if each is not node]
        return look.http == 200 and (200, "clients", others, False, GAP_S)
