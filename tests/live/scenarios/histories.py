"""A cluster works with each timeline history that PostgreSQL writes, and names one that it cannot read."""

import os
import re

import named_problems
from checks import expect
from helpers.clones import ArchivedCluster, rows
from helpers.hosts import went_well
from helpers.restores import history, restores_all, switch_and_archive
from shell import Failure, wait_for, write_file
from trial import scenario
from wal import switch_to

PROMOTIONS = 34     # more than a report has rows
POINT = "7\t0/1 \"ü\" # and so on"
WAIT_S = 60


def promote_by_hand(cluster, node):
    node.pg_ctl("-m", "fast", "stop")
    node.host.run(["touch", os.path.join(node.data, "standby.signal")])
    cluster.start_plain(node)
    node.pg_ctl("promote")


def archive_all(cluster, node):
    node.sql("INSERT INTO public.used VALUES (0)")
    segment = node.value("SELECT pg_walfile_name(pg_switch_wal())")
    wait_for(f"the archive to have {segment}", lambda: segment in os.listdir(cluster.archive), WAIT_S)


def restore_before_promotion(cluster, node, left):
    """Recovery aims at a timeline that begins behind the target. `left` has gone on with the old timeline."""
    cluster.back_up(node)
    node.sql(f"SELECT pg_create_restore_point('{POINT}')")
    wanted = rows(node)
    node.sql("DELETE FROM public.used")
    archive_all(cluster, node)
    node.pg_ctl("-m", "fast", "stop")
    left.host.run(["cp", "-a", node.data, left.data])
    left.pg_ctl("-w", "-l", left.host.path("log", "start.log"), "-o", "-c archive_mode=off", "start")
    left.sql("CREATE TABLE public.lost AS SELECT generate_series(1, 10000)")
    left.pg_ctl("-m", "fast", "stop")
    cluster.start_plain(node)
    promote_by_hand(cluster, node)
    archive_all(cluster, node)
    node.pg_ctl("-m", "fast", "stop")
    node.host.run(["sh", "-ec", 'rm -r "$1"; cp -a "$2" "$1"; touch "$1/recovery.signal"', "-", node.data, cluster.backup])
    with open(os.path.join(node.data, "postgresql.auto.conf"), "a", encoding="utf-8") as file:
        file.write(f"restore_command = 'cp {cluster.archive}/%f %p'\nrecovery_target_name = '{POINT}'\n"
                   "recovery_target_action = 'promote'\n")
    cluster.start_plain(node)
    wait_for("the end of the recovery", lambda: node.in_recovery() is False, WAIT_S)
    return wanted


def history_of(node):
    """The path and the text of the file of a primary's timeline."""
    path = os.path.join(node.data, "pg_wal", node.value("SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)") + ".history")
    with open(path, encoding="utf-8") as file:
        return path, file.read()


def goes_back(node):
    text = history_of(node)[1]
    ends = [int(high, 16) << 32 | int(low, 16) for high, low in re.findall(r"^\d+\t(\w+)/(\w+)", text, re.M)]
    if ends == sorted(ends):
        raise Failure(f"the positions of this history do not go back: {text}")


def fail_over_and_rewind(cluster, old):
    """The old primary has a commit that no standby has."""
    old.sql("CHECKPOINT")
    old.write_alone("CREATE TABLE public.alone AS SELECT 1")
    old.host.kill()
    cluster.wait_primary(not_node=old, deadline_s=WAIT_S)
    old.host.heal()
    old.boot()
    cluster.wait_settled(2 * WAIT_S)
    if not went_well(old, "rewind"):
        raise Failure(f"{old.name} was not rewound")


@scenario(durability=(), root=True, bare="it makes the history of its server by hand")
def history_goes_back(stage, note):
    """a cluster on a copy whose long history goes back: it clones, switches over, fails over and rewinds"""
    cluster = stage.new_cluster(kind=ArchivedCluster)
    first, second, witness = cluster.nodes[0], cluster.nodes[1], cluster.nodes[2]
    second.settings.update(rejoin="clone")
    cluster.configure()
    cluster.initdb(first)
    for _ in range(PROMOTIONS):
        promote_by_hand(cluster, first)
    wanted = restore_before_promotion(cluster, first, second)
    goes_back(first)
    cluster.begin(first)
    note("founded")

    # pg_rewind would begin where the old timeline was left, and keep the DELETE.
    cluster.clone(second, first, "--replication-conf-only")
    cluster.register(second)
    cluster.register(witness)
    cluster.wait_settled()
    if rows(second) != wanted or went_well(second, "rewind") or not went_well(second, "clone"):
        raise Failure(f"{second.name} has {rows(second)} of {wanted} rows, or was not cloned")
    note("cloned")

    switch_to(cluster, second)
    fail_over_and_rewind(cluster, second)
    if [rows(first), rows(second)] != [wanted, wanted]:
        raise Failure(f"the nodes have {rows(first)} and {rows(second)} rows, and not {wanted}")


