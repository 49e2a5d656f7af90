"""The damage matrix: each combination of what is damaged, how, on which node, and what happens then.

A cell is named WHAT/HOW/WHERE/THEN. This file enumerates the cells, damage.py does the damage, and cell.py runs a cell.
"""

import collections
import fnmatch
import itertools
import pathlib
import re
import zlib

HOW = ("missing", "empty", "truncated", "zeroed", "flipped", "unreadable", "older")
# What an operator does to a whole data node. These cells are named node/MISTAKE/WHERE/THEN, and mistakes.py runs them.
PLAIN_MISTAKES = ("reset", "written-by-hand", "deleted-while-running", "host-reverted")
# The operator then starts the server by hand, drops its slots, writes some segments, and stops it cleanly.
HIDDEN_MISTAKES = ("reset-and-run", "written-by-hand-and-run", "host-reverted-and-run")
MISTAKES = PLAIN_MISTAKES + HIDDEN_MISTAKES
WHERE = ("primary", "standby", "witness")
THEN = ("failover", "switchover", "reboot")
BATCH = 14  # so many cells use one cluster in turn, because founding it costs as much as a cell
OUR_FILES = pathlib.Path(__file__).parent.parent.parent / "src/base/our_file.def"


def our_files(damage):
    """Returns the patterns of the state directory's entries that have this value in the table's column DAMAGE."""
    names = re.findall(rf'^OUR_FILE\(\w+, STATE, "([^"]+)", (?:\w+, ){{3}}{damage},', OUR_FILES.read_text("utf-8"), re.M)
    return [re.sub(r"<\w+>", "*", name) for name in names]


# The files of each member's state directory, and those that only data nodes have, with the patterns of their paths.
MEMBER_FILES = {
    **{f"state-{name}": name for name in our_files("MEMBER")},
    "raft-lock": "raft/lock", "raft-metadata": "raft/metadata[12]", "raft-open": "raft/open-*", "raft-closed": "raft/0*-0*",
    "raft-snapshot": "raft/snapshot-*[0-9]", "raft-snapshot-meta": "raft/snapshot-*.meta", "raft-committed": "raft/committed",
}
DATA_NODE_FILES = {f"state-{name}": name for name in our_files("DATA_NODE")}
STATE_FILES = {**MEMBER_FILES, **DATA_NODE_FILES}
# The other files that a state directory may have, by the reason for which they get no cells.
OTHER_FILES = {
    "it is kept for the operator, and raftmgrd does not read it": (*our_files("UNREAD"), "raft/corrupt-*"),
    "it exists only during a clone, a rewind or a repair of the archive": our_files("PASSING"),
    "it needs an upgrade, a restore, an exclusive backup or a new password, which no cell stages": our_files("UNSTAGED"),
    "it is about to replace another file": ("*.raftmgr-new", "raft/tmp-*", "raft/.probe*"),
}
WAL = ("wal-last", "wal-unreplayed", "wal-archived", "pg_wal")
DIRECTORIES = ("pg_wal", "tablespace", "data-directory", "state-directory")
WHAT = (*WAL, "history", "pg_control", "slot", "tablespace", "data-directory", "state-directory", *STATE_FILES)
# The election relies on these. A reboot is their hardest follow-up, because the node with the sound copy is late.
VITAL = ("history", "pg_control", "tablespace", "data-directory", "state-directory", "state-high-water", "raft-open")

PARTIAL = ("truncated", "zeroed", "flipped")
# Each row has the values of WHAT, HOW and WHERE whose combinations are left out, and the reason.
EXCLUDED = (
    (set(WHAT) - {"state-directory", *MEMBER_FILES}, HOW, ["witness"], "a witness has no PostgreSQL, and no files about one"),
    (["tablespace", "data-directory"], PARTIAL, WHERE, "that damages a table's pages, which raftmgr does not read"),
    (["pg_wal"], ["zeroed", "flipped"], WHERE, "the files of this directory have cells of their own"),
    (["state-directory"], PARTIAL, WHERE, "the files of this directory have cells of their own"),
    (["state-lock", "raft-lock"], ["empty", *PARTIAL, "older"], WHERE, "the file has no content"),
    (["history", "raft-closed", "raft-snapshot", "raft-snapshot-meta"], ["older"], WHERE, "the file is written only once"),
    (["state-member", "state-groups", "state-volumes", "state-links", "state-directory-id"], ["older"], WHERE,
     "the file stays the same until an operator sets the node up differently"),
)


