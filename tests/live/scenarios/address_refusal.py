"""What a client meets at the virtual address while no host has it."""

import sys

from helpers.routes import MOVE_S, VIRTUAL, VIRTUAL_6, follow, only_on, prepare
from shell import Failure, now_us, wait_for
from trial import scenario

# The limit is shorter than the second after which TCP repeats its first packet.
CONNECT = """
import socket, sys
for address in sys.argv[1:]:
    try:
        socket.create_connection((address, 5432), 0.9)
        print("accepted")
    except OSError as error:
        print(type(error).__name__)
"""


@scenario(root=True, fresh=True)
def address_refuses(trial):
    """a host that has given the addresses up refuses new connections at once, by IPv4 and IPv6"""
    cluster, primary = trial.cluster, trial.primary

    def expect(answer):
        found = cluster.client.run([sys.executable, "-c", CONNECT, VIRTUAL, VIRTUAL_6]).stdout.split()
        if found != [answer, answer]:
            raise Failure(f"connections to the two addresses end with {found}, not with {answer}")
    _, applications = prepare(trial)
    primary.rmctl("pause")
    trial.fault(now_us())
    primary.pg_ctl("-m", "fast", "stop")
    wait_for("the addresses to go", lambda: only_on(cluster, None), MOVE_S)
    expect("ConnectionRefusedError")
    primary.rmctl("unpause")
    follow(trial, applications, "stopped by hand")
    expect("accepted")
    for application in applications:
        application.stop()
