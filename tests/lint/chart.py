#!/usr/bin/python3 -B
"""Lints and renders the Helm chart, without a cluster. tests/kube/run tests it with real pods.

With HELM=no it only compares the chart's files with those that they repeat. The gate does that, since Debian has no Helm.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

CHART = "packaging/helm"
IMAGE = "--set=image.repository=raftmgr"
EARLIER_VALUES = "tests/kube/values-0.6.0.yaml"
BALANCER = "--set=service.loadBalancerSourceRanges[0]=192.0.2.0/24"
# These options give the pods DNS names of 119 characters. In the namespace "default", they have one too many.
LONGEST = ["--namespace=stages", "--set=fullnameOverride=" + "x" * 43]
CREATES = "args: [create-cluster]"
# Options, and what the output must contain with them.
RENDERED = (
    ([], ["kind: Secret", "failure_timeout = '5s'", 'RAFTMGR_CREATE_CLUSTER, value: "no"', "requiredDuringScheduling",
          CREATES, "http_password_file = '/etc/raftmgr-secret/http-password'"]),
    (["--set=proxy.maxConnections=1000000,fullnameOverride=db,clusterDomain=x"],
     ["max_sessions = 1000000\n", "nodes = 'db-0.db-pods.default.svc.x db-1.db-pods.default.svc.x db-2."]),
    (["--set=metrics.login=false"], ["http_password_file = ''"]),
    (["-f", "tests/kube/upgrade-values.yaml"],
     ["archive_mode = 'on'", "= '300000000'", "log_checkpoints = 'off'", r"'it''s a \\'", 'RAFTMGR_CREATE_CLUSTER, value: "no"']),
    (["--set=auth.existingSecret=own,antiAffinity=preferred,storage.className=fast,podAnnotations.a=b",
      "--set=extraEnv[0].name=TZ,extraEnv[0].value=UTC"], ['secretName: "own"', 'storageClassName: "fast"', "name: TZ"]),
    (["-f", "tests/kube/upgrade-values.yaml"],
     ['"team": "shop"', '"tier": "proxy"', "example.com/owner: shop", "nodeAffinity: {", 'secretName: "db-tls"',
      r'"hostssl app app all scram-sha-256\nhost all,replication all all reject"']),
    (["--set=service.write.type=LoadBalancer,service.annotations.a=both,service.read.annotations.a=read", BALANCER],
     ['annotations: {"a":"both"}\nspec:\n  type: LoadBalancer\n  loadBalancerSourceRanges: ["192.0.2.0/24"]',
      'annotations: {"a":"read"}\nspec:\n  type: ClusterIP\n  selector']),
    (["--set=service.type=LoadBalancer"], ["type: LoadBalancer\n  selector"]),
    (LONGEST, ["x" * 43 + "-2."]),
)
# Bad values, and a word of the error.
REFUSED = (("createcluster=false", "createcluster"), ("createCluster=no", "boolean"), ("storage.size=much", "size"),
           ("postgresql.parameters.port=5433", "port"), ("image.repository=", "set image.repository"),
           ("fullnameOverride=" + "x" * 53, "too long"),
           ("fullnameOverride=" + "x" * 43, "too long"),
           (BALANCER.removeprefix("--set="), "no effect"), ("service.loadBalancerSourceRanges[0]=everybody", "SourceRanges"),
           ("postgresql.hba[0]=host all all reject", "hba"), ("postgresql.hba[0]=local all all peer map=x", "hba"),
           (r"podLabels.app\.kubernetes\.io/component=x", "podLabels cannot"), ("service.read.port=1", "port"))
# The installed image, its wanted and its running pods, and whether an upgrade is refused.
INSTALLED = (("raftmgr:0.7.0", 3, 3, True), ("registry:5000/raftmgr:0.6.0@sha256:ab", 3, 3, True), ("raftmgr:0.7.0", 0, 1, True),
             ("raftmgr:0.7.0", 0, 0, False), ("raftmgr:0.8.0", 3, 3, False), ("raftmgr:0.10.0", 3, 3, False),
             ("raftmgr:latest", 3, 3, False))


def helm(command, options, wanted, succeeds=True, chart=CHART, unwanted=()):
    """Runs Helm, and checks its exit status and its output."""
    done = subprocess.run(["helm", command, chart, "--kube-version=1.34.0", IMAGE, *options], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, check=False, env={**os.environ, "KUBECONFIG": os.devnull})
    missing = [text for text in wanted if text not in done.stdout]
    missing += [f"no {text}" for text in unwanted if text in done.stdout]
    if missing or (done.returncode == 0) != succeeds:
        sys.exit(f"{done.stdout}\nchart: helm {command} {options}: exit status {done.returncode}, missing {missing}")


def check_installed_images():
    """An upgrade is refused only while pods with an image before 0.8.0 run. The test takes the place of "lookup"."""
    source = Path(CHART, "templates/database.yaml").read_text(encoding="utf-8")
    for image, wanted, running, is_refused in INSTALLED:
        containers = [{"name": "postgresql", "image": image}, {"name": "exporter", "image": "exporter:0.5.0"}]
        found = {"spec": {"replicas": wanted, "template": {"spec": {"containers": containers}}}, "status": {"replicas": running}}
        with tempfile.TemporaryDirectory() as directory:
            chart = shutil.copytree(CHART, f"{directory}/raftmgr")
            Path(chart, "templates/database.yaml").write_text(
                re.sub(r'lookup "apps/v1" .* \$name', f"fromJson `{json.dumps(found)}`", source), encoding="utf-8")
            helm("template", ["--is-upgrade"], ["0.9.0 first" if is_refused else "kind: StatefulSet"], not is_refused, chart)


def find(pattern, path):
    """Returns all matches in a file."""
    return re.findall(pattern, Path(path).read_text(encoding="utf-8"), re.MULTILINE)


def main():
    """Compares the chart with the files that it repeats, and then runs Helm."""
    os.chdir(Path(__file__).resolve().parents[2])
    if find(r"^(?:version|appVersion): (.*)", f"{CHART}/Chart.yaml") != 2 * find(r"^VERSION := (.*)", "Makefile"):
        sys.exit("chart: set version and appVersion in Chart.yaml to the Makefile's VERSION")
    if int(*find(r"\(len \$host\) (\d+)", f"{CHART}/templates/_helpers.tpl")) + 1 != \
            int(*find(r"ADDRESS_HOST_MAX (\d+)", "src/net/address.h")):
        sys.exit("chart: the longest host name in _helpers.tpl must be ADDRESS_HOST_MAX - 1")
    if os.environ.get("HELM") == "no":
        print("chart: its files agree with the Makefile and the source")
        return
    os.environ["PATH"] += os.pathsep + os.path.abspath("build/helm/bin")
    if not shutil.which("helm"):
        print("chart: skipped, helm is missing")
        return
    helm("lint", ["--strict"], [])
    for options, wanted in RENDERED:
        helm("template", options, wanted)
    for option in ("--is-upgrade", "--set=createCluster=false"):
        helm("template", [option], ['RAFTMGR_CREATE_CLUSTER, value: "no"'], unwanted=[CREATES])
    for value, word in REFUSED:
        helm("template", [f"--set={value}"], [word], succeeds=False)
    check_installed_images()
    # "helm upgrade --reuse-values" puts the values of the installed release in the place of values.yaml.
    with tempfile.TemporaryDirectory() as directory:
        reused = shutil.copytree(CHART, f"{directory}/raftmgr")
        shutil.copy(EARLIER_VALUES, f"{reused}/values.yaml")
        for options, wanted in RENDERED:
            helm("template", options, [*wanted, "terminationGracePeriodSeconds: 60"], chart=reused)
    print(f"chart: Helm renders {len(RENDERED)} sets of values, and refuses {len(REFUSED)} bad ones")


if __name__ == "__main__":
    main()
