"""A false server at a known address learns no password, and the network shows no row."""

import contextlib
import hashlib
import os
import sys

import false_server
import named_problems
from checks import hold
from helpers.poolers import PORT, Pooler
from helpers.releases import OLD_PROGRAMS
from lived.certificates import Authority
from regions import insert, plain_source, standby_cluster, wait_rows
from releases import TODAY, MixedCluster
from shell import Failure, now_us, read_file, stays, wait_for, write_file
from trial import scenario

WAIT_S = 60
BARE = "it begins without TLS, and with initdb's rules"
NOTE = "server_unproved"
SECRET_ROW = "a-row-that-nobody-may-see"
BOUND = "channel_binding=require"
LAST_RELEASE = "e8f4c8af"
CLONE = ("standby", "clone", "--fast-checkpoint")


class FalseServer:
    def __init__(self, host, port):
        self.host = host
        pem = host.path("false.pem")
        write_file(pem, "".join(Authority(host.place).issue(host.address)))
        write_file(host.path("false.log"), "")
        self.process = host.start([sys.executable, false_server.__file__, host.address, str(port), pem], "false.log",
                                  group="clients", as_root=True)
        wait_for("the false server", lambda: self.lines("listening"), WAIT_S)

    def lines(self, word):
        return [line for line in read_file(self.host.path("false.log")).splitlines() if line.startswith(word)]

    def wait_attempts(self, count):
        wanted = len(self.lines("attempt")) + count
        wait_for(f"{count} logins at the false server", lambda: len(self.lines("attempt")) >= wanted, WAIT_S)

    def close(self, tolerated=()):
        self.process.kill()
        self.process.wait()
        if learned := [line for line in self.lines("learned") if line.split()[1] not in tolerated]:
            raise Failure(f"the false server at {self.host.name} has learned {learned[:5]}")


@contextlib.contextmanager
def captured(host):
    """No packet of the host has SECRET_ROW or the hash of a password."""
    path = host.path("capture")
    process = host.start([sys.executable, false_server.__file__, "--capture", path], "capture.log", group="clients",
                         as_root=True)
    wait_for("the capture", lambda: os.path.exists(path), WAIT_S)
    yield
    process.kill()
    process.wait()
    with open(path, "rb") as file:
        packets = file.read()
    hold("the capture has packets", len(packets) > 10_000)
    hold("the capture shows no row", SECRET_ROW.encode() not in packets)
    hold("the capture shows no hash of a password", b"SCRAM-SHA-256$" not in packets)


def upstream_of(node):
    return node.value("SHOW primary_conninfo")


def wait_streams(primary, standby, word):
    query = f"SELECT ssl FROM pg_stat_replication JOIN pg_stat_ssl USING (pid) WHERE application_name = '{standby.name}'"
    wait_for(f"{word} in primary_conninfo", lambda: word in upstream_of(standby), WAIT_S)
    wait_for("an encrypted stream", lambda: primary.sql(query) == [["t"]], WAIT_S)


def run_commands(node, victim):
    """Each command that logs in. Most fail, because the victim is down."""
    where = ("-h", victim.host.address, "-p", str(victim.pg_port), "-U", "repmgr", "-d", "repmgr")
    for words in (("status",), ("node", "check"), ("node", "status"), ("cluster", "event"), ("cluster", "show"),
                  ("cluster", "crosscheck"), ("cluster", "cleanup"), ("config", "check"), ("report",),
                  ("switchover", "--to", victim.name, "--dry-run"), ("restore", "--to", "1 minute ago", "--dry-run"),
                  (*where, *CLONE, "--force", "--dry-run"), ("primary", "register", "--force", "--superuser", "postgres")):
        node.rmctl(*words, check=False, timeout_s=WAIT_S)


def clone_from(stranger, victim):
    """A new host knows nothing of the server, and may meet one that needs no password. So it offers a stand-in."""
    false = FalseServer(victim.host, victim.pg_port)
    stranger.configure(join=[victim])
    for _ in false_server.WAYS:     # each run meets other ways
        hold("the clone fails", victim.cluster.clone(stranger, victim, check=False).returncode != 0)
    false.close(tolerated=false_server.WAYS)
    password = victim.cluster.password.encode()
    hashed = hashlib.md5(hashlib.md5(password + b"repmgr").hexdigest().encode() + b"salt").hexdigest()
    hold("the first clone has kept the password", not any(
        f"p b'{password.decode()}" in line or hashed in line for line in false.lines("learned")))


