"""Helpers for scenarios that upgrade PostgreSQL."""

import contextlib
import functools
import subprocess

import majors
from shell import Failure, write_file

WAIT_S = 120


def needs(*versions):
    """The scenario runs only if these versions are here."""
    def decorate(function):
        @functools.wraps(function)
        def run(stage, note, **given):
            lacking = majors.lacking(*versions)
            return note(lacking) if lacking else function(stage, note, **given)
        return run
    return decorate


class Cases:
    """`with case("name"):` notes a failure and goes on. The end of the outer block raises them all."""

    def __init__(self):
        self.failures = []

    @contextlib.contextmanager
    def __call__(self, name):
        try:
            yield
        except Failure as failure:
            self.failures.append(f"{name}: {failure}")

    def __enter__(self):
        return self

    def __exit__(self, kind, error, _trace):
        if self.failures and kind in (None, Failure):
            raise Failure("\n  ".join([*self.failures, *([str(error)] if error else [])]))


def begin(node, *words):
    """Runs rmctl in the background. end() gives its exit status, and what it has said."""
    write_file(node.host.path("rmctl.log"), "", owner=node.host.place.owner)
    child = node.host.start([node.cluster.program("rmctl"), "-f", node.conf, *words], "rmctl.log")

    def end(limit_s=majors.UPGRADE_S):
        try:
            status = child.wait(limit_s)
        except subprocess.TimeoutExpired:
            status = None
        with open(node.host.path("rmctl.log"), encoding="utf-8") as file:
            return status, " ".join(file.read().split())
    return end
