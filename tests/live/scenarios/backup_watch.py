"""Status shows the last backup and the times that can be restored, and claims nothing that the repository cannot give."""

import datetime
import glob
import json
import os
import re
import signal
import time

import named_problems
from checks import expect
from helpers.backups import RecipeCluster
from restoring import ARCHIVE_S, BARE, RESTORE_S, ArchivingCluster, check_marks, commit, make_marks, mark, restore
from shell import Failure, read_file, wait_for, write_file
from streamed import BarmanBackup, end_segment
from trial import scenario

ANSWER_S = 60
HANG_S = 70
BARMAN = """[barman]
barman_user = {user}
barman_home = {home}
configuration_files_directory = {home}
log_file = {home}/barman.log
[main]
description = the cluster
conninfo = {conninfo}
streaming_conninfo = {conninfo}
backup_method = postgres
immediate_checkpoint = true
archiver = on
path_prefix = {pg}
"""
# Runs the command on this host, whatever the options and the destination are.
SSH = '#!/bin/sh\nwhile [ "$1" != barman@backup1 ]; do shift || exit; done\nshift\nexec sh -c "$*"\n'


class SshBarmanCluster(ArchivingCluster):
    """Only its archive_command says that there is a Barman."""

    archive_command = "barman-wal-archive -c {archive}/barman.ini backup1 main %p"


def seconds(text):
    return datetime.datetime.fromisoformat(text[:19] + "+00:00").timestamp()


def ask(node, within_s=ANSWER_S):
    """Has the daemon ask the tool again, and returns `backups` of its status."""
    begun = time.time()
    node.daemon.send_signal(signal.SIGHUP)

    def answered():
        status = node.status()
        shown, now = status["backups"], datetime.datetime.fromisoformat(status["at"] + ":00").timestamp()
        if not shown or not shown["known"] or now - shown["answer_age_ms"] / 1000 < begun:
            raise Failure(str(shown))
        return shown
    return wait_for(f"{node.name} to ask the backup tool", answered, within_s, 0.2)


def check_window(shown, since, until):
    """since: the end of a backup. until: the time that mark() has returned for the last commit in the archive."""
    if shown["error"] or not shown["restorable_from"] or seconds(shown["restorable_from"]) != since or \
            not -1 <= seconds(shown["restorable_to"]) - seconds(until) <= 1:
        raise Failure(f"the window should be from {time.asctime(time.gmtime(since))} to {until}: {shown}")


def late_mark(cluster, name):
    """A commit whose time differs from those of all events before and after it."""
    time.sleep(2.5)
    return mark(cluster, name)


def check_exit(cluster, wanted):
    for node in cluster.nodes:
        wait_for(f"status on {node.name} to exit with {wanted}",
                 lambda node=node: node.rmctl("status", check=False).returncode == wanted, ANSWER_S, 0.5)


def with_two_repositories(stage):
    """The stanza has had another PostgreSQL system before, as after an upgrade."""
    cluster = stage.new_cluster(kind=RecipeCluster)
    cluster.conf = "archive_mode = on\narchive_command = 'pgbackrest --stanza=main archive-push %p'\n"
    former = cluster.stranger(9, "former")
    cluster.give_pgbackrest(former)
    for node in (*cluster.data_nodes, former):
        node.host.variables.update(PGBACKREST_REPO2_PATH=cluster.store.path("second"), PGBACKREST_REPO2_RETENTION_FULL="9",
                                   PGBACKREST_REPO1_RETENTION_FULL="9", PGBACKREST_REPO1_BUNDLE="y",
                                   PGBACKREST_REPO2_BUNDLE="y")
    cluster.store.mkdir("second")
    cluster.shell(former, f"initdb --no-sync -D {former.data}")
    cluster.shell(former, "pgbackrest --stanza=main --no-online stanza-create && pgbackrest --stanza=main --no-online backup")
    cluster.found()
    make_marks(cluster)
    wait_for("the upgrade of the stanza", lambda: cluster.primary().host.run(
        ["pgbackrest", "--stanza=main", "stanza-upgrade"], False).returncode == 0, ARCHIVE_S, 0.5)
    return cluster


