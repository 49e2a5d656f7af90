/* tree.c - the commands of rmctl, with their options and arguments. repmgr's groups are in tree_repmgr.c. */
#include "cli/tree.h"

static const struct command proxy_commands[] = {
    { .name = "invite",
      .takes = OPTIONS(TAKES_CONFIG),
      .brief = "print the word with which a proxy finds this cluster",
      .more = "It has no secret, and serves any number of proxies.",
      .only_reads = true,
      .run = run_proxy_invite },
    { .name = "setup",
      .args = "INVITATION",
      .args_min = 1,
      .args_max = 1,
      .takes =
          OPTIONS(OPTION_LISTEN, OPTION_PORT, OPTION_READ_PORT, OPTION_PGBOUNCER, OPTION_PROXY_NAME, OPTION_TIMEOUT),
      .brief = "give this host one local address for writes, and one for reads",
      .more = "Run it as root on the host of an application. Repeating it ends no session.",
      .texts =
          TEXTS({ OPTION_PORT, "port for writes (7432)" }, { OPTION_TIMEOUT, "seconds to wait for a primary (15)" }),
      .run = run_proxy_setup },
    { .name = "remove",
      .takes = OPTIONS(OPTION_PROXY_NAME),
      .brief = "stop this host's proxy, and remove its configuration",
      .run = run_proxy_remove },
    { .name = NULL },
};

static const struct command member_commands[] = {
    { .name = "invite",
      .takes = OPTIONS(OPTION_CONFIG_FILE, OPTION_EXPIRES, OPTION_ONCE, OPTION_WITNESS, OPTION_TRUSTED,
                       OPTION_UNTRUSTED, OPTION_REPLACE),
      .brief = "print what a new host needs to join the cluster",
      .more = "It is one line, for \"rmctl init --join\": keep it secret. A witness that joins by it is untrusted.\n"
              "With \"--expires never\" it contains the cluster's secret and the password of the role repmgr.",
      .run = run_member_invite },
    { .name = "withdraw",
      .args = "[INVITATION]",
      .args_max = 1,
      .takes = OPTIONS(TAKES_CONFIG, OPTION_ALL),
      .brief = "revoke an invitation",
      .more = "\"rmctl member keys\" lists the invitations. Nodes that have joined stay members.",
      .texts = TEXTS({ OPTION_ALL, "all invitations" }),
      .run = run_member_withdraw },
    { .name = "keys",
      .topic = TOPIC_KEYS,
      .takes = OPTIONS(TAKES_CONFIG),
      .brief = "list the keys of the members, and the invitations",
      .only_reads = true,
      .run = run_member_keys },
    { .name = "new-key",
      .topic = TOPIC_KEYS,
      .takes = OPTIONS(TAKES_CONFIG),
      .brief = "give this node a new key, and revoke its former one",
      .more = "The cluster keeps running meanwhile. A member that is down accepts the new key when it returns.",
      .run = run_member_new_key },
    { .name = "remove",
      .args = "NODE",
      .args_min = 1,
      .args_max = 1,
      .takes = OPTIONS(TAKES_CONFIG, OPTION_DRY_RUN, OPTION_TIMEOUT),
      .brief = "remove a node from the cluster, whether it is up, down or permanently lost",
      .more = "Refused for the primary: switch over first. A removed node that runs, or returns later, stops its "
              "PostgreSQL\n"
              "and keeps its data. To let it join again, run \"rmctl standby register --force --join\" on it.",
      .run = run_member_remove },
    { .name = "take-back",
      .topic = TOPIC_REPAIR,
      .takes = OPTIONS(TAKES_CONFIG, OPTION_CONFIRM, OPTION_DRY_RUN, OPTION_TIMEOUT),
      .brief = "rejoin the hosts that have returned after \"standby promote\"",
      .more = "Without --confirm, it changes nothing, and prints which data each host would lose, and the confirmation "
              "code.",
      .run = run_member_take_back },
    { .name = "set",
      .args = "NODE NAME VALUE",
      .args_min = 3,
      .args_max = 3,
      .takes = OPTIONS(TAKES_CONFIG, OPTION_FORCE, OPTION_TIMEOUT),
      .brief = "change a setting of a node for the whole cluster",
      .more = "The settings are priority, failover, location, nosync, noloadbalance,\n"
              "recovery_min_apply_delay, upstream_node_id, vote (automatic, voter, learner)\n"
              "and address (peer_advertise). \"noloadbalance on\" takes a standby out of the read pool.\n"
              "The change is in effect at once. The node may be down. The address lasts until\n"
              "raftmgrd restarts there, and the other settings stay.\n"
              "\"untrusted yes\" leaves a witness only its vote, permanently, and gives the cluster a new secret.\n"
              "\"untrusted no\" records that you trust it. With --force, NODE may name a witness that has yet to join.",
      .run = run_member_set },
    END,
};

