"""Compose files and scripts that have worked with the image of 0.8.0. Each of these cases also passes with --earlier."""

from checks import expect, hold
from clusters import EARLIER_WITNESS, OWN_NODES, own_project
from findings import INIT, VOLUME, node_file, start, tested_image
from project import EARLIER_IMAGE, SETTLE_S, Project, options
from shell import wait_for

SLOW_READER = 'entrypoint.sh 2>&1 | while read -r line; do echo "$$line"; sleep 0.01; done'
FIRST_HEALTH = """check=/usr/local/lib/raftmgr/health.sh
[ -e $check ] || check='rmctl node check --role'
until $check >/dev/null 2>&1; do sleep 0.02; done
psql -XAt "$0" -c 'SELECT 42'"""
FIRST_READY = """until pg_isready -q -h db; do sleep 0.02; done
psql -XAt "$0" -c 'SELECT 42 FROM pg_sleep(5)'"""


def final_newline():
    """A newline at the end of a variable does not count. Kubernetes passes it on from a Secret that was made from a file."""
    variables = {"REPMGR_PASSWORD": "for-the-nodes\n", "POSTGRESQL_PASSWORD": "secret \n", "POSTGRESQL_DATABASE": "app\n\n"}
    with Project(node_file(variables=variables)) as project:
        project.dsn += " password='secret '"
        start(project)


def scripts_edit_files():
    """What an init script writes to the server's configuration lasts, but the scripts' right to log in as anybody does not."""
    with Project(node_file([VOLUME, INIT])) as project:
        project.write("init/1.sh", """psql -c 'CREATE ROLE guest LOGIN'
            sed -i '1i host all guest all trust' "$(psql -XAtc 'SHOW hba_file')"
            echo 'work_mem = 9MB' >>/bitnami/postgresql/data.new/postgresql.conf""")
        start(project)
        expect(project.on("db", "psql", "-XAt", "host=db user=guest dbname=app", "-c", "SHOW work_mem"), "9MB")
        expect(project.compose("exec", "db", "psql", "-U", "app", "-c", "", check=False), "Peer authentication failed")
        hold("nothing remains beside the data", "data.new" not in project.on("db", "ls", "/bitnami/postgresql"))


def wrapped_in_sh():
    """A wrapper may pass the entry point to sh."""
    with Project(node_file(entrypoint=["sh", "-c", "exec sh /usr/local/bin/entrypoint.sh"])) as project:
        start(project)


def founders_files():
    """The nodes share their variables, but only the one that creates the database has the files that they name."""
    names = {f"POSTGRESQL_{name}_FILE": f"/values/{name}" for name in ("USERNAME", "DATABASE", "PASSWORD")}
    node = {"image": tested_image(), "environment": {**names, "POSTGRESQL_INITDB_ARGS": "", **EARLIER_WITNESS}}
    with own_project(**{**dict.fromkeys(OWN_NODES, node), "pg-0": {**node, "volumes": ["./values:/values"]}}) as project:
        for name, value in (("USERNAME", "customuser"), ("DATABASE", "customdatabase"), ("PASSWORD", "from-a-file")):
            project.write(f"values/{name}", value)
        project.dsn += " password=from-a-file"
        project.compose("up", "-d", *OWN_NODES)
        project.wait_log("pg-1", "the node is registered")
        project.settled()
        project.sql("SELECT 1", "pg-0")
        project.compose("rm", "-sf", "pg-0")
        project.compose("run", "--rm", "--entrypoint=find", "pg-0", "/bitnami/postgresql", "-mindepth", "1", "-delete")
        project.edit(**dict.fromkeys(OWN_NODES, node))
        project.compose("up", "-d", "pg-0")
        project.wait_log("pg-0", "the node is registered")


def healthy_admits():
    """The application can log in as soon as the founder is healthy."""
    with Project(node_file()) as project:
        project.compose("up", "-d")
        expect(project.on("db", "bash", "-c", FIRST_HEALTH, f"host=db {project.dsn}"), "42")


def slow_log_reader():
    """A busy log of PostgreSQL does not displace the lines of raftmgrd."""
    with Project(node_file(entrypoint=["bash", "-c", SLOW_READER], stop_signal="KILL")) as project:
        start(project)
        project.on("db", "psql", "-c", "DO $$BEGIN FOR i IN 1..5000 LOOP RAISE LOG '%', repeat('x', 1000); END LOOP; END$$")
        project.on("db", "sh", "-c", "for i in 1 2 3 4 5; do sleep 0.3; rmctl pause; rmctl unpause; done")
        wait_for("each request in the log", lambda: project.log("db").count('unpause\\"') == 5, SETTLE_S / 6, 1)


def ready_admits():
    """The application can log in as soon as pg_isready says so, and keeps its session."""
    with Project(node_file()) as project:
        project.compose("up", "-d")
        expect(project.on("db", "bash", "-c", FIRST_READY, f"host=db {project.dsn}"), "42")


def beside_backup():
    """A first start goes on beside a base backup, in memory beside a volume for the home, and with an unusable argument."""
    with Project(node_file([VOLUME, "./backups:/var/lib/postgresql/backups"])) as project:
        project.write("backups/backup_label", "")
        project.write("backups/global/pg_control", "")
        start(project)
    in_memory = node_file(["more:/var/lib/postgresql"], tmpfs=["/bitnami/postgresql:uid=1001"], command="postgres -d 1")
    with Project(in_memory) as project:
        start(project)


def earlier_volume():
    """With a volume of 0.8.0, the arguments stay without effect, and PostgreSQL's log stays out of the container's."""
    with Project(node_file(image=EARLIER_IMAGE, command=["postgres", "-c", "work_mem=77MB"])) as project:
        start(project)
        project.edit(db={"image": tested_image()})
        start(project)
        expect(project.sql("SHOW work_mem"), "4MB")
        project.on("db", "sh", "-c", "psql -c 'SELECT no_such_column'; sleep 1")
        hold("the log has no statement", "no_such_column" not in project.log("db"))
        if not options.earlier:
            project.on("db", "touch", "/bitnami/postgresql/applies-arguments", "/bitnami/postgresql/copies-log")
            start(project)
            expect(project.sql("SHOW work_mem"), "77MB")
            project.wait_log("db", "database system is ready")


CASES = [final_newline, scripts_edit_files, wrapped_in_sh, founders_files, healthy_admits, slow_log_reader, ready_admits,
         beside_backup, earlier_volume]
