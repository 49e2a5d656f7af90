"""Clients cancel their statements while the primary is lost, as a driver's time limit does. PgBouncer must live on."""

import re
import signal

from helpers.poolers import LED_S, PORT, ManyDatabases
from helpers.routes import Application
from shell import Failure, ms, now_us, wait_for, write_file
from trial import scenario

CLIENTS = 6
SAFE_VERSION = (1, 19, 1)
WAITS = "clients of the database app wait for a former primary"

# Each client begins a long statement. Once the file exists, it sends a cancel request every 2 ms, and waits for none of them.
CANCELER = r"""
import os, select, socket, struct, sys, time
address, clients, go = (sys.argv[1], int(sys.argv[2])), int(sys.argv[3]), sys.argv[4]
sessions, requests = {}, []
for _ in range(clients):
    session, words, got = socket.create_connection(address), b"user\0writer\0database\0app\0\0", b""
    session.sendall(struct.pack("!II", len(words) + 8, 196608) + words)
    while not got.endswith(b"Z\0\0\0\5I"):
        got += session.recv(4096) or sys.exit(got)
    query = b"SELECT pg_sleep(600)\0"
    session.sendall(b"Q" + struct.pack("!I", len(query) + 4) + query)
    sessions[session] = got.split(b"K\0\0\0\x0c")[1][:8]
while not os.path.exists(go):
    time.sleep(0.005)
while sessions:
    for key in sessions.values():
        if len(requests) < 60:
            requests.append(socket.create_connection(address))
            requests[-1].sendall(struct.pack("!II", 16, 80877102) + key)
    for ended in select.select([*sessions, *requests], [], [], 0.002)[0]:
        sessions.pop(ended) if ended in sessions else requests.remove(ended)
"""


def begin_statements(trial, pooler):
    """Returns the process of the clients, and what makes them cancel. It ends when each has an answer or is disconnected."""
    client, go = trial.cluster.client, f"cancel-{now_us()}"
    process = client.start(["python3", "-c", CANCELER, pooler.host.address, str(PORT), str(CLIENTS), go], "canceler.log")
    wait_for("the statements", lambda: trial.primary.value(
        "SELECT count(*) FROM pg_stat_activity WHERE query = 'SELECT pg_sleep(600)'") == str(CLIENTS), LED_S)
    return process, lambda: write_file(client.path(go), "")


def check_alive(pooler, bystander):
    if pooler.process.poll() is not None:
        with open(pooler.host.path("pgbouncer.log"), encoding="utf-8", errors="replace") as file:
            raise Failure(f"PgBouncer has ended: {file.readlines()[-1]}")
    if bystander.poll() is not None:
        raise Failure("a client of another database has lost its connection")


def fail_over(trial, pooler, application, bystander):
    trial.failover()
    begun_us = now_us()
    try:
        application.wait_acks(5, begun_us, LED_S)
    finally:
        check_alive(pooler, bystander)
    return ms(now_us() - begun_us)


@scenario(fresh=True, root=True, program="pgbouncer")
def pooled_cancels(trial):
    """cancel requests arrive all through a failover: PgBouncer lives on, and the clients of the lost host are freed"""
    pooler = ManyDatabases(trial.cluster)
    application = Application(trial, "pooled").write_to(pooler.conninfo)
    application.wait_acks(5)
    for _ in range(2):
        lost, (other,) = trial.primary, trial.cluster.others(trial.primary, *trial.cluster.witnesses)
        bystander = pooler.sleeper("reads", other)
        clients, cancel = begin_statements(trial, pooler)
        trial.fault(lost.host.link(False))
        cancel()
        trial.note(f"served {fail_over(trial, pooler, application, bystander)} after the new primary")
        wait_for("the end of the statements on the lost host", lambda clients=clients: clients.poll() == 0, LED_S)
        check_alive(pooler, bystander)
        bystander.kill()
        lost.host.kill()
        trial.heal()
        trial.primary = trial.cluster.wait_settled()
    application.stop()
    pooler.close()


@scenario(fresh=True, root=True, program="pgbouncer")
def pooled_cancels_frozen(trial):
    """a frozen host has accepted cancel requests: PgBouncer lives on, and status names the clients that 1.18 cannot free"""
    pooler = ManyDatabases(trial.cluster)
    version = tuple(map(int, re.findall(r"\d+", pooler.by_hand("SHOW VERSION"))))
    frozen, (other,) = trial.primary, trial.standbys
    bystander, stuck = pooler.sleeper("reads", other), pooler.sleeper("quiet", frozen)
    canceling = pooler.sleeper("app", frozen)
    trial.fault(frozen.host.freeze())
    canceling.send_signal(signal.SIGINT)
    fail_over(trial, pooler, Application(trial, "pooled").write_to(pooler.conninfo), bystander)
    wait_for("the end of a statement of a database without cancels", lambda: stuck.poll() is not None, LED_S)
    if version < SAFE_VERSION:
        wait_for("status to name the clients", lambda: WAITS in other.status_text(), LED_S, 0.3)
        trial.silence(6)  # beyond the next check
        if WAITS not in other.status_text():
            raise Failure("status has forgotten the clients that still wait")
    else:
        wait_for("the end of the canceled statement", lambda: canceling.poll() is not None, LED_S)
    check_alive(pooler, bystander)
    trial.thawed_us = frozen.host.thaw()
    wait_for("status to be quiet", lambda: WAITS not in other.status_text(), 2 * LED_S, 0.5)
    check_alive(pooler, bystander)
    bystander.kill()
    trial.note(f"PgBouncer {'.'.join(map(str, version))}")
    pooler.close()
