"""Standby clusters that are slow or unusual, but sound. The defenses against sick ones must not harm them."""

import time
from concurrent.futures import ThreadPoolExecutor

from checks import hold
from disturbances import Disk
from injectors import frozen_server
from regions import (FOLLOW_S, OWN, ask, check_follows, clone, confirmed, conninfo, insert, last_checkpoint, plain_source, rows,
                     promotable, standby_cluster, wait_rows)
from shell import wait_for, write_file
from trial import scenario
from wal import SmallWalCluster

HICCUP_S = 4
PORT = 8008


@scenario(root=True, **OWN)
def source_preferred_is_slow(stage, _note):
    """A pause of a few seconds in a planned switch does not make a node with priority 0 the primary."""
    source = plain_source(stage, kind=SmallWalCluster)
    old = source.nodes[0]
    region = standby_cluster(source)
    slow, spare = region.data_nodes
    spare.rmctl("member", "set", spare.name, "priority", "0")
    check_follows(region, old)
    old.pg_ctl("-w", "stop")
    with ThreadPoolExecutor() as pool, frozen_server(slow):
        promotion = pool.submit(ask, spare, "cluster", "promote", "--source-end", last_checkpoint(old))
        time.sleep(HICCUP_S)
    hold(f"the preferred node is promoted: {promotion.result()}", promotion.result()["node"]["node_name"] == slow.name)


@scenario(root=True, **OWN)
def source_cascade_has_readers(stage, _note):
    """A cluster that lists only a standby of the source passes a balancer's check of the lag, unless it falls behind."""
    source = plain_source(stage, 2, kind=SmallWalCluster, http_listen=f"0.0.0.0:{PORT}")
    primary, standby = source.nodes
    node = standby_cluster(source, 1, 0, ("--source", conninfo([standby]))).nodes[0]

    def answers(code):
        return node.host.run(["curl", "-s", "-m", "10", "--noproxy", "*", "-w", "%{http_code}",
                              f"http://{node.host.address}:{PORT}/read-only?lag=100kB"]).stdout.endswith(code)

    wait_for("the check to pass", lambda: answers("200"), 15)
    node.sql("SELECT pg_wal_replay_pause()")
    insert(primary, 5000)
    wait_for("the check to fail", lambda: answers("503"), 15)
    node.sql("SELECT pg_wal_replay_resume()")
    wait_for("the check to pass again", lambda: answers("200"), 15)
    primary.pg_ctl("-w", "stop")
    wait_for("the check to fail without the primary", lambda: answers("503"), 15)


@scenario(program="pgbackrest", **OWN)
def source_script_with_spool(stage, _note):
    """A script gives pgBackRest an option that is valid only in the asynchronous mode."""
    source = plain_source(stage, conf="archive_mode = on\n", kind=SmallWalCluster)
    old = source.nodes[0]
    path = old.host.path
    write_file(path("async.conf"), "[global:archive-get]\narchive-async=y\narchive-timeout=3\n", 0o644)
    tool = f"pgbackrest --config={path('async.conf')} --stanza=main --repo1-path={path('repo')} --log-level-file=off"
    own = f"{tool} --lock-path={path('locks')} --pg1-path={old.data}"
    old.host.run(f"{own} --no-online stanza-create".split())
    old.sql(f"ALTER SYSTEM SET archive_command = '{own} archive-push %p'")
    old.pg_ctl("reload")
    write_file(path("get"),
               f'{tool} --lock-path={path("locks")} --spool-path={path("spool")} --pg1-path="$PWD" archive-get "$@"', 0o644)
    region = standby_cluster(source, 1, 0, ("--archive", f'sh {path("get")} %f "%p"'))
    insert(old, 1)
    old.sql("SELECT pg_switch_wal()")
    wait_rows(region.data_nodes, {"row": 1})


@scenario(root=True, **OWN)
def source_newest_on_slow_disk(stage, _note):
    """A forced promotion keeps the rows that only a node with a slow disk has."""
    source = plain_source(stage, kind=SmallWalCluster)
    old = source.nodes[0]
    disks = []

    def clone_to_disk(node):
        if not disks:
            disks.append(Disk(node, 256, with_state=True))
            node.configure()
        clone(node)

    slow, behind = standby_cluster(source, copy_data=clone_to_disk).data_nodes
    behind.host.kill()
    disks[0].throttle(0.5)
    insert(old, 10000)
    wait_rows([slow], {"row": 10000})
    old.host.kill()
    behind.boot()
    wait_for("both nodes", lambda: len(promotable(behind)) == 2, FOLLOW_S)
    confirmed(behind, "cluster", "promote")
    hold("no row is lost", rows(slow.cluster.primary()) == {"row": 10000})
