/*
 * notes.h - a short list of texts for people, as a value: what is wrong with a member, what an operation waits for.
 */
#ifndef RAFTMGR_VIEW_NOTES_H
#define RAFTMGR_VIEW_NOTES_H

#include "core/problems/problems.h"

#define NOTE_SIZE 512
#define NOTES_SIZE                                                                                                     \
    (PROBLEMS_MAX * TEXT_SIZE + 24 * NOTE_SIZE) /* all that a member reports, and all that is said of it */

struct note_head {
    enum problem_name name;
    int32_t node_id;
};

struct notes {
    uint32_t count;
    uint32_t used;
    int32_t about;          /* the node that the next notes are about; 0: the cluster */
    char bytes[NOTES_SIZE]; /* of each note its head, then text, host and command, each with its terminator */
};

/* Appends a text. A long one is cut. A list that is full stays as it is. */
void notes_add(struct notes *notes, enum problem_name name, const char *format, ...) PRINTF_LIKE(3, 4);
/* Appends a text that is no problem, such as a step of a failover. */
#define notes_explain(notes, ...) notes_add(notes, PROBLEM_NONE, __VA_ARGS__)

/* The same, with the next step. The format ends with the word "run". */
void notes_advise(struct notes *notes, enum problem_name name, struct advice advice, const char *format, ...)
    PRINTF_LIKE(4, 5);

/* Appends a problem that a node reports, with its next step if it has one. The note begins with `first`. */
void notes_add_problem(struct notes *notes, const char *first, const struct problem *problem, const char *node_name);

/* The name and the node of a text that notes_next() has returned. */
struct note_head notes_head(const char *text);

/* The next step of a text that notes_next() has returned. Its command is empty if there is none. */
struct advice notes_advice(const char *text);

/* Copies a member's text into ret (size NOTE_SIZE), with its name for NODE in the commands that it names. */
const char *notes_name_node(const char *text, const char *name, char *ret);

/* The text after `last`, or the first one if `last` is NULL. NULL: there is none. */
const char *notes_next(const struct notes *notes, const char *last);

#endif
