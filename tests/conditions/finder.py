"""Finds the conditions of a C file, and wraps them for switch.h. It reads tokens, so it relies on the project's style."""

import dataclasses
import re

TOKEN = re.compile(r"""(?P<skip>\s+|/\*.*?\*/|\#(?:\\\n|[^\n])*)|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|\w+"""
                   r"""|<<=|>>=|&&|\|\||->|[-+*/%&|^<>=!]=|.""", re.S)
OPENING, CLOSING = "([{", ")]}"
ENDS_OPERAND = {"&&", "||", ",", ";", "?", ":", "return", "=", "+=", "-=", "*=", "/=", "%=", "&=", "|=", "^=", "<<=", ">>="}
LEAVES = {"return", "continue", "break"}


@dataclasses.dataclass
class Condition:
    """An operand of && or ||, or the whole condition of an `if` or `?` that has neither."""
    path: str
    function: str
    lines: range
    start: int
    end: int
    text: str
    without: bool   # the value that has the same effect as deleting it


def operand_end(words, at, step):
    """The index of the last token of the operand that lies beside this operator, to the left (-1) or to the right (1)."""
    inward, outward = (OPENING, CLOSING) if step > 0 else (CLOSING, OPENING)
    depth = 0
    while depth > 0 or (words[at + step] not in ENDS_OPERAND and words[at + step] not in outward):
        at += step
        depth += (words[at] in inward) - (words[at] in outward)
    return at


def closing(words, at):
    """The index of the bracket that closes this one."""
    depth = 1
    while depth > 0:
        at += 1
        depth += (words[at] in OPENING) - (words[at] in CLOSING)
    return at


def spans_at(words, at):
    """Yields the first and the last token of each condition that belongs to this token, and its value when deleted."""
    if words[at] in ("&&", "||"):
        first = operand_end(words, at, -1)
        last = operand_end(words, at, 1)
        bounds_loop = words[first - 1] == ";" and words[first + 1] in ("<", "<=")
        if words[first - 1] != words[at] and not bounds_loop:
            yield first, at - 1, words[at] == "&&"
        yield at + 1, last, words[at] == "&&"
    elif words[at] == "if" and operand_end(words, at + 1, 1) + 1 == (end := closing(words, at + 1)):
        yield at + 2, end - 1, words[end + 1] not in LEAVES     # an early exit goes together with its condition
    elif words[at] == "?" and words[(first := operand_end(words, at, -1)) - 1] not in ("&&", "||"):
        yield first, at - 1, True


def find(path, source):
    """The conditions in the functions of this text. Assertions have none."""
    tokens = [token for token in TOKEN.finditer(source) if not token["skip"]]
    words = [token[0] for token in tokens]
    found, function, body_end, at = [], "", 0, 0
    while at < len(words):
        if words[at] == "(" and at > body_end and words[closing(words, at) + 1] == "{":
            function, body_end = words[at - 1], closing(words, closing(words, at) + 1)
        if words[at] in ("assert", "static_assert"):
            at = closing(words, at + 1)
        for first, last, without in spans_at(words, at) if at < body_end else ():
            start, end = tokens[first].start(), tokens[last].end()
            lines = range(source.count("\n", 0, start) + 1, source.count("\n", 0, end) + 2)
            found.append(Condition(path, function, lines, start, end, " ".join(source[start:end].split()), without))
        at += 1
    return sorted(found, key=lambda condition: (condition.start, -condition.end))


def wrap(source, numbered):
    """The text with CONDITION() around each of these conditions, which are given by their numbers."""
    marks = [(one.start, 1, -one.end, f"CONDITION({number}, {int(one.without)}, ") for number, one in numbered.items()]
    marks += [(one.end, 0, 0, ")") for one in numbered.values()]
    for offset, _, _, text in sorted(marks, reverse=True):
        source = source[:offset] + text + source[offset:]
    return source
