"""Other programs that have slots on the primary: a backup program that streams WAL, and a logical subscriber.

Both find the primary by themselves. Their operator looks after them only when a scenario is over.
"""

import os
import re
import signal
import subprocess

from cluster import server_major
from shell import Failure, run, wait_for

FAILOVER_SLOTS_MAJOR = 17
DELIVERY_S = 30
BY_ITSELF_S = 12    # pg_receivewal tries again every 5 s
NAMED_S = 60        # status names an unused slot after 30 s

SUBSCRIBER_CONF = """
listen_addresses = ''
port = 5432
unix_socket_directories = '{sockets}'
logging_collector = off
wal_retrieve_retry_interval = 2s
wal_receiver_status_interval = 1s
autovacuum = off
fsync = off
"""


def primary_conninfo(cluster):
    hosts = ",".join(node.host.address for node in cluster.data_nodes)
    ports = ",".join(str(node.pg_port) for node in cluster.data_nodes)
    return (f"host={hosts} port={ports} user=repmgr password={cluster.password} connect_timeout=2 tcp_user_timeout=5000"
            " application_name=neighbour keepalives_idle=3 keepalives_interval=1 target_session_attrs=read-write")


def has_slot(node, name):
    return bool(node.sql(f"SELECT 1 FROM pg_replication_slots WHERE slot_name = '{name}' AND wal_status <> 'lost'"))


class WalReceiver:
    """pg_receivewal with a physical slot, as Barman runs it. Its directory is the streamed archive."""

    SLOT = "backup"

    def __init__(self, cluster, host):
        self.cluster = cluster
        self.host = host
        self.directory = host.mkdir("streamed")
        self.process = None
        self.remedies = 0
        self.restored = False   # the cluster has gone back by `rmctl restore`

    def start(self, primary):
        """It goes on where its directory ends, with the present hosts, and without its pause between two tries."""
        self.stop()
        if not has_slot(primary, self.SLOT):
            primary.sql(f"SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = '{self.SLOT}'")
            primary.sql(f"SELECT pg_create_physical_replication_slot('{self.SLOT}', true)")
        self.process = self.host.start([os.path.join(self.cluster.pg, "pg_receivewal"), "-D", self.directory,
                                        "--slot", self.SLOT, "--status-interval=1", "-d", primary_conninfo(self.cluster)],
                                       "receivewal.log")

    def begin(self, primary):
        """A backup needs the WAL from its start on."""
        self.start(primary)
        wait_for("pg_receivewal to stream", lambda: os.listdir(self.directory), DELIVERY_S)

    def begin_anew(self, primary):
        """The WAL of another system goes into an empty directory."""
        self.stop()
        self.directory = self.host.mkdir(f"{os.path.basename(self.directory)}-next")
        self.begin(primary)

    def stop(self):
        """SIGKILL alone could leave a file of a wrong size, which it refuses to go on with."""
        if self.process:
            self.process.send_signal(signal.SIGINT)
            try:
                self.process.wait(1)
            except subprocess.TimeoutExpired:
                self.process.kill()
                self.process.wait()

    def follow_remedy(self, primary):
        """What the manual says for a program that has more WAL than the new primary, if status names the slot."""
        found = re.search(rf"{self.SLOT} .*? --resume (\w{{24}}:\w{{24}})", primary.status_text())
        if not found:
            raise Failure("status reports no remedy")
        self.stop()
        primary.rmctl("archive", "repair", self.directory, "--resume", found.group(1))
        self.start(primary)
        self.remedies += 1
        return True

    def wait_segment(self, primary, name):
        """The program goes on by itself. If it cannot, status has to say so, and its remedy has to work."""
        what = f"{name} in the streamed archive ({self.host.path('receivewal.log')})"

        def arrived():
            return os.path.exists(os.path.join(self.directory, name))
        try:
            wait_for(what, arrived, BY_ITSELF_S, 0.1)
        except Failure:
            wait_for(what, lambda: arrived() or self.follow_remedy(primary), NAMED_S, 1)
            wait_for(f"{what}, after the remedy", arrived, DELIVERY_S, 0.1)
        self.repair_gap(primary)

    def repair_gap(self, primary):
        """Only `standby promote` and a restore may leave a gap in the timeline numbers, and status has to name it."""
        if (self.restored or self.cluster.status()["cluster"]["epoch"]) and "rmctl archive repair" in primary.status_text():
            primary.rmctl("archive", "repair", self.directory, timeout_s=NAMED_S)


