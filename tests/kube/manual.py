"""Reads the commands of docs/kubernetes.md, and runs them as printed.

A block of commands is found by a phrase of the paragraph above it.
"""

import os
import re

from kube_cluster import HERE
from shell import Failure, read_file, run

THIS_TREE = os.path.dirname(os.path.dirname(HERE))
COMMANDS_S = 660
followed = set()


def blocks(tree):
    """Returns the paragraph and the commands of each block on that page. In 0.8.0, it was a section of another one."""
    page = os.path.join(tree, "docs", "kubernetes.md")
    if os.path.exists(page):
        section = read_file(page)
    else:
        section = read_file(os.path.join(tree, "docs", "containers.md")).partition("\n## Kubernetes\n")[2].partition("\n## ")[0]
    found = re.findall(r"^([^\s`].*)\n\n(?:((?:    .*\n)+)|```console\n((?s:.*?))^```)", section, re.MULTILINE)
    return [(paragraph, indented or "\n".join(re.findall(r"^\$ (.*)", console, re.MULTILINE)))
            for paragraph, indented, console in found]


def follow(tree, phrase, timeout_s=COMMANDS_S, **placeholders):
    """Runs a block in a shell at the top of the tree, after filling in its placeholders. Returns its output."""
    matches = [commands for paragraph, commands in blocks(tree) if phrase in paragraph]
    if len(matches) != 1:
        raise Failure(f"the manual has {len(matches)} blocks of commands below '{phrase}'")
    followed.add(matches[0])
    script = re.sub(r"\b[A-Z]+\b", lambda word: placeholders.get(word.group(), word.group()), matches[0])
    # timeout(1) ends the whole process group, so that no kubectl keeps waiting.
    return run(["timeout", "--verbose", str(timeout_s), "bash", "-euo", "pipefail", "-c", script], cwd=tree,
               timeout_s=timeout_s + 10, shown=[script]).stdout


def unfollowed():
    """Returns the blocks of this tree's manual that no case has run."""
    return [commands for _, commands in blocks(THIS_TREE) if commands not in followed]
