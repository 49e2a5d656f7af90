"""The part of the surface that stands in the tables of a source tree."""

import glob
import os
import re


def read(tree, *patterns):
    """The text of all files of the tree that these patterns name. Releases have some tables in different folders."""
    texts = []
    for pattern in patterns:
        for path in sorted(glob.glob(os.path.join(tree, pattern), recursive=True)):
            with open(path, encoding="utf-8") as file:
                texts.append(file.read())
    return "".join(texts)


def settings(tree):
    rows = read(tree, "src/core/**/settings.def")
    items = {("setting", name)
             for name in re.findall(r"^(?:SETTING|CHOICE|POLICY|POLICY_CHOICE|REPMGR|OBSOLETE)\((\w+)", rows, re.M)}
    for name, words in re.findall(r'^(?:POLICY_)?CHOICE\((\w+),\s*"[^"]*",\s*"([^"]*)"', rows, re.M):
        items |= {(f"setting {name}", word) for word in re.split("[|=]", words)}
    return items


def log(tree):
    """Names of log lines, their keys where the table has them, and reasons."""
    items = {("reason", name) for name in re.findall(r"^WHY\((\w+)", read(tree, "src/core/**/why.def"), re.M)}
    rows = re.findall(r'^EVENT\(\w+,\s*\w+,\s*"([^"]+)",\s*(?:"([a-z_ ]*)",)?', read(tree, "src/core/**/event.def"), re.M)
    for name, keys in rows:
        items |= {("log", name)} | {(f"log {name}", key) for key in keys.split()}
    return items


def problems(tree):
    return {("problem", name) for name in re.findall(r'^PROBLEM\(\w+,\s*"(\w+)"', read(tree, "src/core/**/problems.def"), re.M)}


def exit_statuses(tree):
    rows = re.findall(r"^ERR\((\w+),\s*(\d+)", read(tree, "src/base/err.def"), re.M)
    return {("exit", f"{name}={number}") for name, number in rows}


def in_source(tree, candidates):
    """Names that no table lists and that one cluster does not show: the source must have each in a string."""
    source = read(tree, "src/**/*.c", "src/**/*.def")
    return {(subject, word) for subject, word in candidates
            if subject in ("event", "variable clone_command") and re.search(f'"{word}["=]', source)}


def survey(tree, candidates):
    return settings(tree) | log(tree) | problems(tree) | exit_statuses(tree) | in_source(tree, candidates)


def candidates_of(tree):
    """What a new list may have that no help shows. Each one is tried before it is listed."""
    records = read(tree, "docs/reference/events.md").partition("## Records")[2]
    items = {("event", name) for cell in re.findall(r"^\| (`[^|]*)\|", records, re.M)
             for name in re.findall(r"`(\w+)`", cell)}
    items.add(("variable clone_command", "RAFTMGR_SOURCE"))
    items |= {("http", path) for path in re.findall(r'\{ "(/[\w-]*)",', read(tree, "src/http/*.c"))}
    for request, cell in re.findall(r"^\| `(\w+)` \|([^|]*)\|", read(tree, "docs/reference/control.md"), re.M):
        items |= {(f"request {request}", word) for word in re.findall(r"`(\w+)`", cell) + ["timeout_ms"]}
    words = set(re.findall(r'\.(?:name|alias) = "([\w-]+)"', read(tree, "src/cli/tree.c")))
    items |= {("words", word) for word in words - {"debug"}}
    options = re.findall(r'(?:^OPTION\(\w+,|\{)\s*"([\w-]+)",\s*(?:OPTION_|\S+,)',
                         read(tree, "src/cli/options.def", "src/cli/command.c"), re.M)
    return items | {("options", option) for option in options}
