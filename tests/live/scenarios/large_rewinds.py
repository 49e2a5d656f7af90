"""What makes a rewind slow on a large installation: many files, and a server log in the data directory."""

import os

import named_problems
from checks import hold
from helpers.damaged_wal import WAIT_S
from helpers.rewinds import REJOIN_S
from shell import write_file
from trial import scenario, variant
from wal import is_well

BARE = "it adds files to the data directory"
MANY_FILES = 5000


def watch_initdb(cluster, node):
    """Gives the node a directory of programs whose initdb notes each call. Returns the path of that note."""
    directory, calls = node.host.mkdir("programs", 0o755), node.host.path("initdb-calls")
    for name in set(os.listdir(cluster.pg)) - {"initdb"}:
        os.symlink(os.path.join(cluster.pg, name), os.path.join(directory, name))
    write_file(os.path.join(directory, "initdb"), f'#!/bin/sh\necho "$*" >>{calls}\nexec {cluster.pg}/initdb "$@"\n', 0o755,
               cluster.place.owner)
    node.settings.update(pg_bindir=directory)
    return calls


@variant("few-files-are-flushed-singly", "with few files, initdb flushes each of them", {"many": False})
@scenario(durability=(), root=True, bare=BARE)
def many_files_are_flushed_at_once(stage, _note, many=True):
    """a crashed primary with many files is flushed by syncfs before its rewind, and needs no recovery"""
    cluster = stage.new_cluster()
    old = cluster.data_nodes[0]
    calls = watch_initdb(cluster, old)
    cluster.found()
    for number in range(MANY_FILES if many else 0):
        write_file(os.path.join(old.data, "base", "1", str(900000 + number)), "", 0o600, cluster.place.owner)
    old.sql("CHECKPOINT")
    old.write_alone("CREATE TABLE public.own AS SELECT 1")
    old.host.kill()
    cluster.wait_primary(old, WAIT_S)
    old.host.heal()
    old.boot()
    cluster.wait_settled(REJOIN_S)
    hold("the node was rewound", old.host.count_in(f'pg.done node={old.number} action="rewind"', "daemon.log"))
    hold("it has not recovered first", not old.host.count_in("recovering the crashed server", "daemon.log"))
    hold("initdb has flushed it only if it has few files", os.path.exists(calls) != many)


@scenario(durability=(), bare=BARE)
def server_log_is_large(stage, _note):
    """a large server log in the data directory is a note, which ends when the file is truncated"""
    cluster = stage.new_cluster(server_log_file=None)
    cluster.found()
    primary = cluster.data_nodes[0]
    path = os.path.join(primary.data, "raftmgr-server.log")
    write_file(path, "", 0o600, cluster.place.owner)
    os.truncate(path, 257 << 20)
    named_problems.wait(primary, "server_log_large", primary, WAIT_S, quotes=["server_log_file"])
    is_well(primary)
    os.truncate(path, 200 << 20)
    named_problems.wait_gone(primary, "server_log_large", primary, WAIT_S)
