"""Helpers for scenarios that use invitations, keys and certificates."""

import json
import os
import shutil

from cluster import server_major
from helpers.hosts import OWN_ROOT
from shell import Failure, build_directory, read_file, run, wait_for, write_file

TOLD_S = 30
REGISTER_S = 60
DAEMONS_ONLY = "it is about the connections of the daemons, which no installation changes"


def keys_of(node):
    return node.ask("member_keys")


def wait_in_force(cluster):
    wait_for("keys to be in force", lambda: all(keys_of(node)["in_force"] for node in cluster.nodes), TOLD_S)


def wait_event(node, *words):
    """Waits for a line of the daemon's log with all these words."""
    def logged():
        return any(all(word in line for word in words) for line in node.log_tail(2000).splitlines())
    wait_for(f"{node.name} to log {words}", logged, TOLD_S)


def member_of(cluster, node):
    rows = cluster.status()["members"] + keys_of(cluster.primary())["members"]
    return {name: value for row in rows if row["node_id"] == node.number for name, value in row.items()}


class Impostor:
    """Calls the daemons from a node's host, with what that host has."""

    def __init__(self, cluster, node):
        self.cluster, self.node = cluster, node
        self.member = member_of(cluster, node)
        self.cluster_id = cluster.status()["cluster"]["id"]
        shutil.copy(os.path.join(build_directory(), "bin", "impostor"), cluster.program("impostor"))
        self.key = node.host.path("kept-key")
        node.host.run(["cp", node.host.path("state", "key"), self.key])

    def call(self, callee, action, number=0, key=None, raft_id=None, **more):
        """more: start_no, and the bytes that it sends."""
        return self.node.host.run([
            self.cluster.program("impostor"), callee.peer, self.node.host.path("secret"), key or self.key, self.cluster_id,
            str(raft_id or self.member["raft_id"]), str(more.get("start_no", self.member["start_no"])), action, str(number)],
            input=more.get("sends", b"").hex()).stdout


def invite(node, *options):
    line = node.rmctl("member", "invite", *options).stdout
    if "never" not in options and (node.cluster.password in json.loads(line)["passfile"] or
                                   read_file(node.host.path("secret")).strip() in line):
        raise Failure(f"this invitation has a lasting secret: {line}")
    return line


def give_secret(node, text):
    write_file(node.host.path("secret"), text, 0o600, node.cluster.place.owner)


def start_stranger(cluster, number):
    """A witness that has neither the secret nor an invitation."""
    node = cluster.stranger(number, f"w{number}", "witness")
    node.configure(join=cluster.data_nodes)
    node.rmctl("secret", "create")
    node.start_daemon()
    cluster.wait_control(node)
    return node


def register(node, line, *options, check=True):
    return node.rmctl("standby" if node.is_data else "witness", "register", "--join", *options, input=line, check=check,
                      timeout_s=REGISTER_S)


def lose_state(node):
    node.host.kill()
    shutil.rmtree(node.host.path("state"))
    node.host.mkdir("state", 0o700)
    node.boot()
    node.cluster.wait_control(node)


def init_joining(node, line, *words):
    """Runs rmctl init --join as root, on a host whose PostgreSQL is stopped. Returns how it has ended."""
    hba = node.host.path("debian-hba.conf")
    write_file(hba, "", 0o600, node.cluster.place.owner)
    for name, text in {"pg_lsclusters": f"echo '{server_major()} main {node.pg_port} down postgres {node.data}'",
                       "pg_conftool": f'[ "$5" != hba_file ] || echo {hba}'}.items():
        write_file(os.path.join(node.host.mkdir("tools"), name), f"#!/bin/sh\n{text}\n", 0o755)
    debian = node.host.path("root", "etc", "postgresql", str(server_major()), "main")
    os.makedirs(debian, exist_ok=True)
    os.chown(debian, *node.cluster.place.owner)
    command = ["unshare", "--mount", "sh", "-c", OWN_ROOT, "sh", node.cluster.program("rmctl"), "init", "--join",
               f"--node-id={node.number}", f"--node-name={node.name}", "--address", node.host.address, *words]
    return run(node.host.wrap(command, as_root=True), check=False, cwd=node.host.directory, input=line)


def distrust(cluster):
    """Makes the cluster's witness untrusted, and waits until the standby leads."""
    primary = cluster.primary()
    said = primary.rmctl("member", "set", cluster.witnesses[0].name, "untrusted", "yes", timeout_s=REGISTER_S).stderr
    wait_for("the standby to lead", lambda: cluster.leader() in cluster.others(primary, *cluster.witnesses), TOLD_S)
    return said


def wait_level(node, other):
    wanted = other.status()["raft"]["applied_index"]
    wait_for(f"{node.name} to apply the log", lambda: node.status()["raft"]["applied_index"] >= wanted, TOLD_S)


def certify(cluster, authority="live", nodes=None):
    """A new authority, and a certificate from it for each of these nodes, or for all."""
    directory = cluster.place.directory
    run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2",
         "-subj", f"/CN={authority}", "-keyout", f"{directory}/ca.key", "-out", f"{directory}/ca.pem"])
    for node in cluster.nodes if nodes is None else nodes:
        key, request, certificate = (node.host.path(name) for name in ("tls.key", "tls.csr", "tls.pem"))
        run(["openssl", "req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj",
             f"/CN={node.name}", "-keyout", key, "-out", request])
        run(["openssl", "x509", "-req", "-days", "2", "-in", request, "-CA", f"{directory}/ca.pem", "-CAkey",
             f"{directory}/ca.key", "-CAcreateserial", "-out", certificate])
        os.chmod(key, 0o600)
        for path in (key, certificate):
            os.chown(path, *cluster.place.owner)
        node.settings = {"secret_file": None, "tls_key_file": key, "tls_cert_file": certificate,
                         "tls_ca_file": f"{directory}/ca.pem"}
