"""Members whose daemons are reached at another address after a restart."""

from shell import Failure, now_us, wait_for
from trial import scenario


def takes_part(node):
    return ((node.status() or {}).get("node") or {}).get("hello_applied")


@scenario(fresh=True)
def address_changed(trial):
    """each member restarts with another peer_advertise: the others find it, and nobody is admitted anew"""
    cluster = trial.cluster
    trial.fault(now_us())
    for node in [*cluster.witnesses, *trial.standbys, trial.primary]:
        node.stop_daemon()
        node.peer_port += 100
        node.configure(join=cluster.others(node))
        node.start_daemon()
        wait_for(f"{node.name} to take part again", lambda: takes_part(node), 30)
        cluster.wait_settled(30)
    trial.no_failover()


@scenario(fresh=True, root=True)
def address_set(trial):
    """a running witness gets another address: rmctl member set tells the others, but replaces no address that works"""
    witness, primary = trial.cluster.witnesses[0], trial.primary
    old, new = witness.host.address, witness.host.address.rsplit(".", 1)[0] + ".200"
    order = ("member", "set", witness.name, "address", f"{new}:{witness.peer_port}")

    def is_reached():
        return takes_part(witness) and all(member["reachable"] for member in witness.status()["members"])
    trial.fault(witness.stop_daemon())
    witness.configure(peer_listen=f"0.0.0.0:{witness.peer_port}")
    witness.start_daemon()
    wait_for("the witness to be reached", is_reached, 30, 0.1)
    if primary.rmctl("member", "set", primary.name, *order[3:], check=False).returncode == 0:
        raise Failure("an address that works was replaced")
    witness.host.inside(["ip", "addr", "del", f"{old}/24", "dev", "eth0"])
    witness.host.inside(["ip", "addr", "add", f"{new}/24", "dev", "eth0"])
    wait_for("the others to call in vain", lambda: not is_reached(), 30, 0.1)
    wait_for("the new address to be accepted", lambda: primary.rmctl(*order), 30, 0.5)
    wait_for("the witness to be reached again", is_reached, 30, 0.1)
    trial.no_failover()
