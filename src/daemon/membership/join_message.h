/*
 * join_message.h - the request for admission and its answer, as they travel between two daemons: JSON text.
 */
#ifndef RAFTMGR_DAEMON_JOIN_MESSAGE_H
#define RAFTMGR_DAEMON_JOIN_MESSAGE_H

#include "core/joining/returning.h"

/* What a node adds that was left behind. */
struct join_return {
    bool given; /* the request has this part */
    struct returning seen;
    uint64_t take_back; /* an operator has confirmed this version of the list there; 0: none */
};

/* Exactly one of these: an error, the address of the leader to ask instead, or an admission. */
struct join_answer {
    const char *error;
    const char *leader;
    uint64_t raft_id;
    uint64_t cluster_id;
    uint32_t epoch;
    uint64_t system_identifier;
    const char *chain, *keyring; /* as in key_files.h; NULL: an older program has answered */
    const char *returned; /* with an error, for a node that returns: it needs an operator. See returning_list() */
    uint64_t returned_version;
};

/* The request of this node. asker: a random number of its daemon. The caller frees the text; NULL: a setting of the
 * node is not valid UTF-8. back: NULL, unless it was left behind and asks by itself. */
char *join_message_ask(const struct member *self, uint64_t system_identifier, uint64_t asker, bool force,
                       const struct join_return *back);
/* Reads such a request into a JOIN, and the newest format that its sender has. False: it cannot be read. */
bool join_message_read(const uint8_t *bytes, size_t length, struct command *ret_command, uint64_t *ret_asker,
                       uint32_t *ret_format_max, struct join_return *ret_back);

/* The caller frees the text; NULL: out of memory. */
char *join_message_answer(const struct join_answer *answer);
/* Calls take() with the answer, whose texts are valid until it returns. */
void join_message_take(const uint8_t *bytes, size_t length, void (*take)(void *ctx, const struct join_answer *answer),
                       void *ctx);

#endif
