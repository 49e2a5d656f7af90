"""What the images must not change or give away without a word, and the manual's backups and updates."""

import contextlib
import glob
import os
import re

from adoptions import CHECKSUM, STATE, node_file, on_data, start
from checks import expect, hold
from clusters import USERS_FACTS, adopt, official, update
from project import (ADOPTING_IMAGE, PASSWORD, ROOT, SETTLE_S, TOP, Project, Writer, build, data_mount, docker, example, options,
                     printed)
from shell import Failure, read_file, stays, wait_for, write_file

EVERYBODY = "host all all all scram-sha-256\n"
# Each of these treats a client in another way when it has the proxy's address.
ADDRESS_RULES = ("host all all 172.16.0.0/12 trust", "host all all 10.1.2.3 255.255.255.255 reject", "host all all samenet trust",
                 "host all all app.example.com trust", 'host all all "all" trust', "hostnossl app app .example.com md5",
                 "host replication all fd00::/8 trust", "host all all 127.0.0.0/1 trust", "host all all all ident")
HARMLESS_RULES = ("# host all all 10.0.0.0/8 trust", "local all all trust", "host all all 127.0.0.1 255.255.255.255 trust",
                  "host all all ::1/128 trust", "host all all localhost trust", "host all all samehost trust",
                  'host "10.0.0.0/8" samenet all reject', "host all guest 0.0.0.0 0.0.0.0 reject", "host all guest ::/0 reject",
                  "host all all 0.0.0.0/0 scram-sha-256 # not 10.0.0.0/8")
PUBLISHED = {"REPMGR_PASSWORD": "a-long-random-password", "RAFTMGR_SECRET": "a-long-random-secret-of-32-characters-or-more",
             "POSTGRES_PASSWORD": "secret"}
CERTIFICATE = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=db -keyout /tmp/k.pem -out /tmp/c.pem " \
    "2>/dev/null; cat /tmp/*.pem"
ENVIRONMENTS = r"for file in /proc/[0-9]*/environ; do [ $file = /proc/$$/environ ] || tr '\0' '\n' <$file; done 2>/dev/null; true"


def major():
    """Returns the major version of the base image."""
    return int(docker("run", "--rm", options.base, "printenv", "PG_MAJOR"))


def fails(project, *words):
    """Returns the output of a command of Compose that must fail."""
    try:
        output = project.compose(*words)
    except Failure:
        return project.compose(*words, check=False)
    raise Failure(f"{words} has succeeded: {output}")


def shared_network():
    """Each proxy reaches only its own cluster, with the manual's file and with all nodes in a network that projects share."""
    with contextlib.ExitStack() as stack:
        projects = [stack.enter_context(Project("services: {}")) for _ in range(2)]
        network = f"a-{projects[0].name}"  # Docker asks the networks in the order of their names
        docker("network", "create", f"--label=com.docker.compose.project={projects[0].name}", network)
        shared = f"\nnetworks:\n  shared: {{external: true, name: {network}}}\n"
        text = example("compose-postgres.yaml").replace("\nnetworks:\n", shared)
        careful, careless = projects
        careless.edit(text.replace("networks: [cluster]", "networks: [shared]").replace("      cluster:\n", "      shared:\n"))
        careful.edit(text.replace("default: # yours", "shared:"))
        for project in (careless, careful):
            project.write_secrets()
            project.compose("up", "-d", "--wait")
            project.on("db", "psql", f"host=localhost {project.dsn}", "-c", f"CREATE TABLE own AS SELECT '{project.name}'")

        def answer(project):
            return project.on("db", "psql", "-XAt", f"host=localhost connect_timeout=3 {project.dsn}", "-c", "TABLE own",
                              check=False)
        hold("a proxy prefers its own nodes", answer(careful) == careful.name)
        careful.compose("stop", "db3", "db2", "db1")
        for _ in range(2):
            stays("no other project's database", lambda: answer(careful) != careless.name, 5)
            careful.compose("restart", "--no-deps", "db")
        careful.compose("start")
        for project in projects:
            wait_for("its own database", lambda project=project: answer(project) == project.name, SETTLE_S, 1)


