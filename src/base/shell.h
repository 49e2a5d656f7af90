/*
 * shell.h - the one way to put a name into a command for the shell: for ssh, for PostgreSQL, and for people.
 *
 * A message passes its next step as a struct advice (base/advice.h). Commands that it only mentions stand in double
 * quotes, or in single quotes if they need more words. `make advice` pastes each complete one into a shell.
 */
#ifndef RAFTMGR_BASE_SHELL_H
#define RAFTMGR_BASE_SHELL_H

#include "base/base.h"

/* What needs no quotes. Not '%', which PostgreSQL and Barman replace by a path. */
#define SHELL_PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_@+=:,./-"

struct shell_word {
    char text[2560];
};

/* Appends `word` to a text, in single quotes where it needs them. False: it does not fit, and `to` is no command. */
bool shell_append(char *to, size_t size, const char *word);

/* The same as a value, which lives until the end of the statement: printf("%s", shell_word(name).text). The quote of
 * a word that is too long stays open, so no shell runs it. */
struct shell_word shell_word(const char *word);

#endif
