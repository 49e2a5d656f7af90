"""The container image: its entry point makes a cluster from variables alone, and keeps it."""

import json
import os
import re
import signal
import time

from acks import Client, longest_gap
from checks import expect, hold
from container import TOP, Container
from helpers.hangs import END_S, LIBRARY, SHORT_LIMIT, TURN, check_record, install_library
from place import send
from shell import Failure, ms, now_us, read_file, run, wait_for, write_file
from trial import Trial, scenario

FOUND_S = 90
GOES_ON_S = 30
NAMES = ("pg-0", "pg-1", "pg-2")
PORT = "5433"
PASSWORD = "for-the-application"
# What the manual's commands write into ".env".
SECRETS = {"RAFTMGR_SECRET": os.urandom(32).hex(), "RAFTMGR_WITNESS_SECRET": os.urandom(32).hex(),
           "REPMGR_PASSWORD": "for-the-nodes", "POSTGRESQL_PASSWORD": PASSWORD, "POSTGRESQL_POSTGRES_PASSWORD": "for-the-superuser"}
RULE = "host app clerk all trust"
GOOD_CONF = "work_mem = 8MB\n"
BAD_CONF = "work_mme = 8MB\n"
SELF_STOP = "stopping, so that the next container"
RESTARTED = "entrypoint: raftmgrd has ended by signal 6 (ABRT), and is started again"
GET = r'exec 3<>/dev/tcp/127.0.0.1/8008; printf "GET $0 HTTP/1.0\r\n$1\r\n\r\n" >&3; cat <&3'
TABLE = "CREATE TABLE live_rows (id bigint PRIMARY KEY, sent_us bigint NOT NULL, host text NOT NULL);\n"
OWNER = "words=(ALTER TABLE live_rows OWNER TO customuser)\n" \
        f"psql -h /run/postgresql -p {PORT} -d customdatabase -c \"${{words[*]}}\"\n"  # sh has no such lists


def example_variables(name):
    """The variables that docs/examples/compose.yaml has for this service: those that it takes in, then its own."""
    with open(os.path.join(TOP, "docs", "examples", "compose.yaml"), encoding="utf-8") as file:
        common, services = re.sub(r"\$\{(\w+):\?\}", lambda name: SECRETS[name[1]], file.read()).split("\nservices:\n")
    own = re.search(rf"^  {name}:\n((    .*\n)+)", services, re.MULTILINE).group(1)
    anchors = dict(re.findall(r"^x-.*&(\w+)\n((?:  .*\n)+)", common, re.MULTILINE))

    def variables(text):
        taken = [item for anchor in re.findall(r"<<: \*(\w+)", text) for item in variables(anchors[anchor])]
        return taken + re.findall(r"^ +([A-Z_]+): (.+)$", text, re.MULTILINE)
    # The tests keep the short timeouts, and this machine may lack the locale.
    return {key: value for key, value in variables(own) if key not in ("RAFTMGR_SETTINGS", "POSTGRESQL_INITDB_ARGS")}


def bitnami_variables(name):
    """All nodes have the passwords, and there is no secret."""
    variables = {**example_variables(NAMES[0]), **example_variables(name)}
    del variables["RAFTMGR_SECRET"], variables["RAFTMGR_WITNESS_SECRET"]
    return variables


def make_containers(stage, variables_of):
    place = stage.new_place()
    place.install(stage.build)
    hosts = [place.host(name) for name in NAMES]
    addresses = {host.name: host.address for host in hosts}
    containers = []
    for host in hosts:
        container = Container(host, addresses, {**variables_of(host.name), "REPMGR_PORT_NUMBER": PORT})
        if container.variables.pop("REPMGR_PASSWORD", None):
            container.variables["REPMGR_PASSWORD_FILE"] = "/password"
            write_file(os.path.join(container.root, "password"), "repmgr:pass'w\\ord\n", 0o600, place.owner)
        write_file(os.path.join(container.root, "docker-entrypoint-initdb.d", "table.sql"), TABLE)
        write_file(os.path.join(container.root, "docker-entrypoint-initdb.d", "table_owner.sh"), OWNER)
        containers.append(container)
    return place, containers


def settled(containers):
    """The name of the primary, when every node has registered and one more failure is survivable."""
    done = containers[2].execute("rmctl", "status", "--json", check=False)
    status = json.loads(done.stdout or "{}")
    if done.returncode != 0 or len(status["members"]) != len(containers) or \
            not all(member["registered"] for member in status["members"]) or \
            not status["survivable"] or not status["survivable"]["one_more_failure"]:
        raise Failure(done.stdout[-1000:] + done.stderr[-1000:])
    return status["primary"]["node_name"]


