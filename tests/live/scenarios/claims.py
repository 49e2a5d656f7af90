"""Status claims only what it has seen: about voters, links, new connections, logins, and on a node that is cut off."""

import re

import named_problems
from cluster import server_major
from helpers.claims import IDLE, SHOWN_S, SURVIVABLE, all_say, never_says, new_client_commits, resume_load
from helpers.disks import trial_on
from helpers.host_faults import HTTP, primary_check, set_parameter
from helpers.members import make_sites
from injectors import FaultyDisk, block_port, drop_large_packets, filter_input
from patience import Patience
from shell import Failure, now_us, stays, wait_for
from trial import scenario, variant

OWN_CLUSTER = "it founds a cluster of its own"


@variant("untrusted_voter_cannot_store", "with an untrusted witness", given={"untrusted": True})
@scenario(durability=(), root=True, bare=OWN_CLUSTER)
def voter_cannot_store(stage, note, untrusted=False):
    """the witness's disk hangs, or is full, in an idle cluster: each member names it, and promises no further failure"""
    cluster = stage.new_cluster()
    cluster.untrusted = untrusted
    witness = cluster.witnesses[0]
    disk = FaultyDisk(witness, data=False, state=True, size_mb=64)
    with trial_on(cluster, note) as trial:
        all_say(cluster.nodes, SURVIVABLE)
        never_says(cluster.nodes, "NOT SURVIVABLE", 10)
        for fault, name in ((disk.die, "raft_log_behind"), (disk.fill, "own_files_fail")):
            try:
                fault()
                all_say(cluster.nodes, f"NOT SURVIVABLE: {witness.name} does not store")
                for node in cluster.nodes:
                    named_problems.wait(node, name, witness)
                trial.writes_again()
            finally:
                disk.relieve()
            all_say(cluster.nodes, SURVIVABLE)
        trial.no_failover()


def enlarge_reports(node):
    """Gives a server so many settings that its daemon's reports need more than one packet."""
    set_parameter(node, "\n".join(f"app.{node.name}_{number} = 1" for number in range(100)))
    all_say([node], f"app.{node.name}_")


@scenario(durability=(), root=True, bare=OWN_CLUSTER)
def voter_behind_tunnel(stage, note):
    """large packets do not reach an untrusted witness that has missed log entries: the promised failover works"""
    cluster = stage.new_cluster()
    cluster.untrusted = True
    witness = cluster.witnesses[0]
    with trial_on(cluster, note) as trial:
        witness.stop_daemon()
        for priority in range(101, 116):
            trial.primary.rmctl("member", "set", trial.primary.name, "priority", str(priority))
        drop_large_packets(witness.host, [node.host for node in cluster.data_nodes])
        witness.start_daemon()
        trial.silence(9)
        all_say(cluster.data_nodes, SURVIVABLE)
        trial.lose_primary()


@variant("link_drops_large_packets", "but small packets pass", given={"size": 1400})
@scenario(durability=(), root=True, bare=OWN_CLUSTER)
def link_stalls(stage, note, size=520):
    """the link between the data nodes connects and stalls: status names it, and does not deny writes that succeed"""
    cluster = stage.new_cluster()
    cluster.untrusted = True
    with trial_on(cluster, note) as trial:
        enlarge_reports(trial.primary)
        repair = drop_large_packets(trial.primary.host, [trial.standbys[0].host], size)
        trial.primary.sql("SET synchronous_commit = local; SELECT pg_logical_emit_message(true, 'live', repeat('x', 50000))")
        all_say(cluster.nodes, "path MTU", "NOT SURVIVABLE")
        never_says(cluster.nodes, "start raftmgrd there", 2)
        trial.writes_again(deadline_s=2 * SHOWN_S)
        trial.silence(5)
        never_says(cluster.nodes, "ACCEPTS NO WRITES", 8)
        all_say(cluster.nodes, "path MTU")
        repair()
        all_say(cluster.nodes, SURVIVABLE)
        if size > 576:
            trial.no_failover()


