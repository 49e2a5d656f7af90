"""Clusters of earlier releases are converted, or refused. `make test-upgrade` builds those releases, and runs these."""

import signal
from pathlib import Path

import named_problems
from checks import failed, hold, wait_says
from helpers.emergencies import go_on_alone
from helpers.keys import distrust
from helpers.releases import (OLD_PROGRAMS, check_no_gap, check_same_servers, check_upgrade, found_in_format, join_witness,
                              replace_and_settle, wait_format, wait_logs)
from patience import EARLY_RELEASE
from releases import FORMATS, NEWEST, PATIENCE_S, RELEASE_9, TODAY, agreed_facts, check_kept, has_snapshot
from shell import now_us, stays, wait_for
from trial import scenario, variant

SILENCE_S = 5   # so long the Raft leader waits for a member that is not heard
upgrade_scenario = scenario(long=True, durability=None, root=True, bare=OLD_PROGRAMS, unfenced=OLD_PROGRAMS,
                            patient=EARLY_RELEASE)


def copies_made(cluster):
    return sum(node.host.count_in(f'action="{action}"', "daemon.log") for node in cluster.nodes
               for action in ("clone", "rewind"))


def takes_part(node):
    status = node.status()
    return bool(status and status["node"]["hello_applied"])


def pause(cluster):
    """Returns what the cluster has agreed on."""
    running = [node for node in cluster.nodes if node.daemon_runs()]
    primary = cluster.wait_settled(PATIENCE_S, running)
    primary.rmctl("pause")
    wait_for("the guard to be paused", lambda: primary.ask("status")["lease"]["endless"], PATIENCE_S)
    wait_for("the check to pass", lambda: not any(check_upgrade(node).returncode for node in running), PATIENCE_S, 0.2)
    return agreed_facts(primary)


def reboot_all(cluster):
    for node in cluster.nodes:
        node.host.kill()
        cluster.install(node, TODAY)
    for node in cluster.nodes:
        node.boot()


def upgrade_in_order(cluster, note):
    """The primary comes last. It keeps running, and no write waits."""
    primary = cluster.primary()
    postmasters, begun_us = cluster.postmasters(), now_us()
    for node in (*cluster.others(primary), primary):
        cluster.replace(node, TODAY)
    wait_format(cluster, NEWEST)
    cluster.writes_go_on()
    check_same_servers(cluster, postmasters)
    check_no_gap(cluster, begun_us, note)


# Each of the following upgrades all hosts in its own way, and returns what the cluster had agreed on before.

def in_a_pause(cluster, note):
    facts = pause(cluster)
    upgrade_in_order(cluster, note)
    return facts


def leave_behind(cluster):
    """The witness lacks the snapshot of the others, and all entries since."""
    behind = cluster.witnesses[0]
    behind.stop_daemon()
    cluster.fill_log()
    cluster.fill_log()  # the log before the last snapshot is gone
    facts = pause(cluster)
    hold("the logs are unequal", not has_snapshot(behind))
    failed(check_upgrade(behind), "rmctl pause")  # its log lacks the pause, but its daemon must start
    return facts


def with_unequal_logs(cluster, note):
    facts = leave_behind(cluster)
    upgrade_in_order(cluster, note)
    hold("the witness has got a snapshot", has_snapshot(cluster.witnesses[0]))
    return facts


def stopped_with_unequal_logs(cluster, _note):
    facts = leave_behind(cluster)
    reboot_all(cluster)
    return facts


def with_a_lost_member(cluster, _note):
    """The others convert without the standby. It comes back with its old log."""
    primary = cluster.primary()
    lost, witness = cluster.others(primary)
    lost.host.kill()
    wait_for("the primary to go on without it", lambda: primary.value("SHOW synchronous_standby_names") == "", PATIENCE_S, 0.2)
    facts = pause(cluster)
    for node in (witness, primary):
        cluster.replace(node, TODAY)
    wait_format(cluster, NEWEST, [witness, primary])
    cluster.writes_go_on()
    cluster.install(lost, TODAY)
    lost.boot()
    return facts


def with_an_untrusted_witness(cluster, note):
    """The witness is needed for the majority, because the standby's daemon is off."""
    distrust(cluster)
    facts = pause(cluster)
    primary = cluster.primary()
    standby, witness = cluster.others(primary)
    postmasters, begun_us = cluster.postmasters(), now_us()
    cluster.replace(witness, TODAY)
    standby.stop_daemon()
    cluster.replace(primary, TODAY)
    wait_format(cluster, NEWEST, [witness, primary])
    cluster.replace(standby, TODAY)
    wait_format(cluster, NEWEST)
    hold("the witness is still untrusted", primary.status()["members"][-1]["untrusted"])
    check_same_servers(cluster, postmasters)
    check_no_gap(cluster, begun_us, note)
    return facts


