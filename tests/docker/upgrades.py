"""Projects with the files and the images of 0.9.0, whose proxy is HAProxy, get the new images while a client writes."""

import secrets
from collections.abc import Sequence

from checks import expect, hold
from clusters import OWN_NODES, disturb, kill, update
from project import (ADOPTING_IMAGE, PREVIOUS_ADOPTING_IMAGE, PREVIOUS_IMAGE, PREVIOUS_TREE, Project, Writer, docker,
                     example, printed)

NODES = ("db1", "db2", "db3")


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


def required_steps() -> None:
    """The changelog's steps lead from the example of 0.9.0 to the present one, without a published secret of the nodes."""
    with Project(example("compose.yaml", PREVIOUS_TREE)) as project:
        project.dsn = "user=customuser password=custompassword dbname=customdatabase"
        project.witness = "pg-2"
        writer = start_previous(project, OWN_NODES, PREVIOUS_IMAGE)
        update(project, writer, OWN_NODES)
        check_proxy(project)
        expect(project.on("pg-0", "rmctl", "status", "--verbose"), "Keys: active")
        project.on("pg-0", "rmctl", "member", "set", "pg-2", "untrusted", "yes")
        password = secrets.token_hex(32)
        project.write("new-password", password)
        project.shell(printed("Write the new password").replace("db1", "pg-0"))
        variables = {"RAFTMGR_SECRET": project.on("pg-0", "cat", "/etc/raftmgr/secret"),
                     "REPMGR_PASSWORD": password,
                     "RAFTMGR_WITNESS_SECRET": secrets.token_hex(32),
                     "POSTGRESQL_PASSWORD": "custompassword", "POSTGRESQL_POSTGRES_PASSWORD": secrets.token_hex(32)}
        project.write(".env", "".join(f"{name}={value}\n" for name, value in variables.items()))
        project.edit(example("compose.yaml"))
        update(project, writer, OWN_NODES)
        hold("the witness has no password", "PASSWORD" not in docker("inspect", project.container("pg-2")))
        primary = project.settled()
        lose_volumes(project, writer, primary, f"{primary.replace('-', '_')}_data")
