/* page.c - see page.h. */
#include "pg/compare/page.h"

#include "pg/files/formats_data.h"

#define LANES 32
#define LANE_FACTOR 16777619U
#define LANE_SHIFT 17
#define CHECKSUM_VALUES 65535

/* PostgreSQL's checksum folds the page's words into 32 lanes, which begin with these numbers. */
static const uint32_t lane_seeds[LANES] = {
    0x5B1F36E9, 0xB8525960, 0x02AB50AA, 0x1DE66D2A, 0x79FF467A, 0x9BB9F8A3, 0x217E7CD2, 0x83E13D2C,
    0xF8D4474F, 0xE39EB970, 0x42C6AE16, 0x993216FA, 0x7B093B5D, 0x98DAFF3C, 0xF718902A, 0x0B1C9CDB,
    0xE58F764B, 0x187636BC, 0x5D7B3BB1, 0xE73DE7DE, 0x92BEC979, 0xCCA6C0B2, 0x304A0979, 0x85AA43D4,
    0x783125BB, 0x6CA8EAA2, 0xE407EAC6, 0x4B5CFC3E, 0x9FBF8C76, 0x15CA20BE, 0xF2CA9FD3, 0x959BD756,
};

static void page_fold(uint32_t *restrict lanes, const uint8_t *restrict words)
{
    for (size_t lane = 0; lane < LANES; lane++) {
        const uint32_t mixed = lanes[lane] ^ u32_at(words, lane * sizeof(uint32_t));
        lanes[lane] = mixed * LANE_FACTOR ^ mixed >> LANE_SHIFT;
    }
}

uint16_t page_checksum(const uint8_t *page, size_t bytes, uint32_t block)
{
    static const uint8_t zeroes[sizeof lane_seeds];
    uint8_t first[sizeof lane_seeds];
    uint32_t lanes[LANES];
    uint32_t sum = block;

    memcpy(lanes, lane_seeds, sizeof lanes);
    memcpy(first, page, sizeof first);
    memset(first + BLOCK_CHECKSUM, 0, sizeof(uint16_t));
    page_fold(lanes, first);
    for (size_t at = sizeof first; at < bytes; at += sizeof first)
        page_fold(lanes, page + at);
    page_fold(lanes, zeroes);
    page_fold(lanes, zeroes);
    for (size_t lane = 0; lane < LANES; lane++)
        sum ^= lanes[lane];
    return (uint16_t)(sum % CHECKSUM_VALUES + 1);
}

enum page_kind page_classify(const uint8_t *page, size_t bytes, uint32_t block, bool has_checksums)
{
    const uint16_t lower = u16_at(page, BLOCK_LOWER);
    const uint16_t upper = u16_at(page, BLOCK_UPPER);
    const uint16_t special = u16_at(page, BLOCK_SPECIAL);

    if (upper == 0)
        return page[0] == 0 && memcmp(page, page + 1, bytes - 1) == 0 ? PAGE_OF_ZEROES : PAGE_INVALID;
    if (u16_at(page, BLOCK_FLAGS) & ~BLOCK_FLAGS_VALID || lower < BLOCK_ITEMS || lower > upper || upper > special ||
        special > bytes || (has_checksums && page_checksum(page, bytes, block) != u16_at(page, BLOCK_CHECKSUM)))
        return PAGE_INVALID;
    return special == bytes ? PAGE_OF_TABLE : PAGE_OF_OTHER;
}

uint64_t page_lsn(const uint8_t *page)
{
    return (uint64_t)u32_at(page, BLOCK_LSN) << 32 | u32_at(page, BLOCK_LSN + sizeof(uint32_t));
}

uint32_t page_count_items(const uint8_t *page)
{
    return (uint32_t)(u16_at(page, BLOCK_LOWER) - BLOCK_ITEMS) / sizeof(struct item_id);
}

bool page_row(const uint8_t *page, uint32_t item, struct row *ret_row)
{
    struct item_id id;

    if (item >= page_count_items(page))
        return false;
    memcpy(&id, page + BLOCK_ITEMS + item * sizeof id, sizeof id);
    if (id.state != ITEM_IS_NORMAL || id.length < ROW_HEADER_BYTES || id.offset < u16_at(page, BLOCK_UPPER) ||
        id.offset + id.length > u16_at(page, BLOCK_SPECIAL))
        return false;
    const uint8_t *row = page + id.offset;
    const uint16_t flags = u16_at(row, ROW_FLAGS);
    if (row[ROW_VALUES_AT] > id.length)
        return false;
    *ret_row = (struct row){ .xmin = u32_at(row, ROW_XMIN),
                             .xmax = flags & (ROW_XMAX_INVALID | ROW_XMAX_LOCKS) ? 0 : u32_at(row, ROW_XMAX),
                             .xmin_committed = flags & ROW_XMIN_COMMITTED,
                             .xmax_committed = flags & ROW_XMAX_COMMITTED,
                             .xmax_is_multi = flags & ROW_XMAX_IS_MULTI,
                             .values = row + row[ROW_VALUES_AT],
                             .length = (size_t)(id.length - row[ROW_VALUES_AT]) };
    return true;
}
