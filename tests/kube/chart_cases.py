"""Installs the chart and disturbs its pods while a client writes. Start it with `run`.

After each case, and with no other repair than the manual's commands, all pods must be ready, report one more failure as
survivable, and have every acknowledged row.
"""

import json
import os
import sys
import time

from checks import expect, hold
from kube_cluster import (HERE, NODES_MAX, add_node, add_volume, create, get, ip, kubectl, power_off, reach_services_without,
                          running_nodes, start, start_cluster, wait_for_nodes)
from manual import THIS_TREE, follow, unfollowed
from release import (CHART, EARLIER_TREE, NAME, PODS, SETTLE_S, TREE, acknowledged, check_outcome, helm, install_from,
                     make_primary, node_of, note, primary, proxies, query, secret, sql, status, upgrade_with, wait_settled,
                     wait_writes)
from shell import Failure, run, stays, wait_for, write_file

WAIT = ("--wait", "--timeout=10m")
SESSIONS = 8
SESSIONS_END_S = 30
MIN_READY_S = 35


def install():
    """Installs the chart with its defaults. install.log keeps the output for the manual."""
    write_file("install.log", install_from(TREE))
    url = f"http://{get('pod', PODS[0])['status']['podIP']}:8008/metrics"
    expect(run(["curl", "-si", url]).stdout, "401 Unauthorized")
    expect(run(["curl", "-s", "--oauth2-bearer", secret("http-password"), url]).stdout, "raftmgr_failure_timeout_seconds")


def upgrade_release():
    """Installs the earlier release, and upgrades its chart and its image."""
    install_from(EARLIER_TREE)
    check_outcome()
    before = get("secret", NAME)["data"]
    upgrade_with("--set=image.repository=localhost/raftmgr", *WAIT)
    hold("the upgrade keeps the Secret", get("secret", NAME)["data"] == before)
    for pod in PODS:
        kubectl("exec", pod, "--", "test", "-x", "/usr/lib/raftmgr/raftmgr-container")  # only the new image has it


def delete_primary():
    """Deletes the primary's pod gracefully, which must cause a switchover."""
    kubectl("delete", "pod", primary())
    wait_settled()
    expect(json.dumps(status(PODS[0])["history"]), "switchover")


def force_primary():
    """Deletes the primary's pod by force. Its successor starts on the same volume without waiting for its end."""
    kubectl("delete", "pod", primary(), "--force", "--grace-period=0")


def upgrade():
    """Rolls out a new image tag, new parameters, an archive, TLS and rules for pg_hba.conf."""
    # The pods keep the archive, so the nodes that later cases add need it too.
    archive = add_volume([f"node-{number}" for number in range(1, NODES_MAX + 1)], "shared", "ReadWriteMany")
    create("PersistentVolumeClaim", "archive",
           spec={"accessModes": ["ReadWriteMany"], "storageClassName": "shared", "resources": {"requests": {"storage": "1Gi"}}})
    run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=db", "-keyout", "db.key", "-out", "db.crt",
         "-addext", f"subjectAltName=DNS:{NAME}-write.default"])
    kubectl("create", "secret", "tls", "db-tls", "--cert=db.crt", "--key=db.key")
    before = get("secret", NAME)["data"]
    upgrade_with("-f", os.path.join(HERE, "upgrade-values.yaml"), *WAIT)
    hold("the upgrade keeps the Secret", get("secret", NAME)["data"] == before)
    for pod in PODS:
        expect(sql(pod, "SELECT current_setting('max_connections'), current_setting('test.text')"), "150|it's a \\")
    segment = sql(primary(), "SELECT pg_walfile_name(pg_switch_wal() - 1)")
    wait_for("the archive", lambda: segment in os.listdir(archive), SETTLE_S, 1)
    dsn = note("Writes")
    expect(dsn, "sslmode=require")
    query(f"{dsn} sslmode=verify-full sslrootcert=db.crt", "SELECT 1")
    for options in ("sslmode=disable", "dbname=postgres"):
        expect(query(f"{dsn} {options}", "SELECT 1", check=False).stderr, "pg_hba.conf rejects connection")
    hold("the labels are on the pods", len(get("pods", "-l", "team=shop")["items"]) == len(PODS))


