/* overview_mentions.h - finds the next step that a reported sentence only mentions (core/problems/mentions.h). */
#ifndef RAFTMGR_VIEW_OVERVIEW_MENTIONS_H
#define RAFTMGR_VIEW_OVERVIEW_MENTIONS_H

#include "core/log/cluster.h"
#include "view/notes.h"

struct next_step {
    char sentence[NOTE_SIZE]; /* ends with the word "run" */
    struct advice advice;
};

/*
 * Returns whether a text from notes_next() ends with one of the mentions of its problem. The command is built from the
 * problem's name and a member's name. It is never taken from the text, which may quote files and other programs.
 */
bool mentions_find_step(const struct cluster *cluster, const char *text, struct next_step *ret_step);

#endif