def start_in_doubt(founder, doubt):
    """Starts the founder, which must name this reason to found no cluster."""
    log = founder.host.path("container.log")
    before = os.path.getsize(log) if os.path.exists(log) else 0
    mark = os.path.join(founder.root, "bitnami", "postgresql", "founds")

    def has_decided():
        with open(log, "rb") as file:
            return os.path.exists(mark) or f"founding no cluster: {doubt}".encode() in file.read()[before:]
    founder.start()
    wait_for(f"the founder to say: {doubt}", has_decided, FOUND_S)
    if os.path.exists(mark):
        raise Failure(f"a cluster was founded, although the founder should have said: {doubt}")


def forget_registration(founder):
    """The container is killed when it has founded the cluster, but has not noted that yet."""
    noted = os.path.join(founder.root, "bitnami", "postgresql", "registered")
    wait_for("the founder to note its registration", lambda: os.path.exists(noted), FOUND_S)
    founder.host.kill()
    os.remove(noted)
    founder.start()
    wait_for("the founder to note its registration again", lambda: os.path.exists(noted), FOUND_S)


@scenario(durability=(), root=True, bare="the entry point of the image makes the installation")
def containers(stage, note):
    """three containers found a cluster from the variables of Bitnami's image; it survives failures and restarts"""
    place, nodes = make_containers(stage, example_variables)
    if any("PASSWORD" in name for name in nodes[2].variables):
        raise Failure(f"the witness of the example has a password: {nodes[2].variables}")
    begun_us = now_us()
    for node in nodes:
        node.start()
    wait_for("the containers to form a cluster", lambda: settled(nodes) == "pg-0", FOUND_S, 0.5)
    note(f"founded in {ms(now_us() - begun_us)}")
    forget_registration(nodes[0])
    if wait_for("the founder to return", lambda: settled(nodes), FOUND_S, 0.5) != "pg-0":
        nodes[1].execute("rmctl", "propose-switchover", "--to=pg-0", timeout_s=60)
        wait_for("the founder to be the primary again", lambda: settled(nodes) == "pg-0", FOUND_S, 0.5)

    writer = Client(place.host("client"), "writer", Trial.serial)
    Trial.serial += 1
    hosts = ",".join(node.host.address for node in nodes[:2])
    writer.start_writer({"dsn": f"host={hosts} port={PORT} user=customuser dbname=customdatabase password={PASSWORD} "
                         "connect_timeout=2"}, "--application")
    writer.wait_acks(100)

    lost_us = nodes[0].host.kill()
    nodes[0].lose_volume()
    nodes[0].start()
    writer.wait_acks(20, now_us(), GOES_ON_S)
    wait_for("the lost container to return without its data", lambda: settled(nodes) == "pg-1", FOUND_S, 0.5)
    stopped_us = now_us()
    nodes[1].order_stop()
    nodes[1].wait_stopped()
    writer.wait_acks(20, now_us(), GOES_ON_S)
    note(f"outages: {ms(longest_gap(writer.rows(), lost_us, stopped_us)[0])} when a container is killed, "
         f"{ms(longest_gap(writer.rows(), stopped_us, now_us())[0])} when it is stopped")
    nodes[1].start()
    wait_for("the stopped container to return", lambda: settled(nodes) == "pg-0", FOUND_S, 0.5)

    for node in nodes:
        node.order_stop()
    for node in nodes:
        node.wait_stopped()
    writer.stop()
    for node in nodes:
        node.start()
    wait_for("all containers to return", lambda: settled(nodes), FOUND_S, 0.5)
    if not all(node.sql("SHOW raftmgr.fence", "postgres").startswith("on") for node in nodes[:2]):
        raise Failure("a server runs without the fence module")
    acknowledged = len(writer.acks())
    stored = [int(node.sql("SELECT count(*) FROM live_rows", "customdatabase")) for node in nodes[:2]]
    if min(stored) < acknowledged:
        raise Failure(f"of {acknowledged} acknowledged rows, the nodes have {stored}")
    note(f"{acknowledged} acknowledged")


