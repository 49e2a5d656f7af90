"""Identifies the files that a test reads, so that its result stays valid until one of them changes."""

import functools
import hashlib
import os
import subprocess

# These are git's pathspecs. Most pages of the manual count as code, because tests run their examples.
# gate.txt only selects tests, so a corrected duration in it invalidates no result.
UNREAD = ("CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md", "*/release-notes.md", "docs/performance.md", "docs/decisions",
          "docs/internals/benchmark.md", "docs/internals/releasing.md", "docs/internals/testing.md", "jepsen/README.md",
          "docs/internals/profiles.md", "tests/release/gate.txt")
EVERYTHING = (".",)
CODE = (*EVERYTHING, *(f":!{path}" for path in UNREAD))


def git(*words):
    return subprocess.check_output(["git", *words])


def digest_of(path):
    if os.path.islink(path):
        return os.readlink(path)
    with open(path, "rb") as file:
        return hashlib.sha256(file.read()).digest() + bytes([os.access(path, os.X_OK)])


class Tree:
    """The working tree, including uncommitted files. It reads each file once, so only a new Tree sees later changes."""

    def __init__(self):
        self.commit = git("rev-parse", "--short=8", "HEAD").decode().strip() + "+" * bool(git("status", "--porcelain"))
        self.digest_of = functools.cache(digest_of)
        self.keys = {}

    def key(self, reads):
        """Returns a hash of the names, contents and execute permissions of the files that match these pathspecs."""
        if reads not in self.keys:
            paths = set(git("ls-files", "-z", "--cached", "--others", "--exclude-standard", "--", *reads).split(b"\0"))
            files = [path + b"\0" + self.digest_of(path) for path in sorted(paths)
                     if os.path.isfile(path) or os.path.islink(path)]
            self.keys[reads] = hashlib.sha256(b"\0".join(files)).hexdigest()[:16]
        return self.keys[reads]
