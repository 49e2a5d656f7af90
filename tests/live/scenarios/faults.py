"""What befalls the primary, its host, its daemon and its guard, and what must come of it."""

import json
import signal

import named_problems
from helpers.rewinds import streams
from patience import Patience
from shell import Failure, ms, now_us, wait_for
from trial import BOTH, LEASE_S, SETTLE_S, scenario, variant

CUT_S = 12                 # long enough for lease, fence and promotion
FROZEN_S = 30
SHUT_DOWN_S = 10
UNFIT_S = 20               # a silent standby leaves the synchronous set after 12 s
SMART_S = 5                # a smart shutdown and what follows
RESTART_US = 1_000_000     # a writer that waits longer has noticed a restart of the daemon
GUARD_ALONE = "it tests the guard alone"
KEEPS_ALL = {"given": {"keeps_all": True}, "durability": ("async",), "unfenced": GUARD_ALONE,
             "patient": Patience("the fast shutdown must have time to end", lease_ttl="8s", guard_kill_time="1s")}


@scenario(quick=True, durability=BOTH)
def postmaster_killed(trial):
    """SIGKILL of the primary's postmaster: a standby takes over, the old primary comes back by itself"""
    trial.fault(trial.primary.kill_postmaster())
    if trial.durability == "quorum":
        trial.failover()
    trial.writes_again()


def stop_smartly(node):
    """SIGTERM to the postmaster. The server would wait for raftmgrd's session for ever, and let no client in."""
    pid = node.postmaster()
    stopped_us = node.kill_postmaster(signal.SIGTERM)
    wait_for(f"{node.name}'s server to end", lambda: node.postmaster() != pid, SMART_S, 0.02)
    return stopped_us


@scenario(quick=True, durability=BOTH)
def stopped_smartly(trial):
    """a smart shutdown of the primary under load: it becomes a fast one, and writes go on within seconds"""
    trial.fault(stop_smartly(trial.primary))
    trial.writes_again()
    trial.outage_below(SMART_S * 1_000_000)


@scenario()
def standby_stopped_smartly(trial):
    """the same on the only standby: it comes back by itself"""
    trial.fault(stop_smartly(trial.standbys[0]))
    trial.no_failover()


@scenario(durability=BOTH, stall_timeout="3s")
def postmaster_hung(trial):
    """SIGSTOP of the primary's postmaster, whose sessions go on: it is stopped, and another takes over"""
    trial.fault(trial.primary.kill_postmaster(signal.SIGSTOP))
    trial.failover()
    trial.writes_again()


@scenario(quick=True, durability=BOTH)
def host_killed(trial):
    """every process of the primary's host is killed at once; the host boots after the failover"""
    trial.lose_primary()


@scenario(durability=BOTH, root=True)
def host_lost(trial):
    """link down, then SIGKILL of everything, as when the power goes"""
    trial.fault(trial.primary.host.link(False))
    trial.primary.host.kill()
    trial.failover()


@variant("host-frozen-unfenced", "without the fence module: its guard stops the server at the thaw", unfenced=GUARD_ALONE)
@scenario(durability=BOTH, root=True)
def host_frozen(trial):
    """the primary's host stands still for 30 s and goes on: its server must not acknowledge what nobody will keep"""
    frozen_us = trial.fault(trial.primary.host.freeze())
    trial.failover()
    trial.silence(FROZEN_S - (now_us() - frozen_us) / 1e6)
    trial.thawed_us = now_us()
    trial.primary.host.thaw()


@variant("partitioned-unfenced", "without the fence module: only the guard keeps it from writing",
         quick=True, unfenced=GUARD_ALONE)
@scenario(quick=True, durability=BOTH, root=True)
def partitioned(trial):
    """the primary is cut off from everybody: it stops before its lease ends, and never promotes"""
    cluster = trial.cluster
    peers = [node.host for node in cluster.others(trial.primary)] + [cluster.client]
    cut_us = trial.fault(trial.primary.host.cut(peers))
    trial.failover()
    trial.fenced(trial.primary)
    trial.silence(max(0, CUT_S - (now_us() - cut_us) / 1e6))
    if any(row.sent_us > cut_us + 2 * LEASE_S * 1_000_000 for row in trial.load.pinned(trial.primary).acks()):
        raise Failure(f"{trial.primary.name} acknowledged writes long after its lease")


@scenario(durability=BOTH, root=True)
def deaf(trial):
    """the primary sends but receives nothing"""
    one_way(trial, inbound=True, outbound=False)


@scenario(durability=BOTH, root=True)
def mute(trial):
    """the primary receives but nothing that it sends arrives"""
    one_way(trial, inbound=False, outbound=True)


def one_way(trial, inbound, outbound):
    cluster = trial.cluster
    peers = [node.host for node in cluster.others(trial.primary)] + [cluster.client]
    trial.fault(trial.primary.host.cut(peers, inbound, outbound))
    trial.failover()
    trial.fenced(trial.primary)


