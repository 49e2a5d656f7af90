/* status_slots.c - the lines of status about slots that a failover would lose, or has harmed. See status_parts.h. */
#include "cli/show/status_parts.h"

#include "base/text.h"
#include "cli/control.h"
#include "core/problems/slot_tally.h"

#define SHOWN_SLOTS 3 /* of many slots, so many get sentences of their own */
#define NAMES_INDENT "    "

/* A list of names of any length, which is printed line by line. */
struct name_lines {
    const struct page *page;
    char line[PAGE_COLUMNS];
};

static void name_lines_flush(struct name_lines *lines)
{
    if (lines->line[0])
        page_put(lines->page, PAGE_PLAIN, NAMES_INDENT, "%s", lines->line);
    lines->line[0] = '\0';
}

static void name_lines_add(struct name_lines *lines, const char *name)
{
    if (strlen(NAMES_INDENT) + strlen(lines->line) + 1 + strlen(name) >= PAGE_COLUMNS)
        name_lines_flush(lines);
    text_add(lines->line, sizeof lines->line, " ", "%s", name);
}

static void status_print_endangered(const struct page *page, const char *name, bool logical, const char *missing_on)
{
    if (missing_on[0])
        page_put(page, PAGE_PLAIN, "", "A failover would lose the %s slot '%s': %s has no copy of it.",
                 logical ? "logical" : "physical", name, missing_on);
    else
        page_put(page, PAGE_PLAIN, "",
                 "A failover would lose the logical slot '%s': standbys copy only slots with failover = true, from "
                 "PostgreSQL 17 on.",
                 name);
}

static void status_list_endangered(const struct status_survivable *survivable, const struct page *page)
{
    const struct slot_tally begin = slot_tally_begin((uint32_t)survivable->lost_slots.count, SHOWN_SLOTS);
    struct slot_tally tally = begin;
    struct name_lines lines = { .page = page };

    EACH (slot, survivable->lost_slots)
        if (!slot->logical || slot_tally_names(&tally))
            status_print_endangered(page, slot->name, slot->logical, slot->missing_on);
    if (survivable->has_lost_slot && survivable->lost_slots.count == 0)
        status_print_endangered(page, survivable->lost_slot, true, "");
    if (tally.further == 0)
        return;
    page_put(page, PAGE_PLAIN, "", "A failover would lose %" PRIu32 " more logical slots:", tally.further);
    tally = begin;
    EACH (slot, survivable->lost_slots)
        if (slot->logical && !slot_tally_names(&tally))
            name_lines_add(&lines, slot->name);
    name_lines_flush(&lines);
}

static void status_list_conversions(const struct status *status, const struct page *page)
{
    struct slot_tally tally = slot_tally_begin((uint32_t)status->logical_slots.count, SHOWN_SLOTS);

    EACH (slot, status->logical_slots) {
        if (!slot->has_conversion || !slot_tally_names(&tally))
            continue;
        page_put(page, PAGE_PLAIN, "",
                 "To convert '%s', stop its consumer, and run this on the primary in a session with "
                 "replication=database:",
                 slot->name);
        page_put(page, PAGE_PLAIN, "    ", "%s", slot->conversion);
    }
    if (tally.further > 0)
        page_put(page, PAGE_PLAIN, "", "Convert the other %" PRIu32 " slots without failover in the same way.",
                 tally.further);
}

/* With many slots, the problems name only the first ones. */
static void status_list_harmed(const struct status *status, const struct page *page, const char *state,
                               const char *heading)
{
    struct name_lines lines = { .page = page };
    uint32_t count = 0;

    EACH (slot, status->logical_slots)
        count += strcmp(slot->state, state) == 0;
    if (count == 0 || status->logical_slots.count <= FEW_SLOTS)
        return;
    page_put(page, PAGE_PLAIN, "", "%s (%" PRIu32 "):", heading, count);
    EACH (slot, status->logical_slots)
        if (strcmp(slot->state, state) == 0)
            name_lines_add(&lines, slot->name);
    name_lines_flush(&lines);
}

void status_print_slots(const struct status *status, const struct page *page)
{
    status_list_harmed(status, page, "lost", "Logical slots that the primary lacks");
    status_list_harmed(status, page, "ahead", "Logical slots whose consumers may miss commits");
    status_list_endangered(&status->survivable, page);
    status_list_conversions(status, page);
}
