"""Checks of facts and texts that many scenarios share."""

from shell import Failure, wait_for

SAID_S = 90


def hold(what, true):
    """Fails unless the condition, which `what` describes, is true."""
    if not true:
        raise Failure(f"this should hold: {what}")


def expect(text, *parts):
    """Fails unless the text contains each part. rmctl wraps its lines, so a line break may take the place of a space."""
    if missing := [part for part in parts if part not in text and part not in " ".join(text.split())]:
        raise Failure(f"{missing} is not in: {text}")


def wait_says(node, *texts, command="status", deadline_s=SAID_S):
    """Waits until `rmctl COMMAND` on the node prints all these texts. Returns its output as one line."""
    def said():
        shown = " ".join(node.rmctl(command, check=False).stdout.split())
        expect(shown, *texts)
        return shown
    return wait_for(f"rmctl {command} on {node.name} to say {texts}", said, deadline_s)
