"""rmctl switchover by its short name, and work that is ordered for a later time."""

import signal

from shell import Failure, now_us, wait_for
from trial import scenario

JOB_S = 120


def said(node, *words, status=0):
    """What rmctl prints on this node. It must end with this status."""
    done = node.rmctl(*words, check=False, timeout_s=JOB_S)
    if done.returncode != status:
        raise Failure(f"rmctl {' '.join(words)} ends with {done.returncode}, not {status}: {done.stderr}")
    return done.stdout + done.stderr


def must_have(text, *parts):
    """Fails unless the text, whose lines may be folded, has each part."""
    for part in parts:
        if part not in " ".join(text.split()):
            raise Failure(f"'{part}' is missing in: {text}")


def wait_done(cluster):
    """The newest end of a job, once the schedule is empty."""
    wait_for("the schedule to be empty", lambda: not any(status["schedule"] for status in cluster.statuses()), JOB_S, 0.2)
    cluster.wait_settled()
    ends = [row for row in cluster.status()["history"] if row["event"] == "raftmgr_schedule_end"]
    return max(ends, key=lambda row: row["at"])["text"]


@scenario()
def scheduled_work(trial):
    """a switchover and restarts run at their time, also after the Raft leader's death; or they are called off"""
    cluster, first, second, witness = trial.cluster, trial.primary, trial.standbys[0], trial.cluster.witnesses[0]
    must_have(said(witness, "switchover", second.name, "--dry-run"), "its lease is valid")
    for words, error in ((["--at", "2001-01-01 03:00"], "has passed"), (["--at", "soon"], "is not a time")):
        must_have(said(first, "switchover", *words, status=1), error)
    must_have(first.rmctl("switchover", "nobody", "--at", "+1h", check=False).stderr, "ERROR: ", "no node 'nobody'")
    must_have(first.rmctl("restart", witness.name, "--at", "+1h", check=False).stderr, "ERROR: ", "not a member with PostgreSQL")
    must_have(said(first, "restart", "--at", "+1h", "--dry-run"), "would be scheduled")
    said(first, "restart", "--at", "+1h")
    must_have(said(second, "switchover", first.name, "--at", "+2h"), "WARNING", "is the primary already", "is scheduled")
    wait_for("both jobs on the witness", lambda: len(witness.status()["schedule"]) == 2, 10)
    must_have(said(witness, "status"), f"Scheduled: restart of {first.name} at", f"Scheduled: switchover to {first.name} at")
    must_have(said(witness, "restart", "--cancel"), f"restart of {first.name}", "is canceled")
    must_have(said(witness, "switchover", "--cancel"), "is canceled")
    must_have(said(witness, "switchover", "--cancel"), "no such switchover")

    trial.fault(now_us())
    said(first, "switchover", second.name, "--at", "+12s")
    leader = cluster.leader()
    leader.stop_daemon(signal.SIGKILL if leader is witness else signal.SIGTERM)
    leader.start_daemon()
    trial.no_failover()
    must_have(wait_done(cluster), f"switchover to {second.name} has succeeded")
    if cluster.primary() is not second:
        raise Failure("the scheduled switchover has not moved the primary")

    started = [node.postmaster() for node in (first, second)]
    said(witness, "restart", "--all", "--force", "--at", "+3s")
    must_have(wait_done(cluster), "restart of all nodes has succeeded")
    if cluster.primary() is not first or set(started) & {node.postmaster() for node in (first, second)}:
        raise Failure("the scheduled restart has left a server out")

    said(first, "pause")
    said(first, "switchover", "--at", "+3s")
    must_have(wait_done(cluster), "has failed: failover is paused")
    must_have(said(first, "status"), "Notes:", "the scheduled switchover to the best standby has failed")
    said(first, "unpause")
    wait_for("a switchover to be possible", lambda: first.rmctl("switchover", "--dry-run", check=False).returncode == 0, 30)
    if "its lease is valid" in said(first, "switchover", second.name):
        raise Failure("a switchover prints the checks that have passed")
    trial.writes_again()
