"""The cases with a whole cluster and a writer behind its proxy."""

import contextlib
import os
import re
import signal

from checks import expect, hold
from project import (ADOPTING_IMAGE, EARLIER_IMAGE, OWN_IMAGE, PASSWORD, SETTLE_S, Project, Skipped, Writer, data_mount, docker,
                     example, printed)
from shell import read_file, run, wait_for

USERS_DATA = "CREATE EXTENSION pg_trgm; CREATE TABLE kept AS SELECT 'Ärger' AS word"
USERS_FACTS = ("SELECT word ILIKE 'är%', similarity(word, word), current_setting('work_mem'), current_setting('is_superuser') "
               "FROM kept")
OWN_NODES = ("pg-0", "pg-1", "pg-2")
# The proxy learns of a failover only from a data node of this release.
PAST_THE_PROXY = "host=pg-0,pg-1 target_session_attrs=read-write connect_timeout=2 keepalives_idle=2 tcp_user_timeout=3000"
EARLIER_WITNESS = {"RAFTMGR_SECRET": "${RAFTMGR_SECRET}", "RAFTMGR_WITNESS_SECRET": ""}


def kill(project, writer):
    """Kills the primary, and starts it again when another one serves. No client that connects meanwhile may hang."""
    primary = project.settled()
    project.compose("kill", primary)
    with writer.crowd():
        writer.goes_on()
    project.compose("start", primary)


def stop(project, writer):
    """Stops the primary, which must switch over and end with status 0."""
    def switchovers():
        return project.log(project.witness).count("command=switchover")
    primary = project.settled()
    before = switchovers()
    project.compose("stop", primary)
    hold("the container has ended by itself", project.state(primary, "ExitCode") == "0")
    writer.goes_on()
    hold("the witness has seen a switchover", switchovers() > before)
    project.compose("start", primary)


def pause(project, writer):
    """Freezes the primary, so that only the proxy can end the writer's session."""
    primary = project.settled()
    # With cgroup v1, runc gives up on a container that keeps forking, and leaves it running.
    wait_for("the engine to freeze it", lambda: project.compose("pause", primary) is not None, SETTLE_S, 1)
    writer.goes_on()
    project.compose("unpause", primary)


def disconnect(project, writer):
    """Takes the primary out of the network."""
    primary = project.settled()
    network = docker("inspect", "-f", "{{.HostConfig.NetworkMode}}", project.container(primary)).strip()
    docker("network", "disconnect", network, project.container(primary))
    with writer.crowd():
        writer.goes_on()
    docker("network", "connect", "--alias", primary, network, project.container(primary))


def down_and_up(project, writer):
    """Removes all containers while the writer runs."""
    project.compose("stop")
    writer.remove()
    project.compose("down")
    project.compose("up", "-d", "--wait")
    writer.start()


def restart_engine(project, _writer):
    """Ends dockerd, which stops the containers, and starts them again with their restart policy."""
    before = project.state("db", "StartedAt")
    os.kill(int(read_file("/run/docker.pid")), signal.SIGTERM)
    wait_for("the engine", lambda: project.state("db", "StartedAt") != before, SETTLE_S, 1)


def disturb(project, writer, faults=(kill, stop, pause, disconnect, down_and_up, restart_engine)):
    """Runs the faults. An engine that is not the test's own is not restarted."""
    for fault in faults:
        if fault is restart_engine and "OWN_ENGINE" not in os.environ:
            print("    restart engine: skipped, it is this machine's")
            continue
        with writer.through(fault.__name__.replace("_", " ")):
            fault(project, writer)


def update(project, writer, nodes=("db1", "db2", "db3")):
    """Follows the manual after the project's file was changed."""
    script = printed("Recreate them one by one")
    for number, node in enumerate(nodes):
        script = script.replace(f"db{number + 1}", node)
    before = [project.state(node, "StartedAt") for node in nodes]
    with writer.through("update"):
        project.shell(script)
    hold("no node warns about its settings", not any("the file differs" in project.log(node) for node in nodes))
    hold("each node is new", not set(before) & {project.state(node, "StartedAt") for node in nodes})


