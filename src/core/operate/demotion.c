/* demotion.c - see demotion.h. */
#include "core/operate/demotion.h"

#define SEGMENT_US INT64_C(15000000) /* an archiver that needs longer for one file counts as stuck */

void demotion_observe(struct demotion_archive *archive, const struct report *primary, int64_t now_us)
{
    /* A stopped server does not show its archive_mode. */
    if (primary && (primary->wal.archives || archive->archived.at != 0) &&
        lsn_cmp(primary->wal.archive.wal, archive->archived) > 0)
        *archive = (struct demotion_archive){ primary->wal.archive.wal, now_us };
}

uint64_t demotion_count_backlog(const struct demotion_archive *archive, struct lsn end, uint64_t segment_bytes)
{
    if (archive->archived.at == 0 || segment_bytes == 0 || end.at < archive->archived.at)
        return 0;
    return (end.at - archive->archived.at) / segment_bytes;
}

bool demotion_awaits_archiver(const struct demotion_archive *archive, struct lsn end, uint64_t segment_bytes,
                              int64_t now_us)
{
    return demotion_count_backlog(archive, end, segment_bytes) > 0 && now_us - archive->moved_us < SEGMENT_US;
}
