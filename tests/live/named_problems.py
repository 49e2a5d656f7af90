"""The problems of status by their names (src/core/problems.def), and their commands."""

import shlex

from shell import Failure, wait_for

SHOWN_S = 60
COMMAND_S = 120


def rows(asked, about=None):
    """The problems and notes in the status of a node or a cluster, optionally only those about one node."""
    return [row for row in (asked.status() or {}).get("named_problems", []) if not about or row["node_id"] == about.number]


def names(asked, about=None):
    """The set of their names."""
    return {row["name"] for row in rows(asked, about)}


def wait(asked, name, about=None, within_s=SHOWN_S, command=False):
    """Waits until status shows the problem, with a command if one is asked for. Returns its row."""
    return wait_for(f"status to show {name}" + " with a command" * command, lambda: next(
        (row for row in rows(asked, about) if row["name"] == name and (row["command"] or not command)), None), within_s)


def wait_gone(asked, name, about=None, within_s=SHOWN_S):
    """Waits until status answers without the problem."""
    def is_gone():
        status = asked.status()
        return status and not any(row["name"] == name and (not about or row["node_id"] == about.number)
                                  for row in status["named_problems"])

    wait_for(f"{name} to end", is_gone, within_s)


def follow(asked, name, about=None):
    """Pastes the problem's command into a shell on the host that status names, and waits until the problem has ended."""
    row = wait(asked, name, about, command=True)
    node = next((one for one in asked.cluster.nodes if one.name == row["run_on"]), asked)
    rmctl = shlex.join([node.cluster.program("rmctl"), "-f", node.conf])
    done = node.host.run(["sh", "-c", f'rmctl() {{ {rmctl} "$@"; }}; {row["command"]}'], False, COMMAND_S)
    if done.returncode != 0:
        raise Failure(f"status has offered '{row['command']}' for {name}, which fails: {done.stderr}")
    wait_gone(asked, name, about)
    return done
