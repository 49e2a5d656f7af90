/* utf8.h - the characters of a text in UTF-8, whatever the locale is. Pure. */
#ifndef RAFTMGR_UTF8_H
#define RAFTMGR_UTF8_H

#include "base/base.h"

#define UTF8_INVALID 0x110000u /* a byte that begins no character */
#define UTF8_NAME_SIZE 48

/* The character at *at, which is before end. Moves *at behind it; behind one byte for UTF8_INVALID. */
uint32_t utf8_next(const char **at, const char *end);

/* A terminal would obey it, or it turns the direction of the text around. */
bool utf8_is_control(uint32_t code);
/*
 * Replaces each control character by '?', except those in `kept`. Other tabs and line feeds become blanks. Any database
 * user can choose names, which must neither give a terminal orders nor begin a line that looks like raftmgr's own.
 */
void utf8_make_printable(char *text, const char *kept);
/* It looks like a blank or like nothing, and is not ASCII: a no-break space, for example. */
bool utf8_is_hidden_blank(uint32_t code);
/* 1 for each kind of single quote, 2 for each kind of double quote, typographic ones included. Otherwise 0. */
int utf8_quote_kind(uint32_t code);

/* The character in words, for a message: "no-break space (U+00A0)". Returns text. */
const char *utf8_name(uint32_t code, char text[UTF8_NAME_SIZE]);

#endif
