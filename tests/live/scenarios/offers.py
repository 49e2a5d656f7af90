"""Status offers a command only if it can help, and the command that it offers ends the problem."""

import os
import shutil
import signal
from pathlib import Path

import named_problems
from checks import hold, wait_says
from helpers.server_settings import found_without_checksums
from injectors import filter_input, prevent_start
from patience import Patience
from shell import now_us, stays, wait_for
from trial import scenario

WAIT_S = 60
OWN_DATA = "it damages the data directory"


def drop_streams(primary):
    primary.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")


def delay_reconnection(primary, standby):
    """Stops the standby's startup process, which would ask for a new WAL receiver. Returns its pid."""
    startup = int(standby.value("SELECT pid FROM pg_stat_activity WHERE backend_type = 'startup'"))
    standby.host.signal(startup, signal.SIGSTOP)
    drop_streams(primary)
    wait_for("the stream to end", lambda: not any(row["streaming"] for row in standby.status()["members"]), WAIT_S)
    return startup


def check_commands_wait(primary, standby):
    startup = delay_reconnection(primary, standby)
    commands = [standby.host.start([standby.cluster.program("rmctl"), "-f", standby.conf, *words], "rejoin.log")
                for words in (("node", "rejoin"), ("standby", "follow"))]
    try:
        stays("both commands", lambda: all(command.poll() is None for command in commands), 3)
    finally:
        standby.host.signal(startup, signal.SIGCONT)
    hold("both succeed", [command.wait(WAIT_S) for command in commands] == [0, 0])


def offers_no_restart(cluster, duration_s):
    stays("a status without a restart", lambda: all("rmctl restart" not in node.status_text() for node in cluster.nodes),
          duration_s, 0.3)


def offers_no_rebuild(node, duration_s):
    stays("a status without a rebuild", lambda: "node reinit" not in node.status_text(), duration_s, 0.1)


@scenario(bare="an archive would replace the stream")
def rejoin_awaits_reconnection(trial):
    """node rejoin and standby follow wait for a healthy standby that reconnects; a restart helps one that does not"""
    standby = trial.standbys[0]
    trial.fault(now_us())
    check_commands_wait(trial.primary, standby)
    delay_reconnection(trial.primary, standby)
    named_problems.follow(trial.primary, "standby_reconnecting")


@scenario(root=True, fresh=True, bare="it stops the standby's receiver")
def restart_renews_stream(trial):
    """a restart is offered for a stopped WAL receiver, but not for a stopped WAL sender, a firewall or pg_hba.conf"""
    primary, standby = trial.primary, trial.standbys[0]
    trial.fault(now_us())
    standby.host.signal(int(standby.value("SELECT pid FROM pg_stat_wal_receiver")), signal.SIGSTOP)
    named_problems.follow(primary, "standby_unseen")
    trial.cluster.wait_settled()
    sender = int(primary.value(f"SELECT pid FROM pg_stat_replication WHERE application_name = '{standby.name}'"))
    primary.host.signal(sender, signal.SIGSTOP)
    offers_no_restart(trial.cluster, 15)
    primary.host.signal(sender, signal.SIGCONT)
    trial.cluster.wait_settled()
    admit = filter_input(primary.host, f"ip saddr {standby.host.address} tcp dport {primary.pg_port} tcp flags == syn drop")
    drop_streams(primary)
    named_problems.wait(primary, "standby_shut_out")
    offers_no_restart(trial.cluster, 2)
    admit()
    named_problems.wait_gone(primary, "standby_shut_out")
    trial.cluster.wait_settled()
    rules = Path(primary.value("SHOW hba_file"))
    before = rules.read_text("utf-8")
    rules.write_text("host replication all all reject\n" + before, "utf-8")
    primary.sql("SELECT pg_reload_conf()")
    wait_for("a refused stream", lambda: drop_streams(primary) or "receiver_fails" in named_problems.names(primary), WAIT_S, 1)
    offers_no_restart(trial.cluster, 2)
    rules.write_text(before, "utf-8")
    primary.sql("SELECT pg_reload_conf()")


@scenario(fresh=True, bare="it takes the standby's socket directory away")
def no_rebuild_for_a_start(trial):
    """a standby that starts, or cannot start because of its host, is never told to rebuild"""
    standby, witness = trial.standbys[0], trial.cluster.witnesses[0]
    allow = prevent_start(standby)
    trial.fault(standby.kill_postmaster())
    try:
        offers_no_rebuild(witness, 3)
        named_problems.wait(witness, "standby_blocked", standby)
        offers_no_rebuild(witness, 1)
    finally:
        allow()


