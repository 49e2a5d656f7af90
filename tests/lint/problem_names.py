#!/usr/bin/python3 -B
"""Holds the table of problems against the source and the tests, and finds code that searches raftmgr's own messages.

A search is suspect if it looks into a message, or if it looks for words that the source also prints. searches.txt lists
those that are allowed, with the reason. Only fixed_words.h may search for the sentences that it defines.

A sentence that tells the operator to run rmctl needs an offer, so that status checks the command first. mentions.txt
lists the sentences that have none, with the reason.

A problem that code looks for by name must be in sought_names, or a full list could hide it from a decision.
"""

import collections
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
STRING = r'"(?:\\.|[^"\\])*"'
ARGUMENT = rf'(?:{STRING}|[^,()"]|\((?:{STRING}|[^()"])*\))+'
SEARCH = re.compile(rf"\b(strstr|strcasestr|strncmp|strcmp|memcmp)\(({ARGUMENT}),\s*({ARGUMENT})")
MESSAGE = re.compile(r"problem|waiting\b|reason|refusals|failure|\bnote$|\bcause\b|\b(err|was|why)(->|\.)text")
CONSTANT = re.compile(r'"|\b[A-Z]{2}[A-Z_]+\b|why_text')
SCRIPT_SEARCH = re.compile(r"""(?:grep(?: -\w+)* |re\.\w+\(r)["']([^"']+)["']|["']([^"']+)["'] (?:not )?in """)
FIXED = "src/base/fixed_words.h"
COMMENT_OR_STRING = re.compile(rf"/\*.*?\*/|'(?:\\.|[^'\\])'|({STRING})", re.S)
RAISES = re.compile(rf'\b(?:problems|notes)_add\(\s*[^,]+,\s*PROBLEM_(\w+),((?:{STRING}|[^";])*);')
TELLS = re.compile(r'(?:[\w%-]+[.,:;]? ){0,3}[Rr]un \\"rmctl [^\\"]*|\b(?:RUN_REINIT|DISCARD_COMMAND|PASSWORD_REMEDY)\b')
QUOTES = re.compile(r'(?<![Rr]un )\\"rmctl [^\\"]*')
# The texts of these files are answers to commands, lines of a log, or the endings that status replaces by an offer.
NO_PROBLEMS = ("src/cli/", "src/control/", "src/fence/", "src/core/log/rules_", "src/core/leader/change.c",
               "src/core/trust/join_right.c", "src/daemon/membership/", "src/daemon/daemon.c", "src/daemon/peers_live.c",
               "src/worker/restore/", "src/pg/repmgr/", "src/core/problems/mentions.h")


def read(*patterns):
    """The texts of the files that match, by their paths."""
    return {str(path.relative_to(ROOT)): path.read_text("utf-8", "replace") for pattern in patterns
            for path in sorted(ROOT.glob(pattern)) if path.is_file() and path.suffix not in (".md", ".pyc")}


def check_table(sources):
    """Each row is raised, and each command has a check and a test that pastes it."""
    offers = dict(re.findall(r'^PROBLEM\(\w+, "(\w+)", \w+, \w+, \w+, (\w+),', sources["src/core/problems/problems.def"], re.M))
    code = "".join(sources.values())
    raised = set(re.findall(r"PROBLEM_(\w+)", code))
    advised = set(re.findall(r"_advise\(\s*[^,]+,\s*PROBLEM_(\w+)", code))
    advised |= set(re.findall(r"PROBLEM_(\w+)", sources["src/view/overview_mentions.c"]))
    advised |= {name for name, arguments in RAISES.findall(code) if "MENTION_" in arguments}
    calls = re.findall(r'named_problems\.(follow|wait|wait_gone)\([^,]+,\s*"(\w+)"', "".join(read("tests/live/**/*.py").values()))
    for name, offer in offers.items():
        if name.upper() not in raised:
            yield f"{name}: no code raises this problem"
        if offer == "NONE" and name.upper() in advised:
            yield f"{name}: it comes with a command, so its row needs an offer other than NONE"
        if offer != "NONE" and ("follow", name) not in calls:
            yield f"{name}: no live test pastes its command with named_problems.follow()"
    for name in sorted({name for _, name in calls} - set(offers)):
        yield f"{name}: a test waits for it, but the table has no such row"


def find_searches(sources):
    """Yields the file and the sought text of each suspect search. A macro is followed by its value."""
    code = "".join(sources.values())
    macros = dict(re.findall(rf"#define (\w+)[\s\\]+({STRING})", code))
    fixed = re.findall(r"#define (\w+) ", sources[FIXED])
    printed = re.sub(r'"\s+"', "", re.sub(rf"strlen\({STRING}\)|/\*.*?\*/", "", SEARCH.sub("", code), flags=re.S))

    def is_own(words):
        return re.search(r"[a-z]{2} [a-z]|rmctl ", words) and words in printed

    for path, text in sources.items():
        for function, within, sought in SEARCH.findall(text) if path != FIXED else ():
            looks_into = MESSAGE.search(within) and (CONSTANT.search(sought) or function.endswith("str"))
            if looks_into or sought in fixed or (function != "strcmp" and is_own(macros.get(sought, sought).strip('"'))):
                yield f"{path} {' '.join(sought.split())} {macros.get(sought, '')}".strip()
    for path, text in read("packaging/**/*", "docs/examples/**/*", "src/**/*.sh").items():
        for match in SCRIPT_SEARCH.finditer(text):
            if is_own((match[1] or match[2]).strip("^$")):
                yield f'{path} "{match[1] or match[2]}"'


