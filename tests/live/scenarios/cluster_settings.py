"""Settings that are made once for all nodes, and the file that has all of them."""

import os
import signal

from checks import expect, refused
from helpers.cluster_settings import WAIT_S, same
from helpers.poolers import PROGRAM, Pooler
from helpers.routes import VIRTUAL, addresses_of, says, start_holder
from shell import Failure, stays, wait_for, write_file
from trial import scenario
from wal import switch_to

END = "end = 'of settings'\n"
ODD = {"log_line_prefix": "%m '#' \\n \\\\ \"é\" \u201c\u00a0\u200b ", "application_name": "", "app.note": "a = b # ''"}
RULES = ['host "a #b" zoe 10.1.0.0/16 reject', "host app anna all trust", "host app bert all trust"]


def answers_http(cluster, node, port):
    return cluster.client.run(["curl", "-s", "--noproxy", "*", "-m", "2", f"http://{node.host.address}:{port}/liveness"],
                              check=False).returncode == 0


def address_on(cluster, holder):
    wait_for(f"the address to be on {holder.name if holder else 'no host'}",
             lambda: [node for node in cluster.data_nodes if addresses_of(node)] == ([holder] if holder else []), WAIT_S, 0.2)


def reload_with(node, **settings):
    node.configure(**settings)
    node.daemon.send_signal(signal.SIGHUP)


def check_told_addresses(cluster, first, witness):
    """No member can make a host take the address of its router, or one of another network."""
    router = VIRTUAL.rsplit(".", 1)[0] + ".201"
    first.host.inside(["ip", "route", "add", "10.123.0.0/16", "via", router])
    for address, problem in ((router, "is a router"), ("10.124.0.1/16%eth0", "is not inside"), (f"{VIRTUAL}/8", "is not inside")):
        witness.rmctl("config", "set", "virtual_address", address)
        says(first, f"cannot have the virtual address: {address.split('/')[0]} {problem}")
        if f"{address.split('/')[0]}/" in first.host.inside(["ip", "-brief", "address"]).stdout:
            raise Failure(f"the host has taken {address}")
        witness.rmctl("config", "reset", "virtual_address")
    for words, part in ((("virtual_address", cluster.nodes[1].host.address), "is the address of node"),
                        (("virtual_address", "10.0.0.1:5432"), "not an IP address"), (("http_listen", "10.0.0.1:8008"), "a port"),
                        (("http_listen", "7654"), "has port 7654"), (("pgbouncer", "host=a password=x"), "password"),
                        (("pgbouncer", "host=a", "port=1"), "quotes"), (("pgbouncer_pause_timeout", "5"), "ms")):
        refused(witness, ["config", "set", *words], part)


