"""Compose projects, the commands of docs/containers.md, and a client that writes through the proxy.

The examples run as they are printed, with two exceptions that protect the user of the machine's own engine: the images have other
names, and Docker chooses the published port.
"""

import argparse
import contextlib
import json
import os
import re
import shutil
import subprocess
import tempfile

from checks import hold
from shell import Failure, Hopeless, read_file, run, wait_for, write_file

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
ROOT = os.path.join(TOP, "build", "docker")
EARLIER_TREE, PREVIOUS_TREE = os.path.join(ROOT, "earlier"), os.path.join(ROOT, "previous")
OWN_IMAGE, EARLIER_IMAGE, ADOPTING_IMAGE = "raftmgr-test", "raftmgr-test-earlier", "raftmgr-test-postgres"
PREVIOUS_IMAGE, PREVIOUS_ADOPTING_IMAGE = "raftmgr-test-previous", "raftmgr-test-previous-postgres"
PASSWORD = "for-the-application"
SETTLE_S = 180
BUILD_S = 3600
# psql prints a row only after its commit was acknowledged.
WRITER = """while :; do
    echo 'INSERT INTO written VALUES (gen_random_uuid()) RETURNING id, extract(epoch FROM now()) \\watch 0.05' | psql -XAtq "$0"
    sleep 0.1
done"""
# Some of these clients are always connecting when the proxy gives up a lost node.
CROWD = """rm -f /tmp/enough
until [ -e /tmp/enough ]; do psql -XAtq "$0" -c '' 2>/dev/null & sleep 0.1; done
wait"""
CROWD_END_S = 30
options = argparse.Namespace(base="postgres:17", earlier=False, jobs=1, needs=False, names=[])


class Skipped(Exception):
    """This machine lacks what a case needs."""


def docker(*words, check=True, timeout_s=SETTLE_S, **more):
    """Returns the output and the messages of a command of Docker."""
    done = run(["docker", *words], check, timeout_s, **more)
    return done.stdout + done.stderr


def has_base():
    """Returns whether the engine has the base image, or can pull it."""
    return any(run(["docker", "image", verb, options.base], False, BUILD_S).returncode == 0
               for verb in ("inspect", *(() if "OWN_ENGINE" in os.environ else ("pull",))))


def data_mount():
    """Returns the path of the base image's volume."""
    return next(iter(json.loads(docker("image", "inspect", "-f", "{{json .Config.Volumes}}", options.base))))


def as_tested(text):
    """Gives a text of the manual the test's names of the images, and the paths of the base image."""
    text = re.sub(r"(image:|-t) raftmgr\b", rf"\1 {OWN_IMAGE}", text).replace("127.0.0.1:5432:5432", "127.0.0.1::5432")
    if ":/var/lib/postgresql/data" in text:
        text = text.replace(":/var/lib/postgresql/data", f":{data_mount()}")
    return re.sub(r"postgres:17(?!\.)", options.base, text.replace("postgres:17.", "raftmgr-test-base:17."))


def example(name, tree=TOP):
    """Returns a file of docs/examples."""
    return as_tested(read_file(os.path.join(tree, "docs", "examples", name)))


def printed(phrase, tree=TOP):
    """Returns the first block of commands, or of YAML, after this phrase of the manual."""
    _, found, rest = read_file(os.path.join(tree, "docs", "containers.md")).partition(phrase)
    hold(f"the manual says '{phrase}'", found)
    indented, fenced = re.search(r"\n\n(?:((?:    .*\n)+)|```yaml\n((?s:.*?))```)", rest).groups()
    return as_tested(fenced or re.sub(r"(?m)^    ", "", indented))


def build(phrase, tree=TOP, stage="stage", tag=None):
    """Runs the manual's "docker build". With `stage`, a package that exists takes the place of the first stage."""
    words = printed(phrase).splitlines()[0].split()[1:]
    if tag:
        words[words.index("-t") + 1] = tag
    docker(*words, *([f"--build-context=build={os.path.join(ROOT, stage)}"] if stage else []), cwd=tree, timeout_s=BUILD_S)


