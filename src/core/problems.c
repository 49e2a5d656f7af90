/* problems.c - see problems.h. */
#include "core/problems.h"

#include "base/text.h"

void problems_add(struct problems *problems, enum problem_kind kind, const char *format, ...)
{
    va_list args;

    if (problems->count == PROBLEMS_MAX)
        return;
    struct problem *problem = &problems->list[problems->count++];
    problem->kind = kind;
    problem->node_id = 0;
    va_start(args, format);
    (void)text_vprint(problem->text, sizeof problem->text, format, args);
    va_end(args);
}

const struct problem *problems_obstacle(const struct problems *problems)
{
    for (uint32_t i = 0; i < problems->count; i++) {
        switch (problems->list[i].kind) {
        case PROBLEM_SETTINGS:
        case PROBLEM_REPLAY_PAUSED:
        case PROBLEM_PARAMETERS:
        case PROBLEM_FILES:
            return &problems->list[i];
        case PROBLEM_OTHER:
        case PROBLEM_LOGIN: /* a failover needs no login */
        case PROBLEM_NO_REWIND:
        case PROBLEM_RESTART:
        case PROBLEM_SETTINGS_KEPT:
        case PROBLEM_UPSTREAM:
        case PROBLEM_POOLER:
        case PROBLEM_ARCHIVE:
        case PROBLEM_ROOM:
            break;
        }
    }
    return NULL;
}

const struct problem *problems_find(const struct problems *problems, enum problem_kind kind)
{
    for (uint32_t i = 0; i < problems->count; i++)
        if (problems->list[i].kind == kind)
            return &problems->list[i];
    return NULL;
}

const struct problem *problems_upstream(const struct problems *problems, int32_t node_id)
{
    for (uint32_t i = 0; i < problems->count; i++)
        if (problems->list[i].kind == PROBLEM_UPSTREAM && problems->list[i].node_id == node_id)
            return &problems->list[i];
    return NULL;
}
