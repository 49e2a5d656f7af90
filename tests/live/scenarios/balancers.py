"""HTTP health checks: what a load balancer is told during a failover, while other clients do what they can."""

import json
import os
import shutil
import signal
import time

from schema import mistakes
from shell import Failure, now_us, run, wait_for
from trial import scenario

PORT = 8008
CLIENTS = os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "http_clients.py")
FLOOD_S = 8         # longer than a slow client may stay
ANSWERS_S = 10
FLOOD_ADDRESSES = [f"10.79.0.{number}" for number in range(210, 215)]  # together they may take every place of a node
DESCRIPTORS_MAX = 200


class Clients:
    """http_clients.py on a host of its own."""

    def __init__(self, cluster, role):
        self.place = cluster.place
        self.host = cluster.place.host(role)
        for address in FLOOD_ADDRESSES if role == "flood" else []:
            self.host.inside(["ip", "address", "add", f"{address}/24", "dev", "eth0"])
        shutil.copy(CLIENTS, self.host.directory)
        addresses = [node.host.address for node in cluster.data_nodes]
        self.process = self.host.start(["/usr/bin/python3", "-B", self.host.path("http_clients.py"), role, str(PORT),
                                        *addresses], "record")

    def rows(self):
        """(sent_us, answered_us, address, code), in the order of the answers."""
        with open(self.host.path("record"), encoding="ascii") as file:
            lines = [line.split() for line in file if line.endswith("\n")]
        return sorted(((int(sent), int(answered), address, int(code)) for sent, answered, address, code in lines),
                      key=lambda row: row[1])

    def yes_from(self, node, since_us):
        """Whether this node has said that it is the primary, to a question after this moment."""
        return any(row[0] > since_us and row[2:] == (node.host.address, 200) for row in self.rows())

    def stop(self):
        if self.process.poll() is None:
            self.process.send_signal(signal.SIGKILL)
            self.process.wait()
        self.place.remove(self.host)


def hold_one_primary(rows):
    """Once a node has said yes, no other says yes to a question that was asked later, unless it is a new primary."""
    reigns = []
    for sent_us, answered_us, address, code in rows:
        if code != 200:
            continue
        if any(address == earlier and sent_us > since_us for earlier, since_us in reigns[:-1]):
            raise Failure(f"two nodes say that they are the primary: {address} after {reigns}")
        if not reigns or reigns[-1][0] != address:
            reigns.append((address, answered_us))
    return len(reigns)


def curl(cluster, node, *words):
    """What curl prints, called on the host of the clients."""
    return run(["nsenter", f"--net=/run/netns/{cluster.client.namespace}", "curl", "-s", "-m", "5", *words[:-1],
                f"http://{node.host.address}:{PORT}{words[-1]}"], check=False).stdout


def check_answers(trial):
    """Each kind of request once."""
    code = ("-o", "/dev/null", "-w", "%{http_code}")
    standby = trial.standbys[0]
    witness = trial.cluster.witnesses[0]
    for node, words, wanted in (
            (trial.primary, ("/",), "200"), (trial.primary, ("/replica",), "503"),
            (trial.primary, ("-X", "OPTIONS", "/primary"), "200"), (trial.primary, ("-I", "/leader"), "200"), (standby, ("-I", "/status"), "200"),
            (trial.primary, ("-d", "x=1", "/primary"), "405"), (trial.primary, ("/none",), "404"),
            (standby, ("/primary",), "503"), (standby, ("/replica?lag=1MB",), "200"), (standby, ("/readiness",), "200"),
            (standby, ("/replica?replication_state=&tag_x=&tag_y&lag=",), "200"), (standby, ("/replica?tag_x=1",), "503"),
            (witness, ("/primary",), "503"), (witness, ("/health",), "503"), (witness, ("/liveness",), "200")):
        found = curl(trial.cluster, node, *code, *words)
        if found != wanted:
            raise Failure(f"{node.name} answers {found} to {words}, not {wanted}")
    if "\npatroni_primary{" not in curl(trial.cluster, trial.primary, "/metrics"):
        raise Failure("/metrics has no metrics")
    if curl(trial.cluster, trial.primary, "-X", "OPTIONS", "/status"):
        raise Failure("OPTIONS is answered with a text")
    if json.loads(curl(trial.cluster, standby, "/primary"))["role"] != "replica":
        raise Failure("a health check has not the text of /patroni")
    status = json.loads(curl(trial.cluster, standby, "/status"))
    if status["primary"]["node_id"] != trial.primary.number or status.keys() != standby.status().keys():
        raise Failure(f"/status is not the status: {status}")


def check_documents(trial):
    """What each node answers as JSON fits the published schemas, and names the primary."""
    for node in trial.cluster.nodes:
        found = {name: json.loads(curl(trial.cluster, node, f"/{name}")) for name in ("status", "cluster", "history")}
        wrong = [f"/{name}: {mistake}" for name, value in found.items() for mistake in mistakes(name, value)]
        if wrong:
            raise Failure(f"{node.name} answers with mistakes: {wrong}")
        leaders = [row["name"] for row in found["cluster"]["members"] if row["role"] == "leader"]
        if leaders != [trial.primary.name]:
            raise Failure(f"{node.name}'s /cluster has the leaders {leaders}, not {trial.primary.name}")


def count_descriptors(node):
    return len(os.listdir(f"/proc/{node.daemon.pid}/fd"))


@scenario(root=True, http_listen=f"0.0.0.0:{PORT}")
def http_checks(trial):
    """over a failover, never two nodes answer 200 to /primary; slow clients, garbage and a flood cost no lease"""
    check_answers(trial)
    check_documents(trial)
    balancer = Clients(trial.cluster, "balancer")
    flood = None
    try:
        wait_for("the balancer to find the primary", lambda: balancer.yes_from(trial.primary, 0), ANSWERS_S)
        flood = Clients(trial.cluster, "flood")
        begun_us = trial.fault(now_us())
        trial.silence(FLOOD_S)
        trial.no_failover()
        trial.outage_below(500_000)
        descriptors = max(count_descriptors(node) for node in trial.cluster.data_nodes)
        if descriptors > DESCRIPTORS_MAX:
            raise Failure(f"a daemon has {descriptors} descriptors open")
        answers = [row for row in balancer.rows() if row[0] > begun_us and row[2] == trial.primary.host.address]
        good = sum(row[3] == 200 for row in answers)
        trial.note(f"{good} of {len(answers)} answers during the flood, {descriptors} descriptors")
        if good < len(answers) * 0.9:
            raise Failure(f"only {good} of {len(answers)} questions were answered during the flood")
        trial.fault(trial.primary.host.cut([node.host for node in trial.cluster.others(trial.primary)]))
        new = trial.failover()
        wait_for("the balancer to find the new primary", lambda: balancer.yes_from(new, trial.fault_us), ANSWERS_S)
        time.sleep(1)
        if hold_one_primary(balancer.rows()) != 2:
            raise Failure("the balancer has not seen two primaries one after the other")
        history = json.loads(curl(trial.cluster, new, "/history"))
        if not history or history[-1][4] != new.name:
            raise Failure(f"/history does not end with the new primary: {history}")
    finally:
        balancer.stop()
        if flood:
            flood.stop()
