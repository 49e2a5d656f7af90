/* hindrance.c - see hindrance.h. */
#include "core/problems/hindrance.h"

static const struct hindrance_row rows[HINDRANCE_COUNT] = {
#define HINDRANCE(kind, name, harm, remedy, problem, verdict, despite)                                                 \
    { name, harm, remedy, problem, verdict, despite },
#include "core/problems/hindrance.def"
#undef HINDRANCE
};

const struct hindrance_row *hindrance_first(uint32_t set)
{
    for (uint32_t i = 0; i < HINDRANCE_COUNT; i++)
        if (set >> i & 1)
            return &rows[i];
    return NULL;
}

const char *hindrance_verdict(const char *name, bool writes)
{
    for (uint32_t i = 0; i < HINDRANCE_COUNT; i++)
        if (strcmp(rows[i].name, name) == 0)
            return writes ? rows[i].despite : rows[i].verdict;
    return "";
}

uint32_t hindrances_with_harm(enum harm harm)
{
    uint32_t set = 0;

    for (uint32_t i = 0; i < HINDRANCE_COUNT; i++)
        set |= (uint32_t)(rows[i].harm == harm) << i;
    return set;
}

uint32_t hindrances_with_remedy(enum remedy remedy)
{
    uint32_t set = 0;

    for (uint32_t i = 0; i < HINDRANCE_COUNT; i++)
        set |= (uint32_t)(rows[i].remedy == remedy) << i;
    return set;
}

uint32_t hindrances_weigh(uint32_t set)
{
    uint32_t weight = 0;

    for (uint32_t i = 0; i < HINDRANCE_COUNT; i++)
        weight = weight << 1 | (set >> i & 1 && rows[i].remedy != REMEDY_NONE);
    return weight;
}

bool hindrances_would_end(const struct service_report *primary, const struct service_report *standby)
{
    uint32_t of_hosts = ~hindrances_with_remedy(REMEDY_NONE);
    uint32_t grave = hindrances_with_harm(HARM_ALL);

    if (standby->unsure || (standby->hindered & grave))
        return false;
    if (primary->asks & grave)
        return true;
    return (primary->asks & ~standby->hindered) && !(standby->hindered & of_hosts & ~primary->hindered);
}
