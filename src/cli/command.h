/*
 * command.h - rmctl's commands as a tree, its options as a table, and the data that a command receives.
 *
 * Parsing, --help and the manual's synopsis use the tables. A command refuses options that it does not take, before it
 * does anything. repmgr only warns: a command without --dry-run support would then really change the cluster. Options
 * that repmgr's command takes, and that raftmgr has no use for, are accepted with a message that says why.
 */
#ifndef RAFTMGR_CLI_COMMAND_H
#define RAFTMGR_CLI_COMMAND_H

#include "core/settings/settings.h"

#define ARGUMENTS_MAX 17 /* a name, and sixteen poolers */
#define HINT_SIZE 512
#define SWITCHOVER_TIMEOUT_S 60
#define EVENTS_SHOWN 20
#define MIGRATING_PAGE "/usr/share/doc/raftmgr/migrating.md"
#define OPERATIONS_PAGE "/usr/share/doc/raftmgr/operations.md"
#define WAIT_S 15 /* --wait without a value, as in repmgr */
#define OPTION_LIST_MAX 32

enum option_id {
#define OPTION(id, name, letter, origin, kind, field, arg, text) OPTION_##id,
#include "cli/options.def"
#undef OPTION
    OPTION_COUNT
};

/* A list of options, which ends with OPTION_COUNT. NULL is the empty list. */
#define OPTIONS(...) ((const enum option_id[]){ __VA_ARGS__, OPTION_COUNT })

/* Parts of such lists: the options of all commands, and those of all commands that read raftmgr.conf. */
#define TAKES_ALWAYS                                                                                                   \
    OPTION_TERSE, OPTION_QUIET, OPTION_VERBOSE, OPTION_LOG_LEVEL, OPTION_HELP, OPTION_VERSION, OPTION_VERSION_NUMBER,  \
        OPTION_CLUSTER
#define TAKES_CONFIG OPTION_CONFIG_FILE, OPTION_JSON
/* Options of repmgr that all commands accept, and that change nothing here. */
#define UNNEEDED_ALWAYS OPTION_BINDIR, OPTION_REMOTE_USER, OPTION_LOG_TO_FILE, OPTION_OLD_CHECK, OPTION_OLD_CONFIG

#define OPTION_FIELD_FLAG(field) bool field;
#define OPTION_FIELD_TEXT(field) const char *field;
#define OPTION_FIELD_NUMBER(field) int32_t field;
#define OPTION_FIELD_ID(field) int32_t field;
#define OPTION_FIELD_SECONDS(field) int32_t field;
#define OPTION_FIELD_MAYBE(field) int32_t field;
#define OPTION_FIELD_MAYBE_TEXT(field) const char *field;
#define OPTION_FIELD_LIST(field) const char *field[OPTION_LIST_MAX];

struct options {
#define OPTION(id, name, letter, origin, kind, field, arg, text) OPTION_FIELD_##kind(field)
#include "cli/options.def"
#undef OPTION
    bool given[OPTION_COUNT]; /* which options are on the command line */
    const char *arguments[ARGUMENTS_MAX];
    int argument_count;
};

/* One call of rmctl. */
struct cli {
    struct options options;
    const struct command *command;
    const struct command *top;  /* command_top, which a command cannot name without a circle */
    char command_name[64];      /* "rmctl standby clone" */
    bool ignored[OPTION_COUNT]; /* options of other commands, which repmgr passes over with a warning */
    struct settings settings;
    char config_path[PATH_SIZE];  /* of the configuration file, without links */
    char config_given[PATH_SIZE]; /* the same with its links: by this path it is read */
    char cluster[NAME_SIZE];      /* choice.h */
    bool as_repmgr;               /* the program was called as repmgr */
    bool reads_data;              /* it looks into the data directory itself */
    bool checks_data;             /* it does so only after the daemon has answered */
    bool only_asks;               /* it needs only the daemon's socket, and must work while the node's disks pause */
    bool makes_node;      /* it may make a new node, so the identity that the host has recorded does not apply */
    bool reports;         /* it goes on if the node's disks hang */
    bool keeps_secrets;   /* it runs the operator's programs, which may need the secrets of root's environment */
    bool members_follow;  /* rmctl migrate knows of nodes that will join later */
    char hint[HINT_SIZE]; /* what to do, printed after an error */
    struct advice advice; /* the next step, if the hint ends with it */
};