def kill_daemons_at(cluster, text):
    """Starts all daemons, and kills them as soon as one of them logs the text."""
    def count():
        return sum(node.host.count_in(text, "daemon.log") for node in cluster.nodes)
    before = count()
    for node in cluster.nodes:
        node.start_daemon()
    wait_for(f"a daemon to log '{text}'", lambda: count() > before, PATIENCE_S, 0.001)
    for node in cluster.nodes:
        node.daemon.send_signal(signal.SIGKILL)
    wait_for("the daemons to end", lambda: not any(node.daemon_runs() for node in cluster.nodes), PATIENCE_S)


def with_kills(cluster, _note):
    """All daemons are killed while they wait, when the leader proposes the conversion, and at the first HELLO."""
    facts, postmasters = pause(cluster), cluster.postmasters()
    for node in cluster.nodes:
        node.stop_daemon(signal.SIGKILL)
        cluster.install(node, TODAY)
    for text in ("upgrade.waits", "why=FORMAT", "command=hello"):
        kill_daemons_at(cluster, text)
    for node in cluster.nodes:
        node.start_daemon()
    wait_format(cluster, NEWEST)
    check_same_servers(cluster, postmasters)
    return facts


def shut_down(cluster, _note):
    """Nobody has paused the cluster, and the old programs are gone."""
    facts = agreed_facts(cluster.wait_settled(PATIENCE_S))
    reboot_all(cluster)
    del facts["primary"]  # a slow crash recovery may end in a failover
    return facts


@variant("upgrade-0-opens", "from format 0, with a reboot and unequal logs", {"number": 0, "way": stopped_with_unequal_logs})
@variant("upgrade-1-opens", "from format 1", {"number": 1})
@variant("upgrade-2-opens", "from format 2, with a lost member", {"number": 2, "way": with_a_lost_member})
@variant("upgrade-3-opens", "from format 3, with an untrusted witness", {"number": 3, "way": with_an_untrusted_witness})
@variant("upgrade-4-opens", "from format 4, with kills around the conversion", {"number": 4, "way": with_kills})
@variant("upgrade-5-opens", "from format 5, shut down without a pause", {"number": 5, "way": shut_down})
@variant("upgrade-6-opens", "from format 6, with unequal logs", {"number": 6, "way": with_unequal_logs})
@variant("upgrade-7-opens", "from format 7", {"number": 7})
@upgrade_scenario
def upgrade_8_opens(stage, note, number=8, way=in_a_pause):
    """a cluster of an earlier release opens with its rows, members, settings and history, and then fails over"""
    cluster = found_in_format(stage, FORMATS[number], number)
    cluster.live_through_history()
    copies = copies_made(cluster)
    facts = way(cluster, note)
    wait_format(cluster, NEWEST)
    facts["settings"].pop("compatibility", None)
    for node in cluster.nodes:
        check_kept(facts, node)
    cluster.wait_settled(PATIENCE_S).rmctl("unpause")
    wait_for("the end of the old behaviors", lambda: cluster.status()["compatibility"] == "0.6", PATIENCE_S, 0.2)
    cluster.wait_settled(PATIENCE_S)
    hold("no node was cloned or rewound", copies_made(cluster) == copies)
    cluster.fail_over()
    note(cluster.check_rows())


@upgrade_scenario
def upgrade_3_survivor(stage, note):
    """the only host that is left of a cluster of format 3 gets today's programs, and is promoted by force"""
    cluster = found_in_format(stage, FORMATS[3], 3)
    primary = cluster.primary()
    survivor, witness = cluster.others(primary)
    facts = agreed_facts(survivor)
    for node in (primary, witness, survivor):
        node.host.kill()
    cluster.install(survivor, TODAY)
    survivor.boot()
    wait_says(survivor, "A majority must run this release", "rmctl standby promote", deadline_s=PATIENCE_S)
    go_on_alone(survivor)
    cluster.nodes = [survivor]
    wait_format(cluster, NEWEST)
    hold("the survivor is the primary", cluster.wait_primary(deadline_s=PATIENCE_S) is survivor)
    hold("the history is kept", facts["events"][0] in agreed_facts(survivor)["events"])
    note(cluster.check_rows())


