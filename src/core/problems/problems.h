/*
 * problems.h - what a person should repair about a member, although its PostgreSQL may still run.
 *
 * A member reports a list of them. Each has a row in problems.def, by whose name programs recognize it.
 */
#ifndef RAFTMGR_CORE_PROBLEMS_PROBLEMS_H
#define RAFTMGR_CORE_PROBLEMS_PROBLEMS_H

#include "base/advice.h"
#include "core/problems/problem_table.h"
#include "core/types.h"

#define PROBLEMS_MAX 64

struct problem {
    enum problem_kind kind;
    int32_t node_id; /* UPSTREAM, HBA, UNLIKE, NOTE: the other node, if there is one */
    char text[TEXT_SIZE];
    /* The command is not stored twice, because reports are copied often. */
    uint32_t command_at; /* where the next step begins in the text, which it ends; 0: there is none */
    bool runs_here;      /* the command must run on the host of the member that reports it */
    enum problem_name name;
    /* problem_digest() of the options of `rmctl archive repair` that it advises, or the code of a loss; 0: none */
    uint32_t repair;
};

struct problems {
    uint32_t count;
    uint32_t unlisted; /* further ones, for which there was no room */
    struct problem list[PROBLEMS_MAX];
};

/*
 * Appends a problem. A full list only counts it, unless one of the searches below would find it. Then it replaces the
 * last problem that none would find, so no decision depends on room in the list, and a caller must keep no index.
 */
void problems_add(struct problems *problems, enum problem_name name, const char *format, ...) PRINTF_LIKE(3, 4);
/* The same, with the next step on this member's host or on any. The format ends with the word "run". */
void problems_advise(struct problems *problems, enum problem_name name, struct advice advice, const char *format, ...)
    PRINTF_LIKE(4, 5);
/* Appends a problem whose meaning for a failover depends on more than its row. */
void problems_add_as(struct problems *problems, enum problem_name name, enum problem_kind kind, const char *text);
/* Appends a problem that concerns this other node. */
void problems_add_of(struct problems *problems, enum problem_name name, int32_t node_id, const char *format, ...)
    PRINTF_LIKE(4, 5);
/* Appends all problems of `found`, which concern this other node. */
void problems_add_about(struct problems *problems, const struct problems *found, int32_t node_id);
/* A later release may report a problem whose name this one lacks. Gives each of these a name by its kind. */
void problems_name_unknown(struct problems *problems);
/* A number other than 0 that stands for these options of a command. They end at a double quote, if there is one. */
uint32_t problem_digest(const char *options);
/* The next step of a problem that this node reports. Its command is empty if there is none. */
struct advice problem_advice(const struct problem *problem, const char *node_name);

/* The first problem that would keep this standby from becoming primary, or delay it for long; NULL: there is none. */
const struct problem *problems_obstacle(const struct problems *problems);
/* The first problem with this name; NULL: there is none. */
const struct problem *problems_named(const struct problems *problems, enum problem_name name);
/* Whether a problem with this name concerns that node. */
bool problems_name_node(const struct problems *problems, enum problem_name name, int32_t node_id);
/* The first problem of this kind; NULL: there is none. */
const struct problem *problems_find(const struct problems *problems, enum problem_kind kind);
/* The problem that would keep this member from streaming from that node; NULL: none is known. */
const struct problem *problems_upstream(const struct problems *problems, int32_t node_id);

#endif
