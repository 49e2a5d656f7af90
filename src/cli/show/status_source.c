/* status_source.c - the lines of status about the source of a standby cluster. */
#include "cli/show/status_parts.h"

#include "base/text_list.h"
#include "core/words/source_words.h"
#include "core/words/units.h"

struct label status_source_lag(const struct status_source *source)
{
    return source_words_lag(source->has_lag_bytes ? source->lag_bytes : -1, source->has_lag_ms ? source->lag_ms : -1);
}

void status_print_source(const struct status *status, const struct page *page)
{
    const struct status_source *source = &status->source;
    const int64_t contact_ms = source->has_contact_ms ? source->contact_ms : -1;
    char names[MEMBERS_MAX * NODE_TEXT_SIZE] = "";

    if (!source->given)
        return;
    page_put(page, PAGE_PLAIN, "Source: ", "%s",
             source_words_contact(source->is_archive, source->host, source->timeline, contact_ms).text);
    if (source->has_lag_age_ms)
        page_put(page, PAGE_PLAIN, "Lag behind the source: ", "%s (measured %s ago)", status_source_lag(source).text,
                 duration_text(source->lag_age_ms).text);
    else
        page_put(page, PAGE_WARNING, "Lag behind the source: ", "unknown");
    if (source->shutdown_checkpoint[0])
        page_put(page, PAGE_PLAIN, "Shutdown checkpoint of this cluster's demotion: ", "%s",
                 source->shutdown_checkpoint);
    EACH (member, status->members)
        if (member->source.promotable)
            text_list_add(names, sizeof names, "%s", member->node_name);
    page_put(page, PAGE_PLAIN, "Nodes that can be promoted: ", "%s", names[0] ? names : "none");
}