/* The headings of the general help, in their order. */
enum topic {
    TOPIC_OF_GROUP,
    TOPIC_LOOK,
    TOPIC_PLAN,
    TOPIC_SET,
    TOPIC_NODES,
    TOPIC_KEYS,
    TOPIC_REPAIR,
    TOPIC_REPMGR,
    TOPIC_COUNT
};

/* What an option means to one command. A list of them ends with one without a text. */
struct option_text {
    enum option_id id;
    const char *text;
};

struct command {
    const char *name;
    const char *alias; /* or NULL */
    const char *args;  /* "NAME VALUE"; NULL = none */
    int args_min, args_max;
    const enum option_id *takes;    /* besides TAKES_ALWAYS */
    const enum option_id *unneeded; /* repmgr's command takes them, this one has no use for them: repmgr.def says why */
    const enum option_id *ignores;  /* exceptions to may_ignore(): options of other commands that only get a warning */
    const enum option_id *refuses;  /* and those that are an error */
    const struct option_text *texts; /* for the help, in the place of those in options.def */
    const char *brief;               /* one line */
    const char *more;                /* paragraph of the help, or NULL */
    enum topic topic;
    bool hidden;       /* for developers: not in the help */
    bool only_reads;   /* on a host with several clusters, it may take the default one */
    bool takes_host;   /* one argument means the same as --host */
    bool stops_server; /* if it stops raftmgrd, PostgreSQL is to stop too */
    /* Returns the exit status, or a negative code with err and perhaps cli->hint. NULL for a group. */
    int (*run)(struct cli *cli, struct err *err);
    const struct command *children; /* ends with an entry without a name; NULL for a command */
};

/* The root of the tree. */
extern const struct command command_top;

/* Reads the command line into *cli (options with defaults, command). ERR_USAGE. argv is permuted. */
int command_parse(struct cli *cli, int argc, char **argv, struct err *err);

/* option_list.c: whether the list has this option, and how many of its options are on the command line. */
bool option_is_in(int id, const enum option_id *list);
int options_count_given(const struct options *options, const enum option_id *list);
/* Whether the command uses the option, and whether it accepts it without effect. */
bool command_takes(const struct command *command, int id);
bool command_has_no_use_for(const struct command *command, int id);

/* short_help.c: prints the daily commands on one screen. */
void command_short_help(FILE *out);

/* The list of all commands, a group's help, or a command's. */
void command_help(const struct command *command, FILE *out);

/* "rmctl standby clone": the path of names from the top. */
void command_path(const struct command *command, char *text, size_t size);

/* The name of an option, "dry-run", and what it does. */
const char *command_option_name(int id);
const char *command_option_text(int id);

/* Whether the value of this option is the next word: "-f FILE", "--config-file FILE". */
bool command_option_wants_word(const char *option);

/* The command with this name, such as "standby clone"; NULL: there is none. */
const struct command *command_find(const char *name);

/* Parses the command line, runs the command, and prints errors. Returns the exit status. */
int cli_main(int argc, char **argv);

/* Fills cli->config_path: -f FILE, --cluster, ./raftmgr.conf, this host's cluster (choice.h), /etc/raftmgr.conf. */
int cli_find_config(struct cli *cli, struct err *err);

/* Fills cli->settings from that file. If -f names the configuration of repmgr, the raftmgr.conf of the same node
 * takes its place. Root becomes the node's user here (rights/rights.h).
 * Prints warnings. Does nothing if the settings are loaded already. ERR_CONFIG, ERR_NOT_FOUND. */
int cli_load_settings(struct cli *cli, struct err *err);

/* Sets the hint and its next step. `sentence` ends with the word "run". */
void cli_advise(struct cli *cli, struct advice advice, const char *sentence);

/* The commands. The Makefile reads their prototypes from the files of this folder: int run_...(...) on one line. */
#include "cli/commands.inc"

#endif
