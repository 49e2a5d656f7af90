"""The address that moves with the primary. Its clients use the manual's connection string for it."""

import signal

import named_problems
from acks import lost_rows
from helpers.poolers import SWITCHOVER_S
from helpers.routes import MOVE_S, VIRTUAL, follow, only_on, prepare, reload_with, says, set_listen_everywhere, start_holder
from shell import Failure, now_us, stays, wait_for
from trial import scenario

CAPABILITIES = "0000000000003000"   # CAP_NET_ADMIN and CAP_NET_RAW


@scenario(root=True, fresh=True)
def address_moves(trial):
    """the addresses follow a switchover, a frozen host and a lost daemon; a planned restart of the daemon keeps them"""
    cluster = trial.cluster
    _, applications = prepare(trial)
    trial.fault(now_us())
    trial.primary.rmctl("propose-switchover", "--to", trial.standbys[0].name, timeout_s=SWITCHOVER_S)
    follow(trial, applications, "switchover")
    cluster.wait_settled()

    trial.primary.stop_daemon()
    stays("the addresses", lambda: only_on(cluster, trial.primary), 4, 0.2)
    trial.primary.start_daemon()
    stays("the addresses", lambda: only_on(cluster, trial.primary), 3, 0.1)
    cluster.wait_settled()

    frozen = trial.primary
    trial.fault(frozen.host.freeze())
    trial.failover()
    follow(trial, applications, "frozen")
    trial.thawed_us = frozen.host.thaw()
    stays("the addresses", lambda: only_on(cluster, trial.primary), 2, 0.05)
    cluster.wait_settled()

    trial.fault(trial.primary.stop_daemon(signal.SIGKILL))
    trial.failover()
    follow(trial, applications, "daemon killed")
    trial.heal()
    cluster.wait_settled()
    for application in applications:
        application.stop()
        if lost := lost_rows(cluster, application):
            raise Failure(f"acknowledged rows of {application.name} are lost: {lost}")


@scenario(root=True, fresh=True)
def address_hindered(trial):
    """status names what would keep a standby from the address; a pause keeps it, and the kernel ends it"""
    cluster, primary, standby = trial.cluster, trial.primary, trial.standbys[0]
    cannot = "cannot have the virtual address:"
    reload_with(standby, VIRTUAL)
    says(standby, f"{cannot} raftmgr-address does not answer", primary)
    holder = start_holder(standby)
    says(standby, f"{cannot} PostgreSQL does not listen at {VIRTUAL}")
    named_problems.wait(primary, "virtual_address_missing", standby, quotes=[primary.name, VIRTUAL])
    with open(f"/proc/{holder.pid}/status", encoding="ascii") as file:
        facts = dict(line.split()[:2] for line in file if len(line.split()) > 1)
    if facts["Uid:"] == "0" or facts["CapPrm:"] != CAPABILITIES:
        raise Failure(f"raftmgr-address has too many rights: {facts}")
    named_problems.follow(primary, "virtual_address_fails", standby, first=lambda: set_listen_everywhere(standby))
    reload_with(standby, "192.0.2.1")
    says(standby, f"{cannot} 192.0.2.1 is in no network of this host")
    reload_with(standby, standby.host.address)
    says(standby, f"{cannot} {standby.host.address} is an address of this host itself")
    reload_with(standby, None)
    wait_for("the problem to end", lambda: cannot not in standby.status_text(), MOVE_S, 0.3)
    holder.terminate()
    holder.wait(MOVE_S)

    holders, applications = prepare(trial)
    wait_for("status to have no problem", lambda: "virtual address" not in primary.status_text(), MOVE_S, 0.3)
    primary.rmctl("pause")
    primary.stop_daemon(signal.SIGKILL)
    stays("the addresses", lambda: only_on(cluster, primary), 7, 0.3)
    holders[primary].kill()
    wait_for("the kernel to remove the addresses", lambda: only_on(cluster, None), 8, 0.2)
    primary.start_daemon()
    start_holder(primary)
    cluster.wait_control(primary)
    wait_for("the addresses", lambda: only_on(cluster, primary), MOVE_S, 0.1)
    primary.rmctl("unpause")
    trial.fault(now_us())
    follow(trial, applications, "unpause")
    for application in applications:
        application.stop()


@scenario(root=True, fresh=True)
def address_port_closed(trial):
    """the fence module closes the port of a primary without a lease, and raftmgr-address does not blame listen_addresses"""
    _, applications = prepare(trial)
    old = trial.primary
    blamed = old.host.count_in("does not listen", "address.log")
    trial.fault(old.stop_daemon(signal.SIGKILL))
    wait_for("the port to close", lambda: old.host.run(["ss", "-Hltn", f"sport = {old.pg_port}"]).stdout == "", 40, 0.3)
    stays("no advice", lambda: old.host.count_in("does not listen", "address.log") == blamed, 8, 0.5)
    trial.failover()
    for application in applications:
        application.stop()
