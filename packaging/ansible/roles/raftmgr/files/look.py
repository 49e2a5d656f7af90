"""look.py REQUEST - prints what this host has of the clusters in REQUEST, as JSON. It changes nothing.

It runs before raftmgr is installed, too. Its output is in Ansible's log, so it has no values of settings.

Root itself only asks for names and attributes. Files that another user controls are read by a process of that user, and
so are those of rmctl, pg_lsclusters and pgBackRest.
"""
import ipaddress
import json
import os
import pwd
import re
import shutil
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

Json = dict[str, Any]

SETTLE_S = 20  # for a daemon that starts, or a failover under way
FIRST_USER_OID = 16384
MEMBER_KEYS = ("node_id", "node_name", "kind", "role", "registered", "reachable", "restart")
PGBACKREST = Path("/etc/pgbackrest")
NOBODY = 65534
LINKS_MAX = 40
PLAIN_OPTION = r"(host|port|user|dbname|connect_timeout|sslmode|sslrootcert)=[\w.:/-]+"
CERTIFICATE = r"-+BEGIN CERTIFICATE-+\n[A-Za-z0-9+/=\n]+-+END CERTIFICATE-+\n"
IS_EMPTY = ("SELECT NOT EXISTS (SELECT FROM pg_database WHERE datname NOT IN ('postgres', 'repmgr', 'template0', 'template1'))"
            f" AND NOT EXISTS (SELECT FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE c.oid >= {FIRST_USER_OID}"
            " AND relkind IN ('r', 'm') AND nspname <> 'repmgr') AND NOT EXISTS (SELECT FROM pg_largeobject_metadata)")
DURABILITY = ("durability", "synchronous_count", "synchronous_locations")


def uid_of(name: str) -> int:
    try:
        return int(name) if name.isdecimal() else pwd.getpwnam(name).pw_uid
    except KeyError:
        return NOBODY


def run(words: tuple[str, ...], uid: int, text: str = "") -> "subprocess.CompletedProcess[bytes]":
    """The program has only this user's IDs, and neither root's terminal nor its descriptors."""
    environment = {**os.environ, "LC_ALL": "C"}
    gid, groups = NOBODY, []
    try:
        user = pwd.getpwuid(uid)
        gid, groups = user.pw_gid, os.getgrouplist(user.pw_name, user.pw_gid)
        environment |= {"HOME": user.pw_dir, "USER": user.pw_name, "LOGNAME": user.pw_name}
    except KeyError:
        pass
    return subprocess.run(words, capture_output=True, check=False, timeout=120, input=text.encode(), env=environment,
                          user=uid, group=gid, extra_groups=groups, start_new_session=True, cwd="/")


def output(*words: str, uid: int = 0) -> str:
    return run(words, uid).stdout.decode(errors="replace") if shutil.which(words[0]) else ""


def first_owner(path: Path, links: int = 0) -> int:
    """The first owner other than root on the way to this path, or 0."""
    for step in (*reversed(path.parents), path):
        if step.lstat().st_uid != 0:
            return step.lstat().st_uid
        if step.is_symlink() and links < LINKS_MAX:
            return first_owner(step.parent / os.readlink(step) / path.relative_to(step), links + 1)
    return 0


def read_bytes(path: Path) -> bytes:
    """A file that cannot be read is an error: taken for a missing one, it could let the role found a second cluster."""
    if not path.exists():
        return b""
    uid = path.parent.stat().st_uid or first_owner(path)
    done = run(("head", "-c", "1M", "--", str(path)), uid) if path.is_file() else None
    if not done or done.returncode:
        sys.exit(f"{str(path)!r} is not a regular file that user {uid} can read")
    return done.stdout


def read(path: Path) -> str:
    return read_bytes(path).decode(errors="replace")


def pairs(text: str, separator: str) -> dict[str, str]:
    return dict(line.strip().partition(separator)[::2] for line in text.splitlines())


