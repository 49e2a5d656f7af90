"""How applications find the primary: each knows one address or one connection string, and never tries the nodes."""

import os
import re
import shutil

import manual
from acks import Client, longest_gap, lost_rows
from scenarios.planned import SWITCHOVER_S
from shell import Failure, ms, now_us, wait_for, write_file
from trial import Trial, scenario

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__)))))
HAPROXY = "/usr/sbin/haproxy"
VIP_MANAGER = os.path.join(TOP, "build", "deps", "vip-manager", "usr", "bin", "vip-manager")
JDBC_DRIVER = "/usr/share/java/postgresql.jar"
HTTP_PORT = 8008
VIRTUAL = "10.79.0.200"
BEGIN_S = 60  # Java compiles its writer first
GOES_ON_S = 60    # a host that has just asked for a virtual address keeps the old answer for up to 45 s
PAUSE_MS = 20
SOCKET_TIMEOUT_S = 5

# Checks and intervals as in Patroni's own samples: no path, and HAProxy's own method.
AS_FOR_PATRONI = """
listen as_for_patroni
    bind :5002
    option httpchk
    default-server inter 3s fall 3 rise 2 on-marked-down shutdown-sessions
    server db1 db1:5432 maxconn 100 check port 8008
    server db2 db2:5432 maxconn 100 check port 8008
"""


class Application(Client):
    """A client that reaches the primary in one way."""

    def __init__(self, trial, name):
        super().__init__(trial.cluster.client, name, Trial.serial)
        Trial.serial += 1

    @property
    def writers(self):
        """As those of a Load: see lost_rows()."""
        return [self]

    def write_to(self, conninfo):
        self.start_writer({self.name: conninfo}, "--pause-ms", str(PAUSE_MS), "--application")
        return self


def example_text(cluster, name, more=""):
    """docs/examples/NAME with the addresses of this cluster. Further nodes get a line like HAProxy's for db2."""
    with open(os.path.join(TOP, "docs", "examples", name), encoding="utf-8") as file:
        text = file.read() + more
    text = re.sub(r" *server db2 .*\n", lambda line: "".join(
        line[0].replace("db2", f"db{number}") for number in range(2, len(cluster.data_nodes) + 1)), text)
    for number, node in enumerate(cluster.data_nodes, 1):
        text = re.sub(rf"\bdb{number}:", f"{node.host.address}:", text)
    return text.replace("10.0.0.100", VIRTUAL)


def example(trial, name, directory, more=""):
    """Writes example_text() into the directory; returns the path."""
    path = os.path.join(directory, name)
    write_file(path, example_text(trial.cluster, name, more), owner=trial.cluster.place.owner)
    return path


def dsn(trial, *words):
    """What rmctl prints on the witness."""
    return trial.cluster.witnesses[0].rmctl("dsn", "-U", "writer", "-d", "app", *words).stdout.strip()


def address_example(number, address):
    """An example of the manual's section on the virtual IP, with the names of the test."""
    return manual.with_places(manual.blocks("Virtual IP", "clients.md")[number][0],
                              {"10.0.0.100": address, "app": "writer", "shop": "app"})


def address_string(address):
    return address_example(2, address)


def address_dsn(trial, address=VIRTUAL):
    """The manual's connection string for a virtual IP. The manual's command must print exactly that."""
    printed = trial.cluster.witnesses[0].rmctl(*address_example(1, address).split()[1:]).stdout.strip()
    if printed != address_string(address):
        raise Failure(f"the manual shows '{address_string(address)}', but rmctl prints '{printed}'")
    return printed


def expect_standby(trial, conninfo):
    """Holds that this connection string leads to a standby."""
    def reads():
        done = trial.cluster.client.run([os.path.join(trial.cluster.pg, "psql"), "-XAtc", "SELECT pg_is_in_recovery()",
                                         "-d", conninfo], check=False)
        if done.stdout.strip() != "t":
            raise Failure(done.stdout + done.stderr)
        return True
    wait_for(f"'{conninfo}' to lead to a standby", reads, GOES_ON_S, 0.2)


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


def use_haproxy(trial):
    client = trial.cluster.client
    client.start([HAPROXY, "-db", "-f", example(trial, "haproxy.cfg", client.directory, AS_FOR_PATRONI)], "haproxy.log",
                 group="clients")
    target = f"host={client.address} user=writer dbname=app"
    return [Application(trial, "haproxy").write_to(f"{target} port=5000"),
            Application(trial, "as-for-patroni").write_to(f"{target} port=5002")], \
        lambda: expect_standby(trial, f"{target} port=5001")


def start_vip_managers(trial):
    for node in trial.cluster.data_nodes:
        path = example(trial, "vip-manager.yml", node.host.directory)
        node.host.start([VIP_MANAGER, "--config", path], "vip-manager.log", as_root=True)


def use_address(trial):
    start_vip_managers(trial)
    return [Application(trial, "address").write_to(address_dsn(trial))], lambda: None


WAYS = ((use_libpq, "libpq", lambda: True),
        (use_jdbc, "a JDK and PostgreSQL's JDBC driver", lambda: os.path.exists(JDBC_DRIVER) and shutil.which("javac")),
        (use_haproxy, "HAProxy", lambda: os.path.exists(HAPROXY)),
        (use_address, "vip-manager", lambda: os.path.exists(VIP_MANAGER)))


def wait_all(trial, applications, since_us, what):
    """Waits until all applications write again; notes for how long each could not."""
    for application in applications:
        application.wait_acks(20, now_us(), GOES_ON_S)
    until_us = now_us()
    gaps = [f"{application.name} {ms(longest_gap(application.rows(), since_us, until_us)[0])}"
            for application in applications]
    trial.note(f"{what}: " + ", ".join(gaps))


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


def listen_everywhere(trial):
    """The servers have to accept connections to an address that they get later."""
    for node in trial.cluster.data_nodes:
        with open(os.path.join(node.data, "postgresql.conf"), "a", encoding="utf-8") as file:
            file.write("listen_addresses = '*'\n")
        node.rmctl("restart")
    trial.cluster.wait_settled()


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
