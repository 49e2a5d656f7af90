"""A cluster with the database shop, whose files the scenarios damage."""

import os

from shell import wait_for

LOST = "database_files_missing"
WAIT_S = 60


def found(stage, **shape):
    cluster = stage.new_cluster(fence_module="on", **shape)
    cluster.found()
    cluster.claim_tested = True
    primary = cluster.wait_settled()
    primary.sql("CREATE DATABASE shop", timeout_s=WAIT_S)
    primary.sql("CREATE TABLE orders AS SELECT generate_series(1, 100) AS id", database="shop")
    standbys = cluster.others(primary, *cluster.witnesses)
    checkpoint(primary, *standbys)
    return primary, *standbys


def checkpoint(primary, *standbys):
    end = primary.value("CHECKPOINT; SELECT pg_current_wal_flush_lsn()", timeout_s=WAIT_S)
    for node in standbys:
        wait_for("the replay", lambda node=node: node.value(f"SELECT pg_last_wal_replay_lsn() >= '{end}'") == "t", WAIT_S)
        node.sql("CHECKPOINT", timeout_s=WAIT_S)


def folder_of(node, database="shop"):
    return os.path.join(node.data, "base", node.value(f"SELECT oid FROM pg_database WHERE datname = '{database}'"))
