"""Sessions through a virtual IP, with the manual's connection string, while the primary's raftmgrd is away."""

import os
import signal

from acks import longest_gap, lost_rows, outcomes
from checks import hold
from helpers.routes import (HTTP_PORT, VIP_MANAGER, VIRTUAL, Application, address_dsn, addresses_of, listen_everywhere,
                            reload_with, start_holder, start_vip_managers)
from shell import ms, now_us, wait_for
from trial import scenario, variant

WAIT_S = 30
ABSENT_S = 3
RELEASE_S = 5
IDLE_QUERY = ["-c", "SELECT 'connected'", "-c", "\\! until [ -e go ]; do sleep 0.2; done", "-c", "SELECT 1"]


def restart(trial, number):
    trial.primary.stop_daemon(number)
    trial.silence(ABSENT_S)
    trial.primary.start_daemon()


def stall(trial):
    trial.primary.daemon.send_signal(signal.SIGSTOP)
    trial.silence(ABSENT_S)
    trial.primary.daemon.send_signal(signal.SIGCONT)


def check_sessions_survive(trial, application, conninfo):
    """A busy and an idle session survive each fault of the daemon that causes no failover."""
    client = trial.cluster.client
    idle = client.start([os.path.join(trial.cluster.pg, "psql"), "-XAt", "-d", conninfo, *IDLE_QUERY], "idle.log")
    wait_for("the idle session", lambda: client.count_in("connected", "idle.log"), WAIT_S)
    for name, fault in (("restart", lambda: restart(trial, signal.SIGTERM)), ("kill", lambda: restart(trial, signal.SIGKILL)),
                        ("stall", lambda: stall(trial))):
        begun_us = now_us()
        fault()
        application.wait_acks(10, now_us(), WAIT_S)
        trial.no_failover()
        found = outcomes([row for row in application.rows() if row.done_us > begun_us])
        hold(f"the {name} of raftmgrd causes no error: {found}", set(found) == {"ok"})
    client.run(["touch", "go"])
    hold("the idle session has survived", idle.wait(WAIT_S) == 0)


@variant("address-sessions-vip-manager", "but vip-manager holds the address", {"foreign": True}, program=VIP_MANAGER)
@scenario(root=True, fresh=True, http_listen=f"0.0.0.0:{HTTP_PORT}")
def address_sessions(trial, foreign=False):
    """a restart, kill or stall of raftmgrd ends no session, and a replaced primary loses the virtual IP"""
    cluster, primary = trial.cluster, trial.primary
    listen_everywhere(trial)
    trial.token = trial.primary_token()
    if foreign:
        start_vip_managers(trial)
    else:
        for node in cluster.data_nodes:
            reload_with(node, VIRTUAL)
            start_holder(node)
    wait_for("the address", lambda: addresses_of(primary), WAIT_S, 0.1)
    conninfo = address_dsn(trial)
    application = Application(trial, "address").write_to(conninfo)
    application.wait_acks(10)
    check_sessions_survive(trial, application, conninfo)

    trial.fault(primary.stop_daemon(signal.SIGKILL))
    wait_for("the host to release the address", lambda: not addresses_of(primary), RELEASE_S, 0.1)
    trial.failover()
    application.wait_acks(10, now_us(), WAIT_S)
    gaps = [ms(longest_gap(client.rows(), trial.fault_us, now_us())[0]) for client in (trial.main, application)]
    trial.note(f"daemon lost: {gaps[0]} directly, {gaps[1]} by the address")
    trial.heal()
    cluster.wait_settled()
    application.stop()
    hold("no row is lost", not lost_rows(cluster, application))
