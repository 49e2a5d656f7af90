"""Replication is encrypted and verified by the steps of docs/keys.md."""

import manual
from lived.certificates import Authority
from shell import now_us, wait_for, write_file
from trial import scenario

WAIT_S = 60


@scenario(root=True, fresh=True, bare="it begins without TLS")
def replication_tls(trial):
    """sslmode=verify-full is turned on under load, and still applies after a failover and a rejoin"""
    cluster, first, second = trial.cluster, trial.primary, trial.standbys[0]
    setting, query = (block[0][1] for block in manual.steps("Encrypt and verify replication", "keys.md"))
    authority = Authority(cluster.place)
    options = setting[setting.index("sslmode"):-1].replace("/etc/raftmgr/ca.crt", authority.certificate)

    def wait_verified(primary, standby):
        wait_for("verify-full", lambda: "sslmode=verify-full" in (standby.value("SHOW primary_conninfo") or ""), WAIT_S)
        wait_for("an encrypted stream", lambda: primary.value(f"SELECT bool_and(ssl) FROM ({query[:-1]}) s") == "t", WAIT_S)

    for node in cluster.data_nodes:
        path = node.host.path("server.pem")
        write_file(path, "".join(authority.issue(node.host.address)), 0o600, cluster.place.owner)
        # Not local.conf, which configure() writes anew.
        for name, value in (("ssl_cert_file", path), ("ssl_key_file", path), ("ssl", "on")):
            node.sql(f"ALTER SYSTEM SET {name} = '{value}'")
        node.sql("SELECT pg_reload_conf()")
    for node in (second, first):
        node.configure(cluster.others(node), conninfo=f"{node.conninfo} {options}")
        node.stop_daemon()
        node.start_daemon()
        cluster.wait_settled()
    wait_verified(first, second)
    cluster.wait_settled()
    trial.no_failover()

    trial.fault(now_us())
    first.host.kill()
    trial.failover()
    trial.heal()
    cluster.wait_settled()
    wait_verified(second, first)
