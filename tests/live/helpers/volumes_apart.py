"""A cluster whose nodes have each kind of file on a file system of its own, which can pause like a network mount."""

import contextlib
import os
import signal
import subprocess

from cluster import Cluster, Node
from lived.certificates import Authority
from shell import run, wait_for, write_file

BINDFS = "/usr/bin/bindfs"
UNIONFS = "/usr/bin/unionfs"
VOLUMES = ("pg", "wal", "space", "etc", "programs", "log", "certificates", "state", "archive")
SETTINGS = """include_dir = '{top}/etc'
hba_file = '{top}/etc/rules'
ssl = on
ssl_cert_file = '{top}/certificates/crt'
ssl_key_file = '{top}/certificates/key'
archive_mode = on
archive_command = 'cp %p {top}/archive/%f'
restore_command = 'cp {top}/archive/%f %p'
"""


class PausingMount:
    """Shows a directory through FUSE. The kernel caches no name, so while bindfs is suspended, even a lookup waits."""

    def __init__(self, host, name, source=None):
        self.path = host.mkdir(name)
        options = "attr_timeout=0,entry_timeout=0,negative_timeout=0" + (",ro,kernel_cache" if source else "")
        # pylint: disable-next=consider-using-with
        self.server = subprocess.Popen([BINDFS, "-f", "--multithreaded", "-o", options,
                                        source or host.mkdir(f"{name}.real", 0o700), self.path], start_new_session=True)
        host.parts.append(self)
        wait_for(f"{self.path} to be mounted", lambda: os.path.ismount(self.path), 10)

    @contextlib.contextmanager
    def paused(self):
        self.server.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.relieve()

    def relieve(self):
        self.server.send_signal(signal.SIGCONT)

    def close(self):
        run(["umount", "-l", self.path], check=False)
        self.server.kill()
        self.server.wait()


class FlushingMount(PausingMount):
    """Unlike bindfs, unionfs is asked each time a descriptor is closed."""

    def __init__(self, host, name):  # pylint: disable=super-init-not-called
        self.path = host.mkdir(name)
        # pylint: disable-next=consider-using-with
        self.server = subprocess.Popen([UNIONFS, "-f", "-o", "allow_other", host.mkdir(f"{name}.real") + "=RW", self.path],
                                       start_new_session=True)
        host.parts.append(self)
        wait_for(f"{self.path} to be mounted", lambda: os.path.ismount(self.path), 10)


class NodeApart(Node):
    def __init__(self, *args):
        super().__init__(*args)
        self.volumes = {}

    def furnish(self, authority, volumes):
        host, owner = self.host, self.host.place.owner
        bindir = os.path.realpath(self.cluster.pg)
        prefix = os.path.commonpath([bindir, run([os.path.join(bindir, "pg_config"), "--sharedir"]).stdout.strip()])
        for name in VOLUMES:
            if name in volumes:
                self.volumes[name] = PausingMount(host, name, prefix if name == "programs" else None)
            else:
                host.mkdir(name, 0o700)
        if "programs" in volumes:
            self.settings["pg_bindir"] = host.path("programs", os.path.relpath(bindir, prefix))
        self.data = host.path("pg", "data")
        os.symlink(host.path("local.conf"), host.path("pg", "local.conf"))
        key, certificate = authority.issue(host.address)
        files = {"certificates/key": key, "certificates/crt": certificate, "etc/own.conf": "work_mem = 5MB\n",
                 "certificates/passfile": f"*:*:*:repmgr:{self.cluster.password}\n",
                 "etc/rules": "local all all trust\nhost all writer samenet trust\n"
                              "hostssl all,replication repmgr samenet scram-sha-256\n"}
        for name, text in files.items():
            write_file(host.path(name), text, 0o600, owner)
        self.settings.update(waldir=host.path("wal", "pg_wal"), passfile=host.path("certificates", "passfile"),
                             log_file=host.path("log", "raftmgrd.log"),
                             tablespace_mapping=[f"{other.host.path('space', 't')}={host.path('space', 't')}"
                                                 for other in self.cluster.data_nodes if other is not self])

    def write_local_conf(self, more=""):
        super().write_local_conf(SETTINGS.format(top=self.host.directory) + more)


class ClusterApart(Cluster):
    """volumes: those of VOLUMES that can pause."""

    node_type = NodeApart
    clone_s = 300   # FUSE without a cache is slow

    def __init__(self, *args, volumes=VOLUMES, **settings):
        super().__init__(*args, **settings)
        authority = Authority(self.place)
        for node in self.data_nodes:
            node.furnish(authority, volumes)

    def initdb_options(self, node):
        return ["--waldir", node.settings["waldir"], "--wal-segsize=1", "--no-sync"]

    def initdb(self, node, checksums=True):
        super().initdb(node, checksums)
        node.sql(f"CREATE TABLESPACE space LOCATION '{node.host.mkdir('space/t', 0o700)}'")
        node.sql("CREATE TABLE in_space TABLESPACE space AS SELECT 1")
