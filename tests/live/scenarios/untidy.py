"""postgresql.conf and pg_hba.conf in the many ways in which PostgreSQL accepts them."""

import os

import named_problems
from helpers.hosts import FreshHosts, settings_of
from shell import Failure, stays, wait_for, write_file
from trial import scenario

PATIENCE_S = 40
CHECK_S = 2.5  # raftmgrd asks PostgreSQL about its files within this time
OTHERS = "local all all trust\nhost replication repmgr samenet scram-sha-256\nhost app writer samenet trust\n"
RULES = {
    "a continued line with CRLF": (OTHERS + "host all \\\n  repmgr samenet scram-sha-256\n").replace("\n", "\r\n"),
    "a group with capitals": OTHERS + "host all +OnCall samenet scram-sha-256\n",
    "a list of 400 users": OTHERS + "host all " + "colleague, " * 399 + "repmgr samenet scram-sha-256\n",
    "a file of names": OTHERS + "host all @admins samenet scram-sha-256\n",
    "hostssl without TLS": "hostssl all all all cert\n" + OTHERS + "host all repmgr samenet scram-sha-256\n",
}


def client_gets_in(node):
    """Whether an application may log in."""
    where = f"host={node.host.address} port={node.pg_port} user=writer dbname=app"
    return node.host.run([os.path.join(node.cluster.pg, "psql"), "-Xw", where, "-c", "SELECT"], check=False).returncode == 0


def restart_with(cluster, what, rules):
    """Puts the rules into effect, and restarts the primary in its place."""
    primary = cluster.primary()
    write_file(os.path.join(primary.data, "pg_hba.conf"), rules, 0o600, cluster.place.owner)
    primary.sql("SELECT pg_reload_conf()")
    stays(f"no problem with {what}", lambda: "configuration" not in named_problems.text(primary, primary), CHECK_S, 0.5)
    said = primary.rmctl("restart", timeout_s=2 * PATIENCE_S).stderr
    if not client_gets_in(primary) or cluster.primary() is not primary:
        raise Failure(f"with {what}, the primary did not come back: {said}")
    for words in ('user "repmgr", database', "could not load pg_hba.conf"):
        if primary.host.count_in(words, "log", "postgresql.log"):
            raise Failure(f"with {what}, raftmgrd was locked out: the server's log has '{words}'")
    cluster.wait_settled()


def found_cluster(stage):
    cluster = stage.new_cluster(data=2, witnesses=1)
    cluster.claim_tested = True
    cluster.found()
    return cluster


@scenario(durability=None, bare="it replaces pg_hba.conf", unfenced="only a server without the module reads the copy")
def untidy_rules(stage, note):
    """a restart of the primary does not depend on how pg_hba.conf is written, and an error in it locks nobody out"""
    cluster = found_cluster(stage)
    primary = cluster.primary()
    primary.sql('CREATE ROLE "OnCall"; GRANT "OnCall" TO repmgr')
    write_file(os.path.join(primary.data, "admins"), "postgres # and\nrepmgr\n", 0o600, cluster.place.owner)
    for what, rules in RULES.items():
        restart_with(cluster, what, rules)
        note(what)

    path = os.path.join(primary.data, "pg_hba.conf")
    good = RULES["a file of names"]
    for wrong in ("host shop clerk samenet scram\n", "host all all samenet scram\n"):
        write_file(path, wrong + good, 0o600, cluster.place.owner)
        wait_for("the error in the status", lambda: f'{path}", line 1' in named_problems.text(primary, primary), PATIENCE_S, 0.2)
        if primary.rmctl("restart", "--dry-run", check=False).returncode == 0:
            raise Failure("--dry-run says yes to a restart with an error in pg_hba.conf")
        primary.rmctl("restart", check=False, timeout_s=2 * PATIENCE_S)
        wait_for("clients, with the last rules that were right", lambda: client_gets_in(primary), PATIENCE_S, 0.2)
        wait_for("the error after the restart", lambda: "invalid authentication method" in named_problems.text(primary, primary),
                 PATIENCE_S, 0.2)
        write_file(path, good, 0o600, cluster.place.owner)
        wait_for("the end of the problem", lambda: "configuration" not in named_problems.text(primary, primary), PATIENCE_S, 0.2)
        cluster.wait_settled()
    if cluster.primary() is not primary:
        raise Failure("an error in pg_hba.conf has caused a failover")


PARTS = {f"many/{number:03}.conf": f"shop.part = {number}\n" for number in range(100)}
PARTS.update({
    "tuning/president.conf": "Include '../deeper/./memory.conf'\n",
    "deeper/memory.conf": "maintenance_work_mem = 17MB\n",
    "deeper/plain": "shop.plain = yes\n",
    "tuning/old.conf/ignored": "",
    "clerks": "@more-clerks\n",
    "more-clerks": "writer\n",
})
LINES = f"""INCLUDE_DIR './tuning/'
include_dir many
include_if_exists deeper/plain
shop.straße = 1
shop.terms = '{"long " * 2000}'
"""


class UntidyHosts(FreshHosts):
    """The first server's configuration is spread over many files."""

    def start_plain(self, node):
        for name, text in PARTS.items():
            if os.path.dirname(name):
                node.host.mkdir(os.path.join("etc", name.split("/")[0]))
                node.host.mkdir(os.path.join("etc", os.path.dirname(name)))
            write_file(node.host.path("etc", name), text, 0o640, self.place.owner)
        with open(os.path.join(node.data, "postgresql.conf"), "a", encoding="utf-8") as file:
            file.write(LINES)
        with open(node.host.path("etc", "deeper", "memory.conf"), "a", encoding="latin-1") as file:
            file.write("shop.city = 'Genève' # à vérifier\n")
        with open(os.path.join(node.data, "pg_hba.conf"), "a", encoding="utf-8") as file:
            file.write("host app @clerks samenet trust\n")
        super().start_plain(node)


@scenario(durability=(), bare="its configuration lies where Debian puts it")
def untidy_clone(stage, _note):
    """a clone brings all that the configuration includes, however it is written, and names what it cannot bring"""
    cluster = stage.new_cluster(data=2, witnesses=0, kind=UntidyHosts)
    cluster.claim_tested = True
    first, second = cluster.data_nodes
    cluster.found()
    found = settings_of(second, "maintenance_work_mem", "shop.part", "shop.plain", "shop.straße")
    if found != ["17MB", "99", "yes", "1"] or len(second.value("SHOW shop.terms")) != 10000:
        raise Failure(f"the standby was started with {found}")
    stays("no problem with the files",
          lambda: all("configuration" not in named_problems.text(node, node) for node in (first, second)), CHECK_S, 0.5)

    second.host.kill()
    write_file(first.host.path("site.conf"), "", 0o640, cluster.place.owner)
    with open(first.host.path("etc", "deeper", "plain"), "a", encoding="utf-8") as file:
        file.write("include '../../site.conf'\n")
    said = cluster.clone(second, first, "--force", "--dry-run", "--copy-external-config-files=").stderr
    if f'"{second.host.path("site.conf")}" is missing on this host' not in said:
        raise Failure(f"a file without which the standby does not start is not named: {said}")
