/* status.h - merges what the probe finds into its pg_status. */
#ifndef RAFTMGR_PG_STATUS_STATUS_H
#define RAFTMGR_PG_STATUS_STATUS_H

#include "pg/status/probe.h"

/* No postmaster runs: the status comes from the files in the data directory. */
void pg_status_without_server(struct probe *probe);
/* A server runs, and no session answers: the state comes from postmaster.pid and the control file. */
void pg_status_from_files(struct probe *probe);
/* Reads from the control file to which system the data belongs, if this is not known yet. Needs no answer. */
void pg_status_find_system(struct probe *probe);
/* The server answered. new_conn: over a new connection, which shows the settings in effect. */
void pg_status_from_answer(struct probe *probe, const struct status_answer *answer, bool new_conn);
/* Reads the settings file, if it has changed. */
void pg_status_read_settings(struct probe *probe);
/* Hands the status to probe->report. */
void pg_status_report(struct probe *probe);
/* Returns whether replay has found no more WAL. False also if the state of the startup process is not known. */
bool pg_status_is_starved(const struct pg_status *before, const struct status_answer *answer);

#endif
