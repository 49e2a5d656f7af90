"""The recipes of the manual, taken from the pages themselves."""

import os
import re
import shlex

from shell import Failure

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..")


def read(*path):
    with open(os.path.join(ROOT, *path), encoding="utf-8") as file:
        return file.read()


def section(page, heading):
    """The text of a section, without its sample output."""
    text = read("docs", page).partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
    return re.sub(r"^```.*?^```$", "", text, flags=re.M | re.S)


def blocks(heading, page="backups.md"):
    """The examples of a section: for each its lines, without prompts and comments."""
    found = [[re.sub(r"^(db\d# |\$ )|  +#.*$", "", line[4:]) for line in block.splitlines()]
             for block in re.findall(r"(?:^    .*\n)+", section(page, heading) + "\n", re.M)]
    if not found:
        raise Failure(f"docs/{page} has no example under '{heading}'")
    return found


def with_places(text, places):
    """The names of the page become those of the test."""
    return re.sub("|".join(map(re.escape, places)), lambda found: places[found.group()], text) if places else text


def rmctl_words(heading, places=None, page="backups.md"):
    """The arguments of the last rmctl command of a section."""
    commands = [line for block in blocks(heading, page) for line in block if line.startswith("rmctl ")]
    return [with_places(word, places) for word in shlex.split(commands[-1])[1:]]


def steps(heading, page):
    """The examples of a section, also those in lists: for each its lines as (host of the prompt or None, text)."""
    found = [[re.fullmatch(r" +(?:(db\d)# )?(.*?)(?:  +#.*)?", line).groups() for line in block.splitlines()]
             for block in re.findall(r"(?<=\n\n)(?:    .*\n)+", section(page, heading) + "\n")]
    if not found:
        raise Failure(f"docs/{page} has no example under '{heading}'")
    return found