@scenario(durability=(), root=True, bare="the entry point of the image makes the installation")
def containers_without_secret(stage, note):
    """all containers have the password and no secret: they found a cluster, and go over to a witness without a password"""
    _, nodes = make_containers(stage, bitnami_variables)
    witness = nodes[2]
    for node in nodes:
        node.start()
    wait_for("the containers to form a cluster", lambda: settled(nodes) == "pg-0", FOUND_S, 0.5)
    if os.path.exists(os.path.join(witness.root, "etc", "raftmgr", "pgpass")):
        raise Failure("the witness has a password file")
    environment = witness.execute("sh", "-c", 'cat "/proc/$(grep -lx raftmgrd /proc/*/comm | cut -d / -f 3)/environ"').stdout
    if "PASSWORD" in environment or "REPMGR_NODE_TYPE" not in environment:
        raise Failure(f"the daemon of the witness should have its variables, and no password: {environment}")
    witness.variables = {name: value for name, value in witness.variables.items() if "PASSWORD" not in name}
    witness.order_stop()
    witness.wait_stopped()
    witness.start()
    wait_for("the witness to return by its key alone", lambda: settled(nodes), FOUND_S, 0.5)
    if len({node.execute("cat", "/etc/raftmgr/secret").stdout for node in nodes}) != 2:
        raise Failure("only the nodes with data should have the secret that is made from the password")
    for node in reversed(nodes):
        node.variables["RAFTMGR_SECRET"] = SECRETS["RAFTMGR_SECRET"]
        node.order_stop()
        node.wait_stopped()
        node.start()
        wait_for(f"{node.host.name} to return", lambda: settled(nodes), FOUND_S, 0.5)
    witness.host.kill()
    witness.lose_volume()
    witness.start()
    wait_for("the witness to join by the new secret", lambda: settled(nodes), FOUND_S, 0.5)
    note("the witness has joined again")


@scenario(durability=(), root=True, bare="the entry point of the image makes the installation")
def container_on_old_data(stage, _note):
    """a new volume has the data of an earlier cluster: the container takes its parameters and rules over, with the fence module"""
    place, (node, *_) = make_containers(stage, example_variables)
    volume = os.path.join(node.root, "bitnami", "postgresql")

    def found():
        start_in_doubt(node, "pg-1 has not said")
        node.execute("touch", "/bitnami/postgresql/founds")
        wait_for("the founder to note its registration", lambda: os.path.exists(os.path.join(volume, "registered")), FOUND_S)
    found()
    node.execute("rmctl", "config", "set", "--postgresql", "archive_command", "true")
    node.execute("rmctl", "hba", "add", RULE)
    node.order_stop()
    node.wait_stopped()
    run(["find", volume, "-mindepth", "1", "-maxdepth", "1", "!", "-name", "data", "-exec", "rm", "-r", "{}", "+"])
    node.host.run([os.path.join(place.directory, "bin", "rmctl"), "detach", os.path.join(volume, "data")])
    found()
    expect(node.execute("rmctl", "hba", "list").stdout, RULE)
    expect(node.execute("rmctl", "config", "show").stdout, "archive_command")
    wait_for("the module to be in force", lambda: node.sql("SHOW raftmgr.fence").startswith("on"), GOES_ON_S, 0.5)


@scenario(durability=(), root=True, bare="the entry point of the image makes the installation")
def founder_loses_volume(stage, _note):
    """the founder has lost its volume, and the others are down, frozen or partly empty: it founds nothing, and joins later"""
    _, nodes = make_containers(stage, example_variables)
    founder, standby, witness = nodes[0], nodes[1], nodes[2]
    for node in nodes:
        node.start()
    wait_for("the containers to form a cluster", lambda: settled(nodes) == "pg-0", FOUND_S, 0.5)
    founder.sql("CREATE TABLE kept AS SELECT 'first cluster' AS line")

    def lose_founder(doubt):
        founder.host.kill()
        founder.lose_volume()
        start_in_doubt(founder, doubt)

    def rejoins():
        wait_for("the founder to join", lambda: settled(nodes) == "pg-1", FOUND_S, 0.5)
        expect(founder.sql("TABLE kept"), "first cluster")

    for node in nodes:
        node.host.kill()
    lose_founder("pg-1 has not said")
    standby.start()
    witness.start()
    rejoins()

    standby.host.freeze()
    witness.host.freeze()
    lose_founder("pg-1 has not said")
    standby.host.thaw()
    witness.host.thaw()
    rejoins()

    # A majority of new nodes is not enough.
    for node in nodes:
        node.host.kill()
    standby.lose_volume()
    standby.start()
    lose_founder("pg-2 has not said")
    witness.start()
    lose_founder("pg-2 belongs to a cluster")


