"""The options of "Driver timeouts" in docs/reference/routes.md, with sessions that wait for a result when their host fails.

A client that is sending gets a reset from the new host of a virtual IP, so only a waiting one shows whether an option is
needed.
"""

import os
import re
import shutil

import manual
from acks import lost_rows
from checks import expect
from helpers.poolers import PORT, Pooler
from helpers.routes import (BEGIN_S, HAPROXY, HTTP_PORT, JDBC_DRIVER, TOP, VIRTUAL, Application, dsn, prepare, use_haproxy,
                            wait_all)
from shell import Failure, wait_for
from trial import scenario, variant

NODE_MODULES = os.path.join(TOP, "build", "deps", "node-postgres", "node_modules")  # by make deps-all
QUERY_LIMIT_S = 15  # in place of the manual's minute
# After a second, the server's kernel has acknowledged the statement, so the client does not send it again.
WAITING = """SELECT count(*) FROM pg_stat_activity
             WHERE wait_event = 'relation' AND query ~ '''(jdbc|node)''' AND query_start < now() - interval '1 s'"""


def advised(driver):
    """The quoted parts of the driver's row in the manual."""
    row = re.search(rf"^\| {driver} \|.*", manual.section("reference/routes.md", "Driver timeouts"), re.M)[0]
    return re.findall(r"`(.*?)`", row.replace("60", str(QUERY_LIMIT_S)))


def check_notices(node):
    """rmctl names the same options as the manual, and keeps them off its standard output."""
    keepalive, limit = advised("node-postgres")[:2]
    socket_timeout = advised("JDBC")[0].partition("=")[0]
    for words, texts in ((["--jdbc"], [socket_timeout]), (["--driver", "jdbc"], [socket_timeout]), (["--uri"], ["no timeouts"]),
                         (["--driver", "node-postgres"], [keepalive, limit.partition(":")[0]])):
        done = node.rmctl("dsn", "--host", VIRTUAL, *words)
        expect(" ".join(done.stderr.split()), *texts)
        if any(text in done.stdout for text in texts):
            raise Failure(f"the standard output has the advice: {done.stdout}")


def start_clients(trial, proxies):
    """Returns the applications that must recover, and those that lack the options and must hang."""
    def copy(*path):
        return shutil.copy(os.path.join(TOP, "tests", "live", *path), trial.cluster.client.directory)

    def start(name, *command):
        application = Application(trial, name)
        application.start([*command, application.record, str(application.first)])
        application.wait_acks(5, 0, BEGIN_S)
        return application

    def jdbc(name, route, options):
        return start(f"jdbc-{name}", "java", "-XX:-UsePerfData", "-cp", JDBC_DRIVER, copy("JdbcWriter.java"),
                     dsn(trial, "--driver", "jdbc", *route) + options)

    def node(name, route, options):
        return start(f"node-{name}", "node", copy("drivers", "plain_writer.js"), options,
                     dsn(trial, "--driver", "node-postgres", "--uri", *route))

    shutil.copytree(NODE_MODULES, trial.cluster.client.path("node_modules"))
    socket_timeout, (keepalive, limit) = advised("JDBC")[0], advised("node-postgres")[:2]
    address = ["--host", VIRTUAL]
    sound = [jdbc("hosts", [], socket_timeout), node("only-keepalive", address, keepalive), node("only-limit", address, limit)]
    for name, route in {"address": address, **proxies}.items():
        sound += [jdbc(name, route, socket_timeout), node(name, route, f"{keepalive}, {limit}")]
    return sound, [jdbc("bare", address, ""), node("bare", address, "")]


@variant("driver-timeouts-frozen", "when the host freezes, and its kernel still answers", {"freezes": True})
@scenario(root=True, fresh=True, program=f"javac node pgbouncer {HAPROXY} {JDBC_DRIVER} {NODE_MODULES}",
          http_listen=f"0.0.0.0:{HTTP_PORT}")
def driver_timeouts(trial, freezes=False):
    """JDBC and node-postgres recover on each route with the manual's options, and hang behind a virtual IP without them"""
    cluster, first = trial.cluster, trial.primary
    check_notices(first)
    others = prepare(trial)[1] + use_haproxy(trial)[0]
    pooler = Pooler(cluster)
    sound, hanging = start_clients(trial, {"haproxy": ["--host", cluster.client.address, "--port", "5000"],
                                           "pgbouncer": ["--host", pooler.host.address, "--port", str(PORT)]})
    trial.check_records()  # stops the usual writers, whose retries would use up the connections behind the lock
    first.host.start([*first.psql("app"), "-c", "BEGIN; LOCK TABLE live_rows; SELECT pg_sleep(600)"], "lock.log")
    wait_for("each session to wait for its result", lambda: int(first.value(WAITING)) == len(sound + hanging), QUERY_LIMIT_S, 0.1)
    trial.fault(first.host.freeze() if freezes else first.host.link(False))
    trial.begin_load()
    trial.failover()
    wait_all(trial, sound + others, trial.fault_us, "without a commit")
    for application in hanging:
        if application.acks()[-1].sent_us > trial.fault_us:
            raise Failure(f"{application.name} has recovered without the options, so this test does not show their effect")
    for application in sound + hanging + others:
        application.stop()
    trial.thawed_us = trial.heal()
    cluster.wait_settled()
    for application in sound + hanging + others:
        if lost := lost_rows(cluster, application):
            raise Failure(f"acknowledged rows of {application.name} are lost: {lost}")
    pooler.close()
