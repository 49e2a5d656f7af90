"""What is a host's own: files, settings, environment and modes. The check holds that it still has all of them."""

import os
import stat

from shell import Failure, wait_for, write_file

LANGUAGE = "ru_RU.UTF-8"    # it has other words for FATAL and PANIC too
SETTLE_S = 3                # a file may be looked at between its creation and its chmod
SHARED = {"archive_mode": "on", "archive_command": "pgbackrest archive-push %p", "hot_standby_feedback": "on",
          "wal_level": "logical", "wal_sender_timeout": "5min", "ssl": "on", "log_destination": "csvlog",
          "data_directory_mode": "0750"}


def make_locale(place):
    """A directory for LOCPATH. The name of a locale selects the translation, so the machine needs no such locale."""
    directory = os.path.join(place.directory, "locales")
    os.mkdir(directory, 0o755)
    os.symlink("/usr/lib/locale/C.utf8", os.path.join(directory, LANGUAGE))
    return directory


def own_settings(node):
    name = node.host.name
    return {"effective_cache_size": f"{100 + node.number}MB", "ssl_cert_file": f"{name}.crt", "ssl_key_file": f"{name}.key"}


def furnish(node):
    """Puts the host's own files into its data directory, and removes those that a copy has brought from other hosts."""
    for other in node.cluster.data_nodes:
        for path in other.own_files:
            if os.path.exists(os.path.join(node.data, path)):
                os.unlink(os.path.join(node.data, path))
    node.lost_all = False
    name = node.host.name
    key, certificate = node.cluster.authority.issue(node.host.address)
    node.own_files = {
        "conf.d/host.conf": ("".join(f"{each} = '{value}'\n" for each, value in own_settings(node).items()), 0o640),
        f"conf.d/only-{name}.conf": (f"site.rack = 'of {name}'\n", 0o640),
        f"{name}.crt": (certificate, 0o640),
        f"{name}.key": (key, 0o600),
    }
    node.host.mkdir("data/conf.d", 0o750)
    for path, (text, mode) in node.own_files.items():
        write_file(os.path.join(node.data, path), text, mode, node.host.place.owner)


def changed_files(node):
    """Own files that are gone or changed, settings of other hosts, and links that lead elsewhere."""
    for path, (text, mode) in node.own_files.items():
        try:
            with open(os.path.join(node.data, path), encoding="ascii") as file:
                found = stat.S_IMODE(os.fstat(file.fileno()).st_mode)
                if file.read() != text:
                    yield f"{path} has another content"
                elif found != mode:
                    yield f"{path} has mode {found:04o}, not {mode:04o}"
        except FileNotFoundError:
            yield f"{path} is gone"
    included = os.path.join(node.data, "conf.d")
    for name in os.listdir(included) if os.path.isdir(included) else []:
        if name.startswith("only-") and f"conf.d/{name}" not in node.own_files:
            yield f"conf.d/{name} is another host's"
    spaces = [f"pg_tblspc/{name}" for name in os.listdir(os.path.join(node.data, "pg_tblspc"))]
    for link, target in {"pg_wal": node.wal, **dict.fromkeys(spaces, node.space)}.items():
        if os.path.realpath(os.path.join(node.data, link)) != os.path.realpath(target):
            yield f"{link} does not lead to {target}"


def changed_modes(node):
    """With group access, the group reads everything but keys, and nobody else reads anything."""
    wrong = []
    for top in (node.data, node.wal, node.space):
        for directory, _, files in os.walk(top):
            for path in [directory] + [os.path.join(directory, name) for name in files if not name.endswith(".key")]:
                try:
                    mode = os.lstat(path).st_mode
                except FileNotFoundError:
                    continue
                if not stat.S_ISLNK(mode) and mode & 0o077 != (0o050 if stat.S_ISDIR(mode) else 0o040):
                    wrong.append(f"{os.path.relpath(path, node.host.directory)} {stat.S_IMODE(mode):04o}")
    if wrong:
        yield f"{len(wrong)} modes are not those of group access: {', '.join(wrong[:8])}"


def changed_settings(node):
    """What a session of the running server gets."""
    wanted = {**SHARED, **own_settings(node), "site.rack": f"of {node.host.name}"}
    found = node.sql("SELECT " + ", ".join(f"current_setting('{name}', true)" for name in wanted))[0]
    for (name, value), actual in zip(wanted.items(), found):
        if actual != value:
            yield f"{name} is '{actual}', not '{value}'"


def changed_environment(node):
    """What a program gets that the server starts."""
    path = node.host.path("server-environment")
    node.sql(f"COPY (SELECT WHERE false) TO PROGRAM 'env >{path}'")
    with open(path, encoding="utf-8") as file:
        found = file.read().splitlines()
    lost = [name for name, value in node.host.variables.items() if f"{name}={value}" not in found]
    if lost:
        yield f"the server lacks {len(lost)} variables: {', '.join(lost[:3])}"


def check(cluster):
    """Each host has its own settings, environment and file modes as before."""
    def as_before():
        changes = [f"{node.name}: {change}" for node in cluster.data_nodes if node.own_files
                   for kind in (changed_files, changed_modes, changed_settings, changed_environment) for change in kind(node)]
        if changes:
            raise Failure("".join(f"\n  {change}" for change in changes))
        return True
    wait_for("each host to be as before", as_before, SETTLE_S, 1)
