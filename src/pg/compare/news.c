/* news.c - see news.h. */
#include "pg/compare/news.h"

#define TICK_RECORDS 4096
#define XIDS_A_ROW 64

/* Where a record lies. One of the keeper may be both KEPT and YOUNG, or neither. */
enum place { SHARED = 1, DIVERGED = 2, KEPT = 4, YOUNG = 8 };

void news_init(struct news *news, uint64_t fork)
{
    *news = (struct news){ .relations.value_bytes = sizeof(struct relation_news),
                           .blocks.value_bytes = sizeof(struct block_news),
                           .xids.value_bytes = sizeof(struct xid_row),
                           .fork = fork };
}

void news_release(struct news *news)
{
    map_release(&news->relations);
    map_release(&news->blocks);
    map_release(&news->xids);
    wal_walk_release(&news->kept);
}

const struct relation_news *news_of_relation(const struct news *news, struct relation relation)
{
    static const struct relation_news none;
    const struct relation_news *found = map_find(&news->relations, relation_key(relation, 0));

    return found ? found : &none;
}

const struct block_news *news_of_block(const struct news *news, struct relation relation, uint32_t block)
{
    static const struct block_news none;
    const struct block_news *found = map_find(&news->blocks, relation_key(relation, block));

    return found ? found : &none;
}

bool news_has_xid(const struct news *news, enum xid_news kind, uint32_t xid)
{
    const struct xid_row *row = map_find(&news->xids, (struct map_key){ .block = xid / XIDS_A_ROW });

    return row && row->bits[kind] >> xid % XIDS_A_ROW & 1;
}

/* --- one record --- */

static struct relation_news *news_add_relation(struct news *news, struct relation relation)
{
    return map_add(&news->relations, relation_key(relation, 0));
}

static void news_add_xid(struct news *news, enum xid_news kind, uint32_t xid)
{
    struct xid_row *row = map_add(&news->xids, (struct map_key){ .block = xid / XIDS_A_ROW });

    row->bits[kind] |= UINT64_C(1) << xid % XIDS_A_ROW;
}

static uint32_t take_number(struct cursor *data)
{
    uint32_t number;

    cursor_get(data, &number, sizeof number);
    return number;
}

static void skip_items(struct cursor *data, size_t item_bytes)
{
    const size_t bytes = take_number(data) * item_bytes;

    data->at = bytes < data->length - data->at ? data->at + bytes : data->length;
}

static void news_take_block(struct news *news, const struct wal_entry *entry, const struct reference *reference,
                            unsigned place)
{
    const bool inserts_many = entry->manager == MANAGER_HEAP2 && (entry->info & INFO_HEAP_MASK) == INFO_MULTI_INSERT;
    const bool leaves_rows = entry->manager == MANAGER_HEAP || inserts_many;
    const uint32_t known = news->blocks.count;
    struct block_news *block = map_add(&news->blocks, relation_key(reference->relation, reference->block));

    if (news->blocks.count > known) {
        struct relation_news *relation = news_add_relation(news, reference->relation);
        block->earlier_block = relation->last_block;
        relation->last_block = news->blocks.count;
    }
    /* An image for a hint bit changes no row. */
    if (place & SHARED && (entry->manager != MANAGER_XLOG || !block->filled)) {
        block->shared_at = entry->start;
        block->filled = leaves_rows;
    }
    if (place & KEPT && block->kept_at == 0) {
        block->kept_at = entry->start;
        block->begun_anew = leaves_rows && reference->is_first && entry->info & INFO_HEAP_BEGINS_PAGE;
    }
    block->diverged = block->diverged || place & DIVERGED;
    block->imaged =
        block->imaged || (place & KEPT && reference->has_image &&
                          (leaves_rows || entry->manager == MANAGER_HEAP2 || entry->manager == MANAGER_XLOG));
    block->unwritten = block->unwritten || place & YOUNG;
}

static void news_take_commit(struct news *news, uint32_t xid, unsigned place)
{
    if (place & (SHARED | DIVERGED))
        news_add_xid(news, place & SHARED ? XID_OWN_COMMIT : XID_DIVERGED, xid);
    if (place & YOUNG)
        news_add_xid(news, XID_YOUNG_COMMIT, xid);
}

/* The end of a transaction names the files that go. Those of the own copy after the fork are gone already. */
static void news_take_transaction(struct news *news, struct wal_entry *entry, unsigned major, unsigned place)
{
    const uint8_t kind = entry->info & INFO_TRANSACTION_MASK;
    const bool commits = kind == INFO_COMMIT || kind == INFO_COMMIT_PREPARED;
    struct cursor *data = &entry->data;
    struct relation relation;

    if (!commits && kind != INFO_ABORT && kind != INFO_ABORT_PREPARED)
        return;
    (void)cursor_u64(data);
    const uint32_t parts = entry->info & INFO_HAS_PARTS ? take_number(data) : 0;
    if (parts & PART_DATABASE)
        (void)cursor_u64(data);
    for (uint32_t left = parts & PART_CHILDREN ? take_number(data) : 0; left > 0 && !data->failed; left--) {
        const uint32_t child = take_number(data);
        if (commits)
            news_take_commit(news, child, place);
    }
    for (uint32_t left = parts & PART_DROPPED_FILES ? take_number(data) : 0; left > 0 && !data->failed; left--) {
        cursor_get(data, &relation, sizeof relation);
        if (!(place & DIVERGED))
            news_add_relation(news, relation)->gone = true;
    }
    if (parts & PART_STATISTICS)
        skip_items(data, STATISTICS_ITEM_BYTES(major));
    if (parts & PART_INVALIDATIONS)
        skip_items(data, INVALIDATION_BYTES);
    if (commits)
        news_take_commit(news, parts & PART_PREPARED ? take_number(data) : entry->xid, place);
}