def restart_proxies():
    """A transaction outlasts the replacement of both proxies."""
    old = [pod["metadata"]["name"] for pod in proxies()]
    session = start("transaction", "psql", "-XAtq", note("Writes"), "-c", "SELECT pg_sleep(35)")
    wait_for("the transaction", lambda: sql(primary(), "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'"), 30, 1)
    kubectl("delete", "pod", *old, "--wait=false")
    hold("the transaction commits", session.wait(SETTLE_S) == 0)
    wait_for("the old proxies to end", lambda: not kubectl("get", "pods", *old, "--ignore-not-found"), SETTLE_S, 2)


def uid_of(pod):
    """Returns what tells this pod from its successors."""
    return get("pod", pod)["metadata"]["uid"]


def wait_bypassed(pod):
    """Waits until the pod reports that it runs with its earlier configuration."""
    def is_reported():
        seen = status(pod)
        return any(problem["name"] == "config_error_bypassed" and problem["node_id"] == seen["node"]["node_id"]
                   for problem in seen["named_problems"])
    wait_for(f"{pod} to report the error", is_reported, SETTLE_S, 2)


def bad_parameter():
    """A mistyped parameter stops the update at the first pod. The rollback works although two more things happen meanwhile."""
    make_primary(PODS[0])
    others = [uid_of(pod) for pod in PODS[:2]]
    upgrade_with("--set=postgresql.parameters.work_mme=32MB")
    wait_bypassed(PODS[2])

    def is_stopped():
        return "0/1" in kubectl("get", "pod", PODS[2]) and [uid_of(pod) for pod in PODS[:2]] == others
    wait_for("the first pod to be unready", is_stopped, 15, 1)
    stays("the update's stop at the first pod", is_stopped, MIN_READY_S + 25, 3)
    # A restarted container gets the bad parameter too, but its pod is of the old revision, so Kubernetes never replaces it.
    kubectl("exec", PODS[0], "--", "sh", "-c", "kill -TERM 1")
    wait_bypassed(PODS[0])
    wait_writes()
    replace_volumes(PODS[2])
    wait_for("the new pod to clone", lambda: kubectl("exec", PODS[2], "--", "ls", "/bitnami/postgresql/data/PG_VERSION"),
             SETTLE_S, 3)
    follow(TREE, "return to the previous revision")
    wait_settled()
    for pod in PODS:
        hold(f"{pod} has no error", "config_error" not in json.dumps(status(pod)["named_problems"]))


def replace_volumes(*pods):
    """Deletes pods with their claims, and offers empty volumes."""
    for pod in pods:
        add_volume([node_of(pod)])
        kubectl("delete", "pvc", f"data-{pod}", "--wait=false")
    kubectl("delete", "pod", *pods, "--grace-period=1")


def follow_to_new_volume(phrase, **placeholders):
    """Runs commands of the manual that must give the first pod a new volume."""
    before = get("pvc", f"data-{PODS[0]}")["spec"]["volumeName"]
    follow(TREE, phrase, timeout_s=150, **placeholders)
    wait_for("a new volume", lambda: get("pvc", f"data-{PODS[0]}")["spec"].get("volumeName", before) != before, SETTLE_S, 2)


def lose_volume():
    """The pod that has created the cluster loses its volume as the primary. It must clone, and not create another cluster."""
    make_primary(PODS[0])
    add_volume([node_of(PODS[0])])
    follow_to_new_volume("If a volume is lost")


def restart_all():
    """All database pods restart at once with new addresses, which the running proxies must find."""
    def addresses():
        return {pod["status"]["podIP"] for pod in get("pods", *PODS)["items"]}
    before = addresses()
    kubectl("delete", "pod", *PODS)
    wait_settled()
    hold("each pod has a new address", not before & addresses())


