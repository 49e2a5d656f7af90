"""The ledger of a search, with one line for each case that has run, and its summary."""

import collections
import contextlib
import json
import os
import statistics

import matrix
import outages


class Results:
    """The last line of a name counts."""

    def __init__(self, path):
        self.path = path
        self.lines = []
        os.makedirs(os.path.dirname(os.path.abspath(path)), exist_ok=True)
        with open(path, "a+", encoding="utf-8") as file:
            file.seek(0)
            for line in file:
                with contextlib.suppress(ValueError):   # a run was killed in the middle of this line
                    self.lines.append(json.loads(line))

    def find(self, name, values, programs=None):
        """The last result of this very case, with these programs or with any."""
        return next((line for line in reversed(self.lines) if line["name"] == name and line["case"] == values and
                     programs in (None, line["programs"])), None)

    def add(self, result):
        self.lines.append(result)
        with open(self.path, "a", encoding="utf-8") as file:
            file.write(json.dumps(result) + "\n")


def summary(results):
    """Lines for people. The last one counts as tools/tally.sh expects it."""
    lines = []
    failed = [result for result in results if result["complaints"]]
    for kind, crashed in (("PostgreSQL failed", True), ("host lost", False)):
        found = [(outage, result["name"]) for result in results for outage in result["outages"]
                 if (outage["what"] in ("crash", "backend-killed")) == crashed and (outage["whole"] or outages.too_long(outage))]
        if found:
            worst, name = max(found, key=lambda pair: pair[0]["ms"])
            median, starved, estimate = (statistics.median(outage[key] for outage, _ in found)
                                         for key in ("ms", "starved_ms", "estimate_ms"))
            lines.append(f"outage, {kind}: {len(found)} times; median {median:.0f} ms ({starved:.0f} ms without a processor, "
                         f"{estimate:.0f} ms estimated); worst {worst['ms']} ms, in {name}")
    if results:
        lines.append(f"a case took {statistics.mean(result['seconds'] for result in results):.1f} s, and "
                     f"{statistics.mean(result['processor_s'] for result in results):.1f} s of a processor")
    if periods := sum(result.get("periods", 0) for result in results):
        lines.append(f"sessions had to live through {periods} periods")
    if lasting := [(result["lasting_outage_s"], result["name"]) for result in results if result.get("lasting_outage_s")]:
        lines.append(f"after a lasting fault, clients committed again within {max(lasting)[0]} s; that was in {max(lasting)[1]}")
    if outcomes := collections.Counter(text for result in results for text in result.get("outcomes", ())):
        lines.append("; ".join(f"{text}: {count}" for text, count in sorted(outcomes.items())))
    names = collections.defaultdict(list)
    for result in results:
        for judge in result["complaints"]:
            names[f"failed, {judge}"].append(result["name"])
        for judge in result.get("unconfirmed", ()):
            names[f"not confirmed by a second run, {judge}"].append(result["name"])
        if result["followed"] and result["name"] not in matrix.CELLS and "lasting_outage_s" not in result:
            names["needed a command of status"].append(result["name"])
    lines += [f"{title}: {' '.join(found)}" for title, found in sorted(names.items())]
    return [*lines, f"{len(results) - len(failed)} passed, {len(failed)} failed"]
