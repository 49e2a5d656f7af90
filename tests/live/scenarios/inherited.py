"""A founding takes over what an earlier cluster has left, and a host's own values stay."""

import os
import shutil
import signal
import time

from checks import expect
from helpers.restores import RULE, RestorableDebian, never_changed
from shell import Failure, wait_for
from trial import scenario

KILLED_AFTER_S = (0.0, 0.01, 0.03, 0.1)
WAIT_S = 60


def give_up(node):
    """As docs/upgrading.md says. Returns what rmctl has said at last."""
    node.rmctl("pause")
    node.rmctl("detach")
    node.stop_daemon()
    said = node.rmctl("detach").stderr
    os.rename(f"{node.conf}.detached", node.conf)
    time.sleep(1)   # the old state is kept under the present second
    node.start_daemon()
    node.cluster.wait_control(node)
    return " ".join(said.split())


def found_and_die(node, delay_s):
    """The daemon dies when the identity of the new cluster is on disk, or a little later."""
    register = node.host.start([node.cluster.program("rmctl"), "-f", node.conf, "primary", "register"], "register.log")
    wait_for("the founding to begin", lambda: os.path.exists(node.host.path("state", "member")), WAIT_S, 0.001)
    time.sleep(delay_s)
    node.stop_daemon(signal.SIGKILL)
    register.wait(WAIT_S)
    node.start_daemon()
    node.cluster.wait_control(node)
    wait_for("the founding to end", lambda: node.rmctl("primary", "register", "--force"), WAIT_S, 0.5)
    node.cluster.wait_settled()


def move_files(node):
    """After pg_upgradecluster, postgresql.conf includes the files of the old data directory."""
    old = node.host.mkdir("old")
    shutil.move(os.path.join(node.data, "raftmgr.shared-parameters.conf"), old)
    with open(node.host.path("etc", "postgresql.conf"), "r+", encoding="utf-8") as file:
        text = file.read().replace(f"{node.data}/raftmgr.shared", f"{old}/raftmgr.shared")
        file.seek(0)
        file.truncate()
        file.write(text)


@scenario(durability=(), bare="it founds several clusters", unfenced="each founding would restart the server")
def founded_again(stage, note):
    """archive_command is in force all the time, also if the daemon dies in the founding; a host's own value stays"""
    cluster = stage.new_cluster(data=1, witnesses=0, kind=RestorableDebian)
    node = cluster.found_first()
    node.rmctl("hba", "add", RULE)
    for delay_s in KILLED_AFTER_S:
        expect(give_up(node), "raftmgr.shared-parameters.conf", "pg_upgrade")
        found_and_die(node, delay_s)
        expect(node.rmctl("hba", "list").stdout, RULE)
        expect(node.ask("config_show")["postgresql"].get("archive_command", ""), cluster.archive)
    note("interrupted")

    give_up(node)
    move_files(node)
    expect(node.rmctl("primary", "register", timeout_s=WAIT_S).stderr, "archive_command")
    expect(node.ask("config_show")["postgresql"].get("archive_command", ""), cluster.archive)
    never_changed(node, "archive_command")
    note("from an old directory")

    give_up(node)
    node.sql("ALTER SYSTEM SET archive_command = 'true'")
    node.sql("SELECT pg_reload_conf()")
    expect(" ".join(node.rmctl("primary", "register", timeout_s=WAIT_S).stderr.split()), "has its own value")
    node.rmctl("config", "set", "--postgresql", "work_mem", "5MB")
    wait_for("the next parameter to be in force", lambda: node.value("SHOW work_mem") == "5MB", WAIT_S, 0.2)
    if node.value("SHOW archive_command") != "true":
        raise Failure("the old archive_command has come back")
