"""A member stays itself when its raftmgr.conf is regenerated, or replaced by that of another member."""

import os
import signal

import named_problems
from checks import expect, hold, refused
from helpers.damaged_wal import WAIT_S, Commits
from helpers.logs import daemon_log
from shell import run, stays, wait_for
from trial import scenario, variant
from wal import is_well, switch_to

BARE = "it rewrites raftmgr.conf"
BESIDE_S = 5    # a copy has called all members by then


def restart_daemons(cluster, before_start=lambda node: None):
    for node in cluster.nodes:
        node.stop_daemon()
        before_start(node)
        node.start_daemon()
        cluster.wait_control(node)


def put_lines(node, **settings):
    """Writes raftmgr.conf with these settings in the place of the node's own, and remembers none of them."""
    before = dict(node.settings)
    node.configure(**settings)
    node.settings = before


def check_named(cluster, node, name, written, kept):
    named_problems.wait(cluster.nodes[0], "node_identity_ignored", node, WAIT_S, quotes=[f"{name} = {written} instead of {kept}"])
    expect(daemon_log(node), f"{name} '{written}' in raftmgr.conf is ignored", f"it keeps '{kept}'")


@variant("identity-is-shuffled-unrecorded", "also if they have joined under an earlier release", {"recorded": False})
@scenario(durability=(), bare=BARE)
def identity_is_shuffled(stage, _note, recorded=True):
    """all hosts get the node_id and node_name of another: the cluster serves and fails over, and status names both values"""
    commits = Commits(stage)
    cluster = commits.cluster
    commits.write()
    others = dict(zip(cluster.nodes, cluster.nodes[1:] + cluster.nodes[:1]))

    def shuffle(node):
        put_lines(node, node_id=others[node].number, node_name=others[node].name)
        if not recorded and os.path.exists(node.host.path("state", "identity")):
            os.unlink(node.host.path("state", "identity"))

    restart_daemons(cluster, shuffle)
    hold("the primary is the same", cluster.wait_settled() is commits.primary)
    for node in cluster.nodes:
        check_named(cluster, node, "node_id", others[node].number, node.number)
        named_problems.wait(node, "node_name_ignored", node, WAIT_S, quotes=[f"'{others[node].name}'", f"'{node.name}'"])
    refused(commits.standby, ["standby", "register", "--force"], "node_id")
    commits.primary.host.kill()
    commits.check(cluster.wait_primary(commits.primary, WAIT_S))
    commits.primary.boot()
    commits.check_whole()
    for node in cluster.nodes:
        node.configure()
        node.daemon.send_signal(signal.SIGHUP)
    is_well(commits.witness)


@scenario(durability=(), bare=BARE)
def identity_is_copied(stage, _note):
    """the witness gets the primary's file, and the standby the witness's: both keep their kind, address and data"""
    commits = Commits(stage)
    cluster, primary, standby, witness = commits.cluster, commits.primary, commits.standby, commits.witness
    commits.write()
    for node, other in ((witness, primary), (standby, witness)):
        node.stop_daemon()
        put_lines(node, node_id=other.number, node_name=other.name, node_kind=other.kind, peer_listen=other.peer,
                  peer_advertise=other.peer, conninfo=other.conninfo if other.is_data else None,
                  data_directory=other.data if other.is_data else None)
        node.start_daemon()
        wait_for("a daemon that answers", node.status, WAIT_S)
        check_named(cluster, node, "node_kind", other.kind, node.kind)
        expect(daemon_log(node), f"peer_advertise '{other.peer}' in raftmgr.conf is ignored")
    cluster.wait_settled()
    hold("the standby can take over", switch_to(cluster, standby) is standby)
    commits.check_whole()


@scenario(durability=(), bare=BARE)
def identity_of_removed_node(stage, _note):
    """a node that was removed joins again under another node_id and node_name, and no problem remains"""
    commits = Commits(stage)
    cluster, witness = commits.cluster, commits.witness
    commits.primary.rmctl("witness", "unregister", f"--node-id={witness.number}", timeout_s=WAIT_S)
    wait_for("the witness to learn of it", lambda: witness.host.count_in("removed 1", "state", "member"), WAIT_S)
    witness.stop_daemon()
    witness.number, witness.name = 9, "w9"
    witness.configure(join=[commits.primary])
    witness.start_daemon()
    cluster.wait_control(witness)
    witness.rmctl("witness", "register", "--force", timeout_s=WAIT_S)
    hold("it has the new ID", 9 in [member["node_id"] for member in commits.primary.status()["members"]])
    is_well(commits.primary)


@scenario(durability=(), bare=BARE)
def removed_witness_becomes_standby(stage, _note):
    """a witness that was removed while it was down, and so still has its record, is cloned and joins as a standby"""
    commits = Commits(stage)
    cluster, node = commits.cluster, commits.witness
    node.stop_daemon()
    commits.primary.rmctl("witness", "unregister", f"--node-id={node.number}", timeout_s=WAIT_S)
    node.kind, node.name = "data", "n3"
    node.configure(join=[commits.primary])
    cluster.clone(node, commits.primary, "--fast-checkpoint")
    node.start_daemon()
    cluster.wait_control(node)
    node.rmctl("standby", "register", "--force", timeout_s=WAIT_S)
    wait_for("it to stream", lambda: commits.primary.sql("SELECT 1 FROM pg_stat_replication WHERE application_name = 'n3'"),
             WAIT_S)