@scenario(durability=(), root=True, bare="the entry point of the image makes the installation")
def container_volume(stage, _note):
    """a container starts on a volume that fsGroup has opened to the group, but not while another container uses it"""
    _, nodes = make_containers(stage, example_variables)
    for node in nodes:
        node.start()
    wait_for("the containers to form a cluster", lambda: settled(nodes), FOUND_S, 0.5)
    for node in nodes:
        node.host.kill()
    for node in nodes:
        volume = os.path.join(node.root, "bitnami", "postgresql")
        run(["chmod", "-R", "g+rwX", volume])
        run(["find", volume, "-type", "d", "-exec", "chmod", "g+s", "{}", "+"])
        node.start()
    wait_for("the containers to return", lambda: settled(nodes), FOUND_S, 0.5)

    node = nodes[0]
    send(node.first(), signal.SIGHUP)
    wait_for("raftmgrd to reload", lambda: node.host.count_in("daemon.reload", "container.log"), GOES_ON_S)
    variables = [f"{name}={value}" for name, value in node.variables.items()]
    expect(node.execute("env", *variables, "timeout", "10", "/entrypoint.sh", check=False).stderr, "waiting for another container")

    for each in nodes:
        each.host.kill()
        each.lose_volume()
        each.variables["RAFTMGR_CREATE_CLUSTER"] = "no"
    for each in nodes[1:]:
        each.start()
    start_in_doubt(node, "RAFTMGR_CREATE_CLUSTER is no")


@scenario(durability=(), root=True, bare="the entry point of the image makes the installation")
def container_creation(stage, _note):
    """as in the Helm chart: only a request with the secret creates a cluster, once, and never with a published password"""
    _, nodes = make_containers(stage, lambda name: {**example_variables(NAMES[0]), "REPMGR_NODE_NAME": name,
                                                    "RAFTMGR_CREATE_CLUSTER": "no"})
    founder = nodes[0]

    def request(secret, seconds):
        return nodes[2].execute("env", f"RAFTMGR_SECRET={secret}", "REPMGR_PRIMARY_HOST=pg-0",
                                f"REPMGR_PARTNER_NODES={','.join(NAMES)}", "timeout", str(seconds), "/entrypoint.sh",
                                "create-cluster", check=False, timeout_s=seconds + 10)

    founder.variables["POSTGRESQL_PASSWORD"] = "custompassword"
    for node in nodes[1:]:
        node.start()
    start_in_doubt(founder, "RAFTMGR_CREATE_CLUSTER is no")
    hold("another secret gets no cluster", "may create" not in request(os.urandom(32).hex(), 3).stderr and founder.runs())
    request(SECRETS["RAFTMGR_SECRET"], 3)
    wait_for("the refusal", lambda: not founder.runs(), FOUND_S)
    expect(read_file(founder.host.path("container.log")), "POSTGRESQL_PASSWORD has a value from a published example")
    founder.variables["POSTGRESQL_PASSWORD"] = PASSWORD
    start_in_doubt(founder, "RAFTMGR_CREATE_CLUSTER is no")
    expect(request(SECRETS["RAFTMGR_SECRET"], FOUND_S).stderr, "the cluster exists")
    wait_for("the containers to form a cluster", lambda: settled(nodes), FOUND_S, 0.5)
    for node in nodes:
        node.host.kill()
        node.lose_volume()
    for node in nodes[1:]:
        node.start()
    start_in_doubt(founder, "RAFTMGR_CREATE_CLUSTER is no")


