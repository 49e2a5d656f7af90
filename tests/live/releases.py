"""Clusters whose hosts run different versions of raftmgr, and the history that an upgrade must keep."""

import glob
import os
import shutil

from acks import Load, lost_rows, overlap_us
from cluster import Cluster
from shell import Failure, build_directory, now_us, wait_for, write_file

FORMATS = ("02c6a0d", "33cd4d1", "aa441fe", "e1b0a56", "a03d0e2", "31aa709", "afce6ae", "77d6acd", "3f715944")
FORMAT_0, FORMAT_1, FORMAT_2, FORMAT_3 = FORMATS[:4]
FORMAT_8 = FORMATS[8]
RELEASE_9 = "e8f4c8af"      # 0.9.0, which has added no format
TODAY = "today"
NEWEST = 8                  # the format of TODAY
PROGRAMS = ("raftmgrd", "rmctl", "raftmgr-guard")
LATER_PROGRAMS = ("raftmgr-worker", "raftmgr-fence-*.so")  # not each release has them
SNAPSHOT_ENTRIES = 1024     # after so many entries a member takes a snapshot
PATIENCE_S = 90
MEMBER_FACTS = ("node_id", "node_name", "kind", "location", "priority", "registered", "address", "slot")


def programs_of(release):
    """Where `make releases` has built them. A path names a directory of programs."""
    if os.path.isabs(release):
        return release
    if release == TODAY:
        return os.path.join(build_directory(), "bin")
    found = os.path.join(build_directory(), "releases", release, "build", "bin")
    if not os.path.exists(os.path.join(found, "raftmgrd")):
        raise Failure(f"{found}/raftmgrd is missing: run 'make releases'")
    return found


class MixedCluster(Cluster):
    """Each host has its own programs. All begin with those of one release."""

    superuser = True

    def __init__(self, *args, release, **kwargs):
        super().__init__(*args, **kwargs)
        self.load = None
        for name in PROGRAMS:  # a program runs in the directory of its host
            write_file(self.program(name), f'#!/bin/sh\nexec "$PWD/bin/{name}" "$@"\n', 0o755)
        for node in self.nodes:
            self.install(node, release)

    @staticmethod
    def install(node, release):
        """Replaces the files as a package does. Processes that run keep the old ones."""
        later = [name for pattern in LATER_PROGRAMS for name in glob.glob(pattern, root_dir=programs_of(release))]
        for name in (*PROGRAMS, *later):
            path = os.path.join(node.host.mkdir("bin"), name)
            shutil.copy(os.path.join(programs_of(release), name), path + ".new")
            os.replace(path + ".new", path)

    def replace(self, node, release):
        """Installs a release, and restarts the daemon."""
        self.install(node, release)
        if node.daemon_runs():
            node.stop_daemon()
        node.start_daemon()
        self.wait_control(node)

    def start_load(self):
        self.load = Load(self, 0, pause_ms=20, limit_ms=2000, pinned=False)
        self.writes_go_on()

    def writes_go_on(self):
        self.load.main.wait_acks(10, now_us(), PATIENCE_S)

    def check_rows(self):
        """Stops the load. Every acknowledged row is on every data node, and two never acknowledged at once."""
        self.writes_go_on()
        self.load.stop()
        lost = lost_rows(self, self.load)
        if lost:
            raise Failure(f"acknowledged rows are lost: { {name: ids[:5] for name, ids in lost.items()} }")
        certain, _, witness = overlap_us(self.load.rows())
        if certain:
            raise Failure(f"two nodes acknowledged writes: {witness}")
        return f"{len(self.load.main.acks())} acknowledged rows are there"

    def postmasters(self):
        return {node.name: node.postmaster() for node in self.data_nodes}

    def switch_over(self):
        primary = self.wait_settled(PATIENCE_S)
        target = next(node for node in self.data_nodes if node is not primary)
        wait_for(f"a switchover to {target.name}", lambda: self.primary() is target or not target.rmctl(
            "propose-switchover", "--to", target.name, timeout_s=PATIENCE_S).returncode, PATIENCE_S, 0.5)
        self.wait_settled(PATIENCE_S)

    def fail_over(self):
        """The host of the primary is lost, and comes back as a standby."""
        lost = self.wait_settled(PATIENCE_S)
        lost.host.kill()
        self.wait_primary(not_node=lost, deadline_s=PATIENCE_S)
        if self.load:
            self.writes_go_on()
        lost.boot()
        self.wait_settled(PATIENCE_S)

    def fill_log(self):
        """Changes a setting until the members that run have a snapshot."""
        leader = wait_for("a Raft leader", self.leader, PATIENCE_S)
        for number in range(SNAPSHOT_ENTRIES):
            wait_for("a setting to change", lambda value=f"{2000 + number}kB": leader.ask(
                "config_set", name="maximum_lag_on_failover", value=value), PATIENCE_S)
        running = [node for node in self.nodes if node.daemon_runs()]
        wait_for("snapshots", lambda: all(has_snapshot(node) for node in running), PATIENCE_S)

    def live_through_history(self):
        """A changed setting, a switchover and a failover."""
        value = f"{60 + self.status()['primary']['token']}ms"
        # A node that has not applied the last change of a setting yet refuses the next one.
        wait_for("a setting to change", lambda: self.config_set("raft_heartbeat", value) is None, PATIENCE_S)
        del self.settings["raft_heartbeat"]
        self.switch_over()
        self.fail_over()


def has_snapshot(node):
    return any(name.startswith("snapshot-") for name in os.listdir(node.host.path("state", "raft")))


def agreed_facts(node):
    """What this node's daemon says of the agreed state, in the terms that every release has."""
    status = node.ask("status")
    events = node.ask("cluster_event", limit=0)["events"]
    return {
        "cluster": {name: status["cluster"][name] for name in ("id", "system_identifier", "epoch")},
        "paused": status["paused"],
        "primary": status["primary"] and {name: status["primary"][name] for name in ("node_id", "token", "timeline")},
        "members": [{name: member[name] for name in MEMBER_FACTS} for member in status["members"]],
        "settings": node.ask("config_show")["cluster"],
        "events": [(event["timestamp"][:19], event["node_id"], event["event"], event["details"]) for event in events],
    }


def check_kept(before, node):
    """The node knows all that was known before. Settings and events may have been added."""
    now = agreed_facts(node)
    now["settings"] = {name: now["settings"].get(name) for name in before["settings"]}
    newest = before["events"][0]
    if newest not in now["events"]:
        raise Failure(f"{node.name} has lost the event {newest}: {now['events']}")
    now["events"] = now["events"][now["events"].index(newest):]
    wanted = {**before, "events": before["events"][:len(now["events"])]}  # new events push the oldest ones out
    for name, value in wanted.items():
        if now[name] != value:
            raise Failure(f"{name} on {node.name}: {now[name]}, but before the upgrade: {value}")
