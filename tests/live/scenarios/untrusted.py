"""Untrusted witnesses: what they learn, what they may do, and that their vote still serves."""

import glob
import hmac
import json
import os
import re
import shutil
import signal
import struct

import named_problems
from checks import expect
from helpers.keys import (DAEMONS_ONLY, REGISTER_S, TOLD_S, Impostor, distrust, give_secret, invite, keys_of, lose_state,
                          member_of, register, start_stranger, wait_event, wait_level)
from patience import Patience
from shell import Failure, now_us, read_file, wait_for
from trial import scenario

HARMLESS = ("hello", "key", "file_values")
APPEND, RESULT, VOTE, SNAPSHOT, TIMEOUT_NOW = 1, 2, 3, 5, 6
HANDED_BACK = 2**64 - 1


def stored(node):
    found = b""
    for path in sorted(glob.glob(node.host.path("state", "**"), recursive=True)) + [node.host.path("secret")]:
        if os.path.isfile(path):
            with open(path, "rb") as file:
                found += file.read()
    return found


def answer_to(secret):
    """The key by which a member shows a new host that it is the cluster: sign_derive_pass()."""
    extracted = hmac.digest(b"raftmgr transport", secret.strip().encode(), "sha384")
    return hmac.digest(extracted, b"key of the answer, version 1\x01", "sha384")[:32]


def tell_secrets(primary, word):
    primary.rmctl("config", "set", "--postgresql", "archive_command", f"true {word}-archive")
    rule = f"local all {word[:2]} ldap ldapserver=localhost ldapbasedn=x ldapbindpasswd={word}-ldap"
    if primary.rmctl("hba", "add", rule, check=False).returncode != 0:  # a server without LDAP
        primary.rmctl("hba", "add", f"local all {word[:2]} radius radiusservers=127.0.0.1 radiussecrets={word}-ldap")
    invitation = json.loads(invite(primary, "--expires", "1h"))["secret"]
    return [f"{word}-archive".encode(), f"{word}-ldap".encode(), answer_to(invitation),
            answer_to(read_file(primary.host.path("secret")))]


def knows_none(witness, primary, secrets):
    wait_level(witness, primary)
    theirs, ours = stored(witness), stored(primary)
    for secret in secrets:
        if secret in theirs or secret not in ours:
            raise Failure(f"{secret} should be in the log of {primary.name}, and not in that of {witness.name}")


def unsuspected(cluster):
    for node in cluster.nodes:
        if node.host.count_in("witness.refused", "daemon.log") or node.host.count_in("witness.split", "daemon.log"):
            raise Failure(f"{node.name} suspects an honest witness: {node.status_text()}")


@scenario(quick=True, witnesses=0, fresh=True, bare=DAEMONS_ONLY)
def untrusted_invited(trial):
    """it joins by its invitation, learns no secret, shows the status, changes nothing, and stays untrusted"""
    cluster, primary = trial.cluster, trial.primary
    trial.fault(now_us())
    secrets = tell_secrets(primary, "before")
    expect(primary.rmctl("member", "invite", "--untrusted", check=False).stderr, "add --witness")
    witness = start_stranger(cluster, 8)
    register(witness, invite(primary, "--witness"))
    cluster.nodes.append(witness)
    knows_none(witness, primary, secrets + tell_secrets(primary, "after"))
    wait_for("a healthy status on the witness", lambda: witness.rmctl("status"), TOLD_S)
    for words in (["pause"], ["propose-switchover"], ["config", "set", "durability", "async"], ["config", "export"],
                  ["hba", "add", "local all all trust"], ["member", "remove", "n2"], ["member", "invite", "--once"]):
        expect(witness.rmctl(*words, check=False).stderr, "untrusted witness", "run this command on n1 or n2")
    expect(primary.rmctl("member", "set", witness.name, "untrusted", "no", check=False).stderr, "stays untrusted")
    witness.rmctl("member", "new-key")
    unsuspected(cluster)
    trial.no_failover()


