/*
 * codec.h - commands, snapshots and messages as bytes: versioned, bounded, decoded defensively.
 *
 * Every encoding begins with its format (format.h), which is a field of the value. A decoder accepts exactly what the
 * encoder writes in that format, and refuses everything else (unknown kinds, enum values out of range, counts above
 * their maximum, trailing bytes).
 *
 * Kinds, states and phases are written as the numbers of their enumerators. So each of these enumerators has an
 * explicit number, and tests/unit/test_codec_numbers.c checks that it never changes.
 */
#ifndef RAFTMGR_CORE_LOG_CODEC_H
#define RAFTMGR_CORE_LOG_CODEC_H

#include "base/buf.h"
#include "base/err.h"
#include "core/log/command.h"
#include "core/messages/report_memory.h"

#define COMMAND_BYTES_MAX (SHARED_TEXT_SIZE + 8192)
#define SNAPSHOT_BYTES_MAX (512 * 1024)
#define REPORT_BYTES_MAX (160 * 1024)
#define MESSAGE_BYTES_MAX REPORT_BYTES_MAX

/* Appends the command's bytes to *to (initialised by the caller). */
void command_encode(const struct command *command, struct buf *to);
/* Returns 0, or -ERR_CORRUPT with *ret_command untouched. A command or a message may borrow from the bytes. */
int command_decode(const uint8_t *bytes, size_t length, struct command *ret_command, struct err *err);
/* The whole state as bytes, and back. Use cluster_check() to find out whether a decoded state is sound. */
void cluster_encode(const struct cluster *cluster, struct buf *to);
int cluster_decode(const uint8_t *bytes, size_t length, struct cluster *ret_cluster, struct err *err);
void message_encode(const struct message *message, struct buf *to);
/* It has a format below FORMAT_OPERABLE, which is no fault: a daemon of 0.9.0 speaks format 1 while it starts. */
[[nodiscard]] bool message_is_outdated(const uint8_t *bytes, size_t length);
int message_decode(const uint8_t *bytes, size_t length, struct message *ret_message, struct err *err);

#endif
