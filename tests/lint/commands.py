#!/usr/bin/python3 -B
"""Runs the scripts of docs/examples/commands as raftmgrd does. The programs that they call are replaced by stubs.

shellcheck looks at them too. Without it, this test counts as skipped.
"""

import os
import shutil
import subprocess
import sys
import tempfile

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..")
EXAMPLES = os.path.join(ROOT, "docs", "examples", "commands")
STUB = """#!/bin/sh
echo "$(basename "$0") $*" >>"$CALLS"
case $(basename "$0") in
nsupdate|sendmail) cat >>"$CALLS" ;;
ip) echo "2: eth0    inet $PRESENT scope global eth0" ;;
esac
"""
PROGRAMS = ("sudo", "ip", "nsupdate", "ssh", "sendmail")
PRIMARY = {"RAFTMGR_ROLE": "primary", "RAFTMGR_NAME": "db2", "RAFTMGR_DETAILS": "node \"db2\" $(promoted)"}

# (arguments, environment, texts that the calls contain, how many lines the calls have)
RUNS = (
    (["virtual-ip", "10.0.0.100/24", "eth0"], PRIMARY,
     ["sudo -n ip address replace 10.0.0.100/24 dev eth0", "sudo -n arping -q -c 3 -U -I eth0 10.0.0.100\n"], 2),
    (["virtual-ip", "10.0.0.100/24", "eth0"], {"RAFTMGR_ROLE": "standby", "PRESENT": "10.0.0.100/24"},
     ["sudo -n ip address del 10.0.0.100/24 dev eth0"], 2),
    (["virtual-ip", "10.0.0.100/24", "eth0"], {"RAFTMGR_ROLE": "standby", "PRESENT": "10.0.0.1/24"}, [], 1),
    (["patroni-callback", "shop", "ssh", "-v"], PRIMARY, ["ssh -v on_role_change primary shop\n"], 1),
    (["patroni-callback", "shop", "ssh"], {**PRIMARY, "PRIMARY": "master"}, ["ssh on_role_change master shop\n"], 1),
    (["patroni-callback", "shop", "ssh"], {"RAFTMGR_ROLE": "standby"}, ["ssh on_role_change replica shop\n"], 1),
    (["dns-record", "primary.db.example.com", "/k"], PRIMARY,
     ["nsupdate -t 10 -k /k", "update add primary.db.example.com. 5 CNAME db2.db.example.com.\nsend"], 4),
    (["barman-switch", "barman@backup", "main"], PRIMARY, ["barman@backup barman config-switch main main:db2\n"], 1),
    (["mail", "dba@example.com", "standby_switchover", "1"], PRIMARY,
     ["To: dba@example.com\n", "standby_switchover (success)\n", "node \"db2\" $(promoted)\n"], 8),
)


def calls(words, environment):
    """What the stubs were called with, and what they read."""
    with tempfile.TemporaryDirectory() as directory:
        log = os.path.join(directory, "calls")
        for program in PROGRAMS:
            path = os.path.join(directory, program)
            with open(path, "w", encoding="ascii") as file:
                file.write(STUB)
            os.chmod(path, 0o755)
        done = subprocess.run([os.path.join(EXAMPLES, words[0]), *words[1:]], check=False, env={
            "PATH": f"{directory}:/usr/bin:/bin", "CALLS": log, **environment})
        if done.returncode:
            sys.exit(f"commands: {' '.join(words)} ended with status {done.returncode}")
        with open(log, encoding="utf-8") as file:
            return file.read()


def main():
    scripts = sorted(os.listdir(EXAMPLES))
    untested = set(scripts) - {words[0] for words, *_ in RUNS}
    if untested:
        sys.exit(f"commands: {', '.join(untested)} has no run in tests/lint/commands.py")
    if shutil.which("shellcheck"):
        subprocess.run(["shellcheck", *(os.path.join(EXAMPLES, script) for script in scripts)], check=True)
    else:
        print("commands: skipped, shellcheck is missing (make deps-strict). The examples are only run")
    for words, environment, texts, lines in RUNS:
        found = calls(words, environment)
        missing = [text for text in texts if text not in found]
        if missing or found.count("\n") != lines:
            sys.exit(f"commands: {' '.join(words)} called:\n{found}which has not {lines} lines, or lacks {missing}")
    print(f"commands: {len(scripts)} examples, {len(RUNS)} runs")


if __name__ == "__main__":
    main()
