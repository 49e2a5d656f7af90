"""The status page in a browser."""

import os
import signal

from browser import Browser
from shell import Failure, wait_for
from trial import scenario

PORT = 8008
SHOWN_S = 15


@scenario(root=True, program="chromedriver", http_listen=f"0.0.0.0:{PORT}")
def status_page(trial):
    """a browser shows a failover while it happens, without loading the page again"""
    def shows(text):
        wait_for(f"the page to say '{text}'", lambda: text in browser.evaluate("return document.title"), SHOWN_S)

    browser = Browser(trial.cluster.place)
    try:
        browser.open(f"http://{trial.standbys[0].host.address}:{PORT}/ui")
        browser.evaluate("window.kept = true")
        shows(f"The cluster accepts writes on {trial.primary.name}.")
        browser.look("status")
        browser.look("status-phone", width=500)
        # The page asks once a second, and a failover is shorter unless its replay is held up.
        replays = [int(node.value("SELECT pid FROM pg_stat_activity WHERE backend_type = 'startup'")) for node in trial.standbys]
        for pid in replays:
            os.kill(pid, signal.SIGSTOP)
        trial.fault(trial.primary.host.cut([node.host for node in trial.cluster.others(trial.primary)]))
        shows("a failover is in progress")
        browser.look("status-failover")
        for pid in replays:
            os.kill(pid, signal.SIGCONT)
        new = trial.failover()
        shows(f"The cluster accepts writes on {new.name}.")
        if browser.evaluate("return window.kept") is not True:
            raise Failure("the page was loaded again")
        mistakes = browser.mistakes()
        if mistakes:
            raise Failure(f"the page has mistakes: {mistakes}")
    finally:
        browser.close()
