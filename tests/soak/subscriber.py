"""The subscriber of a case with slot=subscriber, and its judge. It follows the remedies of docs/logical-replication.md."""

import named_problems
from helpers.logical import COPY_S, DELIVERY_S, has_copy, ids_on
from shell import Failure, wait_for

NAMED_S = 15
REPORTS = {"slot_on_standby", "slot_lost", "slot_consumer_ahead"}


def reports_on(node):
    return {row["name"] for row in named_problems.rows(node) if row["name"] in REPORTS and "sales" in row["text"]}


def look_after(play):
    """Runs whenever the cluster is whole. A lost slot must be named, and planned work must not have lost it."""
    primary = play.cluster.wait_primary()
    if not has_copy(primary):
        wait_for("status to name the lost slot", lambda: reports_on(primary), NAMED_S, 0.3)
        play.pause(2)   # a former primary that has just returned may still report the slot
    if not (named := reports_on(primary)):
        return
    play.outcomes.append(f"status has named the slot: {', '.join(sorted(named))}")
    if play.all_planned:
        raise Failure(f"planned work has harmed the slot: {named}")
    if "slot_consumer_ahead" in named and play.cluster.durability != "async":
        raise Failure("status doubts the subscriber, although no commit can have been lost")
    if "raftmgr_slot_" not in primary.rmctl("cluster", "event", "--all").stdout:
        raise Failure(f"no event goes with {named}")
    if "slot_on_standby" in named:
        named_problems.follow(primary, "slot_on_standby")
        primary = play.cluster.wait_settled()
    if reports_on(primary):
        play.cluster.subscription.resynchronize()
    wait_for("the report to end", lambda: not reports_on(primary), COPY_S, 0.3)


def subscriber(play, primary, within_s=DELIVERY_S):
    """The subscriber has exactly the primary's rows. The judge `rows` compares those with the acknowledged ones."""
    if play.slot_complaints:
        raise Failure("; ".join(play.slot_complaints))
    if subscription := play.cluster.subscription:
        subscription.check_rows(primary, within_s)
        play.tell(f"the subscriber has all {len(ids_on(subscription.server))} rows")
