"""The server runs, and a new client cannot commit. Status, Nagios and /primary say so, and nothing moves."""

import os
import signal

import named_problems
from helpers.host_faults import HTTP, NO_WRITES, OUTAGE, SHOWN_S, denied, nothing_moves, primary_check, promised, set_parameter
from helpers.poolers import PORT, PROGRAM, Pooler
from helpers.sessions import Session, take_connections
from shell import now_us, stays, wait_for, write_file
from trial import scenario


def ends_in_place(trial):
    promised(trial)
    trial.cluster.wait_settled()
    trial.begin_load()
    trial.fault(now_us())
    trial.no_failover()


@scenario(root=True, fresh=True, bare=OUTAGE, **HTTP)
def all_commits_wait(trial):
    """strict with a standby that hangs or cannot log in, and remote_apply with paused replay: no writes are promised"""
    cluster, primary, standby = trial.cluster, trial.primary, trial.standbys[0]
    set_parameter(primary, "synchronous_commit = remote_apply")
    standby.sql("SELECT pg_wal_replay_pause()")
    wait_for("the check", lambda: primary_check(primary) == "503", SHOWN_S, 0.2)    # status says it sooner
    denied(trial, "commits wait", "503", problems=2)
    standby.sql("SELECT pg_wal_replay_resume()")
    set_parameter(primary, "synchronous_commit = on")
    promised(trial)
    trial.load.stop()

    cluster.config_set("durability", "strict")
    receiver = int(standby.value("SELECT pid FROM pg_stat_wal_receiver"))
    standby.host.signal(receiver, signal.SIGSTOP)
    denied(trial, "rmctl config set durability quorum", "503", problems=None)
    standby.host.signal(receiver, signal.SIGCONT)
    promised(trial)

    primary.sql("ALTER ROLE repmgr VALID UNTIL '2000-01-01'")
    wait_for("status to name the login", lambda: "password" in primary.status_text(), SHOWN_S, 0.3)
    promised(trial)
    standby.host.kill()
    standby.boot()
    denied(trial, "commits wait", "503", problems=None)
    primary.stop_daemon()   # the next one has no session
    primary.start_daemon()
    wait_for("the next daemon's own word", lambda: (primary.status() or {}).get("node", {}).get("hello_applied") and
             "commits wait" in primary.status_text(), SHOWN_S, 0.3)
    denied(trial, "commits wait", "503", problems=None)
    primary.sql("SET synchronous_commit = local; ALTER ROLE repmgr VALID UNTIL 'infinity'")
    ends_in_place(trial)


@scenario(root=True, fresh=True, bare=OUTAGE, **HTTP)
def no_new_client(trial):
    """all connections are taken, logins hang, pg_hba.conf admits nobody: each is one problem, and nothing moves"""
    primary = trial.primary
    trial.load.stop()
    sessions = take_connections(primary)
    denied(trial, "all connection slots are in use", "200")
    nothing_moves(trial)
    for session in sessions:
        session.close()
    promised(trial)

    session = Session(primary)
    session.run("BEGIN; LOCK TABLE pg_authid IN ACCESS EXCLUSIVE MODE")
    wait_for("status to name its own login", lambda: "login" in primary.status_text(), SHOWN_S, 0.3)
    denied(trial, "new logins get no answer", "200", problems=None)
    session.close()
    promised(trial)

    path = os.path.join(primary.data, "pg_hba.conf")
    with open(path, encoding="utf-8") as file:
        rules = file.read()
    for wrong in ("local all all trust\nhost all all 127.0.0.1/32 trust\n", "host all all all reject\n" + rules):
        write_file(path, wrong, 0o600, trial.cluster.place.owner)
        primary.host.signal(primary.postmaster(), signal.SIGHUP)
        denied(trial, "admits no client", "200", problems=None)
        write_file(path, rules, 0o600, trial.cluster.place.owner)
        primary.host.signal(primary.postmaster(), signal.SIGHUP)
        promised(trial)
    ends_in_place(trial)


@scenario(root=True, fresh=True, bare=OUTAGE)
def postmaster_lacks_files(trial):
    """a postmaster without a free file descriptor is named as the cause, for as long as that lasts, and is left alone"""
    primary, witness = trial.primary, trial.cluster.witnesses[0]
    pid = primary.postmaster()
    limit = min(set(range(100)) - {int(name) for name in os.listdir(f"/proc/{pid}/fd")})
    primary.host.run(["prlimit", "--pid", str(pid), f"--nofile={limit}:"])
    named_problems.wait(witness, "logins_fail", primary, quotes=["Too many open files", str(pid)])
    stays("the cause", lambda: "NO WRITES from new clients" in witness.status_text() and
          "primary_stalls" not in named_problems.names(witness), 10, 0.3)
    primary.host.run(["prlimit", "--pid", str(pid), "--nofile=1000:"])
    named_problems.wait_gone(witness, "logins_fail")
    stays("no other cause", lambda: "own_login_slow" not in named_problems.names(witness), 2, 0.3)
    trial.no_failover()


@scenario(root=True, fresh=True, program=PROGRAM, bare=OUTAGE, **HTTP)
def pooler_lets_nobody_through(trial):
    """the only PgBouncer is left paused, its database is disabled, or it has ended: status names it and the remedy"""
    cluster = trial.cluster
    pooler = Pooler(cluster)
    psql = os.path.join(cluster.pg, "psql")

    def console(command):
        cluster.client.run([psql, "-Xc", command, f"{pooler.console} dbname=pgbouncer"])
    pooler.wait_led(trial.primary)
    console("PAUSE")
    client = cluster.client.start([psql, "-Xc", "SELECT 1", pooler.conninfo], "paused.log")
    denied(trial, "run RESUME", "200", first=f"{NO_WRITES} through PgBouncer")
    console("RESUME")
    client.wait(SHOWN_S)
    promised(trial)
    console("DISABLE app")
    denied(trial, "ENABLE", "200")
    console("ENABLE app")
    promised(trial)
    pooler.process.kill()
    denied(trial, f":{PORT}: it accepts no connections", "200", problems=2)
    pooler.close()
    promised(trial)
    trial.fault(now_us())
    trial.no_failover()
