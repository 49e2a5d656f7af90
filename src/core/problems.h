/*
 * problems.h - what a person should repair about a member, although its PostgreSQL may still run.
 *
 * A member reports a list of them. The kind tells what a problem means for a failover, so that `rmctl status` can
 * warn before anything fails.
 */
#ifndef RAFTMGR_CORE_PROBLEMS_H
#define RAFTMGR_CORE_PROBLEMS_H

#include "base/advice.h"
#include "core/types.h"

#define PROBLEMS_MAX 64

/* The numbers are part of the messages between members. */
enum problem_kind {
    PROBLEM_OTHER = 0,         /* the text says what it is */
    PROBLEM_LOGIN = 1,         /* PostgreSQL refuses new connections of raftmgrd */
    PROBLEM_SETTINGS = 2,      /* an error in a configuration file keeps PostgreSQL from loading any setting */
    PROBLEM_REPLAY_PAUSED = 3, /* standby: an operator has paused replay */
    PROBLEM_PARAMETERS = 4, /* standby: replay has stopped, because the primary allows more connections, for example */
    PROBLEM_NO_REWIND = 5,  /* after a failure, pg_rewind could not repair its data directory */
    PROBLEM_RESTART = 6,    /* settings wait for a restart of PostgreSQL */
    PROBLEM_SETTINGS_KEPT = 7, /* a configuration file has an error, and raftmgr keeps the earlier configuration */
    PROBLEM_UPSTREAM = 8,      /* it could not stream from another node, if that became the primary */
    PROBLEM_POOLER = 9,        /* it cannot pause the clients of a PgBouncer, or lead them to the primary */
    PROBLEM_FILES = 10,        /* PostgreSQL cannot read a file that each new connection needs */
    PROBLEM_ARCHIVE = 11,      /* primary: archive_command does not return */
    PROBLEM_ROOM = 12,         /* standby: as the primary it would have too few slots or walsenders for the others */
    /* Format 2. Older members see these as PROBLEM_OTHER. */
    PROBLEM_UNARCHIVED = 13, /* standby: it lacks WAL that the primary has not archived */
    PROBLEM_READ_ONLY = 14,  /* primary: no client can commit for another reason. No failover follows */
    PROBLEM_HBA = 15,        /* applications might be refused after a change of the primary (logins.h) */
    PROBLEM_UNHEARD = 16,    /* a fault of its host keeps all new clients from committing (hindrance.h) */
    PROBLEM_UNLIKE = 17,     /* a change of the primary would damage data or backups (traits.h) */
    PROBLEM_NOTE = 18,       /* it would change something that may be meant so. Status ends with 0 nevertheless */
    PROBLEM_KINDS
};

struct problem {
    enum problem_kind kind;
    int32_t node_id; /* UPSTREAM, HBA, UNLIKE, NOTE: the other node, if there is one */
    char text[TEXT_SIZE];
    /* Format 5. The command is not stored twice, because reports are copied often. */
    uint32_t command_at; /* where the next step begins in the text, which it ends; 0: there is none */
    bool runs_here;      /* the command must run on the host of the member that reports it */
};

struct problems {
    uint32_t count;
    uint32_t unlisted; /* further ones, for which there was no room */
    struct problem list[PROBLEMS_MAX];
};

/*
 * Appends a problem. Decisions ask for the first problem of a kind, and for each refused upstream: these always have a
 * place. Others are only counted when the list is nearly full.
 */
void problems_add(struct problems *problems, enum problem_kind kind, const char *format, ...) PRINTF_LIKE(3, 4);
/* The same, with the next step on this member's host or on any. The format ends with the word "run". */
void problems_advise(struct problems *problems, enum problem_kind kind, struct advice advice, const char *format, ...)
    PRINTF_LIKE(4, 5);
/* The next step of a problem that this node reports. Its command is empty if there is none. */
struct advice problem_advice(const struct problem *problem, const char *node_name);
/* A failover, or a check of a switchover, depends on problems of this kind. */
bool problem_decides(enum problem_kind kind);

/* The first problem that would keep this standby from becoming primary, or delay it for long; NULL: there is none. */
const struct problem *problems_obstacle(const struct problems *problems);
/* The first problem of this kind; NULL: there is none. */
const struct problem *problems_find(const struct problems *problems, enum problem_kind kind);
/* The problem that would keep this member from streaming from that node; NULL: none is known. */
const struct problem *problems_upstream(const struct problems *problems, int32_t node_id);

#endif