@scenario(durability=(), root=True, program=PROGRAM, bare="its servers listen at all addresses from the start")
def settings_for_all_nodes(stage, note):
    """one command gives all nodes the address, the HTTP port and the poolers, also one that joins; a file wins"""
    cluster = stage.new_cluster()
    (first, second), witness = cluster.data_nodes, cluster.witnesses[0]
    cluster.before_first_start = lambda node: write_file(os.path.join(node.data, "postgresql.auto.conf"),
                                                         "listen_addresses = '*'\n", 0o600, cluster.place.owner)
    for node in cluster.nodes:
        node.configure(join=[] if node is first else [first])
    first.configure(pgbouncer_pause_timeout="3s")
    cluster.initdb(first)
    cluster.begin(first)
    cluster.join(witness)
    start_holder(first)
    witness.rmctl("config", "set", "virtual_address", VIRTUAL)
    witness.rmctl("config", "set", "http_listen", "8008")
    address_on(cluster, first)
    start_holder(second)
    expect(cluster.join(second).stderr, "lacks pgbouncer_pause_timeout", "rmctl config set pgbouncer_pause_timeout")
    cluster.wait_settled()
    wait_for("HTTP on all nodes", lambda: all(answers_http(cluster, node, 8008) for node in cluster.nodes), WAIT_S, 0.3)
    note("a node that joins has them")

    pooler = Pooler(cluster)
    pooler.configure(pgbouncer=None, pgbouncer_config=None)
    second.rmctl("config", "set", "pgbouncer", pooler.console)
    second.rmctl("config", "set", "pgbouncer_config", pooler.host.path("%a.ini"))
    switch_to(cluster, second)
    address_on(cluster, second)
    pooler.wait_led(second)
    second.stop_daemon()
    second.start_daemon()
    stays("the address over a restart", lambda: addresses_of(second), 4, 0.05)
    note("they follow a switchover")

    reload_with(first, http_listen=f"{first.host.address}:8010")
    wait_for("the file to win", lambda: answers_http(cluster, first, 8010), WAIT_S, 0.3)
    expect(second.rmctl("config", "set", "http_listen", ":8009").stderr, f'"{first.name}" keeps the http_listen')
    wait_for("the new port", lambda: answers_http(cluster, witness, 8009), WAIT_S, 0.3)
    if answers_http(cluster, witness, 8008) or answers_http(cluster, first, 8009):
        raise Failure("a former port is still open, or the file does not win")
    rows = [[cell.strip() for cell in line.split("|")] for line in first.rmctl("config", "show").stdout.splitlines()[2:]]
    sources = {row[0]: row[4] for row in rows}
    order = [row[4].split(",")[0] for row in rows]
    if (sources["virtual_address"], sources["http_listen"], sources["voters_max"]) != \
            ("cluster", "file, in place of the cluster's", "default") or \
            order != sorted(order, key=["cluster", "file", "default"].index):
        raise Failure(f"config show says {sources}")
    expect(second.host.run(["cat", os.path.join(second.data, "raftmgr.cluster-settings")]).stdout, VIRTUAL, pooler.console)
    reload_with(second, virtual_address="")
    address_on(cluster, None)
    reload_with(second, virtual_address=None)
    address_on(cluster, second)
    for name in ("virtual_address", "http_listen", "pgbouncer"):
        witness.rmctl("config", "reset", name)
    address_on(cluster, None)
    wait_for("the port to close", lambda: not answers_http(cluster, second, 8009), WAIT_S, 0.3)
    switch_to(cluster, first)
    check_told_addresses(cluster, first, witness)


def export(node):
    return node.rmctl("config", "export").stdout


def imports(node, text, *options):
    return node.rmctl("config", "import", "-", *options, input=text, timeout_s=4 * WAIT_S)


def check_wrong_files(node, text):
    """Each has a valid change before its mistake."""
    body = text.replace("voters_max = '7'", "voters_max = '3'").removesuffix(END)
    line = f"standard input:{body.count(chr(10)) + 1}:"
    for wrong, part in (("postgresql.work_memm = '1MB'", "unrecognized"), ("postgresql.maintenance_work_mem = 'x'", "invalid"),
                        ("postgresql.port = 1", "each host"), ("postgresql.max_wal_senders = 1", "at least"),
                        ("hba = 'host app carl all trusty'", "trusty"), ("hba = 'host all all all reject'", "lock out"),
                        (f"hba = '{RULES[1]}'", "twice"), ("voters_max = 5", "twice"), ("node_id = 3", "raftmgr.conf"),
                        ("member = 'n1 priority high'", "number"), ("member = 'n1 upstream_node_id 1'", "another"),
                        ("format_max = 77", "only be none"), ("pgbouncer = 'hots=a'", "hots"), ("<html>", "name")):
        refused(node, ["config", "import", "-"], line, part, input=f"{body}{wrong}\n{END}")
    for wrong, part in (("", "no settings"), (body, "may have been cut"), (text[:-5], "quote"), (text + text, "behind")):
        refused(node, ["config", "import", "-"], "standard input:", part, input=wrong)
    same(export(node), text)


