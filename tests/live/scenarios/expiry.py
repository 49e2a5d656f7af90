"""What ends by itself is named while there is time, and the package does not end a primary without a handover."""

import os
import time

from helpers.control_data import use_up_transaction_ids
from helpers.server_settings import named, not_named
from shell import Failure, now_us, run, wait_for, write_file
from trial import scenario

NAMED_S = 40
PRERM = os.path.join(os.path.dirname(__file__), "..", "..", "..", "packaging", "debian", "raftmgr.prerm")
AUTHORITY = """[ca]
default_ca = own
[own]
database = {0}/index
new_certs_dir = {0}
certificate = {0}/authority.crt
private_key = {0}/key
default_md = sha256
rand_serial = yes
unique_subject = no
policy = any
[any]
commonName = supplied
"""


def dates(option_begin, option_end, left_days):
    """A life of a year that ends after so many days and an hour."""
    end_s = time.time() + left_days * 86400 + 3600
    return [word for option, moment in ((option_begin, end_s - 365 * 86400), (option_end, end_s))
            for word in (option, time.strftime("%Y%m%d%H%M%SZ", time.gmtime(moment)))]


def issue(folder, name, left_days, *options):
    run(["openssl", "req", "-new", "-key", f"{folder}/key", "-subj", f"/CN={name}", "-out", f"{folder}/request"])
    run(["openssl", "ca", "-batch", "-notext", "-config", f"{folder}/conf", "-in", f"{folder}/request",
         "-out", f"{folder}/{name}.crt", *dates("-startdate", "-enddate", left_days), *options])
    os.chmod(f"{folder}/{name}.crt", 0o644)


def make_certificates(node):
    folder = node.host.mkdir("tls")
    write_file(f"{folder}/conf", AUTHORITY.format(folder))
    write_file(f"{folder}/index", "")
    write_file(f"{folder}/key", run(["openssl", "ecparam", "-genkey", "-name", "prime256v1", "-noout"]).stdout, 0o600,
               node.host.place.owner)
    issue(folder, "authority", 20, "-selfsign")
    issue(folder, "server", 3)
    issue(folder, "client", 5)
    run(["openssl", "ca", "-gencrl", "-config", f"{folder}/conf", "-out", f"{folder}/list",
         *dates("-crl_lastupdate", "-crl_nextupdate", 7)])
    os.chmod(f"{folder}/list", 0o644)
    return folder


@scenario(durability=(), bare="pg_resetwal breaks the archive and the slots", root=True)
def ends_are_named(stage, _note):
    """certificates, a revocation list, a password and transaction IDs end soon: status names each, until it is mended"""
    cluster = stage.new_cluster()
    first, second = cluster.data_nodes
    for node in cluster.nodes:
        node.configure(join=[] if node is first else [first])
    cluster.initdb(first)
    first.sql("ALTER SYSTEM SET wal_level = logical", database="postgres")
    first.pg_ctl("-w", "stop")
    cluster.start_plain(first)
    first.sql("SELECT pg_create_logical_replication_slot('forgotten', 'pgoutput')", database="app")
    first.pg_ctl("-w", "stop")
    use_up_transaction_ids(first, left=1_000_000_000)
    cluster.start_plain(first)
    cluster.begin(first)
    for node in cluster.nodes[1:]:
        cluster.join(node)
    cluster.wait_settled()

    folder = make_certificates(second)
    second.configure(conninfo=f"{second.conninfo} sslcert={folder}/client.crt sslkey={folder}/key sslmode=disable",
                     http_listen=f"{second.host.address}:8008")
    second.write_local_conf(f"ssl = on\nssl_cert_file = '{folder}/server.crt'\nssl_key_file = '{folder}/key'\n"
                            f"ssl_ca_file = '{folder}/authority.crt'\nssl_crl_file = '{folder}/list'\n")
    second.sql("SELECT pg_reload_conf()")
    second.stop_daemon()
    second.start_daemon()
    first.sql("DO $$ BEGIN EXECUTE format('ALTER ROLE repmgr VALID UNTIL %L', now() + interval '100 hours'); END $$")
    named(cluster, first, "role repmgr expires in 4 days", "more transaction IDs", "drop the slot forgotten",
          deadline_s=NAMED_S)
    named(cluster, second, "server.crt' expires in 3 days", "client.crt' expires in 5 days", "list' expires in 7 days",
          "authority.crt' expires in 20 days", deadline_s=NAMED_S)
    metrics = second.host.run(["curl", "-s", f"http://{second.host.address}:8008/metrics"]).stdout
    if not all(label in metrics for label in ('what="server_certificate"', 'what="password"', 'kind="multixact"')):
        raise Failure(f"a metric is missing: {metrics}")

    issue(folder, "server", 200)
    first.sql("SET synchronous_commit = local; ALTER ROLE repmgr VALID UNTIL 'infinity'")
    named(cluster, second, "the file is new", deadline_s=NAMED_S)
    second.rmctl("node", "service", "--action=reload")
    not_named(cluster, second, "server.crt", deadline_s=8)  # the next regular survey would come after 15 s
    not_named(cluster, first, "role repmgr", deadline_s=NAMED_S)


def remove_package(node):
    """Runs the package's script, with the stop of the daemon in debhelper's place. Returns what it says."""
    with open(PRERM, encoding="utf-8") as file:
        script = file.read().replace("/etc/raftmgr/raftmgr.conf", node.conf).replace("/run/systemd/system", "/nonexistent")
    stop = f"kill {node.daemon.pid} || true; while [ -e /proc/{node.daemon.pid}/exe ]; do sleep 0.1; done"
    write_file(node.host.path("prerm"), script.replace("#DEBHELPER#", stop), 0o755)
    done = node.host.run(["env", f"PATH={node.cluster.bin}:/usr/bin:/bin", "sh", node.host.path("prerm"), "remove"],
                         timeout_s=120)
    wait_for("the end of the guard", lambda: not node.guard_pids(), 5)
    return done.stderr


@scenario(fresh=True)
def package_removed(trial):
    """the package is removed on the primary: it hands over first. The last data node stops its server, and says so"""
    old, standby = trial.primary, trial.standbys[0]
    trial.fault(now_us())
    said = remove_package(old)
    if "has handed the primary's role over" not in said or standby.in_recovery() or not old.in_recovery():
        raise Failure(f"the removal has not handed over: {said}")
    trial.writes_again()
    said = remove_package(standby)
    if "PostgreSQL is stopped now" not in said or standby.postgres_pids():
        raise Failure(f"the removal has not stopped the last primary: {said}")
