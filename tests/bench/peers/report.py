"""Prints a file of results."""

from peers.goals import defeats, goals, harm
from peers.results import FAULTS, LOADS, ROUTES, Results, Time, median, worst

LEGEND = """Seconds without a commit: the median, and the worst in brackets. ">": the trial stopped waiting.
redundancy: until both standbys stream again, from the fault or from the host's return. "*": by an operator's commands.
later: the longest wait at the server after the outage. lost: acknowledged rows, of all trials. two: time with two primaries."""


def cell(times: list[Time]) -> str:
    if not times:
        return "-"
    return f"{median(times)} ({worst(times)})" if len(times) > 1 else str(times[0])


def print_table(rows: list[list[str]]) -> None:
    widths = [max(map(len, column)) for column in zip(*rows)]
    for row in rows:
        print("  ".join(text.ljust(width) for text, width in zip(row, widths)).rstrip())


def row_of(results: Results, name: str, load: str, fault: str) -> list[str]:
    trials = results.of(name, load, fault)
    later = [trial.later_wait_s for trial in trials if trial.later_wait_s is not None]
    return [name, str(len(trials)), *(cell(results.times(name, load, fault, route)) for route in ROUTES),
            cell(results.times(name, load, fault, "redundancy")) + ("*" if trials[0].by_hand else ""),
            f"{max(later):.2f}" if later else "-",
            str(sum(trial.lost or 0 for trial in trials)) + ("?" if any(trial.lost is None for trial in trials) else ""),
            f"{max(trial.two_primaries_s for trial in trials):.1f}"]


def print_list(title: str, lines: list[str]) -> None:
    if lines:
        print(f"\n{title}", *lines, sep="\n  ")


def show(results: Results) -> bool:
    """Returns False if raftmgr has missed a goal, done harm, or not come through a trial."""
    print_list("Measured:", sorted({text for result in results.all for text in (result.machine, result.version) if text}))
    print(f"\n{LEGEND}")
    for load in LOADS:
        for fault, text in FAULTS.items():
            rows = [row_of(results, name, load, fault) for name in results.contenders() if results.of(name, load, fault)]
            if rows:
                scale = max(result.scale for result in results.all if result.load == load)
                print(f"\n{text}, {load}" + (f" (scale {scale})" if scale else ""))
                print_table([["", "trials", *ROUTES.values(), "redundancy", "later", "lost", "two"], *rows])
    judged = [goal for goal in goals(results) if goal.figures]
    print(f"\nGoals ({len(list(goals(results))) - len(judged)} more are not measured):")
    print_table([["", goal.verdict, goal.text, goal.figures] for goal in judged])
    print_list("Where a peer is faster than raftmgr with its defaults:", list(defeats(results)))
    print_list("raftmgr has lost rows, or had two primaries:", harm(results))
    broken = [result for result in results.all if result.problem]
    print_list("Trials that ended early:", [f"{result.contender}, {result.load}, {FAULTS[result.fault]}: {result.problem}"
                                            for result in broken])
    return not harm(results) and all(goal.verdict != "MISSED" for goal in judged) and \
        all(result.outages or results.of(result.contender, result.load, result.fault)
            for result in broken if result.contender.startswith("raftmgr"))
