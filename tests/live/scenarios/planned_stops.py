"""A planned stop of the synchronous standby costs the clients no more than a reboot of its host."""

import signal

import named_problems
from checks import hold
from patience import Patience
from shell import now_us, run, stays, wait_for
from trial import scenario

NOTICED = Patience("a wait for the standby's silence must differ clearly from a planned stop", failure_timeout="6s")


def configure_stop(node):
    node.configure(repmgrd_service_stop_command=f"kill {node.daemon.pid}")


def is_synchronous(trial, node):
    return node.name in trial.primary.value("SELECT string_agg(application_name, ' ') FROM pg_stat_replication"
                                            " WHERE sync_state <> 'async'")


@scenario(durability=("quorum", "strict"), fresh=True, patient=NOTICED)
def standby_stopped(trial):
    """commits go on after `node service --action=stop`, unless they are strict. A stop of raftmgrd alone changes nothing"""
    cluster, node = trial.cluster, trial.standbys[0]
    postmaster = node.postmaster()
    configure_stop(node)
    node.rmctl("daemon", "stop")
    stays("the synchronous standby", lambda: is_synchronous(trial, node) and node.postmaster() == postmaster, 2, 0.3)
    node.start_daemon()
    cluster.wait_control(node)
    cluster.wait_settled()

    configure_stop(node)
    trial.fault(now_us())
    node.rmctl("node", "service", "--action=stop")
    control = run([f"{cluster.pg}/pg_controldata", node.data], env={"LC_ALL": "C"}).stdout
    hold("the server has stopped cleanly, as pg_checksums needs it", "shut down in recovery" in control)
    if trial.durability == "strict":
        trial.silence(1)
        count = len(trial.main.acks())
        stays("strict commits to wait", lambda: len(trial.main.acks()) == count, 8, 0.5)
    else:
        trial.writes_again()
        trial.outage_below(3_000_000)
    node.start_daemon()
    trial.writes_again()
    trial.no_failover()


@scenario(fresh=True)
def daemon_stopped_alone(trial):
    """`daemon stop` leaves the server running, also with an ignored --action, and after `node service` has failed"""
    cluster, node = trial.cluster, trial.standbys[0]
    postmaster = node.postmaster()

    def stop_daemon_alone(*options):
        configure_stop(node)
        said = node.rmctl("daemon", "stop", *options).stderr
        stays("the same server", lambda: node.postmaster() == postmaster and node.in_recovery(), 2, 0.3)
        hold("rmctl says so", "PostgreSQL keeps running" in said)
        node.start_daemon()
        cluster.wait_control(node)
        cluster.wait_settled()

    stop_daemon_alone("--action=stop")
    node.configure(repmgrd_service_stop_command="false")
    hold("the stop fails", node.rmctl("node", "service", "--action=stop", check=False).returncode != 0)
    stop_daemon_alone()
    trial.no_failover()


@scenario(durability=("quorum", "strict"), fresh=True, patient=NOTICED)
def primary_lost_after_stop(trial):
    """the primary's host is lost just after that stop. The standby returns, and takes over only if it has every commit"""
    cluster, node = trial.cluster, trial.standbys[0]
    configure_stop(node)
    node.rmctl("node", "service", "--action=stop")
    if trial.durability == "quorum":
        trial.writes_again(deadline_s=3)
    trial.fault(trial.primary.host.kill())
    node.start_daemon()
    if trial.durability == "strict":
        cluster.wait_primary(not_node=trial.primary, deadline_s=40)
    else:
        wait_for("the standby's server", node.in_recovery, 30)
        stays("the standby that lacks commits", lambda: not cluster.writable_nodes(), 15, 0.5)


@scenario(root=True, fresh=True, patient=Patience("a host's last report must stay recent for long", failure_timeout="8s",
                                                  lease_ttl="10s"))
def reboots_blame_nothing(trial):
    """hosts reboot as planned, and then the primary's loses power for a moment: status blames no disk, link or timeout"""
    cluster, witness = trial.cluster, trial.cluster.witnesses[0]

    def blames_nothing():
        shown = witness.status_text()
        names = named_problems.names(witness) & {"raft_log_behind", "link_down", "port_blocked", "near_timeout"}
        hold(f"nothing is blamed: {names} {shown}", not names and not any(word in shown for word in ("dmesg", "MTU", "nft")))
        return True

    trial.fault(now_us())
    for node, down_s in ((trial.standbys[0], 10), (trial.primary, 10)):
        node.daemon.send_signal(signal.SIGPWR)
        wait_for("the shutdown", lambda node=node: blames_nothing() and not node.daemon_runs(), 60, 0.2)
        node.host.kill()
        stays("the status", blames_nothing, down_s, 0.2)
        node.boot()
        stays("the status", blames_nothing, 4, 0.2)
        primary = cluster.wait_settled()
    primary.host.kill()
    trial.silence(6)
    primary.boot()
    cluster.wait_settled()
    stays("the status", blames_nothing, 3, 0.2)
