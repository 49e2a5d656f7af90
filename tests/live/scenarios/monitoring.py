"""What a monitoring agent sees that runs as a user of its own, and what it cannot do."""

import json
import os
import re
import socket
import threading

from helpers.monitoring import as_agent, expect
from shell import Failure, now_us, wait_for
from trial import scenario

FLOOD_S = 3
ANSWER_S = 2


class Flood:
    """Connects to the status socket as fast as it can, and keeps what it gets."""

    def __init__(self, path, count=4):
        self.path = path
        self.over = threading.Event()
        self.made = 0
        self.threads = [threading.Thread(target=self.connect) for _ in range(count)]
        for thread in self.threads:
            thread.start()

    def connect(self):
        kept = []
        while not self.over.is_set():
            stream = socket.socket(socket.AF_UNIX)
            stream.settimeout(0.1)
            try:
                stream.connect(self.path)
                stream.sendall(b'{"command":"status"}\n' * 50)
                self.made += 1
            except OSError:
                pass
            kept = kept[-50:] + [stream]
        for stream in kept:
            stream.close()

    def stop(self):
        self.over.set()
        for thread in self.threads:
            thread.join()


@scenario(fresh=True, root=True)
def monitoring_user(trial):
    """another user may look and not touch; a flood of its connections holds up neither operators nor the cluster"""
    node = trial.primary
    expect(as_agent(node, "status"), 0, "accepts writes")
    expect(as_agent(node, "cluster", "show"), 0, node.conninfo)
    expect(as_agent(node, "pause"), 1, "may ask for the status only", "root")
    if json.loads(as_agent(node, "status", "--json").stdout)["paused"]:
        raise Failure("another user has paused the failover")
    os.chmod(node.conf, 0o600)
    expect(as_agent(node, "status"), 1, "Permission denied", "let this user read the file")
    os.chmod(node.conf, 0o644)
    os.chmod(node.host.path("run"), 0o700)
    expect(as_agent(node, "status", "--nagios"), 3, "RAFTMGR UNKNOWN: ", "Permission denied")
    os.chmod(node.host.path("run"), 0o711)
    witness = trial.cluster.witnesses[0]
    witness.stop_daemon()
    obstacle = witness.host.path("run", "control.sock.status")
    os.mkdir(obstacle)
    witness.start_daemon()
    trial.cluster.wait_control(witness)
    if "other users of this host cannot read the status" not in witness.log_tail(100):
        raise Failure("the daemon does not say that it has no status socket")
    os.rmdir(obstacle)
    witness.configure(status_access="owner")
    witness.stop_daemon()
    witness.start_daemon()
    trial.cluster.wait_control(witness)
    expect(as_agent(witness, "status"), 1, "Permission denied", "status_access")
    expect(as_agent(witness, "node", "check", "--repmgrd"), 3, "Permission denied")
    trial.cluster.wait_settled()

    trial.fault(now_us())
    flood = Flood(node.host.path("run", "control.sock.status"))
    try:
        wait_for("the flood to begin", lambda: flood.made > 100, FLOOD_S * 5)
        for _ in range(10):
            node.rmctl("status", timeout_s=ANSWER_S)
        trial.silence(FLOOD_S)
    finally:
        flood.stop()
    trial.no_failover()
    trial.note(f"{flood.made} connections in the flood")
    expect(as_agent(node, "status"), 0, "accepts writes")


# --- node status and node check ---

CHECKS = ["Server role", "Replication lag", "WAL archiving", "Upstream connection", "Downstream servers",
          "Replication slots", "Missing physical replication slots", "Configured data directory"]
NAGIOS = {0: "OK", 1: "WARNING", 2: "CRITICAL", 3: "UNKNOWN"}
TURNS_S = 20


