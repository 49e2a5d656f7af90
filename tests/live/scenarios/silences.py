"""Silences that are no failure: a daemon that stands still, a network that is away, a frozen disk. No session ends."""

import contextlib
import signal

import named_problems
from checks import wait_says
from disturbances import Bystander, Disk, client_session, stand_still, suspend, unplug
from helpers.disks import trial_on
from helpers.fence import ANSWER_S, Session, check_refused
from helpers.host_faults import HTTP
from patience import Patience
from shell import Failure, ms, now_us, stays
from trial import scenario

STALL_S = 4     # for what lasts beyond stall_timeout


@contextlib.contextmanager
def nothing_lost(trial, what):
    """Sessions, a transaction and an unlogged row live through the block, and commits always wait for a standby."""
    def requirement():
        return trial.cluster.status()["requirements"][0]["version"]
    before, bystander = requirement(), Bystander(trial.primary)
    trial.fault(now_us())
    try:
        yield
        trial.writes_again(deadline_s=2 * ANSWER_S)
        bystander.check()
        trial.no_failover()
        if requirement() != before:
            raise Failure("the synchronous standbys were changed")
    except Failure as failure:
        raise Failure(f"{what}: {failure}") from failure


def lasts(trial, end, duration_s):
    try:
        trial.silence(duration_s)
    finally:
        end()


@scenario(root=True, fresh=True, fence_module="on")
def daemon_stands_still(trial):
    """raftmgrd alone stands still or dies, on each node: no session ends before stall_timeout, and then clients learn of it"""
    cluster, primary, witness = trial.cluster, trial.primary, trial.cluster.witnesses[0]
    witness.host.inside(["nft", "-f", "-"], input="table ip wall {\nchain out { type filter hook output priority 0; "
                        f"tcp dport {primary.pg_port} drop; }}\n}}\n")
    for node, duration_s in ((primary, 8), (trial.standbys[0], 3), (witness, 3)):
        with nothing_lost(trial, f"raftmgrd on {node.name} stands still"):
            lasts(trial, suspend([node.daemon.pid]), duration_s)
    with nothing_lost(trial, "raftmgrd on the primary has died"):
        primary.stop_daemon(signal.SIGKILL)
        wait_says(witness, "does not answer, but its PostgreSQL does", deadline_s=ANSWER_S)
        lasts(trial, primary.start_daemon, 2)
    if not 7000 < primary.ask("status")["silence"]["longest_stall_ms"] < 20000:
        raise Failure(f"status shows {primary.ask('status')['silence']}")

    cluster.config_set("stall_timeout", f"{STALL_S}s")
    trial.writes_again()
    idle, asking = client_session(primary, "idle"), Session(primary)
    begun_us = trial.fault(now_us())
    go_on = suspend([primary.daemon.pid])
    trial.failover()
    if now_us() - begun_us < (STALL_S - 0.5) * 1e6:
        raise Failure(f"the primary was replaced after {ms(now_us() - begun_us)}")
    asking.send("SELECT 'stale'").wait_ended()
    wait_hung_up(idle)
    go_on()
    wait_says(witness, f"raftmgrd on {primary.name} was only silent", command="why", deadline_s=ANSWER_S)
    wait_says(witness, "stall_timeout = ", command="why", deadline_s=ANSWER_S)


def wait_hung_up(session):
    """The server ends the connection, and has sent nothing."""
    with session:
        try:
            sent = session.socket.recv(1)
        except OSError as error:
            raise Failure(f"a client of {session.node.name} learns nothing: {error}") from error
    if sent:
        raise Failure(f"{session.node.name} has answered without a lease")


@scenario(root=True, fence_module="on")
def network_away(trial):
    """no host reaches another for 3 s and for 10 s, or all others stand still: nobody is fenced, and k stays"""
    hosts = [node.host for node in trial.cluster.nodes]
    for duration_s in (3, 10):
        with nothing_lost(trial, f"the network is away for {duration_s} s"):
            lasts(trial, unplug(hosts), duration_s)
    with nothing_lost(trial, "all other hosts stand still"):
        ends = [stand_still(node.host) for node in trial.cluster.others(trial.primary)]
        lasts(trial, lambda: [end() for end in ends], 4)


