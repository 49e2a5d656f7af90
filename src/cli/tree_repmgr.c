/* tree_repmgr.c - the groups of commands that repmgr has too, with their options and arguments. */
#include "cli/tree.h"

/* repmgr's commands connect to the other nodes by themselves. */
#define A_CONNECTION OPTION_HOST, OPTION_PORT, OPTION_USERNAME, OPTION_DBNAME
#define TAKES_UNREGISTER TAKES_CONFIG, OPTION_NODE_ID, OPTION_NODE_NAME, OPTION_DRY_RUN, OPTION_TIMEOUT

#define TAKES_MATRIX TAKES_CONFIG, OPTION_CSV, OPTION_NODE_ID, OPTION_NODE_NAME
#define CHECKS                                                                                                         \
    OPTION_CHECK_ARCHIVE, OPTION_CHECK_DOWNSTREAM, OPTION_CHECK_UPSTREAM, OPTION_CHECK_LAG, OPTION_CHECK_ROLE,         \
        OPTION_CHECK_SLOTS, OPTION_CHECK_MISSING_SLOTS, OPTION_CHECK_DAEMON, OPTION_CHECK_DATA_DIRECTORY
#define INTERNAL_CHECKS                                                                                                \
    OPTION_CHECK_CONNECTION, OPTION_CHECK_REPLICATION, OPTION_REMOTE_NODE_ID, OPTION_CHECK_OWNER, OPTION_HAS_PASSFILE
/* repmgr has these two in the groups of primaries and standbys as well. */
#define NODE_STATUS                                                                                                    \
    .name = "status", .takes = OPTIONS(TAKES_CONFIG, OPTION_CSV, OPTION_SHUT_CLEANLY),                                 \
    .brief = "show the state of this node and its server, as repmgr does",                                             \
    .more = "The exit status is 25 if there is an issue. Every user of this host may run it.", .only_reads = true,     \
    .refuses = OPTIONS(OPTION_ON), .run = run_node_status
#define NODE_CHECK                                                                                                     \
    .name = "check",                                                                                                   \
    .takes = OPTIONS(TAKES_CONFIG, OPTION_CSV, OPTION_NAGIOS, OPTION_OPTFORMAT, CHECKS, INTERNAL_CHECKS),              \
    .unneeded = OPTIONS(OPTION_SUPERUSER), .brief = "check this node, for monitoring",                                 \
    .more =                                                                                                            \
        "Without a check, it makes all checks, and the exit status is 25 if one of them is not OK. With one check, "   \
        "the\nexit status is that of a Nagios plugin: 0 OK, 1 WARNING, 2 CRITICAL, 3 UNKNOWN. Every user of this "     \
        "host may\nrun it. \"rmctl status --nagios\" checks the whole cluster.",                                       \
    .only_reads = true, .refuses = OPTIONS(OPTION_ON), .run = run_node_check

const struct command primary_commands[] = {
    { .name = "register",
      .topic = TOPIC_NODES,
      .takes = OPTIONS(TAKES_CONFIG, OPTION_FORCE, OPTION_DRY_RUN, OPTION_SUPERUSER),
      .unneeded = OPTIONS(OPTION_REPLUSER),
      .brief = "create a cluster; the running PostgreSQL of this host becomes its primary",
      .more =
          "The daemon of this host must run, with an empty state directory and without \"join\" in its configuration.\n"
          "PostgreSQL needs one restart for the fence module: at once if it has no clients or you agree, and "
          "otherwise\n"
          "after five minutes. --force writes the record of a registered primary again. --superuser gives the role of\n"
          "conninfo the rights that it lacks.",
      .run = run_primary_register },
    { .name = "unregister",
      .takes = OPTIONS(TAKES_UNREGISTER),
      .unneeded = OPTIONS(OPTION_FORCE, A_CONNECTION),
      .brief = "remove a former primary from the cluster",
      .more = "Refused for the present primary: switch over first. See \"rmctl member remove\".",
      .run = run_primary_unregister },
    { NODE_STATUS, .hidden = true },
    { NODE_CHECK, .hidden = true },
    END,
};

