"""Switchovers, and what can go wrong in the middle of one."""

import signal

import named_problems
from helpers.poolers import SWITCHOVER_S
from helpers.server_settings import first_line, named
from place import process_state
from shell import Failure, now_us, wait_for
from trial import BOTH, scenario

ATTACH_S = 10
SILENT_S = 30       # half of authentication_timeout
TRIED_S = 30        # a node tries each of the others every twenty seconds


@scenario(quick=True, durability=BOTH)
def switchover(trial):
    """propose-switchover there and back: no acknowledged row is lost, the old primary follows without a rewind"""
    cluster = trial.cluster
    target = trial.standbys[0]
    dry = target.rmctl("propose-switchover", "--to", target.name, "--dry-run", timeout_s=SWITCHOVER_S)
    if cluster.primary() is not trial.primary:
        raise Failure(f"a dry run switched over: {dry.stderr}")
    outages = []
    for to in (target, trial.primary):
        # The primary looks at its standbys once a second: it may not have seen yet that this one is back.
        wait_for(f"{to.name} to be seen streaming", lambda: to.rmctl(
            "propose-switchover", "--to", to.name, "--dry-run", check=False).returncode == 0, ATTACH_S, 0.2)
        begun_us = now_us()
        trial.fault_us = trial.fault_us or begun_us
        to.rmctl("propose-switchover", "--to", to.name, timeout_s=SWITCHOVER_S)
        now_primary = cluster.wait_settled()
        if now_primary is not to:
            raise Failure(f"{now_primary.name} is primary after a switchover to {to.name}")
        trial.writes_again()
        outages.append(trial.load.outage_us(begun_us) // 1000)
    trial.note(f"outages {outages} ms")


def open_operation(trial):
    """The operation that some daemon shows, as long as one is open."""
    return next((status["operation"] for status in trial.cluster.statuses() if status.get("operation")), None)


def order(trial, node, target):
    """Starts rmctl on a node, for a switchover to the target."""
    return node.host.start([trial.cluster.program("rmctl"), "-f", node.conf, "propose-switchover", "--to", target.name],
                           "switchover.log", group="clients")


def propose(trial, target):
    """Begins a switchover and returns its process once the cluster shows the operation, or it ended before."""
    process = order(trial, trial.primary, target)
    wait_for("the switchover to begin", lambda: open_operation(trial) or process.poll() is not None, 30, 0.005)
    return process


@scenario(durability=BOTH)
def switchover_target_dies(trial):
    """the target's host dies in the middle: it completes, or the old primary goes on"""
    target = trial.standbys[0]
    trial.fault(now_us())
    process = propose(trial, target)
    target.host.kill()
    trial.writes_again(deadline_s=60)
    wait_for("rmctl to end", lambda: process.poll() is not None, SWITCHOVER_S)
    trial.note(f"rmctl ended with {process.returncode}")


@scenario(durability=BOTH)
def switchover_source_dies(trial):
    """the old primary's host dies in the middle: one of both is primary, and nothing is lost"""
    trial.fault(now_us())
    process = propose(trial, trial.standbys[0])
    trial.primary.host.kill()
    trial.writes_again(deadline_s=60)
    wait_for("rmctl to end", lambda: process.poll() is not None, SWITCHOVER_S)
    trial.note(f"rmctl ended with {process.returncode}")


@scenario()
def switchover_not_admitted(trial):
    """the target's pg_hba.conf admits no replication: status says so, and the switchover is refused until it does"""
    target = trial.standbys[0]
    trial.fault(now_us())
    correct = first_line(target, "host replication all all reject", "pg_hba.conf")
    target.sql("SELECT pg_reload_conf()")
    refused = target.rmctl("propose-switchover", "--to", target.name, check=False, timeout_s=SWITCHOVER_S)
    if refused.returncode == 0 or "could not stream" not in refused.stderr:
        raise Failure(f"the switchover was not refused: {refused.stderr}")
    named_problems.wait(trial.cluster, "could_not_follow", trial.primary, TRIED_S, quotes=[target.name, "pg_hba.conf"])
    trial.no_failover()
    correct()
    target.sql("SELECT pg_reload_conf()")
    named_problems.wait_gone(trial.cluster, "could_not_follow", trial.primary)
    target.rmctl("propose-switchover", "--to", target.name, timeout_s=SWITCHOVER_S)


@scenario(fresh=True)
def switchover_without_slots(trial):
    """other programs have all replication slots of the target: status says so, and the switchover is refused"""
    target = trial.standbys[0]
    trial.fault(now_us())
    # raftmgrd makes its slots again at any moment, and may win the race for a free one.
    # The copy of a failover slot cannot be dropped, and takes a place too.
    target.sql("DO $$ DECLARE n int := 0; BEGIN WHILE n + (SELECT count(*) FROM pg_replication_slots WHERE slot_type = 'logical')"
               " < current_setting('max_replication_slots')::int LOOP BEGIN PERFORM pg_drop_replication_slot(slot_name)"
               " FROM pg_replication_slots WHERE slot_name !~ '^other_' AND slot_type = 'physical';"
               " PERFORM pg_create_physical_replication_slot('other_' || n); n := n + 1;"
               " EXCEPTION WHEN configuration_limit_exceeded OR object_in_use THEN NULL; END; END LOOP; END $$")
    named(trial.cluster, target, "raise max_replication_slots by 1")
    refused = target.rmctl("propose-switchover", "--to", target.name, check=False, timeout_s=SWITCHOVER_S)
    if refused.returncode == 0 or "max_replication_slots" not in refused.stderr:
        raise Failure(f"the switchover was not refused: {refused.stderr}")
    more = int(target.value("SHOW max_replication_slots")) + 1
    named_problems.follow(trial.primary, "too_few_senders", target,
                          first=lambda: target.sql(f"ALTER SYSTEM SET max_replication_slots = {more}"))
    target.sql("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name ~ '^other_'")
    trial.no_failover()


@scenario(data=3)
def switchovers_at_once(trial):
    """two operators order switchovers to two nodes at once: one wins, and the other reads which one"""
    targets = trial.standbys
    trial.fault(now_us())
    orders = {target.name: order(trial, target, target) for target in targets}
    wait_for("both rmctl to end", lambda: all(process.poll() is not None for process in orders.values()), SWITCHOVER_S)
    winner = trial.cluster.wait_settled()
    loser = next(target for target in targets if target is not winner)
    if winner is trial.primary or orders[winner.name].returncode != 0:
        raise Failure(f"{winner.name} is primary after switchovers to {' and '.join(orders)}")
    with open(loser.host.path("switchover.log"), encoding="utf-8") as file:
        told = [line.strip() for line in file if winner.name in line and "switchover" in line]
    if orders[loser.name].returncode == 0 or not told:
        raise Failure(f"the operator who wanted {loser.name} was not told of the switchover to {winner.name}")
    trial.note(told[0])


def hold_in_shutdown(trial):
    """Begins a switchover. Returns its rmctl, and a stopped session: the shutdown checkpoint comes after that has ended."""
    old = trial.primary
    old.host.start(old.psql("app") + ["-c", "SELECT pg_sleep(600)"], "session.log", group="clients")
    session = int(wait_for("the session", lambda: old.sql(
        "SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND query = 'SELECT pg_sleep(600)'"), ATTACH_S)[0][0])
    old.host.signal(session, signal.SIGSTOP)
    trial.fault(now_us())
    process = order(trial, old, trial.standbys[0])
    wait_for("the shutdown to begin", lambda: old.host.count_in("stopping", "data", "postmaster.pid"), SWITCHOVER_S, 0.005)
    return process, session


@scenario()
def switchover_silent_client(trial):
    """a client connects while the old primary shuts down, and says nothing: that holds up neither switchover nor restart"""
    old, client = trial.primary, trial.cluster.client
    process, session = hold_in_shutdown(trial)
    silent = client.start(["bash", "-c", f"exec 3<>/dev/tcp/{old.host.address}/{old.pg_port}; echo open; cat <&3"], "silent.log",
                          group="clients")
    wait_for("the connection", lambda: client.count_in("open", "silent.log"), ATTACH_S)
    old.host.signal(session, signal.SIGCONT)
    wait_for("rmctl and the client to end", lambda: None not in (process.poll(), silent.poll()), SILENT_S)
    if process.returncode != 0:
        raise Failure(f"the switchover has ended with {process.returncode}")
    trial.failover()


@scenario(stall_timeout="3s")
def switchover_disk_hung(trial):
    """the old primary's disk hangs in the middle, so that its shutdown does not end: writes go on within 10 s"""
    old = trial.primary
    process, session = hold_in_shutdown(trial)
    old.host.hang_disk()
    old.host.signal(session, signal.SIGCONT)
    wait_for("PostgreSQL to wait for the disk", lambda: "D" in map(process_state, old.postgres_pids()), ATTACH_S)
    trial.failover()
    trial.writes_again()
    trial.outage_below(10_000_000)
    wait_for("rmctl to end", lambda: process.poll() is not None, SWITCHOVER_S)
    trial.note(f"rmctl ended with {process.returncode}")


@scenario()
def switchover_disk_slow(trial):
    """the old primary's disk takes 3 s for a write of its shutdown: that is no hang, and the switchover completes"""
    old = trial.primary
    process, session = hold_in_shutdown(trial)
    old.host.hang_disk()
    old.host.signal(session, signal.SIGCONT)
    trial.silence(3)
    old.host.free_disk()
    if process.wait(SWITCHOVER_S) != 0:
        raise Failure(f"rmctl ended with {process.returncode}")
    trial.writes_again()


@scenario()
def paused_without_daemon(trial):
    """the daemons of a paused cluster are stopped: writes go on, and no slot that only they move holds WAL"""
    trial.primary.rmctl("pause")
    trial.fault(trial.primary.stop_daemon())
    others = trial.cluster.others(trial.primary)
    for node in others:
        wait_for(f"{node.name} to miss the daemon", lambda asked=node: "raftmgrd does not answer" in asked.status_text(),
                 20)
    trial.writes_again()
    if any("ACCEPTS NO WRITES" in node.status_text() for node in others):
        raise Failure("a status says that the cluster accepts no writes")
    trial.standbys[0].stop_daemon()
    for node in trial.cluster.data_nodes:
        wait_for(f"{node.name} to drop slots", lambda asked=node: asked.value(
            "SELECT count(*) FROM pg_replication_slots WHERE NOT active") == "0", 5)
    trial.standbys[0].start_daemon()
    trial.primary.start_daemon()
    trial.cluster.wait_settled()
    trial.primary.rmctl("unpause")
    trial.no_failover()


@scenario()
def paused(trial):
    """while paused nothing fails over; unpaused, it does"""
    trial.primary.rmctl("pause")
    trial.fault(trial.primary.kill_postmaster())
    trial.silence(8)
    if any(row.host != trial.primary.name for row in trial.main.acks() if row.sent_us > trial.fault_us):
        raise Failure("a paused cluster failed over")
    trial.standbys[0].rmctl("unpause")
    trial.writes_again()
