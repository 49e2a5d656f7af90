"""A damaged page is reported and repaired as the manual says, and a rebuild that does not succeed keeps the node's data."""

import glob
import os
import shlex
import shutil
import signal

import manual
import named_problems
from checks import hold, refused
from cluster import server_major
from helpers.clones import COPY_S, links, old_data, restart_with
from helpers.damaged_wal import DROP_SLOTS, PASS_SEGMENTS, ROWS, WAIT_S, Commits, shut_down
from helpers.logs import actions
from shell import now_us, stays, wait_for
from trial import scenario, variant
from wal import is_well, switch_to

BARE = "it damages a table's file"
SECTION = ("A page is damaged", "reference/repairs.md")


def damage_page(commits, node):
    """Overwrites some bytes of the table with the rows, and empties the server's cache. Returns the file's name."""
    commits.write()
    commits.primary.sql("VACUUM FREEZE public.kept")
    end = commits.primary.value("CHECKPOINT; SELECT pg_current_wal_flush_lsn()")
    wait_for("the replay", lambda: commits.standby.value(f"SELECT pg_last_wal_replay_lsn() >= '{end}'") == "t", WAIT_S)
    commits.standby.sql("CHECKPOINT")
    name = node.value("SELECT pg_relation_filepath('public.kept')")
    with open(os.path.join(node.data, name), "r+b") as file:
        os.pwrite(file.fileno(), b"broken", 8000)
    node.rmctl("restart", node.name, timeout_s=COPY_S)
    commits.cluster.wait_settled()
    return name


def read_damage(node):
    done = node.host.run([*node.psql("repmgr"), "-c", "SELECT count(*) FROM public.kept"], False)
    hold(f"the query fails: {done.stderr}", "invalid page" in done.stderr)


def scan(node, command):
    """Runs the manual's scan. The variables stand for the defaults of a packaged installation."""
    program, *options = shlex.split(command.removeprefix("sudo -u postgres "))
    sockets, port = node.sql("SELECT current_setting('unix_socket_directories'), current_setting('port')")[0]
    return node.host.run(["env", f"PGHOST={sockets}", f"PGPORT={port}", "PGUSER=postgres",
                          os.path.join(node.cluster.pg, program), *options], False, COPY_S)


@variant("damaged-page-on-standby", "or on the standby, without the switchover", {"where": "standby"})
@scenario(durability=(), root=True, bare=BARE)
def damaged_page(stage, note, where="primary"):
    """a damaged page on the primary is named by status and a metric, and the steps of the manual repair it"""
    commits = Commits(stage)
    damaged = getattr(commits, where)
    sound, = set(commits.cluster.data_nodes) - {damaged}
    restart_with(damaged, http_listen=f"{damaged.host.address}:8008")
    name = damage_page(commits, damaged)
    is_well(sound)
    read_damage(damaged)
    note(named_problems.wait(sound, "checksum_failures", damaged, WAIT_S, quotes=["repmgr"])["text"])
    metrics = damaged.host.run(["curl", "-s", f"http://{damaged.host.address}:8008/metrics"]).stdout.splitlines()
    hold("the metric counts it", any(line.startswith("raftmgr_checksum_failures{") and line[-2:] != " 0" for line in metrics))

    if server_major() < 15:
        note("left out: the repair, for its scan needs PostgreSQL 15")
        return
    scanning, *repairs = [text for block in manual.steps(*SECTION) for _, text in block]
    found = scan(damaged, scanning)
    note(found.stderr)
    hold("the scan tells the nodes apart", found.returncode and name in found.stderr and not scan(sound, scanning).returncode)
    for command in repairs[damaged is commits.standby:]:
        if "cleanup" in command:
            hold("the new copy passes the scan", scan(damaged, scanning).returncode == 0)
        sound.rmctl(*manual.with_places(command, {"db1": damaged.name, "db2": sound.name}).split()[1:], timeout_s=COPY_S)
    commits.check_whole()
    is_well(sound)


