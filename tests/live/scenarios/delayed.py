"""A delayed standby beside changes of the primary."""

import named_problems
from checks import hold
from helpers.logical import NATIVE, NativeCluster, has_slot, power_off
from shell import stays, wait_for, write_file
from trial import scenario, variant

COMMAND_S = 60
RECEIVES_S = 40


def wait_received(primary, delayed):
    """Writes a segment, and waits until the delayed standby's slot has passed it."""
    primary.sql("SELECT pg_logical_emit_message(true, 'test', 'x'), pg_switch_wal()")
    position = primary.value("SELECT pg_current_wal_lsn()")
    primary.sql("SELECT pg_logical_emit_message(true, 'test', 'x')")
    query = f"SELECT 1 FROM pg_replication_slots WHERE slot_name = 'repmgr_slot_{delayed.number}' AND restart_lsn > '{position}'"
    wait_for("the delayed standby to receive WAL", lambda: primary.sql(query), RECEIVES_S, 0.3)


def set_delay(primary, node, delay):
    primary.rmctl("member", "set", node.name, "recovery_min_apply_delay", delay)
    wait_for("the delay", lambda: node.value("SHOW recovery_min_apply_delay") == delay, RECEIVES_S)


@variant("delayed-misses-a-timeline", "also if the timeline between them has several segments", {"segments": 2})
@scenario(durability=(), root=True, bare="an archive would end the segment at each switchover")
def delayed_misses_two_switchovers(stage, _note, segments=0):
    """a delayed standby that has missed two switchovers within one segment still knows its end of WAL after a restart"""
    cluster = stage.cluster = stage.new_cluster(3, 0)
    cluster.found()
    first, second, delayed = cluster.data_nodes
    set_delay(first, delayed, "1h")
    wait_received(first, delayed)
    power_off(delayed)
    for node in (second, first):
        node.rmctl("switchover", node.name, timeout_s=COMMAND_S)
        for _ in range(segments):
            node.sql("SELECT pg_logical_emit_message(true, 'test', 'x'), pg_switch_wal()")
    segment = first.value("SELECT pg_walfile_name(pg_current_wal_lsn())")
    delayed.boot()

    def is_removed():
        wait_received(first, delayed)
        return not any(node.sql(f"CHECKPOINT; SELECT 1 FROM pg_ls_waldir() WHERE substr(name, 9) = '{segment[8:]}'",
                                timeout_s=COMMAND_S) for node in (first, second))
    wait_for("the others to remove that segment", is_removed, COMMAND_S, 2)
    power_off(delayed)
    second.rmctl("switchover", second.name, timeout_s=COMMAND_S)
    delayed.boot()      # it reads its end from disk, to compare it with the new timeline
    wait_received(second, delayed)
    hold("it has found its end on the third timeline", delayed.host.count_in("from=stopped to=starting timeline=3", "daemon.log"))
    first.rmctl("member", "set", delayed.name, "recovery_min_apply_delay", "0")
    cluster.wait_settled()


@scenario(durability=(), bare="it changes a parameter of the cluster")
def delayed_replays_parameter(stage, _note):
    """max_connections is raised and lowered again within the delay. Replaying that leaves a note, and status exits with 0"""
    cluster = stage.cluster = stage.new_cluster(3, 0)
    cluster.found()
    delayed = cluster.data_nodes[2]
    set_delay(cluster.primary(), delayed, "1h")
    wait_received(cluster.primary(), delayed)
    usual = delayed.value("SHOW max_connections")
    for value in ("150", usual):
        cluster.primary().rmctl("config", "set", "--postgresql", "max_connections", value)
        named_problems.wait(cluster.primary(), "restart_pending")
        cluster.primary().rmctl("restart", "--pending", timeout_s=2 * COMMAND_S)
    primary = cluster.primary()
    set_delay(primary, delayed, "10ms")
    named_problems.wait(primary, "parameter_left_higher", delayed, COMMAND_S)
    wait_for("status to exit with 0", lambda: primary.rmctl("status", check=False).returncode == 0, COMMAND_S, 0.5)
    named_problems.follow(primary, "parameter_left_higher", delayed)
    hold("it has the cluster's value", delayed.value("SHOW max_connections") == usual)


