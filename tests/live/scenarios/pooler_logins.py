"""Clients log in to PgBouncer while a failover sends its KILL. PgBouncer must live on."""

from checks import hold
from helpers.poolers import LED_S, PORT, ManyDatabases
from shell import wait_for, write_file
from trial import Trial, scenario

# Begins a login every 30 ms, and sends its password 150 ms later. Prints how each one ends.
LOGINS = r"""
import socket, struct, sys, threading, time
def log_in():
    words = b"user\0writer\0database\0quiet\0\0"
    try:
        with socket.create_connection((sys.argv[1], int(sys.argv[2])), 30) as session:
            session.sendall(struct.pack("!II", len(words) + 8, 196608) + words)
            got = session.recv(4096)
            if got.startswith(b"R"):
                time.sleep(0.15)
                session.sendall(b"p\0\0\0\6x\0")
                while not got.endswith(b"Z\0\0\0\5I") and (more := session.recv(4096)):
                    got += more
            sys.stdout.write("served\n" if got.endswith(b"Z\0\0\0\5I") else "refused\n")
    except OSError as error:
        sys.stdout.write(f"{error}\n")
while True:
    threading.Thread(target=log_in).start()
    time.sleep(0.03)
"""


class WithPasswords(ManyDatabases):
    """The database `quiet` asks for a password."""

    def start(self) -> None:
        write_file(self.host.path("users"), '"raftmgr" ""\n"writer" "x"\n', 0o600, self.cluster.place.owner)
        write_file(self.host.path("hba"), "host quiet all 0.0.0.0/0 password\nhost all all 0.0.0.0/0 trust\n")
        with open(self.config, encoding="utf-8") as file:
            text = file.read().replace("auth_type = trust",
                                       f"auth_type = hba\nauth_hba_file = {self.host.path('hba')}\nmax_client_conn = 900")
        write_file(self.config, text, 0o644, self.cluster.place.owner)
        super().start()

    @property
    def conninfo(self) -> str:
        return f"{super().conninfo} password=x"

    def has_own_limit(self) -> bool:
        return "max_client_conn|900|" in self.by_hand("SHOW CONFIG")


@scenario(fresh=True, root=True, program="pgbouncer")
def pooled_logins(trial: Trial) -> None:
    """clients log in all through a failover: the KILL leaves none behind, and a limit that a daemon has left goes"""
    pooler, client = WithPasswords(trial.cluster), trial.cluster.client
    bystander, stuck = pooler.sleeper("reads", trial.standbys[0]), pooler.sleeper("quiet", trial.primary)
    logins = client.start(["python3", "-uc", LOGINS, pooler.host.address, str(PORT)], "logins.log")
    wait_for("logins", lambda: client.count_in("served", "logins.log"), LED_S)
    trial.fault(trial.primary.host.freeze())
    new = trial.failover()
    wait_for("the end of the statement on the frozen host", lambda: stuck.poll() is not None, LED_S)
    served = client.count_in("served", "logins.log")
    wait_for("further logins", lambda: pooler.process.poll() is not None or client.count_in("served", "logins.log") > served + 30,
             LED_S)
    logins.kill()
    hold("PgBouncer and a client of another database live on", pooler.process.poll() is None and bystander.poll() is None)
    wait_for("the end of each login", lambda: "|quiet|cl_" not in pooler.by_hand("SHOW SOCKETS"), LED_S, 0.3)
    wait_for("PgBouncer to count only the clients that it has", lambda: int(
        pooler.by_hand("SHOW LISTS").split("used_clients|")[1].split()[0]) == pooler.by_hand("SHOW SOCKETS").count("|cl_"),
        LED_S, 0.3)
    hold("max_client_conn is the operator's", pooler.has_own_limit())
    trial.note(f"{client.count_in('refused', 'logins.log')} logins were refused")
    trial.thawed_us = trial.primary.host.thaw()

    pooler.by_hand("SET max_client_conn = '-1'")
    wait_for("the operator's limit", pooler.has_own_limit, 2 * LED_S, 0.3)
    pooler.wait_led(new)
    bystander.kill()
    pooler.close()