def lines(done, status, *patterns):
    """Holds that rmctl printed exactly these lines, given as patterns, and ended with this exit status."""
    text = done.stdout
    if done.returncode != status:
        raise Failure(f"{' '.join(done.args)}: exit status {done.returncode}, not {status}: {text}{done.stderr}")
    if not re.fullmatch("\n".join(patterns) + "\n", text):
        raise Failure(f"{' '.join(done.args)} printed:\n{text}")
    return done


def turns(node, check, status, pattern):
    """Waits until a check has this status and text, as Nagios sees it."""
    seen = []

    def there():
        done = as_agent(node, "node", "check", "--" + check, "--nagios")
        seen[:] = [done.returncode, done.stdout]
        return done.returncode == status and re.fullmatch(rf"\w+ {NAGIOS[status]}: {pattern}\n", done.stdout)
    try:
        wait_for(f"--{check} of {node.name} to be {NAGIOS[status]}", there, TURNS_S, 0.1)
    except Failure as late:
        raise Failure(f"{late}; it is {seen}") from late


def found_with_archiving(stage):
    """A cluster whose servers archive, until the file `broken` is on their host."""
    cluster = stage.new_cluster()
    first = cluster.nodes[0]
    for node in cluster.nodes:
        node.configure(join=[] if node is first else [first], archive_ready_warning=7, archive_ready_critical=8,
                       replication_lag_warning=1, replication_lag_critical=6)
        if node.is_data:
            node.write_local_conf("archive_mode = on\narchive_command = 'test ! -e ../broken'\n")
    cluster.initdb(first)
    cluster.begin(first)
    for node in cluster.nodes[1:]:
        cluster.join(node)
    cluster.wait_settled()
    return cluster


def check_healthy(primary, standby, witness):
    """What repmgr prints, for the three roles."""
    def whole(name, *texts):
        return [f'Node "{name}":'] + [f"\t{label}: OK \\({text}\\)" for label, text in zip(CHECKS, texts)]
    lines(as_agent(primary, "node", "check"), 0, *whole(
        "n1", "node is primary", "N/A - node is primary", r"\d pending archive ready files", "N/A - node is primary",
        "1 of 1 downstream nodes attached", "1 of 1 physical replication slots are active",
        "node has no missing physical replication slots", f'configured "data_directory" is "{primary.data}"'))
    turns(standby, "missing-slots", 0, "node has no missing .*")
    lines(as_agent(standby, "standby", "check"), 0, *whole(
        "n2", "node is standby", "0 seconds", r"\d pending archive ready files",
        r'node "n2" \(ID: 2\) is attached to expected upstream node "n1" \(ID: 1\)', "this node has no downstream nodes",
        "1 physical replication slots are ready for a failover", "node has no missing physical replication slots",
        f'configured "data_directory" is "{standby.data}"'))
    lines(as_agent(witness, "witness", "check", "--csv"), 0, '"Node name","w1"', '"Node ID","3"',
          '"Server role","OK","node is witness"', *[f'"{label}","OK","[^"]*"' for label in CHECKS[1:]])
    for node in (primary, standby, witness):
        turns(node, "repmgrd", 0, "repmgrd running")
    status = ['Node "n2":', r"\tPostgreSQL version: \d+\.\d+", r"\tTotal data size: \d+ [kM]B",
              f"\tConninfo: {standby.conninfo}", "\tRole: standby",
              r'\tWAL archiving: disabled \(on standbys "archive_mode" must be set to "always" to be effective\)',
              r"\tArchive command: {}", r"\tWALs pending archiving: \d pending files",
              r"\tReplication connections: \d \(of maximal 10\)",
              r"\tReplication slots: 1 physical \(of maximal 10; 0 missing\)", r"\tUpstream node: n1 \(ID: 1\)",
              "\tReplication lag: 0 seconds", r"\tLast received LSN: \w+/\w+", r"\tLast replayed LSN: \w+/\w+", ""]
    lines(standby.rmctl("node", "status"), 0, *[line.replace("{}", "test ! -e ../broken") for line in status])
    lines(as_agent(standby, "node", "status"), 0, *[line.replace("{}", r"\(only .*\)") for line in status])
    if json.loads(as_agent(standby, "node", "status", "--json").stdout)["server"]["archive_command"] is not None:
        raise Failure("another user may read archive_command")
    lines(standby.rmctl("node", "status", "--is-shutdown-cleanly"), 0, "--state=UP")
    lines(as_agent(primary, "status", "--nagios"), 0,
          r"RAFTMGR OK: the cluster accepts writes on n1, and one more failure is survivable \| members=3 reachable=3")


