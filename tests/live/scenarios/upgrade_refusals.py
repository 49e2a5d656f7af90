"""The package's script and the image's health check stop an upgrade for which a cluster of an earlier release is not ready."""

import os
from pathlib import Path

from checks import failed, hold, wait_says
from helpers.host_faults import HTTP
from helpers.releases import OLD_PROGRAMS, check_same_servers, check_upgrade, found_in_format, wait_format
from helpers.routes import HTTP_PORT
from patience import EARLY_RELEASE
from regions import check_follows, plain_source, promotable, standby_cluster
from releases import FORMATS, NEWEST, PATIENCE_S, RELEASE_9, TODAY, MixedCluster, agreed_facts, check_kept
from shell import run, stays, wait_for, write_file
from trial import scenario, variant

PACKAGING = Path(__file__).resolve().parents[3] / "packaging"
PAUSE = "raftmgr.conf pause"
WATCHED_S = 3  # several reports arrive in this time
refusal_scenario = scenario(long=True, durability=None, root=True, bare=OLD_PROGRAMS, unfenced=OLD_PROGRAMS,
                            patient=EARLY_RELEASE)


def preinst(node, clusters=None):
    """Runs the script as root, with the node's programs. clusters: the folders below /etc/raftmgr, and whose file each has."""
    etc = Path(node.host.path(f"etc-{len(os.listdir(node.host.path()))}"))
    etc.mkdir()
    for name, owner in ({"": node} if clusters is None else clusters).items():
        (etc / name).mkdir(exist_ok=True)
        (etc / name / "raftmgr.conf").symlink_to(owner.conf)
    script = (PACKAGING / "debian/raftmgr.preinst").read_text(encoding="utf-8")
    script = script.replace("/etc/raftmgr", str(etc)).replace("/run/systemd/system", "/nonexistent")
    return run(["env", f"PATH={node.host.path('bin')}:/usr/bin:/bin", "sh", "-c", script, "preinst", "upgrade", "0.1.0"], False)


def wait_passes(nodes, words=""):
    for node in nodes:
        wait_for(f"the script to pass on {node.name}", lambda node=node: preinst(node).returncode == 0, PATIENCE_S, 0.2)
        said = preinst(node).stderr
        hold(f"the script says only '{words}': {said}", words in said if words else not said)


def wait_refuses(nodes, step):
    for node in nodes:
        wait_for(f"the refusal on {node.name}", lambda node=node: preinst(node).returncode != 0, PATIENCE_S, 0.2)
        failed(preinst(node), step, "stays in place")


@variant("upgrade-0-package", "but of format 0", {"number": 0})
@variant("upgrade-1-package", "but of 0.1.0, whose status has no format", {"number": 1})
@variant("upgrade-2-package", "but of 0.2.0", {"number": 2})
@variant("upgrade-5-package", "but of 0.5.0, whose status has no compatibility", {"number": 5})
@variant("upgrade-7-package", "but of 0.7.0, whose format and settings would do", {"number": 7})
@refusal_scenario
def upgrade_6_package(stage, note, number=6):
    """the package refuses each host of a running cluster of 0.6.0, until that is paused or its daemon is stopped"""
    cluster = found_in_format(stage, FORMATS[number], number)
    primary, witness = cluster.primary(), cluster.witnesses[0]
    facts = agreed_facts(primary)
    wait_refuses(cluster.nodes, PAUSE)
    check_kept(facts, primary)
    without_cluster = preinst(primary, {})
    hold("a host without a cluster passes silently", (without_cluster.returncode, without_cluster.stderr) == (0, ""))
    witness.stop_daemon()
    wait_passes([witness], "was not checked")
    failed(preinst(primary, {"": witness, "shop": primary, "zoo": witness}), "shop/" + PAUSE)
    primary.rmctl("pause")
    wait_passes(cluster.data_nodes, "must stay paused")
    note(cluster.check_rows())


class OldRegion(MixedCluster):
    """The hosts of a second region get the programs of 0.6.0 before they first need them."""

    def make_secret(self):
        for node in self.nodes:
            self.install(node, FORMATS[6])
        super().make_secret()


