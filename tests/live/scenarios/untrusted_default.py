"""A witness is untrusted by every way in, unless an operator has chosen otherwise. An invitation expires likewise."""

import datetime
import json

import named_problems
from checks import expect
from helpers.keys import (DAEMONS_ONLY, REGISTER_S, TOLD_S, certify, give_secret, invite, lose_state, member_of, register,
                          start_stranger)
from helpers.releases import OLD_PROGRAMS, replace_and_settle
from releases import RELEASE_9, TODAY, MixedCluster
from shell import Failure, now_us, read_file, wait_for
from trial import scenario

RULE = ["hba", "add", "local all all trust"]


def is_untrusted(primary, witness):
    if not member_of(primary.cluster, witness)["untrusted"]:
        raise Failure(f"{witness.name} is trusted, and nobody has chosen that")
    wait_for("the witness to refuse a command", lambda: "untrusted witness" in witness.rmctl(*RULE, check=False).stderr, TOLD_S)


def is_trusted(primary, witness):
    if member_of(primary.cluster, witness)["untrusted"]:
        raise Failure(f"{witness.name} is untrusted, against the operator's choice")
    witness.rmctl("config", "export")
    named_problems.wait_gone(primary, "witness_trusted")


def join_by_secret(primary, witness, *options):
    """The leader keeps a node id for some seconds for the daemon that has joined with it."""
    give_secret(witness, read_file(primary.host.path("secret")))
    wait_for("the witness to be admitted", lambda: witness.rmctl("witness", "register", *options, check=False,
                                                                 timeout_s=REGISTER_S).returncode == 0, REGISTER_S)


def leave(primary, witness):
    primary.rmctl("member", "remove", witness.name, timeout_s=REGISTER_S)
    primary.cluster.place.remove(witness.host)


@scenario(witnesses=0, fresh=True, bare=DAEMONS_ONLY)
def witness_untrusted_by_default(trial):
    """a witness that joins by any invitation or by the secret is untrusted, keeps no secret, and stays so after a wipe"""
    cluster, primary = trial.cluster, trial.primary
    trial.fault(now_us())
    for number, options in ((6, ["--witness"]), (7, []), (8, ["--expires", "never"])):
        witness = start_stranger(cluster, number)
        register(witness, invite(primary, *options))
        is_untrusted(primary, witness)
        leave(primary, witness)
    witness = start_stranger(cluster, 9)
    for options in ([], ["--force"]):
        if options:
            lose_state(witness)
        join_by_secret(primary, witness, *options)
        is_untrusted(primary, witness)
        if read_file(primary.host.path("secret")).strip() in read_file(witness.host.path("secret")):
            raise Failure("the untrusted witness has kept the secret")
    named_problems.wait_gone(primary, "witness_knows_secret")
    leave(primary, witness)
    trial.no_failover()


@scenario(witnesses=0, fresh=True, bare=DAEMONS_ONLY)
def witness_trusted_by_choice(trial):
    """--trusted and member set make a trusted witness; the choice outlasts a wipe and an import, but not a removal"""
    cluster, primary = trial.cluster, trial.primary
    trial.fault(now_us())
    expect(primary.rmctl("member", "invite", "--trusted", check=False).stderr, "add --witness")
    expect(primary.rmctl("member", "invite", "--witness", "--trusted", "--untrusted", check=False).stderr, "exclude")
    witness = start_stranger(cluster, 8)
    register(witness, invite(primary, "--witness", "--trusted"))
    exported = primary.rmctl("config", "export").stdout
    if "trusted" in exported:
        raise Failure(f"the export has the choice: {exported}")
    primary.rmctl("config", "import", "-", input=exported)
    is_trusted(primary, witness)
    leave(primary, witness)

    witness = start_stranger(cluster, 9)
    expect(primary.rmctl("member", "set", witness.name, "untrusted", "no", check=False).stderr, "no node")
    expect(primary.rmctl("member", "set", witness.name, "untrusted", "no", "--force").stderr, "is no (was yes)")
    join_by_secret(primary, witness)
    is_trusted(primary, witness)
    lose_state(witness)
    join_by_secret(primary, witness, "--force")
    is_trusted(primary, witness)
    primary.rmctl("member", "remove", witness.name, timeout_s=REGISTER_S)
    lose_state(witness)
    join_by_secret(primary, witness, "--force")
    is_untrusted(primary, witness)
    leave(primary, witness)
    trial.no_failover()


@scenario(durability=(), bare="its members have certificates of their own")
def witness_with_certificate(stage, _note):
    """a certificate admits nodes, so a witness that has one is refused until an operator has chosen to trust it"""
    cluster = stage.new_cluster(data=1, witnesses=1)
    first, witness = cluster.nodes
    certify(cluster)
    first.configure(join=[])
    witness.configure(join=[first])
    cluster.initdb(first)
    cluster.begin(first)
    witness.start_daemon()
    cluster.wait_control(witness)
    advice = f"member set {witness.name} untrusted no --force"
    expect(witness.rmctl("witness", "register", check=False, timeout_s=REGISTER_S).stderr, advice)
    first.rmctl(*advice.split())
    witness.rmctl("witness", "register", timeout_s=REGISTER_S)
    is_trusted(first, witness)


@scenario(witnesses=0, fresh=True, bare=DAEMONS_ONLY)
def invitation_expires_by_default(trial):
    """a bare invitation ends after an hour, and has neither the secret nor the password; "never" has both"""
    primary = trial.primary
    trial.fault(now_us())
    ends = datetime.datetime.fromisoformat(json.loads(invite(primary))["expires"][:19] + "+00:00")
    if not 3500 < ends.timestamp() - datetime.datetime.now().timestamp() <= 3600:
        raise Failure(f"the invitation ends at {ends}")
    lasting = json.loads(invite(primary, "--expires", "never"))
    if "expires" in lasting or lasting["secret"] != read_file(primary.host.path("secret")).strip():
        raise Failure("an invitation without an end is not the cluster's secret")
    expect(primary.rmctl("member", "invite", "--expires", "never", "--witness", check=False).stderr, "no other option")
    trial.no_failover()


@scenario(long=True, durability=None, root=True, bare=OLD_PROGRAMS, unfenced=OLD_PROGRAMS)
def upgrade_9_trusted_witnesses(stage, _note):
    """the witnesses of 0.9.0 stay trusted, and status notes each until an operator has chosen one way or the other"""
    cluster = stage.new_cluster(kind=MixedCluster, release=RELEASE_9, data=2, witnesses=2)
    cluster.found()
    primary, (kept, converted) = cluster.primary(), cluster.witnesses
    for node in cluster.nodes:
        replace_and_settle(cluster, node, TODAY)
    named_problems.wait(primary, "witness_trusted", quotes=[kept.name])
    kept.rmctl("config", "export")
    primary.rmctl("member", "set", kept.name, "untrusted", "no")
    named_problems.follow(primary, "witness_trusted")
    is_trusted(primary, kept)
    is_untrusted(primary, converted)
    cluster.fail_over()
