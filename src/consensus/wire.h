/*
 * wire.h - checks the bytes of a Raft stream before libraft decodes them.
 *
 * libraft 0.22 believes each length and count in a message, and asserts what its own senders always keep to. It reads
 * a message in three parts: 16 bytes with the type and the length of the header, the header, and a payload if the
 * header names one. It looks at a part only when that is complete, so each is checked at this moment.
 *
 * A message is judged by itself. One that is well formed can still lie, or contradict the receiver's log.
 */
#ifndef RAFTMGR_CONSENSUS_WIRE_H
#define RAFTMGR_CONSENSUS_WIRE_H

#include "base/buf.h"

#define WIRE_PREAMBLE_BYTES 16
#define WIRE_ENTRIES_MAX 1024 /* in one message; libraft sends at most 32 */

struct wire {
    enum { WIRE_PREAMBLE, WIRE_HEADER, WIRE_PAYLOAD } part; /* that comes next, */
    size_t length;                                          /* and its bytes; never 0 */
    uint8_t type;
    struct cursor entries; /* their rows in the header */
};

void wire_begin(struct wire *wire);
/*
 * Takes the next part, of wire->length bytes. A header must stay in its place until its payload is taken. Returns NULL,
 * or the fault in words for the log. After a fault the stream must end.
 */
const char *wire_take(struct wire *wire, const uint8_t *part);

/* An entry for an untrusted member has a copy behind it (trust.h): a magic, the length, and the padded bytes. */
void wire_put_copy(struct buf *to, const uint8_t *copy, size_t length);
/* The length of an entry of this type without its copy. *ret_copy, if not NULL, is set where there is one. */
size_t wire_find_copy(unsigned type, struct cursor entry, struct cursor *ret_copy);

#endif
