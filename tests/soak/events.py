"""What can happen to a cluster. An event gets the play, its node and its step. It returns what ends the harm, if that lasts.

No event waits for its consequences: the next one may be due in their midst.
"""

import contextlib
import glob
import os
import signal

from commands import Command
from disturbances import suspend
from helpers.emergencies import REGISTER_S, go_on_alone, take_back_code
from place import send
from session import Session
from shell import Failure, now_us, run, wait_for

EVENTS = {}
ASK_S = 1
TEAR_S = 0.4    # well below failure_timeout
UNDONE_S = 5
BACKUP_S = 8
CHECK_S = 60
SKIPPED_NODE = 25   # the exit status of a rolling restart that has left out a node which is down
STATEMENTS = {"reset-all": "RESET ALL", "primary_conninfo": "SET primary_conninfo = ''",
              "restart_after_crash": "SET restart_after_crash = on",
              "synchronous_standby_names": "SET synchronous_standby_names = ''"}


def event(estimate=None, planned=False, harm=None, before=None):
    """estimate: the key of status that covers this event on the primary. harm: its kind, as in excuses.py.

    planned: it is no failure, so it may lose nothing, also with async.
    before: the operator's check. It runs before the step stops any process, because it would wait for that one.
    """
    def register(function):
        function.estimate, function.planned, function.harm, function.before = estimate, planned, harm, before
        EVENTS[function.__name__.replace("_", "-")] = function
        return function
    return register


def signal_all(pids, number):
    for pid in filter(None, pids):
        send(pid, number)


def revive(node):
    """What a boot, or the service manager, does."""
    if node.daemon_runs():
        return
    if node.host.pids():
        node.start_daemon()
    else:
        node.boot()


def operate(play, node, step, words, effect, **options):
    """Starts rmctl. On a whole cluster it must succeed and have its effect, unless the next event comes in its midst."""
    if node.daemon_runs():
        must_succeed = play.calm and step["hold"] == "nothing"
        play.commands.append(Command(node, words, effect if must_succeed else None, **options))


def all_restarted(nodes):
    """Returns a function that says whether each of these servers has been started again since this call."""
    before = {node: node.postmaster() for node in nodes}
    return lambda: all(node.postmaster() not in (None, pid) for node, pid in before.items())


# --- deaths ---

@event(estimate="crash_failover_ms", harm="end")
def crash(_play, node, _step):
    signal_all([node.postmaster(), *node.postgres_pids()], signal.SIGKILL)


@event(estimate="crash_failover_ms", harm="end")
def backend_killed(_play, node, _step):
    """As the kernel does when memory is short."""
    signal_all(node.processes("checkpointer"), signal.SIGKILL)


@event(harm="end")
def stopped_by_hand(_play, node, _step):
    signal_all([node.postmaster()], signal.SIGINT)


@event(estimate="host_failover_ms", harm="end")
def power_cut(_play, node, _step):
    node.host.kill()
    return lambda: revive(node)


@event(harm="end")
def failover(play, node, _step):
    """The primary's host stays off until another node is the primary."""
    node.host.kill()
    play.cluster.wait_primary(node, play.settle_s)
    return lambda: revive(node)


@event(harm="end")
def blackout(play, _node, _step):
    for node in play.cluster.nodes:
        node.host.freeze()
    for node in play.cluster.nodes:
        node.host.kill()
    return lambda: [revive(node) for node in play.cluster.nodes]


