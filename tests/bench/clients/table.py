"""The goals for each client, and the table of the events."""

from clients.events import DRIVERS, EVENTS, FAULTS, PLANNED, POOLED, Outcome, Seen
from helpers.drivers import EACH, KEPT

LATE_MAX_S = 0.3


def misses(event: str, seen: Seen) -> list[str]:
    allowed = event in FAULTS or (event in PLANNED and seen.mode == KEPT)
    found = ["hangs"] if seen.hangs else []
    if seen.errors > allowed:
        found.append(f"{seen.errors} error{'s' * (seen.errors > 1)}")
    if event in FAULTS and not seen.hangs and seen.late_s > LATE_MAX_S:
        found.append(f"{seen.late_s:.2f} s late")
    return found


def complaints(outcome: Outcome) -> list[str]:
    return [*filter(None, [outcome.problem, outcome.lost and f"{outcome.lost} rows lost"]),
            *(f"{seen.driver} {seen.mode}: {', '.join(found)}" for seen in outcome.sessions
              if (found := misses(outcome.event, seen)))]


def span(values: list[float], form: str) -> str:
    if not values:
        return ""
    low, high = f"{min(values):{form}}", f"{max(values):{form}}"
    return low if low == high else f"{low} to {high}"


def cells(outcomes: list[Outcome], drivers: tuple[str, ...]) -> str:
    """The range over these drivers and all rounds."""
    event = outcomes[0].event
    sessions = [seen for outcome in outcomes for seen in outcome.sessions if seen.driver in drivers]
    missed = any(misses(event, seen) for seen in sessions) or any(outcome.problem or outcome.lost for outcome in outcomes)
    return " | ".join([
        span([outcome.server_s for outcome in outcomes if not outcome.problem], ".2f"),
        "hangs" if any(seen.hangs for seen in sessions) else span([seen.wait_s for seen in sessions], ".2f"),
        span([seen.late_s for seen in sessions if event in FAULTS and not seen.hangs], "+.2f"),
        *(span([seen.errors for seen in sessions if seen.mode.startswith(mode)], "d") for mode in (KEPT, EACH, POOLED)),
        "MISSED" if missed else "met"])


def show(outcomes: list[Outcome], by_driver: bool) -> None:
    print("\nSeconds without a commit, and errors of one session: the range over all drivers and rounds\n\n"
          "| event | contender | rounds | at the server | at a client | after the server | errors: kept session "
          "| connection for each request | through PgBouncer | goal |\n" + "|---" * 10 + "|")
    for event in EVENTS:
        for name in dict.fromkeys(outcome.contender for outcome in outcomes):
            if own := [outcome for outcome in outcomes if (outcome.event, outcome.contender) == (event, name)]:
                for drivers in [(driver,) for driver in DRIVERS] if by_driver else [DRIVERS]:
                    print(f"| {event} | {name}{f', {drivers[0]}' * by_driver} | {len(own)} | {cells(own, drivers)} |")
