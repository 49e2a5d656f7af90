/* parts.h - what the tasks of a major upgrade share. */
#ifndef RAFTMGR_WORKER_UPGRADE_PARTS_H
#define RAFTMGR_WORKER_UPGRADE_PARTS_H

#include "base/words.h"
#include "core/data/losses.h"
#include "pg/connections/client.h"
#include "worker/places.h"

#define UPGRADE_NO_CHECKSUMS                                                                                           \
    "this standby has no data checksums, and the primary has: rebuild it by 'rmctl node reinit', or name it in "       \
    "--without"
#define UPGRADE_PORT "50432" /* of the private servers: it is only a part of a socket's name */
#define NAMES_SIZE 240
#define UPGRADE_JOBS_MAX 8
#define UPGRADE_RELATIONS "raftmgr.relations" /* in the parcel: lines "OLD NEW", two paths in a data directory */

/* What CHECK has learned from the running server, and MAKE needs when that is stopped. */
struct plan {
    char superuser[NAME_SIZE]; /* the one that initdb has made */
    struct words initdb;       /* options */
    uint32_t told[LOSS_KINDS]; /* a checksum of the names that the operator has been told */
    bool drop_versions;        /* column_versions.c */
    bool one_job;              /* the dumps of several databases would need too many locks at once */
    bool fresh;                /* the candidate is as plan_make_candidate() has left it, and durable */
    struct lsn seal;           /* MAKE has found the old directory at this position; 0: not yet */
};

struct upgrade {
    struct work *work;
    struct places places;
    struct plan plan;
    const char *old_data;
    unsigned old_major;
    char old_bindir[PATH_SIZE];
    PGresult *slots;        /* MAKE: the logical slots at the seal, */
    struct buf slots_go_on; /* and a byte for each row: whether the new version gets that slot */
    bool has_stale_indexes;
};

/* Where a server of this host is reached. */
struct local_login {
    struct path sockets;
    char port[8];
    char user[NAME_SIZE];
};

/* plan.c */

/* Finds the old programs, and opens the places. */
int upgrade_begin(struct work *work, struct upgrade *ret, struct err *err);
int plan_learn(PGconn *old, unsigned major, struct plan *plan, struct err *err);
int plan_save(const struct upgrade *upgrade, struct err *err);
int plan_load(struct upgrade *upgrade, struct err *err);
/* Makes the candidate anew by initdb, with this node's configuration and without standby.signal. */
int plan_make_candidate(struct upgrade *upgrade, bool durable, struct err *err);

/* login.c */

/* Finds out how the superuser of initdb logs in to the node's running server. */
int login_find(const struct work *work, struct local_login *ret, struct err *err);
PGconn *login_connect(const struct local_login *login, const char *database, struct err *err);
/* The names of all databases that pg_upgrade dumps, template1 first. */
PGresult *login_list_databases(const struct local_login *login, struct err *err);
/* So many databases are worked on at once. */
int login_jobs(const struct plan *plan);
typedef int (*login_visit_fn)(void *ctx, PGconn *database, struct err *err);
int login_visit_databases(const struct local_login *login, login_visit_fn visit, void *ctx, struct err *err);
/*
 * The same, but `sql` is sent to up to `jobs` databases before their turn, so that these work at once. It may have
 * several statements. Each call of login_take_rows() gives the rows of the next query among them, or NULL.
 */
int login_ask_databases(const struct local_login *login, const char *sql, int jobs, login_visit_fn visit, void *ctx,
                        struct err *err);
PGresult *login_take_rows(PGconn *database, const char *what, struct err *err);

struct login_words {
    const char *host, *port, *user; /* options of PostgreSQL's programs, */
    struct path texts[3];           /* which lie here */
};
void login_fill_words(const struct local_login *login, struct login_words *ret);

/* private.c: the servers that pg_upgrade and the rehearsal start. No application reaches them. */

enum private_server { PRIVATE_OLD, PRIVATE_NEW, PRIVATE_NEW_WITH_KEYS };

/* Makes what they need, and gives the options of the old server or the candidate, as one text for a shell. */
int private_options(const struct upgrade *upgrade, bool old, struct path *ret, struct err *err);
/* Starts one as pg_upgrade does. */
int private_start(const struct upgrade *upgrade, enum private_server which, struct local_login *ret, struct err *err);
int private_stop(const struct upgrade *upgrade, enum private_server which, struct err *err);
/* Runs a program with the variables that the node's server gets. output may be NULL. */
int private_run(const struct work *work, const char *const *argv, struct buf *output, struct err *err);

/* pg_upgrade.c */

/* live: only --check, beside this running server. NULL: the upgrade itself. Its warnings become notes. */
int pg_upgrade_run(const struct upgrade *upgrade, const struct local_login *live, struct err *err);

