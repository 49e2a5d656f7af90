"""The cluster keeps a pg_hba.conf of real size, and each change of its rules is in force when an operator expects it."""

import os

import named_problems
from helpers.hba import BARE, RULE, WAIT_S, import_lines, logs_in, rules_of
from shell import Failure, stays, wait_for, write_file
from trial import scenario

RULES = [f"host shop{number} clerk{number} 10.{number // 250}.{number % 250}.0/24 scram-sha-256" for number in range(1100)]
PARAMETERS = [f"postgresql.app.option_{number:03} = 'value {number}'" for number in range(200)]


def expect_refused(node, lines, *words):
    before = node.rmctl("config", "export").stdout, rules_of(node)
    answer = import_lines(node, lines, check=False)
    if answer.returncode == 0 or not all(word in answer.stderr for word in words):
        raise Failure(f"the import was not refused with {words}: {answer.stderr}")
    if before != (node.rmctl("config", "export").stdout, rules_of(node)):
        raise Failure("a refused import has changed something")


def removal_is_quiet(node):
    node.rmctl("hba", "add", RULE)
    stays("the rule", lambda: RULE in rules_of(node), 2, 0.5)  # each node lists its lines once a second
    said = node.rmctl("hba", "remove", RULE).stderr
    if "WARNING" in said or RULE in rules_of(node):
        raise Failure(f"a plain removal says: {said}")


@scenario(durability=(), bare=BARE)
def many_rules(stage, note):
    """nearly 64 KiB of rules and parameters are imported, checked at once, and reach a node that joins later"""
    cluster = stage.new_cluster()
    first, second = cluster.data_nodes
    witness = cluster.witnesses[0]
    cluster.found()
    first.sql("CREATE ROLE clerk LOGIN")
    first.rmctl("member", "set", witness.name, "untrusted", "yes")
    kept = [line for line in first.rmctl("config", "export").stdout.splitlines() if " = " in line][:-1]
    lines = kept + PARAMETERS + [f"hba = '{rule}'" for rule in RULES]
    witness.host.kill()
    for node in cluster.data_nodes:  # one of them has to forward its command to the leader
        import_lines(node, lines + [f"hba = '{RULE}'"] * (node is second))
    if not all(logs_in(node, node) and node.value("SHOW app.option_199") == "value 199" for node in (first, second)):
        raise Failure("the import has returned before its rules and parameters were in force")
    if first.rmctl("hba", "list").stdout.splitlines() != RULES + [RULE]:
        raise Failure("the rules are not those of the file, in its order")
    witness.boot()
    cluster.wait_settled()
    note("imported")

    expect_refused(first, lines + ["hba = 'host app clerk all trsut'", f"hba = '{RULE}'"], f":{len(lines) + 1}:", "trsut")
    expect_refused(second, ["postgresql.jit = 'off'", "postgresql.work_mem = 'much'"] + lines, ":2:", "work_mem")
    expect_refused(first, lines + [f"hba = '{rule.replace('shop', 'mall')}'" for rule in RULES[:200]], "64 KiB")
    first.rmctl("hba", "remove", RULE)
    removal_is_quiet(second)
    if "hba_not_compared" in named_problems.names(first) or first.rmctl("status", check=False).returncode != 0:
        raise Failure(f"status: {first.status_text()}")
    note("refused")

    exported = first.rmctl("config", "export").stdout
    second.host.kill()
    second.boot()
    cluster.wait_settled()
    if second.rmctl("config", "export").stdout != exported:
        raise Failure("a node has read other settings from its log")


@scenario(durability=(), bare=BARE)
def rule_is_removed(stage, _note):
    """a plain removal of a rule prints no warning"""
    cluster = stage.new_cluster(1, 0)
    cluster.found()
    removal_is_quiet(cluster.data_nodes[0])


@scenario(durability=(), bare=BARE, unfenced="only a server without the module reads the copy")
def edit_needs_reload(stage, _note):
    """on a server that reads raftmgr's copy of pg_hba.conf, an edit counts with the operator's reload, and no sooner"""
    cluster = stage.new_cluster(2, 0)
    node = cluster.data_nodes[0]
    cluster.found()
    node.sql("CREATE ROLE clerk LOGIN")
    node.rmctl("restart", timeout_s=WAIT_S)
    cluster.wait_settled()
    if "raftmgr" not in os.path.basename(node.value("SHOW hba_file")):
        raise Failure("the server does not read the copy")
    before = rules_of(node)
    path = os.path.join(node.data, "pg_hba.conf")
    write_file(path, f"{RULE}\n{before}", 0o600, node.host.place.owner)
    stays("the refusal without a reload", lambda: not logs_in(node, node), 7, 0.5)
    node.sql("SELECT pg_reload_conf()")
    if not logs_in(node, node):
        raise Failure("the reload has not brought the rule")
    write_file(path, before, 0o600, node.host.place.owner)
    os.kill(node.postmaster(), 1)  # SIGHUP, sooner than raftmgrd can copy the file
    wait_for("the reload right behind an edit", lambda: not logs_in(node, node), WAIT_S, 0.1)