def back_up(cluster, repository):
    """Returns when the backup has ended."""
    primary = cluster.primary()
    cluster.shell(primary, f"pgbackrest --stanza=main --repo={repository} --type=full backup")
    return json.loads(primary.host.run(["pgbackrest", "info", "--output=json"]).stdout)[0]["backup"][-1]["timestamp"]["stop"]


def archive_mark(cluster, name):
    """Returns the time of the commit, and the files of its segment in both repositories."""
    moment = late_mark(cluster, name)
    segment = end_segment(cluster.primary())

    def files():
        found = glob.glob(f"{cluster.store.directory}/*/archive/main/*/*/{segment}-*.lz4")
        return len(found) == 2 and found
    return moment, wait_for(f"both repositories to have {segment}", files, ARCHIVE_S, 0.1)


@scenario(durability=(), program="pgbackrest", bare=BARE)
def backups_in_status(stage, note):
    """pgBackRest with two repositories and an upgraded stanza: holes, a failover, a new daemon, a witness and a restore"""
    cluster = with_two_repositories(stage)
    first, second = cluster.data_nodes
    http = f"{first.host.address}:{first.pg_port + 100}"
    first.configure(http_listen=http)
    expect(ask(first)["text"], "none of the present data")
    check_exit(cluster, 0)

    oldest = back_up(cluster, 1)
    _, between = archive_mark(cluster, "a")
    newest = back_up(cluster, 2)
    before_hole, _ = archive_mark(cluster, "b")
    _, behind = archive_mark(cluster, "c")
    archived, _ = archive_mark(cluster, "d")
    late_mark(cluster, "unarchived")
    for node in (first, second):
        shown = ask(node)
        check_window(shown, oldest, archived)
        if [seconds(row["last_ended"]) for row in shown["repositories"]] != [oldest, newest] or \
                seconds(shown["last_ended"]) != newest:
            raise Failure(f"the backups have ended at {oldest} and {newest}: {shown}")
    expect(" ".join(first.status_text().split()), "Last backup: ", "Restorable from", "Repository 2: ", "pgBackRest answered")
    expect(first.host.run(["curl", "-sS", f"http://{http}/ui"]).stdout, "Last backup: ", "Restorable from")
    metrics = re.sub(r'scope="\w+",name="\w+",?', "", first.host.run(["curl", "-sS", f"http://{http}/metrics"]).stdout)
    expect(metrics, "raftmgr_backup_known{} 1", f'raftmgr_backup_last_timestamp_seconds{{repository="2"}} {newest}',
           f"raftmgr_restorable_from_timestamp_seconds{{}} {oldest}", "raftmgr_restorable_to_timestamp_seconds{")
    expect(cluster.witnesses[0].status()["backups"]["text"], "only on the data nodes")
    note(shown["text"])

    for path in (between[0], behind[0]):
        os.rename(path, cluster.store.path(os.path.basename(path)))
    check_window(ask(first), oldest, archived)  # the other repository has both
    os.unlink(between[1])
    check_window(ask(first), newest, archived)
    os.unlink(behind[1])
    check_window(ask(first), newest, before_hole)
    wait_for("the hole to be a problem", lambda: ask(first) and "backup_wal_missing" in named_problems.names(first), HANG_S, 5)
    named_problems.wait(cluster.witnesses[0], "backup_wal_missing", quotes=[os.path.basename(behind[0])[:24]])
    os.rename(cluster.store.path(os.path.basename(behind[0])), behind[0])
    for node in (first, second):
        ask(node)
    check_exit(cluster, 0)
    note("holes")

    first.host.kill()
    cluster.wait_primary(not_node=first)
    target, _ = archive_mark(cluster, "e")
    check_window(ask(second), newest, target)
    first.boot()
    cluster.wait_settled(RESTORE_S)
    check_window(wait_for("the new daemon to ask", lambda: first.status()["backups"]["known"] and first.status()["backups"],
                          ANSWER_S), newest, target)
    note("failover")

    mark(cluster, "never")
    abandoned = back_up(cluster, 1)
    for node in (first, second):
        node.configure(backup_max_age="1s")
    time.sleep(2)
    for node in (first, second):
        ask(node)
    check_exit(cluster, 25)
    wait_for("one node to report it", lambda: [row["node_id"] for row in named_problems.rows(cluster.witnesses[0])
                                               if row["name"] == "backup_overdue"] == [first.number], ANSWER_S)
    for node in (first, second):
        node.configure(backup_max_age="0")
        ask(node)
    check_exit(cluster, 0)

    restore(second, "--to", target)
    primary = commit(cluster, second)
    check_marks(cluster, "a b c d unarchived e")
    restored, _ = archive_mark(cluster, "f")
    shown = ask(primary)
    check_window(shown, newest, restored)
    if seconds(shown["last_ended"]) != newest:
        raise Failure(f"the backup of {abandoned} does not lead to the restored data: {shown}")


