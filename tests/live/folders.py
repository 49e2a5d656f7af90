#!/usr/bin/python3 -B
"""Reads folders.txt, which leads from a folder of src/ to its scenarios. As a program, it checks that table,
and that nothing imports from a file of scenarios.
"""

import fnmatch
import os
import pathlib
import re
import sys

HERE = pathlib.Path(__file__).resolve().parent
TOP = HERE.parent.parent
FILES = sorted(path.stem for path in (HERE / "scenarios").glob("[!_]*.py"))


def table():
    """Pairs of a folder and a pattern for the names of files."""
    rows = [line.split() for line in (HERE / "folders.txt").read_text(encoding="utf-8").splitlines()]
    return [(row[0], pattern) for row in rows if row and row[0] != "#" for pattern in row[1:]]


def files_for(path):
    """The scenario files for a folder and its subfolders, or for the folder of a source file."""
    path = pathlib.PurePath(path)
    if (TOP / path).is_file():
        patterns = [pattern for folder, pattern in table() if folder == str(path.parent)]
    else:
        patterns = [pattern for folder, pattern in table() if pathlib.PurePath(folder).is_relative_to(path)]
    return {name for pattern in patterns for name in fnmatch.filter(FILES, pattern)}


def mistakes():
    folders = {str(path.parent.relative_to(TOP)) for path in TOP.glob("src/**/*.c")}
    listed = {folder for folder, _ in table()}
    yield from (f"{folder} has no line" for folder in sorted(folders - listed))
    yield from (f"there is no folder {folder}" for folder in sorted(listed - folders))
    yield from (f"no file of scenarios/ matches {pattern}" for _, pattern in table() if not fnmatch.filter(FILES, pattern))
    yield from (f"scenarios/{name}.py is in no line" for name in sorted(set(FILES) - files_for("src")))


def forbidden_imports():
    scripts = [path for path in TOP.glob("tests/**/*") if path.is_file() and (path.suffix == ".py" or os.access(path, os.X_OK))]
    for path in sorted(scripts):
        package = rb"(scenarios\b|\.)" if path.parent.name == "scenarios" else rb"scenarios\b"
        if re.search(rb"^ *(from|import) " + package, path.read_bytes(), re.MULTILINE):
            yield f"{path.relative_to(TOP)} imports from a file of scenarios: move what they share to tests/live/helpers"


if __name__ == "__main__":
    sys.exit("\n".join([*(f"tests/live/folders.txt: {mistake}" for mistake in mistakes()), *forbidden_imports()]) or None)
