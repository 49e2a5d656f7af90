"""A script can go on when a command has returned, and no file or copy harms the archive by what it leaves out."""

import os

from helpers.hba import import_lines
from helpers.restores import RestorableDebian
from shell import Failure, now_us, write_file
from trial import scenario

WAIT_S = 90
PATIENCE_US = 20_000_000


def is_safe_after(node, *words, synchronous=None):
    said = node.rmctl(*words, timeout_s=WAIT_S).stderr
    status = node.ask("status")
    problems = status["problems"] + [text for row in status["members"] for text in row["problems"]]
    named = sorted(row["node_name"] for row in status["members"] if row.get("synchronous"))
    if (problems or "timed out while waiting" in said or not status["survivable"]["one_more_failure"]
            or not status["requirements"][0]["in_effect"]
            or (synchronous is not None and named != synchronous) or "parameters_differ" in str(status)):
        raise Failure(f"after rmctl {' '.join(words)}: {said}; synchronous: {named}; {problems}; {status['survivable']}; "
                      f"{status['requirements']}; {status['notes']}")


@scenario(durability=(), bare="its status must have no problem at any moment")
def commands_wait(stage, note):
    """each command returns when its effect is in force and the cluster is as safe as before, and waits for no lost node"""
    cluster = stage.new_cluster()
    first, second = cluster.data_nodes
    witness = cluster.witnesses[0]
    cluster.found()
    for node, other in ((second, first), (first, second), (second, first)):
        is_safe_after(witness if node is first else node, "switchover", node.name, synchronous=[other.name])
    note("switchover")
    is_safe_after(second, "restart", first.name, synchronous=[first.name])
    is_safe_after(second, "restart", synchronous=[first.name])
    is_safe_after(second, "node", "reinit", first.name, synchronous=[first.name])
    note("restart and reinit")
    for value in ("64MB", "32MB"):
        is_safe_after(first, "config", "set", "--postgresql", "work_mem", value)
    is_safe_after(first, "config", "reset", "work_mem")
    is_safe_after(first, "config", "set", "durability", "async", synchronous=[])
    is_safe_after(first, "config", "set", "durability", "quorum", synchronous=[first.name])
    first.rmctl("member", "set", first.name, "nosync", "yes")
    is_safe_after(first, "member", "set", first.name, "nosync", "no", synchronous=[first.name])
    first.rmctl("pause")
    is_safe_after(first, "unpause")
    note("settings")

    first.host.kill()
    for words in (("config", "set", "--postgresql", "work_mem", "8MB"), ("hba", "add", "host app clerk all trust"), ("restart",)):
        begun_us = now_us()
        said = second.rmctl(*words, timeout_s=WAIT_S).stderr
        if now_us() - begun_us >= PATIENCE_US:
            raise Failure(f"rmctl {' '.join(words)} has waited for a node that is lost: {said}")
    first.boot()
    cluster.wait_settled()


@scenario(durability=(), bare="it sets an archive of its own")
def import_keeps_safeguards(stage, _note):
    """an import turns archiving and durability down only if its file says so"""
    cluster = stage.new_cluster(1, 0)
    node = cluster.data_nodes[0]
    cluster.found()
    guarded = ["durability = 'strict'", "synchronous_count = '2'", "postgresql.archive_command = 'true'",
               "postgresql.archive_mode = 'on'", "postgresql.synchronous_commit = 'remote_apply'"]
    import_lines(node, guarded + ["postgresql.work_mem = '5MB'"])
    said = import_lines(node, []).stderr
    exported = node.rmctl("config", "export").stdout
    if "work_mem" in exported or not all(line in exported and f"{line.split()[0]} stays" in said for line in guarded):
        raise Failure(f"a file without them says {said}, and leaves {exported}")
    import_lines(node, ["durability = 'quorum'", "synchronous_count = '1'", "postgresql.archive_mode = 'off'"])
    exported = node.rmctl("config", "export").stdout
    if any(line in exported for line in guarded[:-1]):
        raise Failure(f"a file that turns them down leaves {exported}")

    node.rmctl("member", "set", node.name, "location", "north")
    said = import_lines(node, ["synchronous_locations = 'other'"]).stderr
    if f"the location of {node.name} stays" not in said or node.status()["members"][0]["location"] != "north":
        raise Failure(f"a file that needs the locations, and lacks them, says {said}")

    write_file(node.host.path("repmgr.conf"), "node_id=1\nnode_name=a\nconninfo='host=a database=b'\ndata_directory='/a'\n")
    said = node.rmctl("config", "check", node.host.path("repmgr.conf"), check=False).stdout
    if "repmgr.conf:3: conninfo" not in said:
        raise Failure(f"the check of a wrong conninfo says: {said}")


@scenario(durability=(), bare="it has an archive of its own", unfenced="the second founding would restart the server")
def copy_spares_archive(stage, _note):
    """a cluster that is founded on a server which does not write to the earlier archive prints the commands for that"""
    cluster = stage.new_cluster(data=1, witnesses=0, kind=RestorableDebian)
    node = cluster.found_first()
    copy = node.host.path("copy")
    node.host.run([os.path.join(cluster.pg, "pg_basebackup"), "-D", copy, "-c", "fast", "-h", node.host.path("sockets"), "-p",
                   str(node.pg_port), "-U", "postgres"])
    write_file(os.path.join(copy, "postgresql.conf"), "include 'raftmgr.shared-parameters.conf'\n", owner=node.host.place.owner)
    if "archive_mode = off" not in node.rmctl("detach", copy).stderr:
        raise Failure("the copy would write to the live archive, and detach does not say so")

    node.rmctl("pause")
    node.rmctl("detach")
    node.stop_daemon()
    node.rmctl("detach")
    os.rename(f"{node.conf}.detached", node.conf)
    node.host.run(["sed", "-i", "/raftmgr.shared/d", node.host.path("etc", "postgresql.conf")])
    node.start_daemon()
    cluster.wait_control(node)
    said = node.rmctl("primary", "register", timeout_s=WAIT_S).stderr
    shared = node.ask("config_show")["postgresql"]
    if "archive_command" in shared or "max_connections" not in shared or "--postgresql archive_command" not in said:
        raise Failure(f"the new cluster has {shared}, and has said: {said}")
