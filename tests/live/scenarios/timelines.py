"""Timeline numbers: a restore finds each of them in each kind of archive, and no two servers' WAL passes for one."""

import contextlib
import glob
import os
import signal

from helpers.control_data import history
from helpers.emergencies import code_of, rejoin
from shell import Failure, now_us, wait_for, write_file
from streamed import BarmanBackup, StreamedBackup
from trial import Trial, scenario
from wal import is_well, new_cluster, switch_to

BARE = "it has an archive and a backup of its own"
TWIN_BARE = "its server by hand would write into the archive"
TWIN_UNFENCED = "the module lets nobody write on a server that was promoted by hand"
WAIT_S = 60


def timeline(cluster):
    return int(cluster.status()["primary"]["timeline"])


def change_primary(trial, fault=None):
    """By a switchover, or by this fault of the primary."""
    cluster = trial.cluster
    trial.primary = cluster.wait_settled()
    trial.fault(now_us())
    if fault:
        trial.fault(fault(trial.primary))
        trial.writes_again(deadline_s=WAIT_S)
        trial.heal()
    else:
        switch_to(cluster, next(node for node in cluster.data_nodes if node is not trial.primary))
    trial.primary = cluster.wait_settled(2 * WAIT_S)
    trial.writes_again()


@scenario(data=3, witnesses=0, fresh=True, root=True, program="barman", bare=BARE)
def barman_streams(trial):
    """with PostGIS and a streaming Barman, the backup from before five changes of the primary restores every row"""
    cluster = trial.cluster
    has_postgis = trial.primary.sql("SELECT 1 FROM pg_available_extensions WHERE name = 'postgis'")
    if has_postgis:
        trial.primary.sql("CREATE EXTENSION postgis; CREATE TABLE places (at geometry)", database="app", timeout_s=WAIT_S)
    else:
        # `make deps-all` installs it only for the system's PostgreSQL, and the fetched versions come without it.
        trial.note("left out: PostGIS is not installed" if trial.cluster.pg.startswith("/usr/") else "without PostGIS")
    backup = BarmanBackup(cluster).begin()
    for fault in (None, lambda node: node.kill_postmaster(), None, lambda node: node.host.kill(), None):
        change_primary(trial, fault)
        if has_postgis:
            canceled = trial.primary.host.run(trial.primary.psql("app") + [
                "-c", "INSERT INTO places SELECT ST_Point(1, 2)", "-c", "SET statement_timeout = '200ms'",
                "-c", "SELECT pg_sleep(3)"], check=False).stderr
            if "statement timeout" not in canceled:
                raise Failure(f"the statement was to time out: {canceled}")

    def all_places():
        if has_postgis and backup.copy.value("SELECT count(*) FROM places WHERE ST_X(at) = 1", database="app") != "5":
            raise Failure("the restore lacks rows of PostGIS")
    backup.check_restored = all_places
    backup.check(trial)
    backup.barman("check", "main")
    is_well(trial.primary)
    trial.note(f"timeline {timeline(cluster)}")


def lose_winner(trial):
    """The primary dies, and so does the first winner, before it is promoted."""
    cluster, old = trial.cluster, trial.primary
    standbys = [node for node in cluster.data_nodes if node is not old]
    startups = {node: int(node.value("SELECT pid FROM pg_stat_activity WHERE backend_type = 'startup'"))
                for node in standbys}

    def elected():
        for node in standbys:
            if (node.status() or {}).get("primary", {}).get("node_id") == node.number:
                node.host.signal(startups[node], signal.SIGSTOP)
                return node
        return None
    moment = old.kill_postmaster()
    wait_for("a winner", elected, WAIT_S, 0.001).host.kill()
    return moment


@scenario(data=3, witnesses=0, fresh=True, root=True, bare=BARE)
def skipped_numbers_streamed(trial):
    """pg_receivewal gets the numbers of a lost winner and of a promotion by hand too, from any node"""
    cluster = trial.cluster
    backup = StreamedBackup(cluster).begin()
    change_primary(trial, lambda _: lose_winner(trial))
    if timeline(cluster) < 3:
        raise Failure(f"the second winner has timeline {timeline(cluster)}, which was the first one's")
    backup.catch_up()

    # The program misses the next skipped number, and gets it from a node that was a standby then.
    os.killpg(backup.receiver.pid, signal.SIGSTOP)
    trial.primary.sql("SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots WHERE slot_name = 'backup'")
    skipped = timeline(cluster) + 1
    node = cluster.others(trial.primary)[-1]
    trial.primary.sql("CHECKPOINT")
    node.pg_ctl("-W", "promote")
    wait_for("the promotion by hand", lambda: os.path.exists(history(node, skipped)), WAIT_S, 0.02)
    wait_for("the rewind", lambda: glob.glob(node.host.path("state", "diverged", "*", f"{skipped:08X}.history")), WAIT_S)
    for _ in range(2):
        change_primary(trial)
    if timeline(cluster) != skipped + 2:
        raise Failure(f"the timeline is {timeline(cluster)}, and not {skipped + 2}")
    os.killpg(backup.receiver.pid, signal.SIGCONT)
    backup.check(trial)
    is_well(trial.primary)


