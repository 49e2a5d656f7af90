/*
 * in_force.h - whether a server runs with the parameters that all nodes share. The value that a session shows counts,
 * and not the file that raftmgrd has written.
 */
#ifndef RAFTMGR_CORE_SETTINGS_IN_FORCE_H
#define RAFTMGR_CORE_SETTINGS_IN_FORCE_H

#include "core/problems/traits.h"
#include "core/server/instance.h"
#include "core/settings/value_check.h"

/* A row of pg_settings. */
struct shown_value {
    const char *setting;
    const char *unit;
    const char *type;
    const char *source;
    bool pending_restart;
    /* The server has it from the present file of the shared parameters. If the session has a value of its own: the
     * server has loaded that file. */
    bool from_cluster;
};

enum difference {
    DIFFERENCE_NONE,
    DIFFERENCE_RESTART, /* status names that as it does for any setting */
    DIFFERENCE_COMMAND_LINE,
    DIFFERENCE_FILES, /* a later line wins, or the server has not loaded the file */
};

#define RAISED_MAX 5 /* the parameters that a standby must have at least as high as its primary */

/* raftmgrd starts the standby with this value, because the cluster's is lower than the primary's. */
struct raised_parameter {
    char name[NAME_SIZE];
    uint32_t value;
};

/* What a node knows of its own server. */
struct in_force {
    uint64_t version; /* of the shared parameters that were compared; 0: none were */
    struct differing differing;
    char on_command_line[TRAITS_NAMES_SIZE]; /* their names, by cause */
    char in_files[TRAITS_NAMES_SIZE];
    uint32_t raised_count; /* these are on the command line too, and not in the names above */
    struct raised_parameter raised[RAISED_MAX];
    char left_higher[TRAITS_NAMES_SIZE]; /* so are these, which the primary has lowered since */
    char overridden[NAME_SIZE];          /* one that another program has changed, until it is in force again */
    bool commit_overruled;               /* postgresql.conf has a synchronous_commit that waits for no standby */
    bool lacks_include;                  /* postgresql.conf does not include raftmgr's files, and cannot be written */
};

/* wanted: as in a configuration file. Units, and the spellings of numbers and truth values, do not matter. */
enum difference in_force_judge(const char *wanted, const struct shown_value *shown);
/* Sets the bit of a parameter, and reads it. */
void in_force_note(struct differing *differing, const struct shared_parameters *shared, const char *name);
bool in_force_differs(const struct differing *differing, const struct shared_parameters *shared, const char *name);

/* follows: this is a standby cluster. */
void in_force_list_problems(const struct in_force *own, const struct pg_status *pg, bool follows,
                            struct problems *problems);

#endif
