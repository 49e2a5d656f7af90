#!/usr/bin/python3 -B
"""Checks docs/examples/monitoring: all metrics exist, and promtool accepts the alerts and the dashboard's queries.

promtool is in Debian's package prometheus. Without it, only the names are checked.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..")
EXAMPLES = os.path.join(ROOT, "docs", "examples", "monitoring")
METRIC = re.compile(r"\b(?:raftmgr|patroni)_[a-z_]+\b")


def read(*path):
    with open(os.path.join(ROOT, *path), encoding="utf-8") as file:
        return file.read()


def queries(dashboard):
    """The queries of all panels, as Prometheus gets them."""
    return [target["expr"].replace("$scope", "c") for panel in dashboard["panels"] for target in panel["targets"]]


def promtool(*words):
    done = subprocess.run(["promtool", *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    if done.returncode:
        sys.exit(f"monitoring: promtool {' '.join(words)}:\n{done.stdout}")


def main():
    dashboard = queries(json.loads(read(EXAMPLES, "grafana-dashboard.json")))
    unknown = set(METRIC.findall(read(EXAMPLES, "alerts.yml") + " ".join(dashboard)))
    unknown -= set(METRIC.findall(read("src", "http", "metrics.c")))
    if unknown:
        sys.exit(f"monitoring: raftmgrd has no metric {', '.join(sorted(unknown))}")
    if not shutil.which("promtool"):
        print("monitoring: skipped, promtool is missing (make deps-all). Only the names of the metrics were checked")
        return
    rules = {"groups": [{"name": "queries", "rules": [{"record": f"panel:{number}", "expr": query}
                                                      for number, query in enumerate(dashboard)]}]}
    with tempfile.NamedTemporaryFile("w", suffix=".yml") as file:  # JSON is YAML
        json.dump(rules, file)
        file.flush()
        promtool("check", "rules", file.name)
    promtool("check", "rules", os.path.join(EXAMPLES, "alerts.yml"))
    promtool("test", "rules", os.path.join(EXAMPLES, "alerts-test.yml"))
    print(f"monitoring: promtool accepts the alerts and {len(dashboard)} queries")


main()
