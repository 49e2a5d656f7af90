/*
 * move_record.h - how far this host has come in its move from Patroni, and what status says about that.
 *
 * The record is a JSON object without passwords. Root stores it for the command, and sets the unit and the user
 * itself, because it acts on them later. It stays after the move, for the way back.
 */
#ifndef RAFTMGR_CLI_MOVE_RECORD_H
#define RAFTMGR_CLI_MOVE_RECORD_H

#include "cli/command.h"
#include "cli/move_facts.h"

#define MOVE_RECORD_VERSION 1
#define MOVE_DROP_IN "zz-raftmgr.conf" /* beside Patroni's unit, which it blocks */

/* The next step. Each can be repeated, so a command that is killed before it has recorded one loses nothing. */
enum move_step {
    MOVE_PREPARE,
    MOVE_INVITE,
    MOVE_STOP,
    MOVE_START,
    MOVE_REGISTER,
    MOVE_SLOTS,
    MOVE_MEMBERS,
    MOVE_DONE,
    MOVE_RELEASE, /* the way back begins here */
    MOVE_RETURN,
    MOVE_RESUME,
    MOVE_STEPS
};

/* ret->given is false if this host has no record for the cluster. ERR_CORRUPT, ERR_SYSTEM. */
int move_record_read(const char *cluster, struct facts_store *store, struct move_record *ret, struct err *err);
/* The same for a record's JSON. It also checks the version, the step, and the keys that this step needs. */
int move_record_check(const json_t *json, struct facts_store *store, struct move_record *ret, struct err *err);
/* Returns the name of a cluster that has a record on this host, or "". */
struct path move_record_find_cluster(void);
int move_record_write(struct move_record *record, enum move_step step, struct err *err);
int move_record_remove(struct err *err);
/* Root's part of these two. A record of NULL removes it. */
int move_record_store(const char *cluster, const json_t *record, struct err *err);
enum move_step move_record_step(const struct move_record *record);

/* Whether the daemon's status, which may be NULL, has a registered member with this name. */
bool move_record_has_moved(const json_t *status, const char *name);
/* Whether this member of the plan has still to move. One that was removed from the cluster has moved before. */
bool move_record_awaits(const json_t *status, const struct plan_member *member);
/* Describes what remains, in a sentence that ends with "run". Returns false if nothing does. Size HINT_SIZE. */
bool move_record_remains(const struct move_record *record, const json_t *status, char *ret_text,
                         struct advice *ret_advice);
/* Adds an incomplete move to the problems of this status. If there is no status, it becomes the hint of the error. */
void move_record_report(struct cli *cli, json_t *status);
/* For "rmctl detach", while raftmgr.conf exists: says how to unblock Patroni, if this node has moved from it. */
void move_record_mention_return(const struct cli *cli);

#endif