@scenario(fresh=True, bare=OWN_DATA)
def rebuild_is_offered_once(trial):
    """a standby without data gets no rebuild while the primary is down, and no second one after the first has failed"""
    primary, standby, witness = trial.primary, trial.standbys[0], trial.cluster.witnesses[0]
    trial.fault(standby.host.kill())
    os.unlink(os.path.join(standby.data, "PG_VERSION"))
    primary.sql(f"CREATE TABLESPACE inside LOCATION '{primary.host.mkdir('data/space', 0o700)}'", timeout_s=WAIT_S)
    standby.boot()
    wait_says(witness, f"rmctl node reinit {standby.name}")
    hold("that tablespace prevents a copy", witness.rmctl("node", "reinit", standby.name, check=False).returncode != 0)
    wait_for("the offer to end", lambda: "node reinit" not in witness.status_text(), 10)
    named_problems.wait(witness, "rebuild_failed", standby)
    primary.sql("DROP TABLESPACE inside")
    primary.host.kill()
    named_problems.wait(witness, "no_heartbeat", primary)
    offers_no_rebuild(witness, 2)
    primary.boot()
    trial.writes_again()
    named_problems.follow(witness, "standby_without_data")


@scenario(fresh=True, bare=OWN_DATA)
def old_refusal_hides_no_rebuild(trial):
    """a rebuild that was refused while the standby was healthy does not hide the command when a crash destroys its data"""
    standby, witness = trial.standbys[0], trial.cluster.witnesses[0]
    folders = {path: os.stat(path).st_mode for path in (standby.data, os.path.dirname(standby.data))}
    for path in folders:
        os.chmod(path, 0o500)
    refused = witness.rmctl("node", "reinit", standby.name, check=False)
    for path, mode in folders.items():
        os.chmod(path, mode)
    hold(f"the permissions prevent a copy: {refused.stderr}", refused.returncode != 0)
    trial.fault(standby.host.kill())
    os.unlink(os.path.join(standby.data, "global", "pg_control"))
    standby.boot()
    wait_says(witness, f"rmctl node reinit {standby.name}")
    witness.rmctl("node", "reinit", standby.name, timeout_s=WAIT_S)


@scenario(root=True, fresh=True, bare="it turns full_page_writes off")
def hopeless_rewind(trial):
    """pg_rewind fails at each attempt: status asks for an operator, and its command helps"""
    old, witness = trial.primary, trial.cluster.witnesses[0]
    for node in trial.cluster.data_nodes:
        node.sql("ALTER SYSTEM SET full_page_writes = off")
        node.sql("SELECT pg_reload_conf()")
    old.write_alone("CREATE TABLE own AS SELECT 1", database="app")
    trial.fault(old.host.kill())
    trial.failover()
    old.host.heal()
    old.boot()
    wait_for("a wait for an operator", lambda: any(
        row["needs_operator"] and row["node_id"] == old.number for row in witness.status()["waits"]), WAIT_S / 2)
    named_problems.follow(witness, "standby_not_rewound")


@scenario(durability=(), bare="it needs a server without checksums", unfenced="the module would need a restart")
def offers_for_settings(stage, _note):
    """the commands for parameters and for the secret end their problems"""
    cluster = found_without_checksums(stage)
    (first, second), witness = cluster.data_nodes, cluster.witnesses[0]
    named_problems.follow(witness, "hints_not_active", first)
    cluster.wait_settled()

    first.sql("ALTER SYSTEM SET max_connections = 123")
    first.sql("SELECT pg_reload_conf()")
    named_problems.follow(witness, "restart_pending", first)
    wait_for("the standby to take the value", lambda: second.value("SHOW max_connections") == "123", WAIT_S)
    cluster.wait_settled()
    second.rmctl("switchover", second.name, timeout_s=WAIT_S)
    named_problems.follow(witness, "parameter_would_drop")
    cluster.wait_settled()

    second.ask("member_distrust", node_name=witness.name, untrusted=True)     # rmctl would rotate the secret itself
    named_problems.follow(witness, "witness_knows_secret")


@scenario(durability=(), bare="it has a single data node")
def offers_for_a_new_cluster(stage, _note):
    """the commands for a member that has not registered and for a lost empty tablespace end their problems"""
    cluster = stage.new_cluster(data=1, witnesses=1)
    first, witness = cluster.nodes
    first.configure()
    witness.configure(join=[first])
    cluster.initdb(first)
    cluster.begin(first)
    witness.start_daemon()
    named_problems.follow(first, "not_registered")

    space = first.host.mkdir("space", 0o700)
    first.sql(f"CREATE TABLESPACE space LOCATION '{space}'")
    first.rmctl("restart", timeout_s=WAIT_S)
    first.host.kill()
    shutil.rmtree(space)
    first.boot()
    named_problems.follow(first, "volume_repairable")
    cluster.wait_primary()


@scenario(root=True, fresh=True,
          patient=Patience("a freeze must end reliably just before the timeout", failure_timeout="3s", lease_ttl="6s"))
def longer_timeout_is_offered(trial):
    """after a silence near failure_timeout, the offered value is accepted and ends the note"""
    trial.fault(trial.primary.host.freeze())
    trial.silence(1.9)
    trial.primary.host.thaw()
    named_problems.follow(trial.primary, "near_timeout")
    trial.cluster.config_set("failure_timeout", "3s")
