/* event.c - names and levels of events. See event.h. */
#include "core/words/event.h"

static const struct {
    enum log_level level;
    const char *name;
    const char *keys;
    const char *meaning;
} rows[EVENT_COUNT] = {
#define EVENT(name, level, text, keys, meaning) [EVENT_##name] = { LOG_##level, text, keys, meaning },
#include "core/words/event.def"
#undef EVENT
};

const char *event_name(enum event event)
{
    assert(event < EVENT_COUNT);
    return rows[event].name;
}

enum log_level event_level(enum event event)
{
    assert(event < EVENT_COUNT);
    return rows[event].level;
}

const char *event_keys(enum event event)
{
    assert(event < EVENT_COUNT);
    return rows[event].keys;
}

const char *event_meaning(enum event event)
{
    assert(event < EVENT_COUNT);
    return rows[event].meaning;
}
