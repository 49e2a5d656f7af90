#!/usr/bin/python3
"""retry.py DSN - stores each line of its input as one order, also across failovers. Needs psycopg 3, and this table:

    CREATE TABLE orders (request_id uuid PRIMARY KEY, item text NOT NULL);
"""
# pylint: disable=not-context-manager
# mypy: disable-error-code=import

import random
import sys
import time
import uuid

import psycopg

INSERT = "INSERT INTO orders VALUES (%s, %s) ON CONFLICT (request_id) DO NOTHING"


def place_order(dsn: str, item: str) -> bool:
    """Returns False if an earlier attempt had already stored the order."""
    request_id = uuid.uuid4()  # the same for all attempts
    deadline = time.monotonic() + 120  # outlasts a query timeout of 60 s
    while True:
        try:
            with psycopg.connect(dsn) as connection:  # commits at its end
                inserted = connection.execute(INSERT, (request_id, item)).rowcount
            return bool(inserted)
        except (psycopg.OperationalError, psycopg.errors.ReadOnlySqlTransaction) as error:
            if time.monotonic() > deadline:
                raise TimeoutError(f"the outcome of {request_id} is unknown") from error
            time.sleep(random.uniform(0.1, 0.5))


if __name__ == "__main__":
    for line in map(str.strip, sys.stdin):
        print(line, "stored" if place_order(sys.argv[1], line) else "was already stored", flush=True)