static const struct command failover_commands[] = {
    { .name = "status",
      .takes = OPTIONS(TAKES_CONFIG),
      .brief = "show which nodes a failover waits for, and the data that would be lost without them",
      .only_reads = true,
      .run = run_failover_status },
    { .name = "accept-loss",
      .takes = OPTIONS(TAKES_CONFIG, OPTION_CONFIRM, OPTION_DRY_RUN, OPTION_TIMEOUT),
      .brief = "promote the most advanced reachable node, although acknowledged commits may be lost",
      .more = "Without --confirm, it changes nothing. It prints what would be lost, and a code that confirms exactly\n"
              "this loss.",
      .run = run_accept_loss },
    { .name = "write-off",
      .args = "NODE",
      .args_min = 1,
      .args_max = 1,
      .takes = OPTIONS(TAKES_CONFIG, OPTION_CONFIRM, OPTION_DRY_RUN, OPTION_TIMEOUT),
      .brief = "give up the data of a node, so that no failover waits for it",
      .more = "Without --confirm, it changes nothing, and prints what would be lost and the code. If the node returns, "
              "it is\n"
              "rewound or cloned.",
      .run = run_write_off },
    { .name = "host-off",
      .args = "NODE",
      .args_min = 1,
      .args_max = 1,
      .takes = OPTIONS(TAKES_CONFIG, OPTION_CONFIRM, OPTION_DRY_RUN, OPTION_TIMEOUT),
      .brief = "confirm that the host of the old primary is off, so that the failover does not wait for it",
      .more = "Without --confirm, it changes nothing, and prints the code. It is refused while raftmgrd or PostgreSQL "
              "answers there.\n"
              "If PostgreSQL still runs on that host, there will be two primaries (split brain).",
      .run = run_host_off },
    { .name = "start-alone",
      .takes = OPTIONS(TAKES_CONFIG, OPTION_CONFIRM, OPTION_DRY_RUN, OPTION_TIMEOUT),
      .brief = "confirm that the other data node was not promoted, so that this one starts as the primary",
      .more =
          "It counts for this start only. If the other node was promoted, there will be two primaries (split brain).\n"
          "At a terminal it first prints a code for --confirm.",
      .run = run_start_alone },
    END,
};

static const struct command slot_commands[] = {
    { .name = "forget",
      .args = "SLOT",
      .args_min = 1,
      .args_max = 1,
      .takes = OPTIONS(TAKES_CONFIG, OPTION_DRY_RUN),
      .brief = "end the report about a logical slot that was lost, or whose consumer may be ahead",
      .more = "If only standbys still have that failover slot, they drop it. A slot of the primary is never changed.",
      .run = run_slot_forget },
    { .name = NULL },
};

static const struct command archive_commands[] = {
    { .name = "confirm-backup",
      .args = "POSITION",
      .args_min = 1,
      .args_max = 1,
      .takes = OPTIONS(TAKES_CONFIG, OPTION_DRY_RUN),
      .brief = "confirm a new base backup, which ends the warning of a gap or a refused file in the archive",
      .more = "Run it on the primary, with the position that \"rmctl status\" reports. The backup must begin there or "
              "later.\n"
              "The nodes then give up their copies of the refused files.",
      .run = run_confirm_backup },
    { .name = "repair",
      .args = "[[[USER@]HOST:]DIRECTORY]",
      .args_max = 1,
      .takes = OPTIONS(OPTION_CONFIG_FILE, OPTION_DRY_RUN, OPTION_FORCE, OPTION_TAKE_OUT, OPTION_RESUME),
      .brief = "repair a WAL archive, as status says",
      .more = "A restore stops at the first number without a history file. DIRECTORY is that of pg_receivewal, or\n"
              "Barman's for this server. Another host is reached by ssh, and needs no raftmgr.\n"
              "--force without DIRECTORY only ends the warning of \"rmctl status\".\n"
              "--take-out and --resume keep the files in DIRECTORY.raftmgr-aside. Unless status reports them, they "
              "need --force.",
      .run = run_archive_repair },
    END,
};