@scenario(fresh=True, bare=DAEMONS_ONLY)
def untrusted_by_member_set(trial):
    """the leading witness becomes untrusted: its secret and the invitations end, and no way of joining brings trust back"""
    cluster, primary, witness = trial.cluster, trial.primary, trial.cluster.witnesses[0]
    trial.fault(now_us())
    wait_for("the witness to lead", lambda: cluster.leader() is witness, TOLD_S)
    invite(primary, "--expires", "1h")
    expect(primary.rmctl("member", "set", "n2", "untrusted", "yes", check=False).stderr, "only a witness")
    expect(distrust(cluster), "is yes (was no)", "only the secret in")
    expect(distrust(cluster), "is yes (was yes)")
    expect(keys_of(primary)["invitations"][0]["state"], "withdrawn")
    stranger = start_stranger(cluster, 8)
    give_secret(stranger, read_file(witness.host.path("secret")))
    expect(stranger.rmctl("witness", "register", check=False, timeout_s=REGISTER_S).stderr, "does not know this secret")
    cluster.place.remove(stranger.host)
    secrets = tell_secrets(primary, "after")
    knows_none(witness, primary, secrets)

    witness.stop_daemon()
    witness.host.run(["rm", "-r", *(witness.host.path("state", name) for name in ("raft", "member", "start"))])
    witness.start_daemon()
    cluster.wait_control(witness)
    witness.rmctl("witness", "register", "--force", timeout_s=REGISTER_S)
    knows_none(witness, primary, secrets)
    lose_state(witness)
    line = invite(primary, "--replace", witness.name)

    def admitted():
        """The leader keeps a node id for some seconds for the daemon that has joined with it."""
        done = register(witness, line, "--force", check=False)
        if done.returncode != 0:
            expect(done.stderr, "has joined a moment ago")
        return done.returncode == 0

    wait_for("the new daemon to be admitted", admitted, REGISTER_S)
    knows_none(witness, primary, secrets)
    unsuspected(cluster)
    trial.no_failover()


@scenario(fresh=True, bare=DAEMONS_ONLY)
def untrusted_hands_back(trial):
    """only the witness has the newest entries when the primary is lost: the standby gets them with their secrets"""
    cluster, primary, standby = trial.cluster, trial.primary, trial.standbys[0]
    cluster.config_set("durability", "strict")
    distrust(cluster)
    standby.stop_daemon(signal.SIGKILL)
    primary.rmctl("config", "set", "--postgresql", "archive_command", "true handed back")
    trial.fault(primary.host.kill())
    cluster.witnesses[0].stop_daemon()
    for node in cluster.others(primary):
        node.start_daemon()
    cluster.wait_primary(not_node=primary, deadline_s=REGISTER_S)
    wait_for("the parameter", lambda: "true handed back" in read_file(standby.host.path("data/raftmgr.shared-parameters.conf")),
             TOLD_S)
    trial.heal()
    unsuspected(cluster)


@scenario(root=True, fresh=True, bare=DAEMONS_ONLY)
def untrusted_sees_both(trial):
    """the leading standby is cut off from the primary, and may not replace it: it gives way, and commits go on"""
    cluster, standby = trial.cluster, trial.standbys[0]
    trial.primary.rmctl("member", "set", standby.name, "priority", "0")
    distrust(cluster)
    trial.fault(now_us())
    standby.host.cut([trial.primary.host])
    trial.writes_again(deadline_s=REGISTER_S)
    trial.heal()
    trial.no_failover()
    unsuspected(cluster)


def raft_message(kind, *words, more=b"", payload=b""):
    header = struct.pack(f"<{len(words)}Q", *words) + more
    return struct.pack("<2Q", kind, len(header)) + header + payload


def entries_message(callee, entry, commit=None):
    """The entry, behind the callee's log and in the next term."""
    raft = callee.status()["raft"]
    term, last = raft["term"], raft["commit_index"]
    return raft_message(APPEND, term + 1, last, term, commit or last + 1, 1, term + 1, 1 | len(entry) << 32, 0, payload=entry)


