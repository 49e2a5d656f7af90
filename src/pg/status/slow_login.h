/*
 * slow_login.h - logins that work, but take longer than the probe waits, as with a silent name server.
 *
 * After an attempt has run out of time, one more runs on for a minute beside the quick ones. If the server answers it,
 * each connection and action of raftmgrd gets more time, until a login is quick again.
 */
#ifndef RAFTMGR_PG_STATUS_SLOW_LOGIN_H
#define RAFTMGR_PG_STATUS_SLOW_LOGIN_H

#include "pg/status/probe.h"

/* The attempt of probe->new_conn, begun at probe->new_asked_at_us, has ended with this answer. */
void slow_login_note(struct probe *probe, const struct conn_answer *answer);

#endif
