/* problems.c - see problems.h. */
#include "core/problems/problems.h"

#include "base/text.h"
#include "base/utf8.h"

#define REPAIR_COMMAND "archive repair DIRECTORY "

/* Code looks for these problems by name, so each always has a place. `make advice` checks that none is missing here. */
static const enum problem_name sought_names[] = {
    PROBLEM_CHECKSUM_FAILURES,
    PROBLEM_CLONE_SOURCE_DAMAGED,
    PROBLEM_CONFIG_ERROR,
    PROBLEM_CONFIG_ERROR_BYPASSED,
    PROBLEM_HBA_NOT_APPLIED,
    PROBLEM_HTTP_CERTIFICATE,
    PROBLEM_HTTP_FAILS,
    PROBLEM_HTTP_UNPROTECTED,
    PROBLEM_LINE_FULL,
    PROBLEM_MODULE_OUTDATED,
    PROBLEM_OLD_DATA_INSIDE,
    PROBLEM_RECEIVER_FAILS,
    PROBLEM_REPLAY_AWAITS_QUERY,
    PROBLEM_REPLAY_HELD_COMMITS,
    PROBLEM_SLOT_ON_STANDBY,
    PROBLEM_SOURCE_IS_STANDBY,
    PROBLEM_STANDBY_NOT_REWOUND,
    PROBLEM_STANDBY_STALE,
    PROBLEM_STANDBY_WAL_GONE,
    PROBLEM_START_FAILED,
    PROBLEM_UNLOGGED_TABLES,
    PROBLEM_VOLUME_MISSING,
    PROBLEM_WAL_LEVEL_DIFFERS,
    PROBLEM_LOCALE_MISSING,
    PROBLEM_DATABASE_FILES_MISSING,
    PROBLEM_STANDBY_PROCESS_STOPPED,
    PROBLEM_RECONNECT_WOULD_FAIL,
    PROBLEM_COPY_WOULD_FAIL,
    PROBLEM_DATA_SUSPECT,
    PROBLEM_LIBRARY_MISSING,
    PROBLEM_CLEANUP_WOULD_FAIL,
    PROBLEM_SOLE_COPY,
    PROBLEM_OLD_SOLE_COPY,
    PROBLEM_COLLATION_DIFFERS,
    PROBLEM_RESTART_AWAITS_BACKUP,
    PROBLEM_RUNNING_WORK,
};
/*
 * No code looks for OTHER or NOTE, and UPSTREAM has a place for each other member instead. The only problem of SETTINGS
 * is listed above. ARCHIVE and UNARCHIVED share a place, because only a primary has one and only a standby the other.
 * So do REPLAY_HELD_COMMITS and REPLAY_AWAITS_QUERY.
 */
_Static_assert((PROBLEM_KINDS - 5) + (MEMBERS_MAX - 1) + (ARRAY_LEN(sought_names) - 1) <= PROBLEMS_MAX,
               "all problems that code looks for must fit into a report");

/* PROBLEM_KIND_LOGIN is none: a failover needs no login. */
static bool problem_is_obstacle(enum problem_kind kind)
{
    return kind == PROBLEM_KIND_SETTINGS || kind == PROBLEM_KIND_REPLAY_PAUSED || kind == PROBLEM_KIND_PARAMETERS ||
           kind == PROBLEM_KIND_FILES || kind == PROBLEM_KIND_UNHEARD;
}

static bool problem_is_sought(enum problem_name name)
{
    for (size_t i = 0; i < ARRAY_LEN(sought_names); i++)
        if (sought_names[i] == name)
            return true;
    return false;
}

/* Returns whether a search would find this problem, given the `count` problems that precede it. */
static bool problems_need(const struct problems *problems, uint32_t count, enum problem_name name,
                          enum problem_kind kind, int32_t node_id)
{
    bool first_of_kind = kind != PROBLEM_KIND_OTHER && kind != PROBLEM_KIND_NOTE;
    bool first_of_name = problem_is_sought(name);

    for (const struct problem *earlier = problems->list; earlier < problems->list + count; earlier++) {
        if (earlier->kind == kind && (kind != PROBLEM_KIND_UPSTREAM || earlier->node_id == node_id))
            first_of_kind = false;
        if (earlier->name == name)
            first_of_name = false;
    }
    return first_of_kind || first_of_name;
}

/* Removes the last problem that no search would find. */
static void problems_make_room(struct problems *problems)
{
    uint32_t chosen = problems->count;

    for (uint32_t i = 0; i < problems->count; i++) {
        const struct problem *problem = &problems->list[i];
        if (!problems_need(problems, i, problem->name, problem->kind, problem->node_id))
            chosen = i;
    }
    if (chosen == problems->count)
        return;
    problems->count--;
    memmove(&problems->list[chosen], &problems->list[chosen + 1],
            (problems->count - chosen) * sizeof problems->list[0]);
}

/* Returns NULL if the problem is only counted. */
static struct problem *problems_append(struct problems *problems, enum problem_name name, enum problem_kind kind,
                                       int32_t node_id)
{
    if (problems->count == PROBLEMS_MAX) {
        problems->unlisted++;
        if (problems_need(problems, problems->count, name, kind, node_id))
            problems_make_room(problems);
    }
    if (problems->count == PROBLEMS_MAX)
        return NULL;
    struct problem *problem = &problems->list[problems->count++];
    problem->name = name;
    problem->repair = 0;
    problem->kind = kind;
    problem->node_id = node_id;
    problem->command_at = 0;
    problem->runs_here = false;
    return problem;
}

