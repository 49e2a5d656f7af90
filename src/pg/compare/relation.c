/* relation.c - gathers the evidence about the pages of one file, and has core/data/data_loss.h judge each. See parts.h.
 */
#include <stdlib.h>

#include "pg/compare/page.h"
#include "pg/compare/parts.h"
#include "pg/compare/xact.h"
#include "pg/files/changed_files.h"

#define NEAR_END_BLOCKS 1024       /* PostgreSQL 15 adds up to 512 empty pages at once */
#define MOVING_FROZEN_XID_MAJOR 15 /* before, a VACUUM may leave all statistics of a queue as they were */

struct pair {
    struct comparison *comparison;
    const struct own_file *file;
    struct path own_path, kept_path;
    int64_t kept_bytes;
    uint32_t first_block, kept_blocks;
    struct page_evidence known; /* of the relation */
    uint32_t counted_pages;
    uint32_t blocks[SIDE_BLOCKS_MAX]; /* to be compared next, counted in this file */
    uint32_t count;
    enum page_kept lost;
    bool done;
};

struct own_page {
    const uint8_t *bytes;
    uint32_t block; /* counted in the relation */
    const struct block_news *news;
    enum page_kind kind;
    bool is_stale;       /* the own WAL has a later change of it */
    bool has_known_rows; /* those of the shared history can be told from the others */
    enum page_holds holds;
};

/* --- the own page --- */

/* A row that several transactions have locked and changed counts as deleted, because pg_multixact is not read. */
static bool row_is_shared(struct comparison *comparison, const struct row *row)
{
    const struct news *news = &comparison->news;

    if (!xact_is_shared(&comparison->own, news, row->xmin, row->xmin_committed))
        return false;
    return row->xmax == 0 ||
           (!row->xmax_is_multi && !xact_is_shared(&comparison->own, news, row->xmax, row->xmax_committed));
}

static enum page_holds own_page_weigh(struct comparison *comparison, const struct own_page *page)
{
    struct row row;

    if (page->is_stale)
        return page->news->filled ? HOLDS_ROWS : HOLDS_ENTRIES;
    /* Some kinds of index get their WAL only when they are complete, so no standby has the pages of a failed build. */
    if (page->kind == PAGE_OF_ZEROES || (page->kind == PAGE_OF_OTHER && page_lsn(page->bytes) <= LSN_OF_INDEX_BUILD))
        return HOLDS_NOTHING;
    if (page->kind == PAGE_OF_OTHER && page_lsn(page->bytes) <= comparison->news.fork)
        return HOLDS_ENTRIES;
    if (!page->has_known_rows)
        return HOLDS_UNSURE;
    for (uint32_t item = 0; item < page_count_items(page->bytes); item++)
        if (page_row(page->bytes, item, &row) && row_is_shared(comparison, &row))
            return HOLDS_ROWS;
    return HOLDS_NOTHING;
}

static struct own_page own_page_read(const struct pair *pair, const uint8_t *bytes, uint32_t block)
{
    struct comparison *comparison = pair->comparison;
    const struct control *control = &comparison->own.control;
    const struct news *news = &comparison->news;
    const uint64_t lsn = page_lsn(bytes);
    struct own_page page = { .bytes = bytes,
                             .block = block,
                             .news = news_of_block(news, pair->file->relation, block),
                             .kind = page_classify(bytes, control->block_bytes, block, control->has_checksums) };

    page.is_stale = page.news->shared_at != 0 && page.kind != PAGE_INVALID && lsn <= page.news->shared_at;
    page.has_known_rows =
        page.kind == PAGE_OF_TABLE && (lsn <= news->fork || (lsn <= news->own_end && !comparison->mixed));
    page.holds = own_page_weigh(comparison, &page);
    return page;
}

/* --- the keeper's page --- */

/*
 * A row keeps its place, its xmin and its values until it is removed. Its place goes only to a later transaction, so a
 * row of one that the own copy has committed shows that the keeper has given that number out twice.
 */
static enum page_kept pair_compare_rows(const struct pair *pair, const struct own_page *own, const uint8_t *kept)
{
    struct comparison *comparison = pair->comparison;
    const struct news *news = &comparison->news;
    const uint64_t own_lsn = page_lsn(own->bytes);
    const bool changed = own->is_stale || page_lsn(kept) > (own_lsn < news->fork ? own_lsn : news->fork);
    const bool knows_commits =
        news->own_is_whole && news->own_end <= news->fork && !comparison->mixed && !own->is_stale;
    const bool in_place = pair->file->relation.file == OID_OF_CLASS || pair->file->relation.file == OID_OF_DATABASE;
    enum page_kept result = KEPT_SOUND;
    struct row ours;
    struct row theirs;

    for (uint32_t item = 0; item < page_count_items(own->bytes); item++) {
        if (!page_row(own->bytes, item, &ours) || !row_is_shared(comparison, &ours))
            continue;
        const bool is_taken = page_row(kept, item, &theirs);
        if (!is_taken || theirs.xmin != ours.xmin) {
            if (!changed || (is_taken && knows_commits && xact_is_shared(&comparison->own, news, theirs.xmin, false)))
                return KEPT_WITHOUT_ROWS;
            result = KEPT_ROWS_REMOVED;
        } else if (!in_place &&
                   (theirs.length != ours.length || memcmp(theirs.values, ours.values, ours.length) != 0)) {
            return KEPT_ROWS_DIFFERENT;
        }
    }
    return result;
}

