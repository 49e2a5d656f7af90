/*
 * format0.h - reads the log and the snapshots of format 0, with the rules of that format (decision 0033).
 *
 * Format 0 begins its bytes with 1, as format 1 does. A log is of format 0 if its FOUND or its snapshot has that
 * layout. All later entries are then read as format 0, until a Raft leader of a newer program appends FORMAT. So no
 * file is rewritten, and members whose logs differ in length or in their snapshots reach the same state.
 */
#ifndef RAFTMGR_CORE_LOG_FORMAT0_H
#define RAFTMGR_CORE_LOG_FORMAT0_H

#include "base/buf.h"
#include "base/err.h"
#include "core/log/command.h"

/* A command of format 0: the same fields for all kinds. The kinds have today's numbers. */
struct format0_command {
    enum command_kind kind;
    uint64_t raft_id;
    uint64_t start_no;
    int64_t wall_us;
    int32_t node_id;
    struct token token;
    uint64_t expect; /* the version of the data that it changes */
    bool flag;
    uint64_t cluster_id;
    uint64_t system_identifier;
    uint32_t number;
    struct timeline timeline;
    struct lsn lsn;
    struct directory_id directory;
    uint64_t stopped_start_no;
    char text[TEXT_SIZE];
    struct member member;           /* FOUND, HELLO, JOIN */
    struct policy policy;           /* FOUND, POLICY */
    struct requirement requirement; /* ELECT, ADD */
};

/* format0_codec.c. False: these bytes are no command of format 0. */
bool format0_command_decode(const uint8_t *bytes, size_t length, struct format0_command *ret_command);
/* These bytes are the first entry of a log of format 0. */
bool format0_is_found(const uint8_t *bytes, size_t length);
/* These bytes cannot be a snapshot of format 1, and may be one of format 0. */
bool format0_may_be_state(const uint8_t *bytes, size_t length);
/* A state whose origin is ORIGIN_FORMAT0_OPEN as bytes, and back. False: *ret_cluster is untouched. */
void format0_cluster_encode(const struct cluster *cluster, struct buf *to);
bool format0_cluster_decode(const uint8_t *bytes, size_t length, struct cluster *ret_cluster);

/* format0_rules.c. This is the next entry of the log, and format0_apply() is in charge of it. */
bool format0_takes(const struct cluster *cluster, const uint8_t *bytes, size_t length);
/* As cluster_apply(). *ret_command is the entry as a command of today; its kind is 0 if it cannot be read. */
enum apply_result format0_apply(struct cluster *cluster, const uint8_t *bytes, size_t length,
                                struct command *ret_command, char *ret_reason);

#endif
