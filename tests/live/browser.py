"""Chromium on a host of its own, driven by chromedriver (https://www.w3.org/TR/webdriver2/)."""

import base64
import json
import os

from shell import Failure, wait_for

PORT = 9515
READY_S = 30
ARGUMENTS = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
             "--disable-component-update", "--disable-sync", "--hide-scrollbars"]


class Browser:
    """SCREENSHOTS=DIR in the environment keeps what look() sees."""

    def __init__(self, place, *more):
        self.place = place
        self.host = place.host("browser")
        arguments = ARGUMENTS + [f"--user-data-dir={self.host.mkdir('profile')}", *more]
        temporary = f"TMPDIR={self.host.mkdir('tmp')}"
        self.process = self.host.start(["env", temporary, "chromedriver", f"--port={PORT}"], "chromedriver.log")
        wait_for("chromedriver", lambda: (self._call("GET", "/status") or {}).get("ready"), READY_S)
        wanted = {"goog:chromeOptions": {"args": arguments}, "goog:loggingPrefs": {"browser": "ALL"}}
        self.session = ""
        self.session = "/session/" + self._call("POST", "/session", capabilities={"alwaysMatch": wanted})["sessionId"]

    def _call(self, method, path, **body):
        text = self.host.run(["curl", "-s", "-X", method, "-d", json.dumps(body) if method == "POST" else "",
                              f"http://127.0.0.1:{PORT}{path}"], check=False).stdout
        value = json.loads(text or "{}").get("value")
        if isinstance(value, dict) and "error" in value:
            raise Failure(f"chromedriver: {path}: {value['error']}: {value['message']}")
        return value

    def open(self, url):
        self._call("POST", f"{self.session}/url", url=url)

    def evaluate(self, script):
        """What a piece of JavaScript returns in the open page."""
        return self._call("POST", f"{self.session}/execute/sync", script=script, args=[])

    def mistakes(self):
        """What the page has written to the console since the last call."""
        return [entry["message"] for entry in self._call("POST", f"{self.session}/se/log", type="browser") or []]

    def resize(self, width, height=900):
        self._call("POST", f"{self.session}/window/rect", width=width, height=height)

    def look(self, name, width=1000, height=900):
        """Takes a picture in each colour scheme, if there is a directory for it."""
        directory = os.environ.get("SCREENSHOTS")
        if not directory:
            return
        self.resize(width, height)
        for scheme in ("light", "dark"):
            features = [{"name": "prefers-color-scheme", "value": scheme}]
            self._call("POST", f"{self.session}/goog/cdp/execute", cmd="Emulation.setEmulatedMedia",
                       params={"features": features})
            with open(os.path.join(directory, f"{name}-{scheme}.png"), "wb") as file:
                file.write(base64.b64decode(self._call("GET", f"{self.session}/screenshot")))

    def close(self):
        self.host.kill()
        self.place.remove(self.host)
