"""States that a command or the daemon has to end: a lost cluster, hidden WAL, hidden writes, odd places for a clone."""

import glob
import os
import re
import signal

from checks import hold, refused
from helpers.clones import COPY_S, links, old_data, restart_with
from helpers.logs import daemon_log
from shell import now_us, wait_for
from trial import scenario


@scenario(data=3, witnesses=2, root=True, fresh=True, bare="its members change their addresses")
def cluster_lost(trial):
    """two nodes were removed unawares, one before it had a log, and reach no member: register --force brings both back"""
    cluster, primary = trial.cluster, trial.primary
    standby, witness = trial.standbys[1], cluster.witnesses[1]
    rest = cluster.others(standby, witness)
    for node in (standby, witness):
        trial.fault(node.host.kill())
        primary.rmctl("member", "remove", node.name, timeout_s=70)
    for node in rest:
        node.peer_port += 100
        restart_with(node)
        cluster.wait_settled(nodes=rest)
    witness.host.run(["sh", "-c", "rm state/raft/*; sed -i 's/^begun 1/begun 0/; /crc32c/d' state/member"])
    for node in (standby, witness):
        node.boot()
        cluster.wait_control(node)
    refused(standby, ["standby", "register", "--force", "--timeout=8"], "give --join an invitation")
    hold("the log stays while no member admits the node", not glob.glob(standby.host.path("state", "left-*")))
    for node, role in ((standby, "standby"), (witness, "witness")):
        invitation = cluster.primary().rmctl("member", "invite", "--expires", "1h").stdout
        node.rmctl(role, "register", "--force", "--join", input=invitation, timeout_s=COPY_S)
        # The standby also calls the inviter as a peer. If that call is answered before the request to join, the standby
        # learns that it was removed, and a node that knows this deletes its log.
        told = node is standby and " node.removed " in daemon_log(node)
        hold("the old log is kept, unless a member has told the node of its removal",
             told or glob.glob(node.host.path("state", "left-*", "raft")))

    witness.stop_daemon()
    witness.rmctl("node", "forget")
    hold("the state is set aside", not os.path.exists(witness.host.path("state", "member")))
    witness.configure(join=rest)
    witness.boot()
    cluster.wait_control(witness)
    invitation = cluster.primary().rmctl("member", "invite", "--replace", witness.name).stdout
    wait_for("its admission", lambda: witness.rmctl(
        "witness", "register", "--force", "--join", input=invitation, check=False, timeout_s=COPY_S).returncode == 0, COPY_S, 2)


@scenario(data=3, witnesses=2, root=True, fresh=True, bare="it cuts a standby off from the WAL")
def promote_sees_unreplayed(trial):
    """standby promote is refused while a delayed standby has more WAL, although its server does not know that"""
    cluster, primary = trial.cluster, trial.primary
    behind, delayed = trial.standbys
    trial.check_records()
    primary.rmctl("member", "set", delayed.name, "recovery_min_apply_delay", "1h")
    wait_for("the delay", lambda: delayed.value("SHOW recovery_min_apply_delay") == "1h", 30)
    primary.sql("CREATE TABLE later ()", timeout_s=30)
    behind.host.cut([primary.host])
    primary.pass_wal(32)
    end = primary.value("SELECT pg_current_wal_flush_lsn()")
    wait_for("the WAL on the delayed standby", lambda: delayed.value(f"SELECT pg_last_wal_receive_lsn() >= '{end}'") == "t", 30)
    for node in (primary, *cluster.witnesses):
        node.host.kill()
    server = delayed.postmaster()
    delayed.pg_ctl("-m", "fast", "stop", check=False)
    wait_for("its next start", lambda: delayed.postmaster() not in (None, server) and delayed.in_recovery(), 30)

    def answer():
        said = behind.rmctl("standby", "promote", "--dry-run", check=False).stderr
        return said if "--confirm" in said or "has more data" in said else None
    said = wait_for("a final answer", answer, COPY_S, 1)
    hold(f"the better node is named: {said}", "has more data" in said and delayed.name in said)
    wait_for("a code on that node", lambda: "--confirm" in delayed.rmctl(
        "standby", "promote", "--dry-run", check=False).stderr, 30, 1)
    trial.heal()
    wait_for("the end of the delay", lambda: behind.rmctl(
        "member", "set", delayed.name, "recovery_min_apply_delay", "0", check=False).returncode == 0, COPY_S, 1)
    trial.begin_load()
    trial.fault(now_us())


