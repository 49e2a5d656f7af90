"""Upgrades of clusters of release 0.3.0. Both sides speak format 3, so no agreement keeps the new rules from the old ones."""

from releases import FORMAT_3, NEWEST, TODAY, agreed_facts, check_kept
from scenarios.from_releases import OLD_PROGRAMS, join_witness, replace_and_settle, wait_format
from scenarios.upgrade_from_2 import begin_backup, check_restore, found, load_new_module, roll
from shell import Failure
from streamed import StreamedBackup
from trial import scenario


def there_and_back(cluster, change):
    """The primary moves from one release to the other, and back."""
    for _ in range(2):
        before = cluster.primary()
        change()
        if cluster.primary() is before:
            raise Failure(f"{before.name} is still the primary")
        cluster.writes_go_on()


@scenario(long=True, durability=None, root=True, bare=OLD_PROGRAMS)
def upgrade_3_rolling(stage, note):
    """from 0.3.0 host by host under load, with a step back; then a failover, the new module, and a whole streamed archive"""
    cluster = found(stage, FORMAT_3, data=3, witnesses=0)
    backup = begin_backup(cluster, StreamedBackup)
    roll(cluster, FORMAT_3, note)
    cluster.fail_over()  # to a server with the old module
    load_new_module(cluster)
    check_restore(cluster, backup, note)


@scenario(long=True, durability=None, root=True, bare=OLD_PROGRAMS)
def upgrade_3_mixed(stage, note):
    """0.3.0 beside today's programs: failovers and switchovers in both directions, under either witness; joins; a step back"""
    cluster = found(stage, FORMAT_3)
    new, witness = cluster.others(cluster.primary())
    for node in (new, witness):
        replace_and_settle(cluster, node, TODAY)
        there_and_back(cluster, cluster.fail_over)
        there_and_back(cluster, cluster.switch_over)
    join_witness(cluster, TODAY)
    join_witness(cluster, FORMAT_3)

    cluster.fill_log()  # the old program has to read a snapshot that today's has written
    facts = agreed_facts(cluster.leader())
    replace_and_settle(cluster, new, FORMAT_3)
    wait_format(cluster, NEWEST)
    check_kept(facts, new)
    note(cluster.check_rows())
