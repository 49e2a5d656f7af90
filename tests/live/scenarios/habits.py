"""Set-ups from reports of other failover managers' users, which must outlive each change of the primary."""

import os

import named_problems
from checks import wait_says
from cluster import server_major
from helpers.archives import Archive
from helpers.backups import begin_slow_backup
from helpers.hba import LATER, RULE, logs_in
from helpers.logical import keep_local
from helpers.rewinds import BARE, WAIT_S, come_back_rewound, diverge, expect
from helpers.server_settings import named
from patience import WRITES_ALONE
from shell import Failure, wait_for, write_file
from trial import scenario
from wal import is_well, new_cluster, slots, switch_to, write_segments

IN_PLACE_MAJOR = 17
DECODING_STANDBY_MAJOR = 16


def clone_anew(cluster, node):
    node.host.kill()
    cluster.clone(node, cluster.primary(), "--force", "--fast-checkpoint")
    node.boot()
    cluster.wait_settled(WAIT_S)


def put_odd_files(node):
    """Returns their paths. Only this node has the folder."""
    owner = node.cluster.place.owner
    folder = node.host.mkdir(f"data/of-{node.name}")
    paths = [os.path.join(node.data, "pipe"), os.path.join(folder, "pipe")]
    for path in paths:
        os.mkfifo(path)
        os.chown(path, *owner)
    paths += [os.path.join(node.data, name) for name in ("pg_hba.conf.bak", "loop", "elsewhere", f".s.PGSQL.{node.pg_port}")]
    write_file(paths[2], node.name, 0o600)
    os.symlink("loop", paths[3])
    os.symlink(node.host.path("sockets", f".s.PGSQL.{node.pg_port}"), paths[4])
    return paths


@scenario(durability=(), bare=BARE, root=True)
def sockets_in_data_directory(stage, _note):
    """both data directories have sockets, pipes, odd links and a file of root: the old primary rejoins, and all are back"""
    cluster = new_cluster(stage)
    first, second = cluster.data_nodes
    cluster.found()
    for node in (second, first):
        node.write_local_conf(f"unix_socket_directories = '.,{node.host.path('sockets')}'\n")
        node.rmctl("restart", timeout_s=WAIT_S)
        cluster.wait_settled()
    paths = put_odd_files(first) + put_odd_files(second)
    first.sql("CREATE DATABASE dropped", timeout_s=WAIT_S)
    os.chmod(os.path.join(first.data, "postgresql.conf"), 0o444)
    diverge(cluster, first).sql("DROP DATABASE dropped", timeout_s=WAIT_S)
    come_back_rewound(cluster, first)
    wait_for("all files to be back", lambda: all(map(os.path.lexists, paths)), WAIT_S, 0.2)
    second.host.run([*second.psql("app"), "-h", second.data, "-c", "SELECT 1"])
    if not all(node.host.count_in(node.name, "data", "pg_hba.conf.bak") for node in (first, second)):
        raise Failure("a node has lost its file of root")


@scenario(durability=(), bare=BARE, root=True)
def sequence_after_failover(stage, note):
    """a number of a sequence is safe after a commit that has written something; one that was only read can come again"""
    cluster = new_cluster(stage)
    first, second = cluster.data_nodes
    cluster.found()
    wait_for("a failover to be possible", lambda: cluster.status()["survivable"]["one_more_failure"], WAIT_S, 0.2)
    first.sql("CREATE SEQUENCE stored; CREATE SEQUENCE only_read; CREATE TABLE invoices (n bigint)")
    stored = max(int(first.value("INSERT INTO invoices VALUES (nextval('stored')) RETURNING n")) for _ in range(3))
    sender = first.value("SELECT pid FROM pg_stat_replication")
    waits = f"{' '.join(first.psql('repmgr'))} -c \"SELECT nextval('only_read')\" >/dev/null 2>&1 &"
    read = first.host.run([*first.psql("repmgr"), "-Atq", "-c", f"\\! kill -STOP {sender}; {waits}", "-c",
                           "DO $$ BEGIN WHILE NOT (SELECT is_called FROM only_read) LOOP END LOOP; END $$",
                           "-c", "SELECT nextval('only_read')"]).stdout.strip()
    first.host.kill()
    cluster.wait_primary(not_node=first, deadline_s=WAIT_S)
    again = [second.value("SELECT nextval('only_read')", timeout_s=WAIT_S) for _ in range(2)]
    note(f"the client has read {read}, and the next primary gives out {again}")
    if read not in again or int(second.value("SELECT nextval('stored')")) <= stored:
        raise Failure("sequences do not behave as the guarantees say")
    come_back_rewound(cluster, first)


