#!/usr/bin/python3 -B
"""Each message that the pages on emergencies and repairs quote is in the source, so that an operator's search finds it."""

import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).parent.parent.parent
PAGES = ("docs/emergencies.md", "docs/reference/repairs.md")
OF_POSTGRESQL = {"password authentication failed"}


def main():
    source = "".join(path.read_text(encoding="utf-8") for path in ROOT.glob("src/**/*") if path.suffix in (".c", ".h", ".def"))
    source = re.sub(r'/\* .*?\*/|"[\s\\]+"', "", source, flags=re.S).lower()  # without comments, and with literals joined
    missing = []
    for name in PAGES:
        page = re.sub(r"```.*?```", "", (ROOT / name).read_text(encoding="utf-8"), flags=re.S)
        # Status joins the parts of a line with colons, and prints some in capitals.
        parts = {part for message in re.findall(r'"([^"\n]+)"', page) for part in message.split(": ")}
        missing += [f'{name}: the source has no message "{part}"'
                    for part in sorted(parts - OF_POSTGRESQL) if part.lower() not in source]
    if missing:
        sys.exit("\n".join(missing))


if __name__ == "__main__":
    main()
