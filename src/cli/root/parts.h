/* parts.h - root's operations, and the checks that they share. The words and the data of a call may be hostile. */
#ifndef RAFTMGR_CLI_ROOT_PARTS_H
#define RAFTMGR_CLI_ROOT_PARTS_H

#include "cli/rights/rights.h"

struct root_call {
    const struct root_facts *facts;
    const char (*words)[PATH_SIZE];
    const struct buf *data;
    struct buf *answer;
};

typedef int root_fn(const struct root_call *call, struct err *err);

/* checks.c. The first one returns the error for a request that rmctl itself never sends. */
int root_refuse(struct err *err);
/* Whether the word is one of these, which are separated by "|". */
bool root_word_is(const char *word, const char *choices);
/* Returns the number from 0 to INT32_MAX that the word is, or -1. */
int32_t root_read_number(const char *word);
bool root_user_has_process(const struct root_call *call, pid_t pid);
/* ERR_REFUSED if systemd runs this unit as another user than root or the command's. */
int root_check_unit(const struct root_call *call, const char *unit, struct err *err);
/* Finds raftmgrd's unit for the command's configuration, and checks it so. */
int root_find_daemon_unit(const struct root_call *call, struct path *ret, struct err *err);

/* services.c */
root_fn root_daemon_unit, root_daemon_command, root_end_repmgrd;
/* claim.c */
root_fn root_claim, root_give_back;
/* set_up.c */
root_fn root_init_host, root_init_server, root_create_secret;
/* reading.c */
root_fn root_neighbour, root_process, root_passwords, root_journal, root_threads;
/* given.c */
root_fn root_archive, root_store_report;
/* move.c */
root_fn root_move_record, root_move_host, root_move_unit, root_move_server;

/* Reads the command's configuration, and returns NULL if another user than root can change it. */
const struct settings *root_read_own_config(const struct root_call *call);

#endif
