"""Unsafe settings and a broken backup tool are reported before they do harm, and never cost a standby its data."""

import time
from pathlib import Path

import named_problems
from checks import hold
from helpers.archives import RESTORING_STANDBY_MAJOR, Archive, await_rows, remove_old_wal
from shell import wait_for, write_file
from trial import scenario
from wal import BARE, SAID_S, write_segments

OF_ARCHIVE = {"archive_program_missing", "archive_program_fails", "restore_program_missing", "restore_command_fails"}
CLONE_WOULD_BEGIN_S = 15
SLOW_ARCHIVE_S = 120


def reload_with(node, lines):
    node.write_local_conf(lines)
    node.sql("SELECT pg_reload_conf()")


def await_exit_0(node, command=("status",)):
    wait_for(f"{command} to exit with 0", lambda: node.rmctl(*command, check=False).returncode == 0, SAID_S, 0.5)


@scenario(durability=(), bare="it changes the settings before the registration")
def unsafe_settings(stage, _note):
    """fsync and full_page_writes that are off cause warnings, by the values in effect, and change no exit status"""
    cluster = stage.new_cluster()
    primary, standby = cluster.data_nodes
    for node in cluster.nodes:
        node.configure(join=[] if node is primary else [primary])
    cluster.initdb(primary)
    reload_with(primary, "fsync = off\nFull_Page_Writes = 'no'\n")
    said = [cluster.begin(primary), primary.rmctl("config", "check").stderr]
    hold(f"both commands warn: {said}", all("fsync is off" in one and "full_page_writes is off" in one for one in said))
    standby.write_local_conf("fsync = off\nfsync = on\n")
    for node in cluster.nodes[1:]:
        cluster.join(node)
    await_exit_0(primary, ("node", "check"))
    primary.write_local_conf()
    hold("the value in effect counts", "fsync is off" in primary.rmctl("node", "check").stderr)
    primary.write_local_conf("fsync = off\nfull_page_writes = off\n")
    named_problems.wait(standby, "fsync_off", primary)
    named_problems.wait(standby, "full_page_writes_off", primary)
    await_exit_0(standby)
    hold("an overridden line causes no warning", "fsync" not in standby.rmctl("config", "check").stderr
         and "fsync_off" not in named_problems.names(standby, standby))
    reload_with(primary, "")
    named_problems.wait_gone(standby, "fsync_off")
    named_problems.wait_gone(standby, "full_page_writes_off")


@scenario(durability=(), bare=BARE)
def restore_program_missing(stage, _note):
    """a new standby without the program of restore_command streams; the clone and status name that program"""
    cluster = Archive(stage).cluster
    primary, standby = cluster.data_nodes
    tool = cluster.client.path("tool")
    cluster.conf += f"restore_command = '{tool} %f %p'\n"
    standby.settings["rejoin"] = "clone"
    for node in cluster.nodes:
        node.configure(join=[] if node is primary else [primary])
    cluster.initdb(primary)
    cluster.begin(primary)
    cluster.join(cluster.witnesses[0])
    said = cluster.clone(standby, primary, "--dry-run").stderr
    cluster.join(standby)
    hold(f"the clone warns before it copies: {said}", f"restore_command needs the program '{tool}'" in said)
    hold("status names the program", tool in named_problems.wait(primary, "restore_program_missing", standby)["text"])
    await_exit_0(primary)
    await_exit_0(standby, ("node", "check"))
    hold("node check warns", tool in standby.rmctl("node", "check").stderr)

    write_file(tool, "#!/bin/sh\nno-such-tool\n", 0o755)
    standby.sql("ALTER SYSTEM SET archive_command = 'no-such-tool %p'")
    standby.sql("SELECT pg_reload_conf()")
    named_problems.wait(primary, "restore_command_fails", standby)
    named_problems.wait(primary, "archive_program_missing", standby)
    write_file(tool, "#!/bin/sh\nexit 1\n", 0o755)
    standby.sql("ALTER SYSTEM RESET archive_command")
    standby.sql("SELECT pg_reload_conf()")
    wait_for("the notes to end", lambda: not named_problems.names(primary) & OF_ARCHIVE, SAID_S, 0.5)

    Path(tool).unlink()
    primary.host.kill()
    cluster.wait_primary(not_node=primary)
    primary.boot()
    cluster.wait_settled()
    hold("no node was repaired", not any(node.host.count_in("STANDBY_REPAIR", "daemon.log") for node in cluster.data_nodes))


@scenario(durability=(), bare=BARE, min_pg=RESTORING_STANDBY_MAJOR)
def restore_command_needed(stage, _note):
    """a standby whose WAL is only in the archive waits for a broken restore_command, even with rejoin = clone"""
    archive = Archive(stage)
    cluster = archive.cluster
    primary, standby = cluster.data_nodes
    tool = archive.host.path("tool")
    sound = f"#!/bin/sh\ncp {archive.folder}/$1 $2\n"
    write_file(tool, sound, 0o755)
    standby.settings.update(rejoin="clone", restore_command=f"{tool} %f %p")
    archive.found()
    directory = Path(standby.data).stat().st_ino
    standby.host.kill()
    write_segments(primary, 3)
    archive.await_all(primary)
    remove_old_wal(primary)
    write_file(tool, "#!/bin/sh\nexit 255\n", 0o755)
    standby.boot()
    named_problems.wait(primary, "restore_command_needed", standby)
    time.sleep(CLONE_WOULD_BEGIN_S)
    hold(f"no rebuild is offered: {primary.status_text()}", "reinit" not in primary.status_text())
    write_file(tool, sound, 0o755)
    await_rows(standby, primary)
    await_exit_0(primary)
    hold("the standby has kept its data", Path(standby.data).stat().st_ino == directory)


