#!/usr/bin/python3 -B
"""Pastes each command that the source advises into a shell, with a name that has quotes and $() for each of its texts.

src/base/advice.h says how a text advises a command. A text that does not come through shell_word() is put in as it is,
as the program would do it. The shell has to run nothing else, and rmctl has to know the command and its options.
"""

import glob
import os
import re
import shlex
import subprocess
import sys
import tempfile

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "..", ".."))
RMCTL = os.path.join(ROOT, os.environ.get("BUILD", "build"), "bin", "rmctl")
NAME = "o'$(touch ran)' \"`touch ran`\""
PROGRAMS = ("rmctl", "systemctl", "sudo", "runuser", "chmod", "chown", "pg_ctlcluster", "psql")
STRING = r'"(?:\\.|[^"\\])*"'
TOKEN = re.compile(rf"/\*.*?\*/|'(?:\\.|[^'\\])'|((?:{STRING}(?:\s|\\\n|PRI\w+)*)+)", re.S)
ANY = "|".join(PROGRAMS)
MENTIONED = re.compile(rf'"((?:{ANY}) [^"]*)"')
PASSED = re.compile(rf"^((?:{ANY}) .*)$")
PASSES = re.compile(r"\badvice_(anywhere\(|here\(|on\([^,]*,)\s*$")
UNMARKED = re.compile(rf"(\b[Rr]un '?|: )rmctl (?!as )[a-z]|\b[Rr]un: ({ANY}) ")
PLACE = re.compile(r"%[-0-9]*(\.\*|\.[0-9]+)?[lz]*([a-zA-Z%])")
CHOICE = re.compile(rf'.*\? {STRING} : {STRING}$|{STRING}$', re.S)
QUOTED = re.compile(r'([^?]*\? )?shell_word\(.*\)\.text( : "")?$', re.S)
# They print comments of files and pages of the manual.
NO_ADVICE = ("cli/debug/", "cli/tree", "core/settings/settings.def", "base/host_cluster.c")


def arguments_after(source, at):
    """The places of the arguments that follow a format in its call."""
    found, depth, start = [], 0, None
    for match in re.compile(rf"{STRING}|'(?:\\.|[^'\\])'|[(),;{{}}]").finditer(source, at):
        mark = match.group()
        if depth == 0 and mark in ",);}":
            if start is not None:
                found.append((start, match.start()))
            if mark != ",":
                break
            start = match.end()
        depth += (mark in "({") - (mark in ")}")
    return found


def commands_of(source):
    """Yields the line, the command or None for one without its marks, and for each of its places the argument's span."""
    for token in TOKEN.finditer(source):
        parts = re.findall(rf"{STRING}|PRI\w+", token.group(1) or "")
        text = "".join(part[1:-1] if part[0] == '"' else part[3] for part in parts).replace('\\"', '"').replace("\\n", "\n")
        line = source.count("\n", 0, token.start()) + 1
        if text.lstrip().startswith("#"):
            continue
        if UNMARKED.search(text) and not re.search(r"'rmctl [^']*' with", text):
            yield line, None, []
        is_passed = PASSES.search(source, max(0, token.start() - 200), token.start())
        for match in (PASSED if is_passed else MENTIONED).finditer(text):
            arguments = arguments_after(source, token.end())
            spans = []
            for place in reversed([one for one in PLACE.finditer(text) if one.group(2) != "%"]):
                span = arguments.pop() if arguments else None
                if place.group(1) == ".*" and arguments:
                    arguments.pop()
                if match.start() <= place.start() < match.end():
                    spans.insert(0, span)
            yield line, match.group(1), spans


def fill(command, arguments):
    """The command as it is printed, and how many names it has."""
    names = 0

    def value(place):
        nonlocal names
        argument = arguments.pop(0)
        if place.group(2) != "s":
            return "1"
        if CHOICE.match(argument):
            return max(re.findall(STRING, argument)[-2:], key=len)[1:-1]
        if command[:place.start()] == "rmctl ":
            return "standby" if " register" in command else "restore"
        names += 1
        return shlex.quote(NAME) if QUOTED.match(argument) and not place.group(1) else NAME

    return PLACE.sub(value, command), names


def fault_of(command, names, directory):
    """What is wrong with a pasted command, or None."""
    stubs = "".join(f'{program}() {{ printf "%s\\0" "$@"; }}; ' for program in PROGRAMS)
    done = subprocess.run(["bash", "-c", stubs + command], cwd=directory, capture_output=True, text=True, check=False)
    words = done.stdout.split("\0")[:-1]
    if os.listdir(directory):
        os.unlink(os.path.join(directory, "ran"))
        return "a name is run: pass it through shell_word()"
    if done.returncode or sum(word.count(NAME) for word in words) != names:
        return "the shell does not pass its words on"
    if not re.fullmatch(r"[\w@+=:,./ -]*", re.sub(r"'[^']*'| && (?=chmod )", "", command.replace(shlex.quote(NAME), ""))):
        return "it has signs that need quotes"
    if command.startswith("rmctl"):
        asked = subprocess.run([RMCTL, "--help", *(word.replace(NAME, "1") for word in words)], capture_output=True,
                               text=True, check=False)
        if asked.returncode:
            return asked.stderr.splitlines()[0]
    return None


def main():
    """Tries them all."""
    faults, tried = [], {}
    with tempfile.TemporaryDirectory() as directory:
        for path in sorted(glob.glob("src/**/*.[chd]*", root_dir=ROOT, recursive=True)):
            if path[len("src/"):].startswith(NO_ADVICE) or not path.endswith((".c", ".h", ".def")):
                continue
            with open(os.path.join(ROOT, path), encoding="utf-8") as file:
                source = file.read()
            for line, command, spans in commands_of(source):
                if not command:
                    faults.append(f"{path}:{line}: pass the command as a struct advice, or mention it in double quotes")
                    continue
                filled = fill(command, [" ".join(source[span[0]:span[1]].split()) if span else "" for span in spans])
                if filled not in tried:
                    tried[filled] = fault_of(*filled, directory)
                if tried[filled]:
                    faults.append(f"{path}:{line}: {command}: {tried[filled]}")
        if not fault_of(*fill("rmctl hba add '%s'", ["rule"]), directory):
            faults.append("a name without shell_word() is not noticed")
    print(*faults, f"advice: {len(tried)} commands pasted", sep="\n")
    return 1 if faults or len(tried) < 50 else 0


if __name__ == "__main__":
    sys.exit(main())