static const struct command config_commands[] = {
    { .name = "check",
      .args = "[FILE]",
      .args_max = 1,
      .takes = OPTIONS(OPTION_CONFIG_FILE),
      .brief = "check a raftmgr.conf or repmgr.conf, and explain repmgr's parameters",
      .more =
          "It names what replaces each parameter of repmgr that has no effect in raftmgr. Those whose values would do\n"
          "something in repmgr come first. The exit status is 1 if raftmgrd would refuse the file.",
      .only_reads = true,
      .run = run_config_check },
    { .name = "show",
      .takes = OPTIONS(TAKES_CONFIG),
      .brief = "show the settings of the cluster and of this node",
      .only_reads = true,
      .run = run_config_show },
    { .name = "set",
      .args = "NAME VALUE",
      .args_min = 2,
      .args_max = ARGUMENTS_MAX,
      .takes = OPTIONS(TAKES_CONFIG, OPTION_POSTGRESQL, OPTION_TIMEOUT),
      .brief = "change a setting of the cluster, on all nodes at once",
      .more = "It also sets virtual_address, http_listen (a port), pgbouncer (a VALUE for each), pgbouncer_config and\n"
              "pgbouncer_pause_timeout, for each node whose raftmgr.conf does not name them. For other settings of a\n"
              "node, edit that file. With --postgresql, NAME is a parameter of PostgreSQL, which checks the value\n"
              "first. A change that needs a restart waits for \"rmctl restart\".\n"
              "\"rmctl config set timeouts vm\" sets all timeouts for virtual machines in one step.",
      .run = run_config_set },
    { .name = "reset",
      .args = "NAME",
      .args_min = 1,
      .args_max = 1,
      .takes = OPTIONS(TAKES_CONFIG, OPTION_POSTGRESQL, OPTION_TIMEOUT),
      .brief = "remove what \"config set\" has set",
      .more = "A setting gets its default. For a parameter, each node uses the value of its own postgresql.conf.",
      .run = run_config_reset },
    { .name = "export",
      .takes = OPTIONS(TAKES_CONFIG),
      .brief = "print all that operators have set, as a file for version control",
      .more =
          "It has the cluster's settings, the values of \"member set\", the parameters of PostgreSQL and the rules\n"
          "of pg_hba.conf, with any secret that you have put into them.",
      .only_reads = true,
      .run = run_config_export },
    { .name = "import",
      .args = "FILE",
      .args_min = 1,
      .args_max = 1,
      .takes = OPTIONS(TAKES_CONFIG, OPTION_DRY_RUN, OPTION_TIMEOUT),
      .brief = "make the cluster's settings equal to a file of \"config export\"",
      .more = "It checks each value, prints the difference, and applies all of it or nothing. What the file does not\n"
              "have is removed, but for archiving and a higher durability. With - as FILE, it reads standard input.",
      .run = run_config_import },
    END,
};

static const struct command hba_commands[] = {
    { .name = "add",
      .args = "RULE",
      .args_min = 1,
      .args_max = 1,
      .takes = OPTIONS(TAKES_CONFIG, OPTION_TIMEOUT),
      .brief = "keep a rule in pg_hba.conf on all nodes",
      .more = "RULE is one line of that file, in quotes. PostgreSQL checks it first. It goes before each host's own "
              "rules,\n"
              "or behind them if it could match raftmgr's user or replication.",
      .run = run_hba_add },
    { .name = "remove",
      .args = "RULE",
      .args_min = 1,
      .args_max = 1,
      .takes = OPTIONS(TAKES_CONFIG, OPTION_TIMEOUT),
      .brief = "remove a rule that \"hba add\" has added",
      .run = run_hba_remove },
    { .name = "list",
      .takes = OPTIONS(TAKES_CONFIG),
      .brief = "show the rules that all nodes keep",
      .only_reads = true,
      .run = run_hba_list },
    END,
};

static const struct command role_commands[] = {
    { .name = "password",
      .args = "[FILE]",
      .args_max = 1,
      .takes = OPTIONS(TAKES_CONFIG, OPTION_USERNAME, OPTION_SUPERUSER, OPTION_VALID_UNTIL, OPTION_FORCE,
                       OPTION_DRY_RUN, OPTION_TIMEOUT),
      .brief = "give raftmgr's role a new password, in PostgreSQL and in all password files",
      .more = "It makes one, or takes the one in FILE; - is standard input. Failovers work meanwhile. -U names the\n"
              "replication user, if that is another role. --force continues although a node is unreachable.",
      .texts = TEXTS({ OPTION_FORCE, "continue although a node is unreachable" },
                     { OPTION_USERNAME, "the replication user, in the place of raftmgr's role" }),
      .run = run_role_password },
    END,
};

