"""The cluster of `make cluster`, used as its own instructions say."""

import contextlib
import os
import pathlib
import re
import signal
import subprocess
import tempfile

from checks import expect, hold
from machine import account, process_link, run_as_account
from place import alive
from shell import Hopeless, read_file, run, wait_for
from trial import scenario, variant

DEMO = str(pathlib.Path(__file__).resolve().parents[2] / "demo/demo")
READY_S = 180
PATIENCE_S = 60
BARE = "the demonstration makes its own cluster"


class Player:
    """A user with two terminals: one runs the cluster, and the other gets the commands that the first has printed."""

    def __init__(self, become, output):
        self.become = become
        self.output = output
        variables = {name: value for name, value in os.environ.items() if name != "RAFTMGR_LIVE_REAPER"}
        # pylint: disable-next=consider-using-with
        self.process = subprocess.Popen([*become, DEMO, "--play"], stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                                        env=variables, start_new_session=True)
        self.commands = []

    def read_instructions(self):
        def printed():
            text = read_file(self.output.name)
            if self.process.poll() is not None:
                raise Hopeless(f"the cluster has ended:\n{text}")
            return "Press Ctrl-C" in text and text.partition("The cluster is running")[2]
        self.commands = re.findall(r"^    (.*)", wait_for("the instructions", printed, READY_S), re.M)

    @property
    def directory(self):
        return self.commands[0].removeprefix("cd ")

    def printed(self, words):
        return next(command for command in self.commands if words in command)

    def type(self, command, text=""):
        return run([*self.become, "sh", "-ec", f"{self.commands[0]}; {command}"], input=text, timeout_s=PATIENCE_S).stdout

    def primary(self):
        return pathlib.Path(self.type("bin/psql -Atc 'SHOW data_directory'").strip()).parent.name

    def wait_whole(self, primary):
        wait_for(f"{primary} to be the primary of a whole cluster", lambda: self.primary() == primary and
                 "One more failure: survivable" in self.type(self.printed(" status")), PATIENCE_S, 0.2)

    def processes(self):
        found = []
        for name in filter(str.isdigit, os.listdir("/proc")):
            with contextlib.suppress(OSError):
                if self.directory in process_link(name, "cwd") + process_link(name, "exe"):
                    found.append(int(name))
        return found

    def press_ctrl_c(self):
        if self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGINT)
        return self.process.wait(PATIENCE_S)


def follow_instructions(player):
    player.wait_whole("n1")
    for command in player.commands:
        if command.startswith("bin/psql"):
            expect(player.type(command, "SELECT current_database(), pg_is_in_recovery();"), "app", "| f")
        elif command.startswith("tail"):
            expect(player.type(command), "==> n1/", "==> n2/")
    player.type(player.printed("writer@"), "CREATE TABLE kept AS SELECT 'still here';")
    expect(player.type(player.printed("rehearse") + " --duration 3s"), "PASSED")
    player.type(player.printed("switchover"))
    player.wait_whole("n2")
    player.type(player.printed("kill"))
    player.wait_whole("n1")
    expect(player.type(player.printed("writer@"), "TABLE kept;"), "still here")


def end_witness(player):
    daemon = next(pid for pid in player.processes() if process_link(pid, "cwd").endswith("/w1"))
    os.kill(daemon, signal.SIGKILL)
    wait_for("the witness's next daemon", lambda: "raftmgrd of w1 has ended" in read_file(player.output.name) and
             player.type("bin/rmctl -f w1/raftmgr.conf status"), PATIENCE_S, 0.2)


def clean_up(player):
    """The bystander stands for a shell in which the user looks at the data directory."""
    running = player.processes()
    with subprocess.Popen([*player.become, "cat"], stdin=subprocess.PIPE, cwd=f"{player.directory}/n1/data") as bystander:
        hold("Ctrl-C ends the cluster with the status 0", player.press_ctrl_c() == 0)
        hold("the user's own process is spared", bystander.poll() is None)
    hold("all processes of the cluster have ended", running and not any(map(alive, running)))
    hold("its directory is removed", not os.path.exists(player.directory))


@variant("play-cluster-as-user", "without root", given={"as_user": True})
@scenario(durability=None, bare=BARE)
def play_cluster(_stage, note, as_user=False):
    """each command that make cluster prints works, a daemon that ends is started again, and Ctrl-C removes everything"""
    uid, gid, _ = account()
    if as_user and not run_as_account(["test", "-x", DEMO]):
        note("left out: the user postgres cannot read this tree")
        return
    become = ["setpriv", f"--reuid={uid}", f"--regid={gid}", "--init-groups", "--"] if as_user and os.geteuid() == 0 else []
    with tempfile.NamedTemporaryFile() as output:
        player = Player(become, output)
        try:
            player.read_instructions()
            follow_instructions(player)
            end_witness(player)
            clean_up(player)
        finally:
            player.press_ctrl_c()
