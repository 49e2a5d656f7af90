"""Clusters of 0.8.0 and 0.9.0 are upgraded host by host under load, and go back."""

import named_problems
from checks import hold, wait_says
from helpers.releases import (OLD_PROGRAMS, begin_backup, check_no_gap, check_restore, check_same_servers, check_upgrade, found,
                              found_in_format, join_witness, load_new_module, replace_and_settle, there_and_back, wait_format)
from releases import FORMAT_8, NEWEST, PATIENCE_S, RELEASE_9, TODAY, agreed_facts, check_kept
from shell import now_us, wait_for
from streamed import StreamedBackup
from trial import scenario, variant


def roll(cluster, release, number):
    """The witness comes first, and takes the Raft leadership back. So this release leads while the other one still runs."""
    primary = cluster.primary()
    standby, witness = cluster.others(primary)
    for node in (witness, standby, primary):
        replace_and_settle(cluster, node, release)
        wait_for("the witness to lead", lambda: cluster.leader() is witness, PATIENCE_S, 0.2)
        wait_format(cluster, number)
        cluster.writes_go_on()


@variant("upgrade-8-rolling", "but from 0.8.0", {"release": FORMAT_8})
@variant("upgrade-9-rolling-in-7", "but a pin holds format 7", {"during": 7})
@variant("upgrade-9-rolling-in-8", "but 0.9.0 has taken format 8", {"before": 8})
@scenario(long=True, durability=None, root=True, bare=OLD_PROGRAMS)
def upgrade_9_rolling(stage, note, release=RELEASE_9, before=7, during=NEWEST):
    """from 0.9.0, back and forth again, with either release as the Raft leader: no write waits, and nothing is forgotten"""
    cluster = found_in_format(stage, release, before, fence_module="on")
    backup = begin_backup(cluster, StreamedBackup)
    if during < NEWEST:
        cluster.primary().rmctl("config", "set", "format_max", str(during))
    cluster.fill_log()
    cluster.live_through_history()
    facts, postmasters, begun_us = agreed_facts(cluster.primary()), cluster.postmasters(), now_us()
    hold("each host may be upgraded", not any(check_upgrade(node).returncode for node in cluster.nodes))
    for next_release in (TODAY, release, TODAY):
        roll(cluster, next_release, during)
        for node in cluster.nodes:
            check_kept(facts, node)
    check_no_gap(cluster, begun_us, note)
    check_same_servers(cluster, postmasters)
    cluster.fail_over()  # to a server with the old module
    if during < NEWEST:
        wait_says(cluster.primary(), "rmctl config set format_max none")
        cluster.primary().rmctl("config", "set", "format_max", "none")
    wait_format(cluster, NEWEST)
    load_new_module(cluster)
    check_restore(cluster, backup, note)


@variant("upgrade-8-mixed", "but with 0.8.0", {"release": FORMAT_8})
@scenario(long=True, durability=None, root=True, bare=OLD_PROGRAMS)
def upgrade_9_mixed(stage, note, release=RELEASE_9):
    """0.9.0 beside today's programs: failovers and switchovers in both directions, joins, a downgrade, the upgrade"""
    cluster = found(stage, release)
    old = cluster.primary()
    new, witness = cluster.others(old)
    old_settings = agreed_facts(new)["settings"]
    for node in (new, witness):
        replace_and_settle(cluster, node, TODAY)
        there_and_back(cluster, cluster.fail_over)
        there_and_back(cluster, cluster.switch_over)
    join_witness(cluster, TODAY)
    old_witness = join_witness(cluster, release)

    cluster.fill_log()  # the old program has to read a snapshot that today's has written
    facts = agreed_facts(cluster.leader())
    facts["settings"] = {name: facts["settings"][name] for name in old_settings}
    replace_and_settle(cluster, new, release)
    wait_format(cluster, NEWEST)
    check_kept(facts, new)

    # The old release does not update the files that today's program has left in the state directory.
    there_and_back(cluster, cluster.fail_over)
    for node in (new, old, old_witness):
        replace_and_settle(cluster, node, TODAY)
    wait_format(cluster, NEWEST)
    cluster.fail_over()
    note(cluster.check_rows())


@variant("upgrade-8-way-back", "but to 0.8.0", {"release": FORMAT_8})
@scenario(long=True, durability=None, root=True, bare=OLD_PROGRAMS)
def upgrade_9_way_back(stage, note, release=RELEASE_9):
    """a cluster that has run wholly on today's programs and module goes back to 0.9.0 under load, and fails over there"""
    cluster = found(stage, release)
    old_settings = agreed_facts(cluster.primary())["settings"]
    for node in cluster.nodes:
        replace_and_settle(cluster, node, TODAY)
    named_problems.follow(cluster.primary(), "module_outdated", cluster.primary())
    load_new_module(cluster)
    cluster.fill_log()
    cluster.live_through_history()

    primary = cluster.primary()
    facts, postmasters, begun_us = agreed_facts(primary), cluster.postmasters(), now_us()
    facts["settings"] = {name: facts["settings"][name] for name in old_settings}
    for node in (*cluster.others(primary), primary):
        replace_and_settle(cluster, node, release)
    wait_format(cluster, NEWEST)
    cluster.writes_go_on()
    check_no_gap(cluster, begun_us, note)
    check_same_servers(cluster, postmasters)
    for node in cluster.nodes:
        check_kept(facts, node)

    cluster.fail_over()  # to a server that still has today's module
    cluster.switch_over()
    load_new_module(cluster)
    note(cluster.check_rows())
