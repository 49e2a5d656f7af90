"""PgBouncer in front of the cluster: what its clients notice of a switchover, a restart and a failover."""

import os
import signal
import sys
import time

from acks import longest_gap
from cluster import pg_bindir
from helpers.poolers import LED_S, PORT, SWITCHOVER_S, Bench, Pooler
from helpers.server_settings import named
from shell import Failure, ms, now_us, wait_for, write_file
from trial import scenario
from wal import switch_when_ready

SWITCHOVERS = 20
LOOK_S = 2
ADDED_MAX_US = 1_000_000


def is_busy():
    """Other programs take so much of this machine that a test of times means nothing. Ask before the test's own load."""
    def idle_s():
        with open("/proc/uptime", encoding="ascii") as file:
            return float(file.read().split()[1])
    before_s = idle_s()
    time.sleep(LOOK_S)
    return idle_s() - before_s < LOOK_S * os.cpu_count() / 4


def longest_wait(trial, disturb):
    """Runs pgbench through PgBouncer until disturb() returns; returns the time of its longest transaction."""
    trial.fault(now_us())
    pooler = Pooler(trial.cluster)
    try:
        pooler.wait_led(trial.primary)
        bench = Bench(pooler)
        disturb()
        times = bench.stop()
        trial.note(f"{len(times)} transactions, the longest took {ms(max(times))}")
        return max(times)
    finally:
        pooler.close()


@scenario(root=True, program="pgbouncer")
def pooled_switchovers(trial):
    """20 switchovers under pgbench through PgBouncer: no error, and no wait of a second more than without a pooler"""
    def switch_all():
        for number in range(SWITCHOVERS):
            switch_when_ready((trial.standbys[0], trial.primary)[number % 2])
    busy = is_busy()
    waited_us = longest_wait(trial, switch_all)
    for node in trial.cluster.data_nodes:
        if node.host.count_in("points its clients at", "daemon.log") != \
                node.host.count_in(f"points its clients at {node.name} now", "daemon.log"):
            raise Failure(f"the log of {node.name} says that it has led the pooler to another node")
    # Compares with a direct client of the same run, because the duration of a switchover depends on the machine.
    direct_us = longest_gap(trial.main.rows(), trial.fault_us, now_us())[0]
    if waited_us - direct_us >= ADDED_MAX_US:
        if not busy:
            raise Failure(f"a client of the pooler waited {ms(waited_us)}, and a direct one {ms(direct_us)}")
        trial.note("left out: the limit on a client's wait, because the machine is busy")


@scenario(root=True, program="pgbouncer")
def pooled_restarts(trial):
    """PostgreSQL of the primary restarts in its place under pgbench through PgBouncer: no client gets an error"""
    def restart_all():
        for by in (trial.primary, trial.standbys[0], trial.primary):
            by.rmctl("restart", trial.primary.name, timeout_s=SWITCHOVER_S)
            trial.writes_again()
    longest_wait(trial, restart_all)


