"""The daemon's log, as an operator reads it in the journal."""

import re
import signal

from shell import Failure, now_us, wait_for
from trial import scenario

PRIORITIES = {"error": 3, "warn": 4, "info": 6, "debug": 7}
PATIENCE_S = 60
# systemd names the device and the inode of standard error in JOURNAL_STREAM, if that is the journal.
# That is never a regular file, so the lines go through a pipe.
AS_SYSTEMD = 'exec 2> >(cat); JOURNAL_STREAM=$(stat -L -c %d:%i /proc/$$/fd/2) exec "$@"'


@scenario(root=True)
def journal(trial):
    """lines have their priority and a sentence with the nodes' names; a start replays nothing, and warns of nothing"""
    cluster, old, witness = trial.cluster, trial.primary, trial.cluster.witnesses[0]
    trial.fault(now_us())
    old.kill_postmaster()
    new = trial.failover()
    cluster.wait_settled()
    for words in (f'node \\"{old.name}\\" (ID: {old.number}) is replaced', f"{new.name} has completed the promotion",
                  f"PostgreSQL on {new.name} runs as a primary"):
        if not new.host.count_in(words, "daemon.log"):
            raise Failure(f"the log of {new.name} lacks: {words}")
    if any(node.host.count_in("event_notification_command", "daemon.log") for node in cluster.nodes):
        raise Failure("a node warns of a command that no node has")

    witness.stop_daemon()
    witness.daemon = witness.host.start(["bash", "-c", AS_SYSTEMD, "bash", cluster.program("raftmgrd"), "-f", witness.conf],
                                        "journal.log")
    wait_for("the witness to take part", lambda: (witness.status() or {}).get("node", {}).get("hello_applied"), PATIENCE_S)
    old.stop_daemon(signal.SIGKILL)
    wait_for("a warning", lambda: witness.host.count_in(f"no connection to {old.name}", "journal.log"), PATIENCE_S)
    old.start_daemon()
    with open(witness.host.path("journal.log"), encoding="utf-8") as file:
        lines = file.read().splitlines()
    for line in lines:
        head = re.match(r"<(\d)>\S+ \S+ (\w+) (\S+) ", line)
        if not head or int(head[1]) != PRIORITIES[head[2]]:
            raise Failure(f"a line without its priority: {line}")
        if head[2] != "debug" and head[3] != "config.notice" and ' msg="' not in line:
            raise Failure(f"a line without a sentence: {line}")
        if head[3] == "command.applied" and re.search("command=(fence|elect|promoted|found)", line):
            raise Failure(f"the past is logged as if it were now: {line}")
    for words in (f"{new.name} is the primary", f"{witness.name} has no connection to {old.name}"):
        if not any(words in line for line in lines):
            raise Failure(f"the journal lacks: {words}")