@scenario(durability=(), root=True, bare="the entry point of the image makes the installation")
def container_secrets(stage, _note):
    """the example's witness is untrusted with one secret, also after a loss; the HTTP port and the environment show nothing"""
    _, nodes = make_containers(stage, lambda name: {**example_variables(name),
                                                    "RAFTMGR_SETTINGS": "http_listen = '0.0.0.0:8008'"})
    witness = nodes[2]
    nodes[1].variables["RAFTMGR_HTTP_PASSWORD"] = "for-monitoring"

    def get(node, path, password=""):
        return node.execute("bash", "-c", GET, path, f"Authorization: Bearer {password}" if password else "Accept: */*").stdout

    def joins_untrusted():
        wait_for("the containers to form a cluster", lambda: settled(nodes) == "pg-0", FOUND_S, 0.5)
        expect(witness.execute("rmctl", "hba", "add", RULE, check=False).stderr, "untrusted witness")

    witness.variables["RAFTMGR_WITNESS_SECRET"] = os.urandom(32).hex()
    for node in nodes:
        node.start()
    wait_for("the mistake in the log", lambda: witness.host.count_in("has another RAFTMGR_WITNESS", "container.log"), FOUND_S)
    hold("a stranger causes no invitation", not nodes[0].host.count_in("is invited", "container.log"))
    witness.host.kill()
    witness.variables["RAFTMGR_WITNESS_SECRET"] = SECRETS["RAFTMGR_WITNESS_SECRET"]
    hold("the witness has no other secret", [name for name in witness.variables if name in SECRETS] == ["RAFTMGR_WITNESS_SECRET"])
    witness.start()
    joins_untrusted()
    witness.host.kill()
    witness.lose_volume()
    witness.start()
    wait_for("the second registration", lambda: witness.execute("ls", "/bitnami/postgresql/registered"), FOUND_S, 0.5)
    joins_untrusted()

    for node in nodes:
        for path in ("/status", "/metrics", "/cluster", "/ui"):
            expect(get(node, path), " 401 ")
        environments = node.execute("sh", "-c", "cat /proc/[0-9]*/environ 2>/dev/null; true").stdout
        hold("no process has a secret", "REPMGR_NODE_NAME" in environments and not any(map(environments.count, SECRETS.values())))
    expect(get(nodes[0], "/primary"), " 200 ", '{"state":"running","role":"primary"}')
    expect(get(nodes[1], "/metrics", "for-monitoring"), "raftmgr_failure_timeout_seconds")
    nodes[1].variables["RAFTMGR_SETTINGS"] += "\nhttp_password_file = ''"
    nodes[1].order_stop()
    nodes[1].wait_stopped()
    nodes[1].start()
    wait_for("the port that is open on purpose", lambda: " 200 " in get(nodes[1], "/status"), FOUND_S, 0.5)


@scenario(durability=(), root=True, bare="the entry point of the image makes the installation")
def container_password(stage, _note):
    """no restart undoes "rmctl role password"; a changed variable still counts where it is the right one"""
    _, nodes = make_containers(stage, example_variables)

    def set_variable(password):
        for node in nodes[:2]:
            write_file(os.path.join(node.root, "password"), password + "\n", 0o600, node.host.place.owner)

    def restart(*chosen):
        for node in chosen:
            node.order_stop()
        for node in chosen:
            node.wait_stopped()
        for node in chosen:
            node.start()
        return nodes[NAMES.index(wait_for("the containers to return", lambda: settled(nodes), FOUND_S, 0.5))]

    def change(*arguments):
        variables = [f"{name}={value}" for name, value in nodes[0].variables.items()]
        return nodes[0].execute("env", *variables, "rmctl", "role", "password", *arguments, timeout_s=60).stderr

    def has_password(node, password):
        return node.execute("cat", "/etc/raftmgr/pgpass").stdout == f"*:*:*:repmgr:{password}\n"

    def alter(server, password):
        server.sql(f"ALTER ROLE repmgr PASSWORD '{password}'")
        set_variable(password)

    for node in nodes:
        node.start()
    wait_for("the containers to form a cluster", lambda: settled(nodes) == "pg-0", FOUND_S, 0.5)
    set_variable("before-the-role")
    restart(nodes[1])
    hold("the variable is not used before the role has its password", not has_password(nodes[1], "before-the-role"))
    alter(nodes[0], "before-the-role")
    wait_for("the standby to use its variable without another restart", lambda: has_password(nodes[1], "before-the-role"), GOES_ON_S)

    alter(nodes[0], "by-hand")
    restart(*nodes)

    warning = change()
    generated = nodes[0].execute("cut", "-d:", "-f5", "/etc/raftmgr/pgpass").stdout.strip()
    primary = restart(*nodes)
    hold("the nodes have kept the new password", all(has_password(node, generated) for node in nodes[:2]))
    expect(warning, "a container with a new volume cannot join", "/etc/raftmgr/pgpass")

    standby = nodes[1] if primary is nodes[0] else nodes[0]
    standby.host.kill()
    standby.lose_volume()
    standby.start()
    wait_for("the refusal in the log", lambda: standby.host.count_in("set REPMGR_PASSWORD to the new one", "container.log"), FOUND_S)
    set_variable(generated)
    restart(standby)

    set_variable("too-early")
    restart(standby)
    hold("a variable that the primary refuses is not used", has_password(standby, generated))
    hold("there is no warning if the variable has the password", "new volume" not in change("/password"))

    alter(primary, "by-hand-again")
    standby.order_stop()
    standby.wait_stopped()
    standby.start()
    wait_for("the standby to use a variable that the primary accepts", lambda: has_password(standby, "by-hand-again"), GOES_ON_S)
    wait_for("the standby to run", lambda: standby.sql("SELECT 1"), FOUND_S, 0.5)
    restart(*nodes)  # the primary's daemon has the old password until then


