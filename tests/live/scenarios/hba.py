"""An application logs in after a change of the primary, or status has said before that it could not."""

import os
import shutil

from checks import hold, refused
from helpers.hba import BARE, LATER, RULE, WAIT_S, logs_in, rules_of
from helpers.server_settings import first_line, named, not_named
from shell import Failure, run, wait_for
from trial import scenario
from wal import switch_to


def rule_refused(node, rule, words):
    before = rules_of(node)
    refused(node, ["hba", "add", rule], words)
    hold(f"the refusal of '{rule}' leaves the file as it was", rules_of(node) == before)


def differences_are_named(cluster, primary, standby):
    undo = first_line(primary, RULE, "pg_hba.conf")
    said = standby.rmctl("propose-switchover", "--to", standby.name, "--dry-run", timeout_s=WAIT_S).stderr
    if RULE not in said:
        raise Failure(f"the checks of the switchover do not name the rule: {said}")
    named(cluster, primary, f"{standby.name} lacks", f"rmctl hba add '{RULE}'")
    undo()
    undo = first_line(primary, "staff anna clerk", "pg_ident.conf")
    named(cluster, primary, "pg_ident.conf", "staff anna clerk")
    undo()
    not_named(cluster, primary, "lacks")


@scenario(durability=(), bare=BARE)
def rules_on_all_nodes(stage, note):
    """a rule on the primary alone is named; one of rmctl hba holds after a switchover, and reaches a node that was down"""
    cluster = stage.new_cluster()
    first, second = cluster.data_nodes
    client = cluster.witnesses[0]
    cluster.found()
    first.sql("CREATE ROLE clerk LOGIN")
    differences_are_named(cluster, first, second)
    note("named")

    first.rmctl("restart", timeout_s=WAIT_S)  # with a synchronous standby, it then reads raftmgr's copy of the file
    cluster.wait_settled()
    rule_refused(first, "host app @missing all trust", "missing")
    rule_refused(second, "host app clerk all trsut", "trsut")
    rule_refused(first, "host all all all reject", "lock out")
    second.rmctl("hba", "add", RULE)
    second.rmctl("hba", "add", "host all all 192.0.2.0/24 scram-sha-256")
    switch_to(cluster, second)
    if not logs_in(client, second) or logs_in(client, second, "postgres"):
        raise Failure(f"the new primary does not follow the rule: {rules_of(second)}")
    note("switchover")

    cluster.wait_settled()
    first.host.kill()
    second.rmctl("hba", "add", LATER)
    second.rmctl("hba", "remove", RULE)
    first.boot()
    wait_for("the node that was down to follow", lambda: logs_in(client, first, "postgres"), WAIT_S, 0.5)
    listed = first.rmctl("hba", "list").stdout.splitlines()
    if logs_in(client, first) or logs_in(client, second) or listed[1:] != [LATER]:
        raise Failure(f"the removed rule is still there: {listed}")
    cluster.wait_settled()


def link_installation(node):
    """Gives the node a directory of programs that links to the real ones, and returns it.

    A copy of postgres looks for its libraries and shared files relative to itself, so those are linked too.
    """
    real = [os.path.realpath(path) for path in run([os.path.join(node.cluster.pg, "pg_config"), "--bindir", "--pkglibdir",
                                                    "--sharedir"]).stdout.splitlines()]
    own = [node.host.path("programs", os.path.relpath(path, os.path.commonpath(real))) for path in real]
    for source, target in zip(real, own):
        os.makedirs(target)
        for name in os.listdir(source):
            os.symlink(os.path.join(source, name), os.path.join(target, name))
    return own[0]


def install_postgres(node, bindir):
    """As dpkg does it."""
    path = os.path.join(bindir, "postgres")
    shutil.copy(os.path.join(node.cluster.pg, "postgres"), f"{path}.new")
    os.rename(f"{path}.new", path)


@scenario(durability=(), bare=BARE, unfenced="only a server without the module reads the copy")
def group_rule_and_new_program(stage, note):
    """status asks for a restart when postgres is replaced; raftmgr, admitted as the member of a group, performs it"""
    cluster = stage.new_cluster(1, 0)
    node = cluster.data_nodes[0]
    bindir = link_installation(node)
    install_postgres(node, bindir)
    node.configure(pg_bindir=bindir)
    cluster.found()
    node.sql("CREATE ROLE agents; CREATE ROLE others; GRANT agents TO repmgr")
    first_line(node, "host all +others all reject\nhost all +agents all trust\nhost all repmgr all reject", "pg_hba.conf")
    node.sql("SELECT pg_reload_conf()")
    groups = node.host.path("state", "groups")
    wait_for("raftmgrd to learn its groups", lambda: os.path.exists(groups), WAIT_S, 0.2)
    node.rmctl("restart", timeout_s=WAIT_S)
    cluster.wait_settled()
    node.rmctl("hba", "add", RULE)  # the server reads raftmgr's copy of the file now
    node.sql("CREATE ROLE clerk LOGIN")
    wait_for("the rule to hold", lambda: logs_in(node, node), WAIT_S, 0.2)
    note("group")

    not_named(cluster, node, "new postgres program")
    install_postgres(node, bindir)
    named(cluster, node, "needs a restart", "new postgres program")
    node.rmctl("restart", timeout_s=WAIT_S)
    not_named(cluster, node, "new postgres program")
