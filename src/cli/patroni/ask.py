"""Asks Patroni for its configuration and its cluster, and prints one JSON object, which cli/move_facts.def describes.

rmctl runs this with the Python, the user and the environment of the host's Patroni. Patroni's own code therefore reads
the files and variables, and logs in at the REST port. The only argument is a JSON object:

  program   the script that started Patroni, because a checkout has its modules beside it
  file      Patroni's configuration
  members   further members to probe, which Patroni may have forgotten
  patches   changes of the dynamic configuration, which are made first
  store     whether to read the store if no Patroni answers, to see that one could start
  roles     whether to read the members' keys in the store, which alone show some promotions
  voters    the synchronous standbys, which are written to the store if Patroni's strict mode would lack them
"""

import getpass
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
from typing import Any, Callable, Dict, List, Optional, Tuple
from urllib.parse import urljoin

Json = Dict[str, Any]

PLAN = "raftmgr_move"
CONNECT_S = 3
ANSWER_S = 15
WHOLE_S = 120
CONFLICTS_MAX = 10
HOSTS_FILE_VERSION = 190000
# Only these variables are stored, for the time when Patroni does not run.
KEPT = re.compile("PATH$|HOME$|LANG$|LD_LIBRARY_PATH$|PYTHON|PATRONI_(?!CONFIGURATION|.*HEADERS)")
SECRET = re.compile("[^=]*(PASSWORD|TOKEN|AUTH_DATA)|.*@")
HIDDEN = "unknown"  # is stored in place of a secret
STORE = re.compile("PATRONI_(ETCD3?|CONSUL|ZOOKEEPER|EXHIBITOR|KUBERNETES|RAFT)_")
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
        found: Json = {"answers": False, "is_absent": True, "leads": False, "primary": False, "running": False, "receivers": []}
        try:
            answer = self.send(url, "/primary")
            if "Server" not in answer.headers:
                return found
            state = json.loads(answer.data.decode())
            return {"answers": True, "is_absent": False, "leads": answer.status == 200,
                    "primary": state.get("role") in ("primary", "master"), "running": state.get("state") == "running",
                    "receivers": [str(row.get("application_name")) for row in state.get("replication") or []
                                  if row.get("state") == "streaming" and row.get("usename") != "repmgr"]}
        except Exception as error:  # pylint: disable=broad-except
            refused = isinstance(error.__context__, ConnectionRefusedError)
            return {**found, "is_absent": refused, "error": str(error.__context__ or error)}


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


def use_store(config: Json, work: Callable[[Any], Any]) -> Any:
    """Opens the store as patronictl does. Some of Patroni's clients retry for ever, so a thread does that."""
    found: List[Any] = []
    store = import_module("patroni.dcs")
    worker = threading.Thread(target=lambda: found.append(work(store.get_dcs({**config, "patronictl": True}))))
    worker.start()
    worker.join(ANSWER_S)
    if not found:
        raise Failure("it cannot reach its store. If it will when its unit starts it, use --force")
    return found[0]


def is_on(value: Any) -> bool:
    return str(value).lower() in ("true", "on", "yes", "1", "quorum")


def keeps_voters() -> bool:
    """Whether Patroni's strict mode waits for the standbys in the key /sync while it sees no other member. Releases up to
    4.1 wait for any standby."""
    return hasattr(import_module("patroni.postgresql.sync"), "SYNC_STRICT_PLACEHOLDER")


def needs_voters(dynamic: Json) -> bool:
    return is_on(dynamic.get("synchronous_mode")) and is_on(dynamic.get("synchronous_mode_strict")) and keeps_voters()


def name_voters(store: Any, name: str, voters: List[str]) -> None:
    """Writes the key /sync as Patroni's leader does, unless that leader has other members again. The lock may still name
    the leader from before the move, so it does not count."""
    for _ in range(CONFLICTS_MAX):
        cluster = store.get_cluster()
        dynamic = cluster.config.data if cluster.config else {}
        if not needs_voters(dynamic) or (cluster.sync.leader == name and any(row.name != name for row in cluster.members)):
            return
        spare = len(voters) - int(dynamic.get("synchronous_node_count") or 1)
        quorum = max(spare, 0) if str(dynamic["synchronous_mode"]).lower() == "quorum" else 0
        if store.write_sync_state(name, voters, quorum, version=cluster.sync.version):
            return
    raise Failure("the store has refused the key /sync")


