"""PgBouncer's connections to a primary that has become silent."""

from acks import longest_gap
from helpers.poolers import KILLED, LED_S, ManyDatabases
from helpers.routes import Application
from shell import Failure, ms, now_us, wait_for, write_file
from trial import scenario
from wal import switch_when_ready

KILL_MARK = "SET server_login_retry = '0.015625'"


@scenario(fresh=True, root=True, program="pgbouncer")
def pooled_silent_host(trial):
    """a failover frees PgBouncer's clients of a frozen or lost host; it spares all others, and leaves no database paused"""
    cluster, standby = trial.cluster, trial.standbys[0]
    pooler = ManyDatabases(cluster)
    application = Application(trial, "pooled").write_to(pooler.conninfo)
    application.wait_acks(5)
    stuck = pooler.sleeper(KILLED, trial.primary)
    spared = [pooler.sleeper("reads", standby), pooler.sleeper("fixed", standby)]
    idle = pooler.idler("quiet")

    def follows(what):
        trial.failover()
        application.wait_acks(5, now_us(), 4)  # it would give up by itself after 8 s
        gaps = [ms(longest_gap(client.rows(), trial.fault_us, now_us())[0]) for client in (trial.main, application)]
        trial.note(f"{what}: {gaps[0]}, by PgBouncer {gaps[1]}")

    trial.fault(trial.primary.host.freeze())
    follows("frozen")
    wait_for("the end of a statement on the frozen host", lambda: stuck.poll() is not None, 2)
    cluster.client.run(pooler.psql(KILLED, "SELECT 1"), timeout_s=LED_S)
    write_file(cluster.client.path("go"), "")
    if idle.wait(LED_S) != 0 or any(process.poll() is not None for process in spared):
        raise Failure("a client that did not wait for the frozen host has lost its connection")
    trial.thawed_us = trial.primary.host.thaw()
    trial.primary = cluster.wait_settled()

    trial.fault(trial.primary.host.link(False))
    follows("lost")
    trial.heal()
    trial.primary = cluster.wait_settled()
    application.stop()
    pooler.close()


@scenario(witnesses=0, fresh=True, root=True, program="pgbouncer")
def pooled_power_cut(trial):
    """the primary comes back from a power cut without a failover: PgBouncer's keepalives end a statement that was in flight"""
    host = trial.primary.host
    pooler = ManyDatabases(trial.cluster)
    pooler.wait_led(trial.primary)
    trial.fault(host.freeze())
    stuck = trial.cluster.client.start(pooler.psql("app", "SELECT 1"), "stuck.log")

    def arrived():
        unread = host.inside(["ss", "-Htn", "sport", "5432", "dst", pooler.host.address]).stdout
        unacknowledged = pooler.host.inside(["ss", "-Htn", "dport", "5432"]).stdout
        return any(int(line.split()[1]) for line in unread.splitlines()) and \
            not any(int(line.split()[2]) for line in unacknowledged.splitlines())
    wait_for("the frozen host to acknowledge the statement", arrived, LED_S)
    host.cut([pooler.host])  # a socket with unread data sends a single reset, which is lost
    host.kill()
    trial.heal()
    wait_for("the end of the statement", lambda: stuck.poll() is not None, 2 * LED_S)
    pooler.wait_led(trial.cluster.wait_settled(), 2 * LED_S)
    pooler.close()


@scenario(fresh=True, root=True, program="pgbouncer")
def pooled_half_kill(trial):
    """a daemon that ends between KILL and RESUME leaves no database paused; an operator's pause of a database stays"""
    pooler = ManyDatabases(trial.cluster)
    trial.fault(now_us())
    pooler.by_hand(KILL_MARK, "KILL app")
    pooler.wait_led(trial.primary)
    wait_for("the mark to go", lambda: "0.015625" not in pooler.by_hand("SHOW CONFIG"), LED_S, 0.3)

    pooler.by_hand(KILL_MARK, "KILL app")
    switch_when_ready(trial.standbys[0])
    pooler.wait_led(trial.standbys[0])

    pooler.by_hand("PAUSE quiet")
    switch_when_ready(trial.primary)
    pooler.wait_led(trial.primary)
    pooler.by_hand("RESUME quiet")  # it fails if the database is not paused
    pooler.close()
