"""rmctl report: an archive that explains a failover, and has none of the secrets that were planted."""

import glob
import json
import os
import shlex
import signal
import stat
import tarfile

import manual
from checks import expect, hold, wait_says
from cluster import server_major
from lived.belongings import LANGUAGE, make_locale
from shell import read_file, run, wait_for, write_file
from trial import scenario

WAIT_S = 30
REPORT_S = 60
NUMBER = "73918264"   # a secret that looks like any number
# Each has its own marker. They are planted in the server's log, in three formats.
STATEMENTS = ("SELECT 'zqliteral',\n  'zqsecondline'\n-- LOG:  redo done at zqcomment\n",
              "CREATE ROLE app LOGIN PASSWORD 'zqrole'",
              f"SELECT 'zqinput {NUMBER}'::int",
              "CREATE TABLE zqtable (a text PRIMARY KEY); INSERT INTO zqtable VALUES ('zqdetail'), ('zqdetail')",
              "PREPARE p(text) AS SELECT $1; EXECUTE p('zqparameter')",
              "DO $$BEGIN RAISE LOG 'redo done at zqraised'; RAISE WARNING 'zqwarning'; PERFORM 1/0, 'zqcontext'; END$$",
              "select name from nodes where id = 1")
IN_LOG = ("zqliteral", "zqsecondline", "zqcomment", "zqrole", "zqinput", "zqtable", "zqdetail", "zqparameter", "zqraised",
          "zqwarning", "zqcontext", "zqapplication", "select name from", NUMBER)
PARAMETERS = (("archive_command", "true --password zqarchive"), ("app.pin", NUMBER), ("app.key", "zqshared"))
LOCAL = ("restore_command = 'false zqrestore %f'\nssl_passphrase_command = 'echo zqphrase'\n"
         "primary_conninfo = 'postgresql://repmgr:zquri@nowhere/repmgr'\nlog_statement = all\n")


def unpack(path):
    """Returns the files of an archive by their names, after the system's tar has accepted it."""
    run(["tar", "-tzf", path])
    hold("only its owner can read the archive", stat.S_IMODE(os.stat(path).st_mode) == 0o600)
    with tarfile.open(path) as archive:
        return {os.path.basename(member.name): archive.extractfile(member).read().decode()
                for member in archive if member.isfile()}


def report(node, secrets, as_root=False):
    """Runs the manual's command, checks that the archive has no secret, and returns its files."""
    words = shlex.split(manual.blocks("Report a bug", "emergencies.md")[0][0])[1:]
    directory = node.host.mkdir("reports")
    command = ["env", "-C", directory, node.cluster.program("rmctl"), "-f", node.conf, *words]
    name = (run(command, timeout_s=REPORT_S) if as_root else node.host.run(command, timeout_s=REPORT_S)).stdout.strip()
    hold("nothing else is left", os.listdir(directory) == [name])
    files = unpack(os.path.join(directory, name))
    os.rename(os.path.join(directory, name), node.host.path(f"last-{name}"))
    for file, text in files.items():
        leaks = [line for line in text.splitlines() if any(secret in line for secret in secrets)]
        hold(f"{file} of {node.name} has no secret: {leaks[:3]}", not leaks)
    return files


def plant(cluster, node):
    """Plants secrets through this node, the primary. Holds that they have arrived, and returns those without a marker."""
    for name, value in PARAMETERS:
        node.rmctl("config", "set", "--postgresql", name, value)
    node.rmctl("hba", "add", "host app nobody 192.0.2.1/32 ldap ldapserver=localhost ldapbasedn=x ldapbinddn=y "
               "ldapbindpasswd=zqldap")
    invitation = json.loads(node.rmctl("member", "invite", "--expires", "1h").stdout)["secret"]
    for statement in STATEMENTS:
        node.host.run(["env", "PGAPPNAME=zqapplication", *node.psql("app"), "-c", statement], check=False)
    logs = glob.glob(node.host.path("log", "postgresql.*"))
    hold(f"the server logs in each format: {logs}", len(logs) >= (3 if server_major() >= 15 else 2))
    for path in logs:
        wait_for(f"the secrets in {path}", lambda path=path: expect(read_file(path), *IN_LOG) is None, WAIT_S, 0.2)
    expect(node.rmctl("config", "export").stdout, "zqarchive", "zqshared", "zqldap", NUMBER)
    return [invitation, cluster.password, read_file(node.host.path("secret")).strip()]


