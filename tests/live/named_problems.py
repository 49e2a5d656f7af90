"""The problems of status by their names (src/core/problems/problems.def), and their commands."""

import re
import shlex

from shell import Failure, wait_for

SHOWN_S = 90
COMMAND_S = 120


def rows(asked, about=None):
    """The problems and notes in the status of a node or a cluster, optionally only those about one node."""
    return [row for row in (asked.status() or {}).get("named_problems", []) if not about or row["node_id"] == about.number]


def names(asked, about=None):
    """The set of their names."""
    return {row["name"] for row in rows(asked, about)}


def texts(asked, about=None):
    """The sentences of the members' problems in the status of a node or a cluster, optionally those of one node."""
    return [each for member in (asked.status() or {}).get("members") or []
            if not about or member["node_id"] == about.number for each in member["problems"]]


def text(asked, about=None):
    """The same as one text."""
    return " ".join(texts(asked, about))


def wait(asked, name, about=None, within_s=SHOWN_S, command=False, quotes=()):
    """Waits until status shows the problem, and returns its row. quotes: names of files or nodes that its text must have."""
    def find():
        shown = rows(asked, about)
        for row in shown:
            if row["name"] == name and (row["command"] or not command) and all(word in row["text"] for word in quotes):
                return row
        raise Failure(str([(row["name"], row["text"]) for row in shown]))

    return wait_for(f"status to show {name}" + " with a command" * command, find, within_s)


def wait_gone(asked, name, about=None, within_s=SHOWN_S):
    """Waits until status answers without the problem."""
    def is_gone():
        status = asked.status()
        return status and not any(row["name"] == name and (not about or row["node_id"] == about.number)
                                  for row in status["named_problems"])

    wait_for(f"{name} to end", is_gone, within_s)


def follow(asked, name, about=None, first=None):
    """Pastes the problem's command into a shell on the host that status names, and waits until the problem has ended.

    first: does what the text asks for before the command. A command that asks for a confirmation code gets it.
    """
    row = wait(asked, name, about, command=True)
    node = next((one for one in asked.cluster.nodes if one.name == row["run_on"]), asked)
    rmctl = shlex.join([node.cluster.program("rmctl"), "-f", node.conf])

    def paste(command):
        return node.host.run(["sh", "-c", f'rmctl() {{ {rmctl} "$@"; }}; {command}'], False, COMMAND_S)

    if first:
        first()
    done = paste(row["command"])
    if code := re.search(r"--confirm=\w+", done.stderr):
        done = paste(f"{row['command']} {code.group()}")
    if done.returncode != 0:
        raise Failure(f"status has offered '{row['command']}' for {name}, which fails: {done.stderr}")
    wait_gone(asked, name, about)
    return done