def check_interruptions(cluster, texts):
    """Two imports at once, or the end of a daemon: the cluster has one whole file."""
    first, second, witness = cluster.nodes
    before = export(first)
    for number, text in enumerate(texts):
        write_file(first.host.path(f"{number}.conf"), text)
    for victim in (None, second):
        runs = [node.host.start([cluster.program("rmctl"), "-f", node.conf, "config", "import",
                                 first.host.path(f"{number}.conf")], "import.log")
                for number, node in enumerate((second, witness))]
        if victim:
            wait_for("its import to begin", lambda node=victim: "config_import" in node.log_tail(3), WAIT_S, 0.005)
            victim.stop_daemon(signal.SIGKILL)
            victim.start_daemon()
        statuses = [run.wait(2 * WAIT_S) for run in runs]
        if 0 not in statuses or export(first) not in [text for text, status in zip(texts, statuses) if victim or status == 0]:
            raise Failure(f"the imports ended with {statuses}, and left: {export(first)}")
        imports(first, before)
    cluster.wait_settled()


def check_own_rule_stays(node, empty):
    """The only rule for raftmgr is one of the cluster, and a file has forgotten it."""
    node.rmctl("hba", "add", "host all,replication repmgr all scram-sha-256")
    node.host.run(["sed", "-i", r"\, repmgr [0-9.]*/24 ,d; /^local.*\(replication\|all\)/s/all\( *trust\)/postgres\1/; /::1/d",
                   os.path.join(node.data, "pg_hba.conf")])
    refused(node, ["config", "import", "-"], "no rule would be left for raftmgr", "nothing has changed", input=empty)


@scenario(durability=(), bare="an import removes the rules and parameters that it does not have")
def settings_as_a_file(stage, note):
    """an export imports into another cluster and gives the same text; a wrong or interrupted import changes nothing"""
    cluster = stage.new_cluster()
    (first, second), witness = cluster.data_nodes, cluster.witnesses[0]
    cluster.found()
    empty = export(first)
    for name, value in ODD.items():
        first.rmctl("config", "set", "--postgresql", name, value)
    for rule in RULES:
        first.rmctl("hba", "add", rule)
    for words in (("voters_max", "7"), ("format_max", "none"),
                  ("pgbouncer", "host=/nowhere/a user='x y'", "host=/nowhere/b")):
        first.rmctl("config", "set", *words)
    for words in ((second.name, "priority", "7"), (second.name, "location", "Köln 'süd' #2"), (witness.name, "vote", "voter")):
        first.rmctl("member", "set", *words)
    text = export(witness)
    for variant in (text, "\ufeff" + text.replace("\n", "\r\n").rstrip()):
        same(imports(witness, variant).stdout, "")
    check_wrong_files(second, text)
    note("wrong files")

    expect(imports(witness, empty, "--dry-run").stdout, "- voters_max = '7'", f"- member = '{second.name} priority 7'")
    same(export(first), text)
    imports(witness, empty)
    same((export(first), second.ask("hba_list")["rules"]), (empty, []))
    same([member["priority"] for member in witness.status()["members"] if member["node_id"] == second.number], [100])
    imports(witness, text)
    same((export(second), second.ask("hba_list")["rules"]), (text, RULES))
    wait_for("the value", lambda: second.value("SELECT current_setting('app.note', true)") == ODD["app.note"], WAIT_S)
    swapped = text.replace("anna", "\0").replace("bert", "anna").replace("\0", "bert")
    same(imports(first, swapped).stdout, f"- hba = '{RULES[1]}'\n+ hba = '{RULES[1]}'\n")
    note("removed, and back")

    def full(letter):
        return empty.removesuffix(END) + \
            "".join(f"postgresql.app.{letter}{number} = '{letter * 480}'\n" for number in range(7)) + \
            "\n" + "".join(f"hba = 'host app {letter}{number} all trust'\n" for number in range(13)) + "\n" + END
    for letter in "ab":
        imports(witness, full(letter))
        same(export(first), full(letter))
    imports(first, empty)
    check_interruptions(cluster, [full("c"), full("d")])
    note("full tables")

    other = stage.new_cluster(1, 1)
    other.found()
    expect(imports(other.nodes[0], text).stderr, f'no node "{second.name}"')
    same(export(other.nodes[0]), "".join(line for line in text.splitlines(True) if f"'{second.name} " not in line))
    same(imports(other.nodes[0], text).stdout, "")
    other.nodes[0].rmctl("hba", "add", "host app last all trust")
    same(other.nodes[0].ask("hba_list")["rules"], RULES + ["host app last all trust"])
    check_own_rule_stays(other.nodes[0], empty)
