"""The same scripts run against the last release, and again after its upgrade. Their effects and exit codes must be equal."""

import os
import time

from checks import expect, failed
from helpers.hba import passfile
from helpers.host_faults import set_parameter
from helpers.releases import OLD_PROGRAMS, replace_and_settle, wait_format
from patience import DEFAULTS
from releases import NEWEST, PATIENCE_S, RELEASE_9, TODAY, MixedCluster
from restoring import MARKS, RESTORE_S, make_marks, mark
from shell import Failure, now_us
from streamed import end_segment
from trial import scenario

RELOAD_S = 4  # in this time, raftmgrd has overruled a value if it is going to


class ScriptedCluster(MixedCluster):
    """It has an archive, and its servers are one hour west of UTC."""

    def before_first_start(self, node):
        archive = node.host.mkdir("archive")
        with open(os.path.join(node.data, "postgresql.conf"), "a", encoding="utf-8") as file:
            file.write(f"archive_mode = on\narchive_command = 'cp %p {archive}/%f'\ntimezone = 'Etc/GMT+1'\n")

    def initdb_options(self, _node):
        return ["--wal-segsize=1"]


def durability_after_import(cluster, text):
    node = cluster.primary()
    node.rmctl("config", "set", "durability", "strict")
    code = node.rmctl("config", "import", "-", input=text, check=False).returncode
    found = node.ask("config_show")["cluster"]["durability"]
    node.rmctl("config", "set", "durability", "quorum")
    return code, found


def import_export(cluster):
    return durability_after_import(cluster, cluster.primary().rmctl("config", "export").stdout)


def import_own_file(cluster):
    timeouts = {name: cluster.settings.get(name, DEFAULTS[name]) for name in ("failure_timeout", "lease_ttl")}
    lines = [f"{name} = '{value}'\n" for name, value in {**timeouts, "end": "of settings"}.items()]
    return durability_after_import(cluster, "".join(lines))


def commit_locally(cluster):
    node = cluster.wait_settled(PATIENCE_S)
    node.write_local_conf("synchronous_commit = local\n")
    node.sql("SELECT pg_reload_conf()")
    time.sleep(RELOAD_S)
    return node.value("SHOW synchronous_commit")


def restore_to_host_time(cluster):
    """Restores to a time of the host's clock. In the server's zone, that time is in the future."""
    node = cluster.primary()
    backup = node.host.path(f"backup{now_us()}")
    node.sql("DELETE FROM marks", database="app")
    node.host.run([os.path.join(cluster.pg, "pg_basebackup"), "-D", backup, "-c", "fast", "--no-sync", "-h",
                   node.host.path("sockets"), "-p", str(node.pg_port), "-U", "postgres"], timeout_s=RESTORE_S)
    time.sleep(2)  # a backup records its end in whole seconds
    target = mark(cluster, "wanted").removesuffix("+00")
    mark(cluster, "accident")
    end_segment(node)
    done = node.host.run(["env", "TZ=UTC", cluster.program("rmctl"), "-f", node.conf, "restore", "--to", target,
                          "--backup", backup, "--on", node.name], False, RESTORE_S)
    if "UTC on this host, and" not in done.stderr:
        raise Failure(f"there is no warning with both readings: {done.stderr}")
    rows = node.rmctl("restore", "--look", "-d", "app", MARKS, check=False).stdout
    node.rmctl("restore", "--cancel", check=False, timeout_s=RESTORE_S)
    return done.returncode, [name for name in ("wanted", "accident") if name in rows]


def switchover_events(cluster):
    node = cluster.primary()
    before = {name: node.host.count_in(name, "daemon.log") for name in ("lease.lost", "lease.released")}
    cluster.switch_over()
    return [name for name, count in before.items() if node.host.count_in(name, "daemon.log") > count]


def commands_in_freeze(cluster):
    """Returns the exit codes of two commands without a code while writes are frozen, and whether the primary has stayed."""
    found = []
    for words in (("failover", "accept-loss"), ("standby", "promote")):
        node = cluster.wait_settled(PATIENCE_S)
        set_parameter(node, "default_transaction_read_only = on")
        time.sleep(2 * RELOAD_S)
        code = cluster.others(node)[0].rmctl(*words, check=False, timeout_s=PATIENCE_S).returncode
        found.append((code, cluster.wait_settled(PATIENCE_S) is node))
        set_parameter(node, "default_transaction_read_only = off")
    return found


def wildcard_after_password(cluster):
    """Returns whether the line with * has got the new password."""
    node = cluster.primary()
    cluster.password = f"p{now_us()}"
    node.rmctl("role", "password", "-", input=cluster.password, timeout_s=PATIENCE_S)
    return f"*:*:*:repmgr:{cluster.password}" in passfile(node)


def drill_without_backup(cluster):
    """Returns the exit code, and whether this restore test has left a result."""
    node = cluster.primary()
    before = node.status()["drill"]
    code = node.rmctl("restore", "--drill", check=False, timeout_s=RESTORE_S).returncode
    return code, node.status()["drill"] != before


def set_compatibility(cluster):
    node = cluster.primary()
    node.rmctl("config", "set", "compatibility", "0.6")
    node.rmctl("config", "reset", "compatibility")
    node.rmctl("config", "import", "-", input="compatibility = 0.6\n" + node.rmctl("config", "export").stdout)
    return node.status()["compatibility"]


def export_old_choices(node):
    """The export of a pinned cluster that an early release has founded."""
    node.rmctl("config", "set", "compatibility", "0.3.0")
    node.rmctl("config", "set", "format_max", "7")
    text = node.rmctl("config", "export").stdout
    node.rmctl("config", "set", "format_max", "none")
    node.rmctl("config", "set", "compatibility", "0.6")
    return text


SCRIPTS = (import_export, import_own_file, commit_locally, restore_to_host_time, switchover_events, commands_in_freeze,
           wildcard_after_password, drill_without_backup, set_compatibility)


@scenario(long=True, durability=None, root=True, bare=OLD_PROGRAMS)
def upgrade_9_scripts(stage, note):
    """scripts have the same effects and exit codes after the upgrade, unless they choose an old `compatibility`"""
    cluster = stage.cluster = stage.new_cluster(kind=ScriptedCluster, release=RELEASE_9, fence_module="on")
    cluster.found()
    make_marks(cluster)
    before = {script.__name__: script(cluster) for script in SCRIPTS}
    note(str(before))
    old_export = export_old_choices(cluster.primary())
    for node in cluster.nodes:
        replace_and_settle(cluster, node, TODAY)
    wait_format(cluster, NEWEST)
    after = {script.__name__: script(cluster) for script in SCRIPTS}
    if after != before:
        raise Failure(f"before the upgrade: {before}; after it: {after}")
    node = cluster.primary()
    failed(node.rmctl("config", "set", "compatibility", "0.4", check=False), "adapt your scripts")
    expect(node.rmctl("config", "import", "-", input=old_export).stderr, "compatibility = 0.3.0 is ignored",
           "Scripts for earlier releases", "format_max = 7 is ignored")
    if node.status()["compatibility"] != "0.6" or node.status()["format"]["held_at"]:
        raise Failure("the import has stored an old choice")
