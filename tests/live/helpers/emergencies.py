"""Helpers for scenarios that run an operator's emergency commands."""

import json
import re

from shell import Failure, wait_for

PROMOTE_S = 90
REGISTER_S = 90
ELECTION_BITS = 28  # of a token; the epoch is above them


def code_of(survivor, trial, other=None):
    """What the command says before anything is changed, and the code in it. None: the other survivor has more data."""
    shown = survivor.rmctl("standby", "promote", check=False)
    said = shown.stdout + shown.stderr
    if other and f'node "{other.name}" (ID: {other.number}) has more data' in said:
        return None
    found = re.search(r"--confirm=(\w+)", said)
    answers = [f'node "{other.name}" (ID: {other.number}) answers'] if other else []
    for wanted in [f'missing: node "{trial.primary.name}"', "must be stopped", "later commits are lost", *answers]:
        if not found or wanted not in said:
            raise Failure(f"standby promote does not say '{wanted}': {said}")
    return found.group(1)


def rejoin(node):
    """Waits until the status of a removed node names the command, and runs it. A member that has stayed needs none."""
    def is_back():
        status = node.status() or {}
        primary = status.get("primary") or {}
        return primary.get("token", 0) >> ELECTION_BITS and status["writable"] and \
            primary["node_id"] in [other.number for other in node.cluster.writable_nodes()]

    if wait_for(f"{node.name} to say how it comes back", lambda: "register --force" in node.status_text() and "by hand" or
                is_back(), 30) == "by hand":
        node.rmctl("standby" if node.is_data else "witness", "register", "--force", timeout_s=REGISTER_S)


def take_back_code(asked, returned):
    """Waits until `member take-back` lists these nodes. Returns its code."""
    def shown():
        said = asked.rmctl("member", "take-back", "--dry-run").stderr
        return all(f'node "{node.name}"' in said for node in returned) and re.search(r"--confirm=(\w+)", said)
    return wait_for("the hosts to be listed", shown, REGISTER_S, 0.5).group(1)


def go_on_alone(node):
    """Runs the command as an operator who does not read what it says."""
    def shown():
        done = node.rmctl("standby", "promote", check=False)
        return re.search(r"--confirm=(\w+)", done.stdout + done.stderr)
    code = wait_for(f"{node.name} to print a confirmation code", shown, 60).group(1)
    node.rmctl("standby", "promote", f"--confirm={code}", timeout_s=PROMOTE_S)


def words_of(node, *command):
    done = node.rmctl(*command, check=False, timeout_s=REGISTER_S)
    return " ".join((done.stdout + done.stderr).split())


def told(node, *words, check=True):
    """rmctl failover WORDS --json on this node: its result, or None where it was refused."""
    done = node.rmctl("failover", *words, "--json", check=check)
    return json.loads(done.stdout) if done.returncode == 0 else None


def waits(node, *texts):
    """The open failover, once what it waits for and the reasons name all of these."""
    def found():
        operation = (node.status() or {}).get("operation") or {}
        said = " ".join([operation.get("waiting_for") or ""] + (operation.get("why") or []))
        return operation.get("kind") == "failover" and all(text in said for text in texts) and said
    return wait_for(f"a failover that names {texts}", found, 30, 0.1)