def check_fixed(sources):
    """A search for a sentence that is protocol is noticed wherever it stands, and a comparison of other bytes is not."""
    planted = "memcmp(line, CHANGE_INCOMPLETE, length) || memcmp(page, MAGIC, 4)"
    found = [one for one in find_searches({FIXED: sources[FIXED], "a.c": planted}) if one.startswith("a.c ")]
    if found != ['a.c CHANGE_INCOMPLETE "Incomplete: "']:
        yield "a search for a fixed sentence is not noticed, or another comparison is taken for one"


def find_mentions(sources):
    """Yields the file and the words of each unchecked command.

    Many sentences are made far from the call that raises their problem, so `run "rmctl` counts in the whole file.
    Within such a call, any quoted command counts.
    """
    for path, text in sources.items():
        if path.startswith(NO_PROBLEMS) or path.endswith(".def"):
            continue
        code = COMMENT_OR_STRING.sub(lambda token: token[1] or "", text)
        code = re.sub(r'(?<!\\)"[\s\\]*\n\s*"', "", re.sub(r"#define \w+", "", code))
        found = TELLS.findall(code) + [one for _, arguments in RAISES.findall(code) for one in QUOTES.findall(arguments)]
        yield from (f"{path} {words.strip()}".replace('\\"', '"') for words in found)


def check_mentions(sources):
    """Each unchecked command is listed, in a paragraph that begins with the reason."""
    found, listed = collections.Counter(find_mentions(sources)), collections.Counter()
    for paragraph in (ROOT / "tests/lint/mentions.txt").read_text("utf-8").strip().split("\n\n"):
        listed.update(line for line in paragraph.splitlines() if line[0] != "#")
        if paragraph[0] != "#":
            yield f"{paragraph.splitlines()[0]}: mentions.txt has no reason for it"
    for one in sorted(found - listed):
        yield f"{one}: give the problem an offer, or list the reason in tests/lint/mentions.txt"
    for one in sorted(listed - found):
        yield f"{one}: mentions.txt lists it, but the sentence has changed"
    planted = 'problems_add(all, PROBLEM_OTHER, "it is slow: run \\"rmctl "\n "restart NODE\\""); /* run \\"rmctl pause */'
    if list(find_mentions({"a.c": planted})) != ['a.c it is slow: run "rmctl restart NODE']:
        yield "an unchecked command is not noticed, or a comment is taken for one"


def find_sought(sources):
    """Yields the file and the name of each search in a list of problems. A comparison in src/view only words a text."""
    for path, text in sources.items():
        if path == "src/core/problems/problems.c" or path.endswith((".h", ".def")):
            continue
        names = re.findall(rf"problems_named\({ARGUMENT},\s*({ARGUMENT})\)", text)
        if not path.startswith("src/view/"):
            names += re.findall(r"(?:->|\.)name [!=]= (PROBLEM_\w+)", text)
        yield from ((path, name.strip()) for name in names)


def check_sought(sources):
    """Each name that code looks for always has a place in a report."""
    table = re.search(r"sought_names\[\] = {(.*?)}", sources["src/core/problems/problems.c"], re.S)[1]
    listed = re.findall(r"PROBLEM_\w+", table)
    for path, name in sorted(set(find_sought(sources))):
        if name not in listed:
            yield f"{path} looks for {name}: add it to sought_names in src/core/problems/problems.c, so that a full list keeps it"
    planted = "problems_named(&of(a, b)->problems,\n PROBLEM_A) || all.list[i].name == PROBLEM_B"
    if [name for _, name in find_sought({"a.c": planted})] != ["PROBLEM_A", "PROBLEM_B"]:
        yield "a search for a problem's name is not noticed"


def main():
    """Prints the faults."""
    sources = read("src/**/*.[ch]", "src/**/*.def")
    listed = {line for line in (ROOT / "tests/lint/searches.txt").read_text("utf-8").splitlines() if line and line[0] != "#"}
    found = set(find_searches(sources))
    faults = [*check_table(sources), *check_fixed(sources), *check_mentions(sources), *check_sought(sources),
              *(f"{one}: use a name or a code instead of searching a message (tests/lint/searches.txt)"
                for one in sorted(found - listed)),
              *(f"{one}: searches.txt lists it, but the search or its words have changed" for one in sorted(listed - found))]
    print("\n".join(faults) or f"problems: each command has a test, and {len(found)} searches have a reason")
    return bool(faults)


if __name__ == "__main__":
    sys.exit(main())
