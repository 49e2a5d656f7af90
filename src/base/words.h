/*
 * words.h - splits a command into words as a shell does, and expands nothing.
 *
 * Blanks separate words. Quotes and backslashes keep blanks in a word. So a command of the configuration runs without a
 * shell, and what is put into its words later stays one argument.
 */
#ifndef RAFTMGR_WORDS_H
#define RAFTMGR_WORDS_H

#include "base/err.h"

#define WORDS_MAX 128
#define WORDS_BYTES_MAX 12288

struct words {
    char text[WORDS_BYTES_MAX];
    const char *items[WORDS_MAX + 1]; /* NULL-terminated; they point into text */
    size_t count;
    size_t used;
};

/* Adds a word as it is. ERR_CONFIG: no room. */
int words_add(struct words *words, const char *word, struct err *err);

/* Adds the words of a command. ERR_CONFIG: a quote that is not closed, or no room. */
int words_split(struct words *words, const char *command, struct err *err);

#endif
