"""What still admits a node after its removal, or after a new secret."""

from checks import expect
from helpers.keys import DAEMONS_ONLY, TOLD_S, init_joining, invite, keys_of, register, wait_in_force
from shell import Failure, now_us, wait_for
from trial import scenario


@scenario(fresh=True, root=True, data=3, bare=DAEMONS_ONLY)
def open_invitations(trial):
    """a removal ends the invitation by which the node has joined, and names the others; a new secret ends those"""
    cluster, primary, witness = trial.cluster, trial.primary, trial.cluster.witnesses[0]
    wait_in_force(cluster)
    trial.fault(now_us())
    line = invite(primary, "--expires", "1h")
    number = keys_of(primary)["invitations"][-1]["id"]
    said = primary.rmctl("member", "remove", witness.name, timeout_s=2 * TOLD_S).stderr
    wait_for("the witness to learn of its removal", lambda: "register --force" in witness.status_text(), TOLD_S)
    status = witness.status_text()
    rotated = primary.rmctl("secret", "rotate").stderr
    expect(register(witness, line, "--force", check=False).stderr, "the invitation was withdrawn")
    expect(rotated, "1 open invitation is withdrawn")
    expect(said, f"rmctl member withdraw {number}", "rmctl secret rotate")
    expect(status, "rmctl witness register --force --join")
    if "PostgreSQL is stopped" in status:
        raise Failure(f"a witness has no PostgreSQL: {status}")
    witness.number = 9
    witness.stop_daemon()
    witness.configure()
    witness.host.run(["find", "state", "-mindepth", "1", "-delete"])
    witness.start_daemon()
    cluster.wait_control(witness)
    register(witness, invite(primary, "--witness", "--trusted"))
    late = cluster.stranger(5, "w5", "witness")
    late.configure(join=[primary])
    late.rmctl("secret", "create")
    late.start_daemon()
    cluster.wait_control(late)
    line = invite(primary, "--witness", "--trusted")
    register(late, line)
    numbers = [member["node_id"] for member in keys_of(primary)["members"]]
    if numbers != sorted(numbers):
        raise Failure(f"member keys lists {numbers}")
    expect(init_joining(late, invite(primary, "--replace", late.name), "--witness").stderr, "rmctl witness register --force")
    primary.rmctl("member", "remove", late.name, timeout_s=2 * TOLD_S)
    expect(register(late, line, "--force", check=False).stderr, "the invitation was withdrawn")
    if [one["state"] for one in keys_of(primary)["invitations"]].count("open") != 1:
        raise Failure(f"the invitation of the other witness should stay open, and no other: {keys_of(primary)}")
    cluster.place.remove(late.host)