@variant("host-from-image-unrecorded", "also if the image is from an earlier release", {"recorded": False})
@scenario(durability=(), bare=BARE)
def host_from_image(stage, _note, recorded=True):
    """a host with a copy of a standby's state directory joins as a new node, and never acts as that standby"""
    commits = Commits(stage)
    cluster, standby = commits.cluster, commits.standby
    node = cluster.stranger(7, "n7")
    standby.stop_daemon()
    run(["cp", "-a", standby.host.path("state", "."), node.host.path("state")])
    if not recorded:
        os.unlink(node.host.path("state", "identity"))
    standby.start_daemon()
    cluster.wait_settled()
    cluster.share_secret_with(node)
    node.configure(join=[commits.primary])
    cluster.clone(node, commits.primary, "--fast-checkpoint")
    node.start_daemon()
    cluster.wait_control(node)
    node.rmctl("standby", "register", "--force", timeout_s=WAIT_S)
    cluster.nodes.append(node)
    cluster.wait_settled()
    hold("it has never run as the standby", not node.host.count_in(f"has started on {standby.name}", "daemon.log"))
    is_well(commits.primary)


@variant("replacement-from-image-unrecorded", "also if the image is from an earlier release", {"recorded": False})
@scenario(durability=(), bare=BARE, root=True)
def replacement_from_image(stage, _note, recorded=True):
    """a lost standby's replacement that was made from the primary's image joins as that standby"""
    commits = Commits(stage)
    cluster, primary, node = commits.cluster, commits.primary, commits.standby
    commits.write()
    postmaster = primary.postmaster()
    node.host.kill()
    run(["rm", "-r", node.host.path("state"), node.data])
    run(["cp", "-a", primary.host.path("state"), node.host.path("state")])
    if not recorded:
        os.unlink(node.host.path("state", "identity"))
    node.configure(join=[primary])
    cluster.clone(node, primary, "--fast-checkpoint", "--force")
    node.boot()
    cluster.wait_control(node)
    node.rmctl("standby", "register", "--force", timeout_s=WAIT_S)
    commits.check_whole()
    hold("the primary was left alone", primary.postmaster() == postmaster)
    wait_for("its new record", lambda: node.host.count_in(f"node_id {node.number}", "state", "identity"), WAIT_S)
    is_well(primary)


@variant("clone-spares-primary", "also if it has kept the primary's node_id, at an address of its own", {"same_id": True})
@scenario(durability=(), bare=BARE, root=True)
def image_spares_primary(stage, _note, same_id=False):
    """the lost standby's host boots from the primary's image, and the primary reboots: it serves again at its address"""
    commits = Commits(stage)
    cluster, primary, node, witness = commits.cluster, commits.primary, commits.standby, commits.witness
    commits.write()
    node.host.kill()
    wait_for("commits without the standby", lambda: primary.sql("INSERT INTO public.held VALUES (1)") is not None, WAIT_S)
    run(["rm", "-r", node.host.path("state"), node.data])
    wait_for("a copy", lambda: run(["cp", "-aT", primary.host.path("state"), node.host.path("state")]), WAIT_S)
    put_lines(node, **({"node_id": primary.number, "node_name": primary.name} if same_id else {}))
    node.boot()
    cluster.wait_control(node)
    stays("the primary", lambda: primary.in_recovery() is False, BESIDE_S, 0.5)
    primary.host.kill()
    stays("the primary's address", lambda: primary.peer in str(witness.status()["members"]), BESIDE_S, 0.5)
    if same_id:
        named_problems.wait(witness, "member_duplicated", quotes=["or restart it there"])
    primary.boot()
    commits.check(cluster.wait_primary(deadline_s=WAIT_S))
    if same_id:
        named_problems.wait(witness, "member_duplicated", quotes=[node.host.address])
        return
    expect(node.status_text(), f"its state directory is that of {primary.name}")
    refused(node, ["standby", "register"], "--force", timeout_s=WAIT_S)
    node.stop_daemon()
    cluster.clone(node, primary, "--fast-checkpoint", "--force")
    node.start_daemon()
    cluster.wait_control(node)
    node.rmctl("standby", "register", "--force", timeout_s=WAIT_S)
    commits.check_whole()


@scenario(durability=(), bare=BARE)
def identity_of_lost_cluster(stage, _note):
    """the witness of a cluster that is gone joins another cluster under another node_id and node_name"""
    commits = Commits(stage)
    cluster, witness = commits.cluster, commits.witness
    for node in cluster.nodes:
        node.host.kill()
    first = cluster.stranger(5, "n5")
    cluster.nodes[:] = [first, witness]
    cluster.share_secret_with(first)
    first.configure()
    cluster.initdb(first)
    first.start_daemon()
    cluster.wait_control(first)
    first.rmctl("primary", "register", "--superuser", "postgres", timeout_s=WAIT_S)
    witness.number, witness.name = 9, "w9"
    witness.configure(join=[first])
    witness.boot()
    cluster.wait_control(witness)
    witness.rmctl("witness", "register", "--force", timeout_s=WAIT_S)
    members = [(member["node_id"], member["node_name"]) for member in first.status()["members"]]
    hold("it has the new ID and name", (9, "w9") in members)
    wait_for("its new record", lambda: witness.host.count_in("node_id 9", "state", "identity"), WAIT_S)
