/* catalog.c - see catalog.h. */
#include "pg/compare/catalog.h"

#include <stdlib.h>

#include "base/utf8.h"
#include "pg/compare/page.h"
#include "pg/compare/xact.h"

typedef void take_fn(struct catalogs *catalog, const struct row *row, uint32_t space);

void catalogs_release(struct catalogs *catalog)
{
    map_release(&catalog->databases);
    map_release(&catalog->relations);
    catalog->has_databases = catalog->has_relations = false;
}

/*
 * If a row was replaced since the checkpoint, its successor may not be written yet, so it still counts. The WAL shows
 * whether the relation was dropped in that time.
 */
static bool catalog_row_counts(const struct catalogs *catalog, const struct row *row)
{
    if (!row->xmin_committed && !xact_is_committed(catalog->side, row->xmin) &&
        !news_has_xid(catalog->news, XID_YOUNG_COMMIT, row->xmin))
        return false;
    return row->xmax == 0 || row->xmax_is_multi || news_has_xid(catalog->news, XID_YOUNG_COMMIT, row->xmax) ||
           !(row->xmax_committed || xact_is_committed(catalog->side, row->xmax));
}

/* Returns whether all of the catalog could be read. */
static bool catalog_scan(struct catalogs *catalog, struct relation relation, take_fn *take)
{
    struct side *side = catalog->side;
    const struct control *control = &side->control;
    const struct path folder = side_folder(side, relation.space, relation.database);
    uint8_t *pages = malloc((size_t)SIDE_BLOCKS_MAX * control->block_bytes);
    uint32_t block = 0;
    bool whole = true;
    struct row row;

    assert(pages);
    for (size_t length = 1; length > 0;) {
        length = side_read(side, side_file(folder.text, relation.file, block / control->blocks_a_file).text,
                           (uint64_t)(block % control->blocks_a_file) * control->block_bytes, pages,
                           (size_t)SIDE_BLOCKS_MAX * control->block_bytes);
        length -= length % control->block_bytes;
        for (const uint8_t *page = pages; page < pages + length; page += control->block_bytes, block++) {
            const bool unwritten = news_of_block(catalog->news, relation, block)->unwritten; /* it may be torn */
            const enum page_kind kind =
                page_classify(page, control->block_bytes, block, control->has_checksums && !unwritten);
            whole = whole && (kind == PAGE_OF_TABLE || kind == PAGE_OF_ZEROES);
            for (uint32_t item = 0; kind == PAGE_OF_TABLE && item < page_count_items(page); item++)
                if (page_row(page, item, &row) && catalog_row_counts(catalog, &row))
                    take(catalog, &row, relation.space);
        }
        if (side->is_own && !whole) /* a file that cannot be read has no end */
            break;
    }
    free(pages);
    return whole && block > 0;
}

/* Some catalogs have their file in pg_filenode.map. Returns the file of this one, or 0. */
static uint32_t catalog_read_map(struct catalogs *catalog, struct relation place, uint32_t oid, bool adds)
{
    const struct path folder = side_folder(catalog->side, place.space, place.database);
    uint8_t bytes[MAP_BYTES_MAX];
    uint32_t found = 0;

    const size_t length =
        side_read(catalog->side, path_of("%s/pg_filenode.map", folder.text).text, 0, bytes, sizeof bytes);
    if (length < MAP_PAIRS || u32_at(bytes, 0) != MAP_MAGIC_NUMBER)
        return 0;
    for (size_t i = 0; i < u32_at(bytes, MAP_COUNT) && MAP_PAIRS + (i + 1) * sizeof(uint64_t) <= length; i++) {
        const struct catalog_row row = { .entry = ENTRY_PRESENT,
                                         .oid = u32_at(bytes, MAP_PAIRS + i * sizeof(uint64_t)) };
        place.file = u32_at(bytes, MAP_PAIRS + i * sizeof(uint64_t) + sizeof row.oid);
        found = row.oid == oid ? place.file : found;
        if (adds)
            *(struct catalog_row *)map_add(&catalog->relations, relation_key(place, 0)) = row;
    }
    return found;
}

static struct catalog_row *catalog_add(struct map *map, struct map_key key, const struct row *row)
{
    struct catalog_row *added = map_add(map, key);

