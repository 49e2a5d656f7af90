"""put.py - changes a file or makes a directory where user postgres may have put a link. It prints "changed" if it has done so.

Ansible's own modules would follow such a link as root. This script first becomes the user who controls the path, so that a
link gains that user nothing. become_user would do the same, but it needs pipelining or setfacl, and further rules for sudo.

The standard input is a JSON object with `path`, `check` (change nothing), and one of these:

    content     the whole text of the file
    block       the lines between the role's two marks; an empty text removes the marks too
    match       a regular expression for lines: `line` replaces them or is appended; without `line` they are removed
    directory   true

`mode` (octal digits), `owner`, `group` and `validate` (a command that gets the new file as its last argument) are optional.
"""
import grp
import json
import os
import pwd
import re
import stat
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

Json = dict[str, Any]

BEGIN, END = "# BEGIN Ansible", "# END Ansible"
LINKS_MAX = 40


def other_writer(found: os.stat_result) -> int:
    """Whom the mode lets write besides the owner: postgres, otherwise a user with that primary group, otherwise 0."""
    if not found.st_mode & (stat.S_IWGRP | stat.S_IWOTH):
        return 0
    users = pwd.getpwall()
    postgres = next((user for user in users if user.pw_name == "postgres"), None)
    if postgres and (found.st_mode & stat.S_IWOTH or found.st_gid in os.getgrouplist("postgres", postgres.pw_gid)):
        return postgres.pw_uid
    if found.st_gid == 0 or not found.st_mode & stat.S_IWGRP:
        return 0
    return next((user.pw_uid for user in users if user.pw_gid == found.st_gid), 0)


def controller(path: Path, links: int = 0) -> int:
    """The first user other than root who can change a step of this path, or 0."""
    for step in (*reversed(path.parents), path):
        if not os.path.lexists(step):
            break
        found = step.lstat()
        if found.st_uid != 0:
            return found.st_uid
        if step.is_symlink() and links < LINKS_MAX:
            return controller(step.parent / os.readlink(step) / path.relative_to(step), links + 1)
        if found.st_mode & stat.S_IWGRP and "system.posix_acl_access" in os.listxattr(step, follow_symlinks=False):
            return pwd.getpwnam("postgres").pw_uid      # that list may let it write
        writer = 0 if found.st_mode & stat.S_ISVTX else other_writer(found)
        if writer != 0:
            return writer
    return 0


def take_ids(uid: int) -> None:
    """The change is permanent. The child of a fork can start a session, which has no terminal."""
    user = pwd.getpwuid(uid)
    os.setsid()
    os.chdir("/")
    os.environ.update(HOME=user.pw_dir, USER=user.pw_name, LOGNAME=user.pw_name)
    os.initgroups(user.pw_name, user.pw_gid)
    os.setresgid(user.pw_gid, user.pw_gid, user.pw_gid)
    os.setresuid(uid, uid, uid)


