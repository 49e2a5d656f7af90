/* sentence.h - what a line of the log says, in a sentence for operators that names nodes by their names. */
#ifndef RAFTMGR_DAEMON_COMMON_SENTENCE_H
#define RAFTMGR_DAEMON_COMMON_SENTENCE_H

#include "core/log/cluster.h"
#include "core/words/event.h"

#define SENTENCE_SIZE 512

/*
 * pairs: the line's logfmt pairs. cluster may be NULL. self: the name of this node. False: the line needs none, because
 * it has a sentence already, or is for developers.
 */
bool sentence_make(enum event event, const char *pairs, const struct cluster *cluster, const char *self,
                   char ret_text[SENTENCE_SIZE]);

#endif
