"""The commands and flags that the real programs accept. Nothing here runs a command or needs a cluster."""

import os
import re

from shell import run


def flags_in(help_text):
    """`-f`, `--json`, `--to=` with a value, `--watch[=` with or without one."""
    flags = set()
    for letter, name, value in re.findall(r"^ +(?:(-\S), +)?(--[\w-]+)(\[=|=| [A-Z]+\b)?", help_text, re.M):
        flags |= {name + ("=" if value.startswith(" ") else value), letter} - {""}
    return flags


class Rmctl:
    """Asks rmctl for its help."""

    def __init__(self, directory):
        self.program = os.path.join(directory, "rmctl")
        self.helps = {}

    def help(self, command):
        """The help of a command or a group; "" if there is none."""
        if command not in self.helps:
            done = run([self.program, *command.split(), "--help"], check=False)
            self.helps[command] = done.stdout if done.returncode == 0 else ""
        return self.helps[command]

    def is_group(self, command):
        return "\nCommands:\n" in self.help(command)

    def commands(self, words, group=""):
        """All commands that consist of these words, also hidden ones and second names."""
        found = []
        for command in (f"{group} {word}".strip() for word in sorted(words)):
            if self.help(command):
                found += self.commands(words, command) if self.is_group(command) else [command]
        return found

    def accepts(self, command, flag):
        """For a flag that no help shows. rmctl looks at the log level when all else on the line is right."""
        usage = self.help(command).partition("\n")[0]
        arguments = [word for word in usage.split() if word.isupper() and word.isalpha()]
        given = flag + "1" if flag.endswith("=") else flag
        done = run([self.program, *command.split(), *arguments, given, "--log-level=none"], check=False)
        return "no log level" in done.stderr


def survey(directory, candidates):
    rmctl = Rmctl(directory)
    words = {word for subject, word in candidates if subject == "words"}
    listed = {(subject.removeprefix("command "), flag) for subject, flag in candidates if subject.startswith("command ")}
    commands = set(rmctl.commands(words)) | {command for command, _ in listed if rmctl.help(command)}
    shown = {(command, flag) for command in commands for flag in flags_in(rmctl.help(command))}
    # repmgr's commands pass over the flags of other commands. So a flag of any help counts only where it is shown.
    names = {flag.rstrip("[=") for _, flag in shown}
    for option in (f"--{word}" for subject, word in candidates if subject == "options"):
        listed |= {("standby clone", option), ("standby clone", option + "=")} if option not in names else set()
    hidden = {(command, flag) for command, flag in listed
              if command in commands and flag.rstrip("[=") not in names and rmctl.accepts(command, flag)}
    daemon = flags_in(run([os.path.join(directory, "raftmgrd"), "--help"]).stdout)
    return {(f"command {command}", flag) for command, flag in shown | hidden} | {("raftmgrd", flag) for flag in daemon}
