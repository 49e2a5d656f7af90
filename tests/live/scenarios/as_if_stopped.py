"""After stall_timeout, a primary without a lease looks stopped to drivers, foreign streams, publishers and the archive."""

import os
import signal
import sys

import manual
import restoring
from checks import expect
from helpers.backups import commit_as_printed, lose_hosts, promote_a_copy, with_backups
from helpers.fence import start_reader, wait_closed
from shell import Failure, stays, wait_for, write_file
from trial import scenario

STALL_S = 20    # the default of stall_timeout
SOON_S = 15
BARE = "it has an archive, a stream and a subscription of its own"

# This driver tries its next host only after an error of the socket.
ASYNCPG = """
import asyncio, sys, asyncpg
async def main():
    session = await asyncpg.connect(host=sys.argv[2:], port=int(sys.argv[1]), user="writer", database="app", ssl=False)
    print(await session.fetchval("SELECT host(inet_server_addr())"))
asyncio.run(main())
"""


class Surroundings:
    """A cluster with default timeouts, and the programs around its primary: an archive, pg_receivewal and a publisher."""

    def __init__(self, stage):
        cluster = self.cluster = stage.new_cluster(kind=restoring.ArchivingCluster)
        cluster.conf += "wal_level = logical\n"
        cluster.found()
        self.primary = cluster.primary()
        self.publisher = cluster.stranger(9, "publisher")
        self.publisher.configure()
        cluster.conf = "wal_level = logical\n"
        cluster.initdb(self.publisher)
        self.publisher.sql("CREATE TABLE news (no int); GRANT ALL ON news TO repmgr; CREATE PUBLICATION news FOR TABLE news")
        self.primary.sql("CREATE TABLE news (no int); CREATE UNLOGGED TABLE cache AS SELECT 1 AS no")
        self.primary.sql(f"CREATE SUBSCRIPTION news CONNECTION '{self.publisher.conninfo} password={cluster.password}'"
                         " PUBLICATION news WITH (copy_data = false)")
        self.primary.sql("GRANT EXECUTE ON FUNCTION pg_switch_wal TO repmgr")
        self.deliver(self.primary, 1)
        self.reader = start_reader(self.primary, "pg_receivewal", "-D", cluster.client.mkdir("wal"))
        cluster.wait_archived()

    def deliver(self, node, number):
        self.publisher.sql(f"INSERT INTO news VALUES ({number})")
        wait_for(f"the subscription on {node.name}", lambda: node.sql(f"SELECT no FROM news WHERE no = {number}"), SOON_S, 0.2)

    def end_segment_without_lease(self):
        """Returns the path that the finished segment would have in the archive."""
        wait_closed(self.primary)
        done = self.primary.host.run([
            os.path.join(self.cluster.pg, "psql"), "-XAt", "-c", "SELECT pg_walfile_name(pg_switch_wal())",
            f"{self.primary.conninfo} password={self.cluster.password} application_name=raftmgr"])
        return os.path.join(self.cluster.archive, done.stdout.strip())

    def refuses(self):
        argv = [os.path.join(self.cluster.pg, "psql"), "-Xw", self.primary.conninfo, "-c", "SELECT"]
        return "Connection refused" in self.cluster.client.run(argv, check=False).stderr

    def wait_as_if_stopped(self, segment):
        wait_for("the port to close", self.refuses, STALL_S + SOON_S, 0.5)
        wait_for("the end of pg_receivewal", lambda: self.reader.poll() is not None, 5)
        if os.path.exists(segment):
            raise Failure("a segment was archived without a lease")


@scenario(durability=(), root=True, bare=BARE)
def replaced_as_if_stopped(stage, _note):
    """a replaced primary that only clients reach, even without its daemon: asyncpg, streams and subscriptions move on"""
    around = Surroundings(stage)
    cluster, old = around.cluster, around.primary
    old.host.cut([node.host for node in cluster.others(old)])
    segment = around.end_segment_without_lease()
    old.stop_daemon(signal.SIGKILL)
    new = cluster.wait_primary(old)
    around.wait_as_if_stopped(segment)
    reached = cluster.client.run([sys.executable, "-c", ASYNCPG, str(old.pg_port), old.host.address, new.host.address])
    expect(reached.stdout, new.host.address)
    around.deliver(new, 2)
    old.host.heal()
    old.start_daemon()
    cluster.wait_settled()


