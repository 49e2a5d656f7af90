#!/usr/bin/python3 -I
"""back_up.py STANZA TYPE REPOSITORY... [--port PORT] - takes a backup into each repository, and repeats those that fail.

A failover or a restart ends a backup. systemd's Restart= cannot count only the failures, nor know which repository is done.
With the port of the local server, all nodes run this at the same time. The primary takes the backup, and each standby waits
for it, so that it can take over after a failover.
"""
import argparse
import json
import subprocess
import sys
import time

PAUSES_S = (0, 60, 300, 1800)
CLOCKS_DIFFER_S = 20


def output(*words: str) -> str:
    return subprocess.run(words, stdout=subprocess.PIPE, text=True, check=False).stdout


def is_primary(port: str) -> bool:
    return output("psql", "-XAtw", f"--port={port}", "-c", "SELECT pg_is_in_recovery()", "postgres") == "f\n"


def has_backup_since(pgbackrest: list[str], since: float) -> bool:
    said = output(*pgbackrest, "--output=json", "info")
    return said.startswith("[{") and any(row["timestamp"]["stop"] > since for row in json.loads(said)[0]["backup"])


def main() -> int:
    parser = argparse.ArgumentParser()
    parser.add_argument("stanza")
    parser.add_argument("type")
    parser.add_argument("repositories", nargs="+")
    parser.add_argument("--port")
    given = parser.parse_args()
    since = time.time() - CLOCKS_DIFFER_S
    waits = given.port and not is_primary(given.port)
    due, tried = list(given.repositories), False
    for pause in PAUSES_S:
        if pause:
            print(f"no new backup in repository {', '.join(due)}: next attempt in {pause} s", flush=True)
            time.sleep(pause)
        for repository in list(due):
            pgbackrest = ["pgbackrest", f"--stanza={given.stanza}", f"--repo={repository}"]
            if (waits or (given.port and pause)) and has_backup_since(pgbackrest, since):
                due.remove(repository)
            elif not given.port or is_primary(given.port):
                tried = True
                if subprocess.call([*pgbackrest, f"--type={given.type}", "--log-level-console=info", "backup"]) == 0:
                    due.remove(repository)
        if not due:
            return 0
    return int(tried)   # a standby cannot tell a failed backup from a long one


if __name__ == "__main__":
    sys.exit(main())
