"""provide.py - creates the users, databases and extensions that a server lacks, and prints a line for each. It drops nothing.

It runs as user postgres. The standard input is a JSON object with `port`, and either `check` (change nothing) with `users` and
`databases` as in the inventory, or `verifiers`, a list of users for which it prints the lines of PgBouncer's auth_file.
The server gets only the verifier of a password, so that its log cannot show the password.
"""
import base64
import hashlib
import hmac
import json
import os
import re
import stringprep
import subprocess
import sys
import unicodedata
from typing import Any

Json = dict[str, Any]

VERIFIER = re.compile(r"SCRAM-SHA-256\$(\d+):([\w+/=]+)\$[\w+/=]+:[\w+/=]+", re.ASCII)
ITERATIONS = 4096
SALT_BYTES = 16
PROHIBITED = ("a1", "c12", "c21_c22", "c3", "c4", "c5", "c6", "c7", "c8", "c9")
# The owner of a database can set the first two for all of its sessions. The others keep verifiers out of the server's log.
SESSION = "-c search_path=pg_catalog -c role=none -c log_min_error_statement=panic -c log_statement=none"


def quoted(text: str) -> str:
    return '"' + text.replace('"', '""') + '"'


def sql(port: int, statement: str, database: str = "postgres") -> str:
    environment = {**os.environ, "PGDATABASE": database, "PGPORT": str(port), "PGCLIENTENCODING": "UTF8", "PGOPTIONS": SESSION}
    done = subprocess.run(["psql", "-XAtqw", "-v", "ON_ERROR_STOP=1", "-v", "VERBOSITY=terse"], input=statement, env=environment,
                          capture_output=True, encoding="utf-8", check=False, cwd="/")
    if done.returncode:
        sys.exit(done.stderr)
    return done.stdout


def table(port: int, query: str, database: str = "postgres") -> Json:
    """The rows of a query with two columns."""
    return dict(json.loads(sql(port, f"SELECT coalesce(json_object_agg(a, b), '{{}}') FROM ({query}) AS t (a, b)", database)))


def prepared(password: str) -> str:
    """SASLprep as in PostgreSQL, which takes a password as it is if the rules prohibit it."""
    mapped = "".join(" " if stringprep.in_table_c12(each) else "" if stringprep.in_table_b1(each) else each for each in password)
    if not mapped or any(getattr(stringprep, f"in_table_{name}")(each) for name in PROHIBITED for each in mapped):
        return password
    if any(map(stringprep.in_table_d1, mapped)) and (any(map(stringprep.in_table_d2, mapped)) or
                                                     not all(map(stringprep.in_table_d1, mapped[0] + mapped[-1]))):
        return password
    return unicodedata.normalize("NFKC", mapped)


def verifier(password: str, stored: str) -> str:
    """It equals the stored one if the password is the same."""
    if VERIFIER.fullmatch(password):
        return password
    found = VERIFIER.fullmatch(stored)
    iterations, salt = (int(found[1]), base64.b64decode(found[2])) if found else (ITERATIONS, os.urandom(SALT_BYTES))
    salted = hashlib.pbkdf2_hmac("sha256", prepared(password).encode(), salt, iterations)
    stored_key = hashlib.sha256(hmac.digest(salted, b"Client Key", "sha256")).digest()
    parts = (salt, stored_key, hmac.digest(salted, b"Server Key", "sha256"))
    made = "SCRAM-SHA-256${}:{}${}:{}".format(iterations, *(base64.b64encode(part).decode() for part in parts))
    return verifier(password, "") if found and made != stored else made


def provide(request: Json, passwords: Json) -> None:
    port = request["port"]

    def change(text: str, statement: str, database: str = "postgres") -> None:
        if not request["check"]:
            sql(port, statement, database)
        print(text)

    for name, user in request["users"].items():
        if name not in passwords:
            change(f"create the user {name}", f"CREATE ROLE {quoted(name)} LOGIN")
        stored = passwords.get(name) or ""
        if "password" in user and (wanted := verifier(user["password"], stored)) != stored:
            change(f"set the password of {name}", f"ALTER ROLE {quoted(name)} PASSWORD '{wanted}'")
    owners = table(port, "SELECT datname, pg_get_userbyid(datdba) FROM pg_database")
    for name, database in request["databases"].items():
        owner = database.get("owner")
        if name not in owners:
            change(f"create the database {name}", f"CREATE DATABASE {quoted(name)} OWNER {quoted(owner or 'postgres')}")
        elif owner and owners[name] != owner:
            change(f"give the database {name} to {owner}", f"ALTER DATABASE {quoted(name)} OWNER TO {quoted(owner)}")
        exists = name in owners or not request["check"]
        present = table(port, "SELECT extname, 1 FROM pg_extension", name) if exists and database.get("extensions") else {}
        for extension in database.get("extensions", []):
            if extension not in present:
                change(f"create the extension {extension} in {name}",
                       f"SET search_path = public; CREATE EXTENSION IF NOT EXISTS {quoted(extension)} CASCADE", name)


def main() -> None:
    request = json.load(sys.stdin)
    passwords = table(request["port"], "SELECT rolname, rolpassword FROM pg_authid")
    if "verifiers" not in request:
        provide(request, passwords)
    for name in request.get("verifiers", []):
        if not VERIFIER.fullmatch(passwords.get(name) or ""):
            sys.exit(f"PgBouncer's user {name} does not exist, or has no SCRAM password: add it to users, with a password")
        print(quoted(name), quoted(passwords[name]))


if __name__ == "__main__":
    main()
