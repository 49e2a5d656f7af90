"""The majority of the members is lost for good, and one node goes on alone."""

import os
import signal

from helpers.emergencies import PROMOTE_S, code_of, go_on_alone, rejoin
from shell import Failure, now_us, wait_for
from trial import scenario


@scenario(root=True, data=3, witnesses=2)
def majority_lost(trial):
    """power fails everywhere, and two standbys' hosts come back: one goes on by one command, and the others rejoin"""
    cluster = trial.cluster
    survivor, other = trial.standbys
    refused = survivor.rmctl("standby", "promote", check=False)
    if refused.returncode == 0 or "rmctl switchover" not in refused.stderr:
        raise Failure(f"with a majority it was to name the switchover: {refused}")
    trial.fault(now_us())
    for node in cluster.nodes:
        node.host.kill()
    for node in (survivor, other):
        node.boot()
    wait_for("the survivors to say who is missing", lambda: all(
        text in node.status_text() for node in (survivor, other)
        for text in ("no majority", f"Last known primary: {trial.primary.name}")), 30)
    code = code_of(survivor, trial, other)
    if code is None:
        survivor, other = other, survivor
        code = code_of(survivor, trial, other)
    wrong = survivor.rmctl("standby", "promote", "--confirm=00000000", check=False)
    if wrong.returncode == 0:
        raise Failure(f"any code was accepted: {wrong}")
    survivor.rmctl("standby", "promote", f"--confirm={code}", timeout_s=PROMOTE_S)
    if trial.failover() is not survivor:
        raise Failure("another node than the survivor accepts writes")
    for node in cluster.others(survivor):
        if node is not other:
            node.boot()
        rejoin(node)
    cluster.wait_settled()


def preallocate_wal(node):
    """Adds segments of zeros, as PostgreSQL does. pg_waldump fails if the first file that it finds is one of them."""
    size = "1M" if node.cluster.lived_in else "16M"
    for number in range(8):
        path = os.path.join(node.data, "pg_wal", f"00000001000000FF{number:08X}")
        node.host.run(["truncate", "-s", size, path])
        os.chmod(path, os.stat(node.data).st_mode & 0o660)


@scenario(root=True, data=3, witnesses=2, fresh=True)
def best_stopped_standby(trial):
    """after a power cut, the standby with the newer restartpoint has less WAL: the other one goes on, and loses nothing"""
    cluster = trial.cluster
    behind, ahead = trial.standbys
    trial.primary.sql("CHECKPOINT")
    checkpoint = trial.primary.value("SELECT pg_current_wal_flush_lsn()")
    wait_for("the checkpoint to be replayed", lambda: behind.value(
        f"SELECT pg_last_wal_replay_lsn() >= '{checkpoint}'") == "t", 30)
    behind.sql("CHECKPOINT")
    behind.host.cut([trial.primary.host])
    trial.writes_again(100)
    trial.fault(now_us())
    for node in cluster.nodes:
        node.host.kill()
    behind.host.heal()
    preallocate_wal(ahead)
    for node in trial.standbys:
        node.boot()
    wait_for("the standbys to find each other", lambda: all(
        "no majority" in node.status_text() for node in trial.standbys), 30)
    if code_of(behind, trial, ahead) is not None:
        raise Failure(f"{behind.name} may go on, although {ahead.name} has more WAL")
    go_on_and_rejoin(trial, ahead, behind)


def go_on_and_rejoin(trial, survivor, running):
    """The survivor goes on alone. All others rejoin it; their hosts are booted, but for the one that is running."""
    go_on_alone(survivor)
    trial.writes_again()
    for node in trial.cluster.others(survivor):
        if node is not running:
            node.boot()
        rejoin(node)