@scenario(long=True, root=True, fresh=True, bare=BARE, data=3, witnesses=0)
def false_members(trial):
    """a false server at the address of each member in turn: no command and no automatic action tells it anything"""
    cluster = trial.cluster
    stranger = cluster.stranger(9, "n9")
    trial.fault(now_us())
    for victim in cluster.data_nodes:
        primary = cluster.wait_settled()
        others = cluster.others(victim)
        if victim is not primary:
            victim.rmctl("switchover", "--to", victim.name, timeout_s=WAIT_S)
            cluster.wait_settled()
        # While the cluster is paused the victim stays the primary, so the standbys and the commands go on calling it.
        victim.rmctl("pause")
        victim.host.kill()
        false = FalseServer(victim.host, victim.pg_port)
        false.wait_attempts(4 * len(false_server.WAYS))
        for node in (others[0], victim):
            run_commands(node, victim)
        others[0].stop_daemon()
        others[0].start_daemon()
        false.wait_attempts(4 * len(false_server.WAYS))
        false.close()
        trial.heal()
        cluster.wait_settled().rmctl("unpause", timeout_s=WAIT_S)
        cluster.wait_settled()
        victim.host.kill()
        false = FalseServer(victim.host, victim.pg_port)
        successor = cluster.wait_primary(not_node=victim, deadline_s=WAIT_S)
        run_commands(successor, victim)
        false.close()
        with captured(victim.host):
            insert(successor, 100, SECRET_ROW)
            trial.heal()
            wait_streams(cluster.wait_settled(), victim, BOUND)
    victim = next(node for node in cluster.data_nodes if node is not cluster.primary())
    victim.host.kill()
    clone_from(stranger, victim)
    false = FalseServer(victim.host, victim.pg_port)
    with captured(next(node for node in cluster.others(victim) if node is not cluster.primary()).host):
        cluster.primary().rmctl("role", "password", "--force", timeout_s=2 * WAIT_S)
        insert(cluster.primary(), 1000, SECRET_ROW)
    false.close()


@scenario(root=True, fresh=True, bare=BARE)
def clone_is_encrypted(trial):
    """a new cluster has TLS and channel binding without a word from the user, and each host has a key of its own"""
    cluster, primary, standby = trial.cluster, trial.primary, trial.standbys[0]
    insert(primary, 100, SECRET_ROW)
    third = cluster.stranger(9, "n9")
    third.configure(join=[primary])
    cluster.share_secret_with(third)
    with captured(third.host):
        cluster.join(third)
        cluster.nodes.append(third)
        wait_streams(primary, third, BOUND)
    wait_streams(primary, standby, BOUND)
    senders = primary.sql("SELECT pid FROM pg_stat_replication ORDER BY 1")
    primary.stop_daemon()
    primary.start_daemon()
    cluster.wait_settled()
    stays("the same streams after a restart of raftmgrd",
          lambda: primary.sql("SELECT pid FROM pg_stat_replication ORDER BY 1") == senders, 3)
    keys = {read_file(node.value("SHOW ssl_key_file")) for node in cluster.data_nodes}
    hold("each host has a key of its own", len(keys) == 3)
    hold("raftmgr's own sessions have TLS", wait_for("a session with TLS", lambda: standby.value(
        "SELECT bool_and(ssl) FROM pg_stat_activity JOIN pg_stat_ssl USING (pid) WHERE usename = 'repmgr'") == "t", WAIT_S))
    stays("a status without problems", lambda: not named_problems.names(primary) & {NOTE, "config_error"}, 5)


@scenario(root=True, fresh=True, bare=BARE)
def false_primary_for_witness(trial):
    """a witness's rmctl, which has no record of the servers, reads the events on the primary, and tells a false one nothing"""
    primary, witness = trial.primary, trial.cluster.witnesses[0]
    wait_streams(primary, trial.standbys[0], BOUND)
    write_file(passfile := witness.host.path("passfile"), f"*:*:*:*:{trial.cluster.password}\n", 0o600, trial.cluster.place.owner)
    witness.host.variables.update(PGPASSFILE=passfile)
    primary.sql("INSERT INTO repmgr.events (node_id, event, details) VALUES (1, 'by_hand', 'only-in-the-table')")
    hold("the witness reads the table", "only-in-the-table" in witness.rmctl("cluster", "event", "--all").stdout)
    primary.rmctl("pause")
    trial.fault(now_us())
    primary.write_local_conf("listen_addresses = ''\n")     # raftmgrd starts the server again, and goes on reporting
    primary.pg_ctl("stop", "-m", "fast", "-W")
    wait_for("a server without its address", lambda: primary.value(
        "SELECT current_setting('listen_addresses') = ''") == "t", WAIT_S)
    false = FalseServer(primary.host, primary.pg_port)
    for _ in range(8 * len(false_server.WAYS)):
        witness.rmctl("cluster", "event", "--all")
    false.close()
    primary.write_local_conf()
    primary.host.kill()
    trial.heal()
    trial.cluster.wait_settled().rmctl("unpause", timeout_s=WAIT_S)


