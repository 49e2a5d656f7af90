"""The recipes of docs/backups.md with pgBackRest, as the page prints them, on a cluster that has had a switchover."""

import os
import re
import shutil

import manual
from checks import expect
from helpers.backups import (RecipeCluster, commit_as_printed, each_case, lose_all_data, lose_hosts, promote_a_copy, sees,
                             with_backups)
from restoring import BARE, check_marks, checksums, commit, make_marks, mark, restore
from shell import Failure, write_file
from trial import scenario


@scenario(durability=(), program="pgbackrest", bare=BARE)
def recipes_of_backups(stage, note):
    """backups by cron with retention, the drill's timer, a restore to a time, and the restore that undoes it"""
    cluster = with_backups(stage)
    first, second = cluster.data_nodes
    weekly, daily = manual.blocks("Make backups")[2]

    def retention():
        for line in (weekly, weekly, daily):
            cluster.run_cron(line)
        if (kept := cluster.backup_types()) != ["full", "full", "diff"]:
            raise Failure(f"the repository has these backups: {kept}")

    def timer():
        by_hand, enable = manual.blocks("Test the backups")[0]
        expect(cluster.shell(first, by_hand), "has passed", "pgBackRest")
        unit = manual.read("packaging", enable.split()[-1].replace(".timer", "@.service"))  # what the timer runs per cluster
        command = re.search(r"^ExecStart=/usr/local/bin/(.*)$", unit, re.M).group(1)
        said = [cluster.shell(node, command, {"-f /etc/raftmgr/%i/raftmgr.conf ": ""}) for node in (first, second)]
        expect(said[0], "has passed")
        expect(said[1], "nothing is done")

    def to_a_time_and_back():
        target = mark(cluster, "a")
        mark(cluster, "accident")
        cluster.run_cron(daily)
        given_up = mark(cluster, "b")
        mark(cluster, "never")
        commands = manual.blocks("Restore to a point in time")[0]
        cluster.shell(first, commands[0], {"2026-01-31 12:00:00": target})
        expect(cluster.shell(first, f"echo 'SELECT count(*) || name FROM marks GROUP BY name' | {commands[1]}", {"shop": "app"}),
               "1a (1 row)")
        commit_as_printed(cluster, first, commands[2:4])
        check_marks(cluster, "a")
        cluster.archived()
        restore(first, "--to", given_up)  # from a backup that the highest timeline does not have
        sees(first, "a accident b")
        restore(first, "--cancel")
        expect(cluster.shell(first, commands[4]), "no restore test has verified")

    def take_out_of_one_stanza():
        shutil.copytree(f"{cluster.repository}/archive/main", f"{cluster.repository}/archive/shop")
        for top, folders, _ in os.walk(f"{cluster.repository}/archive/shop"):
            for name in (".", *folders):
                os.chown(os.path.join(top, name), *cluster.place.owner)
        before, take_out = checksums(f"{cluster.repository}/archive/shop"), ("--take-out", "00000004", "--force")
        refused = first.rmctl("archive", "repair", cluster.repository, *take_out, check=False)
        if refused.returncode == 0 or checksums(f"{cluster.repository}/archive/shop") != before:
            raise Failure("the archive of another cluster has lost files")
        expect(refused.stderr, "several archives", "archive/main")
        first.rmctl("archive", "repair", f"{cluster.repository}/archive/shop", *take_out)
        if not cluster.files("shop.raftmgr-aside/*/*-1/00000004.history") or cluster.files("shop/*/00000004*/*"):
            raise Failure("the files are not aside, under their own paths")
    each_case(first, note, retention, timer, to_a_time_and_back, take_out_of_one_stanza)


@scenario(durability=(), program="pgbackrest", bare=BARE)
def recipe_of_new_hosts(stage, note):
    """on new hosts: the archive also has the timeline of somebody's test, so the operator chooses"""
    cluster = with_backups(stage)
    first = cluster.data_nodes[0]
    write_file(first.host.path("cluster.conf"), first.rmctl("config", "export").stdout, 0o644)
    mark(cluster, "a")
    cluster.run_cron(manual.blocks("Make backups")[2][0])
    promote_a_copy(cluster)
    mark(cluster, "b")
    cluster.archived()
    lose_hosts(cluster)
    commands = manual.blocks("Restore the whole cluster")[0]

    def two_histories():
        first.rmctl("config", "import", first.host.path("cluster.conf"))
        expect(restore(first, "--to", "latest", check=False), "two histories", "timeline 3", "timeline 4", "--timeline")
        first.rmctl("config", "reset", "archive_command")

    def chosen():
        expect(cluster.shell(first, f"{commands[0]} --timeline 3"), "another PostgreSQL system")
        commit_as_printed(cluster, first, commands[1:])
        check_marks(cluster, "a b")
    each_case(first, note, two_histories, chosen)


@scenario(durability=(), program="pgbackrest", bare=BARE)
def restore_with_passphrase(stage, note):
    """pgBackRest gets its passphrase from a file that its commands read first"""
    cluster = stage.new_cluster(1, 0, kind=RecipeCluster)
    node, variables = cluster.nodes[0], cluster.store.path("pgbackrest")
    write_file(variables, "export PGBACKREST_REPO1_CIPHER_TYPE=aes-256-cbc PGBACKREST_REPO1_CIPHER_PASS=word STANZA=main\n",
               0o644)
    program = f". {variables} && pgbackrest --stanza=$STANZA"
    cluster.conf = f"archive_mode = on\narchive_command = '{program} archive-push %p'\n"
    node.settings["restore_command"] = f"{program} archive-get %f %p"
    cluster.found()
    make_marks(cluster)
    cluster.shell(node, f"{program} stanza-create && {program} backup")
    plain = os.path.join(cluster.store.mkdir("plain"), "backup")
    cluster.shell(node, f"pg_basebackup -D {plain} -c fast --no-sync")
    mark(cluster, "a")
    cluster.archived()

    def from_the_repository():
        restore(node, "--to", "latest")
        sees(node, "a")

    def all_lost():
        lose_all_data(cluster)
        restore(node, "--to", "latest", "--backup", plain)
        sees(node, "a")
        commit(cluster, node)
    each_case(node, note, from_the_repository, all_lost)
