"""Upgrades of clusters of the releases 0.4.0 to 0.9.0."""

from helpers.releases import (OLD_PROGRAMS, begin_backup, check_no_gap, check_restore, check_same_servers, found, join_witness,
                              load_new_module, replace_and_settle, roll, there_and_back, wait_format)
from releases import FORMAT_4, FORMAT_5, FORMAT_6, FORMAT_7, FORMAT_8, NEWEST, RELEASE_9, TODAY, agreed_facts, check_kept
from shell import now_us
from streamed import StreamedBackup
from trial import scenario, variant


@variant("upgrade-9-rolling", "but from 0.9.0", {"release": RELEASE_9})
@variant("upgrade-8-rolling", "but from 0.8.0", {"release": FORMAT_8})
@variant("upgrade-7-rolling", "but from 0.7.0", {"release": FORMAT_7})
@variant("upgrade-6-rolling", "but from 0.6.0", {"release": FORMAT_6})
@variant("upgrade-5-rolling", "but from 0.5.0", {"release": FORMAT_5})
@scenario(long=True, durability=None, root=True, bare=OLD_PROGRAMS)
def upgrade_4_rolling(stage, note, release=FORMAT_4):
    """from 0.4.0 host by host under load, with a downgrade; then a failover, the new module, and a restore"""
    cluster = found(stage, release, data=3, witnesses=0)
    backup = begin_backup(cluster, StreamedBackup)
    roll(cluster, release, note)
    cluster.fail_over()  # to a server with the old module
    load_new_module(cluster)
    check_restore(cluster, backup, note)


@variant("upgrade-9-mixed", "but with 0.9.0", {"release": RELEASE_9})
@variant("upgrade-8-mixed", "but with 0.8.0", {"release": FORMAT_8})
@variant("upgrade-7-mixed", "but with 0.7.0", {"release": FORMAT_7})
@variant("upgrade-6-mixed", "but with 0.6.0", {"release": FORMAT_6})
@variant("upgrade-5-mixed", "but with 0.5.0", {"release": FORMAT_5})
@scenario(long=True, durability=None, root=True, bare=OLD_PROGRAMS)
def upgrade_4_mixed(stage, note, release=FORMAT_4):
    """0.4.0 beside today's programs: failovers and switchovers in both directions, joins, a downgrade, the upgrade"""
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
    wait_format(cluster, {FORMAT_4: 4, FORMAT_5: 5, FORMAT_6: 6}.get(release, NEWEST))
    check_kept(facts, new)

    # The old release does not update the files that today's program has left in the state directory.
    there_and_back(cluster, cluster.fail_over)
    for node in (new, old, old_witness):
        replace_and_settle(cluster, node, TODAY)
    wait_format(cluster, NEWEST)
    cluster.fail_over()
    note(cluster.check_rows())


@variant("upgrade-9-way-back", "but to 0.9.0", {"release": RELEASE_9})
@variant("upgrade-8-way-back", "but to 0.8.0", {"release": FORMAT_8})
@scenario(long=True, durability=None, root=True, bare=OLD_PROGRAMS)
def upgrade_7_way_back(stage, note, release=FORMAT_7):
    """a cluster that has run wholly on today's programs and module goes back to 0.7.0 under load, and fails over there"""
    cluster = found(stage, release)
    old_settings = agreed_facts(cluster.primary())["settings"]
    for node in cluster.nodes:
        replace_and_settle(cluster, node, TODAY)
    load_new_module(cluster)
    cluster.fill_log()
    cluster.live_through_history()

    primary = cluster.primary()
    facts, postmasters, begun_us = agreed_facts(primary), cluster.postmasters(), now_us()
    facts["settings"] = {name: facts["settings"][name] for name in old_settings}
    for node in (*cluster.others(primary), primary):
        replace_and_settle(cluster, node, release)
    wait_format(cluster, 7)
    cluster.writes_go_on()
    check_no_gap(cluster, begun_us, note)
    check_same_servers(cluster, postmasters)
    for node in cluster.nodes:
        check_kept(facts, node)

    cluster.fail_over()  # to a server that still has today's module
    cluster.switch_over()
    load_new_module(cluster)
    note(cluster.check_rows())
