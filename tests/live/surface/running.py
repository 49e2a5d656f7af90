"""The part of the surface that a running cluster shows. It asks only for what the release under test has."""

import glob
import json
import os
import re

from shell import Failure, wait_for
from surface.lists import json_items

PATIENCE_S = 90
HOOKS = ("post_promote", "pre_demote", "on_role_change")
VARIABLE = r"^(RAFTMGR_(?!LIVE_|COMMAND=)\w+)="  # not those of the tests, nor the mark of a command's processes
PLACEHOLDERS = "nestdpca"
DOCUMENTS = ("/patroni", "/cluster", "/history", "/status", "/config")
LOOKS = ("status", "cluster show", "cluster event", "cluster matrix", "cluster crosscheck", "service status", "why",
         "node status", "node check", "config show", "failover status")
SQL_OBJECTS = """
SELECT 'sql ' || attrelid::regclass, attname || '=' || replace(format_type(atttypid, NULL), ' ', '_')
FROM pg_attribute JOIN pg_class ON pg_class.oid = attrelid
WHERE relnamespace = 'repmgr'::regnamespace AND relkind IN ('r', 'v') AND attnum > 0
UNION SELECT 'sql functions', replace(proname || '(' || oidvectortypes(proargtypes) || ')=' || prorettype::regtype, ' ', '_')
FROM pg_proc WHERE pronamespace = 'repmgr'::regnamespace
"""


