"""How applications find the primary: each knows one address or one connection string, and never tries the nodes."""

import os
import shutil

from acks import lost_rows
from helpers.poolers import SWITCHOVER_S
from helpers.routes import (BEGIN_S, HAPROXY, HTTP_PORT, JDBC_DRIVER, TOP, VIP_MANAGER, Application, address_dsn, dsn,
                            expect_standby, listen_everywhere, start_vip_managers, use_haproxy, wait_all)
from shell import Failure, now_us
from trial import scenario

SOCKET_TIMEOUT_S = 5


# --- the ways: each starts its applications, and returns them with a check of its reads ---

def use_libpq(trial):
    return [Application(trial, "libpq").write_to(dsn(trial))], lambda: expect_standby(trial, dsn(trial, "--read-only"))


def use_jdbc(trial):
    client = trial.cluster.client
    command = ["java", "-XX:-UsePerfData", "-cp", JDBC_DRIVER, client.path("JdbcWriter.java")]
    shutil.copy(os.path.join(TOP, "tests", "live", "JdbcWriter.java"), client.directory)
    application = Application(trial, "jdbc")
    application.start(command + [f"{dsn(trial, '--jdbc')}&socketTimeout={SOCKET_TIMEOUT_S}", application.record,
                                 str(application.first)])

    def check_reads():
        found = client.run(command + [dsn(trial, "--jdbc", "--read-only")]).stdout.strip()
        if found != "t":
            raise Failure(f"reads lead Java to a server whose pg_is_in_recovery() is '{found}'")
    return [application], check_reads


def use_address(trial):
    start_vip_managers(trial)
    return [Application(trial, "address").write_to(address_dsn(trial))], lambda: None


WAYS = ((use_libpq, "libpq", lambda: True),
        (use_jdbc, "a JDK and PostgreSQL's JDBC driver", lambda: os.path.exists(JDBC_DRIVER) and shutil.which("javac")),
        (use_haproxy, "HAProxy", lambda: os.path.exists(HAPROXY)),
        (use_address, "vip-manager", lambda: os.path.exists(VIP_MANAGER)))


def check_routes(trial, applications, checks):
    for application in applications:
        application.wait_acks(10, 0, BEGIN_S)
    trial.fault(trial.primary.host.link(False))
    trial.failover()
    wait_all(trial, applications, trial.fault_us, "failover")
    trial.primary.host.link(True)
    trial.cluster.wait_settled()
    begun_us = now_us()
    trial.primary.rmctl("propose-switchover", "--to", trial.primary.name, timeout_s=SWITCHOVER_S)
    wait_all(trial, applications, begun_us, "switchover")
    for check in checks:
        check()
    for application in applications:
        application.stop()
        lost = lost_rows(trial.cluster, application)
        if lost:
            raise Failure(f"acknowledged rows of {application.name} are lost: {lost}")


@scenario(root=True, fresh=True, http_listen=f"0.0.0.0:{HTTP_PORT}")
def routes(trial):
    """clients with libpq, Java, HAProxy and a virtual address go on after a failover and a switchover"""
    missing = [name for _, name, there in WAYS if not there()]
    if missing:
        trial.note(f"left out: {', '.join(missing)} (make deps-all)")
    listen_everywhere(trial)
    applications, checks = [], []
    for use, _, there in WAYS:
        if there():
            started, check = use(trial)
            applications += started
            checks.append(check)
    check_routes(trial, applications, checks)
