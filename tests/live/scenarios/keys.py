"""Each node has its own key: members that misbehave, invitations that end, new keys and secrets, and certificates."""

import json
import os
import shutil
import signal

from checks import expect
from helpers.keys import (DAEMONS_ONLY, REGISTER_S, TOLD_S, Impostor, certify, give_secret, init_joining, invite, keys_of,
                          lose_state, member_of, register, start_stranger, wait_event, wait_in_force)
from shell import Failure, build_directory, now_us, read_file, run, wait_for, write_file
from trial import Trial, scenario

FLOOD_RATE = 2500
FLOOD_CALLS = 5
FLOOD_S = 4
PROMISED_RATE, PROMISED_MS = 2000, 40
FAR_MS = 300            # a busy machine floods less: then each round trip still meets as many connections


def agreed(cluster):
    """What no impostor may change."""
    status = cluster.status()
    return (status["primary"]["token"], status["paused"], status["raft"]["term"] < 1000,
            [(member["node_id"], member["start_no"]) for member in status["members"]], keys_of(cluster.primary())["members"])


def unchanged(cluster, before):
    if agreed(cluster) != before:
        raise Failure(f"the cluster has changed from {before} to {agreed(cluster)}")


def refused_in_all(hostile, callee, key):
    """What a member may say in its own name."""
    member = hostile.member
    for action, number in (("greet", 0), ("grant", member["node_id"]), ("vote", member["raft_id"]), ("pause", member["raft_id"])):
        expect(hostile.call(callee, action, number, key=key), "refused")


@scenario(fresh=True, root=True, bare=DAEMONS_ONLY)
def hostile_member(trial):
    """a witness uses other members' ids, the secret alone, and its key after its removal: each is refused, with an event"""
    cluster, primary, standby = trial.cluster, trial.primary, trial.standbys[0]
    witness = cluster.witnesses[0]
    wait_in_force(cluster)
    hostile = Impostor(cluster, witness)
    trial.fault(witness.stop_daemon())
    wait_for("the standby to lead", lambda: cluster.leader() is standby, TOLD_S)
    before, other = agreed(cluster), member_of(cluster, standby)["raft_id"]

    expect(hostile.call(primary, "greet"), "welcome")
    for key in (hostile.key, "new"):
        expect(hostile.call(primary, "greet", key=key, raft_id=other), "refused", "has another key")
        expect(hostile.call(primary, "greet", key=key, raft_id=99), "refused", "was not admitted")
        expect(hostile.call(primary, "vote", 99, key=key, raft_id=99), "refused")
    wait_event(primary, "peer.refused", f"raft_id={other} ", "has another key")
    wait_event(primary, "peer.refused", "raft_id=99 ")
    refused_in_all(hostile, standby, "new")  # the secret alone, under the witness's own id
    expect(hostile.call(standby, "password", key="new"), "refused")
    wait_event(standby, "peer.refused", f"raft_id={hostile.member['raft_id']} ", "has another key")
    wait_event(standby, "peer.refused", "raft_id=0 ", "does not know this secret or invitation")
    expect(hostile.call(primary, "password"), "refused", "does not know this secret or invitation")
    for callee, action, number, words in (
            (primary, "grant", standby.number, ("peer.refused", "a grant of a lease in the name of another")),
            (primary, "vote", other, ("peer.refused", "a vote in the name of another")),
            (standby, "pause", member_of(cluster, primary)["raft_id"], ("proposal.refused", "in the name of raft id")),
            (standby, "fence", trial.token, ("proposal.refused", "only the Raft leader"))):
        # A daemon logs one refusal a second.
        wait_for(f"the refusal of {action}", lambda callee=callee, action=action, number=number, words=words:
                 "welcome" in hostile.call(callee, action, number) and words[1] in callee.log_tail(200), TOLD_S)
        wait_event(callee, *words)
    unchanged(cluster, before)

    primary.rmctl("member", "remove", witness.name, timeout_s=REGISTER_S)
    expect(hostile.call(primary, "greet"), "refused", "not a member any more")
    wait_event(primary, "peer.refused", "its key is revoked")
    before = agreed(cluster)
    for callee in (primary, standby):
        wait_for(f"{callee.name} to know of the removal", lambda callee=callee: len(keys_of(callee)["members"]) == 2, TOLD_S)
        refused_in_all(hostile, callee, hostile.key)
    unchanged(cluster, before)
    witness.start_daemon()
    wait_for("the witness to learn of its removal", lambda: "register --force" in witness.status_text(), TOLD_S)
    witness.rmctl("witness", "register", "--force", timeout_s=REGISTER_S)
    expect(hostile.call(primary, "greet", raft_id=member_of(cluster, witness)["raft_id"]), "refused", "has another key")
    trial.no_failover()