/* Both sides may give out the same number after the fork. And a database may return to its former tablespace. */
static void news_take_creation(struct news *news, struct relation relation, unsigned place)
{
    struct relation_news *found = news_add_relation(news, relation);

    if (place & (DIVERGED | KEPT))
        found->gone = true;
    else if (place & SHARED)
        found->gone = false;
    found->young = found->young || place & YOUNG;
}

static void news_take_storage(struct news *news, struct wal_entry *entry, unsigned place)
{
    const uint32_t length = entry->info == INFO_STORAGE_TRUNCATE ? take_number(&entry->data) : 0;
    struct relation relation;

    cursor_get(&entry->data, &relation, sizeof relation);
    const uint32_t forks = take_number(&entry->data);
    if (entry->info == INFO_STORAGE_CREATE && forks == 0)
        news_take_creation(news, relation, place);
    if (entry->info != INFO_STORAGE_TRUNCATE || !(forks & TRUNCATE_MAIN_FORK) || place & DIVERGED)
        return;
    struct relation_news *found = news_add_relation(news, relation);
    found->length = found->truncated && found->length < length ? found->length : length;
    found->truncated = true;
}

static void news_take_database(struct news *news, struct wal_entry *entry, unsigned major, unsigned place)
{
    const uint32_t database = take_number(&entry->data);

    if (entry->info != INFO_DATABASE_DROP(major)) {
        news_take_creation(news, (struct relation){ take_number(&entry->data), database, 0 }, place);
        return;
    }
    for (uint32_t left = take_number(&entry->data); left > 0 && !entry->data.failed && !(place & DIVERGED); left--)
        news_add_relation(news, (struct relation){ take_number(&entry->data), database, 0 })->gone = true;
}

static void news_take(struct news *news, struct wal_entry *entry, unsigned major, unsigned place)
{
    for (uint32_t i = 0; i < entry->reference_count; i++)
        news_take_block(news, entry, &entry->references[i], place);
    if (place & DIVERGED && entry->xid != 0)
        news_add_xid(news, XID_DIVERGED, entry->xid);
    if (entry->manager == MANAGER_TRANSACTION)
        news_take_transaction(news, entry, major, place);
    else if (entry->manager == MANAGER_STORAGE)
        news_take_storage(news, entry, place);
    else if (entry->manager == MANAGER_DATABASE)
        news_take_database(news, entry, major, place);
    else if (entry->manager == MANAGER_XACT_FILES && entry->info == INFO_XACT_FILES_CUT && place & YOUNG &&
             entry->data.length >= sizeof(uint64_t))
        news->oldest_xid = u32_at(entry->data.bytes, entry->data.length - sizeof(uint64_t));
    else if (entry->manager == MANAGER_MULTIXACT)
        news->multixacts = true;
}

/* --- the two walks --- */

static void news_tick(const struct news *news, uint64_t count)
{
    if (count % TICK_RECORDS == 0 && news->tick)
        news->tick(news->ctx);
}

void news_read_own(struct news *news, struct side *own)
{
    const struct control *control = &own->control;
    const uint64_t from = control->redo.at < news->fork ? control->redo.at : news->fork;
    AUTO(wal_walk) walk = { .side = own, .next = wal_walk_start(own, from) };
    struct wal_entry entry;

    if (!own->has_control || from == 0)
        return;
    for (uint64_t count = 1; wal_walk_next(&walk, &entry); count++) {
        news_take(news, &entry, own->major, entry.start < news->fork ? SHARED : DIVERGED);
        news->parted_after = entry.start < news->fork ? entry.start : news->parted_after;
        news_tick(news, count);
    }
    news->own_end = walk.next;
    news->own_is_whole = walk.next > control->checkpoint.at && walk.next >= control->minimum.at;
    news->parted = walk.next < news->fork ? walk.next : wal_walk_start(own, news->fork);
}

/* After pg_resetwal, for example, the keeper may have other records at that position. */
static void news_look_for_parting(struct news *news)
{
    const struct wal_walk *walk = &news->kept;

    if (walk->next == news->parted && (!walk->previous || !news->parted_after || walk->previous == news->parted_after))
        news->met = true;
}

static void news_walk_kept(struct news *news)
{
    struct wal_walk *walk = &news->kept;
    struct wal_entry entry;

    news_look_for_parting(news);
    for (uint64_t count = 1; wal_walk_next(walk, &entry); count++) {
        news_take(news, &entry, walk->side->major,
                  (entry.start >= news->parted ? KEPT : 0) | (entry.start >= news->kept_redo ? YOUNG : 0));
        news_look_for_parting(news);
        news_tick(news, count);
    }
}

void news_read_kept(struct news *news, struct side *keeper)
{
    const struct control *control = &keeper->control;
    struct wal_walk *walk = &news->kept;

    side_open(keeper);
    if (!walk->side) {
        const bool is_earlier = news->parted != 0 && news->parted <= control->redo.at;
        news->kept_redo = control->redo.at;
        walk->side = keeper;
        walk->next = is_earlier ? news->parted : wal_walk_start(keeper, control->redo.at);
        walk->previous = is_earlier ? news->parted_after : 0;
    }
    news_walk_kept(news);
    if (walk->next > control->checkpoint.at)
        return;
    news->interrupted = true;
    if (walk->next >= control->redo.at)
        return;
    walk->next = wal_walk_start(keeper, control->redo.at);
    walk->previous = 0;
    news_walk_kept(news);
}
