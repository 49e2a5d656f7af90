"""Harmless situations that look like the trigger of an automatic action. docs/internals/interventions.md lists the pairs."""

import contextlib
import os
import re

from checks import expect, hold
from disturbances import Bystander, Disk, client_session
from helpers.claims import all_say, await_row, never_says, new_client_commits, resume_load
from helpers.disks import DATA_MB, SmallDisks, fill, trial_on
from helpers.host_faults import (HTTP, OWN_DISKS, SHOWN_S, STALL_S, add_tablespace, is_offered, left_alone, remove_shared_memory,
                                 serve_certificate, set_parameter, witness_says)
from helpers.logical import LogicalCluster
from helpers.routes import VIRTUAL, listen_everywhere, reload_with, start_holder
from helpers.sessions import take_connections
from injectors import filter_input
from lived.certificates import Authority
from shell import Failure, now_us, stays, wait_for
from trial import scenario, variant

IDLE = "no client may write, because commits alone keep a primary in place"
BLOCKED_S = 35      # longer than it takes to find a blocked port, and to fail over
HANDOVER_S = 3 * STALL_S
NEW_ONLY = "tcp flags & (syn | ack) == syn"


@variant("firewall-forgets-own-host", "and each host's own address", {"match": NEW_ONLY})
@variant("firewall-rejects-own-host", "and it rejects each host's own connections",
         {"match": NEW_ONLY, "verdict": "reject with tcp reset"})
@variant("firewall-cuts-members", "and it cuts the stream too", {"match": "iif != lo"})
@scenario(fresh=True, root=True, bare=IDLE, **HTTP)
def firewall_forgets_members(trial, match=f"iif != lo {NEW_ONLY}", verdict="drop"):
    """a firewall on both data nodes admits the application, and forgets the members: the primary keeps its sessions"""
    cluster = trial.cluster
    trial.load.stop()
    with left_alone(trial):
        for node in cluster.data_nodes:
            filter_input(node.host, f"ip saddr != {cluster.client.address} tcp dport {node.pg_port} {match} {verdict}")
        if NEW_ONLY in match:
            is_offered(trial, BLOCKED_S)
            never_says(cluster.witnesses, "ACCEPTS NO WRITES", 1)
            never_says(cluster.witnesses, "standby promote", 1)
        else:
            trial.silence(BLOCKED_S)
        all_say(cluster.witnesses, "firewall")
        new_client_commits(trial.primary)
        trial.heal()
    resume_load(trial)


@scenario(fresh=True, root=True, bare=IDLE, **HTTP)
def firewall_blocks_witness(trial):
    """the standby is down, and the witness loses its access to PostgreSQL: status does not deny writes"""
    primary, witness = trial.primary, trial.cluster.witnesses[0]
    trial.standbys[0].host.kill()
    trial.fault(now_us())
    trial.writes_again()
    trial.load.stop()
    witness_says(trial, "The cluster accepts writes")
    filter_input(primary.host, f"ip saddr {witness.host.address} tcp dport {primary.pg_port} drop")
    never_says([witness], "ACCEPTS NO WRITES", BLOCKED_S)
    new_client_commits(primary)
    resume_load(trial)


@scenario(fresh=True, root=True, bare=IDLE)
def commands_only_look(trial):
    """a pool holds all connections, or writes are frozen: accept-loss changes nothing, and promote asks before a thaw"""
    primary, standby = trial.primary, trial.standbys[0]
    trial.load.stop()

    def look(wait):
        await_row(standby, wait)
        trial.silence(STALL_S)  # until the last commit is no longer recent
        expect(standby.rmctl("failover", "accept-loss", check=False).stderr, "no failover is waiting")
    with left_alone(trial):
        sessions = take_connections(primary)
        look("no_login")
        for session in sessions:
            session.close()
        set_parameter(primary, "default_transaction_read_only = on")
        look("clients_refused")
        asked = standby.rmctl("standby", "promote", check=False)
        hold("a wrong code is refused", standby.rmctl("standby", "promote", "--confirm=00000000", check=False).returncode)
    trial.silence(STALL_S)
    hold(f"it has asked for a code: {asked.stderr}", asked.returncode == 8)
    code = re.search(r"--confirm=\w+", asked.stderr)[0]
    wait_for("the promotion", lambda: standby.rmctl("standby", "promote", code), SHOWN_S, 1)
    trial.cluster.wait_settled()
    set_parameter(primary, "default_transaction_read_only = off")
    resume_load(trial)


@scenario(durability=(), bare="an import replaces the settings")
def import_of_earlier_export(stage, _note):
    """importing an earlier export keeps the archive_command and the durability that were set since"""
    cluster = stage.new_cluster()
    cluster.found()
    node = cluster.primary()
    earlier = node.rmctl("config", "export").stdout
    node.rmctl("config", "set", "--postgresql", "archive_command", "cp %p /nonexistent/%f")
    node.rmctl("config", "set", "durability", "strict")
    node.rmctl("config", "import", "-", input=earlier)
    expect(node.rmctl("config", "export").stdout, "archive_command", "strict")


def expire_certificate(trial):
    serve_certificate(trial.primary, Authority(trial.cluster.place), -1)
    return "certificate has expired"


def fill_unused_tablespace(trial):
    add_tablespace(trial)
    fill(trial.primary.host.path("space", "filler"))
    return "a tablespace takes no writes"


def retire_address(trial):
    """The operator removes virtual_address, and begins with the primary."""
    reload_with(trial.primary, None)
    return "virtual_address"


