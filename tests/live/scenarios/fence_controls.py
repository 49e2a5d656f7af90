"""Controls: without the fence module, the tests of fence_module.py fail, each at its own gap."""

import re
import signal

from helpers.fence import BARE, INSERT, Session, found_with_stuck_standby, interrupt_and_repeat, offer_confirmation, thaw_and_read
from patience import COMMITS_WAIT
from shell import Failure
from trial import scenario

CONTROL = "it shows what the module prevents"


def must_fail(words, test, *arguments):
    try:
        test(*arguments)
    except Failure as failure:
        if not re.search(words, str(failure)):
            raise
        return str(failure)
    raise Failure(f"without the module, the test does not fail with {words!r}")


@scenario(root=True, bare="the replaced primary would answer the application too", unfenced=CONTROL)
def stale_read_control(trial):
    """without the module, a replaced primary that thaws before its guard answers with old rows, and commits"""
    trial.note(must_fail("the replaced primary has answered: '(old|UPDATE 1)", thaw_and_read, trial))  # whichever is first


@scenario(durability=None, bare=BARE, unfenced=CONTROL, patient=COMMITS_WAIT)
def canceled_commit_control(stage, note):
    """without the module, the repetition of a canceled commit is acknowledged, though no standby has the row"""
    primary, receiver = found_with_stuck_standby(stage, "off")
    must_fail("and no standby has it", interrupt_and_repeat, primary, receiver, 1, INSERT.format(1), "pg_cancel_backend")
    Session(primary).ask(INSERT.format(1), "INSERT 0 0")
    note("the repetition got INSERT 0 0")
    primary.host.signal(receiver, signal.SIGCONT)


@scenario(durability=None, bare=BARE, unfenced=CONTROL, patient=COMMITS_WAIT)
def standbys_name_control(stage, note):
    """without the module, a program with the name of the synchronous standby confirms a commit"""
    primary, receiver = found_with_stuck_standby(stage, "off")
    note(must_fail("in the standby's place: 'INSERT 0 1", offer_confirmation, primary, receiver))
    primary.host.signal(receiver, signal.SIGCONT)
