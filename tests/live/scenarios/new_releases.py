"""What the newest releases of PostgreSQL and pgBackRest do differently."""

import os
from collections.abc import Callable
from typing import Any

from checks import expect, hold
from helpers.backups import RecipeCluster, sees
from restoring import BARE, make_marks, mark, restore
from shell import stays, wait_for, write_file
from trial import Trial, scenario
from wal import switch_to

WAIT_S = 30
SLOT = "SELECT 1 FROM pg_replication_slots WHERE slot_name = 'pg_conflict_detection'"


@scenario(fresh=True, long=True, min_pg=19, bare="it needs only a subscription that never connects")
def conflict_slot(trial: Trial) -> None:
    """the slot for retain_dead_tuples is no problem, and does not stay on a former primary"""
    old, new = trial.primary, trial.standbys[0]
    old.sql("CREATE SUBSCRIPTION kept CONNECTION 'dbname=none' PUBLICATION none"
            " WITH (connect = false, retain_dead_tuples = true)",
            database="app")
    wait_for("the slot", lambda: old.sql(SLOT), WAIT_S, 0.2)
    stays("status to ignore the slot", lambda: "pg_conflict_detection" not in old.status_text(), 10, 1)
    switch_to(trial.cluster, new)
    wait_for("the new primary's own slot", lambda: new.sql(SLOT), WAIT_S, 0.2)
    hold("the former primary has no slot whose xmin would stay", not old.sql(SLOT))


@scenario(durability=(), long=True, program="pgbackrest", bare=BARE)
def backup_with_bad_page(stage: Any, note: Callable[[str], None]) -> None:
    """one damaged page in the only backup gives a warning, and the restore goes on. PGBACKREST may name another version"""
    cluster = stage.new_cluster(kind=RecipeCluster)
    for node in cluster.data_nodes:
        write_file(node.host.path("programs", "pgbackrest"),
                   f'#!/bin/sh\nPATH={cluster.pg}:/usr/bin:/bin exec {os.environ.get("PGBACKREST", "pgbackrest")} "$@"\n', 0o755)
    cluster.found()
    primary = cluster.primary()
    make_marks(cluster)
    primary.sql("CREATE TABLE cache WITH (autovacuum_enabled = off) AS SELECT generate_series(1, 1000)", database="app")
    primary.rmctl("config", "set", "--postgresql", "archive_command", "pgbackrest --stanza=main archive-push %p")
    primary.rmctl("config", "set", "--postgresql", "archive_mode", "on")
    cluster.shell(primary, "pgbackrest --stanza=main stanza-create")
    for node in reversed(cluster.data_nodes):
        node.rmctl("restart", timeout_s=4 * WAIT_S)
        cluster.wait_settled()
    with open(os.path.join(primary.data, primary.value("SELECT pg_relation_filepath('cache')", database="app")), "r+b") as file:
        file.seek(8000)
        file.write(b"damage")
    cluster.shell(primary, "pgbackrest --stanza=main --start-fast backup")
    target = mark(cluster, "a")
    mark(cluster, "b")
    cluster.archived()
    expect(restore(primary, "--to", target), "pages with wrong checksums")
    sees(primary, "a")
    restore(primary, "--cancel")
    note(cluster.shell(primary, "pgbackrest version"))
