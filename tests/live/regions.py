"""Two regions in one place, for tests of standby clusters. Both use the same node names, IDs and role."""

import copy
import json
import os

import named_problems
from checks import hold
from cluster import CLONE_S, REGISTER_S, Cluster, free_ports
from shell import Failure, now_us, wait_for

FOLLOW_S = 90
TAG = "west"
OWN = {"durability": (), "bare": "it builds its two regions itself"}    # options of @scenario


def plain_source(stage, servers=1, checksums=True, conf="", kind=Cluster, **settings):
    """Servers without raftmgr: a primary, and asynchronous standbys. The settings are for the other region."""
    source = stage.new_cluster(servers, 0, kind=kind, **settings)
    for node in source.nodes:
        node.configure()
        node.write_local_conf(conf)
    source.initdb(source.nodes[0], checksums)
    if int(source.nodes[0].value("SHOW server_version_num")) < 150000:
        source.nodes[0].sql("ALTER ROLE repmgr SUPERUSER")    # in place of raftmgr.checkpoint()
    for node in source.nodes[1:]:
        source.start_replica(node, source.nodes[0])
    return source


def raftmgr_source(stage, data=2, witnesses=1, kind=Cluster, **settings):
    """A founded cluster."""
    source = stage.new_cluster(data, witnesses, kind=kind, **settings)
    source.found()
    return source


def conninfo(nodes):
    """The value of --source for these servers."""
    return f"host={','.join(node.host.address for node in nodes)} port={','.join(str(node.pg_port) for node in nodes)}"


def second_region(source, data=2, witnesses=1):
    """Configured hosts for a standby cluster of this source."""
    region = copy.copy(source)
    region.base_port = source.base_port and free_ports(data + witnesses)
    region.nodes = []
    for number in range(1, data + witnesses + 1):
        name = f"n{number}" if number <= data else f"w{number - data}"
        node = region.node_type(region, number, f"b{name}", "data" if number <= data else "witness")
        node.name = name
        node.configure(join=region.nodes[:1],
                       **({"source": conninfo(source.data_nodes), "source_tag": TAG} if node.is_data else {}))
        region.nodes.append(node)
    region.make_secret()
    return region


def clone(node):
    """Copies the source that the node's file names."""
    return node.rmctl("standby", "clone", "--fast-checkpoint", timeout_s=CLONE_S)


def standby_cluster(source, data=2, witnesses=1, options=(), copy_data=clone):
    """Creates a standby cluster. `options` are those of `cluster follow`, whose messages are kept in `.said`."""
    region = second_region(source, data, witnesses)
    first = region.nodes[0]
    for node in region.data_nodes:
        copy_data(node)
    first.start_daemon()
    region.wait_control(first)
    region.said = first.rmctl("cluster", "follow", *options, timeout_s=REGISTER_S).stderr
    for node in region.nodes[1:]:
        region.register(node)
    return region


def insert(node, count, label="row", sent_us=0):
    """Commits so many rows with this label."""
    node.sql(f"INSERT INTO live_rows SELECT (SELECT least(min(id), 0) FROM live_rows) - n, {sent_us}, '{label}'"
             f" FROM generate_series(1, {count}) n", database="app", timeout_s=FOLLOW_S)


def rows(node):
    """The number of rows for each label."""
    return {label: int(count) for label, count in node.sql("SELECT host, count(*) FROM live_rows GROUP BY 1", "app")}


def wait_rows(nodes, wanted):
    """Waits until each of these servers has exactly these rows."""
    def agree():
        for node in nodes:
            if (found := rows(node)) != wanted:
                raise Failure(f"{node.host.name} has {found}, and status shows {named_problems.names(node)}")
        return True

    wait_for(f"the rows {wanted}", agree, FOLLOW_S)


def check_follows(region, primary):
    """A new commit of the source reaches all nodes, which then have the source's rows."""
    sent_us = now_us()
    insert(primary, 1, "probe", sent_us)
    wait_rows(region.data_nodes, rows(primary))
    # A node with another history may have equally many rows.
    query = f"SELECT 1 FROM live_rows WHERE host = 'probe' AND sent_us = {sent_us}"
    wait_for("the new row on each node", lambda: all(node.sql(query, "app") for node in region.data_nodes), FOLLOW_S)
    hold("all nodes are standbys", all(node.in_recovery() for node in region.data_nodes))


def ask(node, *words):
    """The result of an rmctl command."""
    return json.loads(node.rmctl(*words, "--json", timeout_s=FOLLOW_S).stdout)


def confirmed(node, *words):
    """Runs a command that asks for a code, and then confirms it. Returns the first answer."""
    offer = ask(node, *words)
    ask(node, *words, f"--confirm={offer['confirm']}")
    return offer


def refusal(node, *words):
    """The messages of a command that must fail."""
    done = node.rmctl(*words, check=False, timeout_s=FOLLOW_S)
    hold(f"'{' '.join(words)}' is refused: {done.stderr}", done.returncode != 0)
    return " ".join(done.stderr.split())


def demote(old, new):
    """Returns the shutdown checkpoint."""
    return ask(old.nodes[0], "cluster", "demote", "--source", conninfo(new.data_nodes))["shutdown_checkpoint"]


def switch(old, new):
    """A planned switch. Returns the new primary."""
    return new.node(ask(new.nodes[0], "cluster", "promote", "--source-end", demote(old, new))["node"]["node_id"])


def last_checkpoint(node):
    """What pg_controldata shows for --source-end."""
    lines = node.host.run([os.path.join(node.cluster.pg, "pg_controldata"), node.data]).stdout.splitlines()
    return next(line.split()[-1] for line in lines if line.startswith("Latest checkpoint location"))


def remove_wal(region):
    """Lets checkpoints remove the present segment on all nodes."""
    primary = region.primary()
    segment = primary.value("SELECT pg_walfile_name(pg_current_wal_insert_lsn())")
    primary.pass_wal(16)

    def is_gone():
        return not [node for node in region.data_nodes
                    if node.sql(f"CHECKPOINT; SELECT 1 FROM pg_ls_waldir() WHERE name = '{segment}'")]

    wait_for("that WAL to go", is_gone, FOLLOW_S, 0.5)


def promotable(node):
    """The names of the nodes that status offers for a promotion."""
    if not (status := node.status()):
        raise Failure(f"raftmgrd on {node.host.name} does not answer")
    return {member["node_name"] for member in status["members"] if (member["source"] or {}).get("promotable")}


def rewinds(*regions):
    """How many rewinds and clones the daemons have begun."""
    return sum(node.host.count_in(f'action="{kind}" why', "daemon.log")
               for region in regions for node in region.data_nodes for kind in ("rewind", "clone"))