def put_rules(node, *rules, last=""):
    path = os.path.join(node.data, "pg_hba.conf")
    write_file(path, "local all all trust\nhost all writer all trust\n" + "".join(f"{rule}\n" for rule in rules) + last,
               0o600, node.cluster.place.owner)
    node.sql("SELECT pg_reload_conf()")


def reconnect(trial):
    trial.primary.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
    trial.cluster.wait_settled()
    trial.writes_again()


@scenario(root=True, fresh=True, bare=BARE)
def other_logins(trial):
    """rules with trust or certificates and an MD5 password keep working, and status says what is left to do"""
    cluster, primary, standby = trial.cluster, trial.primary, trial.standbys[0]
    scram = "host all,replication repmgr samenet scram-sha-256"
    wait_streams(primary, standby, BOUND)

    put_rules(primary, "host all,replication all 192.0.2.0/24 trust", "host all,replication other all trust", scram,
              "host all,replication all all trust")
    stays("the demand, because no member meets the rules with trust", lambda: BOUND in upstream_of(standby), 4)

    put_rules(primary, f"host replication repmgr {standby.host.address} 255.255.255.255 trust", scram)
    named_problems.wait(primary, NOTE, primary, quotes=["'trust'"])
    wait_for("no demand of a proof", lambda: BOUND not in upstream_of(standby), WAIT_S)
    reconnect(trial)
    wait_streams(primary, standby, "sslmode=require")

    for node in cluster.data_nodes:
        put_rules(node, "host all,replication repmgr samenet md5")
    wait_streams(primary, standby, BOUND)
    primary.sql(f"SET password_encryption = md5; ALTER ROLE repmgr PASSWORD '{cluster.password}'")
    primary.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'repmgr'")
    named_problems.wait(primary, NOTE, primary, quotes=["MD5"])
    reconnect(trial)
    stranger = cluster.stranger(9, "n9")
    stranger.configure(join=[primary])
    hold("a first clone names the choice", "channel_binding=prefer" in cluster.clone(stranger, primary, check=False).stderr)
    stranger.rmctl("-h", primary.host.address, "-p", str(primary.pg_port), "-d", "channel_binding=prefer", *CLONE, "--dry-run")
    cluster.password = "a-password-that-is-long-enough"
    primary.rmctl("role", "password", "-", input=cluster.password, timeout_s=WAIT_S)
    named_problems.wait_gone(primary, NOTE, primary)
    wait_streams(primary, standby, BOUND)

    put_rules(primary, "host all,replication repmgr samenet trust")
    cluster.clone(stranger, primary, "--dry-run")

    authority = Authority(cluster.place)
    for node in (standby, primary):
        write_file(pem := node.host.path("client.pem"), "".join(authority.issue("repmgr")), 0o600, cluster.place.owner)
        node.configure(cluster.others(node), conninfo=f"{node.conninfo} sslcert={pem} sslkey={pem}")
        node.sql(f"ALTER SYSTEM SET ssl_ca_file = '{authority.certificate}'")
        node.stop_daemon()
        node.start_daemon()
        cluster.wait_settled()
    for node in cluster.data_nodes:
        put_rules(node, "hostssl all,replication repmgr samenet cert")
    named_problems.wait(primary, NOTE, primary, quotes=["'cert'"])
    reconnect(trial)
    trial.no_failover()


@scenario(root=True, fresh=True, bare=BARE)
def operators_tls(trial):
    """the operator's certificate, `ssl = off` by ALTER SYSTEM, and a demand for TLS in pg_hba.conf all prevail"""
    cluster, primary, standby = trial.cluster, trial.primary, trial.standbys[0]
    wait_streams(primary, standby, BOUND)
    primary.sql("ALTER SYSTEM SET ssl = off")
    primary.sql("SELECT pg_reload_conf()")
    named_problems.wait(primary, NOTE, primary, quotes=["ALTER SYSTEM"])
    reconnect(trial)

    added = "# Added by rmctl init: raftmgr connects from the other hosts of the cluster.\n" \
            "host repmgr,replication repmgr samenet scram-sha-256"
    put_rules(primary, added, "hostssl all all all trust")
    primary.sql("ALTER SYSTEM RESET ssl")
    primary.sql("SELECT pg_reload_conf()")
    named_problems.wait(primary, NOTE, primary, quotes=["hostssl"])
    hold("TLS brings no rule to life", primary.value("SHOW ssl") == "off")

    write_file(pem := primary.host.path("server.pem"), "".join(Authority(cluster.place).issue(primary.host.address)), 0o600,
               cluster.place.owner)
    primary.write_local_conf(f"ssl = on\nssl_cert_file = '{pem}'\nssl_key_file = '{pem}'\n")
    put_rules(primary, added, "hostnossl all all all reject")
    wait_streams(primary, standby, BOUND)
    hold("the server has the operator's certificate", primary.value("SHOW ssl_cert_file") == pem)
    login = ["env", f"PGPASSWORD={cluster.password}", os.path.join(cluster.pg, "psql"), "-XAtc", "SELECT 1"]
    wait_for("a refusal without TLS", lambda: "rejects" in standby.host.run(
        [*login, f"{primary.conninfo} sslmode=disable"], check=False).stderr, WAIT_S)
    reconnect(trial)
    trial.no_failover()


