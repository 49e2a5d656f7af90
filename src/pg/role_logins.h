/*
 * role_logins.h - during a change of the password (core/trust/password.h): finds out by logins which password each
 * server of the cluster wants, keeps this node's password file so, and alters the role on the primary. It never blocks
 * the loop.
 */
#ifndef RAFTMGR_PG_ROLE_LOGINS_H
#define RAFTMGR_PG_ROLE_LOGINS_H

#include <uv.h>

#include "core/settings/settings.h"
#include "core/trust/password.h"

struct role_logins;

typedef void role_wake_fn(void *ctx);

/* The members by their index. */
struct role_servers {
    uint32_t count;
    const char *conninfos[MEMBERS_MAX]; /* "": it has no server that counts */
    uint32_t running;                   /* a bit for each server that is worth a login */
    uint64_t round;                     /* what was seen in another round is seen again */
    int64_t every_us;                   /* between the logins at a server that wants a former password */
    bool altered;                       /* the primary has the new password */
};

struct role_order {
    char user[NAME_SIZE];
    char password[PASSWORD_SIZE];
    char superuser[NAME_SIZE];
    char valid_until[NAME_SIZE];
    bool trial; /* it is rolled back */
};

struct role_outcome {
    bool running, failed;
    char said[TEXT_SIZE]; /* why it has failed, or a remark */
};

/* Fills passwords->users. */
void role_logins_name_users(const struct settings *settings, struct passwords *passwords);
/* The user of a connection string, of size NAME_SIZE. */
void role_logins_user_of(const char *conninfo, char *ret_user);

/* settings and passwords are borrowed, and may change. wake() is called when something has ended. */
struct role_logins *role_logins_new(uv_loop_t *loop, const struct settings *settings, const struct passwords *passwords,
                                    role_wake_fn *wake, void *ctx);
/* Accepts NULL. */
void role_logins_close(struct role_logins *logins);

/* The password of the file for this server; "": none. */
void role_logins_find(const struct role_logins *logins, const char *conninfo, enum password_login which,
                      char ret_password[PASSWORD_SIZE]);
/* Whether the file could be replaced now. ret_remark: what a new password of this login means for other programs. */
int role_logins_check_file(const struct role_logins *logins, enum password_login which, char ret_remark[TEXT_SIZE],
                           struct err *err);

/* Chooses whether a new password also goes into the lines with "*" of a file that other servers may share. */
void role_logins_change_wildcards(struct role_logins *logins, bool changes);

/* Gives servers that have joined or moved a line of their own, where the others have one (passfile_extend()). */
int role_logins_add_servers(const struct role_logins *logins, const struct role_servers *servers, struct err *err);

/* Tries the logins that are due, and writes what they have shown. *ret_behind: a bit for each server that has not been
 * seen to take the new passwords. An error is about the file. */
int role_logins_turn(struct role_logins *logins, const struct role_servers *servers, int64_t now_us,
                     uint32_t *ret_behind, struct err *err);
/* In this round, that server has accepted a former password of this user. */
bool role_logins_saw_former(const struct role_logins *logins, uint32_t index, enum password_login which);

/* Begins to alter a role on this node's server, in place of an order that still runs. */
void role_logins_alter(struct role_logins *logins, const struct role_order *order);
const struct role_outcome *role_logins_outcome(const struct role_logins *logins);

#endif
