/* codec_redo.h - decodes bytes, and encodes the value again: for each kind of encoding. */
#ifndef RAFTMGR_TESTS_UNIT_CODEC_REDO_H
#define RAFTMGR_TESTS_UNIT_CODEC_REDO_H

#include "core/log/codec.h"

static inline int redo_command(const uint8_t *bytes, size_t length, struct buf *again, struct err *err)
{
    struct command command;
    int result = command_decode(bytes, length, &command, err);

    if (result == 0)
        command_encode(&command, again);
    return result;
}

static inline int redo_cluster(const uint8_t *bytes, size_t length, struct buf *again, struct err *err)
{
    static struct cluster cluster;
    int result = cluster_decode(bytes, length, &cluster, err);

    if (result == 0)
        cluster_encode(&cluster, again);
    return result;
}

static inline int redo_message(const uint8_t *bytes, size_t length, struct buf *again, struct err *err)
{
    struct message message;
    int result = message_decode(bytes, length, &message, err);

    if (result == 0)
        message_encode(&message, again);
    return result;
}

#endif
