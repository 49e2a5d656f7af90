/*
 * blank.h - commands and snapshots without their secrets, for an untrusted witness.
 *
 * Blanked commands must lead to the blanked state, with the same results. So a text keeps its length, and no rule may
 * depend on what is blanked.
 */
#ifndef RAFTMGR_CORE_LOG_BLANK_H
#define RAFTMGR_CORE_LOG_BLANK_H

#include "core/log/command.h"

/* A value would be blanked, or is. */
bool blank_finds_secret(const struct shared_parameters *shared);
/*
 * Blanks `value`, which is the place of row->value, and returns whether it had a secret. What stays is what the events
 * show to every user of a host.
 */
bool blank_value(const struct shared_parameter *row, char *value);
void blank_cluster(struct cluster *cluster);
/* Appends an encoded command, or an encoded state, without its secrets. False: the bytes cannot be read. */
bool blank_encoded(const uint8_t *bytes, size_t length, bool state, struct buf *to);

#endif
