"""What status, the commands of repmgr and the HTTP port show of a standby cluster."""

import json

import named_problems
import schema
from checks import expect, hold
from regions import (FOLLOW_S, OWN, ask, check_follows, demote, insert, plain_source, raftmgr_source,
                     standby_cluster)
from shell import Failure, wait_for
from trial import scenario

PORT = 8008
CHECKS = ("status --survivable", "status --nagios", "cluster show", "cluster crosscheck", "node status", "node check",
          "service status", "why", "cluster event", "dsn")
IDLE = "SELECT now() - pg_last_xact_replay_timestamp() > '6 s'"


def get(node, path, *options):
    """The body of an answer of the node's HTTP port."""
    return node.host.run(["curl", "-s", "-m", "10", "--noproxy", "*", *options,
                          f"http://{node.host.address}:{PORT}{path}"]).stdout


def wait_passing(region, wanted):
    """Waits until each health check passes on exactly the nodes with these names."""
    def agree():
        for path, names in wanted.items():
            found = [node.name for node in region.nodes if get(node, path, "-w", "%{http_code}").endswith("200")]
            if found != names.split():
                raise Failure(f"{path} passes on {found}")
        return True

    wait_for(f"the health checks {wanted}", agree, FOLLOW_S)


def metrics(node):
    """The value of each metric by its name."""
    return {line.split("{")[0]: float(line.split()[-1]) for line in get(node, "/metrics").splitlines() if line[0] != "#"}


def check_schema(name, document):
    mistakes = schema.mistakes(name, document)
    hold(f"{name} fits its schema: {mistakes}", not mistakes)


def wait_clean(region):
    """Waits until each command that monitoring uses succeeds on each node."""
    for node in region.nodes:
        for words in CHECKS:
            wait_for(f"'{words}' on {node.host.name}", lambda node=node, words=words: node.rmctl(*words.split()), FOLLOW_S)
        check_schema("status", node.status())


def check_idle(region, old):
    first, second, witness = region.nodes
    wait_for("an idle source", lambda: second.value(IDLE) == "t", FOLLOW_S)
    wait_for("no lag", lambda: [(row["lag_bytes"], row["lag_ms"]) for row in witness.status()["members"]]
             == [(0, 0), (0, 0), (None, None)], FOLLOW_S)
    for text in (witness.status_text(), get(first, "/ui")):
        expect(text, "follows its source", f"Source: {old.host.address}:{old.pg_port}, timeline 1")
    named_problems.wait(first, "no_own_archive")
    wait_passing(region, {"/primary": "", "/sync": "", "/standby-leader": "n1", "/leader": "n1", "/read-only": "n1 n2",
                          "/replica?lag=10kB": "n1 n2", "/readiness": "n1 n2", "/failover-readiness": "n1 n2 w1"})
    listed = json.loads(get(witness, "/cluster"))
    check_schema("cluster", listed)
    hold(f"Patroni's roles: {listed}", [row["role"] for row in listed["members"]] == ["standby_leader", "replica"])
    wanted = {"raftmgr_standby_cluster": 1, "patroni_standby_leader": 1, "patroni_cluster_unlocked": 0,
              "raftmgr_problems": 0, "raftmgr_source_following": 1, "raftmgr_source_lag_seconds": 0}
    wait_for(f"the metrics {wanted}", lambda: wanted.items() <= metrics(first).items(), FOLLOW_S)


def check_paused(region, old):
    second = region.nodes[1]
    second.sql("SELECT pg_wal_replay_pause()")
    insert(old, 5000)

    def lags():
        insert(old, 1)
        return metrics(second).get("raftmgr_source_lag_seconds", 0) > 4

    wait_for("the lag to grow", lags, FOLLOW_S)
    row = region.nodes[0].status()["members"][1]
    behind = int(old.value(f"SELECT pg_current_wal_lsn() - '{second.value('SELECT pg_last_wal_replay_lsn()')}'"))
    hold(f"the lag is that of replay, {behind}: {row}", row["streaming"] and behind / 2 < row["lag_bytes"] <= behind)
    wait_passing(region, {"/replica?lag=100kB": "n1", "/readiness?lag=100kB&mode=write": "n1 n2"})
    second.sql("SELECT pg_wal_replay_resume()")