@scenario(data=3, root=True, fresh=True, bare="a server is run by hand", unfenced="the module would keep that server silent")
def hidden_writes(trial):
    """while its daemon is down, a standby writes as a primary on the cluster's timeline, and is made a standby again"""
    cluster, node = trial.cluster, trial.standbys[1]
    mark = os.path.join(node.data, "standby.signal")
    trial.fault(node.stop_daemon(signal.SIGKILL))
    for pid in node.guard_pids():
        os.kill(pid, signal.SIGKILL)
    node.pg_ctl("-m", "fast", "stop")
    os.unlink(mark)
    cluster.start_plain(node)
    node.sql("SET synchronous_commit = local; CREATE TABLE by_hand AS SELECT 1")
    node.pg_ctl("-m", "fast", "stop")
    node.host.run(["touch", mark])
    trial.primary.pass_wal(32)
    cluster.start_plain(node)
    node.start_daemon()
    command = f"rmctl node reinit {node.name}"
    wait_for(f"status to name {command}", lambda: command in trial.primary.status_text(), 40, 0.5)
    # No trace shows which side of the fork was written by hand, so the rebuild needs a code.
    code = re.search(r"--confirm=\w+", trial.primary.rmctl("node", "reinit", node.name, check=False).stderr)
    hold("the rebuild asks for a code", code)
    trial.primary.rmctl("node", "reinit", node.name, code[0], timeout_s=COPY_S)
    hold("its own rows are gone", node.value("SELECT count(*) FROM pg_class WHERE relname = 'by_hand'") == "0")


@scenario(root=True, fresh=True, bare="its tablespace lies inside of the data directory")
def reinit_odd_places(trial):
    """a tablespace inside the data directory is refused before anything is deleted; a slot that was dropped is made again"""
    cluster, primary, node = trial.cluster, trial.primary, trial.standbys[0]
    trial.fault(node.host.kill())
    space = primary.host.mkdir("data/space", 0o700)
    primary.sql(f"CREATE TABLESPACE inside LOCATION '{space}'", timeout_s=30)
    primary.sql("CREATE TABLE inside TABLESPACE inside AS SELECT generate_series(1, 1000)")
    said = cluster.clone(node, primary, "--force", "-c", "-T", f"{space}={node.data}/space", check=False).stderr
    hold(f"the clone is refused, and names the way: {said}", "set tablespace_mapping" in said and not old_data(node))
    cluster.clone(node, primary, "--force", "-c", "-T", f"{space}={node.host.path('space')}")
    node.boot()
    cluster.wait_settled()
    receiver = int(node.value("SELECT pid FROM pg_stat_wal_receiver"))
    os.kill(receiver, signal.SIGSTOP)
    primary.sql("SELECT pg_terminate_backend(active_pid), pg_sleep(1), pg_drop_replication_slot(slot_name)"
                f" FROM pg_replication_slots WHERE slot_name = 'repmgr_slot_{node.number}'")
    os.kill(receiver, signal.SIGCONT)
    primary.rmctl("node", "reinit", node.name, "--force", "--discard-old-data", timeout_s=COPY_S)
    hold("the copy has the rows", node.value("SELECT count(*) FROM inside") == "1000")
    hold(f"the tablespace stays where the option put it: {links(node)}", links(node) == [node.host.path("space")])
