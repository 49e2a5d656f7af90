"""The faults that the image of 0.8.0 had under Docker. With --earlier, each of these cases fails."""

import gzip
import json
import lzma
import os

from checks import expect, hold
from clusters import own_project
from project import EARLIER_IMAGE, EARLIER_TREE, OWN_IMAGE, PASSWORD, SETTLE_S, Project, docker, example, options
from shell import stays, wait_for

VOLUME = "data:/bitnami/postgresql"
INIT = "./init:/docker-entrypoint-initdb.d"
DUMP = ("--\n-- PostgreSQL database dump\n--\nCREATE TABLE loaded (id int);\nGRANT ALL ON loaded TO app;\n"
        "COPY public.loaded (id) FROM stdin;\n" + "".join(f"{number}\n" for number in range(100000)) +
        "\\.\n--\n-- PostgreSQL database dump complete\n--\n").encode()
VARIABLES = {"REPMGR_PRIMARY_HOST": "db", "REPMGR_PARTNER_NODES": "db", "REPMGR_NODE_ID": "1", "REPMGR_PASSWORD": "for-the-nodes",
             "POSTGRESQL_USERNAME": "app", "POSTGRESQL_PASSWORD": PASSWORD, "POSTGRESQL_DATABASE": "app"}


def tested_image():
    """Returns the image of the tested release."""
    return EARLIER_IMAGE if options.earlier else OWN_IMAGE


def node_file(volumes=(VOLUME,), variables=None, **keys):
    """Returns a Compose file with a cluster of one node."""
    node = {"image": tested_image(), "hostname": "db", "volumes": list(volumes),
            "environment": {**VARIABLES, **(variables or {})}, **keys}
    return json.dumps({"services": {"db": node}, "volumes": {"data": None, "more": None}})


def start(project):
    """Starts a new container of the node, and waits until it serves."""
    project.compose("up", "-d", "--force-recreate")
    project.wait_log("db", "daemon.start")
    wait_for("the registration", lambda: project.on("db", "ls", "/bitnami/postgresql/registered"), SETTLE_S, 0.5)
    project.soon("SELECT 1")


def tested_example():
    """A project with the example of the tested release."""
    project = own_project()
    if options.earlier:
        project.edit(example("compose.yaml", EARLIER_TREE).replace(OWN_IMAGE, EARLIER_IMAGE))
        project.dsn = "user=customuser password=custompassword dbname=customdatabase"
    return project


def d1_misplaced_volume():
    """A first start refuses a volume that would not hold the data. An installation that exists gets a warning."""
    for path in ("/var/lib/postgresql/data", "/var/lib/postgresql", "/bitnami"):
        with Project(node_file([f"data:{path}"])) as project:
            project.refuses("db", f"The volume at {path} would not hold it")
    with Project(node_file(["data:/var/lib/postgresql/data"], image=EARLIER_IMAGE)) as project:
        start(project)
        project.sql("CREATE TABLE kept ()")
        project.edit(node_file(["data:/var/lib/postgresql/data"]))
        start(project)
        project.sql("TABLE kept")
        project.wait_log("db", "WARNING: /bitnami/postgresql is in an anonymous volume")
    with Project(node_file([VOLUME, "more:/var/lib/postgresql"])) as project:
        start(project)
        hold("a volume for the home directory is harmless", "anonymous" not in project.log("db"))


def d2_truncated_dump():
    """No part of a dump counts as loaded, and the next start with the whole one succeeds."""
    half = DUMP[:DUMP.index(b"\n50000\n") + 1]
    with Project(node_file([VOLUME, INIT])) as project:
        for name, content in (("sql.gz", gzip.compress(DUMP)[:100000]), ("sql.xz", lzma.compress(DUMP)[:-20]), ("sql", half),
                              ("sql.gz", gzip.compress(half)), ("sql.gz", b"")):
            path = project.write(f"init/dump.{name}", content)
            project.refuses("db", f"dump.{name} is", "truncated")
            os.remove(path)
        project.write("init/dump.sql.gz", gzip.compress(DUMP), 0o600)
        project.refuses("db", "dump.sql.gz must be a file that user 1001 can read")
        project.write("init/dump.sql.gz", gzip.compress(DUMP))
        os.chmod(os.path.join(project.directory, "init"), 0o700)
        project.refuses("db", "must be a directory that user 1001 can read")
        project.write("init/edited.sql", "-- PostgreSQL database dump\nSELECT 1; -- its end was removed by hand\n")
        start(project)
        hold("all rows are loaded", project.sql("SELECT count(*) FROM loaded") == "100000")


