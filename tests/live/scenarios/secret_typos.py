"""Typing errors in lines with secrets: status and the events name the place, and no member gets a word of the secret."""

import json
import signal

import named_problems
from helpers.server_settings import NAMED_S, first_line, named, not_named
from shell import Failure, now_us, read_file, wait_for, write_file
from trial import scenario

WORD = "hunter2"
LDAP = "host all clerk 192.0.2.0/24 ldap ldapserver=localhost ldapbasedn=x"
MISTAKES = (
    ("pg_hba.conf", f"{LDAP} ldapbindpasswd=one {WORD}", "name=value"),
    ("pg_hba.conf", f"{LDAP} ldapbindpaswd={WORD}", "option name"),
    ("pg_hba.conf", f"{WORD} and more words", "connection type"),
    ("postgresql.conf", f"ssl_passphrase_command = echo {WORD}", "syntax error"),
    ("postgresql.conf", f"{WORD} word", "unrecognized configuration parameter"),
)


def nobody_is_told(cluster):
    """A daemon's log has each of its events."""
    for node in cluster.nodes:
        for text in (json.dumps(node.status()), node.rmctl("cluster", "event", check=False).stdout, node.log_tail(2000)):
            if WORD in text:
                raise Failure(f"{node.name} shows the secret: {[line[:600] for line in text.splitlines() if WORD in line][:2]}")


def read_by_postgres(node):
    """While the copy is in effect, `postgres -C` reads the file, and has other words for a syntax error."""
    wait_for("the second opinion", lambda: node.host.count_in("near token", "daemon.log"), 2 * NAMED_S)


@scenario(fresh=True)
def secret_in_a_typo(trial):
    """mistakes in pg_hba.conf, postgresql.conf and raftmgr.conf are named with their files, but without the secret"""
    cluster, standby = trial.cluster, trial.standbys[0]
    trial.fault(now_us())
    for name, line, error in MISTAKES:
        correct = first_line(standby, line, name)
        standby.sql("SELECT pg_reload_conf()")
        named(cluster, standby, error, name, "line 1")
        if error == "syntax error":
            read_by_postgres(standby)
        nobody_is_told(cluster)
        correct()
        standby.sql("SELECT pg_reload_conf()")
        not_named(cluster, standby, error)
    before = read_file(standby.conf)
    for line in (f"conninfo = 'host=a password=one {WORD}'", f"clone_command = 'fetch --key \"{WORD}'"):
        write_file(standby.conf, f"{before}{line}\n", 0o600, cluster.place.owner)
        standby.daemon.send_signal(signal.SIGHUP)
        named_problems.wait(trial.primary, "own_config_error", standby)
        nobody_is_told(cluster)
        write_file(standby.conf, before, 0o600, cluster.place.owner)
        standby.daemon.send_signal(signal.SIGHUP)
        named_problems.wait_gone(trial.primary, "own_config_error", standby)
    trial.no_failover()


@scenario(fresh=True)
def secret_in_a_command(trial):
    """a word of a password that is taken for a program, and a passphrase command that fails at a start, are not shown"""
    cluster, standby = trial.cluster, trial.standbys[0]
    trial.fault(now_us())
    standby.sql(f"ALTER SYSTEM SET restore_command = 'KEY=one {WORD} cp /absent/%f %p'")
    standby.sql("SELECT pg_reload_conf()")
    named_problems.wait(trial.primary, "restore_program_missing", standby)
    nobody_is_told(cluster)
    standby.sql("ALTER SYSTEM RESET restore_command")
    standby.sql("SELECT pg_reload_conf()")

    key, certificate = standby.host.path("locked.key"), standby.host.path("locked.pem")
    standby.host.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-passout",
                      "pass:right", "-subj", "/CN=live", "-keyout", key, "-out", certificate])
    for name, value in (("ssl_key_file", key), ("ssl_cert_file", certificate), ("ssl", "on"),
                        ("ssl_passphrase_command", f"false {WORD}")):
        standby.sql(f"ALTER SYSTEM SET {name} = '{value}'")
    standby.kill_postmaster()
    named(cluster, standby, '"..."', deadline_s=3 * NAMED_S)     # in the server's language
    nobody_is_told(cluster)
    cluster.wait_settled()
    standby.sql("ALTER SYSTEM RESET ALL")
    standby.sql("SELECT pg_reload_conf()")
    trial.no_failover()
