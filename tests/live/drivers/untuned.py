"""Sessions of psycopg2, psycopg or asyncpg that set no timeout. helpers/drivers.py describes the arguments after DRIVER.

usage: untuned.py DRIVER [kept|each RECORD FIRST_ID STRING]...
"""

import asyncio
import contextlib
import importlib
import itertools
import sys
import threading
import time
from typing import Any

PAUSE_S = 0.05
DRIVER = importlib.import_module(sys.argv[1])


class Blocking:
    def __init__(self, string: str) -> None:
        self.connection = DRIVER.connect(string)
        self.connection.autocommit = True

    def execute(self, statement: str) -> None:
        self.connection.cursor().execute(statement)

    def close(self) -> None:
        self.connection.close()


class Awaiting:
    def __init__(self, string: str) -> None:
        self.runner = asyncio.Runner()
        self.connection = self.runner.run(DRIVER.connect(string))

    def execute(self, statement: str) -> None:
        self.runner.run(self.connection.execute(statement))

    def close(self) -> None:
        with self.runner:
            self.runner.run(self.connection.close())


def now_us() -> int:
    return time.clock_gettime_ns(time.CLOCK_BOOTTIME) // 1000


def write(mode: str, path: str, first: str, string: str) -> None:
    session: Any = None
    with open(path, "a", encoding="ascii", buffering=1) as record:
        for number in itertools.count(int(first)):
            sent_us, outcome = now_us(), "ok"
            try:
                session = session or (Awaiting if DRIVER.__name__ == "asyncpg" else Blocking)(string)
                session.execute(f"INSERT INTO live_rows VALUES ({number}, {sent_us}, 'python')")
            except Exception as error:  # pylint: disable=broad-exception-caught
                outcome = "unknown"
                print(number, repr(error), file=sys.stderr, flush=True)
            record.write(f"{number} {sent_us} {now_us()} {outcome} python - 0 -\n")
            if session and (mode == "each" or outcome != "ok"):
                with contextlib.suppress(Exception):
                    session.close()
                session = None
            time.sleep(PAUSE_S)


threads = [threading.Thread(target=write, args=sys.argv[at:at + 4]) for at in range(2, len(sys.argv), 4)]
for thread in threads:
    thread.start()
for thread in threads:  # asyncio cannot look a name up once the main thread has ended
    thread.join()
