"""What clients of the old primary can read while it stops: no row that the failover then loses."""

import signal

from shell import Failure, wait_for
from trial import scenario, variant

WRITERS = 8
READERS = 3
BEGIN_S = 20
LEASE = {"failure_timeout": "1s", "lease_ttl": "2s"}

MAKE_TABLE = "CREATE TABLE IF NOT EXISTS read_rows (id bigserial PRIMARY KEY)"
WRITE = "INSERT INTO read_rows DEFAULT VALUES;"
READ = f"SELECT id FROM read_rows ORDER BY id DESC LIMIT {2 * WRITERS};"


class LocalSessions:
    """Sessions on the primary's own host. Each repeats one statement until its server ends."""

    def __init__(self, node, number):
        self.node = node
        self.record = f"reads-{number}.log"
        # A shutdown signals the newest session first. So the readers begin first, and live a little longer.
        self.processes = [self.start(READ, self.record) for _ in range(READERS)]
        wait_for("the readers to connect", self.connected, BEGIN_S)
        self.processes += [self.start(WRITE, "writes.log") for _ in range(WRITERS)]
        wait_for("the readers to see rows", self.ids, BEGIN_S)

    def start(self, statement, log):
        command = ["sh", "-c", 'line=$1; shift; yes "$line" | "$@"', "sh", statement, *self.node.psql("app"), "-Atq"]
        return self.node.host.start(command, log, group="clients")

    def connected(self):
        return int(self.node.value("SELECT count(*) FROM pg_stat_activity WHERE query LIKE '%FROM read_rows%'"
                                   " AND pid <> pg_backend_pid()")) >= READERS

    def ids(self):
        """Every row that a reader has seen."""
        with open(self.node.host.path(self.record), encoding="utf-8", errors="replace") as file:
            return {int(line) for line in file if line.rstrip("\n").isdigit()}

    def wait_ended(self):
        wait_for("the end of the local sessions",
                 lambda: all(process.poll() is not None for process in self.processes), BEGIN_S)

    def kill(self):
        for process in self.processes:
            if process.poll() is None:
                process.send_signal(signal.SIGKILL)


@variant("reads-last-long", "with 50 cuts", given={"cuts": 50}, long=True)
@scenario(root=True, **LEASE, unfenced="it tests the order in which the guard ends processes")
def reads_last(trial, cuts=6):
    """a primary that is cut off shows its local clients no row that the failover loses"""
    # Cuts the primary off from everything but its local clients, again and again. Compares what they have read.
    cluster = trial.cluster
    trial.primary.sql(MAKE_TABLE, database="app")
    for number in range(cuts):
        primary = cluster.wait_settled()
        local = LocalSessions(primary, number)
        try:
            trial.fault(primary.host.cut([node.host for node in cluster.others(primary)] + [cluster.client]))
            new = cluster.wait_primary(not_node=primary)
            local.wait_ended()
        finally:
            local.kill()
        lost = local.ids() - {int(row[0]) for row in new.sql("SELECT id FROM read_rows", database="app")}
        if lost:
            raise Failure(f"cut {number + 1}: clients of {primary.name} read rows that {new.name} does not have: "
                          f"{sorted(lost)}")
        primary.host.heal()
    trial.note(f"{cuts} cuts")
