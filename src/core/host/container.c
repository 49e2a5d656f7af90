/* container.c - see container.h. */
#include "core/host/container.h"

#include <stdlib.h>

#define MEMBER_SILENCE_MS 1000

static bool container_read_id(const char *text, const char *word, int64_t *ret_id)
{
    size_t length = strlen(word);
    char *end = NULL;

    if (strncmp(text, word, length) != 0)
        return false;
    *ret_id = strtoll(text + length, &end, 10);
    return end != text + length && *end == '\n';
}

struct greeting container_read_greeting(const char *text, int64_t closed_ms)
{
    int64_t id = 0;

    if (container_read_id(text, "new ", &id))
        return (struct greeting){ GREETING_NEW, id };
    if (container_read_id(text, "data ", &id))
        return (struct greeting){ GREETING_DATA, id };
    return (struct greeting){ !text[0] && closed_ms >= MEMBER_SILENCE_MS ? GREETING_MEMBER : GREETING_NONE, 0 };
}

static enum founding_doubt container_doubt_of(int64_t own_id, const struct greeting *others, size_t index)
{
    const struct greeting *other = &others[index];

    if (other->kind != GREETING_NEW)
        return other->kind == GREETING_MEMBER ? FOUNDING_MEMBER
               : other->kind == GREETING_DATA ? FOUNDING_DATA
                                              : FOUNDING_SILENT;
    for (size_t i = 0; i < index; i++)
        if (others[i].kind == GREETING_NEW && others[i].node_id == other->node_id)
            return FOUNDING_SAME_ID;
    return other->node_id == own_id ? FOUNDING_SAME_ID : FOUNDING_CLEAR;
}

/* Silence is named last, because only its message offers to found the cluster regardless. */
enum founding_doubt container_find_doubt(int64_t own_id, const struct greeting *others, size_t count, size_t *ret_index)
{
    enum founding_doubt found = FOUNDING_CLEAR;

    for (size_t i = 0; i < count; i++) {
        enum founding_doubt doubt = container_doubt_of(own_id, others, i);
        if (doubt == FOUNDING_CLEAR || (doubt == FOUNDING_SILENT && found == FOUNDING_SILENT))
            continue;
        found = doubt;
        *ret_index = i;
        if (doubt != FOUNDING_SILENT)
            break;
    }
    return found;
}

static bool container_has_error(const struct container_member *member)
{
    return member->config_error || member->config_error_bypassed;
}

int container_checks_before_stop(int64_t own_id, const struct container_member *members, size_t count, bool survivable)
{
    const struct container_member *own = NULL;
    int ahead = 0;

    for (size_t i = 0; i < count; i++)
        if (members[i].node_id == own_id)
            own = &members[i];
    if (own && (own->start_failed || (own->config_error && !own->serves)))
        return 0;
    if (!own || !container_has_error(own) || !survivable)
        return -1;
    for (const struct container_member *other = members; other < members + count; other++)
        if (container_has_error(other) && (other->primary == own->primary ? other->node_id < own_id : own->primary))
            ahead++;
    return 1 + ahead * CONTAINER_TURN_CHECKS;
}
