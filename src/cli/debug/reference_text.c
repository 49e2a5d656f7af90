/* reference_text.c - tables of reasons and events for the documents. See reference_text.h. */
#include "cli/debug/reference_text.h"

#include "core/event.h"
#include "core/why.h"

/* "node token" as "`node` `token`". */
static void reference_keys(const char *keys, FILE *out)
{
    while (*keys) {
        size_t length = strcspn(keys, " ");
        fprintf(out, " `%.*s`", (int)length, keys);
        keys += length + strspn(keys + length, " ");
    }
}

void reference_events(FILE *out)
{
    static const char *const levels[] = {
        [LOG_ERROR] = "error",
        [LOG_WARN] = "warn",
        [LOG_INFO] = "info",
        [LOG_DEBUG] = "debug",
    };

    fputs("| name | level | meaning | keys |\n|---|---|---|---|\n", out);
    for (enum event event = 0; event < EVENT_COUNT; event++) {
        fprintf(out, "| `%s` | %s | %s |", event_name(event), levels[event_level(event)], event_meaning(event));
        reference_keys(event_keys(event), out);
        fputs(" |\n", out);
    }
}

static void reference_reason(enum why why, FILE *out)
{
    fprintf(out, "| `%s` | %s | %s |\n", why_name(why), why_text(why), why_meaning(why));
}

void reference_reasons(FILE *out)
{
#define WHY_PART(heading)                                                                                              \
    fputs("\n## " heading "\n| reason | text | what it means for an operator |\n|---|---|---|\n", out);
#define WHY(name, text, meaning) reference_reason(WHY_##name, out);
#include "core/why.def"
}
