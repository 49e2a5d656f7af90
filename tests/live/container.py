"""A container without an engine: namespaces of its own, and a root directory that looks like the image's.

What runs in it is the entry point of the image, as the user postgres and as process 1. Its programs are those of this
machine and of the build.
"""

import os
import signal

from cluster import pg_bindir
from place import send
from shell import Failure, run, wait_for

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
STOP_S = 60
COPIED = ("passwd", "group", "nsswitch.conf", "localtime", "ld.so.cache", "timezone")

# Runs as process 1 of the container until it has become the entry point.
SETUP = """
set -e
unset LD_PRELOAD
root=$1 programs=$2 name=$3
shift 3
mount --make-rprivate /
mount --rbind /usr "$root/usr"
mount --bind "$programs" "$root/programs"
mount -t proc proc "$root/proc"
mount --bind /dev "$root/dev"
mount -t tmpfs tmpfs "$root/dev/shm"
for file in $(ls "$root/mounted"); do
    touch "$root/etc/raftmgr/$file"
    mount --bind "$root/mounted/$file" "$root/etc/raftmgr/$file"
done
hostname "$name"
exec chroot "$root" setpriv --reuid=postgres --regid=postgres --init-groups -- env -i \\
    PATH=/programs:/usr/local/bin:/usr/bin:/bin "$@" /entrypoint.sh
"""


class Container:
    """One node. Its volume outlives it. Each file in /mounted is also mounted in /etc/raftmgr."""

    def __init__(self, host, names, variables):
        self.host = host
        self.variables = variables
        self.root = host.path("root")
        self.process = None
        for directory in ("usr", "programs", "proc", "dev", "etc/raftmgr", "run/postgresql", "tmp", "var", "mounted",
                          "bitnami/postgresql", "docker-entrypoint-initdb.d"):
            os.makedirs(os.path.join(self.root, directory))
        for link in ("bin", "sbin", "lib", "lib64"):
            os.symlink(f"usr/{link}", os.path.join(self.root, link))
        os.symlink("/run", os.path.join(self.root, "var", "run"))
        for name in COPIED:
            run(["cp", "-L", f"/etc/{name}", os.path.join(self.root, "etc")])
        run(["cp", "-a", "/etc/alternatives", os.path.join(self.root, "etc")])  # for awk
        run(["cp", "-r", os.path.join(TOP, "packaging", "container"), os.path.join(self.root, "scripts")])
        run(["chmod", "-R", "a+rX", os.path.join(self.root, "scripts")])
        os.symlink("scripts/entrypoint.sh", os.path.join(self.root, "entrypoint.sh"))
        with open(os.path.join(self.root, "etc", "hosts"), "w", encoding="ascii") as file:
            file.writelines(f"{address} {name}\n" for name, address in names.items())
        for directory in ("etc/raftmgr", "run", "run/postgresql", "tmp", "bitnami/postgresql"):
            os.chown(os.path.join(self.root, directory), *host.place.owner)

    def start(self):
        """Starts a new container with the volume of the last one."""
        run(["find", os.path.join(self.root, "run"), os.path.join(self.root, "etc", "raftmgr"), "-mindepth", "1", "-delete"])
        values = [f"{name}={value}" for name, value in self.variables.items()]
        command = ["unshare", "--mount", "--pid", "--uts", "--ipc", "--fork", "--kill-child", "sh", "-c", SETUP, "sh",
                   self.root, os.path.join(self.host.place.directory, "bin"), self.host.name, *values]
        self.process = self.host.start(command, "container.log", as_root=True)

    def lose_volume(self):
        run(["find", os.path.join(self.root, "bitnami", "postgresql"), "-mindepth", "1", "-delete"])

    def first(self):
        """The number that process 1 of the container has on this machine."""
        with open(f"/proc/{self.process.pid}/task/{self.process.pid}/children", encoding="ascii") as file:
            children = file.read().split()
        if not children:
            raise Failure(f"the container {self.host.name} has no process yet")
        return int(children[0])

    def execute(self, *argv, check=True, timeout_s=30):
        """Runs a program in the running container, as `docker exec` does."""
        inside = ["nsenter", "--target", str(self.first()), "--all", "--root", "setpriv", "--reuid=postgres", "--regid=postgres",
                  "--init-groups", "--", "env", "-i", "PATH=/programs:/usr/bin:/bin", *argv]
        return run(inside, check, timeout_s, shown=argv)

    def sql(self, query, database="postgres"):
        return self.execute("psql", "-XAtq", "-h", "/run/postgresql", "-p", self.variables["REPMGR_PORT_NUMBER"], "-d", database, "-c", query).stdout.strip()

    def runs(self):
        return self.process is not None and self.process.poll() is None

    def order_stop(self):
        send(self.first(), signal.SIGTERM)

    def wait_stopped(self):
        """Holds that the entry point ends by itself, with status 0, and that PostgreSQL was shut down."""
        wait_for(f"the end of the container {self.host.name}", lambda: not self.runs(), STOP_S)
        if self.process.returncode != 0:
            raise Failure(f"the container {self.host.name} ended with {self.process.returncode}")
        data = os.path.join(self.root, "bitnami", "postgresql", "data")
        if os.path.exists(data) and "shut down" not in run([os.path.join(pg_bindir(), "pg_controldata"), data]).stdout:
            raise Failure(f"PostgreSQL was killed at the end of the container {self.host.name}")
