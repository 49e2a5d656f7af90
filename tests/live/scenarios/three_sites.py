"""Bulk loads and a clone across three sites, with default settings, cost neither a failover nor a session."""

import os

from helpers.disks import trial_on
from helpers.host_faults import HTTP
from helpers.routes import HAPROXY, example
from shell import Failure, now_us, run, wait_for
from trial import scenario

MINUTES = float(os.environ.get("SITES_MINUTES", "30"))
ROUND_TRIP_MS = 30
LOSS_PERCENT = 1
MBIT = 10
LOAD_S = 900
BULK = "DROP TABLE IF EXISTS bulk; CREATE TABLE bulk AS SELECT repeat('x', 960) FROM generate_series(1, 30000)"


@scenario(long=True, durability=(), root=True, program=HAPROXY, bare="its links could not carry the lived-in load as well")
def three_sites(stage, note):
    """three sites, 30 ms apart with 1 % loss: 30 minutes of bulk loads through HAProxy, and a clone, end no session"""
    cluster = stage.new_cluster(**HTTP)
    cluster.untrusted = True
    with trial_on(cluster, note) as trial:
        trial.load.stop()
        primary, client = trial.primary, cluster.client
        for node in cluster.nodes:
            node.host.move_away(ROUND_TRIP_MS / 4, LOSS_PERCENT / 2, MBIT)  # a packet passes the links of two hosts
        client.start([HAPROXY, "-db", "-f", example(trial, "haproxy.cfg", client.directory)], "haproxy.log", group="clients")
        psql = [f"{cluster.pg}/psql", "-XAt", f"host={client.address} port=5000 user=writer dbname=app", "-c"]
        wait_for("HAProxy to find the primary", lambda: all(client.run([*psql, "SELECT txid_current()"]) for _ in range(3)), 30)
        session = client.start([*psql, "SELECT", *["-c", "SELECT pg_sleep(60)"] * 200], "session.log")
        begun_us, loads, clone = now_us(), 0, None
        while now_us() - begun_us < MINUTES * 60e6:
            client.run([*psql, BULK], timeout_s=LOAD_S)
            loads += 1
            if not clone and now_us() - begun_us > MINUTES * 20e6:
                clone = primary.rmctl("node", "reinit", trial.standbys[0].name, timeout_s=LOAD_S)
                cluster.wait_settled(LOAD_S)
            if session.poll() is not None:
                raise Failure(f"the idle session has ended after {(now_us() - begun_us) / 1e6:.0f} s")
        trial.no_failover()
        note(f"{loads} loads of 30 MB; the lease was lost {primary.host.count_in('lease.lost', 'daemon.log')} times")


@scenario(durability=(), root=True, bare="its link could not carry the lived-in load as well")
def uplink_is_full(stage, note):
    """the primary's uplink has 10 Mbit/s with a queue of 1 s: a load and a clone cost it neither its role nor its lease"""
    cluster = stage.new_cluster()
    cluster.untrusted = True
    with trial_on(cluster, note) as trial:
        trial.load.stop()
        primary = trial.primary
        for node in cluster.nodes:
            node.host.move_away(ROUND_TRIP_MS / 4)
        # The queue lies in the switch, where it does not slow the sender down as a queue on its own host would.
        run(["tc", "-n", cluster.place.switch, "qdisc", "add", "dev", f"f-{primary.name}", "root", "tbf", "rate", f"{MBIT}mbit",
             "burst", "32k", "latency", "1s"])
        primary.host.inside(["ip", "route", "replace", cluster.place.address(0) + "/24", "dev", "eth0", "congctl", "cubic"])
        primary.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
        cluster.wait_settled()
        primary.sql(BULK, timeout_s=LOAD_S)
        trial.no_failover()
        primary.sql("DROP TABLE bulk")
        lost = primary.host.count_in("lease.lost", "daemon.log")
        primary.rmctl("node", "reinit", trial.standbys[0].name, timeout_s=LOAD_S)
        trial.no_failover()
        if primary.host.count_in("lease.lost", "daemon.log") > lost:
            raise Failure("the clone has cost the primary its lease")
        note(f"before the clone, the lease was lost {lost} times")
