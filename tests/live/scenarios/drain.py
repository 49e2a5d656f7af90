"""A standby is taken out of the read pool, and status shows sites and one verdict."""

import json
import os
import shlex

import manual
from browser import Browser
from checks import expect, hold, wait_says
from helpers.poolers import SWITCHOVER_S
from helpers.routes import HAPROXY, HTTP_PORT, dsn, example, get
from shell import wait_for, write_file
from trial import scenario

READS = ("/replica", "/read-only", "/sync", "/async", "/read-only-sync", "/quorum")
CHANGES_S = 20
# Adds a long problem to the first node, and returns the words outside of problems that take more than one line.
BROKEN_WORDS = """
document.querySelector('td[data-name=State]').insertAdjacentHTML('beforeend',
    '<div class="warn-text"><ul><li>' + 'could not connect to the server '.repeat(30) + '/x'.repeat(100) + '</li></ul></div>');
const broken = [], texts = document.createTreeWalker(document.querySelector('table'), NodeFilter.SHOW_TEXT);
while (texts.nextNode())
    for (const word of texts.currentNode.parentElement.closest('li') ? [] : texts.currentNode.data.matchAll(/\\w+/g)) {
        const range = new Range();
        range.setStart(texts.currentNode, word.index);
        range.setEnd(texts.currentNode, word.index + word[0].length);
        if (range.getClientRects().length > 1)
            broken.push(word[0]);
    }
const table = document.querySelector('table');
return table.getBoundingClientRect().right > innerWidth ? ['the table is too wide'] : broken;
"""


def read_pool(trial):
    """Returns the addresses of the servers that six connections to HAProxy's port for reads reach."""
    client = trial.cluster.client
    command = [os.path.join(trial.cluster.pg, "psql"), "-XAtc", "SELECT inet_server_addr()", "-d",
               f"host={client.address} port=5001 user=writer dbname=app"]
    return {client.run(command, check=False).stdout.strip() for _ in range(6)}


def wait_pool(trial, *nodes):
    wait_for(f"reads to go to {[node.name for node in nodes]}",
             lambda: read_pool(trial) == {node.host.address for node in nodes}, CHANGES_S, 0.3)


def check_drained(trial, node):
    """Holds that each place which offers reads or shows the node knows of the drain."""
    hold("the checks for reads fail", {get(trial, node, path)[0] for path in READS} == {503})
    hold("the node is healthy and ready", {get(trial, node, path)[0] for path in ("/health", "/readiness")} == {200})
    hold("the tag is set", json.loads(get(trial, node, "/patroni")[1])["tags"]["noloadbalance"] is True)
    expect(get(trial, node, "/metrics")[1], f'member="{node.name}"}} 1\n', "raftmgr_noloadbalance{")
    expect(get(trial, node, "/ui")[1], "drained (noloadbalance)")
    wait_says(trial.cluster.witnesses[0], f"Drained: {node.name} (noloadbalance = on, so not in the read pool)")
    hold("dsn leaves it out for reads only",
         node.host.address not in dsn(trial, "--read-only") and node.host.address in dsn(trial))


@scenario(root=True, fresh=True, data=3, witnesses=1, program=HAPROXY, http_listen=f"0.0.0.0:{HTTP_PORT}")
def drain(trial):
    """noloadbalance takes a standby out of HAProxy's read pool; it keeps replicating, and can become primary"""
    primary, (node, other), client = trial.primary, trial.standbys, trial.cluster.client
    take_out, put_back = (shlex.split(block[0].replace("db2", node.name))[1:]
                          for block in manual.blocks("Drain a standby", "operations.md"))
    client.start([HAPROXY, "-db", "-f", example(trial, "haproxy.cfg", client.directory)], "haproxy.log", group="clients")
    wait_pool(trial, node, other)
    primary.rmctl(*take_out)
    wait_pool(trial, other)
    check_drained(trial, node)

    exported = primary.host.path("drained.conf")
    write_file(exported, primary.rmctl("config", "export").stdout, owner=trial.cluster.place.owner)
    primary.rmctl(*put_back)
    wait_pool(trial, node, other)
    primary.rmctl("config", "import", exported)
    wait_pool(trial, other)

    node.stop_daemon()
    node.start_daemon()
    trial.cluster.wait_settled()
    check_drained(trial, node)
    primary.rmctl("switchover", "--to", node.name, timeout_s=SWITCHOVER_S)
    trial.cluster.wait_settled()
    hold("the primary ignores the setting", {get(trial, node, path)[0] for path in ("/primary", "/read-only")} == {200})
    wait_pool(trial, primary, other)


@scenario(root=True, fresh=True, program="chromedriver", durability=("strict",), http_listen=f"0.0.0.0:{HTTP_PORT}")
def status_views(trial):
    """the page is readable at 800 px, the table shows the sites, and --survivable agrees with Nagios"""
    primary = trial.primary
    browser = Browser(trial.cluster.place)
    try:
        browser.resize(800)
        browser.open(f"http://{primary.host.address}:{HTTP_PORT}/ui")
        broken = browser.evaluate(BROKEN_WORDS)
        hold(f"a long problem breaks no other word: {broken}", not broken)
    finally:
        browser.close()

    hold("one site needs no column", "Location" not in primary.status_text())
    primary.rmctl("member", "set", trial.standbys[0].name, "location", "south")
    wait_says(primary, "| Location", "| south")

    def codes():
        return [primary.rmctl("status", *words, check=False).returncode for words in ((), ("--survivable",), ("--nagios",))]
    wait_for("a healthy cluster that cannot lose a node", lambda: codes() == [0, 25, 1], CHANGES_S, 0.3)
    primary.rmctl("config", "set", "durability", "quorum")
    wait_for("a cluster that can", lambda: codes() == [0, 0, 0], CHANGES_S, 0.3)
    primary.rmctl("config", "set", "durability", "strict")