@contextlib.contextmanager
def official():
    """A project with the manual's file of the official image, and some data."""
    with Project(printed("Suppose that this is your")) as project:
        project.compose("up", "-d")
        project.soon(USERS_DATA)
        project.write_secrets()
        yield project


def adopt(project):
    """Changes the file, while the official image still runs."""
    project.edit(example("compose-postgres.yaml"))
    project.shell(printed("Start the cluster").replace("rmctl status", "rmctl status || true"))
    expect(project.sql_from_host(USERS_FACTS), "t|1|16MB|on")
    hold("the first node is the primary", project.settled() == "db1")


def go_back(project, writer):
    """Follows the manual back to the official image."""
    if project.settled() != "db1":
        project.shell(printed("Make `db1` the primary"))
    writer.remove()
    project.shell(printed("Then detach its data"))
    project.edit(printed("Suppose that this is your"))
    project.compose("up", "-d")
    expect(project.soon(USERS_FACTS), "t|1|16MB|on")
    writer.check()
    project.sql("INSERT INTO written VALUES (gen_random_uuid())")
    hold("no slot holds WAL back", project.sql("SELECT count(*) FROM pg_replication_slots") == "0")


def adoption():
    """The manual's path: a service of the official image becomes a cluster, survives each fault, and goes back."""
    with official() as project:
        adopt(project)
        expect(project.on("db1", "rmctl", "status"), "Fence module: active on db1, db2", "failure_timeout: 5.0 s")
        project.on("db", "psql", f"host=db {project.dsn}", "-c", "SELECT no_such_column", check=False)
        project.wait_log("db1", 'column "no_such_column" does not exist', "daemon.")
        writer = Writer(project, ADOPTING_IMAGE)
        with writer.through("the manual's failover"):
            expect(project.shell(printed("Try a failover").replace("rmctl status", "rmctl status || true")), "writes on db2")
        disturb(project, writer)
        project.edit(**{node: {"environment": {"TZ": "UTC"}} for node in ("db1", "db2", "db3", "db")})
        update(project, writer)
        project.write("new-password", "another-long-random-password\n")
        expect(project.shell(printed("Write the new password")), "a container with a new volume cannot join")
        go_back(project, writer)


def stale_volume():
    """After a switchover, detach refuses the old primary. After the way back, the old cluster never replaces the data."""
    with official() as project:
        adopt(project)
        writer = Writer(project, ADOPTING_IMAGE)
        expect(project.compose("run", "--rm", "db1", "detach", check=False), "still running")
        project.compose("stop", "db1")
        writer.goes_on()
        expect(project.compose("run", "--rm", "db1", "detach", check=False), "db2 is the primary")
        project.compose("start", "db1")
        go_back(project, writer)
        project.sql("CREATE TABLE later ()")
        project.edit(example("compose-postgres.yaml"))
        project.compose("up", "-d")
        project.wait_log("db1", "founding no cluster: db2")
        project.compose("down")
        docker("volume", "rm", *(f"{project.name}_{name}" for name in ("db1-state", "db2-data", "db2-state", "db3-state")))
        adopt(project)
        project.sql("TABLE later", "db2")
        writer.check("db2")


def lost_volumes():
    """The first node loses both volumes, and then only its state. It joins, and founds nothing."""
    with official() as project:
        adopt(project)
        project.compose("up", "-d", "--no-deps", "--force-recreate", "--renew-anon-volumes", "db")  # it has inherited the volume
        writer = Writer(project, ADOPTING_IMAGE)
        for volumes in (("data", "db1-state"), ("db1-state",)):
            with writer.through(f"loss of {' and '.join(volumes)}"):
                docker("rm", "-f", project.container("db1"))
                docker("volume", "rm", *(f"{project.name}_{name}" for name in volumes))
                project.compose("up", "-d", "--no-deps", "--wait", "db1")
            writer.check("db1")


