/*
 * remedies.h - holds each command that status prints, on every host, against what the simulator knows (REMEDY).
 *
 * The fault must lie where the command acts, and the daemon on the host that is named must accept it. A member may be
 * named for packet loss only if it has that fault (CAUSE). Reports take time, so a command may be wrong for a moment.
 */
#ifndef RAFTMGR_TESTS_SIM_REMEDIES_H
#define RAFTMGR_TESTS_SIM_REMEDIES_H

#include "base/base.h"

struct host;
struct overview;

/*
 * Judges the status of one host. `victim` has the run's fault. `commits`: clients have kept committing for seconds.
 * *wrong_since_us is the caller's memory for this host.
 */
void remedies_judge(struct host *host, const struct overview *overview, const struct host *victim, bool commits,
                    int64_t *wrong_since_us);

#endif
