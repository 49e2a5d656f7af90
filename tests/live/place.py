"""Where the hosts of a test live.

A place gives hosts: each runs programs as an ordinary user, and all that runs on it can be killed at once. Two kinds:

Namespaces (root with all its rights): each host is a network namespace on a bridge that no other network reaches, with a cgroup
that holds everything it runs. So a host can lose its link, be cut off from others in one direction, be frozen and be
killed as a whole.

Loopback (anybody): the hosts share 127.0.0.1 and differ by their ports. What runs on a host is found by its working
directory, its arguments and a mark in its environment.
"""

import contextlib
import fcntl
import os
import pwd
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time

from cgroups import Cgroup
from machine import (account, lacking, namespaces_need, pg_bindir, process_file, process_link, run_as_account,
                     temporary_directory)
from shell import Failure, now_us, run, uninterrupted, wait_for, write_file

MARK = "RAFTMGR_LIVE_HOST"
KILL_S = 10


def may_raise_priority():
    """This process has CAP_SYS_NICE."""
    return not lacking("SYS_NICE")


def process_state(pid):
    """The letter of /proc/PID/stat, X for a process that is gone."""
    try:
        with open(f"/proc/{pid}/stat", encoding="utf-8", errors="replace") as file:
            return file.read().rsplit(") ", 1)[1][0]
    except (FileNotFoundError, ProcessLookupError):
        return "X"


class Process(subprocess.Popen):
    """A process that remembers SIGSTOP, because /proc shows no trace of it between its delivery and the stop."""

    suspended = False

    def send_signal(self, sig):
        super().send_signal(sig)
        if sig in (signal.SIGSTOP, signal.SIGCONT):
            self.suspended = sig == signal.SIGSTOP


def alive(pid):
    """True while the process exists and is no zombie."""
    return process_state(pid) not in "ZX"


def send(pid, number):
    """Sends a signal; a process that is gone already is no error."""
    try:
        os.kill(pid, number)
    except ProcessLookupError:
        pass


def shared_memory(pid):
    """(path, number) of what a process of PostgreSQL has mapped."""
    try:
        maps = process_file(pid, "maps").decode(errors="replace")
        return [(path, number) for number, path in re.findall(r" (\d+) +(/SYSV|/dev/shm/PostgreSQL\.\d+)", maps)]
    except OSError:
        return []


def remove_shared_memory(shared):
    """A server that is killed leaves it behind, and the system has a limit."""
    for path, number in shared:
        if path.startswith("/SYSV"):
            run_as_account(["ipcrm", "--shmem-id", number])    # root would need CAP_SYS_ADMIN
        elif os.path.exists(path):
            os.unlink(path)


def remove_listed_segments(listing):
    """Removes what the test's servers have created in /dev/shm (tests/preload/disk.c).

    Device and inode must match, because a server of somebody else may have taken the name since.
    """
    with contextlib.suppress(FileNotFoundError), open(listing, encoding="ascii", errors="replace") as file:
        for name, device, inode in re.findall(r"^/(PostgreSQL\.\d+) (\d+) (\d+)\n", file.read(), re.M):
            with contextlib.suppress(FileNotFoundError):
                found = os.stat(f"/dev/shm/{name}")
                if (found.st_dev, found.st_ino) == (int(device), int(inode)):
                    os.unlink(f"/dev/shm/{name}")


