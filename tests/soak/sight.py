"""What `rmctl status` tells an operator at one moment, and which slots a text speaks of."""

import json
import re

from consumers import NAME
from shell import Failure

# "12 more", "60 logical slots"
COUNT = re.compile(r"(?<![\w/.:-])(\d+) (?:more\b|further\b|others?\b|(?:[a-z]+ ){0,3}slots\b)")


def slots_in(text):
    return set(re.findall(NAME, text))


def unmentioned(names, text):
    """Those of these slots that the text neither names nor counts. A list may be cut short if it says how many are left."""
    left = {name for name in names if not re.search(rf"\b{name}\b", text)}
    counted = sum(int(number) for line in text.splitlines() if "slot" in line for number in COUNT.findall(line))
    return left if counted < len(left) else set()


def some(names):
    names = sorted(names)
    return ", ".join(names[:3]) + f" and {len(names) - 3} more" * (len(names) > 3)


def key_of(row):
    """What identifies a problem, whose text may contain times and sizes."""
    return row["name"], row["node_id"], frozenset(slots_in(row["text"]))


def describe(rows):
    """The first problem of each name."""
    return "; ".join(f"{row['name']}: {row['text']}" for row in {row["name"]: row for row in reversed(rows)}.values())


class Sight:
    def __init__(self, cluster):
        self.node = cluster.primary() or cluster.nodes[0]
        done = self.node.rmctl("status", "--json", check=False)
        if not done.stdout.startswith("{"):
            raise Failure(f"status on {self.node.host.name} has ended with {done.returncode}: {done.stderr}")
        self.exit_status = done.returncode
        self.status = json.loads(done.stdout)
        self.rows = self.status["named_problems"]
        self.problems = [row for row in self.rows if row["severity"] != "note"]

    def reports(self, node=None):
        """The problems and notes, one in each line. With a node, only those about that node or the whole cluster."""
        return "\n".join(row["text"] for row in self.rows if not node or row["node_id"] in (0, node.number))

    def risks(self, node=None):
        """All that status says about slots which a failover would lose, or has lost.

        With a node, it leaves out a slot of which it says that only other standbys lack a copy.
        """
        listed = [slot["name"] for slot in self.status["logical_slots"] or () if slot["state"] not in ("ready", "unknown")]
        listed += [slot["name"] for slot in (self.status["survivable"] or {}).get("lost_slots") or ()]
        text = "\n".join((" ".join(listed), self.reports(), *re.split(r"(?<=\.) ", self.node.status_text())))
        elsewhere = {slot["name"] for slot in self.status["logical_slots"] or ()
                     if node and slot["missing_on"] and node.name not in slot["missing_on"]}
        own = [row["text"] for row in self.rows if node and row["node_id"] == node.number]
        return "\n".join((re.sub(NAME, lambda found: "" if found[0] in elsewhere else found[0], text), *own))
