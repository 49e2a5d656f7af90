/* server_log.h - finds in the server's own log why it ended, or why it gets no WAL. */
#ifndef RAFTMGR_PG_STATUS_SERVER_LOG_H
#define RAFTMGR_PG_STATUS_SERVER_LOG_H

#include "base/path.h"
#include "core/wal/wal_files.h"
#include "pg/status/probe.h"

/* What a background job needs to call the functions below. */
struct log_source {
    struct probe probe; /* only the fields that they read, which point to the next two */
    struct pg_config config;
    char bindir[PATH_SIZE];
};

void server_log_copy_source(const struct probe *probe, struct log_source *ret);

/* The file that the server writes to before its logging collector runs. */
struct path server_log_path(const struct probe *probe);
/* The last line of the server's logs that looks like the reason of a failure, without possible secrets; or empty. */
void server_log_reason(const struct probe *probe, char *text, size_t size);
/* The same, or else where the log is. */
void server_log_explain(const struct probe *probe, char *text, size_t size);
/* The signal by which the last server has lost a process, as its postmaster has logged it; 0: none is named. */
int server_log_find_signal(const struct probe *probe);
/* The size of the logging collector's present file. */
off_t server_log_size(const struct probe *probe);
/*
 * Why a running server receives no WAL. The text is empty when its logs name no reason. Returns whether it names a file
 * of the WAL. The collector's file is read from `from` on: it may have older lines of another data directory.
 * *ret_segment is empty unless that file is a segment.
 */
bool server_log_reason_without_wal(const struct probe *probe, off_t from, char *text, size_t size,
                                   struct wal_name *ret_segment);
/* True when the server ended for lack of disk space, memory or rights, say: a new data directory would not help. */
bool server_log_has_outer_cause(const struct probe *probe);

/* The server ended because a setting is lower than on the primary (parameters.h). */
bool server_log_names_parameter(const struct probe *probe);
/* The setting that was too low for the data when the server ended; NULL: it ended for another reason. */
const char *server_log_find_low_setting(const struct probe *probe);

#endif