def d3_unreadable_file():
    """A file of a variable that cannot be read ends the first start, and only that one."""
    for name in ("POSTGRESQL_PASSWORD", "POSTGRESQL_DATABASE"):
        with Project(node_file([VOLUME, "./value:/value"], {name: "", f"{name}_FILE": "/value"})) as project:
            path = project.write("value", VARIABLES[name], 0o600)
            project.refuses("db", f"cannot read {name}_FILE")
            os.chmod(path, 0o644)
            start(project)
            os.chmod(path, 0o600)
            start(project)


def d4_route_from_host():
    """The example has a port on the host, which serves while the node that is listed first is rebuilt."""
    with tested_example() as project:
        hold("the example publishes a port", "ports:" in project.compose("config"))
        project.compose("up", "-d", "--wait")
        project.settled()
        docker("rm", "-f", project.container("pg-0"))
        docker("volume", "rm", f"{project.name}_pg_0_data")
        wait_for("a new primary", lambda: project.sql_from_host("SELECT NOT pg_is_in_recovery()") == "t", SETTLE_S, 1)
        project.compose("up", "-d", "--no-deps", "pg-0")
        stays("the route", lambda: project.sql_from_host("SELECT NOT pg_is_in_recovery()") == "t", 10, 0.2)


def d5_arguments():
    """Other commands run, arguments of postgres count, and Bitnami's command is ignored."""
    with Project(node_file(command=["postgres", "-c", "work_mem=77MB", "--application-name=it's \\", "-p", "1"])) as project:
        start(project)
        expect(project.sql("SHOW work_mem"), "77MB")
        project.wait_log("db", "the argument port=1 is ignored")
        for command, said in ((("psql", "--version"), "psql (PostgreSQL)"), (("postgres", "-V"), "postgres (PostgreSQL)"),
                              (("pqsl",), "not found")):
            expect(project.compose("run", "--rm", "db", *command, check=False, timeout_s=30), said)
        for command in ("/opt/bitnami/scripts/postgresql-repmgr/run.sh", "leftover"):
            project.edit(node_file(command=command))
            start(project)
            project.wait_log("db", f"the command '{command}' is ignored")
        expect(project.sql("SHOW work_mem"), "4MB")


def d6_locale():
    """A dump of the official image can be restored, and the default stays C."""
    with Project(node_file()) as project:
        start(project)
        project.sql("CREATE DATABASE restored TEMPLATE template0 LOCALE 'en_US.utf8'")
        hold("the default is unchanged", project.sql("SELECT 'Ä' ILIKE 'ä'") == "f")
        project.dsn += " dbname=restored"
        hold("the locale knows the letter", project.sql("SELECT 'Ä' ILIKE 'ä'") == "t")


def d7_variables_and_scripts():
    """The log names what is ignored. Scripts keep their user, and may log in as the application."""
    with Project(node_file([VOLUME, INIT], {"POSTGRES_PASSWORD": "other", "POSTGRESQL_FSYNC": "off", "PGDATA": "/x"})) as project:
        project.write("init/1.sql.xz", lzma.compress(b"CREATE TABLE packed AS SELECT current_user; GRANT ALL ON packed TO app"))
        project.write("init/2.sh", "psql --username app -c 'CREATE TABLE own ()'")
        project.write("init/3.dump", "")
        start(project)
        expect(project.sql("TABLE own; TABLE packed"), "postgres")
        project.wait_log("db", "3.dump is ignored",
                         *(f"{name} is ignored" for name in ("POSTGRES_PASSWORD", "POSTGRESQL_FSYNC", "PGDATA")))
        hold("a variable that counts is not named", "POSTGRESQL_PASSWORD is ignored" not in project.log("db"))