class Survey:
    """Leads a cluster through a switchover and a failover that waits, and notes what it offers."""

    def __init__(self, cluster, known, candidates):
        self.cluster = cluster
        self.known = known      # from the tables and the helps
        self.candidates = candidates
        self.items = set()
        self.http = {}

    def found(self):
        ports = (self.cluster.base_port or 8000) + 25  # between those of the servers and those of the daemons
        for node in self.cluster.nodes:
            notes = node.host.mkdir("hooks")
            words = " ".join(f'"%%{letter}=%{letter}"' for letter in PLACEHOLDERS)
            node.settings["event_notification_command"] = (f'printf "%%s\\\\n" {words} >>{notes}/placeholders; '
                                                           f"env >>{notes}/event_notification_command")
            node.settings.update({hook: f"env >>{notes}/{hook}" for hook in HOOKS if ("setting", hook) in self.known})
            if ("setting", "http_listen") in self.known:
                self.http[node] = node.settings["http_listen"] = f"{node.host.address}:{ports + node.number}"
        self.cluster.found()

    def rmctl(self, node, command, *words, exit_as=None):
        """Notes the JSON of a command. exit_as: also its exit status, under this name."""
        if (f"command {command}", "--json") not in self.known:
            return None
        done = node.rmctl(*command.split(), *words, "--json", check=False, timeout_s=PATIENCE_S)
        if not done.stdout:
            raise Failure(f"rmctl {command} {' '.join(words)} printed no JSON: {done.stderr}")
        answer = json.loads(done.stdout)
        self.items |= json_items(command, answer)
        if exit_as:
            self.items.add((f"exit {command}", f"{exit_as}={done.returncode}"))
        return answer

    def get(self, node, path):
        """The status code and the body, asked on the node's own host."""
        done = node.host.run(["curl", "-sS", "--noproxy", "*", "-w", "\n%{http_code}", f"http://{self.http[node]}{path}"])
        body, _, code = done.stdout.rpartition("\n")
        return int(code), body

    def look(self, node, exit_as=None):
        for command in LOOKS:
            self.rmctl(node, command, exit_as=exit_as if command in ("status", "cluster show") else None)
        self.rmctl(node, "node check", "--role")
        if node not in self.http:
            return
        for path in DOCUMENTS:
            code, body = self.get(node, path)
            self.items |= json_items(path, json.loads(body)) if code != 404 else set()
        metrics = self.get(node, "/metrics")[1]
        for name, labels in re.findall(r"^(\w+)\{(.*)\} ", metrics, re.M):
            self.items.add(("metric", f"{name}{{{','.join(re.findall(r'([a-z_]+)=', labels))}}}"))

    def try_candidates(self, node):
        """An argument of the wrong type is refused by its name, before the request does anything."""
        for subject, word in sorted(self.candidates):
            if subject == "http" and node in self.http and self.get(node, word)[0] != 404:
                self.items.add((subject, word))
            if not subject.startswith("request "):
                continue
            needed = {"node_name": "none", "name": "none", "value": "none", "dry_run": True}
            try:
                node.ask(subject.removeprefix("request "), **{**needed, word: []})
            except Failure as refusal:
                if f"'{word}'" in str(refusal).partition("'error'")[2]:
                    self.items.add((subject, word))

    def operate(self):
        """The commands that change something, and the hooks that they cause."""
        old, new, witness = self.cluster.nodes
        self.rmctl(old, "primary register", "--force")
        self.rmctl(new, "standby register", "--force")
        self.rmctl(witness, "witness register", "--force")
        self.rmctl(old, "config set", "failure_timeout", "5s")
        if ("command config set", "--postgresql") in self.known:
            self.rmctl(old, "config set", "--postgresql", "work_mem", "5MB")
            self.rmctl(old, "config reset", "--postgresql", "work_mem")
        self.rmctl(old, "member set", new.name, "priority", "90")
        self.rmctl(old, "member remove", witness.name, "--dry-run")
        self.rmctl(new, "restart")
        self.rmctl(old, "pause")
        self.rmctl(old, "unpause")
        wait_for("a switchover", lambda: self.rmctl(new, "propose-switchover", "--to", new.name), PATIENCE_S, 1)
        self.cluster.wait_settled(PATIENCE_S)

    def rehearse(self, primary):
        """Notes the JSON of a short rehearsal. Unlike the other commands, it takes no raftmgr.conf."""
        if ("command rehearse", "--json") not in self.known:
            return
        conninfo = f"{primary.conninfo} passfile={primary.host.path('passfile')}"
        done = primary.host.run([self.cluster.program("rmctl"), "rehearse", conninfo,
                                 "--duration=1s", "--max-outage=1min", "--json"])
        self.items |= json_items("rehearse", json.loads(done.stdout))

    def confirm(self, node, command, *words):
        """With the oldest flag for the code that this release has, and the code from the oldest key."""
        shown = wait_for(f"rmctl {command}", lambda: self.rmctl(node, command, *words), PATIENCE_S, 0.5)
        flags = [flag for flag in ("--is-off=", "--accept-loss=", "--confirm=")
                 if (f"command {command}", flag) in self.known]
        if not self.rmctl(node, command, *words, flags[0] + (shown.get("word") or shown["confirm"])).get("committed"):
            raise Failure(f"rmctl {command} {flags[0]} changed nothing")

    def lose_the_only_copy(self):
        """The primary writes alone and is lost in a pause. The failover needs each kind of override."""
        standby, primary, witness = self.cluster.nodes

        def writes_alone():
            status = witness.status()
            return [one["k"] for one in status.get("requirements") or status["demands"]] == [0]
        standby.host.kill()
        wait_for("a primary without a synchronous standby", writes_alone, PATIENCE_S, 0.2)
        primary.rmctl("pause", timeout_s=PATIENCE_S)
        primary.host.kill()
        self.items.add(("exit status", f"no-daemon={primary.rmctl('status', check=False).returncode}"))
        standby.boot()
        wait_for("the end of the pause", lambda: standby.rmctl("unpause"), PATIENCE_S, 0.5)
        wait_for("the standby's report", lambda: "kept_by" in standby.ask("failover_status"), PATIENCE_S, 0.2)
        self.confirm(standby, "failover host-off", primary.name)
        wait_for("a failover that waits", lambda: self.rmctl(standby, "failover write-off", primary.name), PATIENCE_S, 0.5)
        self.look(standby, "waiting")
        self.confirm(standby, "failover accept-loss")
        wait_for("writes after the failover", lambda: standby.status()["writable"], PATIENCE_S, 0.2)
        self.look(standby)

    def read_hooks(self):
        for path in (path for node in self.cluster.nodes for path in glob.glob(node.host.path("hooks", "*"))):
            with open(path, encoding="utf-8") as file:
                text = file.read()
            name = os.path.basename(path)
            if name == "placeholders":
                self.items |= {("placeholder", word) for word in re.findall(r"^(%\w)=(?!%)", text, re.M)}
            else:
                self.items |= {(f"variable {name}", word) for word in re.findall(VARIABLE, text, re.M)}

    def run(self):
        self.found()
        self.operate()
        for node in self.cluster.nodes:
            wait_for("a healthy cluster", lambda node=node: node.rmctl("status"), PATIENCE_S, 0.5)
            self.look(node, "healthy")
        primary = self.cluster.primary()
        if ("reason", "STANDBY_LAST_COPY") in self.known:  # from 0.7.0 on, a metric needs the first periodic check
            wait_for("the count of damaged pages", lambda: "raftmgr_checksum_failures{" in self.get(primary, "/metrics")[1],
                     2 * PATIENCE_S, 0.5)
            self.look(primary)
        self.try_candidates(primary)
        self.rehearse(primary)
        self.items |= {tuple(row) for row in primary.sql("SET search_path = '';" + SQL_OBJECTS)}
        self.items.add(("exit status", f"usage={primary.rmctl('status', '--none', check=False).returncode}"))
        self.lose_the_only_copy()
        self.read_hooks()
        return self.items