class Host:
    """One machine of a test. Subclasses say how a program gets onto it and what can befall it."""

    frozen = False

    def __init__(self, place, name, address):
        self.place = place
        self.name = name
        self.address = address
        self.directory = os.path.join(place.directory, name)
        self.children = []
        self.parts = []         # its disks and limits: see disturbances.py
        self.variables = {}     # the operator's own, for every program
        os.mkdir(self.directory, 0o755)
        os.chown(self.directory, *place.owner)
        self.disk = open(self.path("disk"), "wb")  # see hang_disk()  # pylint: disable=consider-using-with

    def path(self, *parts):
        return os.path.join(self.directory, *parts)

    def count_in(self, text, *parts):
        """How often a text stands in a file of the host."""
        with open(self.path(*parts), encoding="utf-8", errors="replace") as file:
            return file.read().count(text)

    def mkdir(self, name, mode=0o755):
        os.makedirs(self.path(name), mode, exist_ok=True)
        os.chmod(self.path(name), mode)
        os.chown(self.path(name), *self.place.owner)
        return self.path(name)

    def environment(self):
        return {"PATH": self.place.search_path, "HOME": self.place.home, "LANG": "C.UTF-8",
                "USER": self.place.user, "TZ": "UTC", MARK: self.directory,
                "LD_PRELOAD": os.path.join(self.place.directory, "bin", "disk.so"),
                "RAFTMGR_LIVE_DISK": self.path("disk"), "RAFTMGR_LIVE_SEGMENTS": self.place.segments, **self.variables}

    def hang_disk(self):
        """From now on no write and no sync of PostgreSQL returns on this host (tests/preload/disk.c)."""
        fcntl.flock(self.disk, fcntl.LOCK_EX)
        return now_us()

    def free_disk(self):
        fcntl.flock(self.disk, fcntl.LOCK_UN)
        return now_us()

    def relieve(self):
        """Its disks and limits hold nothing up any more."""
        for part in self.parts:
            part.relieve()

    def wrap(self, argv, group="programs"):
        """The command line that runs argv on this host as the test's user."""
        raise NotImplementedError

    def run(self, argv, check=True, timeout_s=60, **kwargs):
        """Runs a program on the host to its end."""
        return run(self.wrap(argv), check, timeout_s, shown=argv, cwd=self.directory, env=self.environment(), **kwargs)

    def start(self, argv, log, group="programs", **kwargs):
        """Starts a program on the host; its output is appended to the file log in the host's directory."""
        with open(self.path(log), "ab") as output:
            child = Process(self.wrap(argv, group, **kwargs), stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                            cwd=self.directory, env=self.environment(), start_new_session=True)
        self.children.append(child)
        return child

    def reap(self):
        """Collects the ends of programs that were started here."""
        self.children = [child for child in self.children if child.poll() is None]

    def pids(self):
        """Everything that runs on the host, writers of the test not included."""
        raise NotImplementedError

    def kill(self):
        """Everything on the host is killed at one moment. Returns that moment."""
        raise NotImplementedError

    @staticmethod
    def signal(pid, number):
        """Signals one process of the host."""
        send(pid, number)

    def wait_dead(self, pids):
        def gone():
            self.reap()  # a process whose first thread is a zombie already may still have others
            return not any(alive(pid) for pid in pids) and not any(child.pid in pids for child in self.children)
        wait_for(f"the end of everything on {self.name}", gone, KILL_S, 0.005)


