/*
 * notes.h - a short list of texts for people, as a value: what is wrong with a member, what an operation waits for.
 */
#ifndef RAFTMGR_VIEW_NOTES_H
#define RAFTMGR_VIEW_NOTES_H

#include "core/problems.h"

#define NOTE_SIZE 512
#define NOTES_SIZE                                                                                                     \
    (PROBLEMS_MAX * TEXT_SIZE + 16 * NOTE_SIZE) /* all that a member reports, and all that is said of it */

struct notes {
    uint32_t count;
    uint32_t used;
    char bytes[NOTES_SIZE]; /* one text after the other, each with its terminator */
};

/* Appends a text. A long one is cut. A list that is full stays as it is. */
void notes_add(struct notes *notes, const char *format, ...) PRINTF_LIKE(2, 3);

/* Copies a member's text into ret (size NOTE_SIZE), with its name for NODE in the commands that it names. */
const char *notes_name_node(const char *text, const char *name, char *ret);

/* The text after `last`, or the first one if `last` is NULL. NULL: there is none. */
const char *notes_next(const struct notes *notes, const char *last);

#endif
