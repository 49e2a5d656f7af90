/*
 * text_list.h - lists for people, in storage of a fixed size. A list is complete, or ends with " and 7 more".
 *
 * The text is all the state, so a list can be copied and stored like any other text. It begins as "".
 */
#ifndef RAFTMGR_BASE_TEXT_LIST_H
#define RAFTMGR_BASE_TEXT_LIST_H

#include "base/base.h"

/* Storage needs this much besides its entries and what is between them. */
#define TEXT_LIST_END_SIZE (sizeof " and 9999999 more")

/*
 * Adds an entry behind a comma, or counts it. Control characters are replaced. Only a first entry that is too long for
 * the storage is cut, and then ends in "...".
 */
void text_list_add(char *list, size_t size, const char *format, ...) PRINTF_LIKE(3, 4);
/* The same with something else than ", " before the entry. */
void text_list_join(char *list, size_t size, const char *between, const char *format, ...) PRINTF_LIKE(4, 5);
/* Adds the entries and the count of another list. Both have `between` between their entries. */
void text_list_take(char *list, size_t size, const char *between, const char *other);
/* Whether a list with commas shows this entry. */
bool text_list_has(const char *list, const char *entry);

#endif