def read_roles(config: Json) -> Json:
    """Finds who has the lock, is being promoted, or is the candidate of a failover, and whether that was only this host.

    A promoted server calls itself a replica until its recovery has ended, and a paused Patroni soon forgets the promotion.
    But it has taken the lock for it, and in the synchronous mode the key /sync too.
    """
    try:
        cluster = use_store(config, lambda store: store.get_cluster())
    except Failure:
        return {}
    names = [member.name for member in cluster.members if member.data.get("role") == "promoted"]
    holders = [cluster.leader.name] if cluster.leader else []
    if cluster.failover and cluster.failover.candidate and not cluster.failover.scheduled_at:
        names.append(cluster.failover.candidate)
    is_synchronous = cluster.config and is_on(cluster.config.data.get("synchronous_mode")) and cluster.sync
    return {"promoted": [str(name) for name in names + holders],
            "kept_lead": str(config.get("name")) in (holders or ([cluster.sync.leader] if is_synchronous else []))}


def read_cache(config: Json) -> Optional[Json]:
    """Returns the dynamic configuration as this host's Patroni last saw it."""
    try:
        with open(os.path.join(config["postgresql"]["data_dir"], "patroni.dynamic.json"), encoding="utf-8") as file:
            return dict(json.load(file))
    except (OSError, ValueError):
        return None


def split_listen(server: Json) -> Tuple[str, str]:
    hosts, port = import_module("patroni.utils").split_host_port(server["listen"], 5432)
    return hosts, str(port)


def describe_logins(server: Json) -> List[Json]:
    """Returns libpq's keywords for each role. The superuser also gets the address at which Patroni connects."""
    hosts, port = split_listen(server)
    addresses = [host.strip() for host in hosts.split(",")]
    local = "localhost" if {"*", "0.0.0.0", "127.0.0.1", "localhost"} & set(addresses) else addresses[0]
    sockets = server["parameters"].get("unix_socket_directories")
    if server.get("use_unix_socket"):
        paths = [path.strip() for path in str(sockets).split(",")]
        local = "" if sockets is None else next((path for path in paths if path.startswith("/")), local)
    roles: Json = {"superuser": {}, **server["authentication"]}
    if server.get("use_pg_rewind"):
        roles.setdefault("rewind", roles["superuser"])
    else:
        roles.pop("rewind", None)
    logins = []
    further: Json = {"superuser": {"host": local, "port": port}, "replication": {"replication": "true"}, "rewind": {}}
    for kind, more in further.items():
        if kind not in roles:
            continue
        options = {"user" if key == "username" else key: str(value) for key, value in roles[kind].items() if value is not None}
        options.update({key: os.path.abspath(value) for key, value in options.items()
                        if re.match("ssl(cert|key|rootcert|crl|crldir)$", key) and os.path.exists(value)})
        logins.append({"kind": kind, "is_hidden": HIDDEN in options.values(),
                       "options": {"user": getpass.getuser(), "dbname": str(server.get("database", "postgres")),
                                   "connect_timeout": str(2 * CONNECT_S), **options, **more}})
    return logins


def read_version(data_directory: str) -> int:
    """Returns PostgreSQL's major version as Patroni counts it, or 0."""
    try:
        with open(os.path.join(data_directory, "PG_VERSION"), encoding="ascii") as file:
            return int(file.read()) * 10000
    except (OSError, ValueError):
        return 0


def correct_parameters(parameters: Json, version: int) -> Json:
    """Returns the parameters as Patroni writes them: it limits a number to its range, and leaves out an invalid value.
    If its validator cannot be used, they stay as they are."""
    try:
        correct = import_module("patroni.postgresql.validator").transform_postgresql_parameter_value
        # Some releases also take the names that the server knows.
        known = [set(parameters)] if correct.__code__.co_argcount > 3 else []
        found = {name: value if RECOVERY.match(name) else correct(version, name, value, *known)
                 for name, value in parameters.items()}
        return {name: str(value) for name, value in found.items() if value is not None}
    except Exception:  # pylint: disable=broad-except
        return parameters