@scenario(durability=(), root=True, bare="the entry point of the image makes the installation")
def container_password_late(stage, _note):
    """all containers restart together after "rmctl role password": the primary decides between the passwords once it is up"""
    # Where PostgreSQL's translations are installed, the server refuses a password in German.
    _, nodes = make_containers(stage, lambda name: {**example_variables(name), "LANG": "C.UTF-8", "LANGUAGE": "de"})

    def restart_all():
        for node in nodes:
            node.order_stop()
        for node in nodes:
            node.wait_stopped()
        for node in nodes:
            node.start()
        return nodes[NAMES.index(wait_for("the containers to return", lambda: settled(nodes), FOUND_S, 0.5))]

    def passwords():
        return {node.execute("cut", "-d:", "-f5", "/etc/raftmgr/pgpass").stdout.strip() for node in nodes[:2]}

    for node in nodes:
        node.start()
    wait_for("the containers to form a cluster", lambda: settled(nodes), FOUND_S, 0.5)
    nodes[0].execute("rmctl", "role", "password", timeout_s=60)
    generated = passwords()
    primary = restart_all()
    wait_for("the decision",
             lambda: all(node.host.count_in("keeping the password", "container.log") for node in nodes[:2]), GOES_ON_S)
    hold("an outdated variable is not used", passwords() == generated)

    primary.sql("ALTER ROLE repmgr PASSWORD 'by-hand'")
    for node in nodes[:2]:
        write_file(os.path.join(node.root, "password"), "by-hand\n", 0o600, node.host.place.owner)
    restart_all()
    hold("the variable has replaced the refused password", passwords() == {"by-hand"})


@scenario(durability=(), root=True, bare="the entry point of the image makes the installation")
def container_password_untried(stage, _note):
    """a primary without TLS cannot be asked for the right password, so a changed variable does not replace the one that works"""
    _, nodes = make_containers(stage, example_variables)
    for node in nodes:
        node.start()
    primary = nodes[NAMES.index(wait_for("the containers to form a cluster", lambda: settled(nodes), FOUND_S, 0.5))]
    standby = next(node for node in nodes[:2] if node is not primary)
    primary.sql("ALTER SYSTEM SET ssl = off")
    primary.sql("SELECT pg_reload_conf()")
    standby.order_stop()
    standby.wait_stopped()
    write_file(os.path.join(standby.root, "password"), "not-altered-yet\n", 0o600, standby.host.place.owner)
    standby.start()
    wait_for("the standby to return", lambda: settled(nodes), FOUND_S, 0.5)
    hold("it has kept its password", "not-altered-yet" not in standby.execute("cat", "/etc/raftmgr/pgpass").stdout)


def offer_conf(node, text):
    os.makedirs(os.path.join(node.root, "next"), 0o755, exist_ok=True)
    write_file(os.path.join(node.root, "next", "helm.conf"), text, 0o644)


def start_with_offer(node):
    """Starts a container with the offered file in conf.d, as Kubernetes does."""
    conf = os.path.join(node.root, "bitnami", "postgresql", "conf")
    run(["install", "-d", "-o", "postgres", conf, os.path.join(conf, "conf.d")])
    run(["cp", os.path.join(node.root, "next", "helm.conf"), os.path.join(conf, "conf.d")])
    node.start()


@scenario(durability=(), root=True, bare="the entry point of the image makes the installation")
def container_first_error(stage, _note):
    """a bad parameter at the first installation ends the container, whose log quotes PostgreSQL's error"""
    _, (founder, *_) = make_containers(stage, example_variables)
    offer_conf(founder, "shared_buffers = 1gb\n")
    start_with_offer(founder)
    wait_for("the founder's doubt", lambda: founder.host.count_in("founding no cluster", "container.log"), FOUND_S)
    founder.execute("touch", "/bitnami/postgresql/founds")
    wait_for("the end of the container", lambda: not founder.runs(), FOUND_S)
    hold("the log names the parameter", founder.host.count_in('invalid value for parameter "shared_buffers"', "container.log"))