const struct command standby_commands[] = {
    { .name = "clone",
      .topic = TOPIC_NODES,
      .takes = OPTIONS(OPTION_CONFIG_FILE, OPTION_HOST, OPTION_PORT, OPTION_USERNAME, OPTION_DBNAME, OPTION_BINDIR,
                       OPTION_REPLUSER, OPTION_FAST, OPTION_WALDIR, OPTION_SET_ASIDE, OPTION_FORGET_MOUNTS,
                       OPTION_TABLESPACE, OPTION_COPY_CONFIG, OPTION_SUPERUSER, OPTION_FORCE, OPTION_DRY_RUN,
                       OPTION_NO_UPSTREAM, OPTION_NO_BARMAN, OPTION_CONF_ONLY, OPTION_VERIFY, OPTION_APPLY_DELAY,
                       OPTION_UPSTREAM_ID, OPTION_UPSTREAM_CONNINFO, OPTION_SOURCE, OPTION_ARCHIVE),
      .unneeded = OPTIONS(OPTION_PGDATA),
      .brief = "copy the data of the primary or a standby into the data directory of this node",
      .more =
          "Connects to the server given by -h (or a connection string in -d); the daemon must not run. Creates the\n"
          "replication slot of this node on the primary. PostgreSQL stays stopped, because raftmgrd starts it. --force "
          "keeps an "
          "existing\n"
          "data directory under another name. Run this command as root, or as the owner of the data directory.",
      .takes_host = true,
      .run = run_standby_clone },
    { .name = "register",
      .topic = TOPIC_NODES,
      .takes = OPTIONS(TAKES_CONFIG, OPTION_JOIN, OPTION_FORCE, OPTION_DRY_RUN, OPTION_TIMEOUT, OPTION_WAIT_START,
                       OPTION_UPSTREAM_ID),
      .unneeded = OPTIONS(OPTION_REPLUSER, OPTION_WAIT_SYNC, A_CONNECTION),
      .brief = "let this node vote and become primary",
      .more =
          "The daemon of this host must run and must have joined the cluster (setting \"join\"). --force registers a\n"
          "node again, for example after it has lost its state directory. With --upstream-node-id the node streams\n"
          "from that standby whenever it can, and otherwise from the primary.",
      .run = run_standby_register },
    { .name = "promote",
      .topic = TOPIC_REPAIR,
      .takes = OPTIONS(TAKES_CONFIG, OPTION_CONFIRM, OPTION_DRY_RUN, OPTION_TIMEOUT),
      .unneeded = OPTIONS(OPTION_FORCE, OPTION_SIBLINGS),
      .brief = "make this node the primary where no failover does so by itself",
      .more = "While a majority of the members answers, the cluster fails over by itself. A standby with\n"
              "failover = manual or priority 0 takes part in a failover only by this command.\n"
              "Without a majority it prints what may be lost and a confirmation code, and fails with exit status 8.\n"
              "With --confirm=CODE this node is promoted, and the missing nodes have to rejoin later.",
      .run = run_standby_promote },
    { .name = "follow",
      .takes = OPTIONS(TAKES_CONFIG, OPTION_DRY_RUN, OPTION_WAIT, OPTION_TIMEOUT, OPTION_UPSTREAM_ID),
      .unneeded = OPTIONS(A_CONNECTION, OPTION_PGDATA),
      .brief = "wait until this standby streams from its upstream",
      .more =
          "raftmgrd connects the standby by itself. The command shows what it does. --upstream-node-id changes the\n"
          "upstream permanently: the number of another standby, or that of the primary.",
      .run = run_standby_follow },
    { .name = "switchover",
      .takes = OPTIONS(TAKES_CONFIG, OPTION_DRY_RUN, OPTION_TIMEOUT, OPTION_WARM_TIMEOUT, OPTION_FORCE_UNPAUSE,
                       OPTION_ACCEPT),
      .unneeded = OPTIONS(OPTION_FORCE, OPTION_ALWAYS_PROMOTE, OPTION_FORCE_REWIND, OPTION_SIBLINGS, OPTION_NO_PAUSE,
                          OPTION_SUPERUSER),
      .brief = "make this node the primary without losing data",
      .more = "The same as \"rmctl switchover NODE\" with the node of this host. If failover is paused, the "
              "pause\n"
              "ends for the switchover, and begins again after it, except with --repmgrd-force-unpause.",
      .run = run_standby_switchover },
    { .name = "unregister",
      .takes = OPTIONS(TAKES_UNREGISTER, OPTION_FORCE),
      .unneeded = OPTIONS(A_CONNECTION),
      .brief = "remove a standby from the cluster, and stop its PostgreSQL",
      .more = "Unlike repmgr, raftmgr stops the removed server, because its data grows old. So --force is needed while "
              "it\n"
              "accepts connections. Without --node-id, the node of this host is removed. See \"rmctl member remove\".",
      .run = run_standby_unregister },
    { NODE_STATUS, .hidden = true },
    { NODE_CHECK, .hidden = true },
    END,
};

