"""Finds the draws that a failure needs."""

import draws


def groups(case):
    """Sets of names to make plain: first whole steps and kinds, then halves of the settings, and at last each name."""
    names = list(draws.unusual(case))
    settings = [name for name in names if name.startswith("pg.")]
    yield [settings, [name for name in names if name in draws.LOAD], ["change"],
           [name for name in names if name in draws.INSTALLATION and name not in ("major", "nodes", "archive")],
           *([f"{step['number']}.what"] for step in reversed(draws.steps(case)))]
    size = len(settings) // 2
    while size > 1:
        yield [settings[at:at + size] for at in range(0, len(settings), size)]
        size //= 2
    yield [[name] for name in names]


def without(case, names):
    return draws.fit({**case, **{name: draws.PLAIN[name] for name in names}})


def shrink(case, still_fail, width):
    """still_fail(cases) says of each case whether it fails as the first did. It gets up to `width` at once.

    The result is a case that was seen to fail.
    """
    for sets in groups(case):
        while sets := [names for names in sets if without(case, names) != case]:
            tried, sets = sets[:width], sets[width:]
            needless = [names for names, fails in zip(tried, still_fail([without(case, names) for names in tried])) if fails]
            together = without(case, sum(needless, []))
            if needless[1:] and not still_fail([together])[0]:
                case, sets = without(case, needless[0]), needless[1:] + sets
            else:
                case = together
    return case