@scenario(durability=None, root=True, bare=BARE)
def false_source(stage, _note):
    """a standby cluster streams from a source without TLS, and demands the proof once the source has given it"""
    source = plain_source(stage)
    primary = source.nodes[0]
    region = standby_cluster(source, data=1, witnesses=0)
    insert(primary, 10)
    wait_rows(region.data_nodes, {"row": 10})
    primary.host.kill()
    false = FalseServer(primary.host, primary.pg_port)
    false.wait_attempts(4 * len(false_server.WAYS))
    false.close(tolerated=("md5", "trust"))     # the source itself might ask so
    source.start_plain(primary)
    write_file(pem := primary.host.path("server.pem"), "".join(Authority(source.place).issue(primary.host.address)), 0o600,
               source.place.owner)
    primary.write_local_conf(f"ssl = on\nssl_cert_file = '{pem}'\nssl_key_file = '{pem}'\n")
    primary.sql("SELECT pg_reload_conf()")
    wait_for("the demand of a proof", lambda: BOUND in upstream_of(region.nodes[0]), WAIT_S)
    wait_for("an encrypted stream", lambda: primary.sql(
        "SELECT ssl FROM pg_stat_replication JOIN pg_stat_ssl USING (pid)") == [["t"]], WAIT_S)
    primary.host.kill()
    false = FalseServer(primary.host, primary.pg_port)
    false.wait_attempts(4 * len(false_server.WAYS))
    region.nodes[0].stop_daemon()
    region.nodes[0].start_daemon()
    false.wait_attempts(4 * len(false_server.WAYS))
    false.close()
    source.start_plain(primary)
    insert(primary, 10)
    wait_rows(region.data_nodes, {"row": 20})


@scenario(root=True, fresh=True, bare="it makes an authority of its own", program="pgbouncer")
def false_pooler(trial):
    """a false PgBouncer gets no password in the clear, and a real one with SCRAM and TLS is still led"""
    cluster = trial.cluster
    pooler = Pooler(cluster)
    for node in cluster.data_nodes:
        write_file(node.host.path("passfile"), f"*:*:*:*:{cluster.password}\n", 0o600, cluster.place.owner)
    pooler.host.kill()
    false = FalseServer(pooler.host, PORT)
    false.wait_attempts(4 * len(false_server.WAYS))
    false.close(tolerated=("md5", "trust"))     # PgBouncer's own ways, and it has no channel binding
    write_file(pem := pooler.host.path("server.pem"), "".join(Authority(cluster.place).issue(pooler.host.address)), 0o600,
               cluster.place.owner)
    write_file(pooler.host.path("users"), f'"raftmgr" "{cluster.password}"\n', 0o600, cluster.place.owner)
    write_file(pooler.config, read_file(pooler.config).replace(
        "auth_type = trust",
        f"auth_type = scram-sha-256\nclient_tls_sslmode = require\nclient_tls_key_file = {pem}\nclient_tls_cert_file = {pem}"),
        0o644, cluster.place.owner)
    write_file(pooler.host.path("pgbouncer.log"), "")
    pooler.start()
    wait_for("a command at the console", lambda: pooler.host.count_in("command issued", "pgbouncer.log"), WAIT_S)
    pooler.close()


@scenario(long=True, durability=None, root=True, bare=OLD_PROGRAMS, unfenced=OLD_PROGRAMS)
def upgrade_9_tls(stage, note):
    """a cluster of 0.9.0 without TLS gets it in a rolling upgrade under load, and can go back"""
    cluster = stage.new_cluster(kind=MixedCluster, release=LAST_RELEASE)
    cluster.found()
    cluster.start_load()
    primary, standby = cluster.data_nodes
    servers = cluster.postmasters()
    for release, word in ((TODAY, BOUND), (LAST_RELEASE, "")):
        for node in (*cluster.witnesses, standby, primary):
            cluster.replace(node, release)
            cluster.wait_settled()
            cluster.writes_go_on()
        if word:
            wait_streams(primary, standby, word)
        primary.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
        hold("the primary has stayed", cluster.wait_settled() is primary and cluster.postmasters() == servers)
    cluster.switch_over()
    note(cluster.check_rows())
