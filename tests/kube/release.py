"""The release "db" of the chart, with a client that writes to it by the connection string of its notes."""

import base64
import json
import os
import re
import signal
import subprocess

from checks import expect
from kube_cluster import add_volume, get, kubectl, running_nodes
from manual import THIS_TREE, follow
from shell import Failure, run, wait_for, write_file

EARLIER_TREE = os.path.join(os.environ["KUBE_IMAGES"], "earlier")
TREE = EARLIER_TREE if os.environ["KUBE_EARLIER"] else THIS_TREE
CHART = os.path.join(TREE, "packaging", "helm")
NAME = "db-raftmgr"
PODS = [f"{NAME}-{number}" for number in range(3)]
SETTLE_S = 300
# psql prints a row only after its commit was acknowledged.
WRITER = "INSERT INTO written VALUES (gen_random_uuid()) RETURNING id, extract(epoch FROM now()) \\watch 0.05\n"
writers = []


def helm(*words):
    """Returns the output of Helm."""
    return run(["helm", *words], timeout_s=3 * SETTLE_S).stdout


def upgrade_with(*options):
    """Upgrades the release to the tested chart, and keeps its values."""
    return helm("upgrade", "db", CHART, "--reuse-values", *options)


def secret(key):
    """Returns a value of the chart's Secret."""
    return base64.b64decode(get("secret", NAME)["data"][key]).decode()


def note(label):
    """Returns a line of the release's notes, without its label."""
    return re.search(rf"^{label}: +(.*)", helm("get", "notes", "db"), re.MULTILINE).group(1)


def query(dsn, statement, check=True):
    """Runs a statement as the application."""
    return run(["psql", "-XAtq", dsn, "-c", statement], check)


def sql(pod, statement):
    """Runs a statement as the superuser inside a pod."""
    return kubectl("exec", pod, "--", "psql", "-XAtq", "-d", "app", "-c", statement).strip()


def status(pod):
    """Returns the status as this pod sees it, also if it reports a problem."""
    done = run(["kubectl", "exec", pod, "--", "rmctl", "status", "--json"], check=False)
    if not done.stdout:
        raise Failure(f"{pod} has no status: {done.stderr}")
    return json.loads(done.stdout)


def primary():
    """Returns the name of the primary's pod."""
    return status(PODS[0])["primary"]["node_name"]


def make_primary(pod):
    """Switches over to this pod, unless it is the primary."""
    if primary() != pod:
        kubectl("exec", pod, "--", "rmctl", "switchover", "--to", pod)
        check_outcome()


def node_of(pod):
    """Returns the name of the pod's node."""
    return get("pod", pod)["spec"]["nodeName"]


def proxies():
    """Returns the proxies' pods that are not being deleted."""
    pods = get("pods", "-l", "app.kubernetes.io/component=proxy")["items"]
    return [pod for pod in pods if "deletionTimestamp" not in pod["metadata"]]


def acknowledged():
    """Returns the id and the time of each row that the writer has committed."""
    with open("writer.log", encoding="utf-8") as file:
        return [(key, float(moment)) for key, moment in re.findall(r"^([-0-9a-f]{36})\|([\d.]+)\n", file.read(), re.MULTILINE)]


def wait_writes():
    """Waits for further commits."""
    before = len(acknowledged())
    wait_for("the writer to commit", lambda: len(acknowledged()) > before + 20, SETTLE_S, 1)


def is_settled():
    """Returns whether all pods are ready, and each regards one more failure as survivable. A problem raises Failure."""
    return kubectl("get", "pods", *PODS).split().count("1/1") == len(PODS) and \
        all("One more failure: survivable" in kubectl("exec", pod, "--", "rmctl", "status") for pod in PODS)


def wait_settled():
    """Waits until is_settled()."""
    wait_for("all pods to be ready, and one more failure to be survivable", is_settled, SETTLE_S, 3)


def check_outcome():
    """Checks what must hold after every case."""
    wait_settled()
    write_file("writer.dsn", note("Writes"))
    wait_writes()
    wanted = {key for key, _ in acknowledged()}
    for pod in PODS:
        wait_for(f"all acknowledged rows on {pod}", lambda pod=pod: wanted <= set(sql(pod, "TABLE written").split()), 30, 1)
    reads = note("Reads")
    wait_for("reads from a standby", lambda: query(reads, "SELECT pg_is_in_recovery()").stdout == "t\n", SETTLE_S, 2)


def remove():
    """Stops the writer, and removes the release with its volumes and Secrets."""
    while writers:
        writer = writers.pop()
        os.killpg(writer.pid, signal.SIGKILL)
        writer.wait()
    helm("uninstall", "db", "--ignore-not-found")
    kubectl("delete", "pods", "--all", "--force")
    kubectl("delete", "pvc,pv,secrets", "--all")


def install_from(tree):
    """Replaces the release with a new one by the manual of this tree, and starts the writer. Returns the commands' output."""
    remove()
    for node in running_nodes:
        add_volume([node])
    # The manual's repository is REGISTRY/raftmgr, and "tests/kube/node" gives the earlier image that name too.
    output = follow(tree, "No image is published", REGISTRY="localhost/earlier" if tree == EARLIER_TREE else "localhost",
                    TAG="first")
    expect(run(["sh", "-c", note("Status")], check=False).stdout, "accepts writes")
    os.environ["PGPASSWORD"] = run(["sh", "-c", note("Password")]).stdout
    dsn = note("Writes")
    wait_for("the Service", lambda: query(dsn, "CREATE TABLE IF NOT EXISTS written (id uuid)"), SETTLE_S, 2)
    write_file("writer.sql", WRITER)
    write_file("writer.dsn", dsn)
    with open("writer.log", "wb") as log:
        writers.append(subprocess.Popen(["sh", "-c", 'while :; do psql -XAtq "$(cat writer.dsn)" -f writer.sql; sleep 0.3; done'],
                                        stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True))
    if len({node_of(pod) for pod in PODS}) != len(PODS):
        raise Failure("two database pods share a node")
    return output
