"""Writes settings in raftmgr's syntax, and takes their values out of what the role prints: any of them may be a secret."""
import json
import re
from typing import Any

Json = dict[str, Any]


def words(value: Any) -> list[str]:
    values = value if isinstance(value, list) else [] if value is None else [value]
    return [("on" if each else "off") if isinstance(each, bool) else str(each) for each in values]


def lines(settings: Json) -> str:
    text = ""
    for name, value in settings.items():
        for word in words(value):
            quoted = re.sub(r"['\\\x00-\x1f]", lambda found: f"\\{ord(found[0]):03o}", word)
            text += f"{name} = '{quoted}'\n"
    return text


def manifest(cluster: Json, kept: Json) -> str:
    """For `rmctl config import`. The rules come first, so that the line of an error is the number of the rule."""
    parameters = {f"postgresql.{name}": ", ".join(words(value))
                  for name, value in cluster.get("parameters", {}).items() if value is not None}
    return lines({"hba": cluster.get("hba")}) + lines({**cluster.get("settings", {}), **kept, **parameters, "end": "of settings"})


def node_lines(cluster: Json, host: str, defaults: Json) -> str:
    return lines({**defaults, **cluster.get("node_settings", {}), **cluster["nodes"][host].get("settings", {})})


def s3_options(s3: Json, repository: str) -> Json:
    options = {"type": "s3", "path": s3.get("path", "/pgbackrest"), "s3-bucket": s3["bucket"], "s3-endpoint": s3["endpoint"],
               "s3-region": s3["region"], "s3-key": s3.get("key"), "s3-key-secret": s3.get("secret"),
               "cipher-type": "aes-256-cbc" if "passphrase" in s3 else None, "cipher-pass": s3.get("passphrase")}
    return {f"{repository}-{name}": value for name, value in options.items()}


def pgbackrest_lines(cluster: Json, step: Json) -> str:
    """The section of a stanza. If there is a repository host, only that gets the repositories' options, such as passwords."""
    backup, given = step["backup"], cluster["backup"]
    options = {"cmd-ssh": step.get("directory", "/etc/pgbackrest/raftmgr") + "/ssh", "start-fast": True,
               "repo1-path": backup["path"], "repo1-retention-full": backup["retention"],
               **(s3_options(given["s3"], "repo1") if "s3" in given else {})}
    if second := given.get("second"):
        options |= s3_options(second["s3"], "repo2") if "s3" in second else {"repo2-path": second["path"]}
        options["repo2-retention-full"] = second.get("retention", backup["retention"])
    options |= given.get("options", {})
    if backup["host"] not in (step["host"], ""):
        # A node fetches a passphrase from the repository host, but `pgbackrest info` does so only for the first repository.
        kept = ("repo1-path", *(("repo2-cipher-type", "repo2-cipher-pass") if 2 in step["repositories"] else ()))
        options = {name: value for name, value in options.items() if not name.startswith("repo") or name in kept}
        for number in step["repositories"]:
            options |= {f"repo{number}-host": backup["address"], f"repo{number}-host-user": "postgres"}
    for number, server in enumerate(step["servers"], 1):
        options |= {f"pg{number}-host": server.get("address"), f"pg{number}-path": server["path"],
                    f"pg{number}-port": server["port"]}
    text = f"# Written by the Ansible role raftmgr.\n[{backup['stanza']}]\n"
    for name, value in options.items():
        text += "".join(f"{name}={word}\n" for word in words(("y" if value else "n") if isinstance(value, bool) else value))
    return text


def provision(cluster: Json, port: int, check: bool) -> str:
    """For files/provide.py."""
    objects = {kind: {name: given or {} for name, given in cluster.get(kind, {}).items()} for kind in ("users", "databases")}
    return json.dumps({"port": port, "check": check, **objects})


def changes(result: Json) -> list[str]:
    """The names in the difference that `rmctl config import` has printed."""
    return re.findall(r"^[+-] [\w.]+", result.get("stdout", ""), re.MULTILINE)


def staying(result: Json) -> list[str]:
    """The safeguards that `rmctl config import` has left in force, although the variables lack them."""
    return [f"{result['item']['cluster']}: {name} stays as it is, although your inventory lacks it. "
            "Add it there, with its current value to keep it, or with another value to change it"
            for name in re.findall(r"^WARNING: ([\w.]+) stays,", result.get("stderr", ""), re.MULTILINE)]


def hide(text: str, cluster: Json) -> str:
    """A message may quote a value, a word of it, or a part that was cut."""
    tables = [cluster.get(key, {}) for key in ("settings", "parameters", "node_settings")]
    tables += [node.get("settings", {}) for node in cluster["nodes"].values()]
    tables += [cluster.get("backup", {}).get(key, {}) for key in ("options", "s3")]
    tables += [cluster.get("backup", {}).get("second", {}).get("s3", {})]
    tables += [user or {} for user in cluster.get("users", {}).values()]
    values = " ".join([word for table in tables for value in table.values() for word in words(value)] +
                      [rule.partition("=")[2] for rule in words(cluster.get("hba"))])
    for piece in sorted(re.findall(r"[^\s'\"=,\\]{3,}", values), key=len, reverse=True):
        text = re.sub(rf"(?<!\w){re.escape(piece)}(?!\w)", "***", text)
    return re.sub(r"\w{5,}", lambda found: "***" if found[0] in values else found[0], text)


def errors(result: Json, clusters: Json) -> list[str]:
    """What a loop over steps of the plan has failed with. Standard output may be an invitation, and is left out."""
    said = []
    for each in result.get("results", []):
        if each.get("failed"):
            name = (each["item"][0] if isinstance(each["item"], list) else each["item"])["cluster"]
            said += [f"{name}: {line}" for line in hide(each.get("stderr") or each["msg"], clusters[name]).splitlines() if line]
    return said or ["see the task that has failed above"]


class FilterModule:
    def filters(self) -> Json:
        return {"raftmgr_manifest": manifest, "raftmgr_node_lines": node_lines, "raftmgr_changes": changes,
                "raftmgr_kept": staying, "raftmgr_errors": errors, "raftmgr_pgbackrest_lines": pgbackrest_lines,
                "raftmgr_provision": provision}
