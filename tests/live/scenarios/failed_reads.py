"""A read that fails says nothing about the data, and status offers no rebuild that a file of the source would stop."""

import contextlib
import os
import re
import shutil
import signal
import time

import named_problems
from checks import hold
from helpers import hangs
from helpers.clones import restart_with
from session import Session
from shell import Failure, read_file, wait_for, write_file
from trial import scenario, variant

BARE = "it compares all that status says"
SHOWN_S = 30
SHORT_S = 12
DAEMON_SHORT_S = 30  # longer than stall_timeout
PAUSE_S = 8  # shorter than stall_timeout, and longer than the wait for an answer on a crowded host
BLAME = re.compile(r"reinit|rebuild|\bdisk|\bmount|no data|firewall", re.I)


def found(stage, **settings):
    cluster = stage.new_cluster(**settings)
    cluster.found()
    cluster.claim_tested = True
    primary = cluster.wait_settled()
    return primary, cluster.others(primary, *cluster.witnesses)[0], cluster.witnesses[0]


def check_blameless(witness, duration_s):
    """Returns all that status and why have said meanwhile."""
    said = []
    end = time.monotonic() + duration_s
    while time.monotonic() < end:
        said.append(witness.status_text() + witness.rmctl("why").stdout)
        hold(f"neither the disk nor the data is blamed:\n{said[-1]}", not BLAME.search(said[-1]))
        time.sleep(0.3)     # paces the looks
    return "".join(said)


@variant("no-descriptors-idle", "while its server goes on", {"statement": "SELECT"})
@scenario(durability=(), root=True, bare=BARE)
def no_descriptors(stage, note, statement="CHECKPOINT"):
    """while the primary's host can open no file, status quotes that, and blames neither its disk nor its data"""
    primary, _, witness = found(stage, rejoin="clone")
    cluster = primary.cluster
    hangs.preload(primary, shutil.copy(os.path.join(stage.build, "bin", "shortage.so"), cluster.bin))
    primary.host.variables["RAFTMGR_LIVE_SHORTAGE"] = primary.host.path("short")
    restart_with(primary)
    cluster.wait_settled()
    primary.rmctl("restart", primary.name, timeout_s=2 * SHOWN_S)
    hold("it is the primary again", cluster.wait_settled() is primary)

    with Session(primary) as session, contextlib.suppress(Failure):
        write_file(primary.host.path("short"), "")
        session.sql(statement)  # a checkpoint ends the server, because it cannot open pg_control
    said = check_blameless(witness, SHORT_S)
    note(str(named_problems.names(witness)))
    hold("the error is quoted", "Too many open files in system" in said)
    cluster.wait_primary(not_node=primary, deadline_s=2 * SHOWN_S)
    why = " ".join(witness.rmctl("why").stdout.split())
    hold(f"the failover has waited for no stall or crash: {why}", statement == "CHECKPOINT" or "a fault of its host" in why)
    check_blameless(witness, 3)
    os.remove(primary.host.path("short"))
    cluster.wait_settled()
    hold("the data was not cloned", 'action="clone"' not in read_file(primary.host.path("daemon.log")))


@scenario(root=True, fresh=True, bare=BARE)
def daemon_without_descriptors(trial):
    """while only the primary's raftmgrd can open nothing, status blames no firewall, and the primary stays"""
    primary, witness = trial.primary, trial.cluster.witnesses[0]
    wait_for("the witness to lead", lambda: trial.cluster.leader() is witness, SHOWN_S)  # a new term needs a new file
    primary.host.run(["prlimit", "--pid", str(primary.daemon.pid), "--nofile=3:"])
    said = check_blameless(witness, DAEMON_SHORT_S)
    hold(f"the error is quoted: {said[-2000:]}", "Too many open files" in said)
    # One answer is also missed if the shortage ends just before its time is up. The stall must not count from before.
    primary.kill_postmaster(signal.SIGSTOP)
    primary.host.run(["prlimit", "--pid", str(primary.daemon.pid), "--nofile=1000:"])
    trial.silence(PAUSE_S)
    primary.kill_postmaster(signal.SIGCONT)
    trial.no_failover()


@scenario(durability=(), root=True, bare=BARE)
def source_cannot_be_copied(stage, note):
    """each file that would make a base backup fail is named, and a readable file of root in the same place is not"""
    primary, _, witness = found(stage)
    os.mkdir(os.path.join(primary.data, "roots"), 0o755)
    long_name = "n" * 100
    for name, mode in (("roots/key", 0o600), ("global/pg_control.bak", 0o600), (long_name, 0o644)):
        path = os.path.join(primary.data, name)
        write_file(path, "", mode, primary.host.place.owner if name == long_name else None)
        note(named_problems.wait(witness, "copy_would_fail", primary, SHOWN_S, quotes=[name[:40]])["text"])
        backup = primary.host.run([os.path.join(primary.cluster.pg, "pg_basebackup"), "-h", primary.host.path("sockets"),
                                   "-p", str(primary.pg_port), "-U", "postgres", "-c", "fast", "-X", "none", "-D",
                                   primary.host.path("backup")], check=False)
        hold(f"a base backup fails for it: {backup.stderr}", name[:40] in backup.stderr)
        if name == long_name:
            os.rename(path, path[:-1])
        else:
            os.chmod(path, 0o644)
    named_problems.wait_gone(witness, "copy_would_fail", within_s=SHOWN_S)


@scenario(durability=(), root=True, bare=BARE)
def page_is_utf8(stage, _note):
    """a name that is not UTF-8 does not reach the status page as it is"""
    primary, _, _ = found(stage)
    restart_with(primary, http_listen=f"{primary.host.address}:8008")
    os.mkdir(os.path.join(os.fsencode(primary.data), b"jos\xe9-\xc3\xa4"), 0o755)

    def page():
        primary.host.run(["curl", "-s", "-o", primary.host.path("page"), f"http://{primary.host.address}:8008/ui"])
        with open(primary.host.path("page"), "rb") as file:
            return (text := file.read()).count(b"/jos") and text
    hold("only the invalid byte is replaced", "jos?-\u00e4" in wait_for("the page to name it", page, SHOWN_S).decode())
