"""Where cases run: each in a process and on hosts of its own, several side by side."""

import contextlib
import glob
import hashlib
import multiprocessing
import multiprocessing.connection
import os
import shutil
import signal
import tempfile
import time
import traceback

import draws
import judges
import lasting
import week
from drawn_cluster import DrawnCluster
from outages import Pressure
from place import Namespaces
from play import Play
from shell import Failure, build_directory, run, write_file

ROOM_BYTES = 16 << 30   # with less free room, a failed case keeps its logs only
CASE_S = 2700
HELPERS = ("writer", "disk.so")     # of the tests: always those of this tree


def processor_s(place):
    """Of the hosts and of this process."""
    with contextlib.suppress(OSError), open(os.path.join(place.cgroup.path, "cpu.stat"), encoding="ascii") as file:
        return int(file.readline().split()[1]) / 1e6 + time.process_time()
    return 0


def too_late(*_):
    raise TimeoutError(f"the case has not ended within {CASE_S} s")


class Bench:
    """It has a copy of the programs, so that a build beside it changes no run."""

    def __init__(self, build, previous, debug=False, keep=False):
        """previous: the build of the previous release, which may be missing."""
        self.debug = debug
        self.keep = keep
        self.directory = tempfile.mkdtemp(prefix="raftmgr-bench-")
        os.mkdir(os.path.join(self.directory, "bin"))
        digest = hashlib.sha256()
        for pattern in ("raftmgrd", "rmctl", "raftmgr-guard", "raftmgr-worker", "raftmgr-fence-*", *HELPERS):
            for path in sorted(glob.glob(os.path.join(build_directory() if pattern in HELPERS else build, "bin", pattern))):
                with open(shutil.copy2(path, os.path.join(self.directory, "bin")), "rb") as file:
                    digest.update(file.read())
        self.has_previous = os.path.exists(os.path.join(previous, "bin", "raftmgrd"))
        if self.has_previous:
            os.symlink(os.path.abspath(os.path.join(previous, "bin")), os.path.join(self.directory, "previous"))
        self.programs = digest.hexdigest()[:8]
        self.running = {}   # (process, what takes its result) by its pipe

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for process, _ in self.running.values():
            process.terminate()
        for process, _ in self.running.values():
            process.join()
        shutil.rmtree(self.directory)

    def attempt(self, case, judge=judges.verdicts, player=Play):
        """Founds the cluster, and lets `judge` play. Returns what has come of it."""
        begun, place, play = time.monotonic(), Namespaces("raftmgr-soak"), None
        result, pressure = {"complaints": {}}, Pressure(place)
        if player is Play and case["lasting"] != "none":
            judge, player = lasting.Lasting.verdicts, lasting.Lasting
        elif player is Play and case["week"] == "yes":
            judge, player = week.Week.verdicts, week.Week
        try:
            write_file(os.path.join(place.directory, "case"), draws.text(case))
            if case["previous_release"] == "yes" and not self.has_previous:
                raise Failure("the programs of the previous release are missing: run 'make previous-release'")
            cluster = DrawnCluster(place, self.directory, case, self.directory, self.debug)
            cluster.found()
            pressure.worst_ms = 0   # starvation during the founding explains no later failure
            play = player(cluster)
            result["complaints"] = judge(play)
        except Failure as failure:
            result["complaints"] = {"harness" if play else "founding": str(failure)}
        except Exception:  # pylint: disable=broad-except
            result["complaints"] = {**getattr(play, "complaints", {}), "harness": traceback.format_exc()}
        finally:
            for number in (signal.SIGTERM, signal.SIGINT, signal.SIGALRM):  # nothing may cut the cleaning off
                signal.signal(number, signal.SIG_IGN)
            result["processor_s"] = round(processor_s(place), 1)
            result["starved_ms"] = pressure.stop()
            keep = self.keep or bool(result["complaints"])
            place.close(keep)
        if keep:
            result["kept"] = place.directory
            thin_out(place.directory)
        return {**result, "outages": [], "followed": [], **(play.record() if play else {}),
                "seconds": round(time.monotonic() - begun, 1)}

    def start(self, case, take, **options):
        """take(result) is called from wait()."""
        def work():
            os.setsid()     # a terminal's interrupt reaches it once, by __exit__()
            signal.signal(signal.SIGALRM, too_late)
            signal.alarm(CASE_S)
            with contextlib.suppress(KeyboardInterrupt):
                writing.send(self.attempt(case, **options))
        reading, writing = multiprocessing.Pipe(False)
        process = multiprocessing.get_context("fork").Process(target=work)
        process.start()
        writing.close()
        self.running[reading] = (process, take)

    def wait(self, most=0):
        """Until at most so many cases run."""
        while len(self.running) > most:
            for pipe in multiprocessing.connection.wait(list(self.running)):
                try:
                    result = pipe.recv()
                except EOFError:
                    result = {"complaints": {"harness": "its process has died"}, "outages": [], "followed": [], "seconds": 0,
                              "processor_s": 0}
                process, take = self.running.pop(pipe)
                process.join()
                pipe.close()
                take(result)


def thin_out(directory):
    large = ["bin", "client/backup-*"]
    if shutil.disk_usage(directory).free < ROOM_BYTES:
        large += ["*/data*/base", "*/data*/pg_wal", "*/state/diverged", "backups/wal", "backups/streamed", "backups/repository",
                  "backups/shelf", "*/pg.img"]
    for pattern in large:
        for path in glob.glob(os.path.join(directory, pattern)):
            run(["rm", "-rf", "--", path], check=False)


def discard(result):
    shutil.rmtree(result.pop("kept", ""), ignore_errors=True)