def d8_health():
    """The proxy is healthy with a primary, and becomes unhealthy without one."""
    with tested_example() as project:
        hold("the example has a proxy", "db" in project.compose("config", "--services").split())
        project.compose("up", "-d", "--wait")
        project.sql("CREATE TABLE at_once ()")
        project.settled()
        project.compose("kill", "pg-1", "pg-2")
        wait_for("the proxy's failure", lambda: project.on("db", "sh", "-c", "! /usr/local/lib/raftmgr/health.sh"), SETTLE_S, 1)
        project.compose("start", "pg-1", "pg-2")
        wait_for("the proxy's health", lambda: project.on("db", "/usr/local/lib/raftmgr/health.sh"), SETTLE_S, 1)


def d9_retry():
    """Each start after a failed or killed one runs the scripts again."""
    with Project(node_file([VOLUME, INIT])) as project:
        project.write("init/1.sql", "CREATE TABLE once ()")
        project.write("init/2.sh", "echo the script runs; exit 1")
        project.compose("up", "-d")
        for count in range(1, 9):
            wait_for("the end of the start", lambda: project.state("db") == "exited", SETTLE_S / 3, 0.5)
            hold("the script has run again", project.log("db").count("the script runs") == count)
            docker("run", "--rm", "-v", f"{project.name}_{VOLUME}", "--entrypoint=touch", OWN_IMAGE, "/bitnami/postgresql/founds")
            if count == 8:
                project.write("init/2.sh", "echo the script hangs; sleep 1h")
            project.compose("start")
        project.wait_log("db", "the script hangs")
        project.compose("kill")
        project.write("init/2.sh", "")
        start(project)


def d10_mount_at_data():
    """The data directory may be a mount point, if the state has a volume too."""
    with Project(node_file([VOLUME, "more:/bitnami/postgresql/data"])) as project:
        project.compose("run", "--rm", "-u0", "--entrypoint=chown", "db", "1001", "/bitnami/postgresql/data")
        start(project)
    with Project(node_file(["more:/bitnami/postgresql/data"])) as project:
        project.refuses("db", "mount that volume at /bitnami/postgresql")


def d10_permissions():
    """Another user, and a directory that Docker has created, get advice."""
    for text in (node_file(user="4711"), node_file(["./created:/bitnami/postgresql"])):
        with Project(text) as project:
            project.refuses("db", "cannot write to /bitnami/postgresql", "chown -R 1001:1001")


def d10_foreign_data():
    """Data without a postgresql.conf is refused at once, and stays."""
    with Project(node_file(variables={"REPMGR_PARTNER_NODES": "db,absent"})) as project:
        def on_volume(script):
            return project.compose("run", "--rm", "--entrypoint=sh", "db", "-c", f"cd /bitnami/postgresql; {script}")
        on_volume("/usr/lib/postgresql/17/bin/initdb -N data && rm data/postgresql.conf")
        project.refuses("db", "without a postgresql.conf")
        expect(on_volume("ls data"), "PG_VERSION")


def d10_log():
    """The container's log has PostgreSQL's errors, with and without the collector, and once."""
    with Project(node_file()) as project:
        for collector in ("on", "off"):
            start(project)
            expect(project.sql("SHOW logging_collector"), collector)
            hold("a new container does not repeat the last one's log", "no_such" not in project.log("db"))
            project.on("db", "psql", "-c", "SELECT no_such_column", "-c", "ALTER SYSTEM SET logging_collector = off")
            project.wait_log("db", 'column "no_such_column" does not exist')


def d10_example():
    """The example has room for parallel queries, and the timeouts for virtual machines."""
    with tested_example() as project:
        project.compose("up", "-d")
        project.settled()
        expect(project.on("pg-0", "rmctl", "status", check=False), "failure_timeout: 5.0 s")
        expect(project.on("pg-0", "df", "-h", "/dev/shm"), "256M")


def d10_early_status():
    """While the node waits, rmctl points to its log."""
    with Project(node_file(variables={"REPMGR_PARTNER_NODES": "db,absent"})) as project:
        project.compose("up", "-d")
        project.wait_log("db", "founding no cluster")
        expect(project.compose("exec", "db", "rmctl", "status", check=False), "its log says what it waits for")
