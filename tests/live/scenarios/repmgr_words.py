"""Commands that existing scripts and cron jobs call by repmgr's names."""

import os
import signal

from shell import Failure, now_us, wait_for, write_file
from trial import scenario

SLOW_S = 3
RESTART_S = 60


def output(node, *words, status=0):
    """What rmctl prints on standard output; it has to end with this exit status."""
    ended = node.rmctl(*words, check=False)
    if ended.returncode != status:
        raise Failure(f"rmctl {' '.join(words)} ended with {ended.returncode} and not {status}: {ended}")
    return ended.stdout


def services(node):
    """The rows of `service status --csv`, by node id."""
    return {int(line.split(",")[0]): line.split(",") for line in output(node, "service", "status", "--csv").splitlines()}


def cells(node, command, status):
    """The cells of a matrix: (from, to) -> 0, -1 or -2."""
    lines = output(node, "cluster", command, "--csv", status=status).splitlines()
    return {tuple(map(int, line.split(",")[:2])): int(line.split(",")[2]) for line in lines}


def show_as_repmgr(node):
    """An old cron job: rmctl is installed as repmgr, and the job names repmgr.conf, which still lies beside raftmgr.conf."""
    program, old = node.host.path("repmgr"), node.host.path("repmgr.conf")
    os.symlink(node.cluster.program("rmctl"), program)
    write_file(old, f"node_id={node.number}\nnode_name='{node.name}'\n", 0o644, node.host.place.owner)
    shown = node.host.run([program, "-f", old, "-t", "CLUSTER", "show", "--csv", "-R", "postgres"]).stdout
    if shown.splitlines()[node.number - 1] != f"{node.number},0,0":
        raise Failure(f"repmgr cluster show --csv printed {shown}")


def start_by_command(trial, node, wanted, *words):
    """Runs a command of rmctl that starts raftmgrd, and starts it when the command has made the file `wanted`."""
    begun = node.host.start([trial.cluster.program("rmctl"), "-f", node.conf, *words], "start.log", group="clients")
    wait_for("the start command", lambda: os.path.exists(wanted), 10)
    node.start_daemon()
    wait_for("rmctl to end", lambda: begun.poll() is not None, 60)
    if begun.returncode != 0:
        raise Failure(f"{' '.join(words)} ended with {begun.returncode}")


@scenario(data=3, witnesses=0)
def matrix(trial):
    """every node shows the daemons of all; a stopped one is missing in service status, matrix and crosscheck"""
    primary, (lost, other) = trial.primary, trial.standbys
    show_as_repmgr(primary)
    for node in trial.cluster.nodes:
        wait_for(f"{node.name} to see all reach all", lambda node=node: set(cells(node, "matrix", 0).values()) == {0}, 10)
        rows = services(primary)[node.number]
        if rows[4:7] != ["1", str(node.daemon.pid), "0"]:
            raise Failure(f"service status shows {rows} for {node.name}, whose daemon is {node.daemon.pid}")
    trial.fault(lost.stop_daemon())
    wait_for("the loss to be seen", lambda: cells(primary, "matrix", 25)[(other.number, lost.number)] == -1, 20)
    seen = cells(primary, "crosscheck", 25)
    if seen[(lost.number, primary.number)] != -2 or seen[(primary.number, other.number)] != 0:
        raise Failure(f"crosscheck shows {seen}")
    if services(primary)[lost.number][4] != "0":
        raise Failure(f"the daemon has said that it ends: {services(primary)}")
    lost.start_daemon()
    trial.no_failover()


@scenario()
def daemon_by_command(trial):
    """daemon stop spares the primary; in a pause it stops it, PostgreSQL goes on, and daemon start waits for the answer"""
    node = trial.primary
    wanted = node.host.path("start-wanted")
    node.configure(repmgrd_service_start_command=f"touch {wanted}",
                   repmgrd_service_stop_command=f"kill {node.daemon.pid}")
    refused = node.rmctl("daemon", "stop", check=False)
    if refused.returncode != 1 or "another node takes over" not in refused.stderr or not node.daemon_runs():
        raise Failure(f"the primary's daemon should not be stopped: {refused}")
    output(node, "service", "pause")
    trial.fault(now_us())
    output(node, "daemon", "stop")
    wait_for("the daemon to end", lambda: not node.daemon_runs(), 10)
    output(node, "daemon", "stop", status=27)
    trial.writes_again()
    start_by_command(trial, node, wanted, "daemon", "start")
    output(node, "service", "unpause")
    trial.no_failover()
    trial.outage_below(1_000_000)


@scenario()
def switchover_in_pause(trial):
    """repmgr's runbook: service pause, standby switchover. The pause is back afterwards, unless it was to end for good"""
    there, back = trial.standbys[0], trial.primary
    trial.fault(now_us())
    for node, options in ((there, ()), (back, ("--repmgrd-force-unpause",))):
        output(there, "service", "pause")
        output(node, "standby", "switchover", *options)
        paused = services(node)[node.number][6] == "1"
        if paused == bool(options) or trial.cluster.wait_settled() is not node:
            raise Failure(f"after the switchover to {node.name} {options}, the cluster is {'' if paused else 'not '}paused")
        trial.writes_again()


