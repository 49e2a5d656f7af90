/* problem_table.c - see problem_table.h. */
#include "core/problems/problem_table.h"

#define PROBLEM(id, name, severity, course, kind, offer, cause, remedy)                                                \
    _Static_assert(sizeof(name) <= PROBLEM_NAME_SIZE, name " is too long for a report");                               \
    _Static_assert((SEVERITY_##severity == SEVERITY_NOTE) == (PROBLEM_KIND_##kind == PROBLEM_KIND_NOTE),               \
                   name ": a member that lacks the name knows a note by its kind");
#include "core/problems/problems.def"

static const struct problem_row rows[PROBLEM_NAMES] = {
    { .name = "" },
#define PROBLEM(id, name, severity, course, kind, offer, cause, remedy)                                                \
    { name, SEVERITY_##severity, COURSE_##course, PROBLEM_KIND_##kind, OFFER_##offer },
#include "core/problems/problems.def"
};

const struct problem_row *problem_row(enum problem_name name)
{
    assert(name < PROBLEM_NAMES);
    return &rows[name];
}

enum problem_name problem_find_name(const char *name)
{
    for (enum problem_name i = PROBLEM_NONE; i < PROBLEM_NAMES; i++)
        if (rows[i].name[0] == name[0] && strcmp(rows[i].name, name) == 0)
            return i;
    return PROBLEM_NONE;
}

const char *problem_severity_name(enum problem_severity severity)
{
    static const char *const names[] = { "note", "warning", "critical" };

    return names[severity];
}
