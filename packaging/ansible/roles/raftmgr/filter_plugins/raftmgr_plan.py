"""Decides what the role does, from raftmgr_clusters and from what files/look.py has seen. It acts on nothing.

A cluster whose state is in doubt gets no step, and a sentence that says why. A plan has no values of settings.
"""
import datetime
import hashlib
import ipaddress
import json
import re
from dataclasses import dataclass, field
from typing import Any

Json = dict[str, Any]

STEPS = ("install", "start", "found", "prepare", "join", "remove", "retire", "configure", "manage", "report",
         "access", "stanza", "archive", "schedule", "drill", "authorize", "share", "certify", "trust", "encrypt", "disown",
         "provide", "proxy", "unproxy", "stage")
# A copy that still has the empty data of its founding gets no other step.
BEFORE_STAGE = ("start", "found", "later", "access", "authorize", "share", "certify", "trust")
CLUSTER_KEYS: Json = {"postgresql": (int, str), "port": int, "peer_port": int, "nodes": dict, "node_settings": dict,
                      "settings": dict, "parameters": dict, "hba": list, "backup": dict, "tls": bool, "authority": str,
                      "proxy": dict, "users": dict, "databases": dict, "size_memory": bool, "restore_from": dict}
PROXY_KEYS: Json = {"hosts": list, "absent": list, "listen": str, "port": int, "read_port": int, "pgbouncer": list,
                    "names": list}
PROXY_DEFAULTS: Json = {"hosts": [], "absent": [], "listen": "127.0.0.1", "port": 7432, "pgbouncer": [], "names": []}
LOOPBACK = ("localhost", "127.0.0.1", "::1")
WILDCARDS = ("0.0.0.0", "::", "*")
OBJECT_KEYS: Json = {"users": {"password": str}, "databases": {"owner": str, "extensions": list}}
BACKUP_KEYS: Json = {"host": str, "address": str, "path": str, "retention": int, "full": str, "differential": str,
                     "drill": bool, "options": dict, "s3": dict, "second": dict}
SECOND_KEYS: Json = {"path": str, "s3": dict, "retention": int}
ORIGIN_KEYS: Json = {"cluster": str, "to": str, "timeline": int}
RESTORE_SETTINGS = {"restore_command", "restore_backup_command", "barman_host"}
S3_KEYS: Json = {"bucket": str, "endpoint": str, "region": str, "key": str, "secret": str, "path": str, "passphrase": str}
BACKUP_DEFAULTS: Json = {"path": "/var/lib/pgbackrest", "retention": 2, "full": "Sun 01:00", "differential": "Mon..Sat 01:00",
                         "drill": True}
NODE_KEYS: Json = {"id": int, "witness": bool, "state": str, "name": str, "address": str, "data_directory": str,
                   "settings": dict}
ARCHIVE_TIMEOUT = "60s"
DEFAULT_PRIORITY = 100
FIXED_SETTINGS = {"node_id", "node_name", "node_kind", "data_directory", "state_directory", "runtime_directory",
                  "control_socket", "join"}


class Refused(ValueError):
    """The message is for the operator."""


def require(condition: object, message: str) -> None:
    if not condition:
        raise Refused(message)


def names(nodes: list[Json]) -> str:
    return ", ".join(node["host"] for node in nodes)


def tls_directory(cluster: str) -> str:
    return f"/etc/ssl/raftmgr/{cluster}"


# -- the variables ------------------------------------------------------------------------------------------------------------

def check_keys(where: str, given: Any, known: Json, required: tuple[str, ...]) -> None:
    require(isinstance(given, dict) and all(given.get(key) for key in required),
            f"{where} needs {' and '.join(required) or 'keys with values'}")
    for key, value in given.items():
        require(key in known, f"{where}.{key} is unknown: the keys are {', '.join(known)}")
        # Ansible makes a text of a number that a template gives.
        require(str(value).isdigit() and int(value) > 0 if known[key] is int else isinstance(value, known[key]),
                f"{where}.{key} has a wrong type or value" + ": put it in quotes" * isinstance(value, (float, datetime.date)))
        require(known[key] is not list or key == "hba" or all(each and isinstance(each, str) for each in value),
                f"{where}.{key} is not a list of names")


def check_objects(where: str, cluster: Json) -> None:
    for kind, known in OBJECT_KEYS.items():
        for name, given in cluster.get(kind, {}).items():
            require(isinstance(name, str) and name.isprintable() and 0 < len(name.encode()) < 64,
                    f"{where}.{kind}: a name is a text of up to 63 bytes")
            check_keys(f"{where}.{kind}.{name}", {} if given is None else given, known, ())
            require("" not in (given or {}).values(), f"{where}.{kind}.{name} has an empty value")
    require("repmgr" not in cluster.get("users", {}), f"{where}.users cannot have repmgr: use rmctl role password")


def read_node(name: str, cluster: Json, host: str) -> Json:
    where, given = f"raftmgr_clusters.{name}.nodes.{host}", cluster["nodes"][host]
    check_keys(where, given, NODE_KEYS, ("id",))
    require(given.get("state", "present") in ("present", "absent"), f"{where}.state is neither present nor absent")
    settings = {*cluster.get("node_settings", {}), *given.get("settings", {})}
    require(not settings & FIXED_SETTINGS, f"{where}: settings cannot change {', '.join(settings & FIXED_SETTINGS)}")
    tls = cluster.get("tls") and not given.get("witness")
    require(not tls or "conninfo" not in settings, f"{where}: tls sets conninfo, so remove it from the settings")
    require("restore_from" not in cluster or not settings & RESTORE_SETTINGS,
            f"{where}: {', '.join(settings & RESTORE_SETTINGS)} would take the place of restore_from: remove one of them")
    named = name != "default"
    config = f"/etc/raftmgr/{name}/raftmgr.conf" if named else "/etc/raftmgr/raftmgr.conf"
    version = str(cluster["postgresql"])
    priority = str({**cluster.get("node_settings", {}), **given.get("settings", {})}.get("priority"))
    major, server = version.partition(".")[0], name if named else "main"
    return {
        "cluster": name, "host": host, "id": int(given["id"]),
        "name": given.get("name", host if re.fullmatch(r"[\d.]+", host) else host.partition(".")[0]),
        "witness": given.get("witness", False), "absent": given.get("state") == "absent", "has_settings": bool(settings),
        "priority": int(priority) if priority.isdecimal() else DEFAULT_PRIORITY,
        # A certificate is made before rmctl init, which therefore must not detect another address.
        "address": given.get("address", host if tls else None), "tls_directory": tls_directory(name) if tls else "",
        "port": int(cluster.get("port", 5432)), "peer_port": cluster.get("peer_port"),
        "major": major, "minor": version if version != major else "", "server_name": server,
        "data_directory": given.get("data_directory", f"/var/lib/postgresql/{major}/{server}"),
        "config": config, "state_directory": f"/var/lib/raftmgr-{name}" if named else "/var/lib/raftmgr",
        "unit": f"raftmgrd@{name}" if named else "raftmgrd",
        "is_copy": "restore_from" in cluster and not given.get("witness"), "origin_directory": f"/etc/pgbackrest/origin-{name}",
        "rmctl": ["rmctl", "--cluster", name] if named else ["rmctl", "-f", config],
    }


