"""Installs the chart and disturbs its pods while a client writes. Start it with `run`.

After each case, and without a repair by rmctl, all pods must be ready, report one more failure as
survivable, and have every acknowledged row.
"""

import base64
import json
import os
import re
import sys
import time

from checks import expect
from kube_cluster import HERE, NODES, add_volume, create, get, ip, kubectl, reach_services_by, start, start_cluster
from shell import Failure, run, wait_for, write_file

CHART = os.path.join(HERE, "..", "..", "packaging", "helm")
NAME = "db-raftmgr"
PODS = [f"{NAME}-{number}" for number in range(3)]
IMAGE = "--set=image.repository=localhost/raftmgr,image.tag=latest,image.pullPolicy=Never"
SETTLE_S = 300
# psql prints a row only after its commit was acknowledged.
WRITER = "INSERT INTO written VALUES (gen_random_uuid()) RETURNING id, extract(epoch FROM now()) \\watch 0.05\n"


def helm(*words):
    """Returns the output of Helm."""
    return run(["helm", *words], timeout_s=3 * SETTLE_S).stdout


def secret(key):
    """Returns a value of the chart's Secret."""
    return base64.b64decode(get("secret", NAME)["data"][key]).decode()


def dsn(service):
    """Returns the application's connection string for the Service "write" or "read"."""
    return (f"host={get('service', f'{NAME}-{service}')['spec']['clusterIP']} user=app password={secret('password')} "
            "connect_timeout=2 tcp_user_timeout=3000 keepalives_idle=2 keepalives_interval=1")


def sql(pod, query):
    """Runs a query as the superuser inside a pod."""
    return kubectl("exec", pod, "--", "psql", "-XAtq", "-d", "app", "-c", query).strip()


def status(pod):
    """Returns the status as this pod sees it."""
    return json.loads(kubectl("exec", pod, "--", "rmctl", "status", "--json"))


def primary():
    """Returns the name of the primary's pod."""
    return status(PODS[0])["primary"]["node_name"]


def acknowledged():
    """Returns the id and the time of each row that the writer has committed."""
    with open("writer.log", encoding="utf-8") as file:
        return [(key, float(moment)) for key, moment in re.findall(r"^([-0-9a-f]{36})\|([\d.]+)\n", file.read(), re.MULTILINE)]


def wait_writes():
    """Waits for further commits."""
    before = len(acknowledged())
    wait_for("the writer to commit", lambda: len(acknowledged()) > before + 20, SETTLE_S, 1)


def is_settled():
    """Returns whether all pods are ready, and each regards one more failure as survivable."""
    return kubectl("get", "pods", *PODS).split().count("1/1") == len(PODS) and \
        all((status(pod)["survivable"] or {}).get("one_more_failure") for pod in PODS)


def check_outcome():
    """Checks what must hold after every case."""
    wait_for("one more failure to be survivable", is_settled, SETTLE_S, 3)
    wait_writes()
    wanted = {key for key, _ in acknowledged()}
    for pod in PODS:
        wait_for(f"all acknowledged rows on {pod}", lambda pod=pod: wanted <= set(sql(pod, "TABLE written").split()), 30, 1)
    reader = ["psql", "-XAt", f"host={NAME}-read user=app password={secret('password')}", "-c", "SELECT pg_is_in_recovery()"]
    wait_for("reads from a standby", lambda: kubectl("exec", PODS[0], "--", *reader) == "t\n", SETTLE_S, 2)


def install():
    """Installs the chart with its defaults, and starts the writer. install.log keeps the output for the manual."""
    output = helm("install", "db", CHART, IMAGE, "--wait")
    wait_for("the Service", lambda: run(["psql", "-X", dsn("write"), "-c", "CREATE TABLE written (id uuid)"]), SETTLE_S, 2)
    write_file("writer.sql", WRITER)
    write_file("writer.dsn", dsn("write"))
    start("writer", "sh", "-c", 'for _ in $(seq 5000); do psql -XAtq "$(cat writer.dsn)" -f writer.sql; sleep 0.3; done')
    write_file("install.log", output + kubectl("get", "pods") + kubectl("exec", PODS[0], "--", "rmctl", "status"))
    pods = get("pods", *PODS)["items"]
    if len({pod["spec"]["nodeName"] for pod in pods}) != len(PODS):
        raise Failure("two database pods share a node")
    url = f"http://{pods[0]['status']['podIP']}:8008/metrics"
    expect(run(["curl", "-si", url]).stdout, "401 Unauthorized")
    expect(run(["curl", "-s", "--oauth2-bearer", secret("http-password"), url]).stdout, "raftmgr_failure_timeout_seconds")


def delete_primary():
    """Deletes the primary's pod gracefully, which must cause a switchover."""
    kubectl("delete", "pod", primary())
    wait_for("the pod to return", is_settled, SETTLE_S, 3)
    expect(json.dumps(status(PODS[0])["history"]), "switchover")


def force_primary():
    """Deletes the primary's pod by force. Its successor starts on the same volume without waiting for its end."""
    kubectl("delete", "pod", primary(), "--force", "--grace-period=0")


