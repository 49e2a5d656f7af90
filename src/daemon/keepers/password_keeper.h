/* password_keeper.h - this node's part in a change of the role's password, which core/trust/password.h describes. */
#ifndef RAFTMGR_DAEMON_KEEPERS_PASSWORD_KEEPER_H
#define RAFTMGR_DAEMON_KEEPERS_PASSWORD_KEEPER_H

#include "core/trust/keyring.h"
#include "daemon/common/crank.h"
#include "daemon/keepers/password_store.h"
#include "member/manager.h"
#include "net/net.h"
#include "pg/role_logins.h"

/* The owner fills in the fields up to `checks`, which are borrowed. */
struct password_keeper {
    uv_loop_t *loop;
    const struct settings *settings;
    struct manager *manager;
    struct crank *crank;
    struct net **net;
    const struct keyring *ring;
    const struct key_checks *checks;

    struct password_store store; /* a witness has at most an offer of its own, and only in memory */
    bool unsaved;
    int64_t save_at_us;
    struct role_logins *logins; /* NULL until it is needed */
    struct password_report report;
    bool checked_as_primary;

    char conninfos[MEMBERS_MAX][CONNINFO_SIZE]; /* of the servers, when the password file was last compared with them */
    bool listed;                                /* that has succeeded */
    int64_t list_at_us;                         /* when it is tried again */
    struct err list_error;

    bool fetching;
    int64_t fetch_at_us;
    uint32_t fetched_from; /* index of the member that was asked last */

    enum { ALTERS_NOTHING, ALTERS_ON_TRIAL, ALTERS_CURRENT, ALTERS_OTHER } alters;
    uint64_t alters_for;        /* id of that change, */
    struct token alters_under;  /* and the token at its beginning */
    struct token altered_under; /* for the current change */
    bool altered_other;         /* the user that the current change is not about */
    int64_t alter_at_us, propose_at_us;
    char alter_problem[TEXT_SIZE];

    uint64_t round; /* counts the events after which a server may want another password; 0: the keeper is closed */
    struct token round_token, round_done_under;
    int64_t round_at_us;
};

/* Reads what an earlier start has stored. */
void password_keeper_open(struct password_keeper *keeper);
/* Call after every turn of the manager. Returns when it wants the next turn at the latest. */
int64_t password_keeper_turn(struct password_keeper *keeper, int64_t now_us);
/* An operator's password for the change that the log has on offer. */
void password_keeper_offer(struct password_keeper *keeper, const char *user, const char *password);
/* Answers a member that fetches the passwords. False: the request is another one. */
bool password_keeper_answer(struct password_keeper *keeper, struct net_reply *reply, struct cursor request);
void password_keeper_close(struct password_keeper *keeper);

#endif
