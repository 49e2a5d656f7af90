"""One site takes over from the other and gives back (docs/sites.md), and what each host says when nobody can be elected."""

import glob
import json
import re
import signal

import named_problems
from checks import expect
from helpers.emergencies import PROMOTE_S, REGISTER_S, go_on_alone, take_back_code, words_of
from helpers.keys import DAEMONS_ONLY, distrust, wait_level
from shell import Failure, now_us, wait_for
from trial import scenario

COPIES_MAX = 512  # entries that an untrusted witness can hand back


def loss_of(node, site):
    return next(loss for loss in json.loads(node.rmctl("why", "--json").stdout)["location_losses"] if loss["location"] == site)


def place_at_sites(cluster, south):
    primary = cluster.primary()
    for node in cluster.nodes:
        primary.rmctl("member", "set", node.name, "location", "south" if node in south else "north")
    wait_for("why to warn of lost commits", lambda: not loss_of(primary, "north")["keeps_commits"], 30)
    primary.rmctl("member", "set", south[1].name, "priority", "7")
    cluster.config_set("synchronous_locations", "other")
    wait_for("the south to have each commit", lambda: loss_of(primary, "north")["keeps_commits"], 30)
    expect(words_of(primary, "why"), "south: writes continue", f"{south[0].name} can be promoted, with every acknowledged commit",
           "rmctl standby promote")


def take_over(trial, south):
    """Returns the new primary. The server beside it goes on."""
    servers = {node: node.postmaster() for node in south}
    said = wait_for("a verdict", lambda: re.search(r"has more data|answers, and stays a member",
                                                   words_of(south[0], "standby", "promote")), PROMOTE_S, 0.5)
    promoted, beside = reversed(south) if said.group() == "has more data" else south
    go_on_alone(promoted)
    members = {member["node_name"]: member for member in promoted.status()["members"]}
    if sorted(members) != sorted(node.name for node in south) or members[south[1].name]["priority"] != 7:
        raise Failure(f"the south is not the cluster, with its settings: {promoted.status_text()}")
    if any(node.host.count_in("the Raft log cannot be written", "daemon.log") for node in south):
        raise Failure("a daemon that starts again by plan blames its Raft log")
    promoted.sql("CREATE TABLE in_the_south AS SELECT 1")
    wait_for("the standby to follow", lambda: beside.value("SELECT count(*) FROM in_the_south") == "1", 30)
    if beside.postmaster() != servers[beside]:
        raise Failure(f"the server of {beside.name} was stopped")
    trial.writes_again()
    return promoted


def write_apart(trial, north, south):
    """The north comes up without the link, and goes on as a cluster. Returns the node that has written there."""
    trial.load.stop()
    if trial.cluster.lived_in:
        trial.cluster.application.stop()  # it reaches both sites
    for node in south:
        node.host.cut([other.host for other in north])
    for node in north:
        node.boot()
    writer = wait_for("the north to accept writes", lambda: next(
        (node for node in north if node.is_data and node.in_recovery() is False), None), PROMOTE_S)
    writer.sql("SET synchronous_commit = local; CREATE TABLE in_the_north AS SELECT generate_series(1, 1000)")
    for node in south:
        node.host.heal()
    return writer


@scenario(root=True, data=4, witnesses=1, fresh=True)
def site_taken_over(trial):
    """the site with the majority is lost: the other one goes on by one command, and one more takes the first back"""
    cluster, south = trial.cluster, trial.standbys[1:]
    north = cluster.others(*south)
    place_at_sites(cluster, south)
    trial.fault(now_us())
    for node in north:
        node.host.kill()
    promoted = take_over(trial, south)
    writer = write_apart(trial, north, south)

    code = take_back_code(promoted, north)
    for node in cluster.nodes:
        wait_for(f"{node.name} to name the command", lambda node=node: "rmctl member take-back" in node.status_text(), 30)
    if not re.search(rf'"{writer.name}" \(ID: \d\) has [\d.]+ [kM]B of WAL that', words_of(promoted, "member", "take-back")):
        raise Failure(f"the WAL of {writer.name} is not named: {words_of(promoted, 'member', 'take-back')}")
    expect(words_of(promoted, "member", "take-back", "--confirm=00000000"), "is no longer valid")
    if writer.postmaster() or len(promoted.status()["members"]) != len(south):
        raise Failure("a host has come back without the code")
    wait_for("the same code on a host that has returned", lambda: code in words_of(writer, "member", "take-back"), 30)
    writer.rmctl("member", "take-back", f"--confirm={code}", timeout_s=2 * REGISTER_S)
    cluster.wait_settled()
    if not glob.glob(writer.host.path("state", "diverged", "*")) and not glob.glob(f"{writer.data}.old-*"):
        raise Failure(f"{writer.name} has not kept what it wrote")

    said = words_of(promoted, "switchover", "--to-location", "north")
    token = str(promoted.status()["primary"]["token"])
    for text in (said, words_of(promoted, "why"), words_of(promoted, "status", "-v")):
        expect(text, token)
        if re.search(r"[Tt]oken:? +\d+:\d", text):
            raise Failure(f"a token is printed in another way: {text}")
    if cluster.wait_primary() not in north:
        raise Failure("the primary is not back in the north")
    trial.begin_load()