class Project:
    """A directory with a compose.yaml. Its containers and volumes are removed at the end of a `with`."""

    def __init__(self, text, **services):
        self.directory = tempfile.mkdtemp(prefix="raftmgr-test-", dir=ROOT)
        os.chmod(self.directory, 0o755)
        self.name = os.path.basename(self.directory).rstrip("_") + "x"
        self.environment = {**os.environ, "COMPOSE_PROJECT_NAME": self.name}
        self.dsn = f"user=app password={PASSWORD} dbname=app"
        self.witness = "db3"
        self.write(".env", f"POSTGRES_PASSWORD={PASSWORD}\n")
        self.edit(text, **services)

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        if kind and kind is not Skipped:
            write_file(f"{self.directory}.log", self.compose("logs", "--no-color", check=False))
            print(f"    the containers' logs are in {self.directory}.log")
        label = f"--filter=label=com.docker.compose.project={self.name}"
        for listing, removal in ((("ps", "-a"), ("rm", "-fv")), (("volume", "ls"), ("volume", "rm")),
                                 (("network", "ls"), ("network", "rm"))):
            docker(*removal, *docker(*listing, "-q", label).split(), check=False)
        shutil.rmtree(self.directory)

    def edit(self, text=None, **services):
        """Replaces the file, and overrides keys of these services."""
        if text:
            self.write("compose.yaml", text)
        self.write("compose.override.yaml", json.dumps({"services": services}))

    def write(self, name, content, mode=0o644):
        """Writes a file of the project, and returns its path."""
        path = os.path.join(self.directory, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        os.chmod(os.path.dirname(path), 0o755)
        with open(path, "wb") as file:
            file.write(content if isinstance(content, bytes) else content.encode())
        os.chmod(path, mode)
        return path

    def write_secrets(self):
        """Makes new secrets for the nodes, as the manual does."""
        self.write(".env", f"POSTGRES_PASSWORD={PASSWORD}\n")
        self.shell(printed("Add three secrets"))

    def compose(self, *words, **more):
        """Returns the output of "docker compose"."""
        return docker("compose", *words, cwd=self.directory, env=self.environment, stdin=subprocess.DEVNULL, **more)

    def shell(self, script):
        """Runs commands of the manual, and returns their output."""
        write_file(os.path.join(self.directory, "commands"), script)
        done = run(["timeout", str(3 * SETTLE_S), "bash", "-e", "commands"], timeout_s=4 * SETTLE_S, cwd=self.directory,
                   env=self.environment, stdin=subprocess.DEVNULL, shown=[script])
        return done.stdout + done.stderr

    def container(self, service):
        """Returns the name of a service's container."""
        return f"{self.name}-{service}-1"

    def on(self, service, *argv, check=True):
        """Returns the output of a command in a service's container."""
        return run(["docker", "exec", self.container(service), *argv], check, SETTLE_S).stdout.strip()

    def state(self, service, field="Status"):
        """Returns a field of the container's state."""
        return docker("inspect", "-f", f"{{{{.State.{field}}}}}", self.container(service)).strip()

    def log(self, service):
        """Returns the container's log."""
        return docker("logs", self.container(service))

    def wait_log(self, service, *parts):
        """Waits until the container's log has each part. That is in vain once the container has ended."""
        def found():
            ended = self.state(service) == "exited"
            log = self.log(service)
            missing = [part for part in parts if part not in log]
            if missing:
                raise (Hopeless if ended else Failure)(f"the log of {service} lacks {missing}")
            return True
        wait_for(f"the log of {service}", found, SETTLE_S / 2, 0.5)

    def refuses(self, service, *parts):
        """Starts a service, which must end with an error that has each part."""
        self.compose("up", "-d", "--no-deps", "--force-recreate", service)
        self.wait_log(service, *parts)
        wait_for(f"the end of {service}", lambda: self.state(service) == "exited", SETTLE_S / 2, 0.5)
        hold("the container has failed", self.state(service, "ExitCode") != "0")

    def sql(self, statement, service="db"):
        """Runs a statement as the application."""
        return self.on(service, "psql", "-XAtq", f"host={service} connect_timeout=3 {self.dsn}", "-c", statement)

    def soon(self, statement, service="db"):
        """The same, as soon as it succeeds."""
        return wait_for(statement, lambda: [self.sql(statement, service)], SETTLE_S, 0.5)[0]

    def sql_from_host(self, statement):
        """Runs a statement through the published port."""
        port = self.compose("port", "db", "5432").strip().rpartition(":")[2]
        return run(["psql", "-XAtq", f"host=127.0.0.1 port={port} {self.dsn}", "-c", statement]).stdout.strip()

    def settled(self):
        """Waits until each of the three nodes is registered and one more failure is survivable. Returns the primary."""
        def primary():
            status = json.loads(self.on(self.witness, "rmctl", "status", "--json", check=False) or "{}")
            if not (status.get("survivable") or {}).get("one_more_failure") or \
                    sum(member["registered"] for member in status["members"]) != 3:
                raise Failure(f"not survivable: {status.get('survivable')} {status.get('problems')}")
            return status["primary"]["node_name"]
        return wait_for("the cluster", primary, SETTLE_S, 1)


class Writer:
    """A client in a container of its own, which commits rows through the proxy "db" and reconnects."""

    def __init__(self, project, image, route="host=db"):
        self.project = project
        self.image = image
        self.dsn = f"{route} {project.dsn}"
        self.name = f"{project.name}-writer"
        self.earlier = ""
        project.soon("CREATE TABLE written (id uuid PRIMARY KEY)")
        self.start()

    def start(self):
        """Starts the client, which has no timeouts of its own: the proxy must end its sessions."""
        docker("run", "-d", "--name", self.name, "--network", f"{self.project.name}_default", "--restart=always",
               f"--label=com.docker.compose.project={self.project.name}", "--no-healthcheck", "--stop-signal=KILL",
               "--entrypoint=bash", self.image, "-c", WRITER, self.dsn)
        self.goes_on()

    def remove(self):
        """Removes the client, and remembers its rows."""
        docker("kill", self.name)
        self.earlier += docker("logs", self.name)
        docker("rm", "-fv", self.name)

    def rows(self):
        """Returns the id and the time of each acknowledged row."""
        text = self.earlier + docker("logs", self.name, check=False)
        return [(key, float(moment)) for key, moment in re.findall(r"(?m)^([-0-9a-f]{36})\|([\d.]+)$", text)]

    def goes_on(self):
        """Waits for further rows."""
        count = len(self.rows())
        wait_for("the writer", lambda: len(self.rows()) > count + 10, SETTLE_S, 0.5)

    @contextlib.contextmanager
    def crowd(self):
        """Further clients keep connecting during the block. Each of them must get a session or an error."""
        with subprocess.Popen(["docker", "exec", self.name, "bash", "-c", CROWD, self.dsn]) as clients:
            try:
                yield
                docker("exec", self.name, "touch", "/tmp/enough")
                wait_for("the end of the clients that have connected meanwhile", lambda: clients.poll() is not None, CROWD_END_S)
            finally:
                clients.kill()

    def check(self, service="db"):
        """Fails unless the service has each acknowledged row."""
        acknowledged = {key for key, _ in self.rows()}

        def has_all():
            lost = acknowledged - set(self.project.sql("TABLE written", service).split())
            hold(f"{service} has all {len(acknowledged)} acknowledged rows, but it lacks {len(lost)}", not lost)
            return True
        wait_for(f"the rows on {service}", has_all, SETTLE_S / 6, 1)

    @contextlib.contextmanager
    def through(self, what):
        """After the block, the writer must go on, and the cluster must recover with each row. Reports the longest pause."""
        begun = len(self.rows()) - 1
        yield
        self.goes_on()
        self.project.settled()
        self.check()
        moments = [moment for _, moment in self.rows()[begun:]]
        print(f"    {what}: writes paused for {max(b - a for a, b in zip(moments, moments[1:])):.1f} s, and no row is lost")