def make_correctable(stage):
    """Returns a running cluster of three data nodes that watch /next."""
    _, nodes = make_containers(stage, lambda name: {
        **example_variables(NAMES[0]), "REPMGR_NODE_NAME": name, "REPMGR_NODE_NETWORK_NAME": name,
        "RAFTMGR_NEXT_CONF_DIR": "/next",
        "RAFTMGR_SETTINGS": "lease_ttl = 10s\nfailure_timeout = 5s\nraft_election_timeout = 1s"})
    for node in nodes:
        offer_conf(node, GOOD_CONF)
        start_with_offer(node)
    wait_for("the containers to form a cluster", lambda: settled(nodes), FOUND_S, 0.5)
    wait_for("the registrations", lambda: all(node.host.count_in("is registered", "container.log") for node in nodes), GOES_ON_S)
    return nodes


def start_with_error(nodes, chosen):
    """Restarts the chosen nodes with a mistyped parameter. Returns the name of the primary."""
    def bypassed():
        status = json.loads(nodes[2].execute("rmctl", "status", "--json", check=False).stdout or "{}")
        count = sum(problem["name"] == "config_error_bypassed" for problem in status.get("named_problems", []))
        return count == len(chosen) and (status["survivable"] or {}).get("one_more_failure") and status["primary"]["node_name"]
    for node in chosen:
        offer_conf(node, BAD_CONF)
        node.order_stop()
    for node in chosen:
        node.wait_stopped()
    for node in chosen:
        start_with_offer(node)
    return wait_for("the nodes to run with their earlier configuration", bypassed, FOUND_S, 1)


def restart_corrected(nodes, count):
    """Restarts the containers that stop themselves, until there were `count`. Returns their names in that order."""
    order = []
    deadline = time.monotonic() + count * FOUND_S
    while len(order) < count:
        stopping = [node for node in nodes if node.host.name not in order and node.host.count_in(SELF_STOP, "container.log")]
        if len(stopping) > 1 or time.monotonic() > deadline:
            raise Failure(f"after {order}, one node should stop, not {[node.host.name for node in stopping]}")
        if stopping and not stopping[0].runs():
            stopping[0].wait_stopped()
            start_with_offer(stopping[0])
            order.append(stopping[0].host.name)
        time.sleep(0.2)
    wait_for("the containers to return", lambda: settled(nodes), FOUND_S, 0.5)
    return order


@scenario(durability=(), root=True, bare="the entry point of the image makes the installation")
def container_correction(stage, note):
    """all nodes have a bad parameter, and get its correction together: the standbys restart one by one, and the primary last"""
    nodes = make_correctable(stage)
    primary = start_with_error(nodes, nodes)
    for node in nodes:
        offer_conf(node, GOOD_CONF)
    order = restart_corrected(nodes, len(nodes))
    note(f"stopped: {', '.join(order)}")
    hold("the primary has stopped last", order == [name for name in NAMES if name != primary] + [primary])


@scenario(durability=(), root=True, bare="the entry point of the image makes the installation")
def container_correction_turn(stage, _note):
    """neither a node that gets no correction nor one with a new volume and a bad parameter holds up a restart for good"""
    nodes = make_correctable(stage)
    hold("the first node is the primary", start_with_error(nodes, nodes[1:]) == "pg-0")
    offer_conf(nodes[0], "work_mem = 9MB\n")
    offer_conf(nodes[2], GOOD_CONF)
    wait_for("the second standby to stop", lambda: not nodes[2].runs(), FOUND_S, 0.5)
    hold("the node without a correction and the one without an error still run", nodes[0].runs() and nodes[1].runs())

    nodes[2].lose_volume()
    offer_conf(nodes[2], BAD_CONF)
    start_with_offer(nodes[2])
    wait_for("the clone", lambda: nodes[2].execute("ls", "/bitnami/postgresql/data/PG_VERSION"), FOUND_S, 0.5)
    for node in nodes[1:]:
        offer_conf(node, GOOD_CONF)
    for node in (nodes[2], nodes[1]):
        wait_for(f"{node.host.name} to stop", lambda node=node: not node.runs(), FOUND_S, 0.5)
        start_with_offer(node)
    wait_for("the containers to return", lambda: settled(nodes), FOUND_S, 0.5)


