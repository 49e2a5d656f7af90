"""Details of a major upgrade, a restore and a reload."""

import os
import signal

import majors
from checks import hold
from helpers.backups import overwrite
from helpers.major_upgrades import needs
from restoring import BARE, look, mark, new_cluster, restore
from shell import Failure, stays, wait_for
from streamed import end_segment
from trial import scenario

PARTITIONED = ("CREATE TABLE parent (n int) PARTITION BY RANGE (n); CREATE TABLE child PARTITION OF parent DEFAULT;"
               "INSERT INTO parent SELECT generate_series(1, 1000)")


@scenario(durability=None, bare="it needs only one table")
@needs(15, 17)
def major_partitioned(stage, _note):
    """a held upgrade gives no needless warning, and a partitioned table has statistics afterwards"""
    cluster = majors.new_cluster(stage, 15, 2, 1)
    cluster.found()
    primary = cluster.primary()
    primary.sql(PARTITIONED, database="app")
    said = primary.rmctl(*majors.words(17, "--hold", "--force"), timeout_s=majors.UPGRADE_S).stderr
    warns = "timed out while waiting" in said or "in vain" in said  # the latter are the words of 0.4.0
    faults = [f"--hold warns of the pause that was requested: {said}"] if warns else []
    primary.rmctl("upgrade", "--commit", timeout_s=majors.UPGRADE_S)
    majors.take_over(cluster, 17)
    try:
        wait_for("statistics of the parent",
                 lambda: primary.sql("SELECT 1 FROM pg_stats WHERE tablename = 'parent'", "app"), 60, 1)
    except Failure as failure:
        faults.append(str(failure))
    if faults:
        raise Failure("\n".join(faults))


@scenario(durability=(), bare=BARE)
def restore_repairs_segment(stage, _note):
    """a segment that is damaged in the archive is taken from pg_wal, with a warning"""
    cluster = new_cluster(stage, 1, 0)
    primary, backup = cluster.primary(), cluster.back_up()
    primary.rmctl("config", "set", "--postgresql", "wal_keep_size", "64MB")
    mark(cluster, "a")
    segment = end_segment(primary)
    target = mark(cluster, "b")
    mark(cluster, "accident")
    cluster.wait_archived()
    overwrite(os.path.join(cluster.archive, segment), 60, b"\xff" * 8)
    said = restore(primary, "--to", target, "--backup", backup)
    rows = look(primary)
    if f"{segment} is damaged in the archive" not in said or "a b" not in rows or "accident" in rows:
        raise Failure(f"the copy has {rows}: {said}")


@scenario(durability=(), bare="it edits pg_hba.conf", unfenced="only a server without the module reads the copy")
def edit_after_reload(stage, _note):
    """an edit just after a reload waits for the next reload, and one just before a reload takes effect"""
    cluster = stage.new_cluster()
    cluster.found()
    node = cluster.primary()
    node.rmctl("restart")  # only a primary that was started with synchronous standbys reads raftmgr's copy of the file
    cluster.wait_settled()
    hold("the server reads the copy", node.value("SHOW hba_file").endswith("raftmgr.pg_hba.conf"))

    def admit(role):
        with open(os.path.join(node.data, "pg_hba.conf"), "a", encoding="utf-8") as file:
            file.write(f"host all {role} all trust\n")

    def logs_in(role):
        return not node.host.run([*node.psql("app"), "-w", "-h", node.host.address, "-U", role, "-c", ""], False).returncode

    for number in range(5):
        late, early = f"late{number}", f"early{number}"
        node.sql(f"CREATE ROLE {late} LOGIN; CREATE ROLE {early} LOGIN")
        before = node.value("SHOW work_mem")
        reloaded = node.value("SELECT pg_conf_load_time()")
        os.kill(node.postmaster(), signal.SIGHUP)
        wait_for("the reload", lambda old=reloaded: node.value("SELECT pg_conf_load_time()") != old, 10, 0.001)
        with open(os.path.join(node.data, "postgresql.conf"), "a", encoding="utf-8") as file:
            file.write(f"work_mem = {number + 11}MB\n")
        admit(late)
        stays("the edits without effect",
              lambda role=late, old=before: not logs_in(role) and node.value("SHOW work_mem") == old, 2, 0.5)
        admit(early)
        node.sql("SELECT pg_reload_conf()")
        wait_for("the edit to take effect", lambda role=early: logs_in(role), 10, 0.2)
