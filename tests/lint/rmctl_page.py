#!/usr/bin/python3 -B
"""rmctl_page.py RMCTL - rmctl(1) has the commands and options of `rmctl --help`.

The synopsis gives each command exactly its own options. The description has an item for each command, and names each option.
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


def flags_of(source):
    """The flags that mdoc prints for this source. Fl goes on over commas and bars, up to the next macro."""
    lists = re.findall(r"\bFl ([\w?-]+(?: [,|] (?![A-Z][a-z]\b)[\w-]+)*)", source.replace("\\&", ""))
    return {f"-{flag}" for flags in lists for flag in re.split(" [,|] ", flags)}


def commands_of(line):
    """The commands that the arguments of Cm name."""
    return re.split(" [,|] ", re.split(" (?:Ar|Op) ", line)[0])


def faults(rmctl):
    synopsis, _, description = PAGE.read_text(encoding="utf-8").partition("\n.Sh DESCRIPTION\n")
    entries = {command: flags_of(rest) for line, rest in re.findall(r"^\.Nm\n\.Cm (.*)\n((?:(?!\.Nm\n).*\n)*)", synopsis, re.M)
               for command in commands_of(line)}
    items = {command for line in re.findall(r"^\.It Cm (.*)", description, re.M) for command in commands_of(line)}
    overview = help_of(rmctl)
    commands = re.findall(r"^  ([a-z][a-z-]*(?: [a-z-]+)?)  ", overview, re.M)
    common = options_of(overview)
    named = set(common)

    yield from (f"'{command}' is no command of rmctl" for command in sorted((set(entries) | items) - set(commands)))
    for command in commands:
        own = {name: short for name, short in options_of(help_of(rmctl, command)).items() if name not in common}
        named |= set(own)
        if command not in items:
            yield f"the description lacks '{command}'"
        if command not in entries:
            yield f"the synopsis lacks '{command}'"
            continue
        yield from (f"the synopsis of '{command}' lacks {name}" for name in own if not {name, own[name]} & entries[command])
        yield from (f"'{command}' does not take {flag}" for flag in sorted(entries[command] - {*own, *own.values()}))
    yield from (f"the description lacks {name}" for name in sorted(named - flags_of(description)))


def main():
    found = [f"{PAGE.name}: {fault}" for fault in faults(sys.argv[1])]
    if found:
        sys.exit("\n".join(found))
    print("rmctl-page: rmctl(1) has each command and option")


if __name__ == "__main__":
    main()
