/*
 * observe.h - takes events into the view. Observing comes first in a turn, and makes no plan.
 *
 * node/memory.c and the files of src/member call these functions.
 */
#ifndef RAFTMGR_CORE_NODE_OBSERVE_OBSERVE_H
#define RAFTMGR_CORE_NODE_OBSERVE_OBSERVE_H

#include "core/node/state/plan.h"
#include "core/node/state/wal_care.h"

/* --- catch_up.c --- */
/* Chooses or gives up the source, and notes whether the WAL is gone for good. Part of node_observe_status(). */
void catch_up_observe(struct node_view *view, const struct cluster *cluster, const struct pg_status *seen,
                      int64_t now_us);

/* --- change.c --- */
/* The plan's orders for the worker; its task has ended; the newest status may show the seal. */
void node_observe_work_plan(struct node_view *view, const struct cluster *cluster, const struct node_plan *plan);
void node_observe_work(struct node_view *view, const struct cluster *cluster, const struct work_result *result,
                       int64_t now_us);
void node_observe_seal(struct node_view *view, const struct cluster *cluster);
void node_observe_marks(struct node_view *view, const struct cluster *cluster);

/* --- comparison.c --- */
/* Before each decision: follows the data directory's identity and the stream. */
void comparison_observe(struct node_view *view, int64_t now_us);
/* Takes over what was read for the record of comparison_choose_last(). */
void comparison_take_last(struct node_view *view, struct wal_record last, struct wal_lookup found);
/* Takes over the question of the member with this index. Returns true if its record has to be looked up now. */
bool comparison_take_question(struct node_view *view, const struct cluster *cluster, uint32_t index, int64_t now_us);
/* Answers it by what pg_wal has at the end of that record and, for a standby that is stuck, just after it. */
void comparison_answer(struct node_view *view, struct wal_question *question, struct wal_lookup at,
                       struct wal_lookup next);
/* Note that this task has begun, and that it has ended. */
void comparison_begin_saving(struct node_view *view, enum saving task);
void comparison_end_saving(struct node_view *view, bool done);

/* --- confirmed.c --- */
/* A command of this kind was applied. COMMAND_COUNT: a snapshot was, so entries may be missed. */
void confirmed_observe_state(struct node_view *view, const struct cluster *cluster, enum command_kind kind);
/* A status query has ended. `view` still has the previous status. */
void confirmed_observe_status(struct node_view *view, const struct cluster *cluster, const struct pg_status *seen);
/* Before a turn decides, and after the reports are linked. */
void confirmed_observe_reports(struct node_view *view, const struct cluster *cluster);

/* --- continuity.c --- */
/* Looks for a blind spot after a status query. Returns false if that is not decided yet, so the mark must not rise. */
bool continuity_observe_status(struct node_view *view, const struct cluster *cluster);
/* Before each decision, when the other members' questions are answered: ends or confirms the doubt. */
void continuity_observe_others(struct node_view *view, const struct cluster *cluster);

/* --- high_water.c --- */
/* Compares the newest status query with the mark, and raises the mark. */
void high_water_observe_status(struct node_view *view, const struct cluster *cluster);
/* Before each decision: raises the mark of a stopped primary to what other nodes have received from it. */
void high_water_observe_others(struct node_view *view, const struct cluster *cluster);
/* Notes the result of an ACT_STOP, which may have read the WAL from disk. */
void high_water_observe_stop(struct node_view *view, const struct pg_result *result, int64_t now_us);

/* --- lapse.c --- */
/* Notes an override in the status that the view has just taken. */
void node_observe_lapse(struct node_view *view, const struct cluster *cluster);

/* --- leave.c --- */
/* The daemon has been told to end, and the next one may take restart_ms to begin. */
void leave_begin(struct node_view *view, const struct cluster *cluster, uint32_t restart_ms, int64_t now_us);
/* A command or a snapshot has changed the state. Call it after node_observe_state(). */
void leave_observe(struct node_view *view, const struct cluster *cluster);

/* --- listening.c --- */
/* Takes in a status query. ended: the server of the status before has ended. */
void listening_observe(struct node_view *view, const struct pg_status *seen, bool ended, int64_t now_us);

/* --- logical.c --- */
void logical_observe_primary(struct node_view *view, const struct cluster *cluster);
void logical_observe_standby(struct node_view *view, const struct cluster *cluster);

/* --- rebuild.c --- */
/* Both are part of node_observe_result(). */
void node_observe_order(struct node_view *view, const struct pg_result *result, int64_t now_us);
/* A cleanup with the code also gives up the data from before an upgrade or a restore. `self` may be NULL. */
void keeping_observe_state(struct node_view *view, const struct member *self);
void keeping_observe_status(struct node_view *view, const struct pg_status *seen);
void keeping_observe_result(struct node_view *view, const struct pg_result *result, int64_t now_us);

/* --- repair.c --- */
/* An action that was begun under this token has ended. */
void repair_note(struct repair *repair, const struct pg_result *result, struct token under);

/* --- service.c --- */
/* A part of the daemon has tried something that the server's status does not show. text "": it has worked. */
void service_tell(struct service *service, enum hindrance kind, const char *text);
/* Notes from an applied command whether an operator has chosen the next primary. */
void service_observe_command(struct service *service, const struct command *command);
/* Brings the findings up to date. Call it before each node_decide(). */
void service_observe(struct node_view *view, const struct cluster *cluster, int64_t now_us);

/* --- slow_archive.c --- */
/* Takes a new status of the local server. `primary` is the report of the primary that it follows, or NULL. */
void slow_archive_observe(struct slow_archive *slow, const struct pg_status *seen, const struct report *primary,
                          int64_t now_us);

/* --- source_watch.c --- */
/* Before each decision: follows the settings and the stream. */
void source_observe(struct node_view *view, int64_t now_us);
void source_observe_result(struct node_view *view, const struct pg_result *result);
void source_observe_look(struct node_view *view, const struct cluster *cluster, const struct source_inquiry *inquiry,
                         const struct source_look *look, int64_t now_us);

/* --- staleness.c --- */
/* Call it in each turn, after the reports are linked. */
void staleness_observe(struct node_view *view, const struct cluster *cluster, int64_t now_us);

/* --- stall.c --- */
/* Call it before each decision. */
void stall_observe(struct node_view *view, int64_t now_us);

/* --- volumes.c --- */
/* Applies the state of the volumes, and the identity on disk, to a status that the view has just taken. */
void node_observe_volumes(struct node_view *view, const struct cluster *cluster);

/* --- wal_care.c --- */
/* Takes over the primary's mark, and notes whether this standby has the WAL from there on. */
void wal_care_observe(struct node_view *view, int64_t now_us);
/* Extends the range of WAL for which no notes are expected. One that begins at 0 includes the history file. */
void wal_care_expect_no_notes(const struct pg_status *pg, struct wal_care *care, struct wal_range range);
/*
 * Adds the WAL that a primary has written before its claim, unless it has archived since its promotion. A primary that
 * does not archive gives up its claim and puts its timeline into the mark, so that the next daemon knows this too.
 */
void wal_care_observe_mode(struct pg_status *pg, struct wal_care *care);
/* Counts a note that is not void. */
void wal_care_count(const struct pg_status *pg, const char *name, enum archive_note note, struct care_tally *tally);

/* --- walsenders.c --- */
/* Notes the walsenders of a status query before its result is stored. Part of node_observe_status(). */
void node_observe_walsenders(struct node_view *view, const struct cluster *cluster, const struct pg_status *seen,
                             int64_t now_us);

#endif
