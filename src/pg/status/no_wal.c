/* no_wal.c - see no_wal.h. */
#include "pg/status/no_wal.h"

#include "base/background.h"
#include "base/clock.h"
#include "pg/files/wal.h"
#include "pg/status/server_log.h"

#define NO_WAL_US 10000000      /* after so long without WAL the reason is searched in the log, */
#define NO_WAL_EVERY_US 5000000 /* and again after so long */

struct log_search {
    struct log_source source;
    off_t from; /* the size of the collector's log when WAL ceased to come */
    char reason[TEXT_SIZE];
    bool names_wal;
    struct lsn segment;     /* where the segment begins that the reason names; 0: none */
    struct timeline lacked; /* the first one, from the server's own on, whose history file it lacks; 0: not known */
};

static void no_wal_measure_log(void *job)
{
    struct log_search *search = job;

    search->from = server_log_size(&search->source.probe);
    search->reason[0] = '\0';
    search->names_wal = false;
    search->segment.at = 0;
    search->lacked.no = 0;
}

static void no_wal_read_log(void *job)
{
    struct log_search *search = job;
    struct wal_name name;
    uint64_t segment_bytes;

    search->names_wal = server_log_reason_without_wal(&search->source.probe, search->from, search->reason,
                                                      sizeof search->reason, &name);
    if (!name.text[0] || wal_segment_bytes(search->source.config.data_directory, &segment_bytes, NULL) < 0 ||
        !wal_file_position(name.text, segment_bytes, &search->segment))
        search->segment.at = 0;
    search->lacked = search->source.probe.status.timeline;
    while (search->lacked.no == 1 ||
           (search->lacked.no != 0 && history_exists(search->source.config.data_directory, search->lacked)))
        search->lacked.no++;
}

static void no_wal_start(const struct probe *probe, background_fn *run)
{
    struct log_search *search = probe->log_search;

    server_log_copy_source(probe, &search->source);
    background_start(search, run);
}

static void no_wal_take_result(struct probe *probe)
{
    struct pg_status *status = &probe->status;
    struct log_search *search = probe->log_search;

    if (search->lacked.no != 0 && status->conf.upstream > 0 && !status->conf.cascaded)
        upstream_history_ask(&probe->upstream_history, probe->pool, probe->conninfo, probe->config->passfile,
                             status->system_identifier, search->lacked);
    search->lacked.no = 0; /* one question for each search */
    status->log_names_wal = search->names_wal;
    status->log_segment = search->segment;
    (void)text_copy(status->no_wal_reason, sizeof status->no_wal_reason, probe->log_search->reason);
}

void no_wal_find_reason(struct probe *probe)
{
    struct pg_status *status = &probe->status;
    int64_t now_us = clock_boot_us();
    bool runs = status->state == PG_STANDBY || status->state == PG_STARTING;
    /* Without a receiver, WAL may still come from an archive. And a delayed server does not need any yet. */
    bool replays = lsn_cmp(status->replayed, probe->replayed_before) != 0 || status->replay_delayed;

    probe->replayed_before = status->replayed;
    if (!runs || !status->conf_present || status->conf.upstream == 0 || status->receiver_streaming || replays) {
        probe->check_log_at_us = 0;
        status->no_wal_reason[0] = '\0';
        status->log_names_wal = status->history_gone = false;
        upstream_history_forget(&probe->upstream_history);
        return;
    }
    /* The answer of an earlier upstream says nothing about this one. */
    status->history_gone =
        probe->upstream_history.gone && strcmp(probe->upstream_history.conninfo, probe->conninfo) == 0;
    if (!probe->log_search)
        probe->log_search = background_new(sizeof *probe->log_search, NULL);
    if (!background_await(probe->log_search, 0))
        return;
    if (probe->check_log_at_us == 0) {
        probe->check_log_at_us = now_us + NO_WAL_US;
        no_wal_start(probe, no_wal_measure_log);
        return;
    }
    no_wal_take_result(probe);
    if (now_us < probe->check_log_at_us)
        return;
    probe->check_log_at_us = now_us + NO_WAL_EVERY_US;
    no_wal_start(probe, no_wal_read_log);
    if (background_await(probe->log_search, BACKGROUND_GLANCE_US))
        no_wal_take_result(probe);
}