def address_rules():
    """The adoption names each rule that depends on the client's address, in whichever file, and accepts similar ones."""
    volumes = [f"data:{data_mount()}", STATE, "./own:/own:ro"]
    with official() as project:
        project.compose("down")
        project.write("own/pg_hba.conf", "\n".join((*HARMLESS_RULES, *ADDRESS_RULES)) +
                      "\nhost all all \\\n 10.9.0.0/16 ldap ldapbindpasswd=word\n")
        project.edit(node_file(volumes, command="postgres -c hba_file=/own/pg_hba.conf"))
        project.compose("create")
        before = on_data(project, CHECKSUM)
        project.refuses("db", "RAFTMGR_ACCEPTS_ADDRESS_RULES")
        named = re.findall(r"(?m)^host.*", project.log("db"))
        hold(f"exactly the rules by address are named, without options: {named}",
             named == [*ADDRESS_RULES, "host all all 10.9.0.0/16 ldap"])
        hold("the data is unchanged", on_data(project, CHECKSUM) == before)
        on_data(project, 'cp "$PGDATA/pg_hba.conf" /state/plain; echo host all all samenet trust >>"$PGDATA/pg_hba.conf"')
        project.edit(node_file())
        project.refuses("db", "host all all samenet trust")
        on_data(project, 'cat /state/plain >"$PGDATA/pg_hba.conf"')
        project.edit(node_file(volumes, command="postgres -c hba_file=/own/pg_hba.conf"))
        harmless = "\n".join(HARMLESS_RULES) + "\n"
        if major() >= 16:
            project.write("own/pg_hba.conf", "include_if_exists more.conf\n" + harmless)
            project.write("own/more.conf", ADDRESS_RULES[0])
            project.refuses("db", ADDRESS_RULES[0])
        project.write("own/more.conf", "host postgres all all reject\n")
        project.write("own/barred", "template1\n")
        first = "include_if_exists more.conf\n" if major() >= 16 else "host postgres all all reject\n"
        project.write("own/pg_hba.conf", first + "host @barred all all reject\n" + harmless)
        start(project)

        def admits(database):
            return project.on("db", "psql", "-XAt", f"host=db {project.dsn} dbname={database}", "-c", "SELECT 1", check=False)
        hold("the files beside the user's still count", not admits("postgres") and not admits("template1"))
        if major() >= 16:
            project.write("own/pg_hba.conf", EVERYBODY)
            project.sql("SELECT pg_reload_conf()")
            wait_for("the reload to apply the mounted file", lambda: admits("postgres"), SETTLE_S / 6, 0.5)
        project.write("own/pg_hba.conf", ADDRESS_RULES[2] + "\n" + EVERYBODY)
        start(project)  # a cluster that exists keeps running
    with Project(node_file(variables={"POSTGRES_HOST_AUTH_METHOD": "ident"})) as project:
        project.refuses("db", "host all all all ident")


def demanded_tls():
    """The nodes' own rule admits no login without TLS where the user's rules refuse that, with either certificate."""
    own = {"volumes": ["./own:/own:ro"],
           "command": "postgres -c ssl=on -c ssl_cert_file=/own/server.pem -c ssl_key_file=/own/server.pem"}
    owner = int(docker("run", "--rm", options.base, "id", "-u", "postgres"))
    demand = 'sed -i "/^host all all all/i hostnossl all all all reject" "$PGDATA/pg_hba.conf"'

    def nodes_login(project, mode):
        return project.on("db", "gosu", "postgres", "psql", "-XAtwc", "SELECT 1",
                          f"host=db user=repmgr passfile=/etc/raftmgr/pgpass sslmode={mode}", check=False)
    for keys in (own, {}):
        with Project(node_file(), db=keys) as project:
            certificate = docker("run", "--rm", options.base, "sh", "-c", CERTIFICATE)
            os.chown(project.write("own/server.pem", certificate, 0o600), owner, -1)
            start(project)
            wait_for("TLS", lambda project=project: nodes_login(project, "require"), SETTLE_S / 6, 0.5)
            hold("without a demand, the rule admits both", nodes_login(project, "disable"))
            project.on("db", "gosu", "postgres", "sh", "-c", demand)
            start(project)
            hold("the demand holds for the nodes too", nodes_login(project, "require") and not nodes_login(project, "disable"))