def found(stage):
    """A cluster whose standby logs in Russian, and whose hooks print a secret."""
    cluster = stage.new_cluster()
    cluster.password = "a1b2c3d4e5f6a7b8"
    for node in cluster.nodes:
        node.settings.update(log_file=node.host.path("raftmgrd.log"))
    for node in cluster.data_nodes:
        node.settings.update(post_promote=f"echo {NUMBER} zqhook >>{node.settings['log_file']}; exit 3",
                             restore_backup_command="false zqbackup")
    cluster.nodes[1].host.variables.update(LOCPATH=make_locale(cluster.place))
    cluster.found()
    for node in cluster.data_nodes:
        node.write_local_conf(LOCAL + f"log_destination = 'stderr,csvlog{',jsonlog' if server_major() >= 15 else ''}'\n" +
                              f"lc_messages = '{LANGUAGE}'\n" * (node is cluster.nodes[1]))
        node.sql("SELECT pg_reload_conf()")
    return cluster


@scenario(durability=(), root=True, bare="it sets up its own logs and commands")
def bug_report(stage, note):
    """a report explains a failover and has no planted secret, also without a majority and without a daemon"""
    cluster = found(stage)
    (old, new), witness = cluster.data_nodes, cluster.witnesses[0]
    secrets = ["zq", NUMBER, "select name", "SELECT ", *plant(cluster, old)]
    old.host.kill()
    cluster.wait_primary(old)
    with open(os.path.join(new.data, "pg_hba.conf"), "a", encoding="utf-8") as file:
        file.write("host all all samenet ldap zqoption\n")
    wait_says(new, "not in name=value format", "post_promote failed")
    expect(read_file(new.settings["log_file"]), "zqhook", NUMBER)
    for statement in STATEMENTS:
        new.host.run([*new.psql("app"), "-c", "SET synchronous_commit = local", "-c", statement], check=False)
    wait_for("a log in Russian", lambda: "ОШИБКА" in read_file(new.host.path("log", "postgresql.log")), WAIT_S, 0.2)

    files = report(new, secrets)
    expect(files["missing.txt"], "Nothing is missing")
    expect(files["status.txt"], f"accepts writes on {new.name}", "post_promote failed")
    expect(files["events.json"], "raftmgr_elect")
    expect(files["raftmgrd.log"], "command=fence", "lease.gained")
    expect(files["postgresql-collector.log"], "received promote request", "selected new timeline ID: 2", "22P02")
    expect(files["cluster-settings.conf"], "durability = 'quorum'", "archive_command = '[removed]'")
    expect(files["versions.txt"], "rmctl (raftmgr)", "postgres (PostgreSQL)")
    expect(report(witness, secrets)["missing.txt"], "Nothing is missing")

    files = report(old, secrets, as_root=True)
    expect(files["missing.txt"], "status, events")
    expect(files["pg_controldata.txt"], "in production")
    expect(files["postgresql.conf"], "primary_conninfo = 'host=nowhere user=repmgr dbname=repmgr'")
    note("after a failover, on a witness, and as root without a daemon")

    witness.host.kill()
    wait_for("the loss of the majority", lambda: "ut off" in new.status_text(), WAIT_S, 0.3)
    expect(report(new, secrets)["status.txt"], "ut off")
    new.daemon.send_signal(signal.SIGSTOP)
    expect(report(new, secrets)["missing.txt"], "does not answer")
    new.daemon.send_signal(signal.SIGCONT)
    check_bad_input(old, secrets)


def check_bad_input(old, secrets):
    """On a node whose daemon is down: a file that hangs, an archive that exists, and a raftmgr.conf with errors."""
    hanging = os.path.join(old.data, "global", "pg_control")
    os.rename(hanging, hanging + ".kept")
    os.mkfifo(hanging, 0o666)
    files = report(old, secrets)
    expect(files["missing.txt"], "pg_controldata.txt: ")
    expect(files["raftmgrd.log"], "lease.gained")
    os.rename(hanging + ".kept", hanging)

    taken = old.host.path("taken.tar.gz")
    write_file(taken, "mine", owner=old.host.place.owner)
    expect(old.rmctl("report", taken, check=False).stderr, "exists already")
    hold("a file is not replaced", read_file(taken) == "mine")
    write_file(old.conf, read_file(old.conf) + "conninfo = 'host=a password=zqconf'\npriority = zqtypo\n",
               owner=old.host.place.owner)
    old.rmctl("report", "--force", taken)
    files = unpack(taken)
    expect(files["missing.txt"], "raftmgr.conf: ")
    hold("a broken raftmgr.conf reveals nothing", not any("zq" in text for text in files.values()))
