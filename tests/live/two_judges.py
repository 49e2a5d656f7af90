"""The judges of the search with two clusters. Each failure begins with the name of its judge."""

import contextlib
import json

import named_problems
from acks import stored_ids
from checks import hold
from regions import FOLLOW_S, ask, confirmed, insert
from shell import Failure, Hopeless, now_us, wait_for

NOTICED_S = 50    # a stream that stands is reported after 30 s
PROMOTED_S = 60   # the guide's 45 s for a sick node, and the promotion itself


@contextlib.contextmanager
def judging(name):
    """Names the judge in a failure, which no outer wait repeats."""
    try:
        yield
    except Failure as failure:
        raise Hopeless(f"{name}: {failure}") from failure


def promotion(sound, source_end=None):
    """With one sound node, the first attempt succeeds in time. Returns the new primary."""
    begun_us = now_us()
    with judging("promotion"):
        if source_end:
            ask(sound, "cluster", "promote", "--source-end", source_end)
        else:
            confirmed(sound, "cluster", "promote")
        hold(f"it takes less than {PROMOTED_S} s", now_us() - begun_us < PROMOTED_S * 1e6)
        return sound.cluster.node(sound.status()["primary"]["node_id"])


def has_rows(node, label):
    """Whether the server has such rows. None: it does not answer."""
    if node.host.frozen:
        return None
    try:
        return bool(node.sql(f"SELECT 1 FROM live_rows WHERE host = '{label}'", "app", timeout_s=2))
    except Failure:
        return None


def truth(asked, primary, within_s=NOTICED_S):
    """A new commit reaches each node, or status stops claiming that it does."""
    label = f"at {now_us()}"
    insert(primary, 1, label)

    def agrees():
        done = asked.rmctl("status", "--json", check=False)
        for member in json.loads(done.stdout)["members"]:
            if not (shown := member["source"]) or (has := has_rows(asked.cluster.node(member["node_id"]), label)):
                continue
            hold(f"status fails while {member['node_name']} lacks a commit", done.returncode != 0)
            hold(f"that node is not shown as following: {shown}", not shown["following"] and shown["lag_bytes"] != 0)
            hold("a server that does not answer is not promotable", has is not None or not shown["promotable"])
        return True

    with judging("truth"):
        wait_for("a true status", agrees, within_s, 0.5)


def no_harm(main, copy, within_s=FOLLOW_S):
    """No slot of a standby cluster keeps old rows at the source, and none is left on the side that follows."""
    xid = main.primary().value("SELECT txid_current()")
    ours = "SELECT slot_name FROM pg_replication_slots WHERE slot_name ^@ 'rmctl_follower_'"

    def released():
        for node in main.data_nodes + copy.data_nodes:
            left = node.sql(ours + (f" AND xmin::text::int8 <= {xid}" if node.cluster is main else ""))
            hold(f"{node.host.name} has released {left}", not left)
        return True

    with judging("harm"):
        wait_for("the slots", released, within_s, 1)


def no_new_copy(*sides):
    """Status asks for no rebuild."""
    with judging("copy"):
        for side in sides:
            for row in named_problems.rows(side.nodes[0]):
                hold(f"no rebuild is advised: {row['text']}", "node reinit" not in (row["command"] or ""))


def no_loss(primary, writer):
    """The new primary has each row that the old side has acknowledged."""
    lost = {row.id for row in writer.acks()} - stored_ids(primary, [writer])
    with judging("loss"):
        hold(f"all rows are there, but {len(lost)} are not", not lost)
