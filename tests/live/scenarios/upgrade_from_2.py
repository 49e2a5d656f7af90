"""Upgrades of clusters of format 2, with their fence module and the timelines that they have skipped."""

import named_problems
from checks import wait_says
from helpers.releases import (GAP, OLD_PROGRAMS, begin_backup, check_restore, found, join_witness, load_new_module,
                              replace_and_settle, roll, wait_format, wait_logs)
from patience import EARLY_RELEASE
from releases import FORMAT_2, NEWEST, PATIENCE_S, TODAY, agreed_facts, check_kept
from shell import Failure, stays, wait_for
from streamed import BarmanBackup, StreamedBackup
from trial import scenario


def timeline(cluster):
    return agreed_facts(cluster.primary())["primary"]["timeline"]


def repair_archive(cluster, backup, note):
    """Status names the gap, which does cost rows, until the command has filled it."""
    primary = cluster.primary()
    wait_says(primary, GAP, "backup streams")
    if not (lost := backup.missing_rows(cluster.load)):
        raise Failure("the archive has no gap, so there is nothing to repair")
    note(f"the gap loses {lost} rows")
    lacks = primary.rmctl("archive", "repair", "--dry-run", backup.folder).stderr
    if "lacks 00000002.history" not in lacks or GAP not in primary.status_text():
        raise Failure(f"a dry run was to name the file, and to change nothing: {lacks}")
    if primary.rmctl("archive", "repair", primary.host.mkdir("empty"), check=False).returncode == 0:
        raise Failure("a directory without an archive has passed for the repaired one")
    primary.rmctl("archive", "repair", backup.folder)
    wait_for("the end of the warning", lambda: GAP not in primary.status_text(), PATIENCE_S, 0.3)


@scenario(long=True, durability=None, root=True, bare=OLD_PROGRAMS, patient=EARLY_RELEASE)
def upgrade_2_rolling(stage, note):
    """from format 2 host by host under load, with a step back; then the new module, and a whole streamed archive"""
    cluster = found(stage, data=3, witnesses=0)
    backup = begin_backup(cluster, StreamedBackup)
    roll(cluster, FORMAT_2, note, lambda primary, last: wait_says(
        primary, f"{last.name} 0.2.0", f"waits for the upgrade of raftmgr on {last.name}", "Until format 3"))
    repair_archive(cluster, backup, note)
    before = timeline(cluster)
    cluster.fail_over()  # to a server with the old module
    if timeline(cluster) != before + 1:
        raise Failure(f"timeline {timeline(cluster)} has followed {before}")
    named_problems.wait(cluster.primary(), "module_outdated")
    load_new_module(cluster)
    check_restore(cluster, backup, note)


@scenario(long=True, durability=None, root=True, program="barman", bare=OLD_PROGRAMS, patient=EARLY_RELEASE)
def upgrade_2_barman(stage, note):
    """one command fills the gaps that format 2 has left in the archive of a streaming Barman"""
    cluster = found(stage)
    backup = begin_backup(cluster, BarmanBackup)
    cluster.live_through_history()
    for node in reversed(cluster.nodes):
        replace_and_settle(cluster, node, TODAY)
    wait_format(cluster, NEWEST)
    repair_archive(cluster, backup, note)
    cluster.switch_over()
    check_restore(cluster, backup, note)
    backup.barman("check", "main")


@scenario(long=True, durability=None, root=True, bare=OLD_PROGRAMS, patient=EARLY_RELEASE)
def upgrade_2_mixed(stage, note):
    """formats 2 and 3 side by side: failovers and joins work, format_max holds, and format 3 shuts the old program out"""
    cluster = found(stage)
    old_primary = cluster.primary()
    standby, witness = cluster.others(old_primary)
    replace_and_settle(cluster, standby, TODAY)
    cluster.fail_over()  # from the old program to the new one
    cluster.fail_over()  # and back
    joined = [join_witness(cluster, TODAY), join_witness(cluster, FORMAT_2)]

    standby.rmctl("config", "set", "format_max", "2")
    for node in (old_primary, witness, joined[1]):
        replace_and_settle(cluster, node, TODAY)
    cluster.fill_log()  # today's program writes the snapshots of format 2
    cluster.switch_over()
    stays("format 2", lambda: standby.ask("status")["format"]["agreed"] == 2, 2)
    replace_and_settle(cluster, standby, FORMAT_2)
    check_kept(agreed_facts(standby), old_primary)
    replace_and_settle(cluster, standby, TODAY)
    standby.rmctl("config", "set", "format_max", "none")
    wait_format(cluster, NEWEST)

    token = agreed_facts(standby)["primary"]
    old_primary.stop_daemon()
    cluster.install(old_primary, FORMAT_2)
    old_primary.start_daemon()
    wait_logs(old_primary, "upgrade this node")
    cluster.writes_go_on()
    replace_and_settle(cluster, old_primary, TODAY)
    if agreed_facts(standby)["primary"] != token:
        raise Failure("the old program has caused a failover")
    note(cluster.check_rows())
