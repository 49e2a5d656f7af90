"""The node with the only copy of some commits can serve again, and a copy of a host does not take its place."""

import glob
import os
import re
import shutil
import signal

from checks import wait_says
from helpers.damaged_wal import BARE, WAIT_S, Commits, boot, run_confirmed, run_program, shut_down, write_by_hand
from patience import Patience
from shell import Failure, run, stays, wait_for
from trial import scenario, variant
from wal import is_well, run_with_code


def accept_loss(commits, node):
    """Pastes the command that status prints, and then the confirmed one."""
    commits.check_waits("waits for an operator")
    words = re.search(r"rmctl (standby promote|failover accept-loss)", commits.witness.status_text())[1].split()
    run_confirmed(node, *words)
    commits.check(commits.cluster.wait_primary(deadline_s=WAIT_S))
    node.sql("INSERT INTO public.held VALUES (1)", timeout_s=WAIT_S)


@scenario(durability=(), bare=BARE)
def last_copy_is_reset(stage, _note):
    """the last node has lost its WAL: after pg_resetwal, the command that status prints starts it"""
    commits = Commits(stage)
    primary = commits.primary
    commits.write()
    primary.sql("CHECKPOINT")
    commits.cut_power()
    for path in glob.glob(os.path.join(primary.data, "pg_wal", "0*")):
        os.truncate(path, 0)
    boot(primary, commits.witness)
    wait_says(commits.witness, "Start the last copy")
    primary.host.kill()
    run_program(primary, "pg_resetwal", "-f")
    primary.boot()
    accept_loss(commits, primary)


@scenario(durability=(), bare=BARE)
def segment_size_is_changed(stage, _note):
    """pg_resetwal --wal-segsize after a clean shutdown: the operator confirms the primary, and rebuilds the standby"""
    commits = Commits(stage)
    primary, standby = commits.primary, commits.standby
    commits.write()
    shut_down(commits.witness, primary, standby)
    run_program(primary, "pg_resetwal", "--wal-segsize=8")
    boot(primary, commits.witness)
    accept_loss(commits, primary)
    standby.boot()
    wait_says(commits.witness, "its WAL differs from the primary's")
    run_with_code(primary, "node", "reinit", standby.name)
    commits.check_whole()
    if standby.value("SHOW wal_segment_size") != "8MB":
        raise Failure("the standby has the old segment size")


@scenario(durability=(), bare=BARE)
def last_copy_written_by_hand(stage, _note):
    """the last node is a standby that has run without standby.signal: it is elected once the operator confirms"""
    commits = Commits(stage)
    commits.write()
    shut_down(commits.witness, commits.primary, commits.standby)
    write_by_hand(commits.standby)
    boot(commits.standby, commits.witness)
    accept_loss(commits, commits.standby)


@variant("only-copy-loses-state", "or its whole state directory", {"lost": "*"})
@scenario(durability=(), bare=BARE)
def only_copy_loses_log(stage, _note, lost="raft/*-*"):
    """a primary that has committed alone loses its Raft log: it registers during the failover, and is elected"""
    commits = Commits(stage)
    primary = commits.primary
    commits.standby.host.kill()
    commits.write()
    primary.host.kill()
    run(["rm", "-r", *glob.glob(primary.host.path("state", lost))])
    commits.standby.boot()
    commits.check_waits()
    invitation = commits.standby.rmctl("member", "invite", "--replace", primary.name).stdout if lost == "*" else None
    primary.boot()
    words = ["standby", "register", "--force", *(["--join"] if invitation else [])]
    wait_for("the daemon to answer or to refuse", lambda: primary.status() or not primary.daemon_runs(), WAIT_S)
    if not primary.daemon_runs():   # the command prepares the next start, which is the service manager's work
        primary.rmctl(*words, check=False, input=invitation)
        primary.start_daemon()
        commits.cluster.wait_control(primary)
    primary.rmctl(*words, timeout_s=90, input=invitation)
    commits.check_whole()


@scenario(durability=(), root=True, bare=BARE, unfenced="the module would shorten the lease",
          patient=Patience("the old primary has to be back before its lease ends", lease_ttl="12s"))
def async_primary_has_more(stage, _note):
    """with async, the standby lacks a whole timeline of a primary that is back during the failover: that is elected again"""
    commits = Commits(stage, durability="async")
    first, second = commits.primary, commits.standby
    wait_for("the table on the standby", lambda: second.sql("SELECT count(*) FROM public.held"), WAIT_S)
    first.host.kill()
    commits.primary = commits.cluster.wait_primary(first, WAIT_S)
    commits.write()
    first.host.cut([second.host])
    first.boot()
    wait_for("the standby", first.in_recovery, WAIT_S)
    wait_for("the witness to lead", lambda: commits.cluster.leader() is commits.witness, WAIT_S)
    second.host.cut([commits.witness.host])
    wait_for("the failover", lambda: commits.witness.status()["operation"], WAIT_S)
    second.host.heal()
    wait_for("an election", lambda: commits.witness.status()["primary"]["timeline"] > 2, 2 * WAIT_S, 0.3)
    commits.check(commits.cluster.wait_primary(deadline_s=WAIT_S))
    first.host.heal()
    commits.check_whole()


@scenario(durability=(), root=True, bare="it copies a whole host")
def host_is_cloned(stage, _note):
    """a copy of the primary's host boots at another address: status names both, and the original keeps serving"""
    commits = Commits(stage)
    cluster, primary = commits.cluster, commits.primary
    clone = cluster.stranger(primary.number, "clone")
    clone.configure(node_name=primary.name, peer_advertise=primary.peer, conninfo=primary.conninfo)
    cluster.share_secret_with(clone)
    shutil.rmtree(clone.host.path("state"))
    wait_for("a copy", lambda: run(["cp", "-aT", primary.host.path("state"), clone.host.path("state")]), WAIT_S)
    wait_for("a copy", lambda: run(["cp", "-aT", primary.data, clone.data]), WAIT_S)
    os.unlink(os.path.join(clone.data, "postmaster.pid"))
    server = primary.postmaster()
    clone.boot()
    wait_says(commits.witness, f"two hosts have the identity of {primary.name}", clone.host.address)
    stays("the service", lambda: "The cluster accepts writes" in commits.standby.status_text(), 5, 0.5)
    commits.write()
    clone.stop_daemon(signal.SIGKILL)
    clone.host.kill()
    is_well(commits.witness)
    commits.check_whole()
    if primary.postmaster() != server:
        raise Failure(f"the original has been stopped: {primary.log_tail(40)}")