@scenario(durability=(), bare=BARE, root=True)
def odd_data_directory(stage, note):
    """a tablespace in the data directory is named; a prepared transaction and ALTER SYSTEM outlive each change"""
    cluster = new_cluster(stage, "max_prepared_transactions = 2\nallow_in_place_tablespaces = on\n"
                                 "track_commit_timestamp = on\nexternal_pid_file = 'other.pid'\n")
    first, second = cluster.data_nodes
    cluster.found()
    for node in cluster.data_nodes:
        node.sql(f"ALTER SYSTEM SET work_mem = '1{node.number}MB'")
    first.sql("CREATE TABLESPACE inside LOCATION ''")
    first.sql("CREATE TABLE placed TABLESPACE inside AS SELECT 7 AS n", database="app")
    first.sql("CREATE UNLOGGED TABLE carts AS SELECT 1", database="app")
    for node in (second, first):
        node.rmctl("restart", timeout_s=WAIT_S)
        cluster.wait_settled()
    expect(first, "SELECT count(*) FROM carts", "1")
    if server_major() < IN_PLACE_MAJOR:
        named_problems.wait(cluster, "rewind_would_fail", first, WAIT_S, quotes=["pg_tblspc"])
        first.sql("ALTER TABLE placed SET TABLESPACE pg_default", database="app")
        first.sql("DROP TABLESPACE inside", timeout_s=WAIT_S)
    first.sql("BEGIN; INSERT INTO placed VALUES (1); PREPARE TRANSACTION 'open'", database="app")
    committed = first.value("SELECT pg_xact_commit_timestamp(xmin) FROM placed", database="app")

    diverge(cluster, first)
    come_back_rewound(cluster, first)
    expect(first, "SHOW work_mem", "11MB")
    note("rewound")
    second.sql("ALTER SYSTEM SET recovery_target_action = 'promote'")    # as a restore leaves them
    second.sql("ALTER SYSTEM SET recovery_target = 'immediate'")
    clone_anew(cluster, first)
    note("cloned")
    switch_to(cluster, first)
    expect(first, "SELECT pg_xact_commit_timestamp(xmin) FROM placed", committed)
    first.sql("COMMIT PREPARED 'open'", database="app")
    expect(first, "SELECT sum(n) FROM placed", "8")
    expect(second, "SHOW work_mem", "12MB")
    is_well(first)


@scenario(durability=(), bare=BARE, root=True)
def rules_over_rewind_and_clone(stage, note):
    """rules of rmctl hba reach a node that is rewound or cloned, and stay on a detached one"""
    cluster = new_cluster(stage)
    first, second = cluster.data_nodes
    client = cluster.witnesses[0]
    cluster.found()
    first.sql("CREATE ROLE clerk LOGIN")
    first.rmctl("hba", "add", RULE)

    diverge(cluster, first)
    second.rmctl("hba", "add", LATER)
    second.rmctl("hba", "remove", RULE)
    come_back_rewound(cluster, first)
    wait_for("the rewound node to follow", lambda: logs_in(client, first, "postgres") and not logs_in(client, first),
             WAIT_S, 0.5)
    note("rewound")

    first.host.kill()
    second.rmctl("hba", "add", RULE)
    second.rmctl("hba", "remove", LATER)
    clone_anew(cluster, first)
    wait_for("the clone to follow", lambda: logs_in(client, first) and not logs_in(client, first, "postgres"), WAIT_S, 0.5)
    is_well(first)
    note("cloned")

    first.host.kill()
    first.host.run([cluster.program("rmctl"), "detach", first.data])
    cluster.start_plain(first)
    if not logs_in(client, first):
        raise Failure("the detached server has lost the rule")


@scenario(durability=(), bare=BARE)
def backup_during_switchover(stage, note):
    """archive_library archives over a switchover, which a running base backup does not hold up; that backup fails"""
    archive = Archive(stage)
    cluster = archive.cluster
    first, second = cluster.data_nodes
    if os.path.exists(os.path.join(cluster.pg, "..", "lib", "basic_archive.so")):
        cluster.conf += ("archive_command = ''\narchive_library = 'basic_archive'\n"
                         f"basic_archive.archive_directory = '{archive.folder}'\n")
    else:
        note("left out: archive_library, which needs basic_archive")
    archive.found()
    os.chmod(archive.folder, 0o500)
    write_segments(first, 3)
    named_problems.wait(cluster, "archiving_fails", first, WAIT_S)
    backup = begin_slow_backup(cluster, first)
    switch_to(cluster, second)
    wait_for("the backup to end", lambda: backup.poll() is not None, WAIT_S, 0.2)
    if backup.returncode == 0:
        raise Failure("the interrupted backup claims to be whole")
    os.chmod(archive.folder, 0o700)
    archive.check_restore(second)
    is_well(second)


