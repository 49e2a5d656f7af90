"""Procedures from the part "Server Administration" of PostgreSQL's manual, and from its server applications.

The procedures of a group share one cluster and one reboot. tests/packages/administration has those that need systemd.
The shell functions are defined in pairs.py. Each script must succeed, and what it prints is compared.
"""

from operator import methodcaller
from typing import NamedTuple


class Procedure(NamedTuple):
    """`differs` is a pattern for the facts that may differ. `reason` quotes the row of the manual that says why."""

    name: str
    steps: tuple
    differs: str
    reason: str


def do(name, *steps, differs="", reason=""):
    """A procedure with these steps."""
    return Procedure(name, steps, differs, reason)


def primary(script):
    """A step on the primary."""
    return lambda pair: pair.shell(pair.primary, script)


def standby(script):
    """A step on the standby."""
    return lambda pair: pair.shell(pair.standby, script)


def both(script):
    """A step on the standby, and then on the primary."""
    return lambda pair: standby(script)(pair) + primary(script)(pair)


PAUSE, STOP, START, RESTART = map(methodcaller, ("pause", "stop", "start", "restart"))
REBOOT = do("reboot all hosts", methodcaller("reboot"))
FAILOVER = "primary|unlogged rows|session on the standby"

# The settings that differ before any procedure. The manual must name each.
MANAGED_SETTINGS = ("config_file", "max_slot_wal_keep_size", "primary_conninfo", "primary_slot_name",
                    "restart_after_crash", "ssl", "ssl_cert_file", "ssl_key_file", "stats_temp_directory",
                    "synchronized_standby_slots", "synchronous_standby_names",
                    "wal_log_hints", "wal_receiver_status_interval",
                    "wal_receiver_timeout", "wal_retrieve_retry_interval", "wal_sender_shutdown_timeout")

CONFIGURATION = (
    do("ALTER SYSTEM SET", both("sql 'ALTER SYSTEM SET work_mem = 7000' 'SELECT pg_reload_conf()'")),
    do("ALTER SYSTEM RESET", both("sql 'ALTER SYSTEM RESET work_mem'; ctl reload")),
    do("ALTER SYSTEM RESET ALL", primary("sql 'ALTER SYSTEM SET jit = off' 'ALTER SYSTEM RESET ALL'; ctl reload")),
    do("edit postgresql.conf without a reload", both("conf 'work_mem = 9MB'")),
    do("pg_ctl reload", both("ctl reload")),
    do("include_dir and SIGHUP", both("""mkdir data/more; echo 'random_page_cost = 2' >data/more/a.conf
        conf "include_dir 'more'"; kill -HUP $(head -n 1 data/postmaster.pid)""")),
    do("settings of roles and databases", primary("""sql "ALTER ROLE ALL SET statement_timeout = '1min'" \\
        "ALTER DATABASE postgres SET search_path = public" "ALTER ROLE ALL SET DateStyle = German" """)),
    do("change shared_buffers", both("conf 'shared_buffers = 40MB'"), RESTART),
    do("raise max_connections", both("sql 'ALTER SYSTEM SET max_connections = 70'"), RESTART),
    do("preload a library", both("conf 'shared_preload_libraries = pg_stat_statements'"), RESTART,
       primary("sql 'CREATE EXTENSION pg_stat_statements' 'SELECT count(*) > 0 FROM pg_stat_statements'")),
    do("reload with a typo", both("conf 'wrok_mem = 1MB'; ctl reload")),
    do("correct the typo", both("""sed -i s/^wrok_mem/work_mem/ data/postgresql.conf; ctl reload
        soon holds "current_setting('work_mem') = '1MB'" """), reason="a moment after your reload"),
    do("short timeouts for all sessions",
       both("conf 'lock_timeout = 5s' 'idle_in_transaction_session_timeout = 100ms'; ctl reload")),
    do("read-only for a while", primary("""sql 'ALTER SYSTEM SET default_transaction_read_only = on'; ctl reload
        sleep 6; fails sql 'CREATE TABLE refused ()'
        sql 'ALTER SYSTEM RESET default_transaction_read_only'; ctl reload""")),
    do("add a rule to pg_hba.conf", both("""sed -i '1i local all writer reject' "$(sql 'SHOW hba_file')"; ctl reload
        soon fails psql -U writer app -c ''; sleep 2; fails psql -U writer app -c ''""")),
    do("delete a rule from pg_hba.conf",
       both("sed -i '/writer reject/d' data/pg_hba.conf; ctl reload; soon psql -U writer app -c ''")),
    do("map a user name", both("""sed -i '1i local app writer peer map=staff' data/pg_hba.conf; ctl reload
        soon fails psql -U writer app -c ''
        echo "staff $(id -un) writer" >>data/pg_ident.conf; ctl reload; soon psql -U writer app -c ''""")),
    do("turn on TLS", both("""openssl req -x509 -nodes -subj /CN=db -out data/server.crt -keyout data/server.key
        conf 'ssl = on'; ctl reload""")),
    do("rotate the log", both("mv log/postgresql.log log/old.log; ctl logrotate; soon test -f log/postgresql.log")),
)

