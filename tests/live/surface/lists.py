"""A surface is a set of (subject, word). In a file, each line is `subject: word word ...`."""

import itertools
import textwrap

HEADING = """\
# The public surface of {release}, written by tools/surface.sh. Never edit it: programs of users rely on each word.
# The live test `surface` fails when today's programs lack one.
"""


def read(path):
    with open(path, encoding="utf-8") as file:
        lines = [line.split(": ", 1) for line in file if line.strip() and not line.startswith("#")]
    return {(subject, word) for subject, words in lines for word in words.split()}


def text(items):
    lines = []
    for subject, group in itertools.groupby(sorted(items), lambda item: item[0]):
        lines += textwrap.wrap(" ".join(word for _, word in group), 120, initial_indent=f"{subject}: ",
                               subsequent_indent=f"{subject}: ", break_long_words=False, break_on_hyphens=False)
    return "".join(line + "\n" for line in lines)


def write(path, release, items):
    with open(path, "w", encoding="utf-8") as file:
        file.write(HEADING.format(release=release) + text(items))


def json_items(subject, value, path=""):
    """Each key of a JSON value as `key=type`, under the path of its object."""
    if isinstance(value, list):
        return {item for one in value for item in json_items(subject, one, path + "[]")}
    if not isinstance(value, dict):
        return set()
    items = set()
    for key, one in value.items():
        kind = {dict: "object", list: "list", str: "text", bool: "flag", type(None): "null"}.get(type(one), "number")
        items |= {(f"json {subject} {path}".strip(), f"{key}={kind}")} | json_items(subject, one, f"{path}.{key}")
    return items


def without_spare_nulls(items):
    """A key is `null` only if it never had a value."""
    typed = {(subject, word.split("=")[0]) for subject, word in items if not word.endswith("=null")}
    return {(subject, word) for subject, word in items
            if not (word.endswith("=null") and (subject, word.split("=")[0]) in typed)}


def gone(listed, found):
    """What a list has and the programs have not. A key of JSON may be null on either side, but keeps its type."""
    keys = {(subject, word.split("=")[0]) for subject, word in found if subject.startswith("json ")}

    def is_null_once(subject, word):
        key, _, kind = word.partition("=")
        return (subject, key) in keys and (kind == "null" or (subject, f"{key}=null") in found)

    # Help shows a flag without effect without its value, though a flag that takes one does so with every command.
    valued = {word for subject, word in listed if subject.startswith("command ")}

    def has_got_effect(subject, word):
        return subject.startswith("command ") and word + "=" in valued and (subject, word + "=") in found
    return {item for item in listed - found if not is_null_once(*item) and not has_got_effect(*item)}
