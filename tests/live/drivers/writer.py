"""An application with asyncpg that writes one row after another. Its record has the format of writer.c.

usage: writer.py STRING RECORD FIRST_ID

It connects as `rmctl dsn --driver asyncpg` advises.
"""

import asyncio
import itertools
import sys
import time
from urllib.parse import urlsplit

import asyncpg  # pylint: disable=import-error

PAUSE_S = 0.02
STATEMENT_LIMIT_S = 3


def now_us() -> int:
    return time.clock_gettime_ns(time.CLOCK_BOOTTIME) // 1000


async def main(string: str, path: str, first: str) -> None:
    ids = itertools.count(int(first))
    for server in itertools.cycle(urlsplit(string).netloc.split("@")[-1].split(",")):
        host, port = server.split(":")
        connection = None
        try:
            connection = await asyncpg.connect(string, host=host, port=int(port), timeout=2, command_timeout=STATEMENT_LIMIT_S)
            for number in ids:
                sent_us = now_us()
                await connection.execute("INSERT INTO live_rows (id, sent_us, host) VALUES ($1, $2, 'asyncpg')", number, sent_us)
                with open(path, "a", encoding="ascii") as record:
                    print(number, sent_us, now_us(), "ok asyncpg - 0 -", file=record)
                await asyncio.sleep(PAUSE_S)
        except (OSError, asyncio.TimeoutError, asyncpg.PostgresError, asyncpg.InterfaceError,
                asyncpg.InternalClientError) as error:
            print(repr(error), file=sys.stderr, flush=True)
            if connection:
                connection.terminate()
            await asyncio.sleep(PAUSE_S)


asyncio.run(main(sys.argv[1], sys.argv[2], sys.argv[3]))
