"""A Kubernetes cluster of three nodes, in the empty network namespace and the working directory that `run` has prepared.

Nodes have addresses in 10.80.0.0/24, pods in 10.81.NODE.0/24 and Services in 10.82.0.0/24. Nothing has a default route.
All programs end with the test, which is the first process of their PID namespace.
"""

import json
import os
import secrets
import subprocess
import tempfile

from shell import run, wait_for, write_file

HERE = os.path.dirname(os.path.abspath(__file__))
CONTROL = "10.80.0.1"
SERVICES = "10.82.0.0/24"
NODES = 3
NODES_MAX = 9
START_S = 300
# As with kubeadm's defaults, an answer may be 30 s old.
COREFILE = """.:53 {
    errors
    kubernetes cluster.local in-addr.arpa {
        kubeconfig kubeconfig test
        ttl 30
    }
    cache 30
}
"""
running_nodes = {}


def start(log, *argv):
    """Starts a program in the background."""
    with open(f"{log}.log", "ab") as file:
        return subprocess.Popen(argv, stdin=subprocess.DEVNULL, stdout=file, stderr=file)


def ip(words):
    """Runs ip(8)."""
    run(["ip", *words.split()])


def kubectl(*words, **options):
    """Returns the output of kubectl."""
    return run(["kubectl", *words], timeout_s=START_S, **options).stdout


def get(*words):
    """Returns an object, or a list of objects, from the API."""
    return json.loads(kubectl("get", "-o", "json", *words))


def create(kind, name, version="v1", **fields):
    """Creates an object."""
    kubectl("create", "-f", "-", input=json.dumps({"apiVersion": version, "kind": kind, "metadata": {"name": name}, **fields}))


def add_volume(nodes, storage_class="local", mode="ReadWriteOnce"):
    """Offers an empty volume on the nodes with these names, and returns its directory. Unlike hostPath, it obeys fsGroup."""
    directory = tempfile.mkdtemp(prefix="volume-", dir=os.getcwd())
    term = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": nodes}]}
    create("PersistentVolume", f"volume-{secrets.token_hex(4)}",
           spec={"capacity": {"storage": "8Gi"}, "accessModes": [mode], "storageClassName": storage_class,
                 "local": {"path": directory}, "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}})
    return directory


def reach_services_without(node=None):
    """Sends the test's own connections to Services through a running node other than this one."""
    number = min(set(running_nodes) - {node}).removeprefix("node-")
    ip(f"route replace {SERVICES} via 10.80.0.1{number}")


def make_network():
    """Makes the bridge for the nodes, and lets the test resolve names as a pod does."""
    run(["mount", "-t", "tmpfs", "tmpfs", "/run"])
    for words in ("link set lo up", "link add switch address 02:00:00:00:00:01 up type bridge",
                  f"address add {CONTROL}/24 dev switch"):
        ip(words)
    write_file("resolv.conf", f"nameserver {CONTROL}\nsearch svc.cluster.local\noptions ndots:5\n")
    target = os.path.realpath("/etc/resolv.conf")
    if target.startswith("/run/"):  # the target of systemd's link is missing in the test's own /run
        os.makedirs(os.path.dirname(target), exist_ok=True)
        write_file(target, "")
    run(["mount", "--bind", "resolv.conf", target])


def add_node():
    """Starts a node with its own network namespace, and returns its name."""
    number = len(os.listdir("/run/netns")) + 1 if os.path.exists("/run/netns") else 1
    name = f"node-{number}"
    ip(f"netns add {name}")
    ip(f"link add {name} up master switch type veth peer name eth0 netns {name}")
    ip(f"route add 10.81.{number}.0/24 via 10.80.0.1{number}")
    routes = [f"route add 10.81.{other}.0/24 via 10.80.0.1{other}" for other in range(1, NODES_MAX + 1) if other != number]
    for words in ("link set lo up", "link set eth0 up", f"address add 10.80.0.1{number}/24 dev eth0",
                  f"route add {SERVICES} dev eth0", *routes):
        ip(f"-n {name} {words}")
    running_nodes[name] = start(name, "nsenter", f"--net=/run/netns/{name}", os.path.join(HERE, "node"), str(number))
    return name


def wait_for_nodes():
    """Waits until each running node is ready."""
    wait_for("the nodes", lambda: kubectl("get", "nodes", *running_nodes).count(" Ready ") == len(running_nodes), START_S, 3)


def power_off(node):
    """Ends a node for good, without a last packet."""
    ip(f"link set {node} down")
    process = running_nodes.pop(node)
    process.kill()
    process.wait()


def start_control_plane():
    """Starts etcd, the API server, the controllers, the scheduler and the DNS server."""
    token = secrets.token_hex(16)
    write_file("tokens", f"{token},admin,admin,system:masters\n", 0o600)
    run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=test",
         "-addext", f"subjectAltName=IP:{CONTROL}", "-keyout", "api.key", "-out", "api.crt"])
    kubectl("config", "set-cluster", "test", f"--server=https://{CONTROL}:6443", "--certificate-authority=api.crt",
            "--embed-certs")
    kubectl("config", "set-credentials", "admin", f"--token={token}")
    kubectl("config", "set-context", "test", "--cluster=test", "--user=admin")
    kubectl("config", "use-context", "test")
    start("etcd", "etcd", "--data-dir=etcd", "--unsafe-no-fsync")
    start("kube-apiserver", "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", f"--bind-address={CONTROL}",
          f"--advertise-address={CONTROL}", f"--service-cluster-ip-range={SERVICES}", "--token-auth-file=tokens",
          "--authorization-mode=RBAC", "--tls-cert-file=api.crt", "--tls-private-key-file=api.key",
          "--watch-cache=false",  # the cache needs etcd 3.4.31 or later
          "--service-account-key-file=api.key", "--service-account-signing-key-file=api.key",
          f"--service-account-issuer=https://{CONTROL}:6443", "--kubelet-preferred-address-types=InternalIP")
    wait_for("the API server", lambda: kubectl("get", "--raw=/readyz"), START_S, 1)
    common = ("--kubeconfig=kubeconfig", "--leader-elect=false", "--secure-port=0")
    start("kube-controller-manager", "kube-controller-manager", *common, "--cloud-provider=", "--flex-volume-plugin-dir=plugins")
    start("kube-scheduler", "kube-scheduler", *common)
    write_file("Corefile", COREFILE)
    start("coredns", "coredns")


def start_cluster():
    """Returns when all nodes are ready. The namespace admits only "restricted" pods."""
    make_network()
    start_control_plane()
    for _ in range(NODES):
        add_node()
    reach_services_without()
    create("StorageClass", "local", "storage.k8s.io/v1", provisioner="kubernetes.io/no-provisioner",
           volumeBindingMode="WaitForFirstConsumer")
    kubectl("annotate", "storageclass", "local", "storageclass.kubernetes.io/is-default-class=true")
    kubectl("label", "namespace", "default", "pod-security.kubernetes.io/enforce=restricted")
    wait_for_nodes()
