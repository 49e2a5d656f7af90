"""Prometheus itself collects the metrics of a cluster, and shows what the example dashboard and alerts ask for."""

import json

from helpers.monitoring import PORT, Prometheus, example
from shell import Failure, wait_for
from trial import scenario

COLLECTED_S = 90    # a rate needs samples of a minute
# What the Grafana dashboard 18870 shows of the primary and of a standby. Each name begins with "patroni_".
PATRONI_METRICS = ("version primary replica standby_leader is_paused cluster_unlocked failsafe_mode_is_active dcs_last_seen "
           "postgres_server_version postgres_running postgres_timeline postgres_in_archive_recovery postgres_streaming "
           "pending_restart sync_standby postmaster_start_time xlog_paused xlog_location xlog_received_location "
           "xlog_replayed_location").split()


def panels(scope):
    """(title, query) of the example dashboard, for the cluster with this id."""
    dashboard = json.loads(example("grafana-dashboard.json"))
    return [(panel["title"], target["expr"].replace("$scope", scope))
            for panel in dashboard["panels"] for target in panel["targets"]]


def patroni_panels(scope, nodes):
    """The same for the dashboard 18870: its metrics, selected by its labels."""
    return [(f"{name} of {node.name}", f'patroni_{name}{{cluster="{scope}",scope="{scope}",service_name="{node.name}"}}')
            for name in PATRONI_METRICS for node in nodes]


@scenario(root=True, program="prometheus", http_listen=f"0.0.0.0:{PORT}")
def prometheus(trial):
    """Prometheus asks all nodes: a failover is told and is no alarm, and each panel of the example dashboard has a value"""
    server = Prometheus(trial.cluster)
    wait_for("all nodes to be asked", lambda: server.values("sum(up)") == ["3"], COLLECTED_S)
    trial.lose_primary()
    wait_for("the failover to be told", lambda: server.values('ALERTS{alertname="FailoverHappened",alertstate="firing"}'),
             COLLECTED_S)
    if server.values('ALERTS{alertname="ClusterNotWritable",alertstate="firing"}'):
        raise Failure("a failover should be no alarm")
    trial.heal()
    scopes = server.host.run(["curl", "-s", "http://127.0.0.1:9090/api/v1/label/scope/values"])
    scope = json.loads(scopes.stdout)["data"][0]
    shown = panels(scope) + patroni_panels(scope, trial.cluster.data_nodes)
    for title, query in shown:
        wait_for(f"a value for '{title}'", lambda query=query: server.values(query), COLLECTED_S)
    server.process.terminate()
    trial.note(f"{len(shown)} queries have values")