/* column_versions.c */

/* Sets plan.drop_versions, or refuses. */
int column_versions_check(struct upgrade *upgrade, const struct local_login *old, PGconn *fresh, struct err *err);
/* The new programs, with the pg_dump that the plan asks for. */
int column_versions_bindir(const struct upgrade *upgrade, struct path *ret, struct err *err);

/* differences.c. What these and the following functions find is a note or a refusal of the task, and no error. */

struct names {
    char text[NAMES_SIZE]; /* base/text_list.h */
    uint32_t sum;          /* of all names, also the omitted ones */
};
void names_add(struct names *names, const char *name);
/* Adds the first column of a query. */
int names_ask(struct names *names, PGconn *server, const char *sql, struct err *err);
/* "these LOSS: NAMES; REMEDY, or accept that". Does nothing without names. */
void differences_tell(struct upgrade *upgrade, enum loss kind, const char *loss, const struct names *names,
                      const char *remedy);
/* With one session in each database. It also sets has_stale_indexes. */
int differences_of_primary(struct upgrade *upgrade, const struct local_login *old, struct err *err);
/* Of any running server. */
int differences_of_followers(struct upgrade *upgrade, PGconn *old, struct err *err);

/* slots.c */

int slots_judge(struct upgrade *upgrade, const struct local_login *old, PGconn *server, struct err *err);
/* pg_upgrade fails at a slot that has changes left. Hides those from it, after it has saved them in this folder. */
int slots_hide(const struct upgrade *upgrade, const char *kept, struct err *err);
/* After pg_upgrade: makes the slots that it does not move, and compares. */
int slots_complete(struct upgrade *upgrade, struct err *err);
void slots_judge_standby(struct upgrade *upgrade);
/* Fits the slots from the parcel to this standby. late: the new generation has had a primary. */
int slots_adopt(const struct upgrade *upgrade, bool late, struct err *err);
int slots_drop_spare(const struct work *work, struct err *err);

/* stale.c */

enum { STALE_NAME, STALE_KEY, STALE_EXCLUDES, STALE_BYTES, STALE_IS_VALID, STALE_IS_UNIQUE, STALE_OID };
/* The indexes that an upgrade between these versions makes stale, with the columns above. */
PGresult *stale_list_indexes(PGconn *database, unsigned from, unsigned to, struct err *err);
struct stale {
    struct names indexes, unique, values;
};
/* The statements for login_ask_databases(), and what takes their rows. */
const char *stale_sql(const struct upgrade *upgrade);
int stale_take(struct stale *stale, PGconn *database, struct err *err);
/* Judges the stored values, and sets has_stale_indexes. CHECK also names those indexes. */
void stale_judge(struct upgrade *upgrade, const struct stale *stale);
/* After pg_upgrade: marks them invalid in the candidate. */
int stale_disable_indexes(struct upgrade *upgrade, struct err *err);

/* needs.c, host.c and rehearsal.c */

/* *ret_lacking: a rehearsal would only fail at the same things. */
int needs_check(struct upgrade *upgrade, const struct local_login *old, PGconn *fresh, bool *ret_lacking,
                struct err *err);
void host_check_settings(struct work *work);
/* The candidate is stopped. */
void host_check_huge_pages(const struct upgrade *upgrade);
/* Loads the schema of the old server into the new one. */
int rehearsal_run(const struct upgrade *upgrade, const struct local_login *old, const struct local_login *fresh,
                  struct err *err);

/* old_directory.c */

/* ERR_REFUSED unless the old server has stopped in this state, with the seal's checkpoint as its last one. */
int old_directory_check_seal(const struct work *work, uint32_t state, struct err *err);
/* Lists what the maker's directory has, and runs pg_upgrade on it. upgrade_undo() can give it back at any moment. */
int old_directory_upgrade(struct upgrade *upgrade, struct err *err);

/* freeze.c */

/*
 * The parcel and the candidate share this file by a link. Until SWITCH the candidate runs only as a standby without
 * WAL, which changes nothing in the folder of a database (G9.4).
 */
static inline bool freeze_shares(const char *path)
{
    return path_is_within(path, "base") || path_is_within(path, "pg_tblspc");
}
/* Fills the parcel from what pg_upgrade has made. Nothing is synced. */
int freeze_candidate(const struct upgrade *upgrade, const struct made *made, struct err *err);

/* make.c */

/* Proves the candidate, makes it and the parcel durable, and offers the parcel. */
int upgrade_complete(struct upgrade *upgrade, const struct made *made, struct err *err);

static inline const char *first_value(const PGresult *rows, int column)
{
    return PQgetvalue(rows, 0, column);
}

#endif