@scenario(durability=(), root=True, bare="the entry point of the image makes the installation")
def container_own_files(stage, _note):
    """a container leaves the user's hba.conf and pgpass alone, writes a mounted password file, and runs with a moved volume"""
    place, (node, *_) = make_containers(stage, example_variables)
    node.variables.update(REPMGR_PARTNER_NODES="pg-0", POSTGRESQL_VOLUME_DIR="/bitnami/postgresql/moved",
                          RAFTMGR_NEXT_CONF_DIR="/next")
    offer_conf(node, GOOD_CONF)
    volume = os.path.join(node.root, "bitnami", "postgresql", "moved")
    run(["install", "-d", "-o", "postgres", volume])
    own = "backup:5432:*:barman:other\n"
    write_file(os.path.join(volume, "pgpass"), own, 0o600, place.owner)
    write_file(os.path.join(node.root, "mounted", "hba.conf"), RULE, 0o600, place.owner)
    node.start()
    wait_for("the registration", lambda: not node.runs() or os.path.exists(os.path.join(volume, "registered")), FOUND_S)
    hold("a file without a namesake in conf.d is no correction", not node.host.count_in(SELF_STOP, "container.log"))
    expect(node.execute("cat", "/etc/raftmgr/hba.conf").stdout, RULE)
    expect(node.execute("cat", "/bitnami/postgresql/moved/pgpass").stdout, own)

    node.order_stop()
    node.wait_stopped()
    os.chmod(os.path.join(node.root, "mounted", "hba.conf"), 0o400)
    write_file(os.path.join(node.root, "mounted", "pgpass"), "", 0o600, place.owner)
    node.start()
    wait_for("the server to return", lambda: node.sql("SELECT pg_is_in_recovery()") == "f", FOUND_S, 0.5)
    expect(node.execute("cat", "/mounted/pgpass").stdout, "*:*:*:repmgr:repmgr")


@scenario(durability=(), root=True, bare="the entry point of the image makes the installation")
def deadlocks_in_containers(stage, note):
    """a deadlock on the standby, the witness and the primary ends without an operator, and no commit is lost"""
    def variables(name):
        return {**example_variables(name), "LD_PRELOAD": f"/programs/{LIBRARY}", "RAFTMGR_LIVE_HANG": "/tmp/fault",
                "RAFTMGR_SETTINGS": "\n".join(f"{key} = {value}" for key, value in SHORT_LIMIT.items())}
    place, nodes = make_containers(stage, variables)
    install_library(stage, place)
    for node in nodes:
        node.start()
    wait_for("the containers to form a cluster", lambda: settled(nodes) == "pg-0", FOUND_S, 0.5)
    writer = Client(place.host("client"), "writer", Trial.serial)
    Trial.serial += 1
    writer.start_writer({"dsn": f"host={nodes[0].host.address},{nodes[1].host.address} port={PORT} user=customuser "
                         f"dbname=customdatabase password={PASSWORD} connect_timeout=2"}, "--application")
    writer.wait_acks(100)
    started = nodes[1].sql("SELECT pg_postmaster_start_time()")
    for node in (nodes[1], nodes[2], nodes[0]):
        write_file(os.path.join(node.root, "tmp", "fault"), "deadlock")
        wait_for(f"a new daemon on {node.host.name}", lambda node=node: node.host.count_in(RESTARTED, "container.log"), END_S)
        check_record(read_file(node.host.path("container.log")), "hung", TURN)
        primary = wait_for("the cluster to recover", lambda: settled(nodes), FOUND_S, 0.5)
        hold("only the primary's hang causes a failover", (primary == "pg-0") == (node is not nodes[0]))
        writer.wait_acks(20, now_us())
    hold("the standby's server was not restarted", nodes[1].sql("SELECT pg_postmaster_start_time()") == started)
    writer.stop()
    stored = set(nodes[1].sql("SELECT id FROM live_rows", "customdatabase").split())
    hold("no acknowledged row is lost", all(str(row.id) in stored for row in writer.acks()))
    note(f"{len(writer.acks())} acknowledged")
    nodes[2].order_stop()
    nodes[2].wait_stopped()
    hold("the entry point logs a clean end", nodes[2].host.count_in("raftmgrd has ended with exit status 0\n", "container.log"))