static const struct command secret_commands[] = {
    { .name = "create",
      .args = "[FILE]",
      .args_max = 1,
      .takes = OPTIONS(OPTION_CONFIG_FILE),
      .brief = "create the cluster's secret in a new file",
      .more = "Without FILE, it uses secret_file of raftmgr.conf. It must have mode 0600 and belong to the user of\n"
              "raftmgrd. A node that joins by an invitation needs no copy of the cluster's secret.",
      .run = run_secret_create },
    { .name = "rotate",
      .args = "[FILE]",
      .args_max = 1,
      .takes = OPTIONS(OPTION_CONFIG_FILE),
      .brief = "give the cluster a new secret; the former one and open invitations admit no node any more",
      .more =
          "It makes the secret in secret_file of this host, or takes the one in FILE. The members use their own keys,\n"
          "so no other host has to change.",
      .run = run_secret_rotate },
    END,
};

static const struct command debug_commands[] = {
    { .name = "settings-sample", .brief = "raftmgr.conf.sample", .run = run_debug_sample },
    { .name = "settings-manual", .brief = "the settings' part of raftmgr.conf(5)", .run = run_debug_manual },
    { .name = "postgresql-manual",
      .brief = "PostgreSQL's settings in raftmgr.conf(5)",
      .run = run_debug_manual_postgresql },
    { .name = "files", .brief = "the files that raftmgr keeps on a host", .run = run_debug_files },
    { .name = "events", .brief = "the table of events in docs/reference/events.md", .run = run_debug_events },
    { .name = "reasons", .brief = "the tables of docs/reference/why.md", .run = run_debug_reasons },
    { .name = "waits", .brief = "the tables of docs/reference/waits.md", .run = run_debug_waits },
    { .name = "problems", .brief = "the tables of docs/reference/problems.md", .run = run_debug_problems },
    { .name = "repmgr", .brief = "the tables of docs/reference/repmgr.md", .run = run_debug_repmgr },
    { .name = "render-status",
      .args = "FILE",
      .args_min = 1,
      .args_max = 1,
      .brief = "the text of a status object",
      .run = run_debug_status },
    { .name = "complete",
      .args = "LINE",
      .args_min = 1,
      .args_max = 1,
      .brief = "what may follow on a command line, for packaging/rmctl.bash and rmctl.zsh",
      .run = run_debug_complete },
    END,
};

#define SWITCHOVER                                                                                                     \
    .args = "[NODE]", .args_max = 1,                                                                                   \
    .takes = OPTIONS(TAKES_CONFIG, OPTION_TO, OPTION_TO_LOCATION, OPTION_AT, OPTION_CANCEL, OPTION_DRY_RUN,            \
                     OPTION_ACCEPT, OPTION_CONFIRM, OPTION_WARM_TIMEOUT, OPTION_TIMEOUT),                              \
    .run = run_switchover

#define CHANGE(...)                                                                                                    \
    .args = "[QUERY]", .args_max = 1,                                                                                  \
    .takes = OPTIONS(OPTION_CONFIG_FILE, OPTION_TO, OPTION_DRY_RUN, OPTION_CANCEL, OPTION_NO_WAIT, OPTION_TIMEOUT,     \
                     OPTION_DBNAME, OPTION_JSON, OPTION_NEW_BINDIR, OPTION_WITHOUT, OPTION_LOOK, OPTION_COMMIT,        \
                     OPTION_FINISH, __VA_ARGS__)

