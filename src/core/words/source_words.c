/* source_words.c - see source_words.h. */
#include "core/words/source_words.h"

#include "core/words/units.h"

struct label source_words_contact(bool archive, const char *host, int64_t timeline, int64_t contact_ms)
{
    struct label words = label_of("%.72s", archive ? "a WAL archive" : host);

    if (timeline > 0)
        text_add(words.text, sizeof words.text, ", ", "timeline %" PRId64, timeline);
    if (contact_ms >= 0)
        text_add(words.text, sizeof words.text, "; ", "last answer %s ago", duration_text(contact_ms).text);
    else
        text_add(words.text, sizeof words.text, "; ", "no answer is known");
    return words;
}

struct label source_words_lag(int64_t bytes, int64_t ms)
{
    if (bytes < 0)
        return ms < 0 ? label_of("unknown") : label_of("at most %s", duration_text(ms).text);
    if (ms < 0)
        return label_of("%s, time unknown", bytes_text(bytes).text);
    return label_of("%s, %s", bytes_text(bytes).text, duration_text(ms).text);
}