@scenario(root=True, program="pgbouncer")
def pooled_failures(trial):
    """two PgBouncers follow a failover, also if the daemon that has paused them dies; one that hangs delays nothing"""
    cluster = trial.cluster
    pooler = Pooler(cluster)
    second = pooler.add_second()
    try:
        second.wait_log("RESUME command issued")
        pooler.wait_led(trial.primary)
        second.wait_led(trial.primary)
        # An open transaction keeps the pause from being complete. Then the daemon is lost.
        client = cluster.client.start([os.path.join(pg_bindir(), "psql"), "-c", "SELECT pg_sleep(60)",
                                       pooler.conninfo], "sleeper.log")
        wait_for("the transaction to run", lambda: trial.primary.sql(
            "SELECT 1 FROM pg_stat_activity WHERE query LIKE '%pg_sleep(60)%' AND pid <> pg_backend_pid()"), LED_S)
        order = trial.standbys[0].host.start([cluster.program("rmctl"), "-f", trial.standbys[0].conf,
                                              "propose-switchover", "--to", trial.standbys[0].name], "switchover.log")
        pooler.wait_log("PAUSE command issued")
        second.wait_log("PAUSE command issued")
        trial.fault(trial.primary.stop_daemon(signal.SIGKILL))
        new = trial.failover()
        pooler.wait_led(new)
        second.wait_led(new)
        order.wait(SWITCHOVER_S)
        client.wait(LED_S)
        trial.heal()
        cluster.wait_settled()
        # A PgBouncer that hangs is left behind, and led to the new primary as soon as it goes on.
        pooler.process.send_signal(signal.SIGSTOP)
        begun_us = now_us()
        other = next(node for node in cluster.data_nodes if node is not new)
        switch_when_ready(other)
        trial.writes_again()
        trial.note(f"outage {ms(trial.load.outage_us(begun_us))} with a PgBouncer that hangs")
        second.wait_led(other)
        pooler.process.send_signal(signal.SIGCONT)
        pooler.wait_led(other)
        # The file for the primary is missing.
        config = pooler.host.path(f"{other.name}.ini")
        os.rename(config, config + ".away")
        pooler.process.kill()
        pooler.process.wait()
        pooler.start()
        named(cluster, other, "could not load")
        os.rename(config + ".away", config)
        pooler.wait_led(other)
        # It is restarted, and begins with the file of its command line.
        pooler.process.kill()
        pooler.process.wait()
        pooler.start()
        pooler.wait_led(other)
    finally:
        second.close()
        pooler.close()


# Carries connections to PgBouncer. A PAUSE is kept back until the file exists, as a bad link would do.
RELAY = """
import os, socket, sys, threading, time
def carry(source, target):
    try:
        while data := source.recv(65536):
            while b"PAUSE" in data and not os.path.exists(sys.argv[3]):
                print("kept back", flush=True)
                time.sleep(0.1)
            target.sendall(data)
    except OSError:
        pass
listener = socket.create_server(("", int(sys.argv[1])))
while True:
    ends = listener.accept()[0], socket.create_connection(("127.0.0.1", int(sys.argv[2])))
    for pair in (ends, ends[::-1]):
        threading.Thread(target=carry, args=pair, daemon=True).start()
"""


@scenario(root=True, program="pgbouncer")
def pooled_late_pause(trial):
    """a PAUSE that arrives after the switchover is ended; an operator's pause outlasts a switchover"""
    pooler = Pooler(trial.cluster)
    psql = os.path.join(pg_bindir(), "psql")

    def logged(text):
        return pooler.host.count_in(text, "pgbouncer.log")

    def by_hand(command):
        trial.cluster.client.run([psql, "-X", "-c", command, pooler.console + " dbname=pgbouncer"])
    try:
        trial.fault(now_us())
        pooler.host.start([sys.executable, "-c", RELAY, str(PORT + 1), str(PORT), pooler.host.path("go")], "relay.log")
        pooler.configure(pgbouncer=f"host={pooler.host.address} port={PORT + 1} user=raftmgr")
        wait_for("the primary to use the relay", lambda: logged("RELOAD command issued") > 1, LED_S)
        switch_when_ready(trial.standbys[0])
        pooler.wait_led(trial.standbys[0])
        if not pooler.host.count_in("kept back", "relay.log"):
            raise Failure("the old primary has sent no PAUSE")
        trial.silence(11)  # the old primary has stopped caring
        write_file(pooler.host.path("go"), "", 0o644, trial.cluster.place.owner)
        pooler.wait_log("PAUSE command issued")
        trial.cluster.client.run([psql, "-X", "-c", "SELECT 1", pooler.conninfo], timeout_s=2 * LED_S)

        by_hand("PAUSE")
        resumes, reloads = logged("RESUME command issued"), logged("RELOAD command issued")
        switch_when_ready(trial.primary)
        wait_for("the new primary to lead the pooler", lambda: logged("RELOAD command issued") > reloads, LED_S)
        trial.silence(11)
        if logged("RESUME command issued") != resumes:
            raise Failure("raftmgrd has ended the operator's pause")
        by_hand("RESUME")
        pooler.wait_led(trial.primary)
    finally:
        pooler.close()