@scenario(durability=(), bare=BARE)
def replication_password_changed(stage, note):
    """the password of the replication role changes, and a standby that still streams has the old one: status says so"""
    cluster = new_cluster(stage)
    first, second = cluster.data_nodes
    cluster.found()
    first.sql("CREATE ROLE carrier LOGIN REPLICATION PASSWORD 'old'")
    first.rmctl("hba", "add", "host replication carrier all scram-sha-256")

    def write_password(node, password):
        write_file(node.host.path("passfile"), f"*:*:*:repmgr:{cluster.password}\n*:*:*:carrier:{password}\n", 0o600,
                   cluster.place.owner)
    for node in (first, second):
        node.configure(join=[] if node is first else [first], replication_user="carrier")
        write_password(node, "old")
        node.stop_daemon()
        node.start_daemon()
        cluster.wait_control(node)
        cluster.wait_settled()
    second.rmctl("restart", timeout_s=WAIT_S)
    wait_for("the standby to use the role", lambda: ["carrier"] in first.sql("SELECT usename FROM pg_stat_replication"), WAIT_S)
    note("streams")
    first.sql("ALTER ROLE carrier PASSWORD 'new'")
    write_password(first, "new")
    named(cluster, second, "password authentication failed", deadline_s=2 * WAIT_S)
    write_password(second, "new")
    is_well(second)


def subscribe(cluster, publisher, name, options):
    for node in (publisher, cluster.primary()):
        node.sql(f"CREATE TABLE {name} (n int)", database="app")
    publisher.sql(f"CREATE PUBLICATION {name} FOR TABLE {name}; INSERT INTO {name} VALUES (1);"
                  f" GRANT SELECT ON {name} TO repmgr", database="app")
    cluster.primary().sql(f"CREATE SUBSCRIPTION {name} CONNECTION '{publisher.conninfo} dbname=app"
                          f" password={cluster.password}' PUBLICATION {name} {options}", database="app", timeout_s=WAIT_S)


@scenario(durability=(), bare=BARE, root=True, patient=WRITES_ALONE)
def cluster_as_subscriber(stage, note):
    """status names the subscription that loses rows at a failover, and one that follows its advice loses none"""
    cluster = new_cluster(stage, "wal_level = logical\nwal_sender_timeout = 5s\n")
    first, second = cluster.data_nodes
    cluster.found()
    publisher = cluster.stranger(9, "publisher")
    publisher.configure()
    cluster.initdb(publisher)
    subscribe(cluster, publisher, "loose", "")
    subscribe(cluster, publisher, "safe", "WITH (synchronous_commit = on)")
    wait_for("the first rows", lambda: second.value("SELECT count(*) FROM pg_subscription_rel WHERE srsubstate = 'r'",
                                                    database="app") == "2", WAIT_S, 0.2)
    wait_says(first, "permanently lose rows of the subscription loose", "One more failure: survivable")

    first.host.cut([other.host for other in cluster.others(first)])
    end = publisher.value("INSERT INTO loose VALUES (2); INSERT INTO safe VALUES (2); SELECT pg_current_wal_insert_lsn()",
                          database="app")
    confirmed = f"SELECT 1 FROM pg_replication_slots WHERE confirmed_flush_lsn > '{end}'"
    wait_for("the row to be confirmed", lambda: publisher.sql(confirmed) or not first.postmaster(), WAIT_S, 0.1)
    first.host.kill()
    cluster.wait_primary(not_node=first, deadline_s=WAIT_S)
    first.host.heal()
    publisher.sql("INSERT INTO loose VALUES (4); INSERT INTO safe VALUES (4)", database="app")
    wait_for("the later rows", lambda: second.sql("SELECT 1 FROM loose, safe WHERE loose.n = 4 AND safe.n = 4",
                                                  database="app"), WAIT_S, 0.2)
    expect(second, "SELECT sum(n) FROM safe", "7")
    note(f"the other one has {second.value('SELECT count(*) FROM loose', database='app')} of 3 rows")
    publisher.host.kill()


@scenario(durability=(), bare=BARE)
def logical_slot_left_behind(stage, note):
    """a former primary drops its logical slot when the new primary has one of that name, unless it can still be read"""
    cluster = new_cluster(stage, "wal_level = logical\n")
    first, second = cluster.data_nodes
    cluster.found()
    keep_local(cluster, "feed")
    create = "SELECT pg_create_logical_replication_slot('feed', 'pgoutput')"
    first.sql(create)
    switch_to(cluster, second)
    second.sql(create)
    if server_major() >= DECODING_STANDBY_MAJOR:
        wait_says(first, "pg_drop_replication_slot('feed')")
        note("named")
        return
    wait_for("the old slot to go", lambda: "feed" not in slots(first), WAIT_S, 0.5)
    expect(second, "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'feed'", "1")