/* Both `service` and `daemon` have these in repmgr. */
#define SERVICE_STATUS                                                                                                 \
    { .name = "status",                                                                                                \
      .takes = OPTIONS(TAKES_CONFIG, OPTION_CSV, OPTION_COMPACT, OPTION_DETAIL),                                       \
      .brief = "show the daemon of each node, as repmgr does",                                                         \
      .more = "The exit status is 0 even if a node has a problem. \"rmctl status\" says more.",                        \
      .only_reads = true,                                                                                              \
      .run = run_service_status }
#define SERVICE_PAUSE                                                                                                  \
    { .name = "pause",                                                                                                 \
      .takes = OPTIONS(TAKES_CONFIG, OPTION_DRY_RUN),                                                                  \
      .brief = "pause automatic failover for maintenance: \"rmctl pause\"",                                            \
      .run = run_pause }
#define SERVICE_UNPAUSE                                                                                                \
    { .name = "unpause",                                                                                               \
      .takes = OPTIONS(TAKES_CONFIG, OPTION_DRY_RUN),                                                                  \
      .brief = "end the pause: \"rmctl unpause\"",                                                                     \
      .run = run_unpause }

const struct command service_commands[] = {
    SERVICE_STATUS,
    SERVICE_PAUSE,
    SERVICE_UNPAUSE,
    END,
};

#define TAKES_DAEMON OPTION_CONFIG_FILE, OPTION_DRY_RUN, OPTION_WAIT, OPTION_NO_WAIT

const struct command daemon_commands[] = {
    { .name = "start",
      .takes = OPTIONS(TAKES_DAEMON),
      .brief = "start raftmgrd on this host",
      .more =
          "It runs repmgrd_service_start_command of raftmgr.conf, or \"systemctl start raftmgrd\", and waits 15 s for "
          "an answer.",
      .run = run_daemon_start },
    { .name = "stop",
      .takes = OPTIONS(TAKES_DAEMON, OPTION_FORCE),
      .brief = "stop raftmgrd on this host; PostgreSQL keeps running",
      .more =
          "Refused if another node would take over, or if the primary would be stopped: run \"rmctl service pause\" "
          "first.\n"
          "--force stops raftmgrd anyway.",
      .run = run_daemon_stop },
    SERVICE_STATUS,
    SERVICE_PAUSE,
    SERVICE_UNPAUSE,
    END,
};

const struct command witness_commands[] = {
    { .name = "register",
      .topic = TOPIC_NODES,
      .takes = OPTIONS(TAKES_CONFIG, OPTION_JOIN, OPTION_FORCE, OPTION_DRY_RUN, OPTION_TIMEOUT),
      .unneeded = OPTIONS(OPTION_SUPERUSER, A_CONNECTION),
      .brief = "let this witness vote",
      .more =
          "The daemon of this host must run and must have joined the cluster (setting \"join\"). --force registers a\n"
          "witness again, for example after it has lost its state directory.",
      .run = run_witness_register },
    { .name = "unregister",
      .takes = OPTIONS(TAKES_UNREGISTER),
      .unneeded = OPTIONS(OPTION_FORCE, A_CONNECTION),
      .brief = "remove a witness from the cluster",
      .more = "Without --node-id, the witness of this host is removed. See \"rmctl member remove\".",
      .run = run_witness_unregister },
    { NODE_STATUS, .hidden = true },
    { NODE_CHECK, .hidden = true },
    END,
};