def package(name: str, wanted: str) -> Json:
    """wanted: "" for any version, "newest", a package file, or the least version."""
    state, _, version = output("dpkg-query", "-Wf", "${db:Status-Status} ${Version}", name).partition(" ")
    present = state not in ("", "not-installed", "config-files", "half-installed")
    if wanted == "newest":
        wanted = pairs(output("apt-cache", "policy", name), ": ").get("Candidate", "")
    elif wanted.startswith("/"):
        wanted = output("dpkg-deb", "--field", wanted, "Version").strip()
    older = present and subprocess.call(["dpkg", "--compare-versions", version, "lt", wanted]) == 0
    return {"present": present, "older": older, "unfinished": present and state != "installed"}


def content(directory: Path) -> str:
    """"none"; "fresh", a server without tables and databases of users; or "data", which is all else."""
    if not directory.exists() or not set(os.listdir(directory)) - {"lost+found"}:
        return "none"
    if not (directory / "global/pg_control").exists() or (directory / "backup_label").exists():
        return "data"
    numbers = (path.name for pattern in ("base/*", "pg_tblspc/*", "base/*/*") for path in directory.glob(pattern))
    return "data" if any(name.isdigit() and int(name) >= FIRST_USER_OID for name in numbers) else "fresh"


def is_on_port(row: Json, node: Json) -> bool:
    """Root gives the directory to the node's user, so a server's configuration may only name one that is that user's already."""
    directory = str(row.get("pgdata") or "")
    return int(row.get("port", 0)) == node["port"] and os.path.isdir(directory) and os.stat(directory).st_uid == node["uid"]


def server(node: Json, configured: str) -> Json:
    """The server of raftmgr.conf, or else Debian's server on the cluster's port."""
    servers = json.loads(output("pg_lsclusters", "--json", uid=node["uid"]) or "[]")
    found: Json = next((row for row in servers
                        if (row.get("pgdata") == configured if configured else is_on_port(row, node))), {})
    directory = Path(configured or found.get("pgdata") or node["data_directory"])
    control = directory / "global/pg_control"
    return {
        "name": found.get("cluster"),
        "major": str(found.get("version", node["major"])),
        "directory": str(directory),
        "content": content(directory),
        "runs": bool(found.get("running")),
        "debian_starts": found.get("start") == "auto",
        "system": str(int.from_bytes(read_bytes(control)[:8], sys.byteorder)) if control.exists() else None,
        "standby": (directory / "standby.signal").exists(),
        "of_cluster": (directory / "raftmgr.id").exists(),
        "sized": "effective_cache_size" in found.get("config", {}),
    }


def status(node: Json) -> Json:
    deadline = time.monotonic() + SETTLE_S
    while True:
        whole = json.loads(output(*node["rmctl"], "status", "--json", uid=node["uid"]) or "{}")
        serves = bool(whole.get("writable") and not whole.get("operation") and whole["node"]["hello_applied"])
        if serves or whole.get("state", "member") != "member" or time.monotonic() > deadline:
            break
        time.sleep(0.5)
    return {
        "state": whole.get("state"),
        "serves": serves,
        "paused": whole.get("paused"),
        "format": (whole.get("format") or {}).get("agreed"),
        "compatibility": whole.get("compatibility"),
        "releases": [row.get("daemon_version") for row in (whole.get("node") or {}, *(whole.get("members") or []))],
        "changing": (whole.get("change") or {}).get("open"),
        "generation": (whole.get("change") or {}).get("generation"),
        "archiving": whole.get("archiving"),
        "drilled": bool(whole.get("drill")),
        "system": (whole.get("cluster") or {}).get("system_identifier"),
        "survivable": (whole.get("survivable") or {}).get("one_more_failure"),
        "members": [{key: row.get(key) for key in MEMBER_KEYS} for row in whole.get("members") or []],
    }


def x509(certificate: str, *options: str) -> str:
    return run(("openssl", "x509", "-noout", *options), NOBODY, certificate).stdout.decode(errors="replace")


def anchor(certificate: str, known: str) -> str:
    """The certificate of its issuer: itself, or one of the known ones."""
    issuer = x509(certificate, "-issuer_hash")
    return next((each for each in (certificate, *re.findall(CERTIFICATE, known)) if x509(each, "-subject_hash") == issuer), "")


def alternative_names(certificate: str) -> list[str]:
    found = re.findall(r"(DNS|IP Address):([^,\s]+)", x509(certificate, "-ext", "subjectAltName"))
    return [f"DNS:{name}" if kind == "DNS" else f"IP:{ipaddress.ip_address(name)}" for kind, name in found]