def last_parameter(witness):
    """The entry that has set archive_command, as the witness has it: the blanked command, and the encrypted copy."""
    log = stored(witness)
    begin = log.rindex(b"RME1", 0, log.index(b"archive_command\x13\x00***"))
    copy = log.index(b"RMC1", begin)
    return log[begin:copy], log[copy:copy + 8 + (struct.unpack_from("<I", log, copy + 4)[0] + 7) // 8 * 8]


def try_as_leader(hostile, callee, attempt):
    blanked, copy = last_parameter(hostile.node)
    forged = blanked.replace(b"*" * 19, b"true by the witness")
    term, own = callee.status()["raft"]["term"], hostile.member["raft_id"]
    members = struct.pack("<BQQ5sBx", 1, 1, own, b"[::a", 1)
    later = struct.pack("<4sIQ", b"RMS1", 99, 0)
    hostile.call(callee, "stream", sends=raft_message(VOTE, term + 1, own, 1 << 40, term, 1))
    for words, sends in (
            ("entries as the Raft leader", entries_message(callee, forged)),
            ("a forged or repeated entry", entries_message(callee, blanked + copy, HANDED_BACK)),
            ("a forged or repeated entry", entries_message(callee, forged, HANDED_BACK)),
            ("a snapshot", raft_message(SNAPSHOT, term + 1, 1 << 40, term, 1, len(members), payload=later,
                                        more=members + struct.pack("<2Q", len(later), 0))),
            ("an order to begin an election", raft_message(TIMEOUT_NOW, term + 1, 1, 1)),
            ("a Raft message of an unknown type", raft_message(77, 1, 1, 1))):
        attempt(callee, words, "stream", sends=sends)


def try_as_follower(hostile, callee, attempt):
    witness = hostile.node
    with open(os.path.join(os.path.dirname(__file__), "../../../src/core/log/commands.def"), encoding="ascii") as file:
        names = re.findall(r'^COMMAND\(.*?"(\w+)"', file.read(), re.M)
    for name in (name for name in names if name not in HARMLESS):
        attempt(callee, f"the command '{name}'", f"={name}")
    attempt(callee, "a report of data", "report", witness.number)
    attempt(callee, "a request for the lease", "lease", witness.number)
    attempt(callee, "in the name of another member", "grant", 1)
    expect(attempt(callee, "a request for files", "relay"), "refused")
    expect(attempt(callee, "a call as another member", "vouch", raft_id=99), "refused", "was not admitted")
    expect(attempt(callee, "what a new host gets", "password"), "refused")
    asks = {"request": "passwords", "raft_id": 1}
    if attempt(callee, "the passwords", "request", sends=json.dumps(asks).encode()).split() != ["welcome"]:
        raise Failure("the witness has got passwords")
    asks = {"request": "join", "asker": "1", "node_id": 9, "name": "w9", "kind": 1, "address": "[::a", "conninfo": "",
            "location": "", "priority": 0, "manual": False, "nosync": False, "apply_delay_ms": 0, "upstream_node_id": 0,
            "replication_user": "", "config_file": "", "system": "0", "force": True, "format_max": 5}
    expect(attempt(callee, "to admit a node", "request", sends=json.dumps(asks).encode()), "does not know this secret")


@scenario(root=True, fresh=True, bare=DAEMONS_ONLY,
          patient=Patience("no election may come between two of the forged messages",
                           raft_election_timeout="2s", failure_timeout="3s", lease_ttl="6s"))
def untrusted_hostile(trial):
    """it tries all that a trusted witness can do, as a follower and as the leader: each is refused, and status tells"""
    cluster, primary, standby, witness = trial.cluster, trial.primary, trial.standbys[0], trial.cluster.witnesses[0]

    def attempt(callee, words, *call, **more):
        said = hostile.call(callee, *call, **more)
        wait_event(callee, "witness.refused", words)
        expect(json.dumps(callee.status()["members"]), words, f"rmctl member remove {witness.name}")
        return said

    def agreed():
        return [(node.rmctl("config", "export").stdout, keys_of(node), node.status()["paused"]) for node in cluster.data_nodes]

    hostile = Impostor(cluster, witness)
    trial.fault(witness.stop_daemon())
    # The choice to trust it has changed the shared parameters, and a command must name their version.
    version = int(re.findall(r"command=parameter .*?version=(\d+)", primary.log_tail(2000))[-1])
    wait_for("a trusted witness to set archive_command",
             lambda: hostile.call(cluster.leader() or primary, "=parameter", version) and
             "by the witness" in primary.rmctl("config", "export").stdout, TOLD_S)
    witness.start_daemon()
    distrust(cluster)
    for value in ("true, but not again", "true"):
        primary.rmctl("config", "set", "--postgresql", "archive_command", value)
    wait_level(witness, primary)
    hostile = Impostor(cluster, witness)
    witness.stop_daemon()
    before = agreed()

    try_as_follower(hostile, standby, attempt)
    for callee in (primary, standby):
        try_as_leader(hostile, callee, attempt)
    hostile.call(primary, "depose", witness.number, start_no=member_of(cluster, primary)["start_no"])
    hostile.call(witness, "expel", 6)
    hostile.call(standby, "=hello", start_no=hostile.member["start_no"] + 1)
    wait_for("its HELLO", lambda: member_of(cluster, witness)["location"] == "by-the-witness", TOLD_S)
    if "/by-the-witness" in json.dumps(primary.status()) or agreed() != before:
        raise Failure(f"the witness has changed {before} to {agreed()}, or named a server")
    hostile.call(standby, "stream", sends=raft_message(RESULT, 1 << 31, 0, 0, 0) * 100)
    named_problems.follow(primary, "witness_misbehaves")
    if primary.status()["raft"]["term"] > 100000:
        raise Failure("the witness has used up terms")
    cluster.nodes.remove(witness)
    wait_for("a status without problems", lambda: "untrusted" not in primary.status_text(), TOLD_S)
    cluster.nodes.append(start_stranger(cluster, 8))
    register(cluster.nodes[-1], invite(primary, "--witness", "--untrusted"))
    trial.no_failover()


@scenario(durability=None, root=True, bare=DAEMONS_ONLY)
def untrusted_breaks_its_vote(stage, _note):
    """it denies that the primary has committed alone, and lets the standby win: the primary keeps these commits"""
    cluster = stage.new_cluster(rejoin="clone")
    cluster.untrusted = True
    cluster.found()
    primary, standby, witness = cluster.nodes
    witness.stop_daemon()
    witness.host.run(["cp", "-a", witness.host.path("state", "raft"), witness.host.path("earlier")])
    standby.host.kill()
    witness.start_daemon()
    wait_for("a commit without the standby", lambda: not primary.sql("CREATE TABLE IF NOT EXISTS alone AS SELECT 7") and
             [row["k"] for row in primary.status()["requirements"]] == [0], REGISTER_S)
    primary.host.link(False)
    witness.host.kill()
    shutil.rmtree(witness.host.path("state", "raft"))
    os.rename(witness.host.path("earlier"), witness.host.path("state", "raft"))
    for node in (standby, witness):
        node.boot()
    cluster.wait_primary(not_node=primary, deadline_s=REGISTER_S)

    primary.host.link(True)
    wait_event(primary, "a member has broken its vote")
    for _ in range(2):
        primary.host.kill()
        primary.boot()
        named_problems.wait(primary, "standby_keeps_data")
        wait_for("the commit to be readable", lambda: primary.value("SELECT * FROM alone") == "7", TOLD_S)
    wait_event(primary, "witness.split")
    named_problems.wait(standby, "witness_misbehaves")
    expect(standby.status_text(), f"rmctl member remove {witness.name}", "rmctl node reinit n1")
    standby.rmctl("node", "reinit", primary.name, timeout_s=2 * REGISTER_S)
    cluster.wait_settled()
    named_problems.wait_gone(standby, "witness_misbehaves")
