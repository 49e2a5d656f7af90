"""A standby that the primary has left far behind is not offered for reads."""

import named_problems
from checks import hold
from helpers.routes import HTTP_PORT, dsn, get
from shell import stays, wait_for
from trial import scenario

READS = ("/replica", "/read-only", "/replica?lag=10MB")
LIMIT_S = 30
NO_WAL = "table ip live {\nchain out { type filter hook output priority 0; ip daddr %s tcp dport 5432 drop; }\n}\n"


@scenario(root=True, fresh=True, data=3, witnesses=1, http_listen=f"0.0.0.0:{HTTP_PORT}")
def stale_reads(trial):
    """a standby without WAL fails the checks for reads, but not while the primary is idle or none is known"""
    cluster, primary, (node, other) = trial.cluster, trial.primary, trial.standbys

    def answers(asked):
        return {get(trial, asked, path)[0] for path in READS}

    trial.load.stop()
    primary.sql("ALTER SYSTEM SET autovacuum = off")    # its WAL would end the idleness
    primary.sql("SELECT pg_reload_conf()")
    primary.sql("SELECT pg_sleep(1)")
    node.host.inside(["nft", "-f", "-"], input=NO_WAL % primary.host.address)
    stays("reads from both standbys of an idle primary", lambda: answers(node) == answers(other) == {200}, LIMIT_S + 5, 1)
    primary.sql("CREATE TABLE unseen AS SELECT generate_series(1, 1000)", database="app")
    wait_for("the unfed standby to fail the checks", lambda: answers(node) == {503}, LIMIT_S + 10, 0.5)
    named_problems.wait(cluster.witnesses[0], "standby_stale", about=node)
    readers = dsn(trial, "--read-only")
    hold("dsn leaves it out for reads only",
         node.host.address not in readers and other.host.address in readers and node.host.address in dsn(trial))
    hold("the other standby passes", answers(other) == {200})

    node.host.cut([each.host for each in cluster.others(node)])
    wait_for("reads while no primary is known", lambda: get(trial, node, "/replica")[0] == 200, 15, 0.5)
    node.host.heal()
    wait_for("the standby to catch up", lambda: node.value("SELECT count(*) FROM unseen", database="app") == "1000", 60)
    wait_for("the standby to pass again", lambda: answers(node) == {200}, 15, 0.5)
    trial.begin_load()
