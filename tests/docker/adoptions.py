"""The first node of the image on top of the user's own: what it keeps, what it refuses, and where it may be killed."""

import gzip
import itertools
import json
import re

from checks import expect, hold
from clusters import USERS_FACTS, official
from project import ADOPTING_IMAGE, PASSWORD, SETTLE_S, Project, data_mount, docker, example, options, printed
from shell import wait_for

STATE = "state:/var/lib/raftmgr"
# It stands in front of the programs with which the adoption changes something, and hangs after the call with a given number.
COUNTER = """#!/bin/bash
PATH=${PATH//\\/counter:/} "${0##*/}" "$@" || exit
echo >>/tmp/calls
[ "$(wc -l </tmp/calls)" != "$HANG_AFTER" ] || { echo "hanging after ${0##*/}" >&2 && sleep 1h; }
"""
CHECKSUM = "find /var/lib/postgresql -type f -exec md5sum {} + | sort | md5sum"


def node_file(volumes=None, variables=None, **keys):
    """Returns a Compose file in which the manual's service "db" has become a cluster of one node."""
    node = {"image": ADOPTING_IMAGE, "hostname": "db", "command": "postgres -c work_mem=16MB",
            "volumes": [f"data:{data_mount()}", STATE] if volumes is None else volumes,
            "environment": {"REPMGR_PARTNER_NODES": "db", "REPMGR_NODE_ID": "1", "REPMGR_PASSWORD": "it's for: the \\nodes",
                            "POSTGRES_USER": "app", "POSTGRES_PASSWORD": PASSWORD, **(variables or {})}, **keys}
    return json.dumps({"services": {"db": node}, "volumes": {"data": None, "state": None}})


def start(project):
    """Starts a new container of the node, and waits until it serves with the fence module."""
    project.compose("up", "-d", "--force-recreate")
    project.wait_log("db", "daemon.start")
    wait_for("the registration", lambda: project.on("db", "ls", "/var/lib/raftmgr/registered"), SETTLE_S, 0.5)
    expect(project.soon("SHOW raftmgr.fence"), "on")


def on_data(project, script):
    """Runs a script on the data volume, in the official image."""
    return docker("run", "--rm", "-v", f"{project.name}_data:{data_mount()}", "-v", f"{project.name}_state:/state",
                  "--entrypoint=bash", options.base, "-ec", script)


def refusals():
    """Each of these mistakes ends the first start, and leaves the data as it is."""
    data = f"data:{data_mount()}"
    with official() as project:
        project.sql("CREATE ROLE taken")
        project.compose("down")
        project.edit(node_file())
        project.compose("create")
        before = on_data(project, CHECKSUM)
        for text, said in (
                (node_file([data]), "/var/lib/raftmgr is in no volume"),
                (node_file([data, "/var/lib/raftmgr"]), "/var/lib/raftmgr is in an anonymous volume"),
                (node_file([data], tmpfs="/var/lib/raftmgr"), "/var/lib/raftmgr is only in memory"),
                (node_file(["data:/elsewhere", STATE]), "the database would not survive"),
                (node_file(variables={"PGDATA": f"{data_mount()}/other"}), "No empty database is created beside it"),
                (node_file(variables={"PG_MAJOR": "12"}), "Build it on the image that you have used"),
                (node_file(variables={"REPMGR_PARTNER_NODES": "db1,db2"}), "lacks this one: db"),
                (node_file(variables={"RAFTMGR_SETTINGS": "lease_ttl = soon"}), "no valid raftmgr.conf"),
                (node_file(variables={"RAFTMGR_SECRET": "short"}), "secret"),
                (node_file(command="postgres -c wal_level=minimal -c max_wal_senders=0"), "wal_level = replica"),
                (node_file(command="postgres -c work_mme=1MB"), "work_mme"),
                (node_file(command="postgres -d 5"), "the argument '-d' cannot be used")):
            project.compose("down")
            project.edit(text)
            project.refuses("db", said)
            hold(f"the data is unchanged after '{said}'", on_data(project, CHECKSUM) == before)
        for variables, said in (({"REPMGR_USERNAME": "taken"}, "it has a role taken"),
                                ({"REPMGR_DATABASE": "app"}, "a database app"),
                                ({"POSTGRES_USER": "postgres"}, "set POSTGRES_USER")):
            project.edit(node_file(variables=variables))
            project.refuses("db", said)
        hold("the configuration is unchanged", "raftmgr" not in on_data(project, 'cat "$PGDATA"/*.conf'))
        project.edit(node_file())
        start(project)
        expect(project.sql(USERS_FACTS), "t|1|16MB|on")


def misplaced_data():
    """No empty cluster is founded while the standby has the user's volume, and the proxy serves none while it has that."""
    cluster = example("compose-postgres.yaml")
    with official() as project:
        project.compose("down")
        project.edit(cluster.replace("- data:", "- other:").replace("- db2-data:", "- data:") + "  other:\n")
        project.compose("up", "-d")
        project.wait_log("db1", "founding no cluster: db2 has data")
        project.wait_log("db2", "has a database of its own")
        project.compose("down")
        project.edit(cluster.replace("- data:", "- other:") + "  other:\n", db={"volumes": [f"data:{data_mount()}"]})
        project.compose("up", "-d")
        project.wait_log("db", "a database that no node has adopted")


def official_still_runs():
    """The node waits while the official image uses the volume, and adopts it after that was killed."""
    with official() as project:
        old = f"{project.name}-old"
        project.compose("down")
        docker("run", "-d", "--name", old, f"--label=com.docker.compose.project={project.name}", "--network=none",
               "-v", f"{project.name}_data:{data_mount()}", options.base)
        wait_for("the official image", lambda: "ready to accept" in docker("logs", old), SETTLE_S, 0.5)
        project.edit(node_file())
        project.compose("up", "-d")
        project.wait_log("db", "a server in another container uses")
        docker("kill", old)
        project.wait_log("db", "the node is registered")
        expect(project.sql(USERS_FACTS), "t|1|16MB|on")