const struct command node_commands[] = {
    { NODE_STATUS },
    { NODE_CHECK },
    { .name = "reinit",
      .topic = TOPIC_REPAIR,
      .args = "NODE",
      .args_min = 1,
      .args_max = 1,
      .takes = OPTIONS(OPTION_CONFIRM, TAKES_CONFIG, OPTION_DRY_RUN, OPTION_NO_WAIT, OPTION_TIMEOUT, OPTION_FORCE,
                       OPTION_CANCEL, OPTION_DISCARD, OPTION_SET_ASIDE, OPTION_FORGET_MOUNTS),
      .brief = "rebuild a standby from a new base backup, on any host",
      .more =
          "The node's raftmgrd does it, in each state of its data, and continues if this command ends. The node\n"
          "keeps its configuration and its paths. Its current data is kept until \"rmctl node cleanup\".\n"
          "--force accepts that commits wait (durability = strict), or that commits of this node alone are deleted.\n"
          "Without --timeout, it waits until the copy streams.",
      .texts = TEXTS({ OPTION_CONFIRM, "needed if the data may be the only copy of commits" },
                     { OPTION_TIMEOUT, "stop watching after so many seconds (no limit)" }),
      .run = run_node_reinit },
    { .name = "cleanup",
      .topic = TOPIC_REPAIR,
      .args = "[NODE]",
      .args_max = 1,
      .takes = OPTIONS(OPTION_CONFIRM, TAKES_CONFIG, OPTION_DRY_RUN, OPTION_TIMEOUT, OPTION_FORCE, OPTION_ALL),
      .brief = "remove the old data that clones have kept",
      .more = "--all also removes the WAL that rewinds have saved, which may be the only copy of lost commits.\n"
              "--force removes it from a node that does not stream; without NODE it then needs no raftmgrd.",
      .texts = TEXTS({ OPTION_ALL, "also the WAL that rewinds have saved" },
                     { OPTION_FORCE, "also on a node that does not stream" },
                     { OPTION_CONFIRM, "needed if the old data may be the only copy of commits" }),
      .run = run_node_cleanup },
    { .name = "forget",
      .topic = TOPIC_REPAIR,
      .takes = OPTIONS(OPTION_CONFIG_FILE, OPTION_FORCE),
      .brief = "set this node's state aside, so that it can join or create a cluster",
      .more = "raftmgrd must be stopped. The data stays. The node loses its vote and its key, and needs an invitation\n"
              "or the secret to join. --force continues after an unfinished clone or rewind.",
      .run = run_node_forget },
    { .name = "rejoin",
      .takes = OPTIONS(TAKES_CONFIG, OPTION_DRY_RUN, OPTION_TIMEOUT, OPTION_NO_WAIT, OPTION_FORCE_REWIND,
                       OPTION_CONFIG_FILES),
      .unneeded = OPTIONS(A_CONNECTION, OPTION_CONFIG_ARCHIVE),
      .brief = "wait until this node is a standby again",
      .more =
          "It starts raftmgrd if necessary. raftmgrd rewinds or clones the node by itself, as the setting \"rejoin\" "
          "allows.",
      .run = run_node_rejoin },
    { .name = "service",
      .takes = OPTIONS(TAKES_CONFIG, OPTION_ACTION, OPTION_LIST_ACTIONS, OPTION_DRY_RUN, OPTION_TIMEOUT, OPTION_FORCE),
      .unneeded = OPTIONS(OPTION_CHECKPOINT, OPTION_PGDATA, OPTION_SUPERUSER),
      .brief = "start, stop, restart, reload or promote PostgreSQL on this host",
      .more =
          "stop: another node becomes primary first, and raftmgrd is stopped too. promote: a switchover to this node.",
      .stops_server = true,
      .run = run_node_service },
    { .name = "claim",
      .topic = TOPIC_NODES,
      .takes = OPTIONS(OPTION_CONFIG_FILE),
      .brief = "take the running server out of the distribution's unit",
      .more = "An upgrade of PostgreSQL's package then does not stop it. It needs root. A registration by root does it "
              "too.",
      .run = run_node_claim },
    END,
};

