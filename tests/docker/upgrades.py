"""Projects with the files and the images of 0.9.0, whose proxy is HAProxy, get the new images while a client writes."""

import json
import re
import secrets
from collections.abc import Sequence

from checks import expect, hold
from clusters import OWN_NODES, disturb, kill, take_password, update
from project import (ADOPTING_IMAGE, PREVIOUS_ADOPTING_IMAGE, PREVIOUS_IMAGE, PREVIOUS_TREE, SETTLE_S, Project, Writer,
                     docker, example, printed)
from shell import wait_for

NODES = ("db1", "db2", "db3")
ARCHIVE = "/bitnami/postgresql/archive"
METRICS = r"exec 3<>/dev/tcp/127.0.0.1/8008; printf 'GET /metrics HTTP/1.0\r\n\r\n' >&3; head -n 1 <&3"


def start_previous(project: Project, nodes: Sequence[str], image: str) -> Writer:
    """Starts the project with an image of 0.9.0. The next start of each service then has the file's own image."""
    project.edit(**dict.fromkeys((*nodes, "db"), {"image": image}))
    project.compose("up", "-d", "--wait")
    project.settled()
    expect(project.on("db", "cat", "/proc/1/comm"), "haproxy")
    project.edit()
    return Writer(project, image)


def check_proxy(project: Project) -> None:
    """The service "db" runs raftmgr-proxy, which the cluster knows."""
    expect(project.on("db", "cat", "/proc/1/comm"), "raftmgr-proxy")
    expect(project.on(project.settled(), "rmctl", "status", "--json", check=False), project.on("db", "uname", "-n"))


def lose_volumes(project: Project, writer: Writer, node: str, *volumes: str) -> None:
    """A node returns with empty volumes, and must join with the secrets of the project's files."""
    with writer.through(f"loss of {' and '.join(volumes)}"):
        docker("rm", "-f", project.container(node))
        docker("volume", "rm", *(f"{project.name}_{name}" for name in volumes))
        project.compose("up", "-d", "--no-deps", "--wait", node)
    writer.check(node)


def unchanged_file() -> None:
    """The example and the update loop of 0.9.0 work unchanged with the new image on top of the official one."""
    with Project(example("compose-postgres.yaml", PREVIOUS_TREE)) as project:
        project.dsn += " password=secret"
        writer = start_previous(project, NODES, PREVIOUS_ADOPTING_IMAGE)
        with writer.through("update"):
            project.shell(printed("Recreate them one by one", PREVIOUS_TREE))
        for service in (*NODES, "db"):
            hold(f"{service} has the new image",
                 docker("inspect", "-f", "{{.Config.Image}}", project.container(service)).strip() == ADOPTING_IMAGE)
        check_proxy(project)
        expect(project.log("db1"), "published")
        disturb(project, writer, (kill,))
        lose_volumes(project, writer, "db2", "db2-data", "db2-state")


def as_superuser(project: Project, node: str, password: str, statement: str) -> str:
    """Returns the result of a statement on this node."""
    return project.on(node, "psql", "-XAtq", f"host={node} user=postgres password={password}", "-c", statement)


def live_in(project: Project, writer: Writer) -> None:
    """The cluster of 0.9.0 archives its WAL, and has had a switchover."""
    with writer.through("archiving and a switchover with 0.9.0"):
        for name, value in (("archive_command", f"mkdir -p {ARCHIVE} && cp %p {ARCHIVE}/%f"), ("archive_mode", "on")):
            project.on("pg-0", "rmctl", "config", "set", "--postgresql", name, value)
        project.on("pg-0", "rmctl", "restart", "--all")
    hold("the restart has moved the primary", project.settled() == "pg-1")