@scenario(durability=(), bare=BARE, min_pg=RESTORING_STANDBY_MAJOR)
def restore_command_runs_alone(stage, _note):
    """a slow restore_command with a fixed temporary file is not disturbed by the request for an absent file"""
    archive = Archive(stage)
    primary, standby = archive.cluster.data_nodes
    tool, download, spoiled = (standby.host.path(name) for name in ("tool", "download", "spoiled"))
    write_file(tool, "#!/bin/sh\nexit 1\n", 0o755)
    standby.settings.update(rejoin="clone", restore_command=f"{tool} %f %p")
    archive.found()
    directory = Path(standby.data).stat().st_ino
    standby.host.kill()
    write_segments(primary, 3)
    archive.await_all(primary)
    remove_old_wal(primary)
    write_file(tool, f"#!/bin/sh\ntrap 'rm -f {download}' EXIT\ncp {archive.folder}/$1 {download} || exit 1\n"
                     f"sleep 5\nmv {download} $2 || {{ touch {spoiled}; exit 1; }}\n", 0o755)
    standby.boot()
    wait_for("the stream", lambda: primary.value(
        "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'") == "1", SLOW_ARCHIVE_S, 0.5)
    hold("the standby has kept its data", Path(standby.data).stat().st_ino == directory)
    hold("no download was spoiled", not Path(spoiled).exists())
    write_file(tool, "#!/bin/sh\nexit 1\n", 0o755)


@scenario(durability=(), bare=BARE, min_pg=RESTORING_STANDBY_MAJOR)
def restore_command_goes_first(stage, _note):
    """the server waits for no test of restore_command: a running one is ended, and none begins during a catch-up"""
    archive = Archive(stage)
    primary, standby = archive.cluster.data_nodes
    tool, calls = standby.host.path("tool"), Path(standby.host.path("calls"))
    write_file(tool, f"#!/bin/sh\necho $1 >>{calls}\ncase $1 in 7FFFFFFF*) sleep 19; echo ended >>{calls};; esac\n"
                     f"cp {archive.folder}/$1 $2 && sleep 2\n", 0o755)
    standby.settings.update(restore_command=f"{tool} %f %p")
    archive.found()
    wait_for("a test", lambda: calls.read_bytes().endswith(b"7FFFFFFF.history\n"), SAID_S, 0.2)
    calls.write_bytes(b"")
    primary.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
    hold("the server has not waited", b"ended" not in wait_for("the server's call", calls.read_bytes, SAID_S))

    standby.host.kill()
    write_segments(primary, 6)
    archive.await_all(primary)
    remove_old_wal(primary)
    calls.write_bytes(b"")
    standby.boot()
    await_rows(standby, primary)
    hold(f"no test came between the server's calls: {calls.read_bytes()}", b"7FFFFFFF.history\n0" not in calls.read_bytes())


@scenario(durability=(), bare=BARE)
def sound_archive_commands(stage, _note):
    """a tool in the server's own PATH that exits with 1 causes no note, and archive_command is never tried"""
    archive = Archive(stage)
    archive.found()
    primary, standby = archive.cluster.data_nodes
    folder, calls = standby.host.mkdir("tools"), Path(standby.host.path("calls"))
    write_file(f"{folder}/own-tool", f'#!/bin/sh\necho "$1 $2" >>{calls}\nexit 1\n', 0o755)
    write_file(f"{standby.data}/environment", f"PATH = '{folder}:/usr/bin:/bin'\n", 0o644)
    standby.sql("ALTER SYSTEM SET archive_command = 'cat %p | own-tool push %f'")
    standby.write_local_conf("restore_command = 'umask 077; KEY=1 timeout 9 own-tool get %f %p'\n")
    standby.rmctl("restart", timeout_s=SAID_S)
    wait_for("the request for an absent file", lambda: calls.exists() and b"7FFFFFFF" in calls.read_bytes(), SAID_S, 0.5)
    primary.rmctl("switchover", "--dry-run")
    hold("there is no note", not named_problems.names(primary) & OF_ARCHIVE)
    hold("nothing was archived", b"push" not in calls.read_bytes())


@scenario(durability=(), lived_in=True)
def pgbackrest_unconfigured(stage, _note):
    """a standby whose pgBackRest lacks the stanza is reported, also without a restore_command"""
    cluster = stage.new_cluster()
    cluster.found()
    primary, standby = cluster.data_nodes
    primary.rmctl("switchover", "--dry-run")
    hold("a working pgBackRest causes no note", not named_problems.names(primary) & OF_ARCHIVE)
    standby.sql("ALTER SYSTEM SET archive_command = 'pgbackrest --stanza=none --compress-type=zst archive-push %p'")
    for command, name in (("pgbackrest --stanza=none archive-get %f %p", "restore_command_fails"),
                          ("", "archive_program_fails")):
        standby.sql(f"ALTER SYSTEM SET restore_command = '{command}'")
        standby.sql("SELECT pg_reload_conf()")
        named_problems.wait(primary, name, standby)
    standby.sql("ALTER SYSTEM RESET archive_command")
    standby.sql("ALTER SYSTEM RESET restore_command")
    standby.sql("SELECT pg_reload_conf()")
    named_problems.wait_gone(primary, "archive_program_fails")
