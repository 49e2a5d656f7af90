"""A running cluster of the real repmgr moves to raftmgr under load, and back, without an error at the writer."""

import os

from acks import Writer
from checks import expect
from helpers.logs import listed, wait_as_table
from helpers.repmgr import FORWARD_S, Old, begin, migrate, move
from shell import Failure, wait_for, write_file
from trial import Trial, scenario

USED_INVITATION = "invitation-used-5be1c07a94d2e30f6d18b7a50c92f4e6\n"  # in the secret_file of a former member


def move_all(cluster, others):
    """Moves the first node, then the others, under load. No transaction fails, and no server restarts."""
    servers = [node.postmaster() for node in cluster.data_nodes]
    writer = Writer(cluster, Trial.serial, cluster.data_nodes)
    Trial.serial += 1
    writer.wait_acks(100)
    move(cluster.nodes[0])
    cluster.share_secret()
    for number, node in enumerate(others):
        said = move(node)
        if node.is_data and number + 1 < len(others):
            expect(said, f"with the ID {others[-1].number}: 'rmctl migrate'")
            if "needs a third member" in said:
                raise Failure(f"{node.name} misses a member that will follow: {said}")
    cluster.wait_settled()
    if servers != [node.postmaster() for node in cluster.data_nodes]:
        raise Failure("a server was restarted")
    modules = [member["fence_module"] for member in cluster.status()["members"] if member["kind"] == "data"]
    if set(modules) != {"pending"}:
        raise Failure(f"the servers do not get the fence module at their next start: {modules}")
    return writer


def check_writer(writer):
    writer.stop()
    failed = [row for row in writer.rows() if row.outcome != "ok"]
    if failed:
        raise Failure(f"{len(failed)} transactions failed, the first: {failed[0]}")


def move_and_fail(cluster, note, harm):
    """Moves all nodes under load. Then harm(primary) must lead to a failover."""
    writer = move_all(cluster, cluster.data_nodes[1:] + cluster.witnesses)
    check_writer(writer)
    note(f"moved, {len(writer.acks())} rows without an error")
    trial = Trial(cluster, "quorum", note)
    try:
        old = trial.primary
        trial.fault(harm(old))
        winner = trial.failover()
        wait_for("post_promote", lambda: os.path.exists(winner.host.path("promoted")), 10)
        with open(winner.host.path("promoted"), encoding="utf-8") as file:
            expect(file.read(), f"{winner.name} {old.name}\n")
        trial.finish()
    finally:
        trial.stop()


@scenario(durability=(), root=True, repmgr=True, bare="repmgr makes the installation")
def from_repmgr(stage, note):
    """two data nodes and a witness of the real repmgr move to raftmgr under load; then the primary's host is lost"""
    cluster, _ = begin(stage, witnesses=1)
    move_and_fail(cluster, note, lambda primary: primary.host.kill())


@scenario(durability=(), root=True, repmgr=True, witnesses=0, bare="repmgr makes the installation")
def pair_from_repmgr(stage, note):
    """two data nodes of the real repmgr, without a witness, move under load; then the primary's postmaster is killed"""
    cluster, _ = begin(stage, witnesses=0)
    move_and_fail(cluster, note, lambda primary: primary.kill_postmaster())


def give_dead_invitations(first, node):
    """A dead invitation is refused at once, and one that has ended since the first run is replaced in the second."""
    def invite():
        return first.rmctl("member", "invite", "--expires", "1h").stdout

    write_file(node.host.path("secret"), USED_INVITATION, 0o600, node.cluster.place.owner)
    line = invite()
    first.rmctl("member", "withdraw", "--all")
    expect(migrate(node, check=False, input=line), "was withdrawn")
    expect(migrate(node, input=invite()), "is written")
    first.rmctl("member", "withdraw", "--all")
    expect(migrate(node, check=False, input=invite()), "was withdrawn", "start raftmgrd")
    said = migrate(node, check=False, input="")
    if "was withdrawn" in said or "start raftmgrd" not in said:
        raise Failure(f"the new invitation is not stored: {said}")
    os.unlink(node.conf)


