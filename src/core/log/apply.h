/*
 * apply.h - applies commands to the agreed state. Nothing else changes this state.
 *
 * cluster_apply() runs on every member, in the order of the log. It is pure and reads no clock. It assigns tokens,
 * timelines, raft ids and requirement versions itself.
 *
 * It refuses a command that does not fit the state any more (compare-and-set on token, operation and versions). So a
 * proposal changes nothing if it comes late or twice, or if its daemon has restarted since (R10, R13, R35).
 */
#ifndef RAFTMGR_CORE_LOG_APPLY_H
#define RAFTMGR_CORE_LOG_APPLY_H

#include "base/err.h"
#include "core/log/command.h"

/*
 * Applies one command. ret_reason (size at least TEXT_SIZE, may be NULL) says why it was refused, for people. Increases
 * cluster->version with every result. Aborts if it finds that the state was unsound before.
 */
enum apply_result cluster_apply(struct cluster *cluster, const struct command *command, char *ret_reason);

/* Copies the members and the parameters, the largest parts of the state, only as far as they are in use. */
void cluster_copy(struct cluster *to, const struct cluster *from);

struct applied_entry {
    struct command command;
    enum apply_result result;
    char reason[TEXT_SIZE];
};

/* Reads the next entry of the log by its format, and applies it. ERR_CORRUPT: this member must not go on. */
int cluster_apply_entry(struct cluster *cluster, const uint8_t *bytes, size_t length, struct applied_entry *ret,
                        struct err *err);

#endif
