"""raftmgr.conf as people keep it: behind a link, with a doubtful line, or with an error made while the daemon runs."""

import os
import signal

import named_problems
from shell import Failure, wait_for, write_file
from trial import scenario

PATIENCE_S = 30


def reload_until(node, what, condition):
    node.daemon.send_signal(signal.SIGHUP)
    wait_for(what, condition, PATIENCE_S, 0.1)


@scenario(durability=None, bare="it has a single node")
def typed_configuration(stage, _note):
    """a reload follows the link anew; a member starts with a doubtful file and status says so; a new node does not"""
    cluster = stage.new_cluster(data=1, witnesses=0)
    cluster.claim_tested = True
    node = cluster.nodes[0]
    node.configure()
    with open(node.conf, encoding="utf-8") as file:
        clean = file.read()

    def link_to(version, more):
        path = os.path.join(node.host.mkdir(version), "raftmgr.conf")
        write_file(path, clean + more, 0o644, cluster.place.owner)
        os.unlink(node.conf)
        os.symlink(path, node.conf)

    def setting(name):
        return node.ask("config_show")["node"][name]

    def daemon_ends(*words):
        return node.host.run([cluster.program("raftmgrd"), "-f", node.conf, *words], check=False)

    cluster.make_secret()
    if daemon_ends("--check-confg").returncode != 1 or daemon_ends("--help").returncode != 0:
        raise Failure("an unknown option must give 1, and --help 0")
    link_to("doubtful", "event_notifications = none;\n")
    if "semicolon" not in daemon_ends().stderr:
        raise Failure("a node that is no member has started with a doubtful file")
    write_file(node.host.path("beside.conf"), "post_promote = “/bin/true beside”\n", 0o644, cluster.place.owner)
    link_to("one", "include_if_exists 'beside.conf'\n")
    cluster.initdb(node)
    node.start_daemon()
    cluster.wait_control(node)
    node.rmctl("primary", "register", "--superuser", "postgres", timeout_s=PATIENCE_S)
    link_to("two", "include_if_exists 'beside.conf'\npre_demote = '/bin/true two'\n")
    reload_until(node, "the second file", lambda: setting("pre_demote") == "/bin/true two")
    if setting("post_promote") != "/bin/true beside":
        raise Failure(f"the reload has lost the included file: {setting('post_promote')}")

    link_to("doubtful", "event_notifications = none;\n")
    reload_until(node, "a problem for the file that was not loaded", lambda: "not loaded" in named_problems.text(node, node))
    node.stop_daemon()
    node.start_daemon()
    wait_for("a problem for the doubt", lambda: "taken literally" in named_problems.text(node, node), PATIENCE_S, 0.1)
    if setting("event_notifications") != "none;" or node.rmctl("config", "check", check=False).returncode != 1:
        raise Failure("a member must read its file literally, and config check must fail")
    link_to("one", "")
    reload_until(node, "the end of the problem", lambda: "configuration" not in named_problems.text(node, node))