def found_with_feedback(stage):
    """Returns a primary, and a standby whose slot there has an xmin."""
    cluster = stage.cluster = stage.new_cluster(3, 0, kind=NativeCluster)
    cluster.more_settings = "hot_standby_feedback = on\n"
    cluster.found()
    primary, _, standby = cluster.data_nodes
    primary.sql("CREATE TABLE passing (id int)", database="app")
    wait_for("its feedback", lambda: has_slot(primary, "repmgr_slot_3", "xmin IS NOT NULL"), RECEIVES_S, 0.3)
    return primary, standby


def wait_replaced(primary, delayed):
    """Waits until pg_receivewal receives in place of the server."""
    wait_for("the server's receiver to end", lambda: not delayed.sql("SELECT 1 FROM pg_stat_wal_receiver"), RECEIVES_S, 0.3)
    wait_received(primary, delayed)


def is_vacuumed(primary):
    primary.sql("VACUUM passing", database="app")
    return primary.value("SELECT pg_relation_size('passing')", database="app") == "0"


def stream_as_other_role(primary, standby):
    """The standby streams as a role whose line in the password file is only for replication."""
    cluster = primary.cluster
    primary.sql("CREATE ROLE streamer LOGIN REPLICATION PASSWORD 'other'")
    for node in cluster.data_nodes:
        with open(f"{node.data}/pg_hba.conf", "a", encoding="utf-8") as file:
            file.write("host replication streamer samenet scram-sha-256\n")
        node.sql("SELECT pg_reload_conf()")
    standby.configure(cluster.others(standby), replication_user="streamer")
    cluster.permit(standby)
    write_file(standby.host.path("passfile"), f"*:*:*:repmgr:{cluster.password}\n*:*:replication:streamer:other\n", 0o600,
               cluster.place.owner)
    standby.stop_daemon()
    standby.start_daemon()
    cluster.wait_settled()
    primary.rmctl("restart", standby.name, timeout_s=COMMAND_S)  # a start writes primary_conninfo again
    wait_for("its stream", lambda: primary.sql("SELECT 1 FROM pg_stat_replication WHERE usename = 'streamer'"), RECEIVES_S, 0.3)
    cluster.wait_settled()


@variant("delayed-releases-rows-as-streamer", "also with a password that is only for replication", {"other_role": True})
@scenario(**NATIVE)
def delayed_releases_rows(stage, _note, other_role=False):
    """a delayed standby holds back VACUUM while its server sends feedback, and no longer after a restart"""
    primary, delayed = found_with_feedback(stage)
    if other_role:
        stream_as_other_role(primary, delayed)
    set_delay(primary, delayed, "1h")
    primary.sql("INSERT INTO passing SELECT generate_series(1, 1000); DELETE FROM passing", database="app")
    wait_received(primary, delayed)
    stays("the rows that the operator's feedback keeps", lambda: not is_vacuumed(primary), 3, 1)
    primary.rmctl("restart", delayed.name, timeout_s=COMMAND_S)
    wait_replaced(primary, delayed)
    hold("its slot holds no rows", has_slot(primary, "repmgr_slot_3", "xmin IS NULL AND catalog_xmin IS NULL"))
    wait_for("VACUUM to remove the rows", lambda: is_vacuumed(primary), RECEIVES_S, 1)


@scenario(**NATIVE)
def delayed_keeps_catalog(stage, _note):
    """after a lost connection, a delayed standby's slot holds only the catalog rows that its own logical slot needs"""
    primary, delayed = found_with_feedback(stage)
    cluster = stage.cluster
    creation = cluster.client.start([f"{cluster.pg}/pg_recvlogical", "-S", "own", "--create-slot", "-d",
                                     f"{delayed.conninfo} dbname=app password={cluster.password}"], "receiver.log")
    wait_for("the slot", lambda: primary.sql("SELECT pg_log_standby_snapshot()") and creation.poll() == 0, 20, 0.3)
    needed = delayed.value("SELECT catalog_xmin FROM pg_replication_slots WHERE slot_name = 'own'")
    set_delay(primary, delayed, "1h")
    wait_received(primary, delayed)
    primary.sql("SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots WHERE slot_name = 'repmgr_slot_3'")
    wait_replaced(primary, delayed)
    hold("only the catalog is held", has_slot(primary, "repmgr_slot_3", f"xmin IS NULL AND catalog_xmin = '{needed}'"))
