"""Each output of status agrees with what clients get, also while raftmgrd cannot log in or a configuration is bypassed."""

import json
import os
import re
import signal

import named_problems
from helpers.claims import IDLE, SHOWN_S, SURVIVABLE, all_say, new_client_commits, resume_load
from helpers.hba import passfile
from helpers.host_faults import CRITICAL, HTTP, OUTAGE, primary_check
from shell import Failure, now_us, stays, wait_for, write_file
from trial import scenario, variant

WATCH_S = 40
PROMISE_S = 15  # so long after the last commit, status may still promise the next one
DENIAL_S = 10   # and so long after commits have resumed, it may still deny them
OPENS_S = 8     # a promise is also true if a commit follows so soon
READY = "/failover-readiness?lag=64MB&config=valid"


def get(node, path, *options):
    return node.cluster.client.run(["curl", "-s", *options, f"http://{node.host.address}:8008{path}"], check=False).stdout


def code(node, path):
    return get(node, path, "-o", os.devnull, "-w", "%{http_code}")


def promises(node):
    """Whether each output of this node promises writes. One that does not know is left out."""
    text = node.status_text()
    nagios = node.rmctl("status", "--nagios", check=False).stdout
    metric = re.search(r"^raftmgr_cluster_writable\S* (\d)", get(node, "/metrics"), re.M)
    said = {"JSON": (node.status() or {}).get("writable"), "metric": metric and metric[1] == "1"}
    for name, shown in (("text", text), ("Nagios", nagios)):
        if found := re.match(r"(?:RAFTMGR \w+: )?the cluster accepts (no )?writes", shown, re.I):
            said[name] = not found[1]
    return {f"{name} on {node.name}": value for name, value in said.items() if value is not None}, text


def check_outlook(node):
    """No output calls a failure survivable without a next primary."""
    text = node.status_text()
    status = json.loads(node.rmctl("status", "--json", check=False).stdout or "{}")
    survives = (status.get("survivable") or {}).get("one_more_failure")
    if (SURVIVABLE in text and "Next primary: no node" in text) or \
            (survives and not any(candidate["rank"] for candidate in status["candidates"])):
        raise Failure(f"{node.name} promises a failover without a next primary: {text}")


