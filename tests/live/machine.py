#!/usr/bin/python3 -B
"""What this machine lets the demo and the live tests do.

As a program, it fails with the reason if no cluster can run here. make calls it before the build, which takes minutes.
"""

import contextlib
import ctypes
import functools
import glob
import os
import pwd
import re
import shutil
import sys

from cgroups import find_mount
from shell import Failure, run

CAPABILITIES = {"CHOWN": 0, "DAC_OVERRIDE": 1, "FOWNER": 3, "KILL": 5, "SETGID": 6, "SETUID": 7, "NET_ADMIN": 12,
                "SYS_PTRACE": 19, "SYS_ADMIN": 21, "SYS_NICE": 23}
# The path of a Unix socket has at most 107 bytes, and the tests need the rest for their own directories.
TMPDIR_BYTES_MAX = 50
LIBC = ctypes.CDLL(None)


def lacking(*names):
    """Those of these capabilities that this process does not have, as a text. It is empty if none is missing."""
    with open("/proc/self/status", encoding="ascii") as file:
        effective = int(file.read().split("CapEff:")[1].split()[0], 16)
    return ", ".join(f"CAP_{name}" for name in names if not effective >> CAPABILITIES[name] & 1)


def account():
    """(uid, gid, home) under which programs of a test run: postgres for root, else the caller's."""
    try:
        entry = pwd.getpwuid(os.geteuid()) if os.geteuid() else pwd.getpwnam("postgres")
    except KeyError as error:
        raise Failure(f"PostgreSQL must run as an ordinary user with a name, and there is no user "
                      f"{os.geteuid() or 'postgres'}: create it, or run this as another user") from error
    if os.geteuid() != 0:
        return os.geteuid(), os.getegid(), os.path.expanduser("~")
    return entry.pw_uid, entry.pw_gid, entry.pw_dir


def run_as_account(argv):
    """Runs a command as the user of the servers, and returns whether it succeeded."""
    uid, gid, _ = account()
    become = [] if os.geteuid() else ["setpriv", f"--reuid={uid}", f"--regid={gid}", "--init-groups", "--"]
    return run(become + argv, check=False).returncode == 0


@functools.cache
def inspector():
    """The (uid, gid) that this process must assume to inspect the servers in /proc, or None if it may as it is."""
    return account()[:2] if os.geteuid() == 0 and lacking("SYS_PTRACE") else None


@contextlib.contextmanager
def inspecting():
    """Lets this thread read cwd, exe, environ and maps of the test's processes.

    In a container, root lacks CAP_SYS_PTRACE, and may read them only with the file system ids of their user.
    """
    if not inspector():
        yield
        return
    uid, gid = inspector()
    try:
        LIBC.setfsgid(gid)
        LIBC.setfsuid(uid)
        yield
    finally:
        LIBC.setfsuid(os.geteuid())
        LIBC.setfsgid(os.getegid())


def process_link(pid, name):
    """Where a link of /proc/PID leads, such as "cwd"."""
    with inspecting():
        return os.readlink(f"/proc/{pid}/{name}")


def process_file(pid, name):
    """The bytes of a file of /proc/PID, such as "maps"."""
    with inspecting(), open(f"/proc/{pid}/{name}", "rb") as file:
        return file.read()


@functools.cache
def namespaces_need():
    """What is missing to give each host its own network and control group, or None."""
    if os.geteuid() != 0:
        return "root"
    if names := lacking("SYS_ADMIN", "NET_ADMIN", "SYS_PTRACE"):
        return f"root with {names}, as in a privileged container"
    try:
        if not os.access(find_mount()[0], os.W_OK):
            return "the right to make control groups"
        # A security module, or a kernel without these drivers, can refuse what the capabilities permit.
        run(["unshare", "--net", "--mount", "sh", "-ec",
             "ip link add type bridge; ip link add type veth; nft add table ip probe"])
    except Failure as failure:
        return f"network namespaces and control groups ({' '.join(str(failure).split())})"
    return None


def system_bindirs():
    """The directories of the installed servers, with the newest last: Debian's, Red Hat's, or the one in PATH."""
    found = glob.glob("/usr/lib/postgresql/*/bin/postgres") + glob.glob("/usr/pgsql-*/bin/postgres")
    found.sort(key=lambda path: [int(number) for number in re.findall(r"\d+", path)])
    if not found and (path := shutil.which("postgres")):
        found = [os.path.realpath(path)]
    return [os.path.dirname(path) for path in found]


def pg_bindir():
    """The newest PostgreSQL of this machine, or what PG_BINDIR says."""
    directory = os.environ.get("PG_BINDIR") or next(reversed(system_bindirs()), None)
    if not directory:
        raise Failure("found no PostgreSQL server: install one ('make deps' does so with apt), or set PG_BINDIR")
    return directory


def temporary_directory():
    """Returns where the hosts get their directories, or raises Failure with the reason why they cannot work there."""
    if os.geteuid() == 0 and (names := lacking("CHOWN", "DAC_OVERRIDE", "FOWNER", "KILL", "SETGID", "SETUID")):
        raise Failure(f"root needs {names} to run PostgreSQL as the user postgres: run this as an ordinary user")
    path = os.path.realpath(os.environ.get("TMPDIR") or "/tmp")
    if not os.path.isdir(path) or not os.access(path, os.W_OK):
        reason = "it is no writable directory"
    elif not re.fullmatch(r"[\w/.+@-]+", path):
        reason = "its name has a space or a special character, which LD_PRELOAD and the tests' settings cannot hold"
    elif len(os.fsencode(path)) > TMPDIR_BYTES_MAX:
        reason = f"its name is longer than {TMPDIR_BYTES_MAX} bytes, which leaves no room for those of Unix sockets"
    elif os.statvfs(path).f_flag & os.ST_NOEXEC:
        reason = "it is mounted with noexec, and the programs are copied there"
    elif not run_as_account(["test", "-x", path]):
        reason = "the user postgres cannot enter it"
    else:
        return path
    raise Failure(f"no cluster can run in '{path}': {reason}. Name another directory with TMPDIR=PATH")


def main():
    try:
        server = os.path.join(pg_bindir(), "postgres")
        temporary_directory()
        if not run_as_account(["test", "-x", server]):
            raise Failure(f"the user {pwd.getpwuid(account()[0]).pw_name} cannot run '{server}': check PG_BINDIR")
    except Failure as failure:
        sys.exit(str(failure))


if __name__ == "__main__":
    main()
