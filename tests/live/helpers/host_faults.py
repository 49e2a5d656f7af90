"""Helpers for scenarios that cause faults that clients may feel, and check the reaction."""

import contextlib
import glob
import os
import signal
from contextlib import suppress

from checks import wait_says
from disturbances import Bystander
from shell import Failure, now_us, run, stays, wait_for

HTTP = {"http_listen": "0.0.0.0:8008"}
SHOWN_S = 30
STAYS_S = 10    # longer than it takes to begin a handover
NO_WRITES = "THE CLUSTER ACCEPTS NO WRITES"
CRITICAL = 2
OUTAGE = "no client can work for a long time"
OWN_DISKS = "its nodes get file systems of their own"
STALL_S = 6


def primary_check(node):
    """The status code of /primary."""
    return node.cluster.client.run(["curl", "-s", "-o", os.devnull, "-w", "%{http_code}",
                                    f"http://{node.host.address}:8008/primary"]).stdout


def problems_of(cluster):
    status = cluster.witnesses[0].status()
    return status["problems"] + [f"{member['node_name']}: {text}" for member in status["members"]
                                 for text in member["problems"]]


def denied(trial, words, check, problems=1, first=NO_WRITES):
    """Waits until the witness promises no writes, and names the cause in these words, among so many problems."""
    witness = trial.cluster.witnesses[0]

    def told():
        shown, listed = witness.status_text(), problems_of(trial.cluster)
        if not shown.startswith(first) or words not in shown or (problems and len(listed) != problems):
            raise Failure(shown)
        return shown
    wait_for(f"status to say '{words}'", told, SHOWN_S, 0.3)
    nagios = witness.rmctl("status", "--nagios", check=False)
    if nagios.returncode != CRITICAL or primary_check(trial.primary) != check:
        raise Failure(f"/primary is {primary_check(trial.primary)}, and Nagios gets: {nagios.stdout}")


def promised(trial):
    """Waits until status and /primary promise writes again."""
    def told():
        shown = trial.cluster.witnesses[0].status_text()
        if not shown.startswith(f"The cluster accepts writes on {trial.primary.name}."):
            raise Failure(shown)
        return primary_check(trial.primary) == "200"
    wait_for("status to promise writes", told, SHOWN_S, 0.3)


def nothing_moves(trial):
    postmaster = trial.primary.postmaster()
    stays("the primary's server", lambda: trial.primary.postmaster() == postmaster, STAYS_S, 0.2)


def set_parameter(node, assignment):
    """Needs no login."""
    with open(os.path.join(node.data, "postgresql.auto.conf"), "a", encoding="utf-8") as file:
        file.write(assignment + "\n")
    node.host.signal(node.postmaster(), signal.SIGHUP)


def named(cluster, node, words):
    def told():
        listed = problems_of(cluster)
        if not any(text.startswith(f"{node.name}: ") and words in text for text in listed):
            raise Failure(str(listed))
        return True
    wait_for(f"status to say '{words}' of {node.name}", told, SHOWN_S, 0.3)


def remove_shared_memory(node):
    """As systemd-logind does with RemoveIPC, but only the files of this server."""
    paths = set()
    for pid in node.postgres_pids():
        with suppress(OSError), open(f"/proc/{pid}/maps", encoding="utf-8") as file:
            paths |= {line.split()[-1] for line in file if "/dev/shm/PostgreSQL." in line}
    for path in paths:
        os.unlink(path)


def serve_certificate(node, authority, days):
    """openssl takes a negative number of days only for a request."""
    key, request, certificate = (node.host.path(f"server.{ending}") for ending in ("key", "csr", "crt"))
    node.host.run(["openssl", "req", "-new", "-newkey", "rsa:2048", "-nodes", "-subj", f"/CN={node.host.address}",
                   "-keyout", key, "-out", request])
    run(["openssl", "x509", "-req", "-in", request, "-CA", authority.certificate, "-CAkey", authority.key, "-days",
         str(days), "-out", certificate])
    set_parameter(node, f"ssl = on\nssl_cert_file = '{certificate}'\nssl_key_file = '{key}'")


def add_tablespace(trial, places=None):
    """Each server has it on a disk of its own, although all hosts see the same files. places: other directories, by node."""
    trial.primary.host.run(["env", "PGOPTIONS=-c allow_in_place_tablespaces=on", *trial.primary.psql("app"), "-c",
                            "CREATE TABLESPACE space LOCATION ''"])
    for node in trial.cluster.data_nodes:
        links = os.path.join(node.data, "pg_tblspc")
        found = wait_for("the tablespace", lambda links=links: glob.glob(f"{links}/*/PG_*"), SHOWN_S)[0]
        place = (places or {}).get(node, node.host.path("space"))
        node.host.run(["mkdir", "-p", place])
        node.host.run(["mv", found, place])
        os.rmdir(os.path.dirname(found))
        node.host.run(["ln", "-s", place, os.path.dirname(found)])


@contextlib.contextmanager
def left_alone(trial):
    """The sessions, an open transaction and an unlogged row live through the block."""
    bystander = Bystander(trial.primary)
    trial.fault(now_us())
    yield
    bystander.check()
    trial.no_failover()


def is_offered(trial, duration_s):
    stays("/primary with 200", lambda: primary_check(trial.primary) == "200", duration_s, 0.5)


def witness_says(trial, words):
    wait_says(trial.cluster.witnesses[0], words, deadline_s=SHOWN_S)
