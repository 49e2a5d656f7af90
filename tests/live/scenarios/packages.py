"""dpkg replaces PostgreSQL's programs."""

import os

from cluster import server_major
from shell import stays, write_file
from trial import scenario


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