def stored_files(node):
    return {path: path.read_bytes() for path in Path(node.host.path("state")).rglob("*") if path.is_file()}


@variant("upgrade-1-unprepared", "but of 0.1.0, with which today's daemon cannot connect", {"release": FORMATS[1], "number": 1})
@variant("upgrade-9-unprepared", "but of 0.9.0 with an old compatibility",
         {"release": RELEASE_9, "number": 7, "step": ("config", "set", "compatibility", "0.6")})
@upgrade_scenario
def upgrade_6_unprepared(stage, note, release=FORMATS[6], number=6, step=("pause",)):
    """a cluster that cannot roll is refused and unharmed, and the step that is named lets the upgrade go on"""
    cluster = found_in_format(stage, release, number)
    primary = cluster.primary()
    standby, witness = cluster.others(primary)
    advice = "rmctl " + " ".join(step)
    if release == RELEASE_9:
        hold("the default can roll", check_upgrade(primary).returncode == 0)
        primary.rmctl("config", "set", "compatibility", "0.4")
    wait_for("the refusal", lambda: all(check_upgrade(node).returncode == 1 for node in cluster.nodes), PATIENCE_S, 0.2)
    facts, postmasters, begun_us = agreed_facts(primary), cluster.postmasters(), now_us()
    standby.stop_daemon()
    files = stored_files(standby)
    failed(check_upgrade(standby), advice)
    hold("the check changes nothing", stored_files(standby) == files)

    cluster.replace(standby, TODAY)
    others = "An earlier release still runs on" if number > 1 else "no heartbeat arrives from"
    wait_says(standby, advice, f"{others} {primary.name}, {witness.name}")
    wait_logs(standby, advice)
    stays("the daemon outside", lambda: standby.daemon_runs() and not takes_part(standby), 2 * SILENCE_S, 0.5)
    named_problems.wait(standby, "members_too_old", standby)
    hold("status reports a problem", standby.rmctl("status", check=False).returncode != 0)
    replace_and_settle(cluster, standby, release)
    check_kept(facts, standby)
    hold("the format is the same", standby.status().get("format", {"agreed": 1})["agreed"] == number)

    cluster.replace(witness, TODAY)
    wait_for("the step", lambda: primary.rmctl(*step), PATIENCE_S, 0.5)
    wait_for("the check to pass", lambda: not any(check_upgrade(node).returncode for node in cluster.data_nodes), PATIENCE_S, 0.2)
    if release == RELEASE_9:
        wait_for("the witness to take part", lambda: takes_part(witness), PATIENCE_S)
        replace_and_settle(cluster, standby, TODAY)
    else:
        cluster.replace(standby, TODAY)
    if release == FORMATS[6]:
        wait_says(standby, f"An earlier release still runs on {primary.name}: upgrade raftmgr there")
        stays("the way back", lambda: primary.daemon_runs() and not takes_part(standby), 2 * SILENCE_S, 0.5)
    cluster.replace(primary, TODAY)
    wait_format(cluster, NEWEST)
    primary.rmctl("unpause")
    cluster.writes_go_on()
    check_same_servers(cluster, postmasters)
    check_no_gap(cluster, begun_us, note)
    note(cluster.check_rows())


@upgrade_scenario
def upgrade_1_through_releases(stage, note):
    """a cluster rolls from format 1 to 0.9.0 and on to today; new members read its whole log from either release"""
    cluster = found_in_format(stage, FORMATS[1], 1)

    def roll(release, number):
        primary = cluster.primary()
        for node in (*cluster.others(primary), primary):
            replace_and_settle(cluster, node, release)
        wait_format(cluster, number)

    for release, number in ((FORMATS[2], 2), (FORMATS[4], 4), (RELEASE_9, 7)):
        cluster.switch_over()
        roll(release, number)
    failed(check_upgrade(cluster.primary()), "compatibility = 0.4.0")
    cluster.primary().rmctl("config", "set", "compatibility", "0.6")
    joined = [join_witness(cluster, TODAY)]
    roll(TODAY, NEWEST)
    joined.append(join_witness(cluster, TODAY))
    facts = agreed_facts(cluster.wait_settled(PATIENCE_S))
    for node in joined:
        hold(f"{node.name} has got entries, and no snapshot", not has_snapshot(node))
        wait_for(f"{node.name} to know the history", lambda node=node: check_kept(facts, node) is None, PATIENCE_S, 0.2)
    cluster.fail_over()
    note(cluster.check_rows())