def change_password():
    """A new password of the nodes outlasts a restart of all pods. After the manual's procedure, a new volume joins too."""
    warning = run(["kubectl", "exec", PODS[0], "--", "rmctl", "role", "password"]).stderr
    restart_all()
    check_outcome()
    expect(warning, "a container with a new volume cannot join")
    follow(TREE, "store it in a second one")
    old = f"host={NAME}-write.default user=repmgr password={secret('repmgr-password')}"
    expect(query(old, "SELECT 1", check=False).stderr, "password authentication failed")
    lose_volume()


def repair_secret():
    """The nodes' password changes, but the Secret does not. A pod with a new volume joins after the manual's repair."""
    make_primary(PODS[0])
    kubectl("exec", PODS[0], "--", "rmctl", "role", "password")
    replace_volumes(PODS[2])
    wait_for("the new pod's advice", lambda: "if the nodes' password was changed" in kubectl("logs", PODS[2]), SETTLE_S, 2)
    follow(TREE, "Copy the password from a pod that works")


def open_sessions(through):
    """Returns busy sessions of the application. At least one of them goes through the proxy with this address."""
    dsn, pod = note("Writes"), primary()
    write_file("session.sql", "SELECT 'session' \\watch 0.2\n")
    count = f"SELECT count(*) FROM pg_stat_activity WHERE client_addr = '{through}' AND query LIKE 'SELECT ''session%'"
    sessions = []

    def open_more():
        sessions.append(start("sessions", "psql", "-XAtq", dsn, "-f", "session.sql"))
        return len(sessions) >= SESSIONS and int(sql(pod, count)) > 0
    wait_for("a session through the proxy", open_more, 60, 0.2)
    return sessions


def cut_node():
    """A node with the primary and a proxy loses its network. No session hangs, and the budget then refuses an eviction."""
    proxy = proxies()[0]
    node = proxy["spec"]["nodeName"]
    old = next(pod for pod in PODS if node_of(pod) == node)
    make_primary(old)
    reach_services_without(node)
    wait_writes()
    sessions = open_sessions(proxy["status"]["podIP"])
    ip(f"link set {node} down")
    try:
        wait_for("all sessions to get an error", lambda: all(each.poll() is not None for each in sessions), SESSIONS_END_S, 1)
        wait_writes()
        # The lost pod counts as ready until Kubernetes gives up on its node. Then only the new primary is ready.
        wait_for("Kubernetes to notice", lambda: get("pdb", f"{NAME}-database")["status"]["currentHealthy"] == 1, SETTLE_S, 2)
        for pod in set(PODS) - {old}:
            eviction = json.dumps({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}})
            expect(run(["kubectl", "create", f"--raw=/api/v1/namespaces/default/pods/{pod}/eviction", "-f", "-"], check=False,
                       input=eviction).stderr, "disruption budget")
    finally:
        ip(f"link set {node} up")
        for session in sessions:
            session.kill()
            session.wait()


def drain():
    """Drains the primary's node. Writes continue until it is back."""
    pod = primary()
    node = node_of(pod)
    follow(TREE, "Then drain the node", NODE=node)
    wait_writes()
    wait_for("the pod to wait for its node", lambda: get("pod", pod)["status"]["phase"] == "Pending", SETTLE_S, 2)
    follow(TREE, "end the maintenance", NODE=node)


def offer_spare_node():
    """Offers a volume on a node without a database pod, and starts such a node if there is none."""
    spare = set(running_nodes) - {node_of(pod) for pod in PODS} or {add_node()}
    wait_for_nodes()
    add_volume(list(spare))


def scale():
    """Somebody adds a fourth pod, and undoes that by the manual. Helm must accept the StatefulSet again."""
    offer_spare_node()
    kubectl("scale", "statefulset", NAME, "--replicas=4")
    wait_for("a fourth member", lambda: "1/1" in kubectl("get", "pod", f"{NAME}-3"), SETTLE_S, 3)
    follow(TREE, "remove each additional member")
    hold("three members are left", len(status(PODS[0])["members"]) == len(PODS))
    upgrade_with(*WAIT)