def read_nodes(clusters: Json) -> list[Json]:
    require(isinstance(clusters, dict) and clusters, "raftmgr_clusters has no cluster for this host: set it for all hosts")
    nodes = []
    for name, cluster in clusters.items():
        where = f"raftmgr_clusters.{name}"
        require(isinstance(name, str) and re.fullmatch(r"[A-Za-z0-9][\w-]{0,39}", name, re.ASCII),
                f"{where}: a name is a text of up to 40 letters, digits, _ and -")
        check_keys(where, cluster, CLUSTER_KEYS, ("postgresql", "nodes"))
        require(re.fullmatch(r"\d+(\.\d+)?", str(cluster["postgresql"])), f'{where}.postgresql is not like 15 or "15.8"')
        require(not cluster.get("tls") or not {"ssl", "ssl_cert_file", "ssl_key_file"} & set(cluster.get("parameters", {})),
                f"{where}.tls makes the certificates: remove ssl, ssl_cert_file and ssl_key_file from parameters")
        require("authority" not in cluster or (cluster.get("tls") and cluster["authority"] in ("announce", "sign")),
                f"{where}.authority is either announce or sign, and needs tls")
        check_objects(where, cluster)
        own = [read_node(name, cluster, host) for host in cluster["nodes"]]
        for key in ("id", "name"):
            require(len({str(node[key]).lower() for node in own}) == len(own), f"{where}: two nodes have the same {key}")
        require(any(not node["witness"] and not node["absent"] for node in own), f"{where} needs a node with data")
        nodes += own
    ports: dict[tuple[str, int], str] = {}
    for node in nodes:
        if not node["witness"] and not node["absent"]:
            other = ports.setdefault((node["host"], node["port"]), node["cluster"])
            require(other == node["cluster"], f"{other} and {node['cluster']} have the same port on {node['host']}")
    return nodes


def check_s3(where: str, given: Json) -> None:
    check_keys(where, given, S3_KEYS, ("bucket", "endpoint", "region"))
    require(all(value.isprintable() for value in given.values()) and given.get("path", "/").startswith("/"),
            f"{where} needs values of one line, and an absolute path")


def check_second(where: str, backup: Json) -> None:
    """A directory on each node would get only the WAL of that node's time as the primary."""
    def place(given: Json) -> tuple[str, ...]:
        s3 = given.get("s3", {})
        path = s3.get("path", "/pgbackrest") if s3 else given.get("path", BACKUP_DEFAULTS["path"])
        return s3.get("endpoint", ""), s3.get("bucket", ""), path.rstrip("/")

    second = backup["second"]
    check_keys(where, second, SECOND_KEYS, ())
    require("path" not in second if "s3" in second else "host" in backup and "path" in second,
            f"{where} needs either s3, or a path on the repository host")
    if "s3" in second:
        check_s3(f"{where}.s3", second["s3"])
    else:
        require(second["path"].startswith("/") and second["path"].isprintable(), f"{where} needs an absolute path")
    require(place(second) != place(backup), f"{where} is the same place as the first repository")


def read_backup(name: str, cluster: Json, nodes: list[Json]) -> Json:
    """Everything but the options, s3 and second, which have secrets. Without a repository host, `host` is empty."""
    where, given = f"raftmgr_clusters.{name}.backup", cluster["backup"]
    check_keys(where, given, BACKUP_KEYS, ())
    require(not {"host", "address", "path"} & set(given) if "s3" in given else given.get("host"),
            f"{where} needs host, or s3 without host, address and path")
    if "s3" in given:
        check_s3(f"{where}.s3", given["s3"])
    if "second" in given:
        check_second(f"{where}.second", given)
    managed = "12" if "second" in given else "1"
    require(not any(node["host"] == given.get("host") and not node["witness"] and not node["absent"] for node in nodes),
            f"{where}.host has a node with data of this cluster, and would lose the backups together with it: choose another")
    require(not {"archive_mode", "archive_command", "archive_library"} & set(cluster.get("parameters", {})),
            f"{where} sets up archiving: remove archive_mode, archive_command and archive_library from parameters")
    for key, value in given.get("options", {}).items():
        require(re.fullmatch(r"[a-z0-9-]+", str(key)) and "\n" not in str(value), f"{where}.options.{key} is not a valid option")
        require(not re.fullmatch(rf"pg\d+-(host|path|port)|repo[{managed}]-(host|path|retention-full)|cmd-ssh", key),
                f"{where}.options.{key} is set by the role: use host, path and retention")
    backup = {**BACKUP_DEFAULTS, "host": "", "address": given.get("host"), "repositories": list(map(int, managed)),
              "unused": any(re.match(rf"repo(?![{managed}]-)\d", key) for key in given.get("options", {})),
              **{key: given[key] for key in given if key not in ("options", "s3", "second")}}
    backup["directories"] = [each["path"] for each in (backup, given.get("second", {})) if "path" in each]
    require(backup["path"].startswith("/") and backup["full"], f"{where} needs an absolute path, and a time for full")
    stanza = "main" if name == "default" else name
    return {**backup, "stanza": stanza, "archive_command": f"pgbackrest --stanza={stanza} archive-push %p"}


def read_backups(clusters: Json, nodes: list[Json]) -> Json:
    backups = {name: read_backup(name, cluster, [node for node in nodes if node["cluster"] == name])
               for name, cluster in clusters.items() if "backup" in cluster}
    require(not {"default", "main"} <= set(backups), "the clusters default and main would both have the stanza main")
    return backups


def read_origins(clusters: Json, nodes: list[Json], backups: Json) -> Json:
    """The key restore_from of each cluster that has it, with the original's backup."""
    def data_hosts(name: str) -> set[str]:
        return {node["host"] for node in nodes if node["cluster"] == name and not node["witness"] and not node["absent"]}

    origins = {}
    for name, cluster in clusters.items():
        if "restore_from" not in cluster:
            continue
        where, given = f"raftmgr_clusters.{name}.restore_from", cluster["restore_from"]
        check_keys(where, given, ORIGIN_KEYS, ("cluster", "to"))
        original = given["cluster"]
        require(original != name and original in backups, f"{where}.cluster must name another cluster that has the key backup")
        require(len({node["major"] for node in nodes if node["cluster"] in (name, original)}) == 1,
                f"{where} needs the major version of PostgreSQL that {original} has")
        shared = data_hosts(name) & {*data_hosts(original), backups[original]["host"]}
        require(not shared, f"{where}: user postgres of {', '.join(sorted(shared))} can write to the archive of {original}, so"
                            " put the copy on other hosts")
        origins[name] = {"original": original, "to": given["to"], "timeline": given.get("timeline"), "backup": backups[original]}
    return origins


def read_proxies(clusters: Json, nodes: list[Json]) -> Json:
    proxies = {}
    ports = {(node["host"], node["port"]): f"PostgreSQL of {node['cluster']}" for node in nodes
             if not node["witness"] and not node["absent"]}
    for name, cluster in clusters.items():
        if "proxy" not in cluster:
            continue
        where = f"raftmgr_clusters.{name}.proxy"
        check_keys(where, cluster["proxy"], PROXY_KEYS, () if cluster["proxy"].get("absent") else ("hosts",))
        proxy = proxies[name] = PROXY_DEFAULTS | cluster["proxy"]
        first = int(proxy["port"])
        proxy["ports"] = {"port": first, "read_port": int(proxy.get("read_port", first + 1)),
                          **({"pgbouncer": first + 2} if proxy["pgbouncer"] else {})}
        require(len({*proxy["hosts"], *proxy["absent"]}) == len(proxy["hosts"] + proxy["absent"]), f"{where} names a host twice")
        for key, port in proxy["ports"].items():
            require(1024 <= port < 65536, f"{where}.{key} is not between 1024 and 65535")
            for host in proxy["hosts"]:
                other = ports.setdefault((host, port), f"{where}.{key}")
                require(other == f"{where}.{key}", f"{other} and {where}.{key} have the same port on {host}")
    return proxies