def setting(node):
    return node.value("SHOW max_prepared_transactions")


@scenario(fresh=True)  # a backup of its cluster starts only with the same setting
def restart(trial):
    """a setting takes effect by a restart of the standby and of the primary; neither loses its role"""
    for node in (trial.standbys[0], trial.primary):
        node.write_local_conf("max_prepared_transactions = 7\n")
    trial.fault(now_us())
    for node in (trial.standbys[0], trial.primary):
        output(node, "restart", "--dry-run")
        if setting(node) == "7":
            raise Failure("the dry run has restarted the server")
        output(node, "restart")
        if setting(node) != "7":
            raise Failure(f"{node.name} has max_prepared_transactions = {setting(node)} after its restart")
        trial.writes_again()
    trial.no_failover()
    trial.outage_below(2_000_000)


@scenario()
def restart_slow(trial):
    """a client that takes no WAL holds up the restart of the primary for 3 s: no other node takes over"""
    primary = trial.primary
    program = os.path.join(trial.cluster.pg, "pg_receivewal")
    archive = primary.host.mkdir("received")
    client = primary.host.start(["env", f"PGPASSFILE={primary.host.path('passfile')}", program, "-n", "-D", archive, "-d",
                                 primary.conninfo], "receivewal.log", group="clients")
    wait_for("pg_receivewal", lambda: primary.value("SELECT count(*) FROM pg_stat_replication"
                                                    " WHERE application_name = 'pg_receivewal'") == "1", 10)
    client.send_signal(signal.SIGSTOP)
    trial.fault(now_us())
    ordered = primary.host.start([trial.cluster.program("rmctl"), "-f", primary.conf, "restart"], "restart.log",
                                 group="clients")
    trial.silence(SLOW_S)
    client.send_signal(signal.SIGCONT)
    if ordered.wait(RESTART_S) != 0:
        raise Failure("the restart has failed")
    client.wait(RESTART_S)
    trial.no_failover()


@scenario()
def restart_all_again(trial):
    """restart --all is repeated at once, while the last standby is not back yet: each time the primary moves, too"""
    trial.fault(now_us())
    for _ in range(3):
        output(trial.primary, "restart", "--all")
    if trial.cluster.wait_settled() is trial.primary:
        raise Failure("the primary has moved an even number of times")
    trial.writes_again()


@scenario()
def node_service(trial):
    """node service stops the primary after a handover and starts it again; node rejoin and standby follow see it stream"""
    old, new = trial.primary, trial.standbys[0]
    wanted = old.host.path("start-wanted")
    old.configure(repmgrd_service_start_command=f"touch {wanted}",
                  repmgrd_service_stop_command=f"kill {old.daemon.pid}")
    output(old, "standby", "follow", status=1)
    output(new, "standby", "follow")
    for upstream, status in (old.number, 0), (new.number, 1), (trial.cluster.witnesses[0].number, 1), (999, 1):
        output(new, "standby", "follow", "--dry-run", f"--upstream-node-id={upstream}", status=status)
    output(old, "node", "service", "--action=reload")
    trial.fault(now_us())
    output(old, "node", "service", "--action=stop")
    if old.in_recovery() is not None or trial.cluster.primary() is not new:
        raise Failure(f"{old.name} should be stopped, and {new.name} should be primary")
    trial.writes_again()
    start_by_command(trial, old, wanted, "node", "rejoin")
    output(old, "node", "service", "--action=start")
    output(old, "node", "service", "--action=promote")
    trial.cluster.wait_settled()
    if trial.cluster.primary() is not old:
        raise Failure(f"{old.name} should be primary again")
    trial.outage_below(4_000_000)   # commits wait for the stopped standby until failure_timeout is over


@scenario()
def dry_runs(trial):
    """commands that register, pause or promote say what they would do, and change nothing"""
    primary, standby, witness = trial.primary, trial.standbys[0], trial.cluster.witnesses[0]
    before = primary.status()["raft"]["commit_index"]
    for node, words in ((primary, "primary register --force"), (standby, "standby register --force"),
                        (witness, "witness register --force"), (standby, "standby follow"),
                        (standby, "node rejoin"), (standby, "node service --action=promote"), (primary, "service pause"),
                        (primary, "service unpause")):
        output(node, *words.split(), "--dry-run")
    output(primary, "standby", "register", "--force", "--dry-run", status=1)
    after = primary.status()
    if after["paused"] or after["raft"]["commit_index"] != before:
        raise Failure(f"a dry run has changed the cluster: {after['raft']}, entry {before} was the last")
    trial.fault(now_us())
    trial.no_failover()