def call_in_flood(member, callee, round_trip_ms):
    """Holds that each call of a member so far away is welcomed. Returns the mean rate of the flood meanwhile."""
    cluster, log = member.cluster, f"flood-{round_trip_ms}.log"

    def rates():
        with open(cluster.client.path(log), encoding="ascii") as file:
            return [int(rate) for rate in file.read().split()]

    member.node.host.move_away(round_trip_ms // 2)
    flood = cluster.client.start([cluster.program("flood"), callee.host.address, str(callee.peer_port), str(FLOOD_RATE)], log)
    try:
        wait_for("the flood", rates, TOLD_S)
        calls = 0
        while calls < FLOOD_CALLS or len(rates()) <= FLOOD_S:
            expect(member.call(callee, "greet"), "welcome")
            calls += 1
    finally:
        flood.kill()
        flood.wait()
        member.node.host.move_back()
    return sum(rates()[1:]) // len(rates()[1:])


@scenario(fresh=True, root=True, bare=DAEMONS_ONLY)
def flood_of_strangers(trial):
    """2000 idle connections a second from one address: a member that is 40 ms away gets in each time"""
    cluster, primary, witness = trial.cluster, trial.primary, trial.cluster.witnesses[0]
    wait_in_force(cluster)
    member = Impostor(cluster, witness)
    shutil.copy(os.path.join(build_directory(), "bin", "flood"), cluster.program("flood"))
    trial.fault(witness.stop_daemon())
    near, far = (call_in_flood(member, primary, round_trip_ms) for round_trip_ms in (PROMISED_MS, FAR_MS))
    if far * FAR_MS < PROMISED_RATE * PROMISED_MS:
        raise Failure(f"the flood had only {far} connections a second")
    trial.note(f"welcomed from {PROMISED_MS} ms away under {near} connections a second, from {FAR_MS} ms under {far}")
    if near < PROMISED_RATE:
        trial.note(f"left out: {PROMISED_RATE} connections a second, which this machine has not reached")
    witness.start_daemon()
    trial.no_failover()


def refused_with(node, line, words):
    """Both rmctl and a daemon that asks by itself are refused."""
    expect(register(node, line, check=False).stderr, words)
    give_secret(node, json.loads(line)["secret"])
    wait_for(f"{node.name} to say '{words}'", lambda: words in node.status_text(), TOLD_S)
    wait_event(node.cluster.leader(), "peer.refused", words)


@scenario(fresh=True, bare=DAEMONS_ONLY)
def invitations(trial):
    """an invitation admits until it is used, withdrawn or expired; only one with --replace takes a member's place"""
    cluster, primary = trial.cluster, trial.primary
    trial.fault(now_us())
    short, withdrawn, once = (invite(primary, *options) for options in (("--expires", "1s"), ("--expires", "1h"), ("--once",)))
    primary.rmctl("member", "withdraw", keys_of(primary)["invitations"][1]["id"])
    expect(cluster.witnesses[0].rmctl("member", "invite", "--once", check=False).stderr, "a witness does not decide")
    first, second = start_stranger(cluster, 8), start_stranger(cluster, 9)
    expect(register(first, once.replace('"join":"', '"join":"1'), check=False).stderr, "changed on its way")
    register(first, once)
    if json.loads(once)["secret"] in read_file(first.host.path("secret")):
        raise Failure("the new member has kept its invitation")
    expect(first.rmctl("member", "invite", "--expires", "never", check=False).stderr, "does not have the cluster's secret")
    before = agreed(cluster)
    refused_with(second, once, "was used already")
    refused_with(second, withdrawn, "was withdrawn")
    refused_with(second, short, "has expired")
    unchanged(cluster, before)
    cluster.place.remove(second.host)

    lose_state(first)
    expect(register(first, invite(primary, "--expires", "1h"), "--force", check=False).stderr, "--replace NODE")
    register(first, invite(primary, "--replace", first.name), "--force")
    expect(primary.rmctl("member", "keys").stdout, "withdrawn", "expired", "used", f"node {first.number}")
    primary.rmctl("member", "remove", first.name, timeout_s=REGISTER_S)
    wait_for("the witness to learn of its removal", lambda: "register --force" in first.status_text(), TOLD_S)
    expect(first.rmctl("witness", "register", "--force", check=False, timeout_s=REGISTER_S).stderr, "does not know this secret")
    cluster.place.remove(first.host)
    trial.no_failover()


def take_id_of(cluster, member, line):
    """A host with another name and a member's node id: nothing advises it to replace that member."""
    node = cluster.stranger(9, "w9", "witness")
    node.configure(join=[member], node_id=member.number)
    taken = f"node id {member.number} belongs to member '{member.name}' already"
    early = init_joining(node, line, "--witness", f"--node-id={member.number}").stderr
    give_secret(node, json.loads(line)["secret"])
    node.start_daemon()
    wait_event(node, "join.refused")
    give_secret(node, read_file(cluster.nodes[0].host.path("secret")))
    told = node.rmctl("witness", "register", check=False, timeout_s=REGISTER_S).stderr + node.log_tail(2000)
    wrote = os.path.exists(node.host.path("root/etc/raftmgr/raftmgr.conf"))
    cluster.place.remove(node.host)
    if wrote or "--replace" in told or "--force" in told:
        raise Failure(f"init has gone on, or the member should be replaced: {early} {told}")
    expect(early, taken, "--node-id")
    expect(told, taken, "which is running: set another node_id")


def name_the_clock(cluster, node):
    """The node that finds an invitation expired names itself, and both times."""
    line = invite(node, "--expires", "1s")
    wait_for("its end", lambda: keys_of(node)["invitations"][-1]["state"] == "expired", TOLD_S)
    end = f"its end is {json.loads(line)['expires'][:19]} UTC"
    late = start_stranger(cluster, 8)
    said = register(late, line, check=False).stderr
    give_secret(late, json.loads(line)["secret"])
    wait_event(late, "join.refused", "has expired")
    logged = late.log_tail(2000)
    cluster.place.remove(late.host)
    expect(said, end, f"node '{node.name}' has 2")
    expect(logged, end, f"node '{cluster.leader().name}' has almost 2")


def rotate_as_root(node):
    """The file is root's or that of raftmgrd's user, and its path is relative."""
    for name, as_root in (("of-root", True), ("of-owner", False)):
        before = keys_of(node)["secret"]
        for verb, root in (("create", as_root), ("rotate", True)):
            run(node.host.wrap([node.cluster.program("rmctl"), "-f", node.conf, "secret", verb, name], as_root=root),
                cwd=node.host.directory)
        if keys_of(node)["secret"] == before:
            raise Failure(f"the secret {name} is not active")


def join_at_inviter(witness, inviter):
    """The witness has lost all, and nobody answers at its setting join."""
    witness.configure(join=[f"{inviter.host.address}:1"])
    lose_state(witness)
    said = witness.rmctl("witness", "register", "--force", check=False, timeout_s=REGISTER_S).stderr
    register(witness, invite(inviter, "--replace", witness.name), "--force")
    expect(said, "could not ask", "give --join an invitation")


def superuser_takes_slot(primary, node):
    """The node's host ends, and a superuser streams through its slot. Returns a test for the end of that slot."""
    node.host.kill()
    slot = primary.value(f"SELECT slot_name FROM pg_replication_slots WHERE slot_name ~ '^repmgr_slot_{node.number}'")
    active = f"SELECT active FROM pg_replication_slots WHERE slot_name = '{slot}'"
    wait_for("a free slot", lambda: primary.value(active) == "f", TOLD_S)
    primary.host.start([os.path.join(primary.cluster.pg, "pg_receivewal"), "--no-loop", "--slot", slot,
                        "-D", primary.host.mkdir(slot), "-d",
                        f"host={primary.host.path('sockets')} port={primary.pg_port} user=postgres"], "receiver.log")
    wait_for("the superuser to stream", lambda: primary.value(active) == "t", TOLD_S)
    return lambda: not primary.sql(active)


def founder_loses_log(founder, primary):
    """It has no setting join. Its former slot is dropped, and so is its new one after its removal."""
    slot_is_gone = superuser_takes_slot(primary, founder)
    founder.host.run(["sh", "-c", "mkdir moved && mv state/raft state/member state/start moved"])
    founder.boot()
    founder.cluster.wait_control(founder)
    founder.rmctl("standby", "register", "--force", timeout_s=REGISTER_S)
    wait_for("the former slot to be dropped", slot_is_gone, TOLD_S)
    founder.cluster.wait_settled()
    slot_is_gone = superuser_takes_slot(primary, founder)
    primary.rmctl("member", "remove", founder.name, timeout_s=REGISTER_S)
    wait_for("the slot of the removed node to be dropped", slot_is_gone, TOLD_S)


@scenario(durability=(), root=True, bare="it follows a first user")
def invited_hosts(stage, note):
    """one invitation with an end brings a standby and a witness in by rmctl init; only the standby gets the password"""
    cluster = stage.new_cluster(data=2, witnesses=1)
    first, standby, witness = cluster.nodes
    for node in cluster.nodes:
        node.configure(join=[] if node is first else [first])
    cluster.initdb(first)
    cluster.begin(first)
    line = invite(first, "--expires", "1h")
    expect(init_joining(standby, invite(first, "--witness")).stderr, "the invitation is for a witness")
    for node, words in ((standby, ()), (witness, ("--witness",))):
        expect(init_joining(node, line, "-v", *words).stderr, "wrote the invitation", "this host is ready")
        written = {name: read_file(node.host.path(f"root/etc/raftmgr/{name}"))
                   for name in os.listdir(node.host.path("root/etc/raftmgr"))}
        if written.get("pgpass") != (read_file(first.host.path("passfile")) if node.is_data else None):
            raise Failure(f"{node.name} has the password file {written.get('pgpass')}")
        give_secret(node, written["secret"])
        cluster.join(node)
    cluster.wait_settled()
    holders = [member["node_name"] for member in keys_of(first)["members"] if member["has_secret"]]
    if holders != [first.name]:
        raise Failure(f"{holders} have the secret")
    witness.rmctl("role", "password", "-", input=cluster.password, timeout_s=2 * REGISTER_S)  # it travels by keys alone
    take_id_of(cluster, standby, line)
    name_the_clock(cluster, standby)
    rotate_as_root(first)
    join_at_inviter(witness, standby)
    cluster.wait_settled()
    standby.rmctl("propose-switchover", "--to", standby.name, timeout_s=2 * REGISTER_S)
    cluster.wait_settled()
    founder_loses_log(first, standby)
    note("a standby and a witness have joined; the witness and the founder have joined again")


@scenario(fresh=True, root=True, bare=DAEMONS_ONLY)
def new_keys_and_secret(trial):
    """the secret and all keys change under load; a standby that was away accepts new keys, and a witness that it never knew"""
    cluster, primary, away = trial.cluster, trial.primary, trial.standbys[0]
    witness = cluster.witnesses[0]
    wait_in_force(cluster)
    trial.fault(now_us())
    hostile, old_secret = Impostor(cluster, witness), read_file(primary.host.path("secret"))
    for node in cluster.nodes:
        node.rmctl("member", "new-key")
    primary.rmctl("secret", "rotate")
    trial.writes_again()
    trial.outage_below(2_000_000)
    expect(hostile.call(primary, "greet"), "refused", "has another key")
    expect(away.rmctl("member", "invite", "--expires", "never", check=False).stderr, "does not have the cluster's secret")
    late = start_stranger(cluster, 9)
    give_secret(late, old_secret)
    wait_event(cluster.leader(), "peer.refused", "does not know this secret")

    away.stop_daemon()
    for node in (primary, witness, primary):
        node.rmctl("member", "new-key")
    cluster.trust(late)     # nobody signs the admission of an untrusted one
    give_secret(late, read_file(primary.host.path("secret")))
    late.rmctl("witness", "register", timeout_s=REGISTER_S)
    late.rmctl("member", "new-key")
    cluster.nodes.append(late)
    away.host.cut([primary.host, witness.host])
    away.start_daemon()
    wait_event(late, "peer.up", f"node={away.number} ")  # by its chain alone: the standby has the former secret
    away.host.heal()
    wait_for("the standby to catch up", lambda: keys_of(away)["members"] == keys_of(late)["members"], REGISTER_S)
    trial.no_failover()
    cluster.place.remove(late.host)
    cluster.nodes.remove(late)
    primary.rmctl("member", "remove", late.name, timeout_s=REGISTER_S)


@scenario(durability=(), root=True, bare="it loses its majority twice")
def left_behind_without_secret(stage, note):
    """the majority is lost, and nobody else has the secret: the others join again by their keys; a lost key is named"""
    cluster = stage.new_cluster(data=2, witnesses=1)
    cluster.found()
    primary, survivor, witness = cluster.nodes
    wait_in_force(cluster)
    survivor.rmctl("secret", "rotate")
    for node in (primary, witness):
        node.host.kill()
    code = wait_for("a code", lambda: survivor.ask("standby_promote")["confirm"], REGISTER_S, 0.5)
    survivor.rmctl("standby", "promote", f"--confirm={code}", timeout_s=REGISTER_S)
    for node in (witness, primary):
        node.boot()
        wait_for(f"{node.name} to say how it comes back", lambda node=node: "register --force" in node.status_text(), TOLD_S)
        node.rmctl("standby" if node.is_data else "witness", "register", "--force", timeout_s=2 * REGISTER_S)
    cluster.wait_settled()

    witness.stop_daemon()
    os.remove(witness.host.path("state", "key"))
    witness.start_daemon()
    wait_for("the witness to name its key", lambda: "has another key in the log" in witness.status_text(), TOLD_S)
    witness.stop_daemon()
    witness.host.run(["sh", "-c", "mkdir moved && mv state/raft state/member state/start moved"])
    witness.start_daemon()
    cluster.wait_control(witness)
    register(witness, invite(survivor, "--replace", witness.name), "--force")
    cluster.wait_settled()
    note(f"{len(keys_of(survivor)['members'])} members")


def issue(node, name):
    """The authority of certify() gives the node's key a certificate with this name."""
    directory = node.cluster.place.directory
    run(["openssl", "x509", "-req", "-days", "2", "-in", node.host.path("tls.csr"), "-subj", f"/CN={name}", "-CA",
         f"{directory}/ca.pem", "-CAkey", f"{directory}/ca.key", "-CAcreateserial", "-out", node.host.path("tls.pem")])
    if node.daemon_runs():
        node.daemon.send_signal(signal.SIGHUP)


def revoke(cluster, *nodes):
    directory = cluster.place.directory
    write_file(f"{directory}/ca.conf",
               f"[ca]\ndefault_ca = own\n[own]\ndatabase = {directory}/index\ndefault_md = sha256\n", 0o644)
    write_file(f"{directory}/index", "", 0o644)
    authority = ["openssl", "ca", "-config", f"{directory}/ca.conf", "-cert", f"{directory}/ca.pem",
                 "-keyfile", f"{directory}/ca.key"]
    for node in nodes:
        run([*authority, "-revoke", node.host.path("tls.pem")])
    run([*authority, "-gencrl", "-crldays", "2", "-out", f"{directory}/crl.pem"])
    for node in cluster.nodes:
        node.settings["tls_crl_file"] = f"{directory}/crl.pem"
        if node.daemon_runs():
            node.daemon.send_signal(signal.SIGHUP)


@scenario(durability=(), bare="its members have certificates of their own")
def named_certificates(stage, note):
    """certificates without the nodes' names work, with a warning; then they get names, need them, and can be revoked"""
    cluster = stage.new_cluster(data=2, witnesses=1)
    witness = cluster.witnesses[0]
    certify(cluster)
    revoke(cluster)
    for node in cluster.nodes:
        issue(node, "any")
    cluster.found()
    trial = Trial(cluster, "quorum", note)
    try:
        trial.fault(now_us())
        wait_for("a warning", lambda: f'is not for "{witness.name}"' in trial.primary.status_text(), TOLD_S)
        expect(" ".join(trial.primary.rmctl("status").stdout.split()), "Keys:", "known only by a certificate")
        for node in cluster.nodes:
            issue(node, node.name)
        wait_in_force(cluster)
        if trial.primary.status()["keys"] != {"in_force": True, "kind": "certificate", "lacking": [], "weakness": None}:
            raise Failure(f"status has {trial.primary.status()['keys']}")
        issue(witness, trial.standbys[0].name)
        wait_for("the wrong name to be noticed", lambda: "earlier TLS certificate stays" in witness.status_text(), TOLD_S)
        witness.stop_daemon()
        witness.start_daemon()
        wait_event(trial.primary, "peer.refused", "its own node_name")
        issue(witness, witness.name)
        cluster.wait_settled()
        revoke(cluster, witness)
        wait_event(trial.primary, "peer.down", "certificate", "revoked")
        issue(witness, witness.name)
        trial.no_failover()
        trial.finish(next_failure=False)
    finally:
        trial.stop()