@scenario(fresh=True, root=True, bare=BARE)
def gap_after_promote(trial):
    """standby promote skips many numbers: status names the streamed archive, and one command repairs it over ssh"""
    cluster, survivor = trial.cluster, trial.standbys[0]
    backup = StreamedBackup(cluster).begin()
    trial.fault(now_us())
    for node in cluster.others(survivor):
        node.host.kill()
    wait_for("the survivor to miss the others", lambda: "no majority" in survivor.status_text(), WAIT_S)
    survivor.rmctl("standby", "promote", f"--confirm={code_of(survivor, trial)}", timeout_s=2 * WAIT_S)
    trial.failover(WAIT_S)
    for node in cluster.others(survivor):
        node.boot()
        rejoin(node)
    backup.catch_up()
    wait_for("status to name the gap", lambda: "rmctl archive repair" in survivor.status_text(), WAIT_S, 0.3)

    # As ssh does, this gives the last argument to a shell.
    folder = survivor.host.mkdir("it's ssh")
    write_file(os.path.join(folder, "ssh"), '#!/bin/sh\n[ "$2" = me@backups ] && exec sh -c "$3"\n', 0o755)
    os.symlink(backup.folder, os.path.join(folder, "$wal"))
    survivor.host.run(["env", f"PATH={folder}:/usr/bin:/bin", cluster.program("rmctl"), "-f", survivor.conf, "archive",
                       "repair", f"me@backups:{folder}/$wal"])
    wait_for("the end of the warning", lambda: "rmctl archive repair" not in survivor.status_text(), WAIT_S, 0.3)
    change_primary(trial)
    backup.check(trial)
    is_well(trial.primary)


def twin_comes_back(trial, same_position):
    cluster, twin = trial.cluster, trial.standbys[1]
    trial.check_records()
    trial.primary.sql("CHECKPOINT")
    given = timeline(cluster) + 1
    twin.stop_daemon(signal.SIGKILL)
    if not same_position:
        twin.host.cut([other.host for other in cluster.others(twin)] + [cluster.client])
        trial.primary.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication"
                          f" WHERE client_addr = '{twin.host.address}'")
        trial.primary.sql("CREATE TABLE public.later ()", timeout_s=WAIT_S)
    # After a clean stop, each standby that it reaches has all its WAL.
    trial.primary.pg_ctl("-m", "fast", "stop", check=False)
    twin.pg_ctl("promote")
    twin.sql("SET synchronous_commit = local; CREATE TABLE by_hand AS SELECT generate_series(1, 1000)", database="app")
    # Somebody undoes it, so that the daemon finds a standby.
    twin.pg_ctl("-m", "fast", "stop")
    twin.host.run(["touch", os.path.join(twin.data, "standby.signal")])
    with open(os.path.join(twin.data, "postgresql.auto.conf"), "a", encoding="utf-8") as file:
        file.write("primary_conninfo = ''\n")
    cluster.start_plain(twin)

    winner = trial.standbys[0]
    wait_for("the promotion of the winner", lambda: os.path.exists(history(winner, given)), WAIT_S)
    begins = []
    for node in (winner, twin):
        with open(history(node, given), encoding="utf-8") as file:
            begins.append(file.read().splitlines()[-1].split()[1])
    if (begins[0] == begins[1]) != same_position:
        raise Failure(f"the two timelines {given} begin at {begins}")
    trial.begin_load()
    trial.writes_again(200, WAIT_S)
    trial.fault(now_us())
    trial.heal()
    cluster.wait_settled(2 * WAIT_S)
    if twin.value("SELECT count(*) FROM pg_class WHERE relname = 'by_hand'", database="app") != "0":
        raise Failure(f"{twin.name} still has what it wrote on its own timeline {given}")
    if not glob.glob(twin.host.path("state", "diverged", "*", f"{given:08X}" + "?" * 16)):
        raise Failure(f"what {twin.name} wrote on its own timeline {given} was not kept")


@scenario(data=3, witnesses=2, root=True, bare=TWIN_BARE, unfenced=TWIN_UNFENCED)
def twin_timeline(trial):
    """a standby is promoted by hand to the winner's number at the same position, unseen: it is rewound all the same"""
    twin_comes_back(trial, same_position=True)


@scenario(data=3, witnesses=2, root=True, bare=TWIN_BARE, unfenced=TWIN_UNFENCED)
def twin_number(trial):
    """the same at an earlier position"""
    twin_comes_back(trial, same_position=False)


@contextlib.contextmanager
def under_load(cluster, note):
    trial = Trial(cluster, "quorum", note)
    try:
        yield trial
    finally:
        trial.stop()


@scenario(durability=(), root=True, bare=BARE)
def number_in_archive(stage, note):
    """a restored copy has archived the next number: the switchover takes the one after it, and both archives restore"""
    cluster = new_cluster(stage)
    archive = cluster.client.mkdir("archive")
    cluster.conf = (f"archive_mode = on\narchive_command = 'test ! -f {archive}/%f && cp %p {archive}/%f'\n"
                    f"restore_command = 'cp {archive}/%f %p'\n")
    cluster.found()
    with under_load(cluster, note) as trial:
        backup = StreamedBackup(cluster).begin()
        write_file(os.path.join(archive, "00000002.history"), "1\t0/100028\tbefore 2026-01-31\n", 0o600,
                   cluster.place.owner)
        token = trial.primary_token()
        change_primary(trial)
        if (timeline(cluster), trial.primary_token()) != (3, token + 1):
            raise Failure(f"one election was to give timeline 3: {cluster.status()['primary']}")
        backup.check(trial, archive)
