"""The tools around Patroni work with raftmgr: check_patroni, Consul's services, and an old callback."""

import json
import shutil
import signal
from pathlib import Path

from checks import expect, hold
from shell import wait_for, write_file
from trial import scenario

ROOT = Path(__file__).resolve().parents[3]
EXAMPLES = ROOT / "docs/examples"
PLUGIN = ROOT / "build/deps/patroni/usr/bin/check_patroni"
CONSUL = PLUGIN.with_name("consul")
PORT = 8008
WAIT_S = 60


def get(node, path):
    return node.host.run(["curl", "-sSf", "-m", "5", f"http://{node.host.address}:{PORT}{path}"]).stdout


def reconfigure(node, **settings):
    with open(node.host.path("raftmgr.conf"), "a", encoding="utf-8") as file:
        file.writelines(f"{name} = '{value}'\n" for name, value in settings.items())
    node.daemon.send_signal(signal.SIGHUP)


class Plugin:
    """check_patroni on the host of the clients."""

    def __init__(self, cluster):
        self.host = cluster.client
        shutil.copytree(PLUGIN.parents[1], self.host.path("plugin"), ignore=shutil.ignore_patterns("consul", "share"))

    def says(self, node, *words):
        return self.host.run(["env", f"PYTHONPATH={self.host.path('plugin/lib/python3/dist-packages')}", "/usr/bin/python3", "-B",
                              self.host.path("plugin/bin/check_patroni"), "-e", f"http://{node.host.address}:{PORT}", *words],
                             check=False).stdout

    def wait(self, verdict, node, *words):
        wait_for(f"{words[0]} to be {verdict}", lambda: f" {verdict} - " in self.says(node, *words), WAIT_S, 0.5)


@scenario(root=True, program=str(PLUGIN), http_listen=f"0.0.0.0:{PORT}")
def check_patroni(trial):
    """with patroni_scope, check_patroni finds a healthy cluster healthy, and notices schedules and changed settings"""
    cluster = trial.cluster
    primary = cluster.primary()
    standby = cluster.others(primary)[0]
    plugin = Plugin(cluster)
    hold("the scope is the cluster's id by default", len(json.loads(get(primary, "/cluster"))["scope"]) == 16)
    for node in cluster.data_nodes:
        reconfigure(node, patroni_scope="shop")
        wait_for("the scope", lambda node=node: 'patroni_version{scope="shop"' in get(node, "/metrics"), WAIT_S, 0.3)
    for node, *words in ((primary, "cluster_has_leader"), (primary, "cluster_is_in_maintenance"),
                         (standby, "cluster_has_replica", "--critical", "1:", "--sync-critical", "1:"),
                         (standby, "cluster_node_count", "--critical", "2:2", "--healthy-critical", "2:2"),
                         (primary, "cluster_has_scheduled_action"), (primary, "node_is_primary"), (primary, "node_is_leader"),
                         (standby, "node_is_replica", "--is-sync"), (standby, "node_is_alive"),
                         (standby, "node_is_pending_restart"), (primary, "node_tl_has_changed", "--timeline", "1"),
                         (primary, "node_patroni_version", "--patroni-version", "4.1.0")):
        plugin.wait("OK", node, *words)

    changed = ("cluster_config_has_changed", "--state-file", cluster.client.path("config.state"))
    plugin.says(primary, *changed, "--save")
    expect(plugin.says(standby, *changed), " OK - ")
    cluster.config_set("primary_start_timeout", "7s")
    plugin.wait("CRITICAL", primary, *changed)
    for command in (["switchover"], ["restart", "--all"]):
        primary.rmctl(*command, "--at", "+2h")
        plugin.wait("CRITICAL", standby, "cluster_has_scheduled_action")
        primary.rmctl(command[0], "--cancel")
        plugin.wait("OK", standby, "cluster_has_scheduled_action")


def start_consul(node):
    """Each agent is a cluster of its own on the host's loopback, which asks nobody for updates."""
    program = shutil.copy(CONSUL, node.host.path("consul"))
    node.host.start([program, "agent", "-dev", "-bind=127.0.0.1", "-hcl=disable_update_check=true",
                     "-config-file", shutil.copy(EXAMPLES / "consul.hcl", node.host.directory)], "consul.log")


def passing_tags(node):
    answer = node.host.run(["curl", "-sSf", "http://127.0.0.1:8500/v1/health/service/shop?passing"]).stdout
    return [entry["Service"]["Tags"][0] for entry in json.loads(answer)]


@scenario(root=True, program=str(CONSUL), http_listen=f"0.0.0.0:{PORT}")
def consul_services(trial):
    """the example's two static services follow the roles through a switchover"""
    cluster = trial.cluster
    for node in cluster.data_nodes:
        start_consul(node)
    for switch in (False, True):
        if switch:
            cluster.primary().rmctl("switchover")
        primary = cluster.wait_settled()
        for node in cluster.data_nodes:
            tag = "primary" if node is primary else "replica"
            wait_for(f"{node.name} to pass only as {tag}", lambda node=node, tag=tag: passing_tags(node) == [tag], WAIT_S, 0.5)


@scenario()
def patroni_callback(trial):
    """the example's wrapper calls an old callback with the action, the role and the scope"""
    cluster = trial.cluster
    old = cluster.primary()
    new = cluster.others(old)[0]
    for node, variable in ((old, ""), (new, "PRIMARY=master ")):
        wrapper = shutil.copy(EXAMPLES / "commands/patroni-callback", node.host.directory)
        write_file(node.host.path("callback"), f'echo "$*" >>{node.host.path("calls")}\n')
        reconfigure(node, on_role_change=f"{variable}{wrapper} shop sh {node.host.path('callback')}")
    old.rmctl("switchover")
    cluster.wait_settled()
    for node, role in ((old, "replica"), (new, "master")):
        wait_for(f"the callback on {node.name}", lambda node=node, role=role: node.host.count_in(
            f"on_role_change {role} shop\n", "calls"), WAIT_S, 0.3)