def check_cut(region, old):
    first, second, witness = region.nodes
    first.host.cut([old.host])
    wait_passing(region, {"/standby-leader": "n2"})
    expect(witness.rmctl("status", "--nagios", check=False).stdout, "WARNING")
    second.host.cut([old.host])
    wait_passing(region, {"/standby-leader": "n1", "/read-only": "n1 n2", "/readiness": "n1 n2", "/replica?lag=1GB": ""})
    status = witness.status()
    check_schema("status", status)
    hold(f"no lag is known: {status}", all(row["lag_bytes"] is None and row["lag_ms"] is None
                                           for row in [status["source"], *status["members"]]))
    hold("no metric has a lag", not any("_lag_" in name for name in metrics(first)))
    hold("/cluster has none", {row["lag"] for row in json.loads(get(first, "/cluster"))["members"]} == {"unknown"})
    expect(get(first, "/ui"), "Lag behind the source: unknown")
    expect(first.rmctl("status", "--nagios", check=False).stdout, "source_lag_bytes=U source_lag=U")
    for words, code in {"status": 25, "status --nagios": 2, "cluster show": 25, "node status": 25,
                        "node check --upstream --nagios": 2, "node check --replication-lag --nagios": 3}.items():
        done = first.rmctl(*words.split(), check=False)
        hold(f"'{words}' exits with {code}: {done}", done.returncode == code)
    first.host.heal()
    second.host.heal()


@scenario(root=True, **OWN)
def source_lag_is_shown(stage, _note):
    """An idle source, paused replay under writes, a cut link, and a standby leader that loses its majority."""
    source = plain_source(stage, http_listen=f"0.0.0.0:{PORT}")
    old = source.nodes[0]
    region = standby_cluster(source)
    check_follows(region, old)
    wait_clean(region)
    check_idle(region, old)
    check_paused(region, old)
    check_cut(region, old)
    wait_clean(region)
    region.nodes[0].host.cut([node.host for node in region.nodes[1:]])
    wait_passing(region, {"/standby-leader": "n2", "/read-only": "n1 n2", "/failover-readiness": "n2"})


@scenario(**OWN)
def source_switch_is_shown(stage, _note):
    """The shutdown checkpoint stays visible, and both sides are clean after each half of a round trip."""
    old = raftmgr_source(stage)
    new = standby_cluster(old)
    check_follows(new, old.primary())
    events = [row["event"] for row in ask(new.nodes[0], "cluster", "event", "--all")["events"]]
    hold(f"the source's events are left out: {events}", events.count("witness_register") == 1)
    for _ in range(2):
        end = demote(old, new)
        expect(old.nodes[0].status_text(), end)
        ask(new.nodes[0], "cluster", "promote", "--source-end", end)
        wait_clean(new)
        wait_clean(old)
        shown, promoted = old.nodes[-1].status()["source"], new.nodes[-1].status()
        hold(f"the old side shows its checkpoint and the new timeline: {shown}",
             (shown["shutdown_checkpoint"], shown["timeline"]) == (end, promoted["primary"]["timeline"]))
        hold("the new side has no source", not any(row["source"] for row in [promoted, *promoted["members"]]))
        named_problems.wait(new.nodes[0], "backup_after_promotion")
        named_problems.wait_gone(old.nodes[0], "backup_after_promotion")
        why = ask(new.nodes[0], "why")
        hold(f"following was no outage: {why}", why["outage"] is None and "again" not in why["changes"][-1]["text"])
        old, new = new, old