@scenario(durability=(), root=True, bare=BARE)
def as_if_stopped_resumes(stage, _note):
    """nobody replaces such a primary, and its daemon restarts meanwhile: all of it resumes without a crash recovery"""
    around = Surroundings(stage)
    cluster, primary = around.cluster, around.primary
    postmaster, standby = primary.postmaster(), cluster.others(primary)[0]
    receiver = standby.value("SELECT pid FROM pg_stat_wal_receiver")
    for node in cluster.others(primary):
        node.daemon.send_signal(signal.SIGSTOP)
    segment = around.end_segment_without_lease()
    around.wait_as_if_stopped(segment)
    newest_id = standby.value("SELECT txid_snapshot_xmax(txid_current_snapshot())")
    stays("the closed port and the publisher's free slot",
          lambda: around.refuses() and not around.publisher.sql("SELECT pid FROM pg_stat_replication"), 12, 0.3)
    if standby.value("SELECT txid_snapshot_xmax(txid_current_snapshot())") != newest_id:
        raise Failure("the primary has committed without a lease")
    if standby.value("SELECT pid FROM pg_stat_wal_receiver") != receiver:
        raise Failure("the stream of a member was ended")
    primary.stop_daemon(signal.SIGKILL)
    primary.start_daemon()
    wait_for("the new daemon to connect", lambda: primary.host.count_in("TCP connections again", "log", "postgresql.log"), SOON_S)
    wait_for("the port to close again", around.refuses, SOON_S, 0.2)
    for node in cluster.others(primary):
        node.daemon.send_signal(signal.SIGCONT)
    if cluster.wait_settled() is not primary or primary.postmaster() != postmaster or not primary.sql("SELECT no FROM cache"):
        raise Failure("the server was restarted")
    if around.refuses() or primary.host.count_in("could not accept new", "log", "postgresql.log"):
        raise Failure("the port is still closed, or the server has logged its failed accept() calls")
    around.deliver(primary, 2)
    wait_for("the segment to be archived", lambda: os.path.exists(segment), SOON_S)


@scenario(durability=(), root=True, program="pgbackrest", bare=restoring.BARE)
def fork_of_a_failover(stage, _note):
    """the archive has WAL that a failover gave up: a restore on new hosts follows the new primary without a question"""
    cluster = with_backups(stage)
    first, second = cluster.data_nodes
    write_file(first.host.path("cluster.conf"), first.rmctl("config", "export").stdout, 0o644)
    cluster.config_set("durability", "async")
    cluster.wait_settled()
    restoring.mark(cluster, "a")
    restoring.check_marks(cluster, "a")
    first.host.signal(int(first.value("SELECT pid FROM pg_stat_replication")), signal.SIGSTOP)
    restoring.mark(cluster, "lost")
    cluster.archived()
    os.rename(cluster.repository, f"{cluster.repository}.away")  # or the standby would take that WAL from the archive
    first.host.kill()
    cluster.wait_primary(first)
    os.rename(f"{cluster.repository}.away", cluster.repository)
    restoring.mark(cluster, "b")
    first.boot()
    cluster.config_set("durability", "quorum")
    cluster.wait_settled()
    cluster.archived()
    if "two histories" in (said := cluster.shell(second, "rmctl restore --drill")):
        raise Failure(said)
    lose_hosts(cluster)
    commands = manual.blocks("Restore the whole cluster")[0]
    cluster.shell(first, commands[0])
    commit_as_printed(cluster, first, commands[1:])
    restoring.check_marks(cluster, "a b")


@scenario(durability=(), program="pgbackrest", bare=restoring.BARE)
def drill_warns_of_a_fork(stage, _note):
    """the archive has the timeline of somebody's test: a drill says that a restore on new hosts needs --timeline"""
    cluster = with_backups(stage)
    cluster.run_cron(manual.blocks("Make backups")[2][0])
    promote_a_copy(cluster)
    expect(cluster.shell(cluster.primary(), "rmctl restore --drill"), "has passed", "two histories", "--timeline 3")
