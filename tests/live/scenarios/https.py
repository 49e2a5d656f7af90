"""The HTTP port with TLS and a login, as curl, HAProxy, Prometheus and a browser see it."""

import json
import os
import signal
import sys

import named_problems
from browser import Browser
from checks import expect
from helpers.monitoring import Prometheus, example
from helpers.routes import HAPROXY, example_text
from shell import Failure, now_us, run, wait_for, write_file
from trial import scenario

PORT = 8008
HTTP = {"http_listen": f"0.0.0.0:{PORT}"}
SHOWN_S = 30
PASSWORD = "s3cret-of-the-test"
LOGIN = ("-u", f"anybody:{PASSWORD}")
DOCUMENTS = ("/status", "/status/", "/cluster", "/history", "/patroni", "/metrics", "/ui")
# Keeps connections to each address in the middle of their handshakes. It fails if a server does not close them.
STALL = f"""
import socket, sys
for _ in range(30):
    streams = []
    for address in sys.argv[1:] * 8:
        streams.append(socket.create_connection((address, {PORT}), 20))
        streams[-1].sendall(bytes.fromhex("160301020001"))
    for stream in streams:
        while stream.recv(100):
            pass
    print("closed", flush=True)
"""


class Port:
    """A certificate authority, the files of each node, and curl on the clients' host."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.ca, self.ca_key = cluster.client.path("raftmgr-ca.pem"), cluster.client.path("ca.key")
        run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=test", "-keyout", self.ca_key,
             "-out", self.ca])
        self.write(cluster.client, "raftmgr-password", PASSWORD + "\n")

    def write(self, host, name, text, mode=0o600):
        """Writes a file of the user postgres."""
        write_file(host.path(name), text, mode, self.cluster.place.owner)

    def issue(self, node, name, days=2):
        """Gives the node a new key, and a certificate with this common name."""
        key = run(["openssl", "ecparam", "-name", "prime256v1", "-genkey"]).stdout
        self.write(node.host, "http.key", key)
        request = run(["openssl", "req", "-new", "-key", node.host.path("http.key"), "-subj", f"/CN={name}",
                       "-addext", f"subjectAltName=IP:{node.host.address}"]).stdout
        self.write(node.host, "http.crt", run(["openssl", "x509", "-req", "-CA", self.ca, "-CAkey", self.ca_key, "-days",
                                               str(days), "-copy_extensions", "copy"], input=request).stdout)

    def secure(self):
        """Turns on TLS and the login on all running nodes."""
        for node in self.cluster.nodes:
            self.issue(node, "first")
            self.write(node.host, "http.password", PASSWORD + "\n")
            node.configure(http_cert_file=node.host.path("http.crt"), http_key_file=node.host.path("http.key"),
                           http_password_file=node.host.path("http.password"))
            reload(node)
            self.serves(node, "first")

    def curl(self, node, path, *options, scheme="https"):
        """Returns the finished process."""
        return self.cluster.client.run(["curl", "-s", "-m", "5", "--noproxy", "*", "--cacert", self.ca, *options,
                                        f"{scheme}://{node.host.address}:{PORT}{path}"], check=False)

    def code(self, node, path, *options, scheme="https"):
        """Returns the status code, or 0 without an answer."""
        return int(self.curl(node, path, "-o", os.devnull, "-w", "%{http_code}", *options, scheme=scheme).stdout)

    def answers(self, wanted, node, path, *options, scheme="https"):
        """Fails on any other status code."""
        code = self.code(node, path, *options, scheme=scheme)
        if code != wanted:
            raise Failure(f"{node.name} answers {code} instead of {wanted} to {scheme} {path} {options}")

    def serves(self, node, name):
        """Waits until the node has a valid certificate with this common name."""
        wait_for(f"the certificate '{name}'", lambda: f"CN={name}" in self.curl(node, "/liveness", "-v").stderr, SHOWN_S)
        self.answers(200, node, "/liveness")

    def uncomment(self, text):
        """Follows the instructions for TLS in an example."""
        directory = self.cluster.client.directory
        return text.replace("#TLS ", "").replace("/etc/haproxy", directory).replace("/etc/prometheus", directory)


def problems(node):
    """Returns the problems of all members as one text."""
    return json.dumps([member["problems"] for member in node.status()["members"]])


def reload(node, problem=None):
    """Reloads raftmgrd, and waits for this problem, or until HTTP has none."""
    node.daemon.send_signal(signal.SIGHUP)
    wait_for(f"the problem '{problem}'", lambda: problem in problems(node) if problem else "HTTP" not in problems(node), SHOWN_S)


def check_login(port, node):
    """Only the present password opens the documents, and health checks reveal only the role without it."""
    for path in DOCUMENTS:
        port.answers(200, node, path, *LOGIN)
        port.answers(401, node, path)
    port.answers(200, node, "/metrics", "--oauth2-bearer", PASSWORD)
    for wrong in ("", PASSWORD[:-1], PASSWORD + "x", "x" * 2000):
        port.answers(401, node, "/status", "-u", f"{PASSWORD}:{wrong}")
        port.answers(401, node, "/status", "-H", f"Authorization: Bearer {wrong}")
    expect(port.curl(node, "/cluster", *LOGIN).stdout, '"api_url":"https://')
    expect(port.curl(node, "/primary", *LOGIN).stdout, "database_system_identifier")
    for asked, wanted in ((node, {"state": "running", "role": "primary"}), (port.cluster.witnesses[0], {})):
        if json.loads(port.curl(asked, "/primary").stdout) != wanted:
            raise Failure(f"without a login, a health check of {asked.name} should return only {wanted}")
    for text, mode, problem in (("\n", 0o600, "is empty"), (PASSWORD, 0o644, "other users can read")):
        port.write(node.host, "http.password", text, mode)
        reload(node, problem)
        named_problems.wait(node, "http_password")
        port.answers(401, node, "/status", *LOGIN)
        port.answers(401, node, "/status", "-u", "anybody:")
        port.answers(200, node, "/primary")
    port.write(node.host, "http.password", "a: b")
    reload(node)
    port.answers(200, node, "/status", "-u", "anybody:a: b")
    port.answers(401, node, "/status", *LOGIN)


def check_renewal(port, node):
    """A reload replaces the certificate, but only by a good one."""
    def damage_chain():
        with open(node.host.path("http.crt"), "a", encoding="ascii") as file:
            file.write("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n")
    port.issue(node, "second")
    reload(node)
    port.serves(node, "second")
    key = node.host.path("http.key")
    for problem, damage in (
            ("no certificate in PEM", lambda: port.write(node.host, "http.crt", "text")),
            ("does not match", lambda: run(["cp", port.ca_key, key])),
            ("no unencrypted", lambda: run(["openssl", "pkey", "-in", port.ca_key, "-aes128", "-passout", "pass:word",
                                            "-out", key])),
            ("other users can read", lambda: os.chmod(key, 0o644)),
            ("could not start TLS", damage_chain),
            ("does not exist", lambda: os.remove(node.host.path("http.crt")))):
        port.issue(node, "bad")
        damage()
        reload(node, problem)
        port.serves(node, "second")
    port.issue(node, "expired", days=0)
    wait_for("the expiry", lambda: node.rmctl("config", "check", check=False).returncode == 1, SHOWN_S)
    reload(node, "has expired")
    port.serves(node, "second")
    port.issue(node, "third")
    reload(node)
    port.serves(node, "third")


@scenario(root=True, fresh=True, **HTTP)
def https(trial):
    """TLS and a login with curl: bad files are reported and open nothing; neither they nor stalled handshakes affect failover"""
    port, primary, standby = Port(trial.cluster), trial.primary, trial.standbys[0]
    port.answers(200, primary, "/status", scheme="http")
    primary.configure(http_cert_file=primary.host.path("http.crt"))
    reload(primary, "only one of")
    port.answers(0, primary, "/status", scheme="http")
    port.secure()
    port.answers(0, primary, "/primary", scheme="http")
    port.answers(200, primary, "/primary", "--tls-max", "1.2")
    check_login(port, primary)
    check_renewal(port, primary)

    standby.stop_daemon()
    port.write(standby.host, "http.crt", "text")
    standby.start_daemon()
    expect(named_problems.wait(primary, "http_certificate", standby)["text"], "HTTP port is closed")
    port.answers(0, standby, "/liveness", scheme="http")
    witness, client = trial.cluster.witnesses[0], trial.cluster.client
    stalling = client.start([sys.executable, "-c", STALL, primary.host.address, witness.host.address], "stall.log")
    trial.fault(now_us())
    wait_for("stalled handshakes to be closed", lambda: client.count_in("closed", "stall.log") >= 2, SHOWN_S)
    port.answers(200, primary, "/primary")
    wait_for("a failover to be possible", lambda: port.code(witness, "/failover-readiness") == 200, SHOWN_S)
    trial.no_failover()
    trial.fault(primary.host.cut([standby.host, witness.host]))
    trial.failover()
    stalling.kill()
    port.issue(standby, "corrected")
    port.serves(standby, "corrected")


@scenario(root=True, fresh=True, program=HAPROXY, **HTTP)
def https_haproxy(trial):
    """the example for HAProxy verifies the certificates, needs no password, and follows a switchover"""
    port, client = Port(trial.cluster), trial.cluster.client
    port.secure()
    port.write(client, "haproxy.cfg", port.uncomment(example_text(trial.cluster, "haproxy.cfg")))
    client.start([HAPROXY, "-db", "-f", client.path("haproxy.cfg")], "haproxy.log", group="clients")

    def leads_to(number, node):
        psql = [f"{trial.cluster.pg}/psql", "-XAt", f"host={client.address} port={number} user=writer dbname=app", "-c",
                "SELECT inet_server_addr()"]
        return all(client.run(psql).stdout.strip() == node.host.address for _ in range(3))
    old, new = trial.primary, trial.standbys[0]
    wait_for("HAProxy to find both nodes", lambda: leads_to(5000, old) and leads_to(5001, new), SHOWN_S)
    trial.fault(now_us())
    old.rmctl("switchover", "--to", new.name, timeout_s=90)
    trial.failover()
    wait_for("HAProxy to follow", lambda: leads_to(5000, new) and leads_to(5001, old), SHOWN_S)


@scenario(root=True, fresh=True, program="prometheus", **HTTP)
def https_prometheus(trial):
    """the example for Prometheus verifies the certificates, and collects the metrics with the token"""
    port = Port(trial.cluster)
    port.secure()
    server = Prometheus(trial.cluster, port.uncomment(example("prometheus.yml")))
    wait_for("the metrics of all nodes", lambda: server.values("sum(raftmgr_cluster_writable)") == ["3"], 2 * SHOWN_S)
    server.process.terminate()


@scenario(root=True, fresh=True, program="chromedriver", **HTTP)
def https_page(trial):
    """a browser logs in over TLS, and the status page keeps refreshing itself"""
    Port(trial.cluster).secure()
    browser = Browser(trial.cluster.place, "--ignore-certificate-errors")
    try:
        browser.open(f"https://anybody:{PASSWORD}@{trial.primary.host.address}:{PORT}/ui")
        expect(browser.evaluate("return document.title"), "The cluster accepts writes")
        browser.evaluate("window.first = document.querySelector('main')")
        wait_for("the page to refresh", lambda: browser.evaluate("return !window.first.isConnected"), SHOWN_S)
        expect(browser.evaluate("return document.querySelector('main').innerHTML"), 'href="https://')
    finally:
        browser.close()


@scenario(durability=None, root=True, bare="its nodes join with different settings")
def http_login_on_founder(stage, _note):
    """a node that joins without the login hides the status, but load balancers find it as the primary, also after a restart"""
    cluster = stage.new_cluster(2, 1)
    port, (first, second, _) = Port(cluster), cluster.nodes
    port.write(first.host, "http.password", PASSWORD + "\n")
    first.configure(http_password_file=first.host.path("http.password"))
    cluster.found()
    first.rmctl("config", "set", "http_listen", str(PORT))
    named_problems.wait(first, "http_unprotected", second, quotes=["refuses all logins"])

    def answers(wanted, path):
        wait_for(f"{wanted} for {path}", lambda: port.code(second, path, scheme="http") == wanted, SHOWN_S + 20, 0.3)

    answers(200, "/replica")
    port.answers(401, second, "/status", scheme="http")
    first.host.kill()
    cluster.wait_primary(first, 60)
    answers(200, "/primary")
    second.stop_daemon()
    second.start_daemon()
    answers(200, "/primary")
    port.answers(401, second, "/status", scheme="http")
    second.configure(http_password_file="")
    second.daemon.send_signal(signal.SIGHUP)
    answers(200, "/status")


@scenario(root=True, **HTTP)
def failover_readiness(trial):
    """/failover-readiness passes on a witness, and fails on a streaming standby while it could not take over"""
    port, standby, witness = Port(trial.cluster), trial.standbys[0], trial.cluster.witnesses[0]

    def wait(wanted, *nodes):
        wait_for(f"status {wanted}",
                 lambda: {port.code(node, "/failover-readiness", scheme="http") for node in nodes} == {wanted}, SHOWN_S)
    wait(200, *trial.cluster.nodes)
    witness.stop_daemon()
    wait(503, standby)
    wait(200, trial.primary)
    port.answers(200, standby, "/readiness?lag=1GB", scheme="http")
    witness.start_daemon()
    wait(200, *trial.cluster.nodes)
