"""Helpers for scenarios that change who may log in."""

import os

from shell import write_file

BARE = "it writes its own rules into pg_hba.conf"
RULE = "host app clerk all trust"
LATER = "host postgres clerk all trust"
WAIT_S = 40


def logs_in(client, server, database="app"):
    psql = os.path.join(server.cluster.pg, "psql")
    return client.host.run([psql, "-Xw", "-h", server.host.address, "-p", str(server.pg_port), "-U", "clerk", "-d",
                            database, "-c", "SELECT 1"], check=False).returncode == 0


def rules_of(node):
    with open(os.path.join(node.data, "pg_hba.conf"), encoding="utf-8") as file:
        return file.read()


def import_lines(node, lines, check=True):
    path = node.host.path("settings.conf")
    write_file(path, "\n".join(lines) + "\nend = 'of settings'\n")
    return node.rmctl("config", "import", path, check=check, timeout_s=90)


def passfile(node):
    with open(node.host.path("passfile"), encoding="utf-8") as file:
        return file.read()
