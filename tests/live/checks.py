"""Checks of facts and texts that many scenarios share."""

from shell import Failure, wait_for

SAID_S = 90
REFUSED_S = 120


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
    return wait_for(f"rmctl {command} on {node.name} to say {texts}", said, deadline_s, 0.2)


def failed(done, *parts):
    """Fails unless this program has ended with an error, and has printed each part."""
    if done.returncode == 0:
        raise Failure(f"{' '.join(done.args)} was accepted: {done.stdout}{done.stderr}")
    expect(done.stdout + done.stderr, *parts)


def refused(node, words, *parts, timeout_s=REFUSED_S, **kwargs):
    """Fails unless `rmctl WORDS` on the node ends with an error that has each part."""
    done = node.rmctl(*words, check=False, timeout_s=timeout_s, **kwargs)
    failed(done)
    expect(done.stderr, *parts)