@scenario(durability=(), program="pgbackrest", bare=BARE)
def backup_tool_hangs(stage, note):
    """a repository that fails or hangs gives "not known", and delays neither status nor the lease"""
    cluster = with_two_repositories(stage)
    primary = cluster.primary()
    ended = back_up(cluster, 1)
    archived, _ = archive_mark(cluster, "a")
    ask(primary)
    info = cluster.store.path("second/backup/main/backup.info")
    os.chmod(os.path.dirname(info), 0)
    shown = ask(primary)
    check_window(shown, ended, archived)
    expect(shown["text"], "Repository 2: not known (FileOpenError")
    os.chmod(os.path.dirname(info), 0o750)
    note(shown["text"])

    for path in (info, info + ".copy"):
        os.rename(path, path + ".aside")
        with open(path, "wb") as file:
            file.write(b"Salted__\xff\xfe\x01=\x80\n")  # as without the passphrase
    check_window(ask(primary), ended, archived)
    os.unlink(info)
    os.mkfifo(info, 0o666)
    token = primary.status()["primary"]
    primary.daemon.send_signal(signal.SIGHUP)

    def gives_up():
        begun = time.monotonic()
        status = primary.status()
        times.append(time.monotonic() - begun)
        return not status["backups"]["known"] and status["backups"]
    times = []
    shown = wait_for("the deadline", gives_up, HANG_S, 1)
    expect(shown["text"], "not known", "did not answer in time", "pgBackRest last answered")
    if shown["last_ended"] or shown["restorable_to"] or shown["answer_age_ms"] < 40000 or max(times) > 3 or \
            primary.status()["primary"]["token"] != token["token"]:
        raise Failure(f"status took up to {max(times):.1f} s, and shows {shown}")
    try:
        os.close(os.open(info, os.O_WRONLY | os.O_NONBLOCK))
    except OSError:
        note(shown["text"])
    else:
        raise Failure("pgBackRest still waits for the file")
    check_exit(cluster, 0)
    os.rename(info + ".aside", info)
    check_window(ask(primary), ended, archived)


def set_ends(home, days_ago):
    """Lets Barman's backups have ended so many days ago, the oldest first. Returns these times."""
    ends = [int(time.time()) - days * 86400 for days in days_ago]
    for path, end in zip(sorted(glob.glob(f"{home}/main/base/*/backup.info") + glob.glob(f"{home}/main/meta/*-backup.info")),
                         ends, strict=True):
        text = re.sub(r"(?m)^end_time=.*", f"end_time={datetime.datetime.fromtimestamp(end, datetime.timezone.utc)}",
                      read_file(path))
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
    return ends