const struct command cluster_commands[] = {
    { .name = "show",
      .takes = OPTIONS(TAKES_CONFIG, OPTION_CSV, OPTION_COMPACT),
      .unneeded = OPTIONS(A_CONNECTION),
      .brief = "list the registered nodes, as repmgr does",
      .more = "The exit status is 25 if a node has a problem.",
      .only_reads = true,
      .run = run_cluster_show },
    { .name = "matrix",
      .takes = OPTIONS(TAKES_MATRIX),
      .unneeded = OPTIONS(A_CONNECTION),
      .brief = "show which nodes reach which others",
      .more = "* reached, x not reached, ? unknown, because this node does not reach the node of the row. The exit "
              "status is "
              "25\n"
              "unless all nodes reach each other.",
      .only_reads = true,
      .run = run_cluster_matrix },
    { .name = "crosscheck",
      .takes = OPTIONS(TAKES_MATRIX),
      .unneeded = OPTIONS(A_CONNECTION),
      .brief = "the same, with the rows of unreachable nodes that other nodes still reach",
      .only_reads = true,
      .run = run_cluster_crosscheck },
    { .name = "event",
      .topic = TOPIC_LOOK,
      .alias = "events",
      .takes = OPTIONS(TAKES_CONFIG, OPTION_CSV, OPTION_COMPACT, OPTION_LIMIT, OPTION_ALL, OPTION_EVENT, OPTION_NODE_ID,
                       OPTION_NODE_NAME),
      .brief = "list events, the newest first",
      .more = "The cluster keeps the newest 32 events. If these do not fill the request, rmctl adds those of the table "
              "repmgr.events, also the events that repmgr wrote. For that, this user must be able to connect to "
              "PostgreSQL.",
      .only_reads = true,
      .texts = TEXTS({ OPTION_ALL, "all events" }),
      .run = run_cluster_event },
    { .name = "cleanup",
      .takes = OPTIONS(TAKES_CONFIG, OPTION_KEEP_HISTORY, OPTION_NODE_ID, OPTION_DRY_RUN),
      .unneeded = OPTIONS(A_CONNECTION),
      .brief = "delete old rows of repmgr.monitoring_history",
      .more = "Without -k, all rows are deleted. With --node-id, only those of this standby. Runs on each node.",
      /* A cron job on each node has the same result as one on the primary. */
      .ignores = OPTIONS(OPTION_IF_PRIMARY),
      .run = run_cluster_cleanup },
    { .name = "follow",
      .topic = TOPIC_PLAN,
      .takes = OPTIONS(TAKES_CONFIG, OPTION_SOURCE, OPTION_ARCHIVE, OPTION_REWIND, OPTION_CONFIRM, OPTION_DRY_RUN,
                       OPTION_TIMEOUT),
      .brief = "create a standby cluster, or change its source",
      .more = "On a new clone, this creates the cluster. The source is checked first, so a wrong one changes nothing.\n"
              "--rewind shows what diverged nodes would lose, and asks for a confirmation code.",
      .run = run_cluster_follow },
    { .name = "demote",
      .topic = TOPIC_PLAN,
      .takes = OPTIONS(TAKES_CONFIG, OPTION_SOURCE, OPTION_ARCHIVE, OPTION_ACCEPT, OPTION_DRY_RUN, OPTION_TIMEOUT),
      .brief = "stop the primary, and follow another cluster",
      .more = "Prints the position of the shutdown checkpoint, which \"cluster promote --source-end\" takes.",
      .run = run_cluster_demote },
    { .name = "promote",
      .topic = TOPIC_PLAN,
      .takes = OPTIONS(TAKES_CONFIG, OPTION_SOURCE_END, OPTION_NODE, OPTION_CONFIRM, OPTION_FORCE, OPTION_DRY_RUN,
                       OPTION_TIMEOUT),
      .brief = "make a standby cluster writable",
      .more =
          "With --source-end, it succeeds only if this cluster has the source's last record. Without it, it shows\n"
          "the known loss, and asks for a confirmation code. --force continues although the archive cannot be read.",
      .run = run_cluster_promote },
    END,
};