@scenario(durability=(), root=True, repmgr=True, witnesses=0, bare="repmgr makes the installation")
def synchronous_from_repmgr(stage, _note):
    """commits of a synchronous repmgr cluster wait for its standby while only the primary has moved"""
    cluster, _ = begin(stage, witnesses=0)
    first, second = cluster.nodes
    first.sql("ALTER SYSTEM SET synchronous_standby_names = 'ANY 1 (*)'")
    first.sql("SELECT pg_reload_conf()")

    def synchronous():
        return first.sql("SELECT application_name FROM pg_stat_replication WHERE sync_priority > 0") == [[second.name]]
    wait_for("a synchronous standby", synchronous, FORWARD_S)
    write_file(first.host.path("secret"), USED_INVITATION, 0o600, cluster.place.owner)
    said = move(first)
    first.rmctl("member", "invite", "--expires", "never")  # it has made a secret
    if not synchronous():
        raise Failure("the move of the primary has ended synchronous replication")
    expect(said, "commits keep waiting for 1")
    second.pg_ctl("stop", "-m", "fast")
    first.rmctl("restart", timeout_s=FORWARD_S)
    wait_for("status to say why commits wait", lambda: "before raftmgr" in first.status_text(), FORWARD_S)
    cluster.start_plain(second)
    wait_for("the standby to be synchronous again", synchronous, FORWARD_S)
    give_dead_invitations(first, second)
    cluster.share_secret()
    move(second)
    cluster.wait_settled()


BAD_RECORDS = (  # node_name and conninfo as SQL, and what rmctl has to say
    ("'n''9'", "'host=db9'", "the name of node 9 in repmgr.nodes cannot be used"),
    (r"E'n9\npost_promote=INJECTED'", "'host=db9'", "the name of node 9 in repmgr.nodes cannot be used"),
    ("'n9'", "'host=db9,INJECTED'", "node 'n9' in repmgr.nodes must name one host"),
    ("'n9'", r"E'host=''db9\npost_promote=INJECTED'' port=5432'", "node 'n9' in repmgr.nodes must name one host"),
    ("'n9'", "'host=db9 port=5432;INJECTED'", "node 'n9' in repmgr.nodes has a wrong port"),
)


@scenario(durability=(), root=True, repmgr=True, witnesses=0, bare="repmgr makes the installation")
def bad_node_records(stage, note):
    """rmctl migrate refuses records of repmgr.nodes that could add text to raftmgr.conf, and changes nothing"""
    cluster, old = begin(stage, witnesses=0)
    first = cluster.nodes[0]
    for name, conninfo, refusal in BAD_RECORDS:
        first.sql("INSERT INTO repmgr.nodes (node_id, upstream_node_id, node_name, type, conninfo, repluser, config_file)"
                  f" VALUES (9, 1, {name}, 'standby', {conninfo}, 'repmgr', '')")
        files = sorted(os.listdir(first.host.directory))
        done = first.host.run([cluster.program("rmctl"), "-f", first.conf, "migrate", old.conf(first)], check=False)
        expect(" ".join(done.stderr.split()), refusal)
        if done.returncode == 0 or "INJECTED" in done.stdout + done.stderr:
            raise Failure(f"the record {name}, {conninfo} was accepted or printed: {done}")
        if os.path.exists(first.conf) or files != sorted(os.listdir(first.host.directory)) or not old.runs(first):
            raise Failure(f"rmctl wrote a file or stopped repmgrd, although it refused {name}, {conninfo}")
        first.sql("DELETE FROM repmgr.nodes WHERE node_id = 9")
    expect(migrate(first), "is written")
    note(f"{len(BAD_RECORDS)} records refused")


def detach(cluster, old, node):
    """The way back on one node."""
    expect(" ".join(node.rmctl("detach").stderr.split()), "the cluster is paused", "stop raftmgrd")
    node.stop_daemon()
    said = " ".join(node.rmctl("detach").stderr.split())
    expect(said, "does not manage this", "this node has left its cluster", "raftmgr.conf.detached")
    if node is cluster.nodes[0]:
        for witness in cluster.witnesses:
            expect(said, f"if node {witness.number} was a witness of repmgr",
                   f"repmgr witness register --force -h {node.host.address} -U repmgr -d repmgr")
    with open(node.host.path("etc", "start.conf"), encoding="utf-8") as file:
        expect(file.read(), "auto")
    if node.guard_pids():
        raise Failure(f"the guard of {node.name} is left")
    left = node.sql("SELECT slot_name FROM pg_replication_slots WHERE NOT active")
    if left:
        raise Failure(f"{node.name} has slots that hold back WAL: {left}")
    role = "primary" if node is cluster.nodes[0] else "standby"
    old.repmgr(node, role, "register", "-F")


def leave_witness(old, primary, witness):
    """A witness of raftmgr only forgets the cluster, and repmgr forgets the witness."""
    witness.rmctl("detach")
    witness.stop_daemon()
    expect(" ".join(witness.rmctl("detach").stderr.split()), f"repmgr witness unregister --node-id={witness.number}")
    old.repmgr(primary, "witness", "unregister", f"--node-id={witness.number}")
    if witness.name in old.repmgr(primary, "cluster", "show").stdout:
        raise Failure("repmgr still knows the witness of raftmgr")


