"""A region that Debian's Patroni manages, with one etcd on its first host. It needs hosts with their own addresses."""

import json
import os
from pathlib import Path

from regions import FOLLOW_S, plain_source
from shell import Failure, run, wait_for, write_file

PATRONI = "/usr/bin/patroni"
PATRONI_4 = str(Path(__file__).resolve().parents[2] / "build/deps/patroni/patroni.deb")
ETCD_PORT = 2379
HTTP_PORT = 8008
FASTEST = {"ttl": 20, "loop_wait": 1, "retry_timeout": 3}   # the least that Patroni's manual allows


def unpack_patroni_4(place):
    """Returns the command for Patroni 4. It is unpacked beside the hosts, because their user may not reach the checkout."""
    if not os.path.exists(PATRONI_4):
        raise Failure(f"{PATRONI_4} is missing: run 'tools/deps.sh peers'")
    root = os.path.join(place.directory, "patroni-4")
    modules = f"{root}/usr/lib/python3/dist-packages"
    run(["dpkg-deb", "-x", PATRONI_4, root])
    run(["/usr/bin/python3", "-m", "compileall", "-q", modules], umask=0o022)  # as an installation does, for a quick start
    return ["env", f"PYTHONPATH={modules}", root + PATRONI]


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
