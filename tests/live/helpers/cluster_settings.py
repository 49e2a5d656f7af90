"""Helpers for scenarios that change and compare raftmgr's settings."""

from shell import Failure

WAIT_S = 40


def has(text, *parts):
    if missing := [part for part in parts if part not in text]:
        raise Failure(f"{missing} is not in: {text}")


def refused(node, words, *parts, **kwargs):
    answer = node.rmctl(*words, check=False, timeout_s=WAIT_S, **kwargs)
    if answer.returncode == 0:
        raise Failure(f"{words} {kwargs} was accepted: {answer.stdout} {answer.stderr}")
    has(answer.stderr, *parts)


def same(found, wanted):
    if found != wanted:
        raise Failure(f"{found!r} in place of {wanted!r}")


def problems(node):
    status = node.status() or {"members": []}
    return " ".join(text for member in status["members"] if member["node_id"] == node.number
                    for text in member["problems"])
