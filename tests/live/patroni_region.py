"""A region that Debian's Patroni manages, with one etcd on its first host. It needs hosts with their own addresses."""

import json
import os
from pathlib import Path

from machine import run_as_account
from regions import FOLLOW_S, plain_source
from shell import Failure, read_file, run, wait_for, write_file

PATRONI = "/usr/bin/patroni"
PATRONI_PACKAGE = str(Path(__file__).resolve().parents[2] / "build/deps/patroni/patroni.deb")
SOURCE = os.environ.get("PATRONI_SOURCE") and os.path.abspath(os.environ["PATRONI_SOURCE"])
ETCD_PORT = 2379
HTTP_PORT = 8008
FASTEST = {"ttl": 20, "loop_wait": 1, "retry_timeout": 3}   # the least that Patroni's manual allows


def unpack_patroni(place):
    """Returns the command for the newest Patroni. It is unpacked beside the hosts, because their user may not reach the checkout.

    PATRONI_SOURCE may name a directory that this user can read, whose modules then take the place of the package's.
    """
    if not os.path.exists(PATRONI_PACKAGE):
        raise Failure(f"{PATRONI_PACKAGE} is missing: run 'tools/deps.sh peers'")
    root = os.path.join(place.directory, "patroni")
    modules = f"{root}/usr/lib/python3/dist-packages"
    run(["dpkg-deb", "-x", PATRONI_PACKAGE, root])
    run(["/usr/bin/python3", "-m", "compileall", "-q", modules], umask=0o022)  # as an installation does, for a quick start
    if SOURCE and not run_as_account(["test", "-r", f"{SOURCE}/patroni/__main__.py"]):
        raise Failure(f"PATRONI_SOURCE: the user {place.user} cannot read {SOURCE}/patroni/__main__.py")
    return ["env", f"PYTHONPATH={SOURCE + ':' if SOURCE else ''}{modules}", root + PATRONI]


def haproxy_example(place):
    """The text of Patroni's own example for HAProxy, after unpack_patroni()."""
    return read_file(os.path.join(SOURCE or f"{place.directory}/patroni/usr/share/doc/patroni/examples", "haproxy.cfg"))


def ask(node, path, method="GET", body=None):
    """One request to a node's Patroni. Fails unless it answers with success."""
    data = [] if body is None else ["-d", json.dumps(body)]
    return node.host.run(["curl", "-sSf", "-X", method, *data, f"http://{node.host.address}:{HTTP_PORT}{path}"]).stdout


def remote(node):
    """The value of standby_cluster that follows this server."""
    return {"host": node.host.address, "port": node.pg_port, "create_replica_methods": ["basebackup"]}


def start(nodes, command=(PATRONI,), **dcs):
    """Patroni takes the first node's server over, or clones one. The role repmgr must be a superuser."""
    etcd = f"{nodes[0].host.address}:{ETCD_PORT}"
    nodes[0].host.start(["etcd", "--data-dir", nodes[0].host.path("etcd"), "--listen-client-urls", f"http://{etcd}",
                         "--advertise-client-urls", f"http://{etcd}"], "etcd.log")
    wait_for("etcd", lambda: "not_decided" not in nodes[0].host.run(["curl", "-sSf", f"http://{etcd}/version"]).stdout,
             FOLLOW_S)
    for node in nodes:
        server, api = f"{node.host.address}:{node.pg_port}", f"{node.host.address}:{HTTP_PORT}"
        login = {"username": "repmgr", "password": node.cluster.password}
        write_file(node.host.path("patroni.yml"), json.dumps({     # JSON is valid YAML
            "scope": "main", "name": node.host.name, "etcd3": {"host": etcd}, "watchdog": {"mode": "off"},
            "restapi": {"listen": api, "connect_address": api},
            "bootstrap": {"dcs": {**FASTEST, "postgresql": {"use_pg_rewind": True}, **dcs}},
            "postgresql": {"listen": server, "connect_address": server, "data_dir": node.data, "bin_dir": node.cluster.pg,
                           "pgpass": node.host.path("pgpass"), "basebackup": {"checkpoint": "fast"},
                           "authentication": {"superuser": login, "replication": login}}}))
        node.host.start([*command, node.host.path("patroni.yml")], "patroni.log")
        wait_for(f"Patroni on {node.host.name}",
                 lambda node=node: ask(node, "/leader" if node is nodes[0] else "/replica"), FOLLOW_S, 0.3)


def source(stage, command=(PATRONI,), **dcs):
    """A Patroni cluster of two nodes."""
    cluster = plain_source(stage)
    cluster.nodes[0].sql("ALTER ROLE repmgr SUPERUSER")
    cluster.nodes[0].pg_ctl("-w", "stop")
    cluster.nodes.append(cluster.stranger(2, "n2"))
    cluster.nodes[1].configure()
    start(cluster.nodes, command, **dcs)
    return cluster
