"""Asks Patroni for its configuration and its cluster, and prints the answers as one JSON object.

rmctl runs this with the Python, the user and the environment of the host's Patroni. Patroni's own code therefore reads
the files and variables, and logs in at the REST port. The only argument is a JSON object:

  program   the script that started Patroni, because a checkout has its modules beside it
  file      Patroni's configuration
  members   further members to probe, which Patroni may have forgotten
  patches   changes of the dynamic configuration, which are made first
  store     whether to read the store if no Patroni answers, to see that one could start
"""

import json
import os
import re
import shutil
import signal
import socket
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from importlib import import_module
from typing import Any, Dict, List, Tuple
from urllib.parse import urljoin

Json = Dict[str, Any]

PLAN = "raftmgr_move"
CONNECT_S = 3
ANSWER_S = 15
WHOLE_S = 120
CONFLICTS_MAX = 10
# Only these variables are stored, for the time when Patroni does not run.
KEPT = re.compile("PATH$|HOME$|LANG$|LD_LIBRARY_PATH$|PYTHON|PATRONI_(?!CONFIGURATION|.*HEADERS|.*AUTH_DATA)")
SECRET = re.compile("[^=]*(PASSWORD|TOKEN)|.*@")
RECOVERY = re.compile("(restore|archive_cleanup|recovery_end)_command$|recovery_min_apply_delay$|recovery_target|"
                      "primary_(conninfo|slot_name)$|(promote_)?trigger_file$|standby_mode$", re.IGNORECASE)


class Failure(Exception):
    """An error whose text contains no secret."""


class Rest:
    """Patroni's REST API, with the certificate checks that its members use among each other."""

    def __init__(self, config: Json) -> None:
        restapi, ctl = config.get("restapi") or {}, config.get("ctl") or {}
        if restapi.get("verify_client") in ("required", "optional") and restapi.get("cafile") and not ctl.get("certfile"):
            ctl = {**restapi, **ctl}
        self.client = import_module("patroni.request").PatroniRequest({"restapi": restapi, "ctl": ctl}, True)
        self.timeout = import_module("urllib3").Timeout(connect=CONNECT_S, read=ANSWER_S)

    def send(self, url: str, path: str, patch: Any = None) -> Any:
        return self.client.request("PATCH" if patch else "GET", urljoin(url, path), patch, timeout=self.timeout, retries=False)

    def ask(self, url: str, path: str, patch: Any = None) -> Any:
        for _ in range(CONFLICTS_MAX):
            answer = self.send(url, path, patch)
            if answer.status != 409:
                break
            time.sleep(0.3)
        if answer.status != 200:
            raise Failure(f"{'PATCH' if patch else 'GET'} {urljoin(url, path)} has returned the status {answer.status}")
        return json.loads(answer.data.decode())

    def probe(self, url: str) -> Json:
        """Finds out whether Patroni runs there. raftmgrd serves the same paths, but sends no Server header."""
        try:
            answer = self.send(url, "/primary")
            if "Server" not in answer.headers:
                return {"patroni": "absent"}
            found = json.loads(answer.data.decode())
            return {"patroni": "answers", "leads": answer.status == 200, "primary": found.get("role") in ("primary", "master"),
                    "running": found.get("state") == "running"}
        except Exception as error:  # pylint: disable=broad-except
            refused = isinstance(error.__context__, ConnectionRefusedError)
            return {"patroni": "absent" if refused else "unknown", "error": str(error.__context__ or error)}


def listens(host: Any, port: Any) -> bool:
    try:
        socket.create_connection((host, port), CONNECT_S).close()
        return True
    except OSError:
        return False


def read_config(path: str) -> Any:
    """Hides the text of an error, which may quote a line with a password."""
    try:
        return import_module("patroni.config").Config(path, validator=None)
    except Exception as error:
        raise Failure(f"Patroni cannot read its configuration ({type(error).__name__})") from error


def try_store(config: Json) -> None:
    """Reads the cluster as patronictl does. Some of Patroni's clients retry for ever, so a thread does that."""
    found: List[Any] = []
    store = import_module("patroni.dcs")
    reader = threading.Thread(target=lambda: found.append(store.get_dcs({**config, "patronictl": True}).get_cluster()))
    reader.start()
    reader.join(ANSWER_S)
    if not found:
        raise Failure("it cannot reach its store. If it will when its unit starts it, use --force")


