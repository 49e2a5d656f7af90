/* data_loss.c - see data_loss.h. */
#include "core/data/data_loss.h"

uint32_t data_loss_make_code(uint64_t first, uint64_t second)
{
    return (uint32_t)(((first << 32 ^ second) * UINT64_C(0x9E3779B97F4A7C15) >> 32) % (LOSS_ANY - 1)) + 1;
}

void data_loss_add(struct data_loss *sum, const struct data_loss *found)
{
    const uint64_t codes = (uint64_t)sum->code + found->code;

    if (found->state == LOSS_NONE)
        return;
    if (sum->state == LOSS_NONE || (sum->state == LOSS_UNKNOWN && found->state == LOSS_FOUND))
        *sum = *found;
    sum->code = (uint32_t)((codes - 1) % (LOSS_ANY - 1)) + 1;
}

struct label data_loss_code_text(uint32_t code)
{
    return label_of("%08" PRIx32, code);
}

bool data_loss_permits(const struct data_loss *found, uint32_t accepted)
{
    if (found->state == LOSS_NONE || accepted == LOSS_ANY)
        return true;
    return found->state != LOSS_UNEXAMINED && accepted != 0 && accepted == found->code;
}

/* VACUUM cuts off only empty pages, so the WAL must also show that the rows were removed. */
static bool data_loss_explains_absence(const struct page_evidence *page)
{
    if (page->kept == KEPT_ZEROES && page->unwritten)
        return true;
    if (page->truncated)
        return page->holds != HOLDS_ROWS || !page->whole_wal || page->changed;
    return page->holds == HOLDS_UNSURE && (page->kept == KEPT_ZEROES || page->whole_wal);
}

/* The keeper has what the page holds, or the WAL has a reason why it does not. */
static bool data_loss_explains(const struct page_evidence *page)
{
    switch (page->kept) {
    case KEPT_SOUND:
        return true;
    case KEPT_CUT_OFF:
    case KEPT_ZEROES:
        return data_loss_explains_absence(page);
    case KEPT_INVALID:
    case KEPT_WITHOUT_ROWS:
        return page->unwritten;
    case KEPT_ROWS_REMOVED:
        return page->whole_wal || !page->doubted;
    case KEPT_NO_FILE:
    case KEPT_ROWS_DIFFERENT:
        break;
    }
    return false;
}

/* Without the WAL, only the statistics show that VACUUM may have cut the page off. Inserts may have followed. */
static bool data_loss_may_be_vacuum(const struct page_evidence *page)
{
    if (page->whole_wal || page->doubted)
        return false;
    if (page->kept == KEPT_CUT_OFF)
        return !page->counted && (page->vacuumed || page->holds == HOLDS_UNSURE);
    return page->kept == KEPT_ZEROES && page->vacuumed && page->near_end;
}

enum page_verdict data_loss_judge_page(const struct page_evidence *page)
{
    /* The keeper's file was short or zeroed, and inserts have filled the place again. */
    const bool overwritten = page->holds == HOLDS_ROWS && page->whole_wal && page->begun_anew;

    if (page->holds == HOLDS_NOTHING || (!overwritten && data_loss_explains(page)))
        return PAGE_SURVIVES;
    if (page->entry == ENTRY_UNASKED)
        return PAGE_NEEDS_CATALOG;
    if (page->entry != ENTRY_PRESENT)
        return page->entry == ENTRY_DROPPED ? PAGE_SURVIVES : PAGE_IS_LOST;
    return data_loss_may_be_vacuum(page) || (page->kept == KEPT_ROWS_DIFFERENT && page->in_place) ? PAGE_SURVIVES
                                                                                                  : PAGE_IS_LOST;
}
