/*
 * short_work.h - for which sessions and transactions a planned stop of the primary waits.
 *
 * Proxies hold new connections by then. A client that connects for each request has a young session, and gets no error
 * if that may end. Work that is old will probably last, and work that begins during the wait could go on for ever, so
 * neither counts. Each piece is given up when it has become old, which bounds the wait by SHORT_WORK_US.
 */
#ifndef RAFTMGR_CORE_SERVER_SHORT_WORK_H
#define RAFTMGR_CORE_SERVER_SHORT_WORK_H

#include "core/types.h"

#define SHORT_WORK_US INT64_C(1000000)

/* The longest wait, if the whole fast shutdown may take stop_fast_us. */
int64_t short_work_limit_us(int64_t stop_fast_us);

/* Whether a session or transaction of this age keeps the stop waiting, which has lasted for waited_us. */
bool short_work_holds_stop(int64_t age_us, int64_t waited_us);

#endif
