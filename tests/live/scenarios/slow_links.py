"""A link that is slow, full or long, and a raftmgrd that is away for a moment, cost no session."""

import signal

import named_problems
from helpers.claims import IDLE, SHOWN_S, SURVIVABLE, all_say, resume_load
from helpers.host_faults import HTTP, primary_check
from helpers.routes import HAPROXY, example
from shell import Failure, ms, now_us, run, stays, wait_for
from trial import scenario

BULK = "CREATE TABLE bulk AS SELECT repeat('x', 960) FROM generate_series(1, 25000)"
ONE_WAY_MS = 75
LEFT_S = 3


def limit_link(node, queue):
    """Limits the link to a node to 10 Mbit/s, with a queue that holds this time. Returns what ends the limit."""
    command = ["tc", "-n", node.cluster.place.switch, "qdisc"]
    device = ["dev", f"v-{node.name}", "root"]
    run([*command, "add", *device, "tbf", "rate", "10mbit", "burst", "128k", "latency", queue])
    return lambda: run([*command, "del", *device])


@scenario(fresh=True, root=True, bare=IDLE, **HTTP)
def standby_is_behind(trial):
    """a bulk load fills a link of 10 Mbit/s: /primary stays 200, and status says that the standby is behind"""
    primary = trial.primary
    repair = limit_link(trial.standbys[0], "20ms")
    load = primary.host.start([*primary.psql("app"), "-c", BULK], "bulk.log")
    seen = []

    def ended():
        seen.append((primary_check(primary), named_problems.names(primary)))
        return load.poll() is not None
    wait_for("the end of the load", ended, 3 * SHOWN_S, 0.5)
    repair()
    if wrong := [row for row in seen if row[0] != "200"]:
        raise Failure(f"{len(wrong)} of {len(seen)} checks have failed: {wrong[0]}")
    if not any("commits_slow" in shown for _, shown in seen):
        raise Failure(f"status does not explain the wait: {seen[len(seen) // 2]}")
    trial.fault(now_us())
    trial.no_failover()


@scenario(fresh=True, root=True, **HTTP)
def renewals_are_slow(trial):
    """the standby is off, and the answers of the witness take 0.8 s: the primary keeps its lease"""
    primary, witness = trial.primary, trial.cluster.witnesses[0]
    trial.fault(trial.standbys[0].host.kill())
    trial.writes_again()
    for node in (primary, witness):     # BBR, if it is this machine's default, nearly stops for a round trip every 10 s
        node.host.inside(["ip", "route", "add", "10.79.0.0/25", "dev", "eth0", "congctl", "cubic"])
    witness.host.move_away(400)
    trial.silence(8)    # the hosts have to find each other on the new cable
    before = primary.host.count_in("lease.lost", "daemon.log")

    def serves():
        if (code := primary_check(primary)) != "200":
            raise Failure(f"/primary answers {code}: {primary.status_text()}")
        return True
    stays("200 from /primary", serves, 15, 0.2)
    if lost := primary.host.count_in("lease.lost", "daemon.log") - before:
        raise Failure(f"the primary has lost its lease {lost} times")


@scenario(fresh=True, root=True)
def distant_daemon_stalls(trial):
    """the primary is 300 ms away from the others, and its raftmgrd stands still for 3 s: its clients only wait"""
    trial.fault(now_us())
    trial.cluster.witnesses[0].rmctl("pause")
    trial.primary.host.move_away(165)   # a busy host or link adds as much to a round trip of 300 ms
    trial.silence(5)    # the hosts have to find each other on the new cable
    trial.cluster.witnesses[0].rmctl("unpause")
    for _ in range(3):
        trial.silence(15)   # until the primary has returned to its short lease
        trial.no_failover()
        trial.primary.daemon.send_signal(signal.SIGSTOP)
        trial.silence(3)
        trial.primary.daemon.send_signal(signal.SIGCONT)
    trial.silence(3)
    trial.no_failover()


@scenario(root=True)
def estimate_knows_distance(trial):
    """the standby is 150 ms away: the estimate of a failover grows from 200 ms by four round trips"""
    trial.fault(now_us())
    trial.standbys[0].host.move_away(ONE_WAY_MS)
    wait_for("a longer estimate",
             lambda: 700 <= (trial.primary.status()["survivable"]["crash_failover_ms"] or 0) <= 1100, SHOWN_S / 2, 0.5)


@scenario(fresh=True, root=True, program=HAPROXY, bare=IDLE, **HTTP)
def haproxy_keeps_sessions(trial):
    """the example for HAProxy keeps a session while raftmgrd restarts, dies or stalls, and leaves a replaced primary"""
    cluster, primary, client = trial.cluster, trial.primary, trial.cluster.client
    trial.load.stop()
    client.start([HAPROXY, "-db", "-f", example(trial, "haproxy.cfg", client.directory)], "haproxy.log", group="clients")
    psql = [f"{cluster.pg}/psql", "-XAt", f"host={client.address} port=5000 user=writer dbname=app connect_timeout=5", "-c"]

    def leads_to(node):
        return all(client.run([*psql, "SELECT inet_server_addr()"]).stdout.strip() == node.host.address for _ in range(3))
    wait_for("HAProxy to find the primary", lambda: leads_to(primary), SHOWN_S)
    session = client.start([*psql, "SELECT pg_sleep(600)"], "session.log")
    wait_for("the session", lambda: primary.sql("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'"), SHOWN_S)
    for number in (signal.SIGTERM, signal.SIGKILL, signal.SIGSTOP):
        primary.daemon.send_signal(number)
        trial.silence(3)
        trial.heal()
        all_say([primary], SURVIVABLE)
        if session.poll() is not None or not leads_to(primary):
            raise Failure(f"signal {number} for raftmgrd has ended the session")
    trial.no_failover()
    primary.host.freeze()
    new = cluster.wait_primary(not_node=primary, deadline_s=SHOWN_S)
    promoted_us = now_us()
    wait_for("the end of the old primary's session", lambda: session.poll() is not None, LEFT_S)
    trial.note(f"left {ms(now_us() - promoted_us)} after the promotion")
    wait_for("HAProxy to find the new primary", lambda: leads_to(new), LEFT_S)
    resume_load(trial)
