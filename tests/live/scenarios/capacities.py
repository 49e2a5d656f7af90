"""Old and large installations: a long history, long commands, and the notes about limits that remain."""

import os

import named_problems
from checks import expect, hold
from helpers.archives import Archive, await_rows
from restoring import ArchivingCluster, mark, new_cluster, restore
from shell import wait_for
from trial import scenario
from wal import BARE, SAID_S, is_well, switch_when_ready, write_segments

SWITCHOVERS = 35    # a report has 32 rows of a history
RETURN_S = 120


@scenario(durability=(), bare=BARE)
def archive_down_for_many_timelines(stage, note):
    """WAL from more than 32 timelines ago is archived, and a standby that has missed them all follows without a clone"""
    archive = Archive(stage, data=4, witnesses=0)
    cluster = archive.cluster
    archive.found()
    *pair, third, absent = cluster.data_nodes
    archive.await_all(pair[0])
    await_rows(absent, pair[0])
    absent.host.kill()
    archive.set("down")
    for number in range(SWITCHOVERS):
        write_segments(pair[number % 2], 2)
        switch_when_ready(pair[1 - number % 2])
    switch_when_ready(third)
    note("switched")
    archive.set("down", False)
    archive.await_all(third)
    hold("the archive has no gap", "has a gap" not in third.status_text())
    archive.check_restore(third)
    note("restored")
    absent.host.heal()
    absent.boot()
    cluster.wait_settled(RETURN_S)
    await_rows(absent, third)


class LongCommandCluster(ArchivingCluster):
    """Its commands for the archive work only if they are run to their end."""

    def set_commands(self, length):
        def padded(command):
            return "A=" + f"; {command}".rjust(length - 2, "x")
        for node in self.data_nodes:
            node.sql(f"ALTER SYSTEM SET archive_command = '{padded(self.archive_command.format(archive=self.archive))}'")
            node.sql(f"ALTER SYSTEM SET restore_command = '{padded(f'cp {self.archive}/%f %p')}'")
            node.sql("SELECT pg_reload_conf()")


@scenario(durability=(), bare=BARE, min_pg=16)
def archive_commands_are_long(stage, _note):
    """a restore reads the archive through commands of 8191 bytes; a longer one is a note, and the restore is refused"""
    cluster = new_cluster(stage, kind=LongCommandCluster)
    primary, standby = cluster.data_nodes
    backup = cluster.back_up()
    mark(cluster, "kept")
    cluster.set_commands(8191)
    restore(standby, "--drill", "--backup", backup)    # which takes no WAL from the node's own pg_wal
    hold("there is no note", "archive_command_too_long" not in named_problems.names(primary))

    cluster.set_commands(9000)
    named_problems.wait(primary, "archive_command_too_long", standby, RETURN_S, quotes=["8191"])
    wait_for("the standby's server to have its whole restore_command",
             lambda: standby.value(f"SELECT current_setting('restore_command') LIKE '%x; cp {cluster.archive}/%'") == "t",
             SAID_S)
    is_well(primary)
    expect(restore(standby, "--to", "latest", "--backup", backup, check=False), "has more than 8191 bytes")


@scenario(durability=(), bare="it adds files to the data directory")
def many_files_in_data_directory(stage, _note):
    """more than 100,000 foreign entries in the data directory are a note"""
    cluster = stage.new_cluster()
    cluster.found()
    primary = cluster.primary()
    folder = os.path.join(primary.data, "many")
    os.mkdir(folder, 0o700)
    os.chown(folder, *cluster.place.owner)
    for number in range(100_001):
        path = os.path.join(folder, str(number))
        os.mknod(path, 0o600)
        os.chown(path, *cluster.place.owner)
    named_problems.wait(primary, "files_not_checked", primary, RETURN_S)
    is_well(primary)