def three_hosts():
    """Three projects with networks of their own reach each other only by their published ports."""
    if "OWN_ENGINE" not in os.environ:
        raise Skipped("the hosts' addresses need the test's own engine")
    prefix = os.environ["OWN_ENGINE"].rpartition(".")[0] + "."
    with contextlib.ExitStack() as stack:
        hosts = [stack.enter_context(official())]
        hosts += [stack.enter_context(Project("services: {}")) for _ in range(2)]
        secrets = read_file(os.path.join(hosts[0].directory, ".env")).splitlines(keepends=True)
        for number, host in enumerate(hosts, 1):
            run(["ip", "address", "replace", f"{prefix}1{number}/32", "dev", "lo"])
            if number > 1:
                host.write(".env", "".join(line for line in secrets if number == 2 or "WITNESS" in line))
            host.edit(example("compose-host.yaml").replace("10.0.0.", prefix))
            host.shell(printed("with its own name and address").replace("db1", f"db{number}")
                       .replace("10.0.0.11", f"{prefix}1{number}").replace("=data", "=witness" if number == 3 else "=data"))
        hosts[2].witness = "node"
        hosts[2].settled()
        hosts[2].soon("TABLE kept")
        writer = Writer(hosts[2], ADOPTING_IMAGE)
        with writer.through("loss of the primary's host"):
            hosts[0].compose("kill")
            writer.goes_on()
            hosts[0].compose("start")


def take_password(project):
    """Gives the project's client the password that the manual's commands have made."""
    password = re.search(r"POSTGRESQL_PASSWORD=(.*)", read_file(os.path.join(project.directory, ".env"))).group(1)
    project.dsn = f"user=customuser password={password} dbname=customdatabase"


def own_project(**services):
    """A project with the example of the image that has its own PostgreSQL."""
    project = Project(example("compose.yaml"), **services)
    project.shell(printed("Write its secrets there").partition("docker")[0])
    take_password(project)
    project.witness = "pg-2"
    return project


def start_example(project):
    """Follows the manual, after the image is built."""
    project.shell(printed("Write its secrets there").replace("rmctl status", "rmctl status || true"))
    take_password(project)
    project.settled()
    return Writer(project, OWN_IMAGE)


def own_example():
    """The example of the image with its own PostgreSQL survives each fault."""
    with own_project() as project:
        writer = start_example(project)
        disturb(project, writer)
        project.edit(**{node: {"environment": {"TZ": "UTC"}} for node in (*OWN_NODES, "db")})
        update(project, writer, OWN_NODES)


def short():
    """The same with a kill, a stop, and down and up. It needs no base image."""
    with own_project() as project:
        disturb(project, start_example(project), (kill, stop, down_and_up))


def mixed():
    """Nodes of 0.8.0 found a cluster with new ones, in both directions, and are updated."""
    for earlier in (("pg-0",), ("pg-1", "pg-2")):
        # The image of 0.8.0 lacks the example's locale, and its witness needs the cluster's secret.
        # Its server has no TLS, so a new node must consent to clone it.
        variables = {"POSTGRESQL_INITDB_ARGS": "", "PGCHANNELBINDING": "prefer", **EARLIER_WITNESS}
        services = {node: {"environment": variables} for node in OWN_NODES}
        with own_project(**{node: {**keys, "image": EARLIER_IMAGE if node in earlier else OWN_IMAGE}
                            for node, keys in services.items()}) as project:
            project.compose("up", "-d")
            project.settled()
            writer = Writer(project, OWN_IMAGE, PAST_THE_PROXY)
            disturb(project, writer, (kill, stop))
            project.edit(**{node: {"environment": {"TZ": "UTC"}} for node in OWN_NODES})
            update(project, writer, OWN_NODES)
            expect(project.sql("SELECT datctype FROM pg_database WHERE datname = current_database()"), "C")


def from_nothing():
    """Without data, the image on top of the user's own runs the init scripts once, also as another user."""
    script = 'psql -U "$POSTGRES_USER" -c "CREATE TABLE kept AS SELECT \'$PORT\' AS port"\n'
    node = {"user": "4711:4711", "environment": {"PORT": "not ours", "PGDATA": f"{data_mount()}/own", "PGPASSWORD": PASSWORD},
            "volumes": ["./init:/docker-entrypoint-initdb.d"]}
    with Project(example("compose-postgres.yaml"), db1=node, db2=node, db3={"user": "4711"}, db={"user": "4711"}) as project:
        project.write("init/table.sh", script)
        project.write_secrets()
        project.compose("up", "-d", "--wait")
        expect(project.sql("TABLE kept"), "not ours")
        disturb(project, Writer(project, ADOPTING_IMAGE), (kill, stop))
