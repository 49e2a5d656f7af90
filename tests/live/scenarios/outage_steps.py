"""What makes up an outage, and what keeps the return of the old primary short."""

import contextlib
import json
import re

from acks import longest_gap
from checks import expect
from disturbances import client_session, suspend
from shell import Failure, now_us, wait_for
from trial import scenario


def check_steps(trial, longest=None):
    """The steps of `rmctl why` add up to the wait that the writer has seen, apart from its own reconnection."""
    trial.failover()
    witness = trial.cluster.witnesses[0]
    outage = wait_for("the steps", lambda: json.loads(witness.rmctl("why", "--json", check=False).stdout).get("outage"), 10, 0.2)
    steps = {step["name"]: step["ms"] for step in outage["steps"]}
    waited_ms = longest_gap(trial.main.rows(), trial.fault_us, now_us())[0] / 1000
    if abs(sum(steps.values()) - outage["ms"]) > len(steps) or abs(waited_ms - outage["ms"]) > 500 + waited_ms / 4 or \
            (longest and steps[longest] < 900):
        raise Failure(f"the writer has waited {waited_ms:.0f} ms, and rmctl why has {steps}")
    expect(witness.rmctl("why", check=False).stdout, "The outage lasted", "was promoted")
    trial.note(f"{waited_ms:.0f} ms: {steps}")
    trial.heal()
    trial.primary = trial.cluster.wait_settled()


@scenario(root=True, fresh=True)
def outage_is_explained(trial):
    """after a crash, a lost host and a switchover, rmctl why and the log show the whole outage as steps"""
    trial.fault(trial.primary.kill_postmaster())
    check_steps(trial)
    trial.fault(trial.primary.host.kill())
    check_steps(trial, longest="detect")
    trial.fault(now_us())
    trial.primary.rmctl("switchover")
    check_steps(trial)
    if trial.cluster.witnesses[0].host.count_in("outage.ended", "daemon.log") != 3:
        raise Failure("the witness's log should have three outages")


@scenario(root=True, fresh=True, data=3, witnesses=0, bare="its servers need room for hundreds of sessions")
def outage_has_one_figure(trial):
    """in busy switchovers, rmctl and the event name the same outage, which is within 0.3 s of what a client sees"""
    trial.primary.rmctl("config", "set", "--postgresql", "max_connections", "300")
    trial.primary.rmctl("restart", "--all", timeout_s=120)
    for _ in range(3):
        old = trial.primary = trial.cluster.wait_settled()
        with contextlib.ExitStack() as idle:
            for _ in range(200):
                idle.enter_context(client_session(old, "idle"))
            old.sql("DROP TABLE IF EXISTS dirty; CREATE TABLE dirty AS SELECT generate_series(1, 300000)", timeout_s=60)
            trial.writes_again()
            trial.fault(now_us())
            told_ms = json.loads(old.rmctl("switchover", "--json", timeout_s=90).stdout)["no_commits_ms"]
        trial.failover()
        waited_ms = longest_gap(trial.main.rows(), trial.fault_us, now_us())[0] / 1000
        logged_ms = int(re.findall(r"outage.ended .*? ms=(\d+)", old.log_tail(200))[-1])
        figures = f"client {waited_ms:.0f} ms, rmctl {told_ms} ms, event {logged_ms} ms"
        if told_ms != logged_ms or abs(waited_ms - told_ms) > 300:
            raise Failure(figures)
        trial.note(figures)


@scenario(fresh=True, bare="it reads the server's log in English")
def outage_of_held_daemon(trial):
    """the result of a switchover has outage_ms, even if the daemon that was asked has been held up meanwhile"""
    witness = trial.cluster.witnesses[0]
    stops = trial.primary.host.count_in("fast shutdown", "log", "postgresql.log")
    trial.fault(now_us())
    command = witness.host.start([trial.cluster.program("rmctl"), "-f", witness.conf, "switchover", "--json"], "result")
    wait_for("the stop", lambda: trial.primary.host.count_in("fast shutdown", "log", "postgresql.log") > stops, 30, 0.01)
    with contextlib.ExitStack() as pause:
        pause.callback(suspend([witness.daemon.pid]))
        trial.failover()
        trial.silence(6)
    command.wait(60)
    with open(witness.host.path("result"), encoding="utf-8") as file:
        figures = {name: int(ms) for name, ms in re.findall(r'"(\w+_ms)": ?(\d+)', file.read())}
    waited_ms = longest_gap(trial.main.rows(), trial.fault_us, now_us())[0] / 1000
    if "outage_ms" not in figures or figures.get("no_commits_ms", waited_ms) < waited_ms - 300:
        raise Failure(f"the writer has waited {waited_ms:.0f} ms, and rmctl has {figures}")
    trial.note(str(figures))


@scenario(fresh=True)
def many_files(trial):
    """with thousands of files, a rewound server starts with syncfs; with few, or if the operator says so, with fsync"""
    old, show = trial.primary, "SELECT coalesce(current_setting('recovery_init_sync_method', true), 'absent')"
    before = old.value(show)
    for batch in range(4):
        old.sql(";".join(f"CREATE TABLE many_{batch}_{no} (name text PRIMARY KEY)" for no in range(300)), timeout_s=60)
    trial.diverge()
    old.host.kill()
    trial.failover()
    trial.heal()
    trial.cluster.wait_settled()
    if (before, old.value(show)) not in (("fsync", "syncfs"), ("absent", "absent")):
        raise Failure(f"recovery_init_sync_method was {before}, and is {old.value(show)}")
    if before != "absent":
        old.write_local_conf("recovery_init_sync_method = fsync\n")
        old.sql("SELECT pg_reload_conf()")
        wait_for("the operator's value", lambda: old.value(show) == "fsync", 10)