/* `kept` is NULL if the keeper's file lacks the page. */
static enum page_kept pair_compare_pages(const struct pair *pair, const struct own_page *own, const uint8_t *kept)
{
    const struct control *control = &pair->comparison->keeper.control;

    if (!kept)
        return pair->kept_bytes < 0 && pair->file->segment == 0 ? KEPT_NO_FILE : KEPT_CUT_OFF;
    const enum page_kind kind = page_classify(kept, control->block_bytes, own->block, control->has_checksums);
    if (own->kind == PAGE_INVALID)
        return KEPT_SOUND; /* no worse than the own one */
    if (kind == PAGE_INVALID)
        return KEPT_INVALID;
    if (kind == PAGE_OF_ZEROES) /* the WAL may have the image of an empty page */
        return own->kind == PAGE_OF_ZEROES && own->holds != HOLDS_ROWS ? KEPT_SOUND : KEPT_ZEROES;
    if (own->is_stale && own->holds == HOLDS_ROWS && page_lsn(kept) <= own->news->shared_at)
        return KEPT_WITHOUT_ROWS;
    if (!own->has_known_rows)
        return KEPT_SOUND;
    return kind == PAGE_OF_TABLE      ? pair_compare_rows(pair, own, kept)
           : own->holds == HOLDS_ROWS ? KEPT_WITHOUT_ROWS
                                      : KEPT_SOUND;
}

/* --- the verdict --- */

/* Only VACUUM makes a visibility map. */
static bool pair_was_ever_vacuumed(const struct pair *pair)
{
    struct side *keeper = &pair->comparison->keeper;
    int64_t size;

    side_read_sizes(keeper, path_parent(pair->kept_path.text).text,
                    label_of("%" PRIu32 "_vm", pair->file->relation.file).text, &size, 1);
    return size >= 0;
}

/* VACUUM sets these statistics after it has cut a table. ANALYZE sets them too, and the two cannot be told apart. */
static void pair_ask_catalogs(struct pair *pair)
{
    struct comparison *comparison = pair->comparison;
    const struct catalog_row kept = catalogs_find(&comparison->kept_catalog, pair->file->relation);

    pair->known.entry = kept.entry;
    pair->known.in_place = kept.oid == OID_OF_CLASS || kept.oid == OID_OF_DATABASE;
    pair->counted_pages = kept.statistics.pages;
    if (kept.entry != ENTRY_PRESENT || comparison_has_whole_wal(comparison))
        return;
    const struct catalog_row own = catalogs_find(&comparison->own_catalog, pair->file->relation);
    pair->known.vacuumed =
        kept.oid != 0 && kept.statistics.rows >= 0 &&
        (own.entry != ENTRY_PRESENT || kept.kind == 0 || own.statistics.pages != kept.statistics.pages ||
         own.statistics.rows != kept.statistics.rows || own.statistics.frozen_xid != kept.statistics.frozen_xid ||
         (comparison->keeper.major < MOVING_FROZEN_XID_MAJOR && pair_was_ever_vacuumed(pair)));
}

static enum page_verdict pair_judge(const struct pair *pair, const struct own_page *own, enum page_kept kept)
{
    const struct news *news = &pair->comparison->news;
    const struct relation_news *relation = news_of_relation(news, pair->file->relation);
    const uint64_t own_lsn = page_lsn(own->bytes);
    struct page_evidence page = pair->known;

    page.holds = own->holds;
    page.kept = kept;
    page.near_end = own->block - pair->first_block + NEAR_END_BLOCKS >= pair->kept_blocks;
    page.whole_wal = comparison_has_whole_wal(pair->comparison);
    page.changed = own->news->kept_at != 0;
    page.begun_anew = own->news->begun_anew && (own->news->kept_at >= own_lsn || own_lsn > news->fork);
    page.truncated = relation->truncated && own->block >= relation->length;
    page.unwritten = own->news->unwritten;
    page.counted = own->block < pair->counted_pages;
    return data_loss_judge_page(&page);
}

static void pair_conclude(struct pair *pair, const struct own_page *own, const uint8_t *kept_page)
{
    const enum page_kept kept = pair_compare_pages(pair, own, kept_page);
    enum page_verdict verdict = pair_judge(pair, own, kept);

    if (verdict == PAGE_NEEDS_CATALOG) {
        pair_ask_catalogs(pair);
        verdict = pair_judge(pair, own, kept);
    }
    if (verdict == PAGE_IS_LOST)
        pair->lost = kept == KEPT_SOUND ? KEPT_WITHOUT_ROWS : kept;
    pair->done = verdict == PAGE_IS_LOST || pair->known.entry == ENTRY_DROPPED;
}

/* --- the pages of the file --- */

