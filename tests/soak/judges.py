"""What must hold after a case. The judges read the writers' records, the servers' tables and the estimate of status.

Each raises Failure. controls.py shows that each notices its kind of damage.
"""

import os
import signal

import changes
import outages
from acks import overlap_us, wait_caught_up
from async_loss import check_lost_rows
from backups import Archive
from events import EVENTS
from majors import DIGESTS, QUERY_S
from session import Session
from shell import Failure
from subscriber import subscriber
from trial import THAW_OVERLAP_US

AMCHECK_MAJOR = 14
CONFLICTS_MAX = 5
BTREES = ("SELECT bt_index_check(c.oid, true) FROM pg_class c JOIN pg_am a ON a.oid = relam"
          " WHERE amname = 'btree' AND relkind = 'i' AND relpersistence = 'p'")


def undisturbed(read, *arguments, **options):
    """Repeats a reading that a standby has cancelled: autovacuum goes on, and max_standby_streaming_delay may be 0."""
    for _ in range(CONFLICTS_MAX):
        try:
            return read(*arguments, **options)
        except Failure as failure:
            if "conflict with recovery" not in str(failure):
                raise
    return read(*arguments, **options)


def ids_on(node):
    return {int(number) for number, in node.sql("SELECT id FROM live_rows", database="app", timeout_s=QUERY_S)}


def come_to_rest(play):
    """Ends the load and its prepared transactions. Returns the primary."""
    play.clients.stop()
    play.receipts.stop()
    primary = play.cluster.wait_primary()
    for node in play.cluster.data_nodes:
        if node.in_recovery() is not None:
            node.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name IN ('chore', 'writer')")
    with Session(primary) as session:
        session.sql("SET synchronous_commit = local")   # the cluster may not be whole
        play.clients.commit_prepared(session)
        session.sql("SELECT pg_logical_emit_message(true, 'soak', 'the end')")
    return primary


def rows(play, primary):
    """Each acknowledged row is on the last primary. With async, a primary that has failed may lose its last ones."""
    acks, stored = play.clients.acks(), ids_on(primary)
    lost = [row for row in acks if row.id not in stored]
    if not lost:
        return
    what = f"{len(lost)} rows that {' and '.join(sorted({row.host for row in lost}))} acknowledged are not on {primary.name}"
    if play.cluster.durability != "async" or all(EVENTS[step["what"]].planned for step in play.steps):
        raise Failure(f"{what}: {[row.id for row in lost[:5]]}")
    check_lost_rows(play.cluster, acks, {row.id for row in lost}, play.receipts, play.replaced)
    play.tell(f"within the bound of async: {what}")


def one_writer(play, _primary):
    """No two servers acknowledge at once. With async, one that thaws without the module may, until its guard runs."""
    cluster = play.cluster
    excused = cluster.durability == "async" and not cluster.has_module
    acks = [row for row in play.clients.acks() if not (excused and any(
        row.host == host and 0 <= row.sent_us - moment < THAW_OVERLAP_US for host, moment in play.thaws))]
    certain, _, witness = overlap_us(acks)
    if certain:
        raise Failure(witness)


def equal(play, primary):
    """All nodes have the same rows."""
    wait_caught_up(play.cluster, play.cluster.data_nodes)
    query = DIGESTS.format(schemas="public")
    wanted = dict(primary.sql(query, database="app", timeout_s=QUERY_S))
    for node in play.cluster.data_nodes:
        has = dict(undisturbed(node.sql, query, database="app", timeout_s=QUERY_S))
        if different := sorted(name for name in {*wanted, *has} if wanted.get(name) != has.get(name)):
            raise Failure(f"{node.name} has other rows than {primary.name} in {different}")


def amcheck(play, _primary):
    """Tables and indexes of each node are sound."""
    cluster = play.cluster
    for node in cluster.data_nodes:
        if cluster.major < AMCHECK_MAJOR:
            undisturbed(node.sql, BTREES, database="app", timeout_s=QUERY_S)
        else:
            undisturbed(node.host.run, [os.path.join(cluster.pg, "pg_amcheck"), "-h", node.host.path("sockets"), "-p",
                                        str(node.pg_port), "-U", "postgres", "--heapallindexed", "-d", "app"], timeout_s=QUERY_S)


def restore(play, primary):
    """The base backup and the archive give each acknowledged row that the primary has."""
    archive = play.cluster.archive
    if isinstance(archive, Archive):
        wanted = {row.id for row in play.clients.acks()} & ids_on(primary)
        try:
            archive.catch_up(primary)
        finally:
            play.followed += archive.followed
        if lost := wanted - ids_on(archive.restore()):
            raise Failure(f"the restore lacks {len(lost)} of {len(wanted)} acknowledged rows")


def outage(play, _primary):
    """No outage is longer than twice the estimate, or than a fixed limit."""
    if over := [outages.describe(each) for each in play.outages if outages.too_long(each)]:
        raise Failure("; ".join(over))


def survivable(play, _primary):
    """A whole cluster that can survive the loss of a host says so."""
    if play.denials:
        raise Failure(play.denials[0])


def sessions(play, _primary):
    """Sessions live through all that they live through without a manager, but for a silence or a stall beyond its limit."""
    if play.watch.complaints:
        raise Failure("; ".join(play.watch.complaints))


def commands(play, _primary):
    """No rmctl crashes or hangs. On a whole cluster, and without another event, it succeeds and has its effect."""
    if play.failed_commands:
        raise Failure("; ".join(play.failed_commands))


def unaided(play, _primary):
    """The cluster becomes whole without an operator, except in the known gaps."""
    if play.unexcused:
        raise Failure("; ".join(play.unexcused))


def result(play, _primary):
    """A restore, a drill or an upgrade that ends with 0 has the right rows. Returns the primary, at rest."""
    try:
        changes.KINDS[play.cluster.case["change"]](play).run()
    finally:
        play.followed += set(getattr(play.cluster.archive, "followed", ())) - set(play.followed)
    return come_to_rest(play)


def daemons(play, _primary):
    """No daemon has ended but by the case's signals."""
    for node in play.cluster.nodes:
        for daemon in node.daemons:
            if daemon.poll() not in (None, 0, -signal.SIGKILL, -signal.SIGTERM):
                raise Failure(f"a daemon of {node.name} has ended with {daemon.returncode}")


def verdicts(play):
    """Plays the case. Returns the complaints by the name of the judge."""
    found = {}

    def ask(name, function, *arguments):
        try:
            return function(*arguments)
        except Failure as failure:
            found.setdefault(name, str(failure))
            return None
    ask("whole", play.run)
    whole = not found
    for node in play.cluster.nodes if found else ():
        ask("whole", lambda node=node: play.tell(f"status on {node.name}: {node.status_text()}"))
    primary = ask("whole", come_to_rest, play)
    changed = play.cluster.case["change"] != "none"
    for judge in (one_writer, outage, survivable, commands, unaided, *[rows] * bool(primary)):
        ask(judge.__name__.replace("_", "-"), judge, play, primary)
    if changed and whole and primary:
        primary = ask("result", result, play, primary)
    for judge in (sessions, daemons, *(subscriber, equal, amcheck, *[restore] * (not changed)) * (whole and bool(primary))):
        ask(judge.__name__, judge, play, primary)
    return found