@scenario(durability=BOTH, root=True)
def standby_cut(trial):
    """the standby's side is the minority: it never promotes, and the primary goes on"""
    standby = trial.standbys[0]
    peers = [node.host for node in trial.cluster.others(standby)] + [trial.cluster.client]
    cut_us = trial.fault(standby.host.cut(peers))
    trial.writes_again()
    trial.silence(max(0, CUT_S - (now_us() - cut_us) / 1e6))
    if standby.in_recovery() is False:
        raise Failure(f"{standby.name} promoted itself on the minority's side")
    trial.heal()
    trial.no_failover()


@variant("daemon-killed-keeps-all", "with time for a fast shutdown: the connected standby gets everything", **KEEPS_ALL)
@scenario(durability=BOTH)
def daemon_killed(trial, keeps_all=False):
    """SIGKILL of the primary's daemon, which stays away: the guard stops PostgreSQL, another takes over"""
    trial.keeps_all = keeps_all
    trial.fault(now_us())
    trial.primary.stop_daemon(signal.SIGKILL)
    trial.failover()
    trial.fenced(trial.primary)


@variant("daemon-stopped-unfenced", "without the fence module", unfenced=GUARD_ALONE)
@variant("daemon-stopped-keeps-all", "with time for a fast shutdown: the connected standby gets everything", **KEEPS_ALL)
@scenario(quick=True, durability=BOTH)
def daemon_stopped(trial, keeps_all=False):
    """SIGSTOP of the primary's daemon with PostgreSQL healthy: the guard stops it, another takes over"""
    trial.keeps_all = keeps_all
    trial.fault(now_us())
    trial.primary.daemon.send_signal(signal.SIGSTOP)
    trial.failover()
    trial.fenced(trial.primary)
    trial.primary.daemon.send_signal(signal.SIGCONT)


@scenario(durability=BOTH)
def daemon_gone(trial):
    """SIGTERM of the primary's daemon, which does not come back: PostgreSQL is stopped by the lease's end"""
    trial.fault(trial.primary.stop_daemon())
    trial.failover(deadline_s=30)   # daemon_restart_time, the lease and the module's grace
    trial.fenced(trial.primary)


@scenario(data=3)
def standby_daemon_gone(trial):
    """raftmgrd of a standby has ended, and its PostgreSQL streams on: the other standby takes over without it"""
    # Three of the four members vote, and only one of them may be lost. So the learner goes, if it is a standby.
    voters = trial.cluster.status()["raft"]["voters"]
    gone, other = sorted(trial.standbys, key=lambda node: node.number in voters)
    gone.stop_daemon()
    wait_for(f"commits to wait for {other.name} alone", lambda: trial.primary.sql(
        "SELECT application_name FROM pg_stat_replication WHERE sync_state <> 'async'") == [[other.name]], UNFIT_S)
    if gone.value("SELECT count(*) FROM pg_stat_wal_receiver WHERE status = 'streaming'") != "1":
        raise Failure(f"{gone.name} does not stream without its daemon")
    trial.lose_primary()


@scenario(quick=True)
def daemon_restarted(trial):
    """SIGTERM of the primary's daemon, back within the lease: no failover, and no error at a client"""
    events = len(trial.main.events())
    trial.fault(trial.primary.stop_daemon())
    trial.primary.start_daemon()
    trial.silence(2 * LEASE_S)
    trial.no_failover()
    trial.outage_below(RESTART_US)
    failed = [row for row in trial.main.rows() if row.sent_us > trial.fault_us and row.outcome != "ok"]
    if failed or len(trial.main.events()) != events:
        raise Failure(f"a client noticed the restart: {failed[:3]} {trial.main.events()[events:][:3]}")


@scenario()
def daemon_crashed(trial):
    """SIGKILL of the primary's daemon, back within the lease: no failover, and no error at a client"""
    comes_back(trial, [])


@scenario()
def daemon_and_guard_crashed(trial):
    """the same of daemon and guard at once"""
    comes_back(trial, trial.primary.guard_pids())


def comes_back(trial, others):
    """SIGKILL of these processes and the primary's daemon, which is started again: no client notices."""
    events = len(trial.main.events())
    trial.fault(now_us())
    trial.primary.stop_daemon(signal.SIGKILL)
    for pid in others:
        trial.primary.host.signal(pid, signal.SIGKILL)
    trial.primary.start_daemon()
    trial.silence(2 * LEASE_S)
    trial.no_failover()
    trial.outage_below(RESTART_US)
    if len(trial.main.events()) != events:
        raise Failure(f"a client noticed the restart: {trial.main.events()[events:][:3]}")


@scenario(durability=BOTH)
def guard_killed(trial):
    """SIGKILL of the primary's guard: a new one takes its place before the primary goes on"""
    before = trial.primary.guard_pids()
    if len(before) != 1:
        raise Failure(f"{trial.primary.name} should have one guard, and has {before}")
    trial.fault(now_us())
    for pid in before:
        trial.primary.host.signal(pid, signal.SIGKILL)
    trial.writes_again()

    def guarded():
        status = trial.cluster.status() or {}
        member = next((member for member in status.get("members") or []
                       if member["node_id"] == status["primary"]["node_id"]), {})
        return member.get("guard_armed")
    wait_for("the primary's guard to be armed again", guarded, 20)