def go_on_elsewhere(cluster, node):
    """The server that was copied archives two more timelines, above that of the restored copy."""
    with open(os.path.join(node.data, "postgresql.auto.conf"), "a", encoding="utf-8") as file:
        file.write(f"restore_command = 'cp {cluster.archive}/%f %p'\nrecovery_target_timeline = current\n"
                   f"archive_command = 'case %f in 00000001*) ;; *) cp %p {cluster.archive}/%f ;; esac'\n")
    cluster.start_plain(node)
    for _ in range(2):
        promote_by_hand(cluster, node)
        archive_all(cluster, node)
    node.pg_ctl("-m", "fast", "stop")
    node.host.run(["rm", "-r", node.data])


@scenario(durability=(), root=True, bare="it makes the history of its server by hand")
def archive_is_ahead(stage, note):
    """a cluster on a restored copy keeps the old archive, which has higher timelines: it changes its primary, and is restored"""
    cluster = stage.new_cluster(kind=ArchivedCluster)
    first, second = cluster.nodes[0], cluster.nodes[1]
    for node in (first, second):
        node.settings.update(restore_command=f"cp {cluster.archive}/%f %p")
    cluster.configure()
    cluster.initdb(first)
    restore_before_promotion(cluster, first, second)
    archive_all(cluster, first)
    own = int(os.path.basename(history_of(first)[0])[:8], 16)
    go_on_elsewhere(cluster, second)
    if not os.path.exists(history(cluster, own + 2)):
        raise Failure(f"the archive has no timelines above {own}: {sorted(os.listdir(cluster.archive))}")
    cluster.begin(first)
    for node in cluster.others(first):
        cluster.join(node)
    cluster.wait_settled()
    note("founded")

    second.rmctl("restart", timeout_s=WAIT_S)  # the newest history in the archive lacks this server's timeline
    cluster.wait_settled()
    timelines = [switch_and_archive(cluster, node) for node in (second, first)]
    if timelines != [own + 3, own + 4]:
        raise Failure(f"the switchovers from timeline {own} have given {timelines}")
    wait_for("a status without problems", lambda: first.rmctl("status"), WAIT_S, 0.5)
    restores_all(cluster, first)


@scenario(durability=(), bare="it damages the history of its server")
def history_is_lost(stage, _note):
    """a server without its history is not registered, the remedy of the hint works, and a damaged history is restored"""
    cluster = stage.new_cluster(kind=ArchivedCluster)
    first, second, witness = cluster.nodes[0], cluster.nodes[1], cluster.nodes[2]
    cluster.configure()
    cluster.initdb(first)
    promote_by_hand(cluster, first)
    path, _ = history_of(first)
    wait_for("the archive to have the history", lambda: os.path.basename(path) in os.listdir(cluster.archive), WAIT_S)
    os.remove(path)
    os.remove(os.path.join(cluster.archive, os.path.basename(path)))
    cluster.make_secret()
    first.start_daemon()
    cluster.wait_control(first)
    said = " ".join(first.rmctl("primary", "register", "--superuser", "postgres", check=False).stderr.split())
    expect(said, "00000002.history", "is missing")
    write_file(path, re.search(r'the line "(.*?)"', said).group(1) + "\n", 0o600, cluster.place.owner)
    first.rmctl("primary", "register", timeout_s=WAIT_S)
    cluster.join(second)
    cluster.join(witness)
    os.remove(os.path.join(second.data, "pg_wal", os.path.basename(path)))
    named_problems.follow(witness, "history_unreadable", second)
    switch_to(cluster, second)

    path, text = history_of(second)
    write_file(path, text + "two\"\n", 0o600, cluster.place.owner)
    wait_for("the history to be restored", lambda: second.host.count_in("pg.history_restored", "daemon.log"), WAIT_S, 0.2)
    if history_of(second)[1] != text:
        raise Failure(f"the restored history is {history_of(second)[1]!r}, not {text!r}")
