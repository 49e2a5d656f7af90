"""Ordinary administration has the same effects as on plain PostgreSQL, unless the manual gives a reason."""

import re
from pathlib import Path

from administration import procedures
from administration.pairs import ManagedPair, PlainPair
from checks import expect
from shell import Failure
from trial import scenario, variant

MANUAL = Path(__file__).parents[3] / "docs/reference/plain-postgresql.md"


def perform_all(pair, group):
    """The facts after each procedure."""
    facts = []
    for procedure in group:
        try:
            facts.append(pair.perform(procedure))
        except Failure as failure:
            raise Failure(f"{procedure.name}: {failure}") from failure
    return facts


def unexplained(procedure, plain, managed):
    """Describes each difference that the procedure does not allow."""
    return [f"{procedure.name}: {fact} is {managed.get(fact)!r}, but without raftmgr {plain.get(fact)!r}"
            for fact in sorted(plain.keys() | managed.keys())
            if plain.get(fact) != managed.get(fact) and fact.split()[0] not in procedures.MANAGED_SETTINGS and
            not (procedure.reason and re.fullmatch(procedure.differs, fact))]


@variant("beside_plain_control", "with stops, starts and replication", given={"group": procedures.CONTROL})
@variant("beside_plain_backups", "with backups and slots", given={"group": procedures.BACKUPS})
@variant("beside_plain_maintenance", "with roles, databases and files", given={"group": procedures.MAINTENANCE})
@scenario(durability=(), bare="a plain pair of servers gets the same installation")
def beside_plain(stage, note, group=procedures.CONFIGURATION):
    """changes of the configuration and a reboot leave the same rows, slots, settings, archive and sessions"""
    group = (*group, procedures.REBOOT)
    plain = perform_all(PlainPair(stage), group)
    managed = perform_all(ManagedPair(stage), group)
    if differences := [line for compared in zip(group, plain, managed) for line in unexplained(*compared)]:
        raise Failure("\n".join(differences))
    expect(MANUAL.read_text(encoding="utf-8"), *procedures.MANAGED_SETTINGS, *(each.reason for each in group))
    note(f"{len(group) - 1} procedures")
