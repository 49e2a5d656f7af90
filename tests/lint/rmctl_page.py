#!/usr/bin/python3 -B
"""rmctl_page.py RMCTL - rmctl(1) has the commands and options of `rmctl --help --all`.

Each command has a subsection that lists exactly its own options, and has an example.
"""

import pathlib
import re
import subprocess
import sys

PAGE = pathlib.Path(__file__).parent.parent.parent / "docs/man/rmctl.1"


def help_of(rmctl, command=""):
    return subprocess.run([rmctl, *command.split(), "--help"], capture_output=True, text=True, check=True).stdout


def options_of(text):
    """The long name of each option of a help, with its letter or "". Those that have no effect stand apart, and do not count."""
    return {f"--{name}": short for short, name in re.findall(r"^  (?:(-.), |    )--([\w-]+)", text, re.M)}


def listed_in(source):
    """The same for the items of a part of the page, and for the shared options that it only names."""
    items = re.findall(r"^\.It Fl (?:(.) , )?-([\w-]+)", source.replace("\\&", ""), re.M)
    for names in re.findall(r"^Shared options:\n\.Fl (.*)", source, re.M):
        items += [("", name) for name in re.findall(r"-([\w-]+)", names)]
    return {f"--{name}": short and f"-{short}" for short, name in items}


def differences(place, wanted, source):
    listed = listed_in(source)
    yield from (f"{place} lacks {short} {name}" for name, short in wanted.items() if listed.get(name) != short)
    yield from (f"{place} does not take {name}" for name in listed if name not in wanted)


def faults(rmctl):
    description, *subsections = PAGE.read_text(encoding="utf-8").split("\n.Ss ")
    entries = {command: text for text in subsections
               for command in re.findall(r"(?:^|, )(?:rmctl )?([a-z-]+(?: [a-z][a-z-]*)?)", text.partition("\n")[0])}
    overview = help_of(rmctl, "--all")
    commands = re.findall(r"^  ([a-z][a-z-]*(?: [a-z-]+)?)  ", overview, re.M)
    common = options_of(overview)

    yield from differences("the description", common, description)
    yield from (f"'{command}' is no command of rmctl" for command in entries if command not in commands)
    for command in commands:
        if command not in entries:
            yield f"there is no subsection for '{command}'"
            continue
        own = {name: short for name, short in options_of(help_of(rmctl, command)).items() if name not in common}
        yield from differences(f"'{command}'", own, entries[command])
        if "\n.Dl rmctl " not in entries[command]:
            yield f"'{command}' has no example"


def main():
    found = [f"{PAGE.name}: {fault}" for fault in faults(sys.argv[1])]
    if found:
        sys.exit("\n".join(found))
    print("rmctl-page: rmctl(1) has each command and option")


if __name__ == "__main__":
    main()
