"""A relative unix_socket_directories, as in Patroni's sample configuration, serves each command that logs in as a superuser."""

from checks import expect, hold
from cluster import pg_bindir
from helpers.hosts import Machine
from restoring import BARE, RESTORE_S, check_marks, commit, mark, new_cluster, restore
from shell import run
from trial import scenario


@scenario(durability=(), root=True, bare="it follows a first user")
def init_at_relative_socket(stage, _note):
    """rmctl init finds a server whose superuser may log in only at a socket in or above the data directory"""
    machine = Machine(stage.new_cluster(data=1, witnesses=0).nodes[0])
    host, bindir = machine.host, pg_bindir()
    for port, name, sockets in ((5500, "within", "."), (5501, "above", "..")):
        host.run([f"{bindir}/initdb", "--no-sync", "--wal-segsize=1", "--auth-local=trust", "--auth-host=reject", "-D", name])
        start = [f"{bindir}/pg_ctl", "start", "-D", name, "-l", f"{name}.log", "-o", f"-p {port} -k {sockets} -B 1024"]
        run(host.wrap([*machine.as_owner, "env", "-C", host.directory, *start], as_root=True), env=host.environment())
        expect(machine.init(name, "--pgdata", host.path(name)), "this host is ready")


@scenario(durability=(), bare=BARE)
def restore_at_relative_socket(stage, _note):
    """the role gets a new password at such a socket, and gets it again after a restore to an earlier time"""
    cluster = new_cluster(stage)
    for node in reversed(cluster.data_nodes):
        node.write_local_conf(f"unix_socket_directories = '.,{node.host.path('sockets')}'\n")
        node.rmctl("restart", timeout_s=RESTORE_S)
        primary = cluster.wait_settled()
    backup, target = cluster.back_up(), mark(cluster, "a")
    mark(cluster, "b")
    primary.rmctl("role", "password", timeout_s=RESTORE_S)
    cluster.wait_archived()
    said = restore(primary, "--to", target, "--backup", backup)
    hold("the restore finds a superuser", "No superuser" not in said)
    commit(cluster, primary)
    mark(cluster, "c")
    check_marks(cluster, "a c")