MAINTENANCE = (
    do("create and drop a role", primary("""createuser clerk; sql 'ALTER TABLE logged OWNER TO clerk' \\
        'REASSIGN OWNED BY clerk TO postgres' 'DROP OWNED BY clerk'; dropuser clerk""")),
    do("change the superuser's password", primary("""sql "ALTER ROLE postgres PASSWORD 'other'" """)),
    do("create and drop a database", primary("createdb scratch; dropdb --force scratch")),
    do("copy and rename a database", primary("createdb -T app copy; sql 'ALTER DATABASE copy RENAME TO renamed'")),
    do("revoke CONNECT from everybody",
       primary("sql 'REVOKE CONNECT ON DATABASE postgres, template1, app, repmgr FROM PUBLIC'")),
    # Both hosts see the same directories, so a tablespace has to lie in the data directory.
    do("move a table to a new tablespace", both("conf 'allow_in_place_tablespaces = on'; ctl reload; sleep 1"),
       primary("""sql "CREATE TABLESPACE more LOCATION ''" 'ALTER TABLE logged SET TABLESPACE more'""")),
    do("drop the tablespace", primary("sql 'ALTER TABLE logged SET TABLESPACE pg_default' 'DROP TABLESPACE more'")),
    do("vacuumdb", primary("vacuumdb -q --all --full --freeze --analyze")),
    do("reindexdb and clusterdb", primary("reindexdb -q --all; sql 'CLUSTER logged USING names'; clusterdb -q --all")),
    do("terminate all sessions", both("""sql "SELECT count(pg_terminate_backend(pid)) > 0 FROM pg_stat_activity
        WHERE pid <> pg_backend_pid() AND backend_type IN ('client backend', 'walsender')" """)),
    do("reset the statistics", both("""sql "SELECT pg_stat_reset(), pg_stat_reset_shared('archiver')" """)),
    do("CHECKPOINT", both("sql CHECKPOINT")),
    do("pg_controldata and pg_waldump", primary("""pg_controldata | grep 'cluster state'
        pg_waldump -q -n 1 -s $(sql 'SELECT redo_lsn FROM pg_control_checkpoint()')""")),
    do("move pg_wal", STOP, both("cp -a data/pg_wal wal; rm -r data/pg_wal; ln -s $PWD/wal data/pg_wal"), START),
    do("move pg_wal again", STOP, both("mkdir wal2; mv wal/0* wal/archive_status wal2; ln -sfn $PWD/wal2 data/pg_wal"),
       START),
    do("pg_checksums", STOP, both("for mode in check disable enable; do pg_checksums -N --$mode >&2; done"), START),
)