@scenario(durability=(), bare=BARE)
def damaged_source(stage, note):
    """a rebuild from a primary with a damaged page ends at once, and a switchover to the standby's old data saves the rows"""
    commits = Commits(stage, rejoin="clone")
    primary, standby = commits.primary, commits.standby
    primary.rmctl("node", "reinit", standby.name, timeout_s=COPY_S)
    commits.cluster.wait_settled()
    name = damage_page(commits, primary)
    done = primary.rmctl("node", "reinit", standby.name, "--timeout=40", check=False, timeout_s=COPY_S)
    note(done.stderr)
    hold(f"the error names the source and the file: {done.stderr}", done.returncode and name in done.stderr and
         f"source {primary.name}" in done.stderr)
    commits.cluster.wait_settled()
    commits.check(standby)
    hold("the failed copy was made once, and is gone", actions(standby, "clone") == 2 and len(old_data(standby)) == 1)
    read_damage(primary)
    named_problems.wait(primary, "checksum_failures", primary)
    named_problems.wait(primary, "old_data_kept", standby)
    hold("status offers no cleanup", "node cleanup" not in primary.status_text())
    refused(primary, ["node", "cleanup", standby.name], "only copy")
    refused(primary, ["node", "reinit", standby.name, "--discard-old-data"], "only copy")
    switch_to(commits.cluster, standby)
    standby.rmctl("node", "reinit", primary.name, timeout_s=COPY_S)
    commits.check_whole()


def leave_behind(commits):
    """The standby returns after the primary has removed the WAL that it needs."""
    shut_down(commits.standby)
    for statement in ("INSERT INTO public.held VALUES (1)", *PASS_SEGMENTS, "CHECKPOINT", DROP_SLOTS, "CHECKPOINT"):
        commits.primary.sql(statement, timeout_s=WAIT_S)
    commits.standby.boot()


@scenario(durability=(), bare=BARE)
def repaired_source_is_cloned(stage, _note):
    """the warning about a page that has been repaired does not prevent an automatic clone, which keeps the old data"""
    commits = Commits(stage, rejoin="clone")
    primary, standby = commits.primary, commits.standby
    damage_page(commits, primary)
    read_damage(primary)
    primary.sql(f"TRUNCATE public.kept; INSERT INTO public.kept SELECT generate_series(1, {ROWS})")
    named_problems.wait(primary, "checksum_failures", primary)
    leave_behind(commits)
    wait_for("a decision", lambda: actions(standby, "clone") or "standby_keeps_data" in named_problems.names(primary), WAIT_S)
    hold(f"the standby is cloned: {primary.status_text()}", actions(standby, "clone"))
    commits.check_whole()
    named_problems.wait(primary, "checksum_failures", primary)
    refused(primary, ["node", "cleanup", standby.name], "only copy")


@variant("damaged-source-known", "also if the primary has reported that page", {"known": True})
@scenario(durability=(), bare=BARE)
def damaged_source_unasked(stage, _note, known=False):
    """an automatic clone that meets a damaged page is not repeated, and the node serves its old rows"""
    commits = Commits(stage, rejoin="clone")
    primary, standby = commits.primary, commits.standby
    name = damage_page(commits, primary)
    if known:
        read_damage(primary)
        named_problems.wait(primary, "checksum_failures", primary)
    leave_behind(commits)
    named_problems.wait(primary, "clone_source_damaged", standby, quotes=[name])
    commits.check(standby)
    named_problems.wait(primary, "standby_keeps_data", standby)
    hold("status claims no loss", "commits that the primary lacks" not in primary.status_text())
    attempts = actions(standby, "clone")  # earlier ones may have failed because the dropped slot was not back yet
    stays("the number of attempts", lambda: actions(standby, "clone") == attempts, 5, 0.5)
    hold("one attempt has met the page", standby.host.count_in(f'error="the source {primary.name} has a page', "daemon.log") == 1)
    commits.check(standby)


@variant("reinit-canceled-by-hand", "also if an operator has put the directory back", {"by_hand": True})
@scenario(root=True, fresh=True)
def reinit_canceled(trial, by_hand=False):
    """after a canceled rebuild, the standby streams again with its old data, WAL and tablespaces"""
    cluster, primary = trial.cluster, trial.primary
    node, = cluster.others(primary, *cluster.witnesses)
    before, paths, inode = dict(node.settings), links(node), os.stat(node.data).st_ino
    restart_with(node, pg_basebackup_options="--max-rate=1M")
    trial.fault(now_us())
    primary.rmctl("node", "reinit", node.name, "--no-wait")
    wait_for("the copy", lambda: old_data(node) and os.path.exists(f"{node.data}/backup_label"), COPY_S)
    if by_hand:
        node.stop_daemon(signal.SIGKILL)
    primary.rmctl("node", "reinit", node.name, "--cancel")
    if by_hand:
        shutil.rmtree(node.data)
        os.rename(old_data(node)[0], node.data)
        node.start_daemon()
    cluster.wait_settled()
    left = [path for place in (node.data, *paths) for end in (".old-*", ".raftmgr-*") for path in glob.glob(place + end)]
    hold(f"all is back: {links(node)}, {left}", os.stat(node.data).st_ino == inode and links(node) == paths and not left)
    node.settings = before
    restart_with(node)
