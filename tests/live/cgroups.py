"""A control group that holds processes and freezes them: of cgroup v2, or of v1's freezer on a machine without v2."""

import os

from shell import Failure


def find_mount():
    """The root of the hierarchy, and whether it is cgroup v2."""
    with open("/proc/self/mounts", encoding="utf-8", errors="replace") as file:
        mounts = [(path, kind, options.split(",")) for _, path, kind, options, *_ in map(str.split, file)]
    for wanted in ("cgroup2", "cgroup"):
        for path, kind, options in mounts:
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
