/* distrust.h - the daemon's part in keeping untrusted witnesses harmless: the log key, and the file "trail". */
#ifndef RAFTMGR_DAEMON_MEMBERSHIP_DISTRUST_H
#define RAFTMGR_DAEMON_MEMBERSHIP_DISTRUST_H

#include "consensus/trust.h"
#include "daemon/membership/keys.h"

struct consensus_trust distrust_callbacks(struct keys *keys);
/* After keys_turn(): the Raft leader proposes a log key if one is due. */
void distrust_turn(struct keys *keys, int64_t now_us);

/* A file that cannot be read gives a mark that no state has passed. */
struct trail_mark distrust_read_mark(const struct identity *identity);
bool distrust_write_mark(const struct identity *identity, const struct trail_mark *mark);

#endif