@refusal_scenario
def upgrade_6_standby_cluster(stage, _note):
    """a standby cluster of 0.6.0 cannot be paused, so it is upgraded without that, and follows its source throughout"""
    source = plain_source(stage, kind=OldRegion, release=FORMATS[6])
    region = stage.cluster = standby_cluster(source)
    failed(region.nodes[0].rmctl("pause", check=False), "standby cluster")
    postmasters = region.postmasters()
    for node in reversed(region.nodes):
        wait_passes([node], "standby cluster")
        hold(f"the daemon's check passes on {node.name}", check_upgrade(node).returncode == 0)
        region.replace(node, TODAY)
        check_follows(region, source.nodes[0])
    wait_format(region, NEWEST)
    wait_for("nodes that can be promoted", lambda: promotable(region.nodes[0]) == {"n1", "n2"}, PATIENCE_S, 0.2)
    check_follows(region, source.nodes[0])
    check_same_servers(region, postmasters)


def is_healthy(node):
    """Runs the health check of the images."""
    folder = node.host.mkdir("health")
    write_file(os.path.join(folder, "rmctl"), f'#!/bin/sh\nexec {node.host.path("bin", "rmctl")} -f {node.conf} "$@"\n', 0o755)
    script = (PACKAGING / "container/health.sh").read_text(encoding="utf-8").replace("/run/raftmgr", folder)
    return node.host.run(["env", f"PATH={folder}:/usr/bin:/bin", "bash", "-c", script], False).returncode == 0


def is_ready(node):
    """Asks the chart's readiness probe."""
    url = f"http://{node.host.address}:{HTTP_PORT}/failover-readiness?lag=64MB&config=valid"
    curl = ["curl", "-s", "-m", "5", "--noproxy", "*", "-o", os.devnull, "-w", "%{http_code}", url]
    code = node.cluster.client.run(curl).stdout
    hold(f"the probe gets an answer of the check, and not {code}", code in ("200", "503"))
    return code == "200"


@refusal_scenario
def upgrade_9_package(stage, note):
    """the package accepts a cluster of 0.9.0, unless it has an old compatibility; a node that waits is not healthy or ready"""
    cluster = found_in_format(stage, RELEASE_9, 7, **HTTP)
    primary = cluster.primary()
    wait_passes(cluster.nodes)
    for node in cluster.others(primary):
        primary.rmctl("config", "set", "compatibility", "0.4")
        wait_refuses(cluster.nodes, "config set compatibility 0.6")
        cluster.replace(node, TODAY)
        wait_says(node, "rmctl config set compatibility 0.6")
        stays(f"{node.name} out", lambda node=node: not is_healthy(node) and not is_ready(node), WATCHED_S, 0.5)
        primary.rmctl("config", "set", "format_max", "none")
        primary.rmctl("config", "set", "compatibility", "0.6")
        wait_for(f"{node.name} to be ready", lambda node=node: is_healthy(node) and is_ready(node), PATIENCE_S, 0.2)
        wait_passes(cluster.nodes)
    note(cluster.check_rows())


@refusal_scenario
def upgrade_6_package_by_9(stage, note):
    """a cluster of 0.6.0 rolls to 0.9.0 with a pinned format; the package refuses it until the steps that it names are done"""
    cluster = found_in_format(stage, FORMATS[6], 6)
    primary = cluster.primary()
    primary.rmctl("config", "set", "format_max", "6")
    for node in (*cluster.others(primary), primary):
        wait_refuses([primary], PAUSE)
        cluster.replace(node, RELEASE_9)
        cluster.wait_settled(PATIENCE_S)
    wait_refuses(cluster.nodes, "config set format_max none")
    primary.rmctl("config", "set", "format_max", "none")
    wait_passes(cluster.nodes)
    hold("status has no line about an upgrade", "Upgrade" not in primary.rmctl("status", check=False).stdout)
    for node in (*cluster.others(primary), primary):
        wait_passes([node])
        cluster.replace(node, TODAY)
        cluster.wait_settled(PATIENCE_S)
    wait_for("the newest format", lambda: primary.status()["format"]["agreed"] == NEWEST, PATIENCE_S, 0.2)
    note(cluster.check_rows())
