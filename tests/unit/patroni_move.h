/* patroni_move.h - what the tests of the move from Patroni share. Their JSON has single quotes in place of double ones.
 */
#ifndef RAFTMGR_TESTS_PATRONI_MOVE_H
#define RAFTMGR_TESTS_PATRONI_MOVE_H

#include "unit.h"

#include "cli/patroni/move.h"

static inline json_t *parse(const char *members)
{
    struct path text = text_of("{%s}", members);

    for (char *at = text.text; (at = strchr(at, '\''));)
        *at = '"';
    json_t *value = json_loads(text.text, 0, NULL);
    CU_ASSERT_PTR_NOT_NULL(value);
    return value;
}

static inline void expect(const char *changes, const char *found, const char *wanted)
{
    if (strcmp(found, wanted) != 0)
        fprintf(stderr, "%s: '%s' instead of '%s'\n", changes, found, wanted);
    CU_ASSERT_STRING_EQUAL(found, wanted);
}

#endif
