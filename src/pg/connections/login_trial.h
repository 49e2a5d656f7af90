/* login_trial.h - finds out whether a server can meet a demand of core/trust/protection.h. It blocks. */
#ifndef RAFTMGR_PG_CONNECTIONS_LOGIN_TRIAL_H
#define RAFTMGR_PG_CONNECTIONS_LOGIN_TRIAL_H

#include "base/err.h"
#include "core/trust/protection.h"

struct login_trial {
    const char *conninfo;
    const char *passfile;
    const char *replication_user; /* NULL: an ordinary session as the user of conninfo; "": replication as that user */
};

/* Logs in once with this demand. ret_reason gets libpq's words for a failure. Any thread may call it. */
[[nodiscard]] enum protection_trial login_try(const struct login_trial *trial, enum protection level,
                                              char ret_reason[TEXT_SIZE]);

/*
 * Prepares the logins to a server of which this node knows nothing yet, as at its first clone. The server must prove
 * itself, or else admit the role without its password. ERR_REFUSED: it does neither. Other failures are left to the
 * login that follows. replication_user: as above, but not NULL.
 */
[[nodiscard]] int login_meet_server(const struct login_trial *trial, struct err *err);

/* Records a host of a standby cluster's source as soon as both kinds of login have proved it. */
void login_meet_source(const struct login_trial *trial);

#endif