/*
 * Makes the text printable, and lets `rmctl archive repair` accept the options that it advises. These are read from the
 * text, because some sentences come from the worker or from a keeper, which pass on nothing else.
 */
static void problem_finish(struct problem *problem)
{
    utf8_make_printable(problem->text, "");
    const char *command = strstr(problem->text, REPAIR_COMMAND);
    if (command)
        problem->repair = problem_digest(command + strlen(REPAIR_COMMAND));
}

void problems_add(struct problems *problems, enum problem_name name, const char *format, ...)
{
    struct problem *problem = problems_append(problems, name, problem_row(name)->kind, 0);

    if (!problem)
        return;
    TEXT_PRINT_ARGUMENTS(problem->text, sizeof problem->text, format);
    problem_finish(problem);
}

void problems_advise(struct problems *problems, enum problem_name name, struct advice advice, const char *format, ...)
{
    struct problem *problem = problems_append(problems, name, problem_row(name)->kind, 0);

    assert(!advice.host[0] || strcmp(advice.host, ADVICE_HERE) == 0);
    if (!problem)
        return;
    ADVICE_PRINT_ARGUMENTS(problem->text, sizeof problem->text, &advice, format);
    problem_finish(problem);
    if (advice_sentence_length(&advice, problem->text) == 0)
        return;
    problem->command_at = (uint32_t)(strlen(problem->text) - strlen(advice.command));
    problem->runs_here = advice.host[0] != '\0';
}

void problems_add_as(struct problems *problems, enum problem_name name, enum problem_kind kind, const char *text)
{
    struct problem *problem = problems_append(problems, name, kind, 0);

    if (!problem)
        return;
    (void)text_print(problem->text, sizeof problem->text, "%s", text);
    problem_finish(problem);
}

void problems_add_of(struct problems *problems, enum problem_name name, int32_t node_id, const char *format, ...)
{
    struct problem *problem = problems_append(problems, name, problem_row(name)->kind, node_id);

    if (!problem)
        return;
    TEXT_PRINT_ARGUMENTS(problem->text, sizeof problem->text, format);
    problem_finish(problem);
}

void problems_add_about(struct problems *problems, const struct problems *found, int32_t node_id)
{
    problems->unlisted += found->unlisted;
    for (uint32_t i = 0; i < found->count; i++) {
        struct problem *problem = problems_append(problems, found->list[i].name, found->list[i].kind, node_id);
        if (!problem)
            continue;
        *problem = found->list[i];
        problem->node_id = node_id;
    }
}

void problems_name_unknown(struct problems *problems)
{
    static const enum problem_name of_kinds[PROBLEM_KINDS] = {
        [PROBLEM_KIND_LOGIN] = PROBLEM_OWN_LOGIN_FAILS,
        [PROBLEM_KIND_SETTINGS] = PROBLEM_CONFIG_ERROR,
        [PROBLEM_KIND_REPLAY_PAUSED] = PROBLEM_REPLAY_PAUSED,
        [PROBLEM_KIND_PARAMETERS] = PROBLEM_REPLAY_NEEDS_PARAMETER,
        [PROBLEM_KIND_NO_REWIND] = PROBLEM_HINTS_NOT_ACTIVE,
        [PROBLEM_KIND_RESTART] = PROBLEM_RESTART_PENDING,
        [PROBLEM_KIND_UPSTREAM] = PROBLEM_COULD_NOT_FOLLOW,
        [PROBLEM_KIND_POOLER] = PROBLEM_POOLER_FAILS,
        [PROBLEM_KIND_ARCHIVE] = PROBLEM_ARCHIVE_COMMAND_HANGS,
        [PROBLEM_KIND_ROOM] = PROBLEM_TOO_FEW_SENDERS,
        [PROBLEM_KIND_UNARCHIVED] = PROBLEM_UNARCHIVED_WAL_MISSING,
        [PROBLEM_KIND_NOTE] = PROBLEM_OTHER_NOTE,
    };

    for (struct problem *problem = problems->list; problem < problems->list + problems->count; problem++)
        if (problem->name == PROBLEM_NONE)
            problem->name = of_kinds[problem->kind] != PROBLEM_NONE ? of_kinds[problem->kind] : PROBLEM_OTHER;
}

uint32_t problem_digest(const char *options)
{
    uint32_t digest = UINT32_C(2166136261); /* FNV-1a */

    for (const char *at = options; *at && *at != '"'; at++)
        digest = (digest ^ (uint8_t)*at) * UINT32_C(16777619);
    return digest != 0 ? digest : 1;
}

struct advice problem_advice(const struct problem *problem, const char *node_name)
{
    bool given = problem->command_at != 0 && problem->command_at < strlen(problem->text);

    return advice_on(problem->runs_here ? node_name : "", "%s", given ? problem->text + problem->command_at : "");
}

const struct problem *problems_obstacle(const struct problems *problems)
{
    for (uint32_t i = 0; i < problems->count; i++)
        if (problem_is_obstacle(problems->list[i].kind))
            return &problems->list[i];
    return NULL;
}

const struct problem *problems_named(const struct problems *problems, enum problem_name name)
{
    for (uint32_t i = 0; i < problems->count; i++)
        if (problems->list[i].name == name)
            return &problems->list[i];
    return NULL;
}

bool problems_name_node(const struct problems *problems, enum problem_name name, int32_t node_id)
{
    for (const struct problem *problem = problems->list; problem < problems->list + problems->count; problem++)
        if (problem->name == name && problem->node_id == node_id)
            return true;
    return false;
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
        if (problems->list[i].kind == PROBLEM_KIND_UPSTREAM && problems->list[i].node_id == node_id)
            return &problems->list[i];
    return NULL;
}
