"""The trials of one contender in one round. They share a cluster for as long as it becomes whole again."""

import os
import shutil
import sys
import time
from dataclasses import dataclass
from pathlib import Path

from cluster import Node, server_version
from peers.contender import Contender
from peers.database import Database
from peers.faults import Caps, Trial
from peers.results import Result
from place import Namespaces
from shell import Failure, run


@dataclass(frozen=True)
class Entry:
    kind: type[Contender]
    build: str
    tuned: bool


def machine() -> str:
    files = run(["stat", "-f", "-c", "%T", os.environ.get("TMPDIR", "/tmp")]).stdout.strip()
    return f"{os.cpu_count()} cores, data on {files}, PostgreSQL {server_version().split()[2]}"


class Series:
    def __init__(self, entry: Entry, database: Database, caps: Caps, logs: str, keep: bool) -> None:
        """logs: the directory that gets the logs of each cluster."""
        self.entry = entry
        self.database = database
        self.caps = caps
        self.logs = logs
        self.keep = keep
        self.place: Namespaces | None = None
        self.contender: Contender | None = None
        self.routes: dict[str, str] = {}

    def equip(self, contender: Contender) -> None:
        """The hosts of a new cluster are there, and nothing runs on them."""

    def whole_cluster(self) -> Node:
        """Returns its primary."""
        if self.contender:
            try:
                return self.contender.wait_ready(self.caps.redundancy)
            except Failure as failure:
                print(f"  founding a new cluster: {failure}", file=sys.stderr, flush=True)
                self.close()
        self.place = Namespaces("raftmgr-peers")
        self.contender = self.entry.kind(self.place, self.entry.build, self.database, self.entry.tuned)
        self.equip(self.contender)
        self.contender.found()
        primary = self.contender.wait_ready(self.contender.found_s)
        self.routes = self.contender.open_routes() if self.caps.routes else {}
        # The copies must not slow the first trial down.
        run(["sync", "-f", self.place.directory], timeout_s=self.contender.found_s)
        return primary

    def play(self, result: Result) -> None:
        """Fills the result in. Whatever the contender does is a result."""
        began = time.monotonic()
        try:
            primary = self.whole_cluster()
            result.version = self.contender.version()
            result.by_hand = self.contender.rejoins_by_hand and result.fault != "switchover"
            Trial(self.contender, self.routes, primary, result.fault, self.caps).measure(result)
        except Failure as failure:
            result.problem = " ".join(str(failure).split())[-400:]
        if result.problem or not result.redundancy or result.redundancy.capped:
            self.close()
        result.took_s = time.monotonic() - began

    def save_logs(self) -> None:
        top = Path(self.place.directory)
        for path in [*top.glob("*/*.log"), *top.glob("*/log/*.log")]:
            copy = Path(self.logs, self.place.prefix, path.relative_to(top))
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(path, copy)

    def close(self) -> None:
        if self.place:
            self.save_logs()
            self.place.close(self.keep)
            if self.keep:
                print(f"  kept {self.place.directory}", file=sys.stderr, flush=True)
        self.place = self.contender = None
