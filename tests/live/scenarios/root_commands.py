"""A command of root keeps what its caller relies on, and gives none of it to the node's user."""

import fcntl
import os
import pty
import pwd
import select
import signal
import subprocess
from collections.abc import Callable
from typing import Any

from checks import expect, hold
from shell import read_file, run, wait_for, write_file
from trial import Trial, scenario

WAIT_S = 30
RESTART_S = 120
BARE = "it only runs rmctl"


def of_root(node: Any, *words: str) -> list[str]:
    return [node.cluster.program("rmctl"), "-f", node.conf, *words]


def is_locked(path: str, lock: Callable[[Any, int], Any]) -> bool:
    with open(path, "a", encoding="utf-8") as file:
        try:
            lock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            return True
    return False


def files_of_user(pid: int) -> list[str]:
    """What those of this process and its children have open that are not root's any more."""
    pids = [pid, *read_file(f"/proc/{pid}/task/{pid}/children").split()]
    return [os.path.realpath(f"/proc/{each}/fd/{fd}") for each in pids if "Uid:\t0\t" not in read_file(f"/proc/{each}/status")
            for fd in os.listdir(f"/proc/{each}/fd")]


def check_lock(node: Any, kind: str) -> None:
    """The caller takes a lock and executes rmctl, as "flock --no-fork" does."""
    path, script = node.host.path(f"{kind}.lock"), node.host.path("script")
    write_file(script, "the rest of root's script\n", 0o600)
    taking = (f"import fcntl, os, sys; fd = os.open(sys.argv[1], os.O_CREAT | os.O_RDWR); os.set_inheritable(fd, True);"
              f" fcntl.{kind}(fd, fcntl.LOCK_EX); os.execv(sys.argv[2], sys.argv[2:])")
    with open(script, "rb") as rest, subprocess.Popen(
            ["python3", "-c", taking, path, *of_root(node, "status", "--watch")], stdin=rest, stdout=subprocess.PIPE,
            start_new_session=True) as command:
        try:
            assert command.stdout and command.stdout.readline()
            hold(f"the lock of {kind}() lasts while the command runs", is_locked(path, getattr(fcntl, kind)))
            files = files_of_user(command.pid)
            hold(f"the node's user has neither the lock nor the input: {files}",
                 bool(files) and not {path, script} & set(files))
        finally:
            command.terminate()
        hold("the command ends by the caller's signal", command.wait(WAIT_S) == -signal.SIGTERM)
        hold("the lock ends with it", not is_locked(path, getattr(fcntl, kind)))
        hold("the input is unread", os.lseek(rest.fileno(), 0, os.SEEK_CUR) == 0)


@scenario(root=True, fresh=True, bare=BARE)
def root_keeps_descriptors(trial: Trial) -> None:
    """locks and unread input stay with root; files that root passes as descriptors, pipes or relative paths are read"""
    node = trial.primary
    check_lock(node, "flock")
    check_lock(node, "lockf")
    rmctl = node.cluster.program("rmctl")
    said = run(node.host.wrap(["bash", "-ec", f"""set -o pipefail; umask 077; cd "$(mktemp -d -p {node.host.directory})"
        export RMCTL="{rmctl} -f {node.conf}"
        printf '%s\\n' one two | while read -r word; do $RMCTL cluster event >/dev/null; echo "read $word"; done
        (sleep 0.3; echo yes) | timeout 1 $RMCTL status --watch >/dev/null || echo "statuses ${{PIPESTATUS[*]}}"
        {rmctl} -f <(cat {node.conf}) config export >settings
        {rmctl} -f /dev/stdin config import --dry-run settings <{node.conf}
        {rmctl} -f /dev/fd/3 config import --dry-run <(cat settings) 3<{node.conf}
        $RMCTL config import --dry-run - <settings
        $RMCTL role password --dry-run <(echo secret)
        {rmctl} config check /dev/stdin <{node.conf} 2>&1"""], as_root=True))
    expect(said.stdout, "read one", "read two", "statuses 0 124", "this configuration is valid")
    hold("the check takes no other file for its input", "take raftmgrd over" not in said.stdout)


def read_until(terminal: int, text: bytes) -> None:
    seen = b""
    while text not in seen:
        hold(f"the terminal shows {text!r}, and not only {seen!r}", bool(select.select([terminal], [], [], WAIT_S)[0]))
        seen += os.read(terminal, 1)


@scenario(root=True, fresh=True, bare=BARE)
def root_types_ahead(trial: Trial) -> None:
    """a line that root has typed before the prompt does not become the password"""
    node = trial.primary
    person, terminal = pty.openpty()
    os.write(person, b"rmctl status\n")
    read_until(person, b"rmctl status")
    with subprocess.Popen(["setsid", "--ctty", *of_root(node, "role", "password", "-")], stdin=terminal, stdout=terminal,
                          stderr=terminal) as command:
        try:
            read_until(person, b"New password: ")
            os.write(person, b"meant-for-it\n")
            read_until(person, b"has a new password")
            hold("the command succeeds", command.wait(WAIT_S) == 0)
        finally:
            command.kill()
            os.close(person)
            os.close(terminal)
    expect(read_file(node.host.path("passfile")), "meant-for-it")


@scenario(fresh=True, bare=BARE)
def restart_under_nohup(trial: Trial) -> None:
    """a hangup does not end "nohup rmctl restart --all" before its last node"""
    node = trial.primary
    servers = {each: each.postmaster() for each in trial.cluster.data_nodes}
    command = node.host.start(["nohup", *of_root(node, "restart", "--all")], "restart.log")
    wait_for("the first restart", lambda: any(each.postmaster() != pid for each, pid in servers.items()), WAIT_S)
    os.killpg(command.pid, signal.SIGHUP)
    hold("the command succeeds", command.wait(RESTART_S) == 0)
    hold("each server was restarted", all(each.postmaster() != pid for each, pid in servers.items()))


@scenario(root=True, fresh=True, bare=BARE)
def root_checks_draft(trial: Trial) -> None:
    """root's check of a service account's file is whole, and runs no program of that account"""
    node = trial.primary
    account = pwd.getpwnam("daemon")
    home = os.path.join(node.cluster.place.directory, "deploy")
    os.mkdir(home)
    os.chown(home, account.pw_uid, account.pw_gid)
    draft, trace = os.path.join(home, "raftmgr.conf"), node.host.path("has-run")
    write_file(os.path.join(home, "pg_ctl"), f"#!/bin/sh\ntouch {trace}\n", 0o755, (account.pw_uid, account.pw_gid))
    for line, status, words in (("pg_bindir = '/nowhere'", 1, "there is no pg_ctl"),
                                (f"pg_bindir = '{home}'", 1, "were not checked"),
                                ("log_file = '/etc/raftmgrd.log'", 1, "cannot write or make log_file"), ("", 0, "")):
        write_file(draft, f"{read_file(node.conf)}\n{line}\n", 0o644, (account.pw_uid, account.pw_gid))
        for program, *check in (("rmctl", "config", "check"), ("raftmgrd", "--check-config")):
            done = run(node.host.wrap([node.cluster.program(program), "-f", draft, *check], as_root=True), check=False)
            said = done.stdout + done.stderr
            hold(f"{program} ends with {status} for {line!r}: {said}", done.returncode == status and words in said)
    hold("the account's program has not run", not os.path.exists(trace))
    expect(run([node.cluster.program("rmctl"), "-f", draft, "pause"], check=False).stderr, "Give the configuration file")
