"""Helpers for scenarios that monitor a cluster."""

import json
import os
import re

from shell import Failure, run, write_file

AGENT = "nobody"
PORT = 8008
EXAMPLES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..", "docs", "examples", "monitoring")


def as_agent(node, *words, timeout_s=30):
    """rmctl as a user that owns nothing of the cluster; returns the CompletedProcess."""
    return run(["setpriv", f"--reuid={AGENT}", "--regid=nogroup", "--clear-groups", "--", node.cluster.program("rmctl"),
                "-f", node.conf, *words], check=False, timeout_s=timeout_s, cwd="/")


def expect(done, status, *texts):
    """Holds that rmctl ended with this exit status, and printed these texts."""
    text = done.stdout + done.stderr
    if done.returncode != status:
        raise Failure(f"{' '.join(done.args)}: exit status {done.returncode}, not {status}: {text}")
    for wanted in texts:
        if wanted not in text:
            raise Failure(f"{' '.join(done.args)}: no '{wanted}' in: {text}")
    return done


def example(name):
    with open(os.path.join(EXAMPLES, name), encoding="utf-8") as file:
        return file.read()


class Prometheus:
    """A server on the clients' host that asks each node once a second."""

    def __init__(self, cluster, text=None):
        self.host = cluster.client
        targets = str([f"{node.host.address}:{PORT}" for node in cluster.nodes])
        config = re.sub(r"(?<=targets: ).*", targets, text or example("prometheus.yml"))
        write_file(self.host.path("prometheus.yml"), config + "global: {scrape_interval: 1s, evaluation_interval: 1s}\n")
        write_file(self.host.path("alerts.yml"), example("alerts.yml"))
        self.process = self.host.start([
            "prometheus", "--config.file=" + self.host.path("prometheus.yml"),
            "--storage.tsdb.path=" + self.host.mkdir("prometheus"), "--web.listen-address=127.0.0.1:9090",
        ], "prometheus.log")

    def values(self, query):
        """What the query gives now, as texts."""
        done = self.host.run(["curl", "-sf", "--data-urlencode", "query=" + query, "http://127.0.0.1:9090/api/v1/query"],
                             check=False)
        answer = json.loads(done.stdout or "{}")  # nothing while it starts
        return [row["value"][1] for row in answer.get("data", {}).get("result", [])]