@event(harm="end")
def site_lost(play, primary, step):
    """A minority takes over, and takes the others back, by docs/sites.md. Only this event waits for its end.

    The site that is left has each acknowledged commit, as with synchronous_locations = other.
    """
    cluster, heir = play.cluster, play.standby(step)
    beside = [node for node in cluster.data_nodes if node not in (primary, heir)][:len(cluster.nodes) // 5]
    lost = cluster.others(heir, *beside)
    with Session(primary, timeout_s=ASK_S, name="chore") as session:
        go_on = suspend([pid for pid in primary.postgres_pids() if pid not in (session.pid, *primary.processes("walsender"))])
        try:
            wait_for("the other site", lambda: session.sql(
                f"SELECT 1 FROM pg_stat_replication WHERE application_name = '{heir.name}'"
                " AND flush_lsn >= pg_current_wal_flush_lsn()"), ASK_S, 0.005)
        except Failure as failure:  # one of the stopped processes may hold a lock
            go_on()
            play.tell(f"no site is lost: {failure}")
            return
        for node in lost:
            node.host.freeze()
        for node in lost:
            node.host.kill()
    servers = [node.postmaster() for node in beside]
    wait_for("the lost hosts to be missed", lambda: all(  # the last report of a host counts for failure_timeout
        f'missing: node "{node.name}"' in heir.rmctl("standby", "promote", check=False).stderr for node in lost), REGISTER_S, 0.2)
    go_on_alone(heir)
    if servers != [node.postmaster() for node in beside]:
        raise Failure("the forced promotion has stopped the standby beside it")
    for node in lost:
        revive(node)
    heir.rmctl("member", "take-back", f"--confirm={take_back_code(heir, lost)}", timeout_s=2 * REGISTER_S)


@event(harm="daemon")
def daemon_killed(_play, node, _step):
    if node.daemon_runs():
        node.daemon.kill()
    return lambda: revive(node)


@event(harm="restart")
def daemon_restarted(play, node, _step):
    if node.daemon_runs():
        daemon = node.daemon
        daemon.terminate()
        play.later(lambda: daemon.poll() is not None, lambda: node.daemon is daemon and node.host.pids() and node.start_daemon())
    return lambda: revive(node)


# --- the network ---

@event(estimate="host_failover_ms", harm="silence")
def cable(_play, node, _step):
    """Linux may take a second to use a link that has come back, and the silence lasts until then."""
    def plug():
        node.host.link(True)
        wait_for("the link", lambda: "state forwarding" in run(
            ["bridge", "-n", node.host.place.switch, "link", "show", "dev", f"v-{node.host.name}"]).stdout and
            "state UP" in run(["ip", "-n", node.host.namespace, "link", "show", "eth0"]).stdout, 10, 0.05)
    node.host.link(False)
    return plug


@event(estimate="host_failover_ms", harm="silence")
def partition(play, node, _step):
    """Clients still reach the node."""
    node.host.cut([other.host for other in play.cluster.others(node)])
    return node.host.heal


@event(harm="silence")
def deaf(play, node, _step):
    node.host.cut([other.host for other in play.cluster.others(node)], outbound=False)
    return node.host.heal


@event(harm="link")
def replication_cut(play, node, step):
    """Only two hosts do not reach each other."""
    others = [other for other in play.cluster.data_nodes if other is not node]
    node.host.cut([others[int(step["which"]) % len(others)].host])
    return node.host.heal


# --- stalls ---

@event(estimate="host_failover_ms", harm="silence")
def freeze(play, node, _step):
    node.host.freeze()
    return lambda: play.thaws.append((node.name, node.host.thaw()))


@event(harm="stall")
def disk_hangs(_play, node, _step):
    node.host.hang_disk()
    return node.host.free_disk


@event(harm="daemon")
def daemon_stalls(_play, node, _step):
    return suspend([node.daemon.pid] if node.daemon_runs() else [])


# --- operators and their tools ---

@event(planned=True, harm="end")
def switchover(play, _node, step):
    target = play.standby(step)
    operate(play, target, step, ["switchover", target.name], lambda: target.in_recovery() is False)


def wait_survivable(play, node):
    if not play.until(lambda: play.may_reboot(node), max(CHECK_S, play.settle_s), 0.5):
        raise Failure(f"the check before a reboot keeps failing: {node.status_text()}")


@event(planned=True, harm="end", before=wait_survivable)
def reboot(play, node, _step):
    """Follows "Reboot a host" in the manual: the check for scripts, and then an orderly shutdown."""
    daemon = node.daemon
    daemon.send_signal(signal.SIGPWR)
    play.later(lambda: daemon.poll() is not None, lambda: node.daemon is daemon and (node.host.kill(), node.boot()))


@event(planned=True, harm="end")
def pause(play, primary, _step):
    """Follows "Stop and start the whole cluster" in the manual."""
    nodes = [primary, *play.cluster.others(primary)]
    play.must(primary, "pause")
    for node in nodes:
        node.daemon.send_signal(signal.SIGPWR)
        wait_for(f"the shutdown of {node.name}", lambda node=node: not node.daemon_runs(), CHECK_S)
        node.host.kill()
    for node in reversed(nodes):
        node.boot()
    play.cluster.wait_settled(play.settle_s)
    play.must(primary, "unpause")


@event(planned=True, harm="end")
def demotion(play, _node, step):
    """A planned switch to the standby cluster, and back. It needs the operator of week.py."""
    play.switch_and_back(stays=step["lasts_ms"] == "long")


@event(planned=True, harm="end")
def restart(play, node, step):
    operate(play, node, step, ["restart"], all_restarted([node]) if node.is_data else None)


@event(planned=True, harm="end")
def restart_all(play, node, step):
    operate(play, node, step, ["restart", "--all", "--force"], all_restarted(play.cluster.data_nodes),
            success=SKIPPED_NODE if play.cluster.down else 0)


@event(planned=True, harm="standby")
def reinit(play, node, step):
    target = play.standby(step)
    before = set(glob.glob(f"{target.data}.old-*"))
    play.replaced.add(target)
    case = play.cluster.case
    needed = case["durability"] == "strict" and int(case["nodes"]) - 1 <= int(case["synchronous_count"])    # rmctl refuses then
    operate(play, node, step, ["node", "reinit", target.name],
            None if needed else lambda: set(glob.glob(f"{target.data}.old-*")) - before)


@event(planned=True)
def config_set(play, node, step):
    value = f"{10 + step['number']}MB"
    operate(play, node, step, ["config", "set", "--postgresql", "work_mem", value],
            lambda: all(each.value("SHOW work_mem") == value for each in play.cluster.data_nodes))


@event(planned=True, harm="end")
def sessions_ended(_play, node, _step):
    """pg_terminate_backend() for each row of pg_stat_activity with a user."""
    signal_all([pid for user in ("walsender", "repmgr", "writer") for pid in node.processes(user)], signal.SIGTERM)


@event(planned=True)
def config_tool(play, _node, _step):
    """Ansible or Puppet puts its postgresql.conf back on each running server, and reloads."""
    for node in play.cluster.data_nodes:
        if (postmaster := node.postmaster()) and not node.host.frozen:
            path = os.path.join(node.data, "postgresql.conf")
            with contextlib.suppress(FileNotFoundError):    # a clone has just taken the directory away
                with open(f"{path}.tool", "w", encoding="utf-8") as file:
                    file.write(play.cluster.operators_conf)
                os.chown(file.name, *node.host.place.owner)
                os.replace(file.name, path)
            send(postmaster, signal.SIGHUP)


@event(planned=True)
def alter_system(play, node, step):
    """Who turns the synchronous standbys off gives durability up until raftmgrd has undone it. No harm comes meanwhile."""
    gives_up = step["statement"] == "synchronous_standby_names"
    if gives_up and not play.calm:
        return
    try:
        with Session(node, timeout_s=ASK_S) as session:
            session.sql(f"ALTER SYSTEM {STATEMENTS[step['statement']]}")
            session.sql("SELECT pg_reload_conf()")
    except Failure as refusal:
        play.tell(str(refusal))
        return
    if gives_up:
        play.pause(ASK_S)    # the manual gives raftmgrd a second
        play.until(play.is_settled, UNDONE_S, 0.2)


# --- what the primary is busy with when the event comes. Each returns what has to follow the event, if anything ---

def in_background(node, statement):
    session = Session(node, timeout_s=ASK_S, name="chore")
    session.send(b"Q", statement.encode() + b"\0")
    return session.close


def amid_large_record(node):
    """Stops the time at which a record has filled a segment, which the standbys have, and its end is still in memory."""
    with Session(node, timeout_s=TEAR_S, name="chore") as session:
        segment, buffers = (int(session.value(f"SELECT pg_size_bytes(current_setting('{name}'))"))
                            for name in ("wal_segment_size", "wal_buffers"))
        senders = node.processes("walsender")
        go_on = suspend([pid for pid in node.postgres_pids() if pid not in (session.pid, *senders)])
        with contextlib.suppress(Failure):  # one of the stopped processes may hold a lock: then the record is not torn
            begin = int(session.value("SELECT pg_current_wal_insert_lsn() - '0/0'"))
            end = (begin // segment + 1) * segment
            session.sql(f"SELECT pg_logical_emit_message(false, 'soak', repeat(repeat('x', 1024), "
                        f"{(end - begin + buffers) // 1024 + 64}))")
            signal_all(senders, signal.SIGUSR1)
            behind = f"SELECT 1 FROM pg_stat_replication WHERE application_name ~ '^n[0-9]' AND flush_lsn - '0/0' < {end}"
            wait_for("the standbys", lambda: not session.sql(behind), TEAR_S, 0.005)
    return go_on


def amid_base_backup(node):
    """It is slow, and its program gives up after a while."""
    cluster = node.cluster
    folder = cluster.client.mkdir(f"backup-{now_us()}")
    cluster.client.start(["timeout", str(BACKUP_S), os.path.join(cluster.pg, "pg_basebackup"), "-D", folder, "-Ft", "-X", "none",
                          "-c", "fast", "--max-rate=1M", "-d", f"{node.conninfo} password={cluster.password}"], "backup.log")
    wait_for("the backup", lambda: node.sql("SELECT 1 FROM pg_stat_progress_basebackup", timeout_s=ASK_S), ASK_S)


def amid_new_segment(node):
    node.sql("SELECT pg_switch_wal()", timeout_s=ASK_S)


AMID = {
    "nothing": lambda node: None,
    "large-record": amid_large_record,
    "checkpoint": lambda node: in_background(node, "CHECKPOINT"),
    "vacuum-full": lambda node: in_background(node, "VACUUM FULL bulk, live_rows, pg_attribute"),
    "new-segment": amid_new_segment,
    "base-backup": amid_base_backup,
}