class NamespaceHost(Host):
    cable = None
    with_names = ()     # see use_hosts_file()

    def __init__(self, place, name, address):
        super().__init__(place, name, address)
        self.namespace = f"{place.prefix}-{name}"
        self.cgroup = Cgroup(name, place.cgroup)
        self.groups = {group: Cgroup(group, self.cgroup) for group in ("programs", "clients")}
        self.controllers = []   # further groups, of cgroup v1, that its programs join
        run(["ip", "netns", "add", self.namespace])
        inside, outside = "eth0", f"v-{name}"
        run(["ip", "-n", place.switch, "link", "add", outside, "type", "veth", "peer", "name", inside,
             "netns", self.namespace])
        run(["ip", "-n", place.switch, "link", "set", outside, "master", "bridge0", "up"])
        run(["ip", "-n", self.namespace, "link", "set", "lo", "up"])
        run(["ip", "-n", self.namespace, "addr", "add", f"{address}/24", "dev", inside])
        run(["ip", "-n", self.namespace, "link", "set", inside, "up"])

    def wrap(self, argv, group="programs", as_root=False):
        groups = [self.groups[group], *(self.controllers if group == "programs" else ())]
        join = "".join(f"echo $$ > {each.path}/cgroup.procs && " for each in groups) + 'exec "$@"'
        user = [] if as_root else ["setpriv", f"--reuid={self.place.user}", f"--regid={self.place.owner[1]}",
                                   "--init-groups", "--"]
        if user and os.path.basename(argv[0]) == "raftmgrd" and may_raise_priority():  # as its unit does
            user[1:1] = ["--inh-caps=+sys_nice", "--ambient-caps=+sys_nice"]
        return ["sh", "-c", join, "sh", "nsenter", f"--net=/run/netns/{self.namespace}", *self.with_names, *user, *argv]

    def use_hosts_file(self, text):
        """Programs that start from now on see this text as /etc/hosts, each in a private mount namespace."""
        write_file(self.path("hosts"), text)
        self.variables["RESOLV_MULTI"] = "on"   # all addresses of a name, whatever /etc/host.conf says
        self.with_names = ["unshare", "--mount", "--propagation=private", "sh", "-c",
                           'mount --bind "$0" /etc/hosts && exec "$@"', self.path("hosts")]

    def inside(self, argv, **kwargs):
        """Runs a command of the network's administration in the namespace, as root."""
        return run(["nsenter", f"--net=/run/netns/{self.namespace}"] + argv, **kwargs)

    def pids(self, group="programs"):
        return self.groups[group].pids()

    @property
    def frozen(self):
        return not self.cgroup.is_thawed()

    def freeze(self):
        """Stops everything on the host, the test's pinned writer included, where it stands. Returns the moment."""
        self.cgroup.order_frozen(True)
        wait_for(f"{self.name} to freeze", self.cgroup.is_frozen, KILL_S, 0.001)
        return now_us()

    def thaw(self):
        self.cgroup.order_frozen(False)
        return now_us()

    def kill(self):
        self.freeze()
        pids = self.pids()
        for pid in pids:
            send(pid, signal.SIGKILL)
        moment = self.thaw()
        self.wait_dead(pids)
        return moment

    def link(self, up):
        """Plugs the host's network cable in or out, at the switch."""
        run(["ip", "-n", self.place.switch, "link", "set", f"v-{self.name}", "up" if up else "down"])
        return now_us()

    @property
    def bridge(self):
        """The bridge that the host's port belongs to."""
        return f"b-{self.name}" if self.cable else "bridge0"

    def move_away(self, ms, loss_percent=0, mbit=0):
        """From now on each packet takes so long from the host to the switch, and as long back.

        The loss and the bandwidth apply to each direction too. 0 Mbit/s means no limit.
        """
        switch, near, far = self.place.switch, f"n-{self.name}", f"f-{self.name}"
        self.cable = subprocess.Popen([sys.executable, os.path.join(os.path.dirname(os.path.abspath(__file__)), "cable.py"),
                                       str(ms), str(loss_percent), switch, near, far],
                                      stdout=subprocess.PIPE)  # pylint: disable=consider-using-with
        if not self.cable.stdout.readline():
            raise Failure(f"no long cable for {self.name}")
        for device in (near, far) if mbit else ():
            run(["tc", "-n", switch, "qdisc", "add", "dev", device, "root", "tbf", "rate", f"{mbit}mbit", "burst", "128k",
                 "latency", "100ms"])
        run(["ip", "-n", switch, "-batch", "-"],
            input=f"link add {self.bridge} up type bridge\nlink set {near} master bridge0 up\n"
                  f"link set {far} master {self.bridge} up\nlink set v-{self.name} master {self.bridge}\n")

    def move_back(self):
        """Ends what move_away() has done."""
        if self.cable is None:
            return
        self.cable.kill()
        self.cable.wait()
        run(["ip", "-n", self.place.switch, "-batch", "-"], input=f"link set v-{self.name} master bridge0\nlink del {self.bridge}\n")
        self.cable = None

    def cut(self, hosts, inbound=True, outbound=True):
        """Drops all packets from and to these hosts until heal()."""
        peers = ", ".join(host.address for host in hosts)
        rules = "table ip live {\nchain in { type filter hook input priority 0; %s }\n" \
                "chain out { type filter hook output priority 0; %s }\n}\n"
        self.inside(["nft", "-f", "-"], input=rules % (
            f"ip saddr {{ {peers} }} drop;" if inbound else "", f"ip daddr {{ {peers} }} drop;" if outbound else ""))
        return now_us()

    def heal(self):
        self.inside(["nft", "delete", "table", "ip", "live"], check=False)
        return now_us()

    def close(self):
        self.move_back()
        self.relieve()
        self.thaw()

        def emptied():
            """Again and again: a daemon that outlives its guard by a moment starts another."""
            for pid in self.pids() + self.pids("clients"):
                send(pid, signal.SIGKILL)
            return all(group.is_empty() for group in self.groups.values())
        wait_for(f"{self.name} to be empty", emptied, KILL_S, 0.01)
        self.reap()
        while self.parts:
            self.parts.pop().close()
        for group in (*self.groups.values(), self.cgroup):
            group.remove()
        run(["ip", "netns", "del", self.namespace], check=False)


class LoopbackHost(Host):
    def wrap(self, argv, group="programs"):
        if os.geteuid() != 0:
            return list(argv)
        return ["setpriv", f"--reuid={self.place.user}", f"--regid={self.place.owner[1]}", "--init-groups",
                "--"] + list(argv)

    def _is_mine(self, pid):
        """PostgreSQL overwrites its environment and arguments, but works in its data directory."""
        try:
            if process_link(pid, "cwd").startswith(self.path("data")):
                return True
            marked = f"{MARK}={self.directory}".encode() in process_file(pid, "environ").split(b"\0")
            words = process_file(pid, "cmdline").split(b"\0")
            # The guard keeps no environment: it shows the data directory that it guards as its argument.
            guard = words[0].startswith(b"raftmgr-guard") and f"{self.directory}/".encode() in b" ".join(words)
            return guard or (marked and b"writer" not in os.path.basename(words[0]))
        except OSError:
            return False

    def pids(self):
        return [int(name) for name in os.listdir("/proc") if name.isdigit() and self._is_mine(int(name))]

    def kill(self):
        pids = set()
        while set(self.pids()) - pids:  # what is stopped starts nothing more
            for pid in set(self.pids()) - pids:
                send(pid, signal.SIGSTOP)
                pids.add(pid)
        for pid in pids:
            send(pid, signal.SIGKILL)
        moment = now_us()
        self.wait_dead(pids)
        return moment

    def close(self):
        end = time.monotonic() + KILL_S
        for child in self.children:
            if child.poll() is None:
                child.kill()
                child.wait()
        while self.pids():
            self.kill()
            if time.monotonic() > end:
                raise Failure(f"could not end everything on {self.name}")