@scenario(durability=("quorum",), unfenced=GUARD_ALONE)
def guard_frozen(trial):
    """SIGSTOP of the primary's guard: it is replaced, so it costs no failover, and cannot stop a standby when it thaws"""
    def freeze(node):
        (pid,) = node.guard_pids()
        node.host.signal(pid, signal.SIGSTOP)
        return pid

    old = trial.primary
    frozen = freeze(old)
    trial.fault(now_us())
    old.kill_postmaster()
    new = trial.failover()
    wait_for(f"a standby on {old.name}", lambda: streams(new, old), SETTLE_S)
    started = old.value("SELECT pg_postmaster_start_time()")
    trial.silence(LEASE_S)
    if frozen in old.guard_pids():
        old.host.signal(frozen, signal.SIGCONT)
    trial.silence(1)
    if old.value("SELECT pg_postmaster_start_time()") != started:
        raise Failure(f"the guard has stopped the standby on {old.name}")

    trial.primary, trial.token = trial.cluster.wait_settled(), trial.primary_token()
    frozen = freeze(new)
    wait_for("another guard", lambda: len(new.guard_pids()) == 1 and frozen not in new.guard_pids(), 4 * LEASE_S)
    trial.writes_again()
    trial.no_failover()

    # The guard that came last enforces the lease alone.
    trial.fault(new.stop_daemon(signal.SIGKILL))
    trial.failover()


@scenario(durability=BOTH)
def witness_lost(trial):
    """the witness dies: nothing else happens"""
    trial.fault(trial.cluster.witnesses[0].host.kill())
    trial.silence(LEASE_S + 2)
    trial.writes_again()
    trial.outage_below(1_000_000)
    trial.heal()
    trial.no_failover()


@scenario(durability=BOTH)
def leader_lost(trial):
    """the Raft leader's host dies: the primary, when it is another's, goes on"""
    leader = trial.cluster.leader()
    if leader is None:
        raise Failure("nobody leads")
    trial.note(f"leader {leader.name}, primary {trial.primary.name}")
    trial.fault(leader.host.kill())
    trial.silence(LEASE_S + 2)
    trial.writes_again()
    trial.heal()
    if leader is not trial.primary:
        trial.no_failover()


@scenario(durability=BOTH)
def all_killed(trial):
    """every process of every host is killed, and all hosts boot: the cluster comes back by itself"""
    trial.fault(now_us())
    for node in trial.cluster.nodes:
        node.host.kill()
    trial.heal()
    trial.writes_again(deadline_s=60)


@scenario(shutdown_switchover="off")
def shut_down_no_switchover(trial):
    """with shutdown_switchover = off, the primary's host stops its server without a switchover: a failover follows"""
    trial.fault(trial.primary.stop_daemon(signal.SIGPWR))
    trial.all_silent(trial.primary)
    trial.primary.host.kill()
    changes = json.loads(trial.failover().rmctl("why", "--json", check=False).stdout)["changes"]
    events = [change["event"] for change in changes]
    if "raftmgr_fence" not in events or any("switchover" in event for event in events):
        raise Failure(f"a failover without a switchover was expected, but the events are {events}")


@variant("two-nodes-shut-down", "without a witness", witnesses=0)
@scenario()
def all_shut_down(trial):
    """all hosts shut down together: no daemon waits long for the others, and the cluster comes back by itself"""
    trial.fault(now_us())
    for node in trial.cluster.nodes:
        node.daemon.send_signal(signal.SIGPWR)
    wait_for("the end of all daemons", lambda: not any(node.daemon_runs() for node in trial.cluster.nodes), SHUT_DOWN_S)
    trial.note(f"all daemons ended after {ms(now_us() - trial.fault_us)}")
    for node in trial.cluster.nodes:
        node.host.kill()
    trial.heal()
    trial.writes_again(deadline_s=60)


@scenario(durability=BOTH)
def standby_killed(trial):
    """the only standby's host dies: with quorum, writes wait for the failure timeout and go on; it comes back"""
    trial.fault(trial.standbys[0].host.kill())
    trial.writes_again()
    trial.heal()
    trial.no_failover()


@scenario(quick=True)
def standby_hung(trial):
    """SIGSTOP of the only standby's WAL receiver: commits go on without it, status names it, and it comes back"""
    standby = trial.standbys[0]
    receiver = int(standby.value("SELECT pid FROM pg_stat_wal_receiver"))
    standby.host.signal(receiver, signal.SIGSTOP)
    trial.fault(now_us())
    try:
        trial.writes_again()
        named_problems.wait(trial.primary, "standby_unseen", standby, 20)
    finally:
        standby.host.signal(receiver, signal.SIGCONT)
    trial.cluster.wait_settled()
    trial.no_failover()
