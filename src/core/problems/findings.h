/*
 * findings.h - the evidence that a node's data files are damaged, for as long as nobody has repaired them.
 *
 * PostgreSQL forgets it: a crash resets its counters, and a restart those of the fence module. So raftmgrd remembers
 * one finding for each database and kind, and stores them (pg/survey_findings.h). Time alone ends none. A finding ends
 * with its database, with the data directory, or when an operator runs pg_stat_reset() in that database after a repair.
 */
#ifndef RAFTMGR_CORE_PROBLEMS_FINDINGS_H
#define RAFTMGR_CORE_PROBLEMS_FINDINGS_H

#include "core/problems/problems.h"

#define FINDINGS_MAX 32

/* These numbers are stored. */
enum finding_kind {
    FINDING_CHECKSUM = 0, /* the server has read a page with a wrong checksum */
    FINDING_ERROR = 1,    /* a client has got an error that shows damage (client_errors.h) */
};

struct damage_finding {
    enum finding_kind kind;
    bool ended;               /* it stays in the list, so that the same evidence does not raise it again */
    uint32_t oid;             /* of the database; 0: not known yet */
    int64_t seen_us;          /* wall clock of the last evidence */
    int64_t count;            /* of the checksum failures */
    int64_t first_reset_us;   /* see findings_review(); it is not stored */
    char database[NAME_SIZE]; /* "": a shared catalog, or databases for which the list has no room */
};

struct findings {
    uint32_t count;
    struct damage_finding list[FINDINGS_MAX];
};

/* A row of pg_stat_database. That of the shared catalogs has no OID and no name, and the reset of raftmgr's database.
 */
struct database_counters {
    uint32_t oid;
    char name[NAME_SIZE];
    int64_t failures;
    int64_t failed_us, reset_us; /* wall clock; 0: never */
};

/* Notes a client's error. Returns true if that begins a finding. */
bool findings_note_error(struct findings *findings, const char *database, int64_t seen_us);
/*
 * Takes the counters of all databases, which were asked for at the wall clock `asked_us`. It notes checksum failures,
 * and ends the findings of databases that were dropped or reset.
 *
 * resets_itself: the server also shows a reset when it begins to count after a crash, as PostgreSQL 13 and 14 do. Then
 * only a change of that time counts, and the caller uses findings_forget_server() whenever the server has started.
 */
void findings_review(struct findings *findings, const struct database_counters *databases, size_t count,
                     int64_t asked_us, bool resets_itself);
void findings_forget_server(struct findings *findings);

/* The checksum failures of all findings that have not ended. */
int64_t findings_count_pages(const struct findings *findings);
void findings_list_problems(const struct findings *findings, struct problems *problems);

#endif