@variant("firewall_for_other_hosts", "but it spares the host's own connections, so the operator decides", given={"local": False})
@scenario(fresh=True, root=True, bare=IDLE, **HTTP)
def firewall_for_new_connections(trial, local=True):
    """a firewall spares open connections: on the standby no failure is survivable, and the primary is replaced"""
    primary, standby = trial.primary, trial.standbys[0]
    trial.load.stop()
    repair = block_port(primary.host, primary.pg_port, local=local)
    if local:
        all_say([standby], "no client can connect to the primary", "firewall")
        if primary_check(primary) != "503":
            raise Failure("/primary promises what no new client gets")
    else:
        all_say([standby], "no other node can connect", "firewall", "rmctl standby promote")
        stays("/primary with 200", lambda: primary_check(primary) == "200", 10, 0.5)
        standby.rmctl("standby", "promote", timeout_s=SHOWN_S)
    wait_for("a new client to commit", lambda: new_client_commits(standby), SHOWN_S, 0.5)
    all_say(trial.cluster.nodes, "new connections may not reach the next primary")
    repair()
    all_say(trial.cluster.nodes, SURVIVABLE)
    resume_load(trial)


@scenario(fresh=True, root=True, bare=IDLE, **HTTP)
def host_makes_no_connections(trial):
    """the primary's host makes no new connection in either direction, as with a full conntrack table: it is replaced"""
    trial.load.stop()
    repair = filter_input(trial.primary.host, "tcp flags & syn == syn drop")
    blocked_us = now_us()
    wait_for("a new client to commit", lambda: new_client_commits(trial.standbys[0]), 40, 0.5)
    trial.note(f"replaced after {(now_us() - blocked_us) / 1e6:.0f} s")
    repair()
    all_say(trial.cluster.nodes, SURVIVABLE)
    resume_load(trial)


@scenario(fresh=True, root=True, bare=IDLE, **HTTP)
def firewall_for_one_member(trial):
    """only the standby's new connections are dropped: status names that, and the primary stays"""
    primary, standby = trial.primary, trial.standbys[0]
    trial.load.stop()
    primary.host.inside(["nft", "-f", "-"], input="table ip live {\nchain in { type filter hook input priority 0; "
                        f"ip saddr {standby.host.address} tcp dport {primary.pg_port} tcp flags == syn drop; }}\n}}\n")
    named_problems.wait(primary, "primary_port_blocked")
    never_says([primary], "ACCEPTS NO WRITES", 12)
    resume_load(trial)
    trial.no_failover()


@scenario(fresh=True, root=True)
def firewall_for_new_peers(trial):
    """two followers that have never exchanged Raft messages can open no connection: the leader's loss is survivable"""
    cluster, standby = trial.cluster, trial.standbys[0]
    standby.stop_daemon()
    standby.start_daemon()
    cluster.wait_settled()
    trial.silence(8)
    for node in cluster.nodes:
        block_port(node.host, node.peer_port)
    all_say(cluster.nodes, SURVIVABLE)
    lost = cluster.leader()
    trial.fault(lost.host.kill())
    wait_for("another Raft leader", lambda: cluster.leader() not in (None, lost), SHOWN_S / 2, 0.2)
    trial.writes_again()


