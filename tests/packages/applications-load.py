#!/usr/bin/env python3
"""applications-load.py NAME PORT - saves one form after the other in Redmine or in Django's admin site, and never retries.

It prints a line for each request: when it began, when it ended, the name that it saved, and "ok" or the error.
"""
import http.client
import itertools
import json
import sys
import time
import urllib.parse

PAUSE_S = 0.2
TOKEN = "t" * 64


def post(port: int, path: str, body: str, headers: dict[str, str]) -> http.client.HTTPResponse:
    connection = http.client.HTTPConnection("127.0.0.1", port)
    connection.request("POST", path, body, headers)
    response = connection.getresponse()
    response.read()
    connection.close()
    return response


def post_form(port: int, path: str, fields: dict[str, str], cookie: str = "") -> http.client.HTTPResponse:
    return post(port, path, urllib.parse.urlencode({**fields, "csrfmiddlewaretoken": TOKEN}),
                {"Content-Type": "application/x-www-form-urlencoded", "Cookie": f"csrftoken={TOKEN}; {cookie}"})


def log_in(port: int) -> str:
    response = post_form(port, "/admin/login/", {"username": "admin", "password": "admin"})
    return next(line.partition(";")[0] for line in response.headers.get_all("Set-Cookie", []) if line.startswith("sessionid"))


def save(port: int, name: str, cookie: str) -> str:
    if cookie:
        response = post_form(port, "/admin/auth/group/add/", {"name": name}, cookie)
        saved = response.headers.get("Location") == "/admin/auth/group/"
    else:
        response = post(port, "/issues.json", json.dumps({"issue": {"project_id": 1, "subject": name}}),
                        {"Content-Type": "application/json", "Authorization": "Basic YWRtaW46YWRtaW4="})    # admin:admin
        saved = response.status == 201
    return "ok" if saved else f"HTTP-{response.status}"


def main() -> None:
    application, port = sys.argv[1], int(sys.argv[2])
    cookie = "" if application == "redmine" else log_in(port)
    for number in itertools.count():
        began = time.time()
        name = f"{application}-{began:.0f}-{number}"
        try:
            result = save(port, name, cookie)
        except (OSError, http.client.HTTPException) as error:
            result = type(error).__name__
        print(f"{began:.2f} {time.time():.2f} {name} {result}", flush=True)
        time.sleep(PAUSE_S)


if __name__ == "__main__":
    main()