@variant("unfelt-certificate", "with an expired certificate that no client verifies", {"cause": expire_certificate})
@variant("unfelt-address", "with a virtual IP that is being removed", {"cause": retire_address})
@scenario(durability=(), root=True, bare=OWN_DISKS)
def unfelt_tablespace(stage, note, cause=fill_unused_tablespace):
    """an unused tablespace of an idle primary is full: status names the switchover, and leaves it to the operator"""
    cluster = stage.new_cluster(stall_timeout=f"{STALL_S}s", **HTTP)
    with trial_on(cluster, note, SmallDisks(cluster.data_nodes, cluster.place.owner, "space", 8)) as trial:
        trial.load.stop()
        if cause is retire_address:
            listen_everywhere(trial)
            for node in cluster.data_nodes:
                reload_with(node, VIRTUAL)
                start_holder(node)
            trial.silence(60)  # a new address moves nothing in its first minute
        with left_alone(trial):
            witness_says(trial, cause(trial))
            with client_session(trial.primary, "undecided") as session:
                session.sql("BEGIN; SELECT txid_current(); ROLLBACK")
            is_offered(trial, HANDOVER_S)
            row = await_row(trial.standbys[0], "lesser_fault")
        expect(row["command"], "rmctl switchover")
        trial.standbys[0].rmctl(*row["command"].split()[1:], timeout_s=90)


@scenario(durability=(), root=True, bare=IDLE)
def restart_before_handover(stage, note):
    """the primary's shared memory is removed: a restart in place keeps its logical slot and its unlogged rows"""
    with trial_on(stage.new_cluster(kind=LogicalCluster), note) as trial:
        primary, server = trial.primary, trial.primary.postmaster()
        trial.load.stop()
        primary.sql("SELECT pg_create_logical_replication_slot('capture', 'pgoutput')", "app")
        bystander = Bystander(primary)
        remove_shared_memory(primary)
        wait_for("another server", lambda: primary.postmaster() not in (None, server), SHOWN_S, 0.2)
        hold("the primary has stayed", trial.cluster.wait_settled() is primary)
        wait_for("a new client", lambda: new_client_commits(primary), SHOWN_S, 0.2)
        hold("the unlogged row is there", "unlogged row" not in bystander.lost())
        primary.sql("SELECT pg_drop_replication_slot('capture')", "app")


@variant("shared-storage-with-state", "and they have the state directories too", {"with_state": True})
@scenario(durability=(), root=True, bare=OWN_DISKS)
def shared_storage_pauses(stage, note, with_state=False):
    """the disks of both data nodes stand still for longer than stall_timeout: no session ends"""
    cluster = stage.new_cluster()
    disks = {node: Disk(node, 600, with_state) for node in cluster.data_nodes}
    with trial_on(cluster, note) as trial, left_alone(trial):
        with contextlib.ExitStack() as ending:
            for node in (trial.primary, *trial.standbys):
                ending.callback(disks[node].freeze())
            trial.silence(BLOCKED_S)
            if not with_state:
                never_says(cluster.witnesses, "standby promote", 1)
        trial.silence(10)


@scenario(durability=(), root=True, bare=OWN_DISKS)
def ordinary_work_is_spared(stage, note):
    """ALTER SYSTEM, pending parameters, idle slots, a WAL client, a report and a query that fills the disk disturb nothing"""
    cluster = stage.new_cluster(kind=LogicalCluster)
    with trial_on(cluster, note, SmallDisks(cluster.data_nodes, cluster.place.owner, "data", DATA_MB)) as trial:
        primary, standby = trial.primary, trial.standbys[0]
        trial.load.stop()
        primary.sql("SELECT pg_create_logical_replication_slot('capture', 'pgoutput')", "app")
        primary.sql("SELECT pg_create_physical_replication_slot('repmgr_slot_77', true)")
        standby.sql("SELECT pg_create_physical_replication_slot('only_here', true)")
        primary.sql("CREATE TABLE reported (); GRANT SELECT ON reported TO writer", "app")
        primary.sql("ALTER SYSTEM SET max_connections = 222")
        for node in cluster.data_nodes:
            for assignment in ("listen_addresses = 'localhost'", "max_standby_streaming_delay = -1",
                               "wal_receiver_timeout = '70s'"):
                node.sql(f"ALTER SYSTEM SET {assignment}")
            node.sql("SELECT pg_reload_conf()")
        receiver = primary.host.start([os.path.join(cluster.pg, "pg_receivewal"), "-nD", primary.host.mkdir("received"), "-d",
                                       f"{primary.conninfo} password={cluster.password} application_name={standby.name}_backup"],
                                      "receiver.log")
        with left_alone(trial), client_session(standby, "report") as report:
            wait_for("the table", lambda: report.sql("TABLE reported") is not None, SHOWN_S)
            report.sql("BEGIN; TABLE reported")
            primary.sql("DROP TABLE reported", "app")  # its replay waits for the report
            try:
                primary.sql("SET work_mem = '64kB'; SELECT count(*) FROM generate_series(1, 1000000000)", timeout_s=90)
            except Failure as failure:
                expect(str(failure), "No space left")
            stays("the report and the WAL client", lambda: report.sql("SELECT 1") and receiver.poll() is None, BLOCKED_S, 1)
        for node, slots in ((primary, ("capture", "repmgr_slot_77")), (standby, ("only_here",))):
            expect(node.value("SELECT string_agg(slot_name, ' ') FROM pg_replication_slots WHERE wal_status <> 'lost'"), *slots)
            hold("the operator's values are in effect", node.value("SHOW max_standby_streaming_delay") == "-1")
            expect(node.value("SHOW wal_receiver_timeout"), "70s")
            node.sql("ALTER SYSTEM RESET ALL")
        with client_session(standby, "report") as report:
            report.sql("BEGIN; SELECT count(*) FROM bystander_rows")
            primary.host.kill()
            cluster.wait_primary(not_node=primary)
            report.sql("COMMIT")
