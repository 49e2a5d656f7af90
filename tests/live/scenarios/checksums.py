"""Data checksums are enabled on one node after the other, and the primary fails in between."""

import named_problems
from checks import expect, hold
from helpers.damaged_wal import WAIT_S, run_program, shut_down
from restoring import ArchivingCluster, commit, mark, new_cluster, restore
from shell import wait_for
from trial import scenario, variant
from wal import is_well, switch_to

ROWS = "SELECT count(*) FROM public.kept"


def disable_checksums(node):
    shut_down(node)
    run_program(node, "pg_checksums", "--disable", "--no-sync")
    node.boot()


@variant("checksums-only-on-target", "a node that has them is rewound from one without", {"on_source": False})
@scenario(durability=(), root=True, bare="it changes the data checksums of its servers")
def checksums_only_on_source(stage, note, on_source=True):
    """a former primary without data checksums is not rewound from a node with them, and the advised rebuild repairs it"""
    cluster = stage.new_cluster()
    cluster.found()
    first, second = cluster.data_nodes
    witness = cluster.witnesses[0]
    disable_checksums(second)
    cluster.wait_settled()
    first.sql("CREATE TABLE public.kept AS SELECT generate_series(1, 100)")   # its pages get no checksums on the standby
    old, new = (second, first) if on_source else (first, second)
    if on_source:
        switch_to(cluster, second)
    old.sql("VACUUM FREEZE", timeout_s=WAIT_S)
    old.sql("CHECKPOINT", timeout_s=WAIT_S)
    is_well(witness)

    old.write_alone("CREATE TABLE public.own AS SELECT 1")
    hold("the difference does not prevent the failover", cluster.wait_primary(old, WAIT_S) is new)
    old.host.heal()
    wait_for("the end of a rewind", lambda: "standby_not_rewound" in named_problems.names(witness, old) or
             old.host.count_in(f'pg.done node={old.number} action="rewind"', "daemon.log"), 2 * WAIT_S, 0.5)
    if on_source:
        hold("pg_rewind has not run", not old.host.count_in(f'pg.done node={old.number} action="rewind"', "daemon.log"))
        expect(witness.status_text(), "the source has data checksums and this node has none")
        named_problems.follow(witness, "standby_not_rewound", old)
    cluster.wait_settled()
    hold("the node is readable", old.value(ROWS) == "100")
    note(f"data_checksums is {old.value('SHOW data_checksums')} on both nodes")


@scenario(durability=(), bare="it changes the data checksums of its servers")
def checksums_differ(stage, note):
    """while only one node has data checksums, status has a note and exits with 0, and switchovers work both ways"""
    cluster = stage.new_cluster()
    cluster.found()
    first, second = cluster.data_nodes
    disable_checksums(second)
    cluster.wait_settled()
    for primary, target in ((first, second), (second, first)):
        note(named_problems.wait(cluster.witnesses[0], "checksums_differ", primary, WAIT_S)["text"])
        is_well(primary)
        expect(primary.rmctl("switchover", target.name, "--dry-run").stderr, "has data checksums")
        hold("the switchover succeeds", switch_to(cluster, target) is target)


class PlainArchivingCluster(ArchivingCluster):
    def initdb(self, node, checksums=False):
        super().initdb(node, checksums)


@scenario(durability=(), bare="it changes the data checksums of its servers")
def checksums_restored_off(stage, _note):
    """a restore and a drill warn of a backup from before checksums were enabled, and of no other"""
    cluster = new_cluster(stage, kind=PlainArchivingCluster)
    older = cluster.back_up()
    target = mark(cluster, "a")
    mark(cluster, "b")
    cluster.wait_archived()
    hold("no node has checksums to lose", "checksums" not in restore(cluster.primary(), "--drill", "--backup", older))
    for node in reversed(cluster.data_nodes):
        if node is cluster.primary():
            switch_to(cluster, cluster.data_nodes[1])
        shut_down(node)
        run_program(node, "pg_checksums", "--enable", "--no-sync")
        node.boot()
        cluster.wait_settled()
    primary = cluster.primary()
    newer = cluster.back_up()
    mark(cluster, "c")
    cluster.wait_archived()
    hold("the new backup has checksums", "checksums" not in restore(primary, "--drill", "--backup", newer))
    expect(restore(primary, "--drill", "--backup", older), "WARNING: The cluster has data checksums", "take a new full backup")
    expect(restore(primary, "--to", target, "--backup", older), "WARNING: The cluster has data checksums")
    expect(restore(primary, "--commit"), "turns them off on all nodes")
    hold("the warning was true", commit(cluster, primary).value("SHOW data_checksums") == "off")