def become(uid: int) -> None:
    child = os.fork()
    if child:
        sys.exit(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
    take_ids(uid)


def wanted_ids(request: Json) -> tuple[int, int]:
    return (pwd.getpwnam(request["owner"]).pw_uid if "owner" in request else -1,
            grp.getgrnam(request["group"]).gr_gid if "group" in request else -1)


def has_attributes(path: Path, request: Json) -> bool:
    if not path.exists():
        return False
    found, (uid, gid) = path.stat(), wanted_ids(request)
    mode = stat.S_IMODE(found.st_mode)
    return uid in (-1, found.st_uid) and gid in (-1, found.st_gid) and int(request.get("mode", f"{mode:o}"), 8) == mode


def behind_roots_links(path: Path, links: int = 0) -> Path:
    """Resolves the links that only root can change, even if they lead to a directory of another user."""
    for step in (*reversed(path.parents), path):
        if step.is_symlink() and step.lstat().st_uid == 0 and controller(step.parent) == 0 and links < LINKS_MAX:
            return behind_roots_links(step.parent / os.readlink(step) / path.relative_to(step), links + 1)
    return path


def make_directory(path: Path, request: Json) -> None:
    """Only root can give a directory away, so it opens one step after the other, and follows only links that root controls.

    A user who controls the parent may have renamed any directory to this path. So one that exists must be that user's already.
    """
    path = behind_roots_links(path)
    user, made = controller(path.parent), False
    own = next(step for step in (path, *path.parents) if os.path.lexists(step) and controller(step) == 0)
    here = os.open(own, os.O_RDONLY | os.O_DIRECTORY)
    for name in path.relative_to(own).parts:
        made = name not in os.listdir(here)
        if made:
            os.mkdir(name, 0o755, dir_fd=here)
        if stat.S_ISLNK(os.lstat(name, dir_fd=here).st_mode):
            sys.exit(f"{name} in {path} is a link that another user than root can change: name the directory itself")
        here = os.open(name, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW, dir_fd=here)
        made = made and not os.listdir(here)    # or another one has taken its place
        if made:
            os.fchown(here, *wanted_ids(request))
    if user != 0 and not made and os.fstat(here).st_uid != user:
        sys.exit(f"{path} does not belong to {pwd.getpwuid(user).pw_name}, who may have moved it there: check it, and set "
                 "its owner and mode by hand")
    os.fchown(here, *wanted_ids(request))
    os.fchmod(here, int(request["mode"], 8))


def open_roots_directory(path: Path) -> int:
    """Opens the file's directory without following another user's link. Returns -1 unless only root can change both."""
    path = behind_roots_links(path)
    try:
        here = os.open("/", os.O_PATH)
        for name in path.parent.parts[1:]:
            here = os.open(name, os.O_PATH | os.O_DIRECTORY | os.O_NOFOLLOW, dir_fd=here)
    except OSError:
        return -1
    file = Path(f"/proc/self/fd/{here}", path.name)
    found = [os.fstat(here), *([file.lstat()] if os.path.lexists(file) else [])]
    return here if all(one.st_uid == 0 and not one.st_mode & (stat.S_IWGRP | stat.S_IWOTH) for one in found) else -1


def edited(old: str, request: Json) -> str:
    if "content" in request:
        return str(request["content"])
    lines = old.removesuffix("\n").split("\n") if old else []
    if "block" in request:
        new = [BEGIN, request["block"].rstrip("\n"), END] if request["block"] else []
        places = list(range(lines.index(BEGIN), lines.index(END) + 1)) if BEGIN in lines and END in lines else []
    else:
        new = [request["line"]] if "line" in request else []
        places = [number for number, line in enumerate(lines) if re.search(request["match"], line)]
    if not new and not places:
        return old
    kept = [line for number, line in enumerate(lines) if number not in places]
    first = places[0] if places else len(lines)
    return "".join(f"{line}\n" for line in kept[:first] + new + kept[first:])


def validate(name: Path, request: Json, user: int) -> None:
    """The command runs as the user who controls the path, also where root writes the file."""
    done = subprocess.run([*request["validate"], name], stdin=subprocess.DEVNULL, capture_output=True, check=False,
                          encoding="utf-8", errors="replace",
                          preexec_fn=(lambda: take_ids(user)) if user != os.getuid() else None)
    if done.returncode:
        sys.exit(f"the new {request['path']} is not valid: {done.stdout}{done.stderr}")


def replace(path: Path, text: bytes, request: Json, user: int) -> None:
    """A user who owns the file but not its directory can only overwrite it."""
    beside = os.access(path.parent, os.W_OK)
    mode, (uid, gid) = int(request.get("mode", "600"), 8), wanted_ids(request)
    if path.exists():
        found = path.stat()
        mode = mode if "mode" in request else stat.S_IMODE(found.st_mode)
        gid = found.st_gid if gid == -1 and (os.getuid() == 0 or found.st_gid in os.getgroups()) else gid
    handle, name = tempfile.mkstemp(prefix=".ansible-", dir=path.parent if beside else "/tmp")
    try:
        with open(handle, "wb") as file:
            file.write(text)
            file.flush()
            os.fchown(handle, uid, gid)
            os.fchmod(handle, mode)
            os.fsync(handle)
        if "validate" in request:
            validate(Path(name).resolve(), request, user)
        if beside:
            os.rename(name, path)
        else:
            path.write_bytes(text)
    finally:
        Path(name).unlink(missing_ok=True)


def put_file(path: Path, request: Json) -> bool:
    user = controller(path)
    own = open_roots_directory(path) if user != 0 else -1
    # That user may have renamed any directory of root to this path, and must get neither its file nor that file's lines.
    if own >= 0 and ("owner" in request or ("content" not in request and {"mode", "group"} & request.keys())):
        sys.exit(f"{path.parent} belongs to root, but {pwd.getpwuid(user).pw_name} may have moved it there: check it, and "
                 "give it to that user")
    if own < 0 and user != 0:
        become(user)
    # That user cannot write to a directory of root below its own. It can only rename it, which leaves the descriptor valid.
    path = path.resolve() if own < 0 else Path(f"/proc/self/fd/{own}", behind_roots_links(path).name)
    if (path.exists() or "block" in request) and not path.is_file():
        sys.exit(f"{path} is not a regular file")
    old = path.read_bytes().decode(errors="surrogateescape") if path.exists() else ""
    new = edited(old, request)
    changes = new != old or (bool(new) and not has_attributes(path, request))
    if changes and not request["check"]:
        replace(path, new.encode(errors="surrogateescape"), request, user)
    return changes


def main() -> None:
    request = json.load(sys.stdin)
    path = Path(request["path"]).expanduser()
    try:
        if request.get("directory"):
            changes = not path.is_dir() or not has_attributes(path, request)
            if changes and not request["check"]:
                make_directory(path, request)
        else:
            changes = put_file(path, request)
    except OSError as error:
        sys.exit(f"could not change {path} as user {os.getuid()}: {error}")
    print("changed" if changes else "")


if __name__ == "__main__":
    main()
