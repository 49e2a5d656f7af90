/* status_waits.c - prints what the cluster waits for, how long at most, and the command that ends the wait. */
#include "cli/show/status_parts.h"

#include "core/words/units.h"

static void status_print_limit(const struct status_wait *wait, const struct page *page)
{
    if (wait->has_left_ms)
        page_put(page, PAGE_PLAIN, "  Limit: ", "%s left (%s). Then %s",
                 duration_text((wait->left_ms + 999) / 1000 * 1000).text, wait->limit, wait->then);
    else if (wait->has_limit)
        page_put(page, PAGE_PLAIN, "  Limit: ", "%s. Then %s", wait->limit, wait->then);
    else
        page_put(page, PAGE_PLAIN, "  An operator is needed: ", "%s", wait->then);
}

static void status_print_command(const struct status_wait *wait, const struct page *page)
{
    const struct advice advice = advice_on(wait->run_on, "%s", wait->command);
    char text[2 * sizeof advice.command];

    advice_print(text, sizeof text, &advice, "To end the wait%s, run", wait->needs_operator ? "" : " sooner");
    page_advise(page, "  ", text, &advice);
}

void status_waits(const struct status *status, const struct page *page)
{
    EACH (wait, status->waits) {
        /* A failover or switchover has just been printed with what it waits for. */
        if (!status->operation.given)
            page_put(page, PAGE_WARNING, "Waiting: ", "%s: %s", status_node_name(status, wait->node_id).text,
                     wait->text);
        status_print_limit(wait, page);
        if (wait->has_command)
            status_print_command(wait, page);
    }
}
