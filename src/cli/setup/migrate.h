/* migrate.h - rmctl migrate: what its parts share. */
#ifndef RAFTMGR_CLI_MIGRATE_H
#define RAFTMGR_CLI_MIGRATE_H

#include "base/buf.h"
#include "cli/command.h"
#include "cli/host/system.h"
#include "cli/rights/entry.h"
#include "pg/repmgr/repmgr_cluster.h"

struct migration {
    struct cli *cli;
    char source[PATH_SIZE];    /* repmgr.conf */
    char target[PATH_SIZE];    /* raftmgr.conf */
    char secret[PATH_SIZE];    /* of the new cluster, beside raftmgr.conf */
    struct settings settings;  /* as repmgr.conf has them */
    struct settings written;   /* as the new raftmgr.conf has them */
    struct buf lost;           /* lines of repmgr.conf whose values have no effect in raftmgr */
    mode_t mode;               /* the permissions of the new raftmgr.conf */
    bool has_failover;         /* repmgr.conf sets failover; repmgr's default is manual */
    struct repmgr_cluster old; /* the repmgr cluster */
    struct repmgr_node self;   /* this node: as in the table if it is there, and as its server says */
    const struct repmgr_node *primary;
    struct repmgr_registered registered;
    bool root; /* rmctl may also change the services of this host */
};

/* NULL: ERR_MEMORY. */
struct migration *migrate_new(struct cli *cli, struct err *err);
void migrate_free(struct migration *migration);

/* Reads repmgr.conf into the migration, and warns of values without effect. ERR_CONFIG, ERR_NOT_FOUND. */
int migrate_read_config(struct migration *migration, struct err *err);

/* migrate_checks.c: can this node move? ERR_REFUSED, ERR_SYSTEM. */
int migrate_check_self(struct migration *migration, struct err *err);
/* Prints what the other nodes say. ERR_REFUSED: one of them prevents the move. */
int migrate_check_others(const struct migration *migration, struct err *err);

/* migrate_server.c: sets config_directory as the running server has it. ERR_SYSTEM: raftmgrd could not change its
 * postgresql.conf. */
int migrate_find_config_directory(struct migration *migration, struct err *err);
/* An earlier run has registered this node. */
bool migrate_is_registered(struct migration *migration);
/* Waits until raftmgrd has configured the server of the registered node. ERR_DAEMON: it could not. */
int migrate_await_configured(const struct migration *migration, struct err *err);

/* Why a setting of repmgr.conf is not taken over, though raftmgr has one with this name. NULL: it is taken over. */
const char *migrate_leaves_behind(const char *name);
/* What a setting does differently in raftmgr, though it is taken over. NULL: nothing. */
const char *migrate_difference(const char *name);

/* The primary makes the secret, and other nodes ask for an invitation. A secret that exists stays. */
int migrate_make_secret(struct migration *migration, struct err *err);
/* Asks for a new invitation if no member takes the one that an earlier run has stored. */
int migrate_renew_invitation(struct migration *migration, struct err *err);
/* Writes raftmgr.conf, which must not exist. ERR_CONFIG when raftmgrd would refuse it. */
int migrate_write_config(struct migration *migration, struct err *err);

/* migrate_advice.c: what the move will do to this node, for --dry-run. settings: of the cluster. */
void migrate_print_plan(const struct migration *migration, const struct settings *settings);
/* Warns if this standby streams from another standby. */
void migrate_print_cascade(const struct migration *migration);
/* What to do if the node could not be registered. */
void migrate_print_failed(const struct migration *migration);
/* What is left to do after this node has moved, and what must not be done yet. */
void migrate_print_next(const struct migration *migration);
/* Nodes of repmgr will move after this standby or witness. */
bool migrate_has_followers(const struct migration *migration);
const char *migrate_role_name(enum repmgr_role role);

/* migrate_host.c: reads repmgr.conf. Root becomes the user of its node. */
int migrate_read_as_user(struct migration *migration, enum node_user_sign sign, struct err *err);
/* Root's command checks that this is the owner of the data, and has the directories of a named cluster made. */
int migrate_prepare_host(struct migration *migration, struct err *err);
/* Root starts raftmgrd, now and at each boot. ERR_DAEMON: it does not run. */
int migrate_start_daemon(struct migration *migration, struct err *err);
/* Root keeps the system from starting repmgrd at a boot. False: that is left to the operator. */
bool migrate_disable_repmgrd(struct migration *migration);

#endif
