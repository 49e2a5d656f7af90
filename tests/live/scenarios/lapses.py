"""Durability counts only while synchronous_standby_names is in effect in the primary's postmaster."""

import os
import re
import signal
import time

from checks import hold
from helpers.logs import log_lines
from helpers.replaced_conf import ADOPTED, INSERT, PATIENCE_S, Watch, adopted, lock, reload, template
from helpers.volumes import waits_for_data
from shell import read_file, wait_for
from trial import scenario

NAMES = "synchronous_standby_names"
ROUNDS = 6
LONGEST_MS = 2500  # the defect lasted until raftmgrd's next new connection, for up to 5 s


def waits_for_standby(node):
    """A new session has the postmaster's value."""
    return node.value(f"SELECT current_setting('{NAMES}') <> ''") == "t"


def measure_lapse(primary, *statements):
    """Returns for how many milliseconds at least the setting was empty after these statements."""
    primary.host.run(primary.psql("app") + [word for statement in statements for word in ("-c", statement)])
    moments = [time.monotonic()]

    def is_back():
        asked = time.monotonic()
        return waits_for_standby(primary) or moments.append(asked)
    wait_for("the setting to come back", is_back, PATIENCE_S, 0.01)
    return int((moments[-1] - moments[0]) * 1000)


@scenario(**ADOPTED)
def reset_all_when_adopted(stage, note):
    """RESET ALL, or an override that is taken back without a reload, ends at once, and the logged time covers it"""
    cluster = adopted(stage)
    primary = cluster.primary()
    lock(primary, template(primary))
    loading = "SELECT pg_reload_conf(), pg_sleep(0.05)"
    ways = [("ALTER SYSTEM RESET ALL", loading), (f"ALTER SYSTEM SET {NAMES} = ''", loading, f"ALTER SYSTEM RESET {NAMES}")]
    for number in range(ROUNDS):
        before = log_lines(primary, "pg.settings_restored")
        lasted_ms = measure_lapse(primary, *ways[number % len(ways)])
        hold(f"the setting is back soon, and not after {lasted_ms} ms", lasted_ms < LONGEST_MS)
        wait_for("the event", lambda before=before: log_lines(primary, "pg.settings_restored") > before, PATIENCE_S)
        logged_ms = int(re.findall(r"pg\.settings_restored.* ms=(\d+)", read_file(primary.host.path("daemon.log")))[before])
        hold(f"the logged {logged_ms} ms cover {lasted_ms} ms", logged_ms >= lasted_ms)
        note(f"{lasted_ms} ms, logged {logged_ms}")
        cluster.wait_settled()
    os.chmod(primary.host.path("locked"), 0o755)


@scenario(**ADOPTED)
def failover_after_lapse(stage, _note):
    """a commit has waited for no standby after RESET ALL: the failover waits for the old primary, which has the row"""
    cluster = adopted(stage)
    primary, standby = cluster.data_nodes
    cluster.config_set("durability", "strict")  # so that the silent standby alone does not lower k
    cluster.wait_settled()
    lock(primary, template(primary))
    sender, daemon = primary.value("SELECT pid FROM pg_stat_replication"), primary.daemon.pid
    measure_lapse(primary, f"\\! kill -STOP {sender} {daemon}", "ALTER SYSTEM RESET ALL",
                  "SELECT pg_reload_conf(), pg_sleep(0.05)", "SET synchronous_commit = on", INSERT.format(1),
                  f"\\! kill -CONT {daemon}")
    wait_for("the event", lambda: log_lines(primary, "pg.settings_restored"), PATIENCE_S)
    primary.rmctl("config", "set", "--postgresql", "work_mem", "5MB")  # earlier proposals are committed before this
    primary.host.kill()
    waits_for_data(cluster)
    primary.boot()
    cluster.wait_settled()
    wait_for("the row", lambda: standby.sql("SELECT 1 FROM live_rows WHERE id = 1", database="app"), PATIENCE_S)
    os.chmod(primary.host.path("locked"), 0o755)


@scenario(durability=(), bare="it reads an English log")
def module_keeps_standby_names(stage, note):
    """with the fence module, ALTER SYSTEM does not change synchronous_standby_names even while raftmgrd stands still"""
    cluster = stage.new_cluster()
    cluster.found()
    primary = cluster.primary()
    if not cluster.has_module:
        note("left out: it needs the fence module")
        return
    watch = Watch([primary], [NAMES])
    primary.rmctl("pause")
    primary.daemon.send_signal(signal.SIGSTOP)
    said = primary.host.run([*primary.psql("app"), "-c", f"ALTER SYSTEM SET {NAMES} = ''"]).stderr
    reload(primary)
    watch.check("ALTER SYSTEM")
    hold(f"the client is warned: {said}", "managed by raftmgr" in said and waits_for_standby(primary))
    primary.daemon.send_signal(signal.SIGCONT)
    wait_for("the event", lambda: log_lines(primary, "pg.settings_restored"), PATIENCE_S)
    primary.rmctl("unpause")
    cluster.wait_settled()
