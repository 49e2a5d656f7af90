/* update_words.h - the sentence that rmctl and the status page share about a server that an update has broken. */
#ifndef RAFTMGR_CORE_WORDS_UPDATE_WORDS_H
#define RAFTMGR_CORE_WORDS_UPDATE_WORDS_H

#include "base/base.h"

/* What clients see of a server that cannot load its libraries. The argument is the name of its node. */
#define LIBRARIES_FAIL "Triggers and functions can fail in new sessions on %s until its PostgreSQL restarts."

#endif