@scenario(durability=(), root=True, repmgr=True, witnesses=1, bare="repmgr makes the installation")
def back_to_repmgr(stage, note):
    """three data nodes and a witness of the real repmgr move to raftmgr and back under load; then repmgrd fails over"""
    cluster, old = begin(stage, witnesses=1, data=3)
    # The witness second: then the standbys find a record of raftmgr's witness.
    writer = move_all(cluster, cluster.witnesses + cluster.data_nodes[1:])
    servers = [node.postmaster() for node in cluster.data_nodes]
    first, *standbys = cluster.data_nodes
    refused = first.rmctl("detach", check=False)
    expect(refused.stderr, "the cluster is not paused")
    first.rmctl("pause")
    first.rmctl("detach")
    first.rmctl("unpause")
    wait_for("the end of the pause to end the detachment", lambda: not os.path.exists(first.host.path("run", "detach")),
             FORWARD_S)
    first.rmctl("pause")
    for node in cluster.data_nodes:
        detach(cluster, old, node)
    leave_witness(old, first, cluster.witnesses[0])
    for node in cluster.data_nodes:
        old.start_daemon(node)
    old.repmgr(first, "service", "unpause")
    if servers != [node.postmaster() for node in cluster.data_nodes]:
        raise Failure("a server was restarted")
    wait_for("repmgr to find each node well", lambda: old.repmgr(first, "cluster", "show", check=False).returncode == 0,
             FORWARD_S)
    check_writer(writer)
    note(f"moved and back, {len(writer.acks())} rows without an error")
    first.host.kill()
    wait_for("repmgrd to promote a standby", lambda: any(node.in_recovery() is False for node in standbys), FORWARD_S)
    winner = next(node for node in standbys if node.in_recovery() is False)
    wait_for("the other standby to follow", lambda: winner.value("SELECT count(*) FROM pg_stat_replication") == "1",
             FORWARD_S)


def check_delay(cluster, standby):
    """The new raftmgr.conf has the delay of the running server, which repmgr.conf does not have."""
    cluster.share_secret()
    standby.sql("ALTER SYSTEM SET recovery_min_apply_delay = '1h'")
    standby.sql("SELECT pg_reload_conf()")
    wait_for("the delay to be in force", lambda: standby.value("SHOW recovery_min_apply_delay") == "1h", FORWARD_S)
    migrate(standby)
    with open(standby.conf, encoding="utf-8") as file:
        expect(file.read(), "recovery_min_apply_delay = '1h'")
    os.unlink(standby.conf)
    standby.sql("ALTER SYSTEM RESET recovery_min_apply_delay")
    standby.sql("SELECT pg_reload_conf()")


def check_manual(standby):
    """The operator learns that repmgr's default of failover is taken over."""
    with open(Old.conf(standby), encoding="utf-8") as file:
        text = file.read()
    write_file(Old.conf(standby), text.replace("failover=automatic\n", ""), 0o644, standby.cluster.place.owner)
    expect(migrate(standby, "--dry-run"), "failover = manual, which is repmgr's default")
    write_file(Old.conf(standby), text, 0o644, standby.cluster.place.owner)


def check_old_events(primary):
    """The events that repmgr wrote before the move are listed with those of raftmgr."""
    wait_as_table(primary, primary)
    if sorted(listed(primary, "--event", "repmgrd_start")) != [["1", "repmgrd_start"], ["2", "repmgrd_start"]]:
        raise Failure(f"the events of repmgrd are missing: {listed(primary, '--all')}")


@scenario(durability=(), root=True, repmgr=True, witnesses=0, bare="repmgr makes the installation")
def half_way_back(stage, _note):
    """only the primary of the real repmgr has moved, and goes back; then repmgrd fails over"""
    cluster, old = begin(stage, witnesses=0)
    first, second = cluster.nodes
    move(first)
    check_old_events(first)
    check_delay(cluster, second)
    check_manual(second)
    first.rmctl("pause")
    detach(cluster, old, first)
    old.repmgr(second, "standby", "register", "-F")
    old.start_daemon(first)
    old.repmgr(first, "service", "unpause")
    expect(old.repmgr(first, "service", "status").stdout, first.name, second.name)
    first.host.kill()
    wait_for("repmgrd to promote the standby", lambda: second.in_recovery() is False, FORWARD_S)


@scenario(durability=(), root=True, repmgr=True, witnesses=0, bare="repmgr makes the installation")
def migrate_includes(stage, note):
    """rmctl migrate takes over what repmgr.conf includes, however the word is written"""
    cluster, old = begin(stage, witnesses=0)
    cluster.claim_tested = True
    first = cluster.nodes[0]
    write_file(first.host.path("more.conf"), "priority = 0\n", 0o644, cluster.place.owner)
    with open(old.conf(first), "a", encoding="utf-8") as file:
        file.write("INCLUDE 'more.conf'\n")
    migrate(first)
    with open(first.conf, encoding="utf-8") as file:
        expect(file.read().replace(" ", "").replace("'", ""), "priority=0")
    note("taken over")