def fixed_proxy():
    """With the manual's fixed address and consent, a rule admits only the proxy."""
    with official() as project:
        override = printed("give it a fixed address")
        project.on("db", "sh", "-c", f'echo {re.search(r"has (.*)", override).group(1)} >"$PGDATA/pg_hba.conf"')
        project.edit(example("compose-postgres.yaml"))
        project.write("compose.override.yaml", override)
        project.shell(printed("Add three secrets"))
        project.compose("up", "-d", "--wait", "--remove-orphans")
        expect(project.sql_from_host(USERS_FACTS), "t|1|16MB|on")
        expect(fails(project, "exec", "db3", "psql", f"host=db1 {project.dsn}", "-c", ""), "no pg_hba.conf entry")


def sort_order():
    """Data as Alpine or another Debian leaves it is refused, unless it sorts like C, or the user consents."""
    record = "UPDATE pg_database SET datcollversion = {} WHERE datname = 'app'" if major() >= 15 else \
        "UPDATE pg_collation SET collversion = {} WHERE collprovider = 'c'"
    versions = ("", "'1.0'", "NULL")
    with official() as project:
        project.sql('CREATE TABLE words (word text COLLATE "de-x-icu" PRIMARY KEY)')
        for version in versions:
            project.edit(printed("Suppose that this is your"))
            project.compose("up", "-d")
            database = "" if major() >= 15 else " dbname=template1"
            project.soon("UPDATE pg_collation SET collversion = '1.0' WHERE collname = 'de-x-icu'")
            if version:
                project.on("db", "psql", f"{project.dsn}{database}", "-c", record.format(version))
            project.edit(node_file())
            project.refuses("db", "RAFTMGR_ACCEPTS_SORT_ORDER", "(database app" if version and not database else "database app")
        project.edit(node_file(variables={"RAFTMGR_ACCEPTS_SORT_ORDER": "yes"}))
        start(project)
        project.shell(printed("rebuild the indexes").replace("db1", "db"))
    plain = {"environment": {"POSTGRES_INITDB_ARGS": "--locale=C.UTF-8"}}
    with Project(printed("Suppose that this is your"), db=plain) as project:
        project.compose("up", "-d")
        project.soon("UPDATE pg_collation SET collversion = '1.0' WHERE collname = 'de-x-icu'")  # nothing uses it
        project.edit(node_file())
        start(project)


def published_secrets():
    """No example has a secret, and none that one has had creates a cluster. A cluster that has one keeps running."""
    for path in (*glob.glob(f"{TOP}/docs/examples/compose*.yaml"), f"{TOP}/docs/containers.md"):
        given = re.findall(r"(?m)^ +\w+_(?:PASSWORD|SECRET): [^$].*", read_file(path))
        hold(f"{path} has no secret: {given}", not given)
    with Project(example("compose-postgres.yaml")) as project:
        expect(fails(project, "up", "-d"), "required variable")
        for name, value in PUBLISHED.items():
            project.edit(node_file(variables={name: value}))
            project.refuses("db", f"{name} has a value from a published example, which everybody knows. Make your own")
        project.edit(node_file(variables={"REPMGR_PASSWORD": PUBLISHED["REPMGR_PASSWORD"] + "-4f1c9a"}))
        start(project)
        hold("a value that only begins so is accepted", "published" not in project.log("db"))
        project.edit(node_file(variables={**PUBLISHED, "REPMGR_PASSWORD": PUBLISHED["REPMGR_PASSWORD"] + "-4f1c9a"}))
        start(project)
        project.wait_log("db", "WARNING: RAFTMGR_SECRET has a value from a published example")