class Subscriber:
    """A server of its own, which subscribes to the application's table."""

    SLOT = "reports"

    def __init__(self, cluster, host):
        self.cluster = cluster
        self.host = host
        self.data = host.path("data-subscriber")
        self.conninfo = None
        self.pg = cluster.pg  # it keeps its version when the cluster is upgraded

    def copy_empty_server(self, node):
        """A copy of what initdb has just made is quicker than another initdb."""
        run(["cp", "-aL", node.data, self.data])
        with open(os.path.join(self.data, "postgresql.conf"), "a", encoding="utf-8") as file:
            file.write(SUBSCRIBER_CONF.format(sockets=self.data))

    def script(self, *statements):
        return self.host.run([os.path.join(self.cluster.pg, "psql"), "-XAtq", "-v", "ON_ERROR_STOP=1", "-h", self.data, "-p",
                              "5432", "-U", "postgres", *(f"--command={each}" for each in statements)]).stdout.split()

    def start(self, primary):
        self.host.run([os.path.join(self.cluster.pg, "pg_ctl"), "-D", self.data, "-l", self.host.path("subscriber.log"),
                       "start"])
        primary.sql("CREATE PUBLICATION reports FOR TABLE shop.live_rows; GRANT USAGE ON SCHEMA shop TO repmgr;"
                    " GRANT SELECT ON shop.live_rows TO repmgr", database="app")
        self.script("CREATE SCHEMA shop", "CREATE TABLE shop.live_rows (id bigint PRIMARY KEY, sent_us bigint, host text)")
        self.subscribe()

    def subscribe(self):
        self.conninfo = primary_conninfo(self.cluster)
        options = "WITH (failover = true)" if server_major(self.pg) >= FAILOVER_SLOTS_MAJOR else ""
        self.script(f"CREATE SUBSCRIPTION {self.SLOT} CONNECTION '{self.conninfo} dbname=app' PUBLICATION reports {options}")

    def look_after(self, primary):
        """Follows the manual: subscribes anew if the primary has no slot, or if status says that the subscriber may be ahead."""
        states = {slot["name"]: slot["state"] for slot in (primary.status() or {}).get("logical_slots", ())}
        if not has_slot(primary, self.SLOT) or states.get(self.SLOT) == "ahead":
            self.script(f"ALTER SUBSCRIPTION {self.SLOT} DISABLE", f"ALTER SUBSCRIPTION {self.SLOT} SET (slot_name = NONE)",
                        f"DROP SUBSCRIPTION {self.SLOT}", "TRUNCATE shop.live_rows")
            drop = f"SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = '{self.SLOT}'"
            wait_for("the subscriber's slot to be dropped", lambda: primary.sql(drop) is not None, DELIVERY_S)
            self.subscribe()
        elif self.conninfo != primary_conninfo(self.cluster):
            self.conninfo = primary_conninfo(self.cluster)
            self.script(f"ALTER SUBSCRIPTION {self.SLOT} CONNECTION '{self.conninfo} dbname=app'")

    def check_rows(self, primary):
        """The subscriber gets every row that the primary has."""
        wanted = {row[0] for row in primary.sql("SELECT id FROM shop.live_rows", database="app")}

        def delivered():
            if lacking := wanted - set(self.script("SELECT id FROM shop.live_rows")):
                raise Failure(f"it lacks {len(lacking)} of {len(wanted)}")
            return True
        wait_for("the rows at the subscriber", delivered, DELIVERY_S, 0.5)
