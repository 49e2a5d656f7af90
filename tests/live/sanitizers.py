"""Reports of programs that were built with sanitizers. tests/sanitizers/reports.c has them written to files."""

import glob
import os


class Reports:
    """Collects what any process of a test has reported, whether or not somebody waits for that process."""

    def __init__(self):
        self.directory = None
        self.texts = {}
        self.taken = set()

    def watch(self, place):
        """From now on the programs of this place report to files."""
        self.directory = os.path.join(place.directory, "sanitizers")
        os.mkdir(self.directory, 0o755)
        os.chown(self.directory, *place.owner)

    def collect(self):
        """Reads the files, so that the place may be removed."""
        for path in glob.glob(os.path.join(self.directory, "*")) if self.directory else ():
            with open(path, encoding="utf-8", errors="replace") as file:
                self.texts[path] = file.read()

    def take(self):
        """The reports that were not taken before, as one text. It is empty if there are none."""
        self.collect()
        paths = sorted(set(self.texts) - self.taken)
        self.taken.update(paths)
        return "".join(f"\na sanitizer has written {os.path.basename(path)}:\n{self.texts[path]}" for path in paths)