def replace_secrets(project: Project, writer: Writer) -> dict[str, str]:
    """Takes the trust from the witness, and replaces each published value. Returns the variables of the present example."""
    variables = {name: secrets.token_hex(32) for name in ("REPMGR_PASSWORD", "RAFTMGR_WITNESS_SECRET", "POSTGRESQL_PASSWORD",
                                                          "POSTGRESQL_POSTGRES_PASSWORD")}
    with writer.through("new secrets"):
        expect(project.on("pg-0", "rmctl", "status", "--verbose"), "Keys: active")
        project.on("pg-0", "rmctl", "member", "set", "pg-2", "untrusted", "yes")
        variables["RAFTMGR_SECRET"] = project.on("pg-0", "cat", "/etc/raftmgr/secret")
        project.write("new-password", variables["REPMGR_PASSWORD"])
        project.shell(printed("Write the new password").replace("db1", "pg-0"))
    writer.remove()
    as_superuser(project, "db", "adminpassword", f"ALTER ROLE customuser PASSWORD '{variables['POSTGRESQL_PASSWORD']}';"
                 f"ALTER ROLE postgres PASSWORD '{variables['POSTGRESQL_POSTGRES_PASSWORD']}'")
    project.write(".env", "".join(f"{name}={value}\n" for name, value in variables.items()))
    take_password(project)
    writer.dsn = f"host=db {project.dsn}"
    writer.start()
    return variables


def check_defaults(project: Project, password: str) -> None:
    """The cluster is as safe as a new one, and still archives."""
    primary = project.settled()
    standby = "pg-1" if primary == "pg-0" else "pg-0"
    status = json.loads(project.on(primary, "rmctl", "status", "--json"))
    names = {problem["name"] for problem in status["named_problems"]} - {"statistics_reset"}  # each promotion leaves that note
    hold(f"status names no further step, but it has {names}", not names)
    hold("the format is 8", status["format"]["agreed"] == 8)
    hold("the witness is untrusted", status["members"][2]["untrusted"])
    expect(project.on(primary, "rmctl", "status"), "Fence module: active on pg-0, pg-1")
    hold("the standby demands the proof",
         re.search("channel_binding='?require", as_superuser(project, standby, password, "SHOW primary_conninfo")))
    hold("the nodes' logins are encrypted", as_superuser(
        project, primary, password, "SELECT bool_and(ssl) FROM pg_stat_activity JOIN pg_stat_ssl USING (pid) "
        "WHERE usename = 'repmgr' AND client_addr IS NOT NULL") == "t")
    hold("the witness has neither a password nor the secret",
         not re.search("PASSWORD|RAFTMGR_SECRET", docker("inspect", project.container("pg-2"))))
    hold("no node has a published secret", not any("published" in project.log(node) for node in OWN_NODES))
    expect(project.on(primary, "bash", "-c", METRICS), " 401 ")
    segment = as_superuser(project, primary, password, "SELECT pg_walfile_name(pg_switch_wal())")
    wait_for("the archive", lambda: segment in project.on(primary, "ls", ARCHIVE), SETTLE_S, 0.5)


def required_steps() -> None:
    """The changelog's steps lead from the example of 0.9.0 to the present one, with all of its safe defaults."""
    with Project(example("compose.yaml", PREVIOUS_TREE)) as project:
        project.dsn = "user=customuser password=custompassword dbname=customdatabase"
        project.witness = "pg-2"
        writer = start_previous(project, OWN_NODES, PREVIOUS_IMAGE)
        live_in(project, writer)
        update(project, writer, OWN_NODES)
        check_proxy(project)
        expect(project.on("pg-0", "rmctl", "status", "--json"), "witness_trusted")
        expect(project.log("pg-0"), "published")
        variables = replace_secrets(project, writer)
        project.edit(example("compose.yaml"))
        update(project, writer, OWN_NODES)
        check_defaults(project, variables["POSTGRESQL_POSTGRES_PASSWORD"])
        primary = project.settled()
        lose_volumes(project, writer, primary, f"{primary.replace('-', '_')}_data")
        hold("no login of the writer was refused", not re.search("password|pg_hba", writer.earlier + docker("logs", writer.name)))
        print(f"    all {len(writer.rows())} acknowledged rows are there")
