/* xact.c - see xact.h. */
#include "pg/compare/xact.h"

#include <stdlib.h>

#define XIDS_A_BYTE 4
#define LOW_BITS UINT64_C(0x5555555555555555)
#define FILE_NAME_LETTERS 4

static size_t xact_file_bytes(const struct side *side)
{
    return (size_t)side->control.block_bytes * XACT_PAGES_A_FILE;
}

/* What the file lacks reads as zeroes. The result is valid until the next call for this copy. */
static const uint8_t *xact_read_file(struct side *side, uint32_t number)
{
    const struct map_key key = { .file = number };

    side->xact_files.value_bytes = xact_file_bytes(side);
    uint8_t *bytes = map_find(&side->xact_files, key);
    if (bytes)
        return bytes;
    bytes = map_add(&side->xact_files, key);
    (void)side_read(side, path_of("pg_xact/%04" PRIX32, number).text, 0, bytes, xact_file_bytes(side));
    return bytes;
}

bool xact_is_committed(struct side *side, uint32_t xid)
{
    const size_t at = xid / XIDS_A_BYTE;

    if (xid < XID_FIRST_NORMAL)
        return xid != 0;
    const uint8_t *bytes = xact_read_file(side, (uint32_t)(at / xact_file_bytes(side)));
    return (bytes[at % xact_file_bytes(side)] >> xid % XIDS_A_BYTE * 2 & 3) == XACT_COMMITTED;
}

/* A page may be written long before pg_xact, which waits for the next checkpoint. */
bool xact_is_shared(struct side *own, const struct news *news, uint32_t xid, bool hinted)
{
    return (hinted || xact_is_committed(own, xid) || news_has_xid(news, XID_OWN_COMMIT, xid)) &&
           !news_has_xid(news, XID_DIVERGED, xid);
}

/* The keeper has frozen the rows of transactions before its oldest one, and may have removed their files. */
static bool xact_is_lost(struct side *keeper, const struct news *news, uint32_t xid)
{
    return (int32_t)(xid - keeper->control.oldest_xid) >= 0 &&
           (news->oldest_xid == 0 || (int32_t)(xid - news->oldest_xid) >= 0) &&
           !news_has_xid(news, XID_DIVERGED, xid) && !news_has_xid(news, XID_YOUNG_COMMIT, xid) &&
           !xact_is_committed(keeper, xid);
}

static uint64_t xact_commits_in(const uint8_t *bytes, size_t at)
{
    const uint64_t word = u64_at(bytes, at);

    return word & ~(word >> 1) & LOW_BITS;
}

static uint32_t xact_find_lost_in_file(struct side *own, struct side *keeper, const struct news *news, uint32_t number)
{
    const size_t bytes = xact_file_bytes(own);
    const uint8_t *ours = xact_read_file(own, number);
    const uint8_t *theirs = xact_read_file(keeper, number);

    for (size_t at = 0; at < bytes; at += sizeof(uint64_t)) {
        if ((xact_commits_in(ours, at) & ~xact_commits_in(theirs, at)) == 0)
            continue;
        for (uint32_t i = 0; i < sizeof(uint64_t) * XIDS_A_BYTE; i++) {
            const uint32_t xid = (uint32_t)((number * bytes + at) * XIDS_A_BYTE) + i;
            if (xact_is_committed(own, xid) && xact_is_lost(keeper, news, xid))
                return xid;
        }
    }
    return 0;
}

/* The last commits of a standby are only in its WAL. */
static uint32_t xact_find_lost_in_wal(struct side *keeper, const struct news *news)
{
    for (uint32_t row = 0; row < news->xids.count; row++) {
        const struct xid_row *xids = map_row(&news->xids, row);
        for (uint64_t bits = xids->bits[XID_OWN_COMMIT] & ~xids->bits[XID_YOUNG_COMMIT]; bits; bits &= bits - 1) {
            const uint32_t xid = news->xids.keys[row].block * 64 + (uint32_t)__builtin_ctzll(bits);
            if (xact_is_lost(keeper, news, xid))
                return xid;
        }
    }
    return 0;
}

uint32_t xact_find_lost(struct side *own, struct side *keeper, const struct news *news)
{
    AUTO(folder) files = folder_of(path_of("%s/pg_xact", own->directory).text);
    uint32_t lost = xact_find_lost_in_wal(keeper, news);

    while (lost == 0 && folder_next(&files)) {
        if (strlen(files.name) != FILE_NAME_LETTERS || strspn(files.name, "0123456789ABCDEF") != FILE_NAME_LETTERS)
            continue;
        lost = xact_find_lost_in_file(own, keeper, news, (uint32_t)strtoul(files.name, NULL, 16));
        map_release(&own->xact_files); /* all of them may take 512 MB */
        map_release(&keeper->xact_files);
        if (news->tick)
            news->tick(news->ctx);
    }
    return lost;
}