@scenario(root=True, fence_module="on")
def network_away_for_a_minute(trial):
    """nobody can be elected for a minute: clients that wait are sent away, and the server goes on with its unlogged rows"""
    primary = trial.primary
    postmaster, bystander = primary.postmaster(), Bystander(primary)
    committing = client_session(primary, "committing")
    committing.sql("BEGIN; INSERT INTO bystander_rows VALUES (0)")
    begun_us = trial.fault(now_us())
    plug = unplug([node.host for node in trial.cluster.others(primary)])
    try:
        committing.send(b"Q", b"COMMIT\0")  # it has the lease yet, and waits for a standby
        wait_hung_up(committing)
        trial.note(f"a waiting client was sent away after {ms(now_us() - begun_us)}")
        check_refused(primary)
        trial.silence(60 - (now_us() - begun_us) / 1e6)
    finally:
        plug()
    trial.writes_again()
    trial.no_failover()
    if bystander.lost() != ["session"] or primary.postmaster() != postmaster:
        raise Failure(f"lost: {bystander.reasons}; postmaster {postmaster} is now {primary.postmaster()}")


@scenario(durability=(), root=True, bare="its nodes get file systems of their own")
def state_frozen(stage, note):
    """the file systems with data, state and log are frozen, on the primary and on all nodes: without the module, no lease ends"""
    cluster = stage.new_cluster(debug=True, fence_module="off", **HTTP)
    disks = {node: Disk(node, 600, with_state=True) for node in cluster.nodes}
    for node in cluster.nodes:
        node.settings["log_file"] = node.host.path("state", "raftmgrd.log")
    with trial_on(cluster, note) as trial:
        primary = trial.primary
        for nodes, duration_s in (([primary], 6), (cluster.nodes, 15)):
            with nothing_lost(trial, f"{len(nodes)} file systems are frozen"):
                thaws = [disks[node].freeze() for node in nodes]
                try:
                    if len(nodes) == 1:
                        cluster.witnesses[0].rmctl("config", "set", "voter_replace_after", "7min")
                        stays("the daemon's answers", lambda: primary.ask("status")["lease"]["valid"], duration_s, 0.3)
                    else:
                        primary.daemon.send_signal(signal.SIGHUP)   # it opens its log again, and has to wait for that
                        trial.silence(duration_s)
                finally:
                    for thaw in thaws:
                        thaw()
        disks[trial.standbys[0]].freeze()   # it leaves the synchronous set, which changes its settings
        stays("the standby's answers", lambda: trial.standbys[0].ask("status"), 5, 0.3)
        disks[trial.standbys[0]].thaw()
        trial.no_failover()
        trial.check_records()


@scenario(root=True, fresh=True, fence_module="on", **HTTP,
          patient=Patience("a freeze must end reliably just before the timeout", failure_timeout="3s", lease_ttl="6s"))
def silence_is_told(trial):
    """a silence near failure_timeout gets a note and a metric. After a longer one, rmctl why names the value that had waited"""
    primary, witness = trial.primary, trial.cluster.witnesses[0]
    with nothing_lost(trial, "the primary's host is frozen for a moment"):
        primary.host.freeze()
        lasts(trial, primary.host.thaw, 1.9)
    for node in (primary, witness):
        named_problems.wait(node, "near_timeout")
    silence = primary.ask("status")["silence"]
    if not 1900 <= silence["longest_ms"] < silence["limit_ms"] == 3000:
        raise Failure(f"status shows {silence}")
    metrics = witness.host.run(["curl", "-s", f"http://{witness.host.address}:{HTTP['http_listen'].split(':')[-1]}/metrics"])
    if "raftmgr_longest_silence_seconds{" not in metrics.stdout:
        raise Failure("the metrics lack the silence")

    frozen_us = trial.fault(primary.host.freeze())
    trial.failover()
    lasts(trial, primary.host.thaw, max(0, 5 - (now_us() - frozen_us) / 1e6))
    silent_ms = (now_us() - frozen_us) / 1000
    why = wait_says(witness, f"The host of {primary.name} was only silent", command="why", deadline_s=ANSWER_S)
    trial.note(why.split("only ")[1].split(" it")[0])
    replaced = witness.ask("status")["silence"]["replaced"]
    if replaced["setting"] != "failure_timeout" or not silent_ms - 100 < replaced["silent_ms"] < replaced["value_ms"]:
        raise Failure(f"after {silent_ms:.0f} ms, status shows {replaced}")
