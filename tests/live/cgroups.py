"""Control groups that hold, freeze and limit processes: of cgroup v2, or of v1 for what the machine's v2 lacks."""

import contextlib
import os

from shell import Failure, wait_for

REMOVE_S = 10


def mounts():
    with open("/proc/self/mounts", encoding="utf-8", errors="replace") as file:
        return [(path, kind, options.split(",")) for _, path, kind, options, *_ in map(str.split, file)]


def find_mount():
    """The root of the hierarchy, and whether it is cgroup v2."""
    for wanted in ("cgroup2", "cgroup"):
        for path, kind, options in mounts():
            if kind == wanted and "rw" in options and (kind == "cgroup2" or "freezer" in options):
                return path, kind == "cgroup2"
    raise Failure("no writable cgroup v2 is mounted, and no freezer of cgroup v1")


class Cgroup:
    """A new group, below another one or at the top."""

    def __init__(self, name, parent=None):
        above, self.unified = (parent.path, parent.unified) if parent else find_mount()
        self.path = os.path.join(above, name)
        os.mkdir(self.path)

    def _words(self, name):
        with open(os.path.join(self.path, name), encoding="ascii") as file:
            return file.read().split()

    def _event(self, name):
        events = self._words("cgroup.events")
        return events[events.index(name) + 1] == "1"

    def pids(self):
        """Its own processes, without those of groups below."""
        return [int(word) for word in self._words("cgroup.procs")]

    def used_us(self):
        """The processor time of its processes, including those that have ended."""
        if not self.unified:
            raise Failure("processor time can be measured only with cgroup v2")
        words = self._words("cpu.stat")
        return int(words[words.index("usage_usec") + 1])

    def order_frozen(self, frozen):
        """Begins to freeze it and all groups below, or thaws them."""
        name, values = ("cgroup.freeze", "01") if self.unified else ("freezer.state", ("THAWED", "FROZEN"))
        with open(os.path.join(self.path, name), "w", encoding="ascii") as file:
            file.write(values[frozen])

    def is_thawed(self):
        return self._words("cgroup.freeze") == ["0"] if self.unified else self._words("freezer.state") == ["THAWED"]

    def is_frozen(self):
        """Every process has stopped. Under cgroup v2 SIGKILL ends a frozen process at once, under v1 at the thaw."""
        return self._event("frozen") if self.unified else self._words("freezer.state") == ["FROZEN"]

    def is_empty(self):
        """It can be removed. Under cgroup v2 a process that ends leaves the list before it leaves the group."""
        return not (self._event("populated") if self.unified else self.pids())

    def remove(self):
        os.rmdir(self.path)


class Controller:
    """Puts a host's programs, present and future, under a controller that has these names in v1 and in v2.

    without: pids that stay outside. That needs v1, where each controller has groups of its own.
    """

    def __init__(self, host, old_name, name, without=()):
        self.host = host
        root = next((path for path, kind, options in mounts() if kind == "cgroup" and old_name in options), None)
        self.unified = root is None
        if self.unified:
            self.path = host.groups["programs"].path
            for above in (find_mount()[0], host.place.cgroup.path, host.cgroup.path):
                self.write_file(os.path.join(above, "cgroup.subtree_control"), f"+{name}")
            return
        self.path = os.path.join(root, host.namespace)
        os.mkdir(self.path)
        host.controllers.append(self)
        moved = set(without)
        while pids := set(host.pids()) - moved:     # one may fork before it is moved
            for pid in pids:
                with contextlib.suppress(ProcessLookupError):
                    self.write_file(os.path.join(self.path, "cgroup.procs"), str(pid))
            moved |= pids

    @staticmethod
    def write_file(path, text):
        with open(path, "w", encoding="ascii") as file:
            file.write(text)

    def write(self, old, new=None):
        """Each is (file, text): for v1, and for v2 if that differs."""
        name, text = new if new and self.unified else old
        self.write_file(os.path.join(self.path, name), text)

    def read(self, name):
        with open(os.path.join(self.path, name), encoding="ascii") as file:
            return file.read()

    def remove(self):
        """After the end of the host's programs."""
        def removed():
            with contextlib.suppress(OSError):
                os.rmdir(self.path)
            return not os.path.exists(self.path)
        if not self.unified:
            self.host.controllers.remove(self)
            wait_for(f"{self.path} to be empty", removed, REMOVE_S, 0.01)