def tls(directory: str, conninfo: str, exported: Json) -> Json:
    """The certificate goes into a file of the other hosts. Other options of conninfo may be secrets, and are not shown."""
    certificate = read(Path(directory, "server.crt"))
    if certificate and not re.fullmatch(CERTIFICATE, certificate):
        sys.exit(f"{directory}/server.crt is not a single certificate")
    authority = "".join(re.findall(CERTIFICATE, read(Path(directory, "authority.pem")))[:1])     # without its key
    trusted = read(Path(directory, "trusted.crt"))
    foreign = not all(re.fullmatch(PLAIN_OPTION, word, re.ASCII) for word in conninfo.split())
    wanted = {"ssl": "on", "ssl_cert_file": f"{directory}/server.crt", "ssl_key_file": f"{directory}/server.key"}
    return {
        "certificate": certificate,
        "trusted": trusted,
        "authority": authority,
        "anchor": certificate and anchor(certificate, authority + trusted),
        "names": alternative_names(certificate) if certificate else [],
        "unloaded": Path(directory, "unloaded").exists(),
        "foreign": foreign,
        "login": {} if foreign else dict(re.findall(r"\b(user|dbname|connect_timeout)=(\S+)", conninfo)),
        "active": all(exported.get(f"postgresql.{name}") == f"'{value}'" for name, value in wanted.items()),
    }


def memory_mb() -> int:
    """A container may have less than its machine."""
    limit = Path("/sys/fs/cgroup/memory.max")
    allowed = limit.read_text(encoding="ascii").strip() if limit.exists() else ""
    total = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    return min(total, int(allowed) if allowed.isdigit() else total) >> 20


def is_empty(node: Json) -> bool:
    """The server has only what the founding has made."""
    return all(output("psql", "-XAtw", f"--port={node['port']}", "-c", "SET search_path = pg_catalog", "-qc", IS_EMPTY, database,
                      uid=node["uid"]) == "t\n" for database in ("postgres", "repmgr"))


def instance(node: Json) -> Json:
    config = Path(node["config"])
    settings, unit, exported = {}, {}, {}
    node["uid"] = uid_of("postgres")
    if config.exists():
        unit = pairs(output("systemctl", "show", "--timestamp=unix", node["unit"]), "=")
        node["uid"] = uid_of(unit.get("User") or "postgres") or first_owner(config)
        settings = pairs(output(*node["rmctl"], "--dump-config", uid=node["uid"]), "|")
        exported = pairs(output(*node["rmctl"], "config", "export", uid=node["uid"]), " = ")
    state = Path(settings.get("state_directory") or node["state_directory"])
    member = pairs(read(state / "member"), " ")
    active = unit.get("ActiveState") in ("active", "activating", "reloading")
    started = unit.get("ExecMainStartTimestamp", "").lstrip("@")
    mode = exported.get("postgresql.archive_mode", "").strip("'")
    pushes = re.fullmatch(r"'pgbackrest --stanza=([\w-]+) archive-push %p'", exported.get("postgresql.archive_command", ""))
    return {
        "configured": config.exists(),
        "identity": [int(settings["node_id"]), settings["node_name"], settings["node_kind"]] if settings else None,
        "joins": bool(settings.get("join")),
        "source": dict(re.findall(r"\b(host|port)\s*=\s*'?([^\s']+)", settings.get("conninfo", ""))),
        "has_block": "# BEGIN Ansible" in read(config),
        "cluster_id": member.get("cluster", "").lstrip("0"),
        "removed": member.get("removed") == "1",
        "cloning": read(state / "unfinished").startswith("clone"),
        "active": active,
        "enabled": unit.get("UnitFileState") == "enabled",
        "stale": active and started.isdigit() and int(config.stat().st_mtime) > int(started),
        "durability": {name: exported.get(name, "").strip("'") or None for name in DURABILITY},
        "archives_to": pushes[1] if pushes and mode in ("on", "always") else None,
        "archives_always": mode == "always",
        "empty": node["is_copy"] and active and is_empty(node),
        "staging": Path(node["origin_directory"]).exists() or
        (f"{node['origin_directory']}/" in settings.get("restore_command", "")
         and "postgresql.max_logical_replication_workers" in exported),
        "archive_timeout": {"": "none", "'60s'": "role's"}.get(exported.get("postgresql.archive_timeout", ""), "other"),
        "tls": tls(node["tls_directory"], settings.get("conninfo", ""), exported) if node["tls_directory"] else {},
        "status": status(node) if active else {},
        "server": {} if node["witness"] else server(node, settings.get("data_directory", "")),
    }


