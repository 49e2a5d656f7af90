/* why.c - the reasons of why.def as names and sentences. */
#include "core/words/why.h"

#include "base/base.h"

static const struct {
    const char *name;
    const char *text;
    const char *meaning;
} rows[WHY_COUNT] = {
#define WHY(name, wait, text, meaning) [WHY_##name] = { #name, text, meaning },
#include "core/words/why.def"
};

const char *why_name(enum why why)
{
    assert(why < WHY_COUNT);
    return rows[why].name;
}

const char *why_text(enum why why)
{
    assert(why < WHY_COUNT);
    return rows[why].text;
}

const char *why_meaning(enum why why)
{
    assert(why < WHY_COUNT);
    return rows[why].meaning;
}