static const struct command top_commands[] = {
    { .name = "status",
      .topic = TOPIC_LOOK,
      .takes =
          OPTIONS(TAKES_CONFIG, OPTION_WATCH, OPTION_NAGIOS, OPTION_SURVIVABLE, OPTION_BEFORE_REBOOT, OPTION_ACCEPT),
      .brief = "show the state of the cluster, its problems and what is in progress",
      .more =
          "The exit status is 0 if the cluster accepts writes, no operation is in progress and no node has a problem.\n"
          "Otherwise it is 25. With --nagios it is that of a Nagios plugin: 0, 1, 2 or 3.\n"
          "With --survivable, it is 25 also during a pause, and if one more failure is not survivable.",
      .only_reads = true,
      .run = run_status },
    { .name = "why",
      .topic = TOPIC_LOOK,
      .takes = OPTIONS(TAKES_CONFIG),
      .brief = "explain why a node is the primary, which one would be next, and what the loss of each host means",
      .more = "The answers come from the code that decides. Every user of this host may run it.",
      .only_reads = true,
      .run = run_why },
    { .name = "clusters",
      .topic = TOPIC_LOOK,
      .takes = OPTIONS(OPTION_JSON),
      .brief = "show one row for each cluster of this host",
      .more =
          "The exit status is the worst of them: 0, 25 as for \"rmctl status\", or 27 if a daemon gives no status.\n"
          "The first problem of each follows the table; --verbose prints all.",
      .run = run_clusters },
    { .name = "report",
      .topic = TOPIC_LOOK,
      .args = "[FILE]",
      .args_max = 1,
      .takes = OPTIONS(OPTION_CONFIG_FILE, OPTION_FORCE),
      .brief = "write an archive for a bug report, without passwords, keys and SQL text",
      .more = "It has this node's versions, settings, status, events and recent logs, and lists what could not be\n"
              "collected. It needs neither a majority nor a running daemon. FILE is a .tar.gz; by default it gets a\n"
              "new name in the current directory. --force replaces a file that exists.",
      .run = run_report },
    { .name = "dsn",
      .topic = TOPIC_LOOK,
      .takes = OPTIONS(OPTION_CONFIG_FILE, OPTION_USERNAME, OPTION_DBNAME, OPTION_READ_ONLY, OPTION_URI, OPTION_JDBC,
                       OPTION_DRIVER, OPTION_SILENCE, OPTION_HOST, OPTION_PORT),
      .brief = "print the connection string with which clients find the primary",
      .more = "It names all PostgreSQL nodes, and is the same on each node, witnesses included. With --read-only, "
              "clients\n"
              "find a standby. It contains no password. Every user of this host may run it.\n"
              "With --host, it has that address in place of the nodes: a virtual IP or a load balancer.",
      .only_reads = true,
      .run = run_dsn },
    { .name = "rehearse",
      .topic = TOPIC_LOOK,
      .args = "CONNINFO",
      .args_min = 1,
      .args_max = ARGUMENTS_MAX,
      .takes = OPTIONS(OPTION_DURATION, OPTION_MAX_OUTAGE, OPTION_TIMEOUT, OPTION_JSON),
      .brief = "commit rows as an application does, and report outages and lost commits",
      .more = "You cause the faults meanwhile. It uses a table of its own, and needs no raftmgrd and no raftmgr.conf.\n"
              "It exits with 30 if a commit was lost, and with 31 if an outage was longer than --max-outage.",
      .texts = TEXTS({ OPTION_TIMEOUT, "seconds to wait for a primary at the end (60)" }),
      .run = run_rehearse },
    { .name = "switchover",
      .topic = TOPIC_PLAN,
      SWITCHOVER,
      .brief = "make a standby the primary without losing data",
      .more = "Without NODE, the best standby becomes primary. With --to-location it is the best one there, and the "
              "command\n"
              "is refused if the primary is there already. If the switchover fails, the old primary becomes primary "
              "again.\n"
              "--dry-run prints each check and changes nothing." },
    { .name = "propose-switchover", .topic = TOPIC_PLAN, SWITCHOVER, .brief = "the same as \"rmctl switchover\"" },
    { .name = "upgrade",
      .topic = TOPIC_PLAN,
      CHANGE(OPTION_HOLD, OPTION_MAX_PAUSE, OPTION_ACCEPT, OPTION_FORCE, OPTION_UPDATE_EXTENSIONS),
      .brief = "upgrade all nodes to another major version of PostgreSQL",
      .more = "--to 18 --dry-run checks each node, and says for how long writes will pause. The daemons do the work,\n"
              "and continue if this command ends: without an option it watches again. --accept takes what the checks\n"
              "name as lost. After the commit, only a restore can undo it. Without --timeout, it waits until the end.",
      .texts = TEXTS(
          { OPTION_DBNAME, "the database for --look" }, { OPTION_FORCE, "accept what the checks name as lost" },
          { OPTION_TIMEOUT, "stop watching after so many seconds (no limit)" }, { OPTION_TO, "the new major version" }),
      .run = run_upgrade },
    { .name = "restore",
      .topic = TOPIC_REPAIR,
      CHANGE(OPTION_ON, OPTION_FROM, OPTION_BACKUP, OPTION_TIMELINE, OPTION_CONFIRM, OPTION_ACCEPT_INCOMPLETE,
             OPTION_IMPORT, OPTION_DRILL, OPTION_AMCHECK, OPTION_IF_PRIMARY),
      .brief = "restore the cluster's data to an earlier point in time (PITR)",
      .more = "--to takes a time, an LSN, the name of a restore point, or \"latest\". It recovers a separate copy,\n"
              "and does not touch production. --look queries the copy, and another --to changes its target.\n"
              "--commit replaces the data of all nodes with it. The daemons do the work, and continue if this\n"
              "command ends: without an option it watches again.\n"
              "--drill restores the newest backup on a standby, checks the copy, and removes it.",
      .texts = TEXTS({ OPTION_DBNAME, "the database for --look" },
                     { OPTION_TIMEOUT, "stop watching after so many seconds (no limit)" },
                     { OPTION_TO, "a time, an LSN, the name of a restore point, or \"latest\"" }),
      .run = run_restore },
    { .name = "restart",
      .topic = TOPIC_PLAN,
      .args = "[NODE]",
      .args_max = 1,
      .takes = OPTIONS(TAKES_CONFIG, OPTION_ALL, OPTION_PENDING, OPTION_FORCE, OPTION_AT, OPTION_CANCEL, OPTION_DRY_RUN,
                       OPTION_WARM_TIMEOUT, OPTION_TIMEOUT),
      .brief = "restart PostgreSQL on a node, for settings that need it",
      .more =
          "Without NODE, it is this node. The primary stays the primary if it is back within 10 s, or within\n"
          "primary_start_timeout. Otherwise a standby takes over.\n"
          "With --all, the nodes restart one after the other, the primary last: a standby takes its role over first.\n"
          "If max_connections or the like was lowered, the primary restarts first instead.\n"
          "If some nodes wait for a restart by \"rmctl status\", --all leaves the others out, except with --force. So\n"
          "the same command resumes after an interruption. --pending restarts only the nodes that need it, which may "
          "be none.",
      .texts = TEXTS({ OPTION_ALL, "all nodes, one after the other" },
                     { OPTION_FORCE, "with --all: also nodes that need no restart" }),
      .run = run_restart },
    { .name = "pause",
      .topic = TOPIC_PLAN,
      .takes = OPTIONS(TAKES_CONFIG, OPTION_DRY_RUN),
      .brief = "pause automatic failover for maintenance",
      .run = run_pause },
    { .name = "unpause",
      .topic = TOPIC_PLAN,
      .takes = OPTIONS(TAKES_CONFIG, OPTION_DRY_RUN, OPTION_TIMEOUT),
      .brief = "end the pause",
      .run = run_unpause },
    { .name = "config", .topic = TOPIC_SET, .brief = "show and change settings", .children = config_commands },
    { .name = "hba", .topic = TOPIC_SET, .brief = "keep rules of pg_hba.conf on all nodes", .children = hba_commands },
    { .name = "proxy", .topic = TOPIC_SET, .brief = "give applications one address", .children = proxy_commands },
    { .name = "init",
      .topic = TOPIC_NODES,
      .takes = OPTIONS(OPTION_JOIN, OPTION_WITNESS, OPTION_NODE_ID, OPTION_NODE_NAME, OPTION_ADDRESS, OPTION_PGDATA,
                       OPTION_FORCE, OPTION_SUPERUSER, OPTION_NEW_BINDIR, OPTION_BINDIR, OPTION_PORT, OPTION_PEER_PORT,
                       OPTION_OWNER, OPTION_SOURCE, OPTION_ARCHIVE, OPTION_DATA_CHECKSUMS, OPTION_NO_DATA_CHECKSUMS),
      .brief = "prepare this host for a cluster, and write its raftmgr.conf",
      .more =
          "Run it as root. Without --join it prepares the first host, whose PostgreSQL keeps its data. It asks before "
          "it\n"
          "disturbs clients of PostgreSQL; --force answers yes. A role repmgr that exists gets further rights\n"
          "only with --superuser. With --cluster it adds a further cluster to this host.\n"
          "With --source or --archive it prepares the first host of a standby cluster, and prints SQL for the source.",
      .texts = TEXTS({ OPTION_FORCE, "do not ask before clients of PostgreSQL are disturbed" },
                     { OPTION_NEW_BINDIR, "directory of PostgreSQL's binaries" },
                     { OPTION_PORT, "port of PostgreSQL on a host that joins" }),
      .run = run_init },
    { .name = "primary",
      .topic = TOPIC_REPMGR,
      .alias = "master",
      .brief = "create a cluster, or remove a former primary",
      .children = primary_commands },
    { .name = "standby",
      .topic = TOPIC_REPMGR,
      .brief = "add or remove a PostgreSQL node",
      .children = standby_commands },
    { .name = "witness", .topic = TOPIC_REPMGR, .brief = "add or remove a witness", .children = witness_commands },
    { .name = "member",
      .topic = TOPIC_NODES,
      .brief = "invite or remove a node, change its settings or its key",
      .children = member_commands },
    { .name = "migrate",
      .topic = TOPIC_NODES,
      .args = "[FILE]",
      .args_max = 1,
      .takes = OPTIONS(OPTION_CONFIG_FILE, OPTION_DRY_RUN, OPTION_FORCE, OPTION_TIMEOUT, OPTION_SUPERUSER,
                       OPTION_PEER_PORT, OPTION_JSON, OPTION_ACCEPT, OPTION_NO_WAIT, OPTION_UNDO),
      .brief = "move this node from repmgr or Patroni, while PostgreSQL keeps running",
      .more = "FILE is the repmgr.conf of this node (/etc/repmgr.conf). Run it as root, on the primary first. It "
              "checks the\n"
              "cluster, writes raftmgr.conf, starts raftmgrd, stops repmgrd and registers the node. The other nodes "
              "ask for\n"
              "an invitation. The owner of PostgreSQL may run it too: then start raftmgrd yourself, and run it again.\n"
              "--force continues although a node of repmgr does not answer. On the primary, --superuser gives the\n"
              "role of conninfo the rights that it lacks.\n\n"
              "For Patroni, FILE is its configuration. Run --dry-run on each data host, and then the command itself,\n"
              "in the order that the check prints. It waits for the other hosts; with --no-wait, repeat it instead.\n"
              "--undo returns to Patroni, on the primary first.",
      .run = run_migrate },
    { .name = "detach",
      .topic = TOPIC_NODES,
      .args = "[DIRECTORY]",
      .args_max = 1,
      .takes = OPTIONS(OPTION_CONFIG_FILE, OPTION_DRY_RUN),
      .brief = "let a server or a restored copy run without raftmgr",
      .more =
          "Without DIRECTORY, raftmgrd stops, and the running server of this node stays what it is. A witness leaves "
          "the\n"
          "cluster. The cluster must be paused. With DIRECTORY, PostgreSQL can start there as a server of its own, "
          "for\n"
          "example after a restore. Never use that for the data directory of a node that still has a cluster.",
      .run = run_detach },
    { .name = "role",
      .topic = TOPIC_KEYS,
      .brief = "change the password of raftmgr's role",
      .children = role_commands },
    { .name = "secret",
      .topic = TOPIC_KEYS,
      .brief = "create and change the cluster's secret",
      .children = secret_commands },
    { .name = "node", .topic = TOPIC_REPMGR, .brief = "show, check and restart this node", .children = node_commands },
    { .name = "failover",
      .topic = TOPIC_REPAIR,
      .brief = "show a failover that waits, and let it continue",
      .children = failover_commands },
    { .name = "archive", .topic = TOPIC_REPAIR, .brief = "repair the WAL archive", .children = archive_commands },
    { .name = "slot",
      .topic = TOPIC_REPAIR,
      .brief = "end the report about a logical slot",
      .children = slot_commands },
    { .name = "cluster",
      .topic = TOPIC_REPMGR,
      .brief = "show nodes and events like repmgr",
      .children = cluster_commands },
    { .name = "service",
      .topic = TOPIC_REPMGR,
      .brief = "show and pause the daemons of all nodes",
      .children = service_commands },
    { .name = "daemon",
      .topic = TOPIC_REPMGR,
      .brief = "start and stop the daemon of this host",
      .children = daemon_commands },
    { .name = "debug", .brief = "commands for developers", .hidden = true, .children = debug_commands },
    END,
};

const struct command command_top = { .name = "rmctl", .children = top_commands };