def describe_parameters(server: Json, directory: str, has_logical_slots: bool) -> Json:
    """Returns what Patroni writes into postgresql.conf, including the recovery settings of a replica."""
    version, writer = read_version(server["data_dir"]), import_module("patroni.postgresql.config").ConfigHandler
    files = {"hba_file": "pg_hba.conf", "ident_file": "pg_ident.conf"}
    if version >= HOSTS_FILE_VERSION and hasattr(writer, "replace_pg_hosts"):
        files["hosts_file"] = "pg_hosts.conf"
    found = {**files, **(server.get("recovery_conf") or {}), **server["parameters"]}
    found = {name.lower(): str(value) for name, value in found.items() if value is not None}
    found["listen_addresses"], found["port"] = split_listen(server)
    found["cluster_name"] = str(server.get("scope"))
    found.update({name: os.path.join(directory, found[name]) for name in files if name in found})
    if hasattr(writer, "default_max_locks_per_transaction"):    # releases after 5.0.0 add it only when they write the file
        found.setdefault("max_locks_per_transaction", str(writer.default_max_locks_per_transaction(version)))
    found.setdefault("wal_keep_size", f"{int(found.get('wal_keep_segments', 8)) * 16}MB")
    if found.get("wal_level") == "hot_standby":
        found["wal_level"] = "replica"
    if has_logical_slots:
        found["hot_standby_feedback"] = "on"
    return correct_parameters(found, version) if version else found


def describe_next(config: Any, dynamic: Optional[Json]) -> Json:
    """Returns what this host's Patroni will write and use at its next start."""
    server = config.copy()["postgresql"]
    if hasattr(config, "build_effective_postgresql_configuration"):
        is_standby = os.path.exists(os.path.join(server["data_dir"], "standby.signal"))
        role = import_module("patroni.postgresql.misc").PostgresqlRole("replica" if is_standby else "primary")
        server = config.build_effective_postgresql_configuration(role)
    gather_recovery_settings(server)
    known = dynamic or {}
    slots = known.get("permanent_replication_slots") or known.get("permanent_slots") or known.get("slots")
    slots = slots if isinstance(slots, dict) else {}
    directory = os.path.abspath(server.get("config_dir") or server["data_dir"])
    has_logical_slots = any(isinstance(slot, dict) and "plugin" in slot for slot in slots.values())
    parameters = describe_parameters(server, directory, has_logical_slots)
    base = os.path.join(directory, server.get("custom_conf") or "postgresql.base.conf")
    has_mode = is_on(known.get("synchronous_mode"))
    is_strict = is_on(known.get("synchronous_mode_strict")) if has_mode else bool(parameters.get("synchronous_standby_names"))
    found = {"is_whole": dynamic is not None, "parameters": parameters, "logins": describe_logins(server),
             # Patroni makes postgresql.conf its base file if that is missing.
             "base": base if os.path.exists(base) or "custom_conf" in server else os.path.join(directory, "postgresql.conf"),
             "pgpass": os.path.abspath(server.get("pgpass") or os.path.expanduser("~/pgpass")),
             "permanent_slots": slots, "ignored_slots": known.get("ignore_slots") or [],
             "durability": "strict" if is_strict else "quorum" if has_mode else "async", "needs_voters": needs_voters(known)}
    for key, parameter in (("pg_hba", "hba_file"), ("pg_ident", "ident_file"), ("pg_hosts", "hosts_file")):
        writes = parameters.get(parameter) == os.path.join(directory, f"{key}.conf")
        found[key] = "".join(f"{line}\n" for line in (writes and server.get(key)) or [])
    return found


def find_patroni(rest: Rest, restapi: Json, members: List[Json]) -> Tuple[str, str]:
    """Returns the URL of a Patroni that answers, if there is one, and why this host's does not."""
    address = restapi.get("connect_address") or restapi.get("listen")
    own = f"{'https' if restapi.get('certfile') else 'http'}://{address}"
    found = rest.probe(own)
    if found["answers"]:
        return own, ""
    others = (member["api_url"] for member in members if rest.probe(member["api_url"])["answers"])
    return next(others, ""), f"Patroni does not answer at {own}: {found.get('error', 'another program does')}"


