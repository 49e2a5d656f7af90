"""Commands tell a new operator the next step, and that step works."""

import glob
import json
import os
import re
import shlex

import restoring
from checks import expect, hold
from helpers.major_upgrades import Cases
from shell import Failure, wait_for
from trial import scenario

WAIT_S = 120


def timeouts_of(node):
    """The three timeouts as this node has them."""
    settings = json.loads(node.rmctl("config", "show", "--json").stdout)["cluster"]
    return [settings[name] for name in ("lease_ttl", "failure_timeout", "raft_election_timeout")]


@scenario(durability=None, bare="it only changes settings")
def settings_tell_their_effect(stage, _note):
    """one command sets the timeouts for virtual machines, and config set says whether a restart is needed"""
    cluster = stage.new_cluster()
    cluster.found()
    node = cluster.primary()
    with Cases() as case:
        with case("timeouts"):
            expect(node.rmctl("config", "set", "timeouts", "vm").stderr, "failure_timeout is 5s")
            expect(node.rmctl("config", "set", "timeouts", "fast", check=False).stderr, "vm or default")
            node.rmctl("config", "set", "raft_heartbeat", "200ms")
            expect(node.rmctl("config", "reset", "timeouts", check=False).stderr, "lower raft_heartbeat")
            wait_for("the timeouts", lambda: all(timeouts_of(one) == ["10s", "5s", "1s"] for one in cluster.nodes), WAIT_S)
            node.rmctl("config", "reset", "raft_heartbeat")
            expect(node.rmctl("config", "reset", "timeouts").stderr, "lease_ttl is 2500ms", "(was vm)")
        with case("restart"):
            expect(node.rmctl("config", "set", "--postgresql", "shared_buffers", "24MB").stderr, "rmctl restart --pending")
            expect(node.rmctl("config", "set", "--postgresql", "work_mem", "5MB").stderr, "no restart is needed")
            node.rmctl("restart", "--pending", timeout_s=WAIT_S)
            expect(node.rmctl("config", "set", "--postgresql", "shared_buffers", "24MB").stderr, "no restart is needed")


def finish_at_terminal(node, answer):
    """Returns what `restore --finish` prints on a terminal at which this answer is typed."""
    command = shlex.join([node.cluster.program("rmctl"), "-f", node.conf, "restore", "--finish"])
    return node.host.run(["env", "SHELL=/bin/sh", "script", "-qec", command, "/dev/null"], False, WAIT_S, input=answer).stdout


@scenario(durability=None, bare=restoring.BARE)
def restore_tells_next_steps(stage, _note):
    """pg_dump reaches the copy, the server logs no refusal, and --finish asks before it removes all of the old data"""
    cluster = restoring.new_cluster(stage)
    cluster.back_up()
    node = cluster.primary()
    target = restoring.mark(cluster, "kept")
    node.sql("DROP TABLE marks", database="app")
    hold("the role lacks the right", node.value("SELECT has_function_privilege('repmgr', 'pg_switch_wal()', 'EXECUTE')") == "f")
    said = node.rmctl("restore", "--to", target, "--backup", cluster.backups, timeout_s=WAIT_S).stderr
    with Cases() as case:
        with case("pg_dump"):
            if not (socket := re.search(r"-h \S+ -p \d+", said)):
                raise Failure(f"no socket is named: {said}")
            dump = node.host.run([os.path.join(cluster.pg, "pg_dump"), *shlex.split(socket.group()), "-U", "postgres",
                                  "-t", "marks", "app"])
            expect(dump.stdout, "CREATE TABLE public.marks", "kept")
        with case("the log"):
            log = node.host.run(["cat", node.host.path("log", "postgresql.log")]).stdout
            hold("it has no refusal", "permission denied for function pg_switch_wal" not in log)
        restoring.commit(cluster, node)
        (old,) = glob.glob(f"{node.data}.before-*")
        node.host.run(["sh", "-ec", 'for name in saved fetched; do mkdir -p "$0-$name"; echo WAL >"$0-$name/segment"; done',
                       f"{old}/pg_wal/raftmgr"])
        with case("the question"):
            expect(finish_at_terminal(node, "no\n"), "the old data is kept")
            hold("the old data is there", os.path.exists(f"{old}/PG_VERSION"))
        with case("the removal"):
            said = finish_at_terminal(node, "yes\n")
            hold(f"the old directory is gone: {said}", not os.path.exists(old))
