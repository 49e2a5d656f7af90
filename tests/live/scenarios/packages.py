"""dpkg replaces PostgreSQL's programs, and the generator protects its units."""

import os
import tempfile
from pathlib import Path

from checks import hold
from cluster import server_major
from shell import run, stays, write_file
from trial import scenario

GENERATOR = Path(__file__).resolve().parents[3] / "packaging" / "raftmgr-generator"


@scenario(fresh=True, program="dpkg-query", bare="the daemon gets another environment")
def half_installed(trial):
    """a server is not started while its package is half installed, and is started afterwards"""
    node, owner = trial.standbys[0], trial.cluster.place.owner
    if not trial.cluster.pg.startswith("/usr/lib/postgresql/"):
        trial.note("these programs are of no package")
        trial.fault(node.host.kill())
        return
    node.host.mkdir("dpkg")

    def set_state(state):
        write_file(node.host.path("dpkg", "new"), f"Package: postgresql-{server_major()}\nStatus: install ok {state}\n"
                   "Version: 1\nArchitecture: all\nMaintainer: none\nDescription: none\n", 0o644, owner)
        os.rename(node.host.path("dpkg", "new"), node.host.path("dpkg", "status"))
    set_state("half-installed")
    trial.fault(node.host.kill())
    node.host.reap()
    node.daemon = node.host.start(["env", f"DPKG_ADMINDIR={node.host.path('dpkg')}", trial.cluster.program("raftmgrd"),
                                   "-f", node.conf], "daemon.log")
    trial.cluster.wait_control(node)
    stays("the server down", lambda: node.postmaster() is None, 10)
    set_state("unpacked")
    trial.cluster.wait_settled()


def refusing_units(starts):
    """Runs the generator for servers with these texts in start.conf, on a host that has only the programs of version 99.
    Returns the units that refuse a stop."""
    with tempfile.TemporaryDirectory() as root:
        Path(root, "lib", "99", "bin").mkdir(parents=True)
        write_file(Path(root, "lib", "99", "bin", "postgres"), "", 0o755)
        for name, text in starts.items():
            etc = Path(root, "etc", name)
            etc.mkdir(parents=True)
            write_file(etc / "postgresql.conf", f"data_directory = '{root}/{name}'\n")
            write_file(etc / "start.conf", text)
        script = 'mount --bind "$1/etc" /etc/postgresql && mount --bind "$1/lib" /usr/lib/postgresql && "$2" "$1"'
        run(["unshare", "--mount", "sh", "-c", script, "sh", root, str(GENERATOR)])
        return {path.parent.stem for path in Path(root).glob("*.d/*") if b"RefuseManualStop" in path.read_bytes()}


@scenario(durability=(), root=True, program="pg_lsclusters", bare="it needs no cluster")
def units_spare_other_servers(_stage, _note):
    """postgresql.service refuses a restart only if it controls no server of the host"""
    member, own = {"99/main": "# raftmgrd starts this server\nmanual\n"}, {"postgresql@99-main.service"}
    hold("a plain host is left alone", not refusing_units({"99/other": "auto\n"}))
    hold("an unused server does not count", refusing_units({**member, "99/old": "manual\n"}) == {*own, "postgresql.service"})
    hold("another server can be restarted", refusing_units({**member, "99/other": "auto\n"}) == own)
    hold("the configuration of a removed version does not count",
         refusing_units({**member, "98/main": "auto\n"}) == {*own, "postgresql.service"})