    added->entry = ENTRY_PRESENT;
    added->oid = u32_at(row->values, 0);
    memcpy(added->name, row->values + CATALOG_NAME, NAME_SIZE - 1);
    utf8_make_printable(added->name, "");
    return added;
}

static void catalog_take_database(struct catalogs *catalog, const struct row *row, uint32_t space)
{
    const size_t at = DATABASE_SPACE(catalog->side->major);

    (void)space;
    /* The WAL does not show the drop of a database whose directory was missing. */
    if (row->length < at + sizeof(uint32_t) ||
        (int32_t)u32_at(row->values, DATABASE_LIMIT(catalog->side->major)) == DATABASE_IS_INVALID)
        return;
    const struct map_key key = { .database = u32_at(row->values, 0) };
    if (row->xmax == 0 || !map_find(&catalog->databases, key))
        catalog_add(&catalog->databases, key, row)->space = u32_at(row->values, at);
}

static void catalog_take_relation(struct catalogs *catalog, const struct row *row, uint32_t space)
{
    const unsigned major = catalog->side->major;

    if (row->length < CLASS_FROZEN_XID(major) + sizeof(uint32_t) || u32_at(row->values, CLASS_FILE) == 0)
        return;
    const uint32_t own_space = u32_at(row->values, CLASS_SPACE);
    const struct map_key key = { own_space ? own_space : space, catalog->database, u32_at(row->values, CLASS_FILE), 0 };
    if (row->xmax != 0 && map_find(&catalog->relations, key))
        return;
    struct catalog_row *added = catalog_add(&catalog->relations, key, row);
    added->kind = (char)row->values[CLASS_KIND(major)];
    added->statistics.pages = u32_at(row->values, CLASS_PAGES);
    memcpy(&added->statistics.rows, row->values + CLASS_ROWS, sizeof added->statistics.rows);
    added->statistics.frozen_xid = u32_at(row->values, CLASS_FROZEN_XID(major));
}

static struct catalog_row catalog_answer(const struct catalog_row *found, bool is_young, bool is_whole)
{
    if (found)
        return *found;
    return (struct catalog_row){ .entry = is_young ? ENTRY_PRESENT : is_whole ? ENTRY_DROPPED : ENTRY_UNREADABLE };
}

struct catalog_row catalogs_find_database(struct catalogs *catalog, uint32_t database)
{
    struct relation place = { .space = OID_OF_GLOBAL_SPACE };

    if (database == 0)
        return (struct catalog_row){ .entry = ENTRY_PRESENT, .space = OID_OF_GLOBAL_SPACE };
    if (!catalog->has_databases) {
        catalog->has_databases = true;
        catalog->databases.value_bytes = sizeof(struct catalog_row);
        place.file = catalog_read_map(catalog, place, OID_OF_DATABASE, false);
        catalog->databases_are_whole = place.file != 0 && catalog_scan(catalog, place, catalog_take_database);
    }
    return catalog_answer(map_find(&catalog->databases, (struct map_key){ .database = database }), false,
                          catalog->databases_are_whole);
}

/* All shared catalogs are in the map. */
static void catalog_read_relations(struct catalogs *catalog, struct relation place)
{
    map_release(&catalog->relations);
    catalog->relations.value_bytes = sizeof(struct catalog_row);
    catalog->has_relations = true;
    catalog->database = place.database;
    place.file = catalog_read_map(catalog, place, place.database ? OID_OF_CLASS : OID_OF_DATABASE, true);
    catalog->relations_are_whole =
        place.file != 0 && (place.database == 0 || catalog_scan(catalog, place, catalog_take_relation));
}

struct catalog_row catalogs_find(struct catalogs *catalog, struct relation relation)
{
    const struct catalog_row database = catalogs_find_database(catalog, relation.database);
    const bool is_young =
        news_of_relation(catalog->news, relation)->young ||
        news_of_relation(catalog->news, (struct relation){ relation.space, relation.database, 0 })->young;

    if (database.entry != ENTRY_PRESENT)
        return catalog_answer(NULL, is_young, database.entry == ENTRY_DROPPED);
    if (!catalog->has_relations || catalog->database != relation.database)
        catalog_read_relations(catalog, (struct relation){ database.space, relation.database, 0 });
    return catalog_answer(map_find(&catalog->relations, relation_key(relation, 0)), is_young,
                          catalog->relations_are_whole);
}