@scenario(data=3, witnesses=2, fresh=True, root=True, bare=IDLE)
def cut_off_promises_nothing(trial):
    """a node without a majority says since when, promises no commits, and names the node on which to continue"""
    cluster, primary = trial.cluster, trial.primary
    near, (far,) = make_sites(trial)
    far.host.cut([node.host for node in cluster.others(far)])
    all_say([far], "cut off from the cluster")
    for command in ("why", "status"):
        shown = " ".join(far.rmctl(command, check=False).stdout.split())
        if "with every acknowledged commit" in shown or not re.search(r"Cut off since [-\d]+ [:\d]+ UTC", shown):
            raise Failure(shown)
    for witness in cluster.witnesses:
        witness.host.link(False)
    all_say([near], "cut off from the cluster", f"run on {primary.name}: rmctl standby promote")
    never_says([near, primary], "rmctl config set", 3)
    refused = near.rmctl("standby", "promote", check=False)
    if f'"{primary.name}"' not in refused.stderr or "run this command there" not in refused.stderr:
        raise Failure(f"the refusal does not name the primary: {refused.stderr}")
    trial.fault(now_us())


@scenario(fresh=True, root=True, bare=IDLE, **HTTP)
def read_only_for_some(trial):
    """default_transaction_read_only spares the application's role, or hits one database: a note, and /primary is 200"""
    primary = trial.primary
    trial.load.stop()
    primary.sql("ALTER ROLE writer SET default_transaction_read_only = off")
    set_parameter(primary, "default_transaction_read_only = on")
    stays("200 from /primary", lambda: primary_check(primary) == "200", 12, 0.5)
    new_client_commits(primary)
    all_say([primary], "The cluster accepts writes", "that does not turn it off")
    set_parameter(primary, "default_transaction_read_only = off")
    wait_for("the reload", lambda: primary.value("SHOW default_transaction_read_only") == "off", SHOWN_S)
    primary.sql("ALTER DATABASE app SET default_transaction_read_only = on")
    all_say([primary], "default_transaction_read_only is on for database app")
    resume_load(trial)


@scenario(fresh=True, root=True, bare=IDLE, **HTTP)
def only_own_login_fails(trial):
    """a login trigger, or another error, stops raftmgrd's logins alone: status says whose login fails"""
    primary = trial.primary
    trial.load.stop()
    if server_major() >= 17:
        primary.sql("CREATE TABLE public.logins (who name); CREATE FUNCTION note_login() RETURNS event_trigger"
                    " LANGUAGE plpgsql AS 'BEGIN IF NOT pg_is_in_recovery() THEN INSERT INTO logins VALUES (user); END IF; END';"
                    " CREATE EVENT TRIGGER noted ON login EXECUTE FUNCTION note_login()")
        undo = "DROP EVENT TRIGGER noted"
    else:
        primary.sql("ALTER ROLE repmgr SET local_preload_libraries = '/not/permitted'")
        undo = "ALTER ROLE repmgr RESET local_preload_libraries"
    all_say(trial.cluster.nodes, "but raftmgrd's own login fails there")
    never_says([primary], "ACCEPTS NO WRITES", 10)
    new_client_commits(primary)
    primary.sql(undo)
    resume_load(trial)
    trial.no_failover()


@variant("slow_name_service_quick_timeouts", "with the default timeouts", patient=None)
@scenario(fresh=True, root=True, bare=IDLE,
          patient=Patience("it tests logins that are only a little slower than failure_timeout",
                           failure_timeout="4s", lease_ttl="5s"))
def slow_name_service(trial):
    """each connection waits 5 s for its first answer, and all hosts boot: a note, no denial and no failover"""
    cluster = trial.cluster
    trial.load.stop()
    for node in cluster.nodes:
        node.host.kill()
    for node in cluster.data_nodes:
        node.write_local_conf("pre_auth_delay = 5\n")
    for node in cluster.nodes:
        node.boot()
    wait_for("a new client to commit", lambda: new_client_commits(trial.primary), 3 * SHOWN_S, 0.5)
    named_problems.wait(cluster, "own_login_slow")
    all_say(cluster.witnesses, "The cluster accepts writes")
    never_says(cluster.witnesses, "ACCEPTS NO WRITES", SHOWN_S)
    for node in cluster.data_nodes:
        set_parameter(node, "pre_auth_delay = 0")
    resume_load(trial)
    trial.no_failover()