@scenario(durability=(), root=True, bare="it has an archive of its own, which fails")
def node_checks(stage, note):
    """node status and node check, as another user: each role when all is well, and each fault that they are for"""
    cluster = found_with_archiving(stage)
    primary, standby, witness = cluster.nodes
    check_healthy(primary, standby, witness)

    primary.host.run(["touch", "broken"])
    for _ in range(9):
        primary.sql("SELECT pg_logical_emit_message(false, 'live', 'x'), pg_switch_wal()")
    turns(primary, "archive-ready", 2, r"\d+ pending archive ready files \| files=\d+;7;8")
    lines(as_agent(primary, "node", "check", "--archive-ready", "--optformat"), 2,
          r"--status=CRITICAL --files=\d+ --threshold=8")

    standby.sql("SELECT pg_wal_replay_pause()")
    primary.sql("CREATE TABLE lag ()")
    turns(standby, "replication-lag", 1, r"[2-5] seconds \| lag=[2-5];1;6")
    turns(standby, "replication-lag", 2, r"\d+ seconds \| lag=\d+;1;6")
    standby.sql("SELECT pg_wal_replay_resume()")
    turns(standby, "replication-lag", 0, r"[01] seconds \| lag=[01];1;6")

    standby.host.kill()
    turns(primary, "downstream", 2, r"1 of 1 downstream nodes not attached \(missing: n2 \(ID: 2\)\) \| "
          "attached=0, missing=1")
    turns(primary, "slots", 2, r"1 of 1 physical replication slots are inactive \| slots=1;1")
    expect(as_agent(primary, "node", "check"), 25, "Downstream servers: CRITICAL")
    expect(as_agent(primary, "node", "status"), 25, "following issue(s) were detected", "1 inactive")
    primary.sql("SELECT pg_drop_replication_slot('repmgr_slot_2')")
    turns(primary, "missing-slots", 2, r"1 physical replication slots are missing: repmgr_slot_2 \| "
          "missing_slots=1;repmgr_slot_2")
    turns(primary, "missing-slots", 0, r"node has no missing physical replication slots \| missing_slots=0")
    expect(as_agent(primary, "status", "--nagios"), 1, "RAFTMGR WARNING: the cluster accepts writes on n1, but does not")
    lines(standby.rmctl("node", "status", "--is-shutdown-cleanly"), 0, "--state=UNCLEAN_SHUTDOWN")
    turns(standby, "repmgrd", 2, "repmgrd not running")
    turns(standby, "role", 3, "could not reach the local daemon .*")
    expect(as_agent(standby, "node", "status"), 27, "could not reach the local daemon")
    expect(as_agent(standby, "status", "--nagios"), 2, "RAFTMGR CRITICAL: could not reach the local daemon")

    os.rename(standby.data, standby.data + ".away")
    standby.start_daemon()
    turns(standby, "role", 2, r"PostgreSQL is not running \(absent\)")
    turns(standby, "archive-ready", 3, r"PostgreSQL is not running \(absent\)")
    expect(as_agent(standby, "node", "status"), 25, "PostgreSQL is not running")

    primary.rmctl("pause")
    turns(primary, "repmgrd", 1, "repmgrd running but paused")
    primary.stop_daemon()
    primary.pg_ctl("-m", "fast", "-w", "stop")
    lines(primary.rmctl("node", "status", "--is-shutdown-cleanly"), 0,
          r"--state=SHUTDOWN --last-checkpoint-lsn=\w+/\w+")
    note("all states seen")