def own_configuration():
    """config_file, hba_file, ALTER SYSTEM and secrets of root mean what they mean in the official image."""
    facts = ("SELECT current_setting('work_mem'), current_setting('max_connections'), current_setting('temp_buffers'), "
             "current_setting('default_text_search_config'), current_setting('cluster_name'), "
             "(SELECT count(*) >= 0 FROM pg_stat_statements)")
    command = ["-c", "config_file=/own/postgresql.conf", "--work-mem=16MB", "-N", "77", "-c", "cluster_name=it's \\ mine",
               "-c", "shared_preload_libraries=pg_stat_statements"]
    own = {"command": command, "volumes": ["./own:/own:ro"]}
    with official() as project:
        project.sql("ALTER SYSTEM SET work_mem = '5MB'")
        project.sql("CREATE EXTENSION pg_stat_statements")
        project.write("own/postgresql.conf", "listen_addresses = '*'\ntemp_buffers = 9MB\nhba_file = '/own/pg_hba.conf'\n")
        project.write("own/pg_hba.conf", "host app app all scram-sha-256\nhost all all all reject\n")
        project.write("own/password", "for-the-nodes\n", 0o600)
        project.edit(db=own)
        project.compose("up", "-d")
        before = project.soon(facts)
        own["environment"] = {"REPMGR_PASSWORD": "", "REPMGR_PASSWORD_FILE": "/own/password"}
        project.edit(example("compose-postgres.yaml"), db1=own, db2=own)
        project.compose("up", "-d", "--wait")
        project.settled()
        for node in ("db1", "db2"):
            hold(f"{node} has the settings {before}", project.sql(facts, node) == before)
        project.compose("stop", "db1")
        project.compose("start", "db1")
        hold("the standby has taken over", project.settled() == "db2")
        hold(f"db1 still has the settings {before}", project.sql(facts, "db1") == before)


def failed_init():
    """A failed or killed init script leaves nothing. Data that the official image has served since is not removed."""
    with Project(node_file([f"data:{data_mount()}", STATE, "./init:/docker-entrypoint-initdb.d"])) as project:
        project.write("init/1.sql", "CREATE TABLE once ()")
        for name, content, said in (("2.sql.gz", gzip.compress(b"SELECT 1;")[:-4], "truncated"),
                                    ("2.sh", "false; true", "incomplete"),
                                    ("2.sh", "exit 0", "has ended the entry point")):
            project.write("init/2.sql.gz", gzip.compress(b"SELECT 1;"))
            project.write(f"init/{name}", content)
            project.refuses("db", said)
            hold("nothing is left", not on_data(project, 'ls -A "$PGDATA"'))
        project.write("init/2.sh", "echo the script hangs; sleep 1h")
        for _ in range(2):
            project.compose("up", "-d", "--force-recreate")
            project.wait_log("db", "the script hangs")
            project.compose("kill")
        project.edit(printed("Suppose that this is your"))
        project.compose("up", "-d")
        project.soon("CREATE TABLE later ()")
        project.edit(node_file())
        project.refuses("db", "a server has run there since")
        on_data(project, 'rmdir "$PGDATA/raftmgr.initdb"')
        start(project)
        project.sql("TABLE later")


def killed():
    """After a kill at each step, the next start finishes the adoption. Before the founding, the official image starts too."""
    counted = ["./counter:/counter:ro", f"data:{data_mount()}", STATE]
    path = "/counter:" + docker("run", "--rm", options.base, "printenv", "PATH").strip()
    with official() as project:
        for name in ("pg_ctl", "psql", "sync", "mv", "rmctl"):
            project.write(f"counter/{name}", COUNTER, 0o755)
        project.edit(node_file())
        project.compose("create")
        on_data(project, "cp -a \"$PGDATA\" /state/original")
        # These files appear within a program. The numbers count calls.
        steps = itertools.chain(("/var/lib/raftmgr/founds", "/var/lib/raftmgr/raftmgr/member", "$PGDATA/raftmgr.postgresql.conf"),
                                itertools.count(1))
        for step in steps:
            project.edit(node_file(counted, {"PATH": path, "HANG_AFTER": str(step).strip("$")}, healthcheck={"disable": True}))
            project.compose("up", "-d", "--force-recreate")
            if isinstance(step, str):
                project.on("db", "bash", "-c", f'until [ -e {step} ]; do sleep 0.002; done; kill -KILL -1',
                           check=False)
            else:
                wait_for("the step", lambda: re.search("hanging|is registered", project.log("db")), SETTLE_S, 0.5)
                if "hanging" not in project.log("db"):
                    hold("the adoption has had its steps", step > 10)
                    return
            project.compose("kill", check=False)
            founded = "member" in on_data(project, "ls /state/raftmgr")
            if not founded:
                on_data(project, 'cp -a "$PGDATA" /tmp/copy; export PGDATA=/tmp/copy; rm -f $PGDATA/postmaster.pid; '
                        "gosu postgres pg_ctl -w start; psql -U app -c 'INSERT INTO kept TABLE kept'")
            project.edit(node_file())
            start(project)
            expect(project.sql(USERS_FACTS), "t|1|16MB|on")
            print(f"    killed at step {step}: finished" + ("" if founded else ", and the official image starts too"))
            project.compose("kill")
            on_data(project, 'find "$PGDATA" /state -mindepth 1 -maxdepth 1 ! -name original -exec rm -r {} +; '
                    'cp -a /state/original/. "$PGDATA"')
