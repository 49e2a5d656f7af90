"""The seven kinds of damage of the matrix, done to a file or to a directory."""

import glob
import os
import shutil
import stat

from shell import run


class NotDone(Exception):
    """A cell could not do its damage. It is no Failure, because it says nothing about raftmgr."""


def read(path):
    with open(path, "rb") as file:
        return file.read()


def files_below(directory):
    return sorted(os.path.relpath(os.path.join(folder, name), directory)
                  for folder, _, names in os.walk(directory) for name in names)


def fingerprint(path):
    """A value that each kind of damage changes."""
    if not os.path.exists(path):
        return None
    if not os.path.isdir(path):
        return os.stat(path).st_mode, read(path)
    return os.stat(path).st_mode, [(name, os.lstat(os.path.join(path, name)).st_mtime_ns) for name in files_below(path)]


def is_readable(path, wanted):
    """Whether the owner of this file finds these bytes in it."""
    return os.path.exists(path) and all(os.stat(each).st_mode & stat.S_IRUSR for each in (path, os.path.dirname(path))) and \
        wanted in read(path)


def middle_of(content):
    """An offset in the used part of a file. In a text it is the end of a value, where a flipped bit leaves valid syntax."""
    used = content.rstrip(b"\0")
    if used.isascii() and used.endswith(b"\n"):
        return max(used.index(b"\n") - 1, 0) if b"\t" not in used else used.rindex(b"\t") - 2
    return len(used) // 2


class Damage:
    """path: what is damaged. older: its earlier copy. at: the offset in a file, or the first segment that pg_wal loses."""

    def __init__(self, path, how, older, at=None):
        self.path, self.how = path, how
        self.before = fingerprint(path)
        if not self.before:
            raise NotDone(f"{path} does not exist")
        self.stat = os.stat(path)
        if how == "unreadable":
            os.chmod(path, 0)
        elif os.path.isdir(path):
            self.damage_directory(older, at)
        elif how == "missing":
            os.unlink(path)
        else:
            self.damage_file(older, middle_of(self.before[1]) if at is None else at)
        self.after = fingerprint(path)
        if self.after == self.before:
            raise NotDone(f"{path} is unchanged by the damage '{how}'")

    def damage_file(self, older, at):
        """Writes in place, so that a process which has the file open meets the damage too."""
        sound = self.before[1]
        content = read(older) if self.how == "older" else {
            "empty": b"", "truncated": sound[:at], "zeroed": sound[:at].ljust(len(sound), b"\0"),
            "flipped": sound[:at] + bytes([sound[at] ^ 1]) + sound[at + 1:]}[self.how]
        with open(self.path, "wb") as file:
            file.write(content)

    def damage_directory(self, older, first):
        """Except for `missing`, the directory itself stays, as a mount point does."""
        if self.how == "missing":
            shutil.rmtree(self.path)
        elif self.how == "truncated":
            for segment in glob.glob(os.path.join(self.path, "?" * len(first))):
                if os.path.basename(segment) >= first:
                    os.unlink(segment)
        else:
            run(["find", self.path, "-mindepth", "1", "-delete"])
            if self.how == "older":
                run(["cp", "-a", f"{older}/.", self.path])

    def undo(self):
        """Repairs a file that is still as the damage has left it, so that the next cell begins with a sound cluster."""
        if self.how == "unreadable" and os.path.exists(self.path):
            os.chmod(self.path, self.stat.st_mode)
        elif stat.S_ISREG(self.stat.st_mode) and fingerprint(self.path) == self.after:
            with open(self.path, "wb") as file:
                file.write(self.before[1])
            os.chown(self.path, self.stat.st_uid, self.stat.st_gid)
            os.chmod(self.path, self.stat.st_mode)