def watch(trial, duration_s):
    """Asks all outputs for a while, and compares them with the writer's record. Returns whether it commits in the end."""
    samples = []

    def ask():
        for node in trial.cluster.nodes:
            asked_s = now_us() // 1_000_000
            said, text = promises(node)
            if primary := trial.cluster.primary():
                said[f"/primary on {primary.name}"] = code(primary, "/primary") == "200"
            samples.append((asked_s, now_us() // 1_000_000, said, text))
            check_outlook(node)
        return True
    stays("a consistent outlook", ask, duration_s, 0.5)
    trial.silence(OPENS_S)
    busy = {row.sent_us // 1_000_000 for row in trial.main.acks()}
    for asked_s, answered_s, said, text in samples:
        if any(said.values()) and busy.isdisjoint(range(asked_s - PROMISE_S, answered_s + OPENS_S)):
            raise Failure(f"nothing commits, but writes are promised: {said}: {text}")
        if not all(said.values()) and busy.issuperset(range(asked_s - DENIAL_S, answered_s + 1)):
            raise Failure(f"clients commit, but writes are denied: {said}: {text}")
    return not busy.isdisjoint(range(samples[-1][1], samples[-1][1] + OPENS_S))


def outdate_password(cluster):
    """Changes the role's password. Returns a function that puts a node's former file back, as a container's start does."""
    former = passfile(cluster.data_nodes[0])
    cluster.primary().rmctl("role", "password", timeout_s=2 * SHOWN_S)
    return lambda node: write_file(node.host.path("passfile"), former, 0o600, cluster.place.owner)


def repair_password(trial):
    named_problems.follow(trial.cluster.nodes[-1], "password_refused")
    trial.cluster.wait_settled()
    new_client_commits(trial.cluster.primary())
    all_say(trial.cluster.nodes, "The cluster accepts writes", SURVIVABLE)


@variant("outdated_password_slow_logins", "and refusals take 2 s, so a WAL receiver nearly always runs", given={"delay_s": 2})
@scenario(durability=("quorum", "strict"), data=3, witnesses=0, fresh=True, root=True, bare=OUTAGE, **HTTP)
def outdated_password(trial, delay_s=0):
    """all hosts restart with an outdated password: every verdict is true, and the command of status repairs the cluster"""
    cluster = trial.cluster
    restore = outdate_password(cluster)
    trial.check_records()
    trial.begin_load(pinned=False, limit_ms=200 + 2000 * delay_s)
    trial.writes_again()
    for node in cluster.nodes:
        trial.fault(node.host.kill())
    for node in cluster.nodes:
        restore(node)
        node.write_local_conf(f"pre_auth_delay = {delay_s}\n")
        node.boot()
    commits = watch(trial, WATCH_S)
    trial.note("clients commit" if commits else "no client commits")
    for node in cluster.nodes:
        all_say([node], "NOT SURVIVABLE", "Next primary: no node")
        nagios, plain = (node.rmctl("status", *option, check=False).returncode for option in (["--nagios"], []))
        if plain == 0 or (nagios == CRITICAL) == commits or \
                not re.search(r"^raftmgr_survives_one_more_failure\S* 0", get(node, "/metrics"), re.M):
            raise Failure(f"{node.name} exits with {plain}, and for Nagios with {nagios}: {node.status_text()}")
    repair_password(trial)
    for node in cluster.nodes:
        node.write_local_conf()
        node.sql("SELECT pg_reload_conf()")


@variant("outdated_password_idle", "and no client writes", given={"idle": True}, bare=IDLE)
@scenario(durability=("strict",), data=3, witnesses=0, fresh=True, root=True, bare="it replaces the password files", **HTTP)
def outdated_password_streams_go_on(trial, idle=False):
    """only the daemons restart with an outdated password: the streams go on, so no output denies writes"""
    cluster = trial.cluster
    restore = outdate_password(cluster)
    if idle:
        trial.load.stop()
    for node in cluster.nodes:
        node.stop_daemon()
        restore(node)
        node.start_daemon()
        named_problems.wait(node, "password_refused", node)
    all_say(cluster.nodes, "The cluster accepts writes")

    def promised():
        for node in cluster.nodes:
            said, text = promises(node)
            if not all(said.values()) or "Next primary: no node" in text or primary_check(trial.primary) != "200":
                raise Failure(f"{said}: {text}")
        return True
    stays("the promise of writes", promised, WATCH_S / 2, 0.5)
    new_client_commits(trial.primary)
    repair_password(trial)
    if idle:
        resume_load(trial)
    trial.fault(now_us())
    trial.no_failover()


@scenario(durability=("strict",), fresh=True, root=True, bare=OUTAGE, **HTTP)
def restarted_primary_stays_closed(trial):
    """a restarted primary admits no client while its standby cannot stream: the other members say so too"""
    primary, standby = trial.primary, trial.standbys[0]
    primary.sql("ALTER ROLE repmgr NOREPLICATION" + " NOSUPERUSER" * trial.cluster.superuser)
    trial.fault(now_us())
    primary.rmctl("restart", "--timeout", "5", check=False)
    if watch(trial, WATCH_S / 2 + 5):
        raise Failure("clients commit without a standby")
    for node in trial.cluster.nodes:
        named_problems.wait(node, "primary_closed", primary)
    trial.cluster.config_set("durability", "quorum")
    trial.writes_again()
    primary.sql("ALTER ROLE repmgr REPLICATION" + " SUPERUSER" * trial.cluster.superuser)
    named_problems.wait_gone(standby, "primary_closed")


def restart_with(node, settings):
    """Restarts a host with other settings of its own, as a rolling update does with a pod."""
    node.stop_daemon(signal.SIGPWR)
    node.host.kill()
    node.write_local_conf(settings)
    node.boot()


def wait_ready(cluster, *unready):
    """Waits until exactly these nodes fail the chart's probe, while all of them pass the check without `config`."""
    def answered():
        codes = {node.name: (code(node, READY), code(node, "/failover-readiness")) for node in cluster.nodes}
        if codes != {node.name: ("503" if node in unready else "200", "200") for node in cluster.nodes}:
            raise Failure(f"{codes}: {cluster.nodes[0].status_text()}")
        return True
    wait_for(f"all nodes but {[node.name for node in unready]} to be ready", answered, 2 * SHOWN_S, 0.3)


@scenario(data=3, witnesses=0, fresh=True, root=True, bare="it replaces the settings of each host", **HTTP)
def update_stops_at_config_error(trial):
    """a node that has restarted with a mistyped parameter is never ready; a pending restart leaves it ready"""
    cluster, primary, (first, second) = trial.cluster, trial.primary, trial.standbys
    trial.fault(now_us())
    second.write_local_conf("max_files_per_process = 900\n")
    second.sql("SELECT pg_reload_conf()")
    named_problems.wait(second, "restart_pending", second)
    wait_ready(cluster)
    for mistake in ("work_mme = 32MB\n", "work_mem = 1gb\n", "shared_preload_libraries = 'pg_stat_statement'\n"):
        restart_with(first, mistake)
        stays("an unready node", lambda: code(first, READY) != "200", 12, 0.1)
        wait_ready(cluster, first)
    primary.write_local_conf("work_mme = 32MB\n")
    wait_ready(cluster, first, primary)
    restart_with(first, "")
    wait_ready(cluster, primary)
    primary.write_local_conf()
    second.write_local_conf()
    second.sql("SELECT pg_reload_conf()")
    wait_ready(cluster)
    trial.no_failover()


@scenario(fresh=True, bare="it replaces the settings of each host")
def clone_of_bypassed_source(trial):
    """a new node clones a primary that bypasses an error in a file of its host, and starts with its own correct file"""
    cluster, primary = trial.cluster, trial.primary
    trial.fault(now_us())
    primary.write_local_conf("work_mme = 32MB\n")
    named_problems.wait(primary, "config_error_bypassed", primary)
    node = cluster.stranger(4, "n3")
    node.configure(join=[primary])
    cluster.nodes.append(node)
    cluster.share_secret_with(node)
    if "the configuration of the source has an error" not in (said := cluster.clone(node, primary, "-c").stderr):
        raise Failure(f"the clone gives no warning: {said}")
    cluster.register(node)
    cluster.wait_settled()
    if "config_error_bypassed" in named_problems.names(node, node):
        raise Failure(f"the new node has the source's error: {node.status_text()}")
    primary.write_local_conf()
    named_problems.wait_gone(primary, "config_error_bypassed")
