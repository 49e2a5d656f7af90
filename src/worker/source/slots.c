/* slots.c - creates, advances and drops this cluster's replication slots at the source. See source.h. */
#include <stdlib.h>

#include "base/file.h"
#include "core/wal/wal_status.h"
#include "worker/source/source.h"

#define SLOT_SLACK_SEGMENTS 2
#define OUR_SLOT "FROM pg_replication_slots WHERE slot_name = '%s'"
#define WITHOUT_RAFTMGR " AND current_setting('raftmgr.written', true) IS NULL"

static bool slots_run(const struct source_host *host, struct path sql)
{
    AUTO_ROWS rows = PQexec(host->connection, sql.text);

    return PQresultStatus(rows) == PGRES_TUPLES_OK;
}

bool source_make_slot(const struct source_host *host, const char *slot)
{
    return slots_run(
        host, text_of("SELECT pg_drop_replication_slot(slot_name) " OUR_SLOT " AND NOT active AND wal_status = 'lost';"
                      "SELECT pg_create_physical_replication_slot('%s', true) WHERE NOT EXISTS (SELECT " OUR_SLOT ")",
                      slot, slot, slot));
}

/* Where the primary of a raftmgr source has its slot for a rewind. 0: it has none. */
static struct lsn slots_find_rewind_slot(const struct source_host *host)
{
    AUTO_ROWS rows = PQexec(host->connection, text_of("SELECT restart_lsn - '0/0' " OUR_SLOT, REWIND_SLOT).text);

    return (struct lsn){ PQntuples(rows) == 1 ? strtoull(PQgetvalue(rows, 0, 0), NULL, 10) : 0 };
}

/*
 * Advances the slot on a host that this node has left, which would keep all WAL there. Even raftmgr 0.5.0 leaves it
 * alone. Later releases hold it at their primary's slot for a rewind (core/node/report/wal_report.c), so it never
 * passes that.
 */
static void slots_advance(const struct source_host *host, const char *slot, struct lsn replayed, struct lsn kept)
{
    const struct lsn to = kept.at != 0 && kept.at < replayed.at ? kept : replayed;

    (void)slots_run(host, text_of("SELECT pg_replication_slot_advance(slot_name, '" LSN_FORMAT "') " OUR_SLOT
                                  " AND NOT active AND '" LSN_FORMAT "' - restart_lsn > %" PRIu64 "%s",
                                  LSN_PARTS(to), slot, LSN_PARTS(to), SLOT_SLACK_SEGMENTS * host->segment_bytes,
                                  kept.at != 0 ? "" : WITHOUT_RAFTMGR));
}

/*
 * Drops the unused slots on a standby that have an xmin, also those of nodes that are down. The standby reports that
 * xmin to its primary, and no SQL function clears it. Other slots stay, because Patroni keeps them for a failover.
 */
static void slots_free_rows(const struct source_host *host, const char *prefix)
{
    if (strstr(host->idle_slots, prefix))
        (void)slots_run(host, text_of(SOURCE_DROP_SQL " AND NOT active AND coalesce(xmin, catalog_xmin) IS NOT NULL"
                                                      " AND pg_is_in_recovery()" WITHOUT_RAFTMGR,
                                      prefix));
}

static bool slots_can_ask(const struct source_question *question, const struct source_host *host)
{
    return !host->awaited && host->look.system_identifier == question->system_identifier;
}

void source_tend_slots(const struct source_question *question, const struct source_hosts *hosts,
                       const struct source_host *best, struct source_look *look)
{
    const struct label prefix = source_slot_prefix(question->link.tag);
    const char *idle = strstr(best->idle_slots, prefix.text);

    if (idle)
        (void)text_print(look->idle_slot, sizeof look->idle_slot, "%.*s", (int)strcspn(idle, " "), idle);
    if (hosts->count == 1 || !question->slot[0])
        return;
    const bool streams = source_judge(question, look) == FOLLOW_STREAMING;
    const struct lsn kept = streams ? slots_find_rewind_slot(best) : (struct lsn){ 0 };
    for (const struct source_host *host = hosts->list; host < hosts->list + hosts->count; host++) {
        if (host == best || !slots_can_ask(question, host))
            continue;
        if (look->primary || streams)
            slots_free_rows(host, prefix.text);
        if (streams)
            slots_advance(host, question->slot, look->replayed, kept);
    }
}

/*
 * A new slot begins at the host's last restartpoint. It is moved onto the present timeline, because raftmgr takes an
 * earlier one for a leftover of the last switch, and drops it (core/node/care/slots.c).
 */
static bool slots_reserve(const struct source_host *host, const char *slot, const struct history *history)
{
    const struct lsn least = { history->count > 0 ? history->rows[history->count - 1].end.at + 1 : 1 };

    return source_make_slot(host, slot) &&
           slots_run(host, text_of("SELECT pg_replication_slot_advance(slot_name, '" LSN_FORMAT "') " OUR_SLOT
                                   " AND NOT active AND restart_lsn < '" LSN_FORMAT "'",
                                   LSN_PARTS(least), slot, LSN_PARTS(least)));
}

void source_reserve_slots(const struct source_question *question, const struct source_hosts *hosts,
                          struct source_look *look)
{
    for (const struct source_host *host = hosts->list; host < hosts->list + hosts->count; host++) {
        bool made = slots_can_ask(question, host);
        for (size_t i = 0; made && i < MEMBERS_MAX && question->reserves[i] != 0; i++)
            made = slots_reserve(host, source_slot(question->link.tag, question->reserves[i]).text, &question->history);
        if (!made)
            (void)text_copy(look->unreserved, sizeof look->unreserved, host->look.host);
    }
}
