"""A replay of WAL or a failover that takes long: a time limit may end it only if it makes no progress."""

import contextlib
import os
import signal
import time

from checks import hold
from helpers.archives import set_end_command
from shell import Failure, now_us, stays, wait_for
from trial import FAILOVER_S, scenario

WAL_MB = 800
SLOW_S = 100    # longer than a promotion may take that makes no progress
RUN_S = 0.003   # of each tenth of a second, the startup process runs so long
WALK_S = 0.02   # likewise, where its position has to move soon
WAITED_S = 17   # longer than an elected node has for getting its lease: five times failure_timeout, and 10 s
HUNG_S = 80     # a promotion without progress is given up after 60 s
REPORT_S = 60   # after the loss of its majority, the cluster first waits for the primary to return
TOLD = "still has to replay"


def startup_process(node):
    return int(node.value("SELECT pid FROM pg_stat_activity WHERE backend_type = 'startup'"))


def write_much(primary, wal_mb):
    primary.sql("CREATE TABLE much (a text)")
    for _ in range(wal_mb // 100):
        primary.sql("INSERT INTO much SELECT repeat(md5(i::text), 60) FROM generate_series(1, 50000) i",
                    timeout_s=120)


def crawl(node, startup, run_s=RUN_S):
    """Lets the startup process do a small part of its work in a tenth of a second."""
    node.host.signal(startup, signal.SIGSTOP)
    time.sleep(0.1 - run_s)
    node.host.signal(startup, signal.SIGCONT)
    time.sleep(run_s)


@scenario(long=True, witnesses=1)
def replay_takes_long(trial):
    """the standby has received much WAL and not replayed it when the primary is lost: its promotion takes minutes"""
    standby = trial.standbys[0]
    standby.sql("SELECT pg_wal_replay_pause()")
    wait_for("replay to pause", lambda: standby.value("SELECT pg_is_wal_replay_paused()") == "t", 10)
    startup = startup_process(standby)
    write_much(trial.primary, WAL_MB)
    trial.fault(trial.primary.host.kill())
    told = ""
    while now_us() - trial.fault_us < SLOW_S * 1e6:
        crawl(standby, startup)
        if not told and now_us() - trial.fault_us > SLOW_S * 5e5:
            told = standby.status_text()
    if TOLD not in told:
        raise Failure(f"status does not say '{TOLD}':\n{told}")
    trial.failover(120)
    if trial.primary_token() != trial.token + 1:
        raise Failure("more than one election was needed")


def boot_and_report(node):
    before = node.host.count_in("why=FENCED_REPORTED", "daemon.log")
    node.boot()
    wait_for("the standby's report", lambda: node.host.count_in("why=FENCED_REPORTED", "daemon.log") > before, REPORT_S)


@scenario(fresh=True)
def report_outlasts_wakeups(trial):
    """a standby starts during a failover that waits: it keeps its report while its startup process is woken all the time"""
    standby, witness = trial.standbys[0], trial.cluster.witnesses[0]
    standby.host.kill()
    wait_for("a primary that writes alone", lambda: [one["k"] for one in witness.status()["requirements"]] == [0], FAILOVER_S)
    trial.fault(trial.primary.host.kill())
    boot_and_report(standby)
    standby.host.kill()  # the first start came before the fence, so it had a receiver
    boot_and_report(standby)
    searches, startup = standby.host.count_in("why=FENCED_END", "daemon.log"), startup_process(standby)
    hold("no receiver has run", standby.value("SELECT pg_last_wal_receive_lsn() IS NULL") == "t")

    def keeps_report():
        standby.host.signal(startup, signal.SIGHUP)
        return standby.host.count_in("why=FENCED_END", "daemon.log") == searches
    stays("the report", keeps_report, 8, 0)
    trial.primary.boot()
    trial.cluster.wait_settled(REPORT_S)


def find_startup(node):
    """The startup process of a server that accepts no connections yet."""
    for pid in node.postgres_pids():
        with contextlib.suppress(OSError), open(f"/proc/{pid}/cmdline", encoding="utf-8") as file:
            if ": startup" in file.read():
                return pid
    return None


@scenario()
def start_makes_progress(trial):
    """a standby that died replays WAL before it accepts connections: its daemon sees how far it has come"""
    standby = trial.standbys[0]
    write_much(trial.primary, 300)
    trial.fault(standby.kill_postmaster())
    startup = wait_for("the startup process", lambda: find_startup(standby), 20, 0.002)
    seen = set()

    def progress():
        crawl(standby, startup, WALK_S)
        member = next(row for row in standby.status()["members"] if row["node_id"] == standby.number)
        if member["pg"] == "starting" and member["replayed_lsn"]:
            seen.add(member["replayed_lsn"])
        return len(seen) > 2
    wait_for("the replay position to move", progress, 60, 0)
    trial.no_failover()


def lose_first_winner(trial):
    """Kills the primary's host, and then that of the elected node before it is promoted. Returns that node."""
    startups = {node: startup_process(node) for node in trial.standbys}
    for node, startup in startups.items():
        node.host.signal(startup, signal.SIGSTOP)  # a promotion needs this process
    trial.fault(trial.primary.host.kill())
    winner = wait_for("an election", lambda: trial.cluster.primary() is not trial.primary and trial.cluster.primary(),
                      FAILOVER_S)
    winner.host.kill()
    for node, startup in startups.items():
        if node is not winner:
            node.host.signal(startup, signal.SIGCONT)
    return winner


@scenario(data=3, witnesses=2)
def elected_after_a_long_wait(trial):
    """the first winner is lost, and the failover waits long for it: the next winner is not fenced for that wait"""
    lost = lose_first_winner(trial)
    wait_for("the failover to wait for a report",
             lambda: "nodes that have not reported" in trial.cluster.witnesses[0].status_text(), FAILOVER_S)
    trial.silence(WAITED_S)
    lost.boot()
    trial.failover()
    if trial.primary_token() > trial.token + 2:
        raise Failure(f"the token was {trial.token} before the failover, and is {trial.primary_token()}: "
                      "more than two elections were needed")


def hang_first_promotion(trial):
    """Kills the primary's host. Each promotion of the first winner hangs. Returns that node."""
    first = os.path.join(trial.standbys[0].host.path("sockets"), "first")  # only one of the nodes can make this
    for node in trial.standbys:
        set_end_command(node, f"if mkdir {first}; then touch hangs; fi; "
                              "if test -e hangs; then kill -STOP $(ps -o sid= -p $$); fi")
    trial.fault(trial.primary.host.kill())
    wait_for("recovery_end_command to run", lambda: os.path.exists(first), FAILOVER_S)
    return wait_for("the winner", lambda: trial.cluster.primary() is not trial.primary and trial.cluster.primary(),
                    FAILOVER_S)


@scenario(long=True, fresh=True, data=3, witnesses=2)
def promotion_hangs(trial):
    """the startup process of the first winner freezes: it is stopped, and another node is promoted"""
    winner = hang_first_promotion(trial)
    if trial.failover(2 * HUNG_S) is winner:
        raise Failure(f"{winner.name} was promoted, although its startup process is frozen")
    with contextlib.suppress(FileNotFoundError):  # a rewind removes it too
        os.unlink(os.path.join(winner.data, "hangs"))


@scenario(long=True, fresh=True)
def only_promotion_hangs(trial):
    """the same on the only standby: status says that it is being promoted, and the next try works without the command"""
    winner = hang_first_promotion(trial)
    wait_for("status to show the promotion", lambda: "the elected node is being promoted" in winner.status_text(),
             FAILOVER_S)
    set_end_command(winner, "")
    trial.failover(HUNG_S)
