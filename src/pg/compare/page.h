/* page.h - a page of a relation, and the rows in it. No function trusts its bytes. */
#ifndef RAFTMGR_PG_COMPARE_PAGE_H
#define RAFTMGR_PG_COMPARE_PAGE_H

#include "base/base.h"

enum page_kind {
    PAGE_OF_ZEROES,
    PAGE_INVALID,
    PAGE_OF_TABLE,
    PAGE_OF_OTHER, /* an index or a sequence */
};

struct row {
    uint32_t xmin;
    uint32_t xmax;                       /* the transaction that has deleted it, or tried to; 0: none */
    bool xmin_committed, xmax_committed; /* these are only hints, so false means not known */
    bool xmax_is_multi;
    const uint8_t *values;
    size_t length;
};

/* `block` counts from the beginning of the relation. */
enum page_kind page_classify(const uint8_t *page, size_t bytes, uint32_t block, bool has_checksums);
uint16_t page_checksum(const uint8_t *page, size_t bytes, uint32_t block);
uint64_t page_lsn(const uint8_t *page);
/* These two are for a PAGE_OF_TABLE. False: this item, which counts from 0, has no row. */
uint32_t page_count_items(const uint8_t *page);
bool page_row(const uint8_t *page, uint32_t item, struct row *ret_row);

#endif