/* Only pages that hold something are fetched from the keeper. */
static void pair_compare_blocks(struct pair *pair)
{
    struct comparison *comparison = pair->comparison;
    const size_t bytes = comparison->own.control.block_bytes;
    struct own_page pages[SIDE_BLOCKS_MAX];
    uint32_t wanted[SIDE_BLOCKS_MAX];
    uint32_t count = 0;
    uint32_t present = 0;

    const uint32_t read =
        side_read_blocks(&comparison->own, pair->own_path.text, pair->blocks, pair->count, comparison->own_pages);
    for (uint32_t i = 0; i < read; i++) {
        pages[count] = own_page_read(pair, comparison->own_pages + i * bytes, pair->first_block + pair->blocks[i]);
        if (pages[count].holds == HOLDS_NOTHING)
            continue;
        present += pair->blocks[i] < pair->kept_blocks;
        wanted[count++] = pair->blocks[i];
    }
    present = side_read_blocks(&comparison->keeper, pair->kept_path.text, wanted, present, comparison->kept_pages);
    for (uint32_t i = 0; i < count && !pair->done; i++)
        pair_conclude(pair, &pages[i], i < present ? comparison->kept_pages + i * bytes : NULL);
    pair->count = 0;
    pair->done = pair->done || comparison->keeper.err.code;
    comparison->news.tick(comparison);
}

static void pair_add_block(struct pair *pair, uint32_t block)
{
    pair->blocks[pair->count++] = block;
    if (pair->count == SIDE_BLOCKS_MAX)
        pair_compare_blocks(pair);
}

/* With checksums, the keeper could not have read a damaged page, and so has put no image of one into its WAL. */
static bool pair_wants_block(const struct pair *pair, const struct block_news *block)
{
    const struct comparison *comparison = pair->comparison;

    return block->begun_anew || (comparison->order->scope == COMPARE_REWOUND &&
                                 (block->diverged || (block->imaged && !comparison->keeper.control.has_checksums)));
}

static int compare_numbers(const void *left, const void *right)
{
    const uint32_t first = *(const uint32_t *)left;
    const uint32_t second = *(const uint32_t *)right;

    return (first > second) - (first < second);
}

/* Adds the blocks below `end` that the WAL names. */
static void pair_add_named(struct pair *pair, uint32_t end)
{
    const struct news *news = &pair->comparison->news;
    AUTO(buf) list = { .max = SIZE_MAX / 2 };

    for (uint32_t row = news_of_relation(news, pair->file->relation)->last_block; row != 0;) {
        const struct block_news *found = map_row(&news->blocks, row - 1);
        const uint32_t block = news->blocks.keys[row - 1].block - pair->first_block;
        if (block < end && pair_wants_block(pair, found))
            buf_put(&list, &block, sizeof block);
        row = found->earlier_block;
    }
    assert(!list.failed);
    if (list.length > 0)
        qsort(list.bytes, list.length / sizeof(uint32_t), sizeof(uint32_t), compare_numbers);
    for (size_t at = 0; at < list.length && !pair->done; at += sizeof(uint32_t))
        pair_add_block(pair, u32_at(list.bytes, at));
}

static bool pair_is_doubted(const struct pair *pair)
{
    const char *list = pair->comparison->order->doubted;
    const struct relation *relation = &pair->file->relation;

    return list && strstr(list, text_of("\n" DOUBT_LINE, relation->database, relation->file).text);
}

enum page_kept relation_compare(struct comparison *comparison, const struct own_folder *folder,
                                const struct own_file *file, int64_t kept_bytes)
{
    const struct compare_order *order = comparison->order;
    const struct control *control = &comparison->keeper.control;
    const struct relation_news *news = news_of_relation(&comparison->news, file->relation);
    const uint32_t kept_blocks = kept_bytes < 0 ? 0 : (uint32_t)(kept_bytes / control->block_bytes);

    /* Most files of a rewind end here. */
    if (news->gone ||
        (order->scope != COMPARE_ALL && !order->whole && news->last_block == 0 && kept_blocks >= file->blocks))
        return KEPT_SOUND;
    const struct path kept_folder = side_folder(&comparison->keeper, folder->space, folder->database);
    struct pair pair = { .comparison = comparison,
                         .file = file,
                         .own_path = side_file(folder->path.text, file->relation.file, file->segment),
                         .kept_path = side_file(kept_folder.text, file->relation.file, file->segment),
                         .kept_bytes = kept_bytes,
                         .first_block = file->segment * control->blocks_a_file,
                         .kept_blocks = kept_blocks };
    const bool whole =
        order->scope == COMPARE_ALL ||
        (order->whole && changed_files_have(order->whole, path_of("%s/%s", order->own, pair.own_path.text).text));
    const uint32_t common = whole ? 0 : kept_blocks < file->blocks ? kept_blocks : file->blocks;

    pair.known.doubted = pair_is_doubted(&pair);
    pair_add_named(&pair, common);
    for (uint32_t block = common; block < file->blocks && !pair.done; block++)
        pair_add_block(&pair, block);
    if (pair.count > 0)
        pair_compare_blocks(&pair);
    return pair.lost;
}
