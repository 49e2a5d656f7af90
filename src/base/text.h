/*
 * text.h - formats texts for people in storage of a fixed size. A text that is too long is cut after a word and ends in
 * "...".
 */
#ifndef RAFTMGR_TEXT_H
#define RAFTMGR_TEXT_H

#include <stdarg.h>

#include "base/base.h"

/* As snprintf(), but return the length of the text in storage. Storage of less than 8 bytes gets a whole text or an
 * empty one. */
size_t text_print(char *to, size_t size, const char *format, ...) PRINTF_LIKE(3, 4);
size_t text_vprint(char *to, size_t size, const char *format, va_list args) PRINTF_LIKE(3, 0);

/* In a function with "...": prints its arguments. */
#define TEXT_PRINT_ARGUMENTS(to, size, format)                                                                         \
    do {                                                                                                               \
        va_list args;                                                                                                  \
        va_start(args, format);                                                                                        \
        (void)text_vprint(to, size, format, args);                                                                     \
        va_end(args);                                                                                                  \
    } while (0)

/* Appends to the text in storage. `between` comes first, unless that text is empty. */
void text_add(char *to, size_t size, const char *between, const char *format, ...) PRINTF_LIKE(4, 5);

/* A few words as a value, such as a number with its unit. The text of a returned one lives until the end of the
 * statement. */
struct label {
    char text[128];
};

struct label label_of(const char *format, ...) PRINTF_LIKE(1, 2);

static inline char text_lower_letter(char letter)
{
    return letter >= 'A' && letter <= 'Z' ? (char)(letter - 'A' + 'a') : letter;
}

/* Upper and lower case of ASCII letters are equal, whatever the locale is. */
static inline bool text_is_same(const char *left, const char *right)
{
    while (*left && text_lower_letter(*left) == text_lower_letter(*right)) {
        left++;
        right++;
    }
    return text_lower_letter(*left) == text_lower_letter(*right);
}

#endif
