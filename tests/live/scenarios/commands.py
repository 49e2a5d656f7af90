"""The commands of operators around a switchover: pre_demote and on_role_change."""

import signal
import subprocess
import sys

from place import alive
from shell import Failure, now_us, wait_for, write_file
from trial import scenario
from wal import switch_when_ready

ROLE_S = 10


def set_commands(cluster, **settings):
    """Changes raftmgr.conf on the nodes with PostgreSQL, and reloads it."""
    for node in cluster.data_nodes:
        node.configure(**settings)
        node.daemon.send_signal(signal.SIGHUP)


def role_told(node):
    """The role that on_role_change was last called for."""
    try:
        with open(node.host.path("role"), encoding="ascii") as file:
            return file.read().strip()
    except FileNotFoundError:
        return None


@scenario()
def commands(trial):
    """pre_demote refuses a switchover, and clients notice nothing; later on_role_change learns of both new roles"""
    cluster = trial.cluster
    target = trial.standbys[0]
    trial.fault(now_us())
    set_commands(cluster, pre_demote="exit 3", pre_demote_failure="refuse",
                 on_role_change='echo "$RAFTMGR_ROLE" >role')
    try:
        refused = target.rmctl("propose-switchover", "--to", target.name, check=False)
        if refused.returncode != 1 or "pre_demote ended with status 3" not in refused.stderr:
            raise Failure(f"pre_demote has not refused the switchover: {refused.stderr}")
        trial.no_failover()
        trial.outage_below(1_000_000)
        set_commands(cluster, pre_demote="test -d /", pre_demote_failure="refuse",
                     on_role_change='echo "$RAFTMGR_ROLE" >role')
        switch_when_ready(target)
        wait_for(f"{target.name} to be told that it is the primary", lambda: role_told(target) == "primary", ROLE_S)
        wait_for("the old primary to be told its role", lambda: role_told(trial.primary) == "standby", ROLE_S)
    finally:
        set_commands(cluster, pre_demote=None, pre_demote_failure=None, on_role_change=None)


@scenario(root=True)
def unkillable_command(trial):
    """a pre_demote that SIGKILL cannot end refuses the switchover at its time limit, and does not hold up the next"""
    cluster, old, target = trial.cluster, trial.primary, trial.standbys[0]
    holder = None

    def command_pid():
        with open(old.host.path("command-pid"), encoding="ascii") as file:
            return file.read().strip()
    trial.fault(now_us())
    write_file(old.host.path("command-pid"), "", 0o644, cluster.place.owner)
    set_commands(cluster, pre_demote="echo $$ >command-pid; exec sleep 60", pre_demote_failure="refuse")
    try:
        order = target.host.start([cluster.program("rmctl"), "-f", target.conf, "propose-switchover", "--to",
                                   target.name, "--timeout=20"], "switchover.log")
        pid = int(wait_for("pre_demote to run", command_pid, 2 * ROLE_S, 0.01))
        holder = hold_at_exit(pid)
        if order.wait(6 * ROLE_S) == 0 or not target.host.count_in("pre_demote was killed", "switchover.log"):
            raise Failure("pre_demote has not refused the switchover")
        trial.no_failover()
        set_commands(cluster, pre_demote="echo ran >command-pid", pre_demote_failure="refuse")
        switch_when_ready(target)
        if command_pid() != "ran":
            raise Failure("the next switchover has left pre_demote out")
        if not alive(pid):
            raise Failure("the test could not keep the command from ending")
    finally:
        if holder:
            holder.communicate()
        set_commands(cluster, pre_demote=None, pre_demote_failure=None)


def hold_at_exit(pid):
    """A debugger that keeps the process from ending, until its own input ends (PTRACE_SEIZE with PTRACE_O_TRACEEXIT)."""
    code = f"import ctypes, sys; print(ctypes.CDLL(None).ptrace(0x4206, {pid}, None, ctypes.c_long(0x40))); sys.stdin.read()"
    holder = subprocess.Popen([sys.executable, "-uc", code],  # pylint: disable=consider-using-with
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    if holder.stdout.readline() != b"0\n":
        holder.communicate()
        raise Failure(f"cannot trace process {pid}")
    return holder
