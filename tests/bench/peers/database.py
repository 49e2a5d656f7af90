"""The database that every contender manages, and the load on it."""

import os
import shutil
from dataclasses import dataclass
from subprocess import Popen

from cluster import Cluster, Node, server_major
from place import Namespaces
from shell import Failure, run, wait_for, write_file

CLIENTS = 16
IDLE_SESSIONS = 200
UPDATED_PER_SCALE = 30_000
BUFFERS_MB_PER_SCALE = 20.48
LONG_S = 1800
SESSIONS_S = 60

# The same for every contender. pg_rewind needs the WAL that is kept.
PARAMETERS = {"listen_addresses": "*", "max_connections": 300, "max_wal_size": "1GB", "wal_keep_size": "4GB"}
PARAMETERS_OF_LOAD = {"busy-8GB": {"max_wal_size": "8GB", "checkpoint_timeout": "15min"},
                      "monitored": {"shared_preload_libraries": "pg_stat_statements"}}


@dataclass(frozen=True)
class Database:
    """A data directory that is loaded once, and copied for each cluster."""

    scale: int  # of pgbench; 0: an idle database, without its tables
    build: str
    load: str

    @property
    def seed(self) -> str:
        return os.path.join(self.build, "bench-peers", f"data-{server_major()}-{self.scale}")

    @property
    def parameters(self) -> dict[str, object]:
        return {**PARAMETERS, **PARAMETERS_OF_LOAD.get(self.load, {}),
                "shared_buffers": f"{max(128, round(self.scale * BUFFERS_MB_PER_SCALE))}MB"}

    def prepare(self) -> None:
        if os.path.exists(self.seed):
            return
        place = Namespaces("raftmgr-peers")
        try:
            cluster = Cluster(place, self.build, data=1, witnesses=0)
            cluster.superuser = True  # Patroni and repmgr need one
            node = cluster.nodes[0]
            node.write_local_conf()
            cluster.initdb(node)
            if self.scale:
                node.host.run([*pgbench(node), "-i", "-I", "dtGvp", "-s", str(self.scale)], timeout_s=LONG_S)
            node.pg_ctl("-w", "-t", str(LONG_S), "stop", timeout_s=LONG_S)
            os.makedirs(os.path.dirname(self.seed), exist_ok=True)
            shutil.rmtree(f"{self.seed}.new", ignore_errors=True)
            run(["mv", node.data, f"{self.seed}.new"], timeout_s=LONG_S)
            os.rename(f"{self.seed}.new", self.seed)
        finally:
            place.close()

    def copy_to(self, node: Node) -> None:
        """Nobody needs a password: only the benchmark's own hosts can reach the server."""
        run(["cp", "-a", "--reflink=auto", self.seed, node.data], timeout_s=LONG_S)
        with open(os.path.join(node.data, "postgresql.conf"), "a", encoding="utf-8") as file:
            file.writelines(f"{name} = '{value}'\n" for name, value in self.parameters.items())
        write_file(os.path.join(node.data, "pg_hba.conf"), "local all,replication all trust\n"
                   "host all,replication all samenet trust\n", 0o600, node.host.place.owner)


def pgbench(node: Node) -> list[str]:
    return ["env", "PGDATABASE=app", os.path.join(node.cluster.pg, "pgbench"), "-h", node.host.address, "-U", "writer"]


class Work:
    """What makes a database busy. With scale 0 it does nothing."""

    def __init__(self, cluster: Cluster, scale: int) -> None:
        self.client = cluster.client
        self.scale = scale
        self.processes: list[Popen[bytes]] = []

    def start(self, primary: Node, *options: str) -> None:
        self.processes.append(self.client.start([*pgbench(primary), "-n", "-T", "86400", *options], "pgbench.log", "clients"))

    def begin(self, primary: Node) -> None:
        """Returns when the large UPDATE is committed."""
        if not self.scale:
            return
        write_file(self.client.path("idle.sql"), "SELECT 'idle';\n\\sleep 86400 s\n")
        self.start(primary, "-c", str(IDLE_SESSIONS), "-f", self.client.path("idle.sql"))
        self.start(primary, "-c", str(CLIENTS))
        sessions = "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'pgbench'"
        wait_for("the sessions of pgbench", lambda: int(primary.value(sessions)) >= IDLE_SESSIONS + CLIENTS, SESSIONS_S, 0.3)
        primary.sql(f"UPDATE pgbench_accounts SET abalance = abalance + 1 WHERE aid <= {self.scale * UPDATED_PER_SCALE}",
                    database="app", timeout_s=LONG_S)
        if any(process.poll() is not None for process in self.processes):
            raise Failure("pgbench lost its sessions before the fault")

    def follow(self, primary: Node) -> None:
        """pgbench does not connect again by itself."""
        self.stop()
        if self.scale:
            self.start(primary, "-c", str(CLIENTS))

    def stop(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()
        self.processes = []