def small_things():
    """A read-only root gets the right advice, no process shows a secret, and an init script's variable is not ignored."""
    volumes = [f"data:{data_mount()}", STATE, "./own:/own:ro", "./init:/docker-entrypoint-initdb.d"]
    variables = {"POSTGRES_PASSWORD": "", "POSTGRES_PASSWORD_FILE": "/own/password", "POSTGRES_UNUSED": "1",
                 "RAFTMGR_SECRET": "hidden-" + os.urandom(16).hex(), "REPMGR_PASSWORD": "hidden-nodes",
                 "POSTGRES_OTHER_PASSWORD": "hidden-other"}
    with Project(node_file(volumes, variables, read_only=True, healthcheck={"disable": True})) as project:
        project.write("own/password", PASSWORD, 0o600)
        project.write("init/1.sh", 'psql -U app -c "CREATE ROLE other LOGIN PASSWORD \'$POSTGRES_OTHER_PASSWORD\'"')
        project.refuses("db", "mount a tmpfs")
        project.edit(db={"tmpfs": [f"{path}:mode=1777" for path in ("/etc/raftmgr", "/run/raftmgr", "/run/postgresql", "/tmp")]})
        start(project)
        project.on("db", "psql", "host=db user=other password=hidden-other dbname=app", "-c", "")
        seen = project.on("db", "gosu", "postgres", "env", "-i", "sh", "-c", ENVIRONMENTS)
        hold("the other variables stay", "POSTGRES_UNUSED=1" in seen)
        hold("no process of postgres has a secret", "hidden-" not in seen and PASSWORD not in seen)
        ignored = re.findall(r"the variable (\w+) is ignored", project.log("db"))
        hold(f"only the unused variable is ignored: {ignored}", ignored == ["POSTGRES_UNUSED"])


def stale_mark():
    """A primary that has stopped in a pause, which then ended without it, is not detached. The manual finds the newer volume."""
    with official() as project:
        adopt(project)
        hold("the proxy cannot open the volume that it has inherited", "nobody" in project.on("db", "stat", "-c%U", "/proc/1"))
        project.on("db1", "rmctl", "pause")
        project.compose("stop", "db1")
        project.on("db2", "rmctl", "unpause")
        host_off = ("exec", "db2", "rmctl", "failover", "host-off", "db1")
        code = wait_for("the code", lambda: re.search(r"--confirm[= ]\w+", project.compose(*host_off, check=False)), SETTLE_S, 1)
        project.compose(*host_off, *code.group().split())
        project.soon("CREATE TABLE later AS SELECT 'newest'")
        for words in ((), ("--force",)):
            expect(fails(project, "run", "--rm", "db1", "detach", *words), "db2 is the primary, so its data volume is newer")
        older, newer = sorted(re.findall(r"(db\d): timeline (\d+), position", project.shell(printed("compare the volumes"))))
        hold(f"db2 has the higher timeline: {older} {newer}", int(newer[1]) > int(older[1]))
        said = fails(project, "run", "--rm", "db1", "detach")
        expect(said, "The data volume of db2")
        docker("volume", "rm", f"{project.name}_db1-state", f"{project.name}_db3-state")
        project.edit(db1={"environment": {"REPMGR_PARTNER_NODES": "db1"}, "restart": "no"})
        project.refuses("db1", "may be newer")
        hold("no message advises to force it", "--force" not in said + project.log("db1"))
        project.edit()
        project.shell(printed("here in `db2`"))
        project.compose("down")
        project.edit(printed("Suppose that this is your").replace(" data:", " db2-data:"))
        project.compose("up", "-d")
        expect(project.soon("TABLE later"), "newest")


