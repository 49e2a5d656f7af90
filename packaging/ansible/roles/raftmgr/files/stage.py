"""stage.py - replaces the data of a new, empty cluster by another cluster's backup. It runs as root on the founder.

The standard input is a JSON object with `directory`, and with `files` or `rmctl`:

    files   writes these texts into that directory, and prints the public key of a new pair for SSH there
    rmctl   restores to `to`, on `timeline` if that is given. `port` and `name` are the node's

The copy keeps this cluster's configuration, so it has no archive_command of the original. Its subscriptions are in the data,
so the server has no workers for them until they are cut off. That parameter is reset last: it shows look.py that a run has
ended half way, and each step can be repeated.
"""
import grp
import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

Json = dict[str, Any]

WORKERS = "max_logical_replication_workers"
SUBSCRIBERS = "SELECT coalesce(json_agg(DISTINCT datname), '[]') FROM pg_subscription JOIN pg_database d ON d.oid = subdbid"
# With the slot or the address, a later DROP SUBSCRIPTION would drop the original's slots on the publisher.
CUT_OFF = r"""
SELECT format('ALTER SUBSCRIPTION %I %s', subname, action)
FROM pg_subscription JOIN pg_database d ON d.oid = subdbid, unnest(ARRAY['DISABLE', 'SET (slot_name = NONE)',
    'CONNECTION ''host=/nonexistent password=none''']) WITH ORDINALITY AS actions (action, no)
WHERE datname = current_database() ORDER BY no \gexec
"""


def write_files(directory: Path, files: dict[str, str]) -> None:
    """User postgres can read them, and replace none."""
    os.umask(0o022)
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(mode=0o700, parents=True)
    for name, text in files.items():
        (directory / name).write_text(text, encoding="utf-8")
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "", "-f", directory / "key"], check=True)
    for path in (*directory.iterdir(), directory):
        os.chown(path, 0, grp.getgrnam("postgres").gr_gid)
        path.chmod(0o750 if path.is_dir() or path.name == "ssh" else 0o640)
    print((directory / "key.pub").read_text(encoding="ascii").strip())


def sql(port: int, database: str, text: str) -> str:
    environment = {**os.environ, "PGDATABASE": database, "PGCLIENTENCODING": "UTF8",
                   "PGOPTIONS": "-c search_path=pg_catalog -c default_transaction_read_only=off"}
    done = subprocess.run(["runuser", "-u", "postgres", "--", "psql", "-XAtqw", "-vON_ERROR_STOP=1", f"--port={port}"],
                          input=text, stdout=subprocess.PIPE, encoding="utf-8", env=environment, cwd="/",
                          start_new_session=True, check=False)
    if done.returncode:
        sys.exit("the copy's subscriptions could not be checked or cut off, so its server has no workers for them")
    return done.stdout.strip()


class Cluster:
    def __init__(self, rmctl: list[str]) -> None:
        self.rmctl = rmctl

    def attempt(self, *words: str) -> "subprocess.CompletedProcess[str]":
        return subprocess.run([*self.rmctl, *words], stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8",
                              errors="replace", check=False)

    def run(self, *words: str) -> None:
        if (done := self.attempt(*words)).returncode:
            sys.exit(done.stderr)

    def confirm(self, *words: str) -> None:
        """The command names a code for what it gives up, which is the empty cluster."""
        done = self.attempt(*words)
        if code := re.search(r"--confirm[= ](\w+)", done.stdout + done.stderr):
            self.run(*words, f"--confirm={code[1]}")
        elif done.returncode:
            sys.exit(done.stderr)

    def change(self) -> Json:
        return json.loads(self.attempt("status", "--json").stdout)["change"] or {"open": False, "generation": 0}

    def reset(self) -> None:
        if f"postgresql.{WORKERS} = " in self.attempt("config", "export").stdout:
            self.run("config", "reset", "--postgresql", WORKERS)
        self.run("restart", "--pending")


def restore(cluster: Cluster, request: Json) -> None:
    cluster.run("config", "set", "--postgresql", WORKERS, "0")
    cluster.run("restart", "--pending")
    if sql(request["port"], "postgres", f"SHOW {WORKERS}") != "0":
        sys.exit(f"the server has not taken {WORKERS} = 0, so the copy would run the original's subscriptions")
    timeline = [f"--timeline={request['timeline']}"] if request["timeline"] else []
    if (done := cluster.attempt("restore", f"--to={request['to']}", *timeline)).returncode:
        cluster.attempt("restore", "--cancel")
        cluster.reset()
        sys.exit(done.stderr)
    cluster.confirm("restore", "--commit")


def main() -> None:
    request = json.load(sys.stdin)
    if "files" in request:
        write_files(Path(request["directory"]), request["files"])
        return
    cluster = Cluster(request["rmctl"])
    if cluster.change()["open"]:
        cluster.attempt("restore", "--cancel")
    if not cluster.change()["generation"]:
        restore(cluster, request)
    for database in json.loads(sql(request["port"], "postgres", SUBSCRIBERS)):
        sql(request["port"], database, CUT_OFF)
    if cluster.attempt("restore", "--finish").returncode:
        cluster.confirm("node", "cleanup", request["name"])
    cluster.reset()


if __name__ == "__main__":
    main()
