"""A host on which other users could take raftmgrd over."""

import os
import signal

from shell import Failure, wait_for, write_file
from trial import scenario

NOTED_S = 20
WEAK = "changeme" * 4


def notes(node):
    return " ".join((node.status() or {}).get("notes") or [])


@scenario(durability=(), bare="it is about the files of one host")
def exposed_files(stage, _note):
    """a runtime directory and a raftmgr.conf that all may write, and a weak secret: the check, the log and status say so"""
    cluster = stage.new_cluster(data=1, witnesses=0)
    node = cluster.nodes[0]
    node.configure()
    cluster.initdb(node)
    write_file(node.host.path("secret"), WEAK, 0o600, cluster.place.owner)
    write_file(node.host.path("run", "latch-1.conf"), "work_mem = '77MB'\n", 0o666, cluster.place.owner)
    os.chmod(node.host.path("run"), 0o777)
    os.chmod(node.conf, 0o666)
    node.start_daemon()
    cluster.wait_control(node)
    node.rmctl("primary", "register", "--superuser", "postgres")
    if node.value("SHOW work_mem") == "77MB":
        raise Failure("PostgreSQL has loaded a latch that raftmgrd did not write")
    repairs = {f"may write '{node.conf}'": lambda: os.chmod(node.conf, 0o644),
               f"may write '{node.host.path('run')}'": lambda: os.chmod(node.host.path("run"), 0o711),
               "secret has a pattern": lambda: None}
    for source in (" ".join(node.rmctl("config", "check", check=False).stderr.split()), node.log_tail(1000)):
        if missing := [text for text in repairs if text not in source]:
            raise Failure(f"{missing} is not in: {source}")
    for text, repair in repairs.items():
        wait_for(f"status to say: {text}", lambda wanted=text: wanted in notes(node), NOTED_S)
        repair()
        node.daemon.send_signal(signal.SIGHUP)