def digest(*layout: Any) -> str:
    return hashlib.sha256(json.dumps(layout).encode()).hexdigest()[:16]


def request(clusters: Json, host: str, raftmgr: str, newest: bool) -> Json:
    """The argument of look.py. raftmgr: its package file on the host, its version, or ""."""
    nodes = read_nodes(clusters)
    own = [node for node in nodes if node["host"] == host]
    packages = {}
    for node in own:
        if node["absent"]:
            continue
        packages["raftmgr"] = raftmgr
        if not node["witness"]:
            require(packages.setdefault(f"postgresql-{node['major']}", node["minor"]) == node["minor"],
                    f"the clusters on {host} ask for different minor versions of PostgreSQL {node['major']}")
    proxies = read_proxies(clusters, nodes)
    served = [proxy for proxy in proxies.values() if host in proxy["hosts"]]
    packages |= {"raftmgr": raftmgr} if served else {}
    packages = {name: wanted or ("newest" if newest else "") for name, wanted in packages.items()}
    backups = read_backups(clusters, nodes)
    origins = read_origins(clusters, nodes, backups)
    with_data = [node["cluster"] for node in own if not node["witness"] and not node["absent"]]
    stanzas = {backup["stanza"]: backup["host"] in (host, "") for name, backup in backups.items()
               if backup["host"] == host or name in with_data}
    packages |= {"pgbouncer": ""} if any(proxy["pgbouncer"] for proxy in served) else {}
    # All hosts need the same version of pgBackRest, so an update of one host at a time would interrupt archiving.
    return {"layout": digest(nodes, backups, proxies, origins), "nodes": own, "stanzas": stanzas,
            "proxies": {name: tls_directory(name) for name, proxy in proxies.items() if host in proxy["hosts"] + proxy["absent"]},
            "packages": packages | ({"pgbackrest": ""} if stanzas or origins.keys() & with_data else {})}


# -- one cluster --------------------------------------------------------------------------------------------------------------

@dataclass
class Cluster:
    """Each of `nodes` has what its host has seen, too. The hosts of `unseen` are not in the play, or have failed."""
    nodes: list[Json]
    unseen: list[Json]
    imports: bool
    backup: Json
    proxy: Json = field(default_factory=dict)
    proxy_hosts: Json = field(default_factory=dict)     # what those in the run have seen
    authority: str = ""
    provides: bool = False
    sizes: bool | None = None
    origin: Json = field(default_factory=dict)
    status: Json = field(default_factory=dict)
    steps: list[Json] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    addresses: list[str] = field(default_factory=list)
    refused: list[str] = field(default_factory=list)

    def add(self, step: str, node: Json, text: str = "", **more: Any) -> None:
        kept = {key: node[key] for key in ("cluster", "host", "rmctl", "unit", "config", "witness")}
        kept["configures"] = node["has_settings"] or node["has_block"]
        self.steps.append({"step": step, "text": text and f"{node['cluster']}: {text}", "defaults": {}, **kept, **more})

    def add_on(self, step: str, host: str, text: str = "", **more: Any) -> None:
        """For a host that need not have a node."""
        name = (self.nodes + self.unseen)[0]["cluster"]
        self.steps.append({"step": step, "text": text and f"{name}: {text}", "cluster": name, "host": host, **more})

    def member(self, node: Json) -> Json:
        return next((row for row in self.status.get("members", []) if row["node_id"] == node["id"]), {})

    def keep(self, parameters: Json) -> None:
        """The imports of this run get these parameters, unless the variables have another value."""
        for step in self.steps:
            if step["step"] in ("prepare", "manage"):
                step["kept"] = step["kept"] | {f"postgresql.{name}": value for name, value in parameters.items()}

    def contact(self) -> Json | None:
        """The node that runs the commands for the whole cluster."""
        host = next((step["host"] for step in self.steps if step["step"] == "manage"), None)
        return next((node for node in self.nodes if node["host"] == host), None)

    def is_complete(self) -> bool:
        return bool(self.status) and all(row["reachable"] for row in self.status["members"])

    def present(self) -> list[Json]:
        return [node for node in self.nodes if not node["absent"]]


def identity(node: Json) -> list[Any]:
    return [node["id"], node["name"], "witness" if node["witness"] else "data"]


def is_admitted(node: Json) -> bool:
    return bool(node["cluster_id"]) and not node["removed"]


def check_host(node: Json) -> None:
    host, server = node["host"], node["server"]
    if node["configured"]:
        require(node["identity"], f"rmctl is missing on {host}, or cannot read {node['config']}: run rmctl config check")
        require(node["identity"] == identity(node), f"{host} is node {node['identity']}, but {identity(node)} in the variables")
    else:
        require(not node["cluster_id"], f"{host} has the state of a member, but no {node['config']}: restore that file")
    if server and not node["absent"]:
        # User postgres chooses both. They become arguments of root's commands, and a line of a file on the repository host.
        require(re.fullmatch(r"\w[\w.-]*", server["name"] or "main") and server["directory"].isprintable(),
                f"the name or the data directory of the server on {host} has characters that the role does not pass on")
        require(server["major"] == node["major"],
                f"the server on {host} is PostgreSQL {server['major']}, not {node['major']}: correct postgresql or port")


