"""Upgrades of clusters of release 0.3.0."""

from helpers.releases import (OLD_PROGRAMS, begin_backup, check_restore, found, join_witness, load_new_module, replace_and_settle,
                              roll, there_and_back, wait_format)
from helpers.torn_wal import CONF, ROWS, await_rows, check_keeps, commit_rows, rows_on, second_failover, tear
from patience import EARLY_RELEASE
from releases import FORMAT_3, TODAY, MixedCluster, agreed_facts, check_kept
from shell import Failure, wait_for
from streamed import StreamedBackup
from trial import FAILOVER_S, scenario
from wal import SmallWalCluster


@scenario(long=True, durability=None, root=True, bare=OLD_PROGRAMS, patient=EARLY_RELEASE)
def upgrade_3_rolling(stage, note):
    """from 0.3.0 host by host under load, with a step back; then a failover, the new module, and a whole streamed archive"""
    cluster = found(stage, FORMAT_3, data=3, witnesses=0)
    backup = begin_backup(cluster, StreamedBackup)
    roll(cluster, FORMAT_3, note)
    cluster.fail_over()  # to a server with the old module
    load_new_module(cluster)
    check_restore(cluster, backup, note)


@scenario(long=True, durability=None, root=True, bare=OLD_PROGRAMS, patient=EARLY_RELEASE)
def upgrade_3_mixed(stage, note):
    """0.3.0 beside today's programs: failovers and switchovers in both directions, under either witness; joins; a step back"""
    cluster = found(stage, FORMAT_3)
    new, witness = cluster.others(cluster.primary())
    old_settings = agreed_facts(new)["settings"]
    for node in (new, witness):
        replace_and_settle(cluster, node, TODAY)
        there_and_back(cluster, cluster.fail_over)
        there_and_back(cluster, cluster.switch_over)
    join_witness(cluster, TODAY)
    join_witness(cluster, FORMAT_3)

    cluster.fill_log()  # the old program has to read a snapshot that today's has written
    facts = agreed_facts(cluster.leader())
    facts["settings"] = {name: facts["settings"][name] for name in old_settings}  # 0.3.0 cannot show a newer one
    replace_and_settle(cluster, new, FORMAT_3)
    wait_format(cluster, 3)
    check_kept(facts, new)
    note(cluster.check_rows())


class MixedSmallWalCluster(MixedCluster, SmallWalCluster):
    conf = CONF


def stall_old_standby(stage, witness_release):
    """After a failover, n3 of 0.3.0 waits for the rest of a torn record. n1 has today's programs, and confirms rows."""
    cluster = stage.new_cluster(3, 2, kind=MixedSmallWalCluster, release=FORMAT_3)
    first, second, third = cluster.data_nodes
    for witness in cluster.witnesses:
        cluster.install(witness, witness_release)
    cluster.found()
    replace_and_settle(cluster, first, TODAY)
    wait_for("a witness to lead", lambda: cluster.leader() in cluster.witnesses, 2 * FAILOVER_S)
    cluster.wait_settled()
    tear(first, [second, third])
    first.host.kill()
    if cluster.wait_primary(first) is not second:
        raise Failure(f"{second.name} should have been elected")
    first.boot()
    commit_rows(second)
    await_rows(first)
    if rows_on(third):
        raise Failure(f"{third.name} should wait for the rest of the record")
    cluster.claim_tested = True
    return cluster


@scenario(long=True, durability=None, root=True, bare=OLD_PROGRAMS, patient=EARLY_RELEASE)
def upgrade_3_torn(stage, _note):
    """an old standby reports a timeline of which it has no byte: today's Raft leader does not believe it"""
    cluster = stall_old_standby(stage, TODAY)
    first, second, _ = cluster.data_nodes
    if (count := rows_on(second_failover(cluster, second, first))) != ROWS:
        raise Failure(f"the new primary has {count} of {ROWS} acknowledged rows")


@scenario(long=True, durability=None, root=True, bare=OLD_PROGRAMS, patient=EARLY_RELEASE)
def upgrade_3_torn_elected(stage, _note):
    """an old Raft leader elects that standby: the upgraded one keeps the lost commits, and says so"""
    cluster = stall_old_standby(stage, FORMAT_3)
    first, second, third = cluster.data_nodes
    if second_failover(cluster, second, first) is not third:
        raise Failure(f"0.3.0 should have elected {third.name}")
    check_keeps(first, first)


@scenario(long=True, durability=None, root=True, bare=OLD_PROGRAMS, patient=EARLY_RELEASE)
def upgrade_3_torn_repaired(stage, _note):
    """the upgrade of that standby makes it stream"""
    cluster = stall_old_standby(stage, FORMAT_3)
    cluster.replace(cluster.nodes[2], TODAY)
    await_rows(cluster.nodes[2])