class Cell(collections.namedtuple("Cell", "what how where then")):
    @property
    def name(self):
        return "/".join(self)

    @property
    def exclusion(self):
        """Why this combination is not meaningful, or None."""
        return next((reason for whats, hows, wheres, reason in EXCLUDED
                     if self.what in whats and self.how in hows and self.where in wheres), None)

    @property
    def is_required(self):
        """Damage to WAL must pass with each follow-up, and other damage with one."""
        if self.how in MISTAKES:
            return True
        rotated = THEN[(zlib.crc32(self.what.encode()) + HOW.index(self.how) + WHERE.index(self.where)) % len(THEN)]
        return self.what in WAL or self.then == ("reboot" if self.what in VITAL else rotated)

    @property
    def ends_batch(self):
        """This cell moves a member to another port, which outdates the setting join of the others, or ends with a loss."""
        return self.how in MISTAKES or (self.what, self.how) == ("state-addresses", "older")

    @property
    def draws(self):
        """The installation that has the file. In about half of the cells the witness is untrusted."""
        needs = {"wal-archived": {"archive": "script", "restore_command": "yes"}, "state-archive": {"archive": "script"},
                 "state-slots": {"slot": "physical"}, "state-trail": {"untrusted": "yes"},
                 **dict.fromkeys(("tablespace", "state-volumes", "state-links"), {"tablespace": "yes"})}
        untrusted = (zlib.crc32(self.what.encode()) + (HOW + MISTAKES).index(self.how)) % 2
        return {"load": "none", "untrusted": "yes" if untrusted else "no", **needs.get(self.what, {})}


COMBINATIONS = [Cell(*values) for values in itertools.product(WHAT, HOW, WHERE, THEN)]
COMBINATIONS += [Cell("node", *values) for values in itertools.product(PLAIN_MISTAKES, WHERE[:2], THEN)]
COMBINATIONS += [Cell("node", *values) for values in
                 itertools.product(HIDDEN_MISTAKES, WHERE[:2], ("failover", "reboot", "reboot-sound-first"))]
CELLS = {cell.name: cell for cell in COMBINATIONS if not cell.exclusion}


def select(pattern):
    """The cells that match. A pattern that does not name the follow-up matches only the required cells."""
    parts = (pattern or "*").split("/")
    found = [cell for cell in CELLS.values() if all(map(fnmatch.fnmatchcase, cell, parts)) and
             (len(parts) == len(cell) or len(parts) < len(cell) and cell.is_required)]
    if not found:
        raise ValueError(f"no cell of the matrix matches '{pattern}'")
    return found


def unknown_files(paths, is_data):
    """Those paths of a state directory that have neither cells nor a reason."""
    patterns = [*(STATE_FILES if is_data else MEMBER_FILES).values(), *itertools.chain(*OTHER_FILES.values())]
    patterns += [f"{pattern}/*" for pattern in patterns]
    return [path for path in paths if not any(fnmatch.fnmatchcase(path, pattern) for pattern in patterns)]


def counts():
    """Lines that say how large the matrix is, and what it leaves out."""
    reasons = collections.Counter(cell.exclusion for cell in COMBINATIONS if cell.then == THEN[0])
    meaningful = reasons.pop(None)
    return [f"the matrix has {len(WHAT)} x {len(HOW)} x {len(WHERE)} combinations and {len(MISTAKES)} x 2 mistakes: "
            f"{meaningful} are meaningful, and need "
            f"{len(select(''))} of their {len(CELLS)} cells", *(f"    {count} excluded: {why}" for why, count in reasons.items())]