def upgrade():
    """Rolls out a new image tag, new parameters and an archive."""
    archive = add_volume([f"node-{number}" for number in NODES], "shared", "ReadWriteMany")
    create("PersistentVolumeClaim", "archive",
           spec={"accessModes": ["ReadWriteMany"], "storageClassName": "shared", "resources": {"requests": {"storage": "1Gi"}}})
    before = get("secret", NAME)["data"]
    helm("upgrade", "db", CHART, "--reuse-values", "-f", os.path.join(HERE, "upgrade-values.yaml"), "--wait", "--timeout=10m")
    if get("secret", NAME)["data"] != before:
        raise Failure("the upgrade has changed the Secret")
    for pod in PODS:
        expect(sql(pod, "SELECT current_setting('max_connections'), current_setting('test.text')"), "150|it's a \\")
    segment = sql(primary(), "SELECT pg_walfile_name(pg_switch_wal() - 1)")
    wait_for("the archive", lambda: segment in os.listdir(archive), SETTLE_S, 1)


def replace_volumes(*pods):
    """Deletes pods with their claims, and offers empty volumes."""
    for pod in pods:
        add_volume([get("pod", pod)["spec"]["nodeName"]])
        kubectl("delete", "pvc", f"data-{pod}", "--wait=false")
    kubectl("delete", "pod", *pods, "--grace-period=1")


def lose_volume():
    """The pod that has created the cluster loses its volume as the primary. It must clone, and not create another cluster."""
    if primary() != PODS[0]:
        kubectl("exec", PODS[0], "--", "rmctl", "switchover", "--to", PODS[0])
        check_outcome()
    before = get("pvc", f"data-{PODS[0]}")["spec"]["volumeName"]
    replace_volumes(PODS[0])
    wait_for("a new volume", lambda: get("pvc", f"data-{PODS[0]}")["spec"].get("volumeName", before) != before, SETTLE_S, 2)


def restart_all():
    """All database pods restart at once with new addresses, which the running proxies must find."""
    def addresses():
        return {pod["status"]["podIP"] for pod in get("pods", *PODS)["items"]}
    before = addresses()
    kubectl("delete", "pod", *PODS)
    wait_for("the pods to return", is_settled, SETTLE_S, 3)
    if before & addresses():
        raise Failure("a pod has kept its address")


def cut_node():
    """The primary's node loses its network. Writes resume without it, and the budget then refuses an eviction."""
    old = primary()
    node = get("pod", old)["spec"]["nodeName"]
    reach_services_by(2 if node == "node-1" else 1)
    wait_writes()
    ip(f"link set {node} down")
    wait_writes()
    # The lost pod counts as ready until Kubernetes gives up on its node. Then only the new primary is ready.
    wait_for("Kubernetes to notice", lambda: get("pdb", f"{NAME}-database")["status"]["currentHealthy"] == 1, SETTLE_S, 2)
    for pod in set(PODS) - {old}:
        eviction = json.dumps({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}})
        expect(run(["kubectl", "create", f"--raw=/api/v1/namespaces/default/pods/{pod}/eviction", "-f", "-"], check=False,
                   input=eviction).stderr, "disruption budget")
    ip(f"link set {node} up")


def reinstall():
    """An uninstallation keeps the volumes and the Secret, and a new installation continues with them."""
    write_file("values.yaml", helm("get", "values", "db", "-o", "yaml"))
    helm("uninstall", "db", "--wait", "--cascade=foreground")
    helm("install", "db", CHART, "-f", "values.yaml", "--set=createCluster=false", "--wait")
    write_file("writer.dsn", dsn("write"))


def lose_all_volumes():
    """With createCluster=false, three empty volumes result in no database. This case must be the last."""
    helm("upgrade", "db", CHART, "--reuse-values", "--set=createCluster=false", "--wait", "--timeout=10m")
    replace_volumes(*PODS)
    for pod, text in zip(PODS, ("RAFTMGR_CREATE_CLUSTER is no", "waiting for the primary", "waiting for the primary")):
        wait_for(f"{pod} to wait", lambda pod=pod, text=text: text in kubectl("logs", pod), SETTLE_S, 2)
    kubectl("exec", PODS[0], "--", "test", "!", "-e", "/bitnami/postgresql/founds")
    kubectl("delete", "secret", NAME)
    expect(run(["helm", "upgrade", "db", CHART, "--reuse-values"], check=False).stderr, "its Secret does not")


CASES = (delete_primary, force_primary, lose_volume, upgrade, restart_all, cut_node, reinstall, lose_all_volumes)


def main():
    """Runs the named cases, or all, and stops at the first failure."""
    known = {case.__name__: case for case in CASES}
    if not set(sys.argv[1:]) <= set(known):
        sys.exit(f"kube: the cases are {', '.join(known)}")
    cases = [install, *(known[name] for name in sys.argv[1:] or known)]
    start_cluster()
    for passed, case in enumerate(cases):
        begun = time.time()
        try:
            case()
            if case is not lose_all_volumes:
                check_outcome()
        except Failure as failure:
            print(kubectl("get", "pods", "-o", "wide"))
            print(*(kubectl("exec", pod, "--", "rmctl", "status", check=False) for pod in PODS))
            sys.exit(f"FAIL {case.__name__}: {failure}\nThe logs are in {os.getcwd()}.\n{passed} passed, 1 failed")
        moments = [moment for _, moment in acknowledged()]
        pause = max((later - earlier for earlier, later in zip(moments, moments[1:]) if later > begun), default=0)
        print(f"ok {case.__name__}: {time.time() - begun:.0f} s, {len(moments)} rows acknowledged, longest pause {pause:.1f} s")
    print(f"{len(cases)} passed, 0 failed")


if __name__ == "__main__":
    main()
