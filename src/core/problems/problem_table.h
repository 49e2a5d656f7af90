/* problem_table.h - the rows of problems.def: the name of each problem, how grave it is, and how it ends. */
#ifndef RAFTMGR_CORE_PROBLEMS_PROBLEM_TABLE_H
#define RAFTMGR_CORE_PROBLEMS_PROBLEM_TABLE_H

#include "base/base.h"

#define PROBLEM_NAME_SIZE 40

enum problem_name {
    PROBLEM_NONE,
#define PROBLEM(id, name, severity, course, kind, offer, cause, remedy) PROBLEM_##id,
#include "core/problems/problems.def"
    PROBLEM_NAMES
};

enum problem_severity {
    SEVERITY_NOTE,     /* it only warns, and changes no exit status */
    SEVERITY_WARNING,  /* status exits with 25, and Nagios gets at least WARNING */
    SEVERITY_CRITICAL, /* Nagios gets CRITICAL, even if clients can commit */
};

enum problem_course {
    COURSE_PASSES,   /* it usually ends by itself */
    COURSE_OPERATOR, /* it lasts until its cause is removed */
    COURSE_STRANDED, /* likewise, and a command that waits for this standby to stream gives up */
};

/* The kind of command that a problem comes with. offer_judge() decides whether status prints it. */
enum problem_offer {
    OFFER_NONE,    /* the problem has no command to paste */
    OFFER_LOCAL,   /* the command works without a majority */
    OFFER_CLUSTER, /* it changes the agreed state, so it needs a majority */
    OFFER_RESTART,
    OFFER_REINIT,
    OFFER_SWITCHOVER,
    OFFER_REWIND,     /* of a standby cluster onto its source */
    OFFER_CLEANUP,    /* of the data from before a clone */
    OFFER_NEW_MODULE, /* a restart of all nodes, which helps only when all have been upgraded */
};

/* What a problem means for a failover. The numbers are part of the messages between members. */
enum problem_kind {
    PROBLEM_KIND_OTHER = 0,         /* the text says what it is */
    PROBLEM_KIND_LOGIN = 1,         /* PostgreSQL refuses new connections of raftmgrd */
    PROBLEM_KIND_SETTINGS = 2,      /* an error in a configuration file keeps PostgreSQL from loading any setting */
    PROBLEM_KIND_REPLAY_PAUSED = 3, /* standby: an operator has paused replay */
    PROBLEM_KIND_PARAMETERS =
        4, /* standby: replay has stopped, because the primary allows more connections, for example */
    PROBLEM_KIND_NO_REWIND = 5,     /* after a failure, pg_rewind could not repair its data directory */
    PROBLEM_KIND_RESTART = 6,       /* settings wait for a restart of PostgreSQL */
    PROBLEM_KIND_SETTINGS_KEPT = 7, /* a configuration file has an error, and raftmgr keeps the earlier configuration */
    PROBLEM_KIND_UPSTREAM = 8,      /* it could not stream from another node, if that became the primary */
    PROBLEM_KIND_POOLER = 9,        /* it cannot pause the clients of a PgBouncer, or lead them to the primary */
    PROBLEM_KIND_FILES = 10,        /* PostgreSQL cannot read a file that each new connection needs */
    PROBLEM_KIND_ARCHIVE = 11,      /* primary: archive_command does not return */
    PROBLEM_KIND_ROOM = 12,       /* standby: as the primary it would have too few slots or walsenders for the others */
    PROBLEM_KIND_UNARCHIVED = 13, /* standby: it lacks WAL that the primary has not archived */
    PROBLEM_KIND_READ_ONLY = 14,  /* primary: no client can commit for another reason. No failover follows */
    PROBLEM_KIND_HBA = 15,        /* applications might be refused after a change of the primary (logins.h) */
    PROBLEM_KIND_UNHEARD = 16,    /* a fault of its host keeps all new clients from committing (hindrance.h) */
    PROBLEM_KIND_UNLIKE = 17,     /* a change of the primary would damage data or backups (traits.h) */
    PROBLEM_KIND_NOTE = 18,       /* it would change something that may be meant so. Status ends with 0 nevertheless */
    PROBLEM_KINDS
};

struct problem_row {
    const char *name;
    enum problem_severity severity;
    enum problem_course course;
    enum problem_kind kind;
    enum problem_offer offer;
};

const struct problem_row *problem_row(enum problem_name name);
/* Returns PROBLEM_NONE if no row has this name. */
enum problem_name problem_find_name(const char *name);
/* Returns "note", "warning" or "critical". */
const char *problem_severity_name(enum problem_severity severity);

#endif