def find_patroni(rest: Rest, restapi: Json, members: List[Json]) -> Tuple[str, str]:
    """Returns the URL of a Patroni that answers, if there is one, and why this host's does not."""
    address = restapi.get("connect_address") or restapi.get("listen")
    own = f"{'https' if restapi.get('certfile') else 'http'}://{address}"
    found = rest.probe(own)
    if found["patroni"] == "answers":
        return own, ""
    others = (member["api_url"] for member in members if rest.probe(member["api_url"])["patroni"] == "answers")
    return next(others, ""), f"Patroni does not answer at {own}: {found.get('error', 'another program does')}"


def probe_members(rest: Rest, members: List[Json], blocked: Json) -> List[Json]:
    def probe(member: Json) -> Json:
        found = {"name": member["name"], **rest.probe(member["api_url"])}
        if member["name"] in blocked:
            found.update(daemon=listens(member["host"], blocked[member["name"]]), server=listens(member["host"], member["port"]))
        return found

    with ThreadPoolExecutor() as pool:
        return list(pool.map(probe, {member["name"]: member for member in members}.values()))


def gather_recovery_settings(server: Json) -> None:
    """Recovery settings among the parameters replace recovery_conf. Patroni does this only in its running daemon."""
    found = {name.lower(): value for name, value in server["parameters"].items() if RECOVERY.match(name)}
    if found:
        server["recovery_conf"] = found


def look(request: Json, seen: Json) -> None:
    # Patroni removes its variables from the environment while it reads them. Others of that prefix may be anything.
    variables = dict(os.environ)
    seen["bindir"] = os.path.dirname(os.path.realpath(shutil.which("postgres") or "/usr/bin/postgres"))
    sys.path.insert(0, os.path.dirname(request["program"]))
    config = read_config(request["file"])
    seen["environment"] = [f"{name}={'unknown' if SECRET.match(f'{name}={value}') else value}"
                           for name, value in variables.items()
                           if KEPT.match(name) and not (name.startswith("PATRONI") and name in os.environ)]
    seen.update(version=import_module("patroni.version").__version__, local=getattr(config, "_local_configuration"))
    rest, members = Rest(config.copy()), request.get("members", [])
    url, seen["silent"] = find_patroni(rest, config.get("restapi") or {}, members)
    if request.get("patches") and not url:
        raise Failure(seen["silent"])
    if request["store"] and not url and not config.get("raft"):     # that store runs inside Patroni
        try_store(config.copy())
    plan: Json = {}
    if url:
        for patch in request.get("patches", []):
            rest.ask(url, "/config", patch)
        seen["cluster"] = rest.ask(url, "/cluster")     # this also renews Patroni's copy of /config
        seen["dynamic"] = rest.ask(url, "/config")
        config.set_dynamic_configuration(dict(seen["dynamic"]))
        for member in seen["cluster"]["members"]:
            member["slot"] = import_module("patroni.dcs").slot_name_from_member_name(member["name"])
        plan = seen["dynamic"].get(PLAN) or {}
        members = seen["cluster"]["members"] + plan.get("members", []) + members
    seen["config"] = {**config.copy(), "name": str(config.get("name")), "scope": str(config.get("scope"))}
    gather_recovery_settings(seen["config"]["postgresql"])
    login = seen["config"]["postgresql"]["authentication"].get("superuser", {})
    seen["login"] = {name: str(value) for name, value in login.items() if value is not None}
    seen["members"] = probe_members(rest, members, plan.get("blocked") or {})


def main() -> None:
    seen: Json = {}
    signal.alarm(WHOLE_S)
    try:
        look(json.loads(sys.argv[1]), seen)
    except Exception as error:  # pylint: disable=broad-except
        seen = {"error": str(error) if isinstance(error, Failure) else f"{type(error).__name__}: {error}"}
    print(json.dumps(seen, default=str), flush=True)
    # This does not wait for the threads of a store's client.
    os._exit(0)  # pylint: disable=protected-access


main()