@scenario(fresh=True)
def planned_changes_are_calm(trial):
    """a switchover logs no unplanned loss of the lease or guard, and why names the shutdown of the primary's host"""
    cluster, first, second = trial.cluster, trial.primary, trial.standbys[0]
    trial.fault(now_us())
    second.rmctl("switchover", second.name, timeout_s=PROMOTE_S)
    cluster.wait_settled()
    for node in (first, second):
        for text in ("planned=no", "PRIMARY_NO_GUARD"):
            if node.host.count_in(text, "daemon.log"):
                raise Failure(f"{node.name} has logged {text}")
    second.stop_daemon(signal.SIGPWR)
    cluster.wait_primary(not_node=second)
    expect(words_of(first, "why"), "host is shutting down")
    second.start_daemon()


def reasons_of(node):
    operation = node.status()["operation"] or {}
    return operation.get("waiting_for"), operation.get("why")


@scenario(data=3, fresh=True, root=True, witnesses=2)
def untrusted_gives_the_reason(trial):
    """a failover waits for data: the untrusted witness gives the same reason as the others"""
    cluster, primary, witness = trial.cluster, trial.primary, trial.cluster.witnesses[0]
    ahead, behind = trial.standbys
    primary.rmctl("member", "set", witness.name, "untrusted", "yes", timeout_s=REGISTER_S)
    cluster.wait_settled()
    trial.fault(now_us())
    for node in (primary, ahead):
        node.host.freeze()
    for node in (primary, ahead):
        node.host.kill()
    reason = "may exist only on nodes that have not reported"
    for node in (behind, witness):
        wait_for(f"{node.name} to give the reason", lambda node=node: reason in words_of(node, "status"), 30)

    def agree():
        """The witness also names the host on which the advised command works."""
        own, others = str(reasons_of(witness)), str(reasons_of(behind))
        if own != others.replace("run: rmctl", f"run on {behind.name}: rmctl"):
            raise Failure(f"{witness.name} has {own}, and {behind.name} has {others}")
        return True
    wait_for("the same reasons in JSON", agree, 30)
    expect(words_of(witness, "failover", "status"), reason)
    for node in (primary, ahead):
        node.boot()


@scenario(fresh=True, bare=DAEMONS_ONLY)
def untrusted_is_too_far_ahead(trial):
    """the standby has missed more entries than the witness can hand back: both say so, and the way out works"""
    cluster, primary, standby, witness = trial.cluster, trial.primary, trial.standbys[0], trial.cluster.witnesses[0]
    cluster.config_set("durability", "strict")
    distrust(cluster)
    standby.stop_daemon(signal.SIGKILL)
    wait_for("the primary to lead", lambda: cluster.leader() is primary, 30)
    for number in range(COPIES_MAX + 10):
        primary.ask("config_set", name="maximum_lag_on_failover", value=f"{number + 1}MB")
    wait_level(witness, primary)
    trial.fault(primary.host.kill())
    standby.start_daemon()
    for node in (standby, witness):
        wait_for(f"{node.name} to name the witness", lambda node=node: f"witness {witness.name} has entries" in
                 words_of(node, "status"), 60, 1)
        expect(words_of(node, "status"), "cannot elect a Raft leader", "rmctl standby promote")
    go_on_alone(standby)
    primary.boot()
    named_problems.follow(standby, "nodes_returned")