def repository(info: Json, number: int) -> Json:
    """`system` and `major` are those of the stanza's newest server, and `backups` counts only the backups of that."""
    newest: Json = max((row for row in info["db"] if row["repo-key"] == number), key=lambda row: int(row["id"]), default={})
    return {"system": str(newest.get("system-id", "")), "major": newest.get("version"),
            "backups": sum(row["database"] == {"id": newest.get("id"), "repo-key": number} for row in info["backup"])}


def stanza(name: str, is_repository: bool) -> Json:
    own = PGBACKREST / "conf.d" / f"{name}.conf"
    files = [Path("/etc/pgbackrest.conf"), PGBACKREST / "pgbackrest.conf", *sorted(PGBACKREST.glob("conf.d/*.conf"))]
    is_own = read(own).startswith("# Written by the Ansible role")
    options = pairs(read(own), "=")
    info: Json = {}
    if is_repository and is_own:
        said = output("pgbackrest", f"--stanza={name}", "--io-timeout=10", "--output=json", "info", uid=uid_of("postgres"))
        info = json.loads(said)[0] if said.startswith("[{") else {}
    return {
        "configured": is_own,
        "foreign": next((str(path) for path in files if f"[{name}]" in read(path).split() and not (is_own and path == own)), ""),
        "servers": {value: options.get(key.replace("host", "path")) for key, value in options.items()
                    if re.fullmatch(r"pg\d+-host", key)},
        "numbers": sorted({int(found[1]) for key in options if (found := re.match(r"repo(\d+)-", key))}),
        "repositories": {row["key"]: repository(info, row["key"]) for row in info.get("repo", [])},
    }


def proxy(name: str, tls_directory: str) -> Json:
    config = read(Path(f"/etc/raftmgr-proxy/{name}.conf"))
    unit = pairs(output("systemctl", "show", "-p", "ActiveState,UnitFileState", f"raftmgr-proxy@{name}"), "=") if config else {}
    return {"configured": bool(config), "runs": unit == {"ActiveState": "active", "UnitFileState": "enabled"},
            "addresses": re.findall(r"^\w+_listen = '\[?(.*?)]?:(\d+)'$", config, re.MULTILINE),
            "trusted": read(Path(tls_directory, "trusted.crt"))}


def public_key(*paths: Path) -> str:
    """The result goes into files of other hosts."""
    key = " ".join("".join(map(read, paths)).split()[:2])
    if key and not re.fullmatch(r"(ssh|ecdsa|sk)-[\w@.-]+ AAAA[\w+/=]+", key, re.ASCII):
        sys.exit(f"{paths[0]} is not a public key of SSH")
    return key


def main() -> None:
    request = json.loads(sys.argv[1])
    if request["packages"] and not shutil.which("apt-get"):
        sys.exit("the role raftmgr needs Debian, and this host has no apt-get")
    servers = sum(not node["witness"] and not node["absent"] for node in request["nodes"])
    print(json.dumps({
        "layout": request["layout"],
        "packages": {name: package(name, wanted) | {"wanted": wanted} for name, wanted in request["packages"].items()},
        "nodes": {node["cluster"]: instance(node) | {"memory_mb": memory_mb() // (servers or 1)} for node in request["nodes"]},
        "proxies": {name: proxy(name, directory) for name, directory in request["proxies"].items()},
        "pgbackrest": {
            "key": public_key(PGBACKREST / "raftmgr/key.pub"),
            "host_key": public_key(*(Path(f"/etc/ssh/ssh_host_{kind}_key.pub") for kind in ("ed25519", "ecdsa", "rsa"))),
            "timers": [path.name for path in Path("/etc/systemd/system").glob("pgbackrest-*@*.timer")],
            "stanzas": {name: stanza(name, is_repository) for name, is_repository in request["stanzas"].items()},
        },
    }))


if __name__ == "__main__":
    main()