def memory_options(node: Json) -> list[str]:
    """They go into the host's postgresql.conf, so that they follow each host, and `parameters` override them."""
    sizes = {"shared_buffers": max(node["memory_mb"] // 4, 128), "effective_cache_size": node["memory_mb"] * 3 // 4,
             "maintenance_work_mem": min(max(node["memory_mb"] // 16, 64), 1024)}
    return [f"--pgoption={name}={size}MB" for name, size in sizes.items()]


def setup(cluster: Cluster, node: Json) -> Json:
    """The commands that make server and raftmgr.conf; empty where these exist."""
    server = node["server"]
    if node["configured"]:
        return {"create": [], "init": []}
    create = []
    if server and not server["name"]:
        require(server["content"] == "none",
                f"{server['directory']} on {node['host']} is not empty, and is no server of Debian on port {node['port']}")
        create = ["pg_createcluster", node["major"], node["server_name"], f"--port={node['port']}"]
        # A new node of an existing cluster follows the others.
        members = [each["server"] for each in cluster.nodes if each["cluster_id"] and each["server"]]
        if all(each["sized"] for each in members) if cluster.sizes is None else cluster.sizes:
            create += memory_options(node)
        # Only without --datadir does Debian give the folder above to postgres, who renames the data at a clone.
        if server["directory"] != f"/var/lib/postgresql/{node['major']}/{node['server_name']}":
            create.append(f"--datadir={server['directory']}")
    options = {"cluster": node["cluster"], "node-id": node["id"], "node-name": node["name"], "address": node["address"],
               "peer-port": node["peer_port"], "pgdata": server.get("directory")}
    return {"create": create, "init": ["rmctl", "init", *(f"--{key}={value}" for key, value in options.items() if value)]}


def plan_founding(cluster: Cluster) -> None:
    """No host that was seen is a member. That proves nothing about the others."""
    require(not cluster.unseen, f"it may exist on {names(cluster.unseen)}, which this run does not reach: it is not founded")
    former = [node for node in cluster.nodes
              if node["joins"] or node["server"].get("of_cluster") or node["server"].get("standby")]
    require(not former, f"files on {names(former)} are of an earlier cluster or of a standby: it is not founded again")
    begun = [node for node in cluster.nodes if node["configured"] or node["server"].get("content") == "data"]
    require(len(begun) <= 1, f"each of {names(begun)} has data or a raftmgr.conf, and only one can be the founder")
    founder = max(begun or [node for node in cluster.present() if not node["witness"]], key=lambda node: int(node["priority"]))
    require(not founder["absent"] and not founder["witness"],
            f"{founder['host']} has data or a raftmgr.conf, but is to be absent or a witness")
    server = founder["server"]
    unit = f"postgresql@{founder['major']}-{server['name'] or founder['server_name']}.service"
    start = [] if server["runs"] else ["systemctl", "start", unit]
    cluster.add("found", founder, f"found it on {founder['host']}", start=start, **setup(cluster, founder))
    for node in cluster.present():
        if node is not founder:
            cluster.add("later", node, f"join {node['host']}", **setup(cluster, node))


def clone_command(cluster: Cluster, node: Json, contact: Json) -> list[str]:
    """Only a server without data is moved aside. rmctl knows its own unfinished copy without --force."""
    server = node["server"]
    if not server:
        return []
    if server["content"] == "data" and not node["cloning"]:
        require(node["configured"] and server["standby"] and server["system"] == cluster.status["system"],
                f"{node['host']} has data in {server['directory']}, and does not join: move it away if it is not needed")
        return []
    force = [] if server["content"] == "data" else ["--force"]
    return [*node["rmctl"], "standby", "clone", "--fast-checkpoint", *force,
            *(f"--{key}={value}" for key, value in contact["source"].items())]


def plan_join(cluster: Cluster, node: Json, contact: Json) -> None:
    member = cluster.member(node)
    register = [*node["rmctl"], "witness" if node["witness"] else "standby", "register"]
    invite = []
    if not is_admitted(node):
        require(not member.get("reachable") and member.get("role") != "primary",
                f"node {node['name']} runs on another host than {node['host']}")
        require(node["joins"] or node["removed"] or not node["configured"],
                f"{node['host']} was prepared as a founder, but the cluster exists: remove its {node['config']}")
        invite = [*contact["rmctl"], "member", "invite", "--once", *([f"--replace={node['name']}"] if member else [])]
        register += ["--force"] if member or node["removed"] else []
        register += ["--join"] if node["configured"] else []
    cluster.add("join", node, f"{'replace' if member and invite else 'join'} {node['host']}", contact=contact["host"],
                distrusted=bool(member.get("untrusted")), invite=invite, clone=clone_command(cluster, node, contact),
                register=register, directory=node["server"].get("directory"), **setup(cluster, node))


def plan_membership(cluster: Cluster, contact: Json | None) -> None:
    cluster.notes += [f"the member {row['node_name']} is not in the variables, and stays" for row in cluster.status["members"]
                      if row["node_id"] not in [node["id"] for node in cluster.nodes + cluster.unseen]]
    for node in cluster.nodes + [node for node in cluster.unseen if node["absent"]]:
        member = cluster.member(node)
        require(not member or [member["node_id"], member["node_name"], member["kind"]] == identity(node),
                f"node {node['id']} is {member.get('node_name')} ({member.get('kind')}), but {identity(node)} in the variables")
        if node["absent"] and (node.get("active") or node.get("enabled")):
            stops = node["active"] and node["cluster_id"] and node["server"].get("runs")
            cluster.add("later" if member else "retire", node, f"stop raftmgrd on {node['host']}",
                        directory=node["server"]["directory"] if stops else "")
        if not member if node["absent"] else member.get("registered") and is_admitted(node):
            continue
        if not contact:
            cluster.refused.append(f"to add or remove {node['host']}, the run needs a member with data that stays")
        elif node["absent"]:
            cluster.add("remove", contact, f"remove {node['host']}", name=node["name"], primary=member["role"] == "primary",
                        successor=contact["name"])
        else:
            try:
                plan_join(cluster, node, contact)
            except Refused as refusal:
                cluster.refused.append(str(refusal))


def awaits_copy(cluster: Cluster) -> Json | None:
    """Returns the founder if its data may be replaced, or if a run has ended in the middle of that."""
    status = cluster.status
    is_new = status and cluster.origin and len(status["members"]) == 1 and not status["generation"] and not status["archiving"]
    return next((node for node in cluster.nodes if node["cluster_id"] and (node["staging"] or (is_new and node["empty"]))), None)


def plan_existing(cluster: Cluster) -> None:
    known = [node for node in cluster.nodes if node["cluster_id"]]
    require(len({node["cluster_id"] for node in known}) == 1, f"{names(known)} are members of different clusters")
    require(not any(node["status"].get("paused") for node in known if not node["removed"]), "it is paused: run rmctl unpause")
    for node in cluster.present():
        if is_admitted(node) and not (node["active"] and node["enabled"]) and not node["cloning"]:
            cluster.add("start", node, f"start and enable raftmgrd on {node['host']}")
    serving = [node for node in known if node["status"].get("serves") and node["status"]["state"] == "member"]
    if not serving:
        cluster.refused.append("it exists, but no host of this run says that it accepts writes: see rmctl status")
        return
    require(len({row["node_id"] for node in serving for row in node["status"]["members"] if row["role"] == "primary"}) == 1,
            f"{names(serving)} do not name the same primary: see rmctl status")
    cluster.status = min(serving, key=lambda node: bool(node["witness"]))["status"]
    require(not cluster.status["changing"] or awaits_copy(cluster), "an upgrade or a restore is open: see rmctl status")
    # A witness may be untrusted, so a node with data runs all commands that change the cluster.
    contact = min((node for node in serving if not node["witness"] and not node["absent"]),
                  key=lambda node: bool(cluster.member(node)["role"] != "primary"), default=None)
    plan_membership(cluster, contact)
    for node in cluster.present():
        if is_admitted(node):
            cluster.add("configure", node)
    if contact:
        plan_contact(cluster, contact)
    cluster.add("report", contact or serving[0])


def plan_contact(cluster: Cluster, contact: Json) -> None:
    steps = {step["step"] for step in cluster.steps}
    if contact["server"]["debian_starts"] and cluster.member(contact)["role"] == "primary":
        cluster.add("found", contact, f"finish the founding on {contact['host']}", start=[], **setup(cluster, contact))
    # A new node may need a rule of pg_hba.conf, and a removal a lower durability. A higher one needs the new nodes first.
    if (cluster.imports or cluster.backup) and steps & {"join", "remove"}:
        cluster.add("prepare", contact, imports=cluster.imports, kept=contact["durability"] if "join" in steps else {},
                    alone=len(cluster.status["members"]) == 1)
    lacking = any(not cluster.member(node).get("registered") for node in cluster.nodes + cluster.unseen
                  if not node["absent"] and not node["witness"])
    pending = any(row["restart"] for row in cluster.status["members"])
    cluster.add("manage", contact, imports=cluster.imports, kept=contact["durability"] if lacking else {}, pending=pending,
                complete=cluster.is_complete())
    if pending and not cluster.is_complete():
        cluster.notes.append("PostgreSQL is not restarted while a member is down")
    if lacking and cluster.imports:
        cluster.notes.append("the durability does not change until all nodes with data have joined")


# -- backups ------------------------------------------------------------------------------------------------------------------

def address(node: Json) -> str:
    return str(node["address"] or node["host"])


def plan_access(cluster: Cluster, hosts: Json) -> None:
    """A repository host logs in to each node with data, and each of these logs in to it."""
    backup = cluster.backup
    nodes = [node for node in cluster.nodes + cluster.unseen if not node["witness"]]
    served = hosts[backup["host"]]["stanzas"][backup["stanza"]] if backup["host"] else {"servers": {}, "repositories": {}}
    known = served["servers"]
    # A node pushes to a second repository only after that has the stanza, or its archiving would fail.
    ready = [int(number) for number, row in served["repositories"].items() if row["system"]]
    # Until its clone, a new node may run Debian's empty server. pgBackRest refuses a stanza with two primaries.
    founders = {step["host"] for step in cluster.steps if step["step"] == "found"}
    unrelated = {node["host"] for node in cluster.nodes if node["server"].get("runs") and not node["cluster_id"]} - founders
    servers = [{"address": address(node), "port": node["port"],
                "path": node["server"]["directory"] if "server" in node else known[address(node)]}
               for node in sorted(nodes, key=lambda node: int(node["id"]))
               if not node["absent"] and node["host"] not in unrelated and ("server" in node or address(node) in known)]

    def add(host: str, peers: dict[str, str], **more: Any) -> None:
        stanza = hosts[host]["stanzas"][backup["stanza"]]
        is_direct = backup["host"] in (host, "")
        used = [number for number in backup["repositories"] if is_direct or number in (1, *stanza["numbers"], *ready)]
        added = [number for number in used if number not in (1, *stanza["numbers"])]
        text = f"set up pgBackRest on {host}" if added or not stanza["configured"] else ""
        cluster.add_on("access", host, text, backup=backup, has_key=bool(hosts[host]["key"]), **more, repositories=used,
                       added=added if is_direct else [], grows=bool(added) and not is_direct,
                       peers=[{"host": peer, "address": at, "key": hosts[peer]["key"], "host_key": hosts[peer]["host_key"]}
                              for peer, at in peers.items() if hosts[peer]["key"]])

    reached = [node for node in cluster.present() if not node["witness"]]
    if backup["host"]:
        add(backup["host"], {node["host"]: address(node) for node in reached}, servers=servers,
            revoked=[node["host"] for node in nodes if node["absent"]])
    for node in reached:
        add(node["host"], {backup["host"]: backup["address"]} if backup["host"] else {}, revoked=[],
            servers=[{"port": node["port"], "path": node["server"]["directory"]}])


def plan_stanza(cluster: Cluster, host: str, repositories: Json) -> bool:
    """Returns whether the stanza accepts this cluster's WAL, in each repository."""
    name = cluster.backup["stanza"]
    others = [row for row in repositories.values() if row["system"] not in ("", cluster.status["system"])]
    if not others and all(row["system"] for row in repositories.values()):
        return True
    if not others:
        cluster.add_on("stanza", host, f"create the stanza {name}, and take a backup", stanza=name, command="stanza-create")
    elif cluster.status["generation"] and all(row["major"] != cluster.nodes[0]["major"] for row in others):
        cluster.add_on("stanza", host, f"upgrade the stanza {name}, and take a backup", stanza=name, command="stanza-upgrade")
    else:
        cluster.refused.append(f"the stanza {name} on {host} belongs to another PostgreSQL system, so this cluster is not backed"
                               " up. Restore from it with rmctl restore, or choose another path")
    return False


def plan_archiving(cluster: Cluster, contact: Json) -> None:
    """The stanza exists."""
    backup = cluster.backup
    wanted = {"archive_command": backup["archive_command"], "archive_mode": "always" if contact["archives_always"] else "on"}
    begins = contact["archives_to"] != backup["stanza"]
    # A cluster that archives already gets no timeout. It comes first, so that a run that is cut off does not lose it.
    if contact["archive_timeout"] == "role's" or (begins and contact["archive_timeout"] == "none"):
        wanted = {"archive_timeout": ARCHIVE_TIMEOUT} | wanted
    cluster.keep(wanted)
    if begins:
        cluster.add("archive", contact, "turn archiving on", parameters=[list(pair) for pair in wanted.items()])


def plan_schedule(cluster: Cluster, hosts: Json, runner: str, repositories: Json) -> None:
    """The first backup needs archive_mode, and so the restart of the step `manage`. Without a host, each node has the timers."""
    backup = cluster.backup
    first = [number for number, row in repositories.items() if not row["backups"]]
    facts = {"archiving": cluster.status["archiving"], "complete": cluster.is_complete()}
    nodes = [node for node in cluster.nodes if node["cluster_id"] and not node["witness"]]
    scheduled = [backup["host"]] if backup["host"] else [node["host"] for node in nodes if not node["absent"]]
    for host in dict.fromkeys(scheduled + [node["host"] for node in nodes]):
        timers = [kind for kind in ("full", "diff") if f"pgbackrest-{backup['stanza']}@{kind}.timer" in hosts[host]["timers"]]
        if host in scheduled or timers:
            cluster.add_on("schedule", host, "take the first backup" if first and host == runner else "", timers=timers,
                           backup=backup if host in scheduled else backup | {"full": "", "differential": ""},
                           port="" if backup["host"] else nodes[0]["port"], first=first if host == runner else [], **facts)
    for node in nodes:
        cluster.add("drill", node, timer=node["unit"].replace("raftmgrd", "raftmgr-drill", 1) + ".timer",
                    on=backup["drill"] and not node["absent"], first=node is cluster.contact() and bool(first), **facts)


def plan_repositories(cluster: Cluster, hosts: Json, contact: Json) -> None:
    """The repository host runs pgBackRest's commands, or else the primary."""
    backup = cluster.backup
    runner = backup["host"] or (contact["host"] if cluster.member(contact)["role"] == "primary" else "")
    if runner not in hosts:
        cluster.notes.append(f"{backup['host'] or 'the primary'} is not in this run, so the backups are not checked")
        if contact["archives_to"] == backup["stanza"]:
            plan_archiving(cluster, contact)
        return
    seen = hosts[runner]["stanzas"][backup["stanza"]]["repositories"]
    repositories = {number: seen.get(str(number), {"system": ""}) for number in backup["repositories"]}
    if plan_stanza(cluster, runner, repositories):
        plan_archiving(cluster, contact)
        plan_schedule(cluster, hosts, runner, repositories)


def plan_backup(cluster: Cluster, hosts: Json) -> None:
    """hosts: what look.py has seen of pgBackRest on each."""
    host, name = cluster.backup["host"], cluster.backup["stanza"]
    stanzas = {each: seen["stanzas"][name] for each, seen in hosts.items() if name in seen["stanzas"]}
    for each, stanza in stanzas.items():
        require(not stanza["foreign"], f"{stanza['foreign']} on {each} already has the stanza {name}: remove that section, or"
                                       " the key backup")
        require(hosts[each]["host_key"] or not host,
                f"{each} has no SSH host key in /etc/ssh for pgBackRest: install openssh-server")
    with_data = [step for step in cluster.steps if not step["witness"]]
    if cluster.backup["unused"]:
        cluster.notes.append("backup.options name a repository that gets no WAL and no backup from the role: use backup.second")
    reached = not host or host in hosts
    if reached:
        plan_access(cluster, hosts)
    else:
        require(not any(step["step"] in ("found", "join") for step in with_data),
                f"a new node with data needs the repository host {host} in the run")
    for step in with_data:
        if reached or stanzas.get(step["host"], {}).get("configured"):
            step.update(configures=True, defaults={"restore_command": f'pgbackrest --stanza={name} archive-get %f "%p"'})
    if contact := cluster.contact():
        plan_repositories(cluster, hosts, contact)


# -- a copy of another cluster ------------------------------------------------------------------------------------------------

def plan_stage(cluster: Cluster, founder: Json, hosts: Json) -> None:
    origin, backup = cluster.origin, cluster.origin["backup"]
    host, directory = backup["host"], founder["origin_directory"]
    require(cluster.status["generation"] or founder["empty"],
            f"it has got data before its restore, which restore_from does not replace. To keep that, delete {directory} on"
            f" {founder['host']}, and run rmctl config reset --postgresql max_logical_replication_workers")
    if host and host not in hosts:
        cluster.refused.append(f"restore_from needs the repository host {host} in the run")
    elif host and not any(row["backups"] for row in hosts[host]["stanzas"][backup["stanza"]]["repositories"].values()):
        cluster.refused.append(f"{host} shows no backup of {origin['original']} yet: run the role again when it has one")
    else:
        usual: Json = next((step["defaults"] for step in cluster.steps
                            if step["host"] == founder["host"] and step.get("defaults")), {})
        command = f'pgbackrest --config={directory}/pgbackrest.conf --stanza={backup["stanza"]} archive-get %f "%p"'
        cluster.add("stage", founder, f"restore the backup of {origin['original']} on {founder['host']}", **origin,
                    directory=directory, name=founder["name"], port=founder["port"], repositories=backup["repositories"],
                    servers=[{"port": founder["port"], "path": founder["server"]["directory"]}],
                    known_host=host and f"{backup['address']} {hosts[host]['host_key']}",
                    configures=True, defaults=usual | {"restore_command": command},
                    afterwards={"cluster": founder["cluster"], "config": founder["config"], "configures": True,
                                "defaults": usual})


def plan_copy(cluster: Cluster, looks: Json) -> None:
    """Only a cluster that has just been founded is filled. Until then it has no other node, no archive and no client."""
    founder = awaits_copy(cluster)
    require(cluster.origin or not founder, "its restore from another cluster has not ended: put restore_from back, and run again")
    if not cluster.origin:
        return
    is_founded = any(node["cluster_id"] for node in cluster.nodes)
    require(is_founded or not any(node["server"].get("content") == "data" and not node["configured"] for node in cluster.nodes),
            "a server has data, which restore_from does not replace: move it away, or remove that key")
    if is_founded and not founder:
        if cluster.status and not cluster.status["generation"]:
            cluster.notes.append("restore_from has no effect, because the cluster is not new and empty")
        return
    for step in cluster.steps:
        step["step"] = step["step"] if step["step"] in BEFORE_STAGE else "later"
    if not founder:
        cluster.add_on("later", "", f"restore the backup of {cluster.origin['original']}")
    elif cluster.status:
        plan_stage(cluster, founder, {host: look["pgbackrest"] for host, look in looks.items()})


# -- verified replication -----------------------------------------------------------------------------------------------------

def certified_name(node: Json) -> str:
    return str(node["source"].get("host") or address(node))


def alternative_name(host: str) -> str:
    try:
        return f"IP:{ipaddress.ip_address(host)}"
    except ValueError:
        require(re.fullmatch(r"[\w.-]+", host, re.ASCII), f"tls needs a host name or an IP address, not {host!r}")
        return f"DNS:{host.lower()}"


def verification(node: Json) -> str:
    return f"sslmode=verify-full sslrootcert={node['tls_directory']}/trusted.crt"


def verified_conninfo(node: Json, login: Json) -> str:
    """login: the user and the database of a node that has no raftmgr.conf yet."""
    options = {"host": certified_name(node), "port": node["port"], **login, "connect_timeout": 2, **node["source"],
               **node["tls"]["login"]}
    return " ".join([*(f"{key}={value}" for key, value in options.items()), verification(node)])


def wanted_names(cluster: Cluster, node: Json) -> list[str]:
    """The proxy passes TLS through, so each server needs all names by which clients reach a proxy."""
    proxy = PROXY_DEFAULTS | cluster.proxy
    hosts = (certified_name(node), *LOOPBACK, *proxy["hosts"], *proxy["names"], proxy["listen"])
    return list(dict.fromkeys(alternative_name(host) for host in hosts if host not in WILDCARDS))


def lacks_names(cluster: Cluster, node: Json) -> bool:
    return set(wanted_names(cluster, node)) != set(node["tls"]["names"])


def is_signed(node: Json) -> bool:
    """By the authority that the node has. `anchor` is the certificate that verifies the node's own."""
    return bool(node["tls"]["authority"]) and node["tls"]["anchor"] == node["tls"]["authority"]


def plan_trust(cluster: Cluster, nodes: list[Json], trusted: str) -> None:
    found = {host: seen["trusted"] for host, seen in cluster.proxy_hosts.items() if host in cluster.proxy["hosts"]}
    for host, text in (found | {node["host"]: node["tls"]["trusted"] for node in nodes}).items():
        if trusted and text != trusted:
            cluster.add_on("trust", host, f"renew the trusted certificates on {host}", certificates=trusted,
                           directory=tls_directory(cluster.nodes[0]["cluster"]))


def check_announced(cluster: Cluster, nodes: list[Json], authority: str) -> None:
    """No server may show a certificate of the authority to a client that does not know it."""
    unseen = [host for host in cluster.proxy.get("hosts", []) if host not in cluster.proxy_hosts]
    require(not unseen, f"authority: sign needs the proxy's hosts in the run, but it lacks {', '.join(unseen)}")
    files = [node["tls"]["trusted"] for node in nodes] + [seen["trusted"] for host, seen in cluster.proxy_hosts.items()
                                                          if host in cluster.proxy["hosts"]]
    require(authority and all(authority in text for text in files if text),
            "authority: sign would lock clients out: run with authority: announce, and give them the new trusted.crt first")


def plan_authority(cluster: Cluster, nodes: list[Json], holders: list[Json]) -> None:
    """Each node with data keeps the authority, and no other host."""
    for node in nodes:
        if not node["tls"]["authority"]:
            cluster.add("share", node, f"copy the authority to {node['host']}", directory=node["tls_directory"],
                        holder=holders[0]["host"])
    if all(node["tls"]["authority"] for node in nodes):
        for node in holders:
            if node["absent"]:
                cluster.add("disown", node, f"delete the authority on {node['host']}", directory=node["tls_directory"])


def plan_certificates(cluster: Cluster, nodes: list[Json]) -> None:
    """A certificate that is not of the authority is replaced only on request, because clients may trust nothing else."""
    holders = [node for node in cluster.nodes if node["tls_directory"] and node["tls"]["authority"]]
    require(len({node["tls"]["authority"] for node in holders}) <= 1,
            f"{names(holders)} have different authorities: delete the authority.pem that clients do not trust")
    authority = holders[0]["tls"]["authority"] if holders else ""
    earlier = [node for node in nodes if node["tls"]["certificate"] and (not authority or node["tls"]["anchor"] != authority)]
    if earlier and cluster.authority == "sign":
        check_announced(cluster, nodes, authority)
    if holders:
        plan_authority(cluster, nodes, holders)
    elif not earlier or cluster.authority:
        cluster.add("authorize", nodes[0], f"make an authority on {nodes[0]['host']}", directory=nodes[0]["tls_directory"],
                    subject=f"/CN=raftmgr CA {nodes[0]['cluster']}")
        return
    for node in nodes:
        if node["tls"]["unloaded"] or (cluster.authority == "sign" if node in earlier else lacks_names(cluster, node)):
            cluster.add("certify", node, f"make a certificate on {node['host']}", directory=node["tls_directory"],
                        subject=f"/CN=raftmgr node {node['id']}", names=",".join(wanted_names(cluster, node)),
                        reloads=is_admitted(node))
    if earlier and not all(node["tls"]["certificate"] and is_admitted(node) for node in nodes):
        cluster.notes.append("clients that verify certificates are locked out by the new node until they have the new"
                             " trusted.crt. To avoid that, change to one authority with authority: announce")
    # A server that has not been reloaded still shows its last certificate.
    if all(node["tls"]["certificate"] and not node["tls"]["unloaded"] for node in nodes):
        require(all(node["tls"]["anchor"] for node in nodes), "a node's server.crt is signed by no known authority: delete it")
        plan_trust(cluster, nodes, "".join(dict.fromkeys([*(node["tls"]["anchor"] for node in nodes), authority])))


def plan_tls(cluster: Cluster) -> None:
    nodes = [node for node in cluster.present() if node["tls_directory"]]
    unseen = [node for node in cluster.unseen if node["tls_directory"] and not node["absent"]]
    contact = cluster.contact()
    for node in nodes:
        require(not node["tls"]["foreign"], f"tls would drop options of conninfo on {node['host']}: remove them, or the key tls")
    begins = bool(contact and not contact["tls"]["active"])
    if unseen:
        require(not begins and all(node["tls"]["certificate"] and is_admitted(node) for node in nodes),
                f"a new certificate needs all nodes with data in the run, but it lacks {names(unseen)}")
        if cluster.authority or any(is_signed(node) and lacks_names(cluster, node) for node in nodes):
            cluster.notes.append(f"the certificates stay as they are, because the run lacks {names(unseen)}")
        if contact:
            plan_trust(cluster, [], contact["tls"]["trusted"])
    else:
        plan_certificates(cluster, nodes)
    if contact:
        wanted = {"ssl_key_file": f"{contact['tls_directory']}/server.key",
                  "ssl_cert_file": f"{contact['tls_directory']}/server.crt", "ssl": "on"}
        cluster.keep(wanted)
        if begins:
            cluster.add("encrypt", contact, "turn verified TLS on", parameters=[list(pair) for pair in wanted.items()])
    login = {"user": "repmgr", "dbname": "repmgr", **(contact["tls"]["login"] if contact else {})}
    # A founder's server has no such certificate yet. Its conninfo changes with the step `configure`.
    for step, node in ((step, node) for step in cluster.steps for node in nodes if step["host"] == node["host"]):
        if step["step"] in ("join", "configure") and (contact or node["tls"]["active"]):
            step.update(configures=True, defaults=step["defaults"] | {"conninfo": verified_conninfo(node, login)})
        if step.get("clone"):
            step["clone"] += [f"--dbname={verification(node)}"]


# -- applications -------------------------------------------------------------------------------------------------------------

def proxy_address(cluster: Cluster, host: str) -> str:
    proxy, name = cluster.proxy, (cluster.nodes + cluster.unseen)[0]["cluster"]
    at = host if proxy["listen"] in WILDCARDS else proxy["listen"]
    nodes = [node for node in cluster.present() if node["tls_directory"]]
    mode = "verify-full" if nodes and all(alternative_name(at) in node["tls"]["names"] for node in nodes) else "verify-ca"
    tls = f" sslmode={mode} sslrootcert={tls_directory(name)}/trusted.crt" if nodes else ""
    pooled = f", and PgBouncer is on port {proxy['ports']['pgbouncer']}" if proxy["pgbouncer"] else ""
    return f"on {host}, connect to 'host={at} port={proxy['port']}{tls}'. Port {proxy['ports']['read_port']} is for reads{pooled}"


def plan_proxies(cluster: Cluster, looks: Json) -> None:
    proxy, contact = cluster.proxy, cluster.contact()
    founds = any(step["step"] == "found" for step in cluster.steps)
    wanted = [["127.0.0.1" if key == "pgbouncer" else proxy["listen"], str(port)] for key, port in proxy["ports"].items()]
    cluster.notes += [f"the proxy's host {host} is not in this run" for host in proxy["hosts"] if host not in looks]
    for host, seen in cluster.proxy_hosts.items():
        if host in proxy["absent"]:
            continue
        text = "" if seen["runs"] and seen["addresses"] == wanted else f"set up the proxy on {host}"
        if contact:
            options = {"name": contact["cluster"], "listen": proxy["listen"], "port": proxy["port"],
                       "read-port": proxy["ports"]["read_port"], **({"pgbouncer": "users"} if proxy["pgbouncer"] else {})}
            cluster.add_on("proxy", host, text, contact=contact["host"], invite=[*contact["rmctl"], "proxy", "invite"],
                           setup=["rmctl", "proxy", "setup", *(f"--{key}={value}" for key, value in options.items())],
                           users=proxy["pgbouncer"], server_port=contact["port"])
            cluster.addresses.append(proxy_address(cluster, host))
        elif founds:
            cluster.add_on("later", host, text)
        elif cluster.status:
            cluster.refused.append(f"to set up the proxy on {host}, the run needs a member with data")


def plan_applications(cluster: Cluster, looks: Json) -> None:
    contact = cluster.contact()
    if cluster.provides and contact and cluster.member(contact)["role"] == "primary":
        cluster.add("provide", contact, port=contact["port"])
    elif cluster.provides and cluster.status:
        cluster.notes.append("the primary is not in this run, so users and databases are not checked")
    if cluster.proxy:
        plan_proxies(cluster, looks)


def plan_cluster(cluster: Cluster, looks: Json) -> None:
    try:
        for node in cluster.nodes:
            check_host(node)
        if any(node["cluster_id"] for node in cluster.nodes):
            plan_existing(cluster)
        elif cluster.present():
            plan_founding(cluster)
        if cluster.backup and cluster.steps:
            plan_backup(cluster, {host: look["pgbackrest"] for host, look in looks.items()})
        if cluster.steps and any(node["tls_directory"] for node in cluster.nodes):
            plan_tls(cluster)
        plan_applications(cluster, looks)
        plan_copy(cluster, looks)
    except Refused as refusal:
        cluster.steps, cluster.status, cluster.addresses = [], {}, []
        cluster.refused.append(str(refusal))
    for host, seen in cluster.proxy_hosts.items():
        if host in cluster.proxy["absent"] and seen["configured"]:
            cluster.add_on("unproxy", host, f"remove the proxy from {host}")


# -- all hosts ----------------------------------------------------------------------------------------------------------------

def apt_arguments(packages: Json) -> list[Json]:
    """For the module apt, which takes either names or a file."""
    listed, files = [], []
    for name, package in packages.items():
        wanted = package["wanted"]
        if wanted.startswith("/"):
            files.append({"deb": wanted})
            continue
        version = "" if wanted in ("", "newest") else f"={wanted}" + ("" if name == "raftmgr" else "-*")
        listed.append({"name": [each + version for each in dict.fromkeys((name, name.replace("-", "-client-")))],
                       "state": "present" if version else "latest"})
    return listed + files


def find_upgrade_step(status: Json) -> str:
    """What must happen before raftmgr can be upgraded one host at a time in this cluster, if anything."""
    if status["format"] is None or any(re.match(r"0\.[0-7]\.", release or "") for release in status["releases"]):
        return "has a release before 0.8.0: update it with the role and the package of 0.9.0 first, or by hand in a pause"
    if status["format"] < 7 or status["compatibility"] != "0.6":
        return ("keeps the behavior of an earlier release: check your scripts, run rmctl config set format_max none "
                "and rmctl config set compatibility 0.6")
    return ""


def plan_host(host: str, packages: Json, clusters: list[Cluster], result: Json) -> None:
    """Packages belong to the host, so an update waits for all of its clusters."""
    own = [(cluster, node) for cluster in clusters for node in cluster.present() if node["host"] == host]
    members = [(cluster, node) for cluster, node in own if is_admitted(node)]
    due = {name: row for name, row in packages.items() if not row["present"] or (row["older"] and not members)}
    unfinished = any(row["unfinished"] for row in packages.values())
    if unfinished or (due and any(step["host"] == host for cluster in clusters for step in cluster.steps)):
        result["install"][host] = {"apt": apt_arguments(due), "postgresql": any(name.startswith("postgresql") for name in due),
                                   "unfinished": unfinished}
        result["todo"].append(f"{host}: install {', '.join(due or packages)}")
    older = {name: row for name, row in packages.items() if row["older"]}
    units = [node["unit"] for _, node in members if node["stale"] and "raftmgr" not in older]
    if not members or not (older or units):
        return
    text = " and ".join([f"update {name}" for name in older] + [f"restart {unit}" for unit in units])
    weak = [node["cluster"] for cluster, node in members if not cluster.is_complete()]
    if weak:
        result["refused"].append(f"{host}: cannot {text} while {', '.join(weak)} is not complete")
        return
    steps = [f"{host}: cannot {text}, because {node['cluster']} {step}" for cluster, node in members
             if "raftmgr" in older and (step := find_upgrade_step(cluster.status))]
    if steps:
        result["refused"] += steps
        return
    result["todo"].append(f"{host}: {text}")
    result["update"].append({
        "host": host, "apt": apt_arguments(older), "units": units,
        "rank": max(("witness", "standby", "primary").index(cluster.member(node).get("role", "standby"))
                    for cluster, node in members),
        "clusters": [{"cluster": node["cluster"], "rmctl": node["rmctl"], "survivable": cluster.status["survivable"],
                      "new_server": not node["witness"] and f"postgresql-{node['major']}" in older,
                      "pending": any(row["restart"] for row in cluster.status["members"])}
                     for cluster, node in members]})


def harmless(value: Any) -> Any:
    """Ansible would run a template in a text that a host has sent."""
    if isinstance(value, dict):
        return {harmless(key): harmless(each) for key, each in value.items()}
    if isinstance(value, list):
        return [harmless(each) for each in value]
    return value.replace("{", "(") if isinstance(value, str) else value


def plan(variable: Json, outputs: dict[str, str]) -> Json:
    """For each of STEPS, the work by host. "update" has hosts in their order, and the other lists have texts."""
    nodes = read_nodes(variable)
    looks = {host: harmless(json.loads(text)) for host, text in outputs.items()}
    backups, proxies = read_backups(variable, nodes), read_proxies(variable, nodes)
    origins = read_origins(variable, nodes, backups)
    require({look["layout"] for look in looks.values()} <= {digest(nodes, backups, proxies, origins)},
            "raftmgr_clusters is not the same for all hosts")
    result: Json = {**{step: {} for step in STEPS}, "update": [], "todo": [], "notes": [], "refused": [],
                    "addresses": []}
    clusters = {}
    for name, given in variable.items():
        own = [node for node in nodes if node["cluster"] == name]
        clusters[name] = Cluster([looks[node["host"]]["nodes"][name] | node for node in own if node["host"] in looks],
                                 [node for node in own if node["host"] not in looks],
                                 imports=bool({"settings", "parameters", "hba"} & set(given)), backup=backups.get(name, {}),
                                 proxy=proxies.get(name, {}), authority=given.get("authority", ""),
                                 proxy_hosts={host: look["proxies"][name] for host, look in looks.items()
                                              if name in look.get("proxies", {})},
                                 provides=bool(given.get("users") or given.get("databases")), sizes=given.get("size_memory"),
                                 origin=origins.get(name, {}))
        plan_cluster(clusters[name], looks)
    for host, look in looks.items():
        plan_host(host, look["packages"], list(clusters.values()), result)
    result["update"].sort(key=lambda turn: turn["rank"])
    for name, cluster in clusters.items():
        result["notes"] += [f"{name}: {text}" for text in cluster.notes]
        result["refused"] += [f"{name}: {text}" for text in cluster.refused]
        result["addresses"] += [f"{name}: {text}" for text in cluster.addresses]
        result["todo"] += [step["text"] for step in cluster.steps if step["text"]]
        for step in cluster.steps:
            if step["step"] in STEPS:
                result[step["step"]].setdefault(step["host"], []).append(step)
    return result


def is_complete(text: str, survivable: bool) -> bool:
    """By `rmctl status --json`, a host may be updated. Its exit status would count a pending restart against that."""
    status = json.loads(text or "{}")
    return bool(status.get("writable") and not status["operation"] and status["node"]["hello_applied"]
                and (status["survivable"]["one_more_failure"] or not survivable)
                and all(row["reachable"] and (row["role"] != "standby" or row["streaming"] or row["apply_delay_ms"])
                        for row in status["members"]))


def can_hand_over(text: str) -> bool:
    """By `rmctl status --json`, this node is the primary, and another one could be."""
    status = json.loads(text)
    return status["primary"]["node_id"] == status["node"]["node_id"] and any(row["rank"] for row in status["candidates"])


def is_restart(status: Json, text: str) -> bool:
    """This problem only asks for a restart."""
    return any(row["text"] == text and row["name"] in ("restart_pending", "library_broken")
               for row in status.get("named_problems", []))


def problems(result: Json, restarts: bool) -> list[str]:
    """What `rmctl status --json` names. A restart that the operator has kept for later is left out."""
    name, status = result["item"]["cluster"], json.loads(result["stdout"] or "{}")
    texts = status["problems"] + [f"{row['node_name']}: {text}" for row in status["members"] for text in row["problems"]
                                  if restarts or not is_restart(status, text)] if status else ["raftmgrd gives no status"]
    if status and not status["writable"]:
        texts.append("it accepts no writes")
    return [harmless(f"{name}: {text}") for text in texts]


class FilterModule:
    def filters(self) -> Json:
        return {"raftmgr_request": request, "raftmgr_plan": plan, "raftmgr_is_complete": is_complete,
                "raftmgr_can_hand_over": can_hand_over, "raftmgr_problems": problems}