def probe_members(rest: Rest, members: List[Json], blocked: Json) -> List[Json]:
    def probe(member: Json) -> Json:
        found = {"name": member["name"], "daemon": False, "server": False, **rest.probe(member["api_url"])}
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


def describe_member(member: Json) -> Json:
    """Patroni leaves out what a member does not have, or has not published yet."""
    return {"name": str(member["name"]), "role": member["role"], "port": int(member.get("port", 5432)),
            "slot": import_module("patroni.dcs").slot_name_from_member_name(str(member["name"])),
            "tags": member.get("tags") or {},
            **{key: str(member.get(key) or "") for key in ("state", "host", "api_url", "site")},
            **{key: bool(member.get(key)) for key in ("pending_restart", "scheduled_restart")}}


def ask_cluster(rest: Rest, url: str) -> Json:
    cluster = rest.ask(url, "/cluster")     # this also renews Patroni's copy of /config
    dynamic = rest.ask(url, "/config")
    plan = dynamic.get(PLAN)
    # A replica's note of its block can outlast the plan.
    return {"members": [describe_member(member) for member in cluster["members"]], "dynamic": dynamic,
            "paused": is_on(dynamic.get("pause")), "scheduled_switchover": bool(cluster.get("scheduled_switchover")),
            "plan": plan if isinstance(plan, dict) and "id" in plan else None}


def look(request: Json, seen: Json) -> None:
    # Patroni removes its variables from the environment while it reads them. Others of that prefix may be anything.
    variables = dict(os.environ)
    seen["bindir"] = os.path.dirname(os.path.realpath(shutil.which("postgres") or "/usr/bin/postgres"))
    sys.path.insert(0, os.path.dirname(request["program"]))
    config = read_config(request["file"])
    seen["environment"] = [f"{name}={HIDDEN if SECRET.match(f'{name}={value}') else value}"
                           for name, value in variables.items()
                           if KEPT.match(name) and not (name.startswith("PATRONI") and name in os.environ)]
    seen.update(version=import_module("patroni.version").__version__, local=getattr(config, "_local_configuration"))
    rest, members = Rest(config.copy()), request.get("members", [])
    url, seen["silent"] = find_patroni(rest, config.get("restapi") or {}, members)
    if request.get("patches") and not url:
        raise Failure(seen["silent"])
    name, stored = str(config.get("name")), None
    seen.update(name=name, site=str(config.get("site") or ""), promoted=[], kept_lead=False)
    seen["hides_store"] = not url and any(STORE.match(key) and value == HIDDEN for key, value in variables.items())
    if not seen["hides_store"] and not config.get("raft"):     # that store runs inside Patroni
        seen.update(read_roles(config.copy()) if request.get("roles") and url else {})
        if request["store"] and not url:
            stored = use_store(config.copy(), lambda store: store.get_cluster())
        if request.get("voters") and keeps_voters():
            use_store(config.copy(), lambda store: name_voters(store, name, request["voters"]))
    plan: Json = {}
    seen["cluster"] = None
    if url:
        for patch in request.get("patches", []):
            rest.ask(url, "/config", patch)
        seen["cluster"] = ask_cluster(rest, url)
        plan = seen["cluster"]["plan"] or {}
        members = seen["cluster"]["members"] + plan.get("members", []) + members
    dynamic = seen["cluster"]["dynamic"] if url else stored.config.data if stored and stored.config else read_cache(config.copy())
    config.set_dynamic_configuration(dict(dynamic or {}))
    seen["next"] = {**describe_next(config, dynamic),
                    "has_voters": bool(stored and stored.sync and stored.sync.leader == name and stored.sync.sync_standby)}
    seen["config"] = {**config.copy(), "scope": str(config.get("scope"))}
    gather_recovery_settings(seen["config"]["postgresql"])
    login = seen["config"]["postgresql"]["authentication"].get("superuser", {})
    seen["login"] = {key: str(value) for key, value in login.items() if value is not None}
    seen["probes"] = probe_members(rest, members, plan.get("blocked") or {})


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