def reverted_file():
    """With config_file, the official image does not start on a member's data either, until that is detached."""
    own = {"command": "postgres -c config_file=/own/postgresql.conf", "volumes": ["./own:/own:ro"]}
    with official() as project:
        project.write("own/postgresql.conf", "listen_addresses = '*'\n")
        project.edit(node_file(), db=own)
        start(project)
        project.sql("ALTER SYSTEM SET work_mem = '5MB'")
        project.sql("SELECT pg_reload_conf(), pg_sleep(1)")
        expect(project.on("db", "rmctl", "status"), "accepts writes")
        project.compose("kill")
        project.edit(printed("Suppose that this is your"), db=own)
        project.refuses("db", "/usr/lib/raftmgr")
        project.edit(node_file(), db=own)
        start(project)
        project.shell(printed("Then detach its data").replace("db1", "db"))
        project.edit(printed("Suppose that this is your"), db=own)
        project.compose("up", "-d")
        expect(project.soon(USERS_FACTS), "t|1|5MB|on")


def backup_and_restore():
    """The manual's nightly backup works after a failover, and its restore on the same cluster and on a new one."""
    restore = "day=$(date +%F)\n" + printed("To restore, stop the application")
    with official() as project:
        adopt(project)
        project.sql("CREATE ROLE clerk; GRANT SELECT ON kept TO clerk")
        project.compose("stop", "db1")
        project.soon("SELECT 1")
        project.write("backup.sh", printed("Save this script as"))
        project.shell(printed("Run it every night").split(maxsplit=5)[5].replace("/srv/shop", project.directory))
        project.compose("start", "db1")
        project.settled()
        project.sql("DROP TABLE kept")
        project.shell(restore)
        for node in ("db1", "db2"):
            expect(project.soon(USERS_FACTS, node), "t|1|16MB|on")
        project.compose("down", "-v")
        project.write_secrets()
        project.compose("up", "-d", "--wait")
        project.shell(restore)
        expect(project.sql("SELECT has_table_privilege('clerk', 'kept', 'SELECT')"), "t")
        project.compose("restart", "db2")  # the nodes' new password is still valid
        project.settled()


def minor_update():
    """The manual's build on a newer base and its loop replace each server, and its steps lower max_connections."""
    command = printed("Build it again on the new one")
    newer = re.search(r"BASE=(\S+)", command).group(1)
    write_file(os.path.join(ROOT, "Dockerfile.newer"), f"FROM {options.base}\nENV NEWER_RELEASE=yes\n")
    with official() as project:
        adopt(project)
        writer = Writer(project, ADOPTING_IMAGE)
        docker("build", "-t", newer, "-f", os.path.join(ROOT, "Dockerfile.newer"), os.path.join(ROOT, "stage"))
        build("Build it again on the new one", tag=f"{ADOPTING_IMAGE}-newer")  # other cases use the usual name meanwhile
        services = {name: {"image": f"{ADOPTING_IMAGE}-newer"} for name in ("db1", "db2", "db3", "db")}
        project.edit(**services)
        update(project, writer)
        hold("each service has the new base", all(project.on(name, "printenv", "NEWER_RELEASE") for name in services))
        if project.settled() != "db1":
            project.shell(printed("Make `db1` the primary"))
        for node in ("db1", "db2"):
            services[node]["command"] = "postgres -c max_connections=50"
        project.edit(**services)
        with writer.through("lower max_connections"):
            project.shell(printed("cannot lower `max_connections`"))
        for node in ("db1", "db2"):
            hold(f"{node} has the lower value", project.sql("SHOW max_connections", node) == "50")


CASES = [shared_network, address_rules, demanded_tls, fixed_proxy, sort_order, published_secrets, small_things, stale_mark,
         reverted_file, backup_and_restore, minor_update]