@scenario(root=True, data=3, witnesses=1, fresh=True, rejoin="clone")
def promoted_apart(trial):
    """an operator promotes two nodes that cannot reach each other: when they meet, one goes on, and the others rejoin"""
    cluster = trial.cluster
    trial.load.stop()  # two of three sides lose what is written there
    if cluster.lived_in:
        cluster.application.stop()  # it reaches all sides, and the status of one side cannot know the others
    for node in trial.standbys:
        wait_for(f"{node.name} to have every row", lambda node=node: node.value(
            f"SELECT pg_last_wal_replay_lsn() >= '{trial.primary.value('SELECT pg_current_wal_flush_lsn()')}'") == "t", 30)
    for node in trial.standbys:
        trial.fault(node.host.cut([other.host for other in cluster.others(node)]))
    for node in trial.standbys:
        go_on_alone(node)
    wait_for("both to accept writes", lambda: all(node in cluster.writable_nodes() for node in trial.standbys), 30)
    for node in trial.standbys:
        node.sql(f"CREATE TABLE written_by_{node.name} AS SELECT generate_series(1, 1000)")
    # The witness joins one of the new clusters. The node that began the other one meets only the witness at first.
    first, second = trial.standbys
    witness = cluster.witnesses[0]
    first.host.heal()
    witness.host.cut([trial.primary.host, second.host])
    first.host.cut([trial.primary.host, second.host])
    rejoin(witness)
    first.stop_daemon()
    witness.host.heal()
    second.host.heal()
    wait_for("the witness or the other node to give up", lambda: any(
        "register --force" in node.status_text() for node in (witness, second)), 30)
    first.start_daemon()
    first.host.heal()
    wait_for("one server to be left", lambda: len(cluster.writable_nodes()) == 1, 30)
    winner = cluster.writable_nodes()[0]
    for node in cluster.others(winner):
        if node is not witness or "register --force" in node.status_text():
            rejoin(node)
    cluster.wait_settled()
    for node in cluster.data_nodes:
        tables = node.value("SELECT string_agg(relname, ' ') FROM pg_class WHERE relname ~ '^written_by'")
        if tables != f"written_by_{winner.name}":
            raise Failure(f"{node.name} has the tables {tables}, and {winner.name} went on")
    # As the manual says, because the archive's newest timeline may be the loser's.
    winner.rmctl("switchover", "--to", (second if winner is first else first).name, timeout_s=120)
    cluster.wait_settled()
    trial.begin_load()


def allow_checkpoints(node, allowed):
    """A checkpoint fails if it cannot list this directory. The server goes on."""
    os.chmod(os.path.join(node.data, "pg_logical", "snapshots"), os.stat(node.data).st_mode & 0o777 if allowed else 0)


def lose_all_but(trial, primary, behind, stops=False):
    """The primary falls silent or stops for lack of a majority. The standby names it, and it goes on alone."""
    cluster = trial.cluster
    trial.fault(now_us())
    for node in cluster.others(primary, behind):
        node.host.kill()
    (trial.all_silent if stops else trial.fenced)(primary)
    reason = "has more data" if stops else "may still accept writes"
    allow_checkpoints(primary, True)
    behind.host.heal()
    wait_for("the standby to name the primary", lambda: f'node "{primary.name}" (ID: {primary.number}) {reason}'
             in behind.rmctl("standby", "promote", check=False).stderr, PROMOTE_S, 0.5)
    go_on_and_rejoin(trial, primary, behind)


@scenario(root=True, data=3, witnesses=2)
def primary_outlives_the_majority(trial):
    """the primary and a standby that is behind are left: the primary goes on alone, and no commit is lost"""
    behind = trial.standbys[0]
    behind.host.cut([trial.primary.host])
    trial.writes_again(100)
    lose_all_but(trial, trial.primary, behind)


@scenario(root=True, data=3, witnesses=2, fence_module_grace="5s")
def new_primary_outlives_the_majority(trial):
    """the same before the first checkpoint of a new primary, while its control file has one of the old timeline"""
    for node in trial.standbys:
        allow_checkpoints(node, False)
    primary = trial.lose_primary()
    behind = next(node for node in trial.standbys if node is not primary)
    allow_checkpoints(behind, True)
    trial.writes_again(100)
    behind.host.cut([primary.host])
    lose_all_but(trial, primary, behind, stops=True)


@scenario(root=True, data=3, witnesses=2)
def last_primary_without_data(trial):
    """the primary and a standby are left, and then the primary loses its data: the standby goes on, not the primary"""
    cluster, primary, standby = trial.cluster, trial.primary, trial.standbys[0]
    trial.load.stop()
    written = primary.value("SELECT pg_current_wal_flush_lsn()")
    wait_for("the standby to have every row", lambda: standby.value(
        f"SELECT pg_last_wal_replay_lsn() >= '{written}'") == "t", 30)
    trial.fault(now_us())
    for node in cluster.others(primary, standby):
        node.host.kill()
    trial.fenced(primary)
    primary.kill_postmaster(signal.SIGQUIT)
    trial.all_silent(primary)
    os.rename(primary.data, f"{primary.data}.lost")
    wait_for("the primary to refuse", lambda: "has no data" in primary.rmctl(
        "standby", "promote", check=False).stderr, 30, 0.5)
    go_on_alone(standby)
    for node in cluster.others(standby, primary):
        node.boot()
        rejoin(node)
    primary.stop_daemon()
    cluster.clone(primary, standby, "--fast-checkpoint")
    primary.start_daemon()
    rejoin(primary)
    cluster.wait_settled()
    trial.renew_load()
