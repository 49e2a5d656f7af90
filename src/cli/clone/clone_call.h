/*
 * clone_call.h - one call of `rmctl standby clone`, which several files share.
 *
 * standby_clone.c has the order of the work, clone_options.c reads the command line, clone_checks.c checks both sides,
 * clone_config.c cares for PostgreSQL's configuration, clone_copy.c makes the copy.
 */
#ifndef RAFTMGR_CLI_CLONE_CALL_H
#define RAFTMGR_CLI_CLONE_CALL_H

#include "cli/clone/clone_progress.h"
#include "cli/clone/clone_settings.h"
#include "cli/command.h"
#include "pg/clone/clone.h"
#include "pg/clone/clone_files.h"
#include "pg/clone/clone_job.h"

struct clone_call {
    struct cli *cli;
    struct pg_config config; /* of this node */
    struct clone_options options;
    struct clone_places places;
    struct clone_job job;
    struct clone_facts facts;
    bool register_starts;      /* the `standby register` of this user will start raftmgrd */
    struct clone_files *files; /* the source's configuration */
    struct clone_tls tls;      /* that this configuration names */
    bool keeps_config;         /* this node uses the configuration that is there */
    char suffix[32];           /* of the names of all that is kept from before */
    enum clone_directory directory;
    bool unfinished;  /* an unfinished copy of an earlier clone is there, and will be removed */
    bool goes_on;     /* the user's own command has left a copy there, and goes on with it */
    bool offline;     /* --no-upstream-connection */
    bool foreign;     /* the source of a standby cluster is copied, or a backup of it */
    bool rules_apart; /* a base backup of that source lacks its pg_hba.conf */
    bool of_follower; /* a member of a standby cluster is copied */
    bool slot_made;
    struct clone_progress progress;
    bool drawn;                  /* a bar is on the terminal's last line */
    struct clone_settings later; /* for `rmctl standby register` */
};

/* Fills options, config and places from the command line and the settings. */
int clone_call_read_options(struct clone_call *call, struct err *err);

/* clone_origin.c: the three steps that recognize a clone for a standby cluster. The first reads the options, the second
 * picks the source's host before the facts are read, and the third asks a standby whether it follows a source. */
int clone_call_read_origin(struct clone_call *call, struct err *err);
int clone_call_find_origin(struct clone_call *call, struct err *err);
void clone_call_find_member(struct clone_call *call);
/* This node has joined a cluster; or it has not, and knows no member either. */
bool clone_call_is_member(const struct clone_call *call);
bool clone_call_is_founder(const struct clone_call *call);

/* Check the data directory of this node, and the source. Each prints what it checks, as repmgr does. */
int clone_call_check_directory(struct clone_call *call, struct err *err);
int clone_call_check_source(struct clone_call *call, struct err *err);

/* Decides whether the source's configuration files are copied, and reads them. */
int clone_call_check_config(struct clone_call *call, struct err *err);
/* Warns of each certificate and key that the new server needs and that this host lacks. */
void clone_call_tell_missing_tls(const struct clone_call *call);
/* Warns if this host lacks a program of the archive_command or restore_command that the new server will have. */
void clone_call_warn_of_archive(const struct clone_call *call);
/* Writes them, and the settings that are this host's own. */
int clone_call_write_config(const struct clone_call *call, struct err *err);

/* Shows the command that makes the copy, after a line of text. */
int clone_call_show_command(const struct clone_call *call, const char *before, struct err *err);

/* Makes the copy, unless there is one already, and a standby of it. If that fails, the replication slot is dropped
 * again. */
int clone_call_copy(struct clone_call *call, struct err *err);

/* This user can write to all places of the copy, and owns the data directory if there is one. */
int clone_call_check_rights(const struct clone_call *call, struct err *err);
/* ERR_REFUSED with a hint, if this user cannot write to the directory or make it. */
int clone_call_check_writable(const struct clone_call *call, const char *directory, struct err *err);
/* The program that copies is there, and its options are understood. */
int clone_call_check_program(const struct clone_call *call, struct err *err);
/* Sets the hint for a clone that finds a server or a daemon running. Only a member that is not the primary can be
 * rebuilt. */
void clone_call_hint_at_running(const struct clone_call *call, const char *otherwise);

#endif