class Place:
    """Hosts and their common directory; close() removes every trace."""

    def __init__(self, prefix="raftmgr-live"):
        uid, gid, self.home = account()
        self.owner = (uid, gid)
        self.user = pwd.getpwuid(uid).pw_name
        self.hosts = []
        self.cluster = None     # the newest one on these hosts
        self.settings = {}      # of each cluster on them, unless that has its own value
        self.check_settings = lambda settings: None     # the live tests refuse some: patience.py
        self.count = 0
        self.directory = tempfile.mkdtemp(prefix=f"{prefix}-", dir=temporary_directory())
        os.chmod(self.directory, 0o755)
        self.prefix = os.path.basename(self.directory).replace("raftmgr-", "")
        self.segments = os.path.join(self.directory, "shm-segments")
        write_file(self.segments, "", owner=self.owner)
        self.search_path = "/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin"
        if os.path.exists(newer := os.path.join(pg_bindir(), "pgbackrest")):  # the system's does not know this server
            tools = os.path.join(self.directory, "tools")
            os.mkdir(tools, 0o755)
            os.symlink(newer, os.path.join(tools, "pgbackrest"))
            self.search_path = f"{tools}:{self.search_path}"

    def host(self, name):
        """A new host."""
        self.count += 1
        host = self.host_type(self, name, self.address(self.count))
        self.hosts.append(host)
        return host

    def remove(self, host):
        """Ends a host and removes its directory."""
        host.close()
        self.hosts.remove(host)
        shutil.rmtree(host.directory, ignore_errors=True)

    def install(self, build):
        """Copies the programs to where the test's user can run them; returns that directory."""
        directory = os.path.join(self.directory, "bin")
        os.mkdir(directory, 0o755)
        modules = [name for name in os.listdir(os.path.join(build, "bin")) if name.startswith("raftmgr-fence-")]
        for name in ("raftmgrd", "rmctl", "raftmgr-guard", "writer", "disk.so", *modules):
            shutil.copy2(os.path.join(build, "bin", name), directory)
            os.chmod(os.path.join(directory, name), 0o755)
        for name in ("raftmgr-address", "raftmgr-worker", "raftmgr-container", "raftmgr-proxy"):
            if os.path.exists(os.path.join(build, "bin", name)):  # earlier releases lack it
                shutil.copy2(os.path.join(build, "bin", name), directory)
                os.chmod(os.path.join(directory, name), 0o755)
        return directory

    @uninterrupted()
    def close(self, keep=False):
        """Ends everything that runs, and removes the directory unless it is to be kept."""
        shared = {each for host in self.hosts for pid in host.pids() for each in shared_memory(pid)}
        for host in self.hosts:
            host.close()
        remove_shared_memory(shared)
        remove_listed_segments(self.segments)
        self.hosts = []
        self.close_network()
        if not keep:
            shutil.rmtree(self.directory, ignore_errors=True)

    def close_network(self):
        pass


class Namespaces(Place):
    host_type = NamespaceHost
    several_addresses = True

    def __init__(self, prefix="raftmgr-live"):
        if need := namespaces_need():
            raise Failure(f"hosts with their own networks need {need}")
        super().__init__(prefix)
        self.switch = f"{self.prefix}-switch"
        self.cgroup = Cgroup(self.prefix)
        run(["ip", "netns", "add", self.switch])
        run(["ip", "-n", self.switch, "link", "add", "bridge0", "type", "bridge"])
        run(["ip", "-n", self.switch, "link", "set", "bridge0", "up"])

    @staticmethod
    def address(number):
        return f"10.79.0.{number}"

    def close_network(self):
        run(["ip", "netns", "del", self.switch], check=False)
        self.cgroup.remove()


class Loopback(Place):
    host_type = LoopbackHost
    several_addresses = False

    @staticmethod
    def address(_number):
        return "127.0.0.1"


def best_place():
    """Namespaces where this machine permits them, and otherwise loopback."""
    return Loopback() if namespaces_need() else Namespaces()
