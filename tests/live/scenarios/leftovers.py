"""What backups and restores leave behind must not keep a node from coming back."""

import os

from helpers.archives import Archive
from helpers.rewinds import BARE, WAIT_S, come_back_rewound, diverge, expect
from helpers.server_settings import named
from shell import wait_for
from trial import scenario
from wal import is_well, new_cluster, switch_to, write_segments

NO_EXCLUSIVE_MAJOR = 15


@scenario(durability=(), bare=BARE)
def foreign_timeline_in_archive(stage, note):
    """a restored copy has archived a timeline of its own: a standby with restore_command starts, and status names it"""
    archive = Archive(stage)
    cluster = archive.cluster
    first, second = cluster.data_nodes
    cluster.conf += f"restore_command = 'cp {archive.folder}/%f %p'\n"
    archive.found()
    archive.check_restore(first)
    history = os.path.join(cluster.place.directory, "copy1", "data", "pg_wal", "00000002.history")
    write_segments(first, 3)
    for node in (first, second):
        node.sql("CHECKPOINT")
    first.host.run(["cp", history, archive.folder])
    second.host.kill()
    second.boot()
    cluster.wait_settled()
    named(cluster, second, "00000002.history", deadline_s=WAIT_S)
    note("streams")
    second.rmctl("archive", "repair", archive.folder, "--take-out", "00000002")
    second.rmctl("restart", timeout_s=WAIT_S)
    is_well(second)
    expect(second, f"SELECT strpos(current_setting('restore_command'), 'cp {archive.folder}/%f %p') > 0", "t")
    switch_to(cluster, second)
    archive.check_restore(second)


@scenario(durability=(), bare=BARE, root=True, max_pg=NO_EXCLUSIVE_MAJOR - 1)
def crash_in_exclusive_backup(stage, note):
    """a primary dies between pg_start_backup() and pg_stop_backup(), and comes back although backup_label is there"""
    cluster = new_cluster(stage)
    first = cluster.nodes[0]
    cluster.found()
    first.sql("SELECT pg_start_backup('nightly', true)")
    noted = os.path.join(first.host.path("state"), "backup-label")
    wait_for("raftmgrd's next look", lambda: os.path.exists(noted), WAIT_S)
    write_segments(first, 3)
    first.sql("CHECKPOINT")
    second = diverge(cluster, first)
    come_back_rewound(cluster, first)
    note("rewound")
    switch_to(cluster, first)
    wait_for("all rows", lambda: first.value("SELECT count(*) FROM public.marks") == "3", WAIT_S)
    is_well(second)
    first.sql("SELECT pg_start_backup('unseen', true)")
    diverge(cluster, first)
    os.unlink(noted)
    first.boot()
    wait_for("its server", lambda: not os.path.exists(os.path.join(first.data, "backup_label")), WAIT_S)
    second.rmctl("node", "reinit", first.name, timeout_s=WAIT_S)
    cluster.wait_settled(WAIT_S)
    note("cloned, with a label that raftmgrd had not seen")
