"""Helpers for scenarios that change and compare raftmgr's settings."""

from shell import Failure

WAIT_S = 40


def same(found, wanted):
    if found != wanted:
        raise Failure(f"{found!r} in place of {wanted!r}")