def lose_node():
    """The primary's node never returns, and another one takes its place."""
    make_primary(PODS[0])
    node = node_of(PODS[0])
    offer_spare_node()
    reach_services_without(node)
    wait_writes()
    power_off(node)
    wait_for("Kubernetes to notice", lambda: "NotReady" in kubectl("get", "node", node), SETTLE_S, 3)
    follow_to_new_volume("will not return", NODE=node)


def reinstall():
    """An uninstallation keeps the volumes and the Secrets, and a new installation continues with them."""
    write_file("values.yaml", helm("get", "values", "db", "-o", "yaml"))
    helm("uninstall", "db", "--wait", "--cascade=foreground")
    helm("install", "db", CHART, "-f", "values.yaml", "--set=createCluster=false", "--wait")


def lose_all_volumes():
    """Right after an installation, three empty volumes result in no database. This case must be the last."""
    install_from(TREE)
    check_outcome()
    replace_volumes(*PODS)
    for pod, text in zip(PODS, ("RAFTMGR_CREATE_CLUSTER is no", "waiting for the primary", "waiting for the primary")):
        wait_for(f"{pod} to wait", lambda pod=pod, text=text: text in kubectl("logs", pod), SETTLE_S, 2)
    upgrade_with("--set=proxy.podAnnotations.later=upgrade")
    hold("an upgrade asks for no cluster", not get("jobs")["items"])
    kubectl("exec", PODS[0], "--", "test", "!", "-e", "/bitnami/postgresql/founds")
    kubectl("delete", "secret", NAME)
    expect(run(["helm", "upgrade", "db", CHART, "--reuse-values"], check=False).stderr, "its Secret does not")


INSTALLING = (upgrade_release, install, lose_all_volumes)
CASES = (upgrade_release, bad_parameter, install, delete_primary, force_primary, lose_volume, change_password, repair_secret,
         restart_proxies, upgrade, restart_all, cut_node, drain, scale, lose_node, reinstall, lose_all_volumes)


def attempt(case):
    """Runs a case, prints its result, and returns whether it has passed. CASE.failed keeps what the pods have said."""
    begun = time.time()
    try:
        case()
        if case is not lose_all_volumes:
            check_outcome()
    except Failure as failure:
        commands = [("get", "pods,pvc,nodes", "-o", "wide"), *(("exec", pod, "--", "rmctl", "status") for pod in PODS),
                    *(("logs", pod, "--tail=100") for pod in PODS)]
        write_file(f"{case.__name__}.failed", "\n".join(kubectl(*words, check=False) for words in commands))
        print(f"FAIL {case.__name__}: {failure}")
        return False
    moments = [moment for _, moment in acknowledged()]
    pause = max((later - earlier for earlier, later in zip(moments, moments[1:]) if later > begun), default=0)
    print(f"ok {case.__name__}: {time.time() - begun:.0f} s, {len(moments)} rows acknowledged, longest pause {pause:.1f} s")
    return True


def main():
    """Runs the named cases, or all. After a failure, the next case gets a new release."""
    known = {case.__name__: case for case in CASES}
    if not set(sys.argv[1:]) <= set(known):
        sys.exit(f"kube: the cases are {', '.join(known)}")
    start_cluster()
    results = [False]
    for case in (known[name] for name in sys.argv[1:] or known):
        if not results[-1] and case not in INSTALLING:
            results.append(attempt(install))
            if not results[-1]:
                break
        results.append(attempt(case))
    del results[0]
    if not sys.argv[1:] and all(results) and TREE == THIS_TREE and unfollowed():
        print(f"FAIL: no case runs these commands of the manual: {unfollowed()}")
        results.append(False)
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    if not all(results):
        sys.exit(f"The logs are in {os.getcwd()}.")


if __name__ == "__main__":
    main()
