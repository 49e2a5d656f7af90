"""The units fit into the order in which systemd boots a host."""

import os
import tempfile

from checks import hold
from shell import read_file, run, write_file
from trial import scenario

PACKAGING = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../packaging")
# A bind mount of a directory on NFS counts as a local file system, and so comes before all ordinary services.
EARLY = """[Unit]
DefaultDependencies=no
Wants=network-online.target
After=network-online.target
Before=sysinit.target
[Service]
ExecStart=/bin/true
"""
ORDINARY = "[Unit]\nBefore=network-online.target\n[Service]\nExecStart=/bin/true\n"


def has_cycle(template):
    units = {"early.service": EARLY, "tried@.service": template, "sysinit.target": "[Unit]\nDefaultDependencies=no\n",
             "network-online.target": "[Unit]\n", "boot.target": "[Unit]\nWants=early.service tried@default.service\n"}
    with tempfile.TemporaryDirectory() as directory:
        for name, text in units.items():
            write_file(os.path.join(directory, name), text)
        done = run(["env", f"SYSTEMD_UNIT_PATH={directory}", "systemd-analyze", "--man=no", "verify", "boot.target"], False)
    return "ordering cycle" in done.stdout + done.stderr


@scenario(durability=None, program="systemd-analyze", bare="it has no cluster")
def proxy_units_make_no_cycle(_stage, _note):
    """the units of the proxy keep no early unit that waits for the network from starting"""
    hold("an ordinary service before network-online.target makes a cycle", has_cycle(ORDINARY))
    for name in ("raftmgr-proxy@.service", "raftmgr-pgbouncer@.service"):
        hold(f"{name} makes no cycle", not has_cycle(read_file(os.path.join(PACKAGING, name))))