@scenario(durability=(), program="barman-wal-archive", bare=BARE)
def barman_in_status(stage, note):
    """Barman is found by archive_command alone. A daily job that has failed for a week is a problem, a monthly one is not"""
    cluster = stage.new_cluster(1, 0, kind=SshBarmanCluster)
    node, home = cluster.nodes[0], cluster.archive
    ssh = os.path.join(node.host.mkdir("programs"), "ssh")
    write_file(ssh, SSH, 0o755)
    node.host.variables.update(PATH=f"{os.path.dirname(ssh)}:{cluster.pg}:/usr/bin:/bin")
    conninfo = f"host={node.host.path('sockets')} port={node.pg_port} user=postgres"
    write_file(f"{home}/barman.ini", BARMAN.format(user=cluster.place.user, home=home, pg=cluster.pg, conninfo=conninfo), 0o600,
               cluster.place.owner)
    cluster.found()
    make_marks(cluster)

    def barman(*words, check=True):
        return node.host.run(["barman", "--config", f"{home}/barman.ini", *words], check, timeout_s=RESTORE_S)

    def take_in(name):
        moment, segment = late_mark(cluster, name), end_segment(node)
        return moment, wait_for(f"Barman to have {segment}", lambda: barman("archive-wal", "main") and
                                glob.glob(f"{home}/main/wals/*/{segment}"), 2 * ARCHIVE_S, 0.2)[0]
    barman("check", "main", check=False)  # makes its directories
    expect(ask(node)["text"], "none of the present data", "Barman answered")
    take_in("a")
    barman("backup", "main")
    take_in("b")
    _, between = take_in("c")
    barman("backup", "main")
    archived, _ = take_in("d")
    for days_ago, problems, code in (((32, 2), [], 0), ((58, 30), [], 0), ((13, 6), [], 0), ((2, 1), [], 0),
                                     ((21, 14), ["backup_overdue"], 25), ((8, 7), ["backup_overdue"], 25)):
        ends = set_ends(home, days_ago)
        check_window(ask(node), ends[0], archived)
        wait_for(f"{problems} for backups of {days_ago} days ago", lambda problems=problems: problems == [
            name for name in named_problems.names(node) if name.startswith("backup")], ANSWER_S)
        check_exit(cluster, code)
    note(named_problems.text(node))
    os.unlink(between)
    check_window(ask(node), ends[1], archived)
    write_file(ssh, "#!/bin/sh\necho 'ssh: connect to host backup1 port 22: No route to host' >&2\nexit 255\n", 0o755)
    node.daemon.send_signal(signal.SIGHUP)
    wait_for("the failure", lambda: not node.status()["backups"]["known"], ANSWER_S)
    expect(node.status()["backups"]["text"], "not known", "No route to host", "Barman last answered")


@scenario(durability=(), root=True, program="barman", bare=BARE)
def streaming_barman_in_status(stage, note):
    """Barman streams, so a restore reaches a commit of the open segment, also after a failover"""
    cluster = stage.new_cluster()
    cluster.found()
    make_marks(cluster)
    backup = BarmanBackup(cluster).begin()
    first, second = cluster.data_nodes
    second.stop_daemon()
    second.configure(barman_host="localhost", barman_server="main", barman_config=backup.host.path("barman.conf"))
    second.start_daemon()
    cluster.wait_settled()
    backup.catch_up()

    def reaches(moment):
        shown = ask(second)
        # The events of raftmgr are commits too.
        if shown["restorable_from"] != shown["last_ended"] or not seconds(moment) - 1 <= seconds(shown["restorable_to"]) \
                <= time.time():
            raise Failure(f"the window should reach {moment}: {shown}")
        return shown["text"]
    for name in ("a", "b"):
        streamed = late_mark(cluster, name)
        note(wait_for("the streamed commit", lambda streamed=streamed: reaches(streamed), ANSWER_S, 1))
        if name == "a":
            first.host.kill()
            cluster.wait_primary(not_node=first)
            first.boot()
            cluster.wait_settled(RESTORE_S)
            backup.catch_up()