BACKUPS = (
    do("pg_dump and pg_restore", primary("pg_dump -Fc -f dump postgres; pg_restore --clean -d postgres dump")),
    do("pg_dumpall", primary("pg_dumpall -f all.sql; grep -c 'CREATE TABLE public.logged' all.sql")),
    do("pg_basebackup and pg_verifybackup", both("pg_basebackup -N -c fast -D base; pg_verifybackup base")),
    do("low-level backup", primary("""start='pg_backup_start($$a$$, true)' stop='pg_backup_stop()'
        [ $(cat data/PG_VERSION) -ge 15 ] || start='pg_start_backup($$a$$, true, false)' stop='pg_stop_backup(false)'
        psql -X -v ON_ERROR_STOP=1 -c "SELECT $start" -c '\\! tar -cf low.tar data' -c "SELECT $stop" >&2""")),
    do("change archive_command",
       both("""sql "ALTER SYSTEM SET archive_command = 'test ! -e ../away && cp %p $ARCHIVE/%f'"; ctl reload""")),
    do("archiving fails for a while", primary("""touch away; sql 'SELECT pg_switch_wal()' >&2
        soon holds 'failed_count > 2 FROM pg_stat_archiver'; rm away""")),
    do("recover a copy to a restore point", primary("""touch base/recovery.signal; $DETACH base
        printf '%s\\n' "restore_command = 'cp $ARCHIVE/%f %p'" 'recovery_target_name = look' \\
            'recovery_target_action = promote' >>base/postgresql.auto.conf
        start_copy base; PGPORT=5999; soon holds 'NOT pg_is_in_recovery()'; sql 'TABLE logged'; ctl -D base stop""")),
    do("cold backup", STOP, primary("tar -cf cold.tar data"), START),
    do("pg_archivecleanup", primary("pg_archivecleanup $ARCHIVE $(ls $ARCHIVE | grep backup | tail -n 1)")),
    do("a further standby", primary("""pg_basebackup -N -R -c fast -D third; $DETACH third; start_copy third
        PGPORT=5999; soon holds "status = 'streaming' FROM pg_stat_wal_receiver"; ctl -D third stop""")),
    do("pg_receivewal with a slot", primary("""mkdir received; pg_receivewal -S receiver --create-slot
        timeout -s INT 3 pg_receivewal -S receiver -D received || ls received/0* >&2"""),
       differs="slots on the standby", reason="physical replication slot"),
    do("drop that slot", primary("pg_receivewal -S receiver --drop-slot"),
       standby("""soon holds "count(*) = 0 FROM pg_replication_slots WHERE slot_name = 'receiver'" """)),
    do("a slot on the standby", standby("""sql "SELECT 1 FROM pg_create_physical_replication_slot('own', true)" """)),
    do("publication and logical slot", primary("""sql 'CREATE PUBLICATION everything FOR ALL TABLES'
        pg_recvlogical -d postgres -S changes -P pgoutput --create-slot""")),
    do("prepared transaction over a restart",
       primary("""sql "BEGIN; INSERT INTO logged VALUES ('prepared'); PREPARE TRANSACTION 'a'" """), RESTART,
       primary("""sql "COMMIT PREPARED 'a'" """)),
)

# raftmgrd may start a stopped server before pg_ctl does, which then reports an error.
CONTROL = (
    do("pause and resume the replay",
       standby("sql 'SELECT pg_wal_replay_pause()' 'SELECT pg_sleep(5)' 'SELECT pg_is_wal_replay_paused()'"
               " 'SELECT pg_wal_replay_resume()'")),
    do("hot_standby_feedback", both("conf 'hot_standby_feedback = on'; ctl reload")),
    do("delay the standby", standby("conf 'recovery_min_apply_delay = 10ms'; ctl reload"),
       differs="recovery_min_apply_delay on the standby", reason="`recovery_min_apply_delay`"),
    do("end the delay", standby("sed -i /^recovery_min_apply_delay/d data/postgresql.conf; ctl reload")),
    do("synchronous_standby_names", primary("""sql "ALTER SYSTEM SET synchronous_standby_names = '*'"; ctl reload
        sleep 1; sql 'SHOW synchronous_standby_names'"""), differs="output", reason="`synchronous_standby_names`"),
    do("pg_ctl restart of the standby", standby("ctl restart || true")),
    do("pg_ctl restart of the standby in a pause", PAUSE, standby("ctl restart -m immediate || true")),
    do("pg_ctl stop of the standby", standby("ctl stop -W; sleep 5; pg_isready -q || { echo down; ctl start || true; }"),
       differs="output", reason="`pg_ctl stop`"),
    do("smart shutdown", standby("""sql 'SELECT pg_sleep(5), 1' & sleep 1; ctl stop -W -m smart; wait
        ctl restart || true"""), differs="output", reason="smart shutdown"),
    do("pg_ctl restart of both in a pause", PAUSE, both("conf 'shared_buffers = 40MB'; ctl restart || true")),
    do("immediate restart of the primary in a pause", PAUSE, primary("ctl restart -m immediate || true")),
    do("single-user mode", STOP, primary("echo VACUUM | postgres --single postgres >&2 || echo refused"), START,
       differs="output", reason="single-user mode"),
    do("pg_ctl restart of the primary", primary("ctl restart || true"), differs=FAILOVER, reason="`pg_ctl restart`"),
)
